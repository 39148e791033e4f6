//! Tests that a plan and its runs depend on nothing else in the process.

use crate::lab::run_plan;
use crate::support::assert_contains;
use std::sync::Arc;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_scenario::Plan;

/// Loads a scenario in which a host with a name in `page` is looked up.
fn plan(page: u16, computer: &str) -> Arc<Plan> {
    let text = format!(
        r#"
title = "names with letters beyond ASCII"
duration = "5min"
code_page = {page}
subnet.office = "10.0.0.0/24"
host.wins = {{ on = "office", wins = true }}
host.files = {{ on = "office", computer = "{computer}", nbt = {{ servers = ["wins"] }} }}
host.client = {{ on = "office", nbt = {{ servers = ["wins"] }} }}
step = [{{ at = "2min", lookup = {{ on = "client", name = "{computer}#20" }} }}]
"#
    );
    crate::lab::plan(&text)
}

#[test]
fn concurrent_runs_show_names_in_their_own_code_pages() {
    let plans = [(850, "MÜLLER"), (866, "СЕРВЕР")].map(|(page, name)| (plan(page, name), name));
    std::thread::scope(|threads| {
        for (plan, name) in &plans {
            threads.spawn(move || {
                let mut traced = String::new();
                let mut trace = |line: &TraceLine<'_>| traced += &format!("{:?}", line.incidents);
                let options = RunOptions { tracers: vec![&mut trace], ..RunOptions::default() };
                let result = format!("{:?}", run_plan(plan, options));
                assert_contains(&traced, &[&format!("resolves {name}<20>")]);
                for text in [traced, result, winstorm_scenario::explain(plan)] {
                    assert!(text.contains(name) && !text.contains(r"\x9"), "{text}");
                }
            });
        }
    });
}

/// The plan digest of a sweep hashes the plan's `Debug` text.
#[test]
fn the_text_of_a_plan_has_its_code_page_and_no_memory_address() {
    assert_ne!(
        format!("{:?}", plan(850, "FILES").world),
        format!("{:?}", plan(866, "FILES").world)
    );
    // These scenarios have a virtual server and a resolver, whose plan parts hold functions.
    for file in ["cluster/wins-on-a-cluster.toml", "retire/global-names.toml"] {
        let path = format!("scenarios/{file}");
        let plan = Plan { text: String::new(), ..crate::lab::file_plan(&path, &[]) };
        let text = format!("{plan:?}");
        let is_address = |rest: &&str| rest.bytes().take_while(u8::is_ascii_hexdigit).count() > 8;
        assert_eq!(
            text.split("0x").skip(1).find(is_address).map(|rest| &rest[..12]),
            None,
            "{path:?}"
        );
    }
}
