//! The subset of SMB1 needed to fetch browse lists (MS-CIFS 2.2): the NT LM 0.12 dialect without
//! Unicode or extended security, an anonymous session, `IPC$`, and transactions on `\PIPE\LANMAN`.

pub mod compose;
pub mod rap;

use super::session::write_frame;
use winstorm_base::{BinaryFormatError, ByteReader};

/// The SMB_COM_TRANSACTION command code, which carries browse list requests and responses.
pub(crate) const TRANSACTION: u8 = 0x25;
/// The SMB_COM_TREE_DISCONNECT command code, which disconnects from a share.
pub(crate) const TREE_DISCONNECT: u8 = 0x71;
/// The SMB_COM_NEGOTIATE command code, which selects the protocol dialect.
pub(crate) const NEGOTIATE: u8 = 0x72;
/// The SMB_COM_SESSION_SETUP_ANDX command code, which logs a user on.
pub(crate) const SESSION_SETUP: u8 = 0x73;
/// The SMB_COM_LOGOFF_ANDX command code, which logs a user off.
pub(crate) const LOGOFF: u8 = 0x74;
/// The SMB_COM_TREE_CONNECT_ANDX command code, which connects to a share.
pub(crate) const TREE_CONNECT: u8 = 0x75;
/// The SMB status for denied access: error class ERRDOS with code ERRnoaccess.
pub const ACCESS_DENIED: u32 = 0x0005_0001;
/// The SMB status for an unsupported command: error class ERRSRV with code ERRnosupport.
pub(crate) const NOT_SUPPORTED: u32 = 0xFFFF_0002;
/// The dialect index with which a server rejects all offered dialects.
pub(crate) const NO_DIALECT: u16 = 0xFFFF;

const PROTOCOL_ID: &[u8] = b"\xFFSMB";
const HEADER_LEN: usize = 32;
const REPLY: u8 = 0x80;
/// Header flags: paths are case-insensitive and canonicalised.
const FLAGS: u8 = 0x18;
/// Header Flags2: long file names are supported.
const FLAGS2: u16 = 0x0001;

/// The error for an SMB1 message that is malformed or lacks the fields that its command requires.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the SMB1 message is malformed")]
pub struct MalformedSmb;

impl BinaryFormatError for MalformedSmb {
    const BIG_ENDIAN: bool = false;
    fn truncated(_: usize) -> MalformedSmb {
        MalformedSmb
    }
}

type SmbReader<'a> = ByteReader<'a, MalformedSmb>;

/// The fields of an SMB header that winstorm uses.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct SmbHeader {
    /// The SMB command code, such as `NEGOTIATE`.
    pub command: u8,
    /// An error code, or 0 for success.
    pub status: u32,
    /// Whether the message is a response from a server.
    pub is_reply: bool,
    /// The tree id (TID).
    pub tree: u16,
    /// The process id (PID).
    pub process: u16,
    /// The user id (UID).
    pub user: u16,
    /// The multiplex id (MID), which matches a response to its request.
    pub multiplex: u16,
}

/// A decoded SMB message. Only the first command of a chain is represented.
#[derive(Copy, Clone, Debug)]
pub struct SmbMessage<'a> {
    pub header: SmbHeader,
    words: &'a [u8],
    bytes: &'a [u8],
    whole: &'a [u8],
}

/// The fields of a transaction request that a list server uses.
pub(crate) struct TransactionRequest<'a> {
    pub parameters: &'a [u8],
    /// The maximum number of data bytes in the response.
    pub data_max: u16,
}

/// A single message of a transaction response, which may span several messages.
#[derive(Copy, Clone, Debug)]
pub(crate) struct TransactionPart<'a> {
    /// The total lengths in bytes of the parameters and of the data.
    pub totals: [u16; 2],
    /// The parameter bytes (index 0) and data bytes (index 1) that this message carries. Each slice
    /// is paired with its offset within the complete parameters or data.
    pub fragments: [(&'a [u8], u16); 2],
}

fn push_words(words: &[u16], out: &mut Vec<u8>) {
    for word in words {
        out.extend_from_slice(&word.to_le_bytes());
    }
}

impl SmbHeader {
    /// Appends a session message made of this header and `blocks`. Each block holds one command:
    /// first its parameter words, then the byte strings that form its data.
    pub fn encode(&self, blocks: &[(&[u16], &[&[u8]])], out: &mut Vec<u8>) {
        write_frame(0, out, |out| {
            out.extend_from_slice(PROTOCOL_ID);
            out.push(self.command);
            out.extend_from_slice(&self.status.to_le_bytes());
            out.push(if self.is_reply { FLAGS | REPLY } else { FLAGS });
            push_words(&[FLAGS2, 0, 0, 0, 0, 0, 0], out);
            push_words(&[self.tree, self.process, self.user, self.multiplex], out);
            for (words, bytes) in blocks {
                out.push(words.len() as u8);
                push_words(words, out);
                push_words(&[bytes.iter().map(|part| part.len()).sum::<usize>() as u16], out);
                for part in *bytes {
                    out.extend_from_slice(part);
                }
            }
        });
    }
}

impl<'a> SmbMessage<'a> {
    /// Decodes the body of a session message.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if the message is truncated or is not SMB1.
    pub fn decode(whole: &'a [u8]) -> Result<SmbMessage<'a>, MalformedSmb> {
        let mut reader = SmbReader::new(whole.strip_prefix(PROTOCOL_ID).ok_or(MalformedSmb)?);
        let command = reader.u8()?;
        let status = reader.u32()?;
        let is_reply = reader.u8()? & REPLY != 0;
        // Skip Flags2, the high half of the process id, the signature and two reserved bytes.
        reader.take(14)?;
        let tree = reader.u16()?;
        let process = reader.u16()?;
        let user = reader.u16()?;
        let multiplex = reader.u16()?;
        let count = reader.u8()?;
        let words = reader.take(2 * usize::from(count))?;
        let count = reader.u16()?;
        let header = SmbHeader { command, status, is_reply, tree, process, user, multiplex };
        Ok(SmbMessage { header, words, bytes: reader.take(count.into())?, whole })
    }

    /// Returns the parameter word at `index`.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if the message has too few words.
    pub fn word(&self, index: usize) -> Result<u16, MalformedSmb> {
        SmbReader::new(self.words.get(2 * index..).ok_or(MalformedSmb)?).u16()
    }

    /// Returns a byte range of the message that two parameter words describe. The word at
    /// `index` holds the length, and the next word holds the offset.
    fn counted_bytes(&self, index: usize) -> Result<&'a [u8], MalformedSmb> {
        let count = usize::from(self.word(index)?);
        let offset = usize::from(self.word(index + 1)?);
        let range = if count == 0 { 0..0 } else { offset..offset + count };
        self.whole.get(range).ok_or(MalformedSmb)
    }

    /// Returns the index of NT LM 0.12 among the dialects in a negotiate request, or `None` if it
    /// is not offered.
    pub fn dialect(&self) -> Option<u16> {
        let mut offered = self.bytes.split_inclusive(|&byte| byte == 0);
        offered.position(|dialect| dialect == compose::DIALECT).map(|index| index as u16)
    }

    /// Returns the maximum message size that a session setup request states, in bytes.
    pub(crate) fn client_buffer(&self) -> Result<u16, MalformedSmb> {
        self.word(2)
    }

    /// Returns `true` if a tree connect is chained to this session setup request.
    pub(crate) fn chains_tree_connect(&self) -> bool {
        self.words.first() == Some(&TREE_CONNECT)
    }

    /// Interprets the message as a transaction request.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if a word is missing or the parameters lie outside the message.
    pub(crate) fn transaction(&self) -> Result<TransactionRequest<'a>, MalformedSmb> {
        Ok(TransactionRequest { parameters: self.counted_bytes(9)?, data_max: self.word(3)? })
    }

    /// Interprets the message as one part of a transaction response.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if a word is missing or a fragment lies outside the message.
    pub(crate) fn transaction_part(&self) -> Result<TransactionPart<'a>, MalformedSmb> {
        let fragments =
            [(self.counted_bytes(3)?, self.word(5)?), (self.counted_bytes(6)?, self.word(8)?)];
        Ok(TransactionPart { totals: [self.word(0)?, self.word(1)?], fragments })
    }
}
