//! Tests of what is stored when a replica arrives: time stamps, owners, versions and log events.

use super::*;
use crate::machines::wins::profile::{WinsProfile, WinsVersion};
use crate::machines::wins::tests::{Bench, WALL, host, unique_record};
use winstorm_wire::{NetbiosName, Suffix};

const OWN: Owner = Owner(Ipv4Addr::new(10, 9, 9, 1));
const OTHER: Owner = Owner(Ipv4Addr::new(10, 9, 9, 2));
const THIRD: Owner = Owner(Ipv4Addr::new(10, 9, 9, 3));

impl Bench {
    /// Creates a server that receives no input after it starts, not even from its disk, so that
    /// work queued by a replica stays visible.
    fn isolated(version: WinsVersion, pack: u8) -> Bench {
        let mut bench = Bench::new(WinsProfile::new(version, pack));
        bench.disk_works = false;
        bench
    }

    fn ctx(&mut self) -> Ctx<'_> {
        Ctx { core: &mut self.server.core, now: self.now, out: &mut self.out }
    }

    fn put(&mut self, record: NameRecord) {
        self.server.core.put(record, &mut self.out);
    }

    /// Converts a record from its wire form and applies it.
    fn apply_wire(&mut self, wire: &ReplicaRecord, owner: Owner) -> ApplyOutcome {
        let record = from_wire(wire, owner, &self.server.core.profile, WALL).unwrap();
        let applied = apply(record, &mut self.ctx());
        self.collect();
        applied
    }

    /// Returns the addresses for which a release demand is queued.
    fn release_targets(&self) -> Vec<Ipv4Addr> {
        self.server.core.demands_wanted.iter().map(|demand| demand.address).collect()
    }
}

fn wire(text: &str, version: u64, addresses: ReplicaAddresses) -> ReplicaRecord {
    ReplicaRecord::new(text.parse().unwrap(), ScopeId::none(), version, addresses)
}

fn unique(text: &str, version: u64, n: u8) -> ReplicaRecord {
    wire(text, version, ReplicaAddresses::Unique(host(n)))
}

/// Returns an active record. Each member is given as its host number and its owner.
fn stored(text: &str, kind: NameKind, owner: Owner, members: &[(u8, Owner)]) -> NameRecord {
    let member = |&(n, owner): &(u8, Owner)| Member::new(host(n), owner, WallTime(9));
    NameRecord {
        kind,
        owner,
        members: members.iter().map(member).collect(),
        ..unique_record(text, 5)
    }
}

// rule: replica/active-stamp, member/stamp-replica, version/same/replica-stored
#[test]
fn an_active_replica_is_stamped_with_the_verification_interval() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    assert_eq!(bench.apply_wire(&unique("A", 77, 1), OTHER), ApplyOutcome::Stored);
    let list = vec![ReplicaMember { owner: THIRD.address(), address: host(2) }];
    bench.apply_wire(&wire("D#1C", 78, ReplicaAddresses::SpecialGroup(list)), OTHER);
    let verify = WALL + bench.server.core.profile.verification_interval;
    for (text, version) in [("A", 77), ("D#1C", 78)] {
        let record = bench.get(text).unwrap();
        assert_eq!((record.owner, record.version.0, record.stamp), (OTHER, version, verify));
        assert_eq!(record.members[0].stamp, verify);
    }
    assert_eq!(bench.get("D#1C").unwrap().members[0].owner, THIRD);
}

// rule: replica/tombstone-stamp
#[test]
fn a_pulled_tombstone_lives_for_the_extinction_timeout_since_the_fix() {
    for (pack, early) in [(2, true), (6, false)] {
        let mut bench = Bench::isolated(WinsVersion::Nt40, pack);
        let mut record = unique("A", 7, 1);
        record.state = ReplicaState::Tombstone;
        bench.apply_wire(&record, OTHER);
        let profile = &bench.server.core.profile;
        let life = if early { profile.verification_interval } else { profile.extinction_timeout };
        assert_eq!(bench.get("A").unwrap().stamp, WALL + life, "SP{pack}");
    }
}

// rule: static/replica-no-ageing
#[test]
fn a_static_replica_carries_the_mark_and_no_stamp() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let mut record = unique("A", 7, 1);
    record.is_static = true;
    bench.apply_wire(&record, OTHER);
    let record = bench.get("A").unwrap();
    assert!(record.is_static() && record.stamp == WallTime::NEVER);
    assert_eq!(bench.server.core.names.expired(None, WallTime(u64::MAX - 1)).count(), 0);
}

// rule: suffix/scope-cut
#[test]
fn a_long_scope_is_cut_at_237_bytes() {
    let bench = Bench::isolated(WinsVersion::W2k3, 0);
    let mut text = [b'x'; 250];
    (50..250).step_by(50).for_each(|at| text[at] = b'.');
    let mut record = unique("A", 7, 1);
    record.scope = ScopeId::new(&text).unwrap();
    let taken = from_wire(&record, OTHER, &bench.server.core.profile, WALL).unwrap();
    assert_eq!(taken.scope.as_bytes(), &text[..237]);
}

// rule: state/reserved, state/bad-replica
#[test]
fn a_replica_in_an_invalid_state_is_not_stored() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let mut record = unique("A", 7, 1);
    record.state = ReplicaState::Reserved;
    assert!(from_wire(&record, OTHER, &bench.server.core.profile, WALL).is_none());
    record.state = ReplicaState::Released;
    assert_eq!(bench.apply_wire(&record, OTHER), ApplyOutcome::Refused);
    assert!(bench.get("A").is_none() && bench.saw(WinsEvent::BadReplica));
    assert_eq!(WinsEvent::BadReplica.number(WinsVersion::Nt35), Some(4247));
    assert_eq!(WinsEvent::BadReplica.number(WinsVersion::W2k), Some(4268));
}

// rule: replica/stamp-on-replace
#[test]
fn a_replica_that_is_kept_out_leaves_the_stamp_as_it_was() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    bench.put(stored("G", NameKind::Group, OTHER, &[(1, OTHER)]));
    let before = bench.get("G").unwrap().clone();
    let intruder = unique("G", 70, 2);
    assert_eq!(bench.apply_wire(&intruder, THIRD), ApplyOutcome::Unchanged);
    assert_eq!(bench.get("G"), Some(&before));
    // A record from the same owner replaces the stored one, and only then is the time stamp
    // renewed.
    bench.apply_wire(&wire("G", 71, ReplicaAddresses::NormalGroup(host(1))), OTHER);
    let verify = WALL + bench.server.core.profile.verification_interval;
    assert_eq!(bench.get("G").unwrap().stamp, verify);
}

// rule: conflict/static/logged
#[test]
fn a_clash_with_a_static_record_is_logged() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let mut fixed = stored("A", NameKind::Unique, OTHER, &[(1, OTHER)]);
    fixed.origin = Origin::Static;
    bench.put(fixed);
    bench.apply_wire(&unique("A", 9, 2), THIRD);
    assert!(bench.saw(WinsEvent::StaticClash));
    assert_eq!(WinsEvent::StaticClash.number(WinsVersion::Nt35), Some(4142));
    assert_eq!(WinsEvent::StaticClash.number(WinsVersion::W2k3), Some(4155));
}

// rule: version/new/conflict-won
#[test]
fn an_own_active_record_that_meets_a_tombstone_gets_a_new_version() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    bench.put(stored("A", NameKind::Unique, OWN, &[(1, OWN)]));
    let mut dead = unique("A", 9, 1);
    dead.state = ReplicaState::Tombstone;
    let next = bench.server.core.own_maximum().next();
    assert_eq!(bench.apply_wire(&dead, OTHER), ApplyOutcome::Stored);
    let record = bench.get("A").unwrap();
    assert_eq!((record.owner, record.version, record.state), (OWN, next, RecordState::Active));
}

// rule: conflict/challenge/c5-tombstone
#[test]
fn a_multihomed_tombstone_takes_the_members_its_owner_had_registered() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let multihomed = NameKind::Multihomed;
    bench.put(stored("M", multihomed, OWN, &[(1, OWN), (2, OTHER)]));
    let list = vec![ReplicaMember { owner: OTHER.address(), address: host(2) }];
    let mut dead = wire("M", 9, ReplicaAddresses::Multihomed(list));
    dead.state = ReplicaState::Tombstone;
    let next = bench.server.core.own_maximum().next();
    bench.apply_wire(&dead, OTHER);
    let record = bench.get("M").unwrap();
    assert_eq!(record.addresses().collect::<Vec<_>>(), [host(1)]);
    assert_eq!((record.owner, record.version, record.state), (OWN, next, RecordState::Active));
}

// rule: conflict/nt35/own-a-a
#[test]
fn in_3_51_a_replica_beats_the_active_holder_which_gets_a_release_demand() {
    let mut bench = Bench::isolated(WinsVersion::Nt351, 5);
    bench.put(stored("A", NameKind::Unique, OWN, &[(1, OWN)]));
    assert_eq!(bench.apply_wire(&unique("A", 9, 2), OTHER), ApplyOutcome::Stored);
    let record = bench.get("A").unwrap();
    assert_eq!((record.owner, record.addresses().next()), (OTHER, Some(host(2))));
    assert!(bench.server.core.challenges_wanted.is_empty(), "no host is challenged");
    assert_eq!(bench.release_targets(), [host(1)]);
}

#[test]
fn a_group_takes_the_name_from_its_holder_also_where_that_is_a_member() {
    let held = NameKind::Unique;
    let list = vec![ReplicaMember { owner: OTHER.address(), address: host(1) }];
    for group in [ReplicaAddresses::NormalGroup(host(1)), ReplicaAddresses::SpecialGroup(list)] {
        let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
        bench.put(stored("A", held, OWN, &[(1, OWN)]));
        assert_eq!(bench.apply_wire(&wire("A", 9, group), OTHER), ApplyOutcome::Stored);
        assert_eq!(bench.release_targets(), [host(1)]);
    }
}

#[test]
fn only_the_losing_holder_gets_a_release_demand() {
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let held = NameKind::Unique;
    bench.put(stored("A", held, OWN, &[(1, OWN)]));
    bench.apply_wire(&unique("A", 9, 2), OTHER);
    let challenge = bench.server.core.challenges_wanted.pop_back().expect("the holder is asked");
    let outcome = ChallengeOutcome::Held { addresses: vec![host(2)] };
    apply_challenge_outcome(challenge, outcome, &mut bench.ctx());
    assert_eq!(bench.get("A").unwrap().addresses().next(), Some(host(1)), "it keeps the name");
    assert_eq!(bench.release_targets(), [host(2)]);
}

// rule: conflict/nt35/multihomed-same-owner
#[test]
fn in_3_51_the_same_owner_replaces_its_multihomed_record() {
    let mut bench = Bench::isolated(WinsVersion::Nt351, 5);
    let multihomed = NameKind::Multihomed;
    bench.put(stored("M", multihomed, OTHER, &[(1, OTHER), (2, OTHER)]));
    bench.apply_wire(&unique("M", 9, 3), OTHER);
    let record = bench.get("M").unwrap();
    assert_eq!((record.kind, record.addresses().next()), (NameKind::Unique, Some(host(3))));
}

// rule: conflict/merge/stamp
#[test]
fn a_merged_group_is_stamped_as_our_newest_member_if_it_is_ours() {
    let group = NameKind::InternetGroup;
    let name = NetbiosName::new("D", Suffix::DOMAIN_CONTROLLERS).unwrap().to_string();
    assert_eq!(name, "D<1C>");
    let joining = |owner: Owner, n| {
        let list = vec![ReplicaMember { owner: owner.address(), address: host(n) }];
        wire("D#1C", 9, ReplicaAddresses::SpecialGroup(list))
    };
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    let mut ours = stored("D#1C", group, OWN, &[(1, OWN), (2, OWN)]);
    ours.members.find_mut(host(2)).unwrap().stamp = WallTime(70);
    bench.put(ours);
    bench.apply_wire(&joining(OTHER, 3), OTHER);
    let record = bench.get("D#1C").unwrap();
    assert_eq!((record.owner, record.stamp, record.members.len()), (OWN, WallTime(70), 3));
    // The union of two replicas is owned locally although it has no locally registered member.
    let mut bench = Bench::isolated(WinsVersion::W2k3, 0);
    bench.put(stored("D#1C", group, OTHER, &[(1, OTHER)]));
    bench.apply_wire(&joining(THIRD, 3), THIRD);
    let record = bench.get("D#1C").unwrap();
    let verify = WALL + bench.server.core.profile.verification_interval;
    assert_eq!((record.owner, record.stamp), (OWN, verify));
}
