//! Explains why a replica took long to catch up, and why a failover lost data.

use super::case::{Case, Reported};
use super::waits::Reason;
use crate::history::replicas::{
    CatchUp, Promotion, ReplicaHistory, SecondaryHistory, SessionChange, describe_rate,
};
use crate::keys::grammar::AvailabilityKeys;
use crate::machines::availability::{SessionStage, TICK};
use crate::machines::wire::NodeId;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted_key;
use winstorm_language::tables::MediumKeys;
use winstorm_scenario::Suspect;
use winstorm_scenario::metrics::{CauseKind, CauseRole, CriticalPath};

impl Case<'_, '_> {
    /// Explains the longest catch-up in `histories`.
    pub(super) fn slowest_catch_up(&mut self, histories: &[ReplicaHistory]) -> Option<Reported> {
        let (history, node, CatchUp { from, until, is_complete }) =
            ReplicaHistory::longest_catch_up(histories, self.now)?;
        let until = until.unwrap_or(self.now);
        let secondary = &history.secondaries[&node];

        let mut waits = Vec::new();
        let mut interruptions = Vec::new();
        let mut delays: Vec<(Reason, SimDuration)> = Vec::new();
        for (index, change) in secondary.stages.iter().enumerate() {
            let end = secondary.stages.get(index + 1).map_or(until, |next| next.at.min(until));
            if change.at < from || end <= change.at {
                continue;
            }
            let (reason, length) =
                (self.session_reason(history, node, change), end.since(change.at));
            waits.push(self.inquiry.wait(
                change.at..end,
                reason.code,
                reason.clause.clone(),
                reason.suspects.clone(),
            ));
            match delays.iter_mut().find(|(known, _)| known.clause == reason.clause) {
                Some((_, total)) => *total += length,
                None => delays.push((reason, length)),
            }
            interruptions.push((change, length));
        }
        for (reason, total) in delays {
            self.inquiry.role = Some(CauseRole::Delay(total));
            self.report_wait(reason, &duration(total.as_secs_f64()));
        }
        for (change, length) in interruptions {
            self.inquiry.role = Some(CauseRole::Delay(length));
            self.session_end(history, node, change);
        }
        self.inquiry.role = Some(CauseRole::Trigger);
        since_caught_up(secondary, from)
            .iter()
            .find_map(|change| self.session_end(history, node, change));
        self.inquiry.role = None;

        let subject = format!(
            "the catch-up time of {} on {}",
            self.resource_name(history.id),
            self.name(node)
        );
        let mut path = CriticalPath::new(subject, !is_complete);
        path.add_period(from..until, waits);
        self.inquiry.set_critical_path(path);
        Some(Reported)
    }

    /// Explains the largest loss of those promotions in `histories` that `is_wanted` selects.
    pub(super) fn largest_loss<'h>(
        &mut self,
        histories: impl IntoIterator<Item = &'h ReplicaHistory>,
        is_wanted: fn(&Promotion) -> bool,
    ) -> Option<Reported> {
        let mut all = Vec::new();
        for history in histories {
            for promotion in history.promotions.iter().filter(|own| is_wanted(own)) {
                all.push((history, promotion, history.loss(promotion, self.plan, self.world)));
            }
        }
        let (history, promotion, loss) = all.into_iter().max_by_key(|(.., loss)| loss.length)?;
        let (&Promotion { at, node, .. }, former) = (promotion, loss.confirmed_by?);
        let summary = format!(
            "{} made {} the primary of {} at {at}, which lost {} of confirmed writes, the last of them from {}.",
            if promotion.is_forced { "A forced failover" } else { "The cluster" },
            self.name(node),
            self.resource_name(history.id),
            duration(loss.length.as_secs_f64()),
            self.name(former)
        );
        self.event(node, "cluster.data-lost", summary);

        let behind = since_caught_up(&history.secondaries[&node], at);
        match behind.iter().rfind(|change| change.stage != SessionStage::Connecting) {
            Some(last) => {
                let Reason { code, clause, suspects, .. } =
                    self.session_reason(history, node, last);
                self.report(
                    node,
                    CauseKind::Event,
                    code,
                    format!("From {} on, {clause}.", last.at),
                    suspects,
                );
                for change in behind {
                    self.session_end(history, node, change);
                }
            }
            // The primary has ended before it noticed anything.
            None => {
                if let Some(node) =
                    [node, former].into_iter().find(|&own| !promotion.synchronous.contains(own))
                {
                    let summary = format!(
                        "The replica on {} has asynchronous commit, so writes are confirmed before \
                         they are sent.",
                        self.name(node)
                    );
                    let key = format!("replica.{}.availability_mode", quoted_key(self.name(node)));
                    let mode = self.resource_key(
                        history.id,
                        &key,
                        "asynchronous-commit",
                        "synchronous-commit",
                    );
                    let code = "cluster.asynchronous-commit";
                    self.report(node, CauseKind::Setting, code, summary, mode);
                }
                if loss.length > TICK {
                    let end = behind.first().map_or(at, |change| change.at);
                    self.silent_replica(former, node, SimTime(end.0.saturating_sub(TICK.0)));
                }
            }
        }
        Some(Reported)
    }

    /// Reports the cause of `change`, if that is a disconnection of the replica on `node`.
    fn session_end(
        &mut self,
        history: &ReplicaHistory,
        node: NodeId,
        change: &SessionChange,
    ) -> Option<Reported> {
        let SessionStage::Disconnected(why) = change.stage else { return None };
        let event = self.history.until(change.at).on(change.primary).next_back()?;
        self.disconnection(event, history.id, node, why)
    }

    /// Returns what keeps the replica on `node` behind from `change` on.
    fn session_reason(
        &self,
        history: &ReplicaHistory,
        node: NodeId,
        change: &SessionChange,
    ) -> Reason {
        let reason = |code, predicate: &str| {
            Reason::new(node, code, format!("the replica on {} {predicate}", self.name(node)))
        };
        match change.stage {
            SessionStage::Connecting => {
                reason("cluster.replica-disconnected", "waits for a primary")
            }
            SessionStage::Disconnected(_) => reason(
                "cluster.replica-disconnected",
                &format!("is disconnected from {}", self.name(change.primary)),
            ),
            SessionStage::Recovering => {
                let settings = self.plan.resource(history.id).availability_group();
                let time = settings.expect("only such a resource has replicas").synchronizes_in;
                let key = AvailabilityKeys::SYNCHRONIZES_IN;
                reason(
                    "cluster.replica-recovering",
                    &format!("recovers its databases, which takes {time} (`{key}`)"),
                )
                .governed_by(self.resource_key(
                    history.id,
                    key,
                    time.to_exact_string(),
                    (time / 2).to_exact_string(),
                ))
            }
            SessionStage::CatchingUp | SessionStage::CaughtUp => {
                let mut predicate = "copies the log that it has missed".to_string();
                // The write rate is the application's demand, and no setting that a fix could lower.
                let mut suspect = None;
                if let Some(limit) = &change.bottleneck {
                    predicate += &format!(" over {limit}");
                    let (mut rivals, mut demand) = (Vec::new(), history.write_rate);
                    for other in self.observed.replicas.iter().flatten() {
                        for (&on, secondary) in &other.secondaries {
                            if (other.id, on) != (history.id, node)
                                && secondary.competes_with(change)
                            {
                                rivals.push(format!(
                                    "{} on {}",
                                    self.resource_name(other.id),
                                    self.name(on)
                                ));
                                demand += other.write_rate;
                            }
                        }
                    }
                    if !rivals.is_empty() {
                        predicate +=
                            &format!(", which it shares with {}", abbreviate_list(&rivals));
                    }
                    let path = format!(
                        "{}.{}.{}",
                        limit.table,
                        quoted_key(&limit.name),
                        MediumKeys::BANDWIDTH
                    );
                    let ample = describe_rate(2 * limit.bits_per_s.max(demand));
                    suspect = Some(Suspect::new(path, describe_rate(limit.bits_per_s), ample));
                }
                if history.write_rate > 0 {
                    predicate += &format!(
                        ", while the log grows by {} (`write_rate`)",
                        describe_rate(history.write_rate)
                    );
                }
                reason("cluster.replica-copying", &predicate).governed_by(suspect)
            }
        }
    }
}

/// Returns the stages of `secondary` before the time `at`, since it last had the whole log.
fn since_caught_up(secondary: &SecondaryHistory, at: SimTime) -> &[SessionChange] {
    let earlier = &secondary.stages[..secondary.stages.partition_point(|change| change.at < at)];
    earlier.rsplit(|change| change.stage == SessionStage::CaughtUp).next().unwrap_or_default()
}
