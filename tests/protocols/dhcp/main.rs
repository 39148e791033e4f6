//! Integration tests of DHCP.

mod client;
mod dhcp;
mod limits;
mod packet_fields;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_cluster::plugin(),
        winstorm_cluster::repairs_plugin(),
        winstorm_dhcp::plugin(),
    ])
    .expect("the plugins do not conflict")
);
