//! The names on which WINS servers disagreed for reasons that no further pull would have cured.

use super::wording::time;
use crate::document::{Document, Row, row};
use crate::format::{duration, pluralize};
use crate::limits::{Limits, lines_shown};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::metrics::{Dispute, RunResult};

/// The number of names in the short summary, in which they are a remark on the replication lag.
const SHORT_NAMES_MAX: usize = 3;

/// Appends one row for each disputed name, that with the longest dispute first.
pub(crate) fn section(out: &mut Document, result: &RunResult, limits: Limits) {
    let disputes = result.measured.disputes.iter().enumerate();
    let by_name = SortedMap::grouped(disputes.map(|(rank, own)| (&own.name, (rank, own))));
    let names = winstorm_base::sorted_by_key(by_name.into_values(), |disputes| disputes[0].0);
    let limit = if limits.verbose { limits.faults } else { limits.faults.min(SHORT_NAMES_MAX) };
    let shown = lines_shown(names.len(), limit);

    out.section_with("disputed names", "not counted in the replication lag");
    let mut rows = Vec::new();
    for disputes in &names[..shown] {
        let disputes = Vec::from_iter(disputes.iter().map(|&(_, dispute)| dispute));
        rows.push(name_row(result, &disputes, limits));
    }
    out.list(rows);
    out.more(names.len(), shown, "");
}

/// Returns the row of a name with these `disputes`, of which the first is the longest.
fn name_row(result: &RunResult, disputes: &[&Dispute], limits: Limits) -> Row {
    let longest = disputes[0];
    let servers = SortedSet::from_iter(disputes.iter().flat_map(|dispute| &dispute.servers));
    let servers = Vec::from_iter(servers.iter().map(|name| name.as_str()));
    let servers = if limits.verbose { servers.join(", ") } else { abbreviate_list(&servers) };
    let length = duration(longest.length(result.end()).as_secs_f64());
    let mut text = format!("{} on {servers} for {length}", longest.name);
    if longest.until.is_none() {
        text += ", until the run ended";
    }
    if disputes.len() > 1 {
        text += &format!(" (longest of {})", pluralize(disputes.len() as u64, "dispute"));
    }
    row![time(longest.from.as_secs_f64()), text]
}
