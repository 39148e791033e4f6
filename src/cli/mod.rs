//! The command-line interface, with one module per command, grouped as in `--help`.
//!
//! Each command returns `Result<Exit, Exit>`. Both sides are exit codes: `Err` only lets `?` end a
//! command early, after the reason has been printed.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `shared` | options, exit codes, signals, memory checks, and the inputs that output folders keep |
//! | `reference` | `help` and `schema`, and the lookup of metrics by name |
//! | `networks` | the commands for real networks: `import`, `survive`, `retire` and `audit` |
//! | `simulate` | `new`, `check`, `run`, `sweep`, `search`, `compare` and `view` |
//! | `diagnose` | `why`, `show` and `shrink` |
//!
//! `templates` holds no code, only the scenarios that `new` writes.

mod diagnose;
mod networks;
mod reference;
mod shared;
mod simulate;

use clap::{Arg, ArgAction, CommandFactory, FromArgMatches, Parser, Subcommand};
use networks::{audit, import, retire, survive};
use shared::exit::CODES;
use shared::{elsewhere, wildcards};
use std::process::ExitCode;
use winstorm_console::{completions, completions_help, manpages, program_name, report_parse_error};
use winstorm_results::command::{command_line, set_program_name, set_repeated_option};
use winstorm_scenario::Plugins;

/// The description at the top of `--help`.
const ABOUT: &str = "winstorm is a deterministic simulator for the Windows Internet Name Service (WINS), \
                     with NetBIOS, DNS, DHCP and browsing, and for cluster failover. It shows what clients \
                     experience when servers and networks fail. The real WINS server is winstorm-wins.";

/// The parts that are not settled, for `--help`. The book's introduction has the same list.
const EXPERIMENTAL: &str = "Experimental, and so likely to change or to be wrong: the checklist of `retire`, \
                            and the estimate of minutes a year in `survive`. The rest is settled, but \
                            none of it was tested against real Windows.";

/// The option without which no scenario can run an external program.
const ALLOW_PROGRAMS: &str = "allow-programs";
/// The commands that can run a scenario, and therefore take that option.
const RUNNING_COMMANDS: &[&str] =
    &["check", "run", "view", "sweep", "search", "why", "show", "shrink", "survive", "retire"];

#[derive(Parser, Debug)]
#[command(
    name = "winstorm",
    about = ABOUT,
    mut_subcommands = add_permission,
    disable_help_subcommand = true,
    after_help = format!(
        "{EXPERIMENTAL}\n\nStart with:\n  {}\n  {}\n\n{CODES}",
        command_line("new", &["failover".into()]),
        command_line("run", &["failover.toml", "--out", "out/failover-run"].map(String::from)),
    )
)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

// `reference::help::GROUPS` arranges the visible commands for `--help`.
#[derive(Subcommand, Debug)]
enum Command {
    /// Create a scenario from a template or a shipped example.
    New(simulate::new::NewArguments),
    /// Check scenario files for errors, or list what they contain.
    Check(simulate::check::CheckArguments),
    /// Run scenarios, check their expectations and report their metrics.
    Run(simulate::run::RunArguments),
    /// Run a scenario with many seeds and settings, and chart how the results vary.
    Sweep(simulate::sweep::SweepArguments),
    /// Try one added fault after another, to find bugs.
    Search(simulate::search::SearchArguments),
    /// Show how new results differ from a baseline, or merge the parts of a sweep or search.
    Compare(simulate::compare::CompareArguments),
    /// Show a run in a web browser, add faults with a click, and see what changes.
    View(simulate::view::ViewArguments),
    /// Explain why a run failed, or why a metric has its value.
    Why(diagnose::why::WhyArguments),
    /// Show the state of hosts at a given time, or the history of one name.
    Show(diagnose::show::ShowArguments),
    /// Reduce a failing run to a small scenario that reproduces the failure.
    Shrink(diagnose::shrink::ShrinkArguments),
    /// Build a scenario from the exports and captures of a network or a cluster.
    Import(import::ImportArguments),
    /// Show which failures a network or cluster survives, and what helps.
    Survive(survive::SurviveArguments),
    /// Show what retiring WINS or NetBIOS breaks, and write an experimental checklist.
    Retire(retire::RetireArguments),
    /// Analyze packet captures to find which clients still depend on WINS, and for which names.
    Audit(audit::AuditArguments),
    /// Explain a command, or find scenario keys, faults, steps and metrics by a word.
    Help(reference::help::HelpArguments),
    /// Print the JSON schema of scenario files, for editors.
    #[command(hide = true)]
    Schema,
    /// Print a script that completes commands and options in a shell.
    #[command(hide = true, after_help = completions_help("winstorm"))]
    Completions(winstorm_console::CompletionsArguments),
    /// Write manual pages for all commands to a folder.
    #[command(hide = true)]
    Manpages(winstorm_console::ManpagesArguments),
}

/// Runs the program with third-party plugins after the built-in ones, and returns its exit code.
///
/// The commands that the program suggests start with the name under which it was started.
///
/// If the plugins conflict, prints the conflict and returns exit code 2 without running a command.
pub fn main_with(more: &[&'static winstorm_scenario::Plugin]) -> ExitCode {
    set_program_name(&program_name());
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
    let command = || Arguments::command().version(winstorm_explore::build(plugins).to_string());
    let matches = match reference::help::grouped(command()).try_get_matches_from(&words) {
        Ok(matches) => matches,
        Err(error) => return report_parse_error(error, &words, elsewhere::tip).into(),
    };
    let arguments =
        Arguments::from_arg_matches(&matches).expect("the arguments have been validated");
    let is_allowed = matches.subcommand().is_some_and(|(name, options)| {
        RUNNING_COMMANDS.contains(&name) && options.get_flag(ALLOW_PROGRAMS)
    });
    if is_allowed {
        set_repeated_option(&format!("--{ALLOW_PROGRAMS}"), RUNNING_COMMANDS);
    }
    // Inspecting a scenario starts no program, so users can do it before they trust the file.
    let only_inspects = matches!(
        arguments.command,
        Command::Check(simulate::check::CheckArguments { each_entry: false, .. })
    );
    let plugins =
        &if is_allowed || only_inspects { plugins.allowing_programs() } else { plugins.clone() };
    let exit = match arguments.command {
        Command::New(arguments) => simulate::new::main(plugins, &arguments),
        Command::Run(arguments) => simulate::suite::main(plugins, &arguments),
        Command::View(arguments) => simulate::view::main(plugins, &arguments),
        Command::Sweep(arguments) => simulate::sweep::main(plugins, &arguments),
        Command::Search(arguments) => simulate::search::main(plugins, arguments),
        Command::Compare(arguments) => simulate::compare::main(plugins, arguments),
        Command::Why(arguments) => diagnose::why::main(plugins, &arguments),
        Command::Show(arguments) => diagnose::show::main(plugins, &arguments),
        Command::Shrink(arguments) => diagnose::shrink::main(plugins, &arguments),
        Command::Check(arguments) => simulate::check::main(plugins, &arguments),
        Command::Help(arguments) => reference::help::main(plugins, command(), &arguments),
        Command::Audit(arguments) => audit::main(&arguments),
        Command::Import(arguments) => import::main(plugins, &arguments),
        Command::Survive(arguments) => survive::main(plugins, arguments),
        Command::Retire(arguments) => retire::main(plugins, &arguments),
        Command::Schema => reference::schema::main(plugins),
        Command::Completions(arguments) => completions(command(), &program_name(), &arguments),
        Command::Manpages(arguments) => {
            manpages(command(), env!("CARGO_PKG_DESCRIPTION"), &arguments)
        }
    };
    exit.unwrap_or_else(|early| early).into()
}

/// Adds `--allow-programs` to a command that can run a scenario.
fn add_permission(command: clap::Command) -> clap::Command {
    let option = Arg::new(ALLOW_PROGRAMS).long(ALLOW_PROGRAMS).action(ArgAction::SetTrue).help(
        "Let the scenario run external programs, such as Samba. They can read and change all your files",
    );
    if RUNNING_COMMANDS.contains(&command.get_name()) {
        command.arg(option.help_heading(None))
    } else {
        command
    }
}
