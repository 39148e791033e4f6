//! Estimates the memory that one run of a plan needs, without building its world.
//!
//! The sizes here and in the plugins were fitted to the peak resident memory of 64-bit Linux builds.
//! `tests/memory/estimate.rs` checks them against runs.

use super::memory_use::MemoryUse;
use super::scenario_plan::Plan;
use crate::world::target::HostTarget;
use crate::world::world_plan::GroupPlan;

/// The memory of the program itself and of a small run.
const FIXED_BYTES: u64 = 14 << 20;
/// The part of [`FIXED_BYTES`] that belongs to the run.
const SMALL_RUN_BYTES: u64 = 256 << 10;

/// The estimated peak memory of one run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MemoryEstimate {
    /// The total in bytes.
    pub bytes: u64,
    /// The items that contribute most to the total.
    pub largest: MemoryUse,
}

impl MemoryEstimate {
    /// Returns the bytes that each further copy of the run needs, without those of the program.
    pub fn bytes_per_snapshot(self) -> u64 {
        self.bytes - FIXED_BYTES + SMALL_RUN_BYTES
    }
}

impl Plan {
    /// Estimates the peak memory of one run. The estimate is usually within a factor of two. It
    /// assumes that the run lasts long enough for all databases and lists to fill.
    pub fn memory(&self) -> MemoryEstimate {
        let mut uses = Vec::from(self.own_memory());
        for setup in self.plugins.setups() {
            uses.extend(setup.memory(self));
        }
        let bytes = uses.iter().fold(FIXED_BYTES, |sum, item| sum.saturating_add(item.bytes()));
        let largest = uses.into_iter().max_by_key(|item| item.bytes()).expect("hosts are listed");
        MemoryEstimate { bytes, largest }
    }

    /// Lists the items that belong to no protocol.
    fn own_memory(&self) -> [MemoryUse; 10] {
        let per_host = |count: fn(&GroupPlan) -> usize| {
            self.sum_over_hosts(|host| count(self.group_of(host)) as u64)
        };
        let network = self.subnets.len() + self.routers.len() + self.links.len();
        let registries = self.sum_over_hosts(|host| self.has_registry(host).into());
        // A short value takes about 150 bytes, and a line of 22 bytes in its file.
        let registry_text =
            per_host(|group| group.registry.iter().map(|file| file.text.len()).sum());
        let workers = self.workloads.iter().map(|entry| entry.workload.hosts.len() as u64).sum();
        let samples = self.probes.iter().map(|entry| {
            self.duration.nanos() / entry.every.nanos().max(1)
                * entry.probe.lines.len().max(1) as u64
        });

        let mut occurrences = 0;
        let mut targets = 0;
        for fault in &self.faults {
            let count = fault.schedule.expected_count(self.duration);
            occurrences += count;
            targets += count * fault.what.hosts.as_ref().map_or(0, HostTarget::drawn_count) as u64;
        }

        let watched = self.expects.iter().map(|expect| expect.condition.about.len() as u64).sum();
        [
            MemoryUse::new("hosts", self.hosts.len() as u64, 1500),
            MemoryUse::new("subnets, routers and links", network as u64, 4500),
            MemoryUse::new("registries", registries, 4500),
            MemoryUse::new("imported bytes of registry files", registry_text, 6),
            MemoryUse::new("programs", per_host(|group| group.programs.len()), 350),
            MemoryUse::new("hosts in workloads", workers, 128),
            MemoryUse::new("samples of probes", samples.sum(), 48),
            MemoryUse::new("occurrences of faults", occurrences, 1100),
            MemoryUse::new("hosts in occurrences of faults", targets, 5),
            MemoryUse::new("hosts in expectations", watched, 20),
        ]
    }
}
