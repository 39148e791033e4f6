//! Handles Ctrl-C, SIGTERM and the closing of the terminal: work in progress stops at its next
//! step and keeps its completed results. Work that is too large to stop quickly is abandoned; see
//! [`Signals::interruptible`].
//!
//! Installing a handler also lets the program be stopped as process 1 of a container, where the
//! system ignores unhandled signals. A later Ctrl-C or SIGTERM ends the program immediately.

use super::exit::Exit;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// How often the watchdog of [`Signals::interruptible`] checks for a signal.
const POLL: Duration = Duration::from_millis(100);
/// The time that work has to stop after a signal. The rest of a second is left for the operating
/// system to release gigabytes of memory. Unoptimized builds are about ten times slower.
const GRACE: Duration = Duration::from_millis(if cfg!(debug_assertions) { 5000 } else { 420 });

/// Flags that record whether a termination signal has been received.
#[derive(Clone, Default)]
pub(crate) struct Signals {
    interrupted: Arc<AtomicBool>,
    terminated: Arc<AtomicBool>,
}

impl Signals {
    /// Installs the signal handlers. If that fails, a signal ends the program immediately, which is
    /// no reason not to run.
    pub(crate) fn listen() -> Signals {
        install()
    }

    /// Returns the exit code for the signal received, or `None` if there was no signal.
    pub(crate) fn received(&self) -> Option<Exit> {
        let terminated = self.terminated.load(Ordering::Relaxed).then_some(Exit::Terminated);
        self.interrupted.load(Ordering::Relaxed).then_some(Exit::Interrupted).or(terminated)
    }

    /// Calls `work`, which should return soon after a signal, and ends the process if it does not.
    ///
    /// Building, evaluating and dropping a world cannot be interrupted, and each takes seconds with
    /// a million hosts. Results must therefore be written outside of `work`.
    pub(crate) fn interruptible<T>(&self, work: impl FnOnce() -> T) -> T {
        self.interruptible_with(work, || {
            noteln!("interrupted; the run in progress was discarded");
            true
        })
    }

    /// Calls `write`, which writes results that must not be lost. If it is still running some time
    /// after a signal, tells the user why the program has not ended.
    pub(crate) fn finishing<T>(&self, write: impl FnOnce() -> T) -> T {
        self.interruptible_with(write, || {
            noteln!("interrupted; writing the results (interrupt again to exit at once)");
            false
        })
    }

    /// Like [`Signals::interruptible`], but calls `overdue` on another thread if `work` does not
    /// return in time. The process ends only if `overdue` returns `true`.
    pub(crate) fn interruptible_with<T>(
        &self,
        work: impl FnOnce() -> T,
        overdue: impl FnOnce() -> bool + Send,
    ) -> T {
        std::thread::scope(|scope| {
            let (_working, finished) = channel::<()>();
            scope.spawn(move || {
                let outlasts = |time| finished.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
                while outlasts(POLL) {
                    let Some(exit) = self.received() else { continue };
                    if outlasts(GRACE) && overdue() {
                        std::process::exit(exit as i32);
                    }
                    return;
                }
            });
            work()
        })
    }
}

#[cfg(unix)]
fn install() -> Signals {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
    use signal_hook::flag::register;

    let signals = Signals::default();
    let _ = register(SIGINT, signals.interrupted.clone());
    let _ = register(SIGTERM, signals.terminated.clone());
    // `nohup` asks the program to outlive its terminal.
    if !is_ignored(SIGHUP) {
        let _ = register(SIGHUP, signals.terminated.clone());
    }
    // A closing terminal sends SIGHUP several times, none of which asks for haste.
    if let Ok(arrivals) = signal_hook::iterator::Signals::new([SIGINT, SIGTERM]) {
        let _ = std::thread::Builder::new().spawn(move || exit_when_repeated(arrivals));
    }
    signals
}

/// Ends the process when a signal arrives some time after the first.
#[cfg(unix)]
#[expect(clippy::disallowed_types, reason = "signals arrive in real time")]
fn exit_when_repeated(mut arrivals: signal_hook::iterator::Signals) {
    /// The time within which signals count as one. `timeout` sends its signal to the program, and then to
    /// the program's process group.
    const ECHO: Duration = Duration::from_millis(100);

    let mut first = None;
    for signal in &mut arrivals {
        if first.get_or_insert_with(std::time::Instant::now).elapsed() > ECHO {
            let is_interrupt = signal == signal_hook::consts::SIGINT;
            let exit = if is_interrupt { Exit::Interrupted } else { Exit::Terminated };
            signal_hook::low_level::exit(exit as i32);
        }
    }
}

#[cfg(unix)]
#[expect(unsafe_code, reason = "no library tells the action of a signal without changing it")]
fn is_ignored(signal: i32) -> bool {
    // SAFETY: `sigaction` is plain data, for which zeros are valid. Without a new action, the call only
    // writes the current one to `action`.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal, std::ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

#[cfg(windows)]
#[expect(unsafe_code, reason = "the standard library has no console control handler")]
fn install() -> Signals {
    use std::sync::LazyLock;
    use windows_sys::Win32::System::Console::{
        CTRL_BREAK_EVENT, CTRL_C_EVENT, SetConsoleCtrlHandler,
    };

    // Windows passes no context to the handler.
    static SIGNALS: LazyLock<Signals> = LazyLock::new(Signals::default);

    /// Windows calls this function on a new thread for each event.
    extern "system" fn handle(event: u32) -> windows_sys::core::BOOL {
        if matches!(event, CTRL_C_EVENT | CTRL_BREAK_EVENT) {
            if SIGNALS.interrupted.swap(true, Ordering::Relaxed) {
                std::process::exit(Exit::Interrupted as i32);
            }
            return 1;
        }
        // The console is closing or the system is shutting down. Windows ends the process when the
        // handler returns, or after about five seconds. Leave that time to the main thread.
        SIGNALS.terminated.store(true, Ordering::Relaxed);
        loop {
            std::thread::park();
        }
    }

    // SAFETY: `handle` has the required signature and is valid for the life of the process.
    unsafe { SetConsoleCtrlHandler(Some(handle), 1) };
    SIGNALS.clone()
}
