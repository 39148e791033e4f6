//! Integration tests of DNS.

mod caches;
mod dns;
mod packet_fields;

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
        winstorm_dns::model::plugin(),
    ])
    .expect("the plugins do not conflict")
);
