//! The cluster disk driver, which reserves disks, renews the reservations and releases them (KB
//! 309186).
//!
//! A disk on the shared bus belongs to the node that holds its reservation. The owner renews every
//! reservation at the interval [`reservation_renewal`](crate::ClusterProfile::reservation_renewal).
//! A bus reset clears all reservations, and the next renewal restores them. A refused renewal means
//! that another node has taken the disk, which raises [`Notice::ReservationLost`] and, for the
//! quorum disk, halts the service immediately.
//!
//! All disks of a node are renewed together, so an owner of many disks wakes no more often than an
//! owner of one. A disk is renewed from its first reservation until it is released or lost.

use super::config::ResourceKind;
use super::context::{Context, Notice};
use super::events::ClusterEvent;
use super::io::{ClusterObservation, HaltReason, Part, ScsiCommand, ScsiResult, Ticket};
use super::wire::DiskId;
use winstorm_base::{SimTime, SortedMap, earliest};

/// The number of attempts to break another node's reservation before the disk counts as
/// unavailable. A live owner restores its reservation at the next renewal, so more attempts would
/// only disturb the bus (Q234544).
const BREAKS_MAX: u8 = 3;

/// The number of low bits of a SCSI command's ticket number that hold the disk ID. The high bits
/// hold a command counter, which allows a late reply to an older command to be recognized.
const DISK_BITS: u32 = 16;

/// The cluster disk driver of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskDriver {
    /// The disks that have been requested since the service started.
    disks: ManagedDisks,
    /// The disks that this node waits before reserving, after it broke another node's reservation,
    /// each with the end of its wait. The wait lets a live owner restore its reservation.
    waits: SortedMap<DiskId, SimTime>,
    /// The time of the next renewal, or `None` if this node holds no disk.
    renewal: Option<SimTime>,
    /// The number of commands sent, used to number tickets.
    commands: u32,
    /// The time at which this driver last sent a bus reset of its own.
    reset_sent: Option<SimTime>,
}

/// This node's state for the disks, indexed by disk ID.
#[derive(Clone, Debug, Default)]
struct ManagedDisks(Vec<Option<ManagedDisk>>);

impl ManagedDisks {
    fn get(&self, disk: DiskId) -> Option<&ManagedDisk> {
        self.0.get(usize::from(disk.0))?.as_ref()
    }

    #[inline]
    fn get_mut(&mut self, disk: DiskId) -> Option<&mut ManagedDisk> {
        self.0.get_mut(usize::from(disk.0))?.as_mut()
    }

    fn get_or_insert(&mut self, disk: DiskId) -> &mut ManagedDisk {
        let index = usize::from(disk.0);
        self.0.resize_with(self.0.len().max(index + 1), || None);
        self.0[index].get_or_insert_default()
    }

    /// Returns the disks whose reservations this node believes that it holds.
    fn held(&self) -> impl Iterator<Item = DiskId> {
        let all = (0..self.0.len()).map(|index| DiskId(index as u16));
        all.filter(|&disk| self.get(disk).is_some_and(ManagedDisk::is_held))
    }
}

/// This node's state for one disk.
#[derive(Clone, Debug, Default)]
struct ManagedDisk {
    /// `Some` while this node believes that it holds the disk.
    reservation: Option<Reservation>,
    /// Whether this node has stopped defending the disk so that another node can take it (KB
    /// 286342). Instead of renewing the reservation, the node then only tests periodically whether
    /// the disk has been taken.
    yielded: bool,
    /// The time at which the last successful renewal was sent.
    renewed: SimTime,
    /// The command in progress that moves the disk towards `goal`.
    busy: Option<SentCommand>,
    goal: Goal,
    /// The number of times this node has tried to break another node's reservation during the
    /// current attempt to take the disk.
    breaks: u8,
}

/// The state that ends with a reservation: only a held disk can be mounted or renewed.
#[derive(Clone, Debug, Default)]
struct Reservation {
    mounted: bool,
    /// The renewal in progress.
    renewing: Option<SentCommand>,
}

impl ManagedDisk {
    fn is_held(&self) -> bool {
        self.reservation.is_some()
    }

    fn is_mounted(&self) -> bool {
        self.reservation.as_ref().is_some_and(|reservation| reservation.mounted)
    }

    /// Does nothing if the reservation has ended, as it can while a command is in progress.
    fn set_mounted(&mut self, mounted: bool) {
        if let Some(reservation) = &mut self.reservation {
            reservation.mounted = mounted;
        }
    }
}

/// The state that a disk has been requested to reach.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Goal {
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

/// A SCSI command that has not completed yet.
#[derive(Copy, Clone, Debug)]
struct SentCommand {
    ticket: Ticket,
    command: ScsiCommand,
    sent: SimTime,
}

impl DiskDriver {
    /// Returns `true` if this node holds the disk and has mounted it.
    pub(crate) fn is_mounted(&self, disk: DiskId) -> bool {
        self.disks.get(disk).is_some_and(ManagedDisk::is_mounted)
    }

    /// Returns `true` if this node believes that it holds the disk's reservation.
    pub(crate) fn is_held(&self, disk: DiskId) -> bool {
        self.disks.get(disk).is_some_and(ManagedDisk::is_held)
    }

    /// Reserves and mounts a disk, or only mounts it if it is already reserved. Completes with a
    /// `DiskOnline` notice.
    pub(crate) fn take(
        &mut self,
        disk: DiskId,
        skip_chkdsk: bool,
        conditional_mount: bool,
        cx: &mut Context<'_>,
    ) {
        let own = self.disks.get_or_insert(disk);
        let was_given_up = own.yielded && matches!(own.goal, Goal::Give { .. });
        own.goal = Goal::Take { skip_chkdsk, conditional_mount };
        own.breaks = 0;
        // The release has not finished, but the renewals have ended. Only a new reservation resumes them.
        if was_given_up {
            self.end_reservation(disk, cx);
        }
        self.advance(disk, cx);
    }

    /// Returns `true` if the disk is mounted and is not being released.
    pub(crate) fn stays_mounted(&self, disk: DiskId) -> bool {
        self.disks
            .get(disk)
            .is_some_and(|own| own.is_mounted() && !matches!(own.goal, Goal::Give { .. }))
    }

    /// Reserves and mounts the quorum disk with the settings of its resource, as `take` does.
    pub(crate) fn take_quorum(&mut self, cx: &mut Context<'_>) {
        let kind = cx.config.quorum_resource().map(|resource| &resource.kind);
        let Some(&ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount }) = kind
        else {
            unreachable!("the caller checked that the quorum is on a disk")
        };
        self.take(disk, skip_chkdsk, conditional_mount, cx);
    }

    /// Releases a disk. Completes with a `DiskOffline` notice.
    ///
    /// If `orderly` is `false`, the volume is not dismounted first and unwritten data may be lost.
    pub(crate) fn give(&mut self, disk: DiskId, orderly: bool, cx: &mut Context<'_>) {
        let state = self.disks.get_or_insert(disk);
        state.goal = Goal::Give { orderly };
        self.waits.remove(&disk);
        self.advance(disk, cx);
    }

    /// Marks a disk as held and starts renewing its reservation. Called after quorum arbitration
    /// has reserved the disk; `sent` is the time at which that reserve command was sent.
    pub(crate) fn adopt(&mut self, disk: DiskId, sent: SimTime, cx: &mut Context<'_>) {
        let state = self.disks.get_or_insert(disk);
        if std::mem::take(&mut state.yielded) {
            cx.observe(ClusterObservation::DiskHeld { disk, held: true });
        }
        state.renewed = state.renewed.max(sent);
        self.begin_reservation(disk, cx);
    }

    /// Stops trying to break another node's reservation, because quorum arbitration now decides on
    /// the disk. An attempt just after the challenger's bus reset would take it from a live owner.
    pub(crate) fn stop_contesting(&mut self, disk: DiskId) {
        if let Some(state) = self.disks.get_mut(disk)
            && matches!(state.goal, Goal::Take { .. })
            && state.breaks > 0
        {
            state.goal = Goal::Nothing;
            self.waits.remove(&disk);
        }
    }

    /// Stops renewing a disk so that a challenger can take it. [`DiskDriver::adopt`] resumes
    /// renewal.
    pub(crate) fn yield_to_others(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        if let Some(state) = self.disks.get_mut(disk)
            && !std::mem::replace(&mut state.yielded, true)
        {
            cx.observe(ClusterObservation::DiskHeld { disk, held: false });
        }
    }

    /// Handles the loss of a reservation, because another node holds the disk or the disk does not
    /// respond.
    pub(crate) fn lost(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        if !self.is_held(disk) {
            return;
        }
        self.end_reservation(disk, cx);
        let state = self.disk_mut(disk);
        match state.goal {
            Goal::Take { .. } => {
                state.goal = Goal::Nothing;
                state.busy = None;
                cx.notice(Notice::DiskOnline { disk, ok: false });
            }
            Goal::Give { .. } => self.advance(disk, cx),
            Goal::Nothing => {}
        }
        cx.notice(Notice::ReservationLost { disk });
        if cx.config.quorum_disk() == Some(disk) {
            cx.notice(Notice::Halt(HaltReason::LostQuorum));
        }
    }

    /// Handles the completion of one of the driver's SCSI commands.
    pub(crate) fn scsi(&mut self, ticket: Ticket, result: ScsiResult, cx: &mut Context<'_>) {
        let disk = DiskId((ticket.number & ((1 << DISK_BITS) - 1)) as u16);
        // A completion can arrive after `halt` or `lost` has dropped its command.
        let Some(state) = self.disks.get_mut(disk) else { return };
        if let Some(reservation) = &mut state.reservation
            && let Some(renewal) = reservation.renewing.take_if(|renewal| renewal.ticket == ticket)
        {
            self.renewal_ended(disk, renewal.sent, result, cx);
        } else if let Some(command) = state.busy.take_if(|command| command.ticket == ticket) {
            self.command_ended(disk, command, result, cx);
        }
    }

    /// Drops all disks immediately without sending any command.
    ///
    /// Unwritten data is lost, and the reservations remain until another node breaks them.
    pub(crate) fn halt(&mut self, cx: &mut Context<'_>) {
        for disk in self.disks.held() {
            cx.observe(ClusterObservation::DiskHeld { disk, held: false });
        }
        *self = DiskDriver { commands: self.commands, ..DiskDriver::default() };
    }

    /// Retries the disks whose wait has ended, and renews the reservations if that is due.
    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        if !self.waits.is_empty() {
            let due = self.waits.extract_if(.., |_, until| *until <= now);
            for (disk, _) in due.collect::<Vec<_>>() {
                self.advance(disk, cx);
            }
        }
        if self.renewal.is_some_and(|at| at <= now) {
            self.renewal = Some(now + cx.config.profile.reservation_renewal);
            self.renew(cx);
        }
    }

    /// Returns the time of the next retry or renewal.
    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        if self.waits.is_empty() {
            self.renewal
        } else {
            earliest(&[self.first_retry(), self.renewal])
        }
    }

    fn first_retry(&self) -> Option<SimTime> {
        self.waits.values().copied().min()
    }

    /// Renews every reservation.
    fn renew(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let profile = &cx.config.profile;
        let mut late = Vec::new();
        for index in 0..self.disks.0.len() {
            let disk = DiskId(index as u16);
            let Some(state) = self.disks.get_mut(disk) else { continue };
            let Some(reservation) = &mut state.reservation else { continue };
            if reservation.renewing.is_some() {
                continue;
            }

            // A node that stalled for longer than a challenger waits may have lost the disk, even
            // if it is free again.
            let slept = now.since(state.renewed) >= profile.challenge_wait;
            if profile.late_renewal_is_loss && slept && !state.yielded {
                late.push(disk);
                continue;
            }
            let command = if state.yielded { ScsiCommand::Test } else { ScsiCommand::Reserve };
            reservation.renewing = Some(send(&mut self.commands, disk, command, cx));
        }
        for disk in late {
            cx.log(ClusterEvent::ReservationLost { disk });
            self.lost(disk, cx);
        }
    }

    fn renewal_ended(
        &mut self,
        disk: DiskId,
        sent: SimTime,
        result: ScsiResult,
        cx: &mut Context<'_>,
    ) {
        let Some(state) = self.disks.get_mut(disk) else { return };
        let Some(reservation) = &mut state.reservation else { return };
        match result {
            ScsiResult::Done if state.yielded => {}
            ScsiResult::Done => state.renewed = state.renewed.max(sent),
            ScsiResult::Conflict => {
                let is_quorum = cx.config.quorum_disk() == Some(disk);
                if cx.config.profile.loser_breaks_reservation && !is_quorum {
                    // Q289863: the node takes the disk back by force and writes to a volume that
                    // another node has mounted. Only this disk is reset; the quorum owner would
                    // defend the quorum disk and win.
                    send(&mut self.commands, disk, ScsiCommand::ResetDisk, cx);
                    reservation.renewing =
                        Some(send(&mut self.commands, disk, ScsiCommand::Reserve, cx));
                    return;
                }
                cx.log(ClusterEvent::ReservationLost { disk });
                self.lost(disk, cx);
            }
            ScsiResult::Disturbed => {}
            ScsiResult::Missing | ScsiResult::Failed | ScsiResult::Corrupt => {
                cx.log(ClusterEvent::DiskSilent { disk });
                self.lost(disk, cx);
            }
        }
    }

    fn command_ended(
        &mut self,
        disk: DiskId,
        SentCommand { command, sent, .. }: SentCommand,
        result: ScsiResult,
        cx: &mut Context<'_>,
    ) {
        let state = self.disk_mut(disk);
        let now = cx.now.time;
        match (command, result) {
            (ScsiCommand::Reserve, ScsiResult::Done) => {
                state.renewed = sent;
                self.begin_reservation(disk, cx);
            }
            (ScsiCommand::Reserve, ScsiResult::Conflict) => {
                if matches!(state.goal, Goal::Take { .. }) {
                    return self.break_reservation(disk, sent, cx);
                }
            }
            (
                ScsiCommand::Reset | ScsiCommand::ResetDisk | ScsiCommand::Preempt,
                ScsiResult::Done,
            ) => {
                self.waits.insert(disk, now + cx.config.profile.data_disk_wait);
            }
            (ScsiCommand::Mount { .. }, ScsiResult::Done) => state.set_mounted(true),
            (ScsiCommand::Mount { .. }, ScsiResult::Conflict) => {
                cx.log(ClusterEvent::ReservationLost { disk });
                return self.lost(disk, cx);
            }
            (ScsiCommand::Dismount, _) => state.set_mounted(false),
            (ScsiCommand::Release, _) => self.end_reservation(disk, cx),
            (_, failure) => return self.take_failed(disk, failure, cx),
        }
        self.advance(disk, cx);
    }

    /// Sends the next command for a disk, unless one is in progress.
    fn advance(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        let is_waiting = self.waits.contains_key(&disk);
        let state = self.disk_mut(disk);
        if state.busy.is_some() {
            return;
        }
        let command = match state.goal {
            Goal::Nothing => return,
            Goal::Take { .. } if state.is_mounted() => {
                state.goal = Goal::Nothing;
                return cx.notice(Notice::DiskOnline { disk, ok: true });
            }
            Goal::Take { .. } if is_waiting => return,
            Goal::Take { .. } if !state.is_held() => ScsiCommand::Reserve,
            Goal::Take { skip_chkdsk, conditional_mount } => {
                ScsiCommand::Mount { skip_chkdsk, conditional_mount }
            }
            Goal::Give { orderly: true } if state.is_mounted() => ScsiCommand::Dismount,
            Goal::Give { .. } if state.is_held() => {
                state.set_mounted(false);
                ScsiCommand::Release
            }
            Goal::Give { .. } => {
                state.goal = Goal::Nothing;
                return cx.notice(Notice::DiskOffline { disk });
            }
        };
        self.start(disk, command, cx);
    }

    /// Resets the SCSI bus to break the disk reservation of a node that is no longer a cluster
    /// member.
    ///
    /// A reset clears the reservations of all disks. No new reset is therefore sent if this driver
    /// has already sent one since `sent`, the time of the refused reserve command. Some versions
    /// nevertheless reset the bus once per disk (Q234544).
    fn break_reservation(&mut self, disk: DiskId, sent: SimTime, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        let reset_since = self.reset_sent.filter(|reset| sent <= *reset);
        let state = self.disk_mut(disk);
        state.breaks += 1;
        if state.breaks > BREAKS_MAX {
            return self.take_failed(disk, ScsiResult::Conflict, cx);
        }
        // Failover clusters preempt a persistent reservation, which leaves the other disks alone.
        if cx.config.is_failover_cluster() {
            return self.start(disk, ScsiCommand::Preempt, cx);
        }
        if !profile.reset_for_each_disk
            && let Some(reset) = reset_since
        {
            self.waits.insert(disk, (reset + profile.data_disk_wait).max(cx.now.time));
            return;
        }
        self.reset_sent = Some(cx.now.time);
        // This reset also breaks the reservation of the quorum disk, which a live owner needs time
        // to restore.
        if let Some(until) = cx.config.quorum_disk().and_then(|quorum| self.waits.get_mut(&quorum))
        {
            *until = cx.now.time + profile.data_disk_wait;
        }
        self.start(disk, ScsiCommand::Reset, cx);
    }

    /// Handles a failure to reserve or mount a disk. A reserved disk is released so that another
    /// node can try.
    fn take_failed(&mut self, disk: DiskId, why: ScsiResult, cx: &mut Context<'_>) {
        let state = self.disk_mut(disk);
        match why {
            ScsiResult::Missing => cx.log(ClusterEvent::DiskMissing { disk }),
            ScsiResult::Corrupt => cx.log(ClusterEvent::VolumeCorrupt { disk }),
            _ if state.is_held() => cx.log(ClusterEvent::DiskNotMounted { disk }),
            _ => {}
        }
        if !matches!(state.goal, Goal::Take { .. }) {
            return self.advance(disk, cx);
        }
        state.goal = Goal::Nothing;
        if state.is_held() {
            self.start(disk, ScsiCommand::Release, cx);
        }
        cx.notice(Notice::DiskOnline { disk, ok: false });
    }

    /// Records and reports that this node holds `disk`. The first reservation starts the renewal timer.
    fn begin_reservation(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        self.renewal.get_or_insert(cx.now.time + cx.config.profile.reservation_renewal);
        let state = self.disk_mut(disk);
        if !state.is_held() {
            state.reservation = Some(Reservation::default());
            cx.observe(ClusterObservation::DiskHeld { disk, held: true });
        }
    }

    /// Records and reports that this node no longer holds `disk`. The renewal timer stops with the last
    /// reservation.
    fn end_reservation(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        let state = self.disk_mut(disk);
        if state.reservation.take().is_some() {
            state.yielded = false;
            cx.observe(ClusterObservation::DiskHeld { disk, held: false });
        }
        if self.disks.held().next().is_none() {
            self.renewal = None;
        }
    }

    /// Sends the command that moves `disk` towards its goal.
    fn start(&mut self, disk: DiskId, command: ScsiCommand, cx: &mut Context<'_>) {
        let sent = send(&mut self.commands, disk, command, cx);
        let earlier = self.disk_mut(disk).busy.replace(sent);
        assert!(earlier.is_none(), "a disk moves towards its goal by one command at a time");
    }

    fn disk_mut(&mut self, disk: DiskId) -> &mut ManagedDisk {
        self.disks.get_mut(disk).expect("a disk with a goal or a command has an entry")
    }
}

/// Issues a SCSI command, and increments `count`, the number of commands sent.
#[inline]
fn send(count: &mut u32, disk: DiskId, command: ScsiCommand, cx: &mut Context<'_>) -> SentCommand {
    *count = count.wrapping_add(1);
    let ticket = Ticket { part: Part::Disks, number: (*count << DISK_BITS) | u32::from(disk.0) };
    cx.scsi(ticket, disk, command);
    SentCommand { ticket, command, sent: cx.now.time }
}
