//! Reads, explains and installs the `browser` key of a host.

use super::checks::check_values;
use super::keywords::{BrowserHostKeys, KEYS};
use super::memory::browser_memory;
use super::plan::{BrowserPlanExt, ExternalBrowser};
use super::targets;
use crate::host::ports;
use crate::host::registry::{BrowserPlan, configured};
use crate::host::service::BrowserService;
use crate::machines::io::ElectionCause;
use crate::machines::profile::{
    BrowserConfig, BrowserProfile, BrowserVersion, DomainRole, MaintainServerList,
};
use crate::machines::wire::browse::FrameKind;
use std::sync::Arc;
use winstorm_base::EnumNames;
use winstorm_language::Keys;
use winstorm_language::document::Span;
use winstorm_language::grammar::ContributedKeys;
use winstorm_netbios::keys::assignments::{Assignee, NameAssignment};
use winstorm_netbios::keys::nbt::client_config::needs_netbt;
use winstorm_netbios::keys::nbt::plan::{AdditionalNames, NbtPlanExt};
use winstorm_netbios::nbt::{NameUse, Role};
use winstorm_registry::Registry;
use winstorm_registry::services::browser::READS;
use winstorm_scenario::{
    Approximation, EntityKind, ExplainSections, HostProfile, HostTarget, IdleService, KeywordMatch,
    MemoryUse, Plan, PlanBuilder, ReadPass, RegistryValues, Reported, ServiceDescription,
    ServiceRole, Setup, WorldBuilder, WorldPlan, amounts, changes,
};
use winstorm_sim::HostId;
use winstorm_wire::{NameError, NetbiosName, Suffix};

/// The host selector that a scenario uses to refer to all hosts that run the browser service.
const ALL: &str = "browsers";

pub(crate) struct BrowserSetup;

impl Setup for BrowserSetup {
    fn keys(&self) -> &'static [ContributedKeys] {
        KEYS
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        match pass {
            ReadPass::BeforeHosts | ReadPass::AfterHosts => {}
            ReadPass::Settings => read_browsers(builder),
            ReadPass::Checks => super::checks::check(builder),
        }
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        plan.browsers().next().is_some()
    }

    fn host_selectors(&self, plan: &WorldPlan) -> &'static [&'static str] {
        const NAMES: &[&str] =
            &[ALL, targets::ROLES[0].keyword, targets::ROLES[1].keyword, targets::ROLES[2].keyword];
        if plan.browsers().next().is_some() { NAMES } else { &[] }
    }

    fn select(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<Vec<HostId>> {
        if let Some(target) = targets::by_role(builder, text, span) {
            if target.is_ok() {
                builder.out.refuse(
                    span,
                    "browser roles are not known before the run starts",
                    "specify the hosts by name",
                );
            }
            return Some(Err(Reported));
        }
        (text == ALL).then(|| Ok(builder.plan.browsers().collect()))
    }

    fn target(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<HostTarget> {
        targets::by_role(builder, text, span)
    }

    fn may_refer_to(&self, text: &str, sort: EntityKind) -> bool {
        sort == EntityKind::Host
            && (text == ALL || targets::ROLES.iter().any(|role| text.starts_with(role.keyword)))
    }

    fn idle_services(&self, plan: &WorldPlan, host: HostId) -> Vec<IdleService> {
        let why = match plan.browser_of(host) {
            None => "the host does not take part in browsing; add `browser = true`",
            Some(own) if own.config.profile.nmbd => {
                "nmbd does not read the registry; use the keys of `browser` instead"
            }
            Some(_) => return Vec::new(),
        };
        READS.iter().map(|service| IdleService { service: service.name, why }).collect()
    }

    fn check_edit(
        &self,
        builder: &mut PlanBuilder<'_>,
        hosts: &[HostId],
        written: &RegistryValues<'_>,
    ) {
        if let Some(plan) = hosts.iter().find_map(|&host| builder.plan.browser_of(host).cloned()) {
            check_values(builder, &plan, written);
        }
    }

    fn placeholder_values(
        &self,
        plan: &WorldPlan,
        word: &str,
        _: Option<&str>,
    ) -> Option<Vec<String>> {
        let words = match word {
            "CAUSE" => ElectionCause::NAMES,
            "FRAME" => FrameKind::NAMES,
            "SUBNET" => {
                return Some(plan.subnets.iter().map(|subnet| subnet.name.clone()).collect());
            }
            _ => return None,
        };
        Some(words.iter().map(ToString::to_string).collect())
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        browser_memory(plan)
    }

    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {
        let rows = plan.by_group().filter_map(|(host, _)| {
            let who = &plan.group_of(host).name;
            let own = plan.browser_of(host)?;
            Some(vec![who.clone(), own.config.domain.text(), describe(plan, host, own)])
        });
        text.after_hosts.push(("browsers", rows.collect()));
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        let plan = builder.plan;
        for (host, own) in plan.host_refs().filter_map(|h| Some((h, plan.browser_of(h)?.clone()))) {
            ports::open_ports(builder.world);
            builder.world.add_streams(host, plan.group_of(host).hardware().tcp);
            let service = BrowserService::new(own, plan.name_of(host), plan.listed_as(host));
            builder.world.add_service(host, Box::new(service));
        }
        Ok(())
    }
}

/// Reads the `browser` key of every host entry.
fn read_browsers(builder: &mut PlanBuilder<'_>) {
    for (host, entry) in builder.first_hosts() {
        let keys = BrowserHostKeys::read(entry);
        if keys.is_enabled() {
            needs_netbt(builder, host, keys.browser.span());
            let plan = read(&builder.plan, host, &keys);
            for service in &READS {
                check_values(builder, &plan, &builder.service_values(host, service.name));
            }
            builder.plan.set_part_of_group(host, Arc::new(plan));
            // An external program takes the place of the simulated browser.
            if !builder.plan.runs_program(host) {
                let service = ServiceDescription {
                    process_name: Some(crate::host::service::SERVICE),
                    role: Some(ServiceRole::SubnetPeer),
                    ..ServiceDescription::default()
                };
                builder.plan.add_service_to_group(host, service);
            }
        }
    }
    for host in Vec::from_iter(builder.plan.browsers()) {
        plan_names(&mut builder.plan, host);
    }
    for host in
        Vec::from_iter(builder.plan.browsers().filter(|&host| builder.plan.runs_program(host)))
    {
        let own = ExternalBrowser(builder.plan.hosts[host.index()].subnet);
        builder.plan.parts.of_mut().push(own);
        builder.plan.remove_part_of_group::<Arc<BrowserPlan>>(host);
    }
}

fn read(plan: &WorldPlan, host: HostId, keys: &BrowserHostKeys<'_>) -> BrowserPlan {
    let settings = keys.settings();
    let in_domain = plan.nbt_of(host).map(|nbt| nbt.role).unwrap_or_default();
    let role = match in_domain {
        _ if settings.domain_master.value == Some(true) => DomainRole::PrimaryController,
        Role::Minimal | Role::Workstation => DomainRole::Workstation,
        Role::Server => DomainRole::Server,
        Role::BackupController => DomainRole::BackupController,
        Role::PrimaryController => DomainRole::PrimaryController,
    };
    let mut profile = profile_of(plan.group_of(host).profile, role);
    let changed = settings.parameters.apply(&mut profile);
    if in_domain == Role::Minimal {
        // A host without a server service has nothing to announce and cannot serve lists (Q134304).
        profile.hidden = true;
        profile.maintain_server_list = MaintainServerList::No;
    }
    let config = Arc::new(BrowserConfig { profile, domain: plan.workgroup_of(host) });
    let keys = keys.table().entries.iter().map(|entry| entry.key.clone()).collect();
    BrowserPlan { config, role, keys, changed }
}

/// Adds the names that a browser may register to the NetBT part of the plan.
fn plan_names(plan: &mut WorldPlan, host: HostId) {
    let domain = plan.workgroup_of(host);
    let names = [(domain.with_suffix(Suffix::LOCAL_MASTER), false), (NetbiosName::MSBROWSE, true)];
    let holder = Assignee::Host(host);
    plan.parts.of_mut().extend(names.map(|(name, group)| NameAssignment { name, group, holder }));
    // A Samba domain master need not be a domain controller. A PDC already has the `<1B>` name.
    let is_pdc = plan.nbt_of(host).is_some_and(|nbt| nbt.role == Role::PrimaryController);
    if !is_pdc
        && plan
            .browser_of(host)
            .is_some_and(|browser| browser.role == DomainRole::PrimaryController)
    {
        let more = &mut plan.parts.of_mut::<AdditionalNames>()[host.index()];
        more.extra.push((domain.with_suffix(Suffix::DOMAIN_MASTER), NameUse::Unique));
    }
}

impl winstorm_language::ProfileDefaults for BrowserProfile {
    fn defaults() -> Vec<(&'static str, BrowserProfile)> {
        let mut profiles =
            HostProfile::map_all(|_, host| Some(profile_of(host, DomainRole::Workstation)));
        let nt40 = |role| profile_of(HostProfile::Nt40 { sp: 6 }, role);
        profiles.push(("nt40 in a server role", nt40(DomainRole::Server)));
        profiles.push(("nt40 as a domain controller", nt40(DomainRole::BackupController)));
        profiles
    }
}

fn profile_of(host: HostProfile, role: DomainRole) -> BrowserProfile {
    let (version, service_pack) = version_of(host);
    let mut profile = BrowserProfile::new(version, service_pack, role);
    if let HostProfile::Later(later) = host {
        profile.os_version = later.version;
    }
    profile
}

/// Returns the results that depend on the browsers for which XP or Server 2003 stands in.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let is_later = |host: &HostId| matches!(plan.group_of(*host).profile, HostProfile::Later(_));
    vec![Approximation {
        hosts: plan.browsers().filter(is_later).collect(),
        reason: "browser modeled as XP or Server 2003",
        metrics: vec!["browse.".into(), "browser.".into()],
        conditions: &[
            "master_browsers",
            "browser_role",
            "in_browse_list",
            "not_in_browse_list",
            "browse_lists_complete",
            "browse_succeeds",
            "browse_fails",
            "frames_sent",
        ],
    }]
}

fn version_of(profile: HostProfile) -> (BrowserVersion, u8) {
    match profile {
        HostProfile::Wfw => (BrowserVersion::Wfw, 0),
        HostProfile::W95 => (BrowserVersion::W95, 0),
        HostProfile::W98 => (BrowserVersion::W98, 0),
        HostProfile::Nt35 { sp } => (BrowserVersion::Nt35, sp),
        HostProfile::Nt351 { sp } => (BrowserVersion::Nt351, sp),
        HostProfile::Nt40 { sp } => (BrowserVersion::Nt40, sp),
        HostProfile::W2k => (BrowserVersion::W2k, 0),
        HostProfile::Later(later) if later.is_server() => (BrowserVersion::W2k3, 0),
        HostProfile::Xp | HostProfile::Later(_) => (BrowserVersion::Xp, 0),
        HostProfile::W2k3 => (BrowserVersion::W2k3, 0),
        HostProfile::Samba => (BrowserVersion::Samba, 0),
    }
}

/// Describes the role and announcement settings with which a host's browser first starts, for the
/// plan's explanation. Values from the host's registry files are taken into account.
fn describe(plan: &Plan, host: HostId, own: &BrowserPlan) -> String {
    let mut registry = Registry::with_hives();
    for file in &plan.group_of(host).registry {
        registry.apply(&file.contents);
    }
    let profile = &configured(own, Some(&registry)).profile;
    let with_level = |what| format!("{what}, OS level {}", profile.os_level);
    let part = match profile.maintain_server_list {
        MaintainServerList::No => "never a browser".to_string(),
        _ if own.role == DomainRole::PrimaryController => with_level("domain master"),
        _ if profile.preferred_master == Some(true) => with_level("preferred master"),
        MaintainServerList::Yes if !profile.nmbd => with_level("backup or master"),
        MaintainServerList::Yes | MaintainServerList::Auto => with_level("potential browser"),
    };
    let line = if profile.hidden {
        format!("{part}, hidden")
    } else {
        format!("{part}, announces itself every {}", amounts::time(profile.announce))
    };
    changes("", &own.changed).into_iter().fold(line, |line, more| format!("{line}\n{more}"))
}
