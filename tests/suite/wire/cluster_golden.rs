//! Model-written golden bytes of every kind of message between cluster nodes.

use crate::support::files::{files_in, read_file};
use winstorm_base::{SimTime, SortedSet};
use winstorm_cluster::wire::*;
use winstorm_test_support::golden::parse_hex;

const HEADER: ClusterHeader = ClusterHeader {
    from: 2,
    to: 3,
    instance: 0x0403_0201,
    incarnation: 0x11,
    to_incarnation: 0x2200_0000_0000_0000,
};

/// Returns a datagram of type `code`: the golden header, `body` and their checksum.
pub(crate) fn golden(code: u8, body: &[u8]) -> Vec<u8> {
    let mut bytes = b"WSMC\x02".to_vec();
    bytes.extend_from_slice(&[code, 2, 3, 1, 2, 3, 4, 0x11, 0, 0, 0, 0, 0, 0, 0]);
    bytes.extend_from_slice(&[0, 0, 0, 0, 0, 0, 0, 0x22]);
    bytes.extend_from_slice(body);
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

const NODE: NodeId = NodeId(3);
const ORIGIN: UpdateOrigin = UpdateOrigin { node: NodeId(2), start: 7, number: 9 };
const PAUSED: Update = Update::NodePaused { node: NODE, paused: true };
const NUMBERED: SequencedUpdate = SequencedUpdate { sequence: 5, origin: ORIGIN, update: PAUSED };

const TAG: PaxosTag = PaxosTag { next_epoch: 3, last_update_epoch: 2, sequence: 9 };
const TAG_BYTES: &str = "0300000000000000 0200000000000000 0900000000000000";

/// Golden bytes, and a function that decodes and re-encodes bytes of their type.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub bytes: Vec<u8>,
    pub again: fn(&[u8]) -> DecodeResult<Vec<u8>>,
}

/// Checks values against their bytes in both directions. With `every`, also checks that each
/// variant of the enum has a sample.
macro_rules! samples {
    (every $type:ident: $($rows:tt)*) => {{
        let samples = samples!($type: $($rows)*);
        has_every_kind(stringify!($type), $type::CODES, &samples, 0);
        samples
    }};
    ($type:ident: $($value:expr => $digits:expr,)*) => {
        vec![$({
            let (value, bytes): ($type, _) = ($value, parse_hex(&$digits));
            assert_eq!(value.to_bytes(), bytes, "{value:?}");
            assert_eq!($type::decode(&bytes), Ok(value));
            Sample { bytes, again: |bytes| $type::decode(bytes).map(|value| value.to_bytes()) }
        }),*]
    };
}

fn has_every_kind(name: &str, codes: &[u8], samples: &[Sample], code_at: usize) {
    let shown: SortedSet<u8> = samples.iter().map(|sample| sample.bytes[code_at]).collect();
    for code in codes {
        assert!(shown.contains(code), "kind {code} of {name} has no golden bytes");
    }
}

fn datagrams() -> Vec<Sample> {
    let packet = |body| Packet { header: HEADER, body };
    let padded = |code: u8, body: &str, padding: usize| {
        let content = format!(
            "57534d43 02 {code:02x} 02 03 01020304 1100000000000000 0000000000000022 {body}"
        );
        let checksum = crc32fast::hash(&parse_hex(&content)).swap_bytes();
        format!("{content}\n{} {checksum:08x}", "00".repeat(padding))
    };
    let of = |code, body: &str| padded(code, body, 0);
    let applicant = Applicant { version_highest: 3, version_lowest: 2, account: 0x0100 };
    let regroup = Regroup {
        epoch: 9,
        stage: RegroupStage::Pruning,
        members: 7,
        left: 0,
        owners: 2,
        frozen: 3,
        won: 2,
        proposal: Proposal { by: 1, arbiter: 2, owner: 4, set: 3 },
        row_nodes: 5,
        rows: vec![1, 6],
    };
    let segment =
        Segment { sequence: 4, ack: 3, selective_ack: 2, kind: 1, flags: 1, bytes: b"abc" };
    assert!(segment.is_last());
    let nodes = NodeSet::from_bits(7);
    let seeker = Seeker {
        tag: TAG,
        hears: nodes,
        is_candidate: true,
        is_forced: false,
        clears_quarantine: true,
        lacks_database: false,
    };
    let seek = format!("{TAG_BYTES} 0700000000000000 01 00 01 00");
    let status = ViewStatus { tag: TAG, members: nodes, admits: true, quarantine_ns: 9 };
    let view = format!("{TAG_BYTES} 0700000000000000 01 0900000000000000");
    let report =
        InterfaceReport { network: NetworkId(2), misses_receiver: true, reaches_gateway: false };
    let samples = samples! { Packet:
        packet(ClusterBody::Heartbeat { epoch: 5, members: 7 })
            => padded(1, "0500000000000000 0700000000000000", 58),
        packet(ClusterBody::Regroup(regroup)) => of(2, "0900000000000000 03
            0700000000000000 0000000000000000 0200000000000000 0300000000000000 0200000000000000
            01 02 04 0300000000000000                           # the proposal
            0500000000000000 0100000000000000 0600000000000000  # the rows of nodes 1 and 3"),
        packet(ClusterBody::Poison { epoch: 5, members: 7 }) => of(3, "0500000000000000 0700000000000000"),
        packet(ClusterBody::Leave { epoch: 5 }) => of(4, "0500000000000000"),
        packet(ClusterBody::Probe(applicant)) => of(5, "03000000 02000000 00010000"),
        packet(ClusterBody::Offer { state: OFFER_READY, members: 6 }) => of(6, "01 0600000000000000"),
        packet(ClusterBody::Join(applicant)) => of(7, "03000000 02000000 00010000"),
        packet(ClusterBody::Refusal { error: ClusterError(5083) }) => of(8, "db130000"),
        packet(ClusterBody::Segment(segment))
            => of(9, "0400000000000000 0300000000000000 0200000000000000 01 01 0300 616263"),
        packet(ClusterBody::ShutsDown { epoch: 5 }) => of(10, "0500000000000000"),
        packet(ClusterBody::Ballot(Ballot::ClusterExists)) => of(11, "03"),
        packet(ClusterBody::HeartbeatRequest(5)) => of(12, "0500000000000000"),
        packet(ClusterBody::HeartbeatResponse(5)) => of(13, "0500000000000000"),
        packet(ClusterBody::Seek(seeker)) => of(14, &seek),
        packet(ClusterBody::View(status)) => of(15, &view),
        packet(ClusterBody::Reset) => of(16, ""),
        packet(ClusterBody::InterfaceReport(report)) => of(17, "020100"),
        packet(ClusterBody::Unknown { code: 77, bytes: b"later" }) => of(77, "6c61746572"),
    };
    has_every_kind("Body", ClusterBody::CODES, &samples, 5);
    let kinds = samples! { every RpcKind:
        RpcKind::GlobalUpdate => "01",
        RpcKind::Failover => "02",
        RpcKind::QuorumFile => "03",
        RpcKind::Checkpoint => "05",
        RpcKind::Epoch => "06",
    };
    let ballots = samples! { every Ballot:
        Ballot::Request { sent: SimTime(8), voters: NodeSet::from_bits(7) }
            => "01 0800000000000000 0700000000000000",
        Ballot::Vote { requested: SimTime(8) } => "02 0800000000000000",
        Ballot::ClusterExists => "03",
        Ballot::Withdrawal { sent: SimTime(8) } => "04 0800000000000000",
    };
    [samples, kinds, ballots].concat()
}

fn joins() -> Vec<Sample> {
    let (joiner, incarnation) = (NODE, 6);
    let messages = samples! { every JoinMessage:
        JoinMessage::Snapshot { epoch: 2, sequence: 8, members: vec![(NodeId(1), 4)], bytes: b"db" }
            => "01 0200000000000000 0800000000000000 01 01 0400000000000000 6462",
        JoinMessage::Loaded { sequence: 8 } => "02 0800000000000000",
        JoinMessage::Announcement { joiner, incarnation } => "03 03 0600000000000000",
        JoinMessage::Answer { joiner, incarnation, result: Err(ClusterError(5041)) }
            => "04 03 0600000000000000 b1130000",
        JoinMessage::End { joiner, incarnation } => "05 03 0600000000000000",
        JoinMessage::Unknown { code: 9, bytes: &[1] } => "09 01",
    };
    let snapshot = samples! { Snapshot:
        Snapshot {
            hive: vec![1, 2, 3], updates: vec![], failover: vec![9], quorum_owner: Some(NODE),
            forced_voters: NodeSet::only(NODE),
            absent_nodes: vec![AbsentNode { node: NODE, last_epoch: 7 }], exits: vec![],
        }
            => "03000000 010203 00000000 01000000 09 03 0400000000000000 01 03 0700000000000000",
    };
    let exit = samples! { NodeExit:
        NodeExit { node: NODE, is_quarantined: true, remaining_ns: 8 } => "03 01 0800000000000000",
    };
    let order = samples! { UpdateOrder:
        UpdateOrder { locker: Some(NODE), sequence: 5, seen: vec![ORIGIN] }
            => "03 0500000000000000 01000000 02 07000000 09000000",
    };
    let [members, paused, stopping] = [7, 2, 4].map(NodeSet::from_bits);
    let row = OwnerRow { owner: None, generation: 6, vacant: true, failovers: vec![SimTime(8)] };
    let table = samples! { OwnerTable:
        OwnerTable { members, paused, stopping, groups: vec![(GroupId(5), row)] }
            => "0700000000000000 0200000000000000 0400000000000000 01000000
                0500 00 06000000 01 01000000 0800000000000000",
    };
    [messages, snapshot, exit, order, table].concat()
}

fn updates() -> Vec<Sample> {
    let numbered = "0500000000000000 02 07000000 09000000 03000000 020301";
    let messages = samples! { every UpdateMessage:
        UpdateMessage::Ask { origin: ORIGIN, update: PAUSED } => "01 02 07000000 09000000 020301",
        UpdateMessage::Answer { start: 7, number: 9, result: Ok(()) } => "02 07000000 09000000 00000000",
        UpdateMessage::Request { number: 4 } => "03 04000000",
        UpdateMessage::Grant { number: 4, sequence: 5 } => "04 04000000 0500000000000000",
        UpdateMessage::Apply(NUMBERED) => format!("05 {numbered}"),
        UpdateMessage::Applied { sequence: 5 } => "06 0500000000000000",
        UpdateMessage::Unlock { number: 4 } => "07 04000000",
        UpdateMessage::Report(RepairReport { epoch: 2, sequence: 4, known: vec![NUMBERED] })
            => format!("08 0200000000000000 0400000000000000 01 {numbered}"),
        UpdateMessage::Repaired { epoch: 2 } => "09 0200000000000000",
    };
    let votes = DynamicVotes {
        current: Weights { nodes: NodeSet::from_bits(7), witness: false },
        target: Weights { nodes: NodeSet::from_bits(3), witness: true },
        is_witness_failed: false,
    };
    let updates = samples! { every Update:
        Update::Database([DbChange::DeleteKey("K".into())].into()) => "01 01000000 02 01000000 4b",
        PAUSED => "02 03 01",
        Update::NodeUp { node: NODE, after: 8 } => "03 03 0800000000000000",
        Update::GroupOwner { group: GroupId(5), node: NODE, generation: 6, reason: OwnerChange::Claimed }
            => "04 0500 03 06000000 02",
        Update::Request(DbRequest::EvictNode(NODE)) => "05 04 03",
        Update::Votes(Box::new(VoteChange { epoch: 2, from: DynamicVotes::default(), to: votes }))
            => "06 0200000000000000 0000000000000000 00 0000000000000000 00 00
                0700000000000000 00 0300000000000000 01 00",
        Update::NodeDrained(NODE) => "07 03",
        Update::NodeFailedBack(NODE) => "08 03",
        Update::Barrier => "09",
    };
    let resource = ResourceId(5);
    let requests = samples! { every DbRequest:
        DbRequest::DeleteResource(resource) => "01 0500",
        DbRequest::AddCheckpoint { resource, number: 2, key: "K".into() } => "02 0500 02000000 01000000 4b",
        DbRequest::DeleteCheckpoint { resource, key: "K".into() } => "03 0500 01000000 4b",
        DbRequest::EvictNode(NODE) => "04 03",
        DbRequest::SaveCheckpoint { file: "F".into(), bytes: vec![9] } => "05 01000000 46 01000000 09",
        DbRequest::SetNodeWeight { nodes: NodeSet::from_bits(3), may_vote: true } => "06 0300000000000000 01",
        DbRequest::SetWitness(WitnessChoice::None) => "07 00",
        DbRequest::SetReplica { resource, node: NODE, is_synchronous: Some(false), is_automatic: None }
            => "08 0500 03 0100 00",
    };
    let witnesses = samples! { every WitnessChoice:
        WitnessChoice::None => "00",
        WitnessChoice::Disk => "01",
        WitnessChoice::FileShare(1) => "02 0100",
        WitnessChoice::Cloud(2) => "03 0200",
    };
    let reasons = samples! { every OwnerChange:
        OwnerChange::Moved => "00",
        OwnerChange::FailedOver => "01",
        OwnerChange::Claimed => "02",
        OwnerChange::Drained => "03",
    };
    let changes = samples! { every DbChange:
        DbChange::CreateKey("K".into()) => "01 01000000 4b",
        DbChange::DeleteKey("K".into()) => "02 01000000 4b",
        DbChange::SetValue { key: "K".into(), name: "N".into(), data: DbData::Number(7) }
            => "03 01000000 4b 01000000 4e 02 07000000",
        DbChange::DeleteValue { key: "K".into(), name: "N".into() } => "04 01000000 4b 01000000 4e",
    };
    let data = samples! { every DbData:
        DbData::Text("ä".into()) => "01 02000000 c3a4",
        DbData::Number(0x0102) => "02 02010000",
        DbData::Texts(vec!["a".into(), String::new()]) => "03 02000000 01000000 61 00000000",
        DbData::Bytes(vec![0xFF, 0]) => "04 02000000 ff00",
    };
    [messages, updates, requests, witnesses, reasons, changes, data].concat()
}

fn failovers() -> Vec<Sample> {
    let request = |task, to, key: &str| {
        let what = OwnerRequest { task, id: 5, to, key: key.into() };
        FailoverMessage::Request { request: 4, what }
    };
    let messages = samples! { every FailoverMessage:
        request(OwnerTask::MoveGroup, Some(NODE), "") => "01 04000000 06 0500 03",
        request(OwnerTask::AddCheckpoint, None, r"A\B") => "01 04000000 08 0500 00 415c42",
        FailoverMessage::Answer { request: 4, result: Err(ClusterError(5013)) } => "02 04000000 95130000",
        FailoverMessage::Stopping => "03",
    };
    let tasks = samples! { every OwnerTask:
        OwnerTask::OnlineResource => "01",
        OwnerTask::OfflineResource => "02",
        OwnerTask::FailResource => "03",
        OwnerTask::OnlineGroup => "04",
        OwnerTask::OfflineGroup => "05",
        OwnerTask::MoveGroup => "06",
        OwnerTask::DeleteResource => "07",
        OwnerTask::AddCheckpoint => "08",
        OwnerTask::ForceFailover => "09",
    };
    [messages, tasks].concat()
}

fn files() -> Vec<Sample> {
    let messages = samples! { every FileMessage:
        FileMessage::Request { number: 4, path: "F".into(), operation: QuorumFileOperation::Read }
            => "01 04000000 01000000 46 01",
        FileMessage::NotHere { number: 4 } => "02 04000000",
        FileMessage::Answer { number: 4, result: QuorumFileResult::Failed } => "03 04000000 05",
    };
    let operations = samples! { every QuorumFileOperation:
        QuorumFileOperation::Read => "01",
        QuorumFileOperation::Replace(vec![8, 9]) => "02 0809",
        QuorumFileOperation::Overwrite(vec![8, 9]) => "03 0809",
        QuorumFileOperation::Delete => "04",
    };
    let results = samples! { every QuorumFileResult:
        QuorumFileResult::Done => "01",
        QuorumFileResult::Missing => "02",
        QuorumFileResult::Content(vec![8, 9]) => "03 0809",
        QuorumFileResult::Full => "04",
        QuorumFileResult::Failed => "05",
    };
    let checkpoints = samples! { every CheckpointMessage: CheckpointMessage::Recover => "02", };
    [messages, operations, results, checkpoints].concat()
}

fn shares() -> Vec<Sample> {
    let (base, stamp) =
        (Stamp::default(), Stamp { epoch: 2, version: 3, nodes: NodeSet::from_bits(7) });
    let file = || ShareFile { path: "F".into(), bytes: vec![9] };
    let replica =
        "0200000000000000 0300000000000000 0700000000000000 01000000 01000000 46 01000000 09";
    let changes = samples! { every FileChange:
        FileChange::Replace(file()) => "01 01000000 46 01000000 09",
        FileChange::Append(file()) => "02 01000000 46 01000000 09",
        FileChange::Delete("F".into()) => "03 01000000 46",
    };
    let requests = samples! { every ShareRequest:
        ShareRequest::Claim { epoch: 2 } => "01 0200000000000000",
        ShareRequest::Install { stamp, files: vec![file()] } => format!("02 {replica}"),
        ShareRequest::Update { base, stamp, changes: vec![] }
            => "03 0000000000000000 0000000000000000 0000000000000000
                0200000000000000 0300000000000000 0700000000000000 00000000",
        ShareRequest::Witness { cluster: "C".into(), request: WitnessRequest::Check } => "04 01000000 43 01",
    };
    let responses = samples! { every ShareResponse:
        ShareResponse::Claimed { stamp, files: vec![file()] } => format!("01 {replica}"),
        ShareResponse::Stored => "02",
        ShareResponse::Superseded { epoch: 2 } => "03 0200000000000000",
        ShareResponse::Failed => "04",
        ShareResponse::Witness(WitnessResponse::Healthy) => "05 01",
    };
    [changes, requests, responses].concat()
}

fn epochs() -> Vec<Sample> {
    let message = samples! { EpochMessage:
        EpochMessage { view: 4, step: EpochStep::Accepted } => "0400000000000000 06",
    };
    let steps = samples! { every EpochStep:
        EpochStep::Lead { failures: 1 } => "01 01000000",
        EpochStep::Prepare { epoch: 2 } => "02 0200000000000000",
        EpochStep::Promised { epoch: 2 } => "03 0200000000000000",
        EpochStep::Refused { epoch: 2 } => "04 0200000000000000",
        EpochStep::Accept { epoch: 2, has_witness: true } => "05 0200000000000000 01",
        EpochStep::Accepted => "06",
        EpochStep::Established => "07",
        EpochStep::TooFewVotes => "08",
        EpochStep::Outdated => "09",
    };
    let record = || WitnessRecord { tag: TAG, hive: vec![9] };
    let requests = samples! { every WitnessRequest:
        WitnessRequest::Check => "01",
        WitnessRequest::Claim(TAG) => format!("02 {TAG_BYTES}"),
        WitnessRequest::Store(record()) => format!("03 {TAG_BYTES} 01000000 09"),
    };
    let responses = samples! { every WitnessResponse:
        WitnessResponse::Healthy => "01",
        WitnessResponse::Granted(2) => "02 0200000000000000",
        WitnessResponse::Outdated(record()) => format!("03 {TAG_BYTES} 01000000 09"),
        WitnessResponse::Stored => "04",
        WitnessResponse::Superseded => "05",
        WitnessResponse::Failed => "06",
        WitnessResponse::Empty => "07",
    };
    [message, steps, requests, responses].concat()
}

fn replicas() -> Vec<Sample> {
    let position = winstorm_base::SimDuration(7);
    let fork = Fork { created: winstorm_base::SimTime(5), node: NodeId(2), start: position };
    let requests = samples! { every ReplicaRequest:
        ReplicaRequest::Open(vec![fork]) => "01 01000000 0500000000000000 02 0700000000000000",
        ReplicaRequest::Append(position) => "02 0700000000000000",
    };
    let replies = samples! { every ReplicaReply:
        ReplicaReply::Hardened(position) => "01 0700000000000000",
        ReplicaReply::Recovering => "02",
        ReplicaReply::Refused => "03",
    };
    [requests, replies].concat()
}

/// Returns every sample, after checking each against its value.
pub(crate) fn all() -> Vec<Sample> {
    [datagrams(), joins(), updates(), failovers(), files(), shares(), epochs(), replicas()].concat()
}

#[test]
fn every_kind_of_message_is_its_golden_bytes() {
    all();
}

#[test]
fn no_enum_with_a_layout_is_without_samples() {
    let here = include_str!("cluster_golden.rs");
    let sources = files_in(&["src/protocols/cluster/machines/wire"], &[".rs"]);
    let text: String = sources.iter().map(read_file).collect();
    let names =
        text.split("layout!(enum ").skip(1).filter_map(|rest| rest.split([' ', '<']).next());
    let without: Vec<&str> =
        names.filter(|name| !here.contains(&format!("every {name}:"))).collect();
    assert_eq!(without, ["ClusterBody"], "which is shown within its datagrams");
}

#[test]
fn what_is_no_datagram_is_refused() {
    let good = golden(8, &[1, 0, 0, 0]);
    for len in 0..good.len() {
        assert!(matches!(Packet::decode(&good[..len]), Err(ClusterWireError::Truncated(_))));
    }
    let long = golden(8, &[1, 0, 0, 0, 0]);
    assert_eq!(Packet::decode(&long), Err(ClusterWireError::TooLong(1)));
    let mut other = good.clone();
    other[4] = 1;
    assert_eq!(Packet::decode(&other), Err(ClusterWireError::Version(1)));
    other[0] = b'X';
    assert_eq!(Packet::decode(&other), Err(ClusterWireError::Magic));
    let mut heartbeat = golden(1, &[0; HEARTBEAT_LEN - HEADER_LEN - 4]);
    heartbeat[HEARTBEAT_LEN - 5] = 1;
    assert_eq!(Packet::decode(&heartbeat), Err(ClusterWireError::Padding));
}

#[test]
fn absurd_counts_are_refused_before_anything_is_allocated() {
    assert_eq!(Update::decode(&[1, 255, 255, 255, 255]), Err(ClusterWireError::TooMany(u32::MAX)));
}

#[test]
fn no_flipped_bit_goes_unnoticed() {
    let damaged = |bytes: Vec<u8>| {
        (0..8 * bytes.len()).map(move |bit| {
            let mut copy = bytes.clone();
            copy[bit / 8] ^= 1 << (bit % 8);
            copy
        })
    };
    for sample in datagrams().into_iter().filter(|sample| sample.bytes.starts_with(&MAGIC)) {
        for bytes in damaged(sample.bytes) {
            assert!(Packet::decode(&bytes).is_err(), "{bytes:02x?}");
        }
    }
    let request = ShareRequest::Claim { epoch: 2 };
    for mut bytes in damaged(frame(&request)) {
        assert!(!matches!(take_frame::<ShareRequest>(&mut bytes), Ok(Some(_))));
    }
    assert_eq!(take_frame(&mut frame(&request)), Ok(Some(request)));
}
