//! NetBIOS names: 15 bytes and a suffix, within a scope (RFC 1001 14, Q194203).

use super::code_page::CodePage;
use std::cmp::Ordering;
use std::fmt;
use thiserror::Error;

/// The 16th byte of a NetBIOS name, which identifies the service.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Suffix(pub u8);

/// A NetBIOS name: 16 raw bytes that are compared exactly. The last byte is the suffix.
#[derive(Copy, Clone, PartialEq, Eq, Hash)]
pub struct NetbiosName([u8; 16]);

impl Ord for NetbiosName {
    /// Compares the names byte by byte.
    ///
    /// Names are the keys of most tables, so the comparison is done as a single 128-bit integer
    /// comparison for speed.
    #[inline]
    fn cmp(&self, other: &NetbiosName) -> Ordering {
        u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
    }
}

impl PartialOrd for NetbiosName {
    #[inline]
    fn partial_cmp(&self, other: &NetbiosName) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// A NetBIOS scope: dot-separated labels, or empty for no scope.
///
/// Names in different scopes are unrelated. Not to be confused with a DHCP scope.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ScopeId(Option<Box<ScopeText>>);

/// The text of a non-empty NetBIOS scope.
///
/// Every message and record has a scope field, but almost no name has a scope. The text is boxed to
/// keep that field small.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct ScopeText(Box<[u8]>);

/// An error from parsing a NetBIOS name or scope.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum NameError {
    /// The name has more than 15 bytes before the suffix.
    #[error("`{0}` has {1} characters, but a NetBIOS name can have at most 15")]
    TooLong(String, usize),
    /// The text after `#`, or between `<` and `>`, is not a hexadecimal byte.
    #[error(
        "`{0}` is not a valid suffix: write two hexadecimal digits, such as 20 or 1C; if `#` is \
         part of the name, put the name in quotes"
    )]
    BadSuffix(String),
    /// The text includes a suffix in a place where only the bare name is allowed, because the
    /// suffix is implied.
    #[error("`{0}` has a suffix, which is not allowed here; write the name without it")]
    SuffixGiven(String),
    /// The name is empty apart from any suffix.
    #[error("the name is empty")]
    Empty,
    /// A closing quote is missing.
    #[error("`{0}` has no closing `\"`")]
    OpenQuote(String),
    /// A backslash does not start a valid byte escape.
    #[error("`{0}`: a `\\` must be followed by `x` and two hexadecimal digits, such as \\x1b")]
    BadEscape(String),
    /// The name contains a character that the code page lacks.
    #[error("`{0}`: code page {2} does not contain `{1}`")]
    NotInPage(String, char, CodePage),
    /// The name contains a non-ASCII character, but was parsed without a code page.
    #[error("`{0}`: `{1}` is not an ASCII character and needs a code page")]
    NotAscii(String, char),
    /// The scope has an empty label, a label over 63 bytes, or more than [`ScopeId::LEN_MAX`]
    /// bytes.
    #[error("`{0}` is not a valid NetBIOS scope: use labels of 1 to 63 bytes separated by dots, at \
         most {max} bytes in total", max = ScopeId::LEN_MAX)]
    BadScope(String),
}

impl Suffix {
    /// The suffixes that a computer name implies: `<00>`, `<03>` and `<20>` (Q172734).
    pub const OF_COMPUTER: [Suffix; 3] = [Suffix::WORKSTATION, Suffix::MESSENGER, Suffix::SERVER];
    /// `<00>`: the Workstation service of a computer. On a group name, this suffix denotes a domain
    /// or workgroup.
    pub const WORKSTATION: Suffix = Suffix(0x00);
    /// `<03>`: the Messenger service, registered for a computer or for a logged-on user.
    pub const MESSENGER: Suffix = Suffix(0x03);
    /// Domain master browser: the primary domain controller.
    pub const DOMAIN_MASTER: Suffix = Suffix(0x1B);
    /// `<1C>`: the group name that a domain's controllers share. WINS calls this kind of name an
    /// internet group.
    pub const DOMAIN_CONTROLLERS: Suffix = Suffix(0x1C);
    /// Master browser of a subnet.
    pub const LOCAL_MASTER: Suffix = Suffix(0x1D);
    /// `<1E>`: the group name used for browser elections. WINS treats the name as a normal group.
    pub const BROWSER_ELECTIONS: Suffix = Suffix(0x1E);
    /// `<20>`: the Server service of a computer.
    pub const SERVER: Suffix = Suffix(0x20);

    /// Returns `true` if the suffix belongs to a domain rather than a computer: domain controllers,
    /// master browsers or browser elections.
    pub const fn is_domain_suffix(self) -> bool {
        matches!(self.0, 0x1B..=0x1E)
    }
}

impl NetbiosName {
    /// The name that every host accepts in node status requests: `*` and fifteen zero bytes
    /// (RFC 1002 4.2.17).
    pub const ANY: NetbiosName = NetbiosName([b'*', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);

    /// The special name `*<1B>`.
    ///
    /// Samba's domain master browsers query a name server for this name to obtain the holders of
    /// all `<1B>` names.
    pub const ALL_DOMAIN_MASTERS: NetbiosName = NetbiosName::ANY.with_suffix(Suffix::DOMAIN_MASTER);

    /// The group of all local master browsers (Q188305).
    pub const MSBROWSE: NetbiosName = NetbiosName(*b"\x01\x02__MSBROWSE__\x02\x01");

    /// Creates a name from its raw bytes, without validation or case conversion.
    pub const fn from_bytes(bytes: [u8; 16]) -> NetbiosName {
        NetbiosName(bytes)
    }

    /// Returns all 16 bytes, including padding and suffix.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }

    pub const fn suffix(&self) -> Suffix {
        Suffix(self.0[15])
    }

    /// Returns this name with the suffix replaced.
    pub const fn with_suffix(mut self, suffix: Suffix) -> NetbiosName {
        self.0[15] = suffix.0;
        self
    }

    /// Returns the first 15 bytes without trailing spaces or NULs.
    #[inline]
    pub fn base(&self) -> &[u8] {
        let end = self.0[..15].iter().rposition(|&b| b != b' ' && b != 0).map_or(0, |i| i + 1);
        &self.0[..end]
    }
}

impl ScopeId {
    /// Returns the empty scope.
    #[inline]
    pub fn none() -> ScopeId {
        ScopeId::default()
    }
    /// The maximum length in bytes of a scope in a packet.
    ///
    /// RFC 1002 4.1 limits an encoded name to 255 bytes, which leaves 220 for the scope. This limit
    /// is higher because WINS stores scopes of up to [`ScopeId::STORED_MAX`] bytes. WINS also
    /// answers a still longer scope with SRV_ERR, so such a request must be decodable.
    pub const LEN_MAX: usize = 255;
    /// Maximum length in bytes of a scope that a WINS server stores.
    pub const STORED_MAX: usize = 237;
    /// Maximum length in bytes of a label (RFC 1002 4.1: the two high bits of the length byte are
    /// zero).
    pub const LABEL_MAX: usize = 63;

    /// Creates a scope from text such as `sales.example`. Empty text means no scope.
    ///
    /// # Errors
    ///
    /// Returns [`NameError::BadScope`] if a label is empty or too long, or if the whole text is too
    /// long.
    pub fn new(text: &[u8]) -> Result<ScopeId, NameError> {
        let fits = |label: &[u8]| (1..=ScopeId::LABEL_MAX).contains(&label.len());
        let good = text.len() <= ScopeId::LEN_MAX && text.split(|&b| b == b'.').all(fits);
        if !good && !text.is_empty() {
            return Err(NameError::BadScope(String::from_utf8_lossy(text).into_owned()));
        }
        Ok(ScopeId::from_text(text.into()))
    }

    /// Creates a scope received from a replication partner, without validating its labels.
    ///
    /// Replication carries the scope as one string. In that string, Windows accepts labels that
    /// would not fit in a name service packet.
    ///
    /// # Errors
    ///
    /// Returns [`NameError::BadScope`] if `text` is longer than [`ScopeId::LEN_MAX`].
    pub fn replicated(text: &[u8]) -> Result<ScopeId, NameError> {
        if text.len() > ScopeId::LEN_MAX {
            return Err(NameError::BadScope(String::from_utf8_lossy(text).into_owned()));
        }
        Ok(ScopeId::from_text(text.into()))
    }
    /// Returns the scope's text, without a leading dot.
    #[inline]
    pub fn as_bytes(&self) -> &[u8] {
        self.0.as_ref().map_or(&[], |text| &text.0)
    }
    /// Returns `true` if the scope is empty.
    #[inline]
    pub fn is_none(&self) -> bool {
        self.0.is_none()
    }

    fn from_text(text: Box<[u8]>) -> ScopeId {
        ScopeId((!text.is_empty()).then(|| Box::new(ScopeText(text))))
    }
}

/// First-level encoding of names in packets (RFC 1001 14.1, RFC 1002 4.1).
pub mod first_level {
    use super::{NetbiosName, ScopeId};

    /// Length of an encoded name without a scope: a length byte, 32 letters and the root label.
    const PLAIN_LEN: usize = 34;
    /// The number of letters in the first label, which is also the value of its length byte.
    const LETTERS: usize = 32;

    /// `AA`, the encoding of a zero byte, as a little-endian `u16`.
    ///
    /// Both letters of a byte are converted at once by adding or subtracting this value. The
    /// conversion has no branches and can be vectorised, which matters because every datagram
    /// carries a name.
    const ZERO: u16 = u16::from_le_bytes(*b"AA");

    /// Appends the encoded name and scope to `out`.
    #[inline(always)]
    pub fn encode(name: &NetbiosName, scope: &ScopeId, out: &mut Vec<u8>) {
        let mut pairs = [[0; 2]; 16];
        for (i, pair) in pairs.iter_mut().enumerate() {
            let byte = u16::from(name.0[i]);
            *pair = (((byte >> 4 | byte << 8) & 0x0F0F) + ZERO).to_le_bytes();
        }
        out.push(LETTERS as u8);
        out.extend_from_slice(pairs.as_flattened());
        if !scope.is_none() {
            encode_scope(scope, out);
        }
        out.push(0);
    }

    fn encode_scope(scope: &ScopeId, out: &mut Vec<u8>) {
        for label in scope.as_bytes().split(|&b| b == b'.') {
            // Split an overlong label, which can only come from replication. No client holds such a
            // name anyway.
            for label in label.chunks(ScopeId::LABEL_MAX) {
                out.push(label.len() as u8);
                out.extend_from_slice(label);
            }
        }
    }

    /// An error from decoding a first-level encoded name.
    pub enum NameDecodeError {
        /// The input ends inside the name.
        Truncated,
        /// The name is malformed; see `DecodeError::BadName`.
        Malformed,
        /// The name contains a compression pointer, which refers to a name elsewhere in the packet.
        Pointer,
    }

    /// Decodes the name at the start of `bytes`. Returns the name, its scope and the encoded
    /// length.
    #[inline(always)]
    pub fn decode(bytes: &[u8]) -> Result<(NetbiosName, ScopeId, usize), NameDecodeError> {
        let Some(plain) = bytes.first_chunk::<PLAIN_LEN>().filter(|p| p[0] == LETTERS as u8) else {
            return Err(classify_bad_start(bytes));
        };
        let pairs = plain[1..].as_chunks().0;
        let (mut raw, mut all) = ([0; 16], 0);
        for (i, byte) in raw.iter_mut().enumerate() {
            let halves = u16::from_le_bytes(pairs[i]).wrapping_sub(ZERO);
            *byte = (halves << 4 | halves >> 8) as u8;
            all |= halves;
        }
        // The letters A to P yield values from 0 to 15, so any higher bit indicates an invalid
        // letter.
        if all & 0xF0F0 != 0 {
            return Err(NameDecodeError::Malformed);
        }
        let name = NetbiosName::from_bytes(raw);
        if plain[LETTERS + 1] == 0 {
            return Ok((name, ScopeId::none(), PLAIN_LEN));
        }
        let (scope, len) = decode_scope(&bytes[LETTERS + 1..])?;
        Ok((name, scope, LETTERS + 1 + len))
    }

    /// Returns the decoding error for input that is too short to hold a name or that starts with
    /// the wrong length byte.
    #[cold]
    fn classify_bad_start(bytes: &[u8]) -> NameDecodeError {
        match bytes.first() {
            None => NameDecodeError::Truncated,
            Some(&len) if len as usize != LETTERS => classify_bad_length(len as usize, bytes),
            Some(_) => match bytes.get(1..=LETTERS) {
                Some(letters) if !letters.iter().all(|letter| (b'A'..=b'P').contains(letter)) => {
                    NameDecodeError::Malformed
                }
                _ => NameDecodeError::Truncated,
            },
        }
    }

    /// Returns the decoding error for a label whose length byte, `len`, is invalid. A byte with
    /// both high bits set is not a length but the start of a two-byte compression pointer.
    fn classify_bad_length(len: usize, bytes: &[u8]) -> NameDecodeError {
        match (len >= 0xC0, bytes.len()) {
            (false, _) => NameDecodeError::Malformed,
            (true, 1) => NameDecodeError::Truncated,
            (true, _) => NameDecodeError::Pointer,
        }
    }

    /// Decodes the scope labels and the root byte, and returns the scope and its encoded length.
    ///
    /// A dot inside a label is rejected, because the text form could not distinguish it from a
    /// label separator.
    fn decode_scope(bytes: &[u8]) -> Result<(ScopeId, usize), NameDecodeError> {
        let mut end = 0;
        loop {
            let len = *bytes.get(end).ok_or(NameDecodeError::Truncated)? as usize;
            if len == 0 {
                break;
            }
            if len > ScopeId::LABEL_MAX {
                return Err(classify_bad_length(len, &bytes[end..]));
            }
            if end + len > ScopeId::LEN_MAX {
                return Err(NameDecodeError::Malformed);
            }
            let label = bytes.get(end + 1..end + 1 + len).ok_or(NameDecodeError::Truncated)?;
            if label.contains(&b'.') {
                return Err(NameDecodeError::Malformed);
            }
            end += 1 + len;
        }
        // Replace the length byte of every label except the first with a dot.
        let mut text: Box<[u8]> = bytes[1..end].into();
        let mut at = bytes[0] as usize;
        while at < text.len() {
            let len = text[at] as usize;
            text[at] = b'.';
            at += 1 + len;
        }
        Ok((ScopeId::from_text(text), end + 1))
    }
}

winstorm_base::debug_as_display!(NetbiosName);
impl fmt::Debug for Suffix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{:02X}>", self.0)
    }
}
impl fmt::Debug for ScopeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pair_of_letters_decodes_independently() {
        let (name, scope) = (NetbiosName::ANY, ScopeId::none());
        let mut plain = Vec::new();
        first_level::encode(&name, &scope, &mut plain);
        for place in 0..16 {
            for pair in 0..=u16::MAX {
                let mut bytes = plain.clone();
                bytes[1 + 2 * place..3 + 2 * place].copy_from_slice(&pair.to_be_bytes());
                let [high, low] = pair.to_be_bytes().map(|c| c.wrapping_sub(b'A'));
                let mut expected = *name.as_bytes();
                expected[place] = high << 4 | low & 0x0F;
                let expected = (high < 16 && low < 16).then_some(expected);
                let read = first_level::decode(&bytes).ok().map(|(name, _, _)| *name.as_bytes());
                assert_eq!(read, expected, "{pair:04x} at {place}");
            }
        }
    }

    #[test]
    fn scope_labels_are_validated() {
        for good in ["", "a", "sales.example", &"x".repeat(63)] {
            assert_eq!(ScopeId::new(good.as_bytes()).expect(good).as_bytes(), good.as_bytes());
        }
        for bad in [".", ".a", "a.", "a..b", &"x".repeat(64), &["x"; 200].join(".")] {
            assert_eq!(ScopeId::new(bad.as_bytes()), Err(NameError::BadScope(bad.to_string())));
        }
    }
}
