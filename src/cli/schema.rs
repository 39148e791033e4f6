//! `winstorm schema`: prints the JSON schema of the scenario language.

use super::exit::{Exit, print};
use winstorm_scenario::{Plugins, schema};

pub(super) fn main(plugins: &Plugins) -> Result<Exit, Exit> {
    print(&schema(plugins)).map(|()| Exit::Success)
}
