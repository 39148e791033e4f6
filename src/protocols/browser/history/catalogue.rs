//! The definitions of the browser metrics.

use crate::keys::plan::BrowserPlanExt;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::{FaultPlan, Plan};

metrics! {
    COMPLETENESS = latest "browser.list_completeness", "Browse list completeness",
        "%", More, has_lists, Headline,
        "The percentage of the running servers of a domain that its master and backup browsers \
         listed, averaged over time and subnets. For a workgroup, only the servers of the same \
         subnet count. A subnet that has hosts but no list counts as 0 %. The list of a paused or \
         isolated browser does not count, nor does that of a backup before its first fetch.";
    STALENESS = latest "browser.list_staleness", "Stale browse list entries",
        "%", Less, has_lists, Cost,
        "The percentage of browse list entries whose servers were gone, averaged over time and \
         subnets.";
    LISTING_TIME = each "browser.listing_time", "Time until every browse list has a new server",
        "s", Less, has_lists, Cost,
        "The time from when a server started until all master and backup browsers of its domain \
         listed it, and kept doing so for 15 minutes or until the run ended. For a workgroup, only \
         the browsers of the same subnet count. A server that starts within 15 minutes of the first \
         one of its domain has no value, nor has one that was still in every list. The wait is cut \
         short if the server or the last list that lacks it goes down.";
    LIST_RECOVERY_TIME = latest "fault.LABEL.list_recovery_time",
        "Time until the browse lists were complete", "s", Less, has_lists, Cost,
        "The time from the last end of an outage or a fault of the network until every browse list had \
         each server that ran at that end, and each host that the fault had stopped. The wait is cut \
         short if the server or the last list that lacks it goes down. Servers that start later count in \
         `browser.listing_time`. For a fault that never ends, the time for which a server has been missing.";
    STALE_TIME = each "browser.stale_time", "Time a dead server stayed in a browse list",
        "s", Less, has_lists, Cost,
        "The time from when a server went down until the last master or backup browser dropped it \
         for good, or the server came back. The wait is cut short if the last subnet that lists it \
         loses all its lists.";
    VACANT = each "browser.time_without_master", "Time without a master browser",
        "s", Less, has_lists, Cost,
        "The length of each period in which a domain had hosts on a subnet but no master browser \
         there, including the period after the start of the run. A paused or isolated master \
         browser counts as absent. The wait is cut short if the last of the hosts goes down.";
    CONTESTED = each "browser.time_with_several_masters", "Time with several master browsers",
        "s", Less, has_lists, Cost,
        "The length of each period in which a domain had more than one master browser on a \
         subnet. It is cut short if one of the last two goes down.";
    ELECTIONS = "browser.elections", "Browser elections", "1", Less, has_lists, Cost,
        "The number of browser elections. An election request within 5 s of the last frame of an \
         election counts as part of that election.";
    BY_CAUSE = "browser.elections.CAUSE", "Browser elections by cause", "1", Less, has_lists,
        "The number of browser elections that were started for this reason.";
    FAILED_FETCHES = "browser.failed_fetches", "Failed browse list fetches", "1", Less, has_lists,
        "The number of times that a browser could not fetch the lists of another browser.";
    VIOLATIONS = "browser.violations", "Browser invariant violations", "1", Less, has_lists, Cost,
        "The number of times that a browser invariant was violated, for example because two \
         master browsers persisted or an election never ended.";
    FRAMES = "browser.frames.FRAME", "Browser frames sent", "1", Neither, has_lists,
        "The number of browser frames of this type that were sent.";
    BYTES = "browser.bytes.FRAME", "Browser datagram traffic", "bytes", Less, has_lists,
        "The size of the NetBIOS datagrams that carried frames of this type, excluding UDP and IP \
         headers.";
    FETCH_BYTES = "browser.fetch_bytes", "Browse list fetch traffic", "bytes", Less, has_lists,
        "The traffic in both directions of the sessions that fetched browse lists, excluding TCP \
         and IP headers.";
    COMPLETENESS_ON = latest "browser.subnet.SUBNET.list_completeness", "Browse list completeness on {SUBNET}",
        "%", More, has_lists,
        "The value of `browser.list_completeness` for one subnet, averaged over time.";
    STALENESS_ON = latest "browser.subnet.SUBNET.list_staleness", "Stale browse list entries on {SUBNET}",
        "%", Less, has_lists,
        "The value of `browser.list_staleness` for one subnet, averaged over time.";
    VACANT_ON = each "browser.subnet.SUBNET.time_without_master", "Time without a master browser on {SUBNET}",
        "s", Less, has_lists,
        "The length of each period in which a domain had hosts on this subnet but no master \
         browser there.";
}

fn has_lists(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    plan.browsers().next().is_none().then_some("no host has `browser`")
}
