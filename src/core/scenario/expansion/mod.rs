//! Formats an expanded plan for people: how the program understood the file, with every relevant
//! default.
//!
//! Sections appear in the order in which a network is usually drawn: topology, hosts, actions,
//! expectations. Columns are aligned within a section, and lines are wrapped at column [`WIDTH`]
//! where possible. The text depends only on the plan.
//!
//! [`explain`] lists the sections. The other functions turn parts of the plan into rows of cells,
//! and only `section` lays them out. All rows of a section must have the same number of cells, and
//! only the last cell may contain line breaks.

mod hosts;
mod programs;

use crate::metrics::EquipmentPlace;
use crate::plan::expectation::{ExpectKind, ExpectPlan, Moment, Period};
use crate::plan::fault::{FaultPlan, FaultSchedule};
use crate::plan::scenario_plan::Plan;
use crate::plan::swarm::{FaultFamily, SwarmPlan};
use crate::plan::workload::ProbePlan;
use crate::plugin::setup::{Cells, ExplainSections};
use crate::wording::amounts;
use crate::wording::amounts::{clock, drawn, odds, plural, size, time};
use crate::wording::describer::Describer;
use crate::world::failure_domain::FailureDomainKind;
use crate::world::types::{BundleRef, KbPlan, VaryPlan, VaryValue};
use crate::world::world_plan::{LinkPlan, RouterPlan};
pub use hosts::{changes, host_row};
use std::fmt::Write;
use winstorm_base::{SimTime, sort_by_key};
use winstorm_language::values::BANDWIDTHS;
use winstorm_sim::net::{MediumConfig, SubnetId};
use winstorm_wire::CodePage;

/// Lines are wrapped to this width.
const WIDTH: usize = 100;
/// The minimum width of the last column, however wide the preceding ones are.
const LAST_COLUMN_WIDTH_MIN: usize = 30;

/// Returns the description of `plan` that `winstorm check --expand` prints.
pub fn explain(plan: &Plan) -> String {
    let mut out = String::new();
    let describer = Describer { plan };
    let _ = writeln!(out, "{}", plan.title);
    let hosts = plural(plan.host_count(), "host");
    let _ = writeln!(out, "{} of simulated time, {hosts}, seed {}", plan.duration, plan.seed);
    let from_plugins = plugin_sections(plan);
    if plan.code_page != CodePage::DEFAULT || from_plugins.needs_code_page {
        let _ = writeln!(out, "names in code page {}", plan.code_page.number());
    }
    section(&mut out, "reproduced failure", plan.kb.iter().flat_map(failure));
    section(&mut out, "subnets", subnets(plan));
    section(&mut out, "routers", plan.routers.iter().map(|router| router_row(plan, router)));
    section(&mut out, "links", plan.links.iter().map(|link| link_row(plan, link)));
    for (title, rows) in from_plugins.before_hosts {
        section(&mut out, title, rows);
    }
    section(&mut out, "hosts", hosts::groups(plan, from_plugins.host_lines));
    section(&mut out, "failure domains", failure_domains(plan));
    section(&mut out, "sites", sites(plan));
    section(&mut out, "services", programs::services(&describer));
    for (title, rows) in from_plugins.after_hosts {
        section(&mut out, title, rows);
    }
    section(&mut out, "workloads", workloads(plan));
    section(&mut out, "faults", plan.faults.iter().map(fault_row));
    section(&mut out, "swarm", plan.swarm.iter().flat_map(swarm));
    section(&mut out, "services", installed_services(plan));
    section(&mut out, "steps", steps(plan));
    section(&mut out, "bundles", bundles(plan));
    section(&mut out, "probes", plan.probes.iter().map(probe_row));
    section(&mut out, "expectations", plan.expects.iter().map(|expect| expect_row(plan, expect)));
    section(&mut out, "values varied by a sweep", plan.vary.iter().map(vary_row));
    out
}

/// Collects the text that the plugins contribute, with names decoded in the plan's code page.
fn plugin_sections(plan: &Plan) -> ExplainSections {
    let mut text = ExplainSections::default();
    for setup in plan.plugins.setups() {
        setup.explain(plan, &mut text);
    }
    let sections = text.before_hosts.iter_mut().chain(&mut text.after_hosts);
    let rows = sections.flat_map(|(_, rows)| rows).chain(text.host_lines.values_mut());
    for cell in rows.flatten() {
        plan.code_page.decode_escapes(cell);
    }
    text
}

fn failure_domains(plan: &Plan) -> impl Iterator<Item = Cells> {
    let domains = plan.failure_domains.iter();
    domains.filter(|domain| domain.kind != FailureDomainKind::Site).map(move |domain| {
        let name = format!("{} {}", domain.kind.noun(), domain.name);
        vec![name, Describer { plan }.hosts(domain.hosts)]
    })
}

/// Returns a row for each kind of part in each site.
fn sites(plan: &Plan) -> Vec<Cells> {
    let equipment = plan.equipment();
    let mut rows = Vec::new();
    for site in &plan.sites {
        let mut title = site.name.clone();
        let mut add = |kind: &str, names: Vec<&str>| {
            if !names.is_empty() {
                rows.push(vec![
                    std::mem::take(&mut title),
                    format!("{kind}: {}", names.join(", ")),
                ]);
            }
        };
        if !site.hosts.is_empty() {
            add("hosts", vec![&Describer { plan }.hosts(&site.hosts)]);
        }
        add("subnets", site.subnets.iter().map(|id| &*plan.subnets[id.index()].name).collect());
        let stretched = plan.subnets.iter().filter(|subnet| subnet.is_stretched_to(site));
        add("stretched subnets", stretched.map(|subnet| &*subnet.name).collect());
        add("routers", site.routers.iter().map(|id| &*plan.routers[id.index()].name).collect());
        add("ends of links", site.links.iter().map(|id| &*plan.links[id.index()].name).collect());
        let here = EquipmentPlace::Site(site.name.clone());
        for item in equipment.iter().filter(|item| item.place == here) {
            add(item.kind, vec![&item.name]);
        }
    }
    rows
}

fn workloads(plan: &Plan) -> impl Iterator<Item = Cells> {
    plan.workloads
        .iter()
        .map(|entry| action_row(&entry.name, &entry.workload.description, &entry.background))
}

fn installed_services(plan: &Plan) -> impl Iterator<Item = Cells> {
    plan.installed.iter().map(move |service| {
        vec![Describer { plan }.hosts(&service.hosts), service.what.description.clone()]
    })
}

/// Returns the rows of the steps in order of time. A step with a trigger is listed at the time at
/// which it begins to wait.
fn steps(plan: &Plan) -> impl Iterator<Item = Cells> {
    let mut steps: Vec<_> = plan.steps.iter().collect();
    sort_by_key(&mut steps, |step| step.at);
    steps.into_iter().map(|step| {
        let mut when = times_of(step.schedule());
        let mut text = step.action.description.clone();
        if let Some((trigger, _)) = &step.trigger {
            when = format!("from {when}");
            text = format!("{text}, {}", trigger.describe());
        }
        action_row(&when, &text, &step.background)
    })
}

fn bundles(plan: &Plan) -> impl Iterator<Item = Cells> {
    (0..).map(BundleRef).zip(&plan.bundles).map(move |(id, bundle)| {
        action_row(&bundle.label, &plan.parts_of(id).join("; "), &bundle.background)
    })
}

fn probe_row(probe: &ProbePlan) -> Cells {
    vec![probe.name.clone(), format!("every {}: {}", time(probe.every), probe.probe.description)]
}

fn swarm(swarm: &SwarmPlan) -> Vec<Cells> {
    let beyond = if swarm.withholds {
        "further faults are skipped"
    } else {
        "only safety properties are checked"
    };
    let family = |family: &FaultFamily| {
        vec![family.name.clone(), format!("enabled in {} of the seeds", odds(family.odds))]
    };
    let mut rows = Vec::from_iter(swarm.families.iter().map(family));
    for budget in &swarm.budgets {
        rows.push(vec![
            "budget".into(),
            format!("{}; beyond this budget, {beyond}", budget.description),
        ]);
    }
    rows.push(vec!["healing".into(), format!("starts at {}", clock(swarm.heal_at))]);
    rows
}

/// Returns the table row for a setting that a sweep varies. Plain values are listed on one line.
/// Named alternatives get one line each, which lists the changes that the alternative makes.
fn vary_row(vary: &VaryPlan) -> Cells {
    // A plain value is selected by `PATH=VALUE`, and an alternative by `vary.NAME=ALTERNATIVE`.
    let prefix = format!("{}=", vary.name);
    let plain_values: Option<Vec<&str>> =
        vary.values.iter().map(|value| value.pick.strip_prefix(&prefix)).collect();
    let text = match plain_values {
        Some(values) => values.join(", "),
        None => Vec::from_iter(vary.values.iter().map(alternative)).join("\n"),
    };
    vec![vary.name.clone(), text]
}

fn alternative(value: &VaryValue) -> String {
    if value.changes.is_empty() {
        format!("{}: no changes", value.name)
    } else {
        format!("{}: {}", value.name, value.changes.join("; "))
    }
}

/// Returns the table rows that describe the Knowledge Base problem that a scenario reproduces: its
/// articles, symptom, affected versions and cure.
fn failure(kb: &KbPlan) -> Vec<Cells> {
    let articles =
        std::iter::once(&kb.article).chain(&kb.also).cloned().collect::<Vec<_>>().join(", ");
    let rows = [
        ("article", articles),
        ("symptom", kb.symptom.clone()),
        ("affected", kb.affected.clone()),
        ("fix", kb.cured.clone()),
        ("fix settings", kb.cure.join(", ")),
        ("trigger settings", kb.harm.join(", ")),
    ];
    rows.into_iter().map(|(what, text)| vec![what.to_string(), text]).collect()
}

/// Writes a section with aligned columns, or nothing if there are no rows.
fn section(out: &mut String, title: &str, rows: impl IntoIterator<Item = Cells>) {
    let rows: Vec<Cells> = rows.into_iter().collect();
    if rows.is_empty() {
        return;
    }
    let _ = writeln!(out, "\n{title}");
    let widths = padded_widths(&rows);
    // The last column starts after a margin of two spaces, and two more after each other column.
    let indent = 2 + widths.iter().map(|width| width + 2).sum::<usize>();
    for row in &rows {
        let Some((last, cells)) = row.split_last() else { continue };
        let mut line = "  ".to_string();
        for (cell, width) in cells.iter().zip(&widths) {
            let _ = write!(line, "{cell:<width$}  ");
        }
        let room = WIDTH.saturating_sub(indent).max(LAST_COLUMN_WIDTH_MIN);
        for (n, part) in last.lines().flat_map(|text| wrap(text, room)).enumerate() {
            if n > 0 {
                line = " ".repeat(indent);
            }
            let _ = writeln!(out, "{}", format!("{line}{part}").trim_end());
        }
        if last.is_empty() {
            let _ = writeln!(out, "{}", line.trim_end());
        }
    }
}

/// Returns the width of every column but the last, which is wrapped instead of padded.
fn padded_widths(rows: &[Cells]) -> Vec<usize> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let mut widths = vec![0; columns.saturating_sub(1)];
    for row in rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = cell.chars().count().max(*width);
        }
    }
    widths
}

/// Wraps `text` at spaces to `room` columns. A longer word is not split.
fn wrap(text: &str, room: usize) -> Vec<String> {
    winstorm_base::text::wrap_indented(text.trim_start_matches(' ').split(' '), " ", "  ", room)
}

fn subnets(plan: &Plan) -> impl Iterator<Item = Cells> {
    (0..).map(SubnetId).zip(&plan.subnets).map(move |(id, subnet)| {
        let count = plan.hosts.iter().filter(|host| host.address_on(id).is_some()).count();
        let hosts = plural(count, "host");
        vec![subnet.name.clone(), subnet.prefix.to_string(), hosts, medium(&subnet.medium)]
    })
}

fn router_row(plan: &Plan, router: &RouterPlan) -> Cells {
    let interface = |(subnet, address): &(SubnetId, _)| {
        format!("{address} on {}", plan.subnets[subnet.index()].name)
    };
    let mut text = router.attached.iter().map(interface).collect::<Vec<_>>().join(", ");
    if router.config.forward_broadcasts {
        text += "; forwards broadcasts";
    }
    if router.config.directed_broadcasts {
        text += "; delivers directed broadcasts";
    }
    if router.implied {
        text += "; created implicitly by a link";
    }
    vec![router.name.clone(), text]
}

fn link_row(plan: &Plan, link: &LinkPlan) -> Cells {
    let ends = link.ends.map(|end| plan.routers[end.index()].name.as_str());
    vec![link.name.clone(), ends.join(" -- "), medium(&link.medium)]
}

fn medium(medium: &MediumConfig) -> String {
    let mut parts = vec![format!("delay {}", amounts::between(medium.delay))];
    if !medium.jitter.is_zero() {
        parts.push(format!("jitter {}", time(medium.jitter)));
    }
    if !medium.loss.is_never() {
        parts.push(format!("loss {}", odds(medium.loss)));
    }
    if !medium.duplicate.is_never() {
        parts.push(format!("duplication {}", odds(medium.duplicate)));
    }
    if !medium.reorder.is_never() {
        let share = odds(medium.reorder);
        let delay = time(medium.reorder_extra);
        parts.push(format!("{share} of packets reordered by {delay}"));
    }
    if let Some(bits) = medium.bandwidth_bits_per_s {
        let unit = BANDWIDTHS.into_iter().find(|(_, size, _)| bits % size == 0);
        let (number, unit) = unit.map_or((bits, ""), |(unit, size, _)| (bits / size, unit));
        parts.push(format!("{number}{unit}, queue {}", size(medium.queue_bytes_max)));
    }
    parts.join(", ")
}

fn times_of(schedule: FaultSchedule) -> String {
    match schedule {
        FaultSchedule::At(at) => clock(at),
        FaultSchedule::Between(low, high) => amounts::span(low, high),
        FaultSchedule::Every { first, spread, every, until } if spread.is_zero() => {
            format!("{}..{} every {}", clock(first), clock(until), drawn(every))
        }
        FaultSchedule::Every { first, spread, every, until } => {
            format!(
                "{}, then every {} until {}",
                amounts::span(first, first + spread),
                drawn(every),
                clock(until)
            )
        }
    }
}

fn fault_row(fault: &FaultPlan) -> Cells {
    let when = times_of(fault.schedule);
    let when = if fault.trigger.is_some() { format!("from {when}") } else { when };
    let mut text = fault.what.description.clone();
    if let Some(trigger) = &fault.trigger
        && !trigger.intercepts
    {
        text += &format!(", {}", trigger.describe());
    }
    if let Some(lasts) = fault.lasts {
        let _ = write!(text, ", for {}", drawn(lasts));
    }
    [vec![when], action_row(&fault.label, &text, &fault.background)].concat()
}

/// Returns the table row for a workload, fault or step. If the entry is marked as background, the
/// row includes the scenario's explanation for that.
fn action_row(label: &str, text: &str, background: &Option<String>) -> Cells {
    let reason = background.as_ref().map_or(String::new(), |why| format!("\nbackground: {why}"));
    vec![label.to_string(), format!("{text}{reason}")]
}

fn expect_row(plan: &Plan, expect: &ExpectPlan) -> Cells {
    let condition = &expect.condition.description;
    let (kind, when) = match &expect.kind {
        ExpectKind::Never(period) => ("never", between(plan, period)),
        ExpectKind::Always(period) => ("always", between(plan, period)),
        ExpectKind::Reach(period) => ("reach", between(plan, period)),
        ExpectKind::ReachInSomeRun(period) => {
            ("reach", format!("{}, in some run of a sweep", between(plan, period)))
        }
        ExpectKind::Goal { after, within, stays } => {
            let mut text = format!("within {} after {}", time(*within), moment(plan, *after));
            if let Some(stays) = stays {
                let _ = write!(text, ", and must hold for {}", time(*stays));
            }
            ("goal", text)
        }
    };
    let least = expect.lookups_min.map_or(String::new(), |least| {
        format!(", with at least {}", plural(least as usize, "lookup"))
    });
    vec![kind.to_string(), format!("{}\n{condition}{least}\n{when}", expect.name)]
}

fn between(plan: &Plan, period: &Period) -> String {
    format!("from {} to {}", moment(plan, period.from), moment(plan, period.until))
}

fn moment(plan: &Plan, moment: Moment) -> String {
    match moment {
        Moment::At(SimTime::ZERO) => "the start".to_string(),
        Moment::At(at) if at == SimTime::ZERO + plan.duration => "the end".to_string(),
        Moment::At(at) => clock(at),
        Moment::FaultBegins(fault) => {
            format!("the start of `{}`", plan.faults[fault.index()].label)
        }
        Moment::FaultHeals(fault) => format!("the end of `{}`", plan.faults[fault.index()].label),
        Moment::LastHeal => "the end of the last fault".to_string(),
        Moment::Step(step) => format!("the step `{}`", plan.steps[step.index()].label),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_at_spaces_only() {
        assert_eq!(wrap("one two three", 8), ["one two", "  three"]);
        assert_eq!(wrap("a-very-long-word b", 4), ["a-very-long-word", "  b"]);
    }
}
