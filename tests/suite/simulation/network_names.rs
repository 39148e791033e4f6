//! Tests that the network names of clusters register in DNS and appear in browse lists.

use crate::lab::{run_default, try_load};
use winstorm_scenario::metrics::Verdict;

const LISTED: &str = r#"expect=[
    { always = "listed", in_browse_list = { hosts = ["SQL", "files"] }, from = "70min" },
    { always = "complete", browse_lists_complete = true, from = "70min" },
]"#;

fn verdict(overrides: &[&str]) -> Verdict {
    let plan = try_load(include_str!("../data/network_names.toml"), overrides);
    run_default(&plan.unwrap_or_else(|errors| panic!("{errors}"))).verdict()
}

#[test]
fn a_network_name_registers_in_dns_from_windows_2000_on() {
    assert_eq!(verdict(&[]), Verdict::Pass);
    assert_eq!(verdict(&["host.node-{1..2}.profile=w2k"]), Verdict::Pass);
    assert_eq!(verdict(&["host.node-{1..2}.profile=nt40"]), Verdict::Fail);
}

#[test]
fn a_network_name_registers_again_when_its_group_moves() {
    let wipe = r#"fault=[{ at = "10min", lasts = "1min", wipe = "dns" }]"#;
    let moves = r#"step=[
        { at = "20min", move_group = { group = "sql" } },
        { at = "30min", lookup = { on = "client", name = "SQL" } },
    ]"#;
    assert_eq!(verdict(&[wipe]), Verdict::Fail);
    assert_eq!(verdict(&[wipe, moves]), Verdict::Pass);
}

#[test]
fn a_network_name_is_in_browse_lists_whichever_node_has_it() {
    assert_eq!(verdict(&[LISTED]), Verdict::Pass);
    for node in ["node-1", "node-2"] {
        let crash = format!(r#"fault=[{{ at = "10min", power_cut = "{node}" }}]"#);
        assert_eq!(verdict(&[LISTED, &crash]), Verdict::Pass, "{node}");
    }
}

#[test]
fn a_network_name_leaves_browse_lists_when_it_goes_offline() {
    let offline = r#"step=[{ at = "30min", offline_group = "sql" }]"#;
    let gone = r#"expect=[
        { always = "gone", not_in_browse_list = { hosts = "SQL", at = "master-browser" }, from = "31min" },
        { always = "complete", browse_lists_complete = true, from = "31min" },
    ]"#;
    assert_eq!(verdict(&[offline, gone]), Verdict::Pass);
    assert_eq!(verdict(&[gone]), Verdict::Fail);
}

#[test]
fn lists_are_incomplete_until_they_have_a_network_name_that_is_online() {
    let late =
        r#"step=[{ at = "10min", offline_group = "sql" }, { at = "75min", online_group = "sql" }]"#;
    let complete =
        r#"expect=[{ always = "complete", browse_lists_complete = true, from = "70min" }]"#;
    assert_eq!(verdict(&[late, complete]), Verdict::Fail);
}
