//! Decides whether a smaller scenario fails for the same cause as the original.

use super::hosts::hosts_of;
use crate::studies::scenario_text::node::ScenarioNode;
use winstorm_base::SortedSet;
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_scenario::metrics::signature::role_of;
use winstorm_scenario::metrics::{Cause, CauseRole, Findings, Origin};

/// Returns `true` if the investigation of a smaller scenario, `now`, agrees with the investigation
/// `then` of the original scenario.
///
/// Both must have the same [`main_causes`]: the same reasons at the same stage of the path, at hosts
/// with the same roles, and with the same values of the settings that the original gives and that
/// are to blame. If the original has no known cause, the hosts that were examined must remain.
pub(super) fn is_same_cause(now: &Findings, then: &Findings) -> bool {
    let roles = |findings: &Findings| {
        SortedSet::from_iter(findings.ruled_out.iter().map(|hop| role_of(&hop.host).to_string()))
    };
    let (new_causes, old_causes) = (main_causes(now), main_causes(then));
    // Without a trigger, the service has never run.
    let has_trigger = |findings: &Findings| {
        findings
            .causes
            .iter()
            .any(|cause| cause.is_also_trigger || cause.role == Some(CauseRole::Trigger))
    };
    new_causes.len() >= old_causes.len()
        && (has_trigger(now) || !has_trigger(then))
        && old_causes.iter().all(|old| new_causes.iter().any(|new| keeps(new, old)))
        && new_causes.iter().all(|new| old_causes.iter().any(|old| keeps(new, old)))
        && (!old_causes.is_empty() || roles(now) == roles(then))
}

/// Returns the causes that make a failure what it is.
///
/// Of the causes of an outage, only those with the greatest role count: a blocker, or else the longest
/// delay. A cause that merely names a fault counts only if no other is left, and in an outage only the
/// first. Whether the failure needs a fault shows in the run without it.
fn main_causes(findings: &Findings) -> Vec<&Cause> {
    let main_role = findings.causes.iter().map(|cause| cause.role).max().flatten();
    let mut causes = Vec::from_iter(&findings.causes);
    causes.retain(|cause| cause.role.is_none() || cause.role == main_role);
    // If the first incident needs no fault, the further incidents of faults add nothing to the failure.
    let needs_no_fault =
        main_role.is_none() && causes.first().is_some_and(|first| first.fault.is_none());
    let only_names_fault =
        |cause: &Cause| cause.fault.is_some() && (cause.settings.is_empty() || needs_no_fault);
    if !causes.iter().all(|cause| only_names_fault(cause)) {
        causes.retain(|cause| !only_names_fault(cause));
    } else if main_role.is_some() {
        causes.truncate(1);
    }
    causes
}

/// Returns `true` if both causes have the same code, at hosts with the same role.
pub(super) fn is_same_reason(a: &Cause, b: &Cause) -> bool {
    (a.code, role_of(&a.host)) == (b.code, role_of(&b.host))
}

/// Returns the causes that `why` has `explained` only by changing the scenario, because the
/// `visible` causes hide them.
pub(super) fn hidden_causes(explained: &Findings, visible: &[Cause]) -> Vec<Cause> {
    let is_hidden = |cause: &&Cause| !visible.iter().any(|other| is_same_reason(cause, other));
    explained.causes.iter().filter(is_hidden).cloned().collect()
}

fn keeps(new: &Cause, old: &Cause) -> bool {
    let key = |path: &str| path.rsplit('.').next().map(str::to_string);
    let mut written = old.settings.iter().filter(|setting| {
        setting
            .origin
            .iter()
            .any(|origin| matches!(origin, Origin::File { .. } | Origin::CommandLine))
    });
    // One reason, such as a host that is down, can stop a path at different stages.
    old.path.iter().all(|old| new.path.iter().any(|new| new.code == old.code))
        && is_same_reason(new, old)
        && written.all(|old| {
            new.settings
                .iter()
                .any(|new| key(&new.path) == key(&old.path) && new.value == old.value)
        })
}

/// Returns `true` if the hosts that remain in the scenario `now` are configured as in `then`. If
/// `with_network` is set, the connections between them must be the same too.
///
/// Any change to a configuration may add a second cause that the first one hides.
pub(super) fn has_same_configuration(
    now: &ScenarioNode,
    then: &ScenarioNode,
    with_network: bool,
) -> bool {
    let is_configuration = |setting: &&ScenarioNode| match &*setting.key {
        HostKeys::BOOT | HostKeys::COUNT | HostKeys::TIMER_PHASE => false,
        HostKeys::ON | HostKeys::ADDRESS => with_network,
        _ => true,
    };
    let is_unchanged = |new: &ScenarioNode| {
        let name = hosts_of(new).pop().unwrap_or_default();
        let mut old = then
            .children_of(ScenarioKeys::HOST)
            .iter()
            .filter(|entry| hosts_of(entry).contains(&name));
        old.any(|old| {
            let mut settings = old.children.iter().filter(is_configuration);
            settings.all(|setting| {
                new.get(&setting.key).is_some_and(|own| own.has_same_content(setting))
            })
        })
    };
    let has_same = |key| match (now.get(key), then.get(key)) {
        (Some(new), Some(old)) => new.has_same_content(old),
        (new, old) => new.is_none() && old.is_none(),
    };
    now.children_of(ScenarioKeys::HOST).iter().all(is_unchanged)
        && (!with_network || [ScenarioKeys::ROUTER, ScenarioKeys::LINK].into_iter().all(has_same))
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;
    use winstorm_scenario::metrics::CauseKind;

    fn cause(code: &'static str) -> Cause {
        Cause::new(code, CauseKind::Event, "node".into(), String::new())
    }

    fn fault(code: &'static str) -> Cause {
        Cause { fault: Some(code.into()), ..cause(code) }
    }

    fn delay(seconds: u64, cause: Cause) -> Cause {
        Cause { role: Some(CauseRole::Delay(SimDuration::from_secs(seconds))), ..cause }
    }

    fn trigger(cause: Cause) -> Cause {
        Cause { role: Some(CauseRole::Trigger), ..cause }
    }

    fn is_same(now: &[Cause], then: &[Cause]) -> bool {
        let findings = |causes: &[Cause]| Findings { causes: causes.into(), ..Findings::default() };
        is_same_cause(&findings(now), &findings(then))
    }

    #[test]
    fn only_the_longest_delay_of_an_outage_must_remain() {
        let then = [
            delay(900, cause("stale-replica")),
            delay(20, fault("paused")),
            delay(10, cause("detection")),
            trigger(fault("power-cut")),
        ];
        assert!(is_same(&[delay(400, cause("stale-replica")), trigger(fault("crash"))], &then));
        assert!(!is_same(&then[1..], &then));
        assert!(!is_same(
            &[delay(60, cause("detection")), delay(1, cause("stale-replica"))],
            &then
        ));
    }

    #[test]
    fn a_fault_need_not_be_named_if_another_cause_explains_the_failure() {
        assert!(is_same(&[cause("no-partner")], &[fault("paused"), cause("no-partner")]));
        assert!(!is_same(&[fault("paused")], &[fault("paused"), cause("no-partner")]));

        let effect_and_fault = [delay(30, cause("detection")), delay(30, fault("partition"))];
        assert!(is_same(&effect_and_fault[..1], &effect_and_fault));
    }

    #[test]
    fn faults_must_remain_if_they_are_the_explanation() {
        assert!(!is_same(&[fault("paused")], &[fault("paused"), fault("power-cut")]));
        assert!(!is_same(&[trigger(fault("crash"))], &[trigger(fault("power-cut"))]));

        let both =
            [delay(60, fault("power-cut")), delay(60, fault("kept-off")), trigger(fault("crash"))];
        assert!(is_same(&[both[0].clone(), both[2].clone()], &both));
        assert!(!is_same(&both[..2], &both), "the service has never run");

        let long_pause = [delay(900, fault("paused")), delay(10, cause("detection"))];
        assert!(!is_same(&long_pause[1..], &long_pause));
    }
}
