//! The shipped scenarios, which are compiled into the program.

use serde::Serialize;
use ts_rs::TS;
use winstorm_language::document;
use winstorm_language::tables::{KbKeys, ScenarioKeys};
use winstorm_scenario::Diagnostics;

/// The path below `scenarios/` and the contents of each file, sorted by path.
pub static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));

/// The sections of the gallery: headings, each followed by the names of its scenarios.
const GALLERY: &str = include_str!("../../../scenarios/kb/gallery.txt");

/// A shipped scenario in the list from which the user chooses.
#[derive(Serialize, TS)]
pub(crate) struct Example {
    name: String,
    section: String,
    title: String,
    symptom: Option<String>,
}

/// Returns the text of the shipped file `name`.
pub(crate) fn text(name: &str) -> Option<&'static str> {
    let (_, bytes) = FILES.iter().find(|(file, _)| *file == name)?;
    str::from_utf8(bytes).ok()
}

/// Lists the examples by folder, followed by the documented failures by symptom.
pub(crate) fn list() -> Vec<Example> {
    // External programs need permission and packages, and cannot run in the playground.
    let is_listed = |name: &&str| {
        name.ends_with(".toml") && !name.starts_with("kb/") && !name.starts_with("programs/")
    };
    let names = FILES.iter().map(|&(name, _)| name).filter(is_listed);
    let examples = names.filter_map(|name| entry(name, name.split('/').next()?));
    let sections = GALLERY.split("\n## ").skip(1).filter_map(|section| section.split_once('\n'));
    let failures = sections.flat_map(|(heading, names)| {
        names.split_whitespace().filter_map(move |name| entry(&format!("kb/{name}.toml"), heading))
    });
    examples.chain(failures).collect()
}

fn entry(name: &str, section: &str) -> Option<Example> {
    let root = document::parse(text(name)?, &mut Diagnostics::default());
    let title = root.text(ScenarioKeys::TITLE)?;
    let symptom = root.inner(ScenarioKeys::KB).text(KbKeys::SYMPTOM);
    Some(Example {
        name: name.into(),
        section: section.into(),
        title: title.into(),
        symptom: symptom.map(String::from),
    })
}
