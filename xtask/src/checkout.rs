//! Clones of this repository at other commits, for comparisons.

use std::path::Path;

use anyhow::Result;
use xshell::{Shell, cmd};

/// A clone at one commit, with its own target directory.
pub(crate) struct Checkout {
    /// The abbreviated hash.
    pub(crate) commit: String,
    /// A shell whose current directory is the clone.
    pub(crate) sh: Shell,
}

impl Checkout {
    /// Clones `commit` into a folder below `parent` and downloads its dependencies. A clone that is
    /// already there is reused, with its builds.
    pub(crate) fn new(sh: &Shell, commit: &str, parent: &Path) -> Result<Self> {
        let peeled = format!("{commit}^{{commit}}");
        let commit = cmd!(sh, "git rev-parse --verify --short=8 {peeled}").read()?;
        let (source, folder, sh) = (sh.current_dir(), parent.join(&commit), Shell::new()?);
        if !folder.exists() {
            cmd!(sh, "git clone --quiet --no-checkout {source} {folder}").run()?;
        }
        sh.change_dir(&folder);
        sh.set_var("CARGO_TARGET_DIR", folder.join("target"));
        cmd!(sh, "git checkout --quiet {commit}").run()?;
        cmd!(sh, "cargo fetch --quiet").run()?;
        Ok(Self { commit, sh })
    }
}
