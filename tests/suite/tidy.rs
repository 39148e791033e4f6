//! Repository conventions that neither Cargo nor Clippy can check: portability, line length, file
//! comments and the index of scenarios. The checks read the files as text.

use std::fs;
use std::path::{Path, PathBuf};

/// Longest line, in characters. rustfmt keeps code within 100; comments may have a little more. Literals and
/// rows of tables, which cannot be broken, are let through.
const LINE_MAX: usize = 110;

/// Files that hold messages word for word, of whatever length they are.
const SNAPSHOTS: [&str; 2] = ["suite/scenario_errors.rs", "suite/cluster_errors.rs"];

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Files below these folders whose names end so, in order.
pub(crate) fn files(folders: &[&str], ends: &[&str]) -> Vec<PathBuf> {
    fn walk(folder: &Path, ends: &[&str], found: &mut Vec<PathBuf>) {
        let Ok(entries) = fs::read_dir(folder) else { return };
        for entry in entries {
            let path = entry.expect("an entry").path();
            let name = path.display().to_string();
            if path.is_dir() {
                walk(&path, ends, found);
            } else if ends.iter().any(|end| name.ends_with(end)) {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    folders.iter().for_each(|folder| walk(&root().join(folder), ends, &mut found));
    found.sort();
    found
}

pub(crate) fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// A path as it is shown and listed: relative, with slashes.
pub(crate) fn shown(path: &Path, below: &str) -> String {
    let base = root().join(below);
    path.strip_prefix(base).expect("below it").display().to_string().replace('\\', "/")
}

/// A line of code without its comment and without what stands in its string literals.
pub(crate) fn code(line: &str) -> String {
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

/// Whether a line has this word, not as a part of another.
fn has_word(line: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back().is_some_and(is_part);
        let after = line[at + word.len()..].chars().next().is_some_and(is_part);
        !before && !after
    })
}

fn fail_if_any(complaints: &[String]) {
    assert!(complaints.is_empty(), "\n{}\n", complaints.join("\n"));
}

/// The product's part of every source file below a folder, by its path below `src`.
fn sources(folder: &str) -> Vec<(String, String)> {
    let product = |path: &PathBuf| {
        let text = read(path);
        let end = text.find("\nmod tests {").unwrap_or(text.len());
        (shown(path, "src"), text[..end].to_string())
    };
    let paths = files(&[folder], &[".rs"]);
    assert!(!paths.is_empty(), "{folder} has no source files");
    paths.iter().map(product).filter(|(file, _)| !file.contains("tests")).collect()
}

#[test]
fn reports_know_no_protocol_nor_what_one_measures_or_draws() {
    let named = ["nbt", "netbios", "wins", "cluster", "dhcp", "137", "138", "139", "3343"];
    let mut literals = Vec::new();
    for instrumentation in winstorm::plugins().iter().map(|plugin| &plugin.instrumentation) {
        let metrics = instrumentation.metrics.iter().flat_map(|(_, list)| *list);
        let stems = metrics.filter_map(|measure| measure.name.split_inclusive('.').next());
        literals.extend(stems.map(|stem| format!("\"{stem}")));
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
    let mut complaints = Vec::new();
    for (file, text) in sources("src/report") {
        let lines = text.lines().filter(|line| knows(line));
        complaints.extend(lines.map(|line| format!("{file}: ask the catalogue: {line}")));
    }
    fail_if_any(&complaints);
}

/// Who retires WINS sits at a Windows machine, and there is one program for all commands.
#[test]
fn what_only_unix_has_stands_under_cfg_unix_beside_another_way() {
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
    let (mut complaints, mut guarded) = (Vec::new(), 0);
    for (file, text) in sources("src") {
        let has_other_way = text.contains("#[cfg(windows)]") || text.contains("#[cfg(not(");
        // Of `serve` alone, and they do without the file.
        let may_try = ["serve/sockets.rs", "serve/settings.rs"].contains(&file.as_str());
        let mut is_guarded = false;
        for line in text.lines() {
            is_guarded |=
                has_other_way && ["#[cfg(unix)]", "#[cfg(target_os = \"linux\")]"].contains(&line);
            let is_unix = NAMES.iter().any(|it| line.contains(it) && code(line).contains(it))
                || !may_try && PATHS.iter().any(|it| line.contains(it));
            guarded += usize::from(is_unix && is_guarded);
            if is_unix && !is_guarded {
                complaints.push(format!("{file}: {}: see serve/platform.rs", line.trim()));
            }
            is_guarded &= line.starts_with(' ') || !line.ends_with(['}', ';']);
        }
    }
    assert!(guarded > 5, "the check reads nothing");
    fail_if_any(&complaints);
}

#[test]
fn lines_are_not_too_long() {
    let mut complaints = Vec::new();
    for path in files(&["src", "tests", "benches", "scenarios"], &[".rs", ".toml", ".lmhosts"]) {
        for (n, line) in read(&path).lines().enumerate() {
            let length = line.chars().count();
            let unbreakable = line.contains('"') || line.trim_end().ends_with('|');
            if length > LINE_MAX && !unbreakable && !SNAPSHOTS.iter().any(|s| path.ends_with(s)) {
                let file = shown(&path, "");
                complaints.push(format!("{file}:{}: {length} characters", n + 1));
            }
        }
    }
    fail_if_any(&complaints);
}

#[test]
fn every_file_says_what_it_is_for() {
    let mut complaints = Vec::new();
    for path in files(&["src", "tests", "benches", "examples", "xtask"], &[".rs"]) {
        let text = read(&path);
        if !text.starts_with("//!") {
            complaints.push(format!("{} does not open with `//!`", shown(&path, "")));
        }
    }
    fail_if_any(&complaints);
}

#[test]
fn every_scenario_is_listed() {
    let index = read(&root().join("scenarios/README.md"));
    let mut complaints = Vec::new();
    let scenarios = files(&["scenarios"], &[".toml"]);
    assert!(scenarios.len() >= 9, "only {} scenarios found", scenarios.len());
    for path in scenarios {
        let name = shown(&path, "scenarios");
        // The reproduced failures have an index of their own, written and checked by `tests/suite/kb.rs`.
        // Regressions need none.
        let listed = index.contains(&format!("({name})"))
            || name.starts_with("kb/")
            || name.starts_with("regressions/");
        if !listed {
            complaints.push(format!("scenarios/README.md does not link {name}"));
        }
        if !read(&path).trim_start().starts_with('#') {
            complaints.push(format!("{name} does not open with its story"));
        }
    }
    for link in index.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
        if link.ends_with(".toml") && !root().join("scenarios").join(link).is_file() {
            complaints.push(format!("scenarios/README.md links {link}, which is not there"));
        }
    }
    fail_if_any(&complaints);
}

#[test]
fn nothing_points_outside_the_repository() {
    // Put together here, so that this file does not contain them.
    let outside: Vec<String> = ["/work", "/home", "/root", "/Users"]
        .iter()
        .map(|folder| format!("{folder}/"))
        .chain([format!("..{}shared", "/")])
        .collect();
    let ends = [".rs", ".toml", ".md", ".lmhosts", ".txt", ".run", ".hex"];
    let folders = ["src", "tests", "benches", "examples", "xtask", "scenarios", "results", "docs"];
    let mut all = files(&folders, &ends);
    let top = ["Cargo.toml", "README.md", "CONTRIBUTING.md", "CHANGELOG.md", ".ci/run"];
    all.extend(top.map(|file| root().join(file)));
    let mut complaints = Vec::new();
    for path in all.iter().filter(|path| path.is_file()) {
        if path.ends_with("suite/tidy.rs") {
            continue;
        }
        let Ok(text) = fs::read_to_string(path) else { continue };
        for (n, line) in text.lines().enumerate() {
            for word in outside.iter().filter(|word| line.contains(word.as_str())) {
                complaints.push(format!("{}:{}: `{word}`", shown(path, ""), n + 1));
            }
        }
    }
    fail_if_any(&complaints);
}
