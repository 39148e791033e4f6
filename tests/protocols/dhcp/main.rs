//! Integration tests of DHCP.

mod client;
mod dhcp;
mod packet_fields;

winstorm_test_support::lab!(
    Plugins::new(&[
        &winstorm_netbios::wins::model::WINS,
        &winstorm_netbios::nbt::model::NBT,
        &winstorm_netbios::nameserver::model::scenario::NAMES,
        &winstorm_scenario::actions::COMMON,
        &winstorm_scenario::actions::REGISTRIES,
        &winstorm_cluster::model::CLUSTER,
        &winstorm_cluster::model::REPAIRS,
        &winstorm_dhcp::model::DHCP,
    ])
    .expect("the plugins do not conflict")
);
