//! Estimates the memory of the browsers in a plan.

use super::plan::BrowserPlanExt;
use crate::machines::profile::{DomainRole, MaintainServerList};
use winstorm_base::SortedMap;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::{MemoryUse, WorldPlan};

/// The estimated size of a host's browser service, without its lists.
const SERVICE_BYTES: u64 = 2500;
/// The estimated size of an entry in a browse list.
const ENTRY_BYTES: u64 = 100;

/// A domain or workgroup.
#[derive(Default)]
struct Domain {
    hosts: u64,
    /// Whether a domain master browser merges the lists of the subnets.
    is_merged: bool,
}

/// The hosts of one domain or workgroup on one subnet.
#[derive(Copy, Clone, Default)]
struct Segment {
    hosts: u64,
    /// The hosts that are configured to keep a list.
    permanent: u64,
    /// The master browser and the backup browsers that it promotes.
    elected: u64,
}

/// Lists what the browsers hold once their lists are complete.
pub(super) fn browser_memory(plan: &WorldPlan) -> Vec<MemoryUse> {
    let mut segments = SortedMap::new();
    let mut domains = SortedMap::new();
    for (first, hosts) in plan.by_group() {
        let Some(browser) = plan.browser_of(first) else { continue };
        let profile = &browser.config.profile;
        let count = hosts.len() as u64;
        let id = plan.nbt_of(first).and_then(|nbt| nbt.domain);
        let domain: &mut Domain = domains.entry(id).or_default();
        domain.hosts += count;
        domain.is_merged |= browser.role == DomainRole::PrimaryController;

        let segment: &mut Segment = segments.entry((id, hosts[0].subnet)).or_default();
        segment.hosts += count;
        let backups = 1 + segment.hosts / u64::from(profile.servers_per_backup.max(1));
        match profile.maintain_server_list {
            MaintainServerList::Yes => segment.permanent += count,
            MaintainServerList::Auto => {
                segment.elected = 1 + backups.min(profile.backups_max.into())
            }
            MaintainServerList::No => {}
        }
    }

    let entries = segments.iter().map(|((id, _), segment)| {
        let domain = &domains[id];
        let lists = segment.hosts.min(segment.permanent + segment.elected);
        lists * if domain.is_merged { domain.hosts } else { segment.hosts }
    });
    vec![
        MemoryUse::new(
            "browser services",
            domains.values().map(|domain| domain.hosts).sum(),
            SERVICE_BYTES,
        ),
        MemoryUse::new("entries in all browse lists", entries.sum(), ENTRY_BYTES),
    ]
}
