//! Chooses the periods that charts and pages show.

use super::Account;
use super::incidents::Incident;
use super::news::{Headline, Storm, Subject};
use crate::metrics::catalogue::HOSTS_FOUND;
use crate::metrics::distribution::Period;
use crate::metrics::{EventOrigin, FaultSpan, HarmKind, Recovery, RunResult, ValueLoss};
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime};

/// The number of overviews above which only a headline figure or a lost change adds another.
const OVERVIEWS_MAX: usize = 4;
/// The number of incidents that are examined for further overviews, the worst first.
const CANDIDATES_MAX: usize = 32;
/// The factor by which a period may grow to show more, before its own event is too small to read.
const STRETCH_MAX: u64 = 3;
/// The length that is assumed for a shorter event, to show what surrounds it.
const LENGTH_MIN: SimDuration = SimDuration::from_secs(15);

/// An event, and a period that shows both the event and the recovery from it.
#[derive(Clone, Debug)]
pub struct Focus {
    /// A fault of the run, or a storm or step that stands in for one. It has no name if there is none.
    /// Where reruns have charged faults, it is one of those.
    pub event: FaultSpan,
    /// The index of `event` in [`RunResult::faults`], unless it is a storm or step.
    pub fault: Option<usize>,
    /// The start of the period.
    pub from: SimTime,
    /// The end of the period.
    pub until: SimTime,
    /// The question for which the period was chosen.
    pub subject: Option<Subject>,
    /// The figures that arose in the period, as indices into [`Account::headlines`].
    pub headlines: Vec<usize>,
}

impl Focus {
    /// Returns the focus on what gave the metric `name` its worst value, if that belongs to a time.
    pub fn on_metric(result: &RunResult, name: &str) -> Option<Focus> {
        let account = &result.account;
        if let Some(headline) = account.headlines.iter().find(|own| own.metric == name) {
            return Focus::on_headline(result, account, headline);
        }
        let incident = account.incidents.iter().find(|own| own.metric.as_deref() == Some(name))?;
        Some(Focus::on_incident(result, incident))
    }

    /// Returns whether the time `at` is in the period.
    pub fn shows(&self, at: SimTime) -> bool {
        (self.from..=self.until).contains(&at)
    }

    /// Returns the recoveries from the fault, if this is the occurrence from whose end they count.
    pub fn recoveries<'r>(&self, result: &'r RunResult) -> Vec<&'r Recovery> {
        let is_own = |own: &&Recovery| {
            own.fault == self.event.name && self.fault == last_occurrence(result, &own.fault)
        };
        result.measured.recoveries.iter().filter(is_own).collect()
    }

    /// Returns the focus on what gave `headline` its value, if an overview can show that.
    fn on_headline(result: &RunResult, account: &Account, headline: &Headline) -> Option<Focus> {
        let recovery =
            result.measured.recoveries.iter().find(|own| own.metric.name == headline.metric);
        match (headline.subject, recovery) {
            // These figures have a chart of their own.
            (Subject::Browsing | Subject::Lag, _) => None,
            (Subject::Storm, _) => Focus::on_storm(result, account, headline),
            (_, Some(recovery)) => Focus::on_recovery(result, recovery),
            (Subject::Failover, _) => {
                // Of many failovers in an incident, the longest may be far from the fault.
                let focus = Focus::on_incident(result, account.incident_of(headline)?);
                let wait = headline.period.filter(|&(from, _)| !focus.shows(from));
                let own = |wait| Focus { subject: focus.subject, ..Focus::on_period(result, wait) };
                Some(wait.map_or(focus.clone(), own))
            }
            _ => {
                headline.period?;
                let focus = Focus::on_incident(result, account.incident_of(headline)?);
                let is_catch_up = headline.subject == Subject::Convergence;
                Some(if is_catch_up {
                    Focus { subject: Some(headline.subject), ..focus }
                } else {
                    focus
                })
            }
        }
    }

    fn on_incident(result: &RunResult, incident: &Incident) -> Focus {
        let recovery =
            result.measured.recoveries.iter().find(|own| own.metric.name == incident.title);
        if let Some(focus) = recovery.and_then(|recovery| Focus::on_recovery(result, recovery)) {
            return focus;
        }
        let subject = match incident.kind {
            HarmKind::Overload => Some(Subject::Storm),
            HarmKind::Connections | HarmKind::Downtime => Some(Subject::Availability),
            HarmKind::Interruption => None,
            kind => kind.is_scattered().then_some(Subject::Failover),
        };
        let own = Focus { subject, ..Focus::on_period(result, incident.period) };
        let Some(index) = occasion(result, incident) else { return own };
        let fault = &result.faults[index];
        let mut recovered = incident.period.0 + result.length_of(&incident.period);
        // Without clients to show, the failover itself is of more interest than the end of the fault.
        let shows_end =
            subject != Some(Subject::Availability) && !result.charts.activity.lookups.is_empty();
        if shows_end && incident.kind != HarmKind::Overload {
            recovered = recovered.max(fault.until);
        }
        let whole = Focus::on_fault(result, index, fault.from.min(incident.period.0), recovered);
        if incident.kind != HarmKind::Overload && (shows_end || own.has_room_for(&whole)) {
            return Focus { subject, ..whole };
        }
        Focus { event: whole.event, fault: whole.fault, ..own }
    }

    fn on_recovery(result: &RunResult, recovery: &Recovery) -> Option<Focus> {
        let index = last_occurrence(result, &recovery.fault)?;
        let last = &result.faults[index];
        // An earlier occurrence may have held up what the recovery waits for.
        let mut own = result.faults.iter().filter(|other| other.name == last.name);
        let first = own.find(|other| recovery.missing_since < other.until).unwrap_or(last);
        let recovered = last.until.max(recovery.period.0 + result.length_of(&recovery.period));
        let focus = Focus::on_fault(result, index, first.from, recovered);
        let until = focus.until.min(recovered + recovered.since(first.from).max(LENGTH_MIN) / 3);
        Some(Focus { until, subject: Some(Subject::Convergence), ..focus })
    }

    /// Returns the focus on the occurrence `index`, whose effects last from `began` to `recovered`.
    fn on_fault(result: &RunResult, index: usize, began: SimTime, recovered: SimTime) -> Focus {
        let fault = &result.faults[index];
        // A fault that is over at once has no length to go by.
        let length_min = if recovered > began { LENGTH_MIN } else { result.sim_time / 20 };
        let length = recovered.since(began).max(length_min);
        let period = (began.saturating_sub(length / 3), began + length * 2);
        Focus { fault: Some(index), ..Focus::new(result, fault.clone(), period) }
    }

    /// Returns the focus on `period`, and on the steps just before it.
    fn on_period(result: &RunResult, period: Period) -> Focus {
        let (began, _) = period;
        let length = result.length_of(&period).max(LENGTH_MIN);
        let from = began.saturating_sub(length / 3);
        let step = last_step(result, began).filter(|step| from <= step.from);
        let event = step.unwrap_or_else(|| instant(began, String::new()));
        Focus::new(result, event, (from, began + length * 3 / 2))
    }

    /// Returns the focus on `harm` and on the last steps before it, however long before.
    fn on_step_before(result: &RunResult, harm: Period) -> Focus {
        let event = last_step(result, harm.0).unwrap_or_else(|| instant(harm.0, String::new()));
        Focus::on_event_before(result, event, harm)
    }

    /// Returns the focus on `harm` and on the earlier `event`.
    fn on_event_before(result: &RunResult, event: FaultSpan, harm: Period) -> Focus {
        let settled = harm.0 + result.length_of(&harm);
        let margin = (settled.since(event.from) / 3).max(result.sim_time / 100);
        let period = (event.from.saturating_sub(margin / 2), settled + margin);
        Focus::new(result, event, period)
    }

    /// Returns the focus on the storm in which a host waited longest to be found.
    fn on_storm(result: &RunResult, account: &Account, headline: &Headline) -> Option<Focus> {
        let wait @ (since, _) = headline.period?;
        let storm = result.timeline.storms.iter().rfind(|storm| storm.from <= since);
        let incident = account.incident_of(headline).filter(|_| storm.is_none());
        let fault = incident.and_then(|incident| occasion(result, incident));
        let event = match (storm, fault) {
            (Some(storm), _) => storm_event(storm),
            (None, Some(index)) => result.faults[index].clone(),
            (None, None) => instant(since, String::new()),
        };

        // The slowest host need be neither the first nor the last.
        let counts =
            &result.charts.series.iter().find(|series| series.chart == HOSTS_FOUND.id)?.points;
        let most = counts.iter().map(|&(_, count)| count).fold(0.0, f64::max);
        let reaches = |level: f64| {
            let point = counts.iter().find(|&&(_, count)| count >= level);
            point.map_or(since, |&(at, _)| SimTime((at * 1e9).round() as u64))
        };
        let from = if event.name.is_empty() { reaches(most / 10.0) } else { event.from }.min(since);
        let until = (since + result.length_of(&wait)).max(event.until).max(reaches(most * 0.99));
        let margin = (until.since(from) / 8).max(SimDuration::from_secs(5));
        let focus = Focus::new(result, event, (from.saturating_sub(margin), until + margin));
        Some(Focus { fault, subject: Some(Subject::Storm), ..focus })
    }

    fn new(result: &RunResult, event: FaultSpan, (from, until): (SimTime, SimTime)) -> Focus {
        let until = until.min(SimTime::ZERO + result.sim_time);
        Focus { event, fault: None, from, until, subject: None, headlines: Vec::new() }
    }

    /// Returns whether the event stays readable if the period grows to include that of `other`.
    fn has_room_for(&self, other: &Focus) -> bool {
        let both = self.until.max(other.until).since(self.from.min(other.from));
        both <= self.until.since(self.from) * STRETCH_MAX
    }

    fn can_share_chart(&self, other: &Focus) -> bool {
        // The chart of a storm has other panels.
        let has_storm = [self.subject, other.subject].contains(&Some(Subject::Storm));
        let is_alike =
            if has_storm { self.subject == other.subject } else { self.fault == other.fault };
        is_alike && self.has_room_for(other) && other.has_room_for(self)
    }

    fn include(&mut self, other: &Focus) {
        self.from = self.from.min(other.from);
        self.until = self.until.max(other.until);
    }
}

/// Returns the index of the fault occurrence at which `incident` began: the latest one before it, among
/// those that are charged. Without blame, it is the latest one that was active then, which only frames
/// a chart and ranks the news.
pub(super) fn occasion(result: &RunResult, incident: &Incident) -> Option<usize> {
    if incident.needs_no_fault() {
        return None;
    }
    let (began, _) = incident.period;
    // Lookups are counted from the start of their second.
    let begun = result.faults.partition_point(|own| own.from < began + SimDuration::from_secs(1));
    let mut earlier = result.faults[..begun].iter();
    if incident.blame.is_none() {
        let margin = (result.length_of(&incident.period) / 3).max(LENGTH_MIN);
        let mut recent = earlier.enumerate().rev().take(CANDIDATES_MAX);
        let active = recent.find(|(_, own)| !own.had_no_effect && began <= own.until + margin);
        return active.map(|(index, _)| index);
    }
    let is_charged = |fault: &FaultSpan| !fault.had_no_effect && incident.charges(&fault.name);
    earlier.rposition(is_charged).or_else(|| result.faults.iter().position(is_charged))
}

/// Returns the index of the occurrence at which the worst incident began, or else of the first that hit
/// anything.
pub(super) fn main_fault(result: &RunResult, incidents: &[Incident]) -> usize {
    let has_hit = |fault: &FaultSpan| {
        !fault.had_no_effect && fault.packets.is_none_or(|packets| packets.count > 0)
    };
    let worst = incidents.iter().find_map(|incident| occasion(result, incident));
    worst.or_else(|| result.faults.iter().position(has_hit)).unwrap_or(0)
}

/// Returns the periods of the headline figures, in their order, and then those of other harm that lies apart
/// from them. A run without figures starts with its main fault, or else its first step.
pub(super) fn overviews(result: &RunResult, account: &Account) -> Vec<Focus> {
    let mut all: Vec<Focus> = Vec::new();
    let mut without_period = Vec::new();
    for (index, headline) in account.headlines.iter().enumerate() {
        let Some(focus) = Focus::on_headline(result, account, headline) else {
            without_period.extend((headline.subject == Subject::Availability).then_some(index));
            continue;
        };
        let is_zero = result.metric(&headline.metric).is_some_and(|metric| metric.max == 0.0);
        if let Some(same) = all.iter_mut().find(|other| other.can_share_chart(&focus)) {
            same.include(&focus);
            same.headlines.push(index);
        } else if !is_zero || all.is_empty() {
            all.push(Focus { headlines: vec![index], ..focus });
        }
    }

    let mut of_largest_loss = None;
    for loss in losses(result) {
        let place = add_loss(&mut all, result, account, loss);
        of_largest_loss.get_or_insert(place);
    }
    for incident in account.incidents.iter().take(CANDIDATES_MAX) {
        let is_scattered = incident.kind.is_scattered() || incident.kind == HarmKind::Figure;
        let focus = Focus::on_incident(result, incident);
        // One occurrence of a recurring fault stands for the others.
        let is_shown =
            |other: &Focus| other.shows(incident.period.0) || other.event.name == focus.event.name;
        let has_event = focus.fault.is_some() || !is_scattered && !focus.event.name.is_empty();
        if all.len() < OVERVIEWS_MAX && has_event && !all.iter().any(is_shown) {
            all.push(focus);
        }
    }
    if all.is_empty() {
        all.extend(first_event(result, account));
    }
    // These figures count the lost changes of the whole run.
    if let Some(focus) = all.get_mut(of_largest_loss.unwrap_or(0)) {
        focus.headlines.extend(without_period);
    }
    all
}

/// Returns the period on which a page opens: that of the first failure, or else of the worst harm.
pub(super) fn opening(result: &RunResult, account: &Account) -> Option<Focus> {
    let end = SimTime::ZERO + result.sim_time;
    // A failure at the very end, such as that of a metric, says nothing about when things went wrong.
    let failure = account.failure.as_ref().filter(|failure| failure.end() < end);
    let is_harm = |focus: &&Focus| {
        let mut incidents = account.incidents.iter();
        let is_storm = focus.subject == Some(Subject::Storm)
            && (!result.timeline.storms.is_empty() || account.subject() == Some(Subject::Overload));
        is_storm
            || focus.fault.is_some()
                && incidents.any(|own| {
                    occasion(result, own) == focus.fault || own.charges(&focus.event.name)
                })
    };
    let news = account.overviews.first().filter(is_harm);
    let focus = match (failure, news) {
        (None, Some(news)) => news.clone(),
        _ => {
            let mut timed = account.incidents.iter().filter(|own| own.kind < HarmKind::Failover);
            let Some(worst) = failure.or_else(|| timed.next()) else {
                return first_event(result, account);
            };
            let fault = occasion(result, worst);
            let overview = account.overviews.iter().find(|own| own.fault == fault);
            match overview.filter(|own| own.shows(worst.period.0)) {
                _ if fault.is_none() => {
                    // A failure ends when it is noticed, but the harm behind it may go on.
                    let harm = timed.find(|own| (own.period.0..=own.end()).contains(&worst.end()));
                    let until = harm.unwrap_or(worst).period.1;
                    let harm = (worst.period.0, until);
                    match storm_at(result, account, worst.period.0) {
                        Some(storm) => Focus::on_event_before(result, storm, harm),
                        None => Focus::on_step_before(result, harm),
                    }
                }
                Some(overview) => overview.clone(),
                None => Focus::on_incident(result, worst),
            }
        }
    };
    // The step that merely starts a service again is not what lost a change.
    let is_lost_edit = |loss: &&ValueLoss| {
        focus.fault.is_none()
            && focus.shows(loss.at)
            && last_step(result, loss.first).is_some_and(|step| step.from == loss.first)
    };
    let lost_edit = losses(result).find(is_lost_edit);
    Some(lost_edit.map_or(focus, |loss| Focus::on_step_before(result, (loss.first, Some(loss.at)))))
}

/// Returns the storm that was going on at the time `at`, unless a step has come after its start. An
/// overload stands in for a storm that no workload has planned.
fn storm_at(result: &RunResult, account: &Account, at: SimTime) -> Option<FaultSpan> {
    let covers = |(from, until): Period| from <= at && until.is_none_or(|until| at <= until);
    let mut incidents = account.incidents.iter();
    let overload =
        incidents.find(|incident| incident.kind == HarmKind::Overload && covers(incident.period));
    let mut waits = account.headlines.iter().filter(|headline| headline.subject == Subject::Storm);
    let is_going_on = overload.is_some() || waits.any(|wait| wait.period.is_some_and(covers));
    let planned = result.timeline.storms.iter().rfind(|storm| is_going_on && storm.from <= at);
    let unplanned = overload.map(|overload| FaultSpan {
        until: overload.end().min(SimTime::ZERO + result.sim_time),
        ..instant(overload.period.0, overload.title.clone())
    });
    let storm = planned.map(storm_event).or(unplanned)?;
    last_step(result, at).is_none_or(|step| step.from < storm.from).then_some(storm)
}

fn storm_event(storm: &Storm) -> FaultSpan {
    let name = format!("{}: {} powered on", storm.name, pluralize(storm.hosts as u64, "host"));
    FaultSpan { until: storm.from + storm.within, ..instant(storm.from, name) }
}

/// Returns the focus on the main fault, or else on all that follows the first step.
fn first_event(result: &RunResult, account: &Account) -> Option<Focus> {
    if let Some(fault) = result.faults.get(account.close_up) {
        return Some(Focus::on_fault(result, account.close_up, fault.from, fault.until));
    }
    let step = last_step(result, *result.timeline.change_times.first()?)?;
    let end = SimTime::ZERO + result.sim_time;
    let from = step.from.saturating_sub(end.since(step.from) / 6);
    Some(Focus::new(result, step, (from, end)))
}

fn losses(result: &RunResult) -> impl Iterator<Item = &ValueLoss> {
    result.charts.activity.tracked_values.iter().filter_map(|value| value.loss.as_ref())
}

/// Makes `all` show both the lost changes and their loss, and returns the index of the latter's period.
fn add_loss(
    all: &mut Vec<Focus>,
    result: &RunResult,
    account: &Account,
    loss: &ValueLoss,
) -> usize {
    let subject = Some(Subject::Availability);
    let on_period =
        |from, until| Focus { subject, ..Focus::on_period(result, (from, Some(until))) };
    let mut add = |part: Focus, own: Focus| {
        let is_near = |focus: &Focus| focus.subject == part.subject && focus.has_room_for(&part);
        let place = all.iter().position(is_near).unwrap_or(all.len());
        if place == all.len() {
            all.push(own);
        }
        all[place].include(&part);
        place
    };
    // Changes are lost when a service starts, so the outage before that belongs to the incident.
    let outage = account.incidents.iter().find(|own| {
        own.kind == HarmKind::Downtime && (own.period.0..=own.end()).contains(&loss.at)
    });
    let own = outage.map(|outage| Focus::on_incident(result, outage));
    let place = add(on_period(loss.at, loss.at), own.unwrap_or(on_period(loss.first, loss.at)));
    add(on_period(loss.first, loss.first), on_period(loss.first, loss.last));
    place
}

/// Returns the index of the last occurrence of the fault `name` that had an effect.
fn last_occurrence(result: &RunResult, name: &str) -> Option<usize> {
    result.faults.iter().rposition(|fault| fault.name == name && !fault.had_no_effect)
}

/// Returns the last steps up to `at` that change something, as one event.
fn last_step(result: &RunResult, at: SimTime) -> Option<FaultSpan> {
    let at = *result.timeline.change_times.iter().rfind(|&&time| time <= at)?;
    let steps =
        result.timeline.notable.iter().filter(|own| own.by == EventOrigin::Step && own.at == at);
    let name = match &Vec::from_iter(steps.map(|step| step.what.as_str()))[..] {
        [first, _, _, rest @ ..] => format!("{first}, and {} other steps", rest.len() + 2),
        few => few.join("; "),
    };
    Some(instant(at, name))
}

/// Returns an event that is over at once.
fn instant(at: SimTime, name: String) -> FaultSpan {
    FaultSpan { name, from: at, until: at, ..FaultSpan::default() }
}
