//! The context in which faults, steps and workloads act on a running world, and the state that
//! persists between their actions.

use super::drawn::{DrawnActions, WorkloadAction};
use crate::wording::describer::describe_hosts;
use crate::world::target::{HostTarget, Selection};
use crate::world::types::StepRef;
use crate::world::world_plan::WorldPlan;
use dyn_clone::DynClone;
use std::sync::Arc;
use winstorm_base::{ActorId, RngFactory, RngStream, Scheduler, SimTime, SortedMap, SortedSet};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{Carrier, ContentTest, PacketHeader};
use winstorm_sim::{HostId, HostState, StopKind, World, kind};

/// The key under which [`ActionContext::hold`] records that a fault is keeping a host powered off.
pub(crate) const DOWN: &str = "down";
/// The instance of [`DOWN`] that faults without an end hold.
const INDEFINITE: u32 = 1;

/// The event loop's actors that receive the events of a plan's faults, workloads and steps.
#[derive(Clone, Debug)]
pub struct PlanActors {
    /// The actor of each fault.
    pub fault_actors: Vec<ActorId>,
    /// The actor of each workload.
    pub workload_actors: Vec<ActorId>,
    /// The actor that executes steps.
    pub operator: ActorId,
}

/// A function that returns the kind of a message, given its header and payload.
pub type MessageKindFn = Arc<dyn Fn(&PacketHeader, &[u8]) -> String + Send + Sync>;

/// The state that persists between the actions of faults, steps and workloads.
#[derive(Clone)]
pub struct ActionState {
    /// The actors that run the parts of the plan.
    pub actors: PlanActors,
    /// The source of the run's random number streams.
    pub rng_factory: RngFactory,
    /// The record of randomly drawn actions, or `None` if recording is off.
    pub drawn: Option<DrawnActions>,
    message_kind: MessageKindFn,
    next_request: u32,
    /// The scenario step that is being executed, if any. Responses to the requests that the step
    /// sends are later attributed to the step.
    current_step: Option<StepRef>,
    /// Whether that step repeats.
    is_step_repeated: bool,
    step_by_request: SortedMap<u32, StepRef>,
    /// Notes on the outcome of the current step.
    notes: Vec<String>,
    /// Deferred actions, by due time and host.
    deferred: SortedMap<(SimTime, HostId), Vec<Box<dyn DeferredAction>>>,
    /// The number of active faults that keep a host in a given state, such as powered off; see
    /// `ActionContext::hold`.
    ///
    /// The key consists of the host, the name of the state (such as `DOWN`), and a number that
    /// tells apart several states with the same name.
    held: SortedMap<(HostId, &'static str, u32), u32>,
    /// Hosts to boot once no fault keeps them powered off.
    to_boot: SortedSet<HostId>,
    /// Hosts that a fault has stopped or kept from booting, and that have not come up since.
    stopped: SortedSet<HostId>,
    /// Hosts that their routine has stopped, and that nothing has powered on since. They stay off when a
    /// fault or another workload lets go of them.
    off_duty: SortedSet<HostId>,
    /// Hosts to pause when they come up, because they were not running when a pause began.
    pub(crate) to_pause: SortedSet<HostId>,
    /// Hosts that came up during the current event and must now be paused.
    pub delayed_pauses: Vec<HostId>,
    /// Hosts that would have booted during the current event if no fault had kept them off.
    pub delayed_boots: Vec<HostId>,
    /// Links and routers that a fault has taken down at some point in the run.
    broken: SortedMap<Carrier, CarrierOutages>,
}

trait DeferredAction: FnOnce(&mut ActionContext<'_>) + DynClone + Send {}
impl<F: FnOnce(&mut ActionContext<'_>) + Clone + Send> DeferredAction for F {}
dyn_clone::clone_trait_object!(DeferredAction);

/// The context through which a fault, step or workload acts on the world.
pub struct ActionContext<'a> {
    /// The plan that the world was built from.
    pub plan: &'a WorldPlan,
    /// The running world.
    pub world: &'a mut World,
    /// The kernel, for scheduling events.
    pub sched: &'a mut Kernel,
    /// The state that persists between actions.
    pub state: &'a mut ActionState,
}

impl ActionContext<'_> {
    /// Returns the current simulated time.
    pub fn now(&self) -> SimTime {
        self.sched.now()
    }

    /// Records the start or end of a fault that affects one aspect of `host`, such as its power. If
    /// several faults overlap, the effect lasts until the last one ends.
    ///
    /// `what` names the aspect, and `number` distinguishes several instances of it. `begins` is
    /// `true` at the start of the fault and `false` at its end.
    ///
    /// Returns `false` if the fault ends while another fault still affects the same aspect.
    /// Otherwise returns `true`, and the caller should apply or undo the effect.
    pub fn hold(&mut self, host: HostId, what: &'static str, number: u32, begins: bool) -> bool {
        let before = self.state.held.remove(&(host, what, number)).unwrap_or(0);
        let count = if begins { before + 1 } else { before.saturating_sub(1) };
        if count > 0 {
            self.state.held.insert((host, what, number), count);
        }
        begins || count == 0
    }

    /// Returns, in ascending order, each `number` that an active fault has passed to
    /// [`ActionContext::hold`] for `host` and the aspect `what`.
    fn held(&self, host: HostId, what: &'static str) -> impl DoubleEndedIterator<Item = u32> {
        let all = self.state.held.range((host, what, 0)..=(host, what, u32::MAX));
        all.map(|((.., number), _)| *number)
    }

    /// Prevents `host` from booting until a matching call to `release_down`. Calls from overlapping
    /// faults are counted.
    ///
    /// If the host is neither off nor off duty at the time of this call, it boots again after the last
    /// release.
    pub fn keep_down(&mut self, host: HostId) {
        self.hold(host, DOWN, 0, true);
        if self.world.host(host).state() != HostState::Off && !self.state.is_off_duty(host) {
            self.state.to_boot.insert(host);
        }
    }

    /// Undoes one call to `keep_down`. If no other fault keeps `host` off and a boot is pending,
    /// the host boots.
    pub fn release_down(&mut self, host: HostId) {
        self.hold(host, DOWN, 0, false);
        if self.state.to_boot.remove(&host) {
            self.boot(host);
        }
    }

    /// Prevents `host` from booting until [`ActionContext::power_on`] is called, for a fault that
    /// never ends.
    pub(crate) fn keep_down_indefinitely(&mut self, host: HostId) {
        self.hold(host, DOWN, INDEFINITE, true);
    }

    /// Boots `host` on behalf of an operator, even if a fault that never ends has stopped it.
    pub fn power_on(&mut self, host: HostId) {
        self.state.held.remove(&(host, DOWN, INDEFINITE));
        self.boot(host);
    }

    /// Stops `host` on behalf of a fault.
    pub(crate) fn stop_by_fault(&mut self, host: HostId, how: StopKind) {
        let state = self.world.host(host).state();
        if !matches!(state, HostState::Off | HostState::ShuttingDown) {
            self.state.stopped.insert(host);
        }
        match how {
            StopKind::ShutDown => self.world.shut_down(host, self.sched),
            how => self.world.kill(host, how, self.sched),
        }
    }

    /// Shuts `host` down on behalf of its routine, and cancels a boot that waits for the end of a fault. A
    /// paused host shuts down when it resumes.
    pub(crate) fn go_off_duty(&mut self, host: HostId) {
        let was_due = self.state.to_boot.remove(&host);
        if was_due || self.world.host(host).has_booted() {
            self.state.off_duty.insert(host);
        }
        self.world.shut_down(host, self.sched);
    }

    /// Undoes [`Self::go_off_duty`] without booting `host`. Returns whether the host was off duty.
    pub(crate) fn go_on_duty(&mut self, host: HostId) -> bool {
        let was_off_duty = self.state.off_duty.remove(&host);
        if was_off_duty {
            // A fault that has ended in the meantime does not delay this start.
            self.state.stopped.remove(&host);
        }
        was_off_duty
    }

    /// Boots `host` as soon as no fault keeps it powered off.
    pub fn boot(&mut self, host: HostId) {
        self.go_on_duty(host);
        if self.held(host, DOWN).next().is_some() {
            self.state.to_boot.insert(host);
            self.state.stopped.insert(host);
            self.state.delayed_boots.push(host);
            return;
        }
        let id = host;
        if matches!(self.world.host(id).state(), HostState::ShuttingDown | HostState::Paused) {
            // An operator who presses the power button does not wait for a hung host.
            self.world.kill(id, StopKind::PowerCut, self.sched);
        }
        let range = self.plan.group_of(host).boot_takes;
        let takes = self.world.boot_time(self.plan.name_of(host), id, range);
        self.state.to_boot.remove(&host);
        self.world.boot(id, takes, self.sched);
    }

    /// Executes the scenario step `step` by calling `act`.
    ///
    /// Returns the notes that `act` added about the step's immediate outcome. Each note is preceded
    /// by `; `, so the result can be appended to the step's description.
    pub(crate) fn execute_step(
        &mut self,
        step: StepRef,
        is_repeated: bool,
        act: impl Fn(&mut ActionContext<'_>),
    ) -> String {
        self.state.current_step = Some(step);
        self.state.is_step_repeated = is_repeated;
        act(self);
        self.state.current_step = None;
        self.state.is_step_repeated = false;
        self.state.notes.drain(..).map(|note| format!("; {note}")).collect()
    }

    /// Returns the index of the current step, or 0 outside a step.
    pub fn step_number(&self) -> u32 {
        self.state.current_step.map_or(0, |step| step.0)
    }

    /// Returns the random number stream of the current step for `purpose`. Each repetition has its own.
    pub fn rng(&self, purpose: &str) -> RngStream {
        let mut path = format!("step/{}/{purpose}", self.step_number());
        if self.state.is_step_repeated {
            path += &format!("/{}", self.now().0);
        }
        self.state.rng_factory.stream(&path)
    }

    /// Resolves `target` to the hosts that the current step acts on.
    pub fn targets(&mut self, target: &HostTarget) -> Vec<HostId> {
        let hosts = target.resolve(&target.draw(&mut self.rng("target")), self.world);
        if target.selection != Selection::All {
            self.note(format!("selected {}", describe_hosts(self.plan, &hosts)));
        }
        hosts
    }

    /// Records a workload's action on `host` at time `at`, in the form of a scenario entry that
    /// would have the same effect. Does nothing if recording is off. See [`WorkloadAction`].
    ///
    /// `list` is the kind of entry, `step` or `fault`. `keys` is called with the host's name and
    /// returns the text of the entry's keys.
    pub fn record_equivalent_entry(
        &mut self,
        list: &'static str,
        at: SimTime,
        host: HostId,
        keys: impl FnOnce(&str) -> String,
    ) {
        if let Some(drawn) = &mut self.state.drawn {
            drawn.add(|| WorkloadAction { at, list, keys: keys(self.plan.name_of(host)) });
        }
    }

    /// Adds a note on the outcome of the current step.
    pub fn note(&mut self, note: impl Into<String>) {
        self.state.notes.push(note.into());
    }

    /// Adds a note to the current step if the step has no effect on some of `hosts`.
    ///
    /// `why` returns the reason why a host is unaffected, or `None` if the step affects that host.
    /// The note gives the number of unaffected hosts and the reason for the first one.
    pub fn note_no_effect(
        &mut self,
        hosts: &[HostId],
        why: impl Fn(HostId, &World) -> Option<&'static str>,
    ) {
        let idle: Vec<(HostId, &str)> =
            hosts.iter().filter_map(|&host| Some((host, why(host, self.world)?))).collect();
        let Some(&(first, why)) = idle.first() else { return };
        let name = self.plan.name_of(first);
        let at = match hosts.len() {
            1 => String::new(),
            all => format!(" on {} of {all} hosts", idle.len()),
        };
        self.note(format!("no effect{at}: {name} {why}"));
    }

    /// Allocates an ID for a request that is answered later.
    pub fn next_request(&mut self) -> u32 {
        let request = self.state.next_request;
        self.state.next_request = request.wrapping_add(1);
        request
    }

    /// Records that the current step sent `request`, so that the response can later be attributed
    /// to the step.
    pub fn track_request(&mut self, request: u32) {
        self.state.step_by_request.extend(self.state.current_step.map(|step| (request, step)));
    }

    /// Schedules `act` to run for `host` at time `at`.
    pub fn defer(
        &mut self,
        at: SimTime,
        host: HostId,
        act: impl FnOnce(&mut ActionContext<'_>) + Clone + Send + 'static,
    ) {
        self.state.deferred.entry((at, host)).or_default().push(Box::new(act));
        self.sched.schedule(at, ActorId(host.0), kind::LATER);
    }

    /// Runs the deferred actions of `host` that are due now.
    pub fn run_deferred(&mut self, host: HostId) {
        // Each action has its own event, and the first event of an instant runs them all.
        let acts = self.state.deferred.remove(&(self.now(), host)).unwrap_or_default();
        for act in acts {
            act(self);
        }
    }

    /// Takes the link or router `carrier` down on behalf of the fault occurrence with index `by`.
    /// Another fault may already have taken `carrier` down.
    pub(crate) fn take_down(&mut self, carrier: Carrier, by: usize) {
        let broken = self.state.broken.entry(carrier).or_default();
        broken.active.push(by);
        broken.update_attribution(self.world.net.stopped_by(carrier));
        self.set_carrier_up(carrier, false);
    }

    /// Ends the fault occurrence `by`, and brings `carrier` back up unless another occurrence keeps
    /// it down.
    pub(crate) fn repair(&mut self, carrier: Carrier, by: usize) {
        let broken = self.state.broken.entry(carrier).or_default();
        broken.active.retain(|other| *other != by);
        broken.update_attribution(self.world.net.stopped_by(carrier));
        if broken.active.is_empty() {
            self.set_carrier_up(carrier, true);
        }
    }

    fn set_carrier_up(&mut self, carrier: Carrier, up: bool) {
        match carrier {
            Carrier::Link(link) => self.world.net.set_link_up(link, up, self.sched.now()),
            Carrier::Router(router) => self.world.net.set_router_up(router, up),
            Carrier::Attachment(router, subnet) => {
                self.world.net.set_attachment_up(router, subnet, up)
            }
        }
    }
}

impl ActionState {
    /// Creates the state for the start of a run.
    pub fn new(
        actors: PlanActors,
        rng_factory: RngFactory,
        message_kind: MessageKindFn,
    ) -> ActionState {
        ActionState {
            actors,
            rng_factory,
            drawn: None,
            message_kind,
            next_request: 1,
            current_step: None,
            is_step_repeated: false,
            step_by_request: SortedMap::new(),
            notes: Vec::new(),
            deferred: SortedMap::new(),
            held: SortedMap::new(),
            to_boot: SortedSet::new(),
            stopped: SortedSet::new(),
            off_duty: SortedSet::new(),
            delayed_boots: Vec::new(),
            delayed_pauses: Vec::new(),
            to_pause: SortedSet::new(),
            broken: SortedMap::new(),
        }
    }

    /// Returns a test for the messages of this `kind`.
    pub fn is_of_kind(&self, kind: &'static str) -> ContentTest {
        let kind_of = self.message_kind.clone();
        Arc::new(move |header, payload| kind_of(header, payload) == kind)
    }

    /// Returns `true` if `host` is paused, or if a fault has stopped it or kept it from booting and
    /// it has not come up since. Returns `false` while the host would be off anyway, by its routine.
    pub fn is_down_by_fault(&self, host: HostId, world: &World) -> bool {
        let is_down = self.stopped.contains(&host) || world.host(host).state() == HostState::Paused;
        is_down && !self.is_off_duty(host)
    }

    /// Returns `true` if the routine of `host` has stopped it, and nothing has powered it on since.
    pub fn is_off_duty(&self, host: HostId) -> bool {
        self.off_duty.contains(&host)
    }

    /// Returns whether `host` is paused, or will be as soon as it comes up.
    pub fn is_paused_or_will_be(&self, host: HostId, world: &World) -> bool {
        world.host(host).state() == HostState::Paused || self.to_pause.contains(&host)
    }

    /// Returns `true` if a fault that never ends keeps `host` from booting.
    pub fn is_down_indefinitely(&self, host: HostId) -> bool {
        self.held.contains_key(&(host, DOWN, INDEFINITE))
    }

    /// Records that `host` has finished booting.
    pub fn host_came_up(&mut self, host: HostId) {
        self.stopped.remove(&host);
        if self.to_pause.remove(&host) {
            self.delayed_pauses.push(host);
        }
    }

    /// Removes and returns the step that issued `request`, if a step did.
    pub fn take_step_of(&mut self, request: u32) -> Option<StepRef> {
        self.step_by_request.remove(&request)
    }

    /// Returns the number of packets that a link or router dropped while the fault occurrence `by`
    /// kept it down.
    pub(crate) fn dropped_packets(&self, carrier: Carrier, by: usize, world: &World) -> u64 {
        self.broken
            .get(&carrier)
            .map_or(0, |broken| broken.share(by, world.net.stopped_by(carrier)))
    }
}

/// Returns the reason why `host` cannot act, or `None` if the host is running normally.
///
/// The reason is a phrase that can follow the host's name, such as "is off".
pub fn unavailable_reason(host: HostId, world: &World) -> Option<&'static str> {
    match world.host(host).state() {
        HostState::On => None,
        HostState::Off => Some("is off"),
        HostState::Booting => Some("is still booting"),
        HostState::Paused => Some("is paused"),
        HostState::ShuttingDown => Some("is shutting down"),
    }
}

/// The outages of a link or router. Dropped packets are attributed to the active fault that began
/// first.
#[derive(Clone, Debug, Default)]
struct CarrierOutages {
    /// The active fault occurrences, in order of start time.
    active: Vec<usize>,
    /// The occurrence that is responsible for dropped packets, and the number of packets dropped
    /// before it became responsible. It stays responsible until another one takes over, even after
    /// it ends, because packets in flight are counted as lost only later.
    responsible: Option<(usize, u64)>,
    /// The number of dropped packets of each occurrence that was responsible earlier.
    earlier_shares: SortedMap<usize, u64>,
}

impl CarrierOutages {
    /// Returns the number of dropped packets that are blamed on the fault occurrence `index`.
    ///
    /// `stopped` is the total number of packets that the link or router has dropped so far, for all
    /// faults together.
    fn share(&self, index: usize, stopped: u64) -> u64 {
        match self.responsible {
            Some((responsible, before)) if responsible == index => stopped - before,
            _ => self.earlier_shares.get(&index).copied().unwrap_or(0),
        }
    }

    /// Decides which fault is blamed for the packets that the link or router drops from now on. Of
    /// the active fault occurrences, the one that began first is chosen.
    ///
    /// `stopped` is the total number of packets dropped so far.
    fn update_attribution(&mut self, stopped: u64) {
        let last = self.responsible.map(|(index, _)| index);
        if let Some(&first) = self.active.first().filter(|first| Some(**first) != last) {
            let earlier = self.responsible.replace((first, stopped));
            self.earlier_shares.extend(earlier.map(|(index, before)| (index, stopped - before)));
        }
    }
}
