//! Services of hosts and routers that protocols bring: what a key of an entry comes to.

use super::facts::Facts;
use super::types::HostRef;
use super::world_plan::WorldPlan;
use winstorm_sim::World;
use winstorm_sim::kernel::Kernel;

/// A service as a scenario installs it.
pub struct Installed {
    /// What it is, in words.
    pub says: String,
    /// Whether it starts before all others, because they need what it brings.
    pub is_first: bool,
    /// Whether it works on its host's processor and disk.
    pub is_server: bool,
    /// What it tells of itself.
    pub facts: Facts,
    /// Installs it on a host.
    pub install: Box<dyn Fn(&WorldPlan, HostRef, &mut World, &mut Kernel) + Send + Sync>,
}

impl Installed {
    /// A service that starts behind those that protocols set up.
    pub fn new(
        says: String,
        install: impl Fn(&WorldPlan, HostRef, &mut World, &mut Kernel) + Send + Sync + 'static,
    ) -> Installed {
        Installed {
            says,
            is_first: false,
            is_server: false,
            facts: Facts::default(),
            install: Box::new(install),
        }
    }
}

/// Which hosts have it.
#[derive(Debug)]
pub struct InstalledPlan {
    /// Those of one entry, in order.
    pub hosts: Vec<HostRef>,
    /// What they have.
    pub what: Installed,
}
