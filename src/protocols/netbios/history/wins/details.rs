//! The part of the WINS history that only explanations need.

use super::backlogs::{Backlogs, Queue};
use super::recorder::ServerHistory;
use crate::history::phases::Phases;
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::replication::PullError;
use crate::machines::wins::{
    Observation, Owner, PullKind, RecordState, RequestKind, VersionId, WinsEvent,
};
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::Recording;
use winstorm_sim::{HostEvent, HostEventKind, HostId};
use winstorm_wire::NetbiosName;

/// The facts about the past of the WINS servers that the state of the world does not show.
#[derive(Clone, Default)]
pub(crate) struct WinsDetails {
    pub(crate) servers: SortedMap<HostId, ServerDetails>,
    /// The pulls that brought new records, in order.
    pub(crate) deliveries: Vec<Wait>,
    /// Whether all servers agreed, lastingly or not.
    pub(crate) agreement: Phases<bool>,
    /// The name challenges that have timed out, in the order of their end.
    pub(crate) unanswered_challenges: Vec<UnansweredChallenge>,
}

/// A period in which `server` queried the former holder of `name` in vain.
#[derive(Copy, Clone, PartialEq)]
pub(crate) struct UnansweredChallenge {
    pub server: HostId,
    pub name: NetbiosName,
    pub since: SimTime,
    pub until: SimTime,
}

/// Whether a server answers clients, or why it does not.
#[derive(Copy, Clone, PartialEq, Eq, Default)]
pub(crate) enum Availability {
    #[default]
    Stopped,
    Paused,
    /// The server runs, but no client can reach it.
    CutOff,
    Serving,
}

/// A period in which a WINS service did not run.
#[derive(Copy, Clone)]
struct Stop {
    at: SimTime,
    /// The next start, or [`SimTime::MAX`] if there has been none.
    until: SimTime,
}

/// The past of one WINS server. Each time is that of the latest such event.
#[derive(Clone, Default)]
pub(crate) struct ServerDetails {
    /// Every stop of the service, in order.
    stops: Vec<Stop>,
    pub availability: Phases<Availability>,
    pub scavenged: Option<SimTime>,
    pub queue_full: Option<SimTime>,
    pub backlogs: Backlogs,
    /// The latest event log entry of the host.
    pub logged: Option<(SimTime, &'static str)>,
    /// The changes to the highest known version ID of each owner.
    versions: SortedMap<Owner, Vec<Advance>>,
    /// The highest version ID of each owner that the database has now. Unlike `versions`, it falls when
    /// the server loses records.
    stored: SortedMap<Owner, VersionId>,
    /// The start at which the server turned out to have lost versions.
    relapsed: SimTime,
    /// The records that have ceased to be active.
    pub removals: SortedMap<NetbiosName, Removal>,
    /// The latest removal of each record that has since become active again.
    pub former_removals: SortedMap<NetbiosName, Removal>,
    /// The changes to the addresses of groups and multihomed records.
    pub member_changes: SortedMap<NetbiosName, SimTime>,
    /// The active records that a replica of another owner replaced.
    pub replacements: SortedMap<NetbiosName, Replacement>,
    /// The replicas that lost a conflict with the stored record, by name and owner.
    pub rejections: SortedMap<(NetbiosName, Owner), SimTime>,
    /// Those of `rejections` that followed an answered challenge.
    pub defenses: SortedMap<(NetbiosName, Owner), SimTime>,
    challenges: SortedMap<NetbiosName, Challenge>,
    pub overtaken: SortedMap<NetbiosName, Overtaken>,
    /// The latest query for each name.
    pub queries: SortedMap<NetbiosName, AnsweredQuery>,
    /// The names that burst handling acknowledged and that have not been stored since.
    pub burst: SortedSet<NetbiosName>,
    /// The names that burst handling acknowledged and that have not been processed since.
    pub burst_unprocessed: SortedSet<NetbiosName>,
    /// The times at which burst handling has acknowledged each name.
    pub burst_answers: SortedMap<NetbiosName, Vec<SimTime>>,
    /// The names whose owner did not answer a challenge.
    pub undefended: SortedMap<NetbiosName, SimTime>,
    /// The names whose latest replica could not be stored.
    pub unstored: SortedMap<NetbiosName, SimTime>,
    /// The addresses whose pull requests were refused.
    pub refused: SortedMap<Ipv4Addr, SimTime>,
    /// The state of the pulls from each partner.
    pub pulls: SortedMap<Ipv4Addr, Phases<PullState>>,
    /// The times at which the server has notified each partner, or failed to.
    pub notifications: SortedMap<Ipv4Addr, Vec<SimTime>>,
    /// The partners whose latest records ended at a static record, with its name and owner.
    pub blockers: SortedMap<Ipv4Addr, (NetbiosName, Owner)>,
}

/// A query to which a server has responded.
#[derive(Copy, Clone)]
pub(crate) struct AnsweredQuery {
    pub at: SimTime,
    pub is_positive: bool,
}

/// A change to the highest version ID that a server knows of one owner.
#[derive(Copy, Clone)]
pub(crate) struct Advance {
    version: VersionId,
    pub at: SimTime,
    /// The partner that sent the records, or `None` if the server assigned the version itself.
    pub partner: Option<Ipv4Addr>,
}

/// A conflict that a stored record lost to a replica.
#[derive(Copy, Clone)]
pub(crate) struct Replacement {
    pub at: SimTime,
    /// The owner of the replica.
    pub incoming: Owner,
}

/// The challenges of one name since the latest one began.
#[derive(Copy, Clone, Default)]
struct Challenge {
    began: SimTime,
    /// The latest change of the record's owner or version.
    change: Option<RecordChange>,
    ended: Option<SimTime>,
}

/// The arrival of a new version of a record.
#[derive(Copy, Clone)]
pub(crate) struct RecordChange {
    pub at: SimTime,
    /// The owner of the new version.
    pub owner: Owner,
}

/// A registration that was refused because the record had changed during its challenge.
#[derive(Copy, Clone)]
pub(crate) struct Overtaken {
    pub refused_at: SimTime,
    pub change: RecordChange,
}

/// The end of a record's active state.
#[derive(Copy, Clone)]
pub(crate) struct Removal {
    pub at: SimTime,
    /// The next state, or `None` if the record was deleted.
    pub state: Option<RecordState>,
    /// Whether a release request caused the change.
    pub is_requested: bool,
}

/// The state of a server's pulls from one partner. A pull that finds no new records leaves no trace.
#[derive(Copy, Clone, PartialEq, Default)]
pub(crate) enum PullState {
    #[default]
    Idle,
    Running,
    /// The latest pull since the start of the service has failed.
    Failed(PullFailure),
}

/// A failed pull. See [`Observation::PullFailed`].
#[derive(Copy, Clone, PartialEq)]
pub(crate) struct PullFailure {
    pub at: SimTime,
    pub kind: PullKind,
    pub error: PullError,
    pub retries: u32,
    pub suspended_until: Option<SimTime>,
}

impl PullFailure {
    /// Returns whether the failure delays a record that the partner got at `arrived`.
    pub(crate) fn delays_record_of(self, arrived: SimTime) -> bool {
        // A suspension can outlast the arrival even if the failure came before it.
        self.at >= arrived || self.suspended_until.is_some_and(|end| end > arrived)
    }
}

/// A period in which the server `from` had a record that its partner `to` lacked.
#[derive(Copy, Clone, PartialEq)]
pub(crate) struct Wait {
    pub from: HostId,
    pub to: HostId,
    pub since: SimTime,
    /// The time of the pull that ended the wait, or `None` if the wait continues.
    pub until: Option<SimTime>,
    /// The latest pull from `from`, if it failed.
    pub failure: Option<PullFailure>,
}

impl ServerDetails {
    pub(crate) fn last_stop(&self) -> Option<SimTime> {
        self.stops.last().map(|stop| stop.at)
    }

    /// Returns the time of the first stop that had not ended by `changed`. No later stop can lose a
    /// change of that time for lack of a commit.
    pub(crate) fn first_stop_since(&self, changed: SimTime) -> Option<SimTime> {
        self.stops.iter().find(|stop| stop.until > changed).map(|stop| stop.at)
    }

    /// Returns the latest pull from `partner`, if it failed.
    pub(crate) fn latest_failure(&self, partner: Ipv4Addr) -> Option<PullFailure> {
        match self.pulls.get(&partner)?.latest() {
            PullState::Failed(failure) => Some(*failure),
            PullState::Idle | PullState::Running => None,
        }
    }

    /// Returns since when `source` has had any version that this server, whose address is `own`, has yet
    /// to pull.
    pub(crate) fn lags_since(&self, source: &ServerDetails, own: Ipv4Addr) -> Option<SimTime> {
        let newer = source.stored.iter().filter(|&(owner, version)| {
            owner.0 != own && self.stored.get(owner).is_none_or(|stored| stored < version)
        });
        newer.filter_map(|(&owner, _)| self.behind_since(source, owner)).min()
    }

    /// Records that the pull from `partner` has come to `state`, after running for `period`.
    fn on_pull_result(&mut self, partner: Ipv4Addr, state: PullState, period: Range<SimTime>) {
        let pulls = self.pulls.entry(partner).or_default();
        pulls.set(period.clone(), PullState::Running);
        pulls.set_from(period.end, state);
    }

    /// Returns since when `source` has had a version of `owner` that this server has yet to pull.
    fn behind_since(&self, source: &ServerDetails, owner: Owner) -> Option<SimTime> {
        let next = self.stored.get(&owner).map_or(VersionId::FIRST, |version| version.next());
        Some(source.known_since(owner, next)?.max(self.relapsed))
    }

    /// Returns since when the server has known `version` of `owner`.
    pub(crate) fn known_since(&self, owner: Owner, version: VersionId) -> Option<SimTime> {
        self.advance_to(owner, version).map(|advance| advance.at)
    }

    /// Returns the occasion on which the server reached or passed `version` of `owner`.
    pub(crate) fn advance_to(&self, owner: Owner, version: VersionId) -> Option<&Advance> {
        let latest_first = self.versions.get(&owner)?.iter().rev();
        latest_first.take_while(|advance| advance.version >= version).last()
    }

    /// Records an observation about a single record or request.
    fn on_name_observation(&mut self, seen: Observation, at: SimTime) {
        match seen {
            Observation::State { name, after: Some(RecordState::Active), .. } => {
                if let Some(removal) = self.removals.remove(&name) {
                    self.former_removals.insert(name, removal);
                }
                self.burst.remove(&name);
                self.unstored.remove(&name);
            }
            Observation::State { name, before: Some(RecordState::Active), after, .. } => {
                self.removals.insert(name, Removal { at, state: after, is_requested: false });
            }
            Observation::Answered { request, name, positive } => {
                self.on_answer(request, name, positive, at);
            }
            Observation::BurstAnswered { name, .. } => {
                self.burst.insert(name);
                self.burst_unprocessed.insert(name);
                self.burst_answers.entry(name).or_default().push(at);
            }
            Observation::BurstProcessed { name, accepted } => {
                self.burst_unprocessed.remove(&name);
                if accepted {
                    self.burst.remove(&name);
                }
            }
            Observation::MembersChanged { name } => {
                self.member_changes.insert(name, at);
            }
            Observation::Conflict { name, incoming, kept: true } => {
                self.rejections.insert((name, incoming), at);
            }
            Observation::HolderDefended { name, incoming, .. } => {
                self.defenses.insert((name, incoming), at);
            }
            Observation::Conflict { name, incoming, kept: false } => {
                self.replacements.insert(name, Replacement { at, incoming });
            }
            Observation::ChallengeBegan { name } => {
                self.challenges.insert(name, Challenge { began: at, ..Challenge::default() });
            }
            Observation::VersionAssigned { name, owner, .. }
            | Observation::ReplicaApplied { name, owner, .. } => {
                if let Some(challenge) = self.challenges.get_mut(&name) {
                    challenge.change = Some(RecordChange { at, owner });
                }
            }
            Observation::ChallengeEnded { name, held } => {
                self.challenges.entry(name).or_default().ended = Some(at);
                if !held {
                    self.undefended.insert(name, at);
                }
            }
            Observation::Logged(WinsEvent::GroupReplicaFailed | WinsEvent::BadReplica, about) => {
                self.unstored.extend(about.name.map(|name| (name, at)));
            }
            _ => {}
        }
    }

    fn on_answer(&mut self, request: RequestKind, name: NetbiosName, positive: bool, at: SimTime) {
        match request {
            RequestKind::Query => {
                self.queries.insert(name, AnsweredQuery { at, is_positive: positive });
            }
            RequestKind::Release => {
                if let Some(removal) = self.removals.get_mut(&name) {
                    removal.is_requested |= removal.at == at;
                }
            }
            RequestKind::Registration | RequestKind::Refresh => {
                // The change came after the start of the latest challenge, and so after that of
                // whichever challenge has just ended.
                if !positive
                    && let Some(challenge) = self.challenges.get(&name)
                    && challenge.ended == Some(at)
                    && let Some(change) = challenge.change
                {
                    self.overtaken.insert(name, Overtaken { refused_at: at, change });
                }
            }
        }
    }
}

impl WinsDetails {
    /// Keeps what later questions need to know about `event`, which comes from a host of the server
    /// with the given `history`.
    pub(super) fn record(
        &mut self,
        event: &HostEvent<'_>,
        history: &ServerHistory,
        run: &Recording<'_>,
    ) {
        let HostEvent { at, host, kind } = *event;
        let own_event = kind.protocol_event::<WinsProtocolEvent>();
        if own_event.is_none() && matches!(kind, HostEventKind::Protocol(..)) {
            return;
        }
        let past = self.servers.entry(history.id).or_default();
        match (kind, own_event) {
            (HostEventKind::QueueFull, _) => past.queue_full = Some(at),
            (HostEventKind::Logged(entry), _) => past.logged = Some((at, entry.message)),
            (_, Some(WinsProtocolEvent::Up)) => {
                for pulls in past.pulls.values_mut() {
                    pulls.set_from(at, PullState::Idle);
                }
                // The server may already have stopped again.
                if let Some(wins) = run.world.host(host).wins() {
                    for (&owner, version) in &mut past.stored {
                        let stored = wins.core().names.maximum(owner);
                        if stored < *version {
                            *version = stored;
                            past.relapsed = at;
                        }
                    }
                }
                for stop in past.stops.iter_mut().rev().take_while(|stop| stop.until > at) {
                    stop.until = at;
                }
            }
            (_, Some(WinsProtocolEvent::Down)) => past.stops.push(Stop { at, until: SimTime::MAX }),
            (_, Some(&WinsProtocolEvent::Observed(seen))) => {
                past.on_name_observation(seen, at);
                self.on_server_observation(history, host, seen, run);
            }
            _ => {}
        }
    }

    /// Records an observation about the queues, the versions or the pulls of a server that runs on
    /// `host`.
    fn on_server_observation(
        &mut self,
        history: &ServerHistory,
        host: HostId,
        seen: Observation,
        run: &Recording<'_>,
    ) {
        let server = history.id;
        let past = self.servers.entry(server).or_default();
        let at = run.now;
        let pull_period = |partner| history.pull_starts.get(&partner).copied().unwrap_or(at)..at;
        match seen {
            Observation::Answered { request: RequestKind::Query, .. } => {
                past.backlogs.sample(Queue::Queries, host, run);
            }
            Observation::Answered { request: RequestKind::Release, .. } => {
                past.backlogs.sample(Queue::Releases, host, run);
            }
            Observation::Answered { .. } | Observation::BurstProcessed { .. } => {
                past.backlogs.sample(Queue::NameChanges, host, run);
            }
            Observation::VersionAssigned { owner, version, .. } => {
                past.stored.insert(owner, version);
                past.versions.entry(owner).or_default().push(Advance {
                    version,
                    at,
                    partner: None,
                });
            }
            Observation::CaughtUp { from, owner, version } => {
                past.stored.insert(owner, version);
                let advance = Advance { version, at, partner: Some(from) };
                past.versions.entry(owner).or_default().push(advance);
            }
            Observation::ChallengeEnded { name, held: false } => {
                let since = past.challenges[&name].began;
                self.unanswered_challenges.push(UnansweredChallenge {
                    server,
                    name,
                    since,
                    until: at,
                });
            }
            Observation::Notified { partner, .. } | Observation::NotificationFailed { partner } => {
                past.notifications.entry(partner).or_default().push(at);
            }
            Observation::Scavenged { .. } => past.scavenged = Some(at),
            Observation::Logged(WinsEvent::PullRefused, about) => {
                past.refused.extend(about.peer.map(|peer| (peer, at)));
            }
            Observation::PullFailed { partner, kind, error, retries, suspended_until }
                if kind != PullKind::Verification =>
            {
                let clock = run.world.host(host).clock();
                let suspended_until = suspended_until.map(|until| clock.sim_time(until));
                let failure = PullFailure { at, kind, error, retries, suspended_until };
                past.on_pull_result(partner, PullState::Failed(failure), pull_period(partner));
            }
            Observation::PullBlocked { partner, name, owner } => {
                past.blockers.insert(partner, (name, owner));
            }
            Observation::Pulled { from, owner, records } => {
                past.blockers.remove(&from);
                let failure = past.latest_failure(from);
                past.on_pull_result(from, PullState::Idle, pull_period(from));
                if records > 0
                    && let Some(from) = run.plan.server_at(from)
                    && let Some(source) = self.servers.get(&from)
                    && let Some(since) = self.servers[&server].behind_since(source, owner)
                {
                    let until = Some(at);
                    self.deliveries.push(Wait { from, to: server, since, until, failure });
                }
            }
            _ => {}
        }
    }
}
