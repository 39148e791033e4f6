//! Notifications, the directions of a partner, verification, and the rules on which the sources disagree.

use super::{printed, run_with};
use crate::lab::{holds, warnings_of};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;
use winstorm_scenario::metrics::RunResult;

const PULLERS: &str = "title = 'two servers list each other in one direction'
duration = '2h'
subnet.lan = '10.1.0.0/24'
host.north = { on = 'lan', boot = '0s', wins = { pull_from = ['south'], pull_interval = '10min' } }
host.south = { on = 'lan', boot = '0s', wins = { pull_from = ['north'], pull_interval = '10min' } }
host.files = { on = 'lan', boot = '5min', nbt.servers = ['north'] }
expect = [{ goal = 'arrives', within = '1h', server_knows = { server = 'south', name = 'files' } }]
";

fn pushers() -> String {
    let text = PULLERS.replace("pull_from", "push_to").replace(", pull_interval = '10min'", "");
    text + "step = [{ at = '20min', replicate = { on = 'north', direction = 'push' } }]\n"
}

fn by_direction(text: &str) -> String {
    text.replace("wins = { ", "wins = { admits_by_direction = true, ")
}

fn assumes(result: &RunResult, key: &str) -> bool {
    result.doubts.assumptions.iter().any(|assumption| assumption.subject == format!("`{key}`"))
}

// rule: partner/direction
#[test]
fn a_partner_can_be_admitted_in_one_direction_only() {
    for (text, missing) in [(PULLERS.to_string(), "`push_to`"), (pushers(), "`pull_from`")] {
        assert!(holds(&run_with(&text, &[]), "arrives"));
        assert_eq!(warnings_of(&text), "");

        let strict = by_direction(&text);
        assert!(!holds(&run_with(&strict, &[]), "arrives"));
        assert_contains(&warnings_of(&strict), &[&format!("does not list it in {missing}")]);
        assert_contains(&printed(0, "why", &strict, &[]), &[&format!("and not in {missing}")]);
    }
    let other_half = "host.north.wins.push_to=['south']";
    assert!(holds(&run_with(&by_direction(PULLERS), &[other_half]), "arrives"));
}

#[test]
fn check_names_the_missing_half_of_a_push_that_only_a_step_triggers() {
    let text = by_direction(&pushers()).replace("push_to", "push_after_changes = 0, push_to");
    let warnings = warnings_of(&text);
    assert_contains(&warnings, &["north notifies south, which does not list it in `pull_from`"]);
    assert!(!warnings.contains("south notifies"), "{warnings}");
}

// rule: assoc/notification-repeated
#[test]
fn the_first_push_reaches_a_partner_that_has_restarted() {
    let text = "title = 'a push after a restart'
        duration = '1h'
        subnet.lan = '10.1.0.0/24'
        host.files = { on = 'lan', boot = '30min', nbt.servers = ['wins-1'] }
        step = [{ at = '40min', replicate = { on = 'wins-1', direction = 'push' } }]
        [host.'wins-{1..2}']
        on = 'lan'
        profile = 'w2k3'
        boot = '0s'
        wins = { partners = ['wins-{next}'], pull_interval = '2h' }
        [[expect]]
        goal = 'arrives'
        after = '40min'
        within = '1min'
        server_knows = { server = 'wins-2', name = 'files' }";
    for fault in ["power_cut", "crash", "reboot"] {
        let fault = format!("fault=[{{ at = '10min', lasts = '5min', {fault} = 'wins-2' }}]");
        assert!(holds(&run_with(text, &[&fault]), "arrives"), "{fault}");
    }
}

#[test]
fn a_hundred_pushes_at_once_pass_through_a_ring() {
    let push = |number| {
        format!(
            "{{ at = '20min', replicate = {{ on = 'wins-{number}', direction = 'push', propagate = true }} }},"
        )
    };
    let pushes = String::from_iter((1..=100).map(push));
    for profile in ["nt40", "w2k3"] {
        let text = format!(
            "title = 'a ring'
            duration = '1h'
            subnet.lan = '10.1.0.0/16'
            host.'pc-{{1..100}}' = {{ on = 'lan', boot = '10min', nbt.servers = ['wins-{{n}}'] }}
            step = [{pushes}]
            [host.'wins-{{1..100}}']
            on = 'lan'
            profile = '{profile}'
            boot = '0s'
            wins = {{ partners = ['wins-{{previous}}', 'wins-{{next}}'], pull_interval = '12h' }}
            [[expect]]
            always = 'agree'
            from = '25min'
            databases_agree = true"
        );
        assert!(holds(&run_with(&text, &[]), "agree"), "{profile}");
    }
}

#[test]
fn a_push_partner_without_a_trigger_may_pull_but_is_not_notified() {
    let text = "title = 'one direction'
        duration = '3h'
        subnet.lan = '10.1.0.0/24'
        host.hub = { on = 'lan', boot = '0s', wins = { admits_by_direction = true, push_to = ['spoke'] } }
        host.spoke = { on = 'lan', boot = '0s', wins = { pull_from = ['hub'], pull_interval = '2h' } }
        host.'pc-{1..10}' = { on = 'lan', boot = '10min', nbt.servers = ['hub'] }
        [[expect]]
        goal = 'notified'
        within = '20min'
        server_knows = { server = 'spoke', name = 'PC-1#00' }
        [[expect]]
        goal = 'pulled'
        within = '170min'
        server_knows = { server = 'spoke', name = 'PC-1#00' }";
    assert!(holds(&run_with(text, &[]), "notified"));
    let never = run_with(text, &["host.hub.wins.push_after_changes=0"]);
    assert!(holds(&never, "pulled") && !holds(&never, "notified"));
}

#[test]
fn an_import_keeps_an_update_count_of_zero() {
    let dump = "wins server 10.1.0.2 add partner server=10.1.0.3 type=2
        wins server 10.1.0.2 set pushpartnerconfig state=1 server=10.1.0.3 update=0
        wins server 10.1.0.3 add partner server=10.1.0.2 type=1
        wins server 10.1.0.3 set pushparam state=1 update=0";
    let (folder, file) = temp_file("dump.txt", dump);
    let site = folder.path().join("site.toml");
    output_of(0, &["import", arg(&file), "--out", arg(&site)]);
    assert_eq!(read_file(&site).matches("after_changes = 0").count(), 2);
    assert!(!output_of(0, &["check", arg(&site)]).contains("notifies"));
}

// rule: verify/missing
#[test]
fn a_verification_brings_back_a_record_that_was_deleted_on_a_partner() {
    let text = "title = 'a deleted replica'
        duration = '4h'
        subnet.lan = '10.1.0.0/24'
        host.'wins-{1..2}' = { on = 'lan', profile = 'w2k', wins.partners = ['wins-{next}'] }
        host.'{first,second}' = { on = 'lan', nbt.servers = ['wins-1'] }
        host.first.boot = '5min'
        host.second.boot = '10min'
        step = [
            { at = '2h', delete_record = { on = 'wins-2', name = 'FIRST#20' } },
            { at = '3h', check_consistency = { on = 'wins-2' } },
        ]
        [[expect]]
        always = 'gone'
        from = '121min'
        until = '179min'
        server_lacks = { server = 'wins-2', name = 'FIRST#20' }
        [[expect]]
        always = 'back'
        from = '190min'
        server_knows = { server = 'wins-2', name = 'FIRST#20' }";
    let result = run_with(text, &[]);
    assert!(holds(&result, "gone") && holds(&result, "back"));
}

// rule: conflict/challenge/rival-demand
#[test]
fn the_fate_of_two_running_holders_is_a_guess_with_a_key() {
    let text = "title = 'two machines claim one name during a partition'
        duration = '2h'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
        link.wan.joins = ['a', 'b']
        host.wa = { on = 'a', profile = 'w2k', wins = { partners = ['wb'], pull_interval = '10min' } }
        host.wb = { on = 'b', profile = 'w2k', wins = { partners = ['wa'], pull_interval = '10min' } }
        host.x = { on = 'a', profile = 'w2k', computer = 'FILES', boot = '00:25', nbt.servers = ['wa'] }
        host.y = { on = 'b', profile = 'w2k', computer = 'FILES', boot = '00:36', nbt.servers = ['wb'] }
        fault = [{ at = '00:20', lasts = '20min', link_down = 'wan' }]
        expect = [
            { goal = 'one', one_holder = 'FILES#20', after = 'heal', within = '1h' },
            { always = 'agree', databases_agree = true, from = '110min' },
        ]";
    let result = run_with(text, &[]);
    assert!(!holds(&result, "one") && assumes(&result, "demands_rival_release"));
    let other = run_with(text, &["host.w*.wins.demands_rival_release=true"]);
    assert!(holds(&other, "one") && holds(&other, "agree"));
    assert!(!assumes(&other, "demands_rival_release"));
}

const RETIRED: &str = "title = 'the records of a retired server stay active'
duration = '60d'
subnet.lan = '10.1.0.0/24'
host.hub = { on = 'lan', profile = 'w2k3', wins.partners = ['old', 'spoke'] }
host.'{old,spoke}' = { on = 'lan', profile = 'w2k3', wins.partners = ['hub'] }
host.pc = { on = 'lan', profile = 'xp', boot = '5min', nbt.servers = ['old'] }
fault = [{ at = '3h', power_cut = ['old', 'pc'] }]
step = [{ at = '4h', set_partners = { on = 'hub', partners = ['spoke'] } }]
[[expect]]
goal = 'goes'
after = '4h'
within = '58d'
server_lacks = { server = ['hub', 'spoke'], name = 'PC#20' }
";
const TOMBSTONE: &str =
    "step.clean={ at = '30d', tombstone_record = { on = 'hub', name = 'PC#20' } }";

// rule: conflict/challenge/foreign-tombstone
#[test]
fn a_rejected_tombstone_of_a_step_is_a_warning_and_a_guess_with_a_key() {
    let result = run_with(RETIRED, &[TOMBSTONE]);
    assert!(!holds(&result, "goes") && assumes(&result, "foreign_tombstones_replace"));
    assert_contains(&result.warnings.concat(), &["spoke: rejected a step's tombstone of PC<20>"]);
    let why = printed(0, "why", RETIRED, &[TOMBSTONE]);
    assert_contains(&why, &["spoke rejected the tombstone of PC<20> that a step had made on hub"]);

    let other = run_with(RETIRED, &[TOMBSTONE, "host.spoke.wins.foreign_tombstones_replace=true"]);
    assert!(holds(&other, "goes") && !other.warnings.concat().contains("tombstone"));
}

#[test]
fn why_finds_the_rejected_tombstone_behind_a_dispute_and_the_stopped_server_behind_a_lag() {
    let limit = |name| {
        format!("expect=[{{ always = 'x', metric = {{ name = '{name}', at_most = '1d' }} }}]")
    };
    let dispute = printed(0, "why", RETIRED, &[TOMBSTONE, &limit("replication.dispute_time")]);
    assert_contains(&dispute, &["spoke rejected the tombstone of PC<20>"]);

    let accepted = "host.spoke.wins.foreign_tombstones_replace=true";
    let listed = RETIRED.replace("partners = ['spoke']", "partners = ['old', 'spoke']");
    let lag = printed(0, "why", &listed, &[TOMBSTONE, accepted, &limit("replication.lag")]);
    assert_contains(&lag, &["old lost power", "WINS does not run on old"]);
}

#[test]
fn why_does_not_blame_a_stopped_server_for_a_lag_that_ended_without_it() {
    let set = [
        "duration=2d",
        "fault.spoke={ at = '4h', lasts = '10h', power_cut = 'spoke' }",
        "step=[{ at = '5h', tombstone_record = { on = 'hub', name = 'PC#20' } }]",
        "expect=[{ always = 'x', metric = { name = 'replication.lag', at_most = '2h' } }]",
    ];
    let why = printed(0, "why", RETIRED, &set);
    assert!(why.contains("WINS does not run on spoke") && !why.contains("run on old"), "{why}");
}

#[test]
fn why_finds_the_retired_owner_of_a_record_that_does_not_go() {
    let why = printed(0, "why", RETIRED, &[]);
    assert_contains(&why, &["hub keeps its replica of PC<20>, which only old can remove"]);
}
