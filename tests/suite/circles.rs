//! Files that import each other in a circle can only be understood together: here circles are kept small.
//!
//! An import is a path in a `use` or in the code, followed through `pub use` to the file that defines what it
//! names. What a file only passes on is no import of its own.

use crate::tidy::{code, files, read, shown};
use std::collections::{BTreeMap, BTreeSet};

/// Files in a circle, at most.
const CIRCLE_MAX: usize = 4;

/// Folders with a larger one, its size, and why it is left.
const LARGER: [(&str, usize, &str); 1] =
    [("sim", 6, "a host holds its services, and they name the world")];

/// A module: what it imports, and which path each name has that it imported.
#[derive(Default)]
struct Module {
    file: String,
    imports: Vec<String>,
    names: BTreeMap<String, String>,
}

type Modules = BTreeMap<String, Module>;

/// The paths of `a::{b, c::{d as e}}`, each with the name it gets.
fn expand(tree: &str, before: &str, found: &mut Vec<(String, String)>) {
    let tree = tree.trim();
    let Some((head, rest)) = tree.split_once('{') else {
        let (path, name) = tree.split_once(" as ").unwrap_or((tree, tree));
        let name = name.rsplit("::").next().unwrap_or(name).to_string();
        return found.push((format!("{before}{path}"), name));
    };
    let (before, mut depth) = (format!("{before}{head}"), 0);
    let inner = rest.rsplit_once('}').map_or(rest, |(inner, _)| inner);
    let members = inner.split(|c| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ',' && depth == 0
    });
    members.filter(|part| !part.trim().is_empty()).for_each(|part| expand(part, &before, found));
}

fn module(file: String, text: &str) -> Module {
    let text: String = text.lines().map(|line| code(line) + "\n").collect();
    let text = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
    let mut module = Module { file, ..Module::default() };
    let mut rest = String::new();
    for statement in text.split_inclusive(';') {
        let starts = |line: &str| line.starts_with("use ") || line.starts_with("pub");
        let at = statement.match_indices("use ").find(|(at, _)| {
            let line = statement[..*at].rsplit('\n').next().unwrap_or_default().trim_start();
            starts(&format!("{line}use ")) && !line.contains(['{', '='])
        });
        let Some((at, _)) = at else {
            rest.push_str(statement);
            continue;
        };
        let passes_on = statement[..at].trim_end().rsplit('\n').next().unwrap_or_default();
        let passes_on = passes_on.trim_start().starts_with("pub");
        let mut found = Vec::new();
        expand(statement[at + 4..].trim_end_matches(';'), "", &mut found);
        for (path, name) in found {
            if !passes_on {
                module.imports.push(path.clone());
            }
            module.names.insert(name, path);
        }
    }
    let is_path = |c: char| c.is_alphanumeric() || matches!(c, '_' | ':');
    let paths = rest.split(|c| !is_path(c)).filter(|word| {
        ["crate::", "super::", "self::"].iter().any(|start| word.starts_with(start))
    });
    module.imports.extend(paths.map(|path| path.trim_end_matches(':').to_string()));
    module
}

/// All modules by their paths: `wins::replication::pull`.
fn modules() -> Modules {
    let all = files(&["src"], &[".rs"]).into_iter().map(|path| (shown(&path, "src"), read(&path)));
    let all = all.filter(|(file, _)| !file.contains("tests") && file != "main.rs");
    all.map(|(file, text)| {
        let path = file.trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::");
        (path, module(file, &text))
    })
    .collect()
}

/// The module that defines what a path names in module `from`.
fn defines<'a>(all: &'a Modules, from: &str, path: &str, steps: usize) -> Option<&'a str> {
    let mut place: Vec<&str> = from.split("::").collect();
    let mut parts: Vec<&str> = path.split("::").collect();
    match parts[0] {
        "crate" => place.clear(),
        "self" => {}
        "super" => place.truncate(place.len() - parts.iter().filter(|p| **p == "super").count()),
        first if all.contains_key(&format!("{from}::{first}")) => {}
        _ => return None,
    }
    parts.retain(|part| !matches!(*part, "crate" | "self" | "super"));
    place.extend(parts);
    for end in (1..=place.len()).rev() {
        let Some((name, module)) = all.get_key_value(&place[..end].join("::")) else { continue };
        let known = place.get(end).and_then(|next| module.names.get(*next));
        let known = known.filter(|_| steps > 0);
        let behind = known.and_then(|path| {
            let whole = [&[path.as_str()], &place[end + 1..]].concat().join("::");
            defines(all, name, &whole, steps - 1)
        });
        return behind.or(Some(name));
    }
    None
}

/// The sets of nodes that reach each other, largest first.
fn circles<'a>(edges: &BTreeMap<&'a str, BTreeSet<&'a str>>) -> Vec<BTreeSet<&'a str>> {
    let reach = |from: &'a str| {
        let (mut seen, mut next) = (BTreeSet::new(), vec![from]);
        while let Some(node) = next.pop() {
            let more = edges.get(node).into_iter().flatten().copied();
            next.extend(more.filter(|node| seen.insert(*node)).collect::<Vec<_>>());
        }
        (from, seen)
    };
    let reached: BTreeMap<&str, BTreeSet<&str>> = edges.keys().map(|node| reach(node)).collect();
    let circle = |(node, seen): (&&'a str, &BTreeSet<&'a str>)| {
        let back = |other: &&&str| reached.get(**other).is_some_and(|seen| seen.contains(node));
        seen.iter().filter(back).copied().collect::<BTreeSet<&str>>()
    };
    let all: BTreeSet<_> = reached.iter().map(circle).filter(|set| set.len() > 1).collect();
    let mut all: Vec<_> = all.into_iter().collect();
    all.sort_by_key(|set| std::cmp::Reverse(set.len()));
    all
}

#[test]
fn files_import_each_other_in_small_circles_only() {
    let all = modules();
    let mut edges: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (name, module) in &all {
        let found = module.imports.iter().filter_map(|path| defines(&all, name, path, 8));
        edges.insert(name, found.filter(|other| other != name).collect());
    }
    let count: usize = edges.values().map(BTreeSet::len).sum();
    assert!(count > 1000, "only {count} imports seen: the check reads nothing");
    let found = circles(&edges);
    let mut complaints = Vec::new();
    for circle in &found {
        let names: Vec<&str> = circle.iter().map(|name| all[*name].file.as_str()).collect();
        let of_folder = LARGER.iter().find(|(folder, ..)| names[0].starts_with(folder));
        let most = of_folder.map_or(CIRCLE_MAX, |(_, most, _)| *most);
        if circle.len() > most {
            let (count, names) = (circle.len(), names.join(", "));
            complaints.push(format!("{count} files in a circle, {most} at most: {names}"));
        }
    }
    for (folder, size, _) in LARGER {
        let largest =
            found.iter().find(|circle| circle.iter().all(|name| name.starts_with(folder)));
        if largest.map_or(0, BTreeSet::len) < size {
            complaints.push(format!("the largest circle in {folder} is smaller than {size} now"));
        }
    }
    assert!(complaints.is_empty(), "\n{}\n", complaints.join("\n"));
}

#[test]
fn a_circle_is_found_through_what_passes_names_on() {
    let files = [
        ("a", "pub use self::b::B;\nuse crate::c::C;"),
        ("a::b", "use crate::{c::{C, D as E}};\npub struct B;"),
        ("c", "fn f(b: crate::a::B) {}"),
    ];
    let all: Modules = files
        .iter()
        .map(|(name, text)| (name.to_string(), module(name.to_string(), text)))
        .collect();
    assert_eq!(all["a::b"].imports, ["crate::c::C", "crate::c::D"]);
    assert_eq!(all["a"].imports, ["crate::c::C"]);
    assert_eq!(defines(&all, "c", "crate::a::B", 8), Some("a::b"));
    let edges = BTreeMap::from([
        ("a", BTreeSet::from(["c"])),
        ("a::b", BTreeSet::from(["c"])),
        ("c", BTreeSet::from(["a::b"])),
    ]);
    assert_eq!(circles(&edges), [BTreeSet::from(["a::b", "c"])]);
}
