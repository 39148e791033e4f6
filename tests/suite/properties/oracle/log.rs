//! A log of what each WINS server holds and receives in a run.
//!
//! What a server holds comes from comparing its whole table with a copy. What it receives comes from the
//! packets. The server's events only tell when to look, and whether a client or a partner caused a change.

use super::streams::Streams;
use crate::lab;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, LazyLock};
use winstorm_base::{SimTime, WallTime};
use winstorm_explore::RunOptions;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::host::wins_events::WinsProtocolEvent;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_netbios::wins::replication::from_wire;
use winstorm_netbios::wins::{Core, NameRecord, Observation, Owner, RequestKind};
use winstorm_netbios::wire::replication::{OwnerRecord, ReplicaRecord, ReplicationBody};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{History, Instrumentation, Plan, Plugin, Plugins, Recording};
use winstorm_sim::net::{Capture, Frame};
use winstorm_sim::{HostEvent, HostEventKind, HostId};
use winstorm_wire::{NetbiosName, ScopeId};

pub(super) type Key = (NetbiosName, ScopeId);

/// The records that the servers held and received. A server is identified by its index in `servers`.
#[derive(Default)]
pub(crate) struct Log {
    pub(super) servers: Vec<Server>,
    /// The entries about each name, in the order in which they were made.
    pub(super) names: BTreeMap<Key, Vec<Entry>>,
    pub pulls: Vec<Pull>,
}

pub(super) struct Server {
    pub host: HostId,
    pub name: String,
    pub address: Ipv4Addr,
    /// The periods in which the server was stopped or paused. The first ends with its first start, and one
    /// that is still open at [`SimTime::MAX`].
    pub pauses: Vec<(SimTime, SimTime)>,
}

#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub at: SimTime,
    pub server: usize,
    pub event: Event,
}

#[derive(Clone, Debug)]
pub(super) enum Event {
    /// The server has stored `record`, or has deleted the name.
    Stored { record: Option<NameRecord>, cause: Cause, has_new_version: bool },
    /// The server has started with another record than it had when it stopped.
    Lost { record: Option<NameRecord>, stopped_at: SimTime },
    /// A wipe or a restore has left the stopped server with this record.
    Erased(Option<NameRecord>),
    /// The server has been sent this record, and has decided what to do with it.
    Received(NameRecord),
    /// A filter has kept this record out of a pull.
    Withheld(NameRecord),
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Cause {
    /// A client's request, which entered or renewed these addresses.
    Request { addresses: Vec<Ipv4Addr>, is_refresh: bool },
    /// A release by the client with this address.
    Release(Ipv4Addr),
    /// An administrator or the scavenger.
    Maintenance,
    /// A replica, a verification or a conflict.
    Replication,
}

/// The beginning of a pull.
pub(crate) struct Pull {
    pub puller: Ipv4Addr,
    pub partner: Ipv4Addr,
    /// The time at which the partner sent its map.
    pub at: SimTime,
    /// The time of the last request for records, or `at` without one. Other partners can delay it.
    pub requested_at: SimTime,
}

/// Loads a scenario so that [`record`] can run it.
pub(super) fn load(text: &str) -> Arc<Plan> {
    static PLUGIN: Plugin = Plugin {
        instrumentation: Instrumentation {
            history: |_, _| Some(Box::new(Tap)),
            ..Instrumentation::EMPTY
        },
        ..Plugin::named("oracle")
    };
    static PLUGINS: LazyLock<Plugins> = LazyLock::new(|| {
        let all = Vec::from_iter(lab::plugins().iter().chain([&PLUGIN]));
        Plugins::new(&all).expect("the plugin declares nothing")
    });
    winstorm_test_support::lab::plan(&PLUGINS, text)
}

/// Runs `plan`, in which an administrator edits a database at the times `edits`.
pub(super) fn record(
    plan: &Arc<Plan>,
    edits: BTreeSet<SimTime>,
    until: Option<SimTime>,
) -> (RunResult, Log) {
    let mut recorder = Recorder { edits, ..Recorder::default() };
    for host in plan.wins_servers() {
        recorder.log.servers.push(Server {
            host,
            name: plan.server_name(host),
            address: plan.server_address(host),
            pauses: vec![(SimTime::ZERO, SimTime::MAX)],
        });
        recorder.states.push(State::default());
    }
    RECORDER.set(recorder);
    let options = RunOptions { capture: Some(Box::new(Tap)), until, ..RunOptions::default() };
    let result = lab::run_plan(plan, options);
    (result, RECORDER.take().log)
}

thread_local! {
    /// A run hands back neither its histories nor its capture, but stays on its thread.
    static RECORDER: RefCell<Recorder> = RefCell::default();
}

/// Passes the events and frames of a run to the [`RECORDER`].
#[derive(Clone)]
struct Tap;

#[derive(Default)]
struct Recorder {
    log: Log,
    states: Vec<State>,
    edits: BTreeSet<SimTime>,
    streams: Streams,
}

/// The recorder's state for one server.
#[derive(Default)]
struct State {
    table: BTreeMap<Key, NameRecord>,
    /// The time since which the server has been stopped, if it has run before.
    stopped_at: Option<SimTime>,
    /// Whether the server's disk was wiped or restored in the current kernel event.
    is_erased: bool,
    /// The server's reports in the current kernel event.
    events: Vec<WinsProtocolEvent>,
    /// The owners whose records the server never pulls.
    banned: Vec<Ipv4Addr>,
    /// The map that each partner has sent, until the server has planned its pull.
    maps: BTreeMap<Ipv4Addr, Vec<OwnerRecord>>,
    /// The server's last request for records to each partner.
    requests: BTreeMap<Ipv4Addr, OwnerRecord>,
    /// The last records that each partner has sent to the server, with their owner.
    responses: BTreeMap<Ipv4Addr, (Owner, Vec<ReplicaRecord>)>,
    /// The replicas that wait for a challenge or for a version ID.
    undecided: Vec<NameRecord>,
    /// The name of each challenge in progress.
    challenges: Vec<NetbiosName>,
    /// The names that wait for a version ID.
    postponed: BTreeSet<NetbiosName>,
    /// The names that the server released as it shut down, too late for its table to be read.
    last_releases: BTreeMap<NetbiosName, Ipv4Addr>,
}

impl Capture for Tap {
    fn frame(&mut self, frame: &Frame<'_>) {
        RECORDER.with_borrow_mut(|recorder| {
            let (from, to) = (*frame.header.source.ip(), *frame.header.destination.ip());
            for message in recorder.streams.read(frame) {
                recorder.on_message(from, to, message, frame.time);
            }
        });
    }
}

impl History for Tap {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let reported = event.kind.protocol_event::<WinsProtocolEvent>();
        let is_erased = event.kind.disk_lost_since().is_some();
        if reported.is_none() && !is_erased && !matches!(event.kind, HostEventKind::Paused(_)) {
            return;
        }
        RECORDER.with_borrow_mut(|recorder| {
            let servers = &mut recorder.log.servers;
            let Some(index) = servers.iter().position(|server| server.host == event.host) else {
                return;
            };
            recorder.states[index].events.extend(reported.copied());
            recorder.states[index].is_erased |= is_erased;
            let host = run.world.host(event.host);
            servers[index].set_running(host.is_running() && host.wins().is_some(), run.now);
        });
    }

    fn settle(&mut self, _: Option<HostId>, run: &mut Recording<'_>) {
        RECORDER.with_borrow_mut(|recorder| {
            for server in 0..recorder.states.len() {
                let is_erased = std::mem::take(&mut recorder.states[server].is_erased);
                if !recorder.states[server].events.is_empty() {
                    recorder.on_events(server, run);
                }
                if is_erased && recorder.log.servers[server].first_start() <= run.now {
                    recorder.on_erasure(server, run);
                }
            }
        });
    }
}

impl Server {
    pub(super) fn first_start(&self) -> SimTime {
        self.pauses[0].1
    }

    fn set_running(&mut self, is_running: bool, now: SimTime) {
        let (_, end) = self.pauses.last_mut().expect("a server is stopped at first");
        if is_running {
            *end = now.min(*end);
        } else if *end < SimTime::MAX {
            self.pauses.push((now, SimTime::MAX));
        }
    }
}

impl Log {
    pub(super) fn server_at(&self, address: Ipv4Addr) -> usize {
        self.servers.iter().position(|server| server.address == address).expect("a WINS server")
    }

    fn add(&mut self, key: Key, at: SimTime, server: usize, event: Event) {
        self.names.entry(key).or_default().push(Entry { at, server, event });
    }
}

impl Recorder {
    fn on_message(&mut self, from: Ipv4Addr, to: Ipv4Addr, message: ReplicationBody, at: SimTime) {
        let (sender, receiver) = (self.log.server_at(from), self.log.server_at(to));
        match message {
            ReplicationBody::MapResponse { owners, .. } => {
                self.states[receiver].maps.insert(from, owners);
                self.log.pulls.push(Pull { puller: to, partner: from, at, requested_at: at });
            }
            ReplicationBody::Notification(notification) => {
                self.states[receiver].maps.insert(from, notification.owners);
            }
            ReplicationBody::RecordsRequest(range) => {
                self.states[sender].requests.insert(to, range);
                self.log_banned_records(sender, at);
                let mut pulls = self.log.pulls.iter_mut();
                if let Some(pull) = pulls.rfind(|pull| (pull.puller, pull.partner) == (from, to)) {
                    pull.requested_at = at;
                }
            }
            ReplicationBody::RecordsResponse(records) => {
                // The receiver may have stopped since it asked.
                let Some(&range) = self.states[receiver].requests.get(&from) else { return };
                // A partner that sends only dynamic records leaves the static ones out of the range.
                for (key, record) in &self.states[sender].table {
                    if record.is_static()
                        && record.owner.0 == range.owner
                        && (range.version_min..=range.version_max).contains(&record.version.0)
                        && !records.iter().any(|wire| wire.version == record.version.0)
                    {
                        self.log.add(key.clone(), at, receiver, Event::Withheld(record.clone()));
                    }
                }
                self.states[receiver].responses.insert(from, (Owner(range.owner), records));
            }
            _ => {}
        }
    }

    /// Logs what `server` has done in the current kernel event.
    fn on_events(&mut self, server: usize, run: &Recording<'_>) {
        let state = &mut self.states[server];
        let events = std::mem::take(&mut state.events);
        let mut seen = Vec::new();
        for event in &events {
            if let WinsProtocolEvent::Observed(observation) = event {
                state.follow(observation);
                seen.push(*observation);
            }
        }
        if events.contains(&WinsProtocolEvent::Down) {
            let table = std::mem::take(&mut state.table);
            *state = State { table, stopped_at: Some(run.now), ..State::default() };
            for observation in &seen {
                if let Observation::Releasing { name, from } = *observation {
                    state.last_releases.insert(name, from);
                }
            }
        }
        let Some(wins) = run.world.host(self.log.servers[server].host).wins() else { return };
        let core = wins.core();
        state.banned.clone_from(&core.profile.persona_non_grata);
        if !events.iter().all(leaves_table_alone) {
            self.compare_table(server, core, &seen, run.now);
        }
        for observation in &seen {
            match *observation {
                Observation::Pulled { from, records, .. } => {
                    self.states[server].take_response(from, records, core);
                }
                Observation::PullCompleted { .. } => self.log_banned_records(server, run.now),
                _ => {}
            }
        }
        let State { undecided, challenges, postponed, .. } = &mut self.states[server];
        let is_decided = |replica: &mut NameRecord| {
            !challenges.contains(&replica.name) && !postponed.contains(&replica.name)
        };
        for replica in undecided.extract_if(.., is_decided) {
            let key = (replica.name, replica.scope.clone());
            self.log.add(key, run.now, server, Event::Received(replica));
        }
    }

    /// Logs what a wipe or a restore has left on the disk of `server`.
    fn on_erasure(&mut self, server: usize, run: &Recording<'_>) {
        let names = run.world.host(self.log.servers[server].host).stopped_wins_names();
        let mut table = BTreeMap::new();
        for record in names.expect("the server has stopped").iter() {
            table.insert((record.name, record.scope.clone()), record.into_owned());
        }
        let new = State { table, stopped_at: Some(run.now), ..State::default() };
        let old = std::mem::replace(&mut self.states[server], new).table;
        let table = &self.states[server].table;
        for key in BTreeSet::from_iter(old.keys().chain(table.keys())) {
            self.log.add(key.clone(), run.now, server, Event::Erased(table.get(key).cloned()));
        }
    }

    fn compare_table(&mut self, server: usize, core: &Core, seen: &[Observation], now: SimTime) {
        let stopped_at = self.states[server].stopped_at.take();
        let last_releases = std::mem::take(&mut self.states[server].last_releases);
        let table = &mut self.states[server].table;
        let mut changes = Vec::new();
        let mut kept = 0;
        for record in core.names.iter() {
            let key = (record.name, record.scope.clone());
            let old = table.get(&key);
            kept += usize::from(old.is_some());
            if old != Some(&record) {
                changes.push((key, Some(record.into_owned())));
            }
        }
        if kept < table.len() {
            let deleted =
                table.keys().filter(|(name, scope)| core.names.get(name, scope).is_none());
            changes.extend(deleted.map(|key| (key.clone(), None)));
        }

        for (key, record) in changes {
            let old = match &record {
                Some(record) => table.insert(key.clone(), record.clone()),
                None => table.remove(&key),
            };
            let has_new_version = record.as_ref().is_some_and(|record| {
                let (name, owner, version) = (record.name, record.owner, record.version);
                seen.contains(&Observation::VersionAssigned { name, owner, version })
            });
            let is_edit = self.edits.contains(&now);
            let cause = cause_of(key.0, old.as_ref(), record.as_ref(), seen, is_edit);
            let is_registration = matches!(cause, Cause::Request { is_refresh: false, .. });
            let is_own = |record: &NameRecord| record.owner == core.own;
            let was_replica = old.as_ref().is_some_and(|old| !is_own(old));
            let is_inactive = record.as_ref().is_some_and(|new| is_own(new) && !new.is_active());
            let last_release = last_releases.get(&key.0).filter(|_| is_inactive);
            if old.map(without_stamps) == record.clone().map(without_stamps) && !is_registration {
                continue;
            }
            let event = match (stopped_at, last_release) {
                // Like a loss by a power cut, such a release counts only once the restart shows it.
                (_, Some(&from)) => Event::Stored {
                    record,
                    cause: Cause::Release(from),
                    has_new_version: was_replica,
                },
                (Some(stopped_at), None) if !has_new_version => Event::Lost { record, stopped_at },
                _ => Event::Stored { record, cause, has_new_version },
            };
            self.log.add(key, now, server, event);
        }
    }

    /// Logs the records that partners have offered to `server`, but whose owner it bans.
    fn log_banned_records(&mut self, server: usize, now: SimTime) {
        for offer in std::mem::take(&mut self.states[server].maps).into_values().flatten() {
            if !self.states[server].banned.contains(&offer.owner) {
                continue;
            }
            for (key, record) in self.states.iter().flat_map(|state| &state.table) {
                if record.owner.0 == offer.owner && record.version.0 <= offer.version_max {
                    self.log.add(key.clone(), now, server, Event::Withheld(record.clone()));
                }
            }
        }
    }
}

impl State {
    fn follow(&mut self, observation: &Observation) {
        match *observation {
            Observation::ChallengeBegan { name } => self.challenges.push(name),
            Observation::ChallengeEnded { name, .. } => {
                let index = self.challenges.iter().position(|&other| other == name);
                self.challenges.remove(index.expect("the challenge has begun"));
            }
            Observation::NoVersion { name } => _ = self.postponed.insert(name),
            Observation::VersionAssigned { name, .. } => _ = self.postponed.remove(&name),
            _ => {}
        }
    }

    /// Adds the `count` records that the server has pulled from the partner at `from` to the undecided ones.
    fn take_response(&mut self, from: Ipv4Addr, count: u32, core: &Core) {
        let (owner, response) = self.responses.remove(&from).expect("the capture has the response");
        assert_eq!(response.len(), count as usize, "the capture has another response");
        for wire in &response {
            self.undecided.extend(from_wire(wire, owner, &core.profile, WallTime::default()));
        }
    }
}

/// Returns `true` for the most frequent events, after which a comparison of the table would waste time.
fn leaves_table_alone(event: &WinsProtocolEvent) -> bool {
    use Observation::*;
    matches!(
        event,
        WinsProtocolEvent::Committed
            | WinsProtocolEvent::Observed(
                PullBegan { .. }
                    | PullCompleted { .. }
                    | PullFailed { .. }
                    | Logged(..)
                    | Answered { request: RequestKind::Query, .. }
            )
    )
}

/// Returns why the record of `name` has changed from `old` to `new` in a kernel event with the
/// observations `seen`. `is_edit` is `true` if an administrator acts at that instant.
fn cause_of(
    name: NetbiosName,
    old: Option<&NameRecord>,
    new: Option<&NameRecord>,
    seen: &[Observation],
    is_edit: bool,
) -> Cause {
    let request = |is_refresh| {
        let members = new.iter().flat_map(|new| new.members.iter());
        let renewed = members.filter(|member| old.is_none_or(|old| !old.members.contains(member)));
        Cause::Request { addresses: renewed.map(|member| member.address).collect(), is_refresh }
    };
    let accepted =
        |request| seen.contains(&Observation::Answered { request, name, positive: true });
    if accepted(RequestKind::Registration)
        || seen.contains(&Observation::BurstProcessed { name, accepted: true })
    {
        return request(false);
    }
    if accepted(RequestKind::Refresh) {
        // After a pause, a record can expire and be refreshed in one event, which registers it anew.
        let has_expired = seen.iter().any(is_scavenging)
            && old.zip(new).is_some_and(|(old, new)| old.version != new.version);
        return request(!has_expired);
    }
    let mut is_maintenance = is_edit;
    for observation in seen {
        match *observation {
            Observation::Releasing { name: released, from } if released == name => {
                return Cause::Release(from);
            }
            _ if is_scavenging(observation) => is_maintenance = true,
            Observation::VersionAssigned { name: mapped, .. } if mapped == name => {
                is_maintenance |= new.is_some_and(NameRecord::is_static);
            }
            _ => {}
        }
    }
    if is_maintenance { Cause::Maintenance } else { Cause::Replication }
}

fn is_scavenging(observation: &Observation) -> bool {
    matches!(observation, Observation::RangeScavenged { .. } | Observation::Scavenged { .. })
}

fn without_stamps(mut record: NameRecord) -> NameRecord {
    record.stamp = WallTime(0);
    for member in record.members.iter_mut() {
        member.stamp = WallTime(0);
    }
    record
}
