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

use super::log::{self, LOG, LogCheckpoint, LogRecord};
use super::volume::{FilePurpose, QuorumVolume};
use crate::machines::context::{Context, Notice};
use crate::machines::database::Database;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, FileOperation, FileResult, HaltReason};
use crate::machines::wire::{ClusterError, DbChange, DiskId, Wire, errors};
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::SimTime;

/// The path of the file whose presence invalidates the log.
pub(super) const TOMBSTONE: &str = r"MSCS\tombstone";

/// The state of the quorum log on the quorum owner.
#[derive(Clone, Debug, Default)]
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
    jobs: VecDeque<Job>,
    activity: Option<Activity>,
    /// Recent changes that may not have been applied to the database yet.
    ///
    /// A checkpoint of the database could miss these changes, so they are kept here even after they
    /// are logged. The list stays short, because only one global update is in progress at a time.
    recent: Vec<SequencedChange>,
    /// The maximum log size in bytes, if the cluster has been configured with one.
    pub max: Option<u32>,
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
    pub volume: &'a mut QuorumVolume,
    pub database: &'a Database,
    pub cx: &'a mut Context<'s>,
}

/// The reason for a checkpoint.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Reason {
    Form,
    NodeDown,
    Opened,
    LogFull,
    Timer,
    Shutdown,
}

/// A database change with the sequence number of its global update.
#[derive(Clone, Debug)]
pub(super) struct SequencedChange {
    pub sequence: u64,
    pub changes: Arc<[DbChange]>,
}

/// A queued unit of work for the journal. `Off`, `Owner` and `Regroup` append the [`LogRecord`] of
/// the same name.
#[derive(Clone, Debug)]
enum Job {
    Change(SequencedChange),
    Checkpoint(Reason),
    Off,
    Owner,
    Regroup,
    Close,
    Release { disk: DiskId, last: bool },
}

/// The journal's file operation in flight. Lengths are those of the bytes being written.
#[derive(Clone, Debug)]
enum Activity {
    Append { job: Job, length: usize },
    Save(PendingCheckpoint),
    Reset { saving: PendingCheckpoint, length: usize },
}

impl Activity {
    /// Returns the change that waits for this operation, if any.
    fn into_change(self) -> Option<SequencedChange> {
        match self {
            Activity::Append { job: Job::Change(change), .. } => Some(change),
            Activity::Append { .. } => None,
            Activity::Save(saving) | Activity::Reset { saving, .. } => saving.waiting_change,
        }
    }
}

/// A checkpoint in progress.
#[derive(Clone, Debug)]
struct PendingCheckpoint {
    reason: Reason,
    sequence: u64,
    checkpoint: LogCheckpoint,
    /// A change to log once the checkpoint is complete.
    waiting_change: Option<SequencedChange>,
}

/// An event that the journal reports to the quorum component.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Event {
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
        cx: &Context<'_>,
    ) {
        let interval = cx.config.profile.hive_checkpoint_interval;
        self.is_open = true;
        (self.number, self.length, self.logging, self.old_checkpoints) =
            (number, length, logging, old);
        (self.is_torn, self.is_closing) = (false, false);
        self.timer = (!interval.is_zero()).then_some(cx.now.time + interval);
    }

    fn max(&self, cx: &Context<'_>) -> usize {
        self.max.unwrap_or(cx.config.profile.quorum_log_max) as usize
    }

    /// Queues a checkpoint ahead of all other jobs. Used while the log is being opened.
    pub(crate) fn checkpoint_first(&mut self, why: Reason) {
        self.jobs.push_front(Job::Checkpoint(why));
    }

    /// Queues a job that records the new quorum owner in the log. The job runs before all other
    /// queued jobs.
    pub(crate) fn owner_first(&mut self) {
        self.jobs.push_front(Job::Owner);
    }

    /// Queues a change to be logged.
    pub(super) fn change(&mut self, change: SequencedChange) {
        self.jobs.push_back(Job::Change(change));
    }

    /// Keeps in memory a change that this node does not need to write to the log.
    ///
    /// The change is kept until it has been applied to the database, because a checkpoint taken
    /// before that point would not contain it.
    pub(crate) fn skip_change(&mut self, change: SequencedChange, database: &Database) {
        self.forget_saved(database);
        self.remember(change);
    }

    fn remember(&mut self, change: SequencedChange) {
        self.recent.retain(|other| other.sequence < change.sequence);
        self.recent.push(change);
    }

    /// Drops the remembered changes that have been applied to the database. If a checkpoint is
    /// being written, changes newer than that checkpoint are kept.
    fn forget_saved(&mut self, database: &Database) {
        let saved = match &self.activity {
            Some(Activity::Save(saving) | Activity::Reset { saving, .. }) => saving.sequence,
            Some(Activity::Append { .. }) | None => database.sequence,
        };
        self.recent.retain(|change| change.sequence > saved);
    }

    /// Returns `true` if `database` contains every change that the journal has handled, whether or
    /// not the change was written to the log.
    pub(super) fn is_settled(&self, database: &Database) -> bool {
        self.recent.iter().all(|change| change.sequence <= database.sequence)
    }

    /// Switches quorum logging on or off after a membership change. `wanted` is `true` if changes
    /// should now be logged, and `gone` is `true` if a node has left the cluster.
    pub(crate) fn nodes_changed(&mut self, wanted: bool, gone: bool) {
        self.logging_wanted = wanted;
        if !self.is_open {
            return;
        }
        // The loss of a node causes a checkpoint only if it also turns logging on.
        if wanted && !self.logging {
            self.jobs.push_back(Job::Checkpoint(Reason::NodeDown));
        } else if wanted && gone {
            // The record must be written before any change is confirmed in the new membership.
            self.jobs.push_front(Job::Regroup);
        } else if !wanted && self.logging {
            self.jobs.push_back(Job::Off);
        }
    }

    /// Queues the closing of the log when the service stops.
    pub(super) fn close(&mut self) {
        self.jobs.push_back(Job::Close);
    }

    /// Queues an orderly release of the disk. `last` is `true` if no other node is left to take it.
    pub(super) fn release(&mut self, disk: DiskId, last: bool) {
        self.jobs.push_back(Job::Release { disk, last });
    }

    /// Resets the journal after this node has lost the quorum.
    ///
    /// The pending changes are refused, because they may not have reached the disk.
    pub(super) fn forget(&mut self, cx: &mut Context<'_>) {
        report(self.activity.take().and_then(Activity::into_change), Err(errors::NOT_ONLINE), cx);
        for job in self.jobs.drain(..) {
            complete(job, cx);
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

    /// Returns the time of the next periodic checkpoint.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.timer
    }

    /// Queues the periodic checkpoint if it is due.
    pub(super) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        if self.timer.is_some_and(|at| at <= cx.now.time) {
            self.timer = Some(cx.now.time + profile.hive_checkpoint_interval);
            if profile.false_checkpoint_report {
                cx.log(ClusterEvent::CheckpointRecordMissing);
            }
            self.jobs.push_back(Job::Checkpoint(Reason::Timer));
        }
    }

    /// Runs queued jobs until one has to wait for the disk.
    pub(crate) fn run_jobs(&mut self, on: &mut JournalContext<'_, '_>) -> Option<Event> {
        self.forget_saved(on.database);
        let mut event = None;
        while self.is_open && self.activity.is_none() {
            let Some(job) = self.jobs.pop_front() else { break };
            event = event.or(self.do_job(job, on));
        }
        event
    }

    fn do_job(&mut self, job: Job, on: &mut JournalContext<'_, '_>) -> Option<Event> {
        match job {
            Job::Change(change) => self.do_change(change, on),
            Job::Checkpoint(why) => return self.save(why, None, on),
            Job::Off if self.logging_wanted || !self.logging => {}
            Job::Off => self.append(job, &LogRecord::Off, on),
            Job::Owner => self.append(job, &LogRecord::Owner(on.cx.me), on),
            Job::Regroup => self.append(job, &LogRecord::Regroup, on),
            Job::Close | Job::Release { .. } => return self.do_close(job, on),
        }
        None
    }

    fn do_change(&mut self, change: SequencedChange, on: &mut JournalContext<'_, '_>) {
        if !self.logging_wanted && !self.logging {
            on.cx.notice(Notice::Logged { sequence: change.sequence, result: Ok(()) });
            return self.skip_change(change, on.database);
        }
        let max = self.max(on.cx);
        let body = change.changes.to_bytes();
        let length = log::CHANGE_HEADER + body.len();
        if length > max {
            report(Some(change), Err(errors::RECORD_EXCEEDS_MAX), on.cx);
        } else if !self.logging || self.is_torn {
            self.save(Reason::NodeDown, Some(change), on);
        } else if self.length + length > max {
            self.save(Reason::LogFull, Some(change), on);
        } else {
            let record = LogRecord::Change { number: self.count + 1, body };
            self.append(Job::Change(change), &record, on);
        }
    }

    fn put_change(&self, change: &SequencedChange, number: u64, out: &mut Vec<u8>) {
        let record = LogRecord::Change { number, body: change.changes.to_bytes() };
        log::put(self.epoch, change.sequence, &record, out);
    }

    /// Starts appending `record`, the record of `job`, to the log.
    fn append(&mut self, job: Job, record: &LogRecord, on: &mut JournalContext<'_, '_>) {
        let sequence =
            if let Job::Change(change) = &job { change.sequence } else { on.database.sequence };
        let mut bytes = Vec::new();
        log::put(self.epoch, sequence, record, &mut bytes);
        self.activity = Some(Activity::Append { job, length: bytes.len() });
        on.volume.begin(FilePurpose::Journal, LOG, FileOperation::Append(bytes), on.cx);
    }

    /// Starts a checkpoint by writing the hive to a new file.
    fn save(
        &mut self,
        why: Reason,
        then: Option<SequencedChange>,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<Event> {
        let profile = &on.cx.config.profile;
        let mut bytes = on.database.save();
        let checksum = profile.checkpoint_checksum.then(|| crc32fast::hash(&bytes));
        if self.registry_fails {
            if why == Reason::Shutdown && profile.shutdown_checkpoint_unchecked {
                bytes.truncate(bytes.len() / 2);
            } else {
                on.cx.log(ClusterEvent::CheckpointNotObtained);
                report(then, Err(errors::NOT_ENOUGH_SPACE), on.cx);
                return (why == Reason::Form).then_some(Event::Formed(Err(errors::LOG_NOT_USABLE)));
            }
        }
        let number = self.number.wrapping_add(1);
        let checkpoint =
            LogCheckpoint { number, owner: on.cx.me, logging: self.logging_wanted, checksum };
        let sequence = on.database.sequence;
        let saving = PendingCheckpoint { reason: why, sequence, checkpoint, waiting_change: then };
        self.activity = Some(Activity::Save(saving));
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        on.volume.begin(FilePurpose::Journal, &log::checkpoint_name(number), work, on.cx);
        None
    }

    /// Handles the completion of the journal's file operation.
    pub(super) fn ended(
        &mut self,
        outcome: &FileResult,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<Event> {
        self.forget_saved(on.database);
        match (self.activity.take()?, outcome) {
            (Activity::Append { job, length }, FileResult::Done) => {
                self.length += length;
                self.appended(job, on.cx);
                None
            }
            (append @ Activity::Append { .. }, FileResult::Full) => {
                // A new log may be smaller.
                self.is_torn = true;
                self.save(Reason::LogFull, append.into_change(), on)
            }
            (Activity::Save(saving), FileResult::Done) => {
                self.reset(saving, on);
                None
            }
            (Activity::Reset { saving, length }, FileResult::Done) => {
                self.checkpoint_made(saving, length, on)
            }
            (Activity::Save(saving) | Activity::Reset { saving, .. }, FileResult::Full) => {
                on.cx.log(ClusterEvent::QuorumNearlyFull);
                on.cx.log(ClusterEvent::QuorumWriteFailed { error: errors::DISK_FULL });
                on.cx.log(ClusterEvent::CheckpointNotObtained);
                // The older files must stay. After an interrupted checkpoint, the log refers to one
                // of them and not to the newest file.
                let name = log::checkpoint_name(saving.checkpoint.number);
                on.volume.begin(FilePurpose::Nothing, &name, FileOperation::Delete, on.cx);
                let is_form = saving.reason == Reason::Form;
                report(saving.waiting_change, Err(errors::NOT_ENOUGH_SPACE), on.cx);
                is_form.then_some(Event::Formed(Err(errors::DISK_FULL)))
            }
            (activity, _) => self.failed(activity, on.cx),
        }
    }

    /// Handles a disk failure, after which the service can no longer guarantee durability.
    fn failed(&mut self, activity: Activity, cx: &mut Context<'_>) -> Option<Event> {
        let is_form = match &activity {
            Activity::Save(saving) | Activity::Reset { saving, .. } => {
                saving.reason == Reason::Form
            }
            Activity::Append { .. } => false,
        };
        cx.log(ClusterEvent::QuorumWriteFailed { error: ClusterError(21) });
        if is_form {
            return Some(Event::Formed(Err(errors::LOG_NOT_USABLE)));
        }
        cx.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
        report(activity.into_change(), Err(errors::LOG_NOT_USABLE), cx);
        cx.notice(Notice::Halt(HaltReason::Inconsistent));
        None
    }

    /// Completes a job whose record has reached the disk.
    fn appended(&mut self, job: Job, cx: &mut Context<'_>) {
        if let Job::Change(change) = job {
            self.count += 1;
            cx.notice(Notice::Logged { sequence: change.sequence, result: Ok(()) });
            self.remember(change);
        } else if let Job::Off = job {
            self.logging = false;
        }
    }

    /// Replaces the log with one that starts at the checkpoint just written.
    fn reset(&mut self, mut saving: PendingCheckpoint, on: &mut JournalContext<'_, '_>) {
        let profile = &on.cx.config.profile;
        let max = self.max(on.cx);
        let mut bytes = log::header();
        let first = LogRecord::Checkpoint(saving.checkpoint);
        log::put(self.epoch, saving.sequence, &first, &mut bytes);
        // A change in flight was logged but is not in the checkpoint, so carry it over.
        self.count = 0;
        for change in self.recent.iter().filter(|change| change.sequence > saving.sequence) {
            self.count += 1;
            self.put_change(change, self.count, &mut bytes);
        }
        if let Some(change) = &saving.waiting_change {
            let drops = saving.reason == Reason::LogFull && profile.full_log_drops_change;
            if bytes.len() + log::CHANGE_HEADER + change.changes.to_bytes().len() > max {
                report(saving.waiting_change.take(), Err(errors::LOG_EXCEEDS_MAX), on.cx);
            } else if drops {
                on.cx.observe(ClusterObservation::NotLogged { sequence: change.sequence });
            } else {
                self.put_change(change, self.count + 1, &mut bytes);
            }
        }
        let length = bytes.len();
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        self.activity = Some(Activity::Reset { saving, length });
        on.volume.begin(FilePurpose::Journal, LOG, work, on.cx);
    }

    fn checkpoint_made(
        &mut self,
        saving: PendingCheckpoint,
        length: usize,
        on: &mut JournalContext<'_, '_>,
    ) -> Option<Event> {
        if self.number != 0 {
            self.old_checkpoints.push(self.number);
        }
        self.number = saving.checkpoint.number;
        (self.length, self.logging) = (length, saving.checkpoint.logging);
        self.is_torn = false;
        self.delete_old(on);
        if let Some(change) = saving.waiting_change {
            self.appended(Job::Change(change), on.cx);
        }
        (saving.reason == Reason::Form).then_some(Event::Formed(Ok(())))
    }

    fn delete_old(&mut self, on: &mut JournalContext<'_, '_>) {
        for number in std::mem::take(&mut self.old_checkpoints) {
            let name = log::checkpoint_name(number);
            on.volume.begin(FilePurpose::Nothing, &name, FileOperation::Delete, on.cx);
        }
    }

    /// Closes the log.
    ///
    /// A final checkpoint is written first if no other node will write it (Q238173). The behavior
    /// of versions after NT 4.0 is not published.
    fn do_close(&mut self, job: Job, on: &mut JournalContext<'_, '_>) -> Option<Event> {
        let last = matches!(job, Job::Close | Job::Release { last: true, .. });
        if last && !self.is_closing {
            self.is_closing = true;
            self.jobs.push_front(job);
            return self.save(Reason::Shutdown, None, on);
        }
        self.is_open = false;
        complete(job, on.cx);
        None
    }
}

/// Raises the notice that the requester of `job` waits for, without writing anything.
fn complete(job: Job, cx: &mut Context<'_>) {
    match job {
        Job::Change(change) => report(Some(change), Err(errors::NOT_ONLINE), cx),
        Job::Close => cx.notice(Notice::QuorumClosed),
        Job::Release { disk, .. } => cx.notice(Notice::GiveDisk { disk, orderly: true }),
        Job::Checkpoint(_) | Job::Off | Job::Owner | Job::Regroup => {}
    }
}

/// Reports the result of logging `change`, if there is one.
fn report(change: Option<SequencedChange>, result: Result<(), ClusterError>, cx: &mut Context<'_>) {
    if let Some(SequencedChange { sequence, .. }) = change {
        cx.notice(Notice::Logged { sequence, result });
    }
}
