//! Runs without an outage, sweeps of folders, and the claim that a comparison "passes".

use crate::lab;
use crate::support::assert_contains;
use crate::support::program::{CommandExt, winstorm};
use crate::support::workspace::Workspace;
use winstorm_base::RngFactory;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sized;

/// Returns a scenario with five nodes, whose group `sales` starts on `n1`.
fn five_nodes(faults: &str) -> String {
    format!(
        "title = 't'\nduration = '4min'\nsubnet.lan = '10.1.0.0/24'\nfault = [{faults}]\n\
         host.'n{{1..5}}' = {{ on = 'lan', profile = 'w2012r2' }}\n\
         [cluster.c]\nnodes = 'n*'\nnetworks.lan = 'all'\ngroup.sales.starts_on = 'n1'\n\
         group.sales.resource.app = {{ type = 'generic-application', command = 'app.exe' }}"
    )
}

#[test]
fn a_run_without_an_outage_counts_as_zero() {
    let folder = Workspace::with(&[]);
    let targets =
        [("never", "n5"), ("rare", "one of n*"), ("often", "one of n{1..3}"), ("always", "n1")];
    for (name, target) in targets {
        folder.write("s.toml", &five_nodes(&format!("{{ at = '90s', power_cut = '{target}' }}")));
        folder.run(0, &format!("sweep s.toml --out {name}"));
    }
    for (better, worse) in [("never", "rare"), ("rare", "often"), ("rare", "always")] {
        for metric in ["downtime", "failover.time"] {
            folder.run(1, &format!("compare {better} {worse} --fail-if {metric}>+10%"));
            folder.run(0, &format!("compare {worse} {better} --fail-if {metric}>+10%"));
        }
    }
    folder.run(0, "compare never never --fail-if downtime>+10%");
    insta::assert_snapshot!(
        folder.run(1, "compare rare often --fail-if cluster.sales.downtime>+10%").stdout
    );
}

#[test]
fn harm_that_became_more_frequent_never_passes() {
    const SEEDS: u64 = 10;
    let folder = Workspace::with(&[]);
    // For each revision, the number of outages and the longest one in each plain run.
    let mut revisions = Vec::new();
    for number in 0..sized(24, 6) {
        let mut random = RngFactory::new(number).stream("revision");
        let mut faults = Vec::new();
        for at in [90, 150].into_iter().take(random.between(1, 2) as usize) {
            let action = ["power_cut", "pause"][random.below(2) as usize];
            let target =
                ["one of n*", "one of n{1..2}", "n5", "owner-of sales"][random.below(4) as usize];
            let lasts = ["2s", "1s..8s", "20s"][random.below(3) as usize];
            faults.push(format!("{{ at = '{at}s', lasts = '{lasts}', {action} = '{target}' }}"));
        }
        let text = five_nodes(&faults.join(", "));
        folder.write("s.toml", &text);
        folder.run(0, &format!("sweep s.toml --seeds 1..{SEEDS} --out {number}"));
        revisions.push(Vec::from_iter((1..=SEEDS).map(|seed| {
            let result = lab::run_seed(&text, seed);
            result.metric("cluster.sales.downtime").map_or((0, 0.0), |down| (down.n, down.max))
        })));
    }

    let outages = |runs: &[(u64, f64)]| runs.iter().map(|(count, _)| count).sum::<u64>();
    let above =
        |runs: &[(u64, f64)], level| runs.iter().filter(|(_, longest)| *longest > level).count();
    let mut worse_pairs = 0;
    for (base, before) in revisions.iter().enumerate() {
        for (new, after) in revisions.iter().enumerate() {
            let is_worse = above(after, 0.0) > above(before, 0.0)
                || above(after, 6.0) > above(before, 4.0)
                || outages(after) * 10 > outages(before) * 11;
            if !is_worse && base != new {
                continue;
            }
            worse_pairs += usize::from(is_worse);
            for limit in ["+10%", "+1s"] {
                let line = format!(
                    "compare {base} {new} --format json --fail-if cluster.sales.downtime>{limit}"
                );
                let output = winstorm(&Vec::from_iter(line.split(' ')))
                    .current_dir(folder.path(""))
                    .finish();
                assert_eq!(
                    output.json()["verdict"] == "pass",
                    !is_worse,
                    "{line}: {before:?} {after:?}"
                );
            }
        }
    }
    assert!(worse_pairs >= revisions.len());
}

#[test]
fn an_upper_limit_holds_without_an_outage_only_if_the_service_was_used() {
    let text = "title = 't'\nduration = '4min'\nsubnet.lan = '10.1.0.0/24'
        host.'n{1..3}' = { on = 'lan', profile = 'w2012r2' }
        host.dc = { on = 'lan', dns_server.zones = [{ name = 'corp.example' }] }
        host.pc = { on = 'lan', profile = 'w11' }
        workload.app.connections = { hosts = 'pc', to = 'SALES', client = 'windows-odbc', from = '2min' }
        fault = [{ label = 'cut', at = '3min', power_cut = 'n3' }]
        [cluster.c]
        nodes = 'n*'
        networks.lan = 'all'
        group.sales.starts_on = 'n1'
        group.sales.resource.ip = { type = 'ip-address', address = '10.1.0.50' }
        group.sales.resource.name = { type = 'network-name', name = 'SALES', depends_on = ['ip'] }"
        .replace("profile =", "dns = { servers = ['dc'], domain = 'corp.example' }, profile =");
    for (metric, unused) in [
        ("connections.app.outage", "host.pc.boot=off"),
        ("connections.app.phase.detection", "host.pc.boot=off"),
        ("cluster.sales.downtime", "host.n*.boot=off"),
        ("cluster.downtime", "host.n*.boot=off"),
        ("failover.time", "host.n*.boot=off"),
        // The clients are out, and no other node takes over.
        ("failover.time", "fault=[{ at = '3min', lasts = '900ms', pause = 'n1' }]"),
    ] {
        let expect = format!(
            "expect=[{{ always = 'short', metric = {{ name = '{metric}', at_most = '1s' }} }}]"
        );
        let verdict = |overrides: &[&str]| {
            lab::verdict(&lab::run_default(&lab::try_load(&text, overrides).unwrap()), "short")
        };
        assert_eq!(verdict(&[&expect]), Verdict::Pass, "{metric}");
        assert_eq!(verdict(&[&expect, unused]), Verdict::Inconclusive, "{metric}, {unused}");
    }
}

#[test]
fn a_client_that_loses_its_only_server_has_no_failover_time_of_zero() {
    for (servers, verdict) in [("'a'", Verdict::Inconclusive), ("'b', 'a'", Verdict::Pass)] {
        let result = lab::run(&format!(
            "title = 't'\nduration = '10min'\nsubnet.lan = '10.1.0.0/24'
             host.'{{a,b}}' = {{ on = 'lan', wins = true }}
             host.pc = {{ on = 'lan', boot = '5min', nbt.servers = [{servers}] }}
             fault = [{{ at = '3min', power_cut = 'a' }}]
             expect = [{{ always = 'quick', metric = {{ name = 'failover.time', at_most = '5s' }} }}]"
        ));
        assert_eq!(lab::verdict(&result, "quick"), verdict, "{servers}");
    }
}

#[test]
fn a_longer_outage_hides_no_regression() {
    let folder = Workspace::with(&[]);
    let record = |name: &str, [first, second]: [u32; 2]| {
        let faults = format!(
            "{{ at = '90s', lasts = '{first}s', partition = ['pc', 'n*'] }}, \
             {{ at = '150s', lasts = '{second}s', partition = ['pc', 'n*'] }}, \
             {{ at = '90s', lasts = '2min', partition = ['admin', 'n*'] }}"
        );
        let clients = "address = '10.1.0.200'\ngroup.sales.clients = 'pc'\n\
                       group.cluster-group.clients = 'admin'";
        folder.write(
            "s.toml",
            &format!("host.'{{pc,admin}}'.on = 'lan'\n{}\n{clients}", five_nodes(&faults)),
        );
        folder.run(0, &format!("run s.toml --out {name}"));
    };
    record("base", [8, 2]);
    record("longer", [16, 2]);
    record("both", [8, 8]);
    folder.run(1, "compare base longer --fail-if downtime>+10%");
    let text = folder.run(5, "compare base both --fail-if downtime>+10%").stdout;
    assert_contains(&text, &["total per run"]);
}

#[test]
fn a_folder_is_swept_and_a_verdict_from_one_seed_says_so() {
    let folder = Workspace::with(&[]);
    folder.write("all/calm.toml", &five_nodes(""));
    folder.write("all/more/cut.toml", &five_nodes("{ at = '90s', power_cut = 'n5' }"));
    folder.run(0, "run all --out once");
    assert_contains(&folder.run(0, "compare once once").stdout, &["DONE", "cannot pass"]);
    let gated = folder.run(0, "compare once once --fail-if downtime>+10%").stdout;
    assert_contains(&gated, &["PASS", "rests on one seed"]);
    let json = folder.run(0, "sweep all --seeds 1..3 --out base --format json").json();
    assert_eq!(json["sweeps"].as_array().unwrap().len(), 2);

    folder.edit(
        "all/more/cut.toml",
        "'n5' }]",
        "'n1' }]\nexpect = [{ always = 'short', downtime = { group = 'sales', at_most = '1s' } }]",
    );
    folder.write("all/broken.toml", "title =");
    insta::assert_snapshot!(folder.run(2, "sweep all --seeds 1..3").stdout);
    let text = folder.run(1, "compare base out/all --verbose --fail-if downtime>+10%").stdout;
    assert_contains(&text, &["broken: did not run", "more-cut: downtime>+10%", "went from 0 s"]);
    assert!(!text.contains("one seed"));
    folder.run(2, "sweep all --budget 1s");
    folder.run(2, "sweep all --out base/calm");
}

#[test]
fn a_pattern_changes_a_service_only_where_it_runs() {
    let text = "title = 't'\nduration = '1min'\nsubnet.lan = '10.1.0.0/24'
        host.'ns-{1..3}' = { on = 'lan', wins = true }
        host.ns-3.wins = false
        host.'pc-{1..2}'.on = 'lan'";
    for (pattern, servers) in [("*", 2), ("*-1", 2), ("pc-*", 4)] {
        let plan = lab::try_load(text, &[&format!("host.{pattern}.wins.pull_interval=5min")]);
        assert_eq!(plan.unwrap().name_servers.len(), servers, "{pattern}");
    }
}

#[test]
fn the_rate_of_a_loss_is_called_odds() {
    let text = five_nodes("{ at = '90s', loss = { on = 'lan', rate = '30%' } }");
    assert_contains(&lab::errors_of(&text), &["did you mean `odds`?"]);
}
