//! Attribution of dropped packets to the failed link or router that caused the drop.
//!
//! A packet that was in flight on a link when it failed, or that reaches a failed router, is
//! attributed to that link or router. A packet without a route is attributed to the failure that
//! cut the last route. Of two parallel links, the second to fail is therefore blamed, and of two
//! links in series, the first.

use super::topology::{LinkId, RouterId, SubnetId};
use winstorm_base::SortedMap;

/// A link or router, which carries packets between subnets.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Carrier {
    /// A link, in both directions.
    Link(LinkId),
    /// A router, with all of its attachments.
    Router(RouterId),
    /// The connection of a router to one of its subnets.
    Attachment(RouterId, SubnetId),
}

/// The links and routers that are down, and the number of packets lost because of each.
#[derive(Clone, Default, Debug)]
pub(super) struct Outages {
    /// The link or router of every failure so far, in order.
    history: Vec<Carrier>,
    /// The severity of each current failure.
    down: SortedMap<Carrier, u32>,
    stopped: SortedMap<Carrier, u64>,
}

impl Outages {
    pub(super) fn set(&mut self, carrier: Carrier, up: bool) {
        if up {
            self.down.remove(&carrier);
        } else if !self.down.contains_key(&carrier) {
            self.down.insert(carrier, u32::MAX - self.history.len() as u32);
            self.history.push(carrier);
        }
    }

    /// Returns zero if `carrier` is up, or else a number that is higher the earlier it failed.
    ///
    /// The most severe failure on a path is the one that cut it, so the path on which that failure
    /// is least severe was the last to be cut.
    pub(super) fn severity(&self, carrier: Carrier) -> u32 {
        self.down.get(&carrier).copied().unwrap_or(0)
    }

    /// Returns the link or router whose failure has this [severity](Outages::severity).
    pub(super) fn with_severity(&self, severity: u32) -> Option<Carrier> {
        (severity != 0).then(|| self.history[(u32::MAX - severity) as usize])
    }

    /// Attributes a dropped packet to `carrier`.
    #[cold]
    pub(super) fn count(&mut self, carrier: Carrier) {
        *self.stopped.entry(carrier).or_default() += 1;
    }

    /// Returns `true` if a link or router is down.
    pub(super) fn any(&self) -> bool {
        !self.down.is_empty()
    }

    pub(super) fn stopped_by(&self, carrier: Carrier) -> u64 {
        self.stopped.get(&carrier).copied().unwrap_or(0)
    }
}
