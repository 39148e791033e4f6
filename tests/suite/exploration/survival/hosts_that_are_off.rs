//! A host that a workload has switched off when a case ends does not hide the harm.

use super::{Table, list, text, with_scenario};
use crate::support::assert_contains;

const BEHIND_A_LINE: &str = r#"title = "a shop behind a line"
duration = "20h"
subnet = { head = "10.1.0.0/24", shop = "10.2.0.0/24" }
link.line.joins = ["head", "shop"]
host.wins = { on = "head", wins = true }
host.files = { on = "head", boot = "00:05", nbt.servers = ["wins"] }
host.pc = { on = "shop", nbt.servers = ["wins"] }
workload.look.lookups = { hosts = "pc", names = ["files"], every = "10min" }
"#;

const ONE_DHCP_SERVER: &str = r#"title = "one DHCP server"
duration = "2d"
subnet.head = "10.1.0.0/24"
host.files.on = "head"
host.dhcp = { on = "head", dhcp_server.scopes = [{ subnet = "head", range = "10.1.0.100..10.1.0.200" }] }
host.pc = { on = "head", dhcp = true }
"#;

const WORKLOADS: [&str; 3] = [
    "workload.office.routine = { hosts = 'pc', starts = '08:00', stops = '17:00' }",
    "workload.'office-{1..1}'.routine = { hosts = 'pc', starts = '08:00', stops = '09:00' }",
    "workload.office.churn = { hosts = 'pc', every = '3h', off_for = '3d' }",
];

#[test]
fn names_behind_a_lost_line_stay_lost() {
    for workload in WORKLOADS {
        let here = with_scenario(&format!("{BEHIND_A_LINE}{workload}"));
        let table = Table::of(&here, "case.toml --weigh none");
        for title in ["link line", "router head-router", "router shop-router", "subnet shop"] {
            assert_eq!(table.verdict(title), "names-are-lost", "{title} with {workload}");
        }
        assert_contains(&table.0["notes"].to_string(), &["office", "stay on"]);

        let row =
            list(&table.0["rows"]).iter().position(|row| row.to_string().contains("cannot find"));
        let file = text(&table.0["row_files"][row.unwrap()]);
        assert_contains(&here.run(0, &format!("run {file} --verbose")).stdout, &["Failed lookups"]);
    }
}

#[test]
fn the_clients_of_a_lost_dhcp_server_stay_out() {
    for workload in WORKLOADS {
        let table = Table::of(
            &with_scenario(&format!("{ONE_DHCP_SERVER}{workload}")),
            "case.toml --weigh none",
        );
        assert_eq!(table.verdict("dhcp"), "clients-stay-out", "{workload}");
        assert_contains(
            &table.alone("dhcp")["losses"].to_string(),
            &["pc: no new lease that works"],
        );
    }
}

#[test]
fn a_host_with_a_routine_that_is_never_powered_on_stays_off() {
    let spare = "host.pc-spare = { on = 'shop', boot = 'off' }
        workload.office.routine = { hosts = 'pc*', starts = '08:00', stops = '17:00' }";
    let table =
        Table::of(&with_scenario(&format!("{BEHIND_A_LINE}{spare}")), "case.toml --weigh none");
    assert_eq!(table.verdict("link line"), "names-are-lost");
    assert_contains(&table.0.to_string(), &["pc-spare is off"]);
}
