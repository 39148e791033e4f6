//! Receives the events of a run, and passes each to the history and the invariants of its cluster.

use super::cluster::ObservedCluster;
use super::describe;
use super::inspector::{Checks, ClusterStateView, Findings};
use super::invariants::Invariants;
use crate::host::admin::ClusterWorld;
use crate::host::events::ClusterProtocolEvent;
use crate::keys::facts::ExpectedQuirks;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef};
use crate::machines::wire::{ClusterError, NodeId};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{Excuse, Violation};
use winstorm_scenario::{Detail, History, Invariant, Plan, Recording, View};
use winstorm_sim::{HostEvent, HostId};

/// The history of all clusters of a run.
#[derive(Clone, Debug)]
pub(crate) struct ClusterHistory {
    /// The cluster and node number of each host that is a node, indexed by host.
    pub nodes: Vec<Option<(ClusterRef, NodeId)>>,
    /// The clusters of the plan, which are too slow to look up there for every event.
    pub plans: Vec<ClusterPlan>,
    pub clusters: Vec<ObservedCluster>,
}

/// Creates the history, or returns `None` if `plan` has no cluster.
pub(crate) fn history(plan: &Arc<Plan>, _: Detail) -> Option<Box<dyn History>> {
    plan.clusters().first()?;
    let mut nodes = vec![None; plan.hosts.len()];
    for (cluster, own) in (0..).map(ClusterRef).zip(plan.clusters()) {
        for (node, host) in own.config.node_ids().zip(&own.hosts) {
            nodes[host.index()] = Some((cluster, node));
        }
    }
    let clusters = plan.clusters().iter().map(ObservedCluster::new).collect();
    Some(Box::new(ClusterHistory { nodes, plans: plan.clusters().to_vec(), clusters }))
}

/// Returns what has happened to `cluster` so far.
pub(crate) fn observed<'a>(cluster: ClusterRef, view: &View<'a>) -> &'a ObservedCluster {
    let history = view.history::<ClusterHistory>().expect("a plan with a cluster has its history");
    &history.clusters[cluster.index()]
}

impl History for ClusterHistory {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let Some((cluster, node)) = self.nodes[event.host.index()] else { return };
        if let Some(&ClusterProtocolEvent::Answer { request, error }) = event.kind.protocol_event()
        {
            run.request_completed(request, &|| {
                Some(describe::failed_request(ClusterError(error?)))
            });
        }
        self.check(cluster, run, |invariants, checks| {
            invariants.on_event(event.kind, &mut checks.of(node));
        });
        let now = state_of(&self.plans, cluster, run);
        let observed = &mut self.clusters[cluster.index()];
        observed.record(event, node, &now, run);
        if let Some(&ClusterProtocolEvent::Replica { resource, event }) =
            event.kind.protocol_event()
            && let Some(config) = now.plan.config.resources.get(usize::from(resource.0))
            && let Some(history) = observed.replicas[usize::from(config.group.0)]
                .iter_mut()
                .find(|own| own.id == resource)
        {
            history.record(
                event,
                node,
                &observed.invariants,
                &now,
                &mut RunFindings { cluster, run },
            );
        }
    }

    fn settle(&mut self, _: Option<HostId>, run: &mut Recording<'_>) {
        for (cluster, observed) in (0..).map(ClusterRef).zip(&mut self.clusters) {
            if observed.keys.has_changes() {
                observed.keys.record_changes(&state_of(&self.plans, cluster, run));
            }
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        for cluster in (0..self.clusters.len() as u32).map(ClusterRef) {
            self.check(cluster, run, Invariants::on_deadline);
        }
    }

    fn is_recovering(&self, _: SimTime, view: &View<'_>) -> bool {
        self.clusters.iter().zip(view.world.clusters()).any(|(observed, site)| {
            observed.groups.iter().any(|group| group.is_recovering(site, view.world))
        })
    }

    fn end(&mut self, run: &mut Recording<'_>) {
        for cluster in (0..self.clusters.len() as u32).map(ClusterRef) {
            self.check(cluster, run, Invariants::end);
            let now = state_of(&self.plans, cluster, run);
            let observed = &mut self.clusters[cluster.index()];
            observed.keys.end(&now);
            for history in observed.replicas.iter_mut().flatten() {
                history.sample_lags(&now);
                history.check(&now, &mut RunFindings { cluster, run });
            }
        }
    }
}

impl ClusterHistory {
    /// Calls `check` with the invariant checker of `cluster`, whose findings go to `run`.
    #[inline]
    fn check(
        &mut self,
        cluster: ClusterRef,
        run: &mut Recording<'_>,
        check: impl FnOnce(&mut Invariants, &mut Checks<'_>),
    ) {
        let now = state_of(&self.plans, cluster, run);
        let out = &mut RunFindings { cluster, run };
        let checks = &mut Checks { at: now.at, plan: now.plan, cluster: &now, out };
        check(&mut self.clusters[cluster.index()].invariants, checks);
    }
}

/// Returns the current state of `cluster`.
fn state_of<'a, 'run: 'a>(
    plans: &'a [ClusterPlan],
    cluster: ClusterRef,
    run: &Recording<'run>,
) -> ClusterStateView<'a> {
    ClusterStateView {
        at: run.now,
        scenario: run.plan,
        plan: &plans[cluster.index()],
        site: &run.world.clusters()[cluster.index()],
        world: run.world,
        hosts: run.hosts,
    }
}

/// Passes the findings about one cluster to the run.
struct RunFindings<'a, 'run> {
    cluster: ClusterRef,
    run: &'a mut Recording<'run>,
}

impl Findings for RunFindings<'_, '_> {
    fn checked(&mut self, invariant: Invariant) {
        self.run.checked(invariant);
    }

    fn violated(&mut self, mut violation: Violation) {
        if let Some(Excuse::Defect(article)) = violation.excuse {
            let expects = self.run.plan.expects.iter();
            let mut expected = expects.flat_map(|expect| expect.condition.facts.of());
            violation.is_expected = expected.any(|ExpectedQuirks(cluster, articles)| {
                *cluster == self.cluster && articles.iter().any(|listed| listed == article)
            });
        }
        self.run.violated(violation);
    }

    fn set_deadline(&mut self, at: SimTime) {
        self.run.set_deadline(at);
    }
}
