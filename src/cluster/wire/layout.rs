//! How the values of a cluster lie in bytes. A type lists its fields once, in their order, with `layout!`:
//! writing and reading both come from that list, and a field or a kind that is left out does not compile.
//!
//! | field | bytes |
//! | --- | --- |
//! | a number | little-endian |
//! | yes or no | 1 or 0 |
//! | a kind of an enum | its code in one byte, then its fields |
//! | a list | a count of four bytes, then the entries |
//! | a list `as Few` | the same with a count of one byte |
//! | a text, bytes `as Counted` | a length of four bytes, then so many; texts are UTF-8 |
//! | anything `as Enclosed` | the length of its bytes in four, then these |
//! | bytes `as Rest` | all that is left |
//!
//! Reading takes nothing that would be written otherwise, so equal values have equal bytes.

use thiserror::Error;
use winstorm_base::{ByteReader, Misread, SimTime};

/// Entries of a list, at most: a guard against damaged counts, far above what a service writes in one step.
const COUNT_MAX: u32 = 1 << 20;

/// Why bytes are no message between nodes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum ClusterWireError {
    /// Too short for what it says to be.
    #[error("{0} bytes are too few for what the datagram says to be")]
    Truncated(usize),
    /// Bytes behind its end.
    #[error("{0} bytes too many")]
    TooLong(usize),
    /// It begins with something else.
    #[error("it does not begin with the mark of a cluster's datagram")]
    Magic,
    /// Another layout.
    #[error("layout {0} is not known")]
    Version(u8),
    /// Padding that is not zero.
    #[error("the padding of a heartbeat is not zero")]
    Padding,
    /// A code nobody writes.
    #[error("unknown code {0}")]
    Unknown(u8),
    /// A text is not UTF-8.
    #[error("a text is not UTF-8")]
    Text,
    /// A list with an absurd count.
    #[error("{0} entries are more than a list may have")]
    TooMany(u32),
}

impl Misread for ClusterWireError {
    const HIGHEST_FIRST: bool = false;
    fn truncated(len: usize) -> ClusterWireError {
        ClusterWireError::Truncated(len)
    }
}

/// Bytes of a cluster that are being read.
pub type ClusterReader<'a> = ByteReader<'a, ClusterWireError>;

/// A value, or why the bytes are none.
pub type Decoded<T> = Result<T, ClusterWireError>;

/// What has a form in bytes.
pub trait Wire<'a>: Sized {
    /// Appends its bytes.
    fn encode(&self, out: &mut Vec<u8>);

    /// Reads one, and leaves what follows it.
    fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self>;

    /// Its bytes.
    fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode(&mut out);
        out
    }

    /// Reads one that fills all of `bytes`.
    fn decode(bytes: &'a [u8]) -> Decoded<Self> {
        let mut reader = ClusterReader::new(bytes);
        let value = Self::read(&mut reader)?;
        match reader.left() {
            0 => Ok(value),
            more => Err(ClusterWireError::TooLong(more)),
        }
    }
}

/// Makes a type [`Wire`] from the list of its fields, or of its kinds with their codes. A last kind `else`
/// keeps what has another code; without it that is an error.
macro_rules! layout {
    (struct $type:ty { $($field:tt $(as $form:ident)?),* $(,)? }) => {
        impl<'a> Wire<'a> for $type {
            fn encode(&self, out: &mut Vec<u8>) {
                $(layout!(@encode $($form)?)(&self.$field, out);)*
            }
            fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self> {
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
            /// The codes of all its kinds.
            pub const CODES: &'static [u8] = &[$($code),*];

            /// The code of its kind.
            pub fn code(&self) -> u8 {
                match self {
                    $(Self::$kind { .. } => $code,)*
                    $(Self::$other { code, .. } => *code,)?
                }
            }

            fn encode_fields(&self, _out: &mut Vec<u8>) {
                match self {
                    $(Self::$kind $(($only))? $({ $($field),* })? => {
                        $(layout!(@encode $($its_form)?)($only, _out);)?
                        $($(layout!(@encode $($form)?)($field, _out);)*)?
                    })*
                    $(Self::$other { bytes, .. } => _out.extend_from_slice(bytes),)?
                }
            }

            fn read_fields(code: u8, _reader: &mut ClusterReader<'a>) -> Decoded<Self> {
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
            fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self> {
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
            fn read(reader: &mut ClusterReader<'_>) -> Decoded<Self> {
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
    fn read(reader: &mut ClusterReader<'_>) -> Decoded<Self> {
        match reader.u8()? {
            code @ 0..=1 => Ok(code == 1),
            other => Err(ClusterWireError::Unknown(other)),
        }
    }
}

impl Wire<'_> for String {
    fn encode(&self, out: &mut Vec<u8>) {
        Counted::encode(self.as_bytes(), out);
    }
    fn read(reader: &mut ClusterReader<'_>) -> Decoded<Self> {
        String::from_utf8(Counted::read(reader)?).map_err(|_| ClusterWireError::Text)
    }
}

impl<'a, A: Wire<'a>, B: Wire<'a>> Wire<'a> for (A, B) {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
    fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self> {
        Ok((A::read(reader)?, B::read(reader)?))
    }
}

/// Appends the bytes of a list, which are read as a `Vec`.
pub fn encode_list<'a>(list: &[impl Wire<'a>], out: &mut Vec<u8>) {
    (list.len() as u32).encode(out);
    list.iter().for_each(|entry| entry.encode(out));
}

impl<'a, T: Wire<'a>> Wire<'a> for Vec<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(self, out);
    }
    fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self> {
        match reader.u32()? {
            count @ ..=COUNT_MAX => (0..count).map(|_| T::read(reader)).collect(),
            count => Err(ClusterWireError::TooMany(count)),
        }
    }
}

pub(super) struct Few;

impl Few {
    pub fn encode<'a>(list: &[impl Wire<'a>], out: &mut Vec<u8>) {
        out.push(u8::try_from(list.len()).expect("no more entries than a cluster has nodes"));
        list.iter().for_each(|entry| entry.encode(out));
    }
    pub fn read<'a, T: Wire<'a>>(reader: &mut ClusterReader<'a>) -> Decoded<Vec<T>> {
        (0..reader.u8()?).map(|_| T::read(reader)).collect()
    }
}

pub(super) struct Counted;

impl Counted {
    pub fn encode(bytes: &[u8], out: &mut Vec<u8>) {
        (bytes.len() as u32).encode(out);
        out.extend_from_slice(bytes);
    }
    pub fn read<'a, T: From<&'a [u8]>>(reader: &mut ClusterReader<'a>) -> Decoded<T> {
        let length = reader.u32()?;
        reader.take(length as usize).map(T::from)
    }
}

pub(super) struct Enclosed;

impl Enclosed {
    pub fn encode<'a>(value: &impl Wire<'a>, out: &mut Vec<u8>) {
        Counted::encode(&value.to_bytes(), out);
    }
    pub fn read<'a, T: Wire<'a>>(reader: &mut ClusterReader<'a>) -> Decoded<T> {
        T::decode(Counted::read(reader)?)
    }
}

pub(super) struct Rest;

impl Rest {
    pub fn encode(bytes: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(bytes);
    }
    pub fn read<'a, T: From<&'a [u8]>>(reader: &mut ClusterReader<'a>) -> Decoded<T> {
        Ok(reader.rest().into())
    }
}
