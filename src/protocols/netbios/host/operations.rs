//! The operations that programs, users and administrators perform on a simulated host's NetBT and
//! WINS, and accessors for observers.

use super::nbt_events::NbtProtocolEvent;
use super::service::{AddressSlot, NetbiosNameService};
use super::store::SimulatedStore;
use super::wins::WinsPart;
use super::wins_events::{DatabaseEdited, DatabaseFingerprint};
use crate::machines::nameserver::{NbtInstall, WinsInstall, wins_keys};
use crate::machines::nbt::{NameUse, NbtClient, NbtInput, Role};
use crate::machines::wins::{NameTable, OperatorAction, WinsInput, WinsServer};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime};
use winstorm_registry::Registry;
use winstorm_registry::services::wins::WinsSettings;
use winstorm_scenario::host_at;
use winstorm_scenario::observation::serving::endpoint;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HardwareSpec, Host, HostContext, HostId, HostState, Service, World};
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::name_notices::PrimaryController;
use winstorm_wire::name_service::PORT;
use winstorm_wire::{ScopeId, Suffix};

/// Installs NetBT, WINS or both on a host. `path` is the prefix of the host's RNG stream names.
pub fn install_names(
    world: &mut World,
    id: HostId,
    path: &str,
    netbt: Option<NbtInstall>,
    wins: Option<(WinsInstall, HardwareSpec)>,
    sched: &mut Kernel,
) {
    let wins = wins.map(|(install, hardware)| {
        world.add_hardware(id, hardware, path, sched);
        WinsPart::new(install, path)
    });
    let install = netbt.map(Box::new);
    world.add_service(id, Box::new(NetbiosNameService { install, wins, ..Default::default() }));
}

/// Installs a cluster's WINS server on a node, where it starts as a resource. Must be called before
/// the first boot.
pub fn install_clustered_wins(
    world: &mut World,
    id: HostId,
    path: &str,
    (install, hardware): (WinsInstall, HardwareSpec),
    sched: &mut Kernel,
) {
    world.add_hardware(id, hardware, path, sched);
    world.with(id, sched, |names: &mut NetbiosNameService, cx| {
        names.wins = Some(WinsPart::new(WinsInstall { clustered: true, ..install }, path));
        names.set_up(cx);
    });
}

/// Gives read access to the NetBIOS name services that run on a [`Host`].
pub trait NetbiosHostExt {
    /// Returns the host's NetBT client if it is running.
    fn nbt(&self) -> Option<&NbtClient>;

    /// Returns the host's current NetBIOS scope.
    fn netbios_scope(&self) -> ScopeId;

    /// Returns whether the host is the primary controller of its domain, or was when it last ran.
    fn is_primary_controller(&self) -> bool;

    /// Returns the host's WINS server if it is running.
    fn wins(&self) -> Option<&WinsServer>;

    /// Returns the fingerprint of the database of the host's WINS server if it is running.
    fn wins_fingerprint(&self) -> Option<DatabaseFingerprint>;

    /// Returns the records of the host's stopped WINS server, unless only a file has them.
    fn stopped_wins_names(&self) -> Option<&NameTable>;
}

impl NetbiosHostExt for Host {
    fn nbt(&self) -> Option<&NbtClient> {
        self.service::<NetbiosNameService>()?.netbt()
    }

    fn netbios_scope(&self) -> ScopeId {
        self.nbt().map(|nbt| nbt.config().scope.clone()).unwrap_or_default()
    }

    fn is_primary_controller(&self) -> bool {
        let install = self.service::<NetbiosNameService>().and_then(|names| names.install.as_ref());
        install.is_some_and(|install| install.identity.role == Role::PrimaryController)
    }

    fn wins(&self) -> Option<&WinsServer> {
        self.service::<NetbiosNameService>()?.wins()
    }

    fn stopped_wins_names(&self) -> Option<&NameTable> {
        let service = self.service::<NetbiosNameService>().filter(|own| own.wins().is_none())?;
        match &service.wins.as_ref()?.store {
            SimulatedStore::Table(store) => Some(store.closed_table()),
            SimulatedStore::File(_) => None,
        }
    }

    fn wins_fingerprint(&self) -> Option<DatabaseFingerprint> {
        let service = self.service::<NetbiosNameService>()?;
        service.wins().and(service.wins.as_ref()).map(|part| part.fingerprint.current())
    }
}

/// Operates the NetBIOS name services of the hosts in a [`World`], as a program or user would.
///
/// An operation has no effect on the services of a host that is not running.
pub trait NetbiosWorldExt {
    /// Passes an input from a program, service or user to a host's NetBT client.
    fn send_netbt_input(&mut self, id: HostId, input: NbtInput<'_>, sched: &mut Kernel);

    /// Sets a host's WINS servers manually. If `servers` is empty, the servers from the lease
    /// apply.
    fn set_wins_servers(&mut self, id: HostId, servers: &Arc<[Ipv4Addr]>, sched: &mut Kernel);

    /// Switches NetBIOS over TCP/IP off permanently.
    fn switch_netbios_off(&mut self, id: HostId, sched: &mut Kernel);

    /// Makes a domain controller the primary or a backup, and claims or releases the `<1B>` name
    /// accordingly.
    fn set_primary_controller(&mut self, id: HostId, primary: bool, sched: &mut Kernel);

    /// Performs an administrator's action on a WINS server. The server ignores it if the service is
    /// not running.
    fn operate(&mut self, id: HostId, action: OperatorAction, sched: &mut Kernel);

    /// Stops the WINS service if it is running. The host stays on.
    fn stop_service(&mut self, id: HostId, sched: &mut Kernel);

    /// Starts the WINS service unless it is already running.
    fn start_service(&mut self, id: HostId, sched: &mut Kernel);
}

impl NetbiosWorldExt for World {
    fn send_netbt_input(&mut self, id: HostId, input: NbtInput<'_>, sched: &mut Kernel) {
        with_names(self, id, sched, |names, cx| match input {
            // A host without an address has no NetBT, so every lookup fails.
            NbtInput::Resolve { request, .. } if names.netbt().is_none() => {
                let started = cx.time();
                let addresses = (0, 0);
                let way = LookupOutcome::DnsNotAsked;
                cx.emit_event(NbtProtocolEvent::Resolved { request, started, addresses, way });
            }
            input => names.handle_netbt(AddressSlot::Own, input, cx),
        });
    }

    fn set_wins_servers(&mut self, id: HostId, servers: &Arc<[Ipv4Addr]>, sched: &mut Kernel) {
        with_names(self, id, sched, |names, cx| {
            let Some(install) = &mut names.install else { return };
            install.servers = servers.clone();
            install.plain_servers = servers.clone();
            if install.config.declines_leased_servers {
                Arc::make_mut(&mut install.config).declines_leased_servers = false;
            }
            if install.plain_config.node_type.is_none() && !install.config.keeps_node_type {
                // The node type was H or B only by default, so derive it again from the new
                // servers.
                Arc::make_mut(&mut install.config).node_type = None;
                let config = install.config.clone();
                names.handle_netbt(AddressSlot::Own, NbtInput::Configure { config }, cx);
            }
            names.apply_settings(cx);
        });
    }

    fn switch_netbios_off(&mut self, id: HostId, sched: &mut Kernel) {
        with_names(self, id, sched, |names, cx| {
            names.switch.manually = true;
            names.follow_switch(cx);
        });
    }

    fn set_primary_controller(&mut self, id: HostId, primary: bool, sched: &mut Kernel) {
        with_names(self, id, sched, |names, cx| {
            let Some(install) = &mut names.install else { return };
            let name = install.identity.domain.with_suffix(Suffix::DOMAIN_MASTER);
            let role = if primary { Role::PrimaryController } else { Role::BackupController };
            let input = if primary {
                NbtInput::AddName { name, kind: NameUse::Unique }
            } else {
                NbtInput::RemoveName { name }
            };
            if std::mem::replace(&mut install.identity.role, role) != role {
                if let Some(state) = &mut names.carried {
                    state.set_name(name, primary);
                }
                names.handle_netbt(AddressSlot::Own, input, cx);
                cx.notify(PrimaryController(primary));
            }
        });
    }

    fn operate(&mut self, id: HostId, action: OperatorAction, sched: &mut Kernel) {
        // Partners are configuration. They are stored in the registry, so that they outlive the
        // service and a cluster's checkpoints carry them to the other nodes.
        if let OperatorAction::SetPartners(partners) = &action {
            let settings = self.with(id, sched, |names: &mut NetbiosNameService, _| {
                let config = &mut names.wins.as_mut()?.install.config;
                config.partners.clone_from(partners);
                Some(wins_keys::settings_of(config))
            });
            if let Some(now) = settings.flatten() {
                let change = |registry: &mut Registry| {
                    let mut settings = WinsSettings::read(registry).settings;
                    settings.pull_from = now.pull_from;
                    settings.push_to = now.push_to;
                    // If the registry is full, it keeps the old partners.
                    let _ = settings.write(registry);
                };
                self.edit_registry(id, change, sched);
            }
        }
        let is_routine = matches!(
            action,
            OperatorAction::PullNow { .. }
                | OperatorAction::PushNow { .. }
                | OperatorAction::Scavenge { .. }
        );
        if !is_routine {
            with_names(self, id, sched, |_, cx| cx.emit_event(DatabaseEdited));
        }
        with_names(self, id, sched, |names, cx| names.handle_wins(WinsInput::Operator(action), cx));
    }

    fn stop_service(&mut self, id: HostId, sched: &mut Kernel) {
        with_names(self, id, sched, NetbiosNameService::stop_wins);
    }

    fn start_service(&mut self, id: HostId, sched: &mut Kernel) {
        with_names(self, id, sched, NetbiosNameService::start_wins);
    }
}

/// Runs `act` on the name service of a host, if the host is running.
fn with_names(
    world: &mut World,
    id: HostId,
    sched: &mut Kernel,
    act: impl FnOnce(&mut NetbiosNameService, &mut HostContext<'_>),
) {
    if world.host(id).state() == HostState::On {
        world.with(id, sched, act);
    }
}

/// Returns whether `client` can currently reach `address` from any of its adapters.
pub(crate) fn connects(client: HostId, address: Ipv4Addr, now: SimTime, world: &World) -> bool {
    world.net.interface_at(address).is_some_and(|there| {
        world.adapters(client).any(|(from, ..)| world.net.can_deliver(from, there, now))
    })
}

/// Returns `true` if WINS runs at `address`, and no fault stops all its packets from or to `client`.
pub(crate) fn could_answer(address: Ipv4Addr, client: HostId, now: SimTime, world: &World) -> bool {
    let Some(interface) = world.net.interface_at(address) else { return false };
    let Some(server) = host_at(address, world) else { return false };
    let (subnet, ..) = world.net.interface(interface);
    let here = endpoint(client, world);
    let there = (subnet, ActorId(server.0));
    world.host(server).wins().is_some()
        && world.host(server).is_running()
        && connects(client, address, now, world)
        && !world.net.is_severed_on(Some(PORT), here, there, now)
}
