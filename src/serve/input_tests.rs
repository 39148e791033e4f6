//! Tests of the served host in isolation: deferred responses, registration with its own server, and
//! replay of recordings.

use super::super::record::{Recorder, Recording};
use super::super::replay::{ReplayVerdict, replay};
use super::super::store_file::StoreFile;
use super::*;
use std::path::Path;
use winstorm_base::{Outbox, SimDuration, SimTime, WallTime};
use winstorm_netbios::nameserver::{RecordTransition, Scratch};
use winstorm_netbios::nbt::NbtOutput;
use winstorm_netbios::wins::{Observation, StoreOp, WinsOutput, WinsStore};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NamePacket, NbFlags, Opcode, Rcode, compose};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const OWN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 5);
const CLIENT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 9), 1500);

/// The host's outputs: the datagrams sent and the number of store operations.
#[derive(Debug, Default)]
struct CapturedEffects {
    sent: Vec<(SocketAddrV4, Vec<u8>)>,
    stored: usize,
    answered: usize,
    defended: usize,
    scratch: Scratch,
}

impl Effects for CapturedEffects {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.scratch
    }
    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>) {
        if let NbtOutput::Send { to, bytes } = *output {
            self.send(to, out.bytes(bytes));
        }
    }
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        self.sent.push((to, bytes.to_vec()));
    }
    fn connect(&mut self, _: StreamId, _: SocketAddrV4) {}
    fn stream_send(&mut self, _: StreamId, _: &[u8]) {}
    fn stream_close(&mut self, _: StreamId) {}
    fn store(&mut self, _: &StoreOp, _: &Outbox<WinsOutput>, _: Option<RecordTransition>) {
        self.stored += 1;
    }
    fn observe(&mut self, _: &Observation) {}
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
        let mut bench = Fixture { host, seen: CapturedEffects::default(), time: SimTime(1) };
        bench.input(HostInput::Start);
        bench.commit();
        bench.input(HostInput::Boot);
        bench.commit();
        bench.commit();
        bench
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
        let bytes = registration(base);
        self.input(HostInput::Datagram { from: CLIENT, bytes: &bytes });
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
    let mut bench = Fixture::start(&settings(true));
    bench.register("FIRST");
    bench.input(HostInput::Commit);
    bench.register("SECOND");
    assert_eq!((bench.seen.codes(), bench.host.answers_waiting()), (vec![], 2));
    bench.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!((bench.seen.codes(), bench.host.answers_waiting()), (vec![Rcode::Ok], 1));
    bench.commit();
    assert_eq!((bench.seen.codes(), bench.host.answers_waiting()), (vec![Rcode::Ok], 0));
    let mut bench = Fixture::start(&settings(false));
    bench.register("FIRST");
    assert_eq!(bench.seen.codes(), [Rcode::Ok]);
}

#[test]
fn the_next_commit_may_begin_before_the_answers_of_the_last_one_leave() {
    let mut bench = Fixture::start(&settings(true));
    bench.register("FIRST");
    bench.input(HostInput::Commit);
    bench.register("SECOND");
    bench.input(HostInput::Durable { checkpoint: false, next: true });
    assert_eq!((bench.seen.codes(), bench.host.answers_waiting()), (vec![Rcode::Ok], 1));
    assert!(bench.host.is_committing() && !bench.host.is_dirty());
    bench.register("THIRD");
    bench.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!((bench.seen.codes(), bench.host.answers_waiting()), (vec![Rcode::Ok], 1));
    assert!(bench.host.is_dirty());
}

#[test]
fn an_answer_about_what_is_being_written_waits_for_that_commit_only() {
    let mut bench = Fixture::start(&settings(true));
    bench.register("FIRST");
    bench.input(HostInput::Commit);
    // Repeating the request at the same instant stores nothing new, but the record is not yet
    // durable either.
    let stored = bench.seen.stored;
    let query = claim("FIRST", compose::release);
    bench.input(HostInput::Datagram { from: CLIENT, bytes: &query });
    assert!(bench.seen.stored > stored, "the release is stored");
    bench.input(HostInput::Durable { checkpoint: false, next: false });
    assert_eq!(bench.seen.codes(), [Rcode::Ok]);
    bench.commit();
    assert_eq!(bench.seen.codes(), [Rcode::Ok]);
}

// rule: start/own-names
#[test]
fn the_host_registers_its_names_with_its_own_server_and_refuses_others() {
    let mut bench = Fixture::start(&settings(true));
    assert!(bench.seen.sent.is_empty(), "nothing of it reached a socket");
    let own = NetbiosName::new("OURSRV", Suffix::SERVER).expect("a name");
    assert!(bench.host.wins().expect("it runs").core().names.get(&own, &ScopeId::none()).is_some());
    bench.register("OURSRV");
    assert_eq!(bench.seen.codes(), [Rcode::Active]);
    for write in [compose::refresh, compose::refresh_alternate, compose::release] {
        let bytes = claim("OURSRV", write);
        bench.input(HostInput::Datagram { from: CLIENT, bytes: &bytes });
        assert_eq!(bench.seen.codes(), [Rcode::Active]);
    }
    assert_eq!(bench.seen.defended, 4);
    // Another local program releases the name for the host's own address, while the host is still
    // running.
    let release =
        claim("OURSRV", |claim, out| compose::release(&Claim { address: OWN, ..*claim }, out));
    bench.input(HostInput::Datagram { from: CLIENT, bytes: &release });
    assert_eq!(bench.seen.codes(), [Rcode::Active]);
    assert!(
        bench
            .host
            .wins()
            .expect("it runs")
            .core()
            .names
            .get(&own, &ScopeId::none())
            .is_some_and(|it| it.is_active())
    );
    let mut status = Vec::new();
    let any = NetbiosName::ANY;
    compose::node_status_request(9, &any, &ScopeId::none(), false, &mut status);
    bench.input(HostInput::Datagram { from: CLIENT, bytes: &status });
    let (to, answer) = bench.seen.sent.pop().expect("an answer");
    assert_eq!(to, CLIENT, "to the port that asked");
    assert_eq!(NamePacket::decode(&answer).expect("a packet").opcode(), Opcode::Query);
    assert_eq!(bench.seen.answered, 1);
}

#[test]
fn the_hosts_own_names_are_answered_as_any_other_names() {
    let mut bench = Fixture::start(&Settings { workgroup: "OFFICE".into(), ..settings(true) });
    let mut ask = |base: &str, suffix: Suffix, recursion: u8| {
        let (name, mut bytes) = (NetbiosName::new(base, suffix).expect("a name"), Vec::new());
        compose::query(5, &name, &ScopeId::none(), false, &mut bytes);
        bytes[2] = recursion;
        bench.input(HostInput::Datagram { from: CLIENT, bytes: &bytes });
        let (_, answer) = bench.seen.sent.pop().expect("an answer");
        let packet = NamePacket::decode(&answer).expect("a packet");
        let entry = packet.answer.expect("a record").entries().next().expect("an address");
        (packet.flags.0, entry.flags.is_group(), entry.address)
    };
    assert_eq!(ask("OURSRV", Suffix::SERVER, 1), (0x8580, false, OWN));
    assert_eq!(ask("OFFICE", Suffix::WORKSTATION, 1), (0x8580, true, Ipv4Addr::BROADCAST));
    assert_eq!(ask("OURSRV", Suffix::SERVER, 0), (0x8480, false, OWN), "RD is as it was asked");
}

#[test]
fn a_refused_claim_names_the_holder_and_node_status_invents_no_adapter() {
    let mut bench = Fixture::start(&settings(true));
    bench.register("OURSRV");
    let (_, refusal) = bench.seen.sent.pop().expect("a refusal");
    let packet = NamePacket::decode(&refusal).expect("a packet");
    let entry = packet.answer.expect("a record").entries().next().expect("an address");
    assert_eq!((packet.flags.rcode(), entry.address), (Rcode::Active, OWN));
    let mut status = Vec::new();
    compose::node_status_request(9, &NetbiosName::ANY, &ScopeId::none(), true, &mut status);
    bench.input(HostInput::Datagram { from: CLIENT, bytes: &status });
    let (_, answer) = bench.seen.sent.pop().expect("an answer, also to the broadcast bit");
    let packet = NamePacket::decode(&answer).expect("a packet");
    let status = packet.answer.expect("a record").node_status().expect("a table");
    assert_eq!(status.statistics().map(|it| it.unit_id), Some([0; 6]));
}

#[test]
fn a_storm_beyond_the_queue_is_answered_early() {
    let settings = Settings { burst_queue: 50, ..settings(true) };
    let mut bench = Fixture::start(&settings);
    for n in 0..60 {
        bench.register(&format!("HOST-{n}"));
    }
    // Fifty responses wait for the disk. The other requests received a short time to live and are
    // not stored.
    assert_eq!((bench.host.answers_waiting(), bench.seen.codes().len()), (50, 10));
}

/// Runs a host with a recorder attached and returns the path of the recording.
fn record(folder: &Path, change: impl Fn(usize, &mut Vec<u8>)) -> std::path::PathBuf {
    let settings = settings(true);
    let path = folder.join("recording");
    let store = folder.join("wins.db");
    let file = StoreFile::open(&store).expect("a file");
    let journal = StoreFile::open(&super::super::store_file::journal_path(&store)).expect("a file");
    let config = settings.config().expect("good settings");
    let mut recorder =
        Recorder::create(&path, &settings, &config, &file, &journal).expect("a recording");
    let mut store = WinsStore::open_journaled(file.clone(), journal, &settings.store_options())
        .expect("a store");
    let mut host = served_host(&settings, config, LoadedStore::default()).expect("good names");
    host.keep_digest();
    let mut disk = Disk(Vec::new(), Scratch::default());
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
        let (told, done) = match bytes.is_empty() {
            true => (None, input),
            false => (Some(datagram(&written)), datagram(&bytes)),
        };
        let step = (
            matches!(done, HostInput::Commit),
            matches!(done, HostInput::Durable { checkpoint: true, .. }),
        );
        feed(&mut host, done, now, &mut disk);
        recorder.input(&told.unwrap_or(done), now, host.digest());
        if step.0 {
            std::mem::take(&mut disk.0).iter().for_each(|out| store.apply_all(out));
            store.commit().expect("a commit");
        }
        if step.1
            && let Some(checkpoint) = store.begin_checkpoint()
        {
            checkpoint.run().expect("a checkpoint");
            store.end_checkpoint(checkpoint);
        }
    }
    store.close().expect("closed");
    let (length, digest) = file.digest().expect("readable");
    recorder.finish(host.digest(), length, digest).expect("recorded");
    path
}

/// Buffers store operations until a commit.
struct Disk(Vec<Outbox<WinsOutput>>, Scratch);

impl Effects for Disk {
    fn scratch(&mut self) -> &mut Scratch {
        &mut self.1
    }
    fn netbt(&mut self, _: &NbtOutput, _: &Outbox<NbtOutput>) {}
    fn send(&mut self, _: SocketAddrV4, _: &[u8]) {}
    fn connect(&mut self, _: StreamId, _: SocketAddrV4) {}
    fn stream_send(&mut self, _: StreamId, _: &[u8]) {}
    fn stream_close(&mut self, _: StreamId) {}
    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, _: Option<RecordTransition>) {
        let mut one = out.clone();
        one.items = vec![WinsOutput::Store(*op)];
        self.0.push(one);
    }
    fn observe(&mut self, _: &Observation) {}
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
            bytes.clone_from(&registration("SOMEBODY-ELSE"));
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
    let first = whole.len() - Recording::read(&path).expect("readable").bytes_left();
    for at in (first..whole.len()).step_by(if cfg!(debug_assertions) { 53 } else { 7 }) {
        let mut changed = whole.clone();
        changed[at] ^= 1;
        std::fs::write(&path, &changed).expect("written");
        let replayed = Recording::read(&path).and_then(replay);
        let same = replayed.is_ok_and(|replayed| replayed.verdict == ReplayVerdict::Same);
        assert!(!same, "byte {at} of {}", whole.len());
    }
}
