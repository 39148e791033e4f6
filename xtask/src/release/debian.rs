//! Builds the Debian package with `cargo deb`, as `[package.metadata.deb]` in Cargo.toml describes.

use std::path::Path;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use crate::target_dir;

/// The folder from which `[package.metadata.deb]` takes the program and the files it generates.
const STAGING: &str = "out/package";

const CARGO_DEB: &str = "cargo-deb@3.8.0";

/// Packages `program`, and returns the name of the package in `out`.
pub(super) fn build(sh: &Shell, program: &Path, out: &Path) -> Result<String> {
    sh.remove_path(STAGING)?;
    sh.copy_file(program, sh.create_dir(STAGING)?)?;
    for shell in ["bash", "zsh", "fish"] {
        let script = cmd!(sh, "{program} completions {shell}").read()? + "\n";
        sh.write_file(format!("{STAGING}/winstorm.{shell}"), script)?;
    }
    cmd!(sh, "{program} manpages {STAGING}").ignore_stdout().run()?;

    let tools = target_dir(sh).join("cargo-deb");
    cmd!(sh, "cargo install --locked --debug --root {tools} {CARGO_DEB}").run()?;
    let package = cmd!(sh, "{tools}/bin/cargo-deb --no-build --no-strip --output {out}/").read()?;
    let name = Path::new(&package).file_name().context("cargo-deb printed no file name")?;
    Ok(name.to_string_lossy().into())
}
