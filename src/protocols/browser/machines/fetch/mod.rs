//! The sessions of a host on TCP port 139, which fetch and serve browse lists with NetServerEnum2
//! over SMB1.
//!
//! Guarantees: each fetch is answered once; no input causes a panic; a session times out only when
//! it is silent, however long a list takes to arrive.
//!
//! Not modelled: dialects other than NT LM 0.12, users, signing and shares.

mod client;
mod io;
mod server;

pub use super::wire::session::PORT as SESSION_PORT;
pub use super::wire::smb::rap::{INVALID_FUNCTION, ListResponse, NOT_ACCEPTED, ServerEntry};
pub use io::{
    FIRST_OWN_STREAM, FetchFailure, FetchRequest, FetchResult, FetchedList, ListQuestion,
    ListSource, SessionEvent, SessionOutput, SessionProfile,
};

use super::wire::session::SessionPacket;
use client::ListClient;
use server::ListServer;
use std::net::SocketAddrV4;
use winstorm_base::{Outbox, SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_wire::{NetbiosName, ScopeId};

/// AutoDisconnect: the idle time after which a server disconnects a client (Q138365).
const AUTO_DISCONNECT: SimDuration = SimDuration::from_mins(15);

type SessionOutbox = Outbox<SessionOutput>;

#[derive(Clone, Debug)]
enum SessionSide {
    Client(Box<ListClient>),
    Server(ListServer),
}

#[derive(Clone, Debug)]
struct ListSession {
    side: SessionSide,
    /// Received bytes that do not yet form a complete packet.
    unread: Vec<u8>,
    until: SimTime,
}

/// All client and server sessions of a host.
#[derive(Clone, Debug)]
pub struct ListSessions {
    profile: SessionProfile,
    computer: NetbiosName,
    /// The NetBIOS scope of the names in session requests.
    pub scope: ScopeId,
    open: SortedMap<u32, ListSession>,
    deadlines: SortedSet<(SimTime, u32)>,
    opened: u32,
}

impl ListSessions {
    /// Creates an empty set of sessions for the named computer.
    pub fn new(profile: SessionProfile, computer: NetbiosName) -> ListSessions {
        let (scope, open, deadlines) = Default::default();
        ListSessions { profile, computer, scope, open, deadlines, opened: 0 }
    }

    /// Starts a fetch, reusing an idle session with the same server if there is one.
    pub fn fetch(&mut self, fetch: FetchRequest, now: SimTime, out: &mut SessionOutbox) {
        let is_reusable = |session: &ListSession| {
            let SessionSide::Client(client) = &session.side else { return false };
            client.is_idle
                && (client.fetch.adapter, client.fetch.address) == (fetch.adapter, fetch.address)
        };
        let idle = self.open.range(FIRST_OWN_STREAM..).find(|(_, session)| is_reusable(session));
        if let Some((&stream, _)) = idle
            && !fetch.questions.is_empty()
            && let Some(ListSession { side: SessionSide::Client(mut client), unread, .. }) =
                self.take(stream)
        {
            client.fetch = fetch;
            let bytes = out.write(|buf| drop(client.next_call(buf)));
            out.push(SessionOutput::Send { stream, bytes });
            return self.keep(stream, SessionSide::Client(client), unread, now);
        }
        self.opened = self.opened.wrapping_add(1);
        let stream = FIRST_OWN_STREAM | self.opened;
        let to = SocketAddrV4::new(fetch.address, SESSION_PORT);
        out.push(SessionOutput::Connect { stream, adapter: fetch.adapter, to });
        self.keep(stream, SessionSide::Client(Box::new(ListClient::new(fetch))), Vec::new(), now);
    }

    /// Handles an event on a stream. Events on unknown streams are ignored, except for `Accepted`.
    pub fn stream(
        &mut self,
        stream: u32,
        event: SessionEvent<'_>,
        lists: &dyn ListSource,
        now: SimTime,
        out: &mut SessionOutbox,
    ) {
        let Some(session) = self.open.get_mut(&stream) else {
            // Any other event belongs to a session that has already ended on this side.
            if let SessionEvent::Accepted { adapter } = event {
                let server = ListServer { adapter, buffer: None };
                self.keep(stream, SessionSide::Server(server), Vec::new(), now);
            }
            return;
        };
        let mut done = Ok(());
        let mut fetched = None;
        let bytes = out.write(|reply| match (event, &session.side) {
            (SessionEvent::Data(bytes), _) => {
                done = session.read(bytes, &self.profile, lists, reply, &mut fetched)
            }
            (SessionEvent::Connected, SessionSide::Client(client)) => {
                client.connected(self.computer, &self.scope, reply)
            }
            (SessionEvent::Closed, SessionSide::Client(client)) => done = Err(client.closed()),
            (SessionEvent::TimedOut, SessionSide::Client(client)) => done = Err(client.timed_out()),
            _ => done = Err(FetchFailure::Broken),
        });
        out.items.extend(fetched);
        if let Err(why) = done {
            return self.take(stream).expect("the session is open").end(stream, why, out);
        }
        if !out.bytes(bytes).is_empty() {
            out.push(SessionOutput::Send { stream, bytes });
        }
        let until = now + session.side.timeout(&self.profile);
        if until != session.until {
            self.deadlines.remove(&(std::mem::replace(&mut session.until, until), stream));
            self.deadlines.insert((until, stream));
        }
    }

    /// Ends the sessions that have been silent or idle for too long.
    pub fn on_deadline(&mut self, now: SimTime, out: &mut SessionOutbox) {
        self.end_due(now, FetchFailure::TimedOut, out);
    }

    /// Returns the time at which the next session times out.
    pub fn next_deadline(&self) -> Option<SimTime> {
        self.deadlines.first().map(|first| first.0)
    }

    /// Closes all sessions and fails their pending fetches.
    pub fn close_all(&mut self, out: &mut SessionOutbox) {
        self.end_due(SimTime::MAX, FetchFailure::Broken, out);
    }

    fn end_due(&mut self, by: SimTime, why: FetchFailure, out: &mut SessionOutbox) {
        while let Some(&(_, stream)) = self.deadlines.first().filter(|first| first.0 <= by)
            && let Some(session) = self.take(stream)
        {
            session.end(stream, why, out);
        }
        if self.open.is_empty() {
            // An emptied B-tree keeps one node allocated, and most hosts have a session only once
            // an hour.
            (self.open, self.deadlines) = Default::default();
        }
    }

    fn take(&mut self, stream: u32) -> Option<ListSession> {
        let session = self.open.remove(&stream)?;
        self.deadlines.remove(&(session.until, stream));
        Some(session)
    }

    fn keep(&mut self, stream: u32, side: SessionSide, unread: Vec<u8>, now: SimTime) {
        let until = now + side.timeout(&self.profile);
        self.deadlines.insert((until, stream));
        self.open.insert(stream, ListSession { side, unread, until });
    }
}

impl SessionSide {
    /// Returns how long the session may be silent in its current state.
    fn timeout(&self, profile: &SessionProfile) -> SimDuration {
        match self {
            SessionSide::Client(client) if client.is_idle => profile.keep_connection,
            SessionSide::Server(server) if server.buffer.is_some() => AUTO_DISCONNECT,
            _ => profile.timeout,
        }
    }
}

impl ListSession {
    /// Handles the packets that `bytes` completes, and appends the replies to `reply`. If a packet
    /// completes the client's fetch, stores the result in `fetched`.
    fn read(
        &mut self,
        bytes: &[u8],
        profile: &SessionProfile,
        lists: &dyn ListSource,
        reply: &mut Vec<u8>,
        fetched: &mut Option<SessionOutput>,
    ) -> Result<(), FetchFailure> {
        let is_continued = !self.unread.is_empty();
        if is_continued {
            self.unread.extend_from_slice(bytes);
        }
        let mut rest = if is_continued { &self.unread[..] } else { bytes };
        while let Some((packet, len)) =
            SessionPacket::decode(rest).map_err(|_| FetchFailure::Broken)?
        {
            rest = &rest[len..];
            match &mut self.side {
                _ if matches!(packet, SessionPacket::KeepAlive) => {}
                SessionSide::Server(server) => server.on_packet(&packet, profile, lists, reply)?,
                SessionSide::Client(client) => {
                    if let Some(lists) = client.on_packet(&packet, profile, reply)? {
                        let request = client.fetch.request;
                        *fetched = Some(SessionOutput::Fetched { request, lists: Ok(lists) });
                    }
                }
            }
        }
        if !is_continued || rest.len() < self.unread.len() {
            let mut unread = Vec::with_capacity(SessionPacket::stated_len(rest));
            unread.extend_from_slice(rest);
            self.unread = unread;
        }
        Ok(())
    }

    fn end(self, stream: u32, why: FetchFailure, out: &mut SessionOutbox) {
        out.push(SessionOutput::Close { stream });
        if let SessionSide::Client(client) = self.side
            && !client.is_idle
        {
            out.push(SessionOutput::Fetched { request: client.fetch.request, lists: Err(why) });
        }
    }
}

#[cfg(test)]
mod tests;
