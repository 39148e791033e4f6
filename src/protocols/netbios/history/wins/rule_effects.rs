//! Records that are missing because a server followed a documented rule.
//!
//! An expectation that fails for such a reason has found no bug, and says so.

use crate::machines::wins::{Core, NameKind, Observation, RecordState, RequestKind};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::Excuse;
use winstorm_wire::{NetbiosName, ScopeId};

/// The names out of whose records a rule is keeping live hosts.
#[derive(Clone, Default)]
pub(crate) struct RuleEffects {
    current: SortedMap<NetbiosName, Harm>,
}

#[derive(Clone)]
enum Harm {
    /// The server with this index released an expired special group as a whole, although it had
    /// these members of other owners, which have not returned. `is_released` holds until the group is
    /// active again.
    MembersDropped { server: usize, members: Vec<Ipv4Addr>, is_released: bool },
    /// A registration was refused because the record changed during the challenge.
    RegistrationRefused,
}

impl RuleEffects {
    /// Records an observation of the server with the index `server`. `core` returns its state after
    /// the event, unless it has stopped.
    #[inline]
    pub(crate) fn record<'a>(
        &mut self,
        server: usize,
        seen: &Observation,
        core: impl FnOnce() -> Option<&'a Core>,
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
                    self.current
                        .insert(name, Harm::MembersDropped { server, members, is_released: true });
                }
            }
            Observation::ChangedDuringChallenge { name } => {
                self.current.insert(name, Harm::RegistrationRefused);
            }
            Observation::Answered {
                request: RequestKind::Registration | RequestKind::Refresh,
                name,
                positive: true,
            }
            | Observation::BurstProcessed { name, accepted: true } => {
                if let Some(Harm::RegistrationRefused) = self.current.get(&name) {
                    self.current.remove(&name);
                }
            }
            _ => {}
        }
    }

    /// Records that the record of `name` on the server with the index `server` may have changed.
    #[inline]
    pub(crate) fn on_record<'a>(
        &mut self,
        server: usize,
        name: &NetbiosName,
        core: impl FnOnce() -> Option<&'a Core>,
    ) {
        if let Some(Harm::MembersDropped { server: dropped_by, members, is_released }) =
            self.current.get_mut(name)
            && *dropped_by == server
            && let Some(record) = core().and_then(|core| core.names.get(name, &ScopeId::none()))
            && record.is_active()
        {
            *is_released = false;
            members.retain(|&member| !record.has_address(member));
            if members.is_empty() {
                self.current.remove(name);
            }
        }
    }

    /// Returns the rule that keeps hosts out of the record of `name`, if one does. `missing` has their
    /// addresses, or is empty if the record is missing as a whole.
    pub(super) fn excuse(&self, name: &NetbiosName, missing: &[Ipv4Addr]) -> Option<Excuse> {
        match self.current.get(name)? {
            Harm::MembersDropped { members, is_released, .. } => {
                let is_dropped = |address| members.contains(address);
                let was_dropped = if *is_released {
                    missing.is_empty() || missing.iter().any(is_dropped)
                } else {
                    !missing.is_empty() && missing.iter().all(is_dropped)
                };
                was_dropped.then_some(Excuse::Rule("scavenge/special-group"))
            }
            Harm::RegistrationRefused => Some(Excuse::Rule("challenge/frozen-record")),
        }
    }
}

/// Returns the members of the group `name` that other servers own.
fn foreign_members(core: &Core, name: &NetbiosName) -> Vec<Ipv4Addr> {
    let Some(record) = core.names.get(name, &ScopeId::none()) else { return Vec::new() };
    let foreign = record.members.iter().filter(|member| member.owner != core.own);
    foreign.map(|member| member.address).collect()
}
