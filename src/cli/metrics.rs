//! `winstorm metrics`: lists every metric, using the definitions of the code that records it.

use super::exit::{Exit, print};
use super::run::SummaryFormat;
use clap::Args;
use serde::Serialize;
use winstorm_report::printed_name;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};
use winstorm_scenario::metrics::renamed::current_name;
use winstorm_scenario::{Plugins, nearest};

/// Maximum line width in columns.
const WIDTH: usize = 100;
/// Indentation of a metric's description, in columns.
const INDENT: usize = 4;
const LIST_HINT: &str = "`winstorm metrics` lists all metrics";

/// The `--metric` option of the commands that chart many runs.
#[derive(Args, Debug)]
pub(super) struct MetricSelection {
    /// Chart this metric instead of the default selection. Give a name or title from `winstorm
    /// metrics`, or the start of a name followed by `*`. Can be repeated.
    #[arg(long, value_name = "NAME")]
    metric: Vec<String>,
    /// The spelling of `--metric` before version 0.3.
    #[arg(long, value_name = "NAME", hide = true)]
    measure: Vec<String>,
}

impl MetricSelection {
    /// Returns the current names of the selected metrics. Warns about outdated spellings, and fails
    /// if a name matches no metric.
    pub(super) fn resolve(&self, plugins: &Plugins) -> Result<Vec<String>, Exit> {
        if !self.measure.is_empty() {
            noteln!("warning: `--measure` has been renamed to `--metric`");
        }
        let given = self.metric.iter().chain(&self.measure);
        let names = Vec::from_iter(given.map(|name| update_name(plugins, name)));
        match names.iter().find(|name| !is_known_metric(plugins, name)) {
            Some(name) => Err(usage_error!("--metric {name}: unknown metric; {LIST_HINT}")),
            None => Ok(names),
        }
    }
}

#[derive(Args, Debug)]
pub(super) struct MetricsArguments {
    /// List only the metric with this name or title, or the metrics whose names start with this
    /// prefix, such as `lookup.time` or `fault`.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// A metric definition in the JSON output.
#[derive(Serialize)]
struct MetricJson {
    name: String,
    title: String,
    unit: &'static str,
    better: Better,
    distribution: bool,
    description: &'static str,
}

pub(super) fn main(plugins: &Plugins, arguments: &MetricsArguments) -> Result<Exit, Exit> {
    let chosen: Vec<&MetricDefinition> = match arguments.name.as_deref() {
        None => plugins.catalogue().metrics().collect(),
        Some(name) => matching_metrics(plugins, &update_name(plugins, name)),
    };
    if let Some(name) = arguments.name.as_deref().filter(|_| chosen.is_empty()) {
        let known: Vec<String> =
            plugins.catalogue().metrics().map(MetricDefinition::display_pattern).collect();
        let near = nearest(name, known.iter().map(String::as_str));
        let near = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        return Err(usage_error!("unknown metric `{name}`{near}\n{LIST_HINT}"));
    }
    let text = match arguments.format {
        SummaryFormat::Text => chosen.into_iter().map(describe_metric).collect(),
        SummaryFormat::Json => json(&chosen),
    };
    print(&text).map(|()| Exit::Success)
}

/// Returns the current name of the metric `name`, with a warning if `name` is from version 0.2.
fn update_name(plugins: &Plugins, name: &str) -> String {
    let is_current = plugins.catalogue().find(name).is_some();
    let Some(new) = current_name(name).filter(|_| !is_current) else { return name.into() };
    noteln!("warning: the metric `{name}` has been renamed to `{new}`");
    new
}

fn is_known_metric(plugins: &Plugins, wanted: &str) -> bool {
    let catalogue = plugins.catalogue();
    if let Some(start) = wanted.strip_suffix('*') {
        return catalogue.metrics().any(|metric| metric.may_begin(start));
    }
    catalogue.find(wanted).is_some()
        || catalogue.find_by_printed_name(printed_name(wanted)).next().is_some()
}

/// Returns the metrics that `name` selects. An exact metric name is tried first. If there is none,
/// `name` is treated as a prefix, and if that matches nothing, as a title.
fn matching_metrics(plugins: &Plugins, name: &str) -> Vec<&'static MetricDefinition> {
    let catalogue = plugins.catalogue();
    if let Some(metric) = catalogue.find(name) {
        return vec![metric];
    }
    let prefix = name.trim_end_matches('*').trim_end_matches('.').to_lowercase() + ".";
    let has_prefix =
        |it: &&MetricDefinition| (it.display_pattern().to_lowercase() + ".").starts_with(&prefix);
    let found = Vec::from_iter(catalogue.metrics().filter(has_prefix));
    if found.is_empty() {
        catalogue.find_by_printed_name(printed_name(name)).collect()
    } else {
        found
    }
}

fn describe_metric(metric: &MetricDefinition) -> String {
    let better = match metric.better {
        Better::Less => " · lower is better",
        Better::More => " · higher is better",
        Better::Neither => "",
    };
    let unit = match (metric.unit, metric.each) {
        ("1", _) => "count".to_string(),
        ("s", true) => "seconds (distribution)".to_string(),
        ("s", false) => "seconds".to_string(),
        (unit, _) => unit.to_string(),
    };
    let meaning = winstorm_base::text::hanging(metric.what, INDENT, WIDTH);
    let (title, name, indent) =
        (metric.display_title(), metric.display_pattern(), " ".repeat(INDENT));
    format!("{title}\n{indent}{name} · {unit}{better}\n{indent}{meaning}\n")
}

fn json(chosen: &[&MetricDefinition]) -> String {
    let described = chosen.iter().map(|metric| MetricJson {
        name: metric.display_pattern(),
        title: metric.display_title(),
        unit: metric.unit,
        better: metric.better,
        distribution: metric.each,
        description: metric.what,
    });
    serde_json::to_string(&Vec::from_iter(described)).expect("plain data") + "\n"
}
