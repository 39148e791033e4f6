//! Formats the commands that winstorm suggests. Each can be pasted into the shells of the
//! system that winstorm runs on.

use super::shell::Shell;
use std::path::Path;
use std::sync::OnceLock;
use winstorm_base::SimDuration;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

/// The name of the program, if it is not `winstorm`. The name affects no run.
static PROGRAM: OnceLock<String> = OnceLock::new();
/// An option of the running command that suggested commands repeat, and the commands that take it.
static REPEATED: OnceLock<(String, &[&str])> = OnceLock::new();

/// Makes [`command_line`] add `option` to the commands named in `verbs`. Only the first call has an effect.
pub fn set_repeated_option(option: &str, verbs: &'static [&'static str]) {
    REPEATED.get_or_init(|| (option.into(), verbs));
}

/// Sets the program name with which suggested commands start. Only the first call has an effect.
pub fn set_program_name(name: &str) {
    PROGRAM.get_or_init(|| name.to_string());
}

/// Returns the command line that runs the subcommand `verb` of this program with `arguments`.
pub fn command_line(verb: &str, arguments: &[String]) -> String {
    let program = PROGRAM.get().map_or("winstorm", String::as_str);
    let mut words = vec![verb.to_string()];
    words.extend_from_slice(arguments);
    if let Some((option, verbs)) = REPEATED.get()
        && verbs.contains(&verb)
    {
        words.push(option.clone());
    }
    Shell::NATIVE.command_line(program, &words)
}

/// Joins `words` with spaces, quoting them as needed.
pub fn shell_line(words: &[String]) -> String {
    words.iter().map(|word| Shell::NATIVE.quote(word)).collect::<Vec<_>>().join(" ")
}

/// Formats a path so that it cannot be taken for an option.
pub fn path_argument(path: &Path) -> String {
    let text = path.display().to_string();
    if text.starts_with('-') { format!("./{text}") } else { text }
}

/// Returns the command that replays a run exactly, up to the time at which it ended.
pub fn replay_command(result: &RunResult) -> String {
    let until = result.ends_early.then_some(result.sim_time);
    let option = if result.denies_warnings { " --deny-warnings" } else { "" };
    run_command(&result.scenario, result.seed, &result.overrides, until) + option
}

/// Returns the command `verb` (such as `why` or `shrink`) for one failure of a run.
pub fn failure_command(verb: &str, result: &RunResult, failure: &ExpectationResult) -> String {
    // A diagnosis may have added caveats to `failure`.
    let is_same = |first: &ExpectationResult| {
        (&first.name, &first.violation) == (&failure.name, &failure.violation)
    };
    let title = (!result.first_failure().is_some_and(is_same)).then(|| failure.title());
    let seed = ["--seed", &result.seed.to_string()];
    command(verb, &result.scenario, seed, &result.overrides, title.as_deref())
}

/// Returns the sweep that looks for a seed with which the same scenario fails.
pub fn seed_sweep_command(result: &RunResult) -> String {
    command("sweep", &result.scenario, ["--seeds", "1..1000"], &result.overrides, None)
        + " --until-failure --out out/search"
}

/// Returns the command that adds single faults to the scenario and seed of a run.
pub fn search_command(result: &RunResult) -> String {
    let seed = ["--seed", &result.seed.to_string()];
    command("search", &result.scenario, seed, &result.overrides, None)
}

/// Returns the command `verb` for a scenario. `failure` is the title of the failure to select.
pub fn command(
    verb: &str,
    scenario: &str,
    [option, seeds]: [&str; 2],
    overrides: &[String],
    failure: Option<&str>,
) -> String {
    let scenario = path_argument(Path::new(scenario));
    let mut words = vec![scenario, option.into(), seeds.into()];
    words.extend(overrides.iter().flat_map(|set| ["--set".to_string(), set.clone()]));
    words.extend(failure.map(|title| format!("--failure={title}")));
    command_line(verb, &words)
}

/// Returns the command that runs a scenario with a seed and overrides.
pub fn run_command(
    scenario: &str,
    seed: u64,
    overrides: &[String],
    until: Option<SimDuration>,
) -> String {
    // Remove the spaces, so that the duration needs no quotes.
    let until = until.map(|at| format!(" --until {}", at.to_exact_string().replace(' ', "")));
    command("run", scenario, ["--seed", &seed.to_string()], overrides, None)
        + &until.unwrap_or_default()
}

/// Returns the command that runs or resumes a sweep, writing into the folder `out`. If `shard` is
/// `Some((i, n))`, the command runs only part `i` of `n`.
pub fn sweep_command(
    sweep: &Sweep,
    shard: Option<(u32, u32)>,
    metrics: &[String],
    out: &Path,
) -> String {
    let mut words = sweep_arguments(sweep, shard, metrics);
    words.extend(["--out".into(), path_argument(out)]);
    command_line("sweep", &words)
}

/// Returns the arguments of [`sweep_command`], without `--out`.
pub fn sweep_arguments(
    sweep: &Sweep,
    shard: Option<(u32, u32)>,
    metrics: &[String],
) -> Vec<String> {
    let scenario = sweep.combinations.first().map_or("", |c| c.scenario.as_str());
    let scenario = path_argument(Path::new(scenario));
    let seeds = format!("{}..{}", sweep.seeds.start(), sweep.seeds.end());
    let mut words = vec![scenario, "--seeds".into(), seeds];
    words.extend(sweep.options.iter().cloned());
    words.extend(shard_option(shard));
    words.extend(metrics.iter().flat_map(|name| ["--metric".to_string(), name.clone()]));
    words
}

/// Returns the words that select the part `shard`, or none for the whole.
pub fn shard_option(shard: Option<(u32, u32)>) -> Vec<String> {
    shard.map_or(Vec::new(), |(i, n)| vec!["--shard".into(), format!("{i}/{n}")])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaying_a_run_that_ended_early_stops_at_the_same_time() {
        let result = RunResult {
            scenario: "-a b.toml".into(),
            seed: 7,
            sim_time: SimDuration(33_003_000_000_250),
            ends_early: true,
            ..RunResult::default()
        };
        let expected = "winstorm run './-a b.toml' --seed 7 --until 9h10min3.00000025s";
        assert_eq!(replay_command(&result), expected);
    }
}
