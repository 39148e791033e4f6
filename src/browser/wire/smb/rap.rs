//! NetServerEnum2 and NetServerEnum3 (MS-RAP 2.5.5): a list of servers or domains, 64 KB at a time.

use super::{DamagedSmb, SmbReader, push_words};
use crate::wire::browse::{ServerType, before_nul};

/// ERROR_INVALID_FUNCTION: domains and servers were asked for at once.
pub const INVALID_FUNCTION: u16 = 1;
/// ERROR_NOT_SUPPORTED: another call.
pub const CALL_NOT_SUPPORTED: u16 = 50;
/// ERROR_REQ_NOT_ACCEP: the host keeps no list.
pub const NOT_ACCEPTED: u16 = 71;
/// ERROR_MORE_DATA: the list is cut.
pub const MORE_DATA: u16 = 234;
/// NERR_InternalError.
pub const INTERNAL_ERROR: u16 = 2140;
/// ERROR_NO_BROWSER_SERVERS_FOUND: it has no list of that domain.
pub const NO_BROWSERS: u16 = 6118;

const ENUM2: u16 = 104;
const ENUM3: u16 = 215;
const NAME_LEN: usize = 16;
/// Of an entry of level 1, without its comment.
const ENTRY_LEN: usize = 26;

/// A server or a domain in a list; texts stand without their NUL.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerEntry<'a> {
    /// At most 16 bytes.
    pub name: &'a [u8],
    /// Major and minor.
    pub os_version: [u8; 2],
    /// What it serves.
    pub server_type: ServerType,
    /// A server's comment, a domain's master.
    pub comment: &'a [u8],
}

/// The parameters of a call.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerEnum<'a> {
    /// Level 1; level 0 is names only.
    pub has_details: bool,
    /// Bytes that may come back.
    pub buffer: u16,
    /// Which entries.
    pub types: ServerType,
    /// Empty for the server's own.
    pub domain: &'a [u8],
    /// NetServerEnum3: the name to go on at.
    pub first: Option<&'a [u8]>,
}

fn text<'a>(reader: &mut SmbReader<'a>) -> Result<&'a [u8], DamagedSmb> {
    reader.take(before_nul(reader.ahead()).len() + 1).map(before_nul)
}

/// The parameters of an answer.
pub fn outcome(status: u16, returned: u16, available: u16) -> [u8; 8] {
    let [[a, b], [c, d], [e, f]] = [status, returned, available].map(u16::to_le_bytes);
    [a, b, 0, 0, c, d, e, f]
}

impl<'a> ServerEnum<'a> {
    /// # Errors
    /// Another call, another level, or parameters that end early.
    pub fn decode(parameters: &'a [u8]) -> Result<ServerEnum<'a>, DamagedSmb> {
        let reader = &mut SmbReader::new(parameters);
        let (call, shape, _) = (reader.u16()?, text(reader)?, text(reader)?);
        let (level, buffer, types) = (reader.u16()?, reader.u16()?, ServerType(reader.u32()?));
        let (domain, first) = match (call, shape, level) {
            (ENUM2, b"WrLehDO", 0 | 1) => (&[][..], None),
            (ENUM2, b"WrLehDz", 0 | 1) => (text(reader)?, None),
            (ENUM3, b"WrLehDzz", 0 | 1) => (text(reader)?, Some(text(reader)?)),
            _ => return Err(DamagedSmb),
        };
        Ok(ServerEnum { has_details: level == 1, buffer, types, domain, first })
    }

    /// As the parameters of a transaction.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::from(if self.first.is_some() { ENUM3 } else { ENUM2 }.to_le_bytes());
        out.extend_from_slice(if self.first.is_some() { b"WrLehDzz\0" } else { b"WrLehDz\0" });
        out.extend_from_slice(if self.has_details { b"B16BBDz\0" } else { b"B16\0" });
        push_words(&[self.has_details.into(), self.buffer], &mut out);
        out.extend_from_slice(&self.types.0.to_le_bytes());
        for text in std::iter::once(self.domain).chain(self.first) {
            out.extend(text.iter().chain(&[0]));
        }
        out
    }

    /// Parameters and data of the answer: as many of the entries as fit.
    pub fn answer<'e>(
        &self,
        mut entries: impl Iterator<Item = ServerEntry<'e>>,
    ) -> ([u8; 8], Vec<u8>) {
        let most = entries.size_hint().0.min(usize::from(self.buffer) / ENTRY_LEN);
        let (mut fitting, mut len, mut left) = (Vec::with_capacity(most), 0, 0);
        while let Some(entry) = entries.next() {
            len += if self.has_details { ENTRY_LEN + entry.comment.len() + 1 } else { NAME_LEN };
            if len > self.buffer.into() {
                let (least, most) = entries.size_hint();
                left = 1 + if most == Some(least) { least } else { entries.count() };
                break;
            }
            fitting.push(entry);
        }
        let (mut data, mut comments) = (Vec::with_capacity(len), Vec::new());
        for entry in &fitting {
            let end = data.len() + NAME_LEN;
            data.extend_from_slice(entry.name);
            data.resize(end, 0);
            if self.has_details {
                data.extend_from_slice(&entry.os_version);
                data.extend_from_slice(&entry.server_type.0.to_le_bytes());
                data.extend_from_slice(
                    &((fitting.len() * ENTRY_LEN + comments.len()) as u32).to_le_bytes(),
                );
                comments.extend_from_slice(entry.comment);
                comments.push(0);
            }
        }
        data.append(&mut comments);
        let available = u16::try_from(fitting.len() + left).unwrap_or(u16::MAX);
        (outcome(if left > 0 { MORE_DATA } else { 0 }, fitting.len() as u16, available), data)
    }
}

/// The status of an answer of level 1, and its entries. A comment that points nowhere is empty.
///
/// # Errors
/// Fewer entries than the parameters say.
pub fn read_answer<'a>(
    parameters: &[u8],
    data: &'a [u8],
) -> Result<(u16, impl Iterator<Item = ServerEntry<'a>> + use<'a>), DamagedSmb> {
    let mut reader = SmbReader::new(parameters);
    let status = reader.u16()?;
    let (converter, count) =
        if matches!(status, 0 | MORE_DATA) { (reader.u16()?, reader.u16()?) } else { (0, 0) };
    let fixed = data.as_chunks::<ENTRY_LEN>().0.get(..count.into()).ok_or(DamagedSmb)?;
    let entries = fixed.iter().map(move |entry| {
        let [ref name @ .., major, minor, a, b, c, d, low, high, _, _] = *entry;
        let pointer = Some(u16::from_le_bytes([low, high])).filter(|&pointer| pointer != 0);
        let comment =
            pointer.and_then(|pointer| data.get(pointer.wrapping_sub(converter).into()..));
        ServerEntry {
            name: before_nul(name),
            os_version: [major, minor],
            server_type: ServerType(u32::from_le_bytes([a, b, c, d])),
            comment: before_nul(comment.unwrap_or_default()),
        }
    });
    Ok((status, entries))
}
