//! Reports the server's state to systemd (sd_notify(3)). Does nothing without `NOTIFY_SOCKET`.
//!
//! The socket is non-blocking, unlike that of `sd_notify::notify`, so that a busy service manager
//! cannot stop the event loop.

use crate::platform::local_address;
use sd_notify::NotifyState;
use socket2::{Domain, SockAddr, Socket, Type};
use std::io;
use winstorm_base::{SimDuration, SimTime};

/// The maximum interval between two reports. A short `WatchdogSec` reduces it.
const REPORT_INTERVAL: SimDuration = SimDuration::from_secs(1);

/// The connection to the service manager.
#[derive(Debug)]
pub(crate) struct Notifier {
    socket: Socket,
    address: SockAddr,
    interval: SimDuration,
    next_report: SimTime,
}

impl Notifier {
    /// Returns a notifier, or `None` if no service manager expects notifications.
    pub(crate) fn from_environment() -> io::Result<Option<Notifier>> {
        let Some(name) = std::env::var_os("NOTIFY_SOCKET") else { return Ok(None) };
        let address = local_address(name)?;
        let socket = Socket::new(Domain::UNIX, Type::DGRAM, None)?;
        socket.set_nonblocking(true)?;
        let timeout =
            sd_notify::watchdog_enabled().and_then(|timeout| timeout.as_nanos().try_into().ok());
        let interval = REPORT_INTERVAL.min(SimDuration(timeout.unwrap_or(u64::MAX) / 2));
        Ok(Some(Notifier { socket, address, interval, next_report: SimTime::ZERO }))
    }

    /// Returns the time at which [`Notifier::report`] is due.
    pub(crate) fn next_report(&self) -> SimTime {
        self.next_report
    }

    /// Resets the watchdog and sets the status, of which systemd shows one line. Every report
    /// repeats `READY=1`, in case an earlier report was dropped.
    pub(crate) fn report(&mut self, status: &str, is_ready: bool, now: SimTime) {
        self.next_report = now + self.interval;
        let status = status.replace(char::is_control, " ");
        let mut states = vec![NotifyState::Watchdog, NotifyState::Status(&status)];
        if is_ready {
            states.push(NotifyState::Ready);
        }
        self.send(&states);
    }

    /// Announces a reload, which lasts until the next report that the server is ready.
    pub(crate) fn reloading(&self) {
        let mut states = vec![NotifyState::Reloading];
        states.extend(NotifyState::monotonic_usec_now().ok());
        self.send(&states);
    }

    /// Announces a graceful shutdown.
    pub(crate) fn stopping(&self) {
        self.send(&[NotifyState::Stopping, NotifyState::Status("stopping")]);
    }

    fn send(&self, states: &[NotifyState<'_>]) {
        let text: String = states.iter().map(|state| format!("{state}\n")).collect();
        // A failure drops the message. The service does not depend on it.
        let _ = self.socket.send_to(text.as_bytes(), &self.address);
    }
}
