//! Formats the counters in the Prometheus text format, version 0.0.4.
//!
//! Every name gets the prefix `winstorm_wins_`. The name also decides the type: a family whose name
//! ends in `_total` is a counter, and any other is a gauge. Label values are not escaped, so they
//! must never contain text from a peer, such as a NetBIOS name.

use super::counters::LiveCounters;
use super::security_log::REFUSALS;
use std::fmt::{Display, Write};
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
pub(crate) fn exposition(
    counters: &LiveCounters,
    health: &Health,
    wins: &WinsServer,
    now: Now,
) -> String {
    let mut page = Page::default();
    let uptime = now.time.since(SimTime::ZERO).secs();
    page.single("uptime_seconds", "Time since the server started.", uptime);
    let records = wins.core().names.len() as u64;
    page.single("records", "Number of records, of all owners and states.", records);
    write_activity(&mut page, counters);
    write_health(&mut page, counters, health);
    write_requests(&mut page, counters);
    write_replication(&mut page, wins, now);

    let mut backup =
        page.family("last_backup_timestamp_seconds", "Unix time of the last good backup.");
    if let Some(time) = health.last_backup {
        backup.sample(&[], unix_seconds(time));
    }

    let mut by_state = page.family("records_by_state", "Number of records in each state.");
    for (label, state) in [
        ("active", RecordState::Active),
        ("released", RecordState::Released),
        ("tombstone", RecordState::Tombstone),
    ] {
        by_state.sample(&[("state", &label)], wins.core().names.count_in(state) as u64);
    }

    let mut build = page.family("build_info", "Always 1; the label is the program's version.");
    build.sample(&[("version", &env!("CARGO_PKG_VERSION"))], 1);
    page.text
}

fn write_activity(page: &mut Page, counters: &LiveCounters) {
    page.single("challenges_total", "Name challenges sent to name owners.", counters.challenges);
    page.single(
        "conflicts_total",
        "Replicas that conflicted with a stored record.",
        counters.conflicts,
    );
    page.single(
        "holder_changes_total",
        "Changes of the address that holds a name.",
        counters.holder_changes,
    );
    page.single("replicas_total", "Replicas stored.", counters.replicas);
    page.single("scavenged_total", "Records aged or deleted by scavenging.", counters.scavenged);
    page.single("datagrams_received_total", "Datagrams received.", counters.received);
    page.single(
        "datagrams_malformed_total",
        "Datagrams that were not valid name service packets.",
        counters.malformed,
    );
    page.single(
        "flood_drops_total",
        "Datagrams dropped because their source exceeded the rate limit.",
        counters.flood_drops,
    );
    page.single("send_failures_total", "Datagrams that could not be sent.", counters.send_failures);
    page.single(
        "streams_turned_away_total",
        "Connections rejected or closed because of a limit.",
        counters.rejected,
    );
    page.single(
        "streams_stalled_total",
        "Connections closed because the peer stalled.",
        counters.stalled,
    );
    page.single("commits_total", "Database commits.", counters.commits);
}

fn write_health(page: &mut Page, counters: &LiveCounters, health: &Health) {
    page.single(
        "healthy",
        "1 if /health reports no problem, else 0.",
        health.problems.is_empty().into(),
    );
    page.single(
        "suspended",
        "1 while the disk prevents changes, else 0.",
        health.is_suspended.into(),
    );
    page.single(
        "disk_failures_total",
        "Times that the disk failed or hung.",
        counters.disk_failures,
    );
    page.single(
        "disk_errors_total",
        "Failed file operations, including retries.",
        health.disk_errors,
    );
    page.single(
        "changes_dropped_total",
        "Requests dropped because of the disk.",
        counters.changes_dropped,
    );
    page.single("backup_failures_total", "Backups that failed.", counters.backup_failures);
    page.single(
        "hooks_lost_total",
        "Changes that were not passed to the --on-change program.",
        counters.hooks_lost,
    );
    page.single(
        "log_lines_dropped_total",
        "Log lines lost because standard error was not read or could not be written.",
        crate::log::dropped_lines(),
    );
}

fn write_requests(page: &mut Page, counters: &LiveCounters) {
    let mut requests = page.family("requests_total", "Client requests.");
    for (kind, counts) in [
        ("registration", counters.registrations),
        ("refresh", counters.refreshes),
        ("release", counters.releases),
        ("query", counters.queries),
    ] {
        let results = [("ok", counts.ok), ("failed", counts.failed), ("dropped", counts.dropped)];
        for (result, count) in results {
            requests.sample(&[("kind", &kind), ("result", &result)], count);
        }
    }

    let mut refused = page.family("refused_total", "Refusals by an access list or a record limit.");
    for (reason, label, _) in REFUSALS {
        refused.sample(&[("reason", &label)], counters.refused.get(&reason).copied().unwrap_or(0));
    }
}

fn write_replication(page: &mut Page, wins: &WinsServer, now: Now) {
    let mut versions = page.family("owner_version", "Highest version ID of each owner.");
    for (owner, version) in wins.core().owner_versions() {
        versions.sample(&[("owner", &owner)], version.0);
    }

    let help = "Time since the last complete pull from a partner, or since the server started.";
    let mut lags = page.family("replication_lag_seconds", help);
    for (partner, pulled_at) in wins.replication().last_pulls() {
        lags.sample(&[("partner", &partner)], now.time.since(pulled_at).secs());
    }

    let help = "Unix time of the last successful pull from a partner since the server started.";
    let mut pulls = page.family("last_pull_timestamp_seconds", help);
    for status in wins.replication().partner_statuses() {
        let Some(pulled_at) = status.last_success else { continue };
        // The pull's time counts from the start of the server, so convert it by way of its age.
        let age = now.time.since(pulled_at);
        let wall_time = WallTime(now.wall.0.saturating_sub(age.0));
        pulls.sample(&[("partner", &status.partner.address)], unix_seconds(wall_time));
    }
}

fn unix_seconds(time: WallTime) -> u64 {
    SimDuration(time.0).secs()
}

/// The metrics page under construction.
#[derive(Default)]
struct Page {
    text: String,
}

impl Page {
    /// Writes the header of a metric family, which appears even if no sample follows.
    fn family(&mut self, name: &str, help: &str) -> Family<'_> {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        let name = format!("winstorm_wins_{name}");
        let _ = writeln!(self.text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        Family { text: &mut self.text, name }
    }

    /// Writes a family that has one sample and no labels.
    fn single(&mut self, name: &str, help: &str, value: u64) {
        self.family(name, help).sample(&[], value);
    }
}

/// The metric family whose header was written last.
struct Family<'a> {
    text: &'a mut String,
    name: String,
}

impl Family<'_> {
    /// Writes one sample. `labels` holds the name and the value of each label.
    fn sample(&mut self, labels: &[(&str, &dyn Display)], value: u64) {
        self.text.push_str(&self.name);
        for (index, (label, label_value)) in labels.iter().enumerate() {
            let separator = if index == 0 { '{' } else { ',' };
            let _ = write!(self.text, "{separator}{label}=\"{label_value}\"");
        }
        if !labels.is_empty() {
            self.text.push('}');
        }
        let _ = writeln!(self.text, " {value}");
    }
}
