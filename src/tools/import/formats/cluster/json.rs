//! Reads the file that `collector.ps1` writes.
//!
//! The file is `{"WinstormCluster": 1, "Objects": [...]}`. Each object has the key `Command`, and either
//! `Failed` or the properties that PowerShell would print. All values are strings.

use super::{Cell, FAILED, Listing, Row, warn_at};
use crate::facts::Export;
use crate::formats::text::lines::LineIssue;
use serde::Deserialize;
use serde_json::{Map, Value};

/// The version of the file's layout.
const VERSION: u32 = 1;
/// The number of characters within which the first key appears.
const HEADER_LEN: usize = 100;

const NO_REPLICAS: LineIssue = LineIssue::warning(
    "the collector could not read the replicas from SQL Server; run it on a node with a replica, as a login \
     with the permission VIEW ANY DEFINITION",
);

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct CollectedFile {
    winstorm_cluster: u32,
    objects: Vec<Map<String, Value>>,
}

pub(super) fn is_collected(text: &str) -> bool {
    let header = String::from_iter(text.chars().take(HEADER_LEN));
    header.trim_start_matches('\u{FEFF}').trim_start().starts_with('{')
        && header.contains("\"WinstormCluster\"")
}

/// Returns the listings in `text`, and reports failed commands and a damaged file.
pub(super) fn listings(text: &str, export: &mut Export) -> Vec<Listing> {
    let file = match serde_json::from_str::<CollectedFile>(text.trim_start_matches('\u{FEFF}')) {
        Ok(file) if file.winstorm_cluster == VERSION => file,
        Ok(_) => {
            let why = "another version of the collector wrote the file; run the script that `winstorm \
                import --collector cluster` prints";
            export.warn_on_file(why.into());
            return Vec::new();
        }
        Err(error) => {
            let why = "the file is damaged or incomplete; run the collector again";
            warn_at(export, error.line() as u32, why.into());
            return Vec::new();
        }
    };

    // serde_json keeps no positions, but every object has this key once.
    let mut lines = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        lines.extend(line.matches("\"Command\"").map(|_| number));
    }
    let mut listings: Vec<Listing> = Vec::new();
    for (index, object) in file.objects.iter().enumerate() {
        let line = lines.get(index).copied().unwrap_or_default();
        if object.contains_key("Failed") {
            let is_query =
                object.get("Command").is_some_and(|name| name == "sys.availability_replicas");
            warn_at(export, line, if is_query { NO_REPLICAS } else { FAILED });
            continue;
        }
        let mut row = Row { line, cells: Vec::new() };
        for (heading, value) in object {
            let text = value.as_str().map_or_else(|| value.to_string(), String::from);
            row.cells.push(Cell { line, heading: heading.clone(), text });
        }
        let command = row.cell("Command").map(|cell| cell.text.to_lowercase()).unwrap_or_default();
        match listings.last_mut() {
            Some(listing) if listing.command == command => listing.rows.push(row),
            _ => listings.push(Listing { command, rows: vec![row] }),
        }
    }
    listings
}
