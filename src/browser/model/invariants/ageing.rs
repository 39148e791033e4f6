//! Invariants on list ageing: a master lists a server for three of the periods stated in its last
//! announcement (Q102878).
//!
//! The two invariants allow one period of slack in each direction for nmbd's slow loop: an entry
//! must stay for two periods and be gone after four. Entries fetched from other browsers are not
//! checked.

use super::violation::{BrowserInvariant, BrowserViolation};
use crate::model::events::BrowserId;
use crate::model::service::list_as_master;
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime, earliest};
use winstorm_scenario::HostRef;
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
    /// The time and period of the last announcement, keyed by master and server.
    last_announced: BTreeMap<BrowserId, BTreeMap<NetbiosName, (SimTime, SimDuration)>>,
    /// The time of the next check for list entries that should have expired. No entry becomes
    /// overdue earlier.
    due: Option<SimTime>,
}

fn gone_by(&(received, period): &(SimTime, SimDuration)) -> SimTime {
    received + period * PERIODS_MAX
}

impl ListAges {
    pub(super) fn announced(
        &mut self,
        at: SimTime,
        id: BrowserId,
        name: NetbiosName,
        period: SimDuration,
    ) {
        let servers = self.last_announced.entry(id).or_default();
        if period < PERIOD_MIN {
            servers.remove(&name);
        } else {
            servers.insert(name, (at, period));
            self.due = earliest(&[self.due, Some(gone_by(&(at, period)))]);
        }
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
    ) -> Option<BrowserViolation> {
        let (received, period) = self.last_announced.get_mut(&id)?.remove(&name)?;
        // A master that is reset clears its list before it reports its new role.
        (at < received + period * PERIODS_MIN && list_as_master(id, world).is_some()).then(|| {
            let action = format!(
                "drops {} from its list only {} after it announced itself with a period of \
                 {period}",
                name.text(),
                at.since(received)
            );
            BrowserViolation::new(
                BrowserInvariant::AnnouncedServersStay,
                at,
                HostRef(id.0.0),
                action,
            )
        })
    }

    pub(super) fn evaluate(
        &mut self,
        now: SimTime,
        world: &World,
        found: &mut Vec<BrowserViolation>,
    ) {
        if self.due.is_none_or(|due| now < due) {
            return;
        }
        for (&id, servers) in &mut self.last_announced {
            for (name, last) in servers.extract_if(.., |_, last| gone_by(last) <= now) {
                let entry = list_as_master(id, world).and_then(|list| list.get(name));
                if entry.is_some_and(|entry| entry.is_local()) {
                    let (rule, (received, period)) = (BrowserInvariant::SilentServersGo, last);
                    let action = format!(
                        "still lists {}, which last announced itself at {received} with a period \
                         of {period}",
                        name.text()
                    );
                    found.push(BrowserViolation::new(
                        rule,
                        gone_by(&last),
                        HostRef(id.0.0),
                        action,
                    ));
                }
            }
        }
        self.due = self.last_announced.values().flat_map(BTreeMap::values).map(gone_by).min();
    }
}
