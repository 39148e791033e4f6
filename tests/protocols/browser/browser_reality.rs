//! Compares simulated browsers with real ones: measurements of nmbd 4.17, and Microsoft's
//! documentation of NT.
//!
//! At full size, the test runs 100 seeds and keeps `results/comparisons/browsers/reality.md` up to date. A
//! small test runs a few seeds, for the rows that do not depend on randomness.

mod laboratory;
mod nmbd;
mod nt;

use winstorm_test_size::{is_full_size, sized};
use winstorm_test_support::generated;

const PAGE: &str = "results/comparisons/browsers/reality.md";

fn seed_count() -> u64 {
    sized(100, 7)
}

/// A value from real systems against which simulated results are checked. The variant determines
/// how the comparison is made.
#[derive(Copy, Clone)]
enum Reference {
    /// Minimum, median and maximum in seconds, and the resolution of the underlying timer.
    Seconds([f64; 3], f64),
    /// A range, in seconds or as a count, that must contain the median.
    Between(f64, f64),
    /// The worst-case time in seconds. The longest simulated time may be at most one timer step
    /// above this value, and at most one announcement period below it.
    Worst(f64),
    /// A required frequency. The first field is the number of runs out of 100 in which a condition
    /// must hold. The second field describes how often the condition held on real systems.
    Share(u64, &'static str),
}

/// Timer resolution of elections, in seconds.
const ELECTION: f64 = 2.0;
/// Timer resolution of nmbd's idle loop, in seconds.
const IDLE: f64 = 10.0;

/// The rows of a table that compares simulated values with real measurements.
#[derive(Default)]
struct Figures(Vec<Row>);

struct Row {
    what: String,
    real: Reference,
    /// The simulated values from all seeds.
    values: Vec<f64>,
}

impl Figures {
    /// Records a simulated `value` in the row `what`.
    fn note(&mut self, what: &str, real: Reference, value: f64) {
        match self.0.iter_mut().find(|row| row.what == what) {
            Some(row) => row.values.push(value),
            None => self.0.push(Row { what: what.into(), real, values: vec![value] }),
        }
    }

    /// Records the simulated `value` in the row `what`, for comparison with the single real count
    /// `real`.
    fn count(&mut self, what: &str, real: f64, value: usize) {
        self.note(what, Reference::Between(real, real), value as f64);
    }

    /// Records a condition that must hold in every run.
    fn always(&mut self, what: &str, is_so: bool) {
        self.note(what, Reference::Share(100, "always"), is_so.into());
    }

    /// Records the simulated `value` in the row `what`, for comparison with the single real
    /// measurement `real`. `step` is the resolution of the underlying timer in seconds.
    fn about(&mut self, what: &str, real: f64, step: f64, value: f64) {
        self.note(what, Reference::Seconds([real; 3], step), value);
    }
}

fn spread([least, median, most]: [f64; 3]) -> String {
    if most - least < 0.05 {
        format!("{median:.1}")
    } else {
        format!("{least:.1} / {median:.1} / {most:.1}")
    }
}

/// Returns the cells that follow a row's name, and whether the row passes.
fn evaluate(real: Reference, values: &mut [f64]) -> (String, bool) {
    values.sort_by(f64::total_cmp);
    let ours @ [_, median, most] =
        [0, values.len() / 2, values.len() - 1].map(|place| values[place]);
    let inside = |low, high| {
        ("median in range".to_string(), !is_full_size() || (low..=high).contains(&median))
    };
    let (real, (rule, holds)) = match real {
        Reference::Seconds(real @ [low, _, high], _) if high - low >= 5.0 => {
            (spread(real), inside(low, high))
        }
        Reference::Seconds(real, step) => {
            (spread(real), (format!("median within {step}"), (median - real[1]).abs() <= step))
        }
        Reference::Between(low, high) if low == high => {
            (low.to_string(), ("median equal".into(), median == low))
        }
        Reference::Between(low, high) => (format!("{low} to {high}"), inside(low, high)),
        Reference::Worst(worst) => {
            let holds = most <= worst + IDLE && (!is_full_size() || most >= worst - 720.0);
            (format!("{worst} at worst"), ("worst case within 720".into(), holds))
        }
        Reference::Share(least, real) => {
            let share = values.iter().sum::<f64>() as u64 * 100 / values.len() as u64;
            let rule = if least == 0 { "not checked".into() } else { format!("{least} % or more") };
            let holds = share >= least || !is_full_size() && least < 100;
            return (format!("{real} | {share} % | {rule}"), holds);
        }
    };
    (format!("{real} | {} | {rule}", spread(ours)), holds)
}

fn table(laboratories: &[fn(u64, &mut Figures)]) -> String {
    let mut figures = Figures::default();
    for laboratory in laboratories {
        (1..=seed_count()).for_each(|seed| laboratory(seed, &mut figures));
    }
    let mut text =
        "| figure | real | simulated | criterion | passes |\n|---|---|---|---|---|\n".to_string();
    for Row { what, real, mut values } in figures.0 {
        let (cells, holds) = evaluate(real, &mut values);
        let verdict = match real {
            Reference::Share(0, _) => "",
            _ if holds => "yes",
            _ => "**NO**",
        };
        text += &format!("| {what} | {cells} | {verdict} |\n");
    }
    text
}

// browser rule: timing/*
#[test]
fn generated_comparison_with_real_browsers_holds() {
    let seeds = seed_count();
    let page = format!(
        "# Simulated browsers compared with real browsers\n\n`cargo xtask regenerate` generates \
         this page from complete simulation runs with {seeds} seeds each.\nTimes are in seconds; \
         three values are the minimum, median and maximum. The real figures were known when the \
         model\nwas written, so they show that its mechanisms reproduce them, and are not a test \
         on unseen data.\n\n## Samba\n\nThe real figures are from 241 starts of nmbd 4.17.12 \
         (Debian 12) in network namespaces in December 2026.\nC1 to C9 identify the nine \
         experiments.\n\n{}\n## Windows\n\nThe real figures are from the Resource Kits, MS-BRWS \
         3.3.6, Q188001 and Q134985, and for XP from captures.\n\n{}",
        table(nmbd::LABORATORIES),
        table(nt::LABORATORIES)
    );
    assert!(!page.contains("**NO**"), "\n{page}");
    if is_full_size() {
        generated::check(PAGE, page);
    }
}
