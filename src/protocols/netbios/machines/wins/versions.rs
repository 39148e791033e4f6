//! The version counter, which survives power cuts.
//!
//! Versions are reserved in blocks. The end of a block is written to the store, and its versions
//! are used only once that write is durable. After a restart the counter starts above the last
//! reservation, so versions lost in a power cut are never reused. The resulting gap is not an error
//! (MS-WINSRA 3.1.1.2).

use super::record::VersionId;

/// The minimum size of a block of version IDs that a server reserves in its database. The server
/// reserves the next block once half of the current one is used.
///
/// Half a block must last for one commit, even with a full queue of 25,000 requests (Q154410). A
/// large block costs little: each restart skips one block, but there are 2^64 possible versions.
pub const VERSION_RESERVE: u64 = 65_536;

/// An allocator of version ids.
#[derive(Clone, Debug, Default)]
pub(super) struct VersionCounter {
    last: VersionId,
    durable_reserve: VersionId,
    pending_reserve: Option<PendingReserve>,
}

/// A reservation of version IDs that is still being written to disk.
#[derive(Copy, Clone, Debug)]
struct PendingReserve {
    /// The last version in the reserved block.
    upto: VersionId,
    /// The sequence number of the write.
    ticket: u64,
}

impl VersionCounter {
    /// Creates a counter that continues after `last`, with nothing reserved.
    pub(super) fn after(last: VersionId) -> VersionCounter {
        VersionCounter { last, durable_reserve: last, pending_reserve: None }
    }

    /// Returns the last version assigned.
    pub(super) fn last(&self) -> VersionId {
        self.last
    }

    /// Assigns the next version ID. Returns `None` if all the versions reserved on disk have been
    /// used.
    #[inline]
    pub(crate) fn assign(&mut self) -> Option<VersionId> {
        if self.last >= self.durable_reserve {
            return None;
        }
        self.last = self.last.next();
        Some(self.last)
    }

    /// Returns the number of versions that can be assigned now.
    #[inline]
    pub(super) fn available(&self) -> u64 {
        self.durable_reserve.0.saturating_sub(self.last.0)
    }

    /// Returns the highest version ID to reserve next, or `None` if no new reservation is needed
    /// yet.
    ///
    /// Version IDs are reserved in blocks, whose size grows with `records`, the number of records
    /// in the database. A commit can be slow in a large database, because after a large pull it
    /// writes every page. A larger block lets the server keep answering clients during such a
    /// commit.
    #[inline]
    pub(crate) fn next_reservation(&self, records: usize) -> Option<VersionId> {
        let block = VERSION_RESERVE.max(2 * records as u64);
        let due = self.pending_reserve.is_none() && self.available() <= block / 2;
        due.then_some(VersionId(self.last.0.saturating_add(block)))
    }

    /// Records that a reservation of the versions up to `reserve` was submitted to the database.
    /// `ticket` is the sequence number of that write.
    pub(crate) fn reservation_requested(&mut self, reserve: VersionId, ticket: u64) {
        self.pending_reserve = Some(PendingReserve { upto: reserve, ticket });
    }

    /// Records that all writes up to `ticket` are durable.
    pub(crate) fn on_durable(&mut self, ticket: u64) {
        if let Some(pending) = self.pending_reserve.take_if(|pending| ticket >= pending.ticket) {
            self.durable_reserve = pending.upto.max(self.durable_reserve);
        }
    }

    /// Raises the counter so that the next version is above `seen`. Returns `true` if the counter
    /// changed.
    ///
    /// This is needed when a partner knows of higher versions from this server than the server
    /// itself does (event 4295).
    pub(crate) fn raise(&mut self, seen: VersionId) -> bool {
        let raised = seen > self.last;
        self.last = self.last.max(seen);
        raised
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_handed_out_before_the_reserve_is_durable() {
        let mut counter = VersionCounter::after(VersionId(7));
        let reserve = counter.next_reservation(0).unwrap();
        assert_eq!(reserve, VersionId(7 + VERSION_RESERVE));
        counter.reservation_requested(reserve, 3);
        assert_eq!(counter.assign(), None);
        counter.on_durable(2);
        assert_eq!(counter.assign(), None);
        counter.on_durable(3);
        assert_eq!(counter.assign(), Some(VersionId(8)));
    }

    #[test]
    fn the_next_block_is_asked_for_at_half_and_the_counter_stops_at_the_end() {
        let mut counter = VersionCounter::after(VersionId(0));
        counter.reservation_requested(counter.next_reservation(0).unwrap(), 1);
        counter.on_durable(1);
        for n in 1..=VERSION_RESERVE {
            assert_eq!(counter.next_reservation(0).is_some(), n > VERSION_RESERVE / 2, "at {n}");
            assert_eq!(counter.assign(), Some(VersionId(n)));
        }
        assert_eq!(counter.assign(), None);
    }

    #[test]
    fn a_large_database_reserves_a_version_for_each_record() {
        let mut counter = VersionCounter::after(VersionId(0));
        counter.reservation_requested(counter.next_reservation(0).unwrap(), 1);
        counter.on_durable(1);
        assert_eq!(counter.next_reservation(65_535), None);
        assert_eq!(counter.next_reservation(65_536), Some(VersionId(131_072)));
    }

    #[test]
    fn a_raised_counter_never_uses_unreserved_versions() {
        let mut counter = VersionCounter::after(VersionId(0));
        counter.reservation_requested(VersionId(10), 1);
        counter.on_durable(1);
        assert!(counter.raise(VersionId(500)) && !counter.raise(VersionId(4)));
        assert_eq!(counter.assign(), None);
        assert_eq!(counter.next_reservation(0), Some(VersionId(500 + VERSION_RESERVE)));
    }
}
