//! Validation of DHCP across the whole plan, such as clients that no server serves and settings
//! that apply to no host.

use crate::{ConfigError, ScopeConfig};
use std::any::Any;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use winstorm_registry::services::dhcp;
use winstorm_scenario::diagnose::Mistake;
use winstorm_scenario::document::{Span, Table};
use winstorm_scenario::{Build, HostRef, IdleService, NeedsFixedAddress, Plan, Setup, WorldPlan};
use winstorm_sim::net::SubnetId;

/// The fact that a host obtains its address by DHCP, with the location of that setting.
pub(super) struct Asks(pub Span);

/// The fact that a host is a relay agent, with the servers that it forwards to.
pub(super) struct Relays {
    pub span: Span,
    pub servers: Vec<Ipv4Addr>,
}

/// The fact that a host is a DHCP server, with its scopes and the location of each range.
pub(super) struct Serves {
    pub span: Span,
    /// The location of the `clustered` setting, if the server is a cluster resource.
    pub clustered: Option<Span>,
    pub scopes: Vec<(Span, ScopeConfig)>,
}

impl Serves {
    /// Returns the DHCP servers in `plan`, each with its hosts.
    pub(super) fn of(plan: &Plan) -> impl Iterator<Item = (&[HostRef], &Serves)> {
        facts(plan)
    }

    /// Returns the DHCP server on `host`, if any.
    pub(super) fn on(plan: &Plan, host: HostRef) -> Option<&Serves> {
        Serves::of(plan).find(|(hosts, _)| hosts.contains(&host)).map(|(_, serves)| serves)
    }
}

fn facts<T: Any>(plan: &Plan) -> impl Iterator<Item = (&[HostRef], &T)> {
    let installed = plan.installed.iter();
    installed.flat_map(|one| one.what.facts.of().map(|fact| (&*one.hosts, fact)))
}

/// Returns the location of `error` within a scope's table, and a hint for fixing it.
pub(super) fn place_of(
    error: &ConfigError,
    scope: Span,
    table: &Table,
) -> (Span, Option<&'static str>) {
    let (key, hint) = match error {
        ConfigError::NoSubnet(_) => ("subnet", None),
        ConfigError::SubnetsOverlap(..) => {
            ("subnet", Some("a subnet has one scope: write one range, and `exclude`"))
        }
        ConfigError::EmptyRange { .. } => ("range", Some("the lower address comes first")),
        ConfigError::RangeOutside { .. } | ConfigError::NoHost { .. } => ("range", None),
        ConfigError::ExclusionOutside { .. } | ConfigError::ExclusionsOverlap { .. } => {
            ("exclude", None)
        }
        ConfigError::ReservationExcluded { .. } => {
            ("reserve", Some("a reserved address needs no exclusion"))
        }
        ConfigError::ReservationOutside { .. } | ConfigError::ReservedTwice { .. } => {
            ("reserve", None)
        }
        ConfigError::NodeType { .. }
        | ConfigError::OptionLength { .. }
        | ConfigError::OwnOption { .. } => return (scope, None),
    };
    (table.get(key).map_or(scope, |node| node.span), hint)
}

/// Validates the finished plan, emitting errors and warnings.
pub(super) fn check(build: &mut Build<'_>) {
    let mut mistakes = addresses_of_their_own(build);
    mistakes.extend(relays_to_nobody(&build.plan));
    mistakes.extend(unlike_their_cluster(&build.plan));
    mistakes.into_iter().for_each(|mistake| build.out.add(mistake));
    let mut remarks = ranges_of_two(&build.plan);
    remarks.extend(reserved_for_nobody(&build.plan));
    remarks.extend(served_by_nobody(&build.plan));
    remarks.extend(one_port_for_two(&build.plan));
    remarks.extend(without_effect(&build.plan));
    remarks.into_iter().for_each(|remark| build.out.remark(remark));
}

/// Reports DHCP clients that also have a static address, or that are servers and so need one.
fn addresses_of_their_own(build: &Build<'_>) -> Vec<Mistake> {
    let mut found = Vec::new();
    for (host, table) in build.first_hosts() {
        let asks = facts::<Asks>(&build.plan).find(|(hosts, _)| hosts.contains(&host));
        let Some((_, Asks(span))) = asks else { continue };
        if let Some(node) = table.get("address") {
            let mistake =
                Mistake::new(node.span, "an address beside `dhcp`, which brings another one");
            found.push(mistake.hint("remove one of them, or reserve the address at the server"));
        }
        let serves = build.plan.part_of_group::<NeedsFixedAddress>(host).is_some()
            || Serves::on(&build.plan, host).is_some()
            || build.plan.failover_set_of(host).is_some();
        if serves {
            let mistake = Mistake::new(*span, "a server whose address comes by DHCP");
            found.push(mistake.hint("others know it by its address: give it one of its own"));
        }
    }
    found
}

/// Reports servers whose `clustered` setting does not match whether their cluster has a DHCP
/// resource.
fn unlike_their_cluster(plan: &Plan) -> Vec<Mistake> {
    let has_resource =
        |host| plan.failover_set_of(host).is_some_and(|set| set.services.contains(&dhcp::SERVICE));
    let mistake = |(hosts, serves): (&[HostRef], &Serves)| {
        let odd = hosts.iter().find(|&&host| has_resource(host) != serves.clustered.is_some())?;
        let name = plan.name_of(*odd);
        Some(match serves.clustered {
            Some(span) => {
                Mistake::new(span, format!("`{name}` is in no cluster with a DHCP resource"))
                    .hint("add one with `type = \"dhcp\"`, or remove `clustered`")
            }
            None => {
                Mistake::new(serves.span, format!("the cluster of `{name}` has a DHCP resource"))
                    .hint("add `clustered = true`: else it serves wherever that is")
            }
        })
    };
    Serves::of(plan).filter_map(mistake).collect()
}

/// Reports fully excluded scopes, and relay agents that forward to an address that no host has.
fn without_effect(plan: &Plan) -> Vec<Mistake> {
    let mut found = Vec::new();
    for (span, scope) in Serves::of(plan).flat_map(|(_, serves)| &serves.scopes) {
        if scope.is_active && shared_address(scope, scope).is_none() {
            found.push(Mistake::new(*span, "all of this range is excluded").hint("exclude less"));
        }
    }
    let is_a_clusters = |at| plan.failover_sets().iter().any(|set| set.addresses.contains(&at));
    for (_, Relays { span, servers }) in facts(plan) {
        for at in servers.iter().filter(|&&at| host_at(plan, at).is_none() && !is_a_clusters(at)) {
            let remark = Mistake::new(*span, format!("nobody has the address {at}"));
            found.push(remark.hint("name a host with `dhcp_server`"));
        }
    }
    found
}

/// Reports relay agents on DHCP servers. The agent takes the port, so the server receives nothing
/// (Q180557).
fn one_port_for_two(plan: &Plan) -> Vec<Mistake> {
    let agents = facts::<Relays>(plan)
        .filter(|(agents, _)| Serves::of(plan).any(|(servers, _)| servers[0] == agents[0]));
    let remark = |(_, relays): (_, &Relays)| {
        Mistake::new(relays.span, "the DHCP server beside this relay agent hears nothing (Q180557)")
            .hint("the agent belongs on another machine, or on none")
    };
    agents.map(remark).collect()
}

/// Reports relay agents that forward to a host without a DHCP server. Unknown addresses are
/// skipped, since they may belong to a cluster.
fn relays_to_nobody(plan: &Plan) -> Vec<Mistake> {
    let mut found = Vec::new();
    for (_, relays) in facts::<Relays>(plan) {
        for &server in &relays.servers {
            let Some(host) = host_at(plan, server) else { continue };
            if Serves::on(plan, host).is_none() {
                let name = plan.name_of(host);
                let mistake = Mistake::new(relays.span, format!("`{name}` is no DHCP server"));
                found.push(mistake.hint("give it `dhcp_server`, or name another host"));
            }
        }
    }
    found
}

fn host_at(plan: &Plan, address: Ipv4Addr) -> Option<HostRef> {
    let has = |host: &winstorm_scenario::HostPlan| {
        host.address == address || host.interfaces.iter().any(|i| i.address == address)
    };
    plan.hosts
        .iter()
        .position(has)
        .filter(|_| !address.is_unspecified())
        .map(|host| HostRef(host as u32))
}

/// Reports pairs of servers that lease the same addresses, since neither knows the other's leases.
fn ranges_of_two(plan: &Plan) -> Vec<Mistake> {
    // Two hosts from each entry suffice to detect an overlap within the entry.
    let each = Serves::of(plan).flat_map(|(all, it)| all.iter().take(2).map(move |&h| (h, it)));
    let mut servers: Vec<_> = each.collect();
    // The nodes of a cluster are one server.
    let mut seen = BTreeSet::new();
    servers.retain(|(host, serves)| {
        let cluster = serves.clustered.map(|_| plan.failover_set_of(*host).map(|it| &it.name));
        cluster.is_none_or(|cluster| seen.insert(cluster))
    });
    let mut found = Vec::new();
    for (n, (host, serves)) in servers.iter().enumerate() {
        for (span, scope) in &serves.scopes {
            let others = servers[..n].iter().flat_map(|(host, serves)| {
                serves.scopes.iter().map(move |(_, other)| (*host, other))
            });
            for (other_host, other) in others {
                let Some(address) = shared_address(scope, other) else { continue };
                let [one, two] = [other_host, *host].map(|h| &plan.hosts[h.index()].name);
                let message = format!("`{one}` and `{two}` both give out {address}");
                let remark = Mistake::new(*span, message).hint("split the range with `exclude`");
                found.push(remark.note(
                    "neither knows the other's leases: a client finds its new address in use, and asks again",
                ));
            }
        }
    }
    found
}

/// Returns the lowest address that both scopes lease, if any.
fn shared_address(one: &ScopeConfig, two: &ScopeConfig) -> Option<Ipv4Addr> {
    if !one.is_active || !two.is_active {
        return None;
    }
    let (first, last) = (one.range.first.max(two.range.first), one.range.last.min(two.range.last));
    let exclusions = || one.exclusions.iter().chain(&two.exclusions);
    // The lowest candidate is either the first common address or the first address after an
    // exclusion.
    let behind = exclusions().map(|exclusion| Ipv4Addr::from(u32::from(exclusion.last) + 1));
    let free = std::iter::once(first).chain(behind).filter(|address| {
        (first..=last).contains(address) && !exclusions().any(|e| e.contains(*address))
    });
    free.min()
}

/// Reports reservations for hosts that do not use DHCP.
fn reserved_for_nobody(plan: &Plan) -> Vec<Mistake> {
    let asking: BTreeSet<_> = facts::<Asks>(plan)
        .flat_map(|(hosts, _)| hosts)
        .map(|host| super::client_of(host.0))
        .collect();
    let mut found = Vec::new();
    for (_, serves) in Serves::of(plan) {
        for (span, scope) in &serves.scopes {
            let idle = scope.reservations.iter().filter(|r| !asking.contains(&r.client));
            found.extend(idle.map(|reservation| {
                let message =
                    format!("the host for which {} is reserved never asks", reservation.address);
                Mistake::new(*span, message).hint("give it `dhcp = true`")
            }));
        }
    }
    found
}

/// Reports subnets with clients whose broadcasts no server answers.
fn served_by_nobody(plan: &Plan) -> Vec<Mistake> {
    let stands_on = |hosts: &[HostRef], subnet: SubnetId| {
        hosts.iter().any(|host| plan.hosts[host.index()].address_on(subnet).is_some())
    };
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for (hosts, Asks(span)) in facts::<Asks>(plan) {
        let subnet = plan.hosts[hosts[0].index()].subnet;
        if !seen.insert(subnet) {
            continue;
        }
        let own = &plan.subnets[subnet.index()];
        let has_scope = |serves: &Serves| {
            serves
                .scopes
                .iter()
                .any(|(_, scope)| scope.is_active && own.prefix.contains(scope.range.first))
        };
        let serving: Vec<_> = Serves::of(plan).filter(|(_, serves)| has_scope(serves)).collect();
        let relays: Vec<Ipv4Addr> = facts::<Relays>(plan)
            .filter(|(hosts, _)| stands_on(hosts, subnet))
            .flat_map(|(_, relays)| relays.servers.iter().copied())
            .collect();
        let is_relayed = |hosts: &[HostRef]| {
            relays.iter().any(|&to| host_at(plan, to).is_none_or(|host| hosts.contains(&host)))
        };
        let forwards = plan.routers.iter().any(|router| {
            router.config.forward_broadcasts && router.attached.iter().any(|(on, _)| *on == subnet)
        });
        let (message, hint) = if serving.is_empty() {
            let message = format!("no DHCP server has addresses for subnet `{}`", own.name);
            (message, "add a scope for it to a `dhcp_server`")
        } else if !forwards
            && !serving.iter().any(|(hosts, _)| stands_on(hosts, subnet) || is_relayed(hosts))
        {
            let message = format!("no DHCP server hears the clients of subnet `{}`", own.name);
            (message, "broadcasts end at routers: give its router `dhcp_relay`")
        } else {
            continue;
        };
        found.push(Mistake::new(*span, message).hint(hint));
    }
    found
}

/// The DHCP hooks for registry setup.
pub(super) struct DhcpSetup;

impl Setup for DhcpSetup {
    fn is_in(&self, plan: &Plan) -> bool {
        facts::<Asks>(plan).next().is_some() || Serves::of(plan).next().is_some()
    }

    fn idle_services(&self, plan: &WorldPlan, host: HostRef) -> Vec<IdleService> {
        let why = "a DHCP server has the scopes of its scenario; the values are kept";
        // In a cluster, checkpoints carry them from node to node.
        Vec::from_iter(plan.failover_set_of(host).is_none().then_some((dhcp::SERVICE, why)))
    }
}
