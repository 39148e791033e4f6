//! Adapts the stream table to NetBIOS sessions on port 139.

use super::streams::StreamTable;
use crate::input::HostInput;
use mio::Token;
use winstorm_base::SimTime;
use winstorm_browser::fetch::SessionEvent;

/// The maximum number of consecutive reads from one stream. A peer that reaches the limit, by
/// sending about 4 MB without waiting for a response, is disconnected.
const READS_MAX: usize = 64;

/// A callback that receives a stream's ID and an event on that stream.
type SessionCallback<'a> = &'a mut dyn FnMut(u32, SessionEvent<'_>);

impl StreamTable {
    /// Handles a ready socket: sends pending bytes and reports all received data to `report`.
    pub(crate) fn handle_ready(&mut self, token: Token, now: SimTime, report: SessionCallback<'_>) {
        let Some(slot) = self.slot_of(token) else { return };
        self.writable(slot, now);
        self.emit_events(report);
        let mut buffer = [0; 1 << 16];
        for _ in 0..READS_MAX {
            let Some((stream, len)) = self.read(slot, &mut buffer, now) else { return };
            report(stream.0, SessionEvent::Data(&buffer[..len]));
        }
        self.end(slot);
    }

    /// Reports the streams that have connected or closed to `report`.
    pub(crate) fn emit_events(&mut self, report: SessionCallback<'_>) {
        for event in self.pending_events.drain(..) {
            match event {
                HostInput::StreamConnected { stream } => report(stream.0, SessionEvent::Connected),
                HostInput::StreamRefused { stream } | HostInput::StreamClosed { stream } => {
                    report(stream.0, SessionEvent::Closed);
                }
                other => unreachable!("the stream table queues only stream events, not {other:?}"),
            }
        }
    }
}
