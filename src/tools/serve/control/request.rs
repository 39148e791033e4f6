//! The requests of the control protocol, which are also the commands of `winstorm-wins admin`.

use super::export::{OwnerLine, RecordLine, State};
use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_wins_common::change::MappingType;
use winstorm_wire::CodePage;

/// The maximum number of records or owners that one step of a command handles. A step takes a few
/// milliseconds at most, which bounds the delay of queries.
pub(super) const SLICE: usize = 256;

const NAMES_HELP: &str = "The NetBIOS name, such as FILES#20. A name without a suffix stands for \
                          the suffixes 00, 03 and 20";
const SCOPE_HELP: &str = "The NetBIOS scope ID, exactly as `list` shows it";

/// A request to a running server. In JSON, the field `command` names the variant.
#[derive(Clone, PartialEq, Eq, Debug, Subcommand, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Request {
    /// Show the server's health, owners and request counts.
    Status {},
    /// List the records that match all the given conditions.
    List(Filter),
    /// Add a static mapping or a dynamic record.
    Add(NewName),
    /// Delete a name. Records that this server owns become tombstones, so that partners delete them
    /// too.
    Delete {
        #[arg(help = NAMES_HELP)]
        name: String,
        #[arg(long, help = SCOPE_HELP)]
        scope: Option<String>,
        /// Remove the records from this server only, without leaving tombstones.
        #[arg(long)]
        #[serde(default)]
        local: bool,
    },
    /// Turn the records of a name into tombstones that this server owns, regardless of their owner.
    Tombstone {
        #[arg(help = NAMES_HELP)]
        name: String,
        #[arg(long, help = SCOPE_HELP)]
        scope: Option<String>,
    },
    /// Remove another server and all its records from this server's database.
    DeleteOwner {
        /// The address of the owner.
        #[arg(value_name = "IP")]
        owner: Ipv4Addr,
    },
    /// Show the replication partners and their state.
    Partners {},
    /// Start pulling records from partners.
    Pull {
        /// The partner to pull from. The default is all partners.
        #[arg(value_name = "IP")]
        partner: Option<Ipv4Addr>,
    },
    /// Notify partners that they should pull.
    Push {
        /// The partner to notify. The default is all partners.
        #[arg(value_name = "IP")]
        partner: Option<Ipv4Addr>,
        /// Ask the partners to pass the notification on.
        #[arg(long)]
        #[serde(default)]
        propagate: bool,
    },
    /// Start a scavenging pass.
    Scavenge {
        /// Delete other owners' expired tombstones even in the first three days of uptime.
        #[arg(long)]
        #[serde(default)]
        force: bool,
    },
    /// Start a consistency check, which compares all replicas with their owners' records.
    Check {},
    /// Write a backup now, and wait until it is complete.
    Backup {},
    /// Read the configuration file and the static mappings again.
    Reload {},
    /// Stream the whole database in the export format.
    #[command(skip)]
    Export {},
    /// Begin a restore by advancing the version counter, if this server is one of `owners`.
    #[command(skip)]
    RestoreBegin { owners: Vec<OwnerLine> },
    /// Restore records whose names are written in `code_page`.
    #[command(skip)]
    RestoreRecords { code_page: CodePage, records: Vec<RecordLine> },
    /// End a restore by storing the highest versions of the other `owners`.
    #[command(skip)]
    RestoreEnd { owners: Vec<OwnerLine> },
}

/// The conditions of `list`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Args, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    /// A name with an optional suffix, in which * and ? are wildcards, such as 'FILES*' or '*#1C'.
    #[arg(value_name = "NAME-PATTERN")]
    pub(super) pattern: Option<String>,
    /// List only the records that contain this address.
    #[arg(long, value_name = "IP")]
    pub(super) address: Option<Ipv4Addr>,
    /// List only the records that this WINS server owns.
    #[arg(long, value_name = "IP")]
    pub(super) owner: Option<Ipv4Addr>,
    /// List only the records in this state.
    #[arg(long, value_enum)]
    pub(super) state: Option<State>,
    /// List only static mappings.
    #[arg(long = "static")]
    #[serde(rename = "static")]
    pub(super) only_static: bool,
}

/// The arguments of `add`.
#[derive(Clone, PartialEq, Eq, Debug, Args, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewName {
    /// The NetBIOS name, such as FILES#20. Without a suffix, --type determines the suffixes.
    pub(super) name: String,
    /// The addresses. A normal group has none.
    #[arg(value_name = "IP")]
    #[serde(default)]
    pub(super) addresses: Vec<Ipv4Addr>,
    /// The type of the mapping.
    #[arg(long = "type", value_name = "TYPE", value_enum, default_value_t)]
    #[serde(rename = "type", default)]
    pub(super) kind: MappingType,
    /// The NetBIOS scope ID, which is converted to uppercase.
    #[arg(long)]
    pub(super) scope: Option<String>,
    /// Add a record that expires like a client's registration, instead of a static mapping.
    #[arg(long)]
    #[serde(default)]
    pub(super) dynamic: bool,
}

/// The last line of a response.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The request succeeded, and its changes are durable. The value is a JSON object.
    Ok(Value),
    /// The request was invalid or was refused.
    Refused(String),
    /// The server could not complete the request, for example because its disk failed.
    Failed(String),
}

/// Logs a completed action, and returns the result object for it. `notes` describe consequences
/// that the administrator may not expect.
pub(super) fn completed(message: &str, notes: &[String]) -> Value {
    tracing::info!(target: crate::log::BULK, "admin: {message}");
    json!({ "message": message, "notes": notes })
}
