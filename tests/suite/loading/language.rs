//! Tests the scenario language with all built-in plugins: synonyms, the schema, the metric
//! catalog and `check --expand`.

use crate::lab::errors_of;
use std::path::Path;
use winstorm::plugins;
use winstorm_language::grammar::{Kind, Spec};
use winstorm_language::tables::{AliasTarget, ScenarioKeys, all_tables, resolve_alias, synonyms};
use winstorm_scenario::metrics::catalogue::describe_event;
use winstorm_scenario::{explain, load_file, schema};
use winstorm_sim::LogEntry;
use winstorm_test_support::generated;

#[test]
fn every_alias_resolves_to_an_existing_key() {
    let plugins = plugins();
    let vocabulary = plugins.vocabulary();
    let all = all_tables(vocabulary);
    let is_word = |kind: &Kind, word: &str| match kind {
        Kind::Keyword(words) => words.contains(&word),
        _ => false,
    };
    for (words, keys) in synonyms(vocabulary) {
        for key in *keys {
            let there = all.iter().any(|table| {
                let mut keys = table.all_keys(vocabulary);
                table.find(vocabulary, key).is_some() || keys.any(|k| is_word(&k.kind, key))
            });
            assert!(there, "{words:?} lead to `{key}`, which does not exist");
        }
    }
}

#[test]
fn an_alias_resolves_to_a_key_of_its_own_table() {
    let plugins = plugins();
    let vocabulary = plugins.vocabulary();
    let all = all_tables(vocabulary);
    let cases = [
        ("a subnet", "latency", "delay"),
        ("a subnet", "cidr", "network"),
        ("a subnet", "speed", "bandwidth"),
        ("a subnet", "packet_loss", "loss"),
        ("a link", "latency", "delay"),
        ("a link", "bw", "bandwidth"),
        ("a link", "endpoints", "joins"),
        ("a router", "subnets", "on"),
        ("a router", "ip", "addresses"),
        ("a host", "ip", "address"),
        ("a host", "subnet", "on"),
        ("a host", "network", "on"),
        ("a host", "os", "profile"),
        ("a host", "Windows", "profile"),
        ("a host", "version", "profile"),
        ("a host", "hostname", "computer"),
        ("a host", "replicas", "count"),
        ("a host", "primary", "nbt.servers"),
        ("a host", "wins_server", "nbt.servers"),
        ("a host", "dns", "nbt.servers"),
        ("a host", "workgroup", "nbt.domain"),
        ("a host", "ttl", "wins.renewal_interval"),
        ("a host", "gateway", "router of a scenario"),
        ("a host", "latency", "delay of a subnet"),
        ("a NetBT client", "primary", "servers"),
        ("a NetBT client", "secondary", "servers"),
        ("a NetBT client", "timeout", "server_timeout"),
        ("a NetBT client", "retries", "server_tries"),
        ("a WINS server", "ttl", "renewal_interval"),
        ("a WINS server", "peers", "partners"),
        ("a WINS server", "interval", "pull_interval"),
        ("a NetBT client", "node", "node_type"),
        ("a cluster", "members", "nodes"),
        ("a cluster", "vip", "address"),
        ("a resource", "requires", "depends_on"),
        ("a fault", "kill", "crash"),
        ("a fault", "stop", "until"),
        ("a fault", "restart", "reboot"),
        ("a fault", "timeout", "lasts"),
        ("a fault", "repeat", "every"),
        ("a fault", "latency", "delay"),
        ("a fault", "gateway", "router_down"),
        ("a step", "ping", "lookup"),
        ("a step", "stop", "shut_down"),
        ("a step", "start", "at"),
        ("a step", "restart", "reboot of a fault"),
        ("a lookup workload", "clients", "hosts"),
        ("a lookup workload", "interval", "every"),
        ("a workload", "ping", "lookups"),
        ("an expectation", "latency", "lookup_time"),
        ("an expectation", "deadline", "within"),
        ("an expectation", "timeout", "within"),
        ("a limit on answers", "max", "at_most"),
        ("a scenario", "node", "host"),
        ("a scenario", "gateway", "router"),
        ("a scenario", "network", "subnet"),
        ("a scenario", "tests", "expect"),
    ];
    for (place, word, wanted) in cases {
        let spec = all.iter().find(|table| table.what == place).expect(place);
        let found = match resolve_alias(vocabulary, word, spec) {
            Some(AliasTarget::Here(key)) => key.name.to_string(),
            Some(AliasTarget::Inside(table, key)) => format!("{table}.{}", key.name),
            Some(AliasTarget::Elsewhere(key, tables)) => format!("{key} of {}", tables[0]),
            None => "nothing".to_string(),
        };
        assert_eq!(found, wanted, "`{word}` in {place}");
    }
}

/// Collects every table nested in `kind`.
fn tables(kind: &Kind, found: &mut Vec<&'static Spec>) {
    match kind {
        Kind::Table(spec) if !found.iter().any(|s| std::ptr::eq(*s, *spec)) => {
            found.push(spec);
            spec.all_keys(plugins().vocabulary()).for_each(|key| tables(&key.kind, found));
        }
        Kind::List(kind) | Kind::Named(_, kind) => tables(kind, found),
        Kind::Either(kinds) => kinds.iter().for_each(|kind| tables(kind, found)),
        _ => {}
    }
}

#[test]
fn no_two_tables_share_a_name() {
    let mut found = Vec::new();
    tables(&Kind::Table(ScenarioKeys::SPEC), &mut found);
    let mut names: Vec<String> = found
        .iter()
        .map(|spec| spec.what.trim_start_matches("an ").trim_start_matches("a ").to_lowercase())
        .collect();
    names.sort();
    let count = names.len();
    names.dedup();
    assert_eq!(names.len(), count, "two tables have one name in `what`");
    assert!(count > 30, "only {count} tables found");
}

#[test]
fn generated_schema_is_current() {
    generated::check("scenarios/schema.json", schema(plugins().vocabulary()));
}

#[test]
fn every_event_that_can_be_logged_has_a_sentence() {
    let plugins = plugins();
    let catalogue = plugins.catalogue();
    let all = catalogue.events();
    let describe_event = |id| describe_event(id, all);
    for &LogEntry { id, message: words, .. } in all {
        assert!(words.len() > 10 && describe_event(id.into()).contains(words), "{id}");
    }
    for id in [26, 1024, 4224, 4319, 4320, 7023] {
        assert!(describe_event(id).ends_with(')'), "{id}");
    }
    assert_eq!(describe_event(9999), "event 9999");
}

#[test]
fn each_metric_is_unique_and_found_by_its_own_name() {
    let plugins = plugins();
    let catalogue = plugins.catalogue();
    let mut names: Vec<&str> = catalogue.metrics().map(|definition| definition.name).collect();
    let count = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), count, "two metrics share a name");
    for definition in catalogue.metrics() {
        // A scenario's only cluster is unnamed, so a name after `cluster` is then a group's.
        let open = definition.name.split('.').filter(|word| *word == word.to_uppercase());
        let parts: Vec<&str> =
            open.map(|word| if word.ends_with('?') { "" } else { "x-1" }).collect();
        let name = definition.named(&parts);
        assert_eq!(catalogue.find(&name), Some(definition), "{name}");
        let what = definition.what;
        assert!(what.ends_with('.') && what.len() > 20, "{name} says too little: {what}");
    }
    assert_eq!(catalogue.find("lookup.tiem"), None);
    for printed in ["Failed lookups", "convergence time (outage)", "Downtime of group web"] {
        assert!(catalogue.find_by_printed_name(printed).next().is_some(), "{printed}");
    }
    for other in ["lookup tiem", "Lookup time of"] {
        assert!(catalogue.find_by_printed_name(other).next().is_none(), "{other}");
    }
}

#[test]
fn explains_the_smallest_scenario() {
    let plan = load_file(&plugins(), Path::new("scenarios/basics/two-hosts.toml"), &[]).unwrap();
    insta::assert_snapshot!(explain(&plan), @r"
    two hosts and a WINS server
    10 min of simulated time, 3 hosts, seed 1

    subnets
      office  10.0.0.0/24  3 hosts  delay 100 µs

    WINS servers
      wins  10.0.0.10  office  NT 4.0 SP6, powered on at 00:00
                               periodic timers start at a random phase
                               has no replication partners
                               H-node, workstation; WINS server: wins

    hosts
      files       1  10.0.0.11  office  NT 4.0 SP6, powered on at 00:00
                                        H-node, workstation; WINS server: wins
      client      1  10.0.0.12  office  NT 4.0 SP6, powered on at 00:00
                                        H-node, workstation; WINS server: wins

    workloads
      work  client looks up the name of files, each host every 1 min on average, 00:02..00:10

    expectations
      always  the client finds the file server
              at least 100% of lookups by all clients succeed, with at least 2 lookups
              from the start to the end
    ");
}

#[test]
fn every_shipped_scenario_fits_a_hundred_columns() {
    for file in ["wins/primary-failover", "wins/static-mappings", "basics/roaming"] {
        let path = format!("scenarios/{file}.toml");
        let plan = load_file(&plugins(), Path::new(&path), &[]).unwrap();
        let text = explain(&plan);
        assert_eq!(text, explain(&plan));
        for line in text.lines() {
            assert!(line.chars().count() <= 100, "{path}: {line}");
        }
    }
}

#[test]
fn errors_quote_the_file_exactly_and_tell_a_set_from_a_host() {
    let error = |rest: &str| {
        let text = format!("title = 't'\nduration = '1min'\nsubnet.lan = '10.0.0.0/24'\n{rest}");
        errors_of(&text)
    };
    assert!(error(r"host.a.on = 'C:\xab'").contains(r"unknown subnet `C:\xab`"));
    let set = error("host.'a-{1..2}' = { on = 'lan', nbt.servers = ['a-*'] }");
    insta::assert_snapshot!(set, @r"
    error: `a-*` is a set of hosts
     --> case.toml:4:48
      |
    4 | host.'a-{1..2}' = { on = 'lan', nbt.servers = ['a-*'] }
      |                                                ^^^^^ name exactly one host

    1 error in 1 file
    ");
}
