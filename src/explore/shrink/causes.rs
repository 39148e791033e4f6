//! Decides whether a smaller scenario fails for the same cause as the original.

use crate::fingerprint::role_of;
use winstorm_base::SortedSet;
use winstorm_scenario::metrics::{Cause, Findings, Origin};

/// Returns `true` if the investigation of a smaller scenario, `now`, agrees with that of the
/// original, `then`.
///
/// Both must have the same causes: the same reasons, at hosts with the same roles, and with the
/// same values of the settings that the original gives and that are to blame. If the original has
/// no known cause, the hosts on the path that was examined must remain.
pub(super) fn is_same_cause(now: &Findings, then: &Findings) -> bool {
    let roles = |it: &Findings| {
        SortedSet::from_iter(it.ruled_out.iter().map(|hop| role_of(&hop.host).to_string()))
    };
    let all_in =
        |some: &Findings, is_like: &dyn Fn(&Cause) -> bool| some.causes.iter().all(is_like);
    all_in(then, &|old| now.causes.iter().any(|new| keeps(new, old)))
        && all_in(now, &|new| then.causes.iter().any(|old| keeps(new, old)))
        && (!then.causes.is_empty() || roles(now) == roles(then))
}

fn keeps(new: &Cause, old: &Cause) -> bool {
    let key = |path: &str| path.rsplit('.').next().map(str::to_string);
    let mut written = old.settings.iter().filter(|setting| {
        setting.origin.iter().any(|it| matches!(it, Origin::File { .. } | Origin::CommandLine))
    });
    (new.code, role_of(&new.host)) == (old.code, role_of(&old.host))
        && written.all(|old| {
            new.settings
                .iter()
                .any(|new| key(&new.path) == key(&old.path) && new.value == old.value)
        })
}
