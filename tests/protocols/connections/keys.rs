//! The errors and warnings about the keys of a workload of connections.

use crate::lab;
use winstorm_test_support::assert_contains;

fn scenario(keys: &str) -> String {
    format!(
        r#"
title = "keys"
duration = "5min"
subnet.lan = "10.1.0.0/16"
host.server = {{ on = "lan" }}
host.desk = {{ on = "lan" }}
workload.app.connections = {{ {keys} }}
"#
    )
}

#[test]
fn a_setting_that_cannot_work_is_an_error() {
    for (keys, message) in [
        ("hosts = 'desk', to = 'GHOST#20', client = 'odbc'", "nothing would answer"),
        ("hosts = 'desk', to = 'server.corp.example', client = 'odbc'", "a name without a domain"),
        (
            "hosts = 'desk', to = 'server', client = 'tedious', request_takes = '20s'",
            "waits only 20 s",
        ),
    ] {
        assert_contains(&lab::errors_of(&scenario(keys)), &[message]);
    }
}

#[test]
fn a_setting_that_the_driver_ignores_gets_a_warning() {
    for (keys, message) in [
        ("client = 'jtds', multi_subnet_failover = true", "changes nothing in jTDS"),
        ("client = 'python-tds', address_timeout = '5s'", "derives the length of its attempts"),
    ] {
        let text = scenario(&format!("hosts = 'desk', to = 'server', {keys}"));
        assert_contains(&lab::warnings_of(&text), &[message]);
    }
}

#[test]
fn a_host_without_dns_finds_its_server_through_netbios() {
    let keys =
        "hosts = 'desk', to = 'server', client = 'windows-smb', from = '1min', until = '2min'";
    let answers = lab::figure(&lab::run(&scenario(keys)), "connections.app.answers");
    assert!((59.0..=60.0).contains(&answers), "{answers}");
}
