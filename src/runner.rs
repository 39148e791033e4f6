//! Loads and runs scenarios from Rust code, typically from tests.

use std::path::Path;
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_report::{Style, SummaryExtras};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Diagnostics, Plan, Plugins, load_file, load_text};

/// A scenario that has been loaded and checked, and can be run any number of times.
#[derive(Clone, Debug)]
pub struct Scenario {
    name: String,
    plan: Arc<Plan>,
}

impl Scenario {
    /// Loads a scenario file. `overrides` are `path=value` strings, as for `winstorm run --set`.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file and the overrides, including a failure to read the file.
    pub fn from_file(
        plugins: &Plugins,
        path: impl AsRef<Path>,
        overrides: &[&str],
    ) -> Result<Scenario, Diagnostics> {
        let plan = load_file(plugins, path.as_ref(), &owned(overrides))?;
        Ok(Scenario { name: path.as_ref().display().to_string(), plan: Arc::new(plan) })
    }

    /// Loads a scenario from its text. Files that it names are relative to the current directory.
    ///
    /// # Errors
    ///
    /// Returns all errors in the text and the overrides.
    pub fn from_text(
        plugins: &Plugins,
        text: &str,
        overrides: &[&str],
    ) -> Result<Scenario, Diagnostics> {
        let name = "scenario.toml";
        let sweep = load_text(plugins, Path::new(name), text.into(), &owned(overrides), &[])?;
        Ok(Scenario { name: name.into(), plan: Arc::new(sweep.plan) })
    }

    /// Runs the scenario with `seed` and returns its verdicts and metrics.
    ///
    /// # Panics
    ///
    /// Panics if the world cannot be built from the plan, which is a bug in winstorm or a plugin.
    pub fn run(&self, seed: u64) -> RunResult {
        let options = RunOptions { seed: Some(seed), ..RunOptions::default() };
        run(&self.name, &self.plan, options).expect("the loader has checked the plan")
    }

    /// Runs the scenario with `seed`, asserts that every expectation holds and returns the result.
    ///
    /// # Panics
    ///
    /// Panics with the summary of the run if an expectation fails or is inconclusive.
    #[track_caller]
    pub fn assert_passes(&self, seed: u64) -> RunResult {
        let result = self.run(seed);
        let extras = SummaryExtras { verbose: true, ..SummaryExtras::default() };
        let summary = || winstorm_report::text(&result, &extras, Style::PLAIN);
        assert!(result.verdict() == Verdict::Pass, "{}", summary());
        result
    }
}

fn owned(overrides: &[&str]) -> Vec<String> {
    overrides.iter().map(ToString::to_string).collect()
}
