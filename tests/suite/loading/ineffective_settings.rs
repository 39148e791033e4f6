//! Checks that no input is silently ignored: a setting without effect causes one warning, with its
//! location. Each error is reported once, with a message that points to the intended input.

use crate::support::assert_contains;
use winstorm_scenario::{Plan, explain, load};

const OFFICE: &str = r#"title = "an office"
duration = "2h"
subnet.office = "10.0.0.0/24"
subnet.far = "10.1.0.0/24"
link.wan = { joins = ["office", "far"] }
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.client = { on = "office", nbt = { servers = ["wins"] } }
host.remote = { on = "far", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = ["client", "remote"], names = ["files"], every = "1min" }
"#;

fn office_with(more: &str, overrides: &[&str], lmhosts: &str) -> Result<Plan, String> {
    let overrides: Vec<String> = overrides.iter().map(|set| set.to_string()).collect();
    let read = |_: &str| Ok(lmhosts.to_string());
    load(&winstorm::plugins(), "office", &format!("{OFFICE}{more}"), &overrides, &read)
        .map_err(|all| all.to_string())
}

fn plan(more: &str, overrides: &[&str]) -> Plan {
    office_with(more, overrides, "").unwrap_or_else(|errors| panic!("{errors}"))
}

#[track_caller]
fn refused(more: &str, overrides: &[&str]) -> String {
    office_with(more, overrides, "").expect_err("the scenario is invalid")
}

fn notes(more: &str, overrides: &[&str]) -> Vec<String> {
    plan(more, overrides).notes.into_iter().map(|note| note.message).collect()
}

#[test]
fn a_key_without_its_prerequisite_causes_a_warning() {
    assert_eq!(notes("", &[]), [""; 0]);
    for (set, key) in [
        ("subnet.office={ network = '10.0.0.0/24', queue = '2KB' }", "queue"),
        ("link.wan.reorder_by=50ms", "reorder_by"),
        ("host.wins.wins={ pull_interval = '10min' }", "pull_interval"),
        ("host.wins.wins={ push_after_changes = 30 }", "push_after_changes"),
        ("host.wins.wins={ pull_retries = 5 }", "pull_retries"),
        ("host.files.disk={ sync = '1s' }", "disk"),
        ("host.files.cpu={ query = '1s' }", "cpu"),
        ("host.files.nbt={ node_type = 'B', server_tries = 9 }", "server_tries"),
        ("host.files.nbt={ node_type = 'B', servers = ['wins'] }", "servers"),
        (
            "host.files.nbt={ servers = ['wins'], node_type = 'P', broadcast_tries = 5 }",
            "broadcast_tries",
        ),
        ("domain.corp=CORP", "corp"),
        (
            "workload.own={ lookups = { hosts = 'client', names = ['client'], every = '5min' } }",
            "client",
        ),
    ] {
        let reported = notes("", &[set]);
        assert!(
            reported.len() == 1 && reported[0].contains(&format!("`{key}`")),
            "{set}: {reported:?}"
        );
    }
    // The key has an effect if its prerequisite is present or a sweep varies it.
    for more in [
        "host.b = { on = 'office', wins = { partners = ['c'], pull_interval = '10min' } }\n\
         host.c = { on = 'office', wins = { partners = ['b'], push_after_changes = 30 } }\n",
        "link.more = { joins = ['office', 'far'], queue = '9KB', bandwidth = '64kbit/s' }\n",
        "link.more = { joins = ['office', 'far'], queue = '9KB' }\n\
         vary.'link.more.bandwidth' = ['64kbit/s', '2Mbit/s']\n",
    ] {
        assert_eq!(notes(more, &[]), [""; 0], "{more}");
    }
}

#[test]
fn ineffective_host_table_lines_cause_warnings_and_bad_ones_are_counted() {
    let import = ["host.wins.wins={ lmhosts = 'table' }"];
    let table = "10.0.0.21 BOX\n10.0.0.22 BOX\n10.0.0.23 DC1 #PRE #dom:CORP\n";
    let plan = office_with("", &import, table).expect("a scenario");
    let reported: Vec<_> = plan.notes.iter().map(|n| (&*n.file, n.line, &*n.message)).collect();
    let replaced = "line 2 overrides this entry: it maps BOX<20> to 10.0.0.22";
    let comment = "`#dom:CORP` is treated as a comment; the keyword is `#DOM:CORP`";
    assert_eq!(reported, [("table", 1, replaced), ("table", 3, comment)]);
    let reported = office_with("", &import, &"10.0.0.999 BOX\n".repeat(8)).expect_err("bad lines");
    assert_contains(&reported, &["line 5: ", "would also skip 3 more lines"]);
}

#[test]
fn one_error_has_one_message_and_hides_no_other() {
    let expect = |kind: &str, more: &str| format!("[[expect]]\n{kind} = 'it'\n{more}\n");
    let late = expect("always", "registered = { hosts = 'client' }\nfrom = '3h'");
    let event = expect("never", "event_logged = { id = 99999 }");
    for (more, overrides) in
        [(late, &[][..]), (event, &[]), (String::new(), &["host.wins.wins=false"])]
    {
        let reported = refused(&more, overrides);
        assert!(reported.ends_with("1 error in 1 file"), "{reported}");
    }
    assert!(refused("", &["host.wins.wins=false"]).contains("also in lines 8, 9"));
    // A goal that has no deadline and starts at an unknown moment.
    let goal = expect("goal", "registered = { hosts = 'client' }\nafter = 'heal of nothing'");
    let reported = refused(&goal, &[]);
    assert_contains(&reported, &["needs a deadline", "heal of nothing"]);
}

#[test]
fn a_message_leads_to_what_was_meant() {
    let flap = "[[fault]]\nlabel = 'flap'\nat = '1h'\nevery = '10min'\nlasts = '1min'\n\
                link_down = 'wan'\n[[expect]]\nalways = 'few'\n\
                metric = { name = 'fault.flap.1.detection_time', at_most = 9 }\n";
    let reported = refused(flap, &[]);
    insta::assert_snapshot!(reported, @r"
    error: unknown metric `fault.flap.1.detection_time`
      --> office:19:19
       |
    19 | metric = { name = 'fault.flap.1.detection_time', at_most = 9 }
       |                   ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^ did you mean `fault.flap.detection_time`?
       |
       = note: the pattern is `fault.LABEL.detection_time`; LABEL: flap
       = note: `winstorm help metrics` lists and explains all metrics

    1 error in 1 file
    ");
    let reported = refused("", &["host.client.nbt={ node = 'b' }"]);
    assert_contains(&reported, &["did you mean `node_type`?"]);
    let design = "[vary.design]\nas-it-is = {}\nfast = { 'link.wan.delay' = '1ms' }\n";
    let reported = refused(design, &["vary.desing=fast"]);
    insta::assert_snapshot!(reported, @r"
    error: `vary` has no entry `desing`
     --> --set:1:1
      |
    1 | vary.desing=fast
      | ^^^^^^^^^^^^^^^^ did you mean `design`?

    1 error in 1 file
    ");
}

#[test]
fn a_change_of_the_cluster_registry_is_described() {
    let cluster = r#"
host."node-{1..2}" = { on = "office", also_on = "far", profile = "w2k" }
[cluster.mars]
nodes = ["node-1", "node-2"]
networks = { office = "all", far = "internal" }
quorum = "quorum"
address = "10.0.0.40"
disk.quorum = { letter = "Q" }
[[step]]
at = "30min"
cluster_registry = { key = 'Software\X', value = "Limit", data = 5 }
"#;
    let reported = explain(&plan(cluster, &[]));
    assert!(
        reported.contains(r"the cluster registry is changed: Limit of Software\X set to 5"),
        "{reported}"
    );
}

#[test]
fn what_dns_cannot_use_causes_a_warning_or_an_error() {
    let host = |keys: &str| format!("host.x = {{ on = 'office', {keys} }}\n");
    let zone = |keys: &str| host(&format!("dns_server.zones = [{{ name = 'a.example', {keys} }}]"));
    let step = |what: &str| zone("ttl = '1h'") + &format!("[[step]]\nat = '1h'\n{what}");
    for (more, expected) in [
        (host("dns.search = ['a.example']"), "the host has no DNS server"),
        (host("dns.servers = ['10.0.0.99']"), "without `domain` or `search`"),
        (host("dns = { servers = ['files'], domain = 'a.example' }"), "has no `dns_server`"),
        (host("dns.library = 'musl'"), "only to Samba hosts"),
        (zone("wins_cache = '1h'"), "the zone has no `wins`"),
        (
            step("lookup = { on = 'client', name = 'files', by = 'sockets' }"),
            "none of these hosts has `dns`",
        ),
    ] {
        let notes = plan(&more, &[]).notes;
        assert!(matches!(&notes[..], [one] if one.message.contains(expected)), "{more}{notes:?}");
    }
    for (more, expected) in [
        (host("dns.hosts_file = ['files 10.0.0.9']"), "not a valid hosts file line"),
        (host("dns.order = ['sockets']"), "a separate element of `smb_order`"),
        (host("dns_server.global_names = {}"), "introduced in Windows Server 2008"),
        (host("profile = 'w11', dns_server = {}"), "Windows 11 has no DNS server"),
        (zone("records.a = '10.0.0.300'"), "neither an address nor"),
        (zone("records.'a b' = '10.0.0.3'"), "is not a valid DNS name"),
        (step("set_zone = { on = 'x', zone = 'b.example', wins = [] }"), "has no zone"),
        (step("netbios_off = 'wins'"), "needs NetBIOS"),
        (
            step("lookup = { on = 'client', name = 'files', by = 'locator' }"),
            "names with the suffix 1C",
        ),
    ] {
        assert!(refused(&more, &[]).contains(expected), "{}", refused(&more, &[]));
    }
}
