//! Invariants on list ageing: a master lists a server for three of the periods stated in its last
//! announcement (Q102878).
//!
//! The two invariants allow one period of slack in each direction for nmbd's slow loop: an entry
//! must stay for two periods and be gone after four. Entries fetched from other browsers are not
//! checked.

use super::note_violation;
use crate::host::events::BrowserId;
use crate::host::service::list_as_master;
use crate::keys::plan::BrowserPlanExt;
use winstorm_base::{NameInterner, SimDuration, SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::{Invariant, Recording};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

pub(super) const SILENT_SERVERS_GO: Invariant = Invariant {
    name: "silent-servers-go",
    description: "a server that stops announcing itself is removed from the browse list",
};
pub(super) const ANNOUNCED_SERVERS_STAY: Invariant = Invariant {
    name: "announced-servers-stay",
    description: "a server stays in the browse list after a lost announcement",
};

const PERIODS_MIN: u64 = 2;
const PERIODS_MAX: u64 = 4;
/// The shortest announcement period for which the expiry of list entries is checked.
///
/// The check allows an entry to expire one period early or late. That margin must cover the time
/// that nmbd needs to publish a change, which is several ten-second iterations of its main loop.
const PERIOD_MIN: SimDuration = SimDuration::from_mins(1);

#[derive(Clone, Default)]
pub(super) struct ListAges {
    /// The last announcements that each master has received.
    last_announced: SortedMap<BrowserId, Announcements>,
    /// The time of the next check for list entries that should have expired. No entry becomes
    /// overdue earlier.
    due: Option<SimTime>,
}

/// The last announcement of each server.
#[derive(Clone, Default)]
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
        id: BrowserId,
        name: NetbiosName,
        period: SimDuration,
        run: &mut Recording<'_>,
    ) {
        let Announcements { servers, last } = self.last_announced.entry(id).or_default();
        let number = servers.intern(name.as_bytes());
        last.resize(servers.names().len(), None);
        last[number] = (period >= PERIOD_MIN).then_some(Announcement { received: run.now, period });
        if let Some(announcement) = last[number] {
            self.check_by(announcement.gone_by(), run);
        }
    }

    /// Stops checking the announcements that `host` has received so far, because its role changed
    /// or it was paused.
    pub(super) fn forget(&mut self, host: HostId) {
        self.last_announced.extract_if((host, 0)..=(host, u8::MAX), |_, _| true).for_each(drop);
    }

    /// Checks that the browser `id` has not removed the server `name` from its list too early.
    pub(super) fn dropped(&mut self, id: BrowserId, name: NetbiosName, run: &mut Recording<'_>) {
        let Some(Announcement { received, period }) = self.take(id, name) else { return };
        // A master that is reset clears its list before it reports its new role.
        if list_as_master(id, run.world).is_none() {
            return;
        }
        run.checked(SILENT_SERVERS_GO);
        run.checked(ANNOUNCED_SERVERS_STAY);
        if run.now < received + period * PERIODS_MIN {
            let predicate = format!(
                "removes {} from its browse list only {} after that server announced itself with \
                 a period of {period}",
                name.text(),
                run.now.since(received)
            );
            let server = run.plan.host_listed_as(name);
            let violation = note_violation(ANNOUNCED_SERVERS_STAY, id.0, predicate, run);
            run.violated(violation.with_hosts(server).with_object(name.text()).since(received));
        }
    }

    pub(super) fn on_deadline(&mut self, run: &mut Recording<'_>) {
        let now = run.now;
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        for (&id, Announcements { servers, last }) in &mut self.last_announced {
            let mut overdue = Vec::new();
            for (&name, last) in servers.names().iter().zip(last) {
                if let Some(announcement) = last.take_if(|last| last.gone_by() <= now) {
                    overdue.push((NetbiosName::from_bytes(name), announcement));
                }
            }
            for (name, announcement) in sorted_by_key(overdue, |&(name, _)| name) {
                check_gone(id, name, announcement, run);
            }
        }
        let remaining = self.last_announced.values().flat_map(|master| &master.last).flatten();
        if let Some(next) = remaining.map(Announcement::gone_by).min() {
            self.check_by(next, run);
        }
    }

    /// Returns whether a master has missed the latest announcement of a server.
    pub(super) fn has_silent_server(&self, now: SimTime) -> bool {
        let mut all = self.last_announced.values().flat_map(|master| &master.last).flatten();
        all.any(|last| last.received + last.period < now)
    }

    /// Ensures that the next check is no later than `at`.
    fn check_by(&mut self, at: SimTime, run: &mut Recording<'_>) {
        if self.due.is_none_or(|due| at < due) {
            self.due = Some(at);
            run.set_deadline(at);
        }
    }

    fn take(&mut self, id: BrowserId, name: NetbiosName) -> Option<Announcement> {
        let Announcements { servers, last } = self.last_announced.get_mut(&id)?;
        last[servers.find(name.as_bytes())?].take()
    }
}

/// Checks that the master `id` no longer lists the server `name` because of its `last` announcement.
fn check_gone(id: BrowserId, name: NetbiosName, last: Announcement, run: &mut Recording<'_>) {
    let Some(list) = list_as_master(id, run.world) else { return };
    run.checked(SILENT_SERVERS_GO);
    if list.get(name).is_some_and(|entry| entry.is_local()) {
        let Announcement { received, period } = last;
        let predicate = format!(
            "still lists {}, which last announced itself at {received:#} with a period of {period}",
            name.text()
        );
        let server = run.plan.host_listed_as(name);
        let violation = note_violation(SILENT_SERVERS_GO, id.0, predicate, run);
        run.violated(violation.with_hosts(server).with_object(name.text()).since(received));
    }
}
