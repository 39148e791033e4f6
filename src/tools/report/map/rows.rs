//! Arranges a few boxes in rows, which takes far less room than a free [`layout`](super::layout).

use super::layout::Layout;
use crate::charts::canvas::Point;

/// The indices of boxes, row by row from the top left. No row is empty.
#[derive(Clone, PartialEq)]
pub(super) struct Rows(Vec<Vec<usize>>);

impl Rows {
    pub(super) fn new(mut rows: Vec<Vec<usize>>) -> Rows {
        rows.retain(|row| !row.is_empty());
        Rows(rows)
    }

    /// Places boxes of the given `sizes`, with every row centered. `gap_x` gives the space between two
    /// neighbors in a row, and `gap_y` is that between rows.
    pub(super) fn layout(
        &self,
        sizes: &[Point],
        gap_x: &dyn Fn([usize; 2]) -> f64,
        gap_y: f64,
    ) -> Layout {
        let mut centers = vec![(0.0, 0.0); sizes.len()];
        let (mut width, mut top) = (0.0_f64, 0.0);
        for row in &self.0 {
            let height = row.iter().map(|&item| sizes[item].1).fold(0.0, f64::max);
            let mut right = 0.0;
            for (position, &item) in row.iter().enumerate() {
                if position > 0 {
                    right += gap_x([row[position - 1], item]);
                }
                centers[item] = (right + sizes[item].0 / 2.0, top + height / 2.0);
                right += sizes[item].0;
            }
            for &item in row {
                centers[item].0 -= right / 2.0;
            }
            width = width.max(right);
            top += height + gap_y;
        }
        for (x, _) in &mut centers {
            *x += width / 2.0;
        }
        Layout { centers, width, height: f64::max(top - gap_y, 0.0) }
    }

    /// Returns the arrangements in which `item` has moved, or has changed places with another box.
    pub(super) fn moves_of(&self, item: usize) -> Vec<Rows> {
        let mut rest = self.0.clone();
        for row in &mut rest {
            row.retain(|&other| other != item);
        }
        let Rows(rest) = Rows::new(rest);
        let mut moves = Vec::new();
        for index in 0..=rest.len() {
            let mut alone = rest.clone();
            alone.insert(index, vec![item]);
            moves.push(Rows(alone));
            for position in 0..rest.get(index).map_or(0, |row| row.len() + 1) {
                let mut joined = rest.clone();
                joined[index].insert(position, item);
                moves.push(Rows(joined));
            }
        }
        for other in 0..item {
            let mut swapped = self.0.clone();
            for entry in swapped.iter_mut().flatten().filter(|entry| [item, other].contains(entry))
            {
                *entry = item + other - *entry;
            }
            moves.push(Rows(swapped));
        }
        moves.retain(|rows| rows != self);
        moves
    }
}
