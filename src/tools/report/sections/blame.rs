//! Words what the reruns without each fault have shown. The run's account has decided all of it.

use super::wording::{fault_time, maximum, time};
use crate::document::{Document, Text, row};
use crate::format::{duration, grouped, metric_title_in, unique_in_order, value};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::text::one_line;
use winstorm_results::command::command;
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::lookups::{FAILED, SLOW};
use winstorm_scenario::metrics::losses::STALE_ANSWERS;
use winstorm_scenario::metrics::{Amount, Explanation, FaultSpan, HarmKind, Relief, RunResult};

/// The maximum number of kinds of harm that are named for one fault.
const CHARGES_MAX: usize = 5;

/// A figure in the row of a fault.
pub(crate) struct FaultFigure {
    pub text: String,
    /// The name of a metric, if `text` says no more than its largest value.
    pub metric: Option<String>,
}

/// Describes the harm with which the fault `name` is charged, the worst first. The recoveries from that
/// fault are left out, because they are measured and listed in any case.
pub(crate) fn charges(result: &RunResult, name: &str) -> Vec<FaultFigure> {
    let is_own_recovery = |incident: &&Incident| {
        result
            .measured
            .recoveries
            .iter()
            .any(|own| own.fault == name && own.metric.name == incident.title)
    };
    let all = Vec::from_iter(result.account.charged_to(name).filter(|own| !is_own_recovery(own)));
    let mut lines = Vec::new();
    let kinds = unique_in_order(all.iter().map(|own| (&own.title, partners(own, name))));
    for kind in kinds.iter().take(CHARGES_MAX) {
        let is_alike = |own: &&&Incident| (&own.title, partners(own, name)) == *kind;
        let alike = Vec::from_iter(all.iter().filter(is_alike));
        let mut shown = (*alike[0]).clone();
        let mut times = String::new();
        if let Amount::Count(_) = shown.amount {
            alike[1..].iter().for_each(|other| shown.add(other));
        } else if let count @ 2.. = alike.iter().map(|own| own.times).sum() {
            times = format!("{} times, longest ", grouped(count));
        }
        let title = match shown.kind {
            HarmKind::Figure => metric_title_in(result, &shown.title),
            _ => one_line(&shown.title).to_string(),
        };
        let value = format!("{}{}", size(&shown), remark(&shown, name));
        // The logs of lookups name no metric, but have the title of the one that counts them.
        let lookups = [FAILED, STALE_ANSWERS, SLOW].into_iter().find(|own| own.title == title);
        let metric = shown.metric.or(lookups.map(|own| own.name.into()));
        let metric =
            metric.filter(|own| result.metric(own).is_some_and(|own| maximum(own) == value));
        lines.push(FaultFigure { text: format!("{title}: {times}{value}"), metric });
    }
    if kinds.len() > CHARGES_MAX {
        let text = format!("Other kinds of harm: {}", kinds.len() - CHARGES_MAX);
        lines.push(FaultFigure { text, metric: None });
    }
    lines
}

/// Describes the changes that steps made at the time `at`, in seconds, and that were lost.
pub(crate) fn lost_edits(result: &RunResult, at: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for log in &result.measured.harm {
        let mut count = 0;
        for loss in &log.lost_changes {
            let made_at = *loss.made.start();
            // A change that only a fault has undone is listed with that fault.
            let is_charged = |incident: &Incident| {
                incident.title == log.title
                    && incident.window.contains(&loss.at)
                    && incident.is_charged()
            };
            if made_at == *loss.made.end()
                && made_at.as_secs_f64() == at
                && (loss.is_undone_edit || !result.account.incidents.iter().any(is_charged))
            {
                count += loss.count;
            }
        }
        if count > 0 {
            lines.push(format!("{}: {}", metric_title_in(result, &log.title), grouped(count)));
        }
    }
    lines
}

/// Returns the other faults of each set in which `incident` has the fault `name`, as phrases.
fn partners(incident: &Incident, name: &str) -> Vec<String> {
    let others = |set: &Relief| all_of(set.without.iter().filter(|own| *own != name));
    incident.sets_with(name).map(others).collect()
}

/// Returns what reruns say about the part of the fault `name` in `incident`, with a leading space. Returns
/// nothing if the harm goes without the fault, or if there were no reruns.
pub(crate) fn remark(incident: &Incident, name: &str) -> String {
    let Some(blame) = &incident.blame else { return String::new() };
    match Vec::from_iter(incident.sets_with(name))[..] {
        [] if blame.helpful.iter().any(|own| own == name) => " (more without this fault)".into(),
        [] => " (about the same without this fault)".into(),
        [set] if set.without.len() == 1 && set.rest.is_zero() => String::new(),
        [set] if set.without.len() == 1 => format!(" ({} without this fault)", amount(set.rest)),
        _ => format!(" (less only if {} is removed too)", partners(incident, name).join(" or ")),
    }
}

/// Returns the remark that a figure, whose incident this is, is as large without the faults, if it is.
pub(crate) fn without_faults(result: &RunResult, incident: &Incident) -> Option<String> {
    let blame = incident.blame.as_ref().filter(|blame| blame.needed.is_empty())?;
    let first = result.faults.first().filter(|first| first.from <= incident.end())?;
    Some(if !blame.helpful.is_empty() {
        let each = Vec::from_iter(blame.helpful.iter().map(|name| all_of([name])));
        format!("more without {}", each.join(" or "))
    } else if result.faults.iter().all(|fault| fault.name == first.name) {
        "about the same without the fault".into()
    } else {
        "about the same without the faults".into()
    })
}

/// Appends a statement if some harm that followed a fault has no blame, and a command that may find it.
pub(crate) fn omission(out: &mut Document, result: &RunResult) {
    let Some(first) = result.faults.first().filter(|_| result.impact.is_none()) else { return };
    let incidents = &result.account.incidents;
    let mut open = incidents.iter().filter(|own| own.blame.is_none() && first.from <= own.end());
    if open.clone().next().is_none() {
        return;
    }
    let rest = if incidents.iter().any(Incident::is_charged) { " for all harm" } else { "" };
    out.paragraph(format!(
        "Blame was not worked out{rest}; that takes a rerun without each fault."
    ));
    if result.occurrences_by_fault().len() <= 4
        && let Some(metric) = open.find_map(|own| own.metric.as_ref())
    {
        let seed = ["--seed", &result.seed.to_string()];
        let why = command("why", &result.scenario, seed, &result.overrides, None);
        out.labelled("blame", Text::code(format!("{why} --metric {metric}")));
    }
}

/// Appends the faults and steps that the failure of `why` needed, each with the outcome without it.
pub(crate) fn needed(out: &mut Document, result: &RunResult, why: &Explanation) {
    let Some(incident) = &why.incident else { return };
    let mut rows = Vec::new();
    let needed = incident.blame.iter().flat_map(|blame| &blame.needed);
    for name in incident.blame.iter().flat_map(|blame| blame.charged()) {
        let occurrences = result.faults.iter().filter(|own| own.name == name);
        let fault = whole_fault(occurrences.clone());
        let alone = needed.clone().find(|set| set.without == [name]);
        let mut what = if fault.has_default_name {
            fault.description.clone()
        } else {
            format!("{name}: {}", fault.description)
        };
        if let count @ 2.. = occurrences.count() {
            what += &format!(", {} times", grouped(count as u64));
        }
        let notes = Vec::from_iter(alone.map(|set| outcome(incident, set)));
        rows.push((fault.from, row![fault_time(&fault, result), what].with_notes(notes)));
    }
    for (step, relief) in &why.needed_steps {
        let row = row![time(step.at.as_secs_f64()), &step.description];
        rows.push((step.at, row.with_notes(vec![outcome(incident, relief)])));
    }
    winstorm_base::sort_by_key(&mut rows, |&(at, _)| at);
    out.list(rows.into_iter().map(|(_, row)| row).collect());
    if let Some(statement) = statement(result, incident) {
        out.paragraph(statement);
    }
}

/// Says what becomes of `incident` without a fault or step that it needed.
fn outcome(incident: &Incident, &Relief { rest, still_fails, .. }: &Relief) -> String {
    let change = format!("{} instead of {}", amount(rest), size(incident));
    let outcome = match (incident.kind, rest) {
        (HarmKind::Failure, _) if rest.is_zero() => {
            "Without it, this failure does not occur".into()
        }
        (HarmKind::Failure, Amount::Time(_)) => format!("Without it, the violation lasts {change}"),
        (HarmKind::Failure, _) => format!("Without it, {change} lookups count against the limit"),
        _ if rest.is_zero() => "Without it, there is no such harm".into(),
        _ => format!("Without it: {change}"),
    };
    match still_fails {
        true if rest.is_zero() => format!("{outcome}, but the check fails at another time."),
        true => format!("{outcome}, which is still too much."),
        false => format!("{outcome}."),
    }
}

/// Returns the faults and steps that the failure of `why` needed, in a few sentences.
pub(crate) fn needed_briefly(result: &RunResult, why: &Explanation) -> Option<String> {
    let incident = why.incident.as_ref()?;
    let sets = incident.blame.iter().flat_map(|blame| &blame.needed);
    let faults = sets.filter(|set| set.without.len() == 1);
    let steps = why.needed_steps.iter().map(|(step, _)| step.at);
    let all = faults.map(|set| format!("the fault {}", all_of(&set.without)));
    let steps = steps.map(|at| format!("the step at {}", crate::format::clock(at.as_secs_f64())));
    let list = abbreviate_list(all.chain(steps));
    let needed = (!list.is_empty()).then(|| format!("It needed {list}."));
    needed.into_iter().chain(statement(result, incident)).reduce(|a, b| format!("{a} {b}"))
}

/// Returns the `occurrences` of one fault as one span. There must be at least one.
pub(crate) fn whole_fault<'a>(mut occurrences: impl Iterator<Item = &'a FaultSpan>) -> FaultSpan {
    let mut fault = occurrences.next().expect("a fault has an occurrence").clone();
    for other in occurrences {
        fault.until = fault.until.max(other.until);
        fault.had_no_effect &= other.had_no_effect;
        if other.hit != fault.hit {
            fault.hit.clear();
        }
    }
    fault
}

/// Says what there is to know about the faults before `incident`, unless single ones were needed.
fn statement(result: &RunResult, incident: &Incident) -> Option<String> {
    let first = result.faults.first()?;
    let Some(blame) = &incident.blame else {
        return Some("Blame was not worked out, because the reruns would take long.".into());
    };
    match &blame.needed[..] {
        [] if incident.horizon() < first.from => Some("It came before the first fault.".into()),
        // An expectation may presuppose a fault, as that of a failover does.
        [] if incident.kind == HarmKind::Failure => Some(
            "No fault is charged: the check also fails without the faults, perhaps for another reason."
                .into(),
        ),
        [] => {
            let harm = without_faults(result, incident)?;
            Some(if blame.helpful.is_empty() {
                format!("No fault was needed: the harm is {harm}.")
            } else {
                format!("No fault is charged: the harm is {harm}. No other fault was needed.")
            })
        }
        [set, ..] if set.without.len() == 1 => None,
        sets => {
            let sets = Vec::from_iter(sets.iter().map(|set| all_of(&set.without)));
            Some(format!(
                "No single fault was needed: it takes the removal of {}.",
                sets.join(", or of ")
            ))
        }
    }
}

/// Formats the amount of `incident`, as a lower bound if the run ended first.
fn size(incident: &Incident) -> String {
    match incident.amount {
        Amount::Time(_) if incident.period.1.is_none() => {
            format!("until the end (at least {})", amount(incident.amount))
        }
        own => amount(own),
    }
}

fn amount(amount: Amount) -> String {
    match amount {
        Amount::Time(time) => duration(time.as_secs_f64()),
        Amount::Count(count) => grouped(count),
        Amount::Share(ppm) => format!("a shortfall of {}", value(ppm as f64 / 1e4, "%")),
    }
}

/// Returns a phrase such as `` `a` and `b` ``.
fn all_of<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    Vec::from_iter(names.into_iter().map(|name| format!("`{name}`"))).join(" and ")
}
