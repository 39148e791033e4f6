//! The impact table, which shows the hosts that cannot reach a name after a change. The same table
//! is written to the terminal, the page, CSV and JSON.

use super::format::{clock, duration, escape, grouped, pluralize, unique_in_order};
use super::html::{Html, Markup, td};
use super::summary::{Paint, Style, heading, more, table_line};
use serde::Serialize;
use winstorm_base::text::{Column, column_widths, columns, hanging, one_line, table_row, wrap};
use winstorm_scenario::metrics::impact::{Impact, ImpactKind, NameNeed};
use winstorm_wire::name_calls::LookupOutcome;

/// The maximum number of rows per setting on the terminal. The page has its own limit, and
/// `impact.csv` has all rows.
const ROWS_MAX: usize = 10;
const PAGE_ROWS_MAX: usize = 300;
/// The maximum number of host entries or names in one row on the terminal.
const LISTED_MAX: usize = 4;
const PAGE_LISTED_MAX: usize = 40;

/// The number of nanoseconds in a minute. The impact table shows times in whole minutes, with
/// starts rounded down and ends rounded up.
const MINUTE_NS: u64 = 60_000_000_000;

const HEAD: [&str; 6] = ["what", "name", "machines", "since", "takes", "why"];
const OVERVIEW: [&str; 4] = ["plan", "hosts cut off", "from names", "slowed or interrupted"];
const LEGEND: &str = "Of each plan the most urgent row comes first. since: from the change to the \
                      first such lookup; caches and leases hide it for a while. takes: the \
                      longest lookup now, and one before. Of several seeds the worst counts. \
                      Only names that the scenario's hosts ask for are judged.";

/// The impact of a change under each setting of a sweep, paired with the name of the setting. A
/// single run has one entry, with an empty name.
pub(super) type Impacts = [(String, Impact)];

/// A row of the CSV and JSON output, for one host entry and one name. Times are in seconds, and
/// instants are relative to the change.
#[derive(Serialize)]
pub(super) struct ImpactLine {
    plan: String,
    what: ImpactKind,
    name: String,
    hosts: String,
    machines: u64,
    first_s: Option<f64>,
    last_s: Option<f64>,
    takes_s: Option<f64>,
    took_s: Option<f64>,
    why: String,
}

fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}

/// Returns the rows of the impact table for CSV and JSON output. The rows are grouped by setting,
/// and each group starts with its most urgent row.
pub(super) fn lines(all: &Impacts) -> Vec<ImpactLine> {
    let mut lines = Vec::new();
    for (plan, impact) in all {
        let since = |at: u64| seconds(at.saturating_sub(impact.since_ns));
        for (what, needs) in impact.findings() {
            lines.extend(needs.into_iter().map(|need| ImpactLine {
                plan: plan.clone(),
                what,
                name: need.name.clone(),
                hosts: affected_hosts(need),
                machines: need.hosts(),
                first_s: need.worst.as_ref().map(|it| since(it.first_ns)),
                last_s: need.worst.as_ref().map(|it| since(it.last_ns)),
                takes_s: need.after.took_ns.map(seconds),
                took_s: need.before.took_ns.map(seconds),
                why: explanation(what, &[need]),
            }));
        }
    }
    lines
}

/// Returns the header and all rows as text cells.
pub(super) fn cells(all: &Impacts) -> Vec<[String; 10]> {
    let head = [
        "plan", "what", "name", "hosts", "machines", "first_s", "last_s", "takes_s", "took_s",
        "why",
    ];
    let rows = lines(all).into_iter().map(|line| {
        let line = serde_json::json!(line);
        head.map(|column| match &line[column] {
            serde_json::Value::Number(number) => number.to_string(),
            other => other.as_str().unwrap_or_default().into(),
        })
    });
    [head.map(String::from)].into_iter().chain(rows).collect()
}

fn affected_hosts(need: &NameNeed) -> String {
    match &need.worst {
        Some(worst) if worst.hosts < need.of && worst.named.is_empty() => {
            format!("{} of {}", worst.hosts, need.who)
        }
        Some(worst) if worst.hosts < need.of => worst.named.join(", "),
        _ => need.who.clone(),
    }
}

fn explanation(kind: ImpactKind, needs: &[&NameNeed]) -> String {
    let now = needs[0].worst.as_ref().map_or("", |worst| &worst.way);
    let found = needs.iter().filter(|it| it.before.missed < it.before.asked);
    let ways = found.map(|it| it.before.way.as_str());
    let was = match unique_in_order(ways.filter(|way| !way.is_empty())).join(" or ") {
        ways if ways.is_empty() => "not seen before".into(),
        ways => format!("was found by {ways}"),
    };
    match kind {
        ImpactKind::NotAsked => {
            "not asked since the last change, but for caches; or its holder is off".into()
        }
        ImpactKind::FailedBefore => format!("no answer, or a wrong one ({now})"),
        ImpactKind::Slower if needs[0].before.always_failed() => {
            "never found; waits longer for that".into()
        }
        ImpactKind::Slower if was.ends_with(&format!("by {now}")) => {
            format!("still found by {now}, after a time-out")
        }
        ImpactKind::Slower | ImpactKind::Elsewhere => format!("{was}; now by {now}"),
        ImpactKind::NotFound | ImpactKind::Interrupted => {
            format!("{was}; now: {now}{}", LookupOutcome::hint(&was, now))
        }
    }
}

fn listed(items: Vec<String>, most: usize) -> String {
    match items.split_at_checked(most) {
        Some((shown, rest @ [_, _, ..])) => format!("{} and {} more", shown.join(", "), rest.len()),
        _ => items.join(", "),
    }
}

/// Returns the table's rows, with the columns of [`HEAD`]. A cell lists about `most` items.
///
/// Names that the same hosts cannot resolve for the same reason
/// share a row.
fn rows(impact: &Impact, most: usize) -> Vec<(ImpactKind, [String; 6])> {
    let mut places = winstorm_base::SortedMap::new();
    let mut joined: Vec<(ImpactKind, Vec<Vec<&NameNeed>>)> = Vec::new();
    for (kind, needs) in impact.findings() {
        let hosts = Vec::from_iter(needs.iter().map(|it| affected_hosts(it)));
        let key = (kind, needs[0].is_of_domain, hosts, explanation(kind, &needs));
        match *places.entry(key).or_insert(joined.len()) {
            place if place < joined.len() => joined[place].1.push(needs),
            _ => joined.push((kind, vec![needs])),
        }
    }
    let rows = joined.into_iter();
    rows.map(|(kind, names)| (kind, row(kind, &names, impact.since_ns, most))).collect()
}

fn row(kind: ImpactKind, names: &[Vec<&NameNeed>], since_ns: u64, most: usize) -> [String; 6] {
    let (needs, all) = (&names[0], || names.iter().flatten());
    let what = match kind {
        ImpactKind::NotFound => "not found",
        ImpactKind::Elsewhere => "elsewhere",
        ImpactKind::Interrupted => "for a while",
        ImpactKind::Slower => "slower",
        ImpactKind::FailedBefore => "failed before",
        ImpactKind::NotAsked => "not judged",
    };
    let after = |at: u64| match seconds(at.saturating_sub(since_ns)) {
        ..60.0 => "at once".into(),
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
        what.into(),
        listed(names.iter().map(|needs| needs[0].name.clone()).collect(), most),
        if needs.len() > 1 { format!("{} in all: {hosts}", grouped(count)) } else { hosts },
        since,
        format!("{} ({})", time(now), time(before)),
        explanation(kind, needs),
    ]
}

fn overview((plan, impact): &(String, Impact)) -> [String; 4] {
    let figure = |n: u64| if impact.lookups == 0 { "not judged".into() } else { grouped(n) };
    let names = impact.names_lost() as u64;
    [plan.clone(), figure(impact.cut_off), figure(names), figure(impact.slowed)]
}

/// Returns one line of text for each distinct caveat. If a caveat applies to only some of the
/// settings, its line names those settings.
fn caveats(all: &Impacts) -> Vec<String> {
    let line = |caveat: &String| {
        let affected = all.iter().filter(|(_, it)| it.caveats.contains(caveat));
        match Vec::from_iter(affected.map(|(plan, _)| &**plan)) {
            plans if plans.len() < all.len() => format!("Mind ({}): {caveat}", plans.join(", ")),
            _ => format!("Mind: {caveat}"),
        }
    };
    let distinct = unique_in_order(all.iter().flat_map(|(_, impact)| &impact.caveats));
    distinct.into_iter().map(line).collect()
}

/// Summarizes the impact of one setting in a sentence.
fn title((plan, impact): &(String, Impact)) -> String {
    let mut what = match (impact.lookups, impact.cut_off, impact.slowed) {
        (0, ..) => "NOT JUDGED: no lookup says anything of the change".into(),
        (lookups, 0, 0) => format!("nothing breaks in {}", pluralize(lookups, "lookup")),
        (_, 0, slowed) => format!("{} slowed or interrupted", pluralize(slowed, "machine")),
        (_, hosts, _) => {
            let names = pluralize(impact.names_lost() as u64, "name");
            format!("{} cut off from {names}", pluralize(hosts, "machine"))
        }
    };
    let not_asked = impact.needs.iter().filter(|it| it.harm() == Some(ImpactKind::NotAsked));
    let count = unique_in_order(not_asked.map(|it| &it.name)).len() as u64;
    if count > 0 && impact.lookups > 0 {
        what += &format!("; {} not judged", pluralize(count, "name"));
    }
    let plan = if plan.is_empty() { String::new() } else { format!("{plan}, ") };
    format!("{plan}since {}: {what}", clock(seconds(impact.since_ns)))
}

/// Appends the impact tables to the text summary of a run or sweep.
pub(super) fn text(out: &mut String, all: &Impacts, style: Style) {
    let mut reported = Vec::new();
    for one in all {
        *out +=
            &format!("\n{}\n", style.paint(Paint::Strong, &hanging(&title(one), 2, style.width)));
        // Report a failure that predates the change only once, since no plan caused it.
        let mut rows = rows(&one.1, LISTED_MAX);
        rows.retain(|(kind, row)| {
            *kind != ImpactKind::FailedBefore || !reported.contains(&row[1..3].concat())
        });
        let shown = &rows[..rows.len().min(ROWS_MAX)];
        let earlier = shown.iter().filter(|it| it.0 == ImpactKind::FailedBefore);
        reported.extend(earlier.map(|(_, row)| row[1..3].concat()));
        table(out, &HEAD, shown.iter().map(|(_, row)| row.to_vec()).collect(), style);
        more(out, rows.len(), ROWS_MAX, " in report.html and impact.csv");
    }
    if all.iter().any(|(_, impact)| !impact.needs.is_empty()) {
        heading(out, &hanging(LEGEND, 0, style.width), style);
    }
    if all.len() > 1 {
        out.push('\n');
        table(out, &OVERVIEW, all.iter().map(|one| overview(one).to_vec()).collect(), style);
    }
    for caveat in caveats(all) {
        *out += &format!("\n{}\n", style.paint(Paint::Open, &hanging(&caveat, 2, style.width)));
    }
}

/// Appends a table, wrapping its widest columns until it fits.
fn table(out: &mut String, head: &[&str], mut rows: Vec<Vec<String>>, style: Style) {
    if rows.is_empty() {
        return;
    }
    rows.insert(0, head.iter().map(ToString::to_string).collect());
    let words = |n: usize| rows.iter().flat_map(move |row| row[n].split(' '));
    let least = Vec::from_iter((0..head.len()).map(|n| words(n).map(columns).fold(0, usize::max)));
    let mut widths = column_widths(&rows);
    while widths.iter().sum::<usize>() + 2 * head.len() > style.width
        && let Some(n) =
            (0..head.len()).filter(|&n| widths[n] > least[n]).max_by_key(|&n| widths[n])
    {
        widths[n] -= 1;
    }
    let layout = Vec::from_iter(widths.iter().copied().map(Column::Left));
    for (index, row) in rows.iter().enumerate() {
        let wrapped = |(cell, &width): (&String, _)| wrap(one_line(cell).split(' '), " ", width);
        let cells = Vec::from_iter(row.iter().zip(&widths).map(wrapped));
        for line in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let parts = Vec::from_iter(cells.iter().map(|cell| cell.get(line).map_or("", |it| it)));
            table_line(out, &format!("  {}", table_row(&layout, &parts)), index == 0, style);
        }
    }
}

/// Appends the impact tables to a page.
pub(super) fn section(page: &mut Html, all: &Impacts) {
    if all.is_empty() {
        return;
    }
    page.heading("What breaks");
    caveats(all).iter().for_each(|caveat| page.paragraph("not-judged", caveat));
    if all.len() > 1 {
        let class =
            |one: &(String, Impact), n| if n == 1 && one.1.cut_off > 0 { "t fail" } else { "t" };
        let row = |one| (0..).zip(overview(one)).map(|(n, it)| td(class(one, n), it)).collect();
        page.table(&OVERVIEW, all.iter().map(row));
    }
    page.paragraph("soft", LEGEND);
    for one in all {
        page.markup(&format!("<h3>{}</h3>", escape(&title(one))));
        let rows = rows(&one.1, PAGE_LISTED_MAX);
        let cells = rows.iter().take(PAGE_ROWS_MAX).map(|(kind, row)| {
            let [what, names, who, since, takes, why] = row;
            let class = match kind {
                ImpactKind::NotFound | ImpactKind::Elsewhere => "t fail",
                ImpactKind::Interrupted | ImpactKind::Slower | ImpactKind::NotAsked => {
                    "t not-judged"
                }
                ImpactKind::FailedBefore => "t soft",
            };
            let names = Markup(format!("<td><code class=\"names\">{}</code></td>", escape(names)));
            td(class, what) + names + td("", who) + td("t", since) + td("t", takes) + td("", why)
        });
        if !rows.is_empty() {
            page.table(&HEAD, cells);
        }
        page.more(rows.len(), PAGE_ROWS_MAX, "in impact.csv");
    }
}
