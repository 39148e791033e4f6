//! Connects a host's services, its TCP stack and the network.

use super::context::HostContext;
use super::event::HostEventKind;
use super::sockets::StreamSockets;
use crate::host_state::HostId;
use crate::kernel::Kernel;
use crate::net::{StreamOutput, TcpConfig, TcpOutbox, TcpStreamId, USER_PORTS_LIMIT};
use crate::world::{PendingNotification, World};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Scheduler, SimTime};

impl HostContext<'_> {
    /// Starts accepting TCP connections on `port`.
    pub fn accept_streams(&mut self, port: u16) {
        self.world
            .with_sockets(self.h, self.sched, |sockets, _, _| sockets.listen(port, self.slot));
    }

    /// Opens a TCP connection from `local` to `to`. Returns `None` if the host has no free port or
    /// no TCP stack.
    pub fn connect(&mut self, local: Ipv4Addr, to: SocketAddrV4) -> Option<TcpStreamId> {
        let config = self.world.hosts[self.h].sockets.as_ref()?.tcp.config();
        self.connect_with(config, local, to)
    }

    /// Like [`HostContext::connect`], for a connection with other parameters than the host's.
    pub fn connect_with(
        &mut self,
        config: TcpConfig,
        local: Ipv4Addr,
        to: SocketAddrV4,
    ) -> Option<TcpStreamId> {
        let mut lacks_port = false;
        let opened = self.world.with_sockets(self.h, self.sched, |sockets, now, out| {
            let opened = sockets.tcp.connect(config, local, to, now, out);
            match opened {
                Some(stream) => _ = sockets.users.insert(stream, self.slot),
                None => lacks_port = true,
            }
            opened
        });
        if lacks_port {
            self.emit(HostEventKind::LimitReached(&USER_PORTS_LIMIT));
        }
        opened
    }

    /// Returns the number of bytes given to `stream` that the peer has not acknowledged, whether or not
    /// they have been sent. An unknown stream has none.
    pub fn stream_unacknowledged(&self, stream: TcpStreamId) -> usize {
        let sockets = self.world.hosts[self.h].sockets.as_ref();
        sockets.map_or(0, |sockets| sockets.tcp.unacknowledged(stream))
    }

    /// Returns the local address of `stream`, or `None` if the stream is unknown.
    pub fn stream_address(&self, stream: TcpStreamId) -> Option<Ipv4Addr> {
        Some(*self.world.hosts[self.h].sockets.as_ref()?.tcp.local_end(stream)?.ip())
    }

    /// Sends bytes on a stream. If the stream is not open, aborts it and returns `false`.
    pub fn stream_send(&mut self, stream: TcpStreamId, bytes: &[u8]) -> bool {
        self.world.with_sockets(self.h, self.sched, |sockets, now, out| {
            let sent = sockets.tcp.send(stream, bytes, now, out);
            if !sent {
                sockets.tcp.abort(stream, out);
                sockets.users.remove(&stream);
            }
            sent
        })
    }

    /// Resets a stream, and discards its queued data.
    pub fn stream_abort(&mut self, stream: TcpStreamId) {
        self.world.with_sockets(self.h, self.sched, |sockets, _, out| {
            sockets.users.remove(&stream);
            sockets.tcp.abort(stream, out);
        });
    }

    /// Closes a stream once its queued data has been sent.
    pub fn stream_close(&mut self, stream: TcpStreamId) {
        self.world.with_sockets(self.h, self.sched, |sockets, now, out| {
            sockets.users.remove(&stream);
            sockets.tcp.close(stream, now, out);
        });
    }
}

impl World {
    /// Gives a host a TCP stack, unless the host already has one.
    ///
    /// The stack handles incoming segments immediately. Like a kernel, it does not wait for a
    /// program that keeps the host's processor busy.
    pub fn add_streams(&mut self, id: HostId, config: TcpConfig) {
        let sockets = &mut self.hosts[id.0 as usize].sockets;
        sockets.get_or_insert_with(|| Box::new(StreamSockets::new(config)));
        if config.detects_unreachable {
            for (interface, ..) in Vec::from_iter(self.adapters(id)) {
                self.net.report_arp_failures(interface);
            }
        }
    }

    /// Runs `act` on the host's TCP stack, or returns the default value if there is none. Segments
    /// are sent immediately; stream events are delivered after the current service callback
    /// returns.
    pub(crate) fn with_sockets<R: Default>(
        &mut self,
        h: usize,
        sched: &mut Kernel,
        act: impl FnOnce(&mut StreamSockets, SimTime, &mut TcpOutbox) -> R,
    ) -> R {
        let Some(sockets) = &mut self.hosts[h].sockets else { return R::default() };
        let mut out = self.tcp_out.take();
        let done = act(sockets, sched.now(), &mut out);
        self.flush_tcp_output(h, out, sched);
        done
    }

    /// Sends the segments and queues the stream events in `out`, then keeps the outbox for reuse.
    pub(crate) fn flush_tcp_output(
        &mut self,
        h: usize,
        mut out: Box<TcpOutbox>,
        sched: &mut Kernel,
    ) {
        self.hosts[h].streams_changed();
        let mut items = std::mem::take(&mut out.items);
        for item in items.drain(..) {
            match item {
                StreamOutput::Segment { header, payload } => {
                    let other = Some(*header.source.ip()).filter(|&ip| ip != self.hosts[h].address);
                    let found = other.and_then(|address| self.net.interface_at(address));
                    let own = found.filter(|&found| self.net.interface(found).2.0 == h as u32);
                    let interface = own.unwrap_or(self.hosts[h].interface);
                    self.send(interface, &header, out.bytes(payload), sched);
                }
                StreamOutput::Event(stream, event) => {
                    self.pending.push_back((h, PendingNotification::Stream(stream, event)));
                }
            }
        }
        out.items = items;
        self.tcp_out.put_back(out);
    }
}
