//! Carries the requests to quorum shares and witnesses over TCP: the file server, and its client side.

use super::service::{ClusterHost, ScheduledWork};
use super::site::WitnessServer;
use super::storage::on_own_disk;
use crate::machines::io::{ClusterInput, ShareHost};
use crate::machines::quorum::share;
use crate::machines::wire::{
    CLOUD_PORT, SHARE_PORT, ShareRequest, ShareResponse, frame, take_frame,
};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_sim::net::{StreamEvent, TcpStreamId};
use winstorm_sim::{Cloner, HostContext, Service, StopKind};

/// How long a node waits for a share that neither takes more of the request nor sends more of the
/// response. This is a guess: it is longer than the redirector's 45 s, because one request stands for
/// several SMB operations.
const SILENCE_TIMEOUT: SimDuration = SimDuration::from_mins(2);

/// The interval at which a node checks how much of a request TCP has delivered.
const PROGRESS_INTERVAL: SimDuration = SimDuration::from_secs(1);

/// The file server that offers a node's quorum share, or witnesses. It runs whenever the host does.
#[derive(Clone, Debug, Default)]
pub(super) struct ShareServer {
    clients: SortedMap<TcpStreamId, Client>,
    /// The responses that wait for the disk, in order.
    responses: VecDeque<(TcpStreamId, Served)>,
    /// The time at which the first response is due, on the host's clock.
    deadline: Option<SimTime>,
}

#[derive(Clone, Debug)]
struct Client {
    address: Ipv4Addr,
    received: Vec<u8>,
}

/// A response, and the simulation time at which the disk has finished the work for it.
#[derive(Clone, Debug)]
struct Served {
    response: ShareResponse,
    at: SimTime,
}

/// A node's connection to the share of one host.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShareSession {
    /// One stream for each network while connecting, and then the one that connected first.
    streams: Vec<TcpStreamId>,
    /// The frame that waits for a connection.
    unsent: Vec<u8>,
    received: Vec<u8>,
    outstanding: Option<Outstanding>,
}

/// The progress of a request that has no response yet.
#[derive(Copy, Clone, Debug)]
struct Outstanding {
    /// The time at which the request fails, unless more bytes cross.
    fails_at: SimTime,
    /// The number of bytes of the request that had not been acknowledged at `checked_at`.
    undelivered: usize,
    checked_at: SimTime,
}

impl Service for ShareServer {
    fn try_clone(&self, _: &mut Cloner) -> Option<Box<dyn Service>> {
        Some(Box::new(self.clone()))
    }

    fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        match event {
            StreamEvent::Opened(from, _) => {
                // A node connects again only after it has given up, perhaps without telling.
                let address = *from.ip();
                for (old, _) in self.clients.extract_if(.., |_, other| other.address == address) {
                    cx.stream_close(old);
                }
                self.clients.insert(stream, Client { address, received: Vec::new() });
            }
            StreamEvent::Data(bytes) => {
                let Some(client) = self.clients.get_mut(&stream) else { return };
                client.received.extend_from_slice(bytes);
                match take_frame(&mut client.received) {
                    Ok(Some(request)) => {
                        self.responses.push_back((stream, serve(request, cx)));
                        self.on_deadline(cx);
                    }
                    Ok(None) => {}
                    Err(_) => {
                        self.clients.remove(&stream);
                        cx.stream_close(stream);
                    }
                }
            }
            _ => _ = self.clients.remove(&stream),
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.deadline
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.sim_time();
        while let Some((stream, served)) = self.responses.pop_front_if(|(_, next)| next.at <= now) {
            if self.clients.contains_key(&stream)
                && !cx.stream_send(stream, &frame(&served.response))
            {
                self.clients.remove(&stream);
            }
        }
        self.deadline = self.responses.front().map(|(_, next)| cx.deadline_at(next.at));
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        cx.accept_streams(SHARE_PORT);
        cx.accept_streams(CLOUD_PORT);
    }

    fn on_host_down(&mut self, _how: StopKind, _cx: &mut HostContext<'_>) {
        *self = ShareServer::default();
    }
}

/// The client side.
impl ClusterHost {
    /// Sends `request` to the share of `host`, and abandons the previous request to that share.
    pub(super) fn request_share(
        &mut self,
        host: ShareHost,
        request: ShareRequest,
        cx: &mut HostContext<'_>,
    ) {
        let is_obsolete = |input: &ClusterInput<'_>| match input {
            ClusterInput::Share { host: from, .. } => *from == host,
            _ => false,
        };
        self.answers.retain(|answer| !is_obsolete(answer));
        self.due.retain(
            |(_, work)| !matches!(work, ScheduledWork::Answer(answer) if is_obsolete(answer)),
        );
        let mut session = self.sessions.remove(&host).unwrap_or_default();
        if session.outstanding.is_some() {
            std::mem::take(&mut session).close(cx);
        }
        if self.is_own_share(host) {
            let Served { response, at } = serve(request, cx);
            let answer = ClusterInput::Share { host, response: Box::new(response) };
            return self.later(at, ScheduledWork::Answer(answer), cx);
        }
        let (now, bytes) = (cx.time(), frame(&request));
        session.outstanding = Some(Outstanding {
            fails_at: now + SILENCE_TIMEOUT,
            undelivered: bytes.len(),
            checked_at: now,
        });
        let is_under_way = if let Some(&stream) = session.streams.first() {
            cx.stream_send(stream, &bytes)
        } else {
            (session.streams, session.unsent) = (self.connect(host, cx), bytes);
            !session.streams.is_empty()
        };
        self.sessions.insert(host, session);
        if !is_under_way {
            self.end_session(host, cx);
        }
    }

    pub(super) fn on_session_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        let mut sessions = self.sessions.iter_mut();
        let Some((&host, session)) = sessions.find(|(_, own)| own.streams.contains(&stream)) else {
            return;
        };
        let stays_open = match event {
            StreamEvent::Connected => {
                for other in session.streams.extract_if(.., |other| *other != stream) {
                    cx.stream_close(other);
                }
                cx.stream_send(stream, &std::mem::take(&mut session.unsent))
            }
            StreamEvent::Data(bytes) => {
                if let Some(request) = &mut session.outstanding {
                    request.fails_at = cx.time() + SILENCE_TIMEOUT;
                }
                session.received.extend_from_slice(bytes);
                match take_frame(&mut session.received) {
                    Ok(Some(response)) => {
                        session.outstanding = None;
                        self.answers
                            .push_back(ClusterInput::Share { host, response: Box::new(response) });
                        // A witness is used so rarely that an open connection could go stale unnoticed.
                        host != ShareHost::Witness
                    }
                    Ok(None) => true,
                    Err(_) => false,
                }
            }
            _ => {
                session.streams.retain(|&other| other != stream);
                !session.streams.is_empty()
            }
        };
        if !stays_open {
            self.end_session(host, cx);
        }
    }

    /// Fails the requests whose shares have been silent for too long.
    pub(super) fn time_out_sessions(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.time();
        for session in self.sessions.values_mut() {
            session.check_progress(cx);
        }
        let is_late = |session: &ShareSession| {
            session.outstanding.is_some_and(|request| request.fails_at <= now)
        };
        while let Some((&host, _)) = self.sessions.iter().find(|(_, session)| is_late(session)) {
            self.end_session(host, cx);
        }
    }

    /// Closes the connection to `host`, and fails the request that is outstanding on it.
    fn end_session(&mut self, host: ShareHost, cx: &mut HostContext<'_>) {
        let session = self.sessions.remove(&host).expect("the caller has found the session");
        if session.outstanding.is_some() {
            let response = Box::new(ShareResponse::Failed);
            self.answers.push_back(ClusterInput::Share { host, response });
        }
        session.close(cx);
    }

    fn witness(&self) -> Option<WitnessServer> {
        self.spec.witness_in(self.service()?.database())
    }

    fn is_own_share(&self, host: ShareHost) -> bool {
        match host {
            ShareHost::Node(node) => node == self.node,
            ShareHost::Witness => self
                .witness()
                .is_some_and(|server| server.host == self.spec.hosts[usize::from(self.node.0) - 1]),
        }
    }

    /// Connects to `host` on all networks at once, so that a dead network costs no time.
    fn connect(&self, host: ShareHost, cx: &mut HostContext<'_>) -> Vec<TcpStreamId> {
        let mut streams = Vec::new();
        for (network, card) in self.cards_of(self.node).iter().enumerate() {
            let server = match host {
                ShareHost::Node(node) => self.cards_of(node)[network]
                    .map(|(_, address)| SocketAddrV4::new(address, SHARE_PORT)),
                ShareHost::Witness => self.witness().map(|server| server.address),
            };
            if let (&Some((_, own)), Some(server)) = (card, server) {
                streams.extend(cx.connect(own, server));
            }
        }
        streams
    }
}

impl ShareSession {
    /// Returns the time at which [`ClusterHost::time_out_sessions`] has work for this session.
    pub(crate) fn deadline(&self) -> Option<SimTime> {
        let request = self.outstanding?;
        if request.undelivered == 0 {
            return Some(request.fails_at);
        }
        Some(request.fails_at.min(request.checked_at + PROGRESS_INTERVAL))
    }

    /// Restarts the timeout if the share has acknowledged more of the request since the last check.
    fn check_progress(&mut self, cx: &HostContext<'_>) {
        let Some(request) = &mut self.outstanding else { return };
        let in_streams: usize = self.streams.iter().map(|&id| cx.stream_unacknowledged(id)).sum();
        let undelivered = self.unsent.len() + in_streams;
        if undelivered < request.undelivered {
            request.fails_at = cx.time() + SILENCE_TIMEOUT;
        }
        (request.undelivered, request.checked_at) = (undelivered, cx.time());
    }

    pub(crate) fn close(self, cx: &mut HostContext<'_>) {
        for stream in self.streams {
            cx.stream_close(stream);
        }
    }
}

/// Carries out a request to the share of this host.
fn serve(request: ShareRequest, cx: &HostContext<'_>) -> Served {
    let disk = cx.disk().expect("the host of a share has a disk");
    let now = cx.sim_time();
    let mut at = now;
    let response = share::serve(request, &mut |path, operation| {
        let (result, done) = on_own_disk(disk, path, operation, now);
        at = at.max(done);
        result
    });
    Served { response, at }
}
