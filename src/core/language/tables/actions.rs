//! The keys common to faults, steps, workloads and probes: timing, repetition and `background`. The
//! individual keywords come from the plugins.

use super::triggers::WhenKey;
use crate::document::Item;
use crate::keys::Spanned;
use std::ops::RangeInclusive;
use winstorm_base::{DurationRange, SimDuration, SimTime};
use winstorm_derive::Keys;

/// The key of an entry that expands to several faults or steps.
pub const EACH_OF: &str = FaultBundleKey::EACH_OF;

/// The keys of a `[workload.NAME]` entry.
#[derive(Keys)]
#[keys(table = "a workload")]
pub struct WorkloadKeys<'a> {
    #[key(one_of = "what the clients do", keywords = Workload)]
    pub keyword: (),
    #[key(flatten)]
    pub exemption: BackgroundKey,
    /// Whether the workload is a guess. Metrics and expectations that depend on lookups then say
    /// so.
    #[key(default = false)]
    pub estimated: bool,
    /// The source in which the workload was observed, such as a capture file. The impact table
    /// cites it. Default: the workload was not observed.
    pub observed_in: Spanned<'a, Option<String>>,
}

/// The keys of a `[[fault]]` entry, which is one fault or a bundle of several.
#[derive(Keys)]
#[keys(table = "a fault")]
pub struct FaultEntryKeys<'a> {
    #[key(one_of = "what fails", keywords = Fault)]
    pub bundle: FaultBundleKey<'a>,
    #[key(flatten)]
    pub fault: FaultKeys<'a>,
    #[key(flatten)]
    pub exemption: BackgroundKey,
}

/// The `each_of` key of a `[[fault]]` entry.
#[derive(Keys)]
pub struct FaultBundleKey<'a> {
    /// Several faults that belong together. Timing keys next to `each_of` apply to each fault that
    /// does not set them itself.
    #[key(kind = List(&Table(FaultKeys::SPEC)))]
    pub each_of: Option<&'a Item>,
}

/// The keys of every fault, whether it is an entry of its own or a member of a bundle.
#[derive(Keys)]
#[keys(table = "one of several faults")]
pub struct FaultKeys<'a> {
    #[key(one_of = "what fails", keywords = Fault)]
    pub keyword: (),
    /// The name of the fault in expectations, metrics and charts. Default: the fault's kind and
    /// target.
    pub label: Spanned<'a, Option<&'a str>>,
    /// The time at which the fault starts; with `every`, the first such time. A range means the
    /// same as `between`. A fault needs `at`, `between`, `every` or `when`. Default: with `every`,
    /// after the shortest interval; with `when`, `00:00`.
    pub at: Spanned<'a, Option<RangeInclusive<SimTime>>>,
    /// A time range from which the start is drawn at random, instead of `at`. Default: the fault
    /// starts at `at`.
    pub between: Spanned<'a, Option<RangeInclusive<SimTime>>>,
    #[key(flatten)]
    pub trigger: WhenKey<'a>,
    /// Repeats the fault at this interval, measured from one start to the next, as for a line that
    /// flaps. Default: the fault occurs once.
    pub every: Spanned<'a, Option<DurationRange>>,
    /// With `every`, the time from which the fault no longer starts. Default: the end of the run.
    pub until: Spanned<'a, Option<SimTime>>,
    /// How long the fault lasts before it heals. Default: for the rest of the run.
    pub lasts: Spanned<'a, Option<DurationRange>>,
    /// In a swarm, the group of faults that each seed enables or disables together. Default: the
    /// fault's kind.
    pub family: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    pub origin: ManualKey,
}

/// The keys of a `[[step]]` entry, which is one step or a bundle of several.
#[derive(Keys)]
#[keys(table = "a step")]
pub struct StepEntryKeys<'a> {
    #[key(one_of = "an action", keywords = Step)]
    pub bundle: StepBundleKey<'a>,
    #[key(flatten)]
    pub name: StepLabelKey<'a>,
    /// The time at which the step is performed, or a range to draw it from; with `every`, the first
    /// such time. A step needs `at`, `every` or `when`. Default: with `every`, after the shortest
    /// interval; with `when`, `00:00`.
    pub at: Spanned<'a, Option<RangeInclusive<SimTime>>>,
    #[key(flatten)]
    pub repetition: StepRepetitionKeys<'a>,
    #[key(flatten)]
    pub trigger: WhenKey<'a>,
    #[key(flatten)]
    pub origin: ManualKey,
    #[key(flatten)]
    pub exemption: BackgroundKey,
}

/// The `each_of` key of a `[[step]]` entry.
#[derive(Keys)]
pub struct StepBundleKey<'a> {
    /// Several steps that belong together. Timing keys next to `each_of` apply to each step that
    /// does not set them itself.
    #[key(kind = List(&Table(StepKeys::SPEC)))]
    pub each_of: Option<&'a Item>,
}

/// The keys of a step that is a member of a bundle.
#[derive(Keys)]
#[keys(table = "one of several steps")]
pub struct StepKeys<'a> {
    #[key(one_of = "an action", keywords = Step)]
    pub keyword: (),
    #[key(flatten)]
    pub name: StepLabelKey<'a>,
    /// The time at which the step is performed, or a range to draw it from. Default: the `at` next to
    /// `each_of`.
    pub at: Option<RangeInclusive<SimTime>>,
    #[key(flatten)]
    pub repetition: StepRepetitionKeys<'a>,
    #[key(flatten)]
    pub trigger: WhenKey<'a>,
}

/// The keys that repeat a step.
#[derive(Keys)]
pub struct StepRepetitionKeys<'a> {
    /// Repeats the step at this interval. The steps of a run can repeat 100,000 times in all. Default:
    /// the step is performed once.
    pub every: Spanned<'a, Option<DurationRange>>,
    /// With `every`, the time from which the step is no longer performed. Default: the end of the run.
    pub until: Spanned<'a, Option<SimTime>>,
}

/// The `label` key of steps.
#[derive(Keys)]
pub struct StepLabelKey<'a> {
    /// The name by which expectations refer to the step. Default: the step's action and time.
    pub label: Spanned<'a, Option<&'a str>>,
}

/// The keys of a `[[probe]]` entry.
#[derive(Keys)]
#[keys(table = "a probe")]
pub struct ProbeKeys<'a> {
    #[key(one_of = "what to measure", keywords = Probe)]
    pub keyword: (),
    /// The name of the probe's line in the chart.
    #[key(required)]
    pub name: Option<String>,
    /// The interval between two samples of the probe.
    #[key(required, kind = Interval)]
    pub every: Spanned<'a, Option<SimDuration>>,
}

/// The `background` key of faults, steps and workloads.
#[derive(Keys)]
pub struct BackgroundKey {
    /// The reason why no expectation depends on this entry, which exempts it from `check
    /// --each-entry`. Default: an expectation must fail if the entry is removed.
    pub background: Option<String>,
}

/// The `manual` key of faults and steps.
#[derive(Keys)]
pub struct ManualKey {
    /// Whether the entry is an experiment on top of the scenario, such as `winstorm view` adds. It
    /// is exempt from a swarm's families, budgets and `heal_at`, and does not move the moment
    /// `heal`. Variants such as those in `vary` and `small` keep it, and check it only when they
    /// are run.
    #[key(default = false)]
    pub manual: bool,
}
