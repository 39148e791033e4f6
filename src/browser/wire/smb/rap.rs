//! NetServerEnum2 and NetServerEnum3 (MS-RAP 2.5.5), which enumerate servers or domains up to 64 KB
//! at a time.

use super::{MalformedSmb, SmbReader, push_words};
use crate::wire::browse::{ServerType, before_nul};

/// ERROR_INVALID_FUNCTION: the request asked for both domains and servers.
pub const INVALID_FUNCTION: u16 = 1;
/// ERROR_NOT_SUPPORTED: the request is not a supported call.
pub(crate) const CALL_NOT_SUPPORTED: u16 = 50;
/// ERROR_REQ_NOT_ACCEP: the host does not maintain a browse list.
pub const NOT_ACCEPTED: u16 = 71;
/// ERROR_MORE_DATA: the list was truncated.
pub(crate) const MORE_DATA: u16 = 234;
/// NERR_InternalError: the server failed internally. A browser returns this code if its list
/// contains a name that is too long.
pub(crate) const INTERNAL_ERROR: u16 = 2140;
/// ERROR_NO_BROWSER_SERVERS_FOUND: the host has no list for the requested domain.
pub(crate) const NO_BROWSERS: u16 = 6118;

const ENUM2: u16 = 104;
const ENUM3: u16 = 215;
const NAME_LEN: usize = 16;
/// The length in bytes of a level 1 entry, excluding its comment.
const ENTRY_LEN: usize = 26;

/// A server or domain in a browse list. Strings exclude their NUL.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerEntry<'a> {
    /// The server or domain name, at most 16 bytes.
    pub name: &'a [u8],
    /// The operating system version, major and minor.
    pub os_version: [u8; 2],
    /// The services that the server offers.
    pub server_type: ServerType,
    /// The server's comment or, for a domain, the name of its master browser.
    pub comment: &'a [u8],
}

/// The parameters of a NetServerEnum2 or NetServerEnum3 request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ServerEnum<'a> {
    /// `true` for information level 1; `false` for level 0, which returns only names.
    pub has_details: bool,
    /// The maximum size of the response data in bytes.
    pub buffer: u16,
    /// The server types to list.
    pub types: ServerType,
    /// The domain to list, or empty for the server's own.
    pub domain: &'a [u8],
    /// The name at which a NetServerEnum3 listing resumes; `None` for NetServerEnum2.
    pub first: Option<&'a [u8]>,
}

fn text<'a>(reader: &mut SmbReader<'a>) -> Result<&'a [u8], MalformedSmb> {
    reader.take(before_nul(reader.peek_rest()).len() + 1).map(before_nul)
}

/// Encodes the parameter block of a response.
pub(crate) fn response_parameters(status: u16, returned: u16, available: u16) -> [u8; 8] {
    let [[a, b], [c, d], [e, f]] = [status, returned, available].map(u16::to_le_bytes);
    [a, b, 0, 0, c, d, e, f]
}

impl<'a> ServerEnum<'a> {
    /// Decodes the parameters of a transaction request.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if the call or level is unsupported or the parameters are truncated.
    pub(crate) fn decode(parameters: &'a [u8]) -> Result<ServerEnum<'a>, MalformedSmb> {
        let reader = &mut SmbReader::new(parameters);
        let (call, shape, _) = (reader.u16()?, text(reader)?, text(reader)?);
        let (level, buffer, types) = (reader.u16()?, reader.u16()?, ServerType(reader.u32()?));
        let (domain, first) = match (call, shape, level) {
            (ENUM2, b"WrLehDO", 0 | 1) => (&[][..], None),
            (ENUM2, b"WrLehDz", 0 | 1) => (text(reader)?, None),
            (ENUM3, b"WrLehDzz", 0 | 1) => (text(reader)?, Some(text(reader)?)),
            _ => return Err(MalformedSmb),
        };
        Ok(ServerEnum { has_details: level == 1, buffer, types, domain, first })
    }

    /// Encodes the request as transaction parameters.
    pub(crate) fn encode(&self) -> Vec<u8> {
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

    /// Returns the parameters and data of a response that holds as many of `entries` as fit in the
    /// client's buffer.
    pub(crate) fn answer<'e>(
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
                let comment_at = (fitting.len() * ENTRY_LEN + comments.len()) as u32;
                data.extend_from_slice(&comment_at.to_le_bytes());
                comments.extend_from_slice(entry.comment);
                comments.push(0);
            }
        }
        data.append(&mut comments);
        let available = u16::try_from(fitting.len() + left).unwrap_or(u16::MAX);
        let status = if left > 0 { MORE_DATA } else { 0 };
        (response_parameters(status, fitting.len() as u16, available), data)
    }
}

/// Decodes the status and entries of a level 1 response. A comment with an invalid pointer is
/// treated as empty.
///
/// # Errors
///
/// Returns [`MalformedSmb`] if the parameters are truncated or `data` holds fewer entries than they
/// specify.
pub(crate) fn decode_response<'a>(
    parameters: &[u8],
    data: &'a [u8],
) -> Result<(u16, impl Iterator<Item = ServerEntry<'a>> + use<'a>), MalformedSmb> {
    let mut reader = SmbReader::new(parameters);
    let status = reader.u16()?;
    let (converter, count) =
        if matches!(status, 0 | MORE_DATA) { (reader.u16()?, reader.u16()?) } else { (0, 0) };
    let fixed = data.as_chunks::<ENTRY_LEN>().0.get(..count.into()).ok_or(MalformedSmb)?;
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
