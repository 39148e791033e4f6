//! Counts lookups over time, for the lanes and the overview chart.
//! Only runs that record lanes do this work.

use std::cmp::Reverse;
use winstorm_base::figures::{grouped, pluralize};
use winstorm_base::{SimDuration, SimTime, sorted_by_key};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::lookups::{Lookup, LookupCounts, LookupResult};
use winstorm_scenario::metrics::{Activity, LaneTone, Tally, TimeLane};

/// Adds one event to `tally`, at the time `at` rounded down to a multiple of `grain`.
pub(crate) fn count(tally: &mut Tally, at: SimTime, grain: SimDuration) {
    let at = SimTime(at.0 - at.0 % grain.0).as_secs_f64();
    match tally.last_mut() {
        Some((last_at, count)) if *last_at == at => *count += 1,
        _ => tally.push((at, 1)),
    }
}

/// Adds a lookup to the tallies of `activity`.
pub(crate) fn count_lookup(activity: &mut Activity, lookup: &Lookup, grain: SimDuration) {
    count(&mut activity.lookups, lookup.ended, grain);
    if lookup.answer == LookupResult::Right {
        count(&mut activity.correct, lookup.ended, grain);
    }
    if lookup.harm().is_none() {
        count(&mut activity.prompt, lookup.ended, grain);
    }
}

/// Returns a lane for each subnet on which lookups failed, most failures first.
pub(crate) fn subnet_lanes(plan: &Plan, counts: &LookupCounts) -> Vec<TimeLane> {
    let mut lanes = Vec::new();
    for (site, subnet) in plan.subnets.iter().enumerate() {
        let mut lane = TimeLane::new(format!("lookups in {}", subnet.name), None);
        let mut total_failed = 0;
        for alike in counts.windows_of(site).chunk_by(|a, b| (a.failed > 0) == (b.failed > 0)) {
            let failed = alike.iter().map(|window| window.failed).sum();
            let all = alike.iter().map(|window| window.all).sum();
            let text = format!("{} of {} failed", grouped(failed), pluralize(all, "lookup"));
            let tone = if failed > 0 { LaneTone::Troubled } else { LaneTone::On };
            lane.set(alike[0].start, tone, text.as_str());
            total_failed += failed;
        }
        if total_failed > 0 {
            lanes.push((Reverse(total_failed), lane));
        }
    }
    sorted_by_key(lanes, |&(failed, _)| failed).into_iter().map(|(_, lane)| lane).collect()
}
