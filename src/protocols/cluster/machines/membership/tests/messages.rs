//! Tests that reliable messages arrive exactly once, in order, and only between the intended
//! incarnations.

use super::harness::*;
use crate::machines::membership::channel::Channel;
use crate::machines::wire::Segment;
use crate::{ClusterProfile, NodeId};
use winstorm_base::{RngFactory, SimTime, SortedMap};
use winstorm_test_size::seeds;

/// Builds a message that encodes its sender, its receiver, their generations and a sequence number.
fn message(lab: &MembershipLab, from: u8, to: u8, number: u32, len: usize) -> Vec<u8> {
    let life = |n: u8| lab.nodes[n as usize - 1].generation as u8;
    let mut body = vec![from, life(from), to, life(to)];
    body.extend(number.to_le_bytes());
    body.resize(body.len() + len, number as u8);
    body
}

#[test]
fn messages_come_once_and_in_order_whatever_the_network_does() {
    for seed in seeds(60) {
        let mut lab = MembershipLab::new(3, 2, ClusterProfile::w2k(3), seed).assembled();
        lab.loss = lab.chance.below(250);
        lab.duplicates = lab.chance.below(200);
        lab.delay = (millis(0), millis(60));
        let mut sent = 0;
        for number in 0..60u32 {
            let from = lab.chance.between(1, 3) as u8;
            let to = from % 3 + 1;
            let len =
                if lab.chance.below(8) == 0 { 200_000 } else { lab.chance.below(3000) as usize };
            let body = message(&lab, from, to, number, len);
            lab.send(from, to, body);
            sent += 1;
            let pause = lab.chance.duration(millis(0), millis(200));
            lab.run(pause);
        }
        let all =
            |lab: &MembershipLab| lab.nodes.iter().map(|n| n.received.len()).sum::<usize>() == sent;
        assert!(lab.run_until(secs(120), all), "seed {seed}: some are missing");
        lab.run(secs(5));
        assert!(all(&lab), "seed {seed}: some came twice");
        for node in &lab.nodes {
            let mut last: SortedMap<NodeId, u32> = SortedMap::new();
            for (from, _, body) in &node.received {
                let number = u32::from_le_bytes(body[4..8].try_into().expect("four"));
                assert!(body[8..].iter().all(|&byte| byte == number as u8));
                let before = last.insert(*from, number);
                assert!(before < Some(number), "seed {seed}: {number} after {before:?}");
            }
        }
    }
}

#[test]
fn no_message_outlives_the_incarnation_of_either_end() {
    let mut came = 0;
    for seed in seeds(120) {
        let mut lab = MembershipLab::new(3, 1, ClusterProfile::w2k(3), seed).assembled();
        lab.restart = Some(secs(1));
        lab.delay = (millis(0), secs(2));
        lab.loss = lab.chance.below(100);
        for number in 0..80u32 {
            let from = lab.chance.between(1, 3) as u8;
            let to = from % 3 + 1;
            if lab.nodes.iter().all(|n| n.up) {
                let body = message(&lab, from, to, number, 10);
                lab.send(from, to, body);
            }
            match lab.chance.below(20) {
                0 => lab.crash(from),
                _ if !lab.node(to).up => lab.start(to),
                _ if !lab.node(from).up => lab.start(from),
                _ => {}
            }
            let pause = lab.chance.duration(millis(0), secs(2));
            lab.run(pause);
            for n in 1..=3u8 {
                for (from, life, body) in std::mem::take(&mut lab.node(n).received) {
                    assert_eq!((body[0], body[2]), (from.0, n), "seed {seed}");
                    assert_eq!(u32::from(body[3]), life, "seed {seed}");
                    came += 1;
                }
            }
        }
    }
    assert!(came > seeds(120).end * 8, "{came} came at all");
}

#[test]
fn a_message_of_any_size_arrives() {
    let mut lab = MembershipLab::new(3, 1, ClusterProfile::w2k(3), 1).assembled();
    lab.send(2, 3, vec![0; 65 << 20]);
    assert!(lab.run_until(secs(120), |lab| lab.nodes[2].received.len() == 1));
    assert_eq!(lab.alive(), set(&[1, 2, 3]));
}

/// Tests two channels without membership, over a network that drops, duplicates and reorders
/// packets.
#[test]
fn channels_deliver_once_and_in_order() {
    for seed in seeds(120) {
        let mut rng = RngFactory::new(seed).stream("channel");
        let mut ends = [Channel::default(), Channel::default()];
        let mut wire: SortedMap<(u64, u64), (usize, Vec<u8>, Segment<'static>)> = SortedMap::new();
        let (mut sent, mut got) = ([0u32; 2], [0u32; 2]);
        let mut order = 0;
        let loss = rng.below(400);
        for now in (0..200_000u64).map(|n| n * 1_000_000) {
            let time = SimTime(now);
            if sent.iter().sum::<u32>() < 80 && rng.below(20) == 0 {
                let from = rng.below(2) as usize;
                let mut body = sent[from].to_le_bytes().to_vec();
                body.resize(4 + rng.below(9000) as usize, from as u8);
                ends[from].push(9, body);
                sent[from] += 1;
            }
            while let Some(due) = wire.first_entry().filter(|first| first.key().0 <= now) {
                let (to, bytes, segment) = due.remove();
                let mut complete = Vec::new();
                let segment = Segment { bytes: &bytes, ..segment };
                ends[to].receive(&segment, time, &mut complete, &mut Default::default());
                for (kind, body) in complete {
                    let number = u32::from_le_bytes(body[..4].try_into().expect("four"));
                    assert_eq!((kind, number), (9, got[to]), "seed {seed}");
                    assert!(body[4..].iter().all(|&byte| usize::from(byte) == 1 - to));
                    got[to] += 1;
                }
            }
            for (from, end) in ends.iter_mut().enumerate() {
                end.poll(time, |segment| {
                    for _ in 0..=u64::from(rng.below(10) == 0) {
                        order += 1;
                        if rng.below(1000) >= loss {
                            let at = now + rng.below(40) * 1_000_000;
                            let bytes = segment.bytes.to_vec();
                            let header = Segment { bytes: &[], ..segment };
                            wire.insert((at, order), (1 - from, bytes, header));
                        }
                    }
                });
            }
            if sent.iter().sum::<u32>() == 80 && got == [sent[1], sent[0]] {
                break;
            }
        }
        assert_eq!(got, [sent[1], sent[0]], "seed {seed}");
    }
}
