//! Compares lookups before and after a change, to compute an [`Impact`].
//!
//! Lookups are tracked at three levels: by group of hosts and name ([`TrackedName`]), then by kind
//! of program ([`TrackedNeed`]), then by host ([`TrackedHost`]). A lookup that starts before the
//! change extends the baseline. A later one is compared with that baseline, and updates the harm
//! to its host. At the end, each name and each host is reported with its worst program.
//!
//! [`ImpactKind`] is ordered from the worst effect to the mildest, so `min` and ascending sorts
//! yield the worst.

use std::net::Ipv4Addr;
use winstorm_base::{HashIndex, SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::impact::ImpactKind::{
    Elsewhere, FailedBefore, Interrupted, NotAsked, NotFound, Slower, Unaffected,
};
use winstorm_scenario::metrics::impact::{
    AdverseEffect, Evidence, Health, Impact, ImpactKind, LookupPeriod, NameNeed, PairEffect,
    PairOutcome, ProgramOutcome,
};
use winstorm_scenario::metrics::lookups::{EVALUATED_RESULTS, Lookup, LookupResult, NOTICEABLE};
use winstorm_scenario::{
    CompletedLookup, GroupRef, NamesWanted, PerformsLookups, Plan, PropagationDelay, StepPlan,
    WorkloadPlan,
};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome};

/// The maximum number of affected hosts that an impact report lists by name. If more hosts are
/// affected, the report names only their scenario entry.
pub(crate) const NAMED_MAX: usize = 3;

/// The time for which cached answers can hide the effect of a change. This is the typical lifetime
/// of an entry in a server's cache plus its lifetime in a client's cache.
const CACHE_MASKING_TIME: SimDuration = SimDuration::from_mins(30);

/// Follows the lookups of each name by each group of hosts, before and after the change.
#[derive(Clone)]
pub(crate) struct ImpactHistory {
    /// The time at which the change begins.
    since: SimTime,
    /// The time by which the last step has taken effect on every host.
    settled: SimTime,
    needs: SortedMap<(GroupRef, NetbiosName), TrackedName>,
    /// The hosts that had no address when they last took part in a lookup before the change.
    without_address: SortedSet<HostId>,
}

/// The lookups of one name by one group of hosts.
#[derive(Clone, Default)]
struct TrackedName {
    /// The strongest evidence among the workloads that look up the name.
    evidence: Option<Evidence>,
    /// The lookups of each kind of program. The kinds consult different sources, so the success of
    /// one says nothing about another. The key is the [`CallerKind`].
    programs: SortedMap<u8, TrackedNeed>,
}

/// The lookups of one name by one kind of program in one group of hosts.
#[derive(Clone, Default)]
struct TrackedNeed {
    before: LookupPeriod,
    after: LookupPeriod,
    /// Whether an uncached lookup has begun after the change had settled. A later lookup whose
    /// result cannot be evaluated resets the flag.
    is_evaluated: bool,
    /// Whether a lookup began so late that even a cached answer dates from after the change.
    has_late_lookup: bool,
    hosts: TrackedHosts,
    /// The addresses that the name resolved to before the change.
    known_addresses: SortedSet<Ipv4Addr>,
    /// The time of the most recent recovery, at which a host resolved the name again after failing
    /// to.
    healed: SimTime,
    /// Whether an uncached lookup has succeeded since the most recent failure of any host.
    is_resolving: bool,
}

/// The hosts that have looked up a name.
#[derive(Clone, Default)]
struct TrackedHosts {
    all: Vec<TrackedHost>,
    /// The index of each host in `all`, until that is sorted at the end of the run.
    index: HashIndex,
}

/// The lookups of one name by one kind of program on one host.
#[derive(Clone)]
struct TrackedHost {
    host: HostId,
    baseline: HostBaseline,
    harm: Option<HostHarm>,
    outcome: ProgramOutcome,
    /// `None` until a lookup after the change fails or is slow.
    times: Option<Box<HarmTimes>>,
}

/// The time that one host has lost in its lookups of one name since the change.
#[derive(Clone, Default)]
struct HarmTimes {
    /// The end of the latest lookup, if that lookup failed.
    failing_until: Option<SimTime>,
    /// The total length of the series of failed lookups, each from its first start to its last end.
    failed_ns: u64,
    slowest_ns: u64,
}

/// The lookup history of one host before the change. Hosts of the same entry may differ.
#[derive(Clone, Default)]
struct HostBaseline {
    asked: u64,
    has_found: bool,
    /// Whether the latest lookup found no address.
    is_failing: bool,
    took_ns: Option<u64>,
    /// The addresses of the latest lookup, if the host has only ever found addresses that the name's
    /// owner does not have. These may still be the ones that the host needs.
    other_addresses: Vec<Ipv4Addr>,
    /// The source of `other_addresses`, unless they are former addresses of the owner.
    other_source: Option<LookupOutcome>,
}

/// The effect of the change on one host's lookups of one name.
#[derive(Copy, Clone)]
struct HostHarm {
    kind: ImpactKind,
    /// The start of the first harmed lookup.
    first: SimTime,
    /// The start of the latest harmed lookup.
    last: SimTime,
    method: LookupOutcome,
}

/// The lookups of one name by one host, over all kinds of program.
struct HostOutcome {
    host: HostId,
    /// The effect on the first of `programs`.
    effect: Option<PairEffect>,
    /// The outcome for each kind of program, worst first. Never empty.
    programs: Vec<ProgramOutcome>,
    /// Whether any program looked up the name before the change.
    has_asked: bool,
    /// Whether the last lookup of any program before the change found no address.
    is_failing: bool,
}

impl ImpactHistory {
    pub(crate) fn new(plan: &Plan) -> Option<ImpactHistory> {
        let since = plan.impact_since?;
        let needs = wanted_names(plan);
        let steps = plan.steps.iter();
        let changes = steps.filter(|step| !step.action.facts.has::<PerformsLookups>());
        let slow = plan.facts().map(|(at, PropagationDelay(time))| at + *time);
        let settled_after = |step: &StepPlan| {
            let delay = step.action.facts.of().map(|PropagationDelay(time)| *time).max();
            step.schedule().latest() + delay.unwrap_or_default()
        };
        let settled = changes.map(settled_after).chain(slow).fold(since, SimTime::max);
        Some(ImpactHistory { since, settled, needs, without_address: SortedSet::new() })
    }

    /// Records whether the client and the target of a lookup before the change have an address.
    pub(crate) fn check_addresses(
        &mut self,
        ended: &CompletedLookup<'_>,
        lacks_address: impl Fn(HostId) -> bool,
    ) {
        if ended.lookup.ended < self.since {
            for host in [ended.lookup.client, ended.lookup.target].map(HostId) {
                if lacks_address(host) {
                    self.without_address.insert(host);
                } else {
                    self.without_address.remove(&host);
                }
            }
        }
    }

    pub(crate) fn looked_up(&mut self, plan: &Plan, ended: &CompletedLookup<'_>) {
        let lookup = &ended.lookup;
        let name = ended.name;
        let tracked =
            self.needs.entry((plan.hosts[lookup.client as usize].group, name)).or_default();
        if !EVALUATED_RESULTS.contains(&lookup.answer) {
            for program in tracked.programs.values_mut() {
                program.is_evaluated = false;
            }
            return;
        }
        if lookup.started >= self.since {
            tracked.inherit_baseline(ended.program);
        }
        let need = tracked.programs.entry(ended.program as u8).or_default();
        need.has_late_lookup |= lookup.started >= self.settled + CACHE_MASKING_TIME;
        need.is_evaluated |= lookup.started >= self.settled && ended.method != LookupOutcome::Cache;
        // A host's address may change, and any member of a domain is a correct answer. For other
        // names, only the address identifies the target.
        let is_by_address =
            lookup.target as usize >= plan.hosts.len() && !name.suffix().is_domain_suffix();
        if lookup.started < self.since {
            need.record_before(ended, is_by_address);
        } else {
            need.record_after(ended);
        }
    }

    /// Returns the impact of the change in a run that ends at `end`. `is_estimated` tells whether the
    /// lookup traffic is a guess.
    pub(crate) fn end(self, plan: &Plan, end: SimTime, is_estimated: bool) -> Impact {
        let entries =
            SortedMap::from_iter(plan.by_group().map(|(_, hosts)| (hosts[0].group, hosts)));
        let hosts_without_address = self.without_address.len() as u64;
        let mut impact = Impact {
            since_ns: self.since.0,
            caveats: plan.impact_caveats.clone(),
            is_estimated,
            unread: plan.impact_unread.clone(),
            has_unweighed_guesses: !plan.impact_guesses.is_empty(),
            health: Health { hosts_without_address, ..Health::default() },
            ..Impact::default()
        };
        let visible = self.settled + CACHE_MASKING_TIME;
        if end < visible {
            let caveat = "the run is too short: caches or leases may hide failures until";
            impact.caveats.push(format!("{caveat} {visible}"));
        }
        let mut cut_off = SortedSet::new();
        let mut touched = SortedSet::new();
        for ((group, name), TrackedName { evidence, programs }) in self.needs {
            let programs = worst_first(programs);
            // Programs share caches, so one may always find the answer that another has fetched.
            let is_judged = programs.iter().any(|program| program.is_evaluated)
                && programs.iter().all(|program| program.is_evaluated || program.has_late_lookup);
            let need = NameNeed {
                who: plan.groups[group.index()].name.clone(),
                of: entries[&group].len() as u64,
                name: name.to_string(),
                is_of_domain: name.suffix().is_domain_suffix(),
                before: programs.first().map(|program| program.before.clone()).unwrap_or_default(),
                after: programs.first().map(|program| program.after.clone()).unwrap_or_default(),
                is_judged,
                worst: worst_effect(plan, &programs),
                evidence: evidence.unwrap_or_default(),
                uncertain: Vec::new(),
            };
            for tracked in &programs {
                let is_uninformative = (need.harm() == Some(NotAsked) && !tracked.is_evaluated)
                    || (tracked.harm() == Some(FailedBefore) && tracked.before.always_failed());
                if !is_uninformative {
                    impact.lookups += tracked.after.asked;
                }
            }
            for outcome in outcomes_by_host(programs, impact.needs.len(), end) {
                let HostOutcome { host, effect, programs, has_asked, is_failing } = outcome;
                impact.health.pairs += u64::from(has_asked);
                impact.health.failing_pairs += u64::from(is_failing);
                let ProgramOutcome { before, after, harm, .. } = programs[0].clone();
                if harm.is_some_and(|harm| harm <= Slower) {
                    touched.insert(host);
                }
                if harm.is_some_and(is_loss) {
                    cut_off.insert(host);
                }
                let uncertain = Vec::new();
                let outcome =
                    PairOutcome { before, after, harm, uncertain, is_judged, programs, effect };
                impact.pairs.insert((plan.name_of(host).into(), name), outcome);
            }
            if need.harm().is_some() {
                impact.needs.push(need);
            }
        }
        let slowed = (touched.len() - cut_off.len()) as u64;
        Impact { cut_off: cut_off.len() as u64, slowed, ..impact }
    }
}

/// Returns whether `kind` leaves a host without the address that it needs.
fn is_loss(kind: ImpactKind) -> bool {
    matches!(kind, NotFound | Elsewhere)
}

/// Returns an entry for every name that a workload wants, so that a name that is never looked up is
/// not reported as healthy. A host does not need its own name.
fn wanted_names(plan: &Plan) -> SortedMap<(GroupRef, NetbiosName), TrackedName> {
    let mut needs = SortedMap::<_, TrackedName>::new();
    for WorkloadPlan { workload, is_estimated, observed_in, .. } in &plan.workloads {
        let evidence = match observed_in {
            Some(source) => Evidence::Observed(source.clone()),
            None if *is_estimated => Evidence::Guessed,
            None => Evidence::Configuration,
        };
        let host = |host: &HostId| &plan.hosts[host.index()];
        for hosts in workload.hosts.chunk_by(|a, b| host(a).group == host(b).group) {
            let names = workload.facts.of::<NamesWanted>().flat_map(|wanted| &wanted.0);
            let others = names.filter(|name| {
                hosts.iter().any(|id| host(id).computer != name.text_in(plan.code_page))
            });
            let group = host(&hosts[0]).group;
            for &name in others {
                let known = &mut needs.entry((group, name)).or_default().evidence;
                if known.as_ref().is_none_or(|known| evidence < *known) {
                    *known = Some(evidence.clone());
                }
            }
        }
    }
    needs
}

/// Completes the records of the `programs` that look up one name, and returns them worst first.
fn worst_first(programs: SortedMap<u8, TrackedNeed>) -> Vec<TrackedNeed> {
    let mut programs = Vec::from_iter(programs.into_values());
    for tracked in &mut programs {
        sort_by_key(&mut tracked.hosts.all, |client| client.host);
        tracked.assume_recoveries();
    }
    sort_by_key(&mut programs, |program| program.harm().unwrap_or(Unaffected));
    programs
}

/// Regroups the lookups of one name by host, in a run that ends at `end`. `need` is the index of
/// the name's row in [`Impact::needs`].
fn outcomes_by_host(programs: Vec<TrackedNeed>, need: usize, end: SimTime) -> Vec<HostOutcome> {
    let mut clients = Vec::new();
    for tracked in programs {
        for client in tracked.hosts.all {
            clients.push((client.effect(need, tracked.is_resolving, end), client));
        }
    }
    // Among equally harmed programs of a host, those that have asked since the change come first.
    sort_by_key(&mut clients, |(_, client)| {
        (
            client.host,
            client.harm.map_or(Unaffected, |harmed| harmed.kind),
            client.outcome.after.is_none(),
        )
    });
    let mut clients = clients.into_iter().peekable();
    let mut outcomes = Vec::new();
    while let Some(&(effect, TrackedHost { host, .. })) = clients.peek() {
        let mut outcome =
            HostOutcome { host, effect, programs: Vec::new(), has_asked: false, is_failing: false };
        while let Some((_, client)) = clients.next_if(|(_, client)| client.host == host) {
            outcome.has_asked |= client.baseline.asked > 0;
            outcome.is_failing |= client.baseline.is_failing;
            let harm = client.harm.map(|harmed| harmed.kind);
            outcome.programs.push(ProgramOutcome { harm, ..client.outcome });
        }
        outcomes.push(outcome);
    }
    outcomes
}

fn uncached_latency_ns(ended: &CompletedLookup<'_>) -> Option<u64> {
    (ended.method != LookupOutcome::Cache).then(|| ended.lookup.duration().nanos())
}

impl TrackedName {
    /// Gives a `program` that first asks after the change the baseline of another program, one that
    /// resolved the name before the change.
    fn inherit_baseline(&mut self, program: CallerKind) {
        let key = program as u8;
        if !self.programs.contains_key(&key) {
            let other = self.programs.values().find(|need| need.before.missed < need.before.asked);
            let mut need = TrackedNeed::default();
            if let Some(other) = other {
                need.before = other.before.clone();
                need.known_addresses = other.known_addresses.clone();
            }
            self.programs.insert(key, need);
        }
    }
}

impl TrackedNeed {
    fn record_before(&mut self, ended: &CompletedLookup<'_>, is_by_address: bool) {
        let before = &mut self.before;
        let is_right = ended.lookup.answer == LookupResult::Right;
        let took = uncached_latency_ns(ended);
        before.asked += 1;
        before.missed += u64::from(!is_right);
        // Keep the latest lookup, because the first ones run while the network is still starting.
        if took.is_some() && (is_right || before.missed == before.asked) {
            before.took_ns = took;
            ended.method.description().clone_into(&mut before.way);
            before.is_misdirected = !is_right && !ended.found.is_empty();
        }
        let TrackedHost { baseline: past, outcome, .. } = self.hosts.client_of(ended);
        if !ended.found.is_empty() {
            ended.found.clone_into(&mut outcome.before);
        }
        past.asked += 1;
        past.has_found |= is_right;
        past.is_failing = ended.lookup.answer == LookupResult::Failed;
        past.took_ns = took.or(past.took_ns);
        past.other_addresses = if past.has_found { Vec::new() } else { ended.found.to_vec() };
        if took.is_some() {
            past.other_source =
                (ended.lookup.answer == LookupResult::Wrong).then_some(ended.method);
        }
        if is_right && is_by_address {
            self.known_addresses.extend(ended.found);
        }
    }

    /// Returns how a lookup after the change has missed the target, or `None` if it has not.
    fn compare_with_known_addresses(&mut self, ended: &CompletedLookup<'_>) -> Option<ImpactKind> {
        // A correct answer with a new address, obtained by the same method as before, means that
        // the target has moved.
        if ended.lookup.answer == LookupResult::Right
            && !self.known_addresses.is_empty()
            && ended.method.description() == self.before.way
        {
            self.known_addresses.extend(ended.found);
        }
        let is_same = self.known_addresses.is_empty()
            || ended.found.iter().any(|address| self.known_addresses.contains(address));
        match ended.lookup.answer {
            LookupResult::Right if is_same => None,
            LookupResult::Failed => Some(NotFound),
            _ => Some(Elsewhere),
        }
    }

    fn record_after(&mut self, ended: &CompletedLookup<'_>) {
        let took = uncached_latency_ns(ended);
        let missed = self.compare_with_known_addresses(ended);
        self.after.asked += 1;
        self.after.missed += u64::from(missed.is_some());
        if took > self.after.took_ns {
            self.after.took_ns = took;
            self.after.way = ended.method.description().into();
        }

        let host = self.hosts.client_of(ended);
        ended.found.clone_into(host.outcome.after.get_or_insert_default());
        let past = &mut host.baseline;
        let usual_ns = past.took_ns.or(self.before.took_ns).unwrap_or(0);
        let is_slower = took.is_some_and(|took| took >= usual_ns + NOTICEABLE.nanos());
        let slower = is_slower.then_some(Slower);
        let failed_before = missed.is_some().then_some(FailedBefore);
        let never_resolved = self.before.always_failed() || (past.asked > 1 && !past.has_found);
        // `lost` tells whether the host lacks the address that it needs, and `harm` how the lookup
        // is reported. A miss is not blamed on the change if the host missed before it too.
        let (lost, harm) = if !past.other_addresses.is_empty() {
            let lost = past.compare_with_other_addresses(ended);
            (lost, lost.or(slower).or(failed_before))
        } else if never_resolved {
            (missed, slower.or(failed_before))
        } else {
            (missed, missed.or(slower))
        };

        let has_failed = harm.is_some_and(is_loss);
        if has_failed {
            self.is_resolving = false;
        } else if missed.is_none() && took.is_some() {
            self.is_resolving = true;
        }
        if has_failed || is_slower || host.times.is_some() {
            host.times.get_or_insert_default().record(ended, has_failed);
        }
        if let Some(earlier) = &mut host.harm
            && is_loss(earlier.kind)
            && lost.is_none()
        {
            earlier.kind = Interrupted;
            self.healed = ended.lookup.started;
        } else if let Some(kind) = harm {
            host.add_harm(kind, ended);
        } else {
            // A name that used to fail now resolves.
            host.harm.take_if(|earlier| earlier.kind == FailedBefore);
        }
    }

    /// Assumes that a host that has not retried has recovered like most of its peers, if no lookup
    /// has failed since they recovered.
    fn assume_recoveries(&mut self) {
        let healed = self.harmed().filter(|(_, harm)| harm.kind == Interrupted).count();
        let harms = self.hosts.all.iter_mut().filter_map(|host| host.harm.as_mut());
        let missing = Vec::from_iter(harms.filter(|harm| is_loss(harm.kind)));
        if missing.len() < healed && missing.iter().all(|harm| harm.last < self.healed) {
            for harm in missing {
                harm.kind = Interrupted;
            }
        }
    }

    fn harm(&self) -> Option<ImpactKind> {
        self.harmed().map(|(_, harm)| harm.kind).min()
    }

    fn harmed(&self) -> impl Iterator<Item = (HostId, HostHarm)> {
        self.hosts.all.iter().filter_map(|client| Some((client.host, client.harm?)))
    }
}

impl TrackedHosts {
    /// Returns the entry of the client of `ended`, and creates it if necessary.
    fn client_of(&mut self, ended: &CompletedLookup<'_>) -> &mut TrackedHost {
        let TrackedHosts { all, index } = self;
        let host = HostId(ended.lookup.client);
        let hash = index.hash(&u128::from(host.0).to_le_bytes(), &[]);
        if let Some(place) = index.find(hash, |place| all[place as usize].host == host) {
            return &mut all[place as usize];
        }
        let place = all.len() as u32;
        let outcome =
            ProgramOutcome { program: ended.program, before: Vec::new(), after: None, harm: None };
        all.push(TrackedHost {
            host,
            baseline: HostBaseline::default(),
            harm: None,
            outcome,
            times: None,
        });
        index.insert(hash, place);
        &mut all[place as usize]
    }
}

impl TrackedHost {
    /// Records a lookup with the effect `kind`. The same effect, or a loss after a loss or
    /// interruption, continues the earlier harm. Otherwise, the worse of the two is kept.
    fn add_harm(&mut self, kind: ImpactKind, ended: &CompletedLookup<'_>) {
        let at = ended.lookup.started;
        match &mut self.harm {
            Some(earlier)
                if kind == earlier.kind || (is_loss(kind) && earlier.kind <= Interrupted) =>
            {
                // A cache only repeats an answer, so the original source stays on record.
                let is_repeated = ended.method == LookupOutcome::Cache
                    && [kind, Interrupted].contains(&earlier.kind);
                let method = if is_repeated { earlier.method } else { ended.method };
                *earlier = HostHarm { kind, first: earlier.first, last: at, method };
            }
            Some(earlier) if earlier.kind < kind => {}
            _ => self.harm = Some(HostHarm { kind, first: at, last: at, method: ended.method }),
        }
    }

    /// Returns the effect on this host in a run that ends at `end`; see [`PairEffect`].
    fn effect(&self, need: usize, is_resolving: bool, end: SimTime) -> Option<PairEffect> {
        let harm = self.harm?.kind;
        let times = self.times.as_ref()?;
        let silent_ns = times.failing_until.map(|last| end.0.saturating_sub(last.0));
        let (harm, duration_ns) = match (harm, silent_ns) {
            (NotFound | Elsewhere, Some(silent)) if !is_resolving || silent <= times.failed_ns => {
                (harm, times.failed_ns + silent)
            }
            (NotFound | Elsewhere | Interrupted, _) => (Interrupted, times.failed_ns),
            (Slower, _) => (Slower, times.slowest_ns),
            _ => return None,
        };
        Some(PairEffect { need, harm, duration_ns })
    }
}

impl HarmTimes {
    fn record(&mut self, ended: &CompletedLookup<'_>, has_failed: bool) {
        let Lookup { started, ended, .. } = ended.lookup;
        self.slowest_ns = self.slowest_ns.max(ended.since(started).nanos());
        if has_failed {
            self.failed_ns += ended.0.saturating_sub(self.failing_until.unwrap_or(started).0);
        }
        self.failing_until = has_failed.then_some(ended);
    }
}

impl HostBaseline {
    /// Returns the effect on a host that found `other_addresses` before the change.
    fn compare_with_other_addresses(&mut self, ended: &CompletedLookup<'_>) -> Option<ImpactKind> {
        // If the same source now gives the owner's address, its record has been corrected.
        if ended.lookup.answer == LookupResult::Right
            && self.other_source.is_none_or(|source| source == ended.method)
        {
            self.other_addresses = ended.found.to_vec();
        }
        match ended.found {
            [] => Some(NotFound),
            found if found.iter().any(|address| self.other_addresses.contains(address)) => None,
            _ => Some(Elsewhere),
        }
    }
}

/// Returns the worst effect on any of `programs`.
fn worst_effect(plan: &Plan, programs: &[TrackedNeed]) -> Option<AdverseEffect> {
    let worst = programs.iter().filter_map(TrackedNeed::harm).min()?;
    let harmed =
        || programs.iter().flat_map(TrackedNeed::harmed).filter(|(_, harm)| harm.kind == worst);
    let (_, latest) = harmed().max_by_key(|(_, harm)| harm.last)?;
    let hosts = SortedSet::from_iter(harmed().map(|(host, _)| host));
    let named = if hosts.len() <= NAMED_MAX {
        hosts.iter().map(|host| plan.name_of(*host).into()).collect()
    } else {
        Vec::new()
    };
    Some(AdverseEffect {
        harm: worst,
        hosts: hosts.len() as u64,
        named,
        first_ns: harmed().map(|(_, harm)| harm.first.0).fold(u64::MAX, u64::min),
        last_ns: latest.last.0,
        way: latest.method.description().into(),
        cause: None,
    })
}
