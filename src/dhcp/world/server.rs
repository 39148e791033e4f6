//! A simulated DHCP server: the real machine, its lease file on the host's disk. As a resource of a cluster
//! it runs where its group is, with the file on the shared disk.

use super::relay::{Occupied, send};
use super::{SERVERS, events, open_ports};
use crate::base::{Machine, Outbox, SimTime, SpareOutbox};
use crate::dhcp::{
    DhcpConfig, DhcpServer, LeaseFile, SERVER_PORT, ServerEvent, ServerInput, ServerOutput,
};
use crate::registry::services::dhcp::SERVICE;
use crate::scenario::{HostRef, Installed, WorldPlan};
use crate::sim::cpu::CpuWork;
use crate::sim::disk::Drive;
use crate::sim::kernel::Kernel;
use crate::sim::{
    Adapter, Death, Desk, Ear, HardwareSpec, Heard, HostNotice, Service, ServicePlace, What, World,
};
use redb::StorageBackend;
use std::collections::VecDeque;
use std::io;
use std::net::Ipv4Addr;

/// The file on the host's own disk.
const FILE: &str = "dhcp/dhcp.mdb";

/// A server with these scopes.
pub(super) fn serves(says: String, config: DhcpConfig, is_clustered: bool) -> Installed {
    let install = move |plan: &WorldPlan, host: HostRef, world: &mut World, sched: &mut Kernel| {
        open_ports(world);
        let name = format!("host/{}/dhcp-server", plan.hosts[host.index()].name);
        let hardware: HardwareSpec = plan.group_of(host).hardware();
        world.add_hardware(host.id(), hardware, &name, sched);
        let config = config.clone();
        world.add_service(
            host.id(),
            Box::new(ServerService {
                config,
                is_clustered,
                place: None,
                server: None,
                writes: VecDeque::new(),
                broken: false,
            }),
        );
    };
    Installed { is_server: true, ..Installed::new(says, install) }
}

/// The lease file of a server cannot be read.
#[derive(Debug)]
pub(super) struct DoesNotStart;

#[derive(Debug)]
pub(super) struct ServerService {
    pub(super) config: DhcpConfig,
    is_clustered: bool,
    place: Option<ServicePlace>,
    server: Option<DhcpServer>,
    /// Writes under way: when the disk is done with each, and its ticket.
    writes: VecDeque<(SimTime, u64)>,
    /// A write has failed: until the whole file is written anew nothing more may be appended.
    broken: bool,
}

impl ServerService {
    /// An administrator changes the configuration.
    pub(super) fn configure(&mut self, change: impl FnOnce(&mut DhcpConfig)) {
        change(&mut self.config);
        if let Some(server) = &mut self.server {
            // The loader of scenarios has checked it.
            let _ = server.configure(self.config.clone());
        }
    }

    /// Where its leases are.
    fn drive<'a>(&'a self, desk: &'a Desk<'_>) -> io::Result<Drive<'a>> {
        desk.drive(self.place.as_ref(), FILE).ok_or(io::ErrorKind::NotFound.into())
    }

    fn submit(&self, desk: &Desk<'_>) -> SimTime {
        let now = desk.time();
        self.drive(desk).ok().and_then(|drive| drive.submit(now)).unwrap_or(now)
    }

    fn read(&self, desk: &Desk<'_>) -> io::Result<Vec<u8>> {
        let file = self.drive(desk)?.open();
        let mut bytes = vec![0; file.len()? as usize];
        file.read(0, &mut bytes)?;
        Ok(bytes)
    }

    fn start(&mut self, desk: &mut Desk<'_>) {
        if self.server.is_some() || self.is_clustered && self.place.is_none() {
            return;
        }
        let Ok(bytes) = self.read(desk) else { return desk.tell_news(DoesNotStart) };
        let server = DhcpServer::new(self.config.clone(), LeaseFile::open(&bytes), desk.now());
        self.server = server.ok();
        (self.broken, self.writes) = (false, VecDeque::new());
        let on = self.at(desk).1;
        desk.listen(on, SERVER_PORT, SERVERS, Ear::Alone);
    }

    /// The adapter at which it is reached.
    fn at(&self, desk: &Desk<'_>) -> Adapter {
        let place = self.place.as_ref().map(|place| desk.place_of(place.interface));
        place.unwrap_or_else(|| desk.adapter())
    }

    fn tell(&mut self, input: ServerInput<'_>, desk: &mut Desk<'_>) {
        let now = desk.now();
        let Some(server) = &mut self.server else { return };
        let mut out = desk.shared::<SpareOutbox<_>>().take();
        server.handle(input, now, &mut out);
        self.outputs(out, desk);
    }

    fn outputs(&mut self, out: Box<Outbox<ServerOutput>>, desk: &mut Desk<'_>) {
        let (mut answered, mut failed) = (Vec::new(), Vec::new());
        for item in &out.items {
            match *item {
                ServerOutput::Send { interface, to, bytes } => {
                    send(interface, to, out.bytes(bytes), desk);
                }
                ServerOutput::Probe { address, .. } => {
                    answered.extend(desk.is_answered(address).then_some(address));
                }
                ServerOutput::Write { bytes, ticket } => {
                    match !self.broken && self.append(out.bytes(bytes), desk).is_ok() {
                        true => self.writes.push_back((self.submit(desk), ticket)),
                        false => failed.push(ticket),
                    }
                }
                ServerOutput::Replace { bytes, ticket } => {
                    self.broken =
                        self.drive(desk).and_then(|drive| drive.replace(out.bytes(bytes))).is_err();
                    match self.broken {
                        false => self.writes.push_back((self.submit(desk), ticket)),
                        true => failed.push(ticket),
                    }
                }
                ServerOutput::Observe(event) => {
                    desk.tell_news(event);
                    desk.tell(What::Logged(match event {
                        ServerEvent::Refused { .. } => events::HAS_REFUSED,
                        ServerEvent::NearlyFull { .. } => events::NEARLY_FULL,
                        _ => continue,
                    }));
                }
            }
        }
        desk.shared::<SpareOutbox<_>>().put_back(out);
        for address in answered {
            self.tell(ServerInput::ProbeAnswered { address }, desk);
        }
        for ticket in failed {
            self.broken = true;
            self.tell(ServerInput::WriteFailed { ticket }, desk);
        }
    }

    fn append(&self, bytes: &[u8], desk: &Desk<'_>) -> io::Result<()> {
        let file = self.drive(desk)?.open();
        let end = file.len()?;
        file.set_len(end + bytes.len() as u64)?;
        file.write(end, bytes)?;
        file.sync_data()
    }

    fn end(&mut self, desk: &mut Desk<'_>) {
        if self.server.take().is_some() {
            let on = self.at(desk).1;
            desk.listen(on, SERVER_PORT, SERVERS, Ear::Deaf);
        }
        self.writes.clear();
    }
}

impl Service for ServerService {
    fn hears(&self, port: u16) -> bool {
        port == SERVER_PORT
    }

    fn is_called(&self, name: &str) -> bool {
        self.is_clustered && name == SERVICE
    }

    fn datagram(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) -> Option<CpuWork> {
        let host = desk.host();
        if desk.shared::<Occupied>().0.contains(&host) {
            return None;
        }
        // What a relay agent sends waits for the processor, as queries do.
        let waits = !heard.broadcast && self.server.is_some();
        if !waits && (!heard.broadcast || desk.reaches_host(heard)) {
            self.served(heard, desk);
        }
        waits.then_some(CpuWork::Query)
    }

    fn served(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) {
        let interface: Ipv4Addr = self.at(desk).2;
        let (broadcast, bytes) = (heard.broadcast, heard.bytes);
        self.tell(ServerInput::Datagram { interface, broadcast, bytes }, desk);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let machine = self.server.as_ref().and_then(|server| server.next_deadline());
        machine.into_iter().chain(self.writes.front().map(|(at, _)| *at)).min()
    }

    fn on_deadline(&mut self, desk: &mut Desk<'_>) {
        while let Some((_, ticket)) = self.writes.pop_front_if(|(at, _)| *at <= desk.time()) {
            self.tell(ServerInput::Durable { ticket }, desk);
        }
        let now = desk.now();
        let Some(server) = &mut self.server else { return };
        let mut out = desk.shared::<SpareOutbox<_>>().take();
        server.on_deadline(now, &mut out);
        self.outputs(out, desk);
    }

    fn boot(&mut self, desk: &mut Desk<'_>) {
        self.start(desk);
    }

    fn gone(&mut self, _: Death, desk: &mut Desk<'_>) {
        self.end(desk);
        self.place = None;
    }

    fn notice(&mut self, notice: &HostNotice, desk: &mut Desk<'_>) {
        match notice {
            HostNotice::Run(name, Some(place)) if self.is_called(name) => {
                self.place = Some(place.clone());
                self.start(desk);
                let runs = self.server.is_some();
                let news = if runs { HostNotice::Runs } else { HostNotice::Fell };
                desk.notify(news(name.clone()));
            }
            HostNotice::Halt(name, how) if self.is_called(name) => {
                self.end(desk);
                if let Some(place) = self.place.take() {
                    place.lease.give_up();
                }
                if *how == Death::ShutDown {
                    desk.notify(HostNotice::Fell(name.clone()));
                }
            }
            _ => {}
        }
    }
}
