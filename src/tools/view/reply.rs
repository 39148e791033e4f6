//! The answers to the page's requests.

use crate::faults::FaultEntry;
use crate::lookups::LookupRow;
use crate::settings::{Suggestion, VariedSetting};
use crate::victims::Victims;
use crate::{examples, inspect, jobs, messages};
use serde::Serialize;
use ts_rs::TS;
use winstorm_report::data;
use winstorm_scenario::metrics::OfferedAction;

/// The answer to the request of the same name. The `kind` pairs the two in TypeScript.
#[derive(Serialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind", content = "answer")]
pub(crate) enum Reply {
    Start(Launch),
    Examples(Vec<examples::Example>),
    // The `seed` is that of the command line, if the page is to put it into the text.
    Open { text: String, revision: Option<String>, generation: u64, seed: Option<String> },
    Poll { revision: Option<String>, generation: u64 },
    // The new revision of the file.
    Save(String),
    Check(data::Check),
    // The edits answer with the new text of the scenario.
    Append(String),
    ChangeFault(String),
    Variant(String),
    Extend(String),
    Variants(Vec<VariedSetting>),
    Settings(Vec<Suggestion>),
    Run(Box<RunSummary>),
    Actions(Vec<OfferedAction>),
    Tables(inspect::Tables),
    History(inspect::History),
    Messages(messages::Messages),
    Packet(messages::Packet),
    Why(data::Explanation),
    WhyLookup(data::Explanation),
    Sweep(jobs::SweepSummary),
    // These jobs answer with the sentences of a summary.
    Search(Vec<String>),
    Survive(Vec<String>),
    Shrink(Vec<String>),
}

/// The options of the command line.
#[derive(Serialize, TS)]
pub(crate) struct Launch {
    pub file: Option<String>,
    pub overrides: Vec<String>,
}

/// All that the page shows of a run without a further request.
#[derive(Serialize, TS)]
pub(crate) struct RunSummary {
    pub outcome: data::Outcome,
    pub picture: data::Picture,
    /// The lines of the scenario's opening comment.
    pub about: Vec<String>,
    /// The hosts that were hurt in the period at which the page opens.
    pub victims: Vec<Victims>,
    pub faults: Vec<FaultEntry>,
    pub protocols: Vec<&'static str>,
    pub registry_keys: Vec<String>,
    /// The scenario's `vary` table.
    pub varied: Vec<VariedSetting>,
    /// The symptom, if the scenario reproduces a documented failure.
    pub symptom: Option<String>,
    /// Whether any lookups were recorded.
    pub has_lookups: bool,
    /// Whether the scenario only estimates which hosts look up which names.
    pub are_lookups_estimated: bool,
    pub lookup_problems: Vec<LookupRow>,
    pub lookup_changes: Option<LookupChanges>,
    pub lookup_caveats: Vec<String>,
}

/// The lookups that fare worse or better than in the previous run.
#[derive(Serialize, TS)]
pub(crate) struct LookupChanges {
    pub lost: Vec<LookupRow>,
    pub regained: Vec<LookupRow>,
}
