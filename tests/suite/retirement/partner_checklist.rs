//! Tests the checklist for subnets that have several DHCP servers.

use super::commands::{lines_of, steps_of};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::expect_code;
use serde_json::Value;
use winstorm_import::ImportedScenario;
use winstorm_import::facts::Export;
use winstorm_import_fixtures::dhcp_partners::{
    DNS, DOMAIN, WINS, dhcpd, file, import, kea, pair, relationship, split_scope, windows,
};

fn steps(exports: &[Export], plan: &str) -> Vec<Value> {
    let (_folder, scenario) = temp_file("site.toml", &import(exports).toml);
    steps_of(arg(&scenario), plan)
}

fn changing(steps: &[Value], code: u8) -> Vec<&Value> {
    let option = format!("(option {code})");
    steps.iter().filter(|step| step["title"].to_string().contains(&option)).collect()
}

fn servers_that_change(steps: &[Value], code: u8) -> Vec<&str> {
    changing(steps, code).iter().map(|step| step["hosts"][0].as_str().unwrap()).collect()
}

#[test]
fn the_fix_covers_the_clients_of_each_server() {
    let steps = steps(&pair(&[WINS, DNS, DOMAIN], &[WINS, DNS]), "switch-off");
    assert_eq!(servers_that_change(&steps, 44), ["north", "south"]);
    assert_eq!(servers_that_change(&steps, 15), ["south"]);
    assert_eq!(changing(&steps, 15)[0]["guess"], Value::Null);
}

#[test]
fn the_restart_of_a_partner_has_a_warning() {
    let exports = [file("a", &dhcpd(1, &[WINS])), file("b", &dhcpd(2, &[WINS]))];
    let text = Value::from(steps(&exports, "switch-off")).to_string();
    assert_eq!(text.matches("Check first that its partner").count(), 2, "{text}");
}

#[test]
fn only_the_server_that_needs_a_change_gets_it() {
    let steps = steps(&pair(&[DNS, DOMAIN], &[WINS]), "switch-off");
    for code in [6, 15, 44] {
        assert_eq!(servers_that_change(&steps, code), ["south"], "{code}");
    }
}

#[test]
fn partners_keep_their_own_remaining_wins_servers() {
    // The import guesses that the first server is the hub, so that one must stay.
    let exports = pair(&[(44, "10.7.9.3,10.7.9.1")], &[(44, "10.7.9.3,10.7.9.2")]);
    let steps = steps(&exports, "without-wins-3");
    assert_eq!(servers_that_change(&steps, 44), ["north", "south"]);
    for (step, own) in changing(&steps, 44).into_iter().zip(["'10.7.9.1'", "'10.7.9.2'"]) {
        let commands = lines_of(step, "commands");
        assert!(commands.contains(own) && commands.matches("10.7.9.").count() == 1, "{commands}");
        assert_contains(&lines_of(step, "undo"), &[&format!("'10.7.9.3',{own}")]);
    }
}

#[test]
fn the_vendor_option_is_used_only_if_every_server_can_send_it() {
    let other = "dhcp-range=10.7.3.150,10.7.3.199,255.255.255.0\ndhcp-option=44,10.7.9.1\n";
    let exports = [file("a", &split_scope(1, &[WINS, DNS, DOMAIN])), file("b", other)];
    // Under the guess that the clients are old, they would keep NetBIOS anyway.
    let scenario = import(&exports).toml.replace("\"nt40\"", "\"w7\"");
    let (_folder, scenario) = temp_file("site.toml", &scenario);
    let steps = Value::from(steps_of(arg(&scenario), "netbios-llmnr-off")).to_string();
    assert!(steps.contains("SetTcpipNetbios") && !steps.contains("vendor option"), "{steps}");
}

#[test]
fn the_checklist_has_a_step_for_a_partner_that_was_not_imported() {
    let listed = file("pair.txt", &relationship("south", "Active"));
    for (exports, own, partner) in [
        (vec![file("a", &windows(1, &[WINS])), listed], "the server of a:4", "SOUTH"),
        (vec![file("a", &dhcpd(1, &[WINS]))], "10.7.9.11", "10.7.9.12"),
        (vec![file("b", &kea(2, &[WINS]))], "10.7.9.12", "10.7.9.11"),
    ] {
        let ImportedScenario { toml, summary } = import(&exports);
        let (folder, scenario) = temp_file("site.toml", &toml);
        let out = folder.path().join("fix");
        expect_code(5, &["retire", arg(&scenario), "--runs", "1", "--out", arg(&out)]);
        let checklist = std::fs::read_to_string(out.join("checklist.md")).unwrap();
        let (_, step) = checklist.split_once("(option 44) from DHCP").unwrap();
        let (before_wait, _) = step.split_once("until every lease is renewed").unwrap();
        assert_contains(before_wait, &[&format!("\nOn the failover partner {partner}.\n")]);
        // The name `dhcp-1` is invented, so it does not tell the reader which server is meant.
        assert_contains(before_wait, &[&format!("\nOn dhcp-1 ({own}).\n")]);
        for text in [summary, checklist] {
            assert_contains(&text, &[&format!("{partner} is missing"), "may need other steps"]);
        }
    }
}
