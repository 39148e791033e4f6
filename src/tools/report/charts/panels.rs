//! Draws a panel chart: a few metrics side by side, each with its own axis and a bar for each
//! setting.
//!
//! A bar shows the median of the runs, which is also printed above it. Each dot is one run, from
//! top to bottom in seed order. A whisker shows the confidence interval of the median. A setting
//! has the same colour in all panels.

use super::canvas::{Anchor, Shape, text_width};
use super::chart::{Chart, HEIGHT, Panel, WIDTH};
use super::draw::{
    AXIS, GRID, INK, MARGIN, SOFT, TEXT, colour, shorten, shorten_all, stroke, text,
};
use super::strips::{marker, whisker};
use super::ticks;

/// The maximum number of bars in a panel.
pub(crate) const BARS_MAX: usize = 8;
/// The maximum number of dots per bar. More would merge into a blot.
const DOTS_MAX: usize = 100;
const GAP: f64 = 40.0;
const TOP: f64 = 140.0;
const BOTTOM: f64 = 44.0;

/// Draws the names of the settings, and the panels to their right. The chart must have at least one
/// panel.
pub(crate) fn draw(out: &mut Vec<Shape>, chart: &Chart) {
    let lines = chart.panels[0].lines.iter().take(BARS_MAX);
    let names = shorten_all(lines.map(|line| &*line.name), 240.0);
    let slot = (f64::from(HEIGHT) - TOP - BOTTOM) / names.len().max(1) as f64;
    let start = MARGIN + 16.0 + names.iter().map(|name| text_width(name, TEXT)).fold(0.0, f64::max);
    for (index, name) in names.iter().enumerate() {
        let y = TOP + slot * (index as f64 + 0.5) + 9.0;
        text(out, (start - 16.0, y), name, TEXT, Anchor::End, INK);
    }
    let count = chart.panels.len() as f64;
    let wide = (f64::from(WIDTH) - MARGIN - start - GAP * (count - 1.0)) / count;
    for (index, panel) in chart.panels.iter().enumerate() {
        let left = start + index as f64 * (wide + GAP);
        one_panel(out, panel, (left, left + wide), slot);
    }
}

/// Draws a panel in which each setting has a row of height `slot`.
fn one_panel(out: &mut Vec<Shape>, panel: &Panel, (left, right): (f64, f64), slot: f64) {
    let values = || panel.lines.iter().flat_map(|line| &line.points).map(|&(value, _)| value);
    let whole = values().all(|value| value.fract() == 0.0);
    let (end, marks) = ticks::value(values().fold(0.0, f64::max), &panel.unit, whole);
    let bottom = f64::from(HEIGHT) - BOTTOM;

    let room = right - left + GAP / 2.0;
    let fitting = [18.0, 15.0].into_iter().find(|&size| text_width(&panel.title, size) <= room);
    let size = fitting.unwrap_or(13.0);
    text(out, (left, 98.0), &shorten(&panel.title, size, room), size, Anchor::Start, INK);
    text(out, (left, 121.0), &shorten(&panel.subtitle, 13.0, room), 13.0, Anchor::Start, SOFT);

    let x = |value: f64| left + (value / end).clamp(0.0, 1.0) * (right - left);
    stroke(out, (left, TOP), (left, bottom), 1.0, AXIS);
    stroke(out, (right, TOP), (right, bottom), 1.0, GRID);
    stroke(out, (left, bottom), (right, bottom), 1.0, AXIS);
    for (mark, anchor) in [(marks.first(), Anchor::Start), (marks.last(), Anchor::End)] {
        if let Some((value, label)) = mark {
            text(out, (x(*value), bottom + 18.0), label, TEXT, anchor, SOFT);
        }
    }

    let half = ((slot - 28.0) / 2.0).min(26.0);
    for (index, line) in panel.lines.iter().take(BARS_MAX).enumerate() {
        let ink = colour(index);
        let middle = TOP + slot * (index as f64 + 0.5) + 9.0;
        let (from, to) = (middle - half, middle + half);
        let Some(median) = line.median else {
            text(out, (left + 6.0, middle), "not measured", TEXT, Anchor::Start, SOFT);
            continue;
        };
        out.push(Shape::Rect { from: (left, from), to: (x(median), to), colour: ink, alpha: 0.55 });
        stroke(out, (x(median), from), (x(median), to), 3.0, ink);
        let step = line.points.len().div_ceil(DOTS_MAX).max(1);
        let shown = Vec::from_iter(line.points.iter().step_by(step));
        for (i, &&(value, side)) in shown.iter().enumerate() {
            let y = from + (to - from) * (i as f64 + 0.5) / shown.len() as f64;
            out.push(marker((x(value), y), side, 3.0, INK, 0.45));
        }
        if let Some(interval) = line.interval {
            whisker(out, interval, x, to);
        }
        let note = shorten(&line.note, TEXT, room);
        text(out, (left + 6.0, from - 11.0), &note, TEXT, Anchor::Start, INK);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::charts::chart::ChartLine;

    #[test]
    fn every_setting_has_a_bar_of_its_median_and_everything_stays_inside() {
        let line = |name: &str, values: &[f64]| ChartLine {
            note: format!("median of {name}"),
            ..ChartLine::of_values(name, values)
        };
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
            (0.0..=f64::from(WIDTH)).contains(&x) && (0.0..=f64::from(HEIGHT)).contains(&y)
        };
        let (mut bars, mut dots, mut texts) = (0, 0, Vec::new());
        for shape in &out {
            match shape {
                Shape::Line { points, .. } | Shape::Polygon { points, .. } => {
                    assert!(points.iter().all(|p| inside(*p)))
                }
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
        assert!(texts.contains(&"median of pair") && texts.contains(&"not measured"), "{texts:?}");
    }
}
