//! The log lines that tell an administrator who changed a record and who was refused.

use crate::log::{BULK, LogLimiter};
use crate::options::LiveOptions;
use std::net::Ipv4Addr;
use tracing::field::display;
use winstorm_base::{SimTime, SortedMap};
use winstorm_netbios::wins::{ChangeSource, Observation, RecordState, Refusal};
use winstorm_wire::{CodePage, Suffix};

/// Each reason for a refusal, with its label in the metrics and its explanation in the log.
pub(crate) const REFUSALS: [(Refusal, &str, &str); 9] = [
    (Refusal::Query, "allow_query", "the sender may not query (--allow-query)"),
    (Refusal::Register, "allow_register", "the sender may not change names (--allow-register)"),
    (
        Refusal::DomainRegister,
        "allow_domain_register",
        "the sender may not change domain controller names (--allow-domain-register)",
    ),
    (
        Refusal::OtherAddress,
        "own_address_only",
        "the address in the request is not the sender's (--own-address-only)",
    ),
    (Refusal::RecordLimit, "max_records", "the database has no room for new names (--max-records)"),
    (
        Refusal::ClientLimit,
        "max_records_per_client",
        "the sender has created too many records (--max-records-per-client)",
    ),
    (
        Refusal::ReadOnlyPeer,
        "read_only_peer",
        "a server with read-only access offered records; add it with --partner to accept them",
    ),
    (
        Refusal::NotReplicable,
        "not_replicable",
        "the name or its scope would change in replication, so it cannot be in the database",
    ),
    (
        Refusal::ListFull,
        "list_full",
        "the list of addresses is full of static members or, for a sender that registers another \
         address than its own, of members that registered themselves",
    ),
];

/// Writes the log lines, and limits their rate.
#[derive(Debug, Default)]
pub(crate) struct SecurityLog {
    refusals: SortedMap<Refusal, LogLimiter>,
    /// The scope of the record whose changes are being reported.
    scope: Vec<u8>,
}

impl SecurityLog {
    /// Sets the scope, which may be empty, of the names in the following changes.
    pub(crate) fn set_scope(&mut self, scope: &[u8]) {
        scope.clone_into(&mut self.scope);
    }

    /// Logs `observation` if it is a refusal or a change. Names are shown in the code page `page`.
    pub(crate) fn write(&mut self, observation: &Observation, page: CodePage, now: SimTime) {
        let scope = (!self.scope.is_empty()).then(|| display(self.scope.escape_ascii()));
        match *observation {
            Observation::Refused { name, from, reason } => {
                if let Some(left_out) = self.refusals.entry(reason).or_default().admit(now)
                    && let Some((.., why)) = REFUSALS.iter().find(|(known, ..)| *known == reason)
                {
                    let name = name.map(|name| display(name.to_string_in(page)));
                    let left_out = (left_out > 0).then_some(left_out);
                    tracing::warn!(target: BULK, name, sender = %from, left_out, "refused: {why}");
                }
            }
            Observation::HolderChanged { name, old, new, source } => {
                let (cause, sender) = describe(source);
                let shown = |address: Option<Ipv4Addr>| {
                    address.map_or("none".into(), |address| address.to_string())
                };
                macro_rules! log {
                    () => {
                        tracing::info!(
                            target: BULK,
                            name = %name.to_string_in(page),
                            scope,
                            old_address = %shown(old),
                            new_address = %shown(new),
                            sender = sender.map(display),
                            "holder changed by {cause}"
                        )
                    };
                }
                // Each call site has its own rate limit, so new names and group members cannot
                // suppress the line for a name that passes from one holder to another.
                #[allow(clippy::if_same_then_else, reason = "the branches are separate call sites")]
                if old.and(new).is_some() && name.suffix() != Suffix::DOMAIN_CONTROLLERS {
                    log!();
                } else {
                    log!();
                }
            }
            Observation::RecordChanged { name, before, after, address, version, source } => {
                let (cause, sender) = describe(source);
                tracing::debug!(
                    name = %name.to_string_in(page),
                    scope,
                    address = (!address.is_unspecified()).then(|| display(address)),
                    sender = sender.map(display),
                    version = version.0,
                    "record {} by {cause}",
                    transition(before, after)
                );
            }
            _ => {}
        }
    }
}

/// Logs a warning for each setting that lets any computer change the database.
pub(crate) fn warn_of_open_access(options: &LiveOptions) {
    let settings = &options.settings;
    let mut addresses = [&settings.listen].into_iter().chain(&options.other_addresses);
    if let Some(listen) = addresses.find(|address| !address.is_loopback())
        && settings.allow_register.is_empty()
    {
        tracing::warn!(
            "{listen} is reachable from other computers; WINS has no authentication, so anyone \
             who can reach it can register names. Use --allow-register to restrict this"
        );
    }
    if settings.any_partner_writes {
        tracing::warn!(
            "--any-partner-writes lets servers that are not partners add or replace any record, \
             including static mappings and domain controller names"
        );
    }
}

/// Returns a description of the cause of a change, and its sender if it came from the network.
fn describe(source: ChangeSource) -> (&'static str, Option<Ipv4Addr>) {
    match source {
        ChangeSource::Client(sender) => ("a client", Some(sender)),
        ChangeSource::Peer(sender) => ("replication", Some(sender)),
        ChangeSource::Administrator => ("the administrator", None),
        ChangeSource::Maintenance => ("database maintenance", None),
    }
}

/// Describes a change of state as a past participle.
fn transition(before: Option<RecordState>, after: Option<RecordState>) -> &'static str {
    match (before, after) {
        (_, None) => "deleted",
        _ if before == after => "updated",
        (None, Some(RecordState::Active)) => "added",
        (_, Some(RecordState::Active)) => "reactivated",
        (_, Some(RecordState::Released)) => "released",
        (_, Some(RecordState::Tombstone)) => "tombstoned",
    }
}
