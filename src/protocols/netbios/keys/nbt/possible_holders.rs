//! The possible holders of each NetBIOS name during a run: the hosts that claim it at startup or in
//! a step, and the addresses assigned to it by static mappings, imported files, manually added
//! records and bare claims.
//!
//! This is derived from the scenario file, not from the state of a run at any moment. A name with
//! no possible holder is never held.

use super::plan::NbtPlanExt;
use crate::host::nbt_events::LookupTarget;
use crate::keys::assignments::{Assignee, NameAssignment, NameWithdrawal, NetbiosAlias};
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::NameUse;
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::{Boot, Boots, Plan};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The names that a step, workload or probe looks up. The plan stores this value as metadata of
/// that step, workload or probe.
pub(crate) struct LookedUpNames(pub Vec<LookupTarget>);

/// The possible holders of one name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Holders {
    /// The hosts that claim the name, in plan order.
    pub hosts: Vec<HostId>,
    /// The hosts that the name refers to as an alias. These hosts do not claim the name themselves.
    pub aliased: Vec<HostId>,
    /// The addresses to which the name is assigned manually. Such an address represents a host
    /// outside the scenario, or software that registers its own names.
    pub addresses: Vec<ManualAddress>,
    /// Whether the name is a group name.
    pub group: bool,
}

/// An address to which a name is assigned manually for a period of the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ManualAddress {
    pub address: Ipv4Addr,
    pub period: Range<SimTime>,
}

impl Holders {
    /// Returns whether the name never has a holder.
    pub(crate) fn is_never_held(&self) -> bool {
        self.hosts.is_empty() && self.addresses.is_empty()
    }

    /// Returns `true` if a lookup of `name` is expected to succeed only while a host that holds the
    /// name is running. This applies to group names and domain names.
    pub(crate) fn requires_live_holder(&self, name: &NetbiosName) -> bool {
        self.group || name.suffix().is_domain_suffix()
    }
}

/// A callback that receives the assignment of a name to a holder, and the time at which that
/// assignment takes effect.
type HolderVisitor<'a> = dyn FnMut(NameAssignment, SimTime) + 'a;

/// Derives from a [`Plan`] which names are looked up and who may hold them.
pub(crate) trait NameHoldersExt {
    /// Returns every lookup target in the scenario.
    fn looked_up_names(&self) -> impl Iterator<Item = &LookupTarget>;

    /// Returns whether any name in the scenario has a character whose encoding depends on the code
    /// page.
    fn has_non_ascii_names(&self) -> bool;

    /// Returns the possible holders of each of `names`.
    fn holders(&self, names: &SortedSet<NetbiosName>) -> SortedMap<NetbiosName, Holders>;

    /// Returns every name that may be held during the run. Used to suggest a correction when the
    /// scenario refers to a name that is never held.
    fn held_names(&self) -> SortedSet<NetbiosName>;

    /// Calls `visit` with every assignment of a name in the scenario.
    fn visit_holders(&self, visit: &mut HolderVisitor<'_>);
}

impl NameHoldersExt for Plan {
    fn looked_up_names(&self) -> impl Iterator<Item = &LookupTarget> {
        self.facts::<LookedUpNames>().flat_map(|(_, looked_up)| &looked_up.0)
    }

    fn has_non_ascii_names(&self) -> bool {
        let mut found = self.looked_up_names().any(|target| !target.name.base().is_ascii());
        self.visit_holders(&mut |given, _| found |= !given.name.base().is_ascii());
        found
    }

    fn holders(&self, names: &SortedSet<NetbiosName>) -> SortedMap<NetbiosName, Holders> {
        let unheld = |name: &NetbiosName| (*name, Holders::default());
        let mut found: SortedMap<NetbiosName, Holders> = names.iter().map(unheld).collect();
        if names.is_empty() {
            return found;
        }
        let mut seen = SortedSet::new();
        self.visit_holders(&mut |NameAssignment { name, group, holder }, from| {
            let Some(holders) = found.get_mut(&name) else { return };
            holders.group |= group;
            match holder {
                Assignee::Host(host) if seen.insert((name, host)) => holders.hosts.push(host),
                Assignee::Host(_) => {}
                Assignee::Address(address) => {
                    holders.addresses.push(ManualAddress { address, period: from..SimTime::MAX })
                }
            }
        });
        for NetbiosAlias(name, host) in self.parts.of() {
            found.entry(*name).and_modify(|holders| holders.aliased.push(*host));
        }
        for (at, NameWithdrawal(name)) in self.facts() {
            // A manually assigned address is no longer expected once its record is deleted or the
            // name is released.
            let holders = found.get_mut(name).map(|holders| &mut holders.addresses);
            for given in holders.into_iter().flatten().filter(|given| given.period.start <= at) {
                given.period.end = at.min(given.period.end);
            }
        }
        found
    }

    fn held_names(&self) -> SortedSet<NetbiosName> {
        let mut all = SortedSet::new();
        self.visit_holders(&mut |given, _| _ = all.insert(given.name));
        all
    }

    fn visit_holders(&self, visit: &mut HolderVisitor<'_>) {
        let mut at_start =
            |name, group, holder| visit(NameAssignment { name, group, holder }, SimTime::ZERO);
        let booted: SortedSet<HostId> =
            self.facts::<Boots>().flat_map(|(_, boots)| boots.0.iter().copied()).collect();
        for (host, plan) in self.host_refs().zip(&self.hosts) {
            if self.nbt_of(host).is_none() || plan.boot == Boot::Off && !booted.contains(&host) {
                continue;
            }
            let names = self.identity(host).map(|identity| identity.startup_names());
            for own in names.into_iter().flatten() {
                at_start(own.name, own.kind == NameUse::Group, Assignee::Host(host));
            }
        }
        for file in self.by_group().filter_map(|(host, _)| self.nbt_of(host)?.lmhosts.as_ref()) {
            for line in file.mappings().iter().filter(|line| !line.name.suffix().is_domain_suffix())
            {
                let at = Assignee::Address(line.address);
                let suffixes =
                    if line.exact { &[line.name.suffix()][..] } else { &Suffix::OF_COMPUTER };
                for &suffix in suffixes {
                    at_start(line.name.with_suffix(suffix), false, at);
                }
                if let Some(group) = line.keywords.group {
                    at_start(group, true, at);
                }
            }
        }
        for server in self.wins_servers() {
            let Some(wins) = self.wins_of(server) else { continue };
            let mappings = wins.statics.iter().flat_map(|one| self.mapped_names(server, one));
            let files = wins.static_files.iter().flat_map(|file| self.names_in(server, file));
            for given in mappings.chain(files) {
                visit(given, SimTime::ZERO);
            }
        }
        for given in self.parts.of() {
            visit(*given, SimTime::ZERO);
        }
        for (at, given) in self.facts() {
            visit(*given, at);
        }
    }
}
