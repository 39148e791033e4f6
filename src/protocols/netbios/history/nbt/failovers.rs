//! The failovers of WINS clients.
//!
//! A failover lasts from a client's first unanswered request to the server that it uses until
//! another server responds to it. Queries, registrations and refreshes all count. The wait is cut
//! short if the failed server returns first, or the client goes down. A server that was merely slow
//! and then responds has not failed.
//!
//! If all its servers have failed, a client may not ask again for hours. Its wait then ends as soon
//! as one of them could answer, so that the figure does not measure how rarely the client asks.

use crate::host::operations::{NetbiosHostExt, could_answer};
use crate::machines::nbt::RetryPolicy;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::distribution::{Period, WaitEnd};
use winstorm_scenario::metrics::{Failover, Readings};
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::{HostId, World};

/// The maximum number of failovers that are kept. Beyond it, an even sample is kept.
const KEPT_MAX: usize = 1 << 16;

/// The failovers that are in progress, and those that have ended.
#[derive(Clone, Default)]
pub(crate) struct ClientFailovers {
    /// Whether any server has left a request unanswered, even if no failover followed.
    has_met_silence: bool,
    /// Whether a server may have come back in this instant.
    is_repair_due: bool,
    /// The clients to which no server has responded since theirs fell silent.
    waiting: SortedMap<HostId, WaitingClient>,
    /// The server that each client last left, and when another one responded.
    left: SortedMap<HostId, (Ipv4Addr, SimTime)>,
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
    /// The first request that the server did not answer.
    pub request: RetryPolicy,
    pub from: SimTime,
    /// The time at which the client gave up that request.
    pub timed_out: SimTime,
    /// The end of the failover. While it `is_open`, the time until which it has been followed.
    pub until: SimTime,
    /// Whether the client is still waiting.
    pub is_open: bool,
    /// The server that took over, or `None` if none has.
    pub successor: Option<Ipv4Addr>,
    /// The latest period in which none of the client's other servers could answer.
    pub without_alternative: Option<Period>,
    /// Whether the server could have answered each time that it left the client without a response.
    was_server_up: bool,
}

#[derive(Clone)]
struct WaitingClient {
    failover: ClientFailover,
    /// The servers that could not answer when they were last examined. A slow or lossy server is not
    /// among them.
    unavailable: Vec<Ipv4Addr>,
    /// The times at which servers came back while the client's own was merely slow or lossy. Only
    /// the next response shows whether one of them has taken over.
    back_since: SortedMap<Ipv4Addr, SimTime>,
}

impl ClientFailovers {
    /// Records that `server` has answered no try of a `request` of `client`. `is_repeated` is `true` if the
    /// client was already waiting for a response.
    pub(super) fn on_silence(
        &mut self,
        client: HostId,
        server: Ipv4Addr,
        request: RetryPolicy,
        is_repeated: bool,
        run: &Recording<'_>,
    ) {
        self.has_met_silence = true;
        // The client may have gone down within the same event.
        let Some(nbt) = run.world.host(client).nbt() else { return };
        let waited = request.total_wait(&nbt.config().profile);
        let clock = run.world.host(client).clock();
        let sent = clock.sim_time(SimTime(clock.monotonic(run.now).0.saturating_sub(waited.0)));
        let from = sent.min(run.now);
        // A client that registers several names gives up each request in turn, but fails over once.
        if !self.waiting.contains_key(&client)
            && self.left.get(&client).is_some_and(|&(left, at)| left == server && from < at)
        {
            return;
        }
        let unavailable = unavailable_servers(client, run);
        if is_repeated && let Some(waiting) = self.waiting.get_mut(&client) {
            waiting.failover.was_server_up &= !unavailable.contains(&waiting.failover.server);
            waiting.failover.examine_alternatives(&unavailable, run);
            // A server that had come back may have failed again.
            waiting.unavailable = unavailable;
        } else {
            let was_server_up = !unavailable.contains(&server);
            let mut failover = ClientFailover {
                client,
                server,
                request,
                from,
                timed_out: run.now,
                until: run.now,
                is_open: true,
                successor: None,
                without_alternative: None,
                was_server_up,
            };
            failover.examine_alternatives(&unavailable, run);
            let back_since = SortedMap::new();
            self.waiting.insert(client, WaitingClient { failover, unavailable, back_since });
        }
    }

    /// Records that `server` has responded to `client`.
    pub(super) fn on_response(&mut self, client: HostId, server: Ipv4Addr, now: SimTime) {
        if self.waiting.get(&client).is_some_and(|waiting| waiting.failover.server == server) {
            self.cut_short(client, now);
        } else if let Some(WaitingClient { failover, back_since, .. }) =
            self.waiting.remove(&client)
        {
            self.left.insert(client, (failover.server, now));
            let until = back_since.get(&server).copied().unwrap_or(now);
            self.keep(ClientFailover {
                until,
                is_open: false,
                successor: Some(server),
                ..failover
            });
        }
    }

    /// Requests a call of [`ClientFailovers::on_deadline`], because a server may have come back.
    /// Servers that come back at the same instant are thus examined together.
    pub(super) fn on_repair(&mut self, run: &mut Recording<'_>) {
        if !self.waiting.is_empty() {
            self.is_repair_due = true;
            run.set_deadline(run.now);
        }
    }

    /// Ends the waits of the clients of which a server has come back.
    pub(crate) fn on_deadline(&mut self, run: &Recording<'_>) {
        if !std::mem::take(&mut self.is_repair_due) {
            return;
        }
        let mut relieved = Vec::new();
        for (&client, WaitingClient { failover, unavailable, back_since }) in &mut self.waiting {
            let mut back = std::mem::replace(unavailable, unavailable_servers(client, run));
            failover.examine_alternatives(unavailable, run);
            let servers = servers_of(client, run.world);
            back.retain(|server| servers.contains(server) && !unavailable.contains(server));
            if back.contains(&failover.server) {
                // The client's own server is back before another has taken over.
                relieved.push((client, failover.server));
            } else if !unavailable.contains(&failover.server) {
                // A server that was merely slow may well answer the client's next request.
                for server in back {
                    back_since.insert(server, run.now);
                }
            } else if let Some(&other) = back.first() {
                relieved.push((client, other));
            }
        }
        for (client, server) in relieved {
            self.on_response(client, server, run.now);
        }
    }

    /// Ends the wait of `client` although no other server has taken over: the client has gone down or
    /// lost its servers, or its own server is back.
    pub(super) fn cut_short(&mut self, client: HostId, now: SimTime) {
        if let Some(WaitingClient { failover, .. }) = self.waiting.remove(&client)
            && !failover.was_server_up
        {
            self.keep(ClientFailover { until: now, is_open: false, ..failover });
        }
    }

    /// Records the failovers that have not completed by the end of the run.
    pub(crate) fn end(&mut self, run: &Recording<'_>) {
        for WaitingClient { failover, .. } in std::mem::take(&mut self.waiting).into_values() {
            if failover.continues(run.now, run.world) {
                self.keep(ClientFailover { until: run.now, ..failover });
            }
        }
    }

    /// Returns the failovers that have been kept, and those that are in progress at `now`.
    pub(crate) fn so_far(&self, now: SimTime, world: &World) -> Vec<ClientFailover> {
        let mut all = self.kept.clone();
        all.extend(self.longest);
        for WaitingClient { failover, .. } in self.waiting.values() {
            if failover.continues(now, world) {
                all.push(ClientFailover { until: now, ..*failover });
            }
        }
        all
    }

    /// Returns whether some client has a server to fail over to, and none has needed it.
    pub(super) fn were_unneeded(&self, plan: &Plan, world: &World) -> bool {
        !self.has_met_silence
            && plan.name_servers.len() > 1
            && plan.host_refs().any(|host| servers_of(host, world).len() > 1)
    }

    /// Adds the failovers to `out`, with a warning if they are only a sample.
    pub(crate) fn report(&self, out: &mut Readings) {
        let longest = self.longest.filter(|longest| !self.kept.contains(longest));
        for failover in self.kept.iter().chain(&longest) {
            out.failovers.push(Failover {
                period: failover.period(),
                end: WaitEnd::fulfilled_if(failover.successor.is_some()),
                was_server_up: failover.was_server_up,
                is_downtime: false,
            });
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
    /// Updates `without_alternative`, given the servers that are `unavailable` now.
    fn examine_alternatives(&mut self, unavailable: &[Ipv4Addr], run: &Recording<'_>) {
        let is_alternative = |server| server != &self.server && !unavailable.contains(server);
        let has_alternative = servers_of(self.client, run.world).iter().any(is_alternative);
        match &mut self.without_alternative {
            Some((_, until @ None)) if has_alternative => *until = Some(run.now),
            Some((_, None)) => {}
            period if !has_alternative => *period = Some((run.now, None)),
            _ => {}
        }
    }

    /// Returns `true` if the client of this open failover still has no server that could answer.
    fn continues(&self, now: SimTime, world: &World) -> bool {
        // If its server is back, the client is not waiting. It has merely not asked again.
        !self.was_server_up
            && servers_of(self.client, world).contains(&self.server)
            && !could_answer(self.server, self.client, now, world)
    }

    pub(crate) fn period(&self) -> Period {
        (self.from, (!self.is_open).then_some(self.until))
    }

    pub(crate) fn length(&self) -> SimDuration {
        self.until.since(self.from)
    }
}

fn servers_of(client: HostId, world: &World) -> &[Ipv4Addr] {
    world.host(client).nbt().map_or(&[], |nbt| nbt.server_list())
}

/// Returns `true` if `client` has WINS servers, and none of them could answer it.
pub(crate) fn reaches_no_server(client: HostId, world: &World, now: SimTime) -> bool {
    let servers = servers_of(client, world);
    !servers.is_empty() && !servers.iter().any(|&server| could_answer(server, client, now, world))
}

fn unavailable_servers(client: HostId, run: &Recording<'_>) -> Vec<Ipv4Addr> {
    let mut servers = servers_of(client, run.world).to_vec();
    servers.retain(|&server| !could_answer(server, client, run.now, run.world));
    servers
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
            failovers.keep(ClientFailover {
                client,
                server,
                request: RetryPolicy::Change,
                from,
                timed_out: until,
                until,
                is_open: false,
                successor: Some(server),
                without_alternative: None,
                was_server_up: false,
            });
        }
        assert_eq!(failovers.kept.len(), 5 * KEPT_MAX / 8);
        assert!(failovers.kept.iter().all(|failover| failover.from.0 % 8 == 0));
        assert_eq!(failovers.longest.map(|longest| longest.from), Some(SimTime(7)));
    }
}
