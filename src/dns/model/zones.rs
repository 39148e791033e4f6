//! Reads DNS servers and their zones from the scenario file, and implements the `set_zone` step.

use super::keywords::CHANGE;
use super::plan::DnsPlanExt;
use super::resolver_config::{dns_addresses, dns_name};
use super::server::DnsService;
use crate::{DnsName, DnsServerConfig, DnsSoftware, Zone, ZoneData, ZoneList};
use std::cell::OnceCell;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet, keyword_of};
use winstorm_netbios::nbt::model::possible_holders::{Assignee, NameAssignment, NetbiosAlias};
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::grammar::{Kind, key};
use winstorm_scenario::parameters::Setting;
use winstorm_scenario::{
    Diagnostic, HostProfile, Keyword, PlanBuilder, Step, WorldPlan, table_keyword,
    unavailable_reason,
};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The step that models administration of a DNS server.
pub(super) const SET_ZONE: Keyword<Step> = table_keyword(
    key("set_zone", Kind::Table(&CHANGE), "Changes the records of a DNS zone, or its WINS record."),
    "In DNS Manager, an administrator adds a host record or a GlobalNames alias, or clears \"Use \
     WINS forward lookup\".",
    set_zone,
);

type ZoneRecords = SortedMap<DnsName, ZoneData>;

/// The fact that a step changes a zone.
pub(super) struct ZoneChange {
    pub servers: Vec<HostId>,
    /// The name of the zone, or `None` for GlobalNames.
    pub zone: Option<DnsName>,
    /// The names whose records the step sets or deletes.
    pub names: Vec<DnsName>,
    /// Whether the step replaces or removes the zone's WINS record.
    pub sets_wins: bool,
}

pub(super) fn dns_server(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    node: &Item,
) -> DnsServerConfig {
    let (table, version) = (node.keys(), builder.plan.group_of(host).profile);
    if let Some(why) =
        version.why_unsupported("DNS server").filter(|_| version != HostProfile::Samba)
    {
        builder.report_error(node.span, why);
    }
    if builder.plan.hosts[host.index()].address.is_unspecified() && !builder.plan.subnets.is_empty()
    {
        builder.report_error(node.span, "a DNS server needs a static address");
    }
    let usual =
        if version == HostProfile::Samba { DnsSoftware::Other } else { DnsSoftware::Windows };
    let software = table.get("software").and_then(DnsSoftware::read).unwrap_or(usual);
    if let Some(span) = table.key_span("global_names") {
        needs_global_names(builder, host, software, span);
    }
    for key in ["global_names_first", "block_updates"] {
        needs_windows(builder, software, "GlobalNames", table.key_span(key));
    }
    if !table.items("forwarders").is_empty() {
        builder.legacy_warn_no_effect(
            table,
            "reaches_internet",
            "the server asks only its `forwarders`",
        );
    }
    let (mut zones, mut names) = (ZoneList::default(), SortedSet::new());
    for node in table.items("zones") {
        match read_zone(builder, host, software, node.keys()) {
            Some(zone) if !names.insert(zone.name.clone()) => {
                builder
                    .report_error(node.span, format!("the zone `{}` is listed twice", zone.name));
            }
            zone => zones.extend(zone),
        }
    }
    if table.items("zones").is_empty() {
        let why = "GlobalNames is searched only for names in the server's own zones";
        builder.legacy_warn_no_effect(table, "global_names", why);
    }
    let mut config = DnsServerConfig {
        software,
        check_names: table.switch("check_names").unwrap_or(software == DnsSoftware::Bind),
        reaches_internet: table.switch("reaches_internet").unwrap_or(true),
        code_page: builder.plan.code_page,
        zones,
        forwarders: dns_addresses(builder, table.items("forwarders")),
        global_names: without_deleted(read_records(builder, table.inner("global_names"), None)),
        global_names_first: table.switch("global_names_first").unwrap_or(true),
        block_updates: table.switch("block_updates").unwrap_or(true),
    };
    config.load_zones();
    for name in config.zones.iter().flat_map(|zone| &zone.rejected_name) {
        warn_of_rejected_zone(builder, name, table.span("zones"));
    }
    config
}

fn warn_of_rejected_zone(builder: &mut PlanBuilder<'_>, name: &DnsName, span: Span) {
    let message =
        format!("the server refuses the whole zone, because `{name}` is not a valid host name");
    let hint = "make the name an alias of a valid host name, or set `check_names = false`";
    builder.out.warn(Diagnostic::new(span, message).hint(hint));
}

/// Warns that the setting at `span`, if there is one, has no effect unless `software` is Windows.
fn needs_windows(
    builder: &mut PlanBuilder<'_>,
    software: DnsSoftware,
    feature: &str,
    span: Option<Span>,
) {
    if let Some(span) = span.filter(|_| software != DnsSoftware::Windows) {
        let message = format!(
            "{feature} has no effect: only the Windows DNS server supports it, and this server's \
             `software` is `{}`",
            keyword_of(software)
        );
        builder
            .out
            .warn(Diagnostic::new(span, message).hint("add the names to the zone's `records`"));
    }
}

fn needs_global_names(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    software: DnsSoftware,
    span: Span,
) {
    let version = builder.plan.group_of(host).profile;
    needs_windows(builder, software, "GlobalNames", Some(span));
    if software == DnsSoftware::Windows && !matches!(version, HostProfile::Later(_)) {
        let message = format!("{version} has no GlobalNames zone");
        builder.out.refuse(
            span,
            message,
            "GlobalNames was introduced in Windows Server 2008 (cc731744)",
        );
    }
}

fn read_zone(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    software: DnsSoftware,
    table: &Table,
) -> Option<Zone> {
    let mut zone = Zone::new(dns_name(builder, table.text("name")?, table.span("name"))?);
    if is_global(&zone.name) {
        let hint = "use the server's `global_names` key instead";
        builder.out.refuse(table.span("name"), "GlobalNames cannot be listed in `zones`", hint);
    }
    let takes_updates = builder.plan.group_of(host).profile >= HostProfile::W2k;
    if table.is_on("dynamic_update") && !takes_updates {
        builder.report_error(
            table.span("dynamic_update"),
            "dynamic update requires Windows 2000 or later",
        );
    }
    if table.is_on("dynamic_update") && software == DnsSoftware::Dnsmasq {
        builder
            .report_error(table.span("dynamic_update"), "dnsmasq does not support dynamic update");
    }
    needs_windows(builder, software, "WINS lookup", table.key_span("wins"));
    let is_usual = takes_updates && matches!(software, DnsSoftware::Windows | DnsSoftware::Samba);
    zone.dynamic_update = table.switch("dynamic_update").unwrap_or(is_usual);
    zone.records = without_deleted(read_records(builder, table.inner("records"), Some(&zone.name)));
    zone.ttl = table.value("ttl").unwrap_or(zone.ttl);
    zone.forwarders = dns_addresses(builder, table.items("forwarders"));
    zone.wins.servers = builder.addresses_of(table.items("wins"));
    zone.wins.timeout = table.value("wins_timeout").unwrap_or(zone.wins.timeout);
    zone.wins.cache = table.value("wins_cache").unwrap_or(zone.wins.cache);
    zone.wins.is_local = table.is_on("wins_local");
    if table.get("wins").is_none() {
        for key in ["wins_timeout", "wins_cache", "wins_local"] {
            builder.legacy_warn_no_effect(table, key, "the zone has no `wins`");
        }
    }
    if !zone.forwarders.is_empty() {
        for key in ["records", "wins", "ttl", "dynamic_update"] {
            builder.legacy_warn_no_effect(table, key, "the zone is forwarded to its `forwarders`");
        }
    }
    Some(zone)
}

/// Reads the records of `zone`, or of GlobalNames if `zone` is `None`. An alias target without a
/// dot is relative to the zone.
fn read_records(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    zone: Option<&DnsName>,
) -> ZoneRecords {
    let qualify = |name: DnsName| {
        let suffix = zone.filter(|zone| !name.is_in(zone));
        suffix.and_then(|suffix| name.with_suffix(suffix)).unwrap_or(name)
    };
    let mut records = ZoneRecords::new();
    for entry in &table.entries {
        let Some(name) = dns_name(builder, &entry.key, entry.key_span) else { continue };
        if zone.is_none() && !name.is_short() {
            builder.report_error(entry.key_span, "names in GlobalNames must be single labels");
        }
        let node = &entry.node;
        let data = match node.text().filter(|text| text.parse::<Ipv4Addr>().is_err()) {
            None => ZoneData::Addresses(
                node.items().iter().filter_map(|it| it.text()?.parse().ok()).collect(),
            ),
            Some(text) => {
                let Some(to) = dns_name(builder, text, node.span) else { continue };
                if !text.contains(char::is_alphabetic) || zone.is_none() && to.is_short() {
                    let message =
                        format!("`{text}` is neither an address nor a fully qualified name");
                    builder.report_error(node.span, message);
                }
                ZoneData::Alias(if to.is_short() { qualify(to) } else { to })
            }
        };
        if records.insert(qualify(name), data).is_some() {
            builder.report_error(entry.key_span, "this name already has a record");
        }
    }
    records
}

fn is_global(zone: &DnsName) -> bool {
    zone.as_str() == "globalnames"
}

/// Returns `true` for a record without addresses, which is how a scenario deletes a record.
fn is_deleted(data: &ZoneData) -> bool {
    matches!(data, ZoneData::Addresses(all) if all.is_empty())
}

fn without_deleted(mut records: ZoneRecords) -> ZoneRecords {
    records.retain(|_, data| !is_deleted(data));
    records
}

fn set_zone(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let servers = builder.host_set(table.get("on")?);
    let zone = dns_name(builder, table.text("zone")?, table.span("zone"))?;
    let zone = Some(zone).filter(|zone| !is_global(zone));
    for &server in &servers {
        let name = builder.plan.name_of(server).to_string();
        match (builder.plan.dns_server_of(server), &zone) {
            (None, _) => {
                builder.report_error(table.span("on"), format!("`{name}` has no `dns_server`"))
            }
            (Some(&DnsServerConfig { software, .. }), None) => {
                needs_global_names(builder, server, software, table.span("zone"))
            }
            (Some(config), Some(zone))
                if config.zones.iter().any(|it| it.name == *zone && it.forwarders.is_empty()) => {}
            (Some(_), Some(zone)) => {
                builder.report_error(table.span("zone"), format!("`{name}` has no zone `{zone}`"))
            }
        }
    }
    let records = read_records(builder, table.inner("records"), zone.as_ref());
    let wins = table.get("wins").map(|node| builder.addresses_of(node.items()));
    for &server in &servers {
        let Some(&DnsServerConfig { software, check_names, .. }) =
            builder.plan.dns_server_of(server)
        else {
            continue;
        };
        let adds_wins = wins.as_ref().is_some_and(|all| !all.is_empty());
        needs_windows(
            builder,
            software,
            "WINS lookup",
            table.key_span("wins").filter(|_| adds_wins),
        );
        for (name, data) in records.iter().filter(|_| check_names && zone.is_some()) {
            if matches!(data, ZoneData::Addresses(all) if !all.is_empty()) && !name.is_host_name() {
                warn_of_rejected_zone(builder, name, table.span("records"));
            }
        }
    }
    let describe = |(name, data)| format!("{name} {}", describe_record(data));
    let mut changes = Vec::from_iter(records.iter().map(describe));
    match &wins {
        Some(_) if zone.is_none() => {
            builder.report_error(table.span("wins"), "GlobalNames cannot have a WINS record")
        }
        Some(all) if all.is_empty() => changes.push("the WINS record is removed".into()),
        Some(all) => changes
            .push(format!("the WINS record is set to {}", builder.describer().addresses(all))),
        None if table.get("records").is_none() => {
            let hint = "add `records` or `wins`";
            builder.out.refuse(table.span("zone"), "this step changes nothing", hint);
        }
        None => {}
    }
    let changes = abbreviate_list(changes.iter());
    let description =
        format!("{}: zone {}: {changes}", builder.describer().hosts(&servers), table.text("zone")?);
    let names = AliasTargets::new(&builder.plan).names_defined_by(&records);
    declare_aliases(&mut builder.plan, &names);
    let fact = ZoneChange {
        servers: servers.clone(),
        zone: zone.clone(),
        names: records.keys().cloned().collect(),
        sets_wins: wins.is_some(),
    };
    let step = Step::at_each(&servers, description, unavailable_reason, move |host, context| {
        let change = |config: &mut DnsServerConfig| {
            let own = match config.zones.iter_mut().find(|own| Some(&own.name) == zone.as_ref()) {
                Some(own) => {
                    wins.iter().for_each(|wins| own.wins.servers.clone_from(wins));
                    &mut own.records
                }
                None => &mut config.global_names,
            };
            for (name, data) in &records {
                match is_deleted(data) {
                    true => own.remove(name),
                    false => own.insert(name.clone(), data.clone()),
                };
            }
            config.load_zones();
        };
        if unavailable_reason(host, context.world).is_none() {
            context
                .world
                .with(host, context.sched, |it: &mut DnsService, _| change(&mut it.machine.config));
        }
    });
    Some(names.into_iter().fold(step.with_fact(fact), Step::with_fact))
}

/// Describes a DNS record with a phrase that can follow the record's name, such as `is at 10.1.0.5`
/// or `is an alias of files.corp`.
pub(super) fn describe_record(data: &ZoneData) -> String {
    match data {
        ZoneData::Alias(to) => format!("is an alias of {to}"),
        ZoneData::Addresses(all) if all.is_empty() => "is deleted".into(),
        ZoneData::Addresses(all) => format!("is at {}", abbreviate_list(all.iter())),
        ZoneData::Registered(all, _) => format!("has registered {}", abbreviate_list(all.iter())),
    }
}

/// The records and hosts of a plan that an alias can point to. Each index is built when an alias
/// first needs it.
pub(super) struct AliasTargets<'a> {
    plan: &'a WorldPlan,
    /// The first record of each name in any zone.
    records: OnceCell<SortedMap<&'a DnsName, &'a ZoneData>>,
    computers: OnceCell<SortedMap<&'a str, Vec<Assignee>>>,
}

impl<'a> AliasTargets<'a> {
    pub(super) fn new(plan: &'a WorldPlan) -> AliasTargets<'a> {
        AliasTargets { plan, records: OnceCell::new(), computers: OnceCell::new() }
    }

    /// Returns the names defined by the DNS `records`, converted to NetBIOS names. Each is paired
    /// with the host or address that it should resolve to, after following aliases.
    ///
    /// The result is used to decide whether a lookup returned a correct answer.
    pub(super) fn names_defined_by(&self, records: &ZoneRecords) -> Vec<NameAssignment> {
        /// The maximum number of records followed in an alias chain.
        const DEPTH: usize = 8;
        let mut names = Vec::new();
        for (name, data) in records {
            let chain = std::iter::successors(Some(data), |data| match data {
                ZoneData::Alias(to) => records.get(to).or_else(|| self.record(to)),
                _ => None,
            });
            let holders = match chain.take(DEPTH).last().unwrap_or(data) {
                ZoneData::Addresses(all) | ZoneData::Registered(all, _) => {
                    all.iter().copied().map(Assignee::Address).collect()
                }
                ZoneData::Alias(to) => self.hosts_named(&to.split().0.to_uppercase()),
            };
            for holder in holders {
                names.extend(short_names(self.plan, name.split().0, holder));
            }
        }
        names
    }

    fn record(&self, name: &DnsName) -> Option<&'a ZoneData> {
        let all = self.records.get_or_init(|| {
            let zones = Vec::from_iter(self.plan.dns_servers().flat_map(|it| it.1.zones.iter()));
            zones.into_iter().rev().flat_map(|zone| &zone.records).collect()
        });
        all.get(name).copied()
    }

    fn hosts_named(&self, computer: &str) -> Vec<Assignee> {
        let all = self.computers.get_or_init(|| {
            let mut all: SortedMap<&str, Vec<_>> = SortedMap::new();
            for (host, own) in self.plan.host_refs().zip(&self.plan.hosts) {
                all.entry(&own.computer).or_default().push(Assignee::Host(host));
            }
            all
        });
        all.get(computer).cloned().unwrap_or_default()
    }
}

/// Records in the plan each name in `names` that DNS assigns to a host, as an alias of that host.
/// The plan needs these entries because such names do not appear in any host's NetBT name table.
pub(super) fn declare_aliases(plan: &mut WorldPlan, names: &[NameAssignment]) {
    plan.parts.of_mut().extend(names.iter().filter_map(|names| match names.holder {
        Assignee::Host(host) => Some(NetbiosAlias(names.name, host)),
        Assignee::Address(_) => None,
    }));
}

/// Returns the NetBIOS names that correspond to the DNS label `label`, both assigned to `holder`.
/// The names consist of the label with the suffixes `<00>` and `<20>`.
pub(super) fn short_names(plan: &WorldPlan, label: &str, holder: Assignee) -> Vec<NameAssignment> {
    let names = [Suffix::WORKSTATION, Suffix::SERVER]
        .map(|suffix| NetbiosName::new_in(label, suffix, plan.code_page));
    names.into_iter().flatten().map(|name| NameAssignment { name, group: false, holder }).collect()
}
