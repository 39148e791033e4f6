//! Joins the files of an OpenWrt router, whose pools and interfaces are in different files.

use super::router::{OTHER_DNS_SERVER, is_first_dns_server};
use crate::facts::addresses::move_scope;
use crate::facts::{DhcpServerFact, Export, MachineRef, OptionFacts, ScopeFact, ScopeKind};
use crate::formats::text::lines::LineIssue;
use std::borrow::Cow;
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::{SortedSet, sorted_by_key};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The stand-in for dnsmasq's 0.0.0.0, which means the router's address in the client's subnet.
pub(super) const THIS_ROUTER: Ipv4Addr = Ipv4Addr::new(0, 0, 0, 1);

/// Two exports, by index, that may come from the same router.
struct Pair {
    dhcp: usize,
    network: usize,
    /// The number of bytes that the two paths share at their beginning and at their end.
    likeness: usize,
}

/// Returns `exports` as [`join_files`] leaves them.
pub(crate) fn with_joined_files(exports: &[Export]) -> Cow<'_, [Export]> {
    let mut joined = Cow::Borrowed(exports);
    if exports.iter().any(|export| openwrt_scopes(export).is_some()) {
        join_files(joined.to_mut());
    }
    joined
}

/// Gives the pools of each `dhcp` file the interfaces of the `network` file whose path is most
/// alike. A second call changes nothing.
pub(crate) fn join_files(exports: &mut [Export]) {
    let pairs = sorted_by_key(possible_pairs(exports), |pair| Reverse(pair.likeness));
    let mut joined = SortedSet::new();
    for (index, pair) in pairs.iter().enumerate() {
        let is_open = |pair: &Pair| !joined.contains(&pair.dhcp) && !joined.contains(&pair.network);
        if !is_open(pair) {
            continue;
        }
        let mut equals =
            pairs[index + 1..].iter().take_while(|other| other.likeness == pair.likeness);
        if equals.any(|other| {
            is_open(other) && (other.dhcp == pair.dhcp || other.network == pair.network)
        }) {
            exports[pair.dhcp].warn_on_file(LineIssue::guessed(
                "the `dhcp` and `network` files are paired in the given order; put the files of \
                 each router into one folder",
            ));
        }
        joined.extend([pair.dhcp, pair.network]);
        let network = exports[pair.network].dhcp.remove(0);
        join(&mut exports[pair.dhcp], network);
    }
    for export in exports.iter_mut().filter(|export| openwrt_scopes(export).is_some()) {
        if replace_everywhere(&mut export.dhcp[0], None) {
            let why = "0.0.0.0 stands for the router, whose address is not known; import the file \
                       `network` as well";
            export.warn_on_file(why.into());
        }
    }
}

/// Replaces [`THIS_ROUTER`] by the addresses of `interfaces`, if the router leases on any of them.
pub(super) fn resolve_own_address(server: &mut DhcpServerFact, interfaces: &[ScopeFact]) {
    let own_address = |client: Ipv4Addr| {
        interfaces.iter().find(|interface| interface.subnet.contains(client))?.options.router
    };
    let mut first = None;
    for scope in &mut server.scopes {
        let Some(own) = own_address(scope.subnet.network()) else { continue };
        first.get_or_insert(own);
        if replace(&mut scope.options, Some(own)) {
            for statement in &mut server.statements {
                if scope.origin.as_ref() == Some(&statement.origin) {
                    replace(&mut statement.options, Some(own));
                }
            }
        }
        // Otherwise the WINS server would be taken for a computer of its own.
        if scope.options.wins.iter().flatten().any(|&wins| wins == own) {
            server.server = Some(MachineRef::Address(own));
        }
    }
    let Some(fallback) = first else { return };
    for host in &mut server.reservations {
        replace(&mut host.options, own_address(host.address).or(Some(fallback)));
    }
    replace_everywhere(server, Some(fallback));
}

fn openwrt_scopes(export: &Export) -> Option<&[ScopeFact]> {
    let server = export.dhcp.first()?;
    (server.software == Some(DhcpSoftware::OpenWrt)).then_some(&server.scopes)
}

fn possible_pairs(exports: &[Export]) -> Vec<Pair> {
    let (mut with_pools, mut with_interfaces) = (Vec::new(), Vec::new());
    for (index, export) in exports.iter().enumerate() {
        let Some(scopes) = openwrt_scopes(export) else { continue };
        if scopes.iter().all(|scope| scope.kind == ScopeKind::Unplaced) {
            with_pools.push((index, scopes));
        } else if scopes.iter().all(|scope| !scope.active) && export.dhcp[0].reservations.is_empty()
        {
            with_interfaces.push((index, scopes));
        }
    }
    let mut pairs = Vec::new();
    for &(dhcp, pools) in &with_pools {
        for &(network, interfaces) in &with_interfaces {
            if pools
                .iter()
                .any(|pool| interfaces.iter().any(|interface| interface.name == pool.name))
            {
                let (one, other) = (exports[dhcp].file.bytes(), exports[network].file.bytes());
                let start = one.clone().zip(other.clone()).take_while(|(a, b)| a == b).count();
                let end = one.rev().zip(other.rev()).take_while(|(a, b)| a == b).count();
                pairs.push(Pair { dhcp, network, likeness: start + end });
            }
        }
    }
    pairs
}

/// Moves the pools of `export` to the interfaces of `network`, and adds the other interfaces.
fn join(export: &mut Export, network: DhcpServerFact) {
    let server = &mut export.dhcp[0];
    let mut interfaces = network.scopes;
    server.server = server.server.take().or(network.server);
    for pool in &mut server.scopes {
        if let Some(interface) = interfaces.iter().find(|interface| interface.name == pool.name) {
            pool.options = pool.options.or(&interface.options);
            pool.kind = ScopeKind::Lan;
            move_scope(pool, interface.subnet);
        }
    }
    resolve_own_address(server, &interfaces);
    let own = interfaces.iter().filter_map(|interface| interface.options.router).collect();
    let is_queried = is_first_dns_server(server, &own);
    interfaces.retain(|interface| server.scopes.iter().all(|pool| pool.subnet != interface.subnet));
    server.scopes.extend(interfaces);
    if !is_queried && !export.zones.is_empty() {
        export.zones.clear();
        export.warn_on_file(OTHER_DNS_SERVER);
    }
}

/// Like [`replace`], for all options of `server`.
fn replace_everywhere(server: &mut DhcpServerFact, own: Option<Ipv4Addr>) -> bool {
    let scopes = server.scopes.iter_mut().map(|scope| &mut scope.options);
    let hosts = server.reservations.iter_mut().map(|host| &mut host.options);
    let statements = server.statements.iter_mut().map(|statement| &mut statement.options);
    let mut is_found = false;
    for options in scopes.chain(hosts).chain(statements) {
        is_found |= replace(options, own);
    }
    is_found
}

/// Replaces [`THIS_ROUTER`] by `own`, or removes it. Returns `true` if `options` had it.
fn replace(options: &mut OptionFacts, own: Option<Ipv4Addr>) -> bool {
    let mut is_found = false;
    let mut resolve = |address: Ipv4Addr| {
        is_found |= address == THIS_ROUTER;
        if address == THIS_ROUTER { own } else { Some(address) }
    };
    options.router = options.router.and_then(&mut resolve);
    for servers in [&mut options.wins, &mut options.dns].into_iter().flatten() {
        *servers = servers.iter().copied().filter_map(&mut resolve).collect();
    }
    is_found
}
