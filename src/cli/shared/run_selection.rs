//! The options that select one run, shared by every command that operates on a single run.

use super::exit::{Exit, not_deterministic, print_warnings, report_fatal, report_invalid_input};
use super::memory::ensure_fits;
use super::stored::{ScenarioInput, StoredRun, read_rows, unreadable};
use clap::Args;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_explore::{RunOptions, run};
use winstorm_results::command::{path_argument, shell_line};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Diagnostics, Plan, Plugins, SMALL, load_file, parse_moment};

#[derive(Args, Clone, Default, Debug)]
pub(crate) struct RunSelection {
    /// The scenario file, or an output folder of `run` or `sweep`, whose stored run is then repeated.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The random seed. The same seed always gives the same run [default: the scenario's `seed`, or
    /// 1].
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Override a value in the scenario, such as `host.wins-*.wins.pull_interval=15min`. Can be
    /// repeated. Nothing after the `=` removes the key.
    #[arg(long, value_name = "PATH=VALUE")]
    pub set: Vec<String>,
    /// Run the smaller version that the scenario defines in its `small` table.
    #[arg(long)]
    pub small: bool,
    /// The run that an output folder has recorded for these options.
    #[arg(skip)]
    pub stored: Option<StoredRun>,
    /// Whether that run failed.
    #[arg(skip)]
    pub has_stored_failure: bool,
    /// Whether the stored run has the same inputs and build, so that another digest is an error.
    #[arg(skip)]
    pub must_repeat: bool,
}

impl RunSelection {
    /// Returns this selection, with an output folder replaced by its stored scenario, seed and overrides.
    /// The options on the command line take precedence.
    pub(crate) fn resolve(&self, plugins: &Plugins) -> Result<RunSelection, Exit> {
        let folder = &self.file;
        let ScenarioInput { file, overrides, origin } =
            ScenarioInput::at(plugins, folder, &self.overrides())?;
        let Some(origin) = origin else { return Ok(self.clone()) };
        let mut resolved = RunSelection {
            file,
            seed: self.seed,
            set: overrides,
            must_repeat: origin.is_intact,
            ..RunSelection::default()
        };
        let sweep = read_rows(plugins, folder).map_err(unreadable(folder))?;
        let seed = match origin.run {
            Some(run) => {
                resolved.has_stored_failure = sweep.verdict() == Verdict::Fail;
                let seed = self.seed.unwrap_or(run.seed);
                resolved.stored = Some(run).filter(|run| run.seed == seed && !origin.is_overridden);
                Some(seed)
            }
            None => resolved.select_from_sweep(&sweep, folder),
        };
        if seed_override(&resolved.set).is_none() {
            resolved.seed = seed;
        }
        if resolved.stored.is_none() {
            noteln!(
                "note: {} has no run with these options, so no digest is checked",
                folder.display()
            );
        }
        Ok(resolved)
    }

    /// Returns the default output folder of `command`: `out/NAME-COMMAND`.
    pub(crate) fn default_folder(&self, command: &str) -> PathBuf {
        let mut name = self.file.file_stem().unwrap_or_default().to_os_string();
        name.push(format!("-{command}"));
        Path::new("out").join(name)
    }

    /// Returns the options that select this run of the file.
    pub(crate) fn words(&self) -> Vec<String> {
        let seed = self.seed.map(|seed| ["--seed".to_string(), seed.to_string()]);
        let sets = self.overrides().into_iter().map(|set| ["--set".to_string(), set]);
        seed.into_iter().chain(sets).flatten().collect()
    }

    /// Selects the first failing run of the sweep in `folder` that fits the options, or else the first that
    /// fits them. Returns the seed.
    fn select_from_sweep(&mut self, sweep: &Sweep, folder: &Path) -> Option<u64> {
        let overrides_of = |combination: u32| &sweep.combinations[combination as usize].overrides;
        let fitting = sweep.rows.iter().filter(|row| {
            self.seed.is_none_or(|seed| seed == row.seed)
                && self.set.iter().all(|set| overrides_of(row.combination).contains(set))
        });
        let Some(row) = fitting.min_by_key(|row| row.verdict != Verdict::Fail) else {
            return self.seed;
        };
        let overrides = overrides_of(row.combination);
        if self.seed.is_none() || self.set != *overrides {
            let mut words = vec!["--seed".into(), row.seed.to_string()];
            words.extend(overrides.iter().flat_map(|set| ["--set".into(), set.clone()]));
            noteln!(
                "note: {} holds a sweep; this is its run with {}",
                folder.display(),
                shell_line(&words)
            );
        }
        self.set.clone_from(overrides);
        self.has_stored_failure = row.verdict == Verdict::Fail;
        if !row.panicked() {
            self.stored = Some(StoredRun {
                seed: row.seed,
                until_ns: None,
                denies_warnings: false,
                digest: format!("{:016x}", row.digest),
            });
        }
        Some(row.seed)
    }

    /// Says which options of the stored run a command other than `run` does not apply.
    pub(crate) fn note_unused_options(&self) {
        let Some(stored) = &self.stored else { return };
        if let Some(until) = stored.until_ns.map(SimTime) {
            noteln!(
                "note: the stored run stopped at {until}; this command examines the whole scenario"
            );
        }
        if stored.denies_warnings {
            noteln!("note: the stored run used --deny-warnings; here a warning is not a failure");
        }
    }

    /// Compares the digest with that of the stored run, if there is one. The run is repeated for this, unless
    /// `result` ended at the same time.
    pub(crate) fn check_digest(
        &self,
        plan: &Arc<Plan>,
        result: Option<&RunResult>,
    ) -> Result<(), Exit> {
        let Some(stored) = &self.stored else { return Ok(()) };
        let repeated;
        let result = match result {
            Some(result) if StoredRun::of(result).until_ns == stored.until_ns => result,
            _ => {
                let options = RunOptions {
                    seed: self.seed,
                    until: stored.until_ns.map(SimTime),
                    skips_evaluation: self.must_repeat,
                    ..RunOptions::default()
                };
                repeated = run(&self.name(), plan, options).map_err(report_fatal)?;
                &repeated
            }
        };
        let own = StoredRun::of(result);
        let difference = format!(
            "the digest is {}, but that of the stored run is {}",
            own.digest, stored.digest
        );
        if own.digest == stored.digest {
            noteln!("reproduced: this run is identical to the stored one (digest {})", own.digest);
        } else if self.must_repeat {
            let selection = shell_line(&[vec![path_argument(&self.file)], self.words()].concat());
            return Err(not_deterministic(&format!(
                "{difference}, although the inputs and the build are the same. Another build of an \
                 external program may have taken part. To go on anyway, use {selection}"
            )));
        } else {
            noteln!("warning: this is a different run: {difference}");
        }
        // Only `run` takes a warning for a failure.
        let is_comparable = !self.must_repeat && stored.denies_warnings == result.denies_warnings;
        if is_comparable && self.has_stored_failure && result.verdict() != Verdict::Fail {
            noteln!("warning: the stored run failed, but this one does not");
        }
        Ok(())
    }

    /// Loads the plan and prints any warnings and errors. Fails if a run would not fit in memory.
    pub(crate) fn load(&self, plugins: &Plugins) -> Result<Arc<Plan>, Exit> {
        self.accept(load_file(plugins, &self.file, &self.overrides()))
    }

    /// Like [`RunSelection::load`], for a plan that the caller has loaded.
    pub(crate) fn accept(&self, loaded: Result<Plan, Diagnostics>) -> Result<Arc<Plan>, Exit> {
        self.ensure_one_seed()?;
        let plan = loaded.map_err(report_invalid_input)?;
        print_warnings(&plan.notes);
        ensure_fits(plan.memory())?;
        Ok(Arc::new(plan))
    }

    /// Fails if both `--seed` and `--set` choose the seed.
    pub(crate) fn ensure_one_seed(&self) -> Result<(), Exit> {
        if let (Some(seed), Some(set)) = (self.seed, seed_override(&self.set)) {
            return Err(usage_error!(
                "--seed {seed} --set {set}: both options set the seed; use only one"
            ));
        }
        Ok(())
    }

    /// Returns the scenario's path as given on the command line.
    pub(crate) fn name(&self) -> String {
        self.file.display().to_string()
    }

    /// Returns the scenario overrides from the command line. The override for `--small` comes
    /// first, so that `--set` values take precedence over it.
    pub(crate) fn overrides(&self) -> Vec<String> {
        let small = self.small.then(|| SMALL.to_string());
        small.into_iter().chain(self.set.iter().cloned()).collect()
    }
}

/// Returns the override that sets the scenario's seed, if any.
pub(crate) fn seed_override(overrides: &[String]) -> Option<&String> {
    overrides.iter().find(|set| set.split_once('=').is_some_and(|(path, _)| path.trim() == "seed"))
}

/// Parses the value of `option` as a simulated time after the start of the run and no later than
/// its end.
pub(crate) fn parse_time_option(option: &str, text: &str, plan: &Plan) -> Result<SimTime, Exit> {
    let why = match parse_moment(text) {
        Err(why) => why,
        Ok(SimTime::ZERO) => "the time must be after the start of the run".to_string(),
        Ok(at) if at <= SimTime::ZERO + plan.duration => return Ok(at),
        Ok(_) => format!("the run ends after {}", plan.duration),
    };
    Err(usage_error!("{option} {text}: {why}"))
}
