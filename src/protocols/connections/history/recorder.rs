//! Records the connect calls of the programs, and the periods in which they got no answer.

use crate::host::programs::ProgramEvent;
use crate::keys::plan::{ConnectionsPlan, workloads};
use crate::machines::behavior::AddressOrder;
use crate::machines::client::{ClientEvent, Failure};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::LaneTone;
use winstorm_scenario::metrics::distribution::{Distribution, Period};
use winstorm_scenario::metrics::lookups::NOTICEABLE;
use winstorm_scenario::{Detail, History, Plan, Recording, View};
use winstorm_sim::{HostEvent, HostId};

/// The shortest lookup that counts as time without an address.
const SLOW_LOOKUP: SimDuration = SimDuration::from_millis(100);

/// The history of all workloads of connections, in the order of the plan.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionsHistory {
    pub workloads: Vec<WorkloadHistory>,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct WorkloadHistory {
    /// The waits that were outages, in the order of their ends.
    pub outages: Vec<Wait>,
    /// The durations of the connect calls that succeeded.
    pub connect_times: Distribution,
    pub failed_calls: u64,
    pub answers: u64,
    /// Whether any program has started.
    pub has_started: bool,
    programs: SortedMap<HostId, ProgramHistory>,
}

#[derive(Clone, Default, Debug)]
struct ProgramHistory {
    /// The time of the last answer, or else of the program's start.
    served_at: Option<SimTime>,
    /// The address of the last connection.
    address: Option<Ipv4Addr>,
    wait: Option<Wait>,
}

/// The time from when a program needs its server until it has an answer, across all errors.
#[derive(Clone, Debug)]
pub(crate) struct Wait {
    pub host: HostId,
    /// The time of the program's previous answer, or of its start.
    pub served_at: SimTime,
    pub period: Range<SimTime>,
    /// Whether the run or the program ended first.
    pub is_open: bool,
    /// Whether the run ended first.
    pub outlasts_run: bool,
    /// The address at which the server answered, or at which it was running at the end of an open wait.
    pub new_address: Option<Ipv4Addr>,
    /// When and how the program learned that its connection was dead.
    pub lost: Option<(SimTime, Failure)>,
    /// The reason why the last connect call failed.
    pub last_failure: Option<Failure>,
    /// The changes in the addresses that the driver had for the name.
    pub answers: Vec<Answer>,
}

#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub since: SimTime,
    pub addresses: Vec<Ipv4Addr>,
    /// The first time at which a lookup gave these addresses while the server was running at another one.
    outdated_at: Option<SimTime>,
}

pub(crate) fn history(plan: &Arc<Plan>, _: Detail) -> Option<Box<dyn History>> {
    let count = workloads(plan).len();
    let history = ConnectionsHistory { workloads: vec![WorkloadHistory::default(); count] };
    (count > 0).then(|| Box::new(history) as Box<dyn History>)
}

/// Returns [`ConnectsTo::unanswered`](winstorm_scenario::ConnectsTo::unanswered) for the workload at `index`.
pub(crate) fn unanswered(index: usize, host: HostId, now: SimTime, view: &View<'_>) -> Vec<Period> {
    let history = view.history::<ConnectionsHistory>().expect("the plan has a workload");
    let plan = &workloads(view.plan)[index];
    let mut periods = Vec::new();
    for wait in history.workloads[index].outages_so_far(plan, now, view) {
        let Range { start, end } = wait.period;
        // A driver that tries an offline address first is slow on the best of networks.
        let is_merely_slow = plan.behavior.order != AddressOrder::Parallel
            && wait.lost.is_none()
            && wait.last_failure.is_none()
            && wait.answers.iter().any(|answer| answer.addresses.len() > 1);
        if wait.host == host && !is_merely_slow {
            // No network would help a program that has been given an outdated address.
            let mut lookups = wait.answers.iter().filter(|answer| !answer.addresses.is_empty());
            let misled = lookups.find_map(|answer| answer.outdated_at);
            periods.push((start, misled.or((!wait.is_open || end < now).then_some(end))));
        }
    }
    periods
}

impl History for ConnectionsHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let plans = workloads(run.plan);
        match event.kind.protocol_event() {
            Some(ProgramEvent::Client(index, own)) => {
                self.workloads[*index].record(own, event.host, &plans[*index], run);
            }
            Some(&ProgramEvent::Ended(index)) => {
                self.workloads[index].end_program(event.host, &plans[index], run);
                if run.world.host(event.host).is_running() {
                    run.set_lane_state(event.host, LANE_ASPECT, None);
                }
            }
            None => {}
        }
    }

    fn is_recovering(&self, now: SimTime, view: &View<'_>) -> bool {
        self.workloads.iter().zip(workloads(view.plan)).any(|(workload, plan)| {
            let mut waits = workload.programs.values().filter_map(|program| program.wait.as_ref());
            waits.any(|wait| wait.is_outage(now, plan))
        })
    }

    fn end(&mut self, run: &mut Recording<'_>) {
        for (workload, plan) in self.workloads.iter_mut().zip(workloads(run.plan)) {
            let earlier = workload.outages.len();
            for &host in &plan.hosts {
                workload.end_program(host, plan, run);
            }
            for wait in &mut workload.outages[earlier..] {
                wait.outlasts_run = true;
            }
        }
    }
}

impl WorkloadHistory {
    /// Returns the outages, including those that are under way at `now`.
    pub(crate) fn outages_so_far(
        &self,
        plan: &ConnectionsPlan,
        now: SimTime,
        view: &View<'_>,
    ) -> Vec<Wait> {
        let mut outages = self.outages.clone();
        for wait in self.programs.values().filter_map(|program| program.wait.as_ref()) {
            if wait.is_outage(now, plan) {
                let address = plan.server.address_now(view.plan, view.world);
                outages.push(Wait { outlasts_run: true, ..wait.clone().cut_short(now, address) });
            }
        }
        outages
    }

    fn record(
        &mut self,
        event: &ClientEvent,
        host: HostId,
        plan: &ConnectionsPlan,
        run: &mut Recording<'_>,
    ) {
        let now = run.now;
        self.has_started = true;
        let program = self.programs.entry(host).or_default();
        let served_at = *program.served_at.get_or_insert(now);
        let wait = program.wait.get_or_insert_with(|| Wait::new(host, served_at, now));
        let server = || plan.server_name.text();
        match *event {
            ClientEvent::NeedsServer => {}
            ClientEvent::Resolved(ref addresses, took) => {
                if took >= SLOW_LOOKUP {
                    // The host's clock, by which the time was taken, may run fast.
                    let began = SimTime(now.0.saturating_sub(took.0)).max(wait.period.start);
                    wait.set_addresses(began, &[], None);
                }
                // A server may have several addresses, so only a program in trouble has a wrong one.
                let current =
                    wait.has_failed().then(|| plan.server.address_now(run.plan, run.world));
                wait.set_addresses(now, addresses, current.flatten());
            }
            ClientEvent::Connected(address, took) => {
                wait.new_address = Some(address);
                self.connect_times.record_duration(took);
            }
            ClientEvent::CallFailed(why) => {
                self.failed_calls += 1;
                if !wait.has_failed() {
                    let text = format!("cannot connect to {}: {}", server(), describe_failure(why));
                    note_failure(host, plan, text, run);
                }
                wait.last_failure = Some(why);
            }
            ClientEvent::ConnectionLost(why) => {
                if !wait.has_failed() {
                    let text =
                        format!("loses its connection to {}: {}", server(), describe_failure(why));
                    note_failure(host, plan, text, run);
                }
                wait.lost.get_or_insert((now, why));
            }
            ClientEvent::Answered => {
                self.answers += 1;
                let mut wait = program.wait.take().expect("the wait was just inserted");
                program.address = wait.new_address.or(program.address);
                program.served_at = Some(now);
                if wait.is_outage(now, plan) {
                    // The server's own work on the request is no part of the outage.
                    let until = SimTime(now.0.saturating_sub(plan.usage.request_takes.0));
                    wait.period.end = until.max(wait.period.start);
                    wait.new_address = program.address;
                    self.outages.push(wait);
                    run.note(host, format!("{} gets answers from {} again", plan.name, server()));
                    run.set_lane_state(host, LANE_ASPECT, None);
                }
            }
        }
    }

    fn end_program(&mut self, host: HostId, plan: &ConnectionsPlan, run: &Recording<'_>) {
        let wait = self.programs.remove(&host).and_then(|program| program.wait);
        if let Some(wait) = wait.filter(|wait| wait.is_outage(run.now, plan)) {
            let address = plan.server.address_now(run.plan, run.world);
            self.outages.push(wait.cut_short(run.now, address));
        }
    }
}

impl Wait {
    fn new(host: HostId, served_at: SimTime, now: SimTime) -> Wait {
        Wait {
            host,
            served_at,
            period: now..now,
            is_open: false,
            outlasts_run: false,
            new_address: None,
            lost: None,
            last_failure: None,
            answers: Vec::new(),
        }
    }

    /// Returns the periods in which the driver had no address at which the server would answer.
    pub(crate) fn without_address(&self) -> Vec<Range<SimTime>> {
        let mut periods = Vec::new();
        for (index, answer) in self.answers.iter().enumerate() {
            let is_useless = match self.new_address {
                Some(address) => !answer.addresses.contains(&address),
                None => answer.addresses.is_empty(),
            };
            if is_useless || answer.outdated_at.is_some() {
                let until = self.answers.get(index + 1).map_or(self.period.end, |next| next.since);
                periods.push(answer.since..until);
            }
        }
        periods
    }

    fn has_failed(&self) -> bool {
        self.lost.is_some() || self.last_failure.is_some()
    }

    /// Returns whether the wait counts as an outage if it lasts until `now`.
    fn is_outage(&self, now: SimTime, plan: &ConnectionsPlan) -> bool {
        self.has_failed() || now.since(self.period.start) >= plan.usage.request_takes + NOTICEABLE
    }

    fn cut_short(self, now: SimTime, server_address: Option<Ipv4Addr>) -> Wait {
        Wait { period: self.period.start..now, is_open: true, new_address: server_address, ..self }
    }

    fn set_addresses(&mut self, since: SimTime, addresses: &[Ipv4Addr], server: Option<Ipv4Addr>) {
        let is_outdated = server.is_some_and(|server| !addresses.contains(&server));
        let outdated_at = is_outdated.then_some(since);
        match self.answers.last_mut() {
            Some(last) if last.addresses == addresses => {
                last.outdated_at = last.outdated_at.or(outdated_at)
            }
            _ => self.answers.push(Answer { since, addresses: addresses.to_vec(), outdated_at }),
        }
    }
}

/// The aspect of a host's lane that shows whether its programs have their server.
const LANE_ASPECT: &str = "connections";

fn note_failure(host: HostId, plan: &ConnectionsPlan, text: String, run: &mut Recording<'_>) {
    run.note(host, format!("{} {text}", plan.name));
    let state = format!("waiting for {}", plan.server_name.text());
    run.set_lane_state(host, LANE_ASPECT, Some((LaneTone::Troubled, state)));
}

/// Describes a failure as a clause that can follow a colon.
pub(crate) fn describe_failure(failure: Failure) -> &'static str {
    match failure {
        Failure::NotResolved => "the name is not resolved",
        Failure::Refused => "the connection is refused",
        Failure::Unreachable => "the address is unreachable",
        Failure::Reset => "the connection is reset",
        Failure::TimedOut => "no response arrives in time",
    }
}
