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

mod diagnose;
mod exit;
mod files;
mod import;
mod net;
mod output;
mod reference;
mod retire;
mod server;
mod signals;
mod simulate;
mod trials;
mod wildcards;

use clap::{Arg, ArgAction, CommandFactory, FromArgMatches, Parser, Subcommand};
use exit::{CODES, Exit};
use std::borrow::Cow;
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
    &["check", "run", "view", "sweep", "search", "why", "show", "shrink", "retire"];

#[derive(Parser, Debug)]
#[command(
    name = "winstorm",
    version,
    about = ABOUT,
    mut_subcommands = add_permission,
    disable_help_subcommand = true,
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
    /// Try one added fault after another, to find bugs and single points of failure.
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
    /// Show what retiring WINS or NetBIOS breaks, and write a checklist that fixes it.
    Retire(retire::RetireArguments),
    /// Query real WINS servers and computers, or audit packet captures.
    #[command(subcommand)]
    Net(net::NetCommand),
    /// Run a WINS server on a real network (Linux only).
    Serve(server::serve::ServeArguments),
    /// Inspect and change a running WINS server (Linux only), or replay a recording.
    Admin(server::admin::AdminArguments),
    /// Explain a command, or find scenario keys, faults, steps and metrics by a word.
    Help(reference::help::HelpArguments),
    /// Print the JSON schema of scenario files, for editors.
    #[command(hide = true)]
    Schema,
    /// Print a script that completes commands and options in a shell.
    #[command(hide = true)]
    Completions(reference::generate::CompletionsArguments),
    /// Write manual pages for all commands to a folder.
    #[command(hide = true)]
    Manpages(reference::generate::ManpagesArguments),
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
    let words = match wildcards::expand_arguments::<Arguments>(std::env::args_os().collect()) {
        Ok(words) => words,
        Err(exit) => return exit.into(),
    };
    let matches = match reference::help::grouped(Arguments::command()).try_get_matches_from(words) {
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
    let is_allowed = matches.subcommand().is_some_and(|(name, options)| {
        RUNNING_COMMANDS.contains(&name) && options.get_flag(ALLOW_PROGRAMS)
    });
    if is_allowed {
        winstorm_report::set_repeated_option(&format!("--{ALLOW_PROGRAMS}"), RUNNING_COMMANDS);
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
        Command::Help(arguments) => {
            reference::help::main(plugins, Arguments::command(), &arguments)
        }
        Command::Net(command) => net::main(&command),
        Command::Import(arguments) => import::main(plugins, &arguments),
        Command::Retire(arguments) => retire::main(plugins, &arguments),
        Command::Serve(arguments) => server::serve::main(&arguments),
        Command::Admin(arguments) => server::admin::main(&arguments),
        Command::Schema => reference::schema::main(plugins),
        Command::Completions(arguments) => {
            reference::generate::completions(Arguments::command(), &program_name(), &arguments)
        }
        Command::Manpages(arguments) => {
            reference::generate::manpages(Arguments::command(), &arguments)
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

/// Returns the name under which the program was started, without its folder and `.exe`.
fn program_name() -> String {
    let program = std::path::PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = program.file_name().and_then(|name| name.to_str()).unwrap_or("winstorm");
    name.strip_suffix(std::env::consts::EXE_SUFFIX).unwrap_or(name).to_string()
}
