//! Tests that no limit of the simulator decides what browsers do, and that `why` names the limit
//! that Windows has.

use crate::lab::{self, figure, run};
use winstorm_explore::{Diagnosis, TrialRunner};

/// One browser, and many users who each need a session with it.
const MANY_USERS: &str = r#"
title = "many users"
duration = "12min"
subnet.lan = "10.1.0.0/16"
domain.corp = "CORP"
host.wins = { on = "lan", wins = true }
host.pdc = { on = "lan", browser = true, nbt = { servers = ["wins"], domain = "corp", role = "pdc" } }
workload.users.browsing = { hosts = "pc-*", every = "5min", distribution = "fixed", from = "6min" }

[host."pc-{1..2100}"]
on = "lan"
boot = "2min..5min"
browser = { maintain_server_list = "no", hidden = true }
nbt = { servers = ["wins"], domain = "corp" }
"#;

/// A user who asks again and again while the answers are still on their way.
const IMPATIENT_USER: &str = r#"
title = "an impatient user"
duration = "10min"
subnet = { head = "10.1.0.0/24", branch = "10.2.0.0/24" }
link.line = { joins = ["head", "branch"], bandwidth = "10Mbit/s", delay = "200ms" }
domain.corp = "CORP"
host.wins = { on = "head", wins = true }
host.pdc = { on = "head", browser = true, nbt = { servers = ["wins"], domain = "corp", role = "pdc" } }
host.pc = { on = "branch", boot = "2min", browser.maintain_server_list = "no", nbt = { servers = ["wins"], domain = "corp" } }
workload.users.browsing = { hosts = "pc", every = "10ms", distribution = "fixed", from = "300s", until = "301s" }
"#;

/// A list of about 75 KB at the head office, and a master browser in a branch.
const LONG_LIST: &str = r#"
title = "a long list"
duration = "25min"
subnet = { head = "10.1.0.0/16", branch = "10.2.0.0/24" }
link.line = { joins = ["head", "branch"], bandwidth = "1544kbit/s", delay = "30ms" }
domain.corp = "CORP"
host.wins = { on = "head", wins = true }
host.pdc = { on = "head", browser = true, nbt = { servers = ["wins"], domain = "corp", role = "pdc" } }
host.bdc = { on = "branch", boot = "6min", browser = true, nbt = { servers = ["wins"], domain = "corp", role = "bdc" } }
expect = [{ goal = "complete", browse_lists_complete = true, after = "8min", within = "15min" }]

[host."pc-{1..1100}"]
on = "head"
boot = "2min..4min"
browser = { maintain_server_list = "no", comment = "A computer of the accounting department" }
nbt = { servers = ["wins"], domain = "corp" }
"#;

#[test]
fn a_browser_serves_any_number_of_users() {
    let result = run(MANY_USERS);
    assert!(figure(&result, "browse.requests") >= 2100.0);
    assert_eq!(figure(&result, "browse.success"), 100.0);
}

#[test]
fn a_client_has_any_number_of_requests_in_progress() {
    let result = run(IMPATIENT_USER);
    assert_eq!(
        (figure(&result, "browse.requests"), figure(&result, "browse.success")),
        (100.0, 100.0)
    );
}

#[test]
#[ignore = "slow without optimization"]
fn why_names_the_browser_that_cannot_transfer_a_long_list() {
    let old_pdc = "host.pdc.profile='nt351'";
    for (overrides, culprit) in [
        // A local master fetches from the domain master.
        (&[old_pdc][..], "pdc"),
        (&["host.bdc.browser.long_lists=false"], "bdc"),
        // The domain master fetches from a local master.
        (&[old_pdc, "host.pdc.on='branch'", "host.bdc.on='head'", "host.bdc.boot='1min'"], "pdc"),
        // A backup fetches from its master.
        (&[old_pdc, "host.bdc.on='head'"], "pdc"),
    ] {
        let plan = lab::try_load(LONG_LIST, overrides).unwrap();
        let result = lab::run_default(&plan);
        let failure = result.first_failure().expect("the run fails");
        let runner = TrialRunner::default();
        let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).unwrap();
        let cause = &diagnosis.causes().unwrap().causes[0];
        assert_eq!(cause.code, "browser.list-truncated", "{overrides:?}: {}", cause.summary);
        let blame = format!("because {culprit} cannot transfer more than 64 KB");
        assert!(cause.summary.contains(&blame), "{}", cause.summary);
    }
}

#[test]
fn a_fetch_that_outlasts_its_period_is_not_started_again() {
    let overrides = ["link.line.delay='500ms'", "host.bdc.browser.master_periodicity='5s'"];
    let result = lab::run_default(&lab::try_load(LONG_LIST, &overrides).unwrap());
    assert!(lab::holds(&result, "complete"));
    // With a window of 8,760 bytes, the list takes more than eight round trips of a second each.
    let one_at_a_time = 19.0 * 60.0 / 8.0 * 80_000.0;
    assert!(figure(&result, "browser.fetch_bytes") < one_at_a_time);
}
