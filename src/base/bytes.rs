//! A cursor that reads a byte slice field by field, shared by all binary formats.

use std::marker::PhantomData;
use std::net::Ipv4Addr;

/// The error type of a binary format, which also specifies the format's byte order.
pub trait Misread {
    /// Whether integers are stored with the most significant byte first.
    const HIGHEST_FIRST: bool;
    /// Creates the error for an input of `len` bytes in total that ends inside a field.
    fn truncated(len: usize) -> Self;
}

/// A minimal error for formats that only need to report that the input ended too early.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CutShort<const HIGHEST_FIRST: bool>;

impl<const HIGHEST_FIRST: bool> Misread for CutShort<HIGHEST_FIRST> {
    const HIGHEST_FIRST: bool = HIGHEST_FIRST;
    fn truncated(_: usize) -> Self {
        CutShort
    }
}

impl<const HIGHEST_FIRST: bool> From<CutShort<HIGHEST_FIRST>> for &'static str {
    fn from(_: CutShort<HIGHEST_FIRST>) -> &'static str {
        "a record that goes beyond the end"
    }
}

/// A big-endian reader whose only error is [`CutShort`].
pub type BigEndian<'a> = ByteReader<'a, CutShort<true>>;

/// A little-endian reader whose only error is [`CutShort`].
pub type LittleEndian<'a> = ByteReader<'a, CutShort<false>>;

/// A cursor that reads a byte slice from front to back.
///
/// `E` is the format's error type and determines the byte order. A failed read consumes nothing.
#[derive(Debug)]
pub struct ByteReader<'a, E> {
    left: &'a [u8],
    len: usize,
    format: PhantomData<E>,
}

impl<'a, E: Misread> ByteReader<'a, E> {
    /// Creates a reader positioned at the start of `bytes`.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> ByteReader<'a, E> {
        ByteReader { left: bytes, len: bytes.len(), format: PhantomData }
    }

    /// Returns the number of bytes consumed so far.
    pub fn at(&self) -> usize {
        self.len - self.left.len()
    }

    /// Returns the number of unread bytes.
    pub fn left(&self) -> usize {
        self.left.len()
    }

    /// Returns the unread bytes without consuming them.
    pub fn ahead(&self) -> &'a [u8] {
        self.left
    }

    /// Reads the next `count` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than `count` bytes remain.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], E> {
        let (taken, left) =
            self.left.split_at_checked(count).ok_or_else(|| E::truncated(self.len))?;
        self.left = left;
        Ok(taken)
    }

    /// Reads the next `N` bytes as an array.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than `N` bytes remain.
    #[inline]
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], E> {
        let (taken, left) = self.left.split_first_chunk().ok_or_else(|| E::truncated(self.len))?;
        self.left = left;
        Ok(*taken)
    }

    /// Reads one byte.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if no bytes remain.
    #[inline]
    pub fn u8(&mut self) -> Result<u8, E> {
        self.array().map(|[byte]| byte)
    }

    /// Reads a `u16` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than 2 bytes remain.
    #[inline]
    pub fn u16(&mut self) -> Result<u16, E> {
        self.array().map(if E::HIGHEST_FIRST { u16::from_be_bytes } else { u16::from_le_bytes })
    }

    /// Reads a `u32` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than 4 bytes remain.
    #[inline]
    pub fn u32(&mut self) -> Result<u32, E> {
        self.array().map(if E::HIGHEST_FIRST { u32::from_be_bytes } else { u32::from_le_bytes })
    }

    /// Reads a `u64` in the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than 8 bytes remain.
    #[inline]
    pub fn u64(&mut self) -> Result<u64, E> {
        self.array().map(if E::HIGHEST_FIRST { u64::from_be_bytes } else { u64::from_le_bytes })
    }

    /// Reads an IPv4 address in network byte order, regardless of the format's byte order.
    ///
    /// # Errors
    ///
    /// Returns [`Misread::truncated`] if fewer than 4 bytes remain.
    #[inline]
    pub fn ipv4(&mut self) -> Result<Ipv4Addr, E> {
        self.array::<4>().map(Ipv4Addr::from)
    }

    /// Consumes and returns all remaining bytes.
    pub fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(PartialEq, Debug)]
    struct Short(usize);

    impl Misread for Short {
        const HIGHEST_FIRST: bool = true;
        fn truncated(len: usize) -> Short {
            Short(len)
        }
    }

    #[test]
    fn a_field_that_is_cut_off_takes_nothing() {
        let mut reader = ByteReader::<Short>::new(&[1, 2, 3, 4, 5]);
        assert_eq!((reader.u16(), reader.at(), reader.left()), (Ok(0x0102), 2, 3));
        assert_eq!((reader.u32(), reader.take(4)), (Err(Short(5)), Err(Short(5))));
        assert_eq!((reader.u8(), reader.rest(), reader.u8()), (Ok(3), &[4, 5][..], Err(Short(5))));
    }
}
