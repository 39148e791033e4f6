//! The metrics and chart data that the histories of a run produce, and their place in reports.

use super::catalogue::role_series_name;
use super::definition::MetricDefinition;
use super::distribution::Period;
use super::{HarmKind, HarmLog, Histogram, Metric, Series};
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::HostId;

/// The position of a group of metrics in a run's output. Lower numbers come first.
///
/// A plugin uses one of the constants, or any number between them for a group of its own.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Heading(pub u8);

impl Heading {
    /// Name resolution and replication.
    pub const NAMES: Heading = Heading(10);
    /// The effects of each fault.
    pub const FAULTS: Heading = Heading(20);
    /// The heading for metrics about resources and roles that moved between hosts.
    pub const FAILOVER: Heading = Heading(30);
    /// Client activity.
    pub const CLIENTS: Heading = Heading(40);
    /// Totals over all servers.
    pub const SERVERS: Heading = Heading(50);
    /// Event log entries.
    pub const EVENTS: Heading = Heading(60);
    /// The activity of individual servers.
    pub const EACH_SERVER: Heading = Heading(70);
    /// Packets and addresses.
    pub const NETWORK: Heading = Heading(80);
}

/// How prominently a metric appears in a report that compares the settings of a sweep. Metrics are
/// ordered by the variant of this enum, then by the number that it holds, lowest first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Rank {
    /// A key metric for choosing between settings.
    First(u8),
    /// The default for metrics with no other rank.
    Middle,
    /// A detail that is useful for inspecting one state machine, but not for comparing settings.
    Detail(u8),
}

/// The title and axis label to display for the chart with a given ID.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Caption {
    /// The ID of the chart to which the caption applies.
    ///
    /// An ID that ends in `-` matches every chart whose ID starts with it. The remainder of that
    /// chart's ID is appended to the title.
    pub id: &'static str,
    /// The chart's title.
    pub title: &'static str,
    /// The meaning of the value axis.
    pub axis: ValueAxis,
}

/// The meaning of a chart's value axis.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ValueAxis {
    /// A quantity, with the label of the axis.
    Quantity(&'static str),
    /// Which host has a role. The series have a [`role_series_name`].
    Role {
        /// The kind of the subjects, such as `group`.
        kind: &'static str,
        /// The role that a host has for a subject, such as `owner`.
        role: &'static str,
    },
}

impl ValueAxis {
    /// Returns the label of the axis. That of a role explains the names of the series, as in
    /// `group: owner`.
    pub fn label(self) -> String {
        match self {
            ValueAxis::Quantity(label) => label.into(),
            ValueAxis::Role { kind, role } => role_series_name(kind, Some(role)),
        }
    }
}

/// A period in which a client could not use a service because its server had failed, and
/// waited for another server to take over.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failover {
    /// The period. It has no end if the client was still waiting at the end of the run.
    pub period: Period,
    /// The wait is fulfilled if another server took over. It is cut short if the client went down or its
    /// own server returned.
    pub end: super::distribution::WaitEnd,
    /// Whether the server was running and could be reached, so that only overload, delay or packet loss
    /// made the client leave it.
    pub was_server_up: bool,
    /// Whether the period is also reported as the downtime of a service.
    pub is_downtime: bool,
}

/// An operation between hosts that failed. The run warns of it, unless a fault may be the reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedAttempt {
    /// The kind of operation, such as `pull`. Attempts of one kind share a warning.
    pub noun: &'static str,
    /// The words that follow the noun, such as `by wins-b from wins-a`.
    pub subject: String,
    /// The reason for the failure, as a clause.
    pub reason: String,
    /// The start of the operation, and the time of its failure.
    pub period: (SimTime, SimTime),
    /// The hosts that the operation depends on.
    pub hosts: Vec<HostId>,
}

/// The metrics and chart data collected in a run.
#[derive(Default, Debug)]
pub struct Readings {
    /// The metrics, grouped by display section.
    pub metrics: SortedMap<Heading, Vec<Metric>>,
    /// The zero of each metric that has been [examined](Readings::examined), by name.
    pub zeros: SortedMap<String, Metric>,
    /// The metrics with which a report could open. See [`super::Account::headlines`].
    pub headlines: Vec<super::Headline>,
    /// See [`super::Measurements::recoveries`].
    pub recoveries: Vec<super::Recovery>,
    /// See [`super::Measurements::disputes`].
    pub disputes: Vec<super::Dispute>,
    /// See [`super::Measurements::unfulfilled`].
    pub unfulfilled: SortedMap<String, String>,
    /// See [`super::ChartData::list_updates`].
    pub list_updates: Vec<super::ListUpdate>,
    /// See [`super::Doubts::metric_caveats`].
    pub metric_caveats: SortedMap<String, String>,
    /// The assumptions that the run has consulted.
    pub assumptions: Vec<crate::source::assumption::Assumption>,
    /// Display labels for metrics. See [`super::RunResult::labels`].
    pub labels: SortedMap<String, String>,
    /// The time series for the charts.
    pub series: Vec<Series>,
    /// The distributions for the charts.
    pub histograms: Vec<Histogram>,
    /// See [`super::Measurements::harm`].
    pub harm: Vec<HarmLog>,
    /// See [`super::Measurements::services`].
    pub services: Vec<super::ClusteredService>,
    /// See [`super::Measurements::clients`].
    pub clients: Vec<super::ClientKind>,
    /// The failovers, from which the failover time is computed.
    pub failovers: Vec<Failover>,
    /// See [`super::Measurements::longest_failover`].
    pub longest_failover: Option<Period>,
    /// Whether there are several name servers, and their clients registered names and always got an answer.
    pub name_servers_answered: bool,
    /// The lanes of roles that move between hosts.
    pub lanes: Vec<super::TimeLane>,
    /// The lanes of resources that the scenario declares, such as cluster groups. Unlike
    /// [`Readings::lanes`], all of them are shown.
    pub resource_lanes: Vec<super::TimeLane>,
    /// The data of the overview chart. Empty unless the run draws lanes.
    pub activity: super::Activity,
    /// The operations that failed, in the order of their failures.
    pub failed_attempts: Vec<FailedAttempt>,
    /// Warnings about the run that no metric conveys by itself.
    pub warnings: Vec<String>,
    /// The analysis of how a change in the scenario affected lookups, or `None` if the scenario
    /// requests no such analysis.
    pub impact: Option<super::impact::Impact>,
}

impl Readings {
    /// Returns the list of metrics under `heading`, creating it if necessary.
    pub fn under(&mut self, heading: Heading) -> &mut Vec<Metric> {
        self.metrics.entry(heading).or_default()
    }

    /// Records that the run would have seen an incident of `metric`, because the service or client that
    /// `parts` name was working. If the run has no value of the metric, it then counts as zero.
    ///
    /// # Panics
    ///
    /// Panics unless the metric is declared with `incident`.
    pub fn examined(&mut self, metric: &MetricDefinition, parts: &[&str]) {
        let zero = metric.zero(parts);
        self.zeros.insert(zero.name.clone(), zero);
    }

    /// Records the periods in which a service was in the state `title`, such as `No master browser`, in a
    /// run that ended at `end`. They become incidents of the run's [account](super::Account).
    pub fn interrupted(&mut self, title: String, periods: Vec<Period>, end: SimTime) {
        self.harm.push(HarmLog::of_periods(HarmKind::Interruption, title, periods, end));
    }

    /// Adds a step series to `chart`. Each value holds until the next point.
    pub fn steps(&mut self, chart: &str, line: &str, unit: &str, points: Vec<(f64, f64)>) {
        let (chart, line, unit) = (chart.into(), line.into(), unit.into());
        self.series.push(Series { chart, line, unit, steps: true, points });
    }
}
