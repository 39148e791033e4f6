//! The root cause of a failure, as plain data.

use super::critical_path::CriticalPath;
use serde::{Deserialize, Serialize};
use winstorm_base::SimDuration;

/// The reason why something did not happen: the hop at which it stopped, and what stopped it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Cause {
    /// A stable identifier of the reason, in the form `protocol.reason`, such as
    /// `wins.pull-not-due`. Failures with the same code fail for the same reason.
    pub code: &'static str,
    /// Whether an event, a timer or a setting is to blame.
    pub kind: CauseKind,
    /// The part of the cause in an outage, or `None` if the failure is not explained as a duration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<CauseRole>,
    /// Whether the cause began the outage too, although its `role` is a greater one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_also_trigger: bool,
    /// Whether the cause was found in a second run, with other settings or without some faults.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_hypothetical: bool,
    /// The name of the host at which the path stopped.
    pub host: String,
    /// The cause in one or two sentences that need no further context.
    pub summary: String,
    /// The hops that were examined and found to work before this cause was found, in order.
    pub path: Vec<Hop>,
    /// The settings that are to blame.
    pub settings: Vec<BlamedSetting>,
    /// The label of the fault that stopped a host or a packet, if one did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
    /// Changes that might remove the cause, best first. Each is a list of `path=value` overrides.
    /// A candidate is a guess, so it is shown only after a run has confirmed it.
    #[serde(skip)]
    pub candidates: Vec<Vec<String>>,
}

/// The category of a [`Cause`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CauseKind {
    /// Something happened, such as a crash, a refusal or a lost packet.
    Event,
    /// A timer has not expired yet.
    Timer,
    /// A setting has the wrong value or is missing.
    Setting,
}

/// The part that a [`Cause`] has in an outage. A greater role is listed earlier.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub enum CauseRole {
    /// The cause began the outage.
    #[serde(rename = "trigger")]
    Trigger,
    /// The cause made the outage last: it is behind waits of this length in all.
    #[serde(rename = "delay_ns")]
    Delay(SimDuration),
    /// The cause still keeps the outage from ending, and the question is why the service is down now.
    #[serde(rename = "blocker")]
    Blocker,
}

/// A part of the path by which a name, lease, value or role should have arrived.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Hop {
    /// A stable identifier of the stage of the path, in the form `protocol.stage`, such as
    /// `nbt.server-asked`. A shrunk scenario passes through every stage that the original does.
    pub code: &'static str,
    /// The name of the host.
    pub host: String,
    /// A sentence that states what worked, such as `hub has had SQL<20> since 01:00:32`.
    pub description: String,
}

/// A setting that contributes to a [`Cause`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BlamedSetting {
    /// The path of the key, as `--set` accepts it.
    pub path: String,
    /// The value in effect, in scenario syntax; `None` if the setting is missing.
    pub value: Option<String>,
    /// Where the value came from, from the immediate source to the original one. For example, a
    /// lease is followed by the line that configures the DHCP server.
    pub origin: Vec<Origin>,
    /// Whether an administrator can set the key. Otherwise it describes the world, such as the time that a
    /// program needs to start.
    pub can_be_set: bool,
}

/// A source of a setting's value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "source")]
pub enum Origin {
    /// A line of a scenario file or of a file that it refers to.
    File {
        /// The path of the file.
        file: String,
        /// The line, counted from 1.
        line: u32,
    },
    /// A `--set` or `--vary` option.
    CommandLine,
    /// A value in a host's registry.
    Registry {
        /// The key and name of the value.
        value: String,
    },
    /// An option in a lease.
    Lease {
        /// The name of the server that granted the lease.
        server: String,
        /// The option's code.
        option: u8,
    },
    /// The default of a product version.
    Profile {
        /// The name of the profile, such as `nt4`.
        profile: String,
    },
    /// The default of the scenario language.
    Default,
}

impl std::fmt::Display for Origin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Origin::File { file, line } => write!(f, "{file}:{line}"),
            Origin::CommandLine => f.write_str("the command line"),
            Origin::Registry { value } => write!(f, "the registry value {value}"),
            Origin::Lease { server, option } => {
                write!(f, "option {option} of the lease from {server}")
            }
            Origin::Profile { profile } => write!(f, "the default of the profile {profile}"),
            Origin::Default => f.write_str("the default"),
        }
    }
}

impl Cause {
    /// Creates a cause without a path, settings or candidates.
    pub fn new(code: &'static str, kind: CauseKind, host: String, summary: String) -> Cause {
        let (path, settings, candidates) = Default::default();
        Cause {
            code,
            kind,
            role: None,
            is_also_trigger: false,
            is_hypothetical: false,
            host,
            summary,
            path,
            settings,
            fault: None,
            candidates,
        }
    }

    /// Returns those of `causes` that characterize a failure, which are all but its shorter waits for timers.
    /// Every recovery has such waits, and their order varies with the seed.
    pub fn essential(causes: &[Cause]) -> Vec<&Cause> {
        let is_timer_wait = |cause: &&Cause| {
            cause.kind == CauseKind::Timer && matches!(cause.role, Some(CauseRole::Delay(_)))
        };
        let later = causes.iter().skip(1).filter(|cause| !is_timer_wait(cause));
        causes.first().into_iter().chain(later).collect()
    }

    /// Adds a setting that is to blame.
    pub fn blame(&mut self, setting: BlamedSetting) -> &mut Cause {
        self.settings.push(setting);
        self
    }

    /// Adds a candidate fix: `path=value` overrides that are applied together.
    pub fn suggest(&mut self, overrides: impl IntoIterator<Item = String>) -> &mut Cause {
        self.candidates.push(overrides.into_iter().collect());
        self
    }
}

impl std::fmt::Display for BlamedSetting {
    /// Formats the setting as `path = value (from ORIGIN)`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let is_profile = matches!(self.origin[..], [Origin::Profile { .. }, ..]);
        let link = if is_profile { ", which is chosen in " } else { ", from " };
        let origin = Vec::from_iter(self.origin.iter().map(Origin::to_string)).join(link);
        match &self.value {
            Some(value) => write!(f, "{} = {value} (from {origin})", self.path),
            None if self.origin == [Origin::Default] => write!(f, "{} is not set", self.path),
            None => write!(f, "{} is not set (from {origin})", self.path),
        }
    }
}

/// The result of investigating a failure.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Findings {
    /// The names of the hosts that the failure turned out to concern, if its violation names none.
    #[serde(skip)]
    pub subjects: Vec<String>,
    /// The objects, such as names, that the failure turned out to concern.
    #[serde(skip)]
    pub objects: Vec<String>,
    /// The independent causes; empty if none was found. Those with a [role](Cause::role) come first: a
    /// blocker, the longest delay, the shorter ones, and the triggers. Then come the events of the period
    /// that failed, and the others in the order of the path.
    pub causes: Vec<Cause>,
    /// The waits that make up the duration that failed, or `None` if the failure is not explained as one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub critical_path: Option<CriticalPath>,
    /// The hops that were found to work and that lead to no cause.
    pub ruled_out: Vec<Hop>,
    /// The `path=value` overrides of settings with which the run passes, also on other seeds and with the
    /// faults at other times. Empty if none were found.
    pub fix: Vec<String>,
    /// Overrides with which this one run passes, for comparing runs: `fix`, or else a change that is no fix.
    #[serde(skip)]
    pub control: Vec<String>,
    /// The effect of `fix`, such as `the run passes`. Empty if there is no fix.
    pub fix_effect: String,
    /// The number of further runs, with other seeds and fault times, in which `fix` was tested.
    pub fix_runs: usize,
    /// The costs of `fix`, followed by the [caveats](super::Doubts::caveats) of the run with it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fix_caveats: Vec<super::Caveat>,
}

/// The causes of one failed expectation, in the short form that a sweep stores for each run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct FailureCause {
    /// The index of the expectation in its run.
    pub expectation: u32,
    /// The code of each cause with the role of its host, such as `wins.pull-not-due at spoke`.
    pub signature: String,
    /// The summaries of the causes.
    pub summary: String,
}
