//! Recognizes BIND's `named.conf`, which shows that the site's DNS server is BIND.
//!
//! No setting is imported, and no line is quoted, because the file may hold keys.

use crate::facts::{Export, ZoneFact};
use crate::formats::text::fields::without_comments;
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue};
use crate::formats::text::statements::statements;
use winstorm_dns::DnsSoftware;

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
/// The statements that do not change the answers about the site's names, whatever they contain.
const HARMLESS: &str = "acl allow-notify allow-query-cache* allow-recursion* allow-transfer \
    allow-update* also-notify auth-nxdomain auto-dnssec check-* controls *directory dnssec-* \
    edns-udp-size empty-zones-enable *file forward hostname inline-signing ixfr-* journal key \
    listen-on* logging managed-keys masterfile-format masters max-* minimal-* notify* primaries \
    query-source* querylog rate-limit recursion recursive-clients server-id statistics-channels \
    tcp-clients tkey-* transfer* trust-anchors trusted-keys type+hint type+master type+primary \
    type+secondary type+slave update-policy version zone-statistics";
/// The included files that distributions ship, and those that hold keys.
const HARMLESS_FILES: &str =
    "*.default-zones *.key *.keys *.rfc1912.zones *.rfc1918 *.root-hints */bind.config";

pub(crate) fn is_typical(line: &str) -> bool {
    let is_statement = STATEMENTS.iter().any(|start| line.starts_with(start));
    line.contains([';', '{'])
        && (is_statement
            || line.contains("\"/etc/bind/named")
            || line.contains("\"/etc/bind/zones"))
}

pub(crate) fn read(text: &str, export: &mut Export) {
    export.zones.push(ZoneFact {
        at: export.cite_file(),
        software: Some(DnsSoftware::Bind),
        ..Default::default()
    });
    export.warn_on_file(LineIssue::notice(
        "named.conf shows only that the DNS server is BIND; import its zone files as well",
    ));
    let bare = without_comments(text);
    // The first word of each open block.
    let mut open: Vec<&str> = Vec::new();
    // The number of open blocks within a statement that was judged as a whole.
    let mut skipped = 0_usize;
    for statement in &statements(&bare) {
        let words = statement.text.split_whitespace();
        let words = Vec::from_iter(words.map(|word| word.trim_matches('"')));
        let is_entered =
            skipped == 0 && is_listed(&words, "options zone view forwarders allow-query");
        if skipped == 0 && !is_entered && !words.is_empty() {
            let issue = match words[..] {
                [server, ..] if open.last() == Some(&"forwarders") => {
                    LineIssue::of_forwarders(&[server])
                }
                ["any"] if open.last() == Some(&"allow-query") => LineIssue::IRRELEVANT,
                ["include", file] if is_listed(&[file], HARMLESS_FILES) => LineIssue::IRRELEVANT,
                ["include", _] => LineIssue::INCLUDE,
                _ => LineIssue::unless_listed(&words, HARMLESS),
            };
            export.warn(ExportLine { text: "", ..statement.line }, issue);
        }
        match statement.end {
            Some('{') if is_entered => open.push(words[0]),
            Some('{') => skipped += 1,
            Some('}') if skipped > 0 => skipped -= 1,
            Some('}') => _ = open.pop(),
            _ => {}
        }
    }
}
