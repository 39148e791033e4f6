//! NetServerEnum2 and NetServerEnum3 (MS-RAP 2.5.5), which enumerate servers or domains up to 64 KB
//! at a time.

use super::{MalformedSmb, SmbReader, push_words};
use crate::machines::wire::browse::{PaddedName, ServerType, before_nul};
use std::ops::Range;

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
/// The maximum length in bytes of a received comment.
const COMMENT_MAX: usize = 255;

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
        let call = reader.u16()?;
        let shape = text(reader)?;
        let _data_descriptor = text(reader)?;
        let level = reader.u16()?;
        let buffer = reader.u16()?;
        let types = ServerType(reader.u32()?);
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
    pub fn set_entries<'a>(&mut self, mut entries: impl Iterator<Item = ServerEntry<'a>>) {
        let buffer = usize::from(self.buffer);
        let (count, is_complete);
        if self.has_details {
            (self.data, count, is_complete) = encode_entries(&mut entries, buffer);
        } else {
            let names = entries.by_ref().take(buffer / NAME_LEN).map(|entry| entry.name.0);
            self.data = Vec::from_iter(names).into_flattened();
            count = self.data.len() / NAME_LEN;
            is_complete = entries.next().is_none();
        }
        let left = match entries.size_hint() {
            _ if is_complete => 0,
            (least, most) if most == Some(least) => 1 + least,
            _ => 1 + entries.count(),
        };
        let available = u16::try_from(count + left).unwrap_or(u16::MAX);
        let status = if is_complete { 0 } else { MORE_DATA };
        self.parameters = response_parameters(status, count as u16, available);
    }
}

/// Encodes level 1 entries until one does not fit in `buffer` bytes. Returns the data, the number
/// of entries in it, and whether all entries fit.
fn encode_entries<'a>(
    entries: &mut impl Iterator<Item = ServerEntry<'a>>,
    buffer: usize,
) -> (Vec<u8>, usize, bool) {
    let (_, upper_bound) = entries.size_hint();
    let most = upper_bound.unwrap_or(0).min(buffer / (ENTRY_LEN + 1));
    // The spare capacity is for the NULs that end the comments.
    let mut fixed = Vec::<[u8; ENTRY_LEN]>::with_capacity(most + most.div_ceil(ENTRY_LEN));
    let mut comments = Vec::new();
    let mut comments_len = 0;
    let mut is_complete = true;
    for entry in entries {
        let comment_end = comments_len + entry.comment.len() + 1;
        if (fixed.len() + 1) * ENTRY_LEN + comment_end > buffer {
            is_complete = false;
            break;
        }
        let mut bytes = [0; ENTRY_LEN];
        let [name @ .., major, minor, a, b, c, d, low, high, _, _] = &mut bytes;
        *name = entry.name.0;
        [*major, *minor] = entry.os_version;
        [*a, *b, *c, *d] = entry.server_type.0.to_le_bytes();
        [*low, *high] = (comments_len as u16).to_le_bytes();
        fixed.push(bytes);
        // Most comments are empty, and even an empty copy is a function call.
        if !entry.comment.is_empty() {
            comments.resize(comments_len, 0);
            comments.extend_from_slice(entry.comment);
        }
        comments_len = comment_end;
    }
    // The comments follow the last entry, so their pointers are known only now.
    let count = fixed.len();
    let comments_at = fixed.len() * ENTRY_LEN;
    for [.., low, high, _, _] in &mut fixed {
        [*low, *high] = (u16::from_le_bytes([*low, *high]) + comments_at as u16).to_le_bytes();
    }
    let mut data = fixed.into_flattened();
    data.extend_from_slice(&comments);
    data.resize(comments_at + comments_len, 0);
    (data, count, is_complete)
}

/// The entries of a level 1 response. They stay in the bytes that were received, because a list has
/// thousands of entries and is read at most once.
#[derive(Clone, Debug)]
pub(crate) struct ResponseEntries {
    data: Vec<u8>,
    /// The amount by which a comment pointer exceeds the comment's offset in `data`.
    converter: u16,
    /// The indices of the entries in `data`.
    indices: Range<usize>,
}

impl ResponseEntries {
    /// Decodes the status and entries of a response.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedSmb`] if the parameters are truncated or `data` holds fewer entries than
    /// they specify.
    pub(crate) fn decode(parameters: &[u8], data: Vec<u8>) -> Result<(u16, Self), MalformedSmb> {
        let mut reader = SmbReader::new(parameters);
        let status = reader.u16()?;
        let (converter, count) =
            if matches!(status, 0 | MORE_DATA) { (reader.u16()?, reader.u16()?) } else { (0, 0) };
        if data.len() < usize::from(count) * ENTRY_LEN {
            return Err(MalformedSmb);
        }
        Ok((status, ResponseEntries { data, converter, indices: 0..count.into() }))
    }

    /// Takes and encodes as many of `entries` as are certain to fit in one response. Returns `None`
    /// if there are none.
    pub(crate) fn take_from<'a>(
        entries: &mut dyn Iterator<Item = ServerEntry<'a>>,
    ) -> Option<ResponseEntries> {
        let buffer = usize::from(u16::MAX);
        let mut taken = entries.take(buffer / (ENTRY_LEN + COMMENT_MAX + 1)).map(|entry| {
            ServerEntry { comment: &entry.comment[..entry.comment.len().min(COMMENT_MAX)], ..entry }
        });
        let (data, count, _) = encode_entries(&mut taken, buffer);
        (count > 0).then_some(ResponseEntries { data, converter: 0, indices: 0..count })
    }

    /// Removes the leading entries that have the given name.
    pub(crate) fn skip_named(&mut self, name: PaddedName) {
        self.indices.start +=
            self.iter().take_while(|entry| entry.name.text() == name.text()).count();
    }

    /// Returns the number of entries.
    pub(crate) fn len(&self) -> usize {
        self.indices.len()
    }

    /// Returns the entries in the order received.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = ServerEntry<'_>> {
        (0..self.len()).map(|index| self.get(index))
    }

    /// Returns the entry at `index`. A comment with an invalid pointer is treated as empty, and a
    /// long one is truncated to 255 bytes.
    #[inline]
    pub(crate) fn get(&self, index: usize) -> ServerEntry<'_> {
        let entry = &self.data.as_chunks::<ENTRY_LEN>().0[self.indices.start + index];
        let [name @ .., major, minor, a, b, c, d, low, high, _, _] = *entry;
        let pointer = u16::from_le_bytes([low, high]);
        let comment = match self.data.get(pointer.wrapping_sub(self.converter).into()..) {
            Some(text @ [1..=255, ..]) if pointer != 0 => {
                before_nul(&text[..text.len().min(COMMENT_MAX)])
            }
            _ => &[],
        };
        ServerEntry {
            name: PaddedName(name),
            os_version: [major, minor],
            server_type: ServerType(u32::from_le_bytes([a, b, c, d])),
            comment,
        }
    }
}
