//! Implements `--on-change`, which runs a program for every name that is added, refreshed or
//! deleted, like Samba's `wins hook` (smb.conf(5)).
//!
//! ```text
//! PROGRAM add|refresh|delete NAME TYPE TTL ADDRESS..
//! ```
//!
//! `TYPE` is two hexadecimal digits. `TTL` is in seconds, and is 0 for static and deleted names.
//! Names that contain anything but letters, digits, `-`, `_` and `.` are skipped, because such
//! programs are often shell scripts.
//!
//! A dedicated thread runs one instance at a time, in the order of the changes; the server never
//! waits for it. Changes that do not fit into the queue are counted and dropped.

use super::platform::is_executable;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::{Builder, sleep};
use std::time::Duration;
use winstorm_base::WallTime;
use winstorm_netbios::nameserver::RecordTransition;
use winstorm_netbios::wins::{NameRecord, RecordState};
use winstorm_wire::NetbiosName;

/// Maximum number of name changes that can be queued for the `--on-change` program.
const QUEUE_MAX: usize = 4096;
/// Maximum run time of the program.
const TIME_MAX: Duration = Duration::from_secs(10);
/// Maximum time for which a stopping server waits for queued changes.
const STOP_MAX: Duration = Duration::from_secs(3);
/// Initial interval for polling whether the program has exited. The interval doubles up to
/// `POLL_INTERVAL_MAX`.
const POLL_INTERVAL_MIN: Duration = Duration::from_micros(500);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(20);

/// The arguments for one invocation of the `--on-change` program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct HookCall {
    arguments: Vec<String>,
}

/// A handle to the thread that runs the program.
#[derive(Debug)]
pub(super) struct Hook {
    queue: SyncSender<HookCall>,
    ended: Receiver<()>,
}

impl Hook {
    /// Starts the hook thread.
    ///
    /// # Errors
    ///
    /// Returns an error if the program does not exist or is not executable, or if the thread cannot
    /// be spawned.
    pub(super) fn start(program: &Path) -> io::Result<Hook> {
        if !program.is_file() {
            return Err(io::Error::new(io::ErrorKind::NotFound, "no such program"));
        }
        let program = program.canonicalize()?;
        if !is_executable(&program.metadata()?) {
            let why = "the file is not executable (use chmod +x)";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        let (queue, changes) = sync_channel::<HookCall>(QUEUE_MAX);
        let (sender, ended) = sync_channel(1);
        Builder::new().name("on-change".into()).spawn(move || {
            for error in changes.iter().filter_map(|call| run(&program, &call).err()) {
                tracing::warn!("--on-change {}: {error}", program.display());
            }
            let _ = sender.send(());
        })?;
        Ok(Hook { queue, ended })
    }

    /// Queues a change. Returns `false` if the change was dropped.
    pub(super) fn enqueue(&self, change: HookCall) -> bool {
        self.queue.try_send(change).is_ok()
    }

    /// Waits up to `STOP_MAX` for the queued changes to be processed.
    pub(super) fn finish(self) {
        drop(self.queue);
        let _ = self.ended.recv_timeout(STOP_MAX);
    }
}

impl HookCall {
    /// Builds the call of the `--on-change` program for a record that has just been stored. Returns
    /// `None` if the program should not run for this change.
    ///
    /// `change` holds the record's old and new state, or is `None` if the state did not change.
    pub(super) fn stored(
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
        let mut call = HookCall::new(operation, &record.name, if held { ttl } else { 0 })?;
        if held {
            call.arguments.extend(record.members.as_slice().iter().map(|m| m.address.to_string()));
        }
        Some(call)
    }

    /// Returns the invocation for a deleted record, or `None` if the record was not active or its
    /// name is unsafe.
    pub(super) fn deleted(
        name: &NetbiosName,
        change: Option<RecordTransition>,
    ) -> Option<HookCall> {
        change.filter(|it| it.before == Some(RecordState::Active))?;
        HookCall::new("delete", name, 0)
    }

    /// Creates a call without addresses, or returns `None` if the name is unsafe.
    fn new(operation: &str, name: &NetbiosName, ttl: u64) -> Option<HookCall> {
        let (base, suffix) = (safe_name(name)?.into(), format!("{:02x}", name.suffix().0));
        Some(HookCall { arguments: vec![operation.into(), base, suffix, ttl.to_string()] })
    }
}

/// Returns the name without padding, or `None` if it is not safe to pass to a shell script.
fn safe_name(name: &NetbiosName) -> Option<&str> {
    let base = name.base();
    let safe = |b: &u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    // A leading hyphen would be interpreted as an option.
    let fits = !base.is_empty() && base.iter().all(safe) && base[0] != b'-';
    std::str::from_utf8(base).ok().filter(|_| fits)
}

/// Runs the program once and waits for it to exit, or kills it after `TIME_MAX`.
fn run(program: &Path, call: &HookCall) -> io::Result<()> {
    let mut command = Command::new(program);
    command.args(&call.arguments);
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    let (mut waited, mut interval) = (Duration::ZERO, POLL_INTERVAL_MIN);
    while waited < TIME_MAX {
        match child.try_wait()? {
            None => sleep(interval),
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(io::Error::other(status.to_string())),
        }
        waited += interval;
        interval = (interval * 2).min(POLL_INTERVAL_MAX);
    }
    // The program may have exited since the last check.
    let _ = child.kill();
    let _ = child.wait();
    Err(io::Error::other("the program timed out and was terminated"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use winstorm_netbios::wins::{Member, Members, NameKind, Origin, Owner, VersionId};
    use winstorm_wire::name_service::NodeType;
    use winstorm_wire::{ScopeId, Suffix};

    fn record(base: &[u8], state: RecordState) -> NameRecord {
        let mut name = [b' '; 16];
        name[..base.len()].copy_from_slice(base);
        name[15] = Suffix::SERVER.0;
        let own = Owner(Ipv4Addr::new(10, 0, 0, 5));
        let stamp = WallTime(90_000_000_000);
        let member = Member { address: Ipv4Addr::new(10, 0, 0, 9), owner: own, stamp };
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
            assert_eq!(call.map(|call| call.arguments.join(" ")).as_deref(), expected);
        }
        let name = record(b"FILES-1", Active).name;
        let gone = |before| {
            HookCall::deleted(&name, Some(RecordTransition { before: Some(before), after: None }))
        };
        assert_eq!(gone(Active).unwrap().arguments.join(" "), "delete FILES-1 20 0");
        assert_eq!(gone(Released), None);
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
