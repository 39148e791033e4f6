//! A shared SCSI bus with the hosts that are attached to it.

use crate::host_state::HostId;
use crate::shared::{SharedBus, Signature};
use winstorm_base::{SuspendedRngStream, TimerId};

/// A shared bus together with the hosts attached to it.
#[derive(Clone, Debug)]
pub(super) struct AttachedBus {
    pub(crate) bus: SharedBus,
    pub(crate) hosts: Vec<HostId>,
    pub(super) letters: Vec<(char, Signature)>,
    pub(crate) timer: TimerId,
    pub(crate) rng: SuspendedRngStream,
}
