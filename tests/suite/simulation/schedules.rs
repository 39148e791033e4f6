//! Tests of steps that repeat or have a range, of faults that select parts of the network at random, and of
//! hosts that return to an address.

use crate::lab::{errors_of, events, holds, plan, run, run_seed, stop_at, time_at};
use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use winstorm_base::{SimDuration, SortedSet};
use winstorm_explore::run_keeping_world;
use winstorm_sim::HostId;

const BRANCHES: &str = r#"title = "three branches"
duration = "8h"
subnet."s-{1..4}" = "10.{n}.0.0/24"
link."line-{2..4}".joins = ["s-1", "s-{n}"]
host.laptop = { on = "s-1", address = "10.1.0.77", nbt.servers = ["wins"] }
host.wins = { on = "s-1", wins = true }
host."pc-{2..4}" = { on = "s-{n}", switch = "sw-{n}", nbt = { servers = ["wins"], node_type = "P" } }
"#;
const LOOKUP: &str = "lookup = { on = 'pc-2', name = 'wins' }";

/// Returns the times of the steps, in whole minutes, if the scenario has one with the keys `timing`.
fn minutes_of(timing: &str, seed: u64) -> Vec<u64> {
    let text = format!("{BRANCHES}[[step]]\n{timing}\n{LOOKUP}");
    events(&text, seed, &["step"]).iter().map(|event| event.at as u64 / 60).collect()
}

#[test]
fn a_step_repeats_as_a_fault_does() {
    assert_eq!(minutes_of("at = '01:00'\nevery = '2h'", 1), [60, 180, 300, 420]);
    assert_eq!(minutes_of("at = '01:00'\nevery = '2h'\nuntil = '05:00'", 1), [60, 180]);
    assert_eq!(minutes_of("every = '3h'", 1), [180, 360]);
    let times = minutes_of("every = '20min..40min'", 1);
    let gaps = SortedSet::from_iter(times.windows(2).map(|pair| pair[1] - pair[0]));
    assert!(gaps.len() > 3 && gaps.iter().all(|gap| (20..=40).contains(gap)), "{times:?}");

    let bundle = format!(
        "{BRANCHES}[[step]]\nevery = '3h'\neach_of = [{{ {LOOKUP} }}, {{ at = '1h', {LOOKUP} }}]"
    );
    let times =
        Vec::from_iter(events(&bundle, 1, &["step"]).iter().map(|event| event.at as u64 / 3600));
    assert_eq!(times, [1, 3, 4, 6, 7]);
}

#[test]
fn steps_and_repeating_faults_can_start_within_a_range() {
    let mut firsts = [SortedSet::new(), SortedSet::new(), SortedSet::new()];
    for seed in 1..=6 {
        let [once] = minutes_of("at = '01:00..02:00'", seed)[..] else { panic!("one step") };
        let repeated = minutes_of("at = '01:00..02:00'\nevery = '4h'", seed);
        assert_eq!(repeated, [repeated[0], repeated[0] + 240]);
        let fault =
            "[[fault]]\nat = '01:00..02:00'\nevery = '4h'\nlasts = '1min'\nlink_down = 'line-2'";
        let result = run_seed(&format!("{BRANCHES}{fault}"), seed);
        let [first, second] = &result.faults[..] else { panic!("two occurrences") };
        assert_eq!(second.from.since(first.from), SimDuration::from_hours(4));
        for (seen, minute) in
            firsts.iter_mut().zip([once, repeated[0], first.from.as_secs_f64() as u64 / 60])
        {
            assert!((60..=120).contains(&minute), "{minute}");
            seen.insert(minute);
        }
    }
    assert!(firsts.iter().all(|seen| seen.len() > 3), "{firsts:?}");
}

#[test]
fn a_goal_is_checked_after_every_repetition() {
    let text = format!(
        "{BRANCHES}[[step]]\nlabel = 'ask'\nevery = '1h'\n{LOOKUP}\n\
         [[expect]]\ngoal = 'found'\nafter = 'ask'\nwithin = '1min'\nhosts_resolve = {{ hosts = 'pc-2', name = 'wins' }}\n"
    );
    assert!(holds(&run(&text), "found"));
    let fault = "[[fault]]\nat = '03:30'\nlasts = '1h'\nlink_down = 'line-2'";
    assert!(!holds(&run(&(text + fault)), "found"));
}

#[test]
fn why_finds_the_repetition_that_stopped_a_host() {
    let here = Workspace::with(&[]);
    let more = "step = [\n\
                { label = 'off', at = '01:00..01:10', every = '2h', shut_down = 'pc-3' },\n\
                { at = '02:00', every = '2h', boot = 'pc-3' },\n\
                { at = '05:30', lookup = { on = 'pc-2', name = 'pc-3' } },\n]\n\
                fault = [{ at = '04:30', reboot = 'pc-3', lasts = '1min' }]\n\
                expect = [{ always = 'found', lookup_success.at_least = '100%' }]";
    here.write("branches.toml", &format!("{BRANCHES}{more}"));
    let explanation = here.run(0, "why branches.toml").stdout;
    let words = Vec::from_iter(explanation.split_whitespace()).join(" ");
    assert_contains(&words, &["pc-3 was shut down at 05:", "by the step `off`"]);
}

#[test]
fn a_frequent_step_is_marked_once_in_a_chart_and_crowds_no_event_out_of_the_timeline() {
    let here = Workspace::with(&[]);
    let steps = format!(
        "step = [{{ every = '1min', {LOOKUP} }}, {{ at = '07:50:30', roam = {{ on = 'laptop', to = 's-2' }} }}]"
    );
    here.write("branches.toml", &format!("{BRANCHES}{steps}"));
    here.run(0, "run branches.toml --out out");
    assert_contains(&here.read("out/timeline.txt"), &["changes its IP address"]);
    let chart = here.read("out/charts/queue.svg");
    assert!((1..100).contains(&chart.matches("<polyline").count()));
}

#[test]
fn impossible_repetitions_are_errors() {
    for (timing, error) in [
        ("every = '1ms'", "a run can have at most 100,000 repetitions"),
        ("every = '0s'", "`every` must be greater than zero"),
        ("at = '01:00'\nuntil = '02:00'", "`until` requires `every`"),
        ("at = '03:00'\nevery = '1h'\nuntil = '02:00'", "the repetition ends before it starts"),
        (
            "at = '01:00..03:00'\nevery = '1h'\nuntil = '02:00'",
            "the repetition can end before it starts",
        ),
        ("at = '22:00..04:00'", "did you mean `22:00..1d 04:00`"),
        ("at = '07:00..09:00'", "is after the end of the run"),
        (
            "every = '1h'\nwhen.message = { from = 'pc-2' }",
            "a step that waits for an event cannot repeat",
        ),
    ] {
        assert_contains(&errors_of(&format!("{BRANCHES}[[step]]\n{timing}\n{LOOKUP}")), &[error]);
    }
    let goal = "[[step]]\nlabel = 'off'\nevery = '1h'\nshut_down = 'laptop'\n\
                [[expect]]\ngoal = 'x'\nafter = 'off'\nwithin = '1min'\nlookup_success.at_least = '1%'";
    assert_contains(
        &errors_of(&format!("{BRANCHES}{goal}")),
        &["a goal cannot follow a repeating step"],
    );
}

#[test]
fn one_of_selects_parts_of_the_network_anew_for_each_occurrence() {
    for fault in [
        "link_down = 'one of line-*'",
        "router_down = 'one of s-{2..4}-router'",
        "subnet_down = 'one of s-{2..4}'",
        "switch_down = 'one of sw-*'",
        "loss = { on = 'one of line-*', odds = '100%' }",
        "loss = { on = 'one of s-{2..4}', odds = '100%' }",
        "loss = { on = 'one of pc-*', odds = '100%' }",
        "delay = { on = 'one of line-{2..4}', by = '3min' }",
        "link_down = '2 of line-*'",
    ] {
        let mut text = format!("{BRANCHES}[[fault]]\nevery = '1h'\nlasts = '10min'\n{fault}\n");
        for site in 2..=4 {
            text += &format!(
                "[[step]]\nat = '01:01'\nevery = '1h'\nlookup = {{ on = 'pc-{site}', name = 'wins' }}\n"
            );
            for hour in 1..8 {
                text += &format!(
                    "[[expect]]\nalways = '{site} at {hour}'\nfrom = '{hour}h'\nuntil = '{hour}h 30min'\n\
                     hosts_resolve = {{ hosts = 'pc-{site}', name = 'wins' }}\n"
                );
            }
        }
        let result = run(&text);
        assert_eq!(result.faults.len(), 7);
        for (hour, span) in (1..).zip(&result.faults) {
            let named =
                Vec::from_iter((2..=4).filter(|site| span.hit.contains(&format!("-{site}"))));
            let failing = Vec::from_iter(
                (2..=4).filter(|site| !holds(&result, &format!("{site} at {hour}"))),
            );
            assert_eq!(failing, named, "{fault}: {}", span.description);
            assert_eq!(named.len(), if fault.contains("2 of") { 2 } else { 1 });
        }
        assert!(result.faults.iter().any(|span| span.hit != result.faults[0].hit), "{fault}");
    }
    let mixed = format!("{BRANCHES}[[fault]]\nat = '1h'\nlink_down = ['one of line-*', 'line-2']");
    assert_contains(&errors_of(&mixed), &["a random selection cannot be combined"]);
}

#[test]
fn a_host_returns_to_its_first_address_and_to_those_of_earlier_moves() {
    let moves =
        [("s-2", "10.2.0.100"), ("s-1", "10.1.0.77"), ("s-2", "10.2.0.100"), ("s-1", "10.1.0.77")];
    let mut text = BRANCHES.to_string();
    for (hour, (to, address)) in (1..).zip(moves) {
        text += &format!(
            "[[step]]\nat = '{hour}h'\nroam = {{ on = 'laptop', to = '{to}', address = '{address}' }}\n"
        );
    }
    for (hour, (_, address)) in (1..).zip(moves) {
        let options = stop_at(time_at(&format!("{hour}h 1min")));
        let (_, world) = run_keeping_world("", &plan(&text), options).expect("it runs");
        assert_eq!(world.host(HostId(0)).address().to_string(), address);
    }

    let follower = |to: &str, address: &str| {
        format!(
            "{text}[[step]]\nat = '5h'\nroam = {{ on = 'pc-3', to = '{to}', address = '{address}' }}"
        )
    };
    plan(&follower("s-2", "10.2.0.100"));
    assert_contains(
        &errors_of(&follower("s-1", "10.1.0.77")),
        &["already belongs to host `laptop`"],
    );
    assert_contains(&errors_of(&follower("s-1", "10.2.0.100")), &["is outside subnet `s-1`"]);
}

#[test]
fn a_step_under_another_name_leads_to_the_right_key() {
    for (keys, hint) in [("reboot = 'pc-2'", "fault"), ("move = { on = 'laptop' }", "`roam`")] {
        assert_contains(&errors_of(&format!("{BRANCHES}[[step]]\nat = '1h'\n{keys}")), &[hint]);
    }
}
