//! Explains why clients have updated their clocks too rarely.

use crate::machine::PORT;
use crate::service::{Synchronized, TimeService};
use std::any::Any;
use std::collections::BTreeSet;
use winstorm::diagnosis::{CauseKind, FailedMetric, Inquiry, Investigator, Unreachable};
use winstorm::machine::SimTime;
use winstorm::plugin::{Port, View};
use winstorm::sim::HostEvent;
use winstorm::sim::HostId;

#[derive(Default)]
pub(crate) struct TimeInvestigator {
    /// The clients that have learned the time. The world does not remember this.
    synchronized: BTreeSet<HostId>,
}

impl Investigator for TimeInvestigator {
    fn on_event(&mut self, event: &HostEvent<'_>, _: &View<'_>) {
        if event.kind.protocol_event::<Synchronized>().is_some() {
            self.synchronized.insert(event.host);
        }
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        if !matches!(question.downcast_ref(), Some(FailedMetric(name)) if name == "ntp.updates") {
            return;
        }
        let View { plan, world, .. } = inquiry.view;
        let service = |host: HostId| world.host(host).service::<TimeService>();
        let mut idle = plan.host_refs().filter(|host| !self.synchronized.contains(host));
        let client = idle.find_map(|host| Some((host, service(host)?.config.server?)));
        let Some((from, to)) = client else { return };
        inquiry.passed(
            from,
            "ntp.server-configured",
            format!("{} is configured to poll {to}", inquiry.name(from)),
        );

        // winstorm itself explains hosts that are down and packets that are lost.
        let (port, since, until) = (Port::Udp(PORT), SimTime::ZERO, inquiry.at);
        if inquiry.ask(&Unreachable { from, to, port, since, until }).is_some() {
            return;
        }
        let server = plan.host_refs().find(|host| world.host(*host).address() == to);
        if let Some(server) = server.filter(|&server| service(server).is_none()) {
            let (client, name) = (inquiry.name(from), inquiry.name(server));
            let summary = format!("{client} polls {name}, which has no time service.");
            let key = inquiry.key_of(server, "ntp");
            let (fix, setting) = (format!("{key}={{}}"), inquiry.setting_in_file(key));
            let cause = inquiry.stopped(server, CauseKind::Setting, "ntp.no-service", summary);
            cause.blame(setting).suggest([fix]);
        }
    }
}
