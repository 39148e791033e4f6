//! Writes a trace for Perfetto (<https://ui.perfetto.dev>) in the JSON Trace Event Format.
//!
//! Each actor is a process. Its first thread holds its actions, sends and receives as
//! one-nanosecond slices, connected by a flow for each message. Each transaction and each fault
//! occurrence is a slice on its own thread, because Perfetto treats partly overlapping slices on
//! one track as an error. Times are relative to the start of the run: as a floating-point number of
//! microseconds, a calendar date is only precise to 128 ns.

use serde_json::{Value, json};
use std::io::{self, Write};
use winstorm_base::{ActorId, SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{FaultSpan, Incident, PacketDescription};
use winstorm_sim::net::DropCause;

/// The maximum number of sent messages that the writer remembers. If a message is forgotten before
/// it is received, the trace shows no arrow from its sender to its receiver.
const MESSAGES_MAX: usize = 200_000;

/// The idle time after which a transaction ends, and its number may be reused.
const TRANSACTION_TIMEOUT: SimDuration = SimDuration::from_mins(1);

/// Writes a Perfetto trace incrementally.
pub struct PerfettoWriter<W> {
    out: W,
    actors: Vec<String>,
    /// For each actor, the earliest time in nanoseconds for the next slice on its track, or `None`
    /// if it has no track yet.
    free_from: Vec<Option<u64>>,
    /// The most recently allocated thread ID in the trace.
    threads: u64,
    flows: u64,
    messages: SortedMap<u64, SentMessage>,
    transactions: SortedMap<u64, OpenTransaction>,
    /// The open transactions, ordered by their latest activity.
    by_age: SortedSet<(SimTime, u64)>,
}

#[derive(Clone)]
struct SentMessage {
    by: ActorId,
    slice_ns: u64,
    label: String,
    transaction: Option<u64>,
}

struct OpenTransaction {
    by: ActorId,
    name: String,
    from: SimTime,
    until: SimTime,
}

/// Formats nanoseconds exactly as microseconds, the unit of the format.
fn micros(ns: u64) -> String {
    format!("{}.{:03}", ns / 1000, ns % 1000)
}

/// Returns the process ID of `actor`, which is also the ID of its main thread. Perfetto treats
/// process 0 as the kernel's idle task, and process 1 holds the faults.
fn process_of(actor: ActorId) -> u64 {
    u64::from(actor.0) + 2
}

/// The ID of the process that holds the faults.
const FAULTS_PID: u64 = 1;

impl<W: Write> PerfettoWriter<W> {
    /// Starts a trace.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn new(mut out: W) -> io::Result<PerfettoWriter<W>> {
        let (pid, args) = (FAULTS_PID, json!({ "name": "faults" }));
        let first =
            json!({ "ph": "M", "name": "process_name", "pid": pid, "tid": pid, "args": args });
        write!(out, "{{\"displayTimeUnit\":\"ns\",\"traceEvents\":[\n{first}")?;
        let (actors, free_from, threads, flows, messages, transactions, by_age) =
            Default::default();
        Ok(Self { out, actors, free_from, threads, flows, messages, transactions, by_age })
    }

    /// Sets the names of the run's actors. Must be called before any event is recorded.
    pub fn set_actors(&mut self, actors: &[String]) {
        (self.actors, self.free_from) = (actors.to_vec(), vec![None; actors.len()]);
        self.threads = process_of(ActorId(actors.len() as u32));
    }

    /// Records an incident.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn incident(&mut self, incident: &Incident) -> io::Result<()> {
        let args = json!({ "kind": incident.kind });
        self.mark(incident.actor, incident.at, &incident.description, args).map(drop)
    }

    /// Records that the actor `by` sent a message.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn sent(
        &mut self,
        at: SimTime,
        message: u64,
        by: ActorId,
        packet: &PacketDescription,
    ) -> io::Result<()> {
        let args = json!({ "message": message, "says": packet.description });
        let slice_ns = self.mark(by, at, &format!("sends {}", packet.label), args)?;
        let (label, transaction) = (packet.label.clone(), packet.transaction);
        self.messages.insert(message, SentMessage { by, slice_ns, label, transaction });
        if self.messages.len() > MESSAGES_MAX {
            self.messages.pop_first();
        }
        self.close_transactions(SimTime(at.0.saturating_sub(TRANSACTION_TIMEOUT.0)))?;
        if let Some(key) = transaction {
            let new =
                || OpenTransaction { by, name: packet.description.clone(), from: at, until: at };
            self.transactions.entry(key).or_insert_with(new);
        }
        self.extend_transaction(transaction, at);
        Ok(())
    }

    /// Records that the host `by` received a message, unless the writer has forgotten the message.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn received(&mut self, at: SimTime, message: u64, by: ActorId) -> io::Result<()> {
        let Some(sent) = self.messages.get(&message).cloned() else { return Ok(()) };
        let slice_ns =
            self.mark(by, at, &format!("receives {}", sent.label), json!({ "message": message }))?;
        self.extend_transaction(sent.transaction, at);
        self.flows += 1;
        let ends = [(r#""s""#, sent.by, sent.slice_ns), (r#""f","bp":"e""#, by, slice_ns)];
        let (id, name) = (self.flows, json!(sent.label));
        for (phase, actor, ns) in ends {
            let (pid, ts) = (process_of(actor), micros(ns));
            let place = format!(r#""pid":{pid},"tid":{pid},"ts":{ts}"#);
            self.event(format_args!(
                r#"{{"ph":{phase},"cat":"message","name":{name},"id":{id},{place}}}"#
            ))?;
        }
        Ok(())
    }

    /// Records that a message was lost, unless the writer has forgotten the message.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn lost(&mut self, at: SimTime, message: u64, cause: DropCause) -> io::Result<()> {
        let Some(sent) = self.messages.get(&message).cloned() else { return Ok(()) };
        let name = format!("{} is dropped: {cause}", sent.label);
        self.mark(sent.by, at, &name, json!({ "message": message })).map(drop)
    }

    /// Writes the faults of the run and ends the trace.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying writer.
    pub fn finish(&mut self, faults: &[FaultSpan]) -> io::Result<()> {
        self.close_transactions(SimTime::MAX)?;
        for fault in faults {
            self.on_own_thread(FAULTS_PID, "fault", &fault.title(), (fault.from, fault.until))?;
        }
        writeln!(self.out, "\n]}}")
    }

    /// Returns the underlying writer.
    pub fn into_inner(self) -> W {
        self.out
    }

    fn extend_transaction(&mut self, transaction: Option<u64>, at: SimTime) {
        // The transaction may have timed out while the message was in flight.
        if let Some(key) = transaction
            && let Some(open) = self.transactions.get_mut(&key)
        {
            self.by_age.remove(&(std::mem::replace(&mut open.until, at), key));
            self.by_age.insert((at, key));
        }
    }

    fn close_transactions(&mut self, before: SimTime) -> io::Result<()> {
        while let Some(&(_, key)) = self.by_age.first().filter(|(until, _)| *until < before) {
            self.by_age.pop_first();
            let open = self.transactions.remove(&key).expect("`by_age` lists open transactions");
            let span = (open.from, open.until);
            self.on_own_thread(process_of(open.by), "transaction", &open.name, span)?;
        }
        Ok(())
    }

    fn on_own_thread(
        &mut self,
        pid: u64,
        category: &str,
        name: &str,
        (from, until): (SimTime, SimTime),
    ) -> io::Result<()> {
        self.threads += 1;
        self.name("thread_name", (pid, self.threads), name)?;
        let length = until.since(from).0.max(1);
        self.slice((pid, self.threads), [category, name], (from.0, length), json!({}))
    }

    /// Writes a one-nanosecond slice on the actor's main track, and returns its time in
    /// nanoseconds. Simultaneous slices are spaced two nanoseconds apart, so that each message
    /// arrow (a Perfetto flow) attaches to exactly one slice.
    fn mark(&mut self, actor: ActorId, at: SimTime, name: &str, args: Value) -> io::Result<u64> {
        let (place, track) = (actor.0 as usize, (process_of(actor), process_of(actor)));
        let ns = at.0.max(self.free_from[place].unwrap_or(0));
        if self.free_from[place].replace(ns + 2).is_none() {
            let own = self.actors[place].clone();
            self.name("process_name", track, &own)?;
            self.name("thread_name", track, &own)?;
        }
        self.slice(track, ["host", name], (ns, 1), args).map(|()| ns)
    }

    fn name(&mut self, what: &str, (pid, tid): (u64, u64), name: &str) -> io::Result<()> {
        let args = json!({ "name": name });
        self.event(json!({ "ph": "M", "name": what, "pid": pid, "tid": tid, "args": args }))
    }

    /// Appends one item to the list of trace events.
    fn event(&mut self, json: impl std::fmt::Display) -> io::Result<()> {
        write!(self.out, ",\n{json}")
    }

    fn slice(
        &mut self,
        (pid, tid): (u64, u64),
        [cat, name]: [&str; 2],
        (ns, length): (u64, u64),
        args: Value,
    ) -> io::Result<()> {
        let (name, ts, dur) = (json!(name), micros(ns), micros(length));
        let place = format!(r#""pid":{pid},"tid":{tid},"ts":{ts},"dur":{dur}"#);
        self.event(format_args!(
            r#"{{"ph":"X","cat":"{cat}","name":{name},{place},"args":{args}}}"#
        ))
    }
}
