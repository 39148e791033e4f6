//! A test harness for the failover managers of a few nodes.
//!
//! The other parts of the service are simulated ideally, with the delays and failures that a test
//! requests. Invariants are checked after every step.

use crate::machines::context::{Context, Notice, Proposer};
use crate::machines::failover::Failover;
use crate::machines::tests::lab::{Harness, Lab, millis, secs};
use crate::*;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};

/// The actual state of a resource on a node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ActualState {
    Starting,
    Running,
    Stopping,
}

/// A call of a resource DLL.
pub(crate) struct Call {
    pub at: SimTime,
    pub node: NodeId,
    pub resource: ResourceId,
    pub call: ResourceCall,
}

#[derive(Debug)]
pub(crate) enum Event {
    Deadline,
    Commit { asker: Proposer, update: Update },
    Deliver { at: usize },
    Proposed { asker: Proposer, result: Result<(), ClusterError> },
    MembersChanged { left: NodeSet },
    Detected { dead: NodeId, life: u32 },
    Join,
    Rpc { from: NodeId, body: Vec<u8> },
    Resource { id: ResourceId, event: ResourceEvent },
    Restored(ResourceId),
    Saved(ResourceId),
    DiskOnline(DiskId),
    DiskOffline(DiskId),
}

#[derive(Default)]
pub(crate) struct Node {
    pub failover: Failover,
    pub database: Database,
    /// The incarnation of the service. Events for an older incarnation are stale.
    pub incarnation: u32,
    /// The value that `incarnation` had when the node last became a member of the cluster.
    joined: u32,
    pub up: bool,
    /// The number of entries of the global update order applied so far.
    pub applied: usize,
    pub real: SortedMap<ResourceId, ActualState>,
    pub owns: Vec<GroupId>,
    pub stopped: bool,
}

pub(super) type FailoverLab = Lab<Environment>;

#[derive(Default)]
pub(crate) struct Environment {
    pub nodes: SortedMap<NodeId, Node>,
    pub members: NodeSet,
    order: Vec<(NodeId, u32, Proposer, Update)>,
    /// The indices in `order` of the updates whose result has been reported to the proposer.
    answered: SortedSet<usize>,
    /// The upper bound of each delay in milliseconds, or zero for no delays.
    pub delay_ms: u64,
    /// The number of upcoming Online calls that fail, by resource.
    pub fail_online: SortedMap<ResourceId, u32>,
    /// The resources that never answer Online or Offline calls.
    pub silent: Vec<ResourceId>,
    /// The duration of the Offline call, by resource.
    pub offline_takes: SortedMap<ResourceId, SimDuration>,
    /// The number of upcoming proposals that fail.
    pub refuse: u32,
    pub answers: SortedMap<u32, Result<(), ClusterError>>,
    pub calls: Vec<Call>,
    /// Notices about keys and disks, in order, as short texts.
    pub notes: Vec<(NodeId, String)>,
    /// The node that holds each disk.
    pub disks: SortedMap<DiskId, NodeId>,
    pub updates: usize,
    requests: u32,
    /// The node that currently owns the quorum, if any.
    pub quorum_owner: Option<NodeId>,
}

impl Harness for Environment {
    type Event = (NodeId, u32, Event);

    fn handle_event(lab: &mut FailoverLab, (id, life, what): Self::Event) {
        lab.happen(id, life, what);
    }

    fn deadline(&self) -> Option<(SimTime, Self::Event)> {
        let up = self.nodes.iter().filter(|(_, node)| node.up);
        let (at, id) =
            up.filter_map(|(&id, node)| Some((node.failover.next_deadline()?, id))).min()?;
        Some((at, (id, self.nodes[&id].incarnation, Event::Deadline)))
    }
}

impl FailoverLab {
    /// Creates a cluster that the first node has formed and the others have joined, with all
    /// resources online.
    pub(crate) fn new(config: ClusterConfig) -> FailoverLab {
        FailoverLab::with_delays(config, 0, 1)
    }

    pub(crate) fn with_delays(config: ClusterConfig, delay_ms: u64, seed: u64) -> FailoverLab {
        let database = Database::initial(&config);
        let node = |id| (id, Node { database: database.clone(), ..Node::default() });
        let nodes = config.node_ids().map(node).collect();
        let harness = Environment { nodes, delay_ms, ..Environment::default() };
        let mut lab = Lab::with_harness(harness, config, seed);
        lab.run(secs(1));
        for id in lab.config.node_ids() {
            lab.start(id);
            lab.run(secs(20));
        }
        lab
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).unwrap()
    }

    /// Starts a node's service, which joins the existing cluster or forms a new one.
    pub(crate) fn start(&mut self, id: NodeId) {
        let node = self.node(id);
        assert!(!node.up, "{id:?} is up");
        node.up = true;
        node.stopped = false;
        node.incarnation += 1;
        node.failover = Failover::default();
        node.real.clear();
        if self.members.is_empty()
            && !self.nodes.values().any(|n| n.up && n.incarnation > 0 && n.applied > 0)
        {
            self.form(id);
        } else {
            self.later(id, Event::Join);
        }
    }

    fn form(&mut self, id: NodeId) {
        // The quorum holds the newest database.
        let newest = self.nodes.values().max_by_key(|node| node.applied).unwrap();
        let (database, applied) = (newest.database.clone(), self.order.len());
        let node = self.node(id);
        node.database = database;
        node.applied = applied;
        node.joined = node.incarnation;
        self.members = NodeSet::only(id);
        self.disks.insert(DiskId(0), id);
        self.act(id, |failover, database, cx| {
            failover.load(database, cx);
            failover.formed(cx);
        });
    }

    fn join(&mut self, id: NodeId) {
        // A join waits for any regroup in progress.
        let unsettled = self.members.iter().any(|m| {
            self.is_member(m) && !self.members.is_superset(self.nodes[&m].failover.members)
        });
        if self.members.is_empty() {
            return self.form(id);
        }
        let sponsor = self.members.iter().find(|&m| m != id && self.is_member(m));
        let Some(sponsor) = sponsor.filter(|_| !self.members.contains(id) && !unsettled) else {
            return self.later_by(id, secs(1), Event::Join);
        };
        while self.nodes[&sponsor].applied < self.order.len() {
            self.deliver(sponsor, self.nodes[&sponsor].applied);
        }
        if !self.is_member(sponsor) {
            // This was the last event that the node waited for before it stopped.
            return self.later_by(id, secs(1), Event::Join);
        }
        let snapshot = self.nodes[&sponsor].failover.snapshot();
        let database = self.nodes[&sponsor].database.clone();
        let applied = self.order.len();
        let node = self.node(id);
        node.database = database;
        node.applied = applied + 1;
        node.joined = node.incarnation;
        self.members.insert(id);
        let update = Update::NodeUp { node: id, after: applied as u64 };
        self.commit(sponsor, Proposer::SponsorOf(id), update);
        self.act(id, |failover, database, cx| {
            failover.load(database, cx);
            failover.joined(&snapshot, cx);
        });
    }

    /// Returns `true` if the node is up and has joined in its current incarnation.
    pub(crate) fn is_member(&self, id: NodeId) -> bool {
        let node = &self.nodes[&id];
        self.members.contains(id) && node.up && node.joined == node.incarnation
    }

    /// Cuts the node's power.
    pub(crate) fn crash(&mut self, id: NodeId) {
        assert!(self.nodes[&id].up);
        self.take_down(id, secs(5));
    }

    /// Ends the node's service. The other members notice after `detection`.
    fn take_down(&mut self, id: NodeId, detection: SimDuration) {
        let node = self.node(id);
        node.up = false;
        node.incarnation += 1;
        node.real.clear();
        node.owns.clear();
        node.failover = Failover::default();
        let life = node.incarnation;
        self.disks.retain(|_, holder| *holder != id);
        self.later_by(id, detection, Event::Detected { dead: id, life });
    }

    /// Asks the node's service to stop gracefully.
    pub(crate) fn stop(&mut self, id: NodeId, shutting_down: bool) {
        self.act(id, |failover, _, cx| failover.stop(shutting_down, cx));
    }

    /// Halts the node's service immediately. The disk driver gives up the disks.
    pub(crate) fn halt(&mut self, id: NodeId) {
        let config = self.config.clone();
        self.node(id).real.retain(|r, _| {
            config.resources.get(usize::from(r.0)).is_some_and(|r| r.name != "disk")
        });
        self.act(id, |failover, _, cx| failover.halt(cx));
        assert!(self.nodes[&id].real.is_empty());
    }

    fn detected(&mut self, dead: NodeId, life: u32) {
        // Ignore the detection if the node has already rejoined.
        if !self.members.contains(dead) || self.nodes[&dead].joined > life {
            return;
        }
        self.members.remove(dead);
        if self.quorum_owner.is_none_or(|owner| !self.members.contains(owner)) {
            self.quorum_owner = self.members.lowest();
        }
        self.notify_proposers();
        for id in self.members.iter() {
            if self.is_member(id) {
                self.later(id, Event::MembersChanged { left: NodeSet::only(dead) });
            }
        }
    }

    pub(crate) fn control(&mut self, at: NodeId, control: Control) -> u32 {
        self.requests += 1;
        let request = self.requests;
        self.act(at, |failover, _, cx| failover.control(request, &control, cx));
        request
    }

    /// Submits a request and waits for the answer.
    pub(crate) fn ask(&mut self, at: NodeId, control: Control) -> Result<(), u32> {
        let request = self.control(at, control);
        self.run(millis(20 + 10 * self.delay_ms));
        self.answers[&request].map_err(|error| error.0)
    }

    /// Submits a request that must succeed, and gives it a second to take effect.
    #[track_caller]
    pub(crate) fn perform(&mut self, at: NodeId, control: Control) {
        assert_eq!(self.ask(at, control), Ok(()));
        self.run(secs(1));
    }

    /// Returns the times of the calls of one kind to a resource, oldest first.
    pub(crate) fn times(&self, id: ResourceId, call: ResourceCall) -> Vec<SimTime> {
        self.calls.iter().filter(|c| c.resource == id && c.call == call).map(|c| c.at).collect()
    }

    pub(crate) fn event(&mut self, at: NodeId, id: ResourceId, event: ResourceEvent) {
        self.act(at, |failover, _, cx| failover.resource(id, event, cx));
    }

    pub(crate) fn propose(&mut self, at: NodeId, update: Update) {
        self.commit(at, Proposer::Control(0), update);
    }

    pub(crate) fn owner(&self, group: GroupId) -> Option<NodeId> {
        let mut owners =
            self.nodes.iter().filter(|(_, node)| node.up && node.owns.contains(&group));
        owners.next().map(|(&id, _)| id)
    }

    /// Returns the state of a resource, as seen by the node that owns the resource's group.
    pub(crate) fn state(&self, id: ResourceId) -> ResourceState {
        let group = self.config.resources[usize::from(id.0)].group;
        let Some(owner) = self.owner(group) else { return ResourceState::Offline };
        self.nodes[&owner].failover.resources[&id].state()
    }

    pub(crate) fn all_online(&self) -> bool {
        (0..self.config.resources.len() as u16)
            .all(|id| self.state(ResourceId(id)) == ResourceState::Online)
    }

    pub(crate) fn events(&self, id: u16) -> usize {
        self.log.iter().filter(|(.., event)| event.id() == id).count()
    }

    fn later(&mut self, id: NodeId, what: Event) {
        let delay = if self.delay_ms == 0 { 1 } else { self.chance.between(1, self.delay_ms) };
        self.later_by(id, millis(delay), what);
    }

    fn later_by(&mut self, id: NodeId, wait: SimDuration, what: Event) {
        self.after(wait, (id, self.nodes[&id].incarnation, what));
    }

    fn happen(&mut self, id: NodeId, life: u32, what: Event) {
        if let Event::Detected { dead, life } = what {
            return self.detected(dead, life);
        }
        if self.nodes[&id].incarnation != life || !self.nodes[&id].up {
            return;
        }
        match what {
            Event::Deadline => self.act(id, |failover, _, cx| failover.on_deadline(cx)),
            Event::Commit { asker, update } => self.commit(id, asker, update),
            Event::Deliver { at } => self.deliver(id, at),
            Event::Proposed { asker, result } => {
                if let Proposer::Failover(number) = asker {
                    self.act(id, |failover, _, cx| failover.proposed(number, result, cx));
                }
            }
            Event::MembersChanged { left } => {
                let quorum = self.quorum_owner;
                // Nodes that have joined in the meantime are added by their own update.
                let members = self.nodes[&id].failover.members.intersection(self.members);
                self.act(id, |failover, _, cx| failover.members_changed(members, left, quorum, cx));
            }
            Event::Join => self.join(id),
            Event::Rpc { from, body } => {
                if self.is_member(from) && self.is_member(id) {
                    self.act(id, |failover, _, cx| failover.rpc(from, &body, cx));
                }
            }
            Event::Resource { id: resource, event } => self.resource(id, resource, event),
            Event::Restored(resource) => {
                self.act(id, |failover, _, cx| failover.restored(resource, cx))
            }
            Event::Saved(resource) => self.act(id, |failover, _, cx| failover.saved(resource, cx)),
            Event::DiskOnline(disk) => self.disk_online(id, disk),
            Event::DiskOffline(disk) => {
                if self.disks.get(&disk) == Some(&id) {
                    self.disks.remove(&disk);
                }
                self.set_disk(id, disk, None);
                self.act(id, |failover, _, cx| failover.disk_offline(disk, cx));
            }
            Event::Detected { .. } => {}
        }
    }

    fn resource(&mut self, id: NodeId, resource: ResourceId, event: ResourceEvent) {
        let real = self.node(id);
        match (event, real.real.get(&resource)) {
            (ResourceEvent::Online, Some(ActualState::Starting)) => {
                real.real.insert(resource, ActualState::Running)
            }
            (ResourceEvent::Failed, Some(ActualState::Starting)) => None,
            (ResourceEvent::Offline, Some(ActualState::Stopping)) => real.real.remove(&resource),
            // The resource was terminated in the meantime.
            _ => return,
        };
        self.act(id, |failover, _, cx| failover.resource(resource, event, cx));
    }

    fn disk_online(&mut self, id: NodeId, disk: DiskId) {
        let fails = self.disk_resource(id, disk).is_some_and(|r| self.take_failure(r));
        let free = self.disks.get(&disk).is_none_or(|&holder| holder == id);
        let ok = free && !fails;
        if ok {
            self.disks.insert(disk, id);
        }
        self.set_disk(id, disk, ok.then_some(ActualState::Running));
        self.act(id, |failover, _, cx| failover.disk_online(disk, ok, cx));
    }

    fn disk_resource(&self, id: NodeId, disk: DiskId) -> Option<ResourceId> {
        let resources = &self.nodes[&id].failover.resources;
        resources.iter().find(|(_, r)| r.disk() == Some(disk)).map(|(&id, _)| id)
    }

    fn set_disk(&mut self, id: NodeId, disk: DiskId, real: Option<ActualState>) {
        let Some(resource) = self.disk_resource(id, disk) else { return };
        let node = self.node(id);
        match real {
            Some(real) => node.real.insert(resource, real),
            None => node.real.remove(&resource),
        };
    }

    fn take_failure(&mut self, id: ResourceId) -> bool {
        let Some(left) = self.fail_online.get_mut(&id).filter(|left| **left > 0) else {
            return false;
        };
        *left -= 1;
        true
    }

    fn commit(&mut self, node: NodeId, asker: Proposer, update: Update) {
        if !self.is_member(node) {
            return;
        }
        if self.refuse > 0 && matches!(asker, Proposer::Failover(_)) {
            self.refuse -= 1;
            let result = Err(ClusterError(5900));
            return self.later(node, Event::Proposed { asker, result });
        }
        let at = self.order.len();
        self.updates += 1;
        let life = self.nodes[&node].incarnation;
        self.order.push((node, life, asker, update));
        for id in self.members.iter() {
            if self.is_member(id) {
                self.later(id, Event::Deliver { at });
            }
        }
    }

    fn deliver(&mut self, id: NodeId, at: usize) {
        while self.nodes[&id].applied <= at {
            let next = self.nodes[&id].applied;
            let update = self.order[next].3.clone();
            self.node(id).applied += 1;
            match &update {
                Update::Database(changes) => {
                    let result = self.node(id).database.apply(changes);
                    assert_eq!(result, Ok(()), "{changes:?}");
                    self.act(id, |failover, database, cx| failover.load(database, cx));
                }
                // The joining node applied this update when it joined. A node that has left again
                // is not a member.
                Update::NodeUp { node, .. } if *node != id && self.is_member(*node) => {
                    let node = *node;
                    self.act(id, |failover, _, cx| failover.node_up(node, cx));
                }
                _ => {}
            }
            self.act(id, |failover, _, cx| failover.apply(&update, cx));
            self.notify_proposers();
        }
    }

    /// Answers proposals that every member has applied.
    fn notify_proposers(&mut self) {
        for at in 0..self.order.len() {
            let everywhere =
                self.members.iter().all(|m| self.nodes[&m].applied > at || !self.is_member(m));
            if self.answered.contains(&at) || !everywhere {
                continue;
            }
            self.answered.insert(at);
            let (node, life, asker, _) = self.order[at];
            if self.nodes[&node].incarnation == life && self.nodes[&node].up {
                self.later(node, Event::Proposed { asker, result: Ok(()) });
            }
        }
    }

    /// Runs `act` on a node's failover manager and simulates the outputs and notices that result.
    pub(crate) fn act(
        &mut self,
        id: NodeId,
        act: impl FnOnce(&mut Failover, &Database, &mut Context<'_>),
    ) {
        let (out, notices) = self.turn(id, |harness, cx| {
            let node = harness.nodes.get_mut(&id).unwrap();
            act(&mut node.failover, &node.database, cx);
        });
        for item in out.items {
            self.output(id, item);
        }
        for notice in notices {
            self.notice(id, notice);
        }
        self.check_invariants();
    }

    fn output(&mut self, id: NodeId, output: ClusterOutput) {
        match output {
            ClusterOutput::Resource { resource, call } => self.call(id, resource, call),
            ClusterOutput::Answer { request, result } => {
                assert!(self.answers.insert(request, result).is_none(), "answered twice");
            }
            ClusterOutput::Observe(ClusterObservation::GroupTaken(group)) => {
                let owns = &mut self.node(id).owns;
                assert!(!owns.contains(&group), "{group:?} taken twice by {id:?}");
                owns.push(group);
            }
            ClusterOutput::Observe(ClusterObservation::GroupGiven(group)) => {
                let owns = &mut self.node(id).owns;
                assert!(owns.contains(&group), "{group:?} given by {id:?} that has it not");
                owns.retain(|&owned| owned != group);
            }
            _ => {}
        }
    }

    fn call(&mut self, id: NodeId, resource: ResourceId, call: ResourceCall) {
        self.harness.calls.push(Call { at: self.now, node: id, resource, call });
        let real = self.nodes[&id].real.get(&resource).copied();
        match call {
            ResourceCall::Online => {
                self.check_start(id, resource);
                assert_eq!(real, None, "{resource:?} is started twice on {id:?}");
                self.node(id).real.insert(resource, ActualState::Starting);
                if !self.silent.contains(&resource) {
                    let fails = self.take_failure(resource);
                    let event = if fails { ResourceEvent::Failed } else { ResourceEvent::Online };
                    self.later(id, Event::Resource { id: resource, event });
                }
            }
            ResourceCall::Offline => {
                self.check_stop(id, resource);
                assert_eq!(real, Some(ActualState::Running), "{resource:?} does not run");
                self.node(id).real.insert(resource, ActualState::Stopping);
                let event = Event::Resource { id: resource, event: ResourceEvent::Offline };
                match self.offline_takes.get(&resource).copied() {
                    _ if self.silent.contains(&resource) => {}
                    Some(time) => self.later_by(id, time, event),
                    None => self.later(id, event),
                }
            }
            ResourceCall::Terminate => {
                self.node(id).real.remove(&resource);
            }
        }
    }

    fn notice(&mut self, id: NodeId, notice: Notice) {
        match notice {
            Notice::Rpc { to, body, .. } => {
                if self.nodes[&to].up {
                    self.later(to, Event::Rpc { from: id, body });
                }
            }
            Notice::Propose { asker, update } => self.later(id, Event::Commit { asker, update }),
            Notice::RestoreKeys { resource } => {
                self.note(id, format!("restore {}", resource.0));
                self.later(id, Event::Restored(resource));
            }
            Notice::WatchKeys { resource } => self.note(id, format!("watch {}", resource.0)),
            Notice::SaveKeys { resource, save } => {
                self.note(id, format!("{} {}", if save { "save" } else { "drop" }, resource.0));
                self.later(id, Event::Saved(resource));
            }
            Notice::TakeDisk { disk, .. } => {
                if let Some(resource) = self.disk_resource(id, disk) {
                    self.check_start(id, resource);
                }
                self.set_disk(id, disk, Some(ActualState::Starting));
                self.later(id, Event::DiskOnline(disk));
            }
            Notice::GiveDisk { disk, orderly } => {
                self.note(id, format!("give {} {orderly}", disk.0));
                if let Some(resource) = self.disk_resource(id, disk).filter(|_| orderly) {
                    self.check_stop(id, resource);
                }
                if !orderly {
                    self.set_disk(id, disk, None);
                }
                self.later(id, Event::DiskOffline(disk));
            }
            Notice::AllOffline => self.all_offline(id),
            Notice::GroupMoved { group, to } => {
                if self.nodes[&id].failover.groups[&group].holds_quorum {
                    self.quorum_owner = Some(to);
                }
            }
            other => panic!("{other:?} from the failover manager"),
        }
    }

    fn all_offline(&mut self, id: NodeId) {
        let node = self.node(id);
        assert!(node.owns.is_empty() && !node.stopped);
        node.stopped = true;
        assert!(
            self.nodes[&id]
                .real
                .keys()
                .all(|r| self.config.resources[usize::from(r.0)].name == "disk")
        );
        self.halt(id);
        self.take_down(id, millis(1));
    }

    fn note(&mut self, id: NodeId, text: String) {
        self.notes.push((id, text));
    }

    fn check_start(&self, id: NodeId, resource: ResourceId) {
        for on in &self.nodes[&id].failover.resources[&resource].config.depends_on {
            let state = self.nodes[&id].real.get(on);
            assert_eq!(state, Some(&ActualState::Running), "{resource:?} without {on:?}");
        }
    }

    fn check_stop(&self, id: NodeId, resource: ResourceId) {
        for (other, known) in &self.nodes[&id].failover.resources {
            if known.config.depends_on.contains(&resource) {
                assert_eq!(self.nodes[&id].real.get(other), None, "{other:?} needs {resource:?}");
            }
        }
    }

    /// Checks the invariants that must hold at every instant.
    fn check_invariants(&self) {
        let up = || self.nodes.iter().filter(|(_, node)| node.up);
        for (group, _) in (0..).zip(&self.config.groups) {
            let owners: Vec<NodeId> =
                up().filter(|(_, n)| n.owns.contains(&GroupId(group))).map(|(&id, _)| id).collect();
            assert!(owners.len() <= 1, "group {group} has the owners {owners:?}");
            for (&id, node) in up() {
                let runs = node.real.keys().find(|r| {
                    self.config.resources.get(usize::from(r.0)).is_some_and(|r| r.group.0 == group)
                });
                let owned = owners.first() == Some(&id);
                assert!(runs.is_none() || owned, "{id:?} runs {runs:?} but does not own {group}");
            }
        }
    }
}
