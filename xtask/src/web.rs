//! The front end in `src/tools/web`, its tests in a browser, and `playground.html`.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use xshell::{Cmd, Shell, cmd};

use crate::target_dir;
use crate::tools::cross_cargo;

const WASM: &str = "wasm32-unknown-unknown";

/// Installs the locked packages and runs a script of `src/tools/web/package.json`.
pub(crate) fn npm(sh: &Shell, script: &str) -> Result<()> {
    let _web = sh.push_dir("src/tools/web");
    cmd!(sh, "npm ci --ignore-scripts --no-audit --no-fund")
        .run()
        .context("the front end needs Node.js 26 or later")?;
    Ok(cmd!(sh, "npm run {script}").run()?)
}

/// Returns the command that runs a script of `tests/scripts/page` against `program` in headless Chromium.
pub(crate) fn browser_script<'a>(sh: &'a Shell, name: &str, program: &Path) -> Cmd<'a> {
    cmd!(sh, "python3 -B tests/scripts/page/{name}.py")
        .env("WINSTORM", program)
        .env("PYTHONPATH", target_dir(sh).join("playwright"))
}

/// Builds the playground as the file `page`.
pub(crate) fn build_playground(sh: &Shell, page: &Path) -> Result<()> {
    // The DHCP and DNS codecs depend on `getrandom`, which no run calls.
    let cargo = cross_cargo(sh, "build", WASM, "--cfg getrandom_backend=\"unsupported\"")?;
    let out = target_dir(sh).join("wasm");
    // The profile leaves cold code unoptimized, which would make the download much larger.
    let for_size = cold_packages(sh)?
        .into_iter()
        .map(|package| format!("--config=profile.release.package.'{package}'.opt-level='z'"));
    cargo
        .args(["--release", "--package", "winstorm-playground"])
        .args(for_size)
        .env("CARGO_TARGET_DIR", &out)
        .env("CARGO_PROFILE_RELEASE_STRIP", "true")
        .run()?;
    let module = out.join(WASM).join("release/winstorm_playground.wasm");
    let packed = cmd!(sh, "gzip -9 --no-name --stdout {module}").output()?.stdout;
    let module = cmd!(sh, "base64 --wrap=0").stdin(packed).read()?;

    let read = |name: &str| sh.read_file(format!("src/tools/view/generated/{name}"));
    let (style, script, worker) = (read("view.css")?, read("view.js")?, read("worker.js")?);
    let policy = "default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval'; worker-src blob:; \
                  style-src 'unsafe-inline'; img-src data:";
    let head = format!(
        "<meta http-equiv=\"Content-Security-Policy\" content=\"{policy}\">\n<style>{style}</style>"
    );
    let scripts = format!(
        "<script id=\"module\" type=\"text/plain\">{module}</script>\n\
         <script id=\"worker\" type=\"text/plain\">{worker}</script>\n<script>{script}</script>"
    );
    let mut html = sh.read_file("src/tools/view/index.html")?;
    for (tag, inline) in [
        (r#"<link rel="stylesheet" href="view.css">"#, head),
        (r#"<script src="view.js"></script>"#, scripts),
    ] {
        ensure!(html.contains(tag), "index.html has no {tag}");
        html = html.replace(tag, &inline);
    }
    Ok(sh.write_file(page, html)?)
}

/// Returns the packages that the manifest's `release` profile does not optimize.
fn cold_packages(sh: &Shell) -> Result<Vec<String>> {
    let manifest: toml::Table = sh.read_file("Cargo.toml")?.parse()?;
    let overrides = manifest["profile"]["release"]["package"]
        .as_table()
        .context("the profile `release` has no overrides")?;
    let mut cold = Vec::new();
    for (package, settings) in overrides {
        if settings.get("opt-level").and_then(toml::Value::as_integer) == Some(0) {
            cold.push(package.clone());
        }
    }
    Ok(cold)
}

/// Builds `playground.html` in the target directory, and compares its runs with those of the program.
pub(crate) fn check_playground(sh: &Shell) -> Result<()> {
    let page = target_dir(sh).join("playground.html");
    build_playground(sh, &page)?;
    Ok(browser_script(sh, "playground", &crate::winstorm(sh, "release")?).arg(page).run()?)
}
