//! Tests the engine of `winstorm search`: its points, its pairs, its verdicts and its findings.

use crate::lab::{figure, run};
use crate::support::files::read_file;
use std::path::Path;
use winstorm_base::{SimDuration, SortedSet};
use winstorm_explore::studies::results::search::{PointKind, Reproduction, SearchResults};
use winstorm_explore::{Diagnosis, Search, SearchError, SearchOptions, TrialRunner, is_documented};
use winstorm_scenario::load_text;

const DEFAULT: SearchOptions = SearchOptions {
    seed: None,
    tries_pairs: false,
    is_exhaustive: false,
    outage: SimDuration::from_secs(30),
    runs_to_end: false,
};

/// A server with strict commits, and a client behind a router.
const OFFICE: &str = r#"
title = "an office"
duration = "20min"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router.gate.on = ["north", "south"]
host.wins = { on = "north", wins.commit = "strict" }
host.client = { on = "south", boot = "1min", nbt.servers = ["wins"] }
"#;

fn prepare(text: &str, sets: &[&str], options: SearchOptions) -> Result<Search, SearchError> {
    prepare_on(&TrialRunner::default(), text, sets, options)
}

fn prepare_on(
    runner: &TrialRunner<'_>,
    text: &str,
    sets: &[&str],
    options: SearchOptions,
) -> Result<Search, SearchError> {
    let sets = Vec::from_iter(sets.iter().map(|setting| setting.to_string()));
    let loaded = load_text(&winstorm::plugins(), Path::new("x.toml"), text.into(), &sets, &[]);
    Search::prepare(&loaded.unwrap_or_else(|errors| panic!("{errors}")), options, runner)
}

/// Runs the jobs in order, until they end or `is_enough` accepts the results.
fn results_until(search: &Search, is_enough: impl Fn(&SearchResults) -> bool) -> SearchResults {
    let mut results = SearchResults::default();
    for job in 0..search.outline().single_jobs + search.outline().pair_jobs {
        results.merge(search.run_job(job, &TrialRunner::default()).expect("a job"));
        if is_enough(&results) {
            break;
        }
    }
    results
}

fn search(text: &str, options: SearchOptions) -> (Search, SearchResults) {
    let search = prepare(text, &[], options).expect("a search");
    let results = results_until(&search, |_| false);
    (search, results)
}

fn points(search: &Search, kind: PointKind) -> u64 {
    search
        .outline()
        .classes
        .iter()
        .filter(|class| class.kind == kind)
        .map(|class| class.points)
        .sum()
}

fn scenario_of(search: &Search, reproduction: &Reproduction) -> String {
    search.scenario_text(reproduction, &mut |_| unreachable!("the scenario names no files"))
}

#[test]
fn each_message_write_and_part_is_a_point() {
    let text = format!(
        "{OFFICE}[[expect]]\nalways = 'quiet'\nmetric = {{ name = 'net.packets', at_least = 1 }}"
    );
    let search = prepare(&text, &[], SearchOptions { is_exhaustive: true, ..DEFAULT }).unwrap();
    let classes = &search.outline().classes;
    assert!(classes.iter().all(|class| class.planned == class.points));
    let count = |description: &str| {
        classes.iter().find(|class| class.description == description).map(|class| class.points)
    };
    let names =
        count("a message of kind \"registration\" from a client is lost").expect("registrations");
    assert!(
        names >= 3
            && count("a message of kind \"registration accepted\" from wins is lost")
                >= Some(names)
    );
    let lost = count("wins loses power, and a write of the WINS database is lost");
    assert!(
        lost.is_some()
            && lost == count("wins loses power, and a write of the WINS database is kept")
    );
    assert!(count("wins loses power, and a write of the WINS database is torn").is_some());
    assert!(count("router gate goes down ahead of a message of kind \"registration\"").is_some());
    assert!(
        count("wins loses power after sending a message of kind \"registration accepted\"")
            .is_some()
    );
    assert!(
        count("wins is cut off from the network").is_some()
            && count("wins loses its disk").is_some()
    );
    assert_eq!(points(&search, PointKind::SinglePoint), 3, "the server, its subnet and the router");

    let shared =
        prepare(&text, &["host.wins.switch=sw-1", "host.wins.power=rack"], DEFAULT).unwrap();
    assert_eq!(points(&shared, PointKind::SinglePoint), 5);
}

/// A trial is given the time of its trigger, whereas the file of a finding has to find that time.
#[test]
#[ignore = "slow"]
fn the_file_of_every_trial_repeats_its_run() {
    let waits = "[[step]]\nwhen.server_knows = { server = 'wins', name = 'CLIENT#20' }\nlookup = { on = 'wins', name = 'client' }";
    for shuffle in ["", "shuffle_events = true\n"] {
        let calm = format!("{shuffle}{OFFICE}{waits}\n");
        // Almost any added fault changes the number of packets, and so yields a reproduction.
        let packets = figure(&run(&calm), "net.packets");
        let exact = format!(
            "metric = {{ name = 'net.packets', at_least = {packets}, at_most = {packets} }}"
        );
        let search =
            prepare(&format!("{calm}[[expect]]\nalways = 'unchanged'\n{exact}"), &[], DEFAULT)
                .unwrap();
        let mut kinds = SortedSet::new();
        for job in 0..search.outline().single_jobs {
            let results = search.run_job(job, &TrialRunner::default()).unwrap();
            let Some(reproduction) = results.impact.get("unchanged") else { continue };
            assert_eq!(
                run(&scenario_of(&search, reproduction)).digest,
                results.digest,
                "{:?}",
                reproduction.faults
            );
            kinds.extend(results.tried.keys().map(|&class| search.outline().classes[class].kind));
        }
        assert_eq!(kinds.len(), 6, "{kinds:?}");
    }
}

#[test]
fn shortcuts_apply_to_most_trials_and_change_no_finding() {
    let busy = "workload.day.lookups = { hosts = 'client', names = 'client', every = '20s' }";
    let text = OFFICE
        .replace("wins.commit", "wins.injected_bugs = ['answers-before-commit'], wins.commit")
        + busy;
    let [quick, complete] = [false, true]
        .map(|runs_to_end| prepare(&text, &[], SearchOptions { runs_to_end, ..DEFAULT }).unwrap());
    let (mut ended_early, mut resumed, mut findings) = (0, 0, 0);
    let jobs = quick.outline().single_jobs;
    for job in 0..jobs {
        let runner = TrialRunner::default();
        let whole = complete.run_job(job, &runner).unwrap();
        let short = quick.run_job(job, &TrialRunner::default()).unwrap();
        let from_zero = run(&complete.job_text(job));
        assert_eq!((whole.digest, whole.ended_early), (from_zero.digest, 0));
        assert_eq!(short.findings, whole.findings);
        if !short.findings.is_empty() {
            assert_eq!(short.digest, from_zero.digest, "a finding is confirmed by a complete run");
            findings += 1;
        }
        ended_early += short.ended_early;
        resumed += u64::from(runner.counts().events < from_zero.events);
    }
    assert!(
        findings > 0 && 2 * ended_early > jobs && 2 * resumed > jobs,
        "{ended_early} and {resumed} of {jobs}"
    );
}

#[test]
fn a_search_without_memory_for_a_snapshot_replays_and_has_the_same_results() {
    let runners = [None, Some(0)].map(|memory| TrialRunner::default().with_memory(memory));
    let [resumed, replayed] = runners.each_ref().map(|runner| {
        let search = prepare_on(runner, OFFICE, &[], DEFAULT).unwrap();
        Vec::from_iter(
            (0..search.outline().single_jobs).map(|job| search.run_job(job, runner).unwrap()),
        )
    });
    assert_eq!(resumed, replayed);
    assert!(runners[0].counts().events < runners[1].counts().events);
}

#[test]
fn invariants_are_checked_even_if_the_scenario_does_not_ask() {
    assert!(search(OFFICE, DEFAULT).1.findings.is_empty());
    let buggy = OFFICE
        .replace("wins.commit", "wins.injected_bugs = ['answers-before-commit'], wins.commit");
    let (search, results) = search(&buggy, DEFAULT);
    assert!(
        search
            .outline()
            .classes
            .iter()
            .any(|class| class.description.ends_with("during a disk write"))
    );
    let [(key, reproduction)] = Vec::from_iter(&results.findings)[..] else {
        panic!("{:?}", results.findings)
    };
    assert!(key == "grant-kept" && reproduction.runs > 1, "findings with one cause are grouped");
    let again = run(&scenario_of(&search, reproduction));
    assert_eq!(
        again.first_failure().unwrap().violation.as_ref().unwrap().invariant,
        Some("grant-kept")
    );
}

#[test]
fn only_a_failure_that_outlasts_its_fault_is_a_finding() {
    let knows = "server_knows = { server = 'wins', name = 'CLIENT#20' }";
    let lookups =
        "workload.w.lookups = { hosts = 'client', names = 'wins', every = '20s', from = '2min' }";
    let text = format!(
        "{OFFICE}{lookups}\n[[expect]]\nalways = 'lookups'\nlookup_success.at_least = '100%'\n\
         [[expect]]\ngoal = 'soon'\n{knows}\nafter = '1min'\nwithin = '40s'\n\
         [[expect]]\nalways = 'late'\n{knows}\nfrom = '10min'"
    );
    // With lazy commits, a power cut loses the registration until the client refreshes it.
    let (search, results) = search(&text.replace("\"strict\"", "\"lazy\""), DEFAULT);
    assert!(
        ["lookups", "soon", "late"].iter().all(|name| results.impact.contains_key(*name)),
        "{:?}",
        results.impact
    );
    let violated =
        SortedSet::from_iter(results.findings.values().map(|finding| finding.violated.as_str()));
    assert_eq!(Vec::from_iter(violated), ["late"]);
    for reproduction in results.findings.values() {
        let again = run(&scenario_of(&search, reproduction));
        assert_eq!(
            again.first_failure().map(|failure| &*failure.name),
            Some("late"),
            "the impact is left out"
        );
    }
}

#[test]
fn a_state_that_need_not_recover_is_impact() {
    let is_only_impact = |entries: &str, expect: &str| {
        let (_, results) = search(&format!("{OFFICE}{entries}\n[[expect]]\n{expect}"), DEFAULT);
        assert!(
            !results.impact.is_empty() && results.findings.is_empty(),
            "{:#?}",
            results.findings
        );
    };
    // The faults that break this expectation have not ended long enough before.
    let name = "{ server = 'wins', name = 'CLIENT#20' }";
    is_only_impact(
        "",
        &format!("never = 'x'\nserver_lacks = {name}\nfrom = '2min'\nuntil = '3min'"),
    );
    // The step has no effect while the server is down, and nothing repeats it.
    let value = r"{ on = 'wins', key = 'Software\A', value = 'B', data = 1 }";
    is_only_impact(
        &format!("[[step]]\nat = '3min'\nset_registry = {value}"),
        &format!("always = 'x'\nregistry_value = {value}\nfrom = '19min'"),
    );
    // A late registration moves the scenario's own crash into the period of the expectation.
    is_only_impact(
        &format!(
            "[[fault]]\nwhen = {{ server_knows = {name}, delay = '10min' }}\ncrash = 'wins'\nlasts = '3min'"
        ),
        "always = 'x'\nserver_knows = { server = 'wins', name = 'WINS#20' }\nfrom = '16min'",
    );
}

#[test]
fn second_faults_leave_out_what_no_success_depends_on() {
    let noise = "host.absent = { on = 'south', boot = 'off', nbt.node_type = 'B' }\n\
                 host.noisy = { on = 'south', nbt.node_type = 'B' }\n\
                 workload.w.lookups = { hosts = 'noisy', names = 'absent', every = '5s', from = '1min' }";
    let options = SearchOptions { tries_pairs: true, ..DEFAULT };
    let search = prepare(&format!("{OFFICE}{noise}"), &[], options).unwrap();
    let pairs =
        search.run_job(search.outline().single_jobs, &TrialRunner::default()).unwrap().pairs;
    let messages = points(&search, PointKind::LostMessage);
    assert!(messages > 400 && pairs < messages / 10, "{pairs} of {messages}");
}

#[test]
fn an_added_fault_does_not_move_the_deadlines_of_the_scenario() {
    let text = format!(
        "{OFFICE}[[fault]]\nat = '3min'\nlasts = '1min'\nrouter_down = 'gate'\n\
         [[expect]]\ngoal = 'up'\nservice_runs = {{ on = 'wins', service = 'WINS' }}\nafter = 'heal'\nwithin = '1min'"
    );
    let (search, results) = search(&text, DEFAULT);
    assert!(scenario_of(&search, &results.impact["up"]).contains("after = \"4min\""));
}

#[test]
fn a_pair_breaks_what_every_single_fault_leaves_standing() {
    // Each attempt of the only lookup can be lost, but not both of them.
    let text = r#"
title = "two attempts"
duration = "10min"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router.gate.on = ["north", "south"]
host.wins-a = { on = "south", wins.partners = ["wins-b"] }
host.wins-b = { on = "south", wins.partners = ["wins-a"] }
host.files = { on = "north", nbt.servers = ["wins-a", "wins-b"] }
host.client = { on = "south", boot = "1min", nbt.servers = ["wins-a", "wins-b"] }
step = [{ at = "5min", lookup = { on = "client", name = "files" } }]
expect = [{ always = "two losses", metric = { name = "lookup.time", at_most = "2s" } }]
"#;
    let options = SearchOptions { tries_pairs: true, ..DEFAULT };
    let search = prepare(text, &[], options).unwrap();
    let outline = search.outline();
    let job_of = |description: &str| {
        let class = outline
            .classes
            .iter()
            .position(|class| class.description == description)
            .expect(description);
        let is_it = |job: &u64| {
            search.run_job(*job, &TrialRunner::default()).unwrap().tried.contains_key(&class)
        };
        (0..outline.single_jobs).find(is_it).expect("a job")
    };
    let job = job_of("a message of kind \"query\" from a client is lost");
    assert!(
        search.run_job(job, &TrialRunner::default()).unwrap().impact.is_empty(),
        "one retransmission takes 1.5 s"
    );
    let pairs = search.run_job(outline.single_jobs + job, &TrialRunner::default()).unwrap();
    let reproduction = &pairs.impact["two losses"];
    assert!(
        reproduction.faults.len() == 2
            && reproduction.faults[1].at_ns - reproduction.faults[0].at_ns < 2_000_000_000
    );

    assert!(run(&scenario_of(&search, reproduction)).first_failure().is_some());
}

#[test]
fn an_expectation_for_some_run_can_be_reached_by_an_added_fault() {
    let text = format!(
        "{OFFICE}[[expect]]\nreach = 'a loss'\nin = 'some-run'\nmetric = {{ name = 'net.dropped', at_least = 1 }}\n\
         [[expect]]\nreach = 'known'\nin = 'some-run'\nserver_knows = {{ server = 'wins', name = 'CLIENT#20' }}"
    );
    let (search, results) = search(&text, DEFAULT);
    assert_eq!(search.outline().unreached, ["a loss"]);
    let alike = prepare(&text.replace("'known'", "'a loss'"), &[], DEFAULT).unwrap();
    assert_eq!(alike.outline().unreached, ["a loss"], "the other one with this name is reached");
    assert!(results.reached["a loss"] > 0);
}

#[test]
fn a_scenario_without_servers_is_searched_for_lost_messages() {
    let lan = "title = 't'\nduration = '10min'\nsubnet.lan = '10.1.0.0/24'\n";
    let (search, results) = search(
        &format!("{lan}host.'pc-{{1..2}}' = {{ on = 'lan', nbt.node_type = 'B' }}"),
        DEFAULT,
    );
    assert!(
        search.outline().classes.iter().all(|class| class.kind == PointKind::LostMessage)
            && results.runs > 0
    );
    assert!(search.outline().notes.iter().any(|note| note.contains("no servers")));
    let silent = prepare(&format!("{lan}host.pc = {{ on = 'lan', boot = 'off' }}"), &[], DEFAULT);
    assert!(matches!(silent, Err(SearchError::NoPoints(_))));
}

#[test]
fn relays_and_all_potential_browsers_are_single_points() {
    let planned = |more: &str| {
        points(&prepare(&format!("{OFFICE}{more}"), &[], DEFAULT).unwrap(), PointKind::SinglePoint)
    };
    // The server, the router and both subnets fail too.
    assert_eq!(planned("host.'pc-{1..12}' = { on = 'south', browser = {} }"), 4 + 12);
    let dhcp = "host.dhcp = { on = 'north', dhcp_server.scopes = [{ subnet = 'south', range = '10.2.0.100..10.2.0.120' }] }";
    assert_eq!(
        planned(&format!("{dhcp}\nhost.relay = {{ on = 'south', dhcp_relay = ['dhcp'] }}")),
        4 + 2
    );
}

#[test]
fn every_part_that_something_depends_on_fails_permanently() {
    let text = "
title = 'two rooms'
duration = '10min'
subnet = { lan = '10.1.0.0/24', heart = '10.2.0.0/24', floor = '10.3.0.0/24' }
link.line.joins = ['lan', 'floor']
host.'node-{1..2}' = { on = ['lan', 'heart'], profile = 'w2019' }
host.files.on = 'lan'
host.idle.on = 'lan'
host.pc.on = 'floor'
workload.work.lookups = { hosts = 'pc', names = ['files'], every = '1min', from = '4min' }
cluster.prod.nodes = 'node-*'
cluster.prod.networks = { lan = 'all', heart = 'all' }
cluster.prod.sites.east = 'node-1'
";
    let search = prepare(text, &[], DEFAULT).unwrap();
    let classes = search.outline().classes.iter();
    let permanent = classes.filter(|class| class.kind == PointKind::SinglePoint);
    let expected = [
        "node-1 loses power",
        "node-2 loses power",
        "files loses power",
        "link line goes down",
        "router lan-router goes down",
        "router floor-router goes down",
        "subnet lan goes down",
        "subnet heart goes down",
        "site east loses power",
        "site east is cut off",
        "cluster network lan fails",
        "network cable node-1 to lan fails",
        "network cable node-2 to lan fails",
        "cluster network heart fails",
        "network cable node-1 to heart fails",
        "network cable node-2 to heart fails",
    ];
    assert_eq!(Vec::from_iter(permanent.map(|class| &class.description)), expected);
    let notes = search.outline().notes.concat();
    assert!(
        notes.contains("never lost with one: subnet lan, subnet heart, subnet floor"),
        "{notes}"
    );
    let results = results_until(&search, |results| results.jobs == expected.len() as u64);
    assert_eq!(results.failed_runs, 0, "{:?}", results.findings);
}

#[test]
#[ignore = "needs many runs"]
fn a_write_of_several_operations_is_cut_between_them() {
    let search = prepare(&read_file("scenarios/swarms/cluster.toml"), &[], DEFAULT).unwrap();
    assert!(
        search.outline().classes.iter().any(|class| class.description.ends_with("is incomplete"))
    );
}

#[test]
fn the_triggers_of_the_scenario_are_checked() {
    let waits = "[[fault]]\nwhen = { message = { from = 'client' }, nth = 9999 }\ncrash = 'wins'\n";
    let search = prepare(&format!("{OFFICE}{waits}"), &[], DEFAULT).unwrap();
    assert!(search.outline().notes.iter().any(|note| note.contains("never occurred")));
    let full = prepare(&format!("{OFFICE}{}", waits.repeat(100)), &[], DEFAULT);
    assert!(matches!(full, Err(SearchError::TooManyTriggers)));
    let goal = "expect = [{ goal = 'up', after = 'heal', within = '5min', \
                service_runs = { on = 'wins', service = 'WINS' } }]";
    let late = run(&format!(
        "{OFFICE}swarm = {{ heal_at = '30s', odds = '100%' }}\n{goal}\n{}",
        waits.replace("9999", "1")
    ));
    assert_eq!(figure(&late, "trigger.unfired"), 1.0);
}

#[test]
fn a_large_class_is_sampled_evenly() {
    let lookups = "workload.w.lookups = { hosts = 'client', names = 'wins', every = '500ms', from = '2min', cache = false }";
    let search = prepare(&format!("{OFFICE}{lookups}"), &[], DEFAULT).unwrap();
    let largest = search.outline().classes.iter().max_by_key(|class| class.points).unwrap();
    assert!(largest.points > 2000 && (3..=8).contains(&largest.planned), "{largest:?}");
}

/// Returns the number of runs, including the preparation, after which a search of the swarm `text` has
/// found a violation of an invariant, or `None` if that takes more than `limit`.
fn runs_to_find(text: &str, bug: &str, limit: u64) -> Option<u64> {
    let search = match prepare(text, &[&format!("vary.bug={bug}")], DEFAULT) {
        // A search of a swarm makes fewer than 30 runs before its first job.
        Err(SearchError::FailsAlready { .. }) => return Some(30),
        other => other.expect("a search"),
    };
    let runs = |results: &SearchResults| search.outline().preparation_runs + results.runs;
    let is_found = |results: &SearchResults| {
        results.findings.values().any(|finding| finding.detail.contains("violated at"))
    };
    let results = results_until(&search, |results| is_found(results) || runs(results) >= limit);
    is_found(&results).then(|| runs(&results))
}

#[test]
#[ignore = "takes thousands of runs"]
fn every_injected_bug_is_found_without_a_slow_disk() {
    let catalog: toml::Table = read_file("tests/injected_bugs.toml").parse().unwrap();
    for (bug, entry) in &catalog {
        let text = read_file(entry["scenario"].as_str().unwrap());
        let text =
            Vec::from_iter(text.lines().filter(|line| !line.contains("slow_disk"))).join("\n");
        let is_narrow = ["acks-before-write", "answers-before-commit"].contains(&bug.as_str());
        assert!(runs_to_find(&text, bug, if is_narrow { 50 } else { 500 }).is_some(), "{bug}");
    }
}

#[test]
#[ignore = "takes thousands of runs"]
fn each_protocol_survives_a_search() {
    for swarm in ["names", "addresses", "browsers", "cluster"] {
        let search =
            prepare(&read_file(format!("scenarios/swarms/{swarm}.toml")), &[], DEFAULT).unwrap();
        let results = results_until(&search, |results| !results.findings.is_empty());
        assert!(
            results.findings.is_empty() && results.runs > 100,
            "{swarm}: {:#?}",
            results.findings
        );
    }
}

#[test]
#[ignore = "needs many runs"]
fn documented_behavior_is_listed_apart_from_bugs() {
    let options = SearchOptions { tries_pairs: true, ..DEFAULT };
    let (search, results) = search(include_str!("../data/search_noise.toml"), options);
    assert!(results.findings.is_empty(), "{:#?}", results.findings);
    assert!(!results.documented.is_empty());
    assert_eq!(points(&search, PointKind::RepeatedStep), 1);
}

#[test]
fn a_step_that_cannot_be_written_twice_is_not_repeated() {
    let steps = "step = [
        { at = '5min', roam = { on = 'client', to = 'south' } },
        { at = '9min', release_refresh = 'client' },
    ]";
    // Beside the router and four hosts, the subnet has an address for only one move.
    let neighbors = "host.'other-{1..3}'.on = 'south'\n";
    let office = OFFICE.replace("10.2.0.0/24", "10.2.0.0/29");
    let search = prepare(&format!("{office}{neighbors}{steps}"), &[], DEFAULT).expect("a search");
    assert_eq!(points(&search, PointKind::RepeatedStep), 1);
}

/// Returns the codes of the causes of the first failure of `text`, and whether it counts as documented.
fn label(text: &str) -> (Vec<&'static str>, bool) {
    let (plan, result) = (crate::lab::plan(text), run(text));
    let failure = result.first_failure().expect("the run fails");
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has a violation");
    let causes = diagnosis.causes().expect("the run repeats").causes;
    let violation = failure.violation.as_ref().expect("it has a violation");
    let codes = winstorm_base::unique_in_order(causes.iter().map(|cause| cause.code));
    (codes, is_documented(violation, &causes, &plan))
}

#[test]
fn a_resource_that_is_left_failed_is_documented_only_if_a_fault_explains_its_failure() {
    let pair = |faults: &str, timeout: &str| {
        label(&format!(
            "title = 't'\nduration = '6min'\nsubnet.lan = '10.1.0.0/24'
            host.'{{a,b,files}}' = {{ on = 'lan', profile = 'w2022' }}
            expect = [{{ always = 'online', group_online = 'sales', from = '5min' }}]
            fault = [{faults}]
            [cluster.prod]
            nodes = ['a', 'b']
            networks.lan = 'all'
            file_share_witness = 'files'
            disk.data.letter = 'F'
            [cluster.prod.group.sales.resource]
            data.type = 'physical-disk'
            app = {{ type = 'generic-application', command = 'a.exe', pending_timeout = '{timeout}' }}"
        ))
    };
    assert_eq!(
        pair("{ at = '0s', lasts = '4min', disk_failed = 'data' }", "3min"),
        (vec!["cluster.disk-failed", "cluster.left-failed"], true)
    );
    assert_eq!(pair("", "1ms"), (vec!["cluster.pending-timeout", "cluster.left-failed"], false));
}

#[test]
fn a_client_that_has_stopped_probing_its_primary_is_documented() {
    let text = "title = 't'\nduration = '6h'\nsubnet.lan = '10.1.0.0/24'
        host.'{a,b}' = { on = 'lan', wins = {} }
        host.pc = { on = 'lan', boot = '10min', nbt.servers = ['a', 'b'] }
        fault = [{ at = '5min', lasts = '2h', power_cut = 'a' }]
        expect = [{ always = 'back', current_server = { hosts = 'pc', server = 'a' }, from = '5h' }]";
    assert_eq!(label(text), (vec!["nbt.not-switched-back"], true));
}

#[test]
fn the_shared_equipment_of_a_cluster_is_failed() {
    let text = read_file("tests/protocols/cluster/data/cases/cable.toml");
    let search = prepare(&text, &["fault=[]", "duration=10min"], DEFAULT).unwrap();
    let classes = &search.outline().classes;
    for (kind, part) in [
        (PointKind::SinglePoint, "disk quorum"),
        (PointKind::SinglePoint, "network office"),
        (PointKind::Interruption, "disk quorum"),
        (PointKind::Interruption, "cable"),
        (PointKind::Interruption, "pause"),
    ] {
        let is_tried = classes.iter().any(|own| own.kind == kind && own.description.contains(part));
        assert!(is_tried, "{kind:?} of {part}: {classes:#?}");
    }
}
