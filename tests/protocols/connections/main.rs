//! Integration tests of client programs. `docs/protocols/connections.md` has the measurements that they reproduce.

mod connecting;
mod failovers;
mod keys;
mod moved_addresses;
mod support;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins::model::plugin(),
        winstorm_netbios::nbt::model::plugin(),
        winstorm_netbios::nameserver::model::scenario::plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_cluster::model::plugin(),
        winstorm_dns::model::plugin(),
        winstorm_connections::model::plugin(),
    ])
    .expect("the plugins do not conflict")
);
