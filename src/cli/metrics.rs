//! `winstorm measures`: lists every metric, using the definitions of the code that records it.

use super::exit::{Exit, print};
use super::run::SummaryFormat;
use super::sweep::invalid_option;
use clap::Args;
use serde::Serialize;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};
use winstorm_scenario::{Plugins, nearest};

/// Maximum line width in columns.
const WIDTH: usize = 100;
/// Indentation of a metric's description, in columns.
const INDENT: usize = 6;

/// Help text for `--measure` in every command that charts many runs.
pub(super) const METRIC_HELP: &str = "Draw these measures instead of those that matter most: a \
                                      name as `winstorm measures` or a table has it, or its \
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
    if chosen.is_empty() {
        let name = arguments.name.as_deref().unwrap_or_default();
        let known: Vec<String> =
            plugins.catalogue().metrics().map(MetricDefinition::display_pattern).collect();
        let near = nearest(name, known.iter().map(String::as_str));
        let near = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        let help = "`winstorm measures` lists all";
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
    let why = "nothing is measured under that name; `winstorm measures` lists all";
    let unknown = wanted.iter().find(|name| !is_known_metric(plugins, name));
    unknown.map_or(Ok(()), |name| Err(invalid_option("--measure", name, why)))
}

fn is_known_metric(plugins: &Plugins, wanted: &str) -> bool {
    match wanted.strip_suffix('*') {
        Some(start) => plugins.catalogue().metrics().any(|metric| metric.may_begin(start)),
        None => {
            let printed = winstorm_report::printed_name(wanted);
            plugins.catalogue().find(wanted).is_some()
                || plugins.catalogue().find_by_printed_name(printed).next().is_some()
        }
    }
}

/// Returns the metrics that `name` selects. An exact metric name is tried first. If there is none,
/// `name` is treated as a prefix, and if that matches nothing, as a display name from a report.
fn matching_metrics(plugins: &Plugins, name: &str) -> Vec<&'static MetricDefinition> {
    let beginning = name.trim_end_matches('*').trim_end_matches('.');
    let begins = |definition: &&MetricDefinition| {
        let rest = definition.display_pattern().to_lowercase();
        let rest = rest.strip_prefix(&beginning.to_lowercase()).map(str::to_string);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let mut found = plugins.catalogue().find(name).map_or_else(Vec::new, |one| vec![one]);
    if found.is_empty() {
        found = plugins.catalogue().metrics().filter(begins).collect();
    }
    if found.is_empty() {
        found =
            plugins.catalogue().find_by_printed_name(winstorm_report::printed_name(name)).collect();
    }
    found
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
    let described: Vec<MetricJson> = described.collect();
    serde_json::to_string(&described).expect("plain data") + "\n"
}
