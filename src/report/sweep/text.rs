//! The terminal summary of a sweep: the verdict, the result of each setting, the failures and how
//! to reproduce them, the metrics that differ, and the output files.

use super::advice::{missing, replay_command, why_command};
use super::intervals::Rate;
use super::key_metrics::key_metrics;
use super::metric_tables::{
    all_metrics, intervals, loss_comparison, metric_table, setting_label, table,
};
use super::notes::{are_settings_alike, notes};
use super::page::facts;
use super::reach;
use super::some_run::some_run_lines;
use super::state_coverage;
use super::stats::{
    ComparedMetric, compared_metrics, failure_rate, failure_rate_difference, tally,
};
use crate::format::{duration, grouped, pluralize, sorted_by_key, value};
use crate::impact::table as wrapped_table;
use crate::limits::{Limits, fit, select};
use crate::summary::{
    DONE, Paint, Style, SummaryExtras, WIDTH_MIN, files, heading, labelled, more, table_line,
    verdict_paint, verdict_word,
};
use winstorm_base::SortedMap;
use winstorm_base::text::{column_widths, hanging, one_line, wrap};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::failures::FailureGroup;
use winstorm_scenario::metrics::sweep::{INTERNAL_EXPECTATION, Sweep};

/// Maximum number of failure kinds printed. The output files list all of them.
const FAILURES_MAX: usize = 12;
/// Maximum number of entries printed in each of the two coverage lists.
const REACHED_MAX: usize = 16;
/// The maximum number of metrics by which the short summary compares settings.
const COMPARED_MAX: usize = 4;

/// Renders the terminal summary of a sweep. The text ends with a newline.
pub fn sweep_text(sweep: &Sweep, extras: &SummaryExtras, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
    let metrics = &compared_metrics(sweep);
    let key = key_metrics(sweep, metrics);
    let notes = notes(sweep, metrics, &key);
    fit(extras.verbose, |limits| render(sweep, extras, metrics, &key, &notes, limits, style))
}

/// Renders the summary within `limits`. `key` holds those of `metrics` that are in the short summary.
fn render(
    sweep: &Sweep,
    extras: &SummaryExtras,
    metrics: &[ComparedMetric],
    key: &[ComparedMetric],
    notes: &[String],
    limits: Limits,
    style: Style,
) -> String {
    let mut out = String::new();
    let verdict = sweep.outcome();
    let word = match sweep.is_impact_only() {
        true => DONE.into(),
        false => style.paint(verdict_paint(verdict), verdict_word(verdict)),
    };
    let title = style.paint(Paint::Strong, &one_line(&sweep.title));
    out.push_str(&format!("{word}  {title}\n"));
    let wall = extras.wall_s.map(|s| format!(" in {}", duration(s))).unwrap_or_default();
    out.push_str(&format!("      {}\n", hanging(&(facts(sweep) + &wall), 6, style.width)));
    let impacts = sweep.impacts();
    crate::impact::health(&mut out, &impacts, style);
    for line in missing(sweep).iter().flat_map(|text| wrap(text.split(' '), " ", style.width - 6)) {
        out.push_str(&format!("      {}\n", style.paint(Paint::Open, &line)));
    }
    // Commands are never wrapped, because a wrapped command cannot be pasted.
    for line in &extras.resume_commands {
        out.push_str(&format!("      {line}\n"));
    }
    for note in notes {
        out += &format!("      {}\n", style.paint(Paint::Open, &hanging(note, 6, style.width)));
    }
    let ranks = setting_ranks(sweep, key.first().filter(|_| !limits.verbose));
    let is_compared = sweep.combinations.len() > 1 && !are_settings_alike(sweep, key);
    if !sweep.is_impact_only() {
        match (limits.verbose, is_compared) {
            (true, _) => settings(&mut out, sweep, limits, style),
            (false, true) => comparison(&mut out, sweep, key, &ranks, limits, style),
            (false, false) => {
                let [passed, failed, inconclusive] = tally(sweep, 0);
                let (failed, inconclusive) = (grouped(failed), grouped(inconclusive));
                let mut counts = format!(
                    "{} passed, {failed} failed, {inconclusive} inconclusive",
                    pluralize(passed, "run")
                );
                if sweep.combinations.len() > 1 {
                    counts += " with each setting";
                } else if sweep
                    .combinations
                    .iter()
                    .any(|it| it.values.len() + it.overrides.len() > 0)
                {
                    counts += &format!(" with {}", one_line(&super::stats::label(sweep, 0)));
                }
                out.push_str(&format!("      {}\n", hanging(&counts, 6, style.width)));
                if let Some(rate) = failure_rate(sweep, 0).filter(|it| it.interval.is_ok()) {
                    let (percent, interval) = (value(rate.percent, "%"), rate.describe_interval());
                    let text =
                        format!("failure rate {percent}, 95 % confidence interval (CI) {interval}");
                    out.push_str(&format!("      {}\n", hanging(&text, 6, style.width)));
                }
            }
        }
        if sweep.expectations.is_empty() && !sweep.rows.is_empty() {
            let text = "The scenario has no expectations, so a pass means only that it ran.";
            heading(&mut out, &hanging(text, 0, style.width), style);
        }
    }
    failures(&mut out, sweep, &ranks, limits, style);
    always_inconclusive(&mut out, sweep, limits, style);
    some_run(&mut out, sweep, limits, style);
    if limits.verbose {
        // An impact analysis shows its metrics on the report page only.
        if impacts.is_empty() {
            loss_comparison(&mut out, sweep, metrics, limits, style);
            all_metrics(&mut out, sweep, metrics, limits, style);
            coverage(&mut out, sweep, style);
        }
    } else {
        if !is_compared {
            metric_table(&mut out, sweep, key, limits.metrics, false, style);
        }
        let unused = reach::families_never_injected(sweep);
        if !unused.is_empty() {
            let text = format!("Warning: no run injected these faults: {}", unused.join(", "));
            out += &format!("\n{}\n", style.paint(Paint::Open, &hanging(&text, 2, style.width)));
        }
    }
    crate::impact::text(&mut out, &impacts, limits, style);
    state_coverage::text(&mut out, sweep, limits.verbose, style);
    if !extras.files.is_empty() || !limits.verbose {
        out.push('\n');
    }
    files(&mut out, &extras.files, limits, style);
    if !limits.verbose {
        labelled(&mut out, "hint ", "add --verbose for the full summary", style);
    }
    out
}

/// Returns the median of `metric` under the setting `c`, negated if necessary so that higher is
/// worse. A median that has no upper bound is the worst.
fn badness(metric: Option<&ComparedMetric>, c: usize) -> Option<f64> {
    let median = metric?.spread(c)?.median;
    Some(if metric?.better == Better::More { -median.low } else { median.high })
}

/// Returns the rank of each setting. Settings with more failed or inconclusive runs come first, and
/// then those with a worse median of `metric`.
fn setting_ranks(sweep: &Sweep, metric: Option<&ComparedMetric>) -> Vec<usize> {
    let key = |c| (c, tally(sweep, c), badness(metric, c).unwrap_or(f64::INFINITY));
    let mut all = Vec::from_iter((0..sweep.combinations.len()).map(key));
    all.sort_by(|a, b| b.1[1..].cmp(&a.1[1..]).then(b.2.total_cmp(&a.2)));
    sorted_by_key(0..all.len(), |&rank| all[rank].0)
}

/// Appends the table of the short summary that compares settings by their verdicts and by the
/// medians of the first few `metrics`. If there are too many settings, the table keeps the first,
/// the best and the worst by the first metric, and then those with the lowest `ranks`.
fn comparison(
    out: &mut String,
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    ranks: &[usize],
    limits: Limits,
    style: Style,
) {
    let all = Vec::from_iter(0..sweep.combinations.len());
    let medians = all.iter().filter_map(|&c| Some((c, badness(metrics.first(), c)?)));
    let mut medians = Vec::from_iter(medians);
    medians.sort_by(|a, b| a.1.total_cmp(&b.1));
    let extremes = [medians.first(), medians.last()].map(|it| it.map_or(0, |it| it.0));
    let metrics = &metrics[..metrics.len().min(COMPARED_MAX).min(limits.metrics / 2)];
    let shown = select(&all, limits.settings, |c| (c > 0 && !extremes.contains(&c), ranks[c]));
    let has_inconclusive = all.iter().any(|&c| tally(sweep, c)[2] > 0);
    let verdicts = &["passed", "failed", "inconclusive"][..2 + usize::from(has_inconclusive)];
    let has_rates = has_rate_intervals(sweep);
    let titles = Vec::from_iter(metrics.iter().map(|metric| metric.name.as_str()));
    let row = |&c: &usize| {
        let mut counts =
            Vec::from_iter(tally(sweep, c).into_iter().take(verdicts.len()).map(grouped));
        if has_rates {
            counts.insert(2, describe_rate(failure_rate(sweep, c)));
        }
        let medians = metrics.iter().map(|metric| {
            let Some(spread) = metric.spread(c) else { return "not measured".to_string() };
            // A flawless median would hide a loss in fewer than half of the runs.
            let flawless = metric.flawless();
            let worst = spread.worst.filter(|&it| spread.median == flawless && it != flawless);
            let worst = worst.map(|it| format!("worst {}", metric.describe_briefly(it)));
            let unfinished = (spread.unfinished > 0 && spread.median.high.is_finite())
                .then(|| format!("{} unfinished", grouped(spread.unfinished)));
            let notes = [worst, metric.partial_coverage(sweep, c), unfinished];
            let notes = Vec::from_iter(notes.into_iter().flatten());
            match metric.describe(spread.median) {
                median if notes.is_empty() => median,
                median => format!("{median} ({})", notes.join(", ")),
            }
        });
        [setting_label(sweep, c)].into_iter().chain(counts).chain(medians).collect()
    };
    let title =
        if metrics.is_empty() { "runs by setting" } else { "runs and median metrics by setting" };
    heading(out, title, style);
    let mut head =
        Vec::from_iter([&["setting"], verdicts, &titles].concat().into_iter().map(String::from));
    if has_rates {
        head.insert(3, "failure rate CI".into());
    }
    let rows = [head].into_iter().chain(shown.iter().map(row)).collect();
    numbered_table(out, rows, 1 + verdicts.len() + usize::from(has_rates), style);
    let failing = all.iter().filter(|&c| tally(sweep, *c)[1] > 0 && !shown.contains(c)).count();
    more(out, all.len(), shown.len(), &format!(", of which {failing} had failures"));
    // Failover and convergence times are what settings are usually compared by.
    if let Some(metric) = metrics.iter().find(|it| it.is_time_until_event()).or(metrics.first()) {
        let settings = select(&shown, limits.settings / 3, |c| (c > 0, ranks[c]));
        // The first setting alone would compare nothing.
        if settings.len() > 1 {
            intervals(out, sweep, metric, &settings, style);
        }
    }
}

/// Returns whether the failure rate of any setting has a confidence interval.
fn has_rate_intervals(sweep: &Sweep) -> bool {
    let mut rates = (0..sweep.combinations.len()).filter_map(|c| failure_rate(sweep, c));
    rates.any(|rate| rate.interval.is_ok())
}

fn describe_rate(rate: Option<Rate>) -> String {
    rate.map_or("-".into(), Rate::describe_interval)
}

/// Appends a table whose headings, the first of `rows`, stay on one line. If the table is too wide,
/// the headings after the first `fixed` are replaced by numbers, which a legend explains. If the
/// table is still too wide, the widest numbered columns other than the first are dropped.
fn numbered_table(out: &mut String, mut rows: Vec<Vec<String>>, fixed: usize, style: Style) {
    let fits = |rows: &[Vec<String>]| {
        column_widths(rows).iter().map(|width| width + 2).sum::<usize>() <= style.width
    };
    let mut legend = Vec::new();
    if !fits(&rows) {
        legend = rows[0].split_off(fixed);
        rows[0].extend((1..=legend.len()).map(|number| format!("[{number}]")));
        while !fits(&rows)
            && let widths = column_widths(&rows)
            && let Some(widest) = (fixed + 1..widths.len()).max_by_key(|&n| widths[n])
        {
            legend.remove(widest - fixed);
            rows[0].pop();
            rows[1..].iter_mut().for_each(|row| drop(row.remove(widest)));
        }
        (1..).zip(&mut legend).for_each(|(n, title)| title.insert_str(0, &format!("[{n}] ")));
    }
    let head = rows.remove(0);
    wrapped_table(out, &Vec::from_iter(head.iter().map(String::as_str)), rows, style);
    for line in wrap(legend.iter().map(String::as_str), " · ", style.width - 2) {
        table_line(out, &format!("  {}", hanging(&line, 2, style.width)), true, style);
    }
}

fn settings(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let head = ["setting", "runs", "passed", "failed", "inconclusive"];
    let mut rows = vec![head.map(String::from).to_vec()];
    for c in 0..sweep.combinations.len().min(limits.settings) {
        let [passed, failed, inconclusive] = tally(sweep, c);
        let counts = [passed + failed + inconclusive, passed, failed, inconclusive].map(grouped);
        rows.push([setting_label(sweep, c)].into_iter().chain(counts).collect());
    }
    table(out, rows, style);
    more(out, sweep.combinations.len(), limits.settings, "");
    if has_rate_intervals(sweep) {
        heading(out, "95 % confidence intervals (CI)", style);
        let width = if sweep.combinations.len() > 1 { 3 } else { 2 };
        let row = |c| {
            let [own, difference] =
                [failure_rate(sweep, c), failure_rate_difference(sweep, c)].map(describe_rate);
            [setting_label(sweep, c), own, difference][..width].to_vec()
        };
        let rows = (0..sweep.combinations.len().min(limits.settings)).map(row).collect();
        let head = ["setting", "failure rate", "difference from the first"];
        wrapped_table(out, &head[..width], rows, style);
    }
}

/// Appends the kinds of failure. If there are too many, those of the settings with the lowest
/// `ranks` are kept.
fn failures(out: &mut String, sweep: &Sweep, ranks: &[usize], limits: Limits, style: Style) {
    let is_internal = |group: &FailureGroup| group.expectation == INTERNAL_EXPECTATION;
    let rank = |group: &FailureGroup| ranks[group.combination as usize];
    // Internal errors come first, so that they are never omitted.
    let groups = sorted_by_key(sweep.failure_groups(), |group| !is_internal(group));
    if groups.is_empty() {
        return;
    }
    // A kind of failure has one group for each setting under which it occurs, lowest rank first.
    let (mut kinds, mut places) = (Vec::<Vec<&FailureGroup>>::new(), SortedMap::new());
    for group in &groups {
        let place = *places.entry((&group.expectation, &group.signature)).or_insert(kinds.len());
        if place == kinds.len() {
            kinds.push(Vec::new());
        }
        kinds[place].push(group);
    }
    for kind in &mut kinds {
        winstorm_base::sort_by_key(kind, |group| rank(group));
    }
    heading(out, "failures", style);
    let most = limits.failures.min(FAILURES_MAX);
    let shown =
        select(&Vec::from_iter(&kinds), most, |kind| (!is_internal(kind[0]), rank(kind[0])));
    for kind in &shown {
        let example = kind[0];
        let seen = example.cause.as_ref().unwrap_or(&example.detail);
        finding(out, (Paint::Bad, "FAIL"), [&failure_heading(sweep, kind), seen], style);
        let command = replay_command(sweep, example.combination as usize, example.first_seed);
        out.push_str(&format!("  rerun  {command}\n"));
    }
    let mut examples = shown.iter().map(|kind| kind[0]).chain(&groups);
    if let Some(first) = examples.find(|group| !is_internal(group)) {
        out.push_str(&format!("  cause  {}\n", why_command(sweep, first)));
    }
    if kinds.len() > most {
        let more = pluralize((kinds.len() - most) as u64, "more kind");
        out.push_str(&format!("  and {more} of failure\n"));
    }
}

/// Says how often a kind of failure occurs under the setting of its first group, and under how many
/// other settings it occurs too.
fn failure_heading(sweep: &Sweep, kind: &[&FailureGroup]) -> String {
    let example = kind[0];
    let mut text = String::new();
    if !sweep.axes.is_empty() {
        text += &format!("{}: ", setting_label(sweep, example.combination as usize));
    }
    text += &format!(
        "{} · {} of {} ({}), first with seed {}",
        one_line(&example.expectation),
        grouped(example.count),
        pluralize(example.runs, "run"),
        value(example.share(), "%"),
        example.first_seed
    );
    if kind.len() > 1 {
        let others = pluralize(kind.len() as u64 - 1, "other setting");
        text += &format!(" · the same failure under {others}");
    }
    text
}

/// Appends one finding to the summary. The first line has the verdict and `texts[0]`, which names
/// what was checked. The next line has `texts[1]`, which describes what was observed.
fn finding(out: &mut String, (paint, verdict): (Paint, &str), texts: [&str; 2], style: Style) {
    let indent = verdict.len() + 4;
    let [what, seen] = texts.map(|text| hanging(text, indent, style.width));
    out.push_str(&format!("  {}  {what}\n{:indent$}{seen}\n", style.paint(paint, verdict), ""));
}

/// Lists the expectations that were inconclusive in every run of a setting, with the reasons.
fn always_inconclusive(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let open = sweep.always_inconclusive();
    if open.is_empty() {
        return;
    }
    let most = limits.failures.min(FAILURES_MAX);
    heading(out, "inconclusive in every run", style);
    for (id, setting, why) in open.iter().take(most) {
        let of = setting.as_ref().map(|it| one_line(it) + ": ").unwrap_or_default();
        let what = of + &sweep.expectations[*id as usize];
        finding(out, (Paint::Open, "inconclusive"), [&what, why], style);
    }
    more(out, open.len(), most, "");
}

/// Lists the expectations that only some run has to reach.
fn some_run(out: &mut String, sweep: &Sweep, limits: Limits, style: Style) {
    let lines = some_run_lines(sweep);
    if lines.is_empty() {
        return;
    }
    let most = limits.failures.min(FAILURES_MAX);
    heading(out, "expected in some run", style);
    for line in lines.iter().take(most) {
        let mark = (verdict_paint(line.verdict), verdict_word(line.verdict));
        finding(out, mark, [&one_line(&line.title), &line.detail], style);
    }
    more(out, lines.len(), most, "");
}

fn coverage(out: &mut String, sweep: &Sweep, style: Style) {
    let titles = ["coverage (number of runs)", "not covered by any run"];
    for (title, all) in titles.into_iter().zip(reach::describe_coverage(sweep)) {
        if !all.is_empty() && !sweep.rows.is_empty() {
            heading(out, title, style);
            let items = all.iter().take(REACHED_MAX).map(String::as_str);
            for line in wrap(items, " · ", style.width - 2) {
                out.push_str(&format!("  {}\n", hanging(&line, 2, style.width)));
            }
            more(out, all.len(), REACHED_MAX, " in the output files");
        }
    }
}
