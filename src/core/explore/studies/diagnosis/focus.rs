//! Determines the subject of a failure, and how relevant each traced action is to it.
//!
//! The subject is the hosts and objects of the violation. An action concerns the objects in its
//! [`about`](winstorm_scenario::metrics::Incident::about) list.

use super::causal_trace::{CausalTrace, TracedAction};
use super::failure::Diagnosis;
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_scenario::metrics::{Findings, IncidentKind, MessageDelivery, Topic};
use winstorm_scenario::{ConditionEvaluation, FailedLookup, Plan};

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

/// A failure, with the hosts and objects by which traced actions are related to it.
pub(super) struct Focus {
    /// The description of the failure, which no reason should repeat.
    pub description: String,
    /// The start of the period that failed, unless that is the start of the run or of a lookup.
    pub since: Option<SimTime>,
    /// The time of the failure.
    pub at: SimTime,
    subject: Subject,
    involvement: Involvement,
    /// Whether an expectation of the scenario failed, rather than an invariant.
    pub is_expectation: bool,
    /// The lookup that violated the expectation, if one did.
    lookup: Option<LookupFocus>,
}

/// What a failure directly concerns.
struct Subject {
    /// The topic of the incidents that the expectation tests.
    topic: Option<Topic>,
    /// The names, addresses and keys of the violation that occur in the trace.
    objects: Vec<String>,
    /// The hosts of the violation.
    hosts: SortedSet<ActorId>,
}

/// The hosts that a failure involves, whether or not the violation names them.
struct Involvement {
    /// The hosts that took part in the latest actions on the objects of the failure.
    hosts: SortedSet<ActorId>,
    /// The time of the last such action.
    quiet_since: SimTime,
    /// The hosts that have lost a message to an involved host after `quiet_since`. They may have
    /// had to take over from that host, so their actions help explain why they did not.
    survivors: SortedSet<ActorId>,
}

/// What tells a failed lookup from the others in the trace.
struct LookupFocus {
    client: ActorId,
    started: SimTime,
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
        let subject = Subject::of(diagnosis, at, trace, findings);
        let has_own_start = violation.lookup.is_none() && violation.since > SimTime::ZERO;
        let lookup = violation.lookup.as_ref();
        Focus {
            description: violation.description.clone(),
            since: has_own_start.then_some(violation.since),
            at,
            involvement: Involvement::of(&subject, at, trace),
            subject,
            is_expectation: violation.invariant.is_none(),
            lookup: lookup.map(|lookup| LookupFocus::of(lookup, diagnosis.plan, trace)),
        }
    }

    /// Returns whether an action is of the kind that the expectation tests, such as the logging of
    /// event 1148.
    pub(crate) fn is_on_topic(&self, action: &TracedAction) -> bool {
        self.subject.is_on_topic(action)
    }

    /// Returns whether `action` concerns an object of the failure.
    pub(super) fn is_about_object(&self, action: &TracedAction) -> bool {
        self.subject.is_about_object(action)
    }

    /// Returns the hosts that the failure names or involves.
    pub(super) fn parties(&self) -> impl Iterator<Item = ActorId> + '_ {
        self.subject.hosts.iter().chain(&self.involvement.hosts).copied()
    }

    /// Returns whether `action` is merely the start or the end of the lookup that failed.
    pub(super) fn is_the_lookup(&self, action: &TracedAction) -> bool {
        let incident = &action.incident;
        let Some(lookup) = &self.lookup else { return false };
        let is_start = incident.at == lookup.started && incident.kind == IncidentKind::Routine;
        let is_end = incident.at == self.at;
        incident.actor == lookup.client && action.message.is_none() && (is_start || is_end)
    }

    /// Returns whether `action` belongs to another client's lookup of the same name.
    pub(super) fn is_of_other_client(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let Some(LookupFocus { other_clients, .. }) = &self.lookup else { return false };
        let involves_other_client = |action: &TracedAction| {
            let receiver = action.message.as_ref().and_then(|message| message.to);
            receiver.is_some_and(|host| other_clients.contains(&host))
                || other_clients.contains(&action.incident.actor)
        };
        involves_other_client(action)
            || trace.triggered_by(action).is_some_and(involves_other_client)
    }

    /// Returns whether the failure names `host`.
    pub(super) fn names(&self, host: ActorId) -> bool {
        self.subject.hosts.contains(&host)
    }

    /// Returns the relevance of an action to the failure, or `None` if it is unrelated.
    pub(crate) fn relevance(&self, action: &TracedAction) -> Option<Relevance> {
        let incident = &action.incident;
        if let Some(relevance) = self.subject.relevance(action) {
            return Some(relevance);
        }
        let Involvement { hosts, quiet_since, survivors } = &self.involvement;
        let survives = survivors.contains(&incident.actor) && incident.at > *quiet_since;
        let may_matter = concerns_whole_host(action) || self.subject.objects.is_empty();
        let is_involved = may_matter && hosts.contains(&incident.actor);
        (survives || is_involved).then_some(Relevance::Involved)
    }
}

impl Subject {
    fn of(
        diagnosis: &Diagnosis<'_>,
        at: SimTime,
        trace: &CausalTrace,
        findings: &Findings,
    ) -> Subject {
        let violation = diagnosis.violation;
        let mut hosts = SortedSet::new();
        // `why --diff` may trace another plan, which numbers its hosts differently.
        for name in violation.host_names.iter().chain(&findings.subjects) {
            if let Some(host) = diagnosis.plan.host(name) {
                hosts.insert(ActorId(host.0));
            }
        }
        let host_actions = || trace.actions.iter().filter(|action| is_by_host(action));
        let mut objects = [&violation.objects[..], &findings.objects].concat();
        objects
            .retain(|object| host_actions().any(|action| action.incident.about.contains(object)));

        let has_findings = !findings.subjects.is_empty() || !findings.objects.is_empty();
        if at < violation.at
            && !has_findings
            && let Some(last) = host_actions().rfind(|action| action.message.is_none())
        {
            // A metric exceeded its limit at `at`, because of the action that has just completed.
            hosts.insert(last.incident.actor);
            objects.extend_from_slice(&last.incident.about);
        }
        if objects.is_empty() {
            // The failure names no object, so use the objects of the message that triggered it.
            for action in trace.actions.iter().rev().take_while(|action| action.incident.at == at) {
                if hosts.contains(&action.incident.actor)
                    && let Some(message) = trace.triggered_by(action)
                {
                    objects.clone_from(&message.incident.about);
                    break;
                }
            }
        }

        let topic = match diagnosis.expectation().map(|expect| &expect.condition.evaluation) {
            Some(ConditionEvaluation::Event(_, id)) => Some(Topic::Logged(*id)),
            _ => None,
        };
        Subject { topic, objects, hosts }
    }

    fn is_on_topic(&self, action: &TracedAction) -> bool {
        self.topic.is_some() && action.incident.topic == self.topic
    }

    fn is_about_object(&self, action: &TracedAction) -> bool {
        self.objects.iter().any(|object| action.incident.about.contains(object))
    }

    /// Returns the relevance of `action`, if it is at least [`Relevance::Host`].
    fn relevance(&self, action: &TracedAction) -> Option<Relevance> {
        let is_named = parties(action).any(|party| self.hosts.contains(&party));
        // The event that the expectation tests is relevant whichever name it concerns.
        if self.is_about_object(action) || self.is_on_topic(action) {
            return Some(if is_named { Relevance::Both } else { Relevance::Object });
        }
        let is_of_host = concerns_whole_host(action);
        if self.objects.is_empty() && (is_named || self.hosts.is_empty()) {
            // The host itself is the object. Most of its names and files are unrelated to the failure.
            return Some(if is_of_host { Relevance::Object } else { Relevance::Host });
        }
        (is_named && is_of_host).then_some(Relevance::Host)
    }
}

impl Involvement {
    fn of(subject: &Subject, failed_at: SimTime, trace: &CausalTrace) -> Involvement {
        let latest_first = || trace.actions.iter().rev();
        let mut on_objects = latest_first()
            .filter(|action| subject.relevance(action) >= Some(Relevance::Object))
            .peekable();
        let quiet_since = on_objects.peek().map_or(failed_at, |action| action.incident.at);
        let hosts = SortedSet::from_iter(on_objects.take(INVOLVING_ACTIONS).flat_map(parties));

        let mut survivors = SortedSet::new();
        for action in latest_first().take_while(|action| action.incident.at > quiet_since) {
            let Some(MessageDelivery { to: Some(to), lost, .. }) = &action.message else {
                continue;
            };
            if !lost.is_empty() && hosts.contains(to) && action.incident.about.is_empty() {
                survivors.insert(action.incident.actor);
            }
        }
        Involvement { hosts, quiet_since, survivors }
    }
}

impl LookupFocus {
    fn of(lookup: &FailedLookup, plan: &Plan, trace: &CausalTrace) -> LookupFocus {
        let client = ActorId(lookup.client.0);
        let name = lookup.name.to_string();
        let mut other_clients = SortedSet::new();
        for TracedAction { incident, .. } in &trace.actions {
            let actor = incident.actor;
            let is_same_lookup = incident.about.contains(&name) && incident.is_lookup_result();
            // A server may perform lookups too, but its actions are part of the path.
            if is_same_lookup && actor != client && !plan.hosts[actor.0 as usize].has_server {
                other_clients.insert(actor);
            }
        }
        LookupFocus { client, started: lookup.started, other_clients }
    }
}

/// Returns whether `action` is neither an operator's step, nor the start or end of a fault.
fn is_by_host(action: &TracedAction) -> bool {
    !matches!(action.incident.kind, IncidentKind::Step | IncidentKind::Fault | IncidentKind::Heal)
}

/// Returns whether `action` matters to its host as a whole. An event that the timeline shows does,
/// whatever it is about.
fn concerns_whole_host(action: &TracedAction) -> bool {
    action.incident.about.is_empty() || action.incident.kind == IncidentKind::Notable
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
