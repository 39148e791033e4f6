//! Test harness for the quorum: nodes on a bus, with disks and files that can be torn, full or
//! damaged. The test controls time.
//!
//! Only each node's disk driver and quorum component are real. The test stands in for membership,
//! failover and global updates.

use crate::ShareHost;
use crate::machines::context::{Context, Notice};
use crate::machines::disks::DiskDriver;
use crate::machines::quorum::Quorum;
use crate::machines::tests::devices::Storage;
pub(crate) use crate::machines::tests::devices::Tear;
use crate::machines::tests::lab::{Harness, Lab, cluster, disk};
pub(crate) use crate::machines::tests::lab::{millis, secs};
use crate::*;
use winstorm_base::{RngFactory, RngStream, SimDuration, SimTime};

pub(super) const QUORUM_DISK: DiskId = DiskId(0);
pub(crate) const DATA_DISK: DiskId = DiskId(1);

/// The switches of a normal start.
pub(super) const SWITCHES: StartSwitches = StartSwitches {
    prevent_quorum: false,
    clear_quarantine: false,
    fix_quorum: false,
    no_quorum_logging: false,
    reset_quorum_log: false,
    force_quorum: None,
    account: 0,
};

pub(super) fn stream(seed: u64, name: &str) -> RngStream {
    RngFactory::new(seed).stream(name)
}

/// Returns the ID of the node with the index `node`.
pub(super) fn id(node: usize) -> NodeId {
    NodeId(node as u8 + 1)
}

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
pub(crate) enum Event {
    /// A command reaches the bus.
    Command {
        ticket: Ticket,
        disk: DiskId,
        command: ScsiCommand,
    },
    /// A command's result reaches the node.
    Scsi {
        life: u32,
        ticket: Ticket,
        result: ScsiResult,
    },
    File {
        life: u32,
        ticket: Ticket,
        result: FileResult,
    },
    Share {
        life: u32,
        from: NodeId,
        response: wire::ShareResponse,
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
    pub(super) quorum: Quorum,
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
    type Event = (usize, Event);

    fn handle_event(lab: &mut QuorumLab, (node, what): Self::Event) {
        let current = lab.nodes[node].generation;
        let paused = lab.nodes[node].paused_until.filter(|until| *until > lab.now);
        match (what, paused) {
            (Event::Command { ticket, disk, command }, _) => {
                let result = lab.storage.command(node, disk, command);
                let takes = match (command, result) {
                    (ScsiCommand::Reset, ScsiResult::Done) => 250,
                    (ScsiCommand::Mount { .. }, ScsiResult::Done) => 300,
                    _ => 1,
                };
                lab.after(millis(takes), (node, Event::Scsi { life: current, ticket, result }));
            }
            (what, Some(until)) => lab.at(until, (node, what)),
            (
                Event::Scsi { life, .. } | Event::File { life, .. } | Event::Share { life, .. },
                _,
            ) if life != current => {}
            (Event::Scsi { ticket, result, .. }, _) => {
                lab.act(node, |machine, cx| match ticket.part {
                    Part::Disks => machine.disks.scsi(ticket, result, cx),
                    _ => machine.quorum.scsi(ticket, result, &mut machine.disks, cx),
                })
            }
            (Event::File { ticket, result, .. }, _) => {
                lab.act(node, |machine, cx| {
                    machine.quorum.file(ticket, result, &machine.database, cx)
                });
            }
            (Event::Share { from, response, .. }, _) => {
                lab.act(node, |own, cx| own.quorum.share(from, response, &own.database, cx))
            }
            (Event::Rpc { from, body }, _) => {
                lab.act(node, |machine, cx| machine.quorum.rpc(from, &body, cx));
            }
            (Event::Deadline, _) => lab.act(node, |machine, cx| {
                machine.armed = None;
                machine.disks.on_deadline(cx);
                machine.quorum.on_deadline(&machine.database, &mut machine.disks, cx);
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
        let machine = &mut self.harness.nodes[node];
        machine.up = true;
        machine.generation += 1;
        machine.formed = false;
        machine.disks = DiskDriver::default();
        machine.quorum = Quorum::default();
        machine.quorum.start(switches);
        machine.notices.clear();
        machine.armed = None;
        machine.paused_until = None;
        let loaded = machine.clusdb.as_deref().map(Database::load);
        machine.database = loaded.and_then(Result::ok).unwrap_or_default();
        self.log.retain(|(_, by, _)| usize::from(by.0) != node + 1);
    }

    /// Cuts the power to a node. Its reservations remain.
    pub(crate) fn crash(&mut self, node: usize) {
        let machine = &mut self.harness.nodes[node];
        machine.up = false;
        machine.generation += 1;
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
        self.at(self.now + span, (node, Event::Deadline));
    }

    pub(crate) fn is_paused(&self, node: usize) -> bool {
        self.nodes[node].paused_until.is_some_and(|until| until > self.now)
    }

    /// Runs `act` on a node if it is up.
    pub(crate) fn act(&mut self, node: usize, act: impl FnOnce(&mut Node, &mut Context<'_>)) {
        if !self.nodes[node].up {
            return;
        }
        let (me, mut sent) = (id(node), Vec::new());
        let (out, _) = self.turn(me, |harness, cx| {
            let machine = &mut harness.nodes[node];
            act(machine, cx);
            while let Some(notice) = cx.notices.pop_front() {
                if let Notice::Rpc { to, body, .. } = notice {
                    sent.push((usize::from(to.0) - 1, Event::Rpc { from: me, body }));
                    continue;
                }
                machine.notices.push((cx.now.time, notice.clone()));
                machine.up &= !matches!(notice, Notice::Halt(_));
                machine.on_notice(notice, cx);
            }
            if !machine.up {
                machine.disks.halt(cx);
                machine.generation += 1;
                harness.storage.mounted.retain(|_, owner| *owner != node);
            }
        });
        sent.into_iter().for_each(|message| self.after(millis(1), message));
        for item in out.items {
            match item {
                ClusterOutput::Scsi { ticket, disk, command } => {
                    let delay = SimDuration::from_micros(self.chance.between(200, 3000));
                    self.after(delay, (node, Event::Command { ticket, disk, command }));
                }
                ClusterOutput::Share { host: ShareHost::Node(from), request } => {
                    let response = self.storage.share(node, usize::from(from.0) - 1, *request);
                    if matches!(self.storage.cut, Some((0, _))) {
                        return self.blackout();
                    }
                    let life = self.nodes[node].generation;
                    self.after(millis(2), (node, Event::Share { life, from, response }));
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
                    self.after(millis(2), (node, Event::File { life, ticket, result }));
                }
                _ => {}
            }
        }
        self.arm(node);
    }

    fn arm(&mut self, node: usize) {
        let machine = &mut self.harness.nodes[node];
        let next = [machine.disks.next_deadline(), machine.quorum.next_deadline()];
        let next = next.into_iter().flatten().min();
        if let Some(at) = next
            && machine.armed.is_none_or(|armed| armed > at || armed < self.now)
        {
            machine.armed = Some(at);
            self.at(at.max(self.now), (node, Event::Deadline));
        }
    }

    /// Makes a node arbitrate as if it were alone in its partition.
    pub(crate) fn arbitrate(&mut self, node: usize) {
        let alone = NodeSet::only(id(node));
        self.act(node, |machine, cx| machine.quorum.arbitrate(alone, 0, &mut machine.disks, cx));
    }

    /// Returns `true` if the node wins its arbitration within `limit`.
    pub(crate) fn wins(&mut self, node: usize, limit: SimDuration) -> bool {
        let decided = self.wait(node, limit, |n| matches!(n, Notice::Arbitrated { .. }));
        decided == Some(Notice::Arbitrated { won: true })
    }

    pub(crate) fn take(&mut self, node: usize, disk: DiskId) {
        self.act(node, |machine, cx| machine.disks.take(disk, false, true, cx));
    }

    pub(crate) fn give(&mut self, node: usize, disk: DiskId) {
        self.act(node, |_, cx| cx.notice(Notice::GiveDisk { disk, orderly: true }));
    }

    pub(crate) fn log_change(&mut self, node: usize, sequence: u64, changes: &[DbChange]) {
        self.act(node, |machine, cx| {
            machine.quorum.log(sequence, changes.into(), &machine.database, cx)
        });
    }

    /// Runs until a node raises a matching notice, and removes and returns that notice. Returns
    /// `None` if none is raised within `span`.
    pub(crate) fn wait(
        &mut self,
        node: usize,
        span: SimDuration,
        what: impl Fn(&Notice) -> bool,
    ) -> Option<Notice> {
        let until = self.now + span;
        loop {
            let machine = &mut self.harness.nodes[node];
            if let Some(found) = machine.notices.iter().position(|(_, n)| what(n)) {
                return Some(machine.notices.remove(found).1);
            }
            if !self.step(until) {
                return None;
            }
        }
    }

    /// Boots a node, arbitrates and forms a cluster. Returns the error code if forming fails.
    pub(crate) fn form(&mut self, node: usize, switches: StartSwitches) -> Result<(), u32> {
        self.boot(node, switches);
        if self.config.quorum_disk().is_some() {
            self.arbitrate(node);
            if !self.wins(node, secs(40)) {
                return Err(0);
            }
        }
        self.act(node, |machine, cx| {
            machine.quorum.form(&machine.database, &mut machine.disks, cx)
        });
        let ended =
            |n: &Notice| matches!(n, Notice::DatabaseReady { .. } | Notice::CannotForm { .. });
        match self.wait(node, secs(40), ended) {
            Some(Notice::DatabaseReady { .. }) => Ok(()),
            Some(Notice::CannotForm { error }) => Err(error.0),
            _ => Err(1),
        }
    }

    /// Returns the IDs of the events that a node has logged since it started.
    pub(crate) fn events(&self, node: usize) -> Vec<u16> {
        self.logged(node as u8 + 1).iter().map(|(_, event)| event.id()).collect()
    }
}

impl Node {
    fn on_notice(&mut self, notice: Notice, cx: &mut Context<'_>) {
        match notice {
            Notice::GiveDisk { disk, orderly }
                if self.quorum.prepare_release(disk, orderly, &self.database, cx) =>
            {
                self.disks.give(disk, orderly, cx);
            }

            Notice::DiskOnline { disk, ok: true } => {
                self.quorum.disk_online(disk, cx);
            }
            Notice::DiskOnline { disk, ok: false } => self.quorum.disk_failed(disk, cx),
            Notice::DatabaseReady { epoch, hive } if !self.formed => {
                self.database = Database::load(&hive.bytes()).expect("a saved database");
                assert_eq!(self.database, Database::from_snapshot(&hive));
                self.clusdb = Some(hive.bytes());
                (self.formed, self.epoch) = (true, epoch);
            }
            _ => {}
        }
    }
}
