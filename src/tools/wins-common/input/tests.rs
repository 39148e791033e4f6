//! Tests of the served host in isolation: deferred responses, registration with its own server, and
//! replay of recordings.

use super::*;
use crate::record::{Recorder, Recording, RecordingError, file_digest};
use crate::replay::{MemoryFile, ReplayVerdict, replay};
use std::path::Path;
use winstorm_base::{Outbox, SimDuration, SimTime, WallTime};
use winstorm_netbios::nameserver::{RecordTransition, Scratch};
use winstorm_netbios::wins::{StoreOp, WinsOutput, WinsStore};
use winstorm_test_size::sized;
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NamePacket, NbFlags, Opcode, Rcode, compose};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const OWN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 5);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 9), 1500);

/// The host's outputs: the datagrams sent and the store operations.
#[derive(Debug, Default)]
struct CapturedEffects {
    sent: Vec<(SocketAddrV4, Vec<u8>)>,
    stored: Outbox<WinsOutput>,
    answered: usize,
    defended: usize,
    scratch: Scratch,
}

impl Effects for CapturedEffects {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        self.sent.push((to, bytes.to_vec()));
    }
    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, _: Option<RecordTransition>) {
        let op = op.copied(out, &mut self.stored);
        self.stored.push(WinsOutput::Store(op));
    }
    fn host_answered(&mut self) {
        self.answered += 1;
    }
    fn host_defended(&mut self) {
        self.defended += 1;
    }
}

impl CapturedEffects {
    /// Returns the response codes sent to the client, in order, and discards all captured
    /// datagrams.
    fn codes(&mut self) -> Vec<Rcode> {
        let sent = std::mem::take(&mut self.sent);
        let mine = sent.iter().filter(|(to, _)| *to == CLIENT);
        mine.map(|(_, bytes)| NamePacket::decode(bytes).expect("a packet").flags.rcode()).collect()
    }
}

/// A served host with its clock.
struct Fixture {
    host: NameHost,
    seen: CapturedEffects,
    time: SimTime,
}

fn settings(strict: bool) -> Settings {
    Settings { strict, ..Settings::new(OWN, "OURSRV") }
}

impl Fixture {
    fn start(settings: &Settings) -> Fixture {
        let config = settings.config().expect("good settings");
        let host = served_host(settings, config, LoadedStore::default()).expect("good names");
        let mut fixture = Fixture { host, seen: CapturedEffects::default(), time: SimTime(1) };
        fixture.input(HostInput::Start);
        fixture.commit();
        fixture.input(HostInput::Boot);
        fixture.commit();
        fixture.commit();
        fixture
    }

    fn input(&mut self, input: HostInput<'_>) {
        self.time += SimDuration::from_millis(1);
        let now = Now { time: self.time, wall: WallTime(self.time.0) };
        feed(&mut self.host, input, now, &mut self.seen);
    }

    fn commit(&mut self) {
        self.input(HostInput::Commit);
        self.input(HostInput::Durable { checkpoint: false, next: false });
    }

    fn register(&mut self, base: &str) {
        self.receive(&registration(base));
    }

    fn receive(&mut self, bytes: &[u8]) {
        self.input(HostInput::Datagram { from: CLIENT, bytes });
    }
}

fn claim(base: &str, write: impl Fn(&Claim<'_>, &mut Vec<u8>)) -> Vec<u8> {
    let name = NetbiosName::new(base, Suffix::SERVER).expect("a name");
    let (scope, nb_flags) = (ScopeId::none(), NbFlags::new(false, NodeType::H));
    let address = *CLIENT.ip();
    let claim =
        Claim { id: 7, name: &name, scope: &scope, nb_flags, address, ttl: 0, broadcast: false };
    let mut bytes = Vec::new();
    write(&claim, &mut bytes);
    bytes
}

fn registration(base: &str) -> Vec<u8> {
    claim(base, compose::registration)
}

// rule: database/commit
#[test]
fn a_strict_answer_waits_for_its_own_commit_and_a_lazy_one_for_none() {
    let mut fixture = Fixture::start(&settings(true));
    fixture.register("FIRST");
    fixture.input(HostInput::Commit);
    fixture.register("SECOND");
    assert_eq!((fixture.seen.codes(), fixture.host.answers_waiting()), (vec![], 2));
    fixture.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!((fixture.seen.codes(), fixture.host.answers_waiting()), (vec![Rcode::Ok], 1));
    fixture.commit();
    assert_eq!((fixture.seen.codes(), fixture.host.answers_waiting()), (vec![Rcode::Ok], 0));
    let mut fixture = Fixture::start(&settings(false));
    fixture.register("FIRST");
    assert_eq!(fixture.seen.codes(), [Rcode::Ok]);
}

#[test]
fn the_next_commit_may_begin_before_the_answers_of_the_last_one_leave() {
    let mut fixture = Fixture::start(&settings(true));
    fixture.register("FIRST");
    fixture.input(HostInput::Commit);
    fixture.register("SECOND");
    fixture.input(HostInput::Durable { checkpoint: false, next: true });
    assert_eq!((fixture.seen.codes(), fixture.host.answers_waiting()), (vec![Rcode::Ok], 1));
    assert!(fixture.host.is_committing() && !fixture.host.is_dirty());
    fixture.register("THIRD");
    fixture.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!((fixture.seen.codes(), fixture.host.answers_waiting()), (vec![Rcode::Ok], 1));
    assert!(fixture.host.is_dirty());
}

#[test]
fn an_answer_about_what_is_being_written_waits_for_that_commit_only() {
    let mut fixture = Fixture::start(&settings(true));
    fixture.register("FIRST");
    fixture.input(HostInput::Commit);
    // Repeating the request at the same instant stores nothing new, but the record is not yet
    // durable either.
    let stored = fixture.seen.stored.items.len();
    fixture.receive(&claim("FIRST", compose::release));
    assert!(fixture.seen.stored.items.len() > stored, "the release is stored");
    fixture.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!(fixture.seen.codes(), [Rcode::Ok]);
    fixture.commit();
    assert_eq!(fixture.seen.codes(), [Rcode::Ok]);
}

// rule: start/own-names
#[test]
fn the_host_registers_its_names_with_its_own_server_and_refuses_others() {
    let mut fixture = Fixture::start(&settings(true));
    assert!(fixture.seen.sent.is_empty(), "nothing of it reached a socket");
    for write in
        [compose::registration, compose::refresh, compose::refresh_alternate, compose::release]
    {
        fixture.receive(&claim("OURSRV", write));
        assert_eq!(fixture.seen.codes(), [Rcode::Active]);
    }
    assert_eq!(fixture.seen.defended, 4);
    // Another local program releases the name for the host's own address while the host is running.
    fixture.receive(&claim("OURSRV", |claim, out| {
        compose::release(&Claim { address: OWN, ..*claim }, out)
    }));
    assert_eq!(fixture.seen.codes(), [Rcode::Active]);
    let own = NetbiosName::new("OURSRV", Suffix::SERVER).expect("a name");
    let names = &fixture.host.wins().expect("it runs").core().names;
    assert!(names.get(&own, &ScopeId::none()).is_some_and(|record| record.is_active()));
    let mut status = Vec::new();
    let any = NetbiosName::ANY;
    compose::node_status_request(9, &any, &ScopeId::none(), false, &mut status);
    fixture.receive(&status);
    let (to, answer) = fixture.seen.sent.pop().expect("an answer");
    assert_eq!(to, CLIENT, "to the port that asked");
    assert_eq!(NamePacket::decode(&answer).expect("a packet").opcode(), Opcode::Query);
    assert_eq!(fixture.seen.answered, 1);
}

#[test]
fn the_hosts_own_names_are_answered_as_any_other_names() {
    let mut fixture = Fixture::start(&Settings { workgroup: "OFFICE".into(), ..settings(true) });
    let mut ask = |base: &str, suffix: Suffix, recursion: u8| {
        let (name, mut bytes) = (NetbiosName::new(base, suffix).expect("a name"), Vec::new());
        compose::query(5, &name, &ScopeId::none(), false, &mut bytes);
        bytes[2] = recursion;
        fixture.receive(&bytes);
        let (_, answer) = fixture.seen.sent.pop().expect("an answer");
        let packet = NamePacket::decode(&answer).expect("a packet");
        let entry = packet.answer.expect("a record").entries().next().expect("an address");
        (packet.flags.0, entry.flags.is_group(), entry.address)
    };
    assert_eq!(ask("OURSRV", Suffix::SERVER, 1), (0x8580, false, OWN));
    assert_eq!(ask("OFFICE", Suffix::WORKSTATION, 1), (0x8580, true, Ipv4Addr::BROADCAST));
    assert_eq!(
        ask("OURSRV", Suffix::SERVER, 0),
        (0x8400, false, OWN),
        "the host answers a challenge"
    );
}

#[test]
fn a_refused_claim_names_the_holder_and_node_status_invents_no_adapter() {
    let mut fixture = Fixture::start(&settings(true));
    fixture.register("OURSRV");
    let (_, refusal) = fixture.seen.sent.pop().expect("a refusal");
    let packet = NamePacket::decode(&refusal).expect("a packet");
    let entry = packet.answer.expect("a record").entries().next().expect("an address");
    assert_eq!((packet.flags.rcode(), entry.address), (Rcode::Active, OWN));
    let mut status = Vec::new();
    compose::node_status_request(9, &NetbiosName::ANY, &ScopeId::none(), true, &mut status);
    fixture.receive(&status);
    let (_, answer) = fixture.seen.sent.pop().expect("an answer, also to the broadcast bit");
    let packet = NamePacket::decode(&answer).expect("a packet");
    let status = packet.answer.expect("a record").node_status().expect("a table");
    assert_eq!(status.statistics().map(|statistics| statistics.unit_id), Some([0; 6]));
}

#[test]
fn a_storm_is_acknowledged_only_as_far_as_it_is_stored() {
    const QUEUE: usize = 25_000;
    for (profile, strict) in [("w2k3", true), ("w2k3", false), ("nt40", true), ("nt351", true)] {
        let (profile, max_records_per_client) = (profile.into(), Some(0));
        let settings =
            Settings { profile, burst_queue: 50, max_records_per_client, ..settings(strict) };
        let mut fixture = Fixture::start(&settings);
        // A reload must not bring burst handling back.
        fixture.input(HostInput::Settings { json: &serde_json::to_vec(&settings).unwrap() });
        fixture.commit();
        let records = |fixture: &Fixture| fixture.host.wins().unwrap().core().names.len();
        let before = records(&fixture);
        for n in 0..QUEUE + 10 {
            fixture.register(&format!("HOST-{n}"));
        }
        assert_eq!(fixture.seen.sent.is_empty(), strict, "{}", settings.profile);
        fixture.commit();
        let stored = records(&fixture) - before;
        assert_eq!(stored, if strict { QUEUE } else { QUEUE + 10 });
        assert_eq!(fixture.seen.codes(), vec![Rcode::Ok; stored]);
    }
}

/// Runs a host with a recorder attached and returns the path of the recording.
fn record(folder: &Path, change: impl Fn(usize, &mut Vec<u8>)) -> std::path::PathBuf {
    let settings = settings(true);
    let path = folder.join("recording");
    let (file, journal) = (MemoryFile::default(), MemoryFile::default());
    let config = settings.config().expect("good settings");
    let target = std::fs::File::create(&path).expect("a file");
    let mut recorder = Recorder::start(target, &path, &settings, &[], &[]).expect("a recording");
    let mut store = WinsStore::open_journaled(file.clone(), journal, &settings.store_options())
        .expect("a store");
    let mut host = served_host(&settings, config, LoadedStore::default()).expect("good names");
    host.keep_digest();
    let mut effects = CapturedEffects::default();
    let mut inputs: Vec<(HostInput<'_>, Vec<u8>)> = vec![(HostInput::Start, vec![])];
    for n in 0..30 {
        inputs.push((HostInput::Commit, vec![]));
        inputs.push((HostInput::Durable { checkpoint: n % 10 == 5, next: false }, vec![]));
        inputs.push((HostInput::Deadline, registration(&format!("HOST-{n}"))));
    }
    inputs.push((HostInput::Commit, vec![]));
    inputs.push((HostInput::Durable { checkpoint: false, next: false }, vec![]));
    for (n, (input, mut bytes)) in inputs.into_iter().enumerate() {
        let time = SimTime(1000 * n as u64);
        let now = Now { time, wall: WallTime(time.0 + 77 + n as u64 / 20) };
        let datagram = |bytes| HostInput::Datagram { from: CLIENT, bytes };
        let written = bytes.clone();
        change(n, &mut bytes);
        let [recorded, delivered] = [&written, &bytes]
            .map(|payload| if payload.is_empty() { input } else { datagram(payload) });
        feed(&mut host, delivered, now, &mut effects);
        recorder.input(&recorded, now, host.digest());
        if delivered == HostInput::Commit {
            store.apply_all(&std::mem::take(&mut effects.stored));
            store.commit().expect("a commit");
        }
        if let HostInput::Durable { checkpoint: true, .. } = delivered
            && let Some(checkpoint) = store.begin_checkpoint()
        {
            checkpoint.run().expect("a checkpoint");
            store.end_checkpoint(checkpoint);
        }
    }
    store.close().expect("closed");
    let (length, digest) = file_digest(&file).expect("readable");
    recorder.finish(host.digest(), length, digest).expect("recorded");
    path
}

#[test]
fn a_recording_replays_and_a_different_host_is_found_at_its_first_difference() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = record(folder.path(), |_, _| {});
    let replayed = replay(Recording::read(&path).expect("readable")).expect("replayable");
    assert_eq!(replayed.verdict, ReplayVerdict::Same);
    assert_eq!(replayed.inputs, 93);
    // The host receives a different registration from the one recorded, as if the program had
    // changed.
    let folder = tempfile::tempdir().expect("a folder");
    let path = record(folder.path(), |n, bytes| {
        if n == 45 {
            bytes.clone_from(&registration("ANOTHER-OWNER"));
        }
    });
    let replayed = replay(Recording::read(&path).expect("readable")).expect("replayable");
    let ReplayVerdict::Differs(difference) = replayed.verdict else { panic!("{replayed:?}") };
    assert_eq!((difference.input, difference.time), (46, SimTime(45_000)));
}

#[test]
fn every_changed_byte_of_a_recording_is_noticed() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = record(folder.path(), |_, _| {});
    let whole = std::fs::read(&path).expect("the recording");
    let first = Recording::read(&path).expect("readable").position() as usize;
    for at in (first..whole.len()).step_by(sized(7, 53)) {
        let mut changed = whole.clone();
        changed[at] ^= 1;
        std::fs::write(&path, &changed).expect("written");
        let replayed = Recording::read(&path).and_then(replay);
        let is_accepted = |verdict| matches!(verdict, ReplayVerdict::Same | ReplayVerdict::CutOff);
        assert!(
            !replayed.is_ok_and(|replay| is_accepted(replay.verdict)),
            "byte {at} of {}",
            whole.len()
        );
    }
}

#[test]
fn a_corrupt_length_is_not_mistaken_for_a_truncated_recording() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = record(folder.path(), |_, _| {});
    let (whole, last) = (std::fs::read(&path).expect("the recording"), registration("HOST-29"));
    let at =
        whole.windows(last.len()).position(|window| window == last).expect("the last datagram");
    let verdict = |bytes: &[u8]| {
        std::fs::write(&path, bytes).expect("written");
        Recording::read(&path).and_then(replay).map(|replayed| replayed.verdict)
    };
    for end in [at, at + last.len(), whole.len() - 37, whole.len() - 1] {
        assert_eq!(verdict(&whole[..end]).expect("no damage"), ReplayVerdict::CutOff, "{end}");
    }
    // One length exceeds the rest of a complete file; the other exceeds that of any input.
    // The length of the payload precedes the sender's address and port, and the datagram's length.
    let length = at - 8;
    let beyond_file = [&whole[..length], &[0xFF, 0x7F], &whole[length + 1..]].concat();
    let beyond_limit = [&whole[..length], &[0xFF, 0xFF, 0xFF, 0xFF, 0x7F]].concat();
    for bytes in [beyond_file, beyond_limit] {
        assert!(matches!(verdict(&bytes), Err(RecordingError::Damaged { input: 91, .. })));
    }
}
