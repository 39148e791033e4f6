//! The state of the simulated operating system of one host: its processes, sockets and clock.

use super::lock_calls::SharedFutex;
use super::sockets::Sockets;
use super::status_calls::Listing;
use super::tracee::Tracee;
use crate::host::events::Incident;
use crate::host::linux::supervision::Watchdog;
use std::fs::File;
use std::path::PathBuf;
use std::process::ExitStatus;
use winstorm_base::{Now, RngStream, SimDuration, SimTime, SortedMap, SortedSet};

/// The simulated ID of `init`, which is the parent of the first process and of all orphans.
pub(super) const INIT: i32 = 1;
/// The lowest simulated process ID. Linux has no IDs this high, so the two kinds cannot be confused.
pub(super) const ID_MIN: i32 = 5_000_000;

/// The processes of one start of a program. Dropping the value kills them.
pub(in crate::host::linux) struct System {
    /// The processes by simulated ID, except for the one that is running.
    pub(super) processes: SortedMap<i32, Process>,
    /// The simulated ID for each real ID, until the process has been reaped.
    pub(super) ids: SortedMap<i32, i32>,
    /// The processes that have ended, and that their parents have yet to reap, by simulated ID.
    pub(super) zombies: SortedMap<i32, Zombie>,
    pub(super) first_id: i32,
    pub(super) next_id: i32,
    pub sockets: Sockets,
    /// The exit status of the first process, once it has ended. If that process succeeds before the
    /// others, as that of a daemon does, the status of the last process replaces it.
    pub status: Option<ExitStatus>,
    /// The executables and scripts that processes have loaded, by path. The service empties the map.
    pub loaded: SortedMap<PathBuf, File>,
    /// The requests that were refused without ending the run. The service empties the set.
    pub refusals: SortedSet<Incident>,
    /// The [name](Process::name) of the process that has ended the run.
    pub culprit: Option<String>,
    /// Whether a file may have been modified in this turn.
    pub(super) has_modified_files: bool,
    /// Whether the next record lock makes TDB skip that lock and all later ones.
    pub(super) will_skip_locks: bool,
    pub(super) host_name: String,
    pub(super) now: Now,
    pub(super) rng: RngStream,
    /// Whether a process has created a signal descriptor, which is ready only for that process.
    pub(super) has_signal_descriptor: bool,
    pub(super) turns: u64,
    pub(super) watchdog: Watchdog,
}

/// The simulated IDs that remain of a process after its end.
pub(super) struct Zombie {
    pub parent: i32,
    pub group: i32,
}

pub(super) struct Process {
    pub tracee: Tracee,
    /// The file name of the executable, or `None` while that is the scenario's own `command`.
    pub name: Option<String>,
    /// The simulated IDs of the process, its parent, its process group and its session.
    pub id: i32,
    pub parent: i32,
    pub group: i32,
    pub session: i32,
    pub niceness: i32,
    /// The simulated ID of the latest sender of each signal.
    pub signal_senders: SortedMap<i32, i32>,
    /// The descriptor of a named pipe that `open` will return once the pipe has a writer.
    pub unfinished_open: Option<u64>,
    pub listing: Option<Listing>,
    pub state: State,
    /// Whether anything has happened on the host since the process last ran.
    pub is_woken: bool,
    /// The time of the next `SIGALRM`, and the interval at which it repeats.
    pub alarm: Option<(SimTime, SimDuration)>,
    /// The address from which the process reads the clocks, if the kernel has a vDSO.
    pub clock_table: Option<u64>,
    /// The addresses of the dynamic loader. They are empty until the process loads an executable.
    pub loader: std::ops::Range<u64>,
    /// Whether the process was created by `vfork` and still uses its parent's memory.
    pub suspends_parent: bool,
    pub processor: Option<usize>,
    /// The address of the constant that `getpid` returns, once that function has been patched.
    pub id_address: Option<u64>,
    /// The addresses of the mapping that was flushed last, which saves searching for it again.
    pub flushed_mapping: std::ops::Range<u64>,
}

#[derive(Copy, Clone)]
pub(super) enum State {
    Ready,
    /// The process is inside the call that has created the child with this ID.
    Forking(i32),
    Waiting(Wait),
}

/// A call that cannot complete yet.
#[derive(Copy, Clone)]
pub(super) struct Wait {
    pub deadline: Option<SimTime>,
    /// Whether the call returns 0 at its deadline without having to be repeated.
    pub times_out_with_zero: bool,
    /// Whether the call continues after a signal handler that has `SA_RESTART`.
    pub restarts: bool,
    /// The address of a `timespec` for the time that remains when a signal arrives, or 0.
    pub remaining: u64,
    pub progress: Progress,
}

/// The state of a waiting call.
#[derive(Copy, Clone, PartialEq)]
pub(super) enum Progress {
    None,
    /// The call has transferred this many bytes.
    Transferred(u64),
    /// The call waits for a record lock of the process with this simulated ID.
    OnLockOf(i32),
    OnFutex(SharedFutex),
    FutexWoken,
}

impl Wait {
    /// The wait of a call without a timeout, such as `read`.
    pub(super) const INDEFINITE: Wait = Wait {
        deadline: None,
        times_out_with_zero: false,
        restarts: true,
        remaining: 0,
        progress: Progress::None,
    };
}

impl System {
    /// Returns whether any process is left.
    pub(in crate::host::linux) fn is_running(&self) -> bool {
        !self.processes.is_empty()
    }

    /// Returns the earliest time, on the host's monotonic clock, at which a process must run.
    pub(in crate::host::linux) fn next_deadline(&self) -> Option<SimTime> {
        self.processes
            .values()
            .flat_map(|process| [process.deadline(), process.alarm.map(|(at, _)| at)])
            .flatten()
            .min()
    }

    /// Sends `SIGTERM` to every process.
    pub(in crate::host::linux) fn terminate(&mut self) {
        for process in self.processes.values_mut() {
            process.signal(libc::SIGTERM, INIT);
        }
        self.wake_all();
    }

    pub(super) fn wake_all(&mut self) {
        for process in self.processes.values_mut() {
            process.is_woken = true;
        }
    }

    /// Translates a process ID that the kernel has reported. Values that stand for no process, and IDs
    /// that are simulated already, stay as they are. A process outside the host appears as `init`.
    pub(super) fn simulated_id(&self, real: i32) -> i32 {
        match real {
            1..ID_MIN => self.ids.get(&real).copied().unwrap_or(INIT),
            _ => real,
        }
    }

    pub(super) fn real_id(&self, simulated: i32) -> Option<i32> {
        self.ids.iter().find(|(_, id)| **id == simulated).map(|(&real, _)| real)
    }

    /// Assigns the next simulated ID to `tracee`.
    pub(super) fn new_process(&mut self, tracee: Tracee, parent: Option<&Process>) -> Process {
        let id = self.next_id;
        self.next_id += 1;
        self.ids.insert(tracee.pid, id);
        Process {
            tracee,
            id,
            parent: parent.map_or(INIT, |parent| parent.id),
            group: parent.map_or(id, |parent| parent.group),
            name: parent.and_then(|parent| parent.name.clone()),
            session: parent.map_or(id, |parent| parent.session),
            niceness: parent.map_or(0, |parent| parent.niceness),
            signal_senders: SortedMap::new(),
            unfinished_open: None,
            listing: None,
            state: State::Ready,
            is_woken: false,
            alarm: None,
            loader: 0..0,
            clock_table: parent.and_then(|parent| parent.clock_table),
            suspends_parent: false,
            id_address: parent.and_then(|parent| parent.id_address),
            flushed_mapping: 0..0,
            processor: parent.and_then(|parent| parent.processor),
        }
    }

    pub(super) fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        std::iter::repeat_with(|| self.rng.next_u64().to_le_bytes()).flatten().take(count).collect()
    }
}

impl Process {
    /// Sends `signal` on behalf of the process with the simulated ID `sender`, or 0 for the kernel.
    pub(super) fn signal(&mut self, signal: i32, sender: i32) {
        self.signal_senders.insert(signal, sender);
        self.tracee.signal(signal);
    }

    pub(super) fn deadline(&self) -> Option<SimTime> {
        if let State::Waiting(wait) = self.state { wait.deadline } else { None }
    }
}
