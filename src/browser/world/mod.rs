//! Browsers and datagrams to names in scenarios: the service of a host and its words, what people do with it,
//! what is expected and measured of it, and its rules.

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

pub(crate) use telling::{cause_in_words, log_entry, turn_in_words};

use crate::measure::{Heading, Rank};
use crate::protocols::Protocol;
use crate::scenario::{Ruling, Watching};

/// What browsers bring.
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
            title: rules::TITLE,
            apply_to: |plan| plan.browsers().next().is_some(),
            names: &rules::NAMES,
            breaches: &watch::BREACHES,
        }),
        narrator: narrator::narrator,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
    },
    ..Protocol::NOTHING
};
