//! Describes a WINS server's decisions for traces and verdicts, taking the previous state of its
//! records into account.
//!
//! A `Record` event names the record but does not carry its contents. [`TracedServer`] therefore
//! keeps a copy of each record, and compares that with the server's database. An event must be
//! passed to `describe` before it is passed to `record`, which updates the copy.
//!
//! The copies are keyed by name alone. Of a name that exists in several scopes, only the record
//! that [`record_of`] selects is described.

use crate::history::wins::recorder::WinsHistory;
use crate::history::wins::traced::{TracedServer, record_of};
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::machines::wins::{
    NameRecord, Observation, PullKind, RecordState, RequestKind, WinsServer,
};
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_scenario::metrics::IncidentKind;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};
use winstorm_scenario::{Annotation, View, host_name_at};
use winstorm_sim::{HostEvent, HostId};
use winstorm_wire::NetbiosName;

/// Describes `event`, which occurred on `host`, as the reason why a condition changed.
pub(crate) fn cause(event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    let host = view.plan.name_of(event.host);
    let event: &WinsProtocolEvent = event.kind.protocol_event()?;
    Some(match event {
        WinsProtocolEvent::Up => format!("WINS starts on {host}"),
        WinsProtocolEvent::Down => format!("WINS stops on {host}"),
        WinsProtocolEvent::Record { name, .. } => {
            format!("the record of {name} changes on {host}")
        }
        WinsProtocolEvent::Observed(_) | WinsProtocolEvent::Changed(_) => {
            format!("the WINS database on {host} changes")
        }
        WinsProtocolEvent::Committed => return None,
    })
}

/// A function that returns the name of the host at an address.
type AddressNamer<'a> = &'a dyn Fn(Ipv4Addr) -> String;

/// Lists the addresses of `record`, each with the name of its host if that is known.
fn holders(record: &NameRecord, who: AddressNamer<'_>) -> String {
    abbreviate_list(record.addresses().map(|address| match who(address) {
        _ if address.is_broadcast() => "a group".into(),
        name if name == address.to_string() => name,
        name => format!("{address} ({name})"),
    }))
}

/// Returns "NAME `preposition` HOLDERS", or only the name of a normal group, which has no members.
fn subject(record: &NameRecord, preposition: &str, who: AddressNamer<'_>) -> String {
    let name = record.name;
    if record.addresses().eq([Ipv4Addr::BROADCAST]) {
        format!("the group name {name}")
    } else {
        format!("{name} {preposition} {}", holders(record, who))
    }
}

/// Creates an annotation that concerns `name`.
fn about(name: NetbiosName, kind: IncidentKind, text: String) -> Annotation {
    Annotation::new(kind, text, vec![name.to_string()])
}

/// Creates an annotation that is not filed under any name.
fn unnamed(kind: IncidentKind, text: String) -> Annotation {
    Annotation::new(kind, text, Vec::new())
}

impl TracedServer {
    /// Describes `event` of the server on `host` for a trace.
    fn describe(
        &self,
        host: HostId,
        event: &WinsProtocolEvent,
        view: &View<'_>,
    ) -> Option<Annotation> {
        // The server may have stopped again by the time its events are described.
        let wins = view.world.host(host).wins();
        let who = |address| host_name_at(view.plan, view.world, address);
        match *event {
            WinsProtocolEvent::Up => Some(self.describe_start(wins?)),
            WinsProtocolEvent::Down => Some(unnamed(Lifecycle, "stops WINS".into())),
            WinsProtocolEvent::Record { name, .. } => self.describe_change(name, wins?, &who),
            WinsProtocolEvent::Observed(observation) => {
                self.describe_observation(observation, &who)
            }
            WinsProtocolEvent::Changed(_) | WinsProtocolEvent::Committed => None,
        }
    }

    /// Describes the start of `wins`, with the records that it has lost since it last ran.
    fn describe_start(&self, wins: &WinsServer) -> Annotation {
        let is_lost = |old: &&NameRecord| {
            record_of(wins, old.name).is_none_or(|new| new.version != old.version)
        };
        let lost: Vec<String> =
            self.records.values().filter(is_lost).map(|old| old.name.to_string()).collect();
        let names = SortedSet::from_iter(wins.core().names.unsorted().map(|record| record.name));
        let starts = format!("starts WINS with {}", pluralize(names.len() as u64, "record"));
        if lost.is_empty() {
            return unnamed(Lifecycle, starts);
        }
        let names = abbreviate_list(&lost);
        let text = format!("{starts}; it has lost the latest changes to {names}");
        Annotation::new(Decision, text, lost)
    }

    /// Describes how the record of `name` differs from its copy. Returns `None` if the record stays
    /// absent, released or a tombstone.
    fn describe_change(
        &self,
        name: NetbiosName,
        wins: &WinsServer,
        who: AddressNamer<'_>,
    ) -> Option<Annotation> {
        let old = self.records.get(&name);
        let Some(new) = record_of(wins, name) else {
            return old.map(|_| about(name, Change, format!("deletes the record of {name}")));
        };
        let is_own = new.owner == wins.core().own;
        let mut version = format!("version {}", new.version);
        if !is_own {
            version += &format!(", owner {}", who(new.owner.0));
        }

        let old_in_same_state = old.filter(|old| old.state == new.state);
        match new.state {
            RecordState::Active => {}
            _ if old_in_same_state.is_some() => return None,
            RecordState::Released => {
                let text = format!("marks {} as released", subject(&new, "of", who));
                return Some(about(name, Decision, text));
            }
            RecordState::Tombstone => {
                return Some(about(name, Decision, format!("tombstones {name}, {version}")));
            }
        }

        let verb = if is_own { "registers" } else { "stores a replica of" };
        let enters = format!("{verb} {}, {version}", subject(&new, "for", who));
        let Some(old) = old_in_same_state else { return Some(about(name, Change, enters)) };
        let has_moved = old.kind.has_single_holder()
            && !old.addresses().any(|address| new.has_address(address));
        Some(if has_moved {
            let asked = if self.challenged == Some(name) { "after" } else { "without" };
            let text = format!("{enters}, replacing {} {asked} a challenge", holders(old, who));
            about(name, Decision, text)
        } else if old.owner != new.owner || old.version != new.version {
            about(name, Change, enters)
        } else if SortedSet::from_iter(old.addresses()) == SortedSet::from_iter(new.addresses()) {
            about(name, Routine, format!("refreshes {name}"))
        } else {
            let text = format!("changes {name} to {} but keeps {version}", holders(&new, who));
            about(name, Decision, text)
        })
    }

    fn describe_observation(
        &self,
        observation: Observation,
        who: AddressNamer<'_>,
    ) -> Option<Annotation> {
        Some(match observation {
            Observation::Answered { request: RequestKind::Query, name, positive: false } => {
                let text = format!("sends a negative response: it has no active record of {name}");
                about(name, Change, text)
            }
            Observation::Answered { request, name, positive: false } => {
                about(name, Decision, format!("rejects a {} of {name}", request_name(request)))
            }
            Observation::Dropped { request, name } => {
                let request = request_name(request);
                about(name, Change, format!("drops a {request} of {name} without responding"))
            }
            Observation::NoVersion { name } => {
                let text = format!("cannot assign a version ID to {name} until its next commit");
                about(name, Change, text)
            }
            Observation::BurstAnswered { name, ttl } => {
                let text =
                    format!("acknowledges {name} before processing it (burst mode, TTL {ttl} s)");
                about(name, Decision, text)
            }
            Observation::BurstProcessed { name, accepted: false } => {
                let text = format!("rejects {name}, which it has acknowledged in burst mode");
                about(name, Decision, text)
            }
            Observation::ChallengeBegan { name } => {
                about(name, Change, format!("challenges the name owner of {name}"))
            }
            Observation::ChallengeEnded { name, held } => {
                let outcome = if held {
                    "the name owner defended the name"
                } else {
                    "no host defended the name"
                };
                about(name, Decision, format!("ends its challenge of {name}: {outcome}"))
            }
            Observation::ReleaseDemanded { name, address } => {
                about(name, Decision, format!("demands that {} release {name}", who(address)))
            }
            Observation::VersionAssigned { name, version, .. } => {
                let highest = self.version;
                // Only the reuse of a version ID is reported.
                if version > highest {
                    return None;
                }
                let text = format!(
                    "assigns version {version} to {name}, although its counter had already \
                     reached {highest}"
                );
                about(name, Decision, text)
            }
            Observation::Notified { partner, .. } => {
                unnamed(Routine, format!("notifies {} of new records", who(partner)))
            }
            Observation::NotificationFailed { partner } => {
                unnamed(Routine, format!("fails to notify {} of new records", who(partner)))
            }
            Observation::Pulled { from, owner, records } => {
                let records = pluralize(records.into(), "record");
                let owner = who(owner.0);
                let from = who(from);
                unnamed(Change, format!("pulls {records} owned by {owner} from {from}"))
            }
            Observation::PullFailed { partner, kind, error, .. } => {
                let verb = if kind == PullKind::Verification {
                    "verify replicas with"
                } else {
                    "pull from"
                };
                unnamed(Decision, format!("fails to {verb} {}: {error}", who(partner)))
            }
            Observation::PullBlocked { partner, name, owner } => {
                let partner = who(partner);
                let owner = who(owner.0);
                let text = format!("aborts its pull from {partner} at {name}, static on {owner}");
                about(name, Change, text)
            }
            Observation::Scavenged { released, tombstoned, deleted, .. } => {
                let kind = if released + tombstoned + deleted > 0 { Change } else { Routine };
                let counts =
                    format!("{released} released, {tombstoned} tombstoned, {deleted} deleted");
                unnamed(kind, format!("scavenges its database: {counts}"))
            }
            Observation::StaticRefused { error } => {
                unnamed(Decision, format!("rejects a static mapping: {error}"))
            }
            Observation::NameBlocked { name, .. } => {
                unnamed(Decision, format!("accepts only a static mapping for {name}"))
            }
            Observation::StaticsKept { from } => {
                let text = format!(
                    "withholds its static mappings from {}, which is not a partner",
                    who(from)
                );
                unnamed(Decision, text)
            }
            Observation::LmhostsLine { line, .. } => {
                unnamed(Decision, format!("cannot import line {line} of an LMHOSTS file"))
            }
            // Simulated servers have no security policy.
            Observation::Refused { .. }
            | Observation::ResponseTooLong { .. }
            | Observation::RequestSplit { .. }
            | Observation::HolderChanged { .. }
            | Observation::RecordChanged { .. } => return None,
            // The record, the response or the timeline already reports these observations.
            Observation::Answered { positive: true, .. }
            | Observation::BurstProcessed { accepted: true, .. }
            | Observation::State { .. }
            | Observation::ChallengesFull
            | Observation::Releasing { .. }
            | Observation::ChangedDuringChallenge { .. }
            | Observation::MembersChanged { .. }
            | Observation::Overwritten { .. }
            | Observation::ReplicaApplied { .. }
            | Observation::Registered { .. }
            | Observation::Conflict { .. }
            | Observation::ReplicaDeclined { .. }
            | Observation::HolderDefended { .. }
            | Observation::Tombstoned { .. }
            | Observation::MemberDeclined { .. }
            | Observation::RecordWithheld { .. }
            | Observation::OwnerPassedOver { .. }
            | Observation::PullBegan { .. }
            | Observation::PullCompleted { .. }
            | Observation::CaughtUp { .. }
            | Observation::RangeScavenged { .. }
            | Observation::SambaRecognized { .. }
            | Observation::LimitReached(_)
            | Observation::Logged(..) => return None,
        })
    }
}

fn request_name(request: RequestKind) -> &'static str {
    match request {
        RequestKind::Registration => "registration",
        RequestKind::Refresh => "refresh",
        RequestKind::Release => "release",
        RequestKind::Query => "query",
    }
}

pub(crate) fn describe(event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    let history = view.history::<WinsHistory>()?;
    let never_started = TracedServer::default();
    let traced = history.traced.get(&event.host).unwrap_or(&never_started);
    traced.describe(event.host, event.kind.protocol_event()?, view)
}
