//! The history of the time service, from which its metric, its invariant and its explanation follow.

use crate::machine::PORT;
use crate::plugin::is_used;
use crate::service::{Synchronized, TimeService};
use std::any::Any;
use std::collections::BTreeMap;
use winstorm::diagnosis::{FailedMetric, Inquiry, Unreachable};
use winstorm::machine::{SimDuration, SimTime};
use winstorm::metrics::{Heading, Readings, Violation, metrics};
use winstorm::plugin::{FaultPlan, History, Invariant, Plan, Port, Recording, View, host_at};
use winstorm::sim::{HostEvent, HostId};

// Defines `METRICS`. Each entry has the metric's name, its title, its unit ("1" for a count), which
// direction is better, its requirement, its role in the summary and its description.
metrics! {
    UPDATES = "ntp.updates", "Clock updates", "1", Neither, has_ntp, Headline,
        "The number of replies from which clients set their clocks.";
}

fn has_ntp(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!is_used(plan)).then_some("no host has `ntp`")
}

pub(crate) const ACCURATE: Invariant = Invariant {
    name: "ntp-accurate",
    description: "a client learns the true time to within a second",
};

#[derive(Clone, Default)]
pub(crate) struct TimeHistory {
    /// The number of times that each client has learned the time.
    updates: BTreeMap<HostId, u32>,
}

impl History for TimeHistory {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        let Some(Synchronized(time)) = kind.protocol_event() else { return };
        *self.updates.entry(host).or_default() += 1;

        // Only the simulator knows the true time.
        let truth = SimDuration::from_secs(run.plan.epoch_unix_s) + at.since(SimTime::ZERO);
        let error = SimDuration(time.0.abs_diff(truth.0));
        run.checked(ACCURATE);
        if error > SimDuration::from_secs(1) {
            let text = format!("{} accepted a time that is off by {error}", run.name_of(host));
            run.violated(Violation::of(ACCURATE, at, text).with_hosts([host]));
        }
    }
}

/// Reports the metric. Hooks are also called for runs without a time service, which have no history.
pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<TimeHistory>() else { return };
    let total: u32 = history.updates.values().sum();
    out.under(Heading::CLIENTS).push(UPDATES.count(&[], total.into()));
}

/// Explains too few updates by a client that has never learned the time.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<TimeHistory>() else { return };
    if !matches!(question.downcast_ref(), Some(FailedMetric(name)) if name == UPDATES.name) {
        return;
    }
    let View { plan, world, .. } = inquiry.view;
    let service = |host: HostId| world.host(host).service::<TimeService>();
    let mut idle = plan.host_refs().filter(|host| !history.updates.contains_key(host));
    let polling = idle.find_map(|host| Some((host, service(host)?.config.server?)));
    let Some((from, to)) = polling else { return };
    let client = inquiry.name(from);
    let hop = format!("{client} is configured to poll {to}");
    inquiry.passed(from, "ntp.server-configured", hop);

    // winstorm itself explains hosts that are down and packets that are lost.
    let (port, since, until) = (Port::Udp(PORT), SimTime::ZERO, inquiry.at);
    if inquiry.ask(&Unreachable { from, to, port, since, until }).is_some() {
        return;
    }
    if let Some(server) = host_at(to, world).filter(|&server| service(server).is_none()) {
        let name = inquiry.name(server);
        let summary = format!("{client} polls {name}, which has no time service.");
        let path = inquiry.key_of(server, "ntp");
        inquiry.blame(server, "ntp.no-service", summary, path, Some("{}".into()));
    }
}
