//! Explains why a registry value has other data than expected.
//!
//! This history knows what wrote each value. It leaves the movement of keys between hosts to
//! the plugin that moves them.

use super::conditions::{RegistryCheck, ValueTest, runs};
use super::questions::{MissingValue, UnreplicatedValue, VacantRole};
use crate::metrics::CauseKind::{Event, Setting, Timer};
use crate::{
    Detail, Edits, History, HostOutage, HostTarget, HostUnavailable, Inquiry, Plan, Recording,
    Selection, StepPlan, data_of,
};
use std::any::Any;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_registry::names_equal;
use winstorm_sim::{Host, HostEvent, HostEventKind, HostId};

#[derive(Clone, Default)]
struct RegistryHistory {
    /// The values that conditions check or services need, each with its changes in order.
    values: Vec<(ValueTest, Vec<Change>)>,
}

/// A change in whether a host's registry passes a [`ValueTest`].
#[derive(Copy, Clone)]
struct Change {
    at: SimTime,
    host: HostId,
    holds: bool,
    writer: Writer,
}

#[derive(Copy, Clone, PartialEq)]
enum Writer {
    /// The registry that the host has at its first boot.
    Setup,
    /// The step with this index.
    Step(usize),
    /// The host's program with this index.
    Program(usize),
    /// A boot, which loads the registry from disk.
    Boot,
    /// Another plugin.
    Other,
}

/// Creates the history of the registry values, which serves only to explain failures.
pub(super) fn history(plan: &Arc<Plan>, detail: Detail) -> Option<Box<dyn History>> {
    if detail < Detail::Answers {
        return None;
    }
    let checks = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
    let checked = checks.map(|RegistryCheck(_, test)| test.clone());
    let programs = plan.by_group().flat_map(|(host, _)| &plan.group_of(host).programs);
    let mut history = RegistryHistory::default();
    for test in checked.chain(programs.flat_map(ValueTest::needed_by)) {
        if history.values.iter().all(|(known, _)| *known != test) {
            history.values.push((test, Vec::new()));
        }
    }
    Some(Box::new(history))
}

impl History for RegistryHistory {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        if !matches!(kind, HostEventKind::Up | HostEventKind::Registry) {
            return;
        }
        let Some(system) = run.world.host(host).system() else { return };
        for (test, changes) in &mut self.values {
            let holds = test.holds(system.registry());
            let writer = match changes.iter().rfind(|change| change.host == host) {
                None => Writer::Setup,
                Some(last) if last.holds == holds => continue,
                Some(_) if matches!(kind, HostEventKind::Up) => Writer::Boot,
                Some(_) => writer_of(test, host, run),
            };
            changes.push(Change { at, host, holds, writer });
        }
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        let is_wanted = inquiry.is_wanted;
        if let Some(RegistryCheck(hosts, test)) = question.downcast_ref() {
            let holds = |host: &Host| host.system().is_some_and(|it| test.holds(it.registry()));
            if let Some(host) = running_offender(hosts, holds, inquiry) {
                self.wrong_value(host, test, is_wanted, inquiry);
            }
        } else if let Some(&MissingValue { host, ref test }) = question.downcast_ref() {
            self.wrong_value(host, test, true, inquiry);
        }
    }
}

impl RegistryHistory {
    /// Explains why the result of `test` on `host` is not `wanted`.
    fn wrong_value(&self, host: HostId, test: &ValueTest, wanted: bool, inquiry: &mut Inquiry) {
        let (plan, name, what) = (inquiry.view.plan, inquiry.name(host), test.subject());
        let Some((_, changes)) = self.values.iter().find(|(known, _)| known == test) else {
            return;
        };
        let peers = plan.failover_set_of(host).map_or(&[][..], |set| &set.hosts);
        let changes = changes.iter().filter(|it| it.host == host || peers.contains(&it.host));
        let changes = Vec::from_iter(changes);
        let Some(&last) = changes.iter().rfind(|it| it.host == host) else { return };
        let is_edit = |it: &Change| matches!(it.writer, Writer::Step(_) | Writer::Program(_));
        let good = || changes.iter().filter(|it| it.holds == wanted);
        let source = good().rfind(|it| is_edit(it));
        let Some(source) = source.or_else(|| good().find(|it| it.writer == Writer::Setup)) else {
            // Only the plugin that wrote a value could say why it is gone.
            let Some(had) = good().next_back() else { return never_written(host, test, inquiry) };
            if blames_restore(&changes, wanted, &what, inquiry) {
                return;
            }
            let (on, at) = (inquiry.name(had.host), had.at);
            return inquiry.passed(
                had.host,
                "registry.had-state",
                format!("{on} had the expected state of {what} at {at}"),
            );
        };
        let (on, at) = (inquiry.name(source.host), source.at);
        inquiry.passed(
            source.host,
            "registry.had-state",
            format!("{on} had the expected state of {what} at {at}"),
        );

        let matters = |it: &Change| it.host == host || last.writer != Writer::Setup;
        let mut undone = changes.iter().filter(|it| it.holds != wanted && it.at >= at);
        if let Some(edit) =
            undone.rfind(|it| is_edit(it) && (matters(it) || it.host == source.host))
        {
            let by = match edit.writer {
                Writer::Step(step) => format!("a step ({})", plan.steps[step].describe()),
                Writer::Program(program) => {
                    format!("the service {}", plan.group_of(edit.host).programs[program].name)
                }
                _ => unreachable!("only steps and programs edit a value"),
            };
            let on = inquiry.name(edit.host);
            let summary = format!("At {}, {what} was overwritten on {on} by {by}.", edit.at);
            inquiry.stopped(edit.host, Event, "registry.overwritten", summary);
            return;
        }
        if blames_restore(&changes, wanted, &what, inquiry) {
            return;
        }
        if last.writer == Writer::Boot
            && source.host == host
            && let Some(HostOutage { from: stopped, stop: Some(how), .. }) =
                inquiry.view.hosts.latest_stop(host)
        {
            let does = how.description();
            let summary = format!(
                "{name} {does} at {stopped} and boots with a registry that lacks the change made \
                 to {what} at {at}, because the change is not on its disk."
            );
            inquiry.stopped(host, Event, "registry.not-on-disk", summary);
            return;
        }
        let (key, written_on) = (test.key.clone(), source.host);
        let written_at = is_edit(source).then_some(at);
        inquiry.ask(&UnreplicatedValue { host, key, description: what, written_on, written_at });
    }
}

/// Reports the cause and returns `true` if a restore from an image has taken the `wanted` state of
/// the value `what` from a host, which has come up without it and has not regained it. `changes`
/// includes those of cluster peers, because such a host passes its outdated registry on to them.
fn blames_restore(changes: &[&Change], wanted: bool, what: &str, inquiry: &mut Inquiry) -> bool {
    let undone = changes.iter().rev().filter(|it| it.holds == wanted).find_map(|had| {
        let fault = inquiry.restore_that_undid(had.host, (had.at, had.at))?;
        let mut later = changes.iter().filter(|it| it.host == had.host && it.at > fault.from);
        (later.next()?.holds != wanted && later.next().is_none()).then_some((had, fault))
    });
    let Some((had, fault)) = undone else { return false };
    let (on, by) = (inquiry.name(had.host), inquiry.describe_fault(fault));
    let summary = format!("{on} lost the change made to {what} at {} because of {by}.", had.at);
    inquiry.stopped(had.host, Event, "registry.restored", summary).fault =
        Some(fault.label.clone());
    true
}

/// Explains why neither `host` nor a host that could pass the value on ever had the expected data.
fn never_written(host: HostId, test: &ValueTest, inquiry: &mut Inquiry<'_>) {
    let (plan, name, what) = (inquiry.view.plan, inquiry.name(host), test.subject());
    let registry = inquiry.view.world.host(host).system().map(|it| it.registry());
    let data = registry.zip(test.name.as_ref()).and_then(|(it, name)| it.get(&test.key, name));
    let has = data.map_or(String::new(), |data| format!("; its data is {}", data_of(data)));

    // The step that comes closest to setting the value is probably the one that was meant to.
    let closeness = |step: &StepPlan| {
        let (key, value) = step.action.facts.of().find_map(|Edits(_, set)| set.as_ref())?;
        let is_named = test.name.as_ref().is_some_and(|name| names_equal(name, value));
        Some(u8::from(*key == test.key) + u8::from(is_named)).filter(|&score| score > 0)
    };
    let closest = plan.steps.iter().filter_map(|step| Some((closeness(step)?, step)));
    let (kind, code, summary) = match closest.max_by_key(|&(score, _)| score) {
        Some((2, step)) if step.at > inquiry.at => {
            let summary = format!("The step that sets {what} does not run until {}.", step.at);
            (Timer, "registry.step-not-due", summary)
        }
        Some((score, step)) => {
            let (at, does) = (step.at, step.describe());
            let (code, fault) = match (score, edits(step, host)) {
                (2, false) => ("registry.other-host", format!("does not act on {name}")),
                (2, true) => {
                    ("registry.edit-missed", format!("did not give {name} the expected data"))
                }
                _ => ("registry.other-value", format!("sets another value than {what}")),
            };
            (Event, code, format!("The step at {at} ({does}) {fault}{has}."))
        }
        None => {
            let summary = format!(
                "No registry file, step or service has put {what} into the expected state on \
                 {name}{has}."
            );
            (Setting, "registry.never-written", summary)
        }
    };
    inquiry.stopped(host, kind, code, summary);
}

/// Returns a running host of `target` on which `holds` has the unwanted result. If that host is
/// not running, or the target selects no host, reports that instead.
pub(crate) fn running_offender(
    target: &HostTarget,
    holds: impl Fn(&Host) -> bool,
    inquiry: &mut Inquiry<'_>,
) -> Option<HostId> {
    let world = inquiry.view.world;
    if let Selection::Dynamic(role) = &target.selection
        && !(role.is_settled)(world)
    {
        inquiry.ask(&VacantRole(role.description.clone()));
        return None;
    }
    let passes = |host: &Host| host.is_up() && holds(host);
    let mut hosts = target.resolve(&target.hosts, world).into_iter();
    let host = hosts.find(|host| passes(world.host(*host)) != inquiry.is_wanted)?;
    if world.host(host).is_up() {
        return Some(host);
    }
    inquiry.ask(&HostUnavailable(host));
    None
}

/// Returns `true` if `step` may edit the registry of `host`.
fn edits(step: &StepPlan, host: HostId) -> bool {
    step.action.facts.of().any(|Edits(target, _)| target.hosts.contains(&host))
}

/// Determines what changed the value of `test` on `host` at the current time.
fn writer_of(test: &ValueTest, host: HostId, run: &Recording<'_>) -> Writer {
    let step = run.plan.steps.iter().position(|step| step.at == run.now && edits(step, host));
    let program = run.plan.group_of(host).programs.iter().position(|program| {
        let mut writes = program.writes.iter().filter(|_| program.hive.is_none());
        writes.any(|write| write.key.is_within(&test.key))
            && runs(run.world.host(host), &program.name)
    });
    step.map(Writer::Step).or(program.map(Writer::Program)).unwrap_or(Writer::Other)
}
