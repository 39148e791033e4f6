//! One pull, waiting or under way: whom it asks for what, and how far it is.

use crate::wins::{Owner, StreamId, VersionId};
use crate::wire::replication::{Notification, OwnerRecord};
use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;

/// Why a pull happens.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum JobKind {
    /// At start, by interval, or by the administrator.
    #[default]
    Standard,
    /// A partner said that it has news.
    Notified { from: Ipv4Addr, propagate: bool, initiator: Ipv4Addr },
    /// Replicas of this owner are due for verification.
    Verify { owner: Owner },
}

/// A pull, waiting or under way.
#[derive(Clone, Debug, Default)]
pub(super) struct Job {
    pub(super) kind: JobKind,
    /// Partners whose map is still to be asked for.
    pub(super) to_ask: VecDeque<Ipv4Addr>,
    /// The best offer for each owner: version, and who has it.
    pub(super) offers: BTreeMap<Owner, (VersionId, Ipv4Addr)>,
    /// Requests to be made; none before all maps are there.
    pub(super) plan: Option<VecDeque<Fetch>>,
    pub(super) waiting: Option<PullWait>,
    /// The notifier's own connection, when its roles are turned.
    pub(super) turned: Option<StreamId>,
    /// Whether a lost association was opened once more already.
    pub(super) reopened: bool,
    pub(super) answered: u32,
    /// Partners whose map came, and that have not failed since.
    pub(super) heard: Vec<Ipv4Addr>,
    pub(super) stored: u32,
    /// Replicas compared, of a verification.
    pub(super) compared: usize,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Fetch {
    pub(super) from: Ipv4Addr,
    pub(super) owner: Owner,
    pub(super) min: VersionId,
    pub(super) max: VersionId,
    /// Our own records, into an empty database.
    pub(super) refill: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct PullWait {
    pub(super) stream: StreamId,
    pub(super) partner: Ipv4Addr,
    /// Whether for the association to open; otherwise for the answer to a request.
    pub(super) opening: bool,
}

impl Job {
    pub(super) fn new(kind: JobKind, to_ask: Vec<Ipv4Addr>) -> Job {
        Job { kind, to_ask: to_ask.into(), ..Job::default() }
    }

    /// Whether this waiting pull can take the notification in: one on our own association, from the same
    /// partner, that says the same about propagation.
    pub(super) fn replaces(&self, sender: Ipv4Addr, notification: &Notification) -> bool {
        let kind = JobKind::Notified {
            from: sender,
            propagate: notification.propagate,
            initiator: notification.initiator,
        };
        notification.persistent && self.turned.is_none() && self.kind == kind
    }

    /// Takes a map: the highest maximum of each owner counts. Among equals the owner itself is asked, since
    /// others hold only what won its conflict there; else the first that announced it.
    pub(super) fn offer(&mut self, from: Ipv4Addr, owners: &[OwnerRecord]) {
        for record in owners {
            let best = self.offers.entry(Owner(record.owner)).or_insert((VersionId::ZERO, from));
            let itself = record.version_max == best.0.0 && record.owner == from;
            if record.version_max > best.0.0 || itself {
                *best = (VersionId(record.version_max), from);
            }
        }
    }

    /// Whether it waited for this association to open.
    pub(super) fn opened(&mut self, stream: StreamId) -> bool {
        let waited = self.waiting.is_some_and(|w| w.opening && w.stream == stream);
        if waited {
            self.waiting = None;
        }
        waited
    }

    /// Whether it waits for anything on this stream.
    pub(super) fn waits_for(&self, stream: StreamId) -> bool {
        self.waiting.is_some_and(|w| w.stream == stream)
    }

    /// Whether it waits for an answer on this stream.
    pub(super) fn awaits(&self, stream: StreamId) -> bool {
        self.waiting.is_some_and(|w| !w.opening && w.stream == stream)
    }

    /// Whether it is a verification.
    pub(super) fn verifies(&self) -> bool {
        matches!(self.kind, JobKind::Verify { .. })
    }

    /// Asks this partner for nothing any more.
    pub(super) fn drop_partner(&mut self, partner: Ipv4Addr) {
        self.waiting = None;
        self.to_ask.retain(|&asked| asked != partner);
        self.heard.retain(|&heard| heard != partner);
        self.offers.retain(|_, offer| offer.1 != partner || self.plan.is_some());
        if let Some(plan) = &mut self.plan {
            plan.retain(|fetch| fetch.from != partner);
        }
    }
}
