//! LMHOSTS files line by line, for the clients that consult them and the servers that import them (Q102725).
//!
//! ```text
//! 10.1.0.5   FILES1                     # a computer: names 00, 03 and 20
//! 10.1.0.6   DC1        #PRE #DOM:CORP  # a computer that is also a member of CORP<1C>
//! 10.1.0.7   GATE       #MH             # one address of a multihomed host, one line each
//! 10.1.0.8   FARM1      #SG:FARM        # a computer that is also a member of the group FARM
//! 10.1.0.9   "APP            \0x14"     # exactly this name of 16 bytes
//! 10.1.0.10  CORP#1C                    # exactly this name, as Samba's lmhosts and winstorm write it
//! 10.1.0.11  "C#DEV"                    # a `#` of the name's own
//! #BEGIN_ALTERNATE                      # of the files up to #END_ALTERNATE, the first that can be read
//! #INCLUDE \\DC1\public\lmhosts         # the lines of another file
//! #END_ALTERNATE
//! ```
//! Names are read as everywhere ([`WrittenName`]). Keywords are written in capitals and may stand right
//! behind the name; anything else after `#` is a comment (Q150800).
//!
//! A file is UTF-16 if its first two bytes say so or are one letter, else UTF-8 if it is that, else in the
//! code page of the names.

mod misread;

pub use misread::misread;

use std::borrow::Cow;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_wire::{CodePage, NameError, NetbiosName, Suffix, WrittenName};

/// Lines that are read; more is a mistake, not a host table.
pub const LMHOSTS_LINES_MAX: usize = 100_000;

/// A line that says something.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LmhostsLine {
    /// A name and its address.
    Mapping(LmhostsMapping),
    /// `#INCLUDE`, with the path as it is written; empty if there is none.
    Include(String),
    /// `#BEGIN_ALTERNATE`.
    BeginAlternate,
    /// `#END_ALTERNATE`.
    EndAlternate,
}

/// A name and its address.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LmhostsMapping {
    /// The name; with suffix 20 unless it is exact.
    pub name: NetbiosName,
    /// Whether it was written with its suffix.
    pub exact: bool,
    /// The address.
    pub address: Ipv4Addr,
    /// What stands behind the name.
    pub keywords: LmhostsKeywords,
}

/// The keywords of a mapping.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct LmhostsKeywords {
    /// `#PRE`: it is in the cache from the start.
    pub preload: bool,
    /// `#MH`: one address of several.
    pub multihomed: bool,
    /// `#DOM:`: the 1C name of the domain that it is a controller of.
    pub domain: Option<NetbiosName>,
    /// `#SG:`: the group that it is a member of.
    pub group: Option<NetbiosName>,
}

/// The number of a line, counted from 1, and what it says or why it cannot be understood.
pub type NumberedLine = (u32, Result<LmhostsLine, LmhostsSkip>);

/// A line that is passed over while the others count.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {}: {}", self.line(), self.reason())]
pub enum LmhostsSkip {
    /// A name that is too long, or has a character that the code page lacks.
    Name {
        /// The line, counted from 1.
        line: u32,
        /// What is wrong.
        why: NameError,
    },
    /// The first word is no address.
    Address {
        /// The line, counted from 1.
        line: u32,
        /// The word.
        word: String,
    },
    /// Something else.
    Other(LmhostsError),
}

/// A mistake and its place.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {line}: {mistake}")]
pub struct LmhostsError {
    /// The line, counted from 1.
    pub line: u32,
    /// What is wrong there, and what to write instead.
    pub mistake: LmhostsMistake,
}

/// What can be wrong with a line.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LmhostsMistake {
    /// Nothing after the address.
    #[error("no name follows the address")]
    NoName,
    /// What stands after the address is no name.
    #[error("{0}")]
    Name(NameError),
    /// Something after the name that is neither keyword nor comment.
    #[error("`{0}` follows the name; write a keyword such as #MH, or a comment after `#`")]
    Trailing(String),
    /// `#DOM:` or `#SG:` without a usable name.
    #[error("`{0}` needs a name of 1 to 15 characters after the colon: {1}")]
    BadGroup(String, NameError),
    /// `#MH` together with a group.
    #[error("#MH cannot stand together with #DOM: or #SG:")]
    MultihomedGroup,
    /// `#INCLUDE`.
    #[error("#INCLUDE is not followed by an import: import that file by itself")]
    Include,
    /// Too many lines: nothing of the file is imported.
    #[error("the file has more than {LMHOSTS_LINES_MAX} lines")]
    TooLong,
}

impl LmhostsSkip {
    /// What is wrong with the line.
    pub fn reason(&self) -> String {
        match self {
            LmhostsSkip::Name { why, .. } => why.to_string(),
            LmhostsSkip::Address { word, .. } => format!("`{word}` is no address"),
            LmhostsSkip::Other(error) => error.mistake.to_string(),
        }
    }

    /// The line, counted from 1.
    pub fn line(&self) -> u32 {
        match self {
            LmhostsSkip::Name { line, .. } | LmhostsSkip::Address { line, .. } => *line,
            LmhostsSkip::Other(error) => error.line,
        }
    }
}

/// Reads a whole file, without its comments and empty lines.
///
/// # Errors
/// It is too long to be a host table.
pub fn read_lines(text: &[u8]) -> Result<Vec<NumberedLine>, LmhostsError> {
    let mut lines = Vec::new();
    let text = letters_of(text);
    // An editor of the time may leave a ^Z at the end.
    let text = text.strip_suffix('\x1A').unwrap_or(&text);
    for (index, content) in text.split('\n').enumerate() {
        let line = index as u32 + 1;
        if index >= LMHOSTS_LINES_MAX {
            return Err(LmhostsError { line, mistake: LmhostsMistake::TooLong });
        }
        lines.extend(parse_line(line, content.trim()).map(|read| (line, read)));
    }
    Ok(lines)
}

/// The text of a file in whatever its bytes are.
pub fn letters_of(bytes: &[u8]) -> Cow<'_, str> {
    let wide = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        // Half a unit at the end is no letter.
        let units = bytes.as_chunks().0.iter().map(|&pair| unit(pair));
        let letter = |unit: Result<char, _>| unit.unwrap_or(char::REPLACEMENT_CHARACTER);
        Cow::Owned(char::decode_utf16(units).map(letter).collect())
    };
    match bytes {
        [0xFF, 0xFE, rest @ ..] => return wide(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => return wide(rest, u16::from_be_bytes),
        // Without its mark it is known by the first letter, which is one of ASCII in every host table.
        [1..=0x7F, 0, ..] => return wide(bytes, u16::from_le_bytes),
        [0, 1..=0x7F, ..] => return wide(bytes, u16::from_be_bytes),
        _ => {}
    }
    let bytes = bytes.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(bytes);
    match std::str::from_utf8(bytes) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => {
            let page = CodePage::current();
            let letter = |&byte| page.decode(byte).unwrap_or(char::REPLACEMENT_CHARACTER);
            Cow::Owned(bytes.iter().map(letter).collect())
        }
    }
}

/// The first word and what follows it, without the space between.
fn split_word(text: &str) -> (&str, &str) {
    let end = text.find(char::is_whitespace).unwrap_or(text.len());
    (&text[..end], text[end..].trim_start())
}

fn parse_line(line: u32, text: &str) -> Option<Result<LmhostsLine, LmhostsSkip>> {
    Some(match split_word(text) {
        ("#BEGIN_ALTERNATE", _) => Ok(LmhostsLine::BeginAlternate),
        ("#END_ALTERNATE", _) => Ok(LmhostsLine::EndAlternate),
        ("#INCLUDE", rest) => {
            let quoted = rest.strip_prefix('"').and_then(|inside| inside.split_once('"'));
            Ok(LmhostsLine::Include(quoted.unwrap_or(split_word(rest)).0.to_string()))
        }
        (word, _) if word.is_empty() || word.starts_with('#') => return None,
        (word, rest) => parse_mapping(line, word, rest).map(LmhostsLine::Mapping),
    })
}

fn parse_mapping(line: u32, word: &str, rest: &str) -> Result<LmhostsMapping, LmhostsSkip> {
    let other = |mistake| LmhostsSkip::Other(LmhostsError { line, mistake });
    let address = word.parse().ok().filter(|&address| winstorm_wire::is_a_host(address));
    let address = address.ok_or_else(|| LmhostsSkip::Address { line, word: word.to_string() })?;
    let (name, rest) = split_name(rest).map_err(other)?;
    let keywords = parse_keywords(rest).map_err(other)?;
    let written: WrittenName = with_long_escapes(name).parse().map_err(|why| match why {
        NameError::TooLong(..) | NameError::NotInPage(..) => LmhostsSkip::Name { line, why },
        why => other(LmhostsMistake::Name(why)),
    })?;
    let exact = written.suffix().is_some();
    Ok(LmhostsMapping { name: written.or(Suffix::SERVER), exact, address, keywords })
}

/// `\1b` is another way to write `\0x1b` (Q104576).
fn with_long_escapes(name: &str) -> String {
    let mut parts = name.split('\\');
    let mut long = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let is_short = part.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
        long.extend([if is_short { r"\0x" } else { r"\" }, part]);
    }
    long
}

/// The name with the suffix that stands right behind it, and what follows.
fn split_name(text: &str) -> Result<(&str, &str), LmhostsMistake> {
    let quoted = match text.strip_prefix('"').map(|inside| inside.find('"')) {
        None => 0,
        Some(Some(end)) => end + 2,
        Some(None) => {
            return Err(LmhostsMistake::Name(NameError::OpenQuote(text.to_string())));
        }
    };
    let word = split_word(&text[quoted..]).0;
    let hash = word.find('#').unwrap_or(word.len());
    // Two hexadecimal digits after the `#` are the name's; a keyword or a comment is not.
    let mut after = word[hash..].chars().skip(1);
    let digits = after.by_ref().take(2).filter(char::is_ascii_hexdigit).count();
    let is_suffix = digits == 2 && matches!(after.next(), None | Some('#'));
    let end = quoted + hash + if is_suffix { 3 } else { 0 };
    if end == 0 {
        return Err(LmhostsMistake::NoName);
    }
    Ok((&text[..end], text[end..].trim_start()))
}

/// The keywords after a name, with or without space between them. The first word after `#` that is none
/// begins a comment.
fn parse_keywords(mut text: &str) -> Result<LmhostsKeywords, LmhostsMistake> {
    let mut found = LmhostsKeywords::default();
    while !text.is_empty() {
        let Some(after) = text.strip_prefix('#') else {
            return Err(LmhostsMistake::Trailing(split_word(text).0.to_string()));
        };
        let end = after.find(|c: char| c.is_whitespace() || c == '#').unwrap_or(after.len());
        let (word, rest) = (&text[..=end], after[end..].trim_start());
        let group = |name: &str, suffix| {
            let bad = |why| LmhostsMistake::BadGroup(word.to_string(), why);
            NetbiosName::new(name, suffix).map(Some).map_err(bad)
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
        return Err(LmhostsMistake::MultihomedGroup);
    }
    Ok(found)
}
