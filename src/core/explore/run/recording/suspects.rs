//! Finds the faults that may have harmed a lookup.
//!
//! The result is an inference from what each fault hit and when, not a proof. A fault is a suspect
//! while it lasts, and afterward until the client has received a prompt, correct answer. So is a step,
//! which is charged with nothing, but casts doubt on the faults.

use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::PacketEffect;
use winstorm_scenario::metrics::lookups::{Harm, Lookup};
use winstorm_scenario::observation::serving::{endpoint, is_server};
use winstorm_scenario::{ActionState, Occurrence, PerformsLookups, Plan, ServiceRole, StepRef};
use winstorm_sim::{HostId, World};

/// The longest time for which a fault that has ended stays a suspect for a client that has received
/// no answer since.
const AFTERMATH_MAX: SimDuration = SimDuration::from_hours(1);
/// The maximum number of suspects. Beyond it, the oldest one is dropped.
const SUSPECTS_MAX: usize = 256;

/// The state of a run at the moment when a lookup completes.
#[derive(Copy, Clone)]
pub(crate) struct FaultView<'a> {
    pub occurrences: &'a [Occurrence],
    pub actions: &'a ActionState,
    pub world: &'a World,
    /// The steps that were executed, in order and each with its time.
    pub steps: &'a [(StepRef, SimTime)],
}

/// How closely a fault is involved in a lookup.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Involvement {
    /// The fault hit something that the lookup may depend on, such as replication or a shared disk.
    Indirect,
    /// The fault hit the client, the name's owner, a server, or the path from the client to them.
    Direct,
}

/// How likely a suspect is to have harmed a lookup. The greatest rank is the most likely.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    pub involvement: Involvement,
    /// The end of the fault, or `SimTime::MAX` if it had not ended when the lookup started.
    ended: SimTime,
}

impl Rank {
    /// Returns whether the fault is directly involved, and had not ended when the lookup started.
    pub(crate) fn is_direct_and_active(self) -> bool {
        self.involvement == Involvement::Direct && self.ended == SimTime::MAX
    }
}

/// A fault occurrence that took effect, or still may.
#[derive(Clone)]
struct Suspect {
    index: usize,
    /// The end of the occurrence, or `SimTime::MAX` if it never ends.
    end: SimTime,
    hosts: SortedSet<HostId>,
    hits_server: bool,
    /// Whether the fault hit a cluster node or another host that runs programs.
    hits_node: bool,
}

/// The fault occurrences that can currently harm lookups.
#[derive(Clone)]
pub(crate) struct Suspects {
    plan: Arc<Plan>,
    /// The hosts on which the lookups of other hosts may depend, in order.
    servers: Vec<HostId>,
    /// The number of occurrences that have been considered for `recent`.
    begun: usize,
    recent: Vec<Suspect>,
    /// The earliest time at which any occurrence ends, or a step is due.
    first_end: SimTime,
    /// For each client, the start of its last prompt and correct lookup, in seconds and rounded up.
    /// Empty until `first_end`.
    answered: Vec<u32>,
}

impl Suspects {
    pub(crate) fn new(plan: Arc<Plan>) -> Suspects {
        Suspects {
            plan,
            servers: Vec::new(),
            begun: 0,
            recent: Vec::new(),
            first_end: SimTime::MAX,
            answered: Vec::new(),
        }
    }

    /// Adapts to a change among the `occurrences` that have not begun.
    pub(crate) fn reschedule(&mut self, plan: &Arc<Plan>, occurrences: &[Occurrence]) {
        self.plan = plan.clone();
        if !occurrences.is_empty() && self.servers.is_empty() {
            let serves = |&host: &HostId| {
                plan.hosts[host.index()].has_server || plan.has_role(host, ServiceRole::Resolver)
            };
            self.servers = plan.host_refs().filter(serves).collect();
        }
        let ends = occurrences.iter().map(|occurrence| end_of(occurrence, plan));
        let steps = plan.steps.iter().map(|step| step.at);
        self.first_end = ends.chain(steps).fold(SimTime::MAX, Ord::min);
    }

    /// Records that the network gave a prompt and correct answer to `lookup`.
    pub(crate) fn answered(&mut self, lookup: &Lookup) {
        if lookup.started >= self.first_end {
            if self.answered.is_empty() {
                self.answered = vec![0; self.plan.hosts.len()];
            }
            self.answered[lookup.client as usize] = seconds(lookup.started).saturating_add(1);
        }
    }

    /// Returns the indices of the occurrences that are most likely to have harmed `lookup`. If there
    /// are any, also returns the rank that they share. `candidates`, if given, limits the choice.
    pub(crate) fn of(
        &mut self,
        lookup: &Lookup,
        harm: Harm,
        candidates: Option<&[usize]>,
        run: FaultView<'_>,
    ) -> (Vec<usize>, Option<Rank>) {
        self.advance(lookup, run.occurrences);
        let answered = self.answered.get(lookup.client as usize).copied().unwrap_or(0);
        let mut indices = Vec::new();
        let mut best = None;
        for suspect in &self.recent {
            let is_active = lookup.started < suspect.end;
            let has_recovered = !is_active && answered > seconds(suspect.end);
            let is_cleared = candidates.is_some_and(|all| !all.contains(&suspect.index));
            if has_recovered || is_cleared || !run.occurrences[suspect.index].took_effect() {
                continue;
            }
            let Some(involvement) = self.involvement(suspect, lookup, harm, run) else { continue };

            let ended = if is_active { SimTime::MAX } else { suspect.end };
            let rank = Some(Rank { involvement, ended });
            if rank > best {
                best = rank;
                indices.clear();
            }
            if rank == best {
                indices.push(suspect.index);
            }
        }
        (indices, best)
    }

    /// Returns whether a step may have harmed `lookup` in place of a fault that began at `fault_start`.
    pub(crate) fn includes_step(
        &self,
        lookup: &Lookup,
        fault_start: SimTime,
        run: FaultView<'_>,
    ) -> bool {
        let answered = self.answered.get(lookup.client as usize).copied().unwrap_or(0);
        let is_involved = |host: &HostId| {
            [lookup.client, lookup.target].contains(&host.0)
                || is_server(&self.plan.hosts[host.index()])
        };
        for &(step, at) in run.steps.iter().rev().take(SUSPECTS_MAX) {
            if at < fault_start && answered > seconds(at).saturating_add(1) {
                break;
            }
            let step = &self.plan.steps[step.index()].action;
            // A step of very many hosts is not searched for each lookup.
            let has_few_hosts = (1..=SUSPECTS_MAX).contains(&step.performed_by.len());
            if !step.facts.has::<PerformsLookups>()
                && (!has_few_hosts || step.performed_by.iter().any(is_involved))
            {
                return true;
            }
        }
        false
    }

    /// Returns the indices of the occurrences that keep the client of the missed `lookup` down, or
    /// else of those that stopped it last.
    pub(crate) fn of_missed(&mut self, lookup: &Lookup, run: FaultView<'_>) -> Vec<usize> {
        self.advance(lookup, run.occurrences);
        let stopping = self.recent.iter().filter(|suspect| {
            let occurrence = &run.occurrences[suspect.index];
            occurrence.stops_hosts
                && occurrence.took_effect()
                && suspect.hosts.contains(&HostId(lookup.client))
        });
        let end = |suspect: &Suspect| {
            run.occurrences[suspect.index].repaired_at.unwrap_or(suspect.end).min(lookup.ended)
        };
        let last = stopping.clone().map(end).max();
        stopping.filter(|suspect| Some(end(suspect)) == last).map(|suspect| suspect.index).collect()
    }

    /// Adds the occurrences that have begun, and drops those that ended long ago or have recurred.
    fn advance(&mut self, lookup: &Lookup, occurrences: &[Occurrence]) {
        self.recent.retain(|suspect| {
            lookup.started.since(suspect.end.min(lookup.started)) <= AFTERMATH_MAX
        });
        let has_begun = |next: &&Occurrence| next.from < lookup.ended || next.took_effect();
        while let Some(new) = occurrences.get(self.begun).filter(has_begun) {
            self.begun += 1;
            let end = end_of(new, &self.plan);
            if !(new.took_effect() || new.stops_hosts)
                || lookup.started.since(end.min(lookup.started)) > AFTERMATH_MAX
            {
                continue;
            }

            self.recent.retain(|suspect| {
                let old = &occurrences[suspect.index];
                old.fault != new.fault
                    || suspect.end > new.from
                    || old.took_effect() && !new.took_effect()
            });
            if self.recent.len() == SUSPECTS_MAX {
                self.recent.remove(0);
            }
            let plan = &self.plan;
            self.recent.push(Suspect {
                index: new.index,
                end,
                hosts: new.hosts.iter().copied().collect(),
                hits_server: new.hosts.iter().any(|host| self.servers.binary_search(host).is_ok()),
                hits_node: new.hosts.iter().any(|host| plan.hosts[host.index()].needs_registry),
            });
        }
    }

    /// Returns how closely `suspect` is involved in `lookup`, or `None` if it cannot be the cause.
    fn involvement(
        &self,
        suspect: &Suspect,
        lookup: &Lookup,
        harm: Harm,
        FaultView { occurrences, actions, world, .. }: FaultView<'_>,
    ) -> Option<Involvement> {
        let occurrence = &occurrences[suspect.index];
        let client = HostId(lookup.client);
        // Group names and cluster names have no fixed owner.
        let owner = Some(HostId(lookup.target)).filter(|host| host.index() < self.plan.hosts.len());
        let hits_owner = owner.map_or(suspect.hits_node, |owner| suspect.hosts.contains(&owner));

        let hits_participant = hits_owner
            || harm != Harm::OwnerDown && (suspect.hits_server || suspect.hosts.contains(&client));
        // The power cut of a site acts both on hosts and on the network.
        let stops_participant = occurrence.stops_hosts && hits_participant;

        let is_direct = if occurrence.acts_on_network() && !stops_participant {
            let packets =
                occurrence.packets_hit(actions, world).filter(|packets| packets.count > 0)?;
            let here = endpoint(client, world);
            let is_behind = |&host: &_| {
                occurrence.lies_between(here, endpoint(host, world), lookup.ended, world)
            };
            let can_harm = match harm {
                Harm::Slow => true,
                Harm::Failed | Harm::WrongAddress => {
                    matches!(packets.how, PacketEffect::Dropped | PacketEffect::Corrupted)
                }
                Harm::OwnerDown | Harm::ClientDown => false,
            };
            can_harm && self.servers.iter().chain(&owner).any(is_behind)
        } else if hits_participant {
            true
        } else if !lookup.may_have_any_owner() && !suspect.hits_node && !suspect.hosts.is_empty() {
            return None;
        } else {
            false
        };

        if is_direct {
            Some(Involvement::Direct)
        } else if harm == Harm::OwnerDown && owner.is_some() {
            // Only a fault on a host itself takes that host down.
            None
        } else {
            Some(Involvement::Indirect)
        }
    }
}

/// Returns the end of `occurrence`, or `SimTime::MAX` if it never ends.
pub(crate) fn end_of(occurrence: &Occurrence, plan: &Plan) -> SimTime {
    plan.faults[occurrence.fault.index()].end_of(occurrence.from, occurrence.until)
}

fn seconds(at: SimTime) -> u32 {
    u32::try_from(at.since(SimTime::ZERO).secs()).unwrap_or(u32::MAX)
}
