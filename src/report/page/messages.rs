//! Serializes the rows of the message diagram, of which `page.js` draws the visible ones.

use crate::command::replay_command;
use crate::format::{clock, escape};
use crate::html::Html;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::{Excerpt, Incident, IncidentKind, MessageDelivery, RunResult};
use winstorm_scenario::{HostRef, Plan};

/// An interner that numbers values in order of first appearance. Rows refer to values by number.
struct Interner<T>(BTreeMap<T, usize>);

impl<T: Ord> Interner<T> {
    fn intern(&mut self, value: T) -> usize {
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
    hosts: BTreeMap<u32, (&'a str, usize)>,
    rows: Vec<Value>,
    micros: u64,
}

pub(super) fn messages(page: &mut Html, result: &RunResult, plan: &Plan) {
    let mut excerpts: Vec<&Excerpt> =
        result.excerpts.iter().chain(result.why.iter().flat_map(|why| &why.excerpts)).collect();
    excerpts.sort_by_key(|excerpt| excerpt.from);
    // Number 0 stands for no text and for no transaction.
    let (texts, transactions) =
        (Interner([(String::new(), 0)].into()), Interner([(None, 0)].into()));
    let mut data = DiagramData {
        plan,
        texts,
        transactions,
        hosts: BTreeMap::new(),
        rows: Vec::new(),
        micros: 0,
    };
    let (end, mut covered, mut first_gap) =
        (SimTime::ZERO + result.sim_time, None::<SimTime>, None);
    for excerpt in
        excerpts.into_iter().chain([&Excerpt { from: end, until: end, rows: Vec::new() }])
    {
        if let Some(from) = covered.filter(|&covered| covered < excerpt.from) {
            first_gap.get_or_insert(from);
            let description =
                format!("from here to {} nothing was kept", clock(excerpt.from.as_secs_f64()));
            let row = json!([data.step_to(from), -1, "gap", data.texts.intern(description), 0]);
            data.rows.push(row);
        }
        let new = excerpt.rows.iter().filter(|row| Some(row.0.at) > covered);
        new.for_each(|(incident, letter)| data.add(incident, letter.as_ref()));
        covered = covered.max(Some(excerpt.until));
    }
    page.heading("Messages");
    page.markup(include_str!("messages.html").trim_end());
    if let Some(from) = first_gap.map(|from| from.since(SimTime::ZERO).secs()) {
        let stretch = format!("{from}s..{}s", (from + 60).min(result.sim_time.secs()));
        page.markup(&format!(
            "<p class=\"soft\">This run is large: kept are its start and the time around faults, \
             steps and its first failure. Any other stretch, however long, comes with <code>{} \
             --messages {stretch} --out DIR</code></p>",
            escape(&replay_command(result))
        ));
    }
    let texts = BTreeMap::from_iter(data.texts.0.into_iter().map(|(text, number)| (number, text)));
    let all = json!({
        "end": result.sim_time.as_secs_f64(), "hosts": data.hosts, "texts": Vec::from_iter(texts.into_values()), "rows": data.rows,
    });
    // Escape `<`, so that no text can close the script element.
    let all = all.to_string().replace('<', "\\u003c");
    page.markup(&format!("<script id=\"data\" type=\"application/json\">{all}</script>"));
}

impl DiagramData<'_> {
    /// Sets the diagram's current time to `at`, and returns the number of microseconds since the
    /// previous row.
    fn step_to(&mut self, at: SimTime) -> u64 {
        (at.0 / 1000).saturating_sub(std::mem::replace(&mut self.micros, at.0 / 1000))
    }

    /// Adds the actor's host to the diagram and returns its index. Returns -1 if `actor` is `None`
    /// or is not a host, such as a fault or the operator.
    fn host(&mut self, actor: Option<ActorId>) -> i64 {
        let Some(host) =
            actor.map(|actor| HostRef(actor.0)).filter(|host| host.index() < self.plan.hosts.len())
        else {
            return -1;
        };
        let (plan, texts) = (self.plan, &mut self.texts);
        self.hosts.entry(host.0).or_insert_with(|| {
            (plan.name_of(host), texts.intern(plan.group_of(host).template.clone()))
        });
        host.0.into()
    }

    /// Adds a diagram row for `incident`. The row is a JSON array of five items: the microseconds
    /// since the previous row, the host, the kind of incident, its description, and its subject.
    ///
    /// The row of a message has five more items: its label, its transaction, its destination, a
    /// list of `[receiver, delay in microseconds]`, and a list of
    /// `[cause of loss, host that missed it]`.
    fn add(&mut self, incident: &Incident, letter: Option<&MessageDelivery>) {
        let (step, host) = (self.step_to(incident.at), self.host(Some(incident.actor)));
        let about = incident.about.first().filter(|_| incident.kind < IncidentKind::Step).cloned();
        let [description, about] = [incident.description.clone(), about.unwrap_or_default()]
            .map(|text| self.texts.intern(text));
        let Some(letter) = letter else {
            return self.rows.push(json!([step, host, incident.kind, description, about]));
        };
        let taken = Vec::from_iter(
            letter
                .taken
                .iter()
                .map(|&(by, at)| (self.host(Some(by)), at.since(incident.at).0 / 1000)),
        );
        let lost = Vec::from_iter(
            letter
                .lost
                .iter()
                .map(|&(cause, by)| (self.texts.intern(cause.to_string()), self.host(by))),
        );
        let (label, to) = (self.texts.intern(letter.label.clone()), self.host(letter.to));
        let transaction = self.transactions.intern(letter.transaction);
        self.rows.push(json!([
            step,
            host,
            incident.kind,
            description,
            about,
            label,
            transaction,
            to,
            taken,
            lost
        ]));
    }
}
