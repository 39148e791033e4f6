//! The service that runs a program on a simulated host, and applies the host's faults to it.
//!
//! The program runs only in *turns*. An event (a start, a packet, a timeout) lets it run until it
//! waits again, while simulated time does not advance. A change must keep these rules:
//!
//! - The result of `start` or `run` goes to `finish_turn`, which logs the output and reports
//!   failures.
//! - `write_back` precedes every turn and every power cut, because it flushes the files as they are
//!   now in place of a flush that was due earlier.
//! - Nothing that depends on real time may reach the digest.

use super::folder::{Folder, Image, empty, write_readable};
use super::installation::{command, run_to_end, sha256, start_command};
use super::json_lines::LineProgram;
use super::supervision::Failure;
use super::trace::{Datagram, Interface, System};
use crate::host::events::{Executables, Incident, Logs, ProgramEvent, likely_complaint};
use crate::host::program::{ProgramPlan, SERVICE};
use serde_json::json;
use std::any::Any;
use std::io::Read;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, io};
use winstorm_base::{ActorId, CpuWork, Now, SimDuration, SimTime, SortedSet, WallTime, hash_bytes};
use winstorm_scenario::WorldBuilder;
use winstorm_sim::net::{Station, StreamEvent, SubnetId, TcpConfig, TcpStreamId};
use winstorm_sim::{
    Halt, Host, HostContext, HostId, Received, Service, ServiceControlEvent, ServiceProcess,
    StopKind,
};

/// The interval at which unflushed writes reach the disk (`dirty_expire_centisecs` of Linux).
const WRITE_BACK: SimDuration = SimDuration::from_secs(30);
/// The time between `SIGTERM` and `SIGKILL` in a shutdown (the default of systemd).
const STOP_TIMEOUT: SimDuration = SimDuration::from_secs(90);
/// The maximum number of turns at one instant of simulated time.
const SIMULTANEOUS_TURNS_MAX: u32 = 100_000;
/// The maximum number of timeouts in one simulated second. It permits polling every millisecond.
const TIMEOUTS_PER_SECOND_MAX: u32 = 2000;

/// The files that keep the real machine's resolver settings from a program.
const RESOLVER_FILES: [(&str, &str); 4] = [
    ("etc/hostname", "{host}\n"),
    ("etc/hosts", "127.0.0.1 localhost\n{address} {host}\n"),
    ("etc/resolv.conf", ""),
    ("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files {dns}\n"),
];

/// Adds the service that runs `program` to `host`.
pub(crate) fn install(builder: &mut WorldBuilder<'_>, host: HostId, program: Arc<ProgramPlan>) {
    let planned = &builder.plan.hosts[host.index()];
    // nmbd counts whole seconds, and hosts whose seconds begin together tie in elections.
    let mut rng =
        builder.world.rng_factory().stream(&format!("host/{}/program/clock", planned.name));
    let clock_offset = if program.offsets_clock { rng.below(1_000_000_000) } else { 0 };
    let name = planned.name.clone();
    let computer = planned.computer.clone();
    let service =
        ProgramService { program, name, computer, clock_offset, ..ProgramService::default() };
    builder.world.add_streams(host, TcpConfig::LINUX);
    builder.world.add_service(host, Box::new(service));
}

/// Returns the generated configuration of the host's program, and the files that it has written.
pub(crate) fn written_files(host: &Host) -> Vec<(PathBuf, Vec<u8>)> {
    let service = host.service::<ProgramService>().expect("the host has a program");
    let written = service.folder.as_ref().map_or(Ok(Vec::new()), Folder::written_files);
    let written = written
        .unwrap_or_else(|error| vec![("unreadable-disk.txt".into(), error.to_string().into())]);
    service
        .program
        .generated
        .iter()
        .map(|&(name, ref text)| (name.into(), text.clone().into()))
        .chain(written)
        .collect()
}

enum Running {
    /// A program whose system calls are intercepted.
    Traced(Box<System>),
    /// A program that exchanges JSON lines with winstorm.
    Lines(Box<LineProgram>),
}

#[derive(Default)]
struct ProgramService {
    program: Arc<ProgramPlan>,
    name: String,
    computer: String,
    /// The nanoseconds by which the program's wall clock is ahead of the host's.
    clock_offset: u64,
    /// This field precedes `folder`, so that the processes end before their files are removed.
    running: Option<Running>,
    /// `None` before the first boot and after a wipe.
    folder: Option<Folder>,
    /// The image to which the disk returns at the next boot, or the error of taking that image.
    restored: Option<Result<Image, String>>,
    /// The number of starts so far, which gives each start its own random stream.
    starts: u32,
    /// The time at which a program with `every` starts again.
    starts_at: Option<SimTime>,
    /// During a shutdown, the time at which the program is killed.
    killed_at: Option<SimTime>,
    written_back_until: SimTime,
    /// The turns at the current instant.
    turns: PeriodCounter,
    /// The timeouts in the current second.
    timeouts: PeriodCounter,
    /// The UDP ports that the program has bound, on each subnet of the host.
    ports: SortedSet<(SubnetId, u16)>,
}

impl fmt::Debug for ProgramService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.program.title, self.name)
    }
}

impl Service for ProgramService {
    fn listens_on(&self, port: u16) -> bool {
        self.ports.iter().any(|&(_, bound)| bound == port)
    }

    fn process(&self) -> Option<ServiceProcess> {
        Some(ServiceProcess {
            name: SERVICE,
            runs: self.running.is_some() || self.starts_at.is_some(),
        })
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        let result = self.prepare_folder(cx).and_then(|()| self.start(cx));
        self.finish_turn(result, cx);
    }

    fn crash(&mut self, cx: &mut HostContext<'_>) {
        self.starts_at = None;
        self.end(cx);
    }

    fn restart(&mut self, cx: &mut HostContext<'_>) {
        // A host that is still waiting for its address has not started the program yet.
        if self.folder.is_some() && !cx.adapter().2.is_unspecified() {
            let result = self.start(cx);
            self.finish_turn(result, cx);
        }
    }

    fn on_datagram(
        &mut self,
        received: &Received<'_>,
        cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        self.receive(received, *received.to.ip(), cx);
        None
    }

    fn on_sniffed(&mut self, received: &Received<'_>, cx: &mut HostContext<'_>) {
        if let Some((.., address)) = cx.receiving_adapter(received) {
            self.receive(received, address, cx);
        }
    }

    fn refuses_connection(&self, port: u16, at: Ipv4Addr, _: &Host) -> bool {
        let Some(Running::Traced(system)) = &self.running else { return true };
        system.sockets.listener(SocketAddrV4::new(at, port)).is_none()
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        let Some(Running::Traced(system)) = &mut self.running else {
            return cx.stream_close(stream);
        };
        system.sockets.on_stream_event(stream, event, cx);
        self.turn(cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let deadline = match &self.running {
            Some(Running::Traced(system)) => system.next_deadline(),
            Some(Running::Lines(program)) => program.deadline,
            None => self.starts_at,
        };
        deadline.into_iter().chain(self.killed_at).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        if self.running.is_none() {
            self.restart(cx);
        } else if self.killed_at.is_some_and(|at| at <= cx.time()) {
            self.end(cx);
        } else if self.timeouts.count_in(cx.time().0 / 1_000_000_000) > TIMEOUTS_PER_SECOND_MAX {
            let cause = format!(
                "spun: it woke up over {TIMEOUTS_PER_SECOND_MAX} times in a simulated second"
            );
            self.finish_turn(Err(Failure::Program(cause)), cx);
        } else {
            self.turn(cx);
        }
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.starts_at = None;
        match &mut self.running {
            Some(Running::Traced(system)) => system.terminate(),
            Some(Running::Lines(program)) => program.event = json!({ "type": "stop" }),
            None => return true,
        }
        self.killed_at = Some(cx.time() + STOP_TIMEOUT);
        self.turn(cx);
        false
    }

    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>) {
        (self.running, self.starts_at, self.killed_at) = (None, None, None);
        self.update_ports(cx);
        let result = self.write_back(cx).and_then(|()| match (how, &mut self.folder) {
            (StopKind::PowerCut, Some(folder)) => folder.cut_power(),
            (StopKind::Crash | StopKind::ShutDown, Some(folder)) => folder.flush(None),
            _ => Ok(()),
        });
        self.finish_turn(result.map_err(Failure::System), cx);
        if how == StopKind::Wipe {
            (self.folder, self.restored) = (None, None);
        }
    }

    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        let current = || Some(self.folder.as_ref()?.image().map_err(|error| error.to_string()));
        Some(Box::new(self.restored.clone().or_else(current)))
    }

    fn restore_image(&mut self, image: &dyn Any) {
        self.restored.clone_from(image.downcast_ref().expect("the image is from `save_image`"));
        self.folder = None;
    }

    fn moved(&mut self, _: SubnetId, cx: &mut HostContext<'_>) {
        if let Some(Running::Traced(system)) = &mut self.running {
            system.sockets.interfaces = interfaces(cx);
        }
        self.update_ports(cx);
    }
}

impl ProgramService {
    /// Puts the folder into the state in which a booting host finds it.
    fn prepare_folder(&mut self, cx: &HostContext<'_>) -> Result<(), Failure> {
        let program = &*self.program;
        let is_new = self.folder.is_none();
        let folder = match &mut self.folder {
            Some(folder) => folder,
            none => none.insert(Folder::create(&program.files, program.copied_folder.as_deref())?),
        };
        let has_dns = program.files.iter().any(|file| file.path == "etc/resolv.conf");
        folder.placeholders = vec![
            ("{host}", self.name.clone()),
            ("{computer}", self.computer.clone()),
            ("{address}", cx.adapter().2.to_string()),
        ];
        empty(&folder.run())?;
        empty(&folder.run().join("etc"))?;
        let resolver = RESOLVER_FILES
            .map(|(name, text)| (name, text.replace("{dns}", if has_dns { "dns" } else { "" })));
        for (name, text) in resolver.iter().chain(&program.generated) {
            write_readable(&folder.run().join(name), &folder.expand(text))?;
        }
        if let Some(image) = self.restored.take() {
            folder.restore(&image.map_err(io::Error::other)?)?;
        } else if let Some((executable, arguments)) = program.preparation.as_ref()
            && is_new
        {
            run_to_end(command(program, executable, arguments, folder)?, program, folder)?;
            folder.read_output(true)?;
            folder.flush(None)?;
        }
        Ok(())
    }

    /// Starts the program and runs its first turn.
    fn start(&mut self, cx: &mut HostContext<'_>) -> Result<(), Failure> {
        (self.starts, self.starts_at) = (self.starts + 1, None);
        self.write_back(cx)?;
        let program = &self.program;
        let folder = self.folder.as_ref().expect("the host has booted");
        let command = start_command(program, folder)?;
        let mut rng =
            cx.rng_factory().stream(&format!("host/{}/program/{}", self.name, self.starts));
        self.running = Some(if program.uses_json_lines {
            let boot = json!({ "type": "boot", "host": self.name, "seed": rng.next_u64() as u32 });
            Running::Lines(Box::new(LineProgram::start(command, boot, program.turn_limit)?))
        } else {
            Running::Traced(Box::new(System::start(
                command,
                &self.name,
                interfaces(cx),
                rng,
                program,
            )?))
        });
        cx.emit_event(ProgramEvent::Started);
        self.run(cx)
    }

    /// Passes on a datagram that has arrived at the adapter with the address `adapter`.
    fn receive(&mut self, received: &Received<'_>, adapter: Ipv4Addr, cx: &mut HostContext<'_>) {
        match &mut self.running {
            Some(Running::Traced(system)) => {
                let Received { from, to, bytes, broadcast, .. } = *received;
                let interfaces = &system.sockets.interfaces;
                // The loopback interface comes first.
                let primary = &interfaces[1];
                let addressed = interfaces.iter().find(|interface| interface.address == adapter);
                let interface = *addressed.unwrap_or(primary);
                let datagram = Datagram { from, to, interface, payload: bytes.into() };
                system.sockets.deliver(&datagram, broadcast);
            }
            Some(Running::Lines(program)) => program.receive(received),
            None => return,
        }
        self.turn(cx);
    }

    fn turn(&mut self, cx: &mut HostContext<'_>) {
        let result = self.run(cx);
        self.finish_turn(result, cx);
    }

    /// Runs the program until it waits for the next event.
    fn run(&mut self, cx: &mut HostContext<'_>) -> Result<(), Failure> {
        self.write_back(cx)?;
        let now =
            Now { wall: WallTime(cx.now().wall.0.saturating_add(self.clock_offset)), ..cx.now() };
        let folder = self.folder.as_mut().expect("the host has booted");
        let is_stopping = self.killed_at.is_some();
        let has_ended = loop {
            if self.turns.count_in(now.time.0) > SIMULTANEOUS_TURNS_MAX {
                return Err(Failure::Program(
                    "spun: it kept causing events without letting time pass".into(),
                ));
            }
            match self.running.as_mut().expect("only a running program gets turns") {
                Running::Lines(program) => {
                    program.run(now, folder, cx)?;
                    break is_stopping;
                }
                Running::Traced(system) => {
                    let result = system.run(now, folder);
                    // A turn that has failed is reported too.
                    report_turn(system, folder, cx)?;
                    result?;
                    let is_allowed = |code| code == 0 || self.program.exit_codes.contains(&code);
                    let has_more = system.sockets.perform(cx);
                    if let Some(status) = system.status
                        && !is_stopping
                        && !status.code().is_some_and(is_allowed)
                    {
                        return Err(Failure::exited(status));
                    }
                    if !has_more {
                        break !system.is_running();
                    }
                }
            }
        };
        self.update_ports(cx);
        if has_ended {
            self.end(cx);
            self.starts_at = match self.program.every {
                Some(delay) if !is_stopping => Some(now.time + delay),
                _ => None,
            };
            if self.starts_at.is_none() {
                cx.emit_event(ServiceControlEvent { name: SERVICE, runs: false });
            }
        }
        Ok(())
    }

    /// Logs the output of a turn, and ends the run if the turn has failed.
    fn finish_turn(&mut self, result: Result<(), Failure>, cx: &mut HostContext<'_>) {
        let has_ended = result.is_err() || self.running.is_none();
        let host = cx.host();
        let at = cx.sim_time();
        let (lines, result) =
            match self.folder.as_mut().map(|folder| folder.read_output(has_ended)).transpose() {
                Ok(lines) => (lines.unwrap_or_default(), result),
                Err(failure) => (Vec::new(), Err(failure)),
            };
        let first_line = cx.shared::<Logs>().0.entry(host).or_default().len();
        for line in lines {
            // The output of a failed turn can depend on the real time at which the turn was cut off.
            if result.is_ok() {
                cx.fold(hash_bytes(line.as_bytes()));
            }
            cx.shared::<Logs>().0.entry(host).or_default().push((at, line.clone()));
            cx.emit_event(ProgramEvent::Logged(line));
        }
        if let Err(failure) = result {
            self.fail(failure, first_line, cx);
        }
    }

    /// Kills the program and ends the run. The output of the failed turn begins at the index
    /// `first_line` of the host's log.
    fn fail(&mut self, failure: Failure, first_line: usize, cx: &mut HostContext<'_>) {
        let host = cx.host();
        let executable = match self.running.take() {
            Some(Running::Traced(system)) => system.culprit,
            _ => None,
        };
        match failure {
            Failure::Program(cause) => {
                let quoted = likely_complaint(&cx.shared::<Logs>().0[&host][first_line..])
                    .map(|(_, line)| format!(" after printing `{line}`"));
                let text = cause + &quoted.unwrap_or_default();
                cx.emit_event(ProgramEvent::Failed(Incident { executable, text }));
                cx.halt(Halt::Failed);
            }
            Failure::System(error) => cx.halt(Halt::Error(format!("cannot run {self:?}: {error}"))),
        }
    }

    /// Kills what is left of the program, while its host keeps running.
    fn end(&mut self, cx: &mut HostContext<'_>) {
        if let Some(Running::Traced(system)) = self.running.take() {
            system.sockets.close_streams(cx);
        }
        self.update_ports(cx);
        cx.emit_event(ProgramEvent::Ended);
        if self.killed_at.take().is_some() {
            cx.stopped();
        }
    }

    /// Catches up on the periodic write-back. Files change only during turns, so it needs no timer.
    fn write_back(&mut self, cx: &HostContext<'_>) -> io::Result<()> {
        let due = SimTime(cx.sim_time().0 / WRITE_BACK.0 * WRITE_BACK.0);
        let is_due = std::mem::replace(&mut self.written_back_until, due) < due;
        if is_due && let Some(folder) = &mut self.folder {
            folder.flush(None)?;
        }
        Ok(())
    }

    /// Subscribes to the broadcasts for exactly the UDP ports that the program has bound now.
    fn update_ports(&mut self, cx: &mut HostContext<'_>) {
        let bound = match &self.running {
            Some(Running::Traced(system)) => system.sockets.udp_ports(),
            Some(Running::Lines(program)) => program.ports.clone(),
            None => SortedSet::new(),
        };
        let ports = SortedSet::from_iter(
            cx.adapters().flat_map(|(_, subnet, _)| bound.iter().map(move |&port| (subnet, port))),
        );
        for &(subnet, port) in self.ports.iter().filter(|binding| !ports.contains(*binding)) {
            cx.sniff(subnet, port, false);
        }
        for &(subnet, port) in ports.iter().filter(|binding| !self.ports.contains(*binding)) {
            cx.sniff(subnet, port, true);
            cx.emit_event(ProgramEvent::Bound(port));
        }
        self.ports = ports;
    }
}

/// Reports the executables that were loaded in a turn, and the requests that were refused.
fn report_turn(system: &mut System, folder: &Folder, cx: &mut HostContext<'_>) -> io::Result<()> {
    for refusal in std::mem::take(&mut system.refusals) {
        cx.emit_event(ProgramEvent::Refused(refusal));
    }
    for (path, mut file) in std::mem::take(&mut system.loaded) {
        // Hosts can have different files at the same place on their disks.
        let is_installed = path.is_absolute() && !path.starts_with(folder.root());
        let known = cx.shared::<Executables>();
        let name = path.file_name().unwrap_or_default().display().to_string();
        if !is_installed || known.installed.insert(path) {
            let mut bytes = Vec::new();
            file.read_to_end(&mut bytes)?;
            known.names.entry(sha256(&bytes)).or_insert(name);
        }
    }
    Ok(())
}

/// Counts occurrences within one period of time, to detect a program that spins.
#[derive(Default)]
struct PeriodCounter {
    period: u64,
    count: u32,
}

impl PeriodCounter {
    /// Counts an occurrence in `period`, and returns the count since the period last changed.
    fn count_in(&mut self, period: u64) -> u32 {
        if self.period != period {
            *self = PeriodCounter { period, count: 0 };
        }
        self.count += 1;
        self.count
    }
}

/// Returns the loopback interface, followed by the host's adapters, which are numbered from 2.
fn interfaces(cx: &HostContext<'_>) -> Vec<Interface> {
    let hardware = Station::Host(ActorId(cx.host().0)).hardware_address();
    let adapters = (2..).zip(cx.adapters()).map(|(index, (_, subnet, address))| Interface {
        index,
        address,
        netmask: cx.netmask_of(subnet),
        hardware,
    });
    std::iter::once(Interface::LOOPBACK).chain(adapters).collect()
}
