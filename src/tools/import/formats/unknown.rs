//! Describes files that cannot be imported, without quoting them.

use super::detect::{FormatError, decompressed, read};
use super::text::lines::lines;
use super::text::mentions::mentions_wins;
use super::text::terminal::unify_encoding;
use crate::facts::{Export, ExportWarning, ExportWarningKind};
use std::net::Ipv4Addr;
use winstorm_netbios::wire::lmhosts::decode_text;
use winstorm_wire::CodePage;

/// The maximum number of lines of one file that are listed.
const MENTIONS_MAX: usize = 10_000;
/// The maximum number of addresses of one line that are listed.
const ADDRESSES_MAX: usize = 12;

/// Like [`read`], but returns an export of the format [`Export::UNKNOWN`] instead of an error.
///
/// That export has a warning with advice, and one warning for each line that mentions WINS. The
/// text of such a warning is the list of the IPv4 addresses on the line.
pub fn read_or_describe(name: &str, bytes: &[u8], code_page: CodePage) -> Export {
    read(name, bytes, code_page).unwrap_or_else(|error| {
        let mut export = Export::unread(name, error);
        if !matches!(error, FormatError::Unknown | FormatError::TooLong) {
            return export;
        }
        let bytes = decompressed(bytes).unwrap_or_default();
        let bytes = unify_encoding(&bytes, code_page);
        let text = decode_text(&bytes, code_page);
        for line in lines(&text).filter(|line| mentions_wins(line.text)).take(MENTIONS_MAX) {
            let words = line.text.split(|c: char| !c.is_ascii_digit() && c != '.');
            let found = words.filter_map(|word| word.trim_matches('.').parse::<Ipv4Addr>().ok());
            let found = Vec::from_iter(found.take(ADDRESSES_MAX));
            export.warnings.push(ExportWarning {
                at: export.cite(line),
                kind: ExportWarningKind::NotUnderstood,
                why: "the line mentions WINS",
                text: Vec::from_iter(found.iter().map(ToString::to_string)).join(", "),
            });
        }
        export
    })
}

impl Export {
    /// Creates the export of a file that could not be read, with the advice for `error`.
    pub fn unread(name: &str, error: FormatError) -> Export {
        let mut export = Export { file: name.into(), format: Export::UNKNOWN, ..Export::default() };
        export.warn_on_file(error.advice().into());
        export
    }
}
