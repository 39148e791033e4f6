//! The impact of a change on lookups: which hosts cannot resolve which names, since when, and how
//! long lookups take.
//!
//! Lookups that began after the change are compared with those before it, for each host entry of
//! the scenario and each name. Lookups of a name whose owner was down are inconclusive and are
//! excluded.

use super::cause::BlamedSetting;
use super::definition::metrics;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, sort_by_key, unique_in_order};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::CallerKind;

metrics! {
    CUT_OFF = latest "impact.cut_off", "Hosts that lose a name", "hosts", Less, has_impact,
        "The number of hosts that, by the end of the run, cannot resolve a name or resolve it to \
         a different address, unless they had the same problem before the change.";
    SLOWED = latest "impact.slowed", "Hosts slowed or interrupted", "hosts", Less, has_impact,
        "The number of hosts, other than those in `impact.cut_off`, whose lookups of a name took \
         at least 1 s longer than before the change or failed temporarily.";
}

/// The impact of a change in one run, or in several runs with the same settings.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Impact {
    /// When the change began, in nanoseconds since the start.
    pub since_ns: u64,
    /// Limitations that readers of the result need to know about.
    pub caveats: Vec<String>,
    /// Whether the lookups come from a workload that is marked as `estimated`.
    pub is_estimated: bool,
    /// The input that was not read or not checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread: Vec<Unread>,
    /// Whether the scenario has guesses whose alternatives were not simulated.
    pub has_unweighed_guesses: bool,
    /// The state of the network before the change.
    pub health: Health,
    /// The number of lookups evaluated since the change, excluding inconclusive ones.
    pub lookups: u64,
    /// Whether this is the worst case of several runs. The host counts are then upper bounds for
    /// any one run, and the hosts that are named may have been affected in different runs.
    #[serde(skip)]
    pub is_combined: bool,
    /// The number of hosts that can no longer resolve some name correctly.
    pub cut_off: u64,
    /// The number of hosts that are only slowed down or temporarily interrupted.
    pub slowed: u64,
    /// The lookups that the change affected or whose results are inconclusive. There is one item
    /// for each combination of name and host entry in the scenario.
    pub needs: Vec<NameNeed>,
    /// The outcome for each host and each name that it looked up, by the host's name in the
    /// scenario. Only the result of a single run has them, and they are not saved.
    #[serde(skip)]
    pub pairs: SortedMap<(String, NetbiosName), PairOutcome>,
}

/// Input that was not read or not checked, and that could change the result.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Unread {
    /// A statement of what was not read or not checked.
    pub what: String,
    /// The action that would close the gap.
    pub remedy: String,
}

/// The state of a network before the change.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Health {
    /// The number of running hosts that had no address when they last took part in a lookup.
    pub hosts_without_address: u64,
    /// The number of pairs of a host and an existing name that the host looked up.
    pub pairs: u64,
    /// The number of those pairs whose last lookup found no address.
    pub failing_pairs: u64,
}

impl Health {
    /// Returns `true` unless a host has no address or at least a quarter of the pairs fail.
    pub fn is_good(&self) -> bool {
        self.hosts_without_address == 0 && self.failing_pairs < self.pairs.div_ceil(4).max(1)
    }
}

/// The kind of evidence for a row of the impact table, from the strongest to the weakest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Evidence {
    /// The lookup was observed in the given source.
    Observed(String),
    /// The lookup and its outcome follow from the scenario's configuration.
    #[default]
    Configuration,
    /// The lookup comes from an estimated workload.
    Guessed,
}

/// An outcome that a lookup has if a guess is wrong.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Uncertainty {
    /// The other outcome: [`ImpactKind::NotFound`], [`ImpactKind::Elsewhere`] or
    /// [`ImpactKind::Unaffected`].
    pub other: ImpactKind,
    /// The alternative that gives the other outcome, as a phrase to follow "if".
    pub condition: String,
    /// The file or command that would settle the guess.
    pub settled_by: String,
}

/// The results of one host's last lookups of one name before and after the change. If several kinds
/// of program look up the name, they are those of the kind that is affected most.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct PairOutcome {
    /// The addresses that the last successful lookup before the change returned, if any.
    pub before: Vec<Ipv4Addr>,
    /// The addresses that the last lookup after the change returned, or `None` if there was no
    /// such lookup.
    pub after: Option<Vec<Ipv4Addr>>,
    /// The worst effect of the change, if it had one.
    pub harm: Option<ImpactKind>,
    /// The outcomes under the alternatives that change the outcome. Empty if the pair is certain.
    pub uncertain: Vec<Uncertainty>,
    /// The value of [`NameNeed::is_judged`] for the host's entry.
    pub is_judged: bool,
    /// The results of each kind of program, starting with the one that is affected most.
    pub programs: Vec<ProgramOutcome>,
    /// The length of the effect, if the name was lost, interrupted or slower.
    pub effect: Option<PairEffect>,
}

/// How long a change affected one host's lookups of one name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PairEffect {
    /// The index in [`Impact::needs`] of the host's entry and the name.
    pub need: usize,
    /// The effect. Unlike in [`PairOutcome::harm`], a failed last lookup counts as an interruption if
    /// the host then did not ask for longer than it had been failing, and the name has been resolved
    /// since the last failure of any host of its entry.
    pub harm: ImpactKind,
    /// The time, in nanoseconds, during which consecutive lookups failed. For a lost name it extends
    /// to the end of the run. For [`ImpactKind::Slower`], it is the duration of the slowest lookup.
    pub duration_ns: u64,
}

/// The part of a [`PairOutcome`] that concerns one kind of program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProgramOutcome {
    /// The kind of program.
    pub program: CallerKind,
    /// See [`PairOutcome::before`].
    pub before: Vec<Ipv4Addr>,
    /// See [`PairOutcome::after`].
    pub after: Option<Vec<Ipv4Addr>>,
    /// See [`PairOutcome::harm`].
    pub harm: Option<ImpactKind>,
}

impl PairOutcome {
    /// Returns the state at the end of the run, in which a slow or interrupted lookup counts as
    /// [`ImpactKind::Unaffected`]. Returns `None` if there was no lookup after the change.
    pub fn final_state(&self) -> Option<ImpactKind> {
        self.after.as_ref().map(|_| match self.harm {
            Some(
                harm @ (ImpactKind::NotFound | ImpactKind::Elsewhere | ImpactKind::FailedBefore),
            ) => harm,
            _ if self.before.is_empty() && self.after == Some(Vec::new()) => {
                ImpactKind::FailedBefore
            }
            _ => ImpactKind::Unaffected,
        })
    }
}

/// The lookup results for one name, requested by the hosts of one scenario entry. If several kinds of
/// program look up the name, the periods describe the kind that is affected most.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct NameNeed {
    /// The host entry, such as `client-{1..40}`.
    pub who: String,
    /// The number of hosts in the entry.
    pub of: u64,
    /// The name that the hosts look up.
    pub name: String,
    /// Whether the name is a domain name, on which logons depend.
    pub is_of_domain: bool,
    /// The lookups before the change.
    pub before: LookupPeriod,
    /// The lookups since the change.
    pub after: LookupPeriod,
    /// Whether there is enough evidence to determine how the change affected this name.
    ///
    /// Two things must hold. Since the last change, a lookup was answered by something other than a
    /// cache. At the time of the last lookup, the name's owner was up.
    pub is_judged: bool,
    /// The worst effect of the change on any of the hosts, if there was one.
    pub worst: Option<AdverseEffect>,
    /// The evidence that the hosts look up the name.
    pub evidence: Evidence,
    /// The other outcomes that some of the hosts have if a guess is wrong, the worst first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub uncertain: Vec<Uncertainty>,
}

/// Lookup statistics for one period of time.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct LookupPeriod {
    /// The number of lookups.
    pub asked: u64,
    /// The number of lookups that did not lead to the right host.
    pub missed: u64,
    /// Whether the representative lookup before the change returned an address that the name's
    /// owner does not have.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_misdirected: bool,
    /// The duration of a representative uncached lookup in nanoseconds, or `None` if there was no
    /// uncached lookup. For the period before the change, this is the latest such lookup. For the
    /// period after the change, it is the slowest.
    pub took_ns: Option<u64>,
    /// A description of how the representative lookup was answered, or why it failed. This is the
    /// lookup whose duration is `took_ns`.
    pub way: String,
}

/// A harmful effect of a change on the lookups of one name. The affected hosts all belong to the
/// same scenario entry.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AdverseEffect {
    /// The kind of effect.
    pub harm: ImpactKind,
    /// The number of affected hosts.
    pub hosts: u64,
    /// The names of the affected hosts, if there are only a few.
    pub named: Vec<String>,
    /// The time of the first occurrence, in nanoseconds since the start of the run.
    pub first_ns: u64,
    /// The time of the last occurrence, in nanoseconds since the start of the run.
    pub last_ns: u64,
    /// A description of how the name was resolved, or why it was not.
    pub way: String,
    /// The cause of the last affected lookup, if it was investigated and found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<ImpactCause>,
}

/// The parts of a [`Cause`](super::Cause) that are stored with the results of a sweep.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ImpactCause {
    /// The identifier of the reason.
    pub code: String,
    /// The name of the host at which the lookup stopped.
    pub host: String,
    /// The cause in one or two sentences.
    pub summary: String,
    /// The settings that are to blame.
    pub settings: Vec<BlamedSetting>,
}

/// The possible effects of a change on a name, most urgent first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ImpactKind {
    /// The name is not found any more.
    NotFound,
    /// The name resolves to a different address.
    Elsewhere,
    /// The name was missing or misdirected for a while, but has recovered.
    Interrupted,
    /// Resolving the name takes longer.
    Slower,
    /// The name was never found before the change either.
    FailedBefore,
    /// The result is inconclusive. See [`NameNeed::is_judged`].
    NotAsked,
    /// The name resolves as before. Such a row is listed only if it is uncertain.
    Unaffected,
}

impl LookupPeriod {
    /// Returns `true` if the period had more than one lookup and all of them failed. A single
    /// failed lookup is not enough evidence, because the network may still have been starting up.
    pub fn always_failed(&self) -> bool {
        self.asked > 1 && self.missed == self.asked
    }
}

impl NameNeed {
    /// Returns the effect to report, or `None` if the name is known to be unaffected.
    pub fn harm(&self) -> Option<ImpactKind> {
        let worst = self.worst.as_ref().map(|worst| worst.harm);
        let uncertain = (!self.uncertain.is_empty()).then_some(ImpactKind::Unaffected);
        worst.or((!self.is_judged).then_some(ImpactKind::NotAsked)).or(uncertain)
    }

    /// Returns whether the worst lookup failed without a query to DNS.
    pub fn skips_dns(&self) -> bool {
        let skipped = winstorm_wire::name_calls::LookupOutcome::DnsNotAsked.description();
        self.worst.as_ref().is_some_and(|worst| worst.way == skipped)
    }

    /// Returns the investigated cause of the worst effect, if there is one.
    pub fn cause(&self) -> Option<&ImpactCause> {
        self.worst.as_ref()?.cause.as_ref()
    }

    /// Returns the number of hosts that suffered the worst effect ([`NameNeed::harm`]), or the
    /// total number of hosts if there was no harmful effect.
    pub fn hosts(&self) -> u64 {
        self.worst.as_ref().map_or(self.of, |worst| worst.hosts)
    }

    /// Adds to [`NameNeed::uncertain`], keeping it sorted and free of duplicates.
    pub fn add_uncertainties(&mut self, more: impl IntoIterator<Item = Uncertainty>) {
        self.uncertain =
            SortedSet::from_iter(self.uncertain.drain(..).chain(more)).into_iter().collect();
    }

    fn add(&mut self, other: &NameNeed) {
        for (own, other) in [(&mut self.before, &other.before), (&mut self.after, &other.after)] {
            own.asked = own.asked.saturating_add(other.asked);
            own.missed = own.missed.saturating_add(other.missed);
            if other.took_ns > own.took_ns {
                (own.took_ns, own.way) = (other.took_ns, other.way.clone());
                own.is_misdirected = other.is_misdirected;
            }
        }
        self.is_judged |= other.is_judged && other.worst.is_none();
        self.add_uncertainties(other.uncertain.iter().cloned());
        let both = || self.worst.iter().chain(&other.worst);
        let worst = both().min_by_key(|effect| (effect.harm, Reverse(effect.hosts)));
        let Some(mut worst) = worst.cloned() else { return };
        for same in both().filter(|effect| effect.harm == worst.harm) {
            worst.first_ns = worst.first_ns.min(same.first_ns);
            worst.last_ns = worst.last_ns.max(same.last_ns);
            if worst.cause.is_none() && same.way == worst.way {
                worst.cause.clone_from(&same.cause);
            }
        }
        self.worst = Some(worst);
    }
}

impl Impact {
    /// Returns a copy without [`Impact::pairs`], which is large and which reports do not need.
    pub(super) fn without_pairs(&self) -> Impact {
        Impact {
            caveats: self.caveats.clone(),
            unread: self.unread.clone(),
            needs: self.needs.clone(),
            pairs: SortedMap::new(),
            ..*self
        }
    }

    /// Combines several runs with the same settings into their worst case. Returns `None` if there
    /// are no runs.
    pub fn worst_of<'a>(runs: impl Iterator<Item = &'a Impact> + Clone) -> Option<Impact> {
        let Impact { since_ns, caveats, .. } = runs.clone().next()?;
        let mut all = Impact { since_ns: *since_ns, caveats: caveats.clone(), ..Impact::default() };
        let mut needs: SortedMap<(&str, &str), (usize, NameNeed)> = SortedMap::new();
        for run in runs.clone() {
            all.is_estimated |= run.is_estimated;
            all.unread = unique_in_order(all.unread.iter().chain(&run.unread).cloned());
            let badness = |health: &Health| {
                (!health.is_good(), health.hosts_without_address, health.failing_pairs)
            };
            all.health = std::cmp::max_by_key(all.health, run.health, badness);
            all.lookups = all.lookups.saturating_add(run.lookups);
            (all.cut_off, all.slowed) = (all.cut_off.max(run.cut_off), all.slowed.max(run.slowed));
            for need in &run.needs {
                let known =
                    needs.entry((&need.who, &need.name)).and_modify(|(_, known)| known.add(need));
                known.or_insert_with(|| (0, need.clone())).0 += 1;
            }
        }
        all.has_unweighed_guesses = runs.clone().all(|run| run.has_unweighed_guesses);
        // A pair that a run does not list was unaffected in that run.
        let count = runs.count();
        all.is_combined = count > 1;
        let open = needs.into_values().filter(|(listed, need)| {
            need.worst.is_some() || !need.uncertain.is_empty() || *listed == count
        });
        all.needs = open.map(|(_, need)| need).collect();
        // Keep the total consistent with the rows, because each run may have affected different
        // entries.
        let mut entries: SortedMap<&str, u64> = SortedMap::new();
        for need in all.lost() {
            let most = entries.entry(&need.who).or_default();
            *most = need.hosts().max(*most);
        }
        all.cut_off = all.cut_off.max(entries.values().sum());
        Some(all)
    }

    /// Returns the affected lookups, grouped by name, effect and cause, with the most urgent group
    /// first.
    ///
    /// Groups are ordered by effect, except that uncertain groups follow the lost names. Among groups
    /// with the same effect, domain names come first, then the groups with the most hosts, then
    /// those with the most missed lookups.
    pub fn findings(&self) -> Vec<(ImpactKind, Vec<&NameNeed>)> {
        let mut alike: SortedMap<_, Vec<&NameNeed>> = SortedMap::new();
        for (harm, need) in self.needs.iter().filter_map(|need| Some((need.harm()?, need))) {
            let way = need.worst.as_ref().map(|worst| &worst.way);
            let cause = need.cause().map(|cause| &cause.code);
            let key = (harm, &need.name, way, cause, &need.evidence, &need.uncertain);
            alike.entry(key).or_default().push(need);
        }

        let mut all = Vec::from_iter(alike.into_iter().map(|((harm, ..), needs)| (harm, needs)));
        for (_, needs) in &mut all {
            sort_by_key(needs, |need| (Reverse(need.hosts()), &need.who));
        }
        sort_by_key(&mut all, |(harm, needs)| {
            let sum = |of: fn(&NameNeed) -> u64| {
                Reverse(needs.iter().map(|need| u128::from(of(need))).sum::<u128>())
            };
            let is_urgent = *harm <= ImpactKind::Elsewhere || !needs[0].uncertain.is_empty();
            (
                !is_urgent,
                *harm,
                !needs[0].is_of_domain,
                sum(NameNeed::hosts),
                sum(|need| need.after.missed),
            )
        });
        all
    }

    /// Returns the number of names from which at least one host is cut off.
    pub fn names_lost(&self) -> usize {
        SortedSet::from_iter(self.lost().map(|need| &need.name)).len()
    }

    /// Returns the number of names whose outcome for at least one host depends on a guess.
    pub fn names_uncertain(&self) -> usize {
        let uncertain = self.needs.iter().filter(|need| !need.uncertain.is_empty());
        SortedSet::from_iter(uncertain.map(|need| &need.name)).len()
    }

    /// Returns `true` if the result is complete: the network was healthy before the change, and
    /// nothing is uncertain, unread, untested or based on guessed lookups.
    pub fn is_conclusive(&self) -> bool {
        let is_open = |need: &NameNeed| {
            !need.uncertain.is_empty() || need.harm() == Some(ImpactKind::NotAsked)
        };
        self.lookups > 0
            && self.health.is_good()
            && self.unread.is_empty()
            && !(self.is_estimated || self.has_unweighed_guesses || self.needs.iter().any(is_open))
    }

    fn lost(&self) -> impl Iterator<Item = &NameNeed> {
        let is_lost = |harm| harm <= ImpactKind::Elsewhere;
        self.needs.iter().filter(move |need| need.harm().is_some_and(is_lost))
    }
}
