//! Determines the Windows version that a cluster emulates, and applies the scenario's parameter
//! overrides.

use super::draft::Draft;
use crate::keys::describe::version_name;
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use winstorm_base::SimDuration;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::values;
use winstorm_scenario::{HostProfile, PlanBuilder};

/// The first version that can have nodes of its successor.
const FIRST_ROLLING_UPGRADE: ClusterVersion = ClusterVersion::W2012R2;

pub(super) fn cluster_profile(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let text = draft.keys.profile.value.and_then(named);
    let profile = text.or_else(|| profile_of_nodes(builder, draft));
    draft.is_version_known = profile.is_some();
    draft.plan.config.profile = profile.unwrap_or_else(|| ClusterProfile::nt40(6));
    warn_of_other_versions(builder, draft);
    cluster_parameters(builder, draft);
    check_limits(builder, draft);
}

/// Warns if the cluster's `profile` applies its rules to a node that could not be in such a cluster.
fn warn_of_other_versions(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let Some(chosen) = draft.keys.profile.item() else { return };
    let config = draft.config();
    let is_other = |host: &_| {
        let profile = builder.plan.group_of(*host).profile;
        if config.is_failover_cluster() {
            !of_host(profile).is_ok_and(|own| can_join(own.version, config.profile.version))
        } else {
            matches!(profile, HostProfile::Later(_))
        }
    };
    let Some(host) = draft.plan.hosts.iter().copied().find(is_other) else { return };
    let own = of_host(builder.plan.group_of(host).profile);
    let own = own.map_or("another system", |profile| version_name(profile.version));
    let message = format!(
        "`{}` runs {own}, but its cluster follows the rules of {}",
        builder.plan.name_of(host),
        version_name(draft.plan.config.profile.version)
    );
    let note = "quorum, timers and checkpoints differ between versions";
    builder.out.warn(Diagnostic::new(chosen.span, message).note(note));
}

/// Returns the profile of the oldest node, and checks that the nodes can be in one cluster.
fn profile_of_nodes(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) -> Option<ClusterProfile> {
    let span = draft.keys.nodes.span();
    let mut nodes = Vec::new();
    for &host in &draft.plan.hosts {
        let name = builder.plan.name_of(host);
        match of_host(builder.plan.group_of(host).profile) {
            Ok(profile) => nodes.push((name, profile)),
            Err(why) => builder.out.refuse(span, format!("`{name}` cannot be a node"), why),
        }
    }

    let (oldest_name, oldest) = nodes.iter().min_by_key(|(_, profile)| profile.version)?;
    for (name, profile) in &nodes {
        if !can_join(profile.version, oldest.version) {
            let [newer, older] = [profile.version, oldest.version].map(version_name);
            let hint = if oldest.version >= FIRST_ROLLING_UPGRADE {
                "nodes can be at most one version apart, during a rolling upgrade"
            } else {
                "set the cluster's `profile` to choose a version"
            };
            builder.out.refuse(
                span,
                format!("`{name}` runs {newer}, but `{oldest_name}` runs {older}"),
                hint,
            );
        }
    }
    Some(oldest.clone())
}

/// Returns `true` if a `node` of that version can be in a `cluster` of the other. During a rolling upgrade,
/// the cluster keeps the functional level of the older version.
fn can_join(node: ClusterVersion, cluster: ClusterVersion) -> bool {
    node == cluster || cluster >= FIRST_ROLLING_UPGRADE && node as u8 == cluster as u8 + 1
}

/// Checks the limits that Windows puts on the properties of a failover cluster.
fn check_limits(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let profile = &draft.config().profile;
    let mut check = |key, value: SimDuration, millis: [u64; 2]| {
        let [min, max] = millis.map(SimDuration::from_millis);
        if let Some(entry) = draft.keys.parameters.entry(key)
            && !(min..=max).contains(&value)
        {
            builder.out.refuse(
                entry.node.span,
                format!("`{key}` is out of range"),
                format!("Windows allows {min} to {max}"),
            );
        }
    };
    check(ClusterProfile::SAME_SUBNET_DELAY, profile.same_subnet_delay, [250, 2000]);
    check(ClusterProfile::CROSS_SUBNET_DELAY, profile.cross_subnet_delay, [250, 4000]);
    check(ClusterProfile::CROSS_SITE_DELAY, profile.cross_site_delay, [250, 4000]);
    check(ClusterProfile::ARBITRATION_DELAY, profile.arbitration_delay, [0, 60_000]);

    let id = profile.lower_quorum_priority_node_id;
    if let Some(entry) = draft.keys.parameters.entry(ClusterProfile::LOWER_QUORUM_PRIORITY_NODE_ID)
        && usize::from(id) > draft.plan.hosts.len()
    {
        builder.out.refuse(
            entry.node.span,
            format!("the cluster has no node with the ID {id}"),
            "IDs follow the order of `nodes`, from 1",
        );
    }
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
        "w2008r2" => ClusterProfile::of(ClusterVersion::W2008R2),
        "w2012" => ClusterProfile::of(ClusterVersion::W2012),
        "w2012r2" => ClusterProfile::of(ClusterVersion::W2012R2),
        "w2016" => ClusterProfile::of(ClusterVersion::W2016),
        "w2019" => ClusterProfile::of(ClusterVersion::W2019),
        "w2022" => ClusterProfile::of(ClusterVersion::W2022),
        "w2025" => ClusterProfile::of(ClusterVersion::W2025),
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
        HostProfile::Later(later) if later.is_server() => named(later.keyword).ok_or(
            "clusters of Server 2008 are simulated only from R2 on; use the profile \"w2008r2\"",
        ),
        HostProfile::W95 => Err("Windows 95 has no cluster service"),
        HostProfile::Wfw
        | HostProfile::W98
        | HostProfile::Xp
        | HostProfile::Samba
        | HostProfile::Later(_) => Err("only Windows servers have a cluster service"),
    }
}
