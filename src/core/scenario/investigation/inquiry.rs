//! An inquiry into a failure, and the questions that any protocol can ask or answer.

use crate::metrics::distribution::Period;
use crate::metrics::{
    Cause, CauseKind, CauseRole, ClusteredService, CriticalPath, Disturbance, Findings, Hop,
    Readings, Violation,
};
use crate::observation::condition::View;
use crate::observation::host_history::HostOutage;
use crate::runtime::occurrence::Occurrence;
use crate::wording::amounts::clock;
use crate::world::types::Port;
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The maximum depth of nested questions. Protocols may refer to each other in a circle.
const DEPTH_MAX: u32 = 8;

/// An investigation in progress: the world at the time of the failure, and the findings so far.
///
/// A failed run is replayed up to the failure at [`Detail::Answers`](crate::Detail::Answers). The failure
/// is then put to the [plugins](crate::Investigator::answer) as a *question*, which is a value of any
/// type. The plugin that knows the type follows the path by which the missing thing should have
/// arrived. Where that path leaves its protocol, it [asks](Inquiry::ask) a further question.
///
/// The first question is the [`FailedLookup`](crate::FailedLookup) if a lookup violated the
/// expectation. Otherwise, the questions are the condition's [`Facts`](crate::Facts), a
/// [`FailedMetric`], a [`FailedInvariant`] or an [`UnexpectedEvent`]. For a metric of lookups, a
/// representative lookup is also investigated. A lookup is always investigated at the simulated time
/// at which it completes.
pub struct Inquiry<'a> {
    /// The state of the run at the time of the failure.
    pub view: View<'a>,
    /// The time of the failure.
    pub at: SimTime,
    /// The failure that is being explained, with its hosts, objects and period. `None` while a
    /// single lookup is investigated.
    pub violation: Option<Violation>,
    /// `true` if the condition should have held, and `false` if it should not have (`never`).
    pub is_wanted: bool,
    /// The role of the causes that are recorded from now on, also of those that other plugins find.
    /// [`Inquiry::ask`] restores it when the question has been answered.
    pub role: Option<CauseRole>,
    /// The [longest failover](crate::metrics::Measurements::longest_failover) of the run that failed.
    pub longest_failover: Option<Period>,
    occurrences: &'a [Occurrence],
    depth: u32,
    findings: Findings,
}

impl<'a> Inquiry<'a> {
    /// Starts an inquiry into the failure at `at`.
    pub fn new(view: View<'a>, at: SimTime, is_wanted: bool) -> Inquiry<'a> {
        let findings = Findings::default();
        Inquiry {
            view,
            at,
            violation: None,
            is_wanted,
            role: None,
            longest_failover: None,
            occurrences: &[],
            depth: 0,
            findings,
        }
    }

    /// Supplies the fault occurrences of the run, in order of their start.
    pub fn with_faults(self, occurrences: &'a [Occurrence]) -> Inquiry<'a> {
        Inquiry { occurrences, ..self }
    }

    /// Returns the fault occurrences that have begun and had an effect, in order of their start.
    pub fn faults(&self) -> impl DoubleEndedIterator<Item = &'a Occurrence> + use<'a> {
        self.occurrences.iter().filter(|fault| fault.took_effect())
    }

    /// Returns the fault to which `label`, a part of a metric's name, refers, if it has had an effect.
    pub fn fault_labeled(&self, label: &str) -> Option<Disturbance<'a>> {
        let all = Disturbance::all(self.occurrences, self.view.plan, self.at);
        all.into_iter().find(|fault| fault.label == label)
    }

    /// Returns `true` if `metric` is the failover time, and its worst value comes from a failover from `from`
    /// to `until`. Several protocols contribute to that metric, so a protocol's longest failover need
    /// not be the one that failed.
    pub fn is_worst_failover(&self, metric: &str, from: SimTime, until: SimTime) -> bool {
        let longest = self.longest_failover.map(|(start, end)| (start, end.unwrap_or(self.at)));
        metric == crate::metrics::faults::FAILOVER.name && longest == Some((from, until))
    }

    /// Records the cause `code`: that clients could not reach `server` at the time `at`. `consequence`
    /// is empty or a sentence. A fault is named only if its beginning is recorded to have cut `server` off.
    pub fn cut_off(&mut self, server: HostId, at: SimTime, code: &'static str, consequence: &str) {
        let fault =
            self.faults().rfind(|fault| fault.overlaps(at, at) && fault.cut_off.contains(&server));
        let change = match fault {
            Some(fault) => format!("Because of {}", self.describe_fault(fault)),
            None => format!("At {at}"),
        };
        let summary =
            format!("{change}, clients cannot reach {}. {consequence}", self.name(server));
        self.stopped(server, CauseKind::Event, code, summary.trim_end().into()).fault =
            fault.map(|fault| fault.label.clone());
    }

    /// Returns a noun phrase for a fault occurrence with its label, description and times.
    pub fn describe_fault(&self, fault: &Occurrence) -> String {
        let what = &self.view.plan.faults[fault.fault.index()].what.description;
        let time = match fault.until {
            Some(until) => format!("from {} to {}", clock(fault.from), clock(until)),
            None => format!("at {}", clock(fault.from)),
        };
        format!("the fault `{}` {time} ({what})", fault.label)
    }

    /// Returns the latest fault occurrence that restored `host` from an image, and thereby undid
    /// what the host wrote to its disks at some time from `since` to `until`.
    pub fn restore_that_undid(
        &self,
        host: HostId,
        (since, until): (SimTime, SimTime),
    ) -> Option<&'a Occurrence> {
        self.faults().rfind(|fault| {
            let image = self.view.plan.faults[fault.fault.index()].what.image_at;
            image.is_some_and(|image| image <= until)
                && since <= fault.from
                && fault.hosts.contains(&host)
        })
    }

    /// Puts `question` to the plugins until one finds a cause. Returns the first cause found,
    /// so that the caller can add its own context to the summary, or `None` if there is none.
    pub fn ask(&mut self, question: &dyn Any) -> Option<&mut Cause> {
        let known = self.findings.causes.len();
        let role = self.role;
        self.depth += 1;
        if self.depth <= DEPTH_MAX {
            super::causes::answer(question, self);
        }
        for plugin in self.view.plan.plugins.in_order_of_answers() {
            if self.depth <= DEPTH_MAX && self.findings.causes.len() == known {
                (plugin.investigator.answer)(question, self);
            }
        }
        self.depth -= 1;
        self.role = role;
        self.findings.causes.get_mut(known)
    }

    /// Returns whether [`Inquiry::ask`] would find a cause for `question`, and records nothing.
    pub fn has_cause(&mut self, question: &dyn Any) -> bool {
        let recorded = std::mem::take(&mut self.findings);
        let has_cause = self.ask(question).is_some();
        self.findings = recorded;
        has_cause
    }

    /// Puts `question` to every plugin, even after one has found a cause.
    pub fn ask_all(&mut self, question: &dyn Any) {
        super::causes::answer(question, self);
        for plugin in self.view.plan.plugins.in_order_of_answers() {
            (plugin.investigator.answer)(question, self);
        }
    }

    /// Records a hop that works. `code` becomes [`Hop::code`], and `description` is a sentence with
    /// a subject and no final period.
    pub fn passed(&mut self, host: HostId, code: &'static str, description: String) {
        let hop = Hop { code, host: self.name(host).into(), description };
        if !self.findings.ruled_out.contains(&hop) {
            self.findings.ruled_out.push(hop);
        }
    }

    /// Records that the path stops at `host`. The hops recorded since the previous cause become the
    /// path of this one. Call this once for each independent cause.
    pub fn stopped(
        &mut self,
        host: HostId,
        kind: CauseKind,
        code: &'static str,
        summary: String,
    ) -> &mut Cause {
        let host = self.name(host).into();
        let path = std::mem::take(&mut self.findings.ruled_out);
        let role = self.role;
        self.findings.causes.push(Cause { path, role, ..Cause::new(code, kind, host, summary) });
        self.findings.causes.last_mut().expect("a cause was just added")
    }

    /// Records that the path stops at `host` because of `fault`. `effect` is a sentence without a period.
    ///
    /// The run must have recorded that `fault` had this effect, as when it has slowed that very disk. It is
    /// not enough that the fault was active at the time. Whether the failure needs it, only a rerun shows.
    pub fn stopped_by(
        &mut self,
        fault: &Occurrence,
        host: HostId,
        code: &'static str,
        effect: &str,
    ) {
        let summary = format!("{effect} because of {}.", self.describe_fault(fault));
        self.stopped(host, CauseKind::Event, code, summary).fault = Some(fault.label.clone());
    }

    /// Returns the causes so far, so that an investigator can drop or reword those of the questions that it
    /// has asked. The causes that were there before must stay.
    pub fn causes_mut(&mut self) -> &mut Vec<Cause> {
        &mut self.findings.causes
    }

    /// Returns the clustered services, with their outages up to the time of the failure.
    pub fn clustered_services(&self) -> Vec<ClusteredService> {
        let mut readings = Readings::default();
        for plugin in self.view.plan.plugins.iter() {
            (plugin.instrumentation.measure)(self.at, &self.view, &mut readings);
        }
        readings.services
    }

    /// Records the waits that make up the duration in question, in place of any that were recorded before.
    /// The causes behind the waits are recorded as usual, each with its [role](Inquiry::role).
    pub fn set_critical_path(&mut self, path: CriticalPath) {
        self.findings.critical_path = Some(path);
    }

    /// Removes and returns the path that an answer has recorded, so that it can become part of a longer one.
    pub fn take_critical_path(&mut self) -> Option<CriticalPath> {
        self.findings.critical_path.take()
    }

    /// Records that the worst value of a failed metric concerns `host`, so that `why` lists the events
    /// of that host. By default, it lists those of the hosts at which the path stopped.
    pub fn concerns(&mut self, host: HostId) {
        self.findings.subjects.push(self.name(host).into());
    }

    /// Like [`Inquiry::concerns`], for an `object` that events are about, such as a name.
    pub fn concerns_object(&mut self, object: String) {
        self.findings.objects.push(object);
    }

    /// Returns the name of `host`.
    pub fn name(&self, host: HostId) -> &'a str {
        self.view.plan.name_of(host)
    }

    /// Returns the path of a host's key, such as `host.spoke.wins.pull_interval` for the key
    /// `wins.pull_interval`.
    pub fn key_of(&self, host: HostId, key: &str) -> String {
        format!("host.{}.{key}", winstorm_language::document::quoted_key(self.name(host)))
    }

    /// Ends the inquiry and returns what it found, with the causes in the order of their roles. A cause
    /// is dropped if an earlier one begins with its whole summary.
    pub fn finish(mut self) -> Findings {
        let mut found = std::mem::take(&mut self.findings.causes);
        winstorm_base::sort_by_key(&mut found, |cause| std::cmp::Reverse(cause.role));
        let causes = &mut self.findings.causes;
        for cause in found {
            match causes.iter_mut().find(|known| known.summary.starts_with(&cause.summary)) {
                Some(known) => {
                    known.is_also_trigger |=
                        cause.role == Some(CauseRole::Trigger) && known.role > cause.role;
                }
                None => causes.push(cause),
            }
        }
        self.findings
    }
}

/// The question why the metric with this name is outside its limit.
pub struct FailedMetric(pub String);

/// The question why a [clustered service](crate::metrics::ClusteredService) is still down at the end of a
/// period, or else why its longest outage in that period took so long. There is no cause if it had no
/// outage then.
pub struct UnavailableService {
    /// The service in question.
    pub service: ServiceSelector,
    /// The period in question.
    pub period: std::ops::Range<SimTime>,
    /// The host of a program that connects to the service. If it is given, the answer explains all outages of
    /// that host that overlap the period, and its [critical path](Inquiry::take_critical_path) covers them.
    pub client: Option<HostId>,
}

/// A way to name a [clustered service](crate::metrics::ClusteredService).
pub enum ServiceSelector {
    /// The service as the scenario names it.
    Named {
        /// The name of the cluster.
        cluster: String,
        /// The name of the service.
        name: String,
    },
    /// The service that clients find under this name.
    Behind(crate::world::failover::VirtualServerRef),
}

impl From<&crate::metrics::ClusteredService> for ServiceSelector {
    fn from(service: &crate::metrics::ClusteredService) -> ServiceSelector {
        ServiceSelector::Named { cluster: service.cluster.clone(), name: service.name.clone() }
    }
}

/// The question why the invariant with this name was violated.
pub struct FailedInvariant(pub &'static str);

/// The question why the event with this ID has just been logged on one of these hosts, although it
/// must not be.
pub struct UnexpectedEvent(pub u32, pub Vec<HostId>);

/// The question why a host is not running or has no usable address. There is no cause if it runs
/// and has one.
pub struct HostUnavailable(pub HostId);

/// The question which fault or step has caused this outage of a host.
pub struct HostStopped(pub HostId, pub HostOutage);

/// The question why a built-in service was not running on a host at some time in a period. There is
/// no cause unless a fault crashed the service.
pub struct CrashedService {
    /// The host of the service.
    pub host: HostId,
    /// The Windows name of the service, as `service_crash` accepts it.
    pub service: String,
    /// The start and the end of the period.
    pub period: (SimTime, SimTime),
}

impl CrashedService {
    /// Creates the question about `service` on `host` in `period`.
    pub fn new(host: HostId, service: &str, period: (SimTime, SimTime)) -> CrashedService {
        CrashedService { host, service: service.into(), period }
    }
}

/// The question why a host that obtains its address from a server has not obtained one.
pub struct MissingAddress(pub HostId);

/// The question why no host holds a name, or why its holder does not register it.
pub struct MissingName(pub NetbiosName);

/// The question why the lease of `host` lacks an option, or has an unsuitable value for it. The
/// answer blames the server's setting.
pub struct LeaseOption {
    /// The host that holds the lease.
    pub host: HostId,
    /// The option's code.
    pub option: u8,
    /// Values that might be right, in scenario syntax, from which candidate fixes are made.
    pub wanted: Vec<String>,
}

/// The question why packets from a host, or the replies to them, did not arrive. There is no cause
/// if the network and the receiving host were working.
pub struct Unreachable {
    /// The sender.
    pub from: HostId,
    /// The destination address.
    pub to: Ipv4Addr,
    /// The destination port.
    pub port: Port,
    /// The start of the period in question, which ends at [`Unreachable::until`].
    pub since: SimTime,
    /// The end of the period in question, at most [`Inquiry::at`].
    pub until: SimTime,
}
