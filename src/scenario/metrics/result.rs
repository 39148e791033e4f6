//! What a run leaves behind: plain data for the summary, the charts and the exports.

use super::catalogue::Catalogue;
use super::impact::Impact;
use super::picture::{Excerpt, TimeLane};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};

/// Everything a finished run has to say.
#[derive(Clone, Default, Debug)]
pub struct RunResult {
    /// The definitions by which reports name and rank the metrics of this run.
    pub catalogue: Catalogue,
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// Its title.
    pub title: String,
    /// The seed.
    pub seed: u64,
    /// The overrides of the scenario (`--set`), as `path=value`: without them the seed says little.
    pub overrides: Vec<String>,
    /// The digest over every dispatched event.
    pub digest: u64,
    /// How many events were dispatched.
    pub events: u64,
    /// The calendar time at its start, in seconds since 1970 (UTC); 0 if nobody said.
    pub epoch_unix_s: u64,
    /// How much simulated time passed.
    pub sim_time: SimDuration,
    /// How much of what was asked for is missing, because the run was interrupted.
    pub missing: SimDuration,
    /// Whether it ended before its scenario does, as it was told to or because it was interrupted.
    pub ends_early: bool,
    /// One per expectation of the scenario, in file order.
    pub expectations: Vec<ExpectationResult>,
    /// Distributions and counts, in a fixed order.
    pub measures: Vec<Measure>,
    /// What people call those of them whose names say too little: numbers of events.
    pub labels: BTreeMap<String, String>,
    /// What the charts draw.
    pub series: Vec<Series>,
    /// What the charts draw as distributions.
    pub histograms: Vec<Histogram>,
    /// Faults as they really happened, for shading.
    pub faults: Vec<FaultSpan>,
    /// The few moments a reader of the timeline wants to see, in order of time, every step among them.
    pub notable: Vec<NotableEvent>,
    /// How many further moments there were, which only a trace has.
    pub notable_left_out: u64,
    /// Digest of every actor by name, to find where two runs part.
    pub host_digests: Vec<(String, u64)>,
    /// What the scenario says without effect, or with another one than it seems.
    pub notes: Vec<Note>,
    /// What a reader must know, since no figure says it by itself: that servers were overloaded.
    pub remarks: Vec<String>,
    /// Hosts and things over time, if somebody has asked.
    pub lanes: Vec<TimeLane>,
    /// Stretches of it in words, likewise.
    pub excerpts: Vec<Excerpt>,
    /// What has come of a change, if the scenario asks.
    pub impact: Option<Impact>,
    /// What its swarm came to, if it is one.
    pub swarm: Option<SwarmResult>,
    /// What led to its first failure, if somebody has asked.
    pub why: Option<Explanation>,
}

/// Something in a scenario, or in a file it names, that is no mistake, but that who wrote it should know.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Note {
    /// The file, or the option of the command line.
    pub file: String,
    /// The line, counted from 1.
    pub line: u32,
    /// The character in it, counted from 1.
    pub column: u32,
    /// What there is to know.
    pub message: String,
    /// What to do about it, or why.
    pub hint: Option<String>,
    /// All of it as a terminal shows it, with the line underlined.
    #[serde(skip)]
    pub shown: String,
}

/// How an expectation, or a whole run, came out.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// It held.
    Pass,
    /// The run never got to where it could be judged.
    NotJudged,
    /// It did not hold.
    Fail,
}

/// When the condition of an expectation has to hold; the words are the scenario's.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expected {
    /// At no moment.
    Never,
    /// At every moment.
    #[default]
    Always,
    /// By a deadline.
    Goal,
    /// At one moment at least.
    Reach,
}

impl Expected {
    /// The name of an expectation as a sentence that is true when it holds: what must never be so reads like
    /// its opposite without that word.
    pub fn title(self, name: &str) -> String {
        match self {
            Expected::Never => format!("never: {name}"),
            Expected::Always | Expected::Goal | Expected::Reach => name.to_string(),
        }
    }
}

/// One expectation, judged.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// Its name in the scenario.
    pub name: String,
    /// When its condition has to hold.
    pub kind: Expected,
    /// How it came out.
    pub verdict: Verdict,
    /// What was seen, with figures; for a failure also when first.
    pub detail: String,
    /// Of a failure: when and how it came about.
    #[serde(skip)]
    pub breach: Option<Breach>,
}

/// The moment at which something failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Breach {
    /// When it was broken first; of a goal its deadline, of a measure the end of the run.
    pub at: SimTime,
    /// The short name of the rule, `one-holder`; `None` for an expectation of the scenario.
    pub rule: Option<String>,
    /// What was so then. Hosts and objects are named as they are everywhere.
    pub what: String,
}

/// What led to a failure.
#[derive(Clone, PartialEq, Debug)]
pub struct Explanation {
    /// The failure.
    pub failure: ExpectationResult,
    /// When it broke.
    pub at: SimTime,
    /// The three reasons that say most, the latest first.
    pub brief: Vec<Reason>,
    /// A dozen, these among them.
    pub chain: Vec<Reason>,
    /// All that happened to its hosts and objects.
    pub all: Vec<Reason>,
    /// What else was found out, and what was not looked at.
    pub remarks: Vec<String>,
    /// All that happened around the chain, and just before the failure.
    pub excerpts: Vec<Excerpt>,
}

/// A link in a chain of causes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reason {
    /// When.
    pub at: SimTime,
    /// A host, `fault` or `operator`.
    pub who: String,
    /// What happened.
    pub says: String,
}

/// A distribution in short: for a plain count, `n` is 1 and all figures are equal. Made from its
/// [`Definition`](super::definition::Definition).
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Measure {
    /// Dotted name, such as `lookup.time` or `fault.power-cut-of-wins-a.detect_time` (see
    /// [`FaultSpan::slug`]). In JSON it is the key that the rest stands under.
    #[serde(skip)]
    pub name: String,
    /// `s`, `ms`, `1` (a count), `%`, `names`...
    pub unit: String,
    /// How many values.
    pub n: u64,
    /// Smallest value.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Largest value.
    pub max: f64,
    /// What else is known of a distribution; `None` for a plain number.
    #[serde(skip)]
    pub dispersion: Option<Box<Dispersion>>,
}

/// What can be put together from the distributions of many runs, as their percentiles cannot.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Dispersion {
    /// The mean of the values.
    pub mean: f64,
    /// Their standard deviation: the squares are divided by their number, not by one less.
    pub deviation: f64,
    /// How many lie in each bin that has any, ascending; see [`edges`](super::distribution::edges).
    pub bins: Vec<(u16, u64)>,
}

/// A value over time.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Series {
    /// Which chart it belongs to: `resolution`, `names-known`, `queue`...
    pub chart: String,
    /// The line's name in the legend: a server, a site, a kind of answer.
    pub line: String,
    /// Unit of the vertical axis.
    pub unit: String,
    /// Whether the value holds until the next point (true), or belongs to a window ending there (false).
    pub steps: bool,
    /// Seconds since the start of the run, and the value.
    pub points: Vec<(f64, f64)>,
}

/// Values to be drawn as a distribution.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Histogram {
    /// Which chart: `replication-lag`, `resolve-time`...
    pub chart: String,
    /// The line's name, such as `wins-a to wins-b`.
    pub line: String,
    /// Unit of the values.
    pub unit: String,
    /// How many values were measured.
    pub count: u64,
    /// The values, ascending; of very many as many as a chart can show, equally distant in rank.
    pub values: Vec<f64>,
}

/// Which faults the seed of a swarm had.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct SwarmResult {
    /// Families that were switched on.
    pub on: Vec<String>,
    /// And off.
    pub off: Vec<String>,
    /// Faults that a budget has withheld.
    pub withheld: u64,
    /// When faults went beyond which budget, so that only safety is judged.
    pub beyond: Option<String>,
}

impl SwarmResult {
    /// In a sentence.
    pub fn in_words(&self) -> String {
        let list = |word, names: &[String]| {
            (!names.is_empty()).then(|| format!("{word} {}", names.join(", ")))
        };
        let withheld =
            (self.withheld > 0).then(|| format!("{} withheld by the budget", self.withheld));
        let beyond = self
            .beyond
            .as_ref()
            .map(|when| format!("beyond the budget {when}: only safety is judged"));
        let parts = [list("with", &self.on), list("without", &self.off), withheld, beyond];
        format!("swarm {}", parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

/// A fault as it happened.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct FaultSpan {
    /// What the scenario calls it, such as `power cut of wins-a`.
    pub name: String,
    /// When it began.
    pub from: SimTimeSecs,
    /// When it ended; the end of the run if it never did.
    pub until: SimTimeSecs,
    /// The hosts it really hit, in words: `node-2`, `nobody`. Empty for faults that hit no hosts.
    pub hit: String,
    /// Whether it found nothing to do; `hit` says why.
    #[serde(skip)]
    pub is_in_vain: bool,
    /// What it did to packets; `None` for faults that do nothing to any.
    pub packets: Option<PacketsHit>,
}

/// What a fault did to packets.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PacketsHit {
    /// `stopped`, `delayed` or `duplicated`.
    pub how: &'static str,
    /// How many.
    pub count: u64,
}

/// Seconds since the start of the run.
pub type SimTimeSecs = f64;

/// A moment worth showing.
#[derive(Clone, PartialEq, Debug)]
pub struct NotableEvent {
    /// When.
    pub at: SimTime,
    /// Which host, link or fault.
    pub who: String,
    /// What happened, in a few words.
    pub what: String,
    /// Whose doing it was.
    pub by: By,
}

/// Whose doing a moment was.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum By {
    /// A host's own.
    #[default]
    Host,
    /// An operator's or user's: a step of the scenario. Charts mark it.
    Step,
}

impl FaultSpan {
    /// Its name, and whom it hit where the name does not say so: `outage (node-2)`. What people read;
    /// measures are named after [`FaultSpan::slug`], which is the same whoever was hit.
    pub fn title(&self) -> String {
        let is_part = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
        let said = self.name.split(|c| !is_part(c)).any(|word| word == self.hit);
        match self.hit.is_empty() || said {
            true => self.name.clone(),
            false => format!("{} ({})", self.name, self.hit),
        }
    }

    /// The same fault at the same time, whomever it hit.
    pub fn is_like(&self, other: &FaultSpan) -> bool {
        (&self.name, self.from, self.until) == (&other.name, other.from, other.until)
    }

    /// The name as a part of a measure's name, such as `power-cut-of-wins-a`: lower case, with a dash for
    /// everything but letters and digits. Measures of a fault are called `fault.SLUG.WHAT`.
    pub fn slug(&self) -> String {
        super::definition::slug(&self.name)
    }
}

impl ExpectationResult {
    /// A rule that was broken. `name` is what summaries call it, `rule` its short name.
    pub fn broken(
        name: impl Into<String>,
        rule: &str,
        at: SimTime,
        what: String,
    ) -> ExpectationResult {
        ExpectationResult {
            name: name.into(),
            kind: Expected::Always,
            verdict: Verdict::Fail,
            detail: format!("broken at {at}: {what}"),
            breach: Some(Breach { at, rule: Some(rule.into()), what }),
        }
    }

    /// What it says, as reports show it; see [`Expected::title`].
    pub fn title(&self) -> String {
        self.kind.title(&self.name)
    }
}

impl RunResult {
    /// Its impact, as that of one setting without a name.
    pub fn impacts(&self) -> Vec<(String, Impact)> {
        self.impact.iter().map(|impact| (String::new(), impact.clone())).collect()
    }

    /// See [`Sweep::only_asks`](super::sweep::Sweep::only_asks).
    pub fn only_asks(&self) -> bool {
        self.impact.is_some() && self.expectations.is_empty()
    }

    /// The failure that came first in time; of two at once the rule, which says more.
    pub fn first_failure(&self) -> Option<&ExpectationResult> {
        let failed = self.expectations.iter().filter(|one| one.verdict == Verdict::Fail);
        failed.min_by_key(|one| one.breach.as_ref().map(|it| (it.at, it.rule.is_none())))
    }

    /// Fail if one expectation failed, else not judged if one was not, else pass.
    pub fn verdict(&self) -> Verdict {
        self.expectations.iter().map(|e| e.verdict).max().unwrap_or(Verdict::Pass)
    }
}
