//! The facts about a run's past that the state of the world does not show, kept as data.

use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::model::{EVENTS, NbtProtocolEvent};
use crate::nbt::{NameState, Registrar};
use crate::wins::model::WinsProtocolEvent;
use crate::wins::model::current::wins_at;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::{NameRecord, Observation, Owner, RecordState, RequestKind, VersionId, WinsEvent};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::View;
use winstorm_sim::{DiskWiped, HostEvent, HostEventKind, HostId, HostState, LogEntry};
use winstorm_wire::NetbiosName;

/// The past of all NetBT clients and WINS servers.
#[derive(Default)]
pub(super) struct History {
    pub servers: SortedMap<HostId, ServerHistory>,
    /// The names that hosts were refused or lost.
    pub conflicts: SortedMap<(HostId, NetbiosName), Conflict>,
    /// When running hosts released their names.
    pub releases: SortedMap<(HostId, NetbiosName), SimTime>,
    /// When each WINS client last fell back to registering a name by broadcast.
    pub fallbacks: SortedMap<HostId, SimTime>,
    /// When each client last changed its WINS server.
    pub switches: SortedMap<HostId, SimTime>,
    /// The pulls that brought new records, in order.
    pub deliveries: Vec<Wait>,
}

/// The past of one WINS server. Each time is that of the latest such event.
#[derive(Default)]
pub(super) struct ServerHistory {
    pub started: SimTime,
    pub stopped: Option<SimTime>,
    pub wiped: Option<SimTime>,
    pub scavenged: Option<SimTime>,
    pub queue_full: Option<SimTime>,
    /// The latest event log entry of the host.
    pub logged: Option<(SimTime, &'static str)>,
    /// The times at which the highest known version ID of each owner changed.
    versions: SortedMap<Owner, Vec<(VersionId, SimTime)>>,
    /// The records that have ceased to be active.
    pub removals: SortedMap<NetbiosName, Removal>,
    /// The latest query for each name, and whether the response was positive.
    pub queries: SortedMap<NetbiosName, (SimTime, bool)>,
    /// The names that burst handling acknowledged and that have not been stored since.
    pub burst: SortedSet<NetbiosName>,
    /// The names whose owner did not answer a challenge.
    pub undefended: SortedMap<NetbiosName, SimTime>,
    /// The names whose latest replica could not be stored.
    pub unstored: SortedMap<NetbiosName, SimTime>,
    /// The addresses whose pull requests were refused.
    pub refused: SortedMap<Ipv4Addr, SimTime>,
    /// The partners from which the latest pull failed.
    pub failures: SortedMap<Ipv4Addr, PullFailure>,
    /// The partners whose latest records ended at a static record, with its name and owner.
    pub blockers: SortedMap<Ipv4Addr, (NetbiosName, Owner)>,
}

/// A failed registration, or a name that was taken away.
pub(super) struct Conflict {
    pub at: SimTime,
    /// The server or host that refused the name.
    pub by: Ipv4Addr,
    /// The record that was in the way, if a WINS server refused the name.
    pub record: Option<NameRecord>,
}

/// The end of a record's active state.
#[derive(Copy, Clone)]
pub(super) struct Removal {
    pub at: SimTime,
    /// The next state, or `None` if the record was deleted.
    pub state: Option<RecordState>,
    /// Whether a release request caused the change.
    pub is_requested: bool,
}

/// A failed pull. See [`Observation::PullFailed`].
#[derive(Copy, Clone)]
pub(super) struct PullFailure {
    pub at: SimTime,
    pub retries: u32,
    pub suspended_until: Option<SimTime>,
}

/// A period in which the server `from` had a record that its partner `to` lacked.
#[derive(Copy, Clone)]
pub(super) struct Wait {
    pub from: HostId,
    pub to: HostId,
    pub since: SimTime,
    /// The time of the pull that ended the wait, or `None` if the wait continues.
    pub until: Option<SimTime>,
    /// The latest pull from `from`, if it failed.
    pub failure: Option<PullFailure>,
}

impl ServerHistory {
    /// Returns since when the server has known `version` of `owner`.
    pub(super) fn known_since(&self, owner: Owner, version: VersionId) -> Option<SimTime> {
        let newer = self.versions.get(&owner)?.iter().rev().take_while(|it| it.0 >= version);
        newer.last().map(|it| it.1)
    }
}

impl History {
    /// Keeps what later questions need to know about `host_event`.
    pub(super) fn record(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        let (at, host, kind) = (host_event.at, host_event.host, &host_event.kind);
        let state = view.world.host(host);
        match kind.protocol_event() {
            // Lookups are by far the most frequent events, and leave nothing to record.
            Some(NbtProtocolEvent::LookupStarted(..) | NbtProtocolEvent::Resolved { .. }) => return,
            Some(&NbtProtocolEvent::Name(name, NameState::Released))
                if state.state() == HostState::On =>
            {
                self.releases.insert((host, name), at);
            }
            Some(NbtProtocolEvent::Name(_, NameState::Registered { by: Registrar::Broadcast }))
                if state.nbt().is_some_and(|nbt| nbt.current_server().is_some()) =>
            {
                self.fallbacks.insert(host, at);
            }
            Some(NbtProtocolEvent::ServerSwitched { .. } | NbtProtocolEvent::HasServer(_)) => {
                self.switches.insert(host, at);
            }
            _ => {}
        }
        if let HostEventKind::Logged(LogEntry { id, name: Some(name), peer: Some(by), .. }) = *kind
            && EVENTS.iter().any(|entry| entry.id == id)
        {
            let wins = view.plan.server_at(by).and_then(|it| wins_at(it, view.plan, view.world));
            let record = wins.and_then(|wins| wins.core().names.get(&name, &state.netbios_scope()));
            let record = record.map(|record| record.into_owned());
            self.conflicts.insert((host, name), Conflict { at, by, record });
        }
        let is_of_other_protocol = matches!(kind, HostEventKind::Protocol(..))
            && kind.protocol_event::<WinsProtocolEvent>().is_none()
            && kind.protocol_event::<DiskWiped>().is_none();
        if is_of_other_protocol {
            return;
        }
        let Some(server) = view.plan.server_on(host) else { return };
        let past = self.servers.entry(server).or_default();
        match (kind, kind.protocol_event()) {
            (HostEventKind::QueueFull, _) => past.queue_full = Some(at),
            (HostEventKind::Logged(entry), _) => past.logged = Some((at, entry.message)),
            (_, Some(WinsProtocolEvent::Up)) => {
                past.started = at;
                past.failures.clear();
            }
            (_, Some(WinsProtocolEvent::Down)) => past.stopped = Some(at),
            (_, Some(&WinsProtocolEvent::Observed(seen))) => self.observed(server, seen, at, view),
            _ if kind.protocol_event::<DiskWiped>().is_some() => past.wiped = Some(at),
            _ => {}
        }
    }

    fn observed(&mut self, server: HostId, seen: Observation, at: SimTime, view: &View<'_>) {
        let past = self.servers.entry(server).or_default();
        match seen {
            Observation::VersionAssigned { owner, version, .. }
            | Observation::CaughtUp { owner, version } => {
                past.versions.entry(owner).or_default().push((version, at));
            }
            Observation::State { name, after: Some(RecordState::Active), .. } => {
                past.removals.remove(&name);
                past.burst.remove(&name);
                past.unstored.remove(&name);
            }
            Observation::State { name, before: Some(RecordState::Active), after, .. } => {
                past.removals.insert(name, Removal { at, state: after, is_requested: false });
            }
            Observation::Answered { request: RequestKind::Release, name, .. } => {
                if let Some(removal) = past.removals.get_mut(&name) {
                    removal.is_requested |= removal.at == at;
                }
            }
            Observation::Answered { request: RequestKind::Query, name, positive } => {
                past.queries.insert(name, (at, positive));
            }
            Observation::Scavenged { .. } => past.scavenged = Some(at),
            Observation::BurstAnswered { name, .. } => _ = past.burst.insert(name),
            Observation::ChallengeEnded { name, held: false } => {
                past.undefended.insert(name, at);
            }
            Observation::Logged(WinsEvent::PullRefused, about) => {
                past.refused.extend(about.peer.map(|peer| (peer, at)));
            }
            Observation::Logged(WinsEvent::GroupReplicaFailed | WinsEvent::BadReplica, about) => {
                past.unstored.extend(about.name.map(|name| (name, at)));
            }
            Observation::PullFailed { partner, retries, suspended_until } => {
                past.failures.insert(partner, PullFailure { at, retries, suspended_until });
            }
            Observation::PullBlocked { partner, name, owner } => {
                past.blockers.insert(partner, (name, owner));
            }
            Observation::Pulled { from, owner, records } => {
                past.blockers.remove(&from);
                let failure = past.failures.remove(&from);
                let known = past.versions.get(&owner).and_then(|all| all.last());
                let oldest = known.map_or(VersionId::FIRST, |it| it.0.next());
                if let Some(from) = view.plan.server_at(from).filter(|_| records > 0)
                    && let Some(source) = self.servers.get(&from)
                    && let Some(since) = source.known_since(owner, oldest)
                {
                    self.deliveries.push(Wait {
                        from,
                        to: server,
                        since,
                        until: Some(at),
                        failure,
                    });
                }
            }
            _ => {}
        }
    }
}
