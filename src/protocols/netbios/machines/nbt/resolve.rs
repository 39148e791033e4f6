//! Name resolution: local names, the cache, servers and broadcast in the order given by the node
//! type, and then LMHOSTS (MS-NBTE 3.1.4.2, Q137780, Q222840).

use super::cache::{ADDRESSES_MAX, CacheEntry};
use super::client::NbtClient;
use super::query::{Query, QueryOwner, QueryPhase};
use super::servers::{FailbackState, ServerSet};
use super::types::{AnswerSource, ClientWait, NbtOut, NbtOutput, Resolution};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::name_calls::{LookupSources, NameReply};
use winstorm_wire::name_service::{ENTRIES_MAX, NodeType, ResourceRecord, compose};
use winstorm_wire::{NetbiosName, Suffix};

impl NbtClient {
    /// Starts a lookup, and completes it immediately if no packet is needed.
    pub(super) fn resolve(&mut self, mut query: Query, now: SimTime, out: &mut NbtOut) {
        let known = if self.is_running() {
            self.resolve_locally(&query, now, out)
        } else {
            Some((Resolution::NotFound, AnswerSource::NotAsked))
        };
        if let Some((resolution, source)) = known {
            return self.answer(&query, resolution, source, now, out);
        }
        let leads = self.find_query(&query).is_none();
        if leads {
            query.id = self.new_id();
        }
        if self.queries.capacity() == 0 {
            // Most lookups do not overlap. An idle client keeps the room for one.
            self.queries.reserve_exact(1);
        }
        self.queries.push(query);
        if leads {
            self.start_query(self.queries.len() - 1, now, out);
        }
    }

    /// Resolves a query from the local names, the preloaded LMHOSTS entries or the cache.
    fn resolve_locally(
        &mut self,
        query @ Query { name, adapter, .. }: &Query,
        now: SimTime,
        out: &mut NbtOut,
    ) -> Option<(Resolution, AnswerSource)> {
        let own = |index: &usize| self.names[*index].is_held() && !self.names[*index].is_group();
        if let Some(index) = self.find_on(name, *adapter).filter(own) {
            let (first, more) = self.addresses_of(index);
            return Some((found(first, more, false, out), AnswerSource::Local));
        }
        if !self.uses_tables_for(query) {
            return None;
        }
        let preloaded = self.preloaded(*name);
        let source = if preloaded.is_some() { AnswerSource::Lmhosts } else { AnswerSource::Cache };
        let entry = preloaded.as_ref().or_else(|| self.cache.get(name, now))?;
        Some((found(entry.first, &entry.more, entry.group, out), source))
    }

    /// Returns whether the client uses its name cache and LMHOSTS for `query`.
    ///
    /// Samba's file sharing client has both as a part of the host's resolver, and nss_wins has
    /// neither.
    fn uses_tables_for(&self, query: &Query) -> bool {
        match query.owner {
            QueryOwner::DomainMasterCheck => false,
            QueryOwner::Resolver(..) if self.config.profile.daemon.is_some() => {
                !matches!(query.name.suffix(), Suffix::WORKSTATION | Suffix::SERVER)
            }
            _ => true,
        }
    }

    /// Returns the index of the first outstanding query that shares its answer with `query`.
    pub(super) fn find_query(&self, query: &Query) -> Option<usize> {
        self.queries.iter().position(|other| other.shares_answer_with(query))
    }

    /// Returns the node type whose lookup procedure the query at `index` follows.
    fn procedure_of(&self, index: usize) -> NodeType {
        let query = &self.queries[index];
        self.procedure_for(&query.name, query.sources())
    }

    /// Returns the node type whose procedure looks up `name` in `sources`.
    pub(crate) fn procedure_for(&self, name: &NetbiosName, sources: LookupSources) -> NodeType {
        match sources {
            LookupSources::All => self.resolves_as(name),
            LookupSources::Servers => NodeType::P,
            LookupSources::Broadcast => NodeType::B,
        }
    }

    /// Returns the servers that a program's query would try: one sequence or, with tags, one for each tag.
    pub(crate) fn query_sequences(&self) -> Vec<Vec<Ipv4Addr>> {
        let address = |server| self.server_address(server);
        if self.has_tags() {
            let of_tag = |first| self.with_tag_of(first, first).map(address).collect();
            return self.first_of_each_tag().map(of_tag).collect();
        }
        let count = self.server_count();
        vec![
            (self.choice.current..count)
                .chain(0..self.choice.current.min(count))
                .map(address)
                .collect(),
        ]
    }

    /// Returns the time from which a program's query would try all of [`NbtClient::query_sequences`].
    pub(crate) fn queries_suspended_until(&self) -> SimTime {
        if !self.has_tags() || !self.uses_servers() {
            return self.servers_suspended_until();
        }
        let marks = self.pending.iter().flat_map(|pending| pending.dead_until.values());
        marks.copied().max().unwrap_or(SimTime::ZERO)
    }

    /// Returns `true` if a negative response ends a sequence of [`NbtClient::query_sequences`].
    pub(crate) fn stops_at_negative_response(&self) -> bool {
        self.has_tags() || !self.config.profile.asks_next_on_negative
    }

    /// Starts a query at the first step of its resolution procedure.
    fn start_query(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        match self.procedure_of(index) {
            NodeType::B | NodeType::M => self.ask(index, None, now, out),
            NodeType::P | NodeType::H => self.query_servers(index, now, out),
        }
    }

    fn query_servers(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let is_from_program = self.queries[index].is_from_program();
        let pauses = is_from_program && self.choice.is_paused(now);
        self.queries[index].awaited = ServerSet::default();
        if is_from_program && self.has_tags() && self.uses_servers() {
            self.query_tags(index, now, out);
        } else if self.can_use_servers_now(now) && !pauses {
            self.queries[index].servers_tried = 0;
            self.queries[index].asked = true;
            self.ask(index, Some(self.choice.current), now, out);
        } else {
            self.servers_exhausted(index, now, out);
        }
    }

    /// Starts a request to `server`, or a broadcast if `server` is `None`.
    pub(super) fn ask(&mut self, index: usize, server: Option<u8>, now: SimTime, out: &mut NbtOut) {
        let id = self.new_id();
        let query = &mut self.queries[index];
        query.phase = server.map_or(QueryPhase::Broadcast, |_| QueryPhase::Ask);
        query.id = id;
        query.server = server.unwrap_or(query.server);
        query.tries = 0;
        self.send_query(index, now, out);
    }

    fn send_query(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let query = &mut self.queries[index];
        let config = &self.config;
        let is_broadcast = query.phase == QueryPhase::Broadcast;
        query.tries += 1;
        query.timer = now + query.retry_policy().wait_after(query.tries, &config.profile);
        let Query { id, name, adapter, timer, .. } = *query;
        let request = query.retry_policy();
        let servers = query.servers();
        let write = |buffer: &mut _| compose::query(id, &name, &config.scope, is_broadcast, buffer);
        if is_broadcast {
            self.broadcast(adapter, out, |_, buffer| write(buffer));
        } else {
            for server in servers {
                let server = self.server_address(server);
                self.report_wait(ClientWait::Response { server, request }, timer, out);
                self.send(server, out, write);
            }
        }
    }

    /// Handles the expiry of a query's timer.
    pub(super) fn query_due(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let query = &self.queries[index];
        let tries = query.retry_policy().tries(&self.config.profile);
        let asks_one = self.config.profile.daemon.is_some() && !query.is_from_program();
        let asks_next = self.procedure_of(index) == NodeType::M;
        match query.phase {
            QueryPhase::Wait => self.query_next(index, now, out),
            QueryPhase::Follow => self.queries[index].timer = SimTime::MAX,
            QueryPhase::File => {
                self.finish(index, Resolution::NotFound, AnswerSource::Lmhosts, now, out)
            }
            _ if query.tries < tries => self.send_query(index, now, out),
            QueryPhase::Ask if !query.awaited.is_empty() => self.tags_unanswered(index, now, out),
            QueryPhase::Ask if asks_one => self.servers_exhausted(index, now, out),
            QueryPhase::Ask => self.query_unanswered(index, now, out),
            QueryPhase::Broadcast if asks_next => self.query_servers(index, now, out),
            QueryPhase::Broadcast => self.not_found(index, now, out),
        }
    }

    /// Handles a server that answered none of a query's tries.
    fn query_unanswered(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.report_silence(self.queries[index].server, self.queries[index].retry_policy(), out);
        let count = self.server_count();
        let query = &mut self.queries[index];
        if query.server == self.choice.current {
            query.current_failed = true;
            if self.choice.current != 0 && count > 1 {
                // Q247559: when the fallback server stops answering queries, switch back to the
                // primary immediately.
                let down_until = self.choice.down_until;
                self.use_server(0, now, out);
                self.choice.down_until = down_until;
            }
        }
        self.query_next(index, now, out);
    }

    /// Sends the query at `index` to the next name server. If all servers have been tried, an H
    /// node falls back to a broadcast, and other node types treat the name as not found.
    fn query_next(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let count = self.server_count();
        let query = &mut self.queries[index];
        if query.servers_tried + 1 < count {
            query.servers_tried += 1;
            let next = (query.server + 1) % count;
            return self.ask(index, Some(next), now, out);
        }
        if !query.server_responded {
            self.suspend_servers(now, out);
        }
        self.servers_exhausted(index, now, out);
    }

    pub(super) fn servers_exhausted(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        if self.procedure_of(index) == NodeType::H {
            self.ask(index, None, now, out);
        } else {
            self.not_found(index, now, out);
        }
    }

    fn not_found(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let query = &self.queries[index];
        if !query.is_for_servers()
            && self.uses_tables_for(query)
            && self.consult_file(index, now, out)
        {
            return;
        }
        let query = &self.queries[index];
        let source = match query.phase {
            QueryPhase::Broadcast => AnswerSource::Broadcast,
            _ if query.asked => AnswerSource::Wins(self.server_address(query.server)),
            _ => AnswerSource::NotAsked,
        };
        self.finish(index, Resolution::NotFound, source, now, out);
    }

    /// Completes a query with a positive answer and caches the answer.
    pub(super) fn finish_with(
        &mut self,
        index: usize,
        entry: CacheEntry,
        source: AnswerSource,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let resolution = found(entry.first, &entry.more, entry.group, out);
        if self.uses_tables_for(&self.queries[index]) {
            self.remember(entry, now);
        }
        self.finish(index, resolution, source, now, out);
    }

    /// Completes the query at `index` and all queries that share its answer.
    pub(super) fn finish(
        &mut self,
        index: usize,
        resolution: Resolution,
        source: AnswerSource,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let ended = self.queries[index];
        if self.queries.len() == 1 {
            self.queries.clear();
            self.answer(&ended, resolution, source, now, out);
        }
        while let Some(index) = self.find_query(&ended) {
            let query = self.queries.remove(index);
            self.answer(&query, resolution, source, now, out);
        }
        if self.queries.is_empty() && self.queries.capacity() > 1 {
            self.queries = Vec::new(); // Free the memory, so that an idle client stays small.
        }
    }

    /// Delivers the result of a lookup to its requester.
    pub(super) fn answer(
        &mut self,
        query: &Query,
        resolution: Resolution,
        source: AnswerSource,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let Query { name, started, .. } = *query;
        match query.owner {
            QueryOwner::Program(request) => {
                out.push(NbtOutput::Resolved { request, resolution, source, started })
            }
            QueryOwner::Service(request) => {
                let mut addresses = Vec::from_iter(resolution.addresses(out));
                let group = matches!(resolution, Resolution::Found { group: true, .. });
                if !group {
                    // Services use the first address, so put a multihomed host's nearest adapter
                    // first (Q161425).
                    addresses.sort_by_key(|&address| self.bits_apart(address));
                }
                let by_broadcast = match source {
                    AnswerSource::Cache => {
                        self.cache.get(&name, now).is_some_and(|entry| entry.by_broadcast)
                    }
                    source => source == AnswerSource::Broadcast,
                };
                out.push(
                    NameReply::Resolved { request, name, addresses, group, by_broadcast }.into(),
                );
            }
            QueryOwner::Resolver(request, _) => {
                let addresses = resolution.addresses(out).collect();
                let way = source.outcome(resolution);
                out.push(NameReply::LookedUp { request, addresses, way }.into());
            }
            QueryOwner::Proxy => {}
            QueryOwner::DomainMasterCheck => {
                let holder = resolution.addresses(out).next();
                self.domain_master_checked(name, holder, now, out);
            }
            QueryOwner::DomainList(request) => {
                let masters = Vec::from_iter(resolution.addresses(out));
                self.ask_domain_masters(request, &masters, now, out);
            }
        }
    }

    /// Caches an answer, except for master browser names, whose owners can change at every
    /// election.
    pub(super) fn remember(&mut self, entry: CacheEntry, now: SimTime) {
        let name = entry.name;
        if name.suffix() != Suffix::LOCAL_MASTER && name != NetbiosName::ALL_DOMAIN_MASTERS {
            let profile = &self.config.profile;
            let entry = CacheEntry { expires: now + profile.cache_life, ..entry };
            self.cache.put(entry, profile.cache_capacity, now);
        }
    }

    /// Restarts all outstanding queries after the servers have changed.
    pub(super) fn restart_queries(&mut self, now: SimTime, out: &mut NbtOut) {
        // Find each query again instead of keeping its index: a query with no source to consult
        // completes immediately and removes its followers.
        let leads = self.queries.iter().filter(|query| query.phase != QueryPhase::Follow);
        for lead in Vec::from_iter(leads.copied()) {
            let Some(index) = self.find_query(&lead) else { continue };
            let query = &mut self.queries[index];
            query.current_failed = false;
            query.server_responded = false;
            query.asked = false;
            self.start_query(index, now, out);
        }
    }

    /// Handles a positive response from a server or, for a broadcast query, from any host.
    pub(super) fn query_positive(
        &mut self,
        index: usize,
        record: &ResourceRecord<'_>,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let by_server = self.queries[index].phase == QueryPhase::Ask;
        let name = self.queries[index].name;
        let limit =
            if name == NetbiosName::ALL_DOMAIN_MASTERS { ENTRIES_MAX } else { ADDRESSES_MAX };
        let mut entries = record.entries().take(limit);
        // A response without an address is ignored, and the query continues.
        let Some(first) = entries.next() else { return };
        if by_server {
            self.note_server_response(index, now, out);
        }
        let more: Box<[Ipv4Addr]> = match entries.next() {
            Some(second) => {
                [second].into_iter().chain(entries).map(|entry| entry.address).collect()
            }
            None => Box::default(),
        };
        let group = first.flags.is_group();
        let first = first.address;
        let entry =
            CacheEntry { group, by_broadcast: !by_server, more, ..CacheEntry::new(name, first) };
        let source = if by_server { AnswerSource::Wins(from) } else { AnswerSource::Broadcast };
        self.finish_with(index, entry, source, now, out);
    }

    /// Handles a server's negative response to a query.
    pub(super) fn query_negative(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.note_server_response(index, now, out);
        let profile = &self.config.profile;
        let more_than_one = self.server_count() > 1;
        if !profile.asks_next_on_negative {
            self.servers_exhausted(index, now, out);
        } else if !profile.negative_wait.is_zero() && more_than_one {
            self.queries[index].phase = QueryPhase::Wait;
            self.queries[index].timer = now + profile.negative_wait;
        } else {
            self.query_next(index, now, out);
        }
    }

    /// Records that a name server answered the query at `index`. If the client's current server had
    /// failed to answer this query, the client may switch to the server that did.
    fn note_server_response(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let query = &mut self.queries[index];
        query.server_responded = true;
        let failed = std::mem::take(&mut query.current_failed);
        let server = query.server;
        self.choice.down_until = SimTime::ZERO;
        if failed && server != self.choice.current && self.choice.failback == FailbackState::Primary
        {
            self.use_server(server, now, out);
        }
    }
}

/// Writes the addresses of a positive answer to `out` and returns the resolution.
fn found(first: Ipv4Addr, more: &[Ipv4Addr], group: bool, out: &mut NbtOut) -> Resolution {
    let addresses = out.write(|buffer| {
        buffer.extend_from_slice(&first.octets());
        for address in &more[..more.len().min(ENTRIES_MAX - 1)] {
            buffer.extend_from_slice(&address.octets());
        }
    });
    Resolution::Found { first, addresses, group }
}
