//! The coverage of a sweep: what its runs reached, and what none did. A passing sweep says little
//! about situations that it never produced.

use crate::format::{grouped, metric_label, sorted_by_key};
use serde::Serialize;
use winstorm_scenario::metrics::sweep::Sweep;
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
        let add = |it: &mut CoverageItem| {
            it.runs += 1;
            it.first.get_or_insert((row.combination as usize, row.seed));
        };
        let nonzero = row.figures.iter().filter(|it| it.1.max > 0.0);
        nonzero.for_each(|it| add(&mut counted[it.0 as usize]));
        let passed = row.verdicts.iter().filter(|it| it.1 == Verdict::Pass);
        passed.for_each(|it| add(&mut held[it.0 as usize]));
    }
    let counted = sweep.metrics.iter().zip(counted);
    let counted = counted.filter(|((name, unit), _)| unit == "1" && !name.starts_with("fault."));
    let counted =
        counted.map(|((name, _), it)| (if name.starts_with("swarm.") { 0 } else { 2 }, it));
    let all = counted.chain(held.into_iter().map(|it| (1, it)));
    sorted_by_key(all, |(group, it)| (*group, it.runs)).into_iter().map(|(_, it)| it).collect()
}

/// Returns the fault families of a swarm that no run injected.
pub(super) fn families_never_injected(sweep: &Sweep) -> Vec<&str> {
    let families = (0..).zip(&sweep.metrics).filter_map(|(id, (name, _))| {
        let family = *faults::FAMILY.parts(name)?.first()?;
        let mut figures = sweep.rows.iter().flat_map(|row| &row.figures);
        figures.all(|it| it.0 != id || it.1.max == 0.0).then_some(family)
    });
    families.collect()
}

/// Describes the sweep's coverage as two lists. The first has the coverage items that some run
/// reached, each with the number of such runs. The second has the items that no run reached.
pub(crate) fn describe_coverage(sweep: &Sweep) -> [Vec<String>; 2] {
    let (never, some): (Vec<_>, Vec<_>) = reached(sweep).into_iter().partition(|it| it.runs == 0);
    let (all, some): (Vec<_>, Vec<_>) =
        some.into_iter().partition(|it| it.runs == sweep.rows.len() as u64);
    let counted = some.iter().chain(&all).map(|it| format!("{} ({})", it.what, grouped(it.runs)));
    [counted.collect(), never.into_iter().map(|it| it.what).collect()]
}
