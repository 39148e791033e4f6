//! The text syntax for parsing and displaying NetBIOS names.
//!
//! ```text
//! FILES            a name with the default suffix for its context
//! FILES#20         the server service of FILES; also FILES<20>, as nbtstat and nmblookup print it
//! "App"<14>        exactly these characters, case preserved; also for names with spaces, `#` or `<`
//! M\x9aLLER        a byte in hexadecimal; LMHOSTS files write \0x9a
//! "APP            \0x14"   all 16 bytes including the suffix, as in LMHOSTS files
//! *                the wildcard name, padded with zeros (RFC 1002 4.2.17)
//! ```
//!
//! A name does not know its [`CodePage`]. The methods whose names end in `_in` take one. All others,
//! including `Display` and `FromStr`, write every non-ASCII byte as an escape, which is exact in
//! every page, and enclose such a name in invisible marks. Where a message leaves the simulator,
//! [`CodePage::decode_escapes`] converts the marked names, and no other text, to the page's
//! characters. Parsing a displayed name yields the same 16 bytes.

use super::code_page::CodePage;
use super::name::{NameError, NetbiosName, ScopeId, Suffix};
use std::fmt::{self, Write};
use std::str::FromStr;

/// An invisible character that is written before and after a non-ASCII name when the name is
/// formatted without a code page.
const NAME_MARK: char = '\u{2060}';
/// An invisible character that is written before and after a non-ASCII scope when the scope is
/// formatted without a code page.
const SCOPE_MARK: char = '\u{2063}';

/// A name parsed from text, in which the suffix is optional.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ParsedName {
    name: NetbiosName,
    suffix: Option<Suffix>,
}

impl ParsedName {
    /// Returns the suffix if the text specified one.
    pub fn suffix(&self) -> Option<Suffix> {
        self.suffix
    }

    /// Returns the name, using the suffix `usual` if the text specified none.
    pub fn with_default_suffix(&self, usual: Suffix) -> NetbiosName {
        self.name.with_suffix(self.suffix.unwrap_or(usual))
    }
}

impl FromStr for ParsedName {
    type Err = NameError;

    fn from_str(text: &str) -> Result<ParsedName, NameError> {
        ParsedName::parse(text, None)
    }
}

impl ParsedName {
    /// Parses `text`, encoding its characters in `page`.
    ///
    /// # Errors
    ///
    /// Returns a [`NameError`] if `text` is not a valid name in `page`.
    pub fn parse_in(text: &str, page: CodePage) -> Result<ParsedName, NameError> {
        ParsedName::parse(text, Some(page))
    }

    /// Returns the parsed name with `suffix` as its last byte. Fails if `text`, from which the name
    /// was parsed, already specified a suffix.
    fn with_suffix(self, suffix: Suffix, text: &str) -> Result<NetbiosName, NameError> {
        match self.suffix {
            Some(_) if text != "*" => Err(NameError::SuffixGiven(text.to_string())),
            _ => Ok(self.name.with_suffix(suffix)),
        }
    }

    fn parse(text: &str, page: Option<CodePage>) -> Result<ParsedName, NameError> {
        // The usual host name has nothing to quote, escape or encode.
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        if (1..=15).contains(&text.len()) && text.bytes().all(is_plain) {
            let mut raw = [b' '; 16];
            raw[..text.len()].copy_from_slice(text.as_bytes());
            raw.make_ascii_uppercase();
            return Ok(ParsedName { name: NetbiosName::from_bytes(raw), suffix: None });
        }
        if text.contains(NAME_MARK) {
            return ParsedName::parse(&text.replace(NAME_MARK, ""), page);
        }
        let (body, mut suffix) = split_suffix(text)?;
        let whole = || text.to_string();
        let (body, is_quoted) = match body.strip_prefix('"') {
            Some(rest) => {
                (rest.strip_suffix('"').ok_or_else(|| NameError::OpenQuote(whole()))?, true)
            }
            None => (body, false),
        };
        let mut bytes = encode_text(body, is_quoted, text, page)?;
        // In a quoted name of 16 bytes, the last byte is the suffix.
        if is_quoted && bytes.len() == 16 && suffix.is_none() {
            suffix = bytes.pop().map(Suffix);
        }
        let len = bytes.len();
        if body.trim_matches(' ').is_empty() {
            return Err(NameError::Empty);
        }
        if len > 15 {
            return Err(NameError::TooLong(whole(), len));
        }
        if body == "*" && !is_quoted {
            let any = NetbiosName::ANY;
            return Ok(ParsedName { name: any, suffix: suffix.or(Some(any.suffix())) });
        }
        let mut raw = [b' '; 16];
        raw[..len].copy_from_slice(&bytes);
        Ok(ParsedName { name: NetbiosName::from_bytes(raw), suffix })
    }
}

/// Splits `text` into the name and its suffix, if any.
fn split_suffix(text: &str) -> Result<(&str, Option<Suffix>), NameError> {
    let bad = |part: &str| Err(NameError::BadSuffix(part.to_string()));
    let angle = text.strip_suffix('>').and_then(|text| text.rsplit_once('<'));
    if let Some((body, Some(suffix))) = angle.map(|(body, hex)| (body, Suffix::from_hex(hex))) {
        return Ok((body, Some(suffix)));
    }
    // Quoted text is always part of the name.
    let quoted = match text.strip_prefix('"') {
        None => 0,
        Some(inside) => match inside.find('"') {
            None => return Err(NameError::OpenQuote(text.to_string())),
            Some(end) => end + 2,
        },
    };
    let (name, rest) = text.split_at(quoted);
    match rest.rsplit_once('#') {
        Some((body, hex)) => match Suffix::from_hex(hex) {
            Some(suffix) if quoted == 0 || body.is_empty() => {
                Ok((&text[..quoted + body.len()], Some(suffix)))
            }
            _ => bad(hex),
        },
        None if quoted > 0 && !rest.is_empty() => bad(rest),
        None => match rest.rsplit_once('<') {
            Some((_, hex)) => bad(hex),
            None => Ok((if quoted > 0 { name } else { rest }, None)),
        },
    }
}

impl Suffix {
    /// Parses a suffix from exactly two hexadecimal digits.
    pub fn from_hex(text: &str) -> Option<Suffix> {
        let digits = text.len() == 2 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        digits.then(|| u8::from_str_radix(text, 16).ok().map(Suffix)).flatten()
    }
}

/// Converts `text` to the bytes of a name, using code page `page`, or ASCII if `page` is `None`.
///
/// Letters are converted to upper case unless `keeps_case` is set. `whole` is the complete input,
/// which error messages quote.
fn encode_text(
    text: &str,
    keeps_case: bool,
    whole: &str,
    page: Option<CodePage>,
) -> Result<Vec<u8>, NameError> {
    let mut bytes = Vec::with_capacity(16);
    let mut left = text;
    while let Some(letter) = left.chars().next() {
        left = &left[letter.len_utf8()..];
        if letter == '\\' {
            let digits = left.strip_prefix("0x").or_else(|| left.strip_prefix('x')).unwrap_or("");
            let byte = digits.get(..2).and_then(Suffix::from_hex);
            bytes.push(byte.ok_or_else(|| NameError::BadEscape(whole.to_string()))?.0);
            left = &digits[2..];
            continue;
        }
        if page.is_none() && !letter.is_ascii() {
            return Err(NameError::NotAscii(whole.to_string(), letter));
        }
        // All pages agree on ASCII.
        let page = page.unwrap_or_default();
        let byte = page
            .encode(letter)
            .ok_or_else(|| NameError::NotInPage(whole.to_string(), letter, page))?;
        bytes.push(if keeps_case { byte } else { page.to_uppercase(byte) });
    }
    Ok(bytes)
}

impl NetbiosName {
    /// Parses an ASCII name that has no suffix, and gives it `suffix`.
    ///
    /// # Errors
    ///
    /// Returns a [`NameError`] if `text` is not a valid name or already has a suffix.
    pub fn new(text: &str, suffix: Suffix) -> Result<NetbiosName, NameError> {
        ParsedName::parse(text, None)?.with_suffix(suffix, text)
    }

    /// Parses a name without a suffix, encodes it in code page `page`, and gives it `suffix`.
    ///
    /// # Errors
    ///
    /// Returns a [`NameError`] if `text` is not a valid name in `page` or already has a suffix.
    pub fn new_in(text: &str, suffix: Suffix, page: CodePage) -> Result<NetbiosName, NameError> {
        ParsedName::parse_in(text, page)?.with_suffix(suffix, text)
    }

    /// Parses a name in `page`. The default suffix is `<20>`.
    ///
    /// # Errors
    ///
    /// Returns a [`NameError`] if `text` is not a valid name in `page`.
    pub fn parse_in(text: &str, page: CodePage) -> Result<NetbiosName, NameError> {
        Ok(ParsedName::parse_in(text, page)?.with_default_suffix(Suffix::SERVER))
    }

    /// Returns the name without its suffix as ASCII text, which [`NetbiosName::new`] can parse.
    pub fn text(&self) -> String {
        written(|out| self.write_text(None, out))
    }

    /// Returns the name without its suffix as text in `page`.
    pub fn text_in(&self, page: CodePage) -> String {
        written(|out| self.write_text(Some(page), out))
    }

    /// Returns the name and its suffix as text in `page`, such as `MÜLLER<20>`.
    pub fn to_string_in(&self, page: CodePage) -> String {
        format!("{}{:?}", self.text_in(page), self.suffix())
    }

    fn write_text(&self, page: Option<CodePage>, out: &mut impl Write) -> fmt::Result {
        let bytes = &self.as_bytes()[..15];
        if *bytes == NetbiosName::ANY.as_bytes()[..15] {
            return out.write_char('*');
        }
        let end = bytes.iter().rposition(|&byte| byte != b' ').map_or(0, |last| last + 1);
        let bytes = &bytes[..end];
        // Nearly all names need no quotes or escapes, and read the same in every code page.
        if end > 0 && bytes.iter().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'-')) {
            return out.write_str(str::from_utf8(bytes).expect("the bytes are ASCII"));
        }
        let upper =
            |byte: u8| page.map_or(byte.to_ascii_uppercase(), |page| page.to_uppercase(byte));
        let is_exact = |&byte: &u8| upper(byte) != byte || b" #<>".contains(&byte);
        let quote = if bytes.iter().any(is_exact) { "\"" } else { "" };
        let mark = (page.is_none() && !bytes.is_ascii()).then_some(NAME_MARK);
        mark.into_iter().chain(quote.chars()).try_for_each(|letter| out.write_char(letter))?;
        write_escaped(bytes, page, out)?;
        quote.chars().chain(mark).try_for_each(|letter| out.write_char(letter))?;
        // Escape one space of padding, or the text would parse as empty or as the zero-padded
        // wildcard.
        if matches!(bytes, [] | [b'*']) { out.write_str("\\x20") } else { Ok(()) }
    }
}

impl ScopeId {
    /// Parses a user-supplied scope and converts it to upper case, as Samba and the Windows dialogs
    /// do (Q163112).
    ///
    /// # Errors
    ///
    /// Fails if `text` cannot be encoded in `page` or is rejected by
    /// [`ScopeId::new`].
    pub fn parse_in(text: &str, page: CodePage) -> Result<ScopeId, NameError> {
        ScopeId::new(&encode_text(&text.replace(SCOPE_MARK, ""), false, text, Some(page))?)
    }

    /// Returns the scope as ASCII text, without a leading dot.
    pub fn text(&self) -> String {
        let text = written(|out| write_escaped(self.as_bytes(), None, out));
        if self.as_bytes().is_ascii() { text } else { format!("{SCOPE_MARK}{text}{SCOPE_MARK}") }
    }

    /// Returns the scope as text in `page`, without a leading dot.
    pub fn text_in(&self, page: CodePage) -> String {
        written(|out| write_escaped(self.as_bytes(), Some(page), out))
    }
}

impl CodePage {
    /// Converts the NetBIOS names and scopes in `message` from their escaped form to the characters
    /// of this code page.
    ///
    /// Only names and scopes that were formatted without a code page are converted. All other text
    /// is left unchanged, even if it looks like an escape.
    pub fn decode_escapes(self, message: &mut String) {
        replace_marked(message, NAME_MARK, |text| {
            Some(NetbiosName::new(text, Suffix::SERVER).ok()?.text_in(self))
        });
        replace_marked(message, SCOPE_MARK, |text| {
            let bytes = encode_text(text, true, text, None).ok()?;
            Some(written(|out| write_escaped(&bytes, Some(self), out)))
        });
    }
}

/// Replaces each part of `message` that is enclosed in a pair of `mark` characters with the result
/// of `convert`, and removes the marks. A part is left unchanged if `convert` returns `None`.
fn replace_marked(message: &mut String, mark: char, convert: impl Fn(&str) -> Option<String>) {
    if message.contains(mark) {
        let parts = message.split(mark).enumerate().map(|(index, part)| {
            let converted = (index % 2 == 1).then(|| convert(part)).flatten();
            converted.unwrap_or_else(|| part.to_string())
        });
        *message = parts.collect();
    }
}

fn written(write: impl FnOnce(&mut String) -> fmt::Result) -> String {
    let mut text = String::new();
    write(&mut text).expect("writing to a string cannot fail");
    text
}

/// Writes `bytes` as characters, using escapes such as `\x01` for bytes without a printable
/// character.
fn write_escaped(bytes: &[u8], page: Option<CodePage>, out: &mut impl Write) -> fmt::Result {
    for &byte in bytes {
        let letter = match page {
            Some(page) => page.decode(byte),
            None => byte.is_ascii().then_some(byte.into()),
        };
        match letter.filter(|&letter| is_visible(letter)) {
            Some(letter) => out.write_char(letter)?,
            None => write!(out, "\\x{byte:02x}")?,
        }
    }
    Ok(())
}

/// Returns `true` if `letter` can be displayed in a name without escaping.
fn is_visible(letter: char) -> bool {
    let unseen = matches!(letter, '\u{a0}' | '\u{ad}' | '\u{200b}'..='\u{200f}');
    !(letter.is_control() || unseen || matches!(letter, '"' | '\\'))
}

impl FromStr for NetbiosName {
    type Err = NameError;

    /// Parses `FILES1` (with the default suffix `<20>`), `CORP#1C` or `CORP<1C>`.
    fn from_str(text: &str) -> Result<NetbiosName, NameError> {
        text.parse().map(|written: ParsedName| written.with_default_suffix(Suffix::SERVER))
    }
}

impl fmt::Display for NetbiosName {
    /// Formats the name as nbtstat does: `FILES1<20>`. The name is quoted if it would otherwise
    /// parse differently, and unprintable bytes are escaped as in `\x01`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_text(None, f)?;
        write!(f, "<{:02X}>", self.suffix().0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(text: &str) -> NetbiosName {
        NetbiosName::parse_in(text, CodePage::DEFAULT).unwrap_or_else(|error| panic!("{error}"))
    }

    fn error(text: &str) -> String {
        NetbiosName::parse_in(text, CodePage::DEFAULT).expect_err(text).to_string()
    }

    #[test]
    fn names_are_ascii_until_a_page_decodes_them() {
        let [upper, lower, quoted] = ["MÜLLER", "\"MüLLER\"", "\"müller\""].map(read);
        let mut message = format!("{upper} {lower} {quoted} {}", NetbiosName::MSBROWSE.text());
        message += r" C:\xab";
        assert!(message.replace(NAME_MARK, "").is_ascii());
        assert!("MÜLLER".parse::<NetbiosName>().is_err());
        CodePage::DEFAULT.decode_escapes(&mut message);
        assert_eq!(
            message,
            r#"MÜLLER<20> "MüLLER"<20> "müller"<20> \x01\x02__MSBROWSE__\x02 C:\xab"#
        );
    }

    #[test]
    fn every_way_of_writing_a_name_gives_its_bytes() {
        for text in ["files#20", "FILES<20>", "Files", "\"FILES\"", "\"FILES\"#20", "\"FILES\"<20>"]
        {
            assert_eq!(read(text).as_bytes(), b"FILES           ", "{text}");
        }
        for text in ["müller", "MÜLLER#20", "M\\x9aLLER", "M\\x9aller<20>", "M\\0x9ALLER"] {
            assert_eq!(read(text).as_bytes(), b"M\x9aLLER          ", "{text}");
            assert_eq!(read(text).to_string_in(CodePage::DEFAULT), "MÜLLER<20>");
        }
        assert_eq!(read("\"App            \\0x14\"").as_bytes(), b"App            \x14");
        assert_eq!(read("\"C#DEV\"#00").as_bytes(), b"C#DEV          \0");
        assert_eq!(read("C#DEV<00>"), read("\"C#DEV\"#00"));
        assert_eq!(read("\\x01\\x02__MSBROWSE__\\x02<01>"), NetbiosName::MSBROWSE);
        for text in ["*", "*#00", "*<00>"] {
            assert_eq!(read(text), NetbiosName::ANY, "{text}");
        }
        assert_eq!(read("*SMBSERVER").as_bytes(), b"*SMBSERVER      ");
    }

    #[test]
    fn errors_suggest_a_correction() {
        assert!(
            error("FILES#2").starts_with("`2` is not a valid suffix: write two hexadecimal digits")
        );
        assert!(error("C#DEV").contains("put the name in quotes"));
        assert!(error("FILES<20").starts_with("`20` is not a valid suffix"));
        assert!(error("FILES#+1").starts_with("`+1` is not a valid suffix"));
        assert!(error("\"FILES\"20").starts_with("`20` is not a valid suffix"));
        assert!(error("\"FILES").contains("has no closing"));
        assert!(error("A\\B").contains("must be followed by `x`"));
        assert_eq!(error("ŁÓDŹ"), "`ŁÓDŹ`: code page 850 does not contain `Ł`");
        assert!(error("A234567890123456").contains("has 16 characters"));
        for text in ["", "#20", "<20>", "\"\"", "\"  \""] {
            assert_eq!(error(text), "the name is empty", "{text}");
        }
        let given = NetbiosName::new("FILES#20", Suffix::SERVER).expect_err("a suffix");
        assert!(given.to_string().contains("write the name without it"));
    }

    proptest! {
        #[test]
        fn display_round_trips(
            length in 0usize..=15, text in any::<[u8; 16]>(), padding in prop_oneof![Just(b' '), Just(0)],
            starred in any::<bool>(), plain in any::<bool>(),
        ) {
            let mut bytes = text;
            if plain {
                bytes.iter_mut().for_each(|byte| *byte = 0x20 + *byte % 0x60);
            }
            bytes[length..15].fill(padding);
            if starred {
                bytes[0] = b'*';
            }
            let name = NetbiosName::from_bytes(bytes);
            prop_assert_eq!(name.to_string().parse(), Ok(name), "{}", name);
            prop_assert_eq!(NetbiosName::new(&name.text(), name.suffix()), Ok(name), "{}", name);
        }
    }
}
