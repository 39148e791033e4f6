//! Diagnoses a failed run: what led to the failure, where a passing run diverges from it, and from
//! when it was inevitable.
//!
//! A run is a function of its scenario and seed, so each question is answered by running it again.

mod causal_trace;
mod diff;
mod excerpts;
mod failure;
mod fixes;
mod focus;
mod impact;
mod investigate;
mod metric;
mod reasons;
mod safety;
mod variations;
mod when;
mod why;
mod window;

pub use excerpts::ExcerptRecorder;
pub use failure::Diagnosis;
pub use impact::explain_impact;
pub use metric::MetricDiagnosis;
pub use when::OnsetOptions;
pub use window::{RowFilter, excerpt_around};
