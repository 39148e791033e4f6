//! The relay agent service of a simulated host or router, which forwards client messages to servers
//! on other subnets.

use super::addressing::{SERVERS, open_ports};
use crate::{
    CLIENT_PORT, Destination, RelayAgent, RelayConfig, RelayInput, RelayOutput, SERVER_PORT,
};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Outbox, SimTime, SortedSet};
use winstorm_scenario::{HostRef, InstalledService, WorldPlan};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{HostContext, HostId, Received, Service, StopKind, Subscription, World};

/// Returns a service definition that installs a DHCP relay agent, which forwards client requests to
/// `servers`.
pub(super) fn relay(description: String, servers: Vec<Ipv4Addr>) -> InstalledService {
    let install = move |_: &WorldPlan, host: HostRef, world: &mut World, _: &mut Kernel| {
        open_ports(world);
        world.add_service(host.id(), Box::new(Relay { servers: servers.clone(), agent: None }));
    };
    InstalledService::new(description, install)
}

/// The hosts on which a relay agent holds the server port. A DHCP server on such a host receives
/// nothing (Q180557).
#[derive(Default)]
pub(super) struct RelayHosts(pub SortedSet<HostId>);

#[derive(Debug)]
struct Relay {
    servers: Vec<Ipv4Addr>,
    agent: Option<RelayAgent>,
}

impl Relay {
    fn listen(&self, how: Subscription, cx: &mut HostContext<'_>) {
        let all: Vec<_> = cx.adapters().map(|(_, on, _)| on).collect();
        all.into_iter().for_each(|on| cx.listen(on, SERVER_PORT, SERVERS, how));
    }
}

impl Service for Relay {
    fn listens_on(&self, port: u16) -> bool {
        port == SERVER_PORT
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let interface = match received.broadcast {
            false => *received.to.ip(),
            true => cx.receiving_adapter(received)?.2,
        };
        let now = cx.now();
        let agent = self.agent.as_mut()?;
        let mut out = Outbox::default();
        agent.handle(RelayInput { interface, bytes: received.bytes }, now, &mut out);
        for item in &out.items {
            let RelayOutput::Send { interface, to, bytes } = item;
            send(*interface, *to, out.bytes(*bytes), cx);
        }
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        None
    }

    fn on_deadline(&mut self, _: &mut HostContext<'_>) {}

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        let own = cx.adapters().map(|(.., address)| address).collect();
        self.agent = Some(RelayAgent::new(RelayConfig::new(self.servers.clone()), own));
        self.listen(Subscription::Exclusive, cx);
        let host = cx.host();
        cx.shared::<RelayHosts>().0.insert(host);
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.listen(Subscription::Unsubscribed, cx);
        let host = cx.host();
        cx.shared::<RelayHosts>().0.remove(&host);
        self.agent = None;
    }
}

/// Sends a message of a server or relay agent from the adapter with address `from`.
///
/// Simulated subnets have no hardware addressing, so a client without an address is reached by a
/// broadcast that only it receives.
pub(super) fn send(from: Ipv4Addr, to: Destination, bytes: &[u8], cx: &mut HostContext<'_>) {
    let to = match to {
        Destination::Host(to) => to,
        Destination::Adapter { .. } | Destination::Subnet => {
            SocketAddrV4::new(Ipv4Addr::BROADCAST, CLIENT_PORT)
        }
    };
    let adapter = cx.adapters().find(|(.., own)| *own == from);
    let interface = adapter.unwrap_or_else(|| cx.adapter()).0;
    let header = PacketHeader::udp(SocketAddrV4::new(from, SERVER_PORT), to);
    cx.send(interface, &header, bytes);
}
