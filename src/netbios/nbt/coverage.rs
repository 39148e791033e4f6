//! The state coverage of the NetBT client: one matrix for its own names, and one for its lookups.

use super::client::NbtClient;
use super::name_table::NamePhase;
use super::query::QueryPhase;
use super::types::NameState;
use std::net::SocketAddrV4;
use winstorm_base::{CellCounts, state_machine};
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NBSTAT};

state_machine! {
    /// The state of the local name that a packet or timer concerns.
    static NAME = "NetBT name";
    enum State {
        Absent = "absent",
        Unclaimed = "unclaimed",
        Registering = "registering",
        Broadcasting = "claiming by broadcast",
        Registered = "registered",
        HeldByBroadcast = "held by broadcast",
        Refreshing = "refreshing",
        Probing = "probing primary",
        Releasing = "releasing",
        Conflict = "in conflict",
    }
    enum Input {
        Query = "query",
        Claim = "rival registration",
        Release = "release request",
        Granted = "positive response",
        Refused = "negative response",
        Released = "release response",
        Wack = "WACK",
        Timer = "timer",
    }
    impossible { (Absent, Timer) => "The timer is part of the entry in the name table." }
}

state_machine! {
    /// The state of the lookup that a response or timer concerns.
    static LOOKUP = "NetBT lookup";
    enum LookupState {
        NoLookup = "no lookup",
        Asking = "asking server",
        Waiting = "pausing",
        Broadcasting = "broadcasting",
        ReadingFile = "reading LMHOSTS",
        Following = "following another",
    }
    enum LookupInput { Found = "positive response", NotFound = "negative response", Timer = "timer" }
    impossible { (NoLookup, Timer) => "The timer is part of the lookup." }
}

impl NbtClient {
    /// Records a received packet, unless it is the client's own broadcast or belongs to another scope.
    pub(super) fn cover_packet(
        &self,
        source: SocketAddrV4,
        broadcast: bool,
        packet: &NamePacket<'_>,
        cells: &mut CellCounts,
    ) {
        let is_echo = broadcast && self.has_address(*source.ip()) && source.port() == PORT;
        let is_status =
            packet.question.as_ref().is_some_and(|question| question.rr_type == TYPE_NBSTAT)
                || packet.answer.as_ref().is_some_and(|answer| answer.rr_type == TYPE_NBSTAT);
        let Some((name, scope)) = packet.name() else { return };
        if is_echo || is_status || *scope != self.config.scope {
            return;
        }
        let is_positive = packet.flags.rcode() == Rcode::Ok;
        let input = match (packet.flags.is_response(), packet.flags.opcode()) {
            (_, Opcode::Unknown(_)) | (false, Opcode::Wack) => return,
            (false, Opcode::Query) => Input::Query,
            (false, Opcode::Release) => Input::Release,
            (false, _) => Input::Claim,
            (true, Opcode::Query) => {
                // Prefer the lookup that has the packet's transaction ID.
                let same =
                    (0..self.queries.len()).filter(|&index| self.queries[index].name == *name);
                let index = same.min_by_key(|&index| self.queries[index].id != packet.id);
                let state = index.map_or(LookupState::NoLookup, |index| self.lookup_state(index));
                let input = if is_positive { LookupInput::Found } else { LookupInput::NotFound };
                return cells.record(state, input);
            }
            (true, Opcode::Wack) => Input::Wack,
            (true, Opcode::Release) => Input::Released,
            (true, _) if is_positive => Input::Granted,
            (true, _) => Input::Refused,
        };
        // A multihomed host can have one entry for each adapter.
        let same = (0..self.names.len()).filter(|&index| self.names[index].name == *name);
        let index = same.min_by_key(|&index| self.names[index].id != packet.id);
        cells.record(index.map_or(State::Absent, |index| self.covered_state(index)), input);
    }

    pub(super) fn cover_name_timer(&self, index: usize, cells: &mut CellCounts) {
        cells.record(self.covered_state(index), Input::Timer);
    }

    pub(super) fn cover_lookup_timer(&self, index: usize, cells: &mut CellCounts) {
        cells.record(self.lookup_state(index), LookupInput::Timer);
    }

    fn covered_state(&self, index: usize) -> State {
        let held = &self.names[index];
        match (held.phase, held.state) {
            (NamePhase::Claim, _) => State::Registering,
            (NamePhase::ClaimBroadcast | NamePhase::Overwrite, _) => State::Broadcasting,
            (NamePhase::Refresh, _) => State::Refreshing,
            (NamePhase::Probe, _) => State::Probing,
            (NamePhase::Release | NamePhase::ReleaseBroadcast, _) => State::Releasing,
            (NamePhase::Idle, NameState::Registering | NameState::Released) => State::Unclaimed,
            (NamePhase::Idle, NameState::Conflict) => State::Conflict,
            (NamePhase::Idle, _) if held.is_by_broadcast() => State::HeldByBroadcast,
            (NamePhase::Idle, NameState::Registered { .. }) => State::Registered,
        }
    }

    fn lookup_state(&self, index: usize) -> LookupState {
        match self.queries[index].phase {
            QueryPhase::Ask => LookupState::Asking,
            QueryPhase::Wait => LookupState::Waiting,
            QueryPhase::Broadcast => LookupState::Broadcasting,
            QueryPhase::File => LookupState::ReadingFile,
            QueryPhase::Follow => LookupState::Following,
        }
    }
}
