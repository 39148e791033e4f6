//! Checks the overview chart, the network diagrams, the lanes of failing clients and diverged
//! servers, and the Ethernet and IP headers that a capture gives to routed packets.

use crate::lab;
use crate::support::assert_contains;
use crate::support::runs::{plan_of, run_plan, stop_at, time_at};
use std::cell::RefCell;
use std::rc::Rc;
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::{LaneTone, RunResult};
use winstorm_sim::net::{Capture, Frame, FrameLocation, Station};

/// Two sites, with a host that starts while the link is down and looks up a host across it.
const SPLIT: &str = r#"
title = "a split"
duration = "1h"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
link.wan = { joins = ["north", "south"], delay = "20ms", bandwidth = "512kbit/s" }
host.wins-a = { on = "north", wins = { partners = ["wins-b"], pull_interval = "10min" } }
host.wins-b = { on = "south", wins = { partners = ["wins-a"], pull_interval = "10min" } }
host.files = { on = "north", boot = "21min", nbt = { servers = ["wins-a"] } }
host.client = { on = "south", boot = "1min", nbt = { servers = ["wins-b"] } }
workload.day.lookups = { hosts = "client", names = "files", every = "30s", from = "22min" }
fault = [{ label = "split", at = "20min", lasts = "10min", link_down = "wan" }]
"#;

fn run_with_lanes(text: &str) -> RunResult {
    run_plan(&lab::plan(text), RunOptions { lanes: true, ..RunOptions::default() })
}

#[test]
fn lanes_show_failing_lookups_and_diverged_databases_without_changing_the_run() {
    let result = run_with_lanes(SPLIT);
    let tone = |name: &str, time: &str| {
        let lane = result.lanes.iter().find(|lane| lane.name == name).expect(name);
        lane.spans.iter().rfind(|span| span.0 <= time_at(time)).expect("a span").1
    };
    for (name, during, after) in [
        ("wins-a", LaneTone::Diverged, LaneTone::Serving),
        ("wins-b", LaneTone::Diverged, LaneTone::Serving),
        ("client", LaneTone::Troubled, LaneTone::On),
        ("lookups in south", LaneTone::Troubled, LaneTone::On),
    ] {
        assert_eq!([tone(name, "00:29"), tone(name, "00:59")], [during, after], "{name}");
    }
    assert_eq!(result.digest, lab::run(SPLIT).digest);
}

#[test]
fn the_overview_leads_the_page_and_agrees_with_the_convergence_time() {
    let result = run_with_lanes(SPLIT);
    let metric = result.metrics.iter().find(|it| it.name == "fault.split.convergence_time");
    let converged = 1800.0 + metric.expect("the databases converge").max;
    let &(at, differing) = result.activity.differing_records.last().expect("measured");
    assert!(differing == 0.0 && (at - converged).abs() <= 1.0, "{at} and {converged}");
    let charts = winstorm_report::charts(&result);
    let page = winstorm_report::page(&result, None, &charts);
    assert!(
        page.find(">Overview</h2>").expect("a lead")
            < page.find(">Expectations</h2>").expect("a table")
    );
    assert_eq!(charts[0].name(), "overview");
    assert_contains(&charts[0].svg(), &["by server", "answered within 1 s", "convergence time: "]);
}

#[test]
fn the_diagrams_show_links_servers_nodes_and_partners() {
    let diagram = |plan, name: &str| {
        let files = winstorm_report::render_all(&RunResult::default(), Some(plan), None);
        let file = files.into_iter().find(|file| file.0 == format!("charts/{name}.svg"));
        String::from_utf8(file.expect(name).1).expect("text")
    };
    let (sites, cluster) = (lab::plan(SPLIT), plan_of("scenarios/cluster/failover.toml", &[]));
    assert_contains(&diagram(&sites, "network"), &["20 ms", "512 kbit/s", "wins-a: WINS server"]);
    assert_contains(&diagram(&sites, "replication"), &["wins-a", "wins-b", "<polygon"]);
    assert_contains(&diagram(&cluster, "network"), &["node of cluster"]);
}

/// The sender, receiver and IP identification of a frame, and whether the frame was on a link.
type Hop = (Station, Option<Station>, u16, bool);

struct Hops(Rc<RefCell<Vec<Hop>>>);

impl Capture for Hops {
    fn frame(&mut self, frame: &Frame<'_>) {
        let is_link = matches!(frame.place, FrameLocation::Link { .. });
        self.0.borrow_mut().push((frame.sender, frame.receiver, frame.identification, is_link));
    }
}

#[test]
fn a_routed_packet_keeps_its_identification_and_passes_from_station_to_station() {
    let hops = Rc::new(RefCell::new(Vec::new()));
    let capture: Option<Box<dyn Capture>> = Some(Box::new(Hops(hops.clone())));
    run_plan(&lab::plan(SPLIT), RunOptions { capture, ..stop_at(time_at("00:15")) });
    let hops = hops.borrow();
    let id = hops.iter().find(|hop| hop.3).expect("a frame on the link").2;
    let path = Vec::from_iter(hops.iter().filter(|hop| hop.2 == id).map(|hop| (hop.0, hop.1)));
    let [(Station::Host(_), Some(first)), (from, Some(to)), (last, Some(Station::Host(_)))] =
        path[..]
    else {
        panic!("{path:?}")
    };
    assert!(matches!(first, Station::Router(_)) && (first, last) == (from, to) && from != to);
}
