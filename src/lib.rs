//! winstorm: a deterministic discrete-event simulator for Windows name resolution and failover.

#![warn(missing_docs)]

pub mod cli;

pub use winstorm_scenario::Plugins;

/// Returns the plugins that the `winstorm` program is built with.
///
/// The order of the list is the order in which services are installed, so digests depend on it.
pub fn plugins() -> Plugins {
    Plugins::new(&[
        &winstorm_netbios::wins::model::WINS,
        &winstorm_netbios::nbt::model::NBT,
        &winstorm_netbios::nameserver::model::scenario::NAMES,
        &winstorm_scenario::actions::COMMON,
        &winstorm_scenario::actions::REGISTRIES,
        &winstorm_cluster::model::CLUSTER,
        &winstorm_cluster::model::REPAIRS,
        &winstorm_dhcp::model::DHCP,
        &winstorm_browser::model::mailslots::MAILSLOTS,
        &winstorm_browser::model::BROWSERS,
        &winstorm_dns::model::DNS,
    ])
}
