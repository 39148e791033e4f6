//! Schedules backups (Q160471, Q191846, Q167806). The caller copies the files.
//!
//! A backup requires a path and logging (Q155040). The interval counts from the end of the previous
//! backup, so the time of day drifts, as on Windows.

use crate::machines::wins::core::{Core, Ctx};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{BackupReason, WinsOutput};
use winstorm_base::{Now, SimDuration, SimTime, TimerPhase};

/// The longest time after which a server that keeps a schedule repeats a failed backup.
const RETRY: SimDuration = SimDuration::from_mins(5);

/// The backup schedule of a server.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backups {
    next: Option<SimTime>,
    under_way: bool,
}

impl Backups {
    /// Schedules the first backup. It follows a real start by one full period, unless the server
    /// keeps a schedule.
    pub(crate) fn start(&mut self, ctx: &Ctx<'_>) {
        *self = Backups::default();
        self.schedule(ctx.core.timer_phase, ctx.core, ctx.now);
        let elapsed = ctx.elapsed_since(|schedule| schedule.backed_up);
        self.next = self.next.map(|at| SimTime(at.0.saturating_sub(elapsed.0)).max(ctx.now.time));
    }

    /// Cancels the scheduled backups because the service is stopping. Requests a final backup if
    /// `may_back_up` is `true` and `DoBackupOnTerm` is set.
    pub(crate) fn stop(&mut self, may_back_up: bool, ctx: &mut Ctx<'_>) {
        *self = Backups::default();
        if may_back_up && ctx.core.profile.backup.is_some_and(|backup| backup.at_stop) {
            if ctx.core.profile.logging {
                ctx.out.push(WinsOutput::Backup(BackupReason::AtStop))
            } else {
                ctx.core.log(WinsEvent::BackupFailed, ctx.out)
            }
        }
    }

    /// Schedules the next backup after the interval has changed.
    pub(crate) fn reschedule(&mut self, core: &Core, now: Now) {
        if !self.under_way {
            self.schedule(TimerPhase::ZERO, core, now);
        }
    }

    fn schedule(&mut self, phase: TimerPhase, core: &Core, now: Now) {
        let settings = core.profile.backup.filter(|backup| !backup.every.is_zero());
        self.next = settings.map(|backup| now.time + phase.first_wait(backup.every));
    }

    /// Begins a backup, unless one is already in progress. If the profile has no backup settings or
    /// has logging turned off, logs a failed backup instead.
    pub(crate) fn begin(&mut self, reason: BackupReason, ctx: &mut Ctx<'_>) {
        if self.under_way {
            return;
        }
        if ctx.core.profile.backup.is_none() || !ctx.core.profile.logging {
            ctx.core.log(WinsEvent::BackupFailed, ctx.out);
            return self.schedule(TimerPhase::ZERO, ctx.core, ctx.now);
        }
        self.under_way = true;
        self.next = None;
        ctx.out.push(WinsOutput::Backup(reason));
    }

    /// Handles the end of a backup. `ok` is whether the files were copied.
    pub(crate) fn done(&mut self, ok: bool, ctx: &mut Ctx<'_>) {
        // The service may have been restarted since the backup began.
        if !std::mem::take(&mut self.under_way) {
            return;
        }
        let now = ctx.now;
        self.schedule(TimerPhase::ZERO, ctx.core, now);
        if ok {
            return ctx.update_schedule(|schedule| schedule.backed_up = now.wall);
        }
        ctx.core.log(WinsEvent::BackupFailed, ctx.out);
        if ctx.core.schedule.is_some() {
            self.next = self.next.map(|at| at.min(now.time + RETRY));
        }
    }

    /// Returns when the next backup is due.
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.next
    }

    /// Begins the periodic backup if it is due.
    pub(crate) fn on_deadline(&mut self, ctx: &mut Ctx<'_>) {
        if self.next.is_some_and(|at| at <= ctx.now.time) {
            self.begin(BackupReason::Periodic, ctx);
        }
    }
}
