//! The part of the event loop that accepts and reads replication connections.
//!
//! The work per iteration is limited, so that no peer on TCP port 42 can hold up name queries.

use super::LiveServer;
use crate::network::streams::SharedLimits;
use winstorm_base::SimDuration;
use winstorm_wins_common::input::HostInput;

/// The connections that all non-partners share. The remaining associations of the WINS server are
/// reserved for its partners.
const NON_PARTNERS: SharedLimits = SharedLimits { total: 32, per_peer: 8 };
/// Maximum number of connections accepted per iteration.
const ACCEPTS_MAX: usize = 16;
/// The time after which an iteration starts no further read from a stream.
const READ_TIME_MAX: SimDuration = SimDuration::from_millis(1);

impl LiveServer {
    pub(super) fn accept_connections(&mut self) {
        if !self.more_connections {
            return;
        }
        for _ in 0..ACCEPTS_MAX {
            let wins = self.host.wins();
            let partners = wins.map_or(&[][..], |wins| wins.replication().partners());
            let is_partner = |peer| partners.iter().any(|partner| partner.address == peer);
            let now = self.effects.now.time;
            let accept =
                |listener| self.effects.streams.accept(listener, is_partner, NON_PARTNERS, now);
            match self.listeners.iter().find_map(accept) {
                None => {
                    self.more_connections = false;
                    return;
                }
                Some((peer, Ok(stream))) => {
                    if !is_partner(peer) && !self.wins_server().core().admits_non_partner(peer) {
                        self.effects.streams.restrict(stream);
                    }
                    self.effects.counters.accepted += 1;
                    self.input(HostInput::StreamOpened { stream, peer });
                }
                Some((peer, Err(reason))) => {
                    self.effects.counters.rejected += 1;
                    tracing::warn!(%peer, ?reason, "rejected a connection");
                }
            }
        }
    }

    /// Reads from the ready streams in turn, until none has data or `READ_TIME_MAX` has passed.
    ///
    /// Waiting datagrams then get as much time as the streams took.
    pub(super) fn read_streams(&mut self) {
        let yields = self.more_datagrams && self.effects.now.time < self.datagrams_first_until;
        if yields || self.ready.is_empty() {
            return;
        }
        let began = self.update_clock().time;
        let mut now = began;
        while now.since(began) < READ_TIME_MAX
            && let Some(slot) = self.ready.pop_front()
        {
            let read = self.effects.streams.read_message(slot, &mut self.chunk, now);
            if let Some((stream, length)) = read {
                let input = HostInput::StreamData { stream, bytes: &self.chunk[..length] };
                self.effects.deliver(&mut self.host, input);
                self.ready.push_back(slot);
            }
            now = self.update_clock().time;
        }
        self.datagrams_first_until = now + now.since(began);
        self.deliver_stream_events();
    }

    /// Closes stalled connections and updates the counters.
    pub(super) fn maintain_connections(&mut self) {
        // Retry accepting, in case the listener ran out of file descriptors.
        self.more_connections = true;
        self.effects.counters.rejected += std::mem::take(&mut self.effects.streams.evicted);
        for (peer, why) in self.effects.streams.close_stalled(self.effects.now.time) {
            self.effects.counters.stalled += 1;
            tracing::warn!(%peer, "closed the connection to a peer that {why}");
        }
        self.deliver_stream_events();
    }
}
