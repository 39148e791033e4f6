//! A host's TCP stack, and the mapping of its ports and streams to services.

use crate::net::{StreamEvent, TcpConfig, TcpStack, TcpStreamId};
use winstorm_base::SortedMap;

/// A TCP stack with the owners of its ports and streams. Services are identified by their index on
/// the host.
#[derive(Clone, Debug)]
pub(crate) struct StreamSockets {
    pub(crate) tcp: TcpStack,
    /// The listening ports, each with the index of its service.
    listeners: Vec<(u16, usize)>,
    /// The index of the service that owns each stream.
    pub(crate) users: SortedMap<TcpStreamId, usize>,
}

impl StreamSockets {
    pub(crate) fn new(config: TcpConfig) -> StreamSockets {
        StreamSockets { tcp: TcpStack::new(config), listeners: Vec::new(), users: SortedMap::new() }
    }

    pub(crate) fn listen(&mut self, port: u16, slot: usize) {
        self.tcp.listen(port);
        self.listeners.retain(|(other, _)| *other != port);
        self.listeners.push((port, slot));
    }

    /// Returns the index of the service that should receive `event` for the stream `id`.
    ///
    /// Also keeps the table of stream owners up to date. A newly opened stream is assigned to the
    /// service that listens on its port, and a closed stream is removed.
    pub(crate) fn user_of(&mut self, id: TcpStreamId, event: &StreamEvent) -> Option<usize> {
        if let StreamEvent::Opened(_, port) = *event {
            let &(_, slot) = self.listeners.iter().find(|(own, _)| *own == port)?;
            self.users.insert(id, slot);
        }
        if event.is_last() { self.users.remove(&id) } else { self.users.get(&id).copied() }
    }

    /// Drops the ports and streams of the service at index `of`, or of all services if `of` is
    /// `None`. Peers are not notified.
    ///
    /// If no ports or streams remain afterwards, resets the TCP stack and returns `true`.
    pub(crate) fn drop_sockets(&mut self, of: Option<usize>) -> bool {
        let is_lost = |slot: usize| of.is_none_or(|of| of == slot);
        for (port, _) in self.listeners.extract_if(.., |(_, slot)| is_lost(*slot)) {
            self.tcp.stop_listening(port);
        }
        for (stream, _) in self.users.extract_if(.., |_, slot| is_lost(*slot)) {
            self.tcp.forget(stream);
        }
        let is_unused = self.listeners.is_empty() && self.users.is_empty();
        if is_unused {
            self.tcp.clear();
        }
        is_unused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_that_ends_leaves_the_others_their_ports_and_streams() {
        let mut sockets = StreamSockets::new(TcpConfig::NT40);
        let opened = |port| StreamEvent::Opened("10.0.0.1:1025".parse().unwrap(), port);
        for (port, slot) in [(42, 0), (139, 1)] {
            sockets.listen(port, slot);
            assert_eq!(sockets.user_of(TcpStreamId(port.into()), &opened(port)), Some(slot));
        }
        assert!(!sockets.drop_sockets(Some(0)));
        let mut user = |id, event| sockets.user_of(TcpStreamId(id), &event);
        assert_eq!([42, 139].map(|id| user(id, StreamEvent::Closed)), [None, Some(1)]);
        assert_eq!([42, 139].map(|port| user(7, opened(port))), [None, Some(1)]);
        assert!(sockets.drop_sockets(None));
    }
}
