//! Checks that verdicts and timelines are accurate: a forbidden condition or an impossible step is
//! not reported as having happened, nothing passes without being evaluated, and a failure states
//! what was found.

use crate::lab::{self, errors_of, run_plan, stop_at, time_at, warnings_of};
use crate::lab::{figure, run, verdict};
use crate::support::assert_contains;
use crate::support::summary_of;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_scenario::metrics::{RunResult, Verdict};

/// A scenario with a WINS server, a file server, and a client that looks up the file server every
/// minute.
const OFFICE: &str = include_str!("../data/verdicts_office.toml");

fn office(more: &str) -> RunResult {
    run(&format!("{OFFICE}{more}"))
}

fn terminal(result: &RunResult) -> String {
    summary_of(result, 400)
}

fn expect(kind: &str, condition: &str) -> String {
    format!("[[expect]]\n{kind} = 'it'\nfrom = '5min'\n{condition}\n")
}

/// Returns the detail text of an `always` expectation on `condition`, which must fail.
fn detail(condition: &str) -> String {
    let result = office(&expect("always", condition));
    assert_eq!(verdict(&result, "it"), Verdict::Fail, "{condition}");
    result.expectations[0].detail.clone()
}

#[test]
fn a_never_condition_is_not_reported_as_if_it_held() {
    let never = "[[expect]]\nnever = 'the client loses its name'\nfrom = '5min'\n\
                 server_lacks = { server = 'wins', name = 'client' }\n";
    let result = office(never);
    assert_eq!(verdict(&result, "the client loses its name"), Verdict::Pass);
    let text = terminal(&result);
    assert_contains(&text, &["pass  never: the client loses its name  "]);
    let page = winstorm_report::page(&result, None, &[]);
    assert_contains(&page, &[">never: the client loses its name<"]);
    let json = winstorm_report::json(&result, None);
    assert!(json.contains(r#"{"name":"the client loses its name","kind":"never","#), "{json}");
}

#[test]
fn periods_without_lookups_do_not_pass() {
    let window = |until: &str| {
        let work = OFFICE.replace("from = \"2min\"", &format!("from = '2min'\nuntil = '{until}'"));
        let expect = "lookup_success = { at_least = '100%', window = '15min' }";
        let result = run(&format!("{work}[[expect]]\nalways = 'it'\n{expect}\n"));
        (verdict(&result, "it"), result.expectations[0].detail.clone())
    };
    let (open, why) = window("20min");
    assert_eq!(open, Verdict::Inconclusive);
    assert!(why.ends_with("6 of 8 windows had no lookups to check"), "{why}");
    let (most, why) = window("80min");
    assert_eq!(most, Verdict::Pass);
    assert!(why.ends_with("2 of 8 windows had no lookups to check"), "{why}");
    assert!(!window("2h").1.contains("windows"));
}

#[test]
fn what_a_stopped_run_did_not_finish_is_inconclusive() {
    let text = format!(
        "{OFFICE}[[expect]]\nalways = 'share'\nlookup_success = {{ at_least = '100%' }}\n\
         [[expect]]\nalways = 'few'\nmetric = {{ name = 'net.packets', at_most = 9999 }}\n"
    );
    let stopped = stop_at(time_at("1h"));
    let result = run_plan(&lab::plan(&text), stopped);
    for name in ["share", "few"] {
        assert_eq!(verdict(&result, name), Verdict::Inconclusive, "{name}");
        assert_eq!(verdict(&run(&text), name), Verdict::Pass, "{name}");
    }
}

#[test]
fn a_stopped_run_fails_only_what_could_not_recover() {
    let text = r#"
title = "a file server that comes late"
duration = "1h"
subnet.a = "10.1.0.0/24"
host.wins = { on = "a", wins = true }
host.files = { on = "a", boot = "20min", nbt = { servers = ["wins"] } }
host.client = { on = "a", nbt = { servers = ["wins"] } }
workload.w.lookups = { hosts = "client", names = ["files"], every = "10s", from = "21min" }
[[expect]]
always = "enough is asked"
lookup_success = { at_least = "50%" }
lookups_min = 50
[[expect]]
always = "enough is counted"
metric = { name = "lookup.count", at_least = 50 }
[[expect]]
always = "few packets"
metric = { name = "net.packets", at_most = 3 }
[[expect]]
never = "nothing is asked"
metric = { name = "lookup.count", at_most = 50 }
"#;
    use Verdict::{Fail, Inconclusive, Pass};
    for (minutes, wanted) in [
        (10, [Inconclusive, Inconclusive, Fail, Inconclusive]),
        (22, [Inconclusive, Inconclusive, Fail, Inconclusive]),
        (60, [Pass, Pass, Fail, Pass]),
    ] {
        let stopped = stop_at(time_at(&format!("{minutes}min")));
        let result = run_plan(&lab::plan(text), stopped);
        let verdicts: Vec<Verdict> = result.expectations.iter().map(|e| e.verdict).collect();
        assert_eq!(verdicts, wanted, "after {minutes} min: {:#?}", result.expectations);
    }
}

#[test]
fn a_member_of_a_static_group_need_not_be_a_host() {
    let text = |address: &str| {
        format!(
            r#"
title = "a static group"
duration = "1h"
subnet.a = "10.1.0.0/24"
domain.corp = "CORP"
host.dc = {{ on = "a", address = "10.1.0.100" }}
host.client = {{ on = "a", nbt = {{ servers = ["wins"], domain = "corp" }} }}
workload.w.lookups = {{ hosts = "client", names = ["CORP#1C"], every = "5min", from = "6min" }}
[host.wins]
on = "a"
wins.statics = [{{ name = "CORP#1C", kind = "internet-group", addresses = ["{address}"] }}]
[[expect]]
always = "it"
lookup_success = {{ at_least = "100%" }}
"#
        )
    };
    assert_eq!(verdict(&run(&text("10.1.0.100")), "it"), Verdict::Pass);
    assert_eq!(warnings_of(&text("10.1.0.100")), "");
    let outside = run(&text("10.1.0.200"));
    assert_eq!(verdict(&outside, "it"), Verdict::Pass, "a member may be outside the scenario");
    assert_eq!(warnings_of(&text("10.1.0.200")), "");
}

#[test]
fn lookups_of_a_host_that_never_runs_fail_as_the_warning_says() {
    let off =
        OFFICE.replace("host.files = { on = \"a\",", "host.files = { on = 'a', boot = 'off',");
    assert!(warnings_of(&off).contains("every lookup of this name will fail"));
    let result = run(&off);
    assert_eq!(figure(&result, "lookup.failed"), figure(&result, "lookup.count"));
    assert!(figure(&result, "loss.unresolved_time") > 6000.0);
    // A host that boots later is down until then, so those lookups do not count as failures.
    let later = run(&format!("{off}[[step]]\nat = '1h'\nboot = 'files'\n"));
    assert_eq!(figure(&later, "lookup.failed"), 0.0);
}

#[test]
fn conditions_on_hosts_that_are_never_on_are_inconclusive() {
    let off = "[host.spare]\non = 'a'\nwins = true\nboot = 'off'\n";
    let lacks = "server_lacks = { server = 'spare', name = 'files' }";
    let silent = "event_logged = { hosts = 'spare', id = 4102 }";
    for (kind, condition) in [("always", lacks), ("never", silent)] {
        let text = format!("{off}{}", expect(kind, condition));
        let result = office(&text);
        assert_eq!(verdict(&result, "it"), Verdict::Inconclusive, "{condition}");
        assert_eq!(result.expectations[0].detail, "never powered on: spare", "{condition}");
        let later = office(&format!("{text}[[step]]\nat = '6min'\nboot = 'spare'\n"));
        assert_eq!(verdict(&later, "it"), Verdict::Pass, "{condition}");
    }
}

#[test]
fn a_stale_answer_counts_as_stale_in_every_metric() {
    let fault = "[[fault]]\nlabel = 'outage'\nat = '1h'\npower_cut = 'files'\n[[expect]]\n\
                 always = 'it'\nlookup_success = { at_least = '100%' }\n";
    let result = office(fault);
    let stale = figure(&result, "lookup.stale");
    assert!(stale > 50.0, "{stale}");
    assert_eq!(stale, figure(&result, "loss.stale_answers"));
    assert_eq!(stale, figure(&result, "lookup.host_down"));
}

#[test]
fn an_event_that_no_host_logs_is_an_error() {
    let refused =
        |condition: &str| errors_of(&format!("{OFFICE}[[expect]]\nnever = 'it'\n{condition}\n"));
    let reported = refused("event_logged = { id = 9999 }");
    insta::assert_snapshot!(reported, @r"
    error: no host in this scenario can log event 9999
      --> case.toml:16:23
       |
    16 | event_logged = { id = 9999 }
       |                       ^^^^ closest known event IDs: 8032

    1 error in 1 file
    ");
    assert!(refused("event_logged = { id = 4312 }").contains("can log event 4312"));
    assert!(refused("metric = { name = 'events.9999', at_most = 0 }").contains("events.9999"));
    for id in [26, 1069, 4102, 4319, 4320, 7023] {
        office(&format!("[[expect]]\nnever = 'it'\nevent_logged = {{ id = {id} }}\n"));
    }
}

#[test]
fn what_cannot_happen_is_not_reported_as_done() {
    let cases = [
        ("lookup = { on = 'spare', name = 'files' }", "spare is off"),
        ("register = { on = 'spare', name = 'EXTRA#20' }", "spare is off"),
        ("start_wins = 'wins'", "wins is already running WINS"),
        ("boot = 'files'", "files is already on"),
        ("shut_down = 'spare'", "spare is off"),
        ("release = { on = 'late', name = 'late' }", "late is off"),
        ("release_refresh = ['client', 'spare']", "spare is off"),
    ];
    let spare = "[host.spare]\non = 'a'\nboot = 'off'\nnbt.servers = ['wins']\n[host.late]\n\
                 on = 'a'\nboot = '90min'\nnbt.servers = ['wins']\n";
    let steps = cases.map(|(step, _)| format!("[[step]]\nat = '30min'\n{step}\n")).concat();
    let fault = "[[fault]]\nat = '10min'\nlasts = '5min'\npower_cut = 'spare'\n";
    let result = office(&format!("{spare}{steps}{fault}"));
    let reported: Vec<&str> =
        result.timeline.notable.iter().map(|moment| moment.what.as_str()).collect();
    for (step, why) in cases {
        let end = format!(": {why}");
        let idle = |what: &&&str| what.contains("no effect") && what.ends_with(&end);
        assert!(reported.iter().any(|what| idle(&what)), "{step}: {reported:#?}");
    }
    assert!(
        reported.iter().any(|what| what.contains("on 1 of 2 hosts: spare is off")),
        "{reported:#?}"
    );
    assert!(terminal(&result).contains("(spare, already off)"), "{}", terminal(&result));
    // A step that does happen gets no such warning.
    let done = office("[[step]]\nat = '30min'\nlookup = { on = 'client', name = 'files' }\n");
    assert!(!terminal(&done).contains("no effect"));
}

#[test]
fn impossible_names_and_lookups_are_reported() {
    let mute = "[host.mute]\non = 'a'\nnbt = false\nnames = ['FOO#20']\n";
    let reported = warnings_of(&format!("{OFFICE}{mute}"));
    insta::assert_snapshot!(reported, @r"
    warning: `names` has no effect: NetBIOS is disabled on `mute`
      --> laboratory:17:1
       |
    17 | names = ['FOO#20']
       | ^^^^^ remove this key, or remove `nbt = false`
    ");
    let off =
        OFFICE.replace("host.client = { on = \"a\",", "host.client = { on = 'a', boot = 'off',");
    let step = "[[step]]\nat = '1h'\nlookup = { on = 'client', name = 'files' }\n";
    let reported = warnings_of(&format!("{off}{step}"));
    assert_contains(&reported, &["these lookups never happen"]);
    assert_contains(&reported, &["this step has no effect: `client` is never powered on"]);
    assert_eq!(warnings_of(OFFICE), "");
}

#[test]
fn a_trace_names_the_victim_each_time_and_the_summary_has_one_row() {
    let again = "[[fault]]\nlabel = 'again'\nat = '30min'\nevery = '20min'\nuntil = '80min'\n\
                 lasts = '5min'\npower_cut = 'one of files'\n";
    let text = format!("{OFFICE}{again}");
    let mut said = Vec::new();
    let mut keep =
        |line: &TraceLine<'_>| said.extend(line.incidents.iter().map(|m| m.description.clone()));
    let options = RunOptions { tracers: vec![&mut keep], ..RunOptions::default() };
    let result = run_plan(&lab::plan(&text), options);
    for moment in ["again (files): starts", "again (files): ends"] {
        assert_eq!(said.iter().filter(|what| *what == moment).count(), 3, "{moment}: {said:#?}");
    }
    let shown = terminal(&lab::blamed(&text));
    let stale = figure(&result, "lookup.host_down");
    assert_contains(&shown, &["again (files), 3 times", &format!("wrong answers: {stale} ·")]);
}

#[test]
fn a_violated_condition_says_what_was_found() {
    let knows =
        detail("server_knows = { server = 'wins', name = 'files', addresses = ['client'] }");
    insta::assert_snapshot!(
        knows,
        @"violated at 00:05:00 for 1 h 55 min: wins has 10.1.0.11 (active, version 9, owner wins)"
    );
    let count = detail("record_count = { server = 'wins', at_most = 3 }");
    insta::assert_snapshot!(count, @"violated at 00:05:00 for 1 h 55 min: wins has 11 records");
    let lacks = detail("server_lacks = { server = 'wins', name = 'files' }");
    insta::assert_snapshot!(
        lacks,
        @"violated at 00:05:00 for 1 h 55 min: wins has 10.1.0.11 (active, version 9, owner wins)"
    );
    let other = "[host.other]\non = 'a'\nwins = true\n";
    let uses =
        detail(&format!("current_server = {{ hosts = 'client', server = 'other' }}\n{other}"));
    insta::assert_snapshot!(uses, @"violated at 00:05:00 for 1 h 55 min: client uses wins");
    let metric =
        "[[expect]]\nalways = 'it'\nmetric = { name = 'wins.positive_responses', at_most = 3 }\n";
    let metric = office(metric).expectations[0].detail.clone();
    assert!(
        metric.starts_with("Positive WINS responses: ")
            && metric.ends_with(" (expected at most 3)")
    );
    let metric =
        "[[expect]]\nnever = 'it'\nmetric = { name = 'wins.positive_responses', at_least = 3 }\n";
    let metric = office(metric).expectations[0].detail.clone();
    assert!(metric.ends_with(" (must never be at least 3)"), "{metric}");
}

/// A registry condition on a host without a registry is rejected, instead of being evaluated as if
/// the host were down.
#[test]
fn values_of_a_host_without_a_registry_are_an_error() {
    let value =
        "registry_value = { on = \"client\", key = 'Software\\A', value = \"B\", data = 1 }";
    let text = format!("{OFFICE}{}", expect("always", value));
    insta::assert_snapshot!(errors_of(&text), @r#"
    error: `client` has no registry
      --> case.toml:17:25
       |
    17 | registry_value = { on = "client", key = 'Software\A', value = "B", data = 1 }
       |                         ^^^^^^^^ add a `registry` or a `service` to the host

    1 error in 1 file
    "#);
}

#[test]
fn a_name_with_two_owners_is_reported_with_both() {
    let result = run(r#"
title = "two controllers of one domain"
duration = "20min"
subnet.a = "10.1.0.0/24"
subnet.b = "10.2.0.0/24"
domain.corp = "CORP"
host.m1 = { on = "a", nbt = { domain = "corp", role = "pdc" } }
host.m2 = { on = "b", nbt = { domain = "corp", role = "pdc" } }
[[expect]]
always = "it"
one_holder = true
from = "5min"
"#);
    let detail = &result.expectations[0].detail;
    assert!(detail.ends_with(": CORP<1B> is owned by m1 and m2"), "{detail}");
}

#[test]
fn more_members_than_a_list_holds_are_always_reported() {
    let printers = |count: u32| {
        warnings_of(&format!(
            "title = 'printers'\nduration = '1h'\nsubnet.a = '10.1.0.0/24'\n\
             host.wins = {{ on = 'a', wins = true }}\n[host.'printer-{{1..{count}}}']\non = 'a'\n\
             nbt.servers = ['wins']\ngroup_names = ['PRINT#1C']\n"
        ))
    };
    assert_eq!(printers(25), "");
    let reported = printers(26);
    insta::assert_snapshot!(reported, @r"
    warning: PRINT has 26 members, but WINS stores at most 25 addresses for a name
     --> laboratory:5:7
      |
    5 | [host.'printer-{1..26}']
      |       ^^^^^^^^^^^^^^^^^ some of them will always be missing from the list
      |
      = note: see Q140064
    ");
}
