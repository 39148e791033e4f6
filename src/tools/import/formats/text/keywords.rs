//! Decides whether a setting that no parser imports is harmless, or must be listed as unread.
//!
//! A DHCP or DNS setting is harmless only if a list says so. The entries of a list are separated
//! by spaces. Within an entry, `+` separates the first words of a setting, as in `status+enable`,
//! and `*` stands for any text within a word. An entry such as `gateway+` matches only if the key
//! has no value. Case is ignored.

use super::fields::contains_any;
use super::lines::LineIssue;
use crate::facts::addresses::is_public_resolver;

impl LineIssue {
    /// Returns the issue for the DHCP or DNS setting `words`, which is not imported.
    pub(crate) fn unless_listed(words: &[&str], harmless: &str) -> LineIssue {
        if is_listed(words, harmless) { LineIssue::IRRELEVANT } else { LineIssue::UNSUPPORTED }
    }

    /// Returns the issue for a setting that makes a DNS server forward queries to `servers`.
    ///
    /// A public resolver knows none of the site's names, so nothing is lost without it.
    pub(crate) fn of_forwarders(servers: &[&str]) -> LineIssue {
        let is_public = |server: &&str| {
            // dnsmasq appends a port with `#`.
            let address = server.split_once('#').map_or(*server, |(address, _)| address);
            address.parse().is_ok_and(is_public_resolver)
        };
        if servers.iter().all(is_public) {
            return LineIssue::IRRELEVANT;
        }
        LineIssue::warning("DNS forwarders are not imported; import the zones that they serve")
    }
}

/// Returns `true` if an entry of `list` matches the beginning of `words`.
pub(crate) fn is_listed(words: &[&str], list: &str) -> bool {
    list.split_ascii_whitespace().any(|entry| {
        let padded = words.iter().copied().chain(std::iter::repeat(""));
        entry.split('+').zip(padded).all(|(pattern, word)| matches_word(pattern, word))
    })
}

/// Returns `true` if a keyword, or the name of a section, shows that it concerns DHCP or DNS.
pub(crate) fn mentions_dhcp_or_dns(keyword: &str) -> bool {
    contains_any(&keyword.to_ascii_lowercase(), &["dhcp", "dns"])
}

fn matches_word(pattern: &str, word: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once('*') else {
        return pattern.eq_ignore_ascii_case(word);
    };
    let Some((start, tail)) = word.split_at_checked(prefix.len()) else { return false };
    start.eq_ignore_ascii_case(prefix)
        && (rest.is_empty() || tail.char_indices().any(|(at, _)| matches_word(rest, &tail[at..])))
}
