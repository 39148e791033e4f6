//! The client's end of the control socket.

use super::export::{Export, ExportLine, LINE_MAX, push_line};
use super::request::{Outcome, Request, SLICE};
use super::session::REQUEST_MAX;
use super::socket::with_address;
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::path::Path;
use std::time::Duration;
use thiserror::Error;

/// A blocking connection to the control socket of a running server.
#[derive(Debug)]
pub struct ControlClient(BufReader<Socket>);

/// The reason why a control request did not succeed.
#[derive(Debug, Error)]
pub enum ControlError {
    /// The server refused the request.
    #[error("{0}")]
    Refused(String),
    /// The server could not be reached, or could not complete the request.
    #[error("{0}")]
    Failed(String),
}

impl ControlClient {
    /// Connects to the socket at `path`. `timeout` limits each wait for the server.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Failed`], with advice, if the connection fails.
    pub fn connect(path: &Path, timeout: Duration) -> Result<ControlClient, ControlError> {
        let connect = || -> io::Result<Socket> {
            let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
            socket.set_read_timeout(Some(timeout))?;
            socket.set_write_timeout(Some(timeout))?;
            with_address(path, |address| socket.connect(address))?;
            Ok(socket)
        };
        connect().map(|socket| ControlClient(BufReader::new(socket))).map_err(|error| {
            let advice = match error.kind() {
                ErrorKind::PermissionDenied => "only the server's user and group may connect",
                _ => "check that the server is running and that it uses this socket",
            };
            ControlError::Failed(format!("cannot connect to {}: {error}; {advice}", path.display()))
        })
    }

    /// Sends `request`, passes each streamed line to `sink`, and returns the result object.
    ///
    /// # Errors
    ///
    /// Returns the server's error, or [`ControlError::Failed`] if the connection or `sink` fails.
    pub fn send(
        &mut self,
        request: &Request,
        mut sink: impl FnMut(ExportLine) -> Result<(), String>,
    ) -> Result<Value, ControlError> {
        let mut line = Vec::new();
        push_line(request, &mut line);
        // A server that has closed the connection may have said why, so read in any case.
        let _ = self.0.get_mut().write_all(&line);
        loop {
            line.clear();
            let read = self.0.read_until(b'\n', &mut line);
            if !line.ends_with(b"\n") {
                let what = match read {
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {
                        "did not respond in time"
                    }
                    _ => "closed the connection",
                };
                let why = format!("the server {what}; the command may not have completed");
                return Err(ControlError::Failed(why));
            }
            if let Ok(streamed) = serde_json::from_slice(&line) {
                sink(streamed).map_err(ControlError::Failed)?;
                continue;
            }
            return match serde_json::from_slice(&line) {
                Ok(Outcome::Ok(result)) => Ok(result),
                Ok(Outcome::Refused(why)) => Err(ControlError::Refused(why)),
                Ok(Outcome::Failed(why)) => Err(ControlError::Failed(why)),
                Err(error) => Err(ControlError::Failed(format!("invalid response: {error}"))),
            };
        }
    }

    /// Merges `export` into the server's database, and returns a result object with the counts
    /// `restored`, `skipped` and `blocked`.
    ///
    /// # Errors
    ///
    /// Returns the first error. Records restored before it remain, and the restore can be repeated.
    pub fn restore(&mut self, export: &Export) -> Result<Value, ControlError> {
        let mut send = |request| self.send(&request, |_| Ok(()));
        for owners in export.owners.chunks(SLICE) {
            send(Request::RestoreBegin { owners: owners.to_vec() })?;
        }
        let mut counts = [("restored", 0), ("skipped", 0), ("blocked", 0)];
        for slice in export.records.chunks(SLICE) {
            // Only records with long scopes or many addresses need smaller requests.
            let mut encoded = Vec::new();
            push_line(&slice, &mut encoded);
            let fits = encoded.len() + LINE_MAX <= REQUEST_MAX;
            for records in slice.chunks(if fits { SLICE } else { REQUEST_MAX / LINE_MAX - 1 }) {
                let code_page = export.code_page;
                let records = records.to_vec();
                let result = send(Request::RestoreRecords { code_page, records })?;
                for (key, count) in &mut counts {
                    *count += result[*key].as_u64().unwrap_or(0);
                }
            }
        }
        let mut notes = Vec::new();
        for owners in export.owners.chunks(SLICE) {
            let result = send(Request::RestoreEnd { owners: owners.to_vec() })?;
            if notes.is_empty() && result["server"] != json!(export.server) {
                notes.push(format!(
                    "the export came from another server, {}, which still owns its records",
                    export.server
                ));
            }
        }
        let [restored, skipped, blocked] = counts.map(|(_, count)| count);
        if blocked > 0 {
            notes.push(format!(
                "{blocked} records were blocked by --static-only, or because their names would \
                 change in replication"
            ));
        }
        let message = format!(
            "restored {restored} records; skipped {skipped} that are present or superseded"
        );
        Ok(json!({
            "message": message,
            "notes": notes,
            "restored": restored,
            "skipped": skipped,
            "blocked": blocked,
        }))
    }
}
