//! The definitions of the metrics of WINS servers, both in total and per server.

use winstorm_scenario::metrics::definition::metrics;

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
         TTL, before the server had processed them.";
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
        "The number of pulls that the server completed, on its schedule or after a notification, with \
         or without new records. A pull from several partners counts once for each.";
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
