//! Imports the LMHOSTS files of Windows and Samba, using [`winstorm_netbios::wire::lmhosts`].
//!
//! In `NAME#20`, Samba sees a suffix and Windows a comment. A file that uses keywords is taken to
//! be a Windows file. Hosts files have the same shape, and are told apart here.

use super::host_files;
use crate::facts::{Export, HostFileKind, HostSettings};
use crate::formats::text::fields::{address, before_comment, contains_any};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use winstorm_netbios::wire::lmhosts::{
    LmhostsErrorKind, LmhostsLine, LmhostsSkip, lint_line, read_lines,
};
use winstorm_wire::{CodePage, Suffix};

const KEYWORDS: [&str; 6] = ["#PRE", "#DOM:", "#MH", "#SG:", "#NOFNR", "#INCLUDE"];

pub(crate) fn is_typical(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let has_address = words.next().is_some_and(|word| address(word).is_ok());
    let has_name =
        words.next().is_some_and(|word| !word.starts_with('-') && address(word).is_err());
    has_address && has_name || line.starts_with("#include") && !line.contains('<')
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let is_entry = |line: &ExportLine| is_typical(&line.text.to_lowercase());
    let of_windows = lines(text).filter(is_entry).any(|line| contains_any(line.text, &KEYWORDS));
    let name = export.base_name();
    let is_hosts = name.contains("hosts") || !of_windows && lines(text).any(is_typical_of_hosts);
    if is_hosts && !name.contains("lmhosts") || name.ends_with(".hosts") {
        return host_files::read_hosts(text, export);
    } else if !of_windows && !name.contains("lmhosts") && lines(text).any(may_hold_password) {
        export.format = Export::UNKNOWN;
        return;
    }
    export.set_host_file(HostFileKind::Lmhosts, HostSettings::default());
    export.each_line(text, &[], |line, export| {
        entry(line, of_windows, export)?;
        match lint_line(line.text, true, export.code_page) {
            None => Ok(()),
            Some(_) => Err(LineIssue::warning(
                "Windows misreads this line: keywords must be uppercase, and a suffix must follow \
                 exactly 15 characters (Q150800)",
            )),
        }
    });
}

/// Returns `true` if the line has an IPv6 address, `localhost` or a fully qualified name.
fn is_typical_of_hosts(line: ExportLine) -> bool {
    let mut words = before_comment(line.text, '#').split_whitespace();
    words.next().is_some_and(|first| first.parse::<std::net::Ipv6Addr>().is_ok())
        || is_typical(line.text) && words.any(|name| name == "localhost" || name.contains('.'))
}

/// Returns `true` if the words after the address are unlike a computer name: there are several, or
/// they mix cases and digits, or they contain symbols. Lists of passwords have such lines.
fn may_hold_password(line: ExportLine) -> bool {
    let words = Vec::from_iter(before_comment(line.text, '#').split_whitespace());
    let [_, name, rest @ ..] = &words[..] else { return false };
    let is_mixed = [char::is_uppercase, char::is_lowercase, char::is_numeric]
        .iter()
        .all(|part| name.contains(part));
    let has_symbol = name.contains(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
    is_typical(line.text) && !name.starts_with('"') && (!rest.is_empty() || is_mixed || has_symbol)
}

fn parsed(line: &str, page: CodePage) -> Option<Result<LmhostsLine, LmhostsSkip>> {
    Some(read_lines(line.as_bytes(), page).ok()?.pop()?.1)
}

fn entry(line: ExportLine, of_windows: bool, export: &mut Export) -> LineResult {
    let mut read = parsed(line.text, export.code_page);
    if let Some(Err(LmhostsSkip::Other(error))) = &read
        && matches!(error.kind, LmhostsErrorKind::Trailing(_))
        && !line.text.contains(['"', '\''])
    {
        let mut words = line.text.split_whitespace();
        let mut kept: Vec<&str> = words.by_ref().take(2).collect();
        kept.extend(words.skip_while(|word| !word.starts_with('#')));
        read = parsed(&kept.join(" "), export.code_page);
        export.warn(line, LineIssue::notice("only the first word is used as the name"));
    }
    let mut mapping = match read {
        None | Some(Ok(LmhostsLine::BeginAlternate | LmhostsLine::EndAlternate)) => return Ok(()),
        Some(Ok(LmhostsLine::Include(_))) => return Err(LineIssue::INCLUDE),
        Some(Ok(LmhostsLine::Mapping(mapping))) => mapping,
        Some(Err(LmhostsSkip::Address { .. })) => {
            return Err("the line does not begin with an IP address".into());
        }
        Some(Err(_)) => {
            return Err(
                "expected a name of up to 15 characters, or exactly 15 characters and a suffix in \
                 double quotes, optionally followed by keywords or a comment"
                    .into(),
            );
        }
    };
    if mapping.address.is_loopback() {
        return Err(LineIssue::IRRELEVANT);
    }
    let is_quoted = line.text.split_whitespace().nth(1).is_some_and(|name| name.starts_with('"'));
    if mapping.exact && of_windows && !is_quoted {
        (mapping.exact, mapping.name) = (false, mapping.name.with_suffix(Suffix::SERVER));
        mapping.keywords = Default::default();
        let why = "the keywords indicate a Windows file, so `#` after a name is read as the start of a \
             comment";
        export.warn(line, LineIssue::guessed(why));
    }
    export.lmhosts.push((export.cite(line), mapping));
    Ok(())
}
