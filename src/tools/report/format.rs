//! Formats clock times, dates, names and markup for reports. Numbers are formatted by
//! [`winstorm_base::figures`].

use chrono::{Datelike, NaiveDate};
pub(super) use winstorm_base::figures::{
    duration, grouped, metric_value as value, number, pluralize, seconds_per,
};
pub(super) use winstorm_base::{sorted_by_key, unique_in_order};
use winstorm_results::labels::{capitalize, metric_label};
use winstorm_scenario::metrics::RunResult;

/// Formats seconds since the start of the run as a clock time, such as `09:00:00` or `2d 09:00:00`.
/// Milliseconds appear only if nonzero: `09:00:04.500`.
pub(crate) fn clock(seconds: f64) -> String {
    if !seconds.is_finite() {
        return "-".to_string();
    }
    let millis = (seconds.max(0.0) * 1e6).round() as u64 / 1000; // Truncate, as `SimTime` does.
    let (total, millis) = (millis / 1000, millis % 1000);
    let (days, rest) = (total / 86_400, total % 86_400);
    let days = if days > 0 { format!("{days}d ") } else { String::new() };
    let millis = if millis > 0 { format!(".{millis:03}") } else { String::new() };
    format!("{days}{:02}:{:02}:{:02}{millis}", rest / 3600, rest / 60 % 60, rest % 60)
}

/// Formats the date `days` days after 1 January 1970, such as `Monday, 1998-03-02`.
pub(crate) fn date(days: u64) -> String {
    const WEEKDAYS: [&str; 7] =
        ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
    match i32::try_from(days).ok().and_then(NaiveDate::from_epoch_days) {
        Some(date) => format!("{}, {date}", WEEKDAYS[date.weekday() as usize]),
        None => "-".to_string(),
    }
}

/// Replaces the separators in the ID of a chart by spaces, as in `queue length`.
pub(crate) fn humanize(name: &str) -> String {
    name.replace(['.', '_', '-'], " ")
}

/// Returns the title of a metric of the run `result`. Labels recorded by the run, which
/// describe the events that it logged, take precedence over the catalogue.
pub(crate) fn metric_label_in(result: &RunResult, name: &str) -> String {
    metric_title_in(result, name) + &caveat_mark(result, name)
}

/// Returns [`metric_label_in`] without the caveat.
pub(crate) fn metric_title_in(result: &RunResult, name: &str) -> String {
    let recorded = result.labels.get(name).map(|label| capitalize(label));
    recorded.unwrap_or_else(|| metric_label(&result.catalogue, name))
}

/// Returns the text that follows the title of the metric `name` if the metric depends on a guess.
pub(crate) fn caveat_mark(result: &RunResult, name: &str) -> String {
    result.doubts.metric_caveats.get(name).map(|caveat| format!(" ({caveat})")).unwrap_or_default()
}

/// Escapes `text` for HTML and XML.
pub(crate) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            '\n' | '\t' => out.push(' '),
            c if c.is_control() => out.push('\u{FFFD}'),
            c => out.push(c),
        }
    }
    out
}

/// Returns the title of a run's scenario, or its file name if it has none.
pub(crate) fn title_of(result: &RunResult) -> &str {
    if result.title.is_empty() { &result.scenario } else { &result.title }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_scenario::metrics::Heading;
    use winstorm_scenario::metrics::definition::metrics;
    use winstorm_scenario::{Instrumentation, Plugin, Plugins};

    #[test]
    fn clocks_show_days_and_milliseconds_only_where_there_are_any() {
        assert_eq!(clock(32_400.0), "09:00:00");
        assert_eq!(clock(32_404.5), "09:00:04.500");
        assert_eq!(clock(2.0 * 86_400.0 + 32_400.0), "2d 09:00:00");
    }

    #[test]
    fn days_are_those_of_the_calendar() {
        assert_eq!(date(0), "Thursday, 1970-01-01");
        assert_eq!(date(888_796_800 / 86_400), "Monday, 1998-03-02");
        assert_eq!(date(951_782_400 / 86_400), "Tuesday, 2000-02-29");
        assert_eq!(date(951_782_400 / 86_400 + 1), "Wednesday, 2000-03-01");
    }

    metrics! {
        GROUP_DOWNTIME = each "cluster.CLUSTER?.GROUP.downtime", "Downtime of {GROUP}", "s", Less, always, "Of one group.";
        DOWNTIME = each "cluster.CLUSTER?.downtime", "Downtime", "s", Less, always, "Of all groups.";
        DETECT = each "cluster.CLUSTER?.detection_time", "Detection", "s", Less, always, "Of a failure.";
        BROKEN = "cluster.CLUSTER?.violated.INVARIANT", "Violations", "1", Less, always, "Of one kind.";
    }
    static PLUGIN: Plugin = Plugin {
        instrumentation: Instrumentation {
            metrics: &[(Heading::FAILOVER, METRICS)],
            ..Instrumentation::EMPTY
        },
        ..Plugin::named("test")
    };

    #[test]
    fn metric_labels_are_titles_with_names_from_the_scenario() {
        for (name, text) in [
            ("lookup.time", "Lookup time"),
            ("fault.power-cut.convergence_time", "Convergence time (power-cut)"),
            ("cluster.cluster-group.downtime", "Downtime of cluster-group"),
            ("cluster.downtime", "Downtime"),
            ("cluster.mars.detection_time", "Detection (mars)"),
            ("cluster.violated.one-owner", "Violations (one-owner)"),
            ("no.such", "no.such"),
        ] {
            assert_eq!(metric_label(Plugins::new(&[&PLUGIN]).unwrap().catalogue(), name), text);
        }
        assert_eq!([1, 2, 1000].map(|n| pluralize(n, "run")), ["1 run", "2 runs", "1,000 runs"]);
    }

    #[test]
    fn counts_do_not_repeat_what_their_title_names() {
        let printed = ["lookups", "1", "bytes", "%", "s"].map(|unit| value(2.0, unit));
        assert_eq!(printed, ["2", "2", "2 bytes", "2 %", "2 s"]);
    }

    #[test]
    fn markup_is_escaped() {
        assert_eq!(escape("<b a='1'>&\"\u{1}"), "&lt;b a=&#39;1&#39;&gt;&amp;&quot;\u{FFFD}");
    }
}
