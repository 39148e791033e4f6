//! The JSON schema of the scenario language, for completion and validation in editors.
//!
//! The schema is generated from the table of keys alone, so it always has the same keys as the
//! program. A schema validates one value at a time: it covers keys, types, keywords and the syntax
//! of units. Name resolution and consistency checks are left to `winstorm check`.

use super::check::describe;
use super::grammar::{Choice, Kind, Spec, Vocabulary};
use super::language::{EACH_OF, SCENARIO};
use crate::plugins::Plugins;
use serde_json::{Map, Value, json};

/// Pattern for the decimal number at the start of a duration or size.
const NUMBER: &str = r"\d+(\.\d+)?";
/// Pattern for a duration, without surrounding spaces.
const DURATION: &str = r"\d+(\.\d+)? ?(d|h|min|s|ms|us|ns)( \d+(\.\d+)? ?(d|h|min|s|ms|us|ns))*";
/// Pattern for a time of day.
const CLOCK: &str = r"\d{1,2}:\d{2}(:\d{2}(\.\d+)?)?";

/// Returns the schema (draft 2020-12) of scenario files, as JSON text that ends with a newline.
pub fn schema(plugins: &Plugins) -> String {
    let mut tables = SchemaTables { vocabulary: plugins.vocabulary(), done: Map::new() };
    let mut root = tables.table(&SCENARIO);
    root["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    root["title"] = json!("A winstorm scenario");
    root["$defs"] = Value::Object(tables.done);
    format!("{root:#}\n")
}

/// The table schemas generated so far, keyed by their name under `$defs`.
struct SchemaTables<'a> {
    vocabulary: &'a Vocabulary,
    done: Map<String, Value>,
}

impl SchemaTables<'_> {
    /// Returns a `$ref` to the table `spec`, generating its schema on first use.
    fn reference(&mut self, spec: &Spec) -> Value {
        let name = def_name(spec);
        if !self.done.contains_key(&name) {
            // Reserve the name first, because a table may contain itself.
            self.done.insert(name.clone(), Value::Null);
            let table = self.table(spec);
            self.done.insert(name.clone(), table);
        }
        json!({ "$ref": format!("#/$defs/{name}") })
    }

    fn table(&mut self, spec: &Spec) -> Value {
        let mut properties = Map::new();
        for key in spec.all_keys(self.vocabulary) {
            let mut value = self.value(&key.kind);
            value["description"] = json!(key.doc);
            properties.insert(key.name.to_string(), value);
        }
        let mut table = json!({
            "type": "object",
            "description": spec.what,
            "properties": properties,
            "additionalProperties": false,
        });
        let requires = |keys: &[&str]| json!({ "required": keys });
        let required: Vec<&str> = spec.required(self.vocabulary, false).map(|k| k.name).collect();
        if !required.is_empty() {
            match spec.find(self.vocabulary, EACH_OF) {
                Some(_) => table["anyOf"] = json!([requires(&required), requires(&[EACH_OF])]),
                None => table["required"] = json!(required),
            }
        }
        let one_of = |choice: &Choice| {
            let keys = choice.keys(self.vocabulary).into_iter();
            json!({ "oneOf": Value::from_iter(keys.map(|key| requires(&[key.name]))) })
        };
        if !spec.choices.is_empty() {
            table["allOf"] = spec.choices.iter().map(one_of).collect();
        }
        table
    }

    fn value(&mut self, kind: &Kind) -> Value {
        match kind {
            Kind::Table(spec) => self.reference(spec),
            Kind::List(item) => json!({ "type": "array", "items": self.value(item) }),
            Kind::Named(_, item) => {
                json!({ "type": "object", "additionalProperties": self.value(item) })
            }
            Kind::Either(kinds) => {
                json!({ "anyOf": Value::from_iter(kinds.iter().map(|kind| self.value(kind))) })
            }
            Kind::Hosts | Kind::Refs(_) => {
                let name = json!({ "type": "string", "minLength": 1 });
                json!({ "anyOf": [name, { "type": "array", "items": name }], "title": describe(kind) })
            }
            Kind::Any => json!({}),
            Kind::Vary => vary(),
            Kind::Switch => json!({ "type": "boolean" }),
            Kind::Number(low, high) => {
                json!({ "type": "integer", "minimum": low, "maximum": high })
            }
            Kind::Keyword(words) => json!({ "enum": words }),
            Kind::Amount | Kind::Limit => json!({
                "anyOf": [{ "type": "integer", "minimum": 0 }, { "type": "string", "minLength": 1 }],
                "title": describe(kind),
            }),
            _ => text(kind),
        }
    }
}

/// Returns the JSON schema of the `vary` table. Each key of that table maps either to a list of
/// values for a setting, or to a table of named alternatives.
fn vary() -> Value {
    let path = json!({ "type": "string", "minLength": 1 });
    let remove = json!({
        "anyOf": [path, { "type": "array", "items": path }],
        "description": "Paths that are taken out, before anything is set.",
    });
    let alternative = json!({ "type": "object", "properties": { "remove": remove } });
    json!({ "type": "object", "additionalProperties": { "anyOf": [
        { "type": "array", "minItems": 1, "description": "The values of a path." },
        {
            "type": "object",
            "minProperties": 1,
            "additionalProperties": alternative,
            "description": "Alternatives by name: each sets paths to values.",
        },
    ] } })
}

/// Returns the schema of a string value, with the pattern for its unit if it has one.
fn text(kind: &Kind) -> Value {
    let mut value = json!({ "type": "string", "minLength": 1 });
    if !matches!(kind, Kind::Text) {
        value["title"] = json!(describe(kind));
    }
    let range = |one: &str| format!("{one}( ?\\.\\. ?{one})?");
    let time = format!("((\\d+d )?{CLOCK}|{DURATION})");
    let pattern = match kind {
        Kind::Duration | Kind::Interval => DURATION.to_string(),
        Kind::Range => range(&format!("({DURATION})")),
        Kind::Signed => format!("[+-]?{DURATION}"),
        Kind::SignedRange => range(&format!("([+-]?{DURATION})")),
        Kind::Drift => range(&format!("([+-]?{NUMBER} ?ppm)")),
        Kind::Time => time,
        Kind::TimeRange => range(&time),
        Kind::TimeOfDay => CLOCK.to_string(),
        Kind::Calendar => "\\d{4}-\\d{1,2}-\\d{1,2}([ T]00:00)?".to_owned(),
        Kind::Odds => format!("(\\d+ ?/ ?\\d+|{NUMBER} ?%)"),
        Kind::Bandwidth => format!("{NUMBER} ?(bit|kbit|Mbit|Gbit)/s"),
        Kind::Size => format!("{NUMBER} ?(B|KB|MB|GB)"),
        Kind::Address => r"\d{1,3}(\.\d{1,3}){3}".to_string(),
        Kind::Cidr => r"\d{1,3}(\.\d{1,3}){3}/\d{1,2}".to_string(),
        _ => return value,
    };
    value["pattern"] = json!(format!("^({pattern})$"));
    value
}

/// Returns a table's name under `$defs`; for example, `a WINS server` becomes `wins-server`.
fn def_name(spec: &Spec) -> String {
    let words = spec.what.trim_start_matches("an ").trim_start_matches("a ");
    words.to_lowercase().replace(' ', "-")
}
