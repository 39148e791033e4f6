//! `winstorm why`: explains what led to a failure.

use super::exit::{Exit, print_json, print_styled, style};
use super::failure_selection::{CODES, FailureSelection};
use super::run::SummaryFormat;
use clap::Args;
use winstorm_report::{why_json, why_text};
use winstorm_scenario::Plugins;

#[derive(Args, Debug)]
#[command(after_help = CODES)]
pub(super) struct WhyArguments {
    #[command(flatten)]
    chosen: FailureSelection,
    /// Show every event, including packets, that involves the hosts and objects of the failure.
    #[arg(long)]
    full: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

pub(super) fn main(plugins: &Plugins, arguments: &WhyArguments) -> Result<Exit, Exit> {
    let failed = arguments.chosen.find(plugins)?;
    let why = failed.diagnose(|diagnosis| diagnosis.why())?;
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&why_text(&failed.result, &why, arguments.full, style()))?
        }
        SummaryFormat::Json => print_json(&why_json(&failed.result, &why, arguments.full))?,
    }
    Ok(Exit::Success)
}
