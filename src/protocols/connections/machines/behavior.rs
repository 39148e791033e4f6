//! The parameters of a client: those of its driver, and the way in which the application uses it.

use winstorm_base::{SimDuration, enum_names};
use winstorm_wire::name_calls::CallerKind;

/// The behavior of a driver or library.
///
/// A *connect call* consists of one or more *rounds*. In each round, the driver makes *attempts* on the
/// addresses of the name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Behavior {
    /// The way in which the driver has the host resolve the name.
    pub resolves_as: CallerKind,
    /// The time for which the driver reuses an answer, whatever its time to live. Zero for no cache.
    pub cache_life: SimDuration,
    /// The addresses that a round tries.
    pub order: AddressOrder,
    /// The limit of one attempt, or `None` if only the host's TCP limits it.
    pub address_timeout: Option<SimDuration>,
    /// The limit of a whole connect call, which SQL Server's drivers call the login timeout.
    pub connect_timeout: Option<SimDuration>,
    /// What follows a round that has failed.
    pub retries: Retries,
    /// Whether each round resolves the name again.
    pub resolves_again: bool,
    /// Whether a connection pool refuses connect calls after a failed one: for 5 s at first, and then for
    /// twice as long each time, up to a minute.
    pub pool_blocks: bool,
    /// The time after which an unanswered request fails, including its cancellation.
    pub request_timeout: Option<SimDuration>,
    /// The TCP keepalive that the driver requests.
    pub keepalive: Option<KeepaliveTimes>,
}

/// The addresses that a driver tries in one round.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AddressOrder {
    /// Only the first.
    First,
    /// Only the last.
    Last,
    /// Each after the previous one has failed.
    InTurn,
    /// All at once.
    Parallel,
    /// All at once, but each further round leaves out one more address from the front.
    ParallelShrinking,
    /// The first in the first round, and all at once in later ones (`TransparentNetworkIPResolution`).
    /// [`Behavior::address_timeout`] applies only to the first round.
    FirstThenParallel,
}

enum_names! { AddressOrder {
    "first" => First,
    "last" => Last,
    "in-turn" => InTurn,
    "parallel" => Parallel,
    "parallel-shrinking" => ParallelShrinking,
    "first-then-parallel" => FirstThenParallel,
} }

/// What a driver does after a round has failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Retries {
    /// The call fails.
    None,
    /// The call has as many rounds as the name has addresses.
    OncePerAddress,
    /// The call has twice as many rounds as the name has addresses.
    TwicePerAddress,
    /// Rounds follow each other until the call times out, with pauses that double from 0.1 s up to 1 s.
    UntilTimeout,
    /// Like `UntilTimeout`, but round *n* is limited to *n* × 8 % of the call's timeout.
    GrowingRounds,
    /// An attempt of the first round lasts 8 % of the call's timeout, and twice as long in each further
    /// round. The driver checks the timeout only between rounds, as if a round had one attempt.
    DoublingRounds,
}

enum_names! { Retries {
    "none" => None,
    "once-per-address" => OncePerAddress,
    "twice-per-address" => TwicePerAddress,
    "until-timeout" => UntilTimeout,
    "growing-rounds" => GrowingRounds,
    "doubling-rounds" => DoublingRounds,
} }

/// The times of TCP keepalive. The number of probes is the host's.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct KeepaliveTimes {
    /// The silence after which probing begins.
    pub idle: SimDuration,
    /// The time between two probes.
    pub interval: SimDuration,
}

/// The way in which an application uses its driver.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Usage {
    /// The pause between an answer and the next request.
    pub every: SimDuration,
    /// The pause between an error and the next connect call.
    pub retry_after: SimDuration,
    /// The time that the server needs for a request.
    pub request_takes: SimDuration,
    /// Whether the connection stays open between requests.
    pub keeps_connection: bool,
}
