//! Roles, elections, frames and events in words.

use super::news::{BrowserPost, Electorate};
use crate::base::SimDuration;
use crate::browser::{
    BrowseFailure, BrowserEvent, BrowserRole, ElectionCause, ElectionGround, ElectionTurn,
};
use crate::scenario::parameters::words;
use crate::scenario::{WorldPlan, amounts};
use crate::sim::LogEntry;
use crate::wire::NetbiosName;
use crate::wire::browse::FrameKind;

words! { BrowserRole {
    "master" => Master,
    "backup" => Backup,
    "potential" => Potential,
    "non-browser" => NonBrowser,
} }
words! { ElectionCause {
    "preferred-starts" => PreferredStarts,
    "no-master" => NoMaster,
    "client-unanswered" => ClientUnanswered,
    "fetch-failed" => FetchFailed,
    "master-leaves" => MasterLeaves,
    "two-masters" => TwoMasters,
    "controller-changed" => ControllerChanged,
    "forced" => Forced,
} }
words! { FrameKind {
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

pub(crate) fn cause_in_words(cause: ElectionCause) -> &'static str {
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

pub(crate) fn turn_in_words(turn: ElectionTurn, domain: &str) -> String {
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
    match turn {
        ElectionTurn::Outranks(rival, ground) => {
            format!("stands against {} in the election of {domain}: {}", rival.text(), by(ground))
        }
        ElectionTurn::Outranked(rival, ground) => {
            format!("loses the election of {domain} to {}: {}", rival.text(), by(ground))
        }
        ElectionTurn::GivesUp => {
            format!("gives the election of {domain} up: its rival does not yield")
        }
        ElectionTurn::Refused(by) => format!("is refused the master's name of {domain} by {by}"),
        ElectionTurn::Won => format!("has won the election of {domain}"),
    }
}

/// `CORP on east`.
pub(super) fn electorate_in_words(plan: &WorldPlan, it: &Electorate) -> String {
    let scope = String::from_utf8_lossy(it.scope.as_bytes());
    let dot = if scope.is_empty() { "" } else { "." };
    format!("{}{dot}{scope} on {}", it.group.text(), plan.subnets[it.subnet.index()].name)
}

pub(super) fn role_in_words(post: &BrowserPost) -> &'static str {
    match post.role {
        BrowserRole::Master if post.is_domain_master => "master and domain master browser",
        BrowserRole::Master => "master browser",
        BrowserRole::Backup => "backup browser",
        BrowserRole::Potential => "a potential browser",
        BrowserRole::NonBrowser => "no browser",
    }
}

/// What the timeline says of another post: only masters and backups are news.
pub(super) fn change_in_words(
    plan: &WorldPlan,
    old: Option<&BrowserPost>,
    new: Option<&BrowserPost>,
) -> Option<String> {
    let [old, new] = [old, new].map(|post| post.filter(|post| post.keeps_list()));
    let of = electorate_in_words(plan, &new.or(old)?.electorate);
    match (old.map(role_in_words), new.map(role_in_words)) {
        (Some(old), Some(new)) => (old != new).then(|| format!("is {new} of {of}, and was {old}")),
        (Some(old), None) => Some(format!("is {old} of {of} no more")),
        (None, new) => Some(format!("is {} of {of}", new?)),
    }
}

pub(super) fn outcome_in_words(outcome: &Result<Vec<NetbiosName>, BrowseFailure>) -> String {
    match outcome {
        Ok(servers) => format!("sees {}", amounts::plural(servers.len(), "server")),
        Err(why) => format!("gets no list: {why}"),
    }
}

/// Makes the entry of each event, and the list of all, of one list that cannot forget any.
macro_rules! events {
    ($($event:ident => $words:literal,)*) => {
        pub(crate) fn log_entry(event: BrowserEvent) -> LogEntry {
            LogEntry::new(event as u16, match event { $(BrowserEvent::$event => $words,)* })
        }

        pub(super) fn events() -> Vec<LogEntry> {
            vec![$(log_entry(BrowserEvent::$event)),*]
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
