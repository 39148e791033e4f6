//! Ctrl-C and SIGTERM: what is under way ends at its next step and keeps what is done.
//!
//! A handler of our own also lets the program end as process 1 of a container, for which the system ignores
//! signals that have none. A second signal ends it at once.

use super::exit::Exit;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag::{register, register_conditional_shutdown};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Whether somebody wants the program to end.
#[derive(Clone, Default)]
pub(super) struct Signals {
    interrupted: Arc<AtomicBool>,
    terminated: Arc<AtomicBool>,
}

impl Signals {
    /// Listens from now on.
    pub(super) fn listen() -> Signals {
        let signals = Signals::default();
        for (signal, flag, exit) in [
            (SIGINT, &signals.interrupted, Exit::Interrupted),
            (SIGTERM, &signals.terminated, Exit::Terminated),
        ] {
            // Without a handler a signal ends the program at once: worse, but no reason not to run.
            let _ = register_conditional_shutdown(signal, exit as i32, flag.clone());
            let _ = register(signal, flag.clone());
        }
        signals
    }

    /// How the program is to end, if it was told to.
    pub(super) fn received(&self) -> Option<Exit> {
        match (self.interrupted.load(Ordering::Relaxed), self.terminated.load(Ordering::Relaxed)) {
            (true, _) => Some(Exit::Interrupted),
            (false, true) => Some(Exit::Terminated),
            (false, false) => None,
        }
    }
}
