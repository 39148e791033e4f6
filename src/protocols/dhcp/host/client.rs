//! The DHCP client service of a simulated host. The host's disk stores the last lease.

use super::addressing::{adapter_of, open_ports, topic_of};
use super::events;
use crate::machines::client::{
    ClientInput, ClientOutput, ClientProfile, DhcpClient, Lease, LeaseOrigin, LossReason,
    SharedOptions,
};
use crate::machines::injected_bugs::DhcpClientInjectedBug;
use crate::machines::message::{CLIENT_PORT, SERVER_PORT};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Machine, Outbox, SimTime, SpareOutbox, SuspendedRngStream};
use winstorm_scenario::{HostProfile, InstalledService, WorldPlan};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{PacketHeader, SubnetId};
use winstorm_sim::{
    Cloner, Handle, Host, HostContext, HostEventKind, HostId, HostState, ProtocolEvent, Received,
    Service, StopKind, Subscription, World,
};
use winstorm_wire::name_notices::NetworkSettings;

/// An event that a DHCP client emits for the history of the run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ClientProtocolEvent {
    /// The client has started and has no address yet.
    Starts,
    /// The client has a lease: its address, the server's address, and how it was obtained.
    Has(Ipv4Addr, Ipv4Addr, LeaseOrigin),
    /// The client has assigned itself an automatic private address, which is not routable.
    Private(Ipv4Addr),
    /// The client has lost this address, for the given reason.
    Lost(Ipv4Addr, LossReason),
    /// The host was moved to another subnet. The flag is `true` if the host's leased address is
    /// valid on that subnet.
    Carried(bool),
    /// No server responded.
    NoServer,
}

impl ProtocolEvent for ClientProtocolEvent {}

/// Returns a service definition that installs a DHCP client on a host ("Obtain an IP address
/// automatically"). `injected_bugs` lists the bugs to inject into the client.
pub(crate) fn install_client(
    releases_at_shutdown: bool,
    injected_bugs: Vec<DhcpClientInjectedBug>,
) -> InstalledService {
    let description = "gets its address and WINS servers from DHCP".to_string();
    let install = move |plan: &WorldPlan, host: HostId, world: &mut World, _: &mut Kernel| {
        open_ports(world);
        let version = profile_of(plan.group_of(host).profile);
        let profile =
            ClientProfile { releases_at_shutdown, injected_bugs: injected_bugs.clone(), ..version };
        let profile = shared_profile(profile, world);
        let name = &plan.hosts[host.index()].name;
        let rng = SuspendedRngStream::new(&format!("host/{name}/dhcp"));
        let computer = plan.hosts[host.index()].computer.as_bytes();
        let streams = world.rng_factory().clone();
        let client = DhcpClient::new(profile, adapter_of(host.0), computer, streams, rng);
        let service = ClientService { client, remembered: None, was_moved: false };
        world.add_service(host, Box::new(service));
    };
    InstalledService { is_first: true, ..InstalledService::new(description, install) }
}

/// Interns `profile`, so that all clients with an equal profile share one copy.
fn shared_profile(profile: ClientProfile, world: &mut World) -> Arc<ClientProfile> {
    let known: &mut Vec<Arc<ClientProfile>> = world.shared_mut();
    let place = known.iter().position(|known| **known == profile).unwrap_or_else(|| {
        known.push(Arc::new(profile));
        known.len() - 1
    });
    known[place].clone()
}

fn profile_of(version: HostProfile) -> ClientProfile {
    match version {
        HostProfile::W95 => ClientProfile::w95(),
        HostProfile::W2k => ClientProfile::w2k(),
        HostProfile::Wfw => ClientProfile::wfw(),
        HostProfile::W98 => ClientProfile::w98(),
        // Samba does not determine the DHCP client of a Linux host. This profile follows RFC 2131
        // and nothing more.
        HostProfile::Samba => ClientProfile::nt40(),
        HostProfile::W2k3 | HostProfile::Xp => ClientProfile::xp(),
        HostProfile::Later(_) => ClientProfile::vista(),
        HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. } => ClientProfile::nt351(),
        HostProfile::Nt40 { sp } => ClientProfile::nt40_sp(sp),
    }
}

#[derive(Clone, Debug)]
struct ClientService {
    client: DhcpClient,
    /// The lease stored on the host's disk.
    remembered: Option<Lease>,
    /// Whether the host has been moved to another subnet since it last ran.
    was_moved: bool,
}

impl ClientService {
    fn handle_input(&mut self, input: ClientInput<'_>, cx: &mut HostContext<'_>) {
        let now = cx.now();
        let mut out = cx.take_outbox();
        self.client.handle(input, now, &mut out);
        self.outputs(out, cx);
    }

    fn outputs(&mut self, out: Box<Outbox<ClientOutput>>, cx: &mut HostContext<'_>) {
        let mut found = Vec::new();
        for item in &out.items {
            match item {
                ClientOutput::Send { from, to, bytes } => {
                    let source = SocketAddrV4::new(*from, CLIENT_PORT);
                    let header = PacketHeader::udp(source, SocketAddrV4::new(*to, SERVER_PORT));
                    cx.send(cx.adapter().0, &header, out.bytes(*bytes));
                }
                ClientOutput::Configured { lease, origin: how } => {
                    self.client.share(cx.shared::<SharedOptions>());
                    let options = &self.client.lease().unwrap_or(lease).options;
                    cx.notify(NetworkSettings {
                        name_servers: options.wins_servers.clone(),
                        node_type: options.node_type,
                        scope: options.scope.clone(),
                        netbios_off: options.netbios_off,
                        domain_servers: options.dns_servers.clone(),
                        domain: options.domain.clone(),
                    });
                    if cx.set_leased_address(lease.address, lease.options.mask) {
                        cx.emit_event(ClientProtocolEvent::Has(lease.address, lease.server, *how));
                        self.remembered = self.client.lease().cloned();
                    } else {
                        cx.set_address(None);
                        found.push(ClientInput::AddressInUse { address: lease.address });
                    }
                }
                ClientOutput::Private { address } => {
                    // The options of an earlier lease no longer apply.
                    cx.notify(NetworkSettings::default());
                    if cx.set_address(Some(*address)) {
                        cx.emit_event(ClientProtocolEvent::Private(*address))
                    } else {
                        found.push(ClientInput::AddressInUse { address: *address })
                    }
                }
                ClientOutput::Lost { address, reason: why } => {
                    // A private address stays in use if an offered lease falls through.
                    cx.set_address(self.client.address().filter(Ipv4Addr::is_link_local));
                    if *why != LossReason::Moved {
                        self.remembered = None;
                    }
                    cx.emit_event(ClientProtocolEvent::Lost(*address, *why));
                    match why {
                        LossReason::Refused => cx.emit(HostEventKind::Logged(events::WAS_REFUSED)),
                        LossReason::InUse => cx.emit(HostEventKind::Logged(events::IN_USE)),
                        LossReason::Expired | LossReason::Released | LossReason::Moved => {}
                    }
                }
                ClientOutput::ProbeAddress { address } => {
                    if cx.is_arp_answered(*address) {
                        found.push(ClientInput::AddressInUse { address: *address });
                    }
                }
                ClientOutput::PingRouter { router } => {
                    if cx.is_arp_answered(*router) || cx.has_router(*router) {
                        found.push(ClientInput::RouterAnswered);
                    }
                }
                ClientOutput::NoServer => {
                    cx.emit_event(ClientProtocolEvent::NoServer);
                    cx.emit(HostEventKind::Logged(events::NO_SERVER));
                }
            }
        }
        cx.shared::<SpareOutbox<_>>().put_back(out);
        for input in found {
            self.handle_input(input, cx);
        }
    }

    fn listen(&self, how: Subscription, cx: &mut HostContext<'_>) {
        let topic = topic_of(adapter_of(cx.host().0));
        let (_, subnet, _) = cx.adapter();
        cx.listen(subnet, CLIENT_PORT, topic, how);
    }
}

impl Service for ClientService {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        copy.client.rng_factory_mut().rebind(cloner);
        Some(Box::new(copy))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == CLIENT_PORT
    }

    fn supplies_address(&self) -> bool {
        true
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        if !received.broadcast || cx.reaches_host(received) {
            self.handle_input(ClientInput::Datagram { bytes: received.bytes }, cx);
        }
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.client.next_deadline()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.now();
        let mut out = cx.take_outbox();
        self.client.on_deadline(now, &mut out);
        self.outputs(out, cx);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.listen(Subscription::Exclusive, cx);
        cx.emit_event(ClientProtocolEvent::Starts);
        self.handle_input(ClientInput::Start { remembered: self.remembered.clone() }, cx);
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.handle_input(ClientInput::ShutDown, cx);
        true
    }

    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        self.was_moved = false;
        self.listen(Subscription::Unsubscribed, cx);
        cx.set_address(None);
        if how == StopKind::Wipe {
            self.remembered = None;
        }
    }

    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        Some(Box::new(self.remembered.clone()))
    }

    fn restore_image(&mut self, image: &dyn Any) {
        self.remembered
            .clone_from(image.downcast_ref().expect("the image is that of this service"));
    }

    fn moved(&mut self, from: SubnetId, cx: &mut HostContext<'_>) {
        if matches!(cx.host_state(), HostState::Off | HostState::Booting) {
            return;
        }
        cx.listen(from, CLIENT_PORT, topic_of(adapter_of(cx.host().0)), Subscription::Unsubscribed);
        self.listen(Subscription::Exclusive, cx);
        self.was_moved = true;
        if cx.host_state() != HostState::Paused {
            self.resumed(cx);
        }
    }

    fn resumed(&mut self, cx: &mut HostContext<'_>) {
        if !std::mem::take(&mut self.was_moved) {
            return;
        }
        // An address belongs to a subnet, so the host has none here until a server assigns one.
        cx.set_address(None);
        cx.emit_event(ClientProtocolEvent::Carried(false));
        self.handle_input(ClientInput::LinkUp, cx);
        // The exception is a host that is back on its old subnet and never noticed that it was
        // away. A private address is valid on any subnet.
        let keeps_address = self.client.address().is_some_and(|own| cx.set_address(Some(own)));
        if keeps_address && self.client.lease().is_some() {
            cx.emit_event(ClientProtocolEvent::Carried(true));
        }
    }
}

/// Returns the lease that `host` is using, if any.
pub(crate) fn lease_of(host: &Host) -> Option<&Lease> {
    host.service::<ClientService>()?.client.lease()
}
