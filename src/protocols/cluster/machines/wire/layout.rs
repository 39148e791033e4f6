//! The binary encoding of cluster messages.
//!
//! A type lists its fields once, in order, with `layout!`. Both the encoder and the decoder are
//! generated from that list, and omitting a field or variant is a compile error.
//!
//! | field | encoding |
//! | --- | --- |
//! | integer | little-endian |
//! | `bool` | 1 or 0 |
//! | enum variant | a one-byte code, then its fields |
//! | list | a four-byte count, then the entries |
//! | list `as ShortList` | a one-byte count, then the entries |
//! | string, or bytes `as Counted` | a four-byte length, then the bytes; strings are UTF-8 |
//! | any value `as Enclosed` | a four-byte length, then the encoded value |
//! | bytes `as Rest` | all remaining bytes |
//!
//! The decoder accepts only canonical encodings, so equal values have equal bytes.

use thiserror::Error;
use winstorm_base::{ByteReader, SimTime, binary_format_error};

/// Maximum number of entries in a list. Guards against corrupt counts, and is far above what a
/// service writes in one step.
const COUNT_MAX: u32 = 1 << 20;

/// An error from decoding a cluster message.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum ClusterWireError {
    /// The input is too short for its message type.
    #[error("{0} bytes are too few for what the datagram says to be")]
    Truncated(usize),
    /// Extra bytes follow the end of the message.
    #[error("{0} bytes too many")]
    TooLong(usize),
    /// The datagram does not start with the magic bytes.
    #[error("it does not begin with the mark of a cluster's datagram")]
    Magic,
    /// The layout version is not supported.
    #[error("layout {0} is not known")]
    Version(u8),
    /// A heartbeat's padding is not zero.
    #[error("the padding of a heartbeat is not zero")]
    Padding,
    /// The message was damaged on its way.
    #[error("the checksum is wrong")]
    Checksum,
    /// An enum or `bool` field has an unknown code.
    #[error("unknown code {0}")]
    Unknown(u8),
    /// A string is not valid UTF-8.
    #[error("a text is not UTF-8")]
    Text,
    /// A list's count exceeds the limit.
    #[error("{0} entries are more than a list may have")]
    TooMany(u32),
}

binary_format_error!(ClusterWireError, big_endian = false);

/// A reader for cluster messages.
pub type ClusterReader<'a> = ByteReader<'a, ClusterWireError>;

/// The result of decoding a cluster value.
pub type DecodeResult<T> = Result<T, ClusterWireError>;

/// A type with a binary encoding in cluster messages.
pub trait Wire<'a>: Sized {
    /// Appends the encoded value to `out`.
    fn encode(&self, out: &mut Vec<u8>);

    /// Reads one value, leaving any following bytes unread.
    ///
    /// # Errors
    ///
    /// Returns a [`ClusterWireError`] if the input is truncated or invalid.
    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self>;

    /// Returns the encoded value in a new vector.
    fn to_bytes(&self) -> Vec<u8> {
        // Most messages fit, so that the vector does not have to grow.
        let mut out = Vec::with_capacity(128);
        self.encode(&mut out);
        out
    }

    /// Decodes a value that occupies all of `bytes`.
    ///
    /// # Errors
    ///
    /// Returns a [`ClusterWireError`] if the input is truncated, invalid or followed by extra
    /// bytes.
    #[inline]
    fn decode(bytes: &'a [u8]) -> DecodeResult<Self> {
        let mut reader = ClusterReader::new(bytes);
        let value = Self::read(&mut reader)?;
        match reader.remaining() {
            0 => Ok(value),
            more => Err(ClusterWireError::TooLong(more)),
        }
    }
}

/// Implements [`Wire`] from a list of a struct's fields, or of an enum's variants and their codes.
///
/// A final `else` variant captures unknown codes; without one, an unknown code is an error.
macro_rules! layout {
    (struct $type:ty { $($field:tt $(as $form:ident)?),* $(,)? }) => {
        impl<'a> Wire<'a> for $type {
            fn encode(&self, out: &mut Vec<u8>) {
                $(layout!(@encode $($form)?)(&self.$field, out);)*
            }
            fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
                Ok(Self { $($field: layout!(@read $($form)?)(reader)?),* })
            }
        }
    };
    (enum $name:ident $(<$life:lifetime>)? {
        $($code:literal => $kind:ident
            $(($only:ident $(as $its_form:ident)?))?
            $({ $($field:ident $(as $form:ident)?),* })?,)*
        $(else $other:ident)?
    }) => {
        impl<'a> $name $(<$life>)? {
            /// The codes of all known variants.
            pub const CODES: &'static [u8] = &[$($code),*];

            /// Returns the code that identifies this variant on the wire.
            #[inline]
            pub fn code(&self) -> u8 {
                match self {
                    $(Self::$kind { .. } => $code,)*
                    $(Self::$other { code, .. } => *code,)?
                }
            }

            #[inline]
            fn encode_fields(&self, _out: &mut Vec<u8>) {
                match self {
                    $(Self::$kind $(($only))? $({ $($field),* })? => {
                        $(layout!(@encode $($its_form)?)($only, _out);)?
                        $($(layout!(@encode $($form)?)($field, _out);)*)?
                    })*
                    $(Self::$other { bytes, .. } => _out.extend_from_slice(bytes),)?
                }
            }

            #[inline]
            fn read_fields(code: u8, _reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
                match code {
                    $($code => Ok(Self::$kind
                        $((layout!(@read $($its_form)?)(_reader)?))?
                        $({ $($field: layout!(@read $($form)?)(_reader)?),* })?),)*
                    _ => layout!(@else code _reader $($other)?),
                }
            }
        }

        impl<'a> Wire<'a> for $name $(<$life>)? {
            fn encode(&self, out: &mut Vec<u8>) {
                out.push(self.code());
                self.encode_fields(out);
            }
            fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
                Self::read_fields(reader.u8()?, reader)
            }
        }
    };
    (@$way:ident) => { Wire::$way };
    (@$way:ident $form:ident) => { $form::$way };
    (@else $code:ident $reader:ident) => { Err(ClusterWireError::Unknown($code)) };
    (@else $code:ident $reader:ident $other:ident) => {
        Ok(Self::$other { code: $code, bytes: $reader.rest() })
    };
}
pub(super) use layout;

macro_rules! numbers {
    ($($number:ident),*) => {$(
        impl Wire<'_> for $number {
            #[inline]
            fn encode(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }
            #[inline]
            fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
                reader.$number()
            }
        }
    )*};
}
numbers!(u8, u16, u32, u64);
layout!(struct SimTime { 0 });

impl Wire<'_> for bool {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }
    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        match reader.u8()? {
            code @ 0..=1 => Ok(code == 1),
            other => Err(ClusterWireError::Unknown(other)),
        }
    }
}

impl Wire<'_> for String {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        Counted::encode(self.as_bytes(), out);
    }
    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        String::from_utf8(Counted::read(reader)?).map_err(|_| ClusterWireError::Text)
    }
}

impl<'a, T: Wire<'a>> Wire<'a> for Box<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        T::encode(self, out);
    }

    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        T::read(reader).map(Box::new)
    }
}

impl<'a, A: Wire<'a>, B: Wire<'a>> Wire<'a> for (A, B) {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        Ok((A::read(reader)?, B::read(reader)?))
    }
}

/// Appends `list` in the encoding of a `Vec`.
pub(super) fn encode_list<'a>(list: &[impl Wire<'a>], out: &mut Vec<u8>) {
    (list.len() as u32).encode(out);
    for entry in list {
        entry.encode(out);
    }
}

fn read_list<'a, T: Wire<'a>>(
    count: usize,
    reader: &mut ClusterReader<'a>,
) -> DecodeResult<Vec<T>> {
    // A corrupt count must not reserve more entries than the input has bytes.
    let mut list = Vec::with_capacity(count.min(reader.remaining()));
    for _ in 0..count {
        list.push(T::read(reader)?);
    }
    Ok(list)
}

impl<'a, T: Wire<'a>> Wire<'a> for Vec<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(self, out);
    }
    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        match reader.u32()? {
            count @ ..=COUNT_MAX => read_list(count as usize, reader),
            count => Err(ClusterWireError::TooMany(count)),
        }
    }
}

/// A field encoding for lists with a one-byte count.
pub(super) struct ShortList;

impl ShortList {
    pub(super) fn encode<'a>(list: &[impl Wire<'a>], out: &mut Vec<u8>) {
        out.push(u8::try_from(list.len()).expect("no more entries than a cluster has nodes"));
        for entry in list {
            entry.encode(out);
        }
    }
    pub(super) fn read<'a, T: Wire<'a>>(reader: &mut ClusterReader<'a>) -> DecodeResult<Vec<T>> {
        read_list(usize::from(reader.u8()?), reader)
    }
}

/// A field encoding for bytes with a four-byte length prefix.
pub(super) struct Counted;

impl Counted {
    #[inline]
    pub(super) fn encode(bytes: &[u8], out: &mut Vec<u8>) {
        (bytes.len() as u32).encode(out);
        out.extend_from_slice(bytes);
    }
    pub(super) fn read<'a, T: From<&'a [u8]>>(reader: &mut ClusterReader<'a>) -> DecodeResult<T> {
        let length = reader.u32()?;
        reader.take(length as usize).map(T::from)
    }
}

/// A field encoding that wraps any value in a four-byte length prefix.
pub(super) struct Enclosed;

impl Enclosed {
    pub(super) fn encode<'a>(value: &impl Wire<'a>, out: &mut Vec<u8>) {
        let start = out.len() + size_of::<u32>();
        0u32.encode(out);
        value.encode(out);
        let length = (out.len() - start) as u32;
        *out[..start].last_chunk_mut().expect("the length was appended") = length.to_le_bytes();
    }
    pub(super) fn read<'a, T: Wire<'a>>(reader: &mut ClusterReader<'a>) -> DecodeResult<T> {
        T::decode(Counted::read(reader)?)
    }
}

/// A field encoding for bytes that extend to the end of the message.
pub(super) struct Rest;

impl Rest {
    pub(super) fn encode(bytes: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(bytes);
    }
    pub(super) fn read<'a, T: From<&'a [u8]>>(reader: &mut ClusterReader<'a>) -> DecodeResult<T> {
        Ok(reader.rest().into())
    }
}
