//! An association with a partner: start, handles, frames and stop (MS-WINSRA 3.1.5).
//!
//! ```text
//! outgoing                                             incoming
//! CONNECTING --connected--> send start --> STARTING    ACCEPTED --start, major 2--> respond --> OPEN
//! STARTING --start response--> OPEN                    OPEN --start again--> same response
//! ```
//!
//! An open association carries messages in both directions; `serve` and `pull` decide which ones
//! are served or expected. Messages with the wrong handle are ignored, as are start messages with
//! another major version. An unknown minor version is treated as the nearest lower one.

use super::push::Unconfirmed;
use super::{PullError, REQUEST_TIMEOUT};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::io::StreamId;
use crate::machines::wire::replication::{
    FrameReader, Message, ReplicationBody, Start, VERSION_MAJOR, VERSION_MINOR_NT4,
    VERSION_MINOR_W2K,
};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;

/// The handshake state of an association.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Handshake {
    /// The outgoing connection has been requested.
    Connecting,
    /// The start request has been sent.
    Starting,
    /// The peer connected and has not sent a start request.
    Accepted,
    /// The handshake is complete.
    Open,
}

/// The purpose of an association.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Purpose {
    /// An outgoing association for pulls. It also carries notifications to partners that support
    /// persistent associations (opcodes 8 and 9).
    Pull,
    /// An outgoing association that carries a single update notification (opcode 4 or 5). The peer
    /// then pulls records over the same connection.
    Notify,
    /// Outgoing, for a verification. Never kept open (MS-WINSRA 3.2.5.3).
    Verify,
    /// Opened by the peer.
    Serve,
}

/// A stream with its protocol state.
#[derive(Clone, Debug)]
pub(super) struct Association {
    pub(super) stream: StreamId,
    pub(super) peer: Ipv4Addr,
    pub(super) purpose: Purpose,
    pub(super) state: Handshake,
    /// The local handle, which the peer puts in its messages.
    pub(super) handle: u32,
    /// The peer's handle, which this server puts in its messages.
    pub(super) peer_handle: u32,
    pub(super) peer_minor: u16,
    pub(super) reader: FrameReader,
    /// The time at which waiting for the peer times out.
    pub(super) deadline: Option<SimTime>,
    /// The number of bytes that have arrived since the last request.
    pub(super) received: u32,
    /// The time at which the last of those bytes arrived, or else that of the request.
    pub(super) silent_since: SimTime,
    /// The time of the last request.
    asked: SimTime,
    /// The time at which the last complete message arrived.
    pub(super) last_message: SimTime,
    /// Whether a request has ever been answered on this association. If so, losing the connection
    /// may only mean that the peer restarted, so it is worth reconnecting.
    pub(super) proven: bool,
    pub(super) unconfirmed: Unconfirmed,
}

/// The effect of a message on the start handshake.
pub(super) enum StartOutcome {
    /// The message is not a start message, or must be ignored.
    Ignored,
    /// The message is a start request. The caller must send this response.
    Answer(Message),
    /// The peer accepted the start request.
    Open,
}

impl Association {
    /// Creates an association that begins at `now`, and accepts messages of up to `len_max` bytes.
    pub(super) fn new(
        stream: StreamId,
        peer: Ipv4Addr,
        purpose: Purpose,
        handle: u32,
        len_max: u32,
        now: SimTime,
    ) -> Association {
        let state =
            if purpose == Purpose::Serve { Handshake::Accepted } else { Handshake::Connecting };
        Association {
            stream,
            peer,
            purpose,
            state,
            handle,
            peer_handle: 0,
            peer_minor: VERSION_MINOR_NT4,
            reader: FrameReader::new(len_max),
            deadline: Some(now + REQUEST_TIMEOUT),
            received: 0,
            silent_since: now,
            asked: now,
            last_message: now,
            proven: false,
            unconfirmed: Unconfirmed::default(),
        }
    }

    /// Begins to wait for the response to a request that is sent at `now`.
    pub(super) fn await_response(&mut self, now: SimTime) {
        self.deadline = Some(now + REQUEST_TIMEOUT);
        self.asked = now;
        self.received = 0;
        self.silent_since = now;
    }

    /// Buffers `bytes`, which have arrived at `now`.
    pub(super) fn feed(&mut self, bytes: &[u8], now: SimTime) {
        self.reader.feed(bytes);
        self.received = self.received.saturating_add(bytes.len() as u32);
        self.silent_since = now;
    }

    /// Handles the deadline of a response. Returns why the response is given up, or moves the
    /// deadline if the response is still arriving.
    pub(super) fn on_response_overdue(&mut self, ctx: &Ctx<'_>) -> Option<PullError> {
        let received = self.received;
        let silence_ends = self.silent_since + REQUEST_TIMEOUT;
        if silence_ends <= ctx.now.time {
            return Some(self.silence(ctx.now.time));
        }
        // Samba's timeout covers the whole response (measured on 4.17). A real server with Samba's
        // profile has no reason to copy that fault.
        if ctx.core.profile.version.is_samba() && !ctx.core.has_policy() {
            if ctx.now.time.since(self.silent_since) > REQUEST_TIMEOUT / 2 {
                return Some(self.silence(ctx.now.time));
            }
            let length = self.reader.announced_len().unwrap_or(received);
            return Some(PullError::Unfinished { received, length });
        }
        // Otherwise a series of other messages could keep the pull waiting forever.
        if self.last_message > self.asked + REQUEST_TIMEOUT {
            return Some(PullError::Unanswered);
        }
        self.deadline = Some(silence_ends);
        None
    }

    /// Returns the error for a peer that has been silent until `now`.
    pub(super) fn silence(&self, now: SimTime) -> PullError {
        if self.state == Handshake::Connecting {
            return PullError::NoConnection;
        }
        let seconds = now.since(self.silent_since).secs() as u32;
        PullError::Silent { received: self.received, seconds }
    }

    pub(super) fn is_open(&self) -> bool {
        self.state == Handshake::Open
    }

    /// Returns `true` if the peer supports persistent associations, and thus notifications with
    /// opcodes 8 and 9.
    pub(super) fn is_persistent(&self) -> bool {
        self.peer_minor >= VERSION_MINOR_W2K
    }

    /// Handles `message` if it is a start message. `minor` is the local minor version.
    pub(super) fn start(&mut self, message: &Message, minor: u16) -> StartOutcome {
        // An incoming association is either `Accepted` or `Open`, and answers in both states.
        match (&message.body, self.state) {
            (ReplicationBody::StartRequest(start), _)
                if self.purpose == Purpose::Serve && start.major == VERSION_MAJOR =>
            {
                self.open(start);
                StartOutcome::Answer(Message::start_response(self.peer_handle, self.handle, minor))
            }
            (ReplicationBody::StartResponse(start), Handshake::Starting)
                if start.major == VERSION_MAJOR && message.handle == self.handle =>
            {
                self.open(start);
                StartOutcome::Open
            }
            _ => StartOutcome::Ignored,
        }
    }

    fn open(&mut self, start: &Start) {
        self.peer_handle = start.sender_handle;
        self.peer_minor = match start.minor {
            VERSION_MINOR_W2K.. => VERSION_MINOR_W2K,
            _ => VERSION_MINOR_NT4,
        };
        self.state = Handshake::Open;
        self.deadline = None;
    }

    /// Returns `true` if the association is open and `message` is addressed to this end's
    /// association handle. Do not use this check for the messages that start an association.
    pub(super) fn accepts(&self, message: &Message) -> bool {
        self.is_open() && message.handle == self.handle
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wire::replication::StopReason;

    const PEER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

    fn association(purpose: Purpose) -> Association {
        Association::new(StreamId(1), PEER, purpose, 77, 1000, SimTime(9))
    }

    // rule: assoc/handle, assoc/major, assoc/wrong-handle
    #[test]
    fn an_accepted_association_answers_every_start_with_the_same_handle() {
        let mut served = association(Purpose::Serve);
        assert!(!served.accepts(&Message::map_request(77)), "nothing before the start");
        let mut strange = Message::start_request(5, VERSION_MINOR_W2K);
        let start = Start { sender_handle: 5, major: 5, minor: VERSION_MINOR_W2K };
        strange.body = ReplicationBody::StartRequest(start);
        assert!(matches!(served.start(&strange, 5), StartOutcome::Ignored), "another major");
        for sender in [5, 6] {
            let request = Message::start_request(sender, VERSION_MINOR_W2K);
            let StartOutcome::Answer(answer) = served.start(&request, 1) else {
                panic!("no answer")
            };
            assert_eq!(answer, Message::start_response(sender, 77, 1));
        }
        assert!(served.is_open() && served.is_persistent());
        assert!(served.accepts(&Message::map_request(77)));
        assert!(!served.accepts(&Message::map_request(78)), "a wrong handle is ignored");
        assert!(!served.accepts(&Message::stop(0, StopReason::Normal)));
    }

    // rule: assoc/minor
    #[test]
    fn minor_versions_count_as_the_nearest_lower_one() {
        for (minor, taken) in [(0, 1), (1, 1), (4, 1), (5, 5), (9, 5)] {
            let mut served = association(Purpose::Serve);
            served.start(&Message::start_request(5, minor), 5);
            assert_eq!(served.peer_minor, taken, "minor {minor}");
        }
    }

    // rule: assoc/initiator
    #[test]
    fn only_the_start_response_to_our_handle_opens_what_we_started() {
        let mut ours = association(Purpose::Pull);
        assert!(matches!(ours.start(&Message::start_response(77, 3, 5), 5), StartOutcome::Ignored));
        ours.state = Handshake::Starting;
        assert!(matches!(ours.start(&Message::start_request(3, 5), 5), StartOutcome::Ignored));
        assert!(matches!(ours.start(&Message::start_response(1, 3, 5), 5), StartOutcome::Ignored));
        assert!(matches!(ours.start(&Message::start_response(77, 3, 5), 5), StartOutcome::Open));
        assert_eq!((ours.peer_handle, ours.deadline), (3, None));
    }
}
