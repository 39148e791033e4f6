//! The world's half of what is installed on hosts.

use super::happening::What;
use super::host::{Death, HostId, Life};
use super::kernel::Kernel;
use super::system::{SystemPart, SystemSpec};
use super::world::World;
use crate::net::TopologyError;
use winstorm_base::{ActorId, Scheduler, SimTime};
use winstorm_registry::{KeyPath, Registry};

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
    /// Shut down in order: programs end, hives are written.
    pub(super) fn system_stops(&mut self, h: usize, sched: &mut Kernel) {
        self.each_program(h, sched, |program| program.end(true));
        if let Some(system) = &mut self.hosts[h].system {
            system.hives.flush(sched.now());
        }
    }

    pub(super) fn system_gone(&mut self, h: usize, how: Death, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        system.waiting.list.clear();
        system.waiting.overdue.clear();
        system.hives.flush_at = SimTime::MAX;
        if let Some(loss) = how.loss() {
            self.streams.draw(&mut system.disk_chance, |chance| {
                system.hives.disk.lose(loss, sched.now(), chance)
            });
        }
        if how == Death::Wipe {
            system.hives.install_again(sched.now());
        }
        for &interface in &system.interfaces {
            self.net.set_interface_up(interface, false);
        }
        self.each_program(h, sched, |program| program.end(false));
    }

    /// What came due while the host stood still is done now.
    pub(super) fn system_resumed(&mut self, h: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        for number in std::mem::take(&mut system.waiting.overdue) {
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
}
