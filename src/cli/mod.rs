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
mod import;
mod metrics;
mod pull;
mod query;
mod register;
mod release;
mod replay;
mod request;
mod run;
mod run_selection;
mod schema;
#[cfg_attr(windows, path = "serve_unsupported.rs")]
mod serve;
mod share;
mod show;
mod shrink;
mod signals;
mod status;
mod sweep;
mod trace;
mod traffic;
mod when;
mod why;
mod wildcards;

use clap::{Parser, Subcommand};
use exit::{CODES, Exit};
use std::borrow::Cow;
use std::process::ExitCode;
use winstorm_base::escape_controls;
use winstorm_scenario::Plugins;

/// A deterministic discrete-event simulator for Windows-style naming and failover.
#[derive(Parser, Debug)]
#[command(
    name = "winstorm",
    version,
    about,
    after_help = format!(
        "{CODES}\n\nStart with:  winstorm run scenarios/wins/primary-failover.toml --out out/primary-failover"
    )
)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run a scenario, judge it, and show what was measured.
    Run(run::RunArguments),
    /// Run a scenario with many seeds and settings, and compare.
    Sweep(sweep::SweepArguments),
    /// Put folders of sweeps and runs together, in one table and one set of charts.
    Chart(chart::ChartArguments),
    /// Say what led to the failure of a run.
    Why(why::WhyArguments),
    /// Show where a failing run parts from the nearest one that passes.
    Diff(diff::DiffArguments),
    /// Find the moment from which on a failure was certain.
    When(when::WhenArguments),
    /// Show what hosts hold at a moment: records, names, groups, leases, queues.
    Show(show::ShowArguments),
    /// Make a smaller scenario with the same failure, which needs no seed.
    Shrink(shrink::ShrinkArguments),
    /// Find every mistake in scenario files; nothing runs.
    Check(check::CheckArguments),
    /// Show the expanded plan of a scenario; nothing runs.
    Explain(explain::ExplainArguments),
    /// List what runs measure: meaning, unit, and which direction is better.
    Metrics(metrics::MetricsArguments),
    /// Read captures of a network and say who still depends on WINS, and for what.
    Audit(audit::AuditArguments),
    /// Make a scenario of a living network: from its WINS servers, captures and exports.
    Import(import::ImportArguments),
    /// Ask a WINS server who holds a name.
    Query(query::QueryArguments),
    /// Register a name with a WINS server, or refresh it.
    Register(register::RegisterArguments),
    /// Give a name up at a WINS server.
    Release(release::ReleaseArguments),
    /// Show the name table of a machine, as nbtstat -A does.
    Status(status::StatusArguments),
    /// Read a WINS server's database by replication.
    Pull(pull::PullArguments),
    /// Ask a network for its master browsers and their lists: who is in them, and who is missing.
    Browse(browse::BrowseArguments),
    /// Be a WINS server or a browser for real clients and partners.
    Serve(serve::ServeArguments),
    /// Run a recording of `serve --record` again and compare answers and database.
    Replay(replay::ReplayArguments),
    /// Print the JSON schema of scenario files, for editors.
    Schema,
}

/// Runs the program with third-party plugins after the built-in ones, and returns its exit code.
///
/// The commands that the program suggests start with the name under which it was started.
///
/// If the plugins conflict, prints the conflict and returns exit code 2 without running a command.
pub fn main_with(more: &[&'static winstorm_scenario::Plugin]) -> ExitCode {
    let program = std::path::PathBuf::from(std::env::args_os().next().unwrap_or_default());
    if let Some(name) = program.file_name().and_then(|name| name.to_str()) {
        let suffix = std::env::consts::EXE_SUFFIX;
        winstorm_report::set_program_name(name.strip_suffix(suffix).unwrap_or(name));
    }
    match more.iter().try_fold(crate::plugins(), |list, plugin| list.with(plugin)) {
        Ok(plugins) => main(&plugins),
        Err(error) => usage_error!("{error}").into(),
    }
}

/// Runs the program and returns its exit code.
pub fn main(plugins: &Plugins) -> ExitCode {
    let words = match wildcards::expand_arguments::<Arguments>(std::env::args_os().collect()) {
        Ok(words) => words,
        Err(exit) => return exit.into(),
    };
    let arguments = match Arguments::try_parse_from(words) {
        Ok(arguments) => arguments,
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
    let exit = match arguments.command {
        Command::Run(arguments) => run::main(plugins, &arguments),
        Command::Sweep(arguments) => sweep::main(plugins, &arguments),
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
        Command::Import(arguments) => import::main(&arguments),
        Command::Query(arguments) => query::main(&arguments),
        Command::Register(arguments) => register::main(&arguments),
        Command::Release(arguments) => release::main(&arguments),
        Command::Status(arguments) => status::main(&arguments),
        Command::Pull(arguments) => pull::main(&arguments),
        Command::Browse(arguments) => browse::main(&arguments),
        Command::Serve(arguments) => serve::main(&arguments),
        Command::Replay(arguments) => replay::main(&arguments),
        Command::Schema => schema::main(plugins),
    };
    exit.unwrap_or_else(|early| early).into()
}
