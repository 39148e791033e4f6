//! `--trace`: every dispatched event as a line of JSON, with its cause.

use crate::explore::TraceLine;
use crate::report::{Folder, OutputError, PendingFile};
use crate::sim::kind::kind_of;
use serde::Serialize;
use std::io::{self, Write};

/// The file's name in the output folder.
pub(super) const FILE: &str = "events.jsonl";

/// The trace being written.
pub(super) struct TraceFile {
    file: PendingFile,
    failed: Option<io::Error>,
}

#[derive(Serialize)]
struct EventJson<'a> {
    /// Its number in the run, from 0.
    n: u64,
    time_ns: u64,
    /// `lane.sequence`: the event's identity, and who caused it.
    id: String,
    caused_by: &'a str,
    on: &'a str,
    kind: &'a str,
    index: u32,
    /// The sequences of `on` that this event handed out: their events have it as their cause.
    causes: [u64; 2],
    /// What is worth telling of it, as the timeline says it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    says: Vec<String>,
}

impl TraceFile {
    /// Begins the trace in `folder`.
    ///
    /// # Errors
    /// The file cannot be created.
    pub(super) fn create(folder: &Folder) -> Result<TraceFile, OutputError> {
        Ok(TraceFile { file: folder.create(FILE)?, failed: None })
    }

    /// Writes one event; the first error is kept for the end.
    pub(super) fn line(&mut self, line: &TraceLine<'_>) {
        if self.failed.is_some() {
            return;
        }
        let event = &line.dispatched.event;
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
            says: line.incidents.iter().map(|m| m.says.clone()).collect(),
        };
        let written = serde_json::to_writer(&mut self.file, &line)
            .map_err(io::Error::from)
            .and_then(|()| self.file.write_all(b"\n"));
        self.failed = written.err();
    }

    /// Writes the file's end; it gets its name when it is committed.
    ///
    /// # Errors
    /// A line could not be written, or the end of the file.
    pub(super) fn finish(self) -> Result<PendingFile, OutputError> {
        match self.failed {
            Some(error) => Err(self.file.error(error)),
            None => Ok(self.file),
        }
    }
}
