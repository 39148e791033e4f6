//! Removes from a `.reg` file what the parser skips, so that a copy passes on no more than a run needs.

use super::import::{LineUse, RegFile, line_end_of};
use super::{RegDialect, reg_file_text};

/// Returns the `.reg` file `bytes` without the names and values of the keys that
/// [`RegFile::parse`] skips. Returns `None` if there are no such keys, or if `bytes` is not a valid
/// `.reg` file.
///
/// The result parses to the same [`RegFile`]: each skipped section keeps a line that names only its
/// root, and all other lines keep their numbers.
pub fn without_skipped_sections(bytes: &[u8]) -> Option<Vec<u8>> {
    let text = reg_file_text(bytes);
    let mut replacements = Vec::new();
    let mut note = |line: u32, usage: LineUse<'_>| match usage {
        LineUse::Read => {}
        LineUse::SkippedKey(root) => replacements.push((line, format!("[{root}]"))),
        LineUse::Skipped => replacements.push((line, String::new())),
    };
    RegFile::parse_with(&text, &mut note).ok()?;
    if replacements.is_empty() {
        return None;
    }

    let mut replacements = replacements.into_iter().peekable();
    let mut redacted = String::new();
    for (number, line) in (1..).zip(text.split_inclusive(line_end_of(&text))) {
        match replacements.next_if(|(replaced, _)| *replaced == number) {
            Some((_, replacement)) => {
                let content = line.trim_end_matches(['\r', '\n']);
                redacted += &replacement;
                redacted += &line[content.len()..];
            }
            None => redacted += line,
        }
    }
    // UTF-16 holds any text, and is what Windows writes.
    let is_utf8 = bytes == text.as_bytes();
    Some(if is_utf8 { redacted.into_bytes() } else { RegDialect::Version5.file_bytes(&redacted) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXPORT: &str = r#"Windows Registry Editor Version 5.00

[HKEY_CURRENT_USER\Software\Secret]
; a secret comment
"Secret"=hex:01,\
  5e,c2,e7
[HKEY_LOCAL_MACHINE\Software\Büro]
"Limit"=hex:01,\
  02
[-HKEY_USERS\S-1-5-secret]
[hkey_current_user\Secret]
@="secret"
"#;

    #[test]
    fn a_copy_has_no_skipped_key_and_parses_to_the_same_file() {
        for line_end in ["\n", "\r\n", "\r"] {
            let text = EXPORT.replace('\n', line_end);
            let encodings = [
                text.clone().into_bytes(),
                RegDialect::Version5.file_bytes(&text),
                RegDialect::Regedit4.file_bytes(&text),
            ];
            for bytes in encodings {
                let copy = reg_file_text(&without_skipped_sections(&bytes).unwrap());
                assert!(!copy.to_lowercase().contains("secret") && !copy.contains("5e,"), "{copy}");
                assert_eq!(RegFile::parse(&copy).unwrap(), RegFile::parse(&text).unwrap());
            }
        }
    }

    #[test]
    fn other_files_are_left_alone() {
        assert_eq!(without_skipped_sections(b"REGEDIT4\n[HKEY_LOCAL_MACHINE\\A]\n"), None);
        assert_eq!(without_skipped_sections(b"10.0.0.1 A\n[HKEY_CURRENT_USER\\A]\n"), None);
    }
}
