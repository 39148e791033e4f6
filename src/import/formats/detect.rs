//! Detects the format and encoding of a file.

use super::lines::{LineIssue, lines};
use super::{adapter_csv, collector, dns_records, nbtstat, translations};
use super::{
    browse_dat, console, dhcp_xml, dhcpd, dnsmasq, ipconfig, ldb, lmhosts, netsh, smb_conf, tdb,
    wins_dat, winsdmp, zone,
};
use crate::facts::Export;
use thiserror::Error;
use winstorm_netbios::wire::lmhosts::decode_text;
use winstorm_registry::reg_file_text;
use winstorm_wire::CodePage;

/// The maximum number of lines in a file, enough for the LDIF of 300,000 records.
const LINES_MAX: usize = 5_000_000;
/// The number of non-comment lines sampled to detect the format.
const SAMPLE: usize = 2_000;
/// Bytes 4 to 7 of an Extensible Storage Engine database.
const ESE_SIGNATURE: &[u8] = b"\xEF\xCD\xAB\x89";

/// The reason why a file could not be read, with advice. The caller should prefix the message with
/// the file name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum FormatError {
    /// The file contains only whitespace and comments.
    #[error("the file is empty or contains only comments")]
    Empty,
    /// The file is a Jet database, such as `wins.mdb` or `dhcp.mdb`.
    #[error(
        "the file is a Jet database, such as wins.mdb, whose format is undocumented; start the \
         WINS service and let winstorm pull from it, or run `winsdmp ADDRESS > records.txt`; for \
         dhcp.mdb, run `netsh dhcp server dump > dhcp.txt`"
    )]
    Database,
    /// The file is a TDB database without WINS names or partners.
    #[error(
        "the file is a Samba database without WINS records or partners; import wins.ldb, \
         wins_config.ldb, wins.dat or the output of `ldbsearch -H FILE`"
    )]
    OtherTdb,
    /// The file is a zip or gzip archive.
    #[error("the file is compressed; extract it, or save the spreadsheet as CSV")]
    Packed,
    /// The file has more lines than any real export.
    #[error("the file has more than {LINES_MAX} lines; split it into smaller files")]
    TooLong,
    /// The file matches no known format.
    #[error(
        "unknown file format; winstorm reads packet captures, WINSDMP lists, WINS console \
         exports, `netsh wins` and `netsh dhcp` dumps and output, Export-DhcpServer, dhcpd.conf, \
         dnsmasq.conf, LMHOSTS, zone files, `ipconfig /all`, wins.dat, wins.ldb, smb.conf and \
         browse.dat; see docs/formats.md for how to obtain each"
    )]
    Unknown,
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

/// The known text formats. A file is parsed in the format whose detector accepts the most lines. In
/// a tie, the format listed later wins.
const FORMATS: [TextFormat; 18] = [
    ("LMHOSTS file", Writer::Hand, lmhosts::is_typical, lmhosts::read),
    ("zone file", Writer::Hand, zone::is_typical, zone::read),
    ("dnsmasq configuration", Writer::Hand, dnsmasq::is_typical, dnsmasq::read),
    ("dhcpd.conf", Writer::Hand, dhcpd::is_typical, dhcpd::read),
    ("smb.conf", Writer::Hand, smb_conf::is_typical, smb_conf::read),
    (ipconfig::FORMAT, Writer::Command, ipconfig::is_typical, ipconfig::read),
    ("netsh text", Writer::Command, netsh::is_typical, netsh::read),
    ("WINS console export", Writer::Window, console::is_typical, console::read),
    ("WINSDMP list", Writer::Command, winsdmp::is_typical, winsdmp::read),
    ("browse.dat", Writer::Command, browse_dat::is_typical, browse_dat::read),
    ("wins.dat", Writer::Hand, wins_dat::is_typical, wins_dat::read),
    ("Samba LDIF", Writer::Command, ldb::is_typical, ldb::read),
    ("Export-DhcpServer file", Writer::Hand, dhcp_xml::is_typical, dhcp_xml::read),
    (
        "netsh interface output",
        Writer::Command,
        ipconfig::is_typical_of_netsh,
        ipconfig::read_netsh,
    ),
    ("nbtstat output", Writer::Command, nbtstat::is_typical, nbtstat::read),
    ("adapter list", Writer::Command, adapter_csv::is_typical, adapter_csv::read),
    ("DNS record list", Writer::Command, dns_records::is_typical, dns_records::read),
    ("collector log", Writer::Command, collector::is_typical, collector::read),
];

/// Reads a file that is not a packet capture.
///
/// `name` goes into every citation. Otherwise it is used only to recognize `lmhosts.sam` and to
/// name a zone that does not name itself.
///
/// # Errors
///
/// Returns [`FormatError`] if the file has none of the supported formats or is too long. Problems
/// within a file are reported in [`Export::warnings`] instead.
pub fn read(name: &str, bytes: &[u8], code_page: CodePage) -> Result<Export, FormatError> {
    let mut export = Export { file: name.into(), code_page, ..Export::default() };
    if bytes.get(4..8) == Some(ESE_SIGNATURE) {
        return Err(FormatError::Database);
    } else if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\x1F\x8B") {
        return Err(FormatError::Packed);
    } else if bytes.starts_with(tdb::SIGNATURE) {
        tdb::read(bytes, &mut export).ok_or(FormatError::OtherTdb)?;
    } else if export.base_name() == "lmhosts.sam" {
        export.format = "LMHOSTS example";
        export.warn_on_file(LineIssue::warning(
            "ignored: this is Microsoft's sample file; Windows reads the file `lmhosts`, without \
             an extension",
        ));
    } else {
        read_text(bytes, &mut export)?;
    }
    export.warnings = winstorm_base::sorted_by_key(export.warnings, |warning| warning.at.line);
    Ok(export)
}

fn read_text(bytes: &[u8], export: &mut Export) -> Result<(), FormatError> {
    let mut text = decode_text(bytes, export.code_page);
    if text.lines().nth(LINES_MAX).is_some() {
        return Err(FormatError::TooLong);
    }
    let (format, writer, _, reader) = format_of(&text)?;
    let is_wide = bytes.iter().take(4).any(|&byte| byte == 0) || bytes.starts_with(b"\xFF\xFE");
    if !is_wide && std::str::from_utf8(bytes).is_err() {
        let detect = || translations::decode(bytes, export.code_page);
        let detected = (format == ipconfig::FORMAT).then(detect).flatten();
        export.warn_on_file(LineIssue::guessed(if let Some(detected) = detected {
            text = detected.into();
            "the file is not Unicode; its code page was detected from its words"
        } else if is_ansi(bytes, writer, export.code_page) {
            text = reg_file_text(bytes).into();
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
            last,
            LineIssue::warning("the file ends in the middle of this line and may be truncated"),
        );
    }
    Ok(())
}

fn format_of(text: &str) -> Result<TextFormat, FormatError> {
    let is_content = |line: &&str| !line.starts_with(['#', ';']) || line.starts_with("#INCLUDE");
    let content = lines(text).map(|line| line.text).filter(is_content);
    let sample: Vec<String> = content.take(SAMPLE).map(str::to_lowercase).collect();
    let typical = |format: &TextFormat| sample.iter().filter(|line| format.2(line)).count();
    let best = FORMATS.into_iter().max_by_key(typical).filter(|best| typical(best) > 0);
    best.ok_or(if sample.is_empty() { FormatError::Empty } else { FormatError::Unknown })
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
