//! The texts that make up a scenario: its file, the command-line overrides and the included files.

use std::path::Path;

/// A byte range in the scenario file, in an override, or in an included file.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Span {
    /// The source text: 0 for the file, n for the n-th override, and a number above those of all
    /// overrides for an included file.
    pub source: u32,
    /// The offset of the first byte.
    pub start: u32,
    /// The offset just past the last byte.
    pub end: u32,
    /// The number, from 1, of the copy of a template's entry that has this text; or 0 outside a copy.
    pub member: u32,
}

impl Span {
    /// Returns whether the text stands for a member of a template whose members differ.
    pub fn is_in_template(self) -> bool {
        self.member != 0
    }
}

/// The texts that spans point into. `Span::source` numbers them in the order of the fields.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Sources {
    pub scenario: SourceFile,
    pub overrides: Vec<String>,
    pub varied: Vec<String>,
    /// The included files, each with its path relative to the scenario's folder.
    pub included: Vec<(String, SourceFile)>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SourceFile {
    /// The path to show in messages.
    pub path: String,
    pub text: String,
    /// The offset of each line feed in `text`.
    line_ends: Vec<usize>,
}

impl SourceFile {
    fn new(path: String, text: &str) -> SourceFile {
        let line_ends = text.match_indices('\n').map(|(offset, _)| offset).collect();
        SourceFile { path, text: text.into(), line_ends }
    }

    /// Returns the number of the line that contains the byte at `offset`. The first line is 1.
    pub fn line_at(&self, offset: usize) -> usize {
        1 + self.line_ends.partition_point(|&end| end < offset)
    }
}

impl Sources {
    pub fn new(path: &str, text: &str, overrides: &[String], varied: &[String]) -> Sources {
        let scenario = SourceFile::new(path.into(), text);
        let (overrides, varied) = (overrides.to_vec(), varied.to_vec());
        Sources { scenario, overrides, varied, included: Vec::new() }
    }

    /// Registers an included file, given its path relative to the scenario's folder. Returns the
    /// source number for spans in that file.
    pub fn include(&mut self, relative: &str, text: &str) -> u32 {
        let path = Path::new(&self.scenario.path).with_file_name(relative).display().to_string();
        self.included.push((relative.into(), SourceFile::new(path, text)));
        (self.overrides.len() + self.varied.len() + self.included.len()) as u32
    }

    pub fn included_file(&self, source: u32) -> Option<&(String, SourceFile)> {
        self.included
            .get((source as usize).checked_sub(1 + self.overrides.len() + self.varied.len())?)
    }

    /// Returns the file with the number `source`, or `None` for a command-line option.
    pub fn file(&self, source: u32) -> Option<&SourceFile> {
        if source == 0 { Some(&self.scenario) } else { Some(&self.included_file(source)?.1) }
    }

    /// Returns the folder of the file that contains `span`, relative to the scenario's folder.
    pub fn folder_of(&self, span: Span) -> &str {
        let file = self.included_file(span.source);
        file.and_then(|(path, _)| path.rsplit_once('/')).map_or("", |(folder, _)| folder)
    }

    /// Converts the file name `path`, written at `span`, to one relative to the scenario's folder.
    /// In a relative path, both `/` and `\` separate folders on every system.
    pub fn resolve(&self, span: Span, path: &str) -> String {
        match self.folder_of(span) {
            _ if Path::new(path).is_absolute() => path.to_string(),
            "" => path.replace('\\', "/"),
            folder => format!("{folder}/{}", path.replace('\\', "/")),
        }
    }
}
