//! Records a timeline lane for each host: its power state, and the roles that its protocols report.

use winstorm_base::{ActorId, SimTime, SortedMap};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, TimeLane};
use winstorm_scenario::{HostPlan, HostRef, HostView, Occurrence, Plan};
use winstorm_sim::HostEventKind::{Down, Moved, Paused, Up};
use winstorm_sim::{HostEvent, HostState, World};

/// The largest number of hosts for which the timeline shows a lane for every host.
const ALL_UP_TO: usize = 32;
/// The number of hosts from each scenario entry that get a timeline lane when there are too many
/// hosts to show them all.
///
/// Servers and the targets of faults also get lanes. `HOSTS_MAX` limits the total.
const OF_EACH_ENTRY: usize = 4;
const HOSTS_MAX: usize = 64;

#[derive(Default)]
pub(super) struct LaneRecorder {
    hosts: SortedMap<HostRef, HostLane>,
    resources: Vec<TimeLane>,
}

struct HostLane {
    lane: TimeLane,
    aspects: SortedMap<&'static str, (LaneTone, String)>,
}

impl LaneRecorder {
    pub(crate) fn new(plan: &Plan, occurrences: &[Occurrence]) -> LaneRecorder {
        let each = if plan.host_count() <= ALL_UP_TO { ALL_UP_TO } else { OF_EACH_ENTRY };
        let is_server = |host: &HostPlan| host.has_server || host.needs_registry;
        let servers = plan.host_refs().filter(|host| is_server(&plan.hosts[host.index()]));
        let groups = plan.by_group();
        let firsts =
            groups.flat_map(|(first, all)| (first.0..).take(all.len().min(each)).map(HostRef));
        let victims = occurrences.iter().flat_map(|one| one.hosts.iter().copied().take(each));
        let mut hosts = SortedMap::new();
        for host in servers.chain(firsts).chain(victims) {
            if hosts.len() < HOSTS_MAX && !plan.hosts[host.index()].computer.is_empty() {
                let spans = vec![(SimTime::ZERO, LaneTone::Off, "off".into())];
                let name = plan.name_of(host).into();
                let lane = TimeLane { name, host: Some(ActorId(host.0)), spans };
                hosts.insert(host, HostLane { lane, aspects: SortedMap::new() });
            }
        }
        LaneRecorder { hosts, resources: Vec::new() }
    }

    #[inline]
    pub(crate) fn on_event(&mut self, host_event: &HostEvent<'_>, plan: &Plan, world: &World) {
        let (me, at) = (HostRef(host_event.host.0), host_event.at);
        let Some(own) = self.hosts.get_mut(&me) else { return };
        let has_changed = matches!(host_event.kind, Up | Down(_) | Paused(_) | Moved);
        let mut marker = LaneUpdate { at, own, resources: &mut self.resources, has_changed };
        let view = HostView { plan, world, me, at };
        for plugin in plan.plugins().iter() {
            (plugin.reporting.lane)(&host_event.kind, &view, &mut marker);
        }
        if marker.has_changed {
            own.draw(at, me, world);
        }
    }

    /// Updates the timeline lanes after the driver has handled an event for `actor`. If `actor` is
    /// a host, only its lane is updated. Otherwise, the lanes of all hosts are updated.
    ///
    /// This is needed because a host emits no event when it starts to boot.
    pub(crate) fn refresh(&mut self, at: SimTime, actor: ActorId, world: &World) {
        let is_host = (actor.0 as usize) < world.hosts().len();
        let (first, last) = if is_host { (actor.0, actor.0) } else { (0, u32::MAX) };
        for (&host, own) in self.hosts.range_mut(HostRef(first)..=HostRef(last)) {
            if world.host(host.id()).state() != HostState::On {
                own.draw(at, host, world);
            }
        }
    }

    pub(crate) fn finish(self) -> Vec<TimeLane> {
        self.resources.into_iter().chain(self.hosts.into_values().map(|own| own.lane)).collect()
    }
}

impl HostLane {
    fn draw(&mut self, at: SimTime, host: HostRef, world: &World) {
        let host = world.host(host.id());
        if !host.is_up() {
            self.aspects.clear();
        }
        let text = Vec::from_iter(self.aspects.values().map(|state| &*state.1)).join(", ");
        let tone = self.aspects.values().map(|state| state.0).max();
        let (tone, description) = match (host.state(), tone) {
            (HostState::Off, _) => (LaneTone::Off, "off"),
            (HostState::Booting, _) => (LaneTone::Booting, "booting"),
            (HostState::ShuttingDown, _) => (LaneTone::Booting, "shutting down"),
            (HostState::Paused, _) => (LaneTone::Troubled, "stands still"),
            (HostState::On, _) if host.address().is_unspecified() => {
                (LaneTone::Troubled, "has no address")
            }
            (HostState::On, None) => (LaneTone::On, "on"),
            (HostState::On, Some(tone)) => (tone, &*text),
        };
        self.lane.set(at, tone, description);
    }
}

struct LaneUpdate<'a> {
    at: SimTime,
    own: &'a mut HostLane,
    resources: &'a mut Vec<TimeLane>,
    has_changed: bool,
}

impl LaneMarker for LaneUpdate<'_> {
    fn set_host_state(&mut self, aspect: &'static str, state: Option<(LaneTone, String)>) {
        self.has_changed |= self.own.aspects.remove(aspect) != state;
        self.own.aspects.extend(state.map(|state| (aspect, state)));
    }

    fn set_resource_state(&mut self, name: &str, tone: LaneTone, description: &str) {
        let Some(lane) = self.resources.iter_mut().find(|lane| lane.name == name) else {
            let spans = vec![(self.at, tone, description.into())];
            return self.resources.push(TimeLane { name: name.into(), host: None, spans });
        };
        let home = lane.spans.iter().find(|span| span.1 == LaneTone::Serving);
        let is_away = tone == LaneTone::Serving && home.is_some_and(|home| home.2 != description);
        lane.set(self.at, if is_away { LaneTone::FailedOver } else { tone }, description);
    }
}
