//! The long lists of a sweep, for which only its page has room.

use super::advice::replay_command;
use super::tables::describe_failures;
use crate::document::{Column, Document, Text, row};
use crate::format::grouped;
use crate::style::Paint;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{ComparedMetric, label, outliers};
use winstorm_scenario::metrics::Verdict;

/// The maximum number of failed runs listed on the page. The file `failures.csv` lists all of them.
const FAILED_MAX: usize = 200;

pub(super) fn sections(page: &mut Document, sweep: &Sweep, metrics: &[ComparedMetric]) {
    outlying_runs(page, sweep, metrics);
    expectations(page, sweep);
    failed_runs(page, sweep);
    page.section("the overrides of each setting");
    for (c, combination) in sweep.combinations.iter().enumerate() {
        if !combination.overrides.is_empty() {
            page.item(
                row![label(sweep, c), combination.overrides.join(" · ")]
                    .with_notes(combination.changes.clone()),
            );
        }
    }
}

fn expectations(page: &mut Document, sweep: &Sweep) {
    page.section("expectations");
    // The numbers of passed, failed and inconclusive runs and the caveats, by setting and expectation.
    let mut results: SortedMap<(u32, u32), ([u64; 3], SortedSet<&str>)> = SortedMap::new();
    for row in &sweep.rows {
        for &(id, verdict) in &row.verdicts {
            let column = match verdict {
                Verdict::Pass => 0,
                Verdict::Fail => 1,
                Verdict::Inconclusive => 2,
            };
            results.entry((row.combination, id)).or_default().0[column] += 1;
        }
        for (id, caveat) in &row.caveats {
            results.entry((row.combination, *id)).or_default().1.insert(caveat);
        }
    }
    let rows = sorted_by_key(results, |&((_, id), _)| id).into_iter();
    let rows = rows.map(|((c, id), (counts, caveats))| {
        let mut name = sweep.expectations[id as usize].clone();
        name.extend(caveats.iter().map(|caveat| format!(" ({caveat})")));
        row![name, label(sweep, c as usize)].and(counts.map(grouped))
    });
    page.table(
        Column::all(&["expectation", "setting"], &["passed", "failed", "inconclusive"]),
        rows.collect(),
    );
    if let Some((id, why)) = sweep.rows.iter().flat_map(|row| &row.inconclusive).next() {
        let name = &sweep.expectations[*id as usize];
        page.paragraph(Paint::Open.text(format!("First inconclusive expectation: {name}: {why}")));
    }
}

fn failed_runs(page: &mut Document, sweep: &Sweep) {
    let failed = Vec::from_iter(sweep.rows.iter().filter(|run| !run.failures.is_empty()));
    page.section("failed runs");
    for run in failed.iter().take(FAILED_MAX) {
        let command = Text::code(replay_command(sweep, run.combination as usize, run.seed));
        page.item(row![command].with_notes(vec![describe_failures(run)]));
    }
    page.more(failed.len(), FAILED_MAX, " in failures.csv");
}

fn outlying_runs(page: &mut Document, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let all = outliers(sweep, metrics);
    if all.is_empty() {
        return;
    }
    page.section("outliers");
    page.paragraph(Paint::Dim.text("For each metric and setting, the most extreme run is listed if it lies more than three interquartile \
         ranges outside the quartiles."));
    for outlier in &all {
        let [own, median] =
            [outlier.figure, outlier.median].map(|figure| outlier.metric.describe(figure));
        let command = Text::code(replay_command(sweep, outlier.combination, outlier.seed));
        page.item(row![command].with_notes(vec![format!(
            "{}: {own}, against a median of {median}",
            outlier.metric.name
        )]));
    }
}
