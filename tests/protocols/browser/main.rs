//! Integration tests of the computer browser and its mailslots.

mod browser_reality;
mod browsers;
mod datagrams;
mod limits;
mod packet_fields;
mod wire_golden;
mod wire_properties;
mod wire_sessions;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_dhcp::plugin(),
        winstorm_browser::mailslots_plugin(),
        winstorm_browser::plugin(),
    ])
    .expect("the plugins do not conflict")
);
