//! Cuts the power at every write and sync during a served database's day: registrations, releases,
//! refreshes, a static import, replication in both directions, scavenging through to deletion,
//! checkpoints and a backup.
//!
//! After each cut, the database must open, no acknowledged change may be missing, no version ID may
//! be reused, the server must converge with a partner that replicated before the cut, and the
//! backup must be absent or complete. A record may be in any state that it had since its last
//! acknowledged one.
//!
//! The power is cut again while the database is reopened. [`short_journal`] covers a short journal
//! that is reused many times, and a full disk.
//!
//! The same checks must detect two injected bugs: a response sent before its commit, and a version
//! reservation that is treated as durable but never written.

mod checks;
mod short_journal;

use crate::wins_support::{Compose, Delivery, Streams, name, new_server, request};
use checks::{check_power_cut, check_recovery};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimDuration, SimTime, SortedMap, WallTime};
use winstorm_netbios::wins::{
    CommitMode, LoadedStore, NameRecord, OperatorAction, Partner, PullPartner, PushPartner,
    RecordState, StoreCheckpoint, StoreError, StoreOp, StoreOptions, StreamEnd, StreamId,
    VersionId, WinsInput, WinsOutput, WinsProfile, WinsServer, WinsStore,
};
use winstorm_sim::disk::{Disk, DiskFile, DiskLoss, DiskParams};
use winstorm_test_size::is_full_size;
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode, compose};
use winstorm_wire::{NetbiosName, ScopeId};

const SUBJECT: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const PARTNER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const STATICS: &[u8] = b"10.3.0.1 FIXED-1\n10.3.0.2 FIXED-2\n10.3.0.3 FIXED-3 #DOM:LAB\n";

/// The bug injected into the server under test.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum InjectedBug {
    Nothing,
    /// Responses do not wait for their commit.
    AnswerFirst,
    /// The server reports a reserved range of version IDs as saved, but never writes the
    /// reservation to disk.
    ReserveForgotten,
}

/// The configuration of a run.
#[derive(Copy, Clone, Debug)]
struct Setup {
    commit: CommitMode,
    /// The options for a store with a journal, as a real server uses. If `None`, the store is a
    /// single simulated file.
    journal: Option<StoreOptions>,
    injected_bug: InjectedBug,
    /// The number of commits after which the disk is full.
    full_after: Option<usize>,
}

impl Setup {
    fn served(commit: CommitMode) -> Setup {
        let address = Some(SUBJECT);
        let journal = Some(StoreOptions { address, cache_bytes: 1 << 16, ..Default::default() });
        Setup { commit, journal, injected_bug: InjectedBug::Nothing, full_after: None }
    }
}

/// The history of one name's record on the server. The history holds every state of the record,
/// oldest first, and marks the oldest state that is acceptable after a power cut.
#[derive(Clone, Debug, Default)]
struct History {
    states: Vec<Option<NameRecord>>,
    /// The index in `states` of the latest acknowledged state. After a power cut, the name must be
    /// in this state or a later one.
    promised: usize,
}

struct World {
    setup: Setup,
    disk: Disk,
    store: WinsStore,
    /// The server under test and its partner, which never fails.
    servers: [WinsServer; 2],
    now: SimTime,
    partner_tickets: u64,
    /// Stream data and closures in flight, each with its destination server.
    in_flight: VecDeque<(usize, Delivery)>,
    streams: Streams,
    histories: SortedMap<NetbiosName, History>,

    /// The highest version assigned so far.
    highest_version: VersionId,
    backups: usize,
    commits: usize,
    /// A checkpoint that runs concurrently with the next commit.
    running_checkpoint: Option<StoreCheckpoint>,
}

/// Creates one of the two servers, which replicate only when the script requests it.
fn server(address: Ipv4Addr, commit: CommitMode) -> WinsServer {
    let other = if address == SUBJECT { PARTNER } else { SUBJECT };
    let pull =
        PullPartner { interval: None, first_at: None, at_start: false, members_first: false };
    let push = PushPartner {
        update_count: None,
        at_start: false,
        on_address_change: false,
        only_dynamic: false,
    };
    let usual = Partner::both_ways(other, SimDuration::from_hours(1));
    let partner = Partner { pull: Some(pull), push: Some(push), ..usual };
    let profile = WinsProfile {
        commit,
        // Scavenge only when the script requests it.
        scavenge_every: Some(SimDuration::from_days(400)),
        verification_interval: SimDuration::from_days(300),
        ..WinsProfile::default()
    };
    new_server(address, profile, vec![partner])
}

fn open(disk: &Disk, setup: Setup) -> Result<WinsStore, StoreError> {
    let Some(options) = setup.journal else { return WinsStore::open(disk.open("wins.db")) };
    WinsStore::open_journaled(disk.open("wins.db"), disk.open("wins.db.journal"), &options)
}

impl World {
    fn new(setup: Setup, disk: &Disk) -> Option<World> {
        let mut world = World::stopped(setup, disk, open(disk, setup).ok()?);
        world.input(1, WinsInput::Start);
        world.start_subject()?;
        Some(world)
    }

    /// Creates a world in which neither server has started.
    fn stopped(setup: Setup, disk: &Disk, store: WinsStore) -> World {
        World {
            setup,
            disk: disk.clone(),
            store,
            servers: [SUBJECT, PARTNER].map(|address| server(address, setup.commit)),
            now: SimTime::ZERO + SimDuration::from_secs(1),
            partner_tickets: 0,
            in_flight: VecDeque::new(),
            streams: Streams::default(),
            histories: SortedMap::new(),
            highest_version: VersionId::ZERO,
            backups: 0,
            commits: 0,
            running_checkpoint: None,
        }
    }

    /// Loads the store into the server under test and starts it.
    fn start_subject(&mut self) -> Option<()> {
        let loaded = self.store.load().ok()?;
        self.submit();
        self.servers[0] = server(SUBJECT, self.setup.commit);
        self.servers[0].load(loaded);
        self.input(0, WinsInput::Start);
        self.commit()
    }

    fn submit(&mut self) {
        self.now = self.disk.submit(self.now).unwrap_or(self.now);
    }

    fn clock(&self) -> Now {
        Now { time: self.now, wall: WallTime(self.now.0) }
    }

    fn input(&mut self, server: usize, input: WinsInput<'_>) {
        let mut out = Outbox::default();
        let now = self.clock();
        self.servers[server].handle(input, now, &mut out);
        self.outputs(server, out);
    }

    fn deadlines(&mut self) {
        let now = self.clock();
        for server in 0..2 {
            let mut out = Outbox::default();
            self.servers[server].on_deadline(now, &mut out);
            self.outputs(server, out);
        }
    }

    fn outputs(&mut self, server: usize, out: Outbox<WinsOutput>) {
        if server == 0 {
            self.remember();
        }
        let mut stored = 0;
        for item in &out.items {
            match *item {
                WinsOutput::Store(op) if server == 0 => {
                    let reserve = matches!(op, StoreOp::ReserveVersions { .. });
                    if !(reserve && self.setup.injected_bug == InjectedBug::ReserveForgotten) {
                        self.store.apply(&op, &out);
                    }
                    stored += 1;
                }
                WinsOutput::Store(_) => stored += 1,
                WinsOutput::Send { bytes, after_commit, .. } if server == 0 => {
                    self.answer(out.bytes(bytes), after_commit);
                }

                WinsOutput::Connect { stream, .. } => {
                    let peer = 1 - server;
                    let end = self.streams.connect(server, stream, peer);
                    let from = if server == 0 { SUBJECT } else { PARTNER };
                    self.in_flight.push_back((peer, Delivery::Opened(end, from)));
                    self.in_flight.push_back((server, Delivery::Connected(stream)));
                }
                WinsOutput::StreamSend { stream, bytes } => {
                    if let Some(&(peer, end)) = self.streams.ends.get(&(server, stream)) {
                        let bytes = out.bytes(bytes).to_vec();
                        self.in_flight.push_back((peer, Delivery::Data(end, bytes)));
                    }
                }
                WinsOutput::StreamClose { stream } => {
                    if let Some((peer, end)) = self.streams.close(server, stream) {
                        self.in_flight.push_back((peer, Delivery::Closed(end)));
                    }
                }
                _ => {}
            }
        }
        if server == 1 && stored > 0 {
            self.partner_tickets += stored;
            let ticket = self.partner_tickets;
            self.input(1, WinsInput::Durable { ticket });
        }
        if server == 0 && stored > 0 && self.setup.injected_bug == InjectedBug::ReserveForgotten {
            self.input(0, WinsInput::Durable { ticket: u64::MAX });
        }
    }

    /// Appends each changed record of the server under test to its history.
    fn remember(&mut self) {
        self.highest_version = self.highest_version.max(self.servers[0].core().own_maximum());
        let table = &self.servers[0].core().names;
        for record in table.iter() {
            let unregistered = || History { states: vec![None], promised: 0 };
            self.histories.entry(record.name).or_insert_with(unregistered);
        }
        for (name, history) in &mut self.histories {
            let state = table.get(name, &ScopeId::none()).map(|record| record.into_owned());
            if history.states.last() != Some(&state) {
                history.states.push(state);
            }
        }
    }

    /// Handles a response of the server under test. In strict mode, a positive response that does
    /// not wait for the commit acknowledges the record's current state at once.
    fn answer(&mut self, bytes: &[u8], after_commit: bool) {
        let packet = NamePacket::decode(bytes).expect("a server sends valid packets");
        let (opcode, rcode) = (packet.flags.opcode(), packet.flags.rcode());
        let changes = matches!(opcode, Opcode::Registration | Opcode::Refresh | Opcode::Release);
        let positive = changes && packet.flags.is_response() && rcode == Rcode::Ok;
        let waits = after_commit && self.setup.injected_bug != InjectedBug::AnswerFirst;
        if positive
            && !waits
            && self.setup.commit == CommitMode::Strict
            && let Some((name, _)) = packet.answer.and_then(|answer| answer.name)
            && let Some(history) = self.histories.get_mut(&name)
        {
            history.promised = history.states.len() - 1;
        }
    }

    /// Notifies the partner that its connections are broken.
    fn break_streams(&mut self) {
        (1..1000).for_each(|n| {
            self.input(
                1,
                WinsInput::StreamClosed { stream: StreamId(n), reason: StreamEnd::ByPeer },
            );
            self.input(
                1,
                WinsInput::StreamClosed {
                    stream: StreamId(StreamId::OUTGOING.0 + n),
                    reason: StreamEnd::ByPeer,
                },
            );
        });
        self.in_flight.clear();
        self.streams.ends.clear();
    }

    /// Kills and restarts the server process, while the host keeps running.
    fn kill_and_start(&mut self) -> Option<()> {
        self.running_checkpoint = None;
        self.disk.program_stopped();
        self.store = open(&self.disk, self.setup).ok()?;
        self.break_streams();
        self.start_subject()
    }

    /// Commits the pending changes, and records that they must survive a power cut from now on,
    /// whichever commit mode is in use.
    fn commit(&mut self) -> Option<()> {
        let committed = self.store.commit().ok()?;
        self.submit();
        for history in self.histories.values_mut() {
            history.promised = history.states.len() - 1;
        }
        self.input(0, WinsInput::Durable { ticket: committed.ticket });
        self.commits += 1;
        if self.setup.full_after == Some(self.commits) {
            self.disk.set_full(true);
        }
        // Mirror the behavior of the served database's thread.
        if let Some(checkpoint) = self.running_checkpoint.take() {
            checkpoint.run().ok()?;
            self.store.end_checkpoint(checkpoint);
            self.submit();
        }
        if self.store.checkpoint_due() {
            self.running_checkpoint = self.store.begin_checkpoint();
        }
        Some(())
    }

    fn checkpoint(&mut self) -> Option<()> {
        if let Some(checkpoint) = self.store.begin_checkpoint() {
            checkpoint.run().ok()?;
            self.store.end_checkpoint(checkpoint);
            self.submit();
        }
        Some(())
    }

    /// Delivers all pending stream events until replication is finished. Commits once per `each`
    /// deliveries, and again at the end.
    fn settle(&mut self, each: usize) -> Option<()> {
        for round in 0.. {
            let Some((server, what)) = self.in_flight.pop_front() else { break };
            self.input(server, what.input());
            if round % each == 0 {
                self.commit()?;
            }
            assert!(round < 10_000, "replication does not end");
        }
        self.commit()
    }

    fn request(&mut self, server: usize, compose: Compose, text: &str, address: Ipv4Addr) {
        self.input(server, request(compose, name(text), false, address).input());
    }

    fn register(&mut self, server: usize, n: u8) {
        let text = format!("PC-{server}-{n}");
        let address = Ipv4Addr::new(10, 2 + server as u8, 0, n + 1);
        self.request(server, compose::registration, &text, address);
    }

    fn pull(&mut self, server: usize) {
        self.input(server, WinsInput::Operator(OperatorAction::PullNow { partner: None }));
    }

    fn scavenge(&mut self, after: SimDuration) -> Option<()> {
        self.now += after;
        self.input(0, WinsInput::Operator(OperatorAction::Scavenge { force: true }));
        for _ in 0..4 {
            self.now += SimDuration::from_secs(1);
            self.deadlines();
        }
        self.settle(1)
    }

    /// Copies the database to a temporary file, then renames the copy.
    fn back_up(&mut self) -> Option<()> {
        self.disk.remove_file("backup.part");
        let part: DiskFile = self.disk.open("backup.part");
        self.store.begin_backup().ok()?.write(part).ok()?;
        self.submit();
        self.disk.rename_file("backup.part", "backup").ok()?;
        self.submit();
        self.backups += 1;
        Some(())
    }

    /// Runs the day's script. Returns `None` if the disk stopped.
    fn day(&mut self) -> Option<()> {
        let text = STATICS.to_vec();
        self.input(0, WinsInput::Operator(OperatorAction::ImportLmhosts { text }));
        self.commit()?;
        for n in 0..9 {
            self.register(0, n);
            if n % 3 == 2 {
                self.commit()?;
            }
        }
        (0..5).for_each(|n| self.register(1, n));
        self.pull(0);
        self.settle(2)?;
        self.checkpoint()?;
        self.request(0, compose::release, "PC-0-1", Ipv4Addr::new(10, 2, 0, 2));
        self.request(0, compose::refresh, "PC-0-2", Ipv4Addr::new(10, 2, 0, 3));
        self.commit()?;
        self.pull(1);
        self.settle(3)?;
        self.back_up()?;
        if self.setup.journal.is_some() {
            // Restart twice, so that the second start finds no changes left by the first.
            self.kill_and_start()?;
            self.kill_and_start()?;
        }
        (9..12).for_each(|n| self.register(0, n));
        (5..8).for_each(|n| self.register(1, n));
        self.pull(0);
        self.settle(1)?;
        // Change an address, which assigns a new version.
        self.request(0, compose::release, "PC-0-3", Ipv4Addr::new(10, 2, 0, 4));
        self.request(0, compose::registration, "PC-0-3", Ipv4Addr::new(10, 2, 9, 9));
        self.commit()?;
        for _ in 0..3 {
            self.scavenge(SimDuration::from_hours(145))?;
        }
        self.checkpoint()?;
        (12..14).for_each(|n| self.register(0, n));
        self.commit()?;
        self.back_up()?;
        self.pull(1);
        self.settle(1)
    }
}

/// The state needed to continue a run after the power cut.
struct RunState {
    histories: SortedMap<NetbiosName, History>,
    highest_version: VersionId,
    backups: usize,
    now: SimTime,
    partner: WinsServer,
    partner_tickets: u64,
    commits: usize,
}

/// Simulates a day of server activity, stopping early if the disk stops, and then tries to close
/// the database.
///
/// Returns the final state and a flag that is `true` if the day finished and the database closed
/// successfully.
fn run(setup: Setup, disk: &Disk) -> Option<(RunState, bool)> {
    let mut world = World::new(setup, disk)?;
    let whole = world.day().is_some();
    let World { histories, highest_version, backups, now, partner_tickets, commits, .. } = world;
    let [_, partner] = world.servers;
    drop(world.running_checkpoint);
    let closed = world.store.close().is_ok();
    let left =
        RunState { histories, highest_version, backups, now, partner, partner_tickets, commits };
    Some((left, whole && closed))
}

fn operations(setup: Setup) -> u64 {
    let disk = Disk::new(DiskParams::default());
    let (left, whole) = run(setup, &disk).expect("the disk never stops");
    assert!(whole && left.backups == 2 && left.histories.len() > 25, "the day is whole");
    let states = left.histories.values().flat_map(|history| &history.states).flatten();
    let tombstones = states.filter(|record| record.state == RecordState::Tombstone).count();
    let deleted = left.histories.values().filter(|history| history.states.last() == Some(&None));
    assert!(tombstones > 5 && deleted.count() > 5, "scavenging went down to deletion");
    let counters = disk.counters();
    counters.writes + counters.syncs
}

/// Cuts the power after every `stride`-th write or sync of a day, once for each seed.
fn every_cut(setup: Setup, stride: usize, seeds: std::ops::Range<u64>) {
    let operations = operations(setup);
    assert!(operations > 150, "{operations}");
    for stop in (0..=operations).step_by(stride) {
        for seed in seeds.clone() {
            let verdict = check_power_cut(setup, stop, seed);
            assert_eq!(verdict, Ok(()), "{setup:?}, stopped after {stop}, seed {seed}");
        }
    }
}

#[test]
fn every_write_and_sync_of_a_strict_day() {
    every_cut(Setup::served(CommitMode::Strict), 1, 0..if is_full_size() { 2 } else { 1 });
}

#[test]
fn every_write_and_sync_of_a_lazy_day() {
    let (stride, seeds) = if is_full_size() { (1, 3..5) } else { (7, 3..4) };
    every_cut(Setup::served(CommitMode::Lazy), stride, seeds);
}

#[test]
fn every_write_and_sync_of_a_simulated_servers_day() {
    let setup = Setup { journal: None, ..Setup::served(CommitMode::Strict) };
    every_cut(setup, 1, 5..6);
}

#[test]
fn injected_bugs_are_found() {
    for (injected, complaint) in [
        (InjectedBug::AnswerFirst, "was promised as"),
        (InjectedBug::ReserveForgotten, "is used again"),
    ] {
        let setup = Setup { injected_bug: injected, ..Setup::served(CommitMode::Strict) };
        let mut stops = (0..operations(setup)).step_by(3);
        let found =
            stops.find_map(|stop| check_power_cut(setup, stop, 1).err()).unwrap_or_default();
        assert!(found.contains(complaint), "{injected:?}: {found:?}");
    }
}
