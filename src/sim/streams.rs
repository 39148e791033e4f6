//! Streams of a host: between its services, its TCP and the network.

use super::desk::Desk;
use super::hardware::Hardware;
use super::kernel::Kernel;
use super::world::{PendingNews, World};
use crate::base::{Outbox, Scheduler, SimTime};
use crate::net::{StreamEvent, StreamOutput, TcpStreamId};
use std::net::{Ipv4Addr, SocketAddrV4};

impl Desk<'_> {
    /// Takes streams to this port from now on.
    pub fn accept_streams(&mut self, port: u16) {
        self.world.at_streams(self.h, self.sched, |hardware, _, _| hardware.tcp.listen(port));
    }

    /// Opens a stream; `None` if there are too many.
    pub fn connect(&mut self, local: Ipv4Addr, to: SocketAddrV4) -> Option<TcpStreamId> {
        self.world.at_streams(self.h, self.sched, |hardware, now, out| {
            let opened = hardware.tcp.connect(local, to, now, out).ok()?;
            hardware.users.insert(opened, self.slot);
            Some(opened)
        })
    }

    /// Sends bytes on a stream. One that takes them no more is given up, and this is false.
    pub fn stream_send(&mut self, stream: TcpStreamId, bytes: &[u8]) -> bool {
        self.world.at_streams(self.h, self.sched, |hardware, now, out| {
            let sent = hardware.tcp.send(stream, bytes, now, out).is_ok();
            if !sent {
                hardware.tcp.abort(stream, out);
                hardware.users.remove(&stream);
            }
            sent
        })
    }

    /// Closes a stream after what is still to be sent.
    pub fn stream_close(&mut self, stream: TcpStreamId) {
        self.world.at_streams(self.h, self.sched, |hardware, now, out| {
            hardware.users.remove(&stream);
            hardware.tcp.close(stream, now, out);
        });
    }
}

impl World {
    /// Lets the TCP of a host act, if it has one. Segments leave at once; what services have to know they
    /// learn when the one at work is done.
    pub(super) fn at_streams<R: Default>(
        &mut self,
        h: usize,
        sched: &mut Kernel,
        act: impl FnOnce(&mut Hardware, SimTime, &mut Outbox<StreamOutput>) -> R,
    ) -> R {
        let Some(hardware) = &mut self.hosts[h].hardware else { return R::default() };
        let mut out = self.tcp_out.take();
        let done = act(hardware, sched.now(), &mut out);
        self.after_streams(h, out, sched);
        done
    }

    /// Carries out what the TCP of a host has put into the spare outbox, and keeps that with its memory.
    pub(super) fn after_streams(
        &mut self,
        h: usize,
        mut out: Box<Outbox<StreamOutput>>,
        sched: &mut Kernel,
    ) {
        let mut items = std::mem::take(&mut out.items);
        for item in items.drain(..) {
            match item {
                StreamOutput::Segment { header, payload } => {
                    let found = self.net.interface_at(*header.source.ip());
                    let own = found.filter(|&found| self.net.interface(found).2.0 == h as u32);
                    let interface = own.unwrap_or(self.hosts[h].interface);
                    self.send(interface, &header, out.bytes(payload), sched);
                }
                StreamOutput::Event(stream, event) => {
                    self.pending.push_back((h, PendingNews::Stream(stream, event)));
                }
            }
        }
        out.items = items;
        self.tcp_out.put_back(out);
    }

    /// The service that is to learn what happened to a stream.
    pub(super) fn user_of(
        &mut self,
        h: usize,
        id: TcpStreamId,
        event: &StreamEvent,
    ) -> Option<usize> {
        let host = &mut self.hosts[h];
        if let StreamEvent::Opened(_, port) = *event {
            let slot = host.slot_that_hears(port)?;
            host.hardware.as_mut()?.users.insert(id, slot);
        }
        let users = &mut host.hardware.as_mut()?.users;
        if event.is_last() { users.remove(&id) } else { users.get(&id).copied() }
    }
}
