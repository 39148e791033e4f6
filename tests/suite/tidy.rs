//! What no compiler keeps: module edges, banned calls, line length, scenarios that nobody lists.
//!
//! The checks read the source as text, line by line, without comments and string literals. Every exception
//! stands in a table here, with its reason; one that is not needed any more is a failure too.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Modules in the order of dependence: each may use only those before it, and itself. `world` are the folders
/// of that name in protocols: what a protocol says to those who do not know it.
const ORDER: [&str; 25] = [
    "base",
    "wire",
    "registry",
    "nbt",
    "wins",
    "dhcp",
    "dns",
    "browser",
    "cluster",
    "nameserver",
    "net",
    "sim",
    "measure",
    "scenario",
    "faults",
    "story",
    "world",
    "protocols",
    "explore",
    "report",
    "traffic",
    "audit",
    "import",
    "serve",
    "cli",
];

/// The list that everything above this module may read, wherever it stands itself.
const LIST: (&str, &str) = ("protocols", "sim");

/// Edges that the order would allow and the design forbids.
const FORBIDDEN: [(&str, &str, &str); 24] = [
    ("dns", "nbt", "the protocols do not know each other: a host joins them"),
    ("dns", "wins", "the protocols do not know each other: a host joins them"),
    ("dns", "dhcp", "the protocols do not know each other: a host joins them"),
    ("browser", "dns", "the protocols do not know each other: a host joins them"),
    ("cluster", "dns", "the protocols do not know each other: a host joins them"),
    ("browser", "nbt", "the protocols do not know each other: a host joins them"),
    ("browser", "wins", "the protocols do not know each other: a host joins them"),
    ("browser", "dhcp", "the protocols do not know each other: a host joins them"),
    ("cluster", "browser", "the protocols do not know each other: a host joins them"),
    ("cluster", "nbt", "the protocols do not know each other: a host joins them"),
    ("cluster", "wins", "the protocols do not know each other: a host joins them"),
    ("cluster", "dhcp", "the protocols do not know each other: a host joins them"),
    ("dhcp", "cluster", "the protocols do not know each other: a host joins them"),
    ("dhcp", "nbt", "the protocols do not know each other: a host joins them"),
    ("dhcp", "wins", "the protocols do not know each other: a host joins them"),
    ("nbt", "registry", "the host reads settings for it"),
    ("wins", "registry", "the host reads settings for it"),
    ("net", "cluster", "the network carries bytes"),
    ("wins", "nbt", "the protocols do not know each other: a host joins them"),
    ("net", "browser", "the network carries bytes"),
    ("net", "dhcp", "the network carries bytes"),
    ("net", "nbt", "the network carries bytes"),
    ("net", "wins", "the network carries bytes"),
    ("report", "explore", "a report reads results, whoever made them"),
];

/// Longest line, in characters. rustfmt keeps code within 100; comments may have a little more. Literals and
/// rows of tables, which cannot be broken, are let through.
const LINE_MAX: usize = 110;

/// Files that hold messages word for word, of whatever length they are.
const SNAPSHOTS: [&str; 2] = ["suite/scenario_errors.rs", "suite/cluster_errors.rs"];

/// What must not appear in the source, and where it may all the same.
const BANNED: [Ban; 12] = [
    Ban { word: "HashMap", why: "its order is random", allowed: &[] },
    Ban { word: "HashSet", why: "its order is random", allowed: &[] },
    Ban {
        word: "std::time",
        why: "wall time must not reach a run",
        allowed: &[
            ("cli/run.rs", "how long the run took here, shown and never used"),
            ("cli/shrink.rs", "a budget decides how much is tried, and nothing in a run"),
            ("cli/sweep.rs", "a budget decides how many runs there are, and nothing in one"),
            ("report/pcapng.rs", "the capture library takes its time stamps as a `Duration`"),
            ("serve/ask.rs", "a person waits in real time"),
            ("serve/partner.rs", "a person waits in real time"),
            ("serve/clock.rs", "where real time comes in"),
            ("serve/hook.rs", "programs may take so long"),
            ("serve/live.rs", "waiting is told in `Duration`s"),
            ("serve/sockets.rs", "keep-alive is told in `Duration`s"),
        ],
    },
    Ban {
        word: "std::thread",
        why: "a run has one thread",
        allowed: &[
            ("explore/pool.rs", "the runs of a sweep, each on one thread"),
            ("explore/watchers.rs", "who only measures; nothing flows back into the run"),
            ("serve/commit.rs", "the database is written beside the loop"),
            ("serve/hook.rs", "programs run beside the loop"),
            ("serve/takeover.rs", "sleeps until the address comes"),
        ],
    },
    Ban {
        word: "std::env",
        why: "a run depends on its scenario, overrides and seed only",
        allowed: &[("cli/exit.rs", "whether the terminal is to show colours")],
    },
    Ban {
        word: "std::fs",
        why: "only the edges of the program touch files",
        allowed: &[
            ("scenario/load.rs", "reads scenarios and the files they name"),
            ("report/output.rs", "writes output folders"),
            ("report/folder.rs", "takes output folders"),
            ("report/share/mod.rs", "the blocks of a shared sweep"),
            ("cli/sweep.rs", "the rows of an unfinished sweep"),
            ("serve/restore.rs", "a backup in the place of a database"),
            ("cli/chart.rs", "reads the folders of sweeps"),
            ("cli/files.rs", "where the paths of a command lead"),
            ("cli/import.rs", "reads exports, writes the scenario"),
            ("cli/traffic.rs", "reads captures"),
            ("serve/takeover.rs", "tries the place of a recording"),
            ("serve/copy.rs", "moves a copy to its place"),
            ("serve/platform.rs", "files of each system"),
            ("serve/opening.rs", "reads static mappings"),
            ("serve/sockets.rs", "reads the system's list of sockets"),
            ("serve/commit.rs", "moves a backup to its place"),
            ("serve/input_tests.rs", "damages recordings"),
            ("serve/record.rs", "recordings"),
            ("serve/store_file.rs", "the database's file"),
            ("cli/replay.rs", "writes the database that comes out"),
            ("cli/serve.rs", "removes what a salvage leaves unfinished"),
            ("serve/settings.rs", "reads the machine's name"),
            ("serve/record/reading.rs", "recordings"),
        ],
    },
    Ban {
        word: "std::process",
        why: "only the edges of the program know of processes",
        allowed: &[
            ("cli/exit.rs", "exit codes"),
            ("cli/mod.rs", "exit codes"),
            ("main.rs", "exit codes"),
            ("serve/hook.rs", "runs a program for every change"),
        ],
    },
    Ban {
        word: "UdpSocket",
        why: "the simulator has no sockets",
        allowed: &[
            ("serve/ask.rs", "asks real servers"),
            ("serve/survey/asking.rs", "asks real networks"),
            ("serve/browser/ports.rs", "a browser's"),
            ("serve/sockets.rs", "opens it"),
            ("serve/outside.rs", "answers through it"),
            ("serve/opening.rs", "waits for it"),
        ],
    },
    Ban {
        word: "TcpStream",
        why: "the simulator has no sockets",
        allowed: &[
            ("serve/sockets.rs", "opens it"),
            ("serve/streams.rs", "keeps them"),
            ("serve/scrape.rs", "of Prometheus"),
        ],
    },
    Ban {
        word: "TcpListener",
        why: "the simulator has no sockets",
        allowed: &[
            ("serve/sockets.rs", "opens it"),
            ("serve/streams.rs", "accepts from it"),
            ("serve/scrape.rs", "for Prometheus"),
            ("serve/browser/mod.rs", "waits for it"),
            ("serve/live.rs", "waits for it"),
            ("serve/opening.rs", "waits for it"),
        ],
    },
    Ban {
        word: "thread_local",
        why: "state outside the world",
        allowed: &[
            ("base/fork.rs", "set by a run from its options, and put back when it ends"),
            ("wire/name_service/codec.rs", "counts for a test, and is in no other build"),
        ],
    },
    Ban {
        word: "unsafe",
        why: "nothing here is worth it without a benchmark",
        allowed: &[
            ("base/prefetch.rs", "a hint to the cache: results/net-2026-11-22"),
            ("base/large_pages.rs", "a hint to the system: results/kernel-2026-12-25"),
        ],
    },
];

/// Macros that mean unfinished work.
const UNFINISHED: [&str; 3] = ["todo!", "unimplemented!", "dbg!"];

struct Ban {
    word: &'static str,
    why: &'static str,
    /// Files below `src`, each with its reason.
    allowed: &'static [(&'static str, &'static str)],
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Files below these folders whose names end so, in order.
pub fn files(folders: &[&str], ends: &[&str]) -> Vec<PathBuf> {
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

pub fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// A path as it is shown and listed: relative, with slashes.
pub fn shown(path: &Path, below: &str) -> String {
    let base = root().join(below);
    path.strip_prefix(base).expect("below it").display().to_string().replace('\\', "/")
}

/// A line of code without its comment and without what stands in its string literals.
pub fn code(line: &str) -> String {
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

/// The module that a path below `src` belongs to: `nbt/world/words.rs` to `world`, `nbt/client.rs` to `nbt`.
fn module_of(path: &str) -> &str {
    let mut parts = path.split(['/', '.']);
    let top = parts.next().unwrap_or_default();
    let is_protocol = || root().join("src").join(top).join("world").is_dir();
    if parts.next() == Some("world") && is_protocol() { "world" } else { top }
}

/// The modules a line of code names: `crate::wire::…`, and the members of `use crate::{wire, base}`.
fn used(line: &str) -> Vec<String> {
    let mut found = Vec::new();
    for part in line.split("crate::").skip(1) {
        let list = match part.strip_prefix('{') {
            Some(list) => list.split('}').next().unwrap_or(list),
            None => part,
        };
        let members: Vec<&str> =
            if list.len() < part.len() { list.split(',').collect() } else { vec![list] };
        for member in members {
            let is_path = |c: &char| c.is_alphanumeric() || matches!(c, '_' | ':');
            let path: String = member.trim().chars().take_while(is_path).collect();
            found.push(module_of(&path.replace("::", "/")).to_string());
        }
    }
    found.retain(|word| ORDER.contains(&word.as_str()));
    found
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

/// Why a module may not use another, if it may not.
fn objection(module: &str, other: &str) -> Option<&'static str> {
    let place = |name| ORDER.iter().position(|m| *m == name);
    if let Some((_, _, why)) = FORBIDDEN.iter().find(|(a, b, _)| (*a, *b) == (module, other)) {
        return Some(why);
    }
    let reads_list = other == LIST.0 && place(module) > place(LIST.1);
    (place(other) > place(module) && !reads_list).then_some("a module uses only those before it")
}

#[test]
fn modules_use_only_what_stands_before_them() {
    let mut complaints = Vec::new();
    let mut edges = 0;
    for path in files(&["src"], &[".rs"]) {
        let file = shown(&path, "src");
        let module = module_of(&file).to_string();
        if !ORDER.contains(&module.as_str()) {
            assert!(matches!(module.as_str(), "lib" | "main"), "module `{module}` has no place");
            continue;
        }
        for (n, line) in read(&path).lines().enumerate() {
            let line = code(line);
            // A machine could name the folder beside it without `crate`.
            let beside =
                line.contains("world::") && module_of(&format!("{module}/world")) == "world";
            let beside = beside.then(|| "world".to_string());
            for other in used(&line).into_iter().chain(beside) {
                edges += usize::from(other != module);
                if let Some(why) = objection(&module, &other) {
                    complaints.push(format!("{file}:{}: `{module}` uses `{other}`: {why}", n + 1));
                }
            }
        }
    }
    assert!(edges > 100, "only {edges} edges seen: the check reads nothing");
    fail_if_any(&complaints);
}

/// Folders that know no protocol: one that comes brings a folder and a line of the list, and opens none here.
const SHARED: [&str; 7] = ["sim", "measure", "scenario", "faults", "story", "explore", "report"];

/// The code of a file without its tests, which may use any protocol.
fn without_tests(path: &Path) -> Vec<String> {
    let text = if shown(path, "src").contains("tests") { String::new() } else { read(path) };
    // A literal that goes on in the next line is one line.
    let text = text.replace("\\\n", "");
    text.lines().take_while(|line| *line != "mod tests {").map(code).collect()
}

/// The words that the identifiers of a line are made of, in small letters.
fn words_in(line: &str) -> Vec<String> {
    let mut text = String::new();
    for (before, c) in " ".chars().chain(line.chars()).zip(line.chars()) {
        text.extend((before.is_lowercase() && c.is_uppercase()).then_some(' '));
        text.push(if c.is_alphabetic() { c.to_ascii_lowercase() } else { ' ' });
    }
    text.split_whitespace().map(str::to_string).collect()
}

/// Methods that protocols alone define, on types of `scenario` and `sim`: who calls one needs no import.
fn methods_of_protocols() -> BTreeSet<String> {
    let (mut brought, mut others) = (BTreeSet::new(), BTreeSet::new());
    for path in files(&["src"], &[".rs"]) {
        let (in_world, mut extends) = (module_of(&shown(&path, "src")) == "world", false);
        for line in without_tests(&path) {
            if line.starts_with("impl") || line == "}" {
                let types = ["Plan", "WorldPlan", "Build", "Words", "Stage", "World", "Host"];
                extends = types.iter().any(|name| has_word(&line, name));
            }
            let name = line.split_once("fn ").and_then(|(_, rest)| rest.split(['(', '<']).next());
            let name = name.map(|name| format!(".{name}("));
            match in_world {
                true => brought.extend(name.filter(|_| extends && line.contains("pub"))),
                false => others.extend(name),
            }
        }
    }
    &brought - &others
}

#[test]
fn what_all_protocols_share_names_none_of_them() {
    let mut names = vec!["netbt", "clusters", "clustered", "lmhosts"];
    names.extend(ORDER.iter().filter(|module| root().join(format!("src/{module}/world")).is_dir()));
    let methods = methods_of_protocols();
    assert!(names.contains(&"wins") && methods.contains(".nbt_of("), "the check reads nothing");
    assert!(methods.contains(".stop_service("), "nor what protocols add to a world");
    assert_eq!(
        words_in("own_wins: crate::nbt::ClusterRef").join(" "),
        "own wins crate nbt cluster ref"
    );
    let mut complaints = Vec::new();
    for path in SHARED.iter().flat_map(|folder| files(&[&format!("src/{folder}")], &[".rs"])) {
        for line in without_tests(&path) {
            if words_in(&line).iter().any(|word| names.contains(&word.as_str()))
                || methods.iter().any(|method| line.contains(method))
            {
                complaints.push(format!("{}: {}", shown(&path, "src"), line.trim()));
            }
        }
    }
    fail_if_any(&complaints);
}

/// The product's part of every source file below a folder, by its path below `src`.
fn sources(folder: &str) -> Vec<(String, String)> {
    let product = |path: &PathBuf| {
        let text = read(path);
        let end = text.find("\nmod tests {").unwrap_or(text.len());
        (shown(path, "src"), text[..end].to_string())
    };
    files(&[folder], &[".rs"])
        .iter()
        .map(product)
        .filter(|(file, _)| !file.contains("tests"))
        .collect()
}

#[test]
fn reports_know_no_protocol_nor_what_one_measures_or_draws() {
    let named = ["nbt", "netbios", "wins", "cluster", "dhcp", "137", "138", "139", "3343"];
    let mut literals = Vec::new();
    for watching in winstorm::protocols::protocols().map(|protocol| &protocol.watching) {
        let measures = watching.measures.iter().flat_map(|(_, list)| *list);
        let stems = measures.filter_map(|measure| measure.name.split_inclusive('.').next());
        literals.extend(stems.map(|stem| format!("\"{stem}")));
    }
    literals
        .extend(winstorm::measure::catalogue::captions().map(|chart| format!("\"{}\"", chart.0)));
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

#[test]
fn the_check_of_edges_sees_an_edge() {
    assert_eq!(used("use crate::nbt::NbtClient;"), ["nbt"]);
    assert_eq!(used("use crate::{base::SimTime, wins};"), ["base", "wins"]);
    assert_eq!(used("    x: crate::sim::World, y: crate::wire::Flags,"), ["sim", "wire"]);
    assert_eq!(used(&code("// crate::cli is not meant")), [""; 0]);
    assert_eq!(used(&code("let text = \"crate::cli\";")), [""; 0]);
    assert_eq!(used("use crate::nbt::world::words::PARAMETERS;"), ["world"]);
    assert_eq!(used("use crate::sim::world::World;"), ["sim"]);
    assert!(objection("wins", "nbt").is_some());
    assert!(objection("nbt", "world").is_some() && objection("scenario", "world").is_some());
    assert!(objection("scenario", "protocols").is_none());
    assert!(objection("sim", "protocols").is_some());
    assert!(objection("base", "wire").is_some());
    assert!(objection("wire", "base").is_none());
    assert!(has_word("let x: HashMap<u8, u8>;", "HashMap"));
    assert!(!has_word("let x: MyHashMapping;", "HashMap"));
}

/// The types that these lines declare. What a trait or an `impl` calls `type` is named by the trait, and what
/// `layout!` is given was declared before.
fn types_in(lines: &[String]) -> Vec<&str> {
    let mut names = Vec::new();
    let mut before = ["", ""];
    for line in lines {
        for word in
            line.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|it| !it.is_empty())
        {
            let declares = match before {
                ["layout", _] => false,
                [_, "type"] => !line.starts_with(' '),
                [_, last] => ["struct", "enum", "trait", "index_type"].contains(&last),
            };
            names.extend((declares && word.starts_with(char::is_uppercase)).then_some(word));
            before = [before[1], word];
        }
    }
    names
}

/// Whoever searches for a type finds one, and nobody has to read the imports to know which is meant.
#[test]
fn no_two_types_have_one_name() {
    let mut homes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for path in files(&["src"], &[".rs"]) {
        for name in types_in(&without_tests(&path)) {
            homes.entry(name.to_string()).or_default().push(shown(&path, "src"));
        }
    }
    assert!(homes.len() > 500, "only {} types seen: the check reads nothing", homes.len());
    let mut nodes = homes.get("Node").into_iter().flatten();
    assert!(nodes.all(|file| file.starts_with("cluster/")), "a node is a member of a cluster");
    homes.retain(|_, files| files.len() > 1);
    assert!(homes.is_empty(), "name each for what it is: {homes:#?}");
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
        let has_other_way = text.contains("#[cfg(windows)]") || text.contains("#[cfg(not(unix))]");
        // Of `serve` alone, and they do without the file.
        let may_try = ["serve/sockets.rs", "serve/settings.rs"].contains(&file.as_str());
        let mut is_guarded = false;
        for line in text.lines() {
            is_guarded |= has_other_way && line == "#[cfg(unix)]";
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
fn banned_words_stay_where_they_are_allowed() {
    let mut complaints = Vec::new();
    let mut needed: Vec<(&str, &str)> = Vec::new();
    for path in files(&["src"], &[".rs"]) {
        let file = shown(&path, "src");
        for (n, line) in read(&path).lines().enumerate() {
            let line = code(line);
            for ban in BANNED.iter().filter(|ban| has_word(&line, ban.word)) {
                match ban.allowed.iter().find(|(allowed, _)| *allowed == file) {
                    Some((allowed, _)) => needed.push((ban.word, allowed)),
                    None => {
                        let word = ban.word;
                        complaints.push(format!("{file}:{}: `{word}`: {}", n + 1, ban.why));
                    }
                }
            }
        }
    }
    for ban in &BANNED {
        for (file, _) in ban.allowed {
            if !needed.contains(&(ban.word, file)) {
                complaints.push(format!("{file} does not use `{}`: drop the exception", ban.word));
            }
        }
    }
    fail_if_any(&complaints);
}

#[test]
fn dhcp_is_its_folder_and_one_line() {
    // Who reads living networks meets DHCP there.
    let knowing = ["dhcp", "traffic", "import"];
    let others = files(&["src"], &[".rs"])
        .into_iter()
        .filter(|path| !knowing.iter().any(|folder| shown(path, "src").starts_with(folder)));
    let lines = others.flat_map(|path| without_tests(&path));
    let naming: Vec<String> = lines.filter(|line| line.contains("crate::dhcp")).collect();
    assert_eq!(naming, ["    &crate::dhcp::world::DHCP,"]);
}

#[test]
fn what_measures_never_looks_into_the_world() {
    let mut measuring = 0;
    for path in files(&["src"], &[".rs"]) {
        let text: String = read(&path).lines().map(|line| code(line) + "\n").collect();
        if ["measures! {", "impl Watcher for", ".count(&"].iter().any(|sign| text.contains(sign)) {
            measuring += 1;
            let looks = ["World", "View", "Stage"].into_iter().find(|word| has_word(&text, word));
            assert_eq!(looks, None, "{}: let a witness tell it", shown(&path, ""));
        }
    }
    assert!(measuring >= 10, "only {measuring} files that measure were seen");
}

#[test]
fn nothing_is_left_unfinished() {
    let mut complaints = Vec::new();
    for path in files(&["src", "benches"], &[".rs"]) {
        for (n, line) in read(&path).lines().enumerate() {
            let line = code(line);
            for word in UNFINISHED.iter().filter(|word| line.contains(*word)) {
                complaints.push(format!("{}:{}: `{word}`", shown(&path, ""), n + 1));
            }
        }
    }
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
    for path in files(&["src", "tests", "benches"], &[".rs"]) {
        let text = read(&path);
        if shown(&path, "") != "src/lib.rs" && !text.starts_with("//!") {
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
    let mut all = files(&["src", "tests", "benches", "scenarios", "results", ".ci"], &ends);
    all.extend(
        ["Cargo.toml", "README.md", "clippy.toml", "rustfmt.toml", ".ci/run"]
            .map(|f| root().join(f)),
    );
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
