//! The paths from the clients to the nodes, as of the latest fault or step.
//!
//! Clients that have always had the same paths form a [`Cohort`], which needs only one history. All clients
//! of a group begin in one cohort, and a fault that treats them differently splits it for good.
//!
//! This module has the data and the queries. `keys::clients` computes the data, which requires the plan.

use crate::machines::wire::{GroupId, NodeId, NodeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ActorId, SortedMap, SortedSet, unique_in_order};
use winstorm_scenario::Plan;
use winstorm_scenario::observation::serving::is_unplugged;
use winstorm_sim::net::{Endpoint, SubnetId};
use winstorm_sim::{HostId, World};

/// The state of the path from a client to an adapter of a node, from worst to best.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Path {
    /// There would be no route even without faults.
    NoRoute,
    Cut,
    /// Packets are lost or late. Whether that stops a client depends on its program.
    Impaired,
    Clear,
}

/// The access of all clients to one cluster.
#[derive(Clone, Default, Debug)]
pub(crate) struct Access {
    pub adapters: Arc<[Adapter]>,
    pub client_sets: Arc<[ClientSet]>,
    /// The index of each group's client set.
    pub client_set_of: Arc<[usize]>,
    /// The cohorts of each client set. New ones are only appended.
    pub cohorts: Vec<Vec<Cohort>>,
    /// Whether each of `adapters` was unplugged at the latest update.
    pub was_unplugged: Vec<bool>,
    /// Whether the latest update found no fault that concerns the paths.
    pub was_calm: bool,
    pub sides: Sides,
    /// The first host that a partition has separated from a node without any effect on a client, although
    /// the scenario names no clients. Its author probably meant that host as one.
    pub separated_bystander: Option<HostId>,
}

/// Clients that have always had the same access.
#[derive(Clone, Debug)]
pub(crate) struct Cohort {
    /// Indices into [`ClientSet::clients`].
    pub clients: Arc<[usize]>,
    /// The index of the cohort from which this one split off, and whose past it shares.
    pub parent: usize,
    pub position: Position,
}

/// The access of one client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Position {
    /// The path to each adapter, without regard to whether the adapter is unplugged.
    pub paths: Vec<Path>,
    /// Whether nothing says on which side of a partition the client is, so that it joins the side that
    /// keeps quorum.
    pub follows_quorum: bool,
    /// Whether the client's site is without power, or is cut off from all nodes outside it.
    pub is_site_lost: bool,
}

impl Position {
    pub(crate) fn has_impaired_path(&self) -> bool {
        self.paths.contains(&Path::Impaired)
    }
}

impl Access {
    /// Returns the clients of `group`.
    pub(crate) fn client_set(&self, group: GroupId) -> &ClientSet {
        &self.client_sets[self.client_set_index(group)]
    }

    /// Returns the cohorts into which the clients of `group` are divided. There is at least one.
    pub(crate) fn cohorts(&self, group: GroupId) -> &[Cohort] {
        &self.cohorts[self.client_set_index(group)]
    }

    /// Returns the path from `cohort` to the adapter of `node` on `subnet` or, without a subnet, the best
    /// path to the node on a client network.
    pub(crate) fn path(
        &self,
        cohort: &Cohort,
        node: NodeId,
        subnet: Option<SubnetId>,
        world: &World,
    ) -> Path {
        let mut best = Path::NoRoute;
        for (adapter, &path) in self.adapters.iter().zip(&cohort.position.paths) {
            let is_meant =
                subnet.map_or(adapter.carries_clients, |subnet| subnet == adapter.subnet);
            if adapter.node == node && is_meant {
                // A node that boots without its cable causes no update, so the link is read now.
                best =
                    best.max(if adapter.is_unplugged(world) { path.min(Path::Cut) } else { path });
            }
        }
        best
    }

    /// Returns `true` if `cohort` can reach `node` on a client network.
    pub(crate) fn reaches(&self, cohort: &Cohort, node: NodeId, world: &World) -> bool {
        self.path(cohort, node, None, world) > Path::Cut
    }

    /// Returns `true` if some client of `group` can reach `node` on a client network.
    pub(crate) fn is_reached(&self, group: GroupId, node: NodeId, world: &World) -> bool {
        self.cohorts(group).iter().any(|cohort| self.reaches(cohort, node, world))
    }

    fn client_set_index(&self, group: GroupId) -> usize {
        // A group that was created during the run has the clients of the Cluster Group.
        *self.client_set_of.get(usize::from(group.0)).unwrap_or(&self.client_set_of[0])
    }
}

/// A client of a group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Client {
    /// A host that the group's key `clients` or a workload names. `port` is the TCP port to which a
    /// program on it connects, if it has one.
    Named { host: HostId, port: Option<u16> },
    /// The client that a group without named ones gets on each subnet which has a route to it, and has
    /// neither a node nor a cloud witness.
    Assumed(SubnetId),
    /// The client that is assumed if there is no such subnet, or only that of a witness in a site. It is on
    /// the client network of whichever node has the group.
    BesideOwner,
}

/// The clients of one or more groups.
#[derive(Debug)]
pub(crate) struct ClientSet {
    /// There is at least one client, and either all or none are named.
    pub clients: Vec<Client>,
    /// The indices of the workloads that name some of the clients.
    pub workloads: Vec<usize>,
    /// The sites that have clients.
    pub sites: Vec<Site>,
}

/// The parts of a site that matter to a group.
#[derive(Debug)]
pub(crate) struct Site {
    /// Indices into [`ClientSet::clients`].
    pub clients: Vec<usize>,
    pub nodes: NodeSet,
}

impl Client {
    /// Returns the client's host, or `None` if the client is assumed.
    pub(crate) fn host(self) -> Option<HostId> {
        if let Client::Named { host, .. } = self { Some(host) } else { None }
    }

    /// Returns the subnet on which the plan puts the client, unless it follows the owner.
    pub(crate) fn subnet(self, plan: &Plan) -> Option<SubnetId> {
        match self {
            Client::Named { host, .. } => Some(plan.hosts[host.index()].subnet),
            Client::Assumed(subnet) => Some(subnet),
            Client::BesideOwner => None,
        }
    }
}

impl ClientSet {
    /// Returns `true` if the scenario names none of the clients.
    pub(crate) fn is_assumed(&self) -> bool {
        !matches!(self.clients[0], Client::Named { .. })
    }

    /// Returns the names of the clients at `indices`. The name of a subnet stands for all of its clients.
    pub(crate) fn names(&self, indices: &[usize], plan: &Plan) -> Vec<String> {
        let selected = SortedSet::from_iter(indices.iter().copied());
        let mut has_others = SortedSet::new();
        for (index, client) in self.clients.iter().enumerate() {
            if !selected.contains(&index) {
                has_others.extend(client.subnet(plan));
            }
        }
        let mut names = Vec::new();
        for &index in &selected {
            let client = self.clients[index];
            names.push(match (client, client.subnet(plan)) {
                (Client::Named { host, .. }, Some(subnet)) if has_others.contains(&subnet) => {
                    plan.name_of(host)
                }
                (_, Some(subnet)) => &plan.subnets[subnet.index()].name,
                (_, None) => "the owner's subnet",
            });
        }
        unique_in_order(names.into_iter().map(String::from))
    }
}

/// The adapter of a node on one of the cluster's networks.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Adapter {
    pub node: NodeId,
    pub host: HostId,
    pub subnet: SubnetId,
    pub carries_clients: bool,
    pub carries_heartbeats: bool,
    pub address: Ipv4Addr,
}

/// How faults divide the nodes. A node that is separated from no other has no entries.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct Sides {
    /// For each node, the nodes with which it cannot exchange heartbeats.
    pub unheard: SortedMap<NodeId, NodeSet>,
    /// For each node, the nodes on other sides of a partition: they are separated from it on all networks,
    /// but a client beside them would reach them.
    pub opposite: SortedMap<NodeId, NodeSet>,
    /// The members whose side cannot keep quorum, while another side can.
    pub outvoted: NodeSet,
}

impl Adapter {
    pub(crate) fn endpoint(&self) -> Endpoint {
        (self.subnet, ActorId(self.host.0))
    }

    pub(crate) fn is_unplugged(&self, world: &World) -> bool {
        let interface = world.net.interface_at(self.address);
        interface.is_some_and(|interface| is_unplugged(self.host, interface, world))
    }
}

impl Sides {
    /// Returns the nodes that a partition puts on another side than `node`.
    pub(crate) fn opposite_of(&self, node: NodeId) -> NodeSet {
        self.opposite.get(&node).copied().unwrap_or_default()
    }
}
