//! Unit tests that drive the datagram service one input at a time.

use super::*;
use crate::machines::wire::mailslot::{BROWSE, MailslotStyle, MailslotWrite};
use proptest::prelude::*;
use winstorm_base::WallTime;
use winstorm_wire::NetbiosName;

const START: Now = Now { time: SimTime::ZERO, wall: WallTime(0) };
const TWO: &[Ipv4Addr] = &[Ipv4Addr::new(10, 2, 0, 9), Ipv4Addr::new(10, 1, 0, 3)];
const UNIQUE: NameHolders = NameHolders { addresses: TWO, is_group: false, by_broadcast: false };
const GROUP: NameHolders = NameHolders { is_group: true, ..UNIQUE };
/// The longest message that fits in a datagram to the browser mailslot.
const LONGEST: &[u8] = &[b'x'; 426];

/// A datagram service and the packets that it has sent.
struct Bench(DatagramService, Vec<Vec<u8>>);

fn name(text: &str) -> NetbiosName {
    text.parse().expect("a name")
}

fn bench_with(profile: DatagramProfile, scope: &str) -> Bench {
    let scope = ScopeId::new(scope.as_bytes()).expect("a scope");
    Bench(DatagramService::new(profile, Ipv4Addr::new(10, 1, 0, 7), scope, u16::MAX), Vec::new())
}

fn bench() -> Bench {
    bench_with(DatagramProfile::default(), "")
}

impl Bench {
    /// Handles `input` and returns the outputs as text.
    fn step(&mut self, input: DatagramInput<'_>) -> Vec<String> {
        let mut out = Outbox::default();
        self.0.handle(input, START, &mut out);
        let mut sent = |bytes, to: String| {
            self.1.push(out.bytes(bytes).to_vec());
            format!("{:02x} to {to}", out.bytes(bytes)[0])
        };
        let describe = |output: &DatagramOutput| match *output {
            DatagramOutput::Send { to, bytes } => sent(bytes, to.to_string()),
            DatagramOutput::Broadcast { bytes } => sent(bytes, "all".into()),
            DatagramOutput::Resolve { name } => format!("who is {name}"),
            DatagramOutput::Delivered(MailslotMessage { from, reply_to, data, .. }) => {
                format!("{from} at {reply_to}: {}", out.bytes(data).escape_ascii())
            }
            DatagramOutput::NotSent { why, .. } => format!("{why:?}"),
            DatagramOutput::Discarded(why) => format!("{why:?}"),
        };
        out.items.iter().map(describe).collect()
    }

    fn send(&mut self, to: NetbiosName, data: &[u8]) -> Vec<String> {
        let write = MailslotWrite::new(MailslotStyle::Plain, BROWSE, data);
        let (from, route) = (name("A#00"), DatagramRoute::Resolve);
        self.step(DatagramInput::Send { from, to, route, write })
    }

    fn found(&mut self, to: &str, holders: NameHolders<'_>) -> Vec<String> {
        self.step(DatagramInput::Resolved { name: name(to), holders })
    }

    fn reach(&mut self, to: &str, holders: NameHolders<'_>) -> Vec<String> {
        assert_eq!(self.send(name(to), b"hi"), [format!("who is {}", name(to))]);
        self.found(to, holders)
    }

    /// Delivers a packet to the service, which holds the name `B<00>`.
    fn receive(&mut self, bytes: &[u8]) -> Vec<String> {
        self.step(DatagramInput::Packet { bytes, holds: &|to| to == name("B#00") })
    }
}

#[test]
fn a_unique_name_is_reached_at_its_first_address() {
    assert_eq!(bench().reach("B#00", UNIQUE), ["10 to 10.2.0.9:138"]);
    assert_eq!(bench().reach("B#00", NameHolders::default()), ["NameNotFound"]);
}

#[test]
fn a_normal_group_is_reached_by_broadcast_regardless_of_responder() {
    let of_wins = NameHolders { addresses: &[Ipv4Addr::BROADCAST], ..GROUP };
    let of_broadcast = NameHolders { by_broadcast: true, ..GROUP };
    for holders in [of_broadcast, of_wins, NameHolders { is_group: false, ..of_wins }] {
        assert_eq!(bench().reach("CORP#00", holders), ["11 to all"]);
    }
    let faulty = DatagramProfile { sends_to_one_member: true, ..DatagramProfile::default() };
    assert_eq!(bench_with(faulty, "").reach("CORP#00", GROUP), ["10 to 10.2.0.9:138"]);
}

#[test]
fn domain_controllers_get_a_broadcast_and_a_copy_each_in_order() {
    let all = ["11 to all", "11 to 10.2.0.9:138", "11 to 10.1.0.3:138"];
    let of_proxy = NameHolders { by_broadcast: true, ..GROUP };
    assert_eq!(bench().reach("CORP#1C", of_proxy), all);
    assert_eq!(bench().reach("CLERKS#20", GROUP), all, "so do other internet groups");
    let faulty = DatagramProfile { trusts_broadcast_answers: true, ..DatagramProfile::default() };
    assert_eq!(bench_with(faulty, "").reach("CORP#1C", GROUP), all);
    assert_eq!(bench_with(faulty, "").reach("CORP#1C", of_proxy), all[..1]);
}

#[test]
fn own_names_and_the_wildcard_are_received_within_the_scope() {
    let mut sender = bench();
    sender.reach("B#00", UNIQUE);
    sender.reach("B#20", UNIQUE);
    assert_eq!(sender.send(NetbiosName::ANY, b"hi"), ["12 to all"]);
    let received =
        |mut by: Bench| Vec::from_iter(sender.1.iter().map(|bytes| by.receive(bytes).len()));
    assert_eq!(received(bench()), [1, 0, 1]);
    assert_eq!(received(bench_with(DatagramProfile::default(), "sales")), [0, 0, 0]);
}

#[test]
fn replies_go_to_the_header_address_and_never_to_port_0() {
    let mut host = bench();
    host.send(NetbiosName::ANY, b"hi");
    for (said, port) in [(0, 138), (77, 77)] {
        host.1[0][9] = said;
        assert_eq!(bench().receive(&host.1[0]), [format!("A<00> at 10.1.0.7:{port}: hi")]);
    }
}

#[test]
fn datagrams_wait_for_one_lookup_in_order_and_within_bounds() {
    // Room for three datagrams, each with two names, a mailslot write and one data byte.
    let buffering_max = 3 * (68 + 86 + 1);
    let mut host = bench_with(DatagramProfile { buffering_max, ..DatagramProfile::default() }, "");
    let sent = [("B#00", 1), ("C#00", 2), ("B#00", 3), ("B#00", 4)];
    let said = sent.map(|(to, byte)| host.send(name(to), &[byte]).concat());
    assert_eq!(said, ["who is B<00>", "who is C<00>", "", "BuffersFull"]);
    assert_eq!(["B#00", "B#00", "C#00"].map(|to| host.found(to, UNIQUE).len()), [2, 0, 1]);
    assert_eq!(Vec::from_iter(host.1.iter().map(|bytes| bytes[bytes.len() - 1])), [1, 3, 2]);
    assert_eq!(host.reach("B#00", UNIQUE).len(), 1);
}

#[test]
fn fragments_begin_beyond_576_bytes_and_differ_in_flags_and_offset() {
    let mut host = bench();
    assert_eq!([380, 381].map(|len| host.send(NetbiosName::ANY, &LONGEST[..len]).len()), [1, 2]);
    assert_eq!(host.1[1][..14], [0x12, 3, 0, 0, 10, 1, 0, 7, 0, 138, 0x02, 0x17, 0, 0]);
    assert_eq!(host.1[2], [0x12, 0, 0, 0, 10, 1, 0, 7, 0, 138, 0x02, 0x17, 0x02, 0x16, b'x']);
    assert_eq!(host.send(NetbiosName::ANY, &[0; 427]), ["TooLong(513)"]);
}

#[test]
fn partial_datagrams_are_kept_for_two_seconds() {
    let (mut sender, mut host) = (bench(), bench());
    for n in 0..100 {
        sender.send(NetbiosName::ANY, LONGEST);
        assert!(host.receive(&sender.1[2 * n]).is_empty());
    }
    assert!(host.receive(&sender.1[1])[0].starts_with("A<00>"), "the oldest is still there");
    let (time, mut out) = (SimTime(2_000_000_000), Outbox::default());
    assert_eq!(host.0.next_deadline(), Some(time));
    host.0.on_deadline(Now { time, ..START }, &mut out);
    assert_eq!((out.items.len(), host.0.next_deadline()), (99, None));
    assert!(host.receive(&sender.1[5]).is_empty());
}

#[test]
fn a_fragment_of_another_or_an_impossible_length_is_discarded() {
    let (mut sender, mut host) = (bench(), bench());
    sender.send(NetbiosName::ANY, LONGEST);
    host.receive(&sender.1[0]);
    sender.1[1][11] += 1;
    assert_eq!(host.receive(&sender.1[1]), ["BadFragment(581)"]);
    sender.1[1][10..12].fill(0xFF);
    assert_eq!(bench().receive(&sender.1[1]), ["BadFragment(65535)"]);
}

proptest! {
    #[test]
    fn a_message_is_delivered_once_every_fragment_has_arrived(
        data in proptest::collection::vec(any::<u8>(), 350..=426),
        labels in 0..=4usize,
        order in proptest::collection::vec(0..6usize, 0..10),
    ) {
        let scope = vec!["s".repeat(63); labels].join(".");
        let [mut sender, mut host] = [(); 2].map(|()| bench_with(Default::default(), &scope));
        let count = sender.send(NetbiosName::ANY, &data).len();
        let mut arrived = winstorm_base::SortedSet::new();
        for n in order {
            arrived.insert(n % count);
            let mut expected = Vec::new();
            if arrived.len() == count {
                arrived.clear();
                expected.push(format!("A<00> at 10.1.0.7:138: {}", data.escape_ascii()));
            }
            prop_assert_eq!(host.receive(&sender.1[n % count]), expected);
        }
    }
}
