//! Compares the headline metrics with distributions that are derived from the timers alone.
//!
//! `docs/protocols/closed-form.md` has the derivations. No constant in this file comes from the simulator's
//! code. The seeds are fixed, so the tests are deterministic. Run them with `--nocapture` to print
//! the measured values of that page.

use crate::lab::{self, plan_of, run_plan, with_seed};
use winstorm_scenario::metrics::RunResult;

const SEEDS: u64 = 200;
/// The pull interval of the WINS scenarios, in seconds.
const PULL: f64 = 1800.0;
/// The time from the newcomer's registration to the end of the outage, in seconds.
const ISOLATED: f64 = 89.5 * 60.0;
/// The heartbeat interval, in seconds.
const HEARTBEAT: f64 = 1.2;
const CONVERGENCE: &str = "fault.wan.convergence_time";
const DOWNTIME: &str = "cluster.files.downtime";

/// A predicted distribution of a time: `start + unit * X`, where X has the distribution function
/// `cdf` on `0..=width` and the mean `mean`.
#[derive(Copy, Clone)]
struct Prediction {
    start: f64,
    unit: f64,
    width: f64,
    mean: f64,
    cdf: fn(f64) -> f64,
}

/// The wait for the next pull: uniform.
const ONE_WAIT: Prediction =
    Prediction { start: 0.0, unit: PULL, width: 1.0, mean: 0.5, cdf: |x| x };

/// The sum of two waits: triangular.
const TWO_WAITS: Prediction = Prediction {
    width: 2.0,
    mean: 1.0,
    cdf: |x| if x < 1.0 { x * x / 2.0 } else { 1.0 - (2.0 - x).powi(2) / 2.0 },
    ..ONE_WAIT
};

/// The sum of three waits: the Irwin-Hall distribution.
const THREE_WAITS: Prediction = Prediction {
    width: 3.0,
    mean: 1.5,
    cdf: |x| {
        let cube = |k: f64| (x - k).max(0.0).powi(3);
        (cube(0.0) - 3.0 * cube(1.0) + 3.0 * cube(2.0)) / 6.0
    },
    ..ONE_WAIT
};

/// The wait at the hub, plus the longest of the waits at three spokes.
const HUB: Prediction = Prediction {
    width: 2.0,
    mean: 1.25,
    cdf: |x| if x < 1.0 { x.powi(4) / 4.0 } else { x - 1.0 + (1.0 - (x - 1.0).powi(4)) / 4.0 },
    ..ONE_WAIT
};

/// Six heartbeats of silence, less the age of the last heartbeat, plus the wait for the next check.
const DETECTION: Prediction = Prediction { start: 5.0 * HEARTBEAT, unit: HEARTBEAT, ..TWO_WAITS };

impl Prediction {
    fn delayed(self, by: f64) -> Prediction {
        Prediction { start: self.start + by, ..self }
    }

    /// Returns the Kolmogorov-Smirnov statistic: the largest difference between the predicted
    /// distribution function and that of `sorted`.
    fn distance(&self, sorted: &[f64]) -> f64 {
        let n = sorted.len() as f64;
        let gaps = (0_u32..).zip(sorted).map(|(below, time)| {
            let predicted = (self.cdf)(((time - self.start) / self.unit).clamp(0.0, self.width));
            (predicted - f64::from(below) / n).max(f64::from(below + 1) / n - predicted)
        });
        gaps.fold(0.0, f64::max)
    }

    /// Returns `true` unless the Kolmogorov-Smirnov test rejects the prediction at the 1 % level.
    fn fits(&self, sorted: &[f64]) -> bool {
        self.distance(sorted) < 1.63 / (sorted.len() as f64).sqrt()
    }

    /// Asserts that the distribution, the mean and the maximum of `sorted` agree with the
    /// prediction. `early` is the number of values that may lie below the predicted minimum.
    #[track_caller]
    fn assert_agrees(&self, name: &str, sorted: &[f64], early: usize) {
        let n = sorted.len() as f64;
        let mean = sorted.iter().sum::<f64>() / n;
        let (min, max) = (sorted[0], sorted[sorted.len() - 1]);
        let distance = self.distance(sorted);
        let measured =
            format!("{name}: min {min:.2}, mean {mean:.2}, max {max:.2}, D {distance:.3}");
        println!("{measured}");
        assert!(self.fits(sorted), "{measured}");
        let variance = sorted.iter().map(|time| (time - mean).powi(2)).sum::<f64>() / (n - 1.0);
        let error = mean - (self.start + self.unit * self.mean);
        assert!(error.abs() < 3.0 * (variance / n).sqrt(), "{measured}");
        // The derivations neglect the time that messages and disks take.
        let slack = self.unit / 100.0;
        assert!(sorted[early] > self.start - slack, "{measured}");
        assert!(max < self.start + self.unit * self.width + slack, "{measured}");
    }
}

fn sweep(scenario: &str, overrides: &[&str], seeds: u64) -> Vec<RunResult> {
    let plan = plan_of(format!("scenarios/closed-form/{scenario}.toml"), overrides);
    (1..=seeds).map(|seed| run_plan(&plan, with_seed(seed))).collect()
}

/// Returns the largest value of `metric` in each run, in ascending order.
fn values(runs: &[RunResult], metric: &str) -> Vec<f64> {
    let mut values = Vec::from_iter(runs.iter().map(|run| lab::figure(run, metric)));
    values.sort_by(f64::total_cmp);
    values
}

/// Checks the convergence time and the replication lag of a WINS scenario against `right`, and that
/// the test rejects each of the `wrong` predictions.
#[track_caller]
fn check_wins(scenario: &str, right: Prediction, wrong: &[Prediction]) {
    let runs = sweep(scenario, &[], SEEDS);
    let (convergence, lag) = (values(&runs, CONVERGENCE), values(&runs, "replication.lag"));
    right.assert_agrees(&format!("{scenario}, convergence time"), &convergence, 0);
    right.delayed(ISOLATED).assert_agrees(&format!("{scenario}, lag"), &lag, 0);
    for wrong in wrong {
        assert!(!wrong.fits(&convergence) && !wrong.delayed(ISOLATED).fits(&lag));
    }
}

#[test]
fn a_pair_converges_after_one_wait() {
    check_wins("pair", ONE_WAIT, &[TWO_WAITS, Prediction { unit: 0.75 * PULL, ..ONE_WAIT }]);
}

#[test]
#[ignore = "slow"]
fn a_chain_converges_after_one_wait_per_hop() {
    check_wins("chain", THREE_WAITS, &[TWO_WAITS, Prediction { unit: 3.0 * PULL, ..ONE_WAIT }]);
}

#[test]
#[ignore = "slow"]
fn a_hub_converges_when_its_last_spoke_has_pulled() {
    check_wins("hub", HUB, &[TWO_WAITS, THREE_WAITS]);
}

#[test]
fn a_fourth_failed_pull_delays_convergence_by_three_intervals() {
    let runs = sweep("pair", &["fault.wan.lasts=2h", "duration=7h"], SEEDS);
    let convergence = values(&runs, CONVERGENCE);
    // In 21 of 1,800 runs, the fourth pull is still connecting when the link returns, and succeeds.
    ONE_WAIT.delayed(3.0 * PULL).assert_agrees("pair, long outage", &convergence, 8);
    assert!(!ONE_WAIT.fits(&convergence));
}

#[test]
fn a_failover_takes_the_detection_time_plus_fixed_timers() {
    let runs = sweep("failover", &[], SEEDS);
    DETECTION.assert_agrees("detection time", &values(&runs, "cluster.detection_time"), 0);
    // The regroup's first stage and the arbitration, each rounded up to ticks of 0.3 s, and the
    // start of the service.
    let (downtime, fixed) = (values(&runs, DOWNTIME), 5.1 + 7.5 + 2.0);
    DETECTION.delayed(fixed).assert_agrees("downtime", &downtime, 0);
    assert!(!DETECTION.delayed(5.0 + 7.25 + 2.0).fits(&downtime), "without the rounding");
    let one_phase = Prediction { start: 6.0 * HEARTBEAT, unit: HEARTBEAT, ..ONE_WAIT };
    assert!(!one_phase.delayed(fixed).fits(&downtime), "without the age of the last heartbeat");
}

#[test]
fn servers_that_start_together_do_not_fit() {
    let runs = sweep("pair", &["host.wins-1.boot=00:00", "host.wins-2.boot=00:00"], 20);
    assert!(!ONE_WAIT.fits(&values(&runs, CONVERGENCE)));
    let runs = sweep("failover", &["host.node-{1..2}.boot=00:00"], 20);
    assert!(!DETECTION.fits(&values(&runs, "cluster.detection_time")));
}
