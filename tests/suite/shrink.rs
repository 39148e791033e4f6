//! End-to-end tests of `winstorm shrink`. The result must be small and must fail in the same way,
//! for the same reason, with any seed. Anything that cannot be shrunk must be reported.

use crate::lab;
use crate::regressions::failure_of;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use winstorm_explore::{RunOptions, ShrinkOptions, TriedChange, run, shrink};
use winstorm_scenario::Plan;

/// A scenario in which clients find a file server by broadcast, along with unrelated clutter.
const OFFICE: &str = r#"
title = "an office"
duration = "40min"
subnet = { office = { network = "10.1.0.0/24", delay = "1ms..3ms" }, hall = "10.2.0.0/24" }
router.gate.on = ["office", "hall"]
host.files = { on = "office" }
host."desk-{1..4}" = { on = "office", boot = "0s..1min" }
host."far-{1..2}" = { on = "hall" }
workload.day.lookups = { hosts = "desk-*", names = "files", every = "2min", from = "10min" }
[[expect]]
always = "files is found"
hosts_resolve = { hosts = "desk-*", name = "files" }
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
        let shop = ShrinkFixture(tempfile::tempdir().expect("a temporary folder"));
        shop.write("big.toml", text);
        shop
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.path(file), text).expect("a new file");
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.path(file)).expect("it was written")
    }

    fn plan(&self, file: &str) -> Arc<Plan> {
        Arc::new(lab::file_plan(self.path(file), &[]))
    }

    /// Runs the command, asserts its exit code and returns its output.
    fn run_command(&self, code: i32, options: &str) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_winstorm"));
        command
            .current_dir(self.0.path())
            .args(["shrink", "big.toml"])
            .args(options.split_whitespace());
        let output = command.output().expect("the program starts");
        let said = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{said}");
        said
    }

    /// Shrinks with an ample budget. Returns the output, the shrunk scenario and its plan.
    fn shrunk(&self, options: &str) -> (String, String, Arc<Plan>) {
        let said = self.run_command(0, &format!("--budget 1h --out to/small.toml {options}"));
        let (text, plan) = (self.read("to/small.toml"), self.plan("to/small.toml"));
        println!("{said}{text}");
        assert!(text.lines().count() <= 25 && text.lines().all(|line| line.len() <= 110));
        assert!(plan.notes.is_empty() && !text.contains("seed ="));
        for seed in [1, 77_777, 88_888] {
            let found = failure_of(&plan, seed).expect("it fails");
            assert!(text.contains(&format!("# Fails as {found} with its own seed and 50 of 50")));
        }
        (said, text, plan)
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn the_result_is_small_round_and_deterministic_with_any_thread_count() {
    let shop = ShrinkFixture::with(&format!("{OFFICE}{FAULTS}"));
    let (said, text, plan) = shop.shrunk("--seed 3 --log tried.txt --jobs 1");
    assert_eq!(failure_of(&plan, 1), failure_of(&shop.plan("big.toml"), 3));
    let counts = [plan.hosts.len(), plan.subnets.len(), plan.faults.len(), plan.steps.len()];
    assert_eq!((counts, plan.workloads.len()), ([2, 1, 1, 1], 0));
    assert!(plan.duration.secs() <= 300 && plan.steps[0].at.0.is_multiple_of(1_000_000_000));
    assert!(text.contains("power_cut = \"files\"") && !text.contains(".."));
    assert!(said.contains("passes  without its faults") && said.contains("fails with every seed"));
    let log = shop.read("tried.txt");
    for line in ["kept     faults as they happened", ": does not fail", "a trivial failure"] {
        assert!(log.contains(line), "{line:?} is not in\n{log}");
    }
    assert!(shop.run_command(0, "--seed 3 --budget 1h --jobs 3").ends_with(&text));
    shop.write("big.toml", &text);
    assert!(shop.run_command(1, "--budget 1h").contains("cannot be shrunk any further"));
}

#[test]
fn what_is_set_is_baked_in_and_stays_the_reason() {
    let shop =
        ShrinkFixture::with(&format!("{OFFICE}[vary.place]\nfar = {{ 'host.files.on' = 'hall' }}"));
    let (said, text, _) = shop.shrunk("--set vary.place=far");
    assert!(said.contains("passes  without --set vary.place=far"));
    shop.write("cured.toml", &text.replace("on = \"hall\"", "on = \"office\""));
    assert_eq!(failure_of(&shop.plan("cured.toml"), 1), None);
}

#[test]
fn an_unrelated_fault_goes_though_it_made_the_phase() {
    let shop = ShrinkFixture::with(&format!("{OFFICE}[[fault]]\nat = '2min'\ncrash = 'far-1'"));
    let (said, _, plan) = shop.shrunk("--set host.files.on=hall");
    assert!(plan.faults.is_empty() && said.contains("/during-fault: its phase came from"));
}

#[test]
fn a_swarm_and_hosts_that_come_and_go_are_written_out() {
    let shop = ShrinkFixture::with(&format!(
        "{OFFICE}from = 'heal'\n[swarm]\nheal_at = '8min'\nodds = '100%'\n[workload.lunch]\nchurn \
         = {{ hosts = 'files', every = '2min', off_for = '20min..30min' }}\n{FAULTS}"
    ));
    let (_, text, plan) = shop.shrunk("");
    assert!(plan.swarm.is_none() && plan.workloads.is_empty() && text.contains("shut_down"));
}

#[test]
fn files_are_found_from_the_new_place() {
    let shop = ShrinkFixture::with(
        "title = 'a table'\nduration = '1h'\nsubnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' \
         }\nhost.files = { on = 'b', address = '10.2.0.9' }\nhost.desk = { on = 'a', nbt.lmhosts \
         = 'own' }\nstep = [{ at = '9min', lookup = { host = 'desk', name = 'files' } }]\nexpect \
         = [{ never = 'found', hosts_resolve = { hosts = 'desk', name = 'files' } }]",
    );
    shop.write("own", "#INCLUDE more\n");
    shop.write("more", "10.2.0.9 files #PRE\n");
    assert!(shop.shrunk("").1.contains("\"../own\""));
}

#[test]
fn what_cannot_be_done_is_reported_and_nothing_is_written() {
    let shop = ShrinkFixture::with(OFFICE);
    assert!(shop.run_command(1, "--seed 2 --out small.toml").contains("seed 2 does not fail"));
    let fails = "--set host.files.on=hall";
    assert!(
        shop.run_command(1, &format!("{fails} --budget 1ms --out small.toml"))
            .contains("larger --budget")
    );
    for wrong in ["--budget 0s", "--budget 60", "--out big.toml", "--out .", "--out x --log x"] {
        shop.run_command(2, &format!("{fails} {wrong}"));
    }
    assert_eq!(shop.read("big.toml"), OFFICE);
    shop.write(
        "big.toml",
        &format!("{OFFICE}[[expect]]\nreach = 'slow'\nlookup_time.at_least = '1min'"),
    );
    assert!(shop.run_command(1, "--out small.toml").contains("`slow` cannot be shrunk"));
    assert!(!shop.path("small.toml").exists());
}

#[test]
fn when_the_budget_ends_the_best_so_far_brings_its_seed_and_claims_no_other() {
    let shop = ShrinkFixture::with(&format!("{OFFICE}{FAULTS}"));
    let (plan, name) = (shop.plan("big.toml"), shop.path("big.toml").display().to_string());
    let result = run(&name, &plan, RunOptions { seed: Some(3), ..RunOptions::default() }).unwrap();
    let is_over = AtomicBool::new(false);
    let options = ShrinkOptions {
        threads: 1,
        spent: &|| 100 * u32::from(is_over.load(Ordering::Relaxed)),
        log: &mut |tried: &TriedChange| {
            _ = is_over.fetch_or(tried.outcome.is_ok(), Ordering::Relaxed)
        },
    };
    let shrunk = shrink(&plan, &result, result.first_failure().unwrap(), options).unwrap();
    let text = shrunk.text(|_| unreachable!("it names no file"));
    assert!(text.contains("no other was tried") && shrunk.warnings[0].contains("budget"), "{text}");
    shop.write("small.toml", &text);
    let small = shop.plan("small.toml");
    assert_eq!((small.seed, failure_of(&small, 3)), (3, failure_of(&plan, 3)));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn an_injected_bug_from_a_swarm_needs_two_hosts() {
    let text = std::fs::read_to_string("scenarios/swarms/addresses.toml").expect("it is shipped");
    let catalogue: toml::Table = include_str!("../planted.toml").parse().expect("it is TOML");
    let seed = &catalogue["lease-not-written"]["seed"];
    let options = format!("--seed {seed} --set vary.planted=lease-not-written");
    let (said, _, plan) = ShrinkFixture::with(&text).shrunk(&options);
    assert!(said.contains("as lease-kept/") && said.contains("passes  without `planted`"));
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
host.desk = { on = "a", boot = "10s", nbt.servers = ["wins-a"] }
step = [{ at = "44min", lookup = { host = "desk", name = "files" } }]
expect = [{ always = "found", hosts_resolve = { hosts = "desk", name = "files" } }]
"#;

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn one_server_stands_in_for_two_but_none_would_be_trivial() {
    let shop = ShrinkFixture::with(&format!(
        "{TWO_SERVERS}fault = [{{ at = '43min', crash = 'wins-a' }}]"
    ));
    let (_, _, plan) = shop.shrunk("");
    assert_eq!((plan.hosts.len(), plan.faults.len()), (3, 1));
}

#[test]
fn where_only_randomness_differs_the_scenario_can_still_pass() {
    // The host returns in time only because it boots so quickly.
    let shop = ShrinkFixture::with(
        "title = 'luck'\nduration = '11min'\nsubnet.a = '10.1.0.0/24'\nhost = { files = { on = \
         'a', boot_takes = '1s' }, desk.on = 'a', other.on = 'a' }\nfault = [{ at = '9min', lasts \
         = '40s..80s', power_cut = 'files' }]\nstep = [{ at = '10min', lookup = { host = 'desk', \
         name = 'files' } }]\nexpect = [{ always = 'found', hosts_resolve = { hosts = 'desk', \
         name = 'files' } }]",
    );
    let (said, text, plan) = shop.shrunk("--seed 4 --log tried.txt");
    assert!(
        shop.read("tried.txt")
            .contains("boot_takes: a trivial failure: it does not pass with another seed")
    );
    assert!(text.contains("boot_takes") && plan.hosts.len() == 2 && !said.contains("every seed"));
}

#[test]
fn another_failure_does_not_count() {
    // Without the laptop, the same expectation fails at the other client.
    let shop = ShrinkFixture::with(
        "title = 'two ask'\nduration = '5min'\nsubnet.a = '10.1.0.0/24'\nhost = { files.on = 'a', \
         desk.on = 'a', laptop.on = 'a' }\nfault = [{ at = '1min', power_cut = 'files' }]\nstep = \
         [{ at = '2min', lookup = { host = 'laptop', name = 'files' } }]\nworkload.day.lookups = \
         { hosts = 'desk', names = 'files', every = '2s', from = '121s' }\nexpect = [{ always = \
         'found', hosts_resolve = { hosts = ['desk', 'laptop'], name = 'files' } }]",
    );
    assert!(shop.shrunk("--log tried.txt").0.contains("as found/laptop/during-fault"));
    assert!(shop.read("tried.txt").contains("another failure: found/desk/during-fault"));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn another_finding_of_the_same_expectation_does_not_count() {
    let service = include_str!("../../scenarios/cluster/cluster-aware-service.toml");
    let fault = "label = 'zz'\nbetween = '40s..90s'\npower_cut = 'one of *'";
    let shop = ShrinkFixture::with(&format!("{service}\n[[fault]]\n{fault}"));
    shop.run_command(0, "--budget 1h --out small.toml --failure nothing");
    let result = run("", &shop.plan("small.toml"), RunOptions::default()).expect("it runs");
    let found = &result.first_failure().expect("it fails").detail;
    assert!(found.contains("it is"), "it is about a value, not about a node that is off: {found}");
}
