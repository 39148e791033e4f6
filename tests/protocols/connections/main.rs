//! Integration tests of client programs. `docs/protocols/connections.md` has the measurements that they
//! reproduce.

mod connecting;
mod failovers;
mod keys;
mod moved_addresses;
mod support;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_cluster::plugin(),
        winstorm_cluster::repairs_plugin(),
        winstorm_dns::plugin(),
        winstorm_connections::plugin(),
    ])
    .expect("the plugins do not conflict")
);
