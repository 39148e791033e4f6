//! Converts the stored results of earlier builds to the current [formats](Format).
//!
//! Version 1 is what release 0.3.0 wrote, and the commits before it that had the same number. Their
//! files state no version, and differ in the few fields that are named here. `tests/stored` has a file
//! of each.
//!
//! A value that lacks the expected shape is left as it is, and then fails to deserialize.

use super::format::Format;
use serde_json::{Value, json};
use winstorm_explore::studies::results::sweep::INTERNAL_EXPECTATION;

/// The release that wrote every file of version 1.
const FIRST_RELEASE: &str = "0.3.0";

/// Converts `value`, which is a file of `format` in `version` or the first line of one.
pub(super) fn migrate(format: Format, version: u64, value: &mut Value) {
    if version > 1 {
        return;
    }
    match format {
        Format::SearchReport => add(value, "version", FIRST_RELEASE.into()),
        Format::SearchJobs => {
            if let Some(report) = value.get_mut("search") {
                add(report, "version", FIRST_RELEASE.into());
            }
        }
        Format::SurvivalTable => migrate_table(value),
        Format::Index => *value = json!({ "runs": value.take() }),
        Format::Manifest | Format::Inputs | Format::Rows | Format::SurvivalCases => {}
    }
}

/// Converts a run in rows of version 1, whose sweep has `expectations`. Before 0.3.0, the signatures and
/// causes of the failures were in lists of their own.
pub(super) fn migrate_row(row: &mut Value, expectations: &[String]) {
    let signatures = row["signatures"].clone();
    let causes = row["causes"].as_array().cloned().unwrap_or_default();
    for (index, failure) in items(row, "failures").enumerate() {
        let Some([expectation, detail]) = failure.as_array().map(Vec::as_slice) else { continue };
        let name = match expectation.as_u64() {
            Some(id) => expectations.get(id as usize).map(String::as_str),
            None => Some(INTERNAL_EXPECTATION),
        };
        let cause = causes.iter().find(|cause| cause["expectation"] == *expectation);
        let signature = cause.map_or(&signatures[index], |cause| &cause["signature"]);
        *failure = json!({
            "expectation": expectation,
            "name": name,
            "detail": detail,
            "signature": signature.as_str().unwrap_or_default(),
            "cause": cause.map(|cause| &cause["summary"]),
        });
    }
}

/// Returns the field `work` that the `header` of a journal in version 1 lacks.
pub(super) fn work_of_first_version(header: &Value) -> Value {
    let list = |words: &Value| words.as_array().cloned().unwrap_or_default();
    let stated = header["version"].as_str().or(header["combinations"][0]["version"].as_str());
    let version = stated.unwrap_or(FIRST_RELEASE);
    let mut arguments = Vec::new();
    let kind = if let Some(search) = header.get("search") {
        arguments.push(search["scenario"].clone());
        arguments.extend(list(&search["options"]));
        if header["until_failure"] == true {
            arguments.push("--until-failure".into());
        }
        "search"
    } else if let Some(seeds) = header.get("seeds") {
        arguments.push(header["scenario"].clone());
        arguments.extend(["--seeds".into(), format!("{}..{}", seeds[0], seeds[1]).into()]);
        arguments.extend(list(&header["options"]));
        "sweep"
    } else {
        arguments.extend(list(&header["arguments"]));
        "survive"
    };
    if let [number, count] = &list(&header["shard"])[..] {
        arguments.extend(["--shard".into(), format!("{number}/{count}").into()]);
    }
    json!({ "kind": kind, "version": version, "arguments": arguments, "inputs": [] })
}

/// Before 0.3.0, a table did not tell the failures outside the cluster from the others, nor say whether
/// patching begins with a failover.
fn migrate_table(table: &mut Value) {
    add(table, "version", FIRST_RELEASE.into());
    let has_services = items(table, "columns").any(|column| column["kind"] == "service");
    add(table, "subject", has_services.then_some("the system").into());
    for failure in items(table, "failures") {
        add(failure, "needs_failover", false.into());
    }
    for row in items(table, "rows") {
        for case in items(row, "cases") {
            add(case, "is_outside", false.into());
            // Only the caveats told of a split brain, and of data that was lost without a span.
            let caveats = case["caveats"].to_string();
            if case["verdict"] == "survives" && caveats.contains("for a while (split brain).") {
                case["verdict"] = "split-brain".into();
            }
            let has_lost_changes = ["`nothing-committed-lost`", "`no-confirmed-commit-lost`"]
                .iter()
                .any(|invariant| caveats.contains(invariant));
            add(case, "has_lost_changes", has_lost_changes.into());
        }
    }
}

/// Gives `object` the field `key`, unless it has one.
fn add(object: &mut Value, key: &str, value: Value) {
    if let Some(object) = object.as_object_mut() {
        object.entry(key).or_insert(value);
    }
}

/// Iterates over the array in the field `key` of `object`.
fn items<'a>(object: &'a mut Value, key: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    object.get_mut(key).and_then(Value::as_array_mut).into_iter().flatten()
}
