//! The state of a resource on the node that owns its group.

use super::progress::Progress;
use crate::machines::config::{GroupConfig, ResourceConfig, ResourceKind};
use crate::machines::context::Context;
use crate::machines::io::ResourceState;
use crate::machines::wire::{DiskId, NodeSet, ResourceId};
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime, TimerPhase};

/// The lifecycle phase of a resource on this node.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Phase {
    /// The resource is not running here.
    #[default]
    Idle,
    /// The resource's registry keys are being restored.
    Restoring,
    /// Online has been called, or the resource's disk is being reserved and mounted.
    Starting,
    /// The resource is running.
    Online,
    /// Offline has been called.
    Stopping,
    /// The resource's registry keys are being saved.
    Saving,
    /// The resource's disk is being released.
    ReleasingDisk,
}

/// The reason that a resource that should be online is not started.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Hold {
    /// The resource may start.
    #[default]
    Free,
    /// The resource is waiting for its restart delay.
    Delay,
    /// The resource has failed too often, or its policy forbids restarts.
    GivenUp,
}

#[derive(Clone, Debug)]
pub(super) struct Resource {
    pub config: ResourceConfig,
    /// The name of the resource's key below `Resources` in the database.
    pub guid: String,
    /// Whether the database sets the resource online or offline, or `None` if it follows its group.
    pub persistent_state: Option<bool>,
    /// Whether this is the quorum resource, which has no checkpoints, starts first and stops last.
    pub is_quorum: bool,
    /// The resources in the group that must be online before this one.
    pub needs: Vec<ResourceId>,
    /// The resources that depend on this one.
    pub needed_by: Vec<ResourceId>,
    /// Whether the resource is an address of another subnet, which stays offline on this node because
    /// its dependents have an alternative.
    pub is_standby: bool,
    pub progress: Progress,
    /// Whether the resource has failed and has not been started since.
    pub failed: bool,
    /// Whether the resource must stop as soon as its current startup step completes.
    pub abort: bool,
    /// The state that was last reported.
    pub reported_state: ResourceState,
    /// The times of the restarts within the restart period.
    pub restarts: VecDeque<SimTime>,
    /// The result that the next LooksAlive poll will return.
    pub looks_alive: bool,
    /// The result that the next IsAlive poll will return.
    pub is_alive: bool,
    /// The time at which the resource last went online on this node, or zero if it never has. Poll
    /// times are counted from it.
    pub online_at: SimTime,
    /// The phase with which the polls started at `online_at`.
    pub poll_phase: TimerPhase,
}

impl Resource {
    pub(super) fn new(config: ResourceConfig) -> Resource {
        Resource {
            config,
            guid: String::new(),
            persistent_state: None,
            is_quorum: false,
            needs: Vec::new(),
            needed_by: Vec::new(),
            is_standby: false,
            progress: Progress::default(),
            failed: false,
            abort: false,
            reported_state: ResourceState::Offline,
            restarts: VecDeque::new(),
            looks_alive: true,
            is_alive: true,
            online_at: SimTime::ZERO,
            poll_phase: TimerPhase::ZERO,
        }
    }

    pub(super) fn phase(&self) -> Phase {
        self.progress.phase()
    }

    /// Returns `true` if the database sets the resource online. `group` is the resource's group.
    pub(super) fn is_wanted(&self, group: &GroupConfig) -> bool {
        self.persistent_state.unwrap_or(group.online_at_start)
    }

    /// Returns the longest time for which the resource may be pending without a report.
    pub(super) fn pending_timeout(&self, cx: &Context<'_>) -> SimDuration {
        self.config.pending_timeout.unwrap_or(cx.config.profile.pending_timeout)
    }

    /// Returns the externally visible state.
    pub(super) fn state(&self) -> ResourceState {
        match self.phase() {
            Phase::Restoring | Phase::Starting => ResourceState::OnlinePending,
            Phase::Online => ResourceState::Online,
            _ if self.failed => ResourceState::Failed,
            Phase::Idle => ResourceState::Offline,
            Phase::Stopping | Phase::Saving | Phase::ReleasingDisk => ResourceState::OfflinePending,
        }
    }

    /// Returns `true` if the resource is going online or offline.
    pub(crate) fn is_pending(&self) -> bool {
        !matches!(self.phase(), Phase::Idle | Phase::Online)
    }

    /// Returns `true` if the resource's DLL has been told to start it and has not stopped it yet.
    pub(super) fn runs_in_monitor(&self) -> bool {
        matches!(self.phase(), Phase::Starting | Phase::Online | Phase::Stopping)
            && self.disk().is_none()
    }

    /// Returns the disk if this is a physical disk resource.
    pub(super) fn disk(&self) -> Option<DiskId> {
        match self.config.kind {
            ResourceKind::PhysicalDisk { disk, .. } => Some(disk),
            _ => None,
        }
    }

    /// Returns the nodes that can run the resource.
    pub(super) fn possible_owners(&self) -> NodeSet {
        self.config.eligible_owners()
    }
}
