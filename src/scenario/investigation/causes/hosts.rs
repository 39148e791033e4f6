//! Explains why a host was not running, or could not be reached.

use super::{network, services};
use crate::amounts::{clock, drawn};
use crate::metrics::{CauseKind, Origin};
use crate::{
    Boot, CrashedService, HostOutage, HostUnavailable, Inquiry, MissingAddress, Occurrence, Port,
    UnexpectedEvent, Unreachable,
};
use std::any::Any;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::HostKeys;
use winstorm_sim::{HostId, HostState, StopKind};

/// How long before a log entry about a peer the network is examined.
const LOGGED_WITHIN: SimDuration = SimDuration::from_mins(1);

/// Answers the questions about hosts, their programs and the network between them.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let hosts = inquiry.view.hosts;
    if let Some(&HostUnavailable(host)) = question.downcast_ref() {
        let now = (inquiry.at, inquiry.at);
        _ = was_down(host, now, inquiry) || lacks_address(host, inquiry);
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
    let (&Unreachable { from, to, since, until, .. }, view) = (question, inquiry.view);
    let holder = view.world.net.interface_at(to).map(|it| view.world.net.interface(it).2.0);
    let planned = || view.plan.host_refs().find(|it| view.plan.hosts[it.index()].has_address(to));
    let receiver = holder.map(HostId).or_else(planned).filter(|_| !to.is_unspecified());
    let is_neighbor = view.world.unrouted_network(from).is_some_and(|own| own.contains(to));
    let needs_address = !to.is_broadcast() && !to.is_link_local() && !is_neighbor;
    let is_stopped = was_down(from, (until, until), inquiry)
        || needs_address && lacks_address(from, inquiry)
        || receiver.is_some_and(|host| was_down(host, (until, until), inquiry))
        || network::blocked(question, receiver, inquiry)
        || receiver.is_some_and(|host| was_down(host, (since, until), inquiry))
        || network::degraded(question, receiver, inquiry)
        || receiver.is_some_and(|host| is_slowed(host, (since, until), inquiry));
    let Some(host) = receiver.filter(|_| !is_stopped) else { return };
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
    let outage = inquiry
        .view
        .hosts
        .latest_outage(host)
        .filter(|outage| outage.from <= until && outage.until.is_none_or(|end| since < end));
    match outage {
        Some(outage) => explain_outage(host, outage, inquiry),
        // Every host is off at the start of a long period, so only its end counts.
        None if up.is_none_or(|up| until < up) => explain_late_start(host, inquiry),
        None => return false,
    }
    true
}

fn explain_outage(host: HostId, outage: HostOutage, inquiry: &mut Inquiry<'_>) {
    let until = outage.until.unwrap_or(SimTime::MAX);
    let delays_boot = |it: &&Occurrence| {
        it.prevents_boot
            && it.effective_from.is_some_and(|at| outage.from < at && at <= inquiry.at.min(until))
            && it.hosts.contains(&host)
    };
    if let Some(fault) = inquiry.faults().rfind(delays_boot) {
        let summary =
            format!("{} is kept off by {}.", inquiry.name(host), inquiry.describe_fault(fault));
        inquiry.stopped(host, CauseKind::Event, "host.not-powered-on", summary).fault =
            Some(fault.label.to_string());
        return;
    }
    let (code, verb) = match outage.stop {
        None => ("host.paused", "was paused"),
        Some(StopKind::ShutDown) => ("host.shut-down", "was shut down"),
        Some(StopKind::Crash) => ("host.crashed", "crashed"),
        Some(StopKind::PowerCut) => ("host.power-cut", "lost power"),
        Some(StopKind::Wipe) => ("host.wiped", "lost its disk"),
    };
    // A shutdown takes a while, so its fault or step is the latest one that concerns the host.
    let is_delayed = outage.stop == Some(StopKind::ShutDown);
    let fits = |at: SimTime| at == outage.from || is_delayed && at < outage.from;
    // A pause that began while the host was down starts when the host comes up.
    let is_pending = |it: &Occurrence| {
        outage.stop.is_none() && it.stops_hosts && !it.prevents_boot && it.from < outage.from
    };
    let fault =
        inquiry.faults().rfind(|it| (fits(it.from) || is_pending(it)) && it.hosts.contains(&host));
    let fault = fault.filter(|it| it.until.is_none_or(|until| until >= outage.from));
    let steps = inquiry.view.plan.steps.iter();
    let steps = steps.filter(|it| fits(it.at) && it.action.performed_by.contains(&host));
    let step = steps.filter(|it| it.action.completion_check(inquiry.view.world).is_some());
    let step = step.max_by_key(|it| it.at);
    let fault = fault.filter(|fault| step.is_none_or(|step| step.at < fault.from));
    let restores =
        |it: &Occurrence| inquiry.view.plan.faults[it.fault.index()].what.image_at.is_some();
    let (code, verb) = match fault.is_some_and(restores) {
        true => ("host.restored", "was restored from an image"),
        false => (code, verb),
    };
    let by = match (fault, step) {
        (Some(fault), _) => format!(" because of the fault `{}`", fault.label),
        (_, Some(step)) => format!(" by the step `{}`", step.label),
        _ => String::new(),
    };
    let end = match inquiry.view.world.host(host).state() {
        _ if until <= inquiry.at => format!("was not running until {}", clock(until)),
        HostState::Booting => "is still booting".into(),
        _ => format!("was still not running at {}", clock(inquiry.at)),
    };
    let summary =
        format!("{} {verb} at {}{by}, and {end}.", inquiry.name(host), clock(outage.from));
    inquiry.stopped(host, CauseKind::Event, code, summary).fault =
        fault.map(|it| it.label.to_string());
}

/// Reports the cause and returns `true` if a fault slowed `host` down in the period, and the host is
/// still behind with its work.
fn is_slowed(host: HostId, (since, until): (SimTime, SimTime), inquiry: &mut Inquiry<'_>) -> bool {
    let slows = |it: &&Occurrence| {
        let overlaps = it.from <= until && it.until.is_none_or(|end| since < end);
        it.slows_hosts && overlaps && it.hosts.contains(&host)
    };
    let is_busy = inquiry.view.world.host(host).hardware().is_some_and(|it| it.cpu().is_busy());
    let Some(fault) = inquiry.faults().rfind(slows).filter(|_| is_busy) else { return false };
    let (name, fault_text) = (inquiry.name(host), inquiry.describe_fault(fault));
    let summary = format!("{name} responds too late because of {fault_text}.");
    inquiry.stopped(host, CauseKind::Event, "host.slow", summary).fault = Some(fault.label.clone());
    true
}

/// Explains why a host had not yet come up for the first time.
fn explain_late_start(host: HostId, inquiry: &mut Inquiry<'_>) {
    let (plan, name) = (inquiry.view.plan, inquiry.name(host));
    let boot = inquiry.key_of(host, HostKeys::BOOT);
    let earlier = [format!("{boot}=00:00")];
    let is_off = inquiry.view.world.host(host).state() == HostState::Off;
    let held_off = |it: &&crate::Occurrence| {
        it.hosts.contains(&host) && it.until.is_none_or(|until| inquiry.at <= until)
    };
    let (code, summary) = match plan.hosts[host.index()].boot {
        Boot::Off if is_off => ("host.off", format!("{name} is off: its `boot` is \"off\".")),
        Boot::Between { low, high } if is_off && inquiry.at < high => {
            let time = if low == high { "at" } else { "between" };
            let last = if low == high { String::new() } else { format!(" and {}", clock(high)) };
            let when = format!("{time} {}{last}", clock(low));
            ("host.boots-later", format!("{name} is still off: it is powered on {when}."))
        }
        _ if is_off => {
            let fault = inquiry.faults().rfind(held_off);
            let summary = match fault {
                Some(fault) => format!("{name} is kept off by {}.", inquiry.describe_fault(fault)),
                None => format!("{name} has not been powered on yet."),
            };
            inquiry.stopped(host, CauseKind::Event, "host.not-powered-on", summary).fault =
                fault.map(|it| it.label.to_string());
            return;
        }
        _ => {
            let takes = drawn(plan.group_of(host).boot_takes);
            let summary = format!("{name} had not finished booting, which takes {takes}.");
            let settings =
                [HostKeys::BOOT, HostKeys::BOOT_TAKES].map(|key| inquiry.key_of(host, key));
            let settings = settings.map(|path| inquiry.setting_in_file(path));
            let cause = inquiry.stopped(host, CauseKind::Timer, "host.booting", summary);
            cause.settings.extend(settings.into_iter().filter(|it| it.origin != [Origin::Default]));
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
