//! How long replicated data took to reach all its copies after a fault.

use super::definition::MetricDefinition;
use super::distribution::{Period, WaitEnd};
use super::values::{Metric, StepSeries, slug};
use crate::plan::fault::FaultSchedule;
use crate::plan::scenario_plan::Plan;
use crate::runtime::occurrence::Occurrence;
use serde::Serialize;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The number of steps into which the chart of a backlog divides its period.
const BACKLOG_STEPS: u64 = 1000;

/// A fault of a run that has ended, with all its occurrences that had an effect.
pub struct Disturbance<'a> {
    /// The fault's label.
    pub name: String,
    /// The label as it appears in the names of metrics.
    pub label: String,
    /// The occurrences, in order of their start. There is at least one, unless `is_imposed`.
    pub occurrences: Vec<&'a Occurrence>,
    /// Whether `end` comes from another run. A rerun then measures from that instant, whether or not the
    /// fault has occurred.
    pub is_imposed: bool,
    /// The last end of the fault, or `None` if the fault is still active when the run ends.
    pub end: Option<SimTime>,
    /// Whether the fault occurs once, and would end in a longer run. Its recovery would count from there, so
    /// no time in this run is a lower bound for it.
    pub ends_later: bool,
}

/// A period in which servers kept a wrong answer for a name, although they had been sent the right one or
/// because a filter withheld that.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Dispute {
    /// The name, such as `CORP<1C>`.
    pub name: String,
    /// The server from which the right answer came.
    pub owner: String,
    /// The servers that did not take the right answer.
    pub servers: Vec<String>,
    /// The start of the dispute.
    #[serde(rename = "from_ns")]
    pub from: SimTime,
    /// The end, or `None` if the dispute lasted to the end of the run.
    #[serde(rename = "until_ns")]
    pub until: Option<SimTime>,
}

/// The time after a fault until every copy of some replicated data had caught up.
#[derive(Clone, PartialEq, Debug)]
pub struct Recovery {
    /// The fault's label.
    pub fault: String,
    /// The fault's last end, if it has one.
    pub fault_end: Option<SimTime>,
    /// The length of `period`.
    pub metric: Metric,
    /// The measured period, which begins with the fault's last end if the fault has one.
    pub period: Period,
    /// The earliest time since which something that counts had been missing.
    pub missing_since: SimTime,
    /// A clause that names the thing still missing when the period was cut short.
    pub unfulfilled: Option<String>,
    /// Whether most of the period passed while a stopped server booted.
    pub is_mostly_boot: bool,
    /// The title of the chart of `backlogs`.
    pub backlog_title: &'static str,
    /// The name of each copy with the number of items that it lacked, the slowest copy first. Empty
    /// unless the run draws charts.
    pub backlogs: Vec<(String, Vec<(f64, f64)>)>,
}

impl<'a> Disturbance<'a> {
    /// Groups the `occurrences` of a run that ended at `end` by fault, in order of their first start.
    pub fn all(occurrences: &'a [Occurrence], plan: &Plan, end: SimTime) -> Vec<Disturbance<'a>> {
        let mut all: Vec<Disturbance<'a>> = Vec::new();
        let mut places = SortedMap::new();
        for occurrence in occurrences.iter().filter(|occurrence| occurrence.took_effect()) {
            let fault = &plan.faults[occurrence.fault.index()];
            let place = *places.entry(occurrence.fault.index()).or_insert_with(|| {
                all.push(Disturbance::new(&fault.label, SimTime::ZERO));
                all.len() - 1
            });
            let until = occurrence.repaired_at.or(occurrence.until);
            let planned = fault.end_of(occurrence.from, until);
            // Nothing can be seen of the recovery from a fault that ends with the run.
            let until = (planned < end).then_some(planned);
            let own = &mut all[place];
            let repeats = matches!(fault.schedule, FaultSchedule::Every { .. });
            own.ends_later = !repeats && (end..SimTime::MAX).contains(&planned);
            own.end = own.end.zip(until).map(|(earlier, until)| earlier.max(until));
            own.occurrences.push(occurrence);
        }
        all
    }

    /// Makes the fault `name` among `all` end at `end`, and adds it if it has not occurred.
    pub fn impose(all: &mut Vec<Disturbance<'a>>, name: &str, end: SimTime) {
        let own = all.iter().position(|own| own.name == name).map(|place| all.remove(place));
        let occurrences = own.map_or(Vec::new(), |own| own.occurrences);
        all.push(Disturbance { occurrences, is_imposed: true, ..Disturbance::new(name, end) });
    }

    fn new(name: &str, end: SimTime) -> Disturbance<'a> {
        Disturbance {
            name: name.into(),
            label: slug(name),
            occurrences: Vec::new(),
            is_imposed: false,
            end: Some(end),
            ends_later: false,
        }
    }

    /// Returns the start of the first occurrence, or else the imposed end.
    pub fn start(&self) -> SimTime {
        self.occurrences.first().map(|first| first.from).or(self.end).expect("an end is imposed")
    }

    /// Returns the occurrence that began last.
    ///
    /// # Panics
    ///
    /// Panics if the end is imposed, and the fault has not occurred.
    pub fn last(&self) -> &'a Occurrence {
        self.occurrences.last().expect("a disturbance has an occurrence")
    }
}

impl Dispute {
    /// Returns the length of the dispute in a run that ended at `end`.
    pub fn length(&self, end: SimTime) -> SimDuration {
        self.until.unwrap_or(end).since(self.from)
    }
}

impl Recovery {
    /// Creates the recovery from `fault`, without backlogs, in a run that ended at `end`. `booted` is
    /// the time at which the last stopped server had booted, and precedes `period` if there was none.
    /// `how` is the way in which `period` ended. One that is cut short at `end` or later stays open.
    pub fn new(
        definition: &MetricDefinition,
        fault: &Disturbance<'_>,
        period: Range<SimTime>,
        how: WaitEnd,
        booted: SimTime,
        end: SimTime,
    ) -> Recovery {
        let from = period.start;
        let is_cut_short = how == WaitEnd::CutShort;
        let until = (!is_cut_short || period.end < end).then_some(period.end);
        let length = until.unwrap_or(end).since(from);
        Recovery {
            fault: fault.name.clone(),
            fault_end: fault.end,
            metric: definition.time(&[&fault.label], length, is_cut_short),
            period: (from, until),
            missing_since: from,
            unfulfilled: None,
            is_mostly_boot: !is_cut_short && booted.since(from) * 2 > length,
            backlog_title: "",
            backlogs: Vec::new(),
        }
    }

    /// Adds the backlog of the copy `name`, which lacked one item in each of the periods `lacks`. A period
    /// that ends at [`SimTime::MAX`] is still open. Periods long before the fault are not drawn.
    pub fn add_backlog(
        &mut self,
        name: &str,
        lacks: impl Iterator<Item = Range<SimTime>>,
        fault: &Disturbance<'_>,
        end: SimTime,
    ) {
        let start = fault.start().min(self.missing_since);
        let (from, until) = self.period;
        let length = until.unwrap_or(end).since(start);
        let earliest = SimTime(start.0.saturating_sub(length.0));
        let grain = (length.0 / BACKLOG_STEPS).max(1);

        let mut changes: SortedMap<SimTime, i64> = SortedMap::new();
        for lack in lacks {
            // Only the starts are rounded. They are many, and the figure depends on the ends. Rounded down,
            // a lack could overlap the previous one of the same item.
            let since = lack.start.max(earliest);
            let since = since + SimDuration(from.0.saturating_sub(since.0) % grain);
            if since < lack.end {
                *changes.entry(since).or_default() += 1;
                *changes.entry(lack.end).or_default() -= 1;
            }
        }
        if changes.is_empty() {
            return;
        }
        let mut steps = StepSeries::default();
        let mut count = 0;
        for (&at, &change) in changes.range(..SimTime::MAX) {
            count += change;
            steps.set(at, count.try_into().expect("a period starts first"), SimDuration::ZERO);
        }
        self.backlogs.push((name.into(), steps.starting_at_zero()));
    }
}
