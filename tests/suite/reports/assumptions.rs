//! Tests that every command names the assumptions that change its result, and that a fault is charged
//! only with harm that is absent without it.

use crate::lab::{blamed, charge};
use crate::lab::{run_default, try_load};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;
use winstorm_explore::{TrialRunner, weigh_assumptions_within};
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::{CaveatKind, RunResult};
use winstorm_scenario::{Assumption, AssumptionKind, Edit, Variation};

const PAIR: &str = "title = 'a case'
duration = '8min'
subnet.a = '10.1.0.0/24'
host.'n{1..2}' = { on = 'a', profile = 'w2019', service.Shop = {} }
fault = [{ at = '3min', power_cut = 'n1' }]
expect = [{ goal = 'back', group_online = 'g', after = '4min', within = '2min' }]
[cluster.c]
nodes = ['n1', 'n2']
networks.a = 'all'
group.g.resource.shop = { type = 'generic-service', service = 'Shop' }
";
const ODD_VOTE: &str = "fails if n2 loses the odd vote; `odd_vote_loser` is a guess";

const BRANCH: &str = "title = 'a case'
duration = '1h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
link.wan.joins = ['a', 'b']
host.wins = { on = 'a', wins = true }
host.spare = { on = 'a', wins = true }
host.files = { on = 'a', boot = '2min', nbt.servers = ['wins'] }
host.'pc{1..3}' = { on = 'b', boot = '3min', nbt.servers = ['wins'] }
workload.w.lookups = { hosts = 'pc*', names = ['files'], every = '1min', from = '10min' }
";
const STOP: &str = "step = [{ at = '20min', stop_wins = 'wins' }]\n";
const DELAY: &str = "delay = { on = 'wan', by = '5ms' }";

/// Returns the output of a command on one line.
fn words(code: i32, arguments: &[&str]) -> String {
    Vec::from_iter(output_of(code, arguments).split_whitespace()).join(" ")
}

#[test]
fn runs_sweeps_and_comparisons_name_a_guess_once() {
    let (folder, file) = temp_file("pair.toml", PAIR);
    let check = |arguments: &[&str]| {
        let text = words(0, arguments);
        assert_eq!(text.matches(ODD_VOTE).count(), 1, "{text}");
    };
    check(&["run", arg(&file)]);
    check(&["run", arg(folder.path())]);
    let [one, two] = ["1", "2"].map(|jobs| {
        let out = folder.path().join(jobs);
        check(&["sweep", arg(&file), "--seeds", "1..5", "--jobs", jobs, "--out", arg(&out)]);
        out
    });
    check(&["compare", arg(&one), arg(&two)]);
    let [first, second] = [one, two].map(|out| read_file(out.join("summary.json")));
    assert!(first == second && first.contains(ODD_VOTE));
    output_of(1, &["run", arg(&file), "--set", "cluster.c.odd_vote_loser=highest-id"]);
}

#[test]
fn a_tested_fix_has_the_caveats_of_its_own_run() {
    // Without an address, both nodes could run the service after a pulled cable.
    let pair = PAIR.replace("'Shop' }", "'Shop', depends_on = ['ip'] }")
        + "group.g.resource.ip = { type = 'ip-address', address = '10.1.0.50' }";
    let (_folder, file) = temp_file("pair.toml", &pair);
    let text = words(0, &["why", arg(&file), "--set", "cluster.c.group.g.online_at_start=false"]);
    assert_contains(&text, &["Tested, also on", ODD_VOTE]);
}

/// Returns a run in which WINS is down for 20 minutes, with an assumption that has other `lengths`.
fn weighed(kind: AssumptionKind, lengths: &[&str], events: u64) -> RunResult {
    let outage = "fault = [{ at = '15min', lasts = '20min', power_cut = 'wins' }]
expect = [{ always = 'found', from = '55min', lookup_success.at_least = '99%' }]";
    let plan = try_load(&[BRANCH, outage].concat(), &["host.spare="]).unwrap();
    let mut result = run_default(&plan);
    let alternative =
        |length: &&str| Variation::new(*length, [Edit::set("fault.1.lasts", length)]).into();
    let alternatives = lengths.iter().map(alternative).collect();
    result.doubts.assumptions.push(Assumption {
        kind,
        subject: "it".into(),
        settled_by: None,
        alternatives,
    });
    weigh_assumptions_within(events, &plan, &mut result, &TrialRunner::default()).unwrap();
    result
}

#[test]
fn caveats_are_ranked_and_the_summary_counts_all_but_three() {
    use CaveatKind::{BetterFigure, NotTried, WorseFigure, WorseVerdict};
    let kinds =
        |result: &RunResult| Vec::from_iter(result.doubts.caveats.iter().map(|own| own.kind));
    let lengths = ["10min", "20min", "invalid", "32min", "44min"];
    let guess = weighed(AssumptionKind::Parameter, &lengths, u64::MAX);
    assert_eq!(kinds(&guess), [WorseVerdict, WorseFigure, NotTried, BetterFigure]);
    for (verbose, shown) in [(false, 3), (true, 4)] {
        let extras = winstorm_report::SummaryExtras { verbose, ..Default::default() };
        let text = winstorm_report::text(&guess, &extras, winstorm_report::Style::PLAIN);
        assert_eq!(
            (text.matches("Caveat:").count(), text.contains("1 more caveat")),
            (shown, !verbose)
        );
    }
    assert_eq!(
        kinds(&weighed(AssumptionKind::Owner, &lengths, u64::MAX)),
        [WorseVerdict, WorseFigure, NotTried]
    );
    assert_eq!(kinds(&weighed(AssumptionKind::Parameter, &lengths, 0)), [NotTried]);
}

/// Returns the failed lookups with which each fault is charged, and then those of the whole run.
fn failed_lookups(entries: &str) -> Vec<f64> {
    let result = blamed(&[BRANCH, entries].concat());
    let charges =
        result.faults.iter().map(|own| charge(&result, &own.name, HarmKind::FailedLookups));
    charges.chain([result.metric("lookup.failed").unwrap().max]).collect()
}

#[test]
fn a_fault_is_charged_with_the_difference_from_the_run_without_it() {
    let without = failed_lookups(STOP);
    for (fault, is_harmless) in
        [(DELAY, true), ("power_cut = 'spare'", true), ("link_down = 'wan'", false)]
    {
        let counts =
            failed_lookups(&format!("{STOP}fault = [{{ at = '9min', lasts = '40min', {fault} }}]"));
        assert_eq!((counts[0], counts[0] == 0.0), (counts[1] - without[0], is_harmless), "{fault}");
    }
}

#[test]
fn only_faults_that_each_suffice_share_a_cost() {
    let with = |other| {
        failed_lookups(&format!("fault = [{{ at = '20min', power_cut = 'wins' }}, {other}]"))
    };
    let alone = with("");
    let all = alone[1];
    assert!(all > 0.0 && alone[0] == all);
    assert_eq!(with("{ at = '20min', power_cut = 'spare' }"), [all, 0.0, all]);
    assert_eq!(with("{ at = '20min', link_down = 'wan' }"), [all, all, all]);
}
