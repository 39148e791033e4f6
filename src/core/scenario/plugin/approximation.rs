//! The services that a plugin models only roughly, and the results that depend on them.

use winstorm_sim::HostId;

/// A guess in the model of a service on some hosts. The results that depend on it carry its
/// `reason` as a caveat. Unlike an [`Assumption`](crate::Assumption), it has no alternative
/// that could be tried.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Approximation {
    /// The hosts whose service rests on the guess. An approximation without hosts marks nothing.
    pub hosts: Vec<HostId>,
    /// A few words that fit after the title of a metric, such as `modeled as Server 2003`.
    pub reason: &'static str,
    /// The metrics that depend on the guess. Each item is a prefix of a metric's name, such as
    /// `server.wins-a.`, or the name of a definition, such as `fault.LABEL.convergence_time`.
    pub metrics: Vec<String>,
    /// The keywords of the conditions that depend on the guess, unless they are only about other
    /// hosts.
    pub conditions: &'static [&'static str],
}
