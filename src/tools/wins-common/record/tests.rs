//! Tests that the packets of a recording are read without the host of the build that made it.

use super::*;
use crate::packets::{PacketSummary, read_packets};
use crate::replay::{ReplayVerdict, replay};
use std::net::SocketAddrV4;
use winstorm_base::WallTime;
use winstorm_netbios::wins::StreamId;

const OWN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 5);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 7), 137);
const NOW: Now = Now { time: SimTime(0), wall: WallTime(0) };

fn start(path: &Path, settings: &Settings) -> Recorder {
    Recorder::start(File::create(path).unwrap(), path, settings, &[], &[]).unwrap()
}

/// Records an input of a kind that only another build has.
fn push_unknown_input(recorder: &mut Recorder) {
    let entry = [0x70, 0, 3, 1, 2, 3, 0];
    recorder.buffer.extend(entry);
    recorder.buffer.extend(recorder.cursor.check(&entry).to_le_bytes());
    recorder.buffer.extend([0; 4]);
    recorder.cursor.inputs += 1;
}

#[test]
fn the_packets_are_those_that_were_recorded_whatever_this_build_would_do() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("recording");
    let settings = Settings { profile: "unknown".into(), ..Settings::new(OWN, "WINS") };
    let mut recorder = start(&path, &settings);
    push_unknown_input(&mut recorder);
    // This is longer than what the reader takes from the file at a time.
    let long = vec![7; 5 * CHUNK_BYTES];
    let stream = StreamId(1);
    recorder.output(HostOutput::Datagram { to: CLIENT, bytes: b"answer" });
    recorder.output(HostOutput::Connect { stream, peer: *CLIENT.ip() });
    recorder.output(HostOutput::StreamData { stream, bytes: &long });
    recorder.input(&HostInput::Datagram { from: CLIENT, bytes: b"question" }, NOW, 0);
    recorder.output(HostOutput::Close { stream });
    recorder.input(&HostInput::StreamData { stream, bytes: b"records" }, NOW, 0);
    recorder.finish(0, 0, 0).unwrap();

    let mut seen = Vec::new();
    let summary = read_packets(Recording::read(&path).unwrap(), &mut |packet| {
        seen.push((*packet.from.ip() == OWN, packet.payload.to_vec()));
    });
    assert_eq!(summary.unwrap(), PacketSummary { is_cut_off: false, is_exact: true });
    let expected: [(bool, &[u8]); 6] = [
        (false, b"question"),
        (true, b"answer"),
        (false, b""),
        (true, b""),
        (true, &long),
        (false, b"records"),
    ];
    assert!(seen == expected.map(|(is_sent, bytes)| (is_sent, bytes.to_vec())));
    assert!(matches!(replay(Recording::read(&path).unwrap()), Err(RecordingError::Settings(_))));
}

#[test]
fn an_unknown_input_ends_a_replay_and_is_neither_damage_nor_idleness() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("recording");
    let mut recorder = start(&path, &Settings::new(OWN, "WINS"));
    push_unknown_input(&mut recorder);
    recorder.finish(0, 0, 0).unwrap();
    let verdict = replay(Recording::read(&path).unwrap()).unwrap().verdict;
    let ReplayVerdict::Differs(difference) = verdict else { panic!("{verdict:?}") };
    assert_eq!((difference.input, difference.what.as_str()), (1, "an unknown input"));
    assert!(!Recording::read(&path).unwrap().is_idle());
}
