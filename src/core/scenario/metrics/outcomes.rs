//! The parts of a result that describe what happened: verdicts, violations, faults and notes.

use super::cause::Findings;
use super::picture::Excerpt;
use super::violation::Violation;
use serde::{Deserialize, Serialize};
use winstorm_base::SimTime;
use winstorm_base::figures::pluralize;
pub use winstorm_language::diagnose::Note;

/// The build of an external program. A run repeats only with the same builds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProgramIdentity {
    /// The file name of the executable or script.
    pub name: String,
    /// The version that the program reports, or `None` if it was not asked or did not answer.
    pub version: Option<String>,
    /// The SHA-256 hash of the file, in hexadecimal.
    pub sha256: String,
}

impl std::fmt::Display for ProgramIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let version = self.version.as_ref().map_or(String::new(), |version| format!("{version}, "));
        write!(f, "program {}: {version}SHA-256 {:.16}", self.name, self.sha256)
    }
}

/// The outcome of an expectation or of a whole run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The expectation held.
    Pass,
    /// Inconclusive: the run never reached a state in which the expectation could be evaluated.
    Inconclusive,
    /// The expectation was violated.
    Fail,
}

/// The times at which an expectation's condition must hold. The variants match the scenario
/// keywords.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectationKind {
    /// The condition must never hold.
    Never,
    /// The condition must hold at all times.
    #[default]
    Always,
    /// The condition must hold by a deadline.
    Goal,
    /// The condition must hold at least once.
    Reach,
    /// The condition must hold at least once in some run of a sweep (`reach` with `in = "some-run"`).
    /// In a single run, the verdict is a pass or inconclusive, and never a failure.
    ReachInSomeRun,
}

impl ExpectationKind {
    /// Returns the title under which reports show the expectation called `name`. The title is a
    /// statement that is true when the expectation passes.
    ///
    /// The name of a `never` expectation describes what must not happen, so its title gets the
    /// prefix `never:`.
    pub fn title(self, name: &str) -> String {
        if self == ExpectationKind::Never { format!("never: {name}") } else { name.to_string() }
    }
}

/// The evaluation of one expectation.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// The expectation's name in the scenario.
    pub name: String,
    /// The times at which the condition must hold.
    pub kind: ExpectationKind,
    /// Whether the expectation passed, failed or was inconclusive.
    pub verdict: Verdict,
    /// A description of the observed values, including the time of the first violation for a
    /// failure. [`ExpectationResult::describe`] adds the caveats.
    pub detail: String,
    /// The guesses on which the verdict depends, and the things it depends on that are not modeled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// The code, hosts, objects and period of the violation, for a failure.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub violation: Option<Violation>,
}

/// The chain of events that led to a failure.
#[derive(Clone, PartialEq, Debug)]
pub struct Explanation {
    /// The failure being explained.
    pub failure: ExpectationResult,
    /// The time of the failure.
    pub at: SimTime,
    /// The root causes, and a fix if one was confirmed.
    pub findings: Findings,
    /// The warnings about the scenario that concern the hosts of the failure.
    pub notes: Vec<Note>,
    /// The three most informative events, latest first.
    pub brief: Vec<Reason>,
    /// A longer list of about a dozen causes of the failure, which includes those in `brief`.
    pub chain: Vec<Reason>,
    /// All events of the hosts and objects involved in the failure.
    pub all: Vec<Reason>,
    /// Additional findings, and the limits of the analysis.
    pub warnings: Vec<String>,
    /// Excerpts of the run that list every event around the time of each cause and just before the
    /// failure.
    pub excerpts: Vec<Excerpt>,
}

/// A link in a chain of causes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reason {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The actor: a host name, `fault` or `operator`.
    pub who: String,
    /// A description of the event.
    pub description: String,
}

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
    pub from: SimTimeSecs,
    /// The end time of the fault, or the end of the run if the fault never ended.
    pub until: SimTimeSecs,
    /// The hosts actually affected, as text such as `node-2`. Empty for faults that do
    /// not target hosts.
    pub hit: String,
    /// Whether `name` already tells which hosts were affected, as `power_cut wins-a` does.
    #[serde(skip)]
    pub is_named_after_hosts: bool,
    /// The hosts that `hit` describes.
    #[serde(skip)]
    pub hosts: Vec<winstorm_sim::HostId>,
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
    pub effective_from: Option<winstorm_base::SimTime>,
    /// Whether the fault waited for the first message on which it acts.
    #[serde(skip)]
    pub begins_with_message: bool,
    /// Whether another fault may have caused some of the damage that is charged to this one.
    #[serde(skip)]
    pub is_shared: bool,
    /// Whether the fault is charged with lookups only because of its timing: it hit neither the client,
    /// the name's owner, a server nor the path between them, or a step or another fault is as likely a cause.
    #[serde(skip)]
    pub is_inferred: bool,
    /// Whether some of the lookups that are charged to the fault may go wrong without it too.
    #[serde(skip)]
    pub needs_confirmation: bool,
    /// The effect on packets; `None` for faults that do not act on packets.
    pub packets: Option<PacketsHit>,
    /// The number of failed, wrong or slow lookups that are attributed to this fault. Faults are
    /// ranked by it.
    #[serde(skip)]
    pub harmed_lookups: u64,
}

/// The effect of a fault on packets.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PacketsHit {
    /// The kind of effect.
    pub how: PacketEffect,
    /// The number of affected packets.
    pub count: u64,
}

/// The ways in which a fault can affect a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PacketEffect {
    /// The packet does not arrive.
    Dropped,
    /// The packet arrives late or out of order.
    Delayed,
    /// The packet arrives twice.
    Duplicated,
    /// The packet arrives with a wrong payload.
    Corrupted,
}

winstorm_base::enum_names! { PacketEffect {
    "dropped" => Dropped,
    "delayed" => Delayed,
    "duplicated" => Duplicated,
    "corrupted" => Corrupted,
} }

/// An event shown in the timeline.
#[derive(Clone, PartialEq, Debug)]
pub struct NotableEvent {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The name of the host, link or fault concerned.
    pub who: String,
    /// A short description of the event.
    pub what: String,
    /// Whether a host or a scenario step caused the event.
    pub by: EventOrigin,
}

/// The origin of a notable event.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventOrigin {
    /// The host acted by itself.
    #[default]
    Host,
    /// An operator or user acted, in a step of the scenario. Charts mark these events.
    Step,
}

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
        super::values::slug(&self.name)
    }
}

impl ExpectationResult {
    /// Creates the result for a violated invariant, which summaries show under `name`.
    pub fn of_invariant(name: String, violation: Violation) -> ExpectationResult {
        ExpectationResult {
            name,
            kind: ExpectationKind::Always,
            verdict: Verdict::Fail,
            detail: format!("violated at {:#}: {violation}", violation.at),
            caveats: Vec::new(),
            violation: Some(violation),
        }
    }

    /// Records that the verdict depends on a guess, or on something that is not modeled.
    pub fn add_caveat(&mut self, caveat: &str) {
        self.caveats.push(caveat.to_string());
    }

    /// Returns `true` if the verdict has a caveat, in which case reports describe even a pass.
    pub fn has_caveat(&self) -> bool {
        !self.caveats.is_empty()
    }

    /// Returns the detail, followed by the caveats.
    pub fn describe(&self) -> String {
        let mut text = self.detail.clone();
        for caveat in &self.caveats {
            text += &format!("; caveat: {caveat}");
        }
        text
    }

    /// Returns the title shown in reports. See [`ExpectationKind::title`].
    pub fn title(&self) -> String {
        self.kind.title(&self.name)
    }
}

/// Seconds since the start of the run.
pub(super) type SimTimeSecs = f64;
