//! The Network Name resource. It registers its name through the NetBT of the addresses it depends
//! on, using the name servers of the current node (Q195462). A rejected registration fails the
//! resource (Q217199). In a failover cluster, the name also works without NetBIOS.

use super::{DllPhase, ResourceFailure, Topic, codes};
use crate::host::service::ClusterHost;
use crate::machines::config::ResourceKind;
use crate::machines::io::FailureCause;
use crate::machines::wire::ResourceId;
use winstorm_base::SimDuration;
use winstorm_sim::HostContext;
use winstorm_wire::name_notices::{VirtualNameRequest, VirtualNameStatus};
use winstorm_wire::{NetbiosName, Suffix};

/// `ERROR_RESOURCE_NOT_FOUND`: there is no NetBIOS-enabled address to register on (Q217057).
const NO_ADDRESS: ResourceFailure =
    ResourceFailure::with(codes::RESOURCE_NOT_FOUND, FailureCause::NameNotRegistered);
/// `ERROR_DUP_NAME`: another host has the name (event 1052 and related events).
const DUPLICATE_NAME: ResourceFailure =
    ResourceFailure::with(codes::DUPLICATE_NAME, FailureCause::NameNotRegistered);
/// The suffixes that a virtual server registers: workstation and server.
const SUFFIXES: [Suffix; 2] = [Suffix::WORKSTATION, Suffix::SERVER];
/// The time that a name without NetBIOS takes to come online. Published logs show 3 to 4 s for an
/// address and a name together.
const ONLINE_DELAY: SimDuration = SimDuration::from_millis(1500);

impl ClusterHost {
    /// Returns the NetBIOS names of a Network Name resource.
    pub(crate) fn names_of(&self, resource: ResourceId) -> Vec<NetbiosName> {
        match self.dll(resource).map(|dll| &dll.config.kind) {
            Some(ResourceKind::NetworkName { name, .. }) => SUFFIXES
                .into_iter()
                .filter_map(|suffix| NetbiosName::new_in(name, suffix, self.spec.code_page).ok())
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the IP address resources that `resource` depends on, directly or indirectly. Only
    /// addresses that have NetBIOS enabled and that this node currently holds are included.
    fn addresses_below(&self, resource: ResourceId) -> Vec<ResourceId> {
        let mut below = self.dependency_closure(resource);
        below.retain(|id| self.addresses.get(id).is_some_and(|address| address.has_names));
        below
    }

    pub(super) fn name_online(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        // This keeps the NetBIOS registration from causing a DNS update with the node's settings.
        self.update_host_record(resource, cx);
        if self.request_names(resource, true, cx) {
            return;
        }
        if self.spec.config.is_failover_cluster() {
            self.done_after(resource, ONLINE_DELAY, cx);
        } else {
            self.failed(resource, NO_ADDRESS, cx);
        }
    }

    pub(super) fn finish_name_online(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        if self.phase(resource) == DllPhase::Starting {
            self.finish_online(resource);
            self.update_host_record(resource, cx);
        }
    }

    /// Updates the registrations of the names that keep running while `address`, one of their
    /// alternatives, comes or goes.
    pub(super) fn names_follow_address(&mut self, address: ResourceId, cx: &mut HostContext<'_>) {
        if !self
            .service()
            .is_some_and(|service| service.is_replaceable(address, |other| self.has_address(other)))
        {
            return;
        }
        let group = self.dlls[usize::from(address.0)].config.group;
        for resource in Vec::from_iter(self.running_with(Topic::Group(group))) {
            let names = self.names_of(resource);
            if names.is_empty() || !self.dependency_closure(resource).contains(&address) {
                continue;
            }
            if self.phase(resource) != DllPhase::Stopping
                && self.addresses_below(resource).contains(&address)
            {
                for name in names {
                    cx.notify(VirtualNameRequest { number: address.0, name, wanted: true });
                }
            }
            self.update_host_record(resource, cx);
            if !self.has_address(address) {
                // The name may have been waiting only for that address.
                self.check_name(resource, cx);
            }
        }
    }

    pub(super) fn name_offline(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        self.drop_name(resource, cx);
        self.check_name(resource, cx);
    }

    /// Drops a Network Name resource's names immediately. A name release is sent only if the node
    /// still holds an address to send it from.
    pub(super) fn drop_name(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        self.request_names(resource, false, cx);
        self.update_host_record(resource, cx);
    }

    /// Asks the addresses that a Network Name resource depends on to register its names, or to
    /// release them if `wanted` is `false`.
    ///
    /// Returns `false` if the resource has no names or no addresses.
    fn request_names(&self, resource: ResourceId, wanted: bool, cx: &mut HostContext<'_>) -> bool {
        let names = self.names_of(resource);
        let addresses = self.addresses_below(resource);
        for address in &addresses {
            for &name in &names {
                cx.notify(VirtualNameRequest { number: address.0, name, wanted });
            }
        }
        !names.is_empty() && !addresses.is_empty()
    }

    /// Handles a state change of a name on a cluster address.
    pub(crate) fn on_name_state(
        &mut self,
        number: u16,
        name: NetbiosName,
        state: VirtualNameStatus,
        cx: &mut HostContext<'_>,
    ) {
        if !self.has_address(ResourceId(number)) {
            return;
        }
        match state {
            VirtualNameStatus::Released => self.names.remove(&(number, name)),
            state => self.names.insert((number, name), state),
        };
        let concerned: Vec<ResourceId> = self.running_with(Topic::Name(name)).collect();
        for resource in concerned {
            self.check_name(resource, cx);
        }
    }

    /// Checks whether a pending registration or release has completed, or a registered name has
    /// been lost.
    fn check_name(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let names = self.names_of(resource);
        let addresses = self.addresses_below(resource);
        let mut states: Vec<VirtualNameStatus> = Vec::new();
        for address in &addresses {
            states.extend(names.iter().filter_map(|&name| self.names.get(&(address.0, name))));
        }
        let conflict = states.contains(&VirtualNameStatus::Refused);
        let registered = states.iter().filter(|state| **state == VirtualNameStatus::Held).count();
        match self.phase(resource) {
            DllPhase::Starting if conflict => self.failed(resource, DUPLICATE_NAME, cx),
            DllPhase::Starting if registered == names.len() * addresses.len() => {
                self.finish_name_online(resource, cx);
            }
            DllPhase::Running if conflict => self.report_health(resource, false),
            DllPhase::Stopping if states.is_empty() => self.finish_offline(resource, cx),
            _ => {}
        }
    }
}
