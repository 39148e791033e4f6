//! The cluster disk driver, which reserves disks, renews the reservations and releases them (KB
//! 309186).
//!
//! A disk on the shared bus belongs to the node that holds its reservation. The owner renews every
//! reservation at the interval [`reservation_renewal`](super::ClusterProfile::reservation_renewal).
//! A bus reset clears all reservations, and the next renewal restores them. A refused renewal means
//! that another node has taken the disk, which raises [`Notice::ReservationLost`] and, for the
//! quorum disk, halts the service immediately.
//!
//! All disks of a node are renewed together, so an owner of many disks wakes no more often than an
//! owner of one. A disk is renewed from its first reservation until it is released or lost.

use super::step::{ClusterContext, Notice};
use crate::{
    ClusterConfig, ClusterEvent, ClusterObservation, DiskId, HaltReason, Part, ResourceKind,
    ScsiCommand, ScsiResult, Ticket,
};
use std::collections::BTreeMap;
use winstorm_base::SimTime;

/// The number of attempts to break another node's reservation before the disk counts as
/// unavailable. A live owner restores its reservation at the next renewal, so more attempts would
/// only disturb the bus (Q234544).
const BREAKS_MAX: u8 = 3;

/// The number of low bits of a SCSI command's ticket number that hold the disk ID. The high bits
/// hold a command counter, which allows a late reply to an older command to be recognized.
const DISK_BITS: u32 = 16;

/// The cluster disk driver of a node.
#[derive(Debug, Default)]
pub(super) struct DiskDriver {
    /// The disks that have been requested since the service started.
    disks: BTreeMap<DiskId, ManagedDisk>,
    /// The time of the next renewal, or `None` if this node holds no disk.
    renewal: Option<SimTime>,
    /// The number of commands sent, used to number tickets.
    commands: u32,
    /// The time at which this driver last sent a bus reset of its own.
    reset_sent: Option<SimTime>,
}

/// This node's state for one disk.
#[derive(Debug, Default)]
struct ManagedDisk {
    held: bool,
    mounted: bool,
    /// Whether this node has stopped defending the disk so that another node can take it (KB
    /// 286342). Instead of renewing the reservation, the node then only tests periodically whether
    /// the disk has been taken.
    yielded: bool,
    /// The time at which the last successful renewal was sent.
    renewed: SimTime,
    /// The ticket number and send time of the renewal in progress.
    renewing: Option<(u32, SimTime)>,
    /// The ticket number, kind and send time of the command in progress.
    busy: Option<(u32, DiskActivity, SimTime)>,
    goal: DiskGoal,
    /// The number of times this node has tried to break another node's reservation during the
    /// current attempt to take the disk.
    breaks: u8,
    /// The time until which this node waits before reserving the disk, after it broke another
    /// node's reservation. The wait lets an owner that is still alive restore its reservation.
    wait: Option<SimTime>,
}

/// The state that a disk has been requested to reach.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum DiskGoal {
    #[default]
    Nothing,
    Take {
        skip_chkdsk: bool,
        conditional_mount: bool,
    },
    Give {
        orderly: bool,
    },
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum DiskActivity {
    Reserve,
    Break,
    Mount,
    Dismount,
    Release,
}

/// Returns the quorum disk with its `skip_chkdsk` and `conditional_mount` settings, or `None` if
/// the quorum is not on a disk.
pub(super) fn quorum_mount(config: &ClusterConfig) -> Option<(DiskId, bool, bool)> {
    match config.quorum_resource()?.kind {
        ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount } => {
            Some((disk, skip_chkdsk, conditional_mount))
        }
        _ => None,
    }
}

impl DiskDriver {
    /// Returns `true` if this node holds the disk and has mounted it.
    pub(crate) fn is_mounted(&self, disk: DiskId) -> bool {
        self.disks.get(&disk).is_some_and(|d| d.mounted)
    }

    /// Returns `true` if this node believes that it holds the disk's reservation.
    pub(crate) fn is_held(&self, disk: DiskId) -> bool {
        self.disks.get(&disk).is_some_and(|d| d.held)
    }

    /// Reserves and mounts a disk, or only mounts it if it is already reserved. Completes with a
    /// `DiskOnline` notice.
    pub(crate) fn take(
        &mut self,
        disk: DiskId,
        skip: bool,
        conditional: bool,
        step: &mut ClusterContext<'_>,
    ) {
        let it = self.disks.entry(disk).or_default();
        it.goal = DiskGoal::Take { skip_chkdsk: skip, conditional_mount: conditional };
        it.breaks = 0;
        self.advance(disk, step);
    }

    /// Releases a disk. Completes with a `DiskOffline` notice.
    ///
    /// If `orderly` is `false`, the volume is not dismounted first and unwritten data may be lost.
    pub(crate) fn give(&mut self, disk: DiskId, orderly: bool, step: &mut ClusterContext<'_>) {
        let it = self.disks.entry(disk).or_default();
        it.goal = DiskGoal::Give { orderly };
        it.wait = None;
        self.advance(disk, step);
    }

    /// Marks a disk as held and starts renewing its reservation. Called after quorum arbitration
    /// has reserved the disk; `sent` is the time at which that reserve command was sent.
    pub(crate) fn adopt(&mut self, disk: DiskId, sent: SimTime, step: &mut ClusterContext<'_>) {
        let it = self.disks.entry(disk).or_default();
        if std::mem::take(&mut it.yielded) {
            step.observe(ClusterObservation::DiskHeld { disk, held: true });
        }
        it.renewed = it.renewed.max(sent);
        self.held(disk, step);
    }

    /// Stops renewing a disk so that a challenger can take it. [`DiskDriver::adopt`] resumes
    /// renewal.
    pub(crate) fn yield_to_others(&mut self, disk: DiskId, step: &mut ClusterContext<'_>) {
        if let Some(it) = self.disks.get_mut(&disk)
            && !std::mem::replace(&mut it.yielded, true)
        {
            step.observe(ClusterObservation::DiskHeld { disk, held: false });
        }
    }

    /// Handles the loss of a reservation, because another node holds the disk or the disk does not
    /// respond.
    pub(crate) fn lost(&mut self, disk: DiskId, step: &mut ClusterContext<'_>) {
        let Some(it) = self.disks.get_mut(&disk).filter(|it| it.held) else { return };
        (it.held, it.mounted, it.renewing, it.yielded) = (false, false, None, false);
        step.observe(ClusterObservation::DiskHeld { disk, held: false });
        match it.goal {
            DiskGoal::Take { .. } => {
                (it.goal, it.busy) = (DiskGoal::Nothing, None);
                step.notice(Notice::DiskOnline { disk, ok: false });
            }
            DiskGoal::Give { .. } => self.advance(disk, step),
            DiskGoal::Nothing => {}
        }
        step.notice(Notice::ReservationLost { disk });
        if step.config.quorum_disk() == Some(disk) {
            step.notice(Notice::Halt(HaltReason::LostQuorum));
        }
        self.stop_renewal_if_idle();
    }

    /// Handles the completion of one of the driver's SCSI commands.
    pub(crate) fn scsi(
        &mut self,
        ticket: Ticket,
        result: ScsiResult,
        step: &mut ClusterContext<'_>,
    ) {
        let disk = DiskId((ticket.number & ((1 << DISK_BITS) - 1)) as u16);
        let Some(it) = self.disks.get_mut(&disk) else { return };
        if let Some((_, sent)) = it.renewing.filter(|(number, _)| *number == ticket.number) {
            it.renewing = None;
            self.renewal_ended(disk, sent, result, step);
        } else if let Some((_, doing, sent)) = it.busy.filter(|b| b.0 == ticket.number) {
            it.busy = None;
            self.command_ended(disk, doing, sent, result, step);
        }
    }

    /// Drops all disks immediately without sending any command.
    ///
    /// Unwritten data is lost, and the reservations remain until another node breaks them.
    pub(crate) fn halt(&mut self, step: &mut ClusterContext<'_>) {
        for (disk, _) in self.disks.iter().filter(|(_, it)| it.held) {
            step.observe(ClusterObservation::DiskHeld { disk: *disk, held: false });
        }
        *self = DiskDriver { commands: self.commands, ..DiskDriver::default() };
    }

    /// Retries the disks whose wait has ended, and renews the reservations if that is due.
    pub(crate) fn on_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        let is_due = |it: &ManagedDisk| it.wait.is_some_and(|wait| wait <= now);
        let due: Vec<DiskId> =
            self.disks.iter().filter(|(_, it)| is_due(it)).map(|(disk, _)| *disk).collect();
        for disk in due {
            if let Some(it) = self.disks.get_mut(&disk) {
                it.wait = None;
            }
            self.advance(disk, step);
        }
        if self.renewal.is_some_and(|at| at <= now) {
            self.renewal = Some(now + step.config.profile.reservation_renewal);
            self.renew(step);
        }
    }

    /// Returns the time of the next retry or renewal.
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.disks.values().filter_map(|it| it.wait).chain(self.renewal).min()
    }

    /// Renews every reservation.
    fn renew(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        let profile = &step.config.profile;
        let mut late = Vec::new();
        for (disk, it) in &mut self.disks {
            if !it.held || it.renewing.is_some() {
                continue;
            }

            // A node that stalled for longer than a challenger waits may have lost the disk, even
            // if it is free again.
            let slept = now.since(it.renewed) >= profile.challenge_wait;
            if profile.late_renewal_is_loss && slept && !it.yielded {
                late.push(*disk);
                continue;
            }
            let ticket = next_ticket(&mut self.commands, *disk);
            it.renewing = Some((ticket.number, now));
            let command = if it.yielded { ScsiCommand::Test } else { ScsiCommand::Reserve };
            step.scsi(ticket, *disk, command);
        }
        for disk in late {
            step.log(ClusterEvent::ReservationLost { disk });
            self.lost(disk, step);
        }
    }

    fn renewal_ended(
        &mut self,
        disk: DiskId,
        sent: SimTime,
        result: ScsiResult,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(it) = self.disks.get_mut(&disk).filter(|it| it.held) else { return };
        match result {
            ScsiResult::Done if it.yielded => {}
            ScsiResult::Done => it.renewed = it.renewed.max(sent),
            ScsiResult::Conflict => {
                let is_quorum = step.config.quorum_disk() == Some(disk);
                if step.config.profile.loser_breaks_reservation && !is_quorum {
                    // Q289863: the node takes the disk back by force and writes to a volume that
                    // another node has mounted. Only this disk is reset; the quorum owner would
                    // defend the quorum disk and win.
                    let reset = next_ticket(&mut self.commands, disk);
                    step.scsi(reset, disk, ScsiCommand::ResetDisk);
                    let reserve = next_ticket(&mut self.commands, disk);
                    it.renewing = Some((reserve.number, step.now.time));
                    step.scsi(reserve, disk, ScsiCommand::Reserve);
                    return;
                }
                step.log(ClusterEvent::ReservationLost { disk });
                self.lost(disk, step);
            }
            ScsiResult::Disturbed => {}
            ScsiResult::Missing | ScsiResult::Failed | ScsiResult::Corrupt => {
                step.log(ClusterEvent::DiskSilent { disk });
                self.lost(disk, step);
            }
        }
    }

    fn command_ended(
        &mut self,
        disk: DiskId,
        doing: DiskActivity,
        sent: SimTime,
        result: ScsiResult,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(it) = self.disks.get_mut(&disk) else { return };
        let now = step.now.time;
        match (doing, result) {
            (DiskActivity::Reserve, ScsiResult::Done) => {
                it.renewed = sent;
                self.held(disk, step);
            }
            (DiskActivity::Reserve, ScsiResult::Conflict) => {
                if matches!(it.goal, DiskGoal::Take { .. }) {
                    return self.break_reservation(disk, sent, step);
                }
            }
            (DiskActivity::Break, ScsiResult::Done) => {
                it.wait = Some(now + step.config.profile.data_disk_wait);
            }
            (DiskActivity::Mount, ScsiResult::Done) => it.mounted = it.held,
            (DiskActivity::Mount, ScsiResult::Conflict) => {
                step.log(ClusterEvent::ReservationLost { disk });
                return self.lost(disk, step);
            }
            (DiskActivity::Dismount, _) => it.mounted = false,
            (DiskActivity::Release, _) => self.released(disk, step),
            (DiskActivity::Reserve | DiskActivity::Break | DiskActivity::Mount, failure) => {
                return self.take_failed(disk, failure, step);
            }
        }
        self.advance(disk, step);
    }

    /// Sends the next command for a disk, unless one is in progress.
    fn advance(&mut self, disk: DiskId, step: &mut ClusterContext<'_>) {
        let Some(it) = self.disks.get_mut(&disk) else { return };
        if it.busy.is_some() {
            return;
        }
        let (doing, command) = match it.goal {
            DiskGoal::Nothing => return,
            DiskGoal::Take { .. } if it.mounted => {
                it.goal = DiskGoal::Nothing;
                return step.notice(Notice::DiskOnline { disk, ok: true });
            }
            DiskGoal::Take { .. } if it.wait.is_some() => return,
            DiskGoal::Take { .. } if !it.held => (DiskActivity::Reserve, ScsiCommand::Reserve),
            DiskGoal::Take { skip_chkdsk, conditional_mount } => {
                (DiskActivity::Mount, ScsiCommand::Mount { skip_chkdsk, conditional_mount })
            }
            DiskGoal::Give { orderly: true } if it.mounted => {
                (DiskActivity::Dismount, ScsiCommand::Dismount)
            }
            DiskGoal::Give { .. } if it.held => {
                it.mounted = false;
                (DiskActivity::Release, ScsiCommand::Release)
            }
            DiskGoal::Give { .. } => {
                it.goal = DiskGoal::Nothing;
                return step.notice(Notice::DiskOffline { disk });
            }
        };
        let ticket = next_ticket(&mut self.commands, disk);
        it.busy = Some((ticket.number, doing, step.now.time));
        step.scsi(ticket, disk, command);
    }

    /// Resets the SCSI bus to break the disk reservation of a node that is no longer a cluster
    /// member.
    ///
    /// A reset clears the reservations of all disks. No new reset is therefore sent if this driver
    /// has already sent one since `sent`, the time of the refused reserve command. Some versions
    /// nevertheless reset the bus once per disk (Q234544).
    fn break_reservation(&mut self, disk: DiskId, sent: SimTime, step: &mut ClusterContext<'_>) {
        let profile = &step.config.profile;
        let Some(it) = self.disks.get_mut(&disk) else { return };
        it.breaks += 1;
        if it.breaks > BREAKS_MAX {
            return self.take_failed(disk, ScsiResult::Conflict, step);
        }
        if !profile.reset_for_each_disk
            && let Some(reset) = self.reset_sent.filter(|reset| sent <= *reset)
        {
            let wait = (reset + profile.data_disk_wait).max(step.now.time);
            it.wait = Some(wait);
            return;
        }
        let ticket = next_ticket(&mut self.commands, disk);
        it.busy = Some((ticket.number, DiskActivity::Break, step.now.time));
        self.reset_sent = Some(step.now.time);
        step.scsi(ticket, disk, ScsiCommand::Reset);
    }

    /// Handles a failure to reserve or mount a disk. A reserved disk is released so that another
    /// node can try.
    fn take_failed(&mut self, disk: DiskId, why: ScsiResult, step: &mut ClusterContext<'_>) {
        let Some(it) = self.disks.get_mut(&disk) else { return };
        match why {
            ScsiResult::Missing => step.log(ClusterEvent::DiskMissing { disk }),
            ScsiResult::Corrupt => step.log(ClusterEvent::VolumeCorrupt { disk }),
            _ if it.held => step.log(ClusterEvent::DiskNotMounted { disk }),
            _ => {}
        }
        if !matches!(it.goal, DiskGoal::Take { .. }) {
            return self.advance(disk, step);
        }
        it.goal = DiskGoal::Nothing;
        if it.held {
            let ticket = next_ticket(&mut self.commands, disk);
            it.busy = Some((ticket.number, DiskActivity::Release, step.now.time));
            step.scsi(ticket, disk, ScsiCommand::Release);
        }
        step.notice(Notice::DiskOnline { disk, ok: false });
    }

    fn held(&mut self, disk: DiskId, step: &mut ClusterContext<'_>) {
        let next = step.now.time + step.config.profile.reservation_renewal;
        self.renewal.get_or_insert(next);
        if let Some(it) = self.disks.get_mut(&disk)
            && !it.held
        {
            it.held = true;
            step.observe(ClusterObservation::DiskHeld { disk, held: true });
        }
    }

    fn released(&mut self, disk: DiskId, step: &mut ClusterContext<'_>) {
        if let Some(it) = self.disks.get_mut(&disk)
            && it.held
        {
            (it.held, it.mounted, it.renewing, it.yielded) = (false, false, None, false);
            step.observe(ClusterObservation::DiskHeld { disk, held: false });
        }
        self.stop_renewal_if_idle();
    }

    fn stop_renewal_if_idle(&mut self) {
        if self.disks.values().all(|it| !it.held) {
            self.renewal = None;
        }
    }
}

fn next_ticket(commands: &mut u32, disk: DiskId) -> Ticket {
    *commands = commands.wrapping_add(1);
    Ticket { part: Part::Disks, number: (*commands << DISK_BITS) | u32::from(disk.0) }
}
