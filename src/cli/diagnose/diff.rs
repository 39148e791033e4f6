//! `winstorm why --diff`: shows where a failing run diverges from the nearest passing run.

use super::failure_selection::FailedRun;
use crate::cli::shared::exit::{Exit, print_json, print_styled, refuse_option, style};
use crate::cli::shared::memory::ensure_fits;
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::run_selection::seed_override;
use clap::Args;
use winstorm_base::figures::pluralize;
use winstorm_report::{diff_json, diff_text};
use winstorm_results::command::failure_command;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{ComparisonRun, NoPassingRun};

#[derive(Args, Debug)]
#[command(next_help_heading = "Options of --diff")]
#[group(multiple = true, conflicts_with_all = ["onset", "metric"])]
pub(crate) struct DiffArguments {
    /// Compare with the run of this seed, instead of searching for the closest passing run.
    #[arg(long, value_name = "M", requires = "diff")]
    with: Option<u64>,
    /// Compare with the same seed and this changed setting, such as
    /// `host.spoke.wins.pull_interval=10min`. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE", conflicts_with = "with", requires = "diff")]
    with_set: Vec<String>,
}

pub(crate) fn main(
    failed: &FailedRun,
    arguments: &DiffArguments,
    format: SummaryFormat,
    verbose: bool,
) -> Result<Exit, Exit> {
    let chosen = match arguments.with {
        Some(seed) if seed == failed.result.seed => {
            return Err(usage_error!(
                "--with {seed}: this is the seed of the failing run; choose another seed"
            ));
        }
        Some(seed) => Some(ComparisonRun::Seed(seed)),
        None if !arguments.with_set.is_empty() => {
            if let Some(set) = seed_override(&arguments.with_set) {
                return Err(usage_error!("--with-set {set}: use --with to compare two seeds"));
            }
            let other = failed.plan.with_overrides(&arguments.with_set);
            let other = other.map_err(|errors| refuse_option("--with-set", &errors))?;
            ensure_fits(other.memory())?;
            let title = failed.failure.title();
            let expects_same =
                |plan: &Plan| plan.expects.iter().any(|expectation| expectation.title() == title);
            if expects_same(&failed.plan) && !expects_same(&other) {
                return Err(usage_error!("--with-set removes the failed expectation `{title}`"));
            }
            Some(ComparisonRun::WithSettings(arguments.with_set.clone()))
        }
        None => None,
    };
    let outcome = failed.diagnose(|diagnosis| {
        let other = match chosen {
            Some(other) => Ok(other),
            None => diagnosis.nearest()?,
        };
        match other {
            Ok(other) => diagnosis.diff(other).map(Ok),
            Err(tried) => Ok(Err(tried)),
        }
    })?;
    let divergence = outcome.map_err(|tried| {
        report_no_passing_run(tried, &failure_command("why", &failed.result, &failed.failure))
    })?;
    match format {
        SummaryFormat::Text => {
            print_styled(&diff_text(&failed.result, &divergence, verbose, style()))?
        }
        SummaryFormat::Json => print_json(&diff_json(&failed.result, &divergence))?,
    }
    Ok(Exit::Success)
}

/// Lists the runs that were `tried`, and suggests the command `why` instead.
fn report_no_passing_run(tried: NoPassingRun, why: &str) -> Exit {
    let mut removed = String::new();
    for (runs, what) in [(tried.faults, "fault"), (tried.steps, "step")] {
        if runs > 0 {
            removed += &format!(", and {} with one {what} removed", pluralize(runs as u64, "run"));
        }
    }
    noteln!("found no passing run after trying {} other seeds{removed}", tried.seeds);
    noteln!("the failure does not seem to depend on the seed; to see its cause:  {why}");
    Exit::Failed
}
