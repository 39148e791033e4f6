//! Who holds the quorum disk: challenge and defence (KB 309186, US6279032).
//!
//! The owner defends by renewing its reservation, whether it knows of a challenge or not. A challenger
//! breaks the reservation by a bus reset, waits longer than two renewals, and reserves: a conflict means
//! that the owner lives. There is no lease on the disk and no common clock: an owner that is paused for
//! longer than the challenger waits has lost, although it is not dead.
//!
//! NT 4.0 lets the owner decide at once, so that it takes the data disks of a node that does not know yet
//! that it has lost (Q289863). From Windows 2000 SP1 on every node takes at least
//! [`arbitration_min`](crate::ClusterProfile::arbitration_min).

use crate::disks::DiskDriver;
use crate::step::{Notice, Turn};
use crate::{ClusterEvent, DiskId, Part, ScsiCommand, ScsiResult, Sighting, Ticket};
use winstorm_base::{SimDuration, SimTime};

/// An arbitration for the quorum disk.
#[derive(Debug, Default)]
pub(super) struct Arbitration {
    phase: ArbitrationPhase,
    /// The earliest time at which a winner of the present one says so.
    earliest: SimTime,
    /// When it is lost if it is not decided.
    latest: SimTime,
    /// Commands sent: the number of the latest.
    command: u32,
    /// When that was sent.
    sent: SimTime,
}

/// How this node goes about it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Manner {
    /// It holds the disk, and answers at the earliest at the shortest time of an arbitration.
    Defend,
    /// It holds the disk, and nobody will challenge.
    Keep,
    /// It holds the disk, and leaves it to whoever wants it.
    Yield,
    /// Another holds the disk, or nobody.
    Challenge {
        /// From the reset to the reservation.
        wait: SimDuration,
    },
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum ArbitrationPhase {
    #[default]
    Idle,
    /// The owner looks whether the disk is still its own, and then decides, or waits until then.
    Checking { until: Option<SimTime> },
    /// The owner is sure so far, and decides then.
    Defending { until: SimTime },
    /// The owner lets the disk go, and takes it back then if nobody wanted it.
    Yielding { until: SimTime },
    /// The reset is under way.
    Resetting { wait: SimDuration },
    /// The reset is done; the reservation is tried then.
    Waiting { wait: SimDuration, until: SimTime },
    /// The reservation is under way.
    Reserving { wait: SimDuration },
    /// The reservation is made; the answer is given then.
    Settling { until: SimTime },
}

impl Arbitration {
    /// Whether one is under way.
    pub fn is_running(&self) -> bool {
        self.phase != ArbitrationPhase::Idle
    }

    /// Begins one; ends in `Arbitrated`. Does nothing while one is under way: its end answers both.
    pub fn begin(
        &mut self,
        manner: Manner,
        disk: DiskId,
        disks: &mut DiskDriver,
        step: &mut Turn<'_>,
    ) {
        if self.is_running() {
            return;
        }
        let now = step.now.time;
        let profile = &step.config.profile;
        self.earliest = now + profile.arbitration_min;
        self.latest = now + profile.arbitration_max;
        let challenge = matches!(manner, Manner::Challenge { .. });
        step.observe(Sighting::ArbitrationBegan { challenge });
        match manner {
            Manner::Defend | Manner::Keep => {
                let at_once = manner == Manner::Keep || profile.arbitration_min.is_zero();
                let until = (!at_once).then_some(self.earliest);
                self.phase = ArbitrationPhase::Checking { until };
                self.send(disk, ScsiCommand::Reserve, step);
            }
            Manner::Yield => {
                disks.yield_to_others(disk, step);
                self.phase = ArbitrationPhase::Yielding { until: self.latest };
            }
            Manner::Challenge { wait } => {
                self.phase = ArbitrationPhase::Resetting { wait };
                self.send(disk, ScsiCommand::Reset, step);
            }
        }
    }

    /// A command of the arbitration has ended.
    pub fn scsi(
        &mut self,
        ticket: Ticket,
        result: ScsiResult,
        disk: DiskId,
        disks: &mut DiskDriver,
        step: &mut Turn<'_>,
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
                // A winner that waited less than everyone's shortest time waits for the rest of it.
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
                // Another challenger's reset may have taken the reservation of an owner that lives.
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

    /// Acts on what is due.
    pub fn on_deadline(&mut self, disk: DiskId, disks: &mut DiskDriver, step: &mut Turn<'_>) {
        let now = step.now.time;
        if self.next_deadline().is_none_or(|at| at > now) {
            return;
        }
        match self.phase {
            ArbitrationPhase::Defending { .. } => {
                // One more look: the last renewal may be older than the challenger's reservation.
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
            // The bus does not answer.
            ArbitrationPhase::Checking { .. }
            | ArbitrationPhase::Resetting { .. }
            | ArbitrationPhase::Reserving { .. } => {
                disks.lost(disk, step);
                self.end(false, step);
            }
            ArbitrationPhase::Idle => {}
        }
    }

    /// When it next wants to act.
    pub fn next_deadline(&self) -> Option<SimTime> {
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

    fn send(&mut self, disk: DiskId, command: ScsiCommand, step: &mut Turn<'_>) {
        self.command = self.command.wrapping_add(1);
        self.sent = step.now.time;
        let ticket = Ticket { part: Part::Quorum, number: self.command };
        step.scsi(ticket, disk, command);
    }

    fn end(&mut self, won: bool, step: &mut Turn<'_>) {
        self.phase = ArbitrationPhase::Idle;
        step.observe(Sighting::ArbitrationEnded { won });
        step.notice(Notice::Arbitrated { won });
    }
}
