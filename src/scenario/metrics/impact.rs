//! What a change has done to those who look names up: who cannot reach what, since when, and how long it
//! takes.
//!
//! Look-ups that began after the change are compared with those before it, for each entry of hosts and each
//! name. Those whose holder was down say nothing and are left out.

use super::definition::measures;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

measures! {
    CUT_OFF = latest "impact.cut_off", "hosts", Less, Change,
        "Hosts that in the end do not find a name, or are sent elsewhere, unless that was so before the change too.";
    SLOWED = latest "impact.slowed", "hosts", Less, Change,
        "Other hosts that have waited a second longer for a name than was usual before it, or missed it for a while.";
}

/// So much longer than before, in nanoseconds, is a wait that people notice.
pub const NOTICED_NS: u64 = 1_000_000_000;

/// The impact in one run, or in several of one setting.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Impact {
    /// When the change began, in nanoseconds since the start.
    pub since_ns: u64,
    /// What its readers must know.
    pub caveats: Vec<String>,
    /// Look-ups that were judged since, but for those that say nothing of the change.
    pub lookups: u64,
    /// Hosts that are cut off; of several runs the most in one. So are all figures of hosts.
    pub cut_off: u64,
    /// Hosts that are only slowed, or interrupted.
    pub slowed: u64,
    /// Whatever is not known to be well.
    pub needs: Vec<NameNeed>,
}

/// That the hosts of one entry want one name, and how they fared.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct NameNeed {
    /// The entry: `desk-{1..40}`.
    pub who: String,
    /// How many hosts it has.
    pub of: u64,
    /// The name.
    pub name: String,
    /// Whether it is a domain's, on which logons depend.
    pub is_of_domain: bool,
    /// Before the change.
    pub before: LookupSpell,
    /// Since.
    pub after: LookupSpell,
    /// Whether more than a cache has answered since the last change, and the holder was on when last asked
    /// for.
    pub is_judged: bool,
    /// The worst that has come of the change for any of the hosts.
    pub worst: Option<HarmDone>,
}

/// The look-ups of one stretch of time.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct LookupSpell {
    /// How many.
    pub asked: u64,
    /// How many of them did not lead to the right machine.
    pub missed: u64,
    /// In nanoseconds, of those that no cache answered: before the change the latest, after it the longest.
    pub took_ns: Option<u64>,
    /// How that one was answered, or why not.
    pub way: String,
}

/// Harm to some hosts of an entry.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HarmDone {
    /// Which.
    pub harm: ImpactKind,
    /// To how many.
    pub hosts: u64,
    /// Their names, if they are few.
    pub named: Vec<String>,
    /// When it was first seen, in nanoseconds since the start.
    pub first_ns: u64,
    /// When last.
    pub last_ns: u64,
    /// How the name was found then, or why not.
    pub way: String,
}

/// What can come of a change, the most urgent first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ImpactKind {
    /// The name is not found any more.
    NotFound,
    /// It leads to another address.
    Elsewhere,
    /// Either, but it has healed.
    Interrupted,
    /// It takes longer.
    Slower,
    /// It was never found before the change either.
    FailedBefore,
    /// Nothing is known: see [`NameNeed::is_judged`].
    NotAsked,
}

impl LookupSpell {
    /// Whether the name was always asked for in vain. Once proves nothing: the network may have been
    /// starting.
    pub fn is_in_vain(&self) -> bool {
        self.asked > 1 && self.missed == self.asked
    }
}

impl NameNeed {
    /// What is to be said of it.
    pub fn harm(&self) -> Option<ImpactKind> {
        self.worst
            .as_ref()
            .map(|worst| worst.harm)
            .or((!self.is_judged).then_some(ImpactKind::NotAsked))
    }

    /// How many hosts that is true of.
    pub fn hosts(&self) -> u64 {
        self.worst.as_ref().map_or(self.of, |worst| worst.hosts)
    }

    fn add(&mut self, other: &NameNeed) {
        for (own, other) in [(&mut self.before, &other.before), (&mut self.after, &other.after)] {
            own.asked = own.asked.saturating_add(other.asked);
            own.missed = own.missed.saturating_add(other.missed);
            if other.took_ns > own.took_ns {
                (own.took_ns, own.way) = (other.took_ns, other.way.clone());
            }
        }
        let both = || self.worst.iter().chain(&other.worst);
        self.worst =
            both().min_by_key(|it| (it.harm, Reverse(it.hosts))).cloned().map(|mut worst| {
                for same in both().filter(|it| it.harm == worst.harm) {
                    worst.first_ns = worst.first_ns.min(same.first_ns);
                    worst.last_ns = worst.last_ns.max(same.last_ns);
                }
                worst
            });
    }
}

impl Impact {
    /// The worst of several runs of one setting; `None` if there are none.
    pub fn of_all<'a>(runs: impl Iterator<Item = &'a Impact> + Clone) -> Option<Impact> {
        let Impact { since_ns, caveats, .. } = runs.clone().next()?;
        let mut all = Impact { since_ns: *since_ns, caveats: caveats.clone(), ..Impact::default() };
        let mut needs: BTreeMap<(&str, &str), (usize, NameNeed)> = BTreeMap::new();
        for run in runs.clone() {
            all.lookups = all.lookups.saturating_add(run.lookups);
            (all.cut_off, all.slowed) = (all.cut_off.max(run.cut_off), all.slowed.max(run.slowed));
            for need in &run.needs {
                let known =
                    needs.entry((&need.who, &need.name)).and_modify(|(_, known)| known.add(need));
                known.or_insert_with(|| (0, need.clone())).0 += 1;
            }
        }
        // A run that does not list a need has seen it met.
        let count = runs.count();
        let open =
            needs.into_values().filter(|(listed, need)| need.worst.is_some() || *listed == count);
        all.needs = open.map(|(_, need)| need).collect();
        // The headline must fit the rows: each run may have hit other entries.
        let mut entries: BTreeMap<&str, u64> = BTreeMap::new();
        for need in all.lost() {
            let most = entries.entry(&need.who).or_default();
            *most = need.hosts().max(*most);
        }
        all.cut_off = all.cut_off.max(entries.values().sum());
        Some(all)
    }

    /// The needs that have come to harm, those of one name, harm and cause together, in the order of urgency:
    /// by harm, then names of domains, then by hosts, then by look-ups that were missed.
    pub fn findings(&self) -> Vec<(ImpactKind, Vec<&NameNeed>)> {
        let mut alike: BTreeMap<_, Vec<&NameNeed>> = BTreeMap::new();
        for (harm, need) in self.needs.iter().filter_map(|need| Some((need.harm()?, need))) {
            alike
                .entry((harm, &need.name, need.worst.as_ref().map(|it| &it.way)))
                .or_default()
                .push(need);
        }
        let mut all = Vec::from_iter(alike.into_iter().map(|((harm, ..), needs)| (harm, needs)));
        all.iter_mut()
            .for_each(|(_, needs)| needs.sort_by_key(|need| (Reverse(need.hosts()), &need.who)));
        all.sort_by_key(|(harm, needs)| {
            let sum = |of: fn(&NameNeed) -> u64| {
                Reverse(needs.iter().map(|need| u128::from(of(need))).sum::<u128>())
            };
            (*harm, !needs[0].is_of_domain, sum(NameNeed::hosts), sum(|need| need.after.missed))
        });
        all
    }

    /// How many names somebody is cut off from.
    pub fn names_lost(&self) -> usize {
        BTreeSet::from_iter(self.lost().map(|need| &need.name)).len()
    }

    fn lost(&self) -> impl Iterator<Item = &NameNeed> {
        self.needs
            .iter()
            .filter(|need| need.harm().is_some_and(|harm| harm <= ImpactKind::Elsewhere))
    }
}
