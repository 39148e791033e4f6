//! Opening, watching and saving files.

use super::support::*;
use serde_json::{Value, json};
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use winstorm_view::{Session, SessionOptions};

/// Returns a page for `inner/a.toml`, beside whose folder is `outside.toml`.
fn opened(text: &str) -> (tempfile::TempDir, PathBuf, Page) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("inner/a.toml");
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(folder.path().join("outside.toml"), SITES).unwrap();
    fs::write(&file, text).unwrap();
    (folder, file.clone(), Page::new(Some(&file)))
}

fn own(text: &str) -> Value {
    json!({ "name": "a.toml", "is_example": false, "text": text, "generation": 0 })
}

#[test]
fn saving_keeps_the_line_endings_and_never_replaces_a_changed_file() {
    let (_folder, file, page) = opened("\u{feff}# one\r\n");
    let first = page.ask("open", json!({ "name": "a.toml", "is_example": false }));
    assert_eq!(first["text"], "# one\n");
    let save = |name, revision: &Value| {
        page.try_ask("save", json!({ "name": name, "text": "# two\n", "revision": revision }))
    };
    let second = save("a.toml", &first["revision"]).unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), "\u{feff}# two\r\n");
    assert_eq!(page.ask("poll", json!({ "name": "a.toml" }))["revision"], second);

    fs::write(&file, "# theirs").unwrap();
    assert!(
        save("a.toml", &second).unwrap_err().contains("has changed")
            && save("a.toml", &Value::Null).is_err()
    );
    assert_eq!(fs::read_to_string(&file).unwrap(), "# theirs");
    save("b.toml", &Value::Null).unwrap();
    assert_eq!(fs::read_dir(file.parent().unwrap()).unwrap().count(), 2);
}

#[test]
#[cfg(unix)]
fn no_request_reaches_a_file_outside_the_folder() {
    let (folder, file, page) = opened(SITES);
    let outside = folder.path().join("outside.toml");
    std::os::unix::fs::symlink(&outside, file.with_file_name("link.toml")).unwrap();
    let revision = &page.ask("poll", json!({ "name": "a.toml" }))["revision"];
    for name in
        ["../outside.toml", "link.toml", outside.to_str().unwrap(), "../new.toml", "notes.txt"]
    {
        for (is_example, revision) in [(false, revision), (true, &Value::Null)] {
            assert!(
                page.try_ask("open", json!({ "name": name, "is_example": is_example })).is_err(),
                "{name}"
            );
            assert!(
                page.try_ask("save", json!({ "name": name, "text": "", "revision": revision }))
                    .is_err(),
                "{name}"
            );
            for (name, included) in [("a.toml", name), (name, "outside.toml")] {
                let source = json!({ "name": name, "is_example": is_example, "text": format!("include = '{included}'"), "generation": 0 });
                assert!(page.try_ask("run", json!({ "source": source })).is_err(), "{source}");
            }
        }
    }
    assert_eq!(fs::read_to_string(outside).unwrap(), SITES);
    assert!(
        Page::new(None)
            .try_ask("open", json!({ "name": "Cargo.toml", "is_example": false }))
            .is_err()
    );
}

#[test]
fn an_included_file_is_watched_even_while_it_is_missing() {
    let (_folder, file, page) = opened("");
    let (request, generation) = (json!({ "source": own("include = 'b.toml'") }), || {
        page.ask("poll", json!({ "name": "a.toml" }))["generation"].take()
    });
    assert!(page.try_ask("run", request.clone()).is_err() && generation() == 0);
    fs::write(file.with_file_name("b.toml"), SITES).unwrap();
    assert!(generation() == 1 && page.try_ask("run", request).is_ok() && generation() == 1);
}

#[test]
fn the_page_gets_the_errors_that_check_prints_as_json() {
    let text = SITES.replace("delay", "dealy");
    let (_folder, file, page) = opened(&text);
    let output = Command::new(env!("CARGO_BIN_EXE_winstorm"))
        .args(["check", "--format", "json"])
        .arg(file)
        .output()
        .unwrap();
    let printed: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(printed["files"][0], page.ask("check", json!({ "source": own(&text) })));
    let error = &printed["files"][0]["errors"][0];
    assert_eq!(
        json!([error["line"], error["column"], error["length"], error["hint"]]),
        json!([5, 42, 5, "did you mean `delay`?"])
    );
}

#[test]
fn overrides_give_the_same_run_as_on_the_command_line() {
    let (_folder, file, plain_page) = opened(SITES);
    let plain_run = plain_page.run(&own(SITES));
    let overrides = vec!["link.wan.delay=70ms".to_string(), "duration=30min".to_string()];
    for seed in [None, Some(7)] {
        let options = SessionOptions {
            file: Some(file.clone()),
            seed,
            overrides: overrides.clone(),
            memory: None,
        };
        let page = Page(Session::new(winstorm::plugins(), options));
        let start = page.ask("start", json!({}));
        let first = page.ask("open", json!({ "name": "a.toml", "is_example": false }));
        let variant =
            json!({ "source": own(SITES), "seed": first["seed"], "picks": start["overrides"] });
        let run = page.run(&own(text(&page.ask("variant", variant))));

        let mut command = Command::new(env!("CARGO_BIN_EXE_winstorm"));
        command.arg("run").arg(&file).args(["--format", "json"]);
        command.args(seed.map(|seed| format!("--seed={seed}")));
        for setting in &overrides {
            command.args(["--set", setting]);
        }
        let printed: Value = serde_json::from_slice(&command.output().unwrap().stdout).unwrap();
        assert_eq!(run["outcome"]["digest"], printed["digest"]);
        assert_ne!(run["outcome"]["digest"], plain_run["outcome"]["digest"]);
    }
}
