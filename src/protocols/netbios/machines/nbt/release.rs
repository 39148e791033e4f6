//! Name release (RFC 1001 15.4, MS-NBTE 3.1.7, Q140419).
//!
//! An unanswered release counts as successful. An H-node broadcasts the release only if the server
//! refused it or did not respond.

use super::client::NbtClient;
use super::name_table::{AfterRelease, NamePhase};
use super::register::release;
use super::types::{NameState, NbtOut, Registrar};
use winstorm_base::SimTime;
use winstorm_wire::name_service::NodeType;

impl NbtClient {
    /// Begins the release of a name. A name that no other host can know about is released
    /// immediately.
    pub(super) fn begin_release(
        &mut self,
        index: usize,
        after: AfterRelease,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let held = &mut self.names[index];
        held.after_release = after;
        if held.is_being_released() {
            return;
        }
        held.claim_again = false;
        held.failed = false;
        held.address = 0;
        let known =
            held.is_held() || held.phase == NamePhase::Claim || held.is_claimed_by_broadcast();
        if known && held.state != NameState::Conflict {
            self.restart_release(index, now, out);
        } else {
            self.finish_release(index, now, out);
        }
    }

    /// Starts releasing the name at `index` from the beginning. The node type determines whether
    /// the release is broadcast, sent to a name server, or both.
    pub(super) fn restart_release(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let can_ask = self.can_use_servers_now(now) && self.claims_as(index) != NodeType::B;
        // `nbtstat -RR` releases at every server, beginning with the configured primary (Q247559).
        let server = match self.names[index].after_release {
            AfterRelease::Remove => self.choice.current,
            AfterRelease::ClaimAgain => 0,
        };
        match self.releases_as(index) {
            NodeType::P | NodeType::H if can_ask => {
                self.ask_server(index, NamePhase::Release, server, now, out);
            }
            NodeType::P => self.finish_release(index, now, out),
            NodeType::M if can_ask => {
                // An M-node does both: it broadcasts one demand, then sends the request to the
                // server.
                let adapter = self.names[index].adapter;
                self.broadcast(adapter, out, |from, to| {
                    release(&self.claim_of(index, from, true), to)
                });
                self.ask_server(index, NamePhase::Release, server, now, out);
            }
            NodeType::B | NodeType::M | NodeType::H => {
                self.begin_broadcast(index, NamePhase::ReleaseBroadcast, now, out);
            }
        }
    }

    /// Returns the NetBIOS node type that determines how the name at `index` is released. This is
    /// normally the type used to claim the name. At shutdown, versions that do not broadcast
    /// releases act as a P node.
    fn releases_as(&self, index: usize) -> NodeType {
        let tells_subnet = self.is_running() || self.config.profile.broadcasts_at_shutdown;
        if tells_subnet { self.claims_as(index) } else { NodeType::P }
    }

    /// Continues the release of the name at `index` after a request to a server has ended.
    /// `accepted` is `false` if the server refused the release or did not respond.
    pub(super) fn release_answered(
        &mut self,
        index: usize,
        accepted: bool,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let count = self.server_count();
        let (_, further_addresses) = self.addresses_of(index);
        let more = further_addresses.len();
        let skips_others = self.config.profile.releases_first_adapter && !self.is_running();
        let held = &mut self.names[index];
        if !skips_others && usize::from(held.address) < more {
            held.address += 1;
            self.restart_request(index, self.names[index].server, now, out);
        } else if held.after_release == AfterRelease::ClaimAgain && held.servers_tried + 1 < count {
            held.servers_tried += 1;
            held.address = 0;
            self.restart_request(index, (self.names[index].server + 1) % count, now, out);
        } else if !accepted
            && held.after_release == AfterRelease::Remove
            && self.releases_as(index) == NodeType::H
        {
            self.begin_broadcast(index, NamePhase::ReleaseBroadcast, now, out);
        } else {
            self.finish_release(index, now, out);
        }
    }

    /// Completes a release by removing the name or claiming it again.
    pub(super) fn finish_release(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        match self.names[index].after_release {
            AfterRelease::Remove => {
                self.set_state(index, NameState::Released, out);
                self.names.remove(index);
                self.set_refresh_timers();
            }
            AfterRelease::ClaimAgain => {
                self.names[index].after_release = AfterRelease::Remove;
                self.claim_anew(index, now, out);
            }
        }
    }

    /// Releases the current address of every registered name at its server, with one request each
    /// and without waiting for responses.
    pub(super) fn release_old_address(&mut self, out: &mut NbtOut) {
        for index in 0..self.names.len() {
            if let NameState::Registered { by: Registrar::Wins(server) } = self.names[index].state
                && !self.names[index].is_being_released()
            {
                self.names[index].id = self.new_id();
                let claim = self.claim_of(index, self.address, false);
                self.send(server, out, |buffer| release(&claim, buffer));
            }
        }
    }
}
