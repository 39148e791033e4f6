//! Tests `why`, `diff` and `when` on deliberately constructed failures with known causes.

use crate::lab::{self, run_plan, stop_at};
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{expect_code, output_of};
use serde_json::Value;
use winstorm_base::{Fork, SimDuration, SimTime};
use winstorm_explore::{RunOptions, TraceLine};

/// A scenario with a client that depends on its only server, and a printer that nothing depends on.
const OFFICE: &str = r#"
title = "office"
duration = "20min"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", wins = true }
host.files = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
host.printer = { on = "office", boot = "1min", nbt = { servers = ["wins"] } }
host.client = { on = "office", boot = "1min", nbt = { servers = ["wins"], node_type = "P" } }
step = [{ at = "12min", lookup = { on = "client", name = "files" } }]
"#;
const FINDS: &str =
    r#"expect = [{ always = "the client finds files", lookup_success = { at_least = "100%" } }]"#;
const OUTAGE: &str = r#"fault = [
    { at = "10min", lasts = "5min", power_cut = "wins" },
    { at = "11min", lasts = "5min", power_cut = "printer" },
]"#;
const RANDOM_OUTAGE: &str =
    r#"fault = [{ at = "7min", lasts = "8min", power_cut = "one of *in*" }]"#;

/// Runs a command on the office scenario with the lines in `more` appended, and returns all its
/// output.
fn ask(code: i32, command: &[&str], more: &[&str]) -> String {
    let (_folder, file) = temp_file("office.toml", &(OFFICE.to_string() + &more.join("\n")));
    output_of(code, &[command, &[arg(&file)]].concat())
}

fn json(command: &[&str], more: &[&str]) -> Value {
    let output = ask(0, &[command, &["--format", "json"]].concat(), more);
    serde_json::from_str(output.lines().next().expect("a line")).expect("JSON")
}

fn lines(reasons: &Value) -> String {
    let line = |reason: &Value| format!("{} {}\n", reason["who"], reason["says"]).replace('"', "");
    reasons.as_array().expect("a list").iter().map(line).collect()
}

#[track_caller]
fn assert_contains_all(text: &str, parts: &[&str]) {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    parts.iter().for_each(|part| assert!(text.contains(part), "no `{part}` in: {text}"));
}

/// Returns the first seed with which the scenario `text` fails.
fn failing_seed(text: &str) -> String {
    let fails = |&seed: &u64| lab::run_seed(text, seed).first_failure().is_some();
    (1..).find(fails).expect("a seed").to_string()
}

/// Returns the names of the faults that the answer `why` charges.
fn needed(why: &serde_json::Value) -> Vec<&str> {
    let sets = why["failed_incident"]["blame"]["needed"].as_array().expect("the blame is known");
    let names = sets.iter().flat_map(|set| set["without"].as_array().expect("a list"));
    names.map(|name| name.as_str().expect("a name")).collect()
}

#[test]
fn three_lines_name_the_deadline_and_the_lost_message_of_the_fault_that_was_needed() {
    let why = json(&["why"], &[OUTAGE, FINDS]);
    let brief = lines(&why["brief"]);
    assert_eq!(brief.lines().count(), 3, "{brief}");
    assert_contains_all(
        &brief,
        &["client fails to resolve FILES<20>", "the wait times out", "which is dropped"],
    );
    assert_eq!(needed(&why), ["power_cut wins"]);
    assert!(!brief.contains("printer"), "the later fault is not to blame: {brief}");
    let full = lines(&json(&["why", "--verbose"], &[OUTAGE, FINDS])["chain"]);
    assert_contains_all(&full, &["printer", "wins registers FILES<20>"]);
    assert_contains_all(
        &ask(1, &["run"], &[OUTAGE, FINDS]),
        &["the fault `power_cut wins`", "winstorm why"],
    );
}

#[test]
fn a_late_message_is_shown_with_its_delay() {
    let pause = r#"fault = [{ at = "11min 59s", lasts = "1800ms", pause = "wins" }]"#;
    let quick = r#"expect = [{ always = "it is quick", metric = { name = "lookup.time", at_most = "500ms" } }]"#;
    let why = json(&["why"], &[pause, quick]);
    assert_contains_all(&lines(&why["brief"]), &["a name query for FILES<20>, which waits 813"]);
    assert_eq!(needed(&why), ["pause wins"]);
    assert_eq!(
        why["time_ns"].as_u64().map(|ns| ns / 1_000_000_000),
        Some(720),
        "when the metric exceeded its limit"
    );
}

#[test]
fn the_verb_of_a_fault_agrees_with_the_number_of_hosts() {
    for (fault, expected) in [
        ("power_cut = ['wins', 'printer']", "wins, printer lose power"),
        ("power_cut = 'one of wins'", "one of wins loses power"),
        ("pause = ['wins', 'printer']", "wins, printer are paused"),
        ("partition = [['wins', 'files'], 'client']", "wins, files are cut off from client"),
    ] {
        let fault = format!("fault = [{{ at = '10min', lasts = '5min', {fault} }}]");
        assert_contains_all(&ask(0, &["check", "--expand"], &[&fault]), &[expected]);
    }
}

#[test]
fn a_goal_is_not_repeated_among_the_events() {
    let goal = r#"expect = [{ goal = "known", server_knows = { server = "wins", name = "printer" }, within = "5min" }]"#;
    let apart = r#"fault = [{ at = "10s", lasts = "9min", partition = ["wins", "printer"] }]"#;
    let why = json(&["why"], &[apart, goal]);
    let brief = lines(&why["brief"]);
    assert!(!brief.contains("requires that"), "{brief}");
    assert_eq!(needed(&why), ["partition wins printer"]);
}

#[test]
fn the_nearest_run_lacks_the_one_fault_that_matters() {
    let diff = json(&["why", "--diff"], &[OUTAGE, FINDS]);
    assert_eq!(diff["other"]["without"]["hit"], "wins");
    let rows = diff["rows"].as_array().expect("rows");
    assert_eq!(rows[0][0], rows[0][1], "the last moment that they share");
    let only = |side: usize| {
        let alone = rows.iter().filter(|row| row[1 - side].is_null());
        lines(&alone.map(|row| row[side].clone()).collect())
    };
    assert!(only(0).starts_with("fault wins loses power"), "{}", only(0));
    assert_contains_all(&only(0), &["client fails to resolve"]);
    assert_contains_all(&only(1), &["client resolves FILES<20>"]);
    assert_contains_all(
        &ask(0, &["why", "--diff"], &[OUTAGE, FINDS]),
        &["PASS the same seed without this fault", " < ", " > "],
    );
}

#[test]
fn without_a_fault_or_a_fix_the_nearest_run_is_another_seed() {
    // Some seeds look up a name that no host owns. No setting can make that lookup succeed.
    let typo =
        r#"workload.typo.lookups = { hosts = "client", names = ["FILE#20"], every = "20min" }"#;
    let text = [OFFICE, typo, FINDS].join("\n");

    let diff = json(&["why", "--diff", "--seed", &failing_seed(&text)], &[typo, FINDS]);
    let other = diff["other"]["seed"].as_u64().expect("a seed");
    assert!(
        lab::run_seed(&text, other).first_failure().is_none() && diff["rows"][1].is_array(),
        "{diff}"
    );
}

#[test]
fn why_does_not_repeat_a_verdict_that_covers_the_whole_run() {
    let (file, limit) =
        ("scenarios/cluster/crash-loses-last-change.toml", "expect.2.lost_changes.at_most=0");
    let delay = "cluster.mars.checkpoint_save_delay=500ms";
    let text = output_of(0, &["why", file, "--set", limit, "--set", delay]);
    assert_eq!(text.matches("1 change lost").count(), 1, "{text}");
}

#[test]
fn the_failure_rate_jumps_when_the_target_of_the_fault_is_drawn() {
    let out = temp_dir();
    let seed = failing_seed(&[OFFICE, RANDOM_OUTAGE, FINDS].join("\n"));
    let command = ["why", "--onset", "--seed", &seed, "--moments", "4", "--out", arg(out.path())];
    let curve = json(&command, &[RANDOM_OUTAGE, FINDS]);
    let [from, until] =
        [0, 1].map(|end| curve["born_ns"][end].as_u64().expect("a time") / 1_000_000);
    assert!(from < 420_000 && 420_000 <= until && until - from < 1_000, "{curve}");
    assert!(
        (7..=23).contains(&curve["points"][0]["failed"].as_u64().expect("a count")),
        "the fault hits one of two hosts: {curve}"
    );
    assert_eq!(curve["certain_from_ns"], curve["born_ns"][1]);
    assert!(out.path().join("charts/when.svg").is_file());
}

#[test]
fn onset_says_that_it_ended_runs_early_and_has_the_same_answer_without() {
    let seed = failing_seed(&[OFFICE, RANDOM_OUTAGE, FINDS].join("\n"));
    let quick =
        ["why", "--onset", "--seed", &seed, "--moments=3", "--tries=6", "--set=duration=1h"];
    let more = [RANDOM_OUTAGE, FINDS];
    assert!(ask(0, &quick, &more).contains("--run-to-end"));
    let complete = json(&[&quick[..], &["--run-to-end", "--jobs=1"]].concat(), &more);
    assert_eq!(complete["ended_early"], 0);
    assert_eq!(json(&quick, &more)["points"], complete["points"]);
}

#[test]
fn onset_ends_no_run_early_if_the_failure_needs_no_fault() {
    let text = OFFICE.replace("wins = true", "wins = true, boot = '0s..14min'") + FINDS;
    let command = [
        "why",
        "--onset",
        "--seed",
        &failing_seed(&text),
        "--moments=2",
        "--tries=20",
        "--set=duration=4h",
        "--set=host.wins.boot=0s..14min",
    ];
    let curve = json(&command, &[FINDS]);
    assert!(curve["points"][0]["failed"] != 20 && curve["ended_early"] == 0, "{curve}");
}

#[test]
fn the_options_of_one_question_are_refused_with_another() {
    for options in
        [["--diff", "--run-to-end"], ["--onset", "--with=2"], ["--metric=lookup.time", "--tries=3"]]
    {
        ask(2, &[&["why"], &options[..]].concat(), &[OUTAGE, FINDS]);
    }
}

#[test]
fn an_expectation_that_needs_the_fault_does_not_disqualify_the_run_without_it() {
    for needs_fault in [
        "{ reach = 'slow', lookup_time.at_least = '1s' }",
        "{ always = 'slow', metric = { name = 'lookup.failed', at_least = 1 } }",
        "{ never = 'slow', from = '10min', lookup_time.at_most = '1s' }",
        // The run without the lookup passes, but only hides the failure.
        "{ never = 'up', from = '11min', until = '14min', registered.hosts = 'client' }",
    ] {
        let expects = FINDS.replace("}]", &format!("}}, {needs_fault}]"));
        let early = "workload.w.lookups = { hosts = 'client', names = 'printer', every = '1min', \
                     from = '3min', until = '9min' }";
        let other = &json(&["why", "--diff"], &[OUTAGE, &expects, early])["other"];
        assert_eq!(
            other["without"],
            json(&["why", "--diff"], &[OUTAGE, FINDS])["other"]["without"]
        );
        assert_eq!(other["unmet"].as_array().map(Vec::len), Some(1), "{other}");
    }
}

#[test]
fn a_failure_that_each_occurrence_causes_is_compared_with_the_run_without_faults() {
    let repeated = "fault = [{ at = '5min', every = '6min', lasts = '1min', power_cut = 'wins' }]";
    let keeps_names = "expect = [{ always = 'names', from = '3min', registered.hosts = 'files' }]";
    assert_eq!(json(&["why", "--diff"], &[repeated, keeps_names])["other"]["without_faults"], true);
}

#[test]
fn a_fork_keeps_the_past_and_draws_the_future_anew() {
    let fault =
        "[[fault]]\nevery = \"1min..9min\"\nlasts = \"1min..9min\"\nreboot = \"one of client-*\"";
    let plan = lab::plan(&format!("{}{fault}", lab::SITES));
    let at = SimTime::ZERO + SimDuration::from_mins(20);
    let history = |fork| {
        let mut reported = Vec::new();
        let mut keep = |line: &TraceLine<'_>| reported.extend(line.incidents.iter().cloned());
        let options = RunOptions { fork, tracers: vec![&mut keep], ..stop_at(SimTime(2 * at.0)) };
        run_plan(&plan, options);
        reported.into_iter().partition::<Vec<_>, _>(|incident| incident.at <= at)
    };
    let [plain, one, other, again] =
        [Fork::default(), Fork::new(at, 0), Fork::new(at, 1), Fork::default()].map(history);
    assert!(plain.0 == one.0 && plain.0 == other.0 && plain == again);
    assert!(plain.1 != one.1 && one.1 != other.1);
}

#[test]
fn a_passing_seed_and_a_scenario_that_always_fails_are_reported() {
    for command in [&["why"][..], &["why", "--diff"], &["why", "--onset"]] {
        assert_contains_all(
            &ask(1, command, &[FINDS]),
            &["seed 1 does not fail", "--until-failure"],
        );
    }
    let never = [
        OUTAGE,
        r#"expect = [{ always = "quiet", metric = { name = "net.packets", at_least = 9999 } }]"#,
    ];
    assert_contains_all(&ask(0, &["why"], &never), &["also fails without the faults"]);
    assert_contains_all(
        &ask(1, &["why", "--diff"], &never),
        &["found no passing run", "100 other seeds"],
    );
    assert_contains_all(
        &ask(1, &["why", "--onset", "--tries", "3"], &never),
        &["inevitable from the start"],
    );
    assert_contains_all(
        &ask(2, &["why", "--failure", "loud"], &never),
        &["the failures are `quiet`"],
    );
    assert_contains_all(
        &ask(2, &["why", "--diff", "--with", "1"], &never),
        &["the seed of the failing run"],
    );
}

#[test]
fn show_prints_the_state_at_the_given_time() {
    let at = |time| json(&["show", "--at", time], &[OUTAGE]);
    let (before, during, after) = (at("00:09"), at("00:10:30"), at("00:15"));
    assert_contains_all(&before["tables"]["WINS records"].to_string(), &["FILES<20>", "active"]);
    assert_contains_all(
        &before["tables"]["names owned"].to_string(),
        &["CLIENT<00>", "registered with wins"],
    );
    assert_eq!(before["tables"]["queues"][0]["changes"], "0");
    assert!(
        during["tables"]["WINS records"].is_null()
            && during["tables"]["hosts"][0]["state"] == "off"
    );
    let faults = [before, during, after].map(|state| state["faults"].to_string());
    assert_eq!(faults, ["[]", r#"["power_cut wins"]"#, r#"["power_cut printer"]"#]);
    assert!(!ask(0, &["show", "--host", "client"], &[]).contains("printer"));
    assert_contains_all(&ask(2, &["show", "--host", "clent"], &[]), &["did you mean `client`"]);
    assert_contains_all(&ask(2, &["show", "--at", "09:05"], &[]), &["the run ends after 20 min"]);
    for (scenario, parts) in [
        ("cluster/crash-loses-last-change", &["cluster groups", "count online", "Count = "]),
        ("dhcp/server-dies", &["leases granted", "leases held", "renews"]),
        ("browser/master-dies", &["master browser", "browse lists", "announcement"]),
    ] {
        let file = format!("scenarios/{scenario}.toml");
        assert_contains_all(&expect_code(0, &["show", &file, "--at", "9min"]).stdout, parts);
    }
}

#[test]
fn a_fault_that_another_hides_shares_the_blame_and_lookup_steps_get_none() {
    let twice = OUTAGE.replace("power_cut = \"printer\"", "crash = \"wins\"");
    let why = json(&["why", "--verbose"], &[&twice, FINDS]);
    assert_eq!(needed(&why), ["power_cut wins", "crash wins"]);
    assert_eq!(why["needed_steps"].to_string(), "[]");
    assert_contains_all(&lines(&why["chain"]), &["already off"]);
}

#[test]
fn the_next_command_is_about_the_same_failure() {
    let early = r#"[{ goal = "early", server_knows = { server = "wins", name = "client" }, within = "9s" }, {"#;
    let both = FINDS.replace("[{", early);
    assert_contains_all(
        &ask(0, &["why", "--failure", "finds"], &[OUTAGE, &both]),
        &["--seed 1 --failure='the client finds files'"],
    );
    assert!(!ask(0, &["why"], &[OUTAGE, &both]).contains("--failure="));
}

#[test]
fn a_network_fault_is_reported_with_the_message_that_it_stopped() {
    let pull = r#"
host.hub = { on = "office", wins = { partners = ["spoke"], pull_interval = "10min" } }
host.spoke = { on = "office", boot = "00:00", wins = { partners = ["hub"], pull_interval = "10min" } }
host.new = { on = "office", boot = "3min", nbt.servers = ["hub"] }
host.user = { on = "office", nbt = { servers = ["spoke"], node_type = "P" } }
workload.day.lookups = { hosts = "user", names = "new", every = "20s", from = "15min" }
fault = [{ at = "9min", lasts = "4min", partition = ["hub", "spoke"] }]
expect = [{ goal = "known", server_knows = { server = "spoke", name = "new" }, within = "18min" }]"#;
    assert_contains_all(
        &json(&["why"], &[pull])["causes"][0]["summary"].to_string(),
        &["Packets from spoke to hub are dropped", "The pull by spoke from hub failed"],
    );
}

#[test]
fn a_slow_failover_is_explained_by_the_survivors_actions_and_its_page_shows_the_outage() {
    let cluster = r#"
host."node-{1..2}" = { on = "office", profile = "w2k", service.Orders.starts_in = "1s" }
fault = [{ at = "9min", power_cut = "owner of sales" }]
expect = [{ goal = "back", group_online = "sales", after = "9min 1s", within = "14s" }]
[cluster.shop]
nodes = ["node-1", "node-2"]
networks.office = "all"
quorum = "quorum"
address = "10.1.0.40"
disk.quorum.letter = "Q"
group.sales.resource.orders = { type = "generic-service", service = "Orders" }"#;
    let why = json(&["why"], &[cluster]);
    assert_contains_all(
        &lines(&why["chain"]),
        &["the heartbeat timeout has expired", "clears the disk reservations"],
    );
    let out = temp_dir();
    ask(1, &["run", "--out", arg(out.path())], &[cluster]);
    let page = read_file(out.path().join("report.html"));
    assert!(page.contains("Group &quot;sales&quot; unavailable: "));
}

#[test]
fn the_harm_of_an_article_is_named() {
    for (article, expected) in winstorm_test_size::sample([
        ("Q139985", "to 10.1.0.11, 10.3.0.10 in"),
        ("Q140978", "middle-new changes STOCK<1C>"),
        ("Q224999", "The cluster service on new-2 halted"),
        ("Q257905", "the quorum log of new is deleted"),
    ]) {
        let file = format!("scenarios/kb/{article}.toml");
        let text: toml::Table = read_file(&file).parse().expect("TOML");
        let harm = text["kb"]["harm"]
            .as_array()
            .expect("a list")
            .iter()
            .filter_map(|setting| setting.as_str());
        let command = ["why", &file].into_iter().chain(harm.flat_map(|set| ["--set", set]));
        let output = expect_code(0, &Vec::from_iter(command)).stdout;
        assert_contains_all(output.split("causal chain").next().expect("three lines"), &[expected]);
    }
}

#[test]
fn why_explains_a_swarm_run_in_which_the_budget_withheld_a_fault() {
    let swarm = "scenarios/swarms/names.toml";
    expect_code(0, &["why", swarm, "--seed", "3", "--metric", "failover.time"]);
}
