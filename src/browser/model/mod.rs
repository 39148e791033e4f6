//! The browser plugin: the browser and datagram services of simulated hosts, with their scenario
//! keywords, steps, expectations, metrics and invariants.

mod checks;
mod conditions;
mod frames;
pub mod mailslots;
mod narrator;
mod news;
mod overhearing;
mod packets;
mod plan;
mod ports;
mod registry;
mod rules;
mod service;
mod sessions;
mod setup;
mod state;
mod steps;
mod targets;
mod telling;
mod watch;
mod words;

use plan::BrowserPlanExt;
use winstorm_scenario::metrics::catalogue::InvariantGroup;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{BuiltinInvariants, Instrumentation, Plugin};

/// The Computer Browser plugin.
pub static BROWSERS: Plugin = Plugin {
    steps: steps::STEPS,
    workloads: steps::WORKLOADS,
    probes: steps::PROBES,
    conditions: conditions::CONDITIONS,
    aliases: &[
        (&["local_master", "maintainserverlist", "browse_master"], &["maintain_server_list"]),
        (&["isdomainmaster", "is_domain_master"], &["preferred_master"]),
        (&["server_string", "srvcomment"], &["comment"]),
        (&["net_view", "smbtree"], &["browse", "browsing"]),
        (&["elect", "election"], &["force_election"]),
        (&["ignores_other_masters"], &["planted"]),
        (&["one_master"], &["master_browsers"]),
    ],
    setup: Some(&setup::BrowserSetup),
    checks: &[checks::check],
    instrumentation: Instrumentation {
        oracle: rules::oracle,
        collector: watch::collector,
        metrics: &[(Heading::Names, watch::requests::MEASURES), (Heading::Names, watch::MEASURES)],
        ranks: &[
            ("browser.subnet.", Rank::Detail(10)),
            ("browser.frames.", Rank::Detail(30)),
            ("browser.bytes.", Rank::Detail(30)),
            ("browse", Rank::First(25)),
        ],
        charts: &watch::CHARTS,
        events: telling::events,
        invariant_sets: &[],
        builtin_invariants: Some(BuiltinInvariants {
            group: InvariantGroup {
                title: rules::TITLE,
                names: &rules::NAMES,
                breaches: &watch::BREACHES,
            },
            apply_to: |plan| plan.browsers().next().is_some(),
        }),
        formatter: narrator::formatter,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
    },
    ..Plugin::EMPTY
};
