//! `winstorm schema`: prints the JSON schema of the scenario language.

use crate::cli::shared::exit::{Exit, print_json_text};
use winstorm_scenario::{Plugins, schema};

pub(crate) fn main(plugins: &Plugins) -> Result<Exit, Exit> {
    print_json_text(&schema(plugins.vocabulary())).map(|()| Exit::Success)
}
