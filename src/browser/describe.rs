//! Names and descriptions of roles, elections, frames and events, for logs and traces.

use crate::io::{BrowserEvent, BrowserRole, ElectionCause, ElectionGround, ElectionStep};
use crate::wire::browse::FrameKind;
use winstorm_base::{SimDuration, enum_names};

enum_names! { BrowserRole {
    "master" => Master,
    "backup" => Backup,
    "potential" => Potential,
    "non-browser" => NonBrowser,
} }
enum_names! { ElectionCause {
    "preferred-starts" => PreferredStarts,
    "no-master" => NoMaster,
    "client-unanswered" => ClientUnanswered,
    "fetch-failed" => FetchFailed,
    "master-leaves" => MasterLeaves,
    "two-masters" => TwoMasters,
    "controller-changed" => ControllerChanged,
    "forced" => Forced,
} }
enum_names! { FrameKind {
    "host-announcement" => HostAnnouncement,
    "announcement-request" => AnnouncementRequest,
    "election" => RequestElection,
    "backup-list-request" => GetBackupListRequest,
    "backup-list-response" => GetBackupListResponse,
    "become-backup" => BecomeBackup,
    "domain-announcement" => DomainAnnouncement,
    "master-announcement" => MasterAnnouncement,
    "reset" => ResetState,
    "local-master-announcement" => LocalMasterAnnouncement,
    "lan-manager-announcement" => LanManAnnouncement,
} }

/// Returns the reason for an election as a clause whose subject is the calling host.
pub fn describe_election_cause(cause: ElectionCause) -> &'static str {
    match cause {
        ElectionCause::PreferredStarts => "it has started, and is meant to keep the list",
        ElectionCause::NoMaster => "it finds no master",
        ElectionCause::ClientUnanswered => "it wants a list, and no master answers",
        ElectionCause::FetchFailed => "it cannot fetch the master's list",
        ElectionCause::MasterLeaves => "it was master, and stops",
        ElectionCause::TwoMasters => "it has heard another master",
        ElectionCause::ControllerChanged => "the domain has another PDC",
        ElectionCause::Forced => "it is told to",
    }
}

/// Describes a step in the election of `domain` as a phrase whose subject is the browser.
pub fn describe_election_step(step: ElectionStep, domain: &str) -> String {
    let by = |ground| match ground {
        ElectionGround::Criteria(own, other) => {
            format!("criteria {own:#010x} against {other:#010x}")
        }
        ElectionGround::Uptime(own, other) => {
            let [own, other] = [own, other].map(|ms| SimDuration::from_millis(ms.into()));
            format!("equal criteria, uptime {own} against {other}")
        }
        ElectionGround::Name => "equal criteria and uptime".into(),
    };
    match step {
        ElectionStep::Outranks(rival, ground) => {
            format!("stands against {} in the election of {domain}: {}", rival.text(), by(ground))
        }
        ElectionStep::Outranked(rival, ground) => {
            format!("loses the election of {domain} to {}: {}", rival.text(), by(ground))
        }
        ElectionStep::GivesUp => {
            format!("gives the election of {domain} up: its rival does not yield")
        }
        ElectionStep::Refused(by) => format!("is refused the master's name of {domain} by {by}"),
        ElectionStep::Won => format!("has won the election of {domain}"),
    }
}

/// Defines `BrowserEvent::ALL` and `BrowserEvent::message` from one list of events. Because
/// `message` matches on every entry, the compiler rejects a list that omits an event.
macro_rules! events {
    ($($event:ident => $text:literal,)*) => {
        impl BrowserEvent {
            /// All events that a browser can log.
            pub const ALL: &[BrowserEvent] = &[$(BrowserEvent::$event),*];

            /// Returns the message of the event log entry.
            pub fn message(self) -> &'static str {
                match self { $(BrowserEvent::$event => $text,)* }
            }
        }
    };
}

events! {
    OtherMaster => "another computer claims to be master browser",
    DraftedAsMaster => "the master browser was told to become a backup",
    IllegalDatagram => "the browser got an illegal datagram",
    PromotionFailed => "the browser could not become master",
    ElectionAtStart => "a browser starts and forces an election",
    PromotionsFail => "the browser keeps failing to become master",
    FetchFailed => "the master's browse list could not be fetched",
    BackupStops => "the backup browser gives up",
}
