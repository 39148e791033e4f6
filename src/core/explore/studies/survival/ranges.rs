//! The ranges of durations that a scenario states, such as `starts_in = "2s..2min"`. A few seeds rarely draw
//! a value near an end, so the ends are alternatives of their own.

use crate::studies::scenario_text::node::ScenarioNode;
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::quoted;
use winstorm_language::grammar::Kind;
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::values;
use winstorm_scenario::{Alternative, Assumption, AssumptionKind, Edit, Plan, Variation, path_of};

/// The subject of the assumption about all ranges.
pub(super) const SUBJECT: &str = "the value within a range";

/// A range in the text of a scenario.
#[derive(Clone)]
pub(super) struct StatedRange {
    /// The path, as `--set` takes it.
    pub path: String,
    key: String,
    /// The lower and the upper end, as they are written.
    ends: [String; 2],
    /// By how much the range can delay a service. It is zero for those of workloads and clocks.
    pub width: SimDuration,
}

/// Returns the ranges of `plan`. Those of points in time are left out: they say when hosts start, which is
/// before any failure.
pub(super) fn stated_ranges(plan: &Plan) -> Vec<StatedRange> {
    let scenario = ScenarioNode::from_document(plan.plugins.vocabulary(), plan.source.document());
    let mut ranges = Vec::new();
    for place in
        scenario.paths(|node| matches!(node.kind, Kind::Range | Kind::SignedRange | Kind::Drift))
    {
        let node = scenario.at(&place);
        let Some(text) = node.text() else { continue };
        let Some((low, high)) = text.split_once("..").filter(|(low, high)| low != high) else {
            continue;
        };
        let mut keys = Vec::new();
        for level in 0..place.len() {
            let key = &scenario.at(&place[..=level]).key;
            keys.push(if key.is_empty() { (place[level] + 1).to_string() } else { key.clone() });
        }
        let is_delay = matches!(node.kind, Kind::Range) && keys[0] != ScenarioKeys::WORKLOAD;
        let bounds = values::range(text).ok().filter(|_| is_delay).unwrap_or_default();
        ranges.push(StatedRange {
            path: path_of(&keys),
            key: node.key.clone(),
            ends: [low, high].map(|end| end.trim().into()),
            width: bounds.high - bounds.low,
        });
    }
    ranges
}

/// Returns the assumption whose alternatives have all `ranges` at their upper ends, and at their lower ends.
/// Delays add up, so one range at a time would miss the longest outage. The `pins` keep the owners.
pub(super) fn ends(ranges: &[StatedRange], pins: &[Edit]) -> Option<Assumption> {
    if ranges.is_empty() {
        return None;
    }
    let mut alternatives = Vec::new();
    for end in [1, 0] {
        let clauses = ranges.iter().map(|range| format!("`{}` is {}", range.key, range.ends[end]));
        let label = abbreviate_list(winstorm_base::unique_in_order(clauses));
        let edits = ranges.iter().map(|range| Edit::set(&range.path, quoted(&range.ends[end])));
        let variation = Variation::new(label, pins.iter().cloned().chain(edits));
        alternatives.push(Alternative { variation, host: None, is_routine: true });
    }
    Some(Assumption {
        kind: AssumptionKind::Chance,
        subject: SUBJECT.into(),
        settled_by: None,
        alternatives,
    })
}
