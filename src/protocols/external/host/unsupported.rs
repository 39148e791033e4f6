//! Stands in for the module `linux` on other platforms, where the loader rejects every program.

use super::program::{Executable, InitialFile, ProgramPlan};
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_scenario::WorldBuilder;
use winstorm_sim::{Host, HostId};

pub(crate) const IS_SUPPORTED: bool = false;

pub(crate) fn find_executable(_: &str, _: &[InitialFile]) -> Option<Executable> {
    None
}

pub(crate) fn find_domain() -> Result<PathBuf, PathBuf> {
    Err(PathBuf::new())
}

pub(crate) fn version(_: &ProgramPlan) -> Option<String> {
    None
}

pub(crate) fn install(_: &mut WorldBuilder<'_>, _: HostId, _: Arc<ProgramPlan>) {}

pub(crate) fn written_files(_: &Host) -> Vec<(PathBuf, Vec<u8>)> {
    Vec::new()
}
