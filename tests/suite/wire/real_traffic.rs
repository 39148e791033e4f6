//! Tests with captures of real networks. Every packet on UDP 137 and 138 and every message on TCP
//! 42 must round-trip, and tshark must find the same packets with the same values.
//!
//! The captures belong to third parties and are not in this repository. Set
//! `WINSTORM_CAPTURES=FOLDER` to a directory of `.pcap` and `.pcapng` files and run the ignored
//! tests whose names contain `needs_captures`.

mod habits;
mod meaning;
mod ours;

use crate::support::files::files_in;
use meaning::{Dissection, Read};
use std::path::{Path, PathBuf};
use std::process::Command;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_browser::wire::datagram;
use winstorm_import::traffic::{TcpFlow, read_capture};
use winstorm_netbios::wire::replication;
use winstorm_netbios::wire::replication::FrameReader;
use winstorm_test_support::golden;
use winstorm_wire::{SniffedPacket, name_service};

const FOLDER: &str = "WINSTORM_CAPTURES";
/// The tshark filter for the packets that winstorm decodes.
const FILTER: &str = "(udp.port == 137 || udp.port == 138 || tcp.port == 42) && !icmp";

/// The number of occurrences of each note, by port.
type NoteCounts = SortedMap<(u16, String), usize>;

/// Returns the capture files.
fn captures() -> Vec<PathBuf> {
    let folder = std::env::var_os(FOLDER).unwrap_or_else(|| panic!("{FOLDER} is not set"));
    let files = files_in(&[&folder], &[".pcap", ".pcapng"]);
    assert!(!files.is_empty(), "{} holds no capture", folder.display());
    files
}

fn packets_of(path: &Path) -> Vec<SniffedPacket<'static>> {
    let (mut file, mut all) = (std::fs::File::open(path).expect("a file"), Vec::new());
    let end = read_capture(&mut file, &mut |packet| {
        all.push(SniffedPacket { payload: packet.payload.to_vec().into(), ..packet })
    });
    assert!(end.as_ref().is_ok_and(|end| !end.is_broken), "{}: {end:?}", path.display());
    all
}

/// Decodes a capture and compares the result with tshark's. Returns the problems found.
fn check(path: &Path, warnings: &mut NoteCounts) -> Vec<String> {
    let (mut wrong, mut meanings) = (Vec::new(), SortedMap::new());
    let mut streams: SortedMap<_, (TcpFlow, FrameReader)> = SortedMap::new();
    for packet in packets_of(path) {
        let ports: &[u16] = match packet.tcp {
            Some(_) => &[replication::PORT],
            None => &[name_service::PORT, datagram::PORT],
        };
        let Some(&port) = ports.iter().find(|&&port| packet.has_port(port)) else { continue };
        let mut meaning = Dissection::default();
        let read = match packet.tcp {
            Some(place) => {
                let (flow, frames) = streams.entry((packet.from, packet.to)).or_default();
                flow.insert(place, &packet.payload);
                while let Some(part) = flow.next_part() {
                    frames.feed(&part);
                }
                read_messages(frames, &mut meaning)
            }
            None if port == datagram::PORT => meaning.datagram(&packet.payload),
            None => meaning.name_service(&packet.payload),
        };
        match read {
            Err(error) if packet.is_truncated => {
                meaning.note_if(true, &format!("cut by the capture: {error}"))
            }
            Err(error) => wrong.push(format!("packet {}: {error}", packet.number)),
            Ok(()) => {}
        }
        for warning in meaning.notes.drain(..).chain(["all packets".into()]) {
            *warnings.entry((port, warning)).or_default() += 1;
        }
        meanings.insert(packet.number, meaning);
    }
    streams.retain(|_, (flow, frames)| flow.waiting() > 0 || frames.pending_len() > 0);
    wrong.extend(streams.keys().map(|(from, to)| format!("{from} to {to}: bytes are left over")));
    wrong.extend(differences(path, meanings));
    wrong.iter().map(|what| format!("{}: {what}", path.display())).collect()
}

fn read_messages(frames: &mut FrameReader, meaning: &mut Dissection) -> Read {
    while let Some(frame) = frames.next_frame()? {
        meaning.replication(frame)?;
    }
    Ok(())
}

/// Returns the differences between tshark's packets and values and `ours`.
fn differences(path: &Path, mut ours: SortedMap<u64, Dissection>) -> Vec<String> {
    let fields: SortedSet<&str> =
        ours.values().flat_map(|one| one.fields.keys().copied()).collect();
    let mut command = Command::new("tshark");
    command.arg("-r").arg(path).args(["-n", "-Y", FILTER, "-T", "json", "-e", "frame.number"]);
    let output =
        command.args(fields.iter().flat_map(|field| ["-e", field])).output().expect("tshark");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let theirs: Vec<serde_json::Value> = serde_json::from_slice(&output.stdout).expect("JSON");
    let mut wrong = Vec::new();
    for packet in &theirs {
        let values = |field: &str| -> Vec<String> {
            let all = packet["_source"]["layers"][field].as_array().into_iter().flatten();
            all.filter_map(|value| value.as_str()).map(normalize).collect()
        };
        let number = values("frame.number")[0].parse().expect("a number");
        let Some(meaning) = ours.remove(&number) else {
            wrong.push(format!("packet {number} was passed over"));
            continue;
        };
        for (field, own) in meaning.fields.iter().filter(|(field, own)| values(field) != **own) {
            wrong.push(format!(
                "packet {number}: {field} is {own:?}, to tshark {:?}",
                values(field)
            ));
        }
    }
    wrong.extend(ours.keys().map(|number| format!("tshark does not find packet {number}")));
    wrong
}

/// Normalizes a tshark value: numbers become decimal, and names lose the description of their
/// suffix.
fn normalize(value: &str) -> String {
    match value.strip_prefix("0x").and_then(|digits| u64::from_str_radix(digits, 16).ok()) {
        Some(number) => number.to_string(),
        None => value.find("> (").map_or(value, |end| &value[..=end]).to_string(),
    }
}

#[test]
#[ignore = "needs the captures in WINSTORM_CAPTURES, and tshark"]
fn every_packet_decodes_and_encodes_to_the_same_bytes_needs_captures() {
    let files = captures();
    let mut warnings = NoteCounts::new();
    let wrong: Vec<String> = files.iter().flat_map(|file| check(file, &mut warnings)).collect();
    assert_eq!(warnings.is_empty(), files.is_empty(), "no packet of these ports");
    println!("\n| port | in {} captures | count |\n| --- | --- | --- |", files.len());
    for ((port, what), count) in warnings {
        println!("| {port} | {what} | {count} |");
    }
    assert!(
        wrong.is_empty(),
        "{} such as\n{}",
        wrong.len(),
        wrong[..wrong.len().min(30)].join("\n")
    );
}

#[test]
#[ignore = "needs tshark"]
fn tshark_reads_the_golden_frames_as_we_do_and_a_damaged_one_is_found() {
    let mut payloads = golden::browser_packets();
    payloads.push(golden::read("browser/nmbd_host_announcement")[..100].to_vec());
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let mut writer = pcap_file::pcap::PcapWriter::new(file.as_file()).expect("a header");
    for payload in &payloads {
        let ip =
            etherparse::PacketBuilder::ethernet2([2; 6], [0xFF; 6]).ipv4([10; 4], [0xFF; 4], 1);
        let mut frame = Vec::new();
        ip.udp(datagram::PORT, datagram::PORT).write(&mut frame, payload).expect("a frame");
        let packet =
            pcap_file::pcap::PcapPacket::new(Default::default(), frame.len() as u32, &frame);
        writer.write_packet(&packet.expect("a packet")).expect("written");
    }
    let wrong = check(file.path(), &mut NoteCounts::new());
    let damage = format!(
        "packet {}: the datagram's length field is 207 bytes, but its data has 86",
        payloads.len()
    );
    assert!(wrong.len() == 1 && wrong[0].ends_with(&damage), "{wrong:#?}");
}
