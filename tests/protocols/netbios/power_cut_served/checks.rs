//! The invariants that must hold after a power cut.

use super::*;

/// Upper bound on the writes and syncs during startup. The second power cut falls within them.
const START_OPERATIONS: u64 = 30;

/// Cuts the power after `stop` operations and again during the following startup, then checks what
/// remains.
pub(super) fn check_power_cut(setup: Setup, stop: u64, seed: u64) -> Result<(), String> {
    let disk = Disk::new(DiskParams::default());
    disk.stop_after(stop);
    let left = run(setup, &disk);
    let now = left.as_ref().map_or(SimTime::ZERO + SimDuration::from_secs(1), |(left, _)| left.now);
    let mut rng = RngFactory::new(seed).stream(&format!("cut/{stop}"));
    disk.apply_loss(DiskLoss::PowerCut, now, &mut rng);
    disk.stop_after(rng.below(START_OPERATIONS));
    drop(open(&disk, setup));
    disk.apply_loss(DiskLoss::PowerCut, now, &mut rng);
    check_recovery(setup, &disk, left.map(|(left, _)| left))
}

/// Checks that the server recovers from what a simulated run left on `disk`. The disk must be
/// working again when this is called.
pub(super) fn check_recovery(
    setup: Setup,
    disk: &Disk,
    left: Option<RunState>,
) -> Result<(), String> {
    let store = open(disk, setup).map_err(|error| format!("does not open: {error}"))?;
    let loaded = store.load().map_err(|error| format!("cannot be read: {error}"))?;
    let Some(left) = left else { return Ok(()) };
    nothing_promised_is_missing(&left, &loaded)?;
    backup_is_absent_or_complete(disk, &left)?;
    restarted(setup, disk, store, left)
}

fn nothing_promised_is_missing(left: &RunState, loaded: &LoadedStore) -> Result<(), String> {
    let held: SortedMap<_, _> = loaded.records.iter().map(|record| (record.name, record)).collect();
    for (name, history) in &left.histories {
        let found = held.get(name).map(|&record| record.clone());
        if !history.states[history.promised..].contains(&found) {
            let promised = &history.states[history.promised];
            return Err(format!("{name} was promised as {promised:?} and is {found:?}"));
        }
    }
    match held.keys().find(|name| !left.histories.contains_key(name)) {
        Some(name) => Err(format!("{name} was never registered")),
        None => Ok(()),
    }
}

fn backup_is_absent_or_complete(disk: &Disk, left: &RunState) -> Result<(), String> {
    if !disk.exists("backup") {
        return match left.backups {
            0 => Ok(()),
            taken => Err(format!("{taken} backups were taken, none is there")),
        };
    }
    let backup = WinsStore::open(disk.open("backup")).map_err(|error| error.to_string())?;
    let records = backup.load().map_err(|error| error.to_string())?.records;
    match records.len() {
        0..12 => Err(format!("the backup has only {} records", records.len())),
        _ => Ok(()),
    }
}

/// Restarts the server under test, lets it replicate with its partner, and compares the two
/// servers.
fn restarted(setup: Setup, disk: &Disk, store: WinsStore, left: RunState) -> Result<(), String> {
    let setup = Setup { injected_bug: InjectedBug::Nothing, ..setup };
    let mut world = World::stopped(setup, disk, store);
    world.servers[1] = left.partner;
    world.now = left.now + SimDuration::from_secs(60);
    world.partner_tickets = left.partner_tickets;
    world.streams.accepted = 1000;
    world.break_streams();
    world.start_subject().ok_or("the disk works again")?;
    world.register(0, 99);
    let table = &world.servers[0].core().names;
    let fresh = table.get(&name("PC-0-99"), &ScopeId::none()).ok_or("nothing is registered")?;
    if fresh.version <= left.highest_version {
        return Err(format!("version {} is used again", fresh.version));
    }
    world.register(1, 99);
    for _ in 0..4 {
        for server in 0..2 {
            world.now += SimDuration::from_mins(10);
            world.deadlines();
            world.settle(1).ok_or("the disk works again")?;
            world.pull(server);
            world.settle(1).ok_or("the disk works again")?;
        }
    }
    for (owner, from, at) in [(SUBJECT, 0, 1), (PARTNER, 1, 0)] {
        let there = &world.servers[at].core().names;
        for record in world.servers[from].core().names.iter() {
            if record.owner.address() != owner || record.state == RecordState::Released {
                continue;
            }
            let copy = there.get(&record.name, &ScopeId::none());
            let revision = |record: &NameRecord| (record.owner, record.version, record.state);
            if copy.as_deref().map(revision) != Some(revision(&record)) {
                return Err(format!("{} of {owner} is missed: {copy:?}", record.name));
            }
        }
    }
    Ok(())
}
