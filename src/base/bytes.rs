//! Reading bytes one field after the other, as every format of this program does.

use std::marker::PhantomData;
use std::net::Ipv4Addr;

/// What a format says when its bytes end too early; it tells their order too.
pub trait Misread {
    /// Whether the highest byte of a number comes first.
    const HIGHEST_FIRST: bool;
    /// The bytes, `len` in all, end within a field.
    fn truncated(len: usize) -> Self;
}

/// The error of formats that have no more to say than that their bytes end too early.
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

/// Reads such a format whose numbers begin with their highest byte.
pub type BigEndian<'a> = ByteReader<'a, CutShort<true>>;

/// Reads one whose numbers begin with their lowest.
pub type LittleEndian<'a> = ByteReader<'a, CutShort<false>>;

/// Bytes that are read from front to back. `E` is the error of their format.
#[derive(Debug)]
pub struct ByteReader<'a, E> {
    left: &'a [u8],
    len: usize,
    format: PhantomData<E>,
}

impl<'a, E: Misread> ByteReader<'a, E> {
    /// Nothing is read yet.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> ByteReader<'a, E> {
        ByteReader { left: bytes, len: bytes.len(), format: PhantomData }
    }

    /// How many bytes are read.
    pub fn at(&self) -> usize {
        self.len - self.left.len()
    }

    /// How many are not.
    pub fn left(&self) -> usize {
        self.left.len()
    }

    /// What is not read yet, and stays so.
    pub fn ahead(&self) -> &'a [u8] {
        self.left
    }

    /// So many bytes.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], E> {
        let (taken, left) =
            self.left.split_at_checked(count).ok_or_else(|| E::truncated(self.len))?;
        self.left = left;
        Ok(taken)
    }

    /// As many bytes as the array has.
    #[inline]
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], E> {
        let (taken, left) = self.left.split_first_chunk().ok_or_else(|| E::truncated(self.len))?;
        self.left = left;
        Ok(*taken)
    }

    /// A byte.
    #[inline]
    pub fn u8(&mut self) -> Result<u8, E> {
        self.array().map(|[byte]| byte)
    }

    /// A number of two bytes.
    #[inline]
    pub fn u16(&mut self) -> Result<u16, E> {
        self.array().map(if E::HIGHEST_FIRST { u16::from_be_bytes } else { u16::from_le_bytes })
    }

    /// A number of four bytes.
    #[inline]
    pub fn u32(&mut self) -> Result<u32, E> {
        self.array().map(if E::HIGHEST_FIRST { u32::from_be_bytes } else { u32::from_le_bytes })
    }

    /// A number of eight bytes.
    #[inline]
    pub fn u64(&mut self) -> Result<u64, E> {
        self.array().map(if E::HIGHEST_FIRST { u64::from_be_bytes } else { u64::from_le_bytes })
    }

    /// An address, in the order in which it is written.
    #[inline]
    pub fn ipv4(&mut self) -> Result<Ipv4Addr, E> {
        self.array::<4>().map(Ipv4Addr::from)
    }

    /// All that is left.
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
