//! The keys of `[swarm]`.

use crate::document::Item;
use crate::keys::Spanned;
use crate::parameters::keyword_enum;
use winstorm_base::{Odds, SimDuration, SimTime};
use winstorm_derive::Keys;

/// The keys of the `[swarm]` table.
#[derive(Keys)]
#[keys(table = "a swarm")]
pub struct SwarmKeys<'a> {
    /// The time at which all faults heal and after which none starts. Expectations refer to it as
    /// `heal`.
    #[key(required)]
    pub heal_at: Spanned<'a, Option<SimTime>>,
    /// The probability that a seed enables a given family of faults.
    #[key(default = "50%")]
    pub odds: Odds,
    /// The fault families that every seed enables. Default: none.
    #[key(kind = List(&Text))]
    pub always: &'a [Item],
    /// Limits on the faults that the system is expected to survive. Default: no limits.
    #[key(kind = List(&Table(BudgetKeys::SPEC)))]
    pub budget: &'a [Item],
    /// What happens if a fault would exceed a budget: `withhold` skips the fault, and `safety-only`
    /// injects it but lets only invariants and `never` expectations fail the run.
    #[key(default = "withhold")]
    pub beyond: Spanned<'a, BeyondBudget>,
}

/// The keys of a `[[swarm.budget]]` entry.
#[derive(Keys)]
#[keys(table = "a fault budget")]
pub struct BudgetKeys<'a> {
    /// The hosts whose faults count toward the budget. Default: every fault counts, whatever its
    /// target.
    #[key(kind = Hosts)]
    pub hosts: Option<&'a Item>,
    /// The maximum number of these hosts that faults may affect at once. Without `hosts`, the
    /// maximum number of faults that may be active at once. Default: no limit.
    #[key(range = 1..=1_000_000)]
    pub at_once: Option<u64>,
    /// The maximum time for which a fault may last. Default: no limit.
    #[key(kind = Interval)]
    pub lasts: Option<SimDuration>,
}

/// The treatment of a fault that would exceed a budget.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BeyondBudget {
    /// The fault is skipped.
    Withhold,
    /// The fault is injected, and only invariants and `never` expectations can fail the run.
    SafetyOnly,
}

keyword_enum! { BeyondBudget { "withhold" => Withhold, "safety-only" => SafetyOnly } }
