//! Tests what the commands say about captures that are damaged, split or only partly read.

use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::program::output_of;
use etherparse::PacketBuilder;
use std::time::Duration;
use winstorm_import_fixtures::audit::{audit, office, seen};
use winstorm_import_fixtures::capture_files::{
    Wrapper, ethernet, gzip, in_ip, in_udp, netmon, wrapped,
};
use winstorm_import_fixtures::synthetic::{SyntheticCapture, WINS};
use winstorm_report::files::pcapng::CaptureWriter;

const COMFORTING: &str = "No dependence on WINS seen";

/// Returns a capture of one registration, followed by `frames`.
fn quiet_with(frames: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    let mut net = SyntheticCapture::default();
    net.register(10, "CLIENT#00");
    net.frames.extend(frames.into_iter().map(|frame| (Duration::from_secs(1), frame)));
    net.pcap()
}

fn lookup() -> SyntheticCapture {
    SyntheticCapture::default().wins(10, "ERP#20", &[5]).clone()
}

/// Runs `command` on a folder with `files`, and returns the output without its line wrapping.
fn on_folder(command: &str, code: i32, files: &[(&str, Vec<u8>)]) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, bytes) in files {
        std::fs::write(folder.path().join(name), bytes).expect("written");
    }
    let output = output_of(code, &[command, folder.path().to_str().expect("Unicode")]);
    Vec::from_iter(output.split_whitespace()).join(" ")
}

#[test]
fn a_damaged_file_is_read_as_far_as_it_goes() {
    for file in [netmon(&office(), 3), gzip(&office().pcap())] {
        let seen = seen(&[&file[..file.len() - 100]]);
        assert!(seen.files[0].name_packets > 5);
        assert_contains(&seen.notes.concat(), &["truncated or corrupt after"]);
        for at in 0..file.len() {
            let mut file = file.clone();
            file[at] ^= 0xFF;
            _ = winstorm_import::traffic::read_capture(&mut &file[..], &mut |_| {});
        }
    }
    let file = quiet_with([vec![0; 60]]);
    let output = on_folder("audit", 0, &[("a", file[..file.len() - 1].to_vec())]);
    assert!(output.contains("part of the traffic was not read.") && !output.contains(COMFORTING));
}

#[test]
fn timestamps_finer_than_a_nanosecond_are_refused_as_such() {
    let mut capture = CaptureWriter::new(Vec::new(), 0).expect("a header");
    capture.interface("lan").expect("an interface");
    let mut file = capture.finish().expect("written");
    // The option `if_tsresol` has the code 9 and one byte, which is the power of ten.
    let option = file.windows(5).position(|bytes| bytes == [9, 0, 1, 0, 9]).expect("the option");
    file[option + 4] = 12;
    let read = winstorm_import::traffic::read_capture(&mut &file[..], &mut |_| {});
    assert_contains(&read.expect_err("it is refused").to_string(), &["finer than a nanosecond"]);
}

#[test]
fn the_verdict_counts_what_was_not_read() {
    let cases: [(Wrapper, &str); 9] = [
        (|frame| in_udp(1701, &[&[0, 2, 0, 1, 0, 1, 0xFF, 3, 0, 0x21], &frame[14..]]), "tunnel"),
        (|frame| ethernet(0x8847, &[&[0, 1, 1, 64], &frame[14..]].concat()), "tunnel"),
        (
            |frame| ethernet(0x8864, &[&[0x11, 0, 0, 1, 0, 80, 0, 0x21], &frame[14..]].concat()),
            "tunnel",
        ),
        (|frame| [&[8; 24][..], &[0xAA, 0xAA, 3, 0, 0, 0], &frame[12..]].concat(), "Wi-Fi"),
        (|frame| (0..20).fold(frame.to_vec(), |inner, _| in_ip(4, &[&inner[14..]])), "tunnel"),
        (|_| in_ip(50, &[&[7; 90]]), "encrypted"),
        (|_| in_udp(4500, &[&[7; 90]]), "encrypted"),
        (|frame| [&frame[..20], &[0x20], &frame[21..]].concat(), "IP fragments"),
        (|frame| frame[..70].to_vec(), "truncated"),
    ];
    for (wrap, reason) in cases {
        let file = quiet_with(wrapped(lookup(), wrap).frames.into_iter().map(|frame| frame.1));
        let output = on_folder("audit", 0, &[("a", file.clone())]);
        assert_contains(&output, &["does not show whether", "; 2 packets not read.", reason]);
        assert!(!output.contains(COMFORTING));
        assert_eq!(audit(&file)["unread_packets"], 2);
    }
}

#[test]
fn unrelated_traffic_is_not_reported() {
    let (query, web) = (lookup().frames[0].1.clone(), in_udp(443, &[&[0x45; 900]]));
    let mut dns_over_ipv6 = Vec::new();
    let builder = PacketBuilder::ethernet2([2; 6], [4; 6]).ipv6([1; 16], [2; 16], 64);
    builder.udp(50_000, 53).write(&mut dns_over_ipv6, &[0; 30]).expect("a frame");
    let frames = [
        ethernet(0x0806, &[0; 20]),
        ethernet(0x88CC, &[3; 90]),
        ethernet(0x8864, &[&[0x11, 0, 0, 1, 0, 80, 0, 0x21], &web[14..]].concat()),
        in_ip(1, &[&[3, 3, 0, 0, 0, 0, 0, 0], &query[14..]]),
        in_ip(2, &[&[0x16; 8]]),
        in_ip(6, &[&[1, 187, 200, 0, 0, 0]]),
        in_udp(5353, &[b"not mDNS"]),
        [&web[..20], &[0x20], &web[21..]].concat(),
        [&web[..21], &[100], &web[22..]].concat(),
        web[..128].to_vec(),
        dns_over_ipv6.clone(),
    ];
    assert_contains(&on_folder("audit", 0, &[("a", quiet_with(frames))]), &[COMFORTING]);
    let needs_dns = lookup().frames.into_iter().map(|frame| frame.1).chain([dns_over_ipv6]);
    assert_contains(&seen(&[&quiet_with(needs_dns)]).notes.concat(), &["DNS over IPv6"]);
}

#[test]
fn the_files_of_a_ring_buffer_are_one_capture_in_time_order() {
    let file = |hour: u64, found: &[u8]| {
        let mut net = SyntheticCapture::default();
        net.wait(hour * 3_600_000).dns(10, "erp.corp.example", found).wins(10, "ERP#20", &[5]);
        net.query((11, 137), WINS, "CUT#20").frames.last_mut().expect("a frame").1.truncate(60);
        net.pcap()
    };
    // The buffer has wrapped around, so its first file has the latest DNS response.
    let files = [
        ("ring0", file(3, &[])),
        ("ring1", gzip(&file(1, &[5]))),
        ("ring2", file(2, &[5])),
        ("ring2-copy", gzip(&file(2, &[5]))),
    ];
    let output = on_folder("audit", 0, &files);
    assert_contains(
        &output,
        &["3 packets not read.", "15 packets in 2 h", "only WINS resolved it"],
    );
    assert_contains(&output, &["ring2-copy: counted once"]);
    assert!(output.matches("skipped: truncated").count() == 1 && !output.contains("no packets on"));
    assert_contains(&on_folder("import", 0, &files), &["3 packets skipped", "every 40min"]);
    assert_eq!(seen(&[&file(1, &[]), &file(30, &[])]).span.secs(), 0);
}

#[test]
fn other_files_in_a_folder_count_as_unread_only_if_they_may_hold_traffic() {
    let beside = |name, bytes: &[u8]| {
        on_folder("audit", 0, &[("a.pcap", quiet_with([])), (name, bytes.to_vec())])
    };
    assert_contains(&beside("README", b"text"), &[COMFORTING, "README: skipped"]);
    for (name, bytes) in [("trace.etl", &b"data"[..]), ("b.pcap", &quiet_with([])[..10])] {
        assert_contains(&beside(name, bytes), &["part of the traffic was not read", name]);
    }
    assert_contains(&on_folder("audit", 2, &[("a.gz", gzip(b"text"))]), &["has no capture"]);
    assert!(!winstorm_import::traffic::has_capture_magic(&gzip(b"text")));
}

#[test]
fn the_recommended_filter_passes_tagged_frames() {
    let ports = "udp port 137 or 138 or 53 or 67 or 5353 or 5355 or tcp port 42";
    let filter = format!("({ports}) or (vlan and ({ports}))");
    let output = on_folder("audit", 1, &[("a", SyntheticCapture::default().pcap())]);
    let pages = [read_file("docs/guide/audit.md"), read_file("docs/guide/retire.md")];
    pages.iter().chain([&output]).for_each(|text| assert_contains(text, &[&filter]));
}
