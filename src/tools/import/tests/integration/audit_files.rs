//! Tests the inputs of an audit: capture formats, damaged files and replication.

use winstorm_import::audit::WinsAudit;
use winstorm_import::traffic::TrafficDigest;
use winstorm_import_fixtures::audit::{audit, office, seen};
use winstorm_import_fixtures::capture_files::pcapng;
use winstorm_import_fixtures::synthetic::{SyntheticCapture, WINS, ip};
use winstorm_netbios::wire::replication::{Message, OwnerRecord, ReplicaAddresses, ReplicaRecord};
use winstorm_test_support::{assert_contains, bytes_from};
use winstorm_wire::{CodePage, ScopeId};

#[test]
fn every_form_of_capture_gives_the_same_audit() {
    assert_eq!(audit(&pcapng(&office())), audit(&office().pcap()));
}

#[test]
fn corrupt_captures_cause_no_panic() {
    let (mut net, mut digest) = (office(), TrafficDigest::default());
    net.frames.extend(pull(3).frames);
    let mut damaged = SyntheticCapture::default();
    for (time, frame) in &net.frames {
        for (at, bits) in (0..frame.len()).flat_map(|at| [(at, 1), (at, 0xF0)]) {
            let mut frame = frame.clone();
            frame[at] ^= bits;
            damaged.frames.push((*time * at as u32, frame));
        }
    }
    digest.capture("frames", &mut &damaged.pcap()[..]).expect("a capture");
    let whole = pcapng(&net);
    for at in 0..160 {
        let mut file = whole[..800].to_vec();
        file[at] ^= 0xFF;
        let _ = digest.capture("blocks", &mut &file[..]);
    }
    let seen = digest.finish();
    assert_contains(&seen.notes.concat(), &["malformed"]);
    WinsAudit::new(&seen, false, CodePage::DEFAULT).text(true, 20, &mut |_| {});
}

#[test]
fn duration_excludes_overlaps_and_clock_jumps_and_a_shared_address_is_reported() {
    let [one, other] = ["NORTH#00", "SOUTH#00"].map(|name| {
        SyntheticCapture::default().register(10, name).again(5000).again(200_000_000_000).pcap()
    });
    let seen = seen(&[&one, &other]);
    assert_eq!(seen.span.secs(), 5);
    assert_contains(&format!("{:?}", seen.remarks), &["jumps of more than a week"]);
    assert_contains(&format!("{:?}", seen.remarks), &["10.0.0.10 (NORTH and SOUTH)"]);
}

#[test]
fn a_full_table_is_reported_and_the_audit_continues() {
    let mut net = SyntheticCapture::default();
    for server in 1..1100u16 {
        let (_, frame) = net.query((10, 137), WINS, "ERP#20").frames.last_mut().expect("a frame");
        frame[31..33].copy_from_slice(&(server - 1).to_be_bytes());
    }
    let seen = seen(&[&net.wins(10, "ERP#20", &[5]).pcap()]);
    assert_eq!((seen.servers.len(), seen.servers[&ip(WINS)].answers), (1000, 1));
    assert_eq!(seen.hosts[&ip(10)].wins_servers.len(), 12);
    assert_contains(&seen.notes.concat(), &["the limit of 1,000 WINS servers was reached"]);
    assert_contains(&seen.notes.concat(), &["the limit of 12 servers or suffixes per host"]);
}

/// Returns a capture in which host 3 pulls `records` records of owner 8 and then of owner 9, in
/// 500-byte segments.
fn pull(records: u64) -> SyntheticCapture {
    let (mut net, ends, mut next) =
        (SyntheticCapture::default(), [(3, 2000), (WINS, 42)], [7, u32::MAX - 600]);
    for owner in [8, 9] {
        let record = |n| {
            let name = format!("HOST-{owner}-{n}#20").parse().expect("a name");
            ReplicaRecord {
                replica: true,
                ..ReplicaRecord::new(name, ScopeId::none(), n, ReplicaAddresses::Unique(ip(50)))
            }
        };
        let request = Message::records_request(1, OwnerRecord::new(ip(owner), 1, 0));
        let response = Message::records_response(1, (1..=records).map(record).collect());
        for (side, message) in [request, response].iter().enumerate() {
            for part in bytes_from(|out| message.encode(out)).chunks(500) {
                net.frame(ends[side], ends[1 - side], Some(next[side]), part);
                next[side] = next[side].wrapping_add(part.len() as u32);
            }
        }
    }
    net
}

#[test]
fn segments_are_reassembled_in_any_order_and_a_lost_segment_loses_one_message() {
    let mut net = pull(40);
    net.frames.swap(2, 3);
    let whole = seen(&[&net.again(200).pcap()]);
    let owners = Vec::from_iter(whole.records.values().map(|record| record.owner));
    assert_eq!(owners, [[Some(ip(8)); 40], [Some(ip(9)); 40]].concat());
    assert_eq!(whole.partners[&(ip(3), ip(WINS))].records, 80);
    assert!(!whole.notes.concat().contains("TCP port 42"));
    for lost in [1, 2] {
        let mut net = pull(40);
        net.frames.remove(lost);
        let rest = seen(&[&net.pcap()]);
        assert!(
            rest.records.len() == 40
                && rest.records.values().all(|record| record.owner != Some(ip(8)))
        );
        assert_contains(&rest.notes.concat(), &["(TCP port 42) is missing"]);
    }
}
