//! Lowers the clock, the processor and the disk of a host.

use crate::world::world_plan::{ClockPlan, GivenTimes};
use std::sync::LazyLock;
use winstorm_base::SimDuration;
use winstorm_language::Keys;
use winstorm_language::document::Table;
use winstorm_language::tables::{ClockKeys, CpuKeys, DiskKeys};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;

/// The processor of a host that has no `cpu` table.
pub(crate) static DEFAULT_CPU: LazyLock<CpuConfig> =
    LazyLock::new(|| cpu_config(&CpuKeys::read(&Table::default())));

/// The disk of a host that has no `disk` table.
pub(crate) static DEFAULT_DISK: LazyLock<DiskParams> =
    LazyLock::new(|| disk_params(&DiskKeys::read(&Table::default())));

/// Converts the keys of a disk to the parameters of the simulated disk.
pub fn disk_params(keys: &DiskKeys) -> DiskParams {
    let DiskKeys { write, read, per_page, sync, capacity } = *keys;
    DiskParams { write, read, per_page, sync, capacity }
}

pub(super) fn cpu_config(keys: &CpuKeys) -> CpuConfig {
    let CpuKeys {
        registration,
        refresh: _,
        release,
        query,
        replication,
        name_changes_max,
        queries_max,
    } = *keys;
    // These are guesses. A protocol that knows better calls `WorldPlan::set_default_times`.
    let registration = registration.unwrap_or(SimDuration::from_millis(1));
    let query = query.unwrap_or(SimDuration::from_micros(300));
    let refresh = given_times(keys).refresh_for(registration);
    let other = query;
    CpuConfig {
        registration,
        refresh,
        release,
        query,
        replication,
        other,
        name_changes_max,
        queries_max,
    }
}

pub(super) fn given_times(keys: &CpuKeys) -> GivenTimes {
    GivenTimes { registration: keys.registration, refresh: keys.refresh, query: keys.query }
}

pub(super) fn clock_plan(keys: &ClockKeys) -> ClockPlan {
    ClockPlan {
        offset_ns: keys.offset.clone().into_inner(),
        drift_ppb: keys.drift.clone().into_inner(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_of_keys_are_those_of_the_simulator() {
        let empty = Table::default();
        assert_eq!(disk_params(&DiskKeys::read(&empty)), DiskParams::default());
        assert_eq!(clock_plan(&ClockKeys::read(&empty)), ClockPlan::default());
        assert_eq!(
            winstorm_language::tables::ScenarioKeys::read(&empty).epoch,
            crate::EPOCH_UNIX_S
        );
    }
}
