//! The pulls that failed although their partner was running. The run warns of those that no fault
//! explains.

use super::recorder::ServerHistory;
use crate::keys::wins::plan::WinsPlanExt;
use crate::machines::wins::replication::PullError;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{FailedAttempt, Readings};

/// The history of failed pulls. Servers are identified by their index in the WINS history.
#[derive(Clone, Default)]
pub(super) struct PullFailures {
    /// The start of the latest pull, by puller and partner.
    starts: SortedMap<(usize, Ipv4Addr), SimTime>,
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
    /// Records that `puller` has begun to pull from the address `partner`.
    pub(super) fn on_start(&mut self, puller: usize, partner: Ipv4Addr, now: SimTime) {
        self.starts.insert((puller, partner), now);
    }

    /// Records that a pull has failed. `partner` is the index and the history of a server that is running.
    pub(super) fn on_failure(
        &mut self,
        puller: usize,
        (partner, history): (usize, &ServerHistory),
        error: PullError,
        now: SimTime,
    ) {
        let Some(&since) = self.starts.get(&(puller, history.address)) else { return };
        // A stale connection is the trace of something that happened before the pull.
        if history.started < since && error != PullError::Stale {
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
