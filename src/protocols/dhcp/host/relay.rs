//! The relay agent service of a simulated host or router, which forwards client messages to servers
//! on other subnets.

use super::addressing::{SERVERS, open_ports, send};
use crate::machines::message::SERVER_PORT;
use crate::machines::relay::{RelayAgent, RelayConfig, RelayInput, RelayOutput};
use std::net::Ipv4Addr;
use winstorm_base::{Machine, SimTime, SortedSet, SpareOutbox};
use winstorm_scenario::{InstalledService, WorldPlan};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::SubnetId;
use winstorm_sim::{
    Cloner, HostContext, HostId, HostState, Received, Service, ServiceProcess, StopKind,
    Subscription, World,
};

/// The name of the relay agent service in Windows NT 4.0.
pub(crate) const SERVICE: &str = "RelayAgent";

/// Returns a service definition that installs a DHCP relay agent, which forwards client requests to
/// `servers`.
pub(crate) fn relay(description: String, servers: Vec<Ipv4Addr>) -> InstalledService {
    let install = move |_: &WorldPlan, host: HostId, world: &mut World, _: &mut Kernel| {
        open_ports(world);
        let relay = Relay { servers: servers.clone(), agent: None, has_crashed: false };
        world.add_service(host, Box::new(relay));
    };
    InstalledService { process_name: Some(SERVICE), ..InstalledService::new(description, install) }
}

/// The hosts on which a relay agent holds the server port. A DHCP server on such a host receives
/// nothing (Q180557).
#[derive(Clone, Default)]
pub(super) struct RelayHosts(pub SortedSet<HostId>);

#[derive(Clone, Debug)]
struct Relay {
    servers: Vec<Ipv4Addr>,
    agent: Option<RelayAgent>,
    /// Whether the agent is down because of a crash, in which case a new address does not start it.
    has_crashed: bool,
}

impl Relay {
    /// Sets the subscription to the broadcasts of clients on the subnet of every adapter.
    fn listen(&self, how: Subscription, cx: &mut HostContext<'_>) {
        let subnets: Vec<_> = cx.adapters().map(|(_, subnet, _)| subnet).collect();
        for subnet in subnets {
            cx.listen(subnet, SERVER_PORT, SERVERS, how);
        }
    }
}

impl Service for Relay {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn listens_on(&self, port: u16) -> bool {
        port == SERVER_PORT
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        let own_address = if received.broadcast {
            let (.., address) = cx.receiving_adapter(received)?;
            address
        } else {
            *received.to.ip()
        };
        let now = cx.now();
        let agent = self.agent.as_mut()?;
        let mut out = cx.shared::<SpareOutbox<_>>().take();
        agent.handle(RelayInput { interface: own_address, bytes: received.bytes }, now, &mut out);
        for item in &out.items {
            let RelayOutput::Send { interface: from, to, bytes } = item;
            send(*from, *to, out.bytes(*bytes), cx);
        }
        cx.shared::<SpareOutbox<_>>().put_back(out);
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        None
    }

    fn on_deadline(&mut self, _: &mut HostContext<'_>) {}

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess { name: SERVICE, runs: self.agent.is_some() })
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.on_host_down(StopKind::Crash, cx);
        self.has_crashed = true;
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        let (.., address) = cx.adapter();
        // Without an address, the agent starts when the host gets one.
        if std::mem::take(&mut self.has_crashed) && !address.is_unspecified() {
            self.boot(cx);
        }
    }

    fn moved(&mut self, from: SubnetId, cx: &mut HostContext<'_>) {
        if self.agent.is_some() {
            cx.listen(from, SERVER_PORT, SERVERS, Subscription::Unsubscribed);
            self.boot(cx);
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        if self.has_crashed {
            return;
        }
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
        // A reboot starts a crashed agent again. The mere loss of the address does not.
        if cx.host_state() == HostState::Off {
            self.has_crashed = false;
        }
    }
}
