//! Images of a host's local disk, and the restoration of a host from an image.
//!
//! An image is crash-consistent, like the snapshot of a virtual machine's disks: it has everything
//! that the host had written, but nothing that the host held only in memory. Shared disks are not
//! part of an image.

use super::event::DiskRestored;
use crate::disk::{Disk, DiskSnapshot};
use crate::host_state::{HostId, HostState};
use crate::kernel::Kernel;
use crate::world::World;
use std::any::Any;
use std::sync::Arc;
use winstorm_base::{Scheduler, SimTime, SortedMap};

/// The contents of one host's local disk.
struct HostImage {
    disk: Option<DiskSnapshot>,
    /// The names of the registry hives on the disk.
    hives: Vec<String>,
    /// The result of [`Service::save_image`](crate::Service::save_image) for each service.
    services: Vec<Option<Box<dyn Any + Send + Sync>>>,
}

/// The images of a run, by host and time.
#[derive(Clone, Default)]
struct Images(SortedMap<(HostId, SimTime), Arc<HostImage>>);

impl World {
    /// Takes an image of the local disk of a host, in any power state. This takes no simulated
    /// time and does not affect the host.
    pub fn take_image(&mut self, id: HostId, sched: &Kernel) {
        let host = self.host(id);
        let image = HostImage {
            disk: host.disk().map(Disk::snapshot),
            hives: host.system().map_or(Vec::new(), |system| system.hives.names.clone()),
            services: host.services().map(|service| service.save_image()).collect(),
        };
        self.shared_mut::<Images>().0.insert((id, sched.now()), Arc::new(image));
    }

    /// Returns `true` if [`World::take_image`] was called for the host at the time `taken`.
    pub fn has_image(&self, id: HostId, taken: SimTime) -> bool {
        self.shared::<Images>().is_some_and(|images| images.0.contains_key(&(id, taken)))
    }

    /// Returns the local disk of a host to the image from the time `taken`, and emits
    /// [`DiskRestored`]. Does nothing if there is no such image.
    ///
    /// # Panics
    ///
    /// Panics unless the host is off.
    pub fn restore_image(&mut self, id: HostId, taken: SimTime, sched: &Kernel) {
        assert_eq!(self.host(id).state, HostState::Off, "a running host cannot be restored");
        let Some(image) = self.shared_mut::<Images>().0.get(&(id, taken)).cloned() else { return };
        let host = &mut self.hosts[id.0 as usize];
        if let Some((disk, files)) = host.disk().zip(image.disk.as_ref()) {
            disk.restore(files);
        }
        if let Some(system) = &mut host.system {
            system.hives.names.clone_from(&image.hives);
        }
        for (slot, saved) in host.services.iter_mut().zip(&image.services) {
            if let Some((service, saved)) = slot.service.as_mut().zip(saved.as_deref()) {
                service.restore_image(saved);
            }
        }
        self.events.emit(sched.now(), id, DiskRestored { taken });
    }
}
