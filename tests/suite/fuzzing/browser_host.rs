//! Fuzz targets for a host's browser and its sessions, which receive arbitrary bytes in any state.

use super::Features;
use crate::support::bytes_from;

use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{
    Machine, Now, Outbox, RngFactory, SimDuration, SimTime, SuspendedRngStream, WallTime,
};
use winstorm_browser::fetch::*;
use winstorm_browser::wire::browse::{PaddedName, ServerType, peek_frame, to_netbios_name};
use winstorm_browser::wire::datagram::{DatagramBody, DatagramPacket};
use winstorm_browser::wire::mailslot::{BROWSE, MailslotStyle, MailslotWrite};
use winstorm_browser::*;
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::{NameCall, NameReply};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
/// Maximum number of deadlines per minute. A state machine that exceeds it is considered to be
/// spinning.
const DEADLINES_MAX: u32 = 1000;
/// Number of messages in a session that fetches one list.
const MESSAGES: usize = 10;

/// A host that is alone on its subnet: NetBT registers every name and resolves none.
struct IsolatedHost(BrowserHost, Now);

/// Derives a choice from `data`, so that any mutation makes a new choice.
fn choice(data: &[u8]) -> usize {
    winstorm_base::hash_bytes(data) as usize
}

impl IsolatedHost {
    fn give(&mut self, input: BrowserInput<'_>, features: &mut Features) {
        let mut out = Outbox::default();
        self.0.handle(input, self.1, &mut out);
        self.act(&out, features);
    }

    fn act(&mut self, out: &Outbox<BrowserOutput>, features: &mut Features) {
        for output in &out.items {
            match *output {
                BrowserOutput::Send { bytes, .. } => {
                    let (_, frame) =
                        peek_frame(out.bytes(bytes)).expect("it sends what can be read");
                    features.reach(self.0.role(0) as u8, frame.kind() as u64);
                }
                BrowserOutput::Call(NameCall::Claim { name, adapter, .. }) => {
                    self.give(BrowserInput::Name(&NameReply::Held { name, adapter }), features);
                }
                BrowserOutput::Call(NameCall::Resolve { request, name, .. }) => {
                    let (addresses, group, by_broadcast) = Default::default();
                    let reply =
                        NameReply::Resolved { request, name, addresses, group, by_broadcast };
                    self.give(BrowserInput::Name(&reply), features);
                }
                BrowserOutput::Observed(_, BrowserObservation::Event(event, _)) => {
                    features.reach(9, event as u64)
                }
                _ => {}
            }
        }
    }

    fn wait(&mut self, seconds: u64, features: &mut Features) {
        let end = self.1.time + SimDuration::from_secs(seconds);
        for _ in 0..DEADLINES_MAX {
            let due = self.0.next_deadline().filter(|&at| at <= end);
            let (time, mut out) = (due.unwrap_or(end).max(self.1.time), Outbox::default());
            self.1 = Now { time, wall: self.1.wall + time.since(self.1.time) };
            self.0.on_deadline(self.1, &mut out);
            self.act(&out, features);
            if due.is_none() {
                return;
            }
        }
        panic!("it spins at {}", self.1.time);
    }
}

/// Sends a frame in a valid envelope to each name of a host of any version, before, during or after
/// its election.
pub(crate) fn host(data: &[u8], features: &mut Features) {
    use BrowserVersion::*;
    static ENVELOPE: std::sync::LazyLock<Vec<u8>> =
        std::sync::LazyLock::new(|| super::browser::packets().remove(0));
    let (choice, data) = (choice(data), &data[..data.len().min(1400)]);
    let version = [W98, Nt351, Nt40, Xp, Samba][choice % 5];
    let role = [DomainRole::Workstation, DomainRole::PrimaryController][choice / 5 % 2];
    let [own, domain] =
        [&b"DESK8"[..], b"CORP"].map(|name| to_netbios_name(name, Suffix::WORKSTATION));
    let config = Arc::new(BrowserConfig { profile: BrowserProfile::new(version, 0, role), domain });
    let host = BrowserHost::new(
        config,
        own,
        role,
        &[ADDRESS],
        (RngFactory::new(1), SuspendedRngStream::new("client")),
    );
    let mut host = IsolatedHost(host, Now { time: SimTime::ZERO, wall: WallTime(1 << 60) });
    host.give(BrowserInput::Boot, features);
    host.wait((choice / 10 % 60) as u64, features);
    let write =
        bytes_from(|out| MailslotWrite::new(MailslotStyle::Plain, BROWSE, data).encode(out));
    let groups = [0x00, 0x1B, 0x1D, 0x1E].map(|suffix| domain.with_suffix(Suffix(suffix)));
    for to in groups.into_iter().chain([own, winstorm_wire::NetbiosName::MSBROWSE]) {
        let mut packet = DatagramPacket::decode(&ENVELOPE).expect("a golden packet");
        let DatagramBody::Whole { section, .. } = &mut packet.body else { unreachable!() };
        (section.to.0, section.data) = (to, &write);
        let bytes = &bytes_from(|out| packet.encode(out));
        host.give(BrowserInput::Datagram { adapter: 0, broadcast: to != own, bytes }, features);
    }
    host.wait(60, features);
    host.give(BrowserInput::ShutDown, features);
}

struct TwoServers;

impl ListSource for TwoServers {
    fn list(
        &self,
        _: u8,
        _: ListQuestion,
        _: &[u8],
        response: &mut ListResponse,
    ) -> Result<(), u16> {
        let entry = |name| ServerEntry {
            name: PaddedName::new(name),
            os_version: [4, 0],
            server_type: ServerType::SERVER,
            comment: b"here",
        };
        response.set_entries([&b"ONE"[..], b"TWO"].into_iter().map(entry));
        Ok(())
    }
}

/// Returns the messages of a normal session, each prefixed with its index.
pub(crate) fn messages() -> Vec<Vec<u8>> {
    let said = converse(None, &mut Features::default());
    assert_eq!(said.len(), MESSAGES);
    said
}

/// Replaces one message of a session: the first byte selects the message, and the rest replaces it.
/// The fetch must complete exactly once and leave nothing open.
pub(crate) fn session(data: &[u8], features: &mut Features) {
    converse(
        data.split_first().map(|(&place, bytes)| (usize::from(place) % MESSAGES, bytes)),
        features,
    );
}

/// Runs a session in which a host fetches its own list, and returns the messages.
fn converse(stranger: Option<(usize, &[u8])>, features: &mut Features) -> Vec<Vec<u8>> {
    let (now, timeout, server) =
        (SimTime::ZERO, SimDuration::from_secs(9), to_netbios_name(b"A", Suffix::SERVER));
    let profile = SessionProfile {
        smb1: true,
        anonymous: true,
        long_lists: true,
        keep_connection: timeout,
        timeout,
    };
    let (mut sessions, mut out) = (ListSessions::new(profile, server), Outbox::default());
    let questions = vec![ListQuestion { types: ServerType::ALL, domain: None }];
    sessions.fetch(
        FetchRequest { request: 1, adapter: 0, server, address: ADDRESS, questions },
        now,
        &mut out,
    );
    let (mut messages, mut answers) = (Vec::new(), 0);
    while !out.items.is_empty() {
        let done = std::mem::take(&mut out);
        let mut tell = |stream, event| sessions.stream(stream, event, &TwoServers, now, &mut out);
        for output in &done.items {
            match *output {
                SessionOutput::Connect { stream, .. } => {
                    tell(stream ^ FIRST_OWN_STREAM, SessionEvent::Accepted { adapter: 0 });
                    tell(stream, SessionEvent::Connected);
                }
                SessionOutput::Send { stream, bytes } => {
                    let bytes = stranger
                        .filter(|replacement| replacement.0 == messages.len())
                        .map_or(done.bytes(bytes), |replacement| replacement.1);
                    messages.push(
                        [&[u8::try_from(messages.len()).expect("a session ends")], bytes].concat(),
                    );
                    tell(stream ^ FIRST_OWN_STREAM, SessionEvent::Data(bytes));
                }
                SessionOutput::Close { stream } => {
                    tell(stream ^ FIRST_OWN_STREAM, SessionEvent::Closed)
                }
                SessionOutput::Fetched { ref lists, .. } => {
                    answers += 1;
                    let entries = lists.as_ref().map(|lists| Vec::from_iter(lists[0].iter()));
                    features.shape(messages.len() as u8, &entries);
                }
            }
        }
        if out.items.is_empty() {
            sessions.on_deadline(now + SimDuration::from_hours(1), &mut out);
        }
    }
    assert_eq!((answers, sessions.next_deadline()), (1, None));
    messages
}
