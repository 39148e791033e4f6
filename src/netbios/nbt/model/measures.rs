//! Metrics of NetBT client activity other than lookups.

use super::NbtNews;
use super::plan::NbtPlanExt;
use crate::nbt::NameState;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::{Definition, measures};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Counts, Heading, Readings, Watcher};
use winstorm_scenario::{HostRef, Plan};
use winstorm_sim::{Happening, News, What};

measures! {
    REGISTER_TIME = each "client.register_time", "s", Less, Clients,
        "From the start of a host's services until all its names were registered, or, if they never were, until \
         the host went down or the run ended.";
    NAMES_REGISTERED = "client.names_registered", "1", Neither, Clients,
        "Names that hosts registered, each time.";
    NAMES_IN_CONFLICT = "client.names_in_conflict", "1", Less, Clients,
        "Names that hosts lost, or did not get, because somebody else had them.";
    SERVER_SWITCHES = "client.server_switches", "1", Neither, Clients,
        "How often a host turned to another of its WINS servers.";
}

/// The event that ends a host's wait for its names: either all are registered, or the run has
/// ended.
#[derive(Clone, Debug)]
pub(super) struct WaitIsOver;

impl News for WaitIsOver {}

struct ClientMeasures {
    plan: Arc<Plan>,
    /// The boot time of each host that is still waiting for its names, by host index.
    booted: Vec<Option<SimTime>>,
    register_time: Distribution,
    counts: Counts,
}

pub(super) fn watcher(plan: &Arc<Plan>) -> Option<Box<dyn Watcher>> {
    plan.host_refs().find_map(|host| plan.nbt_of(host))?;
    Some(Box::new(ClientMeasures {
        plan: plan.clone(),
        booted: vec![None; plan.hosts.len()],
        register_time: Distribution::default(),
        counts: Counts::of(MEASURES, Definition::is_counter),
    }))
}

impl Watcher for ClientMeasures {
    fn happened(&mut self, Happening { at, host, what }: &Happening<'_>) -> Option<String> {
        let host = HostRef(host.0);
        if matches!(what, What::Up) && self.plan.nbt_of(host).is_some() {
            self.booted[host.index()] = Some(*at);
        } else if matches!(what, What::Down(_)) || what.news::<WaitIsOver>().is_some() {
            self.register_time.record_duration(at.since(self.booted[host.index()].take()?));
        }
        let counted = match what.news()? {
            NbtNews::Name(_, NameState::Registered { .. }) => &NAMES_REGISTERED,
            NbtNews::Name(_, NameState::Conflict) => &NAMES_IN_CONFLICT,
            NbtNews::ServerSwitched { .. } => &SERVER_SWITCHES,
            NbtNews::Name(..)
            | NbtNews::HasServer(_)
            | NbtNews::Asks(..)
            | NbtNews::Resolved { .. } => return None,
        };
        self.counts.add(counted, 1);
        None
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        let time = REGISTER_TIME.of(&[], &self.register_time);
        out.under(Heading::Clients).extend(time.into_iter().chain(self.counts.measures(&[])));
    }
}
