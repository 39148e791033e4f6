//! A test network: hosts `H0`, `H1`, ... in the group LAB, with links that have no delay and a name
//! service that answers instantly.

pub(super) use crate::BrowserRole::*;
pub(super) use crate::BrowserVersion::*;
pub(super) use crate::DomainRole::*;
pub(crate) use crate::machines::wire::browse::BrowseFrame::*;
pub(crate) use crate::machines::wire::browse::*;
pub(super) use crate::*;
pub(super) use winstorm_base::SimDuration;

use crate::machines::datagram::*;
use crate::machines::fetch::{FetchedList, SessionEvent};
use crate::machines::wire::mailslot::{MailslotStyle, MailslotWrite};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{
    Machine, Now, Outbox, RngFactory, SimTime, SortedMap, SuspendedRngStream, WallTime,
};
use winstorm_wire::name_calls::{FoundDomainMaster, NameCall, NameReply};
use winstorm_wire::name_service::{NameFlags, NodeStatusName, NodeType};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

#[derive(Default)]
pub(super) struct Bench {
    pub seed: u64,
    /// The subnet to which new hosts are added.
    pub subnet: u8,
    /// The subnet and browser service of each host. The service is `None` once the host is dead.
    pub hosts: Vec<(u8, Option<BrowserHost>)>,
    /// The index of a host that receives no broadcasts.
    pub deaf: Option<usize>,
    pub seen: Vec<(usize, BrowserObservation)>,
    pub sent: Vec<(usize, Vec<u8>)>,
    pub wins_domains: Vec<FoundDomainMaster>,
    pub connects: u32,
    now: u64,
    shown: Vec<Result<FetchedList, BrowseFailure>>,
    streams: SortedMap<(usize, u32), (usize, u32)>,
    waiting: VecDeque<(usize, Outbox<BrowserOutput>)>,
}

pub(super) fn name(text: &str, suffix: u8) -> NetbiosName {
    to_netbios_name(text.as_bytes(), Suffix(suffix))
}

fn address(host: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, host as u8)
}

/// Returns the announcement of an ordinary server.
pub(super) fn server(name: &str, period_s: u32) -> ServerAnnouncement<'static> {
    ServerAnnouncement {
        update_count: 0,
        period_ms: period_s * 1000,
        name: PaddedName::new(name.as_bytes()),
        os_version: [4, 0],
        server_type: ServerType::SERVER,
        browser_version: BROWSER_VERSION_NT,
        signature: SIGNATURE,
        comment: b"",
    }
}

impl Bench {
    /// Creates a network with these hosts, started one minute apart.
    pub(super) fn of(hosts: &[(BrowserVersion, DomainRole)]) -> Bench {
        let mut bench = Bench::default();
        for &(version, role) in hosts {
            bench.add(version, role).wait(60);
        }
        bench
    }

    /// Starts a host with the default profile.
    pub(super) fn add(&mut self, version: BrowserVersion, role: DomainRole) -> &mut Bench {
        self.add_with(version, role, |_| {})
    }

    /// Starts a host that is never a browser.
    pub(super) fn add_member(&mut self, version: BrowserVersion, role: DomainRole) -> &mut Bench {
        self.add_with(version, role, |config| config.maintain_server_list = MaintainServerList::No)
    }

    pub(super) fn add_with(
        &mut self,
        version: BrowserVersion,
        role: DomainRole,
        set: impl FnOnce(&mut BrowserProfile),
    ) -> &mut Bench {
        let (mut profile, n) = (BrowserProfile::new(version, 6, role), self.hosts.len());
        set(&mut profile);
        let (config, own) =
            (Arc::new(BrowserConfig { profile, domain: name("LAB", 0) }), format!("H{n}"));
        let rng = (RngFactory::new(self.seed), SuspendedRngStream::new(&own));
        let host = BrowserHost::new(config, name(&own, 0), role, &[address(n)], rng);
        self.hosts.push((self.subnet, Some(host)));
        self.input(n, BrowserInput::Boot)
    }

    pub(super) fn kill(&mut self, n: usize) -> &mut Bench {
        self.hosts[n].1 = None;
        self
    }

    pub(super) fn input(&mut self, n: usize, input: BrowserInput<'_>) -> &mut Bench {
        self.deliver(n, input);
        self.wait(0)
    }

    /// Broadcasts a frame on subnet 0 from a host outside the test network.
    pub(crate) fn inject(&mut self, to: NetbiosName, frame: BrowseFrame<'_>) -> &mut Bench {
        let mut data = Vec::new();
        frame.encode(&mut data);
        self.inject_bytes(to, &data)
    }

    /// Broadcasts a frame to all browsers of LAB on subnet 0.
    pub(super) fn tell_browsers(&mut self, frame: BrowseFrame<'_>) -> &mut Bench {
        self.inject(name("LAB", 0x1E), frame)
    }

    pub(crate) fn inject_bytes(&mut self, to: NetbiosName, data: &[u8]) -> &mut Bench {
        let write =
            MailslotWrite::new(MailslotStyle::Plain, crate::machines::wire::mailslot::BROWSE, data);
        let (from, route) = (name("STRANGER", 0), DatagramRoute::Subnet);
        let (mut sender, mut out) = (DatagramService::default(), Outbox::default());
        sender.set_address(address(250));
        sender.handle(DatagramInput::Send { from, to, route, write }, self.now(), &mut out);
        let [DatagramOutput::Broadcast { bytes }] = out.items[..] else { panic!("one datagram") };
        self.broadcast(0, out.bytes(bytes));
        self.wait(0)
    }

    pub(super) fn announce(&mut self, body: ServerAnnouncement<'_>) -> &mut Bench {
        self.inject(name("LAB", 0x1D), HostAnnouncement(body))
    }

    pub(super) fn browse(&mut self, n: usize) -> Result<FetchedList, BrowseFailure> {
        self.input(n, BrowserInput::Browse { request: 1, domain: name("LAB", 0) }).wait(200);
        assert_eq!(self.shown.len(), 1, "it is answered once");
        self.shown.remove(0)
    }

    pub(super) fn wait(&mut self, seconds: u64) -> &mut Bench {
        let end = self.now + SimDuration::from_secs(seconds).0;
        loop {
            while let Some((n, out)) = self.waiting.pop_front() {
                out.items.iter().for_each(|item| self.apply(n, item.clone(), &out));
            }
            let due = self.alive().filter_map(|(n, host)| Some((host.next_deadline()?.0, n))).min();
            let Some((at, n)) = due.filter(|due| due.0 <= end) else { break };
            self.now = self.now.max(at);
            self.act(n, BrowserHost::on_deadline);
        }
        self.now = end;
        self
    }

    pub(crate) fn with_role(&self, role: BrowserRole) -> Vec<usize> {
        self.alive().filter(|(_, host)| host.role(0) == role).map(|(n, _)| n).collect()
    }

    /// Returns the names in a list, separated by spaces.
    pub(super) fn list(&self, n: usize, kind: ListKind) -> String {
        let list = self.hosts[n].1.as_ref().and_then(|host| host.list(0, kind)).expect("it lives");
        Vec::from_iter(list.entries().map(|entry| entry.name.text())).join(" ")
    }

    /// Returns the frames of one kind that host `n` has sent.
    pub(super) fn frames(&self, n: usize, kind: FrameKind) -> Vec<BrowseFrame<'_>> {
        let own =
            self.sent.iter().filter(|sent| sent.0 == n).filter_map(|sent| peek_frame(&sent.1));
        own.map(|(_, frame)| frame).filter(|frame| frame.kind() == kind).collect()
    }

    /// Returns the election criteria that host `n` has sent, without repeats.
    pub(super) fn criteria(&self, n: usize) -> Vec<u32> {
        let of = |frame| {
            if let RequestElection(body) = frame { body.criteria.0 } else { 0 }
        };
        let mut all =
            Vec::from_iter(self.frames(n, FrameKind::RequestElection).into_iter().map(of));
        all.dedup();
        all
    }

    /// Returns the IDs of the entries in the event log of host `n`.
    pub(super) fn events(&self, n: usize) -> Vec<u16> {
        let own = self.seen.iter().filter(|seen| seen.0 == n);
        own.filter_map(|seen| {
            if let BrowserObservation::Event(event, _) = seen.1 { Some(event as u16) } else { None }
        })
        .collect()
    }

    pub(crate) fn has_called(&self, n: usize, cause: ElectionCause) -> bool {
        self.seen.contains(&(n, BrowserObservation::Election(cause)))
    }

    fn alive(&self) -> impl Iterator<Item = (usize, &BrowserHost)> {
        self.hosts.iter().enumerate().filter_map(|(n, host)| Some((n, host.1.as_ref()?)))
    }

    fn now(&self) -> Now {
        Now { time: SimTime(self.now), wall: WallTime(self.now) }
    }

    fn act(
        &mut self,
        n: usize,
        act: impl FnOnce(&mut BrowserHost, Now, &mut Outbox<BrowserOutput>),
    ) {
        let (now, mut out) = (self.now(), Outbox::default());
        if let Some((_, Some(host))) = self.hosts.get_mut(n) {
            act(host, now, &mut out);
            self.waiting.push_back((n, out));
        }
    }

    fn deliver(&mut self, n: usize, input: BrowserInput<'_>) {
        self.act(n, |host, now, out| host.handle(input, now, out));
    }

    fn broadcast(&mut self, subnet: u8, bytes: &[u8]) {
        for n in 0..self.hosts.len() {
            if self.hosts[n].0 == subnet && self.deaf != Some(n) {
                self.deliver(n, BrowserInput::Datagram { adapter: 0, broadcast: true, bytes });
            }
        }
    }

    fn apply(&mut self, n: usize, item: BrowserOutput, out: &Outbox<BrowserOutput>) {
        let at = |to: std::net::SocketAddrV4| usize::from(to.ip().octets()[3]);
        match item {
            BrowserOutput::Send { to, bytes, .. } => {
                let bytes = out.bytes(bytes);
                self.sent.push((n, bytes.to_vec()));
                match to {
                    Some(to) => {
                        let input = BrowserInput::Datagram { adapter: 0, broadcast: false, bytes };
                        self.deliver(at(to), input);
                    }
                    None => self.broadcast(self.hosts[n].0, bytes),
                }
            }
            BrowserOutput::Connect { stream, to, .. } => {
                self.connects += 1;
                let (own, other) = ((n, stream), (at(to), self.connects));
                self.streams.extend([(own, other), (other, own)]);
                let accepted = SessionEvent::Accepted { adapter: 0 };
                self.deliver(other.0, BrowserInput::Stream(other.1, accepted));
                self.deliver(n, BrowserInput::Stream(stream, SessionEvent::Connected));
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                let (to, stream) = self.streams[&(n, stream)];
                // Streams do not preserve message boundaries.
                for piece in out.bytes(bytes).chunks(37) {
                    self.deliver(to, BrowserInput::Stream(stream, SessionEvent::Data(piece)));
                }
            }
            BrowserOutput::StreamClose { stream } => {
                let (to, stream) = self.streams[&(n, stream)];
                self.deliver(to, BrowserInput::Stream(stream, SessionEvent::Closed));
            }
            BrowserOutput::Call(call) => self
                .reply(n, call)
                .iter()
                .for_each(|reply| self.deliver(n, BrowserInput::Name(reply))),
            BrowserOutput::Browsed { servers, .. } => self.shown.push(servers),
            BrowserOutput::Observed(_, seen) => self.seen.push((n, seen)),
            BrowserOutput::Listen { .. } | BrowserOutput::Sniff { .. } => {}
        }
    }

    /// Returns the unique names of host `n` that are visible from `subnet`.
    fn names(&self, n: usize, subnet: u8) -> Vec<NetbiosName> {
        let ((on, Some(host)), own) = (&self.hosts[n], format!("H{n}")) else { return Vec::new() };
        let roles =
            [(host.role(0) == Master && *on == subnet, 0x1D), (host.is_domain_master(), 0x1B)];
        let held = roles.iter().filter(|role| role.0).map(|role| name("LAB", role.1));
        held.chain([name(&own, 0), name(&own, 0x20)]).collect()
    }

    fn reply(&self, n: usize, call: NameCall) -> Option<NameReply> {
        let subnet = self.hosts[n].0;
        let holds = |other, name| self.names(other, subnet).contains(&name);
        let holder = |name| (0..self.hosts.len()).find(|&other| holds(other, name)).map(address);
        Some(match call {
            NameCall::Claim { name, adapter, .. } => match holder(name) {
                Some(by) if by != address(n) => NameReply::Refused { name, adapter, by },
                _ => NameReply::Held { name, adapter },
            },
            NameCall::Resolve { request, name, .. } => NameReply::Resolved {
                request,
                name,
                addresses: Vec::from_iter(holder(name)),
                group: false,
                by_broadcast: false,
            },
            NameCall::NodeStatus { request, address, .. } => {
                let names = self.names(address.octets()[3].into(), subnet).into_iter();
                let flags = NameFlags::active(false, NodeType::B);
                let names = names.map(|name| NodeStatusName { name, flags }).collect();
                NameReply::NodeStatus { request, address, names }
            }
            NameCall::Settings => NameReply::Settings {
                scope: ScopeId::none(),
                node_type: NodeType::H,
                has_server: true,
            },
            NameCall::DomainMasters { request } => {
                NameReply::DomainMasters { request, masters: self.wins_domains.clone() }
            }
            _ => return None,
        })
    }
}
