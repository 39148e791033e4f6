//! Tests that a run which resumes from a snapshot has the same result as one from time zero.

use crate::harsh::network::Family;
use crate::harsh::scenario::Scenario;
use crate::lab::{plan, run_plan, running_scenarios, time_at};
use std::sync::Arc;
use winstorm::language::{Keyword, Kind, key, keyword};
use winstorm::plugin::{InstalledService, Keywords, Plugin};
use winstorm::sim::{Cloner, Handle, HostContext, Service, StopKind};
use winstorm_base::{Fork, RngFactory, RngStream, SimDuration, SimTime};
use winstorm_explore::{EarlyEnd, RunOptions, Snapshots};
use winstorm_language::document::write_value;
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Edit, Plan};
use winstorm_test_size::sized;
use winstorm_test_support::digests::on_two_threads;
use winstorm_test_support::lab;

const OFFICE: &str = r#"
title = "an office"
duration = "2h"
subnet.lan = "10.1.0.0/24"
host.wins = { on = "lan", wins.commit = "strict" }
host."pc-{1..3}" = { on = "lan", boot = "1min..2min", nbt = { servers = ["wins"], node_type = "P" } }
workload.day.lookups = { hosts = "pc-*", names = "pc-*", every = "1min", from = "3min" }
"#;
const EARLY_FAULT: &str = "[[fault]]\nat = '10min'\nlasts = '1min'\npower_cut = 'pc-1'\n";
const LATE_FAULT: &str = "[[fault]]\nat = '65min'\nlasts = '15min'\npower_cut = 'wins'\n";

fn recording_all<'a>() -> RunOptions<'a> {
    RunOptions { lanes: true, details: true, ..RunOptions::default() }
}

/// Runs `plan` with a snapshot at each of `times`, and checks that they do not change the result.
fn snapshots_at(times: impl IntoIterator<Item = SimTime>, plan: &Arc<Plan>) -> Snapshots {
    let mut snapshots = Snapshots::at(times, 3);
    let result = run_plan(plan, RunOptions { snapshots: Some(&mut snapshots), ..recording_all() });
    assert_same(result, &run_plan(plan, recording_all()));
    snapshots
}

/// Takes a snapshot after each eighth of the run.
fn snapshots_of(plan: &Arc<Plan>) -> Snapshots {
    snapshots_at((1..8).map(|eighths| SimTime(plan.duration.0 / 8 * eighths)), plan)
}

/// Checks a run that may resume from `snapshots`, and returns the number of events that it saved.
fn check_with(
    plan: &Arc<Plan>,
    snapshots: &Snapshots,
    change: impl Fn(&mut RunOptions<'_>),
) -> u64 {
    let [branch, from_zero] = [Some(snapshots), None].map(|resumes_from| {
        let mut options = RunOptions { resumes_from, ..recording_all() };
        change(&mut options);
        run_plan(plan, options)
    });
    let saved = branch.work.inherited_events;
    assert_same(branch, &from_zero);
    saved
}

fn check(plan: &Arc<Plan>, snapshots: &Snapshots) -> u64 {
    check_with(plan, snapshots, |_| {})
}

/// Compares the digests, metrics, verdicts, lanes and everything else.
fn assert_same(mut branch: RunResult, from_zero: &RunResult) {
    branch.work.inherited_events = 0;
    if format!("{branch:?}") != format!("{from_zero:?}") {
        let [ours, theirs] = [&branch, from_zero].map(|result| format!("{result:#?}"));
        let same = ours.lines().zip(theirs.lines()).take_while(|(a, b)| a == b).count();
        let around = |text: &str| {
            Vec::from_iter(text.lines().skip(same.saturating_sub(8)).take(12)).join("\n")
        };
        panic!("`{}` has\n{}\ninstead of\n{}", branch.title, around(&ours), around(&theirs));
    }
}

/// Branches a harsh scenario in several ways. Returns for each way whether a snapshot was used.
fn check_harsh(family: Family, seed: u64) -> [bool; 4] {
    let random = &mut RngFactory::new(seed).stream("branches");
    let mut scenario = Scenario::draw(family, seed);
    scenario.load();
    let faults = scenario.entries.iter().filter(|entry| entry.is_fault).count();
    let added = (random.between(1, 2) as usize).min(faults);
    let mut without_added = scenario.clone();
    without_added.entries.drain(faults - added..faults);
    let (parent, child) = (without_added.load(), scenario.load());

    // These times fall within bursts of faults, when the most is in flight.
    let mut times = Snapshots::fault_times(&child, seed);
    times.truncate(12);
    let fork = Fork::new(times.last().map_or(SimTime::ZERO, |&at| at + SimDuration(1000)), seed);
    let skipped = random.below(faults as u64) as usize;
    let snapshots = &snapshots_at(times, &parent);
    let saved = [
        check(&child, snapshots),
        check_with(&parent, snapshots, |options| options.skipped = vec![skipped]),
        check_with(&parent, snapshots, |options| options.fork = fork),
        // If a branch had changed its parent, the same branch would now turn out differently.
        check(&child, snapshots),
    ];
    saved.map(|events| events > 0)
}

#[test]
#[allow(clippy::disallowed_methods, reason = "the environment selects the number of scenarios")]
fn branches_of_random_scenarios_equal_runs_from_zero_and_leave_their_parent_alone() {
    let default = sized(30, 1);
    let count = std::env::var("WINSTORM_RANDOM_SCENARIOS").map_or(default, |n| n.parse().unwrap());
    let cases =
        Vec::from_iter((0..count).flat_map(|seed| Family::ALL.map(|family| (family, seed))));
    let resumed = on_two_threads(&cases, |&(family, seed)| check_harsh(family, seed));
    for way in 0..4 {
        let count = resumed.iter().filter(|ways| ways[way]).count();
        println!("way {way}: {count} of {} branches used a snapshot", cases.len());
        assert!(3 * count >= cases.len());
    }
}

#[test]
fn branches_with_routines_repeating_steps_and_random_links_equal_runs_from_zero() {
    let week = r#"
title = "three days"
duration = "3d"
subnet."s-{1..3}" = "10.{n}.0.0/24"
link."line-{2..3}".joins = ["s-1", "s-{n}"]
host.wins = { on = "s-1", wins = true }
host."pc-{1..3}" = { on = "s-{n}", nbt.servers = ["wins"] }
workload.office.routine = { hosts = "pc-*", starts = "07:00..11:00", stops = "17:00..19:00" }
[[fault]]
at = "08:00..12:00"
every = "3h..9h"
lasts = "1h"
link_down = "one of line-*"
"#;
    let step = "[[step]]\nat = '08:00..12:00'\nevery = '1h..3h'\nlookup = { on = 'pc-2', name = 'pc-3' }\n";
    let outage = "[[fault]]\nat = '1d 16:00'\nlasts = '8h'\npower_cut = 'pc-2'\n";
    for text in [week.to_string(), format!("{week}{step}")] {
        let parent = plan(&text);
        let snapshots = &snapshots_of(&parent);
        assert!(check(&plan(&format!("{text}{outage}")), snapshots) > 0);
        for at in ["09:30", "1d 12:00"] {
            check_with(&parent, snapshots, |options| options.fork = Fork::new(time_at(at), 1));
        }
    }
}

#[test]
fn steps_that_are_added_to_a_snapshot_change_only_the_digests() {
    let cases =
        Vec::from_iter((0..sized(30, 2)).flat_map(|seed| Family::ALL.map(|family| (family, seed))));
    let resumed = on_two_threads(&cases, |&(family, seed)| {
        let mut scenario = Scenario::draw(family, seed);
        let whole = scenario.load();
        let steps = whole.source.document().items("step");
        let index = RngFactory::new(seed).stream("step").below(steps.len().max(1) as u64) as usize;
        let Some(step) = steps.get(index) else { return false };
        let Ok(parent) = whole.varied(&[Edit::remove(format!("step.{}", index + 1))]) else {
            return false;
        };
        let Ok(child) = parent.varied(&[Edit::AddStep { entry: write_value(step) }]) else {
            return false;
        };
        let (parent, child) = (Arc::new(parent), Arc::new(child));

        let at = child.steps.last().expect("the added step").at;
        let mut snapshots = Snapshots::at([at], 0).with_spare_steps(5);
        run_plan(&parent, RunOptions { snapshots: Some(&mut snapshots), ..recording_all() });
        let [branch, from_zero] = [Some(&snapshots), None].map(|resumes_from| {
            let mut result = run_plan(&child, RunOptions { resumes_from, ..recording_all() });
            result.work.host_digests.clear();
            RunResult { digest: 0, ..result }
        });
        let has_resumed = branch.work.inherited_events > 0;
        assert_same(branch, &from_zero);
        has_resumed
    });
    assert!(
        4 * resumed.iter().filter(|&&has_resumed| has_resumed).count() >= cases.len(),
        "{resumed:?}"
    );
}

#[test]
fn the_steps_of_an_operator_can_be_added_to_a_snapshot() {
    let cluster = "title = 'a pair'\nduration = '4min'\nsubnet.lan = '10.1.0.0/24'\n\
                   host.'{a,b}' = { on = 'lan', profile = 'w2019' }\n\
                   [cluster.prod]\nnodes = ['a', 'b']\nnetworks.lan = 'all'\n\
                   group.shop.resource.ag.type = 'availability-group'";
    let parent = Arc::new(plan(cluster).varied(&[]).unwrap());
    let at = SimTime::ZERO + SimDuration::from_mins(3);
    let mut snapshots = Snapshots::at([at], 0).with_spare_steps(1);
    run_plan(&parent, RunOptions { snapshots: Some(&mut snapshots), ..recording_all() });
    for keys in [
        "move_group = { group = 'shop', to = 'b' }",
        "online_group = 'shop'",
        "start_cluster_service = { on = 'b', switches = ['fixquorum'] }",
        "pause_node = { node = 'a', drain = true }",
        "shut_down = 'a'",
    ] {
        let child = Arc::new(parent.varied(&[Edit::step(at, keys)]).unwrap());
        let branch =
            run_plan(&child, RunOptions { resumes_from: Some(&snapshots), ..recording_all() });
        assert!(branch.work.inherited_events > 0, "{keys}");
    }
}

#[test]
#[ignore = "runs the shipped scenarios four times"]
fn every_shipped_scenario_can_be_forked_from_a_snapshot() {
    on_two_threads(&running_scenarios(), |path| {
        let plan = lab::plan_of(&winstorm::plugins(), path, &[]);
        if plan.hosts.len() <= 100
            && !plan.has_programs()
            && plan.duration <= SimDuration::from_hours(12)
        {
            let fork = Fork::new(SimTime(plan.duration.0 / 3), 1);
            let snapshots = snapshots_of(&plan);
            check_with(&plan, &snapshots, |options| options.fork = fork);
            let may_use_redb = plan.text.contains("redb") || plan.text.contains("cluster");
            assert!(snapshots.times().count() == 7 || may_use_redb, "{}", path.display());
        }
    });
}

#[test]
fn faults_can_be_added_one_after_the_other_and_moved() {
    let heal =
        "[[expect]]\ngoal = 'back'\nafter = 'heal'\nwithin = '10min'\nregistered.hosts = 'pc-*'\n";
    let first = format!("{OFFICE}{heal}{EARLY_FAULT}");
    let of_first = snapshots_of(&plan(&first));

    let second = first + LATE_FAULT;
    let mut of_second = Snapshots::at(of_first.times(), 0);
    let options = RunOptions {
        resumes_from: Some(&of_first),
        snapshots: Some(&mut of_second),
        ..recording_all()
    };
    let saved = run_plan(&plan(&second), options).work.inherited_events;
    assert!(saved > 0 && of_second.times().eq(of_first.times()));

    let third = second.clone() + &LATE_FAULT.replace("65min", "95min");
    assert!(check(&plan(&third), &of_second) > saved);
    assert_eq!(check(&plan(&second.replace("65min", "90min")), &of_second), saved);
}

#[test]
fn a_run_with_another_past_starts_from_zero() {
    let until_heal =
        "[[expect]]\nalways = 'found'\nuntil = 'heal'\nlookup_success.at_least = '50%'\n";
    let text = format!("{OFFICE}{until_heal}{EARLY_FAULT}");
    let snapshots = &snapshots_of(&plan(&text));
    assert!(check(&plan(&text), snapshots) > 0);
    assert_eq!(check_with(&plan(&text), snapshots, |options| options.seed = Some(7)), 0);
    for other in [
        text.replace("strict", "lazy"),
        text.replace("power_cut", "pause"),
        // The expectation now covers lookups that the snapshots have not counted.
        text.clone() + LATE_FAULT,
        text.clone()
            + "[[fault]]\nat = '1h'\nmanual = true\nrestore = { on = 'wins', image = '5min' }",
        text.clone() + &format!("{LATE_FAULT}manual = true\n").repeat(4),
    ] {
        assert_eq!(check(&plan(&other), snapshots), 0, "{other}");
    }
}

/// A service that wakes at random times, and is cloned as well as its author has managed.
#[derive(Clone, Debug)]
struct Sleeper {
    author: String,
    rng: RngStream,
    wakes_at: Option<SimTime>,
}

impl Service for Sleeper {
    fn try_clone(&self, cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        let mut copy = self.clone();
        match &*self.author {
            "careful" => copy.rng.rebind(cloner),
            "forgetful" => {}
            _ => return None,
        }
        Some(Box::new(copy))
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.on_deadline(cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.wakes_at
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        self.wakes_at = Some(cx.time() + self.rng.exponential(SimDuration::from_mins(5)));
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {
        self.wakes_at = None;
    }
}

const SLEEPS: Keyword<InstalledService> = keyword(key("sleeps", Kind::Switch, ""), "", |_, _| {
    Some(InstalledService::new("sleeps".into(), |plan, host, world, _| {
        let rng = world.rng_factory().stream("sleeper");
        let sleeper = Sleeper { author: plan.name_of(host).into(), rng, wakes_at: None };
        world.add_service(host, Box::new(sleeper));
    }))
});

static SLEEPER: Plugin = Plugin {
    keywords: Keywords { hosts: &[SLEEPS], ..Keywords::EMPTY },
    ..Plugin::named("sleeper")
};

#[test]
fn a_world_that_cannot_be_cloned_is_replayed() {
    let plugins = winstorm::plugins().with(&SLEEPER).unwrap();
    for (host, can_be_cloned) in [
        ("careful = { on = 'lan', sleeps = true }", true),
        ("forgetful = { on = 'lan', sleeps = true }", false),
        ("unwilling = { on = 'lan', sleeps = true }", false),
        ("second = { on = 'lan', wins.store = 'redb' }", false),
    ] {
        let plan = lab::plan(&plugins, &format!("plugins = ['sleeper']{OFFICE}host.{host}"));
        let fork = Fork::new(time_at("1h"), 0);
        let saved = check_with(&plan, &snapshots_of(&plan), |options| options.fork = fork);
        assert_eq!(saved > 0, can_be_cloned, "{host}");
    }
}

#[test]
fn a_run_ends_early_only_after_a_certain_failure_or_a_recovery() {
    let minutes = |more: &str, early_end| {
        let result = run_plan(
            &plan(&format!("{OFFICE}{more}")),
            RunOptions { early_end, ..RunOptions::default() },
        );
        (result.sim_time.secs() / 60, result.verdict() == Verdict::Fail)
    };
    let knows = "[[expect]]\nalways = 'known'\nfrom = '5min'\nserver_knows = { server = 'wins', name = 'pc-2' }\n";
    let wipe = "[[fault]]\nat = '10min'\nlasts = '1min'\nwipe = 'wins'\n";
    let recovery = EarlyEnd { on_recovery_from: Some(time_at("11min")), on_failure_of: None };
    assert_eq!(minutes(&format!("{knows}{EARLY_FAULT}"), recovery), (41, false));
    assert_eq!(minutes(&format!("{knows}{wipe}"), recovery), (120, true), "it never recovers");
    assert!(minutes(&format!("{EARLY_FAULT}{LATE_FAULT}"), recovery).0 > 80, "a fault is to come");
    let permanent = "[[fault]]\nat = '5min'\nloss = { on = 'pc-1', odds = '1%' }\n";
    assert_eq!(minutes(permanent, recovery).0, 120, "a fault is still active");
    let share = "[[expect]]\nalways = 'found'\nlookup_success.at_least = '1%'\n";
    assert_eq!(minutes(&format!("{share}{wipe}"), recovery).0, 120, "lookups still fail");
    let rare = OFFICE.replace("every = \"1min\"", "every = '12min'") + share + wipe;
    let options = RunOptions { early_end: recovery, ..RunOptions::default() };
    assert!(!run_plan(&plan(&rare), options).ends_early, "a gap between failures is no recovery");
    let no_partner = "host.other = { on = 'lan', wins = true }\n";
    assert_eq!(minutes(&format!("{no_partner}{EARLY_FAULT}"), recovery).0, 120, "servers disagree");

    let failure = EarlyEnd { on_recovery_from: None, on_failure_of: Some(0) };
    assert!(matches!(minutes(&format!("{knows}{wipe}"), failure), (10..=13, true)));
    assert_eq!(minutes(&format!("{knows}{EARLY_FAULT}"), failure), (120, false));
}

#[test]
fn a_fault_that_was_to_outlast_the_run_can_be_repaired_in_a_branch() {
    let with = |fault: &str, lasts| {
        plan(&format!("{OFFICE}[[fault]]\nat = '10min'\nlasts = '{lasts}'\n{fault}"))
    };
    // A slow processor is told at the start when it will be fast again.
    for (fault, resumes) in [
        ("power_cut = 'wins'", true),
        ("subnet_down = 'lan'", true),
        ("slow_host = { on = 'wins', factor = 10 }", false),
    ] {
        let mut snapshots = Snapshots::at([time_at("30min")], 0);
        run_plan(
            &with(fault, "2h"),
            RunOptions { snapshots: Some(&mut snapshots), ..RunOptions::default() },
        );
        let saved = |lasts| {
            check_with(&with(fault, lasts), &snapshots, |options| {
                (options.lanes, options.details) = (false, false)
            })
        };
        assert_eq!(
            [saved("20min") > 0, saved("50min") > 0, saved("19min") > 0],
            [resumes, resumes, false]
        );
    }
}

#[test]
fn a_branch_keeps_a_fault_that_the_budget_has_withheld() {
    let budget = "swarm = { heal_at = '100min', budget = [{ hosts = 'pc-*', at_once = 1 }] }\n\
                  [[expect]]\ngoal = 'back'\nafter = 'heal'\nwithin = '10min'\nregistered.hosts = 'pc-*'\n";
    let second = EARLY_FAULT.replace("10min", "630s").replace("pc-1", "pc-2");
    let plan = plan(&format!("{OFFICE}{budget}{EARLY_FAULT}{second}{LATE_FAULT}"));
    let snapshots = &snapshots_at([time_at("30min")], &plan);
    assert!(check(&plan, snapshots) > 0);
    assert!(check_with(&plan, snapshots, |options| options.skipped = vec![2]) > 0);
}

#[test]
fn a_branch_tells_apart_a_triggered_fault_and_another_of_the_same_instant() {
    // The triggered fault is the first in the schedule, but the second to begin.
    let with = |lasts: [&str; 2]| {
        let [triggered, timed] = lasts;
        plan(&format!(
            "{OFFICE}step = [{{ at = '5min', shut_down = 'pc-1' }}]\n\
             [[fault]]\nat = '3min'\nlasts = '{triggered}'\n\
             corrupt_message = {{ kind = 'release', from = 'pc-1', nth = 1 }}\n\
             [[fault]]\nat = '5min'\nlasts = '{timed}'\npower_cut = 'pc-2'\n"
        ))
    };
    let parent = with(["20s", "2h"]);
    let mut snapshots = Snapshots::at([time_at("30min")], 0);
    let options = RunOptions { snapshots: Some(&mut snapshots), ..RunOptions::default() };
    let faults = run_plan(&parent, options).faults;
    assert!(faults.len() == 2 && faults[0].from == faults[1].from, "{faults:?}");

    for (lasts, resumes) in [(["20s", "2h"], true), (["20s", "1h"], true), (["1h", "2h"], false)] {
        let saved = check_with(&with(lasts), &snapshots, |options| {
            (options.lanes, options.details) = (false, false)
        });
        assert_eq!(saved > 0, resumes, "{lasts:?}");
    }
}
