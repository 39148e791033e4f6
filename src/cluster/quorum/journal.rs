//! The quorum log at work on the node that holds the quorum: appends, checkpoints, on and off.
//!
//! Q217147: while every node is up nothing is logged, since a global update reaches them all; when one goes
//! down a checkpoint of the hive is made and changes are logged from then on, each on the disk before it is
//! applied anywhere. A checkpoint is three steps, and a power cut between them leaves either the old
//! checkpoint with the old log or the new one with the new log: the new file, the log in its place with the
//! record of it, the old file's end.
//!
//! Jobs are done one at a time in their order.

use super::log::{LogCheckpoint, LogRecord};
use super::volume::QuorumVolume;
use super::{FilePurpose, log};
use crate::step::{Notice, Turn};
use crate::wire::errors;
use crate::{ClusterError, ClusterEvent, Database, DiskId, FileOperation, FileResult, HaltReason};
use std::collections::VecDeque;
use winstorm_base::SimTime;

/// Path of the log.
pub const LOG: &str = r"MSCS\quolog.log";

/// Path whose presence makes the log invalid.
pub(super) const TOMBSTONE: &str = r"MSCS\tombstone";

/// Jobs that may wait. One global update is under way at a time, so a few wait at most; a peer that sends
/// more is refused.
const JOBS_MAX: usize = 256;

/// The quorum log of the node that holds the quorum.
#[derive(Debug, Default)]
pub(super) struct QuorumJournal {
    /// Whether the log is there to be written.
    is_open: bool,
    /// The number of the last checkpoint.
    number: u32,
    /// Bytes of the log.
    length: usize,
    /// Whether the log on the disk tells everything since its checkpoint.
    logging: bool,
    /// Whether it should: a node is down.
    pub wanted: bool,
    /// An append failed half way: nothing may follow it in this log.
    is_spoilt: bool,
    /// Files of older checkpoints.
    old: Vec<u32>,
    /// The number of the last change since the checkpoint.
    pub count: u64,
    jobs: VecDeque<JournalJob>,
    doing: Option<JournalActivity>,
    /// Changes that are logged, or needed not be, and perhaps not yet applied: a checkpoint made meanwhile
    /// does not hold them. A few: one global update is under way at a time.
    recent: Vec<(u64, Vec<u8>)>,
    /// The largest size, if the cluster was told one.
    max: Option<u32>,
    timer: Option<SimTime>,
    /// The last checkpoint of this service is made, or could not be.
    is_closing: bool,
    /// The epoch of the membership this node is in.
    pub epoch: u64,
    /// The registry does not answer (to be injected: Q238173).
    pub registry_fails: bool,
}

/// What the journal writes to, and what it writes. A volume that is gone ends the journal: see `forget`.
pub(super) struct Writing<'a, 's> {
    pub volume: &'a mut QuorumVolume<FilePurpose>,
    pub database: &'a Database,
    pub step: &'a mut Turn<'s>,
}

/// Why a checkpoint is made.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum CheckpointReason {
    Form,
    NodeDown,
    Opened,
    LogFull,
    Timer,
    Shutdown,
}

/// Something to do.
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

/// What is being done.
#[derive(Debug)]
enum JournalActivity {
    Append { record: Appended, length: usize },
    Save(Saving),
    Reset { saving: Saving, length: usize },
}

#[derive(Debug)]
enum Appended {
    Change { sequence: u64, body: Vec<u8> },
    Off,
    Owner,
    Regroup,
}

/// A checkpoint on its way.
#[derive(Debug)]
struct Saving {
    why: CheckpointReason,
    sequence: u64,
    checkpoint: LogCheckpoint,
    /// A change that waits for it.
    then: Option<(u64, Vec<u8>)>,
}

/// What the journal has to tell the quorum.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Told {
    /// The checkpoint of the node that forms is made, or could not be (a Windows error).
    Formed(Result<(), ClusterError>),
}

impl QuorumJournal {
    /// Whether the log is open.
    pub fn is_open(&self) -> bool {
        self.is_open
    }

    /// The log is this node's from now on. `number` is that of the last checkpoint, `old` are those of files
    /// no longer wanted, `logging` whether the log tells everything up to its end.
    pub fn open(
        &mut self,
        number: u32,
        length: usize,
        logging: bool,
        old: Vec<u32>,
        step: &Turn<'_>,
    ) {
        let interval = step.config.profile.hive_checkpoint_interval;
        self.is_open = true;
        (self.number, self.length, self.logging, self.old) = (number, length, logging, old);
        (self.is_spoilt, self.is_closing) = (false, false);
        self.timer = (!interval.is_zero()).then_some(step.now.time + interval);
    }

    /// The largest size of the log from now on.
    pub fn set_max(&mut self, bytes: u32) {
        self.max = Some(bytes);
    }

    fn max(&self, step: &Turn<'_>) -> usize {
        self.max.unwrap_or(step.config.profile.quorum_log_max) as usize
    }

    /// Asks for a checkpoint, before what was asked already if the log is only being opened.
    pub fn checkpoint_first(&mut self, why: CheckpointReason) {
        self.jobs.push_front(JournalJob::Checkpoint(why));
    }

    /// Asks for a record of the new owner, before what was asked already.
    pub fn owner_first(&mut self) {
        self.jobs.push_front(JournalJob::Owner);
    }

    /// Asks for a change to be logged.
    pub fn change(&mut self, sequence: u64, body: Vec<u8>, step: &mut Turn<'_>) {
        if self.jobs.len() >= JOBS_MAX {
            return step.notice(Notice::Logged { sequence, result: Err(errors::NOT_ENOUGH_SPACE) });
        }
        self.jobs.push_back(JournalJob::Change { sequence, body });
    }

    /// A change that needs not be logged here. It is remembered until it is applied: a checkpoint made in
    /// between does not hold it.
    pub fn pass(&mut self, sequence: u64, body: Vec<u8>, database: &Database) {
        self.forget_saved(database);
        self.recent.retain(|(other, _)| *other < sequence);
        self.recent.push((sequence, body));
    }

    /// Changes are remembered until they are applied, and until a checkpoint that was begun before is done.
    fn forget_saved(&mut self, database: &Database) {
        let saved = match &self.doing {
            Some(JournalActivity::Save(saving) | JournalActivity::Reset { saving, .. }) => {
                saving.sequence
            }
            Some(JournalActivity::Append { .. }) | None => database.sequence,
        };
        self.recent.retain(|(sequence, _)| *sequence > saved);
    }

    /// Whether every change that was passed or logged is applied.
    pub fn is_settled(&self, database: &Database) -> bool {
        self.recent.iter().all(|(sequence, _)| *sequence <= database.sequence)
    }

    /// Nodes came or went.
    pub fn nodes_changed(&mut self, wanted: bool, gone: bool, step: &Turn<'_>) {
        self.wanted = wanted;
        if !self.is_open {
            return;
        }
        let again = gone && step.config.profile.checkpoint_at_every_node_down;
        if wanted && (!self.logging || again) {
            self.jobs.push_back(JournalJob::Checkpoint(CheckpointReason::NodeDown));
        } else if wanted && gone {
            // Before anything is confirmed in the new membership.
            self.jobs.push_front(JournalJob::Regroup);
        } else if !wanted && self.logging {
            self.jobs.push_back(JournalJob::Off);
        }
    }

    /// The service stops.
    pub fn close(&mut self) {
        self.jobs.push_back(JournalJob::Close);
    }

    /// The disk is to be given up, `last` if no other node is there to take it.
    pub fn release(&mut self, disk: DiskId, orderly: bool, last: bool) {
        self.jobs.push_back(JournalJob::Release { disk, orderly, last });
    }

    /// The quorum is not this node's any more: what waits needs not be logged here.
    pub fn forget(&mut self, step: &mut Turn<'_>) {
        let done = self.doing.take();
        let jobs = std::mem::take(&mut self.jobs);
        if let Some(
            JournalActivity::Append { record: Appended::Change { sequence, .. }, .. }
            | JournalActivity::Save(Saving { then: Some((sequence, _)), .. })
            | JournalActivity::Reset { saving: Saving { then: Some((sequence, _)), .. }, .. },
        ) = done
        {
            step.notice(Notice::Logged { sequence, result: Ok(()) });
        }
        for job in jobs {
            self.forget_job(job, step);
        }
        *self = QuorumJournal {
            wanted: self.wanted,
            recent: std::mem::take(&mut self.recent),
            epoch: self.epoch,
            max: self.max,
            registry_fails: self.registry_fails,
            ..QuorumJournal::default()
        };
    }

    fn forget_job(&mut self, job: JournalJob, step: &mut Turn<'_>) {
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

    /// When the next periodic checkpoint is due.
    pub fn next_deadline(&self) -> Option<SimTime> {
        self.timer
    }

    /// The periodic checkpoint.
    pub fn on_deadline(&mut self, step: &mut Turn<'_>) {
        let profile = &step.config.profile;
        if self.timer.is_some_and(|at| at <= step.now.time) {
            self.timer = Some(step.now.time + profile.hive_checkpoint_interval);
            if profile.false_checkpoint_report {
                step.log(ClusterEvent::CheckpointRecordMissing);
            }
            self.jobs.push_back(JournalJob::Checkpoint(CheckpointReason::Timer));
        }
    }

    /// Does the next jobs, as far as they need not wait for the disk.
    pub fn work(&mut self, on: &mut Writing<'_, '_>) -> Option<Told> {
        self.forget_saved(on.database);
        let mut told = None;
        while self.is_open && self.doing.is_none() {
            let Some(job) = self.jobs.pop_front() else { break };
            let now = self.do_job(job, on);
            told = told.or(now);
        }
        told
    }

    fn do_job(&mut self, job: JournalJob, on: &mut Writing<'_, '_>) -> Option<Told> {
        match job {
            JournalJob::Change { sequence, body } => self.do_change(sequence, body, on),
            JournalJob::Checkpoint(why) => return self.save(why, None, on),
            JournalJob::Off if self.wanted || !self.logging => {}
            JournalJob::Off => self.append(Appended::Off, &LogRecord::Off, on),
            JournalJob::Owner => self.append(Appended::Owner, &LogRecord::Owner(on.step.me), on),
            JournalJob::Regroup => self.append(Appended::Regroup, &LogRecord::Regroup, on),
            JournalJob::Close | JournalJob::Release { .. } => return self.do_close(job, on),
        }
        None
    }

    fn do_change(&mut self, sequence: u64, body: Vec<u8>, on: &mut Writing<'_, '_>) {
        let max = self.max(on.step);
        let length = log::CHANGE_HEADER + body.len();
        if !self.wanted && !self.logging {
            self.pass(sequence, body, on.database);
            on.step.notice(Notice::Logged { sequence, result: Ok(()) });
        } else if length > max {
            on.step.notice(Notice::Logged { sequence, result: Err(errors::RECORD_EXCEEDS_MAX) });
        } else if !self.logging || self.is_spoilt {
            self.save(CheckpointReason::NodeDown, Some((sequence, body)), on);
        } else if self.length + length > max {
            self.save(CheckpointReason::LogFull, Some((sequence, body)), on);
        } else {
            let mut bytes = Vec::new();
            self.put_change(sequence, self.count + 1, &body, &mut bytes);
            let record = Appended::Change { sequence, body };
            self.doing = Some(JournalActivity::Append { record, length: bytes.len() });
            on.volume.begin(FilePurpose::Journal, LOG, FileOperation::Append(bytes), on.step);
        }
    }

    fn put_change(&self, sequence: u64, number: u64, body: &[u8], out: &mut Vec<u8>) {
        let record = LogRecord::Change { number, body: body.to_vec() };
        log::put(self.epoch, sequence, &record, out);
    }

    fn append(&mut self, appended: Appended, record: &LogRecord, on: &mut Writing<'_, '_>) {
        let mut bytes = Vec::new();
        log::put(self.epoch, on.database.sequence, record, &mut bytes);
        self.doing = Some(JournalActivity::Append { record: appended, length: bytes.len() });
        on.volume.begin(FilePurpose::Journal, LOG, FileOperation::Append(bytes), on.step);
    }

    /// Begins a checkpoint: the hive into a new file.
    fn save(
        &mut self,
        why: CheckpointReason,
        then: Option<(u64, Vec<u8>)>,
        on: &mut Writing<'_, '_>,
    ) -> Option<Told> {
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
                    .then_some(Told::Formed(Err(errors::LOG_NOT_USABLE)));
            }
        }
        let number = self.number.wrapping_add(1);
        let checkpoint = LogCheckpoint { number, logging: self.wanted, checksum };
        self.doing = Some(JournalActivity::Save(Saving {
            why,
            sequence: on.database.sequence,
            checkpoint,
            then,
        }));
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        on.volume.begin(FilePurpose::Journal, &log::checkpoint_name(number), work, on.step);
        None
    }

    /// What was being done with the files has ended.
    pub fn ended(&mut self, outcome: &FileResult, on: &mut Writing<'_, '_>) -> Option<Told> {
        self.forget_saved(on.database);
        match (self.doing.take()?, outcome) {
            (JournalActivity::Append { record, length }, FileResult::Done) => {
                self.length += length;
                self.appended(record, on.step);
                None
            }
            (JournalActivity::Append { record, .. }, FileResult::Full) => {
                // A new log may be smaller.
                self.is_spoilt = true;
                match record {
                    Appended::Change { sequence, body } => {
                        self.save(CheckpointReason::LogFull, Some((sequence, body)), on)
                    }
                    Appended::Off | Appended::Owner | Appended::Regroup => {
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
                self.old.push(saving.checkpoint.number);
                self.delete_old(on);
                let is_form = saving.why == CheckpointReason::Form;
                self.refuse(saving.then, errors::NOT_ENOUGH_SPACE, on.step);
                is_form.then_some(Told::Formed(Err(errors::DISK_FULL)))
            }
            (doing, _) => self.failed(doing, on.step),
        }
    }

    /// The disk does not work: the service cannot keep its word any more.
    fn failed(&mut self, doing: JournalActivity, step: &mut Turn<'_>) -> Option<Told> {
        let (is_form, then) = match doing {
            JournalActivity::Save(saving) | JournalActivity::Reset { saving, .. } => {
                (saving.why == CheckpointReason::Form, saving.then)
            }
            JournalActivity::Append { record: Appended::Change { sequence, body }, .. } => {
                (false, Some((sequence, body)))
            }
            JournalActivity::Append { .. } => (false, None),
        };
        step.log(ClusterEvent::QuorumWriteFailed { error: ClusterError(21) });
        if is_form {
            return Some(Told::Formed(Err(errors::LOG_NOT_USABLE)));
        }
        step.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
        self.refuse(then, errors::LOG_NOT_USABLE, step);
        step.notice(Notice::Halt(HaltReason::Inconsistent));
        None
    }

    fn appended(&mut self, record: Appended, step: &mut Turn<'_>) {
        match record {
            Appended::Change { sequence, body } => {
                self.count += 1;
                self.recent.retain(|(other, _)| *other < sequence);
                self.recent.push((sequence, body));
                step.notice(Notice::Logged { sequence, result: Ok(()) });
            }
            Appended::Off => self.logging = false,
            Appended::Owner | Appended::Regroup => {}
        }
    }

    /// The new checkpoint is on the disk: a log that begins with it takes the place of the old one.
    fn reset(&mut self, mut saving: Saving, on: &mut Writing<'_, '_>) {
        let profile = &on.step.config.profile;
        let max = self.max(on.step);
        let mut bytes = log::header();
        let first = LogRecord::Checkpoint(saving.checkpoint);
        log::put(self.epoch, saving.sequence, &first, &mut bytes);
        // A change that is being made just now was logged, and is not in the checkpoint.
        self.count = 0;
        for (sequence, body) in self.recent.iter().filter(|(s, _)| *s > saving.sequence) {
            self.count += 1;
            self.put_change(*sequence, self.count, body, &mut bytes);
        }
        if let Some((sequence, body)) = &saving.then {
            let drops = saving.why == CheckpointReason::LogFull && profile.full_log_drops_change;
            if bytes.len() + log::CHANGE_HEADER + body.len() > max {
                self.refuse(saving.then.take(), errors::LOG_EXCEEDS_MAX, on.step);
            } else if !drops {
                self.put_change(*sequence, self.count + 1, body, &mut bytes);
            }
        }
        let length = bytes.len();
        let work = FileOperation::put(bytes, profile.quorum_files_atomic);
        self.doing = Some(JournalActivity::Reset { saving, length });
        on.volume.begin(FilePurpose::Journal, LOG, work, on.step);
    }

    fn checkpoint_made(
        &mut self,
        saving: Saving,
        length: usize,
        on: &mut Writing<'_, '_>,
    ) -> Option<Told> {
        if self.number != 0 {
            self.old.push(self.number);
        }
        self.number = saving.checkpoint.number;
        (self.length, self.logging) = (length, saving.checkpoint.logging);
        self.is_spoilt = false;
        self.delete_old(on);
        if let Some((sequence, body)) = saving.then {
            self.appended(Appended::Change { sequence, body }, on.step);
        }
        (saving.why == CheckpointReason::Form).then_some(Told::Formed(Ok(())))
    }

    fn delete_old(&mut self, on: &mut Writing<'_, '_>) {
        for number in std::mem::take(&mut self.old) {
            let name = log::checkpoint_name(number);
            on.volume.begin(FilePurpose::Nothing, &name, FileOperation::Delete, on.step);
        }
    }

    fn refuse(&mut self, change: Option<(u64, Vec<u8>)>, error: ClusterError, step: &mut Turn<'_>) {
        if let Some((sequence, _)) = change {
            step.notice(Notice::Logged { sequence, result: Err(error) });
        }
    }

    /// Closes the log, after a last checkpoint if the version makes one and nobody else will.
    fn do_close(&mut self, job: JournalJob, on: &mut Writing<'_, '_>) -> Option<Told> {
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
