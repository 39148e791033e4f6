//! Scenario probes of WINS servers.

use super::current::{current_host, queue_length, record_count, wins_at};
use super::server_config::wins_hosts;
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::RecordState;
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_scenario::{Keyword, Probe, ProbeSource, keyword};

/// The WINS probe keywords, most frequently used first.
pub(crate) const PROBES: &[Keyword<Probe>] = &[
    keyword(
        key(
            "records",
            Hosts,
            "Samples the number of active records on each of these WINS servers.",
        ),
        "The number of names in a server's database, as shown by WINS Manager.",
        |builder, entry| {
            let servers = wins_hosts(builder, &entry.node);
            let description = format!("active records on {}", builder.describer().hosts(&servers));
            let lines = servers.iter().map(|server| builder.plan.server_name(*server)).collect();
            let source = ProbeSource::World(Box::new(move |plan, world| {
                let active = |wins| record_count(wins, None, Some(RecordState::Active)) as f64;
                // The chart line has a gap while the server is not running.
                let count = |server| wins_at(server, plan, world).map_or(f64::NAN, active);
                servers.iter().copied().map(count).collect()
            }));
            Some(Probe { lines, ..Probe::new(description, "names", source) })
        },
    ),
    keyword(
        key("queue", Hosts, "Samples the number of requests queued at each of these hosts."),
        "The backlog of requests at a server, which is what delays users during a boot storm.",
        |builder, entry| {
            let hosts = builder.host_set(&entry.node);
            let description = format!("requests waiting at {}", builder.describer().hosts(&hosts));
            let lines = hosts.iter().map(|host| builder.plan.server_name(*host)).collect();
            let source = ProbeSource::World(Box::new(move |plan, world| {
                let wait = |host: &_| queue_length(world.host(current_host(*host, plan, world)));
                hosts.iter().map(wait).collect()
            }));
            Some(Probe { lines, ..Probe::new(description, "requests waiting", source) })
        },
    ),
];
