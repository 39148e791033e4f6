//! The comment by which a single file shows that winstorm wrote it, and that nobody has edited it.

/// The text that a file must have in a comment, after any text of the user's, to be [sealed](seal).
pub const SEAL: &str = "winstorm may replace this file until it is edited (checksum 00000000)";

const BLANK: &str = "00000000";

/// Returns `text` with its checksum entered into its last [`SEAL`].
///
/// # Panics
///
/// Panics if `text` has no seal.
pub fn seal(text: &str) -> String {
    let (before, _, after) = split(text).expect("the text has a seal");
    format!("{before}{}{after}", checksum(before, after))
}

/// Returns whether `bytes` are an unedited result of [`seal`], or empty, so that replacing them loses
/// nobody's work.
pub(crate) fn is_unedited(bytes: &[u8]) -> bool {
    let parts = str::from_utf8(bytes).ok().and_then(split);
    bytes.is_empty() || parts.is_some_and(|(before, sum, after)| sum == checksum(before, after))
}

/// Returns whether `bytes` contain `mark`, and no seal, not even a broken one.
pub(crate) fn is_unsealed_with(bytes: &[u8], mark: &str) -> bool {
    let text = String::from_utf8_lossy(bytes);
    text.contains(mark) && split(&text).is_none()
}

/// Splits `text` before and after the digits of its last seal.
fn split(text: &str) -> Option<(&str, &str, &str)> {
    let (opening, _) = SEAL.split_once(BLANK).expect("the seal has a place for the digits");
    let (before, rest) = text.split_at(text.rfind(opening)? + opening.len());
    let (digits, after) = rest.split_at_checked(BLANK.len())?;
    Some((before, digits, after))
}

fn checksum(before: &str, after: &str) -> String {
    // Git changes line endings on Windows, which is no edit.
    let text = [before, after].concat().replace("\r\n", "\n");
    format!("{:08x}", crc32fast::hash(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_edit_breaks_the_seal() {
        let sealed = seal(&format!("title = '{SEAL}'\n# {SEAL}\n"));
        assert!(is_unedited(sealed.as_bytes()));
        assert!(is_unedited(sealed.replace('\n', "\r\n").as_bytes()));
        for at in 0..=sealed.len() {
            let mut edited = sealed.clone();
            edited.insert(at, 'é');
            assert!(!is_unedited(edited.as_bytes()), "{edited}");
        }
        for len in 1..sealed.len() {
            assert!(!is_unedited(&sealed.as_bytes()[..len]), "{len}");
        }
    }
}
