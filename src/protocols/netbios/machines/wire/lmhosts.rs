//! A line parser for LMHOSTS files, used by clients that consult them and servers that import them
//! (Q102725).
//!
//! ```text
//! 10.1.0.5   FILES1                     # a computer: names 00, 03 and 20
//! 10.1.0.6   DC1        #PRE #DOM:CORP  # a computer that is also a member of CORP<1C>
//! 10.1.0.7   GATE       #MH             # one address of a multihomed host, one line each
//! 10.1.0.8   FARM1      #SG:FARM        # a computer that is also a member of the group FARM
//! 10.1.0.9   "APP            \0x14"     # exactly this 16-byte name
//! 10.1.0.10  CORP#1C                    # exactly this name, in the notation of Samba and winstorm
//! 10.1.0.11  "C#DEV"                    # a name that contains `#`
//! #BEGIN_ALTERNATE                      # use the first readable file before #END_ALTERNATE
//! #INCLUDE \\DC1\public\lmhosts         # the lines of another file
//! #END_ALTERNATE
//! ```
//!
//! Names use the common syntax of [`ParsedName`]. Keywords are upper case and may follow the name
//! without a space; anything else after `#` is a comment (Q150800).
//!
//! A file is decoded as UTF-16 if its first two bytes are a byte order mark or a single ASCII
//! character, as UTF-8 if it is valid UTF-8, and otherwise in `page`.

mod lint;

pub use lint::lint_line;

use std::borrow::Cow;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_wire::{CodePage, NameError, NetbiosName, ParsedName, Suffix};

/// Maximum number of lines. A longer file is assumed not to be a host table and is rejected.
pub const LMHOSTS_LINES_MAX: usize = 100_000;

/// An LMHOSTS line that is neither blank nor a comment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LmhostsLine {
    /// A mapping from a name to an address.
    Mapping(LmhostsMapping),
    /// An `#INCLUDE` directive with its path as written, which is empty if missing.
    Include(String),
    /// The `#BEGIN_ALTERNATE` directive, which starts a list of alternative include files.
    BeginAlternate,
    /// The `#END_ALTERNATE` directive, which ends a list of alternative include files.
    EndAlternate,
}

/// An LMHOSTS entry that maps a name to an address.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LmhostsMapping {
    /// The name, with suffix `<20>` unless `exact` is set.
    pub name: NetbiosName,
    /// Whether the name was written with an explicit suffix.
    pub exact: bool,
    pub address: Ipv4Addr,
    /// The keywords that follow the name.
    pub keywords: LmhostsKeywords,
}

/// The keywords that can follow the name in an LMHOSTS entry.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct LmhostsKeywords {
    /// `#PRE`: the entry is preloaded into the name cache.
    pub preload: bool,
    /// `#MH`: the entry is one of several addresses of a multihomed host.
    pub multihomed: bool,
    /// `#DOM:`: the `<1C>` name of the domain for which the host is a domain controller.
    pub domain: Option<NetbiosName>,
    /// `#SG:`: the group that the host belongs to.
    pub group: Option<NetbiosName>,
}

/// A 1-based line number and the result of parsing that line.
pub type NumberedLine = (u32, Result<LmhostsLine, LmhostsSkip>);

/// The reason why an invalid line is skipped. The other lines of the file are still used.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {}: {}", self.line(), self.reason())]
pub enum LmhostsSkip {
    /// The name is too long or contains a character that the code page lacks.
    Name {
        /// The 1-based line number.
        line: u32,
        error: NameError,
    },
    /// The first word is not a host address.
    Address {
        /// The 1-based line number.
        line: u32,
        /// The text found in place of the address.
        word: String,
    },
    /// Any other syntax error.
    Other(LmhostsError),
}

/// An error in an LMHOSTS file, with its line number.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {line}: {kind}")]
pub struct LmhostsError {
    /// The 1-based line number.
    pub line: u32,
    /// The kind of error; its message suggests a correction.
    pub kind: LmhostsErrorKind,
}

/// The kinds of error in an LMHOSTS file.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LmhostsErrorKind {
    /// No name follows the address.
    #[error("expected a name after the address")]
    NoName,
    /// The text after the address is not a valid name.
    #[error("{0}")]
    Name(NameError),
    /// The name is followed by text that is neither a keyword nor a comment.
    #[error(
        "unexpected `{0}` after the name; write a keyword such as #MH, or start a comment with `#`"
    )]
    Trailing(String),
    /// `#DOM:` or `#SG:` lacks a valid name.
    #[error("`{0}` needs a name of 1 to 15 characters after the colon: {1}")]
    BadGroup(String, NameError),
    /// `#MH` is combined with `#DOM:` or `#SG:`.
    #[error("#MH cannot be combined with #DOM: or #SG:")]
    MultihomedGroup,
    /// The file uses `#INCLUDE`, which an import does not follow.
    #[error("a WINS server does not follow #INCLUDE; give it that file separately")]
    Include,
    /// The file has too many lines, so none of it is imported.
    #[error("the file has more than {LMHOSTS_LINES_MAX} lines")]
    TooLong,
}

impl LmhostsSkip {
    /// Returns the error message without the line number.
    pub fn reason(&self) -> String {
        match self {
            LmhostsSkip::Name { error, .. } => error.to_string(),
            LmhostsSkip::Address { word, .. } => format!("`{word}` is not a valid IP address"),
            LmhostsSkip::Other(error) => error.kind.to_string(),
        }
    }

    /// Returns the 1-based line number.
    pub fn line(&self) -> u32 {
        match self {
            LmhostsSkip::Name { line, .. } | LmhostsSkip::Address { line, .. } => *line,
            LmhostsSkip::Other(error) => error.line,
        }
    }
}

/// Parses a whole file, omitting comments and blank lines.
///
/// # Errors
///
/// Fails if the file has more than [`LMHOSTS_LINES_MAX`] lines. Errors in individual lines are
/// returned in the list.
pub fn read_lines(text: &[u8], page: CodePage) -> Result<Vec<NumberedLine>, LmhostsError> {
    let mut lines = Vec::new();
    let text = decode_text(text, page);
    // DOS-era editors may end the file with ^Z.
    let text = text.strip_suffix('\x1A').unwrap_or(&text);
    for (index, content) in text.split('\n').enumerate() {
        let line = index as u32 + 1;
        if index >= LMHOSTS_LINES_MAX {
            return Err(LmhostsError { line, kind: LmhostsErrorKind::TooLong });
        }
        lines.extend(parse_line(line, content.trim(), page).map(|read| (line, read)));
    }
    Ok(lines)
}

/// Decodes the contents of a file as UTF-16, UTF-8 or `page`, detecting the encoding.
pub fn decode_text(bytes: &[u8], page: CodePage) -> Cow<'_, str> {
    let wide = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        // Ignore an odd trailing byte.
        let units = bytes.as_chunks().0.iter().map(|&pair| unit(pair));
        let letter = |unit: Result<char, _>| unit.unwrap_or(char::REPLACEMENT_CHARACTER);
        Cow::Owned(char::decode_utf16(units).map(letter).collect())
    };
    match bytes {
        [0xFF, 0xFE, rest @ ..] => return wide(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => return wide(rest, u16::from_be_bytes),
        // Without a byte order mark, detect UTF-16 from the first character, which is ASCII in
        // every host table.
        [1..=0x7F, 0, ..] => return wide(bytes, u16::from_le_bytes),
        [0, 1..=0x7F, ..] => return wide(bytes, u16::from_be_bytes),
        _ => {}
    }
    let bytes = bytes.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(bytes);
    match std::str::from_utf8(bytes) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => {
            let letter = |&byte| page.decode(byte).unwrap_or(char::REPLACEMENT_CHARACTER);
            Cow::Owned(bytes.iter().map(letter).collect())
        }
    }
}

/// Splits `text` into its first word and the remainder, dropping the whitespace between them.
fn split_word(text: &str) -> (&str, &str) {
    let end = text.find(char::is_whitespace).unwrap_or(text.len());
    (&text[..end], text[end..].trim_start())
}

fn parse_line(line: u32, text: &str, page: CodePage) -> Option<Result<LmhostsLine, LmhostsSkip>> {
    Some(match split_word(text) {
        ("#BEGIN_ALTERNATE", _) => Ok(LmhostsLine::BeginAlternate),
        ("#END_ALTERNATE", _) => Ok(LmhostsLine::EndAlternate),
        ("#INCLUDE", rest) => {
            let quoted = rest.strip_prefix('"').and_then(|inside| inside.split_once('"'));
            Ok(LmhostsLine::Include(quoted.unwrap_or(split_word(rest)).0.to_string()))
        }
        (word, _) if word.is_empty() || word.starts_with('#') => return None,
        (word, rest) => parse_mapping(line, word, rest, page).map(LmhostsLine::Mapping),
    })
}

fn parse_mapping(
    line: u32,
    word: &str,
    rest: &str,
    page: CodePage,
) -> Result<LmhostsMapping, LmhostsSkip> {
    let other = |kind| LmhostsSkip::Other(LmhostsError { line, kind });
    let address = word.parse().ok().filter(|&address| winstorm_wire::is_host_address(address));
    let address = address.ok_or_else(|| LmhostsSkip::Address { line, word: word.to_string() })?;
    let (name, rest) = split_name(rest).map_err(other)?;
    let keywords = parse_keywords(rest, page).map_err(other)?;
    let parsed = ParsedName::parse_in(&expand_short_escapes(name), page);
    let parsed = parsed.map_err(|error| match error {
        NameError::TooLong(..) | NameError::NotInPage(..) => LmhostsSkip::Name { line, error },
        error => other(LmhostsErrorKind::Name(error)),
    })?;
    let exact = parsed.suffix().is_some();
    let name = parsed.with_default_suffix(Suffix::SERVER);
    Ok(LmhostsMapping { name, exact, address, keywords })
}

/// Rewrites short escapes such as `\1b` to the equivalent `\0x1b` (Q104576).
fn expand_short_escapes(name: &str) -> String {
    let mut parts = name.split('\\');
    let mut long = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let is_short = part.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
        long.extend([if is_short { r"\0x" } else { r"\" }, part]);
    }
    long
}

/// Splits `text` into the name, including any attached suffix, and the remainder.
fn split_name(text: &str) -> Result<(&str, &str), LmhostsErrorKind> {
    let quoted = match text.strip_prefix('"').map(|inside| inside.find('"')) {
        None => 0,
        Some(Some(end)) => end + 2,
        Some(None) => {
            return Err(LmhostsErrorKind::Name(NameError::OpenQuote(text.to_string())));
        }
    };
    let word = split_word(&text[quoted..]).0;
    let hash = word.find('#').unwrap_or(word.len());
    // A `#` followed by exactly two hexadecimal digits is the name's suffix; anything else starts a
    // keyword or comment.
    let mut after = word[hash..].chars().skip(1);
    let digits = after.by_ref().take(2).filter(char::is_ascii_hexdigit).count();
    let is_suffix = digits == 2 && matches!(after.next(), None | Some('#'));
    let end = quoted + hash + if is_suffix { 3 } else { 0 };
    if end == 0 {
        return Err(LmhostsErrorKind::NoName);
    }
    Ok((&text[..end], text[end..].trim_start()))
}

/// Parses the keywords after a name, which need not be separated by spaces. The first `#` word that
/// is not a keyword starts a comment.
fn parse_keywords(mut text: &str, page: CodePage) -> Result<LmhostsKeywords, LmhostsErrorKind> {
    let mut found = LmhostsKeywords::default();
    while !text.is_empty() {
        let Some(after) = text.strip_prefix('#') else {
            return Err(LmhostsErrorKind::Trailing(split_word(text).0.to_string()));
        };
        let end = after.find(|c: char| c.is_whitespace() || c == '#').unwrap_or(after.len());
        let word = &text[..=end];
        let rest = after[end..].trim_start();
        let group = |name: &str, suffix| {
            let bad = |why| LmhostsErrorKind::BadGroup(word.to_string(), why);
            NetbiosName::new_in(name, suffix, page).map(Some).map_err(bad)
        };
        if word == "#MH" {
            found.multihomed = true;
        } else if let Some(domain) = word.strip_prefix("#DOM:") {
            found.domain = group(domain, Suffix::DOMAIN_CONTROLLERS)?;
        } else if let Some(name) = word.strip_prefix("#SG:") {
            found.group = group(name, Suffix::SERVER)?;
        } else if word == "#PRE" {
            found.preload = true;
        } else if word != "#NOFNR" {
            break;
        }
        text = rest;
    }
    if found.multihomed && (found.domain.is_some() || found.group.is_some()) {
        return Err(LmhostsErrorKind::MultihomedGroup);
    }
    Ok(found)
}
