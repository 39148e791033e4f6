//! Determines the Windows version that a cluster emulates, and applies the scenario's parameter
//! overrides.

use super::draft::Draft;
use crate::ClusterProfile;
use crate::model::explain::version_name;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::values;
use winstorm_scenario::{HostProfile, PlanBuilder};

pub(super) fn cluster_profile(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let text = draft.keys.profile.value.and_then(named);
    let profile = text.or_else(|| profile_of_nodes(builder, draft));
    draft.plan.config.profile = profile.unwrap_or_else(|| ClusterProfile::nt40(6));
    warn_of_later_nodes(builder, draft);
    cluster_parameters(builder, draft);
}

/// Warns if the cluster's `profile` applies the rules of an old version to nodes of a newer one.
fn warn_of_later_nodes(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let Some(chosen) = draft.keys.profile.item() else { return };
    let mut hosts = draft.plan.hosts.iter().copied();
    let is_later = |host: &_| matches!(builder.plan.group_of(*host).profile, HostProfile::Later(_));
    let Some(host) = hosts.find(is_later) else { return };
    let message = format!(
        "`{}` runs Server 2008 or later, but its cluster follows the rules of {}",
        builder.plan.name_of(host),
        version_name(draft.plan.config.profile.version)
    );
    let note = "later clusters are not simulated; their quorum, timers and checkpoints differ";
    builder.out.warn(Diagnostic::new(chosen.span, message).note(note));
}

/// Returns the profile of the first node, and checks that all nodes have the same version.
fn profile_of_nodes(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) -> Option<ClusterProfile> {
    let span = draft.keys.nodes.span();
    let mut first = None;
    for &host in &draft.plan.hosts {
        let name = builder.plan.name_of(host);
        let refuse = |why| builder.out.refuse(span, format!("`{name}` cannot be a node"), why);
        let Ok(own) = of_host(builder.plan.group_of(host).profile).map_err(refuse) else {
            continue;
        };
        let [own, first] = [own.version, first.get_or_insert(own).version].map(version_name);
        if own != first {
            let message = format!("`{name}` runs {own}, but the first node runs {first}");
            builder.out.refuse(span, message, "set the cluster's `profile` to choose a version");
        }
    }
    first
}

fn cluster_parameters(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let profile = &mut draft.plan.config.profile;
    let parameters = &draft.keys.parameters;
    draft.plan.changed.extend(parameters.apply(profile));
    let at = |key, other| match parameters.entry(key).or(parameters.entry(other)) {
        Some(entry) => entry.node.span,
        None => draft.span,
    };
    if profile.arbitration_min > profile.arbitration_max {
        let span = at(ClusterProfile::ARBITRATION_MIN, ClusterProfile::ARBITRATION_MAX);
        let message = "`arbitration_min` is greater than `arbitration_max`";
        let hint =
            format!("the values are {} and {}", profile.arbitration_min, profile.arbitration_max);
        builder.out.refuse(span, message, hint);
    }
    if profile.node_lost_after < profile.interface_lost_after {
        let span = at(ClusterProfile::NODE_LOST_AFTER, ClusterProfile::INTERFACE_LOST_AFTER);
        let message = "a node would be considered dead before its interfaces are reported as lost";
        let node = profile.node_lost_after;
        let interface = profile.interface_lost_after;
        let hint = format!(
            "`node_lost_after` ({node}) must be at least `interface_lost_after` ({interface})"
        );
        builder.out.refuse(span, message, hint);
    }
}

/// Returns the profile that a keyword such as `w2k-sp3` names.
fn named(word: &str) -> Option<ClusterProfile> {
    let (release, sp) = values::version(word);
    Some(match release {
        "nt40" => ClusterProfile::nt40(sp.unwrap_or(6)),
        "w2k" => ClusterProfile::w2k(sp.unwrap_or(4)),
        "w2k3" => ClusterProfile::w2k3(sp.unwrap_or(2)),
        _ => return None,
    })
}

/// Returns the cluster profile of a host's operating system, or the reason why it has no cluster
/// service.
pub(crate) fn of_host(profile: HostProfile) -> Result<ClusterProfile, &'static str> {
    match profile {
        HostProfile::Nt40 { sp: 0..=2 } => Err("Cluster Server requires Service Pack 3 or later"),
        HostProfile::Nt40 { sp } => Ok(ClusterProfile::nt40(sp)),
        HostProfile::W2k => Ok(ClusterProfile::w2k(4)),
        HostProfile::W2k3 => Ok(ClusterProfile::w2k3(2)),
        HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. } => {
            Err("Cluster Server requires NT 4.0 or later")
        }
        HostProfile::Later(_) => Err("clusters on Server 2008 and later are not simulated"),
        HostProfile::W95 => Err("Windows 95 has no cluster service"),
        HostProfile::Wfw | HostProfile::W98 | HostProfile::Xp | HostProfile::Samba => {
            Err("only Windows servers have a cluster service")
        }
    }
}
