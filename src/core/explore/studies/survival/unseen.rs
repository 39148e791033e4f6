//! The harm to names that the lookups of a case may have missed. What was not seen is not survived.

use super::harm::Reference;
use super::setting::Setting;
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{ColumnKind, Outcome, RowCaveat, Survival};
use winstorm_base::SimTime;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::{Plan, describe_hosts};
use winstorm_sim::World;

/// The harm that the state at the end of a case shows, without any lookup.
#[derive(Default)]
pub(super) struct Unseen {
    /// See [`Reference::orphaned_names`].
    orphaned_names: Vec<String>,
    /// A sentence for each further way in which names may be lost.
    doubts: Vec<String>,
}

impl Unseen {
    /// Examines the `world` in which a case has ended at `now`. `reference` is the run without a failure.
    pub(super) fn find(
        plan: &Plan,
        setting: &Setting,
        reference: Option<&Reference>,
        world: &World,
        now: SimTime,
    ) -> Unseen {
        let Some(reference) = reference else { return Unseen::default() };
        let mut doubts = Vec::new();
        if plan.has_lookups() && setting.columns_of(ColumnKind::Lookups).next().is_none() {
            doubts
                .push("Names may be lost, because no lookup after the failure was judged.".into());
        }
        // A host that is kept on has its records from before the failure. One that was off may have none.
        let mut stranded = Vec::new();
        for host in plan.host_refs().filter(|&host| setting.kept_on.contains(plan.name_of(host))) {
            if setting.cannot_register.iter().any(|test| test(host, world, now)) {
                stranded.push(host);
            }
        }
        if !stranded.is_empty() {
            let hosts = describe_hosts(plan, &stranded);
            doubts.push(format!(
                "Names may be lost if the failure occurs while their hosts are off: {hosts} can no longer \
                 register."
            ));
        }
        Unseen { orphaned_names: reference.orphaned_names(world), doubts }
    }

    /// Adds to `outcome` what its lookups have not shown.
    pub(super) fn enter(self, outcome: &mut Outcome, setting: &Setting) {
        let column = setting.columns_of(ColumnKind::Lookups).next();
        let is_seen = column.is_some_and(|index| outcome.outages[index] == Outage::Endless);
        if !self.orphaned_names.is_empty() && !is_seen {
            outcome
                .losses
                .push(format!("no running owner of {}", abbreviate_list(&self.orphaned_names)));
            outcome.verdict = outcome.verdict.max(Survival::NamesAreLost);
            if let Some(index) = column {
                outcome.outages[index] = Outage::Endless;
            }
        }
        if outcome.verdict <= Survival::SplitBrain {
            let caveat = |text| RowCaveat { kind: CaveatKind::WorseVerdict, text };
            outcome.caveats.extend(self.doubts.into_iter().map(caveat));
        }
    }
}
