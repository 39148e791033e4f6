//! Announcements by which WINS servers discover each other (MS-WINSRA 2.2.1), multicast to UDP port
//! 42.
//!
//! | offset | size | field |
//! | --- | --- | --- |
//! | 0 | 4 | signature, little-endian: 0000ABCD, accepted up to 0000ABCF |
//! | 4 | 4 | opcode, little-endian: 0 if the server is up, otherwise it is shutting down |
//! | 8 | 4n | the server's addresses, big-endian, terminated by 0.0.0.0 |
//!
//! Only the addresses are big-endian. A truncated last address and any bytes after the terminator
//! are ignored, so re-encoding a decoded announcement may yield fewer bytes.

use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::LittleEndian;

/// The multicast group to which announcements are sent.
pub const GROUP: Ipv4Addr = Ipv4Addr::new(224, 0, 1, 24);
/// The UDP port to which announcements are sent.
pub const PORT: u16 = 42;
/// The signature written in outgoing announcements.
pub const SIGNATURE: u32 = 0xABCD;
/// The highest signature that is accepted.
pub(crate) const SIGNATURE_MAX: u32 = 0xABCF;
/// Maximum number of addresses in one server's announcement. The limit exceeds the number of
/// adapters that a host has.
pub const ADDRESSES_MAX: usize = 25;

/// A WINS server's announcement that it is up or shutting down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Announcement {
    /// `true` if the server is up, `false` if it is shutting down.
    pub up: bool,
    /// The server's addresses, at most [`ADDRESSES_MAX`].
    pub addresses: Vec<Ipv4Addr>,
}

/// An error from decoding a discovery announcement.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DiscoveryError {
    /// The input is too short to hold the signature and opcode.
    #[error("an announcement needs at least 8 bytes, but only {0} were received")]
    Truncated(usize),
    /// The signature is outside the accepted range.
    #[error("{0:#010x} is not a valid announcement signature")]
    Signature(u32),
}

impl Announcement {
    /// Decodes an announcement.
    ///
    /// # Errors
    ///
    /// Returns a [`DiscoveryError`] if `bytes` is shorter than 8 bytes or has an invalid signature.
    pub fn decode(bytes: &[u8]) -> Result<Announcement, DiscoveryError> {
        let mut reader = LittleEndian::new(bytes);
        let (Ok(signature), Ok(opcode)) = (reader.u32(), reader.u32()) else {
            return Err(DiscoveryError::Truncated(bytes.len()));
        };
        if !(SIGNATURE..=SIGNATURE_MAX).contains(&signature) {
            return Err(DiscoveryError::Signature(signature));
        }
        let addresses = std::iter::from_fn(|| reader.ipv4().ok())
            .take_while(|address| !address.is_unspecified())
            .take(ADDRESSES_MAX)
            .collect();
        Ok(Announcement { up: opcode == 0, addresses })
    }

    /// Appends the encoded announcement to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&SIGNATURE.to_le_bytes());
        out.extend_from_slice(&u32::from(!self.up).to_le_bytes());
        for address in self.addresses.iter().take(ADDRESSES_MAX) {
            out.extend_from_slice(&address.octets());
        }
        out.extend_from_slice(&Ipv4Addr::UNSPECIFIED.octets());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // rule: repl-wire/discovery-signature, repl-wire/discovery-opcode, repl-wire/discovery-list
    #[test]
    fn announcements_are_little_endian_but_for_their_addresses() {
        let announcement = Announcement {
            up: false,
            addresses: vec![Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 1, 2, 3)],
        };
        let mut bytes = Vec::new();
        announcement.encode(&mut bytes);
        let golden = [0xCD, 0xAB, 0, 0, 1, 0, 0, 0, 10, 0, 0, 1, 10, 1, 2, 3, 0, 0, 0, 0];
        assert_eq!(bytes, golden);
        assert_eq!(Announcement::decode(&bytes), Ok(announcement));
    }

    // rule: repl-wire/discovery-signature, repl-wire/discovery-opcode, repl-wire/discovery-list
    #[test]
    fn malformed_announcements_are_handled_as_in_windows() {
        let base = [0xCD, 0xAB, 0, 0, 0, 0, 0, 0, 10, 0, 0, 1];
        let of = |bytes: &[u8]| Announcement::decode(bytes);
        let one = |up| Ok(Announcement { up, addresses: vec![Ipv4Addr::new(10, 0, 0, 1)] });
        assert_eq!(of(&base), one(true), "no end mark");
        for signature in 0xCD..=0xCF {
            let mut bytes = base;
            bytes[0] = signature;
            assert_eq!(of(&bytes), one(true));
        }
        for wrong in [0xCC, 0xD0] {
            let mut bytes = base;
            bytes[0] = wrong;
            let signature = u32::from_le_bytes([wrong, 0xAB, 0, 0]);
            assert_eq!(of(&bytes), Err(DiscoveryError::Signature(signature)));
        }
        let mut down = base;
        down[7] = 0x80;
        assert_eq!(of(&down), one(false), "any opcode but 0 is down");
        let trailing = [&base[..], &[0, 0, 0, 0, 10, 0, 0, 9]].concat();
        assert_eq!(of(&trailing), one(true), "what follows the end mark is ignored");
        assert_eq!(of(&[&base[..], &[10, 0, 0]].concat()), one(true), "a partial entry too");
        for len in 0..8 {
            assert_eq!(of(&base[..len]), Err(DiscoveryError::Truncated(len)));
        }
        let many = [&base[..], &[9; 4 * 100]].concat();
        assert_eq!(of(&many).unwrap().addresses.len(), ADDRESSES_MAX);
    }
}
