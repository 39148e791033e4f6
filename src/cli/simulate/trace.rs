//! `--trace`: writes every dispatched event, with its cause and content, as a line of JSON and as a
//! Perfetto trace. The formats are documented in `docs/reference/trace.md`.

use serde::Serialize;
use serde_json::{Value, json};
use std::io::{self, Write};
use winstorm_base::{ActorId, SimTime};
use winstorm_explore::{TraceLine, Tracer, describe_packet};
use winstorm_report::PerfettoWriter;
use winstorm_results::saved::{Folder, OutputError, PendingFile};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::FaultSpan;
use winstorm_sim::kind::kind_of;
use winstorm_sim::net::PacketEvent;

/// Name of the JSON event trace in the output folder.
const EVENTS: &str = "events.jsonl";
/// Name of the Perfetto trace in the output folder.
const PERFETTO: &str = "trace.perfetto.json";

/// The two trace files of a run in progress.
pub(crate) struct TraceFiles<'a> {
    plan: &'a Plan,
    actors: Vec<String>,
    events: PendingFile,
    perfetto: PerfettoWriter<PendingFile>,
    /// The first write error, which is reported when the traces are finished.
    failed: Option<io::Error>,
}

#[derive(Serialize)]
struct EventJson<'a> {
    n: u64,
    time_ns: u64,
    id: String,
    caused_by: &'a str,
    on: &'a str,
    kind: &'a str,
    index: u32,
    causes: [u64; 2],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    takes: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    incidents: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sends: Vec<Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    loses: Vec<Value>,
}

impl<'a> TraceFiles<'a> {
    /// Creates the trace files in `folder`.
    pub(crate) fn create(folder: &Folder, plan: &'a Plan) -> Result<TraceFiles<'a>, OutputError> {
        let events = folder.create(EVENTS)?;
        let perfetto =
            PerfettoWriter::new(folder.create(PERFETTO)?).map_err(|error| events.error(error))?;
        Ok(TraceFiles { plan, actors: Vec::new(), events, perfetto, failed: None })
    }

    fn write(&mut self, line: &TraceLine<'_>) -> io::Result<()> {
        let event = &line.dispatched.event;
        let name = |actor: ActorId| &self.actors[actor.0 as usize];
        let [mut takes, mut sends, mut loses, mut incidents] = [const { Vec::new() }; 4];
        for mark in line.packet_events {
            match *mark {
                PacketEvent::Queued { .. } => {}
                PacketEvent::Taken { message, by } => {
                    self.perfetto.received(event.time, message, by)?;
                    takes.push(json!({ "message": message, "by": name(by) }));
                }
                PacketEvent::Sent { message, by, to, ref header, ref payload } => {
                    let packet = describe_packet(self.plan, header, payload);
                    self.perfetto.sent(event.time, message, by, &packet)?;
                    sends.push(json!({
                        "message": message, "by": name(by), "to": to.map(name),
                        "bytes": payload.len(),
                        "source": header.source, "destination": header.destination,
                        "label": packet.label, "says": packet.description, "about": packet.about,
                        "transaction": packet.transaction.map(|key| format!("{key:016x}")),
                    }));
                }
                PacketEvent::Lost { message, cause, missed_by } => {
                    self.perfetto.lost(event.time, message, cause)?;
                    let cause = cause.to_string();
                    let missed_by = missed_by.map(name);
                    let loss =
                        json!({ "message": message, "cause": cause, "missed_by": missed_by });
                    loses.push(loss);
                }
            }
        }
        for incident in line.incidents {
            self.perfetto.incident(incident)?;
            incidents.push(json!({
                "by": name(incident.actor),
                "kind": incident.kind,
                "says": incident.description,
                "about": incident.about,
            }));
        }
        let (kind, index) = kind_of(event.payload);
        let line = EventJson {
            n: line.dispatched.ordinal,
            time_ns: event.time.0,
            id: format!("{}.{}", event.id.lane().0, event.id.sequence()),
            caused_by: line.cause,
            on: line.target,
            kind,
            index,
            causes: [line.dispatched.first_sequence, line.dispatched.next_sequence],
            takes,
            incidents,
            sends,
            loses,
        };
        serde_json::to_writer(&mut self.events, &line)?;
        self.events.write_all(b"\n")
    }

    /// Finishes both traces. The files get their final names when the caller commits them.
    pub(crate) fn finish(mut self, faults: &[FaultSpan]) -> [Result<PendingFile, OutputError>; 2] {
        let ended = self.perfetto.finish(faults).err();
        [(self.events, self.failed), (self.perfetto.into_inner(), ended)]
            .map(|(file, failed)| failed.map(|error| file.error(error)).map_or(Ok(file), Err))
    }
}

impl Tracer for TraceFiles<'_> {
    fn begin(&mut self, actors: &[String]) {
        self.actors = actors.to_vec();
        self.perfetto.set_actors(actors);
    }

    fn wants(&mut self, _: SimTime) -> bool {
        self.failed.is_none()
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        self.failed = self.write(line).err();
    }
}
