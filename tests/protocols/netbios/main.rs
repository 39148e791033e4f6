//! Integration tests of NetBIOS and WINS.

mod empty_subnets;
mod limits;
mod many_servers;
mod packet_fields;
mod power_cut;
mod power_cut_served;
mod replication;
mod several_adapters;
mod slow_lines;
mod wins_model;
mod wins_support;
mod wire_golden;
mod wire_properties;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
    ])
    .expect("the plugins do not conflict")
);
