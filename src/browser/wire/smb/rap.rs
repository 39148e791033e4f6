//! NetServerEnum2 and NetServerEnum3 (MS-RAP 2.5.5), which enumerate servers or domains up to 64 KB
//! at a time.

use super::{MalformedSmb, SmbReader, push_words};
use crate::wire::browse::{PaddedName, ServerType, before_nul};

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

/// A server or domain in a browse list. The comment excludes its NUL.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerEntry<'a> {
    /// The server or domain name.
    pub name: PaddedName,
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

/// The response to a list request.
#[derive(Debug)]
pub struct ListResponse {
    has_details: bool,
    /// The maximum length of `data` in bytes.
    buffer: u16,
    pub(crate) parameters: [u8; 8],
    pub(crate) data: Vec<u8>,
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
}

impl ListResponse {
    /// Creates a response to `request` that has no entries.
    pub(crate) fn new(request: &ServerEnum<'_>) -> ListResponse {
        let ServerEnum { has_details, buffer, .. } = *request;
        let parameters = response_parameters(0, 0, 0);
        ListResponse { has_details, buffer, parameters, data: Vec::new() }
    }

    /// Encodes as many of `entries` as fit in the client's buffer, and counts the others.
    pub fn set_entries<'a>(&mut self, entries: impl Iterator<Item = ServerEntry<'a>> + Clone) {
        let (mut rest, mut count, mut len, mut left) = (entries.clone(), 0, 0, 0);
        while let Some(entry) = rest.next() {
            let more =
                if self.has_details { ENTRY_LEN + entry.comment.len() + 1 } else { NAME_LEN };
            if len + more > self.buffer.into() {
                let (least, most) = rest.size_hint();
                left = 1 + if most == Some(least) { least } else { rest.count() };
                break;
            }
            (count, len) = (count + 1, len + more);
        }
        let available = u16::try_from(count + left).unwrap_or(u16::MAX);
        let status = if left > 0 { MORE_DATA } else { 0 };
        self.parameters = response_parameters(status, count as u16, available);
        self.data = vec![0; len];
        if !self.has_details {
            let names = self.data.as_chunks_mut::<NAME_LEN>().0.iter_mut();
            return names.zip(entries).for_each(|(name, entry)| *name = entry.name.0);
        }
        let (fixed, comments) = self.data.split_at_mut(count * ENTRY_LEN);
        let mut comment_at = 0;
        for (fixed, entry) in fixed.as_chunks_mut::<ENTRY_LEN>().0.iter_mut().zip(entries) {
            let pointer = (count * ENTRY_LEN + comment_at) as u32;
            let [name @ .., major, minor, a, b, c, d, e, f, g, h] = fixed;
            (*name, [*major, *minor]) = (entry.name.0, entry.os_version);
            [*a, *b, *c, *d] = entry.server_type.0.to_le_bytes();
            [*e, *f, *g, *h] = pointer.to_le_bytes();
            // Most comments are empty, and even an empty copy is a function call.
            if !entry.comment.is_empty() {
                comments[comment_at..][..entry.comment.len()].copy_from_slice(entry.comment);
            }
            comment_at += entry.comment.len() + 1;
        }
    }
}

/// Returns the number of entries that a response states to be available, including those that did
/// not fit, or 0 if the response does not state it.
pub(crate) fn available_entries(parameters: &[u8]) -> u16 {
    parameters.get(6..).and_then(<[u8]>::first_chunk).map_or(0, |&word| u16::from_le_bytes(word))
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
) -> Result<(u16, impl Iterator<Item = ServerEntry<'a>> + Clone + use<'a>), MalformedSmb> {
    let mut reader = SmbReader::new(parameters);
    let status = reader.u16()?;
    let (converter, count) =
        if matches!(status, 0 | MORE_DATA) { (reader.u16()?, reader.u16()?) } else { (0, 0) };
    let fixed = data.as_chunks::<ENTRY_LEN>().0.get(..count.into()).ok_or(MalformedSmb)?;
    let entries = fixed.iter().map(move |entry| {
        let [name @ .., major, minor, a, b, c, d, low, high, _, _] = *entry;
        let pointer = Some(u16::from_le_bytes([low, high])).filter(|&pointer| pointer != 0);
        let comment =
            pointer.and_then(|pointer| data.get(pointer.wrapping_sub(converter).into()..));
        ServerEntry {
            name: PaddedName(name),
            os_version: [major, minor],
            server_type: ServerType(u32::from_le_bytes([a, b, c, d])),
            comment: before_nul(comment.unwrap_or_default()),
        }
    });
    Ok((status, entries))
}
