//! Tests of recovery by the forming node after power cuts at every write and damage of every kind.

use super::harness::*;
use crate::machines::context::Notice;
use crate::machines::profile::BadLogPolicy;
use crate::machines::quorum::{journal, log};
use crate::machines::wire::errors;
use crate::{ClusterProfile, Database, DbChange, NodeId, NodeSet, ResourceId, StartSwitches};
use std::cell::Cell;
use winstorm_base::{RngStream, SimDuration};
use winstorm_registry::KeyPath;
use winstorm_test_size::sized;

/// A test cluster whose nodes have identical databases. The struct also tracks the expected
/// database states, so that tests can check what a node recovers.
pub(super) struct Cluster {
    pub lab: QuorumLab,
    members: NodeSet,
    /// The node that owns the quorum.
    pub owner: usize,
    /// The digest of the database, indexed by the number of changes applied.
    states: Vec<u64>,
    changes: u32,
    /// The number of database changes that the cluster must still have after any failure.
    pub must_survive: usize,
    /// The database states that were logged but never applied. Each entry holds the state's digest
    /// and the number of changes that preceded the state.
    in_doubt: Vec<(u64, usize)>,
    /// The update sequence number, which also advances for updates that do not change the database.
    sequence: u64,
    /// The membership epoch.
    epoch: u64,
}

impl Cluster {
    /// Returns a cluster that node 0 has formed alone.
    fn formed(nodes: u8, profile: ClusterProfile, seed: u64) -> Cluster {
        let mut cluster = Cluster::new(nodes, profile, stream(seed, "power"));
        assert_eq!(cluster.form(0, SWITCHES), Ok(()));
        cluster
    }

    pub(super) fn new(nodes: u8, profile: ClusterProfile, rng: RngStream) -> Cluster {
        let lab = QuorumLab::new(config(nodes, profile), rng);
        let states = vec![lab.nodes[0].database.digest()];
        Cluster {
            lab,
            members: NodeSet::EMPTY,
            owner: 0,
            states,
            changes: 0,
            must_survive: 0,
            in_doubt: Vec::new(),
            sequence: 0,
            epoch: 0,
        }
    }

    /// Makes a node form the cluster. The database it recovers must be one of the allowed states.
    pub(super) fn form(&mut self, node: usize, switches: StartSwitches) -> Result<(), u32> {
        self.lab.form(node, switches)?;
        self.members = NodeSet::only(id(node));
        self.owner = node;
        self.sequence = self.lab.nodes[node].database.sequence;
        self.epoch = self.lab.nodes[node].epoch;
        Ok(())
    }

    /// Returns the index of the latest model state that matches a node's database.
    pub(super) fn state(&self, node: usize) -> Option<usize> {
        let digest = self.lab.nodes[node].database.digest();
        let doubtful = self.in_doubt.iter().find(|(doubt, _)| *doubt == digest).map(|(_, at)| *at);
        self.states.iter().rposition(|state| *state == digest).or(doubtful)
    }

    pub(super) fn join(&mut self, node: usize) -> bool {
        self.lab.boot(node, SWITCHES);
        let database = self.lab.nodes[self.owner].database.clone();
        self.lab.nodes[node].clusdb = Some(database.save());
        self.lab.nodes[node].database = database;
        self.sequence += 1;
        self.change_members(self.members.union(NodeSet::only(id(node))))
    }

    /// Returns the current members.
    pub(super) fn up(&self) -> Vec<usize> {
        self.members.iter().map(|node| usize::from(node.0) - 1).collect()
    }

    /// Updates the test's history of database states after a node has formed the cluster again.
    /// `state` is the index of the state that the node recovered. All later states are discarded.
    pub(crate) fn continue_from(&mut self, state: usize) {
        let former = self.lab.nodes[self.owner].database.digest();
        self.states.truncate(state + 1);
        if self.states[state] != former {
            // An in-doubt change was recovered.
            self.states.push(former);
        }
        self.must_survive = self.states.len() - 1;
        self.in_doubt.clear();
    }

    fn change_members(&mut self, all: NodeSet) -> bool {
        self.epoch += u64::from(!all.is_superset(self.members));
        self.members = all;
        let (owner, epoch) = (id(self.owner), self.epoch);
        for node in self.up() {
            self.lab.nodes[node].database.sequence = self.sequence;
            self.lab.act(node, |machine, cx| {
                machine.quorum.set_owner(Some(owner), cx);
                machine.quorum.members_changed(all, epoch, &machine.database, cx);
            });
        }
        self.lab.run(millis(50));
        self.alive()
    }

    /// Crashes a node that is not the owner.
    pub(super) fn lose(&mut self, node: usize) -> bool {
        self.lab.crash(node);
        self.change_members(self.members.except(id(node)))
    }

    /// Crashes the owner and lets another node take over. If `logged` is set, the owner first logs
    /// a change that no other node has.
    pub(crate) fn lose_owner(&mut self, logged: bool) -> bool {
        if logged {
            let (owner, number) = (self.owner, self.changes + 1000);
            let sequence = self.sequence + 1;
            let mut next = self.lab.nodes[owner].database.clone();
            next.apply(&change(number, 30)).expect("it sets a value");
            self.in_doubt.push((next.digest(), self.states.len() - 1));
            self.lab.log_change(owner, sequence, &change(number, 30));
            self.lab.run(millis(50));
        }
        self.lab.crash(self.owner);
        self.take_over(self.members.except(id(self.owner)))
    }

    /// Simulates a takeover by the surviving nodes in `left`. The lowest-numbered survivor
    /// arbitrates for the quorum, and the survivors then become the new membership. Returns `true`
    /// on success.
    fn take_over(&mut self, left: NodeSet) -> bool {
        let Some(next) = left.lowest() else { return false };
        let next = usize::from(next.0) - 1;
        self.lab.act(next, |machine, cx| machine.quorum.arbitrate(left, 0, &mut machine.disks, cx));
        if !self.lab.wins(next, secs(30)) {
            return false;
        }
        self.owner = next;
        self.lab.run(secs(2));
        self.change_members(left)
    }

    /// Moves the quorum gracefully to `node`.
    pub(super) fn move_to(&mut self, node: usize) -> bool {
        let owner = self.owner;
        if owner == node {
            return true;
        }
        self.lab.give(owner, QUORUM_DISK);
        self.lab.run(secs(1));
        self.owner = node;
        let to = Some(id(node));
        for member in self.up() {
            self.lab.act(member, |machine, cx| machine.quorum.set_owner(to, cx));
        }
        self.lab.take(node, QUORUM_DISK);
        self.lab.run(secs(1));
        self.alive()
    }

    pub(super) fn alive(&self) -> bool {
        self.up().iter().all(|node| self.lab.nodes[*node].up)
    }

    /// Commits a database change, which is logged first and then applied by every member.
    pub(super) fn commit(&mut self, size: usize) -> Result<(), u32> {
        self.changes += 1;
        self.commit_these(&change(self.changes, size))
    }

    /// Commits `count` changes of `size` bytes each, and stops at the first error.
    pub(super) fn commit_many(&mut self, count: u32, size: usize) -> Result<(), u32> {
        (0..count).try_for_each(|_| self.commit(size))
    }

    fn commit_these(&mut self, changes: &[DbChange]) -> Result<(), u32> {
        self.sequence += 1;
        let sequence = self.sequence;
        let owner = self.owner;
        self.lab.log_change(owner, sequence, changes);
        let answered = |n: &Notice| matches!(n, Notice::Logged { .. });
        let logged = self.lab.wait(owner, secs(5), answered);
        let mut next = self.lab.nodes[owner].database.clone();
        next.apply(changes).expect("it sets a value");
        match logged {
            Some(Notice::Logged { result: Ok(()), .. }) => {}
            Some(Notice::Logged { result: Err(error), .. }) => return Err(error.0),
            _ => {
                // The change is in doubt: it may still be recovered.
                self.states.push(next.digest());
                return Err(0);
            }
        }
        self.states.push(next.digest());
        for node in self.up() {
            let machine = &mut self.lab.nodes[node];
            machine.database.apply(changes).expect("it sets a value");
            machine.database.sequence = sequence;
            machine.clusdb = Some(machine.database.save());
        }
        if self.members.len() < self.lab.nodes.len() {
            self.must_survive = self.states.len() - 1;
        }
        Ok(())
    }
}

/// Runs a workload that exercises every quorum operation. Ends early if power fails.
fn workload(cluster: &mut Cluster) -> Option<()> {
    cluster.commit_many(3, 20).ok()?;
    for node in 1..3 {
        cluster.join(node).then_some(())?;
    }
    cluster.commit(20).ok()?;
    cluster.lose(2).then_some(())?;
    // Fill the log, which holds only a few hundred bytes.
    cluster.commit_many(8, 100).ok()?;
    cluster.move_to(1).then_some(())?;
    cluster.commit(20).ok()?;
    cluster.lab.run(SimDuration::from_mins(11));
    cluster.alive().then_some(())?;
    cluster.commit(20).ok()?;
    cluster.lose_owner(true).then_some(())?;
    cluster.commit_many(3, 20).ok()?;
    cluster.join(1).then_some(())?;
    cluster.join(2).then_some(())?;
    cluster.commit(20).ok()?;
    cluster.lose(1).then_some(())?;
    cluster.commit(20).ok()
}

fn small_log(mut profile: ClusterProfile) -> ClusterProfile {
    profile.quorum_log_max = 800;
    if !profile.hive_checkpoint_interval.is_zero() {
        profile.hive_checkpoint_interval = SimDuration::from_mins(10);
    }
    profile
}

fn cut_everywhere(profile: &ClusterProfile, check: impl Fn(&mut Cluster, &str)) -> u32 {
    let mut whole = Cluster::formed(3, profile.clone(), 1);
    assert_eq!(workload(&mut whole), Some(()), "{:?}", whole.lab.events(whole.owner));
    let writes = whole.lab.storage.writes;
    for write in 1..=writes {
        for tear in [Tear::Nothing, Tear::Half, Tear::Whole] {
            let mut cluster = Cluster::new(3, profile.clone(), stream(1, "power"));
            cluster.lab.storage.cut = Some((write, tear));
            if cluster.form(0, SWITCHES).is_ok() {
                let _ = workload(&mut cluster);
            }
            if cluster.lab.storage.cut.is_some() {
                cluster.lab.blackout();
            }
            check(&mut cluster, &format!("write {write} of {writes}, {tear:?}"));
        }
    }
    writes
}

// cluster rule: log/node-down
#[test]
fn a_power_cut_at_any_write_loses_nothing_that_was_logged() {
    let (w2k, w2k3) = (ClusterProfile::w2k(4), ClusterProfile::w2k3(0));
    let all = [(&w2k, 0), (&w2k, 2), (&w2k3, 1), (&w2k3, 0), (&w2k3, 2), (&w2k, 1)];
    // A small test runs one of the cases.
    let mine = sized(&all[..], &all[..1]);
    for &(profile, former) in mine {
        let writes = cut_everywhere(&small_log(profile.clone()), |cluster, when| {
            let must = cluster.must_survive;
            assert_eq!(cluster.form(former, SWITCHES), Ok(()), "{when}");
            let state = cluster.state(former);
            let state = state.unwrap_or_else(|| panic!("a state that never was: {when}"));
            assert!(state >= must, "state {state} of {must}: {when}");
            // Cut the power again: the recovered state must be durable.
            cluster.lab.blackout();
            assert_eq!(cluster.form((former + 1) % 3, SWITCHES), Ok(()), "{when}");
            assert_eq!(cluster.state((former + 1) % 3), Some(state), "{when}");
        });
        assert!(writes > 30, "{writes}");
    }
}

/// NT 4.0 writes its files in place, so a power cut can corrupt them. The node then silently uses
/// its local copy, which is stale if the node was down. Before SP5, a torn checkpoint is loaded as
/// it is.
#[test]
fn a_power_cut_on_nt40_loses_what_the_articles_say() {
    let mut lost = [[0; 2]; 2];
    for (place, service_pack) in [4, 6].into_iter().enumerate() {
        let mut profile = small_log(ClusterProfile::nt40(service_pack));
        profile.full_log_drops_change = false;
        let [older, mixed] = [const { Cell::new(0) }; 2];
        let count = |of: &Cell<u32>| of.set(of.get() + 1);
        // Node 0 has every change locally; node 2 was down for some.
        for former in [0, 2] {
            cut_everywhere(&profile, |cluster, when| {
                let must = cluster.must_survive;
                let before = cluster.lab.nodes[former].clusdb.clone();
                match (cluster.form(former, SWITCHES), cluster.state(former)) {
                    (Ok(()), Some(state)) if state >= must => {}
                    (Ok(()), Some(state)) => {
                        count(&older);
                        let own = before.map(|bytes| Database::load(&bytes).map(|d| d.digest()));
                        let is_own = own.is_some_and(|own| own == Ok(cluster.states[state]));
                        assert!(former == 2 && is_own, "state {state} of {must}: {when}");
                    }
                    (Ok(()), None) => count(&mixed),
                    (Err(error), _) => assert!(service_pack < 5 && error == 1009, "{when}"),
                }
            });
        }
        lost[place] = [older.get(), mixed.get()].map(|times| usize::from(times > 0));
    }
    assert_eq!(lost, [[1, 1], [1, 0]], "older copies, and mixtures");
}

fn ten_changes(profile: ClusterProfile) -> Cluster {
    let mut cluster = Cluster::formed(2, profile, 7);
    cluster.commit_many(10, 20).expect("there is room");
    cluster.lab.blackout();
    cluster
}

/// Returns the paths of the hive checkpoints on the quorum disk, in order.
fn checkpoints(cluster: &Cluster) -> Vec<String> {
    let names = cluster.lab.storage.files.keys();
    names.filter(|name| log::checkpoint_number(name).is_some()).cloned().collect()
}

fn last_checkpoint(cluster: &Cluster) -> String {
    checkpoints(cluster).pop().expect("there is one")
}

// cluster rule: log/damaged
#[test]
fn a_missing_or_damaged_log_has_the_documented_end() {
    /// The version, the `reset_quorum_log` switch, the result of the start, and the event IDs.
    type Case = (ClusterProfile, bool, Result<(), u32>, &'static [u16]);
    let cases: [Case; 7] = [
        (ClusterProfile::nt40(3), false, Ok(()), &[]),
        (ClusterProfile::nt40(6), false, Ok(()), &[]),
        (ClusterProfile::w2k(2), false, Err(1067), &[1019, 1148]),
        (ClusterProfile::w2k(2), true, Ok(()), &[1019]),
        (ClusterProfile::w2k3(0), false, Ok(()), &[]),
        (ClusterProfile::w2k3(1), false, Ok(()), &[]),
        (ClusterProfile::w2k3(1), true, Ok(()), &[]),
    ];
    for (profile, reset, result, events) in cases {
        let what = format!("{:?} SP{} {reset}", profile.version, profile.service_pack);
        let rebuilds = profile.bad_log == BadLogPolicy::Rebuild;
        for damage in 0..3 {
            let mut cluster = ten_changes(profile.clone());
            let log = cluster.lab.storage.files.get_mut(&log::LOG.to_ascii_lowercase());
            let log = log.expect("there is a log");
            let mut events = events.to_vec();
            match damage {
                0 => drop(cluster.lab.storage.files.remove(&log::LOG.to_ascii_lowercase())),
                // Corrupt the middle, or the very beginning.
                1 => log[60] ^= 0x10,
                _ => log[2] ^= 0x10,
            }
            if damage > 0 && rebuilds {
                events = vec![1019];
            }
            let switches = StartSwitches { reset_quorum_log: reset, ..SWITCHES };
            assert_eq!(cluster.form(1, switches), result, "{what}, damage {damage}");
            assert_eq!(cluster.lab.events(1), events, "{what}, damage {damage}");
            if result.is_ok() {
                assert_eq!(cluster.state(1), Some(0), "the own copy of node 2 is old: {what}");
            }
        }
    }
}

// cluster rule: log/no-checkpoint
#[test]
fn a_missing_or_damaged_checkpoint_has_the_documented_end() {
    let cases: [(ClusterProfile, bool, Result<(), u32>); 6] = [
        (ClusterProfile::nt40(5), false, Ok(())),
        (ClusterProfile::w2k(2), false, Err(1067)),
        (ClusterProfile::w2k(2), true, Ok(())),
        (ClusterProfile::w2k3(0), false, Err(1067)),
        (ClusterProfile::w2k3(0), true, Ok(())),
        (ClusterProfile::w2k3(1), false, Ok(())),
    ];
    for (profile, reset, result) in cases {
        let what = format!("{:?} SP{} {reset}", profile.version, profile.service_pack);
        for damage in 0..2 {
            let mut cluster = ten_changes(profile.clone());
            let name = last_checkpoint(&cluster);
            if damage == 0 {
                cluster.lab.storage.files.remove(&name);
            } else {
                cluster.lab.storage.files.get_mut(&name).expect("it is there")[70] ^= 1;
            }
            let switches = StartSwitches { reset_quorum_log: reset, ..SWITCHES };
            assert_eq!(cluster.form(0, switches), result, "{what}, damage {damage}");
            let events = cluster.lab.events(0);
            assert!(events.contains(&if damage == 0 { 1015 } else { 1016 }), "{what}: {events:?}");
            assert_eq!(events.contains(&1148), result.is_err(), "{what}: {events:?}");
            if result.is_ok() {
                assert_eq!(cluster.state(0), Some(10), "the own copy of node 1 is new: {what}");
            }
        }
    }
}

/// Checks that a checkpoint is rejected if it does not match the log, as when the checkpoint was
/// restored from a backup (KB 257905).
// cluster rule: log/checksum
#[test]
fn a_checkpoint_of_another_time_is_found_out() {
    let form = |profile: ClusterProfile| {
        let mut cluster = ten_changes(profile);
        let name = last_checkpoint(&cluster);
        let mut other = Database::initial(&cluster.lab.config);
        other.sequence = 5;
        cluster.lab.storage.files.insert(name, other.save());
        cluster.form(1, SWITCHES)
    };
    assert_eq!(form(ClusterProfile::w2k(4)), Err(1067));
    assert_eq!(form(ClusterProfile::nt40(4)), Ok(()), "the checksum is not verified before SP5");
}

/// Checks that versions without a checksum load a damaged checkpoint. Loading it destroys the local
/// copy of the database, first on one node and then on the other (Q216064).
// cluster rule: log/checksum
#[test]
fn a_damaged_checkpoint_before_sp5_is_loaded_blindly() {
    let mut cluster = ten_changes(ClusterProfile::nt40(4));
    let name = last_checkpoint(&cluster);
    cluster.lab.storage.files.get_mut(&name).expect("it is there")[0] ^= 1;
    for node in 0..2 {
        assert_eq!(cluster.form(node, SWITCHES), Err(1009));
        assert!(cluster.lab.events(node).contains(&1057));
        let own =
            cluster.lab.storage.files.get(&format!("{node}:clusdb")).expect("it was overwritten");
        assert!(Database::load(own).is_err());
        cluster.lab.blackout();
    }
    // A checkpoint truncated in the middle loads with half of its contents.
    let mut cluster = ten_changes(ClusterProfile::nt40(4));
    let name = last_checkpoint(&cluster);
    let half = cluster.lab.storage.files[&name].len() / 2;
    cluster.lab.storage.files.get_mut(&name).expect("it is there").truncate(half);
    assert_eq!(cluster.form(0, SWITCHES), Ok(()));
    assert_eq!(cluster.state(0), None);
}

/// When all nodes die, changes made since the last checkpoint while every node was up are lost
/// (Q216064).
// cluster rule: log/all-up, log/timer
#[test]
fn the_log_wins_over_a_newer_copy() {
    let roll_back = |mut profile: ClusterProfile, hours: u64, wins: bool| {
        profile.log_always_wins = wins;
        let mut cluster = Cluster::formed(2, profile, 3);
        assert!(cluster.join(1));
        cluster.commit(20).expect("it is not logged");
        cluster.lab.run(SimDuration::from_hours(hours));
        cluster.commit(20).expect("it is not logged");
        cluster.lab.blackout();
        assert_eq!(cluster.form(0, SWITCHES), Ok(()));
        cluster.state(0)
    };
    assert_eq!(roll_back(ClusterProfile::nt40(4), 24, true), Some(0));
    assert_eq!(roll_back(ClusterProfile::nt40(5), 24, true), Some(1));
    assert_eq!(roll_back(ClusterProfile::w2k(4), 24, true), Some(1));
    assert_eq!(roll_back(ClusterProfile::w2k(4), 1, true), Some(0));
    assert_eq!(roll_back(ClusterProfile::w2k(4), 1, false), Some(2));
}

// cluster rule: log/tombstone
#[test]
fn a_tombstone_makes_the_log_invalid() {
    let mut cluster = ten_changes(ClusterProfile::w2k(4));
    cluster.lab.storage.files.insert(journal::TOMBSTONE.to_ascii_lowercase(), vec![1]);
    assert_eq!(cluster.form(1, SWITCHES), Ok(()));
    assert_eq!(cluster.state(1), Some(0));
}

/// Changes are lost if they are made while a start switch bypasses the quorum log. KB 258078
/// describes this as a "partition in time".
// cluster rule: log/switches
#[test]
fn start_switches_go_around_the_log() {
    for (fix_quorum, no_quorum_logging) in [(true, false), (false, true)] {
        let mut cluster = ten_changes(ClusterProfile::w2k(4));
        let switches = StartSwitches { fix_quorum, no_quorum_logging, ..SWITCHES };
        let before = cluster.lab.storage.files.clone();
        assert_eq!(cluster.form(1, switches), Ok(()));
        assert_eq!(cluster.state(1), Some(0), "node 2 knows nothing of the changes");
        assert_eq!(cluster.lab.storage.reserved.contains_key(&0), no_quorum_logging);
        cluster.commit(20).expect("it is not logged");
        assert_eq!(cluster.lab.storage.files, before, "nothing is written");
    }
}

/// With a small log and many changes, some changes are lost after a failover (Q225081, Q257897).
// cluster rule: log/small
#[test]
fn a_full_log_drops_changes_where_the_article_says_so() {
    let lost = |drops: bool| {
        let mut profile = small_log(ClusterProfile::nt40(6));
        profile.full_log_drops_change = drops;
        let mut cluster = Cluster::formed(2, profile, 3);
        cluster.commit_many(7, 100).expect("there is room");
        cluster.lab.blackout();
        assert_eq!(cluster.form(1, SWITCHES), Ok(()));
        cluster.state(1) != Some(7)
    };
    assert_eq!((lost(true), lost(false)), (true, false));
}

// cluster rule: log/full-disk
#[test]
fn a_full_disk_refuses_changes_and_stops_the_next_start() {
    let mut cluster = Cluster::formed(2, ClusterProfile::nt40(6), 3);
    cluster.commit(20).expect("there is room");
    let used: usize = cluster.lab.storage.files.values().map(Vec::len).sum();
    cluster.lab.storage.capacity = Some(used + 50);
    assert_eq!(cluster.commit(200), Err(5033));
    assert!(cluster.lab.events(0).contains(&1021) && cluster.lab.events(0).contains(&1080));
    assert!(cluster.alive(), "a refused change does not stop the service");
    cluster.lab.blackout();
    assert_eq!(cluster.form(0, SWITCHES), Err(112));
    let events = cluster.lab.events(0);
    for id in [1000, 1016, 1021, 1022, 1080] {
        assert!(events.contains(&id), "{events:?}");
    }
    // Free some space.
    cluster.lab.blackout();
    cluster.lab.storage.capacity = None;
    assert_eq!(cluster.form(0, SWITCHES), Ok(()));
    assert_eq!(cluster.state(0), Some(1));
}

// cluster rule: log/too-large
#[test]
fn a_change_larger_than_the_log_is_refused() {
    let profile = small_log(ClusterProfile::w2k(4));
    let mut cluster = Cluster::formed(2, profile, 3);
    assert_eq!(cluster.commit(900), Err(5030));
    assert_eq!(cluster.commit(715), Err(5031));
    assert_eq!(cluster.commit(100), Ok(()));
}

// cluster rule: log/shutdown
#[test]
fn a_checkpoint_at_shutdown_is_torn_where_the_article_says_so() {
    let stop = |profile: ClusterProfile| {
        let mut cluster = ten_changes(profile);
        assert_eq!(cluster.form(0, SWITCHES), Ok(()));
        cluster.lab.nodes[0].quorum.set_registry_fails(true);
        cluster.lab.act(0, |machine, cx| machine.quorum.close(&machine.database, cx));
        let closed = |n: &Notice| *n == Notice::QuorumClosed;
        assert!(cluster.lab.wait(0, secs(5), closed).is_some());
        cluster.lab.blackout();
        let formed = cluster.form(0, SWITCHES);
        (formed, cluster.state(0))
    };
    assert_eq!(stop(ClusterProfile::nt40(6)), (Ok(()), Some(10)));
    assert_eq!(stop(ClusterProfile::w2k(4)), (Ok(()), Some(10)));
    let (formed, state) = stop(ClusterProfile::nt40(4));
    assert!(formed.is_err() || state != Some(10), "Q238173: {formed:?} {state:?}");
}

// cluster rule: log/timer, log/false-report
#[test]
fn the_false_report_of_sp5_comes_every_four_hours() {
    let reports = |service_pack: u8| {
        let profile = ClusterProfile::nt40(service_pack);
        let mut cluster = Cluster::formed(2, profile, 3);
        cluster.lab.run(SimDuration::from_hours(25));
        cluster.lab.events(0).iter().filter(|id| **id == 1015).count()
    };
    assert_eq!((reports(4), reports(5), reports(6)), (0, 6, 0));
}

// cluster rule: log/file-name
#[test]
fn checkpoints_are_numbered_in_hexadecimal_and_one_is_kept() {
    let mut cluster = Cluster::formed(2, small_log(ClusterProfile::w2k(4)), 3);
    cluster.commit_many(60, 100).expect("there is room");
    cluster.lab.run(secs(1));
    let names = checkpoints(&cluster);
    assert_eq!(names.len(), 1, "{names:?}");
    let number = log::checkpoint_number(&names[0]).expect("a number");
    assert!((10..60).contains(&number), "{names:?}");
    assert_eq!(log::checkpoint_name(0xBC1).to_ascii_lowercase(), r"mscs\chkbc1.tmp");
    assert_eq!(log::checkpoint_number(r"MSCS\chkBC1.tmp"), Some(0xBC1));
}

/// Checks that a change survives a checkpoint that is taken before the change is applied. The
/// checkpoint lacks such a change, so the new log must contain it.
#[test]
fn a_change_in_flight_survives_a_checkpoint() {
    for all_up in [true, false] {
        let mut cluster = Cluster::formed(3, ClusterProfile::w2k(4), 3);
        assert!(cluster.join(1) && (!all_up || cluster.join(2)));
        let sequence = cluster.sequence + 1;
        let changes = change(1, 20);
        cluster.lab.log_change(0, sequence, &changes);
        let logged = |n: &Notice| *n == Notice::Logged { sequence, result: Ok(()) };
        assert!(cluster.lab.wait(0, secs(1), logged).is_some());
        // Trigger a checkpoint in between, by a node failure or by the timer.
        if all_up {
            assert!(cluster.lose(2));
        } else {
            cluster.lab.run(SimDuration::from_hours(5));
        }
        let mut next = cluster.lab.nodes[0].database.clone();
        next.apply(&changes).expect("it sets a value");
        cluster.states.push(next.digest());
        cluster.lab.blackout();
        assert_eq!(cluster.form(1, SWITCHES), Ok(()));
        assert_eq!(cluster.state(1), Some(1), "{all_up}");
    }
}

/// The new log must contain a change that was logged, but not yet applied, when a checkpoint
/// started. The checkpoint itself does not include such a change.
#[test]
fn a_change_that_is_applied_during_a_checkpoint_is_in_the_new_log() {
    let mut cluster = Cluster::formed(3, ClusterProfile::w2k(4), 3);
    assert!(cluster.join(1));
    let (sequence, changes) = (cluster.sequence + 1, change(1, 20));
    cluster.lab.log_change(0, sequence, &changes);
    // Stopping the service makes its final checkpoint the next job.
    cluster.lab.act(0, |machine, cx| machine.quorum.close(&machine.database, cx));
    let logged = |n: &Notice| *n == Notice::Logged { sequence, result: Ok(()) };
    assert!(cluster.lab.wait(0, secs(1), logged).is_some());
    for node in cluster.up() {
        let machine = &mut cluster.lab.nodes[node];
        machine.database.apply(&changes).expect("it sets a value");
        machine.database.sequence = sequence;
    }
    cluster.states.push(cluster.lab.nodes[0].database.digest());
    cluster.lab.run(secs(1));
    cluster.lab.blackout();
    assert_eq!(cluster.form(2, SWITCHES), Ok(()));
    assert_eq!(cluster.state(2), Some(1));
}

/// The kind of work that the rest of the cluster did while one node was paused and no longer a
/// member.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum MissedProgress {
    /// The others made one change.
    Change,
    /// The remaining nodes confirmed a change that was already in the log when they removed the
    /// paused node.
    Confirmation,
    /// The other nodes formed the cluster again from a database older than the paused node's, and
    /// continued from there. Their database was older because some changes had not been logged.
    LessThanItHas,
}

/// A node that resumes after the others made progress and died must halt, because continuing would
/// lose their confirmed changes.
#[test]
fn node_that_missed_a_change_while_paused_halts() {
    for slept in
        [MissedProgress::Change, MissedProgress::Confirmation, MissedProgress::LessThanItHas]
    {
        let mut cluster = Cluster::formed(4, ClusterProfile::w2k(4), 3);
        assert!(cluster.join(1) && cluster.join(2));
        cluster.commit(20).expect("there is room");
        let (sleeper, epoch) = (NodeSet::only(NodeId(2)), cluster.epoch);
        let others = cluster.members.without(sleeper);
        if slept == MissedProgress::Confirmation {
            cluster.members = others;
            cluster.commit(20).expect("there is room");
            cluster.members.insert(NodeId(2));
        }
        assert!(cluster.change_members(others));
        match slept {
            MissedProgress::Change => cluster.commit(20).expect("there is room"),
            MissedProgress::Confirmation => {}
            MissedProgress::LessThanItHas => cluster.lab.nodes[1].database.sequence += 10,
        }
        [0, 2].into_iter().for_each(|node| cluster.lab.crash(node));
        // The node's next regroup has the same epoch as that of the others.
        (cluster.members, cluster.epoch) = (sleeper, epoch + 1);
        cluster.sequence = cluster.lab.nodes[1].database.sequence;
        let goes_on = cluster.take_over(sleeper);
        cluster.lab.run(secs(5));
        assert!(!goes_on || !cluster.alive(), "{slept:?}");
        assert!(cluster.lab.events(1).contains(&1073), "{slept:?}: {:?}", cluster.lab.events(1));
    }
}

/// A surviving node does not halt when it finds a logged change that the dead quorum owner never
/// completed. The change dates from the survivor's own membership epoch, so it was still in
/// progress and was never confirmed.
#[test]
fn a_change_that_a_dead_owner_was_making_halts_no_node() {
    let mut cluster = Cluster::formed(4, ClusterProfile::w2k(4), 3);
    assert!(cluster.join(1) && cluster.join(2));
    cluster.commit(20).expect("there is room");
    assert!(cluster.lose_owner(true) && cluster.alive());
    cluster.commit(20).expect("there is room");
    // The owner releases the disk and takes it again, with a change in the log that no node has
    // applied.
    let (owner, sequence) = (cluster.owner, cluster.sequence + 1);
    cluster.lab.log_change(owner, sequence, &change(1000, 30));
    cluster.lab.run(millis(50));
    cluster.lab.give(owner, QUORUM_DISK);
    cluster.lab.run(secs(1));
    cluster.lab.take(owner, QUORUM_DISK);
    cluster.lab.run(secs(2));
    assert!(cluster.alive());
}

/// If the quorum owner dies after a checkpoint is removed from the database but before its file is
/// deleted, the next quorum owner deletes the file.
#[test]
fn unlisted_files_are_deleted_by_the_next_quorum_owner() {
    for forms in [true, false] {
        let mut cluster = Cluster::formed(3, ClusterProfile::w2k(4), 3);
        assert!(cluster.join(1));
        let database = &cluster.lab.nodes[0].database;
        let key = KeyPath::parse("Software\\Stock").expect("a key");
        let number = database.free_checkpoint_number(ResourceId(1), &[]);
        let changes = database.add_checkpoint(ResourceId(1), number, &key).expect("it is new");
        let names = [number, number + 1].map(|n| database.checkpoint_file(ResourceId(1), n));
        cluster.commit_these(&changes).expect("there is room");
        let [listed, unlisted] = names.map(|name| name.to_ascii_lowercase());
        for name in [&listed, &unlisted] {
            cluster.lab.storage.files.insert(name.clone(), vec![1]);
        }
        if forms {
            cluster.lab.blackout();
            assert_eq!(cluster.form(1, SWITCHES), Ok(()));
        } else {
            assert!(cluster.lose_owner(false));
        }
        cluster.lab.run(secs(1));
        let is_there = |name| cluster.lab.storage.files.contains_key(name);
        assert!(is_there(&listed) && !is_there(&unlisted), "forms: {forms}");
    }
}

/// The last node of a cluster must refuse database changes while it releases the quorum. Changes
/// are not logged during a release, and there is no other node to keep them.
#[test]
fn the_last_node_takes_no_change_while_it_gives_the_quorum_back() {
    for (nodes, alone, stops, result) in [
        (3, true, false, Err(errors::NOT_ONLINE.0)),
        (3, true, true, Err(errors::NOT_ONLINE.0)),
        // A change needs the log only while a node is down.
        (3, false, false, Err(errors::NOT_ONLINE.0)),
        (2, false, false, Ok(())),
    ] {
        let mut cluster = Cluster::formed(nodes, ClusterProfile::w2k(4), 3);
        assert!(alone || cluster.join(1));
        cluster.commit(20).expect("there is room");
        cluster.lab.act(0, |machine, cx| match stops {
            true => machine.quorum.close(&machine.database, cx),
            false => cx.notice(Notice::GiveDisk { disk: QUORUM_DISK, orderly: true }),
        });
        assert_eq!(cluster.commit(20), result);
        for _ in 0..if alone { 20 } else { 0 } {
            cluster.lab.run(millis(1));
            assert_eq!(cluster.commit(20), result, "the log is closed, or the disk given back");
        }
    }
}

/// Checks that an unfinished change is undone when the quorum owner dies and the other nodes
/// survive. The owner dies either while appending to the log, or after logging a change that no
/// other node has received.
// cluster rule: log/same-number
#[test]
fn what_a_dead_owner_left_half_done_is_undone() {
    for torn in [true, false] {
        let mut cluster = Cluster::formed(3, ClusterProfile::w2k(4), 3);
        assert!(cluster.join(1));
        cluster.commit(20).expect("there is room");
        assert!(cluster.lose_owner(!torn) && cluster.owner == 1);
        assert_eq!(cluster.state(1), Some(1));
        if torn {
            // Repeat with the bytes of an unfinished record.
            assert!(cluster.join(2));
            let log = cluster.lab.storage.files.get_mut(&log::LOG.to_ascii_lowercase());
            log.expect("there is a log").extend_from_slice(&[0x5C, 0xA5, 1, 200, 0, 0, 0, 9]);
            assert!(cluster.lose_owner(false) && cluster.owner == 2);
            cluster.commit(20).expect("there is room");
        }
        cluster.lab.blackout();
        assert_eq!(cluster.form(0, SWITCHES), Ok(()));
        let found = cluster.lab.nodes[0].database.digest();
        assert_eq!(Some(&found), cluster.states.last(), "torn: {torn}");
    }
}
