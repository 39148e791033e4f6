//! `winstorm why`: explains what led to a failure, or to the value of a metric.

use super::failure_selection::{CODES, FailureSelection, run_to_end};
use super::{diff, onset};
use crate::cli::reference::metrics::recorded_metric;
use crate::cli::shared::exit::{Exit, print_json, print_styled, refuse_option, style};
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::signals::Signals;
use crate::cli::shared::trials::with_runner;
use clap::Args;
use winstorm_explore::{MetricDiagnosis, assign_blame, weigh_assumptions};
use winstorm_report::{why_json, why_metric_text, why_text};
use winstorm_scenario::Plugins;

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

/// Explains the worst value of the metric `name`.
fn explain_metric(plugins: &Plugins, arguments: &WhyArguments, name: &str) -> Result<Exit, Exit> {
    let chosen = arguments.chosen.run.resolve(plugins)?;
    let signals = Signals::listen();
    let plan = chosen.load(plugins)?;
    chosen.note_unused_options();
    let mut result = run_to_end(&chosen, &plan, &signals, None)?;
    chosen.check_digest(&plan, Some(&result))?;
    with_runner(&signals, &plan, arguments.chosen.jobs, |runner| {
        // The blame decides which figures are headlines, and so what a short name selects.
        assign_blame(&plan, &mut result, runner, None)?;
        weigh_assumptions(&plan, &mut result, runner)
    })?;
    let metric = recorded_metric(plugins, &result, name)?;
    let diagnosis = MetricDiagnosis::new(&plan, &result, metric)
        .map_err(|errors| refuse_option("--metric", &errors))?;
    let explain = |diagnosis: MetricDiagnosis<'_>| {
        with_runner(&signals, &plan, arguments.chosen.jobs, |runner| diagnosis.why(runner))
    };
    let explanation = diagnosis.map(explain).transpose()?.flatten();
    let why = explanation.as_ref();
    let verbose = arguments.verbose;
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&why_metric_text(&result, metric, why, verbose, style()))?
        }
        SummaryFormat::Json => {
            let mut json = why.map(|why| why_json(&result, why, verbose)).unwrap_or_default();
            json["metrics"] = serde_json::json!({ &metric.name: metric });
            json["caveats"] = serde_json::json!(result.doubts.caveats);
            print_json(&json)?;
        }
    }
    Ok(Exit::Success)
}
