//! Parses the values of a cluster's properties, as PowerShell prints them.

use crate::facts::Keyword::{self, *};
use crate::facts::ResourceType::{self, *};
use crate::facts::{CUT_MARK, ObjectName, Property, PropertyValue};
use crate::formats::text::fields::{address, number};
use crate::formats::text::lines::{LineIssue, LineResult};
use std::net::Ipv4Addr;

/// The issue for a value that PowerShell has shortened.
pub(crate) const CUT_OFF: LineIssue = LineIssue::warning(
    "a value is cut off by `...`; set `$FormatEnumerationLimit = -1`, and end the command with \
     `| Format-List *`",
);
const UNKNOWN_VALUE: &str = "a value has an unexpected form, and was ignored";

/// The length from which a run of Base64 characters is taken for a key. Azure's keys have 88.
const KEY_LEN_MIN: usize = 40;

const FLAGS: &[(&str, u32)] = &[("False", 0), ("True", 1)];
const ROLES: &[(&str, u32)] = &[("None", 0), ("Cluster", 1), ("ClusterAndClient", 3)];
const STATES: &[(&str, Keyword)] = &[
    ("Up", Working),
    ("Online", Working),
    ("Offline", Offline),
    ("Paused", Limited),
    ("PartialOnline", Limited),
    ("Down", NotWorking),
    ("Joining", NotWorking),
    ("Isolated", NotWorking),
    ("Quarantined", NotWorking),
    ("Failed", NotWorking),
    ("Pending", NotWorking),
    ("OnlinePending", NotWorking),
    ("OfflinePending", NotWorking),
    ("Initializing", NotWorking),
    ("Partitioned", NotWorking),
    ("Unreachable", NotWorking),
    ("Unavailable", NotWorking),
    ("Unknown", NotWorking),
];
const QUORUM_TYPES: &[(&str, Keyword)] = &[
    ("Majority", Majority),
    ("NodeMajority", NodeMajority),
    ("NodeAndDiskMajority", NodeAndDiskMajority),
    ("NodeAndFileShareMajority", NodeAndFileShareMajority),
    ("DiskOnly", DiskOnly),
];
const RESOURCE_TYPES: &[(&str, ResourceType)] = &[
    ("IP Address", IpAddress),
    ("IPv6 Address", Ipv6Address),
    ("IPv6 Tunnel Address", Ipv6Address),
    ("Network Name", NetworkName),
    ("Distributed Network Name", DistributedNetworkName),
    ("Physical Disk", PhysicalDisk),
    ("Storage Pool", StoragePool),
    ("File Share Witness", FileShareWitness),
    ("File Share Quorum Witness", FileShareWitness),
    ("Cloud Witness", CloudWitness),
    ("SQL Server Availability Group", AvailabilityGroup),
    ("SQL Server", SqlServer),
    ("SQL Server Agent", SqlServerAgent),
    ("File Server", FileServer),
    ("Scale Out File Server", ScaleOutFileServer),
    ("Generic Service", Generic),
    ("Generic Application", Generic),
    ("Generic Script", Generic),
    ("Virtual Machine", VirtualMachine),
    ("Virtual Machine Configuration", VirtualMachine),
    ("Virtual Machine Cluster WMI", Management),
    ("Storage QoS Policy Manager", Management),
    ("Health Service", Management),
    ("SDDC Management", Management),
    ("Task Scheduler", Management),
    ("User Manager", Management),
    ("ClusterAwareUpdatingResource", Management),
];

/// Returns the value of `property`, or `None` if `text` says nothing about it.
pub(super) fn parse_value(property: Property, text: &str) -> LineResult<Option<PropertyValue>> {
    use Property::*;
    // A value without spaces has one wherever its line was wrapped.
    let word = &text.replace(' ', "");
    let value = match property {
        QuorumResource | PreferredSite if text.is_empty() => PropertyValue::Names(Vec::new()),
        DependencyExpression => PropertyValue::Dependencies(parse_dependencies(text)?),
        OwnerNodes | ChildrenNames => PropertyValue::Names(parse_list(text)?),
        _ if text.is_empty() => return Ok(None),

        Cluster | OwnerNode | OwnerGroup | Node | Network | QuorumResource | PreferredSite
        | ParentName => PropertyValue::Names(vec![parse_name(text)?]),
        Domain | DnsName => PropertyValue::Names(vec![parse_name(whole(word)?)?]),
        Checkpoint => PropertyValue::Names(vec![parse_name(whole(text)?)?]),
        SharePath => PropertyValue::Names(vec![parse_server(text)?]),
        // A node lists its fault domains as `{Site:East, Rack:, Chassis:}`.
        FaultDomain => {
            let domains = parse_list(text)?;
            let site = domains.iter().find_map(|domain| domain.0.strip_prefix("Site:"));
            let Some(site) = site.filter(|site| !site.is_empty()) else { return Ok(None) };
            PropertyValue::Names(vec![parse_name(site)?])
        }

        State => PropertyValue::Keyword(look_up(text, STATES)?.ok_or("the state is unknown")?),
        QuorumType => PropertyValue::Keyword(look_up(text, QUORUM_TYPES)?.ok_or(UNKNOWN_VALUE)?),
        GroupType => {
            let types = [("Cluster", CoreGroup), ("1", CoreGroup)];
            PropertyValue::Keyword(look_up(text, &types)?.unwrap_or(OtherType))
        }
        Type => PropertyValue::Keyword(look_up(text, &[("Site", Site)])?.unwrap_or(OtherType)),
        ResourceType => match look_up(text, RESOURCE_TYPES)? {
            Some(known) => PropertyValue::Keyword(Resource(known)),
            None => PropertyValue::Names(vec![parse_name(text)?]),
        },

        Address if text.contains(':') => return Ok(None),
        Address => PropertyValue::Address(address(whole(word)?)?),
        SubnetMask | AddressMask => {
            PropertyValue::Number(address(whole(word)?)?.to_bits().leading_ones())
        }
        _ => {
            PropertyValue::Number(parse_number(word, if property == Role { ROLES } else { FLAGS })?)
        }
    };
    Ok(Some(value))
}

/// Parses the name of an object, which may be cut off.
pub(super) fn parse_name(text: &str) -> LineResult<ObjectName> {
    // In a garbled paste, a key might end up in the place of a name.
    let mut runs = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/=".contains(c));
    if text.trim().is_empty() || runs.any(|run| run.len() >= KEY_LEN_MIN) {
        return Err(UNKNOWN_VALUE.into());
    }
    Ok(ObjectName(match uncut(text) {
        Some(start) => format!("{start}{CUT_MARK}"),
        None => text.trim().into(),
    }))
}

/// Returns what is left of `text` if it is cut off. PowerShell 7 marks that with a single character.
pub(super) fn uncut(text: &str) -> Option<&str> {
    text.strip_suffix(CUT_MARK).or(text.strip_suffix('…')).map(str::trim)
}

/// Returns `text`, unless it is cut off. A value that is aligned to the right loses its start.
pub(super) fn whole(text: &str) -> LineResult<&str> {
    if uncut(text).is_some() || text.starts_with(CUT_MARK) || text.starts_with('…') {
        Err(CUT_OFF)
    } else {
        Ok(text)
    }
}

/// Returns the meaning of the word `text`. A word that is cut off must have only one possible meaning.
pub(super) fn look_up<T: Copy + PartialEq>(
    text: &str,
    words: &[(&str, T)],
) -> LineResult<Option<T>> {
    let key = |word: &str| ObjectName(word.into()).key();
    let Some(start) = uncut(text).map(key) else {
        let text = whole(text)?;
        return Ok(words
            .iter()
            .find(|(word, _)| key(word) == key(text))
            .map(|&(_, meaning)| meaning));
    };
    let mut meanings = Vec::new();
    for &(word, meaning) in words {
        if key(word).starts_with(&start) && key(word) != start {
            meanings.push(meaning);
        }
    }
    match meanings.first() {
        Some(first) if meanings.iter().any(|other| other != first) => Err(CUT_OFF),
        first => Ok(first.copied()),
    }
}

/// Parses a number, or one of the `words` that stand for numbers.
fn parse_number(text: &str, words: &[(&str, u32)]) -> LineResult<u32> {
    if let Some(number) = look_up(text, words)? {
        return Ok(number);
    }
    match whole(text)? {
        "-1" => Ok(u32::MAX),
        // Server 2008 R2 shows the ID of a node as the end of a GUID.
        text => match text.strip_prefix("00000000-0000-0000-0000-") {
            Some(id) => number(&format!("0x{id}")),
            None => number(text),
        },
    }
}

/// Parses a list such as `{node1, node2}`.
fn parse_list(text: &str) -> LineResult<Vec<ObjectName>> {
    let items = whole(text.trim_start_matches('{').trim_end_matches('}'))?;
    items.split(',').filter(|item| !item.trim().is_empty()).map(parse_name).collect()
}

/// Parses an expression such as `([a] or [b]) and ([c])`, in which `or` binds more tightly than `and`.
fn parse_dependencies(text: &str) -> LineResult<Vec<Vec<ObjectName>>> {
    let mut required: Vec<Vec<ObjectName>> = Vec::new();
    let mut rest = whole(text)?;
    while let Some((operator, after)) = rest.split_once('[') {
        let (name, after) = after.split_once(']').ok_or(UNKNOWN_VALUE)?;
        let operator = operator.to_lowercase().replace(['(', ')', ' '], "");
        match (operator.as_str(), required.last_mut()) {
            ("or", Some(alternatives)) => alternatives.push(parse_name(name)?),
            ("and", Some(_)) | ("", None) => required.push(vec![parse_name(name)?]),
            _ => return Err(UNKNOWN_VALUE.into()),
        }
        rest = after;
    }
    if rest.trim_matches([')', ' ']).is_empty() { Ok(required) } else { Err(UNKNOWN_VALUE.into()) }
}

/// Returns the server in a path such as `\\files.corp.example\witness`, without its domain.
fn parse_server(path: &str) -> LineResult<ObjectName> {
    let path = path.trim_start_matches('\\').replace(' ', "");
    let server = whole(path.split('\\').next().unwrap_or_default())?;
    let is_address = server.parse::<Ipv4Addr>().is_ok();
    parse_name(if is_address { server } else { server.split('.').next().unwrap_or(server) })
}
