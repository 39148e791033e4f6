//! Checks that need the finished plan: impossible domain masters, and keys that have no effect.

use super::keywords::{BrowserHostKeys, BrowserKeys};
use super::plan::BrowserPlanExt;
use crate::host::registry::{BrowserPlan, IgnoredValue, read};
use crate::machines::profile::{BrowserProfile, DomainRole, MaintainServerList};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Table, Toml};
use winstorm_netbios::keys::host::NetbiosKeys;
use winstorm_netbios::keys::nbt::keywords::ClientKeys;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::nbt::Role;
use winstorm_registry::services::browser::{self, READS};
use winstorm_scenario::{Boot, PlanBuilder, RegistryValues, known_key};
use winstorm_sim::HostId;

/// Keys that apply only to nmbd.
const NMBD_KEYS: &[&str] = &[
    BrowserProfile::ANNOUNCES_AFTER_LOSING,
    BrowserProfile::MASTER_CHECK,
    BrowserProfile::STUCK_AFTER_REFUSAL,
];
/// Keys that apply only to Windows elections and backup browsers.
const WINDOWS_BROWSER_KEYS: &[&str] = &[
    BrowserProfile::FIRST_DOMAIN_PERIODS,
    BrowserProfile::MASTER_DELAY,
    BrowserProfile::BACKUP_DELAY,
    BrowserProfile::POTENTIAL_DELAY,
    BrowserProfile::WINNER_SLOWS_DOWN,
    BrowserProfile::ELECTS_BY_SECONDS,
    BrowserProfile::OPENS_WITH_EMPTY_FRAME,
    BrowserProfile::FIRST_MASTER_ANNOUNCEMENT,
    BrowserProfile::SERVERS_PER_BACKUP,
    BrowserProfile::BACKUPS_MAX,
    BrowserProfile::ALONE_BELOW,
    BrowserProfile::BACKUP_PERIODICITY,
    BrowserProfile::SEARCH_TRIES,
    BrowserProfile::SEARCH_WAIT,
    BrowserProfile::ELECTS_AT_SHUTDOWN,
];
/// Keys that apply only to Windows announcements and browse clients.
const WINDOWS_SERVER_KEYS: &[&str] = &[
    BrowserProfile::BACKUP_LIST_WAIT,
    BrowserProfile::REPEATS_TOKEN,
    BrowserProfile::ASKS_OWN_DOMAIN_MASTER,
];
/// Keys that apply only to hosts that can be elected.
const BROWSER_KEYS: &[&str] = &[
    BrowserProfile::PREFERRED_MASTER,
    BrowserProfile::OS_LEVEL,
    BrowserProfile::MASTER_PERIODICITY,
    BrowserProfile::INJECTED_BUGS,
    BrowserProfile::MAX_TTL,
    BrowserProfile::ASKS_CONTROLLERS,
    BrowserProfile::COMMENT_MAX,
    BrowserProfile::LISTED_NAME_MAX,
    BrowserProfile::DROPS_BACKUP_LIST_REQUESTS,
    BrowserProfile::REFUSE_RESET,
];
/// Keys that apply only to hosts that run a server service.
const SERVER_KEYS: &[&str] = &[
    BrowserProfile::MAINTAIN_SERVER_LIST,
    BrowserProfile::HIDDEN,
    BrowserProfile::COMMENT,
    BrowserProfile::ANNOUNCE,
    BrowserProfile::FIRST_PERIODS,
    BrowserProfile::LM_ANNOUNCE,
];

pub(crate) fn check(builder: &mut PlanBuilder<'_>) {
    for (host, entry) in builder.first_hosts() {
        let keys = BrowserHostKeys::read(entry).settings();
        let nbt = entry.inner(NetbiosKeys::NBT);
        domain_master(builder, host, &keys, nbt);
        long_comment(builder, &keys);
        unelected_master(builder, host, nbt);
    }
    for (host, entry) in builder.unchanging_hosts() {
        warn_unused_keys(builder, host, &BrowserHostKeys::read(entry).settings());
    }
    two_primaries(builder);
}

/// Rejects a server comment longer than 255 bytes. Shorter comments are accepted even if Windows
/// masters would drop the announcement, because a scenario may test that behaviour (Q231312).
fn long_comment(builder: &mut PlanBuilder<'_>, keys: &BrowserKeys<'_>) {
    let Some(comment) = keys.parameters.entry(BrowserProfile::COMMENT) else { return };
    if comment.node.text().is_some_and(|text| text.len() > u8::MAX.into()) {
        let hint = "the limit is 255 bytes; Windows master browsers accept only 48 (Q231312)";
        builder.out.refuse(comment.node.span, "this comment is too long", hint);
    }
}

/// Rejects a `domain_master` key that contradicts the host's domain, role or version.
fn domain_master(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    keys: &BrowserKeys<'_>,
    client: &Table,
) {
    let (Some(own), Some(nbt)) = (builder.plan.browser_of(host), builder.plan.nbt_of(host)) else {
        return;
    };
    let has_domain = client.get(ClientKeys::DOMAIN).is_some();
    let (message, hint) = match (keys.domain_master.value, nbt.role == Role::PrimaryController) {
        (Some(true), false) if !has_domain => {
            ("a domain master browser must belong to a domain", "add `nbt.domain`")
        }
        (Some(true), false) if !own.config.profile.nmbd => (
            "on Windows, only the PDC can be the domain master browser",
            "set `nbt.role = \"pdc\"`; the IsDomainMaster registry value corresponds to \
             `preferred_master` (Q136712)",
        ),
        (Some(false), true) => {
            ("a PDC is always the domain master browser", "give the host a different `nbt.role`")
        }
        _ => return,
    };
    builder.out.refuse(keys.domain_master.span(), message, hint);
}

/// Reports a host that sets `nbt.local_master` where a simulated browser would conflict with it.
///
/// The key registers the master browser's names without running a browser, and is meant for
/// scenarios without browsers. It is an error if the host itself runs a browser, and a warning if
/// another host of its workgroup on the subnet does.
fn unelected_master(builder: &mut PlanBuilder<'_>, host: HostId, nbt: &Table) {
    let plan = &builder.plan;
    let Some(entry) = nbt.entry(ClientKeys::LOCAL_MASTER) else { return };
    if !matches!(entry.node.value, Toml::Switch(true)) {
        return;
    }
    let span = entry.key_span;
    let hint = "remove `local_master`; use `browser = { preferred_master = true }` to favor a host in \
         elections";
    if plan.browser_of(host).is_some() {
        let message =
            "`local_master` cannot be combined with `browser`, which elects the master browser";
        return builder.out.refuse(span, message, hint);
    }
    let subnet = plan.hosts[host.index()].subnet;
    let mut near =
        plan.browsers().filter(|other| plan.hosts[other.index()].address_on(subnet).is_some());
    if let Some(other) = near.find(|&other| plan.workgroup_of(other) == plan.workgroup_of(host)) {
        let [holder, other] = [host, other].map(|host| plan.name_of(host));
        let message = format!(
            "`{holder}` maintains no browse list but holds the <1D> name that `{other}` needs"
        );
        builder.out.warn(Diagnostic::new(span, message).hint(hint));
    }
}

fn warn_unused_keys(builder: &mut PlanBuilder<'_>, host: HostId, keys: &BrowserKeys<'_>) {
    let Some(own) = builder.plan.browser_of(host).cloned() else { return };
    let profile = &own.config.profile;
    let has_server = builder.plan.nbt_of(host).is_some_and(|nbt| nbt.role != Role::Minimal);
    let is_electable = profile.maintain_server_list != MaintainServerList::No;
    for key in own.keys.iter().map(String::as_str) {
        let is_in = |lists: &[&[&str]]| lists.iter().any(|list| list.contains(&key));
        let why = if !profile.nmbd && is_in(&[NMBD_KEYS]) {
            "this setting applies only to Samba"
        } else if profile.nmbd && is_in(&[WINDOWS_BROWSER_KEYS, WINDOWS_SERVER_KEYS]) {
            "nmbd uses its own timers and has no backup browsers"
        } else if !has_server && is_in(&[SERVER_KEYS]) {
            "the host does not run the Server service"
        } else if !is_electable && is_in(&[BROWSER_KEYS, WINDOWS_BROWSER_KEYS]) {
            "the host never acts as a browser"
        } else if own.role < DomainRole::BackupController
            && key == BrowserProfile::DEAF_AFTER_PROMOTION
        {
            "the host is not a domain controller"
        } else {
            continue;
        };
        builder.warn_no_effect(keys.parameters.entry(key), why);
    }
}

/// Reports two PDCs in one domain.
///
/// This is only a warning: a scenario may be about the conflict, and Samba's guide describes such a standby.
fn two_primaries(builder: &mut PlanBuilder<'_>) {
    let plan = &builder.plan;
    let mut first = SortedMap::new();
    let mut reported = SortedSet::new();
    let is_master = |host| {
        plan.browser_of(host).is_some_and(|browser| browser.role == DomainRole::PrimaryController)
    };
    for host in plan.host_refs().filter(|host| plan.hosts[host.index()].boot != Boot::Off) {
        let Some(nbt) = plan.nbt_of(host).filter(|nbt| nbt.domain.is_some()) else { continue };
        if nbt.role != Role::PrimaryController && !is_master(host) {
            continue;
        }
        let other = *first.entry((nbt.domain, &nbt.scope)).or_insert(host);
        let span = builder.span_of(host);
        if other == host || !reported.insert(span) {
            continue;
        }

        let one = plan.name_of(other);
        let two = plan.name_of(host);
        let of = plan.domain_name(nbt.domain);
        let what =
            if nbt.role == Role::PrimaryController { "PDC" } else { "domain master browser" };
        let diagnostic =
            Diagnostic::new(span, format!("`{one}` and `{two}` are both the {what} of {of}"))
                .hint(format!("only one host can hold the name {of}<1B>"));
        builder.out.warn(diagnostic);
    }
}

/// Warns about registry values that are invalid or have no effect.
pub(crate) fn check_values(
    builder: &mut PlanBuilder<'_>,
    plan: &BrowserPlan,
    text: &RegistryValues<'_>,
) {
    builder.warn_unusable_values(text.origin, &browser::read(&text.registry).diagnostics);
    for service in &READS {
        builder.warn_unread_values(text, service);
    }
    for IgnoredValue { key, name, why } in read(plan, &text.registry).ignored {
        let message = format!("`{name}` has no effect");
        let warning = builder.registry_diagnostic(text.origin, &known_key(key), name, message);
        builder.out.warn(warning.hint(why));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_listed_keys_exist() {
        let lists =
            [NMBD_KEYS, WINDOWS_BROWSER_KEYS, WINDOWS_SERVER_KEYS, BROWSER_KEYS, SERVER_KEYS];
        for name in lists.concat() {
            assert!(BrowserKeys::KEYS.iter().any(|key| key.name == name), "{name}");
        }
    }
}
