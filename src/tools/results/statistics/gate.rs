//! Judges a survival table against the limit of `winstorm survive --fail-if`.

use serde::{Deserialize, Serialize};
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{Outcome, Survival, SurvivalTable};
use winstorm_scenario::metrics::{CaveatKind, Verdict};

/// The verdict of `--fail-if` on a table.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurvivalGate {
    /// Inconclusive if only a caveat says that a case may break the limit, if something is out anyway, or
    /// if the ends of a range were not tried.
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
            let title = result.case.title(&table.failures);
            match breach(&result.outcome, outage_max) {
                Some(Breach::Certain) => failed.push(title),
                Some(Breach::Took(longest)) => {
                    failed.push(format!("{title}, which took {longest}"))
                }
                Some(Breach::Possible) => doubtful.push(title),
                None => {}
            }
        }
        let exceptions = if accepted.is_empty() { "" } else { " that is not accepted" };
        let (verdict, statement) = if !failed.is_empty() {
            (Verdict::Fail, format!("--fail-if applies to {}", abbreviate_list(failed)))
        } else if !doubtful.is_empty() {
            (Verdict::Inconclusive, format!("--fail-if may apply to {}", abbreviate_list(doubtful)))
        } else if !table.already_out.is_empty() {
            (Verdict::Inconclusive, "--fail-if cannot judge what is out without a failure".into())
        } else if outage_max.is_some() && !table.untried_ranges.is_empty() {
            let ranges =
                abbreviate_list(table.untried_ranges.iter().map(|path| format!("`{path}`")));
            (
                Verdict::Inconclusive,
                format!(
                    "--fail-if may apply at the ends of {ranges}, which `--weigh chance` tries"
                ),
            )
        } else {
            (Verdict::Pass, format!("--fail-if applies to no case{exceptions}"))
        };
        SurvivalGate { verdict, statement }
    }
}

/// How a case breaks the limit.
enum Breach {
    /// The case is not survived, or shows a bug.
    Certain,
    /// The case is survived, but its longest outage that was found breaks it.
    Took(Outage),
    /// A caveat says that the case may break it.
    Possible,
}

fn breach(outcome: &Outcome, outage_max: Option<SimDuration>) -> Option<Breach> {
    let exceeds_limit = |outage| outage_max.is_some_and(|limit| outage > Outage::of(limit));
    if outcome.verdict != Survival::Survives || outcome.has_bug {
        return Some(Breach::Certain);
    }
    let longest = outcome.longest_found();
    if exceeds_limit(longest) {
        return Some(Breach::Took(longest));
    }
    let may_be_longer = outcome.caveats.iter().any(|caveat| caveat.kind == CaveatKind::WorseFigure);
    let may_exceed_limit = outage_max.is_some() && may_be_longer
        || outcome.longest_in_doubt.is_some_and(exceeds_limit);
    (outcome.is_doubtful() || may_exceed_limit).then_some(Breach::Possible)
}
