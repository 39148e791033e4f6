//! Contributes the nodes' registries and the checkpoints to the output files of a run.

use super::exports;
use crate::model::plan::ClusterPlanExt;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Oracle, OracleSink, Plan};
use winstorm_sim::{HostEvent, HostId, World};

struct ClusterFiles {
    plan: Arc<Plan>,
}

pub(in crate::model) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    plan.clusters().first()?;
    Some(Box::new(ClusterFiles { plan: plan.clone() }))
}

impl Oracle for ClusterFiles {
    fn on_event(&mut self, _: &HostEvent<'_>, _: &World, _: &mut dyn OracleSink) {}

    fn end(&mut self, _: SimTime, _: &World, _: &mut dyn OracleSink) -> Vec<ExpectationResult> {
        Vec::new()
    }

    fn cause(&self, _: &HostEvent<'_>, _: &str) -> Option<String> {
        None
    }

    fn shows_registry(&self, host: HostId) -> bool {
        self.plan.cluster_of(host).is_some()
    }

    fn exports(&self, world: &World) -> Vec<(Vec<String>, Vec<u8>)> {
        let clusters = 0..self.plan.clusters().len();
        let files = clusters.flat_map(|n| exports::checkpoints(&self.plan, world, n));
        files.map(|(name, bytes)| (vec!["checkpoints".into(), name], bytes)).collect()
    }
}
