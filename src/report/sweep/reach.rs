//! What the runs of a sweep have come to at all, and what none of them has: a sweep that passes says little
//! of what it never tried.

use crate::format::{called, grouped};
use serde::Serialize;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::sweep::Sweep;

/// Something that runs count or expect.
#[derive(Serialize)]
pub struct Reached {
    pub what: String,
    /// In how many runs it happened, or held.
    pub runs: u64,
    /// The first of them: combination and seed.
    #[serde(skip)]
    pub first: Option<(usize, u64)>,
}

/// All of it: families of faults, expectations, then what is counted, each the rarest first.
pub fn reached(sweep: &Sweep) -> Vec<Reached> {
    let new = |what| Reached { what, runs: 0, first: None };
    let mut counted: Vec<Reached> =
        sweep.measures.iter().map(|(name, _)| new(called(&sweep.catalogue, name))).collect();
    let mut held: Vec<Reached> =
        sweep.expectations.iter().map(|name| new(format!("\"{name}\""))).collect();
    for row in &sweep.rows {
        let add = |it: &mut Reached| {
            it.runs += 1;
            it.first.get_or_insert((row.combination as usize, row.seed));
        };
        row.figures
            .iter()
            .filter(|it| it.1.max > 0.0)
            .for_each(|it| add(&mut counted[it.0 as usize]));
        row.judged
            .iter()
            .filter(|it| it.1 == Verdict::Pass)
            .for_each(|it| add(&mut held[it.0 as usize]));
    }
    let counted = sweep.measures.iter().zip(counted);
    let counted = counted.filter(|((name, unit), _)| unit == "1" && !name.starts_with("fault."));
    let counted =
        counted.map(|((name, _), it)| (if name.starts_with("swarm.") { 0 } else { 2 }, it));
    let mut all: Vec<_> = counted.chain(held.into_iter().map(|it| (1, it))).collect();
    all.sort_by_key(|(group, it)| (*group, it.runs));
    all.into_iter().map(|(_, it)| it).collect()
}

/// What some runs have reached and others not, with in how many; and what none has.
pub fn in_words(sweep: &Sweep) -> [Vec<String>; 2] {
    let (never, some): (Vec<_>, Vec<_>) = reached(sweep).into_iter().partition(|it| it.runs == 0);
    let (all, some): (Vec<_>, Vec<_>) =
        some.into_iter().partition(|it| it.runs == sweep.rows.len() as u64);
    let counted = some.iter().chain(&all).map(|it| format!("{} ({})", it.what, grouped(it.runs)));
    [counted.collect(), never.into_iter().map(|it| it.what).collect()]
}
