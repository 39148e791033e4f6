//! The invariants that are checked in every run with browsers.

mod ageing;
mod elections;
mod master_name;
mod one_master;

pub(crate) use one_master::SeveralMasters;

use super::catalogue::VIOLATIONS;
use super::census::BrowserCensus;
use crate::host::events::{BrowserId, EventKind};
use crate::keys::plan::BrowserPlanExt;
use crate::machines::io::ListKind;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, Invariant, InvariantSet, Recording};
use winstorm_sim::HostId;

pub(crate) const SET: InvariantSet = InvariantSet {
    invariants: &[
        one_master::ONE_MASTER,
        elections::ELECTIONS_END,
        master_name::NAME_GOES_WITH_ROLE,
        ageing::SILENT_SERVERS_GO,
        ageing::ANNOUNCED_SERVERS_STAY,
    ],
    checking: Checking::Always { title: "browser invariants hold", violations: &VIOLATIONS },
    apply_to: |plan| plan.browsers().next().is_some(),
    ledger: None,
};

/// The state that the invariants need, apart from the roles in the census.
#[derive(Clone, Default)]
pub(super) struct InvariantChecks {
    masters: one_master::RivalMasters,
    elections: elections::OpenElections,
    winners: master_name::PastWinners,
    ages: ageing::ListAges,
}

impl InvariantChecks {
    /// Checks an event of the browser `id`, which `census` already includes.
    pub(super) fn record(
        &mut self,
        id: BrowserId,
        event: &EventKind,
        census: &BrowserCensus,
        run: &mut Recording<'_>,
    ) {
        let (host, _) = id;
        self.masters.record(id, event, census, run);
        match *event {
            EventKind::Status(ref status) => {
                self.winners.on_status(run.now, id, status.as_ref());
                self.ages.forget(host);
            }
            EventKind::Contest(_, step) => {
                self.winners.on_election_step(id, step, census, run);
                if let Some(status) = census.status_of(id) {
                    self.elections.on_election_step(host, &status.electorate, step, run);
                }
            }
            EventKind::Announced(name, period) => self.ages.announced(id, name, period, run),
            EventKind::Listed(ListKind::Servers, ref changes) => {
                for &(name, is_new) in changes {
                    if !is_new {
                        self.ages.dropped(id, name, run);
                    }
                }
            }
            _ => {}
        }
    }

    /// Releases `host` from its deadlines, which it cannot meet while it is paused.
    pub(super) fn paused(&mut self, host: HostId) {
        self.masters.paused(host);
        self.ages.forget(host);
    }

    /// Checks the invariants that can be violated by the passage of time alone.
    pub(crate) fn on_deadline(&mut self, census: &BrowserCensus, run: &mut Recording<'_>) {
        self.masters.on_deadline(census, run);
        self.ages.on_deadline(run);
    }

    /// Returns whether a server has fallen silent, and has yet to leave a browse list.
    pub(super) fn awaits_expiry(&self, now: SimTime) -> bool {
        self.ages.has_silent_server(now)
    }
}

/// Adds a misbehaviour of `host` to the timeline, and returns it as a violation for the caller to
/// complete and record. `predicate` is a sentence without its subject.
fn note_violation(
    invariant: Invariant,
    host: HostId,
    predicate: String,
    run: &mut Recording<'_>,
) -> Violation {
    let description = format!("{} {predicate}", run.name_of(host));
    run.note(host, predicate);
    Violation::of(invariant, run.now, description).with_hosts([host])
}
