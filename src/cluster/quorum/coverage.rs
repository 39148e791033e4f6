//! The state coverage of the quorum: a node's hold on it against the notices that concern it.

use super::Quorum;
use crate::context::Notice;
use crate::{DiskId, NodeId};
use winstorm_base::{CellCounts, state_machine};

state_machine! {
    /// A node's hold on the quorum.
    static QUORUM = "cluster quorum";
    enum State {
        Starting = "starting",
        Elsewhere = "owned elsewhere",
        Arbitrating = "arbitrating",
        Unmounted = "owner, not mounted",
        Opening = "opening the log",
        Open = "open",
        Logging = "logging",
        Closing = "closing",
    }
    enum Input {
        Ballot = "ballot",
        Arbitrate = "arbitration wanted",
        Regrouped = "members changed",
        Mounted = "disk online",
        MountFailed = "disk failed",
        Lost = "reservation lost",
        Release = "release wanted",
        Change = "database change",
        File = "file request",
        Stop = "service stops",
    }
    impossible {
        (Starting, Change | Arbitrate | Regrouped) => "Only members update and regroup.",
    }
}

impl Quorum {
    /// Records `notice` if it concerns the quorum, whose disk is `own`.
    pub(crate) fn cover_notice(
        &self,
        notice: &Notice,
        own: Option<DiskId>,
        me: NodeId,
        cells: &mut CellCounts,
    ) {
        let input = match *notice {
            Notice::BallotArrived { .. } => Input::Ballot,
            Notice::Arbitrate => Input::Arbitrate,
            Notice::MembersChanged { .. } => Input::Regrouped,
            Notice::DiskOnline { disk, ok: true } if own == Some(disk) => Input::Mounted,
            Notice::DiskOnline { disk, ok: false } if own == Some(disk) => Input::MountFailed,
            Notice::ReservationLost { disk } if own == Some(disk) => Input::Lost,
            Notice::GiveDisk { disk, .. } if own == Some(disk) => Input::Release,
            Notice::WriteLog { .. } => Input::Change,
            Notice::QuorumFile { .. } => Input::File,
            Notice::AllOffline => Input::Stop,
            _ => return,
        };
        cells.record(self.covered_state(me), input);
    }

    fn covered_state(&self, me: NodeId) -> State {
        if self.arbitration.is_running() {
            State::Arbitrating
        } else if !self.in_cluster {
            State::Starting
        } else if self.owner != Some(me) {
            State::Elsewhere
        } else if !self.volume.is_open() {
            State::Unmounted
        } else if self.is_closed {
            State::Closing
        } else if self.opening.is_some() {
            State::Opening
        } else if self.journal.logging_wanted {
            State::Logging
        } else {
            State::Open
        }
    }
}
