//! Crashes and restarts a single service or program, by name, while its host keeps running.

use super::event::ProtocolEvent;
use super::host::Host;
use super::service::{Control, Service};
use super::system::ProgramState;
use crate::host_state::{HostId, HostState};
use crate::kernel::Kernel;
use crate::world::World;
use winstorm_base::Scheduler;

/// The event emitted when a [`Service`] has crashed, or has been restarted after a crash.
#[derive(Clone, Debug)]
pub struct ServiceControlEvent {
    /// The name of the service; see [`Service::process`].
    pub name: &'static str,
    /// Whether the service is now running.
    pub runs: bool,
}

impl ProtocolEvent for ServiceControlEvent {}

impl Host {
    /// Returns the state of the service or program `name`, ignoring case. A name that the host does
    /// not know counts as stopped.
    pub fn process_state(&self, name: &str) -> ProgramState {
        if self.running_process(name).is_some() {
            return ProgramState::Running;
        }
        let mut programs = self.system().into_iter().flat_map(|system| system.programs());
        let program = programs.find(|(own, _)| own.eq_ignore_ascii_case(name));
        program.map_or(ProgramState::Stopped, |(_, state)| state)
    }

    /// Returns `true` if the service `name` is running but does not respond, ignoring case.
    pub fn is_hung(&self, name: &str) -> bool {
        let mut hung =
            self.services().filter(|service| service.is_hung()).filter_map(Service::process);
        hung.any(|process| process.name.eq_ignore_ascii_case(name))
    }

    /// Returns the service's own spelling of `name` if a [`Service`] of that name is running.
    fn running_process(&self, name: &str) -> Option<&'static str> {
        let mut all = self.services().filter_map(Service::process);
        all.find(|process| process.runs && process.name.eq_ignore_ascii_case(name))
            .map(|process| process.name)
    }
}

impl World {
    /// Crashes the service or program `name` on a host. Does nothing if it is not running. On a
    /// paused host, the crash happens when the host resumes.
    pub fn crash_service(&mut self, id: HostId, name: &str, sched: &mut Kernel) {
        self.control(id, name, Control::Crash, sched);
    }

    /// Restarts the service or program `name` after [`World::crash_service`]. On a paused host, the
    /// restart happens when the host resumes.
    ///
    /// A program is restarted only if it starts automatically. Any other program is left to the
    /// service that started it.
    pub fn restart_service(&mut self, id: HostId, name: &str, sched: &mut Kernel) {
        self.control(id, name, Control::Restart, sched);
    }

    pub(crate) fn apply_deferred_controls(&mut self, id: HostId, sched: &mut Kernel) {
        let due = Vec::from_iter(self.deferred_controls.extract_if(.., |(host, ..)| *host == id));
        for (_, name, control) in due {
            self.control(id, &name, control, sched);
        }
    }

    fn control(&mut self, id: HostId, name: &str, control: Control, sched: &mut Kernel) {
        let h = id.0 as usize;
        match self.hosts[h].state {
            HostState::On => {}
            HostState::Paused => return self.deferred_controls.push((id, name.into(), control)),
            HostState::Off | HostState::Booting | HostState::ShuttingDown => return,
        }
        let before = self.hosts[h].running_process(name);
        self.call_all(h, sched, |service, cx| {
            let Some(own) =
                service.process().filter(|process| process.name.eq_ignore_ascii_case(name))
            else {
                return;
            };
            match (control, own.runs) {
                (Control::Crash, true) => service.crash(cx),
                (Control::Restart, false) => service.restart(cx),
                _ => {}
            }
        });
        let after = self.hosts[h].running_process(name);
        if let Some(name) = before.xor(after) {
            self.events.emit(sched.now(), id, ServiceControlEvent { name, runs: after.is_some() });
        }
        match control {
            Control::Crash => self.with_program(h, name, sched, |program| program.crash()),
            Control::Restart => self.with_program(h, name, sched, |program| program.boot()),
        }
        self.rearm(h, sched);
    }
}
