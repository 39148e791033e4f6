//! The PowerShell script that collects exports from a Windows domain, and the parser for its list
//! of the computers and servers that it could not read.

use super::text::table::rows;
use crate::facts::{Export, ExportWarning, ExportWarningKind};

/// The source of the collector, in ASCII, for Windows PowerShell 5.1 or later.
pub const COLLECTOR: &str = include_str!("collector.ps1");
/// The format name of the list of sources that the script could not collect.
pub(super) const FORMAT: &str = "collector log";

/// The values of the first column, each with its warning.
const KINDS: [(&str, &str); 8] = [
    ("rest", "the collector did not finish"),
    ("adapters", "the collector could not read this computer's settings"),
    ("files", "the collector could not read this computer's LMHOSTS and hosts files"),
    ("dhcp", "the collector could not read this DHCP server"),
    ("failover", "the collector could not read this DHCP server's failover relationships"),
    ("dns", "the collector could not read this DNS server or zone"),
    ("wins", "the collector could not read this WINS server"),
    ("list", "the collector could not list the domain's computers or servers"),
];

/// Accepts the rows too, because they quote error messages that are typical of other formats.
pub(super) fn is_typical(line: &str) -> bool {
    let cells = Vec::from_iter(line.trim_start_matches('"').split("\",\"").take(4));
    is_heading(line) || cells.len() == 3 && KINDS.iter().any(|&(kind, ..)| kind == cells[0])
}

fn is_heading(line: &str) -> bool {
    line.replace('"', "").starts_with("notcollected,")
}

pub(super) fn read(text: &str, export: &mut Export) {
    for row in rows(text, is_heading, export) {
        let kind = KINDS.iter().find(|&&(kind, ..)| row.cell("notcollected") == Some(kind));
        let &(_, why, ..) = kind.unwrap_or(&KINDS[0]);
        let is_name = |text: &&str| text.chars().all(|c| c.is_alphanumeric() || " ._-".contains(c));
        export.warnings.push(ExportWarning {
            at: export.cite(row.line),
            kind: ExportWarningKind::NotUnderstood,
            why,
            text: row.cell("target").filter(is_name).unwrap_or_default().into(),
        });
    }
}
