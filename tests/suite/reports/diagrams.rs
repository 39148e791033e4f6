//! Checks the overview chart, the network diagrams, the lanes of failing clients and diverged
//! servers, and the Ethernet and IP headers that a capture gives to routed packets.

use crate::lab::{self, plan_of, run_plan, stop_at, time_at};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::expect_code;
use pcap_file::pcapng::{Block, PcapNgReader};
use std::sync::{Arc, Mutex};
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::{LaneTone, RunResult};
use winstorm_sim::net::{Capture, Frame, FrameLocation, Station};

/// Two sites, with a host that starts while the link is down and looks up a host across it.
const SPLIT: &str = r#"
title = "a split"
duration = "1h"
subnet.north = "10.1.0.0/24"
subnet.south = "10.2.0.0/24"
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
        let lane = result.charts.lanes.iter().find(|lane| lane.name == name).expect(name);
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
fn a_name_that_was_released_before_it_replicated_is_no_difference_in_any_picture() {
    let result =
        run_with_lanes(&format!("{SPLIT}step = [{{ at = '28min', shut_down = 'files' }}]"));
    assert_eq!(lab::figure(&result, "fault.split.convergence_time"), 0.0);
    assert_eq!(differing_records(&result).last().expect("measured").1, 0.0);
    assert_eq!(last_tone(&result, "wins-b"), LaneTone::Serving);
}

#[test]
fn a_stopped_database_counts_in_the_records_but_not_in_the_lanes() {
    let result =
        run_with_lanes(&format!("{SPLIT}step = [{{ at = '28min', shut_down = 'wins-a' }}]"));
    assert_eq!(differing_records(&result).last().expect("measured").1, 3.0);
    assert_eq!(last_tone(&result, "wins-b"), LaneTone::Serving);
}

#[test]
fn the_overview_says_when_there_are_too_many_records_to_count() {
    let crowd = "subnet.big = '10.8.0.0/16'\nhost.'pc-{1..50000}' = { on = 'big', boot = 'off' }";
    let result = run_with_lanes(&format!("{SPLIT}{crowd}"));
    assert!(differing_records(&result).is_empty());
    assert!(result.charts.activity.omissions[0].contains("more than 50,000 hosts"));
}

fn differing_records(result: &RunResult) -> &[(f64, f64)] {
    result
        .charts
        .series
        .iter()
        .find(|series| series.chart == "differing-records")
        .map_or(&[], |series| &series.points)
}

fn last_tone(result: &RunResult, name: &str) -> LaneTone {
    let lane = result.charts.lanes.iter().find(|lane| lane.name == name).expect(name);
    lane.spans.last().expect("a span").1
}

#[test]
fn the_overview_leads_the_page_and_agrees_with_the_convergence_time() {
    let result = run_with_lanes(SPLIT);
    let metric = result.metrics.iter().find(|metric| metric.name == "fault.split.convergence_time");
    let converged = 1800.0 + metric.expect("the databases converge").max;
    let &(at, differing) = differing_records(&result).last().expect("measured");
    assert!(differing == 0.0 && (at - converged).abs() <= 1.0, "{at} and {converged}");
    let charts = winstorm_report::charts(&result);
    let page = winstorm_report::page(&result, None, &charts);
    assert!(page.find("<svg").expect("a lead") < page.find(">Faults").expect("a table"));
    assert_eq!(charts[0].name(), "overview");
    assert_contains(
        &charts[0].svg(),
        &["WINS requests answered per ", "answered within 1 s", "changes that each server lacks"],
    );
}

fn overview_of(result: &RunResult) -> String {
    let charts = winstorm_report::charts(result);
    let overview = charts.iter().find(|chart| chart.name() == "overview").expect("an overview");
    overview.svg().replace("&quot;", "'")
}

#[test]
fn the_overview_skips_a_harmless_fault_that_comes_first() {
    let harmless = r#"fault = [{ label = "blip", at = "5min", lasts = "5s", link_down = "wan" }, "#;
    let result = run_with_lanes(&SPLIT.replace("fault = [", harmless));
    assert_contains(&overview_of(&result), &["Convergence time (split)", "after the fault ended"]);
}

#[test]
fn the_overview_of_databases_that_never_converge_says_so_and_reaches_the_end() {
    let result = run_with_lanes(&SPLIT.replace("interval = \"10min\"", "interval = \"5h\""));
    assert_contains(
        &overview_of(&result),
        &["at least 30 min because wins-b stayed wrong about", "01:00"],
    );
}

#[test]
fn the_overview_states_what_a_fault_cost_in_each_protocol() {
    for (scenario, expected) in [
        ("cluster/failover", &["Downtime of group 'files': ", "group 'cluster-group'"][..]),
        ("dhcp/server-dies", &["DHCP requests answered", "leased address: 100 times"]),
        ("browser/master-dies", &["No master browser for", "subnet 'office'", "\n10 %"]),
    ] {
        let plan = plan_of(format!("scenarios/{scenario}.toml"), &[]);
        let result = run_plan(&plan, RunOptions { lanes: true, ..RunOptions::default() });
        assert_contains(&overview_of(&result).replace('>', "\n"), expected);
    }
}

#[test]
fn the_page_says_that_it_omits_some_subnets_with_failed_lookups() {
    let mut text = "title = \"many\"\nduration = \"5min\"\n".to_string();
    for n in 0..18 {
        text += &format!("subnet.s{n} = \"10.{n}.0.0/24\"\n");
        text += &format!("host.h{n} = {{ on = \"s{n}\", nbt.node_type = \"b\" }}\n");
    }
    text += r#"workload.day.lookups = { hosts = "h{1..17}", names = "h0", every = "20s", from = "1min" }"#;
    let plan = lab::plan(&text);
    let page = winstorm_report::page(&run_with_lanes(&text), Some(&plan), &[]);
    assert_contains(&page, &["Only 16 of 17 subnets with failed lookups are shown."]);
}

#[test]
fn a_sweep_compares_settings_by_when_a_group_had_no_owner() {
    let (out, scenario) = (temp_dir(), "scenarios/cluster/crash-loses-last-change.toml");
    expect_code(0, &["sweep", scenario, "--all-files", "--seeds", "1", "--out", arg(out.path())]);
    let page = read_file(out.path().join("report.html")).replace("&quot;", "'");
    assert_contains(&page, &["Periods in which group 'count' had no owner"]);
    assert!(!page.contains("Group owners in") && !page.contains("median +0"));
    let place = |text| page.find(text).expect(text);
    assert!(
        place("line: median of the runs; band") < place("difference on the same seed"),
        "values come first"
    );
}

#[test]
fn a_retirement_page_lists_the_worst_plan_first_and_gives_each_plan_a_row() {
    let plans = r#"
        title = "retirement"
        duration = "1h"
        subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
        link.wan = { joins = ["north", "south"], delay = "20ms" }
        host.wins = { on = "north", wins = true }
        host.spare = { on = "north", wins = true }
        host.files = { on = "north", boot = "1min", nbt.servers = ["wins"] }
        host.client = { on = "south", boot = "1min", nbt.servers = ["wins"] }
        workload.day.lookups = { hosts = "client", names = "files", every = "30s", from = "5min" }
        impact = { since = "20min" }
        vary.way.harmless.step = [{ at = "20min", stop_wins = "spare" }]
        vary.way.also-harmless.step = [{ at = "20min", stop_wins = "spare" }]
        vary.way.harmful.step = [{ at = "20min", stop_wins = "wins" }]
    "#;
    let ((_folder, file), out) = (temp_file("plans.toml", plans), temp_dir());
    expect_code(0, &["sweep", arg(&file), "--all-files", "--seeds", "1", "--out", arg(out.path())]);
    let page = read_file(out.path().join("report.html"));
    let place = |text| page.find(text).expect(text);
    assert!(place(">harmful") < place(">harmless"));
    assert_contains(&page, &["from 0 to 100 in each row", "the change begins"]);
}

#[test]
fn a_captured_dhcp_request_comes_from_the_ethernet_address_in_its_chaddr() {
    let (out, scenario) = (temp_dir(), "scenarios/dhcp/server-dies.toml");
    let mut run =
        crate::support::program::winstorm(&["run", scenario, "--until", "10min", "--pcap"]);
    run.args(["--out", arg(out.path())]).output().expect("winstorm runs");
    let file = std::fs::File::open(out.path().join("packets.pcapng")).expect("a capture");
    let (mut reader, mut requests) = (PcapNgReader::new(file).expect("pcapng"), 0);
    while let Some(block) = reader.next_block() {
        // The UDP source port follows the Ethernet and IP headers, and `chaddr` is at offset 28.
        if let Block::EnhancedPacket(packet) = block.expect("a block").0
            && packet.data[34..36] == [0, 68]
        {
            assert_eq!(packet.data[6..12], packet.data[70..76]);
            requests += 1;
        }
    }
    assert!(requests > 0);
}

#[test]
fn the_diagrams_show_links_servers_nodes_and_partners() {
    let diagram = |plan, name: &str| {
        let files = winstorm_report::render_all(
            &RunResult::default(),
            Some(plan),
            None,
            winstorm_report::FileSet::All,
        );
        let file = files.into_iter().find(|file| file.0 == format!("charts/{name}.svg"));
        String::from_utf8(file.expect(name).1).expect("text")
    };
    let (sites, cluster) = (lab::plan(SPLIT), plan_of("scenarios/cluster/failover.toml", &[]));
    assert_contains(&diagram(&sites, "network"), &["20 ms", "512 kbit/s", "wins-a", "WINS server"]);
    assert_contains(&diagram(&sites, "replication"), &["wins-a", "wins-b", "<polygon"]);
    assert_contains(&diagram(&cluster, "network"), &["node of cluster", "disk quorum", "<circle"]);
}

/// The sender, receiver and IP identification of a frame, and whether the frame was on a link.
type Hop = (Station, Option<Station>, u16, bool);

struct Hops(Arc<Mutex<Vec<Hop>>>);

impl Capture for Hops {
    fn frame(&mut self, frame: &Frame<'_>) {
        let is_link = matches!(frame.place, FrameLocation::Link { .. });
        self.0.lock().unwrap().push((frame.sender, frame.receiver, frame.identification, is_link));
    }
}

#[test]
fn a_routed_packet_keeps_its_identification_and_passes_from_station_to_station() {
    let hops = Arc::new(Mutex::new(Vec::new()));
    let capture: Option<Box<dyn Capture>> = Some(Box::new(Hops(hops.clone())));
    run_plan(&lab::plan(SPLIT), RunOptions { capture, ..stop_at(time_at("00:15")) });
    let hops = hops.lock().unwrap();
    let id = hops.iter().find(|hop| hop.3).expect("a frame on the link").2;
    let path = Vec::from_iter(hops.iter().filter(|hop| hop.2 == id).map(|hop| (hop.0, hop.1)));
    let [(Station::Host(_), Some(first)), (from, Some(to)), (last, Some(Station::Host(_)))] =
        path[..]
    else {
        panic!("{path:?}")
    };
    assert!(matches!(first, Station::Router(_)) && (first, last) == (from, to) && from != to);
}
