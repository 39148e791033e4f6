//! Tests with several nodes, delayed messages, and nodes that die at any moment.
//!
//! Every update that one survivor has applied must reach all survivors in the same order, and no
//! acknowledged update may be lost.

use super::*;
use crate::machines::database::set_value;
use crate::machines::tests::lab::{Harness, Lab, cluster};
use crate::{ClusterProfile, DbChange, DbData, QuorumKind};
use winstorm_base::RngFactory;

type UpdateLab = Lab<Environment>;

#[derive(Default)]
struct Environment {
    nodes: Vec<GlobalUpdates>,
    alive: NodeSet,
    /// The messages in flight, in order, keyed by sender and receiver.
    wires: SortedMap<(NodeId, NodeId), VecDeque<Vec<u8>>>,
    /// The pending quorum log replies, by node.
    logging: Vec<VecDeque<u64>>,
    /// The updates that each node has applied.
    applied: Vec<Vec<(u64, Update)>>,
    /// The proposals that succeeded, by node.
    done: Vec<Vec<u32>>,
    refused: Vec<u32>,
    halted: bool,
    /// The membership changes that each node has yet to be notified of.
    pending_memberships: Vec<VecDeque<NodeSet>>,
}

impl Harness for Environment {
    type Event = std::convert::Infallible;

    /// Does nothing. This harness has no timed events, because its tests choose the next event at
    /// random without advancing time.
    fn handle_event(_: &mut UpdateLab, _: Self::Event) {}
}

impl UpdateLab {
    fn new(count: u8, profile: ClusterProfile, seed: u64) -> UpdateLab {
        let mut config = cluster(count, 0, 0, profile);
        config.quorum = QuorumKind::Local;
        let harness = Environment {
            nodes: (0..count).map(|_| GlobalUpdates::new(1)).collect(),
            alive: config.node_ids().collect(),

            logging: vec![VecDeque::new(); count.into()],
            applied: vec![Vec::new(); count.into()],
            done: vec![Vec::new(); count.into()],

            pending_memberships: vec![VecDeque::new(); count.into()],
            ..Environment::default()
        };
        let mut lab = Lab::with_harness(harness, config, seed);
        lab.act(NodeId(1), |gum, cx| gum.formed(0, cx));
        let all = lab.alive;
        let snapshot = lab.nodes[0].snapshot();
        for node in all.iter() {
            if node != NodeId(1) {
                lab.nodes[node.0 as usize - 1].load(all, &snapshot).expect("a snapshot");
            }
            lab.nodes[node.0 as usize - 1].members = all;
            lab.act(node, |gum, cx| gum.set_quorum_owner(Some(NodeId(1)), cx));
        }
        lab
    }

    fn act(&mut self, node: NodeId, act: impl FnOnce(&mut GlobalUpdates, &mut Context<'_>)) {
        let i = node.0 as usize - 1;
        let (_, notices) = self.turn(node, |harness, cx| act(&mut harness.nodes[i], cx));
        for notice in notices {
            match notice {
                Notice::Rpc { to, body, .. } => {
                    self.wires.entry((node, to)).or_default().push_back(body);
                }
                Notice::Apply { sequence, update } => self.applied[i].push((sequence, update)),
                Notice::WriteLog { sequence, update: Update::Database(changes) } => {
                    self.turn(node, |harness, cx| {
                        assert!(harness.nodes[i].validated(Ok(changes), cx).is_some())
                    });
                    self.logging[i].push_back(sequence);
                }
                Notice::Proposed { asker: Proposer::Control(number), result } => match result {
                    Ok(()) => self.done[i].push(number),
                    Err(error) => self.refused.push(error.0),
                },
                Notice::Repaired => {}
                Notice::Halt(_) => self.halted = true,
                other => panic!("{node:?} tells {other:?}"),
            }
        }
    }

    /// Performs one of the possible next events, chosen at random. Returns `false` if there is
    /// none.
    fn any_step(&mut self) -> bool {
        let mut choices: Vec<(u8, NodeId, NodeId)> = Vec::new();
        for (&(from, to), queue) in &self.wires {
            if !queue.is_empty() && self.alive.contains(to) {
                choices.push((0, from, to));
            }
        }
        for node in self.alive.iter() {
            let i = node.0 as usize - 1;
            if !self.logging[i].is_empty() {
                choices.push((1, node, node));
            }
            if !self.pending_memberships[i].is_empty() {
                choices.push((2, node, node));
            }
        }
        if choices.is_empty() {
            return false;
        }
        let (what, from, to) = choices[self.chance.below(choices.len() as u64) as usize];
        let i = to.0 as usize - 1;
        match what {
            0 => {
                let queue = self.wires.get_mut(&(from, to)).expect("a queue");
                let body = queue.pop_front().expect("a message");
                self.act(to, |gum, cx| gum.rpc(from, &body, cx));
            }
            1 => {
                let sequence = self.logging[i].pop_front().expect("a record");
                self.act(to, |gum, cx| gum.logged(sequence, Ok(()), cx));
            }
            _ => {
                let members = self.pending_memberships[i].pop_front().expect("members");
                // From now on the node receives nothing from the members that left.
                self.wires
                    .retain(|&(from, to), _| to != NodeId(i as u8 + 1) || members.contains(from));
                self.act(to, |gum, cx| {
                    // Each member set occurs only once, so its bits can serve as the epoch.
                    gum.members_changed(members, members.bits(), cx);
                    gum.set_quorum_owner(members.lowest(), cx);
                });
            }
        }
        true
    }

    /// Kills a node. Messages that it has sent may still arrive until the others learn of its
    /// death.
    fn kill(&mut self, node: NodeId) {
        self.alive.remove(node);
        // The node's last messages may never have been transmitted.
        for (_, queue) in self.harness.wires.range_mut((node, NodeId(0))..=(node, NodeId::MAX)) {
            let keeps = self.chance.below(queue.len() as u64 + 1) as usize;
            queue.truncate(keeps);
        }
        for other in self.alive.iter() {
            self.harness.pending_memberships[other.0 as usize - 1].push_back(self.harness.alive);
        }
    }

    fn propose(&mut self, node: NodeId, number: u32) {
        let update = match number % 3 {
            0 => Update::NodePaused { node, paused: number.is_multiple_of(2) },
            _ => Update::Database(
                [set_value("Test", &number.to_string(), DbData::Number(number))].into(),
            ),
        };
        self.act(node, |gum, cx| gum.propose(Proposer::Control(number), update, cx));
    }

    fn random_node(&mut self) -> NodeId {
        let at = self.chance.below(self.alive.len() as u64);
        self.alive.iter().nth(at as usize).expect("a node is alive")
    }

    /// Runs with random proposals and node deaths until nothing is left to do. The error describes
    /// a violated invariant.
    fn play(&mut self, proposals: u32, kills: u32) -> Result<(), String> {
        let (mut left, mut to_kill) = (proposals, kills);
        while self.any_step() || left > 0 {
            if left > 0 && self.chance.below(6) == 0 {
                left -= 1;
                let node = self.random_node();
                self.propose(node, left);
            }
            if to_kill > 0 && self.alive.len() > 1 && self.chance.below(40) == 0 {
                to_kill -= 1;
                let node = self.random_node();
                self.kill(node);
            }
        }
        while self.any_step() {}
        self.check_invariants()
    }

    fn check_invariants(&self) -> Result<(), String> {
        if self.halted {
            return Err("a node missed an update".into());
        }
        let first = self.alive.lowest().ok_or("no node is left")?;
        let want = &self.applied[first.0 as usize - 1];
        let numbers: Vec<u64> = want.iter().map(|(sequence, _)| *sequence).collect();
        if numbers != (1..=want.len() as u64).collect::<Vec<_>>() {
            return Err(format!("a gap in {numbers:?}"));
        }
        for node in self.alive.iter() {
            let i = node.0 as usize - 1;
            if &self.applied[i] != want {
                return Err(format!("{node:?} has another history than {first:?}"));
            }
            if !self.nodes[i].is_idle() {
                return Err(format!("{node:?} waits for ever"));
            }
        }
        for node in self.alive.iter() {
            for number in self.done[node.0 as usize - 1].iter().filter(|number| **number % 3 != 0) {
                let there = |update: &Update| {
                    matches!(update, Update::Database(changes) if matches!(&changes[0],
                        DbChange::SetValue { name, .. } if *name == number.to_string()))
                };
                match want.iter().filter(|(_, update)| there(update)).count() {
                    1 => {}
                    count => return Err(format!("update {number} was applied {count} times")),
                }
            }
        }
        Ok(())
    }
}

// cluster rule: database/order
#[test]
fn every_member_applies_the_same_in_the_same_order() {
    for seed in 0..200 {
        let mut lab = UpdateLab::new(4, ClusterProfile::w2k(4), seed);
        assert_eq!(lab.play(40, 0), Ok(()), "seed {seed}");
        assert_eq!(lab.done.iter().map(Vec::len).sum::<usize>(), 40, "seed {seed}");
    }
}

// cluster rule: database/sender-dies
#[test]
fn an_update_on_one_survivor_reaches_all_survivors() {
    for seed in 0..3000 {
        let nodes = 2 + (seed % 5) as u8;
        let mut lab = UpdateLab::new(nodes, ClusterProfile::w2k(4), seed);
        assert_eq!(lab.play(30, 1 + (seed % 3) as u32), Ok(()), "seed {seed}");
    }
}

// cluster rule: database/sender-dies
#[test]
fn without_locker_succession_histories_diverge() {
    let mut profile = ClusterProfile::w2k(4);
    profile.injected_bugs.no_locker_succession = true;
    let found =
        (0..3000).find(|&seed| UpdateLab::new(4, profile.clone(), seed).play(30, 2).is_err());
    assert!(found.is_some_and(|seed| seed < 500), "first found by seed {found:?}");
}

#[test]
fn a_log_that_is_full_refuses_the_change_everywhere() {
    let mut lab = UpdateLab::new(3, ClusterProfile::w2k(4), 1);
    lab.propose(NodeId(2), 1);
    while lab.logging[0].is_empty() {
        assert!(lab.any_step());
    }
    let sequence = lab.logging[0].pop_front().expect("a record");
    lab.act(NodeId(1), |gum, cx| gum.logged(sequence, Err(ClusterError(5033)), cx));
    while lab.any_step() {}
    assert_eq!((lab.refused.as_slice(), lab.applied.concat().len()), ([5033].as_slice(), 0));
}

// cluster rule: join/sequence
#[test]
fn a_join_fails_if_an_update_came_in_between() {
    let mut lab = UpdateLab::new(2, ClusterProfile::w2k(4), 1);
    lab.propose(NodeId(1), 3);
    let update = Update::NodeUp { node: NodeId(3), after: 0 };
    lab.act(NodeId(1), |gum, cx| gum.propose(Proposer::Control(99), update, cx));
    while lab.any_step() {}
    assert_eq!(lab.refused, [5083]);
}

#[test]
fn arbitrary_messages_are_ignored_or_obeyed_but_never_a_panic() {
    let mut rng = RngFactory::new(7).stream("bytes");
    for _ in 0..20_000 {
        let mut lab_bytes = vec![rng.below(11) as u8];
        lab_bytes.extend((0..rng.below(40)).map(|_| rng.below(6) as u8));
        let mut lab = UpdateLab::new(2, ClusterProfile::w2k(4), 1);
        let mut gum = GlobalUpdates::new(1);
        gum.members = lab.alive;
        lab.turn(NodeId(2), |_, cx| gum.rpc(NodeId(1), &lab_bytes, cx));
    }
}
