//! Looking names up: local names, cache, servers and subnet in the order of the node type
//! (MS-NBTE 3.1.4.2, Q137780, Q222840).

use super::cache::CacheEntry;
use super::client::NbtClient;
use super::servers::{ServerStanding, patience};
use super::types::{Answered, NbtOutput, Resolution};
use crate::base::{Outbox, SimTime};
use crate::wire::NetbiosName;
use crate::wire::name_service::compose;
use crate::wire::name_service::{NodeType, ResourceRecord};
use std::net::Ipv4Addr;

/// Look-ups outstanding at most. Chosen: programs of one host wait for far fewer at a time.
pub const QUERIES_MAX: usize = 256;

/// Addresses an answer can hold: what WINS keeps for a name.
pub const ADDRESSES_MAX: usize = 25;

/// Where a query stands.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryPhase {
    /// A request is at a server.
    Ask,
    /// A server said no; the query waits before it goes on (Q219357).
    Wait,
    /// A request has been broadcast.
    Broadcast,
    /// Another query for the same name is on its way; its answer serves.
    Follow,
}

/// A look-up on its way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Query {
    pub request: u32,
    pub name: NetbiosName,
    pub phase: QueryPhase,
    /// The server in use was silent in this query.
    current_failed: bool,
    /// Some server has answered this query, if only with no.
    heard: bool,
    /// A server has been asked.
    asked: bool,
    pub id: u16,
    pub server: u8,
    turns: u8,
    tries: u16,
    pub timer: SimTime,
    started: SimTime,
}

impl Query {
    /// The output that ends this query.
    pub fn answer(&self, resolution: Resolution, source: Answered) -> NbtOutput {
        let Query { request, name, started, .. } = *self;
        NbtOutput::Resolved { request, name, resolution, source, started }
    }
}

impl NbtClient {
    /// Begins a look-up, and ends it at once where no packet is needed.
    pub(super) fn resolve(
        &mut self,
        request: u32,
        name: NetbiosName,
        now: SimTime,
        out: &mut Outbox<NbtOutput>,
    ) {
        let mut query = Query {
            request,
            name,
            phase: QueryPhase::Follow,
            current_failed: false,
            heard: false,
            asked: false,
            id: 0,
            server: 0,
            turns: 0,
            tries: 0,
            timer: SimTime::MAX,
            started: now,
        };
        let nobody = (Resolution::NotFound, Answered::Nobody);
        let known = if self.is_running() { self.known(&name, now, out) } else { Some(nobody) };
        let is_full = self.queries.len() >= QUERIES_MAX;
        if let Some((resolution, source)) = known.or(is_full.then_some(nobody)) {
            return out.push(query.answer(resolution, source));
        }
        let leads = !self.queries.iter().any(|other| other.name == name);
        if leads {
            query.id = self.new_id();
        }
        self.queries.push(query);
        if leads {
            self.start_query(self.queries.len() - 1, now, out);
        }
    }

    /// What the host knows by itself.
    fn known(
        &mut self,
        name: &NetbiosName,
        now: SimTime,
        out: &mut Outbox<NbtOutput>,
    ) -> Option<(Resolution, Answered)> {
        let own = |index: &usize| self.names[*index].is_held() && !self.names[*index].is_group();
        if self.find(name).filter(own).is_some() {
            return Some((found(self.address, &self.more_addresses, false, out), Answered::Local));
        }
        let entry = self.cache.get(name, now)?;
        Some((found(entry.first, &entry.more, entry.group, out), Answered::Cache))
    }

    /// Sends a query on its way from the beginning.
    fn start_query(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        match self.node_type() {
            NodeType::B | NodeType::M => self.ask(index, None, now, out),
            NodeType::P | NodeType::H => self.query_servers(index, now, out),
        }
    }

    fn query_servers(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        if self.can_ask(now) {
            self.queries[index].turns = 0;
            self.queries[index].asked = true;
            self.ask(index, Some(self.choice.current), now, out);
        } else {
            self.servers_are_through(index, now, out);
        }
    }

    /// Begins a request at a server, or else on the subnet.
    fn ask(&mut self, index: usize, server: Option<u8>, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let id = self.new_id();
        let query = &mut self.queries[index];
        query.phase = server.map_or(QueryPhase::Broadcast, |_| QueryPhase::Ask);
        query.id = id;
        query.server = server.unwrap_or(query.server);
        query.tries = 0;
        self.send_query(index, now, out);
    }

    fn send_query(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let (query, config) = (&mut self.queries[index], &self.config);
        let to_all = query.phase == QueryPhase::Broadcast;
        query.tries += 1;
        query.timer = now + patience(&config.profile, to_all).1;
        let Query { id, name, server, .. } = *query;
        let write = |buffer: &mut _| compose::query(id, &name, &config.scope, to_all, buffer);
        match to_all {
            true => self.broadcast(out, |_, buffer| write(buffer)),
            false => self.send(self.server_list()[usize::from(server)], out, write),
        }
    }

    /// The wait of a query ended.
    pub(super) fn query_due(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let query = &self.queries[index];
        let (tries, _) = patience(&self.config.profile, query.phase == QueryPhase::Broadcast);
        let asks_next = self.node_type() == NodeType::M;
        match query.phase {
            QueryPhase::Wait => self.query_next(index, now, out),
            QueryPhase::Follow => self.queries[index].timer = SimTime::MAX,
            _ if query.tries < tries => self.send_query(index, now, out),
            QueryPhase::Ask => self.query_unanswered(index, now, out),
            QueryPhase::Broadcast if asks_next => self.query_servers(index, now, out),
            QueryPhase::Broadcast => self.not_found(index, out),
        }
    }

    /// A server stayed silent through all tries.
    fn query_unanswered(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let count = self.server_count();
        let query = &mut self.queries[index];
        if query.server == self.choice.current {
            query.current_failed = true;
            if self.choice.current != 0 && count > 1 {
                // Q247559: the server in use stops answering queries, so the roles go back at once.
                let down_until = self.choice.down_until;
                self.use_server(0, now, out);
                self.choice.down_until = down_until;
            }
        }
        self.query_next(index, now, out);
    }

    /// Goes on to the next server, or past the servers.
    fn query_next(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let count = self.server_count();
        let query = &mut self.queries[index];
        if query.turns + 1 < count {
            query.turns += 1;
            let next = (query.server + 1) % count;
            self.ask(index, Some(next), now, out);
            return;
        }
        if !query.heard {
            self.choice.all_silent(now, self.config.profile.wins_down);
        }
        self.servers_are_through(index, now, out);
    }

    fn servers_are_through(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        if self.node_type() == NodeType::H {
            self.ask(index, None, now, out);
        } else {
            self.not_found(index, out);
        }
    }

    fn not_found(&mut self, index: usize, out: &mut Outbox<NbtOutput>) {
        let query = &self.queries[index];
        let source = match query.phase {
            QueryPhase::Broadcast => Answered::Broadcast,
            _ if query.asked => Answered::Wins(self.server_list()[usize::from(query.server)]),
            _ => Answered::Nobody,
        };
        self.finish(index, Resolution::NotFound, source, out);
    }

    /// Ends all queries for the name of this one.
    fn finish(
        &mut self,
        index: usize,
        resolution: Resolution,
        source: Answered,
        out: &mut Outbox<NbtOutput>,
    ) {
        let name = self.queries[index].name;
        self.queries.retain(|query| {
            let ends = query.name == name;
            if ends {
                out.push(query.answer(resolution, source));
            }
            !ends
        });
        if self.queries.is_empty() {
            self.queries = Vec::new(); // a client at rest is small
        }
    }

    /// The servers have changed: queries begin again.
    pub(super) fn restart_queries(&mut self, now: SimTime, out: &mut Outbox<NbtOutput>) {
        // By name, because a query that nobody can be asked about ends at once and takes others along.
        let leads = self.queries.iter().filter(|query| query.phase != QueryPhase::Follow);
        let names: Vec<NetbiosName> = leads.map(|query| query.name).collect();
        for name in names {
            let Some(index) = self.queries.iter().position(|query| query.name == name) else {
                continue;
            };
            let query = &mut self.queries[index];
            (query.current_failed, query.heard, query.asked) = (false, false, false);
            self.start_query(index, now, out);
        }
    }

    /// A query's server said yes, or in a broadcast some host did.
    pub(super) fn query_positive(
        &mut self,
        index: usize,
        record: &ResourceRecord<'_>,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut Outbox<NbtOutput>,
    ) {
        let by_server = self.queries[index].phase == QueryPhase::Ask;
        let mut entries = record.entries().take(ADDRESSES_MAX);
        let Some(first) = entries.next() else {
            return;
        };
        if by_server {
            self.query_heard(index, now, out);
        }
        let more: Box<[Ipv4Addr]> = entries.map(|entry| entry.address).collect();
        let (group, first) = (first.flags.is_group(), first.address);
        let resolution = found(first, &more, group, out);
        let expires = now + self.config.profile.cache_life;
        let entry = CacheEntry { name: self.queries[index].name, expires, group, first, more };
        self.cache.put(entry, self.config.profile.cache_capacity, now);
        let source = if by_server { Answered::Wins(from) } else { Answered::Broadcast };
        self.finish(index, resolution, source, out);
    }

    /// A query's server said no.
    pub(super) fn query_negative(
        &mut self,
        index: usize,
        now: SimTime,
        out: &mut Outbox<NbtOutput>,
    ) {
        self.query_heard(index, now, out);
        let profile = &self.config.profile;
        let more_than_one = self.server_count() > 1;
        if !profile.asks_next_on_negative {
            self.servers_are_through(index, now, out);
        } else if !profile.negative_wait.is_zero() && more_than_one {
            let wait = profile.negative_wait;
            let query = &mut self.queries[index];
            query.phase = QueryPhase::Wait;
            query.timer = now + wait;
        } else {
            self.query_next(index, now, out);
        }
    }

    /// A server answered a query. It becomes the server in use if that one was silent.
    fn query_heard(&mut self, index: usize, now: SimTime, out: &mut Outbox<NbtOutput>) {
        let query = &mut self.queries[index];
        query.heard = true;
        let (failed, server) = (std::mem::take(&mut query.current_failed), query.server);
        self.choice.down_until = SimTime::ZERO;
        if failed
            && server != self.choice.current
            && self.choice.standing == ServerStanding::Primary
        {
            self.use_server(server, now, out);
        }
    }
}

fn found(
    first: Ipv4Addr,
    more: &[Ipv4Addr],
    group: bool,
    out: &mut Outbox<NbtOutput>,
) -> Resolution {
    let all = std::iter::once(&first).chain(more).take(ADDRESSES_MAX);
    let addresses = out.write(|buffer| all.for_each(|one| buffer.extend_from_slice(&one.octets())));
    Resolution::Found { first, count: (1 + more.len()).min(ADDRESSES_MAX) as u8, addresses, group }
}
