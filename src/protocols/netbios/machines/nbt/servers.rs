//! Tracks which server is in use and when to return to the configured primary.
//!
//! The client is either at the configured primary, at another server while probing the primary, or
//! at another server until the next refresh (Q247559, Q155501). The server in use changes only when
//! a server responds, when the server in use does not answer a query, or through
//! [`ReturnRule::After`].

use super::profile::ReturnRule;
use winstorm_base::{SimDuration, SimTime};

/// The state of a client's attempts to switch back to its primary name server after it has changed
/// to another server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FailbackState {
    /// The client is using its configured primary server, or its Windows version never probes the
    /// primary.
    Primary,
    /// The client is using another server, but still probes the primary. The field is the number of
    /// probes that remain.
    Grace(u8),
    /// A server other than the primary is in use, and probing has stopped. The client tries the
    /// primary again at the next refresh.
    Hold,
}

/// The state that determines which name server a client uses. Servers are identified by their index
/// in the configured list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ServerChoice {
    /// The server in use.
    pub current: u8,
    /// The progress of the return to the primary.
    pub failback: FailbackState,
    /// Whether the client has permanently stopped using servers (Q155501).
    pub given_up: bool,
    /// Whether the client has reported a silent server, and no response since. Affects only reports.
    pub has_reported_silence: bool,
    /// The number of refresh attempts since a server last answered. Used by [`ReturnRule::Cycle`]
    /// to decide which server to try.
    pub attempts: u8,
    /// The time at which the client next probes its primary name server. A version that does not
    /// probe switches back to the primary at this time.
    pub probe_at: SimTime,
    /// No server is asked before this time.
    pub down_until: SimTime,
}

/// A set of indexes into a client's server list.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ServerSet(u16);

impl ServerSet {
    /// The number of servers that a tagged list can have.
    pub(super) const CAPACITY: u8 = u16::BITS as u8;

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn iter(self) -> impl Iterator<Item = u8> {
        let mut left = self.0;
        std::iter::from_fn(move || {
            let server = std::num::NonZero::new(left)?.trailing_zeros();
            left &= left - 1;
            Some(server as u8)
        })
    }
}

impl FromIterator<u8> for ServerSet {
    fn from_iter<T: IntoIterator<Item = u8>>(servers: T) -> ServerSet {
        ServerSet(servers.into_iter().fold(0, |set, server| set | 1 << server))
    }
}

impl ServerChoice {
    /// Creates a selection that uses the configured primary.
    pub(super) fn new() -> ServerChoice {
        ServerChoice {
            current: 0,
            failback: FailbackState::Primary,
            given_up: false,
            has_reported_silence: false,
            attempts: 0,
            probe_at: SimTime::MAX,
            down_until: SimTime::ZERO,
        }
    }

    /// Returns whether server requests are suspended because all servers recently failed to
    /// respond.
    pub(super) fn is_paused(&self, now: SimTime) -> bool {
        now < self.down_until
    }

    /// Records that no server responded, and suspends requests to servers for the duration
    /// `wins_down`.
    pub(crate) fn mark_all_down(&mut self, now: SimTime, wins_down: SimDuration) {
        self.down_until = now + wins_down;
    }

    /// Makes `server` the server in use.
    pub(super) fn switch_to(&mut self, server: u8, rule: ReturnRule, now: SimTime) {
        self.current = server;
        self.begin_grace(if server == 0 { ReturnRule::Never } else { rule }, now);
    }

    /// Schedules the client's return to its primary name server, as `rule` specifies. Depending on
    /// the rule, the client probes the primary, returns after a fixed time, or schedules nothing.
    pub(crate) fn begin_grace(&mut self, rule: ReturnRule, now: SimTime) {
        match rule {
            ReturnRule::Probe { interval, tries } if tries > 0 => {
                self.failback = FailbackState::Grace(tries);
                self.probe_at = now + nonzero_wait(interval);
            }
            ReturnRule::Probe { .. } => self.hold(),
            ReturnRule::After(time) => self.probe_at = now + nonzero_wait(time),
            ReturnRule::Never | ReturnRule::Cycle { .. } => {
                self.failback = FailbackState::Primary;
                self.probe_at = SimTime::MAX;
            }
        }
    }

    /// Records that a probe was sent to the primary server, and schedules the next probe. If no
    /// probes are left, the client does not contact the primary again until the next refresh.
    pub(crate) fn spend_probe(&mut self, rule: ReturnRule, now: SimTime) {
        match (self.failback, rule) {
            (FailbackState::Grace(left @ 2..), ReturnRule::Probe { interval, .. }) => {
                self.failback = FailbackState::Grace(left - 1);
                self.probe_at = now + nonzero_wait(interval);
            }
            _ => self.hold(),
        }
    }

    /// Returns the index of the server to which a refresh is sent first. `count` is the number of
    /// configured servers.
    pub(crate) fn refresh_start(&self, rule: ReturnRule, count: u8) -> u8 {
        match rule {
            ReturnRule::Cycle { tries, .. } => {
                (self.attempts / tries.max(1)).checked_rem(count).unwrap_or(0)
            }
            _ if self.failback == FailbackState::Hold => 0,
            _ => self.current,
        }
    }

    fn hold(&mut self) {
        self.failback = FailbackState::Hold;
        self.probe_at = SimTime::MAX;
    }
}

/// Raises `wait` to at least 1 ms, so that a parameter of zero cannot make a deadline fire
/// endlessly.
pub(super) fn nonzero_wait(wait: SimDuration) -> SimDuration {
    wait.max(SimDuration::from_millis(1))
}
