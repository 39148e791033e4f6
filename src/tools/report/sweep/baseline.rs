//! Compares new results with a baseline, and reports only what differs.
//!
//! Scenarios are paired by name, settings by their labels, and runs by seed. Both sides of a
//! scenario are joined into one sweep, with the settings of the base first, so that they share the
//! numbers of their expectations and metrics.
//!
//! A finding's verdict judges the change and not the run, so a failure that the base has too is a
//! pass. Verdicts are ordered `Pass < Inconclusive < Fail`.

use super::advice::{missing, replay_command};
use super::notes::caveats_of;
use super::some_run::some_run_lines;
use super::text::describe_median;
use crate::charts::chart::{Placement, figures};
use crate::document::{Column, Document, Row, Text, row};
use crate::files::set::FileSet;
use crate::format::pluralize;
use crate::limits::{Limits, PAGE, fit};
use crate::sections::caveats;
use crate::sections::summary::{SummaryExtras, files};
use crate::sections::wording::{different_builds, mark};
use crate::style::{Paint, Style, stated_verdict_name};
use serde::{Serialize, Serializer};
use winstorm_base::figures::number;
use winstorm_base::{Build, unique_in_order};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{
    Bounds, ComparedMetric, NoInterval, Spread, Statistic, Threshold, changed_expectations,
    compared_metrics, is_selected, judge_frequency, key_metrics, side_by_side,
};
use winstorm_scenario::metrics::{Caveat, Verdict};

/// The differences between a baseline and new results. Its JSON form is a stable interface.
#[derive(Serialize, Default)]
pub struct Comparison {
    base: String,
    new: String,
    /// The builds that made the results, starting with those of the base.
    builds: Vec<Build>,
    /// `None` if neither an expectation nor a threshold could have failed.
    #[serde(serialize_with = "serialize_stated")]
    verdict: Option<Verdict>,
    /// Whether a side has only one run of some setting, so that another seed may reverse the verdict.
    rests_on_one_seed: bool,
    /// Whether a side has several runs of some setting.
    #[serde(skip)]
    has_medians: bool,
    /// The changed verdicts and the judged thresholds, the worst first. Only
    /// [`Comparison::insert`] adds to them, because it keeps `verdict` at the worst one.
    findings: Vec<Finding>,
    /// The caveats of both sides, the most important first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    caveats: Vec<Caveat>,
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
    /// The medians of the base and of the new side, as the table shows them.
    #[serde(skip)]
    printed: [String; 2],
    #[serde(skip)]
    is_key: bool,
}

/// The metrics and thresholds that the user has asked for.
struct Criteria<'a> {
    /// The metrics to show, as in [`SummaryExtras::metrics`].
    chosen: &'a [String],
    thresholds: &'a [Threshold],
    /// The thresholds that have applied to no metric so far.
    unused: Vec<&'a Threshold>,
}

/// One setting of a sweep that holds both sides, as the indices of its combinations.
struct Pair<'a> {
    sweep: &'a Sweep,
    place: String,
    /// `None` if only the new side has this setting.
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
        let has_expectations = new.iter().any(|(_, sweep)| sweep.stated_verdict().is_some());
        let builds = base.iter().chain(&new).flat_map(|(_, sweep)| sweep.builds()).cloned();
        let mut comparison = Comparison {
            base: base_name,
            new: new_name,
            builds: unique_in_order(builds),
            verdict: (has_expectations || !thresholds.is_empty()).then_some(Verdict::Pass),
            ..Comparison::default()
        };
        let mut criteria = Criteria { chosen, thresholds, unused: Vec::from_iter(thresholds) };
        for (name, sweep) in new {
            let old = base.extract_if(.., |(other, _)| *other == name).next().map(|(_, old)| old);
            comparison.compare_scenario(&name, old, sweep, &mut criteria);
        }
        for (name, _) in base {
            comparison.note(Verdict::Inconclusive, &name, "only the base has this scenario".into());
        }
        criteria.unused.dedup_by(|a, b| a.text == b.text);
        for threshold in criteria.unused {
            comparison.note(
                Verdict::Inconclusive,
                "",
                format!("{}: neither side has measured the metric", threshold.text),
            );
        }
        winstorm_base::sort_by_key(&mut comparison.caveats, |caveat| caveat.kind);
        comparison
    }

    /// Returns `Fail` for a new failure or an exceeded threshold, or else `Inconclusive` if either cannot be
    /// ruled out.
    pub fn verdict(&self) -> Verdict {
        self.verdict.unwrap_or(Verdict::Pass)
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
        // The error replaces the finding that only the base has this scenario. Without new results,
        // the scenario has no other finding.
        self.findings.retain(|finding| finding.place != name);
        // A scenario that did not run comes before the other failures.
        self.insert(0, Verdict::Fail, name, format!("did not run: {error}"));
    }

    /// Records that an interruption has left the scenario `name` without results in `folder`.
    pub fn add_unfinished(&mut self, name: &str, folder: &str) {
        let text = format!("not finished in {folder}, because the command was interrupted");
        self.note(Verdict::Inconclusive, name, text);
    }

    /// Renders the output folder: this comparison, and the charts and tables of `both` sides.
    /// The long-format tables are left to [`write_long_tables`](crate::write_long_tables).
    pub fn files(
        &self,
        both: &Sweep,
        extras: &SummaryExtras,
        set: FileSet,
    ) -> Vec<(String, Vec<u8>)> {
        let mut files = super::files_with_page(both, extras, set, |_, charts| {
            let mut page = self.document(extras, PAGE);
            page.section("charts");
            page.figures(&figures(charts, Placement::Lead));
            page.figures(&figures(charts, Placement::Charts));
            page.html()
        });
        files
            .push(("comparison.json".into(), serde_json::to_vec_pretty(self).expect("plain data")));
        files
    }

    /// Compares the two sides of the scenario `name`, setting by setting.
    fn compare_scenario(
        &mut self,
        name: &str,
        base: Option<Sweep>,
        new: Sweep,
        criteria: &mut Criteria<'_>,
    ) {
        self.compare_some_run(name, base.as_ref(), &new);
        self.add_caveats(name, base.as_ref(), &new);
        let first_new = base.as_ref().map_or(0, |base| base.combinations.len());
        let sweep = &side_by_side(
            base.into_iter().chain([new]).map(|side| (String::new(), side)).collect(),
        );
        if let Some(missing) = missing(sweep) {
            self.note(Verdict::Inconclusive, name, missing);
        }
        let metrics = compared_metrics(sweep);
        let key = key_metrics(sweep, &metrics, criteria.chosen);
        let mut others = Vec::new();
        if criteria.chosen.is_empty() {
            others.extend(metrics.iter().filter(|metric| !metric.is_among(&key)));
        }
        for pair in self.pair_settings(name, sweep, first_new) {
            self.compare_run_counts(&pair);
            self.compare_verdicts(&pair);
            for change in key.iter().filter_map(|metric| pair.change(metric)) {
                self.metrics.push(MetricChange { is_key: true, ..change });
            }
            self.metrics.extend(others.iter().filter_map(|metric| pair.change(metric)));
            self.apply_thresholds(criteria, &pair, &metrics);
        }
    }

    /// Pairs the settings of the new side, which begin at `first_new`, with those of the base. Notes
    /// the settings that only the base has.
    ///
    /// Two settings are the same if the report shows them under the same place. A label omits the key
    /// of a value that is a word, so such values match even if the sides vary different keys.
    fn pair_settings<'a>(
        &mut self,
        scenario: &str,
        sweep: &'a Sweep,
        first_new: usize,
    ) -> Vec<Pair<'a>> {
        let places = place_names(scenario, sweep);
        let (base_places, new_places) = places.split_at(first_new);
        for place in base_places.iter().filter(|place| !new_places.contains(place)) {
            self.note(Verdict::Inconclusive, place, "only the base has this setting".into());
        }
        let mut pairs = Vec::new();
        for (new, place) in (first_new..).zip(new_places) {
            let base = base_places.iter().position(|other| other == place);
            pairs.push(Pair { sweep, place: place.clone(), base, new });
        }
        pairs
    }

    /// Adds the caveats of the scenario `name`, and says to which side each applies.
    fn add_caveats(&mut self, name: &str, base: Option<&Sweep>, new: &Sweep) {
        let scenario = if name.is_empty() { String::new() } else { format!(" ({name})") };
        let mut add = |side: &str, caveat: Caveat| {
            self.caveats
                .push(Caveat { text: format!("in {side}{scenario}, {}", caveat.text), ..caveat });
        };
        let mut of_base = base.map(caveats_of).unwrap_or_default();
        for caveat in caveats_of(new) {
            let is_common = of_base.extract_if(.., |old| *old == caveat).count() > 0;
            add(if is_common { "both" } else { &self.new }, caveat);
        }
        for caveat in of_base {
            add(&self.base, caveat);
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

    /// Notes runs that a side lacks, and updates `rests_on_one_seed` and `has_medians`.
    fn compare_run_counts(&mut self, pair: &Pair<'_>) {
        let before = pair.base.map_or(0, |base| pair.sweep.rows_of(base).len());
        let after = pair.sweep.rows_of(pair.new).len();
        self.rests_on_one_seed |= before == 1 || after == 1;
        self.has_medians |= before > 1 || after > 1;
        if pair.base.is_none() {
            self.note(
                Verdict::Pass,
                &pair.place,
                "new, so there is nothing to compare with".into(),
            );
        }
        if after < before {
            let runs = pluralize(after as u64, "run");
            let text = format!("only {runs}, against {before} in the base");
            self.note(Verdict::Inconclusive, &pair.place, text);
        }
    }

    /// Notes each expectation whose verdict has changed or that still fails.
    fn compare_verdicts(&mut self, pair: &Pair<'_>) {
        let Pair { sweep, place, .. } = pair;
        let before = pair.base.map_or(&[][..], |base| sweep.rows_of(base));
        for change in changed_expectations(sweep, before, sweep.rows_of(pair.new)) {
            let finding = self.note(change.verdict, place, change.statement);
            finding.rerun = change.regressed_seed.map(|seed| replay_command(sweep, pair.new, seed));
        }
    }

    /// Judges `metrics` by each threshold that applies to them, and marks that threshold as used.
    fn apply_thresholds(
        &mut self,
        criteria: &mut Criteria<'_>,
        pair: &Pair<'_>,
        metrics: &[ComparedMetric],
    ) {
        for threshold in criteria.thresholds {
            for metric in metrics.iter().filter(|metric| applies_to(threshold, pair.sweep, metric))
            {
                criteria.unused.retain(|other| other.text != threshold.text);
                self.apply(threshold, pair, metric);
            }
        }
    }

    /// Notes whether the change of `metric` is within `threshold`.
    fn apply(&mut self, threshold: &Threshold, pair: &Pair<'_>, metric: &ComparedMetric) {
        let base = pair.base.and_then(|base| metric.spread(base));
        let (verdict, what) = match (base, metric.spread(pair.new)) {
            (None, None) => return,
            _ if !threshold.fits(&metric.unit) => (Verdict::Inconclusive, "is not a time".into()),
            (None, _) => (Verdict::Inconclusive, format!("was not measured in {}", self.base)),
            (_, None) => (Verdict::Inconclusive, format!("was not measured in {}", self.new)),
            (Some(base), Some(new)) => {
                let [from, to] = [base, new].map(|spread| metric.describe(spread.median));
                let change = if from == to {
                    format!("stays at {to}")
                } else {
                    format!("went from {from} to {to}")
                };
                let of_medians = threshold.judge(base.median, new.median);
                let sides = [pair.base.expect("the base has a spread"), pair.new];
                match judge_frequency(pair.sweep, sides, threshold, metric) {
                    Some((verdict, what)) if verdict > of_medians => (verdict, what),
                    _ => (of_medians, change),
                }
            }
        };
        self.note(verdict, &pair.place, format!("{}: {} {what}", threshold.text, metric.name));
    }

    /// Adds a finding after all that are as bad or worse.
    fn note(&mut self, verdict: Verdict, place: &str, text: String) -> &mut Finding {
        let index = self.findings.partition_point(|finding| finding.verdict >= verdict);
        self.insert(index, verdict, place, text)
    }

    /// Adds a finding at `index`, which must keep the worst findings first.
    fn insert(
        &mut self,
        index: usize,
        verdict: Verdict,
        place: &str,
        text: String,
    ) -> &mut Finding {
        self.verdict = self.verdict.max(Some(verdict));
        self.findings.insert(index, Finding { verdict, place: place.into(), text, rerun: None });
        &mut self.findings[index]
    }

    fn document(&self, extras: &SummaryExtras, limits: Limits) -> Document {
        let mut out = Document::new(
            self.verdict,
            &format!("{} compared with {}", self.new, self.base),
            Vec::new(),
        );
        if self.verdict.is_none() {
            out.paragraph("Without an expectation or --fail-if, the comparison cannot pass.");
        } else if self.findings.is_empty() {
            out.paragraph("No verdict has changed.");
        }
        if self.metrics.is_empty() {
            out.paragraph("No metric differs.");
        }
        if let Some(remark) = different_builds(&self.builds) {
            out.paragraph(Paint::Open.text(remark));
        }
        if self.rests_on_one_seed && self.verdict.is_some() {
            out.paragraph(
                "This verdict rests on one seed, and another may reverse it. Use `winstorm sweep` \
                 with several seeds for both sides.",
            );
        }
        caveats::paragraphs(&mut out, &self.caveats, limits.verbose);
        self.list_findings(&mut out, limits);
        self.list_metrics(&mut out, limits);
        out.gap();
        files(&mut out, extras);
        out
    }

    fn list_findings(&self, out: &mut Document, limits: Limits) {
        out.section("verdicts");
        // The worst findings are first, so only passes are left out.
        let problems = self.findings.partition_point(|finding| finding.verdict != Verdict::Pass);
        let shown = problems.max(limits.failures);
        for (index, Finding { verdict, place, text, rerun }) in
            self.findings.iter().take(shown).enumerate()
        {
            out.item(row![
                mark(*verdict),
                if place.is_empty() { text.clone() } else { format!("{place}: {text}") }
            ]);
            if let Some(command) = rerun.as_ref().filter(|_| index < limits.failures) {
                out.labelled("rerun", Text::code(command));
            }
        }
        out.more(self.findings.len(), shown, " that passed");
    }

    /// Appends the metrics that differ, by place. If a key metric differs, the short summary shows
    /// only key metrics.
    fn list_metrics(&self, out: &mut Document, limits: Limits) {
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
        let statistic = if self.has_medians { "median over the seeds" } else { "with one seed" };
        out.table(Column::all(&[statistic], &["base", "new", "new / base", "interval"]), rows);
        out.more(self.metrics.len(), shown.len(), " (use --verbose)");
        if shown.iter().any(|change| change.interval.is_some()) {
            out.paragraph(Paint::Dim.text(
                "The interval holds the ratios that the 95 % confidence intervals of both medians \
                 allow.",
            ));
        }
    }
}

impl Pair<'_> {
    /// Returns how `metric` has changed, or `None` if both sides print the same.
    fn change(&self, metric: &ComparedMetric) -> Option<MetricChange> {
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
            is_key: false,
        })
    }
}

fn serialize_stated<S: Serializer>(verdict: &Option<Verdict>, out: S) -> Result<S::Ok, S::Error> {
    out.serialize_str(stated_verdict_name(*verdict))
}

/// Returns the [`Finding::place`] of each setting of a sweep that holds both sides of `scenario`.
fn place_names(scenario: &str, sweep: &Sweep) -> Vec<String> {
    let mut places = Vec::new();
    for mut setting in sweep.combinations.iter().cloned() {
        // The first axis names the side. Without it, a setting has the same label on both sides.
        setting.values[0].clear();
        places.push(format!("{scenario} {}", setting.label(&sweep.axes)).trim().to_string());
    }
    places
}

/// Returns whether `threshold` judges `metric`. Of several values in a run, only the worst counts.
fn applies_to(threshold: &Threshold, sweep: &Sweep, metric: &ComparedMetric) -> bool {
    metric.statistic != Statistic::Median && is_selected(sweep, metric, &threshold.metric)
}
