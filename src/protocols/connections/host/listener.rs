//! The stand-in for the application on a server. It answers requests while the service is online.

use super::requests::decode_request;
use crate::machines::client::PORT;
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::{PlannedFailover, ServingEnded};
use winstorm_sim::net::{StreamEvent, TcpStreamId};
use winstorm_sim::{Cloner, Host, HostContext, HostNotice, Service, StopKind};

/// The interval at which the server looks whether it can complete a request that it keeps waiting.
const RETRY_INTERVAL: SimDuration = SimDuration::from_millis(50);

/// The listener of one host.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listener {
    /// Whether the host answers at its own addresses.
    pub serves_own_name: bool,
    /// Returns whether a cluster node answers at a virtual address. `None` on other hosts.
    pub serves_at: Option<fn(&Host, Ipv4Addr) -> bool>,
    /// Returns whether a cluster node keeps the requests to a virtual address waiting.
    pub delays_requests_at: Option<fn(&Host, Ipv4Addr) -> bool>,
    /// The local address of each connection.
    streams: SortedMap<TcpStreamId, Ipv4Addr>,
    /// The requests that the server is working on. A connection has at most one.
    requests: SortedMap<TcpStreamId, PendingRequest>,
    /// The time at which each of `requests` is due, so that no event has to search them all.
    deadlines: SortedSet<(SimTime, TcpStreamId)>,
    /// The addresses whose connections a planned failover has left open. These are served for the moment
    /// until the address goes offline, so that the result does not depend on the phase of the requests.
    left_open: SortedSet<Ipv4Addr>,
}

#[derive(Clone, Debug)]
struct PendingRequest {
    due: SimTime,
    bytes: Box<[u8]>,
}

impl Listener {
    fn answers_at(&self, address: Ipv4Addr, host: &Host) -> bool {
        self.serves_at.is_some_and(|serves_at| serves_at(host, address))
            || self.serves_own_name && self.is_own(address, host)
    }

    /// Returns `true` unless `address`, which `host` has, may belong to a clustered service.
    fn is_own(&self, address: Ipv4Addr, host: &Host) -> bool {
        self.serves_at.is_none() || address == host.address()
    }

    /// Returns `true` unless the connections to `address` are to be reset.
    fn keeps_connections(&mut self, address: Ipv4Addr, host: &Host) -> bool {
        if self.answers_at(address, host) {
            // Any failover has been called off.
            self.left_open.remove(&address);
            return true;
        }
        self.left_open.contains(&address)
    }

    /// Resets the connections of the services that have stopped, as the end of a process does.
    fn reset_orphans(&mut self, cx: &mut HostContext<'_>) {
        for (stream, address) in self.streams.clone() {
            if !self.keeps_connections(address, cx.own_host()) {
                self.reset(stream, cx);
            }
        }
    }

    fn reset(&mut self, stream: TcpStreamId, cx: &mut HostContext<'_>) {
        self.forget(stream);
        cx.stream_abort(stream);
    }

    fn forget(&mut self, stream: TcpStreamId) {
        self.streams.remove(&stream);
        self.take_request(stream);
    }

    /// Keeps `request` until the time `due`, in place of any other request on `stream`.
    fn delay(&mut self, stream: TcpStreamId, request: &[u8], due: SimTime) {
        self.take_request(stream);
        self.requests.insert(stream, PendingRequest { due, bytes: request.into() });
        self.deadlines.insert((due, stream));
    }

    fn take_request(&mut self, stream: TcpStreamId) -> Option<PendingRequest> {
        let request = self.requests.remove(&stream)?;
        self.deadlines.remove(&(request.due, stream));
        Some(request)
    }

    fn answer(&mut self, stream: TcpStreamId, request: &[u8], cx: &mut HostContext<'_>) {
        let address = self.streams[&stream];
        if self.delays_requests_at.is_some_and(|delays| delays(cx.own_host(), address)) {
            self.delay(stream, request, cx.time() + RETRY_INTERVAL);
        } else if !self.keeps_connections(address, cx.own_host())
            || !cx.stream_send(stream, request)
        {
            self.reset(stream, cx);
        }
    }
}

impl Service for Listener {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn refuses_connection(&self, port: u16, at: Ipv4Addr, host: &Host) -> bool {
        port == PORT && !self.answers_at(at, host)
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        match event {
            StreamEvent::Opened(..) => {
                self.streams.extend(cx.stream_address(stream).map(|address| (stream, address)));
            }
            StreamEvent::Data(bytes) if self.streams.contains_key(&stream) => {
                match decode_request(bytes) {
                    Some(takes) if !takes.is_zero() => self.delay(stream, bytes, cx.time() + takes),
                    _ => self.answer(stream, bytes, cx),
                }
            }
            _ => self.forget(stream),
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.deadlines.first().map(|&(due, _)| due)
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        while let Some(&(due, stream)) = self.deadlines.first()
            && due <= cx.time()
        {
            let request = self.take_request(stream).expect("each deadline has a request");
            self.answer(stream, &request.bytes, cx);
        }
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        cx.accept_streams(PORT);
    }

    fn stop(&mut self, cx: &mut HostContext<'_>) -> bool {
        // A clustered service runs on until the cluster takes it offline or moves it.
        for (stream, address) in self.streams.clone() {
            if self.is_own(address, cx.own_host()) {
                self.reset(stream, cx);
            }
        }
        true
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        self.streams.clear();
        self.requests.clear();
        self.deadlines.clear();
        self.left_open.clear();
    }

    fn notice(&mut self, notice: &dyn Any, cx: &mut HostContext<'_>) {
        if let Some(&failover) = notice.downcast_ref::<PlannedFailover>()
            && self.streams.values().any(|&address| address == failover.address)
        {
            cx.emit_event(failover);
            if !failover.resets_connections {
                self.left_open.insert(failover.address);
            }
        }
        match notice.downcast_ref() {
            Some(&HostNotice::AddressDown { interface, .. }) => {
                let (_, address, _) = cx.world().net.interface(interface);
                self.requests.retain(|stream, _| self.streams[stream] != address);
                self.deadlines.retain(|(_, stream)| self.requests.contains_key(stream));
            }
            // A connection that was left open does not come back to life with its address.
            Some(&HostNotice::AddressUp { interface, .. }) => {
                let (_, address, _) = cx.world().net.interface(interface);
                self.left_open.remove(&address);
            }
            _ => {}
        }
        // An address is still usable while the notice of its end is delivered, so the resets get out.
        // A host that has lost power sends nothing, although its services still clean up.
        if (notice.is::<HostNotice>() || notice.is::<ServingEnded>()) && cx.own_host().is_running()
        {
            self.reset_orphans(cx);
        }
    }
}
