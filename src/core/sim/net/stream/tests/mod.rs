//! Tests with two stacks connected by a simulated pipe and stepped manually.

mod measured;

use super::*;
use proptest::prelude::*;
use winstorm_base::{Odds, RngFactory, RngStream};

const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 2), 42);
const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

/// Two stacks and a pipe that delays, drops, duplicates and reorders segments.
struct Pair {
    /// The client and the server; `None` while the host is off.
    stacks: [Option<TcpStack>; 2],
    now: SimTime,
    wire: SortedMap<(SimTime, u64), (usize, PacketHeader, Vec<u8>)>,
    sent: u64,
    events: [Vec<(SimTime, (TcpStreamId, StreamEvent))>; 2],
    received: [Vec<u8>; 2],
    /// The time and flags of each segment sent, per side.
    sends: [Vec<(SimTime, u8)>; 2],
    rng: RngStream,
    loss: Odds,
    duplicate: Odds,
    reorder: Odds,
    /// Whether the pipe drops all segments.
    cut: bool,
    /// The time that a segment travels after it has been transmitted.
    delay: SimDuration,
    line: Option<Line>,
    /// The IP bytes that each side has sent, including those that the pipe dropped.
    bytes_sent: [u64; 2],
    /// The IP bytes of each side that have crossed the pipe.
    bytes_carried: [u64; 2],
}

/// A limit on the rate of the pipe, with a tail-drop queue for each direction.
struct Line {
    bits_per_s: u64,
    queue_bytes: u64,
    busy_until: [SimTime; 2],
}

impl Line {
    /// Returns the time at which a packet from `side` has been transmitted, unless the queue is full.
    fn transmit(&mut self, side: usize, bytes: u64, now: SimTime) -> Option<SimTime> {
        let time_for = |bytes| SimDuration(bytes * 8_000_000_000 / self.bits_per_s);
        let done = self.busy_until[side].max(now) + time_for(bytes);
        if done.since(now) > time_for(self.queue_bytes) {
            return None;
        }
        self.busy_until[side] = done;
        Some(done)
    }
}

const DELAY: SimDuration = SimDuration::from_millis(20);

impl Pair {
    fn new(seed: u64) -> Pair {
        Pair::with_config(seed, TcpConfig::NT40)
    }

    fn with_config(seed: u64, config: TcpConfig) -> Pair {
        let mut server = TcpStack::new(config);
        server.listen(42);
        Pair {
            stacks: [Some(TcpStack::new(config)), Some(server)],
            now: SimTime(1_000_000_000),
            wire: SortedMap::new(),
            sent: 0,
            events: Default::default(),
            received: Default::default(),
            sends: Default::default(),
            rng: RngFactory::new(seed).stream("pipe"),
            loss: Odds::NEVER,
            duplicate: Odds::NEVER,
            reorder: Odds::NEVER,
            cut: false,
            delay: DELAY,
            line: None,
            bytes_sent: [0; 2],
            bytes_carried: [0; 2],
        }
    }

    /// Calls `act` on one side's stack and processes its outputs.
    fn act<R>(
        &mut self,
        side: usize,
        act: impl FnOnce(&mut TcpStack, SimTime, &mut TcpOutbox) -> R,
    ) -> R {
        let mut out = Outbox::default();
        let stack = self.stacks[side].as_mut().expect("the host is on");
        let result = act(stack, self.now, &mut out);
        for item in std::mem::take(&mut out.items) {
            match item {
                StreamOutput::Segment { header, payload } => {
                    self.put(side, header, out.bytes(payload))
                }
                StreamOutput::Event(_, StreamEvent::Data(data)) => self.received[side].extend(data),
                StreamOutput::Event(id, event) => self.events[side].push((self.now, (id, event))),
            }
        }
        result
    }

    fn put(&mut self, side: usize, header: PacketHeader, payload: &[u8]) {
        let Transport::Tcp(segment) = header.transport else { panic!("no segment") };
        self.sends[side].push((self.now, segment.flags));
        let bytes = 40 + payload.len() as u64;
        self.bytes_sent[side] += bytes;
        for _ in 0..1 + u32::from(self.rng.bernoulli(self.duplicate)) {
            let late = u64::from(self.rng.bernoulli(self.reorder)) * 3;
            if self.cut || self.rng.bernoulli(self.loss) {
                continue;
            }
            let transmitted = match &mut self.line {
                Some(line) => line.transmit(side, bytes, self.now),
                None => Some(self.now),
            };
            let Some(transmitted) = transmitted else { continue };
            self.bytes_carried[side] += bytes;
            self.sent += 1;
            let at = transmitted + self.delay * (1 + late);
            self.wire.insert((at, self.sent), (1 - side, header, payload.to_vec()));
        }
    }

    /// Processes the next event. Returns `false` if there is none before `end`.
    fn step(&mut self, end: SimTime) -> bool {
        let deadline = |s: &Option<TcpStack>| s.as_ref().and_then(TcpStack::next_deadline);
        let timers = [deadline(&self.stacks[0]), deadline(&self.stacks[1])];
        let due = timers.into_iter().flatten().min();
        let arrival = self.wire.first_key_value().map(|(key, _)| key.0);
        let Some(next) = due.into_iter().chain(arrival).min().filter(|&at| at <= end) else {
            return false;
        };
        self.now = next;
        if arrival == Some(next) {
            let (_, (side, header, payload)) = self.wire.pop_first().expect("an arrival");
            if self.stacks[side].is_some() {
                self.act(side, |s, now, out| s.handle_segment(&header, &payload, now, out));
            }
        } else {
            let side = usize::from(timers[0] != Some(next));
            self.act(side, TcpStack::on_deadline);
        }
        true
    }

    fn run(&mut self, length: SimDuration) {
        let end = self.now + length;
        while self.step(end) {}
        self.now = end;
    }

    fn connect(&mut self) -> TcpStreamId {
        self.act(0, |s, now, out| s.connect(s.config, CLIENT, SERVER, now, out)).unwrap()
    }

    /// Connects and returns both ends.
    fn open(&mut self) -> (TcpStreamId, TcpStreamId) {
        let ours = self.connect();
        self.run(SimDuration::from_secs(1) + self.delay * 3);
        let Some((_, (stream, StreamEvent::Opened(_, 42)))) = self.events[1].pop() else {
            panic!("not opened: {:?}", self.events)
        };
        let connected = self.events[0].pop().map(|e| e.1.clone());
        assert_eq!(connected, Some((ours, StreamEvent::Connected)));
        (ours, stream)
    }

    fn send(&mut self, side: usize, stream: TcpStreamId, bytes: &[u8]) {
        assert!(self.act(side, |s, now, out| s.send(stream, bytes, now, out)));
    }

    fn close(&mut self, side: usize, stream: TcpStreamId) {
        self.act(side, |s, now, out| s.close(stream, now, out));
    }

    /// Returns the seconds after `begin` at which `side` sent segments with exactly these flags.
    fn seconds(&self, side: usize, flags: u8, begin: SimTime) -> Vec<u64> {
        let sends = self.sends[side].iter().filter(|s| s.1 == flags);
        sends.map(|s| s.0.since(begin).secs()).collect()
    }
}

/// Returns a pair with an open stream, and the stream's IDs on the client and on the server.
fn connected_pair() -> (Pair, TcpStreamId, TcpStreamId) {
    let mut pair = Pair::new(1);
    let (ours, theirs) = pair.open();
    (pair, ours, theirs)
}

fn text(length: usize) -> Vec<u8> {
    (0..length).map(|i| (i * 31 % 251) as u8).collect()
}

#[test]
fn bytes_go_both_ways_and_both_sides_close() {
    let (mut pair, ours, theirs) = connected_pair();
    pair.send(0, ours, &text(10_000));
    pair.run(SimDuration::from_secs(2));
    pair.send(1, theirs, &text(333));
    pair.run(SimDuration::from_secs(2));
    assert_eq!((&pair.received[1], &pair.received[0]), (&text(10_000), &text(333)));
    pair.close(0, ours);
    pair.run(SimDuration::from_secs(1));
    assert_eq!(pair.events[1], [(pair.events[1][0].0, (theirs, StreamEvent::Closed))]);
    assert!(pair.events[0].is_empty(), "the side that closes gets no more events");
    assert!(!pair.act(0, |s, now, out| s.send(ours, b"x", now, out)));
    assert!(!pair.act(1, |s, now, out| s.send(theirs, b"x", now, out)));
    let held = |pair: &Pair| pair.stacks.each_ref().map(|s| s.as_ref().unwrap().stream_count());
    assert_eq!(held(&pair), [1, 0], "the side that closed first is in TIME-WAIT");
    pair.run(TcpConfig::NT40.time_wait);
    assert_eq!(held(&pair), [0, 0]);
}

#[test]
fn no_events_follow_a_close() {
    let (mut pair, ours, theirs) = connected_pair();
    pair.close(0, ours);
    pair.run(DELAY);
    pair.cut = true;
    pair.stacks[0] = None;
    pair.close(1, theirs);
    pair.run(SimDuration::from_secs(600));
    let events: Vec<_> = pair.events[1].iter().map(|e| e.1.clone()).collect();
    assert_eq!(events, [(theirs, StreamEvent::Closed)]);
    assert_eq!(pair.stacks[1].as_ref().unwrap().stream_count(), 0);
}

#[test]
fn buffered_data_is_sent_before_a_close() {
    let (mut pair, ours, _) = connected_pair();
    pair.send(0, ours, &text(50_000));
    pair.close(0, ours);
    pair.run(SimDuration::from_secs(5));
    assert_eq!(pair.received[1], text(50_000));
}

#[test]
fn bytes_sent_before_the_stream_is_open_wait() {
    let mut pair = Pair::new(1);
    let ours = pair.connect();
    pair.send(0, ours, b"early");
    pair.run(SimDuration::from_secs(1));
    assert_eq!(pair.received[1], b"early");
}

#[test]
fn slow_start_doubles_the_segments_up_to_the_window_and_begins_again_after_a_pause() {
    let (mut pair, ours, _) = connected_pair();
    for _ in 0..2 {
        let mut rounds = Vec::new();
        pair.sends[0].clear();
        pair.send(0, ours, &text(100_000));
        for _ in 0..4 {
            rounds.push(std::mem::take(&mut pair.sends[0]).len());
            pair.run(DELAY * 2);
        }
        assert_eq!(rounds, [2, 4, 6, 6], "8,760 bytes are six segments");
        pair.run(SimDuration::from_secs(60));
    }
}

#[test]
fn data_for_a_closed_socket_is_answered_with_a_reset() {
    let (mut pair, ours, theirs) = connected_pair();
    pair.send(1, theirs, &text(1_000_000));
    pair.run(DELAY * 10);
    pair.close(0, ours);
    let before = pair.bytes_sent[1];
    pair.run(SimDuration::from_secs(60));
    assert!(pair.bytes_sent[1] - before < 10_000, "at most one more window is sent");
    assert_eq!(pair.stacks.each_ref().map(|s| s.as_ref().unwrap().stream_count()), [0, 0]);
}

#[test]
fn linux_keeps_its_interval_while_the_address_is_unreachable_and_gives_up_no_sooner() {
    let mut pair = Pair::with_config(1, TcpConfig::LINUX);
    pair.delay = SimDuration::from_millis(1);
    let (ours, _) = pair.open();
    let begin = pair.now;
    pair.stacks[1] = None;
    pair.send(0, ours, b"request");
    let Transport::Tcp(TcpSegment { sequence, .. }) = pair.wire.pop_first().unwrap().1.1.transport
    else {
        panic!("no segment")
    };
    let error = PacketHeader {
        transport: Transport::HostUnreachable { reporter: CLIENT, sequence },
        ..PacketHeader::udp(SERVER, SocketAddrV4::new(CLIENT, 1025))
    };
    // The ARP entry has expired after a minute. From then on, each retransmission ends in an error.
    pair.run(SimDuration::from_secs(60));
    while pair.events[0].is_empty() {
        let sent = pair.sends[0].len();
        pair.run(SimDuration::from_secs(3));
        if pair.sends[0].len() > sent {
            pair.act(0, |s, now, out| s.handle_segment(&error, &[], now, out));
        }
    }
    let sent = pair.seconds(0, TcpSegment::PSH | TcpSegment::ACK, begin);
    assert_eq!(sent[7..13], [26, 53, 107, 161, 214, 268]);
    assert_eq!(pair.events[0][0].0.since(begin).secs(), 967);
}

#[test]
fn an_acknowledgement_waits_for_data_to_ride_on() {
    let (mut pair, ours, theirs) = connected_pair();
    pair.sends[1].clear();
    pair.send(0, ours, b"one");
    pair.run(SimDuration::from_millis(100));
    assert!(pair.sends[1].is_empty());
    pair.send(1, theirs, b"answer");
    pair.run(SimDuration::from_millis(100));
    assert_eq!(pair.sends[1].len(), 1);
    pair.run(SimDuration::from_secs(10));
    assert_eq!(pair.sends[1].len(), 1, "nothing is repeated");
    assert_eq!(pair.received[0], b"answer");
}

#[test]
fn an_unanswered_connect_times_out_as_in_nt() {
    for (config, repeats, gives_up) in
        [(TcpConfig::NT40, vec![0, 3, 9, 21], 45), (TcpConfig::W2K, vec![0, 3, 9], 21)]
    {
        let mut pair = Pair::new(1);
        pair.stacks = [Some(TcpStack::new(config)), None];
        let begin = pair.now;
        let stream = pair.connect();
        pair.run(SimDuration::from_secs(100));
        assert_eq!(pair.seconds(0, TcpSegment::SYN, begin), repeats);
        let at = begin + SimDuration::from_secs(gives_up);
        assert_eq!(pair.events[0], [(at, (stream, StreamEvent::TimedOut))]);
        assert_eq!(pair.stacks[0].as_ref().unwrap().stream_count(), 0);
    }
}

#[test]
fn a_connect_to_a_closed_port_is_refused_after_four_tries() {
    let mut pair = Pair::new(1);
    pair.stacks[1] = Some(TcpStack::new(TcpConfig::NT40));
    let begin = pair.now;
    let stream = pair.connect();
    pair.run(SimDuration::from_secs(10));
    // Three waits of 500 ms, four round trips of 40 ms.
    let at = begin + SimDuration::from_millis(3 * 500 + 4 * 40);
    assert_eq!(pair.events[0], [(at, (stream, StreamEvent::Refused))]);
    assert_eq!(pair.seconds(0, TcpSegment::SYN, begin).len(), 4);
}

#[test]
fn a_port_that_opens_between_the_tries_is_reached() {
    let mut pair = Pair::new(1);
    pair.stacks[1] = Some(TcpStack::new(TcpConfig::NT40));
    let stream = pair.connect();
    pair.run(SimDuration::from_millis(700));
    pair.act(1, |s, _, _| s.listen(42));
    pair.run(SimDuration::from_secs(10));
    assert_eq!(pair.events[0].len(), 1);
    assert_eq!(pair.events[0][0].1, (stream, StreamEvent::Connected));
}

#[test]
fn unacknowledged_data_times_out_after_five_retransmissions() {
    let (mut pair, ours, _) = connected_pair();
    pair.cut = true;
    let begin = pair.now;
    pair.send(0, ours, b"lost");
    pair.run(SimDuration::from_secs(100));
    // The first timeout is the minimum of 300 ms: 0.3 + 0.6 + 1.2 + 2.4 + 4.8 + 9.6 s.
    let at = begin + SimDuration::from_millis(18_900);
    assert_eq!(pair.events[0], [(at, (ours, StreamEvent::TimedOut))]);
    let data = pair.seconds(0, TcpSegment::PSH | TcpSegment::ACK, begin);
    assert_eq!(data, [0, 0, 0, 2, 4, 9]);
}

#[test]
fn a_restarted_peer_resets_the_stream() {
    let (mut pair, ours, _) = connected_pair();
    pair.stacks[1] = Some(TcpStack::new(TcpConfig::NT40));
    pair.run(SimDuration::from_secs(3600));
    assert!(pair.events[0].is_empty(), "no keep-alive: an idle stream stays half open");
    pair.send(0, ours, b"are you there");
    pair.run(SimDuration::from_secs(1));
    assert_eq!(pair.events[0].pop().unwrap().1, (ours, StreamEvent::Reset));
}

#[test]
fn a_restarted_client_takes_the_same_ports_again() {
    let (mut pair, _, old) = connected_pair();
    pair.stacks[0] = Some(TcpStack::new(TcpConfig::NT40)); // Port 1025 once more.
    let new = pair.connect();
    pair.run(SimDuration::from_secs(10));
    assert_eq!(pair.events[0].pop().unwrap().1, (new, StreamEvent::Connected));
    let events: Vec<_> = pair.events[1].iter().map(|e| e.1.clone()).collect();
    assert_eq!(events[0], (old, StreamEvent::Reset));
    assert!(matches!(events[1], (_, StreamEvent::Opened(..))));
}

#[test]
fn an_abort_resets_the_peer() {
    let (mut pair, ours, theirs) = connected_pair();
    pair.act(0, |s, _, out| s.abort(ours, out));
    pair.run(SimDuration::from_secs(1));
    assert_eq!(pair.events[1][0].1, (theirs, StreamEvent::Reset));
    assert_eq!(pair.stacks[0].as_ref().unwrap().stream_count(), 0);
}

#[test]
fn only_the_ports_limit_the_streams_of_a_host() {
    let mut pair = Pair::new(1);
    for _ in 0..USER_PORTS_LIMIT.max {
        pair.connect();
    }
    assert_eq!(pair.act(0, |s, now, out| s.connect(s.config, CLIENT, SERVER, now, out)), None);
    pair.run(SimDuration::from_secs(1));
    assert_eq!(pair.stacks[1].as_ref().unwrap().stream_count(), 3976);
}

#[test]
fn a_stream_accepts_any_amount_at_once() {
    let (mut pair, ours, _) = connected_pair();
    pair.send(0, ours, &text(5_000_000));
    pair.run(SimDuration::from_secs(60));
    assert_eq!(pair.received[1].len(), 5_000_000);
}

#[test]
fn resets_are_not_answered_and_strangers_are_refused() {
    let mut pair = Pair::new(1);
    let client = SocketAddrV4::new(CLIENT, 1025);
    let mut segment =
        TcpSegment { sequence: 7, acknowledgement: 9, flags: TcpSegment::ACK, window: 1 };
    let header = PacketHeader::tcp(client, SERVER, segment);
    pair.act(1, |s, now, out| s.handle_segment(&header, b"abc", now, out));
    let answer = pair.wire.pop_first().unwrap().1.1;
    let Transport::Tcp(reset) = answer.transport else { panic!("no segment") };
    assert_eq!((reset.flags, reset.sequence), (TcpSegment::RST, 9));
    segment.flags = TcpSegment::RST;
    assert_eq!(reset_for_unknown_stream(&PacketHeader::tcp(client, SERVER, segment), 0), None);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(64)))]

    /// Data arrives complete and in order in both directions, even if the network loses, duplicates
    /// and reorders packets.
    #[test]
    fn data_arrives_intact_over_an_unreliable_network(
        seed in 0u64..1_000_000,
        (loss, duplicate, reorder) in (0u32..20, 0u32..20, 0u32..30),
        pieces in proptest::collection::vec((0usize..2, 1usize..20_000, 0u64..2_000), 1..12),
    ) {
        // Allow more retransmissions, because a legitimate timeout would end the test.
        let config = TcpConfig {
            retransmission_limit: RetransmissionLimit::Count(40),
            connect_retransmissions: 40,
            rto_max: SimDuration::from_secs(10),
            ..TcpConfig::NT40
        };
        let mut pair = Pair::with_config(seed, config);
        let (ours, theirs) = pair.open();
        let percent = |n| Odds { numerator: n, denominator: 100 };
        (pair.loss, pair.duplicate, pair.reorder) = (percent(loss), percent(duplicate), percent(reorder));
        let mut wanted = [Vec::new(), Vec::new()];
        for (side, length, pause) in pieces {
            let bytes = text(length);
            pair.send(side, [ours, theirs][side], &bytes);
            wanted[1 - side].extend(bytes);
            pair.run(SimDuration::from_millis(pause));
        }
        pair.run(SimDuration::from_secs(2_000));
        prop_assert!(pair.received == wanted, "{:?}", pair.events);
        pair.close(0, ours);
        pair.run(SimDuration::from_secs(4_000));
        prop_assert_eq!(pair.events[1].len(), 1);
        prop_assert_eq!(&pair.events[1][0].1, &(theirs, StreamEvent::Closed));
        for stack in &pair.stacks {
            prop_assert_eq!(stack.as_ref().unwrap().stream_count(), 0);
        }
    }
}
