//! Builds the rows of the impact table, and selects those that a terminal summary shows.

use super::certainty;
use crate::format::{duration, pluralize, unique_in_order};
use crate::limits::select;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::impact::{Impact, ImpactKind, NameNeed};

/// The number of nanoseconds in a minute. The impact table shows times in whole minutes, with
/// starts rounded down and ends rounded up.
const MINUTE_NS: u64 = 60_000_000_000;

pub(crate) struct Row {
    pub kind: ImpactKind,
    is_uncertain: bool,
    names: Vec<String>,
    /// The effect, the names, the hosts, the start, the lookup time and the cause.
    pub cells: [String; 6],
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
    let found = needs.iter().filter(|it| it.before.missed < it.before.asked);
    let ways = found.map(|it| it.before.way.as_str());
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
    match needs.iter().all(|need| need.cause().is_some_and(|it| it.summary == cause.summary)) {
        true => format!(". {}", cause.summary),
        false => format!(". For example: {}", cause.summary),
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
        let hosts = Vec::from_iter(needs.iter().map(|it| affected_hosts(it)));
        let code = needs[0].cause().filter(|_| has_cause(kind, is_brief)).map(|it| &it.code);
        let (why, note) =
            (explanation(kind, &needs, is_brief), certainty::note(needs[0], is_brief));
        let key = (kind, needs[0].is_of_domain, hosts, why, code, note);
        match *places.entry(key).or_insert(joined.len()) {
            place if place < joined.len() => joined[place].1.push(needs),
            _ => joined.push((kind, vec![needs])),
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

fn cells(
    kind: ImpactKind,
    names: &[Vec<&NameNeed>],
    since_ns: u64,
    most: usize,
    is_brief: bool,
) -> [String; 6] {
    let (needs, all) = (&names[0], || names.iter().flatten());
    let what = match (certainty::effect(kind), needs[0].uncertain.is_empty()) {
        (effect, true) => effect.into(),
        _ if kind == ImpactKind::Unaffected => "uncertain".into(),
        (effect, false) => format!("uncertain (likely {effect})"),
    };
    let after = |at: u64| match seconds(at.saturating_sub(since_ns)) {
        ..60.0 => "immediately".into(),
        time => format!("+{}", duration(time - time % 60.0)),
    };
    let harms =
        || all().filter_map(|need| need.worst.as_ref()).filter(|_| kind <= ImpactKind::Slower);
    let mut since = harms().map(|it| it.first_ns).min().map_or("-".into(), after);
    let last = harms().map(|it| it.last_ns).max().filter(|_| kind == ImpactKind::Interrupted);
    since.extend(last.map(|at| format!(", until {}", after(at.saturating_add(MINUTE_NS)))));
    let time = |nanos: Option<u64>| nanos.map_or("-".into(), |nanos| duration(seconds(nanos)));
    let now = all().filter_map(|it| it.after.took_ns).max();
    let before = all().filter_map(|it| it.before.took_ns).max();
    let hosts = listed(needs.iter().map(|it| affected_hosts(it)).collect(), most);
    let count: u64 = needs.iter().map(|it| it.hosts()).sum();
    [
        what,
        listed(names.iter().map(|needs| needs[0].name.clone()).collect(), most),
        if needs.len() > 1 { format!("{} ({hosts})", pluralize(count, "host")) } else { hosts },
        since,
        format!("{} ({})", time(now), time(before)),
        format!(
            "{}{} [{}]",
            explanation(kind, needs, is_brief),
            if has_cause(kind, is_brief) { root_cause(&names.concat()) } else { String::new() },
            certainty::note(needs[0], is_brief)
        ),
    ]
}

/// Returns the rows to show, and a list of the names in the other rows by effect.
///
/// The first row of each effect is shown even if that exceeds `limit`, so that many names that are
/// not found cannot hide a misdirected or an uncertain one.
pub(crate) fn shown(rows: &[Row], limit: usize, most: usize) -> (Vec<&Row>, Option<String>) {
    let mut counts: SortedMap<_, usize> = SortedMap::new();
    let priorities = Vec::from_iter(rows.iter().map(|&Row { kind, is_uncertain, .. }| {
        let effect = if is_uncertain { kind.min(ImpactKind::Interrupted) } else { kind };
        let rank = *counts.entry((is_uncertain, effect)).and_modify(|n| *n += 1).or_default();
        (rank > 0, !is_uncertain && kind > ImpactKind::Elsewhere, rank)
    }));
    let all = Vec::from_iter(0..rows.len());
    let kept = select(&all, limit.max(counts.len()), |index| priorities[index]);
    let mut omitted: SortedMap<_, Vec<&String>> = SortedMap::new();
    for (_, row) in rows.iter().enumerate().filter(|it| kept.binary_search(&it.0).is_err()) {
        let effect = (!row.is_uncertain).then_some(row.kind);
        omitted.entry(effect).or_default().extend(&row.names);
    }
    let lists = omitted.into_iter().map(|(effect, names)| {
        let names = listed(unique_in_order(names.into_iter().cloned()), most);
        format!("{}: {names}", effect.map_or("uncertain", certainty::effect))
    });
    let rest = (kept.len() < rows.len()).then(|| {
        format!("and {} more ({})", rows.len() - kept.len(), Vec::from_iter(lists).join("; "))
    });
    (kept.into_iter().map(|index| &rows[index]).collect(), rest)
}
