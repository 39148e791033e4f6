//! The invariant that a master releases the `<1D>` name when it steps down (MS-BRWS 3.3.5.8).
//!
//! A winner may be refused the name by a master that missed the election (Q143153). The refusal is
//! a violation only if it comes from a host that had stepped down before the winner registered.

use super::note_violation;
use crate::history::census::BrowserCensus;
use crate::host::events::{BrowserId, BrowserStatus};
use crate::keys::plan::BrowserPlanExt;
use crate::machines::io::{BrowserRole, ElectionStep};
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::{Invariant, Recording};
use winstorm_sim::HostId;
use winstorm_sim::net::InterfaceId;
use winstorm_wire::Suffix;

pub(super) const NAME_GOES_WITH_ROLE: Invariant = Invariant {
    name: "name-goes-with-role",
    description: "only a master browser holds the <1D> name",
};

/// All browsers that have won an election since they started.
#[derive(Clone, Default)]
pub(super) struct PastWinners(SortedMap<BrowserId, Tenure>);

#[derive(Copy, Clone)]
enum Tenure {
    /// The browser won the election at this time and is still registering the master browser name.
    Won(SimTime),
    Master,
    SteppedDown(SimTime, InterfaceId),
}

impl PastWinners {
    pub(super) fn on_status(&mut self, at: SimTime, id: BrowserId, status: Option<&BrowserStatus>) {
        match (status.filter(|status| status.role != BrowserRole::NonBrowser), self.0.get_mut(&id))
        {
            // nmbd releases no names when it stops (measured).
            (None, _) => _ = self.0.remove(&id),
            (Some(status), Some(tenure)) if status.is_master() => *tenure = Tenure::Master,
            (Some(status), Some(tenure @ Tenure::Master)) => {
                *tenure = Tenure::SteppedDown(at, status.interface)
            }
            _ => {}
        }
    }

    pub(super) fn on_election_step(
        &mut self,
        id: BrowserId,
        step: ElectionStep,
        census: &BrowserCensus,
        run: &mut Recording<'_>,
    ) {
        match (step, self.0.get(&id)) {
            (ElectionStep::Won, Some(Tenure::Master)) => {}
            (ElectionStep::Won, _) => {
                self.0.insert(id, Tenure::Won(run.now));
                if self.has_predecessor(id, census) {
                    run.checked(NAME_GOES_WITH_ROLE);
                }
            }
            (ElectionStep::Refused(by), Some(&Tenure::Won(won))) => {
                let loser = run.world.net.interface_at(by).and_then(|on| self.stepped_down(on));
                let Some((loser, since)) = loser.filter(|&(_, since)| since < won) else { return };
                let (winner, _) = id;
                let name = run.plan.workgroup_of(loser).with_suffix(Suffix::LOCAL_MASTER);
                let predicate = format!(
                    "refuses to release {name} to {}, the election winner, although it stopped \
                     being master browser at {since}",
                    run.name_of(winner),
                );
                let violation = note_violation(NAME_GOES_WITH_ROLE, loser, predicate, run);
                run.violated(violation.with_hosts([winner]).with_object(name).since(since));
            }
            _ => {}
        }
    }

    /// Returns `true` if a running browser in the electorate of `winner` has stepped down, and so
    /// could refuse the name.
    fn has_predecessor(&self, winner: BrowserId, census: &BrowserCensus) -> bool {
        let electorate = |id| census.status_of(id).map(|status| &status.electorate);
        self.0.iter().any(|(&id, tenure)| {
            matches!(tenure, Tenure::SteppedDown(..)) && electorate(id) == electorate(winner)
        })
    }

    /// Returns the host whose browser on `interface` gave up the master role, and the time at which
    /// it did so. Returns `None` if there is no such browser, or if another adapter of the same
    /// host may still hold the `<1D>` name.
    fn stepped_down(&self, interface: InterfaceId) -> Option<(HostId, SimTime)> {
        let (host, since) = self.0.iter().find_map(|(&(host, _), tenure)| match *tenure {
            Tenure::SteppedDown(since, on) if on == interface => Some((host, since)),
            _ => None,
        })?;
        let mut adapters = self.0.range((host, 0)..=(host, u8::MAX));
        adapters
            .all(|(_, tenure)| matches!(tenure, Tenure::SteppedDown(..)))
            .then_some((host, since))
    }
}
