//! The table of streams as the sessions of port 139 see it.

use super::input::HostInput;
use super::streams::StreamTable;
use mio::Token;
use winstorm_base::SimTime;
use winstorm_browser::fetch::SessionEvent;

/// Reads of one stream at a time. A peer that has 4 MB ready without waiting for an answer is dropped.
const READS_MAX: usize = 64;

/// Takes what has happened to a stream.
type SessionEar<'a> = &'a mut dyn FnMut(u32, SessionEvent<'_>);

impl StreamTable {
    /// A socket is ready: sends what waits, and tells all that has come.
    pub(super) fn attend(&mut self, token: Token, now: SimTime, hear: SessionEar<'_>) {
        let Some(slot) = self.slot_of(token) else { return };
        self.writable(slot, now);
        self.tell_news(hear);
        let mut buffer = [0; 1 << 16];
        for _ in 0..READS_MAX {
            let Some((stream, len)) = self.read(slot, &mut buffer, now) else { return };
            hear(stream.0, SessionEvent::Data(&buffer[..len]));
        }
        self.end(slot);
    }

    /// Tells which streams were connected or have ended.
    pub(super) fn tell_news(&mut self, hear: SessionEar<'_>) {
        for news in self.news.drain(..) {
            match news {
                HostInput::StreamConnected { stream } => hear(stream.0, SessionEvent::Connected),
                HostInput::StreamRefused { stream } | HostInput::StreamClosed { stream } => {
                    hear(stream.0, SessionEvent::Closed);
                }
                other => unreachable!("a table of streams does not say {other:?}"),
            }
        }
    }
}
