//! Checks that scenarios, exports and output folders from other people can be used safely: limits
//! apply before expansion, nothing outside a scenario's folder is read, CSV files contain no
//! formulas, no link in an output folder is followed, and imported scenarios load.

#![cfg(target_os = "linux")]

use crate::support::assert_contains;
use crate::support::files::{read_file, temp_dir};
use crate::support::program::{CommandExt, PROGRAM};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

const HEAD: &str = "title = 't'\nduration = '10min'\nsubnet.big = '11.0.0.0/8'\n";
const SERVER: &str = "host.wins = { on = 'big', wins = {} }\n";

/// Runs `winstorm` in `folder` with the words of `line`, asserts its exit code, and returns its
/// output. `check` gets 1 GB of address space.
#[track_caller]
fn run(folder: &Path, code: i32, line: &str) -> String {
    let limit = if line.starts_with("check") { "ulimit -v 1000000; " } else { "" };
    let script = format!("{limit}exec \"$0\" {line}");
    let mut command = Command::new("sh");
    command.args(["-c", &script, PROGRAM]).current_dir(folder).finish().expect_code(code).text()
}

fn write(folder: &Path, name: &str, text: &str) {
    let path = folder.join(name);
    fs::create_dir_all(path.parent().expect("a folder")).expect("created");
    fs::write(path, text).expect("written");
}

fn repeated(count: usize, line: impl Fn(usize) -> String) -> String {
    (1..=count).map(line).collect()
}

#[test]
fn limits_apply_before_expansion() {
    let folder = temp_dir();
    let here = folder.path();
    let template = |n| format!("host.'d{n}-{{1..999999}}'.on = 'big'\n");
    (1..=3).for_each(|n| write(here, &format!("{n}.toml"), &template(n)));
    let (long, longer) = ("x".repeat(1000), "x".repeat(200_000));
    let members = repeated(10_000, |_| "{ crash = 'wins' },".into());
    let selectors = repeated(20, |_| "'d{1..999999}',".into());
    let alternative = repeated(2, |n| format!("'host.d{n}-{{1..999999}}' = {{ on = 'big' }},"));
    let alternative = alternative.trim_end_matches(',');
    for (text, message) in [
        (repeated(12, template), "at most 10000000 names"),
        ("host.'d{1..9999}' = { on = 'big', wins = {} }".into(), "2000 individually"),
        (repeated(2, template), "at most 1100000 hosts"),
        ("include = ['1.toml', '2.toml', '3.toml']".into(), "at most 1100000 hosts"),
        (format!("vary.size.large = {{ {alternative} }}"), "at most 1100000 hosts"),
        (format!("small = {{ {alternative} }}"), "at most 1100000 hosts"),
        (format!("host.'{long}{{1..999999}}'.on = 'big'"), "more than 64 MiB"),
        (format!("host.'{long}{{1..999999}}' = {{ on = 'big', count = 1 }}"), "of this length"),
        (format!("host.'d{{{}1..9}}'.on = 'big'", "0".repeat(100_000)), "at most 64 digits"),
        (format!("host.'d{}'.on = 'big'", "{a}".repeat(1000)), "16 pairs of braces"),
        (format!("host.'d{{1..999999}}' = {{ on = 'big', computer = '{long}' }}"), "64 MiB"),
        (format!("host.'d{{1..999999}}' = {{ on = 'big', computer = '{long}{{n}}' }}"), "64 MiB"),
        (format!("fault = [{{ at = '1s', crash = '{long}{{1..999999}}' }}]"), "this length"),
        (format!("fault = [{{ at = '1s', crash = [{selectors}] }}]"), "10000000 names"),
        (format!("fault = [{{ at = '{longer}', each_of = [{members}] }}]"), "64 MiB"),
        (format!("vary.{longer} = '1s..1000s step 1s'"), "64 MiB"),
        (repeated(20_000, |n| format!("vary.k{n} = '1s..1000s step 1s'\n")), "1000 values"),
    ] {
        println!("{text:.80}");
        write(here, "a.toml", &format!("{HEAD}{SERVER}{text}"));
        assert_contains(&run(here, 2, "check a.toml"), &[message]);
    }
}

#[test]
fn files_outside_the_scenarios_folder_are_not_read() {
    let folder = temp_dir();
    let here = folder.path();
    write(here, "secret", "confidential words\n");
    write(here, "in/lmhosts", "#INCLUDE link\n");
    symlink("../secret", here.join("in/link")).expect("a link");
    symlink("..", here.join("in/up")).expect("a link");
    let absolute = here.join("secret").display().to_string();
    for path in ["../secret", r"..\secret", &absolute, "link", "up/secret", "up/missing"] {
        for key in [
            "step = [{ at = '1s', import_lmhosts = { on = 'wins', file = 'PATH' } }]",
            "step = [{ at = '1s', import_reg = { on = 'wins', file = 'PATH' } }]",
            "host.a = { on = 'big', nbt.lmhosts = 'PATH' }",
            "host.a = { on = 'big', wins.lmhosts = 'PATH' }",
            "host.a = { on = 'big', registry = 'PATH' }",
            "vary.'host.wins.registry' = ['PATH']",
            "include = 'PATH'",
        ] {
            write(here, "in/a.toml", &format!("{HEAD}{SERVER}{}", key.replace("PATH", path)));
            let output = run(here, 2, "check in/a.toml");
            assert_contains(&output, &["must be in the scenario's folder"]);
            assert!(!output.contains("confidential"), "{output}");
        }
    }
    write(here, "in/a.toml", &format!("{HEAD}host.a = {{ on = 'big', nbt.lmhosts = 'lmhosts' }}"));
    assert!(!run(here, 2, "check in/a.toml").contains("confidential"));
}

#[test]
fn shrink_copies_the_files_that_its_result_needs() {
    let folder = temp_dir();
    let here = folder.path();
    let scenario = "subnet.b = '10.2.0.0/24'\nhost.files = { on = 'b', address = '10.2.0.9' }\n\
        host.client = { on = 'big', nbt.lmhosts = 'data/own' }\n\
        step = [{ at = '9min', lookup = { on = 'client', name = 'files' } }]\n\
        expect = [{ never = 'found', hosts_resolve = { hosts = 'client', name = 'files' } }]";
    write(here, "in/a.toml", &format!("{HEAD}{scenario}"));
    write(here, "in/data/own", "10.2.0.9 files #PRE\n");
    write(here, "to/2-own", "another file");
    fs::create_dir(here.join("elsewhere")).expect("created");
    symlink("../elsewhere", here.join("to/data")).expect("a link");
    run(here, 1, "shrink in/a.toml --budget 1h --out to/small.toml");
    assert_contains(&read_file(here.join("to/small.toml")), &["\"3-own\""]);
    assert!(!here.join("elsewhere/own").exists());
    run(here, 1, "run to/small.toml");
}

#[test]
fn sweep_tables_contain_no_formulas() {
    let folder = temp_dir();
    let here = folder.path();
    write(here, "a.toml", &format!("{HEAD}{SERVER}vary.title = ['=1+1', '@a']"));
    run(here, 0, "sweep a.toml --seeds 1..1 --out out");
    assert_contains(&read_file(here.join("out/runs.csv")), &[",'=1+1,", ",'@a,"]);
}

#[test]
fn links_in_an_output_folder_are_not_followed() {
    for (command, link, target) in [
        ("run --out", ".writer.1.lock", "../elsewhere/x"),
        ("run --out", ".report.html.1.part", "../elsewhere/x"),
        ("run --out", "charts", "../elsewhere"),
        ("run --out", "registry/wins.reg", "../../elsewhere/x"),
        ("sweep --seeds 1..1 --out", "unfinished-1.jsonl", "../elsewhere/x"),
        ("search --out", "unfinished-1.jsonl", "../elsewhere/x"),
    ] {
        let folder = temp_dir();
        let here = folder.path();
        write(here, "a.toml", &format!("{HEAD}{SERVER}"));
        write(here, "out/files.txt", &format!("Written by winstorm\n{link}\n"));
        let link = here.join("out").join(link);
        fs::create_dir_all(link.parent().expect("a folder")).expect("created");
        fs::create_dir(here.join("elsewhere")).expect("created");
        symlink(target, link).expect("a link");
        let output = run(here, 2, &format!("{command} out a.toml"));
        assert_contains(&output, &["is a symbolic link"]);
        assert_eq!(fs::read_dir(here.join("elsewhere")).expect("a folder").count(), 0);
    }
}

#[test]
fn other_commands_do_not_write_through_links() {
    let folder = temp_dir();
    let here = folder.path();
    symlink("x", here.join("winstorm.1")).expect("a link");
    write(here, "wins.txt", &read_file("docs/guide/retire/wins.txt"));
    assert_contains(&run(here, 2, "manpages ."), &["is a symbolic link"]);
    insta::assert_snapshot!(
        run(here, 2, "import wins.txt --out winstorm.1"),
        @"error: cannot replace `winstorm.1`: it is a symbolic link; choose another name"
    );
    assert!(!here.join("x").exists());
}

#[test]
fn an_imported_interval_that_is_out_of_range_is_limited() {
    let folder = temp_dir();
    let here = folder.path();
    let export =
        read_file("docs/guide/retire/wins.txt").replace("interval=1800", "interval=4294967295");
    write(here, "wins.txt", &export);
    run(here, 0, "import wins.txt --out a.toml");
    assert_contains(&read_file(here.join("a.toml")), &["every 999d (the limit)"]);
    run(here, 0, "check a.toml");
}
