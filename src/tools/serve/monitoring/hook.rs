//! Implements `--on-change`, which runs a program for every name that is added, refreshed or
//! deleted, like Samba's `wins hook` (smb.conf(5)).
//!
//! ```text
//! PROGRAM add|refresh|delete NAME TYPE TTL ADDRESS..
//! ```
//!
//! `TYPE` is two hexadecimal digits. `TTL` is in seconds, and is 0 for static and deleted names.
//! Names that contain anything but letters, digits, `-`, `_` and `.` are skipped, because such
//! programs are often shell scripts. Names with a NetBIOS scope are skipped too.
//!
//! A dedicated thread runs one instance at a time, in the order of the changes; the server never
//! waits for it. No program can keep up with a pull, so the queue has room for several changes of
//! every record. Further changes are counted and dropped. Each instance has its own process group,
//! which is killed if the instance times out or the server stops.

use crate::platform::is_executable;
use mio::unix::pipe;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel, sync_channel};
use std::thread::{Builder, sleep};
use std::time::Duration;
use winstorm_base::WallTime;
use winstorm_netbios::nameserver::RecordTransition;
use winstorm_netbios::wins::{Member, NameRecord, RecordState};
use winstorm_wire::NetbiosName;

/// The number of changes that can be queued, however small the database is. Each takes about 70 bytes.
const QUEUED_BASE: u64 = 100_000;
/// The number of further changes that can be queued for each record. It lets every record be added,
/// refreshed twice and deleted before the program has dealt with any.
const QUEUED_PER_RECORD: u64 = 4;
/// Maximum run time of the program.
const TIME_MAX: Duration = Duration::from_secs(10);
/// Maximum time for which a stopping server waits for queued changes.
const STOP_MAX: Duration = Duration::from_secs(3);
/// Maximum time for which a stopping server waits for a killed program to exit.
const KILL_MAX: Duration = Duration::from_secs(1);
/// Maximum number of bytes of the program's standard error that are read per poll.
const STDERR_READ_MAX: u64 = 1 << 20;
/// Number of bytes kept from the end of the program's standard error.
const STDERR_TAIL_BYTES: usize = 4096;
/// Maximum number of characters of the program's standard error that are logged.
const STDERR_LINE_MAX: usize = 200;
/// Initial interval for polling whether the program has exited. The interval doubles up to
/// `POLL_INTERVAL_MAX`.
const POLL_INTERVAL_MIN: Duration = Duration::from_micros(500);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(20);

/// The arguments for one invocation of the `--on-change` program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct HookCall {
    /// The arguments, separated by spaces, which none of them contains.
    line: Box<str>,
}

/// A handle to the thread that runs the program. Dropping the handle kills the program.
#[derive(Debug)]
pub(crate) struct Hook {
    /// The queue of changes, or `None` once the server is stopping.
    queue: Option<Sender<HookCall>>,
    /// Disconnects when the thread ends.
    ended: Receiver<()>,
    progress: Arc<Progress>,
    /// The limit on the queue. It never shrinks, because deleted records need room too.
    queued_max: u64,
    /// Whether the queue was at its limit when the current input began.
    is_full: bool,
}

/// The state shared with the hook thread.
#[derive(Debug, Default)]
struct Progress {
    /// The number of changes that are queued or being processed.
    unfinished: AtomicU64,
    /// Tells the thread to kill the program and abandon the queue.
    canceled: AtomicBool,
}

impl Hook {
    /// Starts the hook thread.
    ///
    /// # Errors
    ///
    /// Returns an error if the program does not exist or is not executable, or if the thread cannot
    /// be spawned.
    pub(crate) fn start(program: &Path) -> io::Result<Hook> {
        if !program.is_file() {
            return Err(io::Error::new(io::ErrorKind::NotFound, "no such program"));
        }
        let program = program.canonicalize()?;
        if !is_executable(&program.metadata()?) {
            let why = "the file is not executable (use chmod +x)";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        let (queue, changes) = channel::<HookCall>();
        let (sender, ended) = sync_channel(1);
        let progress = Arc::new(Progress::default());
        let shared = progress.clone();
        Builder::new().name("on-change".into()).spawn(move || {
            let _alive = sender;
            for call in changes.iter().take_while(|_| !shared.canceled.load(Ordering::Relaxed)) {
                let mut stderr = Vec::new();
                if let Err(error) = run(&program, &call, &shared.canceled, &mut stderr) {
                    tracing::warn!(
                        change = Vec::from_iter(call.arguments().take(3)).join(" "),
                        stderr = last_line(&stderr),
                        "--on-change {}: {error}",
                        program.display()
                    );
                }
                shared.unfinished.fetch_sub(1, Ordering::Relaxed);
            }
        })?;
        Ok(Hook { queue: Some(queue), ended, progress, queued_max: QUEUED_BASE, is_full: false })
    }

    /// Decides whether the changes of the next input are queued, in a database of so many `records`.
    ///
    /// The decision holds for the whole input, because one response of a partner can fill an empty
    /// database.
    pub(crate) fn begin_input(&mut self, records: usize) {
        self.queued_max = self.queued_max.max(QUEUED_BASE + QUEUED_PER_RECORD * records as u64);
        self.is_full = self.progress.unfinished.load(Ordering::Relaxed) >= self.queued_max;
    }

    /// Returns the number of waiting changes at which further ones are dropped.
    pub(crate) fn queued_max(&self) -> u64 {
        self.queued_max
    }

    /// Queues a change. Returns `false` if the change was dropped.
    pub(crate) fn enqueue(&self, change: HookCall) -> bool {
        let queued =
            !self.is_full && self.queue.as_ref().is_some_and(|queue| queue.send(change).is_ok());
        self.progress.unfinished.fetch_add(queued.into(), Ordering::Relaxed);
        queued
    }

    /// Waits up to `STOP_MAX` for the queued changes to be processed, then kills the program.
    /// Returns the number of changes that were not processed to the end.
    pub(crate) fn finish(mut self) -> u64 {
        self.queue = None;
        let _ = self.ended.recv_timeout(STOP_MAX);
        self.progress.unfinished.load(Ordering::Relaxed)
    }
}

impl Drop for Hook {
    fn drop(&mut self) {
        self.progress.canceled.store(true, Ordering::Relaxed);
        self.queue = None;
        let _ = self.ended.recv_timeout(KILL_MAX);
    }
}

impl HookCall {
    /// Builds the call of the `--on-change` program for a record that has just been stored. Returns
    /// `None` if the program should not run for this change.
    ///
    /// `change` holds the record's old and new state, or is `None` if the state did not change.
    pub(crate) fn stored(
        record: &NameRecord,
        change: Option<RecordTransition>,
        wall: WallTime,
    ) -> Option<HookCall> {
        let active = RecordState::Active;
        let (operation, held) = match change {
            None if record.state == active => ("refresh", true),
            Some(change) if record.state == active && change.before != Some(active) => {
                ("add", true)
            }
            Some(change) if change.before == Some(active) => ("delete", false),
            _ => return None,
        };
        let ttl = match record.stamp {
            WallTime::NEVER => 0,
            stamp => WallTime(stamp.0.saturating_sub(wall.0)).secs(),
        };
        if held {
            HookCall::new(operation, &record.name, ttl, record.members.as_slice())
        } else {
            HookCall::new(operation, &record.name, 0, &[])
        }
    }

    /// Returns the invocation for a deleted record, or `None` if the record was not active or its
    /// name is unsafe.
    pub(crate) fn deleted(
        name: &NetbiosName,
        change: Option<RecordTransition>,
    ) -> Option<HookCall> {
        if change?.before != Some(RecordState::Active) {
            return None;
        }
        HookCall::new("delete", name, 0, &[])
    }

    /// Creates a call, or returns `None` if the name is unsafe.
    fn new(operation: &str, name: &NetbiosName, ttl: u64, members: &[Member]) -> Option<HookCall> {
        let mut line = format!("{operation} {} {:02x} {ttl}", safe_name(name)?, name.suffix().0);
        for member in members {
            line += &format!(" {}", member.address);
        }
        Some(HookCall { line: line.into() })
    }

    fn arguments(&self) -> impl Iterator<Item = &str> {
        self.line.split(' ')
    }
}

/// Returns the name without padding, or `None` if it is not safe to pass to a shell script.
fn safe_name(name: &NetbiosName) -> Option<&str> {
    let base = name.base();
    let safe = |b: &u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    // A leading hyphen would be interpreted as an option, and a leading dot as a path.
    let fits = !base.is_empty() && base.iter().all(safe) && !b"-.".contains(&base[0]);
    if fits { std::str::from_utf8(base).ok() } else { None }
}

/// Runs the program once and waits for it to exit. Kills its process group after `TIME_MAX`, or
/// when `canceled` is set. `stderr` receives the end of the program's standard error.
fn run(
    program: &Path,
    call: &HookCall,
    canceled: &AtomicBool,
    stderr: &mut Vec<u8>,
) -> io::Result<()> {
    let (writer, reader) = pipe::new()?;
    writer.set_nonblocking(false)?;
    let mut child = Command::new(program)
        .args(call.arguments())
        .process_group(0)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(std::os::fd::OwnedFd::from(writer))
        .spawn()?;
    let mut waited = Duration::ZERO;
    let mut interval = POLL_INTERVAL_MIN;
    loop {
        let status = child.try_wait()?;
        // The read fails as soon as the pipe is empty, and keeps the bytes that it has received.
        let _ = (&reader).take(STDERR_READ_MAX).read_to_end(stderr);
        stderr.drain(..stderr.len().saturating_sub(STDERR_TAIL_BYTES));
        match status {
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(io::Error::other(status.to_string())),
            None if waited >= TIME_MAX => return Err(kill(child, "the program timed out")),
            None if canceled.load(Ordering::Relaxed) => {
                return Err(kill(child, "the program was still running at shutdown"));
            }
            None => sleep(interval),
        }
        waited += interval;
        interval = (interval * 2).min(POLL_INTERVAL_MAX);
    }
}

/// Kills `child` and its process group, and returns an error that gives the `reason`.
fn kill(mut child: Child, reason: &str) -> io::Error {
    // The program may have exited since the last check, or may have left its group.
    let _ = killpg(Pid::from_raw(child.id().cast_signed()), Signal::SIGKILL);
    let _ = child.kill();
    let _ = child.wait();
    io::Error::other(format!("{reason} and was terminated"))
}

/// Returns the start of the last line of `output` that is not blank.
fn last_line(output: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(output);
    Some(text.trim_end().lines().next_back()?.chars().take(STDERR_LINE_MAX).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use winstorm_netbios::wins::{Members, NameKind, Origin, Owner, VersionId};
    use winstorm_wire::name_service::NodeType;
    use winstorm_wire::{ScopeId, Suffix};

    fn record(base: &[u8], state: RecordState) -> NameRecord {
        let mut name = [b' '; 16];
        name[..base.len()].copy_from_slice(base);
        name[15] = Suffix::SERVER.0;
        let own = Owner(Ipv4Addr::new(10, 0, 0, 5));
        let stamp = WallTime(90_000_000_000);
        let member = Member::new(Ipv4Addr::new(10, 0, 0, 9), own, stamp);
        NameRecord {
            name: NetbiosName::from_bytes(name),
            scope: ScopeId::none(),
            kind: NameKind::Unique,
            state,
            origin: Origin::Dynamic,
            node_type: NodeType::B,
            owner: own,
            version: VersionId(1),
            stamp,
            members: std::iter::once(member).collect::<Members>(),
        }
    }

    #[test]
    fn the_program_receives_the_same_arguments_as_from_samba() {
        use RecordState::{Active, Released, Tombstone};
        let added = Some("add FILES-1 20 60 10.0.0.9");
        for (before, after, expected) in [
            (None, Active, added),
            (Some(Released), Active, added),
            (Some(Active), Active, Some("refresh FILES-1 20 60 10.0.0.9")),
            (Some(Active), Released, Some("delete FILES-1 20 0")),
            (Some(Released), Tombstone, None),
            (Some(Tombstone), Tombstone, None),
        ] {
            let change =
                (before != Some(after)).then_some(RecordTransition { before, after: Some(after) });
            let call =
                HookCall::stored(&record(b"FILES-1", after), change, WallTime(30_000_000_000));
            assert_eq!(call.map(|call| call.line).as_deref(), expected);
        }
        let name = record(b"FILES-1", Active).name;
        let gone = |before| {
            HookCall::deleted(&name, Some(RecordTransition { before: Some(before), after: None }))
        };
        assert_eq!(&*gone(Active).unwrap().line, "delete FILES-1 20 0");
        assert_eq!(gone(Released), None);
    }

    #[test]
    fn the_queue_has_room_for_the_database_but_is_bounded() {
        // Nothing takes changes from this queue.
        let (queue, _changes) = channel();
        let (queue, ended, progress) = (Some(queue), channel().1, Arc::default());
        let mut hook = Hook { queue, ended, progress, queued_max: QUEUED_BASE, is_full: false };
        let call = HookCall::stored(&record(b"A", RecordState::Active), None, WallTime(0)).unwrap();
        let mut input = |records: usize, changes: usize| {
            hook.begin_input(records);
            (0..changes).filter(|_| hook.enqueue(call.clone())).count()
        };
        assert_eq!(input(0, 200_000), 200_000, "a pull fills the database");
        assert_eq!(input(200_000, 100_000), 100_000, "half of the records are deleted");
        assert_eq!(input(100_000, 100_000), 100_000, "the others are deleted");
        let flood: usize = (0..600).map(|_| input(1, 1000)).sum();
        assert_eq!(400_000 + flood as u64, QUEUED_BASE + QUEUED_PER_RECORD * 200_000);
    }

    #[test]
    fn unsafe_names_are_left_out() {
        for name in ["A;RM", "A B", "$(X)", "`X`", "A/B", "-RF", "A'B", "A\u{7f}"] {
            let record = record(name.as_bytes(), RecordState::Active);
            assert_eq!(safe_name(&record.name), None, "{name}");
        }
        for name in ["A", "FILES-1", "A_B.C", "0"] {
            assert!(safe_name(&record(name.as_bytes(), RecordState::Active).name).is_some());
        }
    }
}
