//! The primaries of one availability group, and the confirmed writes that each promotion has discarded.
//!
//! A promotion cuts every earlier fork at the position up to which the new primary has it. The loss is the
//! confirmed part beyond the cut, and so it grows for as long as a deposed primary confirms writes.

use super::secondary::{Bottleneck, CatchUp, SecondaryHistory, SessionChange};
use crate::history::inspector::{Checks, ClusterInspector, ClusterStateView, Findings};
use crate::history::invariants::Invariants;
use crate::host::current::resource;
use crate::host::sql_server::sql_server;
use crate::keys::invariant::NO_CONFIRMED_COMMIT_LOST;
use crate::keys::plan::ClusterPlan;
use crate::machines::availability::{Log, ReplicaEvent, SessionStage, TICK};
use crate::machines::wire::{Fork, LogPosition, NodeId, NodeSet, ResourceId};
use std::ops::Range;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::Excuse;
use winstorm_sim::World;

/// The history of one availability group.
#[derive(Clone, Debug)]
pub(crate) struct ReplicaHistory {
    pub id: ResourceId,
    /// The growth of the log in bits per second, or 0 if the scenario does not give it.
    pub write_rate: u64,
    pub promotions: Vec<Promotion>,
    /// Every replica, including the one that is the primary now.
    pub secondaries: SortedMap<NodeId, SecondaryHistory>,
    /// The running primary whose sessions are followed.
    pub(super) primary: Option<NodeId>,
    forks: SortedMap<Fork, ForkHistory>,
}

#[derive(Clone, Debug)]
pub(crate) struct Promotion {
    pub at: SimTime,
    pub node: NodeId,
    pub is_forced: bool,
    /// The replicas with synchronous commit at that time.
    pub synchronous: NodeSet,
    /// Whether the previous primary was on another node.
    pub(super) is_failover: bool,
    cuts: Vec<Cut>,
}

/// The confirmed writes that a promotion has discarded so far.
#[derive(Copy, Clone, Default)]
pub(crate) struct Loss {
    pub length: SimDuration,
    /// The latest primary that had confirmed some of them.
    pub confirmed_by: Option<NodeId>,
    /// Whether such a primary still runs.
    pub may_grow: bool,
}

/// The positions of a [`ReplicaEvent::Demoted`].
#[derive(Copy, Clone, Debug)]
struct ForkEnd {
    confirmed: LogPosition,
    written: LogPosition,
}

#[derive(Clone, Debug)]
struct ForkHistory {
    /// The end of the log, once the primary has ended.
    end: Option<ForkEnd>,
    /// The position from which promotions have discarded the fork.
    cut_at: LogPosition,
    /// The reason that a second cluster may never have heard of the fork.
    excuse: Option<Excuse>,
}

/// The part of a fork that a promotion was the first to discard.
#[derive(Clone, Debug)]
struct Cut {
    fork: Fork,
    part: Range<LogPosition>,
    excuse: Option<Excuse>,
    /// Whether the invariant is known to hold, or has been reported.
    is_judged: bool,
}

impl ReplicaHistory {
    /// Returns the histories of the availability groups of `plan`, indexed by cluster group.
    pub(crate) fn of_groups(plan: &ClusterPlan) -> Vec<Vec<ReplicaHistory>> {
        let mut groups = vec![Vec::new(); plan.config.groups.len()];
        for (id, config) in (0..).map(ResourceId).zip(&plan.config.resources) {
            let Some(settings) = config.availability_group() else { continue };
            let nodes =
                plan.config.node_ids().filter(|&node| config.listed_owners().contains(node));
            groups[usize::from(config.group.0)].push(ReplicaHistory {
                id,
                write_rate: settings.write_rate,
                promotions: Vec::new(),
                secondaries: nodes.map(|node| (node, SecondaryHistory::default())).collect(),
                primary: None,
                forks: SortedMap::new(),
            });
        }
        groups
    }

    pub(crate) fn loss(&self, promotion: &Promotion, plan: &ClusterPlan, world: &World) -> Loss {
        let mut loss = Loss::default();
        for cut in &promotion.cuts {
            let end = self.forks[&cut.fork].end;
            let pair = NodeSet::from_iter([promotion.node, cut.fork.node]);
            let is_asynchronous = promotion.is_forced && !promotion.synchronous.is_superset(pair);
            let end = end.map(|end| if is_asynchronous { end.written } else { end.confirmed });
            let length = cut.length(end, self.id, plan, world);
            if !length.is_zero() {
                loss.length += length;
                loss.confirmed_by = Some(cut.fork.node);
                loss.may_grow |= end.is_none();
            }
        }
        loss
    }

    /// Returns the longest catch-up in `histories` by the time `now`, with its group and its node.
    pub(crate) fn longest_catch_up(
        histories: &[ReplicaHistory],
        now: SimTime,
    ) -> Option<(&ReplicaHistory, NodeId, CatchUp)> {
        let mut all = Vec::new();
        for history in histories {
            for (&node, secondary) in &history.secondaries {
                all.extend(secondary.catch_ups.iter().map(|&catch_up| (history, node, catch_up)));
            }
        }
        all.into_iter().max_by_key(|(.., catch_up)| catch_up.length(now))
    }

    /// Returns `true` if the bandwidth of a link or subnet has ever limited a replica.
    pub(super) fn has_met_bottleneck(&self) -> bool {
        let mut changes = self.secondaries.values().flat_map(|secondary| &secondary.stages);
        changes.any(|change| change.bottleneck.is_some())
    }

    /// Records an event of the primary on `primary`.
    pub(in crate::history) fn record(
        &mut self,
        event: ReplicaEvent,
        primary: NodeId,
        invariants: &Invariants,
        now: &ClusterStateView,
        out: &mut dyn Findings,
    ) {
        match event {
            ReplicaEvent::Promoted { is_forced } => {
                self.promote(primary, is_forced, invariants, now);
                self.check(now, out);
            }
            ReplicaEvent::Demoted { fork, confirmed, written } => {
                if let Some(history) = self.forks.get_mut(&fork) {
                    history.end = Some(ForkEnd { confirmed, written });
                }
                if self.primary == Some(primary) {
                    self.end_sessions(now);
                }
                self.check(now, out);
            }
            // The sessions of a deposed primary say nothing about the log that counts.
            ReplicaEvent::Session { node, stage, .. }
                if self.primary.is_none_or(|own| own == primary) =>
            {
                let is_limited = stage == SessionStage::CatchingUp && self.write_rate > 0;
                let bottleneck =
                    if is_limited { Bottleneck::between([primary, node], now) } else { None };
                self.secondaries.entry(node).or_default().enter(SessionChange {
                    at: now.at,
                    primary,
                    stage,
                    bottleneck,
                });
                self.sample_lags(now);
            }
            _ => {}
        }
    }

    /// Checks that no promotion without force has lost anything.
    pub(in crate::history) fn check(&mut self, now: &ClusterStateView, out: &mut dyn Findings) {
        let mut checks = Checks { at: now.at, plan: now.plan, cluster: now, out };
        for promotion in self.promotions.iter_mut().filter(|own| !own.is_forced) {
            for cut in promotion.cuts.iter_mut().filter(|cut| !cut.is_judged) {
                checks.out.checked(NO_CONFIRMED_COMMIT_LOST);
                let confirmed = self.forks[&cut.fork].end.map(|end| end.confirmed);
                let length = cut.length(confirmed, self.id, now.plan, now.world);
                cut.is_judged = confirmed.is_some() || !length.is_zero();
                if length.is_zero() {
                    continue;
                }
                let name = &now.plan.resource(self.id).name;
                let action = format!(
                    "has become the primary of {name} without {} of the commits that {} has confirmed",
                    duration(length.as_secs_f64()),
                    now.node(cut.fork.node)
                );
                let mut cx = checks.of(promotion.node);
                let mut violation =
                    cx.blame(NO_CONFIRMED_COMMIT_LOST, &action).with_object(name.clone());
                violation.excuse = cut.excuse.clone();
                cx.report(violation.with_hosts([now.plan.host(cut.fork.node)]), None);
            }
        }
    }

    /// Records how far each replica is behind the primary.
    pub(in crate::history) fn sample_lags(&mut self, now: &ClusterStateView) {
        let newest = self.primary.and_then(|node| log_of(self.id, node, now));
        for (&node, secondary) in self.secondaries.iter_mut() {
            let (since, before) =
                secondary.lags.last().copied().unwrap_or((SimTime::ZERO, SimDuration::ZERO));
            let mut lag = before;
            if let Some(newest) = newest {
                let shared = log_of(self.id, node, now).map(|own| own.shared_with(&newest.forks));
                lag = newest.end.saturating_sub(shared.unwrap_or_default());
            }
            if lag <= TICK {
                // This much is always on its way.
                lag = SimDuration::ZERO;
            } else if before.is_zero() {
                // The replica has stopped getting the log some time before anybody noticed.
                secondary.lags.push((SimTime(now.at.0.saturating_sub(lag.0)).max(since), before));
            }
            secondary.lags.push((now.at, lag));
        }
    }

    fn promote(
        &mut self,
        node: NodeId,
        is_forced: bool,
        invariants: &Invariants,
        now: &ClusterStateView,
    ) {
        // The node may have been wiped at this same instant.
        let Some(log) = log_of(self.id, node, now) else { return };
        let Some(&fork) = log.forks.last() else { return };
        let mut cuts = Vec::new();
        for (&earlier, history) in self.forks.iter_mut() {
            let known = log.end_of(earlier);
            let kept = known.unwrap_or(earlier.start);
            if kept < history.cut_at {
                let nodes = NodeSet::from_iter([node, earlier.node]);
                let excuse = invariants
                    .other_history(nodes)
                    .or_else(|| history.excuse.clone().filter(|_| known.is_none()))
                    .or_else(|| lost_disk(nodes, &self.secondaries, now));
                cuts.push(Cut {
                    fork: earlier,
                    part: kept..history.cut_at,
                    excuse,
                    is_judged: false,
                });
                history.cut_at = kept;
            }
        }
        let excuse = invariants.other_history(now.plan.config.node_ids().collect());
        let history = ForkHistory { end: None, cut_at: LogPosition::MAX, excuse };
        self.forks.insert(fork, history);

        let settings =
            resource(self.id, now.site, now.world).and_then(|own| own.availability_group());
        let synchronous = settings.map_or(NodeSet::EMPTY, |own| own.synchronous);
        let is_failover = self.promotions.last().is_some_and(|last| last.node != node);
        self.promotions.push(Promotion {
            at: now.at,
            node,
            is_forced,
            synchronous,
            is_failover,
            cuts,
        });
        self.end_sessions(now);
        self.primary = Some(node);
        self.secondaries.entry(node).or_default().promote(node, now.at);
        self.sample_lags(now);
    }

    fn end_sessions(&mut self, now: &ClusterStateView) {
        self.sample_lags(now);
        let Some(primary) = self.primary.take() else { return };
        for secondary in self.secondaries.values_mut() {
            secondary.enter(SessionChange {
                at: now.at,
                primary,
                stage: SessionStage::Connecting,
                bottleneck: None,
            });
        }
    }
}

impl Cut {
    /// Returns the length of the confirmed part. Without `confirmed`, the fork's primary still runs.
    fn length(
        &self,
        confirmed: Option<LogPosition>,
        id: ResourceId,
        plan: &ClusterPlan,
        world: &World,
    ) -> SimDuration {
        let so_far = || {
            let primary = sql_server(world.host(plan.host(self.fork.node)))?.primary(id)?;
            (primary.fork == self.fork).then_some(primary.confirmed)
        };
        confirmed
            .or_else(so_far)
            .unwrap_or_default()
            .min(self.part.end)
            .saturating_sub(self.part.start)
    }
}

fn log_of<'a>(id: ResourceId, node: NodeId, now: &ClusterStateView<'a>) -> Option<&'a Log> {
    sql_server(now.world.host(now.plan.host(node)))?.log(id)
}

/// Returns an excuse if one of `nodes` has lost its disks, and its replica has not recovered since. The disks
/// hold both the log and the record of the synchronized replicas.
fn lost_disk(
    nodes: NodeSet,
    replicas: &SortedMap<NodeId, SecondaryHistory>,
    now: &ClusterStateView,
) -> Option<Excuse> {
    let node = nodes.iter().find(|node| {
        now.lost_disks_at(*node) > replicas.get(node).and_then(|own| own.recovered_at)
    })?;
    Some(Excuse::NothingPromised(format!(
        "{} had been wiped or restored from an image",
        now.node(node)
    )))
}
