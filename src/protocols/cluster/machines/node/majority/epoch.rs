//! How a new view decides whether it has quorum, and begins its epoch.
//!
//! The members have the same database by now. One of them leads these steps, which are the two phases of
//! Paxos. They show in a real log as the tags 86:86:n, 87:86:n and 87:87:n.
//!
//! 1. Count the votes as they stood before the failure. With too few, all members stop.
//! 2. With one vote too few, claim the witness. A partition without its owner waits first.
//! 3. Every member stores its promise of the new epoch.
//! 4. Every member stores its database under that epoch, and then the witness does, if it was claimed.
//!
//! A leader that cannot use the witness passes the lead to the next member, until the death timer expires.

use super::storing::Deferred;
use crate::machines::context::{Context, Notice};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::membership::Standing;
use crate::machines::node::{Phase, Service};
use crate::machines::votes::Verdict;
use crate::machines::wire::{
    EpochMessage, EpochStep, GroupId, NodeId, NodeSet, PaxosTag, RpcKind, Wire, WitnessRequest,
    WitnessResponse,
};
use winstorm_base::{SimDuration, SimTime};

/// The time that a challenger needs to open the witness before its `arbitration_delay`, as seen in a log.
const OPENING_TIME: SimDuration = SimDuration::from_millis(500);

/// The delay before the witness is tried again. The real value is not published.
const RETRY_DELAY: SimDuration = SimDuration::from_secs(2);

/// The leader's progress.
#[derive(Clone, Debug)]
pub(super) struct Leading {
    phase: LeaderPhase,
    /// The epoch that is being prepared or accepted. Before that, the highest that is known to be taken.
    epoch: u64,
    needs_witness: bool,
    /// The number of times that members of this view have failed to use the witness.
    failures: u32,
}

#[derive(Copy, Clone, PartialEq, Debug)]
enum LeaderPhase {
    Waiting { until: SimTime },
    Claiming,
    Preparing { missing: NodeSet },
    Accepting { missing: NodeSet },
    WritingWitness,
}

impl Leading {
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        let LeaderPhase::Waiting { until } = self.phase else { return None };
        Some(until)
    }
}

/// The part of every member.
impl Service {
    /// Stops all that needs quorum, because a regroup has installed a new membership.
    pub(super) fn suspend_quorum(&mut self, cx: &mut Context<'_>) {
        self.updates.suspend();
        self.failover.await_quorum();
        self.witness.set_needed(false, &mut self.disks, cx);

        let has_majority = self.verdict() == Verdict::Continues;
        let majority = &mut self.majority;
        majority.standing = Standing::Undecided;
        majority.leader = None;
        majority.leading = None;
        majority.gathering = None;
        majority.next_announcement = None;
        majority.storing.abandon();
        majority.voting.suspend();
        let limit = cx.now.time + cx.config.profile.quorum_arbitration_time_max;
        majority.death = (!has_majority).then(|| majority.death.unwrap_or(limit));
    }

    /// Starts to bring the `members` of the new `view` up to date.
    pub(super) fn view_changed(
        &mut self,
        members: NodeSet,
        left: NodeSet,
        view: u64,
        cx: &mut Context<'_>,
    ) {
        self.majority.view = view;
        self.updates.members_changed(members, view, cx);
        self.failover.members_changed(members, left, None, cx);
    }

    /// Hands the lead to the owner of the witness, if that is a member. Runs on the locker.
    pub(super) fn choose_leader(&mut self, cx: &mut Context<'_>) {
        let leader = self.failover.owner_of(GroupId(0)).unwrap_or(cx.me);
        self.send_step(leader, EpochStep::Lead { failures: 0 }, cx);
    }

    /// Resumes all that needs quorum.
    pub(super) fn quorum_achieved(&mut self, cx: &mut Context<'_>) {
        self.majority.standing = Standing::HasQuorum;
        self.majority.death = None;
        let is_leader = self.majority.leader == Some(cx.me);
        if self.phase == Phase::Forming {
            self.become_member(
                if is_leader { ClusterObservation::Formed } else { ClusterObservation::Joined },
                cx,
            );
            cx.observe(ClusterObservation::Members(self.membership.members()));
        }
        self.membership.quarantine.count_exits(cx);
        self.failover.quorum_achieved(self.arbiter(), cx);
        self.review_quorum(cx);
        if is_leader {
            self.announce(cx);
        }
    }

    pub(in crate::machines::node) fn epoch_rpc(
        &mut self,
        from: NodeId,
        body: &[u8],
        cx: &mut Context<'_>,
    ) {
        let Ok(EpochMessage { view, step }) = EpochMessage::decode(body) else { return };
        if view != self.membership.epoch() || self.majority.standing != Standing::Undecided {
            return;
        }
        let tag = &mut self.database.quorum.tag;
        match step {
            EpochStep::Lead { failures } => self.lead(failures, cx),
            EpochStep::Prepare { epoch } if epoch <= tag.next_epoch => {
                let epoch = tag.next_epoch;
                self.send_step(from, EpochStep::Refused { epoch }, cx);
            }
            EpochStep::Prepare { epoch } => {
                tag.next_epoch = epoch;
                self.store_then(
                    Deferred::Step { to: from, step: EpochStep::Promised { epoch } },
                    cx,
                );
            }
            EpochStep::Accept { epoch, has_witness } => {
                if has_witness {
                    self.switches.force_quorum = None;
                }
                tag.last_update_epoch = epoch;
                self.majority.leader = Some(from);
                self.store_then(Deferred::Step { to: from, step: EpochStep::Accepted }, cx);
            }
            EpochStep::Promised { .. } | EpochStep::Refused { .. } | EpochStep::Accepted => {
                self.collect_reply(from, step, cx)
            }
            EpochStep::Established => self.updates.finish_repair(cx),
            EpochStep::TooFewVotes => self.halt(HaltReason::LostMajority, cx),
            EpochStep::Outdated => self.halt(HaltReason::WitnessOutdated, cx),
        }
    }

    /// Sends `step` to a member, which may be this node.
    pub(super) fn send_step(&self, to: NodeId, step: EpochStep, cx: &mut Context<'_>) {
        let message = EpochMessage { view: self.majority.view, step };
        if to == cx.me {
            cx.notice(Notice::RpcArrived {
                from: to,
                kind: RpcKind::Epoch,
                body: message.to_bytes(),
            });
        } else {
            cx.send(to, RpcKind::Epoch, &message);
        }
    }
}

/// The part of the leader.
impl Service {
    fn lead(&mut self, failures: u32, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        let members = self.membership.members();
        let votes = self.database.quorum.votes;
        if failures == 0 {
            cx.observe(ClusterObservation::VotesCounted {
                nodes: members,
                weights: votes.binding(members),
            });
        }
        let verdict = if self.has_bogus_majority(cx) { Verdict::Continues } else { self.verdict() };
        let needs_witness = verdict == Verdict::Arbitrates;
        let skips_witness =
            votes.is_witness_failed && !profile.tries_failed_witness && self.is_member();
        if verdict == Verdict::Stops || needs_witness && skips_witness {
            return self.broadcast_step(EpochStep::TooFewVotes, cx);
        }
        // A forming view admits no further nodes, so it does not wait long for the witness.
        if self.phase == Phase::Forming && failures as usize >= members.len() {
            return self.halt(HaltReason::WitnessUnavailable, cx);
        }

        let mut until = cx.now.time;
        if needs_witness {
            self.majority.death.get_or_insert(until + profile.quorum_arbitration_time_max);
            let challenge = self.failover.owner_of(GroupId(0)).is_none();
            if (failures as usize) < members.len() {
                cx.observe(ClusterObservation::ArbitrationBegan { challenge });
            }
            // The owner of a disk defends it by its reservation instead.
            if failures > 0 {
                until += RETRY_DELAY;
            } else if challenge && cx.config.witness_disk().is_none() {
                until += OPENING_TIME + profile.arbitration_delay;
            }
        }
        let epoch = self.database.quorum.tag.next_epoch;
        self.majority.leading =
            Some(Leading { phase: LeaderPhase::Waiting { until }, epoch, needs_witness, failures });
        self.leading_deadline(cx);
    }

    /// Returns `true` if an injected bug makes the view continue whatever its votes.
    fn has_bogus_majority(&self, cx: &Context<'_>) -> bool {
        let bugs = cx.config.profile.injected_bugs;
        if !self.is_member() {
            return bugs.forms_without_majority;
        }
        let votes = self.database.quorum.votes;
        bugs.adjusts_votes_first && self.electorate(cx).adjust(votes, cx.config).is_some()
            || bugs.assumes_witness_vote && self.verdict() == Verdict::Arbitrates
    }

    /// Starts an attempt at a new epoch, if the leader has waited long enough.
    pub(super) fn leading_deadline(&mut self, cx: &mut Context<'_>) {
        let Some(leading) = &mut self.majority.leading else { return };
        if leading.next_deadline().is_none_or(|until| until > cx.now.time) {
            return;
        }
        let taken = leading.epoch;
        if !leading.needs_witness {
            return self.prepare(taken + 1, cx);
        }
        // A node that no client reaches would win a disk witness, or defend its other disks while it tries.
        if cx.config.profile.isolated_owner_yields && self.membership.has_no_network(cx) {
            return self.halt(HaltReason::NoNetwork, cx);
        }
        leading.phase = LeaderPhase::Claiming;
        let mut tag = PaxosTag { next_epoch: taken, ..self.database.quorum.tag };
        if cx.config.profile.injected_bugs.ignores_witness_tag {
            tag.last_update_epoch = u64::MAX;
        }
        self.witness.set_needed(true, &mut self.disks, cx);
        self.witness.request(WitnessRequest::Claim(tag), &mut self.disks, cx);
    }

    fn prepare(&mut self, epoch: u64, cx: &mut Context<'_>) {
        let leading = self.majority.leading.as_mut().expect("only the leader prepares an epoch");
        leading.phase = LeaderPhase::Preparing { missing: self.membership.members() };
        leading.epoch = epoch;
        self.broadcast_step(EpochStep::Prepare { epoch }, cx);
    }

    fn collect_reply(&mut self, from: NodeId, reply: EpochStep, cx: &mut Context<'_>) {
        let Some(leading) = &mut self.majority.leading else { return };
        match (&mut leading.phase, reply) {
            (LeaderPhase::Preparing { .. }, EpochStep::Refused { epoch })
                if epoch >= leading.epoch =>
            {
                leading.epoch = epoch;
                leading.phase = LeaderPhase::Waiting { until: cx.now.time };
                self.leading_deadline(cx);
            }
            (LeaderPhase::Preparing { missing }, EpochStep::Promised { epoch })
                if epoch == leading.epoch =>
            {
                missing.remove(from);
                if missing.is_empty() {
                    leading.phase = LeaderPhase::Accepting { missing: self.membership.members() };
                    let has_witness = leading.needs_witness;
                    self.broadcast_step(EpochStep::Accept { epoch, has_witness }, cx);
                }
            }
            (LeaderPhase::Accepting { missing }, EpochStep::Accepted) => {
                missing.remove(from);
                if missing.is_empty() && leading.needs_witness {
                    leading.phase = LeaderPhase::WritingWitness;
                    self.write_witness(cx);
                } else if missing.is_empty() {
                    self.establish(cx);
                }
            }
            // The reply belongs to an earlier attempt.
            _ => {}
        }
    }

    pub(super) fn continue_arbitration(&mut self, response: WitnessResponse, cx: &mut Context<'_>) {
        let Some(Leading { phase, failures, .. }) = self.majority.leading else { return };
        match (phase, response) {
            (LeaderPhase::Claiming, WitnessResponse::Granted(epoch)) => self.prepare(epoch, cx),
            (LeaderPhase::Claiming, WitnessResponse::Outdated(record)) => {
                if self.phase == Phase::Forming && !record.hive.is_empty() {
                    return self.start_over_from(&record.hive, cx);
                }
                cx.observe(ClusterObservation::ArbitrationEnded { won: false });
                self.broadcast_step(EpochStep::Outdated, cx);
            }
            (LeaderPhase::WritingWitness, WitnessResponse::Stored) => {
                cx.observe(ClusterObservation::ArbitrationEnded { won: true });
                self.establish(cx);
            }
            (
                LeaderPhase::Claiming | LeaderPhase::WritingWitness,
                WitnessResponse::Failed | WitnessResponse::Superseded,
            ) => {
                if failures == 0 && cx.config.witness_disk().is_none() {
                    cx.log(ClusterEvent::WitnessArbitrationFailed);
                }
                self.majority.leading = None;
                self.majority.leader = None;
                self.witness.set_needed(false, &mut self.disks, cx);
                let members = self.membership.members();
                let next = members.iter().find(|&node| node > cx.me).or(members.lowest());
                self.send_step(
                    next.unwrap_or(cx.me),
                    EpochStep::Lead { failures: failures + 1 },
                    cx,
                );
            }
            // The response is for a health check, or for an earlier view.
            _ => {}
        }
    }

    fn establish(&mut self, cx: &mut Context<'_>) {
        self.majority.leading = None;
        let tag = self.database.quorum.tag;
        cx.observe(ClusterObservation::QuorumAchieved {
            epoch: tag.last_update_epoch,
            changes: tag.sequence,
        });
        self.send_step(
            self.updates.locker().expect("a view has a locker"),
            EpochStep::Established,
            cx,
        );
    }

    /// Sends `step` to all members. This node comes last, because the step may halt it.
    fn broadcast_step(&self, step: EpochStep, cx: &mut Context<'_>) {
        for member in self.membership.members().except(cx.me).iter().chain([cx.me]) {
            self.send_step(member, step, cx);
        }
    }
}
