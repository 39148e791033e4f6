//! The state coverage of the WINS server: the state of a name's record against the requests,
//! replicas and timers that concern it.

use super::core::Core;
use super::record::{NameRecord, RecordState};
use winstorm_base::{CellCounts, state_machine};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode};
use winstorm_wire::{NetbiosName, ScopeId};

state_machine! {
    /// The state of the record that an input concerns. A challenge takes precedence over the rest.
    static SERVER = "WINS server";
    enum State {
        Absent = "absent",
        Active = "active",
        Released = "released",
        Tombstone = "tombstone",
        ActiveReplica = "active replica",
        ReleasedReplica = "released replica",
        TombstoneReplica = "tombstone replica",
        Static = "static",
        Challenged = "under challenge",
    }
    enum Input {
        Query = "query",
        Registration = "registration",
        Refresh = "refresh",
        Release = "release",
        Burst = "request in a burst",
        Held = "positive response",
        NotHeld = "negative response",
        ChallengeTimer = "challenge timer",
        PulledActive = "pulled active",
        PulledReleased = "pulled released",
        PulledTombstone = "pulled tombstone",
        Scavenging = "scavenging",
    }
    impossible {
        (Absent, Scavenging) => "Scavenging visits only stored records.",
        (state, ChallengeTimer) if state != Challenged => "The timer ends with its challenge.",
    }
}

impl Core {
    /// Records a request or a response to a query. `is_burst` says that burst handling answers it.
    pub(super) fn cover_packet(
        &self,
        packet: &NamePacket<'_>,
        is_burst: bool,
        cells: &mut CellCounts,
    ) {
        let input = match (packet.flags.is_response(), packet.flags.opcode()) {
            (true, Opcode::Query) if packet.flags.rcode() == Rcode::Ok => Input::Held,
            (true, Opcode::Query) => Input::NotHeld,
            (true, _) | (_, Opcode::Wack | Opcode::Unknown(_)) => return,
            _ if packet.flags.broadcast() || self.paused => return,
            (_, Opcode::Query) => Input::Query,
            (_, Opcode::Release) => Input::Release,
            _ if is_burst => Input::Burst,
            (_, Opcode::Registration | Opcode::MultihomedRegistration) => Input::Registration,
            (_, Opcode::Refresh | Opcode::RefreshAlternate) => Input::Refresh,
        };
        if let Some((name, scope)) = packet.name() {
            cells.record(self.covered_state(name, scope), input);
        }
    }

    pub(super) fn cover_replica(&self, incoming: &NameRecord, cells: &mut CellCounts) {
        let input = match incoming.state {
            RecordState::Active => Input::PulledActive,
            RecordState::Released => Input::PulledReleased,
            RecordState::Tombstone => Input::PulledTombstone,
        };
        cells.record(self.covered_state(&incoming.name, &incoming.scope), input);
    }

    pub(super) fn cover_scavenging(
        &self,
        name: &NetbiosName,
        scope: &ScopeId,
        cells: &mut CellCounts,
    ) {
        cells.record(self.covered_state(name, scope), Input::Scavenging);
    }

    pub(super) fn cover_challenge_timer(
        &self,
        name: &NetbiosName,
        scope: &ScopeId,
        cells: &mut CellCounts,
    ) {
        cells.record(self.covered_state(name, scope), Input::ChallengeTimer);
    }

    /// Notes that one challenge of a name has ended.
    pub(super) fn cover_challenge_end(&mut self, name: &NetbiosName, scope: &ScopeId) {
        let place = self.challenge_index(name, scope);
        self.challenged.swap_remove(place.expect("the challenge was noted when it began"));
    }

    fn challenge_index(&self, name: &NetbiosName, scope: &ScopeId) -> Option<usize> {
        self.challenged
            .iter()
            .position(|(other_name, other_scope)| other_name == name && other_scope == scope)
    }

    fn covered_state(&self, name: &NetbiosName, scope: &ScopeId) -> State {
        if self.challenge_index(name, scope).is_some() {
            return State::Challenged;
        }
        let Some(record) = self.names.get(name, scope) else { return State::Absent };
        match (record.state, record.owner == self.own) {
            (RecordState::Active, _) if record.is_static() => State::Static,
            (RecordState::Active, true) => State::Active,
            (RecordState::Released, true) => State::Released,
            (RecordState::Tombstone, true) => State::Tombstone,
            (RecordState::Active, false) => State::ActiveReplica,
            (RecordState::Released, false) => State::ReleasedReplica,
            (RecordState::Tombstone, false) => State::TombstoneReplica,
        }
    }
}
