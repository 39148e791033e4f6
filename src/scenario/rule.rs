//! Rules that a scenario asks for by name (`rules_hold`): what a protocol promises whatever the faults. They
//! cost a look at every record or lease, so nobody judges them unless asked.

use super::plan::Plan;
use super::types::HostRef;
use winstorm_base::SimTime;
use winstorm_sim::{Happening, HostId, World};

/// Rules that one referee judges.
pub struct RuleBook {
    /// The short name of each, and what it says.
    pub rules: &'static [NamedRule],
    /// Whether a plan has anything that they are about.
    pub apply_to: fn(&Plan) -> bool,
    /// A referee that has seen nothing yet.
    pub referee: fn() -> Box<dyn Referee>,
}

/// A rule.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NamedRule {
    /// What scenarios and failures call it: `lease-kept`.
    pub name: &'static str,
    /// What it says, as a clause.
    pub says: &'static str,
}

/// Holds what happens against some rules. It states symptoms, and knows nothing of what causes them.
pub trait Referee {
    /// Something happened to a host.
    fn happened(&mut self, happening: &Happening<'_>, run: &mut Refereed<'_>);

    /// Nothing more has happened before `now`.
    fn time_passed(&mut self, _now: SimTime, _run: &mut Refereed<'_>) {}
}

/// The run as a referee has it.
pub struct Refereed<'a> {
    /// The plan.
    pub plan: &'a Plan,
    /// The world, as the whole event has left it.
    pub world: &'a World,
    /// Takes a breach: of which rule, when, and what was so.
    pub broken: &'a mut dyn FnMut(NamedRule, SimTime, String),
}

impl<'a> Refereed<'a> {
    /// What the scenario calls a host.
    pub fn name_of(&self, host: HostId) -> &'a str {
        self.plan.name_of(HostRef(host.0))
    }
}
