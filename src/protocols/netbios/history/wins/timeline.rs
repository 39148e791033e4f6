//! The timeline entries about replication: suspended and blocked pulls, and the end of a notable
//! divergence.
//!
//! Databases differ briefly after every registration. A divergence is notable if a server stopped
//! or a pull failed during it, or if it is the longest so far and lasted more than [`LONG`]. Only
//! a lasting agreement ends a divergence, so the entry is made in retrospect.

use crate::machines::wins::Observation;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::Recording;
use winstorm_scenario::amounts::clock;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The length above which a divergence is notable in itself: twice the default pull interval.
const LONG: SimDuration = SimDuration::from_hours(1);
/// The maximum number of consecutive suspensions that are shown for one partner.
const SUSPENSIONS_SHOWN: u32 = 5;

/// Decides which replication events appear in the timeline.
#[derive(Clone, Default)]
pub(super) struct ReplicationTimeline {
    /// The end of the latest agreement that is known to have lasted.
    since: Option<SimTime>,
    /// The start of the latest agreement, until it is known to have lasted.
    candidate: Option<AgreementStart>,
    /// Whether a server has stopped or a pull has failed after `since`.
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

/// The change with which an agreement began.
#[derive(Copy, Clone)]
struct AgreementStart {
    at: SimTime,
    /// The host of the server that changed.
    host: HostId,
    /// The partner from which that server pulled the change, if it did.
    partner: Option<Ipv4Addr>,
    /// Whether the divergence before it was disturbed.
    was_disturbed: bool,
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
            Observation::PullFailed { partner, retries, suspended_until, .. } => {
                self.is_disturbed = true;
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
                    let partner = name_of(partner);
                    let owner = name_of(owner.0);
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

    /// Records that a change on `server`, which runs on `host`, has made all servers agree.
    pub(super) fn on_agreement(&mut self, server: usize, host: HostId, at: SimTime) {
        let pull = self.pulled.filter(|&(time, puller, _)| (time, puller) == (at, server));
        let partner = pull.map(|(.., partner)| partner);
        self.candidate =
            Some(AgreementStart { at, host, partner, was_disturbed: self.is_disturbed });
    }

    /// Records the end of an agreement that has lasted. Adds its start to the timeline if it ended
    /// a notable divergence.
    pub(super) fn on_lasting_agreement_end(
        &mut self,
        name_of: impl Fn(Ipv4Addr) -> String,
        run: &mut Recording<'_>,
    ) {
        self.is_disturbed = false;
        let (Some(since), Some(start)) = (self.since.replace(run.now), self.candidate.take())
        else {
            return;
        };
        let length = start.at.since(since);
        if !start.was_disturbed {
            if length <= self.longest.max(LONG) {
                return;
            }
            self.longest = length;
        }
        let does = match start.partner {
            Some(partner) => format!("pulls from {}", name_of(partner)),
            None => "has caught up".to_string(),
        };
        let text = format!("{does}; the databases agree again after {length}");
        run.note_earlier(start.at, start.host, text);
    }
}
