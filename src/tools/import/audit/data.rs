//! The audit as JSON and CSV, without truncation. `docs/reference/appendix.md` describes
//! the keys and columns.

use super::clients::{AuditedClient, Dependence, EvaluatedQuestion, NoiseCount, WinsAudit};
use crate::traffic::SeenAnswers;
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_base::escape_formula;
use winstorm_wire::CodePage;

const CLIENT_COLUMNS: [&str; 12] = [
    "address",
    "computer",
    "system",
    "node_type",
    "standing",
    "wins_servers",
    "wins_servers_by_dhcp",
    "registrations",
    "refreshes",
    "releases",
    "broadcasts",
    "needed_by",
];
const QUESTION_COLUMNS: [&str; 11] = [
    "name",
    "verdict",
    "depends",
    "noise_rule",
    "lookups",
    "packets",
    "wins",
    "dns",
    "broadcast",
    "llmnr",
    "mdns",
];

impl WinsAudit<'_> {
    /// Writes the audit to `out` in pieces, as one JSON object followed by a newline.
    pub fn json(&self, out: &mut dyn FnMut(&str)) {
        out(&open_array_in(&self.summary(), "todo"));
        for (at, task) in self.tasks().enumerate() {
            out(&format!("{}{}", comma(at), json!(task)));
        }
        out("],\"clients\":[");
        for (at, client) in self.clients.iter().enumerate() {
            out(comma(at));
            out(&open_array_in(&client_json(client, self.code_page), "questions"));
            for (at, question) in client.questions.iter().enumerate() {
                out(&format!("{}{}", comma(at), self.question_json(question)));
            }
            out("]}");
        }
        out("]}\n");
    }

    /// Writes the audit to `out` as CSV. There is one row for each name that a client queried, and
    /// a single row for a client without queries.
    ///
    /// Returns the audit's notes, because the table has no place for them.
    pub fn csv(&self, out: &mut dyn FnMut(&str)) -> Vec<String> {
        let mut row = |left: &[String], right: &[String]| {
            out(&csv_line(left.iter().chain(right)));
        };
        row(&CLIENT_COLUMNS.map(String::from), &QUESTION_COLUMNS.map(String::from));
        for client in &self.clients {
            let about = client_json(client, self.code_page);
            let left = CLIENT_COLUMNS.map(|key| cell(&about[key]));
            let questions = client.questions.iter().map(|question| self.question_json(question));
            for question in questions.chain(client.questions.is_empty().then_some(Value::Null)) {
                row(&left, &QUESTION_COLUMNS.map(|key| cell(&question[key])));
            }
        }
        self.notes()
    }

    fn summary(&self) -> Value {
        let files = self.seen.files.iter().map(|file| {
            json!({
                "name": file.name, "packets": file.packets, "port_137": file.name_packets,
                "port_53": file.dns_packets, "duplicates": file.duplicates,
            })
        });
        let servers = self.seen.servers.iter().map(|(address, server)| {
            let pulled = self.seen.partners.keys().filter(|(puller, _)| puller == address);
            json!({
                "address": address, "clients": self.clients_of(*address),
                "requests": server.requests, "answers": server.answers,
                "pulls_from": Vec::from_iter(pulled.map(|(_, source)| source)),
            })
        });
        let noise = self.noise().into_iter().map(|(rule, count)| {
            let ((name, why), NoiseCount { questions, packets }) = (rule.describe(), count);
            json!({ "rule": name, "why": why, "questions": questions, "packets": packets })
        });
        let standings = Dependence::ALL
            .map(|dependence| (dependence.labels().0, self.clients_with(dependence).count()));
        json!({
            "standings": self.has_evidence().then(|| Value::from_iter(standings)),
            "files": Value::from_iter(files),
            "span_s": self.seen.span.as_secs_f64(),
            "query_packets": self.query_packets(),
            "servers": Value::from_iter(servers),
            "noise": Value::from_iter(noise),
            "notes": self.notes(),
            "unread": self.seen.notes,
            "unread_packets": self.seen.unread_packets,
        })
    }

    fn question_json(&self, question: &EvaluatedQuestion<'_>) -> Value {
        let mut all = json!({
            "name": self.display_name(question.name),
            "verdict": question.verdict.labels().0,
            "depends": question.verdict.depends(),
            "noise_rule": question.seen.noise.map(|rule| rule.describe().0),
            "lookups": question.seen.times,
            "packets": question.seen.packets(),
            "first_s": question.seen.first.secs(),
            "last_s": question.seen.last.secs(),
        });
        for (name, way) in question.methods() {
            all[name.to_lowercase()] = outcome(way).into();
        }
        all
    }
}

fn client_json(client: &AuditedClient<'_>, page: CodePage) -> Value {
    let host = client.host;
    let system = client.host.system();
    json!({
        "address": client.address,
        "computer": host.computer().map(|name| name.text_in(page)),
        "workgroup": host.workgroup().map(|name| name.text_in(page)),
        "system": system.map(|system| system.text),
        "system_by": system.map(|system| system.sign),
        "node_type": client.node_type(),
        "standing": client.dependence.labels().0,
        "wins_servers": host.wins_servers,
        "wins_servers_by_dhcp": host.lease.as_ref().map(|lease| &lease.wins_servers),
        "dns_suffixes": host.dns_suffixes,
        "asks_for_dns": client.asks_for_dns(),
        "registrations": host.registrations,
        "refreshes": host.refreshes,
        "releases": host.releases,
        "broadcasts": host.broadcasts,
        "needed_by": client.needed_by,
    })
}

/// Describes the result of a resolution method, or returns `None` if it was not tried.
fn outcome(way: &SeenAnswers) -> Option<String> {
    match way.asked {
        _ if way.is_found() => {
            Some(Vec::from_iter(way.addresses.iter().map(Ipv4Addr::to_string)).join(" "))
        }
        _ if way.is_incomplete => Some("response truncated".into()),
        _ if way.denied => Some("name not found".into()),
        0 => None,
        _ => Some("no response seen".into()),
    }
}

/// Serializes a non-empty JSON object but leaves it open, ending in `,"key":[`. The caller can then
/// stream the elements of that array.
fn open_array_in(object: &Value, key: &str) -> String {
    let mut text = object.to_string();
    text.pop();
    format!("{text},\"{key}\":[")
}

fn comma(at: usize) -> &'static str {
    if at == 0 { "" } else { "," }
}

/// Returns one row of CSV, with its line break.
fn csv_line<'a>(cells: impl Iterator<Item = &'a String>) -> String {
    let mut writer = csv::Writer::from_writer(Vec::new());
    let cells = cells.map(|cell| escape_formula(cell).into_owned());
    writer.write_record(cells).expect("writing to memory cannot fail");
    let line = writer.into_inner().expect("writing to memory cannot fail");
    String::from_utf8(line).expect("all cells are text")
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(all) => Vec::from_iter(all.iter().map(cell)).join(" "),
        other => other.to_string(),
    }
}
