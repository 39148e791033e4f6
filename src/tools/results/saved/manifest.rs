//! `files.txt`, which lists the files that winstorm wrote into a folder.
//!
//! ```text
//! Written by winstorm 0.4.0 (build 5e0f3a91c2d7). The next command that writes here replaces ...
//! format 2
//! source 83c1f07e5b9a2d64
//! 1c291ca3 5120 charts/overview.svg
//! ```
//!
//! Each file has its [`Fingerprint`]. While a command exchanges the files, the manifest has the line
//! `replacing`, and lists both the old and the new ones. Version 1 had only the first line and the names.

use super::format::{Format, ReadError};
use super::source::Source;
use std::fmt::Write;
use std::path::Path;
use winstorm_base::{Build, NAMED_BYTES_MAX, SortedMap, read_bytes};
use winstorm_files::Fingerprint;

/// The start of the first line, which is the same in every version.
const MARK: &str = "Written by winstorm";
const REPLACING: &str = "replacing";

/// The list of the files that winstorm wrote into a folder.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Manifest {
    /// The scenario of the results. `None` in version 1.
    pub(super) source: Option<Source>,
    /// Whether the folder may have both old and new files.
    pub(super) is_being_replaced: bool,
    /// What each file may hold if nobody has edited it, by its name with `/` as the separator. The lists
    /// are empty in version 1.
    pub(super) files: SortedMap<String, Vec<Fingerprint>>,
}

impl Manifest {
    /// Reads the manifest of `dir`. Returns `None` if there is none, or if a file of the user's has its
    /// name.
    ///
    /// # Errors
    ///
    /// Fails if the manifest cannot be read, is damaged, or has a later version.
    pub fn read(dir: &Path) -> Result<Option<Manifest>, ReadError> {
        let path = dir.join(Format::Manifest.file_name());
        if !path.is_file() {
            return Ok(None);
        }
        let bytes =
            read_bytes(&path, NAMED_BYTES_MAX).map_err(|why| Format::Manifest.error(why))?;
        let text = String::from_utf8_lossy(&bytes);
        text.starts_with(MARK).then(|| Manifest::parse(&text)).transpose()
    }

    /// Iterates over the names of the files.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }

    /// Returns whether `dir` has every listed file, and no command was stopped while it replaced them.
    pub(super) fn is_complete(&self, dir: &Path) -> bool {
        !self.is_being_replaced && self.names().all(|name| dir.join(name).exists())
    }

    pub(super) fn lists(&self, name: &str) -> bool {
        self.files.contains_key(name)
    }

    pub(super) fn fingerprints(&self, name: &str) -> impl Iterator<Item = &Fingerprint> {
        self.files.get(name).into_iter().flatten()
    }

    pub(super) fn add(&mut self, name: &str, fingerprint: Fingerprint) {
        self.files.entry(name.into()).or_default().push(fingerprint);
    }

    /// Returns the text that `build` writes.
    pub(super) fn text(&self, build: &Build) -> String {
        let mut text = format!(
            "{MARK} {build}. The next command that writes here replaces these files, unless one was \
             edited.\nformat {}\nsource {}\n",
            Format::Manifest.version(),
            self.source.expect("only a manifest that was read lacks its source"),
        );
        if self.is_being_replaced {
            text += REPLACING;
            text.push('\n');
        }
        for (name, fingerprints) in self.files.iter() {
            for fingerprint in fingerprints {
                writeln!(text, "{fingerprint} {name}").expect("writing to memory cannot fail");
            }
        }
        text
    }

    fn parse(text: &str) -> Result<Manifest, ReadError> {
        let mut manifest = Manifest::default();
        let mut lines = text.lines().skip(1).filter(|line| !line.is_empty()).peekable();
        let Some(format) = lines.next_if(|line| line.starts_with("format ")) else {
            manifest.files.extend(lines.map(|name| (name.to_string(), Vec::new())));
            return Ok(manifest);
        };
        Format::Manifest.supported(format["format ".len()..].parse().ok())?;

        let damaged = || Format::Manifest.error("the file is damaged or cut short");
        let source = lines.next().and_then(|line| Source::parse(line.strip_prefix("source ")?));
        manifest.source = Some(source.ok_or_else(damaged)?);
        manifest.is_being_replaced = lines.next_if_eq(&REPLACING).is_some();
        for line in lines {
            let [checksum, len, name] = Vec::from_iter(line.splitn(3, ' '))[..] else {
                return Err(damaged());
            };
            manifest.add(name, Fingerprint::parse(checksum, len).ok_or_else(damaged)?);
        }
        if text.ends_with('\n') { Ok(manifest) } else { Err(damaged()) }
    }
}

/// Returns whether winstorm has written results into `dir`, even if they cannot be read.
pub fn is_results_folder(dir: &Path) -> bool {
    !matches!(Manifest::read(dir), Ok(None))
}
