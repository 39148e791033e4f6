//! Declares the plugin for port 137, which NetBT and WINS share.

use crate::explain::assumed_lookups;
use crate::keys::setup::NameSetup;
use winstorm_scenario::{Keywords, Plugin, Port, Reporting};

/// Returns the plugin for the functionality that the NetBT client and the WINS server share, such as the
/// name service port.
#[inline(never)]
pub fn names_plugin() -> &'static Plugin {
    &NAMES
}

const NAMES: Plugin = Plugin {
    ports: &[Port::Udp(winstorm_wire::name_service::PORT)],
    keywords: Keywords {
        aliases: &[
            (
                &[
                    "dns",
                    "nameserver",
                    "name_server",
                    "name_servers",
                    "primary",
                    "secondary",
                    "tertiary",
                ],
                &["servers"],
            ),
            (
                &[
                    "wins_server",
                    "wins_servers",
                    "primary_wins",
                    "secondary_wins",
                    "wins",
                    "server",
                ],
                &["servers", "server"],
            ),
            (&["workgroup", "domain_name", "nt_domain"], &["domain"]),
            (&["master_browser"], &["browser", "local_master"]),
            (&["netbios", "netbt", "nbtcp"], &["nbt"]),
            (
                &["peer", "peers", "neighbor", "neighbors", "partner", "replication"],
                &["partners", "partner"],
            ),
            (
                &["ttl", "refresh", "refresh_interval", "refreshinterval", "lease", "renewal"],
                &["renewal_interval", "initial_refresh"],
            ),
            (&["replication_interval", "sync_interval"], &["pull_interval"]),
            (&["static", "static_mappings", "mappings", "records"], &["statics"]),
            (&["hosts_file", "lmhosts_file"], &["lmhosts"]),
            (
                &["retries", "attempts", "tries", "max_retries"],
                &["server_tries", "challenge_tries"],
            ),
            (&["cache", "cache_ttl", "cache_timeout"], &["cache_life"]),
            (
                &["ping", "resolve", "nslookup", "nbtstat", "query", "queries"],
                &["lookup", "lookups"],
            ),
            (&["login", "logon"], &["log_on"]),
            (&["logout", "logoff"], &["log_off"]),
            (&["scope_id", "scopeid", "netbios_scope"], &["scope"]),
            (&["wins_proxy", "enable_proxy", "proxy_agent"], &["proxy"]),
            (&["sync", "replicate_now", "push", "pull"], &["replicate"]),
            (&["success", "success_rate", "availability"], &["lookup_success"]),
            (&["response_time", "lookup_latency"], &["lookup_time"]),
            (&["converged", "consistent", "in_sync"], &["databases_agree"]),
            (
                &["latency", "lag", "rtt", "propagation_delay", "delay_ms", "latency_ms"],
                &["lookup_time"],
            ),
            (
                &[
                    "duration", "length", "for", "how_long", "lasting", "period", "timeout",
                    "window",
                ],
                &["server_timeout", "challenge_interval"],
            ),
            (&["interval", "repeat", "repeats", "frequency", "each", "period"], &["pull_interval"]),
        ],
        ..Keywords::EMPTY
    },
    setup: Some(&NameSetup),
    reporting: Reporting { resilience: assumed_lookups::resilience, ..Reporting::EMPTY },
    ..Plugin::named("name-service")
};
