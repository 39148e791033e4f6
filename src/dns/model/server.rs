//! The DNS server of a simulated host. Its zones survive everything except the loss of the disk.

use crate::{DnsName, DnsServer, DnsServerConfig, DnsServerEvent, DnsServerOutput, PORT};
use std::net::SocketAddrV4;
use winstorm_base::{Machine, Outbox, SimTime};
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{Death, Desk, Heard, News, Service};

/// A DNS server event for the collectors and the trace, with the name it concerns.
#[derive(Clone, Debug)]
pub(super) struct DnsNews(pub DnsName, pub DnsServerEvent);

impl News for DnsNews {}

#[derive(Debug)]
pub(super) struct DnsService {
    installed: DnsServerConfig,
    pub machine: DnsServer,
}

impl DnsService {
    pub fn new(config: DnsServerConfig) -> DnsService {
        DnsService { machine: DnsServer::new(config.clone()), installed: config }
    }
}

/// Carries out the server's outputs. A reply to the sender of `asked` is sent from the address that
/// the request was sent to.
fn act(out: &Outbox<DnsServerOutput>, asked: Option<&Heard<'_>>, desk: &mut Desk<'_>) {
    for output in &out.items {
        match *output {
            DnsServerOutput::Send(to, bytes) => {
                let (interface, _, own) = desk.way_to(*to.ip());
                let from = asked
                    .filter(|it| it.from == to)
                    .map_or(SocketAddrV4::new(own, PORT), |it| it.to);
                desk.send(interface, &PacketHeader::udp(from, to), out.bytes(bytes));
            }
            DnsServerOutput::Observe(ref name, event) => {
                desk.tell_news(DnsNews(name.clone(), event))
            }
        }
    }
}

impl Service for DnsService {
    fn hears(&self, port: u16) -> bool {
        port == PORT
    }

    fn datagram(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) -> Option<CpuWork> {
        let mut out = Outbox::default();
        self.machine.handle((heard.from, heard.bytes), desk.now(), &mut out);
        act(&out, Some(heard), desk);
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.machine.next_deadline()
    }

    fn on_deadline(&mut self, desk: &mut Desk<'_>) {
        let mut out = Outbox::default();
        self.machine.on_deadline(desk.now(), &mut out);
        act(&out, None, desk);
    }

    fn boot(&mut self, desk: &mut Desk<'_>) {
        self.on_deadline(desk);
    }

    fn gone(&mut self, how: Death, _: &mut Desk<'_>) {
        match how {
            Death::Wipe => self.machine = DnsServer::new(self.installed.clone()),
            Death::ShutDown | Death::Crash | Death::PowerCut => self.machine.restart(),
        }
    }
}
