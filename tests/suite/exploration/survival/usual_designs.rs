//! Tests that the tables of usual designs say what an administrator would.

use super::{Table, list, text, with_scenario};
use crate::support::assert_contains;
use crate::support::program::winstorm;
use crate::support::workspace::Workspace;
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use winstorm_explore::{SurvivalOptions, SurvivalStudy, TrialRunner};

/// Two replicas and a witness, as the manuals describe them.
const PAIR: &str = r#"title = "a pair"
duration = "30min"
subnet = { servers = "10.1.0.0/24", office = "10.3.0.0/24" }
router.core.on = ["servers", "office"]
[host]
"sql-{1..2}" = { on = "servers", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
dc = { on = "servers", profile = "w2022", dns_server.zones = [{ name = "corp.example" }] }
app = { on = "office", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
files = { on = "servers", profile = "w2022" }
[cluster.prod]
nodes = "sql-*"
networks.servers = "all"
file_share_witness = "files"
[cluster.prod.group.sales.resource]
ip = { type = "ip-address", address = "10.1.0.50" }
listener = { type = "network-name", name = "SALES", depends_on = ["ip"] }
ag = { type = "availability-group", depends_on = ["listener"], starts_in = "10s" }
[workload]
app.connections = { hosts = "app", to = "SALES", client = "windows-sqlclient" }
"#;

/// Adds an asynchronous replica without a vote to [`PAIR`], in a site of its own.
const RECOVERY_SITE: &str = r#"include = "pair.toml"
subnet.dr = "10.2.0.0/24"
link.wan = { joins = ["core", "dr"], delay = "15ms", bandwidth = "100Mbit/s" }
host.sql-dr = { on = "dr", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
workload.app.connections.multi_subnet_failover = true
[cluster.prod]
sites = { main = "sql-{1..2}", dr = "sql-dr" }
networks.dr = "all"
node_weight.sql-dr = 0
[cluster.prod.group.sales.resource]
ip-dr = { type = "ip-address", address = "10.2.0.50" }
listener.depends_on = ["ip or ip-dr"]
ag = { write_rate = "10Mbit/s", replica.sql-dr.availability_mode = "asynchronous-commit" }
"#;

const MANUAL: &str =
    "--set cluster.prod.group.sales.resource.ag.replica={'sql-*'={failover_mode='manual'}}";
const ESTIMATED: &str = "case.toml --depth 2 --weigh none --set reliability={}";

fn with_recovery_site() -> Workspace {
    let here = with_scenario(RECOVERY_SITE);
    here.write("pair.toml", PAIR);
    here
}

fn seconds(outage: &Value) -> f64 {
    outage["duration_ns"].as_f64().unwrap_or(0.0) / 1e9
}

#[test]
fn a_sound_pair_reads_as_sound_on_one_screen() {
    let output = with_scenario(PAIR).run(0, "survive case.toml --depth 2").stdout;
    assert!(output.lines().count() <= 60, "{output}");
    insta::assert_snapshot!(output.split_once("\nruns ").expect("a footer").0);
}

#[test]
fn another_owner_that_fares_worse_is_a_caveat_of_the_owners_row() {
    let here = with_scenario(PAIR);
    let slow = "--set host.sql-1.service.Slow.starts_in=2min --set host.sql-2.service.Slow.starts_in=1s \
                --set cluster.prod.group.sales.resource.slow={type='generic-service',service='Slow'} \
                --set cluster.prod.group.sales.resource.ag.depends_on=['slow']";
    let table = Table::of(&here, &format!("case.toml --weigh owners {slow}"));
    let [owner, idle] = ["sql-1", "sql-2"].map(|node| table.alone(node));
    assert!(seconds(&owner["outages"][0]) < 60.0 && seconds(&idle["outages"][0]) < 15.0);
    assert_contains(
        &owner["caveats"].to_string(),
        &["roles of the nodes swapped, if sql-2 runs sales"],
    );
    assert_eq!(list(&idle["caveats"]).len(), 0);
}

#[test]
fn a_recovery_site_is_no_owner_and_its_rows_are_true() {
    let table = Table::of(&with_recovery_site(), "case.toml --weigh owners");
    assert!(!table.0["rows"].to_string().contains("sql-dr runs sales"));
    let cut = table.alone("site main cut off");
    assert_eq!(cut["reason"]["code"], "cluster.owner-unreachable");
    // The only program cannot reach the former primary, and so writes nothing that could be lost.
    assert!(cut["lost_data_ns"].as_f64().expect("it is measured") <= 2e9, "{cut}");
    // The only DNS server is in the main site.
    let losses = table.alone("site main")["losses"].to_string();
    assert_contains(&losses, &["new programs cannot connect without dc (DNS server)"]);
}

/// Returns the outage of the clients after the operator of the single failure `title`.
fn after_operator<'a>(table: &'a Table, title: &str) -> &'a Value {
    let column = list(&table.0["columns"]).iter().position(|own| own["kind"] == "after-operator");
    &table.alone(title)["outages"][column.expect("the table has clients")]
}

#[test]
fn the_old_address_counts_after_an_operator_too_and_a_short_ttl_shortens_it() {
    let line = "case.toml --weigh none --set host.dc.on=office \
                --set workload.app.connections.multi_subnet_failover=false \
                --set cluster.prod.group.sales.resource.listener.register_all_providers_ip=false";
    let table = Table::of(&with_recovery_site(), line);
    assert_eq!(table.verdict("site main"), "needs-operator");
    // The default TTL is 20 minutes.
    let outage = seconds(after_operator(&table, "site main"));
    assert!((1190.0..1290.0).contains(&outage), "{outage}");
    let remedy = "register only the online address";
    assert!(table.advice().iter().any(|text| text.starts_with(remedy)), "{:?}", table.advice());
    assert!(table.effects(remedy).contains(&"shortens: site main".into()));
}

/// Adds a node in another subnet to a pair, whose client makes a connection for each request.
const THIRD_NODE: &str = r#"title = "two subnets"
duration = "30min"
subnet = { servers = "10.1.0.0/24", dr = "10.2.0.0/24", office = "10.3.0.0/24" }
router.core.on = ["servers", "dr", "office"]
[host]
"node-{1..2}" = { on = "servers", profile = "w2019", dns = { servers = ["dc"], domain = "corp.example" } }
node-3 = { on = "dr", profile = "w2019", dns = { servers = ["dc"], domain = "corp.example" } }
dc = { on = "office", profile = "w2022", dns_server.zones = [{ name = "corp.example" }] }
pc = { on = "office", profile = "w11", dns = { servers = ["dc"], domain = "corp.example" } }
[cluster.prod]
nodes = "node-*"
networks = { servers = "all", dr = "all" }
group.sales.preferred = ["node-1", "node-2", "node-3"]
[cluster.prod.group.sales.resource]
ip = { type = "ip-address", address = "10.1.0.50" }
ip-dr = { type = "ip-address", address = "10.2.0.50" }
name = { type = "network-name", name = "SALES", depends_on = ["ip or ip-dr"] }
app = { type = "generic-application", command = "app.exe", depends_on = ["name"] }
[workload]
work.connections = { hosts = "pc", to = "SALES", client = "windows-odbc", keeps_connection = false }
"#;

#[test]
fn a_remedy_names_harm_that_is_nearly_material() {
    // One wait for the dead address adds about 4.5 s to an outage of 25 s, and with other luck 7 s.
    let table = Table::of(&with_scenario(THIRD_NODE), "case.toml --weigh none");
    let remedies = list(&table.0["advice"]).iter().chain(list(&table.0["rejected"]));
    let alone =
        remedies.filter(|own| text(&own["description"]).ends_with("(RegisterAllProvidersIP)"));
    let effects = alone.flat_map(|own| list(&own["effects"]));
    let of_owner = Vec::from_iter(effects.filter(|own| own["case"] == "node-1 (runs sales)"));
    assert!(matches!(of_owner[..], [effect] if effect["change"] == "lengthens"), "{of_owner:?}");
}

#[test]
fn a_driver_that_seldom_looks_up_its_server_has_the_old_address_after_an_operator_too() {
    let line = "case.toml --weigh none --set workload.work.connections.client=jdbc";
    let table = Table::of(&with_scenario(THIRD_NODE), line);
    assert!(seconds(after_operator(&table, "subnet servers")) > 1190.0);
}

#[test]
fn a_program_that_has_kept_its_connection_does_not_hide_the_loss_of_dns() {
    // The program uses a second group, which the loss of the site does not touch.
    let here = with_scenario(PAIR);
    let line = format!(
        "case.toml --weigh none {MANUAL} --set host.sql-1.site=a --set host.dc.site=a \
         --set cluster.prod.group.sales.starts_on=sql-1 --set workload.app.connections.to=WEB \
         --set cluster.prod.group.web={{starts_on='sql-2',resource={{\
         ip2={{type='ip-address',address='10.1.0.51'}},\
         name={{type='network-name',name='WEB',depends_on=['ip2']}}}}}}"
    );
    let losses = Table::of(&here, &line).alone("site a")["losses"].to_string();
    assert_contains(&losses, &["new programs cannot connect without dc (DNS server)"]);
}

#[test]
fn clients_that_are_switched_off_write_nothing() {
    // The secondary is away for 10 minutes, and the primary is lost before it has caught up.
    let lost_data = |fault: &str| {
        let line = format!(
            "run case.toml --format json --set duration=20min --set fault=[{fault}\
             {{at='5min',lasts='10min',power_cut='sql-dr'}},{{at='14min',power_cut='sql-{{1..2}}'}}] \
             --set step=[{{at='17min',start_cluster_service={{on='sql-dr',switches=['fixquorum']}}}},\
             {{at='18min',move_group={{group='sales',to='sql-dr',through='sql-dr',allow_data_loss=true}}}}]"
        );
        let result: Value =
            serde_json::from_str(&with_recovery_site().run(0, &line).stdout).unwrap();
        result["metrics"]["cluster.sales.lost_data"]["max"].as_f64().expect("a loss")
    };
    assert!((535.0..545.0).contains(&lost_data("")));
    assert!((55.0..65.0).contains(&lost_data("{at='6min',power_cut='app'},")));
}

#[test]
fn manual_failover_is_planned_before_a_patch_and_automatic_failover_is_the_remedy() {
    let table = Table::of(&with_scenario(PAIR), &format!("{ESTIMATED} {MANUAL}"));
    let answer = &table.0["patching"][0];
    assert_eq!((text(&answer["verdict"]), &answer["needs_failover"]), ("survives", &true.into()));
    assert!((10.0..20.0).contains(&seconds(&answer["outage"])), "{answer}");
    // The primary fails once a year, and the operator needs half an hour.
    let estimate = &table.0["availability"][0];
    assert!((25.0..40.0).contains(&estimate["minutes_per_year"].as_f64().unwrap()), "{estimate}");
    assert_eq!(table.advice(), ["let the synchronous replicas fail over automatically"]);
    // The only router has no rate.
    assert_eq!(estimate["nines"], Value::Null);
}

#[test]
#[ignore = "slow"]
fn no_patch_forces_a_failover_and_a_group_returns_from_the_recovery_site() {
    let single = "--set cluster.prod.group.sales.resource.ag.possible_owners=['sql-1','sql-dr']";
    let table = Table::of(&with_recovery_site(), &format!("{ESTIMATED} {single}"));
    assert_eq!(table.verdict("patching sql-1"), "stays-down");
    // The primary and its site each fail once a year, but there are twelve patches.
    let caveats = table.0["basis"]["caveats"].to_string();
    let (_, often) = caveats.split_once("counts on about ").expect("failovers lose data");
    assert!(often.split(' ').next().unwrap().parse::<f64>().unwrap() < 2.5, "{caveats}");
    let risks = list(&table.0["availability"][0]["risks"]).iter();
    let of_link = risks.filter(|risk| list(&risk["causes"]).contains(&"link wan".into()));
    assert!(of_link.map(|risk| risk["minutes_per_year"].as_f64().unwrap()).sum::<f64>() < 1.0);
    let advice = list(&table.0["advice"]).iter();
    assert!(advice.skip(1).all(|other| list(&other["availability"]).is_empty()));
}

#[test]
fn the_estimate_needs_its_table_and_compare_notices_its_absence() {
    let here = with_scenario(PAIR);
    let output = here.run(0, &format!("survive {ESTIMATED} --out with")).stdout;
    assert_contains(&output, &["experimental estimate: "]);
    let table = Table::of(&here, "case.toml --depth 2 --weigh none --out without");
    assert_eq!((&table.0["basis"], list(&table.0["patching"]).len()), (&Value::Null, 2));
    assert_contains(&here.run(5, "compare with without").stdout, &["no longer measured"]);
    here.run(0, "compare without with");
}

#[test]
fn what_a_better_cluster_would_survive_is_not_outside() {
    let is_sound =
        |table: &Table| table.0["statements"].to_string().contains("no change is needed");
    let three = super::one_subnet("w2022", 3, false);
    let table = Table::of(&three, "case.toml --weigh none --set host.node-*.power=pdu");
    assert!(table.alone("power supply pdu")["is_outside"] == false && !is_sound(&table));

    // The listener has no address in the subnet of the third replica.
    let here = with_recovery_site();
    let resources = "cluster.prod.group.sales.resource";
    let one_address = format!(
        "--set {resources}.ip-dr= --set {resources}.listener.depends_on=['ip'] --set host.dc.on=office \
         --set {resources}.ip.possible_owners=['sql-1','sql-2']"
    );
    let table = Table::of(&here, &format!("case.toml --weigh none {one_address}"));
    assert_eq!(table.verdict("subnet servers"), "stays-down");
    let outside = ["subnet servers", "router core"].map(|title| &table.alone(title)["is_outside"]);
    assert_eq!(outside, [false, true]);
}

#[test]
fn the_operator_passes_over_a_replica_that_cannot_start() {
    let replicas = "--set cluster.prod.group.sales={starts_on='node-1',resource={ag={type='availability-group',\
                    replica={'node-*'={failover_mode='manual'},node-2={start_fails=true}}}}}";
    let here = super::one_subnet("w2022", 3, false);
    let table = Table::of(&here, &format!("case.toml --depth 2 --weigh none {replicas}"));
    let verdicts =
        ["patching node-1", "application ag cannot start"].map(|title| table.verdict(title));
    assert_eq!(verdicts, ["survives", "needs-operator"]);
}

#[test]
fn a_cluster_of_one_node_survives_nothing() {
    let here = super::one_subnet("w2022", 1, false);
    let broken = "--set cluster.prod.group.shop.resource.app={type='physical-disk'} \
                  --set cluster.prod.disk.app.letter=F";
    let table = Table::of(&here, &format!("case.toml --weigh none {broken}"));
    assert_eq!(table.0["statements"][0], "the cluster survives no single failure");
    assert_contains(&table.0["statements"].to_string(), &["node-1", "no remedy was found"]);
}

#[test]
fn the_single_failures_come_before_the_pairs_are_tried_and_a_closed_pipe_loses_nothing() {
    let here = with_scenario(PAIR);
    let mut command =
        winstorm(&["survive", "case.toml", "--depth", "2", "--jobs", "1", "--out", "out"]);
    let mut child = command.current_dir(here.path("")).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("sql-2 (idle node)")));
    assert!(!here.path("out/survival.json").exists());
    drop(lines);
    assert!(child.wait().unwrap().success() && here.path("out/survival.json").exists());
}

#[test]
fn few_runs_start_at_time_zero() {
    let here = with_scenario(PAIR);
    let loaded =
        winstorm_scenario::load_sweep(&winstorm::plugins(), &here.path("case.toml"), &[], &[]);
    let options =
        SurvivalOptions { tries_pairs: true, kinds: Vec::new(), ..SurvivalOptions::default() };
    let runner = TrialRunner::new(1, &|| false);
    SurvivalStudy::run(&loaded.ok().unwrap(), &options, Vec::new(), &|_| {}, &runner).unwrap();
    let counts = runner.counts();
    assert!(counts.runs_from_zero * 5 < counts.runs, "{counts:?}");
}

/// Returns the text of `winstorm run` for [`PAIR`] with `options`, on one line.
fn summary(options: &str) -> String {
    let output = with_scenario(PAIR).run(0, &format!("run case.toml --verbose {options}")).stdout;
    Vec::from_iter(output.split_whitespace()).join(" ")
}

#[test]
fn catching_up_and_lost_data_say_on_which_bandwidth_they_rest() {
    let absent = "--set cluster.prod.group.sales.resource.ag.write_rate=8Mbit/s \
                  --set fault=[{at='5min',lasts='10min',power_cut='sql-2'}]";
    assert_contains(&summary(absent), &["neither bandwidth nor disks limit the log"]);
    let limited = "--set subnet.servers={network='10.1.0.0/24',bandwidth='1Gbit/s'}";
    assert_contains(&summary(&format!("{absent} {limited}")), &["log_send_rate can fill the line"]);
}

#[test]
fn an_outage_that_a_real_driver_would_hide_is_marked() {
    let idle = "--set step=[{at='5min',move_group={group='sales',to='sql-2'}}] \
                --set workload.app.connections.every=2min --set workload.app.connections.from=270s \
                --set workload.app.connections.retry_after=1min --set workload.app.connections.client";
    let mark = "the real driver may reconnect an idle connection";
    assert!(summary(&format!("{idle}=odbc")).contains(mark));
    assert!(!summary(&format!("{idle}=tedious")).contains(mark));
}
