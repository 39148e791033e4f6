//! Services that protocols bring to hosts and routers.

use super::Build;
use super::hosts::group;
use crate::protocols::{keys, protocols, setups, words};
use crate::scenario::document::{Table, write_value};
use crate::scenario::installed::{Installed, InstalledPlan};
use crate::scenario::setup::Pass;
use crate::scenario::types::{DurationRange, GroupRef, HostRef};
use crate::scenario::word::Of;
use crate::scenario::world_plan::{Boot, GroupPlan, HostPlan, InterfacePlan};
use std::net::Ipv4Addr;

impl Build<'_> {
    /// A router runs no services; one that shall is also a host, with the router's own addresses.
    pub(super) fn services_of_routers(&mut self) {
        for (index, entry) in self.named("router").iter().enumerate() {
            let Some(table) = entry.node.table() else { continue };
            let is_one = |name: &str| keys(|p| p.routers).any(|key| key.name == name);
            if !table.entries.iter().any(|entry| is_one(&entry.key)) {
                continue;
            }
            let router = self.plan.routers.iter().find(|router| router.name == entry.key);
            let Some(router) = router else { continue };
            let attached = router.attached.clone();
            let Some((&(subnet, address), more)) = attached.split_first() else { continue };
            let boot_takes = DurationRange::default();
            self.plan.groups.push(GroupPlan { boot_takes, ..group(entry, table) });
            self.group_entries.push(usize::MAX);
            let interface = |&(subnet, address): &_| InterfacePlan { subnet, address, bound: true };
            let host = HostRef(self.plan.hosts.len() as u32);
            self.plan.world.hosts.push(HostPlan {
                name: format!("router {}", entry.key),
                computer: String::new(),
                group: GroupRef(self.plan.world.groups.len() as u32 - 1),
                subnet,
                address,
                interfaces: more.iter().map(interface).collect(),
                boot: Boot::Between { low: Default::default(), high: Default::default() },
                has_server: false,
                needs_registry: false,
            });
            self.router_hosts.push((index, host));
        }
    }

    /// Ranges that servers give out.
    pub(super) fn given_out(&self) -> Vec<(Ipv4Addr, Ipv4Addr)> {
        let tables = self.named("host").iter().filter_map(|entry| entry.node.table());
        tables.flat_map(|host| protocols().flat_map(|p| (p.gives_out)(host))).collect()
    }

    /// Whether the host of an entry gets its address in the run.
    pub(super) fn is_address_brought(&self, host: &Table) -> bool {
        protocols().any(|p| (p.brings_address)(host))
    }

    /// Protocols read what is theirs.
    pub(super) fn pass(&mut self, pass: Pass) {
        setups().for_each(|setup| setup.read(self, pass));
    }

    /// Protocols look at the finished plan.
    pub(super) fn checks(&mut self) {
        protocols().flat_map(|p| p.checks).for_each(|check| check(self));
    }

    /// What runs on hosts and routers, once everything they may speak of is known.
    pub(super) fn installed(&mut self) {
        let mut next = 0;
        for entry in self.named("host") {
            let hosts: Vec<HostRef> =
                self.next_hosts(&mut next, &entry.key).map(|host| HostRef(host as u32)).collect();
            if let Some(table) = entry.node.table() {
                self.installed_on(table, |p| p.hosts, hosts);
            }
        }
        for (index, host) in std::mem::take(&mut self.router_hosts) {
            if let Some(table) = self.named("router")[index].node.table() {
                self.installed_on(table, |p| p.routers, vec![host]);
            }
        }
    }

    fn installed_on(&mut self, table: &Table, of: Of<Installed>, hosts: Vec<HostRef>) {
        for entry in &table.entries {
            let Some(word) = words(of).find(|word| word.key.name == entry.key) else { continue };
            self.installing.clone_from(&hosts);
            // What was made of it can be run, and not compared.
            self.said
                .fold_bytes(format!("{} = {}", entry.key, write_value(&entry.node)).as_bytes());
            if let Some(what) = (word.read)(self, entry) {
                for host in &hosts {
                    self.plan.hosts[host.index()].has_server |= what.is_server;
                }
                self.plan.installed.push(InstalledPlan { hosts: hosts.clone(), what });
            }
        }
    }
}
