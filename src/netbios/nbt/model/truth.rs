//! What is true of a name at the moment a look-up of it ends, and so how the look-up came out.
//!
//! - The name of a computer (suffixes 00, 03 and 20) and a cluster's network name belong to one machine.
//!   While that is down no answer can be right: "no such name" is true then, and counts neither for nor
//!   against anybody.
//! - Of several addresses the one counts that the client uses, not a good one elsewhere in the list.
//! - Every other name belongs to whoever really holds it: to the hosts that have it in their tables, and to
//!   the addresses that a static mapping or other software gave it. A group, and whatever a domain is asked
//!   for (suffixes 1B to 1E), is wanted from whoever provides it: with nobody there the look-up has failed.
//!   So has one of a name that nobody in the whole scenario ever holds, a computer's that is never on
//!   included.
//! - A unique name that was given to an address by hand may belong to a machine that the scenario does not
//!   have, such as a printer: it is taken to be there. A group needs a member that really lives.
//! - Only equal scopes talk (Q138449): an address of a host in another is wrong. A name that the client's
//!   scope has a host for is not looked for in others.

use super::plan::NbtPlanExt;
use super::promised::{Holders, LookupTarget, NameHoldersExt};
use crate::nameserver::model::asked::NetbiosHostExt;
use crate::nbt::{NameState, OwnSubnet, choose_address};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimTime, hash_bytes};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{Boot, HostRef, Plan};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostId, World};
use winstorm_wire::{NetbiosName, Suffix};

/// Knows how look-ups came out.
pub(super) struct NameTruth {
    plan: Arc<Plan>,
    /// Names that are looked up and belong to no computer, or to none that ever runs, in order, each with who
    /// may hold it.
    named: Vec<(NetbiosName, Holders)>,
    /// By host: its address; and those it had before, for telling stale from wrong.
    address: Vec<Ipv4Addr>,
    past: BTreeMap<u32, Vec<Ipv4Addr>>,
}

impl NameTruth {
    pub(super) fn new(plan: &Arc<Plan>) -> NameTruth {
        let may_never_run = |target: &LookupTarget| {
            target.host.is_some_and(|h| plan.hosts[h.index()].boot == Boot::Off)
        };
        let (machines, others): (Vec<&LookupTarget>, Vec<&LookupTarget>) =
            plan.names_asked().partition(|target| is_one_machines(target));
        let machines: BTreeSet<NetbiosName> =
            machines.into_iter().filter(|t| may_never_run(t)).map(|target| target.name).collect();
        let others = others.into_iter().map(|target| target.name);
        let names: BTreeSet<NetbiosName> = others.chain(machines.iter().copied()).collect();
        let held = plan.holders(&names).into_iter();
        let named = held.filter(|(name, by)| !machines.contains(name) || by.is_nobody()).collect();
        let address = plan.hosts.iter().map(|host| host.address).collect();
        NameTruth { plan: plan.clone(), named, address, past: BTreeMap::new() }
    }

    /// A host has this address from now on.
    pub(super) fn has(&mut self, host: HostRef, address: Ipv4Addr) {
        let old = std::mem::replace(&mut self.address[host.index()], address);
        if old != address && !old.is_unspecified() {
            self.past.entry(host.0).or_default().push(old);
        }
    }

    /// A number for a name: that of the host or, beyond those, the Network Name resource that it belongs
    /// to; for every other name one from the far end.
    pub(super) fn number(&self, target: &LookupTarget) -> u32 {
        if let Some(place) = self.place(&target.name) {
            return u32::MAX - place as u32;
        }
        let resource = target.resource.map(|it| self.plan.virtual_servers()[it.index()].id);
        let beyond = self.plan.hosts.len() as u32;
        target.host.map_or(beyond + resource.unwrap_or(0), |host| host.0)
    }

    /// The place of a name, unless it is one machine's.
    fn place(&self, name: &NetbiosName) -> Option<usize> {
        self.named.binary_search_by(|(own, _)| own.cmp(name)).ok()
    }
}

/// A look-up's end, as far as its truth is concerned.
struct Inquiry<'a> {
    name: &'a NetbiosName,
    found: &'a [Ipv4Addr],
    /// The address of them that the client uses.
    used: Option<Ipv4Addr>,
    client: HostRef,
    /// Where the client stands.
    subnet: SubnetId,
    now: SimTime,
    world: &'a World,
}

/// Whether a name stands for one machine.
fn is_one_machines(target: &LookupTarget) -> bool {
    target.resource.is_some()
        || target.host.is_some() && Suffix::OF_COMPUTER.contains(&target.name.suffix())
}

impl NameTruth {
    /// How a look-up came out that found these addresses.
    pub(super) fn classify(
        &self,
        client: HostRef,
        target: &LookupTarget,
        found: &[Ipv4Addr],
        now: SimTime,
        world: &World,
    ) -> LookupResult {
        let used = self.used(client, found, now, world);
        if !is_one_machines(target) || self.place(&target.name).is_some() {
            let subnet = world.host(HostId(client.0)).subnet();
            let name = &target.name;
            return self.of_name(&Inquiry { name, found, used, client, subnet, now, world });
        }
        let (is_up, address) = match (target.host, target.resource) {
            (Some(host), _) => {
                let host = world.host(HostId(host.0));
                (host.is_up(), Some(host.address()))
            }
            (None, Some(server)) => {
                let server = &self.plan.virtual_servers()[server.index()];
                let now = (server.state_now)(server.id, world);
                (now.is_online, now.address.or(Some(server.address)))
            }
            (None, None) => unreachable!("the name belongs to one host or virtual server"),
        };
        let leads = |used: Ipv4Addr| match (target.host, address) {
            (Some(host), _) => {
                let own = world.adapters(HostId(host.0)).any(|(.., own)| own == used);
                own && !is_in_other_scope(client, host, world)
                    && is_best_way(client, host, used, now, world)
            }
            (None, Some(address)) => used == address || is_beside(used, address, world),
            (None, None) => false,
        };
        match (is_up, used) {
            (true, None) => LookupResult::Failed,
            (true, Some(used)) if leads(used) => LookupResult::Right,
            (true, Some(used)) => {
                let past = target.host.and_then(|host| self.past.get(&host.0));
                let had = past.is_some_and(|past| past.contains(&used));
                if had { LookupResult::Stale } else { LookupResult::Wrong }
            }
            (false, None) => LookupResult::RightlyAbsent,
            (false, Some(_)) => LookupResult::Ghost,
        }
    }

    /// The address that a client uses of those it found, by the rule of its version.
    fn used(
        &self,
        client: HostRef,
        found: &[Ipv4Addr],
        now: SimTime,
        world: &World,
    ) -> Option<Ipv4Addr> {
        let (Some(nbt), [_, _, ..]) = (self.plan.nbt_of(client), found) else {
            return found.first().copied();
        };
        let adapters = world.adapters(HostId(client.0)).map(|(_, on, _)| world.net.subnet(on).1);
        let own: Vec<OwnSubnet> = adapters
            .map(|subnet| OwnSubnet { network: subnet.network(), mask: subnet.netmask() })
            .collect();
        // A measure must not take from the run's chances, or measuring would change the run.
        let draw = hash_bytes(&[now.0.to_le_bytes(), u64::from(client.0).to_le_bytes()].concat());
        let answers = |address| connects(client, address, now, world);
        choose_address(&nbt.profile, found, &own, draw, answers)
    }

    /// How the look-up of a name came out that belongs to no computer.
    fn of_name(&self, asked: &Inquiry<'_>) -> LookupResult {
        let nobody = Holders::default();
        let holders = self.place(asked.name).map_or(&nobody, |place| &self.named[place].1);
        let provided = holders.is_provided(asked.name);
        // Who wants any member of a group goes through the list.
        let tried = if provided { asked.found } else { asked.used.as_slice() };
        if tried.iter().any(|&address| leads_to_holder(holders, address, asked)) {
            return LookupResult::Right;
        }
        let expected = provided || holders.is_nobody() || self.somebody_holds(holders, asked);
        let had = |address: &Ipv4Addr| {
            let past = |host: &HostRef| self.past.get(&host.0).is_some_and(|p| p.contains(address));
            let own =
                |host: &HostRef| asked.world.adapters(HostId(host.0)).any(|a| a.2 == *address);
            holders.hosts.iter().any(|host| own(host) || past(host))
                || holders.addresses.iter().any(|(own, ..)| own == address)
        };
        let is_deaf = |address| {
            host_at(address, asked.world)
                .is_some_and(|host| is_in_other_scope(asked.client, host, asked.world))
        };
        match (expected, &asked.used) {
            (true, None) => LookupResult::Failed,
            (true, Some(used)) if had(used) && !is_deaf(*used) => LookupResult::Stale,
            (true, Some(_)) => LookupResult::Wrong,
            (false, None) => LookupResult::RightlyAbsent,
            (false, Some(_)) => LookupResult::Ghost,
        }
    }

    /// Whether anybody whom the client means holds the name now.
    fn somebody_holds(&self, holders: &Holders, asked: &Inquiry<'_>) -> bool {
        let scope = asked.world.host(asked.client.id()).netbios_scope();
        let shares_scope = |host: HostRef| match asked.world.host(host.id()).nbt() {
            Some(nbt) => nbt.config().scope == scope,
            None => {
                self.plan.nbt_of(host).and_then(|nbt| nbt.scope.clone()).unwrap_or_default()
                    == scope
            }
        };
        let means_any = !holders.hosts.iter().any(|&host| shares_scope(host));
        holders
            .hosts
            .iter()
            .any(|&host| (means_any || shares_scope(host)) && holds(host, holders, asked))
            || holders
                .addresses
                .iter()
                .any(|&(address, ..)| leads_to_holder(holders, address, asked))
    }
}

/// Whether whoever sends something to this address reaches a machine that holds the name. The answer for a
/// normal group is a broadcast (Q130232): it reaches the members on the client's own subnet.
fn leads_to_holder(holders: &Holders, address: Ipv4Addr, asked: &Inquiry<'_>) -> bool {
    let is_deaf = |host| is_in_other_scope(asked.client, host, asked.world);
    if address.is_broadcast() {
        let near = |host: HostRef| asked.world.host(HostId(host.0)).subnet() == asked.subnet;
        return holders
            .hosts
            .iter()
            .any(|&host| near(host) && !is_deaf(host) && holds(host, holders, asked));
    }
    match host_at(address, asked.world) {
        Some(host) if is_deaf(host) => false,
        Some(host) if holds(host, holders, asked) => {
            is_best_way(asked.client, host, address, asked.now, asked.world)
        }
        Some(host) => is_given(holders, address, asked.now) && is_up(host, asked.world),
        None => !holders.is_provided(asked.name) && is_given(holders, address, asked.now),
    }
}

/// Whether a name was given to an address by hand, and has not been taken back. Where hosts claim a unique
/// name themselves, what is typed in beside them is no truth.
fn is_given(holders: &Holders, address: Ipv4Addr, now: SimTime) -> bool {
    let mut given = holders.addresses.iter();
    (holders.group || holders.hosts.is_empty())
        && given.any(|&(own, from, until)| own == address && from <= now && now < until)
}

/// Whether both run NetBT, and do not hear each other's names.
fn is_in_other_scope(client: HostRef, host: HostRef, world: &World) -> bool {
    let scope = |host: HostRef| Some(&world.host(host.id()).nbt()?.config().scope);
    scope(client).zip(scope(host)).is_some_and(|(one, other)| one != other)
}

/// Whether a host can reach an address now, from any of its adapters.
pub(super) fn connects(client: HostRef, address: Ipv4Addr, now: SimTime, world: &World) -> bool {
    world.net.interface_at(address).is_some_and(|there| {
        world.adapters(HostId(client.0)).any(|(from, ..)| world.net.connects(from, there, now))
    })
}

/// Whether no other adapter of a host is a better way to it than this address. Where the network lets the
/// client reach none of them, the address is not to blame.
fn is_best_way(
    client: HostRef,
    host: HostRef,
    address: Ipv4Addr,
    now: SimTime,
    world: &World,
) -> bool {
    let mut others = world.adapters(HostId(host.0)).filter(|(.., own)| *own != address);
    !others.any(|(.., other)| connects(client, other, now, world))
        || connects(client, address, now, world)
}

/// Whether an address belongs to the machine that has a cluster's address now, and is not its own: a network
/// name may have several.
fn is_beside(used: Ipv4Addr, address: Ipv4Addr, world: &World) -> bool {
    let holder = |address| {
        let interface = world.net.interface_at(address)?;
        Some(HostId(world.net.interface(interface).2.0))
    };
    let own = |host| world.adapters(host).any(|(.., own)| own == used);
    holder(used).is_some_and(|host| Some(host) == holder(address) && !own(host))
}

fn host_at(address: Ipv4Addr, world: &World) -> Option<HostRef> {
    Some(HostRef(world.net.interface(world.net.interface_at(address)?).2.0))
}

fn is_up(host: HostRef, world: &World) -> bool {
    world.host(HostId(host.0)).is_up()
}

/// Whether a host runs and has the name: in its table, as an alias, or but for NetBIOS being switched off.
fn holds(host: HostRef, holders: &Holders, asked: &Inquiry<'_>) -> bool {
    let live = asked.world.host(host.id());
    let Some(nbt) = live.nbt().filter(|_| !holders.aliased.contains(&host)) else {
        return live.is_up() && !live.address().is_unspecified() && holders.hosts.contains(&host);
    };
    nbt.owned_names().any(|own| {
        let held = matches!(own.state, NameState::Registered { .. } | NameState::Registering);
        own.name == *asked.name && held
    })
}
