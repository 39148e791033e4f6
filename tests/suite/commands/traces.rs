//! Checks that the output of `--trace` conforms to `docs/reference/trace.md` and to Perfetto's rules, and
//! that the page shows what actually happened.

use crate::lab::{self, plan_of, run_plan, stop_at};
use crate::support::files::{read_file, temp_dir};
use crate::support::program::expect_code;
use serde_json::Value;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_explore::{ExcerptRecorder, Investigation, RunOptions, TraceLine, describe_packet};
use winstorm_scenario::Plan;
use winstorm_sim::net::PacketEvent;

const OUTAGE: &str = "[[fault]]\nat = \"15min\"\nlasts = \"3min\"\npower_cut = \"wins-a\"\n";

fn shipped(name: &str) -> Arc<Plan> {
    plan_of(format!("scenarios/{name}.toml"), &[])
}

fn minutes(n: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_mins(n)
}

#[test]
fn both_traces_conform_to_their_formats() {
    let folder = temp_dir();
    let [file, out] =
        ["sites.toml", "out"].map(|name| folder.path().join(name).display().to_string());
    std::fs::write(&file, lab::SITES.to_string() + OUTAGE).expect("written");
    expect_code(0, &["run", &file, "--until", "25min", "--trace", "--out", &out]);
    let read = |name| read_file(format!("{out}/{name}"));
    let events: Vec<Value> = read("events.jsonl")
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    let all =
        |key: &'static str| events.iter().flat_map(move |event| event[key].as_array()).flatten();
    documented(&events);
    let sent: SortedSet<_> = all("sends").map(|event| event["message"].as_u64()).collect();
    assert!(
        all("takes").chain(all("loses")).all(|event| sent.contains(&event["message"].as_u64()))
    );
    assert!(
        all("sends")
            .any(|event| event["says"] == "a positive response (FILES<20> is at 10.1.0.50)")
    );
    assert!(
        all("incidents").any(|event| event["by"] == "wins-a" && event["says"] == "loses power")
    );
    let transactions: SortedSet<_> =
        all("sends").filter_map(|event| event["transaction"].as_str()).collect();
    let trace: Value = serde_json::from_str(&read("trace.perfetto.json")).expect("JSON");
    fit_for_perfetto(
        trace["traceEvents"].as_array().expect("events"),
        all("takes").count(),
        transactions.len(),
    );
}

/// Asserts that the events have exactly the keys listed in the documentation.
fn documented(events: &[Value]) {
    let mut keys = SortedSet::new();
    for (key, value) in events.iter().flat_map(|event| event.as_object().expect("an object")) {
        let inner = value.as_array().into_iter().flatten().filter_map(Value::as_object).flatten();
        keys.extend(inner.map(|(inner, _)| format!("{key}[].{inner}")).chain([key.clone()]));
    }
    let docs = read_file("docs/reference/trace.md");
    let cells = docs.lines().filter_map(|line| line.strip_prefix("| ")?.split(" |").next());
    assert_eq!(
        keys,
        cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(String::from).collect()
    );
}

fn fit_for_perfetto(events: &[Value], taken: usize, transactions: usize) {
    let of = |phase: &'static str| events.iter().filter(move |event| event["ph"] == phase);
    let ns = |micros: &Value| (micros.as_f64().expect("a time") * 1000.0).round() as u64;
    let track = |event: &Value| ["pid", "tid"].map(|key| event[key].as_u64().expect(key));
    let mut tracks: SortedMap<_, SortedMap<u64, u64>> = SortedMap::new();
    for slice in of("X") {
        let slices = tracks.entry(track(slice)).or_default();
        assert!(slices.insert(ns(&slice["ts"]), ns(&slice["dur"])).is_none());
    }
    for slices in tracks.values() {
        let mut pairs = slices.iter().zip(slices.keys().skip(1));
        assert!(pairs.all(|((at, length), next)| at + length <= *next), "overlap");
    }
    let names: SortedMap<_, _> = of("M")
        .filter(|event| event["name"] == "thread_name")
        .map(|event| (track(event), &event["args"]["name"]))
        .collect();
    assert!(tracks.keys().eq(names.keys()), "every track has a name");
    for host in lab::plan(lab::SITES).hosts.iter() {
        assert!(names.values().any(|name| **name == host.name));
    }
    let alone =
        of("X").filter(|slice| slice["cat"] == "transaction" && tracks[&track(slice)].len() == 1);
    assert!(alone.count() >= transactions && transactions > 50);
    let fault = of("X").find(|slice| slice["cat"] == "fault").expect("the outage");
    assert_eq!(
        [ns(&fault["ts"]), ns(&fault["dur"])],
        [minutes(15).0, minutes(3).0],
        "from the start of the run"
    );
    assert_eq!(
        (
            of("s").map(|event| event["id"].as_u64()).collect::<SortedSet<_>>().len(),
            of("f").count()
        ),
        (taken, taken)
    );
    for (start, finish) in of("s").zip(of("f")) {
        assert!(start["id"] == finish["id"] && ns(&start["ts"]) < ns(&finish["ts"]));
        assert!(
            [start, finish].iter().all(|end| tracks[&track(end)].contains_key(&ns(&end["ts"]))),
            "no slice"
        );
    }
}

#[test]
fn packets_of_every_protocol_are_described_and_tracing_changes_nothing() {
    let mut labels = SortedSet::new();
    for name in [
        "cluster/crash-loses-last-change",
        "dhcp/server-dies",
        "browser/three-subnets",
        "datagrams/normal-group",
        "wins/partition-heal",
    ] {
        let (plan, until) = (shipped(name), Some(minutes(35)));
        let mut keep = |line: &TraceLine<'_>| {
            for mark in line.packet_events {
                if let PacketEvent::Sent { header, payload, .. } = mark {
                    labels.insert(describe_packet(&plan, header, payload).label);
                }
            }
        };
        let watched =
            RunOptions { until, lanes: true, tracers: vec![&mut keep], ..RunOptions::default() };
        let traced = run_plan(&plan, watched);
        // A small test repeats only the WINS scenario without tracing.
        if winstorm_test_size::is_full_size() || name.starts_with("wins/") {
            let plain = run_plan(&plan, stop_at(minutes(35)));
            assert!(
                traced.digest == plain.digest && traced.timeline.notable == plain.timeline.notable,
                "{name}"
            );
        }
    }
    let wanted = [
        "registration",
        "version map",
        "DHCPACK",
        "election frame",
        "browse list reply",
        "datagram",
        "update",
        "connect",
    ];
    assert!(
        wanted.iter().all(|label| labels.contains(*label)) && !labels.contains("unknown"),
        "{labels:?}"
    );
}

#[test]
fn lanes_show_host_state_failover_and_owners_by_name() {
    let lane = |plan: &Arc<Plan>, name: &str| {
        let options = RunOptions { lanes: true, until: Some(minutes(20)), ..RunOptions::default() };
        let lanes = run_plan(plan, options).charts.lanes;
        let spans = lanes.into_iter().find(|lane| lane.name == name).expect(name).spans;
        spans.into_iter().map(|span| span.2.to_string()).collect::<Vec<_>>().join("; ")
    };
    let sites = lab::plan(&(lab::SITES.to_string() + OUTAGE));
    assert_eq!(
        lane(&sites, "wins-a")
            .replace("on; ", "")
            .replace("; serving WINS, databases differ", "")
            .replace("WINS; serving WINS", "WINS"),
        "booting; serving WINS; off; booting; serving WINS"
    );
    assert!(lane(&sites, "client-n1").starts_with("off; booting; on; failed over to wins-b"));
    let group = lane(&shipped("cluster/crash-loses-last-change"), "group \"count\"");
    assert!(
        ["; on node-1", "; no owner", "; on node-2"].iter().all(|text| group.contains(text)),
        "{group}"
    );
}

#[test]
#[ignore = "needs tens of thousands of trace rows"]
fn excerpts_are_bounded_and_have_the_faults_and_all_that_is_asked_for() {
    let plan = lab::plan(&(lab::SITES.replace("every = \"1min\"", "every = \"250ms\"") + OUTAGE));
    let rows = |asked| {
        let mut recorder = ExcerptRecorder::new(&plan, asked);
        let options = RunOptions { tracers: vec![&mut recorder], ..stop_at(minutes(24)) };
        run_plan(&plan, options);
        Vec::from_iter(
            recorder.finish().into_iter().flat_map(|excerpt| excerpt.rows).map(|row| row.0.at),
        )
    };
    let (usual, whole) = (rows(None), rows(Some((SimTime::ZERO, minutes(24)))));
    assert!(
        usual.len() < 25_000 && whole.len() > 2 * usual.len(),
        "{} of {}",
        usual.len(),
        whole.len()
    );
    assert!(usual.contains(&minutes(15)) && usual.contains(&minutes(18)));
}

/// A run that is only traced retains less than one that is also investigated.
#[test]
fn a_trace_is_the_same_with_and_without_an_investigation() {
    for path in winstorm_test_size::sample(winstorm_test_support::lab::running_scenarios()) {
        let plan = plan_of(&path, &[]);
        if plan.host_count() > 50 {
            continue;
        }
        let trace = |mut investigation: Option<Investigation>| {
            let mut descriptions = Vec::new();
            let mut tracer = |line: &TraceLine<'_>| {
                descriptions
                    .extend(line.incidents.iter().map(|incident| incident.description.clone()));
            };
            let options = RunOptions {
                until: Some(minutes(20)),
                tracers: vec![&mut tracer],
                investigation: investigation.as_mut(),
                ..RunOptions::default()
            };
            run_plan(&plan, options);
            descriptions
        };
        assert!(trace(None) == trace(Some(Investigation::default())), "{}", path.display());
    }
}
