//! Reassembly of datagrams from fragments, which may be reordered or duplicated.

use super::io::{DatagramDiscarded, FRAGMENT_TIMEOUT};
use crate::machines::wire::datagram::USER_DATA_MAX;
use std::net::SocketAddrV4;
use winstorm_base::SimTime;
use winstorm_wire::ScopeId;

/// The maximum length of a datagram's data section, in bytes. The section holds the source name,
/// the destination name and the user data. Each name takes 35 bytes plus its scope.
const SECTION_MAX: usize = 2 * (35 + ScopeId::LEN_MAX) + USER_DATA_MAX;

/// Partly received datagrams, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Reassembly(Vec<PartialDatagram>);

#[derive(Clone, Debug)]
struct PartialDatagram {
    /// The source address and datagram ID.
    key: (SocketAddrV4, u16),
    until: SimTime,
    section: Vec<Option<u8>>,
}

impl Reassembly {
    /// Adds a fragment of a data section of `length` bytes. Returns the section once it is
    /// complete.
    pub(super) fn add(
        &mut self,
        key: (SocketAddrV4, u16),
        length: u16,
        offset: u16,
        part: &[u8],
        now: SimTime,
    ) -> Result<Option<Vec<u8>>, DatagramDiscarded> {
        let len = usize::from(length);
        let known = self.0.iter().position(|partial| partial.key == key);
        if len > SECTION_MAX || known.is_some_and(|at| self.0[at].section.len() != len) {
            return Err(DatagramDiscarded::BadFragment(length));
        }
        let at = known.unwrap_or_else(|| {
            let until = now + FRAGMENT_TIMEOUT;
            self.0.push(PartialDatagram { key, until, section: vec![None; len] });
            self.0.len() - 1
        });
        let section = &mut self.0[at].section;
        for (slot, byte) in section.iter_mut().skip(usize::from(offset)).zip(part) {
            slot.get_or_insert(*byte);
        }
        let whole: Option<Vec<u8>> = section.iter().copied().collect();
        if whole.is_some() {
            self.0.remove(at);
        }
        Ok(whole)
    }

    /// Discards the datagrams that have timed out and returns their number.
    pub(super) fn expire(&mut self, now: SimTime) -> usize {
        let expired = self.0.partition_point(|partial| partial.until <= now);
        self.0.drain(..expired).count()
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.0.first().map(|partial| partial.until)
    }
}
