//! Determines the subject of a failure, and how relevant each traced action is to it.
//!
//! The subject is the hosts and objects of the violation. An action concerns the objects in its
//! [`about`](winstorm_scenario::metrics::Incident::about) list.

use super::causal_trace::{CausalTrace, Suspect, TracedAction};
use super::failure::Diagnosis;
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_scenario::ConditionEvaluation;
use winstorm_scenario::metrics::{Findings, IncidentKind, MessageDelivery, Topic};

/// The number of recent actions that are examined to find the hosts involved in a failure.
///
/// An action counts only if it concerns an object of the failure, such as a name or a group. A host
/// is involved if it performed or received such an action.
const INVOLVING_ACTIONS: usize = 12;

/// How relevant an action is to a failure, from least to most.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Relevance {
    /// The action was performed by a host that the violation does not name, but that recently
    /// interacted with the hosts or objects that it does name.
    Involved,
    /// The action was performed or received by a host of the violation, but concerns none of its
    /// objects.
    Host,
    /// The action concerns an object of the violation, such as a name or a group.
    Object,
    /// The action concerns an object of the violation, and was performed or received by one of its
    /// hosts.
    Both,
}

/// The subject of a failure: the hosts and objects that it concerns.
pub(super) struct Focus {
    /// The description of the failure, which no reason should repeat.
    pub description: String,
    /// The start of the period that failed, unless that is the start of the run or of a lookup.
    pub since: Option<SimTime>,
    /// The time of the failure.
    pub at: SimTime,
    /// The topic of the incidents that the expectation tests.
    topic: Option<Topic>,
    /// The names, addresses and keys of the violation that occur in the trace.
    objects: Vec<String>,
    /// The hosts of the violation.
    hosts: SortedSet<ActorId>,
    /// The hosts that took part in the latest actions on `objects`.
    involved: SortedSet<ActorId>,
    /// The time of the last action on `objects`.
    quiet_since: SimTime,
    /// The hosts that have lost a message to an involved host after `quiet_since`. They may have
    /// had to take over from that host, so their actions help explain why they did not.
    survivors: SortedSet<ActorId>,
    /// Whether an expectation of the scenario failed, rather than an invariant.
    pub is_expectation: bool,
    /// The client and start of the lookup that violated the expectation, if one did.
    lookup: Option<(ActorId, SimTime)>,
    /// The other hosts that looked up the same name. Their lookups do not explain this one.
    other_clients: SortedSet<ActorId>,
}

impl Focus {
    /// Returns the subject of the failure at `at` in the run that `trace` records. `findings` has the
    /// hosts and objects that an investigation has found the failure to concern, if any.
    pub(super) fn of(
        diagnosis: &Diagnosis<'_>,
        at: SimTime,
        trace: &CausalTrace,
        findings: &Findings,
    ) -> Focus {
        let violation = diagnosis.violation;
        // `why --diff` may trace another plan, which numbers its hosts differently.
        let hosts = violation
            .host_names
            .iter()
            .chain(&findings.subjects)
            .filter_map(|name| diagnosis.plan.host(name));
        let mut hosts = SortedSet::from_iter(hosts.map(|host| ActorId(host.0)));
        let of_hosts = trace.actions.iter().filter(|one| one.incident.kind < IncidentKind::Step);
        let mut objects = [&violation.objects[..], &findings.objects].concat();
        objects.retain(|object| of_hosts.clone().any(|one| one.incident.about.contains(object)));
        if at < violation.at
            && findings.subjects.is_empty()
            && findings.objects.is_empty()
            && let Some(last) = of_hosts.clone().rfind(|action| action.message.is_none())
        {
            // A metric exceeded its limit at `at`, because of the action that has just completed.
            hosts.insert(last.incident.actor);
            objects.extend_from_slice(&last.incident.about);
        }

        let topic = match diagnosis.expectation().map(|expect| &expect.condition.evaluation) {
            Some(ConditionEvaluation::Event(_, id)) => Some(Topic::Logged(*id)),
            _ => None,
        };
        let has_own_start = violation.lookup.is_none() && violation.since > SimTime::ZERO;
        let mut focus = Focus {
            objects,
            hosts,
            topic,
            involved: SortedSet::new(),
            quiet_since: at,
            survivors: SortedSet::new(),
            description: violation.description.clone(),
            since: has_own_start.then_some(violation.since),
            at,
            is_expectation: violation.invariant.is_none(),
            lookup: None,
            other_clients: SortedSet::new(),
        };

        if let Some(lookup) = &violation.lookup {
            let client = ActorId(lookup.client.0);
            let name = lookup.name.to_string();
            let incidents = trace.actions.iter().map(|action| &action.incident);
            let lookups = incidents
                .filter(|incident| incident.about.contains(&name) && incident.is_lookup_result());
            // A server may perform lookups too, but its actions are part of the path.
            let is_client = |actor: &ActorId| !diagnosis.plan.hosts[actor.0 as usize].has_server;
            let actors = lookups.map(|incident| incident.actor);
            focus.other_clients =
                actors.filter(|actor| *actor != client && is_client(actor)).collect();
            focus.lookup = Some((client, lookup.started));
        }
        if focus.objects.is_empty() {
            // The failure names no object, so use the objects of the message that triggered it.
            let last = trace.actions.iter().rev().take_while(|action| action.incident.at == at);
            let mut own = last.filter(|action| focus.hosts.contains(&action.incident.actor));
            if let Some(message) = own.find_map(|action| trace.triggered_by(action)) {
                focus.objects.clone_from(&message.incident.about);
            }
        }
        focus.find_involved_hosts(trace);
        focus
    }

    /// Fills in `involved`, `survivors` and `quiet_since` from the latest actions on the objects.
    fn find_involved_hosts(&mut self, trace: &CausalTrace) {
        let latest_first = trace.actions.iter().rev();
        let near = latest_first.filter(|action| self.relevance(action) >= Some(Relevance::Object));
        let quiet = near.clone().next().map_or(self.at, |action| action.incident.at);
        self.involved = near.take(INVOLVING_ACTIONS).flat_map(parties).collect();

        let since = trace.actions.iter().rev().take_while(|action| action.incident.at > quiet);
        let is_lost_call = |delivery: &MessageDelivery| {
            !delivery.lost.is_empty() && delivery.to.is_some_and(|to| self.involved.contains(&to))
        };
        let calls = since.filter(|action| {
            action.incident.about.is_empty() && action.message.as_ref().is_some_and(is_lost_call)
        });
        self.survivors = calls.map(|action| action.incident.actor).collect();
        self.quiet_since = quiet;
    }

    /// Returns whether an action is of the kind that the expectation tests, such as the logging of
    /// event 1148.
    pub(crate) fn is_on_topic(&self, action: &TracedAction) -> bool {
        self.topic.is_some() && action.incident.topic == self.topic
    }

    /// Returns whether `action` concerns an object of the failure.
    pub(super) fn is_about_object(&self, action: &TracedAction) -> bool {
        self.objects.iter().any(|object| action.incident.about.contains(object))
    }

    /// Returns the hosts that the failure names or involves.
    pub(super) fn parties(&self) -> impl Iterator<Item = ActorId> + '_ {
        self.hosts.iter().chain(&self.involved).copied()
    }

    /// Returns whether `action` is merely the start or the end of the lookup that failed.
    pub(super) fn is_the_lookup(&self, action: &TracedAction) -> bool {
        let incident = &action.incident;
        self.lookup.is_some_and(|(client, started)| {
            let is_start = incident.at == started && incident.kind == IncidentKind::Routine;
            incident.actor == client
                && action.message.is_none()
                && (is_start || incident.at == self.at)
        })
    }

    /// Returns whether `action` belongs to another client's lookup of the same name.
    pub(super) fn is_of_other_client(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let involves_other_client = |action: &TracedAction| {
            let receiver = action.message.as_ref().and_then(|message| message.to);
            receiver.is_some_and(|host| self.other_clients.contains(&host))
                || self.other_clients.contains(&action.incident.actor)
        };
        involves_other_client(action)
            || trace.triggered_by(action).is_some_and(involves_other_client)
    }

    /// Returns whether the failure names `host`.
    pub(super) fn names(&self, host: ActorId) -> bool {
        self.hosts.contains(&host)
    }

    /// Returns the relevance of an action to the failure, or `None` if it is unrelated.
    pub(crate) fn relevance(&self, action: &TracedAction) -> Option<Relevance> {
        let incident = &action.incident;
        let is_named = parties(action).any(|party| self.hosts.contains(&party));
        // An event that the timeline shows matters to its host as a whole, whatever it is about.
        let is_of_host = incident.about.is_empty() || incident.kind == IncidentKind::Notable;
        let is_whole = is_of_host || self.objects.is_empty();

        // The event that the expectation tests is relevant whichever name it concerns.
        if self.is_about_object(action) || self.is_on_topic(action) {
            return Some(if is_named { Relevance::Both } else { Relevance::Object });
        }
        if self.objects.is_empty() && (is_named || self.hosts.is_empty()) {
            // A host has many names and files, most of which are unrelated to the failure.
            return Some(if is_of_host { Relevance::Object } else { Relevance::Host });
        }
        if is_whole && is_named {
            return Some(Relevance::Host);
        }

        let survives = self.survivors.contains(&incident.actor) && incident.at > self.quiet_since;
        let is_involved = survives || is_whole && self.involved.contains(&incident.actor);
        is_involved.then_some(Relevance::Involved)
    }

    /// Returns `true` if the fault or step in `action` directly targets the subject of the failure.
    /// A fault does so if it targets a host of the violation. Both do so if a host acts on an object
    /// of the violation at the same instant.
    pub(crate) fn is_hit_by(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let mut effects = trace
            .actions_at(action.incident.at)
            .filter(|one| one.incident.kind < IncidentKind::Step);
        self.hosts.iter().any(|&host| is_victim(host, action, trace))
            || effects.any(|effect| self.is_about_object(effect))
    }

    /// Returns `true` if the fault or step in `action` may affect the hosts or objects involved in
    /// the failure. This is always assumed for a fault without target hosts, because such a fault
    /// affects the network.
    pub(crate) fn is_touched_by(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let touches_host = match action.suspect {
            Some(Suspect::Step(step)) => {
                trace.performers(step).any(|host| self.parties().any(|party| party == host))
            }
            _ => {
                action.incident.about.is_empty()
                    || self.parties().any(|host| is_victim(host, action, trace))
            }
        };
        touches_host || self.is_hit_by(action, trace)
    }
}

/// Returns `true` if `action` is a fault that targets `host`.
fn is_victim(host: ActorId, action: &TracedAction, trace: &CausalTrace) -> bool {
    action.incident.about.iter().any(|victim| victim == trace.name(host))
}

/// Returns the actor of an action, and its actual and intended recipients.
fn parties(action: &TracedAction) -> impl Iterator<Item = ActorId> + '_ {
    let others = action.message.iter().flat_map(|delivery| {
        let missed = delivery.lost.iter().filter_map(|&(_, missed_by)| missed_by);
        let receivers = delivery.taken.iter().map(|&(receiver, _)| receiver);
        delivery.to.into_iter().chain(receivers).chain(missed)
    });
    others.chain([action.incident.actor])
}
