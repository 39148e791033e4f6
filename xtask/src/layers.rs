//! Checks of the dependency rules in `docs/development/architecture.md`.
//!
//! Cargo rejects cycles, but it would accept a new dependency that breaks one of these rules.

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

const PROTOCOLS: [&str; 6] = ["netbios", "dhcp", "dns", "browser", "cluster", "connections"];
const PROTOCOL_INDEPENDENT: [&str; 6] = ["sim", "scenario", "explore", "results", "report", "view"];
const SIMULATOR: [&str; 2] = ["winstorm-sim", "winstorm-scenario"];
/// The real server, and the libraries that only it needs.
const SERVER: [&str; 4] = ["winstorm-serve", "winstorm-wins", "sd-notify", "tracing-subscriber"];
/// A large library that the choice in Cargo.lock keeps out of the program; `deny.toml` says how.
const AVOIDED: [&str; 1] = ["icu_normalizer"];
/// The packages that a user of the library leaves out with the feature `cli`.
const COMMAND_LINE: [&str; 8] = [
    "clap",
    "hyper",
    "mio",
    "tokio",
    "winstorm-console",
    "winstorm-import",
    "winstorm-view",
    "winstorm-wins-common",
];

// The options of `cargo tree` that select the dependencies to check.
const ALL_FEATURES: &[&str] = &["--all-features", "--edges=no-dev"];
const NO_FEATURES: &[&str] = &["--no-default-features", "--edges=no-dev"];
const WITH_TESTS: &[&str] = &["--all-features"];

/// Checks that no crate depends on a forbidden one, directly or indirectly.
pub(crate) fn check(sh: &Shell) -> Result<()> {
    let protocols = PROTOCOLS.map(|name| format!("winstorm-{name}"));
    let protocols = protocols.each_ref().map(String::as_str);
    for name in PROTOCOL_INDEPENDENT {
        forbid(sh, &format!("winstorm-{name}"), ALL_FEATURES, &protocols)?;
    }
    for package in protocols {
        forbid(sh, package, NO_FEATURES, &SIMULATOR)?;
    }
    forbid(sh, "winstorm-language", ALL_FEATURES, &SIMULATOR)?;
    // This covers every crate of the program, including winstorm-serve.
    forbid(sh, "winstorm-wins", ALL_FEATURES, &SIMULATOR)?;
    forbid(sh, "winstorm-wins", ALL_FEATURES, &["winstorm-browser"])?;
    forbid(sh, "winstorm", WITH_TESTS, &SERVER)?;
    forbid(sh, "winstorm", ALL_FEATURES, &AVOIDED)?;
    forbid(sh, "winstorm-kernel-benches", WITH_TESTS, &["winstorm-language"])?;
    forbid(sh, "winstorm", NO_FEATURES, &COMMAND_LINE)?;
    forbid(sh, "winstorm-scenario-test", WITH_TESTS, &COMMAND_LINE)
}

/// Compiles the state machines of each protocol without the simulator.
pub(crate) fn check_without_simulator(sh: &Shell) -> Result<()> {
    for name in PROTOCOLS {
        cmd!(sh, "nice cargo check --package winstorm-{name} --no-default-features").run()?;
    }
    Ok(())
}

fn forbid(sh: &Shell, package: &str, options: &[&str], forbidden: &[&str]) -> Result<()> {
    let tree = cmd!(sh, "cargo tree --package {package} {options...}").read()?;
    for other in forbidden {
        let depends = tree.contains(&format!(" {other} v"));
        ensure!(!depends, "{package} ({}) must not depend on {other}", options.join(" "));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forbidden_dependency_is_found() -> Result<()> {
        let sh = Shell::new()?;
        forbid(&sh, "winstorm-dhcp", NO_FEATURES, &SIMULATOR)?;
        let error = forbid(&sh, "winstorm-dhcp", ALL_FEATURES, &SIMULATOR).unwrap_err();
        assert!(error.to_string().ends_with("must not depend on winstorm-sim"), "{error}");
        Ok(())
    }
}
