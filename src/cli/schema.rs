//! `winstorm schema`: the JSON schema of the scenario language.

use super::exit::{Exit, print};
use crate::scenario::schema;

pub(super) fn main() -> Result<Exit, Exit> {
    print(&schema()).map(|()| Exit::Success)
}
