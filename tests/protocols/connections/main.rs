//! Integration tests of client programs. `docs/connections.md` has the measurements that they reproduce.

mod connecting;
mod failovers;
mod keys;
mod moved_addresses;
mod support;

winstorm_test_support::lab!(
    Plugins::new(&[
        &winstorm_netbios::wins::model::WINS,
        &winstorm_netbios::nbt::model::NBT,
        &winstorm_netbios::nameserver::model::scenario::NAMES,
        &winstorm_scenario::actions::COMMON,
        &winstorm_scenario::actions::REGISTRIES,
        &winstorm_cluster::model::CLUSTER,
        &winstorm_dns::model::DNS,
        &winstorm_connections::model::CONNECTIONS,
    ])
    .expect("the plugins do not conflict")
);
