//! Mailslot writes (MS-MAIL 2.2.1): an SMB transaction without a session, as the data of a datagram.
//!
//! A receiver needs the mailslot's name and the message. All else is the *envelope*, which every system fills
//! in its own way and nobody reads; it is kept, so that what decodes encodes to the same bytes.

use thiserror::Error;
use winstorm_base::{ByteReader, Misread};

/// The mailslot of browsers.
pub const BROWSE: &[u8] = b"\\MAILSLOT\\BROWSE";
/// The mailslot of LAN Manager's announcements; browsers read it too (MS-BRWS 2.1).
pub const LANMAN: &[u8] = b"\\MAILSLOT\\LANMAN";

/// A message to a mailslot.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MailslotWrite<'a> {
    /// The mailslot, such as [`BROWSE`], without NUL. Its case does not matter.
    pub name: &'a [u8],
    /// The message.
    pub data: &'a [u8],
    /// What tells the sender's make, and no more.
    pub envelope: MailslotEnvelope<'a>,
}

/// How a sender fills the envelope, as seen in captures.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MailslotStyle {
    /// Windows 95 and 98, Samba: no time-out, priority 1.
    Plain,
    /// The browser of the NT family: time-out 1000 ms, priority 1.
    NtBrowser,
    /// Its server service, which sends host and local master announcements: the same with priority 0.
    NtServer,
    /// A program on the NT family, such as Netlogon: the redirector's SMB header, one way, priority 0, and
    /// the message at a multiple of four bytes.
    NtProgram,
}

/// The fields of a mailslot write that a receiver ignores.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct MailslotEnvelope<'a> {
    /// The SMB header behind the command: status, flags and ids.
    pub smb_header: [u8; 27],
    /// TotalParameterCount and ParameterCount.
    pub parameter_counts: [u16; 2],
    /// ParameterOffset.
    pub parameter_offset: u16,
    /// MaxParameterCount, MaxDataCount, MaxSetupCount and a reserved byte: of an answer that never comes.
    pub answer_limits: [u8; 6],
    /// Flags of the transaction; 2 is one way.
    pub flags: u16,
    /// Milliseconds.
    pub timeout_ms: u32,
    /// Reserved2 and Reserved3.
    pub reserved: (u16, u8),
    /// 0 to 9.
    pub priority: u16,
    /// 2: unreliable, may be broadcast.
    pub class: u16,
    /// By how much ByteCount is too high, modulo 65,536.
    pub byte_count_excess: u16,
    /// Between the name's NUL and the message.
    pub padding: &'a [u8],
    /// Behind the message.
    pub trailing: &'a [u8],
}

/// Why the data of a datagram are no mailslot write. Offsets count from the SMB header.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum MailslotError {
    /// No SMB transaction: the datagram may be one of a program that speaks NetBIOS itself.
    #[error("the datagram holds no SMB transaction")]
    NoTransaction,
    /// The bytes end inside a field or the message.
    #[error("the mailslot write ends at byte {0}, inside a field")]
    Truncated(usize),
    /// Not 17 words, 3 of them for setup, the first of those 1.
    #[error("the transaction is no mailslot write")]
    NoWrite,
    /// DataCount and TotalDataCount differ, and no second part can follow.
    #[error("the mailslot write holds {0} bytes of a message of {1}")]
    Partial(u16, u16),
    /// No NUL before DataOffset.
    #[error("the message begins at byte {0}, before the mailslot's name ends")]
    BadOffset(u16),
}

/// The mark of SMB1, and SMB_COM_TRANSACTION.
const TRANSACTION: &[u8] = b"\xFFSMB\x25";
const WORD_COUNT: u8 = 17;
const SETUP_COUNT: u8 = 3;
const OPCODE_WRITE: u16 = 1;
const CLASS_UNRELIABLE: u16 = 2;
const ONE_WAY: u16 = 2;
const NT_TIMEOUT_MS: u32 = 1000;
/// Where the mailslot's name begins.
const NAME_AT: usize = 69;
/// Flags 18, Flags2 0004, process FEFF.
const REDIRECTOR_HEADER: [u8; 27] =
    *b"\0\0\0\0\x18\x04\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\xFF\xFE\0\0\0\0";

impl<'a> MailslotWrite<'a> {
    /// A message as a system of this style writes it. `name` has no NUL.
    pub fn new(style: MailslotStyle, name: &'a [u8], data: &'a [u8]) -> MailslotWrite<'a> {
        let bare = MailslotEnvelope { class: CLASS_UNRELIABLE, ..MailslotEnvelope::default() };
        let name_end = NAME_AT + name.len() + 1;
        let envelope = match style {
            MailslotStyle::Plain => MailslotEnvelope { priority: 1, ..bare },
            MailslotStyle::NtBrowser => {
                MailslotEnvelope { timeout_ms: NT_TIMEOUT_MS, priority: 1, ..bare }
            }
            MailslotStyle::NtServer => MailslotEnvelope { timeout_ms: NT_TIMEOUT_MS, ..bare },
            MailslotStyle::NtProgram => MailslotEnvelope {
                smb_header: REDIRECTOR_HEADER,
                answer_limits: [2, 0, 0, 0, 0, 0],
                flags: ONE_WAY,
                parameter_offset: name_end.next_multiple_of(4) as u16,
                padding: &[0; 3][..name_end.next_multiple_of(4) - name_end],
                ..bare
            },
        };
        MailslotWrite { name, data, envelope }
    }

    /// Reads the user's data of a datagram.
    pub fn decode(bytes: &'a [u8]) -> Result<MailslotWrite<'a>, MailslotError> {
        let mut reader = ByteReader::<MailslotError>::new(bytes);
        if reader.take(TRANSACTION.len()) != Ok(TRANSACTION) {
            return Err(MailslotError::NoTransaction);
        }
        let (mut envelope, count, offset) = read_words(&mut reader)?;
        let byte_count = reader.u16()?;
        let before_data = reader.take(usize::from(offset).saturating_sub(NAME_AT))?;
        let nul =
            before_data.iter().position(|&b| b == 0).ok_or(MailslotError::BadOffset(offset))?;
        let data = reader.take(usize::from(count))?;
        envelope.byte_count_excess = byte_count.wrapping_sub((reader.at() - NAME_AT) as u16);
        (envelope.padding, envelope.trailing) = (&before_data[nul + 1..], reader.rest());
        Ok(MailslotWrite { name: &before_data[..nul], data, envelope })
    }

    /// How many bytes [`MailslotWrite::encode`] appends.
    pub fn encoded_len(&self) -> usize {
        self.data_offset() + self.data.len() + self.envelope.trailing.len()
    }

    /// Appends its bytes, which are less than 64 KB as all that UDP carries.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let words = |out: &mut Vec<u8>, words: &[u16]| {
            words.iter().for_each(|word| out.extend_from_slice(&word.to_le_bytes()));
        };
        let (envelope, count) = (&self.envelope, self.data.len() as u16);
        let byte_count = (self.data_offset() - NAME_AT + self.data.len()) as u16;
        out.extend_from_slice(TRANSACTION);
        out.extend_from_slice(&envelope.smb_header);
        out.push(WORD_COUNT);
        words(out, &[envelope.parameter_counts[0], count]);
        out.extend_from_slice(&envelope.answer_limits);
        words(out, &[envelope.flags]);
        out.extend_from_slice(&envelope.timeout_ms.to_le_bytes());
        words(out, &[envelope.reserved.0, envelope.parameter_counts[1], envelope.parameter_offset]);
        words(out, &[count, self.data_offset() as u16]);
        out.extend_from_slice(&[SETUP_COUNT, envelope.reserved.1]);
        words(out, &[OPCODE_WRITE, envelope.priority, envelope.class]);
        words(out, &[byte_count.wrapping_add(envelope.byte_count_excess)]);
        for part in [self.name, &[0], envelope.padding, self.data, envelope.trailing] {
            out.extend_from_slice(part);
        }
    }

    fn data_offset(&self) -> usize {
        NAME_AT + self.name.len() + 1 + self.envelope.padding.len()
    }
}

impl Misread for MailslotError {
    const HIGHEST_FIRST: bool = false;
    fn truncated(len: usize) -> MailslotError {
        MailslotError::Truncated(len)
    }
}

/// What stands between the command and ByteCount: most of the envelope, DataCount and DataOffset.
fn read_words<'a>(
    reader: &mut ByteReader<'a, MailslotError>,
) -> Result<(MailslotEnvelope<'a>, u16, u16), MailslotError> {
    let (smb_header, word_count) = (reader.array()?, reader.u8()?);
    let (total_parameters, total, answer_limits) = (reader.u16()?, reader.u16()?, reader.array()?);
    let (flags, timeout_ms, reserved2) = (reader.u16()?, reader.u32()?, reader.u16()?);
    let (parameters, parameter_offset) = (reader.u16()?, reader.u16()?);
    let (count, offset) = (reader.u16()?, reader.u16()?);
    let (setup_count, reserved3, opcode) = (reader.u8()?, reader.u8()?, reader.u16()?);
    if (word_count, setup_count, opcode) != (WORD_COUNT, SETUP_COUNT, OPCODE_WRITE) {
        return Err(MailslotError::NoWrite);
    }
    if count != total {
        return Err(MailslotError::Partial(count, total));
    }
    let envelope = MailslotEnvelope {
        smb_header,
        parameter_counts: [total_parameters, parameters],
        parameter_offset,
        answer_limits,
        flags,
        timeout_ms,
        reserved: (reserved2, reserved3),
        priority: reader.u16()?,
        class: reader.u16()?,
        ..MailslotEnvelope::default()
    };
    Ok((envelope, count, offset))
}
