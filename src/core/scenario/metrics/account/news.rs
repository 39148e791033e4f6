//! The headline figures: the few metrics that answer the question which a scenario asks.

use super::focus::occasion;
use super::incidents::{Incident, behind};
use crate::metrics::distribution::Period;
use crate::metrics::faults::{CONVERGENCE_TIME, FAILOVER};
use crate::metrics::losses::STALE_ANSWERS;
use crate::metrics::{Amount, FaultSpan, HarmKind, Recovery, RunResult, lookups};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};

/// The number of starting hosts that count as a storm even without a `boot_storm` workload.
pub const STORM_HOSTS_MIN: usize = 50;

/// The kinds of harm to lookups that can lead a report, the worse first, each with the metric that counts it.
pub(super) const LOOKUP_FIGURES: [(HarmKind, &str); 2] =
    [(HarmKind::FailedLookups, lookups::FAILED.name), (HarmKind::StaleAnswers, STALE_ANSWERS.name)];

/// The question that a headline figure answers.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Subject {
    /// How long was a service down, and what did it lose?
    Availability,
    /// How long did clients wait for another server, or how many lookups failed?
    Failover,
    /// How long did replicas take to catch up after a fault?
    Convergence,
    /// How long did a change take to reach the other servers, although nothing failed?
    Lag,
    /// How long did many hosts that started together take to become known?
    Storm,
    /// How long did a server have more requests than it could process? Histories propose a headline
    /// for each overload, of which the [`Account`](super::Account) keeps one.
    Overload,
    /// How long did browse lists take to gain a new server, or to drop a dead one?
    Browsing,
}

/// A metric with which a report can open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Headline {
    /// The question that the metric answers.
    pub subject: Subject,
    /// The name of the metric.
    pub metric: String,
    /// The period that gave the metric its largest value, if a chart should mark it.
    pub period: Option<Period>,
}

impl Headline {
    /// Creates a headline without a period.
    pub fn new(subject: Subject, metric: String) -> Headline {
        Headline { subject, metric, period: None }
    }
}

/// A workload that powers on many hosts within a short time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Storm {
    /// The name of the workload.
    pub name: String,
    /// The earliest time at which a host is powered on.
    pub from: SimTime,
    /// The time within which all hosts are powered on.
    pub within: SimDuration,
    /// The number of hosts.
    pub hosts: usize,
}

/// Returns the headlines of `result`, the most relevant first.
pub(super) fn rank(result: &RunResult, incidents: &[Incident]) -> Vec<Headline> {
    let blamed = incidents.iter().filter(|own| own.blame.is_some());
    let blamed = blamed.map(|own| (&*own.title, own)).collect();
    let starts = SortedMap::from_iter(result.faults.iter().rev().map(|own| (&own.name, own.from)));
    let spans = result.measured.recoveries.iter();
    let disturbances =
        spans.filter_map(|own| Some(*starts.get(&&own.fault)?..own.fault_end?)).collect();
    let ranking = Ranking { result, incidents, blamed, disturbances };
    let mut headlines = result.measured.proposed_headlines.clone();
    // A failover that leaves clients without answers is no good news, however short it is.
    for (kind, metric) in LOOKUP_FIGURES {
        if let Some(period) = ranking.failing_lookups(kind) {
            let headline = Headline::new(Subject::Failover, metric.into());
            headlines.insert(0, Headline { period: Some(period), ..headline });
            break;
        }
    }

    let news = result.measured.recoveries.iter().filter(|recovery| !recovery.is_mostly_boot);
    let (of_wins, others): (Vec<_>, Vec<_>) =
        news.partition(|recovery| CONVERGENCE_TIME.parts(&recovery.metric.name).is_some());
    // The slower recovery from an outage must not hide that from a partition.
    let separating = result.faults.iter().filter(|fault| fault.separates_servers);
    let separating = SortedSet::from_iter(separating.map(|fault| &fault.name));
    let partition = ranking.slowest(of_wins.iter().filter(|own| separating.contains(&&own.fault)));
    let of_any = ranking.slowest(of_wins.iter());
    let partition = partition.filter(|own| ranking.is_own(own) || Some(*own) == of_any);
    let other = ranking.slowest(others.iter()).filter(|recovery| recovery.metric.max > 0.0);
    let slowest = [partition, of_any, other].into_iter().flatten();
    for name in winstorm_base::unique_in_order(slowest.map(|recovery| &recovery.metric.name)) {
        headlines.push(Headline::new(Subject::Convergence, name.clone()));
    }
    headlines.retain(|own| result.metric(&own.metric).is_some_and(|metric| metric.n > 0));

    let failure = result.first_failure().and_then(|failure| failure.violation.as_ref());
    let is_about_replication = partition.is_some_and(|recovery| {
        let (from, until) = recovery.period;
        let period = from..=until.unwrap_or(SimTime::MAX);
        // During an outage of a server, what its clients experience matters more.
        failure.is_some_and(|failure| period.contains(&failure.at))
            || ranking.worst_fault().is_none_or(|fault| fault.separates_servers)
    });
    ranking.by_relevance(headlines, is_about_replication)
}

struct Ranking<'a> {
    result: &'a RunResult,
    incidents: &'a [Incident],
    /// The incidents whose blame is known, by title.
    blamed: SortedMap<&'a str, &'a Incident>,
    /// The time from the first start to the last end of each fault that has a recovery.
    disturbances: Vec<Range<SimTime>>,
}

impl<'a> Ranking<'a> {
    /// Sorts `headlines`: first those on what the scenario is about, and last the figures of zero.
    fn by_relevance(
        &self,
        mut headlines: Vec<Headline>,
        is_about_replication: bool,
    ) -> Vec<Headline> {
        let result = self.result;
        let overload_leads = self.choose_overload(&mut headlines);
        let is_about_storm =
            headlines.iter().any(|headline| self.is_storm_the_main_event(headline));
        // Hosts that merely boot before a fault are no storm.
        let has_storm = is_about_storm || !result.timeline.storms.is_empty();
        headlines.retain(|headline| {
            headline.subject != Subject::Storm
                || has_storm
                || behind(self.incidents, headline).is_some_and(Incident::is_charged)
        });
        let is_zero = |headline: &Headline| {
            result.metric(&headline.metric).is_some_and(|metric| metric.max == 0.0)
        };
        // The lag after a fault says less than the convergence time, and a step can stop a server too.
        let is_undisturbed = self.worst_fault().is_none()
            && !self.incidents.iter().any(Incident::is_charged)
            && headlines.iter().all(|other| other.subject != Subject::Failover || is_zero(other));
        // A change that never arrived is news in any case.
        let is_unfulfilled = |own: &Headline| result.measured.unfulfilled.contains_key(&own.metric);
        headlines
            .retain(|own| own.subject != Subject::Lag || is_undisturbed || is_unfulfilled(own));
        let has_overload = headlines.iter().any(|headline| headline.subject == Subject::Overload);
        let has_lag = is_undisturbed && headlines.iter().any(|own| own.subject == Subject::Lag);
        if has_lag && !has_overload && result.timeline.storms.is_empty() {
            // Neither are hosts that start on an ordinary day.
            headlines.retain(|headline| headline.subject != Subject::Storm);
        }
        winstorm_base::sort_by_key(&mut headlines, |headline| {
            let leads = match headline.subject {
                Subject::Availability => true,
                Subject::Lag => has_lag && !has_overload,
                Subject::Storm => is_about_storm && !overload_leads,
                Subject::Overload => is_about_storm,
                Subject::Convergence => is_about_replication && !(is_about_storm && overload_leads),
                Subject::Failover | Subject::Browsing => false,
            };
            let is_ordinary = headline.subject == Subject::Convergence
                && behind(self.incidents, headline).is_some_and(Incident::needs_no_fault);
            (is_zero(headline), !leads || is_ordinary, headline.subject)
        });
        headlines
    }

    /// Returns the longest of `all`, preferring those that needed their own fault.
    fn slowest<'r>(&self, all: impl Iterator<Item = &'r &'a Recovery>) -> Option<&'a Recovery>
    where
        'a: 'r,
    {
        all.copied().max_by_key(|own| (self.is_own(own), self.result.length_of(&own.period)))
    }

    /// Returns `false` if reruns have shown that `recovery` takes about as long without its fault. Without
    /// reruns, returns `false` if it includes the rest of another fault that has a recovery.
    fn is_own(&self, recovery: &Recovery) -> bool {
        if let Some(incident) = self.blamed.get(&*recovery.metric.name) {
            return incident.charges(&recovery.fault);
        }
        let (from, until) = recovery.period;
        !self
            .disturbances
            .iter()
            .any(|other| other.contains(&from) && other.end < until.unwrap_or(SimTime::MAX))
    }

    /// Returns the fault at which the worst incident began that is no part of a storm.
    fn worst_fault(&self) -> Option<&'a FaultSpan> {
        let is_of_storm = |incident: &&Incident| {
            let mut storms = self.result.measured.proposed_headlines.iter().filter(|headline| {
                matches!(headline.subject, Subject::Storm | Subject::Overload | Subject::Browsing)
            });
            storms.any(|storm| incident.metric.as_ref() == Some(&storm.metric))
        };
        let mut others = self.incidents.iter().filter(|own| !is_of_storm(own));
        if let Some(index) = others.find_map(|own| occasion(self.result, own)) {
            return Some(&self.result.faults[index]);
        }
        // A recovery is measured even if it needed no fault.
        let recovery = self.result.measured.recoveries.iter().find(|own| own.metric.max > 0.0)?;
        self.result.faults.iter().find(|fault| fault.name == recovery.fault)
    }

    /// Returns the period of the most lookups with harm of `kind` that began at a fault, if it is longer than
    /// any failover. Stale answers must also outnumber the failovers. If no server has taken over, failed
    /// lookups count unless that fault is a partition, whose figure is the convergence time.
    fn failing_lookups(&self, kind: HarmKind) -> Option<Period> {
        let of_kind = |kind| self.incidents.iter().filter(move |own| own.kind == kind);
        let is_failure = kind == HarmKind::FailedLookups;
        let failovers = self.result.metric(FAILOVER.name).map_or(0, |metric| metric.n);
        // Where hosts come and go, some answers are stale at any time, so timing says nothing about them.
        let (failing, fault) = of_kind(kind)
            .filter(|own| is_failure || own.blame.is_some() && own.amount.value() > failovers)
            .find_map(|own| Some((own, &self.result.faults[occasion(self.result, own)?])))?;
        let outlasts =
            |wait: &Incident| Amount::Time(self.result.length_of(&failing.period)) > wait.amount;
        let longest_wait = of_kind(HarmKind::Failover).next();
        let has_taken_over = longest_wait.is_some()
            && self.result.metric(FAILOVER.name).is_some_and(|metric| !metric.is_lower_bound);
        let is_news = longest_wait.is_some_and(outlasts)
            || !has_taken_over && is_failure && !fault.separates_servers;
        is_news.then_some(failing.period)
    }

    /// Keeps one overload in `headlines`: the longest of those that follow a fault, or else the
    /// longest. Returns whether it says more than the time until hosts could be found.
    fn choose_overload(&self, headlines: &mut Vec<Headline>) -> bool {
        let end_of = |(_, until): Period| until.unwrap_or(SimTime::MAX);
        let follows_fault =
            |period| self.result.faults.first().is_some_and(|fault| fault.from <= end_of(period));
        let periods_of = |subject| {
            let own = headlines.iter().filter(move |headline| headline.subject == subject);
            own.filter_map(|headline| headline.period)
        };
        let overloads = periods_of(Subject::Overload).enumerate();
        let Some((chosen, overload)) = overloads
            .max_by_key(|&(_, period)| (follows_fault(period), self.result.length_of(&period)))
        else {
            return false;
        };
        let wait = periods_of(Subject::Storm).next();
        let is_earlier = wait.is_some_and(|wait| {
            // Without a fault, a wait in an earlier overload is news too.
            let is_quiet = periods_of(Subject::Overload).all(|(from, _)| end_of(wait) < from);
            is_quiet || end_of(wait) < overload.0 && follows_fault(overload)
        });
        let is_unplanned = self.result.timeline.storms.is_empty();

        let mut numbers = 0..;
        headlines.retain(|headline| match headline.subject {
            Subject::Overload => numbers.next() == Some(chosen),
            // Hosts that merely booted earlier have no part in this storm.
            Subject::Storm => !(is_earlier && is_unplanned),
            _ => true,
        });
        // After a power cut, hosts are found at once, because their records are still there.
        is_earlier || follows_fault(overload) && is_unplanned
    }

    /// Returns whether `headline` is that of a storm that matters more than the worst fault: there is
    /// none, or it restarts many hosts itself, or it hits a host during a planned storm.
    fn is_storm_the_main_event(&self, headline: &Headline) -> bool {
        let (Subject::Storm | Subject::Overload, Some((since, until))) =
            (headline.subject, headline.period)
        else {
            return false;
        };
        let restarts_many =
            |fault: &FaultSpan| !fault.acts_on_network && fault.hosts.len() >= STORM_HOSTS_MIN;
        let blackout = || self.result.faults.iter().find(|fault| restarts_many(fault));
        let Some(fault) = self.worst_fault().or_else(blackout) else { return true };
        let is_earlier = until.is_some_and(|until| until < fault.from);
        let is_planned = !self.result.timeline.storms.is_empty();
        if restarts_many(fault) {
            // The first boot says nothing about the restart.
            return is_planned || !is_earlier;
        }
        is_planned && !fault.acts_on_network && since <= fault.until && !is_earlier
    }
}
