//! The invariant that a subnet has at most one master browser.
//!
//! Two masters are legitimate while neither can know of the other: during a partition, and
//! afterwards until the next announcement. Two masters have *met* once such an announcement reaches
//! one that must step down, which is any master except a domain master. Two domain masters have met
//! once each has received an election frame from the other.
//!
//! The invariant is violated if both are still master after the subnet has then had no election
//! frame for a minute (MS-BRWS 3.3.5.2, Q143153). Having no master is measured but is not a
//! violation, because real subnets have none for minutes at a time.

use super::violation::{Invariant, Violation};
use crate::model::descriptions::describe_electorate;
use crate::model::events::{BrowserId, BrowserStatus, EventKind};
use crate::model::plan::{BrowserPlanExt, ElectorateFilter};
use crate::wire::browse::FrameKind;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::{ExpectKind, Plan};
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostId, World};

/// The time without election frames after which an election counts as settled. This leaves room for
/// nmbd, the slowest implementation, which finishes registering the master names eight seconds
/// after its last frame.
const SETTLED_AFTER: SimDuration = SimDuration::from_mins(1);

/// Marks the subnets and domains in which a scenario's condition expects several master browsers. A
/// violation of the one-master invariant there is intended and does not fail the run.
pub(in crate::model) struct SeveralMasters(pub ElectorateFilter);

#[derive(Default)]
pub(super) struct RivalMasters {
    masters: SortedMap<BrowserId, BrowserStatus>,
    /// Pairs of master browsers that have learned of each other from a received frame. The value is
    /// the deadline by which one of the two must step down.
    met: SortedMap<[BrowserId; 2], SimTime>,
    /// Pairs of domain masters in which the first has received an election frame from the second.
    heard: SortedSet<[BrowserId; 2]>,
    /// Pairs of master browsers that have already been reported for both staying master. Each pair
    /// is reported only once.
    reported: SortedSet<[BrowserId; 2]>,
}

impl RivalMasters {
    pub(super) fn paused(&mut self, host: HostId) {
        self.met.retain(|pair, _| pair.iter().all(|master| master.0 != host));
    }

    pub(super) fn on_browser_event(
        &mut self,
        at: SimTime,
        id: BrowserId,
        event: &EventKind,
        plan: &Plan,
        world: &World,
    ) {
        match event {
            EventKind::Status(Some(status)) if status.is_master() => {
                _ = self.masters.insert(id, status.clone())
            }
            EventKind::Status(_) => {
                self.masters.remove(&id);
                self.met.retain(|pair, _| !pair.contains(&id));
                self.heard.retain(|pair| !pair.contains(&id));
                self.reported.retain(|pair| !pair.contains(&id));
            }
            &EventKind::Received(kind, from) => {
                self.on_rival_frame(at, id, kind, world.net.interface_at(from), plan)
            }
            EventKind::Sent(FrameKind::RequestElection, _) => {
                let on = world.adapters(id.0).nth(id.1.into()).map(|adapter| adapter.1);
                for (pair, until) in &mut self.met {
                    if Some(self.masters[&pair[0]].electorate.subnet) == on {
                        *until = at + SETTLED_AFTER;
                    }
                }
            }
            _ => {}
        }
    }

    /// Records that the master browser `id` received a frame from another master on the same subnet
    /// and in the same workgroup.
    fn on_rival_frame(
        &mut self,
        at: SimTime,
        id: BrowserId,
        kind: FrameKind,
        from: Option<InterfaceId>,
        plan: &Plan,
    ) {
        let own = &self.masters[&id];
        let is_rival = |status: &BrowserStatus| {
            Some(status.interface) == from && status.electorate == own.electorate
        };
        let Some((&other, rival)) = self.masters.iter().find(|(_, status)| is_rival(status)) else {
            return;
        };
        let have_met = match kind {
            FrameKind::RequestElection if own.is_domain_master && rival.is_domain_master => {
                self.heard.insert([id, other]);
                self.heard.contains(&[other, id])
            }
            _ => kind == FrameKind::LocalMasterAnnouncement && !own.is_domain_master,
        };
        let pair = [id.min(other), id.max(other)];
        let [name, other_name] = pair.map(|id| plan.listed_as(HostId(id.0.0)));
        // A browser treats frames that carry its own name as an echo.
        if have_met && name != other_name && !self.reported.contains(&pair) {
            self.met.entry(pair).or_insert(at + SETTLED_AFTER);
        }
    }

    pub(super) fn evaluate(&mut self, now: SimTime, plan: &Plan, found: &mut Vec<Violation>) {
        if self.met.is_empty() {
            return;
        }
        for (pair, at) in self.met.extract_if(.., |_, until| *until <= now) {
            self.reported.insert(pair);
            let (hosts, electorate) =
                (pair.map(|id| HostId(id.0.0)), &self.masters[&pair[0]].electorate);
            let wanted = plan.expects.iter().filter(|it| !matches!(it.kind, ExpectKind::Never(_)));
            let mut expected = wanted.flat_map(|expect| expect.condition.facts.of());
            let is_expected = expected.any(|SeveralMasters(filter)| filter.matches(electorate));
            let description = format!(
                "and {} are both master browser of {}, although one has announced itself to the \
                 other and no election is in progress",
                plan.name_of(hosts[1]),
                describe_electorate(plan, electorate)
            );
            let violation = Invariant::OneMaster.violated(at, hosts[0], description);
            found.push(Violation { is_expected, ..violation });
        }
    }
}
