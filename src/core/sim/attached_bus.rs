//! A shared SCSI bus with the hosts that are attached to it.

use super::shared::{SharedBus, Signature};
use crate::hosts::state::HostId;
use winstorm_base::{SuspendedRngStream, TimerId};

/// A shared bus together with the hosts attached to it.
#[derive(Clone, Debug)]
pub(super) struct AttachedBus {
    pub(super) bus: SharedBus,
    pub(super) hosts: Vec<HostId>,
    pub(super) letters: Vec<(char, Signature)>,
    pub(super) timer: TimerId,
    pub(super) rng: SuspendedRngStream,
}
