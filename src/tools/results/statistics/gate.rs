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
            let title = result.case.title(&table.failures);
            match breach(&result.outcome, outage_max) {
                Some(Breach::Certain) => failed.push(title),
                Some(Breach::CanTake(longest)) => {
                    failed.push(format!("{title}, which can take {longest}"))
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
        } else {
            (Verdict::Pass, format!("--fail-if applies to no case{exceptions}"))
        };
        SurvivalGate { verdict, statement }
    }
}

/// How a case breaks the limit.
enum Breach {
    /// The outcome that the table shows breaks it.
    Certain,
    /// Only [`Outcome::longest_otherwise`] breaks it.
    CanTake(Outage),
    /// A caveat says that the case may break it.
    Possible,
}

fn breach(outcome: &Outcome, outage_max: Option<SimDuration>) -> Option<Breach> {
    let exceeds_limit = |outage| outage_max.is_some_and(|limit| outage > Outage::of(limit));
    let shown = outcome.longest_outage();
    if outcome.verdict != Survival::Survives || outcome.has_bug || exceeds_limit(shown) {
        return Some(Breach::Certain);
    }
    let longest = shown.max(outcome.longest_otherwise.unwrap_or(Outage::None));
    if exceeds_limit(longest) {
        return Some(Breach::CanTake(longest));
    }
    let may_be_longer = outcome.caveats.iter().any(|caveat| caveat.kind == CaveatKind::WorseFigure);
    let may_exceed_limit = outage_max.is_some() && may_be_longer;
    (outcome.is_doubtful() || may_exceed_limit).then_some(Breach::Possible)
}
