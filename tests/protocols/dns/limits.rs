//! Tests that the tables of resolvers and servers take any number of names, and that a run reports
//! the limit on aliases.

use crate::lab::{figure, run};

/// A scanner fills the server's cache with over 10,000 answers: it looks up each computer in eleven
/// zones. A file server then moves, and a user keeps getting its old address.
const FULL_CACHE: &str = r#"
title = "a large cache"
duration = "30min"
subnet = { a = "10.1.0.0/16", b = "10.2.0.0/24" }
router.r.on = ["a", "b"]
step = [{ at = "10min", roam = { on = "files", to = "b" } }]

[host]
wins = { on = "a", wins = true, cpu = { registration = "1ms", query = "300us" } }  # Fast, so that no queue builds up.
dns = { on = "a", profile = "w2k3", dns_server.zones = [ZONES] }
"pc-{1..920}" = { on = "a", boot = "1min..2min", nbt.servers = ["wins"] }
user = { on = "a", profile = "w10", nbt = false, dns = { servers = ["dns"], domain = "z0.example" } }
files = { on = "a", nbt.servers = ["wins"] }
SCANNERS

[workload]
scan.lookups = { hosts = "scanner-*", names = "pc-*", in_turn = true, by = "sockets", every = "100ms", distribution = "fixed", from = "3min", until = "5min" }
work.lookups = { hosts = "user", names = "files", every = "1min", distribution = "fixed", cache = false, by = "sockets", from = "7min" }
"#;

/// A DNS server that is far from its WINS server, so that thousands of lookups are in progress.
const DISTANT_WINS: &str = r#"
title = "many lookups at once"
duration = "5min"
subnet = { a = "10.1.0.0/16", b = "10.2.0.0/24" }
link.line = { joins = ["a", "b"], bandwidth = "100Mbit/s", delay = "400ms" }

[host]
wins = { on = "a", wins = true, cpu = { registration = "1ms", query = "300us" } }  # Fast, so that no queue builds up.
"{east,west}-{1..700}" = { on = "a", boot = "1min..2min", nbt.servers = ["wins"] }
dns = { on = "b", profile = "w2k3", dns_server.zones = [{ name = "corp.example", wins = ["wins"] }] }
"scanner-{1..2}" = { on = "b", profile = "w10", nbt = false, dns = { servers = ["dns"], domain = "corp.example" } }

[workload]
east.lookups = { hosts = "scanner-1", names = "east-*", in_turn = true, by = "sockets", every = "1ms", distribution = "fixed", from = "180s", until = "180700ms" }
west.lookups = { hosts = "scanner-2", names = "west-*", in_turn = true, by = "sockets", every = "1ms", distribution = "fixed", from = "180s", until = "180700ms" }
"#;

/// Returns a scenario in which a client looks up a name at the start of a chain of aliases.
fn alias_chain(length: usize) -> String {
    let aliases = String::from_iter((0..length).map(|n| format!("n{n} = 'n{}', ", n + 1)));
    format!(
        "title = 'aliases'\nduration = '5min'\nsubnet.lan = '10.1.0.0/24'
         step = [{{ at = '3min', lookup = {{ on = 'client', name = 'N0#00' }} }}]
         [host.client]\non = 'lan'\nprofile = 'w10'\nnbt = false
         dns = {{ servers = ['dns'], domain = 'corp.example' }}
         [host.dns]\non = 'lan'\nprofile = 'w2019'\nnbt = false
         dns_server.zones = [{{ name = 'corp.example', records = {{ {aliases} n{length} = '10.9.0.1' }} }}]"
    )
}

#[test]
fn a_large_cache_does_not_hide_stale_answers() {
    let (mut zones, mut scanners) = (String::new(), String::new());
    for n in 0..11 {
        zones += &format!("{{ name = 'z{n}.example', wins = ['wins'], wins_cache = '1h' }},");
        scanners += &format!(
            "scanner-{n} = {{ on = 'a', profile = 'w10', nbt = false, \
             dns = {{ servers = ['dns'], domain = 'z{n}.example' }} }}\n"
        );
    }
    let result = run(&FULL_CACHE.replace("ZONES", &zones).replace("SCANNERS", &scanners));
    assert_eq!(figure(&result, "lookup.stale"), 20.0);
}

#[test]
fn any_number_of_lookups_can_wait_for_their_answers() {
    let result = run(DISTANT_WINS);
    assert_eq!(
        (figure(&result, "lookup.count"), figure(&result, "lookup.within_1s")),
        (1400.0, 100.0)
    );
}

#[test]
fn a_run_warns_of_a_chain_of_aliases_that_is_cut_off() {
    for (length, success, warnings) in [(8, 100.0, 0), (9, 0.0, 1)] {
        let result = run(&alias_chain(length));
        assert_eq!(figure(&result, "lookup.success"), success);
        let names_limit = |warning: &&String| warning.contains("limit of 8 aliases");
        assert_eq!(result.warnings.iter().filter(names_limit).count(), warnings);
    }
}
