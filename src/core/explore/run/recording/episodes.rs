//! The episodes in which a client could not resolve a name.
//!
//! Consecutive lookups of one name by one client that fail, or get a wrong address, form an *episode*. A
//! client may never ask for a failed name again, so the episode ends when a protocol reports that a lookup
//! would succeed. Where none can tell, the client's lookups of other names serve as evidence of a [`Repair`].

use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::LostName;
use winstorm_scenario::metrics::lookups::{FailingPairs, Harm, Lookup, LookupResult};
use winstorm_scenario::metrics::losses::Recovery;
use winstorm_scenario::{CompletedLookup, HostHistory};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// The current episodes of a run.
#[derive(Clone, Default)]
pub(crate) struct Episodes {
    /// The current episodes, by name, of each client up to the last that has had one.
    current: Vec<SortedMap<NetbiosName, Episode>>,
    /// The time at which a fault last ended.
    pub(crate) last_repair: SimTime,
}

#[derive(Copy, Clone)]
struct Episode {
    /// The harm of the latest lookup.
    harm: Harm,
    /// The start of the first lookup.
    first: SimTime,
    /// The latest lookup.
    last: Lookup,
    repair: Repair,
    /// The first time after the latest lookup at which another one might have succeeded.
    in_doubt_since: Option<SimTime>,
}

/// The evidence on whether an episode has ended.
#[derive(Copy, Clone)]
enum Repair {
    Unknown,
    /// A fault had ended, and the client got a correct answer for another name at this time.
    Presumed(SimTime),
    /// The name failed again after a repair had been presumed.
    Disproved,
    /// A lookup would have succeeded from this time on.
    Regained(SimTime),
}

impl Episode {
    /// Returns the period in which the client lacked `name`. `ended` is the end of the episode, if it has
    /// one.
    fn loss(self, name: NetbiosName, ended: Option<SimTime>) -> LostName {
        // A client may ask for the name again only long after the repair, so the earlier sign wins.
        let until = match self.repair {
            Repair::Presumed(at) | Repair::Regained(at) => Some(at),
            Repair::Unknown | Repair::Disproved => ended,
        };
        LostName {
            client: HostId(self.last.client),
            name,
            harm: self.harm,
            from: self.first,
            until,
        }
    }
}

impl Episodes {
    /// Returns the pairs of a client and a name whose latest lookup has failed, and whose next one is not
    /// known to succeed.
    pub(crate) fn failing_pairs(&self) -> FailingPairs {
        let mut pairs = FailingPairs::default();
        for episode in self.current.iter().flat_map(SortedMap::values) {
            match (episode.repair, episode.in_doubt_since) {
                (Repair::Regained(_), _) => {}
                (_, Some(_)) => pairs.is_lower_bound = true,
                (_, None) => pairs.count += 1,
            }
        }
        pairs
    }

    /// Records the `recovery` of the lookup of `name` by `client`, which has not asked again.
    pub(crate) fn regain(&mut self, client: HostId, name: NetbiosName, recovery: Recovery) {
        let episodes = self.current.get_mut(client.index());
        let Some(episode) = episodes.and_then(|episodes| episodes.get_mut(&name)) else { return };
        let since = recovery.at().max(episode.last.ended);
        match (episode.repair, recovery) {
            (Repair::Regained(_), _) => {}
            (_, Recovery::Certain(_)) => episode.repair = Repair::Regained(since),
            (_, Recovery::Possible(_)) => {
                episode.in_doubt_since = episode.in_doubt_since.or(Some(since))
            }
        }
    }

    /// Returns the recovery of all names that `client` lacked, if each has one.
    pub(crate) fn recovery_of(&self, client: HostId) -> Option<Recovery> {
        let mut of_all = Recovery::Certain(SimTime::ZERO);
        for episode in self.current.get(client.index())?.values() {
            of_all = of_all.and(match (episode.in_doubt_since, episode.repair) {
                (Some(since), _) => Recovery::Possible(since),
                (None, Repair::Regained(since)) => Recovery::Certain(since),
                (None, _) => return None,
            });
        }
        Some(of_all)
    }

    /// Returns the periods of the episodes that no lookup has ended.
    pub(crate) fn remaining_losses(&self, hosts: &HostHistory) -> Vec<LostName> {
        let mut losses = Vec::new();
        for (&name, episode) in self.current.iter().flatten() {
            let is_down = !hosts.is_up(HostId(episode.last.client));
            losses.push(episode.loss(name, is_down.then_some(episode.last.ended)));
        }
        losses
    }

    /// Records a completed lookup. If the lookup ends an episode, returns the period in which the client
    /// lacked the name.
    #[inline]
    pub(crate) fn record(&mut self, completed: &CompletedLookup<'_>) -> Option<LostName> {
        let CompletedLookup { lookup, name, .. } = *completed;
        match lookup.harm() {
            // A missed lookup says nothing about the name, so it neither continues nor ends an episode.
            Some(Harm::ClientDown) => return None,
            Some(harm) if harm.is_failure() => return self.record_failure(lookup, name, harm),
            _ => {}
        }
        let episodes = self.current.get_mut(lookup.client as usize)?;
        // An answer that the client already had says nothing about the network.
        let is_local = matches!(completed.method, LookupOutcome::Cache | LookupOutcome::Own);
        if lookup.answer == LookupResult::Right && !is_local {
            for episode in episodes.values_mut() {
                if matches!(episode.repair, Repair::Unknown)
                    && (episode.last.started..=lookup.started).contains(&self.last_repair)
                {
                    episode.repair = Repair::Presumed(lookup.ended);
                }
            }
        }
        Some(episodes.remove(&name)?.loss(name, Some(lookup.ended)))
    }

    /// Begins or continues an episode. Returns the period of the previous one if the name had been regained.
    fn record_failure(
        &mut self,
        lookup: Lookup,
        name: NetbiosName,
        harm: Harm,
    ) -> Option<LostName> {
        let client = lookup.client as usize;
        if self.current.len() <= client {
            self.current.resize_with(client + 1, SortedMap::new);
        }
        let new = Episode {
            harm,
            first: lookup.started,
            last: lookup,
            repair: Repair::Unknown,
            in_doubt_since: None,
        };
        let episode = self.current[client].entry(name).or_insert(new);
        match episode.repair {
            Repair::Regained(at) if at <= lookup.started => {
                return Some(std::mem::replace(episode, new).loss(name, None));
            }
            Repair::Presumed(_) | Repair::Regained(_) => episode.repair = Repair::Disproved,
            Repair::Unknown | Repair::Disproved => {}
        }
        (episode.harm, episode.last) = (harm, lookup);
        episode.in_doubt_since = None;
        None
    }
}
