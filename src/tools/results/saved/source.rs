//! The identity of the scenario whose results a folder holds.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::{Path, PathBuf};
use winstorm_base::Digest;

const ENDLESS: &str = "there are more numbers than folders";

/// Tells the results of one scenario from those of another with the same file name. An edit does not
/// make another scenario.
///
/// It is a digest of paths, because a folder is passed on, and its reader need not learn them.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Source(u64);

impl Source {
    /// Returns the source of results that come from the scenarios, or folders of them, at `paths`.
    ///
    /// A path counts from the working folder, as a default output folder does, so that both can be moved
    /// together. How it is spelled does not matter.
    pub fn of<'a>(paths: impl IntoIterator<Item = &'a Path>) -> Source {
        let here = Path::new(".").canonicalize().unwrap_or_default();
        let mut digest = Digest::default();
        for path in paths {
            // The scenario of merged results may be on another computer.
            let real = path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
            let relative = real.strip_prefix(&here).unwrap_or(&real);
            digest.fold_bytes(relative.to_string_lossy().replace('\\', "/").as_bytes());
        }
        Source(digest.value())
    }

    /// Returns the first of `path`, `path-2`, `path-3` and so on that does not hold the results of another
    /// source. `source_in` tells whose results a folder holds.
    pub fn default_folder(
        self,
        path: &Path,
        source_in: &dyn Fn(&Path) -> Option<Source>,
    ) -> PathBuf {
        numbered(path)
            .find(|path| source_in(path).is_none_or(|found| found == self))
            .expect(ENDLESS)
    }

    pub(super) fn parse(text: &str) -> Option<Source> {
        u64::from_str_radix(text, 16).ok().map(Source)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Returns the first of `dir-2`, `dir-3` and so on that does not exist.
pub fn new_folder_beside(dir: &Path) -> PathBuf {
    // The folder `.` has no name to extend.
    let named = if dir.file_name().is_some() {
        dir.components().collect()
    } else {
        dir.join("..").join("out")
    };
    numbered(&named).find(|path| !path.exists()).expect(ENDLESS)
}

/// Iterates over `path`, `path-2`, `path-3` and so on.
fn numbered(path: &Path) -> impl Iterator<Item = PathBuf> {
    (1_u64..).map(|number| {
        let mut path = path.to_path_buf();
        if number > 1 {
            path.as_mut_os_string().push(format!("-{number}"));
        }
        path
    })
}
