//! The episodes in which lookups went wrong, and the faults that are charged with them.
//!
//! Consecutive lookups of one name by one client that go wrong in the same way form an *episode*.
//! An episode is charged to the [suspects](super::suspects) of its first lookup until the client
//! recovers, or until other faults that are directly involved take it over. An episode that began
//! without a suspect, such as a misconfiguration, is not charged to a fault, unless its client then
//! misses the announcement of a moved address.
//!
//! Counts are charged with each lookup, but the recovery from failures only when their episode
//! ends. The damage is therefore complete only after [`Episodes::end`]. A slow lookup is an episode
//! by itself, and is never stored as a current one.
//!
//! A client may never ask for a failed name again, so its lookups of other names serve as evidence,
//! in two independent ways. `other_name_resolved` bounds the [`Damage`] of an episode that is still
//! open at the end of the run. [`Repair`] bounds the [`LostName`] that the lanes show.

use super::damage::{Charges, Damage};
use super::suspects::{FaultView, Involvement, Rank, Suspects};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime, SortedMap};
use winstorm_scenario::metrics::LostName;
use winstorm_scenario::metrics::lookups::{Harm, Lookup, LookupResult};
use winstorm_scenario::{CompletedLookup, HostHistory, Occurrence, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// The identity of a lookup in the runs of one plan and seed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LookupId {
    pub(crate) started: SimTime,
    pub(crate) client: HostId,
    pub(crate) name: NetbiosName,
}

/// The indices of the fault occurrences that may be charged with each harmed lookup, as found by runs
/// without them. No fault is charged with a lookup that is not listed.
pub(crate) type ConfirmedCauses = SortedMap<LookupId, Vec<usize>>;

/// The current episodes of a run, and the damage of all episodes so far.
#[derive(Clone)]
pub(crate) struct Episodes {
    /// The current episodes, by name, of each client up to the last that has had one.
    current: Vec<SortedMap<NetbiosName, Episode>>,
    /// The names that are slow without any fault, so that no later fault is charged with them.
    /// They are kept out of `current`, because every correct answer visits its client's episodes.
    always_slow: BTreeSet<ClientName>,
    charges: Charges,
    suspects: Suspects,
    /// Set only in the replay that confirms the costs of the faults.
    pub(crate) confirmed: Option<Arc<ConfirmedCauses>>,
}

/// A name that a client looks up.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ClientName {
    client: u32,
    name: NetbiosName,
}

impl ClientName {
    fn of(completed: &CompletedLookup<'_>) -> ClientName {
        ClientName { client: completed.lookup.client, name: completed.name }
    }
}

#[derive(Clone)]
struct Episode {
    /// The harm of the latest lookup. Failures and wrong addresses continue each other.
    harm: Harm,
    /// The indices of the fault occurrences that are charged with the episode.
    causes: Vec<usize>,
    /// A fault that was charged with the first lookup. Others may have taken the episode over since.
    first_cause: Option<usize>,
    /// The start of the first lookup.
    first: SimTime,
    /// The end of the latest lookup.
    last: SimTime,
    /// The time at which the client first resolved another name after that lookup, if it has.
    other_name_resolved: Option<SimTime>,
    /// Whether the name has kept failing even after the client resolved another name. If so, the
    /// episode is specific to this name, and lookups of other names say nothing about its end.
    fails_independently: bool,
    repair: Repair,
}

/// The evidence on whether an episode was repaired by the end of its causes.
#[derive(Copy, Clone)]
enum Repair {
    Unknown,
    /// The causes had ended, and the client got a correct answer for another name at this time.
    Presumed(SimTime),
    /// The name failed again after a repair had been presumed.
    Disproved,
}

impl Episode {
    /// Begins an episode that is not yet charged to any fault.
    fn new(lookup: &Lookup, harm: Harm) -> Episode {
        Episode {
            harm,
            causes: Vec::new(),
            first_cause: None,
            first: lookup.started,
            last: lookup.ended,
            other_name_resolved: None,
            fails_independently: false,
            repair: Repair::Unknown,
        }
    }

    fn is_continued_by(&self, harm: Harm) -> bool {
        self.harm == harm || (self.harm.is_failure() && harm.is_failure())
    }

    /// Adds a further harmed lookup, which refutes any sign that the episode had ended.
    fn continue_with(&mut self, lookup: &Lookup, harm: Harm) {
        assert!(self.harm != Harm::Slow, "a slow lookup was stored as a current episode");
        self.harm = harm;
        self.last = lookup.ended;
        self.fails_independently |= self.other_name_resolved.take().is_some();
        if let Repair::Presumed(_) = self.repair {
            self.repair = Repair::Disproved;
        }
    }

    /// Returns the period in which `client` lacked `name`, unless the episode has no failures. `ended`
    /// is the time at which the episode ended, if it has.
    fn into_loss(self, client: u32, name: NetbiosName, ended: Option<SimTime>) -> Option<LostName> {
        if !self.harm.is_failure() {
            return None;
        }
        // A client may ask for the name again only long after the repair, so the earlier sign wins.
        let until = match self.repair {
            Repair::Presumed(at) => Some(at),
            Repair::Unknown | Repair::Disproved => ended,
        };
        // Reusing the list saves an allocation for every episode, also in runs that record no lanes.
        let mut faults = self.causes;
        if let Some(first) = self.first_cause.filter(|first| !faults.contains(first)) {
            faults.insert(0, first);
        }
        Some(LostName {
            client: HostId(client),
            name,
            harm: self.harm,
            faults,
            from: self.first,
            until,
        })
    }
}

impl Episodes {
    pub(crate) fn new(plan: Arc<Plan>) -> Episodes {
        Episodes {
            current: Vec::new(),
            always_slow: BTreeSet::new(),
            charges: Charges::default(),
            suspects: Suspects::new(plan),
            confirmed: None,
        }
    }

    /// Adapts to a change among the `occurrences` that have not begun.
    pub(crate) fn reschedule(&mut self, plan: &Arc<Plan>, occurrences: &[Occurrence]) {
        self.charges.damage.resize(occurrences.len(), Damage::default());
        for (damage, occurrence) in self.charges.damage.iter_mut().zip(occurrences) {
            damage.fault = occurrence.fault.index();
        }
        self.suspects.reschedule(plan, occurrences);
    }

    /// Returns the damage of the fault occurrence `index`.
    pub(crate) fn damage(&self, index: usize) -> &Damage {
        &self.charges.damage[index]
    }

    /// Returns the number of pairs of a client and a name whose latest lookup has failed.
    pub(crate) fn failing_count(&self) -> usize {
        let all = self.current.iter().flat_map(SortedMap::values);
        all.filter(|episode| episode.harm.is_failure()).count()
    }

    /// Returns the periods of the episodes of failures that no lookup has ended.
    pub(crate) fn remaining_losses(&self, hosts: &HostHistory) -> Vec<LostName> {
        let mut losses = Vec::new();
        for (client, episodes) in (0..).zip(&self.current) {
            for (&name, episode) in episodes {
                let ended = (!hosts.is_up(HostId(client))).then_some(episode.last);
                losses.extend(episode.clone().into_loss(client, name, ended));
            }
        }
        losses
    }

    /// Records a completed lookup. If the lookup ends an episode of failures, returns the period in
    /// which the client lacked the name.
    #[inline]
    pub(crate) fn record(
        &mut self,
        completed: &CompletedLookup<'_>,
        faults: FaultView<'_>,
    ) -> Option<LostName> {
        let lookup = &completed.lookup;
        // An answer that the client already had says nothing about the network.
        let is_local = matches!(completed.method, LookupOutcome::Cache | LookupOutcome::Own);
        let has_episodes =
            self.current.get(lookup.client as usize).is_some_and(|episodes| !episodes.is_empty());
        // This is not a case of the match below, because a correct answer counts even if it is slow.
        if lookup.answer == LookupResult::Right && has_episodes {
            self.note_success(lookup, is_local, faults.occurrences);
        }
        let ended = match lookup.harm() {
            Some(Harm::ClientDown) => {
                // A missed lookup says nothing about the name, so it neither continues nor ends an episode.
                let causes = self.suspects.of_missed(lookup, faults);
                self.charges.count(&causes, Harm::ClientDown);
                None
            }
            // A name that is not found while its owner is down is not charged to any fault.
            Some(harm) if lookup.answer != LookupResult::RightlyAbsent => {
                self.record_harm(completed, harm, faults)
            }
            _ => {
                if lookup.answer == LookupResult::Right && !is_local {
                    self.suspects.answered(lookup);
                }
                if !is_local {
                    self.always_slow.remove(&ClientName::of(completed));
                }
                if has_episodes { self.end_episode(completed, is_local) } else { None }
            }
        };
        ended?.into_loss(lookup.client, completed.name, Some(lookup.ended))
    }

    /// Charges the episodes of failed lookups that are still open when the run ends at `end`.
    ///
    /// If the client has since resolved another name without retrying the failed one, the episode
    /// is assumed to have ended then. Otherwise it lasts until `end`, if the client is still up.
    pub(crate) fn end(&mut self, end: SimTime, hosts: &HostHistory) {
        for (client, episodes) in (0..).map(HostId).zip(&self.current) {
            for episode in episodes.values().filter(|episode| episode.harm.is_failure()) {
                let recovery = episode.other_name_resolved.filter(|_| !episode.fails_independently);
                let open_until = if hosts.is_up(client) { end } else { episode.last };
                let (last, until) =
                    recovery.map_or((open_until, open_until), |at| (episode.last, at));
                self.charges.extend(&episode.causes, last, until);
                self.charges.for_each_fault(&episode.causes, |damage| {
                    damage.not_recovered += u64::from(recovery.is_none());
                });
            }
        }
    }

    /// Returns the current episodes of the client of `lookup`.
    fn of_client(&mut self, lookup: &Lookup) -> &mut SortedMap<NetbiosName, Episode> {
        let client = lookup.client as usize;
        if self.current.len() <= client {
            self.current.resize_with(client + 1, SortedMap::new);
        }
        &mut self.current[client]
    }

    /// Notes a correct answer in the client's episodes.
    fn note_success(&mut self, lookup: &Lookup, is_local: bool, occurrences: &[Occurrence]) {
        let has_ended = |&index: &usize| {
            let fault = &occurrences[index];
            fault.repaired_at.or(fault.until).is_some_and(|until| until <= lookup.started)
        };
        for episode in self.of_client(lookup).values_mut() {
            episode.other_name_resolved.get_or_insert(lookup.ended);
            let may_be_repaired = matches!(episode.repair, Repair::Unknown)
                && !is_local
                && !episode.causes.is_empty()
                && episode.causes.iter().all(has_ended);
            if may_be_repaired {
                episode.repair = Repair::Presumed(lookup.ended);
            }
        }
    }

    /// Ends and returns the episode, if any, that the harmless lookup `completed` interrupts.
    fn end_episode(&mut self, completed: &CompletedLookup<'_>, is_local: bool) -> Option<Episode> {
        let CompletedLookup { lookup, name, .. } = completed;
        // A local answer ends failures, because the client has the name again. It does not show that
        // the servers have stopped giving out the address of an owner that is down.
        if is_local && !self.of_client(lookup).get(name)?.harm.is_failure() {
            return None;
        }
        let episode = self.of_client(lookup).remove(name)?;
        self.charge_recovery(&episode, lookup);
        Some(episode)
    }

    /// Charges the end of `episode`, if it consists of failures. `lookup` is the first that differs.
    fn charge_recovery(&mut self, episode: &Episode, lookup: &Lookup) {
        if episode.harm.is_failure() {
            // If the owner has gone down, the client's recovery can no longer be seen.
            let is_answered = lookup.answer == LookupResult::Right;
            let until = if is_answered { lookup.ended } else { episode.last };
            self.charges.extend(&episode.causes, episode.last, until);
        }
    }

    /// Begins or continues an episode. Returns the previous episode if that had another kind of harm.
    fn record_harm(
        &mut self,
        completed: &CompletedLookup<'_>,
        harm: Harm,
        faults: FaultView<'_>,
    ) -> Option<Episode> {
        let CompletedLookup { lookup, name, .. } = completed;
        assert!(harm != Harm::ClientDown, "missed lookups form no episodes");
        let client_name = ClientName::of(completed);
        if harm != Harm::Slow {
            self.always_slow.remove(&client_name);
        } else if self.always_slow.contains(&client_name) {
            // There is no episode to end: any other harm would have removed the name from the set.
            return None;
        }

        let mut episode = Episode::new(lookup, harm);
        let mut previous_causes = None;
        let mut pause = lookup.started..lookup.started;
        let mut ended = None;
        match self.of_client(lookup).remove(name) {
            Some(previous) if previous.is_continued_by(harm) => {
                episode = previous;
                pause.start = episode.last.min(lookup.started);
                episode.continue_with(lookup, harm);
                previous_causes = Some(std::mem::take(&mut episode.causes));
            }
            Some(previous) => {
                self.charge_recovery(&previous, lookup);
                ended = Some(previous);
            }
            None => {}
        }

        let causes = self.causes_of(completed, harm, previous_causes, &pause, faults);
        self.charges.count(&causes, harm);
        if harm != Harm::Slow {
            episode.first_cause = episode.first_cause.or(causes.first().copied());
            episode.causes = causes;
            self.of_client(lookup).insert(*name, episode);
            return ended;
        }

        // A slow lookup is a complete episode. If it ends failures, the wait has just been charged
        // to their causes.
        let ends_failures = ended.as_ref().is_some_and(|ended| ended.harm.is_failure());
        if !ends_failures {
            self.charges.extend(&causes, lookup.ended, lookup.ended);
        }
        if causes.is_empty() {
            self.always_slow.insert(client_name);
        }
        ended
    }

    /// Returns the fault occurrences that are charged with a lookup, and releases those that no longer
    /// are. `previous` has the causes of the episode that the lookup continues: `None` for a new
    /// episode, and an empty list for one that began without a suspect. `pause` is the time since that
    /// episode's latest lookup.
    fn causes_of(
        &mut self,
        completed: &CompletedLookup<'_>,
        harm: Harm,
        mut previous: Option<Vec<usize>>,
        pause: &Range<SimTime>,
        faults: FaultView<'_>,
    ) -> Vec<usize> {
        let lookup = &completed.lookup;

        // 1. A run without a fault is proof, so it limits what the later rules may infer.
        let mut candidates = None;
        if let Some(confirmed) = &self.confirmed {
            let id = LookupId {
                started: lookup.started,
                client: HostId(lookup.client),
                name: completed.name,
            };
            let confirmed = confirmed.get(&id).map_or(&[][..], Vec::as_slice);
            let mut causes = previous.unwrap_or_default();
            // From here on, the episode would go on without these faults too.
            for cleared in causes.extract_if(.., |index| !confirmed.contains(index)) {
                self.charges.release(cleared, harm, pause);
            }
            // An episode without causes counts as new, or rule 2 would acquit a confirmed fault.
            previous = (!causes.is_empty()).then_some(causes);
            candidates = Some(confirmed);
        }

        // 2. A fault is not charged with what was already wrong, however directly it is involved.
        let began_without_suspect = previous.as_ref().is_some_and(Vec::is_empty);
        // A planned move begins the episode, but a fault that hides its announcement prolongs it.
        let is_misled =
            || faults.world.net.was_misled_by_arp(ActorId(lookup.client), lookup.started);
        let has_faults = !self.charges.damage.is_empty();
        if !has_faults || began_without_suspect && !is_misled() {
            return Vec::new();
        }

        // 3. Harm can outlast its fault, so an episode keeps its causes. Only a fault that would
        // explain this lookup by itself takes it over.
        let (suspects, rank) = self.suspects.of(lookup, harm, candidates, faults);
        assert_eq!(rank.is_none(), suspects.is_empty(), "only suspects have a rank");
        let takes_over = rank.is_some_and(Rank::is_direct_and_active);
        match previous {
            Some(causes) if !takes_over => return causes,
            Some(causes) => self.charges.hand_over(&causes, &suspects, harm, pause),
            None => {}
        }

        // 4. The suspects are charged. Unless a run has confirmed them, the charge may be doubtful.
        if let Some(rank) = rank
            && candidates.is_none()
        {
            self.mark_inferred(&suspects, rank, lookup, faults);
        }
        suspects
    }

    /// Marks those `suspects` of `lookup` for which something else may be the true cause.
    fn mark_inferred(
        &mut self,
        suspects: &[usize],
        rank: Rank,
        lookup: &Lookup,
        faults: FaultView<'_>,
    ) {
        for &index in suspects {
            let fault = &faults.occurrences[index];
            let damage = &mut self.charges.damage[index];
            if damage.is_inferred {
                continue;
            }
            // A fault on the path may have let the packets of this lookup through.
            let has_rival = suspects.len() > 1 && fault.acts_on_network();
            damage.is_inferred = rank.involvement == Involvement::Indirect
                || has_rival
                || self.suspects.includes_step(lookup, fault.from, faults);
        }
    }
}
