//! Invariants on list ageing: a master lists a server for three of the periods stated in its last
//! announcement (Q102878).
//!
//! The two invariants allow one period of slack in each direction for nmbd's slow loop: an entry
//! must stay for two periods and be gone after four. Entries fetched from other browsers are not
//! checked.

use super::violation::{Invariant, Violation};
use crate::model::events::BrowserId;
use crate::model::service::list_as_master;
use winstorm_base::{NameInterner, SimDuration, SimTime, SortedMap, earliest, sorted_by_key};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

const PERIODS_MIN: u64 = 2;
const PERIODS_MAX: u64 = 4;
/// The shortest announcement period for which the expiry of list entries is checked.
///
/// The check allows an entry to expire one period early or late. That margin must cover the time
/// that nmbd needs to publish a change, which is several ten-second iterations of its main loop.
const PERIOD_MIN: SimDuration = SimDuration::from_mins(1);

#[derive(Default)]
pub(super) struct ListAges {
    /// The last announcements that each master has received.
    last_announced: SortedMap<BrowserId, Announcements>,
    /// The time of the next check for list entries that should have expired. No entry becomes
    /// overdue earlier.
    due: Option<SimTime>,
}

/// The last announcement of each server.
#[derive(Default)]
struct Announcements {
    servers: NameInterner,
    /// The announcements, indexed by the server's number in `servers`.
    last: Vec<Option<Announcement>>,
}

#[derive(Copy, Clone)]
struct Announcement {
    received: SimTime,
    period: SimDuration,
}

impl Announcement {
    /// Returns the time by which the server must have left the list, unless it announces again.
    fn gone_by(&self) -> SimTime {
        self.received + self.period * PERIODS_MAX
    }
}

impl ListAges {
    pub(super) fn announced(
        &mut self,
        at: SimTime,
        id: BrowserId,
        name: NetbiosName,
        period: SimDuration,
    ) {
        let Announcements { servers, last } = self.last_announced.entry(id).or_default();
        let number = servers.intern(name.as_bytes());
        last.resize(servers.names().len(), None);
        last[number] = (period >= PERIOD_MIN).then_some(Announcement { received: at, period });
        self.due = earliest(&[self.due, last[number].map(|it| it.gone_by())]);
    }

    /// Stops checking the announcements that `host` has received so far, because its role changed
    /// or it was paused.
    pub(super) fn forget(&mut self, host: HostId) {
        self.last_announced.extract_if((host, 0)..=(host, u8::MAX), |_, _| true).for_each(drop);
    }

    pub(super) fn dropped(
        &mut self,
        at: SimTime,
        id: BrowserId,
        name: NetbiosName,
        world: &World,
    ) -> Option<Violation> {
        let Announcements { servers, last } = self.last_announced.get_mut(&id)?;
        let Announcement { received, period } = last[servers.find(name.as_bytes())?].take()?;
        // A master that is reset clears its list before it reports its new role.
        (at < received + period * PERIODS_MIN && list_as_master(id, world).is_some()).then(|| {
            let description = format!(
                "removes {} from its browse list only {} after that server announced itself with \
                 a period of {period}",
                name.text(),
                at.since(received)
            );
            Invariant::AnnouncedServersStay.violated(at, HostId(id.0.0), description)
        })
    }

    pub(super) fn evaluate(&mut self, now: SimTime, world: &World, found: &mut Vec<Violation>) {
        if self.due.is_none_or(|due| now < due) {
            return;
        }
        for (&id, Announcements { servers, last }) in &mut self.last_announced {
            let overdue = servers.names().iter().zip(last).filter_map(|(&name, last)| {
                Some((NetbiosName::from_bytes(name), last.take_if(|it| it.gone_by() <= now)?))
            });
            for (name, last) in sorted_by_key(overdue, |it| it.0) {
                let entry = list_as_master(id, world).and_then(|list| list.get(name));
                if entry.is_some_and(|entry| entry.is_local()) {
                    let Announcement { received, period } = last;
                    let description = format!(
                        "still lists {}, which last announced itself at {received} with a period \
                         of {period}",
                        name.text()
                    );
                    let rule = Invariant::SilentServersGo;
                    found.push(rule.violated(last.gone_by(), HostId(id.0.0), description));
                }
            }
        }
        let remaining = self.last_announced.values().flat_map(|it| &it.last).flatten();
        self.due = remaining.map(Announcement::gone_by).min();
    }
}
