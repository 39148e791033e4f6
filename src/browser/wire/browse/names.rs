//! Names in browser frames, which are NUL-terminated rather than space-padded like NetBIOS names.

use std::fmt;
use winstorm_wire::{NetbiosName, Suffix};

/// The 16-byte name field of an announcement.
///
/// XP and later leave stale memory after the NUL, and Samba fills all 16 bytes if the host name is
/// long. Compare [`PaddedName::text`] or [`PaddedName::name`] rather than the raw bytes.
#[derive(Copy, Clone, PartialEq, Eq)]
pub struct PaddedName(pub [u8; 16]);

/// The browser names in a backup list, at most 255.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct BackupNames<'a>(pub(super) &'a [u8]);

/// Converts a name from a frame to a NetBIOS name by taking its first 15 bytes and upper-casing
/// ASCII letters.
#[inline]
pub fn to_netbios_name(text: &[u8], suffix: Suffix) -> NetbiosName {
    let mut bytes = [b' '; 16];
    let len = text.len().min(15);
    bytes[..len].copy_from_slice(&text[..len]);
    bytes.make_ascii_uppercase();
    NetbiosName::from_bytes(bytes).with_suffix(suffix)
}

/// Returns the bytes before the first NUL, or all of `bytes` if there is no NUL.
pub(in crate::wire) fn before_nul(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().position(|&b| b == 0).unwrap_or(bytes.len())]
}

/// Appends `text` and a terminating NUL. The text is cut at any embedded NUL, which would otherwise
/// shift the following fields.
pub(super) fn push_text(text: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(before_nul(text));
    out.push(0);
}

impl PaddedName {
    /// Creates a name field from the first 16 bytes of `text`, padded with zeros.
    pub fn new(text: &[u8]) -> PaddedName {
        let mut bytes = [0; 16];
        bytes.iter_mut().zip(text).for_each(|(to, from)| *to = *from);
        PaddedName(bytes)
    }

    /// Returns the bytes before the first NUL.
    pub fn text(&self) -> &[u8] {
        before_nul(&self.0)
    }

    /// Converts the field to a NetBIOS name with [`to_netbios_name`].
    pub fn name(&self, suffix: Suffix) -> NetbiosName {
        to_netbios_name(self.text(), suffix)
    }
}

impl fmt::Debug for PaddedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_ascii())
    }
}

impl<'a> BackupNames<'a> {
    /// Builds a list from the first 255 of `names`, using `buffer` as storage after clearing it.
    pub fn new<'n>(
        names: impl IntoIterator<Item = &'n [u8]>,
        buffer: &'a mut Vec<u8>,
    ) -> BackupNames<'a> {
        buffer.clear();
        names.into_iter().take(usize::from(u8::MAX)).for_each(|name| push_text(name, buffer));
        BackupNames(buffer)
    }

    /// Returns the names in order, without their NULs.
    pub fn iter(&self) -> impl Iterator<Item = &'a [u8]> + Clone + use<'a> {
        self.0.split_inclusive(|&b| b == 0).map(before_nul)
    }
}
