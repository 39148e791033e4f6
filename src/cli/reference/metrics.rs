//! Finds the metrics that options name, and describes metrics for `winstorm help`.

use super::help::has_words;
use crate::cli::shared::exit::{Exit, print, print_json_text};
use crate::cli::shared::output::SummaryFormat;
use clap::Args;
use serde::Serialize;
use winstorm_base::figures::abbreviate_list;
use winstorm_results::statistics::printed_name;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};
use winstorm_scenario::metrics::{Metric, RunResult};
use winstorm_scenario::{Plugins, nearest};

/// Maximum line width in columns.
pub(crate) const WIDTH: usize = 100;
/// Indentation of a metric's description, in columns.
pub(crate) const INDENT: usize = 4;
const LIST_HINT: &str = "`winstorm help metrics` lists all metrics";

/// The `--metric` option of the commands that chart many runs.
#[derive(Args, Debug)]
pub(crate) struct MetricSelection {
    /// Report and chart only this metric. Give a name or title from `winstorm help metrics`, or the start of
    /// a name followed by `*`. Can be repeated.
    #[arg(long, value_name = "NAME")]
    metric: Vec<String>,
}

impl MetricSelection {
    /// Returns the names of the selected metrics.
    pub(crate) fn resolve(&self, plugins: &Plugins) -> Result<Vec<String>, Exit> {
        let mut names = Vec::new();
        for name in &self.metric {
            names.extend(known_names(plugins, "--metric", name)?);
        }
        Ok(names)
    }
}

/// Returns the names of the metrics that `option` selects. A word is enough if it fits only one metric.
/// The word for a kind of incident, such as `downtime`, selects all metrics whose names end in it.
pub(crate) fn known_names(
    plugins: &Plugins,
    option: &str,
    name: &str,
) -> Result<Vec<String>, Exit> {
    let name = expand_storm(name);
    if is_known_metric(plugins, name) {
        return Ok(vec![name.into()]);
    }
    let matching = matching_metrics(plugins, name);
    if let [only] = matching[..] {
        return Ok(vec![only.display_pattern()]);
    }
    let ending = format!(".{}", name.to_lowercase());
    let alike = Vec::from_iter(matching.iter().filter(|metric| metric.name.ends_with(&ending)));
    if !alike.is_empty() && alike.iter().all(|metric| metric.of_incidents) {
        return Ok(alike.iter().map(|metric| metric.display_pattern()).collect());
    }
    let similar = abbreviate_list(matching.iter().map(|metric| metric.display_pattern()));
    let hint = if !similar.is_empty() {
        format!("similar ones are {similar}")
    } else if let Some(near) = nearest_metric(plugins, name) {
        format!("did you mean `{near}`? {LIST_HINT}")
    } else {
        LIST_HINT.into()
    };
    Err(usage_error!("{option} {name}: unknown metric; {hint}"))
}

/// Returns the metric of `result` that `--metric` names. A title or a part of a name is enough if it fits
/// only one metric, or only one headline figure.
pub(crate) fn recorded_metric<'a>(
    plugins: &Plugins,
    result: &'a RunResult,
    name: &str,
) -> Result<&'a Metric, Exit> {
    // A run can print a metric under a title of its own.
    let titled = result.labels.iter().find(|(_, title)| title.eq_ignore_ascii_case(name));
    let name = expand_storm(titled.map_or(name, |(metric, _)| metric));
    let is_headline = |metric: &&Metric| {
        result.account.headlines.iter().any(|headline| headline.metric == metric.name)
    };
    let mut fitting = Vec::from_iter(result.metrics.iter().filter(|metric| metric.n > 0));
    if plugins.catalogue().find(name).is_some() {
        fitting.retain(|metric| metric.name == name);
    } else {
        let definitions = matching_metrics(plugins, name);
        fitting.retain(|metric| {
            result.catalogue.find(&metric.name).is_some_and(|own| definitions.contains(&own))
        });
    }
    if fitting.iter().any(is_headline) {
        fitting.retain(is_headline);
    }
    match fitting[..] {
        [metric] => Ok(metric),
        [] => {
            known_names(plugins, "--metric", name)?;
            Err(usage_error!(
                "--metric {name}: this run did not measure it; `run --format json` lists what it measured"
            ))
        }
        _ => Err(usage_error!(
            "--metric {name}: choose one of {}",
            abbreviate_list(fitting.iter().map(|metric| &metric.name))
        )),
    }
}

/// A metric definition in the JSON output.
#[derive(Serialize)]
pub(crate) struct MetricJson {
    name: String,
    title: String,
    unit: &'static str,
    better: Better,
    distribution: bool,
    description: &'static str,
}

/// Prints the metrics that `name` selects, or all of them.
pub(crate) fn list(
    plugins: &Plugins,
    name: Option<&str>,
    format: SummaryFormat,
) -> Result<Exit, Exit> {
    let chosen: Vec<&MetricDefinition> = match name {
        None => plugins.catalogue().metrics().collect(),
        Some(name) => matching_metrics(plugins, expand_storm(name)),
    };
    if let Some(name) = name
        && chosen.is_empty()
    {
        let near = nearest_metric(plugins, name);
        let near = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        return Err(usage_error!("unknown metric `{name}`{near}\n{LIST_HINT}"));
    }
    match format {
        SummaryFormat::Text => print(&String::from_iter(chosen.into_iter().map(describe_metric)))?,
        SummaryFormat::Json => {
            print_json_text(&(serde_json::to_string(&json(&chosen)).expect("plain data") + "\n"))?
        }
    }
    Ok(Exit::Success)
}

/// Returns the name of the metric that `name` stands for if it names the boot storm, or else `name`.
fn expand_storm(name: &str) -> &str {
    // The other main jobs and their headlines share words with the names of their metrics.
    let is_storm =
        ["storm", winstorm_report::STORM_TITLE].iter().any(|word| word.eq_ignore_ascii_case(name));
    if is_storm { "client.time_until_found" } else { name }
}

/// Returns the metric whose name is nearest to the unknown `name`, if any is near.
fn nearest_metric(plugins: &Plugins, name: &str) -> Option<String> {
    let known =
        Vec::from_iter(plugins.catalogue().metrics().map(MetricDefinition::display_pattern));
    nearest(name, known.iter().map(String::as_str)).map(String::from)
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
/// `name` is treated as a prefix, and if that matches nothing, as a title or as words in a name or title.
pub(crate) fn matching_metrics(plugins: &Plugins, name: &str) -> Vec<&'static MetricDefinition> {
    let catalogue = plugins.catalogue();
    if let Some(metric) = catalogue.find(name) {
        return vec![metric];
    }
    let prefix = name.trim_end_matches('*').trim_end_matches('.').to_lowercase() + ".";
    let has_prefix = |metric: &&MetricDefinition| {
        (metric.display_pattern().to_lowercase() + ".").starts_with(&prefix)
    };
    let mut found = Vec::from_iter(catalogue.metrics().filter(has_prefix));
    if found.is_empty() {
        found.extend(catalogue.find_by_printed_name(printed_name(name)));
    }
    if found.is_empty() {
        found.extend(
            catalogue
                .metrics()
                .filter(|metric| has_words(&format!("{} {}", metric.name, metric.title), name)),
        );
    }
    found
}

pub(crate) fn describe_metric(metric: &MetricDefinition) -> String {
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
    let title = metric.display_title();
    let name = metric.display_pattern();
    let indent = " ".repeat(INDENT);
    format!("{title}\n{indent}{name} · {unit}{better}\n{indent}{meaning}\n")
}

pub(crate) fn json(chosen: &[&MetricDefinition]) -> Vec<MetricJson> {
    let described = chosen.iter().map(|metric| MetricJson {
        name: metric.display_pattern(),
        title: metric.display_title(),
        unit: metric.unit,
        better: metric.better,
        distribution: metric.each,
        description: metric.what,
    });
    described.collect()
}
