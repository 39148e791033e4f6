//! Records a timeline lane for each host: its power state, and the roles that its protocols report.

use std::collections::BTreeMap;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, TimeLane};
use winstorm_scenario::{HostRef, HostView, Occurrence, Plan};
use winstorm_sim::{HostEvent, HostEventKind, HostState, World};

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
    hosts: BTreeMap<HostRef, HostLane>,
    things: Vec<TimeLane>,
}

struct HostLane {
    lane: TimeLane,
    aspects: BTreeMap<&'static str, (LaneTone, String)>,
}

impl LaneRecorder {
    pub(crate) fn new(plan: &Plan, occurrences: &[Occurrence]) -> LaneRecorder {
        let each = if plan.host_count() <= ALL_UP_TO { ALL_UP_TO } else { OF_EACH_ENTRY };
        let servers = plan.host_refs().filter(|&host| {
            plan.hosts[host.index()].has_server || plan.hosts[host.index()].needs_registry
        });
        let firsts = plan
            .by_group()
            .flat_map(|(first, all)| (first.0..).take(all.len().min(each)).map(HostRef));
        let victims = occurrences.iter().flat_map(|one| one.hosts.iter().copied().take(each));
        let mut hosts = BTreeMap::new();
        for host in servers.chain(firsts).chain(victims) {
            if hosts.len() < HOSTS_MAX && !plan.hosts[host.index()].computer.is_empty() {
                let spans = vec![(SimTime::ZERO, LaneTone::Off, "off".into())];
                let lane = TimeLane {
                    name: plan.name_of(host).into(),
                    host: Some(ActorId(host.0)),
                    spans,
                };
                hosts.insert(host, HostLane { lane, aspects: BTreeMap::new() });
            }
        }
        LaneRecorder { hosts, things: Vec::new() }
    }

    #[inline]
    pub(crate) fn on_event(&mut self, host_event: &HostEvent<'_>, plan: &Plan, world: &World) {
        let (me, at) = (HostRef(host_event.host.0), host_event.at);
        let Some(own) = self.hosts.get_mut(&me) else { return };
        let has_changed = matches!(
            host_event.kind,
            HostEventKind::Up
                | HostEventKind::Down(_)
                | HostEventKind::Paused(_)
                | HostEventKind::Moved
        );
        let mut marker = LaneUpdate { at, own, things: &mut self.things, has_changed };
        for plugin in plan.plugins().iter() {
            (plugin.reporting.lane)(
                &host_event.kind,
                &HostView { plan, world, me, at },
                &mut marker,
            );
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
        self.things.into_iter().chain(self.hosts.into_values().map(|own| own.lane)).collect()
    }
}

impl HostLane {
    fn draw(&mut self, at: SimTime, host: HostRef, world: &World) {
        let host = world.host(host.id());
        if !host.is_up() {
            self.aspects.clear();
        }
        let text = Vec::from_iter(self.aspects.values().map(|state| &*state.1)).join(", ");
        let (tone, description) =
            match (host.state(), self.aspects.values().map(|state| state.0).max()) {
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
    things: &'a mut Vec<TimeLane>,
    has_changed: bool,
}

impl LaneMarker for LaneUpdate<'_> {
    fn set_host_state(&mut self, respect: &'static str, state: Option<(LaneTone, String)>) {
        self.has_changed |= self.own.aspects.remove(respect) != state;
        self.own.aspects.extend(state.map(|state| (respect, state)));
    }

    fn set_resource_state(&mut self, name: &str, tone: LaneTone, description: &str) {
        match self.things.iter_mut().find(|thing| thing.name == name) {
            Some(thing) => {
                let home = thing.spans.iter().find(|span| span.1 == LaneTone::Serving);
                let is_away =
                    tone == LaneTone::Serving && home.is_some_and(|home| home.2 != description);
                thing.set(self.at, if is_away { LaneTone::FailedOver } else { tone }, description);
            }
            None => self.things.push(TimeLane {
                name: name.into(),
                host: None,
                spans: vec![(self.at, tone, description.into())],
            }),
        }
    }
}
