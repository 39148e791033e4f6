//! The state coverage of membership: a node's part in joins and regroups against packets and timers.

use super::join::JoinPhase;
use super::{Membership, Mode};
use crate::wire::{ClusterBody, Packet, RegroupStage, Wire};
use winstorm_base::{CellCounts, SimTime, state_machine};

state_machine! {
    /// A node's relation to the cluster, and the stage of its join or regroup.
    static MEMBERSHIP = "cluster membership";
    enum State {
        Outside = "not a member",
        Seeking = "seeking sponsor",
        Joining = "joining",
        BackingOff = "backing off",
        Member = "member",
        Sponsoring = "sponsoring",
        Activate = "regroup: activate",
        Closing = "regroup: closing",
        Pruning = "regroup: pruning",
        Cleanup = "regroup: cleanup",
        ShuttingDown = "shutting down",
    }
    enum Input {
        Heartbeat = "heartbeat",
        Regroup = "regroup",
        Segment = "RPC segment",
        Poison = "poison",
        Leave = "leave",
        ShutsDown = "shutdown notice",
        Probe = "probe",
        Join = "join request",
        Offer = "offer",
        Refusal = "refusal",
        HeartbeatTimer = "heartbeat timer",
        RegroupTimer = "regroup timer",
        ResendTimer = "resend timer",
        JoinTimer = "join timer",
    }
    impossible {
        (Outside, HeartbeatTimer | RegroupTimer | ResendTimer | JoinTimer) =>
            "A node cancels all timers when it leaves the cluster or stops seeking a sponsor.",
        (Seeking | Joining | BackingOff | ShuttingDown, HeartbeatTimer) =>
            "Only a member that is not shutting down schedules heartbeats.",
        (state, RegroupTimer) if !matches!(state, Activate | Closing | Pruning | Cleanup) =>
            "The timer is part of the regroup.",
        (Member, JoinTimer) => "The timer is part of the joiner's or the sponsor's state.",
    }
}

impl Membership {
    pub(super) fn cover_datagram(&self, bytes: &[u8], cells: &mut CellCounts) {
        let Ok(packet) = Packet::decode(bytes) else { return };
        let input = match packet.body {
            ClusterBody::Heartbeat { .. }
            | ClusterBody::HeartbeatRequest(_)
            | ClusterBody::HeartbeatResponse(_) => Input::Heartbeat,
            ClusterBody::Regroup(_) => Input::Regroup,
            ClusterBody::Segment(_) => Input::Segment,
            ClusterBody::Poison { .. } => Input::Poison,
            ClusterBody::Leave { .. } | ClusterBody::Reset => Input::Leave,
            ClusterBody::ShutsDown { .. } => Input::ShutsDown,
            ClusterBody::Probe(_) | ClusterBody::Seek(_) => Input::Probe,
            ClusterBody::Join(_) => Input::Join,
            ClusterBody::Offer { .. } | ClusterBody::View(_) => Input::Offer,
            ClusterBody::Refusal { .. } => Input::Refusal,
            // Ballots count for the quorum.
            ClusterBody::Ballot(_) | ClusterBody::Unknown { .. } => return,
        };
        cells.record(self.covered_state(), input);
    }

    /// Records the timers that are due at `now`, all with the state before the first is handled.
    pub(super) fn cover_timers(&self, now: SimTime, cells: &mut CellCounts) {
        for (due, input) in [
            (self.heartbeat_due, Input::HeartbeatTimer),
            (self.regroup.as_ref().map(|regroup| regroup.next_tick), Input::RegroupTimer),
            (self.rpc_due, Input::ResendTimer),
            (self.next_join_deadline(), Input::JoinTimer),
        ] {
            if due.is_some_and(|due| due <= now) {
                cells.record(self.covered_state(), input);
            }
        }
    }

    fn covered_state(&self) -> State {
        let phase = self.joining.as_ref().map(|joining| joining.phase);
        let stage = self.regroup.as_ref().map(|regroup| regroup.stage);
        match (phase, stage) {
            _ if self.mode == Mode::Down => State::Outside,
            (Some(JoinPhase::Seeking), _) => State::Seeking,
            (Some(JoinPhase::BackingOff), _) => State::BackingOff,
            (Some(_), _) => State::Joining,
            (_, Some(RegroupStage::Activate)) => State::Activate,
            (_, Some(RegroupStage::Closing)) => State::Closing,
            (_, Some(RegroupStage::Pruning)) => State::Pruning,
            (_, Some(_)) => State::Cleanup,
            _ if self.silenced => State::ShuttingDown,
            _ if self.sponsoring.is_some() => State::Sponsoring,
            _ => State::Member,
        }
    }
}
