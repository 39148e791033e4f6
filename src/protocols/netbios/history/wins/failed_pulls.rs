//! The pulls that failed although their partner was running. The run warns of those that no fault
//! explains.

use super::recorder::ServerHistory;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::replication::PullError;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{FailedAttempt, Readings};

/// The history of failed pulls. Servers are identified by their index in the WINS history.
#[derive(Clone, Default)]
pub(super) struct PullFailures {
    failures: Vec<Failure>,
}

#[derive(Copy, Clone)]
struct Failure {
    puller: usize,
    partner: usize,
    /// The start of the pull, and the time of its failure.
    period: (SimTime, SimTime),
    error: PullError,
}

impl PullFailures {
    /// Records that a pull by `puller` has failed, although `partner` is running.
    pub(super) fn on_failure(
        &mut self,
        servers: &[ServerHistory],
        puller: usize,
        partner: usize,
        error: PullError,
        now: SimTime,
    ) {
        let source = &servers[partner];
        let Some(&since) = servers[puller].pull_starts.get(&source.address) else { return };
        // A stale connection is the trace of something that happened before the pull.
        if source.started < since && error != PullError::Stale {
            self.failures.push(Failure { puller, partner, period: (since, now), error });
        }
    }

    /// Adds the failures to `out`.
    pub(super) fn report(&self, servers: &[ServerHistory], plan: &Plan, out: &mut Readings) {
        for &Failure { puller, partner, period, error } in &self.failures {
            let (puller, partner) = (&servers[puller], &servers[partner]);
            out.failed_attempts.push(FailedAttempt {
                noun: "pull",
                subject: format!("by {} from {}", puller.name, partner.name),
                reason: error.to_string(),
                period,
                hosts: [plan.server_hosts(&puller.id), plan.server_hosts(&partner.id)].concat(),
            });
        }
    }
}
