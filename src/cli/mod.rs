//! The command-line interface, with one module per command.
//!
//! Each command returns `Result<Exit, Exit>`. Both sides are exit codes: `Err` only lets `?` end a
//! command early, after the reason has been printed.

/// Like `std::eprintln!`, but keeps control characters from files, packets and options from
/// reaching the terminal.
macro_rules! noteln {
    ($($text:tt)*) => { $crate::cli::exit::write_stderr(&format!("{}\n", format_args!($($text)*))) };
}
/// Like `std::eprint!`, but keeps control characters from reaching the terminal.
macro_rules! note {
    ($($text:tt)*) => { $crate::cli::exit::write_stderr(&format!($($text)*)) };
}

/// Prints a usage error and evaluates to the corresponding exit code.
macro_rules! usage_error {
    ($($text:tt)*) => { $crate::cli::exit::report_invalid_input(format_args!("error: {}", format_args!($($text)*))) };
}

#[cfg_attr(windows, path = "admin_unsupported.rs")]
mod admin;
mod audit;
mod browse;
mod capture;
mod chart;
mod check;
mod diff;
mod exit;
mod explain;
mod failure_selection;
mod files;
mod generate;
mod import;
mod memory;
mod metrics;
mod new;
mod pull;
mod query;
mod register;
mod release;
mod replay;
mod request;
mod retire;
mod run;
mod run_selection;
mod schema;
mod search;
#[cfg_attr(windows, path = "serve_unsupported.rs")]
mod serve;
#[cfg(unix)]
mod serve_config;
mod share;
mod show;
mod shrink;
mod signals;
mod status;
mod sweep;
mod trace;
mod traffic;
mod view;
mod when;
mod why;
mod wildcards;

use clap::{Arg, ArgAction, CommandFactory, FromArgMatches, Parser, Subcommand};
use exit::{CODES, Exit};
use std::borrow::Cow;
use std::ffi::OsString;
use std::process::ExitCode;
use winstorm_base::escape_controls;
use winstorm_report::command_line;
use winstorm_scenario::Plugins;

/// The description at the top of `--help`.
const ABOUT: &str = "winstorm simulates Windows name resolution (Windows Internet Name Service or \
                     WINS, NetBIOS, DNS, DHCP and browsing) and cluster failover, to show what \
                     clients experience when servers and networks fail. It also helps you to \
                     inspect a real WINS network, and to plan its retirement.";

/// The option without which no scenario can run an external program.
const ALLOW_PROGRAMS: &str = "allow-programs";
/// The commands that can run a scenario, and therefore take that option.
const RUNNING_COMMANDS: &[&str] =
    &["check", "run", "view", "sweep", "search", "why", "diff", "when", "show", "shrink", "retire"];

#[derive(Parser, Debug)]
#[command(
    name = "winstorm",
    version,
    about = ABOUT,
    mut_subcommands = add_permission,
    after_help = format!(
        "Start with:\n  {}\n  {}\n\n{CODES}",
        command_line("new", &["failover".into()]),
        command_line("run", &["failover.toml", "--out", "out/failover-run"].map(String::from)),
    )
)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

// The commands are ordered by task: write a scenario, run it, investigate a failure, work with a
// real network, and set up tools.
#[derive(Subcommand, Debug)]
enum Command {
    /// Create a commented starter scenario from a template.
    New(new::NewArguments),
    /// Check scenario files for errors.
    Check(check::CheckArguments),
    /// List the hosts, faults and expectations of a scenario, without running it.
    Explain(explain::ExplainArguments),
    /// Run a scenario, check its expectations and report its metrics.
    Run(run::RunArguments),
    /// Show a run in a web browser, add faults with a click, and see what changes.
    View(view::ViewArguments),
    /// Run a scenario with many seeds and settings, and compare the results.
    Sweep(sweep::SweepArguments),
    /// Add single faults to a scenario, one run at a time, to find bugs and single points of failure.
    Search(search::SearchArguments),
    /// Merge the results of sweeps and runs into one table and one set of charts.
    Chart(chart::ChartArguments),
    /// List the metrics that runs report, with their meanings and units.
    Metrics(metrics::MetricsArguments),
    /// Show the events that caused a run to fail.
    Why(why::WhyArguments),
    /// Show where a failing run diverges from the closest passing run.
    Diff(diff::DiffArguments),
    /// Find when a failure became inevitable.
    When(when::WhenArguments),
    /// Show the state of hosts at a given time: records, names, groups, leases and queues; or the
    /// history of one name.
    Show(show::ShowArguments),
    /// Reduce a failing run to a small scenario that reproduces the failure.
    Shrink(shrink::ShrinkArguments),
    /// Analyze packet captures to find which clients still depend on WINS, and for which names.
    Audit(audit::AuditArguments),
    /// Build a scenario from a live network's WINS servers, packet captures and exported files.
    Import(import::ImportArguments),
    /// Show what retiring WINS or NetBIOS breaks, and write a verified checklist that fixes it.
    Retire(retire::RetireArguments),
    /// Look up a name on a real WINS server.
    Query(query::QueryArguments),
    /// Register or refresh a name on a real WINS server.
    Register(register::RegisterArguments),
    /// Release a name on a real WINS server.
    Release(release::ReleaseArguments),
    /// Show the NetBIOS name table of a real computer, like nbtstat -A.
    Status(status::StatusArguments),
    /// Read the database of a real WINS server by replication.
    Pull(pull::PullArguments),
    /// List the master browsers of a real network, and the computers missing from their lists.
    Browse(browse::BrowseArguments),
    /// Run a WINS server or a browser on a real network (Linux only).
    Serve(serve::ServeArguments),
    /// Inspect and change a running WINS server (Linux only).
    Admin(admin::AdminArguments),
    /// Replay a recording from `serve wins --record`, and verify the responses and the database.
    Replay(replay::ReplayArguments),
    /// Print the JSON schema of scenario files, for editors.
    Schema,
    /// Print a script that completes commands and options in a shell.
    Completions(generate::CompletionsArguments),
    /// Write manual pages for all commands to a folder.
    Manpages(generate::ManpagesArguments),
}

/// Runs the program with third-party plugins after the built-in ones, and returns its exit code.
///
/// The commands that the program suggests start with the name under which it was started.
///
/// If the plugins conflict, prints the conflict and returns exit code 2 without running a command.
pub fn main_with(more: &[&'static winstorm_scenario::Plugin]) -> ExitCode {
    winstorm_report::set_program_name(&program_name());
    match more.iter().try_fold(crate::plugins(), |list, plugin| list.with(plugin)) {
        Ok(plugins) => main(&plugins),
        Err(error) => usage_error!("{error}").into(),
    }
}

/// Runs the program and returns its exit code.
pub fn main(plugins: &Plugins) -> ExitCode {
    let words = match wildcards::expand_arguments::<Arguments>(current_arguments()) {
        Ok(words) => words,
        Err(exit) => return exit.into(),
    };
    let matches = match Arguments::command().try_get_matches_from(words) {
        Ok(matches) => matches,
        Err(error) => {
            // clap also reports `--help` and `--version` as errors, but they exit successfully.
            let exit = if error.use_stderr() { Exit::InvalidInput } else { Exit::Success };
            let plain = error.render().to_string();
            match escape_controls(&plain) {
                Cow::Owned(text) => note!("{text}"),
                Cow::Borrowed(_) => drop(error.print()),
            }
            return exit.into();
        }
    };
    let arguments =
        Arguments::from_arg_matches(&matches).expect("the arguments have been validated");
    let running = matches.subcommand().filter(|it| RUNNING_COMMANDS.contains(&it.0));
    let is_allowed = running.is_some_and(|it| it.1.get_flag(ALLOW_PROGRAMS));
    if is_allowed {
        winstorm_report::set_repeated_option(&format!("--{ALLOW_PROGRAMS}"), RUNNING_COMMANDS);
    }
    // Inspecting a scenario starts no program, so users can do it before they trust the file.
    let only_inspects = matches!(
        arguments.command,
        Command::Explain(_) | Command::Check(check::CheckArguments { each_entry: false, .. })
    );
    let plugins =
        &if is_allowed || only_inspects { plugins.allowing_programs() } else { plugins.clone() };
    let exit = match arguments.command {
        Command::New(arguments) => new::main(plugins, &arguments),
        Command::Run(arguments) => run::main(plugins, &arguments),
        Command::View(arguments) => view::main(plugins, &arguments),
        Command::Sweep(arguments) => sweep::main(plugins, &arguments),
        Command::Search(arguments) => search::main(plugins, &arguments),
        Command::Chart(arguments) => chart::main(plugins, &arguments),
        Command::Why(arguments) => why::main(plugins, &arguments),
        Command::Diff(arguments) => diff::main(plugins, &arguments),
        Command::When(arguments) => when::main(plugins, &arguments),
        Command::Show(arguments) => show::main(plugins, &arguments),
        Command::Shrink(arguments) => shrink::main(plugins, &arguments),
        Command::Check(arguments) => check::main(plugins, &arguments),
        Command::Explain(arguments) => explain::main(plugins, &arguments),
        Command::Metrics(arguments) => metrics::main(plugins, &arguments),
        Command::Audit(arguments) => audit::main(&arguments),
        Command::Import(arguments) => import::main(plugins, &arguments),
        Command::Retire(arguments) => retire::main(plugins, &arguments),
        Command::Query(arguments) => query::main(&arguments),
        Command::Register(arguments) => register::main(&arguments),
        Command::Release(arguments) => release::main(&arguments),
        Command::Status(arguments) => status::main(&arguments),
        Command::Pull(arguments) => pull::main(&arguments),
        Command::Browse(arguments) => browse::main(&arguments),
        Command::Serve(arguments) => serve::main(&arguments),
        Command::Admin(arguments) => admin::main(&arguments),
        Command::Replay(arguments) => replay::main(&arguments),
        Command::Schema => schema::main(plugins),
        Command::Completions(arguments) => {
            generate::completions(Arguments::command(), &program_name(), &arguments)
        }
        Command::Manpages(arguments) => generate::manpages(Arguments::command(), &arguments),
    };
    exit.unwrap_or_else(|early| early).into()
}

/// Adds `--allow-programs` to a command that can run a scenario.
fn add_permission(command: clap::Command) -> clap::Command {
    let option = Arg::new(ALLOW_PROGRAMS).long(ALLOW_PROGRAMS).action(ArgAction::SetTrue).help(
        "Let the scenario run external programs, such as Samba. They can read and change all your files",
    );
    if RUNNING_COMMANDS.contains(&command.get_name()) { command.arg(option) } else { command }
}

/// Returns the name under which the program was started, without its folder and `.exe`.
fn program_name() -> String {
    let program = std::path::PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = program.file_name().and_then(|name| name.to_str()).unwrap_or("winstorm");
    name.strip_suffix(std::env::consts::EXE_SUFFIX).unwrap_or(name).to_string()
}

/// Returns the command-line arguments, with a command name of version 0.2 replaced by its current
/// name. A hidden clap alias could not print a warning, and a hidden subcommand would still appear
/// in shell completions.
fn current_arguments() -> Vec<OsString> {
    let mut arguments = Vec::from_iter(std::env::args_os());
    if let Some(command) = arguments.get_mut(1).filter(|command| *command == "measures") {
        noteln!("warning: the command `measures` has been renamed; use `metrics` instead");
        *command = "metrics".into();
    }
    arguments
}
