//! The report on a sweep: the verdict, the headline figure, the result of each setting, the failures and
//! how to reproduce them, and the metrics that differ.
//!
//! The short summary, the full summary and the page are one [`Document`], built with different
//! [`Limits`]. [`fit`] builds the short summary repeatedly until it is short enough, so statistics
//! that do not depend on the limits belong in [`SweepReport`].
//!
//! A setting is an index into [`Sweep::combinations`]. The first setting is the one with which the
//! others are compared. Where not all settings fit, [`setting_ranks`] decides which are kept.

use super::advice::{missing, replay_command, why_command, why_metric_command};
use super::charts::run_length;
use super::curve::{Reversal, first_reversal};
use super::headlines::headlines;
use super::metric_tables::{all_metrics, intervals, metric_table, same_everywhere, setting_label};
use super::notes::{are_settings_alike, caveats_of, differs_visibly, notes};
use super::some_run::some_run_lines;
use super::{contrasts, details, losses, reach};
use crate::charts::chart::{Placement, RenderedChart, figures};
use crate::document::{Column, Document, Row, Text, row};
use crate::format::{grouped, pluralize, sorted_by_key, unique_in_order, value};
use crate::limits::{Limits, PAGE, fit, select};
use crate::sections::summary::{SummaryExtras, files};
use crate::sections::wording::mark;
use crate::sections::{caveats, impact};
use crate::style::{Paint, Style};
use winstorm_base::text::one_line;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_explore::studies::results::failures::FailureGroup;
use winstorm_explore::studies::results::sweep::{INTERNAL_EXPECTATION, Sweep};
use winstorm_results::statistics::{
    ComparedMetric, Rate, VerdictCounts, compared_metrics, failure_rate, failure_rate_difference,
    key_metrics, label, tally,
};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::{Caveat, Verdict};

/// Maximum number of failure kinds printed. The output files list all of them.
const FAILURES_MAX: usize = 12;
/// The maximum number of metrics by which the table of settings compares them.
const COMPARED_MAX: usize = 4;
/// The number of settings up to which their table, which is the answer of a sweep, is never shortened.
const UNCUT_SETTINGS_MAX: usize = 16;

/// The maximum number of settings whose confidence intervals get a table of their own in the short summary.
const PAIRED_SETTINGS_MAX: usize = 6;

/// A sweep with the statistics on which all forms of its report draw.
pub(super) struct SweepReport<'a> {
    pub sweep: &'a Sweep,
    pub extras: &'a SummaryExtras,
    pub metrics: Vec<ComparedMetric>,
    /// The metrics that the report is about, most important first.
    pub key: Vec<ComparedMetric>,
    notes: Vec<String>,
    caveats: Vec<Caveat>,
    /// The settings at which the first key metric goes against its trend.
    reversal: Option<Reversal>,
    failures: Vec<FailureGroup>,
}

/// Renders the summary of a sweep. The text ends with a newline.
pub fn sweep_text(sweep: &Sweep, extras: &SummaryExtras, style: Style) -> String {
    let report = SweepReport::new(sweep, extras);
    let document = fit(extras.verbose, style, |limits| {
        let mut out = report.document(&[], limits);
        out.gap();
        files(&mut out, extras);
        if !limits.verbose {
            out.labelled("hint", "add --verbose for the full summary");
        }
        out
    });
    extras.render(&document, style)
}

impl<'a> SweepReport<'a> {
    pub(super) fn new(sweep: &'a Sweep, extras: &'a SummaryExtras) -> SweepReport<'a> {
        let metrics = compared_metrics(sweep);
        let key = key_metrics(sweep, &metrics, &extras.metrics);
        let notes = notes(sweep, &metrics, &key);
        let reversal = key.first().and_then(|metric| first_reversal(sweep, metric));
        // Internal errors come first, so that they are never omitted.
        let failures = sorted_by_key(sweep.failure_groups(), |group| !is_internal_error(group));
        SweepReport {
            sweep,
            extras,
            metrics,
            key,
            notes,
            caveats: caveats_of(sweep),
            reversal,
            failures,
        }
    }

    /// Renders the page, with `charts` embedded.
    pub(super) fn page(&self, charts: &[RenderedChart<'_>]) -> String {
        let mut page = self.document(charts, PAGE);
        contrasts::heat_maps(&mut page, self.sweep, &self.metrics);
        details::sections(&mut page, self.sweep, &self.metrics);
        page.gap();
        for build in self.sweep.builds() {
            page.labelled("build", format!("winstorm {build}"));
        }
        page.html()
    }

    fn document(&self, charts: &[RenderedChart<'_>], limits: Limits) -> Document {
        let SweepReport { sweep, key, .. } = self;
        let mut out = self.opening(charts, limits);
        let impacts = sweep.impacts();
        impact::health(&mut out, &impacts);
        let ranks = setting_ranks(sweep, key.first());
        let is_compared = sweep.combinations.len() > 1 && !are_settings_alike(sweep, key);
        if !sweep.is_impact_only() {
            if is_compared {
                let mentioned = self.mentioned_settings(&ranks, limits);
                comparison(&mut out, self, &ranks, &mentioned, limits);
            } else {
                verdict_counts(&mut out, sweep);
            }
        }
        caveats::paragraphs(&mut out, &self.caveats, limits.verbose);
        failures(&mut out, sweep, &self.failures, &ranks, limits);
        always_inconclusive(&mut out, sweep, limits);
        some_run(&mut out, sweep, limits);
        let is_full_summary = limits.verbose && !limits.is_page;
        if !is_compared && !is_full_summary {
            out.gap();
            metric_table(&mut out, sweep, key, limits.metrics, false);
        }
        faults_never_injected(&mut out, sweep);
        impact::sections(&mut out, &impacts, limits);
        out.fold(true);
        out.section("more charts");
        out.figures(&figures(charts, Placement::Charts));
        // An impact analysis shows its metrics on the page only.
        if limits.is_page || (is_full_summary && impacts.is_empty()) {
            self.details(&mut out, limits);
        }
        out
    }

    fn opening(&self, charts: &[RenderedChart<'_>], limits: Limits) -> Document {
        let SweepReport { sweep, extras, .. } = self;
        let mut out = Document::new(sweep.stated_verdict(), &sweep.title, Vec::new());
        for headline in headlines(sweep, &self.key, &extras.metrics) {
            out.headline(headline.text);
        }
        // The files of a sweep must be the same however long it took.
        let wall_time = if limits.is_page { String::new() } else { extras.in_wall_time() };
        out.paragraph(facts(sweep) + &wall_time);
        if let Some(missing) = missing(sweep) {
            out.paragraph(Paint::Open.text(missing));
        }
        for command in &extras.resume_commands {
            out.paragraph(Text::code(command));
        }
        out.figures(&figures(charts, Placement::Lead));
        for note in &self.notes {
            out.paragraph(Paint::Open.text(note));
        }
        // The headline gives only the lowest and the highest value, which suggests a steady trend.
        if let Some(metric) = self.key.first()
            && let Some(Reversal { higher, lower }) = self.reversal
        {
            out.paragraph(Paint::Open.text(format!(
                "Against the trend, \"{}\" is higher with `{}` than with `{}`, by more than \
                 chance. To see why:",
                metric.name,
                label(sweep, higher),
                label(sweep, lower)
            )));
            let worse = if metric.better == Better::More { lower } else { higher };
            out.paragraph(Text::code(why_metric_command(sweep, metric, worse)));
        }
        out
    }

    /// Returns the settings that the headline, the note on the trend and the failures name.
    fn mentioned_settings(&self, ranks: &[usize], limits: Limits) -> Vec<usize> {
        let SweepReport { sweep, key, extras, .. } = self;
        let mut settings = Vec::new();
        for headline in headlines(sweep, key, &extras.metrics) {
            settings.extend(headline.extremes);
        }
        if let Some(Reversal { higher, lower }) = self.reversal {
            settings.extend([higher, lower]);
        }
        for kind in shown_failures(&failure_kinds(&self.failures, ranks), limits) {
            settings.push(kind.example.combination as usize);
        }
        settings
    }

    /// Appends the sections that the short summary lacks.
    fn details(&self, out: &mut Document, limits: Limits) {
        failure_rates(out, self.sweep, limits);
        if self.sweep.combinations.len() <= limits.settings {
            if self.extras.metrics.is_empty() {
                losses::section(out, self.sweep, &self.metrics);
                all_metrics(out, self.sweep, &self.metrics, limits);
            } else {
                out.section("metrics");
                metric_table(out, self.sweep, &self.key, usize::MAX, true);
            }
        }
        reach::sections(out, self.sweep, limits);
    }
}

/// Appends a warning about the fault families that no run injected, if there are any.
fn faults_never_injected(out: &mut Document, sweep: &Sweep) {
    let families = reach::families_never_injected(sweep);
    if !families.is_empty() {
        let warning = format!("Warning: no run injected these faults: {}", families.join(", "));
        out.gap();
        out.paragraph(Paint::Open.text(warning));
    }
}

/// Describes in one line what was run.
pub(crate) fn facts(sweep: &Sweep) -> String {
    let scenarios =
        unique_in_order(sweep.combinations.iter().map(|setting| setting.scenario.as_str()));
    let runs = sweep.rows.len() as u64;
    let runs = match sweep.missing() {
        0 => pluralize(runs, "run"),
        _ => format!("{} of {}", grouped(runs), pluralize(sweep.planned(), "run")),
    };
    let each = if sweep.rows.len() == 1 { "" } else { " each" };
    let (first, last) = (sweep.seeds.start(), sweep.seeds.end());
    let (seed_count, _) = sweep.seeds_run();
    let seeds = if first == last {
        format!("seed {first}")
    } else if sweep.compared.is_some() && last - first >= seed_count {
        // Sweeps that are compared may have any seeds.
        format!("{} from {first} to {last}", pluralize(seed_count, "seed"))
    } else {
        format!("seeds {first} to {last}")
    };
    let shard = sweep.shard.map_or(String::new(), |(i, n)| format!(" · part {i} of {n}"));
    let settings = match sweep.combinations.len() {
        1 => String::new(),
        n => format!(" · {n} settings"),
    };
    let scenarios = scenarios.join(", ");
    let length = run_length(sweep);
    format!("{scenarios} · {seeds}{settings} · {runs} of {length}{each}{shard}")
}

/// Appends the verdicts of the first setting, which stands for all.
fn verdict_counts(out: &mut Document, sweep: &Sweep) {
    let VerdictCounts { passed, done, failed, inconclusive } = tally(sweep, 0);
    let (count, word) =
        if passed == 0 && done > 0 { (done, "done") } else { (passed + done, "passed") };
    let (failed, inconclusive) = (grouped(failed), grouped(inconclusive));
    let mut counts =
        format!("{} {word}, {failed} failed, {inconclusive} inconclusive", pluralize(count, "run"));
    match &sweep.combinations[..] {
        [only] if only.values.is_empty() && only.overrides.is_empty() => {}
        [_] => counts += &format!(" with {}", label(sweep, 0)),
        _ => counts += " with each setting",
    }
    out.paragraph(counts);
    if sweep.stated_verdict().is_some()
        && let Some(rate) = failure_rate(sweep, 0).filter(|rate| rate.interval.is_ok())
    {
        let (percent, interval) = (value(rate.percent, "%"), rate.describe_interval());
        out.paragraph(format!("failure rate {percent}, 95 % confidence interval (CI) {interval}"));
    }
}

/// Returns the median of `metric` under `setting`, negated if necessary so that higher is
/// worse. A median that has no upper bound is the worst.
fn badness(metric: Option<&ComparedMetric>, setting: usize) -> Option<f64> {
    let median = metric?.spread(setting)?.median;
    Some(if metric?.better == Better::More { -median.low } else { median.high })
}

/// Returns the rank of each setting. Settings with more failed or inconclusive runs come first, and
/// then those with a worse median of `metric`.
fn setting_ranks(sweep: &Sweep, metric: Option<&ComparedMetric>) -> Vec<usize> {
    struct Score {
        setting: usize,
        failed: u64,
        inconclusive: u64,
        badness: f64,
    }

    let mut scores = Vec::new();
    for setting in 0..sweep.combinations.len() {
        let VerdictCounts { failed, inconclusive, .. } = tally(sweep, setting);
        let badness = badness(metric, setting).unwrap_or(f64::INFINITY);
        scores.push(Score { setting, failed, inconclusive, badness });
    }
    scores.sort_by(|a, b| {
        let by_verdicts = (b.failed, b.inconclusive).cmp(&(a.failed, a.inconclusive));
        by_verdicts.then(b.badness.total_cmp(&a.badness))
    });
    // `scores` maps ranks to settings. Invert that order.
    sorted_by_key(0..scores.len(), |&rank| scores[rank].setting)
}

/// Returns the best and the worst setting by `metric`, or the first setting if none has a median.
fn extreme_settings(sweep: &Sweep, metric: Option<&ComparedMetric>) -> [usize; 2] {
    let settings = 0..sweep.combinations.len();
    let mut medians =
        Vec::from_iter(settings.filter_map(|setting| Some((setting, badness(metric, setting)?))));
    medians.sort_by(|(_, a), (_, b)| a.total_cmp(b));
    [medians.first(), medians.last()].map(|extreme| extreme.map_or(0, |&(setting, _)| setting))
}

/// Appends the table that compares settings by their verdicts and by the medians of the first few of the
/// key metrics that differ. If there are too many settings, the table keeps the first, the best and the
/// worst by the first metric, those `mentioned` elsewhere, and then those with the lowest `ranks`.
fn comparison(
    out: &mut Document,
    report: &SweepReport<'_>,
    ranks: &[usize],
    mentioned: &[usize],
    limits: Limits,
) {
    let SweepReport { sweep, key, extras, .. } = report;
    let (mut metrics, mut same): (Vec<_>, Vec<_>) =
        key.iter().partition(|metric| differs_visibly(sweep, metric));
    let are_chosen = !extras.metrics.is_empty();
    metrics.truncate(if are_chosen { COMPARED_MAX } else { COMPARED_MAX.min(limits.metrics / 2) });
    same.truncate(limits.metrics / 2);
    let settings = Vec::from_iter(0..sweep.combinations.len());
    let extremes = extreme_settings(sweep, metrics.first().copied());
    let essential = unique_in_order([0].iter().chain(&extremes).chain(mentioned).copied());
    let rows_max = if settings.len() <= UNCUT_SETTINGS_MAX {
        settings.len()
    } else {
        limits.settings.max(essential.len())
    };
    let shown =
        select(&settings, rows_max, |setting| (!essential.contains(&setting), ranks[setting]));

    let table = SettingsTable { are_chosen, ..SettingsTable::new(sweep, &metrics, limits) };
    table.append_to(out, &shown);
    let omitted = settings.iter().filter(|setting| !shown.contains(setting));
    let failing = omitted.filter(|&&setting| has_verdict(sweep, setting, Verdict::Fail)).count();
    out.more(settings.len(), shown.len(), &format!(", of which {failing} had failures"));
    same_everywhere(out, sweep, "The same with every setting", &same);

    let paired = select(&shown, limits.settings / 3, |setting| (setting > 0, ranks[setting]));
    // The first setting alone would compare nothing.
    if paired.len() > 1
        && table.has_separate_intervals
        && let Some(metric) = metrics.first()
    {
        intervals(out, sweep, metric, &paired, limits);
    }
}

/// Returns whether any run of `setting` ended with `verdict`.
fn has_verdict(sweep: &Sweep, setting: usize, verdict: Verdict) -> bool {
    sweep.rows_of(setting).iter().any(|row| row.stated_verdict() == Some(verdict))
}

/// The table that has a row for each setting.
///
/// [`Document::table`] drops a column whose cells are all empty, which is how columns are hidden.
struct SettingsTable<'a> {
    sweep: &'a Sweep,
    /// The metrics that have a column, most important first.
    metrics: &'a [&'a ComparedMetric],
    /// Whether `--metric` has selected them, so that they stay in a narrow terminal.
    are_chosen: bool,
    limits: Limits,
    shows_rates: bool,
    shows_passed: bool,
    shows_done: bool,
    shows_inconclusive: bool,
    /// Whether the confidence intervals of the first metric are left to a table of their own.
    has_separate_intervals: bool,
}

impl<'a> SettingsTable<'a> {
    fn new(sweep: &'a Sweep, metrics: &'a [&'a ComparedMetric], limits: Limits) -> Self {
        let count = sweep.combinations.len();
        let occurs = |verdict| (0..count).any(|setting| has_verdict(sweep, setting, verdict));
        let shows_done = sweep.rows.iter().any(|row| row.stated_verdict().is_none());
        let has_separate_intervals = count <= PAIRED_SETTINGS_MAX && !limits.verbose;
        SettingsTable {
            sweep,
            metrics,
            are_chosen: false,
            limits,
            shows_rates: has_rate_intervals(sweep)
                && (has_separate_intervals || occurs(Verdict::Fail)),
            shows_passed: !shows_done || occurs(Verdict::Pass),
            shows_done,
            shows_inconclusive: occurs(Verdict::Inconclusive),
            has_separate_intervals,
        }
    }

    /// Starts a section with the rows of `settings`.
    fn append_to(&self, out: &mut Document, settings: &[usize]) {
        let title = if self.metrics.is_empty() {
            "runs by setting"
        } else {
            "runs and median metrics by setting"
        };
        let remark = "the failure rate is given as its 95 % confidence interval";
        out.section_with(title, if self.shows_rates { remark } else { "" });
        out.table(self.columns(), settings.iter().map(|&setting| self.row(setting)).collect());
    }

    fn columns(&self) -> Vec<Column> {
        let mut columns = Column::all(
            &["setting"],
            &["passed", "done", "failed", "failure rate", "inconclusive"],
        );
        if let [first, others @ ..] = self.metrics {
            columns.push(Column::number(&first.name));
            // A narrow terminal drops the last metric first, and the interval last.
            columns.push(Column::optional("95 % interval", u8::MAX));
            for (place, metric) in (1..).zip(others) {
                let priority = (!self.are_chosen).then_some(u8::MAX - place);
                columns.push(Column { priority, ..Column::number(&metric.name) });
            }
        }
        columns
    }

    /// Returns the cells of `setting`, in the order of [`Self::columns`].
    fn row(&self, setting: usize) -> Row {
        let sweep = self.sweep;
        let counts = tally(sweep, setting);
        let rate = self.shows_rates.then(|| describe_rate(failure_rate(sweep, setting)));
        let inconclusive = self.shows_inconclusive.then(|| grouped(counts.inconclusive));
        let mut cells = vec![
            if self.shows_passed { grouped(counts.passed) } else { String::new() },
            if self.shows_done { grouped(counts.done) } else { String::new() },
            grouped(counts.failed),
            rate.unwrap_or_default(),
            inconclusive.unwrap_or_default(),
        ];
        if let [first, others @ ..] = self.metrics {
            cells.push(describe_median(sweep, first, setting));
            cells.push(match first.spread(setting) {
                Some(spread) if spread.interval.is_ok() && !self.has_separate_intervals => {
                    first.describe_interval(&spread)
                }
                _ => String::new(),
            });
            cells.extend(others.iter().map(|metric| describe_median(sweep, metric, setting)));
        }
        row![setting_label(sweep, setting, self.limits)].and(cells)
    }
}

/// Formats the median of `metric` under `setting`, with what that median hides.
pub(super) fn describe_median(sweep: &Sweep, metric: &ComparedMetric, setting: usize) -> String {
    let Some(spread) = metric.spread(setting) else { return "not measured".to_string() };
    let mut notes = Vec::new();
    // A flawless median would hide a loss in fewer than half of the runs.
    if let Some(worst) = spread.worst
        && spread.median == metric.flawless()
        && worst != spread.median
    {
        notes.push(format!("worst {}", metric.describe_briefly(worst)));
    }
    let harmed = metric.values(setting).iter().filter(|value| value.high > 0.0).count() as u64;
    if metric.of_incidents && 0 < harmed && harmed < spread.n {
        notes.push(format!("{} above 0", pluralize(harmed, "run")));
    }
    notes.extend(metric.partial_coverage(sweep, setting));
    if spread.unfinished > 0 && spread.median.high.is_finite() {
        notes.push(format!("{} unfinished", grouped(spread.unfinished)));
    }
    let median = metric.describe(spread.median);
    if notes.is_empty() { median } else { format!("{median} ({})", notes.join(", ")) }
}

/// Returns whether the failure rate of any setting has a confidence interval.
fn has_rate_intervals(sweep: &Sweep) -> bool {
    let mut rates =
        (0..sweep.combinations.len()).filter_map(|setting| failure_rate(sweep, setting));
    sweep.stated_verdict().is_some() && rates.any(|rate| rate.interval.is_ok())
}

fn describe_rate(rate: Option<Rate>) -> String {
    rate.map_or("-".into(), Rate::describe_interval)
}

fn failure_rates(out: &mut Document, sweep: &Sweep, limits: Limits) {
    if sweep.combinations.len() < 2 || !has_rate_intervals(sweep) {
        return;
    }
    out.section_with("failure rates", "95 % confidence intervals (CI)");
    let row = |setting| {
        row![setting_label(sweep, setting, limits)].and(
            [failure_rate(sweep, setting), failure_rate_difference(sweep, setting)]
                .map(describe_rate),
        )
    };
    let rows = (0..sweep.combinations.len().min(limits.settings)).map(row).collect();
    out.table(Column::all(&["setting"], &["failure rate", "difference from the first"]), rows);
}

/// The failures of one expectation that have the same signature, under any setting.
struct FailureKind<'a> {
    /// The failures under the affected setting that has the lowest rank.
    example: &'a FailureGroup,
    /// The rank of that setting.
    rank: usize,
    /// The number of further settings that are affected.
    other_settings: u64,
}

/// Merges `groups` across the settings, and returns the kinds in the order of their first groups.
fn failure_kinds<'a>(groups: &'a [FailureGroup], ranks: &[usize]) -> Vec<FailureKind<'a>> {
    let mut kinds = Vec::new();
    let mut places = SortedMap::new();
    for group in groups {
        let rank = ranks[group.combination as usize];
        let place = *places.entry((&group.expectation, &group.signature)).or_insert(kinds.len());
        if place == kinds.len() {
            kinds.push(FailureKind { example: group, rank, other_settings: 0 });
            continue;
        }
        let kind = &mut kinds[place];
        kind.other_settings += 1;
        if rank < kind.rank {
            kind.example = group;
            kind.rank = rank;
        }
    }
    kinds
}

fn is_internal_error(group: &FailureGroup) -> bool {
    group.expectation == INTERNAL_EXPECTATION
}

/// Appends the kinds of failure. If there are too many, those of the settings with the lowest
/// `ranks` are kept, and each other expectation that has failed gets one line.
fn failures(
    out: &mut Document,
    sweep: &Sweep,
    groups: &[FailureGroup],
    ranks: &[usize],
    limits: Limits,
) {
    if groups.is_empty() {
        return;
    }
    let kinds = failure_kinds(groups, ranks);
    let shown = shown_failures(&kinds, limits);

    out.section("failures");
    let mut has_cause_command = false;
    for kind in &shown {
        let example = kind.example;
        let heading = failure_heading(sweep, kind, groups, limits);
        let reason = example.cause.as_ref().unwrap_or(&example.detail);
        out.item(row![Verdict::Fail, heading].with_notes(vec![reason.clone()]));
        let rerun = replay_command(sweep, example.combination as usize, example.first_seed);
        out.labelled("rerun", Text::code(rerun));
        // A summary shows the `why` command once, and a page for every kind.
        if !is_internal_error(example) && (limits.is_page || !has_cause_command) {
            out.labelled("cause", Text::code(why_command(sweep, example)));
            has_cause_command = true;
        }
    }
    let mut named = SortedSet::from_iter(shown.iter().map(|kind| &kind.example.expectation));
    let mut omitted = kinds.len() - shown.len();
    for kind in &kinds {
        if named.insert(&kind.example.expectation) {
            out.item(row![Verdict::Fail, failure_heading(sweep, kind, groups, limits)]);
            omitted -= 1;
        }
    }
    if omitted > 0 {
        out.paragraph(format!(
            "and {} of failure of these",
            pluralize(omitted as u64, "more kind")
        ));
    }
}

fn shown_failures<'a>(kinds: &'a [FailureKind<'a>], limits: Limits) -> Vec<&'a FailureKind<'a>> {
    select(&Vec::from_iter(kinds), most_failures(limits), |kind| {
        (!is_internal_error(kind.example), kind.rank)
    })
}

fn most_failures(limits: Limits) -> usize {
    if limits.is_page { limits.failures } else { limits.failures.min(FAILURES_MAX) }
}

/// Says how often a kind of failure occurs under the setting of its example, and under how many
/// other settings it occurs too.
fn failure_heading(
    sweep: &Sweep,
    kind: &FailureKind<'_>,
    groups: &[FailureGroup],
    limits: Limits,
) -> String {
    let example = kind.example;
    // Without a remark, the count would seem to contradict the table of settings.
    let has_other_causes = groups.iter().any(|other| {
        (other.combination, &other.expectation) == (example.combination, &example.expectation)
            && other.signature != example.signature
    });
    let mut text = String::new();
    if !sweep.axes.is_empty() {
        text += &format!("{}: ", setting_label(sweep, example.combination as usize, limits));
    }
    text += &format!(
        "{} · {} of {} ({}){}, first with seed {}",
        one_line(&example.expectation),
        grouped(example.count),
        pluralize(example.runs, "run"),
        value(example.share(), "%"),
        if has_other_causes { " for the reason below" } else { "" },
        example.first_seed
    );
    if kind.other_settings > 0 {
        let others = pluralize(kind.other_settings, "other setting");
        text += &format!(" · the same failure under {others}");
    }
    text
}

/// Lists the expectations that were inconclusive in every run of a setting, with the reasons.
fn always_inconclusive(out: &mut Document, sweep: &Sweep, limits: Limits) {
    let expectations = sweep.always_inconclusive();
    let most = most_failures(limits);
    out.section("inconclusive in every run");
    let mut named = SortedSet::new();
    let mut shown = 0;
    for (id, setting, why) in &expectations {
        if !named.insert(id) && shown >= most {
            continue;
        }
        shown += 1;
        let setting = setting.as_ref().map(|label| format!("{label}: ")).unwrap_or_default();
        out.item(
            row![mark(Verdict::Inconclusive), setting + &sweep.expectations[*id as usize]]
                .with_notes(vec![why.to_string()]),
        );
    }
    out.more(expectations.len(), shown, " under other settings");
}

/// Lists the expectations that only some run has to reach.
fn some_run(out: &mut Document, sweep: &Sweep, limits: Limits) {
    let lines = some_run_lines(sweep);
    let most = most_failures(limits);
    out.section("expected in some run");
    let mut named = SortedSet::new();
    let mut shown = 0;
    for line in &lines {
        let is_new_problem = line.verdict != Verdict::Pass && named.insert(line.expectation);
        if !is_new_problem && shown >= most {
            continue;
        }
        shown += 1;
        out.item(row![line.verdict, &line.title].with_notes(vec![line.detail.clone()]));
    }
    out.more(lines.len(), shown, "");
}
