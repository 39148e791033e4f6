//! The resolver of a simulated host.

use crate::{
    CLIENT_PORT, DnsMessage, DnsName, LLMNR_PORT, MDNS_PORT, Resolver, ResolverConfig,
    ResolverInput, ResolverOutput,
};
use std::any::Any;
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime, hash_bytes};
use winstorm_netbios::nbt::model::NbtProtocolEvent;
use winstorm_netbios::nbt::model::resolver::{LookupRequest, ResolverHook};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{PacketHeader, SubnetId};
use winstorm_sim::{
    Addressees, HostContext, HostState, Received, Service, StopKind, Subscription, Topic, World,
};
use winstorm_wire::name_calls::{NameCall, NameReply};
use winstorm_wire::name_notices::NetworkSettings;

#[derive(Debug)]
pub(crate) struct ResolverService {
    config: Arc<ResolverConfig>,
    computer: Box<str>,
    /// The resolver state machine. The resolver is created before the host has an address, so that
    /// it can receive the DNS settings from the host's DHCP lease.
    pub(super) machine: Resolver,
    /// The subnets on which the resolver answers LLMNR and mDNS queries.
    subnets: Vec<SubnetId>,
    /// Whether the host was moved while it was paused, and must rebind when it resumes.
    has_moved: bool,
}

/// Opens the LLMNR and mDNS ports so that a query is delivered only to the hosts that have the
/// queried name.
pub(super) fn open_ports(world: &mut World) {
    for port in [LLMNR_PORT, MDNS_PORT] {
        world.open_port(port, |bytes| {
            DnsMessage::decode(bytes)
                .map_or(Addressees::NoHosts, |it| Addressees::All(topic_of(&it.name)))
        });
    }
}

fn topic_of(name: &DnsName) -> Topic {
    u128::from(hash_bytes(name.as_str().as_bytes())).to_le_bytes()
}

impl ResolverService {
    pub(super) fn new(config: Arc<ResolverConfig>, computer: &str) -> ResolverService {
        let machine = Resolver::new(config.clone(), computer, 0);
        let computer = computer.into();
        ResolverService { config, computer, machine, subnets: Vec::new(), has_moved: false }
    }

    pub(super) fn handle_input(&mut self, input: ResolverInput<'_>, cx: &mut HostContext<'_>) {
        self.drive(cx, |machine, now, out| machine.handle(input, now, out));
    }

    fn drive(
        &mut self,
        cx: &mut HostContext<'_>,
        input: impl FnOnce(&mut Resolver, Now, &mut Outbox<ResolverOutput>),
    ) {
        let mut out = Outbox::default();
        input(&mut self.machine, cx.now(), &mut out);
        for output in &out.items {
            match *output {
                ResolverOutput::Send { port, to, bytes } => {
                    let (interface, _, own) = cx.adapter_toward(*to.ip());
                    let header = PacketHeader::udp(SocketAddrV4::new(own, port), to);
                    cx.send(interface, &header, out.bytes(bytes));
                }
                // Simulated subnets have no multicast groups, so multicast is sent as a broadcast
                // that routers do not forward.
                ResolverOutput::Multicast { port, bytes } => {
                    for (interface, on, own) in Vec::from_iter(cx.adapters()) {
                        let to = SocketAddrV4::new(cx.broadcast_of(on), port);
                        let header = PacketHeader::udp(SocketAddrV4::new(own, CLIENT_PORT), to);
                        cx.send(interface, &PacketHeader { ttl: 1, ..header }, out.bytes(bytes));
                    }
                }
                ResolverOutput::AskNetbios { request, name, sources: part } => {
                    cx.notify(NameCall::LookUp { request, name, part });
                }
                ResolverOutput::Resolved { request, started, ref addresses, way } => {
                    let addresses = cx.store_addresses(addresses.iter().copied());
                    cx.emit_event(NbtProtocolEvent::Resolved { request, started, addresses, way });
                }
            }
        }
    }

    /// Makes the resolver answer LLMNR and mDNS queries on exactly these subnets.
    fn listen(&mut self, subnets: Vec<SubnetId>, cx: &mut HostContext<'_>) {
        let before = std::mem::replace(&mut self.subnets, subnets);
        for (port, name) in self.machine.names_on_link() {
            let topic = topic_of(&name);
            before.iter().for_each(|&on| cx.listen(on, port, topic, Subscription::Unsubscribed));
            self.subnets.iter().for_each(|&on| cx.listen(on, port, topic, Subscription::Exclusive));
        }
    }
}

impl Service for ResolverService {
    fn listens_on(&self, port: u16) -> bool {
        [CLIENT_PORT, LLMNR_PORT, MDNS_PORT].contains(&port)
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        if !received.broadcast || cx.reaches_host(received) {
            let Received { from, to, bytes, .. } = *received;
            self.handle_input(ResolverInput::Datagram { from, port: to.port(), bytes }, cx);
        }
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.machine.next_deadline()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.drive(cx, Resolver::on_deadline);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        let (subnets, addresses) = cx.adapters().map(|(_, on, address)| (on, address)).unzip();
        self.listen(subnets, cx);
        self.handle_input(ResolverInput::Addresses(addresses), cx);
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.listen(Vec::new(), cx);
        // A restarted host must not repeat the transaction IDs that it used before.
        let last_id = hash_bytes(&cx.time().0.to_le_bytes()) as u16;
        self.machine = Resolver::new(self.config.clone(), &self.computer, last_id);
    }

    fn moved(&mut self, _: SubnetId, cx: &mut HostContext<'_>) {
        self.has_moved = true;
        if cx.host_state() == HostState::On {
            self.resumed(cx);
        }
    }

    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        if std::mem::take(&mut self.has_moved) && !self.subnets.is_empty() {
            self.boot(cx);
        }
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(&NameReply::LookedUp { request, ref addresses, way }) = notice.downcast_ref() {
            self.handle_input(ResolverInput::Netbios { request, addresses, outcome: way }, cx);
        } else if let Some(NetworkSettings { domain_servers, domain, .. }) = notice.downcast_ref() {
            let domain = str::from_utf8(domain).ok().and_then(|text| text.parse().ok());
            self.handle_input(ResolverInput::Lease { servers: domain_servers, domain }, cx);
        }
    }
}

/// Makes the resolver handle the lookups of a host's programs.
pub(super) const HOOK: ResolverHook = ResolverHook {
    resolve: |host, LookupRequest { request, name, program, use_cache }, world, sched| {
        world.with(host, sched, |resolver: &mut ResolverService, cx| {
            if !use_cache {
                resolver.handle_input(ResolverInput::Flush, cx);
            }
            resolver.handle_input(ResolverInput::Resolve { request, name, caller: program }, cx);
        });
    },
    is_in_domain: |host, name, world| {
        let resolver = world.host(host).service::<ResolverService>();
        let domain = resolver.and_then(|resolver| resolver.machine.state.domain());
        domain.is_some_and(|domain| domain.first_label().as_str().eq_ignore_ascii_case(name))
    },
};
