//! Names and descriptions of roles, elections, frames and events, for logs and traces.

use super::io::{BrowserEvent, BrowserRole, ElectionCause, ElectionGround, ElectionStep};
use super::wire::browse::FrameKind;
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
        ElectionCause::PreferredStarts => "it is a preferred master and has just started",
        ElectionCause::NoMaster => "it cannot find a master browser",
        ElectionCause::ClientUnanswered => "no master browser responds to its request for a list",
        ElectionCause::FetchFailed => "it cannot fetch the master browser's list",
        ElectionCause::MasterLeaves => "it is the master browser and is stopping",
        ElectionCause::TwoMasters => "it has detected another master browser",
        ElectionCause::ControllerChanged => "the domain's PDC has changed",
        ElectionCause::Forced => "an administrator requested the election",
    }
}

/// Describes a step in the election of `domain` as a phrase whose subject is the browser.
pub fn describe_election_step(step: ElectionStep, domain: &str) -> String {
    let by = |ground| match ground {
        ElectionGround::Criteria(own, other) => {
            format!("criteria {own:#010x} versus {other:#010x}")
        }
        ElectionGround::Uptime(own, other) => {
            let [own, other] = [own, other].map(|ms| SimDuration::from_millis(ms.into()));
            format!("equal criteria, uptime {own} versus {other}")
        }
        ElectionGround::Name => "equal criteria and uptime".into(),
    };
    match step {
        ElectionStep::Outranks(rival, ground) => {
            format!("outranks {} in the election for {domain}: {}", rival.text(), by(ground))
        }
        ElectionStep::Outranked(rival, ground) => {
            format!("loses the election for {domain} to {}: {}", rival.text(), by(ground))
        }
        ElectionStep::GivesUp => {
            format!("withdraws from the election for {domain}: its rival does not yield")
        }
        ElectionStep::Refused(by) => {
            format!("cannot register the master browser name of {domain}: refused by {by}")
        }
        ElectionStep::Won => format!("wins the election for {domain}"),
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
    OtherMaster => "another computer claims to be the master browser",
    DraftedAsMaster => "the master browser received a request to become a backup browser",
    IllegalDatagram => "the browser received an illegal datagram",
    PromotionFailed => "the browser could not become the master browser",
    ElectionAtStart => "the browser forced an election at startup",
    PromotionsFail => "the browser has repeatedly failed to become the master browser",
    FetchFailed => "the browse list could not be fetched from the master browser",
    BackupStops => "the backup browser is stopping after repeated failures",
}
