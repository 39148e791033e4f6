//! What follows from the plan of a WINS server: its defaults, rates, approximations and installation.

use super::keywords::Software;
use crate::keys::host::NetbiosKeys;
use crate::keys::servers::{PullPlan, PushPlan, WinsPlan, WinsPlanExt};
use crate::machines::nameserver::WinsInstall;
use crate::machines::wins::{
    OperatorAction, PULL_INTERVAL, Partner, WinsConfig, WinsProfile, WinsVersion,
};
use std::net::Ipv4Addr;
use winstorm_base::{EnumNames, SimDuration, keyword_of};
use winstorm_language::document::quoted_key;
use winstorm_scenario::{
    Approximation, HostProfile, Plan, ServiceDescription, ServiceRole, WorldPlan,
};
use winstorm_sim::HostId;

/// A marker in the plan that records that a scenario step changes the replication partners of this
/// WINS server.
pub(crate) struct NewPartners(pub HostId);

/// A marker in the plan that records that a scenario step makes `server` notify `partner`, or all partners.
pub(crate) struct ForcedPush {
    pub server: HostId,
    pub partner: Option<HostId>,
}

/// A marker in the plan for a WINS server whose `dns_proxy` could change the results.
#[derive(Debug)]
pub(super) struct UnsimulatedDnsProxy(pub HostId);

/// The WINS service of a standalone server, or of each node that can run a clustered one.
pub const WINS_SERVICE: ServiceDescription = ServiceDescription {
    process_name: Some(winstorm_registry::services::wins::SERVICE),
    role: Some(ServiceRole::NameServer),
    client_port: Some(winstorm_wire::name_service::PORT),
    exports_registry: true,
    reads_date: true,
};

/// The processor time of a registration at the published rate of 1,500 a minute.
///
/// Source: Windows 2000 Resource Kit, "How Many Servers To Use" (TechNet cc959251).
pub(crate) const PUBLISHED_REGISTRATION_TIME: SimDuration = SimDuration::from_millis(40);
/// The processor time of a query at the rate of 4,500 a minute, from the same source.
pub(crate) const PUBLISHED_QUERY_TIME: SimDuration = SimDuration::from_micros(13_333);

/// Returns whether the published rates apply to `server`. Those of Samba and of later versions of
/// Windows are not known.
pub(crate) fn has_published_rates(plan: &WorldPlan, server: HostId) -> bool {
    plan.wins_of(server).is_some_and(|wins| wins.profile.version <= WinsVersion::W2k)
}

/// Makes the published rates the defaults of the hosts that can run `server`, if they apply to it.
pub fn use_published_rates(plan: &mut WorldPlan, server: HostId) {
    if has_published_rates(plan, server) {
        let hosts = plan.server_hosts(&server).to_vec();
        for host in hosts {
            plan.set_default_times(host, PUBLISHED_REGISTRATION_TIME, PUBLISHED_QUERY_TIME);
        }
    }
}

/// Returns the path of a host's key. Unless the host has a value of its own, the path names the
/// whole entry that defines the host, so that a change applies to all hosts that are alike.
pub(crate) fn host_path(plan: &Plan, host: HostId, key: &str) -> String {
    let name = plan.name_of(host);
    let entry = plan.source.entry_of_host(name);
    format!("host.{}.{key}", quoted_key(entry.as_deref().unwrap_or(name)))
}

/// Returns the path of a key of a standalone or clustered server.
pub(crate) fn wins_path(plan: &Plan, server: HostId, key: &str) -> String {
    match plan.wins_cluster(server) {
        Some(cluster) => format!("{}.{key}", cluster.path),
        None => host_path(plan, server, &format!("{}.{key}", NetbiosKeys::WINS)),
    }
}

/// Returns the default WINS configuration for a host profile.
pub fn default_wins_plan(profile: HostProfile) -> WinsPlan {
    let plain_profile = wins_profile(profile);
    WinsPlan { profile: wins_profile(profile), plain_profile, ..WinsPlan::default() }
}

impl winstorm_language::ProfileDefaults for WinsProfile {
    fn defaults() -> Vec<(&'static str, WinsProfile)> {
        let mut profiles = HostProfile::map_all(|_, host| {
            host.why_unsupported("WINS").is_none().then(|| wins_profile(host))
        });
        for &software in Software::VALUES {
            if let Some(version) = software.samba_version() {
                profiles.push((keyword_of(software), WinsProfile::new(version, 0)));
            }
        }
        profiles
    }
}

/// Returns the results that depend on the servers for which Server 2003 stands in, in whole or in
/// part, on `dns proxy`, or on nmbd's reaction to a clock jump.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let servers = |version, applies: fn(HostProfile) -> bool| {
        let has_version =
            |host| plan.wins_of(host).is_some_and(|wins| wins.profile.version == version);
        let all = plan.wins_servers().filter(|&host| has_version(host));
        Vec::from_iter(all.filter(|&host| applies(plan.group_of(host).profile)))
    };
    let later = servers(WinsVersion::W2k3, |profile| matches!(profile, HostProfile::Later(_)));
    let nmbd = servers(WinsVersion::Nmbd, |_| true);
    let proxies = Approximation {
        hosts: plan.parts.of::<UnsimulatedDnsProxy>().iter().map(|proxy| proxy.0).collect(),
        reason: "dns proxy not simulated",
        metrics: vec!["lookup.".into(), "impact.".into()],
        conditions: &[],
    };
    let modeled =
        [(later, "WINS modeled as Server 2003"), (nmbd, "nmbd modeled in part as Server 2003")];
    let modeled = modeled.into_iter().filter(|(hosts, _)| !hosts.is_empty());
    let modeled = modeled.map(|(hosts, reason)| server_approximation(plan, hosts, reason));
    modeled.chain([proxies]).chain(super::samba::clock_approximation(plan)).collect()
}

/// Returns an approximation that marks the results about the databases of the servers `hosts`.
fn server_approximation(plan: &Plan, hosts: Vec<HostId>, reason: &'static str) -> Approximation {
    let shared = ["wins.", "replication.", "databases.", "fault.LABEL.convergence_time"];
    let own = hosts.iter().map(|&server| format!("server.{}.", plan.server_name(server)));
    let metrics = shared.map(String::from).into_iter().chain(own).collect();
    let conditions =
        &["databases_agree", "server_knows", "server_lacks", "record_count", "owner_known"];
    Approximation { hosts, reason, metrics, conditions }
}

fn wins_profile(profile: HostProfile) -> WinsProfile {
    let (version, sp) = match profile {
        HostProfile::Nt35 { sp } => (WinsVersion::Nt35, sp),
        HostProfile::Nt351 { sp } => (WinsVersion::Nt351, sp),
        HostProfile::Nt40 { sp } => (WinsVersion::Nt40, sp),
        HostProfile::W2k => (WinsVersion::W2k, 0),
        // Later Windows versions still have this server. Samba's servers are selected by
        // `software`, and profiles without a WINS server are rejected when the scenario is read.
        _ => (WinsVersion::W2k3, 0),
    };
    WinsProfile::new(version, sp)
}

/// Builds the description that the simulator needs to install a WINS service at `address`. The
/// description includes the configuration, the partners and the static mappings to enter at the
/// first start.
pub fn wins_install(plan: &WorldPlan, wins: &WinsPlan, address: Ipv4Addr) -> WinsInstall {
    let files = wins
        .static_files
        .iter()
        .map(|file| OperatorAction::ImportLmhosts { text: file.text.clone() });
    let statics = wins.statics.iter().cloned().map(OperatorAction::AddStatic);
    WinsInstall {
        code_page: plan.code_page,
        config: WinsConfig {
            address,
            profile: wins.profile.clone(),
            partners: partners_of(plan, &wins.pull_from, &wins.push_to),
        },
        plain_profile: wins.plain_profile.clone(),
        first_start: files.chain(statics).collect(),
        starts_after: wins.starts_after,
        clustered: false,
        has_file: wins.has_file,
        setup: wins.setup.clone(),
    }
}

/// Converts planned partners to the server's form: one entry per address, covering both directions.
pub(crate) fn partners_of(
    plan: &WorldPlan,
    pulls: &[PullPlan],
    pushes: &[PushPlan],
) -> Vec<Partner> {
    let mut partners: Vec<Partner> = Vec::new();
    for host in pulls.iter().map(|p| p.host).chain(pushes.iter().map(|p| p.host)) {
        let address = plan.server_address(host);
        if partners.iter().all(|known| known.address != address) {
            let pull = pulls.iter().find(|p| p.host == host).map(|p| p.settings.clone());
            let push = pushes.iter().find(|p| p.host == host).map(|p| p.settings.clone());
            partners.push(Partner { pull, push, ..Partner::both_ways(address, PULL_INTERVAL) });
        }
    }
    partners
}
