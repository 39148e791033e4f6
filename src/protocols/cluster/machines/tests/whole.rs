//! Test harness for a whole cluster without the simulator: nodes, networks, a bus, disks,
//! registries and resources, each responding after a short delay. The invariants are checked after
//! every event.

use super::devices::{NodeKeys, Storage};
use super::lab::{Harness, Lab, address, cluster, disk, resource, secs};
use crate::StoredHive;
use crate::machines::io::CLUSDB;
use crate::*;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Machine, Outbox, SimDuration, SortedSet};

/// A scheduled event. In `Write`, a running program writes into its key.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    Deadline,
    Start,
    Datagram { network: NetworkId, from: Ipv4Addr, bytes: Vec<u8> },
    Scsi { ticket: Ticket, disk: DiskId, command: ScsiCommand },
    File { ticket: Ticket, place: FileLocation, path: String, operation: FileOperation },
    Resource { resource: ResourceId, event: ResourceEvent },
    Write { resource: ResourceId },
}

/// A node and its host.
pub(crate) struct Host {
    pub node: ClusterNode,
    pub up: bool,
    pub paused: bool,
    /// Distinguishes runs of the host, so that events from an earlier run are dropped.
    generation: u32,
    keys: NodeKeys,
    pub online: SortedSet<ResourceId>,
    running: SortedSet<ResourceId>,
    waiting: Vec<(u32, Event)>,
}

pub(super) type WholeLab = Lab<WholeHarness>;

#[derive(Default)]
pub(crate) struct WholeHarness {
    pub hosts: Vec<Host>,
    /// The network directions that are cut.
    pub cut: SortedSet<(NetworkId, usize, usize)>,
    /// The invariant violations seen so far.
    pub violations: Vec<String>,
    /// Whether services write into their keys.
    pub writes: bool,
    values: u32,
    requests: u32,
    pub storage: Storage,
}

impl Harness for WholeHarness {
    type Event = (usize, u32, Event);

    fn handle_event(lab: &mut WholeLab, (host, life, what): Self::Event) {
        if lab.hosts[host].generation == life && lab.hosts[host].up {
            match (lab.hosts[host].paused, what) {
                (true, Event::Deadline) => {}
                (true, what) => lab.hosts[host].waiting.push((life, what)),
                (false, what) => lab.happen(host, what),
            }
            lab.check_invariants();
        }
    }
}

/// Returns a cluster with two networks and a quorum disk in the Cluster Group. Each further group
/// has a data disk, an address, and a service with a checkpointed key.
pub(super) fn config(nodes: usize, groups: usize, profile: ClusterProfile) -> ClusterConfig {
    let mut config = cluster(nodes as u8, 2, groups as u8 + 1, profile);
    config.networks[1].role = NetworkRole::Internal;
    let mut resources = vec![disk(0, 0)];
    let mut all_groups = vec![GroupConfig::new("Cluster Group")];
    for g in 1..=groups as u16 {
        let first = resources.len() as u16;
        all_groups.push(GroupConfig::new(format!("group-{g}")));
        resources.push(disk(g, g));
        let ip = ResourceKind::IpAddress {
            address: Ipv4Addr::new(10, 0, 0, 100 + g as u8),
            network: NetworkId(0),
            netbios: true,
        };
        resources.push(ResourceConfig { kind: ip, ..resource(&format!("ip-{g}"), g, &[]) });
        let mut service = resource(&format!("service-{g}"), g, &[first, first + 1]);
        service.checkpoints = vec![key_of(g)];
        resources.push(service);
    }
    ClusterConfig { groups: all_groups, resources, ..config }
}

pub(super) fn key_of(group: u16) -> String {
    format!("Software\\Service{group}")
}

impl WholeLab {
    pub(crate) fn new(config: ClusterConfig, seed: u64) -> WholeLab {
        let host = |i: usize| Host {
            node: ClusterNode::new(Arc::new(config.clone()), NodeId(i as u8 + 1)),
            up: false,
            paused: false,
            generation: 0,
            keys: NodeKeys::default(),
            online: SortedSet::new(),
            running: SortedSet::new(),
            waiting: Vec::new(),
        };
        let hosts = (0..config.nodes.len()).map(host).collect();
        let harness = WholeHarness { hosts, writes: true, ..WholeHarness::default() };
        let mut lab = Lab::with_harness(harness, config, seed);
        // The service is installed on every node.
        for resource in lab.config.clone().resources.iter() {
            for key in &resource.checkpoints {
                (0..lab.hosts.len()).for_each(|host| lab.set(host, key, 0));
            }
        }
        lab
    }

    fn later(&mut self, after: SimDuration, host: usize, what: Event) {
        self.after(after, (host, self.hosts[host].generation, what));
    }

    fn millis(&mut self, low: u64, high: u64) -> SimDuration {
        SimDuration::from_millis(self.chance.between(low, high))
    }

    pub(crate) fn boot(&mut self, host: usize) {
        if self.hosts[host].up {
            return;
        }
        self.hosts[host].up = true;
        self.hosts[host].generation += 1;
        let takes = self.millis(100, 3000);
        self.later(takes, host, Event::Start);
    }

    /// Stops the host immediately. Its pending disk requests are not carried out.
    pub(crate) fn crash(&mut self, host: usize) {
        if !self.hosts[host].up {
            return;
        }
        self.clear_host(host);
        let node = self.hosts[host].node.id();
        let h = &mut self.harness.hosts[host];
        h.up = false;
        h.paused = false;
        h.generation += 1;
        h.waiting.clear();
        h.node = ClusterNode::new(self.config.clone(), node);
        self.storage.node_gone(host);
    }

    /// Clears everything that was running on the host.
    fn clear_host(&mut self, host: usize) {
        self.hosts[host].online.clear();
        self.hosts[host].running.clear();
        self.hosts[host].keys.watches.clear();
    }

    pub(crate) fn pause(&mut self, host: usize) {
        self.hosts[host].paused = self.hosts[host].up;
    }

    pub(crate) fn resume(&mut self, host: usize) {
        if std::mem::take(&mut self.harness.hosts[host].paused) {
            for (life, what) in std::mem::take(&mut self.harness.hosts[host].waiting) {
                if life == self.hosts[host].generation {
                    self.later(SimDuration::ZERO, host, what);
                }
            }
            self.later(SimDuration::ZERO, host, Event::Deadline);
        }
    }

    pub(crate) fn bus_reset(&mut self) {
        self.storage.reserved.clear();
    }

    pub(crate) fn control(&mut self, host: usize, control: Control) -> u32 {
        self.requests += 1;
        let request = self.requests;
        self.input(host, ClusterInput::Control { request, control: &control });
        request
    }

    pub(crate) fn stop_service(&mut self, host: usize, shutting_down: bool) {
        self.input(host, ClusterInput::Stop { shutting_down });
    }

    pub(crate) fn start_service(&mut self, host: usize) {
        self.later(SimDuration::ZERO, host, Event::Start);
    }

    fn happen(&mut self, host: usize, what: Event) {
        match what {
            Event::Deadline => {
                let due = self.hosts[host].node.next_deadline();
                if due.is_some_and(|due| due <= self.now) {
                    let (out, _) = self.turn(NodeId(host as u8 + 1), |harness, cx| {
                        harness.hosts[host].node.on_deadline(cx.now, cx.out);
                    });
                    self.outputs(host, out);
                }
            }
            Event::Start => {
                let read =
                    self.storage.operate(host, FileLocation::Own, CLUSDB, &FileOperation::Read);
                let FileResult::Content(hive) = read else { panic!("{read:?}") };
                let switches = StartSwitches::default();
                self.input(
                    host,
                    ClusterInput::Start { hive: hive.as_deref().map(StoredHive::Bytes), switches },
                );
            }
            Event::Datagram { network, from, bytes } => {
                self.input(host, ClusterInput::Datagram { network, from, bytes: &bytes });
            }
            Event::Scsi { ticket, disk, command } => {
                let result = self.storage.command(host, disk, command);
                self.input(host, ClusterInput::Scsi { ticket, result });
            }
            Event::File { ticket, place, path, operation } => {
                let result = self.storage.operate(host, place, &path, &operation);
                self.input(host, ClusterInput::File { ticket, result });
            }
            Event::Resource { resource, event } => {
                let h = &mut self.harness.hosts[host];
                match event {
                    ResourceEvent::Online if !h.running.contains(&resource) => return,
                    ResourceEvent::Online => {
                        h.online.insert(resource);
                        self.later(secs(1), host, Event::Write { resource });
                    }
                    ResourceEvent::Offline => {
                        h.online.remove(&resource);
                        h.running.remove(&resource);
                    }
                    _ => {}
                }
                self.input(host, ClusterInput::Resource { resource, event });
            }
            Event::Write { resource } => self.write(host, resource),
        }
    }

    /// Simulates the periodic writes of a running service to its key.
    fn write(&mut self, host: usize, resource: ResourceId) {
        let keys = self.config.resources[resource.0 as usize].checkpoints.clone();
        if !self.hosts[host].online.contains(&resource) || keys.is_empty() || !self.writes {
            return;
        }
        self.values += 1;
        keys.iter().for_each(|key| self.set(host, key, self.values));
        let after = self.millis(50, 20_000);
        self.later(after, host, Event::Write { resource });
    }

    pub(crate) fn set(&mut self, host: usize, key: &str, value: u32) {
        self.hosts[host].keys.set(key, value);
        for ticket in self.hosts[host].keys.signals() {
            self.input(host, ClusterInput::Registry { ticket, reply: RegistryReply::Changed });
        }
    }

    pub(crate) fn get(&self, host: usize, key: &str) -> Option<u32> {
        self.hosts[host].keys.get(key)
    }

    fn input(&mut self, host: usize, input: ClusterInput<'_>) {
        let (out, _) = self.turn(NodeId(host as u8 + 1), |harness, cx| {
            harness.hosts[host].node.handle(input, cx.now, cx.out);
        });
        self.outputs(host, out);
    }

    fn outputs(&mut self, host: usize, out: Outbox<ClusterOutput>) {
        for output in &out.items {
            self.output(host, output, &out);
        }
        if let Some(at) = self.hosts[host].node.next_deadline() {
            let after = SimDuration(at.0.saturating_sub(self.now.0));
            self.later(after, host, Event::Deadline);
        }
    }

    fn output(&mut self, host: usize, output: &ClusterOutput, out: &Outbox<ClusterOutput>) {
        match output {
            ClusterOutput::Send { network, to, bytes } => {
                let bytes = out.bytes(*bytes).to_vec();
                let network = *network;
                let target = usize::from(to.octets()[3]) - 1;
                if self.cut.contains(&(network, host, target)) {
                    return;
                }
                let from = address(NodeId(host as u8 + 1), network.0);
                let after = SimDuration::from_micros(self.chance.between(100, 2000));
                self.later(after, target, Event::Datagram { network, from, bytes });
            }
            ClusterOutput::Scsi { ticket, disk, command } => {
                let after = match command {
                    ScsiCommand::Mount { .. } => self.millis(300, 1500),
                    ScsiCommand::Reset => self.millis(100, 800),
                    _ => self.millis(1, 10),
                };
                let what = Event::Scsi { ticket: *ticket, disk: *disk, command: *command };
                self.later(after, host, what);
            }
            ClusterOutput::File { ticket, place, path, operation } => {
                // A constant delay keeps the operations in request order.
                let after = SimDuration::from_millis(15);
                let (path, operation) = (path.clone(), operation.clone());
                let what = Event::File { ticket: *ticket, place: *place, path, operation };
                self.later(after, host, what);
            }
            // The networks have no gateway.
            ClusterOutput::Ping { .. } => {}
            ClusterOutput::Share { .. } | ClusterOutput::InterfaceState { .. } => {
                unreachable!("these clusters have a quorum disk")
            }
            ClusterOutput::Registry { ticket, action } => {
                if let Some(reply) = self.hosts[host].keys.act(*ticket, action) {
                    self.input(host, ClusterInput::Registry { ticket: *ticket, reply });
                }
            }
            ClusterOutput::Resource { resource, call } => self.call(host, *resource, *call),
            ClusterOutput::Halted(_) => {
                self.clear_host(host);
                // The service control manager restarts the service after a delay.
                self.later(secs(60), host, Event::Start);
            }
            ClusterOutput::Stopped => self.clear_host(host),
            ClusterOutput::LimitReached(_)
            | ClusterOutput::Log(_)
            | ClusterOutput::Answer { .. }
            | ClusterOutput::Observe(_) => {}
        }
    }

    fn call(&mut self, host: usize, resource: ResourceId, call: ResourceCall) {
        match call {
            ResourceCall::Online => {
                self.hosts[host].running.insert(resource);
                let after = self.millis(50, 1500);
                let event = ResourceEvent::Online;
                self.later(after, host, Event::Resource { resource, event });
            }
            ResourceCall::Offline => {
                let after = self.millis(50, 800);
                let event = ResourceEvent::Offline;
                self.later(after, host, Event::Resource { resource, event });
            }
            ResourceCall::Terminate => {
                self.hosts[host].online.remove(&resource);
                self.hosts[host].running.remove(&resource);
            }
        }
    }

    /// Checks that no resource is online on two nodes that count each other as members.
    ///
    /// A node that was removed from the membership cannot know that immediately. Whether it stops
    /// is checked once the cluster has settled.
    fn check_invariants(&mut self) {
        for r in 0..self.config.resources.len() as u16 {
            let on = |h: &&Host| h.online.contains(&ResourceId(r)) && !h.paused;
            let online: Vec<&Host> = self.hosts.iter().filter(on).collect();
            let knows = |a: &Host, b: &Host| a.node.members().contains(b.node.id());
            let twice = online
                .iter()
                .enumerate()
                .any(|(i, a)| online[..i].iter().any(|b| knows(a, b) && knows(b, a)));
            if twice {
                let name = &self.config.resources[r as usize].name;
                let text = format!("{}: {name} is online twice", self.now);
                if self.violations.last() != Some(&text) {
                    self.violations.push(text);
                }
            }
        }
    }

    /// Returns the nodes on which a resource is online.
    pub(crate) fn online_at(&self, resource: u16) -> Vec<usize> {
        let there = |i: &usize| self.hosts[*i].online.contains(&ResourceId(resource));
        (0..self.hosts.len()).filter(there).collect()
    }

    /// Checks that every resource with a DLL is online on exactly one node, and that the databases
    /// of all members agree.
    pub(crate) fn check_converged(&self) -> Result<(), String> {
        for (r, resource) in self.config.resources.iter().enumerate() {
            let disk = matches!(resource.kind, ResourceKind::PhysicalDisk { .. });
            let online = self.online_at(r as u16);
            if !disk && online.len() != 1 {
                return Err(format!("{} is online on {online:?}", resource.name));
            }
        }
        let members: Vec<&Host> =
            self.hosts.iter().filter(|h| h.up && h.node.is_member()).collect();
        let digest = |host: &Host| host.node.database().digest();
        if members.windows(2).any(|pair| digest(pair[0]) != digest(pair[1])) {
            return Err("the databases differ".into());
        }
        let up = self.hosts.iter().filter(|h| h.up).count();
        match members.len() == up {
            true => Ok(()),
            false => Err(format!("{} of {up} nodes are members", members.len())),
        }
    }
}
