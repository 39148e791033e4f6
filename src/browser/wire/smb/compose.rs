//! The messages of a session that fetches lists (MS-CIFS 2.2.4). Each is appended as a session message.

use super::{HEADER_LEN, NO_DIALECT, SmbHeader, TREE_CONNECT, push_words};

pub(super) const DIALECT: &[u8] = b"\x02NT LM 0.12\0";
/// In place of a chained command.
const NO_MORE: u16 = 0x00FF;
/// The longest message that a server here takes, as NT has it.
const SERVER_BUFFER: u16 = 4356;
/// No client takes less (MS-CIFS 2.2.4.52.2).
const CLIENT_BUFFER_MIN: u16 = 1024;
const PIPE: &[u8] = b"\\PIPE\\LANMAN\0";
/// NativeOS and NativeLanMan.
const MAKE: &[u8] = b"winstorm\0winstorm\0";

/// Where the bytes of a first block with so many words begin.
const fn bytes_at(words: usize) -> usize {
    HEADER_LEN + 1 + 2 * words + 2
}

/// A message without words and bytes: an error, a tree disconnect.
pub fn bare(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[], &[])], out);
}

/// Offers the one dialect.
pub fn negotiate(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[], &[DIALECT])], out);
}

/// Accepts the dialect at this place, or none.
pub fn negotiated(header: SmbHeader, dialect: Option<u16>, out: &mut Vec<u8>) {
    let Some(dialect) = dialect else { return header.encode(&[(&[NO_DIALECT], &[])], out) };
    // Nobody's password is checked, and so none should be sent: share level security, with no challenge.
    let mut fields = Vec::from(dialect.to_le_bytes());
    fields.push(0);
    // Requests at once, circuits, the buffer; then raw size, key, capabilities, time and zone, all 0.
    push_words(&[2, 1, SERVER_BUFFER], &mut fields);
    fields.resize(34, 0);
    let words = Vec::from_iter(fields.as_chunks().0.iter().map(|&pair| u16::from_le_bytes(pair)));
    // No domain, in two bytes: Samba reads it as Unicode whatever the header says.
    header.encode(&[(&words, &[b"\0\0"])], out);
}

/// Logs on without name and password.
pub fn session_setup(header: SmbHeader, out: &mut Vec<u8>) {
    // Circuit 1: a 0 would make Windows drop this host's other sessions.
    header
        .encode(&[(&[NO_MORE, 0, u16::MAX, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0], &[b"\0\0", MAKE])], out);
}

const IPC_CONNECTED: (&[u16], &[&[u8]]) = (&[NO_MORE, 0, 0], &[b"IPC\0\0"]);

/// Admits a guest, and connects its tree if that was asked for in the same message.
pub fn session_stands(header: SmbHeader, with_tree: bool, out: &mut Vec<u8>) {
    let (bytes, next) = ([MAKE, b"\0"], (bytes_at(3) + MAKE.len() + 1) as u16);
    match with_tree {
        true => header.encode(&[(&[TREE_CONNECT.into(), next, 1], &bytes), IPC_CONNECTED], out),
        false => header.encode(&[(&[NO_MORE, 0, 1], &bytes)], out),
    }
}

/// Asks for `IPC$` of a server.
pub fn tree_connect(header: SmbHeader, server: &[u8], out: &mut Vec<u8>) {
    header.encode(&[(&[NO_MORE, 0, 0, 1], &[b"\0\\\\", server, b"\\IPC$\0IPC\0"])], out);
}

/// Grants it.
pub fn tree_connected(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[IPC_CONNECTED], out);
}

/// Answers a log-off.
pub fn logged_off(header: SmbHeader, out: &mut Vec<u8>) {
    header.encode(&[(&[NO_MORE, 0], &[])], out);
}

/// A call of the Remote Administration Protocol.
pub fn transaction(header: SmbHeader, parameters: &[u8], out: &mut Vec<u8>) {
    let (count, at) = (parameters.len() as u16, (bytes_at(14) + PIPE.len()) as u16);
    header.encode(
        &[(
            &[count, 0, 8, u16::MAX, 0, 0, 0, 0, 0, count, at, 0, at + count, 0],
            &[PIPE, parameters],
        )],
        out,
    );
}

/// Its answer, in as many messages as the client's buffer makes necessary.
pub fn transaction_answer(
    header: SmbHeader,
    parameters: &[u8; 8],
    data: &[u8],
    buffer: u16,
    out: &mut Vec<u8>,
) {
    let at = bytes_at(10) as u16 + 1;
    let room = usize::from(buffer.max(CLIENT_BUFFER_MIN) - at - 8);
    for done in (0..data.len().max(1)).step_by(room) {
        let share = &data[done..data.len().min(done + room)];
        let count = if done == 0 { 8 } else { 0 };
        let words = [
            8,
            data.len() as u16,
            0,
            count,
            at,
            8 - count,
            share.len() as u16,
            at + count,
            done as u16,
            0,
        ];
        header.encode(&[(&words, &[b"\0", &parameters[..count.into()], share])], out);
    }
}
