//! Metrics of WINS servers, both in total and per server.

use super::{ServerHistory, WinsHistory};
use crate::keys::nbt::plan::NbtPlanExt;
use winstorm_base::SimDuration;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_scenario::metrics::catalogue::{DROPPED_REQUESTS, QUEUE};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{Heading, Readings};
use winstorm_scenario::{Plan, amounts};

metrics! {
    ANSWERED_YES = "wins.positive_responses", "Positive WINS responses", "1", Neither, has_server,
        "The number of requests to which WINS servers sent a positive response.";
    ANSWERED_NO = "wins.negative_responses", "Negative WINS responses", "1", Neither, has_server,
        "The number of requests that WINS servers refused or that asked for an unknown name.";
    DROPPED = "wins.dropped", "WINS requests left unanswered", "1", Less, has_server,
        "The number of requests that WINS servers read but did not answer.";
    NO_VERSION = "wins.waits_for_version", "Waits for a WINS version ID", "1", Less, has_server,
        "The number of times that a server could not change a record because it had used up its \
         version IDs and the commit that reserves more had not finished. The first second after \
         the server starts is excluded, because such waits are normal then.";
    BURST_ANSWERED = "wins.burst_answered", "Registrations answered in burst mode",
        "1", Neither, has_server,
        "The number of registrations that burst handling acknowledged immediately, with a short \
         TTL so that the client soon registers again.";
    CHALLENGES = "wins.challenges", "WINS name challenges", "1", Neither, has_server,
        "The number of times that a server asked the owner of a name whether it still used the \
         name.";
    REPLICA_CONFLICTS = "wins.replica_conflicts", "WINS replica conflicts",
        "1", Neither, has_server,
        "The number of replicated records that conflicted with a record that the server already \
         had.";
    QUEUE_PEAK = "server.SERVER.queue_peak", "Peak queue length on {SERVER}",
        "requests", Less, always,
        "The largest number of name changes that were waiting in the server's queue at one time.";
    QUEUE_DROPPED = "server.SERVER.queue_dropped", "Requests dropped by {SERVER} (queue full)",
        "requests", Less, always, Cost,
        "The number of requests that the server dropped because its queue was full.";
    COMMITS = "server.SERVER.commits", "Database commits on {SERVER}", "1", Neither, always,
        "The number of commits of the server's database.";
    NOTIFICATIONS = "server.SERVER.notifications", "Push notifications sent by {SERVER}",
        "1", Neither, always,
        "The number of push notifications that the server sent to its partners.";
    PULLS = "server.SERVER.pulls", "Pulls completed by {SERVER}", "1", Neither, always,
        "The number of pull replications that the server completed.";
    RECORDS_PULLED = "server.SERVER.records_pulled", "Records pulled by {SERVER}",
        "records", Neither, always,
        "The number of records that the server received through pull replication.";
    VERSIONS = "server.SERVER.versions", "Version IDs assigned by {SERVER}", "1", Neither, always,
        "The number of version IDs that the server assigned to its own records. Each new version \
         is replicated to every partner.";
    REFRESHES = "server.SERVER.refreshes", "Name refreshes answered by {SERVER}",
        "1", Neither, always,
        "The number of name refresh requests that the server answered.";
    SERVER_EVENTS = "server.SERVER.events", "Event log entries on {SERVER}", "1", Neither, always,
        "The number of entries in the event log of the server's host.";
}

/// Adds the counts of the servers, the charts of their queues, and warnings that explain why running
/// servers kept clients waiting.
pub(super) fn add_server_metrics(history: &WinsHistory, plan: &Plan, out: &mut Readings) {
    out.under(Heading::SERVERS).extend(history.counts.metrics(&[]));
    for server in &history.servers {
        out.under(Heading::EACH_SERVER).extend(server.counts.metrics(&[&server.name]));
        if let Some(points) = server.queue.chart() {
            out.steps(QUEUE.id, &server.name, "requests waiting", points);
            out.steps(
                DROPPED_REQUESTS.id,
                &format!("queue of {} full", server.name),
                "requests",
                server.dropped.starting_at_zero(),
            );
        }
    }
    if !history.burst_answers.points.is_empty() {
        out.steps(
            DROPPED_REQUESTS.id,
            "not stored (burst mode)",
            "requests",
            history.burst_answers.starting_at_zero(),
        );
    }
    out.warnings.extend(overload_warning(history));
    out.warnings.extend(delay_warning(history, plan));
    out.warnings.extend(version_warning(history));
}

fn overload_warning(history: &WinsHistory) -> Option<String> {
    let early = history.counts.get(&BURST_ANSWERED);
    let dropped = history.servers.iter().map(|server| server.counts.get(&QUEUE_DROPPED)).sum();
    let mut signs = Vec::new();
    if early > 0 {
        let early = pluralize(early, "registration");
        signs.push(format!("{early} acknowledged in burst mode, which clients must repeat soon"));
    }
    if dropped > 0 {
        let dropped = pluralize(dropped, "request");
        signs.push(format!("{dropped} dropped because the queue was full"));
    }
    if signs.is_empty() {
        return None;
    }
    let who = names_of(history, |server| server.had_burst || server.counts.get(&QUEUE_DROPPED) > 0);
    Some(format!("{who}: overloaded; {}", signs.join("; ")))
}

/// Warns of servers whose answers came after their clients had stopped waiting.
fn delay_warning(history: &WinsHistory, plan: &Plan) -> Option<String> {
    let clients = plan.by_group().filter_map(|(first, _)| plan.nbt_of(first));
    let timeouts =
        clients.map(|nbt| nbt.profile.server_timeout * u64::from(nbt.profile.server_tries));
    let timeout = timeouts.min()?;
    // In burst mode, a server answers requests before they wait in its queue.
    let is_late = |server: &ServerHistory| !server.had_burst && server.longest_delay > timeout;
    let late = history.servers.iter().filter(|server| is_late(server));
    let longest = late.map(|server| server.longest_delay).max()?;
    Some(format!(
        "{}: overloaded; the queue delayed answers by up to about {}, but clients give up after {}",
        names_of(history, is_late),
        amounts::time(SimDuration::from_secs(longest.secs() + 1)),
        amounts::time(timeout),
    ))
}

fn version_warning(history: &WinsHistory) -> Option<String> {
    let waits = history.counts.get(&NO_VERSION);
    if waits == 0 {
        return None;
    }
    let who = names_of(history, |server| server.waited_for_versions);
    let changes = pluralize(waits, "change");
    Some(format!(
        "{who}: ran out of version IDs until more were committed to disk; {changes} had to wait"
    ))
}

/// Lists the names of the servers that satisfy `is_listed`.
fn names_of(history: &WinsHistory, is_listed: impl Fn(&ServerHistory) -> bool) -> String {
    let listed = history.servers.iter().filter(|server| is_listed(server));
    abbreviate_list(listed.map(|server| &server.name))
}
