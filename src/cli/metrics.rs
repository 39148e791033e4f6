//! `winstorm metrics`: lists every metric, using the definitions of the code that records it.

use super::exit::{Exit, print};
use super::run::SummaryFormat;
use clap::Args;
use serde::Serialize;
use winstorm_report::printed_name;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};
use winstorm_scenario::{Plugins, nearest};

/// Maximum line width in columns.
const WIDTH: usize = 100;
/// Indentation of a metric's description, in columns.
const INDENT: usize = 6;

/// Help text for `--measure` in every command that charts many runs.
pub(super) const METRIC_HELP: &str = "Draw these measures instead of those that matter most: a \
                                      name as `winstorm metrics` or a table has it, or its \
                                      beginning and `*`";

#[derive(Args, Debug)]
pub(super) struct MetricsArguments {
    /// Only this one, as reports print it, too, or those that begin so: `lookup.time`, `fault`.
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// What to print.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// A metric definition in the JSON output.
#[derive(Serialize)]
struct MetricJson {
    name: String,
    unit: &'static str,
    better: Better,
    distribution: bool,
    meaning: &'static str,
}

pub(super) fn main(plugins: &Plugins, arguments: &MetricsArguments) -> Result<Exit, Exit> {
    let chosen: Vec<&MetricDefinition> = match arguments.name.as_deref() {
        None => plugins.catalogue().metrics().collect(),
        Some(name) => matching_metrics(plugins, name),
    };
    if let Some(name) = arguments.name.as_deref().filter(|_| chosen.is_empty()) {
        let known: Vec<String> =
            plugins.catalogue().metrics().map(MetricDefinition::display_pattern).collect();
        let near = nearest(name, known.iter().map(String::as_str));
        let near = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        let help = "`winstorm metrics` lists all";
        return Err(usage_error!("nothing is measured as `{name}`{near}\n{help}"));
    }
    let text = match arguments.format {
        SummaryFormat::Text => chosen.into_iter().map(describe_metric).collect(),
        SummaryFormat::Json => json(&chosen),
    };
    print(&text).map(|()| Exit::Success)
}

/// Fails if any name in `wanted` matches no metric that a run can record.
pub(super) fn ensure_known_metrics(plugins: &Plugins, wanted: &[String]) -> Result<(), Exit> {
    let why = "nothing is measured under that name; `winstorm metrics` lists all";
    let unknown = wanted.iter().find(|name| !is_known_metric(plugins, name));
    unknown.map_or(Ok(()), |name| Err(usage_error!("--measure {name}: {why}")))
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
/// `name` is treated as a prefix, and if that matches nothing, as a display name from a report.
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
        Better::Less => " · less is better",
        Better::More => " · more is better",
        Better::Neither => "",
    };
    let unit = match (metric.unit, metric.each) {
        ("1", _) => "a count".to_string(),
        ("s", true) => "seconds, each time".to_string(),
        ("s", false) => "seconds".to_string(),
        (unit, _) => unit.to_string(),
    };
    let meaning = winstorm_base::text::hanging(metric.what, INDENT, WIDTH);
    format!("{}  {unit}{better}\n{:INDENT$}{meaning}\n", metric.display_pattern(), "")
}

fn json(chosen: &[&MetricDefinition]) -> String {
    let described = chosen.iter().map(|metric| MetricJson {
        name: metric.display_pattern(),
        unit: metric.unit,
        better: metric.better,
        distribution: metric.each,
        meaning: metric.what,
    });
    serde_json::to_string(&Vec::from_iter(described)).expect("plain data") + "\n"
}
