//! Reassembles one direction of a TCP connection from its segments.

use winstorm_base::SortedMap;

/// The memory overhead of a buffered segment in bytes, in addition to its payload.
const SEGMENT_COST: usize = 96;

/// One direction of a TCP connection that is being reassembled from captured segments.
///
/// Segments that follow a gap are buffered without limit. The caller must bound memory use by
/// checking [`TcpFlow::waiting`].
#[derive(Default, Debug)]
pub struct TcpFlow {
    /// The sequence number of the stream's first byte.
    first: Option<u32>,
    delivered: i64,
    /// Segments that follow a gap, by stream offset.
    early: SortedMap<i64, Vec<u8>>,
    waiting: usize,
}

impl TcpFlow {
    /// Returns `true` if a segment with this sequence number and SYN flag ends the flow by opening
    /// a new connection on the same ports.
    pub(crate) fn is_ended_by(&self, (sequence, syn): (u32, bool)) -> bool {
        syn && self.first != Some(sequence.wrapping_add(1))
    }

    /// Adds a segment with its sequence number and SYN flag.
    pub fn insert(&mut self, (sequence, syn): (u32, bool), payload: &[u8]) {
        if self.is_ended_by((sequence, syn)) {
            *self = TcpFlow::default();
        }
        let sequence = sequence.wrapping_add(syn.into());
        let expected = self.first.get_or_insert(sequence).wrapping_add(self.delivered as u32);
        let at = self.delivered + i64::from(sequence.wrapping_sub(expected).cast_signed());
        if payload.len() > self.early.get(&at).map_or(0, Vec::len) {
            self.waiting += payload.len() + SEGMENT_COST;
            self.waiting -=
                self.early.insert(at, payload.to_vec()).map_or(0, |old| old.len() + SEGMENT_COST);
        }
    }

    /// Returns the new bytes of the next segment, or `None` if a gap precedes it.
    pub fn next_part(&mut self) -> Option<Vec<u8>> {
        let (at, mut bytes) =
            self.early.first_entry().filter(|entry| *entry.key() <= self.delivered)?.remove_entry();
        self.waiting -= bytes.len() + SEGMENT_COST;
        bytes.drain(..bytes.len().min((self.delivered - at) as usize));
        self.delivered += bytes.len() as i64;
        Some(bytes)
    }

    /// Returns the memory in bytes used by the segments buffered after a gap.
    pub fn waiting(&self) -> usize {
        self.waiting
    }

    /// Abandons the first gap and continues the stream after it.
    pub(super) fn skip_gap(&mut self) {
        self.delivered = self.early.first_key_value().map_or(self.delivered, |(at, _)| *at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(flow: &mut TcpFlow, place: (u32, bool), payload: &[u8]) -> Vec<u8> {
        flow.insert(place, payload);
        std::iter::from_fn(|| flow.next_part()).flatten().collect()
    }

    #[test]
    fn a_stream_is_put_together_from_segments_in_any_order() {
        let mut flow = TcpFlow::default();
        add(&mut flow, (u32::MAX - 1, true), b"");
        assert!(add(&mut flow, (2, false), b"def").is_empty() && flow.waiting() > 0);
        assert_eq!(add(&mut flow, (u32::MAX, false), b"abcd"), b"abcdef");
        assert_eq!(add(&mut flow, (4, false), b"fg"), b"g");
        assert!(add(&mut flow, (0, false), b"b").is_empty() && flow.waiting() == 0);
    }
}
