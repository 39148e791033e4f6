//! The impact table, which shows the hosts that cannot reach a name after a change. The same table
//! is written to the terminal, the page, CSV and JSON.
//!
//! A *plan* is a setting of the sweep, and a *need* is a name that a host entry looks up. CSV and
//! JSON keep the order of the plans, and have a line for each affected need. Text for people lists
//! the worst plan first, and merges similar needs into one row (see [`rows`]).
//!
//! A result that is not conclusive must never read as "nothing breaks".

use super::certainty::{self, basis, gaps, settled_by};
use super::rows::{self, Cells, Row, affected_hosts, explanation, listed, root_cause, seconds};
use crate::document::{self, Column, Document, row};
use crate::format::{clock, grouped, pluralize, sorted_by_key, unique_in_order};
use crate::limits::Limits;
use crate::style::Paint;
use serde::Serialize;
use std::cmp::Reverse;
use winstorm_scenario::metrics::impact::{Impact, ImpactCause, ImpactKind, NameNeed, Unread};

/// The maximum number of host entries or names in one row on the terminal.
const LISTED_MAX: usize = 4;
const PAGE_LISTED_MAX: usize = 40;
/// The maximum number of host entries or names in one sentence of the short summary.
const NAMED_MAX: usize = 3;

/// The number of rows up to which the short summary gives the full cause of each.
const DETAILED_ROWS_MAX: usize = 3;

const LEGEND: &str = "Each plan lists its most urgent finding first. \"Starts\" is the time from the \
                      change to the first affected lookup; caches and leases can delay it. \"Lookup \
                      time\" is the slowest lookup after the change, with a lookup from before the \
                      change in parentheses. With several seeds, the worst result is shown. Only \
                      names that the scenario's hosts look up are checked.";

/// The impact of a change under each setting of a sweep, paired with the name of the setting. A
/// single run has one entry, with an empty name.
pub(crate) type Impacts = [(String, Impact)];

/// How a sentence refers to the affected hosts and names.
#[derive(Copy, Clone, PartialEq)]
enum Wording {
    /// The sentence only counts them, because rows with the details follow.
    Counts,
    /// The sentence stands alone, and also lists the first few.
    Names,
}

/// A row of the CSV and JSON output, for one host entry and one name. Times are in seconds, and
/// instants are relative to the change.
#[derive(Serialize)]
pub(crate) struct ImpactLine {
    plan: String,
    effect: ImpactKind,
    name: String,
    hosts: String,
    host_count: u64,
    first_s: Option<f64>,
    last_s: Option<f64>,
    lookup_after_s: Option<f64>,
    lookup_before_s: Option<f64>,
    cause: String,
    /// `observed`, `configuration` or `guessed`.
    basis: &'static str,
    /// The source in which the lookup was observed.
    #[serde(skip_serializing_if = "Option::is_none")]
    observed_in: Option<String>,
    uncertain: bool,
    /// The worst other effect that the change has if a guess is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_effect: Option<ImpactKind>,
    /// The alternative that gives `other_effect`.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_if: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    settled_by: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_estimated: bool,
    /// The investigated cause, as data.
    #[serde(skip_serializing_if = "Option::is_none")]
    root_cause: Option<ImpactCause>,
}

/// Returns the rows of the impact table for CSV and JSON output. The rows are grouped by setting,
/// and each group starts with its most urgent row.
pub(crate) fn lines(plans: &Impacts) -> Vec<ImpactLine> {
    let mut lines = Vec::new();
    for (plan, impact) in plans {
        let since = |at: u64| seconds(at.saturating_sub(impact.since_ns));
        for (effect, needs) in impact.findings() {
            lines.extend(needs.into_iter().map(|need| ImpactLine {
                plan: plan.clone(),
                effect,
                is_estimated: impact.is_estimated,
                name: need.name.clone(),
                hosts: affected_hosts(need),
                host_count: need.hosts(),
                first_s: need.worst.as_ref().map(|harm| since(harm.first_ns)),
                last_s: need.worst.as_ref().map(|harm| since(harm.last_ns)),
                lookup_after_s: need.after.took_ns.map(seconds),
                lookup_before_s: need.before.took_ns.map(seconds),
                cause: explanation(effect, &[need], false) + &root_cause(&[need]),
                basis: basis(need),
                observed_in: certainty::observed_in(need).map(String::from),
                uncertain: !need.uncertain.is_empty(),
                other_effect: need.uncertain.first().map(|doubt| doubt.other),
                other_if: need.uncertain.first().map(|doubt| doubt.condition.clone()),
                settled_by: settled_by(need),
                root_cause: need.cause().cloned(),
            }));
        }
    }
    lines
}

/// The result of one setting as a whole, for JSON output.
#[derive(Serialize)]
pub(crate) struct ImpactSummary {
    plan: String,
    summary: String,
    conclusive: bool,
    healthy_before: bool,
    unread: Vec<Unread>,
    caveats: Vec<String>,
}

/// Returns the result of each setting as a whole.
pub(crate) fn summaries(plans: &Impacts) -> Vec<ImpactSummary> {
    let summary = |(plan, impact): &(String, Impact)| ImpactSummary {
        plan: plan.clone(),
        summary: qualified_outcome(impact, Wording::Names),
        conclusive: impact.is_conclusive(),
        healthy_before: impact.health.is_good(),
        unread: impact.unread.clone(),
        caveats: impact.caveats.clone(),
    };
    plans.iter().map(summary).collect()
}

/// Returns the header and all rows as text cells.
pub(crate) fn cells(plans: &Impacts) -> Vec<[String; 16]> {
    // Each column is looked up by name in the serialized `ImpactLine`. A name that matches no field
    // gives empty cells.
    let head = [
        "plan",
        "effect",
        "name",
        "hosts",
        "host_count",
        "first_s",
        "last_s",
        "lookup_after_s",
        "lookup_before_s",
        "cause",
        "basis",
        "observed_in",
        "uncertain",
        "other_effect",
        "other_if",
        "settled_by",
    ];
    let rows = lines(plans).into_iter().map(|line| {
        let line = serde_json::json!(line);
        head.map(|column| match &line[column] {
            serde_json::Value::Number(number) => number.to_string(),
            serde_json::Value::Bool(flag) => flag.to_string(),
            other => other.as_str().unwrap_or_default().into(),
        })
    });
    [head.map(String::from)].into_iter().chain(rows).collect()
}

/// Returns the row of one setting in the table that compares the settings.
fn overview((plan, impact): &(String, Impact)) -> [String; 4] {
    let figure = |n: u64| match n {
        _ if impact.lookups == 0 => "inconclusive".into(),
        0 if !impact.is_conclusive() => "0 (inconclusive)".into(),
        _ => grouped(n),
    };
    let names = impact.names_lost() as u64;
    [
        plan.clone() + estimate_mark(impact),
        figure(impact.cut_off),
        figure(names),
        figure(impact.slowed),
    ]
}

/// Summarizes an impact in a sentence.
fn outcome(impact: &Impact, wording: Wording) -> String {
    if impact.lookups == 0 {
        return "INCONCLUSIVE: no lookup tested the change".into();
    }
    let outcome = Outcome { impact, findings: impact.findings(), wording };
    outcome.main_clause() + &outcome.further_clauses()
}

/// The data from which [`outcome`] builds its sentence.
struct Outcome<'a> {
    impact: &'a Impact,
    findings: Vec<(ImpactKind, Vec<&'a NameNeed>)>,
    wording: Wording,
}

impl Outcome<'_> {
    /// States how many hosts lose names or are slowed, or that none is.
    fn main_clause(&self) -> String {
        const LOST: &[ImpactKind] = &[ImpactKind::NotFound, ImpactKind::Elsewhere];
        const SLOWED: &[ImpactKind] = &[ImpactKind::Interrupted, ImpactKind::Slower];

        let impact = self.impact;
        if impact.cut_off == 0 {
            let lookups = pluralize(impact.lookups, "lookup");
            return if impact.slowed > 0 {
                format!("{} slowed or interrupted", self.describe_hosts(impact.slowed, SLOWED))
            } else if impact.is_conclusive() {
                format!("nothing breaks in {lookups}")
            } else {
                format!("inconclusive: no new failure in {lookups}")
            };
        }

        let verb = if impact.cut_off == 1 { "loses" } else { "lose" };
        let count = impact.names_lost() as u64;
        let some = if count > 1 && !self.is_one_host(LOST) { "some of " } else { "" };
        let names = self.with_list(format!("{some}{}", pluralize(count, "name")), self.names(LOST));
        let mut text = format!("{} {verb} {names}", self.describe_hosts(impact.cut_off, LOST));
        if impact.slowed > 0 {
            let up_to = if impact.is_combined { "up to " } else { "" };
            text += &format!("; {up_to}{} more slowed or interrupted", grouped(impact.slowed));
        }
        text
    }

    /// Counts the names with other effects, in clauses that each start with a semicolon.
    fn further_clauses(&self) -> String {
        // A name that never resolved has the effect "slower" under a plan that delays the failure.
        let failing = self.impact.needs.iter().filter(|need| {
            need.harm() == Some(ImpactKind::FailedBefore) || need.before.always_failed()
        });
        let misdirected = if self.wording == Wording::Names {
            self.names(&[ImpactKind::Elsewhere]).len()
        } else {
            0
        };

        let mut text = String::new();
        for (count, effect) in [
            (misdirected, "misdirected"),
            (unique_in_order(failing.map(|need| &need.name)).len(), "already failing"),
            (self.names(&[ImpactKind::NotAsked]).len(), "untested"),
        ] {
            if count > 0 {
                text += &format!("; {} {effect}", pluralize(count as u64, "name"));
            }
        }
        text
    }

    /// Describes the `count` hosts that suffer one of the effects `kinds`.
    fn describe_hosts(&self, count: u64, kinds: &[ImpactKind]) -> String {
        let count = pluralize(count, "host");
        let mut hosts = self.hosts(kinds);
        if !self.impact.is_combined || self.is_one_host(kinds) {
            return self.with_list(count, hosts);
        }
        // Over several runs, the count is the maximum of one run, whereas the list has the hosts of
        // all runs.
        if self.wording == Wording::Counts || hosts.is_empty() {
            return format!("up to {count} per run");
        }
        hosts.truncate(NAMED_MAX);
        format!("up to {count} per run (such as {})", hosts.join(", "))
    }

    fn with_list(&self, text: String, items: Vec<String>) -> String {
        if self.wording == Wording::Names && !items.is_empty() {
            format!("{text} ({})", listed(items, NAMED_MAX))
        } else {
            text
        }
    }

    fn needs(&self, kinds: &[ImpactKind]) -> Vec<&NameNeed> {
        let findings = self.findings.iter().filter(|(kind, _)| kinds.contains(kind));
        findings.flat_map(|(_, needs)| needs).copied().collect()
    }

    fn names(&self, kinds: &[ImpactKind]) -> Vec<String> {
        unique_in_order(self.needs(kinds).iter().map(|need| need.name.clone()))
    }

    fn hosts(&self, kinds: &[ImpactKind]) -> Vec<String> {
        let largest_first = sorted_by_key(self.needs(kinds), |need| Reverse(need.hosts()));
        unique_in_order(largest_first.into_iter().map(affected_hosts))
    }

    fn is_one_host(&self, kinds: &[ImpactKind]) -> bool {
        self.hosts(kinds).len() == 1 && self.needs(kinds).iter().all(|need| need.hosts() == 1)
    }
}

/// Returns the [`outcome`], followed by what is uncertain about it.
fn qualified_outcome(impact: &Impact, wording: Wording) -> String {
    let outcome = outcome(impact, wording);
    if impact.lookups == 0 { outcome } else { outcome + &gaps(impact) + estimate_mark(impact) }
}

fn estimate_mark(impact: &Impact) -> &'static str {
    if impact.is_estimated { " (estimated)" } else { "" }
}

/// Returns the settings in the order in which the terminal and the page list them.
fn worst_first(plans: &Impacts) -> Vec<(String, Impact)> {
    sorted_by_key(plans.iter().cloned(), |(_, impact)| {
        Reverse((
            impact.cut_off,
            impact.names_lost(),
            impact.names_uncertain(),
            impact.slowed,
            impact.lookups == 0,
        ))
    })
}

/// Appends a warning if the network is unhealthy before the change. It belongs at the top of a
/// summary, because it puts everything else in doubt.
pub(crate) fn health(out: &mut Document, plans: &Impacts) {
    if let Some(warning) = certainty::ill_health(plans) {
        out.paragraph(Paint::Open.text(warning));
    }
}

/// Appends the impact of each setting, and the caveats, to the report on a run or sweep.
pub(crate) fn sections(out: &mut Document, plans: &Impacts, limits: Limits) {
    let plans = &worst_first(plans);
    let Some((_, first)) = plans.first() else { return };
    let mut title = "what breaks".to_string();
    if plans.iter().all(|(_, impact)| impact.since_ns == first.since_ns) {
        title += &format!(" after {}", clock(seconds(first.since_ns)));
    }
    out.section(&(title + if plans.len() > 1 { ", worst plan first" } else { "" }));
    if limits.verbose {
        tables(out, plans, limits);
    } else {
        sentences(out, plans, limits);
    }
    out.gap();
    for caveat in certainty::warnings(plans) {
        out.paragraph(Paint::Open.text(caveat));
    }
}

/// Appends a sentence for each setting, and one for each of its most urgent findings.
fn sentences(out: &mut Document, plans: &Impacts, limits: Limits) {
    // The result of a single setting always has a row for each effect.
    let has_rows = limits.findings > 0 || plans.len() == 1;
    for (plan, impact) in plans.iter().take(limits.settings) {
        // The column of plans is absent from a single run, whose plan has no name.
        let label =
            |text: &str| document::Row::new((!plan.is_empty()).then(|| Paint::Strong.text(text)));
        let sentence = if plans.len() == 1 {
            qualified_outcome(impact, Wording::Counts)
        } else {
            outcome(impact, if has_rows { Wording::Counts } else { Wording::Names })
        };
        out.item(label(plan).and([sentence]));
        if !has_rows {
            continue;
        }

        let rows = short_summary_rows(impact);
        let (rows, rest) = rows::shown(&rows, limits.findings, NAMED_MAX);
        for Row { cells: Cells { effect, names, hosts, cause, .. }, .. } in rows {
            out.item(label("").and(["-", &format!("{names} {effect} for {hosts}: {cause}")]));
        }
        if let Some(rest) = rest {
            out.item(label("").and(["", &rest]));
        }
    }
    out.more(plans.len(), limits.settings, " with no greater impact");
    if plans.len() > 1
        && let Some(line) = certainty::of_all_settings(plans)
    {
        out.paragraph(Paint::Open.text(line));
    }
}

/// Returns detailed rows if there are only a few, and brief rows otherwise.
fn short_summary_rows(impact: &Impact) -> Vec<Row> {
    let detailed = rows::all(impact, NAMED_MAX, false);
    if detailed.len() <= DETAILED_ROWS_MAX { detailed } else { rows::all(impact, NAMED_MAX, true) }
}

/// Appends an overview if there are several settings, and a table of findings for each setting.
fn tables(out: &mut Document, plans: &Impacts, limits: Limits) {
    if plans.len() > 1 {
        let columns = Column::all(
            &["plan"],
            &["hosts that lose names", "names lost", "hosts slowed or interrupted"],
        );
        out.table(columns, plans.iter().map(overview).map(document::Row::new).collect());
    }

    let listed_max = if limits.is_page { PAGE_LISTED_MAX } else { LISTED_MAX };
    let mut reported = Vec::new();
    for (plan, impact) in plans {
        out.gap();
        let plan = if plan.is_empty() { String::new() } else { format!("{plan}, ") };
        out.paragraph(Paint::Strong.text(format!(
            "{plan}after {}: {}",
            clock(seconds(impact.since_ns)),
            qualified_outcome(impact, Wording::Counts)
        )));

        // Report a failure that predates the change only once, since no plan caused it.
        let mut rows = rows::all(impact, listed_max, false);
        rows.retain(|row| earlier_failure_key(row).is_none_or(|key| !reported.contains(&key)));
        let (shown, _) = rows::shown(&rows, limits.findings, listed_max);
        reported.extend(shown.iter().copied().filter_map(earlier_failure_key));
        findings_table(out, &shown);
        out.more(rows.len(), shown.len(), " in impact.csv");
    }
    if plans.iter().any(|(_, impact)| !impact.needs.is_empty()) {
        out.gap();
        out.paragraph(Paint::Dim.text(LEGEND));
    }
}

/// Returns a key that identifies `row` across plans, if the row is a failure that predates the
/// change.
fn earlier_failure_key(row: &Row) -> Option<String> {
    let Cells { names, hosts, .. } = &row.cells;
    (row.kind == ImpactKind::FailedBefore).then(|| format!("{names}{hosts}"))
}

fn findings_table(out: &mut Document, findings: &[&Row]) {
    let mut table = Vec::new();
    for Row { kind, cells, .. } in findings {
        let Cells { effect, names, hosts, starts, lookup_time, cause } = cells;
        let paint = match kind {
            ImpactKind::NotFound | ImpactKind::Elsewhere => Paint::Bad,
            ImpactKind::FailedBefore => Paint::Dim,
            _ => Paint::Open,
        };
        let row = row![paint.text(effect), names, hosts, starts, lookup_time];
        table.push(row.with_notes(vec![cause.clone()]));
    }
    let columns = Column::all(&["effect", "name", "hosts", "starts", "lookup time (before)"], &[]);
    out.table(columns, table);
}
