//! Scenarios in a temporary folder that run small programs of our own.

use std::path::Path;
use std::process::Command;
use tempfile::TempDir;
use winstorm::{RunResult, Scenario, Verdict};

const HEAD: &str = "title = 'test'\nduration = '10min'\nsubnet.lan = '10.1.0.0/24'\n";

/// A folder with the scenario `test.toml`, which has the subnet `lan` and lasts 10 minutes.
pub(crate) struct Workspace(pub TempDir);

impl Workspace {
    pub(crate) fn new(text: &str) -> Workspace {
        let folder = Workspace(TempDir::new().unwrap());
        folder.write("test.toml", &format!("{HEAD}{text}\n"));
        if text.contains("'subject'") {
            folder.compile(&[]);
        }
        folder
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        std::fs::write(self.0.path().join(name), text).unwrap();
    }

    /// Builds `subject.c` in this folder.
    pub(crate) fn compile(&self, options: &[&str]) {
        let mut cc = Command::new("cc");
        cc.args(["tests/suite/programs/subject.c", "-pthread", "-o"])
            .arg(self.0.path().join("subject"));
        assert!(cc.args(options).status().unwrap().success());
    }

    pub(crate) fn run(&self, seed: u64) -> RunResult {
        load(self.0.path().join("test.toml"), &[]).unwrap().run(seed)
    }

    /// Returns the command `winstorm ARGUMENTS` in this folder.
    pub(crate) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_winstorm"));
        command.current_dir(&self.0).args(arguments.split(' '));
        command
    }
}

/// Runs `command`, which must exit with `code`, and returns all its output with single spaces.
pub(crate) fn output(code: i32, command: &mut Command) -> String {
    let done = command.output().unwrap();
    let text = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert_eq!(done.status.code(), Some(code), "{command:?}\n{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

pub(crate) fn load(path: impl AsRef<Path>, overrides: &[&str]) -> Result<Scenario, String> {
    Scenario::from_file(&winstorm::plugins().allowing_programs(), path.as_ref(), overrides)
        .map_err(|error| error.to_string())
}

/// Returns the entry of a host whose program has `keys`, and starts at 30 seconds with an exact clock.
pub(crate) fn host(name: &str, keys: &str) -> String {
    format!("host.{name} = {{ on = 'lan', clock.offset = '0s', program = {{ {keys} }} }}\n")
}

/// Returns the keys of a program that runs a shell script.
pub(crate) fn shell(script: &str) -> String {
    format!("command = 'sh', args = ['-c', {script:?}]")
}

/// Returns the keys of a program that runs `subject.c`.
pub(crate) fn subject(arguments: &str) -> String {
    format!(
        "command = 'subject', files = ['subject'], args = {:?}",
        Vec::from_iter(arguments.split(' '))
    )
}

/// Returns the output lines in the timeline of a run that has passed, each after its whole second.
pub(crate) fn printed(result: &RunResult) -> Vec<String> {
    assert_eq!(result.verdict(), Verdict::Pass, "{:?}", result.expectations);
    let lines = result
        .timeline
        .notable
        .iter()
        .filter_map(|event| Some((event.at, event.what.split_once(" prints: ")?.1)));
    lines.map(|(at, line)| format!("{} {line}", at.0 / 1_000_000_000)).collect()
}

pub(crate) fn metric(result: &RunResult, name: &str) -> f64 {
    result.metrics.iter().find(|metric| metric.name == name).expect(name).max
}
