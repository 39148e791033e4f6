//! The command line of `winstorm-wins`: a real WINS server, its administration, and clients for any
//! WINS server. The program contains no simulator.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `files` | keeps a new database from replacing a file |
//! | `client` | the commands that send requests to any WINS server or NetBIOS computer |
//! | `server` | the commands that run and operate a real WINS server |
//!
//! This crate is a library only so that a benchmark can start the server. It promises no stability.

#[macro_use]
extern crate winstorm_console;

mod client;
mod files;
mod server;

use clap::{CommandFactory, Parser, Subcommand};
use client::{pull, query, register, release, status};
use server::{admin, serve};
use std::process::ExitCode;
use winstorm_console::{
    CompletionsArguments, ManpagesArguments, completions, completions_help, manpages, program_name,
    report_parse_error,
};

/// The description at the top of `--help`.
const ABOUT: &str = "winstorm-wins runs a Windows Internet Name Service (WINS) server on a real \
                     network, and queries any WINS server or NetBIOS computer. The simulator is a \
                     separate program, winstorm.";

const AFTER_HELP: &str = "\
Set up tools:
  winstorm-wins completions SHELL    A script that completes commands and options
  winstorm-wins manpages DIR         The manual pages";

#[derive(Parser, Debug)]
#[command(
    name = "winstorm-wins",
    version = winstorm_wins_common::build().to_string(),
    about = ABOUT,
    after_help = AFTER_HELP
)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run a WINS server, with name service on UDP port 137 and replication on TCP port 42 (Linux
    /// only).
    Serve(serve::ServeArguments),
    /// Inspect and change a running server (Linux only), or replay a recording.
    Admin(admin::AdminArguments),
    /// Look up a name on a WINS server.
    Query(query::QueryArguments),
    /// Register or refresh a name on a WINS server.
    Register(register::RegisterArguments),
    /// Release a name on a WINS server.
    Release(release::ReleaseArguments),
    /// Show the NetBIOS name table of a computer, like nbtstat -A.
    Status(status::StatusArguments),
    /// Read the database of a WINS server by replication.
    Pull(pull::PullArguments),
    /// Print a script that completes commands and options in a shell.
    #[command(hide = true, after_help = completions_help("winstorm-wins"))]
    Completions(CompletionsArguments),
    /// Write manual pages for all commands to a folder.
    #[command(hide = true)]
    Manpages(ManpagesArguments),
}

/// Runs the program and returns its exit code.
pub fn main() -> ExitCode {
    let words = Vec::from_iter(std::env::args_os());
    let command = match Arguments::try_parse_from(&words) {
        Ok(arguments) => arguments.command,
        Err(error) => return report_parse_error(error, &words, tip).into(),
    };
    let exit = match &command {
        Command::Serve(arguments) => serve::main(arguments),
        Command::Admin(arguments) => admin::main(arguments),
        Command::Query(arguments) => query::main(arguments),
        Command::Register(arguments) => register::main(arguments),
        Command::Release(arguments) => release::main(arguments),
        Command::Status(arguments) => status::main(arguments),
        Command::Pull(arguments) => pull::main(arguments),
        Command::Completions(arguments) => {
            completions(Arguments::command(), &program_name(), arguments)
        }
        Command::Manpages(arguments) => {
            let command = Arguments::command().disable_help_subcommand(true);
            manpages(command, env!("CARGO_PKG_DESCRIPTION"), arguments)
        }
    };
    exit.unwrap_or_else(|early| early).into()
}

/// Says where to find the command that `words` start with, or returns `None` if it is unknown.
fn tip(words: &[String]) -> Option<String> {
    match words.first()?.as_str() {
        command @ ("audit" | "import" | "retire" | "run") => {
            Some(format!("the simulator is a separate program; use `winstorm {command}`"))
        }
        "replay" => Some("use `winstorm-wins admin replay`".into()),
        _ => None,
    }
}
