//! Starts programs and decodes their output.

use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

/// The exit code and output of a process that has ended.
#[derive(Debug)]
pub struct Finished {
    /// `None` if a signal killed the process.
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Finished {
    /// Waits for `child` to end.
    pub fn wait(child: Child) -> Finished {
        let Output { status, stdout, stderr } = child.wait_with_output().expect("the process ends");
        let [stdout, stderr] =
            [stdout, stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
        Finished { code: status.code(), stdout, stderr }
    }

    /// Asserts that the process exited with `code` and did not panic.
    #[track_caller]
    pub fn expect_code(self, code: i32) -> Finished {
        assert!(self.code == Some(code), "exit code {:?}, not {code}\n{}", self.code, self.text());
        assert!(!self.stderr.contains("panicked"), "{}", self.stderr);
        self
    }

    /// Returns standard output followed by standard error.
    pub fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }

    /// Parses standard output as JSON.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|e| panic!("{e}\n{}", self.text()))
    }
}

/// Runs a [`Command`] with its output captured.
pub trait CommandExt {
    /// Starts the command. The test harness shows the command line if the test fails.
    fn start(&mut self) -> Child;

    /// Starts the command and waits for it to end.
    fn finish(&mut self) -> Finished {
        Finished::wait(self.start())
    }
}

impl CommandExt for Command {
    fn start(&mut self) -> Child {
        println!("{self:?}");
        self.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        self.spawn().expect("the program starts")
    }
}

/// Sends the named signal, such as `TERM`, to `child`.
pub fn send_signal(child: &Child, signal: &str) {
    Command::new("kill").args(["-s", signal, &child.id().to_string()]).finish().expect_code(0);
}

/// Polls until `happened` returns `true`. Panics after at least a minute.
pub fn wait_for(what: &str, mut happened: impl FnMut() -> bool) {
    for _ in 0..6000 {
        if happened() {
            return;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    panic!("timed out waiting for {what}");
}
