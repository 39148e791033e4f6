//! What the clusters remember of earlier failures, as far as it decides what a further one does.

use crate::history::conditions::replicas::state_of;
use crate::host::admin::{ClusterWorld, ClusteredHost};
use crate::host::current::{group_online, is_quarantined, member_service, stored_database};
use crate::host::site::ClusterSite;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::availability::ReplicaState;
use crate::machines::config::Failback;
use crate::machines::io::ResourceState;
use crate::machines::membership::QUARANTINE_PERIOD;
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId, Weights};
use winstorm_base::{SimDuration, SimTime, sorted_by_key};
use winstorm_scenario::{Memory, Plan};
use winstorm_sim::World;

/// See [`winstorm_scenario::Remember`].
pub(super) fn remember(plan: &Plan, world: &World, now: SimTime, memory: &mut Memory) {
    for (cluster, site) in plan.clusters().iter().zip(world.clusters()) {
        let mut reader = Reader { cluster, site, world, now, memory };
        reader.databases();
        reader.nodes();
        reader.groups();
        reader.replicas();
    }
}

struct Reader<'a> {
    cluster: &'a ClusterPlan,
    site: &'a ClusterSite,
    world: &'a World,
    now: SimTime,
    memory: &'a mut Memory,
}

impl Reader<'_> {
    /// Reads the votes on each node's disk, and which copies are older. Both decide who can form the cluster.
    fn databases(&mut self) {
        let mut records = Vec::new();
        for &host in &self.cluster.hosts {
            records
                .push(stored_database(host, self.world).map(|own| own.quorum).unwrap_or_default());
        }
        let by_age = sorted_by_key(records.iter().map(|record| record.tag), |tag| tag.recency());
        for record in &records {
            let Weights { nodes, witness } = record.votes.current;
            self.fold_nodes(nodes);
            self.fold_flags(&[witness, record.votes.is_witness_failed]);
            let older = by_age.partition_point(|tag| tag.recency() < record.tag.recency());
            self.memory.digest.fold(older as u64);
        }
    }

    fn nodes(&mut self) {
        let profile = &self.cluster.config.profile;
        self.memory.forgets_in = self.memory.forgets_in.max(QUARANTINE_PERIOD);
        for node in self.cluster.config.node_ids() {
            let host = self.world.host(self.cluster.host(node));
            let service = host.cluster().and_then(|own| own.service());
            let member = service.filter(|service| service.is_member());
            let is_forced = member.is_some_and(|own| own.switches().force_quorum.is_some());
            let is_fixing = member.is_some_and(|own| own.switches().fix_quorum);
            let is_paused = member.is_some_and(|own| own.is_paused(node));
            let is_quarantined = is_quarantined(node, self.now, self.site, self.world);
            self.fold_nodes(member.map(|own| own.members()).unwrap_or_default());
            self.fold_flags(&[host.is_running(), is_forced, is_fixing, is_paused, is_quarantined]);
            if is_forced || is_fixing || is_paused || host.is_running() && member.is_none() {
                self.memory.defects += 1;
            }
            if is_quarantined {
                self.retry_in(profile.quarantine_duration);
            }
        }
    }

    fn groups(&mut self) {
        let config = &self.cluster.config;
        let member = member_service(self.site, self.world);
        for (id, group) in (0..).map(GroupId).zip(&config.groups) {
            let is_online = group_online(id, self.site, self.world);
            self.fold_nodes(self.site.claimants(id));
            self.fold_flags(&[is_online]);
            let Some(member) = member else { continue };
            if !is_online && member.is_wanted(id) {
                self.memory.defects += 1;
            }
            let mut preferred = group.preferred_owners.iter().copied();
            let home = preferred.find(|&node| member.members().contains(node));
            if matches!(group.failback, Failback::Window { .. })
                && home.is_some()
                && home != self.site.owner(id)
            {
                self.retry_in(SimDuration::from_days(1));
            }
            if member.has_failed_over(id, self.now) {
                self.memory.forgets_in = self.memory.forgets_in.max(group.failover_period);
            }
        }

        for (id, resource) in (0..).map(ResourceId).zip(&config.resources) {
            let owner = self.site.owner_host(resource.group);
            let owner = owner.and_then(|host| self.world.host(host).cluster());
            if owner.is_some_and(|owner| owner.state(id) == ResourceState::Failed) {
                self.retry_in(config.retry_period_of(id));
            }
        }
    }

    fn replicas(&mut self) {
        let config = &self.cluster.config;
        for (id, resource) in (0..).map(ResourceId).zip(&config.resources) {
            let Some(replicas) = resource.availability_group() else { continue };
            // A forced failover has left the group at its recovery site, from which it has to be moved back.
            let owner = self.site.owner(resource.group);
            self.memory.defects +=
                u32::from(owner.is_some_and(|own| !replicas.synchronous.contains(own)));
            let has_replica = |&node: &NodeId| resource.listed_owners().contains(node);
            for node in config.node_ids().filter(has_replica) {
                let state = state_of(id, node, self.site, self.world);
                self.memory.digest.fold(state as u64);
                self.memory.defects += u32::from(state == ReplicaState::Disconnected);
            }
        }
    }

    fn retry_in(&mut self, time: SimDuration) {
        self.memory.retries_in = self.memory.retries_in.max(time);
    }

    fn fold_nodes(&mut self, nodes: NodeSet) {
        self.memory.digest.fold_bytes(&Vec::from_iter(nodes.iter().map(|node| node.0)));
    }

    fn fold_flags(&mut self, flags: &[bool]) {
        for &flag in flags {
            self.memory.digest.fold(flag.into());
        }
    }
}
