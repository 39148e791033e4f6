//! Name registration at servers and by broadcast, and the handling of responses (RFC 1001 15.2,
//! Q155501).
//!
//! Each server is sent three requests before the next one is tried. If none responds, an H-node
//! falls back to broadcast. A broadcast claim that no host refuses succeeds, and is retried at the
//! servers later.

use super::client::NbtClient;
use super::injected_bugs::NbtInjectedBug;
use super::name_table::{LocalName, NamePhase, TTL_FOREVER};
use super::profile::ReturnRule;
use super::query::{Query, QueryOwner};
use super::servers::FailbackState;
use super::types::{ClientWait, NameState, NameUse, NbtOut, NbtOutput, Registrar};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Limit, SimDuration, SimTime};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NodeType, PORT, Rcode, compose};
use winstorm_wire::{NetbiosName, Suffix};

/// The longest time that the client waits after a WACK (wait for acknowledgment) response.
///
/// The value is a guess. It is far above what servers request, and keeps a bad packet from stalling
/// a name of the real server forever.
const WACK_LIMIT: Limit = Limit {
    max: 300,
    unit: "seconds of waiting after a WACK",
    effect: "the client stops waiting sooner than the WINS server asked",
    source: None,
};

/// The event log ID for a duplicate name detected during a claim (Q120752).
const EVENT_DUPLICATE: u16 = 4319;

impl NbtClient {
    /// Returns whether the name at `index` is claimed with a multihomed registration. nmbd uses one
    /// for every unique name, even with a single address (measured on Samba 4.17).
    pub(super) fn registers_as_multihomed(&self, index: usize) -> bool {
        !self.addresses_of(index).1.is_empty()
            || self.config.profile.daemon.is_some() && self.names[index].kind == NameUse::Unique
    }

    /// Schedules an immediate claim for the name at `index`.
    pub(super) fn schedule_claim(&mut self, index: usize, now: SimTime) {
        let held = &mut self.names[index];
        held.phase = NamePhase::Idle;
        held.timer = now;
        held.claim_again = true;
        held.failed = false;
    }

    /// Marks the name at `index` as not registered, and schedules an immediate claim.
    pub(super) fn claim_anew(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.set_state(index, NameState::Registering, out);
        self.schedule_claim(index, now);
    }

    /// Starts registering the name at `index`. The node type determines whether the registration is
    /// broadcast or sent to a name server.
    pub(super) fn begin_claim(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let can_ask = self.can_use_servers_now(now);
        let held = &mut self.names[index];
        held.claim_again = false;
        held.failed = false;
        held.address = 0;
        let name = held.name;
        let is_new = !held.is_held() && held.granted_at == SimTime::ZERO;
        let checks_first = is_new
            && name.suffix() == Suffix::DOMAIN_MASTER
            && self.config.profile.daemon.is_some();
        match (held.is_by_broadcast(), self.claims_as(index)) {
            (_, NodeType::B) | (false, NodeType::M) => {
                self.begin_broadcast(index, NamePhase::ClaimBroadcast, now, out)
            }
            _ if can_ask && checks_first => {
                self.names[index].timer = SimTime::MAX;
                self.resolve(Query::new(QueryOwner::DomainMasterCheck, name, now), now, out);
            }
            _ if can_ask => self.ask_server(index, NamePhase::Claim, self.choice.current, now, out),
            (_, NodeType::H) => self.begin_broadcast(index, NamePhase::ClaimBroadcast, now, out),
            (_, NodeType::P | NodeType::M) => self.retry_later(index, now, out),
        }
    }

    /// Continues nmbd's claim of the `<1B>` name `name`, for which WINS has returned `holder`.
    ///
    /// nmbd yields to any other address without testing whether a host answers there (measured on
    /// Samba 4.17).
    pub(super) fn domain_master_checked(
        &mut self,
        name: NetbiosName,
        holder: Option<Ipv4Addr>,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        // The name may have been removed, or claimed anew, during the query.
        let waits = |held: &LocalName| {
            held.name == name
                && held.state == NameState::Registering
                && held.phase == NamePhase::Idle
                && !held.claim_again
        };
        let Some(index) = self.names.iter().position(waits) else { return };
        if !self.is_running() {
            return;
        }
        match holder {
            Some(other) if !self.has_address(other) => {
                self.lose_name(index, EVENT_DUPLICATE, other, out)
            }
            _ if self.can_use_servers_now(now) => {
                self.ask_server(index, NamePhase::Claim, self.choice.current, now, out)
            }
            _ => self.schedule_claim(index, now),
        }
    }

    /// Claims again, in one batch, all names that are registered only by broadcast and are due or
    /// nearly due.
    pub(super) fn reclaim_broadcast_names(&mut self, now: SimTime, out: &mut NbtOut) {
        let until = now + self.config.profile.retry_wait(self.granted) / 2;
        for index in 0..self.names.len() {
            let held = &self.names[index];
            if held.is_by_broadcast() && held.phase == NamePhase::Idle && held.timer <= until {
                self.begin_claim(index, now, out);
            }
        }
    }

    /// Begins a request at a server.
    pub(super) fn ask_server(
        &mut self,
        index: usize,
        phase: NamePhase,
        server: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let held = &mut self.names[index];
        held.servers_tried = 0;
        held.phase = phase;
        self.restart_request(index, server, now, out);
        if self.has_tags() {
            self.copy_to_other_tags(index, now, out);
        }
    }

    /// Starts a new transaction for the name, after a change of phase, server or address.
    pub(super) fn restart_request(
        &mut self,
        index: usize,
        server: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let id = self.new_id();
        let held = &mut self.names[index];
        held.id = id;
        held.server = server;
        held.tries = 0;
        self.send_request(index, now, out);
    }

    /// Sends or resends the request for the name's current phase.
    pub(super) fn send_request(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let held = &mut self.names[index];
        let profile = &self.config.profile;
        held.tries += 1;
        held.timer = now + held.retry_policy().wait_after(held.tries, profile);
        let held = &self.names[index];
        let multihomed = self.registers_as_multihomed(index);
        let write = match held.phase {
            NamePhase::Release | NamePhase::ReleaseBroadcast => release,
            NamePhase::Overwrite => compose::overwrite,
            NamePhase::Refresh | NamePhase::Probe if profile.refresh_opcode_9 => {
                compose::refresh_alternate
            }
            NamePhase::Refresh | NamePhase::Probe => compose::refresh,
            // MS-NBTE 3.1.4.1: unique names of a multihomed host, one address a packet.
            NamePhase::Claim if multihomed => compose::multihomed_registration,
            NamePhase::Claim | NamePhase::ClaimBroadcast | NamePhase::Idle => compose::registration,
        };
        if held.awaits_server() {
            let position = held.only_adapter().unwrap_or(held.address);
            let claim = self.claim_of(index, self.address_at(position.into()), false);
            let server = self.server_address(held.server);
            let request = held.retry_policy();
            self.report_wait(ClientWait::Response { server, request }, held.timer, out);
            let to = SocketAddrV4::new(server, PORT);
            let bytes = out.write(|buffer| write(&claim, buffer));
            out.push(if multihomed && held.is_being_released() && !self.has_address(server) {
                NbtOutput::SendFrom { from: claim.address, to, bytes }
            } else {
                NbtOutput::Send { to, bytes }
            });
        } else {
            if held.is_claimed_by_broadcast() {
                self.report_wait(ClientWait::Objection, held.timer, out);
            }
            self.broadcast(held.adapter, out, |from, to| {
                write(&self.claim_of(index, from, true), to)
            });
        }
    }

    /// Begins a broadcast claim or release.
    pub(super) fn begin_broadcast(
        &mut self,
        index: usize,
        phase: NamePhase,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        self.names[index].address = 0;
        self.names[index].phase = phase;
        self.restart_request(index, self.names[index].server, now, out);
    }

    /// Returns the fields of a request that claims the local name at `index` for `address`.
    pub(super) fn claim_of(&self, index: usize, address: Ipv4Addr, broadcast: bool) -> Claim<'_> {
        let held = &self.names[index];
        let profile = &self.config.profile;
        Claim {
            id: held.id,
            name: &held.name,
            scope: &self.config.scope,
            nb_flags: self.flags_of(index),
            address,
            ttl: if broadcast { profile.broadcast_ttl } else { profile.name_ttl },
            broadcast,
        }
    }

    /// Handles a server that did not respond to the name's request or could not process it.
    pub(super) fn server_failed(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let count = self.server_count();
        let swaps = self.config.profile.swaps_for_each_name && self.node_type() == NodeType::M;
        let may_fail_over =
            !self.config.profile.injected_bugs.contains(&NbtInjectedBug::NoSecondary);
        let one_server_only = matches!(self.config.profile.return_rule, ReturnRule::Cycle { .. });
        let server = self.names[index].server;
        let next = if self.has_tags() {
            self.next_of_tag(server)
        } else {
            (self.names[index].servers_tried + 1 < count).then(|| (server + 1) % count)
        };
        let held = &mut self.names[index];
        match (held.phase, next) {
            (NamePhase::Probe, _) => self.set_refresh_timer(index),
            (NamePhase::Release, _) => self.release_answered(index, false, now, out),
            (NamePhase::Refresh, _) if one_server_only => self.refresh_failed(index, now, out),
            (_, Some(mut next)) if may_fail_over => {
                held.servers_tried += 1;
                if swaps {
                    // If another name has just swapped the servers, this swaps them back.
                    next = (self.choice.current + 1) % count;
                    self.use_server(next, now, out);
                }
                self.restart_request(index, next, now, out);
            }
            _ => self.all_servers_failed(index, now, out),
        }
    }

    fn all_servers_failed(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.suspend_servers(now, out);
        if self.names[index].phase == NamePhase::Refresh {
            return self.refresh_failed(index, now, out);
        }
        if self.config.profile.single_server_stays_b && self.server_count() == 1 {
            self.choice.given_up = true;
        }
        match self.claims_as(index) {
            // Even a name that is already held by broadcast is claimed again.
            NodeType::H => self.begin_broadcast(index, NamePhase::ClaimBroadcast, now, out),
            _ => self.retry_later(index, now, out),
        }
    }

    /// Continues a broadcast claim to which no host objected. Sends an overwrite demand if this
    /// Windows version uses one, and otherwise completes the claim.
    pub(super) fn claim_unopposed(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        if !self.config.profile.overwrite_demand {
            return self.claimed_by_broadcast(index, now, out);
        }
        self.names[index].phase = NamePhase::Overwrite;
        self.names[index].tries = 0;
        self.send_request(index, now, out);
    }

    /// Completes a successful broadcast claim.
    pub(super) fn claimed_by_broadcast(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        self.set_state(index, NameState::Registered { by: Registrar::Broadcast }, out);
        self.set_refresh_timers();
        if self.claims_as(index) == NodeType::M && self.can_use_servers_now(now) {
            self.ask_server(index, NamePhase::Claim, self.choice.current, now, out);
        } else {
            self.retry_later(index, now, out);
        }
    }

    /// Handles a positive response to a claim, refresh or probe.
    pub(super) fn on_granted(&mut self, index: usize, ttl: u32, now: SimTime, out: &mut NbtOut) {
        let more = if self.adapters_forgotten { 0 } else { self.addresses_of(index).1.len() };
        let LocalName { server, phase, .. } = self.names[index];
        let state = NameState::Registered { by: Registrar::Wins(self.server_address(server)) };
        let held = &mut self.names[index];
        // RFC 1002 4.2.5: a time to live of zero means infinite.
        let ttl_min = self.config.profile.ttl_min.secs().min(u64::from(u32::MAX)) as u32;
        held.ttl = if ttl == 0 { TTL_FOREVER } else { ttl.max(ttl_min) };
        held.granted_at = now;
        if usize::from(held.address) < more {
            // The name must count as held after its first address, because the server queries that
            // address to check that the next one belongs to the same host.
            held.address += 1;
            self.set_state(index, state, out);
            return self.restart_request(index, server, now, out);
        }
        held.phase = NamePhase::Idle;
        held.address = 0;
        held.failed = false;
        held.claim_again = false;
        self.set_state(index, state, out);
        self.granted = true;
        self.choice.attempts = 0;
        self.answered_registration(phase, server, now, out);
        self.set_refresh_timers();
    }

    /// Makes a server that answered a registration or refresh the server in use (Q247559).
    fn answered_registration(
        &mut self,
        phase: NamePhase,
        server: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let rule = self.config.profile.return_rule;
        if server == self.choice.current {
            self.choice.down_until = SimTime::ZERO;
            if phase == NamePhase::Refresh && self.choice.failback == FailbackState::Hold {
                // The primary was tried first and did not respond, so probe it for another hour.
                self.choice.begin_grace(rule, now);
            }
            return;
        }
        let is_failback = server == 0 && self.choice.failback != FailbackState::Primary;
        self.use_server(server, now, out);
        // That all names are refreshed at once is a guess; no source documents it.
        if is_failback {
            let primary = NameState::Registered { by: Registrar::Wins(self.server_list()[0]) };
            for held in &mut self.names {
                if held.phase == NamePhase::Idle && held.is_at_server() && held.state != primary {
                    held.timer = now;
                    held.failed = true; // keeps the timer until the refresh
                }
            }
        }
    }

    /// Handles a negative response from a server or, during a broadcast claim, from another host.
    pub(super) fn on_refused(
        &mut self,
        index: usize,
        rcode: Rcode,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let phase = self.names[index].phase;
        let from_server = self.names[index].awaits_server();
        match rcode {
            Rcode::ServerFailure | Rcode::FormatError | Rcode::Unsupported if from_server => {
                self.server_failed(index, now, out);
            }
            Rcode::NameError if matches!(phase, NamePhase::Refresh | NamePhase::Probe) => {
                self.schedule_claim(index, now);
            }
            _ => {
                if from_server {
                    self.choice.down_until = SimTime::ZERO;
                }
                self.lose_name(index, EVENT_DUPLICATE, from, out);
            }
        }
    }

    /// Marks the name as in conflict, after which it is not used, defended or retried
    /// automatically.
    pub(super) fn lose_name(&mut self, index: usize, event: u16, from: Ipv4Addr, out: &mut NbtOut) {
        let held = &mut self.names[index];
        held.phase = NamePhase::Idle;
        held.timer = SimTime::MAX;
        held.ttl = TTL_FOREVER;
        let name = held.name;
        self.set_state(index, NameState::Conflict, out);
        out.push(NbtOutput::Event { id: event, name, from });
        self.report_refused(index, from, out);
        self.set_refresh_timers();
    }

    /// Returns how long to suspend retries after a WACK that requests `seconds` (RFC 1001
    /// 15.1.5.2).
    pub(super) fn wack_wait(&self, seconds: u32, out: &mut NbtOut) -> SimDuration {
        let longest = WACK_LIMIT.max as u32;
        if seconds > longest {
            out.push(NbtOutput::LimitReached(&WACK_LIMIT));
        }
        SimDuration::from_secs(seconds.min(longest).into()).max(self.config.profile.server_timeout)
    }
}

/// Writes a release request, which has a time to live of zero.
pub(super) fn release(claim: &Claim<'_>, buffer: &mut Vec<u8>) {
    compose::release(&Claim { ttl: 0, ..*claim }, buffer);
}
