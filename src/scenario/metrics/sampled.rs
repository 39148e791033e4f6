//! What changes over time, as a row of a sweep keeps it: values at [`CELLS`] + 1 moments of a run, and as
//! many more around a short fault, which would be a few of those cells.

use super::result::{FaultSpan, Series};
use winstorm_base::SimDuration;

/// In how many cells the time from the first value to the last is divided.
pub const CELLS: usize = 240;
/// No more lines than this are kept of a run: a scenario may have a series a host.
const LINES_MAX: usize = 24;
/// The charts that tell the story of a fault, and are drawn a second time close to it.
const CLOSE: [&str; 2] = ["resolution", "names-known"];
/// A fault shorter than this part of the run cannot be seen in a chart of the whole.
const SLIVER: f64 = 1.0 / 5.0;
/// So many seconds before a moment count as the moment: sums of fractions are off by less.
const HAIR: f64 = 1e-6;

/// A value over time at equally distant moments; not a number where there was none.
#[derive(Clone, Debug)]
pub struct Sampled {
    /// The chart it belongs to.
    pub chart: String,
    /// Its name there.
    pub line: String,
    /// Its unit.
    pub unit: String,
    /// The moment of the first value, in seconds since the start of the run.
    pub from: f64,
    /// The moment of the last value.
    pub until: f64,
    /// [`CELLS`] + 1 values.
    pub values: Vec<f32>,
}

impl PartialEq for Sampled {
    fn eq(&self, other: &Sampled) -> bool {
        let bits = |s: &Sampled| s.values.iter().map(|v| v.to_bits()).collect::<Vec<_>>();
        (&self.chart, &self.line, &self.unit) == (&other.chart, &other.line, &other.unit)
            && (self.from, self.until) == (other.from, other.until)
            && bits(self) == bits(other)
    }
}

impl Sampled {
    /// Whether it is of this time: of a whole run, or around a fault.
    pub fn is_of(&self, (from, until): (f64, f64)) -> bool {
        (self.from - from).abs() < HAIR && (self.until - until).abs() < HAIR
    }

    /// The moment of a value.
    pub fn at(&self, cell: usize) -> f64 {
        self.from + (self.until - self.from) * cell as f64 / CELLS as f64
    }
}

/// What a run of this length keeps of its series: of those that tell the story of a fault also the time
/// around the first one, which all runs have in common, and around the one that tells most.
pub fn sample(series: &[Series], faults: &[FaultSpan], duration: SimDuration) -> Vec<Sampled> {
    let finite = |s: &&Series| s.points.iter().any(|p| p.1.is_finite());
    let end = duration.as_secs_f64();
    let told = [faults.first(), faults.get(telling(faults))];
    let one = |s: &Series| {
        let mut kept = vec![between(s, (0.0, end))];
        for span in told.iter().flatten().filter_map(|fault| close_up(&s.chart, fault, end)) {
            if !kept.iter().any(|known| known.is_of(span)) {
                kept.push(between(s, span));
            }
        }
        kept
    };
    let kept = series.iter().filter(finite).take(LINES_MAX);
    kept.flat_map(|s| -> Vec<Sampled> { one(s) }).collect()
}

/// The first fault that did anything, as far as is known: one that stopped no packet has nothing to show.
pub fn telling(faults: &[FaultSpan]) -> usize {
    let idle = |fault: &FaultSpan| fault.packets.is_some_and(|packets| packets.count == 0);
    faults.iter().position(|fault| !idle(fault)).unwrap_or(0)
}

/// From when until when a chart is drawn a second time: from a little before a fault to a while after its
/// end. `None` for a chart that has nothing to say of faults, and if the fault can be seen well enough.
pub fn close_up(chart: &str, fault: &FaultSpan, end: f64) -> Option<(f64, f64)> {
    if !CLOSE.contains(&chart) {
        return None;
    }
    let long = (fault.until - fault.from).max(end / 400.0);
    let (from, until) = ((fault.from - long / 3.0).max(0.0), (fault.until + long).min(end));
    (until - from <= end * SLIVER).then_some((from, until))
}

fn between(series: &Series, (from, until): (f64, f64)) -> Sampled {
    let (chart, line, unit) = (series.chart.clone(), series.line.clone(), series.unit.clone());
    let mut sampled = Sampled { chart, line, unit, from, until, values: Vec::new() };
    let moments: Vec<f64> = (0..=CELLS).map(|cell| sampled.at(cell)).collect();
    sampled.values = match series.steps {
        true => moments.iter().map(|&at| held(&series.points, at)).collect(),
        false => windows(&series.points, &moments),
    };
    sampled
}

/// The value that holds at a moment.
fn held(points: &[(f64, f64)], at: f64) -> f32 {
    match points.partition_point(|p| p.0 <= at + HAIR) {
        0 => f32::NAN,
        n => points[n - 1].1 as f32,
    }
}

/// The value of the window that begins at each moment or that it lies in; none where a window is missing.
fn windows(points: &[(f64, f64)], moments: &[f64]) -> Vec<f32> {
    let mut gaps: Vec<f64> = points.windows(2).map(|w| w[1].0 - w[0].0).collect();
    gaps.sort_by(f64::total_cmp);
    let usual = gaps.get(gaps.len().saturating_sub(1) / 2).copied().unwrap_or(f64::INFINITY);
    let value = |&at: &f64| match points.get(points.partition_point(|p| p.0 <= at + HAIR)) {
        Some(&(end, value)) if end - at <= usual + HAIR => value as f32,
        _ => f32::NAN,
    };
    moments.iter().map(value).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(chart: &str, steps: bool, points: Vec<(f64, f64)>) -> Series {
        Series { chart: chart.into(), line: "l".into(), unit: "%".into(), steps, points }
    }

    #[test]
    fn what_holds_is_sampled_and_a_missing_window_stays_missing() {
        let duration = SimDuration::from_secs(240);
        let of = |steps, points| sample(&[series("c", steps, points)], &[], duration).remove(0);
        let held = of(true, vec![(10.0, 1.0), (20.5, 2.0)]);
        assert!(held.values[9].is_nan() && held.values.len() == CELLS + 1);
        assert_eq!((held.values[10], held.values[20], held.values[21]), (1.0, 1.0, 2.0));
        let windows = of(false, vec![(60.0, 5.0), (120.0, 6.0), (240.0, 7.0)]);
        assert_eq!((windows.values[1], windows.values[61], windows.values[200]), (5.0, 6.0, 7.0));
        assert!(windows.values[150].is_nan(), "no window ended at 180");
        assert_eq!((windows.values[59], windows.values[60]), (5.0, 6.0), "a window begins at 60");
    }

    #[test]
    fn around_a_short_fault_the_moments_lie_closer_together() {
        let duration = SimDuration::from_secs(86_400);
        let outage = FaultSpan { from: 32_400.0, until: 34_200.0, ..FaultSpan::default() };
        let known =
            series("names-known", true, vec![(0.0, 800.0), (32_400.0, 0.0), (34_230.0, 850.0)]);
        let lines = sample(&[known], &[outage], duration);
        let [whole, close] = &lines[..] else { panic!("{lines:?}") };
        assert!(whole.is_of((0.0, 86_400.0)) && !close.is_of((0.0, 86_400.0)));
        let back = |s: &Sampled| (1..=CELLS).find(|&i| s.values[i - 1] == 0.0 && s.values[i] > 0.0);
        let back = [whole, close].map(|s| s.at(back(s).expect("it comes back")));
        assert_eq!(back[0], 34_560.0, "the next of 240 moments of a day");
        assert!((34_230.0..34_250.0).contains(&back[1]), "{back:?}");
    }
}
