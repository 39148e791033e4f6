//! Tests the impact report ("what breaks?"): which hosts cannot reach which names, since when, for
//! how long, and in which order they are listed.

use crate::lab::{figure, run, run_default, shipped_scenarios};
use crate::support::files::{read_file, temp_dir};
use crate::support::program::{CommandExt, winstorm};
use std::path::Path;
use std::sync::Arc;
use winstorm_scenario::load_sweep;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::metrics::impact::ImpactKind::{self, *};

/// A scenario with one name for each possible consequence of stopping WINS, plus `files`, which is
/// unaffected.
const OFFICE: &str = "title = 'office'
duration = '1h'
impact = { since = '20min', caveats = ['all is guessed'] }
subnet = { servers = '10.1.0.0/24', office = '10.2.0.0/24' }
router.core = { on = ['servers', 'office'] }
domain.corp = 'CORP'
host.wins = { on = 'servers', wins.statics = [{ name = 'TWO', addresses = ['10.9.0.1'] }] }
host.dns = { on = 'servers',
    dns_server.zones = [{ name = 'c.example', ttl = '10min',
    records = { two = '10.9.0.2', files = '10.1.0.9' } }] }
host.files = { on = 'servers', address = '10.1.0.9',
    nbt = { servers = ['wins'], domain = 'corp', role = 'pdc' } }
host.archive = { on = 'servers', nbt.servers = ['wins'] }
host.old = { on = 'servers', nbt.servers = ['wins'] }
host.near = { on = 'office', nbt.servers = ['wins'] }
host.lonely = { on = 'office', nbt.node_type = 'B' }
host.linux = { on = 'office', profile = 'samba', nbt.servers = ['wins'],
    dns = { servers = ['dns'], domain = 'c.example' } }
host.'client-{1..5}' = { on = 'office', profile = 'w11', nbt.servers = ['wins'],
    dns = { servers = ['dns'], domain = 'c.example' } }
workload.all.lookups = { hosts = 'client-*', names = ['files', 'old', 'near'], every = '1min', from = '5min' }
workload.one.lookups = { hosts = 'client-2', names = ['archive', 'CORP#1C'], every = '1min', from = '5min' }
workload.linux.lookups = { hosts = 'linux', names = ['TWO#20'], every = '1min', from = '5min' }
workload.lonely.lookups = { hosts = 'lonely', names = ['files'], every = '1min', from = '5min' }
workload.rare.lookups = { hosts = 'near', names = ['files'], every = '3000d' }
[[step]]
at = '20min'
stop_wins = 'wins'
";

fn impact(text: &str) -> Impact {
    run(text).impact.expect("it was asked for")
}

#[test]
fn each_harm_is_reported_in_order_of_urgency() {
    let result = run(OFFICE);
    let findings = result.impact.as_ref().unwrap().findings();
    let reported =
        Vec::from_iter(findings.iter().map(|(harm, all)| (*harm, &*all[0].name, all[0].hosts())));
    let wanted = [
        (NotFound, "CORP<1C>", 1),
        (NotFound, "OLD<20>", 5),
        (NotFound, "ARCHIVE<20>", 1),
        (Elsewhere, "TWO<20>", 1),
        (Slower, "NEAR<20>", 5),
        (FailedBefore, "FILES<20>", 1),
        (NotAsked, "FILES<20>", 1),
    ];
    assert_eq!(reported, wanted);
    assert_eq!(
        ["cut_off", "slowed"].map(|name| figure(&result, &format!("impact.{name}"))),
        [6.0, 0.0]
    );
    let (archive, worst) = (findings[2].1[0], findings[2].1[0].worst.as_ref().unwrap());
    assert_eq!(
        [&worst.named[0], &archive.before.way, &worst.way],
        ["client-2", "WINS", "not in DNS"]
    );
    assert_eq!(archive.after.took_ns.unwrap() / 10_000_000, 675);
}

#[test]
fn the_report_changes_no_run_and_a_healed_fault_cuts_off_no_host() {
    assert_eq!(run(OFFICE).digest, run(&OFFICE.replace("impact =", "#")).digest);
    let healed = impact(&format!("{OFFICE}[[step]]\nat = '35min'\nstart_wins = 'wins'"));
    assert_eq!((healed.cut_off, healed.slowed, healed.findings()[0].0), (0, 6, Interrupted));
    let unchanged = impact(&OFFICE.replace("stop_wins", "reload_cache"));
    assert_eq!(
        (unchanged.cut_off, unchanged.slowed, unchanged.findings()[0].0),
        (0, 0, FailedBefore)
    );
}

#[test]
fn of_several_runs_the_worst_counts_and_one_that_asked_settles_it() {
    let runs = [
        impact(OFFICE),
        impact(&OFFICE.replace("stop_wins", "reload_cache").replace("3000d", "1min")),
    ];
    let all = Impact::worst_of(runs.iter()).unwrap();
    assert_eq!(
        (all.cut_off, all.names_lost(), all.findings().last().unwrap().0),
        (6, 4, FailedBefore)
    );
}

#[test]
fn nothing_is_measured_without_a_later_lookup() {
    let result = run(&OFFICE.replace("from = '5min'", "until = '15min'"));
    assert!(result.metrics.iter().all(|metric| !metric.name.starts_with("impact.")));
    assert!(result.impact.unwrap().findings().iter().all(|(harm, _)| *harm == NotAsked));
}

#[test]
fn a_name_that_was_never_found_proves_nothing_and_a_run_that_ends_too_soon_says_so() {
    let lonely =
        OFFICE.lines().filter(|line| !line.starts_with("workload") || line.contains("lonely"));
    assert_eq!(impact(&Vec::from_iter(lonely).join("\n")).lookups, 0);
    let late = impact(&OFFICE.replace("at = '20min'", "at = '55min'"));
    assert_eq!([impact(OFFICE).caveats.len(), late.caveats.len()], [1, 2]);
}

/// Returns the impact of the steps in `more` on four clients that look up `name` every minute.
fn impact_on_clients(name: &str, more: &str) -> Vec<(ImpactKind, u64)> {
    let network = OFFICE
        .split("workload")
        .next()
        .unwrap()
        .replace("'client-{1..5}'", "'client-{1..4}'")
        .replace("10min", "1d");
    let asks = format!(
        "workload.all.lookups = {{ hosts = 'client-*', names = {name}, every = '1min', \
         from = '5min' }}"
    );
    let impact = impact(&format!("{network}{asks}\n{more}"));
    impact.findings().iter().map(|(harm, all)| (*harm, all[0].hosts())).collect()
}

#[test]
fn what_a_run_cannot_know_is_not_reported_as_unaffected() {
    let step = |what: &str| format!("[[step]]\nat = '20min'\n{what}\n");
    let (stop, open) = (&step("stop_wins = 'wins'"), [(NotAsked, 4)]);
    assert_eq!(impact_on_clients("'files'", stop), open, "caches answer to the end");
    assert_eq!(impact_on_clients("'files', cache = false", stop), []);
    assert_eq!(
        impact_on_clients("'old', cache = false", &step("shut_down = 'old'").replace("20", "25")),
        open
    );
    let dhcp = "host.dhcp = { on = 'office', dhcp_server.scopes = [{ subnet = 'office', \
                range = '10.2.0.99' }] }\n";
    let option = step("set_dhcp_options = { on = 'dhcp', wins = [] }");
    assert_eq!(
        impact_on_clients("'old'", &[dhcp, &option].concat()),
        open,
        "no client has renewed"
    );
}

#[test]
fn a_name_is_evaluated_by_its_host_and_a_host_by_its_own_history() {
    let step = |at: &str, what: &str| format!("[[step]]\nat = '{at}'\n{what}\n");
    let sql = "host.db = { on = 'servers', profile = 'xp', names = ['SQL#20'], \
               nbt.servers = ['wins'] }\n"
        .to_string();
    assert_eq!(
        impact_on_clients("'SQL#20'", &(sql.clone() + &step("20min", "netbios_off = 'db'"))),
        [(NotFound, 4)]
    );
    // At a fixed pace, every client has the old address in its cache when the host moves.
    let cached = "'SQL#20', distribution = 'fixed'";
    let moves = step("20min", "roam = { on = 'db', to = 'office' }");
    assert_eq!(impact_on_clients(cached, &(sql + &moves)), [(Interrupted, 4)]);
    let never = step("1min", "set_wins_servers = { on = 'client-1', servers = [] }");
    assert_eq!(impact_on_clients("'old'", &never), [(FailedBefore, 1)]);
    assert_eq!(
        impact_on_clients("'old'", &(never + &step("20min", "stop_wins = 'wins'"))),
        [(NotFound, 3)]
    );
}

#[test]
fn a_sweep_ends_in_the_table_and_its_parts_give_the_same() {
    let folder = temp_dir();
    let plans = "[vary.plan]\nas-it-is.remove = 'step'\noff = {}";
    std::fs::write(folder.path().join("office.toml"), [OFFICE, plans].concat()).unwrap();
    let program = |line: &str| {
        let mut command = winstorm(&Vec::from_iter(line.split(' ')));
        command
            .current_dir(&folder)
            .args(["--metric", "impact.slowed", "--verbose"])
            .finish()
            .expect_code(0)
            .stdout
    };
    let read = |path: &str| read_file(folder.path().join(path));
    let output = program("sweep office.toml --seeds 1..2");
    assert!(
        output.starts_with("DONE") && output.lines().all(|line| line.chars().count() <= 100),
        "{output}"
    );
    for text in [output, read("out/office/report.html")] {
        for part in [
            "as-it-is, after 00:20:00: inconclusive: no new failure",
            "up to 6 hosts per run lose some of 4 names",
            "client-{1..5}",
            "6.75 s",
            "Warning: all is guessed",
        ] {
            assert!(text.contains(part), "no {part} in {text}");
        }
    }
    assert!(read("out/office/impact.csv").contains("\noff,not-found,CORP<1C>,client-2,1,"));
    program("sweep office.toml --seeds 1..2 --shard 1/2 --out a");
    program("sweep office.toml --seeds 1..2 --shard 2/2 --out b");
    program("compare --merge b a --out both");
    for file in ["impact.csv", "summary.json", "report.html"] {
        assert!(read(&format!("both/{file}")) == read(&format!("out/office/{file}")), "{file}");
    }
}

#[test]
fn every_variant_of_every_retirement_scenario_has_its_stated_outcome_and_they_differ() {
    let mut files = shipped_scenarios();
    files.retain(|path| path.starts_with("scenarios/retire"));
    let stories =
        files.iter().filter(|path| path.parent() != Some(Path::new("scenarios/retire"))).count();
    assert!(stories >= 12 && files.len() - stories >= 7);
    for path in winstorm_test_size::sample(files) {
        let sweep = load_sweep(&winstorm::plugins(), &path, &[], &[]).unwrap();
        let mut outcomes = Vec::from_iter((0..sweep.combinations.len()).map(|way| {
            let result = run_default(&Arc::new(sweep.combination(way).unwrap()));
            assert!(
                !result.is_impact_only() && result.verdict() == Verdict::Pass,
                "{path:?} {way}: {:?}",
                result.expectations
            );
            result.impact.map(|impact| (impact.cut_off, impact.slowed))
        }));
        outcomes.dedup();
        // The point of this scenario is that its fix changes nothing.
        assert_eq!(outcomes.len() == 1, path.ends_with("busy-but-not-needed.toml"), "{path:?}");
    }
}
