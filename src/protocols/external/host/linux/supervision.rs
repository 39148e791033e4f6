//! Starts processes, limits the real time that they take, and cleans up after them.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::ffi::OsStr;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io, thread};
use winstorm_base::SimDuration;

/// The maximum size of a file that a program writes, including its output.
const FILE_BYTES_MAX: u64 = 256 << 20;
/// The interval at which the watchdog checks a turn.
const TICK: SimDuration = SimDuration::from_millis(100);

/// The reason why a run cannot continue.
pub(super) enum Failure {
    /// The program has misbehaved. The text is a sentence without its subject, such as "crashed".
    Program(String),
    /// The real machine has failed.
    System(io::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::System(error)
    }
}

impl Failure {
    pub(super) fn exited(status: ExitStatus) -> Failure {
        Failure::Program(match (status.code(), status.signal().map(Signal::try_from)) {
            (Some(code), _) => format!("exited with code {code}"),
            (_, Some(Ok(Signal::SIGXFSZ))) => {
                format!("wrote over {} MiB to its output or to a file", FILE_BYTES_MAX >> 20)
            }
            (_, Some(Ok(signal))) if is_crash(status) => format!("crashed with {signal}"),
            _ => format!("was killed by {status}"),
        })
    }
}

/// Returns whether a process was ended by its own error.
pub(super) fn is_crash(status: ExitStatus) -> bool {
    use libc::*;
    matches!(
        status.signal(),
        Some(SIGABRT | SIGBUS | SIGFPE | SIGILL | SIGSEGV | SIGSYS | SIGTRAP | SIGXFSZ)
    )
}

/// Starts a program in a state that does not depend on how winstorm was started.
#[expect(unsafe_code, reason = "the state must be set between `fork` and `exec`")]
pub(super) fn spawn(command: &mut Command) -> io::Result<Child> {
    const DESCRIPTORS_MAX: u64 = 1024;
    // SAFETY: The closure only makes system calls, whose pointers refer to local values.
    unsafe {
        command.pre_exec(|| {
            // An inherited descriptor could be a real socket. Linux before 5.11 needs the loop.
            if libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_CLOEXEC) < 0 {
                for descriptor in 3..libc::getdtablesize() {
                    libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
                }
            }
            for signal in 1..32 {
                libc::signal(signal, libc::SIG_DFL);
            }
            libc::umask(0o022);
            for (resource, limit) in [
                (libc::RLIMIT_CORE, 0),
                (libc::RLIMIT_FSIZE, FILE_BYTES_MAX),
                (libc::RLIMIT_NOFILE, DESCRIPTORS_MAX),
            ] {
                libc::setrlimit(resource, &libc::rlimit { rlim_cur: limit, rlim_max: limit });
            }
            Ok(())
        });
    }
    // A copied executable is busy while a child of another thread still has it open for writing.
    for _ in 0..100 {
        match command.spawn() {
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => {
                thread::sleep(Duration::from_millis(20))
            }
            result => return result,
        }
    }
    command.spawn()
}

/// A shell command that runs when this value is dropped, or when winstorm is killed.
pub(super) struct Cleanup(Child);

impl Cleanup {
    /// Schedules `script`, in which `$1` is `argument`. The shell leads a new process group.
    pub(super) fn new(script: &str, argument: &OsStr) -> io::Result<Cleanup> {
        let mut shell = Command::new("/bin/sh");
        // `read` returns when the other end of the pipe is closed.
        shell
            .args(["-c", &format!("trap '' HUP INT TERM; read line; {script}"), "winstorm-cleanup"])
            .arg(argument);
        shell.env_clear().stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        shell.process_group(0).spawn().map(Cleanup)
    }

    /// Runs the command now, unless it has already run.
    pub(super) fn run(&mut self) {
        // Waiting closes the pipe.
        _ = self.0.wait();
    }

    pub(super) fn process_group(&self) -> i32 {
        self.0.id() as i32
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        self.run();
    }
}

/// Kills a program whose turn takes too much real time.
///
/// The watchdog counts its own ticks, so the time for which winstorm is suspended does not count.
pub(super) struct Watchdog(Arc<Mutex<Turn>>, SimDuration);

#[derive(Default)]
struct Turn {
    /// The process that is running, or `None` between turns.
    pid: Option<i32>,
    ticks: u64,
    /// The number of ticks at which the process was blocked in the kernel.
    blocked_ticks: u64,
}

impl Watchdog {
    pub(super) fn new(limit: SimDuration) -> io::Result<Watchdog> {
        let watchdog = Watchdog(Arc::default(), limit);
        let shared = Arc::downgrade(&watchdog.0);
        thread::Builder::new().name("watchdog".into()).spawn(move || {
            while let Some(turn) = shared.upgrade() {
                Watchdog(turn, limit).tick();
                thread::sleep(Duration::from_nanos(TICK.0));
            }
        })?;
        Ok(watchdog)
    }

    /// Begins a turn, or continues it with another process.
    pub(super) fn watch(&self, pid: i32) {
        self.turn().pid = Some(pid);
    }

    /// Fails if the current turn has taken too long.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let (Turn { ticks, blocked_ticks, .. }, limit) = (&*self.turn(), self.1);
        if *ticks <= self.ticks_max() {
            return Ok(());
        }
        Err(Failure::Program(if blocked_ticks * 2 > *ticks {
            format!(
                "hung: it was blocked outside the simulation for {limit} of real time (`turn_limit`)"
            )
        } else {
            format!(
                "spun: it ran for {limit} of real time (`turn_limit`) without waiting for an event"
            )
        }))
    }

    pub(super) fn end_turn(&self) {
        *self.turn() = Turn::default();
    }

    fn tick(&self) {
        let mut turn = self.turn();
        let Some(pid) = turn.pid else { return };
        let status = fs::read_to_string(format!("/proc/{pid}/status"));
        turn.ticks += 1;
        turn.blocked_ticks += u64::from(status.is_ok_and(|text| text.contains("State:\tS")));
        if turn.ticks > self.ticks_max() {
            _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            turn.pid = None;
        }
    }

    fn ticks_max(&self) -> u64 {
        self.1.0.div_ceil(TICK.0)
    }

    fn turn(&self) -> MutexGuard<'_, Turn> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
