//! A temporary folder in which a test types commands as a user would.

use super::files::{contents, read_file, temp_dir};
use super::program::{CommandExt, Finished, winstorm};
use std::path::PathBuf;

/// The folders with scenarios that users have written.
const CASES: [&str; 2] = ["tests/suite/data/wins_figures", "tests/protocols/cluster/data/cases"];

pub(crate) struct Workspace(tempfile::TempDir);

impl Workspace {
    /// Creates a folder with `NAME.toml` for each of `names`: a file in [`CASES`] if the name starts
    /// with `own-`, or else what `winstorm new` writes.
    pub(crate) fn with(names: &[&str]) -> Workspace {
        let folder = Workspace(temp_dir());
        for name in names {
            match name.strip_prefix("own-") {
                Some(own) => {
                    let mut paths =
                        CASES.iter().map(|cases| PathBuf::from(format!("{cases}/{own}.toml")));
                    folder.write(
                        &format!("{name}.toml"),
                        &read_file(paths.find(|path| path.exists()).expect(name)),
                    );
                }
                None => _ = folder.run(0, &format!("new {name}")),
            }
        }
        folder
    }

    /// Runs winstorm with the arguments in `line`, and asserts its exit code. `~` stands for a space.
    #[track_caller]
    pub(crate) fn run(&self, code: i32, line: &str) -> Finished {
        let words = Vec::from_iter(line.split(' ').map(|word| word.replace('~', " ")));
        winstorm(&words).current_dir(&self.0).finish().expect_code(code)
    }

    /// Runs `line` in a shell, and asserts its exit code.
    #[cfg(unix)]
    #[track_caller]
    pub(crate) fn shell(&self, code: i32, line: &str) -> Finished {
        super::program::paste(self.0.path(), line).expect_code(code)
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(crate) fn read(&self, name: &str) -> String {
        read_file(self.path(name))
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
    }

    #[track_caller]
    pub(crate) fn edit(&self, name: &str, old: &str, new: &str) {
        assert!(self.read(name).contains(old), "{name} lacks {old}");
        self.write(name, &self.read(name).replace(old, new));
    }

    /// Returns the names of the files in and below the folder `name`.
    pub(crate) fn files(&self, name: &str) -> Vec<String> {
        contents(&self.path(name)).keys().cloned().collect()
    }
}
