//! Helpers that read the fate of one workload from a result.

use winstorm_base::SimTime;
use winstorm_scenario::metrics::{ClientOutage, OutagePhase, RunResult};

pub(crate) const DNS: &str = r#"dns = { servers = ["dns"], domain = "corp.example" }"#;

/// Returns whether `simulated` is within 10 % or 1 s of `measured`. Both are in seconds.
pub(crate) fn is_close(simulated: f64, measured: f64) -> bool {
    (simulated - measured).abs() <= (measured / 10.0).max(1.0)
}

/// Returns the longest outage of `workload`.
pub(crate) fn outage(result: &RunResult, workload: &str) -> ClientOutage {
    let kind = result.measured.clients.iter().find(|kind| kind.workload == workload).unwrap();
    *kind.longest_outage(SimTime::ZERO).unwrap_or_else(|| panic!("{workload} had no outage"))
}

/// Returns the seconds that `outage` spent in `phase`.
pub(crate) fn seconds_in(outage: &ClientOutage, phase: OutagePhase) -> f64 {
    outage.phases[phase as usize].as_secs_f64()
}

/// Returns the time, in seconds, of the first line in the timeline that begins with `text`.
pub(crate) fn noted_at(result: &RunResult, text: &str) -> Option<f64> {
    let event = result.timeline.notable.iter().find(|event| event.what.starts_with(text))?;
    Some(event.at.as_secs_f64())
}
