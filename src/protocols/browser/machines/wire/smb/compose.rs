//! The SMB messages of a session that fetches browse lists (MS-CIFS 2.2.4). Each function appends a
//! NetBIOS session message.

use super::{HEADER_LEN, NO_DIALECT, SmbHeader, TREE_CONNECT, push_words};

pub(super) const DIALECT: &[u8] = b"\x02NT LM 0.12\0";
/// The AndX command value which indicates that no chained command follows.
const NO_ANDX_COMMAND: u16 = 0x00FF;
/// The maximum message size in bytes that the server accepts, as in NT.
const SERVER_BUFFER: u16 = 4356;
/// The smallest message size in bytes that every client accepts (MS-CIFS 2.2.4.52.2).
const CLIENT_BUFFER_MIN: u16 = 1024;
const PIPE: &[u8] = b"\\PIPE\\LANMAN\0";
/// The NativeOS and NativeLanMan strings.
const NATIVE_NAMES: &[u8] = b"winstorm\0winstorm\0";

/// Returns the offset from the start of an SMB message to its data bytes, given that the message
/// has `words` parameter words.
const fn data_offset(words: usize) -> usize {
    HEADER_LEN + 1 + 2 * words + 2
}

/// Appends a message without words or bytes, such as an error response or a tree disconnect.
pub(crate) fn empty_message(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[], &[])], out);
}

/// Appends a negotiate request that offers only NT LM 0.12.
pub(crate) fn negotiate(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[], &[DIALECT])], out);
}

/// Appends a negotiate response that accepts the dialect at this index, or rejects all dialects if
/// `None`.
pub(crate) fn negotiate_response(header: SmbHeader, dialect: Option<u16>, out: &mut Vec<u8>) {
    let Some(dialect) = dialect else { return header.encode(&[(&[NO_DIALECT], &[])], out) };
    // Passwords are never checked, so clients should send none: use share-level security without a
    // challenge.
    let mut fields = Vec::from(dialect.to_le_bytes());
    fields.push(0);
    // Maximum outstanding requests, virtual circuits and buffer size. Raw size, session key,
    // capabilities, time and time zone are all 0.
    push_words(&[2, 1, SERVER_BUFFER], &mut fields);
    fields.resize(34, 0);
    let words = Vec::from_iter(fields.as_chunks().0.iter().map(|&pair| u16::from_le_bytes(pair)));
    // The empty domain name takes two bytes, because Samba reads it as Unicode regardless of the
    // header.
    header.encode(&[(&words, &[b"\0\0"])], out);
}

/// Appends an anonymous session setup request.
pub(crate) fn session_setup(header: SmbHeader, out: &mut Vec<u8>) {
    // Use virtual circuit 1, because 0 would make Windows drop this host's other sessions.
    let words = [NO_ANDX_COMMAND, 0, u16::MAX, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0];
    header.encode(&[(&words, &[b"\0\0", NATIVE_NAMES])], out);
}

const IPC_CONNECTED: (&[u16], &[&[u8]]) = (&[NO_ANDX_COMMAND, 0, 0], &[b"IPC\0\0"]);

/// Appends a session setup response that admits a guest. If `with_tree` is set, also answers a
/// chained tree connect.
pub(crate) fn session_setup_response(header: SmbHeader, with_tree: bool, out: &mut Vec<u8>) {
    let bytes = [NATIVE_NAMES, b"\0"];
    let next = (data_offset(3) + NATIVE_NAMES.len() + 1) as u16;
    if with_tree {
        header.encode(&[(&[TREE_CONNECT.into(), next, 1], &bytes), IPC_CONNECTED], out)
    } else {
        header.encode(&[(&[NO_ANDX_COMMAND, 0, 1], &bytes)], out)
    }
}

/// Appends a tree connect request for the `IPC$` share of `server`.
pub(crate) fn tree_connect(header: SmbHeader, server: &[u8], out: &mut Vec<u8>) {
    header.encode(&[(&[NO_ANDX_COMMAND, 0, 0, 1], &[b"\0\\\\", server, b"\\IPC$\0IPC\0"])], out);
}

/// Appends a successful tree connect response.
pub(crate) fn tree_connect_response(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[IPC_CONNECTED], out);
}

/// Appends a logoff response.
pub(crate) fn logoff_response(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[NO_ANDX_COMMAND, 0], &[])], out);
}

/// Appends a transaction request that carries a Remote Administration Protocol call.
pub fn transaction(header: SmbHeader, parameters: &[u8], out: &mut Vec<u8>) {
    let count = parameters.len() as u16;
    let at = (data_offset(14) + PIPE.len()) as u16;
    let words = [count, 0, 8, u16::MAX, 0, 0, 0, 0, 0, count, at, 0, at + count, 0];
    header.encode(&[(&words, &[PIPE, parameters])], out);
}

/// Appends a transaction response, split into messages that fit the client's `buffer` size in
/// bytes.
pub(crate) fn transaction_response(
    header: SmbHeader,
    parameters: &[u8; 8],
    data: &[u8],
    buffer: u16,
    out: &mut Vec<u8>,
) {
    let at = data_offset(10) as u16 + 1;
    let fragment_max = usize::from(buffer.max(CLIENT_BUFFER_MIN) - at - 8);
    out.reserve(data.len() + (data.len() / fragment_max + 1) * usize::from(at + 12));
    for done in (0..data.len().max(1)).step_by(fragment_max) {
        let fragment = &data[done..data.len().min(done + fragment_max)];
        let count = if done == 0 { 8 } else { 0 };
        let total = data.len() as u16;
        let len = fragment.len() as u16;
        // The two totals, then count, offset and displacement of the parameters and of the data.
        let words = [8, total, 0, count, at, 8 - count, len, at + count, done as u16, 0];
        header.encode(&[(&words, &[b"\0", &parameters[..count.into()], fragment])], out);
    }
}
