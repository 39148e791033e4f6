//! Tests captures in the forms in which people have them.

use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::rdata::CNAME;
use hickory_proto::rr::{Name, RData, Record, RecordType};
use winstorm_import::facts::Export;
use winstorm_import_fixtures::audit::{audit, office, seen};
use winstorm_import_fixtures::capture_files::{Wrapper, gzip, in_ip, in_udp, netmon, wrapped};
use winstorm_import_fixtures::synthetic::{DNS, SyntheticCapture, ip};
use winstorm_test_support::golden;
use winstorm_wire::CodePage;

#[test]
fn tags_and_tunnels_do_not_change_the_audit() {
    let wrappers: [Wrapper; 11] = [
        |frame| in_ip(47, &[&[0, 0, 0x88, 0xBE], frame]),
        |frame| in_ip(47, &[&[0x10, 0, 0x88, 0xBE], &[0; 4], &[0x10; 8], frame]),
        |frame| in_ip(47, &[&[0x10, 0, 0x22, 0xEB], &[0; 4], &[0; 12], frame]),
        |frame| in_ip(47, &[&[0, 0, 0x22, 0xEB], &[0; 11], &[1], &[0; 8], frame]),
        |frame| in_ip(47, &[&[0xA0, 0, 8, 0], &[0; 8], &frame[14..]]),
        |frame| in_ip(47, &[&[0x20, 0, 0x65, 0x58], &[0; 4], frame]),
        |frame| in_ip(4, &[&frame[14..]]),
        |frame| in_udp(4789, &[&[8, 0, 0, 0, 0, 0, 7, 0], frame]),
        |frame| [&frame[..12], &[0x88, 0xA8, 0, 5, 0x81, 0, 0, 7], &frame[12..]].concat(),
        |frame| in_ip(47, &[&[0, 0, 0x88, 0xBE], &frame[..12], &[0x81, 0, 0, 7], &frame[12..]]),
        |frame| frame[14..].to_vec(),
    ];
    for (n, wrap) in wrappers.into_iter().enumerate() {
        assert_eq!(audit(&wrapped(office(), wrap).pcap()), audit(&office().pcap()), "{n}");
    }
}

#[test]
fn gzip_and_network_monitor_do_not_change_the_audit() {
    let wanted = audit(&office().pcap());
    assert_eq!(audit(&gzip(&office().pcap())), wanted);
    for minor in 0..4 {
        let file = netmon(&office(), minor);
        assert_eq!(audit(&file), wanted);
        assert_eq!(audit(&gzip(&file)), wanted);
    }
}

#[test]
fn a_dns_response_cut_by_pktmon_does_not_show_that_the_name_is_missing() {
    let name = |text| Name::from_ascii(text).expect("a name");
    let (alias, target) =
        (name("erp.corp.example"), name("application-server-seventeen.plant.test"));
    let mut message = Message::new(1, MessageType::Response, OpCode::Query);
    message.queries.push(Query::query(alias.clone(), RecordType::A));
    message.answers.push(Record::from_rdata(alias, 60, RData::CNAME(CNAME(target.clone()))));
    message.answers.push(Record::from_rdata(target, 60, RData::A(ip(5).into())));
    let mut net = SyntheticCapture::default();
    net.dns(10, "erp.branch.example", &[]);
    net.udp((DNS, 53), (10, 999), &message.to_vec().expect("a message")).wins(10, "ERP#20", &[5]);
    let verdict = |net: &SyntheticCapture| {
        audit(&net.pcap())["clients"][0]["questions"][0]["verdict"].clone()
    };
    assert_eq!(verdict(&net), "in-dns");
    // pktmon also records each packet once per component.
    let copies = net
        .frames
        .iter()
        .flat_map(|(time, frame)| vec![(*time, frame[..frame.len().min(128)].to_vec()); 3]);
    net.frames = copies.collect();
    assert_eq!(verdict(&net), "dns-truncated");
    let seen = seen(&[&net.pcap()]);
    assert_eq!((seen.unread_packets, seen.files[0].name_packets), (1, 2));
    let lookup = &Export::from_traffic(&seen, CodePage::DEFAULT)[0].lookups[0];
    assert!(!lookup.dns_denied);
}

#[test]
fn samba_clients_are_told_their_own_delay() {
    let mut net = SyntheticCapture::default();
    net.udp((10, 138), (255, 138), &golden::read("browser/nmbd_host_announcement"));
    let tasks = audit(&net.wins(10, "GONE#20", &[]).pcap())["todo"].to_string();
    assert!(tasks.contains("Samba waits 2 s") && !tasks.contains("4.5 s"), "{tasks}");
}
