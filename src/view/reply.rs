//! The answers to the page's requests.

use crate::lookups::LookupRow;
use crate::{examples, inspect, messages};
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;
use winstorm_report::data;
use winstorm_scenario::metrics::OfferedAction;

/// The answer to the request of the same name. The `kind` only pairs the two in TypeScript, and is not sent.
#[derive(Serialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind", content = "answer")]
pub(crate) enum Reply {
    Start(Launch),
    Examples(Vec<examples::Example>),
    Open { text: String, revision: Option<String>, generation: u64 },
    Poll { revision: Option<String>, generation: u64 },
    // The new revision of the file.
    Save(String),
    Check(data::Check),
    // The three edits answer with the new text of the scenario.
    Append(String),
    Variant(String),
    Extend(String),
    Run(Box<RunSummary>),
    Actions(Vec<OfferedAction>),
    Tables(inspect::Tables),
    History(inspect::History),
    Messages(messages::Messages),
    Packet(messages::Packet),
    Why(data::Explanation),
    WhyLookup(data::Explanation),
    // The three jobs answer with the sentences of a summary.
    Sweep(Vec<String>),
    Search(Vec<String>),
    Shrink(Vec<String>),
}

impl Reply {
    /// Returns the `answer` message for the page.
    pub(crate) fn into_message(self) -> serde_json::Result<Value> {
        let mut tagged = serde_json::to_value(self)?;
        Ok(Value::from_iter([("answer", tagged["answer"].take())]))
    }
}

/// The options of the command line.
#[derive(Serialize, TS)]
pub(crate) struct Launch {
    pub file: Option<String>,
    pub seed: Option<String>,
    pub overrides: Vec<String>,
}

/// All that the page shows of a run without a further request.
#[derive(Serialize, TS)]
pub(crate) struct RunSummary {
    pub outcome: data::Outcome,
    pub picture: data::Picture,
    /// The lines of the scenario's opening comment.
    pub about: Vec<String>,
    /// The time, in microseconds, of the change that the scenario's impact analysis is about.
    pub change_at: Option<u64>,
    pub protocols: Vec<&'static str>,
    pub registry_keys: Vec<String>,
    /// For each setting in the scenario's `vary` table, the overrides that select its values.
    pub settings: Vec<Vec<String>>,
    /// The symptom, if the scenario reproduces a documented failure.
    pub symptom: Option<String>,
    /// Whether any lookups were recorded.
    pub has_lookups: bool,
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
