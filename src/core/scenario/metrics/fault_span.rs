//! The faults that occurred in a run, as data.

use crate::runtime::impairments::{PacketEffect, PacketsHit};
use serde::Serialize;
use winstorm_base::SimTime;
use winstorm_base::figures::pluralize;

/// The faults selected for one seed of a swarm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct SwarmResult {
    /// The fault families that were enabled.
    pub on: Vec<String>,
    /// The fault families that were disabled.
    pub off: Vec<String>,
    /// The number of faults withheld by a budget.
    pub withheld: u64,
    /// A description of the fault budget that the run exceeded and of when that happened, or `None`
    /// if no budget was exceeded. A run that exceeds a budget is checked only for safety
    /// properties.
    pub beyond: Option<String>,
}

impl SwarmResult {
    /// Returns a one-line summary of which fault families were enabled in the run and how the fault
    /// budget affected the run.
    pub fn describe(&self) -> String {
        let list = |word, names: &[String]| {
            (!names.is_empty()).then(|| format!("{word}: {}", names.join(", ")))
        };
        let withheld = (self.withheld > 0)
            .then(|| format!("{} withheld by the budget", pluralize(self.withheld, "fault")));
        let exceeded =
            |when| format!("the fault budget was exceeded {when}, so only safety was checked");
        let beyond = self.beyond.as_ref().map(exceeded);
        let parts = [list("enabled", &self.on), list("disabled", &self.off), withheld, beyond];
        format!("random faults {}", parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

/// An occurrence of a fault in a run.
///
/// The serialized fields appear in JSON output in this order; the others serve only reports.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct FaultSpan {
    /// The fault's name in the scenario, such as `power cut of wins-a`.
    pub name: String,
    /// The action and its target hosts, such as `one of wins-a, wins-b reboots (wins-a)`.
    #[serde(skip)]
    pub description: String,
    /// Whether `name` was derived from the fault's keyword because the scenario gives no label.
    #[serde(skip)]
    pub has_default_name: bool,
    /// The start time of the fault.
    #[serde(rename = "from_ns")]
    pub from: SimTime,
    /// The end time of the fault, or the end of the run if the fault never ended.
    #[serde(rename = "until_ns")]
    pub until: SimTime,
    /// The hosts actually affected, or the parts selected at random, as text such as `node-2`. Empty for
    /// other faults.
    pub hit: String,
    /// Whether `name` already tells which hosts were affected, as `power_cut wins-a` does.
    #[serde(skip)]
    pub is_named_after_hosts: bool,
    /// The hosts that `hit` describes.
    #[serde(skip)]
    pub hosts: Vec<winstorm_sim::HostId>,
    /// The indices that were drawn from the fault's choice of links or other parts, if it has one.
    #[serde(skip)]
    pub chosen_parts: Box<[u32]>,
    /// Whether the fault had no effect; `hit` then gives the reason.
    #[serde(skip)]
    pub had_no_effect: bool,
    /// Whether the fault acts on links or packets rather than on hosts.
    #[serde(skip)]
    pub acts_on_network: bool,
    /// Whether the fault acts on the links or packets between two name servers.
    #[serde(skip)]
    pub separates_servers: bool,
    /// The time at which the fault first kept a host from booting, if it had no effect until then.
    #[serde(skip)]
    pub effective_from: Option<SimTime>,
    /// The effect on packets; `None` for faults that do not act on packets.
    pub packets: Option<PacketsHit>,
}

winstorm_base::enum_names! { PacketEffect {
    "dropped" => Dropped,
    "delayed" => Delayed,
    "duplicated" => Duplicated,
    "corrupted" => Corrupted,
} }

impl FaultSpan {
    /// Returns the display name, followed by the affected hosts unless the name already mentions
    /// them, as in `outage (node-2)`.
    ///
    /// Metric names use [`FaultSpan::slug`] instead, which does not depend on the affected hosts.
    pub fn title(&self) -> String {
        if self.hit.is_empty() || self.is_named_after_hosts {
            return self.name.clone();
        }
        format!("{} ({})", self.name, self.hit)
    }

    /// Returns the start and the end in seconds, for drawing.
    pub fn seconds(&self) -> (f64, f64) {
        (self.from.as_secs_f64(), self.until.as_secs_f64())
    }

    /// Returns the text for the start of the fault in a timeline or trace. A fault without a label
    /// of its own is described, because its default name is scenario syntax.
    pub fn start_text(&self) -> String {
        if self.has_default_name {
            self.description.clone()
        } else {
            format!("{}: starts", self.title())
        }
    }

    /// Returns the text for the end of the fault in a timeline or trace.
    pub fn end_text(&self) -> String {
        if self.has_default_name {
            format!("ends: {}", self.description)
        } else {
            format!("{}: ends", self.title())
        }
    }

    /// Returns `true` if `other` has the same name and times, regardless of the affected hosts.
    pub fn is_like(&self, other: &FaultSpan) -> bool {
        (&self.name, self.from, self.until) == (&other.name, other.from, other.until)
    }

    /// Returns the name in the form used in metric names, such as `power-cut-of-wins-a`: lowercase,
    /// with dashes for everything but letters and digits. A fault's metrics are named
    /// `fault.SLUG.WHAT`.
    pub fn slug(&self) -> String {
        crate::metrics::values::slug(&self.name)
    }
}
