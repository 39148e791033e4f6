//! `winstorm check`: reports every error in scenario files without running them. With
//! `--each-entry`, also checks that the expectations are able to fail.

use super::memory::{jobs, warn_unless_fits};
use super::stored::ScenarioInput;
use super::suite::scenarios_at;
use crate::cli::exit::{
    Exit, print, print_json, print_warnings, report_fatal, report_invalid_input,
};
use crate::cli::output::SummaryFormat;
use clap::Args;
use std::fmt::Write;
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_explore::{AblationResult, without_each_entry};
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
    let (mut inputs, mut unreadable) = (Vec::new(), None);
    for given in &arguments.files {
        for path in scenarios_at(plugins, given)
            .inspect_err(|&exit| unreadable = Some(exit))
            .unwrap_or_default()
        {
            match ScenarioInput::at(&path, &arguments.set) {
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
    let (mut errors, mut bad_files) = (0, 0);
    let mut plans = Vec::new();
    for ScenarioInput { file, overrides, .. } in inputs {
        match load_file(plugins, file, overrides) {
            Ok(plan) if arguments.expand => {
                print_warnings(&plan.notes);
                print(&explain(&plan))?;
            }
            Ok(plan) if arguments.each_entry => {
                let small = plan
                    .has_small
                    .then(|| load_file(plugins, file, &[&[SMALL.into()], &overrides[..]].concat()));
                // Loading the file has checked its small size, unless the file has changed since.
                let plan = small.and_then(Result::ok).unwrap_or(plan);
                plans.push((file.display().to_string(), Arc::new(plan)));
            }
            Ok(plan) => {
                let settings: usize = plan.vary.iter().map(|axis| axis.values.len()).product();
                let mut counts = [
                    (plan.host_count(), "host"),
                    (plan.faults.len(), "fault"),
                    (plan.expects.len(), "expectation"),
                ]
                .map(|(n, what)| pluralize(n as u64, what))
                .join(", ");
                if !plan.vary.is_empty() {
                    counts += &format!(", {} to sweep", pluralize(settings as u64, "setting"));
                }
                if plan.has_programs() {
                    counts += "; runs only with --allow-programs";
                }
                print(&format!("ok  {}  ({counts})\n", file.display()))?;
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

fn check_as_json(
    plugins: &Plugins,
    arguments: &CheckArguments,
    inputs: &[ScenarioInput],
) -> Result<Exit, Exit> {
    if arguments.each_entry {
        return Err(usage_error!("--each-entry has no JSON output"));
    }
    let (mut files, mut exit) = (Vec::new(), Exit::Success);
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
    let (mut exit, mut stop) = (Exit::Success, None);
    let largest = plans.iter().map(|(_, plan)| plan.memory()).max_by_key(|it| it.bytes);
    let Some(largest) = largest else { return Ok(exit) };
    without_each_entry(plans, jobs(largest, None, u64::MAX)?, |index, outcome| {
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
        stop = stop.or(shown.err());
    });
    stop.map_or(Ok(exit), Err)
}

/// Describes the effect of removing each workload, fault and step of a scenario. Returns the text,
/// and `true` if no problem was found.
fn describe_removals(name: &str, plan: &Plan, outcome: &AblationResult) -> (String, bool) {
    let (mut text, mut is_ok) = (format!("{name}\n"), outcome.unsound.is_empty());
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
    let never =
        |place: &usize| !outcome.entries.iter().any(|removal| removal.dependents.contains(place));
    let names = (0..plan.expects.len()).filter(never).map(|i| plan.expects[i].name.as_str());
    // Expectations that fail in the unmodified scenario were already reported above.
    let names = names.filter(|name| outcome.unsound.iter().all(|unsound| unsound.name != *name));
    let names: Vec<&str> = names.collect();
    if !names.is_empty() {
        let _ = writeln!(
            text,
            "  note   still passes if any one entry is removed: {}",
            names.join("; ")
        );
    }
    (text, is_ok)
}
