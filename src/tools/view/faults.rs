//! Moves, ends and deletes the faults of a scenario, or says why that needs an edit by hand.

use crate::client::Answer;
use crate::edit;
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{Item, Table, quoted, write_value};
use winstorm_language::tables::{FaultEntryKeys, FaultKeys, ScenarioKeys};
use winstorm_scenario::metrics::Origin;
use winstorm_scenario::{FaultPlan, FaultSchedule, Plan, bundle_members};

/// A fault of the scenario, and what the page can do with it.
#[derive(Serialize, TS)]
pub(crate) struct FaultEntry {
    label: String,
    /// The keyword and its value, as one line of TOML.
    keys: String,
    /// The line on which the entry begins, unless it is in another file.
    line: Option<u32>,
    /// Whether the fault is over at once, and so has no length to change.
    is_instantaneous: bool,
    /// The reason why the page cannot change the times of the fault, if there is one.
    why_fixed: Option<String>,
    /// Whether the page can delete the fault. If not, `why_fixed` gives the reason.
    is_deletable: bool,
}

/// A change to one fault. Times are in microseconds.
#[derive(Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FaultChange {
    /// Gives the fault a new start, and keeps its length.
    Move {
        at: u64,
    },
    /// Gives the fault a new start and end. An end after that of the run stands for that of the run.
    Resize {
        at: u64,
        until: u64,
    },
    Delete {},
}

/// A fault of a plan, with the entry of the document from which it was read.
struct Written<'a> {
    fault: &'a FaultPlan,
    /// The entry in the `fault` list, which several faults share if it has `each_of`.
    entry: &'a Item,
    /// The position of `entry` in the list, counted from 1 as in paths.
    number: usize,
    /// The keys that apply to the fault.
    keys: Table,
    origin: Option<Origin>,
}

/// Describes the faults of `plan`, in their order.
pub(crate) fn entries(plan: &Plan) -> Vec<FaultEntry> {
    let mut entries = Vec::new();
    for written in written_faults(plan) {
        let mut keys = written.keys.entries.iter();
        let keyword = keys.find(|entry| !FaultEntryKeys::SPEC.is_common_key(&entry.key));
        let keyword = keyword.expect("a valid fault has a keyword");
        entries.push(FaultEntry {
            label: written.fault.label.clone(),
            keys: format!("{} = {}", keyword.key, write_value(&keyword.node)),
            line: match written.origin {
                Some(Origin::File { line, .. }) if written.entry.span.source == 0 => Some(line),
                _ => None,
            },
            is_instantaneous: written.fault.what.is_instantaneous,
            why_fixed: written.why_fixed(),
            is_deletable: written.why_out_of_reach().is_none(),
        });
    }
    entries
}

/// Returns the text of `plan` after `change` to the fault with this `label`. Comments and layout
/// stay as they are.
///
/// # Errors
///
/// Fails if the page cannot change this fault, or if the new times are impossible.
pub(crate) fn change(plan: &Plan, label: &str, change: &FaultChange) -> Answer<String> {
    let written = written_faults(plan).into_iter().find(|written| written.fault.label == label);
    let written = written.ok_or(format!("the scenario has no fault `{label}`"))?;
    let obstacle = match change {
        FaultChange::Delete {} => written.why_out_of_reach(),
        _ => written.why_fixed(),
    };
    if let Some(reason) = obstacle {
        return Err(format!("this fault cannot be changed here, because {reason}").into());
    }
    let text = plan.own_text();
    let start = written.entry.span.start;
    let (at, until) = match *change {
        FaultChange::Delete {} => {
            if let Some(path) = path_from(plan, written.number) {
                return Err(
                    format!("the path `{path}` in the text would then mean another fault").into()
                );
            }
            return edit::without_entry(text, ScenarioKeys::FAULT, start);
        }
        FaultChange::Move { at } => (at, None),
        FaultChange::Resize { at, until } => (at, Some(until)),
    };
    let time = |micros: u64| SimTime(micros.saturating_mul(1000));
    let end = SimTime::ZERO + plan.duration;
    if time(at) >= end {
        return Err(format!("a fault must begin before the run ends at {end}").into());
    }
    let mut text = text.to_string();
    if written.fault.schedule != FaultSchedule::At(time(at)) {
        let value = quoted(&edit::time_text(at));
        text = edit::with_entry_key(&text, ScenarioKeys::FAULT, start, FaultKeys::AT, &value)?;
    }
    let Some(until) = until else { return Ok(text) };
    if written.fault.what.is_instantaneous {
        return Err("this fault is over at once, so it has no end".into());
    }
    if until <= at {
        return Err("a fault must end after it begins".into());
    }
    let lasts: SimDuration = time(until).min(end).since(time(at));
    // A fault without an end keeps lasting to the end of the run, even if the run is made longer.
    if time(until) >= end && written.fault.length().is_none() {
        return Ok(text);
    }
    let value = quoted(&lasts.to_exact_string());
    edit::with_entry_key(&text, ScenarioKeys::FAULT, start, FaultKeys::LASTS, &value)
}

/// Returns a path, such as a key of `vary`, that names the fault at position `first` or a later one.
fn path_from(plan: &Plan, first: usize) -> Option<String> {
    let is_affected = |path: &&str| {
        let rest = path.strip_prefix("fault.").and_then(|rest| rest.split(['.', '=']).next());
        rest.and_then(|number| number.parse().ok()).is_some_and(|number: usize| number >= first)
    };
    for (keys, value) in plan.source.settings() {
        let texts = value.items().iter().filter_map(Item::text);
        if let Some(path) = keys.iter().map(String::as_str).chain(texts).find(is_affected) {
            return Some(path.into());
        }
    }
    None
}

fn written_faults(plan: &Plan) -> Vec<Written<'_>> {
    let mut all = Vec::new();
    let mut faults = plan.faults.iter();
    let entries = plan.source.get(ScenarioKeys::FAULT).map_or(&[][..], Item::items);
    for (number, entry) in (1..).zip(entries) {
        let mut members = Vec::from_iter(bundle_members(entry.keys()));
        if members.is_empty() {
            members.push(entry.clone());
        }
        for member in members {
            let fault = faults.next().expect("each entry of a valid scenario is a fault");
            let origin = plan.source.origin_of(&format!("fault.{number}"));
            all.push(Written { fault, entry, number, keys: member.keys().clone(), origin });
        }
    }
    all
}

impl Written<'_> {
    /// Returns the reason why the fault has no entry of its own in the text, if it has none.
    fn why_out_of_reach(&self) -> Option<String> {
        match &self.origin {
            Some(Origin::File { file, .. }) if self.entry.span.source != 0 => {
                Some(format!("it is in the included file {file}"))
            }
            _ if self.fault.bundle.is_some() => {
                Some("it shares its entry with other faults (`each_of`)".into())
            }
            _ => None,
        }
    }

    /// Returns the reason why the times on the timeline are not simply those in the text, if there is one.
    fn why_fixed(&self) -> Option<String> {
        let fault = self.fault;
        let reason = match fault.schedule {
            _ if fault.trigger.is_some() => Some("an event triggers it"),
            FaultSchedule::Between(..) => Some("its start is random"),
            FaultSchedule::Every { .. } => Some("it repeats"),
            FaultSchedule::At(_) => {
                fault.lasts.filter(|lasts| lasts.low != lasts.high).map(|_| "its length is random")
            }
        };
        self.why_out_of_reach().or(reason.map(String::from))
    }
}
