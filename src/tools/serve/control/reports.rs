//! The commands `status` and `partners`. Their cost does not depend on the number of records.

use super::export::seconds;
use super::target::Target;
use serde_json::{Value, json};
use winstorm_base::SimTime;
use winstorm_netbios::wins::replication::Withholding;

pub(super) fn status(target: &impl Target) -> Value {
    let core = target.wins().core();
    let settings = target.settings();
    let problems = target.problems();
    let owners = core
        .owner_versions()
        .map(|(owner, version)| json!({ "address": owner.address(), "version": version.0 }));
    let counters = &core.counters;
    let last_scavenging = counters.last.scavenging_admin.max(counters.last.scavenging_periodic);
    json!({
        "name": settings.name,
        "address": settings.listen,
        "program_version": env!("CARGO_PKG_VERSION"),
        "profile": settings.profile,
        "commit": if settings.strict { "strict" } else { "lazy" },
        "healthy": problems.is_empty(),
        "problems": problems,
        "withheld": withheld(target),
        "uptime_seconds": target.now().time.since(core.started).secs(),
        "records": core.names.len(),
        "owners": Value::from_iter(owners),
        "queries": counters.queries.ok + counters.queries.failed,
        "registrations": counters.registrations.unique + counters.registrations.group,
        "refreshes": counters.refreshes.unique + counters.refreshes.group,
        "releases": counters.releases.ok + counters.releases.failed,
        "conflicts": counters.conflicts.unique + counters.conflicts.group,
        "last_scavenging": last_scavenging.and_then(seconds),
    })
}

/// Lists the partners that do not get all records.
fn withheld(target: &impl Target) -> Vec<Value> {
    let mut entries = Vec::new();
    for status in target.wins().replication().partner_statuses() {
        let reason = match status.statics_withheld {
            None => continue,
            Some(Withholding::OnlyDynamic) => "only-dynamic",
            Some(Withholding::Samba) => "samba",
        };
        let partner = status.partner.address;
        entries.push(json!({ "partner": partner, "records": "static mappings", "reason": reason }));
    }
    entries
}

pub(super) fn partners(target: &impl Target) -> Value {
    let now = target.now().time;
    let ago = |time: Option<SimTime>| time.map(|time| now.since(time).secs());
    let partners = target.wins().replication().partner_statuses().map(|status| {
        let state = match status {
            _ if status.is_pulling => "pulling",
            _ if status.is_suspended => "suspended",
            _ if status.failed_pulls.is_some() || status.last_failure > status.last_success => {
                "failing"
            }
            _ if status.last_success.is_some() => "ok",
            _ => "unknown",
        };
        json!({
            "address": status.partner.address,
            "state": state,
            "only_dynamic": status.statics_withheld.is_some(),
            "seconds_since_pull": ago(status.last_success),
            "seconds_since_failure": ago(status.last_failure),
            "error": status.failed_pulls.map(|failed| failed.error.to_string()),
            "seconds_until_pull": status.next_pull.map(|time| time.since(now).secs()),
        })
    });
    json!({ "partners": Value::from_iter(partners) })
}
