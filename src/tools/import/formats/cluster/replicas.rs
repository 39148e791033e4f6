//! Reads the replicas of availability groups from `sys.availability_replicas` and `Get-DbaAgReplica`.

use super::values::{look_up, parse_name, uncut};
use super::{Cell, Listing, NO_WINDOWS_CLUSTER, Row, warn_at};
use crate::facts::Keyword::{self, Asynchronous, Automatic, Manual, Primary, Synchronous};
use crate::facts::{
    Citation, ClusterListing, ClusterObject, Export, ObjectKind, Property, PropertyFact,
    PropertyValue,
};
use crate::formats::text::fields::{is_among, number};
use crate::formats::text::lines::LineResult;
use std::ops::RangeInclusive;
use winstorm_base::SortedMap;

// The headings of each column and their usual aliases, without underscores and spaces. The first one wins.
const SERVER: &str = "ReplicaServerName ReplicaServer ReplicaName Replica ServerName";
const GROUP: &str = "AvailabilityGroup AvailabilityGroupName AgName GroupName Ag";
const AVAILABILITY_MODE: &str = "AvailabilityModeDesc AvailabilityMode";
const FAILOVER_MODE: &str = "FailoverModeDesc FailoverMode";

// The modes in the order of their numbers in `sys.availability_replicas`.
const AVAILABILITY_MODES: &[(&str, Keyword)] =
    &[("AsynchronousCommit", Asynchronous), ("SynchronousCommit", Synchronous)];
const FAILOVER_MODES: &[(&str, Keyword)] = &[("Automatic", Automatic), ("Manual", Manual)];

/// The session timeouts, in seconds, that a scenario accepts.
const SESSION_TIMEOUTS: RangeInclusive<u32> = 5..=86_400;

const UNREADABLE: &str = "the replica's name, modes or session timeout cannot be read, so its group's replicas were ignored";

/// Returns `true` for the heading of a column that only a listing of replicas has.
pub(super) fn is_mode(heading: &str) -> bool {
    let heading = bare(heading);
    is_among(&heading, AVAILABILITY_MODE) || is_among(&heading, FAILOVER_MODE)
}

/// Returns `true` for a row of a grid or a CSV file that names a commit mode.
pub(super) fn is_row(line: &str) -> bool {
    let mut cells = line.trim().split(['\t', ',', ';']).skip(1);
    !line.contains('=')
        && cells.any(|cell| is_among(cell, "synchronous_commit asynchronous_commit"))
}

/// Adds one listing to `export` for each availability group in `listing`.
pub(super) fn read(listing: &Listing, export: &mut Export) {
    let mut groups: SortedMap<&str, Vec<ClusterObject>> = SortedMap::new();
    let mut incomplete = Vec::new();
    for row in &listing.rows {
        // `name` is the group in a join with `sys.availability_groups`, and the replica in PowerShell.
        let (server, group) = match column(row, SERVER) {
            Some(server) => (Some(server), column(row, GROUP).or(row.cell("Name"))),
            None => (row.cell("Name"), column(row, GROUP)),
        };
        let key = group.map_or("", |cell| cell.text.as_str());
        match read_row(row, server, group, Citation { file: export.file.clone(), line: row.line }) {
            Ok(replica) => groups.entry(key).or_default().push(replica),
            Err(issue) => {
                warn_at(export, row.line, issue);
                incomplete.push(key);
            }
        }
    }
    for (key, objects) in groups {
        // A partial list would deny that the other nodes have replicas. A row without a group may be of any.
        if !incomplete.contains(&key) && !incomplete.contains(&"") {
            export.cluster.push(ClusterListing { kind: ObjectKind::Replica, objects });
        }
    }
}

fn read_row(
    row: &Row,
    server: Option<&Cell>,
    group: Option<&Cell>,
    at: Citation,
) -> LineResult<ClusterObject> {
    // Only a group that Pacemaker manages has the failover mode `EXTERNAL`.
    let is =
        |headings, values| column(row, headings).is_some_and(|cell| is_among(&cell.text, values));
    if is("ClusterTypeDesc ClusterType", "external none") || is(FAILOVER_MODE, "external") {
        return Err(NO_WINDOWS_CLUSTER);
    }
    let mut facts = Vec::new();
    let mut add = |property, value| facts.push(PropertyFact { at: at.clone(), property, value });
    if let Some(group) = group {
        add(Property::OwnerGroup, PropertyValue::Names(vec![parse_name(&group.text)?]));
    }
    let availability = mode(row, AVAILABILITY_MODE, AVAILABILITY_MODES)?;
    let failover = mode(row, FAILOVER_MODE, FAILOVER_MODES)?;
    // Automatic failover needs synchronous commit, so one mode may settle the other.
    if let Some(mode) = availability.or((failover == Some(Automatic)).then_some(Synchronous)) {
        add(Property::AvailabilityMode, PropertyValue::Keyword(mode));
    }
    if let Some(mode) = failover.or((availability == Some(Asynchronous)).then_some(Manual)) {
        add(Property::FailoverMode, PropertyValue::Keyword(mode));
    }
    if let Some(cell) = column(row, "SessionTimeout") {
        let seconds = number(&cell.text).ok().filter(|seconds| SESSION_TIMEOUTS.contains(seconds));
        add(Property::SessionTimeout, PropertyValue::Number(seconds.ok_or(UNREADABLE)?));
    }
    if let Some(cell) = column(row, "RequiredSynchronizedSecondariesToCommit")
        && let Ok(count) = number(&cell.text)
    {
        add(Property::RequiredSynchronizedSecondariesToCommit, PropertyValue::Number(count));
    }
    if is("RoleDesc Role", "primary") {
        add(Property::Role, PropertyValue::Keyword(Primary));
    }

    // The server may be `HOST\INSTANCE` or `host.corp.example`, and may be cut off after its host.
    let server = server.ok_or(UNREADABLE)?.text.as_str();
    let parts = uncut(server).unwrap_or(server).split_once(['\\', '.']);
    Ok(ClusterObject { at, name: parse_name(parts.map_or(server, |(host, _)| host))?, facts })
}

/// Returns the mode in the column with one of `headings`, if there is such a column.
fn mode(row: &Row, headings: &str, modes: &[(&str, Keyword)]) -> LineResult<Option<Keyword>> {
    let Some(cell) = column(row, headings) else { return Ok(None) };
    let mode = match cell.text.parse::<usize>() {
        // The enumerations of PowerShell, whose headings have no underscore, are numbered differently.
        Ok(code) if cell.heading.contains('_') => modes.get(code).map(|&(_, mode)| mode),
        _ => look_up(&bare(&cell.text), modes)?,
    };
    Ok(Some(mode.ok_or(UNREADABLE)?))
}

fn column<'a>(row: &'a Row, headings: &str) -> Option<&'a Cell> {
    let find =
        |heading| row.cells.iter().find(|cell| bare(&cell.heading).eq_ignore_ascii_case(heading));
    headings.split(' ').find_map(find)
}

fn bare(text: &str) -> String {
    text.replace(['_', ' '], "")
}
