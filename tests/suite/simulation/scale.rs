//! Small-scale tests of what large runs rely on, such as the reporting of overload.

use crate::lab::{self, plan_of, run_plan};
use crate::support::assert_contains;
use crate::support::summary_of;
use winstorm_explore::RunOptions;
use winstorm_report::Style;
use winstorm_scenario::SMALL;
use winstorm_scenario::metrics::RunResult;

fn result(file: &str, overrides: &[&str]) -> RunResult {
    run_plan(&plan_of(file, overrides), RunOptions::default())
}

fn summary(result: &RunResult) -> String {
    summary_of(result, Style::PLAIN.width)
}

#[test]
#[ignore = "needs storms of thousands of hosts"]
fn the_summary_says_that_servers_are_overloaded() {
    let warnings = |design| {
        // Scale the queue down by the same factor as the storm.
        let queue = "host.wins-2.wins.registration_queue_max=25";
        let boot = "host.pc2-{1..125000}.boot_takes=30s";
        summary(&result(
            lab::MILLION,
            &[SMALL, queue, boot, "workload.power-return.boot_storm.within=60ms", design],
        ))
    };
    assert!(!warnings("vary.servers=of-today").contains("warnings"));
    // At full size, burst handling answers most requests.
    let burst = result("scenarios/storms/power-return.toml", &[SMALL]).warnings.concat();
    assert!(
        burst.starts_with("wins-e, wins-w: overloaded;") && burst.contains("burst mode"),
        "{burst}"
    );
    let output = warnings("vary.servers=of-1996");
    assert_contains(
        &output,
        &["wins-2: overloaded;", "requests dropped because the queue was full"],
    );
}

#[test]
fn the_summary_says_that_names_waited_for_versions() {
    let with = |sync: &str| {
        lab::run(&format!(
            r#"
title = "a slow disk"
duration = "5min"
subnet.lan = "10.0.0.0/24"
host.wins = {{ on = "lan", boot_takes = "20s", disk.sync = "{sync}", wins = true }}
host.client = {{ on = "lan", boot_takes = "25s", nbt.servers = ["wins"] }}
"#
        ))
    };
    let (quick, slow) = (with("10ms"), with("10s"));
    assert!(quick.warnings.is_empty() && lab::figure(&quick, "wins.waits_for_version") == 0.0);
    assert!(lab::figure(&slow, "wins.waits_for_version") > 0.0);
    assert!(summary(&slow).contains("wins: ran out of version IDs until"), "{}", summary(&slow));
    assert!(winstorm_report::json(&slow, None).contains("out of version IDs"));
}

#[test]
fn the_announcement_of_a_server_wakes_servers_and_no_client() {
    let wake_ups = |clients: u32, announces: bool| {
        let step = r#"set_registry = { on = "wins-1", key = 'SYSTEM\CurrentControlSet\Services\WINS\Parameters', value = "McastIntvl", data = 2400 }"#;
        let plan = lab::plan(&format!(
            r#"
title = "announcements"
duration = "2h"
subnet.lan = "10.0.0.0/24"
host."wins-{{1..3}}" = {{ on = "lan", wins = true }}
host."client-{{1..{clients}}}" = {{ on = "lan", nbt.servers = ["wins-2"] }}
step = [{{ at = "5min", {step} }}, {{ at = "6min", stop_wins = "wins-1" }}{}]
"#,
            if announces { r#", { at = "7min", start_wins = "wins-1" }"# } else { "" }
        ));
        let mut wake_ups = 0;
        let mut at_end = |world: &winstorm_sim::World| wake_ups = world.wake_ups();
        run_plan(&plan, RunOptions { at_end: Some(&mut at_end), ..RunOptions::default() });
        wake_ups
    };
    let [few, many] = [2, 50].map(|clients| wake_ups(clients, true) - wake_ups(clients, false));
    assert!(few > 0 && many == few, "{few} and {many}");
}
