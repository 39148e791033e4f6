//! Handles Ctrl-C and SIGTERM: work in progress stops at its next step and keeps its completed
//! results.
//!
//! Installing a handler also lets the program be stopped as process 1 of a container, where the
//! system ignores unhandled signals. A second signal ends the program immediately.

use super::exit::Exit;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag::{register, register_conditional_shutdown};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Flags that record whether a termination signal has been received.
#[derive(Clone, Default)]
pub(super) struct Signals {
    interrupted: Arc<AtomicBool>,
    terminated: Arc<AtomicBool>,
}

impl Signals {
    /// Installs the signal handlers.
    pub(super) fn listen() -> Signals {
        let signals = Signals::default();
        for (signal, flag, exit) in [
            (SIGINT, &signals.interrupted, Exit::Interrupted),
            (SIGTERM, &signals.terminated, Exit::Terminated),
        ] {
            // If registration fails, a signal ends the program immediately, which is no reason not
            // to run.
            let _ = register_conditional_shutdown(signal, exit as i32, flag.clone());
            let _ = register(signal, flag.clone());
        }
        signals
    }

    /// Returns the exit code for the signal received, or `None` if there was no signal.
    pub(super) fn received(&self) -> Option<Exit> {
        let terminated = self.terminated.load(Ordering::Relaxed).then_some(Exit::Terminated);
        self.interrupted.load(Ordering::Relaxed).then_some(Exit::Interrupted).or(terminated)
    }
}
