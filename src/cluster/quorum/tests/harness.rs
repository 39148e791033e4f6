//! Test harness for the quorum: nodes on a bus, with disks and files that can be torn, full or
//! damaged. The test controls time.
//!
//! Only each node's disk driver and quorum component are real. The test stands in for membership,
//! failover and global updates.

use super::super::Quorum;
use crate::disks::DiskDriver;
use crate::step::{ClusterContext, Notice};
use crate::unit_tests::devices::Storage;
pub(super) use crate::unit_tests::devices::Tear;
use crate::unit_tests::lab::{Harness, Lab, cluster, disk, millis};
use crate::*;
use winstorm_base::{RngStream, SimDuration, SimTime};

pub(super) const QUORUM_DISK: DiskId = DiskId(0);
pub(crate) const DATA_DISK: DiskId = DiskId(1);

/// Returns the configuration of a cluster with a quorum disk and a data disk.
pub(super) fn config(nodes: u8, profile: ClusterProfile) -> ClusterConfig {
    let resources = vec![disk(QUORUM_DISK.0, 0), disk(DATA_DISK.0, 0)];
    ClusterConfig { resources, ..cluster(nodes, 0, 2, profile) }
}

/// Returns a database change that is unique to `number`.
pub(super) fn change(number: u32, size: usize) -> Vec<DbChange> {
    let name = format!("Value{}", number % 7);
    let data = DbData::Text(format!("{number}:{}", "x".repeat(size)));
    vec![DbChange::SetValue { key: format!("Groups\\G{}", number % 3), name, data }]
}

#[derive(Debug)]
pub(crate) enum QuorumLabEvent {
    /// A command reaches the bus.
    Command {
        ticket: Ticket,
        disk: DiskId,
        command: ScsiCommand,
    },
    /// A command's result reaches the node.
    Scsi {
        generation: u32,
        ticket: Ticket,
        result: ScsiResult,
    },
    File {
        life: u32,
        ticket: Ticket,
        result: FileResult,
    },
    Rpc {
        from: NodeId,
        body: Vec<u8>,
    },
    Deadline,
}

/// A test node: its quorum component, its disk driver and the notices they raised.
#[derive(Default)]
pub(crate) struct Node {
    pub up: bool,
    pub generation: u32,
    pub paused_until: Option<SimTime>,
    pub disks: DiskDriver,
    pub quorum: Quorum,
    pub database: Database,
    pub clusdb: Option<Vec<u8>>,
    pub formed: bool,
    /// The epoch of the cluster that the node formed.
    pub epoch: u64,
    pub notices: Vec<(SimTime, Notice)>,
    armed: Option<SimTime>,
}

pub(super) type QuorumLab = Lab<QuorumHarness>;

#[derive(Default)]
pub(crate) struct QuorumHarness {
    pub nodes: Vec<Node>,
    pub storage: Storage,
}

impl Harness for QuorumHarness {
    type Event = (usize, QuorumLabEvent);

    fn handle_event(lab: &mut QuorumLab, (node, what): Self::Event) {
        let current = lab.nodes[node].generation;
        let paused = lab.nodes[node].paused_until.filter(|until| *until > lab.now);
        match (what, paused) {
            (QuorumLabEvent::Command { ticket, disk, command }, _) => {
                let result = lab.storage.command(node, disk, command);
                let takes = match (command, result) {
                    (ScsiCommand::Reset, ScsiResult::Done) => 250,
                    (ScsiCommand::Mount { .. }, ScsiResult::Done) => 300,
                    _ => 1,
                };
                lab.after(
                    millis(takes),
                    (node, QuorumLabEvent::Scsi { generation: current, ticket, result }),
                );
            }
            (what, Some(until)) => lab.at(until, (node, what)),
            (
                QuorumLabEvent::Scsi { generation: life, .. } | QuorumLabEvent::File { life, .. },
                _,
            ) if life != current => {}
            (QuorumLabEvent::Scsi { ticket, result, .. }, _) => {
                lab.act(node, |it, step| match ticket.part {
                    Part::Disks => it.disks.scsi(ticket, result, step),
                    _ => it.quorum.scsi(ticket, result, &mut it.disks, step),
                })
            }
            (QuorumLabEvent::File { ticket, result, .. }, _) => {
                lab.act(node, |it, step| it.quorum.file(ticket, result, &it.database, step));
            }
            (QuorumLabEvent::Rpc { from, body }, _) => {
                lab.act(node, |it, step| it.quorum.rpc(from, &body, step));
            }
            (QuorumLabEvent::Deadline, _) => lab.act(node, |it, step| {
                it.armed = None;
                it.disks.on_deadline(step);
                it.quorum.on_deadline(&it.database, &mut it.disks, step);
            }),
        }
    }
}

impl QuorumLab {
    pub(crate) fn new(config: ClusterConfig, rng: RngStream) -> QuorumLab {
        let database = Database::initial(&config);
        let node = |_| Node {
            clusdb: Some(database.save()),
            database: database.clone(),
            ..Node::default()
        };
        let nodes = config.nodes.iter().map(node).collect();
        let mut lab =
            Lab::with_harness(QuorumHarness { nodes, storage: Storage::default() }, config, 0);
        lab.chance = rng;
        lab
    }

    /// Starts the service on a node.
    pub(crate) fn boot(&mut self, node: usize, switches: StartSwitches) {
        let it = &mut self.harness.nodes[node];
        it.up = true;
        it.generation += 1;
        it.formed = false;
        it.disks = DiskDriver::default();
        it.quorum = Quorum::default();
        it.quorum.start(switches);
        it.notices.clear();
        it.armed = None;
        it.paused_until = None;
        let loaded = it.clusdb.as_deref().map(Database::load);
        it.database = loaded.and_then(Result::ok).unwrap_or_default();
        self.log.retain(|(_, by, _)| usize::from(by.0) != node + 1);
    }

    /// Cuts the power to a node. Its reservations remain.
    pub(crate) fn crash(&mut self, node: usize) {
        let it = &mut self.harness.nodes[node];
        it.up = false;
        it.generation += 1;
        self.storage.node_gone(node);
    }

    /// Cuts the power to all nodes and disks, which clears the reservations.
    pub(crate) fn blackout(&mut self) {
        (0..self.nodes.len()).for_each(|node| self.crash(node));
        self.storage.reserved.clear();
        self.queue.clear();
        self.storage.cut = None;
    }

    pub(crate) fn pause(&mut self, node: usize, span: SimDuration) {
        self.nodes[node].paused_until = Some(self.now + span);
        self.nodes[node].armed = None;
        self.at(self.now + span, (node, QuorumLabEvent::Deadline));
    }

    pub(crate) fn is_paused(&self, node: usize) -> bool {
        self.nodes[node].paused_until.is_some_and(|until| until > self.now)
    }

    /// Runs `act` on a node if it is up.
    pub(crate) fn act(
        &mut self,
        node: usize,
        act: impl FnOnce(&mut Node, &mut ClusterContext<'_>),
    ) {
        if !self.nodes[node].up {
            return;
        }
        let (me, mut sent) = (NodeId(node as u8 + 1), Vec::new());
        let (out, _) = self.turn(me, |around, step| {
            let it = &mut around.nodes[node];
            act(it, step);
            while let Some(notice) = step.notices.pop_front() {
                if let Notice::Rpc { to, body, .. } = notice {
                    sent.push((usize::from(to.0) - 1, QuorumLabEvent::Rpc { from: me, body }));
                    continue;
                }
                it.notices.push((step.now.time, notice.clone()));
                it.up &= !matches!(notice, Notice::Halt(_));
                it.on_notice(notice, step);
            }
            if !it.up {
                it.disks.halt(step);
                it.generation += 1;
                around.storage.mounted.retain(|_, owner| *owner != node);
            }
        });
        sent.into_iter().for_each(|message| self.after(millis(1), message));
        for item in out.items {
            match item {
                ClusterOutput::Scsi { ticket, disk, command } => {
                    let delay = SimDuration::from_micros(self.chance.between(200, 3000));
                    self.after(delay, (node, QuorumLabEvent::Command { ticket, disk, command }));
                }
                ClusterOutput::File { ticket, place, path, operation } => {
                    let writes = self.storage.writes;
                    let result = self.storage.operate(node, place, &path, &operation);
                    if self.storage.writes > writes && matches!(self.storage.cut, Some((0, _))) {
                        self.blackout();
                    }
                    if !self.nodes[node].up {
                        break;
                    }
                    let life = self.nodes[node].generation;
                    self.after(millis(2), (node, QuorumLabEvent::File { life, ticket, result }));
                }
                _ => {}
            }
        }
        self.arm(node);
    }

    fn arm(&mut self, node: usize) {
        let it = &mut self.harness.nodes[node];
        let next = [it.disks.next_deadline(), it.quorum.next_deadline()];
        let next = next.into_iter().flatten().min();
        if let Some(at) = next
            && it.armed.is_none_or(|armed| armed > at || armed < self.now)
        {
            it.armed = Some(at);
            self.at(at.max(self.now), (node, QuorumLabEvent::Deadline));
        }
    }

    /// Runs until a node raises a matching notice, and returns `true` if it did so within `span`.
    pub(crate) fn wait(
        &mut self,
        node: usize,
        span: SimDuration,
        what: impl Fn(&Notice) -> bool,
    ) -> Option<Notice> {
        let until = self.now + span;
        loop {
            let it = &mut self.harness.nodes[node];
            if let Some(found) = it.notices.iter().position(|(_, n)| what(n)) {
                return Some(it.notices.remove(found).1);
            }
            if !self.step(until) {
                return None;
            }
        }
    }

    /// Boots a node, arbitrates and forms a cluster. Returns the error code if forming fails.
    pub(crate) fn form(&mut self, node: usize, switches: StartSwitches) -> Result<(), u32> {
        self.boot(node, switches);
        let members = NodeSet::only(NodeId(node as u8 + 1));
        self.act(node, |it, step| it.quorum.arbitrate((members, 0), &mut it.disks, step));
        let span = SimDuration::from_secs(40);
        match self.wait(node, span, |n| matches!(n, Notice::Arbitrated { .. })) {
            Some(Notice::Arbitrated { won: true }) => {}
            _ => return Err(0),
        }
        self.act(node, |it, step| it.quorum.form(&it.database, &mut it.disks, step));
        let ended =
            |n: &Notice| matches!(n, Notice::DatabaseReady { .. } | Notice::CannotForm { .. });
        match self.wait(node, span, ended) {
            Some(Notice::DatabaseReady { .. }) => Ok(()),
            Some(Notice::CannotForm { error }) => Err(error.0),
            _ => Err(1),
        }
    }

    /// Returns the number of bus resets so far.
    pub(crate) fn resets(&self) -> usize {
        self.storage.reset_log.len()
    }

    /// Returns the IDs of the events that a node has logged since it started.
    pub(crate) fn events(&self, node: usize) -> Vec<u16> {
        self.logged(node as u8 + 1).iter().map(|(_, event)| event.id()).collect()
    }
}

impl Node {
    fn on_notice(&mut self, notice: Notice, step: &mut ClusterContext<'_>) {
        match notice {
            Notice::TakeDisk { disk, skip_chkdsk, conditional_mount } => {
                self.disks.take(disk, skip_chkdsk, conditional_mount, step);
            }
            Notice::GiveDisk { disk, orderly }
                if self.quorum.prepare_release(disk, orderly, &self.database, step) =>
            {
                self.disks.give(disk, orderly, step);
            }
            Notice::GiveDisk { .. } => {}
            Notice::DiskOnline { disk, ok: true } => {
                self.quorum.disk_online(disk, &self.database, step);
            }
            Notice::DiskOnline { disk, ok: false } => self.quorum.disk_failed(disk, step),
            Notice::DatabaseReady { epoch, sequence, hive } if !self.formed => {
                self.database = Database::load(&hive).expect("a saved database");
                self.database.sequence = sequence;
                self.clusdb = Some(hive);
                (self.formed, self.epoch) = (true, epoch);
            }
            _ => {}
        }
    }
}
