//! Differential test of a simulated WINS server's two stores. Under the same changes and power
//! cuts, the name table with its undo log must behave like `redb`.

use crate::lab;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, RngFactory, RngStream, SimDuration, SimTime, WallTime};
use winstorm_netbios::host::SimulatedStore;
use winstorm_netbios::wins::*;
use winstorm_sim::disk::{Disk, DiskLoss, DiskParams};
use winstorm_wire::ScopeId;

const OTHER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

/// A server with its store and disk.
struct StoreBench {
    disk: Disk,
    store: SimulatedStore,
    server: WinsServer,
}

fn new_server() -> WinsServer {
    let (address, profile) = (Ipv4Addr::new(10, 0, 0, 1), WinsProfile::new(WinsVersion::W2k3, 0));
    let config = WinsConfig { address, profile, partners: Vec::new() };
    WinsServer::new(config, RngFactory::new(1).stream("wins"))
}

impl StoreBench {
    fn new(has_file: bool) -> StoreBench {
        let (disk, store) = (Disk::new(DiskParams::default()), SimulatedStore::new(has_file));
        StoreBench { disk, store, server: new_server() }
    }

    fn start(&mut self, now: SimTime) -> LoadedStore {
        let loaded = self.store.open(self.disk.open("wins.mdb")).expect("it opens");
        self.server.share_records(&RecordPool::default());
        self.server.enable_undo();
        self.server.load(loaded.clone());
        self.deliver(WinsInput::Start, now);
        loaded
    }

    fn deliver(&mut self, input: WinsInput<'_>, time: SimTime) {
        let mut out = Outbox::default();
        self.server.handle(input, Now { time, wall: WallTime(time.0) }, &mut out);
        for item in &out.items {
            match item {
                WinsOutput::Store(op) => self.store.apply(op, &out),
                WinsOutput::Undo(op) => self.store.note_undo(op, &out),
                _ => {}
            }
        }
    }

    /// Commits and returns the time at which the disk finishes.
    fn commit(&mut self, now: SimTime) -> SimTime {
        self.store.commit().expect("it is written");
        self.disk.submit(now).unwrap_or(now)
    }

    fn records(&self) -> Vec<NameRecord> {
        self.server.core().names.iter().map(|record| record.into_owned()).collect()
    }

    fn end(&mut self, how: Option<DiskLoss>, now: SimTime, rng: &mut RngStream) {
        match how {
            None => self.disk.program_stopped(),
            Some(how) => _ = self.disk.apply_loss(how, now, rng),
        }
        self.store.close(std::mem::replace(&mut self.server, new_server()).into_names());
    }
}

fn put(name: &str, version: u64, addresses: u64) -> PutRecord {
    PutRecord {
        name: name.parse().expect("a name"),
        scope: ScopeId::none(),
        kind: if addresses == 1 { NameKind::Unique } else { NameKind::Multihomed },
        state: RecordState::Active,
        is_static: false,
        owner: Some(OTHER),
        version: Some(VersionId(version)),
        addresses: (1..=addresses).map(|n| Ipv4Addr::new(10, 1, version as u8, n as u8)).collect(),
        member_owner: None,
    }
}

/// Applies the same random changes of every kind to both stores.
fn change(both: &mut [StoreBench; 2], now: SimTime, rng: &mut RngStream) {
    for _ in 0..=rng.below(20) {
        let version = rng.between(1, 1 << 20);
        let mut record = put(&format!("PC{}", rng.below(30)), version, rng.between(1, 3));
        if rng.below(5) == 0 {
            record.scope = ScopeId::replicated(b"lab").expect("a scope");
        }
        let (kind, owner) = (rng.below(40), Owner(OTHER));
        for bench in both.iter_mut() {
            let PutRecord { name, scope, .. } = record.clone();
            let action = match kind {
                0 => OperatorAction::DeleteOwner { owner: OTHER },
                1..10 => OperatorAction::DeleteRecord { name, scope },
                // A version far above the counter forces a new reservation.
                10..13 => OperatorAction::PutRecord(PutRecord { owner: None, ..record.clone() }),
                _ => OperatorAction::PutRecord(record.clone()),
            };
            bench.deliver(WinsInput::Operator(action), now);
            if kind % 4 == 3 {
                let op = StoreOp::OwnerMaximum { owner, version: VersionId(version) };
                bench.store.apply(&op, &Outbox::default());
            }
        }
    }
}

#[test]
fn the_same_comes_back_from_both_after_the_same_cuts() {
    // Count the cuts compared, the cuts during a commit, and how many of those commits took effect
    // in each store.
    let (mut compared, mut interrupted, mut counted) = (0, 0, [0, 0]);
    for seed in 0..150 {
        let rng = &mut RngFactory::new(seed).stream("cuts");
        let (mut both, mut now) = ([false, true].map(StoreBench::new), SimTime::ZERO);
        both.iter_mut().for_each(|bench| _ = bench.start(now));
        for _ in 0..6 {
            for _ in 0..=rng.below(3) {
                change(&mut both, now, rng);
                now =
                    both.each_mut().map(|bench| bench.commit(now)).into_iter().max().expect("two");
                both.iter_mut().for_each(|bench| bench.store.durable());
            }
            // Make changes that become durable, then some that may be in flight, then some that are
            // never committed.
            let mut possible = vec![both[0].records()];
            let mut cut_at = [now; 2];
            if rng.below(2) == 0 {
                change(&mut both, now, rng);
                let done = both.each_mut().map(|bench| bench.commit(now));
                let thousandths = rng.below(1200);
                cut_at = done.map(|done| now + done.since(now) * thousandths / 1000);
                possible.truncate(usize::from(thousandths < 1000));
                possible.push(both[0].records());
            }
            change(&mut both, now, rng);
            let how = match rng.below(12) {
                0 => Some(DiskLoss::Wipe),
                1 | 2 => None,
                3..6 => Some(DiskLoss::Crash),
                _ => Some(DiskLoss::PowerCut),
            };
            match how {
                Some(DiskLoss::Wipe) => possible = vec![Vec::new()],
                None => possible = possible.split_off(possible.len() - 1),
                Some(_) => {}
            }
            now += SimDuration::from_secs(10);
            let [table, file] = [0, 1].map(|n| {
                both[n].end(how, cut_at[n], rng);
                both[n].start(now)
            });
            let places = [&table, &file]
                .map(|back| possible.iter().position(|records| *records == back.records));
            assert!(places.iter().all(Option::is_some), "seed {seed}, {how:?}: {places:?}");
            if let [before, after] = &possible[..] {
                interrupted += 1;
                (0..2).for_each(|n| counted[n] += places[n].unwrap_or(0));
                // Stop if the stores have randomly diverged, or may have diverged without any
                // record showing it.
                if places[0] != places[1] || before == after {
                    break;
                }
            }
            assert_eq!(table, file, "seed {seed}, {how:?}");
            compared += 1;
        }
    }
    println!("{compared} compared; of {interrupted} interrupted commits {counted:?} counted");
    assert!(compared > 400 && interrupted > 100);
    assert!(counted.iter().all(|&n| n > 10) && counted[0].abs_diff(counted[1]) * 8 < interrupted);
}

#[test]
fn commits_and_starts_take_about_as_long_in_both() {
    let (mut both, mut now) = ([false, true].map(StoreBench::new), SimTime::ZERO);
    let (rng, mut machines, mut ratios) = (&mut RngFactory::new(1).stream("names"), 0, Vec::new());
    let mut wait = |done: [SimTime; 2], now: &mut SimTime| {
        ratios.push(done[0].since(*now).0 * 100 / done[1].since(*now).0);
        *now = done[0].max(done[1]);
    };
    while machines < 3000 {
        both.iter_mut().for_each(|bench| _ = bench.start(now));
        wait(both.each_mut().map(|bench| bench.commit(now)), &mut now);
        for more in [1, 3, 1 + machines / 30, 1 + machines / 3] {
            for _ in 0..more {
                let (name, at) = (rng.below(1_000_000), now);
                for suffix in ["00", "03", "20"] {
                    let action =
                        OperatorAction::PutRecord(put(&format!("PC{name}#{suffix}"), name, 1));
                    both.iter_mut()
                        .for_each(|bench| bench.deliver(WinsInput::Operator(action.clone()), at));
                }
            }
            machines += more;
            wait(both.each_mut().map(|bench| bench.commit(now)), &mut now);
        }
        both.iter_mut().for_each(|bench| bench.end(Some(DiskLoss::PowerCut), now, rng));
    }
    ratios.sort_unstable();
    println!("table in per cent of redb: {ratios:?}");
    let at = |percent: usize| ratios[(ratios.len() - 1) * percent / 100];
    assert!((90..=110).contains(&at(50)) && at(10) >= 75 && at(90) <= 133, "{ratios:?}");
    assert!(at(0) >= 50 && at(100) <= 200, "{ratios:?}");
    assert!(both[0].disk.memory() * 20 < both[1].disk.memory());
}

/// Returns a metric of one scenario with the table store and with the `redb` store.
fn with_both((clients, boot): (u32, &str), more: &str, metric: &str) -> [f64; 2] {
    ["table", "redb"].map(|store| {
        let result = lab::run(&format!(
            r#"
title = "one server"
duration = "10min"
subnet.lan = "10.1.0.0/16"
host.wins.on = "lan"
host.wins.wins = {{ commit = "strict", store = "{store}" }}
host."pc-{{1..{clients}}}" = {{ on = "lan", boot = "{boot}", nbt.servers = ["wins"] }}
{more}
"#
        ));
        result
            .metrics
            .iter()
            .find(|candidate| candidate.name == metric)
            .map_or(0.0, |metric| metric.max)
    })
}

#[test]
fn a_storm_is_committed_about_as_often_in_both() {
    let [table, file] = with_both((300, "1min"), "", "server.wins.commits");
    // Names that arrive in sorted order touch fewer pages than the table is charged for.
    assert!((0.7..1.1).contains(&(table / file)), "{table} and {file}");
}

#[test]
fn a_server_needs_room_to_start() {
    let restart =
        r#"step = [{ at = "4min", stop_wins = "wins" }, { at = "5min", start_wins = "wins" }]"#;
    let failures = |more: &str| with_both((40, "1min..10min"), more, "events.4224");
    assert_eq!(failures(restart), [0.0; 2]);
    // Whether `redb` needs space depends on how much it happens to have preallocated.
    let full_disk = format!("{restart}\nfault = [{{ at = '3min', full_disk = 'wins' }}]");
    assert_eq!(failures(&full_disk)[0], 1.0);
    for (capacity, fits) in [("60kB", false), ("400kB", true)] {
        let disk = format!("host.wins.disk.capacity = '{capacity}'");
        let commits = with_both((1, "1min"), &disk, "server.wins.commits");
        assert_eq!(commits.map(|count| count > 0.0), [fits; 2], "{capacity}");
    }
}

#[test]
fn a_scenario_chooses_the_store_and_a_cluster_has_the_file() {
    let with = |store: &str| {
        let text = lab::SITES.replace("wins = { ", &format!("wins = {{ {store}"));
        assert!(store.is_empty() || text != lab::SITES);
        lab::run(&text).digest
    };
    assert_eq!(with(""), with("store = \"table\", "));
    assert_ne!(with(""), with("store = \"redb\", "));
    let file = "scenarios/cluster/replicate-or-cluster.toml";
    let text =
        std::fs::read_to_string(winstorm_test_support::root().join(file)).expect("it is shipped");
    let text = text.replace("server\" = { ", "server\" = { store = \"table\", ");
    let (overrides, no_files) = (["vary.design=both".into()], |_: &str| Err(String::new()));
    let refused = winstorm_scenario::load(&lab::plugins(), file, &text, &overrides, &no_files);
    assert!(refused.is_err_and(|why| why.to_string().contains("needs a database file")));
}
