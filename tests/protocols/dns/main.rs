//! Integration tests of DNS.

mod caches;
mod dns;
mod limits;
mod packet_fields;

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
        winstorm_dns::plugin(),
    ])
    .expect("the plugins do not conflict")
);
