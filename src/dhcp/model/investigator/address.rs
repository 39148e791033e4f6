//! Follows a client's request through a relay agent to a scope, and explains where it stopped.

use super::case::{Case, Scope};
use crate::model::addressing::host_of;
use crate::model::checks::{RelayFact, facts};
use crate::model::client::lease_of;
use crate::model::history::{Conflict, Refused, Wait};
use crate::model::keys::{ScopeKeys, ServerKeys, server_key};
use crate::model::keywords::{CLIENT_KEY, RELAY_KEY};
use crate::model::relay;
use crate::model::server::server_of;
use crate::{LossReason, Refusal, SERVER_PORT, ScopeSubnet};
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_language::document::{quoted, quoted_key, quoted_list};
use winstorm_language::tables::HostKeys;
use winstorm_registry::services::dhcp::SERVICE;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{
    CrashedService, HostUnavailable, Port, Unreachable, host_at, host_name_at,
};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// A period that includes all transmissions of a client's attempt to find a server.
const ATTEMPT: SimDuration = SimDuration::from_secs(70);
/// The maximum number of addresses that a suggested range adds.
const SUGGESTED_MAX: usize = 1000;

/// A relay agent and the addresses to which it forwards requests.
struct Relay {
    agent: HostId,
    servers: Vec<Ipv4Addr>,
}

/// The way of a request from a relay agent to one server.
#[derive(Copy, Clone)]
struct Hop {
    agent: HostId,
    to: Ipv4Addr,
}

/// The leases of a scope, without those of reserved addresses.
#[derive(Default)]
struct LeaseUsage {
    /// The clients that use their leased addresses.
    users: Vec<HostId>,
    /// The number of leases of hosts that are off or have left.
    absent: usize,
    /// The number of addresses that were found to be in use by other hosts.
    bad: usize,
}

impl Case<'_, '_> {
    /// Explains why a client had no address during `wait`.
    pub(super) fn explain_wait(&mut self, wait: &Wait) {
        let client = wait.client;
        let who = self.inquiry.name(wait.client);
        let subnet = &self.plan.subnets[wait.subnet.index()];
        let host = self.world.host(client);
        let is_over = wait.until.is_some();
        if let Some(lease) = lease_of(host)
            && !is_over
            && !subnet.prefix.contains(lease.address)
        {
            let summary = format!(
                "{who} moved to {} but keeps its lease of {} from another subnet, because {} \
                 does not notice a move until it renews or restarts.",
                subnet.name,
                lease.address,
                self.plan.group_of(client).profile
            );
            return self.inquiry.blame(
                client,
                "dhcp.move-unnoticed",
                summary,
                self.path(client, HostKeys::PROFILE),
                Some("w2k".into()),
            );
        }
        // A lost address explains the wait until the client has tried in vain to get another.
        match wait.loss {
            _ if wait.gave_up.is_some() => {}
            Some((address, LossReason::InUse))
                if self.history.servers.conflicts.contains_key(&address) =>
            {
                return self.conflict(&self.history.servers.conflicts[&address]);
            }
            Some((_, LossReason::Refused))
                if self.history.servers.refusals.contains_key(&client) =>
            {
                return self.refused(&self.history.servers.refusals[&client]);
            }
            _ => {}
        }
        let scopes = self.scopes(subnet.prefix.network());
        if scopes.is_empty() {
            return self.no_scope(wait);
        }
        // Each server of a split scope has failed for a reason of its own.
        let mut is_explained = false;
        for scope in scopes {
            is_explained |= self.stopped_before(scope, wait);
        }
        if is_explained || is_over {
            return;
        }
        let (code, summary) = match wait.gave_up {
            Some(at) => (
                "dhcp.retry-not-due",
                format!(
                    "{who} got no response from a DHCP server until {}, and tries again only \
                     every 5 min.",
                    clock(at)
                ),
            ),
            None => (
                "dhcp.not-finished",
                format!(
                    "{who} has needed an address since {} and has not finished obtaining one.",
                    clock(wait.since)
                ),
            ),
        };
        self.inquiry.stopped(client, CauseKind::Timer, code, summary);
    }

    /// Reports that `client` uses an address from a rogue server. Returns `None` if it does not.
    pub(super) fn explain_foreign_lease(&mut self, client: HostId) -> Option<()> {
        let network = self.world.unrouted_network(client)?;
        let host = self.world.host(client);
        let lease = lease_of(host)?;
        let subnet = &self.plan.subnets[host.subnet().index()];
        let summary = format!(
            "{} took {} from the rogue DHCP server {}. The subnet {} is {}, so the client reaches \
             only its neighbors in {network}.",
            self.inquiry.name(client),
            lease.address,
            host_name_at(self.plan, self.world, lease.server),
            subnet.name,
            subnet.prefix
        );
        let code = "dhcp.rogue-server";
        let mut scopes = self.scopes(lease.address).into_iter();
        if let Some(scope) =
            scopes.find(|scope| self.addresses_of(scope.server).contains(&lease.server))
        {
            let setting = self
                .inquiry
                .setting_in_file(self.path(scope.server, &scope.key(ScopeKeys::FOREIGN_NETWORK)));
            let fix = format!("{}=false", self.path(scope.server, &scope.key(ScopeKeys::ACTIVE)));
            let cause = self.inquiry.stopped(scope.server, CauseKind::Setting, code, summary);
            cause.blame(setting).candidates.push(vec![fix]);
        } else {
            // The scopes of an external program are not known.
            self.inquiry.stopped(client, CauseKind::Event, code, summary);
        }
        Some(())
    }

    /// Returns the relay agents on `subnet`.
    fn relays(&self, subnet: SubnetId) -> Vec<Relay> {
        let mut relays = Vec::new();
        for (hosts, fact) in facts::<RelayFact>(self.plan) {
            for &agent in hosts {
                if self.is_on(agent, subnet) {
                    relays.push(Relay { agent, servers: fact.servers.clone() });
                }
            }
        }
        relays
    }

    fn is_on(&self, host: HostId, subnet: SubnetId) -> bool {
        self.world.adapters(host).any(|(_, on, _)| on == subnet)
    }

    /// Returns the addresses at which `server` may receive requests, the most likely one first.
    fn addresses_of(&self, server: HostId) -> Vec<Ipv4Addr> {
        match self.plan.failover_set_of(server) {
            Some(cluster) if self.service(server).is_clustered => {
                cluster.addresses.iter().rev().copied().collect()
            }
            _ => self.plan.hosts[server.index()].adapters().map(|(_, address)| address).collect(),
        }
    }

    /// Returns the free addresses of `subnet` that directly follow `after`, as first and last.
    fn free_range(&self, subnet: SubnetId, after: Ipv4Addr) -> Option<(Ipv4Addr, Ipv4Addr)> {
        let prefix = self.plan.subnets[subnet.index()].prefix;
        let is_free = |address: &Ipv4Addr| {
            self.world.net.is_free(*address)
                && !self.plan.hosts.iter().any(|host| host.has_address(*address))
        };
        let above = (after..prefix.broadcast()).skip(1).take(SUGGESTED_MAX);
        let mut free = above.skip_while(|address| !is_free(address)).take_while(is_free);
        let first = free.next()?;
        Some((first, free.last().unwrap_or(first)))
    }

    fn no_scope(&mut self, wait: &Wait) {
        let who = self.inquiry.name(wait.client);
        let subnet = &self.plan.subnets[wait.subnet.index()];
        let servers = self.servers();
        let relayed =
            Vec::from_iter(self.relays(wait.subnet).into_iter().flat_map(|relay| relay.servers));
        let is_asked = |&&server: &&HostId| {
            self.is_on(server, wait.subnet)
                || self.addresses_of(server).iter().any(|address| relayed.contains(address))
        };
        let Some(&server) = servers.iter().find(is_asked).or(servers.first()) else {
            // Whether an external program serves DHCP, and what it knows, cannot be seen from here.
            if self.plan.has_programs() {
                return;
            }
            let summary =
                format!("{who} gets its address from DHCP, but no host is a DHCP server.");
            return self.inquiry.blame(
                wait.client,
                "dhcp.no-server",
                summary,
                self.path(wait.client, CLIENT_KEY),
                Some("false".into()),
            );
        };
        let summary = format!(
            "{} has no scope for the subnet {} ({}), where {who} asks for an address.",
            self.inquiry.name(server),
            subnet.name,
            subnet.prefix
        );
        let path = self.path(server, &server_key(ServerKeys::SCOPES));
        let middle = u32::from(subnet.prefix.network()).midpoint(subnet.prefix.broadcast().into());
        let scope = self.free_range(wait.subnet, middle.into()).map(|(first, last)| {
            self.appended(
                &path,
                format!("{{ subnet = {}, range = \"{first}..{last}\" }}", quoted(&subnet.name)),
            )
        });
        self.inquiry.blame(server, "dhcp.no-scope", summary, path, scope);
    }

    /// Reports why the client got no lease from `scope`. Returns `false` if there is no reason.
    fn stopped_before(&mut self, scope: Scope<'_>, wait: &Wait) -> bool {
        let client = wait.client;
        let server = scope.server;
        let who = self.inquiry.name(client);
        let whom = self.inquiry.name(server);
        let subnet = &self.plan.subnets[wait.subnet.index()].name;
        let relays = self.relays(wait.subnet);
        let addresses = self.addresses_of(server);
        let routers = || {
            self.plan
                .routers
                .iter()
                .filter(|router| router.attached.iter().any(|(on, _)| *on == wait.subnet))
        };
        let is_direct = self.is_on(server, wait.subnet)
            || routers().any(|router| router.config.forward_broadcasts);
        let hop = relays.iter().find_map(|relay| {
            let &to = relay.servers.iter().find(|address| addresses.contains(address))?;
            Some(Hop { agent: relay.agent, to })
        });
        let is_cut_off = !is_direct && hop.is_none();
        let exhaustion = self.history.servers.exhausted.get(&(server, scope.config.subnet));
        let target = quoted(&if self.service(server).is_clustered {
            addresses[0].to_string()
        } else {
            whom.into()
        });
        let last = wait.until.unwrap_or(self.inquiry.at);
        let is_recent = |&(first, latest): &(SimTime, SimTime)| {
            first <= last
                && latest >= wait.since
                && wait.gave_up.is_none_or(|at| latest + ATTEMPT >= at)
        };
        if !scope.config.is_active {
            let summary = format!(
                "The scope of {whom} for the subnet {subnet} is not active, so it leases no \
                 address to {who}."
            );
            self.inquiry.blame(
                server,
                "dhcp.scope-inactive",
                summary,
                self.path(server, &scope.key(ScopeKeys::ACTIVE)),
                Some("true".into()),
            );
        } else if facts::<RelayFact>(self.plan).any(|(hosts, _)| hosts.contains(&server)) {
            let summary = format!(
                "{whom} also runs a relay agent, which takes UDP port 67, so its DHCP server \
                 receives no requests."
            );
            self.inquiry.blame(
                server,
                "dhcp.relay-takes-port",
                summary,
                self.path(server, RELAY_KEY),
                None,
            );
        } else if is_cut_off && let Some(Relay { agent, servers }) = relays.first() {
            let all =
                abbreviate_list(servers.iter().map(|&to| host_name_at(self.plan, self.world, to)));
            let summary = format!(
                "{} relays the requests from {subnet} to {all} but not to {whom}, which has the \
                 scope for that subnet.",
                self.inquiry.name(*agent)
            );
            let path = self.path(*agent, RELAY_KEY);
            let wanted = self.appended(&path, target);
            self.inquiry.blame(*agent, "dhcp.relay-to-other-server", summary, path, Some(wanted));
        } else if is_cut_off && let Some(router) = routers().next() {
            let summary = format!(
                "The subnet {subnet} has no DHCP relay agent, so the broadcasts of {who} end at \
                 the router and never reach {whom}."
            );
            let path = format!("router.{}.{RELAY_KEY}", quoted_key(&router.name));
            self.inquiry.blame(client, "dhcp.no-relay", summary, path, Some(format!("[{target}]")));
        } else if exhaustion.is_some_and(is_recent) {
            self.exhausted(server, scope.config.subnet);
        } else {
            return self.unanswered(scope, wait, if is_direct { None } else { hop });
        }
        true
    }

    /// Reports a failure of the server, of the relay agent or of the network between them. `hop`
    /// is `None` if the request needs no relay agent.
    fn unanswered(&mut self, scope: Scope<'_>, wait: &Wait, hop: Option<Hop>) -> bool {
        let client = wait.client;
        let server = scope.server;
        let who = self.inquiry.name(wait.client);
        let has_expired = matches!(wait.loss, Some((_, LossReason::Expired)));
        let (since, until) = match wait.gave_up {
            Some(at) => (SimTime(at.0.saturating_sub(ATTEMPT.0)), at),
            // The client last tried to renew in the final eighth of its lease.
            None if has_expired => {
                let eighth = scope.config.lease.unwrap_or_default() / 8;
                (SimTime(wait.since.0.saturating_sub(eighth.0)), wait.since)
            }
            None => (wait.since, wait.until.unwrap_or(self.inquiry.at)),
        };
        let context = if has_expired {
            format!(
                "The lease of {who} expired at {}, and no DHCP server renewed it.",
                clock(wait.since)
            )
        } else {
            format!("{who} got no response from a DHCP server.")
        };
        let own = self.plan.hosts[server.index()].address;
        let (from, to) = hop.map_or((server, own), |hop| (hop.agent, hop.to));
        let packets =
            |from, to| Unreachable { from, to, port: Port::Udp(SERVER_PORT), since, until };
        let unicast = packets(from, to);
        let broadcast = packets(client, Ipv4Addr::BROADCAST);
        let is_waiting = wait.until.is_none();
        let unavailable = HostUnavailable(server);
        let service = CrashedService::new(server, SERVICE, (since, until));
        let agent = CrashedService::new(from, relay::SERVICE, (since, until));
        let mut questions: Vec<&dyn std::any::Any> = vec![&unicast, &broadcast, &service, &agent];
        if is_waiting {
            questions.push(&unavailable);
        }
        let lease = has_expired.then(|| self.lease_time(scope));
        let fix = lease.as_ref().map(|lease| {
            vec![format!("{}={}", lease.path, (self.plan.duration * 2).to_exact_string())]
        });
        for question in questions {
            if let Some(cause) = self.inquiry.ask(question) {
                cause.summary = format!("{context} {}", cause.summary);
                cause.settings.extend(lease);
                cause.candidates.extend(fix);
                return true;
            }
        }
        let is_stopped = is_waiting && !self.is_running(server);
        if is_stopped {
            let summary = format!(
                "{context} The DHCP service on {} is not running.",
                self.inquiry.name(server)
            );
            let cause =
                self.inquiry.stopped(server, CauseKind::Event, "dhcp.service-stopped", summary);
            cause.settings.extend(lease);
            cause.candidates.extend(fix);
        } else {
            self.inquiry.passed(
                server,
                "dhcp.scope-active",
                format!("{} has an active scope for {who}", self.inquiry.name(server)),
            );
        }
        is_stopped
    }

    /// Reports that a scope of `server` ran out of addresses, and what uses them.
    pub(super) fn exhausted(&mut self, server: HostId, subnet: ScopeSubnet) {
        let scope = self.scope(server, subnet.address).expect("the server has reported this scope");
        let config = scope.config;
        let host = self.world.host(server);
        let LeaseUsage { users, absent, bad } = self.lease_usage(scope, server, subnet);
        let excluded = config.exclusions.iter().map(|range| range.len() as usize).sum();
        let names = users.iter().map(|&user| self.inquiry.name(user));
        let leased = format!("leased to {}", abbreviate_list(names));
        let offers = server_of(host).map_or(0, |running| running.offered_in(subnet.address));
        let hold = self.config(server).profile.offer_hold;
        let offered = format!("held for {hold} by offers that no client has accepted");
        let uses = [
            (users.len(), leased.as_str()),
            (absent, "still held for hosts that are off or have left"),
            (offers, offered.as_str()),
            (excluded, "excluded"),
            (config.reservations.len(), "reserved"),
            (bad, "found to be in use by other hosts"),
        ];
        let mut summary = format!(
            "The scope {subnet} on {} ran out of addresses: its range has {}",
            self.inquiry.name(server),
            pluralize(config.range.len().into(), "address")
        );
        for (count, how) in uses {
            if count > 0 {
                summary += &format!("; {count} {how}");
            }
        }
        summary.push('.');

        let free = self
            .world
            .net
            .subnet_of(subnet.address)
            .and_then(|id| self.free_range(id, config.range.last));
        let [range, exclude] =
            [ScopeKeys::RANGE, ScopeKeys::EXCLUDE].map(|key| self.path(server, &scope.key(key)));
        let mut fixes = Vec::new();
        if excluded > 0 {
            let narrowed = quoted_list(self.narrowed_exclusions(scope, subnet));
            fixes.push(vec![format!("{exclude}={narrowed}")]);
        }
        if let Some((_, last)) = free {
            fixes.push(vec![format!("{range}={}..{last}", config.range.first)]);
        }
        let mut settings = vec![self.inquiry.setting_in_file(range)];
        if excluded > 0 {
            fixes.push(vec![format!("{exclude}=[]")]);
            settings.push(self.inquiry.setting_in_file(exclude));
        }
        if absent > 0 {
            settings.push(self.lease_time(scope));
        }
        let cause =
            self.inquiry.stopped(server, CauseKind::Setting, "dhcp.scope-exhausted", summary);
        cause.settings = settings;
        cause.candidates.extend(fixes);
    }

    fn lease_usage(&self, scope: Scope<'_>, server: HostId, subnet: ScopeSubnet) -> LeaseUsage {
        let mut usage = LeaseUsage::default();
        let Some(running) = server_of(self.world.host(server)) else { return usage };
        let reservations = &scope.config.reservations;
        for (address, lease) in running.leases() {
            let is_reserved = reservations.iter().any(|reservation| reservation.address == address);
            if !subnet.contains(address) || is_reserved {
                continue;
            }
            match lease.holder.as_ref().and_then(|holder| host_of(holder.client.as_bytes())) {
                Some(host) if self.world.host(host).address() == address => usage.users.push(host),
                Some(_) => usage.absent += 1,
                None => usage.bad += 1,
            }
        }
        usage
    }

    /// Returns the exclusions of `scope`, with the largest one shortened by one address for each
    /// client that is waiting.
    fn narrowed_exclusions(&self, scope: Scope<'_>, subnet: ScopeSubnet) -> Vec<String> {
        let is_in_scope =
            |wait: &&Wait| subnet.contains(self.plan.subnets[wait.subnet.index()].prefix.network());
        let waiting = self.history.clients.waiting.values().filter(is_in_scope);
        let needed = waiting.count().max(1) as u32;
        let exclusions = &scope.config.exclusions;
        let largest = exclusions.iter().max_by_key(|range| range.len());
        let mut narrowed = Vec::new();
        for range in exclusions {
            let cut = if Some(range) == largest { needed } else { 0 };
            if range.len() > cut {
                let last = Ipv4Addr::from(u32::from(range.last) - cut);
                narrowed.push(format!("{}..{last}", range.first));
            }
        }
        narrowed
    }

    pub(super) fn conflict(&mut self, &Conflict { server, address, user, lessor }: &Conflict) {
        let scope = self.scope(server, address).expect("the server has offered the address");
        let whom = self.inquiry.name(server);
        let user = user.map_or("a router", |host| self.inquiry.name(host));
        let path = self.path(server, &scope.key(ScopeKeys::EXCLUDE));
        let other = lessor.and_then(|lessor| {
            self.scopes(address)
                .into_iter()
                .find(|other| self.addresses_of(other.server).contains(&lessor))
        });
        match other {
            Some(other) if other.server != server => self.overlap(scope, other, address),
            Some(_) => {
                let summary = format!(
                    "{whom} offered {address}, although {user} still had a lease of it that the \
                     server had lost."
                );
                self.inquiry.blame(
                    server,
                    "dhcp.lease-forgotten",
                    summary,
                    self.path(server, &server_key(ServerKeys::CONFLICT_DETECTION)),
                    Some("1".into()),
                );
            }
            None => {
                let summary = format!(
                    "{user} has the static address {address}, which is in the range of {whom} \
                     ({}) and not excluded.",
                    scope.config.range
                );
                let is_static = |address: &Ipv4Addr| {
                    let is_excluded =
                        scope.config.exclusions.iter().any(|range| range.contains(*address));
                    scope.config.range.contains(*address) && !is_excluded
                };
                let adapters = self.plan.hosts.iter().flat_map(|host| host.adapters());
                let in_use = adapters.map(|(_, own)| own).chain([address]);
                let all = SortedSet::from_iter(in_use.filter(is_static));
                let wanted = self.appended(
                    &path,
                    Vec::from_iter(all.iter().map(|address| format!("\"{address}\""))).join(", "),
                );
                self.inquiry.blame(
                    server,
                    "dhcp.static-address-in-range",
                    summary,
                    path,
                    Some(wanted),
                );
            }
        }
    }

    /// Reports that two servers can both lease `address`.
    fn overlap(&mut self, one: Scope<'_>, other: Scope<'_>, address: Ipv4Addr) {
        let summary = format!(
            "The ranges of {} ({}) and {} ({}) overlap, and the servers do not share their \
             leases, so both leased {address}.",
            self.inquiry.name(one.server),
            one.config.range,
            self.inquiry.name(other.server),
            other.config.range
        );
        let subnet = self.world.net.subnet_of(address);
        let free = subnet
            .and_then(|id| self.free_range(id, one.config.range.last.max(other.config.range.last)));
        let wanted = free.map(|(first, last)| format!("{first}..{last}"));
        self.inquiry.blame(
            one.server,
            "dhcp.scopes-overlap",
            summary,
            self.path(one.server, &one.key(ScopeKeys::RANGE)),
            wanted,
        );
    }

    /// Explains a DHCPNAK.
    pub(super) fn refused(&mut self, &Refused { server, client, address, reason }: &Refused) {
        let refusal = format!(
            "{} refused {address} to {}",
            self.inquiry.name(server),
            self.inquiry.name(client)
        );
        let own = self.scope(server, address);
        let other = self
            .scopes(address)
            .into_iter()
            .find(|scope| scope.server != server && scope.config.range.contains(address));
        let (code, why) = match (reason, own, other) {
            (Refusal::NotGivenOut, Some(own), _) if !own.config.is_active => {
                let summary = format!("{refusal}, because its scope is not active.");
                return self.inquiry.blame(
                    server,
                    "dhcp.scope-inactive",
                    summary,
                    self.path(server, &own.key(ScopeKeys::ACTIVE)),
                    Some("true".into()),
                );
            }
            (Refusal::Taken, Some(own), Some(other)) if own.config.range.contains(address) => {
                return self.overlap(own, other, address);
            }
            (Refusal::NotGivenOut, Some(own), Some(other)) => {
                let summary = format!(
                    "{refusal}, because the address is outside its range; it belongs to {}, \
                     which serves the same subnet.",
                    self.inquiry.name(other.server)
                );
                return self.inquiry.blame(
                    server,
                    "dhcp.refused-by-other-server",
                    summary,
                    self.path(server, &own.key(ScopeKeys::RANGE)),
                    None,
                );
            }
            (Refusal::WrongSubnet, ..) => {
                ("dhcp.refused-after-move", "the client has moved to another subnet".into())
            }
            (Refusal::NotGivenOut, ..) => {
                ("dhcp.refused-outside-range", "the server does not lease that address".into())
            }
            (Refusal::Taken, ..) => {
                let user = host_at(address, self.world)
                    .map_or("another client", |host| self.inquiry.name(host));
                (
                    "dhcp.refused-address-taken",
                    format!("the address is leased to or reserved for {user}"),
                )
            }
        };
        self.inquiry.stopped(server, CauseKind::Event, code, format!("{refusal}, because {why}."));
    }
}
