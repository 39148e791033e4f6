//! Tests `each_of`, which groups related faults or steps into one entry.

use crate::lab::{run_default, run_plan, try_load};
use crate::support::assert_contains;
use std::sync::Arc;
use winstorm_explore::RunOptions;
use winstorm_scenario::{EntryRef, FaultSchedule, Plan, explain};

/// A scenario with a client and a server. Each test adds two recurring faults in its own notation.
const OFFICE: &str = r#"title = "an office with random faults"
duration = "2h"
subnet.office = "10.0.0.0/24"
host.wins = { on = "office", wins = true }
host."client-{1..3}" = { on = "office", nbt = { servers = ["wins"] } }
"#;

const APART: &str = r#"
[[fault]]
at = "10min"
every = "5min..20min"
until = "1h"
lasts = "1min..5min"
crash = "one of client-*"
[[fault]]
at = "12min"
every = "5min..20min"
until = "90min"
lasts = "1min..5min"
power_cut = "wins"
[[step]]
at = "20min"
shut_down = "client-1"
[[step]]
at = "30min"
boot = "client-1"
"#;

const TOGETHER: &str = r#"
[[fault]]
label = "outages"
every = "5min..20min"
until = "1h"
lasts = "1min..5min"
each_of = [
    { at = "10min", crash = "one of client-*" },
    { at = "12min", until = "90min", power_cut = "wins" },
]
[[step]]
[[step.each_of]]
at = "20min"
shut_down = "client-1"
[[step.each_of]]
at = "30min"
boot = "client-1"
"#;

fn loaded(added: &str, overrides: &[&str]) -> Result<Arc<Plan>, String> {
    try_load(&format!("{OFFICE}{added}"), overrides)
}

/// Asserts that the scenario is rejected with `message`, and with `hint` next to the underline.
#[track_caller]
fn refused(added: &str, message: &str, hint: &str) {
    let output = loaded(added, &[]).expect_err("the scenario is invalid");
    assert_contains(&output, &[&format!("error: {message}\n")]);
    assert!(output.contains(&format!("^ {hint}\n")) || hint.is_empty(), "{output}");
    assert_contains(&output, &["1 error in 1 file"]);
}

#[test]
fn together_or_apart_the_history_is_the_same() {
    let (apart, together) = (loaded(APART, &[]).unwrap(), loaded(TOGETHER, &[]).unwrap());
    let digest = |plan| run_default(plan).digest;
    assert_eq!(digest(&apart), digest(&together));
    let labels = |plan: &Plan| {
        plan.entries().iter().map(|&entry| plan.label_of(entry).to_string()).collect::<Vec<_>>()
    };
    assert_eq!(labels(&apart).len(), 4);
    assert_eq!(labels(&together), ["outages", "shut_down at 20min and 1 more"]);
    let reported = explain(&together);
    assert_contains(&reported, &["crash one of client-*; power_cut wins"]);
}

#[test]
fn removing_an_entry_removes_all_its_parts() {
    let together = loaded(TOGETHER, &[]).unwrap();
    let nothing = loaded("", &[]).unwrap();
    let reported = |plan, without: Option<_>| {
        let moments = run_plan(
            plan,
            RunOptions { without: Vec::from_iter(without), ..RunOptions::default() },
        )
        .timeline
        .notable
        .into_iter();
        moments.map(|moment| (moment.at, moment.who, moment.what)).collect::<Vec<_>>()
    };
    let [outages, steps] = together.entries()[..] else { panic!("two entries") };
    assert!(matches!(outages, EntryRef::Bundle(_)));
    let quiet = loaded(&TOGETHER[TOGETHER.find("[[step]]").unwrap()..], &[]).unwrap();
    assert_eq!(reported(&together, Some(outages)), reported(&quiet, None));
    assert_eq!(reported(&quiet, Some(quiet.entries()[0])), reported(&nothing, None));
    assert_ne!(reported(&together, Some(steps)), reported(&nothing, None));
}

#[test]
fn overrides_reach_the_entry_and_each_in_it() {
    let plan = loaded(TOGETHER, &["fault.outages.until=40min"]).unwrap();
    let until = |plan: &Plan, fault: usize| match plan.faults[fault].schedule {
        FaultSchedule::Every { until, .. } => until.to_string(),
        _ => panic!("the fault is not recurring"),
    };
    assert_eq!([until(&plan, 0), until(&plan, 1)], ["00:40:00.000", "01:30:00.000"]);
    let plan = loaded(TOGETHER, &["fault.outages.each_of.2.until=50min"]).unwrap();
    assert_eq!([until(&plan, 0), until(&plan, 1)], ["01:00:00.000", "00:50:00.000"]);
}

#[test]
fn nested_errors_are_located() {
    refused(
        "[[fault]]\n\
         each_of = [{ at = '1h', crash = 'client-1' }, { at = '3h', crash = 'client-2' }]\n",
        "03:00:00.000 is after the end of the run",
        "the run ends at 02:00:00.000",
    );
    refused(
        "[[fault]]\nat = '1h'\neach_of = [{ crash = 'client-1', background = 'x' }]\n",
        "unknown key `background`",
        "",
    );
    refused("[[fault]]\neach_of = []\n", "`each_of` must contain at least one fault", "");
    refused("[[fault]]\neach_of = [{ crash = 'client-1' }]\n", "this fault has no start time", "");
    refused(
        "[[step]]\neach_of = [{ at = '1h', boot = 'wins' }, { shut_down = 'client-1' }]\n",
        "this step has no time",
        "add `at` here, or next to `each_of` for all steps",
    );
    refused(
        "[[fault]]\nlasts = '1min'\n\
         each_of = [{ at = '1h', lasts = '2min', crash = 'client-1' }]\n",
        "`lasts` applies to none of these faults",
        "each of them overrides this key",
    );
    refused(
        "[[fault]]\ncrash = 'wins'\neach_of = [{ at = '1h', crash = 'client-1' }]\n",
        "a fault cannot have both `crash` and `each_of`",
        "move this key to a separate entry",
    );
}

#[test]
fn an_entry_with_several_parts_cannot_name_a_time() {
    let goal = |after| {
        format!(
            "{TOGETHER}[[expect]]\ngoal = 'WINS is back'\n\
             server_knows = {{ server = 'wins', name = 'client-2' }}\nafter = '{after}'\n\
             within = '10min'\n"
        )
    };
    for after in ["outages", "heal of outages"] {
        refused(
            &goal(after),
            "`outages` names several entries, each with its own time",
            "name one of the entries, or write a time",
        );
    }
    for after in ["heal", "heal of power_cut wins", "crash one of client-*"] {
        assert!(loaded(&goal(after), &[]).is_ok(), "{after}");
    }
}

#[test]
fn the_label_of_an_entry_must_be_unique() {
    let twice = TOGETHER.replace("at = \"20min\"", "label = 'outages'\nat = '20min'");
    refused(&twice, "the label `outages` is already in use", "choose another label");
}
