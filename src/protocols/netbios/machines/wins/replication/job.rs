//! The state of a single pull, queued or in progress: what to request from which partner, and the
//! progress so far.

use crate::machines::wins::{Owner, PullKind, StreamId, VersionId};
use crate::machines::wire::replication::{OwnerRecord, ReplicaRecord, split_versions};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The number of times that the requests of one pull are split. A database of five million records
/// needs 15, and a counter that starts high at most 50 more. The limit stops a partner that refuses
/// every long range; the pull then fails with the partner's last error.
pub const SPLITS_MAX: u32 = 256;

/// The reason for a pull.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum JobKind {
    /// A start-up, periodic or administrator-requested pull.
    #[default]
    Standard,
    /// A partner sent an update notification.
    Notified { from: Ipv4Addr, propagate: bool, initiator: Ipv4Addr },
    /// Replicas of this owner are due for verification.
    Verify { owner: Owner },
}

/// A pull that is queued or in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Job {
    pub(super) kind: JobKind,
    /// The partners whose owner-version map has yet to be requested.
    pub(super) to_ask: VecDeque<Ipv4Addr>,
    /// The highest version offered for each owner, and the partner that offers it.
    pub(super) offers: SortedMap<Owner, Offer>,
    /// The record requests still to be sent, or `None` until all maps have arrived.
    pub(super) plan: Option<VecDeque<Fetch>>,
    pub(super) waiting: Option<PullWait>,
    /// A response that has arrived and has yet to be stored, with its request.
    pub(super) response: Option<(Fetch, Vec<ReplicaRecord>)>,
    /// The connection on which the partner sent its notification, if this server must pull over
    /// that same connection instead of opening its own.
    pub(super) reversed_stream: Option<StreamId>,
    /// Whether a lost association has already been reopened for the outstanding request.
    pub(super) reopened: bool,
    /// The number of requests that have been split because their response was too long.
    pub(super) splits: u32,
    /// The number of requests that have been answered.
    pub(super) answered: u32,
    /// The partners whose map has arrived and that have not failed since.
    pub(super) responded: Vec<Ipv4Addr>,
    /// The number of records that the pull has changed in the database.
    pub(super) stored: u32,
    /// The number of replicas compared so far, if this job is a verification.
    pub(super) compared: usize,
}

/// The highest version of an owner's records that the partner `from` holds.
#[derive(Copy, Clone, Debug)]
pub(super) struct Offer {
    pub(super) version: VersionId,
    pub(super) from: Ipv4Addr,
}

/// A request to the server `from` for the records of `owner` with versions `min..=max`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Fetch {
    pub(super) from: Ipv4Addr,
    pub(super) owner: Owner,
    pub(super) min: VersionId,
    pub(super) max: VersionId,
    /// Whether the request recovers this server's own records into an empty database.
    pub(super) refill: bool,
    /// Whether the request has been split, and a further one covers the higher versions.
    pub(super) is_continued: bool,
}

impl Fetch {
    /// Creates a request for the replicas of `owner` with versions `min..=max`.
    pub(super) fn new(from: Ipv4Addr, owner: Owner, min: VersionId, max: VersionId) -> Fetch {
        Fetch { from, owner, min, max, refill: false, is_continued: false }
    }
}

/// The association for which a pull is waiting.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct PullWait {
    pub(super) stream: StreamId,
    pub(super) partner: Ipv4Addr,
    /// `true` while waiting for the association to open, `false` while waiting for a response.
    pub(super) opening: bool,
}

impl Job {
    pub(super) fn new(kind: JobKind, to_ask: Vec<Ipv4Addr>) -> Job {
        Job { kind, to_ask: to_ask.into(), ..Job::default() }
    }

    /// Returns the partners from which a job that has not begun may pull new records.
    pub(super) fn sources(&self) -> Vec<Ipv4Addr> {
        match self.kind {
            JobKind::Standard => self.to_ask.iter().copied().collect(),
            JobKind::Notified { from, .. } => vec![from],
            JobKind::Verify { .. } => Vec::new(),
        }
    }

    /// Records the versions offered in the owner-version map of the partner `from`. For each owner,
    /// the pull remembers the highest version offered and which partner offers it.
    ///
    /// If several partners offer the same version, the owner itself is preferred, because other
    /// servers hold only the records that won their conflicts. Otherwise, the first partner to
    /// offer the version is used.
    pub(super) fn offer(&mut self, from: Ipv4Addr, owners: &[OwnerRecord]) {
        for record in owners {
            let offer = Offer { version: VersionId(record.version_max), from };
            let best = self.offers.entry(Owner(record.owner)).or_insert(offer);
            if offer.version > best.version || offer.version == best.version && record.owner == from
            {
                *best = offer;
            }
        }
    }

    /// Records that `stream` has opened. Returns `true` if this job was waiting for the stream to
    /// open.
    pub(super) fn opened(&mut self, stream: StreamId) -> bool {
        self.waiting.take_if(|w| w.opening && w.stream == stream).is_some()
    }

    /// Returns `true` if the pull is waiting for `stream` to open or to deliver a response.
    pub(super) fn waits_for(&self, stream: StreamId) -> bool {
        self.waiting.is_some_and(|w| w.stream == stream)
    }

    /// Returns `true` if the pull is waiting for a response on `stream`.
    pub(super) fn awaits_response(&self, stream: StreamId) -> bool {
        self.waiting.is_some_and(|w| !w.opening && w.stream == stream)
    }

    pub(super) fn is_verification(&self) -> bool {
        matches!(self.kind, JobKind::Verify { .. })
    }

    pub(super) fn pull_kind(&self) -> PullKind {
        match self.kind {
            JobKind::Standard => PullKind::Standard,
            JobKind::Notified { .. } => PullKind::Notified,
            JobKind::Verify { .. } => PullKind::Verification,
        }
    }

    /// Replaces the outstanding request for records with one for each half of its range, and returns
    /// their owner. Returns `None` if there is no such request, or its range is too short to be the
    /// reason for a failure.
    pub(super) fn split_request(&mut self) -> Option<Owner> {
        let plan = self.plan.as_mut().filter(|_| self.splits < SPLITS_MAX)?;
        let whole = *plan.front()?;
        let middle = VersionId(split_versions(whole.min.0, whole.max.0)?);
        plan[0].min = middle.next();
        plan.push_front(Fetch { max: middle, is_continued: true, ..whole });
        self.splits += 1;
        self.waiting = None;
        Some(whole.owner)
    }

    /// Cancels all remaining requests to `partner`.
    pub(super) fn drop_partner(&mut self, partner: Ipv4Addr) {
        self.waiting = None;
        self.reopened = false;
        self.to_ask.retain(|&asked| asked != partner);
        self.responded.retain(|&received| received != partner);
        self.offers.retain(|_, offer| offer.from != partner || self.plan.is_some());
        if let Some(plan) = &mut self.plan {
            plan.retain(|fetch| fetch.from != partner);
        }
    }
}

/// Returns the first time after `now` that lies a whole number of periods `every` after `at`.
pub(super) fn next_due(at: SimTime, every: SimDuration, now: SimTime) -> SimTime {
    at + every * (now.since(at).nanos() / every.nanos() + 1)
}
