//! The client programs of a simulated host.

use super::requests::encode_request;
use crate::machines::behavior::{Behavior, Usage};
use crate::machines::client::{
    Client, ClientEvent, ClientInput, ClientOutput, Failure, OperationId, PORT,
};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, SortedMap};
use winstorm_sim::net::{StreamEvent, TcpConfig, TcpStreamId};
use winstorm_sim::{Cloner, HostContext, ProtocolEvent, Service, StopKind};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{LookupSources, NameCall, NameReply};
use winstorm_wire::name_notices::{ProgramLookup, ProgramLookupResult};

/// An event of the program of the workload with this index.
#[derive(Clone, Debug)]
pub(crate) enum ProgramEvent {
    Client(usize, ClientEvent),
    /// The workload has ended, the program is restarted, or the host has gone down.
    Ended(usize),
}

impl ProtocolEvent for ProgramEvent {}

/// The settings of one program on one host.
#[derive(Copy, Clone, Debug)]
pub(crate) struct ProgramConfig {
    pub server_name: NetbiosName,
    pub behavior: Behavior,
    pub usage: Usage,
    /// The parameters of the program's TCP connections.
    pub tcp: TcpConfig,
}

/// The programs of one host, by the index of their workload.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProgramService {
    programs: SortedMap<usize, Program>,
    /// Whether the host has a DNS resolver. If not, NetBT resolves the names.
    has_resolver: bool,
    has_booted: bool,
    streams: SortedMap<TcpStreamId, Operation>,
    lookups: SortedMap<u32, Operation>,
    lookup_count: u32,
}

#[derive(Clone, Debug)]
struct Program {
    config: ProgramConfig,
    /// Whether the workload is under way, so that the program starts whenever the host does.
    is_wanted: bool,
    /// `None` while the program is not running.
    client: Option<Client>,
}

/// A lookup or socket of one of the host's programs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct Operation {
    workload: usize,
    id: OperationId,
}

impl ProgramService {
    pub(crate) fn new(
        configs: SortedMap<usize, ProgramConfig>,
        has_resolver: bool,
    ) -> ProgramService {
        let mut programs = SortedMap::new();
        for (workload, config) in configs {
            programs.insert(workload, Program { config, is_wanted: false, client: None });
        }
        ProgramService { programs, has_resolver, ..ProgramService::default() }
    }

    /// Starts the program of `workload` after `delay`, or when the host next boots.
    pub(crate) fn begin(&mut self, workload: usize, delay: SimDuration, cx: &mut HostContext<'_>) {
        self.program(workload).is_wanted = true;
        if self.has_booted {
            self.launch(workload, delay, cx);
        }
    }

    /// Ends the program of `workload` for good.
    pub(crate) fn end(&mut self, workload: usize, cx: &mut HostContext<'_>) {
        self.program(workload).is_wanted = false;
        self.terminate(workload, cx);
        for (stream, _) in self.streams.extract_if(.., |_, own| own.workload == workload) {
            cx.stream_abort(stream);
        }
    }

    /// Replaces the program of `workload`, if it is running, by one that remembers nothing.
    pub(crate) fn restart(&mut self, workload: usize, cx: &mut HostContext<'_>) {
        if self.is_running(workload) {
            self.end(workload, cx);
            self.begin(workload, SimDuration::ZERO, cx);
        }
    }

    pub(crate) fn is_running(&self, workload: usize) -> bool {
        self.programs[&workload].client.is_some()
    }

    fn program(&mut self, workload: usize) -> &mut Program {
        self.programs.get_mut(&workload).expect("the host takes part in the workload")
    }

    fn launch(&mut self, workload: usize, delay: SimDuration, cx: &mut HostContext<'_>) {
        let program = self.program(workload);
        program.client = Some(Client::new(program.config.behavior, program.config.usage));
        self.handle(workload, ClientInput::Start(cx.time() + delay), cx);
    }

    fn terminate(&mut self, workload: usize, cx: &mut HostContext<'_>) {
        if self.program(workload).client.take().is_some() {
            cx.emit_event(ProgramEvent::Ended(workload));
        }
    }

    fn handle(&mut self, workload: usize, input: ClientInput<'_>, cx: &mut HostContext<'_>) {
        self.drive(workload, cx, |client, now, out| client.handle(input, now, out));
    }

    fn drive(
        &mut self,
        workload: usize,
        cx: &mut HostContext<'_>,
        act: impl FnOnce(&mut Client, Now, &mut Outbox<ClientOutput>),
    ) {
        let program = self.program(workload);
        let config = program.config;
        let Some(client) = &mut program.client else { return };
        let mut out = Outbox::default();
        act(client, cx.now(), &mut out);

        let mut failed_sockets = Vec::new();
        for output in out.items {
            match output {
                ClientOutput::Resolve(id) => self.resolve(Operation { workload, id }, &config, cx),
                ClientOutput::Connect(id, address) => {
                    let (.., local) = cx.adapter_toward(address);
                    match cx.connect_with(config.tcp, local, SocketAddrV4::new(address, PORT)) {
                        Some(stream) => _ = self.streams.insert(stream, Operation { workload, id }),
                        None => failed_sockets.push(id),
                    }
                }
                ClientOutput::Send(id) => {
                    let stream = self.stream_of(Operation { workload, id });
                    if !cx.stream_send(stream, &encode_request(config.usage.request_takes)) {
                        self.streams.remove(&stream);
                        failed_sockets.push(id);
                    }
                }
                ClientOutput::Close(id) => {
                    // A graceful close would leave sockets behind that no figure depends on.
                    let stream = self.stream_of(Operation { workload, id });
                    self.streams.remove(&stream);
                    cx.stream_abort(stream);
                }
                ClientOutput::Report(event) => cx.emit_event(ProgramEvent::Client(workload, event)),
            }
        }
        for id in failed_sockets {
            self.handle(workload, ClientInput::Failed(id, Failure::Reset), cx);
        }
    }

    fn stream_of(&self, socket: Operation) -> TcpStreamId {
        let mut streams = self.streams.iter();
        *streams.find(|&(_, own)| *own == socket).expect("a client uses only its open sockets").0
    }

    fn resolve(&mut self, lookup: Operation, config: &ProgramConfig, cx: &mut HostContext<'_>) {
        self.lookup_count = self.lookup_count.wrapping_add(1);
        let request = ProgramLookup::REQUEST_FLAG | self.lookup_count;
        // A program waits for one lookup at a time, and has given up on any earlier one.
        self.lookups.retain(|_, earlier| earlier.workload != lookup.workload);
        self.lookups.insert(request, lookup);
        let name = config.server_name;
        if self.has_resolver {
            cx.notify(ProgramLookup { request, name, caller: config.behavior.resolves_as });
        } else {
            cx.notify(NameCall::LookUp { request, name, part: LookupSources::All });
        }
    }

    fn on_resolved(&mut self, request: u32, addresses: &[Ipv4Addr], cx: &mut HostContext<'_>) {
        if let Some(Operation { workload, id }) = self.lookups.remove(&request) {
            self.handle(workload, ClientInput::Resolved(id, addresses), cx);
        }
    }

    fn workloads(&self) -> Vec<usize> {
        self.programs.keys().copied().collect()
    }
}

impl Service for ProgramService {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        let Some(&Operation { workload, id }) = self.streams.get(&stream) else { return };
        if event.is_last() {
            self.streams.remove(&stream);
        }
        let input = match event {
            StreamEvent::Connected => ClientInput::Connected(id),
            StreamEvent::Data(_) => ClientInput::Answered(id),
            StreamEvent::Refused => ClientInput::Failed(id, Failure::Refused),
            StreamEvent::Unreachable => ClientInput::Failed(id, Failure::Unreachable),
            StreamEvent::Closed | StreamEvent::Reset => ClientInput::Failed(id, Failure::Reset),
            StreamEvent::TimedOut => ClientInput::Failed(id, Failure::TimedOut),
            StreamEvent::Opened(..) => unreachable!("programs accept no connections"),
        };
        self.handle(workload, input, cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.programs.values().filter_map(|program| program.client.as_ref()?.next_deadline()).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        for workload in self.workloads() {
            self.drive(workload, cx, Client::on_deadline);
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.has_booted = true;
        for workload in self.workloads() {
            if self.program(workload).is_wanted {
                self.launch(workload, SimDuration::ZERO, cx);
            }
        }
    }

    fn on_host_down(&mut self, _: StopKind, cx: &mut HostContext<'_>) {
        self.has_booted = false;
        self.streams.clear();
        self.lookups.clear();
        for workload in self.workloads() {
            self.terminate(workload, cx);
        }
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(ProgramLookupResult { request, addresses }) = notice.downcast_ref() {
            self.on_resolved(*request, addresses, cx);
        } else if let Some(NameReply::LookedUp { request, addresses, .. }) = notice.downcast_ref()
            // On a host with a resolver, NetBT's reply is for the resolver.
            && !self.has_resolver
        {
            self.on_resolved(*request, addresses, cx);
        }
    }
}
