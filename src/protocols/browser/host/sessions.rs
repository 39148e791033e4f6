//! Maps the state machine's stream IDs on port 139 to those of the host's TCP.
//!
//! A stream that a peer opened has the same ID in both.

use super::events::SessionBytes;
use crate::machines::fetch::{FIRST_OWN_STREAM, SessionEvent};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_sim::HostContext;
use winstorm_sim::net::{StreamEvent, TcpStreamId};

#[derive(Clone, Default, Debug)]
pub(super) struct SessionStreams {
    /// The streams that the browser opened to fetch lists, one per remote browser.
    own: Vec<OwnStream>,
    /// Streams that failed immediately and have not yet been reported to the state machine.
    pub broken: Vec<u32>,
}

/// The two IDs of a stream that the browser opened.
#[derive(Clone, Debug)]
struct OwnStream {
    /// The ID that the state machine chose.
    stream: u32,
    tcp: TcpStreamId,
}

impl SessionStreams {
    pub(super) fn connect(
        &mut self,
        stream: u32,
        from: Ipv4Addr,
        to: SocketAddrV4,
        cx: &mut HostContext<'_>,
    ) {
        match cx.connect(from, to) {
            Some(tcp) => self.own.push(OwnStream { stream, tcp }),
            None => self.broken.push(stream),
        }
    }

    pub(crate) fn send(&mut self, stream: u32, bytes: &[u8], cx: &mut HostContext<'_>) {
        if self.id_of(stream).is_some_and(|id| cx.stream_send(id, bytes)) {
            return cx.emit_event(SessionBytes(bytes.len()));
        }
        self.forget(stream);
        self.broken.push(stream);
    }

    pub(crate) fn close(&mut self, stream: u32, cx: &mut HostContext<'_>) {
        if let Some(id) = self.id_of(stream) {
            cx.stream_close(id);
        }
        self.forget(stream);
    }

    /// Translates a TCP event into the state machine's stream ID and event.
    pub(super) fn translate_event<'a>(
        &mut self,
        id: TcpStreamId,
        event: &'a StreamEvent,
        cx: &HostContext<'_>,
    ) -> (u32, SessionEvent<'a>) {
        let stream = self.own.iter().find(|own| own.tcp == id).map_or(id.0, |own| own.stream);
        let event = match event {
            StreamEvent::Opened(..) => {
                // A stream to an additional address, such as a cluster's, counts for adapter 0.
                let adapter = cx
                    .adapters()
                    .position(|(_, _, address)| Some(address) == cx.stream_address(id));
                SessionEvent::Accepted { adapter: adapter.unwrap_or(0) as u8 }
            }
            StreamEvent::Connected => SessionEvent::Connected,
            StreamEvent::Data(bytes) => SessionEvent::Data(bytes),
            StreamEvent::Refused | StreamEvent::Closed | StreamEvent::Reset => {
                self.forget(stream);
                SessionEvent::Closed
            }
            StreamEvent::TimedOut | StreamEvent::Unreachable => {
                self.forget(stream);
                SessionEvent::TimedOut
            }
        };
        (stream, event)
    }

    fn id_of(&self, stream: u32) -> Option<TcpStreamId> {
        if stream < FIRST_OWN_STREAM {
            return Some(TcpStreamId(stream));
        }
        self.own.iter().find(|own| own.stream == stream).map(|own| own.tcp)
    }

    fn forget(&mut self, stream: u32) {
        self.own.retain(|own| own.stream != stream);
    }
}
