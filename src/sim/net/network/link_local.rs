//! Self-assigned addresses in 169.254/16 (RFC 3927, Q220874).
//!
//! The interfaces on a subnet that have such an address form an IP network of their own, which has
//! no router. They reach other interfaces only by a broadcast to 255.255.255.255, as DHCP does.
//!
//! A real self-assigned address is unique only on its link. Here it is unique in the whole network,
//! so that an address always identifies one interface.

use super::Network;
use crate::net::counters::DropCause;
use crate::net::packet::HopTarget;
use crate::net::topology::{Interface, InterfaceId, TopologyError};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, Scheduler};

fn link_local_prefix() -> Prefix {
    Prefix::new(Ipv4Addr::new(169, 254, 0, 0), 16).expect("169.254/16 is a valid prefix")
}

impl Network {
    /// Gives an interface an address without moving it. The address must belong to the interface's
    /// subnet or to 169.254/16.
    ///
    /// # Errors
    ///
    /// Fails if `address` is taken or belongs to neither range.
    pub fn assign_address(
        &mut self,
        interface: InterfaceId,
        address: Ipv4Addr,
    ) -> Result<(), TopologyError> {
        let old = self.interfaces[interface.0 as usize];
        let new = Interface { address: address.to_bits(), attached: true, ..old };
        if !self.is_self_assigned(new) {
            return self.move_interface(interface, old.subnet, address);
        }
        if self.interface_at(address).is_some_and(|holder| holder != interface) {
            return Err(TopologyError::AddressTaken(address));
        }
        self.detach(interface);
        self.link_local.insert(new.address, interface.0);
        self.interfaces[interface.0 as usize] = new;
        Ok(())
    }

    /// Returns the IP network of an interface: 169.254/16 if its address is self-assigned, and
    /// otherwise the address range of its subnet.
    pub fn network_of(&self, interface: InterfaceId) -> Prefix {
        let interface = self.interfaces[interface.0 as usize];
        match self.is_self_assigned(interface) {
            true => link_local_prefix(),
            false => self.prefix(interface.subnet),
        }
    }

    /// Returns `true` if the address of `interface` is in 169.254/16 although its subnet is not.
    #[inline]
    pub(super) fn is_self_assigned(&self, interface: Interface) -> bool {
        let address = Ipv4Addr::from_bits(interface.address);
        address.is_link_local() && !self.prefix(interface.subnet).contains(address)
    }

    /// Sends the packet in slot `index` from a self-assigned address on the subnet `here`.
    #[cold]
    pub(super) fn send_link_local<S: Scheduler>(&mut self, index: u32, here: u32, sched: &mut S) {
        let slot = self.packets.slot_mut(index);
        slot.subnet = here;
        let (from, to) = (slot.from, Ipv4Addr::from_bits(slot.destination));
        let holder = self.link_local.get(&to.to_bits()).copied();
        let holder = holder.filter(|&it| self.interfaces[it as usize].subnet.0 == here);
        if to.is_broadcast() {
            self.broadcast(index, here, HopTarget::Subnet, sched);
        } else if to == link_local_prefix().broadcast() {
            // Routers never forward this broadcast, just like one that they have relayed.
            self.broadcast(index, here, HopTarget::SubnetRelayed, sched);
        } else if let Some(holder) = holder {
            let medium = self.subnets[here as usize].medium;
            let medium = if holder == from.0 { super::LOOPBACK } else { medium };
            let actor = self.interfaces[holder as usize].host;
            self.transmit(medium, index, HopTarget::Interface, holder, actor, sched);
        } else if to.is_link_local() {
            self.drop_packet(index, DropCause::NoHost);
        } else {
            self.drop_packet(index, DropCause::NoRoute);
        }
    }
}
