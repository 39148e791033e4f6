//! Tests a WINS server against a small reference model of its name table.
//!
//! The model is written from the documented rules, not from the code. It maps each name to a kind,
//! a state, a time stamp and a list of addresses, without indexes or packets. Random registrations,
//! refreshes, releases, queries and time steps must produce the same responses and states in both.
//! Whenever the server sends a WACK, the test answers the challenge for the holder.

use crate::wins_support::{Compose, Delivery, challenge_response, new_server, request};
use proptest::prelude::*;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, SortedMap, WallTime};
use winstorm_netbios::wins::*;
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode, compose, peek};
use winstorm_wire::{NetbiosName, ScopeId};

const OWN: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 1);
const NAMES: [&str; 6] = ["A", "B", "W#1E", "D#1C", "D#1B", "M#1D"];

fn host(n: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, n)
}

fn netbios_name(index: usize) -> NetbiosName {
    NAMES[index].parse().unwrap()
}

/// An action of a client. Each `name` is an index into `NAMES`.
#[derive(Clone, Debug)]
enum Action {
    Claim(Claim),
    Release { name: usize, from: u8, group: bool },
    Query { name: usize },
    Wait { hours: u64 },
}

/// A registration or refresh of a name by the host `from`.
#[derive(Copy, Clone, Debug)]
struct Claim {
    name: usize,
    from: u8,
    group: bool,
    multihomed: bool,
    refresh: bool,
    /// Whether a challenged holder defends the name.
    alive: bool,
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let claim = (0..NAMES.len(), 1u8..30, any::<[bool; 4]>()).prop_map(|(name, from, bits)| {
        let [group, multihomed, refresh, alive] = bits;
        Action::Claim(Claim { name, from, group, multihomed, refresh, alive })
    });
    let release = (0..NAMES.len(), 1u8..30, any::<bool>())
        .prop_map(|(name, from, group)| Action::Release { name, from, group });
    let one = prop_oneof![
        6 => claim,
        2 => release,
        3 => (0..NAMES.len()).prop_map(|name| Action::Query { name }),
        2 => (1u64..120).prop_map(|hours| Action::Wait { hours }),
    ];
    prop::collection::vec(one, 1..80)
}

// ---- the model -------------------------------------------------------------------------------------

#[derive(Clone, PartialEq, Debug)]
struct Entry {
    kind: NameKind,
    state: RecordState,
    /// The hour at which the current state expires.
    until: u64,
    /// Each holder's address and the hour at which it expires.
    holders: Vec<(u8, u64)>,
}

#[derive(Default)]
struct Model {
    hour: u64,
    versions: u64,
    names: SortedMap<usize, Entry>,
}

/// The model's expected outcome of a registration.
#[derive(PartialEq, Debug)]
enum Verdict {
    Yes,
    No(Rcode),
    /// The server must challenge these holders first.
    Ask(Vec<u8>),
}

const RENEWAL: u64 = 144;

impl Model {
    fn lists(kind: NameKind) -> bool {
        matches!(kind, NameKind::InternetGroup | NameKind::Multihomed)
    }

    fn live(&self, entry: &Entry) -> Vec<u8> {
        let hidden = |until: u64| Model::lists(entry.kind) && until <= self.hour;
        entry.holders.iter().filter(|h| !hidden(h.1)).map(|h| h.0).collect()
    }

    fn active(&self, entry: &Entry) -> bool {
        entry.state == RecordState::Active && !self.live(entry).is_empty()
    }

    fn store(&mut self, name: usize, kind: NameKind, from: u8) {
        self.versions += 1;
        let until = self.hour + RENEWAL;
        let address = if kind == NameKind::Group { 255 } else { from };
        let (state, holders) = (RecordState::Active, vec![(address, until)]);
        self.names.insert(name, Entry { kind, state, until, holders });
    }

    fn claim(&mut self, name: usize, from: u8, group: bool, multihomed: bool) -> Verdict {
        let kind = match (NAMES[name], group) {
            ("M#1D", false) => return Verdict::Yes,
            ("D#1B", true) | ("D#1C" | "W#1E", false) => return Verdict::No(Rcode::Refused),
            ("D#1C", _) => NameKind::InternetGroup,
            (_, true) => NameKind::Group,
            _ if multihomed => NameKind::Multihomed,
            _ => NameKind::Unique,
        };
        let Some(entry) = self.names.get(&name).cloned() else {
            self.store(name, kind, from);
            return Verdict::Yes;
        };
        let live = self.live(&entry);
        if entry.kind == NameKind::Group && kind != NameKind::Group {
            return Verdict::No(Rcode::Active);
        }
        if !self.active(&entry) {
            self.store(name, kind, from);
            return Verdict::Yes;
        }
        let until = self.hour + RENEWAL;
        let mut entry = entry;
        entry.holders.retain(|holder| live.contains(&holder.0));
        match entry.kind {
            NameKind::Group => entry.holders = vec![(255, until)],
            NameKind::InternetGroup if kind != NameKind::InternetGroup => {
                return Verdict::No(Rcode::Active);
            }
            NameKind::InternetGroup if !live.contains(&from) => {
                if entry.holders.len() == 25 {
                    let oldest = (0..25).min_by_key(|&i| entry.holders[i].1).unwrap();
                    entry.holders.remove(oldest);
                }
                entry.holders.push((from, until));
                self.versions += 1;
            }
            _ if entry.kind == NameKind::InternetGroup || live.contains(&from) && !group => {
                entry.holders.iter_mut().filter(|h| h.0 == from).for_each(|h| h.1 = until);
            }
            _ => return Verdict::Ask(live),
        }
        entry.until = until;
        self.names.insert(name, entry);
        Verdict::Yes
    }

    fn release(&mut self, name: usize, from: u8, group: bool) {
        let hour = self.hour;
        let Some(entry) = self.names.get(&name).cloned() else { return };
        let live = self.live(&entry);
        let is_group = matches!(entry.kind, NameKind::Group | NameKind::InternetGroup);
        let member = entry.kind == NameKind::Group || live.contains(&from);
        if NAMES[name] == "M#1D" || !self.active(&entry) || is_group != group || !member {
            return;
        }
        let entry = self.names.get_mut(&name).unwrap();
        entry.holders.retain(|holder| entry.kind == NameKind::Group || live.contains(&holder.0));
        entry.until = hour + RENEWAL; // extinction and renewal interval are both 144 h
        if live.len() > 1 {
            entry.holders.retain(|holder| holder.0 != from);
        } else {
            entry.state = RecordState::Released;
        }
    }

    fn query(&self, name: usize) -> Option<Vec<u8>> {
        let entry = self.names.get(&name)?;
        if NAMES[name] == "M#1D" {
            return None;
        }
        if entry.kind == NameKind::Group {
            return Some(vec![255]);
        }
        if !self.active(entry) {
            return None;
        }
        let mut list = self.live(entry);
        if NAMES[name] == "D#1C"
            && let Some(primary) = self.names.get(&4).filter(|primary| self.active(primary))
        {
            let first = self.live(primary)[0];
            list.retain(|&address| address != first);
            list.insert(0, first);
            list.truncate(25);
        }
        Some(list)
    }

    fn wait_one_hour(&mut self) {
        self.hour += 1;
        if !self.hour.is_multiple_of(72) {
            return;
        }
        let hour = self.hour;
        self.names.retain(|_, entry| entry.until > hour || entry.state != RecordState::Tombstone);
        for entry in self.names.values_mut().filter(|entry| entry.until <= hour) {
            entry.until = hour + 144;
            if entry.state == RecordState::Active {
                entry.state = RecordState::Released;
            } else {
                entry.state = RecordState::Tombstone;
                self.versions += 1;
            }
        }
    }
}

// ---- the server ------------------------------------------------------------------------------------

struct Driver {
    server: WinsServer,
    now: Now,
    out: Outbox<WinsOutput>,
    sent: Vec<(Ipv4Addr, Vec<u8>)>,
    tickets: u64,
}

impl Driver {
    fn new() -> Driver {
        let mut driver = Driver {
            server: new_server(OWN, WinsProfile::new(WinsVersion::Nt40, 6), Vec::new()),
            now: Now { time: SimTime::ZERO, wall: WallTime(77) },
            out: Outbox::default(),
            sent: vec![],
            tickets: 0,
        };
        driver.give(WinsInput::Start);
        driver
    }

    fn give(&mut self, input: WinsInput<'_>) {
        self.server.handle(input, self.now, &mut self.out);
        self.collect();
    }

    fn collect(&mut self) {
        let before = self.tickets;
        for item in &self.out.items {
            match item {
                WinsOutput::Send { to, bytes, .. } => {
                    self.sent.push((*to.ip(), self.out.bytes(*bytes).to_vec()));
                }
                WinsOutput::Store(_) => self.tickets += 1,
                _ => {}
            }
        }
        self.out.clear();
        if self.tickets > before {
            let ticket = self.tickets;
            self.give(WinsInput::Durable { ticket });
        }
    }

    fn wait(&mut self, duration: SimDuration) {
        let end = self.now.time + duration;
        while let Some(at) = self.server.next_deadline()
            && at <= end
        {
            self.step_to(at);
            self.server.on_deadline(self.now, &mut self.out);
            self.collect();
        }
        self.step_to(end);
    }

    fn step_to(&mut self, time: SimTime) {
        let step = time.since(self.now.time);
        self.now = Now { time: self.now.time + step, wall: self.now.wall + step };
    }

    /// Sends a message and returns the datagrams that the server sent as a result.
    fn send(&mut self, datagram: Delivery) -> Vec<(Ipv4Addr, Vec<u8>)> {
        self.sent.clear();
        self.give(datagram.input());
        std::mem::take(&mut self.sent)
    }

    /// Sends the registration described by `claim`, and returns the server's initial verdict and
    /// final response code.
    ///
    /// If the server challenges the name's holders and `claim.alive` is set, the holders
    /// respond with their stored addresses.
    fn claim(&mut self, claim: Claim) -> (Verdict, Rcode) {
        let (name, scope) = (netbios_name(claim.name), ScopeId::none());
        let compose: Compose = match (claim.multihomed && !claim.group, claim.refresh) {
            (true, _) => compose::multihomed_registration,
            (false, true) => compose::refresh,
            (false, false) => compose::registration,
        };
        let sent = self.send(request(compose, name, claim.group, host(claim.from)));
        let (_, flags) = peek(&sent[0].1).unwrap();
        if flags.opcode() != Opcode::Wack {
            let verdict = match flags.rcode() {
                Rcode::Ok => Verdict::Yes,
                code => Verdict::No(code),
            };
            return (verdict, flags.rcode());
        }
        let stored = self.server.core().names.get(&name, &scope).unwrap();
        let (own, wall) = (self.server.core().own, self.now.wall);
        let live: Vec<Ipv4Addr> = stored.live_members(own, wall).map(|m| m.address).collect();
        let (holder, query) = &sent[1];
        assert_eq!(*holder, live[0]);
        let (query_id, _) = peek(query).unwrap();
        let held = if claim.alive { &live[..] } else { &[] };
        let sent = self.send(challenge_response(*holder, query_id, &name, held));
        let (_, flags) = peek(&sent[0].1).unwrap();
        (Verdict::Ask(live.iter().map(|a| a.octets()[3]).collect()), flags.rcode())
    }

    fn release(&mut self, name: usize, from: u8, group: bool) -> Rcode {
        let sent = self.send(request(compose::release, netbios_name(name), group, host(from)));
        peek(&sent[0].1).unwrap().1.rcode()
    }

    fn query(&mut self, name: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![];
        compose::query(1, &netbios_name(name), &ScopeId::none(), false, &mut bytes);
        let sent = self.send(Delivery::Datagram(host(99), bytes));
        let packet = NamePacket::decode(&sent[0].1).unwrap();
        let found = packet.flags.rcode() == Rcode::Ok;
        found.then(|| packet.answer.unwrap().entries().map(|e| e.address.octets()[3]).collect())
    }

    /// Checks the table's indexes against the table itself.
    fn check_table(&self) {
        let names = &self.server.core().names;
        let own = self.server.core().own;
        let mut by_version: Vec<_> =
            names.of_owner(own, VersionId::FIRST..=VersionId(u64::MAX)).collect();
        assert_eq!(by_version.len(), names.len());
        assert!(by_version.windows(2).all(|pair| pair[0].version < pair[1].version));
        by_version.sort_by_key(|record| (record.name, record.scope.clone()));
        assert!(by_version.into_iter().eq(names.iter()));
        assert_eq!(names.expired(None, WallTime(u64::MAX - 1)).count(), names.len());
        let last = names.iter().map(|record| record.version).max();
        assert!(last <= Some(self.server.core().own_maximum()) || last.is_none());
    }

    fn table(&self) -> SortedMap<usize, (NameKind, RecordState, Vec<u8>)> {
        let of = |(index, text): (usize, &&str)| {
            let record = self.server.core().names.get(&text.parse().unwrap(), &ScopeId::none())?;
            let addresses = record.addresses().map(|a| a.octets()[3]).collect();
            Some((index, (record.kind, record.state, addresses)))
        };
        NAMES.iter().enumerate().filter_map(of).collect()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(300)))]

    #[test]
    fn the_server_agrees_with_the_model(actions in actions()) {
        let (mut driver, mut model) = (Driver::new(), Model::default());
        for action in &actions {
            match *action {
                Action::Claim(claim @ Claim { name, from, group, multihomed, alive, .. }) => {
                    let expected = model.claim(name, from, group, multihomed);
                    let (verdict, code) = driver.claim(claim);
                    prop_assert_eq!(&verdict, &expected, "{:?}", action);
                    if let Verdict::Ask(live) = expected {
                        // A holder that responds keeps the name. If it is challenged about its own
                        // address, the request is for a group and is rejected as well.
                        prop_assert_eq!(code, if alive { Rcode::Active } else { Rcode::Ok });
                        if !alive {
                            let kind = match (group, multihomed) {
                                (true, _) => NameKind::Group,
                                (_, true) => NameKind::Multihomed,
                                _ => NameKind::Unique,
                            };
                            model.store(name, kind, from);
                        }
                        prop_assert!(group || !live.contains(&from));
                    }
                }
                Action::Release { name, from, group } => {
                    model.release(name, from, group);
                    prop_assert_eq!(driver.release(name, from, group), Rcode::Ok);
                }
                Action::Query { name } => {
                    prop_assert_eq!(driver.query(name), model.query(name), "{:?}", NAMES[name]);
                }
                Action::Wait { hours } => {
                    for _ in 0..hours {
                        model.wait_one_hour();
                    }
                    driver.wait(SimDuration::from_hours(hours));
                }
            }
            let expected: SortedMap<_, _> = model
                .names
                .iter()
                .map(|(&name, entry)| {
                    let addresses = entry.holders.iter().map(|holder| holder.0).collect();
                    (name, (entry.kind, entry.state, addresses))
                })
                .collect();
            prop_assert_eq!(driver.table(), expected, "after {:?}", action);
            prop_assert_eq!(driver.server.core().own_maximum(), VersionId(model.versions));
            driver.check_table();
        }
    }
}
