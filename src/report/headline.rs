//! States the headline figures of a run.

use crate::format::{caveat_mark, duration, metric_label_in, pluralize};
use crate::summary::{brief, maximum};
use winstorm_scenario::metrics::{Headline, Metric, RunResult, Subject};

/// The title of the figure with which the report on a storm opens.
pub const STORM_TITLE: &str = "Time until every host can be found";

/// The maximum number of figures with which a report opens.
const SHOWN_MAX: usize = 4;

/// Returns the headlines with which the report on a run opens: those of its main subject.
pub(super) fn shown(result: &RunResult) -> Vec<&Headline> {
    let is_shown = |headline: &&Headline| match (result.subject(), headline.subject) {
        // A partition or a storm can also make clients fail over.
        (Some(Subject::Convergence | Subject::Storm), Subject::Failover) => {
            !result.faults.is_empty()
        }
        (main, own) => main == Some(own),
    };
    result.headlines.iter().filter(is_shown).take(SHOWN_MAX).collect()
}

/// Returns a line such as `Failover time: 4.5 s` for each of the [`shown`] headlines.
pub(super) fn lines(result: &RunResult) -> Vec<String> {
    shown(result).into_iter().map(|headline| line(result, headline)).collect()
}

/// Returns what the figure of a storm counts, which its title leaves open.
pub(super) fn explanation(result: &RunResult) -> Option<String> {
    let storm = result.headlines.first().filter(|first| first.subject == Subject::Storm)?;
    Some(format!(
        "Counted for each host from the end of its boot until its own server has stored its computer \
         name; median {}.",
        median(result.metric(&storm.metric)?)
    ))
}

fn median(metric: &Metric) -> String {
    format!("{}{}", if metric.is_lower_bound { "at least " } else { "" }, duration(metric.p50))
}

fn line(result: &RunResult, headline: &Headline) -> String {
    let metric = result.metric(&headline.metric).expect("a headline names a recorded metric");
    let (title, longest) = (metric_label_in(result, &metric.name), maximum(metric));
    let spread =
        |noun| format!("longest of {}; median {}", pluralize(metric.n, noun), median(metric));
    match headline.subject {
        Subject::Storm => format!("{STORM_TITLE}{}: {longest}", caveat_mark(result, &metric.name)),
        Subject::Convergence if metric.is_lower_bound => {
            format!("{title}: not reached by the end of the run ({longest})")
        }
        Subject::Convergence => format!("{title}: {longest} after the fault ended"),
        Subject::Failover if metric.n > 2 => format!("{title}: {longest} ({})", spread("failover")),
        Subject::Availability if metric.n > 2 => {
            format!("{title}: {longest} ({})", spread("outage"))
        }
        Subject::Failover | Subject::Availability => format!("{title}: {}", brief(metric)),
    }
}
