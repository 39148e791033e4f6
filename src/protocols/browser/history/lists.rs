//! Completeness and staleness of one electorate's lists. The master's and all backups' lists count,
//! because a client may ask any of them.
//!
//! The counts are updated incrementally, so the cost of a change does not depend on the length of
//! the lists. Servers are identified by their index among the plan's names.

use super::gauge::ShareGauge;
use super::sparse::SparseArray;
use crate::host::events::BrowserId;
use winstorm_base::{SimDuration, SimTime, SortedMap};

#[derive(Clone, Debug, Default)]
pub(crate) struct ListAudit {
    /// For each list, whether it contains each server.
    lists: SortedMap<BrowserId, SparseArray<bool>>,
    /// The lists that exist but are not served to clients. They are excluded from all counts.
    withheld: SortedMap<BrowserId, SparseArray<bool>>,
    servers: SparseArray<AuditedServer>,
    totals: Counts,
    pub completeness: ShareGauge,
    pub staleness: ShareGauge,
}

/// The counts from which completeness and staleness are computed.
#[derive(Clone, Debug, Default)]
struct Counts {
    /// The number of servers that should currently appear in each browse list.
    wanted: u64,
    /// The total number of entries in all lists.
    entries: u64,
    /// The total number of correct entries in all browse lists. An entry is correct if it names a
    /// server that should be listed.
    correct: u64,
    /// The number of entries for servers that are gone.
    stale: u64,
}

#[derive(Copy, Clone, Default, Debug)]
struct AuditedServer {
    /// Whether the audit is told about the server's announcements.
    is_tracked: bool,
    /// The number of lists that contain the server.
    copies: u32,
    /// The number of the server's adapters that are sending announcements, whether or not those
    /// announcements should reach the audited lists.
    anywhere: u16,
    /// The number of the server's adapters whose announcements should put the server into the
    /// audited browse lists.
    in_reach: u16,
}

impl AuditedServer {
    /// Returns this server's contribution to the totals of its `ListAudit`.
    fn counts(self) -> Counts {
        let copies = u64::from(self.copies);
        let is_wanted = self.in_reach > 0;
        Counts {
            wanted: u64::from(is_wanted),
            entries: copies,
            correct: if is_wanted { copies } else { 0 },
            stale: if self.anywhere == 0 { copies } else { 0 },
        }
    }
}

impl ListAudit {
    pub(super) fn new(run: SimDuration) -> ListAudit {
        ListAudit {
            completeness: ShareGauge::new(run),
            staleness: ShareGauge::new(run),
            ..ListAudit::default()
        }
    }

    /// Returns the number of entries that are missing, summed over all browse lists. If no browser
    /// keeps a list, each server that should be listed counts as one missing entry.
    pub(crate) fn missing(&self) -> u64 {
        self.whole() - self.totals.correct
    }

    /// Returns the number of correct entries that complete lists would have.
    fn whole(&self) -> u64 {
        self.totals.wanted * self.lists.len().max(1) as u64
    }

    /// Returns the index of a server that is missing from a browse list, together with a browser
    /// whose list lacks the server. The browser is `None` if no browser keeps a list.
    pub(crate) fn first_missing(&self) -> Option<(usize, Option<BrowserId>)> {
        let (server, _) = self.servers.iter().find(|&(server, _)| self.lacks(server, true))?;
        Some((server, self.browser_where(server, false)))
    }

    /// Returns `true` if a list lacks `server` although it should have it. If `needs_list`, having no
    /// list at all counts too.
    pub(super) fn lacks(&self, server: usize, needs_list: bool) -> bool {
        let state = self.servers.get(server);
        state.in_reach > 0 && (state.copies as usize) < self.lists.len().max(needs_list.into())
    }

    /// Returns `true` if some browser serves a list.
    pub(super) fn has_any(&self) -> bool {
        !self.lists.is_empty()
    }

    /// Returns `true` if `server` is running, and the lists should have it.
    pub(super) fn should_have(&self, server: usize) -> bool {
        self.servers.get(server).in_reach > 0
    }

    /// Returns `true` if `server` is gone but still listed.
    pub(super) fn is_stale(&self, server: usize) -> bool {
        self.servers.get(server).counts().stale > 0
    }

    /// Returns a browser whose list contains `server` if `is_in`, or else one whose list lacks it.
    pub(crate) fn browser_where(&self, server: usize, is_in: bool) -> Option<BrowserId> {
        self.lists.iter().find(|(_, list)| list.get(server) == is_in).map(|(id, _)| *id)
    }

    /// Prefetches the state of `server`. The audits of a large domain far exceed the processor's
    /// cache, and prefetching a batch of servers lets the misses overlap.
    #[inline]
    pub(super) fn prefetch(&self, server: usize) {
        self.servers.prefetch(server);
    }

    /// Notes that the announcements of `server` are reported to this audit from now on. Returns
    /// `false` if they already were.
    #[inline]
    pub(super) fn track(&mut self, server: usize) -> bool {
        !std::mem::replace(&mut self.servers.get_mut(server).is_tracked, true)
    }

    /// Returns the servers whose announcements are reported to this audit.
    pub(super) fn tracked(&self) -> impl Iterator<Item = usize> {
        self.servers.iter().filter(|(_, state)| state.is_tracked).map(|(server, _)| server)
    }

    /// Records that an adapter of `server` has started or stopped sending announcements, depending
    /// on `begins`. `in_reach` is whether those announcements should put the server in the audited
    /// lists.
    pub(super) fn announced(&mut self, server: usize, in_reach: bool, begins: bool) {
        let step = if begins { 1 } else { -1 };
        self.change(server, |state| {
            state.anywhere = state.anywhere.wrapping_add_signed(step);
            state.in_reach = state.in_reach.wrapping_add_signed(step * i16::from(in_reach));
        });
    }

    /// Returns `true` if browser `id` serves a list to clients.
    pub(crate) fn is_served_by(&self, id: BrowserId) -> bool {
        self.lists.contains_key(&id)
    }

    /// Starts counting a browser's list, which is empty unless it was withheld.
    pub(super) fn open(&mut self, id: BrowserId) {
        self.lists.entry(id).or_default();
        if let Some(list) = self.withheld.remove(&id) {
            self.listed(id, list.iter());
        }
    }

    /// Stops counting a browser's list, but keeps track of its entries.
    pub(super) fn withhold(&mut self, id: BrowserId) {
        let list = self.withheld.remove(&id).or_else(|| self.lists.get(&id).cloned());
        self.close(id);
        self.withheld.insert(id, list.unwrap_or_default());
    }

    /// Stops tracking the browse list of browser `id`.
    pub(super) fn close(&mut self, id: BrowserId) {
        self.withheld.remove(&id);
        let Some(list) = self.lists.get(&id).cloned() else { return };
        self.listed(id, list.iter().map(|(server, _)| (server, false)));
        self.lists.remove(&id);
    }

    /// Records changes to a browser's list. Each change is a server and a flag, which is `true` if
    /// the server was added and `false` if it was removed.
    ///
    /// Returns the servers for which [`ListAudit::lacks`] or [`ListAudit::is_stale`] may have changed.
    pub(super) fn listed(
        &mut self,
        id: BrowserId,
        changes: impl Iterator<Item = (usize, bool)>,
    ) -> Vec<usize> {
        let mut decisive = Vec::new();
        let lists = self.lists.len() as u32;
        if let Some(list) = self.withheld.get_mut(&id) {
            for (server, is_in) in changes {
                *list.get_mut(server) = is_in;
            }
            return decisive;
        }
        // A browser that is neither master nor backup has no audited list.
        let Some(mut list) = self.lists.remove(&id) else { return decisive };
        for (server, is_in) in changes {
            let was_in = std::mem::replace(list.get_mut(server), is_in);
            if is_in != was_in {
                self.change(server, |state| {
                    let other_copies = state.copies - u32::from(was_in);
                    state.copies = other_copies + u32::from(is_in);
                    // The other lists are all right about the server, so this one decides.
                    let right_copies = if state.anywhere == 0 { 0 } else { lists - 1 };
                    if other_copies == right_copies {
                        decisive.push(server);
                    }
                });
            }
        }
        self.lists.insert(id, list);
        decisive
    }

    /// Applies `change` to a server and updates the totals.
    fn change(&mut self, server: usize, change: impl FnOnce(&mut AuditedServer)) {
        let server = self.servers.get_mut(server);
        let before = server.counts();
        change(server);
        let after = server.counts();

        let totals = &mut self.totals;
        totals.wanted = totals.wanted + after.wanted - before.wanted;
        totals.entries = totals.entries + after.entries - before.entries;
        totals.correct = totals.correct + after.correct - before.correct;
        totals.stale = totals.stale + after.stale - before.stale;
    }

    /// Records how complete and how stale the browse lists are at time `at`.
    ///
    /// `has_members` says whether any host of the workgroup is running on the subnet. If none is,
    /// completeness is recorded as undefined.
    pub(super) fn sample(&mut self, at: SimTime, has_members: bool) {
        self.completeness.set(at, self.totals.correct, if has_members { self.whole() } else { 0 });
        self.staleness.set(at, self.totals.stale, self.totals.entries);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use winstorm_base::SortedSet;
    use winstorm_sim::HostId;

    proptest! {
        #[test]
        fn the_counts_match_a_full_scan_of_every_list(
            steps in prop::collection::vec((0..4u8, 0..3u32, 0..5usize, any::<bool>()), 0..60),
        ) {
            let mut audit = ListAudit::new(SimDuration::from_secs(1));
            let (mut lists, mut on) = (SortedMap::<u32, SortedSet<usize>>::new(), SortedSet::new());
            for (what, browser, server, yes) in steps {
                let id = (HostId(browser), 0);
                match what {
                    0 if yes => _ = (audit.open(id), lists.entry(browser).or_default()),
                    0 => _ = (audit.close(id), lists.remove(&browser)),
                    // Server 0 is out of reach.
                    1 => audit.announced(server, server > 0, !on.remove(&server) && on.insert(server)),
                    _ => {
                        audit.listed(id, [(server, yes)].into_iter());
                        if let Some(list) = lists.get_mut(&browser) {
                            if yes { list.insert(server) } else { list.remove(&server) };
                        }
                    }
                }
                let lacks = |list: &SortedSet<usize>| on.range(1..).filter(|s| !list.contains(s)).count();
                let missing = lists.values().map(lacks).reduce(|a, b| a + b);
                prop_assert_eq!(audit.missing() as usize, missing.unwrap_or(on.range(1..).count()));
                let stale = lists.values().flatten().filter(|server| !on.contains(server));
                prop_assert_eq!(audit.totals.stale as usize, stale.count());
            }
        }
    }
}
