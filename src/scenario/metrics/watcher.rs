//! Who measures a run for a protocol: fed by happenings that carry all it needs, and never given the world.

use super::definition::Definition;
use super::{Histogram, Measure, Series};
use std::any::Any;
use std::collections::BTreeMap;
use winstorm_base::SimTime;
use winstorm_sim::Happening;

/// Measures for one protocol.
pub trait Watcher: Any + Send {
    /// Something happened to a host. Returned is what the timeline shall say of it.
    fn happened(&mut self, happening: &Happening<'_>) -> Option<String>;

    /// The run is over: what it measured, and what its charts draw. What still lasts counts up to the end.
    fn end(&mut self, end: SimTime, out: &mut Readings);

    /// What it measured after the fault with this label, which ended then.
    fn after_fault(&self, _label: &str, _healed: SimTime) -> Option<Measure> {
        None
    }
}

/// Where measures stand among the others: what people came for is shown first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Heading {
    /// Whether names were found, and known everywhere.
    Names,
    /// What each fault did.
    Faults,
    /// What moved from host to host.
    Failover,
    /// What clients did.
    Clients,
    /// What servers did, all together.
    Servers,
    /// What was logged.
    Events,
    /// What each server did.
    EachServer,
    /// Packets and addresses.
    Network,
}

/// Where measures stand when settings are compared; lower numbers come earlier.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Rank {
    /// What settings are chosen by.
    First(u8),
    /// Whatever has no other rank.
    Middle,
    /// Of use to who looks into a machine, not to who compares settings.
    Detail(u8),
}

/// Name, title and axis text of a chart. A name that ends in `-` is a beginning: the rest ends the title.
pub type Caption = (&'static str, &'static str, &'static str);

/// What was measured in a run.
#[derive(Default, Debug)]
pub struct Readings {
    /// The measures.
    pub measures: BTreeMap<Heading, Vec<Measure>>,
    /// See [`super::RunResult::labels`].
    pub labels: BTreeMap<String, String>,
    /// What charts draw over time.
    pub series: Vec<Series>,
    /// What they draw as distributions.
    pub histograms: Vec<Histogram>,
    /// What a reader must be told, since no figure says it by itself.
    pub remarks: Vec<String>,
    /// What has come of a change.
    pub impact: Option<super::impact::Impact>,
}

impl Readings {
    /// The measures under a heading.
    pub fn under(&mut self, heading: Heading) -> &mut Vec<Measure> {
        self.measures.entry(heading).or_default()
    }

    /// A line of a chart, each value of which holds until the next.
    pub fn steps(&mut self, chart: &str, line: &str, unit: &str, points: Vec<(f64, f64)>) {
        let (chart, line, unit) = (chart.into(), line.into(), unit.into());
        self.series.push(Series { chart, line, unit, steps: true, points });
    }
}

/// Measures that are plain counts, from 0.
#[derive(Clone, Default, Debug)]
pub struct Counts(Vec<(&'static Definition, u64)>);

impl Counts {
    /// Of those of a list that `counted` takes.
    pub fn of(list: &[&'static Definition], counted: impl Fn(&Definition) -> bool) -> Counts {
        Counts(list.iter().filter(|one| counted(one)).map(|&one| (one, 0)).collect())
    }

    /// So many more of one of them.
    pub fn add(&mut self, measure: &'static Definition, more: u64) {
        let found = self.0.iter_mut().find(|(own, _)| std::ptr::eq(*own, measure));
        found.expect("what is counted is among the counts").1 += more;
    }

    /// How many of one of them there are.
    pub fn get(&self, measure: &'static Definition) -> u64 {
        self.0.iter().filter(|(own, _)| std::ptr::eq(*own, measure)).map(|it| it.1).sum()
    }

    /// The measures; `parts` as in [`Definition::count`].
    pub fn measures(&self, parts: &[&str]) -> impl Iterator<Item = Measure> {
        self.0.iter().map(move |(measure, n)| measure.count(parts, *n as f64))
    }
}
