//! Draws a panel chart: a few metrics side by side, each with its own axis and a bar for each
//! setting.
//!
//! A bar shows the median of the runs, which is also printed under it. Each dot is one run, from
//! left to right in seed order. A setting has the same colour in all panels.

use super::canvas::{Anchor, Shape, text_width};
use super::chart::{Chart, ChartLine, Panel, SIZE};
use super::draw::{AXIS, GRID, INK, MARGIN, SOFT, TEXT, colour, shorten, stroke, text};
use super::format::{ascending, quantile, value};
use super::ticks;

/// The maximum number of bars in a panel.
pub(super) const BARS_MAX: usize = 8;
/// The maximum number of dots per bar. More would merge into a blot.
const DOTS_MAX: usize = 100;
const GAP: f64 = 44.0;
const TOP: f64 = 170.0;
const BOTTOM: f64 = 70.0;

/// Draws the legend, panels, bars and dots. The chart must have at least one panel.
pub(super) fn draw(out: &mut Vec<Shape>, chart: &Chart) {
    legend(out, &chart.panels[0].lines);
    let count = chart.panels.len() as f64;
    let wide = (f64::from(SIZE.0) - 2.0 * MARGIN - GAP * (count - 1.0)) / count;
    for (index, panel) in chart.panels.iter().enumerate() {
        let left = MARGIN + index as f64 * (wide + GAP);
        one_panel(out, panel, left, left + wide);
    }
}

fn legend(out: &mut Vec<Shape>, lines: &[ChartLine]) {
    let mut x = MARGIN;
    for (index, line) in lines.iter().take(BARS_MAX).enumerate() {
        let (from, to) = ((x, 79.0), (x + 22.0, 91.0));
        out.push(Shape::Rect { from, to, colour: colour(index), alpha: 0.55 });
        let name = shorten(&line.name, TEXT, 240.0);
        text(out, (x + 30.0, 85.0), &name, TEXT, Anchor::Start, INK);
        x += 30.0 + text_width(&name, TEXT) + 26.0;
    }
}

fn one_panel(out: &mut Vec<Shape>, panel: &Panel, left: f64, right: f64) {
    let values = || panel.lines.iter().flat_map(|l| &l.points).map(|p| p.0);
    let whole = values().all(|v| v.fract() == 0.0);
    let (top_value, marks) = ticks::value(values().fold(0.0, f64::max), &panel.unit, whole);
    let room = right - left;
    text(out, (left, 122.0), &shorten(&panel.title, 16.0, room), 16.0, Anchor::Start, INK);
    text(out, (left, 144.0), &shorten(&panel.subtitle, TEXT, room), TEXT, Anchor::Start, SOFT);
    let bottom = f64::from(SIZE.1) - BOTTOM;
    let widest = marks.iter().map(|(_, l)| text_width(l, TEXT)).fold(0.0, f64::max);
    let plot = left + widest + 8.0;
    let y = |v: f64| bottom - (v / top_value).clamp(0.0, 1.0) * (bottom - TOP);
    for (mark, label) in &marks {
        let at = y(*mark);
        stroke(out, (plot, at), (right, at), 1.0, GRID);
        text(out, (plot - 8.0, at), label, TEXT, Anchor::End, SOFT);
    }
    let lines = &panel.lines[..panel.lines.len().min(BARS_MAX)];
    let slot = (right - plot) / lines.len().max(1) as f64;
    for (index, line) in lines.iter().enumerate() {
        let ink = colour(index);
        let (from, to) = (plot + slot * (index as f64 + 0.14), plot + slot * (index as f64 + 0.86));
        let middle = (from + to) / 2.0;
        let name = shorten(&line.name, TEXT, slot - 4.0);
        text(out, (middle, bottom + 20.0), &name, TEXT, Anchor::Middle, INK);
        let all: Vec<f64> = line.points.iter().map(|p| p.0).collect();
        if all.is_empty() {
            continue;
        }
        let median = quantile(&ascending(all.clone()), 500);
        let corner = (to, bottom);
        out.push(Shape::Rect { from: (from, y(median)), to: corner, colour: ink, alpha: 0.55 });
        stroke(out, (from, y(median)), (to, y(median)), 3.0, ink);
        let step = all.len().div_ceil(DOTS_MAX).max(1);
        let shown: Vec<f64> = all.into_iter().step_by(step).collect();
        for (i, v) in shown.iter().enumerate() {
            let x = from + (to - from) * (i as f64 + 0.5) / shown.len() as f64;
            out.push(Shape::Dot { at: (x, y(*v)), radius: 3.0, colour: INK, alpha: 0.45 });
        }
        let figure = shorten(&value(median, &panel.unit), TEXT, slot - 2.0);
        text(out, (middle, bottom + 42.0), &figure, TEXT, Anchor::Middle, SOFT);
    }
    stroke(out, (plot, bottom), (right, bottom), 1.0, AXIS);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_has_a_bar_of_its_median_and_everything_stays_inside() {
        let line = |name: &str, values: &[f64]| ChartLine::of_values(name.into(), values);
        let panel = |unit: &str, scale: f64| Panel {
            title: "Stale answers".into(),
            subtitle: "answers in a run".into(),
            unit: unit.into(),
            lines: vec![
                line("pair", &[9.0 * scale, 10.0 * scale, 30.0 * scale]),
                line("cluster", &[]),
                line("both", &[0.0, 0.0, 0.0]),
            ],
        };
        let panels = vec![panel("s", 400.0), panel("answers", 1.0), panel("names", 0.0)];
        let chart = Chart::panels("losses", "Losses".into(), panels);
        let mut out = Vec::new();
        draw(&mut out, &chart);
        let inside = |(x, y): (f64, f64)| {
            (0.0..=f64::from(SIZE.0)).contains(&x) && (0.0..=f64::from(SIZE.1)).contains(&y)
        };
        let (mut bars, mut dots, mut texts) = (0, 0, Vec::new());
        for shape in &out {
            match shape {
                Shape::Line { points, .. } => assert!(points.iter().all(|p| inside(*p))),
                Shape::Rect { from, to, .. } => {
                    assert!(inside(*from) && inside(*to), "{shape:?}");
                    bars += usize::from(from.1 > 100.0);
                }
                Shape::Dot { at, .. } => {
                    assert!(inside(*at));
                    dots += 1;
                }
                Shape::Text { at, text, .. } => {
                    assert!(inside(*at));
                    texts.push(text.as_str());
                }
            }
        }
        assert_eq!((bars, dots), (6, 18), "a setting without values has none");
        assert!(texts.contains(&"1 h 7 min") && texts.contains(&"10"), "{texts:?}");
    }
}
