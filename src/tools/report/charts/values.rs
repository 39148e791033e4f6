//! The CSV file of a chart, which holds the plotted values in the units of the axes.
//!
//! The file is written from the same [`Chart`] as the picture. `docs/reference/tables.md` describes it.

use super::chart::{Chart, ChartKind, ChartLine};
use super::draw::{LANES_MAX, value_axis};
use super::strips::position;
use crate::files::csv::{Cell, CsvTable, csv_text};
use std::io;

pub(super) fn csv(chart: &Chart) -> String {
    csv_text(|table| match chart.kind {
        ChartKind::Strips => strips(table, chart),
        _ => lines(table, chart),
    })
}

/// Writes a row for each mark of each strip.
fn strips(table: &mut CsvTable<'_>, chart: &Chart) -> io::Result<()> {
    // Several panels have several units, which one heading cannot state.
    let own = match &chart.panels[..] {
        [only] => vec![only.axis.unit.after(&only.axis.name)],
        _ => vec!["metric".into(), "value".into()],
    };
    let own = ["statistic"].into_iter().chain(own.iter().map(String::as_str)).chain(["bound"]);
    table.text_row(chart.setting_titles.iter().map(String::as_str).chain(own))?;
    for panel in &chart.panels {
        let unit = &panel.axis.unit;
        for strip in &panel.strips {
            for (statistic, mark) in strip.marks() {
                setting_cells(table, chart, &strip.setting)?;
                table.cells(&[Cell::Text(statistic)])?;
                if chart.panels.len() > 1 {
                    table.cells(&[Cell::Text(&unit.after(&panel.axis.name))])?;
                }
                let at = position(&mark) / unit.size;
                let side = if mark.low.is_finite() { "lower" } else { "upper" };
                let bound = if at.is_finite() && !mark.is_exact() { side } else { "" };
                table.cells(&[Cell::Decimal(at), Cell::Text(bound)])?;
                table.end_row()?;
            }
        }
    }
    Ok(())
}

/// Writes a row for each point of each line.
fn lines(table: &mut CsvTable<'_>, chart: &Chart) -> io::Result<()> {
    let (x, y) = (&chart.x_axis, value_axis(chart));
    let is_over_time = matches!(chart.kind, ChartKind::Time { .. });
    let has_bands = chart.lines.iter().any(|line| !line.band.is_empty());

    let mut header = chart.setting_titles.clone();
    header.push(if is_over_time { "Simulated time (s)".into() } else { x.unit.after(&x.name) });
    header.push(y.unit.after(if chart.has_lanes() { &chart.title } else { &y.name }));
    if has_bands {
        header.extend(["p10", "p90"].map(|name| y.unit.after(&format!("{}, {name}", y.name))));
    }
    if !is_over_time {
        header.extend(["lower_bounds", "unfinished_runs"].map(String::from));
    }
    table.text_row(header)?;

    // The samples of a time series have single precision.
    let y_cell = |value: f64| match value / y.unit.size {
        value if is_over_time => Cell::ShortDecimal(value as f32),
        value => Cell::Decimal(value),
    };
    let lines_max = if chart.has_lanes() || chart.has_rows { LANES_MAX - 1 } else { usize::MAX };
    for line in chart.lines.iter().take(lines_max) {
        for (index, at) in plotted_points(chart, line) {
            setting_cells(table, chart, &line.setting)?;
            table.cells(&[Cell::Decimal(at)])?;
            table.cells(&line.values_at(index).map(y_cell)[..if has_bands { 3 } else { 1 }])?;
            if let Some(unfinished) = line.unfinished.get(index) {
                let lower_bounds = unfinished.lower_bounds.join(" ");
                let is_measured = line.points[index].1.is_finite();
                let runs = if is_measured { Cell::Plain(&unfinished.runs) } else { Cell::Empty };
                table.cells(&[Cell::Text(&lower_bounds), runs])?;
            }
            table.end_row()?;
        }
    }
    Ok(())
}

/// Returns the index and the horizontal position of each point that the picture shows. In a time chart,
/// these are the points at which a value changes.
fn plotted_points(chart: &Chart, line: &ChartLine) -> Vec<(usize, f64)> {
    let positions = line.points.iter().map(|&(at, _)| at).enumerate();
    let ChartKind::Time { from, .. } = chart.kind else {
        return positions.map(|(index, at)| (index, at / chart.x_axis.unit.size)).collect();
    };
    let hidden = line.points.partition_point(|&(at, _)| at <= from).saturating_sub(1);
    let mut points = Vec::from_iter(positions.skip(hidden).map(|(i, at)| (i, at.max(from))));
    // A gap is NaN, which equals itself only as bits.
    points.dedup_by_key(|&mut (index, _)| line.values_at(index).map(f64::to_bits));
    points
}

/// Writes a cell for each varied value. A single word, such as `every setting`, fills them all.
fn setting_cells(table: &mut CsvTable<'_>, chart: &Chart, setting: &[String]) -> io::Result<()> {
    let values = setting.iter().cycle().take(chart.setting_titles.len());
    table.cells(&Vec::from_iter(values.map(|value| Cell::Text(value))))
}
