//! The invariant that every election terminates (MS-BRWS 3.3.5.8).
//!
//! A long election alone is not a violation: on a lossy subnet, or while hosts keep starting,
//! weaker candidates rejoin repeatedly. The invariant is violated when an election has had no
//! winner for minutes and two candidates then each rank themselves above the other.

use super::note_violation;
use crate::history::describe::describe_electorate;
use crate::host::events::Electorate;
use crate::keys::plan::BrowserPlanExt;
use crate::machines::io::ElectionStep;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::{Invariant, Recording};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

pub(super) const ELECTIONS_END: Invariant =
    Invariant { name: "elections-end", description: "every browser election ends" };

/// The duration after which an election is overdue: twice the time a candidate takes to give up
/// (thirty frames, three seconds apart).
const OVERDUE_AFTER: SimDuration = SimDuration::from_mins(3);
/// The time without election activity after which every candidate has either won or withdrawn. The
/// value is five times the longest delay before an election frame.
const ROUND_GAP: SimDuration = SimDuration::from_secs(15);
/// The longest pause after which an abandoned election counts as resumed, rather than as a new
/// election. An election is abandoned when all candidates have given up.
///
/// The value allows for backup browsers, which call an election within a minute if they have no
/// master.
const RESUMED_WITHIN: SimDuration = SimDuration::from_mins(2);

#[derive(Clone, Default)]
pub(super) struct OpenElections(SortedMap<Electorate, OpenElection>);

#[derive(Clone, Default)]
struct OpenElection {
    began: SimTime,
    /// The most recent time at which a candidate concluded that it outranks a rival.
    latest: Option<SimTime>,
    /// The cases in the current round in which a candidate ranked itself above a rival. Maps
    /// `[candidate's name, rival's name]` to the candidate's host. Entries are recorded only once
    /// the election is overdue.
    outranks: SortedMap<[NetbiosName; 2], HostId>,
    is_reported: bool,
}

impl OpenElections {
    pub(super) fn on_election_step(
        &mut self,
        host: HostId,
        electorate: &Electorate,
        step: ElectionStep,
        run: &mut Recording<'_>,
    ) {
        let (at, plan) = (run.now, run.plan);
        if step == ElectionStep::Won {
            run.checked(ELECTIONS_END);
            self.0.remove(electorate);
        }
        let ElectionStep::Outranks(rival, _) = step else { return };
        let open = self.0.entry(electorate.clone()).or_default();
        let silence = open.latest.map_or(RESUMED_WITHIN, |latest| at.since(latest));
        if silence >= RESUMED_WITHIN {
            *open = OpenElection { began: at, ..OpenElection::default() };
        } else if silence >= ROUND_GAP {
            open.outranks.clear();
        }
        open.latest = Some(at);
        if open.is_reported || at < open.began + OVERDUE_AFTER {
            return;
        }
        let own = plan.listed_as(host);
        open.outranks.insert([own, rival], host);
        run.checked(ELECTIONS_END);
        let Some(&other) = open.outranks.get(&[rival, own]) else { return };
        open.is_reported = true;
        let predicate = format!(
            "is still competing with {} after {OVERDUE_AFTER} in the election for {}: each \
             host believes that it outranks the other",
            plan.name_of(other),
            describe_electorate(plan, electorate)
        );
        let violation = note_violation(ELECTIONS_END, host, predicate, run).since(open.began);
        run.violated(violation.with_hosts([other]).with_object(electorate.group.text()));
    }
}
