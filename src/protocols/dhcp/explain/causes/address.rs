//! Follows a client's request through a relay agent to a scope, and explains where it stopped.
//!
//! `explain_wait` looks for causes in this order, and stops after the first stage that finds one:
//!
//! 1. The client: it has moved without noticing, or lost its address to a conflict or a DHCPNAK.
//! 2. Each scope for the client's subnet, separately: first an `Obstacle`, and otherwise a failure
//!    of the server, the relay agent or the network.
//! 3. The client's timers, if the client is still waiting.
//!
//! Settings and leases are read as they are at the time of the inquiry. Only the history knows
//! about earlier events, so an entry in it may be older than the wait that is being explained.

use super::case::{Case, Scope};
use crate::history::{Conflict, Refused, Wait};
use crate::host::addressing::host_of;
use crate::host::client::lease_of;
use crate::host::relay;
use crate::host::server::server_of;
use crate::keys::keywords::{CLIENT_KEY, RELAY_KEY};
use crate::keys::server::{ScopeKeys, ServerKeys, server_key};
use crate::keys::setup::{RelayFact, facts};
use crate::machines::client::LossReason;
use crate::machines::message::SERVER_PORT;
use crate::machines::server::{AddressRange, Refusal, ScopeSubnet};
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_language::document::{quoted, quoted_key, quoted_list};
use winstorm_language::tables::HostKeys;
use winstorm_registry::services::dhcp::SERVICE;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{
    CrashedService, HostUnavailable, Port, RouterPlan, Unreachable, host_at, host_name_at,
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

/// How a client's broadcast gets to one server.
#[derive(Copy, Clone)]
enum Route {
    /// The server is on the client's subnet, or a router there forwards broadcasts.
    Direct,
    Relayed(Hop),
    Missing,
}

/// A reason why a scope leases no address to a client, even if all hosts and links work.
enum Obstacle {
    /// The scope has been deactivated.
    ScopeInactive,
    /// A relay agent on the server's host has taken the server's port.
    PortTaken,
    /// The subnet's relay agents, of which this is the first, forward only to other servers.
    RelayedElsewhere(Relay),
    /// The subnet has a router with this name, but no relay agent.
    NoRelay { router: String },
    /// The scope had no free address when the client asked.
    ScopeExhausted,
}

/// The uses of the addresses in a scope's range, apart from reservations and offers.
#[derive(Default)]
struct RangeUsage {
    /// The clients that use their leased addresses.
    users: Vec<HostId>,
    /// The number of leases of hosts that are off or have left.
    absent: usize,
    /// The number of addresses that were found to be in use by other hosts.
    bad: usize,
    /// The number of excluded addresses.
    excluded: usize,
}

impl<'a> Case<'_, 'a> {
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
        if wait.gave_up.is_none()
            && let Some((address, reason)) = wait.loss
        {
            let servers = &self.history.servers;
            if reason == LossReason::InUse
                && let Some(conflict) = servers.conflicts.get(&address)
            {
                return self.conflict(conflict);
            }
            if reason == LossReason::Refused
                && let Some(refusal) = servers.refusals.get(&client)
            {
                return self.refused(refusal);
            }
        }

        let scopes = self.scopes(subnet.prefix.network());
        if scopes.is_empty() {
            return self.no_scope(wait);
        }
        // Each server of a split scope has failed for a reason of its own.
        let mut is_explained = false;
        for scope in scopes {
            is_explained |= self.explain_scope(scope, wait);
        }
        if !is_explained && !is_over {
            self.still_trying(wait);
        }
    }

    /// Reports that nothing but time keeps the client of `wait` from getting an address.
    fn still_trying(&mut self, wait: &Wait) {
        let client = wait.client;
        let who = self.inquiry.name(client);
        let (code, summary) = match wait.gave_up {
            Some(at) => (
                "dhcp.retry-not-due",
                format!(
                    "{who} got no response from a DHCP server until {}, and tries again only \
                     every 5 min.",
                    clock(at)
                ),
            ),
            // An attempt that has gone on for longer is held up by something else.
            None if self.inquiry.at.since(wait.since) > ATTEMPT * 2 => return,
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

    /// Reports that `client` uses an address from a rogue server, if it does.
    pub(super) fn explain_foreign_lease(&mut self, client: HostId) {
        let Some(network) = self.world.unrouted_network(client) else { return };
        let host = self.world.host(client);
        let Some(lease) = lease_of(host) else { return };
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
        if let Some(scope) = self.scope_of_lessor(lease.server, lease.address) {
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
    }

    /// Returns the scope for `address` of the server whose own address is `lessor`.
    fn scope_of_lessor(&self, lessor: Ipv4Addr, address: Ipv4Addr) -> Option<Scope<'a>> {
        let mut scopes = self.scopes(address).into_iter();
        scopes.find(|scope| self.addresses_of(scope.server).contains(&lessor))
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

    /// Returns the first run of free addresses of `subnet` above `after`.
    fn free_range(&self, subnet: SubnetId, after: Ipv4Addr) -> Option<AddressRange> {
        let prefix = self.plan.subnets[subnet.index()].prefix;
        let is_free = |address: &Ipv4Addr| {
            self.world.net.is_free(*address)
                && !self.plan.hosts.iter().any(|host| host.has_address(*address))
        };
        let above = (after..prefix.broadcast()).skip(1).take(SUGGESTED_MAX);
        let mut free = above.skip_while(|address| !is_free(address)).take_while(is_free);
        let first = free.next()?;
        Some(AddressRange { first, last: free.last().unwrap_or(first) })
    }

    /// Reports that no server has a scope for the client's subnet. A server that receives the
    /// client's requests is blamed in preference to the others.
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
        // The suggested range lies in the upper half of the subnet.
        let middle = u32::from(subnet.prefix.network()).midpoint(subnet.prefix.broadcast().into());
        let scope =
            self.free_range(wait.subnet, middle.into()).map(|AddressRange { first, last }| {
                self.appended(
                    &path,
                    format!("{{ subnet = {}, range = \"{first}..{last}\" }}", quoted(&subnet.name)),
                )
            });
        self.inquiry.blame(server, "dhcp.no-scope", summary, path, scope);
    }

    /// Reports why the client got no lease from `scope`. Returns `false` if there is no reason.
    fn explain_scope(&mut self, scope: Scope<'_>, wait: &Wait) -> bool {
        let route = self.route(wait.subnet, scope.server);
        match self.obstacle(scope, wait, route) {
            Some(obstacle) => {
                self.report_obstacle(obstacle, scope, wait);
                true
            }
            None => self.unanswered(scope, wait, route),
        }
    }

    /// Returns the route from `subnet` to `server`, preferring one that needs no relay agent.
    fn route(&self, subnet: SubnetId, server: HostId) -> Route {
        if self.is_on(server, subnet)
            || self.routers(subnet).any(|router| router.config.forward_broadcasts)
        {
            return Route::Direct;
        }
        let addresses = self.addresses_of(server);
        for Relay { agent, servers } in self.relays(subnet) {
            if let Some(&to) = servers.iter().find(|address| addresses.contains(address)) {
                return Route::Relayed(Hop { agent, to });
            }
        }
        Route::Missing
    }

    fn routers(&self, subnet: SubnetId) -> impl Iterator<Item = &RouterPlan> {
        let routers = self.plan.routers.iter();
        routers.filter(move |router| router.attached.iter().any(|(on, _)| *on == subnet))
    }

    /// Returns the first obstacle that applies, in the order of the variants.
    fn obstacle(&self, scope: Scope<'_>, wait: &Wait, route: Route) -> Option<Obstacle> {
        if !scope.config.is_active {
            return Some(Obstacle::ScopeInactive);
        }
        if facts::<RelayFact>(self.plan).any(|(hosts, _)| hosts.contains(&scope.server)) {
            return Some(Obstacle::PortTaken);
        }
        if let Route::Missing = route {
            if let Some(relay) = self.relays(wait.subnet).into_iter().next() {
                return Some(Obstacle::RelayedElsewhere(relay));
            }
            if let Some(router) = self.routers(wait.subnet).next() {
                return Some(Obstacle::NoRelay { router: router.name.clone() });
            }
        }
        self.was_exhausted_during(scope, wait).then_some(Obstacle::ScopeExhausted)
    }

    fn was_exhausted_during(&self, scope: Scope<'_>, wait: &Wait) -> bool {
        let shortage = self.history.servers.exhausted.get(&(scope.server, scope.config.subnet));
        let Some(&(first, latest)) = shortage else { return false };
        let overlaps_wait = first <= wait.until.unwrap_or(self.inquiry.at) && latest >= wait.since;
        // A shortage that ended before the client's last failed attempt does not explain it.
        overlaps_wait && wait.gave_up.is_none_or(|at| latest + ATTEMPT >= at)
    }

    fn report_obstacle(&mut self, obstacle: Obstacle, scope: Scope<'_>, wait: &Wait) {
        let server = scope.server;
        let who = self.inquiry.name(wait.client);
        let whom = self.inquiry.name(server);
        let subnet = &self.plan.subnets[wait.subnet.index()].name;
        match obstacle {
            Obstacle::ScopeInactive => {
                let summary = format!(
                    "The scope of {whom} for the subnet {subnet} is not active, so it leases no \
                     address to {who}."
                );
                self.blame_inactive(scope, summary);
            }
            Obstacle::PortTaken => {
                let summary = format!(
                    "{whom} also runs a relay agent, which takes UDP port 67, so its DHCP server \
                     receives no requests."
                );
                let path = self.path(server, RELAY_KEY);
                self.inquiry.blame(server, "dhcp.relay-takes-port", summary, path, None);
            }
            Obstacle::RelayedElsewhere(Relay { agent, servers }) => {
                let targets = servers.iter().map(|&to| host_name_at(self.plan, self.world, to));
                let summary = format!(
                    "{} relays the requests from {subnet} to {} but not to {whom}, which has the \
                     scope for that subnet.",
                    self.inquiry.name(agent),
                    abbreviate_list(targets)
                );
                let path = self.path(agent, RELAY_KEY);
                let wanted = Some(self.appended(&path, self.relay_target(server)));
                self.inquiry.blame(agent, "dhcp.relay-to-other-server", summary, path, wanted);
            }
            Obstacle::NoRelay { router } => {
                let summary = format!(
                    "The subnet {subnet} has no DHCP relay agent, so the broadcasts of {who} end \
                     at the router and never reach {whom}."
                );
                let path = format!("router.{}.{RELAY_KEY}", quoted_key(&router));
                let wanted = Some(format!("[{}]", self.relay_target(server)));
                self.inquiry.blame(wait.client, "dhcp.no-relay", summary, path, wanted);
            }
            Obstacle::ScopeExhausted => self.exhausted(server, scope.config.subnet),
        }
    }

    fn blame_inactive(&mut self, scope: Scope<'_>, summary: String) {
        let path = self.path(scope.server, &scope.key(ScopeKeys::ACTIVE));
        self.inquiry.blame(scope.server, "dhcp.scope-inactive", summary, path, Some("true".into()));
    }

    /// Returns the item of `dhcp_relay` that stands for `server`, in scenario syntax.
    fn relay_target(&self, server: HostId) -> String {
        if self.service(server).is_clustered {
            quoted(&self.addresses_of(server)[0].to_string())
        } else {
            quoted(self.inquiry.name(server))
        }
    }

    /// Reports a failure of the server, of the relay agent or of the network between them.
    /// Returns `false` if there was none.
    fn unanswered(&mut self, scope: Scope<'_>, wait: &Wait, route: Route) -> bool {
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

        let (from, to) = match route {
            Route::Relayed(hop) => (hop.agent, hop.to),
            // Without a relay agent, the unicast question covers only the server itself.
            Route::Direct | Route::Missing => (server, self.plan.hosts[server.index()].address),
        };
        let packets =
            |from, to| Unreachable { from, to, port: Port::Udp(SERVER_PORT), since, until };
        let unicast = packets(from, to);
        let broadcast = packets(client, Ipv4Addr::BROADCAST);
        let is_waiting = wait.until.is_none();
        let unavailable = HostUnavailable(server);
        let service = CrashedService::new(server, SERVICE, (since, until));
        let agent = CrashedService::new(from, relay::SERVICE, (since, until));
        // The first question with an answer gives the cause. `HostUnavailable` is about the
        // present, so it cannot explain a wait that has ended.
        let mut questions: Vec<&dyn std::any::Any> = vec![&unicast, &broadcast, &service, &agent];
        if is_waiting {
            questions.push(&unavailable);
        }
        // Whatever has failed, a lease that outlasts the run would not have expired.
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
        let usage = self.range_usage(scope, subnet);
        let summary = self.describe_exhaustion(scope, subnet, &usage);

        let free = self
            .world
            .net
            .subnet_of(subnet.address)
            .and_then(|id| self.free_range(id, config.range.last));
        let [range, exclude] =
            [ScopeKeys::RANGE, ScopeKeys::EXCLUDE].map(|key| self.path(server, &scope.key(key)));
        let mut fixes = Vec::new();
        if usage.excluded > 0 {
            let narrowed = quoted_list(self.narrowed_exclusions(scope, subnet));
            fixes.push(vec![format!("{exclude}={narrowed}")]);
        }
        if let Some(AddressRange { last, .. }) = free {
            fixes.push(vec![format!("{range}={}..{last}", config.range.first)]);
        }
        let mut settings = vec![self.inquiry.setting_in_file(range)];
        if usage.excluded > 0 {
            fixes.push(vec![format!("{exclude}=[]")]);
            settings.push(self.inquiry.setting_in_file(exclude));
        }
        if usage.absent > 0 {
            settings.push(self.lease_time(scope));
        }
        let cause =
            self.inquiry.stopped(server, CauseKind::Setting, "dhcp.scope-exhausted", summary);
        cause.settings = settings;
        cause.candidates.extend(fixes);
    }

    /// Returns a sentence that says what the addresses of the exhausted `scope` are used for.
    fn describe_exhaustion(
        &self,
        scope: Scope<'_>,
        subnet: ScopeSubnet,
        usage: &RangeUsage,
    ) -> String {
        let Scope { server, config, .. } = scope;
        let &RangeUsage { ref users, absent, bad, excluded } = usage;
        let host = self.world.host(server);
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
        summary
    }

    fn range_usage(&self, scope: Scope<'_>, subnet: ScopeSubnet) -> RangeUsage {
        let excluded = scope.config.exclusions.iter().map(|range| range.len() as usize).sum();
        let mut usage = RangeUsage { excluded, ..RangeUsage::default() };
        let Some(running) = server_of(self.world.host(scope.server)) else { return usage };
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

    /// Explains why a server offered an address that was in use. The cause depends on where the
    /// user got the address: from another server, from this one, or from no known scope.
    pub(super) fn conflict(&mut self, &Conflict { server, address, user, lessor }: &Conflict) {
        let scope = self.scope(server, address).expect("the server has offered the address");
        let whom = self.inquiry.name(server);
        let user = user.map_or("a router", |host| self.inquiry.name(host));
        let path = self.path(server, &scope.key(ScopeKeys::EXCLUDE));
        match lessor.and_then(|lessor| self.scope_of_lessor(lessor, address)) {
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
                let wanted = self.appended(&path, self.missing_exclusions(scope, address));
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

    /// Returns the addresses that `scope` should exclude, as array items in scenario syntax. Apart
    /// from `conflicting`, these are all static addresses that the scope could lease.
    fn missing_exclusions(&self, scope: Scope<'_>, conflicting: Ipv4Addr) -> String {
        let can_be_leased = |address: &Ipv4Addr| {
            let is_excluded = scope.config.exclusions.iter().any(|range| range.contains(*address));
            scope.config.range.contains(*address) && !is_excluded
        };
        let adapters = self.plan.hosts.iter().flat_map(|host| host.adapters());
        let in_use = adapters.map(|(_, address)| address).chain([conflicting]);
        let missing = SortedSet::from_iter(in_use.filter(can_be_leased));
        Vec::from_iter(missing.iter().map(|address| format!("\"{address}\""))).join(", ")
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
        let wanted = free.map(|AddressRange { first, last }| format!("{first}..{last}"));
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
        let scope = self.scope(server, address);
        // The scope of another server whose range has the address.
        let rival = self
            .scopes(address)
            .into_iter()
            .find(|scope| scope.server != server && scope.config.range.contains(address));
        // The arms that can blame a setting must precede the general ones, which report an event.
        let why = match (reason, scope, rival) {
            (Refusal::NotGivenOut, Some(scope), _) if !scope.config.is_active => {
                let summary = format!("{refusal}, because its scope is not active.");
                return self.blame_inactive(scope, summary);
            }
            (Refusal::Taken, Some(scope), Some(rival)) if scope.config.range.contains(address) => {
                return self.overlap(scope, rival, address);
            }
            (Refusal::NotGivenOut, Some(scope), Some(rival)) => {
                let summary = format!(
                    "{refusal}, because it does not lease that address, which belongs to {}, \
                     another server of the same subnet.",
                    self.inquiry.name(rival.server)
                );
                return self.inquiry.blame(
                    server,
                    "dhcp.refused-by-other-server",
                    summary,
                    self.path(server, &scope.key(ScopeKeys::RANGE)),
                    None,
                );
            }
            (Refusal::WrongSubnet, ..) => "the client has moved to another subnet".into(),
            (Refusal::NotGivenOut, ..) => "the server does not lease that address".into(),
            (Refusal::Taken, ..) => {
                let user = host_at(address, self.world)
                    .map_or("another client", |host| self.inquiry.name(host));
                format!("the address is leased to or reserved for {user}")
            }
        };
        self.inquiry.stopped(
            server,
            CauseKind::Event,
            "dhcp.refused",
            format!("{refusal}, because {why}."),
        );
    }
}
