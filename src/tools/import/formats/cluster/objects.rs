//! Recognizes a listing by its columns, and keeps the properties that the import uses.

use super::values::{CUT_OFF, parse_name, parse_value, uncut, whole};
use super::{Cell, Listing, Row, replicas, warn_at};
use crate::facts::Property::{self, *};
use crate::facts::{
    Citation, ClusterListing, ClusterObject, Export, ObjectKind, ObjectName, PropertyFact,
};
use crate::formats::text::lines::LineResult;
use winstorm_base::SortedSet;

#[rustfmt::skip]
const OF_CLUSTER: &[Property] = &[
    Domain, ClusterFunctionalLevel, SameSubnetDelay, SameSubnetThreshold, CrossSubnetDelay,
    CrossSubnetThreshold, CrossSiteDelay, CrossSiteThreshold, PlumbAllCrossSubnetRoutes, ClusSvcHangTimeout,
    RequestReplyTimeout, QuarantineThreshold, QuarantineDuration, DrainOnShutdown, DynamicQuorum,
    LowerQuorumPriorityNodeId, QuorumArbitrationTimeMax, WitnessRestartInterval, WitnessDynamicWeight,
    PreferredSite, FixQuorum, S2DEnabled,
];
const OF_NODE: &[Property] =
    &[Cluster, State, Id, NodeWeight, DynamicWeight, BuildNumber, FaultDomain];
#[rustfmt::skip]
const OF_GROUP: &[Property] = &[
    Cluster, State, OwnerNode, GroupType, FailoverThreshold, FailoverPeriod, AutoFailbackType,
    FailbackWindowStart, FailbackWindowEnd,
];
#[rustfmt::skip]
const OF_RESOURCE: &[Property] = &[
    Cluster, State, OwnerNode, OwnerGroup, ResourceType, RestartAction, RestartThreshold, RestartPeriod,
    RestartDelay, RetryPeriodOnFailure, PendingTimeout, LooksAlivePollInterval, IsAlivePollInterval,
    SeparateMonitor,
];
#[rustfmt::skip]
const PARAMETERS: &[Property] = &[
    Address, SubnetMask, Network, EnableNetBIOS, ProbePort, DnsName, HostRecordTTL, RegisterAllProvidersIP,
    SharePath, ArbitrationDelay, LeaseTimeout, HealthCheckTimeout,
];

/// The number of characters that identify a parameter whose name is cut off.
const PARAMETER_PREFIX_MIN: usize = 7;

/// The command that has printed a listing.
#[derive(Copy, Clone, PartialEq)]
enum Command {
    Cluster,
    Quorum,
    Node,
    Group,
    Resource,
    Parameter,
    Dependency,
    OwnerNode,
    Checkpoint,
    Network,
    Interface,
    FaultDomain,
    SharedVolume,
}

/// Adds the objects of `listing` to `export`, and reports what cannot be read.
pub(super) fn read(listing: &Listing, export: &mut Export) {
    let Some(first) = listing.rows.first() else { return };
    if first.cells.iter().any(|cell| replicas::is_mode(&cell.heading)) {
        return replicas::read(listing, export);
    }
    let Some(command) = recognize(first, &listing.command) else {
        let why = "the columns match no Get-Cluster command that is read; end the command with \
            `| Format-List *`";
        return warn_at(export, first.line, why.into());
    };
    let mut objects = Vec::new();
    let mut cut_names = SortedSet::new();
    for row in &listing.rows {
        match read_row(row, command, export) {
            Ok(Some(mut object)) => {
                // Different resources, such as the addresses of a listener, may be cut to the same name.
                if command == Command::Resource
                    && object.name.is_cut()
                    && !cut_names.insert(object.name.key())
                {
                    object.name.0 += &format!(" ({})", cut_names.len() + objects.len());
                }
                objects.push(object);
            }
            Ok(None) => {}
            Err(issue) => warn_at(export, row.line, issue),
        }
    }
    if !objects.is_empty() {
        export.cluster.push(ClusterListing { kind: command.kind(&listing.command), objects });
    }
}

/// Returns the command that prints the columns of `row`. The command line decides only if the columns
/// do not, because it may be missing, or be a comment about several commands.
fn recognize(row: &Row, command_line: &str) -> Option<Command> {
    let has_any = |headings| row.first_of(headings).is_some();
    let is_of_cluster = |property: &Property| *property != Domain && has_any(property.name());
    // Commands share columns such as `State` and `Node`, so the distinctive columns are tested first.
    let command = if has_any("DependencyExpression") {
        Command::Dependency
    } else if has_any("OwnerNodes") {
        Command::OwnerNode
    } else if has_any("QuorumResource QuorumType") {
        Command::Quorum
    } else if has_any("Object ClusterObject") && has_any("Name") && has_any("Value") {
        Command::Parameter
    } else if OF_CLUSTER.iter().any(is_of_cluster) {
        Command::Cluster
    } else if has_any("ResourceType OwnerGroup RestartAction RestartThreshold") {
        Command::Resource
    } else if has_any("Node") && has_any("Network") {
        Command::Interface
    } else if has_any("ParentName ChildrenNames") {
        Command::FaultDomain
    } else if has_any("NodeWeight DynamicWeight") {
        Command::Node
    } else if has_any("SharedVolumeInfo") || command_line.contains("get-clustersharedvolume") {
        Command::SharedVolume
    } else if has_any("OwnerNode GroupType FailoverThreshold") {
        Command::Group
    } else if has_any("AddressMask") || has_any("Role") && has_any("Metric State Address") {
        Command::Network
    } else if has_any("Resource") && has_any("Name") {
        Command::Checkpoint
    } else if has_any("State") && has_any("Node") {
        Command::SharedVolume
    } else if has_any("State") && has_any("Id Type") {
        Command::Node
    } else {
        last_command_in(command_line)?
    };
    let needs_name = !matches!(command, Command::Cluster | Command::Quorum | Command::Interface);
    (!needs_name || has_any(command.name_headings())).then_some(command)
}

/// Returns the last cluster cmdlet in `command_line`, if it lists clusters, nodes, groups or networks.
fn last_command_in(command_line: &str) -> Option<Command> {
    let words = command_line.split(|letter: char| !letter.is_alphanumeric() && letter != '-');
    match words.rev().find(|word| word.starts_with("get-cluster"))? {
        "get-cluster" => Some(Command::Cluster),
        "get-clusternode" => Some(Command::Node),
        "get-clustergroup" => Some(Command::Group),
        "get-clusternetwork" => Some(Command::Network),
        _ => None,
    }
}

/// Returns the object in `row`, or `None` if the row has nothing that is imported.
fn read_row(row: &Row, command: Command, export: &mut Export) -> LineResult<Option<ClusterObject>> {
    let mut cells: Vec<(Property, &Cell)> = Vec::new();
    match command {
        Command::Parameter => cells.extend(parameter_in(row)?.zip(row.cell("Value"))),
        // The other checkpoints are cryptographic keys, which are named after their provider.
        Command::Checkpoint => {
            cells.extend(
                row.cell("Name").filter(|key| key.text.contains('\\')).map(|key| (Checkpoint, key)),
            );
        }
        _ => {}
    }
    if cells.is_empty() && command.properties().is_empty() {
        return Ok(None);
    }
    for &property in command.properties() {
        // Older versions head the column of a resource's group `Group`.
        let headings = if property == OwnerGroup { "OwnerGroup Group" } else { property.name() };
        cells.extend(row.first_of(headings).map(|cell| (property, cell)));
    }

    let name = match row.first_of(command.name_headings()) {
        Some(cell) => parse_name(&cell.text)?,
        None => ObjectName::default(),
    };
    let file = export.file.clone();
    let cite = |line| Citation { file: file.clone(), line };
    let mut object = ClusterObject { at: cite(row.line), name, facts: Vec::new() };
    for (property, cell) in cells {
        match parse_value(property, cell.text.trim()) {
            Ok(Some(value)) => {
                object.facts.push(PropertyFact { at: cite(cell.line), property, value })
            }
            Ok(None) => {}
            // Other commands print names and states too, but not these states.
            Err(issue) if property == State && whole(&cell.text).is_ok() => return Err(issue),
            Err(issue) => warn_at(export, cell.line, issue),
        }
    }
    Ok(Some(object))
}

/// Returns the parameter in a row of `Get-ClusterParameter`, or `None` if it is not imported.
fn parameter_in(row: &Row) -> LineResult<Option<Property>> {
    let name = row.cell("Name").map(|cell| cell.text.to_lowercase()).unwrap_or_default();
    let Some(start) = uncut(&name) else {
        return Ok(PARAMETERS
            .iter()
            .copied()
            .find(|known| known.name().eq_ignore_ascii_case(&name)));
    };
    let found =
        PARAMETERS.iter().copied().find(|known| known.name().to_lowercase().starts_with(start));
    if found.is_some() && start.len() < PARAMETER_PREFIX_MIN { Err(CUT_OFF) } else { Ok(found) }
}

impl Command {
    fn kind(self, command_line: &str) -> ObjectKind {
        match self {
            Command::Cluster | Command::Quorum => ObjectKind::Cluster,
            Command::Node => ObjectKind::Node,
            Command::Group => ObjectKind::Group,
            Command::Resource | Command::Parameter | Command::Dependency | Command::Checkpoint => {
                ObjectKind::Resource
            }
            Command::OwnerNode => {
                let mentions =
                    |words: [&str; 2]| words.iter().any(|word| command_line.contains(word));
                match (
                    mentions([" -group", "get-clustergroup"]),
                    mentions([" -res", "get-clusterresource"]),
                ) {
                    (true, false) => ObjectKind::Group,
                    (false, true) => ObjectKind::Resource,
                    _ => ObjectKind::GroupOrResource,
                }
            }
            Command::Network => ObjectKind::Network,
            Command::Interface => ObjectKind::Interface,
            Command::FaultDomain => ObjectKind::FaultDomain,
            Command::SharedVolume => ObjectKind::SharedVolume,
        }
    }

    /// Returns the headings, separated by spaces, of the column that names the object.
    fn name_headings(self) -> &'static str {
        match self {
            Command::Quorum => "Cluster",
            Command::Node => "Name NodeName",
            Command::Parameter | Command::OwnerNode => "Object ClusterObject",
            Command::Dependency | Command::Checkpoint => "Resource",
            // An interface is identified by its node and its network.
            Command::Interface => "-",
            _ => "Name",
        }
    }

    /// Returns the properties that have a column of their own.
    fn properties(self) -> &'static [Property] {
        match self {
            Command::Cluster => OF_CLUSTER,
            Command::Quorum => &[QuorumResource, QuorumType],
            Command::Node => OF_NODE,
            Command::Group => OF_GROUP,
            Command::Resource => OF_RESOURCE,
            Command::Parameter | Command::Checkpoint => &[],
            Command::Dependency => &[DependencyExpression],
            Command::OwnerNode => &[OwnerNodes],
            Command::Network => &[Cluster, State, Role, Address, AddressMask],
            Command::Interface => &[Cluster, State, Node, Network, Address],
            Command::FaultDomain => &[Type, ParentName, ChildrenNames],
            Command::SharedVolume => &[State],
        }
    }
}
