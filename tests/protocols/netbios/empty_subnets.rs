//! Tests hosts that move to an initially empty subnet.

use crate::lab;
use crate::lab::{holds, run};

const LAPTOP: &str = include_str!("data/empty_subnets_laptop.toml");

#[test]
fn a_step_and_a_workload_may_move_hosts_there() {
    let step = "[[step]]\nat = \"5min\"\nroam = { on = \"laptop\", to = \"lab\" }\n";
    assert!(holds(&run(&(LAPTOP.to_string() + step)), "the client finds the laptop where it is"));
    let roaming = "[workload.walk.roaming]\nhosts = \"laptop\"\nto = [\"lab\", \"office\"]\nevery \
                   = \"2min\"\n";
    let walked = run(&(LAPTOP.to_string() + roaming));
    assert!(lab::count(&walked, "lookup.time") > 10, "it ran to its end");
}
