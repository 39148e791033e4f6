//! What a plan was loaded from, kept so that a diagnosis can locate a setting and try another value.

use std::sync::OnceLock;
use winstorm_base::SortedMap;
use winstorm_language::diagnose::Diagnostics;
use winstorm_language::document::{Entry, Item, Table, Toml};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::templates::TemplateIndex;

/// The place from which the files that a scenario refers to are read.
#[derive(Copy, Clone, Default)]
pub enum FileSource {
    /// The file system.
    #[default]
    Disk,
    /// A list of `(path, contents)` in the program. Paths are relative, with `/` as the separator.
    Embedded(&'static [(&'static str, &'static [u8])]),
}

/// A file that a scenario refers to.
#[derive(Clone, PartialEq)]
pub struct InputFile {
    pub bytes: Vec<u8>,
    /// The Unix permission bits, or `0o644` if the file has none.
    pub mode: u32,
}

impl InputFile {
    pub(crate) const DEFAULT_MODE: u32 = 0o644;
}

impl From<Vec<u8>> for InputFile {
    fn from(bytes: Vec<u8>) -> InputFile {
        InputFile { bytes, mode: InputFile::DEFAULT_MODE }
    }
}

/// The document, texts and files from which a plan was built.
#[derive(Clone, Default)]
pub struct ScenarioSource {
    /// The document, with includes merged and overrides applied.
    pub(crate) written: Table,
    /// The document with its placeholders replaced and its templates written out, if that changes it.
    pub(crate) expanded: Option<Table>,
    /// An empty collection of diagnostics that knows the texts of the document.
    pub(crate) texts: Diagnostics,
    /// The overrides that select a combination of a sweep.
    pub(crate) picks: Vec<String>,
    /// The edits that were applied after the overrides, for each call of [`crate::Plan::varied`].
    pub(crate) edits: Vec<Vec<crate::source::variation::Edit>>,
    /// The contents of the files that the scenario refers to.
    pub(crate) files: SortedMap<String, InputFile>,
    /// The place from which `files` were read.
    pub(crate) file_source: FileSource,
    /// The index of the `host` table in [`Self::root`], which is built when it is first needed.
    pub(crate) templates: OnceLock<TemplateIndex>,
}

impl ScenarioSource {
    /// Returns the document, with includes merged and overrides and edits applied.
    pub fn document(&self) -> &Table {
        &self.written
    }

    /// Returns the document that was lowered.
    pub(crate) fn root(&self) -> &Table {
        self.expanded.as_ref().unwrap_or(&self.written)
    }

    /// Returns whether `other` says the same, apart from its faults and from further steps.
    pub(crate) fn is_continued_by(&self, other: &ScenarioSource) -> bool {
        let is_fixed =
            |entry: &&Entry| ![ScenarioKeys::FAULT, ScenarioKeys::STEP].contains(&&*entry.key);
        let [ours, theirs] = [self, other]
            .map(|source| Vec::from_iter(source.root().entries.iter().filter(is_fixed)));
        let our_steps = self.root().items(ScenarioKeys::STEP);
        let their_steps = other.root().items(ScenarioKeys::STEP).get(..our_steps.len());
        // A plan that was not loaded from a document has nothing to compare.
        !ours.is_empty()
            && are_pairwise(&ours, &theirs, |a, b| is_same_entry(a, b))
            && their_steps.is_some_and(|steps| are_pairwise(our_steps, steps, is_same_value))
            && self.picks == other.picks
            && self.files == other.files
    }
}

fn is_same_entry(a: &Entry, b: &Entry) -> bool {
    a.key == b.key && is_same_value(&a.node, &b.node)
}

/// Compares two values, regardless of where they are written.
fn is_same_value(a: &Item, b: &Item) -> bool {
    match (&a.value, &b.value) {
        (Toml::Text(a), Toml::Text(b)) => a == b,
        (Toml::Integer(a), Toml::Integer(b)) => a == b,
        (Toml::Switch(a), Toml::Switch(b)) => a == b,
        (Toml::List(a), Toml::List(b)) => are_pairwise(a, b, is_same_value),
        (Toml::Table(a), Toml::Table(b)) => are_pairwise(&a.entries, &b.entries, is_same_entry),
        _ => false,
    }
}

fn are_pairwise<T>(ours: &[T], theirs: &[T], is_same: fn(&T, &T) -> bool) -> bool {
    ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(a, b)| is_same(a, b))
}

/// Omits the contents. A sweep identifies a plan by its `Debug` text, which must not depend on the
/// layout or location of the file.
impl std::fmt::Debug for ScenarioSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ScenarioSource").finish_non_exhaustive()
    }
}
