//! Serializes the rows of the message diagram, of which the page draws the visible ones.

use crate::format::{clock, sorted_by_key};
use serde_json::{Value, json};
use winstorm_base::{ActorId, SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excerpt, Incident, IncidentKind, MessageDelivery};
use winstorm_sim::HostId;

/// An interner that numbers values in order of first appearance. Rows refer to values by number.
#[derive(Default)]
pub(super) struct Interner<T>(SortedMap<T, usize>);

impl<T: Ord> Interner<T> {
    /// Returns the values in the order of their numbers.
    pub(super) fn into_list(self) -> Vec<T> {
        sorted_by_key(self.0, |(_, number)| *number).into_iter().map(|(value, _)| value).collect()
    }

    pub(super) fn intern(&mut self, value: T) -> usize {
        let next = self.0.len();
        *self.0.entry(value).or_insert(next)
    }
}

struct DiagramData<'a> {
    plan: &'a Plan,
    texts: Interner<String>,
    transactions: Interner<Option<u64>>,
    /// The hosts that appear in the diagram, keyed by host index. Each value holds the host's name
    /// and the name of the scenario entry that defines the host. The entry's name is stored as an
    /// index into `texts`.
    hosts: SortedMap<u32, (&'a str, usize)>,
    rows: Vec<Value>,
    micros: u64,
}

/// Converts a time to microseconds, the unit of all times on a page. The time is rounded up, so that
/// the state at the time of an event includes that event.
pub fn micros(at: SimTime) -> u64 {
    at.0.div_ceil(1000)
}

/// Returns the `PackedMessages` of `excerpts`, and the start of the first gap between two of them.
pub fn messages(excerpts: Vec<&Excerpt>, plan: &Plan) -> (Value, Option<SimTime>) {
    let excerpts = sorted_by_key(excerpts, |excerpt| excerpt.from);
    let (texts, transactions, hosts, rows) = Default::default();
    let mut data = DiagramData { plan, texts, transactions, hosts, rows, micros: 0 };
    // Number 0 stands for no text and for no transaction.
    data.texts.intern(String::new());
    data.transactions.intern(None);
    let (mut covered, mut first_gap) = (None::<SimTime>, None);
    for excerpt in excerpts {
        if let Some(from) = covered.filter(|&covered| covered < excerpt.from) {
            first_gap.get_or_insert(from);
            let description = format!(
                "Messages from here to {} were not recorded.",
                clock(excerpt.from.as_secs_f64())
            );
            let row = json!([data.step_to(from), -1, "gap", data.texts.intern(description), 0]);
            data.rows.push(row);
        }
        let new = excerpt.rows.iter().filter(|row| Some(row.0.at) > covered);
        new.for_each(|(incident, delivery)| data.add(incident, delivery.as_ref()));
        covered = covered.max(Some(excerpt.until));
    }
    let mut all = json!({ "hosts": data.hosts, "texts": data.texts.into_list() });
    all["rows"] = data.rows.into();
    (all, first_gap)
}

impl DiagramData<'_> {
    /// Sets the diagram's current time to `at`, and returns the number of microseconds since the
    /// previous row.
    fn step_to(&mut self, at: SimTime) -> u64 {
        micros(at).saturating_sub(std::mem::replace(&mut self.micros, micros(at)))
    }

    /// Adds the actor's host to the diagram and returns its index. Returns -1 if `actor` is `None`
    /// or is not a host, such as a fault or the operator.
    fn host(&mut self, actor: Option<ActorId>) -> i64 {
        let host = actor.map(|actor| HostId(actor.0));
        let Some(host) = host.filter(|it| it.index() < self.plan.hosts.len()) else { return -1 };
        let (plan, texts) = (self.plan, &mut self.texts);
        self.hosts.entry(host.0).or_insert_with(|| {
            (plan.name_of(host), texts.intern(plan.group_of(host).template.clone()))
        });
        host.0.into()
    }

    /// Adds a diagram row for `incident`. The row is a JSON array of five items: the microseconds
    /// since the previous row, the host, the kind of incident, its description, and its subject.
    ///
    /// The row of a message has seven more items: its label, its transaction, its destination, a
    /// list of `[receiver, delay in microseconds]`, a list of
    /// `[cause of loss, host that missed it]`, its protocol, and its [`MessageDelivery::position`].
    fn add(&mut self, incident: &Incident, delivery: Option<&MessageDelivery>) {
        let (step, host) = (self.step_to(incident.at), self.host(Some(incident.actor)));
        let about = incident.about.first().filter(|_| incident.kind < IncidentKind::Step).cloned();
        let [text, about] = [incident.description.clone(), about.unwrap_or_default()]
            .map(|text| self.texts.intern(text));
        // The view offers to explain a lookup that failed or was slow, which is never routine.
        let is_harmed_lookup =
            incident.is_lookup_result() && incident.kind == IncidentKind::Decision;
        let kind = if is_harmed_lookup { json!("lookup") } else { json!(incident.kind) };
        let mut row = vec![json!(step), json!(host), kind, json!(text), json!(about)];
        if let Some(delivery) = delivery {
            let receiver =
                |&(by, at): &(_, SimTime)| (self.host(Some(by)), at.since(incident.at).0 / 1000);
            let taken = Vec::from_iter(delivery.taken.iter().map(receiver));
            let lost = delivery.lost.iter();
            let lost =
                lost.map(|&(cause, by)| (self.texts.intern(cause.to_string()), self.host(by)));
            let lost = Vec::from_iter(lost);
            let (label, to) = (self.texts.intern(delivery.label.clone()), self.host(delivery.to));
            let transaction = self.transactions.intern(delivery.transaction);
            row.extend([json!(label), json!(transaction), json!(to), json!(taken), json!(lost)]);
            row.extend([
                json!(self.texts.intern(delivery.protocol.into())),
                json!(delivery.position),
            ]);
        }
        self.rows.push(row.into());
    }
}
