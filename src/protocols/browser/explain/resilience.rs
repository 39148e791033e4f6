//! The part of the browsers in a survival table.

use crate::keys::plan::BrowserPlanExt;
use winstorm_scenario::{Plan, Resilience};

/// Returns what a survival table must say about the browsers of `plan`.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let omission =
        "The table checks that each subnet has a master browser, but not its browse lists.";
    let omissions = Vec::from_iter(plan.browsers().next().map(|_| omission.into()));
    Resilience { omissions, ..Resilience::default() }
}
