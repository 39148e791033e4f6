//! Typed registry values.
//!
//! A value consists of a type code and bytes. Well-formed data of a known type is decoded.
//! Everything else is kept as raw bytes so that it is written back unchanged: unknown types
//! (including REG_QWORD), a three-byte DWORD, or a string without its NUL (Q279158).

use thiserror::Error;
use winstorm_base::Digest;

/// Maximum length of a value name in characters (Windows SDK, Registry Element Size Limits). The
/// empty name refers to the key's default value.
pub const VALUE_NAME_MAX: usize = 16_383;
/// Maximum size of a value's data in bytes: 1 MB in the standard format (Windows SDK, Registry
/// Element Size Limits).
pub const VALUE_DATA_MAX: usize = 1 << 20;

/// The type code of untyped data.
pub const REG_NONE: u32 = 0;
/// The type code of a string.
pub const REG_SZ: u32 = 1;
/// The type code of a string that contains references to environment variables.
pub const REG_EXPAND_SZ: u32 = 2;
/// The type code of binary data.
pub const REG_BINARY: u32 = 3;
/// The type code of a little-endian 32-bit integer.
pub const REG_DWORD: u32 = 4;
/// The type code of a list of strings.
pub const REG_MULTI_SZ: u32 = 7;
/// The type code of a 64-bit integer.
///
/// Values of this type are kept as raw bytes and are not interpreted. Versions of Windows that
/// predate the type behave in the same way.
pub const REG_QWORD: u32 = 11;

/// The typed data of a registry value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    /// `REG_NONE`: untyped bytes.
    None(Box<[u8]>),
    /// `REG_SZ`: a plain string.
    Sz(Box<str>),
    /// `REG_EXPAND_SZ`: a string in which references such as `%SystemRoot%` are left unexpanded.
    ExpandSz(Box<str>),
    /// `REG_BINARY`: arbitrary binary data.
    Binary(Box<[u8]>),
    /// `REG_DWORD`: an unsigned 32-bit integer.
    Dword(u32),
    /// `REG_MULTI_SZ`: a list of non-empty strings that contain no NUL.
    MultiSz(Vec<Box<str>>),
    /// A value of unknown type, or one whose bytes are malformed for its type.
    Other {
        /// The registry type code.
        kind: u32,
        data: Box<[u8]>,
    },
}

/// An error from validating a value's name or data.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ValueError {
    /// The name is longer than [`VALUE_NAME_MAX`].
    #[error("a value name has {actual} characters, but the maximum is {VALUE_NAME_MAX}")]
    NameTooLong {
        /// The length of the name in characters.
        actual: usize,
    },
    /// The name contains a control character, such as NUL or a line break, which `.reg` files
    /// cannot represent.
    #[error("a value name contains a control character")]
    ControlInName,
    /// The data is longer than [`VALUE_DATA_MAX`].
    #[error("a value has {actual} bytes, but the maximum is {VALUE_DATA_MAX}")]
    TooLong {
        /// The length of the data in bytes.
        actual: usize,
    },
    /// A string in a `REG_MULTI_SZ` is empty or contains a NUL, which would break the list's
    /// encoding.
    #[error("a string in a REG_MULTI_SZ is empty or contains a NUL")]
    BadListString,
}

impl Value {
    /// Creates a `REG_SZ` value.
    pub fn sz(text: &str) -> Value {
        Value::Sz(text.into())
    }

    /// Creates a `REG_EXPAND_SZ` value.
    pub fn expand_sz(text: &str) -> Value {
        Value::ExpandSz(text.into())
    }

    /// Creates a `REG_BINARY` value.
    pub fn binary(bytes: &[u8]) -> Value {
        Value::Binary(bytes.into())
    }

    /// Creates a `REG_MULTI_SZ` value.
    pub fn multi_sz<S: AsRef<str>>(strings: impl IntoIterator<Item = S>) -> Value {
        Value::MultiSz(strings.into_iter().map(|text| text.as_ref().into()).collect())
    }

    /// Returns the registry type code, such as [`REG_SZ`].
    pub fn kind(&self) -> u32 {
        match self {
            Value::None(_) => REG_NONE,
            Value::Sz(_) => REG_SZ,
            Value::ExpandSz(_) => REG_EXPAND_SZ,
            Value::Binary(_) => REG_BINARY,
            Value::Dword(_) => REG_DWORD,
            Value::MultiSz(_) => REG_MULTI_SZ,
            Value::Other { kind, .. } => *kind,
        }
    }

    /// Returns the number if the value is a `REG_DWORD`.
    pub fn as_dword(&self) -> Option<u32> {
        match self {
            Value::Dword(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the string if the value is a `REG_SZ` or `REG_EXPAND_SZ`.
    pub fn as_text(&self) -> Option<&str> {
        match self {
            Value::Sz(text) | Value::ExpandSz(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the strings if the value is a `REG_MULTI_SZ`.
    pub fn as_list(&self) -> Option<&[Box<str>]> {
        match self {
            Value::MultiSz(strings) => Some(strings),
            _ => None,
        }
    }

    /// Returns the text of a value of a string type, with its terminators, however many they are.
    pub(super) fn raw_text(&self) -> String {
        let data = self.data();
        let units = data.as_chunks().0.iter().map(|&unit| u16::from_le_bytes(unit));
        String::from_utf16_lossy(&Vec::from_iter(units))
    }

    /// Creates a value from a type code and raw bytes. Accepts any input, and [`Value::data`]
    /// returns the same bytes.
    pub fn from_raw(kind: u32, data: &[u8]) -> Value {
        let typed = match kind {
            REG_NONE => Some(Value::None(data.into())),
            REG_SZ => decode_string(data).map(Value::Sz),
            REG_EXPAND_SZ => decode_string(data).map(Value::ExpandSz),
            REG_BINARY => Some(Value::Binary(data.into())),
            REG_DWORD => data.try_into().ok().map(|four| Value::Dword(u32::from_le_bytes(four))),
            REG_MULTI_SZ => decode_string_list(data).map(Value::MultiSz),
            _ => None,
        };
        typed.unwrap_or_else(|| Value::Other { kind, data: data.into() })
    }

    /// Returns the bytes as the registry stores them, with strings in NUL-terminated UTF-16LE.
    pub fn data(&self) -> Vec<u8> {
        let mut data = Vec::new();
        self.put_data(&mut data);
        data
    }

    /// Appends the bytes of [`Value::data`] to `out`.
    pub(super) fn put_data(&self, out: &mut Vec<u8>) {
        match self {
            Value::None(data) | Value::Binary(data) | Value::Other { data, .. } => out.extend(data),
            Value::Sz(text) | Value::ExpandSz(text) => put_utf16(out, text),
            Value::Dword(number) => out.extend(number.to_le_bytes()),
            Value::MultiSz(strings) => {
                for text in strings {
                    put_utf16(out, text);
                }
                out.extend([0, 0]);
            }
        }
    }

    /// Returns a digest of the type and the data.
    pub(super) fn digest(&self) -> u64 {
        let mut digest = Digest::default();
        digest.fold(u64::from(self.kind()));
        match self {
            Value::None(data) | Value::Binary(data) => digest.fold_bytes(data),
            Value::Sz(text) | Value::ExpandSz(text) => digest.fold_bytes(text.as_bytes()),
            Value::Dword(number) => digest.fold(u64::from(*number)),
            Value::MultiSz(list) => {
                for text in list {
                    digest.fold_bytes(text.as_bytes());
                }
            }
            Value::Other { data, .. } => {
                // Malformed data must not be mistaken for a string with the same bytes.
                digest.fold(u64::MAX);
                digest.fold_bytes(data);
            }
        }
        digest.value()
    }

    /// Checks that the value can be stored in a registry.
    pub(super) fn check(&self) -> Result<(), ValueError> {
        let actual = self.data_len();
        if actual > VALUE_DATA_MAX {
            return Err(ValueError::TooLong { actual });
        }
        let mut list = self.as_list().unwrap_or_default().iter();
        if list.any(|text| text.is_empty() || text.contains('\0')) {
            Err(ValueError::BadListString)
        } else {
            Ok(())
        }
    }

    /// Returns the value in canonical form.
    ///
    /// An `Other` value whose bytes are well-formed for a known type is converted to the variant
    /// for that type. Equal data therefore always has the same representation.
    #[inline]
    pub(super) fn canonical(self) -> Value {
        match self {
            Value::Other { kind, data } => Value::from_raw(kind, &data),
            value => value,
        }
    }

    /// Returns the length of [`Value::data`] in bytes.
    pub(super) fn data_len(&self) -> usize {
        match self {
            Value::None(data) | Value::Binary(data) | Value::Other { data, .. } => data.len(),
            Value::Sz(text) | Value::ExpandSz(text) => utf16_len(text),
            Value::Dword(_) => 4,
            Value::MultiSz(strings) => {
                2 + strings.iter().map(|text| utf16_len(text)).sum::<usize>()
            }
        }
    }
}

/// Returns `true` if values with the type code `kind` hold text.
pub(super) fn is_string_type(kind: u32) -> bool {
    matches!(kind, REG_SZ | REG_EXPAND_SZ | REG_MULTI_SZ)
}

/// Checks that `name` is a valid value name.
pub(super) fn check_value_name(name: &str) -> Result<(), ValueError> {
    if name.len() <= VALUE_NAME_MAX && name.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return Ok(());
    }
    let actual = name.chars().count();
    if actual > VALUE_NAME_MAX {
        return Err(ValueError::NameTooLong { actual });
    }
    if name.chars().any(char::is_control) { Err(ValueError::ControlInName) } else { Ok(()) }
}

/// Returns the length in bytes of `text` in NUL-terminated UTF-16.
fn utf16_len(text: &str) -> usize {
    2 + 2 * if text.is_ascii() { text.len() } else { text.encode_utf16().count() }
}

fn put_utf16(out: &mut Vec<u8>, text: &str) {
    if text.is_ascii() {
        let start = out.len();
        out.resize(start + 2 * text.len() + 2, 0);
        let (units, _) = out[start..].as_chunks_mut::<2>();
        for (unit, byte) in units.iter_mut().zip(text.as_bytes()) {
            *unit = [*byte, 0];
        }
        return;
    }
    for unit in text.encode_utf16().chain([0]) {
        out.extend_from_slice(&unit.to_le_bytes());
    }
}

/// Decodes a NUL-terminated UTF-16 string, or returns `None` if it is malformed.
fn decode_string(data: &[u8]) -> Option<Box<str>> {
    let (units, []) = data.strip_suffix(&[0, 0])?.as_chunks() else { return None };
    if units.iter().all(|&unit| u16::from_le_bytes(unit) < 0x80) {
        let ascii = units.iter().map(|unit| unit[0]).collect();
        return String::from_utf8(ascii).ok().map(String::into_boxed_str);
    }
    char::decode_utf16(units.iter().map(|&unit| u16::from_le_bytes(unit))).map(Result::ok).collect()
}

/// Decodes a list of non-empty, NUL-terminated strings followed by a final NUL, or returns `None`
/// if it is malformed.
fn decode_string_list(data: &[u8]) -> Option<Vec<Box<str>>> {
    let text = decode_string(data)?;
    if text.is_empty() {
        return Some(Vec::new());
    }
    let strings: Vec<Box<str>> = text.strip_suffix('\0')?.split('\0').map(Box::from).collect();
    (!strings.iter().any(|string| string.is_empty())).then_some(strings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn well_formed_bytes_become_values() {
        assert_eq!(Value::from_raw(REG_SZ, b"a\0b\0\0\0"), Value::sz("ab"));
        assert_eq!(Value::from_raw(REG_SZ, b"\0\0"), Value::sz(""));
        assert_eq!(Value::from_raw(REG_DWORD, &[1, 2, 0, 0]), Value::Dword(0x201));
        let list = Value::multi_sz(["a", "bc"]);
        assert_eq!(list.data(), b"a\0\0\0b\0c\0\0\0\0\0");
        assert_eq!(Value::from_raw(REG_MULTI_SZ, &list.data()), list);
        assert_eq!(Value::from_raw(REG_MULTI_SZ, &[0, 0]), Value::MultiSz(Vec::new()));
    }

    #[test]
    fn everything_else_is_kept() {
        let odd: [(u32, &[u8]); 8] = [
            (REG_SZ, b"a\0b\0"), // no NUL: Q279158
            (REG_SZ, b"a\0\0"),
            (REG_SZ, b""),
            (REG_SZ, &[0x00, 0xD8, 0, 0]), // half of a pair
            (REG_DWORD, &[1, 2, 3]),
            (REG_MULTI_SZ, b"a\0\0\0\0\0\0\0"), // an empty string ends the list too early
            (REG_QWORD, &[1, 2, 3, 4, 5, 6, 7, 8]),
            (0xFFFF_0001, b"x"),
        ];
        for (kind, data) in odd {
            let value = Value::from_raw(kind, data);
            assert_eq!(value, Value::Other { kind, data: data.into() });
            assert_eq!(value.data(), data);
        }
    }

    #[test]
    fn limits_are_errors() {
        let long = Value::binary(&vec![0; VALUE_DATA_MAX + 1]);
        assert_eq!(long.check(), Err(ValueError::TooLong { actual: VALUE_DATA_MAX + 1 }));
        assert_eq!(Value::multi_sz(["a", ""]).check(), Err(ValueError::BadListString));
        assert_eq!(Value::multi_sz(["a\0"]).check(), Err(ValueError::BadListString));
        let raw = Value::Other { kind: REG_DWORD, data: [7, 0, 0, 0].into() };
        assert_eq!(raw.canonical(), Value::Dword(7));
        assert_eq!(check_value_name("a\0"), Err(ValueError::ControlInName));
        let actual = VALUE_NAME_MAX + 1;
        assert_eq!(check_value_name(&"x".repeat(actual)), Err(ValueError::NameTooLong { actual }));
    }

    proptest! {
        #[test]
        fn raw_bytes_round_trip(kind in 0u32..13, data in proptest::collection::vec(0u8..3, 0..12)) {
            let value = Value::from_raw(kind, &data);
            prop_assert_eq!(value.data_len(), data.len());
            prop_assert_eq!((value.kind(), value.data()), (kind, data));
            prop_assert_eq!((value.check(), value.clone().canonical()), (Ok(()), value));
        }
    }
}
