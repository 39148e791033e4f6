//! Finds compilers and other tools, or fetches them from conda-forge.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use xshell::{Cmd, Shell, cmd};

use crate::target_dir;

/// The newest compiler on conda-forge, which is older than our `rust-version`.
const CONDA_RUST: &str = "1.96.0";
/// The features of the standard library that we use, and that were still unstable in [`CONDA_RUST`].
const LATER_FEATURES: &str = "isolate_most_least_significant_one";

/// Returns `cargo {subcommand}` for `target`, with the compiler's `flags`. If the installed compiler
/// lacks the target, conda-forge's takes its place.
pub(crate) fn cross_cargo<'a>(
    sh: &'a Shell,
    subcommand: &str,
    target: &str,
    flags: &str,
) -> Result<Cmd<'a>> {
    let args = [subcommand, "--locked", "--target", target];
    if has_target(sh, target) {
        return Ok(cmd!(sh, "cargo {args...}").env("RUSTFLAGS", flags));
    }
    let rust = conda_prefix(sh, &format!("rust={CONDA_RUST} rust-std-{target}={CONDA_RUST}"))
        .with_context(|| format!("alternatively, run `rustup target add {target}`"))?;
    let flags = format!("{flags} -Zcrate-attr=feature({LATER_FEATURES}) -Aunused_features");
    let cargo = conda_cargo(sh, &rust).args(args).arg("--ignore-rust-version");
    Ok(cargo.env("RUSTFLAGS", flags).env("RUSTC_BOOTSTRAP", "1"))
}

/// Installs `package` from conda-forge in the target directory, and returns a `PATH` that has it.
pub(crate) fn conda_path(sh: &Shell, package: &str) -> Result<String> {
    Ok(format!("{}:{}", conda_prefix(sh, package)?.join("bin").display(), sh.var("PATH")?))
}

/// Installs the space-separated `packages` from conda-forge in the target directory, and returns
/// their prefix.
pub(crate) fn conda_prefix(sh: &Shell, packages: &str) -> Result<PathBuf> {
    let prefix = target_dir(sh).join("conda").join(packages.replace(['=', ' '], "-"));
    // The marker file distinguishes a complete installation from an interrupted one.
    let (done, list) = (prefix.join("installed"), packages.split(' '));
    if !done.exists() {
        sh.remove_path(&prefix)?;
        cmd!(sh, "micromamba create --yes --quiet --prefix {prefix} -c conda-forge {list...}")
            .ignore_stdout()
            .run()
            .with_context(|| format!("install {packages}, or micromamba to fetch it"))?;
        sh.write_file(done, "")?;
    }
    Ok(prefix)
}

/// Returns the `cargo` command of the toolchain that [`conda_prefix`] has installed in `rust`.
pub(crate) fn conda_cargo<'a>(sh: &'a Shell, rust: &Path) -> Cmd<'a> {
    // `cargo xtask` points `LD_LIBRARY_PATH` to its own toolchain, which would replace the sysroot.
    cmd!(sh, "{rust}/bin/cargo").env("RUSTC", rust.join("bin/rustc")).env_remove("LD_LIBRARY_PATH")
}

/// Returns whether the installed compiler has the standard library for `target`.
pub(crate) fn has_target(sh: &Shell, target: &str) -> bool {
    let libraries = cmd!(sh, "rustc --print target-libdir --target {target}").read();
    libraries.is_ok_and(|folder| sh.path_exists(folder))
}
