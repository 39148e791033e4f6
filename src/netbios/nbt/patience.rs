//! How often a request is sent, and how long its answer is waited for.

use super::profile::NbtProfile;
use super::servers::at_least;
use winstorm_base::SimDuration;

/// Names are kept by a daemon, while programs ask the servers by themselves, as with Samba. The daemon's own
/// queries go to one server only, and only programs pause when all servers were silent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NameDaemon {
    /// Refreshes that the server in use is sent.
    pub refresh_tries: u8,
    /// Claims or refreshes that each further server is sent.
    pub passed_on_tries: u8,
    /// The wait after the last of either is longer by this.
    pub lingers: SimDuration,
    /// Queries that a program sends to one server.
    pub program_tries: u8,
    /// Its wait after each.
    pub program_timeout: SimDuration,
    /// Its wait after the one broadcast that it sends.
    pub program_broadcast: SimDuration,
}

/// The kinds of request that some version has another patience with.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Patience {
    Broadcast,
    /// A claim or release at the server in use.
    Change,
    /// A refresh there.
    Refresh,
    /// Either of them at a further server.
    PassedOn,
    /// A query of a user's program at a server.
    ProgramQuery,
    /// The same on the subnet.
    ProgramBroadcast,
    /// Any other question to one host.
    ServiceQuery,
}

impl Patience {
    /// How often the request is sent.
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

    /// How long an answer is waited for after it was sent so many times.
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
