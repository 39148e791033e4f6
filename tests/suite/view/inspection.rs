//! The map, tables, histories, messages and explanations of a run.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;
use winstorm_view::{Session, SessionOptions};

#[test]
fn the_examples_are_the_shipped_scenarios_and_have_their_digests() {
    let listed = Page::new(None).ask("examples", json!({}));
    assert_eq!(
        list(&listed).len(),
        winstorm_test_support::files::files_in(&["scenarios"], &[".toml"])
            .iter()
            .filter(|path| !path.starts_with(winstorm_test_support::lab::PROGRAMS))
            .count()
    );
    on_two_threads(&[quick_examples(), vec!["client/lmhosts.toml".into()]].concat(), |name| {
        let page = Page::new(None);
        let plan = winstorm_test_support::lab::file_plan(
            &winstorm::plugins(),
            format!("scenarios/{name}"),
            &[],
        );
        // The tables come from such a run without observers.
        let options = winstorm_explore::RunOptions { skips_evaluation: true, ..Default::default() };
        let digest = winstorm_explore::run("", &plan.into(), options).unwrap().digest;
        assert_eq!(
            page.run(&page.example(name))["outcome"]["digest"],
            format!("{digest:016x}"),
            "{name}"
        );
    });
}

#[test]
fn the_map_folds_similar_hosts_knows_the_state_of_each_and_ignores_faults() {
    let page = Page::new(None);
    let single = String::from_iter((1..=90).map(|n| format!("host.pc-{n}.on = 'south'\n")));
    let before = source(&(SITES.to_string() + &single));
    let after =
        page.fault(&page.fault(&before, "crash = 'pc-90'", 9, None), "link_down = 'wan'", 10, None);
    let [before, after] = [before, after].map(|source| page.run(&source)["picture"].take());
    for picture in [&before, &after] {
        let names = Vec::from_iter(list(&picture["nodes"]).iter().map(|node| text(&node["name"])));
        assert_eq!(names, ["north", "south", "wan", "wins", "files", "near", "pc", "far"]);
    }
    assert_eq!(
        [&after["nodes"][2]["faults"], &after["nodes"][2]["joins"]],
        [&json!([1]), &json!([0, 1])]
    );
    let lane = list(&after["lanes"]).iter().find(|lane| lane["name"] == "pc-90").unwrap();
    assert_eq!(list(&lane["times"]).last(), Some(&json!(9 * MINUTE)));
}

#[test]
fn late_clicks_and_tables_resume_from_a_snapshot_and_give_the_same_answers() {
    let page = Page::new(None);
    let mut source = source(SITES);
    let whole_run = page.polls("run", json!({ "source": source }));
    for (keys, minute) in [("link_down = 'wan'", 57), ("power_cut = 'wins'", 56)] {
        source = page.fault(&source, keys, minute, Some(3));
        let tables = json!({ "source": source, "host": "wins", "at": 58 * MINUTE, "filter": "" });
        // This includes the reruns without each fault.
        assert!(2 * page.polls("run", json!({ "source": source })) < whole_run);
        assert!(10 * page.polls("tables", tables.clone()) < whole_run);

        // This page has memory for a run, but not for a snapshot.
        let memory = Some(crate::lab::plan(text(&source["text"])).memory().bytes);
        let options = SessionOptions { memory, ..SessionOptions::default() };
        let small = Page(Session::new(winstorm::plugins(), options));
        assert_eq!(page.run(&source), small.run(&source));
        assert!(2 * small.polls("tables", tables.clone()) > whole_run);
        assert_eq!(page.ask("tables", tables.clone()), small.ask("tables", tables));
    }
}

#[test]
fn tables_and_histories_follow_the_time() {
    let (page, source) = (Page::new(None), source(SITES));
    let has_files = |at: u64| {
        let tables = page
            .ask(
                "tables",
                json!({ "source": source, "host": "wins", "at": at, "filter": "files<2" }),
            )
            .to_string();
        assert!(!tables.contains("NEAR"));
        tables.contains("FILES<20>")
    };
    let history = page.ask("history", json!({ "source": source, "name": "FILES<20>" }));
    let on = |host: &str| {
        list(&history["changes"]).iter().find(|change| change["host"] == host).unwrap()
    };
    let registered = on("wins")["at"].as_u64().unwrap();
    assert_eq!([0, registered - 1, registered].map(has_files), [false, false, true]);
    let paused = page.fault(&source, "pause = 'near'", 0, None);
    let tables = page
        .ask("tables", json!({ "source": paused, "host": "near", "at": 9 * MINUTE, "filter": "" }));
    assert_eq!(tables["tables"][0]["rows"][0][0], "paused", "the pause waits for the boot");
    assert!(text(&on("far-6")["place"]).contains("cache"));
}

#[test]
#[ignore = "slow"]
fn excerpts_are_bounded_and_filtered_and_agree_where_they_overlap() {
    let (page, source) = (Page::new(None), source(&SITES.replace("\"1h\"", "\"12h\"")));
    let (first, rows) = page.rows(&source, 400 * MINUTE, &json!({}));
    let until = first["until"].as_u64().unwrap();
    let (second, next) = page.rows(&source, until, &json!({}));
    let overlap = |row: &&Row| (second["from"].as_u64().unwrap()..=until).contains(&row.at);
    assert!((1000..1020).contains(&rows.len()) && rows.iter().filter(overlap).count() >= 300);
    assert!(rows.iter().filter(overlap).eq(next.iter().filter(overlap)));

    let all = |filter: Value, fits: &dyn Fn(&Row) -> bool| {
        let rows = page.rows(&source, 0, &filter).1;
        assert!(rows.len() > 1 && rows.iter().all(fits), "{filter}");
    };
    all(json!({ "protocol": "nbt" }), &|row| row.protocol == "nbt");
    all(json!({ "name": "near#20" }), &|row| row.text.contains("NEAR<20>"));
    all(json!({ "name": "Near" }), &|row| row.text.contains("NEAR<"));
    all(json!({ "hosts": [[2, 3]] }), &|row| {
        row.host == 2 || row.host < 2 && row.position.is_some()
    });
}

#[test]
fn a_failed_expectation_and_a_failed_lookup_are_explained() {
    let page = Page::new(None);
    let source = page.fault(&source(SITES), "link_down = 'wan'", 20, None);
    let source = page.fault(&source, "pause = 'near'", 2, Some(1));
    let mut lookup = page.run(&source)["lookup_problems"][0]["last"].take();
    lookup["source"] = source.clone();
    for why in [
        page.ask("why", json!({ "source": source, "expectation": 0 })),
        page.ask("why_lookup", lookup),
    ] {
        assert!(why["causes"].to_string().contains("wan"), "{why}");
        let faults = list(&why["events"]).iter().filter(|event| event["who"] == "fault");
        assert!(faults.clone().all(|event| event["at"] == 20 * MINUTE), "{why}");
    }
}

#[test]
fn a_canceled_run_is_not_kept_and_an_oversized_one_is_refused() {
    let (page, request) = (Page::new(None), json!({ "source": source(SITES) }));
    assert_eq!(
        page.messages("run", request.clone(), 0),
        [json!({ "error": "the request was canceled" })]
    );
    assert_eq!(page.ask("run", request.clone())["picture"]["end"], 60 * MINUTE);
    let small = Page(Session::new(
        winstorm::plugins(),
        SessionOptions { memory: Some(1000), ..Default::default() },
    ));
    assert!(small.try_ask("run", request).unwrap_err().contains("of memory"));
}

#[test]
fn a_fault_marks_the_parts_that_it_acts_on_while_it_does() {
    let (page, sites) = (Page::new(None), source(SITES));
    for (keys, expected) in [
        ("loss = { on = 'far-3', odds = '100%' }", "far-{1..6}"),
        ("pause = '*'", "wins files near far-{1..6}"),
        ("drop_message = { from = 'near', to = 'wins' }", "wins near"),
        ("partition = ['near', 'south']", "south near"),
        ("loss = { on = 'wan', odds = '5%' }", "wan"),
    ] {
        let run = page.run(&page.fault(&sites, keys, 9, None));
        let marked =
            list(&run["picture"]["nodes"]).iter().filter(|node| node["faults"] == json!([0]));
        assert_eq!(Vec::from_iter(marked.map(|node| text(&node["name"]))).join(" "), expected);
    }
    for lasts in [None, Some(30)] {
        let paused = page.fault(&sites, "pause = 'near'", 9, lasts);
        let run = page.run(&page.fault(&paused, "crash = 'near'", 20, Some(1)));
        assert_eq!(run["picture"]["marks"][0]["until"], 20 * MINUTE);
        assert_eq!(run["picture"]["marks"][1]["until"], 21 * MINUTE);
    }
}

#[test]
fn only_partners_disagree_and_a_stopped_service_is_a_problem() {
    let page = Page::new(None);
    let apart = format!("{SITES}host.other = {{ on = 'south', wins = {{}} }}");
    let states = |source: &Value| page.run(source)["picture"]["states"].to_string();
    assert!(!states(&source(&apart)).contains("diverged"));
    let partners = apart
        .replace("wins = true", "wins.partners = ['other']")
        .replace("{}", "{ partners = ['wins'] }");
    assert!(states(&source(&partners)).contains("diverged"));
    let joined = format!(
        "{apart}\nstep = [{{ at = '9min', set_partners = {{ on = 'other', partners = ['wins'] }} }}]"
    );
    assert!(states(&source(&joined)).contains("diverged"));
    let crash =
        page.fault(&source(SITES), "service_crash = { on = 'wins', service = 'WINS' }", 9, None);
    let run = page.run(&crash);
    let is_stopped =
        |state: &Value| state[0] == "troubled" && state[1]["clauses"][0]["text"] == "WINS stopped";
    assert!(run["picture"]["states"].as_array().unwrap().iter().any(is_stopped));
}
