//! Handles Ctrl-C and SIGTERM, and their Windows counterparts: work in progress stops at its next
//! step and keeps its completed results.
//!
//! Installing a handler also lets the program be stopped as process 1 of a container, where the
//! system ignores unhandled signals. A second signal ends the program immediately.

use super::exit::Exit;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Flags that record whether a termination signal has been received.
#[derive(Clone, Default)]
pub(super) struct Signals {
    interrupted: Arc<AtomicBool>,
    terminated: Arc<AtomicBool>,
}

impl Signals {
    /// Installs the signal handlers. If that fails, a signal ends the program immediately, which is
    /// no reason not to run.
    pub(super) fn listen() -> Signals {
        install()
    }

    /// Returns the exit code for the signal received, or `None` if there was no signal.
    pub(super) fn received(&self) -> Option<Exit> {
        let terminated = self.terminated.load(Ordering::Relaxed).then_some(Exit::Terminated);
        self.interrupted.load(Ordering::Relaxed).then_some(Exit::Interrupted).or(terminated)
    }
}

#[cfg(unix)]
fn install() -> Signals {
    use signal_hook::consts::{SIGINT, SIGTERM};
    use signal_hook::flag::{register, register_conditional_shutdown};

    let signals = Signals::default();
    for (signal, flag, exit) in [
        (SIGINT, &signals.interrupted, Exit::Interrupted),
        (SIGTERM, &signals.terminated, Exit::Terminated),
    ] {
        let _ = register_conditional_shutdown(signal, exit as i32, flag.clone());
        let _ = register(signal, flag.clone());
    }
    signals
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
