//! Records that are missing because a server followed a documented rule.
//!
//! An expectation that fails for such a reason has found no bug, and says so.

use crate::wins::{Core, NameKind, Observation, RecordState, RequestKind};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::Excuse;
use winstorm_wire::{NetbiosName, ScopeId};

/// The periods in which rules kept live hosts out of the records of names.
#[derive(Clone, Default)]
pub(super) struct RuleEffects {
    /// The latest effect on each name.
    latest: SortedMap<NetbiosName, RuleEffect>,
}

#[derive(Clone)]
struct RuleEffect {
    harm: Harm,
    from: SimTime,
    until: Option<SimTime>,
}

#[derive(Clone)]
enum Harm {
    /// The server with this index released an expired special group as a whole, although it had
    /// these members of other owners.
    MembersDropped { server: usize, members: Vec<Ipv4Addr> },
    /// A registration was refused because the record changed during the challenge.
    RegistrationRefused,
}

impl RuleEffects {
    /// Records an observation of the server with the index `server`. `core` returns its state after
    /// the event, unless it has stopped.
    #[inline]
    pub(super) fn record<'a>(
        &mut self,
        server: usize,
        seen: &Observation,
        core: impl FnOnce() -> Option<&'a Core>,
        now: SimTime,
    ) {
        match *seen {
            Observation::State {
                name,
                kind: NameKind::InternetGroup,
                after: Some(RecordState::Released),
                ..
            } => {
                let members = core().map_or(Vec::new(), |core| foreign_members(core, &name));
                if !members.is_empty() {
                    self.begin(name, Harm::MembersDropped { server, members }, now);
                }
            }
            Observation::ChangedDuringChallenge { name } => {
                self.begin(name, Harm::RegistrationRefused, now);
            }
            Observation::Answered {
                request: RequestKind::Registration | RequestKind::Refresh,
                name,
                positive: true,
            } => {
                if let Some(effect) = self.latest.get_mut(&name)
                    && matches!(effect.harm, Harm::RegistrationRefused)
                {
                    effect.until.get_or_insert(now);
                }
            }
            _ => {}
        }
    }

    /// Records that the record of `name` on the server with the index `server` may have changed.
    #[inline]
    pub(super) fn on_record<'a>(
        &mut self,
        server: usize,
        name: &NetbiosName,
        core: impl FnOnce() -> Option<&'a Core>,
        now: SimTime,
    ) {
        if let Some(RuleEffect { harm, until: until @ None, .. }) = self.latest.get_mut(name)
            && let Harm::MembersDropped { server: dropped_by, members } = harm
            && *dropped_by == server
            && let Some(record) = core().and_then(|core| core.names.get(name, &ScopeId::none()))
            && record.is_active()
            && members.iter().all(|&member| record.has_address(member))
        {
            *until = Some(now);
        }
    }

    /// Returns the rule that kept a host out of the record of `name` at the time `at`, if one did.
    pub(super) fn excuse(&self, name: &NetbiosName, at: SimTime) -> Option<Excuse> {
        let RuleEffect { harm, from, until } = self.latest.get(name)?;
        if at < *from || until.is_some_and(|until| until <= at) {
            return None;
        }
        Some(Excuse::Rule(match harm {
            Harm::MembersDropped { .. } => "scavenge/special-group",
            Harm::RegistrationRefused => "challenge/frozen-record",
        }))
    }

    fn begin(&mut self, name: NetbiosName, harm: Harm, now: SimTime) {
        let ongoing = self.latest.get(&name).filter(|effect| effect.until.is_none());
        let from = ongoing.map_or(now, |effect| effect.from);
        self.latest.insert(name, RuleEffect { harm, from, until: None });
    }
}

/// Returns the members of the group `name` that other servers own.
fn foreign_members(core: &Core, name: &NetbiosName) -> Vec<Ipv4Addr> {
    let Some(record) = core.names.get(name, &ScopeId::none()) else { return Vec::new() };
    let foreign = record.members.iter().filter(|member| member.owner != core.own);
    foreign.map(|member| member.address).collect()
}
