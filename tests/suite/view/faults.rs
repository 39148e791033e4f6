//! Moving, ending and deleting faults.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

/// Returns the text after `change` to the first fault of `source`, or the error.
fn change_first(page: &Page, source: &Value, change: &Value) -> Result<String, String> {
    let label = page.run(source)["faults"][0]["label"].take();
    let request = json!({ "source": source, "label": label, "change": change });
    page.try_ask("change_fault", request).map(|answer| text(&answer).into())
}

fn resize(at: u64, until: u64) -> Value {
    json!({ "resize": { "at": at * MINUTE, "until": until * MINUTE } })
}

#[test]
fn only_the_keys_that_change_are_written() {
    let page = Page::new(None);
    let with = |keys: &str| format!("{SITES}fault = [{{ {keys}, link_down = 'wan' }}]");
    let moved = json!({ "move": { "at": 30 * MINUTE } });
    for (before, change, after) in [
        ("at = '9min'", &moved, r#"at = "00:30""#),
        ("at = '9min', lasts = '60s'", &moved, r#"at = "00:30", lasts = '60s'"#),
        ("at = '9min'", &resize(9, 12), r#"at = '9min', lasts = "3min""#),
        // The run ends after 60 minutes.
        ("at = '9min', lasts = '60s'", &resize(9, 90), r#"at = '9min', lasts = "51min""#),
        ("at = '9min'", &resize(5, 90), r#"at = "00:05""#),
    ] {
        assert_eq!(change_first(&page, &source(&with(before)), change), Ok(with(after)));
    }
}

#[test]
fn an_impossible_change_is_refused_with_its_reason() {
    let page = Page::new(None);
    let (moved, deleted) = (json!({ "move": { "at": 61 * MINUTE } }), json!({ "delete": {} }));
    for (keys, change, reason) in [
        ("at = '9min'\ncrash = 'near'", &moved, "must begin before the run ends"),
        ("at = '9min'\ncrash = 'near'", &resize(9, 9), "must end after it begins"),
        ("between = '9min..10min'\ncrash = 'near'", &moved, "its start is random"),
        ("at = '9min'\nlasts = '1min..2min'\ncrash = 'near'", &moved, "its length is random"),
        ("every = '9min'\nlasts = '1min'\ncrash = 'near'", &moved, "it repeats"),
        ("drop_message = { from = 'near', nth = 2 }", &moved, "an event triggers it"),
        (
            "at = '9min'\ncrash = 'near'\n[vary]\n'fault.1.lasts' = ['1s']",
            &deleted,
            "`fault.1.lasts`",
        ),
        ("at = '9min'\neach_of = [{ crash = 'near' }, { crash = 'files' }]", &deleted, "`each_of`"),
    ] {
        let scenario = source(&format!("{SITES}[[fault]]\n{keys}"));
        let error = change_first(&page, &scenario, change).unwrap_err();
        assert!(error.contains(reason), "{keys}: {error}");
    }
    // An expectation of this scenario refers to the fault.
    let main = page.example("wins/primary-failover.toml");
    let request = json!({ "source": main, "label": "outage", "change": deleted });
    assert!(
        page.try_ask("change_fault", request).unwrap_err().contains("after = \"heal of outage\"")
    );
}

#[test]
fn a_refusal_names_the_included_file_that_needs_the_fault() {
    let folder = tempfile::tempdir().unwrap();
    let needs = "[[expect]]\ngoal = 'back'\nregistered = { hosts = 'near' }\nafter = 'cut'\nwithin = '9min'";
    std::fs::write(folder.path().join("more.toml"), needs).unwrap();
    let own = format!(
        "include = ['more.toml']\n{SITES}[[fault]]\nlabel = 'cut'\nat = '9min'\nlink_down = 'wan'"
    );
    let file = folder.path().join("main.toml");
    std::fs::write(&file, &own).unwrap();
    let source = json!({ "name": "main.toml", "is_example": false, "text": own, "generation": 0 });
    let error =
        change_first(&Page::new(Some(&file)), &source, &json!({ "delete": {} })).unwrap_err();
    assert!(error.contains("line 4 of") && error.contains("more.toml"), "{error}");
}

#[test]
fn every_fault_of_the_shipped_scenarios_that_can_be_dragged_gets_its_new_start() {
    // The sample of a small test may have no such fault.
    let examples = [quick_examples(), vec!["failover-cluster/failed-witness.toml".into()]].concat();
    let moved = on_two_threads(&examples, |name| {
        let (page, mut moved) = (Page::new(None), 0);
        let source = page.example(name);
        let run = page.run(&source);
        let start_of = |run: &Value, label: &Value| {
            let mark = list(&run["picture"]["marks"]).iter().find(|mark| mark["fault"] == *label);
            mark.and_then(|mark| mark["at"].as_u64())
        };
        for fault in
            list(&run["faults"]).iter().filter(|fault| fault["why_fixed"].is_null()).take(1)
        {
            let Some(at) = start_of(&run, &fault["label"]) else { continue };
            let change = json!({ "move": { "at": at + 1000 } });
            let request = json!({ "source": source, "label": fault["label"], "change": change });
            let changed = with_text(&source, &page.ask("change_fault", request));
            assert_eq!(start_of(&page.run(&changed), &fault["label"]), Some(at + 1000), "{name}");
            moved += 1;
        }
        moved
    });
    assert!(moved.iter().sum::<u32>() > 0);
}
