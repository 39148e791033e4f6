//! Tests multihomed hosts: what they register, which hosts reach them, and which of their addresses
//! clients use.

use crate::lab;
use crate::lab::{figure, holds, plan, run};

const CARDS: &str = r#"
title = "a file server with two cards"
duration = "10min"
subnet.a = "10.1.0.0/24"
subnet.b = "10.2.0.0/24"
router.r = { on = ["a", "b"] }
host.wins = { on = "a", wins = true }
host.files = { on = "a", also_on = "b", nbt = { servers = ["wins"] } }
"#;

#[test]
fn a_server_knows_every_address_of_a_host() {
    let known = |name: &str| {
        format!(
            "[[expect]]\ngoal = \"{name}\"\nwithin = \"5min\"\nserver_knows = {{ server = \
             \"wins\", name = \"{name}\", kind = \"multihomed\", addresses = [\"10.1.0.11\", \
             \"10.2.0.10\"] }}\n"
        )
    };
    let result = run(&(CARDS.to_string() + &known("FILES#20") + &known("FILES#00")));
    assert!(holds(&result, "FILES#20") && holds(&result, "FILES#00"));
}

#[test]
fn each_subnet_of_a_host_finds_it_by_broadcast() {
    let text = CARDS.to_string()
        + r#"
host.near = { on = "a", nbt = { node_type = "B" } }
host.far = { on = "b", nbt = { node_type = "B" } }
workload.day.lookups = { hosts = ["near", "far"], names = ["files"], every = "20s", from = "3min", cache = false }
[[expect]]
always = "both find it"
from = "3min"
lookup_success = { at_least = "100%" }
[[expect]]
always = "with all its addresses"
answer = { hosts = "far", name = "FILES#20", contains = ["10.1.0.11", "10.2.0.11"] }
"#;
    let result = run(&text);
    assert!(holds(&result, "both find it") && holds(&result, "with all its addresses"));
}

/// A scenario with clients behind a third router, which has a separate link to each adapter of the
/// file server.
const LINES: &str = include_str!("data/several_adapters_lines.toml");

#[test]
fn a_client_uses_an_address_that_answers_if_its_version_tries_them() {
    let found = |profile: &str| run(&LINES.replace("PROFILE", profile));
    for profile in ["nt40-sp2", "w2k"] {
        assert!(holds(&found(profile), "found"), "{profile}");
    }
    for profile in ["nt40-sp1", "nt351"] {
        let result = found(profile);
        let success = figure(&result, "lookup.success");
        assert!(!holds(&result, "found") && success > 50.0, "{profile} takes any: {success} %");
    }
}

#[test]
fn a_host_asks_through_the_adapter_that_leads_to_its_server() {
    // The first adapter's link is down from the start, so the server learns that address but cannot
    // reach it.
    let text = LINES.replace("PROFILE", "nt40").replace("at = \"1h\"", "at = \"0s\"");
    let known = "[[expect]]\ngoal = \"known\"\nwithin = \"5min\"\nserver_knows = { server = \
                 \"wins\", name = \"FILES#20\", addresses = [\"10.2.0.10\"] }\n";
    let result = run(&(text + known));
    assert!(holds(&result, "known") && holds(&result, "found"));
}

const MASTERS: &str = include_str!("data/several_adapters_masters.toml");

#[test]
fn a_subnet_has_one_master_browser() {
    for (subnet, rivals) in [("a", true), ("b", false)] {
        let text = MASTERS.replace("SUBNET", subnet);
        let notes = plan(&text).notes.iter().any(|n| n.message.contains("both the master browser"));
        let result = lab::run(&text);
        assert_eq!(
            (notes, holds(&result, "one"), holds(&result, "one 1D")),
            (rivals, !rivals, !rivals)
        );
    }
}

/// A scenario in which a file server has a second adapter on a subnet that its clients cannot
/// reach. Windows versions that ignore the subnet mask treat that subnet as the clients' own,
/// which is 10.1.
const LOOKALIKE: &str = r#"
title = "a subnet that looks like another"
duration = "2h"
subnet.near = "10.1.0.0/16"
subnet.back = "10.3.0.0/16"
host.wins = { on = "near", wins = true }
host.files = { on = "near", also_on = "back", nbt = { servers = ["wins"] } }
host.client = { on = "near", profile = "PROFILE", nbt = { servers = ["wins"] } }
workload.day.lookups = { hosts = "client", names = ["files"], every = "1min", from = "10min", cache = false }
[[expect]]
always = "found"
from = "10min"
lookup_success = { at_least = "100%" }
"#;

#[test]
fn old_clients_take_an_address_of_another_subnet_for_a_near_one() {
    for profile in ["w95", "nt35", "nt351-sp3"] {
        let result = run(&LOOKALIKE.replace("PROFILE", profile));
        let success = figure(&result, "lookup.success");
        assert!(!holds(&result, "found") && success > 20.0, "{profile} takes any: {success} %");
    }
    for profile in ["nt351-sp4", "nt40-sp0", "w2k"] {
        assert!(holds(&run(&LOOKALIKE.replace("PROFILE", profile)), "found"), "{profile}");
    }
}

/// A scenario with a two-adapter WINS server, and a client configured with the second adapter's
/// address.
const TWO_ADAPTERS: &str = include_str!("data/several_adapters_two_adapters.toml");

// rule: start/bind, query/first-adapter
#[test]
fn a_wins_server_serves_on_the_adapters_that_its_version_binds() {
    let versions = [
        ("nt351-sp3", false, false, "serves WINS only at 10.1.0."),
        // The server receives the request, but the client rejects a response from the other
        // address.
        ("nt351-sp4", true, false, "even to requests sent to 10.2.0.9"),
        ("nt351-sp5", true, true, "but replicates only from"),
        ("nt40", true, true, "but replicates only from"),
        ("w2k3", true, true, "but replicates only from"),
    ];
    for (profile, received, served, note) in versions {
        let text = TWO_ADAPTERS.replace("PROFILE", profile);
        let result = run(&text);
        assert_eq!(
            (holds(&result, "heard"), holds(&result, "served")),
            (received, served),
            "{profile}"
        );
        let notes = &plan(&text).notes;
        assert!(notes.iter().any(|n| n.message.contains(note)), "{profile}: {notes:#?}");
    }
}

#[test]
fn an_old_wins_server_pulls_from_the_adapter_that_leads_to_its_partner() {
    let text = |profile: &str| {
        let partners = "wins = { partners = [\"other\"], pull_interval = \"5min\" }";
        let text = TWO_ADAPTERS.replace("PROFILE", profile).replacen("wins = true", partners, 1);
        let more = r#"
host.other = { on = "b", wins = { partners = ["wins"], pull_interval = "5min" } }
host.shop = { on = "b", nbt = { servers = ["other"] } }
[[expect]]
goal = "pulled"
within = "50min"
server_knows = { server = "wins", name = "SHOP#20" }
"#;
        let (hosts, expectations) = text.split_once("[[expect]]").expect("there are some");
        format!("{hosts}{more}[[expect]]{expectations}")
    };
    assert!(!holds(&run(&text("nt351-sp3")), "pulled"), "its partner knows the other address");
    assert!(holds(&run(&text("nt351-sp4")), "pulled"));
    assert!(holds(&run(&text("w2k")), "pulled"));
}
