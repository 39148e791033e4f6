//! The timeline entries about replication: suspended and blocked pulls, and the end of a notable
//! divergence.
//!
//! Databases differ briefly after every registration. A divergence is notable if a server stopped
//! or a pull failed during it, or if it is the longest so far and lasted more than [`LONG`].

use crate::wins::Observation;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::amounts::clock;
use winstorm_wire::NetbiosName;

/// The length above which a divergence is notable in itself: twice the default pull interval.
const LONG: SimDuration = SimDuration::from_hours(1);
/// The maximum number of consecutive suspensions that are shown for one partner.
const SUSPENSIONS_SHOWN: u32 = 5;

/// Decides which replication events appear in the timeline.
#[derive(Default)]
pub(super) struct ReplicationTimeline {
    /// Whether the databases have ever agreed.
    has_agreed: bool,
    /// The start of the current divergence.
    since: Option<SimTime>,
    /// Whether a server stopped or a pull failed during the current divergence.
    is_disturbed: bool,
    /// The length of the longest undisturbed divergence.
    longest: SimDuration,
    /// The latest pull: its time, the server's index and the partner.
    pulled: Option<(SimTime, usize, Ipv4Addr)>,
    /// The number of suspensions since the last successful pull, by server index and partner.
    suspensions: SortedMap<(usize, Ipv4Addr), u32>,
    /// The static record at which pulls last stopped, by server index and partner.
    blockers: SortedMap<(usize, Ipv4Addr), NetbiosName>,
}

impl ReplicationTimeline {
    /// Records that a server has stopped.
    pub(super) fn on_stop(&mut self) {
        self.is_disturbed = true;
    }

    /// Handles the outcome of a pull by the server with index `server`, and returns its timeline
    /// entry, if any. `name_of` returns the name of the server at an address.
    pub(super) fn on_pull(
        &mut self,
        server: usize,
        outcome: &Observation,
        at: SimTime,
        name_of: impl Fn(Ipv4Addr) -> String,
    ) -> Option<String> {
        match *outcome {
            Observation::Pulled { from, .. } => {
                self.pulled = Some((at, server, from));
                self.suspensions.remove(&(server, from));
            }
            Observation::PullFailed { partner, retries, suspended_until } => {
                self.is_disturbed |= self.since.is_some();
                let until = clock(suspended_until?);
                let count = self.suspensions.entry((server, partner)).or_default();
                *count += 1;
                let noun = if retries == 1 { "retry" } else { "retries" };
                return (*count <= SUSPENSIONS_SHOWN).then(|| {
                    let partner = name_of(partner);
                    format!(
                        "suspends its pulls from {partner} after {retries} failed {noun}, until \
                         {until}"
                    )
                });
            }
            Observation::PullBlocked { partner, name, owner } => {
                let is_new = self.blockers.insert((server, partner), name) != Some(name);
                return is_new.then(|| {
                    let (partner, owner) = (name_of(partner), name_of(owner.0));
                    format!(
                        "stops replicating from {partner}: every pull fails at the static record \
                         {name} of {owner}"
                    )
                });
            }
            _ => {}
        }
        None
    }

    /// Records whether all servers run and `agree` after a change on `server`. Returns a timeline
    /// entry if that ends a notable divergence.
    pub(super) fn on_change(
        &mut self,
        server: usize,
        agree: bool,
        at: SimTime,
        name_of: impl Fn(Ipv4Addr) -> String,
    ) -> Option<String> {
        if !agree {
            self.since = self.since.or(self.has_agreed.then_some(at));
            return None;
        }
        self.has_agreed = true;
        let is_disturbed = std::mem::take(&mut self.is_disturbed);
        let length = at.since(self.since.take()?);
        if !is_disturbed {
            let previous = self.longest.max(LONG);
            self.longest = self.longest.max(length);
            (length > previous).then_some(())?;
        }
        let pull = self.pulled.filter(|pull| (pull.0, pull.1) == (at, server));
        let does =
            pull.map_or("has caught up".into(), |it| format!("pulls from {}", name_of(it.2)));
        Some(format!("{does}; the databases agree again after {length}"))
    }
}
