//! The terminal summary of a sweep: the verdict, the result of each setting, the failures and how
//! to reproduce them, the metrics that differ, and the output files.

use super::advice::{missing, replay_command, why_command};
use super::json::tally;
use super::page::facts;
use super::stats::{ComparedMetric, compared_metrics, is_detail};
use super::{losses, reach};
use crate::format::{duration, grouped, pluralize, seconds_per, value};
use crate::summary::{
    DONE, Paint, Style, SummaryExtras, WIDTH_MIN, files, heading, more, table_line, verdict_paint,
    verdict_word,
};
use winstorm_base::text::{Column, column_widths, columns, hanging, one_line, table_row, wrap};
use winstorm_scenario::metrics::sweep::{INTERNAL_EXPECTATION, Sweep};

/// Maximum number of failure kinds printed. The output files list all of them.
const FAILURES_MAX: usize = 12;
/// Maximum number of entries printed under "reached" and under "never reached".
const REACHED_MAX: usize = 16;
/// The maximum number of lines of metrics to print. The limit is exceeded if necessary to show at
/// least `METRICS_MIN` metrics.
const LINES_MAX: usize = 42;
const METRICS_MIN: usize = 4;
/// Maximum number of settings compared on the terminal. Larger sweeps are compared only in the
/// output files.
const SETTINGS_MAX: usize = 24;
/// Minimum width of the name column, in terminal columns.
const NAME_COLUMN_MIN: usize = 16;
/// Width at which the name of a setting is truncated, in terminal columns.
const NAME_MAX: usize = 40;

/// Renders the terminal summary of a sweep. The text ends with a newline.
pub fn sweep_text(sweep: &Sweep, extras: &SummaryExtras, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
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
    for line in missing(sweep).iter().flat_map(|text| wrap(text.split(' '), " ", style.width - 6)) {
        out.push_str(&format!("      {}\n", style.paint(Paint::Open, &line)));
    }
    // Commands are never wrapped, because a wrapped command cannot be pasted.
    for line in &extras.resume_commands {
        out.push_str(&format!("      {line}\n"));
    }
    if !sweep.is_impact_only() {
        settings(&mut out, sweep, style);
    }
    failures(&mut out, sweep, style);
    always_inconclusive(&mut out, sweep, style);
    let impacts = sweep.impacts();
    // An impact analysis shows its metrics on the report page only.
    if impacts.is_empty() {
        loss_comparison(&mut out, sweep, style);
        metric_table(&mut out, sweep, style);
        reached(&mut out, sweep, style);
    }
    crate::impact::text(&mut out, &impacts, style);
    if !extras.files.is_empty() {
        out.push('\n');
    }
    files(&mut out, &extras.files, style);
    out
}

fn setting_label(sweep: &Sweep, combination: usize) -> String {
    let name = one_line(&super::stats::label(sweep, combination));
    match columns(&name) > NAME_MAX {
        true => name.chars().take(NAME_MAX - 1).chain(['…']).collect(),
        false => name,
    }
}

/// Returns whether a table fits the terminal when its name column has the minimum width. The first
/// of `rows` is the heading.
fn has_room(rows: &[Vec<String>], style: Style) -> bool {
    let figures: usize = column_widths(rows)[1..].iter().map(|width| width + 2).sum();
    columns(&rows[0][0]).max(NAME_COLUMN_MIN) + 2 + figures <= style.width
}

/// Appends a table with the first column left-aligned and the others right-aligned. The first of
/// `rows` is the heading. A name that is too long gets a line of its own.
fn table(out: &mut String, rows: Vec<Vec<String>>, style: Style) {
    let widths = column_widths(&rows);
    let figures: usize = widths[1..].iter().map(|width| width + 2).sum();
    let least = columns(&rows[0][0]).max(NAME_COLUMN_MIN);
    let names = widths[0].min(style.width.saturating_sub(figures + 2)).max(least);
    let mut layout = Vec::from_iter(widths.into_iter().map(Column::Right));
    layout[0] = Column::Left(names + 2);
    out.push('\n');
    for (n, mut row) in rows.into_iter().enumerate() {
        if n > 0 {
            row[0].insert_str(0, "  ");
        }
        if columns(&row[0]) > names + 2 {
            *out += &(std::mem::take(&mut row[0]) + "\n");
            if row.iter().all(String::is_empty) {
                continue;
            }
        }
        table_line(out, &table_row(&layout, &row), n == 0, style);
    }
}

fn settings(out: &mut String, sweep: &Sweep, style: Style) {
    let head = ["settings", "runs", "passed", "failed", "not judged"];
    let mut rows = vec![head.map(String::from).to_vec()];
    for c in 0..sweep.combinations.len().min(SETTINGS_MAX) {
        let [passed, failed, not_judged] = tally(sweep, c);
        let counts = [passed + failed + not_judged, passed, failed, not_judged].map(grouped);
        rows.push([setting_label(sweep, c)].into_iter().chain(counts).collect());
    }
    table(out, rows, style);
    more(out, sweep.combinations.len(), SETTINGS_MAX, "");
}

fn failures(out: &mut String, sweep: &Sweep, style: Style) {
    let groups = sweep.failure_groups();
    if groups.is_empty() {
        return;
    }
    heading(out, "failures", style);
    for g in groups.iter().take(FAILURES_MAX) {
        let label = setting_label(sweep, g.combination as usize);
        let of = if sweep.axes.is_empty() { String::new() } else { format!("{label}: ") };
        let what = format!(
            "{of}{} · {} of {} ({}), first with seed {}",
            one_line(&g.expectation),
            grouped(g.count),
            pluralize(g.runs, "run"),
            value(g.share(), "%"),
            g.first_seed
        );
        finding(out, (Paint::Bad, "FAIL"), [&what, &g.detail], style);
        let command = replay_command(sweep, g.combination as usize, g.first_seed);
        out.push_str(&format!("        {command}\n"));
    }
    if let Some(first) = groups.iter().find(|group| group.expectation != INTERNAL_EXPECTATION) {
        out.push_str(&format!("  why?  {}\n", why_command(sweep, first)));
    }
    if groups.len() > FAILURES_MAX {
        let more = pluralize((groups.len() - FAILURES_MAX) as u64, "more kind");
        out.push_str(&format!("  and {more}\n"));
    }
}

/// Appends one finding to the summary. The first line has the verdict and `texts[0]`, which names
/// what was checked. The next line has `texts[1]`, which describes what was observed.
fn finding(out: &mut String, (paint, verdict): (Paint, &str), texts: [&str; 2], style: Style) {
    let indent = verdict.len() + 4;
    let [what, seen] = texts.map(|text| hanging(text, indent, style.width));
    out.push_str(&format!("  {}  {what}\n{:indent$}{seen}\n", style.paint(paint, verdict), ""));
}

/// Lists the expectations that were inconclusive in every run, with the reasons.
fn always_inconclusive(out: &mut String, sweep: &Sweep, style: Style) {
    let open = sweep.always_inconclusive();
    if open.is_empty() {
        return;
    }
    heading(out, "judged in no run", style);
    for (id, why) in open.iter().take(FAILURES_MAX) {
        finding(out, (Paint::Open, "not judged"), [&sweep.expectations[*id as usize], why], style);
    }
    more(out, open.len(), FAILURES_MAX, "");
}

fn reached(out: &mut String, sweep: &Sweep, style: Style) {
    let titles = ["reached, in so many runs", "never reached"];
    for (title, all) in titles.into_iter().zip(reach::describe_coverage(sweep)) {
        if !all.is_empty() && !sweep.rows.is_empty() {
            heading(out, title, style);
            let items = all.iter().take(REACHED_MAX).map(String::as_str);
            for line in wrap(items, " · ", style.width - 2) {
                out.push_str(&format!("  {}\n", hanging(&line, 2, style.width)));
            }
            more(out, all.len(), REACHED_MAX, " in the files");
        }
    }
}

/// Appends a table that compares the losses under each setting.
fn loss_comparison(out: &mut String, sweep: &Sweep, style: Style) {
    let Some((head, mut rows)) = losses::table(sweep) else { return };
    if rows.len() > SETTINGS_MAX {
        return;
    }
    rows.insert(0, head);
    let mut what = "median of the runs (10 % to 90 % of them); time: of all clients together";
    if !has_room(&rows, style) {
        let cells = rows[1..].iter_mut().flat_map(|row| &mut row[1..]);
        cells.for_each(|cell| cell.truncate(cell.find(" (").unwrap_or(cell.len())));
        what = "median of the runs; time: of all clients together";
    }
    if !has_room(&rows, style) {
        // Shorten the headings to `unresolved`, `stale` and `lost`.
        rows[0][1..].iter_mut().for_each(|it| it.truncate(it.find(' ').unwrap_or(it.len())));
    }
    table(out, rows, style);
    out.push_str(&format!("  {what}\n"));
}

fn metric_table(out: &mut String, sweep: &Sweep, style: Style) {
    let compared = sweep.combinations.len() > 1;
    let shown_above = |s: &ComparedMetric| compared && losses::is_loss(&s.key);
    let matters = |s: &ComparedMetric| !is_detail(&sweep.catalogue, &s.key) && !shown_above(s);
    let (constant, differing): (Vec<ComparedMetric>, Vec<ComparedMetric>) =
        compared_metrics(sweep).into_iter().filter(matters).partition(|s| s.is_constant(sweep));
    // If no metric differs between runs, show the constant ones instead.
    let all = if differing.is_empty() { constant } else { differing };
    let each = if compared { sweep.combinations.len() + 1 } else { 1 };
    let most = (LINES_MAX / each).max(METRICS_MIN).min(all.len());
    if sweep.combinations.len() > SETTINGS_MAX || all.is_empty() {
        return;
    }
    let head = ["over the seeds", "median", "10 %", "90 %", "worst"];
    let mut rows = vec![head.map(String::from).to_vec()];
    for metric in all.iter().take(most) {
        if compared {
            rows.push([metric.name.as_str(), "", "", "", ""].map(String::from).to_vec());
        }
        for c in 0..sweep.combinations.len() {
            let figures = match metric.spread(sweep, c) {
                None => ["-"; 4].map(String::from),
                Some(s) => {
                    // Print a unit that is a word only once, with the median.
                    let bare = seconds_per(&metric.unit).is_none() && metric.unit != "%";
                    let unit = if bare { "1" } else { &metric.unit };
                    let rest = [Some(s.p10), Some(s.p90), s.worst];
                    let [low, high, worst] = rest.map(|v| v.map_or("-".into(), |v| value(v, unit)));
                    [value(s.median, &metric.unit), low, high, worst]
                }
            };
            let mut label = match compared {
                true => format!("  {}", setting_label(sweep, c)),
                false => metric.name.clone(),
            };
            label.extend(metric.partial_coverage(sweep, c).map(|runs| format!(", {runs}")));
            rows.push([label].into_iter().chain(figures).collect());
        }
    }
    if !has_room(&rows, style) {
        rows.iter_mut().for_each(|row| drop(row.drain(2..4)));
    }
    table(out, rows, style);
    more(out, all.len(), most, " in the files");
}
