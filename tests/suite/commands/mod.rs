//! Tests of the command line as a user or a script sees it.

mod brevity;
mod browse_lists;
mod cli;
mod command_names;
#[cfg(unix)]
mod earlier_builds;
#[cfg(target_os = "linux")]
mod failed_expectations;
mod file_safety;
mod gate;
#[cfg(target_os = "linux")]
mod interruptions;
mod main_jobs;
mod printed_commands;
mod show;
mod starter;
mod stopping;
mod stored_runs;
mod test_runner;
mod traces;
mod untrusted_files;
#[cfg(unix)]
mod users_files;
mod windows;
