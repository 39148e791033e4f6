//! `winstorm why --onset`: finds the time from which a failure was inevitable.

use super::failure_selection::FailedRun;
use crate::cli::shared::exit::{Exit, output_failure, print_json, print_styled, style};
use crate::cli::shared::files::{named_folder, open_output};
use crate::cli::shared::output::SummaryFormat;
use clap::{Args, value_parser};
use std::path::PathBuf;
use winstorm_explore::OnsetOptions;
use winstorm_report::{when_files, when_json, when_text};
use winstorm_results::saved::Purpose;

#[derive(Args, Debug)]
#[command(next_help_heading = "Options of --onset")]
// Clap excuses a missing `--onset` if another question is given.
#[group(multiple = true, conflicts_with_all = ["diff", "metric"])]
pub(crate) struct OnsetArguments {
    /// The number of evenly spaced branch times before the failure. Up to ten more are added to
    /// narrow down the result.
    #[arg(long, value_name = "N", requires = "onset")]
    #[arg(default_value_t = 10, value_parser = value_parser!(u32).range(2..=1000))]
    moments: u32,
    /// The number of re-seeded runs from each branch time.
    #[arg(long, value_name = "N", requires = "onset")]
    #[arg(default_value_t = 30, value_parser = value_parser!(u32).range(2..=9999))]
    tries: u32,
    /// Simulate every passing run to its end. By default, a run ends once the system has recovered,
    /// which is faster but can miss a later failure.
    #[arg(long, requires = "onset")]
    run_to_end: bool,
    /// Write the failure rate by branch time to this folder, as a chart and as JSON.
    #[arg(long, value_name = "DIR", requires = "onset")]
    out: Option<PathBuf>,
}

pub(crate) fn main(
    failed: &FailedRun,
    arguments: &OnsetArguments,
    format: SummaryFormat,
) -> Result<Exit, Exit> {
    let plan = &failed.plan;
    let open = |out| open_output(&named_folder(out, plan), Purpose::Results, &plan.files);
    let folder = arguments.out.as_deref().map(open).transpose()?;
    let OnsetArguments { moments, tries, run_to_end, .. } = *arguments;
    let options = OnsetOptions { moments, tries, runs_to_end: run_to_end };
    let curve = failed.diagnose(|diagnosis| diagnosis.when(options))?;
    match format {
        SummaryFormat::Text => print_styled(&when_text(&failed.result, &curve, style()))?,
        SummaryFormat::Json => print_json(&when_json(&failed.result, &curve))?,
    }
    if let Some(folder) = folder {
        let files = folder.replace(&when_files(&failed.result, &curve), Vec::new());
        for file in files.map_err(output_failure)? {
            noteln!("written: {}", file.display());
        }
    }
    Ok(Exit::success_if(curve.step().is_some()))
}
