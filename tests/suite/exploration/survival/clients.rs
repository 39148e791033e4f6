//! What the table, `run` and `why` say about the limits of the simulated clients.

use super::{Table, list, text, with_scenario};
use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;

/// Returns a planned failover with Java clients, which leaves open whether their connections are reset.
fn planned_failover() -> Workspace {
    let shipped = read_file("scenarios/failover-cluster/planned-failover-leaves-connection.toml");
    let (network, _) = shipped.split_once("impatient.").expect("a second workload");
    with_scenario(&network.replace("planned_failover_resets = false", ""))
}

fn words(output: &str) -> String {
    Vec::from_iter(output.split_whitespace()).join(" ")
}

#[test]
fn a_planned_failover_has_both_figures_in_a_run_and_in_the_row_for_patching() {
    let here = planned_failover();
    let caveat = ["15 min", "if a planned failover leaves the connections open"];
    assert_contains(&words(&here.run(0, "run case.toml").stdout), &caveat);

    let table = Table::of(&here, "case.toml --depth 2");
    let mut marked = Vec::new();
    for case in table.cases() {
        let caveats = case["caveats"].to_string();
        if let [failure] = table.failures(case)[..]
            && caveats.contains("planned_failover_resets")
        {
            assert_contains(&caveats, &caveat);
            marked.push(failure);
        }
    }
    assert!(
        !marked.is_empty() && marked.iter().all(|title| title.starts_with("patching")),
        "{marked:?}"
    );
}

#[test]
fn all_advice_to_set_multi_subnet_failover_names_its_exceptions() {
    let exceptions = ["a login takes 4 s or more", r"NAME\INSTANCE"];
    let here = planned_failover();
    here.edit(
        "case.toml",
        "\"jdbc\", multi_subnet_failover = true",
        "'tedious', keeps_connection = false",
    );
    let limit = "{ always = 'no errors', metric = { name = 'connections.java.failed_connects', at_most = 0 } }";
    here.edit("case.toml", "step =", &format!("expect = [{limit}]\n# step ="));
    assert_contains(&words(&here.run(0, "why case.toml").stdout), &exceptions);

    here.edit("case.toml", "name = \"SALES\"", "name = 'SALES', register_all_providers_ip = false");
    let table = Table::of(&here, "case.toml --weigh none");
    let mut remedies = [list(&table.0["advice"]), list(&table.0["rejected"])].concat();
    remedies.retain(|remedy| text(&remedy["description"]).contains("MultiSubnetFailover"));
    assert_eq!(remedies.len(), 2, "alone, and with RegisterAllProvidersIP");
    for remedy in remedies {
        assert_contains(text(&remedy["drawback"]), &exceptions);
    }
}
