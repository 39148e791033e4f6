//! Explains why a host was not running, or could not be reached.

use super::{network, services};
use crate::investigation::inquiry::{
    CrashedService, HostStopped, HostUnavailable, Inquiry, MissingAddress, UnexpectedEvent,
    Unreachable,
};
use crate::metrics::{CauseKind, CauseRole, Origin};
use crate::observation::host_history::HostOutage;
use crate::observation::observations::host_at;
use crate::plan::step::StepPlan;
use crate::runtime::occurrence::Occurrence;
use crate::wording::amounts::{clock, drawn};
use crate::world::types::Port;
use crate::world::world_plan::Boot;
use std::any::Any;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::HostKeys;
use winstorm_sim::{HostId, HostState, StopKind};

/// The time for which a host that has no address is assumed to have had none. This is a guess, because no
/// history keeps the addresses of hosts.
const ADDRESS_MEMORY: SimDuration = SimDuration::from_mins(1);

/// How long before a log entry about a peer the network is examined.
const LOGGED_WITHIN: SimDuration = SimDuration::from_mins(1);

/// Answers the questions about hosts, their programs and the network between them.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let hosts = inquiry.view.hosts;
    if let Some(&HostUnavailable(host)) = question.downcast_ref() {
        let now = (inquiry.at, inquiry.at);
        if !was_down(host, now, inquiry) {
            lacks_address(host, inquiry);
        }
    } else if let Some(&HostStopped(host, outage)) = question.downcast_ref() {
        explain_outage(host, outage, inquiry);
    } else if let Some(question) = question.downcast_ref() {
        unreachable(question, inquiry);
    } else if let Some(question) = question.downcast_ref() {
        services::not_running(question, inquiry);
    } else if let Some(question) = question.downcast_ref() {
        services::failed(question, inquiry);
    } else if let Some(question) = question.downcast_ref::<CrashedService>() {
        let outage = hosts.latest_outage(question.host).filter(|outage| outage.stop.is_some());
        services::crashed(question, outage.map(|outage| outage.from), inquiry);
    } else if let Some(&UnexpectedEvent(id, _)) = question.downcast_ref()
        && let Some((_, logged)) = hosts.logged_events().find(|&(known, _)| id == u32::from(known))
        && let Some(entry) = logged.latest_about_peer.filter(|entry| entry.at == inquiry.at)
    {
        let since = SimTime(entry.at.0.saturating_sub(LOGGED_WITHIN.0));
        let port = Port::Tcp(network::UNKNOWN_PORT);
        let question =
            Unreachable { from: entry.host, to: entry.peer, port, since, until: entry.at };
        unreachable(&question, inquiry);
    }
}

/// Follows a packet from its sender through the network to the queue of its receiver.
fn unreachable(question: &Unreachable, inquiry: &mut Inquiry<'_>) {
    let Unreachable { from, to, since, until, .. } = *question;
    let view = inquiry.view;
    let planned =
        || view.plan.host_refs().find(|host| view.plan.hosts[host.index()].has_address(to));
    let receiver =
        if to.is_unspecified() { None } else { host_at(to, view.world).or_else(planned) };
    let is_neighbor = view.world.unrouted_network(from).is_some_and(|own| own.contains(to));
    // The world shows only the present address, which says nothing about a period that is long over.
    let is_recent = until + ADDRESS_MEMORY >= inquiry.at;
    let needs_address = is_recent && !to.is_broadcast() && !to.is_link_local() && !is_neighbor;

    // Each check reports the cause that it finds, so their order decides which cause is blamed.
    let is_stopped = was_down(from, (until, until), inquiry)
        || needs_address && lacks_address(from, inquiry)
        || receiver.is_some_and(|host| was_down(host, (until, until), inquiry))
        || network::blocked(question, receiver, inquiry)
        || receiver.is_some_and(|host| was_down(host, (since, until), inquiry))
        || network::degraded(question, receiver, inquiry)
        || receiver.is_some_and(|host| is_slowed(host, (since, until), inquiry));
    if is_stopped {
        return;
    }

    let Some(host) = receiver else { return };
    let name = inquiry.name(host);
    if let Some(at) = view.hosts.latest_overload(host).filter(|&at| at >= since) {
        let summary = format!(
            "{name} is overloaded: its queue was full, and it dropped requests until {}.",
            clock(at)
        );
        let setting = inquiry.setting_in_file(inquiry.key_of(host, HostKeys::CPU));
        inquiry.stopped(host, CauseKind::Setting, "host.overloaded", summary).blame(setting);
    } else if host != from {
        let sender = inquiry.name(from);
        inquiry.passed(
            host,
            "host.reachable",
            format!("{name} is running, and {sender} can reach it"),
        );
    }
}

/// Reports the cause and returns `true` if `host` was not running at some time in the period.
fn was_down(host: HostId, (since, until): (SimTime, SimTime), inquiry: &mut Inquiry<'_>) -> bool {
    let up = inquiry.view.hosts.first_up(host);
    match inquiry.view.hosts.outage_within(host, (since, until)) {
        Some(outage) => explain_outage(host, outage, inquiry),
        // Every host is off at the start of a long period, so only its end counts.
        None if up.is_none_or(|up| until < up) => explain_late_start(host, until, inquiry),
        None => return false,
    }
    true
}

/// Reports how `outage` began and ended, and the fault or step that caused it.
fn explain_outage(host: HostId, outage: HostOutage, inquiry: &mut Inquiry<'_>) {
    let until = outage.until.unwrap_or(SimTime::MAX);
    let routine = routine_behind(host, &outage, inquiry);
    // A step of an earlier day has no part in the evening's shutdown.
    let is_recent = |at: SimTime| routine.is_none_or(|(_, earliest)| earliest <= at);
    let step =
        latest_stopping_step(host, |at| may_have_started(at, &outage) && is_recent(at), inquiry);
    // Of a fault and a step, the later one is to blame.
    let fault = fault_behind(host, &outage, inquiry)
        .filter(|fault| step.is_none_or(|(at, _)| at < fault.from));
    if inquiry.role != Some(CauseRole::Trigger) {
        let later = fault_that_kept_off(host, &outage, fault, inquiry);
        let obstacle = match later
            .or(fault)
            .and_then(|last| step_that_kept_off(host, &outage, last, inquiry))
        {
            Some(step) => Some((format!("the step `{}`", step.label), None)),
            None => later.map(|fault| (inquiry.describe_fault(fault), Some(fault.label.clone()))),
        };
        if let Some((description, label)) = obstacle {
            let summary = format!("{} is kept off by {description}.", inquiry.name(host));
            inquiry.stopped(host, CauseKind::Event, "host.not-powered-on", summary).fault = label;
            return;
        }
    }

    let is_restore = fault
        .is_some_and(|fault| inquiry.view.plan.faults[fault.fault.index()].what.image_at.is_some());
    let (code, verb) = match outage.stop {
        _ if is_restore => ("host.restored", "was restored from an image"),
        None => ("host.paused", "was paused"),
        Some(StopKind::ShutDown) => ("host.shut-down", "was shut down"),
        Some(StopKind::Crash) => ("host.crashed", "crashed"),
        Some(StopKind::PowerCut) => ("host.power-cut", "lost power"),
        Some(StopKind::Wipe) => ("host.wiped", "lost its disk"),
    };
    // A step that stops nothing as a rule may have done so, as when it powers a paused host on.
    let is_at_start =
        |step: &&StepPlan| step.is_at(outage.from) && step.action.performed_by.contains(&host);
    let step = step.map(|(_, step)| step);
    let by = match (fault, step.or_else(|| inquiry.view.plan.steps.iter().find(is_at_start))) {
        (Some(fault), _) => format!(" because of the fault `{}`", fault.label),
        (_, Some(step)) => format!(" by the step `{}`", step.label),
        _ => routine.map_or(String::new(), |(name, _)| format!(" by the routine `{name}`")),
    };
    let end = match inquiry.view.world.host(host).state() {
        _ if until <= inquiry.at => format!("was not running until {}", clock(until)),
        HostState::Booting => "is still booting".into(),
        _ if inquiry.at == outage.from => "stopped serving".into(),
        _ => format!("was still not running at {}", clock(inquiry.at)),
    };
    let summary =
        format!("{} {verb} at {}{by}, and {end}.", inquiry.name(host), clock(outage.from));
    inquiry.stopped(host, CauseKind::Event, code, summary).fault =
        fault.map(|fault| fault.label.to_string());
}

/// Returns the name of the routine of `host` if `outage` is a shutdown at the end of a shift, together with
/// the earliest time for that.
fn routine_behind<'a>(
    host: HostId,
    outage: &HostOutage,
    inquiry: &Inquiry<'a>,
) -> Option<(&'a str, SimTime)> {
    /// The time that a shutdown is assumed to take at most.
    const SHUTDOWN_MAX: SimDuration = SimDuration::from_mins(5);
    let (name, routine) = inquiry.view.plan.routine_of(host)?;
    let shift = routine.shift_at(outage.from);
    let earliest = routine.earliest_stop(shift);
    let is_in_time = (earliest..routine.latest_stop(shift) + SHUTDOWN_MAX).contains(&outage.from);
    (is_in_time && outage.stop == Some(StopKind::ShutDown)).then_some((name, earliest))
}

/// Returns the fault that kept `host` off when it would otherwise have booted during `outage`. `first` is the
/// fault that began the outage, unless a step did.
fn fault_that_kept_off<'a>(
    host: HostId,
    outage: &HostOutage,
    first: Option<&Occurrence>,
    inquiry: &Inquiry<'a>,
) -> Option<&'a Occurrence> {
    let end_of = |fault: &Occurrence| fault.repaired_at.or(fault.until).unwrap_or(SimTime::MAX);
    let until = outage.until.unwrap_or(SimTime::MAX).min(inquiry.at);
    let is_within = |at: SimTime| outage.from < at && at <= until;
    let released =
        first.filter(|fault| fault.prevents_boot).map(end_of).filter(|&at| is_within(at));
    let keeping = inquiry.faults().filter(|fault| {
        let outlasts_first = fault.from < until && released.is_some_and(|at| at < end_of(fault));
        fault.prevents_boot
            && fault.hosts.contains(&host)
            && (outlasts_first || fault.effective_from.is_some_and(is_within))
    });
    keeping.max_by_key(|fault| end_of(fault))
}

/// Returns the step because of which `outage` went on when `host` should have booted after `fault`.
fn step_that_kept_off<'a>(
    host: HostId,
    outage: &HostOutage,
    fault: &Occurrence,
    inquiry: &Inquiry<'a>,
) -> Option<&'a StepPlan> {
    let due = fault.repaired_at.or(fault.until)? + inquiry.view.plan.group_of(host).boot_takes.high;
    if outage.stop.is_none() || outage.until.unwrap_or(inquiry.at) <= due {
        return None;
    }
    latest_stopping_step(host, |at| outage.from < at && at <= due, inquiry).map(|(_, step)| step)
}

/// Returns whether a fault or step at the time `at` can have started `outage`.
fn may_have_started(at: SimTime, outage: &HostOutage) -> bool {
    // A shutdown takes a while, so its fault or step is the latest one that concerns the host.
    let is_delayed = outage.stop == Some(StopKind::ShutDown);
    at == outage.from || is_delayed && at < outage.from
}

/// Returns the latest fault that can have started `outage`, unless that fault ended before it.
fn fault_behind<'a>(
    host: HostId,
    outage: &HostOutage,
    inquiry: &Inquiry<'a>,
) -> Option<&'a Occurrence> {
    // A pause that began while the host was down starts when the host comes up.
    let is_pending = |fault: &Occurrence| {
        outage.stop.is_none() && !fault.prevents_boot && fault.from < outage.from
    };
    let latest = inquiry.faults().rfind(|fault| {
        let is_of_that_kind =
            if outage.stop.is_some() { fault.prevents_boot } else { fault.stops_hosts };
        is_of_that_kind
            && (may_have_started(fault.from, outage) || is_pending(fault))
            && fault.hosts.contains(&host)
    });
    latest.filter(|fault| fault.until.is_none_or(|until| until >= outage.from))
}

/// Returns the latest step that can have stopped `host`, of those whose time `is_candidate`, after
/// that time.
fn latest_stopping_step<'a>(
    host: HostId,
    is_candidate: impl Fn(SimTime) -> bool,
    inquiry: &Inquiry<'a>,
) -> Option<(SimTime, &'a StepPlan)> {
    let steps = inquiry.view.plan.steps.iter();
    let stopping = steps.filter(|step| {
        step.action.has_completion_check() && step.action.performed_by.contains(&host)
    });
    let executions = stopping.flat_map(|step| step.times().map(move |at| (at, step)));
    executions.filter(|&(at, _)| is_candidate(at)).max_by_key(|&(at, _)| at)
}

/// Reports the cause and returns `true` if a fault slowed `host` down in the period, and the host is
/// still behind with its work.
fn is_slowed(host: HostId, (since, until): (SimTime, SimTime), inquiry: &mut Inquiry<'_>) -> bool {
    let hardware = inquiry.view.world.host(host).hardware();
    if !hardware.is_some_and(|hardware| hardware.cpu().is_busy()) {
        return false;
    }
    let slows = |fault: &&Occurrence| {
        fault.slows_hosts && fault.overlaps(since, until) && fault.hosts.contains(&host)
    };
    let Some(fault) = inquiry.faults().rfind(slows) else { return false };

    let effect = format!("{} responds too late", inquiry.name(host));
    inquiry.stopped_by(fault, host, "host.slow", &effect);
    true
}

/// Explains why a host had not yet come up for the first time at `at`. It may have done so since.
fn explain_late_start(host: HostId, at: SimTime, inquiry: &mut Inquiry<'_>) {
    let plan = inquiry.view.plan;
    let name = inquiry.name(host);
    let boot = inquiry.key_of(host, HostKeys::BOOT);
    let earlier = [format!("{boot}=00:00")];
    let fault = inquiry.faults().rfind(|fault| {
        fault.prevents_boot && fault.hosts.contains(&host) && fault.overlaps(at, at)
    });
    let is_off = fault.is_some() || inquiry.view.world.host(host).state() == HostState::Off;
    let (code, summary) = match plan.hosts[host.index()].boot {
        Boot::Off if is_off => ("host.off", format!("{name} is off: its `boot` is \"off\".")),
        Boot::Between { low, high } if at < low || is_off && inquiry.at < high => {
            let when = if low == high {
                format!("at {}", clock(low))
            } else {
                format!("between {} and {}", clock(low), clock(high))
            };
            ("host.boots-later", format!("{name} is still off: it is powered on {when}."))
        }
        _ if is_off => {
            let summary = match fault {
                Some(fault) => format!("{name} is kept off by {}.", inquiry.describe_fault(fault)),
                None => format!("{name} has not been powered on yet."),
            };
            inquiry.stopped(host, CauseKind::Event, "host.not-powered-on", summary).fault =
                fault.map(|fault| fault.label.to_string());
            return;
        }
        _ => {
            let takes = drawn(plan.group_of(host).boot_takes);
            let summary = format!("{name} had not finished booting, which takes {takes}.");
            let settings =
                [HostKeys::BOOT, HostKeys::BOOT_TAKES].map(|key| inquiry.key_of(host, key));
            let settings = settings.map(|path| inquiry.setting_in_file(path));
            let cause = inquiry.stopped(host, CauseKind::Timer, "host.booting", summary);
            cause
                .settings
                .extend(settings.into_iter().filter(|setting| setting.origin != [Origin::Default]));
            return;
        }
    };
    let setting = inquiry.setting_in_file(boot);
    inquiry.stopped(host, CauseKind::Setting, code, summary).blame(setting).suggest(earlier);
}

/// Reports the cause and returns `true` if `host` has no address that other subnets can reach.
fn lacks_address(host: HostId, inquiry: &mut Inquiry<'_>) -> bool {
    let address = inquiry.view.world.host(host).address();
    let is_assigned = !inquiry.view.plan.hosts[host.index()].address.is_unspecified();
    let is_unrouted = inquiry.view.world.unrouted_network(host).is_some();
    if is_assigned || !(address.is_unspecified() || is_unrouted) {
        return false;
    }
    if inquiry.ask(&MissingAddress(host)).is_none() {
        let summary = format!("{} has not obtained an IP address.", inquiry.name(host));
        inquiry.stopped(host, CauseKind::Event, "host.no-address", summary);
    }
    true
}
