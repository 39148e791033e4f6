//! The words for roles, electorates and browse results that the timeline, the conditions and the traces
//! share.

use crate::host::events::{BrowserStatus, Electorate};
use crate::machines::fetch::FetchedList;
use crate::machines::io::{BrowseFailure, BrowserRole};
use winstorm_scenario::{WorldPlan, amounts};

/// Describes an electorate (the hosts that elect one master browser) by its workgroup and subnet,
/// for example `CORP on east`.
pub(crate) fn describe_electorate(plan: &WorldPlan, electorate: &Electorate) -> String {
    let scope = String::from_utf8_lossy(electorate.scope.as_bytes());
    let dot = if scope.is_empty() { "" } else { "." };
    let network = electorate.unrouted.map_or(String::new(), |network| format!(" ({network})"));
    format!(
        "{}{dot}{scope} on {}{network}",
        electorate.group.text(),
        plan.subnets[electorate.subnet.index()].name
    )
}

pub(crate) fn describe_role(status: &BrowserStatus) -> &'static str {
    match status.role {
        BrowserRole::Master if status.is_domain_master => "master and domain master browser",
        BrowserRole::Master => "master browser",
        BrowserRole::Backup => "backup browser",
        BrowserRole::Potential => "a potential browser",
        BrowserRole::NonBrowser => "a non-browser",
    }
}

/// Describes a status change for the timeline. Returns `None` unless a master or backup role
/// begins, changes or ends.
pub(crate) fn describe_status_change(
    plan: &WorldPlan,
    old: Option<&BrowserStatus>,
    new: Option<&BrowserStatus>,
) -> Option<String> {
    let [old, new] = [old, new].map(|status| status.filter(|status| status.keeps_list()));
    let of = describe_electorate(plan, &new.or(old)?.electorate);
    match (old.map(describe_role), new.map(describe_role)) {
        (Some(old), Some(new)) => {
            (old != new).then(|| format!("changes from {old} to {new} of {of}"))
        }
        (Some(old), None) => Some(format!("is no longer {old} of {of}")),
        (None, new) => Some(format!("becomes {} of {of}", new?)),
    }
}

pub(crate) fn describe_browse_outcome(outcome: &Result<FetchedList, BrowseFailure>) -> String {
    match outcome {
        Ok(servers) => format!("sees {}", amounts::plural(servers.len(), "server")),
        Err(why) => format!("receives no browse list: {why}"),
    }
}
