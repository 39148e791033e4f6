//! The hooks that read, describe and install NetBT and WINS, which form one service of a host.

use super::host::NetbiosKeys;
use super::nbt::client_config::{
    DomainListKeys, HostNameKeys, add_client, add_names, check_client_edit, needs_netbt,
    read_client, read_domain, read_domains,
};
use super::nbt::describe::{client_lines, domains, more_names};
use super::nbt::plan::{NbtPlan, NbtPlanExt};
use super::nbt::possible_holders::NameHoldersExt;
use super::nbt::warnings::warn_about_clients;
use super::servers::WinsPlanExt;
use super::wins::describe::server_lines;
use super::wins::memory::wins_memory;
use super::wins::plan::{WINS_SERVICE, use_published_rates, wins_install};
use super::wins::registry::check_server_edit;
use super::wins::server_config::{add_wins_server, read_wins_server};
use super::wins::warnings::warn_about_wins_servers;
use crate::host::{install_names, open_ports};
use crate::machines::nameserver::NbtInstall;
use crate::machines::nbt::Identity;
use std::sync::Arc;
use winstorm_language::Keys;
use winstorm_language::document::{Span, Table, text_node};
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_registry::services::{netbt, wins};
use winstorm_scenario::{
    Describer, EntityKind, EntryDescription, ExplainSections, IdleService, KeywordMatch, MemoryUse,
    NameServer, Plan, PlanBuilder, ReadPass, RegistryValues, Reported, ServiceDescription,
    ServiceRole, Setup, WorldBuilder, WorldPlan, host_row,
};
use winstorm_sim::HostId;
use winstorm_wire::NameError;

const KEYS: &[ContributedKeys] = &[
    ContributedKeys { to: "a scenario", after: ScenarioKeys::ROUTER, keys: DomainListKeys::KEYS },
    ContributedKeys { to: "a host", after: HostKeys::ON, keys: NetbiosKeys::KEYS },
    ContributedKeys { to: "a host", after: HostKeys::COMPUTER, keys: HostNameKeys::KEYS },
];

/// The two spellings of the selector for all hosts that run their own WINS server.
const SERVERS: [&str; 2] = ["wins-servers", "wins servers"];

pub(crate) struct NameSetup;

impl Setup for NameSetup {
    fn keys(&self) -> &'static [ContributedKeys] {
        KEYS
    }

    fn entity_kind_of(&self, table: &str) -> Option<EntityKind> {
        (table == DomainListKeys::DOMAIN).then_some(EntityKind::HostContainer)
    }

    fn describe_entry(&self, host: &Table) -> EntryDescription {
        let is_individual = NetbiosKeys::read(host).runs_wins();
        EntryDescription { is_individual, ..EntryDescription::default() }
    }

    fn read_host(&self, builder: &mut PlanBuilder<'_>, host: HostId, entry: &Table, number: &str) {
        let keys = NetbiosKeys::read(entry);
        if keys.runs_wins() {
            add_wins_server(builder, host, entry, &keys);
        }
        if keys.has_netbt() {
            add_client(builder, host, entry);
        }
        add_names(builder, host, &HostNameKeys::read(entry), number);
        let group = builder.plan.hosts[host.index()].group;
        let is_client = !keys.runs_wins() && builder.plan.nbt_of(host).is_some();
        builder.plan.groups[group.index()].are_clients |= is_client;
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        match pass {
            ReadPass::BeforeHosts => read_domains(builder),
            ReadPass::AfterHosts => {}
            ReadPass::Settings => {
                for (host, table) in builder.first_hosts() {
                    let keys = NetbiosKeys::read(table);
                    read_client(builder, host, keys.client_table());
                    describe_services(&mut builder.plan, host);
                    let Some(mut wins) = builder.plan.own_wins(host).cloned() else { continue };
                    read_wins_server(builder, [host; 2], &mut wins, keys.server_table());
                    builder.plan.set_part_of_group(host, wins);
                }
            }
            ReadPass::Checks => {
                warn_about_clients(builder);
                warn_about_wins_servers(builder);
            }
        }
    }

    fn host_selectors(&self, _: &WorldPlan) -> &'static [&'static str] {
        &[SERVERS[0], "domain NAME"]
    }

    fn select(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<Vec<HostId>> {
        if SERVERS.contains(&text) {
            let all = builder.plan.host_refs();
            return Some(Ok(all.filter(|&host| builder.plan.own_wins(host).is_some()).collect()));
        }
        let domain = read_domain(builder, &text_node(text.strip_prefix("domain ")?.trim(), span));
        Some(domain.map(|domain| builder.plan.members_of(domain).collect()).ok_or(Reported))
    }

    fn may_refer_to(&self, text: &str, kind: EntityKind) -> bool {
        SERVERS.contains(&text) && matches!(kind, EntityKind::Host | EntityKind::HostComposite)
    }

    fn check_workload_hosts(&self, builder: &mut PlanBuilder<'_>, hosts: &[HostId], span: Span) {
        if let Some(&host) = hosts.iter().find(|&&host| !builder.plan.can_resolve_names(host)) {
            needs_netbt(builder, host, span);
        }
    }

    fn idle_services(&self, plan: &WorldPlan, host: HostId) -> Vec<IdleService> {
        let mut idle = Vec::new();
        // A cluster node is exempt, because checkpoints carry the values from node to node.
        if plan.own_wins(host).is_none() && plan.failover_set_of(host).is_none() {
            let why = "the host does not run WINS; add `wins = true`";
            idle.push(IdleService { service: wins::SERVICE, why });
        }
        if plan.nbt_of(host).is_none() {
            let why = "NetBIOS over TCP/IP is disabled on the host";
            idle.push(IdleService { service: netbt::SERVICE, why });
        }
        idle
    }

    fn check_edit(
        &self,
        builder: &mut PlanBuilder<'_>,
        hosts: &[HostId],
        written: &RegistryValues<'_>,
    ) {
        check_client_edit(builder, hosts, written);
        check_server_edit(builder, hosts, written);
    }

    fn placeholder_values(
        &self,
        plan: &WorldPlan,
        word: &str,
        _: Option<&str>,
    ) -> Option<Vec<String>> {
        (word == "SERVER").then(|| plan.wins_servers().map(|s| plan.server_name(s)).collect())
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        let caches = plan.sum_over_hosts(|host| plan.nbt_of(host).is_some().into());
        let caches = plan.has_lookups().then(|| MemoryUse::new("name caches", caches, 700));
        wins_memory(plan).into_iter().chain(caches).collect()
    }

    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {
        let describer = &Describer { plan };
        let mut servers = Vec::new();
        for (host, hosts) in plan.by_group() {
            if let Some(wins) = plan.own_wins(host) {
                let mut lines = server_lines(describer, wins);
                lines.extend(client_lines(describer, host, "its NetBT client has"));
                servers.push(host_row(plan, host, lines));
            } else {
                let lines = text.host_lines.entry(hosts[0].group).or_default();
                lines.extend(client_lines(describer, host, ""));
                lines.extend(more_names(describer, host, hosts.len()));
            }
        }
        text.before_hosts.extend([("domains", domains(plan)), ("WINS servers", servers)]);
        text.needs_code_page |= plan.has_non_ascii_names();
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        let plan = builder.plan;
        open_ports(builder.world);
        for (first, hosts) in plan.by_group().filter(|&(first, _)| !plan.runs_program(first)) {
            let shared = plan.nbt_of(first).map(shared_client);
            for (host, own) in (first.0..).map(HostId).zip(hosts) {
                let nbt =
                    shared.as_ref().map(|client| plan.identity(host).map(client)).transpose()?;
                let wins = plan.own_wins(host).map(|wins| wins_install(plan, wins, own.address));
                let wins = wins.map(|wins| (wins, plan.group_of(host).hardware()));
                let path = format!("host/{}", own.name);
                install_names(builder.world, host, &path, nbt, wins, builder.sched);
            }
        }
        Ok(())
    }
}

/// Describes the WINS proxy, nmbd and the standalone WINS server of the group of `host`.
fn describe_services(plan: &mut WorldPlan, host: HostId) {
    // An external program takes their place.
    if plan.runs_program(host) {
        return;
    }
    if plan.nbt_of(host).is_some_and(|nbt| nbt.profile.proxy) {
        let proxy = ServiceDescription {
            role: Some(ServiceRole::Resolver),
            client_port: Some(winstorm_wire::name_service::PORT),
            ..ServiceDescription::default()
        };
        plan.add_service_to_group(host, proxy);
    }
    if plan.nbt_of(host).is_some_and(|nbt| nbt.profile.daemon.is_some()) {
        // The real nmbd reads the date, so a clock jump gets a caveat and is not called harmless.
        let nmbd = ServiceDescription { reads_date: true, ..ServiceDescription::default() };
        plan.add_service_to_group(host, nmbd);
    }
    // A WINS server is configured individually, so `host` is the whole group.
    if plan.own_wins(host).is_some() {
        plan.add_service_to_group(host, WINS_SERVICE);
        use_published_rates(plan, host);
        let server = NameServer {
            host,
            name: plan.server_name(host),
            address: plan.server_address(host),
            network_names: Vec::new(),
            aliases: Vec::new(),
        };
        plan.name_servers.push(server);
    }
}

/// Returns a function that creates the NetBT installation for one host of a host group, given the
/// host's identity. All installations that it creates share their configuration and name servers.
fn shared_client(nbt: &NbtPlan) -> impl Fn(Identity) -> NbtInstall {
    let config = Arc::new(nbt.config());
    let servers = Arc::from(&nbt.server_addresses[..]);
    let plain = (Arc::new(nbt.plain_config()), Arc::from(&nbt.plain.servers[..]));
    move |identity| {
        let config = Arc::clone(&config);
        let servers = Arc::clone(&servers);
        let (plain_config, plain_servers) = plain.clone();
        NbtInstall { config, identity, servers, plain_config, plain_servers }
    }
}
