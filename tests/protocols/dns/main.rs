//! Integration tests of DNS.

mod dns;
mod packet_fields;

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
        &winstorm_dns::model::DNS,
    ])
    .expect("the plugins do not conflict")
);
