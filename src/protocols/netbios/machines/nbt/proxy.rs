//! The WINS proxy agent: a WINS client that answers the broadcasts of B-nodes on behalf of hosts
//! beyond the router (Q121004).
//!
//! The proxy answers only from its cache. On a cache miss it queries its server, in time for the
//! B-node's next try. It does not register names for B-nodes, which remain unknown to WINS.

use super::address_selection::OwnSubnet;
use super::client::NbtClient;
use super::defend::claimed_entry;
use super::query::{Query, QueryOwner};
use super::types::NbtOut;
use std::net::SocketAddrV4;
use winstorm_base::SimTime;
use winstorm_wire::name_service::compose::Responder;
use winstorm_wire::name_service::{
    NamePacket, NbEntry, NbFlags, NodeType, Opcode, Rcode, TYPE_NB, compose,
};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl NbtClient {
    /// Handles a broadcast in the role of a WINS proxy agent, which listens to broadcasts about all
    /// names rather than only its own.
    pub(super) fn sniff(
        &mut self,
        from: SocketAddrV4,
        subnet: OwnSubnet,
        packet: &NamePacket<'_>,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let Some(question) = &packet.question else { return };
        if question.rr_type != TYPE_NB || packet.flags.is_response() {
            return;
        }
        let name = &question.name;
        let scope = &question.scope;
        if !self.is_proxy_for(name, scope) || self.has_address(*from.ip()) {
            return;
        }
        match (packet.opcode(), claimed_entry(packet)) {
            (Opcode::Query, _) => {
                let known = self.proxy_lookup(*name, now, out);
                // Neighbours answer for themselves.
                let is_near = |entry: &NbEntry| {
                    entry.address.is_broadcast() || entry.address & subnet.mask == subnet.network
                };
                if !known.is_empty() && !known.iter().any(is_near) {
                    let asked = (packet.id, packet.flags);
                    let ttl = self.config.profile.name_ttl;
                    self.reply(from, out, |to| {
                        compose::query_answer(question, asked, Responder::EndNode, ttl, &known, to)
                    });
                }
            }
            (Opcode::Registration, Some(claimed))
                if self.config.profile.proxy_checks_claims && !claimed.flags.is_group() =>
            {
                let known = self.proxy_lookup(*name, now, out);
                if let Some(&holder) = known.first()
                    && known.iter().all(|entry| entry.address != claimed.address)
                {
                    let id = packet.id;
                    let code = Rcode::Active;
                    self.reply(from, out, |to| {
                        compose::registration_response(id, code, name, scope, 0, holder, to)
                    });
                }
            }
            (Opcode::Release, _) => self.cache.forget(name),
            _ => {}
        }
    }

    /// Returns `true` if the client acts as a proxy agent on broadcasts about `name` in `scope`.
    pub(crate) fn is_proxy_for(&self, name: &NetbiosName, scope: &ScopeId) -> bool {
        self.config.profile.proxy
            && self.is_running()
            && *scope == self.config.scope
            && name.suffix() != Suffix::LOCAL_MASTER
            && self.find(name).is_none()
    }

    /// Returns the cached entries for `name`. On a cache miss, starts a server query and returns an
    /// empty list.
    fn proxy_lookup(&mut self, name: NetbiosName, now: SimTime, out: &mut NbtOut) -> Vec<NbEntry> {
        if let Some(entry) = self.preloaded(name).as_ref().or(self.cache.get(&name, now)) {
            let flags = NbFlags::new(entry.group, NodeType::P);
            let addresses = std::iter::once(&entry.first).chain(&entry.more);
            return addresses.map(|&address| NbEntry { flags, address }).collect();
        }
        let query = Query::new(QueryOwner::Proxy, name, now);
        if self.find_query(&query).is_none() {
            self.resolve(query, now, out);
        }
        Vec::new()
    }
}
