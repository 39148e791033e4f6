//! The commands `completions` and `manpages`, which generate their output from the definition of a
//! command line.

use crate::exit::{Exit, output_failure};
use crate::print;
use clap::{Args, Command};
use clap_complete::Shell;
use std::path::PathBuf;
use winstorm_files::{Destination, Replace, SEAL, seal};

#[derive(Args, Debug)]
pub struct CompletionsArguments {
    /// The shell for which to print the script.
    shell: Shell,
}

#[derive(Args, Debug)]
pub struct ManpagesArguments {
    /// The folder for the pages, such as ~/.local/share/man/man1. It is created if necessary.
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

/// Returns the text that follows the options in the help of `completions`.
pub fn completions_help(program: &str) -> String {
    format!(
        "\
To enable completions, add the line for your shell to its startup file:
  bash:        source <({program} completions bash)
  zsh:         source <({program} completions zsh)    (after compinit)
  fish:        {program} completions fish | source
  PowerShell:  {program} completions powershell | Out-String | Invoke-Expression"
    )
}

/// Prints the script that completes the arguments of `program`, the name of the executable.
pub fn completions(
    mut command: Command,
    program: &str,
    arguments: &CompletionsArguments,
) -> Result<Exit, Exit> {
    // The generator panics on a write error, so it must not write to standard output itself.
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut command, program, &mut script);
    let mut script = String::from_utf8_lossy(&script).into_owned();
    if arguments.shell == Shell::Bash && program.contains('-') {
        // clap_complete 4.6 spells a hyphen in two ways, so that no subcommand would be recognized.
        script = script.replace(&program.replace('-', "__subcmd__"), &program.replace('-', "__"));
    }
    print(&script).map(|()| Exit::Success)
}

/// Writes one manual page for the program and one for each subcommand. `summary` is the line for
/// the NAME section.
pub fn manpages(
    command: Command,
    summary: &'static str,
    arguments: &ManpagesArguments,
) -> Result<Exit, Exit> {
    let description = command.get_about().cloned().unwrap_or_default();
    let mut command = command.long_about(description).about(summary).disable_help_subcommand(true);
    command.build();
    let folder = &arguments.folder;
    if folder.is_file() {
        return Err(usage_error!("{} is a file; specify a folder", folder.display()));
    }
    let mut pages = Vec::new();
    render_pages(&command, &mut pages);

    let heading = format!("\n.TH {}", command.get_name());
    let replace = Replace::Unedited { earlier: Some(&heading) };
    // Check all pages first, so that the folder never has those of two releases.
    for (name, _) in &pages {
        Destination::new(&folder.join(name), replace).check().map_err(output_failure)?;
    }
    for (name, text) in &pages {
        let written = Destination::new(&folder.join(name), replace).write(text.as_bytes());
        written.map_err(output_failure)?;
    }
    print(&format!("Wrote the manual pages to {}.\n", folder.display())).map(|()| Exit::Success)
}

/// Adds the file name and the text of the page of `command`, and of each of its visible subcommands.
fn render_pages(command: &Command, pages: &mut Vec<(String, String)>) {
    let page = clap_mangen::Man::new(command.clone());
    let mut text = Vec::new();
    page.render(&mut text).expect("writing to memory cannot fail");
    let text = format!("{}.\\\" {SEAL}\n", String::from_utf8_lossy(&text));
    pages.push((page.get_filename(), seal(&text)));
    for subcommand in command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()) {
        render_pages(subcommand, pages);
    }
}
