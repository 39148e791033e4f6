//! The world's half of registries and programs.

use super::happening::What;
use super::host::{Death, HostId, Life};
use super::kernel::Kernel;
use super::kind;
use super::service::Notice;
use super::system::{ProgramState, SystemPart, SystemSpec};
use super::waiting::{ProgramStep, Waiting};
use super::world::World;
use crate::base::{ActorId, Scheduler, SimDuration, SimTime, Stream};
use crate::net::TopologyError;
use crate::registry::{KeyPath, Registry, Value};

/// Building and looking.
impl World {
    /// Gives a host adapters, a registry, a disk of its own, and programs. Once, before its first boot.
    ///
    /// # Errors
    /// An adapter's address is taken or does not belong to its subnet.
    pub fn install(
        &mut self,
        id: HostId,
        spec: SystemSpec,
        name: &str,
        sched: &mut Kernel,
    ) -> Result<(), TopologyError> {
        let mut interfaces = Vec::new();
        for adapter in &spec.interfaces {
            let interface = self.net.attach_host(adapter.subnet, adapter.address, ActorId(id.0))?;
            self.net.set_interface_up(interface, false);
            interfaces.push(interface);
        }
        let system = SystemPart::new(spec, interfaces, name);
        self.hosts[id.0 as usize].system = Some(Box::new(system));
        self.call_all(id.0 as usize, sched, |service, desk| service.set_up(desk));
        Ok(())
    }

    /// Somebody edits the registry of a host that is on. Nothing if it is not, or has none.
    pub fn edit_registry(
        &mut self,
        id: HostId,
        edit: impl FnOnce(&mut Registry),
        sched: &mut Kernel,
    ) {
        let h = id.0 as usize;
        if matches!(self.hosts[h].life, Life::On | Life::ShuttingDown)
            && let Some(system) = &mut self.hosts[h].system
        {
            edit(&mut system.hives.registry);
            self.registry_changed(h, None, sched);
            self.rearm(h, sched);
        }
    }

    /// Plans the write of dirty hives, and tells services. `key` is what was changed, if it is known.
    pub(super) fn registry_changed(&mut self, h: usize, key: Option<&KeyPath>, sched: &mut Kernel) {
        self.note_registry(h, sched);
        self.call_all(h, sched, |service, desk| service.registry_changed(key, desk));
    }

    /// Plans the write of dirty hives.
    pub(super) fn note_registry(&mut self, h: usize, sched: &mut Kernel) {
        if let Some(system) = &mut self.hosts[h].system {
            system.hives.changed(sched.now());
            self.tell(h, What::Registry, sched);
        }
    }
}

/// Life and death.
impl World {
    pub(super) fn system_boots(&mut self, h: usize, sched: &mut Kernel) {
        let Some(system) = &self.hosts[h].system else { return };
        let automatic: Vec<usize> =
            (0..system.programs.len()).filter(|&p| system.programs[p].spec.automatic).collect();
        automatic.into_iter().for_each(|p| self.start_program(h, p, sched));
    }

    /// Shut down in order: programs end, hives are written.
    pub(super) fn system_stops(&mut self, h: usize, sched: &mut Kernel) {
        let Some(system) = &self.hosts[h].system else { return };
        (0..system.programs.len()).for_each(|p| self.kill_program(h, p, sched));
        if let Some(system) = &mut self.hosts[h].system {
            system.hives.flush(sched.now());
        }
    }

    pub(super) fn system_gone(&mut self, h: usize, how: Death, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        system.waiting.clear();
        system.hives.flush_at = SimTime::MAX;
        if let Some(loss) = how.loss() {
            let mut chance = self.streams.resume(system.disk_chance);
            system.hives.disk.lose(loss, sched.now(), &mut chance);
            system.disk_chance = chance.rest();
        }
        if how == Death::Wipe {
            system.hives.install_again(sched.now());
        }
        for &interface in &system.interfaces {
            self.net.set_interface_up(interface, false);
        }
        let Some(system) = &mut self.hosts[h].system else { return };
        for p in 0..system.programs.len() {
            if let Some(system) = &mut self.hosts[h].system
                && system.programs[p].state != ProgramState::Stopped
            {
                system.programs[p].state = ProgramState::Stopped;
                system.programs[p].life += 1;
                self.tell(h, What::Program { program: p as u16, runs: false }, sched);
            }
        }
    }

    /// What came due while the host stood still is done now.
    pub(super) fn system_resumed(&mut self, h: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        for number in system.waiting.overdue() {
            self.on_waiting(h, number, sched);
        }
    }

    pub(super) fn system_deadlines(&mut self, h: usize, sched: &mut Kernel) {
        let now = sched.now();
        if let Some(system) = &mut self.hosts[h].system
            && system.hives.flush_at <= now
        {
            system.hives.flush(now);
        }
    }

    pub(super) fn on_waiting(&mut self, h: usize, number: u32, sched: &mut Kernel) {
        let life = self.hosts[h].life;
        let Some(system) = &mut self.hosts[h].system else { return };
        if life == Life::Paused {
            return system.waiting.keep_for_later(number);
        }
        let Some(Waiting { program, life, step }) = system.waiting.take(number) else { return };
        self.program_step(h, program.into(), life, step, sched);
        self.rearm(h, sched);
    }
}

/// Programs.
impl World {
    /// What a notice has to do with programs and addresses, after all services have heard it.
    pub(super) fn system_hears(&mut self, h: usize, notice: &Notice, sched: &mut Kernel) {
        let program = |name: &str| self.hosts[h].system.as_ref()?.program(name);
        match notice {
            Notice::Run(name, _) => {
                if let Some(p) = program(name) {
                    self.start_program(h, p, sched);
                }
            }
            Notice::Halt(name, how) => match (program(name), how) {
                (Some(p), Death::ShutDown) => self.stop_program(h, p, sched),
                (Some(p), _) => self.kill_program(h, p, sched),
                (None, _) => {}
            },
            Notice::AddressDown { interface, .. } => self.net.detach(*interface),
            _ => {}
        }
    }

    /// Tells services that a program runs, or does not any more.
    fn program_is(&mut self, h: usize, p: usize, runs: bool, sched: &mut Kernel) {
        let Some(system) = &self.hosts[h].system else { return };
        let name = system.programs[p].spec.name.as_str().into();
        self.notify(h, if runs { Notice::Runs(name) } else { Notice::Fell(name) }, sched);
    }

    /// Draws from the stream of a program.
    fn draw<T>(&mut self, h: usize, p: usize, draw: impl FnOnce(&mut Stream) -> T) -> Option<T> {
        let streams = self.streams;
        let program = &mut self.hosts[h].system.as_mut()?.programs[p];
        let mut stream = streams.resume(program.chance);
        let drawn = draw(&mut stream);
        program.chance = stream.rest();
        Some(drawn)
    }

    fn plan_step(
        &mut self,
        h: usize,
        p: usize,
        after: SimDuration,
        step: ProgramStep,
        sched: &mut Kernel,
    ) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let life = system.programs[p].life;
        let number = system.waiting.add(Waiting { program: p as u16, life, step });
        sched.schedule(sched.now() + after, ActorId(h as u32), kind::WAITING | number);
    }

    /// Starts a program. One that somebody has started already just goes on.
    pub(super) fn start_program(&mut self, h: usize, p: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let program = &mut system.programs[p];
        match program.state {
            ProgramState::Stopped => {}
            ProgramState::Running => return self.program_is(h, p, true, sched),
            ProgramState::Starting | ProgramState::Stopping => return,
        }
        program.state = ProgramState::Starting;
        program.life += 1;
        let ((low, high), odds) = (program.spec.starts_in, program.spec.start_fails);
        let drawn = self.draw(h, p, |s| (s.duration(low, high), !s.chance(odds)));
        if let Some((takes, well)) = drawn {
            self.plan_step(h, p, takes, ProgramStep::Started { well }, sched);
        }
    }

    /// Tells a program to stop.
    pub(super) fn stop_program(&mut self, h: usize, p: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let program = &mut system.programs[p];
        match program.state {
            ProgramState::Stopped => self.program_is(h, p, false, sched),
            ProgramState::Stopping => {}
            ProgramState::Starting | ProgramState::Running => {
                program.state = ProgramState::Stopping;
                program.life += 1;
                let (low, high) = program.spec.stops_in;
                let (values, files) = (program.spec.writes.len(), program.spec.files.len());
                if let Some(takes) = self.draw(h, p, |s| s.duration(low, high)) {
                    self.plan_step(h, p, takes, ProgramStep::Stopped, sched);
                }
                // One that is slow to stop has work to bring to its end: it goes on with its files.
                (values..values + files).for_each(|w| self.plan_write(h, p, w as u16, sched));
            }
        }
    }

    /// Ends a program at once; nobody is told.
    pub(super) fn kill_program(&mut self, h: usize, p: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let program = &mut system.programs[p];
        if program.state == ProgramState::Stopped {
            return;
        }
        program.state = ProgramState::Stopped;
        program.life += 1;
        system.hives.registry.close_all(&program.spec.name);
        self.tell(h, What::Program { program: p as u16, runs: false }, sched);
    }

    /// A program of a host ends without a word. Nothing if it does not run.
    pub fn crash_program(&mut self, id: HostId, name: &str, sched: &mut Kernel) {
        let h = id.0 as usize;
        let system = self.hosts[h].system.as_ref();
        let Some(p) = system.and_then(|system| system.program(name)) else { return };
        self.program_crashes(h, p, sched);
        self.rearm(h, sched);
    }

    fn program_crashes(&mut self, h: usize, p: usize, sched: &mut Kernel) {
        let system = self.hosts[h].system.as_ref();
        if system.is_some_and(|system| system.programs[p].state != ProgramState::Stopped) {
            self.kill_program(h, p, sched);
            self.program_is(h, p, false, sched);
        }
    }

    fn program_step(
        &mut self,
        h: usize,
        p: usize,
        life: u32,
        step: ProgramStep,
        sched: &mut Kernel,
    ) {
        let Some(system) = &mut self.hosts[h].system else { return };
        if system.programs[p].life != life {
            return;
        }
        match step {
            ProgramStep::Started { well } => self.program_started(h, p, well, sched),
            ProgramStep::Stopped => {
                let program = &mut system.programs[p];
                program.state = ProgramState::Stopped;
                program.life += 1;
                if !program.spec.leaks_handles {
                    system.hives.registry.close_all(&program.spec.name);
                }
                self.tell(h, What::Program { program: p as u16, runs: false }, sched);
                self.program_is(h, p, false, sched);
            }
            ProgramStep::Crash => self.program_crashes(h, p, sched),
            ProgramStep::Write(write) => {
                self.program_writes(h, p, write.into(), sched);
                self.plan_write(h, p, write, sched);
            }
        }
    }

    /// A program has come so far as to look at its parameters.
    fn program_started(&mut self, h: usize, p: usize, well: bool, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let program = &mut system.programs[p];
        let registry = &mut system.hives.registry;
        let found = program.spec.needs.iter().all(|(key, name, data)| {
            let there = registry.get(key, name);
            there.is_some_and(|there| data.as_ref().is_none_or(|data| data == there))
        });
        if !well || !found {
            program.state = ProgramState::Stopped;
            program.life += 1;
            return self.program_is(h, p, false, sched);
        }
        program.state = ProgramState::Running;
        for key in &program.spec.keeps_open {
            // A key that is not there cannot be kept open: the program does without.
            let _ = registry.open(key, &program.spec.name);
        }
        let writes = program.spec.writes.len() + program.spec.files.len();
        let crashes = program.spec.crashes_every;
        self.tell(h, What::Program { program: p as u16, runs: true }, sched);
        (0..writes).for_each(|write| self.plan_write(h, p, write as u16, sched));
        if let Some(mean) = crashes
            && let Some(after) = self.draw(h, p, |s| s.exponential(mean))
        {
            self.plan_step(h, p, after, ProgramStep::Crash, sched);
        }
        self.program_is(h, p, true, sched);
    }

    fn plan_write(&mut self, h: usize, p: usize, write: u16, sched: &mut Kernel) {
        let Some(system) = &self.hosts[h].system else { return };
        let spec = &system.programs[p].spec;
        let (low, high) = match usize::from(write).checked_sub(spec.writes.len()) {
            Some(file) => spec.files[file].every,
            None => spec.writes[usize::from(write)].every,
        };
        if let Some(after) = self.draw(h, p, |s| s.duration(low, high)) {
            // A gap of zero would never get anywhere.
            let after = after.max(SimDuration(1));
            self.plan_step(h, p, after, ProgramStep::Write(write), sched);
        }
    }

    fn program_writes(&mut self, h: usize, p: usize, write: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        let spec = &system.programs[p].spec;
        if let Some(file) = write.checked_sub(spec.writes.len()) {
            let file = spec.files[file].clone();
            return self.write_shared_file(h, &file.path, file.flush, sched);
        }
        let (write, hive) = (spec.writes[write].clone(), spec.hive);
        let registry = &mut system.hives.registry;
        let key = match hive {
            Some(hive) => KeyPath::parse(hive).and_then(|hive| hive.join(write.key.as_str())),
            None => Ok(write.key),
        };
        let Ok(key) = key else { return };
        let found = registry.get(&key, &write.value).and_then(Value::as_dword);
        let count = Value::Dword(found.map_or(1, |found| found.wrapping_add(1)));
        let data = write.data.unwrap_or(count);
        if hive.is_some() {
            return self.notify(h, Notice::Write { key, name: write.value, data }, sched);
        }
        // A full or corrupt hive refuses: the program goes on without.
        let _ = registry.set(&key, &write.value, data);
        self.registry_changed(h, Some(&key), sched);
    }
}
