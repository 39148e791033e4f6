//! The one bench of the cluster service: a set-up, a clock, chance, what happens later, and the event log.
//!
//! What stands on it is the whole service or one of its parts. The tests of a part say with [`Around`] how
//! the parts around it are played, since each wants them late, lying or dead in its own way.

use crate::step::{Notice, Turn};
use crate::*;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use winstorm_base::{Now, Outbox, SimDuration, SimTime, Stream, Streams, WallTime};

/// What is tested on every node, with what is played around it.
pub trait Around: Sized {
    /// What can happen later.
    type Later: Debug;

    /// Its time has come.
    fn happen(lab: &mut Lab<Self>, what: Self::Later);

    /// The earliest deadline that is not in the queue.
    fn deadline(&self) -> Option<(SimTime, Self::Later)> {
        None
    }
}

/// The bench. The fields of what stands on it are reached as its own.
pub struct Lab<A: Around> {
    pub around: A,
    pub config: Arc<ClusterConfig>,
    pub now: SimTime,
    pub chance: Stream,
    pub log: Vec<(SimTime, NodeId, ClusterEvent)>,
    /// Prints what happens: for whoever follows a seed.
    pub verbose: bool,
    pub queue: BTreeMap<(SimTime, u64), A::Later>,
    queued: u64,
}

impl<A: Around> Lab<A> {
    pub fn of(around: A, config: ClusterConfig, seed: u64) -> Lab<A> {
        Lab {
            around,
            config: Arc::new(config),
            now: SimTime::ZERO,
            chance: Streams::new(seed).stream("lab"),
            log: Vec::new(),
            verbose: false,
            queue: BTreeMap::new(),
            queued: 0,
        }
    }

    /// The set-up, to be changed.
    pub fn configure(&mut self) -> &mut ClusterConfig {
        Arc::make_mut(&mut self.config)
    }

    /// Lets a node act. Returns what it asks of the world, and what it tells the other parts.
    pub fn turn(
        &mut self,
        me: NodeId,
        act: impl FnOnce(&mut A, &mut Turn<'_>),
    ) -> (Outbox<ClusterOutput>, VecDeque<Notice>) {
        let (mut out, mut notices) = (Outbox::default(), VecDeque::new());
        let now = Now { time: self.now, wall: WallTime(self.now.0) };
        let mut step = Turn { now, config: &self.config, me, out: &mut out, notices: &mut notices };
        act(&mut self.around, &mut step);
        if self.verbose {
            println!("{} {me:?}    -> {:?} {notices:?}", self.now, out.items);
        }
        for item in &out.items {
            if let ClusterOutput::Log(event) = item {
                self.log.push((self.now, me, event.clone()));
            }
        }
        (out, notices)
    }

    pub fn at(&mut self, time: SimTime, what: A::Later) {
        self.queued += 1;
        self.queue.insert((time, self.queued), what);
    }

    pub fn after(&mut self, wait: SimDuration, what: A::Later) {
        self.at(self.now + wait, what);
    }

    /// Lets one thing happen; of two at one time the deadline last. False if nothing is left up to `end`.
    pub fn step(&mut self, end: SimTime) -> bool {
        let deadline = self.around.deadline().filter(|(at, _)| *at <= end);
        let end = deadline.as_ref().map_or(end, |(at, _)| *at);
        let queued = self.queue.first_entry().filter(|first| first.key().0 <= end);
        let queued = queued.map(|first| (first.key().0, first.remove()));
        let Some((at, what)) = queued.or(deadline) else { return false };
        self.now = self.now.max(at);
        if self.verbose {
            println!("{} {what:?}", self.now);
        }
        A::happen(self, what);
        true
    }

    pub fn run(&mut self, span: SimDuration) {
        self.run_until(span, |_| false);
    }

    /// Runs until something holds, for at most a span; tells whether it holds.
    pub fn run_until(&mut self, span: SimDuration, holds: impl Fn(&Self) -> bool) -> bool {
        let end = self.now + span;
        while !holds(self) {
            if !self.step(end) {
                self.now = end;
                return false;
            }
        }
        true
    }

    /// What the node with this number has logged, and when.
    pub fn logged(&self, node: u8) -> Vec<(SimTime, ClusterEvent)> {
        let its = self.log.iter().filter(|(_, by, _)| by.0 == node);
        its.map(|(at, _, event)| (*at, event.clone())).collect()
    }

    /// The numbers of what all nodes have logged.
    pub fn event_ids(&self) -> Vec<u16> {
        self.log.iter().map(|(.., event)| event.id()).collect()
    }
}

impl<A: Around> Deref for Lab<A> {
    type Target = A;
    fn deref(&self) -> &A {
        &self.around
    }
}

impl<A: Around> DerefMut for Lab<A> {
    fn deref_mut(&mut self) -> &mut A {
        &mut self.around
    }
}

pub fn secs(n: u64) -> SimDuration {
    SimDuration::from_secs(n)
}

pub fn millis(n: u64) -> SimDuration {
    SimDuration::from_millis(n)
}

pub fn address(node: NodeId, network: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, network, 0, node.0)
}

/// So many nodes, networks for all purposes and disks; resource 0, which is still to be added, is the quorum.
pub fn cluster(nodes: u8, networks: u8, disks: u8, profile: ClusterProfile) -> ClusterConfig {
    let node = |n| NodeConfig {
        name: format!("node-{n}"),
        addresses: (0..networks).map(|network| Some(address(NodeId(n), network))).collect(),
    };
    let network = |n| NetworkConfig { name: format!("net-{n}"), role: NetworkRole::All };
    let disk = |n| DiskConfig {
        name: format!("disk-{n}"),
        signature: 100 + u32::from(n),
        letter: char::from(b'Q' + n),
    };
    ClusterConfig {
        name: "lab".into(),
        profile,
        nodes: (1..=nodes).map(node).collect(),
        networks: (0..networks).map(network).collect(),
        disks: (0..disks).map(disk).collect(),
        quorum: QuorumKind::Disk(ResourceId(0)),
        groups: Vec::new(),
        resources: Vec::new(),
    }
}

/// A generic service.
pub fn resource(name: &str, group: u16, depends_on: &[u16]) -> ResourceConfig {
    let kind = ResourceKind::GenericService { service: name.into(), use_network_name: false };
    let depends_on = depends_on.iter().copied().map(ResourceId).collect();
    ResourceConfig::new(name, kind, GroupId(group), depends_on)
}

pub fn disk(number: u16, group: u16) -> ResourceConfig {
    let disk = DiskId(number);
    let kind = ResourceKind::PhysicalDisk { disk, skip_chkdsk: false, conditional_mount: false };
    ResourceConfig { kind, ..resource("disk", group, &[]) }
}
