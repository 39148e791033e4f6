//! Plain data for the diagrams on a run's report page: the topology, timeline lanes, activity
//! and message excerpts.

use super::distribution::Period;
use super::incident::Incident;
use super::lookups::{FailedLookup, Harm};
use serde::{Deserialize, Serialize};
use winstorm_base::{ActorId, SimDuration, SimTime};
use winstorm_sim::HostId;
use winstorm_sim::net::{DropCause, SubnetId};
use winstorm_wire::NetbiosName;

/// The aspect of a resource that is online on several hosts.
const SPLIT_BRAIN: &str = "split brain";

/// The state of a host or resource, which determines the colour of its lane in the timeline. If
/// several states apply at once, the one declared last in this enum is shown.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum LaneTone {
    /// Running normally.
    On,
    /// Providing a service to other hosts.
    Serving,
    /// Moved from its original server or owner to a different one.
    FailedOver,
    /// Serving from a database that differs among the running servers that replicate it.
    Diverged,
    /// Running, but unable to do its work.
    Troubled,
    /// Starting or stopping.
    Booting,
    /// Powered off, or without an owner.
    Off,
}

/// The description of a state in a lane. It is displayed as its clauses, separated by commas.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, ts_rs::TS)]
pub struct LaneText {
    /// The parts that a diagram may reorder or show alone.
    pub clauses: Vec<LaneClause>,
    /// The name of the host that has the lane's resource.
    pub owner: Option<String>,
}

/// One statement about a state, such as `serving WINS`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, ts_rs::TS)]
pub struct LaneClause {
    /// The words, without a subject.
    pub text: String,
    /// The aspect of a host that the clause describes, such as `wins`, with the tone of that aspect.
    pub aspect: Option<(&'static str, LaneTone)>,
}

impl LaneText {
    /// Describes a resource on the host `owner`, after a clause about its `condition`, if any.
    pub fn on_owner(condition: Option<&str>, owner: &str) -> LaneText {
        let mut clauses = Vec::from_iter(condition.map(LaneClause::new));
        clauses.push(LaneClause::new(format!("on {owner}")));
        LaneText { clauses, owner: Some(owner.into()) }
    }

    /// Describes a resource that is online on all of `hosts` at once.
    pub fn split_brain(hosts: &[&str]) -> LaneText {
        let aspect = Some((SPLIT_BRAIN, LaneTone::Troubled));
        let place = LaneClause::new(format!("online on {}", hosts.join(" and ")));
        LaneText {
            clauses: vec![LaneClause { text: SPLIT_BRAIN.into(), aspect }, place],
            owner: None,
        }
    }

    /// Returns whether the description is that of a [split brain](LaneText::split_brain).
    pub fn is_split_brain(&self) -> bool {
        self.clauses.iter().any(|clause| matches!(clause.aspect, Some((SPLIT_BRAIN, _))))
    }
}

impl LaneClause {
    /// Creates a clause that belongs to no aspect.
    pub fn new(text: impl Into<String>) -> LaneClause {
        LaneClause { text: text.into(), aspect: None }
    }
}

impl From<&str> for LaneText {
    fn from(clause: &str) -> LaneText {
        LaneText { clauses: vec![LaneClause::new(clause)], owner: None }
    }
}

impl std::fmt::Display for LaneText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&Vec::from_iter(self.clauses.iter().map(|clause| &*clause.text)).join(", "))
    }
}

/// The state over time of a host, or of a resource that moves between hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimeLane {
    /// The lane's display name.
    pub name: String,
    /// The host's actor, or `None` if the lane shows a resource.
    pub host: Option<ActorId>,
    /// The state changes, as `(start time, tone, description)`.
    pub spans: Vec<(SimTime, LaneTone, LaneText)>,
}

impl TimeLane {
    /// Creates an empty lane for `host`, or for a resource if `host` is `None`.
    pub fn new(name: String, host: Option<ActorId>) -> TimeLane {
        TimeLane { name, host, spans: Vec::new() }
    }

    /// Sets the state from `at` on. This replaces a change made at the same instant, and adds no
    /// span if the state is unchanged.
    pub fn set(&mut self, at: SimTime, tone: LaneTone, description: impl Into<LaneText>) {
        let description = description.into();
        self.spans.pop_if(|(start, ..)| *start == at);
        let current = self.spans.last().map(|(_, tone, description)| (*tone, description));
        if current != Some((tone, &description)) {
            self.spans.push((at, tone, description));
        }
    }

    /// Marks a finished lane as troubled during a period, wherever its tone `is_replaced`. The lane stays
    /// as it is if it begins after the start of the period.
    pub fn mark_trouble(
        &mut self,
        (from, until): Period,
        trouble: &LaneText,
        is_replaced: fn(LaneTone) -> bool,
    ) {
        let begun = self.spans.partition_point(|(start, ..)| *start <= from);
        let Some(first) = begun.checked_sub(1) else { return };
        let mut during = self.spans.split_off(first);
        let end = until.unwrap_or(SimTime::MAX);
        let later = during.split_off(during.partition_point(|(start, ..)| *start <= end));
        for (start, tone, description) in &during {
            self.set(*start, *tone, description.clone());
            if is_replaced(*tone) {
                self.set(from.max(*start), LaneTone::Troubled, trouble.clone());
            }
        }
        if let (Some(until), Some((_, tone, description))) = (until, during.pop()) {
            self.set(until, tone, description);
        }
        self.spans.extend(later);
    }
}

/// The interface through which a protocol reports states for the timeline lanes.
pub trait LaneMarker {
    /// Sets one aspect of the host's state in the timeline, or clears it if `state` is `None`.
    /// The state lasts until the host goes down.
    fn set_host_state(&mut self, aspect: &'static str, state: Option<(LaneTone, String)>);

    /// Counts one client request that the host has answered. `service` names the protocol, such as
    /// `DNS`.
    fn count_answer(&mut self, service: &'static str);
}

/// Event counts in order of time, as `(seconds since the start of the run, count)`.
pub type Tally = Vec<(f64, u32)>;

/// The activity of clients and servers during a run, at a finer resolution than its time series.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Activity {
    /// The client requests that each server answered, as `(service, host name, requests)`.
    pub answers: Vec<(&'static str, String, Tally)>,
    /// All completed lookups.
    pub lookups: Tally,
    /// The lookups that returned a correct answer.
    pub correct: Tally,
    /// The lookups that returned a correct answer within one second.
    pub prompt: Tally,
    /// The stored values whose copies the overview charts show: one for each of the largest losses, the
    /// largest first, or else at most one without a loss.
    pub tracked_values: Vec<TrackedValue>,
    /// The lanes of the hosts that the timeline leaves out. Empty unless details were requested.
    pub other_lanes: Vec<TimeLane>,
    /// Every lookup, whether it failed or not, with the time at which it ended. `None` unless
    /// details were requested, or if the run has too many lookups.
    pub lookup_log: Option<Vec<(SimTime, FailedLookup)>>,
    /// The names that hosts with a lane could not resolve, in order of host and time.
    pub lost_names: Vec<LostName>,
    /// Sentences that state what was not recorded because the run is too large.
    pub omissions: Vec<String>,
}

/// How the start or the stop of a server spread through the browse lists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListUpdate {
    /// The name of the metric to which this update gave its largest value.
    pub metric: String,
    /// The server's name in the lists.
    pub server: String,
    /// Whether the server started. Otherwise it stopped.
    pub is_start: bool,
    /// The period from that event until all lists reflected it, or the server stopped or returned.
    pub period: Period,
    /// The slowest subnets, fastest first, each with the delay of its last list. The delay is `None`
    /// if the subnet was still behind at the end of `period`.
    pub subnets: Vec<(String, Option<SimDuration>)>,
}

impl ListUpdate {
    /// The maximum length of [`ListUpdate::subnets`].
    pub const SUBNETS_MAX: usize = 8;
}

/// A period in which a host could not resolve a name, or got a wrong address for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LostName {
    /// The host that looked the name up.
    pub client: HostId,
    /// The name that was queried.
    pub name: NetbiosName,
    /// The harm of the last lookup that failed: [`Harm::Failed`] or [`Harm::WrongAddress`].
    pub harm: Harm,
    /// The start of the first lookup that failed.
    pub from: SimTime,
    /// The time from which a lookup of the name would have succeeded, or `None` if the run ended first.
    ///
    /// That time is known for WINS and broadcasts. Otherwise the period ends with the next lookup of the
    /// name that did not fail or, if a fault has ended since the last failure, with the host's next correct
    /// answer, unless the name fails again later.
    /// If the host is down when the run ends, the period ends with its last lookup of the name.
    pub until: Option<SimTime>,
}

/// A value of which several hosts or disks have a copy.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TrackedValue {
    /// The name under which `winstorm show --name` finds the value, such as a registry key.
    pub name: String,
    /// The loss of changes that `copies` mark, if there was any.
    pub loss: Option<ValueLoss>,
    /// The part of the value that `copies` show, such as one value of the registry key.
    pub entry: String,
    /// The content of each copy over time. Empty until the run has been repeated to read it.
    pub copies: Vec<TimeLane>,
}

/// Changes to a [`TrackedValue`] that were lost together.
#[derive(Clone, PartialEq, Debug)]
pub struct ValueLoss {
    /// The time at which the service continued without the changes.
    pub at: SimTime,
    /// The time of the first lost change.
    pub first: SimTime,
    /// The time of the last lost change.
    pub last: SimTime,
    /// The number of lost changes.
    pub count: u64,
    /// The name of the host on which the changes were made.
    pub host: String,
    /// The [`NameEntry::place`](super::NameEntry::place) of that host's copy.
    pub place: &'static str,
    /// The [`NameEntry::name`](super::NameEntry::name) of the part that was changed.
    pub entry: String,
}

impl Activity {
    /// Returns the time resolution of the activity in a run of length `duration`.
    pub fn grain(duration: SimDuration) -> SimDuration {
        SimDuration::from_secs(1 + duration.secs() / 200_000)
    }
}

/// The roles, replication partners and clusters that a protocol adds to the network diagrams.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Topology {
    /// The role of each host that provides a service, such as `DNS server`.
    pub roles: Vec<(ActorId, String)>,
    /// The title of the diagram that shows `flows`.
    pub title: &'static str,
    /// The pairs of servers between which data is replicated, as `[source, destination]`. Each
    /// server is given by its host and its name.
    pub flows: Vec<[(ActorId, String); 2]>,
    /// The entities that consist of several hosts, in the order of the plan.
    pub composites: Vec<HostComposite>,
    /// The further hardware that can fail.
    pub equipment: Vec<Equipment>,
}

/// Hardware that only its plugin knows, and that can fail and be repaired.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Equipment {
    /// A noun for the hardware, such as `shared disk`.
    pub kind: &'static str,
    /// The name that follows the noun in reports.
    pub name: String,
    /// The key and value of the fault that takes it out, in TOML.
    pub fault: String,
    /// Where the hardware is, which tells what else takes it out.
    pub place: EquipmentPlace,
}

/// The place of an item of [`Equipment`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EquipmentPlace {
    /// It stands in the site with this name.
    Site(String),
    /// Its site is unknown. The scenario key with this path would give it one.
    Unknown(String),
    /// It serves only this host.
    Host(HostId),
    /// It connects one host to a subnet.
    Cable(HostId),
    /// It connects these hosts to a subnet.
    Network(Vec<HostId>, SubnetId),
}

/// A cluster or a similar entity in a network diagram, as configured at the start of the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostComposite {
    /// The kind of entity. The map knows `cluster`.
    pub kind: &'static str,
    /// The cluster's name in the scenario.
    pub name: String,
    /// The hosts of the nodes, in order of node number.
    pub nodes: Vec<ActorId>,
    /// The shared disks, the groups, and the cables from the nodes to the disks, in that order.
    pub parts: Vec<CompositePart>,
    /// The checkpointed keys, relative to HKLM, such as `Software\Inventory`. Includes the keys that
    /// resource types imply and those that `add_checkpoint` steps add.
    pub registry_keys: Vec<String>,
}

/// A shared disk, a group or a disk cable of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CompositePart {
    /// The kind of part: `disk`, `group` or `cable`.
    pub kind: &'static str,
    /// The part's name in the scenario, without that of its cluster.
    pub name: String,
    /// A disk's drive letter and use, such as `Q:, quorum`, or a group's resources, separated by
    /// commas.
    pub detail: String,
    /// The name of the [`TimeLane`] of the group, or of the disk's group. `None` for a disk that is
    /// in no group.
    pub lane: Option<String>,
    /// The name of the site in which a disk stands, if it is known. `None` for the other kinds.
    pub site: Option<String>,
    /// The node that a cable connects. `None` for the other kinds.
    pub host: Option<HostId>,
    /// The indices in [`Plan::faults`](crate::Plan::faults) of the faults that name this disk, or that
    /// pull this cable whenever they hit its `host`. Empty for a group.
    pub faults: Vec<usize>,
    /// The steps and faults that a user can apply to the part.
    pub actions: Vec<OfferedAction>,
}

/// A step or fault that a user can add to a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ts_rs::TS)]
pub struct OfferedAction {
    /// The text for a menu, such as `Take offline`.
    pub label: String,
    /// The kind of scenario entry in which `keys` belongs.
    pub kind: EntryKind,
    /// The keyword and its value as one line of TOML, such as `offline_group = "stock"`.
    pub keys: String,
}

/// The kind of scenario entry that holds an [`OfferedAction`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum EntryKind {
    /// A `[[step]]`.
    Step,
    /// A `[[fault]]` that accepts `lasts`.
    Fault,
    /// A `[[fault]]` without a duration.
    InstantFault,
}

/// The delivery record of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MessageDelivery {
    /// The message's sequence number in the trace.
    pub number: u64,
    /// The number of messages that the same host sent earlier in the same microsecond, with times
    /// rounded up. Unlike `number`, this does not depend on when tracing began.
    pub position: u32,
    /// The name of the plugin that implements the message's protocol.
    pub protocol: &'static str,
    /// The short label from [`PacketDescription`](super::PacketDescription).
    pub label: String,
    /// The ID shared by a request, its retransmissions and its response, if any.
    pub transaction: Option<u64>,
    /// The destination host; `None` for a broadcast or an unassigned address.
    pub to: Option<ActorId>,
    /// The hosts that put the message into a queue, each with the time.
    pub queued: Vec<(ActorId, SimTime)>,
    /// The hosts that processed the message, each with the time.
    pub taken: Vec<(ActorId, SimTime)>,
    /// The reasons why the message was dropped. If a broadcast was lost only for some hosts, each
    /// reason is paired with the host that missed the message.
    pub lost: Vec<(DropCause, Option<ActorId>)>,
}

/// All incidents and messages within an interval of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excerpt {
    /// The start of the interval.
    pub from: SimTime,
    /// The end of the interval, inclusive.
    pub until: SimTime,
    /// The incidents in order. An incident that reports the sending of a message is paired with the
    /// message's delivery record.
    pub rows: Vec<(Incident, Option<MessageDelivery>)>,
}
