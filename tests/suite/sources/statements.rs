//! Warnings and causes state only what has happened in the run.

use super::{printed, run_with};
use crate::support::assert_contains;
use crate::support::files::read_file;
use winstorm_test_support::root;

#[test]
fn a_fault_that_did_harm_without_dropping_a_packet_has_touched_something() {
    let text = "title = 'a master browser loses power'
        duration = '2h'
        subnet.lan = '10.1.0.0/24'
        host.one = { on = 'lan', profile = 'samba', browser.os_level = 65 }
        host.two = { on = 'lan', profile = 'samba', boot = '10min', browser = true }";
    for fault in ["power_cut", "crash", "pause"] {
        let result = run_with(text, &[&format!("fault=[{{ at = '1h', {fault} = 'one' }}]")]);
        assert!(!result.warnings.concat().contains("touched nothing"), "{fault}");
    }
}

#[test]
fn why_does_not_claim_that_a_client_has_used_an_address_that_it_was_only_given() {
    let text = "title = 'a private adapter is registered in WINS'
        duration = '1h'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24', cradle = '192.168.55.0/24' }
        router.r.on = ['a', 'b']
        host.wins = { on = 'a', wins = true }
        host.desk = { on = ['a', 'cradle'], profile = 'w95', boot = '2min', nbt.servers = ['wins'] }
        host.pc = { on = 'b', boot = '2min', nbt.servers = ['wins'] }
        step = [{ at = '10min', lookup = { on = 'pc', name = 'desk' } }]
        expect = [{ always = 'private', answer = { name = 'desk', lacks = ['192.168.55.10'] } }]";
    let why = printed(0, "why", text, &[]);
    assert_contains(&why, &["has registered its adapter 192.168.55.10 with WINS"]);
    assert!(!why.contains("uses its address"), "{why}");
}

#[test]
fn why_does_not_claim_that_a_remote_member_replaces_one_of_a_full_list() {
    let text = "title = 'the 26th controller'
        duration = '3h'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
        router.r.on = ['a', 'b']
        host.wins-a = { on = 'a', wins.partners = ['wins-b'] }
        host.wins-b = { on = 'b', wins.partners = ['wins-a'] }
        host.'bdc-{1..25}'.on = 'a'
        host.'bdc-{1..25}'.boot = '2min..10min'
        host.'bdc-{1..25}'.nbt = { servers = ['wins-a'], domain = 'CORP', role = 'bdc' }
        host.far = { on = 'b', boot = '50min', nbt = { servers = ['wins-b'], domain = 'CORP', role = 'bdc' } }
        host.pc = { on = 'a', nbt.servers = ['wins-a'] }
        step = [{ at = '170min', lookup = { on = 'pc', name = 'CORP#1C' } }]
        expect = [{ always = 'listed', answer = { name = 'CORP#1C', hosts = 'pc', contains = ['far'] } }]";
    let why = printed(0, "why", text, &[]);
    assert_contains(&why, &["a member from another server gets only a free place"]);
    assert!(!why.contains("replaces an older"), "{why}");
}

#[test]
fn why_tells_the_story_of_a_returning_laptop_in_its_order() {
    let text = "title = 'a laptop returns before its new record has replicated'
        duration = '8h 50min'
        seed = 47
        subnet = { s-1 = '10.1.0.0/23', s-2 = '10.2.0.0/23', s-3 = '10.3.0.0/23' }
        link = { line-2.joins = ['s-1', 's-2'], line-3.joins = ['s-1', 's-3'] }
        host.wins-1 = { on = 's-1', wins.partners = ['wins-2'] }
        host.wins-2 = { on = 's-2', wins.partners = ['wins-1'] }
        host.pc-2-1 = { on = 's-2', nbt.servers = ['wins-2'] }
        host.lap-7 = { on = 's-1', nbt.servers = ['wins-1', 'wins-2'] }
        step = [{ at = '8h', lookup = { on = 'pc-2-1', name = 'lap-7' } }]
        fault = [{ at = '4h 10min', lasts = '10min', link_down = 'line-2' }]
        expect = [{ always = 'works', lookup_success.at_least = '100%', from = '7h 35min' }]
        [workload.move]
        roaming = { hosts = 'lap-*', to = 's-*', every = '3h', from = '20min', until = '4h 50min' }";
    let why = printed(0, "why", text, &[]);
    assert_contains(
        &why,
        &["At 04:19", "registered with wins-2", "At 04:41", "answered its challenge"],
    );
    for false_statement in ["old address", "new address", "pulls only higher"] {
        assert!(!why.contains(false_statement), "{why}");
    }
}

#[test]
fn the_limits_say_that_a_profile_has_only_the_defects_of_the_gallery() {
    let page = read_file(root().join("docs/protocols/validation.md"));
    assert_contains(&page, &["A profile has only those defects"]);
}
