//! Names in browser frames, which are NUL-terminated rather than space-padded like NetBIOS names.

use std::fmt;
use winstorm_wire::{NetbiosName, Suffix};

/// The 16-byte name field of an announcement or of a list entry.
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
#[inline]
pub(in crate::machines::wire) fn before_nul(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().position(|&b| b == 0).unwrap_or(bytes.len())]
}

/// Appends `text` and a terminating NUL. The text is cut at any embedded NUL, which would otherwise
/// shift the following fields.
pub(super) fn push_text(text: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(before_nul(text));
    out.push(0);
}

/// Returns a word of 16 equal bytes.
///
/// Name fields are converted as one word rather than byte by byte, because a large run transfers
/// tens of millions of list entries.
#[inline]
const fn repeated(byte: u8) -> u128 {
    u128::from_le_bytes([byte; 16])
}

impl PaddedName {
    /// Creates a name field from the first 16 bytes of `text`, padded with zeros.
    pub fn new(text: &[u8]) -> PaddedName {
        PaddedName(std::array::from_fn(|index| text.get(index).copied().unwrap_or(0)))
    }

    /// Creates a name field from the [base](NetbiosName::base) of `name`.
    pub fn of(name: NetbiosName) -> PaddedName {
        PaddedName::prefix_of(name, name.base().len() as u8)
    }

    /// Creates a name field from the first `len` bytes of `name`. `len` must be less than 16.
    #[inline]
    pub(crate) fn prefix_of(name: NetbiosName, len: u8) -> PaddedName {
        let mask = !(u128::MAX << (8 * (len % 16)));
        PaddedName((u128::from_le_bytes(*name.as_bytes()) & mask).to_le_bytes())
    }

    /// Returns the bytes before the first NUL.
    pub fn text(&self) -> &[u8] {
        before_nul(&self.0)
    }

    /// Converts the field's text to a NetBIOS name, as [`to_netbios_name`] does.
    #[inline]
    pub fn name(&self, suffix: Suffix) -> NetbiosName {
        let word = u128::from_le_bytes(self.0);
        // The lowest bit that is set here is the high bit of the first NUL.
        let nuls = word.wrapping_sub(repeated(1)) & !word & repeated(0x80);
        let text = (nuls.isolate_lowest_one() >> 7).wrapping_sub(1);
        // Adding to the low seven bits of a byte sets its high bit if the byte reaches the bound.
        let at_least = |bound: u8| (word & repeated(0x7F)) + repeated(0x80 - bound);
        let lower_case = at_least(b'a') & !at_least(b'z' + 1) & !word & repeated(0x80);
        let padded = ((word ^ (lower_case >> 2)) & text) | (repeated(b' ') & !text);
        let name = (padded & (u128::MAX >> 8)) | (u128::from(suffix.0) << 120);
        NetbiosName::from_bytes(name.to_le_bytes())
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
        for name in names.into_iter().take(usize::from(u8::MAX)) {
            push_text(name, buffer);
        }
        BackupNames(buffer)
    }

    /// Returns the names in order, without their NULs.
    pub fn iter(&self) -> impl Iterator<Item = &'a [u8]> + Clone + use<'a> {
        self.0.split_inclusive(|&b| b == 0).map(before_nul)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn conversions_by_word_agree_with_conversions_by_byte(
            bytes in prop::array::uniform16(prop_oneof![
                prop::sample::select(&b"\0\x01 `az{A\x80\xE1"[..]),
                any::<u8>(),
            ]),
            len in 0..=16usize,
        ) {
            let field = PaddedName::new(&bytes[..len]);
            let name = to_netbios_name(field.text(), Suffix::SERVER);
            prop_assert_eq!(field.name(Suffix::SERVER), name);
            for name in [name, NetbiosName::from_bytes(field.0)] {
                prop_assert_eq!(PaddedName::of(name), PaddedName::new(name.base()));
            }
        }
    }
}
