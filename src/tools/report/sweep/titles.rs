//! The words by which charts name the varied keys, the settings and the metrics of a sweep.

use crate::charts::chart::Chart;
use crate::format::{grouped, humanize, pluralize};
use winstorm_explore::studies::results::axis_label;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_language::paths::keys_of;
use winstorm_results::labels::{capitalize, metric_label};
use winstorm_results::statistics::{ComparedMetric, EVERY_SETTING};

/// Returns an empty chart of `sweep`. The name of its files is derived from `name`.
pub(super) fn empty_chart(sweep: &Sweep, name: &str, title: String) -> Chart {
    Chart {
        subtitle: subtitle(sweep),
        setting_titles: setting_titles(sweep),
        is_of_sweep: true,
        ..Chart::new(name, title, "", "")
    }
}

pub(super) fn subtitle(sweep: &Sweep) -> String {
    let (seeds, same) = sweep.seeds_run();
    let settings = match (sweep.combinations.len(), same) {
        (1, _) => String::new(),
        (n, true) => format!(" · {n} settings on the same seeds"),
        (n, false) => format!(" · {n} settings, on different seeds"),
    };
    format!("{} · {}{settings}", sweep.title, pluralize(seeds, "seed"))
}

/// Returns the title of each of the [`setting_values`].
pub(super) fn setting_titles(sweep: &Sweep) -> Vec<String> {
    if sweep.axes.is_empty() {
        return vec!["Runs".into()];
    }
    sweep.axes.iter().map(|axis| capitalize(&axis_words(axis, &sweep.axes))).collect()
}

/// Returns the value of `setting` on each axis, or the number of its runs if nothing varies.
pub(super) fn setting_values(sweep: &Sweep, setting: usize) -> Vec<String> {
    if sweep.axes.is_empty() {
        return vec![grouped(sweep.rows_of(setting).len() as u64)];
    }
    sweep.combinations[setting].values.clone()
}

/// Returns the settings that need a strip or a line of `metric`, with their [`setting_values`].
pub(super) fn distinct_settings(
    sweep: &Sweep,
    metric: &ComparedMetric,
) -> Vec<(usize, Vec<String>)> {
    let settings = metric.distinct_settings(sweep);
    if settings.len() < sweep.combinations.len() {
        return vec![(0, vec![EVERY_SETTING.into()])];
    }
    settings.into_iter().map(|(setting, _)| (setting, setting_values(sweep, setting))).collect()
}

/// Returns the name of `metric` without its caveat, on which the name of a file must not depend.
pub(super) fn unmarked(metric: &ComparedMetric) -> &str {
    metric.name.strip_suffix(&metric.mark).unwrap_or(&metric.name)
}

/// Returns the name of `metric` for an axis, where the parentheses hold the unit. The title of the chart
/// has those that name a fault or a caveat.
pub(super) fn quantity_name(sweep: &Sweep, metric: &ComparedMetric) -> String {
    let label = metric_label(&sweep.catalogue, &metric.key);
    match sweep.catalogue.find(&metric.key) {
        Some(own) if label.starts_with(own.title) => {
            unmarked(metric).replacen(&label, own.title, 1)
        }
        _ => unmarked(metric).into(),
    }
}

/// Returns the title of the varied path `axis`, which is one of `axes`: its last key, as in `pull interval`.
/// The entry is named too if the key means nothing without it, or if another axis has the same key.
pub(super) fn axis_words(axis: &str, axes: &[String]) -> String {
    let keys = keys_of(axis);
    let Some((last, tables)) = keys.split_last() else { return humanize(axis) };
    let (key, mut owner) = (humanize(last), Vec::from_iter(tables.iter().map(|key| stem(key))));
    owner.retain(|word| !word.is_empty());
    match (&owner[..], last.as_str()) {
        ([] | ["let"], _) => return key,
        ([table, entry @ ..], "count") => {
            return format!("number of {}s", [entry, &[*table]].concat().join(" "));
        }
        (_, "at") => return format!("time of {}", owner.join(" ")),
        (_, "lasts") => return format!("duration of {}", owner.join(" ")),
        // A key such as `every` keeps its whole path in a label too.
        _ if axis_label(axis, &[]) == axis => return format!("{} {key}", owner.join(" ")),
        _ => {}
    }
    let mut rivals = Vec::from_iter(axes.iter().map(|other| keys_of(other)));
    rivals.retain(|other| *other != keys && other.last() == Some(last));
    let is_shared = |place: usize| rivals.iter().all(|other| other.get(place) == keys.get(place));
    let own = (0..tables.len()).filter(|&place| !is_shared(place)).map(|place| stem(&keys[place]));
    let own = Vec::from_iter(own).join(" ");
    if own.is_empty() { key } else { format!("{key} of {own}") }
}

/// Returns the part of a key before its pattern or range, as in `wins` for `wins-{1..16}`.
fn stem(key: &str) -> &str {
    key.split(['{', '*']).next().unwrap_or(key).trim_end_matches(['-', '_'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_varied_path_becomes_words() {
        let words = |axes: &[&str]| {
            let axes = Vec::from_iter(axes.iter().map(|axis| axis.to_string()));
            Vec::from_iter(axes.iter().map(|axis| axis_words(axis, &axes))).join("; ")
        };
        let sweeps: [&[&str]; 6] = [
            &["host.wins-*.wins.pull_interval", "topology", "link.wan.delay"],
            &["host.wins-{1..16}.count", "host.\"pc-{1..8}\".count", "host.*.count"],
            &["let.sites", "let.pull_interval", "let.count"],
            &["fault.cut.at", "fault.cut.lasts", "fault.flap.every"],
            &["host.hub.wins.pull_interval", "host.branch-*.wins.pull_interval"],
            &["link.wan.delay", "subnet.office.delay"],
        ];
        insta::assert_snapshot!(sweeps.map(words).join("\n"), @r"
        pull interval; topology; delay
        number of wins hosts; number of pc hosts; number of hosts
        sites; pull interval; count
        time of fault cut; duration of fault cut; fault flap every
        pull interval of hub; pull interval of branch
        delay of link wan; delay of subnet office
        ");
    }
}
