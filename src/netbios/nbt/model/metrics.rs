//! Metrics of NetBT client activity other than lookups.

use super::NbtProtocolEvent;
use super::plan::NbtPlanExt;
use crate::nbt::NameState;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Collector, Counts, Heading, Readings};
use winstorm_scenario::{FaultPlan, Plan};
use winstorm_sim::{HostEvent, HostEventKind, ProtocolEvent};

metrics! {
    REGISTER_TIME = each "client.register_time", "Name registration time", "s", Less, has_nbt,
        "The time from the start of a host's services until all of its names were registered, with \
         a WINS server if the host has one. If they never were, the time until the host went down \
         or the run ended.";
    NAMES_REGISTERED = "client.names_registered", "Name registrations", "1", Neither, has_nbt,
        "The number of times that a host registered a name.";
    NAMES_IN_CONFLICT = "client.names_in_conflict", "Names in conflict", "1", Less, has_nbt, Cost,
        "The number of names that hosts lost or could not register because another host owned \
         them.";
    SERVER_SWITCHES = "client.server_switches", "Switches to another WINS server",
        "1", Neither, has_nbt,
        "The number of times that a host switched to another of its WINS servers.";
}

fn has_nbt(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!plan.has_nbt()).then_some("no host has NetBIOS over TCP/IP")
}

/// The event that ends the measurement of a host's name registration time. Emitted when all the
/// host's names are registered, or when the run ends before they are.
#[derive(Clone, Debug)]
pub(super) struct RegistrationWaitEnded {
    pub is_registered: bool,
}

impl ProtocolEvent for RegistrationWaitEnded {}

struct NbtClientCollector {
    plan: Arc<Plan>,
    /// The boot time of each host that is still waiting for its names, by host index.
    booted: Vec<Option<SimTime>>,
    register_time: Distribution,
    counts: Counts,
}

pub(super) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    plan.host_refs().find_map(|host| plan.nbt_of(host))?;
    Some(Box::new(NbtClientCollector {
        plan: plan.clone(),
        booted: vec![None; plan.hosts.len()],
        register_time: Distribution::default(),
        counts: Counts::of(METRICS, MetricDefinition::is_counter),
    }))
}

impl Collector for NbtClientCollector {
    fn on_event(&mut self, HostEvent { at, host, kind: what }: &HostEvent<'_>) -> Option<String> {
        if matches!(what, HostEventKind::Up) && self.plan.nbt_of(*host).is_some() {
            self.booted[host.index()] = Some(*at);
        } else if let Some(RegistrationWaitEnded { is_registered: false }) = what.protocol_event() {
            self.register_time.record_pending(at.since(self.booted[host.index()].take()?));
        } else if matches!(what, HostEventKind::Down(_))
            || what.protocol_event::<RegistrationWaitEnded>().is_some()
        {
            self.register_time.record_duration(at.since(self.booted[host.index()].take()?));
        }
        let counted = match what.protocol_event()? {
            NbtProtocolEvent::Name(_, NameState::Registered { .. }) => &NAMES_REGISTERED,
            NbtProtocolEvent::Name(_, NameState::Conflict) => &NAMES_IN_CONFLICT,
            NbtProtocolEvent::ServerSwitched { .. } => &SERVER_SWITCHES,
            _ => return None,
        };
        self.counts.add(counted, 1);
        None
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        let time = REGISTER_TIME.summarize(&[], &self.register_time);
        out.under(Heading::CLIENTS).extend(time.into_iter().chain(self.counts.metrics(&[])));
    }
}
