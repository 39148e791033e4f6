//! Key paths and name comparison.
//!
//! A path is relative to HKEY_LOCAL_MACHINE and is written as the cluster's control codes expect
//! it, without a leading backslash or root name:
//! `System\CurrentControlSet\Services\Wins\Parameters`. Names preserve their case but are compared
//! case-insensitively, character by character in upper case. The limits come from the Windows SDK,
//! "Registry Element Size Limits".

use super::cached::Cached;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::Arc;
use thiserror::Error;
use winstorm_base::hash_bytes;

/// Maximum length of a key name in characters (Windows SDK, Registry Element Size Limits).
pub const KEY_NAME_MAX: usize = 255;
/// Maximum number of components in a path (Windows SDK, Registry Element Size Limits). Also bounds
/// every recursion over a tree.
pub const DEPTH_MAX: usize = 512;

/// The name of the root that all paths are relative to, as written in `.reg` files.
pub const HKEY_LOCAL_MACHINE: &str = "HKEY_LOCAL_MACHINE";
const HKLM: &str = "HKLM";
/// The names of the other registry roots, which cannot start a path.
const OTHER_ROOTS: [&str; 11] = [
    "HKEY_CLASSES_ROOT",
    "HKEY_CURRENT_USER",
    "HKEY_USERS",
    "HKEY_CURRENT_CONFIG",
    "HKEY_PERFORMANCE_DATA",
    "HKEY_DYN_DATA",
    "HKCR",
    "HKCU",
    "HKU",
    "HKCC",
    "HKPD",
];

/// The character that replaces the backslash in the upper-case form of a path that is used for
/// comparisons.
///
/// NUL sorts before every valid character, which makes paths sort in depth-first order.
const SEPARATOR: char = '\0';

/// A parsed path below HKEY_LOCAL_MACHINE. Comparison is case-insensitive, and cloning only
/// increments a reference count.
#[derive(Clone)]
pub struct KeyPath(Arc<PathText>);

struct PathText {
    text: Box<str>,
    /// The path in upper case with [`SEPARATOR`] between names, used for comparison.
    folded: Box<str>,
    digest: Cached,
}

/// An error from parsing a key path.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum PathError {
    /// The path is empty.
    #[error("the key path is empty")]
    Empty,
    /// The path starts with a backslash.
    #[error("`{0}` begins with a backslash; a path is relative to HKEY_LOCAL_MACHINE")]
    LeadingBackslash(String),
    /// The path ends with a backslash.
    #[error("`{0}` ends with a backslash")]
    TrailingBackslash(String),
    /// The path contains two consecutive backslashes.
    #[error("`{0}` has an empty name between two backslashes")]
    EmptyName(String),
    /// The path starts with `HKEY_LOCAL_MACHINE` or `HKLM`. Paths are relative to that root and
    /// must not include its name.
    #[error("`{0}` names its root; leave it out, a path is relative to HKEY_LOCAL_MACHINE")]
    RootNamed(String),
    /// The path starts with a root other than HKEY_LOCAL_MACHINE.
    #[error("`{path}` is under {root}; only keys under HKEY_LOCAL_MACHINE are supported")]
    OtherRoot {
        /// The path as written.
        path: String,
        /// The root that the path names.
        root: String,
    },
    /// A path that must be absolute does not start with HKEY_LOCAL_MACHINE.
    #[error("`{0}` does not begin with HKEY_LOCAL_MACHINE")]
    NoRoot(String),
    /// A name has more than [`KEY_NAME_MAX`] characters.
    #[error("a key name has {actual} characters, but the maximum is {KEY_NAME_MAX}")]
    NameTooLong {
        /// The length of the name in characters.
        actual: usize,
    },
    /// The path has more than [`DEPTH_MAX`] components.
    #[error("the path has {actual} levels, but the maximum is {DEPTH_MAX}")]
    TooDeep {
        /// The number of components in the path.
        actual: usize,
    },
    /// A name contains a control character, such as NUL or a line break.
    #[error("`{0}` contains a control character")]
    ControlCharacter(String),
}

impl KeyPath {
    /// Returns the path of HKEY_LOCAL_MACHINE, which can be read and traversed but holds no values.
    pub fn root() -> KeyPath {
        KeyPath::from_checked(String::new())
    }

    /// Parses a path relative to HKEY_LOCAL_MACHINE.
    ///
    /// # Errors
    ///
    /// Returns a [`PathError`] if the path is empty, malformed or too deep, or starts with the name
    /// of a root.
    pub fn parse(text: &str) -> Result<KeyPath, PathError> {
        if text.is_empty() {
            return Err(PathError::Empty);
        }
        let first = split_name(text).0;
        if first.is_empty() {
            return Err(PathError::LeadingBackslash(text.to_string()));
        }
        // The name of every root starts with this letter.
        if first.starts_with(['H', 'h']) {
            if names_equal(first, HKEY_LOCAL_MACHINE) || names_equal(first, HKLM) {
                return Err(PathError::RootNamed(text.to_string()));
            }
            reject_other_root(text, first)?;
        }
        if text.ends_with('\\') {
            return Err(PathError::TrailingBackslash(text.to_string()));
        }
        let mut depth = 0;
        for name in split_names(text) {
            depth += 1;
            if name.is_empty() {
                return Err(PathError::EmptyName(text.to_string()));
            }
            check_key_name(name)?;
        }
        if depth > DEPTH_MAX {
            return Err(PathError::TooDeep { actual: depth });
        }
        Ok(KeyPath::from_checked(text.to_string()))
    }

    /// Parses a path that starts with `HKEY_LOCAL_MACHINE` or `HKLM`, as in `.reg` files.
    ///
    /// # Errors
    ///
    /// Returns a [`PathError`] if the root is missing or different, or the rest of the path is
    /// invalid.
    pub(crate) fn parse_rooted(text: &str) -> Result<KeyPath, PathError> {
        let (first, rest) = text.split_once('\\').map_or((text, None), |(a, b)| (a, Some(b)));
        if !names_equal(first, HKEY_LOCAL_MACHINE) && !names_equal(first, HKLM) {
            reject_other_root(text, first)?;
            return Err(PathError::NoRoot(text.to_string()));
        }
        match rest {
            None => Ok(KeyPath::root()),
            Some("") => Err(PathError::TrailingBackslash(text.to_string())),
            Some(rest) => KeyPath::parse(rest),
        }
    }

    /// Creates a path from text that is known to be valid.
    pub(super) fn from_checked(text: String) -> KeyPath {
        let folded = if text.is_ascii() {
            let fold = |b: &u8| if *b == b'\\' { SEPARATOR as u8 } else { b.to_ascii_uppercase() };
            String::from_utf8(text.as_bytes().iter().map(fold).collect()).expect("ASCII is UTF-8")
        } else {
            text.chars().map(|c| if c == '\\' { SEPARATOR } else { fold_char(c) }).collect()
        };
        let text = text.into();
        let folded = folded.into();
        KeyPath(Arc::new(PathText { text, folded, digest: Cached::default() }))
    }

    /// Appends `tail`, which may have several components, to this path.
    ///
    /// # Errors
    ///
    /// Returns a [`PathError`] if `tail` is empty or the resulting path is invalid.
    pub fn join(&self, tail: &str) -> Result<KeyPath, PathError> {
        if self.is_root() || tail.is_empty() || tail.starts_with('\\') {
            return KeyPath::parse(tail);
        }
        KeyPath::parse(&[self.as_str(), "\\", tail].concat())
    }

    /// Returns the path of the subkey called `name`.
    ///
    /// `name` is not validated, so it must be the name of a key that already exists in a registry
    /// tree.
    pub(super) fn child(&self, name: &str) -> KeyPath {
        let separator = if self.is_root() { "" } else { "\\" };
        KeyPath::from_checked([self.as_str(), separator, name].concat())
    }

    /// Returns the parent's path, or `None` for the root.
    pub fn parent(&self) -> Option<KeyPath> {
        let parent = self.0.text.rsplit_once('\\').map_or("", |(parent, _)| parent);
        (!self.is_root()).then(|| KeyPath::from_checked(parent.to_string()))
    }

    /// Returns the last component, or an empty string for the root.
    pub fn name(&self) -> &str {
        self.0.text.rsplit('\\').next().unwrap_or("")
    }

    /// Returns the components from the top down, in their original case.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        split_names(&self.0.text)
    }

    /// Returns the number of components, which is 0 for the root.
    pub fn depth(&self) -> usize {
        self.names().count()
    }

    /// Returns the path as written, relative to HKEY_LOCAL_MACHINE.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0.text
    }

    /// Returns a hash of the path in lower case. The result is stable across versions.
    pub fn digest(&self) -> u64 {
        self.0.digest.get_or(|| hash_bytes(self.0.text.to_lowercase().as_bytes()))
    }

    /// Returns the number of the control set that this path is within, such as 2 for `System\ControlSet002`.
    /// `reg load` mounts a SYSTEM hive under any name.
    pub(crate) fn control_set(&self) -> Option<u32> {
        let name = self.folded().split(SEPARATOR).nth(1)?;
        let digits =
            name.strip_prefix("CONTROLSET").filter(|_| !self.folded().starts_with("SOFTWARE\0"))?;
        digits.parse().ok().filter(|number| format!("{number:03}") == digits)
    }

    /// Returns the same key within `CurrentControlSet`, or `None` if it is in no numbered control set.
    ///
    /// Tools that read a hive file see only the numbered names. Which one is in use differs between hosts.
    pub fn in_current_control_set(&self) -> Option<KeyPath> {
        self.control_set()?;
        let mut names = Vec::from_iter(self.0.text.splitn(3, '\\'));
        if !names[0].eq_ignore_ascii_case("System") {
            names[0] = "System";
        }
        names[1] = "CurrentControlSet";
        Some(KeyPath::from_checked(names.join("\\")))
    }

    /// Returns `true` for HKEY_LOCAL_MACHINE itself.
    #[inline]
    pub(crate) fn is_root(&self) -> bool {
        self.0.text.is_empty()
    }

    /// Returns `true` if this path is `above` or one of its descendants.
    #[inline]
    pub fn is_within(&self, above: &KeyPath) -> bool {
        is_within_folded(self.folded(), above.folded())
    }

    /// Returns the distinct paths in `sorted` that this path is within, from the top down.
    pub fn enclosing<'a>(&self, sorted: &'a [KeyPath]) -> impl Iterator<Item = &'a KeyPath> {
        let find = |above| sorted.binary_search_by(|path| path.folded().cmp(above)).ok();
        self.folded_prefixes().filter_map(find).map(|at| &sorted[at])
    }

    /// Returns the case-folded form, which is identical for all spellings of a path.
    pub(super) fn folded(&self) -> &str {
        &self.0.folded
    }

    /// Returns the case-folded paths of the root, of each ancestor and of this key, from the top
    /// down.
    pub(super) fn folded_prefixes(&self) -> impl Iterator<Item = &str> {
        let folded = self.folded();
        let inner = (0..folded.len()).filter(|&at| folded.as_bytes()[at] == SEPARATOR as u8);
        let inner = inner.map(|at| &folded[..at]);
        let last = (!folded.is_empty()).then_some(folded);
        std::iter::once("").chain(inner).chain(last)
    }
}

impl FromStr for KeyPath {
    type Err = PathError;
    fn from_str(text: &str) -> Result<KeyPath, PathError> {
        KeyPath::parse(text)
    }
}

impl fmt::Display for KeyPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_root() { HKEY_LOCAL_MACHINE } else { &self.0.text })
    }
}

impl fmt::Debug for KeyPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyPath({self})")
    }
}

impl PartialEq for KeyPath {
    fn eq(&self, other: &KeyPath) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0.folded == other.0.folded
    }
}

impl Eq for KeyPath {}

impl PartialOrd for KeyPath {
    fn partial_cmp(&self, other: &KeyPath) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for KeyPath {
    #[inline]
    fn cmp(&self, other: &KeyPath) -> Ordering {
        if Arc::ptr_eq(&self.0, &other.0) {
            Ordering::Equal
        } else {
            self.0.folded.cmp(&other.0.folded)
        }
    }
}

impl Hash for KeyPath {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.folded.hash(state);
    }
}

/// Returns `true` if the path `folded` is `above` or one of its descendants. Both paths must be in
/// case-folded form.
#[inline]
pub(super) fn is_within_folded(folded: &str, above: &str) -> bool {
    let ends_name = folded.as_bytes().get(above.len()).is_none_or(|&next| next == SEPARATOR as u8);
    above.is_empty() || ends_name && folded.starts_with(above)
}

/// Splits `text` at its first backslash. Names are too short for `str::split_once` to be faster.
#[inline]
fn split_name(text: &str) -> (&str, &str) {
    let end = text.bytes().position(|byte| byte == b'\\');
    end.map_or((text, ""), |end| (&text[..end], &text[end + 1..]))
}

/// Returns the components of a path that does not end with a backslash.
fn split_names(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (name, rest) = (!text.is_empty()).then(|| split_name(text))?;
        text = rest;
        Some(name)
    })
}

fn reject_other_root(text: &str, first: &str) -> Result<(), PathError> {
    let root = OTHER_ROOTS.into_iter().find(|root| names_equal(first, root));
    root.map_or(Ok(()), |root| Err(PathError::OtherRoot { path: text.into(), root: root.into() }))
}

/// Checks that `name` is valid as a single path component.
pub(super) fn check_key_name(name: &str) -> Result<(), PathError> {
    let is_plain = |byte| matches!(byte, b' '..=b'~') && byte != b'\\';
    if (1..=KEY_NAME_MAX).contains(&name.len()) && name.bytes().all(is_plain) {
        return Ok(());
    }
    if name.is_empty() || name.contains('\\') {
        return Err(PathError::EmptyName(name.to_string()));
    }
    let actual = name.chars().count();
    if actual > KEY_NAME_MAX {
        return Err(PathError::NameTooLong { actual });
    }
    if name.chars().any(char::is_control) {
        return Err(PathError::ControlCharacter(name.escape_default().to_string()));
    }
    Ok(())
}

/// Converts `c` to upper case for case-insensitive comparison.
///
/// A character whose upper-case form has several characters is left unchanged, as it would be by a
/// lookup table of code units. A non-ASCII character is never converted to ASCII, so an ASCII name
/// can only equal another ASCII name.
fn fold_char(c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_uppercase();
    }
    let mut upper = c.to_uppercase();
    match (upper.next(), upper.next()) {
        (Some(one), None) if !one.is_ascii() => one,
        _ => c,
    }
}

/// Compares names case-insensitively, in the same order as their upper-case forms.
#[inline]
pub fn cmp_names(a: &str, b: &str) -> Ordering {
    for at in 0..a.len().min(b.len()) {
        let x = a.as_bytes()[at];
        let y = b.as_bytes()[at];
        // Most names are looked up in their original case.
        if x == y {
            continue;
        }
        // If only one byte is ASCII, comparing the bytes already gives the right order.
        if !x.is_ascii() && !y.is_ascii() {
            return cmp_folded(a, b);
        }
        match x.to_ascii_uppercase().cmp(&y.to_ascii_uppercase()) {
            Ordering::Equal => {}
            unequal => return unequal,
        }
    }
    a.len().cmp(&b.len())
}

#[cold]
fn cmp_folded(a: &str, b: &str) -> Ordering {
    a.chars().map(fold_char).cmp(b.chars().map(fold_char))
}

/// Returns `true` if two registry names are equal, ignoring case.
#[inline]
pub fn names_equal(a: &str, b: &str) -> bool {
    cmp_names(a, b) == Ordering::Equal
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::path;
    use proptest::prelude::*;

    fn fold(name: &str) -> String {
        name.chars().map(fold_char).collect()
    }

    #[test]
    fn case_is_preserved_and_ignored() {
        let a = path(r"System\CurrentControlSet\Services\Wins");
        let b = path(r"SYSTEM\currentcontrolset\services\WINS");
        assert_eq!(a, b);
        assert_eq!(a.to_string(), r"System\CurrentControlSet\Services\Wins");
        assert_eq!(path("Größe"), path("GRÖßE"));
        assert_ne!(path("Größe"), path("GROSSE"));
        assert_ne!(path("ſ"), path("s"));
        assert_eq!(a.name(), "Wins");
        assert_eq!(a.depth(), 4);
        assert_eq!(a.parent(), Some(path(r"system\CurrentControlSet\Services")));
        assert_eq!(path("System").parent(), Some(KeyPath::root()));
        assert_eq!(KeyPath::root().parent(), None);
        assert_eq!(a.join(r"Partners\Pull").map(|p| p.depth()), Ok(6));
        assert_eq!(KeyPath::root().join("System"), Ok(path("System")));
    }

    #[test]
    fn invalid_paths_have_specific_errors() {
        let error = |text: &str| KeyPath::parse(text).expect_err(text);
        assert_eq!(error(""), PathError::Empty);
        assert!(matches!(error(r"\System"), PathError::LeadingBackslash(_)));
        assert!(matches!(error(r"\"), PathError::LeadingBackslash(_)));
        assert!(matches!(error(r"System\"), PathError::TrailingBackslash(_)));
        assert!(matches!(error(r"System\\Select"), PathError::EmptyName(_)));
        assert!(matches!(error(r"hklm\System"), PathError::RootNamed(_)));
        assert!(matches!(error(r"HKEY_LOCAL_MACHINE\System"), PathError::RootNamed(_)));
        let other = PathError::OtherRoot { path: r"hkcu\X".into(), root: "HKCU".into() };
        assert_eq!(error(r"hkcu\X"), other);
        assert!(matches!(error(r"HKEY_USERS\S-1"), PathError::OtherRoot { .. }));
        assert!(matches!(error("A\0B"), PathError::ControlCharacter(_)));
        assert_eq!(error(&"x".repeat(256)), PathError::NameTooLong { actual: 256 });
        assert!(KeyPath::parse(&"ä".repeat(255)).is_ok());
        let deep = vec!["a"; 513].join("\\");
        assert_eq!(error(&deep), PathError::TooDeep { actual: 513 });
        assert!(KeyPath::parse(&deep[2..]).is_ok());
    }

    #[test]
    fn a_rooted_path_needs_its_root() {
        assert_eq!(KeyPath::parse_rooted(r"HKEY_LOCAL_MACHINE\System"), Ok(path("System")));
        assert_eq!(KeyPath::parse_rooted("hklm"), Ok(KeyPath::root()));
        assert!(matches!(KeyPath::parse_rooted("System"), Err(PathError::NoRoot(_))));
        assert!(matches!(KeyPath::parse_rooted(r"HKCR\.txt"), Err(PathError::OtherRoot { .. })));
        assert!(matches!(KeyPath::parse_rooted(r"HKLM\"), Err(PathError::TrailingBackslash(_))));
    }

    #[test]
    fn within_is_by_names_not_by_letters() {
        let key = path(r"System\Wins");
        assert!(path(r"SYSTEM\WINS\Parameters").is_within(&key));
        assert!(key.is_within(&key));
        assert!(key.is_within(&KeyPath::root()));
        assert!(!path(r"System\WinsX").is_within(&key));
        assert!(!path("System").is_within(&key));
        let way = path(r"a\b");
        assert_eq!(way.folded_prefixes().collect::<Vec<_>>(), ["", "A", "A\0B"]);
        assert_eq!(KeyPath::root().folded_prefixes().collect::<Vec<_>>(), [""]);
        // Paths sort depth-first: a key's children come before its next sibling.
        assert!(path(r"a\z") < path("a b"));
    }

    proptest! {
        #[test]
        fn names_compare_as_their_folded_forms(a in "[aAsSäÄßſıŸÿ ]{0,5}", b in "[aAsSäÄßſıŸÿ ]{0,5}") {
            prop_assert_eq!(cmp_names(&a, &b), fold(&a).cmp(&fold(&b)));
            prop_assert_eq!(fold(&fold(&a)), fold(&a));
        }

        #[test]
        fn any_text_is_a_path_or_an_error(text in ".{0,40}") {
            if let Ok(path) = KeyPath::parse(&text) {
                prop_assert_eq!(path.as_str(), &*text);
                prop_assert!(path.parent().is_some_and(|parent| path.is_within(&parent)));
            }
        }
    }
}
