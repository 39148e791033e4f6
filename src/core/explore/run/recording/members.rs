//! Counts the hosts on which a condition holds, for probes and expectations.

use winstorm_scenario::{AffectedHosts, Confirmation, PerHostCondition, View};
use winstorm_sim::{HostEvent, HostId};

/// The current values of a condition that is evaluated per host.
#[derive(Clone, Default)]
pub(crate) struct Members {
    /// The index of the first host to which the condition applies.
    first: usize,
    /// The value on each host from `first` on, or `None` if the condition does not apply to it.
    values: Vec<Option<Member>>,
    /// The number of hosts that are [`Member::Good`].
    good: usize,
    /// The number of hosts that are [`Member::Unconfirmed`].
    unconfirmed: usize,
}

/// The value of a condition on one host.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Member {
    Bad,
    /// The predicate holds, but its [`Confirmation`] is lacking.
    Unconfirmed,
    Good,
}

impl Members {
    pub(crate) fn new(each: &PerHostCondition, view: &View<'_>) -> Members {
        let indices = || each.hosts.iter().map(|host| host.index());
        let first = indices().min().unwrap_or(0);
        let values = vec![None; indices().max().map_or(0, |last| last + 1 - first)];
        let mut members = Members { first, values, good: 0, unconfirmed: 0 };
        for &host in &each.hosts {
            members.values[host.index() - first] = Some(Member::Bad);
            members.update(host, each, view);
        }
        members
    }

    /// Evaluates the condition again for the hosts that `event` may affect. Returns `false` if the
    /// condition applies to none of them.
    pub(crate) fn on_event(
        &mut self,
        event: &HostEvent<'_>,
        each: &PerHostCondition,
        view: &View<'_>,
    ) -> bool {
        let mut is_affected = self.update(event.host, each, view);
        let Some(Confirmation { servers, affected, .. }) = &each.confirmation else {
            return is_affected;
        };
        if servers.binary_search(&event.host).is_ok() {
            let hosts = match affected(&event.kind, self.unconfirmed > 0, view) {
                AffectedHosts::Only(hosts) => hosts,
                AffectedHosts::All => &each.hosts,
            };
            for &host in hosts {
                if self.value_of(host).is_some_and(|value| value != Member::Bad) {
                    is_affected |= self.update(host, each, view);
                }
            }
        }
        is_affected
    }

    fn value_of(&self, host: HostId) -> Option<Member> {
        *self.values.get(host.index().checked_sub(self.first)?)?
    }

    /// Evaluates the condition again for `host`. Returns `false` if it does not apply to the host.
    fn update(&mut self, host: HostId, each: &PerHostCondition, view: &View<'_>) -> bool {
        let Some(old) = self.value_of(host) else { return false };
        let new = if !(each.holds)(host, view) {
            Member::Bad
        } else if each.confirmation.as_ref().is_some_and(|by| !(by.is_confirmed)(host, view)) {
            Member::Unconfirmed
        } else {
            Member::Good
        };
        self.values[host.index() - self.first] = Some(new);
        for (count, counted) in
            [(&mut self.good, Member::Good), (&mut self.unconfirmed, Member::Unconfirmed)]
        {
            *count = *count + usize::from(new == counted) - usize::from(old == counted);
        }
        true
    }

    /// Returns the number of hosts for which the condition holds.
    pub(crate) fn good(&self) -> usize {
        self.good
    }

    pub(crate) fn are_enough(&self, each: &PerHostCondition) -> bool {
        each.at_least.is_reached(self.good as u64, each.hosts.len() as u64)
    }
}
