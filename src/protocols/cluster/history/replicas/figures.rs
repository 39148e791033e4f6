//! The metrics, charts and warnings of availability groups.

use super::{ReplicaHistory, SecondaryHistory, describe_rate};
use crate::history::catalogue::{CATCH_UP_TIME, LOST_DATA};
use crate::history::metrics::Measurement;
use crate::history::{GroupHistory, Readiness, describe_refusal};
use crate::machines::availability::{RefusedReplica, ReplicaRefusal, SessionStage, TICK};
use crate::machines::wire::NodeId;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::metrics::{Heading, Headline, Readings, Subject};

/// The most steps by which a chart draws the change between two samples of a lag.
const SLOPE_STEPS_MAX: u64 = 200;

/// The time for which a lag must have stayed the same to show that it is not going to shrink.
const STEADY_LAG_MIN: SimDuration = SimDuration::from_mins(1);

impl Measurement<'_> {
    /// Returns the sum of what the failovers of `group` have lost, if it has an availability group.
    pub(in crate::history) fn lost_data(&self, group: &GroupHistory) -> Option<SimDuration> {
        let total = |history: &ReplicaHistory| {
            let losses =
                history.promotions.iter().map(|own| history.loss(own, self.plan, self.view.world));
            SimDuration(losses.map(|loss| loss.length.nanos()).sum())
        };
        self.observed.replicas[usize::from(group.id.0)].iter().map(total).max()
    }

    /// Adds the figures of all availability groups, and proposes the largest of each as a headline.
    pub(in crate::history) fn replication(&self, out: &mut Readings) {
        let (mut largest_loss, mut loss_headline) = (0.0, None);
        let (mut longest_catch_up, mut catch_up_headline) = (0.0, None);
        for (group, histories) in self.observed.groups.iter().zip(&self.observed.replicas) {
            if histories.is_empty() {
                continue;
            }
            let parts = [self.name, &slug(self.group_name(group))];
            let (mut catch_ups, mut losses) = Default::default();
            for history in histories {
                self.losses(history, &mut losses, out);
                self.catch_ups(history, &mut catch_ups, out);
            }
            let lost = LOST_DATA.summarize(&parts, &losses);
            if let Some(metric) = lost.as_ref().filter(|metric| metric.max > largest_loss) {
                largest_loss = metric.max;
                loss_headline = Some(Headline::new(Subject::Availability, metric.name.clone()));
            }
            let catch_up = CATCH_UP_TIME.summarize(&parts, &catch_ups);
            // Without a limit on the way, the figure is little more than `synchronizes_in`.
            if let Some(metric) = catch_up.as_ref().filter(|metric| metric.max > longest_catch_up)
                && histories.iter().any(ReplicaHistory::has_met_bottleneck)
            {
                longest_catch_up = metric.max;
                let longest = ReplicaHistory::longest_catch_up(histories, self.end);
                catch_up_headline = Some(Headline {
                    period: longest.map(|(.., catch_up)| (catch_up.from, catch_up.until)),
                    ..Headline::new(Subject::Convergence, metric.name.clone())
                });
            }
            // No bandwidth would change a figure that is next to nothing.
            let floors = [(&catch_up, TICK.as_secs_f64()), (&lost, 0.0)];
            for (metric, floor) in
                floors.into_iter().filter_map(|(own, floor)| own.as_ref().zip(Some(floor)))
            {
                if metric.max > floor {
                    out.metric_caveats
                        .insert(metric.name.clone(), self.bandwidth_caveat(histories).into());
                }
            }
            out.under(Heading::FAILOVER).extend(catch_up.into_iter().chain(lost));

            if self.downtime_of(group).first_served().is_some() {
                out.examined(&LOST_DATA, &parts);
                // A replica that never comes back has no value either, but that is no success.
                let mut replicas =
                    histories.iter().flat_map(|history| history.secondaries.values());
                if replicas.all(|own| own.stage() == SessionStage::CaughtUp) {
                    out.examined(&CATCH_UP_TIME, &parts);
                }
            }
        }
        out.headlines.extend(loss_headline.into_iter().chain(catch_up_headline));
    }

    /// Returns what the figures of `histories` assume about the rate at which the log is sent. Neither flow
    /// control nor disks limit it in the model, although they often do in reality.
    fn bandwidth_caveat(&self, histories: &[ReplicaHistory]) -> &'static str {
        let scenario = self.view.plan;
        let subnets = scenario.subnets.iter().map(|subnet| &subnet.medium);
        let mut media = subnets.chain(scenario.links.iter().map(|link| &link.medium));
        if media.clone().all(|medium| medium.bandwidth_bits_per_s.is_none()) {
            "assumes that neither bandwidth nor disks limit the log"
        } else if histories.iter().any(|history| history.write_rate == 0) {
            "approximate without `write_rate`"
        } else if media.any(|medium| medium.delay.1 * 2 >= TICK) {
            // The next batch waits for the reply to the last, and so misses a tick.
            "too high if a round trip takes over 1 s"
        } else {
            "assumes that SQL Server's log_send_rate can fill the line"
        }
    }

    /// Returns a sentence for each reason why `group` may lose more than [`Measurement::lost_data`].
    pub(in crate::history) fn lost_data_caveats(&self, group: &GroupHistory) -> Vec<String> {
        let histories = &self.observed.replicas[usize::from(group.id.0)];
        let mut sentences = Vec::new();
        if self.lost_data(group).is_some_and(|lost| !lost.is_zero()) {
            sentences.push(format!("Lost data: {}.", self.bandwidth_caveat(histories)));
        }
        for history in histories {
            let mut promotions = history.promotions.iter();
            if promotions.any(|own| history.loss(own, self.plan, self.view.world).may_grow) {
                let text =
                    "The lost data is a lower bound: it grows while the former primary runs.";
                sentences.push(text.into());
            }
            for &node in history.secondaries.keys() {
                if let Some(overload) = overload(history, node) {
                    let host = self.view.plan.name_of(self.plan.host(node));
                    sentences.push(format!(
                        "The replica on {host} {overload}; a later failover to it loses more."
                    ));
                }
            }
        }
        sentences
    }

    /// Returns clauses about a refused move, and about the secondaries that are not catching up.
    pub(in crate::history) fn replica_warnings(&self) -> Vec<String> {
        let mut groups = SortedMap::<_, Vec<&str>>::new();
        for history in self.observed.replicas.iter().flatten() {
            for (&node, secondary) in &history.secondaries {
                let is_member =
                    self.observed.stages.at(node, self.end).stage() == Readiness::Member;
                let is_cut_off = is_member
                    && history.primary.is_some()
                    && matches!(secondary.stage(), SessionStage::Disconnected(_));
                let cut_off = is_cut_off
                    .then(|| "ended the run disconnected, although its node is a member".into());
                if let Some(trouble) = overload(history, node).or(cut_off) {
                    groups
                        .entry((node, trouble))
                        .or_default()
                        .push(&self.plan.resource(history.id).name);
                }
            }
        }
        let mut clauses = Vec::from_iter(self.refused_move());
        for ((node, trouble), names) in groups {
            let host = self.view.plan.name_of(self.plan.host(node));
            clauses.push(format!("the replica of {} on {host} {trouble}", abbreviate_list(names)));
        }
        clauses
    }

    fn refused_move(&self) -> Option<String> {
        let (at, RefusedReplica { resource, node, why }) = self.observed.refused_move?;
        let host = |node| self.view.plan.name_of(self.plan.host(node)).to_string();
        let reason = match why {
            // An administrator may move a group to a replica with manual failover.
            ReplicaRefusal::Manual { is_asynchronous: false, .. } => {
                "that replica was not synchronized".into()
            }
            _ => describe_refusal(why, &host),
        };
        let name = &self.plan.config.resources.get(usize::from(resource.0))?.name;
        Some(format!("the move of {name} to {} at {at} was refused: {reason}", host(node)))
    }

    /// Adds the catch-up times of `history` to `times`, and a line for each replica that has been behind.
    fn catch_ups(&self, history: &ReplicaHistory, times: &mut Distribution, out: &mut Readings) {
        for (&node, secondary) in &history.secondaries {
            for catch_up in &secondary.catch_ups {
                times.record_wait(
                    catch_up.length(self.end),
                    WaitEnd::fulfilled_if(catch_up.is_complete),
                );
            }
            if secondary.lags.iter().any(|(_, lag)| !lag.is_zero()) {
                let host = self.view.plan.name_of(self.plan.host(node));
                let line = format!("{} on {host}", self.plan.resource(history.id).name);
                out.steps(
                    &format!("replica-lag-{}", self.plan.name),
                    &line,
                    "s",
                    slopes(&secondary.lags),
                );
            }
        }
    }

    /// Adds the loss of each failover of `history` to `losses`, and a line of their sum unless it is zero.
    fn losses(&self, history: &ReplicaHistory, losses: &mut Distribution, out: &mut Readings) {
        let mut total = SimDuration::ZERO;
        let mut points = vec![(0.0, 0.0)];
        for promotion in &history.promotions {
            let loss = history.loss(promotion, self.plan, self.view.world);
            if promotion.is_failover || !loss.length.is_zero() {
                losses.record_wait(loss.length, WaitEnd::fulfilled_if(!loss.may_grow));
                total += loss.length;
                points.push((promotion.at.as_secs_f64(), total.as_secs_f64()));
            }
        }
        if !total.is_zero() {
            out.steps(
                &format!("lost-data-{}", self.plan.name),
                &self.plan.resource(history.id).name,
                "s",
                points,
            );
        }
    }
}

/// Returns a predicate about the replica on `node`, if its latest session had too little bandwidth.
fn overload(history: &ReplicaHistory, node: NodeId) -> Option<String> {
    let SecondaryHistory { stages, lags, .. } = &history.secondaries[&node];
    let index = stages.iter().rposition(|change| change.primary != node && change.gets_log())?;
    let last = &stages[index];
    if last.stage != SessionStage::CatchingUp || history.write_rate == 0 {
        return None;
    }
    let rate = describe_rate(history.write_rate);
    if let Some(limit) = last.bottleneck.as_ref().filter(|own| own.bits_per_s <= history.write_rate)
    {
        return Some(format!(
            "never catches up, because `write_rate` ({rate}) is not below {limit}"
        ));
    }
    // The lag at the end of an earlier session may be due to the fault that ended it.
    let [.., (since, before), (until, now)] = lags[..] else { return None };
    let is_steady = until.since(since) >= STEADY_LAG_MIN && now + TICK * 2 >= before;
    let is_stuck = index + 1 == stages.len() && (now > before + TICK || is_steady);
    is_stuck.then(|| {
        format!("is not catching up, because it gets no more bandwidth than `write_rate` ({rate})")
    })
}

/// Joins `samples` by straight lines. Those consist of small steps, because charts have no diagonals.
fn slopes(samples: &[(SimTime, SimDuration)]) -> Vec<(f64, f64)> {
    let mut points = vec![(0.0, 0.0)];
    for (&(from, old), &(until, new)) in samples.iter().zip(&samples[1..]) {
        if old == new {
            continue;
        }
        let steps = (until.since(from).nanos() / TICK.nanos()).clamp(1, SLOPE_STEPS_MAX);
        for step in 1..=steps {
            let between = |first: f64, last: f64| {
                last - (last - first) * (steps - step) as f64 / steps as f64
            };
            points.push((
                between(from.as_secs_f64(), until.as_secs_f64()),
                between(old.as_secs_f64(), new.as_secs_f64()),
            ));
        }
    }
    points
}
