//! The length of a WINS server's queue over time.

use winstorm_base::{SimDuration, SimTime};

/// The number of waiting requests from which a queue counts as a backlog.
const BACKLOG: f64 = 10.0;

/// The number of requests to change a name record that waited for a server's processor.
#[derive(Clone)]
pub(crate) struct QueueHistory {
    /// The time resolution of the chart. Samples that are closer together share a point.
    grain: SimDuration,
    /// The finer resolution with which a backlog is drawn.
    close_up_grain: SimDuration,
    /// The latest sample, which is NaN while the host is off.
    waiting: f64,
    /// The points of the chart, as time in seconds and number of waiting requests. Each value holds
    /// until the next one.
    points: Vec<(f64, f64)>,
}

impl QueueHistory {
    pub(crate) fn new(grain: SimDuration, close_up_grain: SimDuration) -> QueueHistory {
        QueueHistory {
            grain,
            close_up_grain: close_up_grain.min(grain),
            waiting: f64::NAN,
            points: Vec::new(),
        }
    }

    /// Records that `waiting` requests are in the queue, or NaN if the host is off.
    #[inline]
    pub(crate) fn sample(&mut self, waiting: f64, now: SimTime) {
        if std::mem::replace(&mut self.waiting, waiting) != waiting || waiting > 0.0 {
            self.draw(waiting, now.as_secs_f64());
        }
    }

    /// Returns the points of the chart, or `None` if there never was a queue to speak of.
    pub(super) fn chart(&self) -> Option<Vec<(f64, f64)>> {
        self.points.iter().any(|&(_, waiting)| waiting > 1.0).then(|| self.points.clone())
    }

    fn draw(&mut self, waiting: f64, at: f64) {
        // The overview of a storm zooms in on a backlog, so its rise must not be drawn early.
        let grain = if waiting >= BACKLOG { self.close_up_grain } else { self.grain };
        let grain = grain.as_secs_f64();
        let queue = &mut self.points;
        match queue[..] {
            [.., (_, last)] if last == waiting || last.is_nan() && waiting.is_nan() => {}
            // Merge peaks that are less than a pixel apart, dropping the zero between them.
            [.., (before, peak), (_, none)] if none == 0.0 && at - before < grain => {
                queue.pop();
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            [.., (before, peak)] if waiting > 0.0 && at - before < grain && peak > 0.0 => {
                let last = queue.len() - 1;
                queue[last].1 = waiting.max(peak);
            }
            _ => queue.push((at, waiting)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_is_not_drawn_before_it_has_built_up() {
        let mut queue = QueueHistory::new(SimDuration::from_secs(60), SimDuration::from_secs(1));
        queue.draw(40.0, 30.0);
        queue.draw(1800.0, 40.0);
        assert_eq!(queue.points, [(30.0, 40.0), (40.0, 1800.0)]);
    }
}
