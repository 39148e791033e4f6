//! The timeline of a run: its notable events, and its faults as they occurred.

use std::fmt::Display;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{ActorId, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{
    EventOrigin, FaultSpan, Incident, IncidentKind, NotableEvent, PacketsHit, Topic,
};
use winstorm_scenario::{
    Annotation, Occurrence, Plan, Selection, StepRef, describe_hosts, host_name_at,
};
use winstorm_sim::{HostEvent, HostEventKind, HostId, LogEntry, World};

/// The maximum number of notable events kept in the timeline. Without a limit, a burst of activity
/// could add thousands of identical events.
const NOTABLE_MAX: usize = 400;
/// The same limit for a timeline that is written to a file or as JSON.
const LONG_NOTABLE_MAX: usize = 100_000;
/// The approximate maximum length in bytes of a step's line in the timeline. Outcomes of the step
/// are appended to the line until it reaches this length. A trace still shows all outcomes.
const STEP_TEXT_MAX: usize = 400;
/// The end of a step's line that lacks some outcomes.
const MORE_OUTCOMES: &str = "; and more (use --trace)";

/// A recorder of the notable events of a run. While tracing is on, it also collects the incidents
/// of the event being processed.
#[derive(Clone)]
pub(crate) struct Timeline {
    pub(crate) plan: Arc<Plan>,
    pub(crate) notable: Vec<NotableEvent>,
    pub(crate) notable_left_out: u64,
    /// Whether [`LONG_NOTABLE_MAX`] applies.
    pub(crate) is_long: bool,
    /// The index of the latest line of each step in `notable`, so that its outcome can be appended.
    step_indices: SortedMap<StepRef, usize>,
    /// The number of lines of steps in `notable`.
    step_lines: usize,
    /// The steps whose lines have been closed with [`MORE_OUTCOMES`].
    full_steps: SortedSet<StepRef>,
    /// While tracing, every incident of the current event, including those omitted from the
    /// timeline.
    pub(crate) incidents: Option<Vec<Incident>>,
    pub(crate) operator: ActorId,
    /// The kinds of event log entry seen so far, used to keep repetitions out of the timeline. Each
    /// item holds the logging host, the event ID and the name of the server that the entry is
    /// about, if any.
    logged_by: SortedSet<(HostId, u16, Option<String>)>,
    /// The current address of each host.
    address: Vec<Ipv4Addr>,
}

impl Timeline {
    pub(crate) fn new(plan: Arc<Plan>) -> Timeline {
        let address = plan.hosts.iter().map(|host| host.address).collect();
        Timeline {
            plan,
            notable: Vec::new(),
            notable_left_out: 0,
            is_long: false,
            step_indices: SortedMap::new(),
            step_lines: 0,
            full_steps: SortedSet::new(),
            incidents: None,
            operator: ActorId::default(),
            logged_by: SortedSet::new(),
            address,
        }
    }

    /// Records the host events that are not specific to a protocol.
    pub(crate) fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World) {
        let at = host_event.at;
        let host = host_event.host;
        match host_event.kind {
            // A host that obtains its address later has none yet, regardless of the plan.
            HostEventKind::Up => self.address[host.index()] = world.host(host_event.host).address(),
            HostEventKind::Moved => {
                let new = world.host(host_event.host).address();
                let old = std::mem::replace(&mut self.address[host.index()], new);
                match (old.is_unspecified(), new.is_unspecified()) {
                    _ if old == new => {}
                    (true, _) => self.note(at, host, format!("gets IP address {new}")),
                    (_, true) => self.note(at, host, "loses its IP address".into()),
                    _ => self.note(at, host, format!("changes its IP address from {old} to {new}")),
                }
            }
            HostEventKind::Logged(entry) if !entry.is_reported => {
                let LogEntry { id, message, name, peer, is_rare, .. } = entry;
                let server = peer.and_then(|peer| self.plan.name_server_at(peer));
                let server = server.map(|server| server.name.clone());
                let is_new = self.logged_by.insert((host, id, server.clone())) || is_rare;
                if is_new || self.incidents.is_some() {
                    let peer = server.or_else(|| Some(host_name_at(&self.plan, world, peer?)));
                    let about = Vec::from_iter(name.iter().map(ToString::to_string).chain(peer));
                    let colon = if about.is_empty() { "" } else { ": " };
                    let text = format!("logs event {id} ({message}){colon}{}", about.join(", "));
                    self.trace(at, ActorId(host.0), || {
                        let about = name.iter().map(ToString::to_string).collect();
                        let annotation =
                            Annotation::new(IncidentKind::Notable, text.clone(), about);
                        Annotation { topic: Some(Topic::Logged(id.into())), ..annotation }
                    });
                    if is_new {
                        self.add_host_line(at, host, text, Vec::new());
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns the spans of the faults that occurred, for shading in charts.
    pub(crate) fn spans(
        &self,
        end: SimTime,
        occurrences: &[Occurrence],
        packets_hit: impl Fn(&Occurrence) -> Option<PacketsHit>,
    ) -> Vec<FaultSpan> {
        let span = |occurrence: &Occurrence| {
            let span = self.span(end, occurrence, occurrence.why_no_effect());
            FaultSpan {
                packets: packets_hit(occurrence).filter(|_| span.until > span.from),
                ..span
            }
        };
        occurrences.iter().filter(|occurrence| occurrence.from <= end).map(span).collect()
    }

    fn span(
        &self,
        end: SimTime,
        occurrence: &Occurrence,
        why_no_effect: Option<&str>,
    ) -> FaultSpan {
        let fault = &self.plan.faults[occurrence.fault.index()];
        let last = if fault.what.is_instantaneous { occurrence.from } else { end };
        let until = occurrence.repaired_at.or(occurrence.until).unwrap_or(last).min(end);
        let hits_hosts = fault.what.hosts.is_some() || !occurrence.hosts.is_empty();
        let hosts = || describe_hosts(&self.plan, &occurrence.hosts);
        let hit = match (hits_hosts, why_no_effect) {
            (false, None) if let Some(choice) = &fault.what.choice => {
                abbreviate_list(choice.names(&occurrence.chosen_parts))
            }
            (false, why) => why.unwrap_or_default().into(),
            (true, None) if occurrence.effective_from.is_some() => {
                format!("{}, already off at first", hosts())
            }
            (true, None) => hosts(),
            (true, Some(why)) => format!("{}, {why}", hosts()),
        };
        let action = &fault.what.description;
        let is_chosen =
            fault.what.hosts.as_ref().is_some_and(|hosts| hosts.selection != Selection::All);
        // The description of a fault names its targets, but not the outcome of a choice among them.
        let is_plain = why_no_effect.is_none() && occurrence.effective_from.is_none();
        let names_targets = fault.what.hosts.is_some() && !is_chosen;
        let is_implied = hit.is_empty() || (is_plain && names_targets);
        // A default label repeats the scenario's syntax, whose words may also be names of hosts.
        let is_in_word = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
        let is_named_after_hosts = (fault.has_own_label || !is_chosen)
            && fault.label.split(|c| !is_in_word(c)).any(|word| word == hit);
        FaultSpan {
            name: fault.label.clone(),
            description: if is_implied { action.clone() } else { format!("{action} ({hit})") },
            has_default_name: !fault.has_own_label,
            from: occurrence.from,
            until,
            hit,
            is_named_after_hosts,
            hosts: occurrence.hosts.clone(),
            chosen_parts: occurrence.chosen_parts.clone(),
            had_no_effect: why_no_effect.is_some(),
            acts_on_network: occurrence.acts_on_network()
                && (!occurrence.stops_hosts || occurrence.hosts.is_empty()),
            effective_from: occurrence.effective_from,
            ..FaultSpan::default()
        }
    }

    /// Adds the start or end of a fault to the trace, if tracing is on. Does not affect the
    /// timeline, whose faults come from [`Timeline::spans`].
    pub(crate) fn trace_fault(
        &mut self,
        at: SimTime,
        by: ActorId,
        occurrence: &Occurrence,
        kind: IncidentKind,
    ) {
        if self.incidents.is_some() {
            let description = if kind == IncidentKind::Fault {
                // Whether the fault will affect any read or write is not known yet.
                self.span(at, occurrence, occurrence.no_effect_reason).start_text()
            } else {
                self.span(at, occurrence, occurrence.why_no_effect()).end_text()
            };
            let victims =
                occurrence.hosts.iter().map(|&host| self.plan.name_of(host).into()).collect();
            self.trace(at, by, || Annotation::new(kind, description, victims));
        }
    }

    /// Adds an incident to the trace only. Does nothing unless tracing is on.
    #[inline]
    pub(crate) fn trace(
        &mut self,
        at: SimTime,
        actor: ActorId,
        annotation: impl FnOnce() -> Annotation,
    ) {
        if self.incidents.is_some() {
            self.add_incident(at, actor, annotation());
        }
    }

    fn add_incident(&mut self, at: SimTime, actor: ActorId, annotation: Annotation) {
        let Some(incidents) = &mut self.incidents else { return };
        let Annotation { kind, mut description, mut about, topic } = annotation;
        for text in about.iter_mut().chain([&mut description]) {
            self.plan.code_page.decode_escapes(text);
        }
        // Skip duplicates: a protocol may describe a generic host event for its own servers too.
        let mut recent = incidents.iter().rev().take(8);
        if !recent.any(|known| known.actor == actor && known.description == description) {
            incidents.push(Incident { at, actor, kind, description, about, topic });
        }
    }

    pub(crate) fn note(&mut self, at: SimTime, host: HostId, what: String) {
        self.note_about(at, host, what, &[]);
    }

    /// Adds an event of `host` that concerns `objects` to the timeline and the trace.
    pub(crate) fn note_about(
        &mut self,
        at: SimTime,
        host: HostId,
        what: String,
        objects: &[&dyn Display],
    ) {
        let about = Vec::from_iter(objects.iter().map(ToString::to_string));
        self.trace(at, ActorId(host.0), || {
            Annotation::new(IncidentKind::Notable, what.clone(), about.clone())
        });
        self.add_host_line(at, host, what, about);
    }

    /// Like `note_about`, for the loss of edits to `object`.
    pub(crate) fn note_lost_edit(
        &mut self,
        at: SimTime,
        host: HostId,
        what: String,
        object: &dyn Display,
    ) {
        let index = self.notable.len();
        self.note_about(at, host, what, &[object]);
        // A full timeline has left the event out.
        if let Some(event) = self.notable.get_mut(index) {
            event.is_lost_edit = true;
        }
    }

    /// Inserts an event of `host` into the timeline, after the other events up to the time `at`.
    pub(crate) fn note_earlier(&mut self, at: SimTime, host: HostId, what: String) {
        let place = self.notable.partition_point(|earlier| earlier.at <= at);
        let count = self.notable.len();
        self.add_host_line(at, host, what, Vec::new());
        if self.notable.len() > count {
            self.notable[place..].rotate_right(1);
            for index in self.step_indices.values_mut().filter(|index| **index >= place) {
                *index += 1;
            }
        }
    }

    /// Adds an event of `host` to the timeline only.
    fn add_host_line(&mut self, at: SimTime, host: HostId, what: String, about: Vec<String>) {
        let who = self.plan.name_of(host).into();
        self.push_notable(NotableEvent {
            at,
            who,
            what,
            about,
            by: EventOrigin::Host,
            is_lost_edit: false,
        });
    }

    /// Adds an incident that concerns no particular object to the trace, if tracing is on.
    pub(crate) fn trace_text(&mut self, at: SimTime, by: ActorId, kind: IncidentKind, text: &str) {
        self.trace(at, by, || Annotation::new(kind, text.into(), Vec::new()));
    }

    /// Records that a step was executed, with the description `what`.
    pub(crate) fn record_step(&mut self, at: SimTime, step: StepRef, what: String) {
        self.trace_text(at, self.operator, IncidentKind::Step, &what);
        self.step_indices.insert(step, self.notable.len());
        self.step_lines += 1;
        self.full_steps.remove(&step);
        self.push_notable(NotableEvent {
            at,
            who: "operator".into(),
            what,
            about: Vec::new(),
            by: EventOrigin::Step,
            is_lost_edit: false,
        });
    }

    /// Appends `outcome` to the timeline line of `step`. Use this for an outcome that becomes known
    /// some time after the step was executed.
    pub(crate) fn record_step_outcome(&mut self, at: SimTime, step: StepRef, outcome: &str) {
        let place = self.step_indices[&step];
        let description = format!("result of `{}`: {outcome}", self.notable[place].what);
        self.trace_text(at, self.operator, IncidentKind::Step, &description);
        let reported = &mut self.notable[place].what;
        if reported.len() < STEP_TEXT_MAX {
            reported.extend(["; ", outcome]);
        } else if self.full_steps.insert(step) {
            reported.push_str(MORE_OUTCOMES);
        }
    }

    /// Appends an event to the timeline, from which the summary, report page, charts and JSON are
    /// generated.
    fn push_notable(&mut self, event: NotableEvent) {
        let limit = if self.is_long { LONG_NOTABLE_MAX } else { NOTABLE_MAX };
        // The scenario bounds the number of steps, so they are never omitted.
        let has_room = self.notable.len() < limit + self.step_lines;
        if has_room || event.by == EventOrigin::Step {
            self.notable.push(event);
        } else {
            self.notable_left_out += 1;
        }
    }
}
