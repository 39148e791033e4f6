//! Explains why a registry value has other data than expected.
//!
//! This history knows what wrote each value. It leaves the movement of keys between hosts to
//! the plugin that moves them.

use super::conditions::RegistryCheck;
use crate::investigation::causes::services::{running_offender, runs};
use crate::investigation::inquiry::Inquiry;
use crate::investigation::questions::{MissingValue, UnreplicatedValue};
use crate::investigation::values::ValueTest;
use crate::metrics::CauseKind::{Event, Setting, Timer};
use crate::metrics::{Cause, CauseRole};
use crate::observation::history::{Detail, History, Recording};
use crate::observation::host_history::HostOutage;
use crate::plan::facts::Edits;
use crate::plan::scenario_plan::Plan;
use crate::plan::step::StepPlan;
use crate::wording::values::data_of;
use std::any::Any;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_registry::names_equal;
use winstorm_sim::{Host, HostEvent, HostEventKind, HostId};

#[derive(Clone, Default)]
struct RegistryHistory {
    /// The values that conditions check or services need.
    values: Vec<WatchedValue>,
}

/// A test of a registry value, and the changes of its result on all hosts, in order.
#[derive(Clone)]
struct WatchedValue {
    test: ValueTest,
    changes: Vec<Change>,
}

/// A change in whether a host's registry passes a [`ValueTest`].
#[derive(Copy, Clone)]
struct Change {
    at: SimTime,
    host: HostId,
    holds: bool,
    writer: Writer,
}

impl Change {
    /// Returns whether a step or a program made the change.
    fn is_edit(&self) -> bool {
        matches!(self.writer, Writer::Step(_) | Writer::Program(_))
    }
}

/// The author of a [`Change`].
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

/// How closely the value that a step sets resembles the value of a test.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Resemblance {
    KeyOrName,
    KeyAndName,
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
        if history.values.iter().all(|value| value.test != test) {
            history.values.push(WatchedValue { test, changes: Vec::new() });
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
        for WatchedValue { test, changes } in &mut self.values {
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
}

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<RegistryHistory>() else { return };
    let is_wanted = inquiry.is_wanted;
    if let Some(RegistryCheck(hosts, test)) = question.downcast_ref() {
        let holds = |host: &Host| host.system().is_some_and(|system| test.holds(system.registry()));
        if let Some(host) = running_offender(hosts, holds, inquiry) {
            history.wrong_value(host, test, is_wanted, inquiry);
        }
    } else if let Some(&MissingValue { host, ref test }) = question.downcast_ref() {
        history.wrong_value(host, test, true, inquiry);
    }
}

impl RegistryHistory {
    /// Explains why the result of `test` on `host` is not `wanted`.
    fn wrong_value(&self, host: HostId, test: &ValueTest, wanted: bool, inquiry: &mut Inquiry) {
        let plan = inquiry.view.plan;
        let name = inquiry.name(host);
        let what = test.subject();
        let Some(value) = self.values.iter().find(|value| value.test == *test) else { return };
        let peers = plan.failover_set_of(host).map_or(&[][..], |set| &set.hosts);
        let is_relevant = |change: &&Change| change.host == host || peers.contains(&change.host);
        let changes = Vec::from_iter(value.changes.iter().filter(is_relevant));
        let Some(&last) = changes.iter().rfind(|change| change.host == host) else { return };

        // Find where the wanted state came from: the latest edit, or else the initial registry.
        let good = || changes.iter().filter(|change| change.holds == wanted);
        let source = good()
            .rfind(|change| change.is_edit())
            .or_else(|| good().find(|change| change.writer == Writer::Setup));
        let Some(source) = source else {
            // Only the plugin that wrote a value could say why it is gone.
            let Some(had) = good().next_back() else { return never_written(host, test, inquiry) };
            if !blames_restore(&changes, wanted, &what, inquiry) {
                note_expected_state(had, &what, inquiry);
            }
            return;
        };
        note_expected_state(source, &what, inquiry);

        // Find what undid that state, or kept it from reaching the host.
        let at = source.at;
        let overwrite = changes.iter().rfind(|change| {
            let matters =
                change.host == host || change.host == source.host || last.writer != Writer::Setup;
            change.holds != wanted && change.at >= at && change.is_edit() && matters
        });
        if let Some(edit) = overwrite {
            blame_overwrite(edit, &what, inquiry);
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
        let key = test.key.clone();
        let written_on = source.host;
        let written_at = source.is_edit().then_some(at);
        let description = what.clone();
        let question = UnreplicatedValue { host, key, description, written_on, written_at };
        // A checkpoint that undoes a correction brings back the result of an earlier edit.
        if inquiry.ask(&question).is_some()
            && last.writer == Writer::Other
            && let Some(edit) =
                changes.iter().rfind(|own| own.holds != wanted && own.at < at && own.is_edit())
        {
            let role = inquiry.role.map(|_| CauseRole::Trigger);
            let cause = blame_overwrite(edit, &what, inquiry);
            cause.summary += &format!(" A checkpoint brought that state back at {}.", last.at);
            cause.role = role;
        }
    }
}

/// Records that the value `what` had the expected state after `change`.
fn note_expected_state(change: &Change, what: &str, inquiry: &mut Inquiry<'_>) {
    let on = inquiry.name(change.host);
    let description = format!("{on} had the expected state of {what} at {}", change.at);
    inquiry.passed(change.host, "registry.had-state", description);
}

/// Reports that `edit`, which a step or program made, overwrote the value `what`.
fn blame_overwrite<'i>(edit: &Change, what: &str, inquiry: &'i mut Inquiry<'_>) -> &'i mut Cause {
    let plan = inquiry.view.plan;
    let by = match edit.writer {
        Writer::Step(step) => format!("a step ({})", plan.steps[step].describe()),
        Writer::Program(program) => {
            format!("the service {}", plan.group_of(edit.host).programs[program].name)
        }
        _ => unreachable!("only steps and programs edit a value"),
    };
    let on = inquiry.name(edit.host);
    let summary = format!("At {}, {what} was overwritten on {on} by {by}.", edit.at);
    inquiry.stopped(edit.host, Event, "registry.overwritten", summary)
}

/// Reports the cause and returns `true` if a restore from an image has taken the `wanted` state of
/// the value `what` from a host, which has come up without it and has not regained it. `changes`
/// includes those of cluster peers, because such a host passes its outdated registry on to them.
fn blames_restore(changes: &[&Change], wanted: bool, what: &str, inquiry: &mut Inquiry) -> bool {
    for had in changes.iter().rev().filter(|change| change.holds == wanted) {
        let Some(fault) = inquiry.restore_that_undid(had.host, (had.at, had.at)) else { continue };
        let mut later =
            changes.iter().filter(|change| change.host == had.host && change.at > fault.from);
        let is_lost = later.next().is_some_and(|change| change.holds != wanted);
        if is_lost && later.next().is_none() {
            let on = inquiry.name(had.host);
            let effect = format!("{on} lost the change made to {what} at {}", had.at);
            inquiry.stopped_by(fault, had.host, "registry.restored", &effect);
            return true;
        }
    }
    false
}

/// Explains why neither `host` nor a host that could pass the value on ever had the expected data.
fn never_written(host: HostId, test: &ValueTest, inquiry: &mut Inquiry<'_>) {
    let plan = inquiry.view.plan;
    let name = inquiry.name(host);
    let what = test.subject();
    let registry = inquiry.view.world.host(host).system().map(|system| system.registry());
    let data =
        registry.zip(test.name.as_ref()).and_then(|(registry, name)| registry.get(&test.key, name));
    let has = data.map_or(String::new(), |data| format!("; its data is {}", data_of(data)));

    // The step that comes closest to setting the value is probably the one that was meant to.
    let candidates = plan.steps.iter().filter_map(|step| Some((resemblance(step, test)?, step)));
    let (kind, code, summary) = match candidates.max_by_key(|&(resemblance, _)| resemblance) {
        Some((Resemblance::KeyAndName, step)) if step.at > inquiry.at => {
            let summary = format!("The step that sets {what} does not run until {}.", step.at);
            (Timer, "registry.step-not-due", summary)
        }
        Some((resemblance, step)) => {
            let (code, difference) = if resemblance == Resemblance::KeyOrName {
                ("registry.other-value", format!("sets another value than {what}"))
            } else if edits(step, host) {
                ("registry.edit-missed", format!("did not give {name} the expected data"))
            } else {
                ("registry.other-host", format!("does not act on {name}"))
            };
            (
                Event,
                code,
                format!("The step at {} ({}) {difference}{has}.", step.at, step.describe()),
            )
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

/// Returns `None` if `step` sets no value, or one that has neither the key nor the name of `test`.
fn resemblance(step: &StepPlan, test: &ValueTest) -> Option<Resemblance> {
    let (key, value) = step.action.facts.of().find_map(|Edits(_, set)| set.as_ref())?;
    let is_named = test.name.as_ref().is_some_and(|name| names_equal(name, value));
    match (*key == test.key, is_named) {
        (true, true) => Some(Resemblance::KeyAndName),
        (true, false) | (false, true) => Some(Resemblance::KeyOrName),
        (false, false) => None,
    }
}

/// Returns `true` if `step` may edit the registry of `host`.
fn edits(step: &StepPlan, host: HostId) -> bool {
    step.action.facts.of().any(|Edits(target, _)| target.hosts.contains(&host))
}

/// Determines what changed the value of `test` on `host` at the current time.
fn writer_of(test: &ValueTest, host: HostId, run: &Recording<'_>) -> Writer {
    let step = run.plan.steps.iter().position(|step| step.is_at(run.now) && edits(step, host));
    let program = run.plan.group_of(host).programs.iter().position(|program| {
        program.hive.is_none()
            && program.writes.iter().any(|write| write.key.is_within(&test.key))
            && runs(run.world.host(host), &program.name)
    });
    step.map(Writer::Step).or(program.map(Writer::Program)).unwrap_or(Writer::Other)
}
