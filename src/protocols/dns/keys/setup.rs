//! Reads resolvers and DNS servers from the scenario file and installs them in the world.

use super::keywords::{DnsHostKeys, KEYS};
use super::plan::DnsPlanExt;
use super::resolver_config::{ResolverKeys, read_resolver};
use super::zones::{AliasTargets, declare_aliases, dns_server, short_names};
use crate::host::client::{ResolverService, open_ports};
use crate::host::server::DnsService;
use crate::machines::client::{NameSource, ResolverConfig};
use crate::machines::name::DnsName;
use crate::machines::server::{DnsServerConfig, DnsSoftware, Zone};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedMap, keyword_of};
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::Toml;
use winstorm_language::grammar::ContributedKeys;
use winstorm_netbios::keys::assignments::Assignee;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::{
    Describer, ExplainSections, MemoryUse, Plan, PlanBuilder, ReadPass, ServiceDescription,
    ServiceRole, Setup, WorldBuilder, WorldPlan,
};
use winstorm_sim::HostId;
use winstorm_wire::NameError;

pub(crate) struct DnsSetup;

impl Setup for DnsSetup {
    fn keys(&self) -> &'static [ContributedKeys] {
        KEYS
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        if pass == ReadPass::Checks {
            warn_of_unregistered_names(builder);
        }
        if pass != ReadPass::Settings {
            return;
        }
        for (host, table) in builder.first_hosts() {
            let keys = DnsHostKeys::read(table);
            if let Some(dns) = keys.dns
                && !matches!(dns.value, Toml::Switch(false))
            {
                let config =
                    Arc::new(read_resolver(builder, host, &ResolverKeys::read(dns.keys())));
                builder.plan.set_part_of_group(host, config);
                builder.plan.set_part_of_group(host, crate::host::client::HOOK);
                // A host with NetBT already counts as a client.
                let group = builder.plan.hosts[host.index()].group.index();
                builder.plan.groups[group].are_clients |= builder.plan.nbt_of(host).is_none();
                builder.plan.groups[group].use_servers = true;
            }
            if let Some(node) = keys.dns_server {
                let config = dns_server(builder, host, node);
                builder.plan.set_part_of_group(host, config);
                let service = ServiceDescription {
                    process_name: Some(crate::host::server::SERVICE),
                    role: Some(ServiceRole::Resolver),
                    ..ServiceDescription::default()
                };
                builder.plan.add_service_to_group(host, service);
            }
        }
        declare_dns_names(&mut builder.plan);
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        plan.by_group()
            .any(|(host, _)| plan.resolver_of(host).is_some() || plan.dns_server_of(host).is_some())
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        let resolvers = plan.sum_over_hosts(|host| plan.resolver_of(host).is_some().into());
        vec![MemoryUse::new("DNS clients", resolvers, 850)]
    }

    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {
        let describer = Describer { plan };
        let mut servers = Vec::new();
        let mut resolvers = Vec::new();
        for (host, _) in plan.by_group() {
            let who = &plan.group_of(host).name;
            let row = |description| vec![who.clone(), description];
            if let Some(server) = plan.dns_server_of(host) {
                servers.push(row(describe_server(&describer, server)));
            }
            if let Some(resolver) = plan.resolver_of(host) {
                resolvers.push(row(describe_resolver(&describer, resolver)));
            }
        }
        text.after_hosts.extend([("DNS servers", servers), ("resolvers", resolvers)]);
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        let writable = writable_zones(builder.plan);
        let streams = builder.world.rng_factory().clone();
        for (host, own) in builder.plan.host_refs().zip(&builder.plan.hosts) {
            let name = builder.plan.name_of(host);
            let stream = |purpose| streams.stream(&format!("host/{name}/{purpose}"));
            if let Some(config) = builder.plan.dns_server_of(host) {
                let server =
                    DnsService::new(with_replicas(config, host, &writable), stream("dns-server"));
                builder.world.add_service(host, Box::new(server));
            }
            if let Some(config) = builder.plan.resolver_of(host) {
                open_ports(builder.world);
                let rng = config.profile.needs_rng().then(|| Box::new(stream("resolver")));
                let resolver = ResolverService::new(config.clone(), &own.computer, rng);
                builder.world.add_service(host, Box::new(resolver));
            }
        }
        Ok(())
    }
}

/// The servers that accept updates for each zone, with their addresses.
type WritableZones<'a> = SortedMap<&'a DnsName, Vec<(HostId, Ipv4Addr)>>;

fn writable_zones(plan: &WorldPlan) -> WritableZones<'_> {
    let mut all = WritableZones::new();
    for (host, config) in plan.dns_servers() {
        for zone in
            config.zones.iter().filter(|zone| zone.dynamic_update && zone.forwarders.is_empty())
        {
            all.entry(&zone.name).or_default().push((host, plan.hosts[host.index()].address));
        }
    }
    all
}

/// Returns the `config` of `host` with the replicas of each zone filled in: the other servers that
/// accept updates for a zone of the same name.
fn with_replicas(
    config: &DnsServerConfig,
    host: HostId,
    writable: &WritableZones<'_>,
) -> DnsServerConfig {
    let mut config = config.clone();
    for zone in config.zones.iter_mut() {
        let servers = writable.get(&zone.name).into_iter().flatten();
        let others = servers.filter(|&&(server, _)| server != host);
        zone.replicas = others.map(|&(_, address)| address).collect();
    }
    config
}

/// Adds to the plan the short names that DNS provides and NetBIOS does not. These come from zone
/// records, hosts files, and hosts without NetBIOS. The history of lookups uses these names to judge
/// whether a lookup returned the right address.
fn declare_dns_names(plan: &mut WorldPlan) {
    let mut names = Vec::new();
    let targets = AliasTargets::new(plan);
    for (first, hosts) in plan.by_group() {
        if let Some(config) = plan.dns_server_of(first) {
            let all = config.zones.iter().map(|zone| &zone.records).chain([&config.global_names]);
            names.extend(all.flat_map(|records| targets.names_defined_by(records)));
        }
        let Some(config) = plan.resolver_of(first) else { continue };
        for (name, &address) in &config.hosts_file {
            names.extend(short_names(plan, name.as_str(), Assignee::Address(address)));
        }
        if plan.nbt_of(first).is_none() {
            names.extend((first.0..).zip(hosts).flat_map(|(host, own)| {
                short_names(plan, &own.computer, Assignee::Host(HostId(host)))
            }));
        }
    }
    declare_aliases(plan, &names);
    plan.parts.of_mut().append(&mut names);
}

/// Warns of the first cluster node that cannot register a name although the scenario has a DNS server.
fn warn_of_unregistered_names(builder: &mut PlanBuilder<'_>) {
    let plan = &builder.plan;
    let mut nodes = plan.virtual_servers().iter().flat_map(|server| &server.needs_dns_on);
    if let Some(&node) = nodes.find(|&&node| plan.resolver_of(node).is_none())
        && plan.dns_servers().next().is_some()
        && let Some(entry) = builder.entry_of(node)
    {
        let message =
            format!("`{}` has no `dns`, so it registers none of its cluster's names", entry.key);
        builder.out.warn(
            Diagnostic::new(entry.key_span, message).hint("set `dns.servers` and `dns.domain`"),
        );
    }
}

fn describe_server(describer: &Describer<'_>, config: &DnsServerConfig) -> String {
    let asks = |what: &str, servers: &[_]| {
        (!servers.is_empty()).then(|| format!("forwards {what}{}", describer.addresses(servers)))
    };
    let zone = |zone: &Zone| {
        let own = [
            Some(pluralize(zone.records.len() as u64, "record")),
            zone.rejected_name.as_ref().map(|name| format!("not loaded because of {name}")),
            zone.dynamic_update.then(|| "dynamic update".into()),
            asks("unknown names to WINS at ", &zone.wins.servers),
        ];
        let own = Vec::from_iter(own.into_iter().flatten()).join(", ");
        format!("zone {}: {}", zone.name, asks("to ", &zone.forwarders).unwrap_or(own))
    };
    let global = Some(config.global_names.len() as u64).filter(|&count| count > 0);
    let global = global.map(|count| format!("GlobalNames: {}", pluralize(count, "record")));
    let forwarders = asks("other names to ", &config.forwarders);
    let offline = (!config.reaches_internet).then(|| "other names fail after 10 s".into());
    let software = match config.software {
        DnsSoftware::Windows => None,
        DnsSoftware::Other => {
            Some("a plain RFC 1035 server, without the quirks of any product".into())
        }
        known => Some(format!("software: {}", keyword_of(known))),
    };
    let zones = software.into_iter().chain(config.zones.iter().map(zone));
    Vec::from_iter(zones.chain(global).chain(forwarders.or(offline))).join("\n")
}

fn describe_resolver(describer: &Describer<'_>, config: &ResolverConfig) -> String {
    let stage =
        |stage: Vec<NameSource>| Vec::from_iter(stage.into_iter().map(keyword_of)).join(" + ");
    let order =
        |is_smb| Vec::from_iter(config.profile.stages(is_smb).into_iter().map(stage)).join(", ");
    let list = |names: &[DnsName]| Vec::from_iter(names.iter().map(DnsName::as_str)).join(", ");
    let domain_label = if config.profile.register { "registers in" } else { "domain" };
    let lines = [
        ("servers", describer.addresses(&config.servers)),
        (domain_label, list(config.domain.as_slice())),
        ("searches", list(&config.search)),
        ("hosts file:", list(&Vec::from_iter(config.hosts_file.keys().cloned()))),
        ("socket programs:", order(false)),
        ("file sharing:", order(true)),
    ];
    let text = lines.iter().filter(|(_, what)| !what.is_empty());
    Vec::from_iter(text.map(|(key, what)| format!("{key} {what}"))).join("\n")
}
