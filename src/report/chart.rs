//! Which charts a run gets, and what each of them shows.
//!
//! Series and distributions that name the same chart and unit share one. A fault that takes only a sliver of
//! a long run gets the charts that tell its story a second time, drawn close to it. How a chart looks is
//! decided in `draw`.

use super::canvas::{png, svg};
use super::format::{capital, title_of, words};
use super::{draw, strips};
use std::collections::BTreeSet;
use winstorm_scenario::metrics::catalogue::{FIRST_CHARTS, YES_OR_NO};
use winstorm_scenario::metrics::sampled::{close_up, telling};
use winstorm_scenario::metrics::{By, Catalogue, FaultSpan, RunResult};

/// Width and height of a chart in pixels; one of few strips is less high.
pub(super) const SIZE: (u32, u32) = (1200, 600);
/// No more charts than this are drawn: a scenario with a series a host must not fill the disk.
const CHARTS_MAX: usize = 24;
/// A longer name is cut: file systems take 255 bytes, with the ending.
const NAME_MAX: usize = 80;

/// A chart, ready to be drawn; the same chart gives the same bytes.
#[derive(Clone, Debug, Default)]
pub struct Chart {
    /// What it is made of, as series and distributions call it.
    key: String,
    name: String,
    pub(super) title: String,
    pub(super) subtitle: String,
    pub(super) kind: ChartKind,
    pub(super) lines: Vec<ChartLine>,
    /// The same lines with more points around a fault, if there are more.
    pub(super) close: Vec<ChartLine>,
    /// Around which fault, if that is settled; else it is the one that tells most.
    pub(super) told_by: Option<usize>,
    /// Unit of the measured values: of the vertical axis over time, of the horizontal one of a distribution.
    pub(super) unit: String,
    /// What the measured values are, for the axis.
    pub(super) what: String,
    pub(super) faults: Vec<FaultSpan>,
    /// What operators did: when, and in words.
    pub(super) steps: Vec<(f64, String)>,
    /// Of a chart of panels only; it has no lines of its own.
    pub(super) panels: Vec<Panel>,
}

#[derive(Copy, Clone, PartialEq, Debug, Default)]
pub(super) enum ChartKind {
    /// Values over time, between two moments in seconds.
    Time { from: f64, until: f64 },
    /// Which part of the values is at most so large.
    Distribution,
    /// A strip for each line: its values as dots along the horizontal axis.
    #[default]
    Strips,
    /// Several measures beside each other, each with a bar for each line.
    Panels,
}

/// One measure of a chart of panels.
#[derive(Clone, Debug)]
pub(super) struct Panel {
    pub(super) title: String,
    /// What stands under the title.
    pub(super) what: String,
    pub(super) unit: String,
    /// Its settings; the points are the values of the runs by seed, and nothing.
    pub(super) lines: Vec<ChartLine>,
}

/// One line of a chart.
#[derive(Clone, Debug)]
pub(super) struct ChartLine {
    pub(super) name: String,
    /// See [`winstorm_scenario::metrics::Series::steps`].
    pub(super) steps: bool,
    /// Time and value; for a distribution the value and how many are at most so large; for a strip the
    /// values, ascending, and nothing.
    pub(super) points: Vec<(f64, f64)>,
    /// Time, and between which values most lie from then on.
    pub(super) band: Vec<(f64, f64, f64)>,
    /// What stands right of a strip.
    pub(super) note: String,
    /// How many values were measured, of a distribution: its points may stand for many.
    pub(super) count: u64,
}

impl ChartLine {
    pub(super) fn new(name: String, steps: bool, points: Vec<(f64, f64)>) -> ChartLine {
        let count = points.len() as u64;
        ChartLine { name, steps, points, band: Vec::new(), note: String::new(), count }
    }
}

impl Chart {
    /// A chart without lines, of the values of a chart of runs.
    pub(super) fn over_time(
        catalogue: &Catalogue,
        chart: &str,
        line: &str,
        unit: &str,
        until: f64,
    ) -> Chart {
        let kind = ChartKind::Time { from: 0.0, until };
        let (title, what) = describe(catalogue, chart, unit, kind);
        let named = if line.is_empty() { chart.to_string() } else { format!("{chart}-{line}") };
        let title = if line.is_empty() { title } else { format!("{title}: {line}") };
        Chart { key: chart.into(), kind, ..Chart::strips(&named, title, what, unit) }
    }

    /// A chart of strips without any yet. `what` the values are stands at their axis.
    pub(super) fn strips(name: &str, title: String, what: String, unit: &str) -> Chart {
        let (key, name, unit) = (name.into(), file_name(name), unit.into());
        Chart { key, name, title, what, unit, ..Chart::default() }
    }

    /// A chart of panels.
    pub(super) fn panels(name: &str, title: String, panels: Vec<Panel>) -> Chart {
        Chart { kind: ChartKind::Panels, panels, ..Chart::strips(name, title, String::new(), "") }
    }

    /// A name for files: lower-case letters, digits and dashes. No two charts of a folder share one.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether each line has a lane of its own.
    pub(super) fn has_lanes(&self) -> bool {
        self.unit == YES_OR_NO
    }

    pub(super) fn height(&self) -> u32 {
        if self.kind == ChartKind::Strips { strips::height(self) } else { SIZE.1 }
    }

    /// The chart as an SVG document, 1200 wide and 600 high or less.
    pub fn svg(&self) -> String {
        let title = format!("{}: {}", self.title, self.subtitle);
        svg(&draw::shapes(self), (SIZE.0, self.height()), &title)
    }

    /// The chart as a PNG file of the same size.
    pub fn png(&self) -> Vec<u8> {
        png(&draw::shapes(self), (SIZE.0, self.height()))
    }

    /// Both as files of an output folder.
    pub(super) fn files(&self) -> [(String, Vec<u8>); 2] {
        let name = |ending| format!("charts/{}.{ending}", self.name);
        [(name("svg"), self.svg().into_bytes()), (name("png"), self.png())]
    }

    /// The same chart drawn close to the fault that tells most, if it has one and that is worth it.
    fn close_up(&self, end: f64) -> Option<Chart> {
        let fault = self.faults.get(self.told_by.unwrap_or_else(|| telling(&self.faults)))?;
        let (from, until) = close_up(&self.key, fault, end)?;
        let lines = if self.close.is_empty() { &self.lines } else { &self.close };
        Some(Chart {
            name: format!("{}-fault", self.name),
            title: format!("{}, close to: {}", self.title, fault.title()),
            kind: ChartKind::Time { from, until },
            lines: lines.clone(),
            ..self.clone()
        })
    }
}

/// The charts of a run: those that the catalogue puts first, then all others in the order of the run.
pub fn charts(result: &RunResult) -> Vec<Chart> {
    let mut all = Vec::new();
    let until = result.sim_time.as_secs_f64().max(1e-9);
    for s in result.series.iter().filter(|s| s.points.iter().any(|p| p.1.is_finite())) {
        let kind = ChartKind::Time { from: 0.0, until };
        let line = ChartLine::new(s.line.clone(), s.steps, s.points.clone());
        place(&mut all, (&s.chart, &s.unit, kind), result).lines.push(line);
    }
    for h in &result.histograms {
        let mut values: Vec<f64> = h.values.iter().copied().filter(|v| v.is_finite()).collect();
        if values.is_empty() {
            continue;
        }
        values.sort_by(f64::total_cmp);
        let points = values.iter().enumerate().map(|(i, &v)| (v, (i + 1) as f64)).collect();
        let line = ChartLine { count: h.count, ..ChartLine::new(h.line.clone(), true, points) };
        place(&mut all, (&h.chart, &h.unit, ChartKind::Distribution), result).lines.push(line);
    }
    told_apart(finish(all, result.sim_time.as_secs_f64()))
}

/// The chart that takes a line of this chart name, unit and kind, made if there is none yet.
fn place<'a>(
    all: &'a mut Vec<Chart>,
    (chart, unit, kind): (&str, &str, ChartKind),
    result: &RunResult,
) -> &'a mut Chart {
    if let Some(i) = all.iter().position(|c| c.key == chart && c.unit == unit && c.kind == kind) {
        return &mut all[i];
    }
    let mut own = file_name(chart);
    if all.iter().any(|c| c.name == own) {
        own = format!("{own}-in-{}", file_name(unit));
    }
    if all.iter().any(|c| c.name == own) {
        own.push_str("-distribution");
    }
    let (title, what) = describe(&result.catalogue, chart, unit, kind);
    let run = format!("{} · seed {}", title_of(result), result.seed);
    let subtitle = result.overrides.iter().fold(run, |text, set| text + " · " + set);
    let steps = result.notable.iter().filter(|moment| moment.by == By::Step);
    let steps = steps.map(|step| (step.at.as_secs_f64(), step.what.clone())).collect();
    let (faults, empty) = (result.faults.clone(), Chart::strips(chart, title, what, unit));
    all.push(Chart { name: own, subtitle, kind, faults, steps, ..empty });
    all.last_mut().expect("just pushed")
}

/// Title and axis text of a chart; unknown ones are called what they are named.
fn describe(catalogue: &Catalogue, chart: &str, unit: &str, kind: ChartKind) -> (String, String) {
    for &(name, title, what) in catalogue.captions() {
        if let Some(rest) =
            chart.strip_prefix(name).filter(|_| name == chart || name.ends_with('-'))
        {
            return (format!("{title}{}", words(rest)), what.into());
        }
    }
    let words = words(chart);
    (
        capital(&words),
        if unit == "1" || kind == ChartKind::Distribution { words } else { unit.into() },
    )
}

/// Orders the charts, adds those close to a fault, and keeps to the limit.
pub(super) fn finish(mut all: Vec<Chart>, until: f64) -> Vec<Chart> {
    let rank = |c: &Chart| FIRST_CHARTS.iter().take_while(|first| first.0 != c.key).count();
    all.sort_by_key(rank); // stable: others keep their order
    let mut out: Vec<Chart> = Vec::new();
    for chart in all {
        let close = chart.close_up(until).filter(|_| chart.kind != ChartKind::Distribution);
        out.push(chart);
        out.extend(close);
    }
    out.truncate(CHARTS_MAX);
    out
}

/// The charts of one folder with a file name each: a name that another chart has gets a number. Names of
/// charts come from a scenario, are cut, and lose what no file system takes, so any two may become the same.
pub(super) fn told_apart(mut charts: Vec<Chart>) -> Vec<Chart> {
    let mut taken: BTreeSet<String> = charts.iter().map(|chart| chart.name.clone()).collect();
    let mut seen = BTreeSet::new();
    for chart in &mut charts {
        if !seen.insert(chart.name.clone()) {
            let numbered = (2..).map(|n: u32| format!("{}-{n}", chart.name));
            chart.name =
                numbered.into_iter().find(|name| !taken.contains(name)).expect("one is free");
            taken.insert(chart.name.clone());
        }
    }
    charts
}

/// A chart's name as a file name: lower case, dashes for everything but letters and digits.
fn file_name(chart: &str) -> String {
    let lower = chart.to_ascii_lowercase();
    let parts = lower.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    let name = parts.collect::<Vec<_>>().join("-");
    let name: String = name.chars().take(NAME_MAX).collect();
    if name.is_empty() { "chart".to_string() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_is_drawn_close_to_the_first_fault_that_did_anything() {
        let fault = |from: f64, count| FaultSpan {
            name: format!("cut at {from}"),
            from,
            until: from + 20.0,
            packets: Some(winstorm_scenario::metrics::PacketsHit { how: "stopped", count }),
            ..Default::default()
        };
        let close_to = |counts: [u64; 3]| {
            let mut chart =
                Chart::over_time(&Catalogue::default(), "resolution", "", "%", 36_000.0);
            chart.faults =
                (1u32..).zip(counts).map(|(n, c)| fault(f64::from(n) * 3600.0, c)).collect();
            finish(vec![chart], 36_000.0)[1].title.clone()
        };
        assert!(close_to([0, 7, 9]).ends_with("close to: cut at 7200"), "{}", close_to([0, 7, 9]));
        assert!(close_to([0, 0, 0]).ends_with("close to: cut at 3600"));
    }

    #[test]
    fn no_two_charts_share_a_file() {
        let long =
            "the machine room in the cellar of the old building, which is under water twice a year";
        let names =
            [long, &format!("{long}: detect time"), long, "A b", "a-b", "a b 2", "a  b", "", "!"];
        let charts = names.map(|name| Chart::strips(name, String::new(), String::new(), "s"));
        let charts = told_apart(charts.to_vec());
        let files: BTreeSet<String> =
            charts.iter().map(|c| c.name().to_ascii_lowercase()).collect();
        assert_eq!(files.len(), names.len(), "{files:?}");
        assert!(files.iter().all(|name| name.len() < 100), "{files:?}");
        assert_eq!(
            (charts[3].name(), charts[5].name()),
            ("a-b", "a-b-2"),
            "who has a name keeps it"
        );
    }
}
