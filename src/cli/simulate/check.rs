//! `winstorm check`: reports every error in scenario files without running them. With
//! `--each-entry`, also checks that the expectations are able to fail.

use super::suite::scenarios_at;
use crate::cli::shared::exit::{
    Exit, print, print_json, print_warnings, report_fatal, report_invalid_input,
};
use crate::cli::shared::memory::{jobs, warn_unless_fits};
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::stored::ScenarioInput;
use clap::Args;
use std::fmt::Write;
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_explore::{AblationResult, TrialRunner, without_each_entry};
use winstorm_scenario::{Plan, Plugins, SMALL, closing_line, explain, load_file};

#[derive(Args, Debug)]
pub(crate) struct CheckArguments {
    /// The scenario files to check, folders of them, or output folders.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// List the hosts, faults and expectations of each scenario, with templates and defaults expanded.
    #[arg(long, conflicts_with_all = ["each_entry", "format"])]
    expand: bool,
    /// Override a value in the scenario, such as `host.wins-*.wins.pull_interval=15min`. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE", conflicts_with = "each_entry")]
    set: Vec<String>,
    /// Also check that the expectations can fail: run each scenario once without each of its
    /// workloads, faults and steps, and list the expectations that then fail. Exits with 1 if no
    /// expectation depends on an entry and the entry has no `background` key to explain why. Uses
    /// the scenario's `small` version if it has one.
    #[arg(long)]
    pub each_entry: bool,
    /// The output format. JSON lists the errors and warnings of each file, with their positions.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

pub(crate) fn main(plugins: &Plugins, arguments: &CheckArguments) -> Result<Exit, Exit> {
    // An argument that cannot be read must not hide the errors of the others.
    let mut inputs = Vec::new();
    let mut unreadable = None;
    for given in &arguments.files {
        let paths = match scenarios_at(plugins, given) {
            Ok(paths) => paths,
            Err(exit) => {
                unreadable = Some(exit);
                continue;
            }
        };
        for path in paths {
            match ScenarioInput::at(plugins, &path, &arguments.set) {
                Ok(input) => inputs.push(input),
                Err(exit) => unreadable = Some(exit),
            }
        }
    }
    let exit = match arguments.format {
        SummaryFormat::Text => check_as_text(plugins, arguments, &inputs)?,
        SummaryFormat::Json => check_as_json(plugins, arguments, &inputs)?,
    };
    Ok(unreadable.unwrap_or(exit))
}

fn check_as_text(
    plugins: &Plugins,
    arguments: &CheckArguments,
    inputs: &[ScenarioInput],
) -> Result<Exit, Exit> {
    let mut errors = 0;
    let mut bad_files = 0;
    let mut plans = Vec::new();
    for ScenarioInput { file, overrides, .. } in inputs {
        match load_file(plugins, file, overrides) {
            Ok(plan) if arguments.expand => {
                print_warnings(&plan.notes);
                print(&explain(&plan))?;
            }
            Ok(mut plan) if arguments.each_entry => {
                if plan.has_small {
                    let overrides = [&[SMALL.into()], &overrides[..]].concat();
                    // Loading the file has checked its small size, unless it has changed since.
                    plan = load_file(plugins, file, &overrides).unwrap_or(plan);
                }
                plans.push((file.display().to_string(), Arc::new(plan)));
            }
            Ok(plan) => {
                print(&format!("ok  {}  ({})\n", file.display(), summarize(&plan)))?;
                print_warnings(&plan.notes);
                warn_unless_fits(plan.memory())?;
            }
            Err(found) => {
                note!("{}", found.body());
                errors += found.len();
                bad_files += found.files();
            }
        }
    }
    if errors > 0 {
        return Err(report_invalid_input(closing_line(errors, bad_files)));
    }
    check_each_entry(&plans)
}

/// Describes the size of a scenario, as in `3 hosts, 1 fault, 2 expectations`.
fn summarize(plan: &Plan) -> String {
    let hosts = pluralize(plan.host_count() as u64, "host");
    let faults = pluralize(plan.faults.len() as u64, "fault");
    let expectations = pluralize(plan.expects.len() as u64, "expectation");
    let mut summary = format!("{hosts}, {faults}, {expectations}");
    if !plan.vary.is_empty() {
        let settings: usize = plan.vary.iter().map(|axis| axis.values.len()).product();
        summary += &format!(", {} to sweep", pluralize(settings as u64, "setting"));
    }
    if plan.has_programs() {
        summary += "; runs only with --allow-programs";
    }
    summary
}

fn check_as_json(
    plugins: &Plugins,
    arguments: &CheckArguments,
    inputs: &[ScenarioInput],
) -> Result<Exit, Exit> {
    if arguments.each_entry {
        return Err(usage_error!("--each-entry has no JSON output"));
    }
    let mut files = Vec::new();
    let mut exit = Exit::Success;
    for ScenarioInput { file, overrides, .. } in inputs {
        let loaded = load_file(plugins, file, overrides);
        match &loaded {
            Ok(plan) => warn_unless_fits(plan.memory())?,
            Err(_) => exit = Exit::InvalidInput,
        }
        files.push(winstorm_report::data::check(&file.display().to_string(), loaded.as_ref()));
    }
    print_json(&serde_json::json!({ "files": files }))?;
    Ok(exit)
}

/// Runs each scenario once per workload, fault and step, with that entry removed, and prints which
/// expectations then fail.
fn check_each_entry(plans: &[(String, Arc<Plan>)]) -> Result<Exit, Exit> {
    let mut exit = Exit::Success;
    let mut print_error = None;
    let largest = plans.iter().map(|(_, plan)| plan.memory()).max_by_key(|need| need.bytes);
    let Some(largest) = largest else { return Ok(exit) };
    // Each result is printed when it is known, so a signal may simply end the program.
    let runner = TrialRunner::new(jobs(largest, None, u64::MAX)?, &|| false);
    without_each_entry(plans, &runner, |index, outcome| {
        let (name, plan) = &plans[index];
        let shown = match outcome {
            Ok(outcome) => {
                let (text, is_ok) = describe_removals(name, plan, &outcome);
                if !is_ok && exit == Exit::Success {
                    exit = Exit::Failed;
                }
                print(&text)
            }
            Err(why) => {
                exit = report_fatal(format_args!("{name}: {why}"));
                Ok(())
            }
        };
        print_error = print_error.or(shown.err());
    });
    print_error.map_or(Ok(exit), Err)
}

/// Describes the effect of removing each workload, fault and step of a scenario. Returns the text,
/// and `true` if no problem was found.
fn describe_removals(name: &str, plan: &Plan, outcome: &AblationResult) -> (String, bool) {
    let mut text = format!("{name}\n");
    let mut is_ok = outcome.unsound.is_empty();
    for expectation in &outcome.unsound {
        let detail = expectation.describe();
        let _ = writeln!(
            text,
            "  WRONG  does not pass in the unmodified scenario: {}: {detail}",
            expectation.name
        );
    }

    for removal in &outcome.entries {
        let wrong = removal.is_wrong(plan);
        is_ok &= !wrong;
        let mark = if wrong { "WRONG" } else { "ok" };
        let fails: Vec<&str> =
            removal.dependents.iter().map(|&i| plan.expects[i].name.as_str()).collect();
        let effect = match (plan.background_of(removal.entry), &fails[..]) {
            (None, []) => "no expectation fails without this entry".to_string(),
            (Some(reason), []) => format!("background: {reason}"),
            (None, fails) => format!("needed by: {}", fails.join("; ")),
            (Some(_), fails) => {
                format!("marked as `background`, but needed by: {}", fails.join("; "))
            }
        };
        let _ = writeln!(text, "  {mark:<5}  {}: {effect}", plan.label_of(removal.entry));
    }

    let mut names = Vec::new();
    for (index, expectation) in plan.expects.iter().enumerate() {
        let can_fail = outcome.entries.iter().any(|removal| removal.dependents.contains(&index));
        // Expectations that fail in the unmodified scenario were already reported above.
        let is_reported = outcome.unsound.iter().any(|unsound| unsound.name == expectation.name);
        if !can_fail && !is_reported {
            names.push(expectation.name.as_str());
        }
    }
    if !names.is_empty() {
        let _ = writeln!(
            text,
            "  note   still passes if any one entry is removed: {}",
            names.join("; ")
        );
    }
    (text, is_ok)
}
