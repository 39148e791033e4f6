//! Builds the rows of the impact table, and selects those that a terminal summary shows.

use super::certainty;
use crate::format::{duration, pluralize, unique_in_order};
use crate::limits::select;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::impact::{Impact, ImpactKind, NameNeed};

/// The number of nanoseconds in a minute. The impact table shows times in whole minutes, with
/// starts rounded down and ends rounded up.
const MINUTE_NS: u64 = 60_000_000_000;

/// A row of the impact table: names that the same hosts lose for the same reason.
pub(crate) struct Row {
    pub kind: ImpactKind,
    is_uncertain: bool,
    names: Vec<String>,
    pub cells: Cells,
}

/// The texts of a [`Row`].
pub(crate) struct Cells {
    pub effect: String,
    pub names: String,
    pub hosts: String,
    /// The time from the change to the first affected lookup.
    pub starts: String,
    /// The slowest lookup after the change, and in parentheses before it.
    pub lookup_time: String,
    pub cause: String,
}

pub(crate) fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}

pub(crate) fn affected_hosts(need: &NameNeed) -> String {
    match &need.worst {
        Some(worst) if worst.hosts < need.of && worst.named.is_empty() => {
            format!("{} of {}", worst.hosts, need.who)
        }
        Some(worst) if worst.hosts < need.of => worst.named.join(", "),
        _ => need.who.clone(),
    }
}

/// Describes how the names of `needs` resolve since the change and, unless `is_brief`, before it.
pub(crate) fn explanation(kind: ImpactKind, needs: &[&NameNeed], is_brief: bool) -> String {
    let now = needs[0].worst.as_ref().map_or("", |worst| &worst.way);
    let found = needs.iter().filter(|need| need.before.missed < need.before.asked);
    let ways = found.map(|need| need.before.way.as_str());
    let ways = unique_in_order(ways.filter(|way| !way.is_empty()));
    let was = if is_brief {
        String::new()
    } else if !ways.is_empty() {
        format!("was resolved by {}; ", ways.join(" or "))
    } else if needs[0].before.is_misdirected {
        format!("was resolved by {} to an address other than the owner's; ", needs[0].before.way)
    } else {
        "not resolved before the change; ".into()
    };

    match kind {
        ImpactKind::NotAsked => {
            "only caches were asked since the last change, or the name owner is down".into()
        }
        ImpactKind::Unaffected => "most likely resolves as before".into(),
        ImpactKind::FailedBefore => format!("no answer or a wrong answer ({now})"),
        ImpactKind::Slower if needs[0].before.always_failed() => {
            "never resolved, and now takes longer to fail".into()
        }
        ImpactKind::Slower if ways == [now] => {
            format!("still resolved by {now}, but after a timeout")
        }
        ImpactKind::Slower | ImpactKind::Elsewhere => format!("{was}now by {now}"),
        ImpactKind::NotFound if needs[0].is_of_domain && needs[0].skips_dns() => {
            format!("{was}now {now}, because the client does not use DNS to find a domain")
        }
        ImpactKind::NotFound | ImpactKind::Interrupted => format!("{was}now {now}"),
    }
}

/// Returns the sentences that follow the [`explanation`] of `needs`, which share a kind of cause.
pub(crate) fn root_cause(needs: &[&NameNeed]) -> String {
    let Some(cause) = needs[0].cause() else { return String::new() };
    let is_shared =
        needs.iter().all(|need| need.cause().is_some_and(|other| other.summary == cause.summary));
    if is_shared {
        format!(". {}", cause.summary)
    } else {
        format!(". For example: {}", cause.summary)
    }
}

/// Joins about `most` items. The omitted items are not counted, because an item may stand for
/// several hosts.
pub(crate) fn listed(items: Vec<String>, most: usize) -> String {
    match items.split_at_checked(most) {
        Some((shown, [_, _, ..])) => format!("{} and others", shown.join(", ")),
        _ => items.join(", "),
    }
}

/// Returns the table's rows. A cell lists about `most` items.
///
/// Names that the same hosts cannot resolve for the same reason share a row. A brief row omits how
/// the name was resolved before, and has the investigated cause only if the name is misdirected.
pub(crate) fn all(impact: &Impact, most: usize, is_brief: bool) -> Vec<Row> {
    let mut places = SortedMap::new();
    let mut joined: Vec<(ImpactKind, Vec<Vec<&NameNeed>>)> = Vec::new();
    for (kind, needs) in impact.findings() {
        let hosts = Vec::from_iter(needs.iter().map(|need| affected_hosts(need)));
        let cause = if has_cause(kind, is_brief) { needs[0].cause() } else { None };
        let code = cause.map(|cause| &cause.code);
        let why = explanation(kind, &needs, is_brief);
        let note = certainty::note(needs[0], is_brief);
        let key = (kind, needs[0].is_of_domain, hosts, why, code, note);
        let place = *places.entry(key).or_insert(joined.len());
        match joined.get_mut(place) {
            Some((_, names)) => names.push(needs),
            None => joined.push((kind, vec![needs])),
        }
    }

    let rows = joined.into_iter().map(|(kind, names)| Row {
        kind,
        is_uncertain: !names[0][0].uncertain.is_empty(),
        names: names.iter().map(|needs| needs[0].name.clone()).collect(),
        cells: cells(kind, &names, impact.since_ns, most, is_brief),
    });
    rows.collect()
}

fn has_cause(kind: ImpactKind, is_brief: bool) -> bool {
    !is_brief || kind == ImpactKind::Elsewhere
}

/// Returns the texts of a row. `names` has the needs for each name, which are of the same hosts.
fn cells(
    kind: ImpactKind,
    names: &[Vec<&NameNeed>],
    since_ns: u64,
    most: usize,
    is_brief: bool,
) -> Cells {
    let needs = &names[0];
    let all_needs = names.concat();
    let effect = if needs[0].uncertain.is_empty() {
        certainty::effect(kind).into()
    } else if kind == ImpactKind::Unaffected {
        "uncertain".into()
    } else {
        format!("uncertain (likely {})", certainty::effect(kind))
    };

    let mut hosts = listed(needs.iter().map(|need| affected_hosts(need)).collect(), most);
    if needs.len() > 1 {
        let count = needs.iter().map(|need| need.hosts()).sum();
        hosts = format!("{} ({hosts})", pluralize(count, "host"));
    }

    let mut cause = explanation(kind, needs, is_brief);
    if has_cause(kind, is_brief) {
        cause += &root_cause(&all_needs);
    }
    cause += &format!(" [{}]", certainty::note(needs[0], is_brief));

    Cells {
        effect,
        names: listed(names.iter().map(|needs| needs[0].name.clone()).collect(), most),
        hosts,
        starts: starts(kind, &all_needs, since_ns),
        lookup_time: lookup_time(&all_needs),
        cause,
    }
}

/// Describes how long after the change at `since_ns` the harm starts, and an interruption ends.
fn starts(kind: ImpactKind, needs: &[&NameNeed], since_ns: u64) -> String {
    if kind > ImpactKind::Slower {
        return "-".into();
    }
    let after = |at: u64| match seconds(at.saturating_sub(since_ns)) {
        ..60.0 => "immediately".into(),
        time => format!("+{}", duration(time - time % 60.0)),
    };
    let harms = || needs.iter().filter_map(|need| need.worst.as_ref());
    let mut text = harms().map(|harm| harm.first_ns).min().map_or("-".into(), after);
    if kind == ImpactKind::Interrupted
        && let Some(last) = harms().map(|harm| harm.last_ns).max()
    {
        text += &format!(", until {}", after(last.saturating_add(MINUTE_NS)));
    }
    text
}

fn lookup_time(needs: &[&NameNeed]) -> String {
    let time = |nanos: Option<u64>| nanos.map_or("-".into(), |nanos| duration(seconds(nanos)));
    let now = needs.iter().filter_map(|need| need.after.took_ns).max();
    let before = needs.iter().filter_map(|need| need.before.took_ns).max();
    format!("{} ({})", time(now), time(before))
}

/// Returns the rows to show, and a list of the names in the other rows by effect.
///
/// The first row of each effect is shown even if that exceeds `limit`, so that many names that are
/// not found cannot hide a misdirected or an uncertain one.
pub(crate) fn shown(rows: &[Row], limit: usize, most: usize) -> (Vec<&Row>, Option<String>) {
    let mut counts: SortedMap<_, usize> = SortedMap::new();
    let mut priorities = Vec::new();
    for &Row { kind, is_uncertain, .. } in rows {
        let effect = if is_uncertain { kind.min(ImpactKind::Interrupted) } else { kind };
        let earlier_rows = counts.entry((is_uncertain, effect)).or_default();
        let is_minor = !is_uncertain && kind > ImpactKind::Elsewhere;
        priorities.push((*earlier_rows > 0, is_minor, *earlier_rows));
        *earlier_rows += 1;
    }

    let all = Vec::from_iter(0..rows.len());
    let kept = select(&all, limit.max(counts.len()), |index| priorities[index]);
    let rest = (kept.len() < rows.len()).then(|| describe_omitted(rows, &kept, most));
    (kept.into_iter().map(|index| &rows[index]).collect(), rest)
}

/// Lists, by effect, the names in the rows whose indexes are not in `kept`, which is sorted.
fn describe_omitted(rows: &[Row], kept: &[usize], most: usize) -> String {
    let mut omitted: SortedMap<_, Vec<&String>> = SortedMap::new();
    for (index, row) in rows.iter().enumerate() {
        if kept.binary_search(&index).is_ok() {
            continue;
        }
        let effect = (!row.is_uncertain).then_some(row.kind);
        omitted.entry(effect).or_default().extend(&row.names);
    }
    let lists = omitted.into_iter().map(|(effect, names)| {
        let names = listed(unique_in_order(names.into_iter().cloned()), most);
        format!("{}: {names}", effect.map_or("uncertain", certainty::effect))
    });
    format!("and {} more ({})", rows.len() - kept.len(), Vec::from_iter(lists).join("; "))
}
