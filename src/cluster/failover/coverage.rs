//! The state coverage of failover: a group's state on one node against the events that concern it.

use super::Failover;
use super::group::{Activity, Group};
use crate::context::Context;
use crate::{GroupId, NodeId};
use winstorm_base::state_machine;

state_machine! {
    /// A group as one node sees it.
    static FAILOVER = "cluster failover";
    enum State {
        Vacant = "vacant",
        Elsewhere = "owned elsewhere",
        Pending = "resources pending",
        Steady = "steady",
        Leaving = "leaving",
        HandingOver = "handing over",
        Closing = "closing",
    }
    enum Input {
        Request = "request",
        OwnerChanged = "owner changed",
        ResourceFailed = "resource failed",
        Regrouped = "members changed",
        NodeUp = "node joined",
        Stop = "service stops",
    }
    impossible {
        (Vacant | Elsewhere | HandingOver, ResourceFailed) =>
            "A node runs resources only of the groups that it owns and is not handing over.",
    }
}

impl Failover {
    pub(super) fn cover(&self, id: GroupId, input: Input, cx: &mut Context<'_>) {
        cx.out.cover(|cells| {
            if let Some(group) = self.groups.get(&id) {
                cells.record(self.covered_state(group, cx.me), input);
            }
        });
    }

    pub(super) fn cover_all_groups(&self, input: Input, cx: &mut Context<'_>) {
        cx.out.cover(|cells| {
            for group in self.groups.values() {
                cells.record(self.covered_state(group, cx.me), input);
            }
        });
    }

    fn covered_state(&self, group: &Group, me: NodeId) -> State {
        let is_pending = |id| self.resources[id].is_pending();
        match group.activity {
            _ if self.is_vacant(group) => State::Vacant,
            _ if !group.is_owned_by(me) => State::Elsewhere,
            Activity::Steady if group.resources.iter().any(is_pending) => State::Pending,
            Activity::Steady => State::Steady,
            Activity::Leaving { .. } => State::Leaving,
            Activity::HandingOver { .. } => State::HandingOver,
            Activity::Closing => State::Closing,
        }
    }
}
