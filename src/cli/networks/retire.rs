//! `winstorm retire`: shows what a retirement plan breaks, and writes the checklist that fixes it.

use crate::cli::shared::exit::{
    Exit, output_failure, print, print_json, print_styled, print_warnings, refuse_option,
    report_fatal, report_invalid_input, style,
};
use crate::cli::shared::files::{open_output, output_folder};
use crate::cli::shared::memory::ensure_fits;
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::signals::Signals;
use crate::cli::shared::stored::keep_modes;
use crate::cli::shared::trials::{JobsOption, with_runner};
use clap::Args;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_explore::{
    Investigation, RunOptions, TrialError, TrialRunner, explain_impact, weigh_assumptions_with,
};
use winstorm_import::retire::{Alternative, Fix, Simulator, scenario_text};
use winstorm_report::impact_text;
use winstorm_results::command::{command_line, path_argument, shell_line};
use winstorm_results::saved::Purpose;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::{Plan, Plugins, load_file, load_sweep};

/// The plans that are examined if `--plan` is not given, in order of preference.
const DEFAULT_PLANS: [&str; 2] = ["switch-off", "netbios-llmnr-off"];
/// The default of `--runs` is this number divided by the number of hosts, within `RUNS`.
const HOST_RUNS: usize = 100_000;
const RUNS: std::ops::RangeInclusive<usize> = 30..=300;

#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  winstorm retire ours.toml\n\nThe command only writes files. It \
                        never changes a network.\n\nExit codes: 0 the simulated name lookups pass; \
                        1 some lookups cannot be fixed; 2 usage or scenario error; 5 the result is \
                        inconclusive, because something is guessed, unread or untested."
)]
pub(crate) struct RetireArguments {
    /// The scenario file, from `winstorm import` or written by hand.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// The plan in the scenario's `vary.plan` table [default: switch-off, or else
    /// netbios-llmnr-off, or else the scenario's own steps].
    #[arg(long, value_name = "NAME")]
    plan: Option<String>,
    /// The folder for checklist.md and fixed.toml [default: out/NAME-fix, for NAME.toml].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The number of simulations after which the fix is no longer minimized or checked against
    /// guesses [default: from 300 for a small network to 30 for a large one].
    #[arg(long, value_name = "N")]
    runs: Option<usize>,
    #[command(flatten)]
    jobs: JobsOption,
    /// Print a table of everything that breaks, instead of the most urgent findings.
    #[arg(long, short)]
    verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// The end of the error for a scenario that has no plans.
const EXAMPLE_PLAN: &str = r#"
To retire every WINS server, add these lines above the scenario's first table. The time must be
after the first lookups, and within `duration`.
    impact.since = "1h"
    step = [{ at = "1h", stop_wins = "wins-servers" }]"#;

pub(crate) fn main(plugins: &Plugins, arguments: &RetireArguments) -> Result<Exit, Exit> {
    let file = &arguments.file;
    let base = load_file(plugins, file, &[]).map_err(report_invalid_input)?;
    let chosen = arguments.plan.as_deref().or_else(|| default_plan(&base));
    let pick = Vec::from_iter(chosen.map(|name| format!("vary.plan={name}")));
    let plan =
        Arc::new(base.with_overrides(&pick).map_err(|errors| refuse_option("--plan", &errors))?);
    print_warnings(&plan.notes);
    if !Fix::applies_to(&plan) {
        let has_plans = base.vary.iter().any(|axis| axis.name == "plan");
        let remedy = if has_plans { "; use --plan to choose another plan" } else { EXAMPLE_PLAN };
        return Err(usage_error!(
            "there is nothing to retire: the plan needs `impact.since` and a step `stop_wins`, \
             `netbios_off` or `llmnr_off`{remedy}"
        ));
    }
    ensure_fits(plan.memory())?;
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let default = Path::new("out").join(format!("{stem}-fix"));
    let out = output_folder(arguments.out.as_deref(), &default, &base);
    let folder = open_output(&out, Purpose::Results, &base.files)?;
    let out = out.path();

    let signals = Signals::listen();
    let runs = (HOST_RUNS / base.hosts.len().max(1)).clamp(*RUNS.start(), *RUNS.end());
    let runs = arguments.runs.unwrap_or(runs);
    let name = file.display().to_string();
    let (result, fix) = with_runner(&signals, &plan, arguments.jobs, |runner| {
        let mut investigation = Investigation::of_impact(&plan);
        let options = RunOptions { investigation: investigation.as_mut(), ..RunOptions::default() };
        let mut result = runner.run(&name, &plan, options)?;
        explain_impact(&plan, &mut result, investigation, runner)?;
        let alternatives =
            weigh_assumptions_with(&plan, &mut result, runner, &|chosen, impact| {
                Alternative::new(&plan, chosen, impact)
            })?;
        let impact = result.impact.as_ref().expect("the plan has `impact.since`");
        let fix = Fix::search(&base, &plan, impact, &alternatives, runs, &Trials(runner));
        Ok::<_, TrialError>((result, fix))
    })?;
    if let Some(exit) = signals.received() {
        return Err(exit);
    }
    let fix = fix.map_err(report_fatal)?;

    let written = folder.replace(&output_files(plugins, file, &fix)?, Vec::new());
    let written = written.inspect(|written| keep_modes(&base.files, written));
    match arguments.format {
        SummaryFormat::Json => {
            let summary: serde_json::Value =
                serde_json::from_str(&winstorm_report::json(&result, None))
                    .expect("the summary is valid JSON");
            print_json(&fix.json(chosen, &summary["impact"]))?;
        }
        SummaryFormat::Text => {
            print(&format!("plan: {}\n", chosen.unwrap_or("the scenario's steps")))?;
            print_styled(&impact_text(&result, arguments.verbose, style()))?;
            print(&format!("\n{}", fix.summary(style().width)))?;
        }
    }
    written.map_err(output_failure)?;
    if arguments.format == SummaryFormat::Text {
        let checklist = shell_line(&[path_argument(&out.join("checklist.md"))]);
        let verify = command_line("run", &[path_argument(&out.join("fixed.toml"))]);
        print(&format!(
            "\ncommands  {checklist} (nothing has been applied)\nverify    {verify}\n"
        ))?;
    }
    Ok(match (fix.leaves_failures(), fix.is_verified) {
        (true, _) => Exit::Failed,
        (false, true) => Exit::Success,
        (false, false) => Exit::Inconclusive,
    })
}

/// Executes the trials of the search for a fix.
struct Trials<'a>(&'a TrialRunner<'a>);

impl Simulator for Trials<'_> {
    fn impact(&self, plan: Plan) -> Result<Impact, String> {
        let result = self.0.run_once("", &Arc::new(plan), RunOptions::default());
        Ok(result.map_err(|error| error.to_string())?.impact.clone().unwrap_or_default())
    }

    fn threads(&self) -> usize {
        self.0.threads()
    }

    fn prefetch(&self, count: usize, plan: &(dyn Fn(usize) -> Option<Plan> + Sync)) {
        // The runner keeps the results. An error occurs again when the impact is wanted.
        let work =
            |job| self.0.run_once("", &Arc::new(plan(job as usize)?), RunOptions::default()).ok();
        self.0.in_order(count as u64, work, |_, _| {});
    }
}

/// Suggests this command after a run or sweep of a scenario that has one of the default plans.
pub(crate) fn print_hint(file: &Path, plan: &Plan) -> Result<(), Exit> {
    if plan.impact_since.is_none() {
        return Ok(());
    }
    let picked = plan.source.overrides().iter().find_map(|set| set.strip_prefix("vary.plan="));
    let name = picked.filter(|name| DEFAULT_PLANS.contains(name)).or_else(|| default_plan(plan));
    let Some(name) = name else { return Ok(()) };
    let arguments = [path_argument(file), "--plan".into(), name.into()];
    print(&format!("fix    {}\n", command_line("retire", &arguments)))
}

fn default_plan(plan: &Plan) -> Option<&'static str> {
    let plans = plan.vary.iter().find(|axis| axis.name == "plan")?;
    DEFAULT_PLANS.into_iter().find(|name| plans.values.iter().any(|value| value.name == *name))
}

/// Returns the checklist, the fixed scenario, and copies of the files that the scenario reads.
fn output_files(plugins: &Plugins, file: &Path, fix: &Fix) -> Result<Vec<(String, Vec<u8>)>, Exit> {
    let fixed = load_sweep(plugins, file, &fix.overrides, &[]).map_err(report_fatal)?;
    let mut files = vec![
        ("checklist.md".to_string(), fix.markdown().into_bytes()),
        ("fixed.toml".to_string(), scenario_text(&fixed.document()).into_bytes()),
    ];
    for path in &fixed.plan.files[1..] {
        // Included scenarios are merged into fixed.toml.
        if let Ok(relative) = path.strip_prefix(file.parent().unwrap_or(file))
            && relative.extension().is_none_or(|extension| extension != "toml")
        {
            let bytes = std::fs::read(path).map_err(report_fatal)?;
            let name = relative.to_string_lossy().replace('\\', "/");
            let copy = fixed.plan.copy_to_pass_on(&name, bytes);
            files.push((name, copy));
        }
    }
    Ok(files)
}
