//! What the probes saw during a run. All times are in seconds since the start of the run.

use super::generator::GROUPS;
use super::packets::{Header, Name};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

/// The interval at which the probes contact the group and look for hosts that have started.
pub(crate) const TICK: f64 = 1.0;
/// The time after which a probe takes a request as unanswered.
pub(crate) const TIMEOUT: f64 = 0.4;

#[derive(Default, Debug)]
pub(crate) struct Observations {
    /// For each group, the contacts of the probe on each subnet, with one entry for each tick.
    pub contacts: [BTreeMap<u64, Vec<Contact>>; GROUPS.len()],
    pub queries: Vec<Query>,
    pub starts: Vec<Start>,
    pub writes: Vec<Write>,
    /// The name service packets between the ordinary hosts and the WINS servers.
    pub exchanges: Vec<Exchange>,
    pub acknowledgments: Vec<Acknowledgment>,
}

/// An attempt of one probe to use a group of the cluster.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Contact {
    pub at: f64,
    /// The node that answered in time.
    pub node: Option<u8>,
    /// Whether the probe was answered after the [`TIMEOUT`].
    pub is_answered_late: bool,
}

/// A name query of a probe.
#[derive(Clone, Debug)]
pub(crate) struct Query {
    pub at: f64,
    pub name: Name,
    pub answer: Option<Answer>,
}

impl Query {
    /// Returns the time until the answer came, if it did.
    pub(crate) fn delay(&self) -> Option<f64> {
        Some(self.answer.as_ref()?.at - self.at)
    }

    /// Returns the addresses of the answer, if it came in time.
    pub(crate) fn prompt_answer(&self) -> Option<&[Ipv4Addr]> {
        let answer = self.answer.as_ref()?;
        (answer.at - self.at <= TIMEOUT).then_some(&answer.addresses)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub at: f64,
    /// Empty for a negative answer.
    pub addresses: Vec<Ipv4Addr>,
}

/// A start of a host's services, and the search for that host.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    /// An index into the hosts of the scenario.
    pub host: usize,
    pub address: Ipv4Addr,
    pub at: f64,
    /// The time at which the host went down again.
    pub stopped: Option<f64>,
    /// The questions about the host, as indices into [`Observations::queries`].
    pub queries: Vec<usize>,
    /// The time of the first answer with the host's address.
    pub found: Option<f64>,
}

/// An update of the checkpointed value by the group's program. Its index is the value written.
#[derive(Copy, Clone, PartialEq, Debug)]
pub(crate) struct Write {
    pub at: f64,
    pub node: u8,
    /// The value that the program read just before.
    pub replaced: Option<usize>,
}

/// A request that a host sent to a WINS server, or a response that reached the host.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Exchange {
    pub at: f64,
    /// An index into the hosts of the scenario.
    pub host: usize,
    /// The address that the host used.
    pub address: Ipv4Addr,
    /// An index into the servers of the scenario.
    pub server: usize,
    pub header: Header,
}

/// A server's positive response to a registration or release, whether or not it arrived.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Acknowledgment {
    pub at: f64,
    pub header: Header,
}
