//! The stage: a running world as the story of a scenario acts on it, with what lasts from one act to the
//! next.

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

/// What a fault holds of a host that it keeps down: see [`Stage::hold`].
pub const DOWN: &str = "down";

/// Where the parts of a plan are in the world.
#[derive(Clone, Debug)]
pub struct Places {
    /// The actor of each fault.
    pub fault_actors: Vec<ActorId>,
    /// The actor of each workload.
    pub workload_actors: Vec<ActorId>,
    /// The actor who makes steps.
    pub operator: ActorId,
}

/// What lasts from one act to the next.
pub struct Lasting {
    /// Where the parts of the plan are.
    pub places: Places,
    /// The run's chances.
    pub streams: Streams,
    /// What has been drawn, if somebody wants to know.
    pub drawn: Option<DrawnStory>,
    next_request: u32,
    /// The step that is being made, and whose requests are answered later.
    stepping: Option<StepRef>,
    asked_by: BTreeMap<u32, StepRef>,
    /// What is to be said of the step that is being made.
    remarks: Vec<String>,
    /// What hosts go on with at a moment.
    later: BTreeMap<(SimTime, HostRef), Vec<Later>>,
    /// What of which host is held by how many faults, with a number where there are several of a kind.
    held: BTreeMap<(HostRef, &'static str, u32), u32>,
    /// Hosts to be switched on when no fault keeps them down any more.
    to_boot: BTreeSet<HostRef>,
    /// Links and routers that a fault has broken at some time.
    broken: BTreeMap<Carrier, Broken>,
}

type Later = Box<dyn FnOnce(&mut Stage<'_>)>;

/// A world, and who acts on it by which plan.
pub struct Stage<'a> {
    /// The plan.
    pub plan: &'a WorldPlan,
    /// The world.
    pub world: &'a mut World,
    /// What is to come.
    pub sched: &'a mut Kernel,
    /// What lasts.
    pub lasting: &'a mut Lasting,
}

impl Stage<'_> {
    /// The time.
    pub fn now(&self) -> SimTime {
        self.sched.now()
    }

    /// A fault `begins` to hold something of a host, as others may too, or lets go of it. Returns whether
    /// that is to be acted on: not while another still holds what it lets go of.
    pub fn hold(&mut self, host: HostRef, what: &'static str, number: u32, begins: bool) -> bool {
        let before = self.lasting.held.remove(&(host, what, number)).unwrap_or(0);
        let count = if begins { before + 1 } else { before.saturating_sub(1) };
        self.lasting.held.extend((count > 0).then_some(((host, what, number), count)));
        begins || count == 0
    }

    /// The numbers of what faults hold of a host.
    pub fn held(&self, host: HostRef, what: &'static str) -> impl DoubleEndedIterator<Item = u32> {
        let all = self.lasting.held.range((host, what, 0)..=(host, what, u32::MAX));
        all.map(|((.., number), _)| *number)
    }

    /// Keeps a host down; one that runs starts again when no fault does so any more.
    pub fn keep_down(&mut self, host: HostRef) {
        self.hold(host, DOWN, 0, true);
        if self.world.host(host.id()).life() != Life::Off {
            self.lasting.to_boot.insert(host);
        }
    }

    /// One fault less keeps a host down.
    pub fn let_up(&mut self, host: HostRef) {
        if self.hold(host, DOWN, 0, false) && self.lasting.to_boot.remove(&host) {
            self.boot(host);
        }
    }

    /// Switches a host on, as soon as no fault keeps it down.
    pub fn boot(&mut self, host: HostRef) {
        if self.held(host, DOWN).next().is_some() {
            self.lasting.to_boot.insert(host);
            return;
        }
        let id = host.id();
        if matches!(self.world.host(id).life(), Life::ShuttingDown | Life::Paused) {
            // Whoever presses the button does not wait for a machine that hangs.
            self.world.kill(id, Death::PowerCut, self.sched);
        }
        let range = self.plan.group_of(host).boot_takes;
        let takes = self.world.boot_time(self.plan.name_of(host), id, range);
        self.world.boot(id, takes, self.sched);
    }

    /// Makes a step. Returns what came of it at once, in words that go behind its own.
    pub(super) fn make(&mut self, step: StepRef, act: impl Fn(&mut Stage<'_>)) -> String {
        self.lasting.stepping = Some(step);
        act(self);
        self.lasting.stepping = None;
        self.lasting.remarks.drain(..).map(|remark| format!("; {remark}")).collect()
    }

    /// The number of the step that is being made.
    pub fn step_number(&self) -> u32 {
        self.lasting.stepping.map_or(0, |step| step.0)
    }

    /// Chance for one purpose of the step that is being made.
    pub fn chance(&self, purpose: &str) -> Stream {
        self.lasting.streams.stream(&format!("step/{}/{purpose}", self.step_number()))
    }

    /// The hosts that the step means.
    pub fn targets(&mut self, target: &HostTarget) -> Vec<HostRef> {
        let hosts = target.now(&target.draw(&mut self.chance("target")), self.world);
        if target.choose != Choose::All {
            self.remark(format!("that is {}", hosts_in_words(self.plan, &hosts)));
        }
        hosts
    }

    /// A workload tells which entry of `list` (`step`, `fault`) would do what it has a host do `at` a moment:
    /// see [`WorkDeed`]. `keys` gets the name of the host.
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

    /// Says something of what came of the step.
    pub fn remark(&mut self, remark: impl Into<String>) {
        self.lasting.remarks.push(remark.into());
    }

    /// Says at which hosts nothing comes of the step, and why at the first of them.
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

    /// A number for a request whose answer comes later.
    pub fn next_request(&mut self) -> u32 {
        let request = self.lasting.next_request;
        self.lasting.next_request = request.wrapping_add(1);
        request
    }

    /// The answer to a request will belong to the step that is being made.
    pub fn awaits(&mut self, request: u32) {
        self.lasting.asked_by.extend(self.lasting.stepping.map(|step| (request, step)));
    }

    /// A host goes on with this at a moment to come.
    pub fn later(
        &mut self,
        at: SimTime,
        host: HostRef,
        act: impl FnOnce(&mut Stage<'_>) + 'static,
    ) {
        self.lasting.later.entry((at, host)).or_default().push(Box::new(act));
        self.sched.schedule(at, ActorId(host.0), kind::LATER);
    }

    /// It does so now.
    pub fn go_on(&mut self, host: HostRef) {
        let acts = self.lasting.later.remove(&(self.now(), host)).unwrap_or_default();
        acts.into_iter().for_each(|act| act(self));
    }

    /// An occurrence of a fault breaks a link or router, which may be down already.
    pub(super) fn break_down(&mut self, part: Carrier, by: usize) {
        let broken = self.lasting.broken.entry(part).or_default();
        broken.by.push(by);
        broken.hand_on(self.world.net.stopped_by(part));
        self.set_up(part, false);
    }

    /// It is over: what no other keeps down works again.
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
    /// Nothing has happened yet.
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

    /// The step behind a request, taken out.
    pub fn step_of(&mut self, request: u32) -> Option<StepRef> {
        self.asked_by.remove(&request)
    }

    /// Packets that a link or router has stopped while it was down for one occurrence of a fault.
    pub(super) fn stopped(&self, part: Carrier, by: usize, world: &World) -> u64 {
        self.broken.get(&part).map_or(0, |broken| broken.share(by, world.net.stopped_by(part)))
    }
}

/// What keeps a host from doing anything for anybody.
pub fn away(host: HostRef, world: &World) -> Option<&'static str> {
    match world.host(host.id()).life() {
        Life::On => None,
        Life::Off => Some("is off"),
        Life::Booting => Some("is still starting"),
        Life::Paused => Some("stands still"),
        Life::ShuttingDown => Some("is shutting down"),
    }
}

/// A link or router, and the faults that keep it down. What it stops counts for the one that began first.
#[derive(Clone, Debug, Default)]
struct Broken {
    /// Occurrences, by begin.
    by: Vec<usize>,
    /// Each of them that packets counted for, the last one at the end: with what the part had stopped until
    /// then. It stays when its fault is over, since what was on a link when it fell is missed only later.
    counts_for: Vec<(usize, u64)>,
}

impl Broken {
    /// What counts for one occurrence, of all that the part has `stopped`.
    fn share(&self, index: usize, stopped: u64) -> u64 {
        let until = self.counts_for.iter().skip(1).map(|(_, from)| *from).chain([stopped]);
        let spans = self.counts_for.iter().zip(until);
        spans.filter(|((of, _), _)| *of == index).map(|((_, from), until)| until - from).sum()
    }

    /// The first that keeps it down now counts from here on.
    fn hand_on(&mut self, stopped: u64) {
        let last = self.counts_for.last().map(|(of, _)| *of);
        if let Some(&first) = self.by.first().filter(|first| Some(**first) != last) {
            self.counts_for.push((first, stopped));
        }
    }
}
