//! `winstorm-wins serve` on Windows, where it only explains that serving requires Linux.

use winstorm_console::Exit;

#[derive(clap::Args, Debug)]
#[command(after_help = "This command is available on Linux only.")]
pub(crate) struct ServeArguments {
    /// Accepted so that every `serve` command gets the same explanation.
    #[arg(hide = true, allow_hyphen_values = true, trailing_var_arg = true)]
    _arguments: Vec<std::ffi::OsString>,
}

pub(crate) fn main(_: &ServeArguments) -> Result<Exit, Exit> {
    Err(usage_error!(
        "`winstorm-wins serve` is available on Linux only; run it on a Linux computer or virtual \
         machine. The client commands work on Windows."
    ))
}
