//! The faults of a plan: what breaks, when, and for how long. The concrete faults are defined with
//! the built-in actions and by the protocol plugins.

use super::choice::PartChoice;
use super::facts::Facts;
use super::trigger::Trigger;
use crate::runtime::action_context::ActionContext;
use crate::runtime::occurrence::{CounterSpan, Occurrence, Undo};
use crate::world::target::HostTarget;
use crate::world::types::{BundleRef, DurationRange};
use winstorm_base::{Shared, SimDuration, SimTime};
use winstorm_sim::{HostId, HostState, World};

/// A fault of a scenario, with its schedule.
#[derive(Clone, Debug)]
pub struct FaultPlan {
    /// A unique label, given in the file or derived from the fault's action (`power_cut wins-a`).
    pub label: String,
    /// Whether the file gives the label.
    pub has_own_label: bool,
    /// The behavior of the fault.
    pub what: Shared<Fault>,
    /// The name of the family to which the fault belongs. A swarm uses the name to group related
    /// faults. `None` for a fault that is marked as `manual`.
    pub family: Option<String>,
    /// The times at which the fault begins or, if it has a trigger, begins to wait.
    pub schedule: FaultSchedule,
    /// The event that the fault waits for, if any. Such a fault occurs at most once.
    pub trigger: Option<Trigger>,
    /// The range from which each occurrence's duration is drawn, if the file specifies one.
    pub lasts: Option<DurationRange>,
    /// The scenario's explanation of why no expectation depends on this fault. `None` unless the
    /// fault is marked as background.
    pub background: Option<String>,
    /// The bundle that the fault belongs to, if `each_of` expanded one scenario entry into this
    /// fault and others.
    pub bundle: Option<BundleRef>,
}

impl FaultPlan {
    /// Returns `false` for a fault that lasts for the whole run, and so describes the network.
    pub fn is_event(&self) -> bool {
        !matches!(self.schedule, FaultSchedule::At(SimTime::ZERO))
            || self.trigger.is_some()
            || self.lasts.is_some()
    }

    /// Returns whether the fault is marked as `manual`, and so is independent of a swarm and of the
    /// moment `heal`.
    pub fn is_manual(&self) -> bool {
        self.family.is_none()
    }

    /// Returns whether the fault occurs in a run of a swarm that enables `families`.
    pub fn is_enabled_by(&self, families: &[&str]) -> bool {
        self.family.as_deref().is_none_or(|family| families.contains(&family))
    }

    /// Returns the hosts that the occurrence `hit` would affect if it began now.
    pub fn victims(&self, hit: &Occurrence, context: &ActionContext<'_>) -> Vec<HostId> {
        let target = self.what.hosts.as_ref();
        target.map_or(Vec::new(), |target| target.resolve(&hit.hosts, context.world))
    }

    /// Schedules the images that the fault restores, if any. Call this before the run starts.
    pub fn schedule_images(&self, context: &mut ActionContext<'_>) {
        let Some((at, target)) = self.what.image_at.zip(self.what.hosts.as_ref()) else { return };
        for &host in &target.hosts {
            context.defer(at, host, move |context| context.world.take_image(host, context.sched));
        }
    }

    /// Begins an occurrence of the fault, and records in `hit` how to undo it.
    pub fn begin(&self, hit: &mut Occurrence, context: &mut ActionContext<'_>) {
        hit.label.clone_from(&self.label);
        // Resolve dynamic targets once: the hosts selected now stay affected until the end.
        hit.hosts = self.victims(hit, context);
        hit.no_effect_reason = (self.what.no_effect_check)(&hit.hosts, context.world);
        hit.sent = Some(CounterSpan::starting_at(context.world.net.packets_sent()));
        hit.undo = (self.what.begin)(hit, context);
    }

    /// Returns the end of an occurrence that begins at `from` and is healed at `until`, or
    /// `SimTime::MAX` if it never ends.
    pub fn end_of(&self, from: SimTime, until: Option<SimTime>) -> SimTime {
        until.unwrap_or(if self.what.is_instantaneous { from } else { SimTime::MAX })
    }

    /// Returns the duration given in the scenario, or else the fault's default. Returns `None` if
    /// the fault is permanent or instantaneous.
    pub fn length(&self) -> Option<DurationRange> {
        self.lasts.or(self.what.default_duration.map(DurationRange::fixed))
    }
}

/// The times at which a fault begins, or a step is performed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FaultSchedule {
    /// Once, at the given time.
    At(SimTime),
    /// Once, at a time drawn from a window, both ends included.
    Between(SimTime, SimTime),
    /// Repeatedly, starting at the time `first` and ending before the time `until`.
    Every {
        /// The earliest start of the first occurrence.
        first: SimTime,
        /// The most by which that start is later than `first`. It is drawn at random.
        spread: SimDuration,
        /// The range from which each interval between starts is drawn.
        every: DurationRange,
        /// The time at which the fault stops repeating. Every occurrence starts before this time.
        until: SimTime,
    },
}

impl FaultSchedule {
    /// Returns the earliest time of the first occurrence.
    pub fn earliest(self) -> SimTime {
        use FaultSchedule::{At, Between, Every};
        let (At(first) | Between(first, _) | Every { first, .. }) = self;
        first
    }

    /// Returns a time after which no occurrence begins.
    pub fn latest(self) -> SimTime {
        match self {
            FaultSchedule::At(last) | FaultSchedule::Between(_, last) => last,
            FaultSchedule::Every { first, spread, every, until }
                if spread.is_zero() && every.low == every.high =>
            {
                let room = until.since(first).0.saturating_sub(1);
                first + SimDuration(room - room % every.low.0.max(1))
            }
            FaultSchedule::Every { until, .. } => until,
        }
    }

    /// Returns about how often the fault occurs in a run of the length `duration`.
    pub(crate) fn expected_count(self, duration: SimDuration) -> u64 {
        match self {
            FaultSchedule::At(_) | FaultSchedule::Between(..) => 1,
            FaultSchedule::Every { first, every, until, .. } => {
                let mean = every.low.nanos().midpoint(every.high.nanos()).max(1);
                until.min(SimTime::ZERO + duration).0.saturating_sub(first.0) / mean
            }
        }
    }
}

/// The behavior of a fault: its targets, and how it begins and ends.
pub struct Fault {
    /// A human-readable description of the fault.
    pub description: String,
    /// The target hosts; `None` if the fault does not target hosts.
    pub hosts: Option<HostTarget>,
    /// The links or other parts among which each occurrence selects at random, if it does.
    pub choice: Option<PartChoice>,
    /// Whether the fault is instantaneous unless the scenario gives it a duration.
    pub is_instantaneous: bool,
    /// The name of the service that the fault crashes, if any.
    pub crashed_service: Option<String>,
    /// The time of the image from which the fault restores its hosts, if it does.
    pub image_at: Option<SimTime>,
    /// The duration used if the scenario gives none. `None` means the rest of the run.
    pub default_duration: Option<SimDuration>,
    /// The message that the fault waits for and then acts on, if it selects one by its position.
    pub trigger: Option<Trigger>,
    /// Begins an occurrence and returns the action that undoes it.
    pub begin: Box<dyn Fn(&mut Occurrence, &mut ActionContext<'_>) -> Undo + Send + Sync>,
    /// Detects an occurrence that would have no effect; see [`Fault::with_no_effect_check`].
    pub no_effect_check: NoEffectCheck,
    /// Typed metadata that plugins can look up, such as the disks that the fault affects.
    pub facts: Facts,
    /// The fault's entry in the scenario without `lasts`, as an inline table. The loader sets this field, by
    /// which the faults of two plans are compared.
    pub source: String,
}

/// A function that checks whether a fault would have no effect on any of its target hosts. If so,
/// the function returns the reason as a phrase to print after the host names, such as "off
/// already".
type NoEffectCheck = Box<dyn Fn(&[HostId], &World) -> Option<&'static str> + Send + Sync>;

impl Fault {
    /// Adds each of `facts` to [`Fault::facts`].
    #[must_use]
    pub fn with_facts<T: std::any::Any + Send + Sync>(mut self, facts: Vec<T>) -> Fault {
        for fact in facts {
            self.facts.add(fact);
        }
        self
    }

    /// Declares the parts on which the fault acts: all candidates of `choice`, or those that each occurrence
    /// [selects](Occurrence::selected).
    pub(crate) fn on_parts(self, choice: PartChoice) -> Fault {
        if choice.is_random() {
            return Fault { choice: Some(choice), ..self };
        }
        self.with_facts(choice.into_parts())
    }

    /// Creates a fault with no target hosts. `begin` starts an occurrence and returns the action
    /// that undoes it.
    pub fn new(
        description: String,
        begin: impl Fn(&mut Occurrence, &mut ActionContext<'_>) -> Undo + Send + Sync + 'static,
    ) -> Fault {
        Fault {
            description,
            hosts: None,
            choice: None,
            is_instantaneous: false,
            crashed_service: None,
            image_at: None,
            default_duration: None,
            trigger: None,
            begin: Box::new(begin),
            no_effect_check: Box::new(|_, _| None),
            facts: Facts::default(),
            source: String::new(),
        }
    }

    /// Creates a fault that calls `act` for each target host, with `true` when an occurrence begins
    /// and `false` when it ends.
    pub fn for_each_host(
        hosts: HostTarget,
        description: String,
        act: impl Fn(HostId, bool, &mut ActionContext<'_>) + Clone + Send + Sync + 'static,
    ) -> Fault {
        let fault =
            Fault::new(description, move |hit, context| hit.for_each_host(context, act.clone()));
        Fault { hosts: Some(hosts), ..fault }
    }

    /// Marks the fault as instantaneous by default.
    pub fn instantaneous(self) -> Fault {
        Fault { is_instantaneous: true, ..self }
    }

    /// Marks the fault as having no effect if all its target hosts are off.
    pub fn needs_power(self) -> Fault {
        self.with_no_effect_check(off_already)
    }

    /// Sets the function that detects an occurrence of the fault that would have no effect. `why`
    /// returns the reason for such an occurrence, and `None` for any other.
    pub fn with_no_effect_check(
        self,
        why: impl Fn(&[HostId], &World) -> Option<&'static str> + Send + Sync + 'static,
    ) -> Fault {
        Fault { no_effect_check: Box::new(why), ..self }
    }
}

/// Checks whether a fault would have no effect because its target hosts are already powered off.
/// Returns the reason "already off" if `hosts` is not empty and all of them are off.
pub fn off_already(hosts: &[HostId], world: &World) -> Option<&'static str> {
    let is_off = |host: &HostId| world.host(*host).state() == HostState::Off;
    (!hosts.is_empty() && hosts.iter().all(is_off)).then_some("already off")
}
