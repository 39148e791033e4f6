//! The state coverage of replication: the state of an association against what arrives on it.

use super::Replication;
use super::association::{Handshake, Purpose};
use crate::wins::io::StreamId;
use crate::wire::replication::ReplicationBody;
use winstorm_base::{CellCounts, state_machine};

state_machine! {
    /// The state of the association that an input concerns.
    static ASSOCIATION = "WINS replication";
    enum State {
        Closed = "closed",
        Connecting = "connecting",
        Starting = "starting",
        Accepted = "accepted",
        Serving = "serving",
        Notifying = "notifying",
        Idle = "idle",
        AwaitingMap = "awaiting map",
        AwaitingRecords = "awaiting records",
    }
    enum Input {
        Connected = "connected",
        StartRequest = "start request",
        StartResponse = "start response",
        Stop = "stop",
        MapRequest = "map request",
        MapResponse = "map response",
        RecordsRequest = "records request",
        RecordsResponse = "records response",
        Notification = "notification",
        Lost = "connection lost",
        Timeout = "timeout",
    }
    impossible {
        (Closed, input) if !matches!(input, Connected | Lost) =>
            "A closed association has no timer, and its bytes are discarded without being decoded.",
        (Connecting, input) if !matches!(input, Connected | Lost | Timeout) =>
            "TCP delivers no data before it reports the connection.",
        (state, Connected) if !matches!(state, Closed | Connecting) =>
            "TCP reports a connection once, and only to the side that opened it.",
    }
}

impl Replication {
    pub(super) fn cover_message(
        &self,
        stream: StreamId,
        body: &ReplicationBody,
        cells: &mut CellCounts,
    ) {
        let input = match body {
            ReplicationBody::StartRequest(_) => Input::StartRequest,
            ReplicationBody::StartResponse(_) => Input::StartResponse,
            ReplicationBody::Stop(_) => Input::Stop,
            ReplicationBody::MapRequest => Input::MapRequest,
            ReplicationBody::MapResponse { .. } => Input::MapResponse,
            ReplicationBody::RecordsRequest(_) => Input::RecordsRequest,
            ReplicationBody::RecordsResponse(_) => Input::RecordsResponse,
            ReplicationBody::Notification(_) => Input::Notification,
            ReplicationBody::UnknownOpcode { .. } | ReplicationBody::UnknownType { .. } => return,
        };
        cells.record(self.covered_state(stream), input);
    }

    pub(super) fn cover_connection(&self, stream: StreamId, cells: &mut CellCounts) {
        cells.record(self.covered_state(stream), Input::Connected);
    }

    pub(in crate::wins) fn cover_loss(&self, stream: StreamId, cells: &mut CellCounts) {
        cells.record(self.covered_state(stream), Input::Lost);
    }

    /// Records a timeout, unless the handling of an earlier timeout has just closed the association.
    pub(super) fn cover_timeout(&self, stream: StreamId, cells: &mut CellCounts) {
        if self.associations.contains_key(&stream) {
            cells.record(self.covered_state(stream), Input::Timeout);
        }
    }

    fn covered_state(&self, stream: StreamId) -> State {
        let Some(association) = self.associations.get(&stream) else { return State::Closed };
        let pull = self.current.as_ref().filter(|job| job.awaits_response(stream));
        match (association.state, pull, association.purpose) {
            (Handshake::Connecting, ..) => State::Connecting,
            (Handshake::Starting, ..) => State::Starting,
            (Handshake::Accepted, ..) => State::Accepted,
            (Handshake::Open, Some(job), _) if job.plan.is_none() => State::AwaitingMap,
            (Handshake::Open, Some(_), _) => State::AwaitingRecords,
            (Handshake::Open, None, Purpose::Serve) => State::Serving,
            (Handshake::Open, None, Purpose::Notify) => State::Notifying,
            (Handshake::Open, None, Purpose::Pull | Purpose::Verify) => State::Idle,
        }
    }
}
