//! Names inside frames: texts that end with a NUL, not padded with blanks as NetBIOS names are.

use std::fmt;
use winstorm_wire::{NetbiosName, Suffix};

/// The name field of an announcement. Behind the NUL stands old memory in frames of XP and later, and Samba
/// fills all 16 bytes with a long host name: compare [`PaddedName::text`] or [`PaddedName::name`].
#[derive(Copy, Clone, PartialEq, Eq)]
pub struct PaddedName(pub [u8; 16]);

/// The names of a backup list, at most 255.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct BackupNames<'a>(pub(super) &'a [u8]);

/// The NetBIOS name of a name in a frame: its first 15 bytes, with ASCII letters in upper case.
#[inline]
pub fn name_of(text: &[u8], suffix: Suffix) -> NetbiosName {
    let mut bytes = [b' '; 16];
    let len = text.len().min(15);
    bytes[..len].copy_from_slice(&text[..len]);
    bytes.make_ascii_uppercase();
    NetbiosName::from_bytes(bytes).with_suffix(suffix)
}

/// What stands before the first NUL; all, if there is none.
pub(in crate::wire) fn before_nul(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().position(|&b| b == 0).unwrap_or(bytes.len())]
}

/// Appends a text and its NUL. One that has a NUL of its own ends there, lest it shift what follows.
pub(super) fn push_text(text: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(before_nul(text));
    out.push(0);
}

impl PaddedName {
    /// The first 16 bytes of a text, and zeros behind it.
    pub fn new(text: &[u8]) -> PaddedName {
        let mut bytes = [0; 16];
        bytes.iter_mut().zip(text).for_each(|(to, from)| *to = *from);
        PaddedName(bytes)
    }

    /// What stands before the NUL.
    pub fn text(&self) -> &[u8] {
        before_nul(&self.0)
    }

    /// The NetBIOS name: see [`name_of`].
    pub fn name(&self, suffix: Suffix) -> NetbiosName {
        name_of(self.text(), suffix)
    }
}

impl fmt::Debug for PaddedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_ascii())
    }
}

impl<'a> BackupNames<'a> {
    /// The first 255 of these names, laid out in `room`, which is emptied first.
    pub fn new<'n>(
        names: impl IntoIterator<Item = &'n [u8]>,
        room: &'a mut Vec<u8>,
    ) -> BackupNames<'a> {
        room.clear();
        names.into_iter().take(usize::from(u8::MAX)).for_each(|name| push_text(name, room));
        BackupNames(room)
    }

    /// The names in order.
    pub fn iter(&self) -> impl Iterator<Item = &'a [u8]> + Clone + use<'a> {
        self.0.split_inclusive(|&b| b == 0).map(before_nul)
    }
}
