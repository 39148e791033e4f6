//! Tests the estimate of minutes a year, and the page that presents it.

use super::{Table, list, one_subnet, text, with_scenario};
use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;
use serde_json::Value;
use std::collections::BTreeMap;

const MINUTES_PER_YEAR: f64 = 525_600.0;
const QUICK: &str = "case.toml --depth 2 --weigh none";

/// Two nodes and a witness in two subnets, with a program that follows the name. Only the servers fail.
const TWO_SUBNETS: &str = r#"title = "two subnets"
duration = "10min"
subnet = { east = "10.1.0.0/24", west = "10.2.0.0/24" }
router.core.on = ["east", "west"]
[host]
a = { on = "east", profile = "w2022", dns = { servers = ["files"], domain = "corp.example" } }
b = { on = "west", profile = "w2022", dns = { servers = ["files"], domain = "corp.example" } }
files = { on = "east", profile = "w2022", dns_server.zones = [{ name = "corp.example" }] }
pc = { on = "east", profile = "w11", dns = { servers = ["files"], domain = "corp.example" } }
[cluster.prod]
nodes = ["a", "b"]
networks = { east = "all", west = "all" }
file_share_witness = "files"
[cluster.prod.group.shop.resource]
ip-1 = { type = "ip-address", address = "10.1.0.50" }
ip-2 = { type = "ip-address", address = "10.2.0.50" }
name = { type = "network-name", name = "SHOP", depends_on = ["ip-1 or ip-2"] }
app = { type = "generic-application", command = "app.exe", depends_on = ["name"] }
[workload]
tills.connections = { hosts = "pc", to = "SHOP", client = "windows-sqlclient", every = "5s" }
[reliability]
defaults = false
server = { mttf = "4380h", mttr = "4h" }
"#;

/// Returns a cluster on one subnet that has only the `rates`.
fn with_rates(nodes: u32, has_witness: bool, rates: &str) -> Workspace {
    let here = one_subnet("w2022", nodes, has_witness);
    here.write(
        "case.toml",
        &format!("{}[reliability]\ndefaults = false\n{rates}\n", here.read("case.toml")),
    );
    here
}

fn number(value: &Value) -> f64 {
    value.as_f64().expect("a number")
}

#[track_caller]
fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!(
        (value / expected - 1.0).abs() <= tolerance,
        "{value} is not within {tolerance} of {expected}"
    );
}

impl Table {
    /// Returns a figure of the kind of client that fares worst.
    fn estimate(&self, key: &str) -> f64 {
        number(&self.0["availability"][0][key])
    }

    fn caveats_of_estimate(&self) -> String {
        self.0["basis"]["caveats"].to_string()
    }

    fn row_of(&self, titles: &[&str]) -> &Value {
        let has_case =
            |row: &&Value| list(&row["cases"]).iter().any(|case| self.failures(case) == titles);
        list(&self.0["rows"]).iter().find(has_case).expect("the case has a row")
    }
}

/// A state of the voting rules in `docs/protocols/failover-clusters.md`. Each set has a bit for each node,
/// and the bit after those for the witness.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Voting {
    up: u32,
    voters: u32,
    /// The nodes that had quorum last, and so have the newest database.
    current: u32,
}

impl Voting {
    fn has_quorum(self) -> bool {
        2 * (self.up & self.voters).count_ones() > self.voters.count_ones()
            && self.up & self.current != 0
    }

    /// Returns the state after `part` has failed or returned. `witness` is its bit, or 0.
    fn toggle(mut self, part: u32, witness: u32) -> Voting {
        self.up ^= part;
        if !self.has_quorum() {
            return self;
        }
        self.current = self.up & !witness;
        let count = self.current.count_ones();
        if witness == 0 {
            // The lowest node gives up its vote to make the total odd.
            self.voters = if count.is_multiple_of(2) {
                self.current & (self.current - 1)
            } else {
                self.current
            };
        } else if count > 1 {
            self.voters =
                if count.is_multiple_of(2) { self.current | witness } else { self.current };
        }
        self
    }
}

/// Returns the minutes a year without quorum, by Gaussian elimination on the balance equations.
fn exact_minutes(nodes: u32, has_witness: bool, mttf: f64, mttr: f64) -> f64 {
    let witness = u32::from(has_witness) << nodes;
    let all = ((1 << nodes) - 1) | witness;
    let mut states = vec![Voting { up: all, voters: all, current: all }.toggle(0, witness)];
    let mut rates = BTreeMap::new();
    let mut from = 0;
    while let Some(&state) = states.get(from) {
        for part in (0..all.count_ones()).map(|bit| 1 << bit) {
            let next = state.toggle(part, witness);
            if !states.contains(&next) {
                states.push(next);
            }
            let to = states.iter().position(|&other| other == next).unwrap();
            rates.insert((from, to), 1.0 / if state.up & part == 0 { mttr } else { mttf });
        }
        from += 1;
    }

    // The first equation is replaced by the condition that the probabilities add up to 1.
    let count = states.len();
    let mut equations = vec![vec![0.0; count + 1]; count];
    for (&(from, to), rate) in &rates {
        equations[to][from] += rate;
        equations[from][from] -= rate;
    }
    equations[0] = vec![1.0; count + 1];
    for column in 0..count {
        let size = |row: &usize| f64::abs(equations[*row][column]);
        let best = (column..count).max_by(|one, other| size(one).total_cmp(&size(other))).unwrap();
        equations.swap(column, best);
        let pivot = equations[column].clone();
        for (_, equation) in equations.iter_mut().enumerate().filter(|&(row, _)| row != column) {
            let factor = equation[column] / pivot[column];
            equation.iter_mut().zip(&pivot).for_each(|(value, own)| *value -= factor * own);
        }
    }
    let down = (0..count).filter(|&state| !states[state].has_quorum());
    MINUTES_PER_YEAR
        * down.map(|state| equations[state][count] / equations[state][state]).sum::<f64>()
}

#[test]
#[ignore = "makes eight estimates"]
fn the_time_without_quorum_agrees_with_exact_chains() {
    for (nodes, has_witness) in [(2, false), (2, true), (3, false), (3, true)] {
        for (mttf, mttr) in [(4380, 4), (240, 24)] {
            let rate = format!("server = {{ mttf = '{mttf}h', mttr = '{mttr}h' }}");
            let table = Table::of(&with_rates(nodes, has_witness, &rate), QUICK);
            let lasting =
                table.estimate("minutes_per_year") - table.estimate("failover_minutes_per_year");
            let exact = exact_minutes(nodes, has_witness, mttf.into(), mttr.into());
            println!(
                "{nodes} nodes, witness {has_witness}, {mttf} h, {mttr} h: {lasting:.6} against {exact:.6}"
            );
            assert_near(lasting, exact, 0.02);
        }
    }
}

#[test]
fn two_nodes_without_a_witness_are_no_better_than_one_server() {
    let rate = "server = { mttf = '4380h', mttr = '4h' }";
    let table = Table::of(&with_rates(2, false, rate), QUICK);
    let minutes = table.estimate("minutes_per_year");
    assert_near(minutes, MINUTES_PER_YEAR * 4.0 / 4384.0, 0.02);
    let rated = format!("{rate}\nsubnet = {{ mttf = '99y', mttr = '1h' }}");
    let parts = ["cluster network lan", "network cable node-2 to lan"]
        .map(|part| format!("\npart.'{part}' = {{ mttf = '99y', mttr = '1h' }}"));
    let complete = Table::of(&with_rates(2, false, &(rated + &parts.concat())), QUICK);
    assert_eq!(
        [&table.0, &complete.0].map(|own| own["availability"][0]["nines"].as_f64()),
        [None, Some(3.0)]
    );
    assert!(table.estimate("bound_minutes_per_year") <= 0.01 * minutes);

    // The risks add up, and the largest is the loss of the only voter.
    let risks = list(&table.0["availability"][0]["risks"]);
    assert_near(risks.iter().map(|risk| number(&risk["minutes_per_year"])).sum(), minutes, 0.001);
    assert_near(number(&risks[0]["outages_per_year"]), 2.0, 0.02);
    assert_near(number(&risks[0]["minutes_each"]), 240.0, 0.02);
    assert_eq!(table.row_of(&["node-2"])["risk"], risks[0]);
    let on_return = &table.row_of(&["subnet lan"])["returns"][0];
    assert_eq!(on_return["were_out"], true, "{on_return}");
    let rate_that_matters = &table.0["availability"][0]["sensitivities"][0];
    assert_contains(text(&rate_that_matters["key"]), &["server.mtt"]);
    assert_near(number(&rate_that_matters["minutes_per_year"]), minutes / 2.0, 0.02);

    let best = &table.0["advice"][0];
    assert_contains(text(&best["description"]), &["add a file share witness"]);
    assert!(number(&best["availability"][0]["minutes_per_year"]) < minutes / 100.0);

    // The outage now ends with the repair or with the operator, whichever comes first.
    let helped = Table::of(&with_rates(2, false, &format!("{rate}\noperator = '30min'")), QUICK);
    assert_near(helped.estimate("minutes_per_year"), 2.0 * 60.0 / (1.0 / 4.0 + 2.0), 0.05);
}

#[test]
fn a_named_part_has_its_own_rate_and_the_others_are_listed_as_left_out() {
    let here = with_rates(2, true, "part.'subnet lan' = { mttf = '1y', mttr = '1h' }");
    let table = Table::of(&here, QUICK);
    assert_near(table.estimate("minutes_per_year"), 60.0, 0.05);
    let left_out = list(&table.0["basis"]["left_out"]).iter();
    let titles = left_out.map(|index| text(&table.0["failures"][number(index) as usize]["title"]));
    let titles = Vec::from_iter(titles);
    assert!(titles.contains(&"node-1") && !titles.contains(&"subnet lan"), "{titles:?}");
    assert_eq!(table.row_of(&["node-1"])["risk"], Value::Null);
}

#[test]
#[ignore = "waits for many TTLs"]
fn clients_in_two_subnets_lose_a_ttl_in_every_failover_whoever_owns_the_group() {
    let here = with_scenario(TWO_SUBNETS);
    let table = Table::of(&here, QUICK);
    assert_eq!(table.0["availability"][0]["clients"], "tills");
    // The owner fails twice a year, and the program then keeps the old address for its TTL and one more
    // connect call. A plain run shows 21 min 20 s, except in the few cases in which the failover wins the
    // race.
    assert_near(table.estimate("failover_minutes_per_year"), 2.0 * 21.3, 0.1);
    let minutes = |advice: &Value| number(&advice["availability"][0]["minutes_per_year"]);
    assert!(minutes(&table.0["advice"][0]) < 5.0);

    // A program that connects for each request has, on average, a name that is half expired.
    let table = Table::of(
        &here,
        &format!("{QUICK} --set workload.tills.connections.keeps_connection=false"),
    );
    let node = number(&table.row_of(&["a"])["risk"]["minutes_each"]);
    assert_near(node, 10.0, 0.15);
}

#[test]
fn patching_is_reported_apart_and_has_an_answer_for_each_node() {
    let rates =
        "server = { mttf = '4380h', mttr = '4h' }\npatching = { every = '730h', takes = '20min' }";
    let here = with_rates(2, true, rates);
    let table = Table::of(&here, QUICK);
    // The other node or the witness fails during one of 24 restarts, and the cluster is then down until the
    // first of two parts is back. If the other node has failed, it alone has the newest database.
    let windows = 24.0 * 20.0 / MINUTES_PER_YEAR;
    let expected = windows * 2.0 * (240.0 + 1.0 / (1.0 / 240.0 + 1.0 / 20.0));
    let drains = number(&table.row_of(&["patching node-1"])["risk"]["minutes_per_year"]);
    assert!(table.estimate("patching_minutes_per_year") > expected + drains);
    assert!(table.estimate("patching_minutes_per_year") < 1.2 * expected + 2.5 * drains);

    let answer = &table.0["patching"][0];
    assert_eq!([&answer["node"], &answer["verdict"]], ["node-1", "survives"]);
    assert_contains(&answer["single_points"].to_string(), &["\"node-2\"", "\"files\""]);
    // Patching shares no row with a failure, under which it would be hidden.
    let row = table.row_of(&["patching node-1", "node-2"]);
    assert!(list(&row["cases"]).iter().all(|case| table.failures(case)[0].starts_with("patching")));

    let summary = here.run(0, &format!("survive {QUICK} --verbose")).stdout;
    assert_contains(&summary, &["may I patch this node now?", "when patching node-"]);
}

#[test]
fn bad_rates_get_an_error_or_a_caveat() {
    let rates =
        "server = { mttf = '0h', mttr = '4h' }\nrouter = true\nsite = '99.9%'\nnode = false";
    let errors = with_rates(2, true, rates).run(2, "check case.toml").stderr;
    assert_contains(&errors, &["mttf", "there is no default for this rate"]);
    assert_contains(&errors, &["a failure rate accepts: mttf, mttr", "did you mean `server`?"]);
    let errors =
        with_rates(2, true, "part.node-3 = { mttf = '1y', mttr = '4h' }").run(2, "check case.toml");
    assert_contains(&errors.stderr, &["unknown part `node-3`", "case.toml:"]);

    let rates = "server = { mttf = '1y', mttr = '5s' }\nlink = { mttf = '1y', mttr = '1h' }";
    let caveats = Table::of(&with_rates(2, true, rates), QUICK).caveats_of_estimate();
    assert_contains(
        &caveats,
        &["With `server`, a part is down for 5 s", "apply to no part that the table fails: `link`"],
    );

    let here = with_rates(2, true, "");
    assert_contains(&here.run(0, &format!("survive {QUICK}")).stdout, &["gives no part a rate"]);
    let errors = here
        .run(2, &format!("survive {QUICK} --set host.node-1.boot=off --set host.node-2.boot=off"));
    assert_contains(&errors.stderr, &["nothing works even without a failure"]);
}

#[test]
#[ignore = "spends the whole budget"]
fn with_too_many_states_the_bound_says_how_much_is_missing() {
    let here = with_rates(6, true, "server = { mttf = '20h', mttr = '4h' }");
    let table = Table::of(&here, QUICK);
    assert!(table.estimate("bound_minutes_per_year") > 0.1 * table.estimate("minutes_per_year"));
    assert_contains(
        &table.0["statements"].to_string(),
        &["failures that were not simulated may add"],
    );
}

#[test]
fn a_scenario_without_a_cluster_has_no_estimate() {
    let here = with_scenario(
        "title = 'names'\nduration = '10min'\nsubnet.lan = '10.1.0.0/24'\nhost.wins = { on = 'lan', wins = {} }\n\
         host.'pc-{1..2}' = { on = 'lan', nbt.servers = ['wins'] }",
    );
    let table = Table::of(&here, QUICK);
    assert!(table.cases().count() > 1);
    assert_eq!((list(&table.0["availability"]).len(), &table.0["basis"]), (0, &Value::Null));
}

#[test]
fn the_page_of_an_import_opens_with_what_was_examined_guessed_and_left_out() {
    let here = Workspace::with(&[]);
    let networks = "PS C:\\> Get-ClusterNetwork | Format-List Name,Role,Address,AddressMask\n\n\
                    Name        : Storage\nRole        : None\nAddress     : 172.20.0.0\n\
                    AddressMask : 255.255.255.0\n";
    here.write(
        "paste.txt",
        &format!("{}\n{networks}", read_file("tests/suite/data/clusters/two-nodes.txt")),
    );
    here.run(0, "import paste.txt --out case.toml");
    assert_contains(&here.read("case.toml"), &["the cluster does not use the network Storage"]);
    here.run(0, "survive case.toml --weigh none");
    let page = here.read("out/case-survive/report.html");
    let (first_screen, _) = page.split_once("<nav>").expect("the sections follow");
    assert_contains(
        first_screen,
        &[
            "<svg",
            "2 nodes of Server",
            concat!("winstorm ", env!("CARGO_PKG_VERSION")),
            "never compared with a real Windows",
            "how long the applications take to start",
            "the network Storage",
            "Add a file share witness",
        ],
    );
}

/// Returns the table of [`TWO_SUBNETS`] with `overrides`, none of which may contain a space.
fn two_subnets(overrides: &[&str]) -> Table {
    Table::of(&with_scenario(TWO_SUBNETS), &format!("{QUICK} --set {}", overrides.join(" --set ")))
}

const ONLY_PATCHING: &str = "reliability={defaults=false,patching={every='730h',takes='20min'}}";

#[test]
#[ignore = "waits for many TTLs"]
fn the_race_between_a_failover_and_a_lookup_is_averaged_over_the_phases() {
    // With a request every 10 s, about a quarter of the drains cost a whole TTL.
    let every = "workload.tills.connections.every=10s";
    let minutes = ["seed=1", "seed=2", "seed=3"]
        .map(|seed| two_subnets(&[ONLY_PATCHING, every, seed]).estimate("minutes_per_year"));
    let mean = minutes.iter().sum::<f64>() / 3.0;
    minutes.into_iter().for_each(|own| assert_near(own, mean, 0.25));
}

#[test]
#[ignore = "waits for a failback window"]
fn a_failback_counts_in_the_estimate_and_in_the_answer_on_patching() {
    for failback in ["immediate", "12:00-13:00"] {
        let failback = format!("cluster.prod.group.shop.failback={failback}");
        let group =
            ["cluster.prod.group.shop.preferred=['a']", "cluster.prod.group.shop.starts_on=b"];
        let table = two_subnets(&[ONLY_PATCHING, &failback, group[0], group[1]]);
        // The group leaves a for each of its restarts, and comes back.
        assert_near(table.estimate("outages_per_year"), 24.0, 0.1);
        assert_near(
            table.estimate("patching_minutes_per_year"),
            table.estimate("minutes_per_year"),
            0.001,
        );
        let answer = &table.0["patching"][0];
        assert_eq!(
            [&answer["outage"]["outage"], &answer["on_return"]["outage"]],
            ["none", "ended"]
        );
    }
}

#[test]
#[ignore = "waits for many TTLs"]
fn a_part_returns_when_the_programs_have_just_looked_up_their_server() {
    let group = ["preferred=['a']", "starts_on=a", "failback=immediate"]
        .map(|key| format!("cluster.prod.group.shop.{key}"));
    let client = "workload.tills.connections.client=tedious";
    let table = two_subnets(&[ONLY_PATCHING, client, &group[0], &group[1], &group[2]]);
    // The TTL is 20 min, and the node needs some of that to boot.
    let minutes = number(&table.0["patching"][0]["on_return"]["duration_ns"]) / 60e9;
    assert_near(minutes, 20.0, 0.1);
}

#[test]
fn patching_does_not_resume_a_node_that_is_paused_at_the_start() {
    let here = with_rates(3, false, "patching = { every = '730h', takes = '20min' }");
    let table = Table::of(&here, &format!("{QUICK} --set cluster.prod.paused=node-2"));
    let rows = Vec::from_iter(list(&table.0["row_files"]).iter().map(|file| here.read(text(file))));
    assert!(rows.iter().any(|row| row.contains("shut_down = \"node-2\"")));
    assert!(!rows.iter().any(|row| row.contains("resume_node = \"node-2\"")));
}

#[test]
fn an_outage_by_patching_lasts_for_as_long_as_the_node_is_down() {
    let minutes = |rate: &str| {
        let tied = "--set cluster.prod.group.tied={resource={app={type='generic-application',\
                    command='app',possible_owners=['node-1']}}}";
        Table::of(&with_rates(2, true, rate), &format!("{QUICK} {tied}"))
            .estimate("minutes_per_year")
    };
    // A failure is noticed only after some seconds, but the node is back at the same time.
    let failure = minutes("part.node-1 = { mttf = '730h', mttr = '10min' }");
    assert_near(minutes("patching = { every = '730h', takes = '10min' }"), failure, 0.03);
}

#[test]
fn a_repair_that_waits_for_a_retry_or_holds_up_patching_gets_a_caveat() {
    let disk = "--set cluster.prod.disk.data.letter=F \
                --set cluster.prod.group.files={resource={data={type='physical-disk'}}}";
    let caveats = |mttr: &str| {
        let rates = format!(
            "shared_disk = {{ mttf = '1y', mttr = '{mttr}' }}\npatching = {{ every = '1y', takes = '2h' }}"
        );
        Table::of(&with_rates(2, true, &rates), &format!("{QUICK} {disk}")).caveats_of_estimate()
    };
    assert_contains(
        &caveats("5min"),
        &["With `shared_disk`, a part is down for 5 min", "can need 1 h"],
    );
    assert_eq!(caveats("4h"), "[]");
    assert_contains(&caveats("1y"), &["Patching is skipped unless all parts work", "50 %"]);
}

/// A branch office, which is a site of its own if `host.far.site` is set. Only its link fails.
const BRANCH: &str = r#"title = "a branch"
duration = "10min"
subnet = { lan = "10.1.0.0/24", branch = "10.2.0.0/24" }
link.wan.joins = ["lan", "branch"]
host."{a,b,files}" = { on = "lan", profile = "w2022" }
host.near = { on = "lan", profile = "w11" }
host.far = { on = "branch", profile = "w11" }
cluster.prod = { nodes = ["a", "b"], networks.lan = "all", file_share_witness = "files" }
workload.tills.connections = { hosts = "near", to = "SHOP", client = "windows-sqlclient", every = "10s" }
reliability = { defaults = false, part."link wan" = { mttf = "2190h", mttr = "10h" } }
"#;
const BRANCH_GROUP: &str = "cluster.prod.group.shop={clients='far',resource={ip={type='ip-address',\
    address='10.1.0.50',enable_netbios=true},name={type='network-name',name='SHOP',depends_on=['ip']}}}";

#[test]
fn the_clients_without_a_program_have_their_own_estimate() {
    let here = with_scenario(BRANCH);
    let line = format!("{QUICK} --set {BRANCH_GROUP}");
    let table = Table::of(&here, &line);
    let names =
        Vec::from_iter(list(&table.0["availability"]).iter().map(|kind| text(&kind["clients"])));
    assert_eq!(names, ["shop", "tills"]);
    assert_near(table.estimate("minutes_per_year"), 4.0 * 600.0, 0.02);

    // No cluster can help a site that is cut off, but its minutes do not vanish.
    let table = Table::of(&here, &format!("{line} --set subnet.branch.site=branch"));
    let kind =
        list(&table.0["availability"]).iter().find(|kind| kind["clients"] == "shop").unwrap();
    assert_near(number(&kind["apart_minutes_per_year"]), 4.0 * 600.0, 0.02);
    assert_eq!(kind["apart_cause"], "link wan");
}

#[test]
fn the_operator_brings_back_the_groups_that_can_run() {
    let here = with_rates(2, false, "server = { mttf = '1y', mttr = '4h' }\noperator = '30min'");
    let group = |name: &str, owners: &str| {
        let resource =
            format!("type='generic-application',command='{name}',possible_owners={owners}");
        format!("--set cluster.prod.group.{name}={{resource={{{name}={{{resource}}}}}}}")
    };
    let groups = [group("free", "['node-1','node-2']"), group("tied", "['node-2']")].join(" ");
    let table = Table::of(&here, &format!("{QUICK} {groups}"));
    let minutes = |index: usize| number(&table.0["availability"][index]["minutes_per_year"]);
    assert_near(minutes(0), 240.0, 0.03);
    assert_near(minutes(1), 60.0 / (1.0 / 4.0 + 2.0), 0.05);
}

#[test]
fn failovers_that_lose_data_are_named_beside_the_minutes_and_compare_sees_the_minutes() {
    let here = one_subnet("w2022", 2, true);
    let replicas = "--set cluster.prod.group.sales={resource={ag={type='availability-group',\
                    replica={node-2={availability_mode='asynchronous-commit'}}}}}";
    let table = Table::of(&here, &format!("{QUICK} {replicas} --set reliability={{}} --out base"));
    assert_contains(&table.caveats_of_estimate(), &["failovers a year that lose data"]);

    // The group is moved back after each repair, so node-1 has it nearly all the time.
    let rates = "--set reliability={defaults=false,operator='5min',server={mttf='730h',mttr='4h'}} \
                 --set cluster.prod.group.sales.starts_on=node-1";
    let table = Table::of(&here, &format!("{QUICK} {replicas} {rates}"));
    assert_contains(&table.caveats_of_estimate(), &["about 12 failovers a year"]);

    Table::of(&here, &format!("{QUICK} {replicas} --set reliability.operator=4h --out new"));
    assert_contains(&here.run(1, "compare base new").stdout, &["the estimate", "min a year"]);

    // An estimate does not get better by leaving something out.
    Table::of(&here, &format!("{QUICK} {replicas} --set reliability.patching=false --out less"));
    let comparison = here.run(5, "compare base less").stdout;
    assert_contains(&comparison, &["no longer measured", "the minutes of patching node-1"]);
}

#[test]
fn the_links_that_a_remedy_adds_fail_like_the_others() {
    let scenario = TWO_SUBNETS
        .replace(r#"router.core.on = ["east", "west"]"#, r#"link.wan.joins = ["east", "west"]"#)
        .replace(r#"server = { mttf = "4380h""#, r#"part."link wan" = { mttf = "4380h""#)
        .replace(r#"pc = { on = "east""#, r#"pc = { on = "west""#);
    let table = Table::of(
        &with_scenario(&scenario),
        &format!("{QUICK} --set cluster.prod.sites={{east='a',west='b'}}"),
    );
    let is_third_site = |advice: &&Value| text(&advice["description"]).contains("third site");
    let advice =
        list(&table.0["advice"]).iter().find(is_third_site).expect("a third site is offered");
    assert!(number(&advice["availability"][0]["minutes_per_year"]) > 0.0, "{advice}");
}

#[test]
fn the_first_screen_has_whole_labels_and_explains_no_risk_by_a_row_without_its_outage() {
    let here = with_rates(2, true, "part.node-2 = { mttf = '1y', mttr = '4h' }");
    let case = here.read("case.toml").replace("cluster.prod", "cluster.production-east");
    here.write("case.toml", &case);
    let rates = "--set reliability.patching={every='730h',takes='20min'}";
    here.run(0, &format!("survive {QUICK} {rates}"));
    let page = here.read("out/case-survive/report.html");
    let (first_screen, _) = page.split_once("<nav>").expect("the sections follow");
    assert!(!first_screen.contains('…'), "{first_screen}");

    // The row is about an idle node, but patching leaves the group there half of the time.
    let (_, risk) = first_screen.split_once("<b>node-2</b>").expect("node-2 is a risk");
    assert_contains(risk.split("</li>").next().unwrap(), &["have moved to other nodes"]);
}

#[test]
fn a_workload_that_is_cut_off_as_a_whole_has_the_minutes_of_its_row_whatever_its_site() {
    let far = "far.connections = { hosts = 'far', to = 'SHOP', client = 'windows-sqlclient', every = '10s' }";
    let scenario = format!("{BRANCH}workload.{far}");
    let lmhosts = "on = 'branch', nbt.lmhosts = ['10.1.0.50 SHOP']";
    let here = with_scenario(&scenario.replace("on = \"branch\"", lmhosts));
    let plain = format!("{QUICK} --set {}", BRANCH_GROUP.replace("clients='far',", ""));
    let with_site = format!("{plain} --set subnet.branch.site=branch");
    for line in [&plain, &with_site] {
        let table = Table::of(&here, line);
        assert_ne!(table.verdict("link wan"), "survives");
        assert_near(number(&table.row_of(&["link wan"])["risk"]["minutes_per_year"]), 2400.0, 0.02);
    }

    // A program that has no power misses nothing.
    let table =
        Table::of(&here, &format!("{with_site} --set reliability={{defaults=false,site=true}}"));
    assert!(table.estimate("minutes_per_year") < 1.0, "{}", table.0["availability"]);
}

#[test]
fn a_pair_that_is_no_worse_than_one_of_its_failures_is_not_among_the_largest_risks() {
    let rate = "reliability.part.files={mttf='1y',mttr='4h'}";
    let line = format!("survive {QUICK} --set {BRANCH_GROUP} --set {rate}");
    let summary = with_scenario(BRANCH).run(0, &line).stdout;
    let (_, risks) = summary.split_once("largest risks").expect("there is an estimate");
    let risks = risks.split("\n\n").next().unwrap();
    assert!(risks.contains("link wan") && !risks.contains("then link wan"), "{risks}");
}

#[test]
fn a_pair_that_matters_only_with_another_owner_is_among_the_largest_risks() {
    // Without the DNS server, a failover loses the name. In the rows, b is idle and its loss harmless.
    let dc =
        "dc = { on = 'east', profile = 'w2022', dns_server.zones = [{ name = 'corp.example' }] }";
    let scenario = TWO_SUBNETS
        .replace("[cluster.prod]", &format!("{dc}\n[cluster.prod]"))
        .replace(r#"servers = ["files"]"#, r#"servers = ["dc"]"#);
    let rates = "reliability={defaults=false,part={dc={mttf='30d',mttr='10d'},\
                 a={mttf='30d',mttr='1h'},b={mttf='30d',mttr='1h'}}}";
    let line = format!("survive {QUICK} --set {rates} --set cluster.prod.group.shop.starts_on=a");
    let summary = with_scenario(&scenario).run(0, &line).stdout;
    let (_, risks) = summary.split_once("largest risks").expect("there is an estimate");
    assert_contains(risks.split("\n\n").next().unwrap(), &["dc, then a", "dc, then b"]);
}

#[test]
fn a_lease_that_may_end_during_a_repair_is_named_as_left_out() {
    let server = "{on='lan',address='10.1.0.3',profile='w2022',dhcp_server={lease='30min',\
                  scopes=[{subnet='lan',range='10.1.0.100..10.1.0.200'}]}}";
    let hosts =
        format!("--set host.dhcp={server} --set host.pc={{on='lan',profile='w11',dhcp=true}}");
    let here = with_rates(2, true, "");
    let rate = "--set reliability.part.dhcp={mttf='1y',mttr='4h'}";
    let summary = here.run(0, &format!("survive {QUICK} {hosts} {rate}")).stdout;
    let summary = Vec::from_iter(summary.split_whitespace()).join(" ");
    assert_contains(&summary, &["leases and names that expire while these are down: dhcp."]);
}

#[test]
fn failures_that_come_faster_than_the_cluster_forgets_them_get_a_caveat() {
    let here = with_rates(2, true, "part.node-2 = { mttf = '1h', mttr = '10min' }");
    assert_contains(
        &Table::of(&here, QUICK).caveats_of_estimate(),
        &["fails every 1 h", "quarantine"],
    );
}

#[test]
fn a_patch_after_which_the_replicas_never_catch_up_gets_no_plain_yes() {
    // From the west, the log crosses the link twice.
    let here = with_scenario(
        r#"title = "three replicas"
duration = "9min"
subnet = { east = "10.1.0.0/24", west = "10.2.0.0/24" }
link.wan = { joins = ["east", "west"], delay = "10ms", bandwidth = "10Mbit/s" }
host."sql-{1..2}" = { on = "east", profile = "w2022" }
host.sql-3 = { on = "west", profile = "w2022" }
reliability.defaults = false
[cluster.prod]
nodes = "sql-*"
networks = { east = "all", west = "all" }
group.sales.starts_on = "sql-1"
[cluster.prod.group.sales.resource.ag]
type = "availability-group"
write_rate = "8Mbit/s"
replica.sql-2 = { failover_mode = "manual" }
"#,
    );
    let summary = here.run(0, &format!("survive {QUICK}")).stdout;
    let (_, answers) = summary.split_once("may I patch").expect("there are answers");
    let (answer, _) = answers.split_once("\n  sql-2").expect("each node has one");
    assert_contains(answer, &["sql-1  yes, but", "The replica on"]);
}

#[test]
fn a_third_site_is_tried_for_a_subnet_that_names_its_two_sites() {
    let here = with_rates(2, true, "site = true");
    let sites = "--set subnet.lan.site=['east','west'] --set host.files.site=east \
                 --set cluster.prod.sites={east='node-1',west='node-2'}";
    // It cures the loss of a site, but a site that is cut off then has a split brain.
    let summary = here.run(0, &format!("survive {QUICK} {sites} --verbose")).stdout;
    assert_contains(
        &summary,
        &["no net gain: move the witness to a third site (breaks site east cut off)"],
    );
}

#[test]
#[ignore = "waits for many TTLs"]
fn a_risk_gets_its_own_remedy_if_the_best_one_does_little_for_it() {
    let here = Workspace::with(&[]);
    here.write("cluster.json", &read_file("docs/guide/your-cluster/cluster.json"));
    here.run(0, "import cluster.json --out case.toml");
    here.run(0, &format!("survive {QUICK} --set reliability.server=false"));
    let page = here.read("out/case-survive/report.html");
    let (_, risk) = page.split_once("<b>site east</b>").expect("the site is a risk");
    assert_contains(risk.split("</li>").next().unwrap(), &["move the witness to a third site"]);
}
