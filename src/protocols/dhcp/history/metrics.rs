//! DHCP metrics: how long hosts go without an address, and counts of server events.

use super::recorder::DhcpHistory;
use winstorm_base::SimTime;
use winstorm_scenario::View;
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{Heading, Readings};

metrics! {
    ADDRESS_TIME = each "dhcp.address_time", "Time to get an address", "s", Less, always, Headline,
        "The time from when a host started or lost its address until a DHCP server gave it one. \
         The wait is cut short if the host goes down or the run ends first.";
    WITHOUT = latest "dhcp.hosts_without_address", "Hosts without a lease at the end",
        "hosts", Less, always, Cost,
        "The number of hosts that were running at the end of the run and had no address from a \
         DHCP server.";
    LEASES = "dhcp.leases", "New DHCP leases", "1", Neither, always,
        "The number of leases that servers granted to clients that had no lease.";
    RENEWALS = "dhcp.renewals", "DHCP lease renewals", "1", Neither, always,
        "The number of leases that servers renewed.";
    LOST = "dhcp.addresses_lost", "Addresses lost by running hosts", "1", Less, always, Cost,
        "The number of addresses that running hosts lost because the lease expired, a server \
         refused it, or the address was found to be in use.";
    REFUSED = "dhcp.requests_refused", "DHCP requests refused", "1", Less, always,
        "The number of requests that servers refused with a DHCPNAK.";
    EXHAUSTED = "dhcp.requests_without_free_address", "DHCP requests to a full scope",
        "1", Less, always, Cost,
        "The number of requests that a server did not answer because its scope had no free \
         address.";
    CONFLICTS = "dhcp.conflicts", "Address conflicts", "1", Less, always, Cost,
        "The number of addresses that were found to be in use by a host to which no server had \
         leased them.";
}

/// Adds the metrics, the chart and the outages of a run that ended at `end`.
pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<DhcpHistory>() else { return };
    if !history.has_events {
        return;
    }
    let clients = &history.clients;
    let servers = &history.servers.counts;
    out.steps("addresses", "hosts with a leased address", "hosts", clients.served_series.clone());

    let waits = clients.outages.iter().chain(clients.waiting.values());
    let outages = waits.filter(|wait| wait.is_outage()).map(|wait| (wait.since, wait.until));
    out.interrupted("Host without a leased address".into(), outages.collect(), end);

    let mut wait_times = clients.wait_times.clone();
    for wait in clients.waiting.values() {
        wait_times.record_cut_short(wait.length(end));
    }
    let out = out.under(Heading::NAMES);
    out.extend(ADDRESS_TIME.summarize(&[], &wait_times));
    for (metric, count) in [
        (&WITHOUT, clients.waiting.len() as u64),
        (&LEASES, clients.new_leases),
        (&RENEWALS, servers.renewals),
        (&LOST, clients.losses),
        (&REFUSED, servers.refusals),
        (&EXHAUSTED, servers.shortages),
        (&CONFLICTS, servers.conflicts),
    ] {
        out.push(metric.count(&[], count as f64));
    }
}
