//! Push replication: notifying partners of changes (MS-WINSRA 3.3.5.1).
//!
//! | trigger | propagates | announces |
//! | --- | --- | --- |
//! | `UpdateCount` new local versions; service start; administrator | no | every owner |
//! | address change of an owned name; owned `<1C>` record met a foreign tombstone; administrator, with propagation | yes | this server |
//! | a propagating notification that brought new records | yes | its initiator |
//!
//! Between servers with persistent associations (Windows 2000 and later), a notification is a
//! single message on the notifier's pull association. Otherwise a connection is opened for the
//! notification, and the partner pulls over it.
//!
//! A propagating notification names only its initiator, so none can stand for another, and each waits for
//! its turn. A notification gets no response. One that was sent on an older association may therefore have
//! met a partner that has restarted, and is sent once more if that association is then lost.

use super::job::next_due;
use super::{Association, NOTIFIED_PEER_TIMEOUT, PullError, Purpose, Replication};
use crate::machines::wins::core::{Ctx, OwnChanges};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation, StreamId};
use crate::machines::wins::record::{Owner, VersionId};
use crate::machines::wire::replication::{Message, Notification};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};

/// The maximum number of communication failures that a partner may have within [`FAILURES_WINDOW`].
/// A partner with more failures is not notified of changes (MS-WINSRA `<11>`).
pub(super) const FAILURES_MAX: usize = 2;
/// The period over which failures count towards [`FAILURES_MAX`].
const FAILURES_WINDOW: SimDuration = SimDuration::from_mins(5);

/// An update notification that has not been sent yet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct PendingPush {
    /// Whether the receiver is asked to notify its own partners in turn. Such a notification
    /// announces only the records of `initiator`; any other announces every owner.
    propagate: bool,
    /// The server at which the chain of notifications began.
    initiator: Ipv4Addr,
}

impl PendingPush {
    /// Creates a notification that this server initiates.
    pub(super) fn local(propagate: bool, ctx: &Ctx<'_>) -> PendingPush {
        PendingPush { propagate, initiator: ctx.core.own.address() }
    }
}

/// The notifications for one partner, each at most once. There is one for each known owner at most, and
/// one that does not propagate.
#[derive(Clone, Debug, Default)]
pub(super) struct PushQueue(VecDeque<PendingPush>);

impl PushQueue {
    /// Adds `push`, unless it is waiting already: its map is made only when it is sent.
    fn insert(&mut self, push: PendingPush) {
        if self.0.contains(&push) {
            return;
        }
        // The plain notification stays last. After it, a propagating one would bring the partner nothing
        // new, and not be passed on.
        let place = self.0.iter().take_while(|waiting| waiting.propagate).count();
        self.0.insert(place, push);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

/// The notifications that have been sent on an association since the peer was last heard there.
#[derive(Clone, Debug, Default)]
pub(super) struct Unconfirmed {
    pub(super) pushes: PushQueue,
    /// The time of the latest of them.
    sent: SimTime,
}

impl Unconfirmed {
    /// Returns `false` if TCP would by `now` have reported that the notifications have not arrived.
    fn is_in_doubt(&self, now: SimTime) -> bool {
        now.since(self.sent) <= NOTIFIED_PEER_TIMEOUT
    }

    fn insert(&mut self, push: PendingPush, now: SimTime) {
        if !self.is_in_doubt(now) {
            self.pushes.clear();
        }
        self.pushes.insert(push);
        self.sent = now;
    }
}

impl Replication {
    /// Counts local changes and notifies the partners whose push triggers have fired.
    pub(super) fn push_triggers(&mut self, changes: OwnChanges, ctx: &mut Ctx<'_>) {
        if let Some(period) = ctx.core.profile.update_count_period {
            return self.count_in_period(changes.increments, period, ctx);
        }
        for index in 0..self.usable_partner_count(ctx) {
            let Some(push) = &self.partners[index].push else { continue };
            let count = push.threshold(&ctx.core.profile);
            let moved = push.on_address_change && changes.address_changes > 0;
            let increments = &mut self.states[index].increments;
            *increments = increments.saturating_add(changes.increments);
            let reached = count.is_some_and(|count| *increments >= count);
            if reached {
                *increments = 0;
            }
            let propagate = moved || changes.urgent > 0;
            if propagate || reached {
                self.notify(index, PendingPush::local(propagate, ctx), ctx);
            }
        }
    }

    /// Adds `increments` to the changes of the current `update_count_period`, and sets a deadline
    /// for its end if a partner has an update count.
    fn count_in_period(&mut self, increments: u32, period: SimDuration, ctx: &Ctx<'_>) {
        for (partner, state) in self.partners.iter().zip(&mut self.states) {
            if increments > 0
                && partner.push.as_ref().is_some_and(|push| push.update_count.is_some())
            {
                state.increments = state.increments.saturating_add(increments);
                self.period_ends.get_or_insert(next_due(ctx.core.started, period, ctx.now.time));
            }
        }
    }

    /// If the current `update_count_period` is over, notifies the partners whose update count it
    /// has reached, and restarts all counts.
    pub(super) fn end_count_period(&mut self, ctx: &mut Ctx<'_>) {
        if self.period_ends.take_if(|at| *at <= ctx.now.time).is_none() {
            return;
        }
        for index in 0..self.usable_partner_count(ctx) {
            let increments = std::mem::take(&mut self.states[index].increments);
            let count = self.partners[index].push.as_ref().and_then(|push| push.update_count);
            if count.is_some_and(|count| increments >= count) {
                self.notify(index, PendingPush::local(false, ctx), ctx);
            }
        }
    }

    /// Propagates a notification to every push partner except `sender`.
    pub(super) fn propagate_notification(
        &mut self,
        initiator: Ipv4Addr,
        sender: Ipv4Addr,
        ctx: &mut Ctx<'_>,
    ) {
        let initiator = if ctx.core.profile.propagation_circulates {
            ctx.core.own.address()
        } else {
            initiator
        };
        // A peer can name any initiator, but a notification about an unknown one would be empty.
        let owner = Owner(initiator);
        if owner != ctx.core.own && ctx.core.names.maximum(owner) == VersionId::ZERO {
            return;
        }
        for index in 0..self.usable_partner_count(ctx) {
            let partner = &self.partners[index];
            if partner.push.is_some() && partner.address != sender {
                self.notify(index, PendingPush { propagate: true, initiator }, ctx);
            }
        }
    }

    /// Notifies the partner at `index`, unless communication with it has failed too often recently.
    pub(super) fn notify(&mut self, index: usize, pending: PendingPush, ctx: &mut Ctx<'_>) {
        let state = &mut self.states[index];
        let recent = |&&at: &&SimTime| ctx.now.time.since(at) <= FAILURES_WINDOW;
        let is_samba = ctx.core.profile.version.is_samba();
        if !is_samba && state.failed_at.iter().filter(recent).count() > FAILURES_MAX {
            let about = EventSubject::peer(self.partners[index].address);
            return ctx.log_about(WinsEvent::NotificationSkipped, about);
        }
        state.pending.insert(pending);
        self.flush_notifications(self.partners[index].address, ctx);
    }

    /// Sends the notifications that wait for `peer`, as far as an association is ready for them.
    pub(super) fn flush_notifications(&mut self, peer: Ipv4Addr, ctx: &mut Ctx<'_>) {
        // An association may also lead to an owner that is not, or is no longer, a partner.
        let Some(index) = self.partner_index(peer) else { return };
        while !self.states[index].pending.is_empty()
            && let Some(stream) = self.association_to_notify(index, ctx)
        {
            let push = self.states[index].pending.0.pop_front().expect("a notification waits");
            self.send_notification(stream, push, ctx);
        }
    }

    /// Handles the loss of an outgoing association for the notifications that depended on it.
    pub(super) fn notifications_lost(
        &mut self,
        lost: &Association,
        error: PullError,
        ctx: &mut Ctx<'_>,
    ) {
        let Some(index) = self.partner_index(lost.peer) else { return };
        let pending = &mut self.states[index].pending;
        if !lost.is_open() {
            if !pending.is_empty() {
                pending.clear();
                ctx.observe(Observation::NotificationFailed { partner: lost.peer });
            }
            return;
        }
        let may_be_restart = matches!(error, PullError::Closed { .. } | PullError::Silent { .. });
        if may_be_restart && lost.unconfirmed.is_in_doubt(ctx.now.time) {
            for &push in &lost.unconfirmed.pushes.0 {
                pending.insert(push);
            }
        }
        self.flush_notifications(lost.peer, ctx);
    }

    /// Returns the association on which the partner at `index` can be notified now. Starts to open one if
    /// none is under way.
    fn association_to_notify(&mut self, index: usize, ctx: &mut Ctx<'_>) -> Option<StreamId> {
        let peer = self.partners[index].address;
        let find =
            |purpose| self.associations.values().find(|a| a.peer == peer && a.purpose == purpose);
        let keeps_open =
            self.partners[index].persistent && ctx.core.profile.persistent_associations;
        match (find(Purpose::Pull), find(Purpose::Notify)) {
            (Some(pull), _) if keeps_open && !pull.is_open() => None,
            (Some(pull), _) if keeps_open && pull.is_persistent() => Some(pull.stream),
            // The peer is still pulling over this association. The next notification is sent when it closes.
            (_, Some(notify)) if !notify.is_open() || notify.proven => None,
            (_, Some(notify)) => Some(notify.stream),
            (pull, None) => {
                let purpose =
                    if keeps_open && pull.is_none() { Purpose::Pull } else { Purpose::Notify };
                self.connect(peer, purpose, ctx);
                None
            }
        }
    }

    fn send_notification(&mut self, stream: StreamId, push: PendingPush, ctx: &mut Ctx<'_>) {
        let association = self.associations.get_mut(&stream).expect("it was just chosen");
        let PendingPush { propagate, initiator } = push;
        let persistent = association.purpose == Purpose::Pull;
        ctx.observe(Observation::Notified { partner: association.peer, propagate });
        let mut owners = Self::announced_map(association.peer, ctx);
        if propagate && !ctx.core.profile.propagation_circulates {
            owners.retain(|record| record.owner == initiator);
        }
        let notification = Notification { propagate, persistent, owners, initiator };
        ctx.send(stream, &Message::notification(association.peer_handle, notification));
        if !persistent {
            association.proven = true;
            association.deadline = Some(ctx.now.time + NOTIFIED_PEER_TIMEOUT);
        } else if association.last_message < ctx.now.time {
            // A repeated notification follows the start response at once, so it is not repeated again.
            association.unconfirmed.insert(push, ctx.now.time);
        }
    }
}
