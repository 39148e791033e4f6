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
        &winstorm_netbios::wins::model::WINS,
        &winstorm_netbios::nbt::model::NBT,
        &winstorm_netbios::nameserver::model::scenario::NAMES,
        &winstorm_scenario::actions::COMMON,
        &winstorm_scenario::actions::REGISTRIES,
        &winstorm_dhcp::model::DHCP,
        &winstorm_browser::model::mailslots::MAILSLOTS,
        &winstorm_browser::model::BROWSERS,
    ])
    .expect("the plugins do not conflict")
);
