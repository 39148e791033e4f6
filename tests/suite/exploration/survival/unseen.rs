//! A loss that no lookup happens to meet is not survived.

use super::{Table, with_scenario};
use crate::support::assert_contains;

const TWO_SERVERS: &str = r#"title = "a replica behind two lines"
duration = "3h"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24", c = "10.3.0.0/24" }
link.lb.joins = ["a", "b"]
link.lc.joins = ["a", "c"]
host.wa = { on = "a", wins.partners = ["wb"] }
host.wb = { on = "b", wins.partners = ["wa"] }
host.pc = { on = "a", boot = "2min", nbt.servers = ["wa"] }
host.files = { on = "c", boot = "2min", nbt.servers = ["wb"] }
"#;

fn table(lookups: &str, more: &str) -> Table {
    let workload =
        format!("workload.day.lookups = {{ hosts = 'pc', names = ['files'], {lookups} }}");
    Table::of(
        &with_scenario(&format!("{TWO_SERVERS}{workload}\n{more}")),
        "case.toml --weigh chance",
    )
}

#[test]
fn the_name_of_a_lost_host_is_lost_however_rarely_it_is_looked_up() {
    for lookups in
        ["every = '3h', from = '70min'", "every = '30min'", "every = '1min', until = '20min'"]
    {
        let table = table(lookups, "");
        assert_eq!(table.verdict("files"), "names-are-lost", "{lookups}");
        assert!(table.alone("files")["at_best"].is_null(), "{lookups}");
    }
}

#[test]
fn nothing_plainly_survives_without_a_lookup_after_the_failure() {
    let table = table("every = '1min', until = '20min'", "");
    assert_eq!(table.verdict("wb"), "survives");
    assert_contains(&table.alone("wb")["caveats"].to_string(), &["no lookup after the failure"]);
}

#[test]
fn a_host_that_is_kept_on_may_have_had_to_register_again() {
    assert_eq!(table("every = '1min'", "").alone("wb")["caveats"], serde_json::json!([]));
    let routine =
        "workload.office.routine = { hosts = 'files', starts = '00:10', stops = '02:30' }";
    let table = table("every = '1min'", routine);
    assert_contains(&table.alone("wb")["caveats"].to_string(), &["files can no longer register"]);
}
