//! Sweeps, searches and shrinking of a text that is not saved.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

fn items(messages: &[Value]) -> Vec<&Value> {
    messages.iter().filter_map(|message| message.get("item")).collect()
}

#[test]
fn a_sweep_reports_each_run_and_stops_when_it_is_canceled() {
    let page = Page::new(None);
    let source = source(&format!("{SITES}vary.'link.wan.loss' = ['0%', '90%']"));
    let all = page.messages("sweep", json!({ "source": source, "seeds": 2 }), usize::MAX);
    assert_eq!(
        Vec::from_iter(items(&all).iter().map(|item| text(&item["verdict"]))),
        ["pass", "pass", "fail", "fail"]
    );
    assert_eq!(all[all.len() - 2], json!({ "progress": [4, 4] }));
    let canceled = page.messages("sweep", json!({ "source": source, "seeds": 2000 }), 4);
    assert!((2..2000).contains(&items(&canceled).len()));
}

#[test]
#[ignore = "slow"]
fn every_suggested_range_can_be_swept_and_gives_a_point_for_each_run() {
    let page = Page::new(None);
    let sites = page.fault(&source(SITES), "link_down = 'wan'", 9, Some(10));
    let suggestions = page.ask("settings", json!({ "source": sites }));
    assert!(list(&suggestions).len() > 3);
    for suggestion in list(&suggestions) {
        let vary = format!("{}={}", text(&suggestion["path"]), text(&suggestion["values"]));
        let sweep = page.ask("sweep", json!({ "source": sites, "seeds": 2, "vary": vary }));
        let chart = &sweep["charts"][0];
        assert_eq!(list(&chart["x"]["ticks"]).len(), 4, "{vary}");
        assert_eq!(list(&chart["runs"]).len(), 8, "{vary}");
    }
    let wrong = json!({ "source": sites, "seeds": 2, "vary": "link.wan.dealy=1s,2s" });
    assert!(page.try_ask("sweep", wrong).unwrap_err().contains("`delay`"));
}

#[test]
fn a_run_of_a_sweep_opens_with_its_digest() {
    on_two_threads(&[quick_examples(), vec!["swarms/names.toml".into()]].concat(), |name| {
        let (page, path) = (Page::new(None), format!("scenarios/{name}"));
        let loaded =
            winstorm_scenario::load_sweep(&winstorm::plugins(), path.as_ref(), &[], &[]).unwrap();
        let (source, last) = (page.example(name), loaded.combinations.len() - 1);
        if last > 0 {
            let options = winstorm_explore::RunOptions { seed: Some(3), ..Default::default() };
            let digest =
                winstorm_explore::run("", &loaded.combination(last).unwrap().into(), options)
                    .unwrap()
                    .digest;
            let text = page.ask(
                "variant",
                json!({ "source": source, "seed": "3", "picks": loaded.picks(last) }),
            );
            assert_eq!(
                page.run(&with_text(&source, &text))["outcome"]["digest"],
                format!("{digest:016x}"),
                "{name}"
            );
        }
    });
}

#[test]
#[ignore = "needs many runs"]
fn the_results_of_a_survival_table_and_of_shrinking_open_as_runs() {
    let (page, sites) = (Page::new(None), source(SITES));
    let found = page.messages("survive", json!({ "source": sites }), usize::MAX);
    let link = items(&found)
        .into_iter()
        .find(|item| item["details"].to_string().contains("link wan"))
        .unwrap();
    let cut = with_text(&sites, &link["open"]["text"]);
    assert_eq!(page.run(&cut)["lookup_problems"][0]["hosts"], 6);

    let expectation = "\n[[expect]]\nalways = 'found'\nlookup_success.at_least = '99%'\n";
    let cut =
        with_text(&sites, &json!(link["open"]["text"].as_str().unwrap().to_string() + expectation));
    let shrunk = page.messages("shrink", json!({ "source": cut }), usize::MAX);
    let run = page.run(&with_text(&sites, &items(&shrunk)[0]["open"]["text"]));
    assert!(run["outcome"]["verdict"] == "fail" && run["lookup_problems"][0]["hosts"] == 1);
}
