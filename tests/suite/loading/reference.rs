//! Checks that the reference describes every key of the schema, and that its links work.

use crate::support::assert_contains;
use crate::support::program::output_of;
use serde_json::Value;
use winstorm_language::grammar::{Key, Kind, Spec};
use winstorm_language::tables::all_tables;
use winstorm_scenario::{Plugins, advanced_reference, key_index, reference, schema};

/// Returns the lines of the reference that describe `name`, without Markdown escapes: its list
/// items, and the first paragraphs of its sections.
fn descriptions_of(page: &str, name: &str) -> Vec<String> {
    let (item, title) = (format!("- `{name}` ("), format!(" `{name}`"));
    let lines = Vec::from_iter(page.lines());
    let described = lines.iter().enumerate().filter_map(|(n, line)| match line {
        _ if line.starts_with(&item) => Some(*line),
        _ if line.starts_with("### ") && line.ends_with(&title) => Some(lines[n + 2]),
        _ => None,
    });
    described.map(|line| line.replace('\\', "")).collect()
}

/// Returns `true` if `help` is written as a sentence: it is capitalized, ends with a period, joins
/// its words with an article, a preposition or the like, and has five words or more. Its default and
/// the article numbers and registry value names in parentheses do not count.
fn is_sentence(help: &str) -> bool {
    let meaning = help.split("Default:").next().unwrap_or_default();
    let outside =
        meaning.split('(').map(|part| part.split_once(')').map_or(part, |halves| halves.1));
    let words = outside.flat_map(str::split_whitespace).map(str::to_lowercase);
    let words = Vec::from_iter(words.filter(|word| word.contains(char::is_alphanumeric)));
    let joiners =
        "a an the of to for in on at by with from as and or that whether is are its makes";
    words.len() >= 5
        && words.iter().any(|word| joiners.split(' ').any(|joiner| joiner == word))
        && !help.starts_with(char::is_lowercase)
        && help.ends_with('.')
}

/// Returns `false` for keys whose absence needs no explanation: required keys, the alternatives of
/// a choice, and keywords that install a service.
fn needs_default(plugins: &Plugins, table: &Spec, key: &Key) -> bool {
    let chosen = table.choices.iter().flat_map(|choice| choice.keys(plugins.vocabulary()));
    let services = plugins.keywords(|plugin| plugin.keywords.hosts);
    let services = services.chain(plugins.keywords(|plugin| plugin.keywords.routers));
    let services = services.filter(|_| table.services.is_some()).map(|keyword| &keyword.key);
    !key.required && !chosen.chain(services).any(|exempt| exempt.name == key.name)
}

#[test]
fn every_key_of_the_schema_has_a_sentence_and_a_default() {
    let plugins = winstorm::plugins();
    let (page, tables) =
        (reference(&plugins) + &advanced_reference(&plugins), all_tables(plugins.vocabulary()));
    let schema: Value = serde_json::from_str(&schema(plugins.vocabulary())).unwrap();
    let (mut problems, mut count) = (Vec::new(), 0);
    for table in schema["$defs"].as_object().unwrap().values().chain([&schema]) {
        let spec = tables.iter().find(|spec| table["description"] == spec.what).unwrap();
        for (name, property) in table["properties"].as_object().unwrap() {
            let help = property["description"].as_str().unwrap();
            let key = spec.find(plugins.vocabulary(), name).unwrap();
            let is_listed = descriptions_of(&page, name).iter().any(|line| {
                line.contains(&help.replace('\\', ""))
                    && (!key.required || line.contains("; required)"))
            });
            let checks = [
                (is_listed, "is not in the reference"),
                (is_sentence(help), "has no full sentence"),
                (
                    help.contains("Default:") || !needs_default(&plugins, spec, key),
                    "has no default",
                ),
                (help.matches("Default").count() <= 1 || key.default.is_none(), "has two defaults"),
            ];
            let failed = checks.iter().filter(|(is_ok, _)| !is_ok);
            problems.extend(
                failed.map(|(_, what)| format!("`{name}` of {} {what}: {help}", spec.what)),
            );
            count += 1;
        }
    }
    assert!(count > 900, "the schema has only {count} keys");
    assert!(problems.is_empty(), "{} problems:\n{}", problems.len(), problems.join("\n"));
}

#[test]
fn defaults_of_parameters_come_from_the_profiles() {
    let page = reference(&winstorm::plugins());
    let description = |name| descriptions_of(&page, name).concat();
    assert_contains(&description("server_tries"), &["Default: `3`"]);
    assert_contains(&description("capacity"), &["Default: `2GB`."]);
    assert_contains(&description("os_level"), &["Default: `16`, but", "`20` for samba"]);
    assert_contains(&description("backup_every"), &["Default: not set."]);
}

#[test]
fn every_resource_type_is_described() {
    let plugins = winstorm::plugins();
    let (page, tables) = (reference(&plugins), all_tables(plugins.vocabulary()));
    let resource = tables.iter().find(|table| table.what == "a resource").unwrap();
    let Kind::Keyword(types) = resource.find(plugins.vocabulary(), "type").unwrap().kind else {
        panic!("the type of a resource is a keyword")
    };
    types.iter().for_each(|name| assert_contains(&page, &[&format!("\n| `{name}` | ")]));
}

#[test]
fn every_link_leads_to_exactly_one_heading() {
    let page = reference(&winstorm::plugins());
    let titles =
        page.lines().filter_map(|line| line.strip_prefix("## ").or(line.strip_prefix("### ")));
    let anchors = Vec::from_iter(
        titles.map(|title| title.to_lowercase().replace(['`', '.'], "").replace(' ', "-")),
    );
    let links = page.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let (pages, sections): (Vec<_>, Vec<_>) = links.partition(|link| link.ends_with(".md"));
    assert_eq!(pages, ["../guide/scenarios.md", "advanced-keys.md"]);
    for link in sections {
        let found = anchors.iter().filter(|anchor| link.strip_prefix('#') == Some(anchor));
        assert_eq!(found.count(), 1, "{link}");
    }
    assert_contains(&page, &["(#host-dhcp_serverscopes)", "`[link.NAME]`", "`[[swarm.budget]]`"]);
}

#[test]
fn an_advanced_key_is_shown_only_on_request() {
    let key = "wack_ttl_per_address";
    let entry = format!("wins.{key} (");
    let brief = output_of(0, &["help", "wins"]);
    assert_contains(&brief, &["pull_interval", "advanced keys (use --verbose)"]);
    assert!(!brief.contains(&entry));
    assert_contains(&output_of(0, &["help", "wins", "--verbose"]), &[&entry]);
    assert_contains(&output_of(0, &["help", key]), &[&entry]);
}

#[test]
fn every_key_is_on_exactly_one_page() {
    let plugins = winstorm::plugins();
    let pages = [reference(&plugins), advanced_reference(&plugins)];
    for key in key_index(&plugins) {
        let name = key.path.rsplit('.').next().unwrap();
        let help = key.description.replace('\\', "");
        let has_key = |page: &String| descriptions_of(page, name).concat().contains(&help);
        let expected = [!key.is_advanced, key.is_advanced];
        assert_eq!(pages.each_ref().map(has_key), expected, "{}", key.path);
    }
}
