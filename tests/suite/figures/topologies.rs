//! Holds the chart of the template `topology` against a model that knows only the timers.
//!
//! In the model, each server pulls from all its partners once in an interval, at a phase of its own, and
//! nothing else takes time. It shares no code with the simulator but the random numbers.

use crate::support::workspace::Workspace;
use winstorm_base::RngFactory;

/// The pull interval in seconds.
const INTERVAL: u64 = 1800;
/// The computers that start at each site. Only the time within an interval matters to the lag.
const COMPUTERS: usize = 50;
const MODEL_RUNS: usize = 400;
const TOPOLOGIES: [&str; 3] = ["star", "ring", "mesh"];

fn are_partners(topology: &str, sites: usize, one: usize, other: usize) -> bool {
    match topology {
        "star" => one == 0 || other == 0,
        "ring" => (one + 1) % sites == other || (other + 1) % sites == one,
        _ => true,
    }
}

/// Returns the longest lag of each run of the model, in minutes and in ascending order.
fn longest_lags(topology: &str, sites: usize) -> Vec<f64> {
    let mut random = RngFactory::new(1).stream("timers");
    let mut lags = Vec::new();
    for _ in 0..MODEL_RUNS {
        let phases = Vec::from_iter((0..sites).map(|_| random.below(INTERVAL)));
        let mut longest = 0;
        for origin in (0..sites * COMPUTERS).map(|computer| computer % sites) {
            let start = random.below(INTERVAL);
            // Dijkstra's algorithm, in which an edge takes the time until the next pull.
            let mut waiting = Vec::from_iter((0..sites).map(|server| (u64::MAX, server)));
            waiting[origin].0 = start;
            while let Some(first) = (0..waiting.len()).min_by_key(|&index| waiting[index]) {
                let (now, from) = waiting.swap_remove(first);
                longest = longest.max(now - start);
                for (arrival, to) in &mut waiting {
                    if are_partners(topology, sites, from, *to) {
                        let wait = (phases[*to] + INTERVAL - now % INTERVAL) % INTERVAL;
                        *arrival = (*arrival).min(now + wait);
                    }
                }
            }
        }
        lags.push(longest as f64 / 60.0);
    }
    lags.sort_by(f64::total_cmp);
    lags
}

#[test]
#[ignore = "needs many runs"]
fn the_medians_of_star_ring_and_mesh_are_those_of_the_timers() {
    let here = Workspace::with(&["topology"]);
    here.run(0, "sweep topology.toml --seeds 1..60 --vary let.sites=3,6,12 --out out");
    let table = here.read("out/charts/replication-lag-worst-per-run.csv");
    let rows = Vec::from_iter(table.lines().skip(1).map(|row| Vec::from_iter(row.split(','))));
    assert_eq!(rows.len(), 9);
    for row in rows {
        let [sites, median] = [row[1], row[2]].map(|cell| cell.parse::<f64>().expect("a number"));
        let fits = |topology: &str| {
            // In 99 of 100 sweeps, the median of 60 runs is in the middle third of the distribution. The
            // margin of half a minute is for the transfers.
            let lags = longest_lags(topology, sites as usize);
            (lags[MODEL_RUNS / 3] - 0.5..lags[2 * MODEL_RUNS / 3] + 0.5).contains(&median)
        };
        assert!(fits(row[0]), "{row:?}");
        // A ring of three is a mesh.
        let fitting = TOPOLOGIES.into_iter().filter(|topology| fits(topology));
        assert!(sites == 3.0 || fitting.count() == 1, "{row:?} fits another topology too");
    }
}

#[test]
#[ignore = "needs many runs"]
fn the_sweep_of_intervals_puts_the_lag_beside_the_load() {
    let here = Workspace::with(&["topology"]);
    let options = "--set vary.topology=star --vary host.wins-*.wins.pull_interval=5min,30min,2h";
    let metrics = "--metric replication.lag --metric net.busiest_link";
    here.run(0, &format!("sweep topology.toml {options} {metrics} --out out"));
    let medians = |chart: &str| {
        let table = here.read(&format!("out/charts/{chart}.csv"));
        let rows = table.lines().skip(1).map(|row| row.split(',').nth(1)?.parse().ok());
        Option::<Vec<f64>>::from_iter(rows).expect("numbers")
    };
    let (lag, load) =
        (medians("replication-lag-worst-per-run"), medians("traffic-on-the-busiest-link"));
    assert!(lag.len() == 3 && lag.is_sorted_by(|a, b| a < b), "{lag:?}");
    assert!(load.len() == 3 && load.is_sorted_by(|a, b| a > b), "{load:?}");
    let page = here.read("out/report.html");
    let (opening, _) = page.split_once("<nav>").expect("a table of contents");
    assert_eq!(opening.matches("<figure").count(), 2);
}
