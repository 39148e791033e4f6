//! Runs a host's programs: starting, writing, stopping and crashing. Each step is an event of the
//! host.

use super::event::HostEventKind;
use super::pending_steps::{PendingProgramStep, ProgramStep};
use super::service::HostNotice;
use super::system::{Program, ProgramState, ProgramWrite, SystemPart};
use crate::host_state::{HostState, StopKind};
use crate::kernel::Kernel;
use crate::kind;
use crate::world::World;
use winstorm_base::{ActorId, RngStream, Scheduler, SimDuration};
use winstorm_registry::Value;

/// A context for acting on program `p` of host `h`.
pub(crate) struct ProgramContext<'a> {
    world: &'a mut World,
    sched: &'a mut Kernel,
    h: usize,
    p: usize,
}

type ProgramAction = fn(&mut ProgramContext);

impl World {
    /// Runs `act` on the program `name` of host `h`, if there is one.
    pub(crate) fn with_program(
        &mut self,
        h: usize,
        name: &str,
        sched: &mut Kernel,
        act: ProgramAction,
    ) {
        if let Some(p) = self.hosts[h].system().and_then(|system| system.program(name)) {
            act(&mut ProgramContext { world: self, sched, h, p });
        }
    }

    pub(crate) fn each_program(&mut self, h: usize, sched: &mut Kernel, act: ProgramAction) {
        for p in 0..self.hosts[h].system().map_or(0, |system| system.programs.len()) {
            act(&mut ProgramContext { world: self, sched, h, p });
        }
    }

    /// Carries out what `notice` asks of host `h` itself: starting a program, stopping a program,
    /// or detaching a virtual address.
    ///
    /// Called after all services on the host have received the notice.
    pub(crate) fn apply_notice(&mut self, h: usize, notice: &HostNotice, sched: &mut Kernel) {
        let (name, act): (_, ProgramAction) = match notice {
            HostNotice::Run(name, _) => (name, |program| program.start()),
            HostNotice::Halt(name, StopKind::ShutDown) => (name, |program| program.stop()),
            HostNotice::Halt(name, _) => (name, |program| program.end(true)),
            HostNotice::AddressDown { interface, .. } => return self.release_address(*interface),
            _ => return,
        };
        self.with_program(h, name, sched, act);
    }

    /// Carries out the program step `number` of host `h`, or defers it while the host is paused.
    pub(crate) fn on_waiting(&mut self, h: usize, number: u32, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        let system = host.system.as_mut().expect("only programs schedule steps");
        if host.state == HostState::Paused {
            return system.waiting.overdue.push(number);
        }
        // Stopping the host removes its steps, but not their events.
        let Some(due) = system.waiting.list.remove(&number) else { return };
        if system.programs[due.program].generation == due.generation {
            ProgramContext { world: self, sched, h, p: due.program }.step(due.step);
        }
        self.rearm(h, sched);
    }
}

impl ProgramContext<'_> {
    /// Starts the program after its host has booted or after a crash, if it is configured to start
    /// automatically.
    pub(crate) fn boot(&mut self) {
        if self.program().spec.automatic && self.program().state == ProgramState::Stopped {
            self.start();
        }
    }

    /// Starts the program. If the program is already running, sends `HostNotice::Running` to the
    /// host's services instead.
    fn start(&mut self) {
        match self.program().state {
            ProgramState::Stopped => {
                let spec = &self.transition_to(ProgramState::Starting).spec;
                let ((low, high), odds) = (spec.starts_in, spec.start_fails);
                let (takes, succeeds) = self.draw(|s| (s.duration(low, high), !s.bernoulli(odds)));
                self.schedule_step(takes, ProgramStep::Started { succeeds });
            }
            ProgramState::Running => self.notify(HostNotice::Running),
            ProgramState::Starting | ProgramState::Stopping => {}
        }
    }

    /// Asks the program to stop gracefully.
    fn stop(&mut self) {
        match self.program().state {
            ProgramState::Stopped => self.notify(HostNotice::NotRunning),
            ProgramState::Stopping => {}
            ProgramState::Starting | ProgramState::Running => {
                let spec = &self.transition_to(ProgramState::Stopping).spec;
                let (low, high) = spec.stops_in;
                let (values, files) = (spec.writes.len(), spec.files.len());
                let takes = self.draw(|s| s.duration(low, high));
                self.schedule_step(takes, ProgramStep::Stopped);
                // A program that is slow to stop is finishing its work, so it keeps writing its
                // files.
                (values..values + files).for_each(|write| self.schedule_write(write));
            }
        }
    }

    /// Terminates the program immediately, without notifying the host's services. The program's
    /// open registry keys are closed only if `closes_keys` is set.
    pub(crate) fn end(&mut self, closes_keys: bool) {
        if self.program().state == ProgramState::Stopped {
            return;
        }
        let name = self.transition_to(ProgramState::Stopped).spec.name.clone();
        if closes_keys {
            self.system().hives.registry.close_all(&name);
        }
        self.emit_state(false);
    }

    pub(crate) fn crash(&mut self) {
        if self.program().state != ProgramState::Stopped {
            self.end(true);
            self.notify(HostNotice::NotRunning);
        }
    }

    fn step(&mut self, step: ProgramStep) {
        match step {
            ProgramStep::Started { succeeds } => self.started(succeeds),
            ProgramStep::Stopped => {
                let leaks = self.program().spec.leaks_handles;
                self.end(!leaks);
                self.notify(HostNotice::NotRunning);
            }
            ProgramStep::Crash => self.crash(),
            ProgramStep::Write(write) => {
                self.write(write);
                self.schedule_write(write);
            }
        }
    }

    /// Ends the program's start-up phase.
    ///
    /// The program begins to run if `succeeds` is `true` and the registry contains the values that
    /// the program requires. Otherwise the start fails and the program stops.
    fn started(&mut self, succeeds: bool) {
        let p = self.p;
        let SystemPart { programs, hives, .. } = self.system();
        let spec = &programs[p].spec;
        let registry = &mut hives.registry;
        let found = spec.needs.iter().all(|(key, name, data)| {
            let stored = registry.get(key, name);
            stored.is_some_and(|stored| data.as_ref().is_none_or(|data| data == stored))
        });
        if !succeeds || !found {
            self.transition_to(ProgramState::Stopped);
            return self.notify(HostNotice::NotRunning);
        }
        for key in &spec.keeps_open {
            // A missing key cannot be kept open; the program runs without it.
            let _ = registry.open(key, &spec.name);
        }
        let writes = spec.writes.len() + spec.files.len();
        let crashes_every = spec.crashes_every;
        self.transition_to(ProgramState::Running);
        self.emit_state(true);
        (0..writes).for_each(|write| self.schedule_write(write));
        if let Some(mean) = crashes_every {
            let after = self.draw(|s| s.exponential(mean));
            self.schedule_step(after, ProgramStep::Crash);
        }
        self.notify(HostNotice::Running);
    }

    fn schedule_write(&mut self, write: usize) {
        let spec = &self.program().spec;
        let (low, high) = match write.checked_sub(spec.writes.len()) {
            Some(file) => spec.files[file].every,
            None => spec.writes[write].every,
        };
        // An interval of zero would keep simulated time from advancing.
        let after = self.draw(|s| s.duration(low, high)).max(SimDuration(1));
        self.schedule_step(after, ProgramStep::Write(write));
    }

    fn write(&mut self, write: usize) {
        let (h, p) = (self.h, self.p);
        let SystemPart { programs, hives, .. } = self.system();
        let Program { spec, written_keys, .. } = &programs[p];
        if let Some(file) = write.checked_sub(spec.writes.len()) {
            let file = spec.files[file].clone();
            return self.world.write_shared_file(h, &file.path, file.flush, self.sched);
        }
        let Some(key) = written_keys[write].clone() else { return };
        let ProgramWrite { value: name, data, .. } = &spec.writes[write];
        let data = data.clone().unwrap_or_else(|| {
            let found = hives.registry.get(&key, name).and_then(Value::as_dword);
            Value::Dword(found.unwrap_or(0).wrapping_add(1))
        });
        if spec.hive.is_some() {
            let notice = HostNotice::Write { key, name: name.clone(), data };
            return self.world.notify(h, notice, self.sched);
        }
        // A full or corrupt hive rejects the write; the program ignores the failure.
        let _ = hives.registry.set(&key, name, data);
        self.world.registry_changed(h, Some(&key), self.sched);
    }

    fn schedule_step(&mut self, after: SimDuration, step: ProgramStep) {
        let waiting =
            PendingProgramStep { program: self.p, generation: self.program().generation, step };
        let payload = kind::WAITING | self.system().waiting.add(waiting);
        self.sched.schedule(self.sched.now() + after, ActorId(self.h as u32), payload);
    }

    fn emit_state(&mut self, runs: bool) {
        let program = self.p as u16;
        self.world.emit(self.h, HostEventKind::Program { program, runs }, self.sched);
    }

    /// Sends the host's services a notice that carries the program's name.
    fn notify(&mut self, notice: fn(std::sync::Arc<str>) -> HostNotice) {
        let notice = notice(self.program().spec.name.as_str().into());
        self.world.notify(self.h, notice, self.sched);
    }

    fn draw<T>(&mut self, draw: impl FnOnce(&mut RngStream) -> T) -> T {
        self.world.rng_factory().clone().draw(&mut self.program().rng, draw)
    }

    /// Sets the program's state and invalidates all steps scheduled so far.
    fn transition_to(&mut self, state: ProgramState) -> &Program {
        let program = self.program();
        (program.state, program.generation) = (state, program.generation + 1);
        program
    }

    fn program(&mut self) -> &mut Program {
        let p = self.p;
        &mut self.system().programs[p]
    }

    fn system(&mut self) -> &mut SystemPart {
        self.world.hosts[self.h].system.as_mut().expect("a host with programs has a system")
    }
}
