//! Decides whether a smaller scenario fails for the same cause as the original.

use crate::fingerprint::{role_of, roles_in};
use winstorm_base::SortedSet;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Cause, Findings, Origin};

/// Returns `true` if the investigation of a smaller scenario, `now`, agrees with the investigation
/// `then` of the `original` scenario.
///
/// Both must have the same causes: the same reasons, involving hosts with the same roles, and with
/// the same values of the settings that the original gives and that are to blame. If the original
/// has no known cause, the hosts on the path that was examined must remain.
pub(super) fn is_same_cause(now: &Findings, then: &Findings, original: &Plan) -> bool {
    let roles = |it: &Findings| {
        SortedSet::from_iter(it.ruled_out.iter().map(|hop| role_of(&hop.host).to_string()))
    };
    then.causes.iter().all(|old| now.causes.iter().any(|new| keeps(new, old, original)))
        && now.causes.iter().all(|new| then.causes.iter().any(|old| keeps(new, old, original)))
        && (!then.causes.is_empty() || roles(now) == roles(then))
}

fn keeps(new: &Cause, old: &Cause, original: &Plan) -> bool {
    let key = |path: &str| path.rsplit('.').next().map(str::to_string);
    let mut written = old.settings.iter().filter(|setting| {
        setting.origin.iter().any(|it| matches!(it, Origin::File { .. } | Origin::CommandLine))
    });
    (new.code, role_of(&new.host)) == (old.code, role_of(&old.host))
        && roles_in(&new.summary, original) == roles_in(&old.summary, original)
        && written.all(|old| {
            new.settings
                .iter()
                .any(|new| key(&new.path) == key(&old.path) && new.value == old.value)
        })
}
