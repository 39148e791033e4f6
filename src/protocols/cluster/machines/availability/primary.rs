//! The primary replica: its lease, its health reports and its sessions with the secondaries.
//!
//! The machine exists from the resource's Online call until the resource stops. It runs outside the cluster
//! service, because the lease has to expire while that service hangs. It sends no packets: the cluster's
//! heartbeats stand in for the pings between replicas.

use super::{AvailabilityGroup, ReplicaRecord, ReplicaState};
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{SimDuration, SimTime};

/// The interval at which the lease is renewed and the sessions are examined. Chosen for this model.
const TICK: SimDuration = SimDuration::from_secs(1);

/// The contact between the primary's cluster service and another member.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Contact {
    /// The time since which both nodes have been members.
    pub member_since: SimTime,
    /// The time of the member's latest response.
    pub heard_at: SimTime,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum PrimaryOutput {
    /// The replica now serves clients.
    Online,
    /// The resource has failed, because no health report has arrived in time.
    HealthCheckTimedOut,
    /// Write the record to the cluster database, and then call [`Primary::stored`].
    Store(ReplicaRecord),
    /// Prepare a health report, and call [`Primary::expect_report`].
    Diagnose,
    /// A secondary has changed its state.
    Secondary { node: NodeId, state: ReplicaState },
}

#[derive(Clone, Debug)]
pub(crate) struct Primary {
    me: NodeId,
    /// The properties as they were at the Online call.
    settings: AvailabilityGroup,
    /// How long a renewal of the lease lasts.
    lease: SimDuration,
    started_at: SimTime,
    sessions: Vec<Session>,
    /// The timers of a replica that is online.
    serving: Option<Serving>,
    is_storing: bool,
    /// Whether the cluster has committed a record since the Online call. A node that has been removed
    /// without knowing it cannot commit one, and so never becomes a second primary.
    is_confirmed: bool,
    deadline: SimTime,
}

#[derive(Copy, Clone, Debug)]
struct Serving {
    lease_expires: SimTime,
    last_report: SimTime,
    /// The time at which the health report in preparation will be complete.
    next_report: Option<SimTime>,
}

#[derive(Copy, Clone, Debug)]
struct Session {
    node: NodeId,
    state: ReplicaState,
    /// The time since which the secondary has received the log without a gap.
    connected_at: Option<SimTime>,
}

impl Primary {
    /// Starts to make `me` the primary among `replicas`.
    pub(crate) fn new(
        me: NodeId,
        replicas: NodeSet,
        settings: AvailabilityGroup,
        lease: SimDuration,
        now: SimTime,
    ) -> Primary {
        let synchronized = settings.record.synchronized;
        let mut sessions = Vec::new();
        for node in replicas.except(me).iter() {
            // After a forced failover, no other replica has the same log as this one.
            let has_same_log = synchronized.contains(me) && synchronized.contains(node);
            let connected_at = has_same_log.then_some(SimTime::ZERO);
            sessions.push(Session { node, state: ReplicaState::Resolving, connected_at });
        }
        Primary {
            me,
            settings,
            lease,
            started_at: now,
            sessions,
            serving: None,
            is_storing: false,
            is_confirmed: false,
            deadline: now,
        }
    }

    /// Returns the state of the replica on `node`.
    pub(crate) fn state_of(&self, node: NodeId) -> ReplicaState {
        if self.serving.is_none() {
            ReplicaState::Resolving
        } else if node == self.me {
            ReplicaState::Primary
        } else {
            let session = self.sessions.iter().find(|session| session.node == node);
            session.map_or(ReplicaState::Disconnected, |session| session.state)
        }
    }

    /// Returns the time at which the replica stops serving, unless [`Primary::on_deadline`] runs first.
    pub(crate) fn lease_expires(&self) -> Option<SimTime> {
        Some(self.serving?.lease_expires)
    }

    pub(crate) fn next_deadline(&self) -> SimTime {
        self.deadline
    }

    /// Handles a change of the cluster's members.
    pub(crate) fn members_changed(&mut self, now: SimTime) {
        self.deadline = now;
    }

    /// Handles the result of [`PrimaryOutput::Store`]. A failed write is repeated at the next tick.
    pub(crate) fn stored(&mut self, is_committed: bool, now: SimTime) {
        self.is_storing = false;
        if is_committed {
            self.is_confirmed = true;
            self.deadline = now;
        }
    }

    /// Records that the report for [`PrimaryOutput::Diagnose`] will be complete at the time `at`.
    pub(crate) fn expect_report(&mut self, at: SimTime) {
        self.serving.as_mut().expect("only a replica that is online reports").next_report =
            Some(at);
    }

    /// Renews the lease, and does the work that is due. The cluster service must be responding: `stored` is
    /// the record in its database, and `contact` returns `None` for a node that is no member.
    pub(crate) fn on_deadline(
        &mut self,
        now: SimTime,
        stored: ReplicaRecord,
        contact: impl Fn(NodeId) -> Option<Contact>,
        out: &mut Vec<PrimaryOutput>,
    ) {
        self.deadline = now + TICK;
        if let Some(serving) = &mut self.serving {
            serving.lease_expires = now + self.lease;
            if let Some(at) = serving.next_report.take_if(|at| *at <= now) {
                serving.last_report = at;
            }
            let silence = now.since(serving.last_report);
            if silence >= self.settings.health_check_timeout {
                return out.push(PrimaryOutput::HealthCheckTimedOut);
            }
            // A report is due every third of the timeout.
            if serving.next_report.is_none() && silence * 3 >= self.settings.health_check_timeout {
                out.push(PrimaryOutput::Diagnose);
            }
        } else if self.is_confirmed
            && self.reached_or_wake_at(self.started_at + self.settings.starts_in, now)
        {
            self.serving = Some(Serving {
                lease_expires: now + self.lease,
                last_report: now,
                next_report: None,
            });
            out.push(PrimaryOutput::Online);
        }

        let mut record = ReplicaRecord {
            primary: Some(self.me),
            synchronized: NodeSet::only(self.me),
            failover_target: None,
        };
        for index in 0..self.sessions.len() {
            let node = self.sessions[index].node;
            let state = self.examine_session(index, contact(node), now);
            if std::mem::replace(&mut self.sessions[index].state, state) != state {
                out.push(PrimaryOutput::Secondary { node, state });
            }
            if state == ReplicaState::Synchronized {
                record.synchronized.insert(node);
            }
            // A requested failover lapses when a primary starts, or its target goes away.
            if stored.failover_target == Some(node)
                && self.is_confirmed
                && state != ReplicaState::Disconnected
            {
                record.failover_target = Some(node);
            }
        }
        if !self.is_storing && (record != stored || !self.is_confirmed) {
            self.is_storing = true;
            out.push(PrimaryOutput::Store(record));
        }
    }

    /// Connects or disconnects the session at `index`, and returns the state of its secondary.
    fn examine_session(
        &mut self,
        index: usize,
        contact: Option<Contact>,
        now: SimTime,
    ) -> ReplicaState {
        let AvailabilityGroup { session_timeout, synchronizes_in, synchronous, .. } = self.settings;
        let contact = contact.filter(|contact| {
            let silent_since = contact.heard_at.max(contact.member_since).max(self.started_at);
            !self.reached_or_wake_at(silent_since + session_timeout, now)
        });
        let session = &mut self.sessions[index];
        let Some(contact) = contact else {
            session.connected_at = None;
            return ReplicaState::Disconnected;
        };
        let connected_at = contact.member_since.max(*session.connected_at.get_or_insert(now));
        let is_synchronous = synchronous.contains(self.me) && synchronous.contains(session.node);
        if is_synchronous && self.reached_or_wake_at(connected_at + synchronizes_in, now) {
            ReplicaState::Synchronized
        } else {
            ReplicaState::Synchronizing
        }
    }

    /// Returns `true` if `time` has come. Otherwise the machine will run again by then.
    fn reached_or_wake_at(&mut self, time: SimTime, now: SimTime) -> bool {
        if time > now {
            self.deadline = self.deadline.min(time);
        }
        time <= now
    }
}
