//! The PowerShell script that collects exports from a Windows domain, and the parser for its list
//! of the computers and servers that it could not read.

use super::table::rows;
use crate::facts::Export;

/// The source of the collector, in ASCII, for Windows PowerShell 5.1 or later.
pub const COLLECTOR: &str = include_str!("collector.ps1");

pub(super) fn is_typical(line: &str) -> bool {
    line.replace('"', "").starts_with("notcollected,")
}

pub(super) fn read(text: &str, export: &mut Export) {
    for row in rows(text, is_typical, export) {
        let why = match row.cell("notcollected").unwrap_or_default() {
            "adapters" => "the collector could not read this computer's settings",
            "files" => "the collector could not read this computer's LMHOSTS and hosts files",
            "dhcp" => "the collector could not read this DHCP server",
            "dns" => "the collector could not read this DNS server or zone",
            "wins" => "the collector could not read this WINS server",
            "list" => "the collector could not list the domain's computers or servers",
            _ => "the collector did not finish",
        };
        export.warn(row.line, why.into());
    }
}
