//! Explains the answers that a long queue of a WINS server has delayed.

use super::case::{Case, Reason, clock, reason};
use crate::history::wins::backlogs::Queue;
use crate::keys::wins::plan::WinsPlanExt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::CauseKind::Setting;
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Returns the cause if, at some time in `period`, `queue` of the server at `address` delayed
    /// requests by more than the `timeout` of `client`. `consequence` is a sentence.
    pub(crate) fn long_queue(
        &self,
        client: HostId,
        address: Ipv4Addr,
        queue: Queue,
        period: RangeInclusive<SimTime>,
        timeout: SimDuration,
        consequence: &str,
    ) -> Option<Reason> {
        let server = self.server_at(address)?;
        let backlog = self.past(server)?.backlogs.longest(queue, period)?;
        if backlog.wait() <= timeout {
            return None;
        }
        let (key, requests) = match queue {
            Queue::NameChanges => ("cpu.registration", "registrations"),
            Queue::Queries => ("cpu.query", "queries"),
        };
        let summary = format!(
            "The queue of {} held {} {requests} at {}. At {} each, that delays an answer by {}, \
             beyond the timeout of {} ({timeout}). {consequence}",
            self.plan.server_name(server),
            grouped(backlog.length),
            clock(backlog.at),
            backlog.each,
            backlog.wait(),
            self.inquiry.name(client),
        );
        let setting =
            self.setting(self.host_path(self.node(server), key), Some(&backlog.each), None);
        let faster = [backlog.each / 10, backlog.each / 100].map(SimDuration::to_exact_string);
        Some(
            reason(server, Setting, "wins.queue-delay", summary.trim_end().into())
                .fix(setting, faster),
        )
    }
}
