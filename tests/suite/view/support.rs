//! Sends requests to a session as the page would.

use serde_json::{Value, json};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use winstorm_view::{Client, Session, SessionOptions};

/// A minute in microseconds, which are the page's unit of time.
pub(crate) const MINUTE: u64 = 60_000_000;

/// Two sites with one WINS server. `near` can find `files` by broadcast, and `far-*` cannot.
pub(crate) const SITES: &str = r#"# Two sites.
title = "sites"
duration = "1h" # long enough for caches to expire
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
link.wan = { joins = ["north", "south"], delay = "20ms" }
host.wins = { on = "north", wins = true }
host.files = { on = "north", boot = "1min", nbt.servers = ["wins"] }
host.near = { on = "north", boot = "1min", nbt.servers = ["wins"] }
host."far-{1..6}" = { on = "south", boot = "1min", nbt.servers = ["wins"] }
workload.day.lookups = { hosts = ["near", "far-*"], names = "files", every = "1min", from = "5min" }
expect = [{ always = "lookups succeed", lookup_success = { at_least = "100%" } }]
"#;

pub(crate) struct Page(pub Session);

/// A client that leaves after it has received `patience` messages.
struct Recorder {
    messages: Mutex<Vec<Value>>,
    patience: usize,
    polls: AtomicU64,
}

impl Client for Recorder {
    fn send(&self, message: String) {
        self.messages.lock().unwrap().push(serde_json::from_str(&message).unwrap());
    }

    fn is_gone(&self) -> bool {
        self.polls.fetch_add(1, Ordering::Relaxed);
        self.messages.lock().unwrap().len() >= self.patience
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }
}

impl Page {
    pub(crate) fn new(file: Option<&Path>) -> Page {
        let options = SessionOptions { file: file.map(Path::to_path_buf), ..Default::default() };
        Page(Session::new(winstorm::plugins(), options))
    }

    /// Returns the messages for a request that is canceled after `patience` messages.
    pub(crate) fn messages(&self, kind: &str, parameters: Value, patience: usize) -> Vec<Value> {
        self.send(kind, parameters, patience).messages.into_inner().unwrap()
    }

    /// Returns how often a request checks for its cancellation, which a run does after each slice.
    pub(crate) fn polls(&self, kind: &str, parameters: Value) -> u64 {
        self.send(kind, parameters, usize::MAX).polls.into_inner()
    }

    fn send(&self, kind: &str, parameters: Value, patience: usize) -> Recorder {
        let client = Recorder { messages: Mutex::default(), patience, polls: AtomicU64::new(0) };
        self.0.handle(json!({ kind: parameters }).to_string().as_bytes(), &client);
        client
    }

    pub(crate) fn try_ask(&self, kind: &str, parameters: Value) -> Result<Value, String> {
        let mut last = self.messages(kind, parameters, usize::MAX).pop().unwrap();
        last.get_mut("answer").map(Value::take).ok_or_else(|| text(&last["error"]).into())
    }

    #[track_caller]
    pub(crate) fn ask(&self, kind: &str, parameters: Value) -> Value {
        self.try_ask(kind, parameters).unwrap()
    }

    pub(crate) fn example(&self, name: &str) -> Value {
        let file = self.ask("open", json!({ "name": name, "is_example": true }));
        json!({ "name": name, "is_example": true, "text": file["text"], "generation": 0 })
    }

    #[track_caller]
    pub(crate) fn run(&self, source: &Value) -> Value {
        self.ask("run", json!({ "source": source }))
    }

    #[track_caller]
    pub(crate) fn append(&self, source: &Value, entry: &Value) -> Value {
        with_text(source, &self.ask("append", json!({ "source": source, "entry": entry })))
    }

    /// Returns `source` with a fault from the minute `at` on, for `lasts` minutes or for good.
    #[track_caller]
    pub(crate) fn fault(&self, source: &Value, keys: &str, at: u64, lasts: Option<u64>) -> Value {
        let lasts = lasts.map(|minutes| minutes * 60);
        self.append(
            source,
            &json!({ "kind": "fault", "keys": keys, "at": at * MINUTE, "lasts": lasts }),
        )
    }

    /// Returns the excerpt around `at`, and its rows with absolute times.
    pub(crate) fn rows(&self, source: &Value, at: u64, filter: &Value) -> (Value, Vec<Row>) {
        let all = self.ask(
            "messages",
            json!({ "source": source, "at": at, "looks_back": false, "filter": filter }),
        );
        let mut at = 0;
        let rows = Vec::from_iter(list(&all["rows"]).iter().map(|row| {
            let string =
                |n: usize| text(&all["texts"][row[n].as_u64().unwrap_or(0) as usize]).into();
            at += row[0].as_u64().unwrap();
            let (host, position) = (row[1].as_i64().unwrap(), row[11].as_u64());
            Row {
                at,
                host,
                position,
                text: string(3),
                protocol: string(10),
                is_lost: !row[9][0].is_null(),
            }
        }));
        (all, rows)
    }
}

/// A row of the message diagram. Only a message has a position.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Row {
    pub at: u64,
    pub host: i64,
    pub position: Option<u64>,
    pub text: String,
    pub protocol: String,
    pub is_lost: bool,
}

pub(crate) fn source(text: &str) -> Value {
    json!({ "name": "test.toml", "is_example": true, "text": text, "generation": 0 })
}

pub(crate) fn with_text(source: &Value, text: &Value) -> Value {
    let mut changed = source.clone();
    changed["text"] = text.clone();
    changed
}

#[track_caller]
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

#[track_caller]
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

/// Returns the names of the shipped scenarios that run quickly; only some of them in a small test.
pub(crate) fn quick_examples() -> Vec<String> {
    let all = winstorm_test_support::lab::running_scenarios().into_iter();
    let all = all.map(|path| path.strip_prefix("scenarios").unwrap().display().to_string());
    let is_quick =
        |path: &String| !["storms/", "-day.toml", "monday"].iter().any(|slow| path.contains(slow));
    all.filter(is_quick).step_by(winstorm_test_size::sized(1, 60)).collect()
}
