//! Builds a Debian package with `cargo deb`, as `[package.metadata.deb]` in its Cargo.toml describes.

use std::path::Path;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use crate::target_dir;

/// Holds a folder for each package, from which `[package.metadata.deb]` takes the program and the files
/// that it generates.
const STAGING: &str = "out/package";

const CARGO_DEB: &str = "cargo-deb@3.8.0";

/// Packages `program`, which is the build of `name`, and returns the name of the package in `out`.
pub(super) fn build(sh: &Shell, name: &str, program: &Path, out: &Path) -> Result<String> {
    let staging = format!("{STAGING}/{name}");
    sh.remove_path(&staging)?;
    sh.copy_file(program, sh.create_dir(&staging)?)?;
    for shell in ["bash", "zsh", "fish"] {
        let script = cmd!(sh, "{program} completions {shell}").read()? + "\n";
        sh.write_file(format!("{staging}/{name}.{shell}"), script)?;
    }
    cmd!(sh, "{program} manpages {staging}").ignore_stdout().run()?;

    let tools = target_dir(sh).join("cargo-deb");
    cmd!(sh, "cargo install --locked --debug --root {tools} {CARGO_DEB}").run()?;
    let package =
        cmd!(sh, "{tools}/bin/cargo-deb -p {name} --no-build --no-strip --output {out}/").read()?;
    let name = Path::new(&package).file_name().context("cargo-deb printed no file name")?;
    Ok(name.to_string_lossy().into())
}
