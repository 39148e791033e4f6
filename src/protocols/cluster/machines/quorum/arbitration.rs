//! Arbitration for the quorum disk by challenge and defence (KB 309186, US6279032).
//!
//! The owner defends by renewing its reservation, whether or not it knows of a challenge. A
//! challenger breaks the reservation with a bus reset, waits for longer than two renewals and then
//! reserves the disk; a conflict means that the owner is alive. There is no lease on the disk and
//! no common clock, so an owner that is paused for longer than the challenger waits loses even
//! though it is alive.
//!
//! NT 4.0 lets the owner decide immediately, so the owner may take the data disks of a node that
//! does not yet know it has lost (Q289863). From Windows 2000 SP1 on, every node takes at least
//! [`arbitration_min`](crate::ClusterProfile::arbitration_min).

use crate::machines::context::{Context, Notice};
use crate::machines::disks::DiskDriver;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, Part, ScsiCommand, ScsiResult, Ticket};
use crate::machines::wire::DiskId;
use winstorm_base::{SimDuration, SimTime};

/// The state machine that arbitrates for the quorum disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Arbitration {
    phase: Phase,
    /// The earliest time at which the current arbitration may be reported as won.
    earliest: SimTime,
    /// The deadline of the current arbitration. If there is no result by then, this node loses.
    latest: SimTime,
    /// The number of the latest SCSI command sent.
    command: u32,
    /// The time at which the latest command was sent.
    sent: SimTime,
}

/// The role that this node takes in an arbitration.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Strategy {
    /// The node holds the disk and defends it against challengers. The result is not reported
    /// before the minimum arbitration time has passed.
    Defend,
    /// The node holds the disk and expects no challenger.
    Keep,
    /// The node holds the disk but does not defend it, so any challenger can take it.
    Yield,
    /// The node does not hold the disk.
    Challenge {
        /// The time to wait after resetting the bus before trying to reserve the disk.
        wait: SimDuration,
    },
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    /// The owner is checking that it still holds the disk.
    ///
    /// After a successful check, the owner defends the disk until the time `until`. If `until` is
    /// `None`, the owner wins immediately instead.
    Checking { until: Option<SimTime> },
    /// The owner still holds the disk and is waiting out any challenge. At `until`, the owner
    /// checks its reservation one last time, and that check decides the arbitration.
    Defending { until: SimTime },
    /// The owner has stopped defending the disk. The owner takes the disk back at `until` unless a
    /// challenger has claimed it by then.
    Yielding { until: SimTime },
    /// The bus reset is in progress.
    Resetting { wait: SimDuration },
    /// The bus reset is complete, and the reservation is attempted at `until`.
    Waiting { wait: SimDuration, until: SimTime },
    /// The reservation is in progress.
    Reserving { wait: SimDuration },
    /// The disk has been reserved. The node waits until `until` before it reports that it has won
    /// the arbitration.
    Settling { until: SimTime },
}

impl Arbitration {
    /// Returns `true` if an arbitration is in progress.
    pub(super) fn is_running(&self) -> bool {
        self.phase != Phase::Idle
    }

    /// Starts an arbitration, whose outcome is reported in an `Arbitrated` notice.
    ///
    /// Does nothing if an arbitration is already in progress, because that arbitration's result
    /// also answers this request.
    pub(super) fn begin(
        &mut self,
        strategy: Strategy,
        disk: DiskId,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        if self.is_running() {
            return;
        }
        let now = cx.now.time;
        let profile = &cx.config.profile;
        self.earliest = now + profile.arbitration_min;
        self.latest = now + profile.arbitration_max;
        let challenge = matches!(strategy, Strategy::Challenge { .. });
        cx.observe(ClusterObservation::ArbitrationBegan { challenge });
        match strategy {
            Strategy::Defend | Strategy::Keep => {
                let at_once = strategy == Strategy::Keep || profile.arbitration_min.is_zero();
                let until = (!at_once).then_some(self.earliest);
                self.phase = Phase::Checking { until };
                self.send(disk, ScsiCommand::Reserve, cx);
            }
            Strategy::Yield => {
                disks.yield_to_others(disk, cx);
                self.phase = Phase::Yielding { until: self.latest };
                // A challenger that detected the failure first has already reset the bus, and a
                // renewal may have reserved the disk again since.
                self.send(disk, ScsiCommand::Release, cx);
            }
            Strategy::Challenge { wait } => {
                self.phase = Phase::Resetting { wait };
                self.send(disk, ScsiCommand::Reset, cx);
            }
        }
    }

    /// Handles the completion of one of the arbitration's SCSI commands.
    pub(super) fn scsi(
        &mut self,
        ticket: Ticket,
        result: ScsiResult,
        disk: DiskId,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        if ticket.number != self.command || !self.is_running() {
            return;
        }
        let now = cx.now.time;
        let profile = &cx.config.profile;
        match (self.phase, result) {
            (Phase::Checking { until: None }, ScsiResult::Done) => {
                disks.adopt(disk, self.sent, cx);
                self.end(true, cx);
            }
            (Phase::Checking { until: Some(until) }, ScsiResult::Done) => {
                disks.adopt(disk, self.sent, cx);
                self.phase = Phase::Defending { until: until.max(now) };
            }
            (Phase::Resetting { wait }, ScsiResult::Done) => {
                self.phase = Phase::Waiting { wait, until: now + wait };
            }
            (Phase::Reserving { .. }, ScsiResult::Done) => {
                // A winner that finished before the minimum arbitration time waits out the
                // remainder.
                disks.adopt(disk, self.sent, cx);
                let until = self.earliest;
                if until > now && !profile.injected_bugs.hasty_challenger {
                    self.phase = Phase::Settling { until };
                } else {
                    self.end(true, cx);
                }
            }
            (Phase::Reserving { wait }, ScsiResult::Disturbed) if now + wait <= self.latest => {
                // Another challenger's reset may have broken the reservation of a live owner.
                self.phase = Phase::Waiting { wait, until: now + wait };
            }
            (
                Phase::Checking { .. } | Phase::Resetting { .. } | Phase::Reserving { .. },
                failure,
            ) => {
                match failure {
                    ScsiResult::Missing => cx.log(ClusterEvent::DiskMissing { disk }),
                    ScsiResult::Failed => cx.log(ClusterEvent::DiskSilent { disk }),
                    _ => {}
                }
                disks.lost(disk, cx);
                self.end(false, cx);
            }
            _ => {}
        }
    }

    /// Advances the arbitration if its timer has expired.
    pub(super) fn on_deadline(
        &mut self,
        disk: DiskId,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        let now = cx.now.time;
        if self.next_deadline().is_none_or(|at| at > now) {
            return;
        }
        match self.phase {
            Phase::Defending { .. } => {
                // Check once more: the last renewal may predate the challenger's reservation.
                if disks.is_held(disk) {
                    self.phase = Phase::Checking { until: None };
                    self.send(disk, ScsiCommand::Reserve, cx);
                } else {
                    self.end(false, cx);
                }
            }
            Phase::Settling { .. } => self.end(disks.is_held(disk), cx),
            Phase::Yielding { .. } => {
                self.phase = Phase::Checking { until: None };
                self.send(disk, ScsiCommand::Reserve, cx);
            }
            Phase::Waiting { .. } if now > self.latest => self.end(false, cx),
            Phase::Waiting { wait, .. } => {
                self.phase = Phase::Reserving { wait };
                let minds = cx.config.profile.challenger_minds_resets;
                let reserve = ScsiCommand::ReserveUndisturbed;
                self.send(disk, if minds { reserve } else { ScsiCommand::Reserve }, cx);
            }
            // The bus is not responding.
            Phase::Checking { .. } | Phase::Resetting { .. } | Phase::Reserving { .. } => {
                disks.lost(disk, cx);
                self.end(false, cx);
            }
            Phase::Idle => {}
        }
    }

    /// Returns the time at which the current phase ends, or `None` if idle.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        match self.phase {
            Phase::Defending { until }
            | Phase::Settling { until }
            | Phase::Yielding { until }
            | Phase::Waiting { until, .. } => Some(until),
            Phase::Checking { .. } | Phase::Resetting { .. } | Phase::Reserving { .. } => {
                Some(self.latest)
            }
            Phase::Idle => None,
        }
    }

    fn send(&mut self, disk: DiskId, command: ScsiCommand, cx: &mut Context<'_>) {
        self.command = self.command.wrapping_add(1);
        self.sent = cx.now.time;
        let ticket = Ticket { part: Part::Quorum, number: self.command };
        cx.scsi(ticket, disk, command);
    }

    fn end(&mut self, won: bool, cx: &mut Context<'_>) {
        self.phase = Phase::Idle;
        cx.observe(ClusterObservation::ArbitrationEnded { won });
        cx.notice(Notice::Arbitrated { won });
    }
}
