//! Scenario probes of WINS servers.

use super::now::{current_host, queue_length, record_count, wins_at};
use super::plan::WinsPlanExt;
use super::reading::wins_hosts;
use crate::wins::RecordState;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::key;
use winstorm_scenario::{Keyword, Probe, ProbeSource, keyword};

/// The WINS probe keywords, most frequently used first.
pub static PROBES: &[Keyword<Probe>] = &[
    keyword(
        key("records", Hosts, "Active records in these servers' databases."),
        "The number that WINS Manager shows: how many names a server knows.",
        |build, entry| {
            let servers = wins_hosts(build, &entry.node);
            let says = format!("active records of {}", build.describer().hosts(&servers));
            let lines = servers.iter().map(|server| build.plan.server_name(*server)).collect();
            let look = ProbeSource::World(Box::new(move |plan, world| {
                let active = (None, Some(RecordState::Active));
                // The chart line has a gap while the server is not running.
                let count = |server| match wins_at(server, plan, world) {
                    Some(_) => record_count(server, active, plan, world) as f64,
                    None => f64::NAN,
                };
                servers.iter().copied().map(count).collect()
            }));
            Some(Probe { lines, ..Probe::new(says, "names", look) })
        },
    ),
    keyword(
        key("queue", Hosts, "Work waiting at these hosts."),
        "How many requests a server has not got to yet: what makes people wait in a boot storm.",
        |build, entry| {
            let hosts = build.host_set(&entry.node);
            let says = format!("work waiting at {}", build.describer().hosts(&hosts));
            let lines = hosts.iter().map(|host| build.plan.server_name(*host)).collect();
            let look = ProbeSource::World(Box::new(move |plan, world| {
                let wait = |host: &_| queue_length(world.host(current_host(*host, plan, world)));
                hosts.iter().map(wait).collect()
            }));
            Some(Probe { lines, ..Probe::new(says, "requests waiting", look) })
        },
    ),
];
