//! Lowers the services that plugins install on hosts and routers.

use super::PlanBuilder;
use super::hosts::group;
use super::network::NetworkPart;
use crate::plan::installed::{InstalledPlan, InstalledService};
use crate::plugin::keyword::KeywordSelector;
use crate::plugin::setup::ReadPass;
use crate::world::service_description::ServiceDescription;
use crate::world::types::{DurationRange, GroupRef};
use crate::world::world_plan::{GroupPlan, HostPlan};
use winstorm_language::Keys;
use winstorm_language::document::{Entry, Table};
use winstorm_language::tables::HostKeys;
use winstorm_sim::{AdapterSpec, HostId};

impl PlanBuilder<'_> {
    /// Creates a host to run the services that a router's entry configures, because a simulated
    /// router cannot run services itself. The host has the router's addresses. Returns `None` if
    /// the entry configures no service.
    fn host_of_router(&mut self, entry: &Entry) -> Option<HostId> {
        let table = entry.node.table()?;
        self.plugins
            .keywords(|p| p.keywords.routers)
            .find_map(|keyword| table.get(keyword.key.name))?;
        let router = self.network_part(NetworkPart::Router, &entry.key)?;
        let attached = self.plan.routers[router as usize].attached.clone();
        let (&(subnet, address), more) = attached.split_first()?;
        let boot_takes = DurationRange::default();
        let defaults = group(self.plugins, entry, table, &HostKeys::read(&Table::default()));
        self.plan.groups.push(GroupPlan { boot_takes, ..defaults });
        // No host entry defines this group.
        self.group_entries.push(usize::MAX);
        let interface = |&(subnet, address): &_| AdapterSpec { subnet, address, bound: true };
        let host = HostId(self.plan.hosts.len() as u32);
        let group = GroupRef(self.plan.groups.len() as u32 - 1);
        let plan = HostPlan::new(format!("router {}", entry.key), group, subnet, address);
        self.plan.hosts.push(HostPlan { interfaces: more.iter().map(interface).collect(), ..plan });
        Some(host)
    }

    /// Runs one read pass for every plugin.
    pub(super) fn run_read_pass(&mut self, pass: ReadPass) {
        for setup in self.plugins.setups() {
            setup.read(self, pass);
        }
    }

    /// Reads the services that the scenario installs on hosts and routers. Call this only after
    /// everything that a service can refer to has been read.
    pub(super) fn installed(&mut self) {
        let routers = &self.scenario.router.entries;
        let of_routers = Vec::from_iter(routers.iter().map(|entry| self.host_of_router(entry)));
        for (table, hosts) in self.hosts_by_entry() {
            self.installed_on(table, |p| p.keywords.hosts, hosts);
        }
        for (entry, host) in routers.iter().zip(of_routers).filter_map(|(e, host)| Some((e, host?)))
        {
            self.installed_on(entry.node.keys(), |p| p.keywords.routers, vec![host]);
        }
    }

    fn installed_on(
        &mut self,
        table: &Table,
        of: KeywordSelector<InstalledService>,
        hosts: Vec<HostId>,
    ) {
        for entry in &table.entries {
            let Some(keyword) = self.find_keyword(entry, of) else { continue };
            self.installing.clone_from(&hosts);
            // An entry with an error may have produced no hosts.
            if let Some(what) = self.read_keyword(keyword, entry)
                && !hosts.is_empty()
            {
                let service = ServiceDescription {
                    process_name: what.process_name,
                    reads_date: true,
                    ..Default::default()
                };
                let mut previous_group = None;
                for &host in &hosts {
                    let own = &mut self.plan.hosts[host.index()];
                    own.has_server |= what.is_server;
                    // An entry consists of whole groups, and the hosts of a group are adjacent.
                    if previous_group != Some(own.group) {
                        previous_group = Some(own.group);
                        self.plan.add_service_to_group(host, service);
                    }
                }
                self.plan.installed.push(InstalledPlan { hosts: hosts.clone(), what: what.into() });
            }
        }
    }
}
