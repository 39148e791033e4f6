//! Finds mentions of WINS in text whose syntax is not known.

use super::fields::contains_any;

/// The length above which a word is taken to be encoded data, which may contain any letters.
const WORD_LEN_MAX: usize = 60;

/// Returns `true` if `text` mentions WINS, NetBIOS name servers or DHCP option 44.
pub(crate) fn mentions_wins(text: &str) -> bool {
    let text = text.to_lowercase();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"./+".contains(c));
    let words = Vec::from_iter(words.filter(|word| (1..=WORD_LEN_MAX).contains(&word.len())));
    let unrelated =
        ["twins", "darwins", "winsock", "winspool", "winstorm", "winsxs", "winscp", "winsize"];
    let is_wins =
        |word: &&str| contains_any(word, &["wins", "nbns"]) && !contains_any(word, &unrelated);
    let is_option = |word: &&str| word.ends_with("code") || word.contains("opt");
    words.iter().any(is_wins)
        || contains_any(&words.concat(), &["netbiosnameserver", "netbiosns", "option44"])
        || words.iter().any(is_option) && words.iter().any(|word| matches!(*word, "44" | "044"))
}
