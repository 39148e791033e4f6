//! Model-based tests that compare the log, checkpoints and replay with a plain list of changes
//! under random histories, and fuzz tests with arbitrary bytes.

use super::harness::{SWITCHES, stream};
use super::power::Cluster;
use crate::machines::quorum::log::{self, LogCheckpoint, LogRecord, SequencedRecord};
use crate::machines::tests::devices::Tear;
use crate::machines::tests::lab::secs;

use crate::machines::context::Notice;
use crate::machines::wire::{QuorumFileOperation, QuorumFileResult};
use crate::{ClusterProfile, NodeId, NodeSet, Part, Ticket};
use proptest::prelude::*;
use winstorm_base::SimDuration;
use winstorm_test_size::seeds;

/// Subjects a three-node cluster to random events and power cuts. Returns the number of times that
/// the cluster was formed.
///
/// After each power cut, a random node forms the cluster again. The database that the node recovers
/// must match an earlier state, and must contain every change that was required to survive.
fn history(seed: u64, profile: &ClusterProfile) -> Result<u32, String> {
    let mut rng = stream(seed, "history");
    let mut cluster = Cluster::new(3, profile.clone(), stream(seed, "lab"));
    let mut forms = 0;
    for _ in 0..12 {
        let tears = [Tear::Nothing, Tear::Half, Tear::Whole];
        let tear = tears[rng.below(3) as usize];
        cluster.lab.storage.cut = Some((rng.between(1, 60) as u32, tear));
        let former = rng.below(3) as usize;
        if cluster.form(former, SWITCHES).is_ok() {
            forms += 1;
            let state =
                cluster.state(former).ok_or(format!("seed {seed}: a state that never was"))?;
            if state < cluster.must_survive {
                return Err(format!("seed {seed}: state {state} of {}", cluster.must_survive));
            }
            cluster.continue_from(state);
            while cluster.lab.storage.cut.is_some() {
                let ended = random_event(&mut cluster, &mut rng).is_none();
                if ended && cluster.lab.storage.cut.is_some() {
                    return Err(format!("seed {seed}: stuck"));
                }
            }
        } else if cluster.lab.storage.cut.is_some() {
            return Err(format!("seed {seed}: node {former} cannot form"));
        }
        cluster.lab.blackout();
    }
    Ok(forms)
}

/// Applies a random event to the cluster. Returns `None` if the cluster has ended.
fn random_event(cluster: &mut Cluster, rng: &mut winstorm_base::RngStream) -> Option<()> {
    let up: Vec<usize> = cluster.up();
    let other = up.iter().copied().find(|node| *node != cluster.owner);
    let down = (0..3).find(|node| !up.contains(node));
    match (rng.below(16), other, down) {
        (0, Some(other), _) => cluster.lose(other).then_some(()),
        (1 | 2, _, Some(down)) => cluster.join(down).then_some(()),
        (3, Some(_), _) => cluster.lose_owner(rng.below(2) == 0).then_some(()),
        (4, Some(other), _) => cluster.move_to(other).then_some(()),
        (5, ..) => {
            cluster.lab.run(SimDuration::from_mins(10));
            cluster.alive().then_some(())
        }
        _ => cluster.commit(rng.below(150) as usize).ok(),
    }
}

fn small(mut profile: ClusterProfile) -> ClusterProfile {
    profile.quorum_log_max = 1000;
    profile.hive_checkpoint_interval = SimDuration::from_mins(10);
    profile
}

// cluster rule: log/node-down
#[test]
fn forming_node_recovers_what_was_written() {
    let profile = small(ClusterProfile::w2k(4));
    let forms = seeds(100).map(|seed| history(seed, &profile).expect("nothing is lost"));
    let forms: u32 = forms.sum();
    assert!(u64::from(forms) > seeds(100).end * 5, "{forms}");
}

// cluster rule: log/same-number
#[test]
fn keeping_the_earlier_of_two_records_is_found() {
    let mut profile = small(ClusterProfile::w2k(4));
    profile.injected_bugs.keeps_earlier_record = true;
    let found = (0..300).find(|seed| history(*seed, &profile).is_err());
    assert!(found.is_some(), "no history of 300 shows it");
}

#[test]
fn a_full_log_that_drops_changes_is_found() {
    let mut profile = small(ClusterProfile::w2k(4));
    profile.full_log_drops_change = true;
    assert!((0..50).any(|seed| history(seed, &profile).is_err()));
}

fn entry() -> impl Strategy<Value = SequencedRecord> {
    let checkpoint = (any::<u32>(), any::<bool>(), any::<Option<u32>>());
    let record = prop_oneof![
        (any::<u64>(), proptest::collection::vec(any::<u8>(), 0..40))
            .prop_map(|(number, body)| LogRecord::Change { number, body }),
        checkpoint.prop_map(|(number, logging, checksum)| {
            LogRecord::Checkpoint(LogCheckpoint { number, owner: NodeId(2), logging, checksum })
        }),
        Just(LogRecord::Off),
        any::<u8>().prop_map(|node| LogRecord::Owner(NodeId(node))),
        Just(LogRecord::New),
    ];
    (any::<u64>(), any::<u64>(), record).prop_map(|(epoch, sequence, record)| SequencedRecord {
        epoch,
        sequence,
        record,
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(256)))]

    #[test]
    fn a_log_reads_back_and_a_torn_end_is_cut_off(
        records in proptest::collection::vec(entry(), 1..8),
        cut in any::<prop::sample::Index>(),
        flip in any::<(prop::sample::Index, u8)>(),
    ) {
        let mut bytes = log::header();
        let mut ends = vec![bytes.len()];
        for entry in &records {
            log::put(entry.epoch, entry.sequence, &entry.record, &mut bytes);
            ends.push(bytes.len());
        }
        let whole = log::read(&bytes).expect("it was just written");
        prop_assert_eq!(&whole.records, &records);
        // Truncating anywhere after the first record preserves all complete records.
        let at = ends[1] + cut.index(bytes.len() - ends[1] + 1);
        let torn = log::read(&bytes[..at]).expect("a torn end is no damage");
        let left = ends.iter().filter(|end| **end <= at).count() - 1;
        prop_assert_eq!(&torn.records[..], &records[..left]);
        prop_assert_eq!(torn.torn, !ends.contains(&at));
        // A corrupted byte never changes a record. It is reported as damage, and can pass for a
        // torn end only in the length field of the last record.
        let mut spoilt = bytes.clone();
        let place = flip.0.index(spoilt.len());
        spoilt[place] ^= flip.1 | 1;
        if let Ok(log) = log::read(&spoilt) {
            prop_assert!(log.torn && log.records.len() + 1 == records.len());
            let last = ends[records.len() - 1];
            prop_assert!((last + 3..last + 7).contains(&place));
            prop_assert_eq!(&log.records[..], &records[..log.records.len()]);
        }
    }

    #[test]
    fn arbitrary_bytes_are_an_error_or_a_log(
        bytes in proptest::collection::vec(any::<u8>(), 0..300),
        is_log in any::<bool>(),
    ) {
        let mut all = if is_log { log::header() } else { Vec::new() };
        all.extend_from_slice(&bytes);
        if let Ok(log) = log::read(&all) {
            log::replay(log, false);
        }
    }

    #[test]
    fn a_quorum_of_arbitrary_bytes_never_panics(
        log in proptest::collection::vec(any::<u8>(), 0..200),
        checkpoint in proptest::collection::vec(any::<u8>(), 0..200),
        body in proptest::collection::vec(any::<u8>(), 0..60),
        service_pack in 3u8..7,
        message in proptest::collection::vec(any::<u8>(), 0..60),
    ) {
        let profile = ClusterProfile::nt40(service_pack);
        let mut cluster = Cluster::new(2, profile, stream(1, "bytes"));
        let mut written = log::header();
        let named = LogCheckpoint { number: 7, owner: NodeId(1), logging: true, checksum: None };
        log::put(1, 3, &LogRecord::Checkpoint(named), &mut written);
        let change = LogRecord::Change { number: 1, body };
        log::put(1, 4, &change, &mut written);
        written.extend_from_slice(&log);
        cluster.lab.storage.files.insert(r"mscs\quolog.log".into(), written);
        cluster.lab.storage.files.insert(r"mscs\chk007.tmp".into(), checkpoint);
        let _ = cluster.form(0, SWITCHES);
        cluster.lab.act(0, |machine, cx| machine.quorum.rpc(NodeId(2), &message, cx));
    }
}

/// The owner serves quorum files, and requests are resent to the next owner when the quorum moves.
#[test]
fn files_are_reached_from_every_node_wherever_the_quorum_is() {
    let mut cluster = Cluster::new(3, ClusterProfile::w2k(4), stream(1, "files"));
    assert_eq!(cluster.form(0, SWITCHES), Ok(()));
    assert!(cluster.join(1) && cluster.join(2));
    let path = r"MSCS\{resource}\state.dat";
    let ask = |cluster: &mut Cluster, node: usize, number, operation| {
        let ticket = Ticket { part: Part::Checkpoints, number };
        cluster.lab.act(node, |machine, cx| {
            machine.quorum.file_request(ticket, path.into(), operation, cx)
        });
        ticket
    };
    let done = |cluster: &mut Cluster, node: usize, ticket: Ticket| {
        let is_it =
            |n: &Notice| matches!(n, Notice::QuorumFileDone { ticket: t, .. } if *t == ticket);
        match cluster.lab.wait(node, secs(30), is_it) {
            Some(Notice::QuorumFileDone { result, .. }) => Some(result),
            _ => None,
        }
    };
    let content = Some(QuorumFileResult::Content(b"saved".to_vec()));
    let replace = QuorumFileOperation::Replace(b"saved".to_vec());
    let ticket = ask(&mut cluster, 2, 1, replace);
    assert_eq!(done(&mut cluster, 2, ticket), Some(QuorumFileResult::Done));
    for node in 0..3 {
        let ticket = ask(&mut cluster, node, 2, QuorumFileOperation::Read);
        assert_eq!(done(&mut cluster, node, ticket), content, "node {node}");
    }
    // The owner dies with the request in flight, and the next owner answers.
    let ticket = ask(&mut cluster, 2, 3, QuorumFileOperation::Read);
    assert!(cluster.lose_owner(false));
    assert_eq!(cluster.owner, 1);
    assert_eq!(done(&mut cluster, 2, ticket), content);
    // The request is made while no node owns the quorum.
    let ticket = ask(&mut cluster, 1, 4, QuorumFileOperation::Delete);
    assert!(cluster.move_to(2));
    assert_eq!(done(&mut cluster, 1, ticket), Some(QuorumFileResult::Done));
    let ticket = ask(&mut cluster, 1, 5, QuorumFileOperation::Read);
    assert_eq!(done(&mut cluster, 1, ticket), Some(QuorumFileResult::Missing));
    // The quorum stays without an owner until the request times out.
    let all: NodeSet = [NodeId(2), NodeId(3)].into_iter().collect();
    cluster.lab.act(1, |machine, cx| machine.quorum.members_changed(all, 1, &machine.database, cx));
    cluster.lab.act(1, |machine, cx| machine.quorum.set_owner(None, cx));
    let ticket = ask(&mut cluster, 1, 6, QuorumFileOperation::Delete);
    cluster.lab.run(SimDuration::from_mins(11));
    assert_eq!(done(&mut cluster, 1, ticket), Some(QuorumFileResult::Failed));
    // A read must not fail, because the resource would start without its checkpoint.
    ask(&mut cluster, 1, 7, QuorumFileOperation::Read);
    let is_halt = |notice: &Notice| matches!(notice, Notice::Halt(_));
    assert!(cluster.lab.wait(1, SimDuration::from_mins(11), is_halt).is_some());
}
