//! The catalogue of all metrics, combined from the simulator itself and the plugins.

use super::definition::{MetricDefinition, Prominence};
use super::violation::Invariant;
use super::{Caption, Heading, Rank, ValueAxis};
use std::sync::{Arc, LazyLock};
use winstorm_base::sort_by_key;
use winstorm_sim::{LOST_DELAYED_WRITE, LogEntry};

/// The metrics, chart captions and event log entries that a program knows. Cloning is cheap.
///
/// The default catalogue holds only those of the simulator itself.
#[derive(Clone, PartialEq)]
pub struct Catalogue {
    metrics: Arc<[&'static MetricDefinition]>,
    ranks: Arc<[(&'static str, Rank)]>,
    captions: Arc<[Caption]>,
    events: Arc<[LogEntry]>,
    invariants: Arc<[InvariantGroup]>,
}

/// Invariants that are checked in every run and reported together in sweeps.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct InvariantGroup {
    /// The name of the group in sweep reports.
    pub title: &'static str,
    /// The invariants.
    pub invariants: &'static [Invariant],
    /// The metric that counts their violations.
    pub violations: &'static MetricDefinition,
}

impl InvariantGroup {
    /// Returns `true` if the group has the invariant called `name`.
    pub fn contains(&self, name: &str) -> bool {
        self.invariants.iter().any(|known| known.name == name)
    }
}

impl Catalogue {
    /// Creates a catalogue of the simulator's own entries followed by the given ones.
    pub(crate) fn new(
        metrics: impl IntoIterator<Item = &'static (Heading, &'static [&'static MetricDefinition])>,
        ranks: impl IntoIterator<Item = &'static (&'static str, Rank)>,
        captions: impl IntoIterator<Item = &'static Caption>,
        events: impl IntoIterator<Item = LogEntry>,
        invariants: impl IntoIterator<Item = InvariantGroup>,
    ) -> Catalogue {
        let mut lists = Vec::from_iter(LISTS.iter().chain(metrics));
        sort_by_key(&mut lists, |(heading, _)| *heading);
        let others = &[Caption {
            id: "resolve-time",
            title: "Lookup time",
            axis: ValueAxis::Quantity("time from query to answer"),
        }];
        Catalogue {
            metrics: lists.into_iter().flat_map(|(_, list)| list.iter().copied()).collect(),
            ranks: RANKS.iter().chain(ranks).copied().collect(),
            captions: FIRST_CHARTS
                .iter()
                .chain(&STORM_CHARTS)
                .chain([&DIFFERING_RECORDS])
                .chain(others)
                .chain(captions)
                .copied()
                .collect(),
            events: sorted_events(events).into(),
            invariants: invariants.into_iter().collect(),
        }
    }

    /// Iterates over all metric definitions in the order in which they are shown.
    pub fn metrics(&self) -> impl Iterator<Item = &'static MetricDefinition> {
        self.metrics.iter().copied()
    }

    /// Returns the importance of the metric `name`, which determines its position in a report that
    /// compares settings.
    pub fn rank(&self, name: &str) -> Rank {
        let found = self.ranks.iter().find(|(start, _)| name.starts_with(start));
        found.map_or(Rank::Middle, |(_, rank)| *rank)
    }

    /// Returns the invariants that are checked without being requested by the scenario.
    pub fn invariants(&self) -> &[InvariantGroup] {
        &self.invariants
    }

    /// Returns the captions of all known charts.
    pub fn captions(&self) -> &[Caption] {
        &self.captions
    }

    /// Returns the caption of the chart with the ID `chart`, if it has one.
    pub fn caption(&self, chart: &str) -> Option<&Caption> {
        self.captions.iter().find(|caption| {
            // An ID that ends in a dash stands for all charts whose IDs start with it.
            chart == caption.id || (caption.id.ends_with('-') && chart.starts_with(caption.id))
        })
    }

    /// Returns every entry that can be written to an event log, sorted by event ID.
    pub fn events(&self) -> &[LogEntry] {
        &self.events
    }

    /// Returns the definition of the metric `name`, or `None` if there is none. If several patterns
    /// match, the most specific one wins.
    pub fn find(&self, name: &str) -> Option<&'static MetricDefinition> {
        let fits = self.metrics().filter(|definition| definition.parts(name).is_some());
        let specificity = |definition: &MetricDefinition| {
            let words = || definition.name.split('.');
            let literal = words().filter(|word| name.split('.').any(|own| own == *word));
            (literal.count(), words().count())
        };
        // Unlike `max_by_key`, this computes no key if there is only one match.
        fits.reduce(|best, next| if specificity(next) >= specificity(best) { next } else { best })
    }

    /// Returns the definitions of the metrics that a report might show under the title `text`.
    pub fn find_by_printed_name(
        &self,
        text: &str,
    ) -> impl Iterator<Item = &'static MetricDefinition> {
        self.metrics().filter(move |definition| definition.matches_title(text))
    }

    /// Returns when the short summary shows the metric `name`.
    pub fn prominence(&self, name: &str) -> Prominence {
        self.find(name).map_or(Prominence::Verbose, |definition| definition.prominence)
    }
}

impl Default for Catalogue {
    fn default() -> Catalogue {
        // Every result starts with this catalogue, which takes long to assemble.
        static OWN: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::new([], [], [], [], []));
        OWN.clone()
    }
}

impl std::fmt::Debug for Catalogue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "catalogue of {} metrics", self.metrics.len())
    }
}

/// Returns the given event log entries and those of the simulator itself, sorted by event ID.
pub(crate) fn sorted_events(entries: impl IntoIterator<Item = LogEntry>) -> Vec<LogEntry> {
    let mut all = Vec::from_iter(entries.into_iter().chain([LOST_DELAYED_WRITE]));
    sort_by_key(&mut all, |entry| entry.id);
    all
}

/// The protocol-independent metrics, by heading.
static LISTS: [(Heading, &[&MetricDefinition]); 5] = [
    (Heading::NAMES, super::impact::METRICS),
    (Heading::NAMES, super::lookups::METRICS),
    (Heading::NAMES, super::losses::METRICS),
    (Heading::FAULTS, super::faults::METRICS),
    (Heading::NETWORK, super::network::METRICS),
];

/// The ranks that determine the order of the protocol-independent metrics. Each entry holds a
/// metric name prefix and the rank of the metrics with that prefix.
static RANKS: [(&str, Rank); 11] = [
    ("failover.", Rank::First(15)),
    ("impact.", Rank::First(5)),
    ("loss.", Rank::First(10)),
    ("fault.", Rank::First(20)),
    ("lookup.", Rank::First(40)),
    ("name.", Rank::First(50)),
    ("swarm.", Rank::Detail(15)),
    ("events.", Rank::Detail(20)),
    ("net.busiest_link", Rank::Middle),
    ("net.", Rank::Detail(40)),
    ("link.", Rank::Detail(50)),
];

/// The captions of the charts that are shown first, in display order.
pub static FIRST_CHARTS: [Caption; 3] = [
    Caption {
        id: "resolution",
        title: "Lookups answered correctly",
        axis: ValueAxis::Quantity("share of lookups"),
    },
    Caption {
        id: "names-known",
        title: "Name records on each server",
        axis: ValueAxis::Quantity("records in the database"),
    },
    REPLICATION_LAG,
];

/// The histograms of the replication lag, which lead if the lag does.
pub const REPLICATION_LAG: Caption = Caption {
    id: "replication-lag",
    title: "Replication lag",
    axis: ValueAxis::Quantity("time from a change until it is replicated"),
};

/// The chart of convergence. A stopped server counts with the records that it last had.
pub static DIFFERING_RECORDS: Caption = Caption {
    id: "differing-records",
    title: "Records on which the servers disagree",
    axis: ValueAxis::Quantity("records"),
};
/// The chart of the running hosts that have become findable since their start.
pub const HOSTS_FOUND: Caption = Caption {
    id: "hosts-found",
    title: "Hosts that can be found after their start",
    axis: ValueAxis::Quantity("hosts"),
};
/// The chart of the requests that wait in each server.
pub const QUEUE: Caption =
    Caption { id: "queue", title: "Queue length", axis: ValueAxis::Quantity("requests waiting") };
/// The chart of the requests that overloaded servers have not processed in the normal way.
pub const DROPPED_REQUESTS: Caption = Caption {
    id: "dropped-requests",
    title: "Requests dropped or answered early so far",
    axis: ValueAxis::Quantity("requests"),
};
/// The charts that show a storm, in display order.
pub static STORM_CHARTS: [Caption; 3] = [HOSTS_FOUND, QUEUE, DROPPED_REQUESTS];

/// Formats an event ID together with its message from `among`, if any, as in
/// `event 4224 (the database failed)`.
pub fn describe_event(id: u32, among: &[LogEntry]) -> String {
    let all = among.iter().filter(|entry| u32::from(entry.id) == id);
    match all.map(|entry| entry.message).collect::<Vec<_>>().join(", or ") {
        words if words.is_empty() => format!("event {id}"),
        words => format!("event {id} ({words})"),
    }
}

/// The unit of a boolean series, whose values are 1 or 0. Charts give each such series its own
/// lane, with a bar while it is true.
pub const YES_OR_NO: &str = "yes or no";

/// The holder in the name of a series that is true while no host has the role.
const NO_HOLDER: &str = "(none)";

/// Returns the name of the boolean series that is true while the host `holder` has a role for
/// `subject`, such as the ownership of a group. Without a holder, the series is true while no host
/// has the role, and its bars are drawn in gray.
///
/// Saved sweeps and `series.csv` know a series by its name alone, so the name is an identifier with a
/// fixed form: `SUBJECT: HOST` or `SUBJECT: (none)`. [`vacant_subject`] reads it.
pub fn role_series_name(subject: &str, holder: Option<&str>) -> String {
    format!("{subject}: {}", holder.unwrap_or(NO_HOLDER))
}

/// Returns the subject if `name` is a [`role_series_name`] without a holder.
pub fn vacant_subject(name: &str) -> Option<&str> {
    name.strip_suffix(NO_HOLDER)?.strip_suffix(": ")
}

/// Returns `true` if values in `unit` can be summed and averaged, so that the median of several
/// runs is meaningful.
pub fn is_quantity(unit: &str) -> bool {
    unit != YES_OR_NO
}
