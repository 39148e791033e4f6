//! The invariant that a master releases the `<1D>` name when it steps down (MS-BRWS 3.3.5.8).
//!
//! A winner may be refused the name by a master that missed the election (Q143153). The refusal is
//! a violation only if it comes from a host that had stepped down before the winner registered.

use super::violation::{Invariant, Violation};
use crate::model::events::{BrowserId, BrowserStatus};
use crate::model::plan::BrowserPlanExt;
use crate::{BrowserRole, ElectionStep};
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostId, World};
use winstorm_wire::Suffix;

/// All browsers that have won an election since they started.
#[derive(Default)]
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
        at: SimTime,
        id: BrowserId,
        step: ElectionStep,
        plan: &Plan,
        world: &World,
    ) -> Option<Violation> {
        match (step, self.0.get(&id)) {
            (ElectionStep::Won, Some(Tenure::Master)) => {}
            (ElectionStep::Won, _) => _ = self.0.insert(id, Tenure::Won(at)),
            (ElectionStep::Refused(by), Some(&Tenure::Won(won))) => {
                let (loser, since) = self.stepped_down(world.net.interface_at(by)?)?;
                let description = format!(
                    "refuses to release {} to {}, the election winner, although it stopped being \
                     master browser at {since}",
                    plan.workgroup_of(loser).with_suffix(Suffix::LOCAL_MASTER),
                    plan.name_of(HostId(id.0.0)),
                );
                let violation = Invariant::NameGoesWithRole.violated(at, loser, description);
                return (since < won).then_some(violation);
            }
            _ => {}
        }
        None
    }

    /// Returns the host whose browser on `interface` gave up the master role, and the time at which
    /// it did so. Returns `None` if there is no such browser, or if another adapter of the same
    /// host may still hold the `<1D>` name.
    fn stepped_down(&self, interface: InterfaceId) -> Option<(HostId, SimTime)> {
        let (host, since) = self.0.iter().find_map(|(id, tenure)| match *tenure {
            Tenure::SteppedDown(since, on) if on == interface => Some((id.0, since)),
            _ => None,
        })?;
        let mut adapters = self.0.range((host, 0)..=(host, u8::MAX));
        adapters.all(|it| matches!(it.1, Tenure::SteppedDown(..))).then_some((host, since))
    }
}
