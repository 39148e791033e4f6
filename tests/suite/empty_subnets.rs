//! Tests hosts that move to an initially empty subnet.

use crate::lab;
use crate::lab::{holds, run};

const LAPTOP: &str = r#"
title = "a laptop goes to a laboratory where nobody is"
duration = "30min"
subnet.office = "10.1.0.0/24"
subnet.lab = "10.2.0.0/24"
router.r = { on = ["office", "lab"] }
host.wins = { on = "office", wins = true }
host.desk = { on = "office", nbt = { servers = ["wins"] } }
host.laptop = { on = "office", nbt = { servers = ["wins"] } }
workload.day.lookups = { hosts = "desk", names = ["laptop"], every = "1min", from = "10min", cache = false }
[[expect]]
always = "the desk finds the laptop where it is"
from = "10min"
lookup_success = { at_least = "100%" }
"#;

#[test]
fn a_step_and_a_workload_may_move_hosts_there() {
    let step = "[[step]]\nat = \"5min\"\nroam = { host = \"laptop\", to = \"lab\" }\n";
    assert!(holds(&run(&(LAPTOP.to_string() + step)), "the desk finds the laptop where it is"));
    let roaming = "[workload.walk.roaming]\nhosts = \"laptop\"\nto = [\"lab\", \"office\"]\nevery = \"2min\"\n";
    let walked = run(&(LAPTOP.to_string() + roaming));
    assert!(lab::count(&walked, "lookup.time") > 10, "it ran to its end");
}
