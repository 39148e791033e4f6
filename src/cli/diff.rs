//! `winstorm diff`: shows where a failing run diverges from the nearest passing run.

use super::exit::{Exit, print_json, print_styled, style};
use super::failure_selection::{CODES, FailureSelection};
use super::run::SummaryFormat;
use clap::Args;
use winstorm_base::figures::pluralize;
use winstorm_report::{diff_json, diff_text, failure_command};
use winstorm_scenario::Plugins;
use winstorm_scenario::metrics::{ComparisonRun, NoPassingRun};

#[derive(Args, Debug)]
#[command(after_help = CODES)]
pub(super) struct DiffArguments {
    #[command(flatten)]
    chosen: FailureSelection,
    /// Compare with the run of this seed, instead of searching for the closest passing run.
    #[arg(long, value_name = "M")]
    with: Option<u64>,
    /// Show all differences up to the failure.
    #[arg(long, conflicts_with = "format")]
    full: bool,
    /// The output format. JSON includes all rows.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

pub(super) fn main(plugins: &Plugins, arguments: &DiffArguments) -> Result<Exit, Exit> {
    let failed = arguments.chosen.find(plugins)?;
    let other = match arguments.with {
        Some(seed) if seed == failed.result.seed => {
            return Err(usage_error!(
                "--with {seed}: this is the seed of the failing run; choose another seed"
            ));
        }
        Some(seed) => ComparisonRun::Seed(seed),
        None => failed.diagnose(|diagnosis| diagnosis.nearest())?.map_err(
            |NoPassingRun { faults, seeds }| {
                let runs = pluralize(faults as u64, "run");
                let less = (faults > 0).then(|| format!(", and {runs} with one fault removed"));
                noteln!(
                    "found no passing run after trying {seeds} other seeds{}",
                    less.unwrap_or_default()
                );
                let why = failure_command("why", &failed.result, &failed.failure);
                noteln!(
                    "the failure does not seem to depend on the seed; to see its cause:  {why}"
                );
                Exit::Failed
            },
        )?,
    };
    let divergence = failed.diagnose(|diagnosis| diagnosis.diff(other))?;
    match arguments.format {
        SummaryFormat::Text => {
            print_styled(&diff_text(&failed.result, &divergence, arguments.full, style()))?
        }
        SummaryFormat::Json => print_json(&diff_json(&failed.result, &divergence))?,
    }
    Ok(Exit::Success)
}
