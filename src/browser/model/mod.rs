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
use winstorm_scenario::{Protocol, Ruling, Watching};

/// The Computer Browser plugin.
pub static BROWSERS: Protocol = Protocol {
    steps: steps::STEPS,
    workloads: steps::WORKLOADS,
    probes: steps::PROBES,
    conditions: conditions::CONDITIONS,
    other_words: &[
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
    watching: Watching {
        witness: rules::witness,
        watcher: watch::begin,
        measures: &[(Heading::Names, watch::requests::MEASURES), (Heading::Names, watch::MEASURES)],
        ranks: &[
            ("browser.subnet.", Rank::Detail(10)),
            ("browser.frames.", Rank::Detail(30)),
            ("browser.bytes.", Rank::Detail(30)),
            ("browse", Rank::First(25)),
        ],
        charts: &watch::CHARTS,
        events: telling::events,
        rule_books: &[],
        rules: Some(Ruling {
            group: InvariantGroup {
                title: rules::TITLE,
                names: &rules::NAMES,
                breaches: &watch::BREACHES,
            },
            apply_to: |plan| plan.browsers().next().is_some(),
        }),
        narrator: narrator::narrator,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
    },
    ..Protocol::NOTHING
};
