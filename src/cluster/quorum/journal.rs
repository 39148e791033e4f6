//! The writer of the quorum log on the quorum owner: appends, checkpoints, and switching logging on
//! or off.
//!
//! Per Q217147, nothing is logged while every node is up, because a global update reaches them all.
//! When a node goes down, the hive is checkpointed, and from then on each change is written to disk
//! before it is applied anywhere.
//!
//! A checkpoint takes three steps: write the new file, replace the log with one that refers to it,
//! and delete the old file. A power cut between the steps leaves either the old checkpoint with the
//! old log or the new checkpoint with the new log.
//!
//! Jobs run one at a time, in order.

use super::log::{LOG, LogCheckpoint, LogRecord};
use super::volume::QuorumVolume;
use super::{FilePurpose, log};
use crate::step::{ClusterContext, Notice};
use crate::wire::errors;
use crate::{ClusterError, ClusterEvent, Database, DiskId, FileOperation, FileResult, HaltReason};
use std::collections::VecDeque;
use winstorm_base::SimTime;

/// The path of the file whose presence invalidates the log.
pub(super) const TOMBSTONE: &str = r"MSCS\tombstone";

/// The maximum number of queued jobs. Only one global update is in flight at a time, so the queue
/// is normally short; further changes are refused.
const JOBS_MAX: usize = 256;

/// The state of the quorum log on the quorum owner.
#[derive(Debug, Default)]
pub(super) struct QuorumJournal {
    /// Whether the log is open for writing.
    is_open: bool,
    /// The number of the last checkpoint.
    number: u32,
    /// The size of the log in bytes.
    length: usize,
    /// Whether logging is active, meaning that the log on disk holds every change made since the
    /// last checkpoint.
    logging: bool,
    /// Whether changes should be logged, because a node is down.
    pub logging_wanted: bool,
    /// Whether an append failed midway, so that nothing more may be appended to this log.
    is_torn: bool,
    /// The numbers of obsolete checkpoint files.
    old_checkpoints: Vec<u32>,
    /// The number of changes logged since the last checkpoint. Changes are numbered from 1, so this
    /// is also the number of the last change record.
    pub count: u64,
    jobs: VecDeque<JournalJob>,
    activity: Option<JournalActivity>,
    /// Recent changes that may not have been applied to the database yet, as
    /// `(sequence number, encoded change)`.
    ///
    /// A checkpoint of the database could miss these changes, so they are kept here even after they
    /// are logged. The list stays short, because only one global update is in progress at a time.
    recent: Vec<(u64, Vec<u8>)>,
    /// The maximum log size in bytes, if the cluster has been configured with one.
    max: Option<u32>,
    timer: Option<SimTime>,
    /// Whether the final checkpoint before closing has been attempted.
    is_closing: bool,
    /// The epoch of this node's current membership.
    pub epoch: u64,
    /// Whether this node's registry is failing, so that the hive cannot be saved for a checkpoint.
    /// This is an injected fault (Q238173).
    pub registry_fails: bool,
}

/// The quorum volume and cluster database that a journal operation works on. If the volume becomes
/// unavailable, `QuorumJournal::forget` must be called to reset the journal.
pub(super) struct JournalContext<'a, 's> {
    pub volume: &'a mut QuorumVolume<FilePurpose>,
    pub database: &'a Database,
    pub step: &'a mut ClusterContext<'s>,
}

/// The reason for a checkpoint.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum CheckpointReason {
    Form,
    NodeDown,
    Opened,
    LogFull,
    Timer,
    Shutdown,
}

/// A queued unit of work for the journal.
#[derive(Clone, PartialEq, Eq, Debug)]
enum JournalJob {
    Change { sequence: u64, body: Vec<u8> },
    Checkpoint(CheckpointReason),
    Off,
    Owner,
    Regroup,
    Close,
    Release { disk: DiskId, orderly: bool, last: bool },
}

/// The journal's file operation in flight.
#[derive(Debug)]
enum JournalActivity {
    Append { record: AppendedRecord, length: usize },
    Save(PendingCheckpoint),
    Reset { saving: PendingCheckpoint, length: usize },
}

#[derive(Debug)]
enum AppendedRecord {
    Change { sequence: u64, body: Vec<u8> },
    Off,
    Owner,
    Regroup,
}

/// A checkpoint in progress.
#[derive(Debug)]
struct PendingCheckpoint {
    reason: CheckpointReason,
    sequence: u64,
    checkpoint: LogCheckpoint,
    /// A change to log once the checkpoint is complete: its sequence number and body.
    waiting_change: Option<(u64, Vec<u8>)>,
}

/// An event that the journal reports to the quorum component.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum JournalEvent {
    /// The node that is forming the cluster has finished writing its checkpoint. The field holds
    /// the Windows error if the write failed.
    Formed(Result<(), ClusterError>),
}

impl QuorumJournal {
    /// Returns `true` if the log is open.
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Opens the quorum log for writing by this node.
    ///
    /// `number` identifies the last checkpoint, and `old` lists obsolete checkpoint files.
    /// `logging` is `true` if no changes are missing from the log.
    pub(super) fn open(
        &mut self,
        number: u32,
        length: usize,
        logging: bool,
        old: Vec<u32>,
        step: &ClusterContext<'_>,
    ) {
        let interval = step.config.profile.hive_checkpoint_interval;
        self.is_open = true;
        (self.number, self.length, self.logging, self.old_checkpoints) =
            (number, length, logging, old);
        (self.is_torn, self.is_closing) = (false, false);
        self.timer = (!interval.is_zero()).then_some(step.now.time + interval);
    }

    /// Sets the maximum size of the log in bytes.
    pub(crate) fn set_max(&mut self, bytes: u32) {
        self.max = Some(bytes);
    }

    fn max(&self, step: &ClusterContext<'_>) -> usize {
        self.max.unwrap_or(step.config.profile.quorum_log_max) as usize
    }

    /// Queues a checkpoint ahead of all other jobs. Used while the log is being opened.
    pub(crate) fn checkpoint_first(&mut self, why: CheckpointReason) {
        self.jobs.push_front(JournalJob::Checkpoint(why));
    }

    /// Queues a job that records the new quorum owner in the log. The job runs before all other
    /// queued jobs.
    pub(crate) fn owner_first(&mut self) {
        self.jobs.push_front(JournalJob::Owner);
    }

    /// Queues a change to be logged.
    pub(super) fn change(&mut self, sequence: u64, body: Vec<u8>, step: &mut ClusterContext<'_>) {
        if self.jobs.len() >= JOBS_MAX {
            return step.notice(Notice::Logged { sequence, result: Err(errors::NOT_ENOUGH_SPACE) });
        }
        self.jobs.push_back(JournalJob::Change { sequence, body });
    }

    /// Keeps in memory a change that this node does not need to write to the log.
    ///
    /// The change is kept until it has been applied to the database, because a checkpoint taken
    /// before that point would not contain it.
    pub(crate) fn skip_change(&mut self, sequence: u64, body: Vec<u8>, database: &Database) {
        self.forget_saved(database);
        self.recent.retain(|(other, _)| *other < sequence);
        self.recent.push((sequence, body));
    }

    /// Drops the remembered changes that have been applied to the database. If a checkpoint is
    /// being written, changes newer than that checkpoint are kept.
    fn forget_saved(&mut self, database: &Database) {
        let saved = match &self.activity {
            Some(JournalActivity::Save(saving) | JournalActivity::Reset { saving, .. }) => {
                saving.sequence
            }
            Some(JournalActivity::Append { .. }) | None => database.sequence,
        };
        self.recent.retain(|(sequence, _)| *sequence > saved);
    }

    /// Returns `true` if `database` contains every change that the journal has handled, whether or
    /// not the change was written to the log.
    pub(super) fn is_settled(&self, database: &Database) -> bool {
        self.recent.iter().all(|(sequence, _)| *sequence <= database.sequence)
    }

    /// Switches quorum logging on or off after a membership change. `wanted` is `true` if changes
    /// should now be logged, and `gone` is `true` if a node has left the cluster.
    pub(crate) fn nodes_changed(&mut self, wanted: bool, gone: bool, step: &ClusterContext<'_>) {
        self.logging_wanted = wanted;
        if !self.is_open {
            return;
        }
        let again = gone && step.config.profile.checkpoint_at_every_node_down;
        if wanted && (!self.logging || again) {
            self.jobs.push_back(JournalJob::Checkpoint(CheckpointReason::NodeDown));
        } else if wanted && gone {
            // The record must be written before any change is confirmed in the new membership.
            self.jobs.push_front(JournalJob::Regroup);
        } else if !wanted && self.logging {
            self.jobs.push_back(JournalJob::Off);
        }
    }

    /// Queues the closing of the log when the service stops.
    pub(super) fn close(&mut self) {
        self.jobs.push_back(JournalJob::Close);
    }

    /// Queues a job that releases the disk. `last` is `true` if no other node is left to take over
    /// the disk.
    pub(super) fn release(&mut self, disk: DiskId, orderly: bool, last: bool) {
        self.jobs.push_back(JournalJob::Release { disk, orderly, last });
    }

    /// Resets the journal after this node has lost the quorum.
    ///
    /// This node no longer needs to log its pending changes, so each of them is reported as
    /// successfully logged.
    pub(super) fn forget(&mut self, step: &mut ClusterContext<'_>) {
        let done = self.activity.take();
        let jobs = std::mem::take(&mut self.jobs);
        if let Some(
            JournalActivity::Append { record: AppendedRecord::Change { sequence, .. }, .. }
            | JournalActivity::Save(PendingCheckpoint {
                waiting_change: Some((sequence, _)), ..
            })
            | JournalActivity::Reset {
                saving: PendingCheckpoint { waiting_change: Some((sequence, _)), .. },
                ..
            },
        ) = done
        {
            step.notice(Notice::Logged { sequence, result: Ok(()) });
        }
        for job in jobs {
            self.forget_job(job, step);
        }
        *self = QuorumJournal {
            logging_wanted: self.logging_wanted,
            recent: std::mem::take(&mut self.recent),
            epoch: self.epoch,
            max: self.max,
            registry_fails: self.registry_fails,
            ..QuorumJournal::default()
        };
    }

    fn forget_job(&mut self, job: JournalJob, step: &mut ClusterContext<'_>) {
        match job {
            JournalJob::Change { sequence, .. } => {
                step.notice(Notice::Logged { sequence, result: Ok(()) })
            }
            JournalJob::Close => step.notice(Notice::QuorumClosed),
            JournalJob::Release { disk, orderly, .. } => {
                step.notice(Notice::GiveDisk { disk, orderly })
            }
            JournalJob::Checkpoint(_)
            | JournalJob::Off
            | JournalJob::Owner
            | JournalJob::Regroup => {}
        }
    }

    /// Returns the time of the next periodic checkpoint.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.timer
    }

    /// Queues the periodic checkpoint if it is due.
    pub(super) fn on_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let profile = &step.config.profile;
        if self.timer.is_some_and(|at| at <= step.now.time) {
            self.timer = Some(step.now.time + profile.hive_checkpoint_interval);
            if profile.false_checkpoint_report {
                step.log(ClusterEvent::CheckpointRecordMissing);
            }
            self.jobs.push_back(JournalJob::Checkpoint(CheckpointReason::Timer));
        }
    }

    /// Runs queued jobs until one has to wait for the disk.
    pub(crate) fn run_jobs(&mut self, on: &mut JournalContext<'_, '_>) -> Option<JournalEvent> {
        self.forget_saved(on.database);
        let mut reported = None;
        while self.is_open && self.activity.is_none() {
            let Some(job) = self.jobs.pop_front() else { break };
            let now = self.do_job(job, on);
            reported = reported.or(now);
        }
        reported
    }

    fn do_job(&mut self, job: JournalJob, on: &mut JournalContext<'_, '_>) -> Option<JournalEvent> {
        match job {
            JournalJob::Change { sequence, body } => self.do_change(sequence, body, on),
            JournalJob::Checkpoint(why) => return self.save(why, None, on),
            JournalJob::Off if self.logging_wanted || !self.logging => {}
            JournalJob::Off => self.append(AppendedRecord::Off, &LogRecord::Off, on),
            JournalJob::Owner => {
                self.append(AppendedRecord::Owner, &LogRecord::Owner(on.step.me), on)
            }
            JournalJob::Regroup => self.append(AppendedRecord::Regroup, &LogRecord::Regroup, on),
            JournalJob::Close | JournalJob::Release { .. } => return self.do_close(job, on),
        }
        None
    }

    fn do_change(&mut self, sequence: u64, body: Vec<u8>, on: &mut JournalContext<'_, '_>) {
        let max = self.max(on.step);
        let length = log::CHANGE_HEADER + body.len();
        if !self.logging_wanted && !self.logging {
            self.skip_change(sequence, body, on.database);
            on.step.notice(Notice::Logged { sequence, result: Ok(()) });
        } else if length > max {
            on.step.notice(Notice::Logged { sequence, result: Err(errors::RECORD_EXCEEDS_MAX) });
        } else if !self.logging || self.is_torn {
            self.save(CheckpointReason::NodeDown, Some((sequence, body)), on);
        } else if self.length + length > max {
            self.save(CheckpointReason::LogFull, Some((sequence, body)), on);
        } else {
            let mut bytes = Vec::new();
            self.put_change(sequence, self.count + 1, &body, &mut bytes);
            let record = AppendedRecord::Change { sequence, body };
            self.activity = Some(JournalActivity::Append { record, length: bytes.len() });
            on.volume.begin(FilePurpose::Journal, LOG, FileOperation::Append(bytes), on.step);
        }
    }

    fn put_change(&self, sequence: u64, number: u64, body: &[u8], out: &mut Vec<u8>) {
        let record = LogRecord::Change { number, body: body.to_vec() };
        log::put(self.epoch, sequence, &record, out);
    }

    fn append(
        &mut self,
        appended: AppendedRecord,
        record: &LogRecord,
        on: &mut JournalContext<'_, '_>,
    ) {
        let mut bytes = Vec::new();
        log::put(self.epoch, on.database.sequence, record, &mut bytes);
        self.activity = Some(JournalActivity::Append { record: appended, length: bytes.len() });
        on.volume.begin(FilePurpose::Journal, LOG, FileOperation::Append(bytes), on.step);
    }

    /// Starts a checkpoint by writing the hive to a new file.
    fn save(
        &mut self,
        why: CheckpointReason,
        then: Option<(u64, Vec<u8>)>,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<JournalEvent> {
        let profile = &on.step.config.profile;
        let mut bytes = on.database.save();
        let checksum = profile.checkpoint_checksum.then(|| crc32fast::hash(&bytes));
        if self.registry_fails {
            if why == CheckpointReason::Shutdown && profile.shutdown_checkpoint_unchecked {
                bytes.truncate(bytes.len() / 2);
            } else {
                on.step.log(ClusterEvent::CheckpointNotObtained);
                self.refuse(then, errors::NOT_ENOUGH_SPACE, on.step);
                return (why == CheckpointReason::Form)
                    .then_some(JournalEvent::Formed(Err(errors::LOG_NOT_USABLE)));
            }
        }
        let number = self.number.wrapping_add(1);
        let checkpoint = LogCheckpoint { number, logging: self.logging_wanted, checksum };
        self.activity = Some(JournalActivity::Save(PendingCheckpoint {
            reason: why,
            sequence: on.database.sequence,
            checkpoint,
            waiting_change: then,
        }));
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        on.volume.begin(FilePurpose::Journal, &log::checkpoint_name(number), work, on.step);
        None
    }

    /// Handles the completion of the journal's file operation.
    pub(super) fn ended(
        &mut self,
        outcome: &FileResult,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<JournalEvent> {
        self.forget_saved(on.database);
        match (self.activity.take()?, outcome) {
            (JournalActivity::Append { record, length }, FileResult::Done) => {
                self.length += length;
                self.appended(record, on.step);
                None
            }
            (JournalActivity::Append { record, .. }, FileResult::Full) => {
                // A new log may be smaller.
                self.is_torn = true;
                match record {
                    AppendedRecord::Change { sequence, body } => {
                        self.save(CheckpointReason::LogFull, Some((sequence, body)), on)
                    }
                    AppendedRecord::Off | AppendedRecord::Owner | AppendedRecord::Regroup => {
                        self.save(CheckpointReason::LogFull, None, on)
                    }
                }
            }
            (JournalActivity::Save(saving), FileResult::Done) => {
                self.reset(saving, on);
                None
            }
            (JournalActivity::Reset { saving, length }, FileResult::Done) => {
                self.checkpoint_made(saving, length, on)
            }
            (
                JournalActivity::Save(saving) | JournalActivity::Reset { saving, .. },
                FileResult::Full,
            ) => {
                on.step.log(ClusterEvent::QuorumNearlyFull);
                on.step.log(ClusterEvent::QuorumWriteFailed { error: errors::DISK_FULL });
                on.step.log(ClusterEvent::CheckpointNotObtained);
                self.old_checkpoints.push(saving.checkpoint.number);
                self.delete_old(on);
                let is_form = saving.reason == CheckpointReason::Form;
                self.refuse(saving.waiting_change, errors::NOT_ENOUGH_SPACE, on.step);
                is_form.then_some(JournalEvent::Formed(Err(errors::DISK_FULL)))
            }
            (doing, _) => self.failed(doing, on.step),
        }
    }

    /// Handles a disk failure, after which the service can no longer guarantee durability.
    fn failed(
        &mut self,
        doing: JournalActivity,
        step: &mut ClusterContext<'_>,
    ) -> Option<JournalEvent> {
        let (is_form, then) = match doing {
            JournalActivity::Save(saving) | JournalActivity::Reset { saving, .. } => {
                (saving.reason == CheckpointReason::Form, saving.waiting_change)
            }
            JournalActivity::Append {
                record: AppendedRecord::Change { sequence, body }, ..
            } => (false, Some((sequence, body))),
            JournalActivity::Append { .. } => (false, None),
        };
        step.log(ClusterEvent::QuorumWriteFailed { error: ClusterError(21) });
        if is_form {
            return Some(JournalEvent::Formed(Err(errors::LOG_NOT_USABLE)));
        }
        step.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
        self.refuse(then, errors::LOG_NOT_USABLE, step);
        step.notice(Notice::Halt(HaltReason::Inconsistent));
        None
    }

    fn appended(&mut self, record: AppendedRecord, step: &mut ClusterContext<'_>) {
        match record {
            AppendedRecord::Change { sequence, body } => {
                self.count += 1;
                self.recent.retain(|(other, _)| *other < sequence);
                self.recent.push((sequence, body));
                step.notice(Notice::Logged { sequence, result: Ok(()) });
            }
            AppendedRecord::Off => self.logging = false,
            AppendedRecord::Owner | AppendedRecord::Regroup => {}
        }
    }

    /// Replaces the log with one that starts at the checkpoint just written.
    fn reset(&mut self, mut saving: PendingCheckpoint, on: &mut JournalContext<'_, '_>) {
        let profile = &on.step.config.profile;
        let max = self.max(on.step);
        let mut bytes = log::header();
        let first = LogRecord::Checkpoint(saving.checkpoint);
        log::put(self.epoch, saving.sequence, &first, &mut bytes);
        // A change in flight was logged but is not in the checkpoint, so carry it over.
        self.count = 0;
        for (sequence, body) in self.recent.iter().filter(|(s, _)| *s > saving.sequence) {
            self.count += 1;
            self.put_change(*sequence, self.count, body, &mut bytes);
        }
        if let Some((sequence, body)) = &saving.waiting_change {
            let drops = saving.reason == CheckpointReason::LogFull && profile.full_log_drops_change;
            if bytes.len() + log::CHANGE_HEADER + body.len() > max {
                self.refuse(saving.waiting_change.take(), errors::LOG_EXCEEDS_MAX, on.step);
            } else if !drops {
                self.put_change(*sequence, self.count + 1, body, &mut bytes);
            }
        }
        let length = bytes.len();
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        self.activity = Some(JournalActivity::Reset { saving, length });
        on.volume.begin(FilePurpose::Journal, LOG, work, on.step);
    }

    fn checkpoint_made(
        &mut self,
        saving: PendingCheckpoint,
        length: usize,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<JournalEvent> {
        if self.number != 0 {
            self.old_checkpoints.push(self.number);
        }
        self.number = saving.checkpoint.number;
        (self.length, self.logging) = (length, saving.checkpoint.logging);
        self.is_torn = false;
        self.delete_old(on);
        if let Some((sequence, body)) = saving.waiting_change {
            self.appended(AppendedRecord::Change { sequence, body }, on.step);
        }
        (saving.reason == CheckpointReason::Form).then_some(JournalEvent::Formed(Ok(())))
    }

    fn delete_old(&mut self, on: &mut JournalContext<'_, '_>) {
        for number in std::mem::take(&mut self.old_checkpoints) {
            let name = log::checkpoint_name(number);
            on.volume.begin(FilePurpose::Nothing, &name, FileOperation::Delete, on.step);
        }
    }

    fn refuse(
        &mut self,
        change: Option<(u64, Vec<u8>)>,
        error: ClusterError,
        step: &mut ClusterContext<'_>,
    ) {
        if let Some((sequence, _)) = change {
            step.notice(Notice::Logged { sequence, result: Err(error) });
        }
    }

    /// Closes the log.
    ///
    /// A final checkpoint is written first if this Windows version writes one at shutdown and no
    /// other node will write it.
    fn do_close(
        &mut self,
        job: JournalJob,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<JournalEvent> {
        let last = matches!(job, JournalJob::Close | JournalJob::Release { last: true, .. });
        if last && on.step.config.profile.checkpoint_at_shutdown && !self.is_closing {
            self.is_closing = true;
            self.jobs.push_front(job);
            return self.save(CheckpointReason::Shutdown, None, on);
        }
        self.is_open = false;
        self.forget_job(job, on.step);
        None
    }
}
