//! The context in which faults, steps and workloads act on a running world, and the state that
//! persists between their actions.

use super::drawn::{DrawnStory, WorkDeed};
use super::explain::hosts_in_words;
use super::target::{Choose, HostTarget};
use super::types::{HostRef, StepRef};
use super::world_plan::WorldPlan;
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::{ActorId, Scheduler, SimTime, Stream, Streams};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::Carrier;
use winstorm_sim::{Death, Life, World, kind};

/// The key under which a fault holds a host that it keeps powered off. See [`Stage::hold`].
pub const DOWN: &str = "down";

/// The kernel actors that run the parts of a plan.
#[derive(Clone, Debug)]
pub struct Places {
    /// The actor of each fault.
    pub fault_actors: Vec<ActorId>,
    /// The actor of each workload.
    pub workload_actors: Vec<ActorId>,
    /// The actor that executes steps.
    pub operator: ActorId,
}

/// The state that persists between the actions of faults, steps and workloads.
pub struct Lasting {
    /// The actors that run the parts of the plan.
    pub places: Places,
    /// The source of the run's random number streams.
    pub streams: Streams,
    /// The record of randomly drawn actions, or `None` if recording is off.
    pub drawn: Option<DrawnStory>,
    next_request: u32,
    /// The step being executed, to which later responses to its requests are attributed.
    stepping: Option<StepRef>,
    asked_by: BTreeMap<u32, StepRef>,
    /// Notes on the outcome of the current step.
    remarks: Vec<String>,
    /// Deferred actions, by due time and host.
    later: BTreeMap<(SimTime, HostRef), Vec<Later>>,
    /// The number of faults that hold each (host, aspect, instance number).
    held: BTreeMap<(HostRef, &'static str, u32), u32>,
    /// Hosts to boot once no fault keeps them powered off.
    to_boot: BTreeSet<HostRef>,
    /// Links and routers that a fault has taken down at some point in the run.
    broken: BTreeMap<Carrier, Broken>,
}

type Later = Box<dyn FnOnce(&mut Stage<'_>)>;

/// The context through which a fault, step or workload acts on the world.
pub struct Stage<'a> {
    /// The plan that the world was built from.
    pub plan: &'a WorldPlan,
    /// The running world.
    pub world: &'a mut World,
    /// The kernel, for scheduling events.
    pub sched: &'a mut Kernel,
    /// The state that persists between actions.
    pub lasting: &'a mut Lasting,
}

impl Stage<'_> {
    /// Returns the current simulated time.
    pub fn now(&self) -> SimTime {
        self.sched.now()
    }

    /// Acquires (if `begins`) or releases a fault's hold on the aspect `what` of `host`. Several
    /// faults may hold the same aspect; `number` distinguishes instances of it.
    ///
    /// Returns whether the caller should apply the change, which is `false` on release while
    /// another fault still has a hold.
    pub fn hold(&mut self, host: HostRef, what: &'static str, number: u32, begins: bool) -> bool {
        let before = self.lasting.held.remove(&(host, what, number)).unwrap_or(0);
        let count = if begins { before + 1 } else { before.saturating_sub(1) };
        self.lasting.held.extend((count > 0).then_some(((host, what, number), count)));
        begins || count == 0
    }

    /// Returns the instance numbers of the aspect `what` of `host` that faults currently hold.
    pub fn held(&self, host: HostRef, what: &'static str) -> impl DoubleEndedIterator<Item = u32> {
        let all = self.lasting.held.range((host, what, 0)..=(host, what, u32::MAX));
        all.map(|((.., number), _)| *number)
    }

    /// Keeps `host` powered off. A host that was running boots again when the last such hold is
    /// released.
    pub fn keep_down(&mut self, host: HostRef) {
        self.hold(host, DOWN, 0, true);
        if self.world.host(host.id()).life() != Life::Off {
            self.lasting.to_boot.insert(host);
        }
    }

    /// Releases one hold taken by `keep_down`.
    pub fn let_up(&mut self, host: HostRef) {
        if self.hold(host, DOWN, 0, false) && self.lasting.to_boot.remove(&host) {
            self.boot(host);
        }
    }

    /// Boots `host` as soon as no fault keeps it powered off.
    pub fn boot(&mut self, host: HostRef) {
        if self.held(host, DOWN).next().is_some() {
            self.lasting.to_boot.insert(host);
            return;
        }
        let id = host.id();
        if matches!(self.world.host(id).life(), Life::ShuttingDown | Life::Paused) {
            // An operator who presses the power button does not wait for a hung host.
            self.world.kill(id, Death::PowerCut, self.sched);
        }
        let range = self.plan.group_of(host).boot_takes;
        let takes = self.world.boot_time(self.plan.name_of(host), id, range);
        self.world.boot(id, takes, self.sched);
    }

    /// Executes a step. Returns the notes on its immediate outcome, as a suffix for its
    /// description.
    pub(super) fn make(&mut self, step: StepRef, act: impl Fn(&mut Stage<'_>)) -> String {
        self.lasting.stepping = Some(step);
        act(self);
        self.lasting.stepping = None;
        self.lasting.remarks.drain(..).map(|remark| format!("; {remark}")).collect()
    }

    /// Returns the index of the current step, or 0 outside a step.
    pub fn step_number(&self) -> u32 {
        self.lasting.stepping.map_or(0, |step| step.0)
    }

    /// Returns the random number stream of the current step for `purpose`.
    pub fn chance(&self, purpose: &str) -> Stream {
        self.lasting.streams.stream(&format!("step/{}/{purpose}", self.step_number()))
    }

    /// Resolves `target` to the hosts that the current step acts on.
    pub fn targets(&mut self, target: &HostTarget) -> Vec<HostRef> {
        let hosts = target.now(&target.draw(&mut self.chance("target")), self.world);
        if target.choose != Choose::All {
            self.remark(format!("that is {}", hosts_in_words(self.plan, &hosts)));
        }
        hosts
    }

    /// Records a workload's action on `host` at time `at` as the equivalent entry of `list` (`step`
    /// or `fault`). See [`WorkDeed`].
    ///
    /// `keys` receives the name of the host and returns the keys of the entry.
    pub fn as_if(
        &mut self,
        list: &'static str,
        at: SimTime,
        host: HostRef,
        keys: impl FnOnce(&str) -> String,
    ) {
        if let Some(drawn) = &mut self.lasting.drawn {
            drawn.add(|| WorkDeed { at, list, keys: keys(self.plan.name_of(host)) });
        }
    }

    /// Adds a note on the outcome of the current step.
    pub fn remark(&mut self, remark: impl Into<String>) {
        self.lasting.remarks.push(remark.into());
    }

    /// Notes on how many of `hosts` the current step has no effect, with the reason for the first
    /// such host.
    pub fn remark_idle(
        &mut self,
        hosts: &[HostRef],
        why: impl Fn(HostRef, &World) -> Option<&'static str>,
    ) {
        let idle: Vec<(HostRef, &str)> =
            hosts.iter().filter_map(|&host| Some((host, why(host, self.world)?))).collect();
        let Some(&(first, why)) = idle.first() else { return };
        let name = &self.plan.hosts[first.index()].name;
        let at = match hosts.len() {
            1 => String::new(),
            all => format!(" at {} of {all}", idle.len()),
        };
        self.remark(format!("nothing comes of it{at}: {name} {why}"));
    }

    /// Allocates an ID for a request that is answered later.
    pub fn next_request(&mut self) -> u32 {
        let request = self.lasting.next_request;
        self.lasting.next_request = request.wrapping_add(1);
        request
    }

    /// Attributes the future response to `request` to the current step.
    pub fn awaits(&mut self, request: u32) {
        self.lasting.asked_by.extend(self.lasting.stepping.map(|step| (request, step)));
    }

    /// Schedules `act` to run for `host` at time `at`.
    pub fn later(
        &mut self,
        at: SimTime,
        host: HostRef,
        act: impl FnOnce(&mut Stage<'_>) + 'static,
    ) {
        self.lasting.later.entry((at, host)).or_default().push(Box::new(act));
        self.sched.schedule(at, ActorId(host.0), kind::LATER);
    }

    /// Runs the deferred actions of `host` that are due now.
    pub fn go_on(&mut self, host: HostRef) {
        let acts = self.lasting.later.remove(&(self.now(), host)).unwrap_or_default();
        acts.into_iter().for_each(|act| act(self));
    }

    /// Takes a link or router down for the fault occurrence `by`. The part may already be down.
    pub(super) fn break_down(&mut self, part: Carrier, by: usize) {
        let broken = self.lasting.broken.entry(part).or_default();
        broken.by.push(by);
        broken.hand_on(self.world.net.stopped_by(part));
        self.set_up(part, false);
    }

    /// Ends the fault occurrence `by`, and brings `part` back up unless another occurrence keeps it
    /// down.
    pub(super) fn mend(&mut self, part: Carrier, by: usize) {
        let broken = self.lasting.broken.entry(part).or_default();
        broken.by.retain(|other| *other != by);
        broken.hand_on(self.world.net.stopped_by(part));
        if broken.by.is_empty() {
            self.set_up(part, true);
        }
    }

    fn set_up(&mut self, part: Carrier, up: bool) {
        match part {
            Carrier::Link(link) => self.world.net.set_link_up(link, up, self.sched.now()),
            Carrier::Router(router) => self.world.net.set_router_up(router, up),
        }
    }
}

impl Lasting {
    /// Creates the state for the start of a run.
    pub fn new(places: Places, streams: Streams) -> Lasting {
        Lasting {
            places,
            streams,
            drawn: None,
            next_request: 1,
            stepping: None,
            asked_by: BTreeMap::new(),
            remarks: Vec::new(),
            later: BTreeMap::new(),
            held: BTreeMap::new(),
            to_boot: BTreeSet::new(),
            broken: BTreeMap::new(),
        }
    }

    /// Removes and returns the step that issued `request`, if a step did.
    pub fn step_of(&mut self, request: u32) -> Option<StepRef> {
        self.asked_by.remove(&request)
    }

    /// Returns the number of packets that a link or router dropped while the fault occurrence `by`
    /// kept it down.
    pub(super) fn stopped(&self, part: Carrier, by: usize, world: &World) -> u64 {
        self.broken.get(&part).map_or(0, |broken| broken.share(by, world.net.stopped_by(part)))
    }
}

/// Returns why `host` cannot act, as a phrase that follows its name, or `None` if the host is on.
pub fn away(host: HostRef, world: &World) -> Option<&'static str> {
    match world.host(host.id()).life() {
        Life::On => None,
        Life::Off => Some("is off"),
        Life::Booting => Some("is still starting"),
        Life::Paused => Some("stands still"),
        Life::ShuttingDown => Some("is shutting down"),
    }
}

/// The outages of a link or router. Dropped packets are attributed to the active fault that began
/// first.
#[derive(Clone, Debug, Default)]
struct Broken {
    /// The active fault occurrences, in order of start time.
    by: Vec<usize>,
    /// Each occurrence that drops have been attributed to, oldest first, with the part's drop count
    /// at that point. An entry outlives its fault, because packets in flight when a link fails are
    /// counted as lost only later.
    counts_for: Vec<(usize, u64)>,
}

impl Broken {
    /// Returns how many of the part's `stopped` packets are attributed to the occurrence `index`.
    fn share(&self, index: usize, stopped: u64) -> u64 {
        let until = self.counts_for.iter().skip(1).map(|(_, from)| *from).chain([stopped]);
        let spans = self.counts_for.iter().zip(until);
        spans.filter(|((of, _), _)| *of == index).map(|((_, from), until)| until - from).sum()
    }

    /// Attributes further drops to the earliest active occurrence.
    fn hand_on(&mut self, stopped: u64) {
        let last = self.counts_for.last().map(|(of, _)| *of);
        if let Some(&first) = self.by.first().filter(|first| Some(**first) != last) {
            self.counts_for.push((first, stopped));
        }
    }
}
