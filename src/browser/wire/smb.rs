//! As much of SMB1 as browse lists need (MS-CIFS 2.2): the dialect NT LM 0.12 without Unicode and extended
//! security, an anonymous session, `IPC$`, and transactions on `\PIPE\LANMAN`.

pub mod compose;
pub mod rap;

use crate::wire::session::framed;
use winstorm_base::{ByteReader, Misread};

/// SMB_COM_TRANSACTION.
pub const TRANSACTION: u8 = 0x25;
/// SMB_COM_TREE_DISCONNECT.
pub const TREE_DISCONNECT: u8 = 0x71;
/// SMB_COM_NEGOTIATE.
pub const NEGOTIATE: u8 = 0x72;
/// SMB_COM_SESSION_SETUP_ANDX.
pub const SESSION_SETUP: u8 = 0x73;
/// SMB_COM_LOGOFF_ANDX.
pub const LOGOFF: u8 = 0x74;
/// SMB_COM_TREE_CONNECT_ANDX.
pub const TREE_CONNECT: u8 = 0x75;
/// ERRDOS, ERRnoaccess.
pub const ACCESS_DENIED: u32 = 0x0005_0001;
/// ERRSRV, ERRnosupport.
pub const NOT_SUPPORTED: u32 = 0xFFFF_0002;
/// The dialect index that accepts none.
pub const NO_DIALECT: u16 = 0xFFFF;

const MARK: &[u8] = b"\xFFSMB";
const HEADER_LEN: usize = 32;
const REPLY: u8 = 0x80;
/// Paths have no case, and are canonical.
const FLAGS: u8 = 0x18;
/// Long names are known.
const FLAGS2: u16 = 0x0001;

/// The bytes are no SMB1 message, or not the one that they say.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the SMB1 message is damaged")]
pub struct DamagedSmb;

impl Misread for DamagedSmb {
    const HIGHEST_FIRST: bool = false;
    fn truncated(_: usize) -> DamagedSmb {
        DamagedSmb
    }
}

type SmbReader<'a> = ByteReader<'a, DamagedSmb>;

/// What matters of a header.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct SmbHeader {
    /// The command.
    pub command: u8,
    /// 0, or an error.
    pub status: u32,
    /// Whether a server sends it.
    pub is_reply: bool,
    /// TID.
    pub tree: u16,
    /// PID.
    pub process: u16,
    /// UID.
    pub user: u16,
    /// MID: what pairs a reply with its request.
    pub multiplex: u16,
}

/// A message; of several chained ones, the first.
#[derive(Copy, Clone, Debug)]
pub struct SmbMessage<'a> {
    /// Its header.
    pub header: SmbHeader,
    words: &'a [u8],
    bytes: &'a [u8],
    whole: &'a [u8],
}

/// One message of the answer to a transaction.
#[derive(Copy, Clone, Debug)]
pub struct TransactionPart<'a> {
    /// The lengths of all parameters and all data.
    pub totals: [u16; 2],
    /// Its share of each, and where that belongs.
    pub shares: [(&'a [u8], u16); 2],
}

fn push_words(words: &[u16], out: &mut Vec<u8>) {
    out.extend(words.iter().flat_map(|word| word.to_le_bytes()));
}

impl SmbHeader {
    /// Appends a session message: this header, and blocks of words and bytes.
    pub fn encode(&self, blocks: &[(&[u16], &[&[u8]])], out: &mut Vec<u8>) {
        framed(0, out, |out| {
            out.extend_from_slice(MARK);
            out.push(self.command);
            out.extend_from_slice(&self.status.to_le_bytes());
            out.push(if self.is_reply { FLAGS | REPLY } else { FLAGS });
            push_words(
                &[FLAGS2, 0, 0, 0, 0, 0, 0, self.tree, self.process, self.user, self.multiplex],
                out,
            );
            for (words, bytes) in blocks {
                out.push(words.len() as u8);
                push_words(words, out);
                push_words(&[bytes.iter().map(|part| part.len()).sum::<usize>() as u16], out);
                bytes.iter().for_each(|part| out.extend_from_slice(part));
            }
        });
    }
}

/// Each fails with [`DamagedSmb`] where the message does not hold what is asked for.
impl<'a> SmbMessage<'a> {
    /// Reads the body of a session message.
    pub fn decode(whole: &'a [u8]) -> Result<SmbMessage<'a>, DamagedSmb> {
        let mut reader = SmbReader::new(whole.strip_prefix(MARK).ok_or(DamagedSmb)?);
        let (command, status, is_reply) = (reader.u8()?, reader.u32()?, reader.u8()? & REPLY != 0);
        // Flags2, the high half of the process, the signature, two reserved bytes.
        reader.take(14)?;
        let (tree, process, user, multiplex) =
            (reader.u16()?, reader.u16()?, reader.u16()?, reader.u16()?);
        let count = reader.u8()?;
        let (words, count) = (reader.take(2 * usize::from(count))?, reader.u16()?);
        let header = SmbHeader { command, status, is_reply, tree, process, user, multiplex };
        Ok(SmbMessage { header, words, bytes: reader.take(count.into())?, whole })
    }

    /// A parameter word by its place.
    pub fn word(&self, place: usize) -> Result<u16, DamagedSmb> {
        SmbReader::new(self.words.get(2 * place..).ok_or(DamagedSmb)?).u16()
    }

    /// The bytes whose count stands in this word, and whose offset in the next.
    fn counted(&self, place: usize) -> Result<&'a [u8], DamagedSmb> {
        let (count, offset) = (usize::from(self.word(place)?), usize::from(self.word(place + 1)?));
        if count == 0 { Ok(&[]) } else { self.whole.get(offset..offset + count).ok_or(DamagedSmb) }
    }

    /// Of a negotiation: the place of NT LM 0.12 among the dialects that are offered.
    pub fn dialect(&self) -> Option<u16> {
        let mut offered = self.bytes.split_inclusive(|&byte| byte == 0);
        offered.position(|dialect| dialect == compose::DIALECT).map(|place| place as u16)
    }

    /// Of a session set-up: the longest message that the client takes, and whether a tree connect is chained.
    pub fn session_setup(&self) -> Result<(u16, bool), DamagedSmb> {
        Ok((self.word(2)?, self.word(0)? as u8 == TREE_CONNECT))
    }

    /// Of a transaction: its parameters, and how much data may come back.
    pub fn transaction(&self) -> Result<(&'a [u8], u16), DamagedSmb> {
        Ok((self.counted(9)?, self.word(3)?))
    }

    /// Of the answer to one.
    pub fn transaction_part(&self) -> Result<TransactionPart<'a>, DamagedSmb> {
        let shares = [(self.counted(3)?, self.word(5)?), (self.counted(6)?, self.word(8)?)];
        Ok(TransactionPart { totals: [self.word(0)?, self.word(1)?], shares })
    }
}
