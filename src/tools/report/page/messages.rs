//! Serializes the rows of the message diagram, of which the page draws the visible ones.

use crate::format::{clock, sorted_by_key};
use serde::Serialize;
use std::borrow::Cow;
use ts_rs::TS;
use winstorm_base::{ActorId, SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excerpt, Incident, IncidentKind, MessageDelivery};
use winstorm_sim::HostId;

/// The rows of a message diagram, which refer to `hosts` and `texts` by index.
#[derive(Serialize, TS)]
pub struct PackedMessages {
    #[ts(type = "Record<number, [name: string, entry: number]>")]
    hosts: SortedMap<u32, (String, usize)>,
    texts: Vec<String>,
    rows: Vec<PackedRow>,
}

/// A row of the diagram. Rows are arrays, because keys would multiply the size of a page.
///
/// Every row has five items: the microseconds since the previous row, the host or -1, the kind, the
/// description, and the subject. A message has seven more: its label, its transaction, its destination,
/// a list of `[receiver, delay in microseconds]`, a list of `[cause of loss, host that missed it]`, its
/// protocol, and its [`MessageDelivery::position`].
#[derive(Serialize, TS)]
#[serde(untagged)]
enum PackedRow {
    Event(u64, i64, RowKind, usize, usize),
    Message(
        u64,
        i64,
        RowKind,
        usize,
        usize,
        usize,
        usize,
        i64,
        Vec<(i64, u64)>,
        Vec<(usize, i64)>,
        usize,
        u32,
    ),
}

#[derive(Serialize, TS)]
#[serde(rename_all = "lowercase")]
enum RowKind {
    Gap,
    Lookup,
    #[serde(untagged)]
    Incident(IncidentKind),
}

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
    texts: Interner<Cow<'a, str>>,
    transactions: Interner<Option<u64>>,
    /// The hosts that appear in the diagram, keyed by host index. Each value holds the host's name
    /// and the name of the scenario entry that defines the host. The entry's name is stored as an
    /// index into `texts`.
    hosts: SortedMap<u32, (String, usize)>,
    rows: Vec<PackedRow>,
    micros: u64,
}

/// Converts a time to microseconds, the unit of all times on a page. The time is rounded up, so that
/// the state at the time of an event includes that event.
pub fn micros(at: SimTime) -> u64 {
    at.0.div_ceil(1000)
}

/// Returns the `PackedMessages` of `excerpts`, and the start of the first gap between two of them.
pub fn messages(excerpts: Vec<&Excerpt>, plan: &Plan) -> (PackedMessages, Option<SimTime>) {
    let excerpts = sorted_by_key(excerpts, |excerpt| excerpt.from);
    let (texts, transactions, hosts, rows) = Default::default();
    let mut data = DiagramData { plan, texts, transactions, hosts, rows, micros: 0 };
    // Number 0 stands for no text and for no transaction.
    data.texts.intern("".into());
    data.transactions.intern(None);
    let (mut covered, mut first_gap) = (None::<SimTime>, None);
    for excerpt in excerpts {
        if let Some(from) = covered.filter(|&covered| covered < excerpt.from) {
            first_gap.get_or_insert(from);
            let description = format!(
                "Messages from here to {} were not recorded.",
                clock(excerpt.from.as_secs_f64())
            );
            let text = data.texts.intern(description.into());
            let row = PackedRow::Event(data.step_to(from), -1, RowKind::Gap, text, 0);
            data.rows.push(row);
        }
        for (incident, delivery) in &excerpt.rows {
            if Some(incident.at) > covered {
                data.add(incident, delivery.as_ref());
            }
        }
        covered = covered.max(Some(excerpt.until));
    }
    let texts = data.texts.into_list().into_iter().map(Cow::into_owned).collect();
    (PackedMessages { hosts: data.hosts, texts, rows: data.rows }, first_gap)
}

impl<'a> DiagramData<'a> {
    /// Sets the diagram's current time to `at`, and returns the number of microseconds since the
    /// previous row.
    fn step_to(&mut self, at: SimTime) -> u64 {
        micros(at).saturating_sub(std::mem::replace(&mut self.micros, micros(at)))
    }

    /// Adds the actor's host to the diagram and returns its index. Returns -1 if `actor` is `None`
    /// or is not a host, such as a fault or the operator.
    fn host(&mut self, actor: Option<ActorId>) -> i64 {
        let host = actor.map(|actor| HostId(actor.0));
        let Some(host) = host.filter(|id| id.index() < self.plan.hosts.len()) else { return -1 };
        let (plan, texts) = (self.plan, &mut self.texts);
        self.hosts.entry(host.0).or_insert_with(|| {
            (plan.name_of(host).into(), texts.intern(plan.group_of(host).template.as_str().into()))
        });
        host.0.into()
    }

    /// Adds a diagram row for `incident`.
    fn add(&mut self, incident: &'a Incident, delivery: Option<&'a MessageDelivery>) {
        let step = self.step_to(incident.at);
        let host = self.host(Some(incident.actor));
        let text = self.texts.intern(incident.description.as_str().into());
        let about = match incident.about.first() {
            Some(about) if incident.kind < IncidentKind::Step => self.texts.intern(about.into()),
            _ => 0,
        };
        // The view offers to explain a lookup that failed or was slow, which is never routine.
        let is_harmed_lookup =
            incident.is_lookup_result() && incident.kind == IncidentKind::Decision;
        let kind =
            if is_harmed_lookup { RowKind::Lookup } else { RowKind::Incident(incident.kind) };
        let row = if let Some(delivery) = delivery {
            let receiver =
                |&(by, at): &(_, SimTime)| (self.host(Some(by)), at.since(incident.at).0 / 1000);
            let taken = Vec::from_iter(delivery.taken.iter().map(receiver));
            let lost = delivery.lost.iter();
            let lost = lost
                .map(|&(cause, by)| (self.texts.intern(cause.to_string().into()), self.host(by)));
            let lost = Vec::from_iter(lost);
            let (label, to) =
                (self.texts.intern(delivery.label.as_str().into()), self.host(delivery.to));
            let transaction = self.transactions.intern(delivery.transaction);
            let protocol = self.texts.intern(delivery.protocol.into());
            PackedRow::Message(
                step,
                host,
                kind,
                text,
                about,
                label,
                transaction,
                to,
                taken,
                lost,
                protocol,
                delivery.position,
            )
        } else {
            PackedRow::Event(step, host, kind, text, about)
        };
        self.rows.push(row);
    }
}
