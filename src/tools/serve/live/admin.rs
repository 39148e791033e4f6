//! Connects the control socket to the event loop.

use super::LiveServer;
use crate::control::socket::ControlPort;
use crate::control::target::{BackupProgress, Target};
use crate::options::{LiveOptions, ServeError};
use mio::{Registry, Token};
use std::ops::Range;
use winstorm_base::Now;
use winstorm_netbios::wins::{StaticError, WinsServer};
use winstorm_wins_common::change::Change;
use winstorm_wins_common::input::HostInput;
use winstorm_wins_common::settings::Settings;

/// The token of the control socket and all its connections.
pub(super) const CONTROL: Token = Token(5);

/// The event loop's state for `winstorm-wins admin`.
#[derive(Debug)]
pub(super) struct Control {
    /// `None` if the default socket could not be created, and while the port is being served.
    port: Option<ControlPort>,
    backups: BackupProgress,
}

impl Control {
    /// Opens the control socket. The database must already be locked.
    ///
    /// A failure is an error only if `--control` was given; otherwise it is logged.
    pub(super) fn open(options: &LiveOptions, registry: &Registry) -> Result<Control, ServeError> {
        let path = options.control_socket();
        let port = match ControlPort::open(&path, registry, CONTROL) {
            Ok(port) => Some(port),
            Err(error) if options.control.is_some() => {
                return Err(ServeError::Socket(format!("--control {}: {error}", path.display())));
            }
            Err(error) => {
                tracing::warn!(
                    "cannot create the control socket {}: {error}. `winstorm-wins admin` is \
                     unavailable; use --control to choose another path",
                    path.display()
                );
                None
            }
        };
        Ok(Control { port, backups: BackupProgress::default() })
    }

    /// Closes the connections and removes the socket file.
    pub(super) fn close(&mut self) {
        self.port = None;
    }

    pub(super) fn wake(&mut self) {
        if let Some(port) = &mut self.port {
            port.wake();
        }
    }

    /// Returns `true` if the event loop must not wait for an event.
    pub(super) fn is_busy(&self) -> bool {
        self.port.as_ref().is_some_and(ControlPort::is_busy)
    }

    pub(super) fn backup_ended(&mut self, succeeded: bool) {
        self.backups.ended += 1;
        self.backups.last_succeeded = succeeded;
        self.wake();
    }
}

impl LiveServer {
    /// Takes one step of one control request, if there is any.
    pub(super) fn serve_control(&mut self) {
        let Some(mut port) = self.control.port.take_if(|port| !port.is_idle()) else { return };
        port.serve(self);
        // An administrator does not wait for the interval of lazy commits.
        if port.has_requests() && self.host.is_dirty() && !self.host.is_committing() {
            self.lazy_due = Some(self.effects.now.time);
        }
        self.control.port = Some(port);
    }
}

impl Target for LiveServer {
    fn wins(&self) -> &WinsServer {
        self.wins_server()
    }

    fn settings(&self) -> &Settings {
        &self.options.settings
    }

    fn now(&self) -> Now {
        self.effects.now
    }

    fn apply(&mut self, change: &Change) -> Option<StaticError> {
        self.effects.static_refusal = None;
        self.input(HostInput::Operator { change: &change.encode() });
        self.effects.static_refusal
    }

    fn unsaved_operations(&self) -> Range<u64> {
        self.host.unsaved_operations()
    }

    fn disk_error(&self) -> Option<String> {
        self.effects.suspended.clone()
    }

    fn problems(&self) -> Vec<String> {
        self.health_problems()
    }

    fn has_static_files(&self) -> bool {
        !self.options.statics.is_empty()
    }

    fn backups(&self) -> BackupProgress {
        BackupProgress { is_due: self.effects.backup_due, ..self.control.backups }
    }

    fn begin_reload(&mut self) -> Result<(), String> {
        self.reload()
    }

    fn reload_outcome(&self) -> Option<Result<(), String>> {
        self.reloader.outcome()
    }
}
