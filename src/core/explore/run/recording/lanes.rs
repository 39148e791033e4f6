//! Records a timeline lane for each host: its power state, and the roles that its protocols report.
//! The same events provide the data for the overview chart.

use super::activity::{count, count_lookup, subnet_lanes};
use super::histories::Histories;
use crate::run::schedule::Schedule;
use std::sync::Arc;
use winstorm_base::{ActorId, SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::{
    Activity, LaneClause, LaneMarker, LaneText, LaneTone, LostName, Tally, TimeLane,
};
use winstorm_scenario::observation::serving::{is_server, is_silent_change, is_unreachable};
use winstorm_scenario::{CompletedLookup, FailedLookup, HostView, Plan};
use winstorm_sim::HostEventKind::{Down, Moved, Up};
use winstorm_sim::{HostEvent, HostId, HostState, World};

/// The largest number of hosts for which the timeline shows a lane for every host.
const ALL_UP_TO: usize = 32;
/// The number of hosts from each scenario entry that get a timeline lane when there are too many
/// hosts to show them all.
///
/// Servers and the targets of faults also get lanes. `HOSTS_MAX` limits the total.
const OF_EACH_ENTRY: usize = 4;
const HOSTS_MAX: usize = 64;
/// The maximum number of lanes for subnets with failed lookups, and also for the roles that
/// histories report.
const SUBNETS_MAX: usize = 16;
/// The maximum number of hosts with lanes, and of logged lookups, in a run that records details.
const DETAILED_HOSTS_MAX: usize = 20_000;
const LOGGED_LOOKUPS_MAX: usize = 1_000_000;
const LOG_BLOCK: usize = 1000;
/// The description of a host that has a [`LostName`].
const LACKS_NAME: &str = "cannot resolve a name";

#[derive(Clone, Default)]
pub(crate) struct LaneRecorder {
    hosts: SortedMap<HostId, HostLane>,
    /// Whether there are more lanes than the timeline shows.
    details: bool,
    /// The hosts that the timeline shows, if there are `details`.
    in_timeline: SortedSet<HostId>,
    pub(crate) activity: Activity,
    /// The lookups before those in the log of `activity`, in blocks of [`LOG_BLOCK`]. Snapshots share
    /// the blocks.
    earlier_lookups: Vec<Arc<Vec<(SimTime, FailedLookup)>>>,
    /// The time resolution of the activity.
    grain: SimDuration,
    /// The hosts whose lanes are redrawn once the current event has been handled.
    outdated: Vec<HostId>,
}

#[derive(Clone)]
struct HostLane {
    lane: TimeLane,
    aspects: SortedMap<&'static str, (LaneTone, String)>,
    answers: SortedMap<&'static str, Tally>,
    lost_names: Vec<LostName>,
}

impl LaneRecorder {
    pub(crate) fn new(plan: &Plan, schedule: &Schedule, details: bool) -> LaneRecorder {
        let mut hosts = SortedMap::new();
        for host in hosts_with_lanes(plan, schedule, details) {
            let mut lane = TimeLane::new(plan.name_of(host).into(), Some(ActorId(host.0)));
            lane.set(SimTime::ZERO, LaneTone::Off, "off");
            let (aspects, answers, lost_names) = Default::default();
            hosts.insert(host, HostLane { lane, aspects, answers, lost_names });
        }
        LaneRecorder {
            hosts,
            details,
            activity: Activity { lookup_log: details.then(Vec::new), ..Activity::default() },
            grain: Activity::grain(plan.duration),
            ..LaneRecorder::default()
        }
    }

    /// Returns whether a run with `schedule` records the same lanes.
    pub(crate) fn has_lanes_for(&self, plan: &Plan, schedule: &Schedule) -> bool {
        !self.is_enabled()
            || hosts_with_lanes(plan, schedule, self.details).iter().eq(self.hosts.keys())
    }

    /// Chooses the lanes that the timeline shows.
    pub(crate) fn choose_timeline(&mut self, plan: &Plan, schedule: &Schedule) {
        if self.details {
            self.in_timeline = hosts_with_lanes(plan, schedule, false);
        }
    }

    #[inline]
    pub(crate) fn is_enabled(&self) -> bool {
        !self.hosts.is_empty()
    }

    #[inline]
    pub(crate) fn on_event(&mut self, host_event: &HostEvent<'_>, plan: &Plan, world: &World) {
        if self.is_enabled() {
            self.update_lane(host_event, plan, world);
        }
    }

    fn update_lane(&mut self, host_event: &HostEvent<'_>, plan: &Plan, world: &World) {
        let me = host_event.host;
        let at = host_event.at;
        let Some(own) = self.hosts.get_mut(&me) else { return };
        let has_changed =
            matches!(host_event.kind, Up | Down(_) | Moved) || is_silent_change(&host_event.kind);
        let mut marker = LaneUpdate { at, own, grain: self.grain, has_changed };
        let view = HostView { plan, world, me, at };
        for plugin in plan.plugins.iter() {
            (plugin.reporting.lane)(&host_event.kind, &view, &mut marker);
        }
        if marker.has_changed {
            own.draw(at, me, world);
        }
    }

    /// Records the outcome of a lookup, and the loss of a name that the lookup has ended.
    #[inline]
    pub(crate) fn looked_up(&mut self, ended: &CompletedLookup<'_>, loss: Option<LostName>) {
        if !self.is_enabled() {
            return;
        }
        let lookup = &ended.lookup;
        if self.earlier_lookups.len() * LOG_BLOCK == LOGGED_LOOKUPS_MAX {
            self.activity.lookup_log = None;
            self.earlier_lookups.clear();
        }
        if let Some(log) = &mut self.activity.lookup_log {
            log.push((lookup.ended, ended.into()));
            if log.len() == LOG_BLOCK {
                self.earlier_lookups.push(Arc::new(std::mem::take(log)));
            }
        }
        count_lookup(&mut self.activity, lookup, self.grain);
        if let Some(loss) = loss {
            self.add_loss(loss);
        }
    }

    fn add_loss(&mut self, loss: LostName) {
        if let Some(own) = self.hosts.get_mut(&loss.client) {
            own.lost_names.push(loss);
        }
    }

    /// Sets or clears one aspect of the state of `host`, if the host has a lane.
    pub(crate) fn set_state(
        &mut self,
        host: HostId,
        aspect: &'static str,
        state: Option<(LaneTone, String)>,
    ) {
        if self.hosts.get_mut(&host).is_some_and(|own| own.set(aspect, state)) {
            self.outdated.push(host);
        }
    }

    /// Redraws the lanes whose [state](LaneRecorder::set_state) has changed during one event.
    #[inline]
    pub(crate) fn settle(&mut self, at: SimTime, world: &World) {
        if !self.is_enabled() {
            return;
        }
        for host in self.outdated.drain(..) {
            self.hosts
                .get_mut(&host)
                .expect("only hosts with lanes are listed")
                .draw(at, host, world);
        }
    }

    /// Updates the timeline lanes after the driver has handled an event for `actor`. If `actor` is
    /// a host, only its lane is updated. Otherwise, the lanes of all hosts are updated.
    ///
    /// This is needed because a host emits no event when it starts to boot.
    #[inline]
    pub(crate) fn refresh(&mut self, at: SimTime, actor: ActorId, world: &World) {
        if !self.is_enabled() {
            return;
        }
        let is_host = (actor.0 as usize) < world.hosts().len();
        let (first, last) = if is_host { (actor.0, actor.0) } else { (0, u32::MAX) };
        for (&host, own) in self.hosts.range_mut(HostId(first)..=HostId(last)) {
            if world.host(host).state() != HostState::On {
                own.draw(at, host, world);
            }
        }
    }

    /// Returns the lanes (`resources`, `roles`, subnets with failed lookups, hosts) and the activity.
    pub(crate) fn finish(
        mut self,
        plan: &Plan,
        histories: &Histories,
        resources: Vec<TimeLane>,
        roles: Vec<TimeLane>,
        mut activity: Activity,
    ) -> (Vec<TimeLane>, Activity) {
        if !self.is_enabled() {
            return Default::default();
        }
        for loss in histories.lookups.episodes.remaining_losses(&histories.hosts) {
            self.add_loss(loss);
        }
        if let Some(log) = &mut activity.lookup_log {
            let earlier = self.earlier_lookups.into_iter().flat_map(Arc::unwrap_or_clone);
            *log = earlier.chain(std::mem::take(log)).collect();
        }
        let subnets = subnet_lanes(plan, &histories.lookups.counts);
        let mut lanes = resources;
        for (all, what) in [(roles, "subnet roles"), (subnets, "subnets with failed lookups")] {
            if all.len() > SUBNETS_MAX {
                let count = all.len();
                activity.omissions.push(format!("Only {SUBNETS_MAX} of {count} {what} are shown."));
            }
            lanes.extend(all.into_iter().take(SUBNETS_MAX));
        }
        for (host, HostLane { mut lane, answers, mut lost_names, .. }) in self.hosts {
            let is_in_timeline = !self.details || self.in_timeline.contains(&host);
            sort_by_key(&mut lost_names, |loss| loss.from);
            mark_losses(&mut lane, &lost_names);
            activity.lost_names.append(&mut lost_names);
            let named = |(service, tally)| (service, lane.name.clone(), tally);
            activity.answers.extend(answers.into_iter().map(named));
            if is_in_timeline { lanes.push(lane) } else { activity.other_lanes.push(lane) }
        }
        (lanes, activity)
    }
}

/// Returns the servers, the first hosts of each entry, and the targets of faults. With `details`,
/// the other hosts follow.
fn hosts_with_lanes(plan: &Plan, schedule: &Schedule, details: bool) -> SortedSet<HostId> {
    let each = if plan.host_count() <= ALL_UP_TO { ALL_UP_TO } else { OF_EACH_ENTRY };
    let servers = plan.host_refs().filter(|host| is_server(&plan.hosts[host.index()]));
    let groups = plan.by_group();
    let firsts = groups.flat_map(|(first, all)| (first.0..).take(all.len().min(each)).map(HostId));
    let targets =
        schedule.occurrences.iter().map(|one| &one.hosts).chain(&schedule.waiting_targets);
    let victims = targets.flat_map(|hosts| hosts.iter().copied().take(each));
    let others = plan.host_refs().take_while(|_| details);

    let hosts_max = if details { DETAILED_HOSTS_MAX } else { HOSTS_MAX };
    let mut hosts = SortedSet::new();
    for host in servers.chain(firsts).chain(victims).chain(others) {
        if hosts.len() < hosts_max && !plan.hosts[host.index()].computer.is_empty() {
            hosts.insert(host);
        }
    }
    hosts
}

/// Marks the host of `lane` as troubled whenever it runs and has one of the `losses`.
///
/// This is done after the run, because only later lookups tell when a loss has ended.
fn mark_losses(lane: &mut TimeLane, losses: &[LostName]) {
    if losses.is_empty() {
        return;
    }
    // For each time at which the state may change, the change in the number of lost names.
    let mut changes: SortedMap<SimTime, i64> = SortedMap::new();
    changes.extend(lane.spans.iter().map(|&(at, ..)| (at, 0)));
    for loss in losses {
        *changes.entry(loss.from).or_default() += 1;
        if let Some(until) = loss.until {
            *changes.entry(until).or_default() -= 1;
        }
    }
    let spans = std::mem::take(&mut lane.spans);
    let mut lost_count = 0;
    for (at, change) in changes {
        lost_count += change;
        let (_, tone, description) = &spans[spans.partition_point(|span| span.0 <= at) - 1];
        match tone {
            _ if lost_count == 0 => lane.set(at, *tone, description.clone()),
            LaneTone::Off | LaneTone::Booting => lane.set(at, *tone, description.clone()),
            LaneTone::On => lane.set(at, LaneTone::Troubled, LACKS_NAME),
            _ => {
                let mut description = description.clone();
                description.clauses.insert(0, LaneClause::new(LACKS_NAME));
                lane.set(at, LaneTone::Troubled, description);
            }
        }
    }
}

impl HostLane {
    /// Sets or clears one aspect of the host's state, and returns whether it has changed. Aspects
    /// are described in the order of their names.
    fn set(&mut self, aspect: &'static str, state: Option<(LaneTone, String)>) -> bool {
        let has_changed = self.aspects.remove(aspect) != state;
        self.aspects.extend(state.map(|state| (aspect, state)));
        has_changed
    }

    fn describe_aspects(&self) -> LaneText {
        let mut clauses = Vec::with_capacity(self.aspects.len());
        for (&aspect, (tone, text)) in &self.aspects {
            clauses.push(LaneClause { text: text.clone(), aspect: Some((aspect, *tone)) });
        }
        LaneText { clauses, owner: None }
    }

    fn draw(&mut self, at: SimTime, host: HostId, world: &World) {
        let is_unrouted = world.unrouted_network(host).is_some();
        let is_cut_off = is_unreachable(host, world);
        let host = world.host(host);
        if !host.is_up() {
            self.aspects.clear();
        }
        let tone = self.aspects.values().map(|&(tone, _)| tone).max();
        let (tone, description) = match (host.state(), tone) {
            (HostState::Off, _) => (LaneTone::Off, "off"),
            (HostState::Booting, _) => (LaneTone::Booting, "booting"),
            (HostState::ShuttingDown, _) => (LaneTone::Booting, "shutting down"),
            (HostState::Paused, _) => (LaneTone::Troubled, "paused"),
            (HostState::On, _) if host.address().is_unspecified() => {
                (LaneTone::Troubled, "no IP address")
            }
            (HostState::On, None) if host.address().is_link_local() => {
                (LaneTone::Troubled, "self-assigned IP address")
            }
            (HostState::On, None) if is_unrouted => (LaneTone::Troubled, "foreign IP address"),
            (HostState::On, _) if is_cut_off => (LaneTone::Troubled, "unreachable"),
            (HostState::On, None) => (LaneTone::On, "on"),
            (HostState::On, Some(tone)) => return self.lane.set(at, tone, self.describe_aspects()),
        };
        self.lane.set(at, tone, description);
    }
}

struct LaneUpdate<'a> {
    at: SimTime,
    own: &'a mut HostLane,
    grain: SimDuration,
    has_changed: bool,
}

impl LaneMarker for LaneUpdate<'_> {
    fn set_host_state(&mut self, aspect: &'static str, state: Option<(LaneTone, String)>) {
        self.has_changed |= self.own.set(aspect, state);
    }

    fn count_answer(&mut self, service: &'static str) {
        count(self.own.answers.entry(service).or_default(), self.at, self.grain);
    }
}
