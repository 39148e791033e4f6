//! The part of the WINS servers in a survival table.

use crate::history::nbt::failovers::reaches_no_server;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::running_wins_at;
use crate::machines::wins::replication::PullError;
use crate::machines::wins::{
    Listing, Owner, Partner, PeerRequest, PullPartner, ReplicationScope, WinsServer, admits_peer,
    owner_wanted,
};
use crate::machines::wire::replication::PORT;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::{FindReplication, Lifetime, Plan, ReplicatingServer, Resilience};
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostId, World};

/// A server that runs, and of whose subnets at least one works.
struct LiveServer<'a> {
    wins: &'a WinsServer,
    address: Ipv4Addr,
    adapter: InterfaceId,
}

/// The way from a server to the one with the index `to`, by which records travel.
#[derive(Copy, Clone)]
struct Hop {
    to: usize,
    /// Whether a timer starts the pulls, rather than a notification after enough changes.
    is_scheduled: bool,
}

/// Returns the time that a survival table must allow for the first replication, and the partners that
/// are notified. The topology has the partners that a server pulls from.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    /// The number of pulls from a spoke over two hubs to another spoke.
    const HOPS_MAX: u64 = 3;
    let servers = Vec::from_iter(plan.host_refs().filter_map(|host| plan.wins_of(host)));
    let pulls = servers.iter().flat_map(|server| &server.pull_from);
    let interval = pulls.filter_map(|pull| pull.settings.interval).max().unwrap_or_default();
    let hops = (servers.len() as u64).saturating_sub(1).min(HOPS_MAX);
    let notified = servers.iter().flat_map(|server| &server.push_to);
    let safeguards = notified.map(|_| "notified WINS partner".to_string()).collect();
    let replication = (servers.len() > 1).then_some(replication as FindReplication);
    Resilience {
        replication_time: interval * hops,
        lifetime: lifetime(plan, interval * hops),
        cannot_register: Some(reaches_no_server),
        replication,
        safeguards,
        ..Resilience::default()
    }
}

/// Returns the time after which no server answers for a name that is no longer refreshed. A change takes
/// `replication_time` to reach every server.
fn lifetime(plan: &Plan, replication_time: SimDuration) -> Option<Lifetime> {
    let mut servers = Vec::new();
    let (mut released, mut forgotten) = (SimDuration::ZERO, SimDuration::ZERO);
    for server in plan.wins_servers() {
        servers.extend_from_slice(plan.server_hosts(&server));
        let settings = plan.wins_of(server)?;
        let pulls = settings.pull_from.iter().filter_map(|pull| pull.settings.interval);
        // A server raises the intervals that are too short when it starts.
        let (profile, _) = settings.profile.clone().fitted(pulls.max().unwrap_or_default());
        // Each change of state waits for the next scavenging pass.
        let pass = profile.scavenge_period();
        released = released.max(profile.lifetime(u32::MAX) + pass);
        // A release does not replicate. A replica ends with the owner's tombstone or, if it has missed that,
        // with its verification.
        let ends_replicas =
            profile.extinction_interval.max(profile.verification_interval.saturating_sub(released));
        forgotten = forgotten.max(ends_replicas + pass + replication_time);
    }
    let has_replicas = plan.wins_servers().nth(1).is_some();
    let time = if has_replicas { released + forgotten } else { released };
    let mut clients = Vec::from_iter(plan.host_refs().filter(|&host| plan.nbt_of(host).is_some()));
    clients.extend_from_slice(&servers);
    let renew_alike = |plan: &Plan, one, other| {
        let servers_of = |host| plan.nbt_of(host).map(|nbt| &nbt.server_addresses);
        servers_of(one) == servers_of(other)
    };
    // Only lookups and programs can miss a name.
    (!servers.is_empty() && !plan.users().is_empty()).then_some(Lifetime {
        time,
        servers,
        clients,
        renew_alike,
    })
}

/// See [`FindReplication`]. Waiting for a name to arrive would take the sum of the pull intervals, which can
/// be days, so the answer follows from the partners that the running servers have and can reach.
fn replication(plan: &Plan, world: &World, now: SimTime) -> Vec<ReplicatingServer> {
    let mut live = SortedMap::new();
    for (index, server) in plan.wins_servers().enumerate() {
        live.extend(LiveServer::find(server, plan, world, now).map(|server| (index, server)));
    }
    let hops = working_hops(&live, world, now);
    let reached_from = |owner: usize, needs_schedule: bool| {
        let mut reached = SortedSet::new();
        let mut pending = vec![owner];
        while let Some(from) = pending.pop() {
            for &Hop { to, is_scheduled } in hops.get(&from).into_iter().flatten() {
                let is_wanted =
                    owner_wanted(&live[&to].wins.core().profile, Owner(live[&owner].address));
                if (is_scheduled || !needs_schedule)
                    && is_wanted
                    && to != owner
                    && reached.insert(to)
                {
                    pending.push(to);
                }
            }
        }
        reached
    };
    let describe = |(index, server)| ReplicatingServer {
        name: plan.server_name(server),
        is_up: live.contains_key(&index),
        reaches: reached_from(index, false),
        reaches_on_schedule: reached_from(index, true),
    };
    plan.wins_servers().enumerate().map(describe).collect()
}

/// Returns the hops between the `live` servers, by the index of their source.
fn working_hops(
    live: &SortedMap<usize, LiveServer<'_>>,
    world: &World,
    now: SimTime,
) -> SortedMap<usize, Vec<Hop>> {
    let indices = SortedMap::from_iter(live.iter().map(|(&index, server)| (server.address, index)));
    let mut hops: SortedMap<usize, Vec<Hop>> = SortedMap::new();
    for (&own, server) in live {
        let profile = &server.wins.core().profile;
        for status in server.wins.replication().partner_statuses().take(profile.partners_max) {
            let Some(&other) = indices.get(&status.partner.address) else { continue };
            let peer = &live[&other];
            // A partner also refuses a multihomed server that connects from another of its addresses.
            let refusal = PullError::Rejected { is_admitted: false };
            let is_refused = status.last_success.is_none()
                && status.failed_pulls.is_some_and(|failed| failed.error == refusal);
            if is_refused
                || !server.exchanges_all_with(peer)
                || !peer.exchanges_all_with(server)
                || !server.reaches(peer, world, now)
            {
                continue;
            }
            let pulls = status.partner.pull.as_ref().and_then(PullPartner::period).is_some();
            if pulls && peer.admits(server, PeerRequest::Pull) {
                hops.entry(other).or_default().push(Hop { to: own, is_scheduled: true });
            }
            let push = status.partner.push.as_ref();
            let notifies = push.is_some_and(|push| push.threshold(profile).is_some());
            if notifies && peer.admits(server, PeerRequest::Notification) {
                hops.entry(own).or_default().push(Hop { to: other, is_scheduled: false });
            }
        }
    }
    hops
}

impl<'a> LiveServer<'a> {
    fn find(server: HostId, plan: &Plan, world: &'a World, now: SimTime) -> Option<Self> {
        let wins = running_wins_at(server, plan, world)?;
        let address = wins.core().own.address();
        let net = &world.net;
        let adapter = net.interface_at(address)?;
        let (_, _, host) = net.interface(adapter);
        // If all its subnets have failed, a server is as good as down.
        let all = (0..net.interface_count() as u32).map(InterfaceId);
        let mut own = all.filter(|&other| net.interface(other).2 == host);
        let through = |adapter| LiveServer { wins, address, adapter };
        own.any(|own| through(own).reaches(&through(own), world, now)).then(|| through(adapter))
    }

    fn partner(&self, peer: &LiveServer<'_>) -> Option<&Partner> {
        self.wins.replication().partners().iter().find(|own| own.address == peer.address)
    }

    /// Returns whether this server accepts `request` from `peer`.
    fn admits(&self, peer: &LiveServer<'_>, request: PeerRequest) -> bool {
        admits_peer(&self.wins.core().profile, Listing::of(self.partner(peer)), request)
    }

    /// Returns whether this server's settings let it exchange ordinary names with `peer`.
    fn exchanges_all_with(&self, peer: &LiveServer<'_>) -> bool {
        ReplicationScope::of(&self.wins.core().profile, self.partner(peer)) == ReplicationScope::All
    }

    /// Returns whether the network carries a replication connection between this server and `peer`.
    fn reaches(&self, peer: &LiveServer<'_>, world: &World, now: SimTime) -> bool {
        let [here, there] = [self, peer].map(|server| {
            let (subnet, _, host) = world.net.interface(server.adapter);
            (subnet, host)
        });
        world.net.can_deliver(self.adapter, peer.adapter, now)
            && world.net.round_trip((here, None), (there, Some(PORT)), now).delivered_ppm > 0
    }
}
