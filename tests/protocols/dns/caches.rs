//! Tests every DNS cache against the table in `docs/protocols/dns.md`, and the race between the sources of
//! systemd-resolved.

use crate::dns::{found, lookup_step, step};
use crate::lab::{figure, run, run_seed, warnings_of};

const RESOLVED: &str = "dns.library = 'resolved'\n";

/// Returns a scenario in which a Linux client asks the last of `servers`. Each is given by its
/// software, and forwards to the one before it. The first has the zone, with this `ttl`.
fn chain(servers: &[&str], ttl: &str) -> String {
    let mut text = "title = 'caches'\nduration = '6h'\nsubnet.lan = '10.1.0.0/24'\n".to_string();
    let mut source = format!(
        "zones = [{{ name = 'corp.example', ttl = '{ttl}', records.two = ['10.9.0.1', '10.9.0.2'] }}]"
    );
    for (index, software) in servers.iter().enumerate() {
        text += &format!(
            "[host.ns{index}]\non = 'lan'\nprofile = 'w2019'\nnbt = false
             dns_server = {{ software = '{software}', {source} }}\n"
        );
        source = format!("forwarders = ['ns{index}']");
    }
    let last = servers.len() - 1;
    text + &format!(
        "[host.client]\non = 'lan'\nprofile = 'samba'\nnbt = false
         dns.servers = ['ns{last}']\ndns.domain = 'corp.example'\n"
    )
}

/// Asserts that a name which is added just after a failed lookup stays unknown for `minutes`.
#[track_caller]
fn assert_unknown_for(minutes: u32, scenario: &str) {
    let add = "set_zone = { on = 'ns0', zone = 'corp.example', records.new = '10.9.0.6' }";
    let expiry = 600 + 60 * minutes;
    let lookups =
        [600, expiry - 10, expiry + 10].map(|at| lookup_step(&format!("{at}s"), "NEW#00"));
    let result = run(&[scenario, &step("605s", add), &lookups.concat()].concat());
    assert_eq!(found(&result), "- - 6", "{scenario}");
}

/// Returns the last digit of the first address of each of 40 lookups, which are 10 s apart.
fn first_addresses(scenario: &str, seed: u64) -> String {
    let lookups = (60..100).map(|tens| lookup_step(&format!("{tens}0s"), "TWO#00"));
    let text = scenario.to_string() + &String::from_iter(lookups);
    let firsts = found(&run_seed(&text, seed)).replace(' ', "");
    assert_eq!(firsts.len(), 40);
    firsts
}

#[test]
fn a_negative_answer_is_kept_for_its_ttl_up_to_the_limit_of_the_cache() {
    for (ttl, minutes) in [("10min", 10), ("1h", 60), ("5h", 300)] {
        for (software, limit) in [
            ("dnsmasq", u32::MAX),
            ("other", u32::MAX),
            ("bind", 180),
            ("windows", 15),
            ("samba", 0),
        ] {
            assert_unknown_for(limit.min(minutes), &chain(&["windows", software], ttl));
        }
        assert_unknown_for(minutes.min(120), &(chain(&["windows"], ttl) + RESOLVED));
    }
}

#[test]
fn the_limit_can_be_set_on_a_server_that_forwards() {
    let limited =
        |servers| chain(servers, "1h").replace("'bind'", "'bind', negative_cache_life = '7min'");
    // The limit also shortens the TTL that the next cache receives.
    assert_unknown_for(7, &limited(&["windows", "bind", "dnsmasq"]));
    assert!(warnings_of(&limited(&["bind"])).contains("has no `forwarders`"));
}

#[test]
fn a_chain_of_caches_counts_the_negative_ttl_down() {
    // The later caches are filled again 10 s before the first one expires.
    let flush = step("30min", "flush_dns = ['ns2', 'client']");
    assert_unknown_for(60, &(chain(&["windows", "bind", "dnsmasq"], "1h") + RESOLVED + &flush));
}

#[test]
fn a_server_failure_is_not_cached() {
    let outage = "[[fault]]\nat = '5min'\nlasts = '10min'\npower_cut = 'ns0'";
    let lookups = ["10min", "25min"].map(|at| lookup_step(at, "TWO#00")).concat();
    assert_eq!(found(&run(&(chain(&["other", "dnsmasq"], "1h") + outage + &lookups))), "- 1");
}

#[test]
fn addresses_alternate_or_keep_their_order() {
    for (servers, ttl, pattern) in [
        (&["windows"][..], "1h", "12"),
        (&["dnsmasq"], "1h", "12"),
        (&["samba"], "1h", "11"),
        (&["other"], "1h", "11"),
        (&["other", "dnsmasq"], "1h", "12"),
        (&["other", "windows"], "1h", "12"),
        (&["windows", "other"], "1h", "11"),
        // Without a cached answer, the order is that of the zone's server.
        (&["windows", "samba"], "1h", "12"),
        (&["windows", "dnsmasq"], "1s", "12"),
        (&["other", "dnsmasq"], "1s", "11"),
    ] {
        assert_eq!(first_addresses(&chain(servers, ttl), 1), pattern.repeat(20), "{servers:?}");
    }
    let fixed =
        chain(&["bind", "dnsmasq"], "1h").replace("software", "round_robin = false, software");
    assert_eq!(first_addresses(&fixed, 1), "1".repeat(40));
}

#[test]
fn a_random_order_follows_the_seed_and_no_other_host() {
    let bystander = "[host.a]\non = 'lan'\nprofile = 'samba'\ndns_server.software = 'bind'\n";
    for text in [
        chain(&["bind"], "1h"),
        chain(&["other", "bind"], "1h"),
        chain(&["other"], "1h") + RESOLVED,
    ] {
        let firsts = first_addresses(&text, 1);
        assert!((10..=30).contains(&firsts.matches('1').count()), "{firsts}");
        assert!(firsts.contains("11") && firsts.contains("22"), "{firsts}");
        assert_ne!(first_addresses(&text, 2), firsts);
        assert_eq!(first_addresses(&(text + bystander), 1), firsts);
    }
}

#[test]
fn systemd_resolved_asks_dns_and_its_neighbors_at_once() {
    let neighbor = "[host.two]\non = 'lan'\naddress = '10.1.0.7'\nprofile = 'w11'\ndns = true\n";
    let text = chain(&["other"], "0s") + RESOLVED + neighbor;
    assert_eq!(first_addresses(&text, 1), "1".repeat(40), "a prompt DNS server always wins");

    let result =
        run(&(text + &step("5min", "shut_down = 'ns0'") + &lookup_step("10min", "TWO#00")));
    assert_eq!(found(&result), "7");
    assert!((0.02..0.3).contains(&figure(&result, "lookup.time")));
}
