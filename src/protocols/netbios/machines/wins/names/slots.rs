//! Record storage for a name table: private numbered slots, or a pool shared by all servers in a
//! simulation.
//!
//! Servers that share a [`RecordPool`](super::RecordPool) store only a reference and a time stamp
//! per record: 16 bytes instead of 80.
//!
//! Guarantee: a table returns exactly what was stored in it, regardless of what other tables do.
//! The two kinds of storage differ only in memory use.

use super::pool::{RecordHandle, SharedRecords};
use crate::machines::wins::record::NameRecord;
use std::borrow::Cow;
use winstorm_wire::{NetbiosName, ScopeId};

/// The number of slots allocated together. Allocating in chunks lets the table grow by at most 80
/// KB at a time, without moving its existing records.
const SLOTS_PER_CHUNK: usize = 1024;

/// The slots of one table.
#[derive(Clone, Debug)]
pub(super) enum RecordSlots {
    Plain(Vec<Vec<Option<NameRecord>>>),
    Shared(Vec<Vec<Option<RecordHandle>>>, SharedRecords),
}

impl Default for RecordSlots {
    fn default() -> RecordSlots {
        RecordSlots::Plain(Vec::new())
    }
}

impl RecordSlots {
    /// Returns `true` if `slot` exists and holds a record.
    pub(super) fn is_occupied(&self, slot: usize) -> bool {
        let chunk = slot / SLOTS_PER_CHUNK;
        let index = slot % SLOTS_PER_CHUNK;
        match self {
            RecordSlots::Plain(all) => {
                all.get(chunk).and_then(|slots| slots.get(index)).is_some_and(Option::is_some)
            }
            RecordSlots::Shared(all, _) => {
                all.get(chunk).and_then(|slots| slots.get(index)).is_some_and(Option::is_some)
            }
        }
    }

    /// Returns the record in `slot`, which must be occupied.
    #[inline]
    pub(super) fn get(&self, slot: u32) -> Cow<'_, NameRecord> {
        match self {
            RecordSlots::Plain(all) => Cow::Borrowed(filled(all, slot)),
            RecordSlots::Shared(all, records) => records.get(filled(all, slot)),
        }
    }

    /// Returns the record in `slot` without copying it. If the record is shared between tables, its
    /// time stamps may be those of another server, so do not rely on them.
    #[inline]
    pub(super) fn unstamped(&self, slot: u32) -> &NameRecord {
        match self {
            RecordSlots::Plain(all) => filled(all, slot),
            RecordSlots::Shared(all, records) => records.unstamped(filled(all, slot)),
        }
    }

    /// Returns `true` if `slot` holds the record for `name` in `scope`.
    #[inline]
    pub(super) fn is_named(&self, slot: u32, name: &NetbiosName, scope: &ScopeId) -> bool {
        let record = self.unstamped(slot);
        record.name == *name && record.scope == *scope
    }

    /// Stores `new` in `slot`, or empties the slot if `new` is `None`, and returns the previous
    /// content. `slot` must be an existing slot or the one just past the end.
    #[inline]
    pub(super) fn replace(&mut self, slot: u32, new: Option<NameRecord>) -> Option<NameRecord> {
        match self {
            RecordSlots::Plain(all) => std::mem::replace(slot_mut(all, slot), new),
            RecordSlots::Shared(all, records) => match (slot_mut(all, slot), new) {
                (Some(handle), Some(new)) => Some(records.replace(handle, new)),
                (place, None) => place.take().map(|handle| records.remove(handle)),
                (place @ None, Some(new)) => {
                    *place = Some(records.insert(new));
                    None
                }
            },
        }
    }
}

#[inline]
fn filled<T>(all: &[Vec<Option<T>>], slot: u32) -> &T {
    all[slot as usize / SLOTS_PER_CHUNK][slot as usize % SLOTS_PER_CHUNK]
        .as_ref()
        .expect("an indexed slot is filled")
}

#[inline]
fn slot_mut<T>(all: &mut Vec<Vec<Option<T>>>, slot: u32) -> &mut Option<T> {
    let chunk = slot as usize / SLOTS_PER_CHUNK;
    let at = slot as usize % SLOTS_PER_CHUNK;
    if chunk == all.len() {
        // The first chunk grows on demand, because most servers in a simulation hold few names.
        all.push(Vec::with_capacity(if chunk == 0 { 0 } else { SLOTS_PER_CHUNK }));
    }
    if at == all[chunk].len() {
        all[chunk].push(None);
    }
    &mut all[chunk][at]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wins::tests::{host, unique_record};
    use crate::machines::wins::{Member, NameKind, NameTable, RecordPool};
    use proptest::prelude::*;
    use winstorm_base::WallTime;

    fn record(name: u8, version: u64, stamp: u64, members: &[(u8, u64)]) -> NameRecord {
        let base = unique_record(&format!("PC{name}"), version);
        let owner = base.owner;
        let member = |&(n, stamp): &(u8, u64)| Member::new(host(n), owner, WallTime(stamp));
        let members = members.iter().map(member).collect();
        NameRecord { kind: NameKind::Multihomed, stamp: WallTime(stamp), members, ..base }
    }

    proptest! {
        /// Tables that share a record pool hold the same records as tables that do not. The test
        /// uses only a few names, versions and time stamps, so that nearly identical records often
        /// meet in the pool.
        #[test]
        fn tables_that_share_hold_what_plain_ones_hold(steps in prop::collection::vec(
            (0..3usize, 0..2u8, 0..3u64, 0..3u64, prop::collection::vec((0..2u8, 1..3u64), 0..3)),
            1..100,
        )) {
            let pool = RecordPool::default();
            let mut pairs =
                [(); 3].map(|()| [NameTable::default(), NameTable::default().sharing(&pool)]);
            for (server, name, version, stamp, members) in steps {
                let new = record(name, version * 20, stamp, &members);
                let [plain, shared] = pairs[server].each_mut().map(|table| match stamp {
                    0 => table.remove(&new.name, &new.scope),
                    _ => table.put(new.clone()),
                });
                prop_assert_eq!(plain, shared);
                for [plain, shared] in &pairs {
                    prop_assert!(plain.iter().eq(shared.iter()));
                    prop_assert!(plain.expired(None, WallTime(1)).eq(shared.expired(None, WallTime(1))));
                }
            }
        }
    }
}
