//! The state coverage of global updates: a node's part in the current update against the messages
//! and results that it receives.

use super::{GlobalUpdates, Sending};
use crate::wire::UpdateMessage;
use winstorm_base::{CellCounts, state_machine};

state_machine! {
    /// A node's part in the current update. The protocol has no timers.
    static GLOBAL_UPDATE = "cluster global update";
    enum State {
        Idle = "idle",
        Forwarded = "forwarded",
        Granted = "lock granted away",
        Requested = "awaiting lock",
        Logging = "logging",
        Spreading = "sending",
        Repairing = "repairing",
    }
    enum Input {
        Ask = "forwarded proposal",
        Answer = "proposal result",
        Request = "lock request",
        Grant = "lock grant",
        Apply = "update",
        Applied = "acknowledgment",
        Unlock = "unlock",
        Report = "repair report",
        Repaired = "repair done",
        Logged = "log written",
        Regrouped = "members changed",
    }
    impossible {}
}

impl GlobalUpdates {
    pub(super) fn cover_message(&self, message: &UpdateMessage, cells: &mut CellCounts) {
        let input = match message {
            UpdateMessage::Ask { .. } => Input::Ask,
            UpdateMessage::Answer { .. } => Input::Answer,
            UpdateMessage::Request { .. } => Input::Request,
            UpdateMessage::Grant { .. } => Input::Grant,
            UpdateMessage::Apply(_) => Input::Apply,
            UpdateMessage::Applied { .. } => Input::Applied,
            UpdateMessage::Unlock { .. } => Input::Unlock,
            UpdateMessage::Report(_) => Input::Report,
            UpdateMessage::Repaired { .. } => Input::Repaired,
        };
        cells.record(self.covered_state(), input);
    }

    pub(super) fn cover_logged(&self, cells: &mut CellCounts) {
        cells.record(self.covered_state(), Input::Logged);
    }

    pub(super) fn cover_regroup(&self, cells: &mut CellCounts) {
        cells.record(self.covered_state(), Input::Regrouped);
    }

    fn covered_state(&self) -> State {
        match self.sending {
            _ if self.repairing => State::Repairing,
            Sending::Requested { .. } => State::Requested,
            Sending::Validating(_) | Sending::Logging(_) => State::Logging,
            Sending::Refreshing(_) | Sending::Spreading { .. } => State::Spreading,
            Sending::Idle if self.lock.holder.is_some() => State::Granted,
            Sending::Idle if self.forwarded_to.is_some() => State::Forwarded,
            Sending::Idle => State::Idle,
        }
    }
}
