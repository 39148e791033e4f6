//! Judges a survival table against the limit of `winstorm survive --fail-if`.

use serde::{Deserialize, Serialize};
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{Survival, SurvivalTable};
use winstorm_scenario::metrics::{CaveatKind, Verdict};

/// The verdict of `--fail-if` on a table.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurvivalGate {
    /// Inconclusive if only a caveat says that a case may break the limit, or if something is out anyway.
    pub verdict: Verdict,
    /// A clause that names those cases.
    pub statement: String,
}

impl SurvivalGate {
    /// Checks that every case of `table` is survived, without a bug, and with no outage above `outage_max`.
    /// The cases that have one of the failures with the titles `accepted` are passed over.
    pub fn new(
        table: &SurvivalTable,
        accepted: &[String],
        outage_max: Option<SimDuration>,
    ) -> SurvivalGate {
        let (mut failed, mut doubtful) = (Vec::new(), Vec::new());
        for (_, result) in table.cases() {
            let mut failures = [result.case.first()].into_iter().chain(result.case.second());
            if failures.any(|index| accepted.contains(&table.failures[index].title)) {
                continue;
            }
            let (title, outcome) = (result.case.title(&table.failures), &result.outcome);
            let longest =
                outcome.longest_outage().max(outcome.longest_otherwise.unwrap_or(Outage::None));
            let exceeds_limit = |outage| outage_max.is_some_and(|limit| outage > Outage::of(limit));
            let may_be_longer =
                outcome.caveats.iter().any(|caveat| caveat.kind == CaveatKind::WorseFigure);
            if outcome.verdict != Survival::Survives
                || outcome.has_bug
                || exceeds_limit(outcome.longest_outage())
            {
                failed.push(title);
            } else if exceeds_limit(longest) {
                failed.push(format!("{title}, which can take {longest}"));
            } else if outcome.is_doubtful() || outage_max.is_some() && may_be_longer {
                doubtful.push(title);
            }
        }
        let exceptions = if accepted.is_empty() { "" } else { " that is not accepted" };
        let (verdict, statement) = if !failed.is_empty() {
            (Verdict::Fail, format!("--fail-if applies to {}", abbreviate_list(failed)))
        } else if !doubtful.is_empty() {
            (Verdict::Inconclusive, format!("--fail-if may apply to {}", abbreviate_list(doubtful)))
        } else if !table.already_out.is_empty() {
            (Verdict::Inconclusive, "--fail-if cannot judge what is out without a failure".into())
        } else {
            (Verdict::Pass, format!("--fail-if applies to no case{exceptions}"))
        };
        SurvivalGate { verdict, statement }
    }
}
