//! The failovers of WINS clients.
//!
//! A failover lasts from a client's first unanswered request to the server that it uses until
//! another server responds to it. Queries, registrations and refreshes all count. If the same
//! server responds first, or the client goes down, there was no failover.

use super::ground_truth::connects;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::wins::model::plan::WinsPlanExt;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::{Failover, Readings};
use winstorm_scenario::{Plan, Recording, host_at};
use winstorm_sim::{HostId, World};

/// The maximum number of failovers that are kept. Beyond it, an even sample is kept.
const KEPT_MAX: usize = 1 << 16;

/// The failovers that are in progress, and those that have ended.
#[derive(Clone, Default)]
pub(crate) struct ClientFailovers {
    /// The clients to which no server has responded since theirs fell silent.
    waiting: SortedMap<HostId, ClientFailover>,
    /// One in every 2<sup>`halvings`</sup> of the failovers, in order.
    kept: Vec<ClientFailover>,
    halvings: u32,
    /// The longest failover, which a sample must not miss.
    longest: Option<ClientFailover>,
    count: u64,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ClientFailover {
    pub client: HostId,
    /// The server that fell silent.
    pub server: Ipv4Addr,
    pub from: SimTime,
    /// The end of the failover. If it `is_open`, the time of its first timeout or the end of the run.
    pub until: SimTime,
    pub is_open: bool,
}

impl ClientFailovers {
    /// Records that `server` has not answered a request that `client` first sent `waited` ago, by
    /// its own clock. `is_repeated` is `true` if the client was already waiting for a response.
    pub(super) fn on_silence(
        &mut self,
        client: HostId,
        server: Ipv4Addr,
        waited: SimDuration,
        is_repeated: bool,
        run: &Recording<'_>,
    ) {
        let clock = run.world.host(client).clock();
        let sent = clock.sim_time(SimTime(clock.monotonic(run.now).0.saturating_sub(waited.0)));
        let from = sent.min(run.now);
        let continues = |earlier: &ClientFailover| {
            is_repeated && !has_failed_anew(earlier.server, earlier.until, from, run)
        };
        if !self.waiting.get(&client).is_some_and(continues) {
            let failover = ClientFailover { client, server, from, until: run.now, is_open: true };
            self.waiting.insert(client, failover);
        }
    }

    /// Records that `server` has responded to `client`.
    pub(super) fn on_response(&mut self, client: HostId, server: Ipv4Addr, now: SimTime) {
        if let Some(failover) = self.waiting.remove(&client)
            && failover.server != server
        {
            self.keep(ClientFailover { until: now, is_open: false, ..failover });
        }
    }

    /// Records that `client` has gone down or has lost its servers.
    pub(super) fn abandon(&mut self, client: HostId) {
        self.waiting.remove(&client);
    }

    /// Records the failovers that have not completed by the end of the run.
    pub(super) fn end(&mut self, run: &Recording<'_>) {
        for failover in std::mem::take(&mut self.waiting).into_values() {
            if failover.continues(run.now, run.world) {
                self.keep(ClientFailover { until: run.now, ..failover });
            }
        }
    }

    /// Returns the failovers that have been kept, and those that are in progress at `now`.
    pub(crate) fn so_far(&self, now: SimTime, world: &World) -> Vec<ClientFailover> {
        let mut all = self.kept.clone();
        all.extend(self.longest);
        for failover in self.waiting.values().filter(|failover| failover.continues(now, world)) {
            all.push(ClientFailover { until: now, ..*failover });
        }
        all
    }

    /// Adds the failovers to `out`, with a warning if they are only a sample.
    pub(super) fn report(&self, plan: &Plan, out: &mut Readings) {
        let servers =
            SortedMap::from_iter(plan.wins_servers().map(|id| (plan.server_address(id), id)));
        let longest = self.longest.filter(|longest| !self.kept.contains(longest));
        for failover in self.kept.iter().chain(&longest) {
            let server = servers.get(&failover.server);
            let mut hosts = server.map_or(Vec::new(), |id| plan.server_hosts(id).to_vec());
            hosts.push(failover.client);
            let until = (!failover.is_open).then_some(failover.until);
            out.failovers.push(Failover { period: (failover.from, until), hosts });
        }
        if self.halvings > 0 {
            out.warnings.push(format!(
                "the failover times of WINS clients come from one in {} of {} failovers, and from \
                 the longest",
                1u64 << self.halvings,
                self.count
            ));
        }
    }

    fn keep(&mut self, failover: ClientFailover) {
        if self.longest.is_none_or(|longest| longest.length() < failover.length()) {
            self.longest = Some(failover);
        }
        if self.count.is_multiple_of(1 << self.halvings) {
            if self.kept.len() == KEPT_MAX {
                self.kept = self.kept.iter().copied().step_by(2).collect();
                self.halvings += 1;
            }
            self.kept.push(failover);
        }
        self.count += 1;
    }
}

impl ClientFailover {
    /// Returns `true` if the client of this open failover still has no server that could answer.
    fn continues(&self, now: SimTime, world: &World) -> bool {
        // If its server is back, the client is not waiting. It has merely not asked again.
        let server = host_at(self.server, world).map(|host| world.host(host));
        let is_back = server.is_some_and(|host| host.is_running() && host.wins().is_some())
            && connects(self.client, self.server, now, world);
        let servers = world.host(self.client).nbt().map_or(&[][..], |nbt| nbt.server_list());
        servers.contains(&self.server) && !is_back
    }

    pub(crate) fn length(&self) -> SimDuration {
        self.until.since(self.from)
    }
}

/// Returns `true` if a failure of the server at `address` began after `from` and by `until`. A
/// silence at `until` then has another cause than one at `from`, although a client that asked
/// nothing in between cannot tell.
fn has_failed_anew(address: Ipv4Addr, from: SimTime, until: SimTime, run: &Recording<'_>) -> bool {
    let Some(server) = run.plan.server_at(address) else { return false };
    let outage = run.hosts.latest_outage(server);
    let unreachable = run.hosts.unreachable_periods(server).last();
    let starts =
        outage.map(|outage| outage.from).into_iter().chain(unreachable.map(|period| period.0));
    starts.max().is_some_and(|latest| from < latest && latest <= until)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_of_many_failovers_is_even_and_has_the_longest() {
        let mut failovers = ClientFailovers::default();
        for index in 0..5 * KEPT_MAX as u64 {
            let (from, length) = (SimTime(index), if index == 7 { 9 } else { 1 });
            let (client, server) = (HostId(0), Ipv4Addr::LOCALHOST);
            let until = SimTime(index + length);
            failovers.keep(ClientFailover { client, server, from, until, is_open: false });
        }
        assert_eq!(failovers.kept.len(), 5 * KEPT_MAX / 8);
        assert!(failovers.kept.iter().all(|failover| failover.from.0 % 8 == 0));
        assert_eq!(failovers.longest.map(|longest| longest.from), Some(SimTime(7)));
    }
}
