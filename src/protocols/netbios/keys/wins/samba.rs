//! The selection of Samba's WINS servers in a scenario, and the diagnostics that concern only them.

use super::keywords::{PartnerKeys, PullKeys, PushKeys, ServerKeys};
use super::plan::UnsimulatedDnsProxy;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::{WinsPlan, WinsPlanExt};
use crate::machines::wins::WinsVersion;
use winstorm_base::SimDuration;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Span, Table};
use winstorm_language::tables::plugin_keys;
use winstorm_scenario::{Approximation, HostProfile, Plan, PlanBuilder, SetsClocks};
use winstorm_sim::HostId;

/// The keys of a partner entry that have an equivalent in Samba's `wins_config.ldb`.
pub const SAMBA_PARTNER_KEYS: [&str; 3] =
    [PartnerKeys::HOST, PullKeys::INTERVAL, PushKeys::AFTER_CHANGES];
/// The TTL that Windows clients request, in seconds. They refresh a name after half of it.
const WINDOWS_TTL: u32 = 300_000;

/// Returns the Samba server that `keys` select on a host with `profile`, or `None` for Microsoft's
/// server. `has_program` tells whether the host runs an external program.
pub(super) fn samba_server(
    profile: HostProfile,
    keys: &ServerKeys<'_>,
    has_program: bool,
) -> Option<WinsVersion> {
    if keys.software.is_present() {
        return keys.software.value?.samba_version();
    }
    // Any external program may be a replication partner.
    if has_program {
        return Some(WinsVersion::SambaAd);
    }
    if profile != HostProfile::Samba {
        return None;
    }
    let has_partners =
        keys.partners.is_present() || keys.pull_from.is_present() || keys.push_to.is_present();
    Some(if has_partners { WinsVersion::SambaAd } else { WinsVersion::Nmbd })
}

fn version_of(builder: &PlanBuilder<'_>, server: HostId) -> Option<WinsVersion> {
    builder.plan.own_wins(server).map(|wins| wins.profile.version)
}

/// Reports an error if one of `servers`, which are meant to replicate, is nmbd.
pub(super) fn refuse_nmbd(builder: &mut PlanBuilder<'_>, servers: &[HostId], span: Span) {
    let is_nmbd = |server: &&HostId| version_of(builder, **server) == Some(WinsVersion::Nmbd);
    if let Some(&server) = servers.iter().find(is_nmbd) {
        let name = builder.plan.server_name(server);
        let message = format!("`{name}` runs Samba's nmbd, which cannot replicate");
        let hint =
            format!("if `{name}` is a domain controller, set `wins.software = \"samba-ad\"`");
        builder.out.refuse(span, message, hint);
    }
}

/// If `server` is Samba, returns its partner `entry` without the keys that only Windows has, and
/// warns about those keys.
pub(super) fn without_windows_keys(
    builder: &mut PlanBuilder<'_>,
    server: HostId,
    entry: &Table,
) -> Option<Table> {
    if !version_of(builder, server)?.is_samba() {
        return None;
    }
    let mut supported = Table::default();
    for setting in &entry.entries {
        if SAMBA_PARTNER_KEYS.contains(&setting.key.as_str()) {
            supported.entries.push(setting.clone());
        } else {
            builder.warn_no_effect(Some(setting), "Samba has no such setting");
        }
    }
    Some(supported)
}

/// Warns about each partner whose static records would abort the pulls of the server `host`.
fn warn_about_static_records(builder: &mut PlanBuilder<'_>, host: HostId, wins: &WinsPlan) {
    let name = builder.plan.server_name(host);
    let span = builder.span_of(host);
    for pull in &wins.pull_from {
        let Some(source) = builder.plan.wins_of(pull.host) else { continue };
        let mut pushes = source.push_to.iter();
        let withholds = !source.profile.sends_statics
            || pushes.any(|push| push.host == host && push.settings.only_dynamic);
        if withholds || source.statics.is_empty() && source.static_files.is_empty() {
            continue;
        }
        let other = builder.plan.server_name(pull.host);
        let hint = if source.profile.version.is_samba() {
            "add static records without a `versionID` (`sends_statics = false`)"
        } else {
            "set `only_dynamic` for this partner on the other server"
        };
        let message = format!(
            "{name} will not replicate from {other}, because Samba aborts every pull at the first \
             static record"
        );
        builder.out.warn(Diagnostic::new(span, message).hint(hint));
    }
}

/// Warns about the harmful and the unsimulated behavior of the server `host`.
pub(super) fn warn_about_samba(builder: &mut PlanBuilder<'_>, host: HostId, wins: &WinsPlan) {
    let profile = &wins.profile;
    if profile.static_stops_pull {
        warn_about_static_records(builder, host, wins);
    }

    let name = builder.plan.server_name(host);
    let span = builder.span_of(host);
    let lifetime = profile.lifetime(WINDOWS_TTL);
    if profile.echoes_ttl && lifetime <= SimDuration::from_secs(WINDOWS_TTL.into()) / 2 {
        let message = format!("{name} keeps a name for {lifetime}, but does not tell its clients");
        let hint = "Windows clients refresh too late, so their names expire; raise `ttl_max`";
        builder.out.warn(Diagnostic::new(span, message).hint(hint));
    }
    if profile.dns_proxy && has_dns_server(builder) {
        let message = format!(
            "`dns proxy` on {name} is not simulated: in reality, its clients also resolve names \
             that only DNS has, and lose them with WINS unless they query DNS themselves"
        );
        let hint = "add such names to `statics`, and set `wins.dns_proxy = false`";
        builder.out.warn(Diagnostic::new(span, message.clone()).hint(hint).not_simulated());
        builder.plan.impact_caveats.push(message);
        builder.plan.parts.of_mut().push(UnsimulatedDnsProxy(host));
    }
}

fn has_dns_server(builder: &PlanBuilder<'_>) -> bool {
    builder.first_hosts().iter().any(|(_, host)| host.get(plugin_keys::DNS_SERVER).is_some())
}

/// Returns the results that are in doubt if a fault sets the clock of a simulated nmbd. The timers
/// of the real program follow the time of day, and those of the model do not.
pub(super) fn clock_approximation(plan: &Plan) -> Option<Approximation> {
    let runs_nmbd = |host| match plan.wins_of(host) {
        Some(wins) => wins.profile.version == WinsVersion::Nmbd,
        None => plan.nbt_of(host).is_some_and(|nbt| nbt.profile.daemon.is_some()),
    };
    let jumps = plan.faults.iter().flat_map(|fault| fault.what.facts.of::<SetsClocks>());
    jumps.flat_map(|jump| &jump.0).find(|&&host| runs_nmbd(host) && !plan.runs_program(host))?;
    Some(Approximation {
        // A name that expires or is lost affects every host that looks it up.
        hosts: plan.host_refs().collect(),
        reason: "nmbd differs after a clock jump; use program = \"nmbd\"",
        metrics: ["lookup.", "impact.", "wins.", "browse.", "browser."].map(String::from).into(),
        conditions: &[
            "answer",
            "hosts_resolve",
            "lookup_success",
            "lookup_time",
            "stale_answers",
            "wrong_answers",
            "registered",
            "server_knows",
            "server_lacks",
            "record_count",
            "master_browsers",
            "browser_role",
            "in_browse_list",
            "not_in_browse_list",
            "browse_lists_complete",
            "browse_succeeds",
            "browse_fails",
        ],
    })
}
