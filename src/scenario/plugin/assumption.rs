//! The assumptions that a plugin makes about hosts, and the results that depend on them.

use winstorm_sim::HostId;

/// A guess in the model of a service on some hosts. The results that depend on it carry its
/// `reason` as a caveat.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assumption {
    /// The hosts whose service rests on the guess. An assumption without hosts marks nothing.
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

/// Another plausible value of a parameter whose real value is unknown, and which a run has used.
///
/// The run is repeated with the alternative. Unlike an [`Assumption`], it marks only the results that
/// then differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParameterAlternative {
    /// The key of the guessed parameter.
    pub key: &'static str,
    /// The override that selects the alternative, as `path=value`.
    pub setting: String,
    /// The alternative as a clause that can follow "if", such as `node-2 loses the odd vote`.
    pub condition: String,
    /// The names of the metrics to compare besides the verdicts. Each is a duration in seconds.
    pub metrics: Vec<String>,
}
