//! Repository conventions that neither Cargo nor Clippy can check: portability, line length, file
//! comments, the layout of tests and the index of scenarios. The checks read the files as text.

use crate::support::assert_no_problems;
use crate::support::files::{files_in, read_file, relative};
use std::fs;
use std::path::{Path, PathBuf};

/// Maximum line length in characters. Lines with string literals and table rows are exempt.
const LINE_MAX: usize = 110;

/// Returns a line of code without its comment and the contents of its string literals.
fn code(line: &str) -> String {
    let mut out = String::new();
    let mut chars = line.chars().peekable();
    let mut quoted = false;
    while let Some(c) = chars.next() {
        match c {
            '\\' if quoted => {
                chars.next();
            }
            '"' => {
                quoted = !quoted;
                out.push('"');
            }
            '/' if !quoted && chars.peek() == Some(&'/') => break,
            _ if quoted => {}
            c => out.push(c),
        }
    }
    out
}

/// Returns `true` if `line` contains `word` as a whole word.
fn has_word(line: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back().is_some_and(is_part);
        let after = line[at + word.len()..].chars().next().is_some_and(is_part);
        !before && !after
    })
}

/// Returns the path below `src` and the non-test code of every source file in `folder`.
fn sources(folder: &str) -> Vec<(String, String)> {
    let product = |path: &PathBuf| {
        let text = read_file(path);
        let end = text.find("\nmod tests {").unwrap_or(text.len());
        (relative(path, "src"), text[..end].to_string())
    };
    let paths = files_in(&[folder], &[".rs"]);
    assert!(!paths.is_empty(), "{folder} has no source files");
    paths.iter().map(product).filter(|(file, _)| !file.contains("tests")).collect()
}

#[test]
fn reports_name_no_protocol_metric_or_chart() {
    let named = ["nbt", "netbios", "wins", "cluster", "dhcp", "137", "138", "139", "3343"];
    let mut literals = Vec::new();
    for instrumentation in winstorm::plugins().iter().map(|plugin| &plugin.instrumentation) {
        let metrics = instrumentation.metrics.iter().flat_map(|(_, list)| *list);
        let stems = metrics.filter_map(|metric| metric.name.split_inclusive('.').next());
        // The metrics of a fault have a common stem, whichever plugin measures them.
        literals.extend(stems.filter(|&stem| stem != "fault.").map(|stem| format!("\"{stem}")));
    }
    literals.extend(
        winstorm::plugins().catalogue().captions().iter().map(|chart| format!("\"{}\"", chart.id)),
    );
    let knows = |line: &str| {
        let line = line.split("// ").next().unwrap_or_default().to_lowercase();
        named.iter().any(|word| has_word(&line, word))
            || literals.iter().any(|literal| line.contains(literal))
    };
    assert!(
        ["[\"server.\"]", "\"queue\" => 1", "port == 137", "\"of WINS\""].into_iter().all(knows)
    );
    let mut problems = Vec::new();
    for (file, text) in ["src/tools/report", "src/tools/results"].into_iter().flat_map(sources) {
        let lines = text.lines().filter(|line| knows(line));
        problems.extend(lines.map(|line| format!("{file}: get this from the catalog: {line}")));
    }
    assert_no_problems(&problems);
}

/// Administrators who retire WINS work on Windows, so the whole program must build there.
#[test]
fn unix_only_code_is_guarded_and_has_an_alternative() {
    const NAMES: [&str; 9] = [
        "::unix",
        "os::fd",
        "os::linux",
        "libc::",
        "UnixStream",
        "low_level::pipe",
        "SIGUSR",
        "SIGHUP",
        "SIGPIPE",
    ];
    const PATHS: [&str; 6] = ["\"/dev/", "\"/proc/", "\"/sys/", "\"/tmp", "\"/etc/", "\"/bin/"];
    let (mut problems, mut guarded) = (Vec::new(), 0);
    // These modules are not part of the Windows build.
    const UNIX_ONLY: [&str; 4] = [
        "tools/wins/server/admin.rs",
        "tools/serve/database/backups.rs",
        "tools/serve/control/socket.rs",
        "tools/serve/monitoring/hook.rs",
    ];
    for (file, text) in sources("src") {
        if UNIX_ONLY.contains(&file.as_str()) || file.starts_with("protocols/external/host/linux/")
        {
            continue;
        }
        let has_alternative = text.contains("#[cfg(windows)]") || text.contains("#[cfg(not(");
        // Only `serve` uses these files, and it works without the paths that they try. The import
        // crate opens no files; its paths are those of the imported computers.
        let may_try = ["tools/serve/network/sockets.rs", "tools/wins-common/settings.rs"]
            .contains(&file.as_str())
            || file.starts_with("tools/import/");
        let mut is_guarded = false;
        for line in text.lines() {
            is_guarded |= has_alternative
                && ["#[cfg(unix)]", "#[cfg(target_os = \"linux\")]"].contains(&line);
            let is_unix = NAMES.iter().any(|name| line.contains(name) && code(line).contains(name))
                || !may_try && PATHS.iter().any(|path| line.contains(path));
            guarded += usize::from(is_unix && is_guarded);
            if is_unix && !is_guarded {
                problems.push(format!("{file}: {}: see serve/platform.rs", line.trim()));
            }
            is_guarded &= line.starts_with(' ') || !line.ends_with(['}', ';']);
        }
    }
    assert!(guarded > 5, "the check found almost no guarded code");
    assert_no_problems(&problems);
}

/// Digests depend on the release of redb, so it is pinned. The crate's documentation names it, which
/// makes an update change the identity of the build.
#[test]
fn redb_is_pinned_and_part_of_the_build() {
    let manifest: toml::Table = toml::from_str(include_str!("../../../Cargo.toml")).unwrap();
    let required = manifest["workspace"]["dependencies"]["redb"].as_str().unwrap();
    let release = required.strip_prefix('=').expect("an exact release");
    let library = include_str!("../../../src/protocols/netbios/lib.rs");
    assert!(library.contains(&format!("redb {release},")));
}

#[test]
fn lines_are_not_too_long() {
    let mut problems = Vec::new();
    for path in files_in(&["src", "tests", "benches", "scenarios"], &[".rs", ".toml", ".lmhosts"]) {
        for (n, line) in read_file(&path).lines().enumerate() {
            let length = line.chars().count();
            let unbreakable = line.contains('"') || line.trim_end().ends_with('|');
            if length > LINE_MAX && !unbreakable {
                let file = relative(&path, "");
                problems.push(format!("{file}:{}: {length} characters", n + 1));
            }
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn every_file_says_what_it_is_for() {
    let mut problems = Vec::new();
    for path in files_in(&["src", "tests", "benches", "examples", "xtask"], &[".rs"]) {
        let text = read_file(&path);
        if !text.starts_with("//!") {
            problems.push(format!("{} does not open with `//!`", relative(&path, "")));
        }
    }
    assert_no_problems(&problems);
}

/// Unit tests are in `mod tests`, and a crate has at most one test program, because each program
/// links the libraries again.
#[test]
fn tests_follow_one_layout() {
    let mut problems = Vec::new();
    for path in files_in(&["src", "tests", "benches"], &[".rs"]) {
        let file = relative(&path, "");
        if file.ends_with("_tests.rs") || file.contains("_tests/") {
            problems.push(format!("{file}: name the module `tests`"));
        }
        if read_file(&path).lines().any(|line| line.trim_start().starts_with("#[path")) {
            problems.push(format!("{file}: move the file instead of using `#[path]`"));
        }
        let is_extra_program = match Vec::from_iter(file.split('/'))[..] {
            ["tests", _] => true,
            ["tests", program, "main.rs"] => !["suite", "memory"].contains(&program),
            ["src", _, _, "tests", program, "main.rs"] => program != "integration",
            // Cargo takes each file of a crate root's `mod tests` for a program by default.
            ["src", group, name, "tests", _] => {
                fs::read_to_string(format!("src/{group}/{name}/Cargo.toml"))
                    .is_ok_and(|manifest| !manifest.contains("autotests = false"))
            }
            _ => false,
        };
        if is_extra_program {
            problems.push(format!("{file} is a test program of its own; see CONTRIBUTING.md"));
        }
        if path.parent() == Some(Path::new("tests/suite")) && !path.ends_with("main.rs") {
            problems.push(format!("{file}: move it to the folder of its subject"));
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn every_scenario_is_listed() {
    let index = read_file("scenarios/README.md");
    let mut problems = Vec::new();
    let scenarios = files_in(&["scenarios"], &[".toml"]);
    assert!(scenarios.len() >= 9, "only {} scenarios found", scenarios.len());
    for path in scenarios {
        let name = relative(&path, "scenarios");
        // The reproduced failures have their own index, which `kb.rs` generates.
        // Regressions need none.
        let listed = index.contains(&format!("({name})"))
            || name.starts_with("kb/")
            || name.starts_with("regressions/");
        if !listed {
            problems.push(format!("scenarios/README.md does not link {name}"));
        }
        if !read_file(&path).trim_start().starts_with('#') {
            problems.push(format!("{name} does not open with a comment"));
        }
    }
    for link in index.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
        if link.ends_with(".toml") && !Path::new("scenarios").join(link).is_file() {
            problems.push(format!("scenarios/README.md links {link}, which does not exist"));
        }
    }
    assert_no_problems(&problems);
}

#[test]
fn nothing_points_outside_the_repository() {
    // The paths are assembled here so that this file does not contain them.
    let outside: Vec<String> = ["/work", "/home", "/root", "/Users"]
        .iter()
        .map(|folder| format!("{folder}/"))
        .chain([format!("..{}shared", "/")])
        .collect();
    let ends = [".rs", ".toml", ".md", ".lmhosts", ".txt", ".run", ".hex"];
    let folders = ["src", "tests", "benches", "examples", "xtask", "scenarios", "results", "docs"];
    let mut all = files_in(&folders, &ends);
    let top = ["Cargo.toml", "README.md", "CONTRIBUTING.md", "CHANGELOG.md", ".ci/run"];
    all.extend(top.map(PathBuf::from));
    let mut problems = Vec::new();
    for path in all.iter().filter(|path| path.is_file()) {
        if path.ends_with("repository/tidy.rs") {
            continue;
        }
        let Ok(text) = fs::read_to_string(path) else { continue };
        for (n, line) in text.lines().enumerate() {
            for word in outside.iter().filter(|word| line.contains(word.as_str())) {
                problems.push(format!("{}:{}: `{word}`", relative(path, ""), n + 1));
            }
        }
    }
    assert_no_problems(&problems);
}
