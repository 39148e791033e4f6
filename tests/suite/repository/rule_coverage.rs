//! Checks that every documented rule of WINS, clusters and browsers is covered by a test, and
//! generates listings of the coverage.
//!
//! The WINS rules are in `tests/wins_rules.txt`. A test names the rules that it covers in a comment
//! directly above it, `// rule: id, id` or `// rule: prefix/*`; a scenario file uses `# rule: id`.
//! A pattern is for tests that cover every rule with that prefix. The result is written to
//! `tests/rules/wins.md` by `cargo xtask regenerate`.
//!
//! Clusters use `tests/cluster_rules.txt`, `cluster rule: id` and `tests/rules/cluster.md`, and
//! browsers follow the same scheme.

use crate::support::assert_no_problems;
use crate::support::files::{files_in, read_file, relative};
use std::path::Path;
use winstorm_base::SortedMap;
use winstorm_test_support::generated;

/// The rule catalog of one protocol.
struct RuleCatalog {
    rules: &'static str,
    listing: &'static str,
    /// The name of the product, capitalized for a heading.
    protocol: &'static str,
    /// The explanatory text for readers of the listing.
    legend: &'static str,
    /// The prefix of a comment that names rules.
    mark: &'static str,
    /// Sanity threshold: finding this many rules or fewer means that the file was not parsed.
    too_few: usize,
    /// Maximum number of rules that may lack a test, each with a reason. The limit keeps the
    /// exceptions few.
    not_shown_max: usize,
}

const CATALOGS: [RuleCatalog; 3] = [
    RuleCatalog {
        rules: "tests/wins_rules.txt",
        listing: "tests/rules/wins.md",
        protocol: "WINS server",
        legend: "WINS is the Windows Internet Name Service. Numbers such as 3.5 and 4.0 are \
                 Windows NT versions, and codes such as 00 and 1C are NetBIOS name suffixes. An \
                 *owned* record belongs to the server in question; a *replica* was pulled from \
                 another server. WACK is a Wait for Acknowledgement response. In the conflict \
                 rules, the first letter is the record type (U unique, G normal group, S special \
                 group, M multihomed) and the second is its state (A active, R released, T \
                 tombstone).\n\nAmong the sources, Q numbers are Microsoft Knowledge Base \
                 articles; MS-WINSRA, MS-NBTE and RAIW (MS-RAIW) are Microsoft protocol \
                 specifications, in which a number in angle brackets is a product behavior note; \
                 RK35 and RK2K are the Resource Kits of NT 3.5 and Windows 2000; NG40 is the NT \
                 4.0 Networking Guide; and WS03 is the Windows Server 2003 documentation. See \
                 [WINS](../../docs/protocols/wins.md) for an introduction.",
        mark: "rule: ",
        too_few: 500,
        not_shown_max: 30,
    },
    RuleCatalog {
        rules: "tests/cluster_rules.txt",
        listing: "tests/rules/cluster.md",
        protocol: "Cluster service",
        legend: "Among the sources, Q and KB numbers are Microsoft Knowledge Base articles, SDK \
                 is the cluster documentation in the Windows SDK, US numbers are patents, and \
                 FTCS-28 is the paper by Vogels and others on the design of the service. See \
                 [Clusters](../../docs/protocols/cluster.md) for an introduction.",
        mark: "cluster rule: ",
        too_few: 100,
        not_shown_max: 8,
    },
    RuleCatalog {
        rules: "tests/browser_rules.txt",
        listing: "tests/rules/browser.md",
        protocol: "Computer Browser service",
        legend: "Among the sources, Q numbers are Microsoft Knowledge Base articles, \"seen\" \
                 means observed in captures of real networks, and \"measured\" means observed in \
                 experiments with Samba's nmbd 4.17. See [Browsers](../../docs/protocols/browser.md) for an \
                 introduction.",
        mark: "browser rule: ",
        too_few: 60,
        not_shown_max: 5,
    },
];

struct Rule {
    id: String,
    text: String,
    source: String,
}

/// A rule comment: its location, its pattern and the test below it.
struct Mark {
    file: String,
    line: usize,
    pattern: String,
    test: Option<String>,
}

/// Returns the rules, and the reason for each rule that has no test.
fn rules(catalog: &RuleCatalog) -> (Vec<Rule>, SortedMap<String, String>) {
    let (mut rules, mut not_shown): (Vec<Rule>, _) = (Vec::new(), SortedMap::new());
    for (number, line) in read_file(catalog.rules).lines().enumerate() {
        if line.starts_with('#') || line.trim().is_empty() {
            continue;
        }
        let at = format!("{}:{}: {line}", catalog.rules, number + 1);
        if let Some(rest) = line.strip_prefix("not shown: ") {
            let (id, why) = rest.split_once(" | ").unwrap_or_else(|| panic!("{at}"));
            let known = not_shown.insert(id.trim().to_string(), why.trim().to_string());
            assert!(known.is_none(), "{at}: duplicate id");
            continue;
        }
        let fields: Vec<&str> = line.split(" | ").map(str::trim).collect();
        let [id, text, source] = fields[..] else { panic!("{at}: id | rule | source") };
        assert!(!rules.iter().any(|rule| rule.id == id), "{at}: duplicate id");
        let (id, text, source) = (id.to_string(), text.to_string(), source.to_string());
        rules.push(Rule { id, text, source });
    }
    (rules, not_shown)
}

/// Returns the name of the test that begins at line `from`. Only attributes and comments may
/// precede it.
fn test_below(lines: &[&str], from: usize) -> Option<String> {
    let mut marked = false;
    for line in &lines[from..] {
        let line = line.trim();
        if line == "#[test]" {
            marked = true;
        } else if let Some(rest) = line.strip_prefix("fn ") {
            return marked.then(|| rest.split('(').next().unwrap_or(rest).to_string());
        } else if !(line.starts_with("//") || line.starts_with("#[") || line.is_empty()) {
            return None;
        }
    }
    None
}

/// Returns the name of the `[case.NAME]` table that begins at line `from`, after any comments.
fn case_below<'a>(lines: &[&'a str], from: usize) -> Option<&'a str> {
    let line = lines[from..].iter().find(|line| !line.starts_with('#'))?;
    line.strip_prefix("[case.")?.strip_suffix(']')
}

/// Returns every rule comment in a file.
fn marks(catalog: &RuleCatalog, path: &Path) -> Vec<Mark> {
    let text = read_file(path);
    if !text.contains(catalog.mark) {
        return Vec::new();
    }
    let lines: Vec<&str> = text.lines().collect();
    let file = relative(path, "");
    let scenario = file.ends_with(".toml");
    let prefix = format!("{} {}", if scenario { "#" } else { "//" }, catalog.mark);
    let mut found = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let Some(list) = line.trim().strip_prefix(&prefix) else { continue };
        let test = match scenario {
            true => Some(case_below(&lines, index + 1).unwrap_or_default().to_string()),
            false => test_below(&lines, index + 1),
        };
        for pattern in list.split(',').map(|id| id.trim().to_string()) {
            found.push(Mark { file: file.clone(), line: index + 1, pattern, test: test.clone() });
        }
    }
    found
}

/// Returns `true` if `pattern` matches the rule `id`.
fn covers(pattern: &str, id: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => id.starts_with(prefix),
        None => pattern == id,
    }
}

/// Formats a test for the listing: its file, without uninformative directories, and its name.
fn shown(mark: &Mark) -> String {
    let file = mark.file.trim_start_matches("src/").trim_end_matches(".rs").replace("/suite/", "/");
    match mark.test.as_deref() {
        None | Some("") => format!("`{file}`"),
        Some(test) => format!("`{file}::{test}`"),
    }
}

/// Escapes the characters that Markdown would interpret. They must not occur in code spans.
fn escape(text: &str) -> String {
    let text = text.replace('*', "\\*").replace("__", "\\_\\_");
    text.replace('<', "&lt;").replace('>', "&gt;")
}

fn listing(
    catalog: &RuleCatalog,
    rules: &[Rule],
    not_shown: &SortedMap<String, String>,
    marks: &[Mark],
) -> String {
    let mut text = format!(
        "# {}: documented behaviors\n\nThis page lists the documented behaviors (rules) of the \
         real product, the public source of each rule, and the tests that show that winstorm \
         follows it.\n\n{legend}\n\n`cargo xtask regenerate` generates this page from `{}` and the \
         comments above the tests. `tests/NAME::` stands for `tests/suite/NAME.rs`, except below \
         `tests/protocols`; other Rust tests are under `src/`.\n",
        catalog.protocol,
        catalog.rules,
        legend = catalog.legend
    );
    let mut topic = "";
    for rule in rules {
        let this = rule.id.split('/').next().unwrap_or_default();
        if this != topic {
            text += &format!("\n## {this}\n\n| ID | Rule | Source | Tests |\n|---|---|---|---|\n");
            topic = this;
        }
        let mut by: Vec<String> =
            marks.iter().filter(|mark| covers(&mark.pattern, &rule.id)).map(shown).collect();
        by.dedup();
        if let (true, Some(why)) = (by.is_empty(), not_shown.get(&rule.id)) {
            by.push(format!("No test: {}", escape(why)));
        }
        let (id, source, rule) = (&rule.id, escape(&rule.source), escape(&rule.text));
        text += &format!("| {id} | {rule} | {source} | {} |\n", by.join(", "));
    }
    text
}

/// Returns the rules, the reasons for untested rules, and all rule comments.
fn found(catalog: &RuleCatalog) -> (Vec<Rule>, SortedMap<String, String>, Vec<Mark>) {
    let (rules, not_shown) = rules(catalog);
    let marks = files_in(&["src", "tests", "scenarios"], &[".rs", ".toml"])
        .iter()
        .flat_map(|path| marks(catalog, path))
        .collect();
    (rules, not_shown, marks)
}

#[test]
fn every_rule_is_shown_by_a_test() {
    CATALOGS.iter().for_each(check_rules);
}

fn check_rules(catalog: &RuleCatalog) {
    let (rules, not_shown, marks) = found(catalog);
    assert!(rules.len() > catalog.too_few, "only {} rules", rules.len());
    let mut wrong = Vec::new();
    for Mark { file, line, pattern, test } in &marks {
        if !rules.iter().any(|rule| covers(pattern, &rule.id)) {
            wrong.push(format!("{file}:{line}: no rule matches {pattern}"));
        }
        if test.is_none() {
            wrong.push(format!("{file}:{line}: no test follows the rule comment"));
        }
    }
    let is_shown = |id: &str| marks.iter().any(|mark| covers(&mark.pattern, id));
    for rule in &rules {
        match (is_shown(&rule.id), not_shown.get(&rule.id)) {
            (false, None) => wrong.push(format!("no test shows {}: {}", rule.id, rule.text)),
            (true, Some(why)) => {
                wrong.push(format!("{} has a test, but is listed as not shown: {why}", rule.id));
            }
            _ => {}
        }
    }
    for id in not_shown.keys().filter(|id| !rules.iter().any(|rule| &rule.id == *id)) {
        wrong.push(format!("{}: `not shown` names the unknown rule {id}", catalog.rules));
    }
    let left_out = not_shown.iter().filter(|(id, _)| !is_shown(id));
    let never = left_out.inspect(|(id, why)| println!("not shown: {id}: {why}")).count();
    println!("{} rules, {never} not shown for a reason", rules.len());
    let most = catalog.not_shown_max;
    assert!(never <= most, "{never} rules are not shown; {most} are allowed");
    assert_no_problems(&wrong);
}

#[test]
fn generated_listings_are_current() {
    for catalog in &CATALOGS {
        let (rules, not_shown, marks) = found(catalog);
        generated::check(catalog.listing, listing(catalog, &rules, &not_shown, &marks));
    }
}

#[test]
fn a_mark_needs_a_test_below_it() {
    let text =
        ["// rule: a", "/// Doc.", "#[test]", "fn first() {", "}", "// rule: b", "fn no() {"];
    assert_eq!(test_below(&text, 1).as_deref(), Some("first"));
    assert_eq!(test_below(&text, 6), None);
    assert_eq!(test_below(&["let x = 1;", "#[test]", "fn f() {"], 0), None);
    assert!(covers("a/*", "a/b") && covers("a/b", "a/b") && !covers("a/b", "a/bc"));
}
