//! Build times of `HEAD` against another commit, each in a fresh clone.

use anyhow::Result;
use xshell::Shell;

use super::table_head;
use crate::checkout::Checkout;
use crate::process::cost;
use crate::scenarios::MAIN_JOB;

/// Prints the processor time of the commands that contributors run most.
pub(super) fn build(sh: &Shell, commit: &str) -> Result<()> {
    let folder = sh.create_temp_dir()?;
    let old = Checkout::new(sh, commit, &folder.path().join("old"))?;
    let new = Checkout::new(sh, "HEAD", &folder.path().join("new"))?;
    let compare = |what: &str, measure: &dyn Fn(&Checkout) -> Result<f64>| -> Result<()> {
        let (old, new) = (measure(&old)?, measure(&new)?);
        println!("| {what} | {old:.1} | {new:.1} | {:.2} |", new / old);
        Ok(())
    };
    table_head(&format!("processor time | {}, s | {}, s | ratio", old.commit, new.commit));
    compare("`cargo test` from a clean clone", &|it| it.cargo("test"))?;
    compare("a change to DHCP, and its unit tests", &|it| {
        it.edit_loop("dhcp", "dhcp", "server/pool.rs")
    })?;
    compare("a change to WINS, and its unit tests", &|it| {
        it.edit_loop("netbios", "wins", "server.rs")
    })?;
    compare("the README's first command from a clean clone", &|it| {
        it.sh.remove_path("target")?;
        it.cargo(&format!("run --release -- run {MAIN_JOB} --out out/primary-failover"))
    })
}

impl Checkout {
    /// Returns the processor time of a Cargo command, in seconds.
    fn cargo(&self, args: &str) -> Result<f64> {
        Ok(cost(self.sh.cmd("cargo").args(args.split(' ')), &[0])?.cpu)
    }

    /// Returns the processor time from a one-line change in `module` to the end of its unit tests.
    fn edit_loop(&self, package: &str, module: &str, file: &str) -> Result<f64> {
        // Commits before the workspace have every module directly below `src`.
        let (test, path) = if !self.sh.path_exists(format!("src/{package}/Cargo.toml")) {
            (format!("test --lib {module}::"), format!("src/{module}/{file}"))
        } else if package == module {
            (format!("test -p winstorm-{package} --lib"), format!("src/{package}/{file}"))
        } else {
            let test = format!("test -p winstorm-{package} --lib {module}::");
            (test, format!("src/{package}/{module}/{file}"))
        };
        self.cargo(&test)?;
        let original = self.sh.read_file(&path)?;
        self.sh.write_file(&path, format!("{original}pub fn edited() {{}}\n"))?;
        let seconds = self.cargo(&test)?;
        self.sh.write_file(&path, original)?;
        Ok(seconds)
    }
}
