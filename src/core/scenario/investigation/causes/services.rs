//! Explains why a service is not running: one that the scenario defines, or a crashed built-in one.

use crate::investigation::inquiry::{CrashedService, HostUnavailable, Inquiry};
use crate::investigation::questions::{FailedService, MissingValue, UnstartedService};
use crate::investigation::values::{ValueTest, WantedData};
use crate::metrics::CauseKind;
use crate::wording::amounts::{between, clock, odds, time};
use crate::wording::values::data_of;
use crate::world::target::{HostTarget, Selection};
use winstorm_base::SimTime;
use winstorm_language::document::quoted_key;
use winstorm_language::tables::ServiceKeys;
use winstorm_sim::{Host, HostId, ProgramState, same_program};

/// The question why the named service is not running on all of these hosts.
pub(crate) struct ServiceRuns(pub HostTarget, pub String);

/// Answers [`ServiceRuns`]. A plugin that starts and stops the service is asked first.
pub(super) fn not_running(ServiceRuns(target, service): &ServiceRuns, inquiry: &mut Inquiry<'_>) {
    if inquiry.is_wanted
        && let Some(host) = running_offender(target, |host| runs(host, service), inquiry)
        && inquiry.ask(&UnstartedService { host, service: service.clone() }).is_none()
    {
        let programs = &inquiry.view.plan.group_of(host).programs;
        if programs.iter().any(|program| same_program(&program.name, service)) {
            explain(host, service, Starter::Host, inquiry);
        } else {
            inquiry.ask(&CrashedService::new(host, service, (inquiry.at, inquiry.at)));
        }
    }
}

/// Answers [`CrashedService`]. `went_down` is the time at which the host last went down.
pub(super) fn crashed(
    &CrashedService { host, ref service, period: (since, until) }: &CrashedService,
    went_down: Option<SimTime>,
    inquiry: &mut Inquiry<'_>,
) {
    let plan = inquiry.view.plan;
    let world = inquiry.view.world;
    let is_stopped = world.host(host).process_state(service) == ProgramState::Stopped;
    let found = inquiry.faults().rev().find_map(|fault| {
        let name = plan.faults[fault.fault.index()].what.crashed_service.as_ref()?;
        // A restart of the host or of the service ends a crash before its fault does.
        let lasts = match fault.until {
            Some(end) if end <= inquiry.at => since < end,
            _ => is_stopped && went_down.is_none_or(|at| at < fault.from),
        };
        let fits =
            fault.hosts.contains(&host) && same_program(name, service) && fault.from <= until;
        (fits && lasts).then_some((name, fault))
    });
    let Some((name, fault)) = found else { return };

    let restart = fault.until.map_or(String::new(), |at| format!(" until {}", clock(at)));
    let summary = format!(
        "The service {name} on {} crashed at {} because of the fault `{}`, which keeps it \
         stopped{restart}.",
        inquiry.name(host),
        clock(fault.from),
        fault.label
    );
    inquiry.stopped(host, CauseKind::Event, "service.crashed", summary).fault =
        Some(fault.label.clone());
}

/// Answers [`FailedService`].
pub(super) fn failed(question: &FailedService, inquiry: &mut Inquiry<'_>) {
    explain(
        question.host,
        &question.service,
        Starter::Plugin { failed_at_start: question.at_start },
        inquiry,
    );
}

/// What starts a service.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Starter {
    Host,
    /// A plugin, such as the cluster, which knows whether the service failed while starting.
    Plugin {
        failed_at_start: bool,
    },
}

/// Reports why a service is not running.
fn explain(host: HostId, service: &str, starter: Starter, inquiry: &mut Inquiry<'_>) {
    let plan = inquiry.view.plan;
    let world = inquiry.view.world;
    let Some(system) = world.host(host).system() else { return };
    let mut programs = system.programs().enumerate();
    let Some((index, (_, state))) = programs.find(|(_, (name, _))| same_program(name, service))
    else {
        return;
    };
    let Some(spec) = plan.group_of(host).programs.get(index) else { return };

    let subject = format!("{} on {}", spec.name, inquiry.name(host));
    let stopped = if matches!(starter, Starter::Plugin { failed_at_start: true }) {
        None
    } else {
        inquiry.view.hosts.latest_program_stop(host, index)
    };
    let fault = inquiry.faults().rfind(|fault| {
        let crashed = plan.faults[fault.fault.index()].what.crashed_service.as_ref();
        let ends_it =
            fault.prevents_boot || crashed.is_some_and(|name| same_program(name, &spec.name));
        ends_it && Some(fault.from) == stopped && fault.hosts.contains(&host)
    });
    let missing = ValueTest::needed_by(spec).find(|need| !need.holds(system.registry()));

    let (code, key, reason, remedy) = if state == ProgramState::Starting && starter == Starter::Host
    {
        let reason = format!("is still starting, which takes {}", between(spec.starts_in));
        ("service.starting", ServiceKeys::STARTS_IN, reason, None)
    } else if let Some(fault) = fault {
        return inquiry.stopped_by(fault, host, "service.crashed", &format!("{subject} stopped"));
    } else if let Some((at, mean)) = stopped.zip(spec.crashes_every) {
        let reason =
            format!("crashed at {}; it crashes every {} on average", clock(at), time(mean));
        ("service.crashes", ServiceKeys::CRASHES_EVERY, reason, None)
    } else if !spec.automatic && stopped.is_none() && starter == Starter::Host {
        let reason = "was never started: it does not start automatically".into();
        ("service.not-automatic", ServiceKeys::AUTOMATIC, reason, Some("true"))
    } else if let Some(need) = &missing {
        let data = match &need.wanted {
            WantedData::Equals(data) => format!("is {}", data_of(data)),
            WantedData::Absent | WantedData::Present => "exists".into(),
        };
        let reason = format!("cannot start unless {} {data}", need.subject());
        ("service.needs-value", ServiceKeys::NEEDS, reason, None)
    } else if stopped.is_none() && !spec.start_fails.is_never() {
        let reason = format!("failed to start, as {} of its starts do", odds(spec.start_fails));
        ("service.start-failed", ServiceKeys::START_FAILS, reason, None)
    } else {
        return;
    };

    let path = inquiry.key_of(host, &format!("service.{}.{key}", quoted_key(&spec.name)));
    inquiry.blame(host, code, format!("{subject} {reason}."), path, remedy.map(String::from));

    // If another node has the value, the way by which it should have come is a cause of its own.
    if let Some(test) = missing
        && key == ServiceKeys::NEEDS
        && starter != Starter::Host
    {
        inquiry.ask(&MissingValue { host, test });
    }
}

/// Returns whether a service or program is running on `host`.
pub(crate) fn runs(host: &Host, program: &str) -> bool {
    host.is_running() && host.process_state(program) == ProgramState::Running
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
        inquiry.ask(role.vacancy.as_deref()?);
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
