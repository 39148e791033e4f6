//! Warnings about WINS configurations that are valid but documented as harmful, and about settings
//! that have no effect.
//!
//! Each warning about a harmful configuration cites the Knowledge Base article that describes it.

use super::keywords::{PullKeys, PushKeys, ServerKeys};
use super::plan::{ForcedPush, NewPartners};
use super::samba::warn_about_samba;
use crate::keys::assignments::{Assignee, NameAssignment};
use crate::keys::host::NetbiosKeys;
use crate::keys::nbt::plan::{AdditionalNames, NbtPlanExt};
use crate::keys::servers::{WinsPlan, WinsPlanExt};
use crate::machines::nbt::{NameUse, Role};
use crate::machines::wins::{MEMBERS_MAX, PeerRequest, PushPartner, StaticType, WinsProfile};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, Table};
use winstorm_scenario::PlanBuilder;
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The source of the rule that a partner is admitted only in the direction of its entry.
const BY_DIRECTION: &str = "MS-WINSRA 3.3.5.2";

/// Emits the WINS warnings for the finished plan.
pub(crate) fn warn_about_wins_servers(builder: &mut PlanBuilder<'_>) {
    for (host, table) in builder.unchanging_hosts() {
        warn_unused_partner_settings(builder, host, NetbiosKeys::read(table).server_table());
    }
    warn_overfull_1c_groups(builder);
    for (host, _) in builder.first_hosts() {
        let Some(wins) = builder.plan.own_wins(host).cloned() else { continue };
        warn_about_partners(builder, host, &wins);
        warn_about_statics(builder, host, &wins);
        warn_about_samba(builder, host, &wins);
        warn_split_registration(builder, host);
        warn_multihomed_wins_server(builder, host, &wins);
    }
}

/// Warns about a WINS server's replication settings that have no effect because they apply to none
/// of its partners.
pub fn warn_unused_partner_settings(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let Some(wins) = builder.plan.wins_of(host) else { return };
    let keys = ServerKeys::read(table);
    // An entry that sets its own value does not use the server-wide default.
    let uses_default = |entries: &[Item], own_key: &str| {
        !keys.partners.value.is_empty()
            || entries.iter().any(|entry| entry.keys().get(own_key).is_none())
    };
    let gets_partners_later =
        builder.plan.facts::<NewPartners>().any(|(_, partners)| partners.0 == host);
    let replicates = gets_partners_later
        || !(wins.pull_from.is_empty() && wins.push_to.is_empty())
        || !wins.profile.only_configured_partners;
    let pull_retries = keys.parameters.entry(WinsProfile::PULL_RETRIES);
    if replicates && wins.profile.pull_retry_step.is_some() {
        builder.warn_no_effect(pull_retries, "`pull_retry_step` is set");
    }
    let defaults = &keys.partner_defaults;
    if !uses_default(keys.pull_from.value, PullKeys::INTERVAL) {
        builder.warn_no_effect(defaults.pull_interval.entry, "no pull partner uses it");
    }
    if !uses_default(keys.push_to.value, PushKeys::AFTER_CHANGES) {
        builder.warn_no_effect(defaults.push_after_changes.entry, "no push partner uses it");
    }
    if !replicates {
        let associations = keys.parameters.entry(WinsProfile::PERSISTENT_ASSOCIATIONS);
        for entry in [pull_retries, keys.persona_non_grata.entry, associations] {
            builder.warn_no_effect(entry, "the server has no partners");
        }
    }
}

fn warn_citing_article(
    builder: &mut PlanBuilder<'_>,
    span: Span,
    message: String,
    hint: &str,
    article: &str,
) {
    let source = format!("see {article}");
    builder.out.warn(Diagnostic::new(span, message).hint(hint).note(source));
}

/// Warns about each `<1C>` group that has more than 25 members, whether or not they are domain
/// controllers.
///
/// A WINS record holds only 25 addresses, so different servers then list different members.
fn warn_overfull_1c_groups(builder: &mut PlanBuilder<'_>) {
    let lists = members_of_1c_groups(builder);
    for (name, members) in lists.into_iter().filter(|(_, all)| all.len() > MEMBERS_MAX) {
        let role = |host: &HostId| builder.plan.nbt_of(*host).map(|nbt| nbt.role);
        let controls =
            |host| matches!(role(host), Some(Role::BackupController | Role::PrimaryController));
        let what = if members.iter().all(controls) { "controllers" } else { "members" };
        let name = name.text();
        let count = members.len();
        let text = format!(
            "{name} has {count} {what}, but WINS stores at most {MEMBERS_MAX} addresses for a name"
        );
        let span = builder.span_of(*members.iter().nth(MEMBERS_MAX).expect("the list is too long"));
        warn_citing_article(
            builder,
            span,
            text,
            "some of them will always be missing from the list",
            "Q140064",
        );
    }
}

/// Returns the hosts that register each `<1C>` group with WINS.
fn members_of_1c_groups(builder: &PlanBuilder<'_>) -> SortedMap<NetbiosName, SortedSet<HostId>> {
    let mut lists: SortedMap<NetbiosName, SortedSet<HostId>> = SortedMap::new();
    let mut add = |name: NetbiosName, group: bool, host: HostId| {
        if group && name.suffix() == Suffix::DOMAIN_CONTROLLERS {
            lists.entry(name).or_default().insert(host);
        }
    };
    let registers = |host| builder.plan.uses_wins(host);
    // Building an identity is slow, and few hosts have more than a workstation's names.
    let additional = builder.plan.parts.of::<AdditionalNames>();
    let may_join = |host: &HostId| {
        additional.get(host.index()).is_some_and(|names| !names.extra.is_empty())
            || builder.plan.nbt_of(*host).is_some_and(|nbt| {
                matches!(nbt.role, Role::BackupController | Role::PrimaryController)
                    || !nbt.services.is_empty()
            })
    };
    for host in builder.plan.host_refs().filter(may_join) {
        let names = if registers(host) { builder.plan.identity(host).ok() } else { None };
        for own in names.iter().flat_map(|identity| identity.startup_names()) {
            add(own.name, own.kind == NameUse::Group, host);
        }
    }
    for (_, NameAssignment { name, group, holder }) in builder.plan.facts() {
        if let Assignee::Host(host) = holder {
            add(*name, *group && registers(*host), *host);
        }
    }
    lists
}

fn warn_about_partners(builder: &mut PlanBuilder<'_>, host: HostId, wins: &WinsPlan) {
    let span = builder.span_of(host);
    let own = builder.plan.server_name(host);
    // Clustered partners are not checked.
    let theirs = |other: HostId| builder.plan.own_wins(other);
    let knows_it = |other: &WinsPlan| other.pulls_from(host) || other.pushes_to(host);
    let mut found = Vec::new();
    for pull in &wins.pull_from {
        let Some(partner) = theirs(pull.host) else { continue };
        let other = builder.plan.server_name(pull.host);
        let is_served = partner.serves(host);
        if !is_served && knows_it(partner) {
            let text = format!("{own} pulls from {other}, which does not list it in `push_to`");
            found.push((text, "the pulls will be refused; add the missing entry", BY_DIRECTION));
        } else if !is_served {
            let text = format!("{own} pulls from {other}, which does not list it as a partner");
            found.push((
                text,
                "the pulls will be refused; configure the partnership on both servers",
                "Q137849",
            ));
        }
        let mut pushes = partner.push_to.iter();
        let notified = pushes.any(|push| push.host == host && push.settings.update_count.is_some());
        if pull.settings.interval.is_none() && pull.settings.first_at.is_none() && !notified {
            let text = format!("{own} pulls from {other} without an interval");
            found.push((
                text,
                "it will pull only when the service starts; set an interval",
                "Q147356",
            ));
        }
        let lives = wins.profile.renewal_interval + wins.profile.extinction_interval;
        if pull.settings.interval.is_some_and(|interval| interval >= lives) {
            let text =
                format!("{own} pulls from {other} so rarely that records can expire between pulls");
            found.push((
                text,
                "use a pull interval much shorter than the renewal and extinction intervals",
                "Q123171",
            ));
        }
    }
    for push in &wins.push_to {
        let Some(partner) = theirs(push.host) else { continue };
        if partner.admits(host, PeerRequest::Notification) {
            continue;
        }
        let other = builder.plan.server_name(push.host);
        let PushPartner { update_count, at_start, on_address_change, .. } = push.settings;
        if knows_it(partner) {
            let is_forced = builder.plan.facts::<ForcedPush>().any(|(_, step)| {
                step.server == host && step.partner.is_none_or(|partner| partner == push.host)
            });
            // An entry without a trigger only lets the other server pull.
            if update_count.is_some() || at_start || on_address_change || is_forced {
                let text = format!("{own} notifies {other}, which does not list it in `pull_from`");
                let hint = "the notifications will be refused; add the missing entry";
                found.push((text, hint, BY_DIRECTION));
            }
        } else {
            let text = format!("{own} notifies {other}, which does not list it as a partner");
            found.push((
                text,
                "nothing will replicate; configure the partnership on both servers",
                "Q137849",
            ));
        }
    }
    for (text, hint, article) in found {
        warn_citing_article(builder, span, text, hint, article);
    }
}

/// Warns about static mappings for hosts that also register the same name themselves. The server
/// refuses such a host's registration because of the mapping.
fn warn_about_statics(builder: &mut PlanBuilder<'_>, host: HostId, wins: &WinsPlan) {
    for mapping in wins.statics.iter().filter(|m| m.kind == StaticType::Unique) {
        let base = String::from_utf8_lossy(mapping.name.base()).into_owned();
        let Some(&holder) = builder.hosts_by_computer.get(&base) else { continue };
        let own = !mapping.exact || mapping.name.suffix() == Suffix::SERVER;
        if builder.plan.uses_wins(holder) && own {
            let server = builder.plan.server_name(host);
            let text =
                format!("{base} has a static mapping on {server}, but also registers itself");
            let hint =
                "its registration will be rejected if its address changes; delete the mapping";
            warn_citing_article(builder, builder.span_of(host), text, hint, "Q217199");
        }
    }
}

/// Warns that a WINS server with several adapters does not use all of them equally. Depending on
/// its version, the server listens, responds or replicates only on its first adapter.
fn warn_multihomed_wins_server(builder: &mut PlanBuilder<'_>, host: HostId, wins: &WinsPlan) {
    let own = &builder.plan.hosts[host.index()];
    let mut bound = own.interfaces.iter().filter(|i| i.bound);
    let Some(other) = bound.next().map(|adapter| adapter.address) else { return };
    let name = &own.name;
    let first = own.address;
    let profile = &wins.profile;
    let (text, hint, article) = if profile.serves_first_adapter {
        let text = format!("{name} serves WINS only at {first}, not at {other}");
        (text, "before NT 3.51 SP4, WINS binds only to the first adapter", "Q121003")
    } else if profile.answers_from_first_adapter {
        let text = format!("{name} responds from {first} even to requests sent to {other}");
        (
            text,
            "clients ignore responses from another address; NT 3.51 SP5 fixes the server",
            "Q152705",
        )
    } else {
        let text =
            format!("{name} serves WINS at {first} and {other}, but replicates only from {first}");
        (
            text,
            "partners must use the first adapter's address; discovery also uses only that adapter",
            "Q139380",
        )
    };
    warn_citing_article(builder, builder.span_of(host), text, hint, article);
}

/// Warns if a host that runs WINS registers its own names with another WINS server. The host's
/// names then end up split between the servers.
fn warn_split_registration(builder: &mut PlanBuilder<'_>, host: HostId) {
    let address = builder.plan.hosts[host.index()].address;
    let Some(nbt) = builder.plan.nbt_of(host) else { return };
    if nbt.server_addresses.iter().any(|server| *server != address) {
        let name = builder.plan.name_of(host);
        let text = format!("{name} runs WINS but registers its own names with another server");
        let hint = "a WINS server should list only itself in `nbt.servers`";
        warn_citing_article(builder, builder.span_of(host), text, hint, "Q150737");
    }
}
