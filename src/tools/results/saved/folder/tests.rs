//! Tests of what an output folder accepts, and of what it holds after each step of a replacement.

use super::*;
use std::fs;
use winstorm_files::KEPT;

fn source(name: &str) -> Source {
    Source::of([Path::new(name)])
}

fn open(dir: &Path) -> Result<Folder, OutputError> {
    OutputFolder::named(dir, Build::default(), source("a.toml")).open(Purpose::Results)
}

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    winstorm_base::sorted_by_key(names, String::clone)
}

/// Returns files with `names`, each of which holds `text`.
fn files(names: &[&str], text: &str) -> Vec<(String, Vec<u8>)> {
    names.iter().map(|name| (name.to_string(), text.into())).collect()
}

fn write(dir: &Path, names: &[&str]) -> Result<Vec<PathBuf>, OutputError> {
    open(dir)?.replace(&files(names, "old"), Vec::new())
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(outcome: Result<T, OutputError>, why: &str) {
    let error = outcome.unwrap_err();
    assert!(error.is_refusal() && error.to_string().contains(why), "{error}");
}

#[test]
fn an_output_folder_is_replaced_unless_it_has_foreign_files() {
    let dir = tempfile::tempdir().unwrap();
    let out = &dir.path().join("out");
    write(out, &["a", "charts/b"]).unwrap();
    assert_eq!(names(out), ["a", "charts", "files.txt"]);
    write(out, &["c"]).unwrap();
    assert_eq!(names(out), ["c", "files.txt"], "the earlier files are removed");
    fs::write(out.join("notes"), "mine").unwrap();
    assert_refused(open(out), "`notes`");
    assert_eq!(names(out), ["c", "files.txt", "notes"], "the folder is unchanged");
}

#[test]
fn a_list_of_files_that_is_the_users_own_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("files.txt"), "mine").unwrap();
    assert_refused(open(dir.path()), "`files.txt`, which winstorm did not write");
}

#[test]
fn an_edit_is_kept_even_if_it_is_made_while_the_command_runs() {
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path();
    write(out, &["a", "rows/b"]).unwrap();
    let running = open(out).unwrap();
    fs::write(out.join("rows/b"), "odd").unwrap();
    assert_refused(open(out), "has been edited");
    assert_refused(running.replace(&files(&["a"], "new"), Vec::new()), "has been edited");
    assert_eq!(fs::read(out.join("a")).unwrap(), b"old");

    fs::remove_file(out.join("rows/b")).unwrap();
    fs::write(out.join("c"), "mine").unwrap();
    assert_refused(running.replace(&files(&["c"], "new"), Vec::new()), "`c`");
    running.replace(&files(&["a"], "new"), Vec::new()).unwrap();
    assert_eq!(fs::read(out.join("c")).unwrap(), b"mine");
}

#[test]
fn desktop_files_are_ignored_and_kept() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), &["a", "charts/b"]).unwrap();
    let hidden = [
        "Desktop.ini",
        ".DS_Store",
        "~$a",
        ".~lock.a#",
        "charts/Thumbs.db",
        ".nfs000001a2b3c40001",
    ];
    for name in hidden {
        fs::write(dir.path().join(name), "").unwrap();
    }
    // The second time, `charts` is no longer in the manifest but still has its `Thumbs.db`.
    for _ in 0..2 {
        write(dir.path(), &["a"]).unwrap();
    }
    assert!(hidden.iter().all(|name| dir.path().join(name).exists()));
}

#[test]
fn leftovers_of_a_killed_process_are_removed_and_the_last_writer_replaces_all() {
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path();
    for left in [".report.html.1.part", ".report.html.7.part", ".writer.7.lock"] {
        fs::write(out.join(left), "half").unwrap();
    }
    let one = open(out).unwrap();
    assert_eq!(names(out), [".writer.1.lock"]);
    let half = one.create("long").unwrap();
    let two = open(out).unwrap();
    two.replace(&files(&["a", "charts/b"], "two"), Vec::new()).unwrap();
    one.replace(&files(&["a"], "one"), vec![half]).unwrap();
    drop((one, two));
    assert_eq!(names(out), ["a", "files.txt", "long"]);
}

#[test]
fn a_default_folder_never_gets_the_results_of_two_scenarios() {
    let dir = tempfile::tempdir().unwrap();
    let net = dir.path().join("net");
    let choose = |name| OutputFolder::by_default(&net, Build::default(), source(name));
    let [a, b] =
        ["a/net.toml", "b/net.toml"].map(|name| choose(name).open(Purpose::Results).unwrap());
    a.replace(&files(&["a"], "a"), Vec::new()).unwrap();
    assert_refused(b.replace(&files(&["a"], "b"), Vec::new()), "another scenario");
    assert_eq!(choose("a/net.toml").path(), net);
    assert_eq!(choose("b/net.toml").path(), dir.path().join("net-2"));
}

#[test]
fn a_kill_after_any_step_loses_no_file_and_blocks_no_later_command() {
    let mut has_steps_left = true;
    for (done, is_first_version) in (0..).flat_map(|done| [(done, false), (done, true)]) {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path();
        write(out, &["rows.jsonl", "charts/gone"]).unwrap();
        if is_first_version {
            let manifest = "Written by winstorm. These files:\r\ncharts/gone\r\nrows.jsonl\r\n";
            fs::write(out.join("files.txt"), manifest).unwrap();
        }

        let folder = open(out).unwrap();
        let new = ["rows.jsonl", "b"].map(|name| folder.writer().write(name, b"new").unwrap());
        let mut steps = folder.steps_to_install(new.into()).unwrap().into_iter();
        for step in steps.by_ref().take(done) {
            step.apply(out).unwrap();
        }
        has_steps_left &= !is_first_version || steps.len() > 0;
        // A killed process removes nothing.
        std::mem::forget(steps);
        drop(folder);

        // Old and new results are never read as one.
        match Format::Rows.read_text(out).as_deref() {
            Ok("old") => assert!(!out.join("b").exists()),
            Ok(new) => assert!(new == "new" && out.join("b").exists()),
            Err(_) => {}
        }
        write(out, &["c"]).unwrap();
        if is_first_version {
            assert_eq!(names(out), [KEPT, "c", "files.txt"], "after {done} steps");
            assert_eq!(fs::read(out.join(KEPT).join("charts/gone")).unwrap(), b"old");
        } else {
            assert_eq!(names(out), ["c", "files.txt"], "after {done} steps");
        }
        if !has_steps_left {
            assert!(done > 4);
            break;
        }
    }
}
