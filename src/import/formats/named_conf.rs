//! Recognizes BIND's `named.conf`, which shows that the site's DNS server is BIND.
//!
//! No setting is imported, and no line is quoted, because the file may hold keys.

use super::lines::{ExportLine, LineIssue, lines};
use crate::facts::{Export, ZoneFact};

/// The beginnings of statements that occur in no other supported format.
const STATEMENTS: [&str; 12] = [
    "zone \"",
    "type master",
    "type primary",
    "type slave",
    "type secondary",
    "file \"",
    "directory \"",
    "listen-on",
    "allow-query",
    "allow-transfer",
    "forwarders",
    "dnssec-validation",
];

pub(super) fn is_typical(line: &str) -> bool {
    let is_statement = STATEMENTS.iter().any(|start| line.starts_with(start));
    line.contains([';', '{'])
        && (is_statement
            || line.contains("\"/etc/bind/named")
            || line.contains("\"/etc/bind/zones"))
}

pub(super) fn read(text: &str, export: &mut Export) {
    export.zones.push(ZoneFact {
        at: export.cite_file(),
        software: Some("bind"),
        ..Default::default()
    });
    export.warn_on_file(LineIssue::notice(
        "named.conf shows only that the DNS server is BIND; import its zone files as well",
    ));
    let mut is_in_comment = false;
    for line in lines(text) {
        is_in_comment |= line.text.starts_with("/*");
        let is_statement = line.text.contains([';', '{', '}', '"', '#', '/'])
            || line.text.split_whitespace().count() < 3;
        if !is_in_comment && !is_statement {
            export.warn(ExportLine { text: "", ..line }, "expected a statement".into());
        }
        is_in_comment &= !line.text.contains("*/");
    }
}
