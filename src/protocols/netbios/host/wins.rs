//! The WINS service of a simulated host: its database on the disk, its adapters, and its startup
//! and shutdown.
//!
//! A server listens on every adapter to which NetBT is bound, and responds from the address that
//! received the request. Before NT 3.51 SP4 it listened only on the first adapter (Q121003). SP4
//! always responded from the first adapter, and clients discard such responses to requests sent
//! elsewhere (Q152705). A clustered server has a single address, which moves between nodes.

use super::ports;
use super::service::{AddressSlot, NetbiosNameService};
use super::store::SimulatedStore;
use super::wins_events::{FingerprintTracker, WinsProtocolEvent};
use crate::machines::nameserver::{LAZY_COMMIT_INTERVAL, WinsInstall, wins_keys};
use crate::machines::wins::{
    CommitMode, EventSubject, Observation, RecordPool, StreamId, WinsConfig, WinsEvent, WinsInput,
    WinsProfile, WinsServer,
};
use crate::machines::wire::replication::PORT as REPLICATION_PORT;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimTime, SortedMap, TimerPhase};
use winstorm_registry::services::wins::SERVICE as WINS;
use winstorm_sim::disk::Drive;
use winstorm_sim::net::TcpStreamId;
use winstorm_sim::{
    Adapter, Cloner, Handle, HostContext, HostEventKind, HostNotice, LogEntry, ServicePlacement,
    StopKind,
};
use winstorm_wire::NetbiosName;

/// The path of the database on the host's disk, with the same file name as on Windows.
const DATABASE_FILE: &str = "wins/wins.mdb";

/// The reason why a WINS service has ended unexpectedly or has failed to start.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum WinsFailure {
    /// A fault has crashed the service.
    Crash,
    /// The database could not be opened or written.
    Database,
}

/// A name whose record may have changed.
#[derive(Clone, PartialEq, Debug)]
struct TouchedName {
    name: NetbiosName,
    /// Whether the change created the record.
    is_new: bool,
}

/// The state of a host's WINS service other than the server process itself, such as its
/// installation, database, timers and connections.
#[derive(Debug)]
pub(super) struct WinsPart {
    pub(crate) install: WinsInstall,
    /// The prefix of the service's RNG stream names.
    path: String,
    pub(crate) store: SimulatedStore,
    /// The failure that keeps the service down, if any.
    pub(crate) failure: Option<WinsFailure>,
    /// The cluster resources on which the WINS service runs. `None` unless the service is clustered
    /// and this node currently owns it.
    pub(crate) place: Option<ServicePlacement>,
    /// When the disk completes the commit in progress.
    written_at: SimTime,
    /// When the next lazy commit starts.
    commit_at: SimTime,
    /// When a service with a start delay starts.
    start_at: SimTime,
    /// The timer phase for the first start since the host booted.
    timer_phase: TimerPhase,
    /// Maps the server's ID for each stream that it opened to the TCP stack's ID for that stream.
    /// Accepted streams need no entry, because both use the same ID for them.
    pub(super) outgoing: SortedMap<StreamId, TcpStreamId>,
    /// Maps a client to the local address that received its last request. Only clients that used an
    /// adapter other than the first have an entry.
    reply_adapters: SortedMap<SocketAddrV4, Ipv4Addr>,
    /// Inputs to pass to the server after it returns. Each reports the result of a request that
    /// completed immediately, such as a refused connection attempt.
    pub(super) follow_ups: Vec<WinsInput<'static>>,
    /// Tracks changes to the fingerprint by which observers compare the databases of servers.
    pub(crate) fingerprint: FingerprintTracker,
    /// The changes that have not been reported yet.
    touched: Vec<TouchedName>,
    /// Whether the last observation was a record's change of state.
    last_was_state_change: bool,
    /// The profile of the running server, or of the one that ran last.
    profile: WinsProfile,
}

impl WinsPart {
    /// Empties the model of the database after its local disk has been wiped, so that no image has it.
    pub(super) fn on_wipe(&mut self) {
        if let SimulatedStore::Table(store) = &mut self.store {
            **store = Default::default();
        }
    }

    pub(crate) fn new(install: WinsInstall, host_path: &str) -> Box<WinsPart> {
        Box::new(WinsPart {
            path: format!("{host_path}/wins"),
            store: SimulatedStore::new(install.clustered || install.has_file),
            failure: None,
            place: None,
            written_at: SimTime::MAX,
            commit_at: SimTime::MAX,
            start_at: SimTime::MAX,
            timer_phase: TimerPhase::ZERO,
            outgoing: SortedMap::new(),
            reply_adapters: SortedMap::new(),
            follow_ups: Vec::new(),
            fingerprint: FingerprintTracker::default(),
            touched: Vec::new(),
            last_was_state_change: false,
            profile: install.config.profile.clone(),
            install,
        })
    }

    pub(super) fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<WinsPart>> {
        let mut copy = Box::new(WinsPart {
            store: self.store.try_clone(cloner)?,
            install: self.install.clone(),
            path: self.path.clone(),
            place: self.place.clone(),
            outgoing: self.outgoing.clone(),
            reply_adapters: self.reply_adapters.clone(),
            follow_ups: self.follow_ups.clone(),
            fingerprint: self.fingerprint.clone(),
            touched: self.touched.clone(),
            profile: self.profile.clone(),
            ..*self
        });
        copy.place.rebind(cloner);
        Some(copy)
    }

    #[inline]
    pub(crate) fn next_deadline(&self) -> SimTime {
        self.written_at.min(self.commit_at).min(self.start_at)
    }

    /// Returns whether the server receives packets sent to the host's address `at`. `first` is the
    /// address of the first adapter.
    #[inline]
    pub(super) fn listens_at(&self, at: Ipv4Addr, first: Ipv4Addr) -> bool {
        self.place.is_some() || at == first || !self.profile.serves_first_adapter
    }

    /// Records that the client `from` sent a request to the local address `to`, so that the
    /// response can be sent from the same address. Nothing needs to be stored if `to` is `first`,
    /// the address of the first adapter.
    #[inline]
    pub(super) fn note_asked_adapter(&mut self, from: SocketAddrV4, to: Ipv4Addr, first: Ipv4Addr) {
        if to != first && self.place.is_none() {
            self.reply_adapters.insert(from, to);
        } else if !self.reply_adapters.is_empty() {
            self.reply_adapters.remove(&from);
        }
    }

    /// Returns the adapter from which a response to `to` is sent.
    #[inline]
    pub(super) fn reply_adapter(&self, to: SocketAddrV4, cx: &HostContext<'_>) -> Adapter {
        if !self.reply_adapters.is_empty()
            && !self.profile.answers_from_first_adapter
            && let Some(asked) = self.reply_adapters.get(&to)
            && let Some(adapter) = cx.adapters().find(|(.., address)| address == asked)
        {
            return adapter;
        }
        cx.adapter()
    }

    /// Returns the local address from which the service connects to `partner`.
    pub(crate) fn pulls_from(&self, partner: Ipv4Addr, cx: &HostContext<'_>) -> Ipv4Addr {
        let (_, _, address) =
            if self.profile.pulls_by_route { cx.adapter_toward(partner) } else { cx.adapter() };
        address
    }

    /// Maps a TCP stream ID to the server's stream ID, and forgets the mapping if the stream has
    /// ended.
    pub(super) fn stream_id(&mut self, stream: TcpStreamId, has_ended: bool) -> StreamId {
        let Some((&id, _)) = self.outgoing.iter().find(|&(_, &tcp)| tcp == stream) else {
            return StreamId(stream.0);
        };
        if has_ended {
            self.outgoing.remove(&id);
        }
        id
    }

    /// Maps the server's stream ID to the TCP stream ID.
    pub(super) fn tcp_id(&self, stream: StreamId) -> Option<TcpStreamId> {
        if stream.is_outgoing() {
            self.outgoing.get(&stream).copied()
        } else {
            Some(TcpStreamId(stream.0))
        }
    }

    /// Notes the name of each record that `observation` reports as changed, writes logged events
    /// to the host's event log, and reports the limits that are reached.
    #[inline]
    pub(crate) fn observed(&mut self, observation: &Observation, cx: &mut HostContext<'_>) {
        let is_state_change = matches!(observation, Observation::State { .. });
        let follows_state_change =
            std::mem::replace(&mut self.last_was_state_change, is_state_change);
        let is_last = |name| self.touched.last().is_some_and(|last| last.name == name);
        match *observation {
            // Both observations describe the same change.
            Observation::ReplicaApplied { name, .. } | Observation::Overwritten { name }
                if follows_state_change && is_last(name) => {}
            Observation::State { name, .. }
            | Observation::MembersChanged { name }
            | Observation::Overwritten { name }
            | Observation::VersionAssigned { name, .. }
            | Observation::ReplicaApplied { name, .. }
                if self.touched.last() != Some(&TouchedName { name, is_new: false }) =>
            {
                let is_new = matches!(observation, Observation::State { before: None, .. });
                self.touched.push(TouchedName { name, is_new });
            }
            Observation::Logged(event, about) => self.log(event, about, cx),
            Observation::LimitReached(limit) => cx.emit(HostEventKind::LimitReached(limit)),
            _ => {}
        }
    }

    fn log(&self, event: WinsEvent, about: EventSubject, cx: &mut HostContext<'_>) {
        if let Some(id) = event.number(self.profile.version) {
            let EventSubject { name, peer } = about;
            let entry = LogEntry { name, peer, ..LogEntry::new(id, event.message()) };
            cx.emit(HostEventKind::Logged(entry));
        }
    }

    /// Returns the drive that holds the database.
    fn drive<'a>(&'a self, cx: &'a HostContext<'_>) -> Option<Drive<'a>> {
        cx.drive(self.place.as_ref(), DATABASE_FILE)
    }

    /// Closes the drive, so that no further write reaches the database.
    fn close_drive(&self, cx: &HostContext<'_>) {
        if let Some(drive) = self.drive(cx) {
            drive.close();
        }
    }

    /// Submits pending writes to the device. Returns their completion time, or `None` if there were
    /// none.
    fn submit(&self, cx: &HostContext<'_>) -> Option<SimTime> {
        self.drive(cx)?.submit(cx.sim_time()).map(|done| cx.deadline_at(done))
    }

    /// Returns the service's current configuration: the installed one with any later registry
    /// changes applied.
    fn config(&self, address: Ipv4Addr, cx: &HostContext<'_>) -> WinsConfig {
        let mut config = self.install.config.clone();
        config.address = address;
        if let Some(registry) = cx.registry() {
            let plain = self.install.plain_profile.clone();
            let installed = std::mem::replace(&mut config.profile, plain);
            wins_keys::apply_registry(&mut config, &self.install.setup.read(registry));
            if installed.validate().is_ok() && config.profile.validate().is_err() {
                // The registry has values that the service rejects, so keep the installed profile.
                config.profile = installed;
            }
        }
        config
    }
}

/// Database handling.
impl NetbiosNameService {
    /// Returns the WINS service, for callers that run only on a host that has one.
    #[inline]
    fn part(&mut self) -> &mut WinsPart {
        self.wins.as_mut().expect("WINS is installed on this host")
    }

    /// Passes pending results to the server, reports the records that it has just changed, and
    /// schedules a commit.
    pub(super) fn after_wins(&mut self, cx: &mut HostContext<'_>) {
        if !self.part().follow_ups.is_empty() {
            for input in std::mem::take(&mut self.part().follow_ups) {
                self.handle_wins(input, cx);
            }
        }
        let part = self.part();
        if let Some(fingerprint) = part.fingerprint.take_change() {
            cx.emit_event(WinsProtocolEvent::Changed(fingerprint));
        }
        for &TouchedName { name, is_new } in &part.touched {
            cx.emit_event(WinsProtocolEvent::Record { name, is_new });
        }
        part.touched.clear();
        self.commit_soon(cx);
    }

    /// Commits pending database changes, either immediately or after the lazy commit interval.
    ///
    /// The commit is immediate in strict mode. It is also immediate when the server has run out of
    /// version IDs, because it cannot register names until the reservation of further IDs is on
    /// disk.
    fn commit_soon(&mut self, cx: &mut HostContext<'_>) {
        let host = self.wins_name_host();
        let Some(wins) = host.wins() else { return };
        if !host.is_dirty() || host.is_committing() {
            return;
        }
        let core = wins.core();
        if core.profile.commit == CommitMode::Strict || core.versions_available() == 0 {
            self.commit(cx);
        } else if self.part().commit_at == SimTime::MAX {
            self.part().commit_at = cx.time() + LAZY_COMMIT_INTERVAL;
        }
    }

    fn commit(&mut self, cx: &mut HostContext<'_>) {
        let part = self.part();
        if part.store.commit().is_err() {
            return self.wins_failed(cx);
        }
        part.written_at = part.submit(cx).unwrap_or(cx.time());
        self.wins_name_host_mut().commit();
    }

    pub(super) fn wins_deadlines(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.time();
        let Some(part) = &mut self.wins else { return };
        if part.written_at <= now {
            part.written_at = SimTime::MAX;
            part.store.durable();
            if let Some(drive) = part.drive(cx) {
                // Drop the history of writes that a fault can no longer affect.
                drive.settle(cx.sim_time());
            }
            cx.emit_event(WinsProtocolEvent::Committed);
            self.act(self.wins_slot(), cx, |host, now, fx| host.made_durable(false, now, fx));
        }
        if self.part().commit_at <= now {
            self.part().commit_at = SimTime::MAX;
            let host = self.wins_name_host();
            if host.is_dirty() && !host.is_committing() {
                self.commit(cx);
            }
        }
        if self.part().start_at <= now {
            self.start_wins(cx);
        }
    }

    /// Stops the service because its database cannot be written (Q134958). The host stays up.
    fn wins_failed(&mut self, cx: &mut HostContext<'_>) {
        self.part().log(WinsEvent::DatabaseError, EventSubject::SERVER, cx);
        self.wins_exited(WinsFailure::Database, cx);
    }
}

/// Startup and shutdown.
impl NetbiosNameService {
    /// Starts the service immediately or after its configured delay.
    pub(super) fn schedule_wins_start(&mut self, cx: &mut HostContext<'_>) {
        let Some(part) = &mut self.wins else { return };
        part.timer_phase = cx.timer_phase();
        if part.install.starts_after.is_zero() {
            self.start_wins(cx);
        } else {
            part.start_at = cx.time() + part.install.starts_after;
        }
    }

    /// Starts the service, unless it is already running or is clustered and not owned by this node.
    pub(super) fn start_wins(&mut self, cx: &mut HostContext<'_>) {
        let slot = self.wins_slot();
        let runs = self.wins().is_some();
        let Some(part) = &mut self.wins else { return };
        part.start_at = SimTime::MAX;
        if runs || part.install.clustered && part.place.is_none() {
            return;
        }
        let (_, _, address) = match slot {
            AddressSlot::Own => cx.adapter(),
            AddressSlot::Extra(place) => cx.adapter_of(self.extra_addresses[place].interface),
        };

        part.failure = None;
        let timer_phase = std::mem::take(&mut part.timer_phase);
        let Some(file) = part.drive(cx).map(Drive::open) else { return };
        let Ok(loaded) = part.store.open(file) else {
            part.failure = Some(WinsFailure::Database);
            return;
        };
        // Queue the writes made while opening (a new file, a repair) before any that the service
        // makes.
        part.submit(cx);

        let is_new = loaded.records.is_empty();
        let config = part.config(address, cx);
        part.profile = config.profile.clone();
        let rng = cx.rng_factory().stream(&format!("{}/{}", part.path, cx.boots()));
        let has_partners = !config.partners.is_empty();
        let mut wins = WinsServer::new(config, rng);
        wins.code_page = part.install.code_page;
        // A clustered server that finds records has moved here, so its timers follow the failover.
        if is_new {
            wins.set_timer_phase(timer_phase);
        }
        // Sharing only pays off with partners: a record that only one server has is smaller without
        // the pointer.
        if has_partners {
            wins.share_records(cx.shared::<RecordPool>());
        }
        wins.enable_undo();
        wins.charge_for_records();
        wins.load(loaded);
        part.fingerprint = FingerprintTracker::new(&wins.core().names);

        let actions = if is_new { part.install.first_start.clone() } else { Vec::new() };
        self.wins_name_host_mut().install(wins);
        cx.accept_streams(REPLICATION_PORT);
        let (_, subnet, _) = cx.adapter();
        ports::listen_for_servers(cx, subnet, true);
        cx.emit_event(WinsProtocolEvent::Up);
        self.handle_wins(WinsInput::Start, cx);
        for action in actions {
            self.handle_wins(WinsInput::Operator(action), cx);
        }
    }

    /// Stops the service gracefully, writing its uncommitted changes to the disk.
    pub(super) fn stop_wins(&mut self, cx: &mut HostContext<'_>) {
        if self.wins().is_none() {
            return;
        }
        self.handle_wins(WinsInput::Stop, cx);
        if self.part().store.commit().is_err() {
            return self.wins_failed(cx);
        }
        self.discard_wins(cx);
        self.part().submit(cx);
        self.part().close_drive(cx);
    }

    /// Ends the service at once. Changes that it has not committed are lost.
    pub(super) fn crash_wins(&mut self, cx: &mut HostContext<'_>) {
        self.part().close_drive(cx);
        self.wins_exited(WinsFailure::Crash, cx);
    }

    pub(super) fn has_wins_failure(&self, failure: WinsFailure) -> bool {
        self.wins.as_ref().is_some_and(|part| part.failure == Some(failure))
    }

    /// Handles an unexpected exit of the service. The host stays up.
    fn wins_exited(&mut self, failure: WinsFailure, cx: &mut HostContext<'_>) {
        self.discard_wins(cx);
        self.part().failure = Some(failure);
        if self.part().place.is_some() {
            cx.notify(HostNotice::NotRunning(WINS.into()));
        }
    }

    /// Discards the in-memory state of the WINS service.
    pub(super) fn discard_wins(&mut self, cx: &mut HostContext<'_>) {
        let server = self.wins_name_host_mut().remove_server();
        let Some(part) = &mut self.wins else { return };
        part.fingerprint = FingerprintTracker::default();
        part.touched = Vec::new();
        part.outgoing.clear();
        part.reply_adapters.clear();
        part.written_at = SimTime::MAX;
        part.commit_at = SimTime::MAX;
        part.start_at = SimTime::MAX;
        if let Some(server) = server {
            part.store.close(server.into_names());
            cx.end_work();
            let (_, subnet, _) = cx.adapter();
            ports::listen_for_servers(cx, subnet, false);
            cx.emit_event(WinsProtocolEvent::Down);
        }
    }

    /// Starts a cluster's server on this node.
    pub(super) fn run_wins(&mut self, place: ServicePlacement, cx: &mut HostContext<'_>) {
        self.part().place = Some(place);
        self.start_wins(cx);
        if self.wins().is_some() {
            cx.notify(HostNotice::Running(WINS.into()));
        } else {
            cx.notify(HostNotice::NotRunning(WINS.into()));
        }
    }

    /// Stops a cluster's server on this node, gracefully or abruptly.
    pub(super) fn halt_wins(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        if how == StopKind::ShutDown {
            self.stop_wins(cx);
            cx.notify(HostNotice::NotRunning(WINS.into()));
        } else if self.wins().is_some() {
            self.part().close_drive(cx);
            self.discard_wins(cx);
        }
        self.part().place = None;
    }
}
