//! Maps the state machine's stream IDs on port 139 to those of the host's TCP.
//!
//! A stream that a peer opened has the same ID in both.

use super::events::SessionBytes;
use crate::fetch::{FIRST_OWN_STREAM, SessionEvent};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_sim::HostContext;
use winstorm_sim::net::{StreamEvent, TcpStreamId};

#[derive(Default, Debug)]
pub(super) struct SessionStreams {
    /// The streams that the browser opened to fetch lists, one per remote browser. Each pair maps
    /// the browser's stream ID to the TCP stream ID.
    own: Vec<(u32, TcpStreamId)>,
    /// Streams that failed immediately and have not yet been reported to the state machine.
    pub broken: Vec<u32>,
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
            Some(id) => self.own.push((stream, id)),
            None => self.broken.push(stream),
        }
    }

    pub(super) fn send(&mut self, stream: u32, bytes: &[u8], cx: &mut HostContext<'_>) {
        if self.id_of(stream).is_some_and(|id| cx.stream_send(id, bytes)) {
            return cx.emit_event(SessionBytes(bytes.len()));
        }
        self.forget(stream);
        self.broken.push(stream);
    }

    pub(super) fn close(&mut self, stream: u32, cx: &mut HostContext<'_>) {
        self.id_of(stream).into_iter().for_each(|id| cx.stream_close(id));
        self.forget(stream);
    }

    /// Translates a TCP event into the state machine's stream ID and event.
    pub(super) fn translate_event<'a>(
        &mut self,
        id: TcpStreamId,
        event: &'a StreamEvent,
        cx: &HostContext<'_>,
    ) -> (u32, SessionEvent<'a>) {
        let stream = self.own.iter().find(|own| own.1 == id).map_or(id.0, |own| own.0);
        let event = match event {
            StreamEvent::Opened(..) => {
                // A stream to an additional address, such as a cluster's, counts for adapter 0.
                let adapter = cx.adapters().position(|it| Some(it.2) == cx.stream_address(id));
                SessionEvent::Accepted { adapter: adapter.unwrap_or(0) as u8 }
            }
            StreamEvent::Connected => SessionEvent::Connected,
            StreamEvent::Data(bytes) => SessionEvent::Data(bytes),
            StreamEvent::Refused | StreamEvent::Closed | StreamEvent::Reset => {
                self.forget(stream);
                SessionEvent::Closed
            }
            StreamEvent::TimedOut => {
                self.forget(stream);
                SessionEvent::TimedOut
            }
        };
        (stream, event)
    }

    fn id_of(&self, stream: u32) -> Option<TcpStreamId> {
        let own = || self.own.iter().find(|own| own.0 == stream).map(|own| own.1);
        if stream < FIRST_OWN_STREAM { Some(TcpStreamId(stream)) } else { own() }
    }

    fn forget(&mut self, stream: u32) {
        self.own.retain(|own| own.0 != stream);
    }
}
