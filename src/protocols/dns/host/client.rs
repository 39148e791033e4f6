//! The resolver of a simulated host.

use crate::machines::client::{QueryStep, Resolver, ResolverConfig, ResolverInput, ResolverOutput};
use crate::machines::message::DnsMessage;
use crate::machines::name::DnsName;
use crate::machines::ports::{CLIENT_PORT, LLMNR_PORT, MDNS_PORT};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, RngStream, SimTime, SpareOutbox, hash_bytes};
use winstorm_netbios::host::nbt_events::{AnswersChanged, NbtProtocolEvent};
use winstorm_netbios::keys::nbt::resolver::{LookupRequest, ResolverHook};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{PacketHeader, SubnetId};
use winstorm_sim::{
    Addressees, Cloner, Handle, HostContext, HostNotice, HostState, ProtocolEvent, Received,
    Service, StopKind, Subscription, Topic, World,
};
use winstorm_wire::name_calls::{CallerKind, NameCall, NameReply};
use winstorm_wire::name_notices::{
    HostRecordFailed, NetworkSettings, ProgramLookup, ProgramLookupResult, VirtualNameChange,
    VirtualNameStatus,
};
use winstorm_wire::{NetbiosName, Suffix};

/// An event of the lookup with the request number in the first field.
#[derive(Clone, Debug)]
pub(crate) enum ResolverEvent {
    /// A program of this kind has passed a name to the resolver.
    Started(u32, NetbiosName, CallerKind),
    /// The lookup has made progress with a fully qualified name.
    Progress(u32, DnsName, QueryStep),
}

impl ProtocolEvent for ResolverEvent {
    fn is_only_for_explanations(&self) -> bool {
        true
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ResolverService {
    config: Arc<ResolverConfig>,
    computer: Box<str>,
    /// The resolver state machine. The resolver is created before the host has an address, so that
    /// it can receive the DNS settings from the host's DHCP lease.
    pub(crate) machine: Resolver,
    /// The subnets on which the resolver answers LLMNR and mDNS queries.
    subnets: Vec<SubnetId>,
    /// Whether the host was moved while it was paused, and must rebind when it resumes.
    has_moved: bool,
    /// The cluster addresses that the host holds, each with its number.
    virtual_addresses: Vec<(u16, Ipv4Addr)>,
}

/// Opens the LLMNR and mDNS ports so that a query is delivered only to the hosts that have the
/// queried name.
pub(crate) fn open_ports(world: &mut World) {
    for port in [LLMNR_PORT, MDNS_PORT] {
        world.open_port(port, |bytes| {
            DnsMessage::decode(bytes)
                .map_or(Addressees::NoHosts, |query| Addressees::All(topic_of(&query.name)))
        });
    }
}

fn topic_of(name: &DnsName) -> Topic {
    u128::from(hash_bytes(name.as_str().as_bytes())).to_le_bytes()
}

impl ResolverService {
    pub(crate) fn new(
        config: Arc<ResolverConfig>,
        computer: &str,
        rng: Option<Box<RngStream>>,
    ) -> ResolverService {
        let machine = Resolver::new(config.clone(), computer, 0, rng);
        let computer = computer.into();
        let (subnets, virtual_addresses) = Default::default();
        ResolverService { config, computer, machine, subnets, has_moved: false, virtual_addresses }
    }

    pub(super) fn handle_input(&mut self, input: ResolverInput<'_>, cx: &mut HostContext<'_>) {
        self.drive(cx, |machine, now, out| machine.handle(input, now, out));
    }

    fn drive(
        &mut self,
        cx: &mut HostContext<'_>,
        input: impl FnOnce(&mut Resolver, Now, &mut Outbox<ResolverOutput>),
    ) {
        let mut out = cx.take_outbox();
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
                ResolverOutput::HostRecordFailed(name) => cx.notify(HostRecordFailed(name)),
                ResolverOutput::Progress { request, ref name, step } => {
                    cx.emit_event(ResolverEvent::Progress(request, name.clone(), step));
                }
                ResolverOutput::Resolved { request, ref addresses, .. }
                    if request & ProgramLookup::REQUEST_FLAG != 0 =>
                {
                    cx.notify(ProgramLookupResult { request, addresses: addresses.clone() });
                }
                ResolverOutput::Resolved { request, started, ref addresses, way } => {
                    let addresses = cx.store_addresses(addresses.iter().copied());
                    cx.emit_event(NbtProtocolEvent::Resolved { request, started, addresses, way });
                }
            }
        }
        cx.shared::<SpareOutbox<_>>().put_back(out);
    }

    /// Tells the resolver that `name`, or every name if `None`, is not online at the cluster
    /// address `number`, or that `name` is online there.
    fn set_virtual_name(
        &mut self,
        number: u16,
        name: Option<NetbiosName>,
        is_online: bool,
        cx: &mut HostContext<'_>,
    ) {
        let known = self.virtual_addresses.iter().find(|&&(own, _)| own == number);
        let Some(&(_, address)) = known else { return };
        let input = match name {
            Some(name) if is_online => ResolverInput::VirtualNameOnline { name, address },
            name => ResolverInput::VirtualNameOffline { name, address },
        };
        self.handle_input(input, cx);
    }

    /// Forgets all cached answers, and on Linux those in Samba's name cache.
    pub(crate) fn flush_caches(&mut self, cx: &mut HostContext<'_>) {
        self.handle_input(ResolverInput::Flush, cx);
        cx.emit_event(AnswersChanged::Client);
    }

    /// Stops sending and answering LLMNR queries, also after a restart.
    pub(crate) fn disable_llmnr(&mut self, cx: &mut HostContext<'_>) {
        let subnets = self.subnets.clone();
        self.listen(Vec::new(), cx);
        Arc::make_mut(&mut self.config).profile.llmnr = false;
        self.machine.state.config = self.config.clone();
        self.listen(subnets, cx);
    }

    /// Makes the resolver answer LLMNR and mDNS queries on exactly these subnets.
    fn listen(&mut self, subnets: Vec<SubnetId>, cx: &mut HostContext<'_>) {
        let before = std::mem::replace(&mut self.subnets, subnets);
        for (port, name) in self.machine.names_on_link() {
            let topic = topic_of(&name);
            for &on in &before {
                cx.listen(on, port, topic, Subscription::Unsubscribed);
            }
            for &on in &self.subnets {
                cx.listen(on, port, topic, Subscription::Exclusive);
            }
        }
    }
}

impl Service for ResolverService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        if let Some(rng) = &mut copy.machine.state.rng {
            rng.rebind(cloner);
        }
        Some(Box::new(copy))
    }

    fn prefetch(&self) {
        self.machine.prefetch();
    }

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
        // Other hosts of the subnet may now get an answer by LLMNR or mDNS.
        let own = self.machine.state.name.as_ref();
        if let Some(name) = own.and_then(|name| name.workstation_name(self.config.code_page)) {
            cx.emit_event(AnswersChanged::Name(name));
        }
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.listen(Vec::new(), cx);
        self.virtual_addresses.clear();
        // A restarted host must not repeat the transaction IDs that it used before.
        let last_id = hash_bytes(&cx.time().0.to_le_bytes()) as u16;
        let rng = self.machine.state.rng.take();
        self.machine = Resolver::new(self.config.clone(), &self.computer, last_id, rng);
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
            cx.emit_event(AnswersChanged::Client);
        } else if let Some(&ProgramLookup { request, name, caller }) = notice.downcast_ref() {
            self.handle_input(ResolverInput::Resolve { request, name, caller }, cx);
        } else if let Some(request) = notice.downcast_ref() {
            self.handle_input(ResolverInput::HostRecord(request), cx);
        } else if let Some(&VirtualNameChange { number, name, state }) = notice.downcast_ref()
            && name.suffix() == Suffix::SERVER
        {
            self.set_virtual_name(number, Some(name), state == VirtualNameStatus::Held, cx);
        } else if let Some(&HostNotice::AddressUp { number, interface, .. }) = notice.downcast_ref()
        {
            let (_, _, address) = cx.adapter_of(interface);
            self.virtual_addresses.push((number, address));
        } else if let Some(&HostNotice::AddressDown { number, .. }) = notice.downcast_ref() {
            self.set_virtual_name(number, None, false, cx);
            self.virtual_addresses.retain(|&(own, _)| own != number);
        }
    }
}

/// Makes the resolver handle the lookups of a host's programs.
pub(crate) const HOOK: ResolverHook = ResolverHook {
    resolve: |host, LookupRequest { request, name, program, use_cache }, world, sched| {
        world.with(host, sched, |resolver: &mut ResolverService, cx| {
            cx.emit_event(ResolverEvent::Started(request, name, program));
            if !use_cache {
                resolver.handle_input(ResolverInput::Flush, cx);
            }
            resolver.handle_input(ResolverInput::Resolve { request, name, caller: program }, cx);
        });
    },
    dry_run: super::dry_run::resolve,
    purge_names: |host, world, sched| {
        world.with(host, sched, |resolver: &mut ResolverService, cx| {
            resolver.machine.state.smb_cache.0.clear();
            cx.emit_event(AnswersChanged::Client);
        });
    },
    is_in_domain: |host, name, world| {
        let resolver = world.host(host).service::<ResolverService>();
        let domain = resolver.and_then(|resolver| resolver.machine.state.domain());
        domain.is_some_and(|domain| domain.split().0.eq_ignore_ascii_case(name))
    },
};
