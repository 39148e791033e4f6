//! Generates the `report.html` of a sweep: the verdict, the settings, the failures with their
//! replay commands, the charts, and the table that compares the settings.

use super::advice::{missing, replay_command, why_command};
use super::charts::run_length;
use super::contrasts::{heat_maps, outliers};
use super::intervals::Rate;
use super::key_metrics::key_metrics;
use super::losses;
use super::notes::notes;
use super::reach::reached;
use super::some_run::some_run_lines;
use super::state_coverage;
use super::stats::{ComparedMetric, failure_rate, failure_rate_difference, rate, tally};
use super::tables::describe_failures;
use crate::chart::{Placement, RenderedChart};
use crate::format::{escape, grouped, pluralize, unique_in_order, value};
use crate::html::{Html, Markup, td};
use crate::summary::verdict_key;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::sweep::{Combination, Sweep};

/// The maximum number of failed runs listed on the page. The file `failures.csv` lists all of them.
const FAILED_MAX: usize = 200;

/// Renders the report page with `charts` embedded. `resume_commands` would execute the missing
/// runs.
pub(super) fn page(
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    charts: &[RenderedChart<'_>],
    resume_commands: &[String],
) -> String {
    let verdict = Some(sweep.outcome()).filter(|_| !sweep.is_impact_only());
    let mut page = Html::begin(verdict, &sweep.title, &facts(sweep), missing(sweep));
    if sweep.missing() > 0 && !resume_commands.is_empty() {
        page.lines(&resume_commands.join("\n"));
    }
    for note in notes(sweep, metrics, &key_metrics(sweep, metrics)) {
        page.paragraph("inconclusive", &note);
    }
    crate::impact::section(&mut page, &sweep.impacts());
    settings(&mut page, sweep);
    if !sweep.is_impact_only() {
        failures(&mut page, sweep);
    }
    for (n, line) in some_run_lines(sweep).iter().enumerate() {
        if n == 0 {
            page.heading("Expected in some run");
        }
        page.paragraph(verdict_key(line.verdict), &format!("{}: {}", line.title, line.detail));
    }
    loss_table(&mut page, sweep, metrics);
    heat_maps(&mut page, sweep, metrics);
    outliers_section(&mut page, sweep, metrics);
    page.charts("Charts", charts, Placement::Charts);
    comparison(&mut page, sweep, metrics);
    expectations(&mut page, sweep);
    reach(&mut page, sweep);
    state_coverage::section(&mut page, sweep);
    failed_runs(&mut page, sweep);
    page.markup(
        "<h2>Files</h2>\n<p><code>runs.csv</code> has one row per run. <code>failures.csv</code> \
         has one row for each expectation that failed or was inconclusive in a run. The \
         <code>.parquet</code> files contain the metrics, verdicts and time series for further \
         analysis, and <code>summary.json</code> contains the results shown on this page.</p>",
    );
    page.end()
}

/// Appends the table of losses by setting.
fn loss_table(page: &mut Html, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let Some((titles, rows)) = losses::table(sweep, metrics) else { return };
    page.heading("Impact on clients");
    let columns: Vec<String> = titles.iter().skip(1).map(|title| format!("#{title}")).collect();
    let columns = titles.iter().take(1).chain(&columns).map(String::as_str);
    let cell = |(i, text)| td(if i == 0 { "" } else { "n" }, text);
    let rows = rows.iter().map(|row| row.iter().enumerate().map(cell).collect());
    page.table(&columns.collect::<Vec<_>>(), rows);
    page.markup(
        "<p class=\"soft\">Each cell shows the median of the runs, with the 10th to 90th percentile \
         in parentheses. The time with slow or failed lookups is the time, summed over all \
         clients, from a failed lookup to the next answer, plus the duration of lookups that took \
         over a second. Stale or wrong answers returned an address at which no running host owned \
         the name. Lost registrations are names of running hosts that no running server knew for \
         more than a minute.</p>",
    );
}

/// Describes in one line what was run.
pub(super) fn facts(sweep: &Sweep) -> String {
    let scenarios = unique_in_order(sweep.combinations.iter().map(|c| c.scenario.as_str()));
    let runs = sweep.rows.len() as u64;
    let runs = match sweep.missing() {
        0 => pluralize(runs, "run"),
        _ => format!("{} of {}", grouped(runs), pluralize(sweep.planned(), "run")),
    };
    let each = if sweep.rows.len() == 1 { "" } else { " each" };
    let seeds = match (sweep.seeds.start(), sweep.seeds.end(), sweep.seeds_run().0) {
        (one, last, _) if one == last => format!("seed {one}"),
        // Sweeps that are compared may have any seeds.
        (first, last, seeds) if sweep.compared.is_some() && last - first >= seeds => {
            format!("{} from {first} to {last}", pluralize(seeds, "seed"))
        }
        (first, last, _) => format!("seeds {first} to {last}"),
    };
    let shard = sweep.shard.map_or(String::new(), |(i, n)| format!(" · part {i} of {n}"));
    let settings = match sweep.combinations.len() {
        1 => String::new(),
        n => format!(" · {n} settings"),
    };
    let (scenarios, length) = (scenarios.join(", "), run_length(sweep));
    format!("{scenarios} · {seeds}{settings} · {runs} of {length}{each}{shard}")
}

/// Returns the table cell that names a setting.
fn setting(sweep: &Sweep, combination: usize) -> Markup {
    td("", super::stats::label(sweep, combination))
}

/// Returns the table cell with the command that replays a run.
fn command(sweep: &Sweep, combination: usize, seed: u64) -> Markup {
    Markup(format!("<td><code>{}</code></td>", escape(&replay_command(sweep, combination, seed))))
}

/// Returns the table cells for the numbers of passed, failed and inconclusive runs.
fn verdicts([passed, failed, open]: [u64; 3]) -> Markup {
    let failed = td(if failed > 0 { "n fail" } else { "n" }, grouped(failed));
    td("n", grouped(passed)) + failed + td("n", grouped(open))
}

/// Returns the table cell with the confidence interval of a rate.
fn rate_interval(rate: Option<Rate>) -> Markup {
    td("n soft", rate.map(Rate::describe_interval).unwrap_or_default())
}

fn settings(page: &mut Html, sweep: &Sweep) {
    page.heading("Settings");
    let rate_columns =
        if sweep.expectations.is_empty() { 0 } else { sweep.combinations.len().min(2) };
    let rows = sweep.combinations.iter().enumerate().map(|(c, combination)| {
        let runs = td("n", grouped(sweep.rows_of(c).len() as u64));
        let overrides = td("soft", describe_overrides(combination));
        let rates = [failure_rate(sweep, c), failure_rate_difference(sweep, c)];
        let rates = Markup::from_iter(rates.into_iter().take(rate_columns).map(rate_interval));
        setting(sweep, c) + runs + verdicts(tally(sweep, c)) + rates + overrides
    });
    let counts = ["setting", "#runs", "#passed", "#failed", "#inconclusive"];
    let rates = ["#failure rate, 95 % CI", "#minus the first, 95 % CI"];
    page.table(&[&counts, &rates[..rate_columns], &["overrides"]].concat(), rows);
    if let Some((id, why)) = sweep.rows.iter().flat_map(|row| &row.inconclusive).next() {
        let name = &sweep.expectations[*id as usize];
        page.paragraph("inconclusive", &format!("First inconclusive expectation: {name}: {why}"));
    }
}

/// Describes the overrides of a combination. If an override selects a named alternative from the
/// scenario, the changes that the alternative makes are listed too.
fn describe_overrides(combination: &Combination) -> String {
    let set = combination.overrides.join(" · ");
    match combination.changes.is_empty() {
        true => set,
        false => format!("{set}: {}", combination.changes.join("; ")),
    }
}

fn failures(page: &mut Html, sweep: &Sweep) {
    let groups = sweep.failure_groups();
    page.heading("Failed expectations");
    if groups.is_empty() {
        return page.paragraph("", "No expectation failed in any run.");
    }
    page.paragraph(
        "soft",
        "Runs are grouped if they failed the same expectation for the same cause or, if the cause is \
         unknown, with the same kinds of host and object.",
    );
    let head = [
        "setting",
        "expectation",
        "first cause or message",
        "#runs",
        "#of",
        "#share",
        "#95 % CI",
        "#first seed",
        "commands",
    ];
    let rows = groups.iter().map(|g| {
        let (c, seed) = (g.combination as usize, g.first_seed);
        let figures = [grouped(g.count), grouped(g.runs), value(g.share(), "%")];
        let figures = Markup::from_iter(figures.map(|figure| td("n", figure)));
        let figures = figures + rate_interval(rate(sweep, c, g.count, g.runs)) + td("n", seed);
        let [again, why] =
            [replay_command(sweep, c, seed), why_command(sweep, g)].map(|command| escape(&command));
        let commands = Markup(format!("<td><code>{again}</code><code>{why}</code></td>"));
        setting(sweep, c)
            + td("fail", &g.expectation)
            + td("", g.cause.as_ref().unwrap_or(&g.detail))
            + figures
            + commands
    });
    page.table(&head, rows);
}

/// Appends the tables that compare the settings, with a row per metric and setting. The first shows
/// the median over the seeds, the 10th and 90th percentiles, and the worst value. The second shows
/// the differences from the first setting.
fn comparison(page: &mut Html, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let compared = sweep.combinations.len() > 1;
    let heading = match (compared, sweep.seeds_run().1) {
        (false, _) => "Metrics",
        (true, true) => "Comparison on the same seeds",
        (true, false) => "Comparison",
    };
    page.heading(heading);
    page.paragraph(
        "soft",
        "CI is the 95 % confidence interval of the median. A run is unfinished if it ended before \
         the measured period did, so that its value is only a lower bound.",
    );
    let mut columns = vec!["metric", "setting", "#runs", "#median", "#p10", "#p90", "#worst"];
    if !compared {
        columns.remove(1);
    }
    let (constant, differing): (Vec<_>, Vec<_>) = metrics.iter().partition(|s| s.is_constant());
    let is_sensitive = |s: &&ComparedMetric| !compared || s.depends_on_setting();
    let (sensitive, insensitive): (Vec<_>, Vec<_>) = differing.into_iter().partition(is_sensitive);
    let rows = |s| metric_rows(sweep, s);
    if !sensitive.is_empty() {
        page.table(&columns, sensitive.iter().copied().flat_map(rows));
    }
    let differences = Vec::from_iter(sensitive.iter().flat_map(|it| difference_rows(sweep, it)));
    if !differences.is_empty() {
        page.markup(
            "<h3>Differences from the first setting</h3>\n<p class=\"soft\">Each setting is \
             compared with the first setting on the seeds that both were run with. “Better” and \
             “worse” are used for metrics that have a preferred direction, which <code>winstorm \
             metrics</code> lists.</p>",
        );
        let head = ["metric", "setting", "compared with the first", "#median difference"];
        page.table(&head, differences.into_iter());
    }
    if !insensitive.is_empty() {
        page.markup("<details><summary>Metrics that depend only on the seed</summary>");
        page.table(&columns, insensitive.into_iter().flat_map(rows));
        page.markup("</details>");
    }
    let figure = |s: &ComparedMetric| {
        let spread = (0..sweep.combinations.len()).find_map(|c| s.spread(c))?;
        Some(format!("{} {}", s.name, s.describe(spread.median)))
    };
    let same: Vec<String> = constant.into_iter().filter_map(figure).collect();
    if !same.is_empty() {
        page.paragraph("soft", &format!("Identical in all runs: {}", same.join(" · ")));
    }
}

/// Returns a numeric table cell that has `note` on a second line.
fn annotated(text: &str, note: &str) -> Markup {
    let [text, note] = [text, note].map(escape);
    Markup(format!("<td class=\"n\">{text}<div class=\"soft\">{note}</div></td>"))
}

/// Adds to `rows` a first column with the name of `metric`.
fn under_metric(metric: &ComparedMetric, mut rows: Vec<Markup>) -> Vec<Markup> {
    let name = format!("<td rowspan=\"{}\">{}</td>", rows.len(), escape(&metric.name));
    if let Some(first) = rows.first_mut() {
        first.0.insert_str(0, &name);
    }
    rows
}

fn metric_rows(sweep: &Sweep, metric: &ComparedMetric) -> Vec<Markup> {
    let row = |(c, label): (usize, String)| {
        let setting = Markup::from_iter((sweep.combinations.len() > 1).then(|| td("", label)));
        let Some(s) = metric.spread(c) else {
            let cells = ["0", "not measured", "", "", ""].map(|text| td("n", text));
            return setting + Markup::from_iter(cells);
        };
        let unfinished = (s.unfinished > 0).then(|| grouped(s.unfinished) + " unfinished");
        let runs = annotated(&grouped(s.n), &unfinished.unwrap_or_default());
        let interval = format!("CI: {}", metric.describe_interval(&s));
        let figure =
            |v: Option<_>| td("n", v.map_or(String::new(), |v| metric.describe_briefly(v)));
        let figures = Markup::from_iter([Some(s.p10), Some(s.p90), s.worst].map(figure));
        setting + runs + annotated(&metric.describe(s.median), &interval) + figures
    };
    under_metric(metric, metric.distinct_settings(sweep).into_iter().map(row).collect())
}

/// Returns a row for each setting that shares a seed with the first setting.
fn difference_rows(sweep: &Sweep, metric: &ComparedMetric) -> Vec<Markup> {
    let row = |c| {
        let [median, interval] = metric.describe_difference(&metric.difference(c)?);
        let by = metric.differences(c);
        let less = by.iter().filter(|by| by.high < 0.0).count();
        let more = by.iter().filter(|by| by.low > 0.0).count();
        let equal = by.iter().filter(|by| by.is_exact() && by.low == 0.0).count();
        let mut text = match metric.better {
            _ if equal == by.len() => format!("equal on {equal}"),
            Better::Less => format!("better on {less}, worse on {more}"),
            Better::More => format!("better on {more}, worse on {less}"),
            Better::Neither => format!("lower on {less}, higher on {more}"),
        };
        let unknown = by.len() - less - more - equal;
        text.extend((unknown > 0).then(|| format!(", unknown on {unknown}")));
        let counts = td("", format!("{text} of {} seeds", by.len()));
        Some(setting(sweep, c) + counts + annotated(&median, &format!("CI: {interval}")))
    };
    under_metric(metric, (1..sweep.combinations.len()).filter_map(row).collect())
}

fn expectations(page: &mut Html, sweep: &Sweep) {
    if sweep.expectations.is_empty() {
        return;
    }
    page.heading("Expectations");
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
        td("", name) + setting(sweep, c as usize) + verdicts(counts)
    });
    page.table(&["expectation", "setting", "#passed", "#failed", "#inconclusive"], rows);
    for (id, setting, why) in sweep.always_inconclusive() {
        let of = setting.map(|it| format!(" with {it}")).unwrap_or_default();
        let name = &sweep.expectations[id as usize];
        page.paragraph("inconclusive", &format!("{name}: inconclusive in every run{of}: {why}"));
    }
}

fn failed_runs(page: &mut Html, sweep: &Sweep) {
    let failed: Vec<_> = sweep.rows.iter().filter(|row| !row.failures.is_empty()).collect();
    if failed.is_empty() {
        return;
    }
    page.heading("Failed runs");
    let rows = failed.iter().take(FAILED_MAX).map(|row| {
        let (c, seed) = (row.combination as usize, row.seed);
        let what = td("", describe_failures(sweep, row));
        setting(sweep, c) + td("n", seed) + what + command(sweep, c, seed)
    });
    page.table(&["setting", "#seed", "failures", "command"], rows);
    page.more(failed.len(), FAILED_MAX, "failed runs are listed in failures.csv");
}

fn outliers_section(page: &mut Html, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let all = outliers(sweep, metrics);
    if all.is_empty() {
        return;
    }
    page.heading("Outliers");
    page.paragraph(
        "soft",
        "For each metric and setting, the most extreme run is listed if it lies more than three interquartile \
         ranges outside the quartiles.",
    );
    let rows = all.iter().map(|it| {
        let figures = [it.figure, it.median].map(|figure| td("n", it.metric.describe(figure)));
        let (name, c) = (td("", &it.metric.name), it.combination);
        name + setting(sweep, c) + Markup::from_iter(figures) + command(sweep, c, it.seed)
    });
    page.table(&["metric", "setting", "#this run", "#median", "command"], rows);
}

fn reach(page: &mut Html, sweep: &Sweep) {
    page.heading("Coverage");
    let all = reached(sweep);
    let with = |runs: usize| {
        Vec::from_iter(all.iter().filter(|it| it.runs == runs as u64).map(|it| &*it.what))
    };
    for (class, when, runs) in
        [("inconclusive", "Never reached", 0), ("soft", "Reached in every run", sweep.rows.len())]
    {
        if !with(runs).is_empty() && !sweep.rows.is_empty() {
            page.paragraph(class, &format!("{when}: {}", with(runs).join(" · ")));
        }
    }
    let some = all.iter().filter(|it| it.runs < sweep.rows.len() as u64).filter_map(|it| {
        let (c, seed) = it.first?;
        Some(td("", &it.what) + td("n", grouped(it.runs)) + command(sweep, c, seed))
    });
    if some.clone().next().is_some() {
        page.table(&["reached in some runs", "#runs", "command for the first run"], some);
    }
}
