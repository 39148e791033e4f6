//! Tests the protocol-neutral part of `why`: the built-in investigator, the search for a fix, and
//! the presentation of causes. A stub stands in for the protocols.

use crate::lab::{self, run_default, try_load};
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{expect_code, output_of};
use serde_json::Value;
use std::any::Any;
use std::sync::Arc;
use winstorm::diagnosis::{FailedLookup, Inquiry, Unreachable};
use winstorm::plugin::{Investigator, Plugin, Port};
use winstorm_explore::{Diagnosis, Investigation, RunOptions, TrialRunner, explain_impact};
use winstorm_scenario::metrics::Findings;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::{Plan, Plugins};

const SITES: &str = r#"
title = "two sites"
duration = "10min"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
link.wan.joins = ["a", "b"]
host.wins = { on = "a", wins = true, address = "10.1.0.5" }
host.pc = { on = "b", nbt = { servers = ["10.1.0.5"], node_type = "P" } }
step = [{ at = "5min", lookup = { on = "pc", name = "files" } }]
host.files = { on = "a", nbt.servers = ["10.1.0.5"] }
expect = [{ always = "found", lookup_success.at_least = "100%" }]
"#;

const SERVICE: &str = r#"
title = "a service"
duration = "10min"
subnet.a = "10.1.0.0/24"
host.app = { on = "a", service.Orders = { automatic = true } }
expect = [{ always = "runs", service_runs = { on = "app", service = "Orders" }, from = "5min" }]
"#;

/// Answers a failed lookup by asking why the client cannot reach 10.1.0.5.
fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    if let Some(&FailedLookup { client: from, started: since, .. }) = question.downcast_ref() {
        let (to, port) = ([10, 1, 0, 5].into(), Port::Udp(137));
        inquiry.ask(&Unreachable { from, to, port, since, until: inquiry.at });
    }
}

static STUB: Plugin = Plugin {
    investigator: Investigator { answer, ..Investigator::EMPTY },
    ..Plugin::named("stub")
};

/// Loads a scenario with the stub ahead of the built-in plugins.
fn plan_with_stub(text: &str, overrides: &[&str]) -> Arc<Plan> {
    let all = Vec::from_iter([&STUB].into_iter().chain(lab::plugins().iter()));
    let (plugins, no_files) = (Plugins::new(&all).unwrap(), |_: &str| Err(String::new()));
    let overrides = Vec::from_iter(overrides.iter().map(ToString::to_string));
    let plan = winstorm_scenario::load(&plugins, "case.toml", text, &overrides, &no_files);
    Arc::new(plan.unwrap_or_else(|errors| panic!("{errors}")))
}

fn findings(text: &str, overrides: &[&str]) -> Findings {
    findings_of(&plan_with_stub(text, overrides))
}

fn findings_of(plan: &Arc<Plan>) -> Findings {
    let result = run_default(plan);
    let failure = result.first_failure();
    let failure = failure.unwrap_or_else(|| panic!("{:?} does not fail", plan.source.overrides()));
    Diagnosis::new(plan, &result, failure, &TrialRunner::default()).unwrap().why().unwrap().findings
}

fn codes(findings: &Findings) -> Vec<&str> {
    findings.causes.iter().map(|cause| cause.code).collect()
}

/// Runs a command on `text` and returns its standard output.
fn output(code: i32, command: &[&str], text: &str) -> String {
    let (_folder, file) = temp_file("case.toml", text);
    expect_code(code, &[command, &[arg(&file)]].concat()).stdout
}

/// Checks cases of the form (overrides, code, words of the summary, change with which the run passes).
fn check(text: &str, cases: &[(&[&str], &str, &str, &str)]) {
    for &(overrides, code, words, change) in cases {
        let found = findings(text, overrides);
        assert_eq!(codes(&found), [code], "{overrides:?}: {found:#?}");
        assert!(found.causes[0].summary.contains(words), "{overrides:?}: {found:#?}");
        assert_eq!(found.control.join(" "), change, "{overrides:?}");
        // The other changes are to the world.
        let fix = if change.contains("automatic") { change } else { "" };
        assert_eq!(found.fix.join(" "), fix, "{overrides:?}");
    }
}

#[test]
fn a_fault_is_named_with_its_label_and_time() {
    for (fault, code, words) in [
        ("block = { to = 'wins', ports = [137] }", "network.filter", "filter on UDP port 137"),
        ("block = { to = 'pc', ports = [137] }", "network.filter", "drops the replies"),
        ("partition = ['a', 'b']", "network.partition", "from pc to wins are dropped"),
        ("partition = { from = 'a', to = 'b', one_way = true }", "network.partition", "replies"),
        ("link_down = 'wan'", "network.link-down", "have no route"),
        ("router_down = 'a-router'", "network.router-down", "have no route"),
        ("loss = { on = 'wan', odds = '100%' }", "network.loss-fault", "are lost"),
        ("delay = { on = 'wan', by = '9s' }", "network.delay-fault", "are late"),
        ("crash = 'wins'", "host.crashed", "wins crashed at 00:02"),
        ("power_cut = 'wins'", "host.power-cut", "was still not running at"),
        ("pause = 'wins'", "host.paused", "wins was paused"),
        ("reboot = 'wins', lasts = '5min'", "host.shut-down", "wins was shut down"),
    ] {
        let decoy = "{ label = 'decoy', at = '3min', block = { to = 'wins', ports = [42] } }";
        let faults = format!("fault=[{{ label = 'it', at = '2min', {fault} }}, {decoy}]");
        check(SITES, &[(&[&faults], code, words, "")]);
        let summary = &findings(SITES, &[&faults]).causes[0].summary;
        assert!(summary.contains("the fault `it`") && summary.contains("00:02"), "{summary}");
    }
}

#[test]
fn a_host_that_has_come_up_since_was_off_and_not_booting() {
    let pair = include_str!("../data/search_noise.toml");
    let late = pair.replace("host.wins-a = {", "host.wins-a = { boot = '80min',");
    let held_off =
        format!("{pair}fault = [{{ at = '0s', lasts = '80min', power_cut = 'wins-a' }}]");
    for (text, code) in [(late, "host.boots-later"), (held_off, "host.not-powered-on")] {
        let findings = findings_of(&lab::plan(&text));
        let mut found = codes(&findings);
        found.sort_unstable();
        assert_eq!(found, [code, "wins.pulls-suspended"]);
    }
}

#[test]
fn a_key_of_a_host_or_the_network_is_blamed() {
    check(
        SITES,
        &[
            (&["link.wan.loss=100%"], "network.loss", "the link wan", "link.wan.loss="),
            (&["link.wan.delay=9s"], "network.delay", "up to 9 s", "link.wan.delay="),
            (&["host.wins.boot=off"], "host.off", "wins is off", "host.wins.boot=00:00"),
            (&["host.wins.boot=8min"], "host.boots-later", "at 00:08", "host.wins.boot=00:00"),
            (&["host.wins.boot_takes=8min"], "host.booting", "8 min", "host.wins.boot_takes="),
        ],
    );
    let moved = findings(SITES, &["host.wins.address=10.1.0.6"]);
    assert_eq!(codes(&moved), ["network.no-such-host"]);
    assert_eq!(moved.fix, ["host.wins.address=\"10.1.0.5\""]);
    let apart = ["link=", "host.pc.nbt.servers=", "host.pc.nbt.node_type=B"];
    let cause = &findings(SITES, &apart).causes[0];
    assert!(cause.summary.contains("no router or link joins b and a"), "{cause:?}");
    plan_with_stub(SITES, &[&apart[..], &[&cause.candidates[0][0]]].concat());
}

#[test]
fn a_service_that_does_not_run_is_explained() {
    let set = |change: &str| format!("host.app.service.Orders.{change}");
    for (change, code, words, fix) in [
        ("automatic=false", "service.not-automatic", "never started", "automatic=true"),
        ("starts_in=1h", "service.starting", "takes 1 h", "starts_in="),
        ("start_fails=100%", "service.start-failed", "100%", "start_fails="),
        ("crashes_every=10s", "service.crashes", "every 10 s", "crashes_every="),
        ("needs=[{ key = 'Software', value = 'X' }]", "service.needs-value", "exists", "needs="),
    ] {
        check(SERVICE, &[(&[&set(change)], code, words, &set(fix))]);
    }
    let crash = "fault=[{ at = '2min', service_crash = { on = 'app', service = 'Orders' } }]";
    let step = "step=[{ label = 'night', at = '2min', shut_down = 'app' }]";
    check(SERVICE, &[(&[crash], "service.crashed", "00:02", "")]);
    check(SERVICE, &[(&[step], "host.shut-down", "by the step `night`", "")]);
}

#[test]
fn two_independent_causes_are_both_named() {
    let both = findings(SITES, &["host.wins.boot=off", "link.wan.loss=100%"]);
    assert_eq!(codes(&both), ["host.off", "network.loss"]);
    assert_eq!(both.control, ["host.wins.boot=00:00", "link.wan.loss="]);
    let filter = "fault=[{ at = '2min', block = { to = 'wins', ports = [137] } }]";
    let behind_setting = findings(SITES, &["host.wins.boot=off", filter]);
    assert_eq!(
        (codes(&behind_setting), behind_setting.fix.len()),
        (vec!["host.off", "network.filter"], 0)
    );
    let behind_fault = findings(SITES, &["link.wan.loss=100%", filter]);
    assert_eq!(codes(&behind_fault), ["network.loss"], "the filter was not needed");
}

/// Like [`findings`], with the investigators of the protocols only.
fn diagnosed(text: &str, overrides: &[&str]) -> Findings {
    findings_of(&try_load(text, overrides).unwrap_or_else(|errors| panic!("{errors}")))
}

#[test]
fn a_finding_of_a_trial_run_is_not_stated_as_a_fact() {
    let both = diagnosed(SITES, &["host.pc.nbt.node_type=B", "host.files.nbt.servers=[]"]);
    let later = &both.causes[1];
    assert!(
        later.summary.starts_with("A second run with host.pc.nbt.node_type=H reveals"),
        "{both:#?}"
    );
    assert_eq!(later.path, []);

    // Without the crash, the databases differ only much later, when `files` boots.
    let crashed = diagnosed(
        SITES,
        &[
            "duration=1h",
            "host.wins.wins={ partners = ['other'], pull_interval = '10min' }",
            "host.other={ on = 'b', wins = { partners = ['wins'], pull_interval = '10min' } }",
            "host.files.boot=45min",
            "step=",
            "fault=[{ at = '30min', crash = 'wins' }]",
            "expect=[{ always = 'agree', from = '31min', databases_agree = true }]",
        ],
    );
    assert_eq!(codes(&crashed), ["host.crashed"]);
}

#[test]
fn a_setting_is_traced_to_a_template_member_a_profile_a_registry_line_or_an_option() {
    let setting = |text: &str, overrides: &[&str]| {
        let found = diagnosed(text, overrides);
        assert_eq!(found.fix.len(), 1, "{found:#?}");
        (found.causes[0].settings[0].to_string(), found.fix[0].clone())
    };
    let member = SITES.replace("host.pc =", "host.'pc-{1..3}' =").replace("\"pc\"", "\"pc-2\"")
        + "host.pc-2.nbt.scope = 'LAB'";
    let (scope, fix) = setting(&member, &[]);
    assert_eq!(scope, "host.pc-2.nbt.scope = \"LAB\" (from case.toml:11)");
    assert!(fix.starts_with("host.pc-2.nbt.scope="), "{fix}");

    let registry = SITES.replace(
        ", node_type = \"P\" } }",
        " }, registry = '''REGEDIT4\n\n\
        [HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\NetBT\\Parameters]\n\
        \"NodeType\"=dword:00000001\n''' }",
    );
    let (node_type, _) = setting(&registry, &[]);
    assert!(node_type.ends_with("the registry value NodeType, from case.toml:10)"), "{node_type}");

    let lmhosts = "nbt = { lmhosts = ['10.1.0.5 WINS', '10.1.0.6 OTHER'], servers";
    let text = SITES.replacen("nbt = { servers", lmhosts, 1);
    let (nested, _) = setting(&text, &["host.pc.nbt.lmhosts.2='10.1.0.99 FILES #PRE'"]);
    assert!(nested.ends_with("(from the command line)"), "{nested}");

    let text = include_str!("../../../scenarios/kb/Q123771.toml");
    let (profile, fix) = setting(text, &["host.pdc-new.profile=nt35"]);
    assert!(
        profile.ends_with("of the profile nt35, which is chosen in the command line)"),
        "{profile}"
    );
    assert!(fix.starts_with("host.pdc-new.profile="), "{fix}");
}

#[test]
fn no_trial_removes_what_the_expectation_tests() {
    let text = SERVICE.replace("true }", "true, needs = [{ key = 'Software', value = 'X' }] }");
    let found = findings(&text, &[]);
    assert_eq!((codes(&found), found.fix.len()), (vec!["service.needs-value"], 0));
}

#[test]
fn a_needed_fault_is_named_although_another_expectation_relies_on_it() {
    let both = "fault.firewall.block.to=['branch-old', 'branch-new']";
    let text = output_of(0, &["why", "scenarios/kb/Q266204.toml", "--set", both]);
    assert!(text.contains("needed\n  00:01:00 to the end  firewall"), "{text}");
}

#[test]
fn a_goal_is_investigated_at_its_last_failed_lookup() {
    let found = diagnosed(
        SITES,
        &[
            "host.files.boot=3min",
            "fault=[{ at = '6min', crash = 'wins' }]",
            "step=[{ at = '2min', lookup = { on = 'pc', name = 'files' } }, \
                   { at = '7min', lookup = { on = 'pc', name = 'files' } }]",
            "expect=[{ goal = 'x', within = '9min', lookup_success.at_least = '50%' }]",
        ],
    );
    assert_eq!(found.causes[0].code, "host.crashed", "{found:#?}");
}

#[test]
fn a_metric_or_a_goal_about_lookups_leads_to_a_lookup() {
    let crash = "fault=[{ at = '2min', crash = 'wins' }]";
    for condition in [
        "always = 'x', metric = { name = 'lookup.success', at_least = '100%' }",
        "always = 'x', metric = { name = 'lookup.failed', at_most = 0 }",
        "always = 'x', metric = { name = 'lookup.time', at_most = '1s' }",
        "goal = 'x', within = '9min', hosts_resolve = { hosts = 'pc', name = 'files' }",
    ] {
        let found = findings(SITES, &[crash, &format!("expect=[{{ {condition} }}]")]);
        assert_eq!(codes(&found), ["host.crashed"], "{condition}");
    }
}

#[test]
fn a_fix_says_what_still_fails_and_breaks_nothing_else() {
    let with = |other: &str| {
        let text = SITES.replace("\"100%\" }]", &format!("\"100%\" }}, {other}]"));
        findings(&text, &["host.wins.address=10.1.0.6"])
    };
    let failing = with("{ always = 'busy', metric = { name = 'net.packets', at_least = 99999 } }");
    assert_eq!(failing.fix_effect, "this expectation passes, but `busy` still cannot be met");
    let broken = with("{ never = 'known', server_knows = { server = 'wins', name = 'pc' } }");
    assert_eq!((codes(&broken), broken.fix.len()), (vec!["network.no-such-host"], 0));
}

#[test]
fn a_setting_that_is_found_by_trial_is_a_fix_but_no_cause() {
    let found = findings(SITES, &["host.pc.on=a", "fault=[{ at = '2min', crash = 'wins' }]"]);
    assert_eq!(codes(&found), ["host.crashed"]);
    assert_eq!(found.fix, ["host.pc.nbt.node_type="]);
}

#[test]
fn a_setting_that_only_shifts_a_race_is_not_blamed() {
    let race = "expect=[{ always = 'x', metric = { name = 'net.dropped', at_most = 0 } }]";
    let blamed = (1..=8).filter_map(|seed| {
        let seed = format!("seed={seed}");
        let overrides = [race, &seed, "link.wan.loss=3%", "link.wan.jitter=1ms"];
        let fails = run_default(&plan_with_stub(SITES, &overrides)).first_failure().is_some();
        fails.then(|| findings(SITES, &overrides).fix)
    });
    let blamed = Vec::from_iter(blamed);
    assert!(!blamed.is_empty(), "no seed fails");
    assert!(blamed.concat().is_empty(), "{blamed:?}");
}

#[test]
fn why_begins_with_a_step_without_which_the_run_passes() {
    let more = [
        "step=[{ label = 'oops', at = '3min', boot = 'pc' }]",
        "host.pc.boot=off",
        "host.pc.nbt.node_type=",
        "expect=[{ never = 'late', registered.hosts = ['files', 'pc'] }]",
    ];
    let (_folder, file) = temp_file("case.toml", SITES);
    let mut command = vec!["why", arg(&file)];
    command.extend(more.iter().flat_map(|set| ["--set", set]));
    let text = output_of(0, &command);
    let needed = text.split("\n\n").nth(1).expect("a section follows the verdict");
    winstorm_test_support::assert_contains(
        needed,
        &["needed\n  00:03:00  oops: pc", "Without it, this failure does not occur."],
    );
}

#[test]
fn the_cause_comes_first_and_the_tested_fix_last() {
    let text = SERVICE.replace("automatic = true", "automatic = false");
    let fix = "--set host.app.service.Orders.automatic=true";
    let why = output(0, &["why"], &text);
    let lines = Vec::from_iter(why.lines().skip_while(|line| *line != "cause").map(str::trim));
    assert!(lines[1].starts_with("Orders ") && lines[1].contains("never started"), "{why}");
    assert!(lines[2].contains("automatic = false") && why.contains("case.toml:5"), "{why}");
    assert_eq!(lines.last(), Some(&fix));
    output(0, &[&["run"], &fix.split(' ').collect::<Vec<_>>()[..]].concat(), &text);

    let out = temp_dir();
    let summary = output(1, &["run", "--out", arg(out.path())], &text);
    let page = read_file(out.path().join("report.html"));
    for part in [lines[1], fix] {
        assert!(summary.contains(part) && page.contains(part), "{part}: {summary}");
    }
    for (code, command) in [(0, "why"), (1, "run")] {
        let json = output(code, &[command, "--format", "json"], &text);
        let json: Value = serde_json::from_str(&json).expect("JSON");
        assert_eq!(json["causes"][0]["code"], "service.not-automatic");
        assert_eq!(json["causes"][0]["settings"][0]["origin"][0]["line"], 5);
        assert_eq!(json["fix_effect"], "the run passes");
    }
}

#[test]
fn a_fix_replaces_an_earlier_option_for_the_same_key() {
    let why = output(0, &["why", "--set", "host.app.service.Orders.automatic=false"], SERVICE);
    let why = Vec::from_iter(why.split_whitespace()).join(" ");
    assert!(why.contains("in place of --set host.app.service.Orders.automatic=false"), "{why}");
}

#[test]
fn without_a_cause_why_says_so_and_what_it_ruled_out() {
    let expect = "expect=[{ reach = 'x', event_logged = { id = 4319, hosts = 'pc' } }]";
    let why = output(0, &["why", "--set", expect], SITES);
    for part in ["No mechanism found", "pc runs, but has not logged event 4319", "No setting was"] {
        assert!(why.contains(part), "{part}: {why}");
    }
}

#[test]
fn a_warning_about_the_hosts_is_part_of_the_explanation() {
    let text = SITES.replace("name = \"files\"", "name = \"FILES#1C\"");
    let json: Value =
        serde_json::from_str(&output(0, &["why", "--format", "json"], &text)).unwrap();
    let message = json["notes"][0]["message"].as_str().expect("a warning");
    let why = output(0, &["why"], &text).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(why.contains(&format!("warning {message}")), "{why}");
}

#[test]
fn the_events_omit_the_lookup_itself_and_other_clients() {
    let text = SITES.replace("\"P\"", "\"B\"").replace(
        "step = [",
        "host.other = { on = 'b', nbt.node_type = 'B' }\n\
         step = [{ at = '5min 1s', lookup = { on = 'other', name = 'files' } }, ",
    );
    let json: Value =
        serde_json::from_str(&output(0, &["why", "--format", "json"], &text)).unwrap();
    let brief = json["brief"].to_string();
    assert!(brief.contains("broadcasts a name query"), "{brief}");
    for noise in ["\"other\"", "operator", "fails to resolve"] {
        assert!(!brief.contains(noise), "{noise}: {brief}");
    }
}

#[test]
fn an_empty_value_removes_a_key() {
    assert!(try_load(SITES, &["step.1=", "expect="]).unwrap().steps.is_empty());
    assert!(try_load(SITES, &["title=\"\""]).unwrap_err().contains("`title` is empty"));
    let (_folder, file) = temp_file("case.toml", SITES);
    let error = output_of(2, &["run", arg(&file), "--set", "host.pc.boot="]);
    assert!(error.contains("cannot remove `boot`, because it does not exist"), "{error}");
}

#[test]
fn the_impact_table_states_the_cause_and_keeps_it_in_saved_results() {
    let plan = plan_with_stub(
        SITES,
        &[
            "duration=2h",
            "expect=",
            "step=[{ label = 'retire', at = '30min', shut_down = 'wins' }]",
            "workload={ day.lookups = { hosts = 'pc', names = 'files', every = '5min' } }",
            "impact={ since = '30min' }",
        ],
    );
    let mut investigation = Investigation::of_impact(&plan);
    let options = RunOptions { investigation: investigation.as_mut(), ..RunOptions::default() };
    let mut result = winstorm_explore::run("case.toml", &plan, options).unwrap();
    explain_impact(&plan, &mut result, investigation, &TrialRunner::new(1, &|| false)).unwrap();
    let json: Value = serde_json::from_str(&winstorm_report::json(&result, None)).unwrap();
    assert_eq!(json["impact"][0]["root_cause"]["code"], "host.shut-down");
    assert!(json["impact"][0]["cause"].as_str().unwrap().contains("by the step `retire`"));

    let saved = serde_json::to_string(&result.impact).unwrap();
    let unexplained = run_default(&plan).impact.unwrap();
    let shards = [unexplained, serde_json::from_str(&saved).unwrap()];
    let merged = Impact::worst_of(shards.iter()).unwrap();
    assert_eq!(merged.needs[0].cause().map(|cause| &*cause.code), Some("host.shut-down"));
}

#[test]
fn less_load_is_no_fix() {
    let workload =
        "workload.day.lookups = { hosts = 'pc', names = ['files'], every = '1min', from = '4min' }";
    let quiet = "expect=[{ always = 'quiet', metric = { name = 'net.packets', at_most = 300 } }]";
    let found = findings(
        &format!("{SITES}{workload}"),
        &[
            quiet,
            "workload.day.lookups.names=['FILES#20', 'ABSENT#20']",
            "workload.day.lookups.every=1s",
        ],
    );
    assert!(!found.fix.concat().contains("workload"), "{:?}", found.fix);
}

#[test]
#[ignore = "slow"]
fn dropped_requests_are_explained_by_the_server_that_dropped_them() {
    let set = "host.wins-new.profile=nt40-sp3";
    let why = output_of(0, &["why", "scenarios/kb/Q184693.toml", "--set", set]);
    assert!(why.contains("wins-new was overloaded") && !why.contains("wins-old was"), "{why}");
}

#[test]
#[ignore = "slow"]
fn an_overload_precedes_the_registration_that_it_prevented() {
    let set = "host.wins-new.profile=nt40-sp3";
    let goal = "[[expect]]\ngoal = 'stored'\nregistered = { hosts = 'client-new-*' }\n\
                after = '2min'\nwithin = '70s'\n";
    let (_folder, path) = temp_file("storm.toml", &(read_file("scenarios/kb/Q184693.toml") + goal));
    let why = output_of(0, &["why", arg(&path), "--set", set, "--failure", "stored"]);
    assert!(why.contains("cause\n  wins-new is overloaded"), "{why}");
}

#[test]
fn a_fix_that_leaves_the_cause_alone_is_labeled() {
    let cases = [
        ("secondary-lacks-zone", true),
        ("scope-overrides-server", false),
        ("lease-sets-b-node", true),
    ];
    for (name, is_workaround) in cases {
        let why = output_of(0, &["why", &format!("tests/suite/data/fixes/{name}.toml")]);
        assert_eq!(why.contains("workaround"), is_workaround, "{why}");
    }
}
