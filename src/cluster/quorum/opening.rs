//! Opening the quorum. A forming node replays the log (Q217147, steps 5 to 9); a node that takes
//! over the quorum in a running cluster continues it.
//!
//! The log always overrides the node's local copy of the database, even a newer one (Q216064).
//! Changes made while every node was up reach the quorum only with the next checkpoint. Windows
//! versions differ most in how they treat a missing or damaged log or checkpoint; see [`BadLogPolicy`].

use super::journal::{CheckpointReason, JournalContext, JournalEvent, TOMBSTONE};
use super::log::{LOG, Log, LogCheckpoint, LogError, Replay};
use super::{FilePurpose, Quorum, log};
use crate::step::{ClusterContext, Notice};
use crate::wire::{Wire, errors};
use crate::{
    BadLogPolicy, CLUSDB, ClusterError, ClusterEvent, ClusterObservation, Database, FileLocation,
    FileOperation, FileResult, HaltReason, Part, StartSwitches, Ticket, Update,
};
use winstorm_registry::Checks;

/// The extension of registry checkpoint files.
const CHECKPOINT_FILE: &str = ".CPT";

/// The state of opening the quorum.
#[derive(Debug)]
pub(super) struct QuorumOpening {
    /// Whether the node is forming a cluster.
    pub forms: bool,
    pub phase: OpeningPhase,
    /// The names of the files on the quorum.
    pub names: Vec<String>,
}

/// The progress of opening the quorum.
#[derive(Debug)]
pub(super) enum OpeningPhase {
    /// The disk is being mounted.
    Mounting,
    /// The files are being listed.
    Listing,
    /// The log is being read.
    ReadingLog,
    /// A checkpoint is being read.
    ReadingCheckpoint { replay: Replay, named: Option<LogCheckpoint> },
    /// A fresh quorum log is being written, which marks the quorum as newly created.
    NewLog { database: Box<Database> },
    /// The forming node's first checkpoint is being written.
    Writing { database: Box<Database> },
}

/// The forming node's decision on how to recover the database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum LogRemedy {
    /// Use the node's local copy of the database.
    Own,
    /// Read the checkpoint with the given `number`, then replay the logged changes on top of it.
    Load { replay: Replay, number: u32, named: Option<LogCheckpoint> },
    /// No cluster can be formed.
    Refuse(ClusterError),
}

/// The condition in which the log file was found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum FoundLog {
    /// The quorum holds neither a log nor a checkpoint.
    Empty,
    /// The log file is missing, or has been marked as invalid by a tombstone.
    Missing,
    /// The log cannot be parsed.
    Damaged(LogError),
    /// The log is valid.
    Good(Log),
}

impl QuorumOpening {
    /// Creates the initial state for opening the quorum, before its disk is mounted. `forms` is
    /// `true` if this node is forming a cluster.
    pub(super) fn new(forms: bool) -> QuorumOpening {
        QuorumOpening { forms, phase: OpeningPhase::Mounting, names: Vec::new() }
    }

    /// Returns the highest number of any checkpoint file.
    pub(crate) fn newest_checkpoint(&self) -> Option<u32> {
        self.names.iter().filter_map(|name| log::checkpoint_number(name)).max()
    }

    /// Returns the numbers of all checkpoint files except `number`.
    pub(crate) fn other_checkpoints(&self, number: u32) -> Vec<u32> {
        let numbers = self.names.iter().filter_map(|name| log::checkpoint_number(name));
        numbers.filter(|n| *n != number).collect()
    }

    /// Classifies the log from its contents. `bytes` is `None` if the file is missing.
    pub(crate) fn classify_log(&self, bytes: Option<&[u8]>) -> FoundLog {
        let has = |path: &str| self.names.iter().any(|name| name.eq_ignore_ascii_case(path));
        if has(TOMBSTONE) {
            return FoundLog::Missing;
        }
        match bytes {
            None if self.is_new() => FoundLog::Empty,
            None => FoundLog::Missing,
            Some(bytes) => match log::read(bytes) {
                Ok(log) => FoundLog::Good(log),
                Err(error) => FoundLog::Damaged(error),
            },
        }
    }

    /// Returns `true` if there is neither a log nor a checkpoint.
    fn is_new(&self) -> bool {
        self.newest_checkpoint().is_none()
            && !self.names.iter().any(|n| n.eq_ignore_ascii_case(LOG))
    }

    /// Decides how the forming node recovers the database from the log that was found.
    pub(crate) fn choose_remedy(
        &self,
        found: FoundLog,
        own_sequence: u64,
        switches: StartSwitches,
        step: &mut ClusterContext<'_>,
    ) -> LogRemedy {
        let profile = &step.config.profile;
        let tombstone = self.names.iter().any(|n| n.eq_ignore_ascii_case(TOMBSTONE));
        let log = match found {
            FoundLog::Empty if profile.empty_quorum_is_new => return LogRemedy::Own,
            // A tombstone means that the quorum has moved: the log is invalid rather than missing.
            FoundLog::Missing if tombstone => return LogRemedy::Own,
            FoundLog::Empty | FoundLog::Missing => return bad_log(true, switches, step),
            FoundLog::Damaged(_) => return bad_log(false, switches, step),
            FoundLog::Good(log) => log,
        };
        let replay = log::replay(log, profile.planted.keeps_earlier_record);
        if !profile.log_always_wins && own_sequence > replay.tail {
            return LogRemedy::Own;
        }
        let named = replay.checkpoint.map(|(_, checkpoint)| checkpoint);
        // Versions without the checksum take the newest file, whichever one the log names.
        let number = match named {
            // The quorum was new, and its first checkpoint was not finished.
            None => return LogRemedy::Own,
            Some(checkpoint) if profile.checkpoint_checksum => Some(checkpoint.number),
            Some(_) => self.newest_checkpoint(),
        };
        match number {
            Some(number) => LogRemedy::Load { replay, number, named },
            None => LogRemedy::Own,
        }
    }
}

/// Decides what to do about a missing or damaged log.
fn bad_log(is_missing: bool, switches: StartSwitches, step: &mut ClusterContext<'_>) -> LogRemedy {
    let profile = &step.config.profile;
    match profile.bad_log {
        BadLogPolicy::Rebuild => {
            if !is_missing {
                step.log(ClusterEvent::LogCorrupt);
            }
            LogRemedy::Own
        }
        BadLogPolicy::Refuse if switches.reset_quorum_log => {
            step.log(ClusterEvent::LogCorrupt);
            LogRemedy::Own
        }
        BadLogPolicy::Refuse => {
            step.log(ClusterEvent::LogCorrupt);
            step.log(ClusterEvent::LogFatal);
            LogRemedy::Refuse(errors::TERMINATED)
        }
    }
}

/// The result of loading a checkpoint and replaying the log.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum ReplayedLog {
    /// The recovered database.
    Database(Box<Database>),
    /// The node's local copy must be used.
    Own,
    /// The database is lost. A damaged checkpoint overwrote the node's local copy and cannot be
    /// loaded (Q216064).
    Destroyed,
    /// No cluster can be formed.
    Refuse(ClusterError),
}

/// Loads a checkpoint and applies the log to it. `bytes` is the checkpoint file's content, or
/// `None` if it is missing.
pub(super) fn load(
    bytes: Option<&[u8]>,
    replay: &Replay,
    named: Option<LogCheckpoint>,
    switches: StartSwitches,
    step: &mut ClusterContext<'_>,
) -> ReplayedLog {
    let profile = &step.config.profile;
    let sum = named.and_then(|checkpoint| checkpoint.checksum);
    let is_checked = profile.checkpoint_checksum;
    let sound = |bytes: &&[u8]| !is_checked || sum.is_none_or(|s| s == crc32fast::hash(bytes));
    let checks = if is_checked { Checks::All } else { Checks::None };
    let loaded = bytes.filter(sound).map(|bytes| Database::load_with(bytes, checks));
    let mut database = match loaded {
        Some(Ok(database)) => database,
        None | Some(Err(_)) if is_checked => {
            step.log(if bytes.is_none() {
                ClusterEvent::CheckpointRecordMissing
            } else {
                ClusterEvent::CheckpointNotObtained
            });
            return match profile.bad_checkpoint {
                BadLogPolicy::Rebuild => ReplayedLog::Own,
                BadLogPolicy::Refuse if switches.reset_quorum_log => ReplayedLog::Own,
                BadLogPolicy::Refuse => {
                    step.log(ClusterEvent::LogFatal);
                    ReplayedLog::Refuse(errors::TERMINATED)
                }
            };
        }
        None => return ReplayedLog::Own,
        Some(Err(_)) => return ReplayedLog::Destroyed,
    };
    // In versions without the checksum, the file may be newer than the log's record of it, so the
    // file's own sequence number is used.
    if let Some((sequence, _)) = replay.checkpoint.filter(|_| is_checked) {
        database.sequence = sequence;
    }
    step.observe(ClusterObservation::ReplayBegan { sequence: database.sequence });
    for (sequence, body) in &replay.changes {
        if *sequence <= database.sequence {
            continue;
        }
        // A change that failed originally had no effect then either, so errors are ignored.
        if let Ok(changes) = Vec::decode(body) {
            let _ = database.apply(&changes);
            let digest = Update::Database(changes).digest();
            step.observe(ClusterObservation::Replayed { sequence: *sequence, digest });
        }
        database.sequence = *sequence;
    }
    ReplayedLog::Database(Box::new(database))
}

/// The steps of opening the quorum.
impl Quorum {
    pub(super) fn continue_opening(
        &mut self,
        outcome: FileResult,
        database: &Database,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(mut opening) = self.opening.take() else { return };
        match (std::mem::replace(&mut opening.phase, OpeningPhase::Mounting), outcome) {
            (OpeningPhase::Listing, FileResult::Names(names)) => {
                opening.names = names;
                opening.phase = OpeningPhase::ReadingLog;
                self.opening = Some(opening);
                self.volume.begin(FilePurpose::Opening, LOG, FileOperation::Read, step);
            }
            (OpeningPhase::ReadingLog, FileResult::Content(bytes)) => {
                let found = opening.classify_log(bytes.as_deref());
                if opening.forms {
                    self.recover_from_log(opening, found, database, step);
                } else {
                    self.take_over(&opening, found, database, step);
                }
            }
            (OpeningPhase::ReadingCheckpoint { replay, named }, FileResult::Content(bytes)) => {
                let bytes = bytes.as_deref();
                let loaded = load(bytes, &replay, named, self.switches, step);
                self.loaded(opening, bytes, loaded, database, step);
            }
            (OpeningPhase::NewLog { database: own }, FileResult::Done) => {
                self.write_first_checkpoint(opening, own, step);
            }
            (OpeningPhase::NewLog { .. }, FileResult::Full) => self.cannot_form_full(step),
            _ => {
                step.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
                if opening.forms {
                    step.notice(Notice::CannotForm { error: errors::LOG_NOT_USABLE });
                } else {
                    step.notice(Notice::Halt(HaltReason::Inconsistent));
                }
            }
        }
    }

    fn recover_from_log(
        &mut self,
        mut opening: QuorumOpening,
        found: FoundLog,
        database: &Database,
        step: &mut ClusterContext<'_>,
    ) {
        let is_empty = found == FoundLog::Empty;
        // The new cluster's epoch must exceed that of every cluster that has written to this
        // quorum.
        if let FoundLog::Good(log) = &found {
            let last = log.records.iter().map(|entry| entry.epoch).max().unwrap_or(0);
            self.journal.epoch = self.journal.epoch.max(last);
        }
        self.journal.epoch += 1;
        let profile = &step.config.profile;
        let verdict = opening.choose_remedy(found, database.sequence, self.switches, step);
        match verdict {
            LogRemedy::Refuse(error) => step.notice(Notice::CannotForm { error }),
            LogRemedy::Own if is_empty => {
                // Write a log that marks the quorum as new first, so that a power cut during the
                // first checkpoint cannot leave a checkpoint without a log.
                let mut bytes = log::header();
                log::put(self.journal.epoch, database.sequence, &log::LogRecord::New, &mut bytes);
                opening.phase = OpeningPhase::NewLog { database: Box::new(database.clone()) };
                self.opening = Some(opening);
                let work = FileOperation::put(bytes, profile.quorum_files_atomic);
                self.volume.begin(FilePurpose::Opening, LOG, work, step);
            }
            LogRemedy::Own => {
                self.write_first_checkpoint(opening, Box::new(database.clone()), step)
            }
            LogRemedy::Load { replay, number, named } => {
                opening.phase = OpeningPhase::ReadingCheckpoint { replay, named };
                self.opening = Some(opening);
                let path = log::checkpoint_name(number);
                self.volume.begin(FilePurpose::Opening, &path, FileOperation::Read, step);
            }
        }
    }

    fn loaded(
        &mut self,
        opening: QuorumOpening,
        bytes: Option<&[u8]>,
        loaded: ReplayedLog,
        database: &Database,
        step: &mut ClusterContext<'_>,
    ) {
        match loaded {
            ReplayedLog::Database(database) => {
                self.delete_unlisted(&opening, &database, step);
                self.write_first_checkpoint(opening, database, step);
            }
            ReplayedLog::Own => {
                self.write_first_checkpoint(opening, Box::new(database.clone()), step)
            }
            ReplayedLog::Refuse(error) => step.notice(Notice::CannotForm { error }),
            ReplayedLog::Destroyed => {
                let ticket = Ticket { part: Part::Quorum, number: 0 };
                let replace = FileOperation::Replace(bytes.unwrap_or_default().to_vec());
                step.file(ticket, FileLocation::Own, CLUSDB.into(), replace);
                step.log(ClusterEvent::DatabaseNotOpened);
                step.log(ClusterEvent::Fatal { error: errors::DATABASE_DAMAGED });
                step.notice(Notice::CannotForm { error: errors::DATABASE_DAMAGED });
            }
        }
    }

    /// Writes the forming node's first checkpoint, after which the database is ready.
    fn write_first_checkpoint(
        &mut self,
        mut opening: QuorumOpening,
        database: Box<Database>,
        step: &mut ClusterContext<'_>,
    ) {
        let number = opening.newest_checkpoint().unwrap_or(0);
        self.journal.open(number, 0, false, opening.other_checkpoints(number), step);
        self.journal.checkpoint_first(CheckpointReason::Form);
        let reported = self.journal.run_jobs(&mut JournalContext {
            volume: &mut self.volume,
            database: &database,
            step,
        });
        opening.phase = OpeningPhase::Writing { database };
        self.opening = Some(opening);
        self.formed(reported, step);
    }

    pub(super) fn formed(&mut self, reported: Option<JournalEvent>, step: &mut ClusterContext<'_>) {
        let Some(JournalEvent::Formed(result)) = reported else { return };
        let Some(opening) = self.opening.take() else { return };
        let OpeningPhase::Writing { database } = opening.phase else { return };
        match result {
            Ok(()) => {
                self.ready(&database, step);
            }
            Err(errors::DISK_FULL) => self.cannot_form_full(step),
            Err(error) => {
                step.log(ClusterEvent::HaltedToStayConsistent { error });
                step.notice(Notice::CannotForm { error });
            }
        }
    }

    pub(super) fn ready(&self, database: &Database, step: &mut ClusterContext<'_>) {
        let (sequence, hive) = (database.sequence, database.save());
        step.notice(Notice::DatabaseReady { epoch: self.journal.epoch, sequence, hive });
    }

    /// Reports that no cluster can be formed because the quorum disk is full.
    ///
    /// An administrator cannot free space in this state, because no node holds the disk (Q251284).
    fn cannot_form_full(&mut self, step: &mut ClusterContext<'_>) {
        step.log(ClusterEvent::Fatal { error: errors::DISK_FULL });
        step.log(ClusterEvent::QuorumFull);
        step.notice(Notice::CannotForm { error: errors::DISK_FULL });
    }

    /// Takes over the quorum log in a running cluster. The existing log is continued if it is
    /// complete, and a new log is started otherwise.
    ///
    /// The log is not replayed, because this node already has the same database as every other
    /// member.
    fn take_over(
        &mut self,
        opening: &QuorumOpening,
        found: FoundLog,
        database: &Database,
        step: &mut ClusterContext<'_>,
    ) {
        let newest = opening.newest_checkpoint().unwrap_or(0);
        let (mut goes_on, mut length, mut number) = (false, 0, newest);
        if let FoundLog::Good(log) = found {
            length = log.length;
            let is_whole = !log.torn;
            let replay = log::replay(log, step.config.profile.planted.keeps_earlier_record);
            // Halt if others continued without this node, because their confirmed changes must not
            // be lost. The signs are a later epoch than this node's, or more updates than the one
            // that can be in flight.
            if replay.epoch > self.held_in_epoch || replay.tail > database.sequence + 1 {
                step.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
                return step.notice(Notice::Halt(HaltReason::Inconsistent));
            }
            if let Some((_, checkpoint)) = replay.checkpoint {
                number = number.max(checkpoint.number);
                goes_on = is_whole
                    && self.journal.is_settled(database)
                    && checkpoint.number == newest
                    && (replay.logging && replay.tail >= database.sequence
                        || !self.journal.logging_wanted);
                self.journal.open(
                    number,
                    length,
                    replay.logging,
                    opening.other_checkpoints(number),
                    step,
                );
                self.journal.count = replay.applied(database.sequence);
            }
        } else if let FoundLog::Damaged(_) = found {
            step.log(ClusterEvent::LogCorrupt);
        }
        if !self.journal.is_open() {
            self.journal.open(number, length, false, opening.other_checkpoints(number), step);
        }
        if goes_on {
            self.journal.owner_first();
        } else {
            self.journal.checkpoint_first(CheckpointReason::Opened);
        }
        self.delete_unlisted(opening, database, step);
        self.run_journal(database, step);
    }

    /// Deletes the registry checkpoint files that the database does not list. Such files are left
    /// by a quorum owner that died before deleting them.
    ///
    /// A new checkpoint cannot be deleted by accident, because its file is written only after every
    /// member has its database entry.
    fn delete_unlisted(
        &mut self,
        opening: &QuorumOpening,
        database: &Database,
        step: &mut ClusterContext<'_>,
    ) {
        let is_file = |name: &&String| name.to_ascii_uppercase().ends_with(CHECKPOINT_FILE);
        let mut files = opening.names.iter().filter(is_file).peekable();
        // Before SP5 there is no way to know whether the database is intact.
        if files.peek().is_none() || !step.config.profile.checkpoint_checksum {
            return;
        }
        let all = database.all_checkpoints().into_iter();
        let file = |(resource, number, _)| database.checkpoint_file(resource, number);
        let listed: Vec<String> = all.map(file).collect();
        for name in files.filter(|name| !listed.iter().any(|it| it.eq_ignore_ascii_case(name))) {
            self.volume.begin(FilePurpose::Nothing, name, FileOperation::Delete, step);
        }
    }
}
