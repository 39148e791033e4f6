//! The IP Address resource (Q168567). It probes for its address with ARP, which also announces the
//! address, and then takes it.
//!
//! An answer to the probe is a conflict (error 5057). As on Windows, each address with NetBIOS gets
//! its own NetBT instance.

use super::{DllBehavior, DllPhase, HeldAddress, ResourceFailure, codes};
use crate::host::service::ClusterHost;
use crate::machines::config::ResourceKind;
use crate::machines::io::FailureCause;
use crate::machines::wire::{GroupId, NetworkId, ResourceId};
use std::net::Ipv4Addr;
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostContext, HostNotice};

/// `ERROR_CLUSTER_IPADDR_IN_USE`: another host has the address.
const ADDRESS_IN_USE: ResourceFailure = ResourceFailure::number(codes::ADDRESS_IN_USE);
/// `ERROR_CLUSTER_INVALID_NETWORK` (event 1048): the node has no adapter with its configured
/// address on the resource's network.
const NO_NETWORK: ResourceFailure =
    ResourceFailure::with(codes::INVALID_NETWORK, FailureCause::AdapterParameter);
/// The `ERROR_CLUSTER_NETINTERFACE_NOT_FOUND` failure (event 1045): the address's interface cannot
/// be created because the adapter's link is down.
const NO_LINK: ResourceFailure = ResourceFailure::with(5047, FailureCause::TcpIpInterface);
/// The maximum number of NetBIOS-enabled addresses on a node (Q248605).
const NETBIOS_MAX: usize = 64;
/// `ERROR_NETBIOS_LIMIT`: the error that accompanies event 1044 (Q232910).
const NETBIOS_LIMIT: ResourceFailure =
    ResourceFailure::with(codes::NO_SYSTEM_RESOURCES, FailureCause::NetbiosInterface);

impl ClusterHost {
    /// Returns `true` if this node currently holds the address of `resource`.
    pub fn has_address(&self, resource: ResourceId) -> bool {
        self.addresses.contains_key(&resource)
    }

    /// Returns the addresses of `group` that this node has taken for resources that pass `matters`, each with
    /// its interface.
    pub(crate) fn addresses_of(
        &self,
        group: GroupId,
        matters: impl Fn(ResourceId) -> bool,
    ) -> impl Iterator<Item = (Ipv4Addr, InterfaceId)> {
        let resources = self.service().into_iter().flat_map(move |own| own.resources_of(group));
        resources.filter_map(move |id| {
            let interface = self.addresses.get(&id).filter(|_| matters(id))?.interface;
            match self.config_at_start(id)?.kind {
                ResourceKind::IpAddress { address, .. } => Some((address, interface)),
                _ => None,
            }
        })
    }

    /// Returns the group whose `address` this node has taken, if any.
    pub(crate) fn group_with_address(&self, address: Ipv4Addr) -> Option<GroupId> {
        let mut taken = self.addresses.keys().filter_map(|&id| self.config_at_start(id));
        let found = taken.find(|config| {
            matches!(config.kind, ResourceKind::IpAddress { address: own, .. } if own == address)
        });
        found.map(|config| config.group)
    }

    /// Assigns the address of an IP Address resource to this node once the ARP probes have
    /// finished. The resource comes online if this succeeds, and fails otherwise.
    pub(super) fn take_address(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        match self.try_address(resource, cx) {
            Ok(()) => {
                self.finish_online(resource);
                self.names_follow_address(resource, cx);
            }
            Err(why) => self.failed(resource, why, cx),
        }
    }

    fn try_address(
        &mut self,
        resource: ResourceId,
        cx: &mut HostContext<'_>,
    ) -> Result<(), ResourceFailure> {
        let dll = self.dll(resource).ok_or(NO_NETWORK)?;
        let (&ResourceKind::IpAddress { address, network, netbios }, &DllBehavior::Address(before)) =
            (&dll.config.kind, &dll.code)
        else {
            return Err(NO_NETWORK);
        };
        let (card, known_as) = self.card(network).ok_or(NO_NETWORK)?;
        let (_, _, adapter_address) = cx.adapter_of(card);
        if adapter_address != known_as {
            // The cluster treats an adapter with a different address as being on a new network
            // (Q230356, Q267548).
            return Err(NO_NETWORK);
        }
        if self.spec.config.profile.detects_link_failure && !cx.is_up(card) {
            // Versions that detect link failures add no address to a dead adapter (Q257925).
            return Err(NO_LINK);
        }
        if self.failed_interfaces.contains(&network) {
            return Err(NO_LINK);
        }
        if netbios && self.addresses.values().filter(|held| held.has_names).count() >= NETBIOS_MAX {
            return Err(NETBIOS_LIMIT);
        }
        let taken = cx.take_address(card, address, before);
        let interface = taken.ok_or(ADDRESS_IN_USE)?;
        self.dlls[usize::from(resource.0)].code = DllBehavior::Address(Some(interface));
        self.addresses.insert(resource, HeldAddress { interface, has_names: netbios });
        cx.notify(HostNotice::AddressUp { number: resource.0, interface, has_names: netbios });
        Ok(())
    }

    /// Releases the address immediately, without releasing the names still registered on it.
    pub(super) fn drop_address(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        if let Some(HeldAddress { interface, .. }) = self.addresses.remove(&resource) {
            self.names.retain(|(number, _), _| *number != resource.0);
            cx.notify(HostNotice::AddressDown { number: resource.0, interface });
            self.names_follow_address(resource, cx);
        }
    }

    /// Records the service's verdict on this node's interface on `network`, and fails the addresses on a
    /// failed one.
    pub(crate) fn set_interface_state(
        &mut self,
        network: NetworkId,
        is_failed: bool,
        cx: &mut HostContext<'_>,
    ) {
        if !is_failed {
            self.failed_interfaces.remove(&network);
            return;
        }
        self.failed_interfaces.insert(network);
        for resource in Vec::from_iter(self.addresses.keys().copied()) {
            if self.is_address_on(resource, network) {
                self.failed(resource, NO_LINK, cx);
            }
        }
    }

    fn is_address_on(&self, resource: ResourceId, network: NetworkId) -> bool {
        let kind = self.dll(resource).map(|dll| &dll.config.kind);
        matches!(kind, Some(ResourceKind::IpAddress { network: on, .. }) if *on == network)
    }

    /// Propagates the failure or repair of an adapter to the cluster addresses on that adapter.
    ///
    /// In versions that detect link failures (Q257925), the IP Address resources also report the
    /// change in health.
    pub(crate) fn addresses_follow_adapter(
        &mut self,
        network: NetworkId,
        works: bool,
        cx: &mut HostContext<'_>,
    ) {
        let detects_failure = self.spec.config.profile.detects_link_failure;
        for (resource, HeldAddress { interface, .. }) in self.addresses.clone() {
            let is_there = self.is_address_on(resource, network);
            if is_there {
                cx.set_adapter_up(interface, works);
            }
            if is_there && detects_failure && self.phase(resource) == DllPhase::Running {
                self.report_health(resource, works);
            }
        }
    }
}
