//! Detects the format and encoding of a file.

use super::clients::{adapter_csv, host_files, ipconfig, lmhosts, nbtstat};
use super::dhcp::{dhcpd, dnsmasq, failover, kea, udhcpd, windows_xml};
use super::dns::{dns_records, named_conf, samba_dns, zone};
use super::evidence::Sample;
use super::routers::{cisco, fortigate, mikrotik, openvpn, openwrt, pfsense};
use super::samba::{browse_dat, ldb, smb_conf, tdb, wins_dat};
use super::text::lines::{ExportLine, LineIssue, lines};
use super::text::terminal::{plain_text, unify_encoding};
use super::text::translations;
use super::wins::{console, winsdmp};
use super::{cluster, collector, netsh};
use crate::facts::Export;
use flate2::read::MultiGzDecoder;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::io::Read;
use thiserror::Error;
use winstorm_netbios::wire::lmhosts::decode_text;
use winstorm_registry::reg_file_text;
use winstorm_wire::CodePage;

/// The size limit in bytes for an imported file other than a packet capture. The limit allows for a
/// million records in the most verbose export format, and also applies after decompression.
pub const EXPORT_LEN_MAX: u64 = 512 << 20;
/// The maximum number of lines in a file, enough for the LDIF of 300,000 records.
const LINES_MAX: usize = 5_000_000;
/// The maximum number of formats in which a file is parsed before it counts as unknown.
const ATTEMPTS_MAX: usize = 3;
/// The number of leading characters that are examined to recognize a binary file.
const BINARY_SAMPLE_LEN: usize = 4_096;
/// The first bytes of zip, bzip2, xz, Zstandard, 7-Zip and cabinet archives.
const ARCHIVE_SIGNATURES: [&[u8]; 6] =
    [b"PK\x03\x04", b"BZh9", b"\xFD7zXZ", b"\x28\xB5\x2F\xFD", b"7z\xBC\xAF", b"MSCF"];
/// Bytes 4 to 7 of an Extensible Storage Engine database.
const ESE_SIGNATURE: &[u8] = b"\xEF\xCD\xAB\x89";

/// The reason why a file could not be read, with advice. The caller should prefix the message with
/// the file name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("{}", self.advice())]
pub enum FormatError {
    /// The file contains only whitespace and comments.
    Empty,
    /// The file is a Jet database, such as `wins.mdb` or `dhcp.mdb`.
    Database,
    /// The file is a TDB database without WINS names or partners.
    OtherTdb,
    /// The file is a registry hive, such as `SYSTEM` or the output of `reg save`.
    Hive,
    /// The file is an archive, or a damaged gzip file.
    Packed,
    /// The file is not text.
    Binary,
    /// The file is the log of a failover cluster.
    ClusterLog,
    /// The file has more lines than any real export.
    TooLong,
    /// The file has more than [`EXPORT_LEN_MAX`] bytes.
    TooLarge,
    /// The operating system could not read the file or folder.
    Unreadable,
    /// The file matches no known format.
    Unknown,
}

impl FormatError {
    /// Returns the reason and the advice as one sentence.
    pub fn advice(self) -> &'static str {
        match self {
            FormatError::Empty => "the file is empty or contains only comments",
            FormatError::Database => {
                "the file is a Jet database, such as wins.mdb, whose format is undocumented; start \
                 the WINS service and let winstorm-wins pull from it, or run `winsdmp ADDRESS > \
                 records.txt`; for dhcp.mdb, run `netsh dhcp server dump > dhcp.txt`"
            }
            FormatError::OtherTdb => {
                "the file is a Samba database without WINS records or partners; import wins.ldb, \
                 wins_config.ldb, wins.dat or the output of `ldbsearch -H FILE`"
            }
            FormatError::Hive => {
                "the file is a binary registry hive; import the output of `netsh wins server dump` or \
                 `ipconfig /all`, or run `reg export KEY FILE.reg` for a host's `registry` in a scenario"
            }
            FormatError::Packed => {
                "the file is compressed; extract it, or save the spreadsheet as CSV"
            }
            FormatError::Binary => "the file is binary; export its contents as text",
            FormatError::ClusterLog => {
                "the file is a cluster.log, which is not read; run the script that `winstorm import \
                 --collector cluster` prints"
            }
            FormatError::TooLong => "the file has too many lines; split it into smaller files",
            FormatError::TooLarge => {
                "the file is too large for an export; split it into smaller files"
            }
            FormatError::Unreadable => "the file cannot be opened or read; check its permissions",
            FormatError::Unknown => {
                "unknown file format; docs/reference/formats.md lists the formats and how to obtain each"
            }
        }
    }
}

/// The kind of author that writes a file format: a person, a console command or a GUI program.
#[derive(Copy, Clone, PartialEq)]
enum Writer {
    /// A person, who may omit the final newline.
    Hand,
    /// A console command, which uses the OEM code page.
    Command,
    /// A GUI program, which uses the ANSI code page.
    Window,
}

/// The description of a text format, as `(name, writer, detector, parser)`.
///
/// The detector receives a trimmed, lower-case line, and returns `true` if the line is typical of
/// the format.
type TextFormat = (&'static str, Writer, fn(&str) -> bool, fn(&str, &mut Export));

/// The known text formats. A file is parsed in the format whose detector accepts the most lines,
/// provided that the result [confirms](Sample::is_confirmed_by) the format. In a tie, the format
/// listed later wins. A parser rejects a file by setting the format to [`Export::UNKNOWN`].
const FORMATS: &[TextFormat] = &[
    ("OpenVPN configuration", Writer::Hand, openvpn::is_typical, openvpn::read),
    ("OpenWrt configuration", Writer::Hand, openwrt::is_typical, openwrt::read),
    ("MikroTik export", Writer::Command, mikrotik::is_typical, mikrotik::read),
    ("FortiGate configuration", Writer::Hand, fortigate::is_typical, fortigate::read),
    ("Cisco IOS configuration", Writer::Hand, cisco::is_typical_of_ios, cisco::read_ios),
    ("Cisco ASA configuration", Writer::Hand, cisco::is_typical_of_asa, cisco::read_asa),
    ("pfSense configuration", Writer::Hand, pfsense::is_typical_of_pfsense, pfsense::read_pfsense),
    (
        "OPNsense configuration",
        Writer::Hand,
        pfsense::is_typical_of_opnsense,
        pfsense::read_opnsense,
    ),
    ("resolv.conf", Writer::Hand, host_files::is_typical_of_resolv, host_files::read_resolv),
    ("nsswitch.conf", Writer::Hand, host_files::is_typical_of_nsswitch, host_files::read_nsswitch),
    ("LMHOSTS file", Writer::Hand, lmhosts::is_typical, lmhosts::read),
    ("zone file", Writer::Hand, zone::is_typical, zone::read),
    ("dnsmasq configuration", Writer::Hand, dnsmasq::is_typical, dnsmasq::read),
    ("dhcpd.conf", Writer::Hand, dhcpd::is_typical, dhcpd::read),
    ("named.conf", Writer::Hand, named_conf::is_typical, named_conf::read),
    ("samba-tool DNS listing", Writer::Command, samba_dns::is_typical, samba_dns::read),
    (kea::FORMAT, Writer::Hand, kea::is_typical, kea::read),
    ("udhcpd.conf", Writer::Hand, udhcpd::is_typical, udhcpd::read),
    ("smb.conf", Writer::Hand, smb_conf::is_typical, smb_conf::read),
    (ipconfig::FORMAT, Writer::Command, ipconfig::is_typical, ipconfig::read),
    ("netsh text", Writer::Command, netsh::is_typical, netsh::read),
    ("WINS console export", Writer::Window, console::is_typical, console::read),
    ("WINSDMP list", Writer::Command, winsdmp::is_typical, winsdmp::read),
    ("browse.dat", Writer::Command, browse_dat::is_typical, browse_dat::read),
    ("wins.dat", Writer::Hand, wins_dat::is_typical, wins_dat::read),
    ("Samba LDIF", Writer::Command, ldb::is_typical, ldb::read),
    ("Export-DhcpServer file", Writer::Hand, windows_xml::is_typical, windows_xml::read),
    (
        "netsh interface output",
        Writer::Command,
        ipconfig::is_typical_of_netsh,
        ipconfig::read_netsh,
    ),
    ("nbtstat output", Writer::Command, nbtstat::is_typical, nbtstat::read),
    ("adapter list", Writer::Command, adapter_csv::is_typical, adapter_csv::read),
    ("DNS record list", Writer::Command, dns_records::is_typical, dns_records::read),
    ("DHCP failover list", Writer::Command, failover::is_typical, failover::read),
    (collector::FORMAT, Writer::Command, collector::is_typical, collector::read),
];

/// Returns the names of the text formats that [`read`] detects.
pub fn text_formats() -> impl Iterator<Item = &'static str> {
    FORMATS.iter().map(|(name, ..)| *name)
}

/// Reads a file that is not a packet capture.
///
/// `name` goes into every citation. Otherwise it is used only to recognize `lmhosts.sam` and hosts
/// files, and to name a zone or a host that the file itself does not name.
///
/// # Errors
///
/// Returns [`FormatError`] if the file has none of the supported formats or is too long. Problems
/// within a file are reported in [`Export::warnings`] instead.
pub fn read(name: &str, bytes: &[u8], code_page: CodePage) -> Result<Export, FormatError> {
    let mut export = Export { file: name.into(), code_page, ..Export::default() };
    let bytes = &*decompressed(bytes)?;
    if bytes.get(4..8) == Some(ESE_SIGNATURE) {
        return Err(FormatError::Database);
    } else if bytes.starts_with(b"regf") && bytes.contains(&0) {
        return Err(FormatError::Hive);
    } else if ARCHIVE_SIGNATURES.iter().any(|signature| bytes.starts_with(signature)) {
        return Err(FormatError::Packed);
    } else if bytes.starts_with(tdb::SIGNATURE) {
        tdb::read(bytes, &mut export).ok_or(FormatError::OtherTdb)?;
    } else if export.base_name() == "lmhosts.sam" {
        export.format = "LMHOSTS example";
        export.warn_on_file(LineIssue::notice(
            "ignored: this is Microsoft's sample file; Windows reads the file `lmhosts`, without \
             an extension",
        ));
    } else {
        read_text(bytes, &mut export)?;
    }
    if export.host_file.is_some() || export.database_software.is_some() || !export.dhcp.is_empty() {
        export.folder = host_files::folder_of(name);
    }
    export.warnings = winstorm_base::sorted_by_key(export.warnings, |warning| warning.at.line);
    Ok(export)
}

/// Returns the contents of a gzip file, or `bytes` unchanged if they are not compressed.
pub(super) fn decompressed(bytes: &[u8]) -> Result<Cow<'_, [u8]>, FormatError> {
    if !bytes.starts_with(b"\x1F\x8B") {
        return Ok(bytes.into());
    }
    let mut plain = Vec::new();
    match MultiGzDecoder::new(bytes).take(EXPORT_LEN_MAX).read_to_end(&mut plain) {
        Ok(len) if len as u64 == EXPORT_LEN_MAX => Err(FormatError::TooLarge),
        Ok(_) => Ok(plain.into()),
        Err(_) => Err(FormatError::Packed),
    }
}

fn read_text(bytes: &[u8], export: &mut Export) -> Result<(), FormatError> {
    let bytes = &*unify_encoding(bytes, export.code_page);
    let text = plain_text(&decode_text(bytes, export.code_page));
    if cluster::is_log(&text) {
        return Err(FormatError::ClusterLog);
    }
    if text.lines().nth(LINES_MAX).is_some() {
        return Err(FormatError::TooLong);
    }
    let start = text.trim_end_matches('\0').chars().take(BINARY_SAMPLE_LEN);
    if start.filter(|letter| letter.is_control() && !"\t\n\r\x08\x1B".contains(*letter)).count()
        > BINARY_SAMPLE_LEN / 32
    {
        return Err(FormatError::Binary);
    }
    // The listings of a cluster are recognized by their columns, and not line by line.
    if cluster::read(&text, export) {
        return Ok(());
    }
    let sample = Sample::of(&text);
    let scores = FORMATS.iter().rev().map(|format| {
        let &(_, _, detector, _) = format;
        (sample.score(detector), format)
    });
    let ranked =
        winstorm_base::sorted_by_key(scores.filter(|&(score, ..)| score > 0), |&(score, ..)| {
            Reverse(score)
        });
    for (score, format) in ranked.into_iter().take(ATTEMPTS_MAX) {
        let mut attempt = export.clone();
        parse(bytes, Cow::Borrowed(&text), *format, &mut attempt);
        if attempt.format != Export::UNKNOWN && sample.is_confirmed_by(&attempt, score) {
            *export = attempt;
            return Ok(());
        }
    }
    Err(if sample.is_empty() { FormatError::Empty } else { FormatError::Unknown })
}

/// Parses `text`, which is the first decoding of `bytes`, in one format.
fn parse(
    bytes: &[u8],
    mut text: Cow<str>,
    (format, writer, _, reader): TextFormat,
    export: &mut Export,
) {
    let is_wide = bytes.iter().take(4).any(|&byte| byte == 0) || bytes.starts_with(b"\xFF\xFE");
    if !is_wide && std::str::from_utf8(bytes).is_err() {
        let detect = || translations::decode(bytes, export.code_page);
        let detected = (format == ipconfig::FORMAT).then(detect).flatten();
        export.warn_on_file(LineIssue::guessed(if let Some(detected) = detected {
            text = plain_text(&detected).into();
            "the file is not Unicode; its code page was detected from its words"
        } else if is_ansi(bytes, writer, export.code_page) {
            text = plain_text(&reg_file_text(bytes)).into();
            "the file is not Unicode and was read as Windows-1252"
        } else {
            "the file is not Unicode and was read in the OEM code page (--code-page)"
        }));
    }
    export.format = format;
    // Old editors end a file with ^Z.
    let text = text.trim_end_matches(['\x1A', '\0']);
    reader(text, export);
    let is_open = writer != Writer::Hand && !text.trim_end_matches(' ').ends_with(['\n', '\r']);
    if is_open && let Some(last) = lines(text).last() {
        export.warn(
            ExportLine { text: "", ..last },
            LineIssue::warning("the file ends in the middle of this line and may be truncated"),
        );
    }
}

/// Returns `true` if the text is more likely to be in Windows-1252 than in the OEM code page
/// `page`.
///
/// The encoding in which more of the non-ASCII bytes are letters is chosen. The result is always
/// `false` unless `page` is a Western code page.
fn is_ansi(bytes: &[u8], writer: Writer, page: CodePage) -> bool {
    let high = || bytes.iter().filter(|byte| !byte.is_ascii());
    let oem = high().filter(|&&byte| page.decode(byte).is_some_and(char::is_alphabetic)).count();
    let ansi = high().filter(|&&byte| char::from(byte) >= 'À').count();
    let is_better = ansi > oem || ansi == oem && writer == Writer::Window;
    is_better && matches!(page.number(), 437 | 850 | 858)
}
