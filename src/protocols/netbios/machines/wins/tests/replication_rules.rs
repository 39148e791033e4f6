//! Rule-by-rule tests of a WINS server as its partners see it: triggers, pulls, associations,
//! verification and discovery.

use super::scripted_partners::*;
use super::*;
use crate::machines::wins::replication::{BACKOFF_INTERVALS, DISCOVERED_PARTNERS, NAME_LEN_MAX};
use crate::machines::wire::discovery::Announcement;
use crate::machines::wire::replication::{
    OwnerRecord, ReplicaAddresses, ReplicaMember, ReplicaRecord, ReplicationBody, Start,
    StopReason, VERSION_MINOR_NT4, VERSION_MINOR_W2K,
};

const SECOND: SimDuration = SimDuration::from_secs(1);
const DAY: SimDuration = SimDuration::from_days(1);

// rule: assoc/handle, assoc/wrong-handle, assoc/order, assoc/responder, peer/start
#[test]
fn a_handle_is_good_on_its_own_connection_and_a_map_request_is_answered_where_its_handle_belongs() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
    let (one, two) = (bench.associate(A, 5), bench.associate(A, 5));
    assert_ne!(one.handle, two.handle);
    bench.send_message(one.stream, &Message::start_request(PEER_HANDLE, 5));
    let ReplicationBody::StartResponse(start) = bench.receive(one) else { panic!() };
    assert_eq!(start.sender_handle, one.handle, "a second start gets the same handle");
    // With the other connection's handle, only map requests are answered, and on that other
    // connection.
    bench.send_message(two.stream, &Message::map_request(one.handle));
    assert!(bench.take_messages(two.stream).is_empty());
    assert!(matches!(bench.receive(one), ReplicationBody::MapResponse { .. }));
    bench.send_message(two.stream, &Message::records_request(one.handle, up_to(OWN, 9)));
    bench.send_message(two.stream, &Message::map_request(0));
    bench.send_message(two.stream, &Message::stop(one.handle, StopReason::Error));
    let stranger = bench.associate(STRANGER, 5);
    bench.send_message(stranger.stream, &Message::map_request(one.handle));
    assert!(bench.streamed.is_empty() && bench.closed.is_empty(), "wrong handles are ignored");
    bench.send_message(one.stream, &Message::stop(one.handle, StopReason::Normal));
    assert_eq!(bench.closed, [one.stream], "the right one closes, without an answer");
    assert!(bench.streamed.is_empty());
}

// rule: repl-wire/reserved-bits, event/4196-none
#[test]
fn a_message_without_the_wins_marker_bits_is_answered_or_logged() {
    let strange = |profile| {
        let mut bench = Bench::with_partners(profile, vec![partner(A)]);
        let conn = bench.associate(A, 5);
        let message = Message { reserved: 0x1234, ..Message::map_request(conn.handle) };
        bench.send_message(conn.stream, &message);
        (bench.take_messages(conn.stream), bench.saw(WinsEvent::NotWinsMessage))
    };
    let (answers, _) = strange(w2k3());
    let start = Start { sender_handle: 0x0A, major: 1, minor: 0 };
    assert_eq!((answers[0].reserved, answers[0].handle), (0x8583, 0));
    assert_eq!(answers[0].body, ReplicationBody::StartRequest(start));
    let (answers, logged) = strange(profile(WinsVersion::Nt35, 0));
    assert!(answers.is_empty() && logged);
}

// rule: assoc/major, assoc/minor, assoc/8-9-for-minor-5
#[test]
fn only_the_major_version_two_is_answered_and_the_minor_one_is_never_kept() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
    let stream = bench.connect_from(A);
    let odd = Start { sender_handle: 1, major: 3, minor: 5 };
    let body = ReplicationBody::StartRequest(odd);
    bench.send_message(stream, &Message { body, ..Message::start_request(1, VERSION_MINOR_W2K) });
    assert!(bench.streamed.is_empty() && bench.closed.is_empty());
    for (minor, persistent) in [(VERSION_MINOR_W2K, true), (4, false), (VERSION_MINOR_NT4, false)] {
        let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
        bench.operate(OperatorAction::PushNow { partner: None, propagate: false });
        let mut conn = bench.take_connect(A, minor);
        if !persistent {
            // The notification uses a dedicated connection, over which the peer then pulls.
            conn = bench.take_connect(A, minor);
        }
        let told = bench.take_messages(conn.stream);
        let told = told.iter().filter_map(|m| match &m.body {
            ReplicationBody::Notification(notification) => Some(notification.persistent),
            _ => None,
        });
        let told: Vec<bool> = told.collect();
        assert_eq!(told, [persistent], "minor {minor}");
    }
}

// rule: peer/stranger-pull, peer/stranger-notification, partner/only-configured, event/4121-4126
// rule: event/4119-4124
#[test]
fn servers_that_are_not_partners_are_refused() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
    let conn = bench.associate(STRANGER, 5);
    bench.send_message(conn.stream, &Message::map_request(conn.handle));
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Error));
    assert!(bench.closed.contains(&conn.stream) && bench.saw(WinsEvent::PullRefused));
    let conn = bench.associate(STRANGER, 5);
    bench.send_message(conn.stream, &notification(conn, true, false, &[up_to(STRANGER, 9)]));
    assert!(bench.saw(WinsEvent::NotificationRefused) && bench.connects.is_empty());
}

// rule: peer/open-house, peer/stranger-statics, pull/states-sent, assoc/max-zero, event/4120-4125
#[test]
fn with_any_partner_allowed_non_partners_get_static_records_only_before_2003() {
    for (version, with_statics) in
        [(WinsVersion::Nt40, 2), (WinsVersion::W2k, 2), (WinsVersion::W2k3, 1)]
    {
        let row = profile(version, 0);
        let open = WinsProfile { only_configured_partners: false, detailed_events: true, ..row };
        let mut bench = Bench::with_partners(open, Vec::new());
        bench.register(1, "ALIVE#20", Unique);
        bench.operate(OperatorAction::ImportLmhosts { text: b"10.0.0.7 FIXED\n".to_vec() });
        let conn = bench.associate(STRANGER, 5);
        let all = bench.request_records(conn, OwnerRecord::new(OWN, 1, 0));
        let (fixed, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|r| r.is_static);
        assert_eq!((others.len(), !fixed.is_empty()), (1, with_statics == 2), "{version:?}");
        bench.send_message(conn.stream, &notification(conn, true, false, &[up_to(STRANGER, 9)]));
        assert!(bench.saw(WinsEvent::NotificationAccepted));
    }
}

// rule: partner/only-dynamic, pull/any-order
#[test]
fn only_dynamic_records_go_to_a_partner_that_wants_no_others_in_the_order_of_versions() {
    let mut dynamic = partner(A);
    dynamic.push.as_mut().unwrap().only_dynamic = true;
    let mut bench = Bench::with_partners(w2k3(), vec![dynamic]);
    for n in 1..5 {
        bench.register(9 - n, &format!("HOST{n}#20"), Unique);
    }
    bench.operate(OperatorAction::ImportLmhosts { text: b"10.0.0.7 FIXED\n".to_vec() });
    let conn = bench.associate(A, 5);
    let records = bench.request_records(conn, OwnerRecord::new(OWN, 1, 99));
    let versions: Vec<u64> = records.iter().map(|r| r.version).collect();
    assert!(versions.len() == 4 && versions.is_sorted() && records.iter().all(|r| !r.is_static));
}

// rule: partner/replication-type, event/none-4161
#[test]
fn only_domain_names_replicate_when_configured_and_old_versions_ignore_the_setting() {
    let names = |profile: WinsProfile| {
        let mut bench = Bench::with_partners(profile, vec![partner(A)]);
        bench.register(1, "CORP#1B", Unique);
        bench.register(2, "CORP#1C", Group);
        bench.register(3, "CLIENT#20", Unique);
        let conn = bench.associate(A, 5);
        let sent = bench.request_records(conn, OwnerRecord::new(OWN, 1, 99)).len();
        let incoming = [unique("OTHER#20", 4, 4), unique("OTHER#1B", 5, 4)];
        bench.feed(A, A, &incoming);
        (sent, bench.get("OTHER#20").is_some(), bench.get("OTHER#1B").is_some(), bench)
    };
    let partial = |version, sp| WinsProfile { only_domain_names: true, ..profile(version, sp) };
    let (sent, plain, domain, bench) = names(partial(WinsVersion::Nt40, 6));
    assert_eq!((sent, plain, domain), (2, false, true), "the sender and the puller sift");
    assert!(bench.saw(WinsEvent::PartialReplication));
    let (sent, plain, domain, _) = names(partial(WinsVersion::Nt351, 5));
    assert_eq!((sent, plain, domain), (3, true, true));
}

// rule: pull/maps, pull/merge-maps, pull/best-partner, pull/range, pull/up-to-date, pull/maximum-after
// rule: pull/closed
#[test]
fn each_owner_is_asked_of_the_partner_that_knows_most_and_only_for_what_is_new() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A), partner(B)]);
    bench.operate(OperatorAction::PullNow { partner: None });
    let from_a = bench.take_connect(A, VERSION_MINOR_NT4);
    bench.receive(from_a);
    let map = vec![up_to(STRANGER, 5), up_to(A, 3)];
    bench.send_map(from_a, map);
    let from_b = bench.take_connect(B, VERSION_MINOR_NT4);
    bench.receive(from_b);
    let map = vec![OwnerRecord::new(STRANGER, 4, 8), up_to(A, 2)];
    bench.send_map(from_b, map);
    let range = |wanted: OwnerRecord| (wanted.owner, wanted.version_min, wanted.version_max);
    assert_eq!(range(bench.receive_request(from_a)), (A, 1, 3));
    bench.send_records(from_a, vec![unique("A#20", 2, 2)]);
    assert_eq!(range(bench.receive_request(from_b)), (STRANGER, 1, 8));
    bench.send_records(from_b, Vec::new());
    assert_eq!((bench.maximum(A), bench.maximum(STRANGER)), (3, 8), "as announced, holes or not");
    assert!(bench.saw(WinsEvent::NoRecordsInRange));
    for conn in [from_a, from_b] {
        assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
        assert!(bench.closed.contains(&conn.stream));
    }
    // With no new versions, no records are requested.
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    assert_eq!(bench.pulled(A, &[up_to(A, 3), up_to(STRANGER, 8)], &[]), []);
}

// rule: pull/holes, event/4206-4227
#[test]
fn an_empty_range_is_logged_and_was_an_error_in_35() {
    let ask = |profile| {
        let mut bench = Bench::with_partners(profile, vec![partner(A)]);
        let conn = bench.associate(A, 1);
        let wanted = OwnerRecord::new(OWN, 5, 9);
        bench.send_message(conn.stream, &Message::records_request(conn.handle, wanted));
        assert!(bench.saw(WinsEvent::RangeEmpty));
        bench.receive(conn)
    };
    assert_eq!(ask(nt40()), ReplicationBody::RecordsResponse(Vec::new()));
    assert_eq!(ask(profile(WinsVersion::Nt35, 0)), ReplicationBody::Stop(StopReason::Error));
}

// rule: pull/self-higher, pull/own-records, conflict/order/never-own, event/4274-4295, backup/own-records
#[test]
fn own_records_come_back_only_into_an_empty_database_and_raise_the_counter() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.operate(OperatorAction::PullNow { partner: None });
    let asked = bench.pulled(A, &[up_to(OWN, 70)], &[unique("MINE#20", 66, 6)]);
    assert_eq!((asked[0].owner, asked[0].version_min, asked[0].version_max), (OWN, 1, 70));
    let record = bench.get("MINE#20").unwrap();
    assert_eq!(record.stamp, bench.now.wall + nt40().renewal_interval, "it ages as ours");
    assert!(bench.own_maximum().0 >= 70 && bench.saw(WinsEvent::CounterRaised));
    bench.operate(OperatorAction::PullNow { partner: None });
    let asked = bench.pulled(A, &[up_to(OWN, 90)], &[unique("LOST#20", 80, 8)]);
    assert!(asked.is_empty() && bench.get("LOST#20").is_none());
    assert!(bench.own_maximum().0 >= 90);
}

// rule: pull/own-records, version/self-repair
#[test]
fn a_start_without_records_asks_each_partner_once_whatever_was_entered_before_it_answers() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A), partner(B)]);
    for (n, text) in (1..).zip(["SAME#20", "NEW#20", "MOVED#20"]) {
        bench.register(n, text, Unique);
    }
    let lost = [unique("SAME#20", 1, 1), unique("OLD#20", 2, 9), unique("MOVED#20", 3, 8)];
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    let asked = bench.pulled(A, &[up_to(OWN, 3)], &lost);
    assert_eq!((asked[0].owner, asked[0].version_min, asked[0].version_max), (OWN, 1, 3));
    let seen = |bench: &Bench, text: &str| {
        let record = bench.get(text).unwrap();
        (record.version.0, record.addresses().next().unwrap())
    };
    assert_eq!(seen(&bench, "SAME#20"), (1, host(1)), "the partner holds it as it is here");
    assert_eq!(seen(&bench, "OLD#20"), (2, host(9)), "it came back");
    // Records whose versions the partner already holds for other records get new versions, which it
    // will request.
    assert!(seen(&bench, "NEW#20").0 > 3 && seen(&bench, "MOVED#20").0 > 3);
    assert_eq!(seen(&bench, "MOVED#20").1, host(3), "what was registered last counts");
    // The other partner holds more and is asked too. After that, no partner is asked again.
    bench.operate(OperatorAction::PullNow { partner: Some(B) });
    let asked = bench.pulled(B, &[up_to(OWN, 40)], &[unique("OLDER#20", 33, 7)]);
    assert_eq!((asked[0].version_min, asked[0].version_max), (1, 40));
    assert_eq!(seen(&bench, "OLDER#20"), (33, host(7)));
    assert!(seen(&bench, "NEW#20").0 > 40, "its version was taken there");
    for from in [A, B] {
        bench.operate(OperatorAction::PullNow { partner: Some(from) });
        assert_eq!(bench.pulled(from, &[up_to(OWN, 41)], &[]), []);
    }
}

// rule: event/4144-none
#[test]
fn entries_of_the_log_name_the_partner_and_the_name_they_are_about() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    for _ in 0..4 {
        bench.operate(OperatorAction::PushNow { partner: None, propagate: false });
        if let Some((_, stream, _)) = bench.connects.pop() {
            bench.give(WinsInput::StreamClosed { stream, reason: StreamEnd::Refused });
        }
    }
    // The log entry names the partner even though a client is served in the meantime.
    assert_eq!(bench.about(WinsEvent::NotificationSkipped), Some(EventSubject::peer(A)));
    bench.register(1, "HELD#20", Unique);
    bench.release(2, "HELD#20", false);
    let about = EventSubject::name(name("HELD#20"), host(2));
    assert_eq!(bench.about(WinsEvent::ReleaseAddressMismatch), Some(about));
}

// rule: partner/retries, event/4230-4251
#[test]
fn a_silent_partner_is_retried_at_its_interval_and_then_left_alone() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    for attempt in 0..=3 {
        assert!(bench.wait_for_connect(INTERVAL).is_some(), "attempt {attempt}");
        let (_, stream, _) = bench.connects.remove(0);
        assert!(!bench.saw(WinsEvent::PullFailed));
        bench.give(WinsInput::StreamClosed { stream, reason: StreamEnd::Refused });
    }
    assert!(bench.saw(WinsEvent::PullFailed));
    let rest = INTERVAL * u64::from(BACKOFF_INTERVALS);
    assert_eq!(bench.wait_for_connect(rest), None, "left alone");
    assert!(bench.wait_for_connect(INTERVAL).is_some());
}

// rule: trigger/throttle
#[test]
fn a_partner_that_failed_three_times_in_five_minutes_is_not_notified() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    for failure in 1..=4 {
        bench.operate(OperatorAction::PushNow { partner: None, propagate: false });
        let attempted = !bench.connects.is_empty();
        assert_eq!(attempted, failure <= 3, "failure {failure}");
        if let Some((_, stream, _)) = bench.connects.pop() {
            bench.give(WinsInput::StreamClosed { stream, reason: StreamEnd::Refused });
        }
    }
    assert!(bench.saw(WinsEvent::NotificationSkipped));
    bench.wait(SimDuration::from_mins(5) + SECOND);
    bench.operate(OperatorAction::PushNow { partner: None, propagate: false });
    assert!(!bench.connects.is_empty());
}

/// Registers up to `limit` names, stopping when the server connects to send a notification.
fn changes_until_notified(
    profile: WinsProfile,
    update_count: Option<u32>,
    limit: u8,
) -> Option<u8> {
    let mut told = partner(A);
    told.push.as_mut().unwrap().update_count = update_count;
    let mut bench = Bench::with_partners(profile, vec![told]);
    (1..=limit).find(|n| {
        bench.register(*n, &format!("N{n}#20"), Unique);
        !bench.connects.is_empty()
    })
}

// rule: partner/update-count, trigger/update-count, trigger/35-every-change
#[test]
fn twenty_changes_at_least_notify_and_each_one_in_35() {
    assert_eq!(changes_until_notified(nt40(), Some(20), 60), Some(20));
    assert_eq!(changes_until_notified(nt40(), Some(5), 60), Some(20), "the least is 20");
    assert_eq!(changes_until_notified(nt40(), Some(30), 60), Some(30));
    assert_eq!(changes_until_notified(nt40(), None, 60), None);
    assert_eq!(changes_until_notified(profile(WinsVersion::Nt35, 0), Some(20), 60), Some(1));
}

// rule: trigger/admin, pull/notified, assoc/turned
#[test]
fn a_non_persistent_notification_reverses_the_roles_on_its_connection() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A), partner(B)]);
    bench.feed(B, B, &[unique("B#20", 4, 4)]);
    bench.operate(OperatorAction::PushNow { partner: Some(A), propagate: false });
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    let told = bench.receive_notification(conn);
    assert!(!told.persistent && !told.propagate && told.initiator == OWN);
    let owners: Vec<Ipv4Addr> = told.owners.iter().map(|o| o.owner).collect();
    assert_eq!(owners, [OWN, B], "all owners without propagation");
    let records = bench.request_records(conn, OwnerRecord::new(B, 1, 4));
    assert_eq!(records.len(), 1);
    bench.send_message(conn.stream, &Message::stop(conn.handle, StopReason::Normal));
    bench.operate(OperatorAction::PushNow { partner: Some(A), propagate: true });
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    let told = bench.receive_notification(conn);
    assert!(told.propagate && told.owners.len() == 1 && told.owners[0].owner == OWN);
    // In the other direction, only the notifier is asked, and only for newer versions.
    let conn = bench.associate(A, VERSION_MINOR_NT4);
    bench.send_message(conn.stream, &notification(conn, false, false, &[up_to(A, 2), up_to(B, 4)]));
    let wanted = bench.receive_request(conn);
    assert_eq!((wanted.owner, wanted.version_min, wanted.version_max), (A, 1, 2));
    bench.send_records(conn, vec![unique("A#20", 2, 2)]);
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
}

// rule: partner/address-change, trigger/address-change
#[test]
fn an_address_change_is_pushed_at_once_with_propagation_and_only_own_versions() {
    for told_of_addresses in [true, false] {
        let mut peer = partner(A);
        let push = peer.push.as_mut().expect("a push partner");
        (push.on_address_change, push.update_count) = (told_of_addresses, None);
        let mut bench = Bench::with_partners(nt40(), vec![peer, partner(B)]);
        bench.feed(B, B, &[unique("B#20", 4, 4)]);
        bench.register(1, "MOVER#20", Unique);
        assert!(bench.connects.is_empty(), "a new name is no new address");
        // The old holder does not respond to the challenge, so the name moves.
        bench.register(2, "MOVER#20", Unique);
        bench.wait(SECOND * 20);
        let moved = bench.get("MOVER#20").expect("a record");
        assert_eq!(moved.addresses().collect::<Vec<_>>(), [host(2)]);
        assert_eq!(!bench.connects.is_empty(), told_of_addresses);
        if told_of_addresses {
            let conn = bench.take_connect(A, VERSION_MINOR_NT4);
            let told = bench.receive_notification(conn);
            assert!(told.propagate && told.initiator == OWN);
            assert!(told.owners.len() == 1 && told.owners[0].owner == OWN);
        }
    }
}

/// Sends the server a propagating notification from partner A, and answers the resulting pull with
/// `records`. Returns the initiator and the owners of each notification that the server then
/// forwards to partner B.
fn forwarded_notifications(
    profile: WinsProfile,
    records: &[ReplicaRecord],
) -> Vec<(Ipv4Addr, Vec<Ipv4Addr>)> {
    let mut bench = Bench::with_partners(profile, vec![partner(A), partner(B)]);
    let conn = bench.associate(A, VERSION_MINOR_NT4);
    bench.send_message(conn.stream, &notification(conn, false, true, &[up_to(A, 2)]));
    bench.receive(conn);
    bench.send_records(conn, records.to_vec());
    assert!(bench.connects.iter().all(|&(.., to)| to == B), "never back to the sender");
    if bench.connects.is_empty() {
        return Vec::new();
    }
    let conn = bench.take_connect(B, VERSION_MINOR_NT4);
    let told = bench.receive_notification(conn);
    assert!(told.propagate);
    vec![(told.initiator, told.owners.iter().map(|o| o.owner).collect())]
}

// rule: trigger/propagate, trigger/loop-stops
#[test]
fn propagation_continues_only_with_new_records_and_names_its_initiator() {
    let records = [unique("A#20", 2, 2)];
    assert_eq!(forwarded_notifications(nt40(), &records), [(A, vec![A])]);
    assert_eq!(forwarded_notifications(nt40(), &[]), [], "nothing was pulled");
    // Q129816: version 3.5 loses the initiator, so a notification can circulate forever.
    let circulating = forwarded_notifications(profile(WinsVersion::Nt35, 0), &records);
    assert_eq!(circulating, [(OWN, vec![OWN, A])]);
}

// rule: partner/persona-non-grata, conflict/order/blocked, partner/persona-grata
#[test]
fn banned_owners_are_not_asked_for_and_leave_no_members_behind() {
    let ban = |profile: WinsProfile| WinsProfile { persona_non_grata: vec![STRANGER], ..profile };
    let list = |members: &[(Ipv4Addr, u8)]| {
        let members =
            members.iter().map(|&(owner, n)| ReplicaMember { owner, address: host(n) }).collect();
        let addresses = ReplicaAddresses::SpecialGroup(members);
        ReplicaRecord::new(name("CORP#1C"), ScopeId::none(), 3, addresses)
    };
    let pull = |profile: WinsProfile| {
        let mut bench = Bench::with_partners(profile, vec![partner(A)]);
        bench.operate(OperatorAction::PullNow { partner: None });
        let mixed = [list(&[(A, 1), (STRANGER, 2)])];
        let asked = bench.pulled(A, &[up_to(A, 3), up_to(STRANGER, 9)], &mixed);
        let owners: Vec<Ipv4Addr> = asked.iter().map(|wanted| wanted.owner).collect();
        let members = bench.get("CORP#1C").map_or(0, |record| record.members.len());
        let known = bench.server.core().owner_versions().any(|(o, _)| o.address() == STRANGER);
        (owners, members, known)
    };
    assert_eq!(pull(ban(w2k3())), (vec![A], 1, false));
    // Q312141: the members' owners are not checked, so the banned owner reappears.
    assert_eq!(pull(ban(nt40())), (vec![A], 2, true));
    // Q312964: with a list of allowed owners, groups still contain members of other owners.
    let only = WinsProfile { persona_grata: Some(vec![A]), ..w2k3() };
    assert_eq!(pull(only), (vec![A], 2, false));
}

// rule: repl-wire/name-length
#[test]
fn a_name_field_that_is_too_long_costs_the_whole_response_from_windows_2000_on() {
    let pull = |profile| {
        let mut bench = Bench::with_partners(profile, vec![partner(A)]);
        bench.operate(OperatorAction::PullNow { partner: None });
        let conn = bench.take_connect(A, VERSION_MINOR_NT4);
        bench.receive(conn);
        bench.send_map(conn, vec![up_to(A, 2)]);
        bench.receive(conn);
        let mut long = unique("LONG#20", 2, 2);
        long.scope = ScopeId::replicated(&[b'x'; 250]).unwrap();
        assert!(long.name_len() > NAME_LEN_MAX);
        let records = vec![unique("SHORT#20", 1, 1), long];
        bench.send_records(conn, records);
        (bench.get("SHORT#20").is_some(), bench.maximum(A))
    };
    assert_eq!(pull(nt40()), (true, 2));
    assert_eq!(pull(w2k3()), (false, 0));
}

/// Creates a server that has replicated three names from partner A and then verified them with A.
/// During the verification, A returns only the records in `held`.
fn verified(profile: WinsProfile, held: &[ReplicaRecord]) -> Bench {
    let mut bench = Bench::with_partners(profile, vec![unscheduled_partner(A)]);
    let old = [unique("SAME#20", 1, 1), unique("NEWER#20", 2, 2), unique("GONE#20", 3, 3)];
    bench.feed(A, A, &old);
    bench.streamed.clear();
    bench.wait(HOUR);
    bench.connects.clear();
    bench.operate(OperatorAction::CheckConsistency);
    let conn = bench.take_connect(A, VERSION_MINOR_W2K);
    let wanted = bench.receive_request(conn);
    assert_eq!((wanted.owner, wanted.version_min, wanted.version_max), (A, 1, 3));
    bench.send_records(conn, held.to_vec());
    assert_eq!(bench.receive(conn), ReplicationBody::Stop(StopReason::Normal));
    assert!(bench.closed.contains(&conn.stream), "never kept");
    bench
}

// rule: verify/*, trigger/verify, pull/verification, event/4132-4137, event/none-4142
#[test]
fn verification_restamps_replaces_and_deletes() {
    let long = WinsProfile { pull_retries: 0, ..w2k3() };
    let held = [unique("SAME#20", 1, 1), unique("NEWER#20", 9, 7), unique("OTHER#20", 3, 3)];
    let bench = verified(long.clone(), &held);
    let fresh = bench.now.wall + long.verification_interval;
    assert_eq!(bench.get("SAME#20").unwrap().stamp, fresh);
    let newer = bench.get("NEWER#20").unwrap();
    assert_eq!((newer.version.0, newer.members[0].address), (9, host(7)));
    assert!(bench.get("GONE#20").is_none() && bench.get("OTHER#20").is_some());
    assert!(bench.saw(WinsEvent::SameVersionOtherName));
    assert!(bench.saw(WinsEvent::ConsistencyChecked));
    // Q187555: the replica keeps its owner but gets a local version.
    let faulty = verified(profile(WinsVersion::Nt40, 3), &held);
    assert_ne!(faulty.get("SAME#20").unwrap().version.0, 0);
    assert!(faulty.own_maximum().0 > 0, "a version of ours was spent on a replica");
}

// rule: check/interval, check/start-time, check/off, check/drift, timer/check/defaults
#[test]
fn checks_follow_the_clock_and_drift_before_sp4() {
    let second_check = |sp| {
        let checked =
            WinsProfile { consistency_check: Some(DAY), ..profile(WinsVersion::Nt40, sp) };
        let mut bench = Bench::with_partners(checked, vec![partner(A)]);
        bench.operate(OperatorAction::SetPartners(vec![unscheduled_partner(A)]));
        bench.feed(A, A, &[unique("ONE#20", 1, 1)]);
        bench.streamed.clear();
        // The bench starts at 10:00.
        assert_eq!(bench.wait_for_connect(DAY), Some(HOUR * 16), "at 02:00");
        let conn = bench.take_connect(A, VERSION_MINOR_W2K);
        bench.receive(conn);
        bench.wait(SECOND * 30);
        bench.send_records(conn, vec![unique("ONE#20", 1, 1)]);
        bench.take_messages(conn.stream);
        bench.wait_for_connect(DAY * 2).unwrap() + SECOND * 30
    };
    assert_eq!(second_check(4), DAY);
    assert_eq!(second_check(3), DAY + SECOND * 30, "Q159599");
    let mut never = Bench::with_partners(nt40(), Vec::new());
    assert_eq!(never.wait_for_connect(DAY * 3), None);
}

// rule: check/owner-by-owner, check/max-records, check/use-partners, verify/random-partner
#[test]
fn a_check_ends_after_the_owner_that_passes_the_maximum_and_goes_on_with_the_next() {
    let checked = WinsProfile {
        consistency_check: Some(DAY),
        verify_records_max: 1000,
        verify_with_partners: true,
        ..nt40()
    };
    let mut bench = Bench::with_partners(checked, vec![unscheduled_partner(A)]);
    let owners =
        [Ipv4Addr::new(10, 7, 0, 1), Ipv4Addr::new(10, 7, 0, 2), Ipv4Addr::new(10, 7, 0, 3)];
    let held = |n: usize| -> Vec<ReplicaRecord> {
        (1..=1001).map(|v| unique(&format!("X{n}-{v}#20"), v, n as u8)).collect()
    };
    for (n, owner) in owners.into_iter().enumerate() {
        bench.feed(A, owner, &held(n));
    }
    let mut asked = Vec::new();
    for _ in 0..4 {
        bench.streamed.clear();
        bench.connects.clear();
        bench.wait_for_connect(DAY * 2).expect("a check");
        let conn = bench.take_connect(A, VERSION_MINOR_W2K);
        let wanted = bench.receive_request(conn);
        asked.push(wanted.owner);
        let n = owners.iter().position(|&o| o == wanted.owner).unwrap();
        bench.send_records(conn, held(n));
        assert!(bench.connects.is_empty(), "1001 records pass the least maximum, 1000");
    }
    assert_eq!(asked, [owners[0], owners[1], owners[2], owners[0]]);
}

// rule: partner/multicast-interval, partner/multicast-ttl, assoc/discovery-times
#[test]
fn announcements_leave_at_start_at_each_interval_and_at_stop() {
    let loud = WinsProfile { multicast: Some(MulticastSettings::USUAL), ..nt40() };
    let mut bench = Bench::with_partners(loud, Vec::new());
    bench.wait(SECOND * 2400);
    bench.give(WinsInput::Stop);
    let announced = bench.multicast.iter().map(|(at, ttl, bytes)| {
        let announcement = Announcement::decode(bytes).unwrap();
        assert_eq!(announcement.addresses, [OWN]);
        (at.0 / SECOND.0, *ttl, announcement.up)
    });
    assert_eq!(Vec::from_iter(announced), [(0, 6, true), (2400, 6, true), (2400, 6, false)]);
    assert!(Bench::with_partners(nt40(), Vec::new()).multicast.is_empty());
}

fn announce(bench: &mut Bench, up: bool, addresses: &[Ipv4Addr]) {
    let bytes = encoded(|buf| Announcement { up, addresses: addresses.to_vec() }.encode(buf));
    let from = SocketAddrV4::new(addresses[0], 42);
    bench.give(WinsInput::Discovery { from, bytes: &bytes });
}

// rule: partner/self-found, assoc/discovery-partners
#[test]
fn announced_servers_become_partners_and_going_down_ends_only_those() {
    let finder = WinsProfile { use_found_partners: true, ..nt40() };
    let mut bench = Bench::with_partners(finder, vec![partner(A)]);
    let known = |bench: &Bench| -> Vec<Ipv4Addr> {
        bench.server.replication().partners().iter().map(|p| p.address).collect()
    };
    announce(&mut bench, true, &[B, OWN]);
    assert_eq!(known(&bench), [A, B], "never itself");
    assert!(bench.server.replication().partners()[1].push.is_some());
    assert_eq!(bench.connects[0].2, B, "and it is pulled from");
    announce(&mut bench, false, &[A]);
    announce(&mut bench, false, &[B]);
    assert_eq!(known(&bench), [A]);
    bench.server.set_policy(Policy::default());
    for n in 0..200 {
        announce(&mut bench, true, &[Ipv4Addr::new(10, 50, 0, n)]);
    }
    assert_eq!(known(&bench).len(), 1 + DISCOVERED_PARTNERS.max);
    let mut deaf = Bench::with_partners(nt40(), Vec::new());
    announce(&mut deaf, true, &[B]);
    assert!(known(&deaf).is_empty());
}

// rule: event/4267-4288
#[test]
fn owners_without_records_are_forgotten_at_the_verify_interval() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.feed(A, STRANGER, &[]);
    bench.operate(OperatorAction::PullNow { partner: Some(A) });
    bench.pulled(A, &[up_to(STRANGER, 5)], &[]);
    assert_eq!(bench.maximum(STRANGER), 5);
    bench.wait(nt40().verification_interval + SECOND);
    assert_eq!(bench.maximum(STRANGER), 0);
    assert!(bench.stored.contains(&StoreOp::ForgetOwner { owner: Owner(STRANGER) }));
    assert!(bench.saw(WinsEvent::OwnerRemoved));
}

// rule: partner/pull-at-start, trigger/start-pull, trigger/parameter-changed, partner/push-at-start
// rule: trigger/start-push
#[test]
fn start_and_changed_values_pull_and_start_notifies_where_configured() {
    let eager = Partner::both_ways(A, INTERVAL);
    let mut bench = Bench::with_partners(nt40(), vec![eager.clone()]);
    assert_eq!(bench.connects.len(), 1);
    bench.pulled(A, &[], &[]);
    bench.operate(OperatorAction::SetPartners(vec![eager]));
    assert_eq!(bench.connects.len(), 1, "even when nothing changed (Q173942)");
    bench.connects.clear();
    let mut lazy = partner(A);
    assert!(Bench::with_partners(nt40(), vec![lazy.clone()]).connects.is_empty());
    lazy.push.as_mut().unwrap().at_start = true;
    let mut bench = Bench::with_partners(nt40(), vec![lazy]);
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    assert!(matches!(bench.receive(conn), ReplicationBody::Notification(_)));
}

// rule: partner/pull-interval, trigger/interval
#[test]
fn pulls_follow_at_each_interval_and_drift_in_sp4() {
    let second = |sp| {
        let mut bench = Bench::with_partners(profile(WinsVersion::Nt40, sp), vec![partner(A)]);
        assert_eq!(bench.wait_for_connect(DAY), Some(INTERVAL));
        let conn = bench.take_connect(A, VERSION_MINOR_NT4);
        bench.receive(conn);
        bench.wait(SECOND * 40);
        bench.send_map(conn, Vec::new());
        bench.wait_for_connect(DAY).unwrap() + SECOND * 40
    };
    assert_eq!([3, 5].map(second), [INTERVAL; 2]);
    assert_eq!(second(4), INTERVAL + SECOND * 40, "Q196209");
}

#[test]
fn a_start_time_with_an_interval_of_zero_pulls_once_in_sp4() {
    let mut once = partner(A);
    let pull = once.pull.as_mut().unwrap();
    (pull.first_at, pull.interval) = (Some(HOUR * 12), Some(SimDuration::ZERO));
    let mut bench = Bench::with_partners(profile(WinsVersion::Nt40, 4), vec![once]);
    assert_eq!(bench.wait_for_connect(DAY), Some(HOUR * 2));
    bench.pulled(A, &[], &[]);
    assert_eq!(bench.wait_for_connect(DAY), None);
}

// rule: event/4162-4183
#[test]
fn a_partner_without_a_start_time_was_an_error_in_40() {
    let logged = |version, sp| {
        Bench::with_partners(profile(version, sp), vec![partner(A)]).saw(WinsEvent::BadStartTime)
    };
    assert!(logged(WinsVersion::Nt40, 3));
    assert!(!logged(WinsVersion::Nt40, 4) && !logged(WinsVersion::Nt351, 0));
}

// rule: state/bad-replica, conflict/order/same-owner
#[test]
fn an_impossible_record_ends_the_pull_before_sp4_only() {
    let pull = |sp| {
        let mut bench = Bench::with_partners(profile(WinsVersion::Nt40, sp), vec![partner(A)]);
        let no_members = ReplicaAddresses::SpecialGroup(Vec::new());
        let odd = ReplicaRecord::new(name("CORP#1C"), ScopeId::none(), 1, no_members);
        bench.feed(A, A, &[odd, unique("AFTER#20", 2, 2)]);
        bench.get("AFTER#20").is_some()
    };
    assert!(!pull(3) && pull(4));
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.feed(A, A, &[tombstone("DEAD#20", 1, 1)]);
    let record = bench.get("DEAD#20").unwrap();
    assert_eq!((record.kind, record.state), (Unique, RecordState::Tombstone));
}

// rule: assoc/one-outstanding, assoc/timeout
#[test]
fn a_partner_that_does_not_answer_is_given_up_after_a_minute() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.operate(OperatorAction::PullNow { partner: None });
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    assert_eq!(bench.take_messages(conn.stream).len(), 1, "one request at a time");
    bench.wait(SECOND * 59);
    assert!(bench.closed.is_empty());
    bench.wait(SECOND * 2);
    assert_eq!(bench.closed, [conn.stream]);
}

// rule: partner/one-sided, event/4102-4102
#[test]
fn a_partnership_known_on_one_side_only_is_logged() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.operate(OperatorAction::PullNow { partner: None });
    let conn = bench.take_connect(A, VERSION_MINOR_NT4);
    bench.send_message(conn.stream, &Message::stop(conn.handle, StopReason::Error));
    assert!(bench.saw(WinsEvent::ConnectionAborted));
}

/// The map must list every owner, because partners plan their pulls from it.
#[test]
fn the_map_holds_every_owner_with_its_maximum() {
    let mut bench = Bench::with_partners(nt40(), vec![partner(A)]);
    bench.register(1, "ONE#20", Unique);
    bench.feed(A, STRANGER, &[unique("TWO#20", 9, 2)]);
    let conn = bench.associate(A, 1);
    let map: Vec<(Ipv4Addr, u64)> =
        bench.request_map(conn).iter().map(|o| (o.owner, o.version_max)).collect();
    assert_eq!(map, [(OWN, 1), (STRANGER, 9)]);
}

/// Checks that a replica is pulled again after a restart if its name challenge had not finished.
/// Such a replica exists only in memory, so the highest pulled version on disk must stay below the
/// replica's version.
#[test]
fn a_replica_that_is_not_decided_is_pulled_again_after_a_restart() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A)]);
    bench.register(7, "CLIENT", Unique);
    bench.feed(A, A, &[unique("OTHER", 5, 5), unique("CLIENT", 6, 8), unique("THIRD", 7, 9)]);
    assert_eq!((bench.maximum(A), bench.stored_maximum(A)), (7, 5));
    // The next pull neither requests the replica again nor forgets that it is undecided.
    bench.feed(A, A, &[unique("FOURTH", 8, 10)]);
    assert_eq!((bench.maximum(A), bench.stored_maximum(A)), (8, 5));
    bench.wait(SimDuration::from_secs(30));
    let client = bench.get("CLIENT").expect("a record");
    assert!(client.has_address(host(8)), "no host answered for the old address");
    assert_eq!(bench.stored_maximum(A), 8);
}

/// A partner asks for each version only once, so it would never get a replica that is announced while
/// its name challenge lasts.
#[test]
fn a_replica_that_is_not_decided_is_not_announced() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A), partner(B)]);
    bench.register(7, "CLIENT", Unique);
    bench.feed(A, A, &[unique("OTHER", 5, 5), unique("CLIENT", 6, 8), unique("THIRD", 7, 9)]);
    let announced = |bench: &mut Bench, peer| {
        let conn = bench.associate(peer, 1);
        bench.request_map(conn).iter().find(|entry| entry.owner == A).map(|own| own.version_max)
    };
    assert_eq!(announced(&mut bench, B), Some(5));
    assert_eq!(announced(&mut bench, A), Some(7), "the owner may be recovering its records");
    bench.wait(SimDuration::from_secs(30));
    assert_eq!(announced(&mut bench, B), Some(7));
}

/// Checks that the server accepts the irregular messages seen in captures of real partners. The
/// cases are garbage in the reserved field, a start message without padding, tombstones without
/// addresses, and a request with a maximum version of 0.
#[test]
fn what_captured_partners_send_is_taken_and_answered_in_kind() {
    let mut bench = Bench::with_partners(w2k3(), vec![partner(A), partner(B)]);
    let bare =
        |text, version, addresses| ReplicaRecord { addresses, ..tombstone(text, version, 1) };
    let records = [
        bare("GATE#20", 1, ReplicaAddresses::Multihomed(Vec::new())),
        bare("CORP#1C", 2, ReplicaAddresses::SpecialGroup(Vec::new())),
    ];
    bench.feed(A, A, &records);
    let stream = bench.connect_from(B);
    let start = Message::start_request(PEER_HANDLE, VERSION_MINOR_W2K);
    bench.send_message(stream, &Message { reserved: 0xA1B2_78C3, padding: Vec::new(), ..start });
    let ReplicationBody::StartResponse(start) = bench.take_one_message(stream).body else {
        panic!()
    };
    let conn = Conn { stream, handle: start.sender_handle };
    let passed_on = records.map(|record| ReplicaRecord { replica: true, ..record });
    assert_eq!(bench.request_records(conn, OwnerRecord::new(A, 1, 0)), passed_on);
    bench.send_message(stream, &Message::records_request(conn.handle, OwnerRecord::new(A, 3, 0)));
    assert_eq!(bench.take_one_message(stream).padding.len(), 48);
}
