//! Sweeps, searches and shrinking, started from the page.
//!
//! A job sends each result as an `item` as soon as it is known, so that canceling keeps the finished
//! ones. An item holds what is needed to open it as a run. The answer is a summary.

use crate::client::{Answer, Client, Message, report_progress};
use serde::Serialize;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use ts_rs::TS;
use winstorm_base::SortedSet;
use winstorm_base::figures::{grouped, pluralize};
use winstorm_explore::{
    Search, SearchError, SearchOptions, ShrinkError, ShrinkOptions, SurvivalOptions, SurvivalStudy,
    SweepOptions, TrialRunner, TriedChange, begin_sweep,
};
use winstorm_report::data::{SweepChart, sweep_charts};
use winstorm_report::{SurvivalReport, reproduction_details, search_notes, search_statements};
use winstorm_results::statistics::{OutcomeKind, SearchReport};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, SweepPlan};

/// The maximum number of runs in a sweep.
const RUNS_MAX: u64 = 100_000;
/// The real time after which shrinking stops.
const SHRINK_BUDGET: Duration = Duration::from_secs(60);

/// A result of a sweep, a search or shrinking.
#[derive(Serialize, TS)]
pub(crate) struct Item {
    title: String,
    verdict: Option<Verdict>,
    details: Vec<String>,
    open: Variation,
}

/// The scenario of an item: a whole text, or a seed and overrides for the scenario of the job.
#[derive(Serialize, TS)]
#[serde(untagged)]
enum Variation {
    Text { text: String },
    Picks { seed: String, picks: Vec<String> },
}

/// The answer to a sweep.
#[derive(Serialize, TS)]
pub(crate) struct SweepSummary {
    charts: Vec<SweepChart>,
    /// For each combination of settings, the overrides that select it.
    picks: Vec<Vec<String>>,
    /// The report that `winstorm sweep` prints.
    text: String,
}

/// Runs the seeds from 1 to `seeds` with every combination of `loaded`, which was loaded with the
/// options `varied`. `threads` returns the number of runs of a plan that can execute at once.
pub(crate) fn sweep(
    loaded: &SweepPlan,
    varied: &[String],
    seeds: u64,
    threads: &dyn Fn(&Plan) -> Answer<usize>,
    client: &dyn Client,
) -> Answer<SweepSummary> {
    let runs = seeds.saturating_mul(loaded.combinations.len() as u64);
    if !(1..=RUNS_MAX).contains(&runs) {
        return Err(format!("a sweep on this page can have 1 to {} runs", grouped(RUNS_MAX)).into());
    }
    let mut options = SweepOptions {
        scenario: &loaded.plan.files[0].display().to_string(),
        overrides: &[],
        varied,
        seeds: 1..=seeds,
        shard: None,
        enough: None,
        threads: 1,
        stopped: &|| client.is_gone(),
    };
    let mut limits = Vec::new();
    let empty = begin_sweep(loaded, &options, &mut |plan| limits.push(threads(plan)))?;
    options.threads = Answer::<Vec<_>>::from_iter(limits)?.into_iter().min().unwrap_or(1);

    let sweep = winstorm_explore::sweep(loaded, &options, empty, |sweep, _| {
        let row = sweep.rows.last().expect("a run has just finished");
        let picks = loaded.picks(row.combination as usize);
        let failures = row.failures.iter().map(|failure| match failure.expectation {
            Some(index) => format!("{}: {}", sweep.expectations[index as usize], failure.detail),
            None => failure.detail.clone(),
        });
        let verdict = row.stated_verdict();
        let title = [&[format!("seed {}", row.seed)], &picks[..]].concat().join(", ");
        let open = Variation::Picks { seed: row.seed.to_string(), picks };
        send_item(client, &title, verdict, failures.collect(), open);
        report_progress(client, sweep.rows.len() as u64, runs);
    })?;

    let style = winstorm_report::Style { colour: false, width: 72 };
    Ok(SweepSummary {
        charts: sweep_charts(&sweep),
        picks: (0..loaded.combinations.len()).map(|index| loaded.picks(index)).collect(),
        text: winstorm_report::sweep_text(&sweep, &Default::default(), style),
    })
}

/// Makes the table of `winstorm survive`, with an item for each row.
pub(crate) fn survive(
    loaded: &SweepPlan,
    runner: &TrialRunner<'_>,
    client: &dyn Client,
) -> Answer<Vec<String>> {
    let study =
        SurvivalStudy::run(loaded, &SurvivalOptions::default(), Vec::new(), &|_| {}, runner)?;
    let table = study.table.clone();
    let build = winstorm_explore::build(&loaded.plan.plugins);
    let report =
        SurvivalReport { build, scenario: String::new(), options: Vec::new(), table, gate: None };
    for index in 0..study.table.rows.len() {
        let (title, details) = report.describe_row(index);
        let text = study.scenario_text(index, &mut |path| relative(&loaded.plan, path));
        send_item(client, &title, None, details, Variation::Text { text });
    }
    Ok(report.statements())
}

/// Tries single faults.
pub(crate) fn search(
    loaded: &SweepPlan,
    runner: &TrialRunner<'_>,
    client: &dyn Client,
) -> Answer<Vec<String>> {
    let options = SearchOptions {
        seed: None,
        tries_pairs: false,
        is_exhaustive: false,
        outage: SearchOptions::OUTAGE,
        runs_to_end: false,
    };
    let search = Search::prepare(loaded, options, runner).inspect_err(|error| {
        if let SearchError::FailsAlready { reproduction, text, .. } = error {
            let details = vec![reproduction.detail.clone()];
            let open = Variation::Text { text: text.clone() };
            send_item(client, &reproduction.violated, Some(Verdict::Fail), details, open);
        }
    })?;

    let build = winstorm_explore::build(&loaded.plan.plugins);
    let mut report = SearchReport::new(build, String::new(), Vec::new(), search.outline().clone());
    let jobs = report.jobs();
    let mut sent = SortedSet::new();
    let mut error = None;
    let work = |job| Some(search.run_job(job, runner));
    runner.in_order(jobs, work, |job, outcome| {
        match outcome.unwrap_or_else(|panic| Err(panic.into())) {
            Ok(results) => report.add(job, results),
            Err(why) => {
                error = Some(why);
                return;
            }
        }
        send_new_reproductions(&loaded.plan, &search, &report, &mut sent, client);
        report_progress(client, report.results.jobs, jobs);
    });
    if let Some(error) = error {
        return Err(error.into());
    }
    Ok([search_statements(&report), search_notes(&report)].concat())
}

/// Sends the reproductions in `report` whose file names are not yet in `sent`, and adds the names.
fn send_new_reproductions(
    plan: &Plan,
    search: &Search,
    report: &SearchReport,
    sent: &mut SortedSet<String>,
    client: &dyn Client,
) {
    for file in report.reproductions() {
        if !sent.insert(file.name) {
            continue;
        }
        let text = search.scenario_text(file.reproduction, &mut |path| relative(plan, path));
        let details = reproduction_details(report, file.reproduction);
        let details = details.into_iter().map(|(label, text)| format!("{label}: {text}"));
        let (kind, verdict) = match file.kind {
            OutcomeKind::Finding => ("Finding", Some(Verdict::Fail)),
            OutcomeKind::Documented => ("Documented", None),
            OutcomeKind::Impact => ("Impact", None),
        };
        let title = format!("{kind}: {}", file.reproduction.violated);
        send_item(client, &title, verdict, details.collect(), Variation::Text { text });
    }
}

/// Looks for a smaller scenario with the first failure of `result`.
pub(crate) fn shrink(
    plan: &Arc<Plan>,
    result: &RunResult,
    threads: usize,
    client: &dyn Client,
) -> Answer<Vec<String>> {
    let failure =
        result.first_failure().ok_or("this run does not fail, so there is nothing to shrink")?;
    let percent_spent = || {
        if client.is_gone() {
            return 100;
        }
        (client.elapsed().as_millis() * 100 / SHRINK_BUDGET.as_millis()).min(100) as u32
    };
    let log = &mut |_: &TriedChange| report_progress(client, percent_spent().into(), 100);
    let options = ShrinkOptions { threads, spent: &percent_spent, log, improved: &mut drop };
    let shrunk = match winstorm_explore::shrink(plan, result, failure, options) {
        Err(ShrinkError::NoTime) => {
            Err("no smaller scenario was found in time; use `winstorm shrink --budget`")?
        }
        other => other?,
    };
    let causes = shrunk.causes.iter().map(|cause| cause.summary.clone());
    let details = causes.chain(shrunk.doubt().map(String::from));
    let text = shrunk.text(|path| relative(plan, path));
    send_item(
        client,
        &shrunk.after.to_string(),
        Some(Verdict::Fail),
        details.collect(),
        Variation::Text { text },
    );
    let summary = format!("shrunk from {} in {}", shrunk.before, pluralize(shrunk.runs, "run"));
    Ok([vec![summary], shrunk.warnings].concat())
}

fn send_item(
    client: &dyn Client,
    title: &str,
    verdict: Option<Verdict>,
    details: Vec<String>,
    open: Variation,
) {
    Message::Item(Item { title: title.into(), verdict, details, open }).send_to(client);
}

/// Returns the path of `file` relative to the folder of the scenario.
fn relative(plan: &Plan, file: &Path) -> String {
    let below = plan.files[0].parent().and_then(|folder| file.strip_prefix(folder).ok());
    below.unwrap_or(file).display().to_string().replace('\\', "/")
}
