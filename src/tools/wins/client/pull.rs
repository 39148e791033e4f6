//! `winstorm-wins pull`: reads a WINS server's owner-version map and records by replication.

use super::request::ReplyFormat;
use super::transaction::node_letter;
use crate::files::ensure_new_database;
use clap::Args;
use serde_json::{Value, json};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use winstorm_base::text::Column::{Left, Right};
use winstorm_base::text::table_row;
use winstorm_console::{Exit, print, print_json};
use winstorm_netbios::wins::{WinsProfile, WinsVersion};
use winstorm_netbios::wire::replication::{
    OwnerRecord, ReplicaAddresses, ReplicaMember, ReplicaRecord, ReplicaState,
};
use winstorm_serve::{DatabaseCopy, copy_database};
use winstorm_wins_common::client::report_request_error;
use winstorm_wins_common::partner::{PartnerArguments, PullOptions, pull};
use winstorm_wire::CodePage;

const NO_STATICS: &str =
    "note: no static records were received; a server sends them only to its configured partners";

#[derive(Args, Debug)]
#[command(after_help = "The server must list this computer as a replication partner. The server \
                        is not modified.\n\nExit codes: 0 success; 1 the server does not know \
                        the owner; 2 usage error; 4 no response, or an invalid response.")]
pub(crate) struct PullArguments {
    /// The address of the WINS server.
    #[arg(long, value_name = "IP")]
    server: Ipv4Addr,
    /// Read only the records that the WINS server with this address owns.
    #[arg(long, value_name = "IP")]
    owner: Option<Ipv4Addr>,
    /// Save the owner-version map and the records to a new database instead of printing them.
    /// `winstorm-wins serve` can use the database.
    #[arg(long, value_name = "FILE")]
    store: Option<PathBuf>,
    #[command(flatten)]
    partner: PartnerArguments,
    /// The code page in which names are shown, such as 850, 437, 852, 866 or 1252.
    #[arg(long, value_name = "PAGE", default_value_t)]
    code_page: CodePage,
    /// The output format.
    #[arg(long, value_enum, default_value_t = ReplyFormat::Text)]
    format: ReplyFormat,
}

pub(crate) fn main(arguments: &PullArguments) -> Result<Exit, Exit> {
    let options = arguments.partner.pull_options(arguments.server, arguments.owner);
    match &arguments.store {
        Some(path) => pull_into_database(options, path, arguments.format),
        None => show(arguments.code_page, options, arguments.format),
    }
}

/// Pulls and prints the owner-version map and the records.
fn show(page: CodePage, options: PullOptions, format: ReplyFormat) -> Result<Exit, Exit> {
    let mut all = Vec::new();
    let mut sink = |owner, records: Vec<_>| {
        all.extend(records.into_iter().map(|record| (owner, record)));
        Ok(())
    };
    let map = pull(options, &mut sink).map_err(report_request_error)?;
    if !all.iter().any(|(_, record)| record.is_static) {
        noteln!("{NO_STATICS}");
    }
    match format {
        ReplyFormat::Text => print(&tables(page, options.server, &map, &all))?,
        ReplyFormat::Json => {
            let records = all.iter().map(|(owner, record)| record_json(*owner, record, page));
            print_json(&pulled_json(options.server, &map, records.collect()))?;
        }
    }
    Ok(Exit::Success)
}

fn tables(
    page: CodePage,
    server: SocketAddrV4,
    map: &[OwnerRecord],
    all: &[(Ipv4Addr, ReplicaRecord)],
) -> String {
    let mut text = format!("owners at {server}: {}\n", map.len());
    for owner in map {
        let cells = [owner.owner.to_string(), format!("highest version {}", owner.version_max)];
        text += &format!("  {}\n", table_row(&[Left(15)], &cells));
    }
    text += &format!("records: {}\n", all.len());
    text.extend(all.iter().map(|(owner, record)| record_line(*owner, record, page) + "\n"));
    text
}

/// Formats one record: name, kind, state, origin, owner, version and addresses.
fn record_line(owner: Ipv4Addr, record: &ReplicaRecord, page: CodePage) -> String {
    let origin = if record.is_static { "static" } else { "dynamic" };
    let dot = if record.scope.is_none() { "" } else { "." };
    let name = format!("{}{dot}{}", record.name.to_string_in(page), record.scope.text_in(page));
    let member = |member: &ReplicaMember| {
        if member.owner == owner {
            member.address.to_string()
        } else {
            format!("{} (by {})", member.address, member.owner)
        }
    };
    let members = Vec::from_iter(members(owner, &record.addresses).iter().map(member)).join(" ");
    let kind = kind_name(&record.addresses);
    let state = state_name(record.state);
    let cells =
        [&name, kind, state, origin, &owner.to_string(), &record.version.to_string(), &members];
    format!("  {}", table_row(&[Left(19), Left(14), Left(9), Left(7), Left(15), Right(8)], &cells))
}

/// Returns the addresses of a record, each with the server that accepted its registration.
fn members(owner: Ipv4Addr, addresses: &ReplicaAddresses) -> Vec<ReplicaMember> {
    match *addresses {
        ReplicaAddresses::Unique(address) | ReplicaAddresses::NormalGroup(address) => {
            vec![ReplicaMember { owner, address }]
        }
        ReplicaAddresses::SpecialGroup(ref all) | ReplicaAddresses::Multihomed(ref all) => {
            all.to_vec()
        }
    }
}

fn kind_name(addresses: &ReplicaAddresses) -> &'static str {
    match addresses {
        ReplicaAddresses::Unique(_) => "unique",
        ReplicaAddresses::NormalGroup(_) => "group",
        ReplicaAddresses::SpecialGroup(_) => "internet group",
        ReplicaAddresses::Multihomed(_) => "multihomed",
    }
}

fn state_name(state: ReplicaState) -> &'static str {
    match state {
        ReplicaState::Active => "active",
        ReplicaState::Released => "released",
        ReplicaState::Tombstone => "tombstone",
        ReplicaState::Reserved => "reserved",
    }
}

fn pulled_json(server: SocketAddrV4, map: &[OwnerRecord], records: Value) -> Value {
    let owners = map.iter().map(|OwnerRecord { owner, version_max, version_min, .. }| {
        json!({ "owner": owner, "version_max": version_max, "version_min": version_min })
    });
    json!({ "server": server, "owners": owners.collect::<Value>(), "records": records })
}

fn record_json(owner: Ipv4Addr, record: &ReplicaRecord, page: CodePage) -> Value {
    let member =
        |member: &ReplicaMember| json!({ "address": member.address, "owner": member.owner });
    json!({
        "name": record.name.to_string_in(page),
        "scope": record.scope.text_in(page),
        "kind": kind_name(&record.addresses),
        "state": state_name(record.state),
        "static": record.is_static,
        "node_type": node_letter(record.node_type).to_string(),
        "owner": owner.to_string(),
        "version": record.version,
        "addresses": Value::from_iter(members(owner, &record.addresses).iter().map(member)),
    })
}

/// Pulls the owner-version map and the records into a new database, which is removed if the pull
/// fails.
fn pull_into_database(
    options: PullOptions,
    path: &Path,
    format: ReplyFormat,
) -> Result<Exit, Exit> {
    ensure_new_database(path)?;
    let profile = WinsProfile::new(WinsVersion::W2k3, 0);
    let DatabaseCopy { map, records: count, statics } =
        copy_database(options, path, &profile, |_| Ok(())).map_err(report_request_error)?;
    if statics == 0 {
        noteln!("{NO_STATICS}");
    }
    let text = format!("saved {count} records of {} owners to {}\n", map.len(), path.display());
    let mut object = pulled_json(options.server, &map, count.into());
    object["store"] = json!(path.display().to_string());
    format.print(&text, &object)?;
    Ok(Exit::Success)
}
