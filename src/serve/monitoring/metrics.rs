//! Formats the counters in the Prometheus text format, version 0.0.4.

use super::counters::LiveCounters;
use super::security_log::REFUSALS;
use std::fmt::Write;
use winstorm_base::{Now, SimDuration, SimTime, WallTime};
use winstorm_netbios::wins::{RecordState, WinsServer};

/// The health of a live server.
#[derive(Debug)]
pub(crate) struct Health {
    /// A sentence for each reason why the server is unhealthy.
    pub(crate) problems: Vec<String>,
    /// Whether changes are suspended because of the disk.
    pub(crate) is_suspended: bool,
    /// The number of failed file operations, including retries.
    pub(crate) disk_errors: u64,
    /// The time of the newest good backup.
    pub(crate) last_backup: Option<WallTime>,
}

/// Returns the complete metrics page. This runs on the event loop, so its cost must not depend on
/// the number of records.
pub(crate) fn exposition(c: &LiveCounters, health: &Health, wins: &WinsServer, now: Now) -> String {
    let Now { time: now, wall } = now;
    let mut text = String::new();
    let records = wins.core().names.len() as u64;
    for (name, help, value) in [
        ("uptime_seconds", "Time since the server started.", now.since(SimTime::ZERO).secs()),
        ("records", "Number of records, of all owners and states.", records),
        ("burst_answers_total", "Registrations acknowledged in burst mode.", c.burst),
        ("challenges_total", "Name challenges sent to name owners.", c.challenges),
        ("conflicts_total", "Replicas that conflicted with a stored record.", c.conflicts),
        ("holder_changes_total", "Changes of the address that holds a name.", c.holder_changes),
        ("replicas_total", "Replicas stored.", c.replicas),
        ("scavenged_total", "Records aged or deleted by scavenging.", c.scavenged),
        ("datagrams_received_total", "Datagrams received.", c.received),
        (
            "datagrams_malformed_total",
            "Datagrams that were not valid name service packets.",
            c.malformed,
        ),
        (
            "flood_drops_total",
            "Datagrams dropped because their source exceeded the rate limit.",
            c.flood_drops,
        ),
        ("send_failures_total", "Datagrams that could not be sent.", c.send_failures),
        (
            "streams_turned_away_total",
            "Connections rejected or closed because of a limit.",
            c.rejected,
        ),
        ("streams_stalled_total", "Connections closed because the peer stalled.", c.stalled),
        ("commits_total", "Database commits.", c.commits),
        ("healthy", "1 if /health reports no problem, else 0.", health.problems.is_empty().into()),
        ("suspended", "1 while the disk prevents changes, else 0.", health.is_suspended.into()),
        ("disk_failures_total", "Times that the disk failed or hung.", c.disk_failures),
        ("disk_errors_total", "Failed file operations, including retries.", health.disk_errors),
        ("changes_dropped_total", "Requests dropped because of the disk.", c.changes_dropped),
        ("backup_failures_total", "Backups that failed.", c.backup_failures),
        (
            "hooks_lost_total",
            "Changes that were not passed to the --on-change program.",
            c.hooks_lost,
        ),
        (
            "log_lines_dropped_total",
            "Log lines lost because standard error was not read or could not be written.",
            crate::log::dropped_lines(),
        ),
    ] {
        family(&mut text, name, help, [(String::new(), value)]);
    }
    let kinds = [
        ("registration", c.registrations),
        ("refresh", c.refreshes),
        ("release", c.releases),
        ("query", c.queries),
    ];
    let requests = kinds.into_iter().flat_map(|(kind, counts)| {
        [("ok", counts.ok), ("failed", counts.failed), ("dropped", counts.dropped)]
            .map(|(result, count)| (format!("{{kind=\"{kind}\",result=\"{result}\"}}"), count))
    });
    family(&mut text, "requests_total", "Client requests.", requests);
    let refused = REFUSALS.map(|(reason, label, _)| {
        (format!("{{reason=\"{label}\"}}"), c.refused.get(&reason).copied().unwrap_or(0))
    });
    family(&mut text, "refused_total", "Refusals by an access list or a record limit.", refused);
    let of = |owner| format!("{{owner=\"{owner}\"}}");
    let versions = wins.core().owner_versions().map(|(owner, version)| (of(owner), version.0));
    family(&mut text, "owner_version", "Highest version ID of each owner.", versions);
    let pulls = wins.replication().last_pulls();
    let lags = pulls.map(|(from, at)| (format!("{{partner=\"{from}\"}}"), now.since(at).secs()));
    let help = "Time since the last complete pull from a partner, or since the server started.";
    family(&mut text, "replication_lag_seconds", help, lags);
    let pulls = wins.replication().partner_statuses().filter_map(|status| {
        let labels = format!("{{partner=\"{}\"}}", status.partner.address);
        let ago = now.since(status.last_success?);
        Some((labels, SimDuration(wall.0.saturating_sub(ago.0)).secs()))
    });
    let help = "Unix time of the last successful pull from a partner since the server started.";
    family(&mut text, "last_pull_timestamp_seconds", help, pulls);
    let backup = health.last_backup.map(|at| (String::new(), SimDuration(at.0).secs()));
    family(
        &mut text,
        "last_backup_timestamp_seconds",
        "Unix time of the last good backup.",
        backup,
    );
    let states = [
        ("active", RecordState::Active),
        ("released", RecordState::Released),
        ("tombstone", RecordState::Tombstone),
    ];
    let states = states.map(|(label, state)| {
        (format!("{{state=\"{label}\"}}"), wins.core().names.count_in(state) as u64)
    });
    family(&mut text, "records_by_state", "Number of records in each state.", states);
    let version = format!("{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    family(
        &mut text,
        "build_info",
        "Always 1; the label is the program's version.",
        [(version, 1)],
    );
    text
}

/// Appends one metric family. Each sample consists of its labels and a value.
fn family(
    text: &mut String,
    name: &str,
    help: &str,
    samples: impl IntoIterator<Item = (String, u64)>,
) {
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    let name = format!("winstorm_wins_{name}");
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
    text.extend(samples.into_iter().map(|(labels, value)| format!("{name}{labels} {value}\n")));
}
