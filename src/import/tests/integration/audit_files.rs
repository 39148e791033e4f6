//! Tests the inputs and outputs of `winstorm net audit`: capture formats, damaged files, replication,
//! recordings and the command line.

use crate::audit::{audit, office, seen};
use crate::loopback_support::{Client, Folder, Server, address};
use crate::support::program::output_of;
use crate::support::{assert_contains, bytes_from};
use crate::synthetic::{SyntheticCapture, WINS, ip};
use pcap_file::DataLink;
use pcap_file::pcapng::PcapNgWriter;
use pcap_file::pcapng::blocks::enhanced_packet::EnhancedPacketBlock;
use pcap_file::pcapng::blocks::interface_description::InterfaceDescriptionBlock;
use winstorm_import::audit::WinsAudit;
use winstorm_import::traffic::TrafficDigest;
use winstorm_netbios::wire::replication::{Message, OwnerRecord, ReplicaAddresses, ReplicaRecord};
use winstorm_wire::{CodePage, ScopeId};

fn command(code: i32, file: &[u8], options: &[&str]) -> String {
    let folder = Folder::new();
    let path = folder.path().join("capture").display().to_string();
    std::fs::write(&path, file).expect("written");
    output_of(code, &[&["audit", &path], options].concat())
}

/// Encodes `net` as pcapng with microsecond time stamps and wrong checksums, cycling the frames
/// through every link type.
fn pcapng(net: &SyntheticCapture) -> Vec<u8> {
    let links: [(u32, Vec<u8>); 5] = [
        (1, [&[2; 12][..], &[0x81, 0, 0, 7, 8, 0]].concat()),
        (113, [&[0; 14][..], &[8, 0]].concat()),
        (276, [&[8, 0][..], &[0; 18]].concat()),
        (101, vec![]),
        (0, vec![2, 0, 0, 0]),
    ];
    let mut writer = PcapNgWriter::new(Vec::new()).expect("a header");
    for (link, _) in &links {
        writer
            .write_pcapng_block(InterfaceDescriptionBlock::new(DataLink::from(*link), 0))
            .expect("written");
    }
    for ((time, frame), interface_id) in net.frames.iter().zip((0..5).cycle()) {
        let data =
            [&links[interface_id as usize].1[..], &frame[14..24], &[0, 0], &frame[26..]].concat();
        let (timestamp, original_len) = (*time / 1000, data.len() as u32);
        let block = EnhancedPacketBlock {
            interface_id,
            timestamp,
            original_len,
            data: data.into(),
            options: vec![],
        };
        writer.write_pcapng_block(block).expect("written");
    }
    writer.into_inner()
}

#[test]
fn every_form_of_capture_gives_the_same_audit() {
    assert_eq!(audit(&pcapng(&office())), audit(&office().pcap()));
}

#[test]
fn user_names_are_printed_only_on_request_and_csv_formulas_are_escaped() {
    let file = office().wins(10, "=1+2#20", &[8]).pcap();
    for form in ["--verbose", "--format=json", "--format=csv"] {
        let output = command(0, &file, &[form]);
        assert!(
            output.contains("(user 1)<03>")
                && !output.contains("ANNA")
                && !output.contains("KRAFT"),
            "{output}"
        );
    }
    let table = command(0, &file, &["--format=csv", "--persons"]);
    assert_contains(&table, &["ANNA BERG", ",'=1+2<20>,"]);
    assert_contains(
        &table,
        &[
            "10.0.0.10,CLIENT,Windows,H,depends,10.0.0.1,,2,1,0,1,0,PRESS<20>,only-wins,true,,1,1,10.0.0.6,name not found,,,\n",
        ],
    );
}

#[test]
fn bad_files_are_reported() {
    assert_contains(&command(2, b"", &[]), &["the file is empty"]);
    assert_contains(&command(2, b"\x1f\x8b\x08\0", &[]), &["compressed; extract it"]);
    assert_contains(&command(2, b"TRSNIFF data", &[]), &["editcap -T ether IN OUT"]);
    assert_contains(
        &output_of(2, &["net", "audit", "nowhere.pcap"]),
        &["cannot read nowhere.pcap"],
    );
    assert_contains(
        &command(1, &SyntheticCapture::default().dns(10, "erp.example", &[5]).pcap(), &[]),
        &["too little data to show which clients depend on WINS"],
    );
    let mut net = office();
    for file in [net.pcap(), pcapng(&net)] {
        assert_contains(&command(2, &file[..10], &[]), &["header is truncated"]);
        let output = command(0, &file[..file.len() - 9], &["--format=csv"]);
        assert_contains(
            &output,
            &[&format!("truncated or corrupt after {} packets", net.frames.len() - 1)],
        );
        assert_contains(&output, &["PRESS<20>,only-wins"]);
    }
    net.frames.iter_mut().for_each(|(_, frame)| frame.truncate(60));
    assert_contains(
        &command(1, &net.pcap(), &["--format=json"]),
        &[&format!("{} packets skipped: truncated", net.frames.len())],
    );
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

#[test]
fn a_recording_of_serve_is_audited_with_its_answers() {
    let folder = Folder::new();
    let recording = folder.path().join("recording").display().to_string();
    let server = Server::start(address(231), &folder, &["--record", &recording, "--any-partner"]);
    Client::new(address(232), &server).register("ERP", 0x20);
    assert!(Client::new(address(233), &server).query("ERP", 0x20).is_some());
    let (at, port) = (server.address.to_string(), server.replication().port().to_string());
    output_of(0, &["net", "pull", "--server", &at, "--port", &port]);
    assert_eq!(server.stop("TERM"), Some(0));
    let output = output_of(0, &["net", "audit", &recording]);
    assert_contains(&output, &[&format!("only WINS resolved it (WINS {}", address(232))]);
    assert_contains(&output, &[&format!("pulls from {}", address(231))]);
    assert!(!output.contains("(0 records)") && !output.contains("TCP port 42"), "{output}");
}
