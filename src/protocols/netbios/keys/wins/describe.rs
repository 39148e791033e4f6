//! Text descriptions of WINS servers and their configuration.

use crate::keys::nbt::keywords::in_scope;
use crate::keys::servers::{PullPlan, PushPlan, WinsPlan, WinsPlanExt, name_of_address};
use crate::machines::wins::{PullPartner, PushPartner, StaticMapping, WinsVersion};
use winstorm_base::{SimTime, keyword_of};
use winstorm_scenario::amounts::{clock, plural, time};
use winstorm_scenario::{Describer, changes};

pub(crate) fn describe_mapping(describer: &Describer<'_>, mapping: &StaticMapping) -> String {
    let name = if mapping.exact { mapping.name.to_string() } else { mapping.name.text() };
    let name = name + &in_scope(&mapping.scope);
    let addresses = describer.addresses(&mapping.addresses);
    format!("{} {name} {addresses}", keyword_of(mapping.kind)).trim_end().to_string()
}

/// Describes a server's configuration, one line per setting.
pub fn server_lines(describer: &Describer<'_>, wins: &WinsPlan) -> Vec<String> {
    let mut lines = describe_partners(describer, &wins.pull_from, &wins.push_to);
    match wins.profile.version {
        WinsVersion::SambaAd => lines.insert(0, "software: samba-ad (domain controller)".into()),
        WinsVersion::Nmbd => lines.insert(0, "software: nmbd".into()),
        _ => {}
    }
    for mapping in &wins.statics {
        lines.push(format!("static mapping: {}", describe_mapping(describer, mapping)));
    }
    if !wins.profile.persona_non_grata.is_empty() {
        let owners = wins.profile.persona_non_grata.iter();
        let owners: Vec<_> = owners.map(|owner| name_of_address(describer, *owner)).collect();
        lines.push(format!("never pulls records owned by {}", owners.join(", ")));
    }
    lines.extend(wins.static_files.iter().map(|file| format!("imports {}", file.path)));
    if !wins.starts_after.is_zero() {
        lines.push(format!("starts {} after its host boots", time(wins.starts_after)));
    }
    if wins.has_file {
        lines.push("keeps its database in a redb file".into());
    }
    lines.extend(changes("", &wins.changed));
    lines
}

/// Describes a server's replication, one line per partner and direction.
pub(super) fn describe_partners(
    describer: &Describer<'_>,
    pull_from: &[PullPlan],
    push_to: &[PushPlan],
) -> Vec<String> {
    let name = |host| describer.plan.server_name(host);
    let pulls = pull_from.iter().map(|pull| describe_pull(&pull.settings, &name(pull.host)));
    let pushes = push_to.iter().map(|push| describe_push(&push.settings, &name(push.host)));
    let lines: Vec<String> = pulls.chain(pushes).collect();
    if lines.is_empty() { vec!["has no replication partners".to_string()] } else { lines }
}

/// Describes how a server pulls from the partner `host`.
fn describe_pull(pull: &PullPartner, host: &str) -> String {
    let mut text = format!("pulls from {host}");
    match pull.interval {
        Some(interval) => text.push_str(&format!(" every {}", time(interval))),
        None => text.push_str(" when notified"),
    }
    if let Some(at) = pull.first_at {
        text.push_str(&format!(", first at {}", clock(SimTime::ZERO + at)));
    }
    if !pull.at_start {
        text.push_str(", not at startup");
    }
    if pull.members_first {
        text.push_str(", with high precedence for its 1C members");
    }
    text
}

/// Describes how a server notifies the partner `host`.
fn describe_push(push: &PushPartner, host: &str) -> String {
    let mut text = format!("notifies {host}");
    match push.update_count {
        Some(count) => text.push_str(&format!(" after {}", plural(count as usize, "change"))),
        None => text.push_str(" on demand"),
    }
    if push.at_start {
        text.push_str(", at startup");
    }
    if push.on_address_change {
        text.push_str(", when an address changes");
    }
    if push.only_dynamic {
        text.push_str(", dynamic records only");
    }
    text
}
