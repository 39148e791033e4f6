//! Tests faults and steps that wait for an event, and the faults on single messages.

use crate::lab::{ONE_SERVER, figure, holds, plan, run, running_scenarios, verdict};
use crate::reports::cluster_reports::BASE as CLUSTER;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_explore::{RunOptions, TraceLine, describe_packet};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, SMALL, load, load_file};
use winstorm_sim::net::PacketEvent;

/// A message as a trace shows it.
#[derive(Clone, PartialEq, Debug)]
struct Sent {
    at: SimTime,
    by: String,
    kind: String,
    payload: Vec<u8>,
    /// The times at which a host processed the message.
    taken: Vec<SimTime>,
}

fn traced(plan: Plan, until: Option<SimTime>) -> (RunResult, Vec<Sent>) {
    let (plan, mut all) = (std::sync::Arc::new(plan), Vec::<Sent>::new());
    let mut tracer = |line: &TraceLine<'_>| {
        let at = line.dispatched.event.time;
        for event in line.packet_events {
            match event {
                PacketEvent::Sent { by, header, payload, .. } => {
                    let (by, kind) = (
                        &plan.hosts[by.0 as usize].name,
                        describe_packet(&plan, header, payload).label,
                    );
                    all.push(Sent {
                        at,
                        by: by.clone(),
                        kind,
                        payload: payload.clone(),
                        taken: Vec::new(),
                    });
                }
                PacketEvent::Taken { message, .. } => all[*message as usize - 1].taken.push(at),
                PacketEvent::Queued { .. } | PacketEvent::Lost { .. } => {}
            }
        }
    };
    let options = RunOptions { until, tracers: vec![&mut tracer], ..RunOptions::default() };
    (winstorm_explore::run("", &plan, options).expect("the plan is valid"), all)
}

/// Runs `ONE_SERVER` with `more`, and returns the messages of `kind` that `by` sent.
fn messages(more: &str, by: &str, kind: &str) -> (RunResult, Vec<Sent>) {
    let plan =
        std::sync::Arc::into_inner(plan(&format!("{ONE_SERVER}{more}"))).expect("not shared");
    let (result, mut all) = traced(plan, None);
    all.retain(|packet| packet.by == by && packet.kind == kind);
    (result, all)
}

fn errors(more: &str) -> String {
    let text = format!("{ONE_SERVER}{more}");
    load(&winstorm::plugins(), "x.toml", &text, &[], &|_| Err(String::new()))
        .unwrap_err()
        .to_string()
}

fn start_of(result: &RunResult, fault: usize) -> SimTime {
    result.faults[fault].from
}

const ACCEPTED: &str = "registration accepted";

#[test]
fn a_fault_begins_after_the_nth_message_of_its_kind_sender_and_receiver() {
    let (_, calm) = messages("", "wins", ACCEPTED);
    let cut =
        |when: &str| messages(&format!("[[fault]]\npower_cut = 'wins'\n{when}"), "wins", ACCEPTED);
    let (result, sent) =
        cut("when = { message = { kind = 'Registration-Accepted', from = 'wins' }, nth = 3 }");
    assert_eq!(start_of(&result, 0), calm[2].at + SimDuration(1));
    assert_eq!(sent, calm[..3], "the third message is still delivered, and no other is sent");

    let (result, _) =
        cut("when = { message.kind = 'registration accepted', nth = 2, delay = '7ms' }");
    assert_eq!(start_of(&result, 0), calm[1].at + SimDuration::from_millis(7));

    let later =
        calm.iter().find(|packet| packet.at >= SimTime::ZERO + SimDuration::from_mins(30)).unwrap();
    let (result, _) = cut("at = '30min'\nwhen.message = { kind = 'registration accepted' }");
    assert_eq!(start_of(&result, 0), later.at + SimDuration(1), "counting starts at `at`");

    let first_to = |host| cut(&format!("when.message = {{ from = 'wins', to = '{host}' }}")).0;
    assert_ne!(start_of(&first_to("client"), 0), start_of(&first_to("ghost"), 0));
}

#[test]
fn steps_wait_for_conditions_and_for_the_effects_of_other_triggers() {
    let result = run(&format!(
        r#"{ONE_SERVER}
[[step]]
label = "back"
when = {{ service_runs = {{ on = "wins", service = "WINS" }}, nth = 2, delay = "10s" }}
shut_down = "ghost"
[[fault]]
when = {{ server_knows = {{ server = "wins", name = "GHOST#20" }}, delay = "5min" }}
crash = "wins"
lasts = "1min"
[[expect]]
goal = "the name is released"
server_knows = {{ server = "wins", name = "GHOST#20", state = "released" }}
after = "back"
within = "5s"
"#
    ));
    let crash = result.faults[0].from.as_secs_f64();
    assert!((390.0..395.0).contains(&crash), "ghost is up at 1:30 and registers at once: {crash}");
    let step = result
        .timeline
        .notable
        .iter()
        .find(|event| event.who == "operator")
        .expect("the step ran")
        .at
        .as_secs_f64();
    assert!(
        (100.0..101.0).contains(&(step - crash)),
        "60 s off, 30 s of boot, 10 s of delay: {step}"
    );
    assert!(holds(&result, "the name is released"), "{:?}", result.expectations);
    assert_eq!(figure(&result, "trigger.unfired"), 0.0);
}

#[test]
fn a_state_that_already_holds_fires_when_the_waiting_begins() {
    let when = "when.server_knows = { server = 'wins', name = 'GHOST#20' }";
    for (at, seconds) in [("20min", 1200), ("02:59:59", 10_799)] {
        let result = run(&format!("{ONE_SERVER}[[fault]]\nat = '{at}'\n{when}\ncrash = 'wins'"));
        assert_eq!(start_of(&result, 0).0, SimDuration::from_secs(seconds).0 + 1);
    }
}

#[test]
fn a_trigger_that_never_fires_is_reported() {
    let (_, calm) = messages("", "wins", ACCEPTED);
    let result = run(&format!(
        r#"{ONE_SERVER}
[[fault]]
label = "late"
when = {{ message = {{ kind = "{ACCEPTED}" }}, nth = 500 }}
crash = "wins"
[[step]]
when.event_logged = {{ id = 4319 }}
shut_down = "ghost"
[[expect]]
goal = "after the fault"
server_knows = {{ server = "wins", name = "GHOST#20" }}
after = "late"
within = "1min"
"#
    ));
    assert!(result.faults.is_empty());
    assert_eq!(figure(&result, "trigger.unfired"), 2.0);
    let [fault, step] = &result.warnings[..] else { panic!("{:?}", result.warnings) };
    assert!(
        fault.contains("`late` never occurred")
            && fault.contains(&format!("only {} times", calm.len())),
        "{fault}"
    );
    assert!(step.contains("the step `shut_down` never occurred"), "{step}");
    assert_eq!(verdict(&result, "after the fault"), Verdict::Inconclusive);
}

#[test]
fn a_message_fault_affects_exactly_the_selected_message() {
    // The client sends its first registrations at one instant.
    let (_, calm) = messages("", "client", "registration");
    assert_eq!(calm[0].at, calm[1].at);
    let with = |fault: &str, more: &str| {
        let keys = format!("kind = 'registration', from = 'client', nth = 2{more}");
        let (result, sent) =
            messages(&format!("[[fault]]\n{fault}{{ {keys} }}"), "client", "registration");
        assert_eq!(result.faults[0].packets.map(|packets| packets.count), Some(1), "{fault}");
        assert_eq!(sent[0].taken.len(), 1, "{fault}");
        sent
    };
    let dropped = with("drop_message = ", "");
    assert!(dropped[1].taken.is_empty() && dropped.len() == calm.len() + 1, "one retransmission");
    let delayed = with("delay_message = ", ", by = '200ms'");
    assert!(delayed[1].taken[0].since(delayed[1].at) > SimDuration::from_millis(200));
    assert_eq!(with("duplicate_message = ", "")[1].taken.len(), 2);
    let digest = |more: &str| run(&format!("{ONE_SERVER}[[fault]]\n{more}")).digest;
    let selected = "{ kind = 'registration', from = 'client', nth = 2";
    assert_ne!(
        digest(&format!("corrupt_message = {selected} }}")),
        digest(&format!("delay_message = {selected}, by = '0s' }}")),
        "the delivered bytes are part of the digest"
    );
}

#[test]
fn a_message_fault_with_a_duration_affects_every_matching_message() {
    let lost = |fault: &str| {
        let (_, sent) = messages(&format!("[[fault]]\n{fault}"), "client", "registration");
        Vec::from_iter((0..sent.len()).filter(|&index| sent[index].taken.is_empty()))
    };
    let selected = "drop_message = { kind = 'registration', from = 'client'";
    let (all, later) = (
        lost(&format!("at = '1min'\nlasts = '32s'\n{selected} }}")),
        lost(&format!("lasts = '2s'\n{selected}, nth = 2 }}")),
    );
    assert!(all.len() > 3 && all[0] == 0, "{all:?}");
    assert!(later.len() > 2 && later[0] == 1, "{later:?}");
}

#[test]
fn a_message_at_the_very_start_of_a_run_can_be_dropped() {
    let more = "host.early = { on = 'office', boot_takes = '0s', nbt.servers = ['wins'] }\n\
                [[fault]]\ndrop_message = { from = 'early', nth = 1 }";
    let (result, sent) = messages(more, "early", "registration");
    assert_eq!(
        (sent[0].at, result.faults[0].packets.map(|packets| packets.count)),
        (SimTime::ZERO, Some(1))
    );
}

#[test]
fn a_power_cut_during_a_write_loses_or_keeps_it_as_asked() {
    let survives = |writes: &str, seed| {
        let text = format!(
            r#"
title = "a checkpoint"
duration = "10min"
subnet.office = "10.1.0.0/24"
host.wins = {{ on = "office", wins.commit = "strict", disk.sync = "100ms" }}
host.client = {{ on = "office", boot = "1min", nbt.servers = ["wins"] }}
[[fault]]
at = "1min"
when = {{ disk_write = {{ kind = "WINS database", on = "wins" }}, delay = "90ms" }}
each_of = [{{ power_cut = {{ on = "wins", writes = "{writes}" }}, lasts = "30s" }}, {{ crash = "client" }}]
[[expect]]
reach = "kept"
server_knows = {{ server = "wins", name = "CLIENT#00" }}
from = "5min"
"#
        );
        holds(&crate::lab::run_seed(&text, seed), "kept")
    };
    for seed in 1..=6 {
        assert!(survives("kept", seed) && !survives("lost", seed), "seed {seed}");
    }
}

#[test]
fn a_write_to_a_shared_disk_belongs_to_the_node_that_has_mounted_it() {
    let fires = |node: &str| {
        let when = format!("when.disk_write = {{ kind = 'quorum log', on = '{node}' }}");
        run(&format!("{CLUSTER}[[fault]]\n{when}\npause = 'node-2'\nlasts = '1ms'")).faults.len()
    };
    assert_eq!([fires("node-1"), fires("node-2")], [1, 0]);
}

#[test]
fn triggers_do_not_depend_on_tracing_or_on_the_end_of_the_run() {
    let text = format!(
        "{ONE_SERVER}[[fault]]\nwhen = {{ message.kind = 'refresh', delay = '1s..9s' }}\ncrash = 'wins'\nlasts = '1min'"
    );
    assert_eq!(winstorm_explore::first_difference("", &plan(&text), None, None).unwrap(), None);
    let owned = || std::sync::Arc::into_inner(plan(&text)).unwrap();
    let (whole, all) = traced(owned(), None);
    assert_eq!(whole.digest, run(&text).digest);
    let (_, first) = traced(owned(), Some(SimTime::ZERO + SimDuration::from_hours(2)));
    assert!(whole.faults[0].from.as_secs_f64() < 7200.0 && all.starts_with(&first));
}

#[test]
fn a_run_with_triggers_passes_through_each_time_once() {
    let fault = "[[fault]]\nat = '1min'\nwhen.message = {}\nlasts = '1s'\npause = 'client-*'\n";
    let mut times = Vec::new();
    let mut progress = |at| {
        times.push(at);
        true
    };
    let options = RunOptions { progress: Some(&mut progress), ..RunOptions::default() };
    let result = crate::lab::run_plan(&plan(&format!("{BUSY}{fault}")), options);
    assert!(result.faults.len() == 1 && times.is_sorted());
}

/// Three clients that look each other up for an hour.
const BUSY: &str = r#"
title = "busy"
duration = "1h"
subnet.lan = "10.1.0.0/24"
host.wins = { on = "lan", wins = true }
host."client-{1..3}" = { on = "lan", boot = "1min", nbt.servers = ["wins"] }
workload.day.lookups = { hosts = "client-*", names = "client-*", every = "20s", from = "2min" }
"#;

#[test]
fn expectations_treat_a_triggered_fault_like_one_at_a_fixed_time() {
    let mut text = format!("{BUSY}[[fault]]\nat = '5min'\nlasts = '1min'\npause = 'client-1'\n");
    let periods =
        ["until = 'heal'", "until = 'cut'", "from = 'heal'", "from = 'cut'\nuntil = 'heal of cut'"];
    let conditions = [
        "lookup_success = { at_least = '100%', window = '7min' }",
        "lookup_success = { at_least = '1%', window = '7min' }",
        "lookup_success.at_least = '100%'",
        "lookup_time.at_most = '1s'",
        "registered.hosts = 'client-*'",
    ];
    for (number, condition) in conditions.iter().enumerate() {
        for (letter, period) in ('a'..).zip(periods) {
            text += &format!("[[expect]]\nalways = '{number}{letter}'\n{period}\n{condition}\n");
        }
    }
    text += "[[fault]]\nlabel = 'cut'\nlasts = '10min'\npower_cut = 'client-2'\n";
    let triggered = run(&format!("{text}at = '23min'\nwhen.message.kind = 'query'"));
    let at = start_of(&triggered, 1).since(SimTime::ZERO).to_exact_string();
    let fixed = run(&format!("{text}at = '{at}'"));
    assert_eq!((triggered.digest, triggered.expectations), (fixed.digest, fixed.expectations));
}

#[test]
fn an_unfinished_run_has_no_verdict_that_a_waiting_trigger_can_overturn() {
    let entries = r#"
        fault = [
            { at = "3min", lasts = "1min", pause = "wins" },
            { at = "30min", when.message = {}, lasts = "1min", pause = "wins" },
        ]
        expect = [
            { goal = "a", after = "heal", within = "4min", registered.hosts = "client-1" },
            { never = "b", from = "heal", registered.hosts = "client-1" },
            { always = "c", until = "heal", one_holder = true },
            { never = "d", until = "heal", registered.hosts = "client-1" },
        ]"#;
    let options = RunOptions { until: Some(crate::lab::time_at("20min")), ..RunOptions::default() };
    let result = crate::lab::run_plan(&plan(&format!("{BUSY}{entries}")), options);
    let verdicts = Vec::from_iter(result.expectations.iter().map(|outcome| outcome.verdict));
    assert_eq!(verdicts[..3], [Verdict::Inconclusive; 3]);
    assert_eq!(verdicts[3], Verdict::Fail, "a longer period cannot undo this");
}

#[test]
fn a_fault_on_the_first_unanswered_query_does_not_take_the_blame_for_the_failover() {
    let result = run(r#"
        title = "a failover"
        duration = "10min"
        subnet.lan = "10.1.0.0/24"
        host.wins-a = { on = "lan", wins.partners = ["wins-b"] }
        host.wins-b = { on = "lan", wins.partners = ["wins-a"] }
        host.client = { on = "lan", boot = "1min", nbt.servers = ["wins-a", "wins-b"] }
        step = [{ at = "6min", lookup = { on = "client", name = "wins-b" } }]
        fault = [
            { label = "cut", at = "5min", power_cut = "wins-a" },
            { at = "5min", duplicate_message = { kind = "query", nth = 1 } },
        ]"#);
    assert!(figure(&result, "failover.time") > 4.0);
}

#[test]
fn invalid_triggers_get_pointed_errors() {
    for (entry, message) in [
        ("when.message.kind = 'regstration'\ncrash = 'wins'", "did you mean `registration`"),
        ("when.disk_write.kind = 'log'\ncrash = 'wins'", "unknown kind of disk write `log`"),
        ("when.message.from = 'nobody'\ncrash = 'wins'", "unknown host `nobody`"),
        ("when.nth = 2\ncrash = 'wins'", "what to wait for"),
        ("when.invariants_hold = true\ncrash = 'wins'", "cannot wait for `invariants_hold`"),
        ("when.message = {}\nevery = '1min'\ncrash = 'wins'", "cannot repeat"),
        ("when.message = {}\ndrop_message.nth = 1", "both `when` and `nth`"),
        ("drop_message.kind = 'query'", "no start time"),
    ] {
        let found = errors(&format!("[[fault]]\n{entry}"));
        assert!(
            found.contains(message) && found.matches("error:").count() <= 2,
            "{entry}\n{found}"
        );
    }
    let many = "[[fault]]\ndrop_message.nth = 1\n".repeat(101);
    assert!(errors(&many).contains("more than 100 faults and steps wait"));
    assert!(errors("[[step]]\nshut_down = 'ghost'").contains("this step has no time"));
}

#[test]
#[ignore = "traces every shipped scenario"]
fn every_message_of_the_shipped_scenarios_has_a_declared_kind() {
    let plugins = winstorm::plugins();
    let mut seen = SortedSet::new();
    for path in running_scenarios() {
        let plan = load_file(&plugins, &path, &[SMALL.into()])
            .or_else(|_| load_file(&plugins, &path, &[]));
        let plan = plan.expect("a shipped scenario");
        if plan.hosts.len() <= 30 {
            let until = SimTime::ZERO + plan.duration.min(SimDuration::from_mins(40));
            seen.extend(traced(plan, Some(until)).1.into_iter().map(|packet| packet.kind));
        }
    }
    let declared = SortedSet::from_iter(
        plugins.iter().flat_map(|plugin| plugin.tracing.packets.kinds).copied(),
    );
    let undeclared = Vec::from_iter(seen.iter().filter(|kind| !declared.contains(kind.as_str())));
    assert!(undeclared.is_empty() && seen.len() > 70, "{undeclared:?} of {}", seen.len());
}
