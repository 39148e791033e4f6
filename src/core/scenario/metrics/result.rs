//! The result of a run, as plain data for the summary, the charts and the exports.

use super::account::{Account, Subject};
use super::catalogue::Catalogue;
use super::cause::FailureCause;
use super::distribution::Period;
use super::expectations::{ExpectationKind, ExpectationResult, Verdict};
use super::explanation::Explanation;
use super::fault_span::{FaultSpan, SwarmResult};
use super::impact::Impact;
use super::incident::NotableEvent;
use super::picture::{Activity, Excerpt, TimeLane};
use super::values::{Histogram, Metric, Series};
use super::violation::Violation;
use serde::{Deserialize, Serialize};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_language::diagnose::Note;
use winstorm_wire::CodePage;

/// The complete result of a finished run.
#[derive(Clone, Default, Debug)]
pub struct RunResult {
    /// The definitions by which reports name and rank the metrics of this run.
    pub catalogue: Catalogue,
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// The scenario's title.
    pub title: String,
    /// The seed from which all random number streams were derived.
    pub seed: u64,
    /// The scenario overrides (`--set`) as `path=value`, which are needed with the seed to
    /// reproduce the run.
    pub overrides: Vec<String>,
    /// The digest over every dispatched event.
    pub digest: u64,
    /// The build of winstorm that made the run.
    pub build: winstorm_base::Build,
    /// The external programs that took part.
    pub programs: Vec<ProgramIdentity>,
    /// The number of events dispatched.
    pub events: u64,
    /// The calendar time at the start of the run, in seconds since 1970 (UTC); 0 if unspecified.
    pub epoch_unix_s: u64,
    /// How much simulated time passed.
    pub sim_time: SimDuration,
    /// The amount of requested simulated time that was left when the run was interrupted.
    pub missing: SimDuration,
    /// Whether the run ended before the scenario's end, on request or because of an interruption.
    pub ends_early: bool,
    /// The result of each expectation, in file order.
    pub expectations: Vec<ExpectationResult>,
    /// The causes of the failures, by which a sweep groups them. Only a sweep fills this in.
    pub causes: Vec<FailureCause>,
    /// Distributions and counts, in a fixed order.
    pub metrics: Vec<Metric>,
    /// The metrics of the incidents that could have occurred and did not, such as the downtime of a group
    /// that always served. Expectations and sweeps count them as zero. None is among the `metrics`.
    pub zeros: Vec<Metric>,
    /// What the run means: its incidents, their blame, and the news.
    pub account: Account,
    /// The names of the metrics that the expectations test.
    pub expected_metrics: Vec<String>,
    /// Display labels for metrics whose names are not descriptive, such as event IDs.
    pub labels: SortedMap<String, String>,
    /// The details of the events that were dispatched.
    pub work: Work,
    /// What the results depend on, beyond the scenario.
    pub doubts: Doubts,
    /// The data of the charts and diagrams.
    pub charts: ChartData,
    /// What happened when, apart from the faults.
    pub timeline: Timeline,
    /// What the histories have measured, beyond the metrics.
    pub measured: Measurements,
    /// The faults as they actually occurred, used to shade the charts.
    pub faults: Vec<FaultSpan>,
    /// Warnings about scenario settings that have no effect or a surprising one.
    pub notes: Vec<Note>,
    /// Warnings about the run that no metric conveys by itself, such as overloaded servers.
    pub warnings: Vec<String>,
    /// The `warnings` that report a fault or step which never occurred because of its trigger.
    pub trigger_warnings: Vec<String>,
    /// Whether the absence of warnings was one of the expectations, as with `--deny-warnings`.
    pub denies_warnings: bool,
    /// The analysis of how a change in the scenario affected lookups, or `None` if the scenario
    /// requests no such analysis.
    pub impact: Option<Impact>,
    /// The swarm's fault selection, if the scenario is a swarm.
    pub swarm: Option<SwarmResult>,
    /// The causes of the first failure, if requested.
    pub why: Option<Explanation>,
    /// The waits that make up the first headline figure, if requested.
    pub headline_path: Option<super::CriticalPath>,
}

/// The details of the events that were dispatched.
#[derive(Clone, Default, Debug)]
pub struct Work {
    /// The number of events dispatched by the end of each of a few hundred slices of the run.
    pub events_by_time: Vec<(SimTime, u64)>,
    /// The number of events that were not repeated, because the run resumed from a snapshot.
    pub inherited_events: u64,
    /// The digest of each actor by name, for locating where two runs diverge.
    pub host_digests: Vec<(String, u64)>,
}

/// What the results depend on, beyond the scenario.
#[derive(Clone, Default, Debug)]
pub struct Doubts {
    /// The caveat of each metric that depends on a guess, by metric name: `estimated` for a
    /// workload with that key, the reason of an [`Approximation`](crate::Approximation),
    /// or the assumption on which the value depends.
    pub metric_caveats: SortedMap<String, String>,
    /// The assumptions that the run has consulted.
    pub assumptions: Vec<crate::source::assumption::Assumption>,
    /// The subjects of the assumptions whose alternatives a command has simulated.
    pub weighed: Vec<String>,
    /// The alternatives that change the result or were left out, the most important first.
    pub caveats: Vec<super::Caveat>,
}

/// The data of the charts and diagrams.
#[derive(Clone, Default, Debug)]
pub struct ChartData {
    /// The time series for the charts.
    pub series: Vec<Series>,
    /// The distributions for the charts.
    pub histograms: Vec<Histogram>,
    /// The timeline lanes of hosts and resources, if requested.
    pub lanes: Vec<TimeLane>,
    /// The data for the overview chart, which is recorded together with the lanes.
    pub activity: Activity,
    /// Descriptions of selected intervals of the run, if requested.
    pub excerpts: Vec<Excerpt>,
    /// The slowest update of the browse lists after a server started, and after one stopped.
    pub list_updates: Vec<super::ListUpdate>,
}

/// What happened when, apart from the faults.
#[derive(Clone, Default, Debug)]
pub struct Timeline {
    /// The events shown in the timeline, in chronological order. Every step is included.
    pub notable: Vec<NotableEvent>,
    /// The number of notable events omitted from `notable`, which only a trace shows.
    pub notable_left_out: u64,
    /// The first time of each step of the scenario, or `None` for a step whose trigger never fires.
    pub step_times: Vec<Option<SimTime>>,
    /// The further times of each step that repeats, in order.
    pub step_repetitions: winstorm_base::SortedMap<crate::world::types::StepRef, Vec<SimTime>>,
    /// The times of the executed steps that change something, which a lookup does not, in order.
    pub change_times: Vec<SimTime>,
    /// The boot storms that began during the run.
    pub storms: Vec<super::Storm>,
}

/// What the histories have measured, beyond the metrics.
#[derive(Clone, Default, Debug)]
pub struct Measurements {
    /// The harm to services and clients over time.
    pub harm: Vec<super::HarmLog>,
    /// The recoveries of replicated data from the faults.
    pub recoveries: Vec<super::Recovery>,
    /// The periods in which servers disputed a name, the longest first.
    pub disputes: Vec<super::Dispute>,
    /// A clause that names the missing record or server, for each metric that is therefore a lower bound.
    pub unfulfilled: SortedMap<String, String>,
    /// The failover behind the worst value of `failover.time`.
    pub longest_failover: Option<Period>,
    /// The metrics that the histories have proposed for [`Account::headlines`].
    pub proposed_headlines: Vec<super::Headline>,
    /// The services of all clusters, with their outages.
    pub services: Vec<super::ClusteredService>,
    /// The workloads of connections, with their outages.
    pub clients: Vec<super::ClientKind>,
    /// The number of lookups of names whose owner was running.
    pub evaluated_lookups: u64,
}

impl RunResult {
    /// Returns the metric called `name`, if the run has recorded it.
    pub fn metric(&self, name: &str) -> Option<&Metric> {
        self.metrics.iter().find(|metric| metric.name == name)
    }

    /// Returns the metrics of each fault in [`RunResult::faults`]. All occurrences of a fault have the
    /// same.
    pub fn fault_metrics(&self) -> Vec<Vec<&Metric>> {
        let mut by_label: SortedMap<&str, Vec<&Metric>> = SortedMap::new();
        for metric in &self.metrics {
            if let Some((label, _)) =
                metric.name.strip_prefix("fault.").and_then(|rest| rest.rsplit_once('.'))
            {
                by_label.entry(label).or_default().push(metric);
            }
        }
        let of = |fault: &FaultSpan| by_label.get(&*fault.slug()).cloned().unwrap_or_default();
        self.faults.iter().map(of).collect()
    }

    /// Returns the indexes in [`RunResult::faults`] of the occurrences of each fault, in order of the
    /// first.
    pub fn occurrences_by_fault(&self) -> Vec<Vec<usize>> {
        let by_name = SortedMap::grouped(self.faults.iter().map(|fault| &*fault.name).zip(0..));
        winstorm_base::sorted_by_key(by_name.into_values(), |occurrences| occurrences[0])
    }

    /// Returns the time at which the run ended.
    pub fn end(&self) -> SimTime {
        SimTime::ZERO + self.sim_time
    }

    /// Returns the length of `period`, counting an unfinished period up to the end of the run.
    pub fn length_of(&self, &(from, until): &Period) -> SimDuration {
        until.unwrap_or(self.end()).since(from)
    }

    /// Returns the time of the first fault, step or storm, before which the network only starts up. Returns
    /// `None` if there is none, or if the start-up is what the run is about.
    pub fn first_disturbance(&self) -> Option<SimTime> {
        if self.account.subject() == Some(Subject::Storm) {
            return None;
        }
        let fault = self.faults.first().map(|fault| fault.from);
        let storms = self.timeline.storms.iter().map(|storm| storm.from);
        let first =
            self.timeline.step_times.iter().flatten().copied().chain(storms).chain(fault).min();
        first.filter(|&at| at < self.end())
    }

    /// Returns the result that `other`, a similar run, has for the failed expectation or invariant `index`.
    pub fn counterpart<'r>(
        &self,
        index: usize,
        other: &'r RunResult,
    ) -> Option<&'r ExpectationResult> {
        let failure = &self.expectations[index];
        match failure.violation.as_ref()?.invariant {
            None => other.expectations.get(index),
            Some(_) => other.expectations.iter().rfind(|one| one.name == failure.name),
        }
    }

    /// Returns the violation in `other`, a similar run, of the failed expectation or invariant `index`.
    pub fn violation_in<'r>(&self, index: usize, other: &'r RunResult) -> Option<&'r Violation> {
        let invariant = self.expectations[index].violation.as_ref()?.invariant;
        self.counterpart(index, other)?.violation.as_ref().filter(|own| own.invariant == invariant)
    }

    /// Returns whether `rerun` lacks the failure `index`. A violation that begins after this one has ended
    /// is another failure. A check that has become inconclusive shows nothing.
    pub fn is_failure_gone(&self, index: usize, rerun: &RunResult) -> bool {
        /// How much later a rerun may have a violation, and still have the same failure.
        const SHIFT_MAX: SimDuration = SimDuration::from_secs(30);

        let own = self.expectations[index].violation.as_ref().expect("the expectation has failed");
        match (self.violation_in(index, rerun), self.counterpart(index, rerun)) {
            (Some(other), _) => other.at > own.until.max(own.at + SHIFT_MAX),
            (None, Some(outcome)) => outcome.verdict != Verdict::Inconclusive,
            // A built-in invariant has a result only if it is violated.
            (None, None) => own.invariant.is_some(),
        }
    }

    /// Returns the waits that a report draws: those of the first failure, or else of the headline figure.
    pub fn critical_path(&self) -> Option<&super::CriticalPath> {
        let of_failure = self.why.as_ref().and_then(|why| why.findings.critical_path.as_ref());
        of_failure.or(self.headline_path.as_ref())
    }

    /// Converts the names in all texts to the characters of `page`.
    pub fn decode_names(&mut self, page: CodePage) {
        let verdicts = self.expectations.iter_mut().flat_map(|expectation| {
            let violation = expectation.violation.iter_mut().flat_map(|violation| {
                violation.objects.iter_mut().chain([&mut violation.description])
            });
            [&mut expectation.name, &mut expectation.detail].into_iter().chain(violation)
        });
        let lanes =
            self.charts.lanes.iter_mut().chain(&mut self.charts.activity.other_lanes).flat_map(
                |lane| {
                    let clauses = lane.spans.iter_mut().flat_map(|(.., text)| &mut text.clauses);
                    clauses.map(|clause| &mut clause.text).chain([&mut lane.name])
                },
            );
        let needs = self.impact.iter_mut().flat_map(|impact| &mut impact.needs);
        let texts = verdicts
            .chain(lanes)
            .chain(self.labels.values_mut())
            .chain(self.charts.list_updates.iter_mut().map(|update| &mut update.server))
            .chain(&mut self.warnings)
            .chain(&mut self.trigger_warnings)
            .chain(needs.map(|need| &mut need.name))
            .chain(
                self.charts
                    .series
                    .iter_mut()
                    .flat_map(|series| [&mut series.chart, &mut series.line]),
            )
            .chain(self.faults.iter_mut().map(|fault| &mut fault.hit))
            .chain(self.measured.harm.iter_mut().map(|log| &mut log.title))
            .chain(
                self.timeline
                    .notable
                    .iter_mut()
                    .flat_map(|event| event.about.iter_mut().chain([&mut event.what])),
            );
        for text in texts {
            page.decode_escapes(text);
        }
    }

    /// Returns the run's impact analysis in the same form as `Sweep::impacts`. The list has one
    /// item with an empty label, or no items if the run has no impact analysis.
    pub fn impacts(&self) -> Vec<(String, Impact)> {
        self.impact.iter().map(|impact| (String::new(), impact.without_pairs())).collect()
    }

    /// Returns `true` if the scenario requests an impact analysis and has no expectations.
    pub fn is_impact_only(&self) -> bool {
        self.impact.is_some() && self.expectations.is_empty()
    }

    /// Returns the earliest failure, if any. If an invariant and an expectation fail at the same
    /// time, the invariant is returned because it is more informative.
    pub fn first_failure(&self) -> Option<&ExpectationResult> {
        let failed = self.expectations.iter().filter(|one| one.verdict == Verdict::Fail);
        // A failure that has no time, such as a denied warning, comes last.
        failed.min_by_key(|one| {
            one.violation.as_ref().map_or((SimTime::MAX, true), |violation| {
                (violation.at, violation.invariant.is_none())
            })
        })
    }

    /// Returns the overall verdict: fail if any expectation failed, otherwise inconclusive if any
    /// was inconclusive, otherwise pass.
    pub fn verdict(&self) -> Verdict {
        self.expectations.iter().map(|e| e.verdict).max().unwrap_or(Verdict::Pass)
    }

    /// Returns the verdict that reports state. A run without expectations has none: it is merely done.
    pub fn stated_verdict(&self) -> Option<Verdict> {
        (!self.expectations.is_empty()).then(|| self.verdict())
    }

    /// Like [`RunResult::verdict`], but ignores the expectations that only some run of a sweep has
    /// to reach.
    pub fn verdict_in_sweep(&self) -> Verdict {
        let own = self.expectations.iter().filter(|e| e.kind != ExpectationKind::ReachInSomeRun);
        own.map(|e| e.verdict).max().unwrap_or(Verdict::Pass)
    }
}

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
