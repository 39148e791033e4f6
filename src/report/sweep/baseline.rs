//! Compares new results with a baseline, and reports only what differs.

use super::advice::{missing, replay_command};
use super::charts::is_selected;
use super::compare::side_by_side;
use super::intervals::{Bounds, NoInterval};
use super::key_metrics::key_metrics;
use super::some_run::some_run_lines;
use super::stats::{ComparedMetric, Spread, Statistic, compared_metrics};
use super::text::describe_median;
use super::threshold::Threshold;
use crate::FileSet;
use crate::charts::chart::Placement;
use crate::document::{Column, Document, Row, Text, row};
use crate::format::{grouped, pluralize};
use crate::limits::{Limits, PAGE, fit};
use crate::sections::summary::{SummaryExtras, files, mark};
use crate::style::{Paint, Style};
use serde::Serialize;
use std::cmp::Reverse;
use winstorm_base::figures::number;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::studies::sweep::{Row as Run, Sweep};

/// The differences between a baseline and new results. Its JSON form is a stable interface.
#[derive(Serialize)]
pub struct Comparison {
    base: String,
    new: String,
    verdict: Verdict,
    /// The changed verdicts and the judged thresholds, the worst first.
    findings: Vec<Finding>,
    /// The metrics whose medians differ.
    metrics: Vec<MetricChange>,
}

#[derive(Serialize)]
struct Finding {
    verdict: Verdict,
    /// The scenario and the setting, as far as there are several.
    place: String,
    text: String,
    /// The command that repeats a run with a new failure.
    rerun: Option<String>,
}

#[derive(Serialize)]
struct MetricChange {
    place: String,
    metric: String,
    title: String,
    /// The medians over the seeds, or `None` on a side that has not measured the metric.
    base: Option<Bounds>,
    new: Option<Bounds>,
    ratio: Option<Bounds>,
    /// The ratios that the 95 % confidence intervals of both medians allow.
    interval: Option<Bounds>,
    #[serde(skip)]
    printed: [String; 2],
    #[serde(skip)]
    is_key: bool,
}

/// One setting of a sweep that holds both sides, as the indices of its combinations.
struct Pair<'a> {
    sweep: &'a Sweep,
    place: String,
    base: Option<usize>,
    new: usize,
}

impl Comparison {
    /// Compares the results in two folders, each given by its name and its named sweeps or runs.
    ///
    /// Results are paired by name, and their settings by the varied values. `chosen` selects metrics as
    /// [`SummaryExtras::metrics`] does.
    pub fn new(
        [base_name, new_name]: [String; 2],
        [mut base, new]: [Vec<(String, Sweep)>; 2],
        chosen: &[String],
        thresholds: &[Threshold],
    ) -> Comparison {
        let mut comparison = Comparison {
            base: base_name,
            new: new_name,
            verdict: Verdict::Pass,
            findings: Vec::new(),
            metrics: Vec::new(),
        };
        let mut unused = Vec::from_iter(thresholds);
        for (name, sweep) in new {
            let old = base.extract_if(.., |(other, _)| *other == name).next().map(|(_, old)| old);
            comparison.add(&name, old, sweep, chosen, thresholds, &mut unused);
        }
        for (name, _) in base {
            comparison.note(Verdict::Inconclusive, &name, "only the base has this scenario".into());
        }
        for threshold in unused {
            comparison.note(
                Verdict::Inconclusive,
                "",
                format!("{}: neither side has measured the metric", threshold.text),
            );
        }
        comparison.findings.sort_by_key(|finding| Reverse(finding.verdict));
        comparison
    }

    /// Returns `Fail` for a new failure or an exceeded threshold, or else `Inconclusive` if either cannot be
    /// ruled out.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Returns the summary, with a trailing newline.
    pub fn text(&self, extras: &SummaryExtras, style: Style) -> String {
        extras.render(&fit(extras.verbose, style, |limits| self.document(extras, limits)), style)
    }

    /// Records that the scenario `name` has no new results because of `error`. That is a new failure,
    /// unless it `is_known` because the base has an error too.
    pub fn add_error(&mut self, name: &str, error: &str, is_known: bool) {
        if is_known {
            self.note(Verdict::Pass, name, format!("known failure: did not run: {error}"));
            return;
        }
        self.findings.retain(|finding| finding.place != name);
        self.note(Verdict::Fail, name, format!("did not run: {error}"));
        self.findings.rotate_right(1);
    }

    /// Renders the output folder: this comparison, and the charts and tables of `both` sides.
    pub fn files(
        &self,
        both: &Sweep,
        extras: &SummaryExtras,
        set: FileSet,
    ) -> Vec<(String, Vec<u8>)> {
        let mut files = super::files_with_page(both, extras, set, |_, charts| {
            let mut page = self.document(extras, PAGE);
            page.section("charts");
            page.charts(charts, Placement::Lead);
            page.charts(charts, Placement::Charts);
            page.html()
        });
        files
            .push(("comparison.json".into(), serde_json::to_vec_pretty(self).expect("plain data")));
        files
    }

    /// Compares one scenario, and removes the thresholds that apply to it from `unused`.
    fn add(
        &mut self,
        name: &str,
        base: Option<Sweep>,
        new: Sweep,
        chosen: &[String],
        thresholds: &[Threshold],
        unused: &mut Vec<&Threshold>,
    ) {
        self.compare_some_run(name, base.as_ref(), &new);
        let first_new = base.as_ref().map_or(0, |base| base.combinations.len());
        let sweep = &side_by_side(
            base.into_iter().chain([new]).map(|side| (String::new(), side)).collect(),
        );
        if let Some(missing) = missing(sweep) {
            self.note(Verdict::Inconclusive, name, missing);
        }
        let places = Vec::from_iter(sweep.combinations.iter().map(|combination| {
            let mut setting = combination.clone();
            setting.values[0].clear();
            format!("{name} {}", setting.label(&sweep.axes)).trim().to_string()
        }));
        for place in places[..first_new].iter().filter(|place| !places[first_new..].contains(place))
        {
            self.note(Verdict::Inconclusive, place, "only the base has this setting".into());
        }
        let metrics = compared_metrics(sweep);
        let key = key_metrics(sweep, &metrics, chosen);
        for (new, place) in places.iter().enumerate().skip(first_new) {
            let base = places[..first_new].iter().position(|other| other == place);
            let pair = Pair { sweep, place: place.clone(), base, new };
            self.compare_verdicts(&pair);
            self.metrics.extend(key.iter().filter_map(|metric| pair.change(metric, true)));
            if chosen.is_empty() {
                let others =
                    metrics.iter().filter(|other| key.iter().all(|own| own.name != other.name));
                self.metrics.extend(others.filter_map(|metric| pair.change(metric, false)));
            }
            for threshold in thresholds {
                for metric in metrics.iter().filter(|metric| {
                    metric.statistic != Statistic::Median
                        && is_selected(sweep, metric, &threshold.metric)
                }) {
                    unused.retain(|other| other.text != threshold.text);
                    self.apply(threshold, &pair, metric);
                }
            }
        }
    }

    /// Notes the conditions that some run had to reach, and that only the new side has missed.
    fn compare_some_run(&mut self, name: &str, base: Option<&Sweep>, new: &Sweep) {
        let before = base.map(some_run_lines).unwrap_or_default();
        for line in some_run_lines(new) {
            let old = before.iter().find(|old| old.title == line.title);
            if line.verdict > old.map_or(Verdict::Pass, |old| old.verdict) {
                self.note(line.verdict, name, format!("{}: {}", line.title, line.detail));
            }
        }
    }

    fn compare_verdicts(&mut self, pair: &Pair<'_>) {
        let Pair { sweep, place, .. } = pair;
        let (before, after) =
            (pair.base.map_or(&[][..], |base| sweep.rows_of(base)), sweep.rows_of(pair.new));
        if pair.base.is_none() {
            self.note(Verdict::Pass, place, "new, so there is nothing to compare with".into());
        }
        if after.len() < before.len() {
            let text = format!(
                "only {}, against {} in the base",
                pluralize(after.len() as u64, "run"),
                before.len()
            );
            self.note(Verdict::Inconclusive, place, text);
        }
        // `None` stands for the expectation that winstorm has no internal error.
        for id in (0..sweep.expectations.len() as u32).map(Some).chain([None]) {
            let name = sweep.expectation_name(id);
            let worst = |runs: &[Run]| runs.iter().filter_map(|run| verdict_of(run, id)).max();
            let (worst_before, worst_after) = (worst(before), worst(after));
            let is_worse = |run: &&Run| {
                // A seed that the base has not run is held against the base's worst run.
                let same_seed = before.binary_search_by_key(&run.seed, |old| old.seed);
                let old = same_seed.map_or(worst_before, |index| verdict_of(&before[index], id));
                verdict_of(run, id) > old.or(Some(Verdict::Pass))
            };
            let [failed_before, failed_after] = [before, after].map(|runs| {
                let failed =
                    runs.iter().filter(|run| verdict_of(run, id) == Some(Verdict::Fail)).count();
                format!("{} of {}", grouped(failed as u64), pluralize(runs.len() as u64, "run"))
            });
            let counts = format!("\"{name}\" fails in {failed_after}; before, in {failed_before}");
            let worse = after.iter().rev().filter(is_worse).max_by_key(|run| verdict_of(run, id));
            let (verdict, text) =
                match (worse.and_then(|run| verdict_of(run, id)), worst_before, worst_after) {
                    (Some(Verdict::Fail), ..) => (Verdict::Fail, format!("new failure: {counts}")),
                    (Some(_), ..) | (None, Some(Verdict::Fail), Some(Verdict::Inconclusive)) => {
                        (Verdict::Inconclusive, format!("\"{name}\" has become inconclusive"))
                    }
                    (None, Some(_), None) => {
                        (Verdict::Inconclusive, format!("\"{name}\" is no longer checked"))
                    }
                    (None, Some(Verdict::Fail), Some(Verdict::Pass)) => {
                        (Verdict::Pass, format!("cured: {counts}"))
                    }
                    (None, _, Some(Verdict::Fail)) => {
                        (Verdict::Pass, format!("known failure: {counts}"))
                    }
                    _ => continue,
                };
            self.note(verdict, place, text).rerun =
                worse.map(|run| replay_command(sweep, pair.new, run.seed));
        }
    }

    fn apply(&mut self, threshold: &Threshold, pair: &Pair<'_>, metric: &ComparedMetric) {
        let (verdict, what) =
            match (pair.base.and_then(|base| metric.spread(base)), metric.spread(pair.new)) {
                (None, None) => return,
                _ if !threshold.fits(&metric.unit) => {
                    (Verdict::Inconclusive, "is not a time".into())
                }
                (None, _) => (Verdict::Inconclusive, format!("was not measured in {}", self.base)),
                (_, None) => (Verdict::Inconclusive, format!("was not measured in {}", self.new)),
                (Some(base), Some(new)) => {
                    let [from, to] = [base, new].map(|spread| metric.describe(spread.median));
                    let change = if from == to {
                        format!("stays at {to}")
                    } else {
                        format!("went from {from} to {to}")
                    };
                    (threshold.judge(base.median, new.median), change)
                }
            };
        self.note(verdict, &pair.place, format!("{}: {} {what}", threshold.text, metric.name));
    }

    fn note(&mut self, verdict: Verdict, place: &str, text: String) -> &mut Finding {
        self.verdict = self.verdict.max(verdict);
        self.findings.push(Finding { verdict, place: place.into(), text, rerun: None });
        self.findings.last_mut().expect("just added")
    }

    fn document(&self, extras: &SummaryExtras, limits: Limits) -> Document {
        let mut out = Document::new(
            Some(self.verdict),
            &format!("{} compared with {}", self.new, self.base),
            Vec::new(),
        );
        if self.findings.is_empty() {
            out.paragraph("No verdict has changed.");
        }
        if self.metrics.is_empty() {
            out.paragraph("No metric differs.");
        }
        out.section("verdicts");
        for Finding { verdict, place, text, rerun } in self.findings.iter().take(limits.failures) {
            out.item(row![
                mark(*verdict),
                if place.is_empty() { text.clone() } else { format!("{place}: {text}") }
            ]);
            if let Some(command) = rerun {
                out.labelled("rerun", Text::code(command));
            }
        }
        out.more(self.findings.len(), limits.failures, "");

        let has_key = self.metrics.iter().any(|change| change.is_key);
        let mut shown = Vec::from_iter(&self.metrics);
        if !limits.verbose {
            shown.retain(|change| change.is_key || !has_key);
            shown.truncate(limits.settings);
        }
        let mut rows = Vec::new();
        for changes in shown.chunk_by(|a, b| a.place == b.place) {
            let depth = usize::from(!changes[0].place.is_empty());
            if depth > 0 {
                rows.push(row![Paint::Strong.text(&changes[0].place)]);
            }
            for change in changes {
                let ratios = [change.ratio, change.interval]
                    .map(|ratio| ratio.map(|ratio| ratio.describe(number)).unwrap_or_default());
                rows.push(Row { depth, ..row![&change.title].and(&change.printed).and(ratios) });
            }
        }
        out.section("metrics that differ");
        out.table(
            Column::all(&["median over the seeds"], &["base", "new", "new / base", "interval"]),
            rows,
        );
        out.more(self.metrics.len(), shown.len(), " (use --verbose)");
        if shown.iter().any(|change| change.interval.is_some()) {
            out.paragraph(Paint::Dim.text("The interval holds the ratios that the 95 % confidence intervals of both medians allow."));
        }
        out.gap();
        files(&mut out, extras);
        out
    }
}

impl Pair<'_> {
    /// Returns how `metric` has changed, or `None` if both sides print the same.
    fn change(&self, metric: &ComparedMetric, is_key: bool) -> Option<MetricChange> {
        let sides = [self.base?, self.new];
        let printed = sides.map(|side| describe_median(self.sweep, metric, side));
        if printed[0] == printed[1] {
            return None;
        }
        let [base, new] = sides.map(|side| metric.spread(side));
        let ratio = |of: fn(Spread) -> Option<Bounds>| of(new?)?.divided_by(of(base?)?);
        let interval = ratio(|spread| match spread.interval {
            Err(NoInterval::NoSpread) => Some(spread.median),
            interval => interval.ok(),
        });
        Some(MetricChange {
            place: self.place.clone(),
            metric: metric.key.clone(),
            title: metric.name.clone(),
            base: base.map(|spread| spread.median),
            new: new.map(|spread| spread.median),
            ratio: ratio(|spread| Some(spread.median)),
            interval: interval.filter(|interval| !interval.is_exact()),
            printed,
            is_key,
        })
    }
}

/// Returns the verdict of one expectation in `run`, or `None` if the run does not decide it.
fn verdict_of(run: &Run, expectation: Option<u32>) -> Option<Verdict> {
    let Some(id) = expectation else {
        return Some(if run.panicked() { Verdict::Fail } else { Verdict::Pass });
    };
    let (_, verdict) =
        run.verdicts.iter().find(|&&(own, _)| own == id && !run.for_some_run.contains(&id))?;
    Some(*verdict)
}
