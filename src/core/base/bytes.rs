//! A cursor that reads a byte slice field by field, shared by all binary formats.

use std::marker::PhantomData;
use std::net::Ipv4Addr;

/// The error type of a binary format, which also specifies the format's byte order.
pub trait BinaryFormatError {
    /// Whether integers are stored with the most significant byte first.
    const BIG_ENDIAN: bool;
    /// Creates the error for an input that ends in the middle of a field. `len` is the length of
    /// the whole input in bytes.
    fn truncated(len: usize) -> Self;
}

/// Implements [`BinaryFormatError`] for an enum whose variant `Truncated` holds the input's length.
#[macro_export]
macro_rules! binary_format_error {
    ($type:ident, big_endian = $is_big_endian:literal) => {
        impl $crate::BinaryFormatError for $type {
            const BIG_ENDIAN: bool = $is_big_endian;
            fn truncated(len: usize) -> $type {
                $type::Truncated(len)
            }
        }
    };
}

/// A minimal error for formats that only need to report that the input ended too early.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TruncatedInput<const IS_BIG_ENDIAN: bool>;

impl<const IS_BIG_ENDIAN: bool> BinaryFormatError for TruncatedInput<IS_BIG_ENDIAN> {
    const BIG_ENDIAN: bool = IS_BIG_ENDIAN;
    fn truncated(_: usize) -> Self {
        TruncatedInput
    }
}

impl<const IS_BIG_ENDIAN: bool> From<TruncatedInput<IS_BIG_ENDIAN>> for &'static str {
    fn from(_: TruncatedInput<IS_BIG_ENDIAN>) -> &'static str {
        "a record that extends past the end of the data"
    }
}

/// A big-endian reader whose only error is [`TruncatedInput`].
pub type BigEndian<'a> = ByteReader<'a, TruncatedInput<true>>;

/// A little-endian reader whose only error is [`TruncatedInput`].
pub type LittleEndian<'a> = ByteReader<'a, TruncatedInput<false>>;

/// A cursor that reads a byte slice from front to back.
///
/// `E` is the format's error type and determines the byte order. A failed read consumes nothing.
#[derive(Debug)]
pub struct ByteReader<'a, E> {
    unread: &'a [u8],
    len: usize,
    format: PhantomData<E>,
}

impl<'a, E: BinaryFormatError> ByteReader<'a, E> {
    /// Creates a reader positioned at the start of `bytes`.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> ByteReader<'a, E> {
        ByteReader { unread: bytes, len: bytes.len(), format: PhantomData }
    }

    /// Returns the number of bytes consumed so far.
    pub fn position(&self) -> usize {
        self.len - self.unread.len()
    }

    /// Returns the number of unread bytes.
    pub fn remaining(&self) -> usize {
        self.unread.len()
    }

    /// Returns the unread bytes without consuming them.
    pub fn peek_rest(&self) -> &'a [u8] {
        self.unread
    }

    /// Reads the next `count` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than `count` bytes remain.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], E> {
        let (taken, left) =
            self.unread.split_at_checked(count).ok_or_else(|| E::truncated(self.len))?;
        self.unread = left;
        Ok(taken)
    }

    /// Reads the next `N` bytes as an array.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than `N` bytes remain.
    #[inline]
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], E> {
        let (taken, left) =
            self.unread.split_first_chunk().ok_or_else(|| E::truncated(self.len))?;
        self.unread = left;
        Ok(*taken)
    }

    /// Reads one byte.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if no bytes remain.
    #[inline]
    pub fn u8(&mut self) -> Result<u8, E> {
        self.array().map(|[byte]| byte)
    }

    /// Reads a `u16` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than 2 bytes remain.
    #[inline]
    pub fn u16(&mut self) -> Result<u16, E> {
        self.array().map(if E::BIG_ENDIAN { u16::from_be_bytes } else { u16::from_le_bytes })
    }

    /// Reads a `u32` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than 4 bytes remain.
    #[inline]
    pub fn u32(&mut self) -> Result<u32, E> {
        self.array().map(if E::BIG_ENDIAN { u32::from_be_bytes } else { u32::from_le_bytes })
    }

    /// Reads a `u64` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than 8 bytes remain.
    #[inline]
    pub fn u64(&mut self) -> Result<u64, E> {
        self.array().map(if E::BIG_ENDIAN { u64::from_be_bytes } else { u64::from_le_bytes })
    }

    /// Reads an IPv4 address in network byte order, regardless of the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`BinaryFormatError::truncated`] if fewer than 4 bytes remain.
    #[inline]
    pub fn ipv4(&mut self) -> Result<Ipv4Addr, E> {
        self.array::<4>().map(Ipv4Addr::from)
    }

    /// Consumes and returns all remaining bytes.
    pub fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.unread)
    }
}

/// Returns the first eight of `bytes`, padded with zeros, as a number. If the numbers of two byte
/// strings differ, they are in the same order as the strings.
#[inline]
pub fn leading_bytes(bytes: &[u8]) -> u64 {
    match bytes.first_chunk() {
        Some(&first) => u64::from_be_bytes(first),
        None => (0..bytes.len()).fold(0, |all, at| all | u64::from(bytes[at]) << (56 - 8 * at)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(PartialEq, Debug)]
    struct Short(usize);

    impl BinaryFormatError for Short {
        const BIG_ENDIAN: bool = true;
        fn truncated(len: usize) -> Short {
            Short(len)
        }
    }

    #[test]
    fn a_truncated_field_consumes_nothing() {
        let mut reader = ByteReader::<Short>::new(&[1, 2, 3, 4, 5]);
        assert_eq!((reader.u16(), reader.position(), reader.remaining()), (Ok(0x0102), 2, 3));
        assert_eq!((reader.u32(), reader.take(4)), (Err(Short(5)), Err(Short(5))));
        assert_eq!((reader.u8(), reader.rest(), reader.u8()), (Ok(3), &[4, 5][..], Err(Short(5))));
    }
}
