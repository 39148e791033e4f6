//! The seed corpus: the golden bytes, and conversations built from them.

use super::server::{OPERATIONS, Op, push_step};
use crate::support::bytes_from;
use std::net::Ipv4Addr;
use winstorm_base::{RngFactory, WallTime};
use winstorm_netbios::wins::{Member, NameKind, NameRecord, Origin, Owner, RecordState, VersionId};
use winstorm_netbios::wire::discovery::Announcement;
use winstorm_test_support::golden;
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::NodeType;

pub(crate) fn datagrams() -> Vec<Vec<u8>> {
    golden::name_service().into_iter().map(|(_, bytes)| bytes).collect()
}

/// Returns each replication message split in two ways, and all messages concatenated.
pub(crate) fn streams() -> Vec<Vec<u8>> {
    let messages = Vec::from_iter(golden::replication().into_iter().map(|(_, bytes)| bytes));
    let mut seeds: Vec<Vec<u8>> = messages.iter().map(|m| [&[0], &m[..]].concat()).collect();
    seeds.push([&[6], &messages.concat()[..]].concat());
    seeds
}

pub(crate) fn lmhosts() -> Vec<Vec<u8>> {
    let all = "# a comment\n10.1.0.5 FILES1\n10.1.0.6 DC1 #PRE #DOM:CORP\n10.1.0.7 GATE #MH\n\
               10.1.0.8 FARM1 #SG:FARM\n10.1.0.9 \"APP            \\0x14\"\n\n\
               \t10.1.0.10\tX #pre\r\n10.1.0.11 ANAMETHATISFARTOOLONG\n300.1.1.1 BAD\n";
    let lines = all.lines().map(|line| line.as_bytes().to_vec());
    let wrong =
        ["10.1.0.5", "10.1.0.5 \"OPEN", "#INCLUDE \\\\a\\b", "1.2.3.4 A B", "1.2.3.4 A #DOM:"];
    let wrong = wrong.iter().map(|line| line.as_bytes().to_vec());
    [all.as_bytes().to_vec()].into_iter().chain(lines).chain(wrong).collect()
}

pub(crate) fn stored_records() -> Vec<Vec<u8>> {
    let owner = Owner(Ipv4Addr::new(10, 0, 0, 1));
    let mut seeds = Vec::new();
    for (members, kind) in
        [(0, NameKind::InternetGroup), (1, NameKind::Unique), (25, NameKind::Multihomed)]
    {
        for scope in ["", "sales.example"] {
            let member =
                |n| Member::new(Ipv4Addr::new(10, 1, 0, n), owner, WallTime(u64::from(n) * 77));
            let record = NameRecord {
                name: "FILES1".parse().expect("a name"),
                scope: ScopeId::new(scope.as_bytes()).expect("a scope"),
                kind,
                state: RecordState::Active,
                origin: Origin::Dynamic,
                node_type: NodeType::H,
                owner,
                version: VersionId(70_000),
                stamp: WallTime(1_700_000_000_000_000_000),
                members: (0..members).map(member).collect(),
            };
            seeds.push(bytes_from(|out| record.encode(out)));
        }
    }
    seeds
}

pub(crate) fn announcements() -> Vec<Vec<u8>> {
    let addresses = |n: u8| (1..=n).map(|n| Ipv4Addr::new(10, 0, 0, n)).collect();
    let encode = |(up, count)| {
        bytes_from(|out| Announcement { up, addresses: addresses(count) }.encode(out))
    };
    [(true, 1), (false, 3), (true, 25)].map(encode).into()
}

/// Returns server scripts that contain every golden message once, plus random conversations.
pub(crate) fn scripts() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    let mut all = vec![0];
    for (_, bytes) in golden::name_service() {
        push_step(Op::Datagram, &[&[3], &bytes[..]].concat(), &mut all);
    }
    seeds.push(all);
    let mut all = vec![1];
    for (_, bytes) in golden::replication() {
        push_step(Op::Opened, &[0], &mut all);
        push_step(Op::Data, &[&[0], &bytes[..]].concat(), &mut all);
    }
    seeds.push(all);
    let mut rng = RngFactory::new(3).stream("fuzz/scripts");
    for n in 0..24u8 {
        let mut script = vec![n];
        push_step(Op::Durable, &[], &mut script);
        for _ in 0..60 {
            // Choose mostly requests and replication, with lifecycle and time steps in between.
            let op = match rng.below(20) {
                0..8 => Op::Request,
                8 => Op::AnswerChallenge,
                9 => Op::Connected,
                10 => Op::Opened,
                11..15 => Op::Reply,
                15 => Op::Advance,
                16 => Op::Operator,
                17 => Op::Durable,
                18 => Op::Discovery,
                _ => Op::Advance,
            };
            let len = if op == Op::Reply { 40 } else { 8 };
            let payload: Vec<u8> = (0..len).map(|_| rng.next_u64() as u8).collect();
            push_step(op, &payload, &mut script);
        }
        seeds.push(script);
    }
    assert_eq!(Op::PowerCut as u8 + 1, OPERATIONS);
    seeds
}

/// Returns every kind of message between cluster nodes.
pub(crate) fn cluster() -> Vec<Vec<u8>> {
    crate::wire::cluster_golden::all().into_iter().map(|sample| sample.bytes).collect()
}
