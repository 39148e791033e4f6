//! The coverage of a sweep: what its runs reached, and what none did. A passing sweep says little
//! about situations that it never produced.

use super::advice::replay_command;
use crate::document::{Document, Text, row};
use crate::format::{grouped, sorted_by_key};
use crate::limits::Limits;
use serde::Serialize;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::labels::metric_label;
use winstorm_scenario::metrics::{Verdict, faults};

/// The coverage of one counter or expectation.
#[derive(Serialize)]
pub(super) struct CoverageItem {
    pub what: String,
    /// The number of runs in which the counter was nonzero or the expectation held.
    pub runs: u64,
    /// The combination index and seed of the first run counted in `runs`.
    #[serde(skip)]
    pub first: Option<(usize, u64)>,
}

/// Counts the runs of the sweep that exercised each fault family, expectation and counter. The
/// result lists these three groups in that order, and sorts each group from rarest to most common.
pub(super) fn reached(sweep: &Sweep) -> Vec<CoverageItem> {
    let new = |what| CoverageItem { what, runs: 0, first: None };
    let mut counted: Vec<CoverageItem> =
        sweep.metrics.iter().map(|(name, _)| new(metric_label(&sweep.catalogue, name))).collect();
    let mut held: Vec<CoverageItem> =
        sweep.expectations.iter().map(|name| new(format!("\"{name}\""))).collect();
    for row in &sweep.rows {
        let add = |item: &mut CoverageItem| {
            item.runs += 1;
            item.first.get_or_insert((row.combination as usize, row.seed));
        };
        for (id, values) in &row.figures {
            if values.max > 0.0 {
                add(&mut counted[*id as usize]);
            }
        }
        for &(id, verdict) in &row.verdicts {
            if verdict == Verdict::Pass {
                add(&mut held[id as usize]);
            }
        }
    }

    let mut families = Vec::new();
    let mut counters = Vec::new();
    for ((name, unit), item) in sweep.metrics.iter().zip(counted) {
        if unit != "1" || name.starts_with("fault.") {
            continue;
        }
        if name.starts_with("swarm.") {
            families.push(item);
        } else {
            counters.push(item);
        }
    }
    let groups = [families, held, counters];
    groups.into_iter().flat_map(|group| sorted_by_key(group, |item| item.runs)).collect()
}

/// Returns the fault families of a swarm that no run injected.
pub(super) fn families_never_injected(sweep: &Sweep) -> Vec<&str> {
    let families = (0..).zip(&sweep.metrics).filter_map(|(id, (name, _))| {
        let family = *faults::FAMILY.parts(name)?.first()?;
        let mut figures = sweep.rows.iter().flat_map(|row| &row.figures);
        figures.all(|(metric, values)| *metric != id || values.max == 0.0).then_some(family)
    });
    families.collect()
}

/// Appends the items that some run reached, each with the number of such runs, and those that none did.
pub(super) fn sections(out: &mut Document, sweep: &Sweep, limits: Limits) {
    /// The maximum number of items in each list on a terminal.
    const LISTED_MAX: usize = 16;
    if sweep.rows.is_empty() {
        return;
    }
    let most = if limits.is_page { usize::MAX } else { LISTED_MAX };
    let list = |out: &mut Document, items: Vec<String>| {
        if !items.is_empty() {
            out.paragraph(items[..items.len().min(most)].join(" · "));
            out.more(items.len(), most, " in the output files");
        }
    };
    let (never, some): (Vec<_>, Vec<_>) =
        reached(sweep).into_iter().partition(|item| item.runs == 0);
    let (always, sometimes): (Vec<_>, Vec<_>) =
        some.into_iter().partition(|item| item.runs == sweep.rows.len() as u64);

    out.section("coverage (number of runs)");
    let with_runs = |item: &CoverageItem| format!("{} ({})", item.what, grouped(item.runs));
    list(out, sometimes.iter().chain(&always).map(with_runs).collect());
    if limits.is_page {
        for item in &sometimes {
            let replay = item.first.map(|(setting, seed)| replay_command(sweep, setting, seed));
            out.item(row![&item.what].and(replay.map(Text::code)));
        }
    }
    out.section("not covered by any run");
    list(out, never.into_iter().map(|item| item.what).collect());
}
