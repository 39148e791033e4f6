//! Tests of a hardened server: forged answers to challenges, and static-only names.

use super::scripted_partners::w2k3;
use super::*;
use crate::machines::wins::core::Ctx;
use crate::machines::wins::replication::apply::{admit_replica, apply, to_wire};
use winstorm_base::SortedSet;

fn harden(bench: &mut Bench, seed: u64) {
    bench.give(WinsInput::Stop);
    bench.server.harden(RngFactory::new(seed).stream("ids"));
    let static_only = vec!["WPAD.".into(), "isatap".into()];
    bench.server.set_policy(Policy { static_only, ..Policy::default() });
    bench.tickets = 0;
    bench.give(WinsInput::Start);
}

fn hardened(seed: u64) -> Bench {
    let mut bench =
        Bench::new(WinsProfile { migrate_on: true, ..WinsProfile::new(WinsVersion::W2k3, 0) });
    harden(&mut bench, seed);
    bench
}

/// Answers the last challenge for the name `A` from host `from`, with the correct transaction ID.
fn answer(bench: &mut Bench, from: u8, positive: bool) {
    bench.answer_challenge(host(from), "A", positive.then_some(&[host(from)]));
}

/// Returns a replica of `text` that maps to host 66.
fn replica(text: &str, origin: Origin) -> NameRecord {
    let (other, _) = Bench::seeded(nt40(), text, (Unique, Active, origin), OTHER, &[66]);
    other.get(text).unwrap().clone()
}

fn receive(bench: &mut Bench, replica: NameRecord) {
    let ctx = &mut Ctx { core: &mut bench.server.core, now: bench.now, out: &mut bench.out };
    let wire = to_wire(&replica, replica.owner);
    if let Some(admitted) = admit_replica(&wire, replica.owner, ReplicationScope::All, ctx) {
        apply(admitted, ctx);
    }
    bench.durable();
}

fn blocked(bench: &Bench) -> usize {
    bench.seen.iter().filter(|seen| matches!(seen, Observation::NameBlocked { .. })).count()
}

#[test]
fn only_a_real_server_protects_a_full_list_from_a_third_party() {
    let members = Vec::from_iter((1..=25).map(host));
    let listed = Vec::from_iter((1..=26).map(host));
    for (text, kind) in [("CORP#1C", InternetGroup), ("GATE", Multihomed)] {
        for (mut bench, is_real) in [(hardened(1), true), (Bench::new(w2k3()), false)] {
            bench.seed(text, (kind, Active, Dynamic), OWN, &members);
            let request = bench.claim(26, &name(text), kind, false);
            let before = bench.sent.len();
            if bench.request(host(66), &request) == Reply::Wack {
                bench.answer_challenge(host(1), text, Some(&listed));
            }
            let last = bench.sent.iter().rposition(|sent| *sent.to.ip() == host(66));
            let reply = bench.reply_since(last.unwrap_or(before), host(66));
            let expected = if is_real { Reply::Negative(Rcode::Refused) } else { Reply::Positive };
            assert_eq!(reply, expected, "{text}");
            assert_eq!(bench.get(text).unwrap().has_address(host(1)), is_real, "{text}");
        }
    }
}

#[test]
fn only_an_address_that_was_asked_can_answer_a_challenge() {
    for (positive, by_replica) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut bench = hardened(1);
        bench.seed("A", (Multihomed, Active, Dynamic), OWN, &[host(1), host(3)]);
        match by_replica {
            true => receive(&mut bench, replica("A", Dynamic)),
            false => assert_eq!(bench.register(66, "A", Multihomed), Reply::Wack),
        }
        // Neither the claimant nor the holder's second address has been asked.
        answer(&mut bench, 66, positive);
        answer(&mut bench, 3, positive);
        assert_eq!(bench.server.challenges_in_progress(), 1);
        assert!(bench.saw(WinsEvent::StrayChallengeAnswer));
        while bench.challenges(0).last().unwrap().1 != host(3) {
            bench.wait(SimDuration::from_millis(100));
        }
        // The holder may answer from an address that was asked earlier.
        answer(&mut bench, 1, true);
        assert_eq!(bench.server.challenges_in_progress(), 0);
        assert!(!bench.get("A").unwrap().has_address(host(66)));
    }
}

#[test]
fn only_the_holder_can_answer_a_release_demand() {
    let mut bench = hardened(1);
    let (name, scope) = (name("A"), ScopeId::none());
    let demand = ReleaseDemand { name, scope, group: false, address: host(1) };
    bench.server.core.demands_wanted.push(demand);
    bench.durable();
    let mut response = bench.sent.last().unwrap().bytes.clone();
    response[2] |= 0x80;
    for (from, outstanding) in [(66, 1), (1, 0)] {
        bench.request(host(from), &response);
        assert_eq!(bench.server.challenges.demands, outstanding);
    }
}

#[test]
fn transaction_ids_follow_no_pattern_and_depend_on_the_seed() {
    let ids = |seed| -> Vec<u16> {
        let mut bench = hardened(seed);
        for n in 0..20 {
            bench.register(1, &format!("N{n}"), Unique);
            bench.register(2, &format!("N{n}"), Unique);
        }
        bench.challenges(0).iter().map(|challenge| challenge.2).collect()
    };
    let steps: SortedSet<u16> = ids(1).windows(2).map(|two| two[1].wrapping_sub(two[0])).collect();
    assert_eq!(steps.len(), 19);
    assert_eq!(ids(1), ids(1));
    assert_ne!(ids(1), ids(2));
}

#[test]
fn no_spelling_of_a_static_only_name_can_be_registered() {
    let mut bench = hardened(1);
    let listed =
        ["WPAD", "wPad", "WPAD.", "WPAD.CORP", "WPAD\0\0", "WPAD \0X", "ISATAP", "Isatap."];
    for text in listed.into_iter().chain(["WPAD2", "WPAD X", "XWPAD", "WPA"]) {
        let refused = listed.contains(&text);
        for (suffix, kind) in [(0, Unique), (0x20, Multihomed), (3, Group), (0x1C, InternetGroup)] {
            let mut raw = [b' '; 16];
            raw[..text.len()].copy_from_slice(text.as_bytes());
            raw[15] = suffix;
            for refresh in [false, true] {
                let bytes = bench.claim(66, &NetbiosName::from_bytes(raw), kind, refresh);
                let reply = bench.request(host(66), &bytes);
                assert_eq!(reply == Reply::Negative(Rcode::Refused), refused, "{text:?} {kind:?}");
            }
        }
    }
    assert_eq!((blocked(&bench), bench.server.core.names.len()), (8 * 8, 4 * 4));
    let (bytes, before) = (bench.claim(66, &name("WPAD"), Unique, false), bench.sent.len());
    let from = SocketAddrV4::new(host(66), PORT);
    bench.give(WinsInput::Overflow { from, bytes: &bytes, ttl: Some(300) });
    assert_eq!(bench.reply_since(before, host(66)), Reply::Negative(Rcode::Refused));
}

#[test]
fn a_static_only_name_is_answered_from_static_mappings_alone() {
    let mut bench = hardened(1);
    receive(&mut bench, replica("WPAD", Dynamic));
    let scope = ScopeId::new(b"CORP").unwrap();
    receive(&mut bench, NameRecord { scope, ..replica("WPAD", Dynamic) });
    assert_eq!((blocked(&bench), bench.server.core.names.len()), (2, 0));
    receive(&mut bench, replica("ISATAP", Static));
    assert_eq!(bench.query("ISATAP"), Some((false, vec![host(66)])));
    // MigrateOn does not apply to these names.
    bench.seed("WPAD", (Unique, Active, Static), OWN, &[host(1)]);
    bench.register(66, "WPAD", Unique);
    receive(&mut bench, replica("WPAD", Dynamic));
    bench.wait(SimDuration::from_mins(1));
    assert_eq!(bench.query("WPAD"), Some((false, vec![host(1)])));
}

#[test]
fn stored_dynamic_addresses_of_static_only_names_are_deleted_at_startup() {
    let mut bench = Bench::new(nt40());
    bench.register(66, "WPAD", Group);
    bench.seed("WPAD.", (Unique, Active, Dynamic), OTHER, &[host(66)]);
    bench.seed("ISATAP#20", (InternetGroup, Active, Static), OWN, &[host(1)]);
    bench.register(66, "ISATAP#20", InternetGroup);
    harden(&mut bench, 1);
    assert_eq!((blocked(&bench), bench.server.core.names.len()), (3, 1));
    assert_eq!(bench.query("ISATAP#20"), Some((true, vec![host(1)])));
}

#[test]
fn a_controller_of_another_server_stays_listed_when_the_own_ones_expire() {
    for (mut bench, stays) in [(Bench::new(w2k3()), false), (hardened(1), true)] {
        bench.register(1, "D#1C", InternetGroup);
        let mut merged = bench.get("D#1C").unwrap().clone();
        merged.members.push(Member::new(host(2), Owner(OTHER), merged.stamp));
        bench.server.core.put(merged.clone(), &mut bench.out);
        bench.wait(SimDuration::from_hours(60 * 24));
        let active = bench.get("D#1C").filter(|record| record.is_active());
        assert_eq!(active.is_some(), stays);
        if let Some(record) = active {
            assert_eq!(Vec::from_iter(record.addresses()), [host(2)]);
            assert_eq!(record.version, merged.version.next(), "partners learn of it once");
        }
    }
}

#[test]
fn a_replica_during_the_challenge_refuses_a_host_only_if_another_defends_the_name() {
    let refused = Reply::Negative(Rcode::Active);
    for (mut bench, in_replica, is_defended, reply) in [
        (Bench::new(w2k3()), 2, false, refused.clone()),
        (hardened(1), 1, false, Reply::Positive),
        (hardened(1), 2, false, Reply::Positive),
        (hardened(1), 3, false, Reply::Positive),
        (hardened(1), 3, true, refused),
    ] {
        bench.register(1, "A", Unique);
        assert_eq!(bench.register(2, "A", Unique), Reply::Wack);
        let sent = bench.sent.len();
        bench.seed("A", (Unique, Active, Dynamic), OTHER, &[host(in_replica)]);
        bench.holder_answers("A", None);
        if is_defended {
            bench.holder_answers("A", Some(&[host(in_replica)]));
        }
        bench.wait(SimDuration::from_secs(4));
        assert_eq!(bench.reply_since(sent, host(2)), reply);
    }
}

#[test]
fn a_request_whose_record_changes_during_two_challenges_is_dropped() {
    let mut bench = hardened(1);
    bench.register(1, "A", Unique);
    assert_eq!(bench.register(2, "A", Unique), Reply::Wack);
    let mut sent = 0;
    for owner in [OTHER, host(99)] {
        sent = bench.sent.len();
        bench.seed("A", (Unique, Active, Dynamic), owner, &[host(3)]);
        bench.holder_answers("A", None);
    }
    bench.wait(SimDuration::from_secs(4));
    assert_eq!(bench.reply_since(sent, host(2)), Reply::Silence);
}
