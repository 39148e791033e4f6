//! Losses that show only when a record, a lease or a cache entry has expired.

use super::{Table, list, text, with_scenario};
use crate::support::assert_contains;
use crate::support::files::read_file;

const BEHIND_A_LINE: &str = "tests/suite/data/survival/behind-a-line.toml";

/// A cluster whose name is in WINS. The second node registers nothing there.
const FORGETFUL_NODE: &str = r#"title = "a node without a WINS server"
duration = "1h"
subnet = { room = "10.1.0.0/24", office = "10.2.0.0/24" }
router.core.on = ["room", "office"]
host.wins = { on = "room", wins.renewal_interval = "2h" }
host.node-1 = { on = "room", profile = "w2k", nbt.servers = ["wins"] }
host.node-2 = { on = "room", profile = "w2k" }
host.pc = { on = "office", profile = "w2k", nbt.servers = ["wins"] }
workload.shares.connections = { hosts = "pc", to = "FILES", client = "windows-smb", from = "5min" }
[cluster.mars]
nodes = ["node-1", "node-2"]
networks.room = "all"
quorum = "quorum"
disk.quorum.letter = "Q"
group.files.starts_on = "node-1"
group.files.resource.ip = { type = "ip-address", address = "10.1.0.50" }
group.files.resource.name = { type = "network-name", name = "FILES", depends_on = ["ip"] }
"#;

fn losses(table: &Table, title: &str) -> String {
    Vec::from_iter(list(&table.alone(title)["losses"]).iter().map(text)).join("\n")
}

fn days_until_loss(table: &Table, title: &str) -> u32 {
    let losses = losses(table, title);
    let time = losses.strip_prefix("pc: cannot find FILES<20>, first seen ").expect(&losses);
    time.split_once(" d").expect(time).0.parse().expect(time)
}

#[test]
fn a_name_behind_a_lost_line_is_lost_when_its_record_expires() {
    let here = with_scenario(&read_file(BEHIND_A_LINE));
    let table = Table::of(&here, "case.toml");
    for title in ["router office-router", "router branch-router", "link wan", "subnet branch"] {
        assert_eq!(table.verdict(title), "names-are-lost", "{title}");
        // The record lasts for 6 days, and the server scavenges every 3.
        assert!((6..=9).contains(&days_until_loss(&table, title)), "{title}");
        assert!(table.alone(title)["at_best"].is_null());
    }
    assert_contains(text(&table.0["statements"][0]), &["not survived: 7 of 7"]);

    let row = list(&table.0["rows"]).iter().position(|row| row.to_string().contains("first seen"));
    let file = text(&table.0["row_files"][row.unwrap()]);
    assert_contains(&here.run(0, &format!("run {file} --verbose")).stdout, &["Failed lookups"]);

    let table =
        Table::of(&here, "case.toml --weigh none --set host.wins.wins={renewal_interval='3d'}");
    assert!((3..=4).contains(&days_until_loss(&table, "link wan")));
}

#[test]
fn a_row_says_when_the_lease_ends() {
    let here = with_scenario(
        "title = 'one DHCP server'\nduration = '2h'\nsubnet.lan = '10.1.0.0/24'
        host.dhcp = { on = 'lan', dhcp_server.scopes = [
            { subnet = 'lan', range = '10.1.0.100..10.1.0.150', lease = '5d' },
        ] }
        host.files.on = 'lan'
        host.pc = { on = 'lan', boot = '2min', dhcp = true }
        workload.day.lookups = { hosts = 'pc', names = ['files'], every = '10min', from = '10min' }",
    );
    let table = Table::of(&here, "case.toml");
    assert_eq!(table.verdict("dhcp"), "clients-stay-out");
    assert_contains(&losses(&table, "dhcp"), &["leased address, first seen 4 d 23 h"]);
}

#[test]
fn a_name_that_the_new_owner_does_not_refresh_is_lost() {
    let table = Table::of(&with_scenario(FORGETFUL_NODE), "case.toml --weigh none");
    assert_eq!(table.verdict("node-1"), "new-connections-fail");
    assert_contains(&losses(&table, "node-1"), &["`shares` cannot connect, first seen"]);
    assert_eq!(table.verdict("node-2"), "survives");
}

#[test]
fn a_loss_that_is_too_long_to_watch_is_not_plainly_survived() {
    let here =
        with_scenario(&FORGETFUL_NODE.replace("\"2h\"", "\"2h\", wins.scavenge_every = \"300d\""));
    let table = Table::of(&here, "case.toml --weigh none");
    let caveat = &table.alone("node-1")["caveats"][0];
    assert_eq!(caveat["kind"], "worse-verdict");
    assert_contains(text(&caveat["text"]), &["300 d", "--exhaustive"]);
    assert_contains(&table.0["statements"].to_string(), &["may not be survived"]);
    assert!(list(&table.alone("node-2")["caveats"]).is_empty());
}
