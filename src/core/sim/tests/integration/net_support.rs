//! A network-only test world: hosts that record what they receive, and a script of sends and
//! faults.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex};
use winstorm_base::{ActorId, Event, Prefix, RngFactory, Scheduler, SimDuration, SimTime};
use winstorm_sim::kernel::{Actors, Kernel};
use winstorm_sim::net::{
    Capture, Delivery, DropCause, Frame, InterfaceId, LinkId, MediumConfig, MediumCounters,
    NETWORK_EVENT, Network, PacketHeader, RouterConfig, RouterId, SubnetId,
};

/// A received datagram: the time, the receiver, and the first four bytes as a number.
pub(crate) type Received = (SimTime, ActorId, u32);

type Action = Box<dyn FnMut(&mut Network, &mut Kernel)>;

/// The network, the script and the datagrams received so far.
pub(crate) struct Net {
    pub network: Network,
    pub received: Vec<Received>,
    actions: Vec<Option<Action>>,
    director: ActorId,
}

/// A world and its event loop.
pub(crate) struct Lab {
    pub world: Net,
    pub kernel: Kernel,
}

/// Two subnets with a router each, joined by a link. The first subnet has three hosts and the
/// second has two.
pub(crate) struct TwoSites {
    pub lab: Lab,
    pub subnets: [SubnetId; 2],
    pub routers: [RouterId; 2],
    pub wan: LinkId,
    /// Interfaces 0 to 2 on the first subnet, 3 and 4 on the second.
    pub hosts: Vec<InterfaceId>,
}

impl Actors for Net {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        if event.payload & NETWORK_EVENT == 0 {
            if let Some(mut action) = self.actions[event.payload as usize].take() {
                action(&mut self.network, kernel);
            }
            return;
        }
        match self.network.on_event(&event, kernel) {
            Some(Delivery::Unicast { host, packet, .. }) => {
                assert_eq!(host, event.target);
                let number = number(self.network.packet(packet).payload);
                self.received.push((event.time, host, number));
                self.network.release(packet);
            }
            Some(Delivery::Broadcast { packet, .. }) => {
                let number = number(self.network.packet(packet).payload);
                for i in 0..self.network.interface_count() as u32 {
                    if self.network.receives_broadcast(packet, InterfaceId(i), event.time) {
                        let host = self.network.interface(InterfaceId(i)).2;
                        self.received.push((event.time, host, number));
                    }
                }
                self.network.release(packet);
            }
            None => {}
        }
    }
}

fn number(payload: &[u8]) -> u32 {
    u32::from_be_bytes(payload[..4].try_into().expect("four bytes"))
}

impl Lab {
    pub(crate) fn new(seed: u64) -> Lab {
        let mut kernel = Kernel::new();
        let driver = kernel.add_actor();
        let network = Network::new(RngFactory::new(seed));
        let world = Net { network, received: Vec::new(), actions: Vec::new(), director: driver };
        Lab { world, kernel }
    }

    pub(crate) fn subnet(&mut self, name: &str, cidr: [u8; 4], config: MediumConfig) -> SubnetId {
        let actor = self.kernel.add_actor();
        let prefix = Prefix::new(cidr.into(), 24).unwrap();
        self.world.network.add_subnet(name, actor, prefix, config).unwrap()
    }

    pub(crate) fn router(&mut self, name: &str, at: &[(SubnetId, [u8; 4])]) -> RouterId {
        self.router_with(name, at, RouterConfig::default())
    }

    pub(crate) fn router_with(
        &mut self,
        name: &str,
        at: &[(SubnetId, [u8; 4])],
        config: RouterConfig,
    ) -> RouterId {
        let actor = self.kernel.add_actor();
        let at: Vec<_> = at.iter().map(|&(s, a)| (s, Ipv4Addr::from(a))).collect();
        self.world.network.add_router(name, actor, &at, config).unwrap()
    }

    pub(crate) fn link(
        &mut self,
        name: &str,
        a: RouterId,
        b: RouterId,
        config: MediumConfig,
    ) -> LinkId {
        self.world.network.add_link(name, a, b, config).unwrap()
    }

    pub(crate) fn host(&mut self, subnet: SubnetId, address: [u8; 4]) -> InterfaceId {
        let actor = self.kernel.add_actor();
        self.world.network.attach_host(subnet, address.into(), actor).unwrap()
    }

    pub(crate) fn start(&mut self) {
        self.world.network.start(&mut self.kernel);
    }

    /// Schedules `action` to run at `at`.
    pub(crate) fn at(
        &mut self,
        at: SimTime,
        action: impl FnMut(&mut Network, &mut Kernel) + 'static,
    ) {
        let index = self.world.actions.len() as u32;
        self.world.actions.push(Some(Box::new(action)));
        self.kernel.schedule(at, self.world.director, index);
    }

    /// Sends a datagram of 50 bytes that starts with `number`.
    pub(crate) fn send(&mut self, at: SimTime, from: InterfaceId, to: Ipv4Addr, number: u32) {
        self.at(at, move |network, kernel| datagram(network, kernel, from, to, number, 50));
    }

    /// Sends `count` numbered datagrams, one every `gap`, starting at `begin`.
    pub(crate) fn stream(
        &mut self,
        begin: SimTime,
        gap: SimDuration,
        from: InterfaceId,
        to: InterfaceId,
        count: u32,
    ) {
        let to = self.world.network.interface(to).1;
        for i in 0..count {
            self.send(begin + gap * u64::from(i), from, to, i);
        }
    }

    pub(crate) fn run(&mut self) {
        self.kernel.run_until(SimTime::MAX, &mut self.world);
        assert_eq!(self.world.network.packets_live(), 0, "no packet leaks");
        let sum = self.world.network.totals();
        let ends = sum.delivered + sum.dropped_total();
        assert!(sum.sent + sum.duplicated <= ends + sum.duplicated, "{sum:?}");
    }

    /// Returns the numbers of the datagrams that `host` received, in order.
    pub(crate) fn numbers(&self, host: InterfaceId) -> Vec<u32> {
        let actor = self.world.network.interface(host).2;
        self.world.received.iter().filter(|h| h.1 == actor).map(|h| h.2).collect()
    }

    pub(crate) fn count(&self, host: InterfaceId) -> usize {
        self.numbers(host).len()
    }
}

impl TwoSites {
    pub(crate) fn new(seed: u64, wan: MediumConfig) -> TwoSites {
        TwoSites::with(seed, wan, MediumConfig::default(), RouterConfig::default())
    }

    pub(crate) fn with(
        seed: u64,
        wan: MediumConfig,
        lan: MediumConfig,
        router: RouterConfig,
    ) -> TwoSites {
        let mut lab = Lab::new(seed);
        let north = lab.subnet("north", [10, 1, 0, 0], lan);
        let south = lab.subnet("south", [10, 2, 0, 0], lan);
        let r1 = lab.router_with("r1", &[(north, [10, 1, 0, 1])], router);
        let r2 = lab.router_with("r2", &[(south, [10, 2, 0, 1])], router);
        let wan = lab.link("wan", r1, r2, wan);
        let mut hosts: Vec<_> = (10..13).map(|h| lab.host(north, [10, 1, 0, h])).collect();
        hosts.extend((10..12).map(|h| lab.host(south, [10, 2, 0, h])));
        lab.start();
        TwoSites { lab, subnets: [north, south], routers: [r1, r2], wan, hosts }
    }

    /// Sends a hundred datagrams from north to south, one per millisecond.
    pub(crate) fn send_hundred(&mut self) {
        let (from, to) = (self.hosts[0], self.hosts[3]);
        self.lab.stream(SimTime::ZERO, ms(1), from, to, 100);
    }

    pub(crate) fn forward(&self) -> MediumCounters {
        self.lab.world.network.link_counters(self.wan)[0]
    }

    pub(crate) fn dropped(&self, cause: DropCause) -> u64 {
        self.lab.world.network.totals().dropped(cause)
    }
}

/// Sends a datagram of `length` bytes that starts with `number`.
pub(crate) fn datagram(
    network: &mut Network,
    kernel: &mut Kernel,
    from: InterfaceId,
    to: Ipv4Addr,
    number: u32,
    length: usize,
) {
    let mut payload = vec![0u8; length];
    payload[..4].copy_from_slice(&number.to_be_bytes());
    let header = PacketHeader::udp(
        SocketAddrV4::new(network.interface(from).1, 137),
        SocketAddrV4::new(to, 137),
    );
    network.send(from, &header, &payload, kernel).unwrap();
}

/// A capture that counts frames and adds up their bytes.
#[derive(Clone, Default)]
pub(crate) struct Counter(pub Arc<Mutex<(u64, u64)>>);

impl Capture for Counter {
    fn frame(&mut self, frame: &Frame<'_>) {
        let mut counts = self.0.lock().unwrap();
        counts.0 += 1;
        counts.1 += (frame.payload.len() + frame.header.header_bytes()) as u64;
    }
}

pub(crate) fn ms(n: u64) -> SimDuration {
    SimDuration::from_millis(n)
}

pub(crate) fn at_ms(n: u64) -> SimTime {
    SimTime::ZERO + ms(n)
}
