//! Checks of the dependency rules in `docs/architecture.md`.
//!
//! Cargo rejects cycles, but it would accept a new dependency that breaks one of these rules.

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

const PROTOCOLS: [&str; 6] = ["netbios", "dhcp", "dns", "browser", "cluster", "connections"];
const PROTOCOL_INDEPENDENT: [&str; 5] = ["sim", "scenario", "explore", "report", "view"];
const SIMULATOR: [&str; 2] = ["sim", "scenario"];

/// Checks that no crate depends on a forbidden one, directly or indirectly.
pub(crate) fn check(sh: &Shell) -> Result<()> {
    for name in PROTOCOL_INDEPENDENT {
        forbid(sh, name, "--all-features", &PROTOCOLS)?;
    }
    for name in PROTOCOLS {
        forbid(sh, name, "--no-default-features", &SIMULATOR)?;
    }
    forbid(sh, "language", "--all-features", &SIMULATOR)?;
    forbid(sh, "serve", "--all-features", &SIMULATOR)
}

/// Compiles the state machines of each protocol without the simulator.
pub(crate) fn check_without_simulator(sh: &Shell) -> Result<()> {
    for name in PROTOCOLS {
        cmd!(sh, "nice cargo check --package winstorm-{name} --no-default-features").run()?;
    }
    Ok(())
}

fn forbid(sh: &Shell, name: &str, features: &str, forbidden: &[&str]) -> Result<()> {
    let tree = cmd!(sh, "cargo tree --package winstorm-{name} {features} --edges no-dev").read()?;
    for other in forbidden {
        let depends = tree.contains(&format!(" winstorm-{other} v"));
        ensure!(!depends, "winstorm-{name} ({features}) must not depend on winstorm-{other}");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forbidden_dependency_is_found() -> Result<()> {
        let sh = Shell::new()?;
        forbid(&sh, "dhcp", "--no-default-features", &SIMULATOR)?;
        let error = forbid(&sh, "dhcp", "--all-features", &SIMULATOR).unwrap_err();
        assert!(error.to_string().ends_with("must not depend on winstorm-sim"), "{error}");
        Ok(())
    }
}
