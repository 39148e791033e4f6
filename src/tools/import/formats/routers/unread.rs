//! Accounts for the settings of a router that no parser has read.
//!
//! A setting concerns DHCP or DNS if the path of its section or its own keyword says so. Such a
//! setting is listed as unread, unless it is not set or is known to be harmless. Any other setting
//! is listed only if it mentions WINS.

use super::sections::Section;
use crate::facts::Export;
use crate::formats::text::fields::is_among;
use crate::formats::text::keywords::{is_listed, mentions_dhcp_or_dns};
use crate::formats::text::lines::{LineIssue, lines};
use crate::formats::text::mentions::mentions_wins;
use winstorm_base::SortedSet;

/// The harmless DHCP and DNS settings of a format, as `(paths of sections, settings)`. Both are
/// [keyword lists](crate::formats::text::keywords).
pub(super) type Harmless = &'static [(&'static str, &'static str)];

/// The paths of the DHCP and DNS sections that are named after their program.
const PROGRAMS: &str = "*unbound* kea* */kea* */bind*";
/// The first words of settings that hold free text.
const FREE_TEXT: &str = "description descr remark comment comments";
/// The first words of settings that may mention WINS, DHCP or DNS without configuring them: names,
/// packet filters, credentials and negations.
const UNRELATED_KEYS: &str = "banner name hostname permit deny access-list port-object \
    service-object service member object object-group network-object username password secret \
    enable snmp-server no";
/// The words that precede the keyword of a command, as in `ip dhcp`.
const QUALIFIERS: &str = "ip ipv6 ppp ipcp async-bootp";
/// The values that mean "not set".
const NOT_SET: [&str; 5] = ["", "0.0.0.0", "::", "::/0", "00:00:00:00:00:00"];

/// Lists or counts each line of `text` that has a setting which was not read.
pub(super) fn report(text: &str, sections: &[Section], harmless: Harmless, export: &mut Export) {
    let mut used = SortedSet::from_iter(export.warnings.iter().map(|warning| warning.at.line));
    let mut listed = SortedSet::new();
    for section in sections {
        for setting in &section.settings {
            if setting.is_read.get() {
                used.insert(setting.line.number);
                continue;
            }
            let words = Vec::from_iter(setting.words.iter().map(String::as_str));
            if let Some(issue) = issue(section, &words, harmless)
                && listed.insert(setting.line.number)
            {
                used.insert(setting.line.number);
                export.warn(setting.line, issue);
            }
        }
    }
    for line in lines(text).filter(|line| !used.contains(&line.number)) {
        if line.text.contains('\x1B') {
            export.warn(line, "the line contains terminal control codes".into());
        } else if !line.text.starts_with(['#', '!', ';']) {
            export.warn(line, LineIssue::IRRELEVANT);
        }
    }
}

/// Returns `true` if `value` stands for the absence of a value.
pub(super) fn is_not_set(value: &str) -> bool {
    NOT_SET.contains(&value)
}

/// Returns `true` if the keyword of a setting concerns DHCP or DNS.
pub(super) fn has_dhcp_or_dns_keyword(words: &[&str]) -> bool {
    let keyword = words.iter().find(|word| !is_among(word, QUALIFIERS));
    keyword.is_some_and(|keyword| mentions_dhcp_or_dns(keyword))
}

/// Returns the reason to list the unread setting `words`, if there is one.
fn issue(section: &Section, words: &[&str], harmless: Harmless) -> Option<LineIssue> {
    let (key, values) = match words {
        // An entry of an access list may begin with its sequence number.
        [number, key, values @ ..] if number.parse::<u32>().is_ok() => (key, values),
        _ => words.split_first()?,
    };
    // A key without values is a flag, and is set by being there.
    let is_flag = values.is_empty();
    if is_among(key, FREE_TEXT) || !is_flag && values.iter().all(|value| is_not_set(value)) {
        return None;
    }
    let is_off = |value: &&str| is_not_set(value) || is_among(value, "none disable no 0");
    let is_in_effect = !is_among(key, UNRELATED_KEYS) && (is_flag || !values.iter().all(is_off));
    if is_in_effect && !is_flag && mentions_wins(&words.join(" ")) {
        return Some("the line mentions WINS, but the setting is not supported".into());
    }
    let path = [section.path.as_str()];
    let is_dhcp_or_dns = mentions_dhcp_or_dns(&section.path)
        || is_listed(&path, PROGRAMS)
        || is_in_effect && has_dhcp_or_dns_keyword(words);
    if !is_dhcp_or_dns || section.is_disabled.get() {
        return None;
    }
    let is_harmless =
        harmless.iter().any(|(paths, keys)| is_listed(&path, paths) && is_listed(words, keys));
    (!is_harmless).then_some(LineIssue::UNSUPPORTED)
}
