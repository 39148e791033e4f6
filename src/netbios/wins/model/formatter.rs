//! Describes a WINS server's decisions for traces and verdicts, taking the previous state of its
//! records into account.

use super::events::WinsProtocolEvent;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::wins::{NameRecord, Observation, RecordState, RequestKind, VersionId, WinsServer};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::metrics::IncidentKind;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};
use winstorm_scenario::{Annotation, View, host_name_at};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The state of a server before the event that is being described.
#[derive(Clone, Default)]
pub(super) struct TracedServer {
    records: SortedMap<NetbiosName, NameRecord>,
    /// The highest version that the server has assigned.
    version: VersionId,
    /// The name whose challenge has just ended.
    challenged: Option<NetbiosName>,
}

/// Describes `event`, which occurred on `host`, as the reason why a condition changed.
pub(super) fn cause(event: &WinsProtocolEvent, host: &str) -> Option<String> {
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

/// Returns the record for `name` without a scope or, failing that, in the first scope that has one.
pub(super) fn record_of(wins: &WinsServer, name: NetbiosName) -> Option<Cow<'_, NameRecord>> {
    let table = &wins.core().names;
    table.get(&name, &Default::default()).or_else(|| table.in_scopes(name).next())
}

fn holders(record: &NameRecord, who: AddressNamer<'_>) -> String {
    abbreviate_list(record.addresses().map(|address| match who(address) {
        _ if address.is_broadcast() => "a group".into(),
        name if name == address.to_string() => name,
        name => format!("{address} ({name})"),
    }))
}

impl TracedServer {
    /// Records `event`. `wins` is the server after the event, unless it has stopped.
    pub(super) fn record(&mut self, event: &WinsProtocolEvent, wins: Option<&WinsServer>) {
        match (*event, wins) {
            (WinsProtocolEvent::Up, Some(wins)) => {
                let records = wins.core().names.iter();
                self.records = records.map(|record| (record.name, record.into_owned())).collect();
            }
            (WinsProtocolEvent::Record { name, .. }, Some(wins)) => match record_of(wins, name) {
                Some(record) => {
                    self.records.insert(name, record.into_owned());
                    self.challenged.take_if(|challenged| *challenged == name);
                }
                None => _ = self.records.remove(&name),
            },
            (WinsProtocolEvent::Observed(Observation::ChallengeEnded { name, .. }), _) => {
                self.challenged = Some(name);
            }
            (WinsProtocolEvent::Observed(Observation::VersionAssigned { version, .. }), _) => {
                self.version = self.version.max(version);
            }
            _ => {}
        }
    }

    /// Describes `event` of the server on `host` for a trace.
    pub(super) fn describe(
        &self,
        host: HostId,
        event: &WinsProtocolEvent,
        view: &View<'_>,
    ) -> Option<Annotation> {
        // The server may have stopped again by the time its events are described.
        let wins = view.world.host(host).wins();
        let who = |address| host_name_at(view.plan, view.world, address);
        match *event {
            WinsProtocolEvent::Up => Some(self.opened(wins?)),
            WinsProtocolEvent::Down => {
                Some(Annotation::new(Lifecycle, "stops WINS".into(), vec![]))
            }
            WinsProtocolEvent::Record { name, .. } => {
                let (kind, description) = self.changed(name, wins?, &who)?;
                Some(Annotation::new(kind, description, vec![name.to_string()]))
            }
            WinsProtocolEvent::Observed(observation) => self.observed(observation, &who),
            WinsProtocolEvent::Changed(_) | WinsProtocolEvent::Committed => None,
        }
    }

    fn opened(&self, wins: &WinsServer) -> Annotation {
        let is_lost = |old: &&NameRecord| {
            record_of(wins, old.name).is_none_or(|new| new.version != old.version)
        };
        let lost: Vec<String> =
            self.records.values().filter(is_lost).map(|old| old.name.to_string()).collect();
        let names = SortedSet::from_iter(wins.core().names.unsorted().map(|record| record.name));
        let starts = format!("starts WINS with {}", pluralize(names.len() as u64, "record"));
        if lost.is_empty() {
            return Annotation::new(Lifecycle, starts, lost);
        }
        let names = abbreviate_list(&lost);
        let text = format!("{starts}; the latest changes to {names} were not saved to disk");
        Annotation::new(Decision, text, lost)
    }

    fn changed(
        &self,
        name: NetbiosName,
        wins: &WinsServer,
        who: AddressNamer<'_>,
    ) -> Option<(IncidentKind, String)> {
        let found = record_of(wins, name);
        let Some(new) = found.as_deref() else {
            self.records.get(&name)?;
            return Some((Change, format!("deletes the record of {name}")));
        };
        let old = self.records.get(&name);
        let was_challenged = self.challenged == Some(name);
        let is_own = new.owner == wins.core().own;
        let version = new.version;
        let holder = holders(new, who);
        let of = if is_own { String::new() } else { format!(", owner {}", who(new.owner.0)) };
        let does = if is_own { "registers" } else { "stores a replica of" };
        // The record of a normal group has no member addresses.
        let is_group = new.addresses().eq([Ipv4Addr::BROADCAST]);
        let subject = |preposition| {
            if is_group {
                format!("the group name {name}")
            } else {
                format!("{name} {preposition} {holder}")
            }
        };
        let enters = format!("{does} {}, version {version}{of}", subject("for"));
        let addresses = |record: &NameRecord| SortedSet::from_iter(record.addresses());
        let moved = |old: &NameRecord| {
            old.kind.has_single_holder() && !old.addresses().any(|address| new.has_address(address))
        };
        let decision = match (new.state, old.filter(|old| old.state == new.state)) {
            (RecordState::Released, None) => format!("marks {} as released", subject("of")),
            (RecordState::Tombstone, None) => {
                format!("tombstones {name}, version {version}{of}")
            }
            (RecordState::Released | RecordState::Tombstone, Some(_)) => return None,
            (_, Some(old)) if moved(old) => {
                let asked = if was_challenged { "after" } else { "without" };
                format!("{enters}, replacing {} {asked} a challenge", holders(old, who))
            }
            (_, Some(old)) if (old.owner, old.version) == (new.owner, version) => {
                if addresses(old) == addresses(new) {
                    return Some((Routine, format!("refreshes {name}")));
                }
                format!("changes {name} to {holder} but keeps version {version}{of}")
            }
            _ => return Some((Change, enters)),
        };
        Some((Decision, decision))
    }

    fn observed(&self, observation: Observation, who: AddressNamer<'_>) -> Option<Annotation> {
        let unnamed = |kind, description| Some(Annotation::new(kind, description, Vec::new()));
        let (kind, description, name) = match observation {
            Observation::Answered { request: RequestKind::Query, name, positive: false } => (
                Change,
                format!("sends a negative response: it has no active record of {name}"),
                name,
            ),
            Observation::Answered { request, name, positive: false } => {
                (Decision, format!("rejects a {} of {name}", request_name(request)), name)
            }
            Observation::Dropped { request, name } => (
                Change,
                format!("drops a {} of {name} without responding", request_name(request)),
                name,
            ),
            Observation::NoVersion { name } => (
                Change,
                format!("cannot assign a version ID to {name} until its next commit"),
                name,
            ),
            Observation::BurstAnswered { name, ttl } => (
                Decision,
                format!("acknowledges {name} without storing it (burst mode, TTL {ttl} s)"),
                name,
            ),
            Observation::ChallengeBegan { name } => {
                (Change, format!("challenges the name owner of {name}"), name)
            }
            Observation::ChallengeEnded { name, held } => {
                let outcome = if held {
                    "the name owner defended the name"
                } else {
                    "no host defended the name"
                };
                (Decision, format!("ends its challenge of {name}: {outcome}"), name)
            }
            Observation::ReleaseDemanded { name, address } => {
                (Decision, format!("demands that {} release {name}", who(address)), name)
            }
            Observation::VersionAssigned { name, version, .. } => {
                let highest = self.version;
                let description = format!(
                    "assigns version {version} to {name}, although its counter had already \
                     reached {highest}"
                );
                (version <= highest).then_some((Decision, description, name))?
            }
            Observation::Notified { partner, .. } => {
                return unnamed(Routine, format!("notifies {} of new records", who(partner)));
            }
            Observation::Pulled { from, owner, records } => {
                let records = pluralize(records.into(), "record");
                let owner = who(owner.0);
                let from = who(from);
                return unnamed(Change, format!("pulls {records} owned by {owner} from {from}"));
            }
            Observation::PullBlocked { partner, name, owner } => {
                let partner = who(partner);
                let owner = who(owner.0);
                let text = format!("aborts its pull from {partner} at {name}, static on {owner}");
                (Change, text, name)
            }
            Observation::Scavenged { released, tombstoned, deleted, .. } => {
                let kind = if released + tombstoned + deleted > 0 { Change } else { Routine };
                let counts =
                    format!("{released} released, {tombstoned} tombstoned, {deleted} deleted");
                return unnamed(kind, format!("scavenges its database: {counts}"));
            }
            Observation::StaticRefused { error } => {
                return unnamed(Decision, format!("rejects a static mapping: {error}"));
            }
            Observation::NameBlocked { name, .. } => {
                return unnamed(Decision, format!("accepts only a static mapping for {name}"));
            }
            Observation::StaticsKept { from } => {
                let text = format!(
                    "withholds its static mappings from {}, which is not a partner",
                    who(from)
                );
                return unnamed(Decision, text);
            }
            Observation::LmhostsLine { line, .. } => {
                return unnamed(Decision, format!("cannot import line {line} of an LMHOSTS file"));
            }
            // Simulated servers have no security policy.
            Observation::Refused { .. }
            | Observation::HolderChanged { .. }
            | Observation::RecordChanged { .. } => return None,
            // The record, the response or the timeline already reports these observations.
            Observation::Answered { positive: true, .. }
            | Observation::State { .. }
            | Observation::Releasing { .. }
            | Observation::ChangedDuringChallenge { .. }
            | Observation::MembersChanged { .. }
            | Observation::Overwritten { .. }
            | Observation::ReplicaApplied { .. }
            | Observation::Conflict { .. }
            | Observation::PullFailed { .. }
            | Observation::CaughtUp { .. }
            | Observation::RangeScavenged { .. }
            | Observation::Logged(..) => return None,
        };
        Some(Annotation::new(kind, description, vec![name.to_string()]))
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
