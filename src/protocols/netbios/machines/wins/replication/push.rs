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

use super::job::next_due;
use super::{NOTIFIED_PEER_TIMEOUT, Purpose, Replication};
use crate::machines::wins::core::{Ctx, OwnChanges};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation};
use crate::machines::wire::replication::{Message, Notification};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;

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
        let recent = |&&at: &&winstorm_base::SimTime| ctx.now.time.since(at) <= FAILURES_WINDOW;
        let is_samba = ctx.core.profile.version.is_samba();
        if !is_samba && state.failed_at.iter().filter(recent).count() > FAILURES_MAX {
            let about = EventSubject::peer(self.partners[index].address);
            return ctx.log_about(WinsEvent::NotificationSkipped, about);
        }
        // A propagating notification takes precedence over a plain one. Among equals, the newest
        // wins.
        let passes_on = state.pending.is_some_and(|waiting| waiting.propagate);
        if pending.propagate || !passes_on {
            state.pending = Some(pending);
        }
        self.flush_notification(self.partners[index].address, ctx);
    }

    /// Sends the pending notification for `peer`, or starts to open an association for it.
    pub(super) fn flush_notification(&mut self, peer: Ipv4Addr, ctx: &mut Ctx<'_>) {
        // An association may also lead to an owner that is not, or is no longer, a partner.
        let Some(index) = self.partner_index(peer) else { return };
        let Some(pending) = self.states[index].pending else { return };
        let find =
            |purpose| self.associations.values().find(|a| a.peer == peer && a.purpose == purpose);
        let keeps_open =
            self.partners[index].persistent && ctx.core.profile.persistent_associations;
        let pull = find(Purpose::Pull);
        let notify = find(Purpose::Notify);
        let usable = match (pull, notify) {
            (Some(pull), _) if keeps_open && !pull.is_open() => return,
            (Some(pull), _) if keeps_open && pull.is_persistent() => Some(pull),
            // The peer is still pulling over this association. The pending notification is sent
            // when it closes.
            (_, Some(notify)) if !notify.is_open() || notify.proven => return,
            (_, Some(notify)) => Some(notify),
            (_, None) => None,
        };
        let Some(usable) = usable else {
            let purpose =
                if keeps_open && pull.is_none() { Purpose::Pull } else { Purpose::Notify };
            self.connect(peer, purpose, ctx);
            return;
        };
        let persistent = usable.purpose == Purpose::Pull;
        let stream = usable.stream;
        let handle = usable.peer_handle;
        let PendingPush { propagate, initiator } = pending;
        ctx.observe(Observation::Notified { partner: peer, propagate });
        let mut owners = Self::announced_map(peer, ctx);
        if propagate && !ctx.core.profile.propagation_circulates {
            owners.retain(|record| record.owner == initiator);
        }
        let notification = Notification { propagate, persistent, owners, initiator };
        ctx.send(stream, &Message::notification(handle, notification));
        self.states[index].pending = None;
        if !persistent && let Some(association) = self.associations.get_mut(&stream) {
            association.proven = true;
            association.deadline = Some(ctx.now.time + NOTIFIED_PEER_TIMEOUT);
        }
    }
}
