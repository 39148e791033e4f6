//! Which version a cluster behaves like, and what of it the file changes.

use super::Draft;
use crate::cluster::ClusterProfile;
use crate::cluster::world::explain::version_word;
use crate::cluster::world::words::PARAMETERS;
use crate::scenario::diagnose::Mistake;
use crate::scenario::parameters::set_parameters;
use crate::scenario::{Build, HostProfile, values};

impl Build<'_> {
    pub(super) fn cluster_profile(&mut self, draft: &mut Draft<'_>) {
        let said = draft.table.get("profile").and_then(|n| Some((n.span, named(n.text()?)?)));
        let mut own: Option<ClusterProfile> = None;
        for &host in &draft.plan.hosts {
            let version = self.plan.group_of(host).profile;
            let name = self.plan.hosts[host.index()].name.clone();
            let span = draft.table.get("nodes").map_or(draft.span, |n| n.span);
            let profile = match of_host(version) {
                Ok(profile) => profile,
                Err(why) => {
                    if said.is_none() {
                        let mistake = Mistake::new(span, format!("`{name}` cannot be a node"));
                        self.out.add(mistake.hint(why));
                    }
                    continue;
                }
            };
            if let Some(first) = &own
                && said.is_none()
                && first.version != profile.version
            {
                let message = format!(
                    "`{name}` is {}, the first node {}",
                    version_word(profile.version),
                    version_word(first.version)
                );
                let mistake = Mistake::new(span, message);
                self.out.add(mistake.hint("give the cluster its `profile`"));
            }
            own.get_or_insert(profile);
        }
        let (_, profile) = match (said, own) {
            (Some(said), _) => said,
            (None, Some(own)) => (draft.span, own),
            (None, None) => (draft.span, ClusterProfile::nt40(6)),
        };
        draft.plan.config.profile = profile;
        self.cluster_parameters(draft);
    }

    fn cluster_parameters(&mut self, draft: &mut Draft<'_>) {
        let profile = &mut draft.plan.config.profile;
        draft.plan.changed.extend(set_parameters(&PARAMETERS, profile, draft.table));
        let profile = &draft.plan.config.profile;
        if profile.arbitration_min > profile.arbitration_max {
            let node = draft.table.get("arbitration_min").or(draft.table.get("arbitration_max"));
            let span = node.map_or(draft.span, |n| n.span);
            let message = "the shortest arbitration is longer than the longest";
            let hint = format!("{} and {}", profile.arbitration_min, profile.arbitration_max);
            self.out.add(Mistake::new(span, message).hint(hint));
        }
        if profile.node_lost_after < profile.interface_lost_after {
            let node =
                draft.table.get("node_lost_after").or(draft.table.get("interface_lost_after"));
            let span = node.map_or(draft.span, |n| n.span);
            let message = "a node would count as dead before its interfaces are lost";
            let hint = format!(
                "heartbeats missed: {} and {}",
                profile.node_lost_after, profile.interface_lost_after
            );
            self.out.add(Mistake::new(span, message).hint(hint));
        }
    }
}

/// The profile a word names.
fn named(word: &str) -> Option<ClusterProfile> {
    let (release, sp) = values::version(word);
    Some(match release {
        "nt40" => ClusterProfile::nt40(sp.unwrap_or(6)),
        "w2k" => ClusterProfile::w2k(sp.unwrap_or(4)),
        "w2k3" => ClusterProfile::w2k3(sp.unwrap_or(2)),
        _ => return None,
    })
}

/// The cluster service that a host's system has, or why it has none.
fn of_host(profile: HostProfile) -> Result<ClusterProfile, &'static str> {
    match profile {
        HostProfile::Nt40 { sp: 0..=2 } => Err("Cluster Server needs service pack 3"),
        HostProfile::Nt40 { sp } => Ok(ClusterProfile::nt40(sp)),
        HostProfile::W2k => Ok(ClusterProfile::w2k(4)),
        HostProfile::W2k3 => Ok(ClusterProfile::w2k3(2)),
        HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. } => Err("Cluster Server needs NT 4.0"),
        HostProfile::W95 => Err("Windows 95 has no cluster service"),
    }
}
