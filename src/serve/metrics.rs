//! Formats the counters in the Prometheus text format, version 0.0.4.

use super::counters::LiveCounters;
use std::fmt::Write;
use winstorm_base::SimTime;
use winstorm_netbios::wins::WinsServer;

/// Returns the complete metrics page. This runs on the event loop, so its cost must not depend on
/// the number of records.
pub(super) fn exposition(c: &LiveCounters, wins: &WinsServer, now: SimTime) -> String {
    let mut text = String::new();
    let records = wins.core().names.len() as u64;
    for (name, help, value) in [
        ("uptime_seconds", "Time since the start.", now.since(SimTime::ZERO).secs()),
        ("records", "Records of all owners and states.", records),
        ("burst_answers_total", "Registrations answered early.", c.burst),
        ("challenges_total", "Holders asked whether they still use a name.", c.challenges),
        ("conflicts_total", "Replicas that met a stored record.", c.conflicts),
        ("replicas_total", "Replicas stored.", c.replicas),
        ("scavenged_total", "Records aged or deleted by scavenging.", c.scavenged),
        ("datagrams_received_total", "Datagrams received.", c.received),
        ("datagrams_malformed_total", "Datagrams that were no name service packets.", c.malformed),
        ("flood_drops_total", "Datagrams beyond the limit of their source.", c.flood_drops),
        ("send_failures_total", "Datagrams that could not be sent.", c.send_failures),
        ("streams_turned_away_total", "Connections beyond the limits.", c.rejected),
        ("streams_stalled_total", "Connections closed because the peer stalled.", c.stalled),
        ("commits_total", "Commits of the database.", c.commits),
        ("hooks_lost_total", "Changes that --on-change was not told.", c.hooks_lost),
    ] {
        family(&mut text, name, help, [(String::new(), value)]);
    }
    let kinds = [
        ("registration", c.registrations),
        ("refresh", c.refreshes),
        ("release", c.releases),
        ("query", c.queries),
    ];
    let requests = kinds.into_iter().flat_map(|(kind, it)| {
        [("ok", it.ok), ("failed", it.failed), ("dropped", it.dropped)]
            .map(|(result, count)| (format!("{{kind=\"{kind}\",result=\"{result}\"}}"), count))
    });
    family(&mut text, "requests_total", "Requests of clients.", requests);
    let of = |owner| format!("{{owner=\"{owner}\"}}");
    let versions = wins.core().owner_versions().map(|(owner, version)| (of(owner), version.0));
    family(&mut text, "owner_version", "The owner-version map.", versions);
    let pulls = wins.replication().last_pulls();
    let lags = pulls.map(|(from, at)| (format!("{{partner=\"{from}\"}}"), now.since(at).secs()));
    let help = "Time since the last whole pull from a partner, or since the start.";
    family(&mut text, "replication_lag_seconds", help, lags);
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
