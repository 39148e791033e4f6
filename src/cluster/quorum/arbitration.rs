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

use crate::disks::DiskDriver;
use crate::step::{ClusterContext, Notice};
use crate::{ClusterEvent, ClusterObservation, DiskId, Part, ScsiCommand, ScsiResult, Ticket};
use winstorm_base::{SimDuration, SimTime};

/// The state machine that arbitrates for the quorum disk.
#[derive(Debug, Default)]
pub(super) struct Arbitration {
    phase: ArbitrationPhase,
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
pub(super) enum ArbitrationStrategy {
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
enum ArbitrationPhase {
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
        self.phase != ArbitrationPhase::Idle
    }

    /// Starts an arbitration, whose outcome is reported in an `Arbitrated` notice.
    ///
    /// Does nothing if an arbitration is already in progress, because that arbitration's result
    /// also answers this request.
    pub(super) fn begin(
        &mut self,
        manner: ArbitrationStrategy,
        disk: DiskId,
        disks: &mut DiskDriver,
        step: &mut ClusterContext<'_>,
    ) {
        if self.is_running() {
            return;
        }
        let now = step.now.time;
        let profile = &step.config.profile;
        self.earliest = now + profile.arbitration_min;
        self.latest = now + profile.arbitration_max;
        let challenge = matches!(manner, ArbitrationStrategy::Challenge { .. });
        step.observe(ClusterObservation::ArbitrationBegan { challenge });
        match manner {
            ArbitrationStrategy::Defend | ArbitrationStrategy::Keep => {
                let at_once =
                    manner == ArbitrationStrategy::Keep || profile.arbitration_min.is_zero();
                let until = (!at_once).then_some(self.earliest);
                self.phase = ArbitrationPhase::Checking { until };
                self.send(disk, ScsiCommand::Reserve, step);
            }
            ArbitrationStrategy::Yield => {
                disks.yield_to_others(disk, step);
                self.phase = ArbitrationPhase::Yielding { until: self.latest };
            }
            ArbitrationStrategy::Challenge { wait } => {
                self.phase = ArbitrationPhase::Resetting { wait };
                self.send(disk, ScsiCommand::Reset, step);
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
        step: &mut ClusterContext<'_>,
    ) {
        if ticket.number != self.command || !self.is_running() {
            return;
        }
        let now = step.now.time;
        let profile = &step.config.profile;
        match (self.phase, result) {
            (ArbitrationPhase::Checking { until: None }, ScsiResult::Done) => {
                disks.adopt(disk, self.sent, step);
                self.end(true, step);
            }
            (ArbitrationPhase::Checking { until: Some(until) }, ScsiResult::Done) => {
                disks.adopt(disk, self.sent, step);
                self.phase = ArbitrationPhase::Defending { until: until.max(now) };
            }
            (ArbitrationPhase::Resetting { wait }, ScsiResult::Done) => {
                self.phase = ArbitrationPhase::Waiting { wait, until: now + wait };
            }
            (ArbitrationPhase::Reserving { .. }, ScsiResult::Done) => {
                // A winner that finished before the minimum arbitration time waits out the
                // remainder.
                disks.adopt(disk, self.sent, step);
                let until = self.earliest;
                if until > now && !profile.planted.hasty_challenger {
                    self.phase = ArbitrationPhase::Settling { until };
                } else {
                    self.end(true, step);
                }
            }
            (ArbitrationPhase::Reserving { wait }, ScsiResult::Disturbed)
                if now + wait <= self.latest =>
            {
                // Another challenger's reset may have broken the reservation of a live owner.
                self.phase = ArbitrationPhase::Waiting { wait, until: now + wait };
            }
            (
                ArbitrationPhase::Checking { .. }
                | ArbitrationPhase::Resetting { .. }
                | ArbitrationPhase::Reserving { .. },
                failure,
            ) => {
                match failure {
                    ScsiResult::Missing => step.log(ClusterEvent::DiskMissing { disk }),
                    ScsiResult::Failed => step.log(ClusterEvent::DiskSilent { disk }),
                    _ => {}
                }
                disks.lost(disk, step);
                self.end(false, step);
            }
            _ => {}
        }
    }

    /// Advances the arbitration if its timer has expired.
    pub(super) fn on_deadline(
        &mut self,
        disk: DiskId,
        disks: &mut DiskDriver,
        step: &mut ClusterContext<'_>,
    ) {
        let now = step.now.time;
        if self.next_deadline().is_none_or(|at| at > now) {
            return;
        }
        match self.phase {
            ArbitrationPhase::Defending { .. } => {
                // Check once more: the last renewal may predate the challenger's reservation.
                if disks.is_held(disk) {
                    self.phase = ArbitrationPhase::Checking { until: None };
                    self.send(disk, ScsiCommand::Reserve, step);
                } else {
                    self.end(false, step);
                }
            }
            ArbitrationPhase::Settling { .. } => {
                let won = disks.is_held(disk);
                self.end(won, step);
            }
            ArbitrationPhase::Yielding { .. } => {
                self.phase = ArbitrationPhase::Checking { until: None };
                self.send(disk, ScsiCommand::Reserve, step);
            }
            ArbitrationPhase::Waiting { .. } if now > self.latest => self.end(false, step),
            ArbitrationPhase::Waiting { wait, .. } => {
                self.phase = ArbitrationPhase::Reserving { wait };
                let minds = step.config.profile.challenger_minds_resets;
                let reserve = ScsiCommand::ReserveUndisturbed;
                self.send(disk, if minds { reserve } else { ScsiCommand::Reserve }, step);
            }
            // The bus is not responding.
            ArbitrationPhase::Checking { .. }
            | ArbitrationPhase::Resetting { .. }
            | ArbitrationPhase::Reserving { .. } => {
                disks.lost(disk, step);
                self.end(false, step);
            }
            ArbitrationPhase::Idle => {}
        }
    }

    /// Returns the time at which the current phase ends, or `None` if idle.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        match self.phase {
            ArbitrationPhase::Defending { until }
            | ArbitrationPhase::Settling { until }
            | ArbitrationPhase::Yielding { until }
            | ArbitrationPhase::Waiting { until, .. } => Some(until),
            ArbitrationPhase::Checking { .. }
            | ArbitrationPhase::Resetting { .. }
            | ArbitrationPhase::Reserving { .. } => Some(self.latest),
            ArbitrationPhase::Idle => None,
        }
    }

    fn send(&mut self, disk: DiskId, command: ScsiCommand, step: &mut ClusterContext<'_>) {
        self.command = self.command.wrapping_add(1);
        self.sent = step.now.time;
        let ticket = Ticket { part: Part::Quorum, number: self.command };
        step.scsi(ticket, disk, command);
    }

    fn end(&mut self, won: bool, step: &mut ClusterContext<'_>) {
        self.phase = ArbitrationPhase::Idle;
        step.observe(ClusterObservation::ArbitrationEnded { won });
        step.notice(Notice::Arbitrated { won });
    }
}
