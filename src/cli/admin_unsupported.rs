//! `winstorm admin` on Windows, where it only explains that the server requires Linux.

use super::exit::Exit;

pub(super) use super::serve::ServeArguments as AdminArguments;

pub(super) fn main(_: &AdminArguments) -> Result<Exit, Exit> {
    Err(usage_error!(
        "`winstorm admin` is available on Linux only; run it on the computer that runs \
         `winstorm serve wins`."
    ))
}
