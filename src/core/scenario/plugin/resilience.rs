//! What a plugin knows about keeping its services available. A survival table is built from this, and
//! `why` judges by it whether a fix is safe.
//!
//! Steps are scenario text, so that a file can repeat every trial.

use crate::metrics::ClusteredService;
use crate::plan::scenario_plan::Plan;
use crate::source::variation::{Edit, Variation};
use winstorm_base::{Digest, SimDuration, SimTime, SortedSet};
use winstorm_sim::{HostId, World};

/// A plugin's contribution to the survival table of one plan. The default value contributes nothing.
#[derive(Default)]
pub struct Resilience {
    /// A phrase for each design that is judged, such as `cluster prod: 2 nodes of Server 2022, no witness`.
    pub designs: Vec<String>,
    /// The changes without which the scenario could not be judged. Each label is a sentence for the user.
    pub adjustments: Vec<Variation>,
    /// Sentences about the services of this protocol that the table does not judge.
    pub omissions: Vec<String>,
    /// A workload, as an inline TOML table, in which the hosts look up each other's names. The table uses
    /// the first that a plugin offers, if the scenario has neither lookups nor services.
    pub assumed_lookups: Option<String>,
    /// The time from the start of a host or service until the servers have replicated its names. No part
    /// fails before that.
    pub replication_time: SimDuration,
    /// Finds where new names travel in the given world. The table uses the first that a plugin offers.
    pub replication: Option<FindReplication>,
    /// The longest time for which a failure can go without an effect, because of this protocol's timers.
    /// The times of all plugins add up.
    pub reaction_time: SimDuration,
    /// The longest time for which this protocol can keep clients from a service that is running again.
    /// These delays add up too.
    pub client_delay: SimDuration,
    /// Whether clients can work for all of that delay and only then fail, because a cache has expired.
    pub clients_fail_late: bool,
    /// The longest time for which caches keep the address of a service.
    pub cache_time: SimDuration,
    /// The lifetime of the plugin's records or leases. A failure that impedes renewal is followed that long.
    pub lifetime: Option<Lifetime>,
    /// Returns whether a running host reaches none of the servers with which it registers its names.
    pub cannot_register: Option<HostTest>,
    /// Returns the edits that thin out this plugin's workloads for a run that goes on for the given time
    /// after a failure. The workloads must still show what is lost for good.
    pub sparse_workloads: Option<fn(&Plan, SimDuration) -> Vec<Edit>>,
    /// The names of the invariants whose violation means that confirmed data is lost.
    pub data_invariants: &'static [&'static str],
    /// The steps, as keys and values in TOML, that empty the name caches on which the [users](Plan::users)
    /// rely. They come just before a failure, so that no long TTL hides it.
    pub cache_flushes: Vec<String>,
    /// The steps that then put the names of the programs' servers into those caches. An old address thus
    /// stays for its whole TTL, which is the worst case of a failover.
    pub cache_fills: Vec<String>,
    /// The steps that make the programs give up their connections and open new ones. They follow the
    /// `cache_flushes` of all plugins once a failure has been dealt with.
    pub reconnections: Vec<String>,
    /// What is not in order at the start, apart from faults and from hosts that are off.
    pub defects: Vec<Defect>,
    /// The ways in which the application of a service can fail.
    pub application_failures: Vec<ApplicationFailure>,
    /// Finds who has which role in the given world.
    pub placement: Option<fn(&Plan, &World) -> Placement>,
    /// Tells what the protocol remembers of earlier failures.
    pub memory: Option<Remember>,
    /// How each host that is patched in turn with its peers is taken down.
    pub maintenance: Vec<Maintenance>,
    /// Finds what an operator could do about the services that are down.
    pub recoveries: Option<FindRecoveries>,
    /// The usual changes to the configuration that may make failures less harmful.
    pub remedies: Vec<Remedy>,
    /// The kind of each thing that protects a service, such as `checkpoint of resource shop`. A kind is
    /// repeated for each thing of that kind, and `why` offers no fix that leaves fewer. What the plugin's
    /// [`Topology`](crate::metrics::Topology) lists is counted anyway.
    pub safeguards: Vec<String>,
    /// The times that keep a service from reacting too soon. `why` warns of a fix that shortens one.
    pub margins: Vec<Margin>,
    /// For each setting that forces something, a clause that says what it can lose. `why` tries a
    /// fix that adds one of them last.
    pub risks: Vec<&'static str>,
    /// Codes of [causes](crate::metrics::Cause::code), each with one sentence that names no host or time.
    /// Of several causes of one outage, the one that is listed first is its reason.
    pub reasons: &'static [(&'static str, &'static str)],
}

/// A test of the state of a host at some time.
pub type HostTest = fn(HostId, &World, SimTime) -> bool;

/// Records, leases or cache entries that outlast a failure, and then expire.
#[derive(Clone)]
pub struct Lifetime {
    /// The longest time from a failure until the last of them has expired.
    pub time: SimDuration,
    /// The hosts with which they are renewed.
    pub servers: Vec<HostId>,
    /// The hosts that may have to reach those servers.
    pub clients: Vec<HostId>,
    /// Returns whether two nodes renew the names of a service with the same servers.
    pub renew_alike: fn(&Plan, HostId, HostId) -> bool,
}

/// Returns the procedures that might bring some of the given services back in the given world, the least
/// drastic first. None of them repairs anything.
pub type FindRecoveries = fn(&Plan, &World, &[ClusteredService]) -> Vec<Procedure>;

/// Returns the servers of a protocol that replicates names, as they are in the given world at the given time.
/// The same plan always gives the same servers, in the same order.
pub type FindReplication = fn(&Plan, &World, SimTime) -> Vec<ReplicatingServer>;

/// A server, and where a name that is registered with it will travel if nothing changes any more.
#[derive(Clone, Default, Debug)]
pub struct ReplicatingServer {
    /// The name of the server in reports.
    pub name: String,
    /// Whether the server runs, and its own network works.
    pub is_up: bool,
    /// The indices of the other servers that get the name, directly or not, however long that takes.
    pub reaches: SortedSet<usize>,
    /// Those of `reaches` that get the name even if no further change sets off a notification.
    pub reaches_on_schedule: SortedSet<usize>,
}

/// Adds to a [`Memory`] what a protocol remembers in the given world, at the given time.
pub type Remember = fn(&Plan, &World, SimTime, &mut Memory);

/// A time that keeps a service from reacting too soon.
pub struct Margin {
    /// A noun phrase, such as `the interruption that causes a failover in cluster mars`.
    pub subject: String,
    /// What tells margins with the same subject apart, such as the name of a template of hosts. Of those
    /// that are equal in this too, the shortest counts.
    pub scope: String,
    /// The length of the margin.
    pub time: SimDuration,
}

/// Something that is not in order when a scenario begins.
pub struct Defect {
    /// A clause such as `node-2 is paused`.
    pub description: String,
    /// The scenario without the defect. The label is in the imperative, such as `resume node-2`.
    pub repair: Variation,
}

/// A failure of the application of a clustered service, on the node that runs it at the time.
pub struct ApplicationFailure {
    /// The name of the application in the scenario.
    pub name: String,
    /// A unique phrase, such as `application shop crashes`.
    pub title: String,
    /// The key and value of the fault in TOML, such as `application_crash = "shop"`.
    pub fault: String,
}

/// What the protocols remember of earlier failures. An estimate of availability treats two moments with the
/// same failed parts and the same digest as one state.
#[derive(Clone, Default, Debug)]
pub struct Memory {
    /// A digest of all that decides what a further failure or repair does, such as owners and votes. It must
    /// not depend on times or counters.
    pub digest: Digest,
    /// The number of things that an operator would put right, such as forced quorum or a failed group.
    pub defects: u32,
    /// The time within which everything that has failed is tried again, and every failback is made.
    pub retries_in: SimDuration,
    /// The time after which earlier failures no longer count toward any threshold.
    pub forgets_in: SimDuration,
}

/// The roles of the hosts at one moment.
#[derive(Default)]
pub struct Placement {
    /// The edits that make everything start where it is now, so that a remedy does not merely move it.
    pub edits: Vec<Edit>,
    /// The hosts that own nothing, each with a digest of all else that this protocol knows of it, apart from
    /// its name and number. To the protocol, hosts with equal digests are interchangeable.
    pub idle: Vec<(HostId, u64)>,
}

/// The way in which one host is prepared for patching.
pub struct Maintenance {
    /// The host. Its next boot must restore its former state, without further steps.
    pub host: HostId,
    /// The steps, in order of time.
    pub steps: Vec<TimedStep>,
    /// Whether the steps include a failover by hand, for the case that the host runs a service.
    pub has_failover: bool,
    /// The time from the first step until the host is shut down.
    pub takes: SimDuration,
}

/// The steps by which an operator tries to bring services back.
#[derive(Clone, Default, Debug)]
pub struct Procedure {
    /// The actions in order, each in the imperative and without names, such as `force quorum`.
    pub actions: Vec<&'static str>,
    /// The steps that perform the actions.
    pub steps: Vec<TimedStep>,
}

/// One of a sequence of steps.
#[derive(Clone, Debug)]
pub struct TimedStep {
    /// The time since the start of the sequence.
    pub after: SimDuration,
    /// The key and value of the step in TOML, such as `shut_down = "node-1"`.
    pub keys: String,
}

/// A change to the configuration that is worth simulating.
#[derive(Clone, Debug)]
pub struct Remedy {
    /// The change. Its label is in the imperative, such as `add a witness in site east`.
    pub variation: Variation,
    /// A sentence about a cost of the change that no simulated failure shows.
    pub drawback: Option<&'static str>,
    /// Whether only clients can notice the change, so that it is not tried if there are none.
    pub is_for_clients: bool,
    /// Whether the change may need those of other plugins. All such remedies are also tried together.
    pub is_partial: bool,
}
