//! `winstorm view`: serves the interactive page on the loopback interface.

use crate::cli::shared::exit::{Exit, print, report_fatal};
use crate::cli::shared::memory;
use crate::cli::shared::run_selection::RunSelection;
use clap::{Args, value_parser};
use std::path::PathBuf;
use winstorm_scenario::{Plugins, read_text};
use winstorm_view::{Server, Session, SessionOptions};

#[derive(Args, Debug)]
#[command(
    after_help = "The page is available only on this computer, at an address that contains a \
                        secret. It reads and writes files only in the folder of FILE, and writes \
                        only when you choose Save. Press Ctrl-C to stop."
)]
pub(crate) struct ViewArguments {
    /// The scenario file, which is reloaded when it changes, or an output folder of `run` or `sweep`
    /// [default: choose among the built-in examples and documented failures].
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    /// The random seed, which the page puts into the scenario's text [default: the scenario's `seed`,
    /// or 1].
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(..=i64::MAX as u64))]
    seed: Option<u64>,
    /// Override a value in the scenario, such as `host.wins-*.wins.pull_interval=15min`. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE", requires = "file")]
    set: Vec<String>,
    /// The TCP port to listen on [default: any free port].
    #[arg(long, value_name = "P")]
    port: Option<u16>,
    /// Print the address without opening a web browser.
    #[arg(long)]
    no_open: bool,
}

pub(crate) fn main(plugins: &Plugins, arguments: &ViewArguments) -> Result<Exit, Exit> {
    let port = arguments.port.unwrap_or(0);
    let mut options = SessionOptions {
        seed: arguments.seed,
        memory: memory::available()?,
        ..SessionOptions::default()
    };
    if let Some(file) = arguments.file.clone() {
        let chosen = RunSelection {
            file,
            seed: arguments.seed,
            set: arguments.set.clone(),
            ..RunSelection::default()
        }
        .resolve(plugins)?;
        chosen.ensure_one_seed()?;
        let file = &chosen.file;
        let is_special = file.exists() && !file.is_file();
        let text =
            if is_special { Err("it is not a regular file".into()) } else { read_text(file) };
        text.map_err(|why| usage_error!("cannot read {}: {why}", file.display()))?;
        // Otherwise, errors in the text are shown on the page, where they can be corrected.
        if chosen.stored.is_some() || !chosen.set.is_empty() {
            chosen.check_digest(&chosen.load(plugins)?, None)?;
        }
        options.file = Some(chosen.file);
        options.seed = chosen.seed;
        options.overrides = chosen.set;
    }
    let server = Server::bind(port, Session::new(plugins.clone(), options))
        .map_err(|error| report_fatal(format_args!("cannot listen on port {port}: {error}")))?;
    print(&format!("{}\n", server.url()))?;
    noteln!("Open this address in a web browser on this computer. Press Ctrl-C to stop.");
    if !arguments.no_open
        && let Err(error) = open::that_detached(server.url())
    {
        noteln!("warning: cannot start a web browser: {error}");
    }
    let Err(error) = server.run();
    Err(report_fatal(error))
}
