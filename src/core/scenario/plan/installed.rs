//! Services that plugins install on hosts and routers, as specified by a key of a scenario entry.

use super::facts::Facts;
use crate::world::world_plan::WorldPlan;
use winstorm_base::Shared;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HostId, World};

/// A service to be installed by a scenario.
pub struct InstalledService {
    /// A human-readable description of the service.
    pub description: String,
    /// Whether the service starts before all other services on the host, because those services
    /// depend on it.
    pub is_first: bool,
    /// Whether the service uses its host's processor and disk.
    pub is_server: bool,
    /// The name under which `service_crash` and `service_runs` know the service, if they do. It
    /// must match [`Service::process`](winstorm_sim::Service::process).
    pub process_name: Option<&'static str>,
    /// Typed metadata that the service declares about itself.
    pub facts: Facts,
    /// Installs the service on a host.
    pub install: Box<dyn Fn(&WorldPlan, HostId, &mut World, &mut Kernel) + Send + Sync>,
}

impl InstalledService {
    /// Creates a service with `is_server` and `is_first` set to `false`. The service starts after
    /// the services that the protocols set up.
    pub fn new(
        description: String,
        install: impl Fn(&WorldPlan, HostId, &mut World, &mut Kernel) + Send + Sync + 'static,
    ) -> InstalledService {
        InstalledService {
            description,
            is_first: false,
            is_server: false,
            process_name: None,
            facts: Facts::default(),
            install: Box::new(install),
        }
    }
}

/// A service together with the hosts on which it is installed.
#[derive(Clone, Debug)]
pub struct InstalledPlan {
    /// The hosts of one scenario entry, in order.
    pub hosts: Vec<HostId>,
    /// The service to install on each host.
    pub what: Shared<InstalledService>,
}
