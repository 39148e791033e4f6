//! Replays a run to show a host's tables, the history of a name, or the cause of a failure.

use crate::actions::clusters;
use crate::client::{Answer, Client};
use serde::Serialize;
use std::sync::Arc;
use ts_rs::TS;
use winstorm_base::{ActorId, SimTime};
use winstorm_explore::{Diagnosis, NameHistory, RunOptions, Snapshots, TrialRunner, run, state};
use winstorm_registry::{KeyPath, RegKey, Value};
use winstorm_report::data;
use winstorm_scenario::metrics::{ExpectationResult, RunResult, StateTable};
use winstorm_scenario::{Plan, data_of};
use winstorm_sim::{HostId, World};

/// The maximum number of rows that are sent of one table.
const ROWS_MAX: usize = 500;
/// The maximum number of changes that are sent of one history.
const CHANGES_MAX: usize = 50_000;

/// The state of one host at one time.
#[derive(Serialize, TS)]
pub(crate) struct Tables {
    /// The time in microseconds.
    at: u64,
    tables: Vec<Table>,
    registry: Option<RegistryTable>,
}

/// The rows of a host's table that match the filter.
#[derive(Serialize, TS)]
struct Table {
    title: &'static str,
    columns: Vec<&'static str>,
    rows: Vec<Vec<String>>,
    /// The number of rows, including those that were not sent.
    count: usize,
}

/// The values in a host's registry that match the filter.
#[derive(Serialize, TS)]
struct RegistryTable {
    rows: Vec<RegistryRow>,
    /// The number of rows, including those that were not sent.
    count: usize,
}

/// A value in a host's registry.
#[derive(Serialize, TS)]
struct RegistryRow {
    key: String,
    name: String,
    data: RegistryData,
    /// The data as it is displayed.
    text: String,
    /// The checkpointed key that contains the value, or an empty string.
    checkpoint: String,
}

/// The type of a registry value, with the data from which the page proposes an edit.
#[derive(Serialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind", content = "value")]
enum RegistryData {
    Dword(u32),
    Binary(Vec<u8>),
    String,
    MultiString,
    Other,
}

impl RegistryData {
    fn of(value: &Value) -> RegistryData {
        match value {
            Value::Dword(number) => RegistryData::Dword(*number),
            Value::None(bytes) | Value::Binary(bytes) => RegistryData::Binary(bytes.to_vec()),
            Value::Sz(_) | Value::ExpandSz(_) => RegistryData::String,
            Value::MultiSz(_) => RegistryData::MultiString,
            Value::Other { .. } => RegistryData::Other,
        }
    }
}

/// The changes to one name or registry key.
#[derive(Serialize, TS)]
pub(crate) struct History {
    changes: Vec<data::EntryChange>,
    /// The time, in microseconds, of the first change that was not sent.
    cut_at: Option<u64>,
}

/// Returns the tables and registry values of the host `name` at the time `at`, with only the rows
/// that contain `filter`.
pub(crate) fn tables(
    plan: &Arc<Plan>,
    name: &str,
    at: SimTime,
    filter: &str,
    snapshots: &Snapshots,
    client: &dyn Client,
) -> Answer<Tables> {
    let host = plan.host(name).ok_or(format!("the scenario has no host `{name}`"))?;
    let mut tables = Vec::new();
    let mut registry = None;
    let options = RunOptions {
        // A run that ends at zero would not dispatch the events at that time.
        until: Some(at.max(SimTime(1))),
        at_end: Some(&mut |world: &World| {
            tables = state(plan, world, at, &[host]);
            registry = registry_values(plan, host, world);
        }),
        progress: Some(&mut |_| !client.is_gone()),
        resumes_from: Some(snapshots),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run("", plan, options)?;

    let filter = filter.to_lowercase();
    let matches = |cell: &String| cell.to_lowercase().contains(&filter);
    let table = |StateTable { head: (title, columns), rows }: &StateTable| {
        // The first cell of a row is the host.
        let mut rows = Vec::from_iter(rows.iter().map(|row| &row[1..]));
        rows.retain(|row| row.iter().any(matches));
        let shown = rows.iter().take(ROWS_MAX).map(|row| row.to_vec()).collect();
        Table { title, columns: columns.to_vec(), rows: shown, count: rows.len() }
    };
    let tables = tables.iter().map(table).collect();
    let registry = registry.map(|mut rows| {
        rows.retain(|row| {
            [&row.key, &row.name, &row.text, &row.checkpoint].into_iter().any(matches)
        });
        let count = rows.len();
        rows.truncate(ROWS_MAX);
        RegistryTable { rows, count }
    });
    Ok(Tables { at: data::micros(at), tables, registry })
}

/// Lists the values in the registry of a running host, those of checkpointed keys first.
fn registry_values(plan: &Plan, host: HostId, world: &World) -> Option<Vec<RegistryRow>> {
    let own = world.host(host);
    if !own.is_up() || !plan.has_registry(host) {
        return None;
    }
    let mut checkpoints = Vec::new();
    for cluster in clusters(plan).filter(|cluster| cluster.nodes.contains(&ActorId(host.0))) {
        for text in cluster.registry_keys {
            if let Ok(root) = KeyPath::parse(&text) {
                checkpoints.push((root, text));
            }
        }
    }

    let mut open: Vec<(KeyPath, &RegKey)> =
        vec![(KeyPath::root(), own.system()?.registry().root())];
    let mut rows = Vec::new();
    while let Some((path, key)) = open.pop() {
        let checkpoint = checkpoints.iter().find(|(root, _)| path.is_within(root));
        let checkpoint = checkpoint.map_or("", |(_, text)| text);
        for (name, value) in key.values() {
            rows.push(RegistryRow {
                key: path.as_str().into(),
                name: name.into(),
                data: RegistryData::of(value),
                text: data_of(value),
                checkpoint: checkpoint.into(),
            });
        }
        open.extend(key.keys().filter_map(|(name, key)| Some((path.join(name).ok()?, key))));
    }
    winstorm_base::sort_by_key(&mut rows, |row| (row.checkpoint.is_empty(), row.key.clone()));
    Some(rows)
}

/// Returns the changes to a name, or to a checkpointed registry key, on all hosts.
pub(crate) fn history(plan: &Arc<Plan>, name: &str, client: &dyn Client) -> Answer<History> {
    let mut history = NameHistory::new(plan, name, &Vec::from_iter(plan.host_refs()));
    let options = RunOptions {
        name_history: Some(&mut history),
        progress: Some(&mut |_| !client.is_gone()),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run("", plan, options)?;
    let changes = history.finish(SimTime::ZERO + plan.duration);
    Ok(History {
        changes: changes.iter().take(CHANGES_MAX).map(data::entry_change).collect(),
        cut_at: changes.get(CHANGES_MAX).map(|change| data::micros(change.at)),
    })
}

/// Explains a failure of the run `result`.
pub(crate) fn why(
    plan: &Arc<Plan>,
    result: &RunResult,
    failure: &ExpectationResult,
    runner: &TrialRunner<'_>,
) -> Answer<data::Explanation> {
    let diagnosis =
        Diagnosis::new(plan, result, failure, runner).ok_or("this expectation has not failed")?;
    Ok(data::explanation(result, &diagnosis.why()?))
}
