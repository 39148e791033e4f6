//! Compiles for Windows on Linux, with rustup's target if it is installed, and otherwise with
//! packages from conda-forge.

use std::path::PathBuf;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use crate::tools::{conda_cargo, conda_prefix, cross_cargo, has_target};
use crate::{profile_dir, target_dir};

const GNU: &str = "x86_64-pc-windows-gnu";
const MSVC: &str = "x86_64-pc-windows-msvc";

/// Builds the program `name` and returns its path.
pub(super) fn build(sh: &Shell, name: &str, profile: &str) -> Result<PathBuf> {
    let out = target_dir(sh).join("windows");
    let cargo = if has_target(sh, GNU) {
        cmd!(sh, "cargo build")
    } else {
        // conda-forge has no standard library for this target, so it is built from source.
        let version = rust_version(sh)?;
        let rust = conda_prefix(sh, &format!("rust={version} rust-src={version}"))
            .with_context(|| format!("alternatively, run `rustup target add {GNU}`"))?;
        conda_cargo(sh, &rust)
            .args(["build", "-Zbuild-std=std,panic_unwind"])
            .env("RUSTC_BOOTSTRAP", "1")
    };
    let options = ["--locked", "--package", name, "--profile", profile, "--target", GNU];
    cargo.args(options).arg("--target-dir").arg(&out).run()?;
    Ok(out.join(GNU).join(profile_dir(profile)).join(format!("{name}.exe")))
}

/// Type-checks the programs for Windows, which needs a standard library but no linker.
pub(crate) fn check(sh: &Shell) -> Result<()> {
    let target = if has_target(sh, GNU) { GNU } else { MSVC };
    let check = cross_cargo(sh, "check", target, "-Dwarnings")?;
    let check = check.arg("--target-dir").arg(target_dir(sh).join("windows"));
    Ok(check.args(["--bin", "winstorm", "--bin", "winstorm-wins"]).run()?)
}

fn rust_version(sh: &Shell) -> Result<String> {
    let output = cmd!(sh, "rustc --version").read()?;
    Ok(output.split(' ').nth(1).context("rustc printed no version")?.into())
}
