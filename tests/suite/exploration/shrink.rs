//! End-to-end tests of `winstorm shrink`. The result must be small and must fail in the same way,
//! for the same reason, with any seed. Anything that cannot be shrunk must be reported.

use crate::lab::{plan_of, run_default, with_seed};
use crate::repository::regressions::failure_of;
use crate::support::assert_contains;
use crate::support::files::{read_file, temp_file};
use crate::support::program::{CommandExt, winstorm};
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use winstorm_explore::{ShrinkOptions, TriedChange, run, shrink};
use winstorm_scenario::Plan;

/// A scenario in which clients find a file server by broadcast, along with unrelated clutter.
const OFFICE: &str = r#"
title = "an office"
duration = "40min"
subnet = { office = { network = "10.1.0.0/24", delay = "1ms..3ms" }, hall = "10.2.0.0/24" }
router.gate.on = ["office", "hall"]
host.files = { on = "office" }
host."client-{1..4}" = { on = "office", boot = "0s..1min" }
host."far-{1..2}" = { on = "hall" }
workload.day.lookups = { hosts = "client-*", names = "files", every = "2min", from = "10min" }
[[expect]]
always = "files is found"
hosts_resolve = { hosts = "client-*", name = "files" }
lookups_min = 10
"#;

const FAULTS: &str = r#"
[[fault]]
each_of = [
    { every = "3min..5min", lasts = "10s..1min", crash = "one of far-*" },
    { between = "5min..9min", lasts = "15min..20min", power_cut = "one of file*" },
]
"#;

/// A temporary directory that contains the scenario `big.toml`.
struct ShrinkFixture(tempfile::TempDir);

impl ShrinkFixture {
    fn with(text: &str) -> ShrinkFixture {
        ShrinkFixture(temp_file("big.toml", text).0)
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.path(file), text).expect("a new file");
    }

    fn read(&self, file: &str) -> String {
        read_file(self.path(file))
    }

    fn plan(&self, file: &str) -> Arc<Plan> {
        plan_of(self.path(file), &[])
    }

    /// Runs the command, asserts its exit code and returns its output.
    fn run_command(&self, code: i32, options: &str) -> String {
        let mut command = winstorm(&["shrink", "big.toml"]);
        let output = command
            .current_dir(&self.0)
            .args(options.split_whitespace())
            .finish()
            .expect_code(code);
        output.stderr + &output.stdout
    }

    /// Shrinks with an ample budget. Returns the output, the shrunk scenario and its plan.
    fn shrunk(&self, options: &str) -> (String, String, Arc<Plan>) {
        let output = self.run_command(0, &format!("--budget 1h --out to/small.toml {options}"));
        let (text, plan) = (self.read("to/small.toml"), self.plan("to/small.toml"));
        println!("{output}{text}");
        // The last line is the checksum.
        assert!(text.lines().count() - 1 <= 25 && text.lines().all(|line| line.len() <= 110));
        assert!(plan.notes.is_empty() && !text.contains("seed ="));
        for seed in [1, 77_777, 88_888] {
            let found = failure_of(&plan, seed).expect("it fails");
            assert!(
                text.replace("\n# ", " ")
                    .contains(&format!("Violates {found} with its own seed and with 50 of 50"))
            );
        }
        (output, text, plan)
    }
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn the_result_is_small_round_and_deterministic_with_any_thread_count() {
    let fixture = ShrinkFixture::with(&format!("{OFFICE}{FAULTS}"));
    let (output, text, plan) = fixture.shrunk("--seed 3 --log tried.txt --jobs 1");
    assert_eq!(failure_of(&plan, 1), failure_of(&fixture.plan("big.toml"), 3));
    let counts = [plan.hosts.len(), plan.subnets.len(), plan.faults.len(), plan.steps.len()];
    assert_eq!((counts, plan.workloads.len()), ([2, 1, 1, 1], 0));
    assert!(plan.duration.secs() <= 300 && plan.steps[0].at.0.is_multiple_of(1_000_000_000));
    assert!(text.contains("power_cut = \"files\"") && !text.contains(".."));
    assert!(
        output.contains("passes  without its faults") && output.contains("fails with every seed")
    );
    let log = fixture.read("tried.txt");
    assert_contains(
        &log,
        &[
            "kept      replace random faults with fixed faults",
            ": does not fail",
            "trivial failure",
        ],
    );
    let (printed, _checksum) = text.rsplit_once("# winstorm may replace").unwrap();
    assert!(fixture.run_command(0, "--seed 3 --budget 1h --jobs 3").ends_with(printed));
    fixture.write("big.toml", &text);
    assert!(fixture.run_command(1, "--budget 1h").contains("cannot be shrunk any further"));
}

#[test]
#[ignore = "slow"]
fn overrides_are_written_into_the_result_and_remain_the_cause() {
    let fixture =
        ShrinkFixture::with(&format!("{OFFICE}[vary.place]\nfar = {{ 'host.files.on' = 'hall' }}"));
    let (output, text, _) = fixture.shrunk("--set vary.place=far");
    assert!(output.contains("passes  without --set vary.place=far"));
    fixture.write("cured.toml", &text.replace("on = \"hall\"", "on = \"office\""));
    assert_eq!(failure_of(&fixture.plan("cured.toml"), 1), None);
}

#[test]
#[ignore = "slow"]
fn an_unrelated_fault_is_removed_although_the_fault_phase_changes() {
    let fixture = ShrinkFixture::with(&format!("{OFFICE}[[fault]]\nat = '2min'\ncrash = 'far-1'"));
    let (output, _, plan) = fixture.shrunk("--set host.files.on=hall");
    assert!(plan.faults.is_empty() && output.contains("; the fault phase differs"));
}

#[test]
#[ignore = "slow"]
fn a_swarm_and_churn_are_replaced_with_fixed_events() {
    let fixture = ShrinkFixture::with(&format!(
        "{OFFICE}from = 'heal'\n[swarm]\nheal_at = '8min'\nodds = '100%'\n[workload.lunch]\n\
         churn = {{ hosts = 'files', every = '2min', off_for = '20min..30min' }}\n{FAULTS}"
    ));
    let (_, text, plan) = fixture.shrunk("");
    assert!(plan.swarm.is_none() && plan.workloads.is_empty() && text.contains("shut_down"));
}

#[test]
#[ignore = "slow"]
fn roaming_is_replaced_with_moves_that_return_to_an_address() {
    let fixture = ShrinkFixture::with(include_str!("../data/shrink_roaming_laptop.toml"));
    let (_, text, plan) = fixture.shrunk("");
    assert!(plan.workloads.is_empty() && text.contains("roam = "));
}

#[test]
#[ignore = "slow"]
fn a_routine_and_a_random_link_are_replaced_with_fixed_events() {
    let fixture = ShrinkFixture::with(
        r#"
title = "a server misses the morning"
duration = "12h"
subnet."s-{1..3}" = "10.{n}.0.0/24"
link."line-{2..3}".joins = ["s-1", "s-{n}"]
host.wins = { on = "s-1", wins = true }
host."pc-{2..3}" = { on = "s-{n}", nbt.servers = ["wins"] }
workload.office.routine = { hosts = "pc-*", starts = "07:00..08:00", stops = "17:00..19:00" }
fault = [{ at = "05:00..06:00", every = "1d", lasts = "6h", link_down = "one of line-*" }]
step = [{ at = "09:00", every = "1h", lookup = { on = "pc-*", name = "wins" } }]
expect = [{ always = "found", lookup_success.at_least = "100%" }]
"#,
    );
    let (_, text, plan) = fixture.shrunk("");
    assert!(plan.workloads.is_empty() && text.contains("link_down = \"line"), "{text}");
}

#[test]
fn file_paths_are_relative_to_the_output() {
    let fixture = ShrinkFixture::with(
        "title = 'a table'\nduration = '1h'\nsubnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }\n\
         host.files = { on = 'b', address = '10.2.0.9' }\n\
         host.client = { on = 'a', nbt.lmhosts = 'own' }\n\
         step = [{ at = '9min', lookup = { on = 'client', name = 'files' } }]\n\
         expect = [{ never = 'found', hosts_resolve = { hosts = 'client', name = 'files' } }]",
    );
    fixture.write("own", "#INCLUDE more\n");
    fixture.write("more", "10.2.0.9 files #PRE\n");
    // No investigator explains why a lookup succeeds, so the result carries a warning.
    fixture.run_command(1, "--budget 1h --out to/small.toml");
    assert_contains(&fixture.read("to/small.toml"), &["\"own\"", "# Warning: the cause"]);
    assert!(failure_of(&fixture.plan("to/small.toml"), 1).is_some());
}

#[test]
fn what_cannot_be_done_is_reported_and_nothing_is_written() {
    let fixture = ShrinkFixture::with(OFFICE);
    assert!(fixture.run_command(1, "--seed 2 --out small.toml").contains("seed 2 does not fail"));
    let fails = "--set host.files.on=hall";
    assert!(
        fixture
            .run_command(1, &format!("{fails} --budget 1ms --out small.toml"))
            .contains("increase --budget")
    );
    for wrong in ["--budget 0s", "--budget 60", "--out big.toml", "--out .", "--out x --log x"] {
        fixture.run_command(2, &format!("{fails} {wrong}"));
    }
    assert_eq!(fixture.read("big.toml"), OFFICE);
    fixture.write(
        "big.toml",
        &format!("{OFFICE}[[expect]]\nreach = 'slow'\nlookup_time.at_least = '1min'"),
    );
    assert!(fixture.run_command(1, "--out small.toml").contains("`slow` cannot be shrunk"));
    assert!(!fixture.path("small.toml").exists());
}

#[test]
fn when_the_budget_runs_out_the_result_pins_its_seed() {
    let fixture = ShrinkFixture::with(&format!("{OFFICE}{FAULTS}"));
    let (plan, name) = (fixture.plan("big.toml"), fixture.path("big.toml").display().to_string());
    let result = run(&name, &plan, with_seed(3)).unwrap();
    let is_over = AtomicBool::new(false);
    let options = ShrinkOptions {
        threads: 1,
        improved: &mut drop,
        spent: &|| 100 * u32::from(is_over.load(Ordering::Relaxed)),
        log: &mut |tried: &TriedChange| {
            _ = is_over.fetch_or(tried.outcome.is_ok(), Ordering::Relaxed)
        },
    };
    let shrunk = shrink(&plan, &result, result.first_failure().unwrap(), options).unwrap();
    let text = shrunk.text(|_| unreachable!("it names no file"));
    assert!(
        text.contains("no other seeds were tried") && shrunk.warnings[0].contains("budget"),
        "{text}"
    );
    fixture.write("small.toml", &text);
    let small = fixture.plan("small.toml");
    assert_eq!((small.seed, failure_of(&small, 3)), (3, failure_of(&plan, 3)));
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn an_injected_bug_from_a_swarm_needs_two_hosts() {
    let text = read_file("scenarios/swarms/addresses.toml");
    let catalogue: toml::Table =
        include_str!("../../injected_bugs.toml").parse().expect("it is TOML");
    let seed = &catalogue["lease-not-written"]["seed"];
    let options = format!("--seed {seed} --set vary.bug=lease-not-written");
    let (output, _, plan) = ShrinkFixture::with(&text).shrunk(&options);
    assert!(
        output.contains("invariant: lease-kept")
            && output.contains("passes  without `injected_bugs`")
    );
    assert_eq!((plan.hosts.len(), plan.faults.len()), (2, 1));
}

/// A scenario in which a client queries one server for a file server that is known only to the
/// other.
const TWO_SERVERS: &str = r#"
title = "two servers"
duration = "45min"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
link.line.joins = ["a", "b"]
host.wins-a = { on = "a", wins = { partners = ["wins-b"] } }
host.wins-b = { on = "b", wins = { partners = ["wins-a"] } }
host.files = { on = "b", boot = "10s", nbt.servers = ["wins-b"] }
host.client = { on = "a", boot = "10s", nbt.servers = ["wins-a"] }
step = [{ at = "44min", lookup = { on = "client", name = "files" } }]
expect = [{ always = "found", hosts_resolve = { hosts = "client", name = "files" } }]
"#;

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn a_server_that_the_client_should_have_used_remains() {
    let fixture = ShrinkFixture::with(&format!(
        "{TWO_SERVERS}fault = [{{ at = '43min', crash = 'wins-a' }}]"
    ));
    let (_, _, plan) = fixture.shrunk("");
    assert_eq!((plan.hosts.len(), plan.faults.len()), (4, 1));
}

#[test]
fn where_only_randomness_differs_the_scenario_can_still_pass() {
    // The host returns in time only because it boots so quickly.
    let fixture = ShrinkFixture::with(
        "title = 'timing'\nduration = '11min'\nsubnet.a = '10.1.0.0/24'\n\
         host = { files = { on = 'a', boot_takes = '1s' }, client.on = 'a', other.on = 'a' }\n\
         fault = [{ at = '9min', lasts = '40s..80s', power_cut = 'files' }]\n\
         step = [{ at = '10min', lookup = { on = 'client', name = 'files' } }]\n\
         expect = [{ always = 'found', hosts_resolve = { hosts = 'client', name = 'files' } }]",
    );
    let (output, text, plan) = fixture.shrunk("--seed 4 --log tried.txt");
    assert!(
        fixture
            .read("tried.txt")
            .contains("boot_takes: trivial failure: it does not pass with another seed")
    );
    assert!(text.contains("boot_takes") && plan.hosts.len() == 2 && !output.contains("every seed"));
}

#[test]
fn another_failure_does_not_count() {
    // Without the laptop, the same expectation fails at the other client.
    let fixture = ShrinkFixture::with(
        "title = 'two ask'\nduration = '5min'\nsubnet.a = '10.1.0.0/24'\n\
         host = { files.on = 'a', client.on = 'a', laptop.on = 'a' }\n\
         fault = [{ at = '1min', power_cut = 'files' }]\n\
         step = [{ at = '2min', lookup = { on = 'laptop', name = 'files' } }]\n\
         workload.day.lookups = { hosts = 'client', names = 'files', every = '2s', from = '121s' }\n\
         expect = [{ always = 'found', hosts_resolve = { hosts = ['client', 'laptop'], \
         name = 'files' } }]",
    );
    assert!(
        fixture.shrunk("--log tried.txt").0.contains("\"found\" during a fault (hosts: laptop)")
    );
    assert!(
        fixture
            .read("tried.txt")
            .contains("different failure: \"found\" during a fault (hosts: client)")
    );
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn another_finding_of_the_same_expectation_does_not_count() {
    let service = include_str!("../../../scenarios/cluster/cluster-aware-service.toml");
    let fault = "label = 'zz'\nbetween = '40s..90s'\npower_cut = 'one of *'";
    let fixture = ShrinkFixture::with(&format!("{service}\n[[fault]]\n{fault}"));
    fixture.run_command(0, "--budget 1h --out small.toml --failure Notes");
    let result = run_default(&fixture.plan("small.toml"));
    let found = &result.first_failure().expect("it fails").detail;
    assert!(found.contains("the value on"), "expected a wrong value, not a stopped node: {found}");
}

/// A site that refers to its clients in every way. No setting corrects its failure, so the remaining
/// hosts must keep their configurations.
const SITE: &str = r#"
title = "a site"
duration = "6min"
subnet = { a = "10.1.0.0/24", annex = "10.2.0.0/24" }
router.core = { on = ["a", "annex"] }
host."pc-{1..70}" = { on = "a", dhcp = true, user = { pc-2 = "ann", pc-60 = "bob" } }
host."printer-{1..3}" = { on = "a", address = ["10.1.0.20", "10.1.0.30..10.1.0.31"] }
workload.w.lookups = { hosts = "pc-60", names = ["PRINTER-3#20", "PC-4#20"], every = "20s", from = "4min", distribution = "fixed", in_turn = true }
fault = [{ at = "3min", power_cut = "printer-3" }]
expect = [{ always = "found", hosts_resolve = { hosts = "pc-60", name = "printer-3" } }]
[host.server]
on = "a"
profile = "w2k3"
nbt.lmhosts = ["10.1.0.102 PC-3 #PRE", "10.1.0.31 PRINTER-3"]
wins.statics = [{ name = "PC-5", addresses = ["10.1.0.104"] }, { name = "PRINTER-1", addresses = ["printer-1"] }]
dns_server.zones = [{ name = "site.example", records = { pc-7 = "10.1.0.106", server = "10.1.0.2" } }]
dhcp_server.scopes = [{ subnet = "a", range = "10.1.0.100..10.1.0.200", reserve."pc-{1..70}" = ["10.1.0.100..10.1.0.169"] }]
"#;

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn references_to_removed_hosts_are_no_configuration() {
    let fixture = ShrinkFixture::with(SITE);
    let output = fixture.run_command(0, "--budget 1h --out small.toml --log tried.txt");
    assert_contains(&output, &["keep a sample of 5 hosts"]);
    assert_contains(&fixture.read("tried.txt"), &["changes a configuration"]);
    let text = fixture.read("small.toml");
    assert_eq!(fixture.plan("small.toml").host_count(), 3, "{text}");
    assert_contains(&text, &["pc-60 = [\"10.1.0.159\"]", "bob", "10.1.0.31 PRINTER-3"]);
    for removed in ["\"ann\"", "PC-3", "PC-4", "PC-5", "pc-7", "PRINTER-1", "annex"] {
        assert!(!text.contains(removed), "{removed} in {text}");
    }
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn a_template_can_shrink_to_the_hosts_of_its_override() {
    let fixture = ShrinkFixture::with(
        r#"
        title = "an override"
        duration = "20min"
        subnet.a = "10.1.0.0/24"
        host.wins = { on = "a", wins = true }
        host."pc-{1..8}" = { on = "a", nbt.servers = ["wins"] }
        host."pc-{5..7}".nbt.node_type = "P"
        fault = [{ at = "10min", power_cut = "wins" }]
        expect = [{ always = "names", registered.hosts = "pc-6", from = "5min" }]
        "#,
    );
    fixture.run_command(0, "--budget 1h --out small.toml");
    assert_eq!(fixture.plan("small.toml").host_count(), 2);
}

#[test]
fn a_killed_search_leaves_its_best_result() {
    let fixture = ShrinkFixture::with(&format!("{OFFICE}{FAULTS}"));
    let arguments = ["shrink", "big.toml", "--seed=3", "--budget=1h", "--out=small.toml"];
    let mut child = winstorm(&arguments).current_dir(&fixture.0).start();
    // A change is announced just before it is saved, so the second one follows a complete file.
    let mut lines = BufReader::new(child.stderr.take().expect("a pipe")).lines();
    lines.by_ref().map(Result::unwrap).filter(|line| line.contains(" kept ")).nth(1);
    child.kill().expect("a child");
    child.wait().expect("a child");
    assert!(run_default(&fixture.plan("small.toml")).first_failure().is_some());
}

#[test]
#[ignore = "shrinking needs thousands of runs"]
fn the_search_ends_when_it_makes_no_more_progress() {
    // An overload needs a crowd, from which no single host can be spared. Patience without end took
    // over 38,000 runs.
    const RUNS_MAX: u64 = 5000;
    let fixture = ShrinkFixture::with(include_str!("../../../src/cli/templates/storm.toml"));
    let output = fixture.run_command(0, "--set expect.1.within=1min --budget 1h --jobs 1");
    let number_before = |word: &str, line: &str| -> u64 {
        let line = output.lines().find(|own| own.starts_with(line)).expect("a summary");
        let (before, _) = line.split_once(word).expect("a count");
        before.rsplit(' ').next().expect("a word").parse().expect("a number")
    };
    assert!(number_before(" runs", "  tried ") <= RUNS_MAX, "{output}");
    assert!(number_before(" hosts", "  to ") <= 100 && !output.contains("cut short"), "{output}");
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn a_violation_too_long_for_a_title_is_replaced_with_its_invariant() {
    let fixture = ShrinkFixture::with(&read_file("scenarios/swarms/browsers.toml"));
    let output = fixture.run_command(0, "--set vary.bug=loser-keeps-name --seed 1 --budget 1h");
    assert_contains(&output, &["title = \"only a master browser holds the <1D> name\""]);
}
