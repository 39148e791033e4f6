//! The JSON schema of the scenario language, for completion and validation in editors.
//!
//! The schema is generated from the table of keys alone, so it always has the same keys as the
//! program. A schema validates one value at a time: it covers keys, types, keywords and the presence
//! of units. Name resolution and consistency checks are left to `winstorm check`.

use super::check::describe;
use super::grammar::{Choice, Kind, Spec, Vocabulary};
use super::tables::{EACH_OF, ScenarioKeys};
use serde_json::{Map, Value, json};

/// The `title` of the schema, by which `winstorm new` recognizes a schema file that it may replace.
pub const SCHEMA_TITLE: &str = "A winstorm scenario";

/// Matches a string that contains a number followed by a unit or a separator, or a plain zero.
const UNIT: &str = r"\d\s*[^\d\s.]|^\s*0\s*$";
/// The pattern of a string with a placeholder, whose value an editor cannot know.
const PLACEHOLDER: &str = r"\{.+\}";

/// Returns the schema (draft 2020-12) of scenario files, as JSON text that ends with a newline.
pub fn schema(vocabulary: &Vocabulary) -> String {
    let mut tables = SchemaTables { vocabulary, done: Map::new(), in_array: false };
    let mut root = tables.table(ScenarioKeys::SPEC);
    root["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    root["title"] = json!(SCHEMA_TITLE);
    root["$defs"] = Value::Object(tables.done);
    format!("{root:#}\n")
}

/// The table schemas generated so far, keyed by their name under `$defs`.
struct SchemaTables<'a> {
    vocabulary: &'a Vocabulary,
    done: Map<String, Value>,
    /// Whether the current value is inside an array. Only there can the schema require keys: any
    /// other table may inherit them from an included file or from a host template.
    in_array: bool,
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
            value["description"] = json!(key.help());
            if key.is_setting {
                value["x-setting"] = json!(true);
            }
            properties.insert(key.name.to_string(), value);
        }
        let mut table = json!({
            "type": "object",
            "description": spec.what,
            "properties": properties,
            "additionalProperties": false,
        });
        if !self.in_array {
            return table;
        }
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
            Kind::List(item) => {
                let outer = std::mem::replace(&mut self.in_array, true);
                let items = self.value(item);
                self.in_array = outer;
                let array = json!({ "type": "array", "items": items });
                match item {
                    Kind::Table(_) | Kind::Number(..) => array,
                    // A single string stands for an array with one item.
                    _ => json!({ "anyOf": [array, { "type": "string" }] }),
                }
            }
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
            // Strict editors, such as tombi, warn about every key that a schema does not allow explicitly.
            Kind::Any => json!({ "additionalProperties": true }),
            Kind::Vary => vary(),
            Kind::Verbatim => json!({ "type": "string" }),
            Kind::Switch => json!({ "type": "boolean" }),
            Kind::Number(low, high) => {
                json!({ "type": ["integer", "string"], "minimum": low, "maximum": high, "pattern": PLACEHOLDER })
            }
            Kind::Keyword(words) => keyword(words),
            Kind::Amount | Kind::Limit => json!({
                "anyOf": [{ "type": "integer", "minimum": 0 }, { "type": "string", "minLength": 1 }],
                "title": describe(kind),
            }),
            _ => text(kind),
        }
    }
}

/// Returns the schema of a keyword. Editors complete the `enum`; the pattern accepts any other
/// letter case, as the program does.
fn keyword(words: &[&str]) -> Value {
    let any_case = |c: char| {
        if c.is_ascii_alphabetic() {
            format!("[{}{}]", c.to_ascii_lowercase(), c.to_ascii_uppercase())
        } else {
            c.to_string()
        }
    };
    let patterns = words.iter().map(|word| String::from_iter(word.chars().map(any_case)));
    let pattern = format!("^({})$|{PLACEHOLDER}", Vec::from_iter(patterns).join("|"));
    json!({ "anyOf": [{ "enum": words }, { "type": "string", "pattern": pattern }] })
}

/// Returns the JSON schema of the `vary` table. Each key of that table maps either to a list of
/// values for a setting, or to a table of named alternatives.
fn vary() -> Value {
    let path = json!({ "type": "string", "minLength": 1 });
    let remove = json!({
        "anyOf": [path, { "type": "array", "items": path }],
        "description": "The paths to remove before any value is set. Default: none.",
    });
    let alternative = json!({ "properties": { "remove": remove }, "additionalProperties": true });
    json!({ "type": "object", "additionalProperties": { "anyOf": [
        { "type": "array", "minItems": 1, "description": "The values to try for this path." },
        { "type": "string", "minLength": 1, "description": "A range of values to try for this path." },
        {
            "type": "object",
            "minProperties": 1,
            "additionalProperties": alternative,
            "description": "Named alternatives, each of which sets paths to values.",
        },
    ] } })
}

/// Returns the schema of a string value, with the pattern for its unit if it has one.
fn text(kind: &Kind) -> Value {
    let mut value = json!({ "type": "string", "minLength": 1 });
    if !matches!(kind, Kind::Text) {
        value["title"] = json!(describe(kind));
    }
    // The parser accepts many spellings of each unit. The patterns catch only a missing number or
    // a missing unit, so that an editor never rejects a value that the program accepts.
    let pattern = match kind {
        Kind::Duration | Kind::Interval | Kind::Range | Kind::Signed | Kind::SignedRange => UNIT,
        Kind::Time | Kind::TimeRange | Kind::TimeOfDay | Kind::Calendar => UNIT,
        Kind::TimeOfDayRange => UNIT,
        Kind::Drift | Kind::Odds | Kind::Bandwidth => UNIT,
        Kind::Size => r"\d",
        Kind::Address | Kind::Cidr => r"\d+(\.\d+){3}",
        _ => return value,
    };
    value["pattern"] = json!(format!("{pattern}|{PLACEHOLDER}"));
    value
}

/// Returns a table's name under `$defs`; for example, `a WINS server` becomes `wins-server`.
fn def_name(spec: &Spec) -> String {
    let words = spec.what.trim_start_matches("an ").trim_start_matches("a ");
    words.to_lowercase().replace(' ', "-")
}
