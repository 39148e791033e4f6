//! The definition of a sweep, which opens both its rows and its `summary.json`.
//!
//! The structs in this file are the format: their field names are the keys, in the same order. Times are
//! whole nanoseconds, which every parser preserves. A change needs a new version of
//! [`Format::Rows`](super::Format::Rows).

use serde::{Deserialize, Serialize};
use winstorm_base::{Build, SimDuration, SimTime};
use winstorm_explore::studies::results::sweep::{Combination, CommonFaults, Sweep};
use winstorm_scenario::metrics::{Catalogue, FaultSpan, ProgramIdentity};

/// The keywords of [`FaultsJson::Word`].
const NO_RUN: &str = "no run";

const DIFFERENT: &str = "different";

/// The serialized definition of a sweep.
#[derive(Serialize, Deserialize)]
pub struct SweepHeader {
    pub(super) scenario: String,
    pub(super) title: String,
    /// The first and the last seed.
    pub(super) seeds: (u64, u64),
    /// I and N of `--shard I/N`.
    pub(super) shard: Option<(u32, u32)>,
    options: Vec<String>,
    pub(super) vary: Vec<String>,
    pub(super) combinations: Vec<CombinationJson>,
    pub(super) expectations: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    expected_metrics: Vec<String>,
    /// The name and unit of each metric. Rows refer to a metric by its index in this list.
    pub(super) units: Vec<(String, String)>,
    /// See [`Sweep::compared`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    compared: Option<u64>,
    /// See [`Sweep::ended_early`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    ended_early: bool,
}

/// A serialized combination of varied values.
#[derive(Serialize, Deserialize)]
pub(crate) struct CombinationJson {
    scenario: String,
    /// The digest of the plan, written as sixteen hexadecimal digits.
    plan: Option<String>,
    #[serde(flatten)]
    build: Build,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    programs: Vec<ProgramIdentity>,
    values: Vec<String>,
    overrides: Vec<String>,
    changes: Vec<String>,
    duration_ns: u64,
    faults: FaultsJson,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum FaultsJson {
    /// The faults, which were the same in all runs.
    Spans(Vec<StoredFault>),
    /// A keyword that explains why no faults are listed. `different` means that the faults differed
    /// between runs, and `no run` means that the combination has not been run.
    Word(String),
}

/// A serialized fault occurrence. Times are stored as whole nanoseconds, so that every JSON parser
/// reads them without rounding.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredFault {
    name: String,
    from_ns: u64,
    until_ns: u64,
    /// The affected hosts, if they were the same in all runs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    hit: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_named_after_hosts: bool,
}

impl SweepHeader {
    /// Returns the definition of `sweep`, without its runs.
    pub fn of(sweep: &Sweep) -> SweepHeader {
        SweepHeader {
            scenario: sweep
                .combinations
                .first()
                .map_or(String::new(), |setting| setting.scenario.clone()),
            title: sweep.title.clone(),
            seeds: (*sweep.seeds.start(), *sweep.seeds.end()),
            shard: sweep.shard,
            options: sweep.options.clone(),
            vary: sweep.axes.clone(),
            combinations: sweep.combinations.iter().map(CombinationJson::of).collect(),
            expectations: sweep.expectations.clone(),
            expected_metrics: sweep.expected_metrics.clone(),
            units: sweep.metrics.clone(),
            compared: sweep.compared,
            ended_early: sweep.ended_early,
        }
    }

    /// Returns this definition without the path of the scenario, which may differ between computers.
    pub(super) fn without_paths(mut self) -> SweepHeader {
        self.scenario.clear();
        for combination in &mut self.combinations {
            combination.scenario.clear();
        }
        self
    }

    /// Creates a sweep with this definition and no runs.
    pub(crate) fn sweep(self, catalogue: Catalogue) -> Sweep {
        let combinations =
            self.combinations.into_iter().map(CombinationJson::combination).collect();
        let (first_seed, last_seed) = self.seeds;
        let seeds = first_seed..=last_seed;
        let mut sweep =
            Sweep::new(catalogue, self.title, seeds, self.vary, combinations, self.expectations);
        sweep.shard = self.shard;
        sweep.options = self.options;
        sweep.compared = self.compared;
        sweep.expected_metrics = self.expected_metrics;
        sweep.ended_early = self.ended_early;
        sweep
    }
}

impl StoredFault {
    pub(super) fn of(span: &FaultSpan) -> StoredFault {
        StoredFault {
            name: span.name.clone(),
            from_ns: span.from.0,
            until_ns: span.until.0,
            hit: span.hit.clone(),
            is_named_after_hosts: span.is_named_after_hosts,
        }
    }

    pub(super) fn span(self) -> FaultSpan {
        let [from, until] = [self.from_ns, self.until_ns].map(SimTime);
        let StoredFault { name, hit, is_named_after_hosts, .. } = self;
        FaultSpan { name, from, until, hit, is_named_after_hosts, ..FaultSpan::default() }
    }
}

impl CombinationJson {
    fn of(setting: &Combination) -> CombinationJson {
        CombinationJson {
            scenario: setting.scenario.clone(),
            plan: setting.plan.map(|digest| format!("{digest:016x}")),
            build: setting.build.clone(),
            programs: setting.programs.clone(),
            values: setting.values.clone(),
            overrides: setting.overrides.clone(),
            changes: setting.changes.clone(),
            duration_ns: setting.duration.nanos(),
            faults: match &setting.faults {
                CommonFaults::Unknown => FaultsJson::Word(NO_RUN.into()),
                CommonFaults::Same(spans) => {
                    FaultsJson::Spans(spans.iter().map(StoredFault::of).collect())
                }
                CommonFaults::Different => FaultsJson::Word(DIFFERENT.into()),
            },
        }
    }

    fn combination(self) -> Combination {
        Combination {
            scenario: self.scenario,
            plan: self.plan.and_then(|digest| u64::from_str_radix(&digest, 16).ok()),
            build: self.build,
            programs: self.programs,
            values: self.values,
            overrides: self.overrides,
            changes: self.changes,
            duration: SimDuration(self.duration_ns),
            faults: match self.faults {
                FaultsJson::Word(word) if word == NO_RUN => CommonFaults::Unknown,
                FaultsJson::Word(_) => CommonFaults::Different,
                FaultsJson::Spans(faults) => {
                    CommonFaults::Same(faults.into_iter().map(StoredFault::span).collect())
                }
            },
        }
    }
}
