//! Round-trip and robustness properties of the messages between cluster nodes.

use crate::wire::cluster_golden::{all, golden};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use winstorm_base::SimTime;
use winstorm_cluster::wire::*;

fn header() -> impl Strategy<Value = ClusterHeader> {
    (any::<u8>(), any::<u8>(), any::<u32>(), any::<u64>(), any::<u64>()).prop_map(
        |(from, to, instance, incarnation, to_incarnation)| ClusterHeader {
            from,
            to,
            instance,
            incarnation,
            to_incarnation,
        },
    )
}

fn regroup() -> impl Strategy<Value = Regroup> {
    let stage = any::<u8>().prop_map(RegroupStage::from_code);
    let proposal = (any::<[u8; 3]>(), any::<u64>())
        .prop_map(|([by, arbiter, owner], set)| Proposal { by, arbiter, owner, set });
    let sets = any::<[u64; 6]>();
    let rows = vec(any::<u64>(), 0..=64usize);
    (stage, proposal, sets, rows).prop_map(|(stage, proposal, sets, rows)| {
        let [epoch, members, left, owners, frozen, won] = sets;
        let row_nodes = u64::MAX.checked_shr(64 - rows.len() as u32).unwrap_or(0);
        Regroup { epoch, stage, members, left, owners, frozen, won, proposal, row_nodes, rows }
    })
}

/// Returns a body of the type selected by `choice`, which borrows `bytes`.
fn with_body(choice: u8, words: [u64; 3], regroup: Regroup, bytes: &[u8]) -> ClusterBody<'_> {
    let [a, b, c] = words;
    let applicant =
        Applicant { version_highest: a as u32, version_lowest: b as u32, account: c as u32 };
    match choice % 11 {
        0 => ClusterBody::Heartbeat { epoch: a, members: b },
        1 => ClusterBody::Regroup(regroup),
        2 => ClusterBody::Poison { epoch: a, members: b },
        3 => ClusterBody::Leave { epoch: a },
        4 => ClusterBody::Probe(applicant),
        5 => ClusterBody::Offer { state: a as u8, members: b },
        6 => ClusterBody::Join(applicant),
        7 => ClusterBody::Refusal { error: ClusterError(a as u32) },
        8 => {
            let (kind, flags) = (a as u8, b as u8);
            ClusterBody::Segment(Segment {
                sequence: a,
                ack: b,
                selective_ack: c,
                kind,
                flags,
                bytes,
            })
        }
        9 => ClusterBody::ShutsDown { epoch: a },
        _ => ClusterBody::Unknown { code: 12 + choice % 200, bytes },
    }
}

proptest! {
    #[test]
    fn datagrams_survive(
        header in header(),
        choice in any::<u8>(),
        words in any::<[u64; 3]>(),
        regroup in regroup(),
        bytes in vec(any::<u8>(), 0..1500),
    ) {
        let packet = Packet { header, body: with_body(choice, words, regroup, &bytes) };
        let there = packet.to_bytes();
        prop_assert_eq!(Packet::decode(&there), Ok(packet.clone()));
    }

    #[test]
    fn no_bytes_make_the_decoder_panic_or_lose_anything(
        code in 0u8..12,
        body in vec(any::<u8>(), 0..200),
        flip in any::<prop::sample::Index>(),
        plain in any::<bool>(),
    ) {
        let mut bytes = golden(code, &body);
        if !plain {
            let at = flip.index(bytes.len());
            bytes[at] ^= 1 << (at % 8);
        }
        if let Ok(packet) = Packet::decode(&bytes) {
            prop_assert_eq!(packet.to_bytes(), bytes);
        }
        if let Ok(message) = JoinMessage::decode(&body) {
            let again = message.to_bytes();
            prop_assert_eq!(again, body);
        }
    }
}

fn text() -> impl Strategy<Value = String> {
    "[a-zA-Z\\\\{}0-9 ä]{0,20}"
}

fn data() -> impl Strategy<Value = DbData> {
    prop_oneof![
        text().prop_map(DbData::Text),
        any::<u32>().prop_map(DbData::Number),
        vec(text(), 0..4).prop_map(DbData::Texts),
        vec(any::<u8>(), 0..40).prop_map(DbData::Bytes),
    ]
}

fn change() -> impl Strategy<Value = DbChange> {
    prop_oneof![
        text().prop_map(DbChange::CreateKey),
        text().prop_map(DbChange::DeleteKey),
        (text(), text(), data()).prop_map(|(key, name, data)| DbChange::SetValue {
            key,
            name,
            data
        }),
        (text(), text()).prop_map(|(key, name)| DbChange::DeleteValue { key, name }),
    ]
}

fn update() -> impl Strategy<Value = Update> {
    prop_oneof![
        vec(change(), 0..6).prop_map(|changes| Update::Database(changes.into())),
        (any::<u8>(), any::<bool>())
            .prop_map(|(n, paused)| Update::NodePaused { node: NodeId(n), paused }),
        (any::<u8>(), any::<u64>())
            .prop_map(|(n, after)| Update::NodeUp { node: NodeId(n), after }),
        (any::<u16>(), any::<u8>(), any::<u32>(), 0u8..3).prop_map(|(g, n, generation, r)| {
            Update::GroupOwner {
                group: GroupId(g),
                node: NodeId(n),
                generation,
                reason: OwnerChange::decode(&[r]).expect("a reason"),
            }
        }),
    ]
}

proptest! {
    #[test]
    fn updates_come_back_as_they_were(update in update()) {
        let bytes = update.to_bytes();
        prop_assert_eq!(Update::decode(&bytes), Ok(update));
    }

    #[test]
    fn what_is_read_from_any_bytes_has_these_bytes(
        bytes in vec(0u8..8, 0..60),
    ) {
        if let Ok(update) = Update::decode(&bytes) {
            let again = update.to_bytes();
            prop_assert_eq!(again, bytes);
        }
    }

    #[test]
    fn a_cut_update_is_an_error(update in update(), cut in any::<prop::sample::Index>()) {
        let bytes = update.to_bytes();
        let cut = cut.index(bytes.len());
        prop_assert!(Update::decode(&bytes[..cut]).is_err());
    }
}

fn optional_node() -> impl Strategy<Value = Option<NodeId>> {
    any::<u8>().prop_map(|number| (number != 0).then_some(NodeId(number)))
}

fn result() -> impl Strategy<Value = Result<(), ClusterError>> {
    prop_oneof![Just(Ok(())), (1u32..).prop_map(|error| Err(ClusterError(error)))]
}

/// Asserts that values of a type round-trip through their bytes.
macro_rules! survive {
    ($type:ident: $($value:expr),+ $(,)?) => {$({
        let value: $type = $value;
        let bytes = value.to_bytes();
        prop_assert_eq!($type::decode(&bytes), Ok(value));
    })+};
}

proptest! {
    #[test]
    fn messages_of_global_updates_survive(
        (node, start, number, sequence, epoch) in any::<(u8, u32, u32, u64, u64)>(),
        (update, result, locker, count) in (update(), result(), optional_node(), 0..3usize),
    ) {
        let origin = UpdateOrigin { node: NodeId(node), start, number };
        let what = SequencedUpdate { sequence, origin, update: update.clone() };
        survive! { UpdateMessage:
            UpdateMessage::Ask { origin, update },
            UpdateMessage::Answer { start, number, result },
            UpdateMessage::Request { number },
            UpdateMessage::Grant { number, sequence },
            UpdateMessage::Apply(what.clone()),
            UpdateMessage::Applied { sequence },
            UpdateMessage::Unlock { number },
            UpdateMessage::Report(RepairReport { epoch, sequence, known: vec![what; count] }),
            UpdateMessage::Repaired { epoch },
        }
        survive!(UpdateOrder: UpdateOrder { locker, sequence, seen: vec![origin; count] });
    }

    #[test]
    fn messages_about_groups_survive(
        (request, id, key, sets, vacant) in any::<(u32, u16, Vec<u8>, [u64; 3], bool)>(),
        (task, to, result) in (select(OwnerTask::CODES), optional_node(), result()),
        failovers in vec(any::<u64>().prop_map(SimTime), 0..4),
    ) {
        let what = OwnerRequest { task: OwnerTask::decode(&[task])?, id, to, key };
        survive! { FailoverMessage:
            FailoverMessage::Request { request, what },
            FailoverMessage::Answer { request, result },
        }
        let [members, paused, stopping] = sets.map(NodeSet::from_bits);
        let row = (GroupId(id), OwnerRow { owner: to, generation: request, vacant, failovers });
        survive!(OwnerTable: OwnerTable { members, paused, stopping, groups: vec![row; 2] });
    }

    #[test]
    fn messages_about_files_survive((number, bytes) in any::<(u32, Vec<u8>)>(), path in text()) {
        let request = |operation| FileMessage::Request { number, path: path.clone(), operation };
        survive! { FileMessage:
            request(QuorumFileOperation::Replace(bytes.clone())),
            request(QuorumFileOperation::Overwrite(bytes.clone())),
            FileMessage::NotHere { number },
            FileMessage::Answer { number, result: QuorumFileResult::Content(bytes) },
        }
    }

    #[test]
    fn messages_of_a_join_survive_and_a_cut_snapshot_does_not(
        (epoch, sequence, [hive, updates, failover]) in any::<(u64, u64, [Vec<u8>; 3])>(),
        members in vec((any::<u8>().prop_map(NodeId), any::<u64>()), 1..=64),
        (quorum_owner, result) in (optional_node(), result()),
    ) {
        let forced_voters = quorum_owner.into_iter().collect();
        let last_epoch = hive.len() as u64;
        let absent_nodes = Vec::from_iter(quorum_owner.map(|node| AbsentNode { node, last_epoch }));
        // The exits are optional, so a snapshot that is cut before them is valid.
        let exits = Vec::new();
        let snapshot =
            Snapshot { hive, updates, failover, quorum_owner, forced_voters, absent_nodes, exits };
        let (bytes, (joiner, incarnation)) = (&snapshot.to_bytes(), members[0]);
        survive!(Snapshot: snapshot);
        prop_assert!((0..bytes.len()).all(|cut| Snapshot::decode(&bytes[..cut]).is_err()));
        survive! { JoinMessage:
            JoinMessage::Snapshot { epoch, sequence, members, bytes },
            JoinMessage::Loaded { sequence },
            JoinMessage::Announcement { joiner, incarnation },
            JoinMessage::Answer { joiner, incarnation, result },
            JoinMessage::End { joiner, incarnation },
        }
    }

    /// Random bytes rarely get past the first byte, so every golden message is also tested with a
    /// changed byte, truncated, and with a random tail.
    #[test]
    fn any_bytes_are_refused_or_come_back_as_they_were(
        (at, byte, noise) in any::<(Index, u8, Vec<u8>)>(),
    ) {
        for sample in all() {
            let at = at.index(sample.bytes.len());
            let (head, tail) = (&sample.bytes[..at], &sample.bytes[at + 1..]);
            for bytes in [&noise, head, &[head, &noise].concat(), &[head, &[byte], tail].concat()] {
                if let Ok(again) = (sample.again)(bytes) {
                    prop_assert_eq!(again, bytes);
                }
            }
        }
    }
}
