//! The conditions on what happened to a cluster during an interval: downtime, lost registry changes
//! and violations of invariants.

use crate::history::catalogue::{GROUP_DOWNTIME, LOST_CHANGES};
use crate::history::invariants::violations_in;
use crate::history::metrics::name_in_metrics;
use crate::history::questions::{ClusterCheck, Subject};
use crate::history::recorder::observed;
use crate::history::{Downtime, KeyLoss, describe_give_up, describe_outage_cause};
use crate::host::admin::ClusterWorld;
use crate::host::current::{name_of, resource};
use crate::keys::describe::{describe_group, describe_resource};
use crate::keys::facts::ExpectedQuirks;
use crate::keys::grammar::SelectorKeys;
use crate::keys::invariant;
use crate::keys::lowering::refs::{cluster_named, group_named, resource_named};
use crate::keys::plan::{ClusterPlanExt, ClusterRef};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime, try_map};
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::metrics::values::slug;
use winstorm_scenario::metrics::{Excuse, Violation};
use winstorm_scenario::{
    Bounds, Condition, ConditionEvaluation, CountRange, CoversIncidents, IntervalCondition,
    InvariantLog, PlanBuilder, View, amounts,
};

/// The maximum number of lost registry changes that are described individually in the result of a
/// `lost_changes` condition. Further losses are only counted.
const LOSSES_MAX: usize = 3;

/// The start and the end of the period in which a condition is checked.
type Interval = (SimTime, SimTime);

#[derive(Keys)]
#[keys(table = "a downtime condition")]
pub(super) struct DowntimeKeys<'a> {
    /// The cluster group to check.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// The minimum length of the longest downtime. Default: no minimum.
    at_least: Spanned<'a, Option<SimDuration>>,
    /// The maximum length of the longest downtime. Default: no maximum.
    at_most: Spanned<'a, Option<SimDuration>>,
}

pub(crate) fn downtime(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = DowntimeKeys::read(table);
    let node = keys.group?;
    let found = group_named(builder, node);
    let range = builder.bounds(keys.at_least, keys.at_most, "a downtime", node.span);
    let (cluster, group) = found?;
    let who = describe_group(builder, cluster, group);
    let long = range.describe(amounts::time);
    let description = format!("the longest downtime of {who} is {long}");
    let condition =
        condition(builder, cluster, description, DowntimeLimit { cluster, group, range });
    let own = builder.plan.cluster(cluster);
    let parts =
        [name_in_metrics(&builder.plan, own), &slug(&own.config.groups[usize::from(group.0)].name)];
    let metric = range.at_least.is_none().then(|| GROUP_DOWNTIME.named(&parts));
    Some(
        condition
            .with_fact(ClusterCheck(cluster, Subject::Downtime(group, range)))
            .with_fact(CoversIncidents { metric }),
    )
}

#[derive(Keys)]
#[keys(table = "a lost changes condition")]
pub(super) struct LostChangesKeys<'a> {
    /// The resource whose checkpointed keys are examined. Default: all resources.
    #[key(kind = Ref("resource"))]
    resource: Option<&'a Item>,
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The smallest count that satisfies the condition. Default: no minimum.
    #[key(range = 0..=1_000_000_000)]
    at_least: Spanned<'a, Option<u64>>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=1_000_000_000)]
    at_most: Spanned<'a, Option<u64>>,
}

pub(crate) fn lost_changes(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    span: Span,
) -> Option<Condition> {
    let keys = LostChangesKeys::read(table);
    let found = try_map(keys.resource, |node| resource_named(builder, node))?;
    let range = builder.count_range(keys.at_least, keys.at_most, Some(table.start()));
    let (cluster, resource) = match found {
        Some((cluster, id)) => (cluster, Some(id)),
        None => (cluster_named(builder, keys.selector.cluster, span)?, None),
    };
    let of = match resource {
        Some(id) => describe_resource(builder, cluster, id),
        None => builder.plan.cluster(cluster).name.clone(),
    };
    let many = amounts::limits(range, "change");
    let description = format!("the checkpointed keys of {of} lose {many}");
    let check = LostChanges { cluster, resource, range };
    let condition = condition(builder, cluster, description, check);
    let part = name_in_metrics(&builder.plan, builder.plan.cluster(cluster));
    // The metric counts the changes of all resources.
    let metric =
        (range.at_least.is_none() && resource.is_none()).then(|| LOST_CHANGES.named(&[part]));
    Some(
        condition
            .with_fact(ClusterCheck(cluster, Subject::LostChanges(resource, range)))
            .with_fact(CoversIncidents { metric }),
    )
}

/// Builds the condition that no invariant is violated, except by the documented defects in `except`.
pub(super) fn no_violation(
    builder: &PlanBuilder<'_>,
    cluster: ClusterRef,
    except: Vec<String>,
) -> Condition {
    let name = &builder.plan.cluster(cluster).name;
    let but = if except.is_empty() { "" } else { " except by " };
    let description =
        format!("no invariant of cluster {name} is violated{but}{}", except.join(", "));
    violation_condition(builder, cluster, description, except, false)
}

/// Builds a condition that tests the causes of a cluster's invariant violations. `articles` lists
/// known Windows bugs by the numbers of the articles that document them.
///
/// If `is_wanted` is `true`, the condition holds if a listed bug causes a violation. Otherwise, the
/// condition holds if all violations, if there are any, are caused by listed bugs.
pub(super) fn violation_condition(
    builder: &PlanBuilder<'_>,
    cluster: ClusterRef,
    description: String,
    articles: Vec<String>,
    is_wanted: bool,
) -> Condition {
    let fact = ExpectedQuirks(cluster, articles.clone());
    let check = Violations { cluster, articles, is_wanted };
    condition(builder, cluster, description, check).with_fact(fact)
}

/// The parts of an [`IntervalCondition`], and its [`Condition::first_violation`].
trait IntervalCheck: Clone + Send + Sync + 'static {
    fn evaluate(&self, view: &View<'_>, within: Interval) -> (bool, String);
    fn inconclusive_reason(&self, view: &View<'_>, within: Interval) -> Option<&'static str>;
    fn is_final(&self, holds: bool) -> bool;
    fn first_violation(&self, view: &View<'_>, within: Interval) -> Option<Violation>;
}

fn condition(
    builder: &PlanBuilder<'_>,
    cluster: ClusterRef,
    description: String,
    check: impl IntervalCheck,
) -> Condition {
    let judge = check.clone();
    let doubter = check.clone();
    let finder = check.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, within| judge.evaluate(view, within)),
        inconclusive_reason: Box::new(move |view, within| {
            doubter.inconclusive_reason(view, within)
        }),
        is_final: Box::new(move |holds| check.is_final(holds)),
    };
    let about = builder.plan.cluster(cluster).hosts.clone();
    let mut condition = Condition::new(description, about, ConditionEvaluation::Interval(interval));
    condition.first_violation = Some(Box::new(move |view, (from, until)| {
        finder.first_violation(view, (from, until.min(SimTime::ZERO + view.plan.duration)))
    }));
    condition
}

#[derive(Clone)]
struct DowntimeLimit {
    cluster: ClusterRef,
    group: GroupId,
    range: Bounds<SimDuration>,
}

impl DowntimeLimit {
    fn downtime<'a>(&self, view: &View<'a>, (_, until): Interval) -> Downtime<'a> {
        let site = &view.world.clusters()[self.cluster.index()];
        observed(self.cluster, view).downtime(self.group, until, site, view)
    }
}

impl IntervalCheck for DowntimeLimit {
    fn evaluate(&self, view: &View<'_>, within: Interval) -> (bool, String) {
        let (_, until) = within;
        let downtime = self.downtime(view, within);
        let outage = downtime.longest(within);
        let longest = outage.map_or(SimDuration::ZERO, |outage| outage.within(within));
        let limit = self.range.describe(amounts::time);
        let is_open = outage.is_some_and(|outage| outage.until.is_none());
        let bound = if is_open && until >= view.planned_end() { "at least " } else { "" };
        let by_client = downtime.by_client(within, view.plan);
        let who = match &by_client[..] {
            [worst, _, ..] => format!(" for {}", worst.who()),
            _ => String::new(),
        };
        let mut text = format!(
            "longest downtime{}: {bound}{longest}{who} (limit: {limit})",
            during(within, view)
        );
        if let Some(outage) = &outage {
            let site = &view.world.clusters()[self.cluster.index()];
            let resource = |id| name_of(id, site, view.world);
            let node = node_name(self.cluster, outage.node, view);
            let cause = describe_outage_cause(outage, node, &resource);
            text += &format!("; it began at {:#} ({cause})", outage.from);
            if let Some(decision) = outage.gave_up {
                text += &format!(
                    "; at {:#}, {} stopped restarting {}: {}",
                    decision.at,
                    node_name(self.cluster, decision.node, view),
                    resource(decision.resource),
                    describe_give_up(decision.why)
                );
            }
        }
        if let Some(apart) = by_client.iter().find(|row| row.is_apart) {
            text += &format!("; not counted: {apart}");
        }
        (self.range.holds(longest), text)
    }

    fn inconclusive_reason(&self, view: &View<'_>, within: Interval) -> Option<&'static str> {
        let downtime = self.downtime(view, within);
        let longest =
            downtime.longest(within).map_or(SimDuration::ZERO, |outage| outage.within(within));
        let is_too_long = self.range.at_most.is_some_and(|most| longest > most);
        if is_too_long || self.is_final(self.range.holds(longest)) && !longest.is_zero() {
            return None;
        }
        let (_, until) = within;
        if downtime.first_served().is_none_or(|first| until < first) {
            return Some("the group was never online");
        }
        let reaches_the_end = until >= SimTime::ZERO + view.plan.duration;
        let is_open = reaches_the_end && downtime.open_outage().is_some();
        is_open.then_some("the group was still offline when the run ended")
    }

    fn is_final(&self, holds: bool) -> bool {
        self.range.is_final(holds)
    }

    /// Returns the first outage that is too long, up to the moment at which it exceeds the limit.
    fn first_violation(&self, view: &View<'_>, within: Interval) -> Option<Violation> {
        let most = self.range.at_most?;
        let plan = view.plan.cluster(self.cluster);
        let outages = self.downtime(view, within).outages();
        let outage = outages.iter().find(|outage| outage.within(within) > most)?;
        let (from, _) = within;
        let exceeded = outage.from.max(from) + most + SimDuration(1);
        let (_, description) = self.evaluate(view, within);
        let violation = Violation::at(exceeded, description).since(outage.from);
        let group = &plan.config.groups[usize::from(self.group.0)].name;
        Some(violation.with_hosts([plan.host(outage.node)]).with_object(group))
    }
}

#[derive(Clone)]
struct LostChanges {
    cluster: ClusterRef,
    /// The resource whose keys are examined, or `None` for all resources.
    resource: Option<ResourceId>,
    range: CountRange,
}

impl LostChanges {
    fn losses<'a>(&self, view: &View<'a>, within: Interval) -> Vec<&'a KeyLoss> {
        observed(self.cluster, view).keys.lost(self.resource, within).collect()
    }
}

impl IntervalCheck for LostChanges {
    fn evaluate(&self, view: &View<'_>, within: Interval) -> (bool, String) {
        let losses = self.losses(view, within);
        let lost: u64 = losses.iter().map(|loss| loss.count).sum();
        let mut text = format!("{} lost{}", pluralize(lost, "change"), during(within, view));
        let (named, others) = losses.split_at(losses.len().min(LOSSES_MAX));
        for (index, loss) in named.iter().enumerate() {
            text += if index == 0 { ": " } else { "; " };
            text += &loss.text(node_name(self.cluster, loss.node, view));
        }
        if !others.is_empty() {
            text += &format!("; and {} more", others.iter().map(|loss| loss.count).sum::<u64>());
        }
        (self.range.holds(lost), text)
    }

    fn inconclusive_reason(&self, view: &View<'_>, within: Interval) -> Option<&'static str> {
        let cluster = observed(self.cluster, view);
        let site = &view.world.clusters()[self.cluster.index()];
        let mut checkpointed = cluster.keys.checkpointed(self.resource).peekable();
        if checkpointed.peek().is_none() {
            return Some(match self.resource {
                Some(_) => "the resource has no `checkpoints`, so its changes were not tracked",
                None => "no resource has `checkpoints`, so no changes were tracked",
            });
        }
        let lost = self.losses(view, within).iter().map(|loss| loss.count).sum();
        let (_, until) = within;
        if until >= view.planned_end()
            && cluster.keys.may_have_lost_more(self.resource)
            && !self.is_final(self.range.holds(lost))
        {
            return Some("the run does not show whether further changes are lost");
        }
        let has_run = |id| match resource(id, site, view.world) {
            Some(config) => {
                let group = cluster.groups.get(usize::from(config.group.0));
                group.is_some_and(|group| group.has_served(until))
            }
            // The group of a deleted resource is unknown.
            None => true,
        };
        let is_vacuous = lost == 0 && !checkpointed.any(has_run);
        is_vacuous.then_some("the group was never online")
    }

    fn is_final(&self, holds: bool) -> bool {
        self.range.is_final(holds)
    }

    /// Returns the loss that exceeds the limit, from the first lost write until the loss.
    fn first_violation(&self, view: &View<'_>, within: Interval) -> Option<Violation> {
        let most = self.range.at_most?;
        let plan = view.plan.cluster(self.cluster);
        let mut lost = 0;
        for loss in self.losses(view, within) {
            lost += loss.count;
            if lost > most {
                let (_, description) = self.evaluate(view, within);
                let (first_changed, _) = loss.changed;
                let violation = Violation::at(loss.at, description).since(first_changed);
                let hosts = [plan.host(loss.node), plan.host(loss.successor)];
                return Some(violation.with_hosts(hosts).with_object(&loss.key));
            }
        }
        None
    }
}

/// See [`violation_condition`].
#[derive(Clone)]
struct Violations {
    cluster: ClusterRef,
    articles: Vec<String>,
    is_wanted: bool,
}

impl Violations {
    /// Returns the first violation that decides the condition.
    fn decisive<'a>(&self, view: &View<'a>, (from, until): Interval) -> Option<&'a Violation> {
        violations_in(self.cluster, view).find(|violation| {
            let is_listed = matches!(violation.excuse,
                Some(Excuse::Defect(article)) if self.articles.iter().any(|own| own == article));
            (from..=until).contains(&violation.at) && is_listed == self.is_wanted
        })
    }
}

impl IntervalCheck for Violations {
    fn evaluate(&self, view: &View<'_>, within: Interval) -> (bool, String) {
        let Some(violation) = self.decisive(view, within) else {
            let during = during(within, view);
            if self.is_wanted {
                return (false, format!("no such violation{during}"));
            }
            let untested = view.invariants.describe_untested(invariant::ALL);
            return (true, format!("no violation{during}{untested}"));
        };
        let name = violation.invariant.expect("this is the violation of an invariant");
        (self.is_wanted, format!("invariant {name} violated at {:#}: {violation}", violation.at))
    }

    fn inconclusive_reason(&self, view: &View<'_>, within: Interval) -> Option<&'static str> {
        let (from, _) = within;
        if self.decisive(view, within).is_some() {
            None
        } else if !self.is_wanted && self.decisive(view, (SimTime::ZERO, from)).is_some() {
            Some(InvariantLog::EARLIER_VIOLATION)
        } else if !observed(self.cluster, view).membership.was_formed {
            Some("the cluster was never formed")
        } else if !invariant::ALL.iter().any(|&own| view.invariants.has_checked(own)) {
            Some("nothing in the run put the cluster invariants to the test")
        } else {
            None
        }
    }

    fn is_final(&self, holds: bool) -> bool {
        holds == self.is_wanted
    }

    fn first_violation(&self, view: &View<'_>, within: Interval) -> Option<Violation> {
        if self.is_wanted { None } else { self.decisive(view, within).cloned() }
    }
}

fn node_name<'a>(cluster: ClusterRef, node: NodeId, view: &View<'a>) -> &'a str {
    view.plan.name_of(view.plan.cluster(cluster).host(node))
}

/// Returns the words for the interval of a verdict, which are none for the whole run.
fn during(within: Interval, view: &View<'_>) -> String {
    amounts::during(within, view.planned_end())
}
