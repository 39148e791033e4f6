//! Faults of a plan: what breaks, when, and for how long. Which there are stands in `faults` and in the
//! folders of protocols.

use super::occurrence::{Occurrence, Undo};
use super::stage::Stage;
use super::target::HostTarget;
use super::types::{BundleRef, DurationRange, HostRef};
use winstorm_base::{SimDuration, SimTime};
use winstorm_sim::{Life, World};

/// A fault.
#[derive(Debug)]
pub struct FaultPlan {
    /// Its label: given by the file, or made from what it does (`power_cut wins-a`). Unique.
    pub label: String,
    /// What breaks.
    pub what: Fault,
    /// Its family in a swarm.
    pub family: String,
    /// When.
    pub schedule: FaultSchedule,
    /// How long, drawn each time, if the file says it.
    pub lasts: Option<DurationRange>,
    /// Why no expectation depends on it, if the file says that none does.
    pub background: Option<String>,
    /// The entry of the file that it shares with others.
    pub bundle: Option<BundleRef>,
}

impl FaultPlan {
    /// Whom an occurrence would hit now.
    pub fn victims(&self, hit: &Occurrence, stage: &Stage<'_>) -> Vec<HostRef> {
        self.what.hosts.as_ref().map_or(Vec::new(), |target| target.now(&hit.hosts, stage.world))
    }

    /// Begins an occurrence of it.
    pub fn begin(&self, hit: &mut Occurrence, stage: &mut Stage<'_>) {
        hit.label.clone_from(&self.label);
        // Whoever is meant by words about this moment is hit until the end.
        hit.hosts = self.victims(hit, stage);
        hit.in_vain = (self.what.in_vain)(&hit.hosts, stage.world);
        hit.packets = Some((stage.world.net.totals().sent, None));
        hit.undo = (self.what.begin)(hit, stage);
    }

    /// How long it lasts, whoever says it; `None` for the rest of the run, and for faults that are over at
    /// once.
    pub fn length(&self) -> Option<DurationRange> {
        self.lasts.or(self.what.usual_length.map(DurationRange::fixed))
    }
}

/// When a fault happens.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FaultSchedule {
    /// Once.
    At(SimTime),
    /// Once, at a time drawn from a window, both ends included.
    Between(SimTime, SimTime),
    /// At `first`, then again and again until `until`; the gap runs from start to start.
    Every {
        /// The first time.
        first: SimTime,
        /// From one start to the next, drawn each time.
        every: DurationRange,
        /// Nothing starts at or after this.
        until: SimTime,
    },
}

/// What breaks.
pub struct Fault {
    /// What happens, in words.
    pub says: String,
    /// The hosts it hits; `None` for one that hits something else.
    pub hosts: Option<HostTarget>,
    /// Whether it is over as soon as it has happened, where the scenario does not say how long it lasts.
    pub is_over_at_once: bool,
    /// How long it lasts where the scenario does not say it, if not for the rest of the run.
    pub usual_length: Option<SimDuration>,
    /// Begins an occurrence, and says what its end has to undo.
    pub begin: Box<dyn Fn(&mut Occurrence, &mut Stage<'_>) -> Undo + Send + Sync>,
    pub in_vain: InVain,
}

/// Why a fault does nothing to any of the hosts it is about to hit, in words that go behind their names.
type InVain = Box<dyn Fn(&[HostRef], &World) -> Option<&'static str> + Send + Sync>;

impl Fault {
    /// A fault that hits no host in particular.
    pub fn new(
        says: String,
        begin: impl Fn(&mut Occurrence, &mut Stage<'_>) -> Undo + Send + Sync + 'static,
    ) -> Fault {
        Fault {
            says,
            hosts: None,
            is_over_at_once: false,
            usual_length: None,
            begin: Box::new(begin),
            in_vain: Box::new(|_, _| None),
        }
    }

    /// A fault that does this to each of these hosts: when it begins (true), and when it is over.
    pub fn at_each(
        hosts: HostTarget,
        says: String,
        act: impl Fn(HostRef, bool, &mut Stage<'_>) + Clone + Send + Sync + 'static,
    ) -> Fault {
        let fault = Fault::new(says, move |hit, stage| hit.at_each(stage, act.clone()));
        Fault { hosts: Some(hosts), ..fault }
    }

    /// It is over as soon as it has happened.
    pub fn over_at_once(self) -> Fault {
        Fault { is_over_at_once: true, ..self }
    }

    /// Nothing comes of it where all its hosts are off.
    pub fn needs_power(self) -> Fault {
        self.in_vain(off_already)
    }

    /// Nothing comes of it where this says why.
    pub fn in_vain(
        self,
        why: impl Fn(&[HostRef], &World) -> Option<&'static str> + Send + Sync + 'static,
    ) -> Fault {
        Fault { in_vain: Box::new(why), ..self }
    }
}

/// Why nothing that needs a running machine happens to hosts that are all off.
pub fn off_already(hosts: &[HostRef], world: &World) -> Option<&'static str> {
    let is_off = |host: &HostRef| world.host(host.id()).life() == Life::Off;
    (!hosts.is_empty() && hosts.iter().all(is_off)).then_some("off already")
}
