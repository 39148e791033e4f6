//! A shorthand with which an investigator blames settings and proposes other values for them.

use super::inquiry::Inquiry;
use crate::metrics::{Cause, CauseKind, Origin, Wait, WaitReason};
use std::fmt::Display;
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_sim::HostId;

/// A setting that contributes to a cause, and a value that might remove the cause.
#[derive(Clone)]
pub struct Suspect {
    /// The path of the key, as `--set` accepts it.
    pub path: String,
    /// The value in effect, in scenario syntax.
    pub value: String,
    /// The value to try instead, in scenario syntax.
    pub remedy: String,
    /// The origin of the value if the scenario does not set the key.
    pub otherwise: Origin,
}

impl Suspect {
    /// Creates a suspect whose value is the default unless the scenario sets it.
    pub fn new(path: String, value: impl Display, remedy: impl Display) -> Suspect {
        let (value, remedy) = (value.to_string(), remedy.to_string());
        Suspect { path, value, remedy, otherwise: Origin::Default }
    }
}

impl Inquiry<'_> {
    /// Calls [`Inquiry::stopped`] and blames `suspects`. The candidate fixes are each remedy alone,
    /// followed by all remedies together.
    pub fn conclude(
        &mut self,
        host: HostId,
        kind: CauseKind,
        code: &'static str,
        summary: String,
        suspects: impl IntoIterator<Item = Suspect>,
    ) -> &mut Cause {
        let mut settings = Vec::new();
        let mut remedies = Vec::new();
        for Suspect { path, value, remedy, otherwise } in suspects {
            remedies.push(format!("{path}={remedy}"));
            settings.push(self.setting(path, Some(value), otherwise));
        }
        let cause = self.stopped(host, kind, code, summary);
        cause.settings = settings;
        cause.candidates.extend(remedies.iter().map(|remedy| vec![remedy.clone()]));
        if remedies.len() > 1 {
            cause.candidates.push(remedies);
        }
        cause
    }

    /// Returns a wait for a [critical path](Inquiry::set_critical_path), whose length `suspects` govern.
    /// See [`WaitReason`] for `code` and `description`.
    pub fn wait(
        &self,
        period: Range<SimTime>,
        code: &'static str,
        description: String,
        suspects: impl IntoIterator<Item = Suspect>,
    ) -> Wait {
        let mut settings = Vec::new();
        for Suspect { path, value, otherwise, .. } in suspects {
            settings.push(self.setting(path, Some(value), otherwise));
        }
        let reason = Some(WaitReason { code, description, settings });
        Wait { from: period.start, length: period.end.since(period.start), reason }
    }
}
