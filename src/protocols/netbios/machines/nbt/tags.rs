//! Samba's tagged server lists, such as `wins server = a:S1 a:S2 b:S3` (smb.conf(5)).
//!
//! Servers with different tags are not expected to replicate, so the client uses one server of each
//! tag at the same time, and fails over only within a tag. The first address ends a lookup, but a
//! negative response ends it only for that tag. The behavior was measured with Samba 4.17.
//!
//! The state of a local name follows the tag of the first server. The other tags receive copies of
//! its requests.

use super::client::NbtClient;
use super::name_table::{LocalName, NamePhase};
use super::pending::TagRequest;
use super::register::release;
use super::retry::RetryPolicy;
use super::servers::ServerSet;
use super::types::NbtOut;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::compose::{self, Claim};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode};

impl NbtClient {
    /// Returns whether the client's servers have more than one tag.
    pub(super) fn has_tags(&self) -> bool {
        !self.config.tags.is_empty() && self.first_of_each_tag().nth(1).is_some()
    }

    /// Returns the servers from index `first` on that have the same tag as `server`.
    pub(super) fn with_tag_of(&self, server: u8, first: u8) -> impl Iterator<Item = u8> {
        let tag = |server| {
            self.config.tags.iter().position(|tagged| tagged.contains(&self.server_address(server)))
        };
        let all = first..self.server_count().min(ServerSet::CAPACITY);
        all.filter(move |&other| tag(other) == tag(server))
    }

    pub(super) fn first_of_each_tag(&self) -> impl Iterator<Item = u8> {
        (0..self.server_count())
            .filter(|&server| self.with_tag_of(server, 0).next() == Some(server))
    }

    /// Returns the server to use after `server` has failed to respond.
    pub(super) fn next_of_tag(&self, server: u8) -> Option<u8> {
        self.with_tag_of(server, server + 1).next()
    }

    /// Sends the query at `index` to the first server of each tag that is not marked as dead.
    pub(super) fn query_tags(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.query_tags_from(index, self.first_of_each_tag().collect(), now, out);
    }

    /// Marks the servers that did not respond to the query at `index` as dead, and asks the next
    /// server of their tags.
    pub(super) fn tags_unanswered(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let silent = self.queries[index].awaited;
        for server in silent.iter() {
            let address = self.server_address(server);
            let until = now + self.config.profile.wins_down;
            self.pending.get_or_insert_default().dead_until.insert(address, until);
        }
        let next = silent.iter().filter_map(|server| self.next_of_tag(server));
        self.query_tags_from(index, next.collect(), now, out);
    }

    /// Handles a negative response to the query at `index`, which ends the query for one tag.
    pub(super) fn tag_denied(
        &mut self,
        index: usize,
        by: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let others =
            self.queries[index].awaited.iter().filter(|&server| self.server_address(server) != by);
        self.queries[index].awaited = others.collect();
        if self.queries[index].awaited.is_empty() {
            self.servers_exhausted(index, now, out);
        }
    }

    /// Returns whether `server` is still marked as dead, because it has failed to respond.
    fn is_marked_dead(&self, server: u8, now: SimTime) -> bool {
        let Some(pending) = &self.pending else { return false };
        pending.dead_until.get(&self.server_address(server)).is_some_and(|&end| now < end)
    }

    /// Sends the query at `index` to each of the servers `first`, or to the next live server of the
    /// same tag.
    fn query_tags_from(&mut self, index: usize, first: ServerSet, now: SimTime, out: &mut NbtOut) {
        let alive = |server| {
            self.with_tag_of(server, server).find(|&other| !self.is_marked_dead(other, now))
        };
        let awaited = ServerSet::from_iter(first.iter().filter_map(alive));
        self.queries[index].awaited = awaited;
        let Some(server) = awaited.iter().next() else {
            return self.servers_exhausted(index, now, out);
        };
        self.queries[index].asked = true;
        self.ask(index, Some(server), now, out);
    }

    /// Copies the request that the name at `index` has just begun to the first server of every
    /// other tag.
    pub(super) fn copy_to_other_tags(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let LocalName { name, phase, server: own, .. } = self.names[index];
        let (first, more) = self.addresses_of(index);
        let write = match phase {
            NamePhase::Release => release,
            NamePhase::Refresh | NamePhase::Probe => compose::refresh,
            _ if self.registers_as_multihomed(index) => compose::multihomed_registration,
            _ => compose::registration,
        };
        let addresses = [&[first], more].concat();
        let own = self.with_tag_of(own, 0).next();
        let servers =
            ServerSet::from_iter(self.first_of_each_tag().filter(|&server| Some(server) != own));
        self.pending.get_or_insert_default().tag_requests.retain(|request| request.name != name);
        for server in servers.iter() {
            for &address in &addresses {
                let id = self.new_id();
                let mut packet = Vec::new();
                write(&Claim { id, ..self.claim_of(index, address, false) }, &mut packet);
                let policy = self.names[index].retry_policy();
                let request = TagRequest { name, id, packet, server, policy, tries: 0, timer: now };
                self.send_tag_request(request, now, out);
            }
        }
    }

    /// Repeats the request at `index`, at the next server of its tag if no tries are left.
    pub(super) fn tag_request_due(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let mut request = self.pending.get_or_insert_default().tag_requests.remove(index);
        if request.tries >= request.policy.tries(&self.config.profile) {
            let Some(next) = self.next_of_tag(request.server) else { return };
            request.server = next;
            request.policy = RetryPolicy::Fallback;
            request.tries = 0;
        }
        self.send_tag_request(request, now, out);
    }

    fn send_tag_request(&mut self, mut request: TagRequest, now: SimTime, out: &mut NbtOut) {
        request.tries += 1;
        request.timer = now + request.policy.wait_after(request.tries, &self.config.profile);
        self.send(self.server_address(request.server), out, |to| to.extend(&request.packet));
        self.pending.get_or_insert_default().tag_requests.push(request);
    }

    /// Handles a response to a copied request. Returns `false` if there is no such request.
    pub(super) fn receive_tag_answer(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        let mut requests = self.pending.iter().flat_map(|pending| &pending.tag_requests);
        let is_answered = |request: &TagRequest| {
            let server = self.server_address(request.server);
            request.id == packet.id && request.name == *name && server == from
        };
        let Some(index) = requests.position(is_answered) else { return false };
        if packet.flags.opcode() == Opcode::Wack {
            let wait = self.wack_wait(packet.answer.as_ref().map_or(0, |record| record.ttl), out);
            self.pending.get_or_insert_default().tag_requests[index].timer = now + wait;
            return true;
        }
        let requests = &mut self.pending.get_or_insert_default().tag_requests;
        requests.remove(index);
        if packet.flags.rcode() == Rcode::Active
            && packet.flags.opcode() != Opcode::Release
            && let Some(held) =
                self.find(name).filter(|&held| !self.names[held].is_being_released())
        {
            self.on_refused(held, Rcode::Active, from, now, out);
        }
        true
    }
}
