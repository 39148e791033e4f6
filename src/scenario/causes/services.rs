//! Explains why a service that the scenario defines is not running.

use crate::amounts::{between, clock, odds, time};
use crate::document::quoted_key;
use crate::metrics::CauseKind;
use crate::{HostRef, HostTarget, HostUnavailable, Inquiry, Selection, data_of, value_name};
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::{ProgramState, same_program};

/// The question why the named service is not running on all of these hosts.
pub(crate) struct ServiceRuns(pub HostTarget, pub String);

/// Answers the question. `stopped` holds the last time at which each program stopped.
pub(super) fn not_running(
    ServiceRuns(target, service): &ServiceRuns,
    stopped: &SortedMap<(HostRef, usize), SimTime>,
    inquiry: &mut Inquiry<'_>,
) {
    let (plan, world) = (inquiry.view.plan, inquiry.view.world);
    let idle = target.resolve(&target.hosts, world).into_iter().find_map(|host| {
        let system = world.host(host.id()).system()?;
        let mut programs = system.programs().enumerate();
        let (index, (_, state)) = programs.find(|(_, (name, _))| same_program(name, service))?;
        (state != ProgramState::Running).then_some((host, system, index, state))
    });
    let Some((host, system, index, state)) = idle.filter(|_| inquiry.is_wanted) else { return };
    if inquiry.ask(&HostUnavailable(host)).is_some() {
        return;
    }
    let Some(spec) = plan.group_of(host).programs.get(index) else { return };
    let subject = format!("{} on {}", spec.name, inquiry.name(host));
    let stopped = stopped.get(&(host, index)).copied();
    let fault = inquiry.faults().rfind(|it| Some(it.from) == stopped && it.hosts.contains(&host));
    let missing = spec.needs.iter().find(|(key, name, data)| {
        let stored = system.registry().get(key, name);
        stored.is_none_or(|stored| data.as_ref().is_some_and(|data| data != stored))
    });
    let (code, key, reason, value) = if state == ProgramState::Starting {
        let reason = format!("is still starting, which takes {}", between(spec.starts_in));
        ("service.starting", "starts_in", reason, None)
    } else if let Some(fault) = fault {
        let summary = format!("{subject} was stopped by {}.", inquiry.describe_fault(fault));
        inquiry.stopped(host, CauseKind::Event, "service.crashed", summary);
        return;
    } else if let Some((at, mean)) = stopped.zip(spec.crashes_every) {
        let reason =
            format!("crashed at {}; it crashes every {} on average", clock(at), time(mean));
        ("service.crashes", "crashes_every", reason, None)
    } else if !spec.automatic && stopped.is_none() && is_unmanaged(target, host, inquiry) {
        let reason = "was never started: it does not start automatically".into();
        ("service.not-automatic", "automatic", reason, Some("true"))
    } else if let Some((key, name, data)) = missing {
        let data = data.as_ref().map_or("exists".into(), |data| format!("is {}", data_of(data)));
        let reason = format!("cannot start unless {} in {key} {data}", value_name(name));
        ("service.needs-value", "needs", reason, None)
    } else if spec.automatic && stopped.is_none() && !spec.start_fails.is_never() {
        let reason = format!("failed to start, as {} of its starts do", odds(spec.start_fails));
        ("service.start-failed", "start_fails", reason, None)
    } else {
        return;
    };
    let path = inquiry.key_of(host, &format!("service.{}.{key}", quoted_key(&spec.name)));
    let candidate = value.map(|value| vec![format!("{path}={value}")]);
    let setting = inquiry.setting_in_file(path);
    let cause = inquiry.stopped(host, CauseKind::Setting, code, format!("{subject} {reason}."));
    cause.blame(setting).candidates.extend(candidate);
}

/// Returns whether only `host` itself can start its services. A host that has a role, or whose
/// registry a protocol uses, may leave that to the protocol.
fn is_unmanaged(target: &HostTarget, host: HostRef, inquiry: &Inquiry<'_>) -> bool {
    target.selection == Selection::All && !inquiry.view.plan.hosts[host.index()].needs_registry
}
