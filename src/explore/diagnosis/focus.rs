//! Determines the subject of a failure, and how relevant each traced action is to it.
//!
//! Conditions need not declare their subject. Hosts and objects have the same name everywhere, so
//! the subject is whatever the text of the failure mentions.

use super::causal_trace::{CausalTrace, TracedAction};
use super::failure::Diagnosis;
use crate::formatting::is_lookup_result;
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_scenario::metrics::{IncidentKind, MessageDelivery, mentions};

/// The number of recent actions that are examined to find the hosts involved in a failure.
///
/// An action counts only if it concerns something that the failure mentions, such as a name or a
/// group. A host is involved if it performed or received such an action.
const INVOLVING_ACTIONS: usize = 12;

/// How relevant an action is to a failure, from least to most.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Relevance {
    /// The action was performed by a host that the failure does not mention, but that recently
    /// interacted with the hosts or objects that it does mention.
    Involved,
    /// The action was performed or received by a host that the failure mentions. However, the
    /// action concerns none of the objects, such as names or groups, that the failure mentions.
    Host,
    /// The action concerns an object, such as a name or a group, that the failure mentions.
    Object,
    /// The action concerns an object that the failure mentions, and was performed or received by a
    /// host that the failure also mentions.
    Both,
}

/// The subject of a failure: the hosts and objects that it concerns.
pub(super) struct Focus {
    /// The description of the failure.
    pub description: String,
    /// The time of the failure.
    pub at: SimTime,
    /// The word stems of the expectation's description.
    topics: SortedSet<String>,
    /// The names, addresses and keys that the failure mentions.
    objects: Vec<String>,
    /// The hosts that the failure mentions.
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
    pub(super) fn of(
        diagnosis: &Diagnosis<'_>,
        at: SimTime,
        what: &str,
        trace: &CausalTrace,
    ) -> Focus {
        let condition = diagnosis.expectation().map_or("", |expect| &expect.condition.description);
        let of_hosts =
            trace.actions.iter().filter(|action| action.incident.kind < IncidentKind::Step);
        let known: SortedSet<&String> =
            of_hosts.flat_map(|action| &action.incident.about).collect();
        // Prefer the observed state to the expectation's text, which may cover all hosts.
        let objects = [what, condition].into_iter().map(|text| {
            Vec::from_iter(known.iter().filter(|it| mentions(text, it)).map(|it| it.to_string()))
        });
        let hosts = [what, condition].into_iter().map(|text| {
            let plan = diagnosis.plan;
            let named = plan.host_refs().filter(|&host| {
                mentions(text, plan.name_of(host)) || mentions(text, &plan.group_of(host).template)
            });
            SortedSet::from_iter(named.map(|host| ActorId(host.0)))
        });
        let topics = stems(condition).filter(|_| diagnosis.violation.invariant.is_none());
        let mut focus = Focus {
            objects: { objects }.find(|found| !found.is_empty()).unwrap_or_default(),
            hosts: { hosts }.find(|found| !found.is_empty()).unwrap_or_default(),
            topics: topics.map(String::from).collect(),
            involved: SortedSet::new(),
            quiet_since: at,
            survivors: SortedSet::new(),
            description: what.into(),
            at,
            is_expectation: diagnosis.violation.invariant.is_none(),
            lookup: None,
            other_clients: SortedSet::new(),
        };
        if let Some(lookup) = &diagnosis.violation.lookup {
            let (client, name) = (ActorId(lookup.client.0), lookup.name.to_string());
            let incidents = trace.actions.iter().map(|action| &action.incident);
            let lookups = incidents.filter(|it| it.about.contains(&name) && is_lookup_result(it));
            // A server may perform lookups too, but its actions are part of the path.
            let is_client = |it: &ActorId| !diagnosis.plan.hosts[it.0 as usize].has_server;
            let others = lookups.map(|it| it.actor).filter(|it| *it != client && is_client(it));
            (focus.lookup, focus.other_clients) =
                (Some((client, lookup.started)), others.collect());
        }
        if focus.objects.is_empty() {
            // The failure names no object, so use the objects of the message that triggered it.
            let mut last = trace.actions.iter().rev().take_while(|action| action.incident.at == at);
            let trigger = last.find_map(|action| {
                trace.triggered_by(action).filter(|_| focus.hosts.contains(&action.incident.actor))
            });
            focus.objects.extend(trigger.iter().flat_map(|message| message.incident.about.clone()));
        }
        let latest_first = trace.actions.iter().rev();
        let near = latest_first.filter(|action| focus.relevance(action) >= Some(Relevance::Object));
        let quiet = near.clone().next().map_or(at, |action| action.incident.at);
        focus.involved = near.take(INVOLVING_ACTIONS).flat_map(parties).collect();
        let since = trace.actions.iter().rev().take_while(|action| action.incident.at > quiet);
        let is_lost_call = |it: &MessageDelivery| {
            !it.lost.is_empty() && it.to.is_some_and(|to| focus.involved.contains(&to))
        };
        let calls = since.filter(|action| {
            action.incident.about.is_empty() && action.message.as_ref().is_some_and(is_lost_call)
        });
        focus.survivors = calls.map(|action| action.incident.actor).collect();
        focus.quiet_since = quiet;
        focus
    }

    /// Returns whether an action mentions the topic of the expectation, such as an election, a
    /// datagram or event 1148.
    pub(crate) fn is_on_topic(&self, action: &TracedAction) -> bool {
        self.objects.is_empty()
            && stems(&action.incident.description).any(|stem| self.topics.contains(stem))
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
        let actors = [Some(action), trace.triggered_by(action)].into_iter().flatten();
        let mut ends = actors.flat_map(|it| {
            it.message
                .as_ref()
                .and_then(|message| message.to)
                .into_iter()
                .chain([it.incident.actor])
        });
        ends.any(|host| self.other_clients.contains(&host))
    }

    /// Returns whether the failure names `host`.
    pub(super) fn names(&self, host: ActorId) -> bool {
        self.hosts.contains(&host)
    }

    /// Returns the relevance of an action to the failure, or `None` if it is unrelated.
    pub(crate) fn relevance(&self, action: &TracedAction) -> Option<Relevance> {
        let incident = &action.incident;
        let is_named = parties(action).any(|party| self.hosts.contains(&party));
        let is_about = |object: &String| match incident.about.is_empty() {
            true => mentions(&incident.description, object),
            false => incident.about.contains(object),
        };
        let is_whole = incident.about.is_empty() || self.objects.is_empty();
        match self.objects.iter().any(is_about) {
            true if is_named => Some(Relevance::Both),
            true => Some(Relevance::Object),
            false if self.objects.is_empty() && (is_named || self.hosts.is_empty()) => {
                // A host has many names and files, most of which are unrelated to the failure.
                Some(if incident.about.is_empty() { Relevance::Object } else { Relevance::Host })
            }
            false if is_whole && is_named => Some(Relevance::Host),
            false => {
                let survives =
                    self.survivors.contains(&incident.actor) && incident.at > self.quiet_since;
                (survives || is_whole && self.involved.contains(&incident.actor))
                    .then_some(Relevance::Involved)
            }
        }
    }

    /// Returns `true` if the fault or step in `action` directly targets the subject of the failure.
    /// A fault does so if it targets a host that the failure mentions. A step does so if its
    /// description names an object that the failure mentions.
    pub(crate) fn is_hit_by(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let is_victim =
            |&host: &ActorId| action.incident.about.iter().any(|it| it == trace.name(host));
        self.hosts.iter().any(is_victim)
            || self.objects.iter().any(|it| mentions(&action.incident.description, it))
    }

    /// Returns `true` if the fault or step in `action` may affect the hosts or objects involved in
    /// the failure. This is always assumed for a fault without target hosts, because such a fault
    /// affects the network.
    pub(crate) fn is_touched_by(&self, action: &TracedAction, trace: &CausalTrace) -> bool {
        let incident = &action.incident;
        let hosts = self.parties().map(|host| trace.name(host));
        let mut names = hosts.chain(self.objects.iter().map(String::as_str));
        incident.kind == IncidentKind::Fault && incident.about.is_empty()
            || names.any(|name| {
                mentions(&incident.description, name) || incident.about.iter().any(|it| it == name)
            })
    }
}

/// Returns the actor of an action, and its actual and intended recipients.
fn parties(action: &TracedAction) -> impl Iterator<Item = ActorId> + '_ {
    let others = action.message.iter().flat_map(|delivery| {
        let missed = delivery.lost.iter().filter_map(|lost| lost.1);
        delivery.to.into_iter().chain(delivery.taken.iter().map(|taken| taken.0)).chain(missed)
    });
    others.chain([action.incident.actor])
}

/// Extracts keywords from `text` for matching actions to the topic of an expectation.
///
/// Returns the first seven letters of each long lowercase word, and the first four digits of each
/// long number. Shorter words are skipped because they occur in every sentence.
fn stems(text: &str) -> impl Iterator<Item = &str> {
    text.split(' ').filter_map(|word| {
        let number = word.get(..4).filter(|stem| stem.bytes().all(|c| c.is_ascii_digit()));
        number.or(word.get(..7).filter(|stem| stem.bytes().all(|c| c.is_ascii_lowercase())))
    })
}
