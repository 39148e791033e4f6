//! A table as a result: its exit codes, comparing, resuming, and bad input.

use super::cases::BRANCH;
use super::{Table, one_subnet, with_scenario};
use crate::support::assert_contains;
use std::sync::Mutex;
use winstorm_explore::{SurvivalOptions, SurvivalProgress, SurvivalStudy, TrialRunner};
use winstorm_results::saved::{OutputFolder, Purpose, Source, SurvivalHeader, Work, WorkKind};

#[test]
fn compare_shows_the_rows_that_got_worse() {
    let here = one_subnet("w2019", 2, true);
    let first = here.run(0, "survive case.toml --weigh none --out base").stdout;
    here.run(0, "survive case.toml --weigh none --out new --set cluster.prod.file_share_witness=");
    assert_contains(
        &here.run(1, "compare base new").stdout,
        &["FAIL", "node-2 (idle node)", "needs an operator"],
    );
    assert_contains(&here.run(0, "compare base base").stdout, &["0 worse and 0 better"]);
    let rows = first.split("\n\n").find(|part| part.starts_with("single failures")).unwrap();
    assert_contains(&here.run(0, "compare base").stdout, &[rows]);

    here.edit("new/survival.json", "\"first\": 1", "\"first\": 991");
    assert_contains(&here.run(2, "compare base new").stderr, &["damaged"]);
}

#[test]
fn the_exit_code_is_zero_unless_a_limit_is_given() {
    let here = one_subnet("w2019", 2, false);
    let known = "--accept node-2 --accept cluster~network~lan --accept subnet~lan \
                 --accept network~cable~node-2~to~lan";
    here.run(0, "survive case.toml --weigh none");
    here.run(1, "survive case.toml --weigh none --fail-if not-survived");
    here.run(0, &format!("survive case.toml --weigh none --fail-if outage>5min {known}"));
    here.run(1, &format!("survive case.toml --weigh none --fail-if outage>5s {known}"));
    // The other node may be the one with the vote.
    here.run(5, &format!("survive case.toml --weigh parameters --fail-if not-survived {known}"));
    here.run(2, "survive case.toml --fail-if always");
}

#[test]
fn an_interrupted_table_resumes_and_keeps_other_work_out() {
    let here = one_subnet("w2019", 2, false);
    let loaded =
        winstorm_scenario::load_sweep(&winstorm::plugins(), &here.path("case.toml"), &[], &[])
            .ok()
            .unwrap();
    let options = SurvivalOptions::default();
    let saved = Mutex::new(Vec::new());
    let save = |progress: SurvivalProgress<'_>| {
        if let SurvivalProgress::Case(case) = progress {
            saved.lock().unwrap().push(case.clone());
        }
    };
    let stopped = || saved.lock().unwrap().len() == 4;
    assert!(
        SurvivalStudy::run(&loaded, &options, Vec::new(), &save, &TrialRunner::new(1, &stopped))
            .is_err()
    );
    let saved = saved.into_inner().unwrap();
    let [whole, rest] = [Vec::new(), saved.clone()].map(|finished| {
        let runner = TrialRunner::default();
        SurvivalStudy::run(&loaded, &options, finished, &|_| {}, &runner).unwrap();
        runner.counts().runs
    });
    assert!(rest + 4 <= whole);

    let header = SurvivalHeader { survival_digest: options.digest(&loaded.plan) };
    let build = winstorm_explore::build(&loaded.plan.plugins);
    let folder = OutputFolder::named(&here.path("cut"), build, Source::of([]));
    let folder = folder.open(Purpose::Resumable).unwrap();
    let work = Work::new(WorkKind::Survive, vec!["case.toml".into()], &loaded.plan.files, &folder);
    let (mut journal, _) = header.resume(&folder, &work).unwrap();
    for case in &saved {
        journal.append(&(serde_json::to_string(case).unwrap() + "\n")).unwrap();
    }
    for other in ["survive case.toml --seed 2 --out cut", "run case.toml --out cut"] {
        assert_contains(&here.run(2, other).stderr, &["interrupted survival table"]);
    }
    assert_contains(
        &here.run(0, "survive case.toml --out cut").stderr,
        &["resuming with 4 saved trials"],
    );
    here.run(0, "survive case.toml --out whole --jobs 1");
    assert_eq!(here.read("cut/survival.json"), here.read("whole/survival.json"));
}

#[test]
fn a_scenario_without_a_service_is_refused() {
    let here = with_scenario(
        "title = 'one'\nduration = '1h'\nsubnet.lan = '10.1.0.0/24'\nhost.pc.on = 'lan'",
    );
    assert_contains(&here.run(2, "survive case.toml").stderr, &["nothing to judge"]);
}

#[test]
fn the_values_of_an_assumption_that_were_left_out_are_named() {
    let mut scenario =
        format!("{BRANCH}[[impact.guess]]\nunknown = 'the delay'\nsettled_by = 'ping'\n");
    for delay in 1..=18 {
        scenario +=
            &format!("alternatives.'it is {delay} ms' = {{ 'link.line.delay' = '{delay}ms' }}\n");
    }
    let table = Table::of(&with_scenario(&scenario), "case.toml");
    assert_contains(&table.0["warnings"].to_string(), &["not tried", "it is 17 ms", "it is 18 ms"]);
}

#[test]
fn a_limit_holds_for_every_owner_however_small_the_difference() {
    let here = one_subnet("w2019", 2, true);
    here.edit("case.toml", "\"w2019\" }", "\"w2019\", service.Shop.starts_in = '60s' }");
    let group = "group.shop = { starts_on = 'node-2', resource.app = { type = 'generic-service', service = 'Shop' } }";
    here.edit("case.toml", "networks", &format!("{group}\nnetworks"));
    // The failover takes 12 s besides the start, and 6 s more if the witness has to move too.
    let command =
        "survive case.toml --fail-if outage>75s --accept cluster~network~lan --accept subnet~lan";
    here.run(0, &format!("{command} --weigh none"));
    assert_contains(&here.run(1, &format!("{command} --weigh owners")).stdout, &["which took"]);
}

#[test]
fn what_is_out_from_the_start_passes_no_gate_and_its_repair_is_the_first_advice() {
    let local = "workload.local.lookups = { hosts = 'pc-1', names = ['pc-2'], every = '5min', from = '4min' }";
    let here = with_scenario(&format!("{BRANCH}{local}"));
    here.run(0, "survive case.toml --weigh none --out base");
    let broken = "case.toml --weigh none --out new --set host.mail.boot=off";
    let table = Table::of(&here, broken);
    assert_eq!(table.0["statements"][1], "out even without a failure: lookups");
    assert_eq!(table.advice(), ["start mail"]);
    assert_contains(
        &here.run(1, "compare base new").stdout,
        &["0 better", "now out without a failure"],
    );
    here.run(
        5,
        &format!("survive {broken} --fail-if not-survived --accept pc-2 --accept subnet~branch"),
    );
}

#[test]
fn the_key_that_a_warning_suggests_can_be_set() {
    let here = with_scenario(BRANCH);
    let placed = "case.toml --weigh none --set host.wins.site=town";
    assert_contains(&Table::of(&here, placed).0["warnings"].to_string(), &["`subnet.branch.site`"]);
    let table = Table::of(&here, &format!("{placed} --set subnet.branch.site=village"));
    assert_eq!(table.0["warnings"].to_string().matches("site").count(), 0);
}
