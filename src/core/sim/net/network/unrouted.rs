//! Addresses outside the range of their subnet: self-assigned ones in 169.254/16 (RFC 3927,
//! Q220874), and those of a foreign network, which a rogue DHCP server leases.
//!
//! The interfaces on a subnet that have addresses of one such range form an IP network of their
//! own, which has no router. They reach other interfaces only by a broadcast to 255.255.255.255, as
//! DHCP does.
//!
//! In reality such an address is unique only on its link. Here it is unique in the whole network,
//! so that an address always identifies one interface.

use super::Network;
use crate::net::counters::DropCause;
use crate::net::packet::HopTarget;
use crate::net::topology::{Interface, InterfaceId, TopologyError};
use std::net::Ipv4Addr;
use std::num::NonZeroU8;
use winstorm_base::{Prefix, Scheduler};

/// The prefix length of 169.254/16.
const LINK_LOCAL_BITS: u8 = 16;

impl Interface {
    /// Returns the IP network of the interface if that is not the range of its subnet.
    #[inline]
    pub(super) fn unrouted_network(&self) -> Option<Prefix> {
        Prefix::new(Ipv4Addr::from_bits(self.address), self.unrouted_bits?.get())
    }
}

impl Network {
    /// Gives an interface an address without moving it. The address must belong to the interface's
    /// subnet, to 169.254/16, or to a network with the prefix length `bits` that overlaps no subnet.
    ///
    /// # Errors
    ///
    /// Fails if `address` is taken or belongs to none of these ranges.
    pub fn assign_address(
        &mut self,
        interface: InterfaceId,
        address: Ipv4Addr,
        bits: Option<u8>,
    ) -> Result<(), TopologyError> {
        let old = self.interfaces[interface.0 as usize];
        let unrouted = if self.prefix(old.subnet).contains(address) {
            None
        } else if address.is_link_local() {
            Prefix::new(address, LINK_LOCAL_BITS)
        } else {
            let network = bits.and_then(|bits| Prefix::new(address, bits));
            network.filter(|&network| !self.prefixes.overlaps(network))
        };
        let Some(network) = unrouted else {
            return self.move_interface(interface, old.subnet, address);
        };
        let unrouted_bits = NonZeroU8::new(network.bits());
        let new = Interface { address: address.to_bits(), unrouted_bits, attached: true, ..old };
        if self.interface_at(address).is_some_and(|holder| holder != interface) {
            return Err(TopologyError::AddressTaken(address));
        }
        self.detach(interface);
        self.unrouted.insert(new.address, interface.0);
        self.interfaces[interface.0 as usize] = new;
        Ok(())
    }

    /// Returns the IP network of an interface if that is not the range of its subnet.
    #[inline]
    pub fn unrouted_network(&self, interface: InterfaceId) -> Option<Prefix> {
        self.interfaces[interface.0 as usize].unrouted_network()
    }

    /// Returns `true` if `listener` takes a broadcast to `destination` as meant for its IP network.
    #[inline]
    pub(super) fn accepts_broadcast(&self, listener: Interface, destination: Ipv4Addr) -> bool {
        match listener.unrouted_network() {
            _ if destination.is_broadcast() => true,
            Some(network) => destination == network.broadcast(),
            // A router may have relayed the broadcast of another subnet.
            None => {
                self.prefix(listener.subnet).contains(destination)
                    || self.subnet_of(destination).is_some()
            }
        }
    }

    /// Sends the packet in slot `index` from the unrouted `network` on the subnet `here`.
    #[cold]
    pub(super) fn send_unrouted<S: Scheduler>(
        &mut self,
        index: u32,
        here: u32,
        network: Prefix,
        sched: &mut S,
    ) {
        let slot = self.packets.slot_mut(index);
        slot.subnet = here;
        let (from, to) = (slot.from, Ipv4Addr::from_bits(slot.destination));
        let holder = self.unrouted.get(&to.to_bits()).copied().filter(|_| network.contains(to));
        let holder = holder.filter(|&holder| self.interfaces[holder as usize].subnet.0 == here);
        if to.is_broadcast() {
            self.broadcast(index, here, HopTarget::Subnet, sched);
        } else if to == network.broadcast() {
            // Routers never forward this broadcast, just like one that they have relayed.
            self.broadcast(index, here, HopTarget::SubnetRelayed, sched);
        } else if let Some(holder) = holder {
            let medium = self.subnets[here as usize].medium;
            let medium = if holder == from.0 { super::LOOPBACK } else { medium };
            let actor = self.interfaces[holder as usize].host;
            self.transmit(medium, index, HopTarget::Interface, holder, actor, sched);
        } else if network.contains(to) {
            self.drop_packet(index, DropCause::NoHost);
        } else {
            self.drop_packet(index, DropCause::NoRoute);
        }
    }
}
