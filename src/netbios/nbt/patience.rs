//! Retry counts and timeouts for each kind of request.

use super::profile::NbtProfile;
use super::servers::at_least;
use winstorm_base::SimDuration;

/// Retry settings for an implementation such as Samba, in which a daemon holds the names and
/// programs query the servers directly.
///
/// The daemon's own queries go to one server only, and only programs pause after all servers have
/// failed to respond.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NameDaemon {
    /// Number of refresh requests sent to the server in use.
    pub refresh_tries: u8,
    /// Number of claims or refresh requests sent to each fallback server.
    pub passed_on_tries: u8,
    /// Extra time added to the wait after the last claim or refresh request.
    pub lingers: SimDuration,
    /// Number of queries that a program sends to one server.
    pub program_tries: u8,
    /// Time that a program waits after each query to a server.
    pub program_timeout: SimDuration,
    /// Time that a program waits after its single broadcast query.
    pub program_broadcast: SimDuration,
}

/// The classes of request for which some version uses different retry counts or timeouts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Patience {
    Broadcast,
    /// A claim or release at the server in use.
    Change,
    /// A refresh at the server in use.
    Refresh,
    /// A claim, release or refresh at a fallback server.
    PassedOn,
    /// A query that a user program sends to a server.
    ProgramQuery,
    /// A query that a user program broadcasts.
    ProgramBroadcast,
    /// Any other unicast query.
    ServiceQuery,
}

impl Patience {
    /// Returns how many times the request is sent.
    pub fn tries(self, profile: &NbtProfile) -> u8 {
        match (self, profile.daemon) {
            (Patience::ProgramBroadcast, Some(_)) => 1,
            (Patience::Broadcast | Patience::ProgramBroadcast, _) => profile.broadcast_tries,
            (Patience::Refresh, Some(daemon)) => daemon.refresh_tries,
            (Patience::PassedOn, Some(daemon)) => daemon.passed_on_tries,
            (Patience::ProgramQuery, Some(daemon)) => daemon.program_tries,
            _ => profile.server_tries,
        }
    }

    /// Returns how long to wait for a response after the request has been sent `sent` times.
    pub fn wait_after(self, sent: u8, profile: &NbtProfile) -> SimDuration {
        if self == Patience::Broadcast && profile.broadcasts_in_pairs && sent.is_multiple_of(2) {
            return SimDuration::ZERO;
        }
        at_least(match (self, profile.daemon) {
            (Patience::ProgramBroadcast, Some(daemon)) => daemon.program_broadcast,
            (Patience::Broadcast | Patience::ProgramBroadcast, _) => profile.broadcast_timeout,
            (Patience::ProgramQuery, Some(daemon)) => daemon.program_timeout,
            (Patience::ServiceQuery, _) => profile.server_timeout,
            (_, Some(daemon)) if sent >= self.tries(profile) => {
                profile.server_timeout + daemon.lingers
            }
            _ => profile.server_timeout,
        })
    }
}
