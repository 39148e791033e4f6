//! Builds the book in `docs/` into `book/`, and checks the links of all documents.

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use crate::tools::conda_path;

/// The tools, each with the conda-forge package that is fetched if the tool is not installed.
const TOOLS: [(&str, &str); 2] = [("mdbook", "mdbook=0.5"), ("lychee", "lychee=0.23")];

/// Fails on a warning from mdBook, a page that is not in the table of contents, or a relative link,
/// image or anchor without a target. Links to the internet are not checked.
pub(crate) fn check(sh: &Shell) -> Result<()> {
    // The subshell keeps the changes to PATH from later steps.
    let sh = &sh.clone();
    for (tool, package) in TOOLS {
        if cmd!(sh, "{tool} --version").quiet().output().is_err() {
            sh.set_var("PATH", conda_path(sh, package)?);
        }
    }

    let build = cmd!(sh, "mdbook build docs").env("MDBOOK_LOG", "warn").ignore_status().output()?;
    let log = String::from_utf8_lossy(&build.stderr);
    ensure!(build.status.success() && log.is_empty(), "mdBook reports problems:\n{log}");

    // The Markdown files in src/ are fragments of generated pages, and are checked there.
    let documents = cmd!(sh, "git ls-files --cached --others --exclude-standard *.md :!src");
    let documents = documents.read()?;
    let documents = Vec::from_iter(documents.lines().filter(|path| sh.path_exists(path)));
    let summary = sh.read_file("docs/SUMMARY.md")?;
    let pages = documents.iter().filter_map(|path| path.strip_prefix("docs/"));
    let is_unlisted =
        |page: &&str| *page != "SUMMARY.md" && !summary.contains(&format!("({page})"));
    let unlisted = Vec::from_iter(pages.filter(is_unlisted));
    ensure!(unlisted.is_empty(), "docs/SUMMARY.md does not list {}", unlisted.join(", "));

    // 404.html needs a web server, and print.html repeats the other pages.
    let lychee = cmd!(sh, "lychee --offline --include-fragments --no-progress book/**/*.html");
    Ok(lychee.args(["--exclude-path", r"/(404|print)\.html$"]).args(documents).quiet().run()?)
}
