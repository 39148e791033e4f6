//! Runs a scenario with the services of the check, which write down what they see.
//!
//! - A [`Probe`] on each subnet sends the requests.
//! - A [`Program`] on each node stands in for the groups' programs, which have no protocol in the
//!   simulation. While a program runs, it answers requests and updates the checkpointed key.
//! - A [`Stopwatch`] on each host notes when the host's services start and stop.
//! - A [`Sniffer`] records the packets between the ordinary hosts and the WINS servers.

use super::generator::{APP, GROUPS, Group, KEY, Scenario};
use super::observations::{
    Acknowledgment, Answer, Contact, Exchange, Observations, Query, Start, TICK, TIMEOUT, Write,
};
use super::packets::{self, Header, NAME_PORT, Name, Operation};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::{Arc, Mutex, MutexGuard};
use winstorm::RunResult;
use winstorm::machine::{SimDuration, SimTime};
use winstorm::plugin::{InstalledService, Plan};
use winstorm::sim::{
    CpuWork, HostContext, HostId, KeyPath, PacketHeader, Received, Service, StopKind,
};
use winstorm_explore::RunOptions;
use winstorm_registry::Value;
use winstorm_scenario::InstalledPlan;
use winstorm_sim::ProgramState;
use winstorm_sim::net::{Capture, Frame, Station};

const PROBE_PORT: u16 = 5000;
const PROGRAM_PORT: u16 = 1433;
/// The time between two writes of the program. A checkpoint is saved 500 ms after a change, so
/// that about one crash in three loses a write.
const WRITE_INTERVAL: SimDuration = SimDuration::from_millis(1700);

pub(crate) struct Run {
    pub result: RunResult,
    pub seen: Observations,
}

/// Runs the scenario with a probe on each routed subnet.
pub(crate) fn run_with_probes(scenario: &Scenario) -> Run {
    let mut plan = load(&scenario.text(&probe_hosts(scenario)));
    let notebook = Notebook::new(scenario);
    install_programs(&mut plan, &notebook);
    for subnet in 1..=scenario.shape.subnets {
        let probe = Probe { notebook: notebook.clone(), subnet, ticks: 0, next_tick: None };
        install(&mut plan, &format!("probe-{subnet}"), probe);
    }
    let mut ids = Vec::new();
    for (host, described) in scenario.hosts.iter().enumerate() {
        ids.push(plan.host(&described.name).expect("the scenario has the host"));
        // The probe carries the entry. A WINS server with a second service in the plan would be
        // judged differently from the server that the scenario describes.
        let stopwatch = Stopwatch { notebook: notebook.clone(), host };
        install_from(&mut plan, "probe-1", ids[host], stopwatch);
    }
    let sniffer = Sniffer { notebook: notebook.clone(), ids };
    run(plan, &notebook, Some(Box::new(sniffer)))
}

/// Runs the scenario with `extra_hosts` and no probes. Only the program's writes are observed.
pub(crate) fn run_without_probes(scenario: &Scenario, extra_hosts: &str) -> Run {
    let mut plan = load(&scenario.text(extra_hosts));
    let notebook = Notebook::new(scenario);
    install_programs(&mut plan, &notebook);
    run(plan, &notebook, None)
}

/// Returns the scenario lines of the hosts that carry the probes.
pub(crate) fn probe_hosts(scenario: &Scenario) -> String {
    let mut text = String::new();
    for n in 1..=scenario.shape.subnets {
        // The odd boot time keeps the ticks from coinciding with faults. An older Windows would keep an
        // outdated ARP entry for ten minutes, which is its own wait, and no downtime.
        text += &format!(
            "host.probe-{n} = {{ on = 's{n}', address = '10.{n}.0.250', nbt = false, \
             profile = 'w11', boot = '0s', boot_takes = '370ms' }}\n"
        );
    }
    if scenario.shape.quorum.is_some() {
        for group in GROUPS {
            text += &format!("cluster.c.group.{}.clients = 'probe-*'\n", group.name);
        }
    }
    text
}

fn load(text: &str) -> Plan {
    let plan = winstorm_test_support::lab::plan(&winstorm::plugins(), text);
    Arc::into_inner(plan).expect("a new plan has one owner")
}

fn run(plan: Plan, notebook: &Notebook, capture: Option<Box<dyn Capture>>) -> Run {
    let options = RunOptions { capture, ..RunOptions::default() };
    let result = winstorm_explore::run("check", &Arc::new(plan), options).expect("a valid plan");
    Run { result, seen: std::mem::take(&mut notebook.open()) }
}

fn install_programs(plan: &mut Plan, notebook: &Notebook) {
    for node in 1..=notebook.scenario.shape.nodes() as u8 {
        let program = Program { notebook: notebook.clone(), node, next_write: None };
        install(plan, &format!("node-{node}"), program);
    }
}

fn install(plan: &mut Plan, host: &str, service: impl Service + Clone + Sync) {
    let target = plan.host(host).expect("the scenario has the host");
    install_from(plan, host, target, service);
}

/// Installs `service` on `target`, by an entry of the plan that belongs to the host `carrier`.
fn install_from(
    plan: &mut Plan,
    carrier: &str,
    target: HostId,
    service: impl Service + Clone + Sync,
) {
    let what = InstalledService::new("part of the check".into(), move |_, _, world, _| {
        world.add_service(target, Box::new(service.clone()));
    });
    let hosts = vec![plan.host(carrier).expect("the scenario has the host")];
    plan.installed.push(InstalledPlan { hosts, what: what.into() });
}

/// The scenario and the observations, which the services of one run share.
#[derive(Clone, Debug)]
struct Notebook {
    scenario: Arc<Scenario>,
    seen: Arc<Mutex<Observations>>,
}

impl Notebook {
    fn new(scenario: &Scenario) -> Notebook {
        Notebook { scenario: Arc::new(scenario.clone()), seen: Arc::default() }
    }

    fn open(&self) -> MutexGuard<'_, Observations> {
        self.seen.lock().expect("no service has panicked")
    }
}

fn now(cx: &HostContext<'_>) -> f64 {
    cx.sim_time().as_secs_f64()
}

/// Returns the index of the group that has the address of `socket`.
fn group_at(socket: SocketAddrV4) -> usize {
    GROUPS.iter().position(|group| group.address == *socket.ip()).expect("the address of a group")
}

/// A client that contacts the groups, and asks the WINS servers of its own subnet about hosts.
#[derive(Clone, Debug)]
struct Probe {
    notebook: Notebook,
    subnet: u64,
    ticks: u64,
    next_tick: Option<SimTime>,
}

impl Probe {
    fn send(to: SocketAddrV4, payload: &[u8], cx: &mut HostContext<'_>) {
        let (interface, _, address) = cx.adapter();
        cx.send(interface, &PacketHeader::udp(SocketAddrV4::new(address, PROBE_PORT), to), payload);
    }

    /// Sends a query to `server`, and returns the index of the query.
    fn ask(
        name: Name,
        server: Ipv4Addr,
        seen: &mut Observations,
        cx: &mut HostContext<'_>,
    ) -> usize {
        let index = seen.queries.len();
        seen.queries.push(Query { at: now(cx), name, answer: None });
        let to = SocketAddrV4::new(server, NAME_PORT);
        Probe::send(to, &packets::query(index as u16, name), cx);
        index
    }

    fn contact_groups(&self, seen: &mut Observations, cx: &mut HostContext<'_>) {
        for (group, contacts) in GROUPS.iter().zip(&mut seen.contacts) {
            let contact = Contact { at: now(cx), node: None, is_answered_late: false };
            contacts.entry(self.subnet).or_default().push(contact);
            let to = SocketAddrV4::new(group.address, PROGRAM_PORT);
            Probe::send(to, &self.ticks.to_be_bytes(), cx);
        }
    }

    /// Asks for each host that has started and has not been found yet.
    fn search_hosts(&self, seen: &mut Observations, cx: &mut HostContext<'_>) {
        let scenario = &self.notebook.scenario;
        for index in 0..seen.starts.len() {
            let start = &seen.starts[index];
            if start.found.is_some() || start.stopped.is_some() {
                continue;
            }
            let host = &scenario.hosts[start.host];
            let name = Name::new(&host.name, 0x20);
            for &server in &host.servers {
                let server = scenario.servers[server];
                if server.subnet == self.subnet {
                    let query = Probe::ask(name, server.address, seen, cx);
                    seen.starts[index].queries.push(query);
                }
            }
        }
    }

    fn on_name_response(packet: &[u8], at: f64, seen: &mut Observations) {
        let header = Header::parse(packet).expect("a name service packet");
        // The ID is the low 16 bits of the index, so take the latest query with these bits.
        let last = seen.queries.len() - 1;
        let index = last - usize::from((last as u16).wrapping_sub(header.id));
        let query = &mut seen.queries[index];
        if query.name != header.name || query.answer.is_some() {
            return;
        }
        let addresses = if header.is_error { Vec::new() } else { packets::addresses(packet) };
        for start in &mut seen.starts {
            let is_open = start.found.is_none() && start.stopped.is_none();
            if is_open && addresses.contains(&start.address) && start.queries.contains(&index) {
                start.found = Some(at);
            }
        }
        query.answer = Some(Answer { at, addresses });
    }
}

impl Service for Probe {
    fn listens_on(&self, port: u16) -> bool {
        port == PROBE_PORT
    }

    fn on_datagram(&mut self, packet: &Received<'_>, cx: &mut HostContext<'_>) -> Option<CpuWork> {
        let mut seen = self.notebook.open();
        if packet.from.port() == NAME_PORT {
            Probe::on_name_response(packet.bytes, now(cx), &mut seen);
            return None;
        }
        let (&node, tick) = packet.bytes.split_last().expect("a response of the program");
        let tick = u64::from_be_bytes(tick.try_into().expect("the request"));
        let own = seen.contacts[group_at(packet.from)].get_mut(&self.subnet);
        let contact = &mut own.expect("the probe has sent a request")[tick as usize];
        if now(cx) - contact.at <= TIMEOUT {
            contact.node = Some(node);
        } else {
            contact.is_answered_late = true;
        }
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.next_tick
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let mut seen = self.notebook.open();
        if self.notebook.scenario.shape.quorum.is_some() {
            self.contact_groups(&mut seen, cx);
        }
        self.search_hosts(&mut seen, cx);
        self.ticks += 1;
        self.next_tick = Some(cx.time() + SimDuration::from_secs(TICK as u64));
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.next_tick = Some(cx.time());
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        panic!("no fault stops a probe");
    }
}

/// The behavior of the groups' programs on one node.
#[derive(Clone, Debug)]
struct Program {
    notebook: Notebook,
    node: u8,
    next_write: Option<SimTime>,
}

impl Program {
    fn is_running(group: Group, cx: &HostContext<'_>) -> bool {
        let mut programs = cx.system().expect("a node has a system").programs();
        programs.any(|program| program == (group.program, ProgramState::Running))
    }

    /// Reads the value and replaces it with one that was never written before.
    fn update_value(&self, cx: &mut HostContext<'_>) {
        let (key, at) = (KeyPath::parse(KEY).expect("a valid key"), now(cx));
        let mut seen = self.notebook.open();
        let registry = cx.registry_mut().expect("a node has a registry");
        let replaced = registry.get(&key, "Serial").and_then(Value::as_dword);
        if registry.set(&key, "Serial", Value::Dword(seen.writes.len() as u32)).is_ok() {
            let replaced = replaced.map(|serial| serial as usize);
            seen.writes.push(Write { at, node: self.node, replaced });
            cx.registry_changed();
        }
    }
}

impl Service for Program {
    fn listens_on(&self, port: u16) -> bool {
        port == PROGRAM_PORT
    }

    fn on_datagram(&mut self, packet: &Received<'_>, cx: &mut HostContext<'_>) -> Option<CpuWork> {
        if Program::is_running(GROUPS[group_at(packet.to)], cx) {
            let response = [packet.bytes, &[self.node]].concat();
            let (interface, _, _) = cx.adapter();
            cx.send(interface, &PacketHeader::udp(packet.to, packet.from), &response);
        }
        None
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.next_write
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        if Program::is_running(APP, cx) {
            self.update_value(cx);
        }
        self.next_write = Some(cx.time() + WRITE_INTERVAL);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.next_write = Some(cx.time() + WRITE_INTERVAL);
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        self.next_write = None;
    }
}

/// Notes when the services of one host start and stop.
#[derive(Clone, Debug)]
struct Stopwatch {
    notebook: Notebook,
    host: usize,
}

impl Service for Stopwatch {
    fn next_deadline(&self) -> Option<SimTime> {
        None
    }

    fn on_deadline(&mut self, _: &mut HostContext<'_>) {}

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        let (_, _, address) = cx.adapter();
        self.notebook.open().starts.push(Start {
            host: self.host,
            address,
            at: now(cx),
            stopped: None,
            queries: Vec::new(),
            found: None,
        });
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        let mut seen = self.notebook.open();
        if let Some(start) = seen.starts.iter_mut().rfind(|start| start.host == self.host) {
            start.stopped.get_or_insert(now(cx));
        }
    }
}

/// Records name service packets at the adapters of the ordinary hosts.
struct Sniffer {
    notebook: Notebook,
    /// The ID of each host of the scenario.
    ids: Vec<HostId>,
}

impl Sniffer {
    /// Returns the index of the WINS server that has the address of `socket`.
    fn server_at(&self, socket: SocketAddrV4) -> Option<usize> {
        self.notebook.scenario.servers.iter().position(|server| server.address == *socket.ip())
    }

    fn exchange(&self, frame: &Frame<'_>, header: Header) -> Option<Exchange> {
        let PacketHeader { source, destination, .. } = frame.header;
        // The failover time is defined for each host's own client, not for a cluster's names.
        let groups = GROUPS.map(|group| group.address);
        if groups.contains(source.ip()) || groups.contains(destination.ip()) {
            return None;
        }
        let (station, client, server) = if header.is_response {
            (frame.receiver.filter(|_| frame.dropped.is_none())?, destination, source)
        } else {
            (frame.sender, source, destination)
        };
        let Station::Host(actor) = station else { return None };
        Some(Exchange {
            at: frame.time.as_secs_f64(),
            host: self.ids.iter().position(|id| id.0 == actor.0)?,
            address: *client.ip(),
            server: self.server_at(server)?,
            header,
        })
    }
}

impl Capture for Sniffer {
    fn frame(&mut self, frame: &Frame<'_>) {
        let PacketHeader { source, destination, .. } = frame.header;
        if source.port() != NAME_PORT || destination.port() != NAME_PORT {
            return;
        }
        let Some(header) = Header::parse(frame.payload) else { return };
        let mut seen = self.notebook.open();
        seen.exchanges.extend(self.exchange(frame, header));
        if header.is_response
            && !header.is_error
            && header.operation != Operation::Query
            && self.server_at(source).is_some()
        {
            let at = frame.time.as_secs_f64();
            seen.acknowledgments.push(Acknowledgment { at, header });
        }
    }
}
