//! Classifies a lookup by comparing its answer with the ground truth at the time it completes.
//!
//! - A computer's name (suffixes `<00>`, `<03>` and `<20>`) or a cluster's network name belongs to
//!   one host. While that host is down or paused no address can be correct; a negative answer is
//!   then true and counts as neither success nor failure.
//! - A former address of the name's owner is stale, unless another running computer has it now.
//!   The client then reaches the wrong computer, so the answer is wrong.
//! - If an answer has several addresses, only the one that the client uses counts. NetBT chooses among
//!   those that it has found itself. Among any others the program chooses, and is assumed to find one
//!   that responds; a workload of connections simulates whether it does.
//! - Every other name belongs to its actual holders: the hosts that have it in their name tables,
//!   and the addresses that a static mapping or other software assigned to it. A group name or a
//!   domain name (suffixes `<1B>` to `<1E>`) requires a live holder; without one, the lookup has
//!   failed. A lookup also fails if the name is never held in the whole scenario, which includes
//!   the name of a computer that is never on.
//! - An address that was assigned to a name manually may belong to a device outside the scenario,
//!   such as a printer or a domain controller, which is assumed to be up. If a host of the scenario
//!   claims the unique name, such an address is wrong, even while that host is down.
//! - Only hosts with equal scopes can communicate (Q138449), so the address of a host in another
//!   scope is wrong. If the client's scope has a host for the name, other scopes are not
//!   considered.

use super::findable::uses_wins;
use crate::host::nbt_events::LookupTarget;
use crate::host::operations::{NetbiosHostExt, connects};
use crate::host::{NetbiosNameService, ScopesInUse};
use crate::keys::assignments::Assignee;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::nbt::possible_holders::{Holders, NameHoldersExt};
use crate::machines::nbt::{NameState, NameUse, NbtClient, OwnSubnet, Registrar, choose_address};
use std::cell::OnceCell;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{Boot, Plan, host_at};
use winstorm_sim::{HostId, World};
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::{NetbiosName, Suffix};

/// A record of which hosts really hold each name, used to judge whether a lookup returned the
/// correct answer.
#[derive(Clone)]
pub(crate) struct NameGroundTruth {
    plan: Arc<Plan>,
    /// The possible holders of each looked-up name that does not belong to one specific host,
    /// sorted by name. This covers names that are not computer names, and the names of computers
    /// that never run.
    named: Vec<(NetbiosName, Holders)>,
    /// The current address of each host, by host index.
    address: Vec<Ipv4Addr>,
    /// The previous addresses of each host, which distinguish a stale answer from a wrong one.
    past: SortedMap<u32, Vec<Ipv4Addr>>,
    /// The addresses that are assigned to names manually. Computed when first needed.
    manual: OnceCell<SortedSet<(NetbiosName, Ipv4Addr)>>,
    /// The WINS proxy agents. Computed when first needed.
    proxies: OnceCell<Vec<HostId>>,
}

impl NameGroundTruth {
    pub(crate) fn new(plan: &Arc<Plan>) -> NameGroundTruth {
        let may_never_run = |target: &LookupTarget| {
            target.host.is_some_and(|host| plan.hosts[host.index()].boot == Boot::Off)
        };
        let (machines, others): (Vec<_>, Vec<_>) =
            plan.looked_up_names().partition(|target| names_single_host(target));
        let machines: SortedSet<NetbiosName> = machines
            .into_iter()
            .filter(|target| may_never_run(target))
            .map(|target| target.name)
            .collect();
        let others = others.into_iter().map(|target| target.name);
        let names: SortedSet<NetbiosName> = others.chain(machines.iter().copied()).collect();
        let held = plan.holders(&names).into_iter();
        let named =
            held.filter(|(name, by)| !machines.contains(name) || by.is_never_held()).collect();
        let address = plan.hosts.iter().map(|host| host.address).collect();
        NameGroundTruth {
            plan: plan.clone(),
            named,
            address,
            past: SortedMap::new(),
            manual: OnceCell::new(),
            proxies: OnceCell::new(),
        }
    }

    /// Records the new address of `host`.
    pub(super) fn set_address(&mut self, host: HostId, address: Ipv4Addr) {
        let old = std::mem::replace(&mut self.address[host.index()], address);
        if old != address && !old.is_unspecified() {
            self.past.entry(host.0).or_default().push(old);
        }
    }

    /// Returns a numeric ID for a lookup target.
    ///
    /// Hosts are numbered by their index. Network Name resources are numbered after the last host.
    /// All other names are numbered downwards from `u32::MAX`.
    pub(crate) fn number(&self, target: &LookupTarget) -> u32 {
        if let Some(place) = self.index_of(&target.name) {
            return u32::MAX - place as u32;
        }
        let resource = target.resource.map(|server| self.plan.virtual_servers()[server.index()].id);
        let host_count = self.plan.hosts.len() as u32;
        target.host.map_or(host_count + resource.unwrap_or(0), |host| host.0)
    }

    /// Returns whether `address` is or was an address of `host`.
    fn has_had(&self, host: HostId, address: Ipv4Addr, world: &World) -> bool {
        self.address[host.index()] == address
            || world.adapters(host).any(|(.., own)| own == address)
            || self.past.get(&host.0).is_some_and(|past| past.contains(&address))
    }

    /// Returns the running computer that has taken `address` over from another host, unless it has
    /// taken over `name` too.
    pub(crate) fn successor_at(
        &self,
        address: Ipv4Addr,
        name: &NetbiosName,
        world: &World,
    ) -> Option<HostId> {
        let current = self.stranger_at(address, name, world)?;
        let mut others = self.plan.host_refs().filter(|&host| host != current);
        others.any(|host| self.has_had(host, address, world)).then_some(current)
    }

    /// Returns the running host at `address`, if `name` is not one of its names.
    fn stranger_at(&self, address: Ipv4Addr, name: &NetbiosName, world: &World) -> Option<HostId> {
        let host = host_at(address, world)?;
        let machine = world.host(host);
        let service = machine.service::<NetbiosNameService>();
        let mut clients = service.into_iter().flat_map(NetbiosNameService::netbt_clients);
        let has_name = clients.any(|nbt| nbt.owned_names().any(|own| own.name == *name))
            || self.plan.hosts[host.index()].computer == name.text_in(self.plan.code_page);
        (machine.is_running() && !has_name).then_some(host)
    }

    /// Returns whether `address` has passed from one of `owners` to a computer without `name`.
    fn is_reused(
        &self,
        address: Ipv4Addr,
        name: &NetbiosName,
        owners: &[HostId],
        world: &World,
    ) -> bool {
        host_at(address, world).is_some_and(|host| !owners.contains(&host))
            && owners.iter().any(|&owner| self.has_had(owner, address, world))
            && self.stranger_at(address, name, world).is_some()
    }

    /// Returns whether the scenario ever assigns `address` to `name` manually.
    fn is_manual(&self, name: NetbiosName, address: Ipv4Addr) -> bool {
        let all = self.manual.get_or_init(|| {
            let mut all = SortedSet::new();
            self.plan.visit_holders(&mut |given, _| {
                if let Assignee::Address(address) = given.holder {
                    all.insert((given.name, address));
                }
            });
            all
        });
        all.contains(&(name, address))
    }

    /// Returns the hosts that may hold the name of `target`.
    pub(super) fn possible_holders<'a>(&'a self, target: &'a LookupTarget) -> &'a [HostId] {
        self.index_of(&target.name)
            .map_or(target.host.as_slice(), |place| &self.named[place].1.hosts)
    }

    /// Returns the hosts that are WINS proxy agents.
    pub(super) fn proxies(&self) -> &[HostId] {
        let is_proxy = |&host: &HostId| self.plan.nbt_of(host).is_some_and(|nbt| nbt.profile.proxy);
        self.proxies.get_or_init(|| self.plan.host_refs().filter(is_proxy).collect())
    }

    /// Returns the index of `name` in `named`, or `None` if the name belongs to a single host.
    fn index_of(&self, name: &NetbiosName) -> Option<usize> {
        self.named.binary_search_by(|(own, _)| own.cmp(name)).ok()
    }
}

/// The details of a completed lookup that are needed to classify it.
struct LookupFacts<'a> {
    name: &'a NetbiosName,
    found: &'a [Ipv4Addr],
    /// The address in `found` that the client uses.
    used: Option<Ipv4Addr>,
    client: HostId,
    now: SimTime,
    world: &'a World,
}

/// Returns whether the target is the name of a single host.
fn names_single_host(target: &LookupTarget) -> bool {
    target.resource.is_some()
        || target.host.is_some() && Suffix::OF_COMPUTER.contains(&target.name.suffix())
}

impl NameGroundTruth {
    /// Classifies a lookup that returned the addresses `found` by `method`.
    pub(super) fn classify(
        &self,
        client: HostId,
        target: &LookupTarget,
        found: &[Ipv4Addr],
        method: LookupOutcome,
        now: SimTime,
        world: &World,
    ) -> LookupResult {
        let used = if found.len() <= 1 {
            found.first().copied()
        } else if is_from_netbt(client, &target.name, method, world) {
            self.address_chosen_by_netbt(client, found, now, world)
        } else {
            found
                .iter()
                .copied()
                .find(|&address| connects(client, address, now, world))
                .or(Some(found[0]))
        };
        let asked = LookupFacts { name: &target.name, found, used, client, now, world };
        if names_single_host(target) && self.index_of(&target.name).is_none() {
            self.classify_computer_name(target, &asked)
        } else {
            self.classify_other_name(&asked)
        }
    }

    /// Classifies the lookup of a name that belongs to one host or virtual server.
    fn classify_computer_name(
        &self,
        target: &LookupTarget,
        asked: &LookupFacts<'_>,
    ) -> LookupResult {
        let &LookupFacts { used, client, now, world, .. } = asked;
        let (is_up, address) = match (target.host, target.resource) {
            (Some(host), _) => {
                let host = world.host(host);
                (host.is_running(), Some(host.address()))
            }
            (None, Some(server)) => {
                let server = &self.plan.virtual_servers()[server.index()];
                let state = (server.state_now)(server.id, world);
                if state.is_online && used.is_some_and(|used| server.alternatives.contains(&used)) {
                    // A name may register its offline addresses too, and the client then tries them all.
                    let is_live = |&found: &Ipv4Addr| {
                        state
                            .address
                            .is_some_and(|own| is_sibling_virtual_address(found, own, world))
                    };
                    return if asked.found.iter().any(is_live) {
                        LookupResult::Right
                    } else {
                        LookupResult::Stale
                    };
                }
                (state.is_online, state.address.or(Some(server.address)))
            }
            (None, None) => unreachable!("the name belongs to one host or virtual server"),
        };
        let leads = |used: Ipv4Addr| match (target.host, address) {
            (Some(host), _) => {
                let own = world.adapters(host).any(|(.., own)| own == used);
                own && !is_in_other_scope(client, host, world)
                    && is_best_address(client, host, used, now, world)
            }
            (None, Some(address)) => {
                used == address || is_sibling_virtual_address(used, address, world)
            }
            (None, None) => false,
        };

        match (is_up, used) {
            (true, None) => LookupResult::Failed,
            (true, Some(used)) if leads(used) => LookupResult::Right,
            (_, Some(used))
                if self.is_reused(used, &target.name, target.host.as_slice(), world) =>
            {
                LookupResult::Wrong
            }
            (true, Some(used)) => {
                let past = target.host.and_then(|host| self.past.get(&host.0));
                let had = past.is_some_and(|past| past.contains(&used));
                if had { LookupResult::Stale } else { LookupResult::Wrong }
            }
            (false, None) => LookupResult::RightlyAbsent,
            (false, Some(used)) => {
                let had = target
                    .host
                    .map_or(address == Some(used), |host| self.has_had(host, used, world));
                let is_wrong = !had && self.is_manual(target.name, used);
                if is_wrong { LookupResult::Wrong } else { LookupResult::Ghost }
            }
        }
    }

    /// Returns the address in `found` that the client's version would use.
    fn address_chosen_by_netbt(
        &self,
        client: HostId,
        found: &[Ipv4Addr],
        now: SimTime,
        world: &World,
    ) -> Option<Ipv4Addr> {
        let nbt = self.plan.nbt_of(client).expect("NetBT has found the addresses");
        let adapters = world.adapters(client).map(|(_, on, _)| world.net.prefix(on));
        let own: Vec<OwnSubnet> = adapters
            .map(|subnet| OwnSubnet { network: subnet.network(), mask: subnet.netmask() })
            .collect();
        // Each choice has a stream of its own, so that collecting metrics does not change the run.
        let draw = |count| {
            let path = format!("host/{}/address-choice/{}", self.plan.name_of(client), now.0);
            world.rng_factory().stream(&path).below(count)
        };
        let answers = |address| connects(client, address, now, world);
        choose_address(&nbt.profile, found, &own, draw, answers)
    }

    /// Classifies the lookup of a name that does not belong to a computer.
    fn classify_other_name(&self, asked: &LookupFacts<'_>) -> LookupResult {
        let no_holders = Holders::default();
        let holders = match self.index_of(asked.name).map(|place| &self.named[place]) {
            Some((_, holders)) => holders,
            None => &no_holders,
        };
        let needs_live_holder = holders.requires_live_holder(asked.name);
        // A client that wants any member of a group tries every address in the list.
        let tried = if needs_live_holder { asked.found } else { asked.used.as_slice() };
        if tried.iter().any(|&address| leads_to_holder(holders, address, asked)) {
            return LookupResult::Right;
        }

        let expected =
            needs_live_holder || holders.is_never_held() || self.is_currently_held(holders, asked);
        let is_manual =
            |address: &Ipv4Addr| holders.addresses.iter().any(|given| given.address == *address);
        let had = |address: &Ipv4Addr| {
            holders.hosts.iter().any(|&host| self.has_had(host, *address, asked.world))
                || is_manual(address) && (holders.group || holders.hosts.is_empty())
        };
        let is_foreign = |address| {
            host_at(address, asked.world)
                .is_some_and(|host| is_in_other_scope(asked.client, host, asked.world))
        };
        let is_reused = |address| self.is_reused(address, asked.name, &holders.hosts, asked.world);
        match (expected, &asked.used) {
            (_, Some(used)) if !needs_live_holder && is_reused(*used) => LookupResult::Wrong,
            (true, None) => LookupResult::Failed,
            (true, Some(used)) if had(used) && !is_foreign(*used) => LookupResult::Stale,
            (true, Some(_)) => LookupResult::Wrong,
            (false, None) => LookupResult::RightlyAbsent,
            (false, Some(used)) if is_manual(used) && !had(used) => LookupResult::Wrong,
            (false, Some(_)) => LookupResult::Ghost,
        }
    }

    /// Returns whether the looked-up name currently has a live holder. If any possible holder
    /// shares the client's NetBIOS scope, hosts in other scopes are ignored.
    fn is_currently_held(&self, holders: &Holders, asked: &LookupFacts<'_>) -> bool {
        let scope = asked.world.host(asked.client).netbios_scope();
        let shares_scope = |host: HostId| match asked.world.host(host).nbt() {
            Some(nbt) => nbt.config().scope == scope,
            None => {
                self.plan.nbt_of(host).and_then(|nbt| nbt.scope.clone()).unwrap_or_default()
                    == scope
            }
        };
        let any_scope = !holders.hosts.iter().any(|&host| shares_scope(host));
        let mut hosts = holders.hosts.iter().filter(|&&host| any_scope || shares_scope(host));
        hosts.any(|&host| holds(host, holders, asked))
            || holders.addresses.iter().any(|given| leads_to_holder(holders, given.address, asked))
    }
}

/// Returns whether the NetBT of `client` has itself found the addresses of `name`, by `method`.
pub(super) fn is_from_netbt(
    client: HostId,
    name: &NetbiosName,
    method: LookupOutcome,
    world: &World,
) -> bool {
    let Some(nbt) = world.host(client).nbt() else { return false };
    match method {
        LookupOutcome::Wins | LookupOutcome::Broadcast | LookupOutcome::Lmhosts => true,
        // The resolver has a cache too.
        LookupOutcome::Cache => nbt.cached().any(|(cached, ..)| cached.base() == name.base()),
        _ => false,
    }
}

/// Returns whether a packet sent to `address` reaches a holder of the name.
///
/// The answer for a normal group is the broadcast address (Q130232), which reaches the members on
/// the client's own subnet. The members of a static group that no host joins are outside the
/// scenario.
fn leads_to_holder(holders: &Holders, address: Ipv4Addr, asked: &LookupFacts<'_>) -> bool {
    let is_foreign = |host| is_in_other_scope(asked.client, host, asked.world);
    if address.is_broadcast() && !holders.hosts.is_empty() {
        let subnet = |host: HostId| asked.world.host(host).subnet();
        let is_near = |host| subnet(host) == subnet(asked.client) && !is_foreign(host);
        return holders.hosts.iter().any(|&host| is_near(host) && holds(host, holders, asked));
    }
    match host_at(address, asked.world) {
        Some(host) if is_foreign(host) => false,
        Some(host) if holds(host, holders, asked) => {
            is_best_address(asked.client, host, address, asked.now, asked.world)
        }
        Some(host) => {
            is_manually_assigned(holders, address, asked.now) && asked.world.host(host).is_running()
        }
        None => is_manually_assigned(holders, address, asked.now),
    }
}

/// Returns `true` if the name is manually assigned to `address` at `now`. Always returns `false`
/// for a unique name that some host claims for itself.
fn is_manually_assigned(holders: &Holders, address: Ipv4Addr, now: SimTime) -> bool {
    let mut assigned = holders.addresses.iter();
    (holders.group || holders.hosts.is_empty())
        && assigned.any(|given| given.address == address && given.period.contains(&now))
}

/// Returns whether `client` and `host` both run NetBT and have different NetBIOS scopes.
fn is_in_other_scope(client: HostId, host: HostId, world: &World) -> bool {
    let scope = |host: HostId| Some(&world.host(host).nbt()?.config().scope);
    let differ = || scope(client).zip(scope(host)).is_some_and(|(one, other)| one != other);
    // Few scenarios have scopes, and the other host's state is rarely in the processor's cache.
    world.shared::<ScopesInUse>().is_some() && differ()
}

/// Returns whether `address` is an acceptable choice among the addresses of `host`. The choice is
/// bad only if `client` cannot reach `address` but can reach another address of `host`.
fn is_best_address(
    client: HostId,
    host: HostId,
    address: Ipv4Addr,
    now: SimTime,
    world: &World,
) -> bool {
    let mut others = world.adapters(host).filter(|(.., own)| *own != address);
    !others.any(|(.., other)| connects(client, other, now, world))
        || connects(client, address, now, world)
}

/// Returns whether `used` is a cluster address that is currently on the same host as the cluster
/// address `address`. A Network Name resource may have several addresses, so such an address is
/// also a correct answer.
fn is_sibling_virtual_address(used: Ipv4Addr, address: Ipv4Addr, world: &World) -> bool {
    let own = |host: HostId| world.adapters(host).any(|(.., own)| own == used);
    host_at(used, world).is_some_and(|host| Some(host) == host_at(address, world) && !own(host))
}

/// Returns whether `host` is running and holds the looked-up name.
///
/// Normally the name must be in the host's name table. If the name is an alias for the host, or the
/// host's NetBIOS is switched off, it is enough that the host is up, has an address, and is listed
/// in `holders`.
fn holds(host: HostId, holders: &Holders, asked: &LookupFacts<'_>) -> bool {
    let live = asked.world.host(host);
    if !live.is_running() {
        return false;
    }
    let nbt = match live.nbt() {
        Some(nbt) if !holders.aliased.contains(&host) => nbt,
        _ => return !live.address().is_unspecified() && holders.hosts.contains(&host),
    };
    nbt.owned_names().any(|own| {
        let held = matches!(own.state, NameState::Registered { .. } | NameState::Registering);
        own.name == *asked.name && held
    })
}

/// Returns the first name that `nbt` has not registered, with its state.
///
/// For a client that is configured to use WINS, a computer name is registered only once a server
/// has accepted it. A claim by broadcast does not let other subnets find the host.
pub(super) fn unregistered_name(nbt: &NbtClient) -> Option<(NetbiosName, NameState)> {
    let uses_wins = uses_wins(nbt);
    let found = nbt.owned_names().find(|own| match own.state {
        NameState::Registered { by: Registrar::Wins(_) } => false,
        NameState::Registered { by: Registrar::Broadcast } => {
            uses_wins
                && own.kind == NameUse::Unique
                && Suffix::OF_COMPUTER.contains(&own.name.suffix())
        }
        NameState::Registering | NameState::Conflict | NameState::Released => true,
    });
    found.map(|own| (own.name, own.state))
}
