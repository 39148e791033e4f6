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
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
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
            let why = "it is no program: nobody may run it (chmod +x)";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        let (queue, changes) = sync_channel::<HookCall>(QUEUE_MAX);
        let (tell, ended) = sync_channel(1);
        Builder::new().name("on-change".into()).spawn(move || {
            for change in changes {
                run(&program, &change);
            }
            let _ = tell.send(());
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
    /// `turned` holds the record's old and new state, or is `None` if the state did not change.
    pub(super) fn stored(
        record: &NameRecord,
        turned: Option<RecordTransition>,
        wall: WallTime,
    ) -> Option<HookCall> {
        let active = RecordState::Active;
        let (operation, held) = match turned {
            None if record.state == active => ("refresh", true),
            Some(turned) if record.state == active && turned.before != Some(active) => {
                ("add", true)
            }
            Some(turned) if turned.before == Some(active) => ("delete", false),
            _ => return None,
        };
        let name = safe_name(&record.name)?;
        let ttl = match record.stamp {
            WallTime::NEVER => 0,
            stamp => WallTime(stamp.0.saturating_sub(wall.0)).secs(),
        };
        let mut arguments =
            base_arguments(operation, name, &record.name, if held { ttl } else { 0 });
        if held {
            arguments.extend(record.members.as_slice().iter().map(|m| m.address.to_string()));
        }
        Some(HookCall { arguments })
    }

    /// Returns the invocation for a deleted record, or `None` if the record was not active or its
    /// name is unsafe.
    pub(super) fn deleted(
        name: &NetbiosName,
        turned: Option<RecordTransition>,
    ) -> Option<HookCall> {
        let before = turned?.before;
        if before != Some(RecordState::Active) {
            return None;
        }
        Some(HookCall { arguments: base_arguments("delete", safe_name(name)?, name, 0) })
    }
}

fn base_arguments(operation: &str, base: &str, name: &NetbiosName, ttl: u64) -> Vec<String> {
    let suffix = format!("{:02x}", name.suffix().0);
    vec![operation.to_string(), base.to_string(), suffix, ttl.to_string()]
}

/// Returns the name without padding, or `None` if it is not safe to pass to a shell script.
fn safe_name(name: &NetbiosName) -> Option<&str> {
    let base = name.base();
    let safe = |b: &u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    // A leading hyphen would be interpreted as an option.
    let fits = !base.is_empty() && base.iter().all(safe) && base[0] != b'-';
    std::str::from_utf8(base).ok().filter(|_| fits)
}

/// Runs the program once and waits for it to exit.
fn run(program: &PathBuf, change: &HookCall) {
    let mut command = Command::new(program);
    command.args(&change.arguments);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    match command.spawn() {
        Ok(child) => reap(child, program),
        Err(error) => tracing::warn!("--on-change {}: {error}", program.display()),
    }
}

fn reap(mut child: Child, program: &Path) {
    let (mut waited, mut look) = (Duration::ZERO, POLL_INTERVAL_MIN);
    while waited < TIME_MAX {
        match child.try_wait() {
            Ok(None) => {}
            Ok(Some(status)) if status.success() => return,
            Ok(Some(status)) => {
                return tracing::warn!("--on-change {}: {status}", program.display());
            }
            Err(error) => return tracing::warn!("--on-change {}: {error}", program.display()),
        }
        sleep(look);
        waited += look;
        look = (look * 2).min(POLL_INTERVAL_MAX);
    }
    tracing::warn!("--on-change {}: stopped, it took too long", program.display());
    let _ = child.kill();
    let _ = child.wait();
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

    fn hook_arguments(state: RecordState, turned: Option<RecordTransition>) -> Option<String> {
        let wall = WallTime(30_000_000_000);
        let change = HookCall::stored(&record(b"FILES-1", state), turned, wall);
        change.map(|change| change.arguments.join(" "))
    }

    #[test]
    fn the_program_receives_the_same_arguments_as_from_samba() {
        use RecordState::{Active, Released, Tombstone};
        let to = |before: Option<RecordState>, after: RecordState| {
            Some(RecordTransition { before, after: Some(after) })
        };
        assert_eq!(hook_arguments(Active, to(None, Active)).unwrap(), "add FILES-1 20 60 10.0.0.9");
        assert_eq!(
            hook_arguments(Active, to(Some(Released), Active)).unwrap(),
            "add FILES-1 20 60 10.0.0.9"
        );
        assert_eq!(hook_arguments(Active, None).unwrap(), "refresh FILES-1 20 60 10.0.0.9");
        assert_eq!(
            hook_arguments(Released, to(Some(Active), Released)).unwrap(),
            "delete FILES-1 20 0"
        );
        assert_eq!(hook_arguments(Tombstone, to(Some(Released), Tombstone)), None);
        assert_eq!(hook_arguments(Tombstone, None), None);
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
