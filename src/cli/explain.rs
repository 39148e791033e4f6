//! `winstorm explain`: prints the expanded plan in human-readable form.

use super::exit::{Exit, print, print_warnings, report_invalid_input};
use clap::Args;
use std::path::PathBuf;
use winstorm_scenario::{Plugins, explain, load_file};

#[derive(Args, Debug)]
pub(super) struct ExplainArguments {
    /// The scenario file.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Override a value in the scenario, such as `host.wins-a.wins.pull_interval=15min`. Can be
    /// repeated.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
}

pub(super) fn main(plugins: &Plugins, arguments: &ExplainArguments) -> Result<Exit, Exit> {
    let plan = load_file(plugins, &arguments.file, &arguments.set).map_err(report_invalid_input)?;
    print_warnings(&plan.notes);
    print(&explain(&plan)).map(|()| Exit::Success)
}
