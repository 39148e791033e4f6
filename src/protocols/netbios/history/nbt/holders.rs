//! Tracks which hosts hold each unique name, so that names with several live holders can be found
//! without scanning every host.

use crate::host::operations::NetbiosHostExt;
use winstorm_base::{NameInterner, SortedMap};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostId, World};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// An index of the live hosts that hold each registered unique name.
#[derive(Clone, Debug, Default)]
pub(crate) struct UniqueNameHolders {
    numbers: NameInterner,
    /// The longest-standing holder of each name, by name number. Nearly every name has only one
    /// holder and needs no list.
    first: Vec<Option<HostId>>,
    /// All holders of the names that have more than one.
    several: SortedMap<NetbiosName, Vec<HostId>>,
    /// For each host index, the names that the host holds, as IDs from the `numbers` interner.
    by_host: Vec<Vec<u32>>,
}

impl UniqueNameHolders {
    /// Returns the hosts that hold `name`.
    pub(crate) fn of(&self, name: &NetbiosName) -> &[HostId] {
        let number = || self.numbers.find(name.as_bytes());
        let only = || number().map_or(&[][..], |number| self.first[number].as_slice());
        self.several.get(name).map_or_else(only, Vec::as_slice)
    }

    fn name(&self, number: usize) -> NetbiosName {
        NetbiosName::from_bytes(self.numbers.names()[number])
    }

    /// Returns the names that `host` holds.
    pub(crate) fn names_of(&self, host: HostId) -> impl Iterator<Item = NetbiosName> {
        let numbers = self.by_host.get(host.index()).into_iter().flatten();
        numbers.map(|&number| self.name(number as usize))
    }

    /// Returns the name that `host` acquired last, if it holds any.
    pub(super) fn last_name_of(&self, host: HostId) -> Option<NetbiosName> {
        let number = self.by_host.get(host.index())?.last()?;
        Some(self.name(*number as usize))
    }

    /// Returns every name that has a holder.
    pub(crate) fn names(&self) -> impl Iterator<Item = NetbiosName> {
        (0..self.first.len())
            .filter(|&number| self.first[number].is_some())
            .map(|number| self.name(number))
    }

    /// Returns the names that have several holders, in sorted order.
    pub(crate) fn shared_names(&self) -> impl Iterator<Item = &NetbiosName> {
        self.several.keys()
    }

    /// Records that `host` holds `name`.
    pub(crate) fn hold(&mut self, host: HostId, name: NetbiosName) {
        let number = self.numbers.intern(name.as_bytes());
        self.first.resize(self.numbers.names().len(), None);
        self.by_host.resize_with(self.by_host.len().max(host.index() + 1), Vec::new);
        if self.by_host[host.index()].contains(&(number as u32)) {
            return;
        }
        self.by_host[host.index()].push(number as u32);
        let first = *self.first[number].get_or_insert(host);
        if first != host {
            self.several.entry(name).or_insert_with(|| vec![first]).push(host);
        }
    }

    /// Records that `host` no longer holds `name`.
    pub(crate) fn release(&mut self, host: HostId, name: NetbiosName) {
        let Some(number) = self.numbers.find(name.as_bytes()) else { return };
        let holds = |own: &&mut Vec<u32>| own.contains(&(number as u32));
        let Some(own) = self.by_host.get_mut(host.index()).filter(holds) else { return };
        own.retain(|&own| own as usize != number);
        self.first[number] = None;
        if let Some(mut others) = self.several.remove(&name) {
            others.retain(|&other| other != host);
            self.first[number] = Some(others[0]);
            if others.len() > 1 {
                self.several.insert(name, others);
            }
        }
    }

    /// Returns whether any name has two conflicting live holders.
    pub(crate) fn any_contested(&self, world: &World) -> bool {
        self.several.keys().any(|name| self.is_contested(name, world))
    }

    /// Returns `true` if two running hosts hold the unique name `name` in the same NetBIOS scope.
    ///
    /// A `<1D>` name is unique only within a subnet, so its holders must also be on the same
    /// subnet.
    pub(crate) fn is_contested(&self, name: &NetbiosName, world: &World) -> bool {
        let mut places: Vec<(ScopeId, Option<SubnetId>)> = Vec::new();
        for holder in self.several.get(name).into_iter().flatten() {
            let host = world.host(*holder);
            if name.suffix() != Suffix::LOCAL_MASTER {
                places.push((host.netbios_scope(), None));
                continue;
            }
            for (adapter, (_, on, _)) in (0..=u8::MAX).zip(world.adapters(*holder)) {
                if host.nbt().is_some_and(|nbt| nbt.holds_on(name, Some(adapter))) {
                    places.push((host.netbios_scope(), Some(on)));
                }
            }
        }
        let all = places.len();
        places.sort_unstable();
        places.dedup();
        places.len() < all
    }
}
