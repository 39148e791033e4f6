//! Simulated browsers beside real ones: what was measured on nmbd 4.17, and what Microsoft says of NT.
//!
//! Optimised builds take 100 seeds and keep `results/browsers/reality.md` true; others take a few, for the
//! rows that do not hang on chance.

mod laboratory;
mod nmbd;
mod nt;

const PAGE: &str = "results/browsers/reality.md";
const REFRESH: &str = "WINSTORM_REFRESH_REALITY";
const IS_FULL: bool = !cfg!(debug_assertions);
const SEEDS: u64 = if IS_FULL { 100 } else { 7 };

/// A real figure, and with it how the simulated ones are judged.
#[derive(Copy, Clone)]
enum Real {
    /// Least, median and most, in seconds; and the step of the timer behind it.
    Seconds([f64; 3], f64),
    /// A range of seconds or a count that the median must lie in.
    Between(f64, f64),
    /// A worst case in seconds: never passed by more than a timer step, and reached within one announcement
    /// period.
    Worst(f64),
    /// It must be so in this many of 100 runs; the text says how often it really was.
    Share(u64, &'static str),
}

/// The steps of elections and of nmbd's idle loop.
const ELECTION: f64 = 2.0;
const IDLE: f64 = 10.0;

/// Rows in the order in which they first came, each with a value for every seed.
#[derive(Default)]
struct Figures(Vec<(String, Real, Vec<f64>)>);

impl Figures {
    fn note(&mut self, what: &str, real: Real, value: f64) {
        match self.0.iter_mut().find(|row| row.0 == what) {
            Some(row) => row.2.push(value),
            None => self.0.push((what.into(), real, vec![value])),
        }
    }

    /// What must be so in every run.
    fn always(&mut self, what: &str, is_so: bool) {
        self.note(what, Real::Share(100, "always"), is_so.into());
    }

    /// A figure of which one value is known.
    fn about(&mut self, what: &str, real: f64, step: f64, value: f64) {
        self.note(what, Real::Seconds([real; 3], step), value);
    }
}

fn spread([least, median, most]: [f64; 3]) -> String {
    if most - least < 0.05 {
        format!("{median:.1}")
    } else {
        format!("{least:.1} / {median:.1} / {most:.1}")
    }
}

/// The cells of a row behind its name, and whether it holds.
fn judge(real: Real, values: &mut [f64]) -> (String, bool) {
    values.sort_by(f64::total_cmp);
    let ours @ [_, median, most] =
        [0, values.len() / 2, values.len() - 1].map(|place| values[place]);
    let inside =
        |low, high| ("median inside".to_string(), !IS_FULL || (low..=high).contains(&median));
    let (real, (rule, holds)) = match real {
        Real::Seconds(real @ [low, _, high], _) if high - low >= 5.0 => {
            (spread(real), inside(low, high))
        }
        Real::Seconds(real, step) => {
            (spread(real), (format!("median within {step}"), (median - real[1]).abs() <= step))
        }
        Real::Between(low, high) if low == high => {
            (low.to_string(), ("median equal".into(), median == low))
        }
        Real::Between(low, high) => (format!("{low} to {high}"), inside(low, high)),
        Real::Worst(worst) => (
            format!("{worst} at worst"),
            (
                "the worst within 720".into(),
                most <= worst + IDLE && (!IS_FULL || most >= worst - 720.0),
            ),
        ),
        Real::Share(least, real) => {
            let so = values.iter().sum::<f64>() as u64 * 100 / values.len() as u64;
            return (
                if least == 0 {
                    format!("{real} | {so} % | only shown")
                } else {
                    format!("{real} | {so} % | {least} % or more")
                },
                so >= least || !IS_FULL && least < 100,
            );
        }
    };
    (format!("{real} | {} | {rule}", spread(ours)), holds)
}

fn table(laboratories: &[fn(u64, &mut Figures)]) -> String {
    let mut figures = Figures::default();
    laboratories
        .iter()
        .for_each(|laboratory| (1..=SEEDS).for_each(|seed| laboratory(seed, &mut figures)));
    let mut text =
        "| figure | real | simulated | rule | holds |\n|---|---|---|---|---|\n".to_string();
    for (what, real, mut values) in figures.0 {
        let (cells, holds) = judge(real, &mut values);
        let verdict = match real {
            Real::Share(0, _) => "",
            _ if holds => "yes",
            _ => "**NO**",
        };
        text += &format!("| {what} | {cells} | {} |\n", verdict);
    }
    text
}

// browser rule: timing/*
#[test]
fn simulated_browsers_keep_the_times_of_real_ones() {
    let page = format!(
        "# Simulated browsers beside real ones\n\n\
         Written by `{REFRESH}=1 cargo test --release --test suite browser_reality::`, from \
         whole simulated runs\n\
         with {SEEDS} seeds each. Times are seconds; three are least, median and most. The \
         model was made knowing these\n\
         figures: they show that its mechanisms add up to them, and are no test on unseen data.\n\n\
         ## Samba\n\n\
         Real: nmbd 4.17.12 of Debian 12 in network namespaces, 241 starts in December 2026. C1 \
         to C9 are the nine\n\
         questions that were put to it.\n\n{}\n\
         ## Windows\n\n\
         Real: the Resource Kits, MS-BRWS 3.3.6, Q188001 and Q134985; for XP, captures.\n\n{}",
        table(nmbd::LABORATORIES),
        table(nt::LABORATORIES)
    );
    if IS_FULL && std::env::var_os(REFRESH).is_some() {
        std::fs::write(PAGE, &page).expect("the page can be written");
    }
    assert!(!page.contains("**NO**"), "\n{page}");
    assert!(
        !IS_FULL || std::fs::read_to_string(PAGE).is_ok_and(|kept| kept == page),
        "{PAGE} is out of date:\n{page}"
    );
}
