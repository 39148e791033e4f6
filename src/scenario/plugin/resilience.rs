//! What a plugin knows about keeping its services available. A survival table is built from this.
//!
//! Steps and overrides are scenario text, so that a file or a command line can repeat every trial.

use crate::metrics::ClusteredService;
use crate::plan::scenario_plan::Plan;
use winstorm_base::SimDuration;
use winstorm_sim::{HostId, World};

/// A plugin's contribution to the survival table of one plan. The default value contributes nothing.
#[derive(Default)]
pub struct Resilience {
    /// The changes without which the scenario could not be judged.
    pub adjustments: Vec<Adjustment>,
    /// The longest time for which a failure can go without an effect, because of this protocol's timers.
    /// The times of all plugins add up.
    pub reaction_time: SimDuration,
    /// The longest time for which this protocol can keep clients from a service that is running again.
    /// These delays add up too.
    pub client_delay: SimDuration,
    /// Whether clients can work for all of that delay and only then fail, because a cache has expired.
    pub clients_fail_late: bool,
    /// The steps, as keys and values in TOML, that make clients behave as if they had been running for
    /// long. They are performed just before the first failure.
    pub client_steps: Vec<String>,
    /// How each host that is patched in turn with its peers is taken down.
    pub maintenance: Vec<Maintenance>,
    /// Finds what an operator could do about the services that are down.
    pub recoveries: Option<FindRecoveries>,
    /// The usual changes to the configuration that may make failures less harmful.
    pub remedies: Vec<Remedy>,
    /// Codes of [causes](crate::metrics::Cause::code), each with one sentence that names no host or time.
    /// Of several causes of one outage, the one that is listed first is its reason.
    pub reasons: &'static [(&'static str, &'static str)],
}

/// Returns the procedures that might bring all of the given services back in the given world, the least
/// drastic first. None of them repairs anything.
pub type FindRecoveries = fn(&Plan, &World, &[ClusteredService]) -> Vec<Procedure>;

/// A change that a survival table makes to the scenario.
pub struct Adjustment {
    /// The override, as `path=value`.
    pub assignment: String,
    /// A sentence that tells the user.
    pub note: &'static str,
}

/// The way in which one host is taken down for patching.
pub struct Maintenance {
    /// The host, which is off after the last step.
    pub host: HostId,
    /// The steps, in order of time.
    pub steps: Vec<TimedStep>,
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
    /// The change in the imperative, such as `add a witness in site east`.
    pub description: String,
    /// The `path=value` overrides that make the change.
    pub overrides: Vec<String>,
    /// A sentence about a cost of the change that no simulated failure shows.
    pub drawback: Option<&'static str>,
    /// Whether only clients can notice the change, so that it is not tried if there are none.
    pub is_for_clients: bool,
    /// Whether the change may need those of other plugins. All such remedies are also tried together.
    pub is_partial: bool,
}
