//! Converts the lines of a chart to paths in pixels, and thins the paths out for drawing.
//!
//! Every segment of a path is horizontal or vertical.

use super::canvas::Point;
use super::chart::ChartLine;
use super::draw::Plot;
use winstorm_results::statistics::ascending;

/// The number of columns into which each pixel's width is divided when a line is thinned out for
/// drawing. The lowest and highest point of each column are kept.
const COLUMNS: f64 = 2.0;

/// Returns the paths of a step function, in which each value holds until the next point. A
/// non-finite value breaks the line.
pub(super) fn step_paths(plot: &Plot, line: &ChartLine, from: f64, until: f64) -> Vec<Vec<Point>> {
    let mut paths = vec![Vec::new()];
    let nexts = line.points.iter().skip(1).map(|&(at, _)| at).chain([f64::INFINITY]);
    for (&(at, value), next) in line.points.iter().zip(nexts) {
        if !value.is_finite() {
            paths.push(Vec::new());
        } else if next >= from && at <= until {
            let path = paths.last_mut().expect("the list starts with one path");
            path.push((plot.x(at), plot.y(value)));
            path.push((plot.x(next.min(until)), plot.y(value)));
        }
    }
    paths
}

/// Returns the paths that draw a windowed series, in which each point holds the value for the time
/// window that ends at that point. The line has a gap where windows are missing.
pub(super) fn window_paths(
    plot: &Plot,
    line: &ChartLine,
    from: f64,
    until: f64,
) -> Vec<Vec<Point>> {
    let ends = line.points.iter().map(|&(end, _)| end);
    let gaps = ascending(ends.clone().zip(ends.skip(1)).map(|(end, next)| next - end));
    // A line has only the ends of its windows, so the median distance stands for their length.
    let window = gaps.get(gaps.len() / 2).copied().unwrap_or(f64::INFINITY);
    let mut paths = vec![Vec::new()];
    let mut previous_end = f64::NEG_INFINITY;
    for &(end, value) in &line.points {
        // A distance that is nearer to two windows than to one means that a window is missing.
        let start = if end - previous_end <= window * 1.5 { previous_end } else { end - window };
        let is_joined = start == previous_end;
        previous_end = end;
        if !value.is_finite() {
            paths.push(Vec::new());
        } else if end >= from && start <= until {
            if !is_joined {
                paths.push(Vec::new());
            }
            let path = paths.last_mut().expect("the list starts with one path");
            path.push((plot.x(start.max(from)), plot.y(value)));
            path.push((plot.x(end.min(until)), plot.y(value)));
        }
    }
    paths
}

/// Reduces a line to at most four points per pixel column: the first, lowest, highest and last. The
/// remaining points are joined in their original order by horizontal and vertical segments.
pub(super) fn decimate(points: Vec<Point>) -> Vec<Point> {
    let column = |&(x, _): &Point| (x * COLUMNS).round() as i64;
    let mut kept: Vec<Point> = Vec::new();
    for group in points.chunk_by(|a, b| column(a) == column(b)) {
        // Vertical positions grow downward.
        let low = first_extreme(group, |y, best| y > best);
        let high = first_extreme(group, |y, best| y < best);
        let mut order = vec![0, low.min(high), low.max(high), group.len() - 1];
        order.dedup();

        let x = column(&group[0]) as f64 / COLUMNS;
        for index in order {
            let (_, y) = group[index];
            // A corner takes the place of a diagonal segment.
            if let Some(&(last_x, last_y)) = kept.last()
                && last_x != x
                && last_y != y
            {
                kept.push((x, last_y));
            }
            if kept.last() != Some(&(x, y)) {
                kept.push((x, y));
            }
        }
    }
    remove_collinear(kept)
}

/// Returns the index of the first point whose vertical position no other point `beats`.
fn first_extreme(points: &[Point], beats: fn(f64, f64) -> bool) -> usize {
    let mut best = 0;
    for (index, &(_, y)) in points.iter().enumerate().skip(1) {
        let (_, best_y) = points[best];
        if beats(y, best_y) {
            best = index;
        }
    }
    best
}

/// Removes the interior points of straight segments.
fn remove_collinear(points: Vec<Point>) -> Vec<Point> {
    let mut out: Vec<Point> = Vec::with_capacity(points.len());
    for (x, y) in points {
        if let [.., (start_x, start_y), (mid_x, mid_y)] = out[..] {
            let level = start_y == mid_y && mid_y == y && (mid_x - start_x) * (x - mid_x) >= 0.0;
            let upright = start_x == mid_x && mid_x == x && (mid_y - start_y) * (y - mid_y) >= 0.0;
            if level || upright {
                out.pop();
            }
        }
        out.push((x, y));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimation_keeps_a_few_points_per_column_and_the_extremes() {
        let mut points: Vec<(f64, f64)> =
            (0..1_000_000).map(|i| (f64::from(i) / 1000.0, 300.0 + f64::from(i % 7))).collect();
        points[500_500].1 = 10.0;
        points[700_500].1 = 590.0;
        let thinned = decimate(points);
        assert!(thinned.len() < 12_000, "{}", thinned.len());
        assert!(thinned.iter().any(|p| p.1 == 10.0) && thinned.iter().any(|p| p.1 == 590.0));
        let along = |w: &[(f64, f64)]| w[0].0 == w[1].0 || w[0].1 == w[1].1;
        assert!(thinned.windows(2).all(along), "a segment leaves the axes");
    }

    #[test]
    fn a_missing_window_breaks_the_line_and_does_not_stretch_its_neighbour() {
        let (x, y_top) = ((0.0, 100.0), 100.0);
        let plot = Plot { left: 0.0, right: 100.0, top: 0.0, bottom: 100.0, x, log: false, y_top };
        let points = vec![(10.0, 50.0), (20.0, 60.0), (30.0, 70.0), (60.0, 80.0), (70.0, 90.0)];
        let line = ChartLine::new(String::new(), false, points);
        let paths = window_paths(&plot, &line, 0.0, 100.0);
        let paths: Vec<_> = paths.into_iter().filter(|p| !p.is_empty()).collect();
        assert_eq!(paths.len(), 2);
        assert_eq!(paths[0].first(), Some(&(0.0, 50.0)));
        assert_eq!(paths[1].first(), Some(&(50.0, 20.0)));
    }
}
