//! Reads the copies of the values that the overview charts of a run show.

use super::RunOptions;
use super::execution::world_builder::RunError;
use super::recording::name_history::NameHistory;
use crate::run;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{
    LaneTone, NameChange, NameChangeKind, RunResult, TimeLane, TrackedValue,
};

/// Fills in the copies of the run's tracked values. Only the end of a run shows which values are of
/// interest, so the run is repeated for each name. Does nothing once `stopped` returns `true`.
///
/// # Errors
///
/// Fails under the same conditions as [`run`].
pub fn read_tracked_values(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    stopped: &dyn Fn() -> bool,
) -> Result<(), RunError> {
    let values = &mut result.charts.activity.tracked_values;
    let end = SimTime::ZERO + result.sim_time;
    for name in winstorm_base::unique_in_order(values.iter().map(|value| value.name.clone())) {
        let mut history = NameHistory::new(plan, &name, &Vec::from_iter(plan.host_refs()));
        let options = RunOptions {
            seed: Some(result.seed),
            until: Some(end),
            name_history: Some(&mut history),
            progress: Some(&mut |_| !stopped()),
            skips_evaluation: true,
            ..RunOptions::default()
        };
        run(&result.scenario, plan, options)?;
        if stopped() {
            break;
        }
        let changes = history.finish(end);
        for value in values.iter_mut().filter(|value| value.name == name) {
            add_copies(value, &changes);
        }
    }
    Ok(())
}

/// Adds a lane for each copy of the entry that lost changes, or else of the entry that changed most.
fn add_copies(tracked: &mut TrackedValue, changes: &[NameChange]) {
    let loss = tracked.loss.as_ref();
    let names = changes.iter().map(|change| &*change.entry.name);
    let counts = SortedMap::counted(names.filter(|&name| name != NameChange::NOTE));
    let is_lost = |entry: &str| loss.is_some_and(|loss| loss.entry == entry);
    let Some((entry, _)) = counts.into_iter().max_by_key(|&(entry, count)| (is_lost(entry), count))
    else {
        return;
    };

    let mut lanes = SortedMap::new();
    for NameChange { at, host, kind, entry: changed } in changes {
        let lane = lanes
            .entry((host, changed.place))
            .or_insert_with(|| TimeLane::new(format!("{host}: {}", changed.place), None));
        let is_off = lane.spans.last().is_none_or(|(_, tone, _)| *tone == LaneTone::Off);
        match kind {
            NameChangeKind::HostDown | NameChangeKind::ServiceStopped => {
                lane.set(*at, LaneTone::Off, "off")
            }
            NameChangeKind::Set if changed.name == entry => {
                let is_lost_change = is_lost(entry)
                    && loss.is_some_and(|loss| {
                        loss.host == *host
                            && loss.place == changed.place
                            && (loss.first..=loss.last).contains(at)
                    });
                let tone = if is_lost_change { LaneTone::Troubled } else { LaneTone::On };
                lane.set(*at, tone, changed.state.as_str());
            }
            // Another entry shows that the copy can be read again.
            _ if changed.name == entry || is_off => lane.set(*at, LaneTone::Booting, "not set"),
            _ => {}
        }
    }
    (tracked.entry, tracked.copies) = (entry.into(), lanes.into_values().collect());
}
