//! The first lines of a table hide neither a split brain, nor lost data, nor pairs, nor a longer outage.

use super::{Table, list, text};
use crate::support::assert_contains;
use crate::support::workspace::Workspace;

#[test]
fn a_split_brain_is_not_survived_and_lost_changes_are_lost_data() {
    let here = Workspace::with(&["multi-site"]);
    let table = Table::of(&here, "multi-site.toml --weigh owners --out t");
    assert_eq!(table.verdict("router west-router"), "split-brain");
    let mut accepted = String::new();
    for case in table.cases() {
        let caveats = case["caveats"].to_string();
        assert!(case["verdict"] != "survives" || !caveats.contains("split brain"), "{case}");
        assert!(case["lost_data_ns"] != 0 || !caveats.contains("nothing-committed-lost"), "{case}");
        if case["verdict"] != "survives" && case["verdict"] != "split-brain" {
            accepted += &format!(" --accept {}", table.failures(case)[0].replace(' ', "~"));
        }
    }
    assert_eq!(table.alone("router east-router")["has_lost_changes"], true);
    assert!(!text(&table.0["statements"][0]).contains("west-router"));
    let page = here.read("t/report.html");
    let (first_page, _) = page.split_once("class=\"cover\"").expect("a cover");
    assert_contains(first_page, &["split brain: router west-router"]);
    assert_contains(&page, &[">some<"]);

    let gate = format!("survive multi-site.toml --weigh owners --fail-if not-survived{accepted}");
    assert_contains(&here.run(1, &gate).stdout, &["--fail-if applies to router west-router"]);
}

#[test]
fn a_setting_that_only_shortens_an_outage_is_no_remedy_for_a_split_brain() {
    let here = Workspace::with(&["multi-site"]);
    here.run(0, "survive multi-site.toml --weigh owners --out t");
    let page = here.read("t/report.html");
    let (_, cover) = page.split_once("class=\"cover\"").expect("a cover");
    let item = cover
        .split("<li")
        .find(|item| item.contains("router west-router"))
        .expect("the split brain");
    assert_contains(item, &["split brain", "This helps, but is no cure: register all addresses"]);
}

#[test]
fn the_first_page_counts_the_pairs_that_are_not_survived() {
    let here = Workspace::with(&["cluster"]);
    for options in ["", " --set reliability={}"] {
        let output =
            here.run(0, &format!("survive cluster.toml --depth 2 --weigh none{options}")).stdout;
        let page = here.read("out/cluster-survive/report.html");
        let (first_page, _) = page.split_once("class=\"cover\"").expect("a cover");
        for summary in [&output, first_page] {
            assert_contains(summary, &["pairs, of which"]);
        }
    }
}

#[test]
fn a_row_has_the_longest_outage_that_any_seed_had() {
    let table = Table::of(&Workspace::with(&["cluster"]), "cluster.toml");
    let mut compared = 0;
    for case in table.cases().filter(|case| case["verdict"] == "survives") {
        let figures = list(&case["outages"]).iter().map(|outage| outage["duration_ns"].as_u64());
        let other = case["longest_otherwise"]["duration_ns"].as_u64();
        assert!(figures.max().flatten() >= other, "{case}");
        compared += usize::from(other.is_some());
    }
    assert!(compared > 0);
}
