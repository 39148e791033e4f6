//! How the service of a failover cluster (Server 2008 R2 and later) gets and keeps quorum.
//!
//! | module | purpose |
//! | --- | --- |
//! | `forming` | starting nodes gather in a view, and start over if it gets no quorum |
//! | `epoch` | a new view counts its votes, wins the witness if it must, and raises the epoch |
//! | `storing` | updates and promises are acknowledged only when they are durable |
//! | `voting` | dynamic quorum, and the handover of the vote at a clean stop |
//!
//! Two partitions never both commit, and no commit is lost, for these reasons:
//!
//! - An update is committed only when *every* member has stored it. A view that has lost a member
//!   therefore commits nothing until it has begun a new epoch.
//! - An epoch needs a majority of the votes in the newest database among the members. Any two majorities
//!   share a node or the witness, which has the newer tag and has promised the higher epoch.
//! - While the votes change, a view needs majorities of both the old and the new ones.
//! - The witness is replaced only while it has no vote.
//! - A node takes the cluster's database only when it has become a member, and never an older one.
//! - A node or a witness that has lost its file does not vote until a cluster with quorum has replaced it.
//!
//! Forced quorum voids the second reason. So does a disk that is restored from an image, because its node
//! cannot tell that it has forgotten anything.

mod epoch;
mod forming;
mod storing;
mod voting;

use super::{Phase, Service};
use crate::machines::config::QuorumSettings;
use crate::machines::context::{Context, Notice, Proposer};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{HaltReason, ResourceEvent};
use crate::machines::membership::{QuorumState, Standing};
use crate::machines::profile::ClusterVersion;
use crate::machines::votes::Verdict;
use crate::machines::wire::{GroupId, NodeId, NodeSet, Update, WitnessResponse, errors};
use winstorm_base::{SimDuration, SimTime, earliest};

/// The interval at which a cluster announces itself to absent nodes. The real value is not published.
const ANNOUNCEMENT_INTERVAL: SimDuration = SimDuration::from_secs(10);

/// The state of a failover cluster's quorum on one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Majority {
    standing: Standing,
    /// The number of the regroup that produced the current view.
    view: u64,
    /// The member that has begun the current epoch. It keeps the witness if the view needs that.
    leader: Option<NodeId>,
    leading: Option<epoch::Leading>,
    /// The time at which this node stops unless the view has quorum; the log calls it the death timer.
    death: Option<SimTime>,
    gathering: Option<forming::Gathering>,
    /// See [`QuorumState::witness_retry`].
    witness_retry: SimTime,
    /// Whether the service has started without a stored database, and has not been in a view since.
    lacks_database: bool,
    next_announcement: Option<SimTime>,
    /// The settings that observers know, once they have differed from the initial ones.
    reported_settings: Option<QuorumSettings>,
    storing: storing::Storing,
    voting: voting::VoteKeeper,
}

impl Majority {
    pub(super) fn has_quorum(&self) -> bool {
        self.standing == Standing::HasQuorum
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        earliest(&[
            self.death,
            self.leading.as_ref().and_then(epoch::Leading::next_deadline),
            self.gathering.map(|gathering| gathering.until),
            self.next_announcement,
            self.storing.write_deadline,
            self.voting.next_deadline(),
        ])
    }
}

impl Service {
    /// Handles the notices that a failover cluster treats in its own way, and returns the others.
    pub(super) fn majority_notice(
        &mut self,
        notice: Notice,
        cx: &mut Context<'_>,
    ) -> Option<Notice> {
        let witness_disk = cx.config.witness_disk();
        match notice {
            Notice::Gather { expected } => self.gather(expected, cx),
            Notice::Removed { .. } => self.suspend_quorum(cx),
            Notice::MembersChanged { members, left, epoch, .. } => {
                self.view_changed(members, left, epoch, cx)
            }
            Notice::CaughtUp => self.choose_leader(cx),
            // The end of an earlier repair can arrive when the next view is already installed.
            Notice::Repaired if self.majority.view != self.membership.epoch() => {
                self.updates.suspend()
            }
            Notice::Repaired => {
                self.quorum_achieved(cx);
                return Some(notice);
            }
            Notice::Store { sender, sequence } => {
                self.acknowledge_when_stored(sender, sequence, cx)
            }
            Notice::WriteLog { sequence, update } => {
                if self.updates.validated(self.validate(update, cx), cx).is_some() {
                    self.updates.logged(sequence, Ok(()), cx);
                }
            }
            Notice::QuorumFile { ticket, path, operation } => {
                self.access_checkpoint(ticket, path, operation, cx)
            }
            Notice::AllOffline => self.hand_over_vote(cx),
            Notice::GroupMoved { group: GroupId(0), to } => self.core_group_moved(to, cx),

            Notice::WitnessCall(call) => self.witness.call(call, &mut self.disks, cx),
            Notice::WitnessEvent(event) => self.witness_event(event, cx),
            Notice::WitnessResponded(response) => self.witness_responded(*response, cx),
            Notice::DiskOnline { disk, ok: true } if Some(disk) == witness_disk => {
                self.witness.mounted(cx)
            }
            Notice::DiskOnline { disk, .. } | Notice::ReservationLost { disk }
                if Some(disk) == witness_disk =>
            {
                self.witness.finish(WitnessResponse::Failed, &mut self.disks, cx);
            }
            Notice::DiskOffline { disk } if Some(disk) == witness_disk => {
                self.witness.release_if_unused(&mut self.disks, cx)
            }
            other => return Some(other),
        }
        None
    }

    pub(super) fn majority_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        if self.majority.death.is_some_and(|death| death <= now) {
            let has_too_few = self.verdict() == Verdict::Stops;
            let reason =
                if has_too_few { HaltReason::LostMajority } else { HaltReason::WitnessUnavailable };
            return self.halt(reason, cx);
        }
        if self.majority.storing.write_deadline.is_some_and(|deadline| deadline <= now) {
            return self.halt(HaltReason::DatabaseStalled, cx);
        }
        if self.majority.gathering.take_if(|gathering| gathering.until <= now).is_some() {
            self.membership.regroup_now(cx);
        }
        if self.majority.next_announcement.take_if(|next| *next <= now).is_some() {
            self.announce(cx);
        }
        self.leading_deadline(cx);
        self.voting_deadline(cx);
    }

    /// Decides whether the current members have quorum.
    pub(super) fn verdict(&self) -> Verdict {
        let members = self.membership.members();
        let forced = self.switches.force_quorum.unwrap_or_default();
        if members.intersection(forced).is_empty() {
            self.database.quorum.votes.decide(members)
        } else {
            Verdict::Continues
        }
    }

    /// Passes the current tag, votes and standing to the membership.
    pub(super) fn publish_quorum_state(&mut self) {
        let Majority { standing, witness_retry, lacks_database, .. } = self.majority;
        let record = self.database.quorum;
        self.membership.set_votes(record.votes.current.into());
        self.membership.set_quorum_state(QuorumState {
            record,
            standing,
            switches: self.switches,
            witness_retry,
            lacks_database,
        });
    }

    /// Draws the consequences of a change to the members, the votes or the witness.
    pub(super) fn review_quorum(&mut self, cx: &mut Context<'_>) {
        if self.majority.standing != Standing::HasQuorum || self.phase == Phase::Stopped {
            return;
        }
        // Forced quorum ends when a majority has joined, of which the witness can be a part.
        let has_witness = self.majority.voting.is_witness_failed == Some(false);
        match self.database.quorum.votes.decide(self.membership.members()) {
            Verdict::Continues => {
                self.switches.force_quorum = None;
                self.witness.set_needed(self.majority.storing.awaits_witness, &mut self.disks, cx);
            }
            Verdict::Arbitrates if has_witness && self.switches.force_quorum.is_some() => {
                self.switches.force_quorum = None;
                // The next view claims the witness, which then keeps nodes with an older tag from forming.
                return self.membership.regroup_now(cx);
            }
            Verdict::Arbitrates | Verdict::Stops => {}
        }
        self.review_votes(cx);
    }

    /// Returns the member that keeps the witness, if the view has quorum only with the witness's vote.
    fn arbiter(&self) -> Option<NodeId> {
        self.majority.leader.filter(|_| self.verdict() == Verdict::Arbitrates)
    }

    /// Returns the nodes that are not evicted and are not members.
    fn absent_nodes(&self) -> NodeSet {
        self.database.nodes().without(self.membership.members())
    }

    /// Looks for a second cluster, with which Server 2012 R2 and later merge by themselves.
    fn announce(&mut self, cx: &mut Context<'_>) {
        let absent = self.absent_nodes();
        if !absent.is_empty() && cx.config.profile.version >= ClusterVersion::W2012R2 {
            self.membership.announce_view(absent, cx);
            self.majority.next_announcement = Some(cx.now.time + ANNOUNCEMENT_INTERVAL);
        }
    }

    fn core_group_moved(&mut self, to: NodeId, cx: &mut Context<'_>) {
        // Only one node can have a disk witness, so the arbiter has to change with the resource.
        let is_kept_elsewhere = self.arbiter().is_some_and(|arbiter| arbiter != to);
        if to == cx.me && is_kept_elsewhere && cx.config.witness_disk().is_some() {
            self.membership.regroup_now(cx);
        }
        self.majority.voting.is_witness_failed = None;
    }

    fn witness_event(&mut self, event: ResourceEvent, cx: &mut Context<'_>) {
        let resource =
            cx.config.witness_resource().expect("only a witness resource has such events");
        if event != ResourceEvent::Offline {
            self.majority.voting.is_witness_failed = Some(event == ResourceEvent::Failed);
        }
        self.review_quorum(cx);
        self.failover.resource(resource, event, cx);
    }

    fn witness_responded(&mut self, response: WitnessResponse, cx: &mut Context<'_>) {
        if self.majority.leading.is_some() {
            return self.continue_arbitration(response, cx);
        }
        let relies_on_it = self.majority.storing.awaits_witness || self.arbiter() == Some(cx.me);
        match response {
            WitnessResponse::Stored => self.stored_on_witness(cx),
            // This node may have been removed without knowing it, and must not write an outdated tag.
            WitnessResponse::Empty if self.majority.has_quorum() => {
                self.updates.propose(Proposer::WitnessRepair, Update::Barrier, cx)
            }
            // The members compete for the witness again, and stop if none of them gets it.
            WitnessResponse::Failed | WitnessResponse::Superseded if relies_on_it => {
                self.membership.regroup_now(cx)
            }
            _ => {}
        }
    }
}

/// Returns the event that a failover cluster logs when it halts for `reason`.
pub(super) fn halt_event(reason: HaltReason) -> ClusterEvent {
    match reason {
        HaltReason::LostMajority | HaltReason::WitnessUnavailable | HaltReason::WitnessOutdated => {
            ClusterEvent::QuorumLost
        }
        HaltReason::NewerDatabase | HaltReason::NewerCluster => {
            ClusterEvent::HaltedToStayConsistent { error: errors::SEQUENCE_CHANGED }
        }
        HaltReason::DatabaseNotWritten => {
            ClusterEvent::HaltedToStayConsistent { error: errors::DISK_FULL }
        }
        HaltReason::DatabaseStalled => {
            ClusterEvent::HaltedToStayConsistent { error: errors::CALL_FAILED }
        }
        HaltReason::NoNetwork => ClusterEvent::NoNetwork,
        _ => ClusterEvent::HadToStop,
    }
}
