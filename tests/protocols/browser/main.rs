//! Integration tests of the computer browser and its mailslots.

mod browser_reality;
mod browsers;
mod datagrams;
mod packet_fields;
mod wire_golden;
mod wire_properties;
mod wire_sessions;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins::model::plugin(),
        winstorm_netbios::nbt::model::plugin(),
        winstorm_netbios::nameserver::model::scenario::plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_dhcp::model::plugin(),
        winstorm_browser::model::mailslots::plugin(),
        winstorm_browser::model::plugin(),
    ])
    .expect("the plugins do not conflict")
);
