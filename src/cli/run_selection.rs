//! The options that select one run, shared by every command that operates on a single run.

use super::exit::{Exit, print_warnings, report_invalid_input};
use super::memory::ensure_fits;
use clap::Args;
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{Plan, Plugins, SMALL, load_file, parse_moment};

#[derive(Args, Debug)]
pub(super) struct RunSelection {
    /// The scenario file.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The random seed. The same seed always gives the same run [default: the scenario's `seed`, or
    /// 1].
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Override a value in the scenario, such as `host.wins-a.wins.pull_interval=15min`. Can be
    /// repeated. Nothing after the `=` removes the key.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// Run the smaller version that the scenario defines in its `small` table.
    #[arg(long)]
    small: bool,
}

impl RunSelection {
    /// Loads the plan and prints any warnings and errors. Fails if a run would not fit in memory.
    pub(super) fn load(&self, plugins: &Plugins) -> Result<Arc<Plan>, Exit> {
        self.ensure_one_seed()?;
        let plan =
            load_file(plugins, &self.file, &self.overrides()).map_err(report_invalid_input)?;
        print_warnings(&plan.notes);
        ensure_fits(plan.memory())?;
        Ok(Arc::new(plan))
    }

    /// Fails if both `--seed` and `--set` choose the seed.
    pub(super) fn ensure_one_seed(&self) -> Result<(), Exit> {
        if let (Some(seed), Some(set)) = (self.seed, seed_override(&self.set)) {
            return Err(usage_error!(
                "--seed {seed} --set {set}: both options set the seed; use only one"
            ));
        }
        Ok(())
    }

    /// Returns the scenario's path as given on the command line.
    pub(super) fn name(&self) -> String {
        self.file.display().to_string()
    }

    /// Returns the scenario overrides from the command line. The override for `--small` comes
    /// first, so that `--set` values take precedence over it.
    pub(super) fn overrides(&self) -> Vec<String> {
        let small = self.small.then(|| SMALL.to_string());
        small.into_iter().chain(self.set.iter().cloned()).collect()
    }
}

/// Returns the override that sets the scenario's seed, if any.
pub(super) fn seed_override(overrides: &[String]) -> Option<&String> {
    overrides.iter().find(|set| set.split_once('=').is_some_and(|(path, _)| path.trim() == "seed"))
}

/// Parses the value of `option` as a simulated time after the start of the run and no later than
/// its end.
pub(super) fn parse_time_option(option: &str, text: &str, plan: &Plan) -> Result<SimTime, Exit> {
    let why = match parse_moment(text) {
        Err(why) => why,
        Ok(SimTime::ZERO) => "the time must be after the start of the run".to_string(),
        Ok(at) if at <= SimTime::ZERO + plan.duration => return Ok(at),
        Ok(_) => format!("the run ends after {}", plan.duration),
    };
    Err(usage_error!("{option} {text}: {why}"))
}
