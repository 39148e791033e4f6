//! Puts the waits of an outage into words, names the settings that govern them, and finds the causes behind
//! them.

use super::case::{Case, Reported};
use super::resources::{Activity, Work};
use crate::history::{
    Holdup, NodeEvent, Outage, Readiness, describe_give_up, describe_halt, describe_inaction,
    forming_time_max,
};
use crate::host::current::resource;
use crate::host::events::ExitReason;
use crate::keys::grammar::{AvailabilityKeys, ClusterKeys, PropertyKeys, ResourceKeys};
use crate::machines::config::ResourceKind;
use crate::machines::io::{ClusterObservation, FailureReason, HaltReason};
use crate::machines::membership::{HeartbeatTiming, RouteScope};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::ServiceKeys;
use winstorm_scenario::metrics::{Cause, CauseKind};
use winstorm_scenario::{Suspect, amounts};

/// The time beyond which a regroup has been held up by more than its own timers, in stage timeouts.
const REGROUP_TIMEOUTS: u64 = 2;
/// The time beyond which a handover, or an arbitration after its delay, has been held up by something.
const UPDATES_TIME_MAX: SimDuration = SimDuration::from_secs(5);
/// The time beyond which the reading or writing of a checkpoint has been held up by something.
const CHECKPOINT_TIME_MAX: SimDuration = SimDuration::from_secs(1);

/// Why clients cannot use a node to which they have a route.
pub(super) const IMPAIRED: &str = "Too many packets are lost or late.";

/// A part of an outage.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub outage: Outage,
    pub period: Range<SimTime>,
    pub holdup: Holdup,
    /// The resource that holds the group up, if the holdup is [`Holdup::Resources`].
    pub work: Option<Work>,
}

/// The reason for a wait.
pub(super) struct Reason {
    pub node: NodeId,
    pub code: &'static str,
    /// A clause in the present tense that names no time.
    pub clause: String,
    /// The settings that govern the length, with values that would shorten it.
    pub suspects: Vec<Suspect>,
    /// The `path=value` overrides without which those values would be unsafe.
    precautions: Vec<String>,
}

impl Reason {
    pub(super) fn new(node: NodeId, code: &'static str, clause: String) -> Reason {
        Reason { node, code, clause, suspects: Vec::new(), precautions: Vec::new() }
    }

    pub(super) fn governed_by(self, suspects: impl IntoIterator<Item = Suspect>) -> Reason {
        Reason { suspects: suspects.into_iter().collect(), ..self }
    }
}

impl Part {
    /// Returns `true` if the part is no step of a recovery, but lasts until something else changes.
    pub(super) fn is_standstill(&self) -> bool {
        match (self.holdup, self.work) {
            (_, Some(work)) => work.activity == Activity::Declined || work.gave_up.is_some(),
            (Holdup::Node(_, stage), _) => !stage.is_active(),
            (Holdup::Unreachable(_) | Holdup::Impaired(_) | Holdup::AddressTaken(_), _) => true,
            _ => false,
        }
    }

    /// Returns the failure of an attempt to start a resource, if the part is that attempt or the pause
    /// after it.
    pub(super) fn failed_start(&self) -> Option<NodeEvent> {
        self.work?.failure.filter(|failure| failure.is_failed_start())
    }
}

/// The reasons for waits.
impl Case<'_, '_> {
    /// Reports `reason` as the cause of waits that took `length` in all.
    pub(super) fn report_wait(&mut self, reason: Reason, length: &str) -> Option<Reported> {
        let Reason { node, code, clause, suspects, precautions } = reason;
        let reported =
            self.report(node, CauseKind::Timer, code, format!("For {length}, {clause}."), suspects);
        for candidate in &mut self.inquiry.causes_mut().last_mut()?.candidates {
            candidate.extend(precautions.iter().cloned());
        }
        reported
    }

    /// Returns the reason for `part`, if one is known.
    pub(super) fn reason_for(&self, part: &Part) -> Option<Reason> {
        let simple = |node, code, predicate: &str| {
            Some(Reason::new(node, code, format!("{} {predicate}", self.name(node))))
        };
        match part.holdup {
            Holdup::Detection { by, of } if self.has_just_left(of, &part.period) => {
                let predicate = format!("waits for the news that {} has left", self.name(of));
                simple(by, "cluster.slow-handover", &predicate)
            }
            Holdup::Detection { by, of } => {
                let (by, of) = self.first_to_notice(of, &part.period).unwrap_or((by, of));
                self.detection(by, of)
            }
            Holdup::Node(node, stage) => self.stage_reason(node, stage, &part.period),
            Holdup::Handover(node) => simple(
                node,
                "cluster.slow-handover",
                "waits for the members to record the new owner",
            ),
            Holdup::Resources(node) => self.work_reason(node, part, part.work?),
            Holdup::Stalled(node) => self.stall_reason(node, part),
            Holdup::Crashed(node) => self.crash_reason(node, part),
            Holdup::Unreachable(node) => simple(
                node,
                "cluster.owner-unreachable",
                "runs the group out of the clients' reach",
            ),
            Holdup::Impaired(node) => {
                simple(node, "cluster.owner-unreachable", "serves, but packets are lost or late")
            }
            Holdup::AddressTaken(node) => simple(
                node,
                "cluster.address-taken",
                "runs the group, but another node has its address",
            ),
            Holdup::Serving(node) => {
                simple(node, "cluster.group-unusable", "serves too briefly to be of use")
            }
        }
    }

    /// Returns `true` if `node` has stopped in good order, and `period` ends before a heartbeat is due.
    fn has_just_left(&self, node: NodeId, period: &Range<SimTime>) -> bool {
        let Some(end) = self.last_start_or_stop(node, period.start) else { return false };
        let timing = HeartbeatTiming::slowest(&self.plan.config, node);
        matches!(end.exit(), Some(ExitReason::Stopped | ExitReason::HostStopped))
            && timing.is_some_and(|timing| period.end.since(end.at) < timing.delay)
            && period.end < self.now
    }

    /// Returns the node that ended the wait for `lost` in `period` by giving up on a silent node, and that
    /// node. Routes may have different thresholds, and the regroup for one node removes all that are silent.
    fn first_to_notice(&self, lost: NodeId, period: &Range<SimTime>) -> Option<(NodeId, NodeId)> {
        let during = self.history.until(period.end).since(period.start);
        during.filter(|event| event.node != lost).rev().find_map(|event| {
            let ClusterObservation::Silent(silent) = event.kind.observed()? else { return None };
            Some((event.node, if silent.contains(lost) { lost } else { silent.lowest()? }))
        })
    }

    /// Returns the reason that `by` is slow to notice the loss of the node `of`.
    pub(super) fn detection(&self, by: NodeId, of: NodeId) -> Option<Reason> {
        let HeartbeatTiming { delay, threshold, scope } =
            HeartbeatTiming::between(&self.plan.config, by, of)?;
        let (delay_key, threshold_key) = self.heartbeat_keys(scope);
        let clause = format!(
            "{} waits until {} has missed {threshold} heartbeats (`{threshold_key}`), which are sent \
             every {delay} (`{delay_key}`)",
            self.name(by),
            self.name(of)
        );
        let fewer = if threshold > 6 { 5 } else { 3 };
        let suspects = [
            self.parameter(threshold_key, threshold, &fewer.to_string()),
            self.timer(delay_key, delay, "500ms"),
        ];
        let leases = self.plan.leases_within(delay * fewer).into_iter();
        let precautions = leases.map(|(path, timeout)| format!("{path}={timeout}")).collect();
        Some(Reason {
            precautions,
            ..Reason::new(of, "cluster.slow-detection", clause).governed_by(suspects)
        })
    }

    /// Returns the keys of the interval and of the threshold of the heartbeats on routes of `scope`.
    pub(super) fn heartbeat_keys(&self, scope: RouteScope) -> (&'static str, &'static str) {
        use ClusterProfile as P;
        match scope {
            _ if !self.plan.config.is_failover_cluster() => (P::HEARTBEAT, P::NODE_LOST_AFTER),
            RouteScope::SameSubnet => (P::SAME_SUBNET_DELAY, P::SAME_SUBNET_THRESHOLD),
            RouteScope::CrossSubnet => (P::CROSS_SUBNET_DELAY, P::CROSS_SUBNET_THRESHOLD),
            RouteScope::CrossSite => (P::CROSS_SITE_DELAY, P::CROSS_SITE_THRESHOLD),
        }
    }

    fn stage_reason(
        &self,
        node: NodeId,
        stage: Readiness,
        period: &Range<SimTime>,
    ) -> Option<Reason> {
        use ClusterProfile as P;
        let profile = &self.plan.config.profile;
        let name = self.name(node);
        let service = format!("the cluster service of {name}");
        Some(match stage {
            Readiness::Down => {
                let clause = format!("no node can take the group, and {name} is off or booting");
                Reason::new(node, "cluster.node-down", clause)
            }
            Readiness::Paused => {
                Reason::new(node, "cluster.node-down", format!("{name} is paused"))
            }
            Readiness::Exited => match self.restart_delay_after(node, period.start) {
                Some(delay) => {
                    let key = P::SERVICE_RESTART_DELAY;
                    let clause = format!("Windows waits {delay} (`{key}`) to restart {service}");
                    Reason::new(node, "cluster.service-restarting", clause)
                        .governed_by([self.timer(key, delay, "5s")])
                }
                None => {
                    Reason::new(node, "cluster.service-stopped", format!("{service} is stopped"))
                }
            },
            Readiness::Booted if self.stop_request(node, period.start).is_some() => {
                Reason::new(node, "cluster.service-stopped", format!("{service} is stopped"))
            }
            Readiness::Booted => {
                let delay = amounts::drawn(self.plan.starts_after);
                let clause =
                    format!("{service} waits to start, {delay} after the boot (`starts_after`)");
                let longest = self.plan.starts_after.high.to_exact_string();
                Reason::new(node, "cluster.service-starting", clause).governed_by([self.key(
                    ClusterKeys::STARTS_AFTER,
                    longest,
                    "1s",
                )])
            }
            Readiness::Joining if self.is_kept_out_for(period) => {
                let during = self.history.until(period.end).since(period.start);
                let own = during.filter(|event| event.node == node);
                let refusal = own.rev().find_map(|event| match event.kind.observed()? {
                    ClusterObservation::FormingFailed(why) => Some(describe_halt(why)),
                    _ => None,
                });
                let clause = match refusal {
                    Some(why) => format!("{name} cannot form the cluster: {why}"),
                    None => format!("{name} can neither join a cluster nor form one"),
                };
                Reason::new(node, "cluster.service-starting", clause)
            }
            Readiness::Joining => {
                let wait = profile.join_wait;
                let clause = format!(
                    "{name} looks for a cluster to join, or after {wait} (`join_wait`) for the quorum to \
                     form one"
                );
                Reason::new(node, "cluster.service-starting", clause).governed_by([self.timer(
                    P::JOIN_WAIT,
                    wait,
                    "5s",
                )])
            }
            Readiness::Hung => self.hang(node),
            Readiness::Regrouping => {
                let clause = "the remaining nodes agree on who is a member (the regroup)".into();
                Reason::new(node, "cluster.slow-regroup", clause).governed_by([
                    self.timer(P::REGROUP_TICK, profile.regroup_tick, "100ms"),
                    self.timer(P::REGROUP_STAGE_TIMEOUT, profile.regroup_stage_timeout, "1s"),
                ])
            }
            Readiness::Arbitrating(arbiter) => self.arbitration(arbiter, period),
            Readiness::Member => return None,
        })
    }

    /// Returns `true` if `period` is longer than a node needs to form the cluster when nothing is in its way.
    fn is_kept_out_for(&self, period: &Range<SimTime>) -> bool {
        period.end.since(period.start) > self.plan.config.profile.join_wait + self.forming_time()
    }

    pub(super) fn forming_time(&self) -> SimDuration {
        forming_time_max(&self.plan.config.profile)
    }

    /// Returns `true` if `part` is the delay before the restart of a service, and the cluster was formed as
    /// soon as that service ran.
    pub(super) fn is_awaited_restart(&self, part: &Part) -> bool {
        let Holdup::Node(node, Readiness::Exited) = part.holdup else { return false };
        let formation = self.observed.stages.formation_awaiting(node, part.period.end);
        self.restart_delay_after(node, part.period.start).is_some()
            && formation.is_some_and(|formation| formation.awaited.1 == part.period.end)
    }

    /// Returns the reason that the hung cluster service of `node` holds the cluster up.
    pub(super) fn hang(&self, node: NodeId) -> Reason {
        let hangs = format!("the cluster service of {} hangs", self.name(node));
        if !self.plan.config.is_failover_cluster() {
            let clause = format!(
                "{hangs}; its driver still sends heartbeats, so no node takes over (Q257901)"
            );
            return Reason::new(node, "cluster.service-hung", clause);
        }
        let key = ClusterProfile::CLUS_SVC_HANG_TIMEOUT;
        let timeout = self.plan.config.profile.clus_svc_hang_timeout;
        let end = if self.plan.config.profile.hang_stops_host() {
            "stops its host with bug check 0x9E"
        } else {
            "is ended"
        };
        let clause = format!("{hangs}, and {end} only after {timeout} (`{key}`)");
        Reason::new(node, "cluster.hung-service", clause)
            .governed_by([self.timer(key, timeout, "30s")])
    }

    /// Returns the reason for the length of the arbitration that `arbiter` carried out during `period`.
    pub(super) fn arbitration(&self, arbiter: NodeId, period: &Range<SimTime>) -> Reason {
        use ClusterProfile as P;
        let config = &self.plan.config;
        let profile = &config.profile;
        let name = self.name(arbiter);
        let challenge = ClusterObservation::ArbitrationBegan { challenge: true };
        let began = self.arbitration_start(arbiter, period);
        let is_challenge = began.is_some_and(|own| own.is(challenge));
        // A witness disk that no node has reserved is won at once.
        let won = ClusterObservation::ArbitrationEnded { won: true };
        let is_won_early = config.witness_disk().is_some()
            && began.is_some_and(|began| {
                let later = self.history.since(began.at);
                let mut early = later.take_while(|own| own.at < began.at + profile.data_disk_wait);
                early.any(|own| own.node == arbiter && own.is(won))
            });
        let (clause, suspects) = if !config.is_failover_cluster() {
            let least = profile.arbitration_min;
            let mut suspects = vec![self.timer(P::ARBITRATION_MIN, least, "4s")];
            let mut clause = format!(
                "{name} arbitrates for the quorum, which takes at least {least} (`arbitration_min`)"
            );
            if is_challenge {
                let wait = profile.challenge_wait;
                clause += &format!(", and gives the owner {wait} to defend it (`challenge_wait`)");
                suspects.insert(0, self.timer(P::CHALLENGE_WAIT, wait, "4s"));
            }
            (clause, suspects)
        } else if self.witness_trouble(arbiter, period).is_some() {
            let (key, limit) =
                (P::QUORUM_ARBITRATION_TIME_MAX, profile.quorum_arbitration_time_max);
            let clause = format!("{name} tries to use the witness, for up to {limit} (`{key}`)");
            (clause, vec![self.timer(key, limit, "90s")])
        } else if self.is_arbitration_stalled(period) {
            (
                format!(
                    "{name} claims the vote of the witness, for longer than its timers explain"
                ),
                Vec::new(),
            )
        } else if is_challenge && !is_won_early {
            let (key, wait, remedy) = match config.witness_disk() {
                // The owner of a disk must have the time to renew its reservation.
                Some(_) => (P::DATA_DISK_WAIT, profile.data_disk_wait, "4s"),
                None => (P::ARBITRATION_DELAY, profile.arbitration_delay, "1s"),
            };
            let clause = format!(
                "{name} needs the vote of the witness, and first leaves it to its owner for {wait} (`{key}`)"
            );
            (clause, vec![self.timer(key, wait, remedy)])
        } else {
            (format!("{name} claims the vote of the witness"), Vec::new())
        };
        Reason::new(arbiter, "cluster.slow-arbitration", clause).governed_by(suspects)
    }

    /// Returns `true` if `period` is too long for an arbitration in a failover cluster.
    pub(super) fn is_arbitration_stalled(&self, period: &Range<SimTime>) -> bool {
        let profile = &self.plan.config.profile;
        let delay = profile.data_disk_wait.max(profile.arbitration_delay);
        self.plan.config.is_failover_cluster()
            && period.end.since(period.start) > delay + UPDATES_TIME_MAX
    }

    /// Returns the reason that `owner` has not noticed the exit of a service.
    fn crash_reason(&self, owner: NodeId, part: &Part) -> Option<Reason> {
        let histories = self
            .observed
            .by_cohort(part.outage.group)
            .iter()
            .chain([self.observed.group(part.outage.group)]);
        let exits = histories.flat_map(|history| &history.exits);
        let &(_, id) = exits.filter(|&&(at, _)| at <= part.period.start).max()?;
        self.poll(id, owner)
    }

    /// Returns the reason that `owner` is slow to notice that the service of the resource `id` has exited.
    pub(super) fn poll(&self, id: ResourceId, owner: NodeId) -> Option<Reason> {
        let config = resource(id, self.site, self.world)?;
        let profile = &self.plan.config.profile;
        let (key, every) = std::cmp::min_by_key(
            (ResourceKeys::LOOKS_ALIVE, config.looks_alive.unwrap_or(profile.looks_alive)),
            (ResourceKeys::IS_ALIVE, config.is_alive.unwrap_or(profile.is_alive)),
            |&(_, interval)| interval,
        );
        let clause = format!(
            "{} does not notice that the service of {} has exited: it polls the resource only every \
             {every} (`{key}`)",
            self.name(owner),
            config.name
        );
        let poll = self.policy(id, key, every.to_exact_string(), "1s");
        Some(Reason::new(owner, "cluster.poll-not-due", clause).governed_by([poll]))
    }

    fn work_reason(&self, node: NodeId, part: &Part, work: Work) -> Option<Reason> {
        let id = work.resource;
        let name = self.name(node);
        let resource_name = self.resource_name(id);
        let profile = &self.plan.config.profile;
        Some(match self.actual_activity(work, &part.period)? {
            Activity::Restoring => {
                let clause = format!(
                    "{name} reads the registry checkpoint of {resource_name} from the quorum"
                );
                Reason::new(node, "cluster.slow-restore", clause)
            }
            Activity::Saving => {
                let clause = format!(
                    "{name} saves the registry checkpoint of {resource_name} to the quorum"
                );
                Reason::new(node, "cluster.slow-save", clause)
            }
            Activity::Starting | Activity::Stopping => self.transition(node, work),
            Activity::Declined => {
                let decision = describe_inaction(
                    work.start.declined()?,
                    &self.group_name(part.outage.group),
                    &|id| self.resource_name(id),
                    &|node| self.name(node).into(),
                );
                Reason::new(node, "cluster.kept-offline", format!("{name} {decision}"))
            }
            Activity::Failed => match work.gave_up.and_then(|event| event.kind.observed()) {
                Some(ClusterObservation::GaveUp { why, .. }) => {
                    let clause =
                        format!("{name} leaves {resource_name} failed: {}", describe_give_up(why));
                    let retry =
                        self.timer(ClusterProfile::RETRY_PERIOD, profile.retry_period, "1min");
                    Reason::new(node, "cluster.left-failed", clause)
                        .governed_by((!profile.retry_period.is_zero()).then_some(retry))
                }
                _ => {
                    let delay = profile.restart_delay;
                    // A longer wait is for something else, such as the release of a disk.
                    if work.until.min(self.now).since(work.start.at) > delay * 2 {
                        return None;
                    }
                    let clause = format!(
                        "{name} waits {delay} (`restart_delay`) to restart {resource_name}"
                    );
                    Reason::new(node, "cluster.restart-delay", clause).governed_by([self.timer(
                        ClusterProfile::RESTART_DELAY,
                        delay,
                        "500ms",
                    )])
                }
            },
        })
    }

    /// Returns what `work` spent `period` on, or `None` if that is not known. A checkpoint is reported only
    /// when it has been read or written, so one that hangs shows as a program that takes too long.
    fn actual_activity(&self, work: Work, period: &Range<SimTime>) -> Option<Activity> {
        let ((_, longest), stalled) =
            match (work.activity, self.program(work.resource, work.start.node)) {
                (Activity::Starting, Some(program)) => (program.starts_in, Activity::Restoring),
                (Activity::Stopping, Some(program)) => (program.stops_in, Activity::Saving),
                (activity, _) => return Some(activity),
            };
        if period.end.since(period.start) <= longest + CHECKPOINT_TIME_MAX {
            return Some(work.activity);
        }
        (!self.keys_of(work.resource).is_empty()).then_some(stalled)
    }

    /// Returns `true` if `work` is the start of a disk whose volume is dirty.
    fn runs_chkdsk(&self, work: &Work) -> bool {
        let kind = resource(work.resource, self.site, self.world).map(|config| &config.kind);
        let is_disk = matches!(kind, Some(ResourceKind::PhysicalDisk { .. }));
        is_disk && work.activity == Activity::Starting && work.start.needs_check
    }

    /// Returns the reason for the time that a resource takes to go online or offline.
    fn transition(&self, node: NodeId, work: Work) -> Reason {
        let id = work.resource;
        let is_start = work.activity == Activity::Starting;
        let verb = match (is_start, work.failure) {
            (true, None) => "comes online",
            (true, Some(_)) => "tries in vain to come online",
            (false, _) => "goes offline",
        };
        let clause = format!("{} {verb} on {}", self.resource_name(id), self.name(node));
        let reason = |code, detail: String| Reason::new(node, code, format!("{clause}{detail}"));
        let kind = resource(id, self.site, self.world).map(|config| &config.kind);
        match (work.failure.and_then(|event| event.kind.observed()), self.program(id, node), kind) {
            (
                Some(ClusterObservation::ResourceFailed {
                    why: FailureReason::PendingTimeout(limit),
                    ..
                }),
                ..,
            ) => {
                let value = limit.to_exact_string();
                reason(
                    "cluster.pending-timeout",
                    format!(", and is given {limit} (`pending_timeout`)"),
                )
                .governed_by([self.policy(
                    id,
                    ResourceKeys::PENDING_TIMEOUT,
                    value,
                    "30s",
                )])
            }
            (_, Some(program), _) => {
                let (code, key, takes) = if is_start {
                    ("cluster.slow-start", ServiceKeys::STARTS_IN, program.starts_in)
                } else {
                    ("cluster.slow-stop", ServiceKeys::STOPS_IN, program.stops_in)
                };
                let (_, longest) = takes;
                let detail = format!(
                    ": `{key}` of the service {} is {}",
                    program.name,
                    amounts::between(takes)
                );
                let suspect = self.program_key(node, program, key, longest.to_exact_string(), "1s");
                reason(code, detail).governed_by([suspect])
            }
            (.., Some(ResourceKind::AvailabilityGroup(group))) if is_start => {
                let (key, takes) = (AvailabilityKeys::STARTS_IN, group.starts_in);
                if work.until.min(self.now).since(work.start.at) > takes && work.failure.is_some() {
                    let (key, timeout) = (AvailabilityKeys::LEASE_TIMEOUT, group.lease_timeout);
                    return reason(
                        "cluster.slow-start",
                        ": SQL Server does not become the primary".into(),
                    )
                    .governed_by(self.resource_key(
                        id,
                        key,
                        timeout.to_exact_string(),
                        "10s",
                    ));
                }
                reason("cluster.slow-start", format!(": its `{key}` is {takes}"))
                    .governed_by(self.resource_key(id, key, takes.to_exact_string(), "1s"))
            }
            _ if self.runs_chkdsk(&work) => {
                reason("cluster.chkdsk", ": its volume is dirty, so chkdsk runs first".into())
                    .governed_by(self.resource_key(id, PropertyKeys::SKIP_CHKDSK, false, true))
            }
            (.., Some(ResourceKind::PhysicalDisk { .. })) if is_start => {
                let wait = self.plan.config.profile.data_disk_wait;
                let is_repeated =
                    !wait.is_zero() && work.until.min(self.now).since(work.start.at) >= wait * 2;
                let attempts = if is_repeated { ", in more than one attempt" } else { "" };
                let detail = format!(
                    ", which reserves and mounts the disk{attempts} (`data_disk_wait` is {wait})"
                );
                reason("cluster.slow-disk", detail).governed_by([self.timer(
                    ClusterProfile::DATA_DISK_WAIT,
                    wait,
                    "1s",
                )])
            }
            _ => reason("cluster.slow-resource", String::new()),
        }
    }
}

/// The causes behind waits.
impl Case<'_, '_> {
    /// Reports why `part` came about or lasted, if its reason does not say it all.
    pub(super) fn cause_behind(&mut self, part: &Part) -> Option<Reported> {
        let Range { start, end } = part.period;
        // The events at the end of a part belong to the next one.
        let last = if end == self.now { end } else { SimTime(end.0 - 1) };
        let timers = self.plan.config.profile.regroup_stage_timeout * REGROUP_TIMEOUTS;
        let all: NodeSet = self.plan.config.node_ids().collect();
        match (part.holdup, part.work) {
            (_, Some(work)) => self.cause_behind_work(work, &part.period),
            // After a halt, the reason for that says more than the delay of the restart.
            (Holdup::Node(node, Readiness::Exited), _)
                if self.restart_delay_after(node, start).is_some()
                    && self.last_start_or_stop(node, start).is_some_and(|end| !end.is_halt()) =>
            {
                None
            }
            (Holdup::Node(node, Readiness::Down), _) => {
                let formation = self.observed.stages.formation_awaiting(node, end);
                // A cluster that has waited for `node` has done without those that did not take part.
                let nodes = Vec::from_iter(formation.map_or(all, |own| own.nodes).iter());
                // A running node says only why it needs the one for which it waits.
                let awaited = formation.and_then(|_| self.at(last, |case| case.unavailable(node)));
                let reported = self.at(last, |case| case.missing_members(&nodes));
                // A survivor that has halted for lack of votes would otherwise have taken over.
                let lost_majority = Some(ExitReason::Halted(HaltReason::LostMajority));
                let mut during = self.history.until(last).since(start);
                during
                    .find(|event| event.exit() == lost_majority && !nodes.contains(&event.node))
                    .and_then(|halt| self.departure(halt))
                    .or(reported)
                    .or(awaited)
            }
            (Holdup::Node(node, Readiness::Paused), _) => {
                let first = self.inquiry.causes_mut().len();
                let reported = self.at(last, |case| case.unavailable(node));
                self.failed_takeover(node, part, first);
                reported
            }
            (Holdup::Node(node, Readiness::Exited), _)
                if self.stop_request(node, last).is_some() =>
            {
                let reported = self.at(last, |case| case.kept_from_joining(node));
                // The halt of another node says why the cluster cannot do without this one.
                let mut during = self.history.until(last).since(start);
                during
                    .find(|event| event.is_halt() && event.node != node)
                    .and_then(|halt| self.departure(halt))
                    .or(reported)
            }
            // By the end of the wait, the obstacle is gone.
            (Holdup::Node(node, Readiness::Joining), _)
                if end < self.now && self.is_kept_out_for(&part.period) =>
            {
                self.at(SimTime(end.0 - self.forming_time().0), |case| case.kept_from_joining(node))
            }
            // Nothing has been in the way of a node that goes on after the usual time.
            (Holdup::Node(node, Readiness::Joining), _)
                if end < self.now
                    && self.observed.stages.at(node, end).stage() >= Readiness::Joining =>
            {
                None
            }
            (Holdup::Node(node, Readiness::Exited | Readiness::Booted | Readiness::Joining), _) => {
                self.at(last, |case| case.kept_from_joining(node))
            }
            (Holdup::Node(_, Readiness::Arbitrating(arbiter)), _) => {
                let reported = self.failed_arbitration(arbiter, &part.period);
                if reported.is_some() || !self.is_arbitration_stalled(&part.period) {
                    return reported;
                }
                let effect =
                    format!("{} waits for a disk while it claims the witness", self.name(arbiter));
                self.slow_disks(arbiter, &part.period, NodeSet::only(arbiter), &effect)
            }
            (Holdup::Node(node, Readiness::Regrouping), _) if end.since(start) > timers => {
                self.slow_disks(node, &part.period, all, "The members wait for their disks")
            }
            (Holdup::Handover(node), _) if end.since(start) > UPDATES_TIME_MAX => {
                self.slow_disks(node, &part.period, all, "The members wait for their disks")
            }
            (Holdup::Unreachable(node), _) => {
                let first = self.inquiry.causes_mut().len();
                // Faults may follow each other.
                self.cut_off(node, self.client_in(&part.outage), start, "");
                self.cut_off(node, self.client_in(&part.outage), last, "");
                self.failed_takeover(node, part, first);
                self.no_failover(part.outage.group, node, &part.period);
                Some(Reported)
            }
            (Holdup::Impaired(node), _) => {
                self.cut_off(node, self.client_in(&part.outage), start, IMPAIRED);
                Some(Reported)
            }
            _ => None,
        }
    }

    fn cause_behind_work(&mut self, work: Work, period: &Range<SimTime>) -> Option<Reported> {
        match (work.activity, work.failure, work.gave_up) {
            (Activity::Declined, ..) => self.inaction(work.start),
            (Activity::Failed, failure, Some(decision)) => self.left_failed(decision, failure),
            (Activity::Starting | Activity::Failed, Some(failure), _)
                if failure.is_failed_start() =>
            {
                self.failure(failure)
            }
            (Activity::Restoring | Activity::Saving, ..)
                if period.end.since(period.start) > CHECKPOINT_TIME_MAX =>
            {
                let effect = format!(
                    "{} waits for its registry checkpoint",
                    self.resource_name(work.resource)
                );
                self.slow_checkpoint(work.start.node, period, &effect)
            }
            _ => None,
        }
    }

    /// Reports why another node did not replace `owner` during `part`, if one tried and halted. The causes
    /// from the index `first` on say what is wrong with the owner. A halt for other faults is a coincidence.
    fn failed_takeover(&mut self, owner: NodeId, part: &Part, first: usize) {
        let period = &part.period;
        let mut during = self.history.until(period.end).since(period.start);
        // The period may begin with the halt.
        let before = SimTime(period.start.0.saturating_sub(1));
        let was_rival =
            |node| node != owner && self.observed.stages.at(node, before).stage().is_active();
        let useless = &self.observed.history_of(&part.outage).unreached_halts;
        let is_of_use = |halt: &NodeEvent| !useless.contains(&(halt.at, halt.node));
        let Some(halt) =
            during.find(|event| event.is_halt() && was_rival(event.node) && is_of_use(event))
        else {
            return;
        };
        let known = self.inquiry.causes_mut().len();
        self.departure(halt);
        let causes = self.inquiry.causes_mut();
        let (of_owner, of_halt) = causes[first..].split_at(known - first);
        let shares_fault = |cause: &Cause| {
            cause.fault.is_some() && of_owner.iter().any(|other| other.fault == cause.fault)
        };
        if !of_halt.iter().any(shares_fault) {
            causes.truncate(known);
        }
    }

    /// Returns a member, the nodes whose loss it had to deal with during `part`, and when it did so.
    pub(super) fn lost_members(&self, part: &Part) -> Option<(NodeId, NodeSet, Range<SimTime>)> {
        let Range { start, end } = part.period;
        let (node, earliest) = match (part.holdup, part.work.map(|work| work.activity)) {
            (Holdup::Detection { by, of }, _) => {
                return Some((by, NodeSet::only(of), start..start));
            }
            (Holdup::Node(node, Readiness::Regrouping | Readiness::Arbitrating(_)), _) => {
                (node, SimTime::ZERO)
            }
            // The quorum cannot be used during a regroup.
            (Holdup::Resources(node), Some(Activity::Restoring | Activity::Saving)) => {
                (node, start)
            }
            _ => return None,
        };
        let mut earlier = self.history.until(SimTime(end.0 - 1)).since(earliest);
        let regroup = earlier
            .rfind(|event| event.node == node && event.is(ClusterObservation::RegroupBegan))?;
        let mut later = self.observed.events().on(node).filter(|event| event.index > regroup.index);
        let next = later.find(|event| {
            event.ends_service()
                || matches!(event.kind.observed(), Some(ClusterObservation::Members(_)))
        })?;
        let ClusterObservation::Members(left) = next.kind.observed()? else { return None };
        let before = self.observed.stages.at(node, SimTime(regroup.at.0 - 1)).view;
        // The loss that started a regroup before the outage has not added that regroup to it.
        let is_later = |&peer: &NodeId| {
            part.outage.from <= regroup.at
                || self.observed.stages.at(peer, regroup.at).stage().sends_heartbeats()
        };
        Some((node, before.without(left).iter().filter(is_later).collect(), regroup.at..next.at))
    }

    /// Reports the faults that slowed the disks with the checkpoints, while `node` used them in `period`.
    pub(super) fn slow_checkpoint(
        &mut self,
        node: NodeId,
        period: &Range<SimTime>,
        effect: &str,
    ) -> Option<Reported> {
        let config = &self.plan.config;
        let with_copy = config.node_ids().filter(|_| config.quorum_disk().is_none()).collect();
        self.slow_disks(node, period, with_copy, effect)
    }
}
