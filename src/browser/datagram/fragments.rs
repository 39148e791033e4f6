//! Putting a datagram together from its fragments, in whatever order and however often they come.

use super::io::{DatagramDiscarded, FRAGMENT_TIMEOUT};
use crate::wire::datagram::USER_DATA_MAX;
use std::net::SocketAddrV4;
use winstorm_base::SimTime;
use winstorm_wire::ScopeId;

/// Datagrams that are put together at a time. With one more the oldest is given up.
pub(super) const UNFINISHED_MAX: usize = 64;
/// The longest data section: two names of 35 bytes and a scope each, and the user's data.
const SECTION_MAX: usize = 2 * (35 + ScopeId::LEN_MAX) + USER_DATA_MAX;

/// The datagrams of which a part has come, the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Reassembly(Vec<PartialDatagram>);

#[derive(Clone, Debug)]
struct PartialDatagram {
    /// Source and id.
    key: (SocketAddrV4, u16),
    until: SimTime,
    section: Vec<Option<u8>>,
}

impl Reassembly {
    /// Takes a part of a data section of `length` bytes; gives the section when nothing is missing.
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
        for (place, byte) in section.iter_mut().skip(usize::from(offset)).zip(part) {
            place.get_or_insert(*byte);
        }
        let whole: Option<Vec<u8>> = section.iter().copied().collect();
        if whole.is_some() {
            self.0.remove(at);
        } else if self.0.len() > UNFINISHED_MAX {
            self.0.remove(0);
            return Err(DatagramDiscarded::Incomplete);
        }
        Ok(whole)
    }

    /// Gives up those whose time is over, and counts them.
    pub(super) fn expire(&mut self, now: SimTime) -> usize {
        let over = self.0.partition_point(|partial| partial.until <= now);
        self.0.drain(..over).count()
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.0.first().map(|partial| partial.until)
    }
}
