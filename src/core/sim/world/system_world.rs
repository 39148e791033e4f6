//! The `World` methods that manage a host's installed system.

use super::event::HostEventKind;
use super::hardware::LocalDisk;
use super::system::{SystemPart, SystemSpec};
use crate::host_state::{HostId, StopKind};
use crate::kernel::Kernel;
use crate::net::TopologyError;
use crate::world::World;
use winstorm_base::{ActorId, Scheduler, SimTime};
use winstorm_registry::{KeyPath, Registry};

/// Installation and registry access.
impl World {
    /// Gives a host additional adapters, a registry, a system disk and programs. Call this once,
    /// before the first boot.
    ///
    /// # Errors
    ///
    /// Fails if an adapter's address is taken or does not belong to its subnet.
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
        let host = &mut self.hosts[id.0 as usize];
        let new_disk = || LocalDisk::new(spec.disk, &format!("host/{name}/system-disk"));
        let disk = host.local_disk.get_or_insert_with(new_disk).disk.clone();
        host.system = Some(Box::new(SystemPart::new(spec, interfaces, disk, name)));
        self.call_all(id.0 as usize, sched, |service, cx| service.set_up(cx));
        Ok(())
    }

    /// Applies `edit` to a host's registry and notifies its services. Does nothing if the host is
    /// not running or has no registry.
    pub fn edit_registry(
        &mut self,
        id: HostId,
        edit: impl FnOnce(&mut Registry),
        sched: &mut Kernel,
    ) {
        let h = id.0 as usize;
        if self.hosts[h].is_running()
            && let Some(system) = &mut self.hosts[h].system
        {
            edit(&mut system.hives.registry);
            self.registry_changed(h, None, sched);
            self.rearm(h, sched);
        }
    }

    /// Schedules a flush of dirty hives and notifies the services. `key` is the modified key, if
    /// known.
    pub(crate) fn registry_changed(&mut self, h: usize, key: Option<&KeyPath>, sched: &mut Kernel) {
        self.record_registry_change(h, sched);
        self.call_all(h, sched, |service, cx| service.registry_changed(key, cx));
    }

    /// Schedules a flush of dirty hives and emits a registry event.
    pub(crate) fn record_registry_change(&mut self, h: usize, sched: &mut Kernel) {
        if let Some(system) = &mut self.hosts[h].system {
            system.hives.changed(sched.now());
            self.emit(h, HostEventKind::Registry, sched);
        }
    }
}

/// Host lifecycle.
impl World {
    /// Terminates the programs and flushes the hives during a graceful shutdown.
    pub(crate) fn shut_down_system(&mut self, h: usize, sched: &mut Kernel) {
        self.each_program(h, sched, |program| program.end(true));
        if let Some(system) = &mut self.hosts[h].system {
            system.hives.flush(sched.now());
        }
    }

    pub(crate) fn power_off_system(&mut self, h: usize, how: StopKind, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        system.waiting.list.clear();
        system.waiting.overdue.clear();
        system.hives.flush_at = SimTime::MAX;
        if how == StopKind::Wipe {
            system.hives.reinstall(sched.now());
        }
        for &interface in &system.interfaces {
            self.net.set_interface_up(interface, false);
        }
        self.each_program(h, sched, |program| program.end(false));
    }

    /// Runs the program steps that became due while the host was paused.
    pub(crate) fn system_resumed(&mut self, h: usize, sched: &mut Kernel) {
        let Some(system) = &mut self.hosts[h].system else { return };
        for number in std::mem::take(&mut system.waiting.overdue) {
            self.on_waiting(h, number, sched);
        }
    }

    /// Writes the dirty hives of host `h` if their lazy flush is due.
    pub(crate) fn flush_hives_if_due(&mut self, h: usize, sched: &mut Kernel) {
        if let Some(system) = &mut self.hosts[h].system
            && system.hives.flush_at <= sched.now()
        {
            system.hives.flush(sched.now());
        }
    }
}
