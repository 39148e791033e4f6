//! What the simulator knows about the built-in services of each host.
//!
//! A plugin describes a service once, while it reads the host. Faults, metrics, searches and reports
//! query the descriptions, and so need to know no protocol.

use super::world_plan::WorldPlan;
use std::net::Ipv4Addr;
use winstorm_sim::HostId;

/// The description of a service that a plugin installs on a host.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ServiceDescription {
    /// The name under which `service_crash` and `service_runs` know the service, if they do. It
    /// must match [`Service::process`](winstorm_sim::Service::process).
    pub process_name: Option<&'static str>,
    /// The part that the service plays in the lookups of other hosts, if any.
    pub role: Option<ServiceRole>,
    /// The port on which clients reach the service, if there is only one.
    pub client_port: Option<u16>,
    /// Whether a run exports the host's registry even if the scenario sets no values in it.
    pub exports_registry: bool,
    /// Whether the service may depend on the date or the time of day, so that `clock_jump` affects it.
    pub reads_date: bool,
}

/// The part that a service plays in the lookups of other hosts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServiceRole {
    /// The service runs a [`NameServer`], or can run one as a cluster node.
    NameServer,
    /// The service answers or forwards lookups, so a fault on its host may be charged with their
    /// failure.
    Resolver,
    /// The service may hold a role among the hosts of its own subnet. Its host is
    /// [isolated](crate::observation::isolation) while faults separate it from all
    /// its peers there.
    SubnetPeer,
}

/// A server that holds a database of NetBIOS names, on one host or on a cluster. The metrics of
/// replication and of lost registrations require such servers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameServer {
    /// The host that identifies the server: its own host, or the first node of its cluster.
    pub host: HostId,
    /// The name that reports use.
    pub name: String,
    /// The address at which clients reach the server.
    pub address: Ipv4Addr,
    /// The network names of a clustered server, which a scenario may write in any letter case.
    pub network_names: Vec<String>,
    /// The other texts by which a scenario may refer to a clustered server, such as its virtual
    /// address or the name of its group.
    pub aliases: Vec<String>,
}

impl WorldPlan {
    /// Describes a service of every host in the group of `host`. The group stores it only once.
    pub fn add_service_to_group(&mut self, host: HostId, service: ServiceDescription) {
        let group = self.hosts[host.index()].group;
        self.groups[group.index()].services.push(service);
    }

    /// Describes a service that `host` need not share with its group, such as that of a cluster node.
    pub fn add_service_to_host(&mut self, host: HostId, service: ServiceDescription) {
        self.individual_services.entry(host).or_default().push(service);
    }

    /// Returns the built-in services of `host`. The services that the scenario itself defines are
    /// in [`GroupPlan::programs`](crate::GroupPlan::programs).
    pub fn services_of(&self, host: HostId) -> impl Iterator<Item = &ServiceDescription> {
        let individual = self.individual_services.get(&host).into_iter().flatten();
        individual.chain(&self.group_of(host).services)
    }

    /// Returns whether a service of `host` has `role`.
    pub fn has_role(&self, host: HostId, role: ServiceRole) -> bool {
        self.services_of(host).any(|service| service.role == Some(role))
    }

    /// Returns the name server that clients reach at `address`.
    pub fn name_server_at(&self, address: Ipv4Addr) -> Option<&NameServer> {
        self.name_servers.iter().find(|server| server.address == address)
    }

    /// Returns the clustered name server that `text` refers to. Returns `None` if `text` fits the
    /// servers of several clusters.
    pub fn clustered_name_server(&self, text: &str) -> Option<&NameServer> {
        let text = text.trim();
        let mut fitting = self.name_servers.iter().filter(|server| {
            server.network_names.iter().any(|name| name.eq_ignore_ascii_case(text))
                || server.aliases.iter().any(|alias| alias == text)
        });
        let first = fitting.next();
        if fitting.next().is_some() { None } else { first }
    }
}
