//! Who may hold a NetBIOS name in the course of a run: what hosts claim at their start and in steps, and the
//! addresses that static mappings, imported files, records put by hand and bare claims give a name.
//!
//! This is what a file promises, not what is so at a moment: a run looks at what its hosts really hold. What
//! nobody is found for here nobody ever holds.

use super::plan::NbtPlanExt;
use crate::nbt::NameUse;
use crate::wins::model::plan::WinsPlanExt;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_scenario::{Boot, Boots, HostRef, Plan, VirtualServerRef};
use winstorm_wire::{NetbiosName, Suffix};

/// A name to look up.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LookupTarget {
    /// The name.
    pub name: NetbiosName,
    /// The host that should hold it, if it is a host's name: its address is the right answer.
    pub host: Option<HostRef>,
    /// The Network Name resource that should hold it, if it is a cluster's: the address that goes with it
    /// is the right answer.
    pub resource: Option<VirtualServerRef>,
}

/// Names are looked up.
pub struct NamesAsked(pub Vec<LookupTarget>);

/// A name comes to a host, or to an address by hand; the switch says whether it is a group's.
/// Steps tell it; services that claim names as they run put it among the parts of the plan.
#[derive(Debug)]
pub struct Given(pub NetbiosName, pub bool, pub Result<HostRef, Ipv4Addr>);

/// A name stands for a host, wherever that is, without being in its table. A part of the plan.
#[derive(Debug)]
pub struct AliasOf(pub NetbiosName, pub HostRef);

/// Somebody deletes a record or gives the name up.
pub struct GivenUp(pub NetbiosName);

/// Who may hold one name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Holders {
    /// Hosts that claim it, in plan order.
    pub hosts: Vec<HostRef>,
    /// Those of them that it is only an alias of.
    pub aliased: Vec<HostRef>,
    /// Addresses it is given by hand, and from when to when: machines that the scenario does not have, or
    /// software that registers names of its own.
    pub addresses: Vec<(Ipv4Addr, SimTime, SimTime)>,
    /// Whether several may hold it at once.
    pub group: bool,
}

impl Holders {
    /// Whether nobody ever holds it.
    pub fn is_nobody(&self) -> bool {
        self.hosts.is_empty() && self.addresses.is_empty()
    }

    /// Whether somebody has to be there for the name: it is a group's, or a domain is asked for it.
    pub fn is_provided(&self, name: &NetbiosName) -> bool {
        self.group || name.suffix().is_of_domain()
    }
}

/// Takes a name, whether it is a group, and who may hold it: a host, or whoever is at an address, from when
/// on.
type Tell<'a> = dyn FnMut(NetbiosName, bool, Result<HostRef, (Ipv4Addr, SimTime)>) + 'a;

/// Extends [`Plan`] with the accessors of this protocol.
pub trait NameHoldersExt {
    /// Every name that somebody looks up.
    fn names_asked(&self) -> impl Iterator<Item = &LookupTarget>;

    /// Whether a name in the file has a letter whose byte depends on the code page.
    fn has_national_names(&self) -> bool;

    /// Who may hold each of these names.
    fn holders(&self, names: &BTreeSet<NetbiosName>) -> BTreeMap<NetbiosName, Holders>;

    /// All names that anybody may hold, for the nearest to one that nobody does.
    fn held_names(&self) -> BTreeSet<NetbiosName>;

    fn tell_holders(&self, tell: &mut Tell<'_>);
}

impl NameHoldersExt for Plan {
    fn names_asked(&self) -> impl Iterator<Item = &LookupTarget> {
        self.facts::<NamesAsked>().flat_map(|(_, looked_up)| &looked_up.0)
    }

    fn has_national_names(&self) -> bool {
        let national = |name: &NetbiosName| !name.base().is_ascii();
        let mut found = self.names_asked().any(|target| national(&target.name));
        if !found {
            self.tell_holders(&mut |name, _, _| found |= national(&name));
        }
        found
    }

    fn holders(&self, names: &BTreeSet<NetbiosName>) -> BTreeMap<NetbiosName, Holders> {
        let nobody = |name: &NetbiosName| (*name, Holders::default());
        let mut found: BTreeMap<NetbiosName, Holders> = names.iter().map(nobody).collect();
        if names.is_empty() {
            return found;
        }
        self.tell_holders(&mut |name, group, holder| {
            let Some(holders) = found.get_mut(&name) else { return };
            holders.group |= group;
            match holder {
                Ok(host) if !holders.hosts.contains(&host) => holders.hosts.push(host),
                Ok(_) => {}
                Err((address, from)) => holders.addresses.push((address, from, SimTime::MAX)),
            }
        });
        for AliasOf(name, host) in self.parts.of() {
            found.entry(*name).and_modify(|holders| holders.aliased.push(*host));
        }
        for (at, GivenUp(name)) in self.facts() {
            // Whoever deletes a record, or gives a name up, does not count on an answer from then on.
            let holders = found.get_mut(name).map(|holders| &mut holders.addresses);
            for (_, from, until) in holders.into_iter().flatten() {
                if *from <= at {
                    *until = at.min(*until);
                }
            }
        }
        found
    }

    fn held_names(&self) -> BTreeSet<NetbiosName> {
        let mut all = BTreeSet::new();
        self.tell_holders(&mut |name, _, _| {
            all.insert(name);
        });
        all
    }

    fn tell_holders(&self, tell: &mut Tell<'_>) {
        let booted: BTreeSet<HostRef> =
            self.facts::<Boots>().flat_map(|(_, boots)| boots.0.iter().copied()).collect();
        for (host, plan) in (0u32..).map(HostRef).zip(&self.hosts) {
            if self.nbt_of(host).is_none() || plan.boot == Boot::Off && !booted.contains(&host) {
                continue;
            }
            let names = self.identity(host).map(|identity| identity.startup_names());
            for own in names.into_iter().flatten() {
                tell(own.name, own.kind == NameUse::Group, Ok(host));
            }
        }
        for file in self.by_group().filter_map(|(host, _)| self.nbt_of(host)?.lmhosts.as_ref()) {
            for line in file.mappings().iter().filter(|line| !line.name.suffix().is_of_domain()) {
                let at = Err((line.address, SimTime::ZERO));
                let suffixes =
                    if line.exact { &[line.name.suffix()][..] } else { &Suffix::OF_COMPUTER };
                for &suffix in suffixes {
                    tell(line.name.with_suffix(suffix), false, at);
                }
                if let Some(group) = line.keywords.group {
                    tell(group, true, at);
                }
            }
        }
        for server in self.wins_servers() {
            let Some(wins) = self.wins_of(server) else { continue };
            let mappings = wins.statics.iter().flat_map(|one| self.names_given(server, one));
            let files = wins.static_files.iter().flat_map(|file| self.names_in(server, file));
            for Given(name, group, by) in mappings.chain(files) {
                tell(name, group, by.map_err(|address| (address, SimTime::ZERO)));
            }
        }
        let by_services = self.parts.of().iter().map(|given| (SimTime::ZERO, given));
        for (at, Given(name, group, by)) in by_services.chain(self.facts()) {
            tell(*name, *group, by.map_err(|address| (address, at)));
        }
    }
}
