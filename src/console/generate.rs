//! `winstorm completions` and `winstorm manpages`: generate shell completions and manual pages from
//! the definition of the command line.

use crate::cli::exit::{Exit, cannot_write, print};
use clap::{Args, Command};
use clap_complete::Shell;
use std::path::PathBuf;

#[derive(Args, Debug)]
#[command(after_help = "\
To enable completions, add the line for your shell to its startup file:
  bash:        source <(winstorm completions bash)
  zsh:         source <(winstorm completions zsh)    (after compinit)
  fish:        winstorm completions fish | source
  PowerShell:  winstorm completions powershell | Out-String | Invoke-Expression")]
pub(crate) struct CompletionsArguments {
    /// The shell for which to print the script.
    shell: Shell,
}

#[derive(Args, Debug)]
pub(crate) struct ManpagesArguments {
    /// The folder for the pages, such as ~/.local/share/man/man1. It is created if necessary.
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

/// Prints the script that completes the arguments of `program`, the name of the executable.
pub(crate) fn completions(
    mut command: Command,
    program: &str,
    arguments: &CompletionsArguments,
) -> Result<Exit, Exit> {
    // The generator panics on a write error, so it must not write to standard output itself.
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut command, program, &mut script);
    print(&String::from_utf8_lossy(&script)).map(|()| Exit::Success)
}

/// Writes one manual page for the program and one for each subcommand.
pub(crate) fn manpages(command: Command, arguments: &ManpagesArguments) -> Result<Exit, Exit> {
    // The NAME section of a manual page needs a one-line summary.
    let description = command.get_about().cloned().unwrap_or_default();
    let command = command.long_about(description).about(env!("CARGO_PKG_DESCRIPTION"));
    let folder = &arguments.folder;
    if folder.is_file() {
        return Err(usage_error!("{} is a file; specify a folder", folder.display()));
    }
    let mut entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let is_page = |name: &str| name.starts_with(command.get_name());
    if let Some(link) = entries
        .find(|entry| entry.path().is_symlink() && is_page(&entry.file_name().to_string_lossy()))
    {
        let link = link.path();
        return Err(usage_error!("{} is a symbolic link; remove it", link.display()));
    }
    std::fs::create_dir_all(folder)
        .and_then(|()| clap_mangen::generate_to(command, folder))
        .map_err(cannot_write(folder))?;
    print(&format!("Wrote the manual pages to {}.\n", folder.display())).map(|()| Exit::Success)
}
