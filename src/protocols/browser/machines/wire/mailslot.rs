//! Mailslot writes (MS-MAIL 2.2.1): sessionless SMB transactions carried as the user data of a
//! datagram.
//!
//! A receiver needs only the mailslot name and the message. The other fields form the *envelope*,
//! which each system fills in differently and receivers ignore. The envelope is preserved so that a
//! decoded write encodes to the same bytes.

use thiserror::Error;
use winstorm_base::{ByteReader, binary_format_error};

/// The mailslot of the browser service.
pub const BROWSE: &[u8] = b"\\MAILSLOT\\BROWSE";
/// The mailslot for LAN Manager announcements, which browsers also read (MS-BRWS 2.1).
pub const LANMAN: &[u8] = b"\\MAILSLOT\\LANMAN";

/// A message written to a mailslot.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MailslotWrite<'a> {
    /// The case-insensitive mailslot name without its NUL, such as [`BROWSE`].
    pub name: &'a [u8],
    /// The message payload.
    pub data: &'a [u8],
    /// The remaining fields of the SMB transaction. Receivers ignore them, and their values depend
    /// only on the sender's implementation.
    pub envelope: MailslotEnvelope<'a>,
}

/// Selects the values that a sender puts in the fields of a mailslot write that receivers ignore.
/// Each style matches a kind of sender seen in network captures.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MailslotStyle {
    /// The style used by Windows 95, Windows 98 and Samba, which set no timeout and a priority of
    /// 1.
    Plain,
    /// The values that the browser service of the Windows NT family sends: a timeout of 1000 ms and
    /// priority 1.
    NtBrowser,
    /// The values that the server service of the Windows NT family sends in host and local master
    /// announcements: a timeout of 1000 ms and priority 0.
    NtServer,
    /// A program on the NT family, such as Netlogon: priority 0, with the one-way flag set. The SMB
    /// header is that of the redirector (the SMB client), and the message is aligned to four bytes.
    NtProgram,
}

/// The fields of a mailslot write that a receiver ignores.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct MailslotEnvelope<'a> {
    /// The part of the SMB header after the command: status, flags and ids.
    pub smb_header: [u8; 27],
    /// The TotalParameterCount and ParameterCount fields of the SMB transaction, in that order.
    pub parameter_counts: [u16; 2],
    pub parameter_offset: u16,
    /// MaxParameterCount, MaxDataCount, MaxSetupCount and a reserved byte: limits for a response
    /// that is never sent.
    pub response_limits: [u8; 6],
    /// The transaction flags; 2 means one-way.
    pub flags: u16,
    pub timeout_ms: u32,
    /// The Reserved2 and Reserved3 fields of the SMB transaction, in that order.
    pub reserved: (u16, u8),
    /// The message priority, from 0 to 9.
    pub priority: u16,
    /// The mailslot class; 2 means unreliable and allows broadcast.
    pub class: u16,
    /// The amount by which ByteCount exceeds the true length, modulo 65,536.
    pub byte_count_excess: u16,
    /// The bytes between the name's NUL and the message.
    pub padding: &'a [u8],
    /// The bytes after the message.
    pub trailing: &'a [u8],
}

/// An error from decoding a mailslot write. Offsets are relative to the SMB header.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum MailslotError {
    /// The data is not an SMB transaction. The datagram may come from a program that uses NetBIOS
    /// directly.
    #[error("the datagram does not contain an SMB transaction")]
    NoTransaction,
    /// The input ends inside a field or inside the message.
    #[error("the mailslot write is truncated at byte {0}")]
    Truncated(usize),
    /// The SMB transaction is not a mailslot write. A mailslot write has 17 parameter words,
    /// including 3 setup words, and its first setup word is 1.
    #[error("the transaction is not a mailslot write")]
    NoWrite,
    /// DataCount differs from TotalDataCount, although a mailslot write cannot have a second part.
    #[error("the mailslot write contains only {0} of the message's {1} bytes")]
    Partial(u16, u16),
    /// The mailslot name has no NUL before DataOffset.
    #[error("the message begins at byte {0}, before the end of the mailslot name")]
    BadOffset(u16),
}

/// The SMB1 protocol identifier followed by SMB_COM_TRANSACTION.
const TRANSACTION: &[u8] = b"\xFFSMB\x25";
const WORD_COUNT: u8 = 17;
const SETUP_COUNT: u8 = 3;
const OPCODE_WRITE: u16 = 1;
const CLASS_UNRELIABLE: u16 = 2;
const ONE_WAY: u16 = 2;
const NT_TIMEOUT_MS: u32 = 1000;
/// The offset of the mailslot name from the start of the SMB header.
const NAME_OFFSET: usize = 69;
/// The header fields that the NT redirector sends: Flags 0x18, Flags2 0x0004, process id 0xFEFF.
const REDIRECTOR_HEADER: [u8; 27] =
    *b"\0\0\0\0\x18\x04\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\xFF\xFE\0\0\0\0";

impl<'a> MailslotWrite<'a> {
    /// Creates a mailslot write with the envelope that `style` uses. `name` excludes the NUL.
    pub fn new(style: MailslotStyle, name: &'a [u8], data: &'a [u8]) -> MailslotWrite<'a> {
        let bare = MailslotEnvelope { class: CLASS_UNRELIABLE, ..MailslotEnvelope::default() };
        let name_end = NAME_OFFSET + name.len() + 1;
        let envelope = match style {
            MailslotStyle::Plain => MailslotEnvelope { priority: 1, ..bare },
            MailslotStyle::NtBrowser => {
                MailslotEnvelope { timeout_ms: NT_TIMEOUT_MS, priority: 1, ..bare }
            }
            MailslotStyle::NtServer => MailslotEnvelope { timeout_ms: NT_TIMEOUT_MS, ..bare },
            MailslotStyle::NtProgram => MailslotEnvelope {
                smb_header: REDIRECTOR_HEADER,
                response_limits: [2, 0, 0, 0, 0, 0],
                flags: ONE_WAY,
                parameter_offset: name_end.next_multiple_of(4) as u16,
                padding: &[0; 3][..name_end.next_multiple_of(4) - name_end],
                ..bare
            },
        };
        MailslotWrite { name, data, envelope }
    }

    /// Decodes the user data of a datagram.
    ///
    /// # Errors
    ///
    /// Returns a [`MailslotError`] if `bytes` is not a complete, well-formed mailslot write.
    pub fn decode(bytes: &'a [u8]) -> Result<MailslotWrite<'a>, MailslotError> {
        let mut reader = ByteReader::<MailslotError>::new(bytes);
        if reader.take(TRANSACTION.len()) != Ok(TRANSACTION) {
            return Err(MailslotError::NoTransaction);
        }
        let (mut envelope, count, offset) = read_words(&mut reader)?;
        let byte_count = reader.u16()?;
        let before_data = reader.take(usize::from(offset).saturating_sub(NAME_OFFSET))?;
        let nul =
            before_data.iter().position(|&b| b == 0).ok_or(MailslotError::BadOffset(offset))?;
        let data = reader.take(usize::from(count))?;
        envelope.byte_count_excess =
            byte_count.wrapping_sub((reader.position() - NAME_OFFSET) as u16);
        envelope.padding = &before_data[nul + 1..];
        envelope.trailing = reader.rest();
        Ok(MailslotWrite { name: &before_data[..nul], data, envelope })
    }

    /// Returns the number of bytes that [`MailslotWrite::encode`] appends.
    pub fn encoded_len(&self) -> usize {
        self.data_offset() + self.data.len() + self.envelope.trailing.len()
    }

    /// Appends the encoded write to `out`. The write must be shorter than 64 KB, like any UDP
    /// payload.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let words = |out: &mut Vec<u8>, words: &[u16]| {
            words.iter().for_each(|word| out.extend_from_slice(&word.to_le_bytes()));
        };
        let (envelope, count) = (&self.envelope, self.data.len() as u16);
        let byte_count = (self.data_offset() - NAME_OFFSET + self.data.len()) as u16;
        out.extend_from_slice(TRANSACTION);
        out.extend_from_slice(&envelope.smb_header);
        out.push(WORD_COUNT);
        words(out, &[envelope.parameter_counts[0], count]);
        out.extend_from_slice(&envelope.response_limits);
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
        NAME_OFFSET + self.name.len() + 1 + self.envelope.padding.len()
    }
}

binary_format_error!(MailslotError, big_endian = false);

/// Reads the fields between the command and ByteCount. Returns the partly filled envelope,
/// DataCount and DataOffset.
fn read_words<'a>(
    reader: &mut ByteReader<'a, MailslotError>,
) -> Result<(MailslotEnvelope<'a>, u16, u16), MailslotError> {
    let (smb_header, word_count) = (reader.array()?, reader.u8()?);
    let (total_parameters, total, response_limits) =
        (reader.u16()?, reader.u16()?, reader.array()?);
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
        response_limits,
        flags,
        timeout_ms,
        reserved: (reserved2, reserved3),
        priority: reader.u16()?,
        class: reader.u16()?,
        ..MailslotEnvelope::default()
    };
    Ok((envelope, count, offset))
}
