//! The log lines that tell an administrator who changed a record and who was refused.

use super::log::LogLimiter;
use super::settings::Settings;
use std::net::Ipv4Addr;
use tracing::field::display;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_netbios::wins::{ChangeSource, Observation, RecordState, Refusal};
use winstorm_wire::CodePage;

/// Each reason for a refusal, with its label in the metrics and its explanation in the log.
pub(super) const REFUSALS: [(Refusal, &str, &str); 7] = [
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
];

/// The number of changes of holder that are all logged within one second. Beyond this number,
/// [`LogLimiter`] applies.
const HOLDER_LINES_PER_SECOND: u32 = 500;

/// Writes the log lines, and limits their rate.
#[derive(Debug, Default)]
pub(super) struct SecurityLog {
    refusals: SortedMap<Refusal, LogLimiter>,
    /// The end of the second in which `holder_lines` were written.
    second_ends: SimTime,
    holder_lines: u32,
    excess_holder_lines: LogLimiter,
}

impl SecurityLog {
    /// Logs `observation` if it is a refusal or a change. Names are shown in the code page `page`.
    pub(super) fn write(&mut self, observation: &Observation, page: CodePage, now: SimTime) {
        match *observation {
            Observation::Refused { name, from, reason } => {
                if let Some(left_out) = self.refusals.entry(reason).or_default().admit(now)
                    && let Some((.., why)) = REFUSALS.iter().find(|known| known.0 == reason)
                {
                    let name = name.map(|name| display(name.to_string_in(page)));
                    let left_out = (left_out > 0).then_some(left_out);
                    tracing::warn!(name, sender = %from, left_out, "refused: {why}");
                }
            }
            Observation::HolderChanged { name, old, new, source } if self.admit_holder(now) => {
                let (cause, sender) = describe(source);
                let shown = |it: Option<Ipv4Addr>| it.map_or("none".into(), |it| it.to_string());
                tracing::info!(
                    name = %name.to_string_in(page),
                    old_address = %shown(old),
                    new_address = %shown(new),
                    sender = sender.map(display),
                    "holder changed by {cause}"
                );
            }
            Observation::RecordChanged { name, before, after, address, version, source } => {
                let (cause, sender) = describe(source);
                tracing::debug!(
                    name = %name.to_string_in(page),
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

    /// Returns `true` if a change of holder may be logged now. Otherwise logs a rate-limited
    /// warning that lines are missing.
    fn admit_holder(&mut self, now: SimTime) -> bool {
        if now >= self.second_ends {
            (self.second_ends, self.holder_lines) = (now + SimDuration::from_secs(1), 0);
        }
        if self.holder_lines < HOLDER_LINES_PER_SECOND {
            self.holder_lines += 1;
            return true;
        }
        if let Some(left_out) = self.excess_holder_lines.admit(now) {
            tracing::warn!(
                left_out = (left_out > 0).then_some(left_out),
                "more than {HOLDER_LINES_PER_SECOND} changes of holder in one second; the rest are \
                 counted but not logged"
            );
        }
        false
    }
}

/// Logs a warning for each setting that lets any computer change the database.
pub(super) fn warn_of_open_access(settings: &Settings) {
    let listen = settings.listen;
    if !listen.is_loopback() && settings.allow_register.is_empty() {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_of_holder_are_all_logged_up_to_a_rate() {
        let mut log = SecurityLog::default();
        for second in [0, 1] {
            let now = SimTime::ZERO + SimDuration::from_secs(second);
            let lines = (0..2000).filter(|_| log.admit_holder(now)).count();
            assert_eq!(lines, HOLDER_LINES_PER_SECOND as usize);
        }
    }
}
