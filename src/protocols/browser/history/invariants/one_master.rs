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

use super::note_violation;
use crate::history::census::BrowserCensus;
use crate::history::describe::describe_electorate;
use crate::host::events::{BrowserId, BrowserStatus, Electorate, EventKind};
use crate::keys::plan::{BrowserPlanExt, ElectorateFilter};
use crate::machines::wire::browse::FrameKind;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::{ExpectKind, Invariant, Plan, Recording};
use winstorm_sim::HostId;

pub(super) const ONE_MASTER: Invariant =
    Invariant { name: "one-master", description: "each subnet has at most one master browser" };

/// The time without election frames after which an election counts as settled. This leaves room for
/// nmbd, the slowest implementation, which finishes registering the master names eight seconds
/// after its last frame.
const SETTLED_AFTER: SimDuration = SimDuration::from_mins(1);

/// Marks the subnets and domains in which a scenario's condition expects several master browsers. A
/// violation of the one-master invariant there is intended and does not fail the run, unless the
/// masters meet after the period of that expectation.
pub(crate) struct SeveralMasters(pub ElectorateFilter);

#[derive(Clone, Default)]
pub(super) struct RivalMasters {
    /// Pairs of master browsers that have learned of each other from a received frame.
    met: SortedMap<[BrowserId; 2], Meeting>,
    /// Pairs of domain masters in which the first has received an election frame from the second.
    heard: SortedSet<[BrowserId; 2]>,
    /// Pairs of master browsers that have already been reported for both staying master. Each pair
    /// is reported only once.
    reported: SortedSet<[BrowserId; 2]>,
}

#[derive(Copy, Clone)]
struct Meeting {
    at: SimTime,
    /// The time by which one of the two masters must step down.
    deadline: SimTime,
}

impl RivalMasters {
    pub(super) fn paused(&mut self, host: HostId) {
        self.met.retain(|pair, _| pair.iter().all(|master| master.0 != host));
    }

    pub(super) fn record(
        &mut self,
        id: BrowserId,
        event: &EventKind,
        census: &BrowserCensus,
        run: &mut Recording<'_>,
    ) {
        match *event {
            EventKind::Status(ref status)
                if !status.as_ref().is_some_and(BrowserStatus::is_master) =>
            {
                self.met.retain(|pair, _| !pair.contains(&id));
                self.heard.retain(|pair| !pair.contains(&id));
                self.reported.retain(|pair| !pair.contains(&id));
            }
            EventKind::Received(kind, from) => self.on_rival_frame(id, kind, from, census, run),
            EventKind::Sent(FrameKind::RequestElection, _) => {
                for (pair, meeting) in &mut self.met {
                    if status(pair[0], census).electorate.subnet
                        == status(id, census).electorate.subnet
                    {
                        meeting.deadline = run.now + SETTLED_AFTER;
                        run.set_deadline(meeting.deadline);
                    }
                }
            }
            _ => {}
        }
    }

    /// Records that the master browser `id` received a frame from the address `from`, which matters
    /// if that is another master of its electorate.
    fn on_rival_frame(
        &mut self,
        id: BrowserId,
        kind: FrameKind,
        from: Ipv4Addr,
        census: &BrowserCensus,
        run: &mut Recording<'_>,
    ) {
        let (own, sender) = (status(id, census), run.world.net.interface_at(from));
        let electorate = census.state_of(&own.electorate).expect("the electorate has a master");
        let mut masters = electorate.mastership.claimants.iter().copied();
        let Some(other) = masters.find(|&other| Some(status(other, census).interface) == sender)
        else {
            return;
        };
        let rival = status(other, census);
        let have_met = match kind {
            FrameKind::RequestElection if own.is_domain_master && rival.is_domain_master => {
                self.heard.insert([id, other]);
                self.heard.contains(&[other, id])
            }
            _ => kind == FrameKind::LocalMasterAnnouncement && !own.is_domain_master,
        };
        let pair = [id.min(other), id.max(other)];
        let [name, other_name] = pair.map(|(host, _)| run.plan.listed_as(host));
        // A browser treats frames that carry its own name as an echo.
        if have_met && name != other_name && !self.reported.contains(&pair) {
            let new = Meeting { at: run.now, deadline: run.now + SETTLED_AFTER };
            run.set_deadline(self.met.entry(pair).or_insert(new).deadline);
            run.checked(ONE_MASTER);
        }
    }

    pub(super) fn on_deadline(&mut self, census: &BrowserCensus, run: &mut Recording<'_>) {
        let now = run.now;
        for (pair, meeting) in self.met.extract_if(.., |_, meeting| meeting.deadline <= now) {
            self.reported.insert(pair);
            let [(host, _), (other, _)] = pair;
            let electorate = &status(pair[0], census).electorate;
            let predicate = format!(
                "and {} are both master browser of {}, although one has announced itself to the \
                 other and no election is in progress",
                run.name_of(other),
                describe_electorate(run.plan, electorate)
            );
            let mut violation = note_violation(ONE_MASTER, host, predicate, run).since(meeting.at);
            violation.is_expected = expects_several_masters(run.plan, electorate, meeting.at);
            run.violated(violation.with_hosts([other]).with_object(electorate.group.text()));
        }
    }
}

fn status(id: BrowserId, census: &BrowserCensus) -> &BrowserStatus {
    census.status_of(id).expect("a master, or a browser that sends, has reported its status")
}

fn expects_several_masters(plan: &Plan, electorate: &Electorate, met: SimTime) -> bool {
    let wanted = plan.expects.iter().filter(|expect| {
        let end = match expect.kind {
            ExpectKind::Never(_) => return false,
            ExpectKind::Always(period)
            | ExpectKind::Reach(period)
            | ExpectKind::ReachInSomeRun(period) => plan.latest_time_of(period.until),
            ExpectKind::Goal { after, within, stays } => {
                plan.latest_time_of(after).map(|at| at + within + stays.unwrap_or_default())
            }
        };
        end.is_none_or(|end| met <= end)
    });
    let mut facts = wanted.flat_map(|expect| expect.condition.facts.of());
    facts.any(|SeveralMasters(filter)| filter.matches(electorate))
}
