//! The shared test bench of the cluster service: a configuration, a clock, an RNG, an event queue
//! and the event log.
//!
//! The bench runs either the whole service or one component. A component's tests implement
//! [`Harness`] to stub the other components, since each needs them to be slow, wrong or dead in its
//! own way.

use crate::machines::context::{Context, Notice};
use crate::*;
use std::collections::VecDeque;
use std::fmt::Debug;
use std::net::Ipv4Addr;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;
use winstorm_base::{
    Now, Outbox, RngFactory, RngStream, SimDuration, SimTime, SortedMap, TimerPhase, WallTime,
};

/// The code under test on every node, together with the stubs around it.
pub(crate) trait Harness: Sized {
    /// The type of scheduled events.
    type Event: Debug;

    /// Handles an event that is due.
    fn handle_event(lab: &mut Lab<Self>, what: Self::Event);

    /// Returns the time and event of the harness's own next timer, if any. Such timers are kept
    /// outside the test bench's event queue.
    fn deadline(&self) -> Option<(SimTime, Self::Event)> {
        None
    }
}

/// The test bench. Dereferences to its harness.
pub(crate) struct Lab<A: Harness> {
    pub harness: A,
    pub config: Arc<ClusterConfig>,
    pub now: SimTime,
    pub chance: RngStream,
    pub log: Vec<(SimTime, NodeId, ClusterEvent)>,
    /// Whether to print each event, for debugging a seed.
    pub verbose: bool,
    pub queue: SortedMap<(SimTime, u64), A::Event>,
    queued: u64,
    seed: u64,
}

impl<A: Harness> Lab<A> {
    pub(crate) fn with_harness(harness: A, config: ClusterConfig, seed: u64) -> Lab<A> {
        Lab {
            harness,
            config: Arc::new(config),
            now: SimTime::ZERO,
            chance: RngFactory::new(seed).stream("lab"),
            log: Vec::new(),
            verbose: false,
            queue: SortedMap::new(),
            queued: 0,
            seed,
        }
    }

    /// Returns the configuration for modification.
    pub(crate) fn configure(&mut self) -> &mut ClusterConfig {
        Arc::make_mut(&mut self.config)
    }

    /// Runs `act` as node `me`, and returns its outputs and its notices to other components.
    pub(crate) fn turn(
        &mut self,
        me: NodeId,
        act: impl FnOnce(&mut A, &mut Context<'_>),
    ) -> (Outbox<ClusterOutput>, VecDeque<Notice>) {
        let (mut out, mut notices) = (Outbox::default(), VecDeque::new());
        let now = Now { time: self.now, wall: WallTime(self.now.0) };
        let mut cx = Context {
            is_forming: false,
            now,
            config: &self.config,
            me,
            started: SimTime::ZERO,
            timer_phase: TimerPhase::ZERO,
            placement_seed: self.seed,
            is_new_cluster: false,
            out: &mut out,
            notices: &mut notices,
            buffers: &mut Default::default(),
        };
        act(&mut self.harness, &mut cx);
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

    pub(crate) fn at(&mut self, time: SimTime, what: A::Event) {
        self.queued += 1;
        self.queue.insert((time, self.queued), what);
    }

    pub(crate) fn after(&mut self, wait: SimDuration, what: A::Event) {
        self.at(self.now + wait, what);
    }

    /// Processes one event; on a tie, queued events precede the deadline. Returns `false` if
    /// nothing is due by `end`.
    pub(crate) fn step(&mut self, end: SimTime) -> bool {
        let deadline = self.harness.deadline().filter(|(at, _)| *at <= end);
        let end = deadline.as_ref().map_or(end, |(at, _)| *at);
        let queued = self.queue.first_entry().filter(|first| first.key().0 <= end);
        let queued = queued.map(|first| (first.key().0, first.remove()));
        let Some((at, what)) = queued.or(deadline) else { return false };
        self.now = self.now.max(at);
        if self.verbose {
            println!("{} {what:?}", self.now);
        }
        A::handle_event(self, what);
        true
    }

    pub(crate) fn run(&mut self, span: SimDuration) {
        self.run_until(span, |_| false);
    }

    /// Runs until `holds` is true or `span` has passed, and returns whether it holds.
    pub(crate) fn run_until(&mut self, span: SimDuration, holds: impl Fn(&Self) -> bool) -> bool {
        let end = self.now + span;
        while !holds(self) {
            if !self.step(end) {
                self.now = end;
                return false;
            }
        }
        true
    }

    /// Returns the events that a node has logged, with their times.
    pub(crate) fn logged(&self, node: u8) -> Vec<(SimTime, ClusterEvent)> {
        let its = self.log.iter().filter(|(_, by, _)| by.0 == node);
        its.map(|(at, _, event)| (*at, event.clone())).collect()
    }

    /// Returns the IDs of the events that all nodes have logged.
    pub(crate) fn event_ids(&self) -> Vec<u16> {
        self.log.iter().map(|(.., event)| event.id()).collect()
    }
}

impl<A: Harness> Deref for Lab<A> {
    type Target = A;
    fn deref(&self) -> &A {
        &self.harness
    }
}

impl<A: Harness> DerefMut for Lab<A> {
    fn deref_mut(&mut self) -> &mut A {
        &mut self.harness
    }
}

pub(crate) fn secs(n: u64) -> SimDuration {
    SimDuration::from_secs(n)
}

pub(crate) fn millis(n: u64) -> SimDuration {
    SimDuration::from_millis(n)
}

pub(crate) fn address(node: NodeId, network: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, network, 0, node.0)
}

/// Returns a configuration with the given numbers of nodes, all-purpose networks and disks. The
/// quorum is resource 0, which the caller must add.
pub(crate) fn cluster(
    nodes: u8,
    networks: u8,
    disks: u8,
    profile: ClusterProfile,
) -> ClusterConfig {
    let node = |n| NodeConfig {
        site: None,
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
        paused: Default::default(),
        random_owner: None,
        profile,
        nodes: (1..=nodes).map(node).collect(),
        networks: (0..networks).map(network).collect(),
        disks: (0..disks).map(disk).collect(),
        quorum: QuorumKind::Disk(ResourceId(0)),
        groups: Vec::new(),
        resources: Vec::new(),
    }
}

/// Returns the configuration of a generic service resource.
pub(crate) fn resource(name: &str, group: u16, depends_on: &[u16]) -> ResourceConfig {
    let kind = ResourceKind::GenericService { service: name.into(), use_network_name: false };
    let depends_on = depends_on.iter().copied().map(ResourceId).collect();
    ResourceConfig::new(name, kind, GroupId(group), depends_on)
}

pub(crate) fn disk(number: u16, group: u16) -> ResourceConfig {
    let disk = DiskId(number);
    let kind = ResourceKind::PhysicalDisk { disk, skip_chkdsk: false, conditional_mount: false };
    ResourceConfig { kind, ..resource("disk", group, &[]) }
}
