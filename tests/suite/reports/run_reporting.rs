//! Checks that a run reports what it knows: which host a fault hit, what operators did and with
//! what result, how many packets were dropped, and on which day.

use crate::lab::{self, plan_of, run_default, run_plan, warnings_of};
use crate::lab::{ONE_SERVER, SITES, run, run_seed};
use crate::support::files::{arg, read_file, temp_dir};
use crate::support::program::expect_code;
use crate::support::summary_of;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_scenario::metrics::{EventOrigin, RunResult};

/// Returns every output format of a result, with its name.
fn shown(result: &RunResult) -> [(&'static str, String); 4] {
    [
        ("terminal", summary_of(result, 400)),
        ("timeline", winstorm_report::timeline(result)),
        ("page", winstorm_report::page(result, None, &winstorm_report::charts(result))),
        ("JSON", winstorm_report::json(result, None)),
    ]
}

fn steps(result: &RunResult) -> Vec<&str> {
    result
        .timeline
        .notable
        .iter()
        .filter(|m| m.by == EventOrigin::Step)
        .map(|m| m.what.as_str())
        .collect()
}

#[test]
fn a_random_victim_is_named_everywhere_and_metrics_keep_their_names() {
    let text = format!(
        "{SITES}\n[[fault]]\nlabel = 'outage'\nat = '1h'\nlasts = '10min'\n\
         power_cut = 'one of client-n*'\n"
    );
    let mut hit = Vec::new();
    for seed in 1..=4 {
        let result = run_seed(&text, seed);
        let victim = result.faults[0].hit.clone();
        assert!(victim.starts_with("client-n"), "{victim}");
        for (where_, text) in shown(&result) {
            assert!(text.contains(&victim), "{victim} is not in the {where_}:\n{text}");
        }
        let charts = winstorm_report::charts(&result);
        let label = format!("outage ({victim})");
        assert!(charts.iter().any(|chart| chart.svg().contains(&label)), "a shade names the host");
        assert!(result.metrics.iter().any(|m| m.name == "fault.outage.packets_sent"));
        hit.push(victim);
    }
    hit.dedup();
    assert!(hit.len() > 1, "every seed chose the same victim: {hit:?}");
}

#[test]
fn a_fault_reports_the_packets_it_stopped_and_warns_if_there_are_none() {
    let fault = |from: &str, to: &str| {
        let cut = format!("partition = ['{from}', '{to}']");
        run(&format!("{SITES}\n[[fault]]\nlabel = 'cut'\nat = '1h'\nlasts = '30min'\n{cut}\n"))
    };
    let bites = fault("north", "south");
    let packets = bites.faults[0].packets.expect("counted");
    assert_eq!(packets.how, winstorm_scenario::metrics::PacketEffect::Dropped);
    assert!(packets.count > 30, "three clients ask for half an hour: {packets:?}");
    // The two clients exchange no packets.
    let idle = fault("client-n1", "client-s1");
    assert_eq!(idle.faults[0].packets.expect("counted").count, 0);
    for (place, text) in &shown(&idle)[..3] {
        assert!(
            ["Packets dropped: 0", " 0 packets dropped"].iter().any(|phrase| text.contains(phrase)),
            "the {place} does not report it:\n{text}"
        );
    }
    assert!(shown(&idle)[3].1.contains(r#""packets":{"how":"dropped","count":0}"#));
}

/// A scenario with three sites in a star. The clients at two branches reach the servers at the head
/// office over one link each.
const STAR: &str = include_str!("../data/run_reporting_star.toml");

/// Returns the number of packets that each fault dropped. A fault is its start minute, its duration
/// in minutes, and its definition.
fn stopped<const N: usize>(faults: [(u32, u32, &str); N]) -> [u64; N] {
    let fault = |(at, lasts, what): (u32, u32, &str)| {
        format!("[[fault]]\nat = '{at}min'\nlasts = '{lasts}min'\n{what}\n")
    };
    let result = run(&(STAR.to_string() + &faults.map(fault).concat()));
    let counted: Vec<u64> =
        result.faults.iter().map(|fault| fault.packets.expect("counted").count).collect();
    counted.try_into().expect("as many as there are faults")
}

#[test]
fn faults_that_overlap_each_say_what_they_stopped() {
    let (east, west) = ("link_down = 'to-east'", "router_down = 'gate-w'");
    let [alone_east] = stopped([(60, 60, east)]);
    let [alone_west] = stopped([(90, 60, west)]);
    assert!(alone_east > 30 && alone_west > 2 * alone_east, "{alone_east} and {alone_west}");
    assert_eq!(stopped([(60, 60, east), (90, 60, west)]), [alone_east, alone_west]);
    // A packet that two faults would drop is attributed to the first for as long as it lasts.
    let [all] = stopped([(60, 90, east)]);
    let [first, second] = stopped([(60, 60, east), (90, 60, east)]);
    assert_eq!((first, first + second), (alone_east, all));
    // If two components in series fail, drops are attributed to the one that failed first.
    let behind = "router_down = 'gate-e'";
    assert_eq!(stopped([(60, 60, east), (70, 10, behind)]), [alone_east, 0]);
}

#[test]
fn an_event_log_says_which_name_and_which_partner() {
    let logged = |result: &RunResult, who: &str, id: &str, about: &str| {
        let begin = format!("logs event {id} ");
        let mut moments = result.timeline.notable.iter().filter(|moment| moment.who == who);
        let found = moments.any(|m| m.what.starts_with(&begin) && m.what.ends_with(about));
        assert!(found, "{who} {id} {about}: {:#?}", result.timeline.notable);
    };
    // The south server does not list the north server as a partner, and rejects it.
    let partners = "wins = { partners = [\"wins-a\"], pull_interval = \"10min\" }";
    let stranger = run(&SITES.replace(partners, "wins = true"));
    logged(&stranger, "wins-b", "4126", ": wins-a");
    logged(&stranger, "wins-a", "4102", ": wins-b");
    // The terminal output omits host activity.
    for (place, text) in &shown(&stranger)[1..] {
        assert!(text.contains("): wins-b"), "the {place} does not say who is meant:\n{text}");
    }
    // Each side has a static mapping for the same name.
    let mapped = |server: &str, address: &str| {
        format!(
            "[[step]]\nat = '20min'\n[step.add_static]\non = '{server}'\nname = 'vault'\n\
             addresses = ['{address}']\n"
        )
    };
    let clash = mapped("wins-a", "10.1.0.77") + &mapped("wins-b", "10.2.0.77");
    logged(&run(&(SITES.to_string() + &clash)), "wins-a", "4155", ": VAULT<00>, wins-b");
}

#[test]
fn steps_are_reported_with_their_outcome() {
    let text = format!(
        "{ONE_SERVER}{}",
        r#"
[[step]]
at = "10min"
lookup = { on = "client", name = "ghost" }
[[step]]
at = "20min"
delete_record = { on = "wins", name = "MISSING#20" }
[[step]]
label = "the end of WINS"
at = "30min"
stop_wins = "wins"
[[step]]
at = "40min"
scavenge = { on = "wins" }
"#
    );
    let result = run(&text);
    let reported = steps(&result);
    let ends = [
        "client resolves the name to 10.1.0.12",
        "the server has no such record",
        "the end of WINS: WINS stopped on wins",
        "WINS is not running on that host",
    ];
    assert_eq!(reported.len(), ends.len(), "{reported:#?}");
    for (step, end) in reported.iter().zip(ends) {
        assert!(step.ends_with(end), "{step}");
    }
    for (place, text) in shown(&result) {
        assert!(text.contains("the end of WINS"), "the {place} has no steps:\n{text}");
    }
}

#[test]
fn a_trace_says_what_the_timeline_says_and_changes_nothing() {
    let plan = plan_of("scenarios/basics/roaming.toml", &[]);
    let mut said = Vec::new();
    let mut keep =
        |line: &TraceLine<'_>| said.extend(line.incidents.iter().map(|m| m.description.clone()));
    let options = RunOptions { tracers: vec![&mut keep], ..RunOptions::default() };
    let traced = run_plan(&plan, options);
    let plain = run_default(&plan);
    assert_eq!(traced.digest, plain.digest);
    assert_eq!(traced.timeline.notable, plain.timeline.notable);
    assert!(!steps(&plain).is_empty());
    for moment in &plain.timeline.notable {
        let there = said.iter().any(|what| moment.what.starts_with(what.as_str()));
        assert!(there, "`{}` is not in the trace", moment.what);
    }
}

#[test]
fn a_queue_that_has_drained_is_drawn_as_empty_and_as_a_probe_sees_it() {
    let result = run(r#"
title = "thirty hosts at once, then silence"
duration = "1h"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", wins = true, cpu = { registration = "200ms" } }
[host."client-{1..30}"]
on = "office"
boot = "1min..1min 3s"
nbt = { servers = ["wins"] }
[[probe]]
name = "waiting"
every = "1min"
queue = "wins"
"#);
    let line = |chart: &str| {
        let found = result.charts.series.iter().find(|s| s.chart == chart);
        found.unwrap_or_else(|| panic!("no chart {chart}")).points.clone()
    };
    let (queue, probe) = (line("queue"), line("probe-waiting"));
    assert!(queue.iter().any(|p| p.1 > 5.0), "{queue:?}");
    assert_eq!(queue.last().map(|p| p.1), Some(0.0), "{queue:?}");
    for (at, waiting) in probe {
        let held = queue.iter().rfind(|p| p.0 <= at).map_or(0.0, |p| p.1);
        assert!((held - waiting).abs() <= 10.0 * f64::from(u8::from(waiting > 0.0)), "at {at} s");
    }
}

/// Returns the time stamps of a capture's packets in nanoseconds since 1970, parsed without a
/// library.
fn stamps(capture: &[u8]) -> Vec<u64> {
    let word = |at: usize| u32::from_le_bytes(capture[at..at + 4].try_into().expect("four bytes"));
    let (mut at, mut all) = (0, Vec::new());
    while at < capture.len() {
        if word(at) == 6 {
            all.push(u64::from(word(at + 12)) << 32 | u64::from(word(at + 16)));
        }
        at += word(at + 4) as usize;
    }
    all
}

#[test]
fn the_epoch_moves_captures_and_timeline_together() {
    let folder = temp_dir();
    let first = |epoch: &[&str]| {
        let out = folder.path().join(format!("out{}", epoch.len()));
        let run = ["run", "scenarios/basics/two-hosts.toml", "--pcap", "--out", arg(&out)];
        expect_code(0, &[&run, epoch].concat());
        let capture = std::fs::read(out.join("packets.pcapng")).expect("a capture");
        let timeline = read_file(out.join("timeline.txt"));
        (stamps(&capture)[0] / 1_000_000_000 / 86_400, timeline)
    };
    let (usual, _) = first(&[]);
    assert_eq!(usual, 888_796_800 / 86_400, "2 March 1998");
    let (moved, _) = first(&["--set", "epoch=1999-12-31"]);
    assert_eq!(moved, 946_598_400 / 86_400);
    let text = format!(
        "epoch = '1999-12-31'\n{ONE_SERVER}\n[[step]]\nat = '1h'\n\
         scavenge = {{ on = 'wins' }}\n"
    );
    assert!(winstorm_report::timeline(&run(&text)).starts_with("Friday, 1999-12-31\n"));
}

#[test]
fn databases_that_do_not_agree_name_the_record_that_differs() {
    let text = format!(
        "{SITES}{}",
        r#"
[[fault]]
label = "cut"
at = "1s"
partition = ["north", "south"]
[[expect]]
goal = "the databases agree"
within = "1h"
stays = "1h"
databases_agree = ["wins-a", "wins-b"]
"#
    );
    let result = run(&text);
    let detail = &result.expectations[0].detail;
    insta::assert_snapshot!(
        detail,
        @"not reached by the deadline (01:00:00) or afterward; at the end of the run, the servers disagree on CLIENT-N1<00>: wins-a has 10.1.0.11 (active, version 7, owner wins-a), wins-b has no such record"
    );
}

#[test]
fn settings_documented_as_harmful_cause_warnings() {
    let notes = |text: &str| -> Vec<String> {
        lab::plan(text).notes.iter().map(|note| note.rendered.clone()).collect()
    };
    let controllers = |count: u32| {
        notes(&format!(
            r#"
title = "many controllers"
duration = "1h"
subnet.office = "10.1.0.0/24"
domain.corp = "CORP"
host.wins = {{ on = "office", wins = true }}
host."dc-{{1..{count}}}" = {{ on = "office", nbt = {{ servers = ["wins"], domain = "corp", role = "bdc" }} }}
"#
        ))
    };
    assert!(controllers(25).is_empty(), "{:#?}", controllers(25));
    let reported = controllers(26);
    assert_eq!(reported.len(), 1, "{reported:#?}");
    assert!(
        reported[0].contains("CORP has 26 controllers") && reported[0].contains("Q140064"),
        "{reported:?}"
    );
    let servers = |a: &str, b: &str| {
        notes(&format!(
            r#"
title = "two servers"
duration = "1h"
subnet.office = "10.1.0.0/24"
host.a = {{ on = "office", wins = {{ {a} }} }}
host.b = {{ on = "office", wins = {{ {b} }} }}
host.client = {{ on = "office", nbt = {{ servers = ["a"] }} }}
"#
        ))
        .concat()
    };
    let both = "pull_interval = '30min'";
    let right = [format!("partners = ['b'], {both}"), format!("partners = ['a'], {both}")];
    assert_eq!(servers(&right[0], &right[1]), "");
    let one_way = servers("pull_from = ['b'], pull_interval = '30min'", "");
    insta::assert_snapshot!(one_way, @r#"
    warning: a pulls from b, which does not list it as a partner
     --> laboratory:5:6
      |
    5 | host.a = { on = "office", wins = { pull_from = ['b'], pull_interval = '30min' } }
      |      ^ the pulls will be refused; configure the partnership on both servers
      |
      = note: see Q137849
    "#);
    let mapping = "statics = [{ name = 'CLIENT', addresses = ['10.1.0.99'] }]";
    let mapped = servers(mapping, "");
    insta::assert_snapshot!(mapped, @r#"
    warning: CLIENT has a static mapping on a, but also registers itself
     --> laboratory:5:6
      |
    5 | host.a = { on = "office", wins = { statics = [{ name = 'CLIENT', addresses = ['10.1.0.99'] }] } }
      |      ^ its registration will be rejected if its address changes; delete the mapping
      |
      = note: see Q217199
    "#);
}

#[test]
fn ineffective_steps_and_faults_are_reported() {
    let reported = |more: &str| -> String {
        let base = r#"
title = "idle hands"
duration = "1h"
subnet.office = "10.1.0.0/24"
subnet.lab = "10.2.0.0/24"
link.cable = { joins = ["office", "lab"] }
host.wins = { on = "office", wins = true }
host.client = { on = "office", nbt = { servers = ["wins"] } }
"#;
        warnings_of(&(base.to_string() + more))
    };
    let step = |what: &str| reported(&format!("[[step]]\nat = '5min'\n{what}\n"));
    let fault = |what: &str| reported(&format!("[[fault]]\nat = '5min'\nlasts = '1min'\n{what}\n"));
    let release = step("release = { on = 'client', name = 'SERVICE' }");
    insta::assert_snapshot!(release, @r"
    warning: this step has no effect: `client` never owns SERVICE<20>
     --> laboratory:9:1
      |
    9 | [[step]]
      | ^^^^^^^^ add a step that registers the name on that host, or release a different name
    ");
    assert_eq!(step("release = { on = 'client', name = 'CLIENT' }"), "");
    let slow = fault("slow_disk = { on = 'client', factor = 10 }");
    insta::assert_snapshot!(slow, @r"
    warning: this fault has no effect because these hosts never write to a disk
     --> laboratory:9:1
      |
    9 | [[fault]]
      | ^^^^^^^^^ choose a server, or a host with a `registry` or a `service`
    ");
    let cut = fault("link_down = 'cable'");
    insta::assert_snapshot!(cut, @r"
    warning: this fault has no effect: one side of the link has no hosts
     --> laboratory:9:1
      |
    9 | [[fault]]
      | ^^^^^^^^^ no packets cross this link
    ");
}
