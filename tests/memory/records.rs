//! Checks the total memory per record of a simulated WINS server: name table, indexes, the database
//! on the simulated disk, and anything else that grows. `benches/wins.rs` reports the same for a
//! million records.

use crate::storm::{Storm, StormRequest};
use crate::{counting, exclusive};

/// Maximum number of bytes per record with one address.
const RECORD_BYTES_MAX: i64 = 400;
/// Maximum number of bytes per member of a 25-member group, including commit buffers.
const MEMBER_BYTES_MAX: i64 = 300;

#[test]
#[ignore = "needs 60,000 records to amortize fixed costs"]
fn a_record_costs_less_than_400_bytes_all_in() {
    const RECORDS: u32 = 60_000;
    let _turn = exclusive();
    let before = counting::live();
    let mut storm = Storm::new();
    storm.send(StormRequest::Register, 0, RECORDS);
    storm.rest();
    assert_eq!(storm.rig.wins().core().names.len(), RECORDS as usize);
    let each = (counting::live() - before) / i64::from(RECORDS);
    println!("a record: {each} bytes, {} on the disk", storm.rig.disk_bytes() / RECORDS as usize);
    assert!(each > 100, "{each} bytes: what is measured here?");
    assert!(each <= RECORD_BYTES_MAX, "{each} bytes a record");
    // A storm of refreshes rewrites every page of the database.
    storm.send(StormRequest::Refresh, 0, RECORDS);
    storm.rest();
    let refreshed = (counting::live() - before) / i64::from(RECORDS);
    println!("the same after all were refreshed: {refreshed} bytes");
    assert!(refreshed <= RECORD_BYTES_MAX, "{refreshed} bytes a record");
}

#[test]
fn a_member_of_a_group_costs_little_and_a_request_allocates_nothing() {
    const MEMBERS: u32 = 25_000;
    let _turn = exclusive();
    let before = counting::live();
    let mut storm = Storm::new();
    storm.send(StormRequest::Member, 0, MEMBERS);
    storm.rest();
    assert_eq!(storm.rig.wins().core().names.len(), MEMBERS as usize / 25);
    let each = (counting::live() - before) / i64::from(MEMBERS);
    println!("a member of a group of 25: {each} bytes");
    assert!(each <= MEMBER_BYTES_MAX, "{each} bytes a member");
    // In steady state, queries and registrations allocate almost nothing.
    storm.send(StormRequest::Register, 0, 5_000);
    storm.rest();
    for (what, most) in [(StormRequest::Query, 0.05), (StormRequest::Register, 0.5)] {
        let from = if what == StormRequest::Query { 0 } else { 5_000 };
        let allocated = counting::allocations();
        storm.send(what, from, from + 5_000);
        let each = (counting::allocations() - allocated) as f64 / 5_000.0;
        println!("{what:?}: {each} allocations");
        assert!(each <= most, "{what:?}: {each} allocations a request");
    }
}
