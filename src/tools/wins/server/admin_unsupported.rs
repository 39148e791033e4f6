//! `winstorm-wins admin` on Windows, where only `replay` works, because the server requires Linux.

use winstorm_console::Exit;

#[derive(clap::Args, Debug)]
pub(crate) struct AdminArguments {
    #[command(subcommand)]
    command: Option<AdminCommand>,
    #[command(flatten)]
    _others: super::serve::ServeArguments,
}

#[derive(clap::Subcommand, Debug)]
enum AdminCommand {
    /// Replay a recording from `serve --record`, and verify the responses and the database.
    Replay(super::replay::ReplayArguments),
}

pub(crate) fn main(arguments: &AdminArguments) -> Result<Exit, Exit> {
    if let Some(AdminCommand::Replay(replay)) = &arguments.command {
        return super::replay::main(replay);
    }
    Err(usage_error!(
        "`winstorm-wins admin` is available on Linux only; run it on the computer that runs \
         `winstorm-wins serve`."
    ))
}
