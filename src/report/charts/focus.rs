//! Chooses the part of a run that the overview chart and the pages show first.

use crate::format::pluralize;
use crate::sections::timeline::entries;
use winstorm_scenario::metrics::catalogue::HOSTS_FOUND;
use winstorm_scenario::metrics::faults::CONVERGENCE_TIME;
use winstorm_scenario::metrics::{FaultSpan, RunResult, Subject, ValueLoss};

/// An event, and a period that shows both the event and the recovery from it. Times are in seconds.
pub(crate) struct Focus {
    /// A fault of the run, or a storm or step that stands in for one.
    pub cause: FaultSpan,
    /// The index of `cause` in [`RunResult::faults`], unless it is a storm or step.
    pub fault: Option<usize>,
    pub from: f64,
    pub until: f64,
    /// The convergence time after the fault, if it was measured and is not 0.
    pub convergence_time: Option<f64>,
}

impl Focus {
    /// Returns the focus on the storm that the run is about, or else on the most damaging fault, or else
    /// on the first step. Returns `None` if the run has none of them.
    pub(crate) fn of(result: &RunResult) -> Option<Focus> {
        if result.subject() == Some(Subject::Storm) {
            return Focus::on_storm(result);
        }
        if result.faults.is_empty() {
            let first_step = entries(result).into_iter().find(|entry| entry.step)?;
            return Some(Focus::on_step(result, first_step.at, first_step.what));
        }
        // The headline figure is shown with the focus, so the two must belong to the same fault.
        let index = headline_fault(result).unwrap_or_else(|| result.main_fault());
        Some(Focus::on_fault(result, index))
    }

    /// Returns the focus on the fault `index` of [`RunResult::faults`].
    pub(crate) fn on_fault(result: &RunResult, index: usize) -> Focus {
        let fault = &result.faults[index];
        let end = result.sim_time.as_secs_f64();
        let metrics = result.fault_metrics().swap_remove(index);
        let converged =
            metrics.iter().find(|metric| CONVERGENCE_TIME.parts(&metric.name).is_some());
        let stays_diverged = converged.is_some_and(|metric| metric.is_lower_bound);
        let convergence_time =
            converged.map(|metric| metric.max).filter(|&time| time > 0.0 && !stays_diverged);

        let settled =
            if stays_diverged { end } else { fault.until + convergence_time.unwrap_or(0.0) };
        // Without clients to show, the failover itself is of more interest than the end of the fault.
        let has_clients =
            !result.activity.lookups.is_empty() && result.subject() != Some(Subject::Availability);
        let recovered = match services_restored_at(result, fault) {
            Some(restored) if has_clients => restored.max(settled),
            Some(restored) => restored,
            None => settled,
        };

        // A fault that is over at once has no length to go by.
        let length_min = if fault.until > fault.from { 15.0 } else { end / 20.0 };
        let length = (recovered - fault.from).max(length_min);
        let lengths_shown = if result.subject() == Some(Subject::Convergence) { 1.3 } else { 2.0 };
        let mut from = (fault.from - length / 3.0).max(0.0);
        let mut until = (fault.from + length * lengths_shown).min(end);
        if let Some((before_loss, after_loss)) = around_loss(result) {
            from = from.min(before_loss);
            until = until.max(after_loss);
        }
        Focus { cause: fault.clone(), fault: Some(index), from, until, convergence_time }
    }

    /// Returns the focus on the lost changes, if there are any, or else on all that follows the step `what`.
    pub(crate) fn on_step(result: &RunResult, at: f64, what: String) -> Focus {
        let end = result.sim_time.as_secs_f64();
        let cause = FaultSpan { name: what, from: at, until: at, ..FaultSpan::default() };
        let (from, until) = around_loss(result).unwrap_or(((at - (end - at) / 6.0).max(0.0), end));
        Focus { cause, fault: None, from, until, convergence_time: None }
    }

    /// Returns the focus on the storm in which a host waited longest to be found.
    fn on_storm(result: &RunResult) -> Option<Focus> {
        let (since, found) = longest_wait(result)?;
        let storm = result.storms.iter().rfind(|storm| storm.from.as_secs_f64() <= since);
        let fault = (storm.is_none() && !result.faults.is_empty()).then(|| result.main_fault());
        let cause = match (storm, fault) {
            (Some(storm), _) => FaultSpan {
                name: format!(
                    "{}: {} powered on",
                    storm.name,
                    pluralize(storm.hosts as u64, "host")
                ),
                from: storm.from.as_secs_f64(),
                until: (storm.from + storm.within).as_secs_f64(),
                ..FaultSpan::default()
            },
            (None, Some(index)) => result.faults[index].clone(),
            (None, None) => FaultSpan { from: since, until: since, ..FaultSpan::default() },
        };

        // The slowest host need be neither the first nor the last.
        let counts = &result.series.iter().find(|series| series.chart == HOSTS_FOUND.id)?.points;
        let most = counts.iter().map(|&(_, count)| count).fold(0.0, f64::max);
        let reaches = |level: f64| {
            counts.iter().find(|&&(_, count)| count >= level).map_or(since, |&(at, _)| at)
        };
        let first = if cause.name.is_empty() { reaches(most / 10.0) } else { cause.from };
        let from = first.min(since);
        let until = found.max(cause.until).max(reaches(most * 0.99));

        let margin = ((until - from) / 8.0).max(5.0);
        let from = (from - margin).max(0.0);
        let until = (until + margin).min(result.sim_time.as_secs_f64());
        Some(Focus { cause, fault, from, until, convergence_time: None })
    }
}

/// Returns the start and the end, in seconds, of the longest wait in a run that is about a storm.
pub(crate) fn longest_wait(result: &RunResult) -> Option<(f64, f64)> {
    let period = result.headlines.first().filter(|first| first.subject == Subject::Storm)?.period?;
    let (since, _) = period;
    Some((since.as_secs_f64(), (since + result.length_of(&period)).as_secs_f64()))
}

/// Returns the index of the fault to which the first headline figure belongs.
fn headline_fault(result: &RunResult) -> Option<usize> {
    let headline = result.headlines.first()?;
    for (index, metrics) in result.fault_metrics().iter().enumerate() {
        if metrics.iter().any(|metric| metric.name == headline.metric) {
            return Some(index);
        }
    }
    let (began, _) = headline.period?;
    result.faults.iter().position(|fault| fault.from == began.as_secs_f64())
}

/// Returns the time by which each service is back from its longest interruption by `fault`, or
/// `None` if the fault interrupted no service.
fn services_restored_at(result: &RunResult, fault: &FaultSpan) -> Option<f64> {
    let ends = result.interruptions.iter().filter_map(|service| {
        let periods = service.caused_by(fault, &result.faults);
        let (_, until) = periods.iter().max_by_key(|period| result.length_of(period))?;
        Some(until.map_or(result.sim_time.as_secs_f64(), |until| until.as_secs_f64()))
    });
    ends.reduce(f64::max)
}

/// Returns the largest loss of changes to a stored value, if there was any.
fn loss_of(result: &RunResult) -> Option<&ValueLoss> {
    result.activity.tracked_value.as_ref()?.loss.as_ref()
}

/// Returns a period, in seconds, that shows both the lost changes and their loss.
fn around_loss(result: &RunResult) -> Option<(f64, f64)> {
    let loss = loss_of(result)?;
    let (first, lost) = (loss.first.as_secs_f64(), loss.at.as_secs_f64());
    let margin = ((lost - first) / 3.0).max(5.0);
    Some(((first - margin).max(0.0), (lost + margin).min(result.sim_time.as_secs_f64())))
}
