//! What a plan was loaded from, kept so that a diagnosis can locate a setting and try another value.

use std::sync::OnceLock;
use winstorm_base::SortedMap;
use winstorm_language::diagnose::Diagnostics;
use winstorm_language::document::Table;
use winstorm_language::host_templates::HostTemplates;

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
#[derive(Clone)]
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
    pub(crate) root: Table,
    /// An empty collection of diagnostics that knows the texts of `root`.
    pub(crate) texts: Diagnostics,
    /// The overrides that select a combination of a sweep.
    pub(crate) picks: Vec<String>,
    /// The contents of the files that the scenario refers to.
    pub(crate) files: SortedMap<String, InputFile>,
    /// The place from which `files` were read.
    pub(crate) file_source: FileSource,
    /// The index of the `host` table in `root`, which is built when it is first needed.
    pub(crate) templates: OnceLock<HostTemplates>,
}

/// Omits the contents. A sweep identifies a plan by its `Debug` text, which must not depend on the
/// layout or location of the file.
impl std::fmt::Debug for ScenarioSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ScenarioSource").finish_non_exhaustive()
    }
}
