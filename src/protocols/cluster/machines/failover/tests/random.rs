//! Randomized tests in which nodes die, stop and return, resources fail, administrators make
//! requests, and updates are refused.
//!
//! The harness checks the invariants at every instant. Once the faults have ended, every resource
//! that can be online must be online.

use super::harness::{ActualState, Node};
use super::setup::*;
use winstorm_base::{RngFactory, RngStream, SortedMap};
use winstorm_test_size::seeds;

const STEPS: usize = 60;

/// Generates a random cluster in which each group can run entirely on some node.
fn random_config(rng: &mut RngStream) -> ClusterConfig {
    let nodes = rng.between(2, 4) as u8;
    let profile = match rng.below(3) {
        0 => ClusterProfile::nt40(rng.between(3, 6) as u8),
        1 => ClusterProfile::w2k(rng.between(0, 4) as u8),
        _ => ClusterProfile::w2k3(rng.below(2) as u8),
    };
    let mut config = config(nodes, profile);
    config.name = format!("c{}", rng.below(10));
    config.groups.truncate(1);
    config.resources.truncate(2);
    for number in 1..=3u16 {
        let mut group = GroupConfig::new("g");
        let any = |rng: &mut RngStream| NodeId(rng.between(1, u64::from(nodes)) as u8);
        group.preferred_owners = (0..rng.below(3)).map(|_| any(rng)).collect();
        group.failback = match rng.below(3) {
            0 => Failback::Prevent,
            1 => Failback::Immediate,
            _ => Failback::Window { start: rng.below(24) as u8, end: rng.below(24) as u8 },
        };
        group.failover_threshold = (rng.below(3) > 0).then_some(rng.below(4) as u32);
        group.online_at_start = rng.below(5) > 0;
        config.groups.push(group);
        let first = config.resources.len() as u16;
        config.resources.push(disk(number, number));
        let home = any(rng);
        for place in 1..=rng.below(5) as u16 {
            let depends_on: Vec<u16> =
                (first..first + place).filter(|_| rng.below(2) == 0).collect();
            let mut resource = resource("r", number, &depends_on);
            if rng.below(4) == 0 {
                resource.possible_owners = vec![home, any(rng), any(rng)];
            }
            resource.restart_action = match rng.below(4) {
                0 => RestartAction::Restart,
                _ => RestartAction::AffectGroup,
            };
            resource.restart_threshold = Some(rng.below(4) as u32);
            resource.separate_monitor = rng.below(4) == 0;
            config.resources.push(resource);
        }
    }
    config
}

struct RandomRun {
    lab: FailoverLab,
    chance: RngStream,
    /// The requests made so far, keyed by request number. Each value holds the node that received
    /// the request and that node's incarnation number at the time.
    asked: SortedMap<u32, (NodeId, u32)>,
    step_counts: SortedMap<&'static str, usize>,
}

impl RandomRun {
    fn new(seed: u64) -> RandomRun {
        let mut rng = RngFactory::new(seed).stream("story");
        let config = random_config(&mut rng);
        let delay = rng.below(300);
        let lab = FailoverLab::with_delays(config, delay, seed);
        RandomRun { lab, chance: rng, asked: SortedMap::new(), step_counts: SortedMap::new() }
    }

    fn node(&mut self, up: bool) -> Option<NodeId> {
        let nodes = self.lab.nodes.iter().filter(|(_, node)| node.up == up);
        let nodes: Vec<NodeId> = nodes.map(|(&id, _)| id).collect();
        let at = self.chance.below(nodes.len() as u64) as usize;
        nodes.get(at).copied()
    }

    /// Picks a running resource, with its node.
    fn running(&mut self) -> Option<(NodeId, ResourceId)> {
        let all = self.lab.nodes.iter().flat_map(|(&id, node)| {
            let running = node.real.iter().filter(|(_, real)| **real == ActualState::Running);
            running.map(move |(&r, _)| (id, r))
        });
        let all: Vec<_> = all.filter(|(_, r)| r.0 > 1).collect();
        let at = self.chance.below(all.len() as u64) as usize;
        all.get(at).copied()
    }

    fn resource(&mut self) -> ResourceId {
        ResourceId(self.chance.below(self.lab.config.resources.len() as u64) as u16)
    }

    fn control(&mut self) -> Control {
        let group = GroupId(self.chance.below(self.lab.config.groups.len() as u64) as u16);
        let id = self.resource();
        let node = NodeId(self.chance.between(1, self.lab.nodes.len() as u64) as u8);
        match self.chance.below(12) {
            0 => Control::OnlineResource(id),
            1 => Control::OfflineResource(id),
            2 => Control::FailResource(id),
            3 => Control::OnlineGroup(group),
            4 => Control::OfflineGroup(group),
            5..=7 => Control::MoveGroup { group, to: Some(node) },
            8 => Control::MoveGroup { group, to: None },
            9 => Control::PauseNode(node),
            _ => Control::ResumeNode(node),
        }
    }

    fn step(&mut self) {
        let wait = match self.chance.below(4) {
            0 => self.chance.below(10),
            1 => self.chance.below(1000),
            2 => self.chance.below(8_000),
            _ => self.chance.below(60_000),
        };
        self.lab.run(millis(wait));
        let what = match self.chance.below(24) {
            0 | 1 => self.node(true).map(|node| self.lab.crash(node)).map(|()| "crash"),
            2..=5 => self.node(false).map(|node| self.lab.start(node)).map(|()| "start"),
            6 => {
                let shutting_down = self.chance.below(2) == 0;
                let node = self.node(true).filter(|node| self.lab.is_member(*node));
                node.map(|node| self.lab.stop(node, shutting_down)).map(|()| "stop")
            }
            7..=9 => self.running().map(|(node, id)| self.fail(node, id)),
            10 => {
                let id = self.resource();
                let times = self.chance.between(1, 6) as u32;
                self.lab.fail_online.insert(id, times);
                Some("fail online")
            }
            11 => {
                self.lab.refuse = self.chance.below(4) as u32;
                Some("refuse")
            }
            12 => {
                let id = self.resource();
                let takes = millis(self.chance.below(30_000));
                self.lab.offline_takes.insert(id, takes);
                Some("slow")
            }
            _ => self.node(true).map(|node| {
                let control = self.control();
                let life = self.lab.nodes[&node].incarnation;
                let request = self.lab.control(node, control);
                self.asked.insert(request, (node, life));
                "ask"
            }),
        };
        if let Some(what) = what {
            *self.step_counts.entry(what).or_insert(0) += 1;
        }
    }

    fn fail(&mut self, node: NodeId, id: ResourceId) -> &'static str {
        if let Some(disk) = self.lab.nodes[&node].failover.resources[&id].disk() {
            self.lab.act(node, |failover, _, cx| failover.disk_lost(disk, cx));
            return "disk lost";
        }
        let (event, name) = match self.chance.below(3) {
            0 => (ResourceEvent::Health { looks_alive: false, is_alive: false }, "ill"),
            1 => (ResourceEvent::MonitorDied, "monitor"),
            _ => (ResourceEvent::Failed, "failed"),
        };
        self.lab.event(node, id, event);
        name
    }

    /// Ends the faults: starts and resumes all nodes, and requests that everything go online.
    fn heal(&mut self) {
        self.lab.fail_online.clear();
        self.lab.offline_takes.clear();
        self.lab.refuse = 0;
        self.lab.run(SimDuration::from_mins(3));
        while let Some(node) = self.node(false) {
            self.lab.start(node);
            self.lab.run(secs(30));
        }
        let first = NodeId(1);
        for node in 1..=self.lab.nodes.len() as u8 {
            self.lab.control(first, Control::ResumeNode(NodeId(node)));
        }
        self.lab.run(SimDuration::from_hours(2));
        for group in 0..self.lab.config.groups.len() as u16 {
            self.lab.control(first, Control::OnlineGroup(GroupId(group)));
        }
        self.lab.run(SimDuration::from_hours(25));
    }

    fn check(&self) {
        let lab = &self.lab;
        for (&id, node) in &lab.nodes {
            assert!(node.up && lab.members.contains(id), "{id:?} is not there");
            assert!(node.failover.proposals.is_empty(), "{id:?}: {:?}", node.failover.proposals);
            assert!(node.failover.forwarded.is_empty(), "{id:?}: {:?}", node.failover.forwarded);
            assert_eq!(node.failover.next_deadline(), None, "{:?}", node.failover.timers);
        }
        let table = |node: &Node| -> Vec<_> {
            node.failover.groups.values().map(|g| (g.owner, g.generation, g.vacant)).collect()
        };
        let mut tables = lab.nodes.values().map(table);
        let first = tables.next();
        assert!(tables.all(|table| Some(table) == first), "tables of owners differ");
        for id in (0..lab.config.resources.len() as u16).map(ResourceId) {
            assert_eq!(lab.state(id), ResourceState::Online, "{id:?}");
        }
        for (request, (node, life)) in &self.asked {
            let lives = lab.nodes[node].incarnation == *life;
            assert!(!lives || lab.answers.contains_key(request), "request {request} to {node:?}");
        }
    }
}

/// Runs one seed, and returns how often each kind of step occurred.
fn run_seed(seed: u64) -> SortedMap<&'static str, usize> {
    let mut run = RandomRun::new(seed);
    (0..STEPS).for_each(|_| run.step());
    run.heal();
    run.check();
    run.step_counts
}

fn run_seeds(seeds: std::ops::Range<u64>) {
    let (mut totals, runs) = (SortedMap::new(), seeds.end as usize);
    for seed in seeds {
        let counted = std::panic::catch_unwind(|| run_seed(seed));
        let Ok(counted) = counted else { panic!("seed {seed}") };
        counted.into_iter().for_each(|(what, count)| *totals.entry(what).or_insert(0) += count);
    }
    let rarest = totals.iter().min_by_key(|(_, count)| **count);
    assert!(
        totals.len() == 11 && rarest.is_some_and(|(_, count)| *count > runs / 20),
        "{totals:?}"
    );
}

#[test]
fn whatever_happens_a_group_has_one_owner_and_comes_online_in_the_end() {
    run_seeds(seeds(640));
}

#[test]
#[ignore = "the same with thousands of seeds: minutes"]
fn invariants_hold_in_thousands_of_random_runs() {
    run_seeds(0..5000);
}
