//! The binary format of saved subtrees and hive files. Both use the same format, so a saved copy of
//! a hive can be loaded.
//!
//! ```text
//!  0   4  magic "WSRG"
//!  4   2  version, 1
//!  6   2  flags: 1 the hive is marked as corrupt
//!  8   4  total length, including the header
//! 12   4  CRC-32 of everything except this field
//! 16   8  bytes of storage leaked by restores over names of a different length (Q189061)
//! 24      records
//!
//! key       'K'  depth u16, name u16+bytes
//! security  'S'  entries u16, each: rights u8, account u16+bytes
//! value     'V'  kind u32, name u16+bytes, data u32+bytes
//! end       'E'  keys u32
//! ```
//!
//! Integers are little-endian, names are UTF-8, and data is in the registry's own representation.
//! Keys appear in depth-first order, each followed by its security descriptor and values. The depth
//! identifies a key's parent, so a lenient reader can use everything before a torn write.
//!
//! Equal trees with the same name encode to equal bytes, and bytes that pass all checks re-encode
//! unchanged.

use super::key::RegKey;
use super::name_map::Sum;
use super::path::{DEPTH_MAX, check_key_name, cmp_names};
use super::security::{GRANTS_MAX, Rights, SecurityDescriptor, is_valid_account};
use super::value::{VALUE_DATA_MAX, Value, check_value_name};
use std::cmp::Ordering;
use std::sync::Arc;
use thiserror::Error;
use winstorm_base::{LittleEndian, TruncatedInput};

const MAGIC: [u8; 4] = *b"WSRG";
const VERSION: u16 = 1;
/// The length in bytes of the header that precedes the first record.
pub(super) const HEADER_LEN: usize = 24;
const FLAG_CORRUPT: u16 = 1;
const LENGTH_OFFSET: usize = 8;
const CHECKSUM_OFFSET: usize = 12;

/// How strictly a saved key or hive file is validated when it is read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Checks {
    /// Checks the length, the checksum and every rule of the format.
    #[default]
    All,
    /// Checks only the magic bytes and the version. Records are accepted until the first invalid
    /// one, and the rest of the data is ignored.
    ///
    /// Windows loaded partially written files in this way before NT 4.0 SP5 (Q216064).
    None,
}

/// An error from reading or writing a saved key or hive file.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ImageError {
    /// The data does not start with the format's magic bytes.
    #[error("the data is not a saved registry key")]
    Foreign,
    /// The data uses an unsupported version of the format.
    #[error("the saved key has format version {0}, but only version {VERSION} is supported")]
    Version(u16),
    /// The data is truncated.
    #[error("the saved key is truncated: only {actual} of {expected} bytes are present")]
    Cut {
        /// The number of bytes that the header declares, or the size of the header if the header
        /// itself is incomplete.
        expected: usize,
        /// The number of bytes that are present.
        actual: usize,
    },
    /// Extra bytes follow the end of the data.
    #[error("the saved key has trailing data: expected {expected} bytes, found {actual}")]
    Trailing {
        /// The number of bytes that the header declares.
        expected: usize,
        /// The number of bytes that are present, including the extra ones.
        actual: usize,
    },
    /// The checksum does not match.
    #[error(
        "the saved key is damaged: its checksum is {actual:#010x} and should be {expected:#010x}"
    )]
    Checksum {
        /// The checksum stored in the header.
        expected: u32,
        /// The checksum computed from the data.
        actual: u32,
    },
    /// The data is intact but violates a rule of the format.
    #[error("the saved key has an invalid record at byte {offset}: {why}")]
    Record {
        /// The byte offset of the invalid record.
        offset: usize,
        /// A description of the violated rule.
        why: &'static str,
    },
    /// The encoded key would overflow the 32-bit length field.
    #[error("the key is too large to be saved")]
    TooLarge,
}

/// The result of loading a hive file or restoring a saved key.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LoadOutcome {
    /// Whether all of the data was read. With checks disabled, partially written data is read up to
    /// its first invalid record, and this field is `false`.
    pub complete: bool,
}

/// The metadata that a hive file stores in addition to its keys.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct HiveState {
    /// The number of bytes that the hive has leaked. Restoring a saved key over a key whose name
    /// has a different length leaks storage (Q189061).
    pub(super) lost: u64,
    /// Whether the hive is marked as corrupt.
    pub(super) corrupt: bool,
}

/// The decoded contents of a saved key or hive file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct HiveImage {
    /// The name of the key that was saved.
    pub(super) name: Box<str>,
    pub(super) key: RegKey,
    pub(super) hive: HiveState,
    /// Whether all records were read, including the end record.
    pub(super) complete: bool,
}

/// Encodes `key` and its subtree under `name`.
pub(super) fn encode(name: &str, key: &RegKey, hive: HiveState) -> Result<Vec<u8>, ImageError> {
    let length = u32::try_from(encoded_len(name, key)).map_err(|_| ImageError::TooLarge)?;
    let mut out = Vec::with_capacity(length as usize);
    out.resize(HEADER_LEN, 0);
    out[..4].copy_from_slice(&MAGIC);
    out[4..6].copy_from_slice(&VERSION.to_le_bytes());
    let flags = if hive.corrupt { FLAG_CORRUPT } else { 0 };
    out[6..8].copy_from_slice(&flags.to_le_bytes());
    out[16..HEADER_LEN].copy_from_slice(&hive.lost.to_le_bytes());
    put_key(&mut out, 0, name, key);
    out.push(b'E');
    out.extend_from_slice(&(key.count() as u32).to_le_bytes());
    assert_eq!(out.len(), length as usize);
    out[LENGTH_OFFSET..CHECKSUM_OFFSET].copy_from_slice(&length.to_le_bytes());
    let checksum = checksum(&out);
    out[CHECKSUM_OFFSET..16].copy_from_slice(&checksum.to_le_bytes());
    Ok(out)
}

/// Returns the length of the output of [`encode`]. The lengths of unchanged subtrees are cached.
pub(super) fn encoded_len(name: &str, key: &RegKey) -> u64 {
    let end = 1 + 4;
    HEADER_LEN as u64 + key_len(name, key) + end
}

fn key_len(name: &str, key: &RegKey) -> u64 {
    let grants = key.security().map_or(0, |security| {
        3 + security.grants().map(|(account, _)| 1 + text_len(account)).sum::<u64>()
    });
    let value_len =
        |name: &str, value: &Value| 1 + 4 + text_len(name) + 4 + value.data_len() as u64;
    let values = key.values.sum(Sum::EncodedLen, value_len);
    let keys = key.keys.sum(Sum::EncodedLen, |name, key| key_len(name, key));
    1 + 2 + text_len(name) + grants + values + keys
}

fn text_len(text: &str) -> u64 {
    2 + text.len() as u64
}

fn checksum(bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&bytes[..CHECKSUM_OFFSET]);
    hasher.update(&bytes[CHECKSUM_OFFSET + 4..]);
    hasher.finalize()
}

fn put_key(out: &mut Vec<u8>, depth: u16, name: &str, key: &RegKey) {
    out.push(b'K');
    out.extend_from_slice(&depth.to_le_bytes());
    put_text(out, name);
    if let Some(security) = key.security() {
        out.push(b'S');
        out.extend_from_slice(&(security.grants().len() as u16).to_le_bytes());
        for (account, rights) in security.grants() {
            out.push(rights.bits());
            put_text(out, account);
        }
    }
    key.values.encode(out, depth, |out, _, name, value| put_value(out, name, value));
    key.keys.encode(out, depth, |out, depth, name, key| put_key(out, depth + 1, name, key));
}

fn put_value(out: &mut Vec<u8>, name: &str, value: &Value) {
    out.push(b'V');
    out.extend_from_slice(&value.kind().to_le_bytes());
    put_text(out, name);
    out.extend_from_slice(&(value.data_len() as u32).to_le_bytes());
    value.put_data(out);
}

/// Appends `text`, preceded by its length as a `u16`. The length always fits, because names are
/// validated when they are set and are shorter than 64 KB.
fn put_text(out: &mut Vec<u8>, text: &str) {
    let length = u16::try_from(text.len()).expect("names are limited when they are set");
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(text.as_bytes());
}

/// Decodes the output of [`encode`].
pub(super) fn decode(bytes: &[u8], checks: Checks) -> Result<HiveImage, ImageError> {
    let hive = read_header(bytes, checks)?;
    let mut builder = Builder { checks, ..Builder::default() };
    let mut reader = LittleEndian::new(&bytes[HEADER_LEN..]);
    let complete = loop {
        let offset = HEADER_LEN + reader.position();
        match read_record(&mut reader, &mut builder) {
            Ok(false) => {}
            Ok(true) => break true,
            Err(_) if checks == Checks::None => break false,
            Err(why) => return Err(ImageError::Record { offset, why }),
        }
    };
    let (name, key) = builder.finish();
    Ok(HiveImage { name: name.into(), key, hive, complete })
}

fn read_header(bytes: &[u8], checks: Checks) -> Result<HiveState, ImageError> {
    let actual = bytes.len();
    let start = &bytes[..actual.min(MAGIC.len())];
    if *start != MAGIC[..start.len()] {
        return Err(ImageError::Foreign);
    }
    let mut head = LittleEndian::new(&bytes[start.len()..]);
    let mut fields = || Ok((head.u16()?, head.u16()?, head.u32()?, head.u32()?, head.u64()?));
    let cut = |_: TruncatedInput<false>| ImageError::Cut { expected: HEADER_LEN, actual };
    let (version, flags, length, sum, lost) = fields().map_err(cut)?;
    if version != VERSION {
        return Err(ImageError::Version(version));
    }
    if checks == Checks::All {
        let expected = length as usize;
        match expected.cmp(&actual) {
            Ordering::Greater => return Err(ImageError::Cut { expected, actual }),
            Ordering::Less => return Err(ImageError::Trailing { expected, actual }),
            Ordering::Equal => {}
        }
        let (expected, actual) = (sum, checksum(bytes));
        if expected != actual {
            return Err(ImageError::Checksum { expected, actual });
        }
        if flags & !FLAG_CORRUPT != 0 {
            return Err(ImageError::Record { offset: 6, why: "unknown flags" });
        }
    }
    Ok(HiveState { lost, corrupt: flags & FLAG_CORRUPT != 0 })
}

/// A description of why a record is invalid.
type RecordError = &'static str;

/// Reads one record. Returns `true` if it was the end record.
fn read_record<'a>(
    reader: &mut LittleEndian<'a>,
    builder: &mut Builder<'a>,
) -> Result<bool, RecordError> {
    match reader.u8()? {
        b'K' => {
            let depth = usize::from(reader.u16()?);
            builder.key(depth, read_text(reader)?)?;
        }
        b'S' => builder.security(read_security(reader)?)?,
        b'V' => {
            let kind = reader.u32()?;
            let name = read_text(reader)?;
            check_value_name(name).map_err(|_| "invalid value name")?;
            let length = reader.u32()? as usize;
            if length > VALUE_DATA_MAX {
                return Err("value too long");
            }
            let data = reader.take(length)?;
            builder.value(name, Value::from_raw(kind, data))?;
        }
        b'E' => {
            if reader.u32()? as usize != builder.keys || builder.keys == 0 {
                return Err("wrong key count");
            }
            if reader.remaining() > 0 && builder.checks == Checks::All {
                return Err("data after the end record");
            }
            return Ok(true);
        }
        _ => return Err("unknown record type"),
    }
    Ok(false)
}

fn read_security(reader: &mut LittleEndian) -> Result<SecurityDescriptor, RecordError> {
    let mut security = SecurityDescriptor::default();
    let count = usize::from(reader.u16()?);
    if count > GRANTS_MAX {
        return Err("too many entries in a security descriptor");
    }
    let mut last = "";
    for _ in 0..count {
        let rights = Rights::from_bits(reader.u8()?).ok_or("unknown rights")?;
        let account = read_text(reader)?;
        if !is_valid_account(account) {
            return Err("invalid account name");
        }
        if cmp_names(last, account) != Ordering::Less {
            return Err("accounts out of order");
        }
        last = account;
        security.grant(account, rights);
    }
    Ok(security)
}

/// A builder that reconstructs the key tree from depth-first records.
#[derive(Default)]
struct Builder<'a> {
    checks: Checks,
    /// The keys that are still being built, each with its name. The first is the root of the saved
    /// subtree, and the last is the key currently being read.
    stack: Vec<(&'a str, RegKey)>,
    keys: usize,
    /// Whether a security descriptor is allowed as the next record of the key being read.
    accepts_security: bool,
}

impl<'a> Builder<'a> {
    fn key(&mut self, depth: usize, name: &'a str) -> Result<(), RecordError> {
        check_key_name(name).map_err(|_| "invalid key name")?;
        let is_first = self.keys == 0;
        if depth > self.stack.len() || (depth == 0) != is_first || depth >= DEPTH_MAX {
            return Err("invalid key depth");
        }
        self.close(depth);
        if self.checks == Checks::All
            && let Some((_, above)) = self.stack.last()
            && above.keys.end_for(name).is_none()
        {
            return Err("keys out of order");
        }
        self.stack.push((name, RegKey::default()));
        self.keys += 1;
        self.accepts_security = true;
        Ok(())
    }

    fn security(&mut self, security: SecurityDescriptor) -> Result<(), RecordError> {
        match self.stack.last_mut() {
            Some((_, key)) if self.accepts_security => key.set_security(Some(security)),
            _ => return Err("security descriptor without a key"),
        }
        self.accepts_security = false;
        Ok(())
    }

    fn value(&mut self, name: &str, value: Value) -> Result<(), RecordError> {
        self.accepts_security = false;
        let Some((_, key)) = self.stack.last_mut() else { return Err("value without a key") };
        match key.values.end_for(name) {
            Some(end) => _ = key.values.insert(end, name, value),
            None if self.checks == Checks::All => return Err("values out of order"),
            None => _ = key.put_value(name, value),
        }
        Ok(())
    }

    /// Finishes the keys on the stack at `depth` or deeper, by popping each one and adding it to
    /// its parent. The root key stays on the stack.
    fn close(&mut self, depth: usize) {
        while self.stack.len() > depth.max(1) {
            let (name, key) = self.stack.pop().expect("the stack is not empty");
            self.stack
                .last_mut()
                .expect("the root stays on the stack")
                .1
                .put_key(name, Arc::new(key));
        }
    }

    fn finish(mut self) -> (&'a str, RegKey) {
        self.close(0);
        // With checks disabled, a file may end before its first key.
        self.stack.pop().unwrap_or_default()
    }
}

fn read_text<'a>(reader: &mut LittleEndian<'a>) -> Result<&'a str, RecordError> {
    let length = usize::from(reader.u16()?);
    std::str::from_utf8(reader.take(length)?).map_err(|_| "name is not valid UTF-8")
}
