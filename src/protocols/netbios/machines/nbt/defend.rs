//! Defends local names: refuses claims by other hosts, answers queries and obeys demands (MS-NBTE
//! 3.1.5.1, RFC 1002 5.1.1.5, Q120752).
//!
//! | local name | claim by another host | broadcast query | unicast query |
//! |---|---|---|---|
//! | registered, unique | refused | positive | positive |
//! | registered, group | unique claims refused | positive | positive |
//! | in conflict | ignored | ignored | negative |
//! | being claimed or released, or unknown | ignored | ignored | negative |
//! | registered, begins with `*` | ignored | positive | positive |

use super::client::NbtClient;
use super::injected_bugs::NbtInjectedBug;
use super::name_table::{LocalName, NamePhase};
use super::types::{NameState, NbtOut};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_wire::NetbiosName;
use winstorm_wire::UDP_PAYLOAD_MAX;
use winstorm_wire::name_service::compose::Responder;
use winstorm_wire::name_service::{
    NameFlags, NamePacket, NbEntry, NbFlags, NodeStatistics, NodeStatusName, Opcode, Question,
    Rcode, TYPE_NB, TYPE_NBSTAT, compose,
};

/// The event log ID for a demand from another host to release a name (Q120752).
const EVENT_DEMAND: u16 = 4320;

impl NbtClient {
    /// Handles a name service request from another host.
    pub(super) fn receive_request(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: SocketAddrV4,
        broadcast: bool,
        out: &mut NbtOut,
    ) {
        let Some(question) = &packet.question else { return };
        match packet.flags.opcode() {
            Opcode::Query if question.rr_type == TYPE_NBSTAT => {
                self.answer_node_status(packet.id, name, from, out);
            }
            Opcode::Query if question.rr_type == TYPE_NB => {
                self.answer_query(packet, question, from, broadcast, out);
            }
            Opcode::Registration | Opcode::MultihomedRegistration => {
                self.defend(packet, name, from, out);
            }
            Opcode::Release => {
                // A group release, or a broadcast release for another address, only withdraws the
                // sender's own claim.
                let is_of_another = claimed_entry(packet).is_some_and(|entry| {
                    entry.flags.is_group() || broadcast && !self.has_address(entry.address)
                });
                if let Some(index) = self.held_for(name, from)
                    && !is_of_another
                    && !self.names[index].is_group()
                {
                    self.obey_demand(index, *from.ip(), out);
                }
            }
            _ => {}
        }
    }

    /// Returns the index of `name` in the local name table, if this host holds the name on the
    /// adapter nearest to the sender `from`.
    fn held_for(&self, name: &NetbiosName, from: SocketAddrV4) -> Option<usize> {
        self.find_on(name, self.adapter_near(*from.ip()))
            .filter(|&index| self.names[index].is_held())
    }

    /// Answers a query from the local name table. A unicast query is always answered, because it
    /// may be a challenge from a server or a neighbour.
    fn answer_query(
        &mut self,
        packet: &NamePacket<'_>,
        question: &Question,
        from: SocketAddrV4,
        broadcast: bool,
        out: &mut NbtOut,
    ) {
        let asked = (packet.id, packet.flags);
        let name = &question.name;
        if let Some(index) = self.held_for(name, from) {
            let flags = self.flags_of(index);
            let entry = |&address: &Ipv4Addr| NbEntry { flags, address };
            let (first, more) = self.addresses_of(index);
            let ttl = self.config.profile.name_ttl;
            let entries = Vec::from_iter([&first].into_iter().chain(more).map(entry));
            self.reply(from, out, |buffer| {
                compose::query_answer(question, asked, Responder::EndNode, ttl, &entries, buffer);
            });
        } else if !broadcast {
            let (id, request) = asked;
            let scope = &question.scope;
            self.reply(from, out, |buffer| {
                let who = Responder::EndNode;
                let code = Rcode::NameError;
                compose::negative_query_response(id, who, code, name, scope, request, buffer);
            });
        }
    }

    /// Refuses another host's claim to a name held here.
    fn defend(
        &self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: SocketAddrV4,
        out: &mut NbtOut,
    ) {
        let Some(claimed) = claimed_entry(packet) else { return };
        let Some(index) = self.held_for(name, from) else { return };
        if self.config.profile.injected_bugs.contains(&NbtInjectedBug::NoDefence) {
            return;
        }
        let both_groups = claimed.flags.is_group() && self.names[index].is_group();
        if both_groups || name.as_bytes()[0] == b'*' || self.has_address(claimed.address) {
            return;
        }
        let entry = NbEntry { flags: self.flags_of(index), address: self.addresses_of(index).0 };
        let id = packet.id;
        let scope = &self.config.scope;
        self.reply(from, out, |buffer| {
            compose::registration_response(id, Rcode::Active, name, scope, 0, entry, buffer);
        });
    }

    /// Handles an unsolicited registration response as a name conflict demand (RFC 1002 4.2.8).
    /// Returns `false` if the packet is not a conflict demand or is not about a local name.
    pub(super) fn receive_demand(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        out: &mut NbtOut,
    ) -> bool {
        let flags = packet.flags;
        if flags.opcode() != Opcode::Registration || flags.rcode() != Rcode::Conflict {
            return false;
        }
        let Some(index) = self.find(name) else { return false };
        self.obey_demand(index, from, out);
        true
    }

    fn obey_demand(&mut self, index: usize, from: Ipv4Addr, out: &mut NbtOut) {
        let foreign = !self.server_list().contains(&from);
        if !self.names[index].is_held() || (foreign && self.config.profile.ignores_foreign_demands)
        {
            return;
        }
        self.lose_name(index, EVENT_DEMAND, from, out);
    }

    /// Answers a node status request with the table of local names (RFC 1002 4.2.18), or with as
    /// many of them as fit into one frame.
    fn answer_node_status(
        &self,
        id: u16,
        name: &NetbiosName,
        from: SocketAddrV4,
        out: &mut NbtOut,
    ) {
        if *name != NetbiosName::ANY && self.find(name).is_none() {
            return;
        }
        let scope = &self.config.scope;
        let statistics = NodeStatistics::new(self.unit_id());
        let write = |names: &[NodeStatusName], buffer: &mut Vec<u8>| {
            compose::node_status_response(id, name, scope, names, &statistics, buffer);
            buffer.resize(buffer.len() + usize::from(self.config.profile.status_padding), 0);
        };
        let mut without_names = Vec::new();
        write(&[], &mut without_names);
        let mut names = self.status_names();
        names.truncate(UDP_PAYLOAD_MAX.saturating_sub(without_names.len()) / NodeStatusName::LEN);
        self.reply(from, out, |buffer| write(&names, buffer));
    }

    /// Returns the local names as listed in a node status response.
    pub(super) fn status_names(&self) -> Vec<NodeStatusName> {
        let node_type = self.node_type();
        let status = |held: &LocalName| NodeStatusName {
            name: held.name,
            flags: NameFlags::active(held.is_group(), node_type)
                .with_conflict(held.state == NameState::Conflict)
                .with_deregistering(held.is_being_released()),
        };
        let shown = |held: &&LocalName| {
            held.state != NameState::Registering || held.phase == NamePhase::Release
        };
        self.names.iter().filter(shown).map(status).collect()
    }

    /// Returns the hardware address for node status responses: the simulated adapter's, derived
    /// from the IP address, or zeros if it is unknown.
    fn unit_id(&self) -> [u8; 6] {
        match self.address.octets() {
            _ if self.adapter_unknown => [0; 6],
            [a, b, c, d] => [0x02, 0x00, a, b, c, d],
        }
    }

    pub(super) fn flags_of(&self, index: usize) -> NbFlags {
        NbFlags::new(self.names[index].is_group(), self.node_type())
    }
}

/// Returns the address entry of a registration, refresh or release request.
pub(crate) fn claimed_entry(packet: &NamePacket<'_>) -> Option<NbEntry> {
    packet.additional.as_ref()?.entries().next()
}
