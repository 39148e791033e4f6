//! `winstorm why`: explains what led to a failure, or to the value of a metric.

use super::failure_selection::{CODES, FailedRun, FailureSelection, run_to_end};
use super::{diff, onset};
use crate::cli::reference::metrics::recorded_metric;
use crate::cli::shared::exit::{Exit, print_json, print_styled, report_invalid_input, style};
use crate::cli::shared::memory::available;
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::signals::Signals;
use crate::cli::shared::trials::with_runner;
use clap::Args;
use std::sync::Arc;
use winstorm_base::figures::metric_value;
use winstorm_explore::{Diagnosis, weigh_assumptions};
use winstorm_language::document::quoted;
use winstorm_report::{why_json, why_metric_text, why_text};
use winstorm_scenario::Plugins;
use winstorm_scenario::metrics::Metric;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};

/// The share of a metric's harm that `--metric` allows when it turns the metric into an expectation.
/// A lower share would let an earlier and smaller incident fail first.
const ALLOWED_SHARE: f64 = 0.9;

#[derive(Args, Debug)]
#[command(after_help = CODES)]
pub(crate) struct WhyArguments {
    #[command(flatten)]
    chosen: FailureSelection,
    /// Explain the worst value of this metric, such as `failover.time`. No expectation needs to fail.
    #[arg(long, value_name = "NAME", group = "question", conflicts_with = "failure")]
    metric: Option<String>,
    /// Show where the failing run diverges from the closest passing run.
    #[arg(long, group = "question")]
    diff: bool,
    /// Find when the failure became inevitable.
    #[arg(long, group = "question", conflicts_with = "verbose")]
    onset: bool,
    /// Show every event, including packets, that involves the hosts and objects of the failure. With
    /// --diff, show all differences up to the failure.
    #[arg(long, short)]
    verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
    #[command(flatten)]
    diff_options: diff::DiffArguments,
    #[command(flatten)]
    onset_options: onset::OnsetArguments,
}

/// A limit that the value of a metric just misses.
struct MissedLimit {
    /// The keys of the `metric` condition, in TOML.
    keys: String,
    /// Words such as `at most 4 s`.
    description: String,
}

pub(crate) fn main(plugins: &Plugins, arguments: &WhyArguments) -> Result<Exit, Exit> {
    let WhyArguments { format, verbose, .. } = *arguments;
    if let Some(name) = &arguments.metric {
        return explain_metric(plugins, arguments, name);
    }
    let failed = arguments.chosen.find(plugins)?;
    if arguments.diff {
        return diff::main(&failed, &arguments.diff_options, format, verbose);
    }
    if arguments.onset {
        return onset::main(&failed, &arguments.onset_options, format);
    }
    let why = failed.diagnose(|diagnosis| diagnosis.why())?;
    match format {
        SummaryFormat::Text => print_styled(&why_text(&failed.result, &why, verbose, style()))?,
        SummaryFormat::Json => print_json(&why_json(&failed.result, &why, verbose))?,
    }
    Ok(Exit::Success)
}

/// Explains a metric by diagnosing an expectation that its value just misses.
fn explain_metric(plugins: &Plugins, arguments: &WhyArguments, name: &str) -> Result<Exit, Exit> {
    let chosen = arguments.chosen.run.resolve(plugins)?;
    let signals = Signals::listen();
    let plan = chosen.load(plugins)?;
    chosen.note_unused_options();
    let mut result = run_to_end(&chosen, &plan, &signals, None)?;
    chosen.check_digest(&plan, Some(&result))?;
    with_runner(&signals, &plan, arguments.chosen.jobs, |runner| {
        weigh_assumptions(&plan, &mut result, runner)
    })?;
    let metric = recorded_metric(plugins, &result, name)?;
    let definition = result.catalogue.find(&metric.name).expect("a recorded metric is defined");
    let mut explanation = None;
    if let Some(MissedLimit { keys, description }) = missed_limit(metric, definition) {
        let title = format!("the figure is {description}");
        let expectation = format!(
            "expect=[{{ always = {}, metric = {{ name = {}, {keys} }} }}]",
            quoted(&title),
            quoted(&metric.name)
        );
        let plan = Arc::new(plan.with_overrides(&[expectation]).map_err(report_invalid_input)?);
        let mut snapshots = Diagnosis::snapshots_for(&plan, result.seed, available()?);
        let result = run_to_end(&chosen, &plan, &signals, Some(&mut snapshots))?;
        let failed = FailedRun {
            failure: result.expectations[0].clone(),
            plan,
            result,
            signals,
            snapshots,
            jobs: arguments.chosen.jobs,
        };
        let mut why = failed.diagnose(|diagnosis| diagnosis.why())?;
        if !why.findings.fix.is_empty() {
            let fixed =
                failed.plan.with_overrides(&why.findings.fix).map_err(report_invalid_input)?;
            let after = run_to_end(&chosen, &Arc::new(fixed), &failed.signals, None)?;
            why.findings.fix_effect = match after.metric(&metric.name) {
                Some(new) => format!(
                    "the figure goes from {} to {}",
                    worst(metric, definition),
                    worst(new, definition)
                ),
                None => "the figure no longer arises".into(),
            };
        }
        explanation = Some(why);
    }
    let why = explanation.as_ref();
    let verbose = arguments.verbose;
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&why_metric_text(&result, metric, why, verbose, style()))?
        }
        SummaryFormat::Json => {
            let mut json = why.map(|why| why_json(&result, why, verbose)).unwrap_or_default();
            json["metrics"] = serde_json::json!({ &metric.name: metric });
            json["caveats"] = serde_json::json!(result.caveats);
            print_json(&json)?;
        }
    }
    Ok(Exit::Success)
}

/// Formats the worst value of `metric`.
fn worst(metric: &Metric, definition: &MetricDefinition) -> String {
    metric_value(
        if definition.better == Better::More { metric.min } else { metric.max },
        &metric.unit,
    )
}

/// Returns a limit that `metric` misses, or `None` if its value is the best possible.
fn missed_limit(metric: &Metric, definition: &MetricDefinition) -> Option<MissedLimit> {
    let at_least = if definition.each { "figure = 'min', at_least" } else { "at_least" };
    let (key, words, limit) = match (definition.better, metric.unit.as_str()) {
        (Better::More, "%") if metric.min >= 100.0 => return None,
        (Better::More, "%") => (at_least, "at least", 100.0 - (100.0 - metric.min) * ALLOWED_SHARE),
        (Better::More, _) => (at_least, "at least", metric.min + 1.0),
        _ if metric.max == 0.0 => return None,
        (_, "s" | "%") => ("at_most", "at most", metric.max * ALLOWED_SHARE),
        _ => ("at_most", "at most", (metric.max * ALLOWED_SHARE).floor()),
    };
    let value = match metric.unit.as_str() {
        "s" => format!("'{:.0}ns'", limit * 1e9),
        "%" => format!("'{limit:.4}%'"),
        _ => format!("{limit:.0}"),
    };
    Some(MissedLimit {
        keys: format!("{key} = {value}"),
        description: format!("{words} {}", metric_value(limit, &metric.unit)),
    })
}
