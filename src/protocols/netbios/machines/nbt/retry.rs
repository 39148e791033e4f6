//! Retry counts and timeouts for each kind of request.

use super::profile::NbtProfile;
use super::servers::nonzero_wait;
use winstorm_base::SimDuration;

/// Retry settings for a name service daemon such as Samba's nmbd.
///
/// The daemon holds the host's names, while user programs query the name servers directly. The
/// daemon sends its own queries to only one server. Only user programs pause after all servers have
/// failed to respond.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NameDaemon {
    /// Number of refresh requests sent to the server in use.
    pub refresh_tries: u8,
    /// Number of claims or refresh requests sent to each fallback server.
    pub fallback_tries: u8,
    /// Extra time added to the wait after the last claim or refresh request.
    pub final_extra_wait: SimDuration,
    /// Number of queries that a program sends to one server.
    pub program_tries: u8,
    /// Time that a program waits after each query to a server.
    pub program_timeout: SimDuration,
    /// Time that a program waits after its single broadcast query.
    pub program_broadcast: SimDuration,
}

/// The kind of a request, which determines its retry count and timeout.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RetryPolicy {
    /// A broadcast other than that of a user program.
    Broadcast,
    /// A claim or release at the server in use.
    Change,
    /// A refresh at the server in use.
    Refresh,
    /// A name claim, release or refresh that is sent to a server other than the one in use.
    Fallback,
    /// A query that a user program sends to a server.
    ProgramQuery,
    /// A query that a user program broadcasts.
    ProgramBroadcast,
    /// Any other unicast query.
    ServiceQuery,
}

/// The timer after which a client repeats a registration or refresh that no server has answered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RetryTimer {
    /// An eighth of [`initial_refresh`](NbtProfile::initial_refresh), which applies until a server has
    /// granted a name.
    Initial,
    /// The [`sweep`](NbtProfile::sweep) interval.
    Sweep,
    /// The interval of a [`ReturnRule::Cycle`](super::ReturnRule::Cycle).
    Cycle(SimDuration),
}

impl RetryTimer {
    /// Returns the timer of a registration. `is_granted` is `true` if a server has granted any name.
    pub(crate) fn of_registration(is_granted: bool) -> RetryTimer {
        if is_granted { RetryTimer::Sweep } else { RetryTimer::Initial }
    }

    /// Returns the time from a failure to the next attempt.
    pub(crate) fn length(self, profile: &NbtProfile) -> SimDuration {
        match self {
            RetryTimer::Initial => profile.initial_refresh / 8,
            RetryTimer::Sweep => profile.sweep,
            RetryTimer::Cycle(interval) => interval,
        }
    }
}

impl RetryPolicy {
    /// Returns how many times the request is sent.
    pub(crate) fn tries(self, profile: &NbtProfile) -> u8 {
        match (self, profile.daemon) {
            (RetryPolicy::ProgramBroadcast, Some(_)) => 1,
            (RetryPolicy::Broadcast | RetryPolicy::ProgramBroadcast, _) => profile.broadcast_tries,
            (RetryPolicy::Refresh, Some(daemon)) => daemon.refresh_tries,
            (RetryPolicy::Fallback, Some(daemon)) => daemon.fallback_tries,
            (RetryPolicy::ProgramQuery, Some(daemon)) => daemon.program_tries,
            _ => profile.server_tries,
        }
    }

    /// Returns how long the client waits for a response to all tries together.
    pub(crate) fn total_wait(self, profile: &NbtProfile) -> SimDuration {
        let waits = (1..=self.tries(profile).max(1)).map(|sent| self.wait_after(sent, profile));
        waits.fold(SimDuration::ZERO, |total, wait| total + wait)
    }

    /// Returns how long to wait for a response after the request has been sent `sent` times.
    pub(crate) fn wait_after(self, sent: u8, profile: &NbtProfile) -> SimDuration {
        if self == RetryPolicy::Broadcast && profile.broadcasts_in_pairs && sent.is_multiple_of(2) {
            return SimDuration::ZERO;
        }
        nonzero_wait(match (self, profile.daemon) {
            (RetryPolicy::ProgramBroadcast, Some(daemon)) => daemon.program_broadcast,
            (RetryPolicy::Broadcast | RetryPolicy::ProgramBroadcast, _) => {
                profile.broadcast_timeout
            }
            (RetryPolicy::ProgramQuery, Some(daemon)) => daemon.program_timeout,
            (RetryPolicy::ServiceQuery, _) => profile.server_timeout,
            (_, Some(daemon)) if sent >= self.tries(profile) => {
                profile.server_timeout + daemon.final_extra_wait
            }
            _ => profile.server_timeout,
        })
    }
}
