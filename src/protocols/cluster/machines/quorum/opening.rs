//! Opening the quorum. A forming node replays the log (Q217147, steps 5 to 9); a node that takes
//! over the quorum in a running cluster continues it.
//!
//! The log always overrides the node's local copy of the database, even a newer one (Q216064).
//! Changes made while every node was up reach the quorum only with the next checkpoint. Windows
//! versions differ most in how they treat a missing or damaged log or checkpoint; see [`BadLogPolicy`].
//!
//! ```text
//! Mounting ─▶ Listing ─▶ ReadingLog ─┬─ take over ────────────────────────────────────────▶ open
//!                                    ├─ form, good log ─▶ ReadingCheckpoint ─┐
//!                                    ├─ form, empty quorum ─▶ NewLog ────────┼─▶ Writing ─▶ open
//!                                    └─ form, from the local copy ───────────┘
//! ```
//!
//! `Quorum::continue_opening` takes the state out of `Quorum::opening` for each file result. A step
//! that waits for another result must put the state back with `Quorum::await_phase`. Otherwise the
//! opening has ended, in success or failure.

use super::journal::{Event, JournalContext, Reason, TOMBSTONE};
use super::log::{LOG, Log, LogError, LoggedChange, Replay};
use super::volume::FilePurpose;
use super::{Quorum, log};
use crate::machines::context::{Context, Notice};
use crate::machines::database::{Database, RegistryCheckpoint};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{
    CLUSDB, ClusterObservation, FileLocation, FileOperation, FileResult, HaltReason, Part,
    StartSwitches, Ticket,
};
use crate::machines::profile::BadLogPolicy;
use crate::machines::wire::{ClusterError, Update, Wire, errors};
use std::sync::Arc;
use winstorm_registry::Checks;

/// The extension of registry checkpoint files.
const CHECKPOINT_FILE: &str = ".CPT";

/// The state of opening the quorum.
#[derive(Clone, Debug)]
pub(super) struct QuorumOpening {
    pub goal: OpeningGoal,
    pub phase: OpeningPhase,
    /// The names of the files on the quorum.
    pub names: Vec<String>,
}

/// The reason why a node opens the quorum.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum OpeningGoal {
    /// The node is forming a cluster, and recovers the database from the log.
    Form,
    /// The node has become the quorum owner in a running cluster, and has the database already.
    TakeOver,
}

/// The progress of opening the quorum.
#[derive(Clone, Debug)]
pub(super) enum OpeningPhase {
    /// The disk is being mounted.
    Mounting,
    /// The files are being listed.
    Listing,
    /// The log is being read.
    ReadingLog,
    /// A checkpoint is being read.
    ReadingCheckpoint { replay: Replay },
    /// A fresh quorum log is being written, which marks the quorum as newly created.
    NewLog { database: Database },
    /// The forming node's first checkpoint is being written.
    Writing { database: Database },
}

/// The forming node's decision on how to recover the database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum LogRemedy {
    /// Use the node's local copy of the database.
    LocalCopy,
    /// Read the checkpoint with the given `number`, then replay the logged changes on top of it.
    Load { replay: Replay, number: u32 },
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
    /// Creates the initial state for opening the quorum, before its disk is mounted.
    pub(super) fn new(goal: OpeningGoal) -> QuorumOpening {
        QuorumOpening { goal, phase: OpeningPhase::Mounting, names: Vec::new() }
    }

    /// Returns the highest number of any checkpoint file.
    pub(crate) fn newest_checkpoint(&self) -> Option<u32> {
        self.names.iter().filter_map(|name| log::checkpoint_number(name)).max()
    }

    /// Returns the numbers of all checkpoint files except `number`.
    pub(crate) fn other_checkpoints(&self, number: u32) -> Vec<u32> {
        let numbers = self.names.iter().filter_map(|name| log::checkpoint_number(name));
        numbers.filter(|other| *other != number).collect()
    }

    /// Classifies the log from its contents. `bytes` is `None` if the file is missing.
    pub(crate) fn classify_log(&self, bytes: Option<&[u8]>) -> FoundLog {
        if self.has_file(TOMBSTONE) {
            return FoundLog::Missing;
        }
        match bytes {
            None if self.newest_checkpoint().is_none() && !self.has_file(LOG) => FoundLog::Empty,
            None => FoundLog::Missing,
            Some(bytes) => log::read(bytes).map_or_else(FoundLog::Damaged, FoundLog::Good),
        }
    }

    fn has_file(&self, path: &str) -> bool {
        self.names.iter().any(|name| name.eq_ignore_ascii_case(path))
    }

    /// Decides how the forming node recovers the database from the log that was found.
    pub(crate) fn choose_remedy(
        &self,
        found: FoundLog,
        local_sequence: u64,
        switches: StartSwitches,
        cx: &mut Context<'_>,
    ) -> LogRemedy {
        let profile = &cx.config.profile;

        let log = match found {
            // A quorum disk without cluster files is new (Q217147, Q243195).
            FoundLog::Empty => return LogRemedy::LocalCopy,
            // A tombstone means that the quorum has moved: the log is invalid rather than missing.
            FoundLog::Missing if self.has_file(TOMBSTONE) => return LogRemedy::LocalCopy,
            FoundLog::Missing | FoundLog::Damaged(_) => return bad_log(&found, switches, cx),
            FoundLog::Good(log) => log,
        };
        let replay = log::replay(log, profile.injected_bugs.keeps_earlier_record);
        if !profile.log_always_wins && local_sequence > replay.tail {
            return LogRemedy::LocalCopy;
        }

        // Versions without the checksum take the newest file, whichever one the log names.
        let number = match replay.checkpoint {
            // The quorum was new, and its first checkpoint was not finished.
            None => return LogRemedy::LocalCopy,
            Some(checkpoint) if profile.checkpoint_checksum => Some(checkpoint.number),
            Some(_) => self.newest_checkpoint(),
        };
        number.map_or(LogRemedy::LocalCopy, |number| LogRemedy::Load { replay, number })
    }
}

/// Decides what to do about a missing or damaged log.
fn bad_log(found: &FoundLog, switches: StartSwitches, cx: &mut Context<'_>) -> LogRemedy {
    let rebuilds = cx.config.profile.bad_log == BadLogPolicy::Rebuild;
    if matches!(found, FoundLog::Damaged(_)) || !rebuilds {
        cx.log(ClusterEvent::LogCorrupt);
    }
    if rebuilds || switches.reset_quorum_log {
        return LogRemedy::LocalCopy;
    }
    cx.log(ClusterEvent::LogFatal);
    LogRemedy::Refuse(errors::TERMINATED)
}

/// The result of loading a checkpoint and replaying the log.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum ReplayedLog {
    /// The recovered database.
    Database(Box<Database>),
    /// The node's local copy must be used.
    LocalCopy,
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
    switches: StartSwitches,
    cx: &mut Context<'_>,
) -> ReplayedLog {
    let profile = &cx.config.profile;
    let sum = replay.checkpoint.and_then(|checkpoint| checkpoint.checksum);
    let is_checked = profile.checkpoint_checksum;
    let is_intact =
        |bytes: &&[u8]| !is_checked || sum.is_none_or(|sum| sum == crc32fast::hash(bytes));
    let checks = if is_checked { Checks::All } else { Checks::None };
    let loaded = bytes.filter(is_intact).map(|bytes| Database::load_with(bytes, checks));
    let mut database = match loaded {
        Some(Ok(database)) => database,
        None | Some(Err(_)) if is_checked => {
            cx.log(if bytes.is_none() {
                ClusterEvent::CheckpointRecordMissing
            } else {
                ClusterEvent::CheckpointNotObtained
            });
            return match profile.bad_checkpoint {
                BadLogPolicy::Rebuild => ReplayedLog::LocalCopy,
                BadLogPolicy::Refuse if switches.reset_quorum_log => ReplayedLog::LocalCopy,
                BadLogPolicy::Refuse => {
                    cx.log(ClusterEvent::LogFatal);
                    ReplayedLog::Refuse(errors::TERMINATED)
                }
            };
        }
        None => return ReplayedLog::LocalCopy,
        Some(Err(_)) => return ReplayedLog::Destroyed,
    };
    // In versions without the checksum, the file may be newer than the log's record of it, so the
    // file's own sequence number is used.
    if is_checked {
        database.sequence = replay.checkpoint_sequence;
    }
    replay_changes(&replay.changes, &mut database, cx);
    ReplayedLog::Database(Box::new(database))
}

/// Applies the logged changes that `database` does not contain yet.
fn replay_changes(logged: &[LoggedChange], database: &mut Database, cx: &mut Context<'_>) {
    cx.observe(ClusterObservation::ReplayBegan { sequence: database.sequence });
    for LoggedChange { sequence, body, .. } in logged {
        if *sequence <= database.sequence {
            continue;
        }
        // A change that failed originally had no effect then either, so errors are ignored.
        if let Ok(changes) = Arc::decode(body) {
            let _ = database.apply(&changes);
            let digest = Update::Database(changes).digest(&mut Vec::new());
            cx.observe(ClusterObservation::Replayed { sequence: *sequence, digest });
        }
        database.sequence = *sequence;
    }
}

/// The steps of opening the quorum.
impl Quorum {
    /// Handles the result of the current phase's file operation. `database` is this node's copy.
    pub(super) fn continue_opening(
        &mut self,
        outcome: FileResult,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        let Some(mut opening) = self.opening.take() else { return };
        match (std::mem::replace(&mut opening.phase, OpeningPhase::Mounting), outcome) {
            (OpeningPhase::Listing, FileResult::Names(names)) => {
                opening.names = names;
                self.await_phase(opening, OpeningPhase::ReadingLog);
                self.volume.begin(FilePurpose::Opening, LOG, FileOperation::Read, cx);
            }
            // The switch is for a damaged log, so any outcome will do.
            (_, outcome) if self.switches.no_quorum_logging => {
                if opening.goal == OpeningGoal::Form {
                    if let FileResult::Content(bytes) = outcome {
                        self.begin_epoch(&opening.classify_log(bytes.as_deref()));
                    }
                    self.ready(database, cx);
                }
                self.dispatch_file_requests(cx);
            }
            (OpeningPhase::ReadingLog, FileResult::Content(bytes)) => {
                let found = opening.classify_log(bytes.as_deref());
                if opening.goal == OpeningGoal::Form {
                    self.recover_from_log(opening, found, database, cx);
                } else {
                    self.take_over(&opening, found, database, cx);
                }
            }
            (OpeningPhase::ReadingCheckpoint { replay }, FileResult::Content(bytes)) => {
                let bytes = bytes.as_deref();
                let loaded = load(bytes, &replay, self.switches, cx);
                self.on_replayed(opening, bytes, loaded, database, cx);
            }
            (OpeningPhase::NewLog { database: local_copy }, FileResult::Done) => {
                self.write_first_checkpoint(opening, local_copy, cx);
            }
            (OpeningPhase::NewLog { .. }, FileResult::Full) => self.cannot_form_full(cx),
            _ => {
                cx.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
                if opening.goal == OpeningGoal::Form {
                    cx.notice(Notice::CannotForm { error: errors::LOG_NOT_USABLE });
                } else {
                    cx.notice(Notice::Halt(HaltReason::Inconsistent));
                }
            }
        }
    }

    /// Keeps the opening going, in a `phase` that the result of a file operation will end.
    fn await_phase(&mut self, opening: QuorumOpening, phase: OpeningPhase) {
        self.opening = Some(QuorumOpening { phase, ..opening });
    }

    /// Gives a new cluster a higher epoch than that of every cluster that has written to this quorum.
    fn begin_epoch(&mut self, found: &FoundLog) {
        if let FoundLog::Good(log) = found {
            let last = log.records.iter().map(|entry| entry.epoch).max().unwrap_or(0);
            self.journal.epoch = self.journal.epoch.max(last);
        }
        self.journal.epoch += 1;
    }

    /// Starts the forming node's recovery of the database, once the log has been read.
    fn recover_from_log(
        &mut self,
        opening: QuorumOpening,
        found: FoundLog,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        let is_empty = found == FoundLog::Empty;
        self.begin_epoch(&found);
        let profile = &cx.config.profile;
        match opening.choose_remedy(found, database.sequence, self.switches, cx) {
            LogRemedy::Refuse(error) => cx.notice(Notice::CannotForm { error }),
            LogRemedy::LocalCopy if is_empty => {
                // Write a log that marks the quorum as new first, so that a power cut during the
                // first checkpoint cannot leave a checkpoint without a log.
                let mut bytes = log::header();
                log::put(self.journal.epoch, database.sequence, &log::LogRecord::New, &mut bytes);
                self.await_phase(opening, OpeningPhase::NewLog { database: database.clone() });
                let work = FileOperation::put(bytes, profile.quorum_files_atomic);
                self.volume.begin(FilePurpose::Opening, LOG, work, cx);
            }
            LogRemedy::LocalCopy => self.write_first_checkpoint(opening, database.clone(), cx),
            LogRemedy::Load { replay, number } => {
                self.await_phase(opening, OpeningPhase::ReadingCheckpoint { replay });
                let path = log::checkpoint_name(number);
                self.volume.begin(FilePurpose::Opening, &path, FileOperation::Read, cx);
            }
        }
    }

    /// Acts on the result of [`load`]. `bytes` is the content of the checkpoint file.
    fn on_replayed(
        &mut self,
        opening: QuorumOpening,
        bytes: Option<&[u8]>,
        loaded: ReplayedLog,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        match loaded {
            ReplayedLog::Database(database) => {
                self.delete_unlisted(&opening, &database, cx);
                self.write_first_checkpoint(opening, *database, cx);
            }
            ReplayedLog::LocalCopy => self.write_first_checkpoint(opening, database.clone(), cx),
            ReplayedLog::Refuse(error) => cx.notice(Notice::CannotForm { error }),
            ReplayedLog::Destroyed => {
                let ticket = Ticket { part: Part::Quorum, number: 0 };
                let replace = FileOperation::Replace(bytes.unwrap_or_default().to_vec());
                cx.file(ticket, FileLocation::Own, CLUSDB.into(), replace);
                cx.log(ClusterEvent::DatabaseNotOpened);
                cx.log(ClusterEvent::Fatal { error: errors::DATABASE_DAMAGED });
                cx.notice(Notice::CannotForm { error: errors::DATABASE_DAMAGED });
            }
        }
    }

    /// Writes the forming node's first checkpoint, after which the database is ready.
    fn write_first_checkpoint(
        &mut self,
        opening: QuorumOpening,
        database: Database,
        cx: &mut Context<'_>,
    ) {
        let number = opening.newest_checkpoint().unwrap_or(0);
        self.journal.open(number, 0, false, opening.other_checkpoints(number), cx);
        self.journal.checkpoint_first(Reason::Form);
        let journal_cx = &mut JournalContext { volume: &mut self.volume, database: &database, cx };
        let event = self.journal.run_jobs(journal_cx);
        self.await_phase(opening, OpeningPhase::Writing { database });
        self.on_journal_event(event, cx);
    }

    /// Ends the opening if `event` reports the result of the forming node's first checkpoint.
    pub(super) fn on_journal_event(&mut self, event: Option<Event>, cx: &mut Context<'_>) {
        let Some(Event::Formed(result)) = event else { return };
        let Some(opening) = self.opening.take() else { return };
        let OpeningPhase::Writing { database } = opening.phase else { return };
        match result {
            Ok(()) => self.ready(&database, cx),
            Err(errors::DISK_FULL) => self.cannot_form_full(cx),
            Err(error) => {
                cx.log(ClusterEvent::HaltedToStayConsistent { error });
                cx.notice(Notice::CannotForm { error });
            }
        }
    }

    /// Reports that the cluster can be formed with `database`.
    pub(super) fn ready(&self, database: &Database, cx: &mut Context<'_>) {
        cx.notice(Notice::DatabaseReady { epoch: self.journal.epoch, hive: database.snapshot() });
    }

    /// Reports that no cluster can be formed because the quorum disk is full.
    ///
    /// An administrator cannot free space in this state, because no node holds the disk (Q251284).
    fn cannot_form_full(&mut self, cx: &mut Context<'_>) {
        cx.log(ClusterEvent::Fatal { error: errors::DISK_FULL });
        cx.log(ClusterEvent::QuorumFull);
        cx.notice(Notice::CannotForm { error: errors::DISK_FULL });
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
        cx: &mut Context<'_>,
    ) {
        let newest = opening.newest_checkpoint().unwrap_or(0);
        let mut continues = false;
        let mut length = 0;
        let mut number = newest;
        if let FoundLog::Good(log) = found {
            length = log.length;
            let is_whole = !log.torn;
            let replay = log::replay(log, cx.config.profile.injected_bugs.keeps_earlier_record);
            // The confirmed changes of the other cluster must not be lost.
            if self.others_continued(&replay, database) {
                cx.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
                return cx.notice(Notice::Halt(HaltReason::Inconsistent));
            }
            if let Some(checkpoint) = replay.checkpoint {
                number = number.max(checkpoint.number);
                let has_all_changes = replay.logging && replay.tail >= database.sequence;
                continues = is_whole
                    && self.journal.is_settled(database)
                    && checkpoint.number == newest
                    && (has_all_changes || !self.journal.logging_wanted);
                let old = opening.other_checkpoints(number);
                self.journal.open(number, length, replay.logging, old, cx);
                self.journal.count = replay.applied(database.sequence);
            }
        } else if let FoundLog::Damaged(_) = found {
            cx.log(ClusterEvent::LogCorrupt);
        }
        if !self.journal.is_open() {
            self.journal.open(number, length, false, opening.other_checkpoints(number), cx);
        }
        if continues {
            self.journal.owner_first();
        } else {
            self.journal.checkpoint_first(Reason::Opened);
        }
        self.delete_unlisted(opening, database, cx);
        self.run_journal(database, cx);
        self.dispatch_file_requests(cx);
    }

    /// Returns `true` if the log shows that other nodes have run the cluster without this one.
    fn others_continued(&self, replay: &Replay, database: &Database) -> bool {
        let has_later_epoch = replay.epoch > self.held_in_epoch;
        let writer_absent_after = replay.owner.and_then(|owner| self.absent_after.get(&owner));
        let written_after_removal = writer_absent_after.is_some_and(|&epoch| replay.epoch > epoch);
        // The log may be ahead by the one update that can be in flight.
        has_later_epoch || written_after_removal || replay.tail > database.sequence + 1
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
        cx: &mut Context<'_>,
    ) {
        let is_file = |name: &&String| name.to_ascii_uppercase().ends_with(CHECKPOINT_FILE);
        let mut files = opening.names.iter().filter(is_file).peekable();
        // Before SP5 there is no way to know whether the database is intact.
        if files.peek().is_none() || !cx.config.profile.checkpoint_checksum {
            return;
        }
        let mut listed = Vec::new();
        for RegistryCheckpoint { resource, number, .. } in database.all_checkpoints() {
            listed.push(database.checkpoint_file(resource, number));
        }
        for name in files {
            if !listed.iter().any(|path| path.eq_ignore_ascii_case(name)) {
                self.volume.begin(FilePurpose::Nothing, name, FileOperation::Delete, cx);
            }
        }
    }
}
