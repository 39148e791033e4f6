//! Estimates the memory of the browsers in a plan.

use super::plan::BrowserPlanExt;
use crate::{DomainRole, MaintainServerList};
use winstorm_base::SortedMap;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_scenario::{MemoryUse, WorldPlan};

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
    // The number of hosts in each domain, and whether a domain master browser merges their lists.
    let mut domains = SortedMap::new();
    for (first, hosts) in plan.by_group() {
        let Some(browser) = plan.browser_of(first) else { continue };
        let (profile, count) = (&browser.config.profile, hosts.len() as u64);
        let domain = plan.nbt_of(first).and_then(|nbt| nbt.domain).map_or(u32::MAX, |it| it.0);
        let (members, is_merged): &mut (u64, bool) = domains.entry(domain).or_default();
        *members += count;
        *is_merged |= browser.role == DomainRole::PrimaryController;
        let segment: &mut Segment = segments.entry((domain, hosts[0].subnet)).or_default();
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
    let entries = segments.iter().map(|((domain, _), segment)| {
        let (members, is_merged) = domains[domain];
        let lists = segment.hosts.min(segment.permanent + segment.elected);
        lists * if is_merged { members } else { segment.hosts }
    });
    vec![
        MemoryUse::new("browser services", domains.values().map(|it| it.0).sum(), 2500),
        MemoryUse::new("entries in all browse lists", entries.sum(), 100),
    ]
}
