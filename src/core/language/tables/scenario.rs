//! The keys at the top level of a scenario file.

use super::actions::{FaultEntryKeys, ProbeKeys, StepEntryKeys, WorkloadKeys};
use super::expects::ExpectKeys;
use super::hosts::HostKeys;
use super::impact::ImpactKeys;
use super::kb::KbKeys;
use super::network::{LinkKeys, RouterKeys, SubnetKeys};
use super::reliability::ReliabilityKeys;
use super::swarm::SwarmKeys;
use crate::document::{Item, Table};
use crate::keys::Spanned;
use winstorm_base::SimDuration;
use winstorm_derive::Keys;

/// The keys at the top level of a scenario file.
///
/// Hosts, faults and other parts that can be numerous are left as written, to be read one by one.
#[derive(Keys)]
#[keys(table = "a scenario")]
pub struct ScenarioKeys<'a> {
    /// A one-line description of the scenario.
    #[key(required)]
    pub title: Option<&'a str>,
    /// The length of the run in simulated time.
    #[key(required, kind = Interval)]
    pub duration: Option<SimDuration>,
    /// Numbers and strings by name, for use in braces anywhere in the scenario: `sites = 6` makes
    /// `branch-{1..sites}` six names. Default: none.
    #[key(name = "let", kind = Named("value", &Either(&[Number(0, i64::MAX as u64), Text])))]
    pub definitions: &'a Table,
    /// The subnets by name; each is one broadcast domain. Default: none.
    #[key(kind = Named("subnet", &Either(&[Cidr, Table(SubnetKeys::SPEC)])))]
    pub subnet: &'a Table,
    /// The hosts by name. A template such as `client-{1..200}` defines many hosts, and a further
    /// entry such as `client-7` overrides keys for some of them. Default: none.
    #[key(setting, kind = Named("host", &Table(HostKeys::SPEC)))]
    pub host: &'a Table,
    /// The point-to-point links between routers, by name. Default: none.
    #[key(kind = Named("link", &Table(LinkKeys::SPEC)))]
    pub link: &'a Table,
    /// The routers that connect subnets, by name. Default: none.
    #[key(setting, kind = Named("router", &Table(RouterKeys::SPEC)))]
    pub router: &'a Table,
    /// The recurring activities of clients, by name. Default: none.
    #[key(setting, kind = Named("workload", &Table(WorkloadKeys::SPEC)))]
    pub workload: &'a Table,
    /// The faults to inject during the run. Default: none.
    #[key(kind = List(&Table(FaultEntryKeys::SPEC)))]
    pub fault: Spanned<'a, &'a [Item]>,
    /// The actions that operators and users perform at given times. Default: none.
    #[key(kind = List(&Table(StepEntryKeys::SPEC)))]
    pub step: Spanned<'a, &'a [Item]>,
    /// The expectations that decide whether a run passes. Default: none.
    #[key(kind = List(&Table(ExpectKeys::SPEC)))]
    pub expect: Spanned<'a, &'a [Item]>,
    /// Values to sample over time, in addition to the standard metrics. Default: none.
    #[key(kind = List(&Table(ProbeKeys::SPEC)))]
    pub probe: Spanned<'a, &'a [Item]>,
    /// Scenario files that this file builds on, in its folder or below. Tables merge and this file
    /// wins; faults, steps, expectations and probes are appended. A value set in this file is no
    /// longer varied by an included `vary`. Default: none.
    #[key(kind = Either(&[Text, List(&Text)]))]
    pub include: Spanned<'a, &'a [Item]>,
    /// The settings that a sweep varies. A quoted path maps to an array of values or to a range
    /// such as `5min..30min step 5min`. Any other name maps to a table of alternatives, each a
    /// table of paths and values in which `remove` lists paths to delete. Default: nothing varies.
    #[key(kind = Vary)]
    pub vary: &'a Table,
    /// The random seed to use if the command line gives none.
    #[key(range = 0..=i64::MAX as u64, default = 1)]
    pub seed: u64,
    /// The date of the first day (UTC), used for host clocks, packet captures, the timeline and the
    /// weekdays of a `routine`. The default is a Monday.
    #[key(kind = Calendar, default = "1998-03-02")]
    pub epoch: u64,
    /// A smaller version of the scenario for quick runs with `--small`, in which all expectations
    /// still pass. It is a table of paths and values in which `remove` lists paths to delete.
    /// Default: no small version.
    pub small: Option<&'a Item>,
    /// The code page of NetBIOS names, such as 437, 850, 852, 866 or 1252. Default: 850.
    #[key(range = 437..=1258)]
    pub code_page: Option<&'a Item>,
    /// Enables swarm testing: each seed injects a random subset of the fault families, and then all
    /// faults heal. Default: every seed injects all faults.
    pub swarm: Spanned<'a, Option<SwarmKeys<'a>>>,
    /// Adds a table to runs and sweeps that shows which clients can no longer resolve which names
    /// after a change. Default: no such table.
    pub impact: Option<ImpactKeys<'a>>,
    /// How often parts fail and how long repairs take, for the experimental estimate of
    /// `winstorm survive --depth 2`. An empty table has guessed rates. Default: no estimate.
    #[key(kind = Table(ReliabilityKeys::SPEC))]
    pub reliability: Option<&'a Item>,
    /// The documented failure that the scenario reproduces. Default: none.
    pub kb: Option<KbKeys<'a>>,
    /// Whether each seed puts simultaneous events in a different order. Events that one host causes
    /// keep their order.
    #[key(default = false)]
    pub shuffle_events: bool,
    /// The names of the third-party plugins that the scenario needs. Default: none.
    #[key(kind = List(&Text))]
    pub plugins: &'a [Item],
}
