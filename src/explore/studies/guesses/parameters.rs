//! TEMPORARY: see commit 6a105e40 for what this did.
use crate::studies::runner::{TrialError, TrialRunner};
/// TEMPORARY
pub fn weigh_parameters(
    _: &winstorm_scenario::Plan,
    _: &mut winstorm_scenario::metrics::RunResult,
    _: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    Ok(())
}
