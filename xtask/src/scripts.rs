//! Lints the Python and shell scripts, and the GitHub workflows.

use anyhow::Result;
use xshell::{Shell, cmd};

use crate::tools::conda_path;

/// The linters. Installed copies are not used, because each version has other findings.
const LINTERS: &str = "actionlint=1.7.12 ruff=0.16.9 shellcheck=0.11.0";

/// Runs every linter, and fails if any of them has a finding.
pub(crate) fn lint(sh: &Shell) -> Result<()> {
    let _path = sh.push_env("PATH", conda_path(sh, LINTERS)?);

    // pycodestyle's errors in imports and statements, Pyflakes, and Pylint's errors.
    let python = cmd!(sh, "ruff check --no-cache --select E401,E7,F,PLE").run();

    let listed = cmd!(sh, "git ls-files --cached --others --exclude-standard *.sh").read()?;
    let scripts = listed.lines().filter(|path| sh.path_exists(path));
    // Lesser findings are mostly about unquoted addresses, and lists that must be split.
    let options = ["--severity=warning", "--external-sources", "--source-path=SCRIPTDIR"];
    let shell = cmd!(sh, "shellcheck {options...} .ci/run {scripts...}").run();

    let workflows = cmd!(sh, "actionlint").run();
    Ok(python.and(shell).and(workflows)?)
}
