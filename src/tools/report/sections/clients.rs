//! The table of how long each kind of client was out, and in which phases.

use crate::document::{Column, Document, row};
use crate::format::duration;
use crate::limits::Limits;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::{ClientKind, ClientOutage, OutagePhase, RunResult};

/// The shortest phase that is shown. Shorter ones are round trips on the network.
const PHASE_MIN: SimDuration = SimDuration::from_millis(50);

/// The most figures of clients that follow the worst one, and the most that are shown apart.
const OTHER_CLIENTS_MAX: usize = 3;

/// A kind of client with its longest outage.
#[derive(Copy, Clone)]
pub(crate) struct LongestOutage<'a> {
    pub kind: &'a ClientKind,
    /// `None` if the clients had no outage.
    pub outage: Option<&'a ClientOutage>,
}

/// Returns each kind of client with its longest outage, the worst first. The list is empty if no client
/// had an outage.
pub(crate) fn longest_outages(result: &RunResult) -> Vec<LongestOutage<'_>> {
    let mut all = Vec::new();
    for kind in &result.measured.clients {
        all.push(LongestOutage { kind, outage: kind.longest_outage(SimTime::ZERO) });
    }
    if all.iter().all(|row| row.outage.is_none()) {
        return Vec::new();
    }
    winstorm_base::sorted_by_key(all, |row| {
        std::cmp::Reverse(row.outage.map(|outage| (outage.is_open, outage.length())))
    })
}

impl LongestOutage<'_> {
    /// Returns the length of the outage, such as `at least 5 min`, or `none`.
    pub(crate) fn length(&self) -> String {
        let Some(outage) = self.outage else { return "none".into() };
        let bound = if outage.is_open { "at least " } else { "" };
        format!("{bound}{}", duration(outage.length().as_secs_f64()))
    }
}

/// Returns the phases to show for `rows`: those of a usual failover or, if the network kept a client
/// waiting, those that took any time. All six would not fit on a line.
pub(crate) fn phases_of(rows: &[LongestOutage<'_>]) -> Vec<OutagePhase> {
    let took_time = |phase: OutagePhase| {
        let mut outages = rows.iter().filter_map(|row| row.outage);
        outages.any(|outage| outage.phases[phase as usize] >= PHASE_MIN)
    };
    let mut phases = OutagePhase::ALL.to_vec();
    if took_time(OutagePhase::Network) {
        phases.retain(|&phase| took_time(phase));
    } else {
        phases.retain(|&phase| phase != OutagePhase::Network);
    }
    phases
}

/// Returns the words that follow the value of `metric` if it is the downtime of a group, such as
/// `for office and annex; none for lab`.
pub(crate) fn who_was_out(result: &RunResult, metric: &str) -> Option<String> {
    let service =
        result.measured.services.iter().find(|service| service.downtime_metric == metric)?;
    let (worst, others) = service.by_client.split_first()?;
    let mut phrases = vec![format!("for {}", worst.who())];
    for rows in others.chunk_by(|one, next| one.is_apart == next.is_apart) {
        phrases.extend(rows.iter().take(OTHER_CLIENTS_MAX).map(ToString::to_string));
        if rows.len() > OTHER_CLIENTS_MAX {
            phrases.push("less for others".into());
        }
    }
    Some(phrases.join("; "))
}

/// Appends the longest outage of each kind of client.
pub(crate) fn section(out: &mut Document, result: &RunResult, limits: Limits) {
    let all = longest_outages(result);
    let shown = &all[..all.len().min(limits.settings)];
    if shown.is_empty() {
        return;
    }
    out.section("longest outage of each kind of client");
    let mut columns = Column::all(&["clients"], &["outage"]);
    let phases = phases_of(shown);
    columns.extend(phases.iter().map(|phase| Column::number(phase.title())));
    let mut rows = Vec::new();
    let mut by_caveat: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for longest in shown {
        let lengths = longest.outage.map(|outage| outage.phases).unwrap_or_default();
        let cell = |&phase: &OutagePhase| {
            let length = lengths[phase as usize];
            if length < PHASE_MIN { "-".to_string() } else { duration(length.as_secs_f64()) }
        };
        rows.push(row![&longest.kind.workload, longest.length()].and(phases.iter().map(cell)));
        // A headline has its caveat beside it.
        if let Some(caveat) = &longest.kind.caveat
            && !super::selection::is_headline(result, &longest.kind.outage_metric)
        {
            by_caveat.entry(caveat).or_default().push(&longest.kind.workload);
        }
    }
    out.table(columns, rows);
    out.more(all.len(), shown.len(), "");
    for (caveat, workloads) in by_caveat {
        out.paragraph(format!("{}: {caveat}", workloads.join(", ")));
    }
}
