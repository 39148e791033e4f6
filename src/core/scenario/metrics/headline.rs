//! The headline figures: the few metrics that answer the question which a scenario asks.

use super::cost::FaultCost;
use super::definition::MetricDefinition;
use super::distribution::Period;
use super::faults::{CONVERGENCE_TIME, FAILED_LOOKUPS, FAILOVER, RECOVERY_TIME};
use super::{Metric, Recovery, RunResult};
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SimTime};

/// The number of starting hosts that count as a storm even without a `boot_storm` workload.
pub const STORM_HOSTS_MIN: usize = 50;

/// The question that a headline figure answers.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Subject {
    /// How long was a service down, and what did it lose?
    Availability,
    /// How long did clients wait for another server?
    Failover,
    /// How long did replicas take to catch up after a fault?
    Convergence,
    /// How long did a change take to reach the other servers, although nothing failed?
    Lag,
    /// How long did many hosts that started together take to become known?
    Storm,
    /// How long did a server have more requests than it could process? Histories propose a headline
    /// for each overload, of which [`RunResult::rank_headlines`] keeps one.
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

impl RunResult {
    /// Returns the metric called `name`, if the run has recorded it.
    pub fn metric(&self, name: &str) -> Option<&Metric> {
        self.metrics.iter().find(|metric| metric.name == name)
    }

    /// Returns what the run is mainly about, or `None` if it has no headline figure.
    pub fn subject(&self) -> Option<Subject> {
        Some(self.headlines.first()?.subject)
    }

    /// Returns the time of the first fault, step or storm, before which the network only starts up. Returns
    /// `None` if there is none, or if the start-up is what the run is about.
    pub fn first_disturbance(&self) -> Option<SimTime> {
        if self.subject() == Some(Subject::Storm) {
            return None;
        }
        let fault = self.faults.first().map(|fault| SimTime((fault.from * 1e9).round() as u64));
        let storms = self.storms.iter().map(|storm| storm.from);
        let first = self.step_times.iter().flatten().copied().chain(storms).chain(fault).min();
        first.filter(|&at| at < SimTime::ZERO + self.sim_time)
    }

    /// Adds the headlines of the faults to those that the histories have proposed, and puts the most
    /// relevant first.
    pub fn rank_headlines(&mut self) {
        let mut headlines = std::mem::take(&mut self.headlines);
        if self.impact.is_some() {
            // Such a scenario asks what breaks, which no single figure says.
            return;
        }
        let main_fault = self.main_fault();
        // A failover that leaves clients without answers is no good news, however short it is.
        if let Some(harm) = self.harm_of_outage() {
            headlines.insert(0, Headline::new(Subject::Failover, harm.name.clone()));
        }
        let news = self.recoveries.iter().filter(|recovery| !recovery.is_mostly_boot);
        let (of_wins, others): (Vec<_>, Vec<_>) =
            news.partition(|recovery| CONVERGENCE_TIME.parts(&recovery.metric.name).is_some());
        // The slower recovery from an outage must not hide that from a partition.
        let partitions = of_wins.iter().filter(|own| self.faults[own.fault].separates_servers);
        let partition = self.slowest(partitions);
        let other = self.slowest(others.iter()).filter(|recovery| recovery.metric.max > 0.0);
        let slowest = [partition, self.slowest(of_wins.iter()), other].into_iter().flatten();
        for name in winstorm_base::unique_in_order(slowest.map(|recovery| &recovery.metric.name)) {
            headlines.push(Headline::new(Subject::Convergence, name.clone()));
        }
        let failure = self.first_failure().and_then(|failure| failure.violation.as_ref());
        let fails_while_converging = partition.zip(failure).is_some_and(|(recovery, failure)| {
            let (from, until) = recovery.period;
            from <= failure.at && until.is_none_or(|until| failure.at <= until)
        });
        headlines
            .retain(|headline| self.metric(&headline.metric).is_some_and(|metric| metric.n > 0));

        // During an outage of a server, what its clients experience matters more.
        let is_about_replication = fails_while_converging
            || self.faults.get(main_fault).is_some_and(|fault| fault.separates_servers);
        self.headlines = self.by_relevance(headlines, is_about_replication);
    }

    /// Sorts `headlines`: first those on what the scenario is about, and last the figures of zero.
    fn by_relevance(
        &self,
        mut headlines: Vec<Headline>,
        is_about_replication: bool,
    ) -> Vec<Headline> {
        let overload_leads = self.choose_overload(&mut headlines);
        let is_about_storm =
            headlines.iter().any(|headline| self.is_storm_the_main_event(headline));
        // Hosts that merely boot before a fault are no storm.
        let has_storm = is_about_storm || !self.storms.is_empty();
        headlines.retain(|headline| headline.subject != Subject::Storm || has_storm);
        let is_zero = |headline: &Headline| {
            self.metric(&headline.metric).is_some_and(|metric| metric.max == 0.0)
        };
        // The lag after a fault says less than the convergence time, and a step can stop a server too.
        let is_undisturbed = self.faults.iter().all(|fault| fault.had_no_effect)
            && headlines.iter().all(|other| other.subject != Subject::Failover || is_zero(other));
        headlines.retain(|headline| headline.subject != Subject::Lag || is_undisturbed);
        let has_overload = headlines.iter().any(|headline| headline.subject == Subject::Overload);
        let has_lag = headlines.iter().any(|headline| headline.subject == Subject::Lag);
        if has_lag && !has_overload && self.storms.is_empty() {
            // Neither are hosts that start on an ordinary day.
            headlines.retain(|headline| headline.subject != Subject::Storm);
        }
        winstorm_base::sort_by_key(&mut headlines, |headline| {
            let leads = match headline.subject {
                Subject::Availability => true,
                Subject::Lag => !has_overload,
                Subject::Storm => is_about_storm && !overload_leads,
                Subject::Overload => is_about_storm,
                Subject::Convergence => is_about_replication && !(is_about_storm && overload_leads),
                Subject::Failover | Subject::Browsing => false,
            };
            (is_zero(headline), !leads, headline.subject)
        });
        headlines
    }

    fn slowest<'a>(&self, all: impl Iterator<Item = &'a &'a Recovery>) -> Option<&'a Recovery> {
        all.copied().max_by_key(|recovery| self.length_of(&recovery.period))
    }

    /// Keeps one overload in `headlines`: the longest of those that follow a fault, or else the
    /// longest. Returns whether it says more than the time until hosts could be found.
    fn choose_overload(&self, headlines: &mut Vec<Headline>) -> bool {
        let end_of = |(_, until): Period| until.unwrap_or(SimTime::MAX);
        let follows_fault = |period| {
            self.faults.first().is_some_and(|fault| fault.from <= end_of(period).as_secs_f64())
        };
        let periods_of = |subject| {
            let own = headlines.iter().filter(move |headline| headline.subject == subject);
            own.filter_map(|headline| headline.period)
        };
        let overloads = periods_of(Subject::Overload).enumerate();
        let Some((chosen, overload)) =
            overloads.max_by_key(|&(_, period)| (follows_fault(period), self.length_of(&period)))
        else {
            return false;
        };
        let wait = periods_of(Subject::Storm).next();
        let is_earlier = wait.is_some_and(|wait| {
            // Without a fault, a wait in an earlier overload is news too.
            let is_quiet = periods_of(Subject::Overload).all(|(from, _)| end_of(wait) < from);
            is_quiet || end_of(wait) < overload.0 && follows_fault(overload)
        });
        let is_unplanned = self.storms.is_empty();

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

    /// Returns the news about the costliest fault that made lookups fail: their number if they failed for
    /// longer than any failover took, or their recovery time if no client failed over. In the latter case,
    /// the fault must be a known cause, and not a partition, whose figure is the convergence time.
    fn harm_of_outage(&self) -> Option<&Metric> {
        let failover = self.metric(FAILOVER.name).filter(|metric| metric.n > 0);
        let mut outages = Vec::new();
        for (fault, metrics) in self.faults.iter().zip(self.fault_metrics()) {
            let find = |definition: &MetricDefinition| {
                metrics.iter().copied().find(|metric| definition.parts(&metric.name).is_some())
            };
            let failed = find(&FAILED_LOOKUPS).filter(|failed| failed.max > 0.0);
            let Some((failed, recovery)) = failed.zip(find(&RECOVERY_TIME)) else { continue };
            let news = match failover {
                Some(failover) => (recovery.max > failover.max).then_some(failed),
                None => (!fault.separates_servers && !fault.is_inferred).then_some(recovery),
            };
            outages.extend(news.map(|metric| (fault.harmed_lookups, metric)));
        }
        outages.into_iter().min_by_key(|&(harmed, _)| Reverse(harmed)).map(|(_, metric)| metric)
    }

    /// Returns whether `headline` is that of a storm that matters more than the costliest fault:
    /// that fault is harmless, restarts many hosts itself, or hits a host during a planned storm.
    fn is_storm_the_main_event(&self, headline: &Headline) -> bool {
        let (Subject::Storm | Subject::Overload, Some((since, until))) =
            (headline.subject, headline.period)
        else {
            return false;
        };
        let Some(&(index, cost)) = self.faults_by_cost().first() else { return true };
        let fault = &self.faults[index];
        let overlaps = since.as_secs_f64() <= fault.until
            && until.is_none_or(|until| fault.from <= until.as_secs_f64());
        let restarts_many = !fault.acts_on_network && fault.hosts.len() >= STORM_HOSTS_MIN;
        let is_earlier = until.is_some_and(|until| until.as_secs_f64() < fault.from);
        if restarts_many && is_earlier && self.storms.is_empty() {
            // The first boot says nothing about the restart.
            return false;
        }
        let is_planned = !self.storms.is_empty() && !fault.acts_on_network;
        cost == FaultCost::default() || restarts_many || overlaps && is_planned
    }
}
