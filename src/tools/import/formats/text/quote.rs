//! Decides how much of a line a warning may quote.
//!
//! Configurations contain passwords and keys, also on lines that concern name resolution. A quote
//! therefore contains only IPv4 addresses and words from a fixed list, so that no parser can reveal
//! a secret.

use super::fields::{address, is_among};

/// The maximum number of words that a warning quotes.
const WORDS_MAX: usize = 16;
/// The words that show that a line concerns name resolution.
const SUBJECTS: &str = "wins winsr nbns netbios dns dhcp dhcpd domain lmhosts resolve option range \
    subnet helper announce browse partner bridge cname";
/// The other words that may be quoted.
const KEYWORDS: &str = "a add address all bcast force hook host hosts in ip local name netmask no \
    node nodetype ns order pool proxy remote scope search server servers set support sync type yes \
    @ 0 3 6 15 43 44 46 47 119";

/// Returns the keywords and addresses of a line up to its comment, with `...` in place of all other
/// words. Returns an empty string if the line neither starts with an address nor has a word of
/// name resolution.
pub(crate) fn safe_quote(line: &str) -> String {
    let code = line.split(['#', ';', '!']).next().unwrap_or_default();
    let code = code.split("//").next().unwrap_or_default();
    let tokens = code.split(|c: char| c.is_whitespace() || "=,\"'(){}".contains(c));
    let mut quoted = Vec::new();
    let mut is_relevant = false;
    for word in tokens.filter(|token| !token.is_empty()).take(WORDS_MAX) {
        let parts = || word.split(['-', '_', ':']);
        let is_safe =
            |part| is_among(part, SUBJECTS) || is_among(part, KEYWORDS) || address(part).is_ok();
        if parts().all(is_safe) {
            is_relevant |= parts().any(|part| is_among(part, SUBJECTS))
                || quoted.is_empty() && address(word).is_ok();
            quoted.push(word);
        } else if quoted.last() != Some(&"...") {
            quoted.push("...");
        }
    }
    if is_relevant { quoted.join(" ") } else { String::new() }
}
