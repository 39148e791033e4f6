//! Builds the Debian package from the files in `packaging/`.

use std::path::Path;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use super::VERSION;

/// The files that are installed unchanged, each with its place in the package.
const FILES: [(&str, &str); 4] = [
    ("packaging/winstorm-wins.default", "etc/default/winstorm-wins"),
    ("packaging/winstorm-wins.service", "lib/systemd/system/winstorm-wins.service"),
    ("LICENSE-MIT", "usr/share/doc/winstorm/copyright"),
    ("README.md", "usr/share/doc/winstorm/README.md"),
];

const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/winstorm"),
    ("zsh", "usr/share/zsh/vendor-completions/_winstorm"),
    ("fish", "usr/share/fish/vendor_completions.d/winstorm.fish"),
];

/// Packages `program`, using the empty folder `work`. Returns the name of the package in `out`.
pub(super) fn build(sh: &Shell, program: &Path, work: &Path, out: &Path) -> Result<String> {
    let root = work.join("package");
    let install =
        |from: &Path, to: &str| cmd!(sh, "install -D -m 644 {from} {root}/{to}").quiet().run();
    cmd!(sh, "install -D {program} {root}/usr/bin/winstorm").run()?;
    for (from, to) in FILES {
        install(from.as_ref(), to)?;
    }
    // Only tracked files are installed, which leaves out a locally built book.
    for file in cmd!(sh, "git ls-files docs").read()?.lines() {
        install(file.as_ref(), &format!("usr/share/doc/winstorm/{file}"))?;
    }
    for (shell, to) in COMPLETIONS {
        sh.write_file(root.join(to), cmd!(sh, "{program} completions {shell}").read()? + "\n")?;
    }
    let pages = sh.create_dir(root.join("usr/share/man/man1"))?;
    cmd!(sh, "{program} manpages {pages}").ignore_stdout().run()?;
    cmd!(sh, "gzip -9 --no-name --recursive {pages}").run()?;

    let size = cmd!(sh, "du --summarize --apparent-size -k {root}").read()?;
    let size = size.split('\t').next().unwrap_or_default();
    let architecture = cmd!(sh, "dpkg --print-architecture").read()?;
    let control = format!(
        "{}Version: {VERSION}\nArchitecture: {architecture}\nInstalled-Size: {size}\nDepends: {}\n",
        sh.read_file("packaging/debian/control")?,
        libraries(sh, program, work)?
    );
    cmd!(sh, "cp -r packaging/debian {root}/DEBIAN").run()?;
    sh.write_file(root.join("DEBIAN/control"), control)?;
    // The package must not depend on the umask.
    cmd!(sh, "chmod -R u=rwX,go=rX {root}").run()?;
    let name = format!("winstorm_{VERSION}_{architecture}.deb");
    cmd!(sh, "dpkg-deb --root-owner-group --build {root} {out}/{name}").ignore_stdout().run()?;
    Ok(name)
}

/// Returns the packages of the shared libraries that `program` needs.
fn libraries(sh: &Shell, program: &Path, work: &Path) -> Result<String> {
    // dpkg-shlibdeps insists on running in a source package.
    let _work = sh.push_dir(work);
    sh.write_file("debian/control", "Source: winstorm\n")?;
    let output = cmd!(sh, "dpkg-shlibdeps -O {program}").read()?;
    let packages = output.strip_prefix("shlibs:Depends=");
    Ok(packages.with_context(|| format!("dpkg-shlibdeps printed `{output}`"))?.into())
}
