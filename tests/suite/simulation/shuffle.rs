//! Tests the scenario key `shuffle_events`.

use crate::lab::{self, SITES, holds, run_plan, with_seed};
use winstorm_base::SortedSet;
use winstorm_explore::RunOptions;
use winstorm_sim::World;

/// Two hosts that are powered on at the same instant.
const RACE: &str = r#"
title = "a race"
duration = "5min"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", boot = "00:00", wins = true }
host."pc-{1..2}" = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
"#;

/// Returns the hosts that are the first to be powered on at 00:01 in any of several seeds.
fn winners(text: &str) -> SortedSet<String> {
    let winner = |seed| lab::events(text, seed, &["boot"]).swap_remove(1).on;
    (0..12).map(winner).collect()
}

#[test]
fn only_with_the_key_does_the_seed_decide_a_tie() {
    assert_eq!(winners(RACE).len(), 1);
    assert_eq!(winners(&format!("shuffle_events = true{RACE}")).len(), 2);
}

#[test]
fn the_seed_decides_which_of_two_servers_answers_a_broadcast_first() {
    let text = r#"
title = "two DHCP servers"
duration = "3min"
subnet.office = "10.1.0.0/24"
host.a = { on = "office", dhcp_server.scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.109" }] }
host.b = { on = "office", dhcp_server.scopes = [{ subnet = "office", range = "10.1.0.200..10.1.0.209" }] }
host.pc = { on = "office", boot = "1min", dhcp = true }
"#;
    let addresses = |text: &str| {
        let (plan, mut addresses) = (lab::plan(text), SortedSet::new());
        let pc = plan.host("pc").expect("the host exists");
        for seed in 0..12 {
            let mut at_end = |world: &World| _ = addresses.insert(world.host(pc).address());
            run_plan(&plan, RunOptions { at_end: Some(&mut at_end), ..with_seed(seed) });
        }
        addresses.len()
    };
    assert_eq!(addresses(text), 1);
    assert_eq!(addresses(&format!("shuffle_events = true{text}")), 2);
}

#[test]
fn a_shuffled_run_repeats_and_replicates() {
    let expect = "[[expect]]\nalways = 'replicated'\nfrom = '30min'\n\
                  server_knows = { server = 'wins-b', name = 'files' }";
    let text = format!("shuffle_events = true\n{SITES}{expect}");
    assert!(holds(&lab::run(&text), "replicated"));
    assert_eq!(winstorm_explore::first_difference("case", &lab::plan(&text), None, None), Ok(None));
}
