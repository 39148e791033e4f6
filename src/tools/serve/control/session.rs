//! One client's conversation with the server, as a state machine without I/O.
//!
//! Requests are performed one at a time, in steps of bounded cost. No step is taken while output is
//! waiting, so a client that does not read holds at most one slice of records in memory.
//!
//! A request becomes a `Job`, which goes from `Queued` through any states of its own to `Reply`.
//! `Job::must_wait` holds the precondition of each state, and `Job::advance` relies on it. A
//! request that changes records waits for the disk twice: in `Queued`, so that it changes nothing
//! if the disk has already failed, and in `Commit`, so that only a durable change is acknowledged.

use super::edits::{self, Removal};
use super::export::push_line;
use super::listing::Listing;
use super::request::{Outcome, Request, SLICE, completed};
use super::target::Target;
use super::{import, reports};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::wins::VersionId;
use winstorm_wins_common::change::Change;

/// The maximum length of a request in bytes.
pub(super) const REQUEST_MAX: usize = 256 << 10;
/// How long a request waits for a disk that neither finishes a write nor reports an error.
pub(super) const DISK_TIMEOUT: SimDuration = SimDuration::from_secs(30);

/// The state of one control connection.
#[derive(Debug, Default)]
pub(crate) struct Session {
    input: Vec<u8>,
    /// The length of the first line in `input`, if that line is complete.
    line_length: Option<usize>,
    /// The bytes to send. The caller removes what it has sent.
    pub(super) output: Vec<u8>,
    job: Option<Job>,
    /// The time at which the session last made progress.
    pub(super) active_at: SimTime,
    /// Whether the client sent something other than a request. No further input is read.
    is_rejected: bool,
}

/// A point in the sequence of database operations, given as the number of operations before it.
#[derive(Copy, Clone, PartialEq, PartialOrd, Debug)]
struct Barrier(u64);

impl Barrier {
    /// The barrier that no operation precedes, and for which no job has to wait.
    const NONE: Barrier = Barrier(0);

    /// Returns the barrier behind all operations so far.
    fn current(target: &impl Target) -> Barrier {
        Barrier(target.unsaved_operations().end)
    }

    /// Returns `true` if an operation before the barrier is not durable yet.
    fn is_pending(self, target: &impl Target) -> bool {
        target.unsaved_operations().start < self.0
    }
}

/// The remaining work of a request. A job waits while its `barrier` is pending.
#[derive(Debug)]
enum Job {
    /// The request has not started. It waits for the barrier only if it changes records.
    Queued { request: Request, barrier: Barrier },
    /// Records are being listed or exported, one slice per step.
    List(Listing),
    /// The records of `owner` are being deleted, one slice per step.
    DeleteOwner { owner: Ipv4Addr, deleted: usize, barrier: Barrier },
    /// Records are getting new versions at the end of a restore, one slice per step.
    Renumber { result: Value, upto: VersionId, barrier: Barrier },
    /// The request waits until more than `ended` backups have ended. If `is_own` is `false`, the
    /// awaited backup began before the request, so another one is needed.
    Backup { ended: u64, is_own: bool },
    /// A reload is in progress.
    Reload { began: Barrier },
    /// The work is done, and the result is held back until the changes are durable.
    Commit { result: Value, barrier: Barrier },
    /// Only the last line of the response remains to be written.
    Reply(Outcome),
}

impl Session {
    pub(super) fn new(now: SimTime) -> Session {
        Session { active_at: now, ..Session::default() }
    }

    /// Returns `true` if the session can do nothing until more bytes arrive.
    pub(super) fn wants_input(&self) -> bool {
        self.job.is_none() && self.output.is_empty() && !self.is_rejected && !self.has_request()
    }

    /// Returns `true` if the session is working on a request, rather than waiting for the client.
    pub(super) fn is_working(&self) -> bool {
        self.job.is_some() && self.output.is_empty()
    }

    /// Returns `true` if the connection should be closed.
    pub(super) fn is_finished(&self) -> bool {
        self.is_rejected && self.output.is_empty()
    }

    /// Accepts bytes from the client. Call this only if [`Session::wants_input`] returns `true`.
    pub(super) fn receive(&mut self, bytes: &[u8]) {
        self.line_length = line_length(bytes).map(|length| self.input.len() + length);
        self.input.extend_from_slice(bytes);
    }

    /// Takes the next step. Returns `false` if the session must wait for the client or the disk.
    pub(super) fn step(&mut self, target: &mut impl Target) -> bool {
        if !self.output.is_empty() || self.is_rejected {
            return false;
        }
        self.job = match self.job.take() {
            None if !self.has_request() => return false,
            None => match self.take_request() {
                Ok(request) => Some(Job::new(request, target)),
                Err(why) => {
                    self.is_rejected = true;
                    push_line(
                        &Outcome::Refused(format!("invalid request: {why}")),
                        &mut self.output,
                    );
                    None
                }
            },
            Some(job) if job.must_wait(target) => {
                let Some(why) = self.disk_failure(&job, target) else {
                    // Waiting is not progress: `DISK_TIMEOUT` is measured from `active_at`.
                    self.job = Some(job);
                    return false;
                };
                Some(Job::Reply(Outcome::Failed(why)))
            }
            Some(job) => job.advance(target, &mut self.output),
        };
        self.active_at = target.now().time;
        true
    }

    /// Returns `true` if the input holds a complete line, or is too long to become a request.
    fn has_request(&self) -> bool {
        self.line_length.is_some() || self.input.len() > REQUEST_MAX
    }

    /// Removes the first line from the input, and parses it.
    fn take_request(&mut self) -> Result<Request, String> {
        let length = self.line_length.filter(|&length| length <= REQUEST_MAX);
        let length = length.ok_or(format!("the line is longer than {REQUEST_MAX} bytes"))?;
        let request = serde_json::from_slice(&self.input[..length]);
        self.input.drain(..length);
        self.line_length = line_length(&self.input);
        request.map_err(|error| error.to_string())
    }

    /// Returns the error for the client if the waiting `job` should give up.
    fn disk_failure(&self, job: &Job, target: &impl Target) -> Option<String> {
        // A backup or a reload may take any amount of time.
        let is_late = !matches!(job, Job::Backup { .. } | Job::Reload { .. })
            && target.now().time.since(self.active_at) >= DISK_TIMEOUT;
        let timeout = || is_late.then(|| format!("no write has finished in {DISK_TIMEOUT}"));
        let why = target.disk_error().or_else(timeout)?;
        let consequence = match job {
            Job::Queued { .. } => "Nothing was changed",
            Job::Backup { .. } => "The backup is postponed",
            Job::Reload { .. } => "The reload continues in the background",
            Job::Commit { .. } => {
                "The change is in effect but not saved, and is lost if the server stops before the \
                 disk recovers"
            }
            _ => "The command is incomplete; repeat it when the disk has recovered",
        };
        Some(format!("the database cannot be written: {why}. {consequence}"))
    }
}

impl Job {
    fn new(request: Request, target: &impl Target) -> Job {
        Job::Queued { request, barrier: Barrier::current(target) }
    }

    /// Returns `true` if the job cannot take its next step yet.
    fn must_wait(&self, target: &impl Target) -> bool {
        // A step assigns at most one version to each record of a slice.
        let lacks_versions = || target.wins().core().versions_available() < SLICE as u64;
        match *self {
            Job::Queued { ref request, .. } if !changes_records(request) => false,
            Job::Queued { barrier, .. } | Job::Renumber { barrier, .. } => {
                barrier.is_pending(target) || lacks_versions() || target.disk_error().is_some()
            }
            Job::DeleteOwner { barrier, .. } | Job::Commit { barrier, .. } => {
                barrier.is_pending(target)
            }
            Job::Backup { ended, .. } => target.backups().ended == ended,
            Job::Reload { .. } => target.reload_outcome().is_none(),
            Job::List(_) | Job::Reply(_) => false,
        }
    }

    /// Takes one step, and returns the work that remains.
    fn advance(self, target: &mut impl Target, out: &mut Vec<u8>) -> Option<Job> {
        Some(match self {
            Job::Queued { request, .. } => Job::start(request, target, out)
                .unwrap_or_else(|why| Job::Reply(Outcome::Refused(why))),
            Job::List(mut listing) => match listing.step(target.wins(), out) {
                Some(result) => Job::Reply(Outcome::Ok(result)),
                None => Job::List(listing),
            },
            Job::DeleteOwner { owner, mut deleted, .. } => {
                let result = edits::delete_owner_step(target, owner, &mut deleted);
                let barrier = Barrier::current(target);
                match result {
                    Some(result) => Job::Commit { result, barrier },
                    None => Job::DeleteOwner { owner, deleted, barrier },
                }
            }
            Job::Renumber { result, upto, .. } => {
                let is_done = import::renumber_step(target, upto);
                let barrier = Barrier::current(target);
                if is_done {
                    Job::Commit { result, barrier }
                } else {
                    Job::Renumber { result, upto, barrier }
                }
            }
            Job::Backup { is_own: false, .. } => Job::backup(target),
            Job::Backup { .. } if target.backups().last_succeeded => {
                Job::Reply(Outcome::Ok(completed("wrote a backup", &[])))
            }
            Job::Backup { .. } => Job::Reply(Outcome::Failed(
                "the backup failed; the server's log has the reason".into(),
            )),
            Job::Reload { began } => Job::finish_reload(began, target),
            Job::Commit { result, .. } => Job::Reply(Outcome::Ok(result)),
            Job::Reply(outcome) => {
                push_line(&outcome, out);
                return None;
            }
        })
    }

    /// Takes the first step of `request`, or returns the reason why the request is refused.
    fn start(request: Request, target: &mut impl Target, out: &mut Vec<u8>) -> Result<Job, String> {
        let needs_commit = changes_records(&request);
        if starts_background_changes(&request)
            && let Some(why) = target.disk_error()
        {
            return Err(format!("the database cannot be written: {why}"));
        }
        let result = match request {
            Request::List(filter) => return Listing::new(filter, target.wins()).map(Job::List),
            Request::Export {} => return Ok(Job::List(Listing::export(target.wins(), out))),
            Request::DeleteOwner { owner } => {
                edits::check_owner(target.wins(), owner)?;
                return Ok(Job::DeleteOwner { owner, deleted: 0, barrier: Barrier::NONE });
            }
            Request::RestoreBegin { owners } => {
                import::raise_counter(target, &owners)?;
                json!({})
            }
            Request::Backup {} if target.wins().core().profile.backup.is_none() => {
                return Err("the server was started without --backup; use `export` instead".into());
            }
            Request::Backup {} => return Ok(Job::backup(target)),
            Request::Status {} => reports::status(target),
            Request::Partners {} => reports::partners(target),
            Request::Add(new) => edits::add(target, &new)?,
            Request::Delete { name, scope, local } => {
                let removal = if local { Removal::Local } else { Removal::ByOwner };
                edits::remove(target, &name, scope.as_deref(), removal)?
            }
            Request::Tombstone { name, scope } => {
                edits::remove(target, &name, scope.as_deref(), Removal::Tombstone)?
            }
            Request::Pull { partner } => {
                edits::replicate(target, partner, &Change::Pull(partner), "pulling from")?
            }
            Request::Push { partner, propagate } => {
                let change = Change::Push { partner, propagate };
                edits::replicate(target, partner, &change, "notifying")?
            }
            Request::Scavenge { force } => {
                target.apply(&Change::Scavenge { force });
                completed("started a scavenging pass", &[])
            }
            Request::Check {} => {
                target.apply(&Change::Check);
                completed("started a consistency check; the server logs when it has finished", &[])
            }
            Request::Reload {} => {
                let began = Barrier::current(target);
                return target.begin_reload().map(|()| Job::Reload { began });
            }
            Request::RestoreRecords { code_page, records } => {
                import::records(target, &records, code_page)?
            }
            Request::RestoreEnd { owners } => {
                let upto = import::raise_counter(target, &owners)?;
                let result = import::end(target, &owners)?;
                let barrier = Barrier::current(target);
                return Ok(Job::Renumber { result, upto, barrier });
            }
        };
        let barrier = if needs_commit { Barrier::current(target) } else { Barrier::NONE };
        Ok(Job::Commit { result, barrier })
    }

    /// Returns the job that reports the outcome of a reload that has ended.
    fn finish_reload(began: Barrier, target: &impl Target) -> Job {
        if let Some(Err(why)) = target.reload_outcome() {
            return Job::Reply(Outcome::Refused(why));
        }
        let result = completed("reloaded the configuration and static mappings", &[]);
        // A reload that stores nothing must succeed even if the disk has failed.
        let ended = Barrier::current(target);
        Job::Commit { result, barrier: if ended > began { ended } else { Barrier::NONE } }
    }

    /// Requests a backup, and returns the job that waits for the next backup to end.
    fn backup(target: &mut impl Target) -> Job {
        target.apply(&Change::Backup);
        let backups = target.backups();
        Job::Backup { ended: backups.ended, is_own: backups.is_due }
    }
}

/// Returns `true` if `request` itself changes records, and therefore needs a working disk.
fn changes_records(request: &Request) -> bool {
    matches!(
        request,
        Request::Add(_)
            | Request::Delete { .. }
            | Request::Tombstone { .. }
            | Request::DeleteOwner { .. }
            | Request::RestoreBegin { .. }
            | Request::RestoreRecords { .. }
            | Request::RestoreEnd { .. }
    )
}

/// Returns `true` if `request` starts work that may change records later. Such a request is refused
/// while the disk has failed, but does not wait for the disk.
fn starts_background_changes(request: &Request) -> bool {
    matches!(
        request,
        Request::Pull { .. } | Request::Push { .. } | Request::Scavenge { .. } | Request::Check {}
    )
}

/// Returns the length of the first line, including its newline, if the line is complete.
fn line_length(bytes: &[u8]) -> Option<usize> {
    bytes.iter().position(|&byte| byte == b'\n').map(|at| at + 1)
}
