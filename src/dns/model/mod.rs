//! The DNS plugin: host resolvers, and servers with their zones, in scenarios.

mod client;
mod narrator;
mod packets;
pub mod plan;
mod reading;
mod server;
mod setup;
mod state;
mod watch;
mod words;
mod zones;

pub use client::ResolverService;

use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Protocol, Watching};

/// The DNS plugin.
pub static DNS: Protocol = Protocol {
    setup: Some(&setup::DnsSetup),
    steps: zones::STEPS,
    other_words: &[
        (&["suffix", "dns_suffix", "primary_suffix"], &["domain"]),
        (&["search_list", "suffix_list"], &["search"]),
        (&["globalnames", "gnz"], &["global_names"]),
        (&["resolver"], &["dns"]),
    ],
    watching: Watching {
        watcher: watch::watcher,
        measures: &[(Heading::Servers, watch::MEASURES)],
        ranks: &[("dns.", Rank::Middle)],
        narrator: narrator::narrator,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
        ..Watching::NOTHING
    },
    ..Protocol::NOTHING
};
