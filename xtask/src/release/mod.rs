//! `cargo xtask release`: builds the files of a release, and tests the Windows programs under Wine.
//!
//! The files go to `target/release-files`. The report goes to standard output, and the progress of
//! the builds to standard error.

mod debian;
pub(crate) mod windows;
mod wine;

use anyhow::{Context, Result, bail, ensure};
use xshell::{Shell, cmd};

use crate::{profile_dir, target_dir};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The programs of a release. Each has a Cargo package and a Debian package of the same name.
const PROGRAMS: [&str; 2] = ["winstorm", "winstorm-wins"];

/// The required programs, each with the Debian packages that provide it.
const TOOLS: [(&str, &str); 7] = [
    ("curl", "curl"),
    ("dpkg-shlibdeps", "dpkg-dev"),
    ("script", "bsdutils"),
    ("strip", "binutils"),
    ("wine", "wine wine64"),
    ("wineserver", "wine"),
    ("x86_64-w64-mingw32-gcc", "gcc-mingw-w64-x86-64-win32"),
];

/// Builds and tests a release. Fails if any test fails.
pub(crate) fn run(sh: &Shell, options: &[&str]) -> Result<()> {
    let (mut profile, mut events_max) = ("dist", 600_000);
    for option in options.chunks(2) {
        match *option {
            ["--profile", name] => profile = name,
            ["--max-events", count] => events_max = count.parse().context("--max-events")?,
            _ => bail!("{}", crate::USAGE),
        }
    }
    ensure_tools(sh)?;

    let [files, work] = ["release-files", "release-work"].map(|name| target_dir(sh).join(name));
    for folder in [&files, &work] {
        sh.remove_path(folder)?;
        sh.create_dir(folder)?;
    }
    let mut names = Vec::new();
    for name in PROGRAMS {
        // Built together, the programs would share features, and the server would link the simulator.
        cmd!(sh, "cargo build --locked --profile {profile} --package {name}").run()?;
        let linux = target_dir(sh).join(profile_dir(profile)).join(name);
        let windows = windows::build(sh, name, profile)?;
        let (program, exe) = (files.join(name), format!("{name}.exe"));
        cmd!(sh, "strip -o {program} {linux}").run()?;
        cmd!(sh, "x86_64-w64-mingw32-strip -o {files}/{exe} {windows}").run()?;
        names.extend([name.to_string(), exe, debian::build(sh, name, &program, &files)?]);
    }
    names.push("playground.html".into());
    crate::web::build_playground(sh, &files.join("playground.html"))?;

    let commit = cmd!(sh, "git describe --always --dirty --exclude=*").read().unwrap_or_default();
    println!("winstorm {VERSION}, commit {commit}, profile {profile}");
    println!("{}\n", cmd!(sh, "wine --version").ignore_stderr().read()?);
    {
        let _files = sh.push_dir(&files);
        for name in &names {
            println!("{:5.1} MB  {name}", files.join(name).metadata()?.len() as f64 / 1e6);
        }
        let sums = cmd!(sh, "sha256sum {names...}").read()? + "\n";
        sh.write_file("SHA256SUMS", &sums)?;
        println!("\n{sums}");
    }
    wine::test(sh, &files, &work, events_max)?;
    eprintln!("The release is in {}.", files.display());
    Ok(())
}

/// Fails before the long builds if a required program is missing.
fn ensure_tools(sh: &Shell) -> Result<()> {
    let path = sh.var("PATH")?;
    let is_installed = |tool| std::env::split_paths(&path).any(|dir| dir.join(tool).exists());
    let missing = Vec::from_iter(
        TOOLS.iter().filter(|(program, _)| !is_installed(program)).map(|&(_, package)| package),
    );
    ensure!(
        missing.is_empty(),
        "required programs are missing; on Debian, install them with:\n  \
         sudo apt-get install --no-install-recommends {}",
        missing.join(" ")
    );
    Ok(())
}
