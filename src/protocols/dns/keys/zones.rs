//! Reads DNS servers and their zones from the scenario file, and implements the `set_zone` step.
//!
//! The readers report errors to the builder and continue. GlobalNames is not among a server's
//! zones: wherever a zone's name is optional, `None` stands for GlobalNames. The names of records
//! are fully qualified in a zone, and single labels in GlobalNames.
//!
//! Every change of a server's zones must end with `DnsServerConfig::load_zones`, which applies the
//! rules of the server's software. `AliasTargets` tells the checks of lookups which answers the
//! records make correct.

use super::plan::DnsPlanExt;
use super::resolver_config::{dns_addresses, dns_name};
use crate::host::server::DnsService;
use crate::machines::name::DnsName;
use crate::machines::server::{DnsServerConfig, DnsSoftware, Zone, ZoneData, ZoneList};
use std::cell::OnceCell;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SortedMap, SortedSet, keyword_of};
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned, Value};
use winstorm_netbios::host::nbt_events::AnswersChanged;
use winstorm_netbios::keys::assignments::{Assignee, NameAssignment, NetbiosAlias};
use winstorm_scenario::{
    Diagnostic, HostProfile, Keyword, PlanBuilder, Step, WorldPlan, table_keyword,
    unavailable_reason,
};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The step that models administration of a DNS server.
pub(super) const SET_ZONE: Keyword<Step> = table_keyword(
    key(
        "set_zone",
        Kind::Table(ChangeKeys::SPEC),
        "Changes the records of a DNS zone, or its WINS record.",
    ),
    "In DNS Manager, an administrator adds a host record or a GlobalNames alias, or clears \"Use \
     WINS forward lookup\".",
    set_zone,
);

type ZoneRecords = SortedMap<DnsName, ZoneData>;

/// The fact that a step changes a zone.
pub(crate) struct ZoneChange {
    pub servers: Vec<HostId>,
    /// The name of the zone, or `None` for GlobalNames.
    pub zone: Option<DnsName>,
    /// The names whose records the step sets.
    pub set: Vec<DnsName>,
    /// The names whose records the step deletes.
    pub deleted: Vec<DnsName>,
    /// Whether the step replaces or removes the zone's WINS record.
    pub sets_wins: bool,
}

const RECORDS: Kind =
    Kind::Named("record", &Kind::Either(&[Kind::Text, Kind::List(&Kind::Address)]));
const RECORD_TTLS: Kind = Kind::Named("record", &Kind::Duration);

/// The keys of `dns_server`.
#[derive(Keys)]
#[keys(table = "a DNS server")]
pub struct ServerKeys<'a> {
    /// The zones of this server. Servers that have a zone of the same name share its updates.
    /// Default: none.
    #[key(setting, kind = List(&Table(ZoneKeys::SPEC)))]
    zones: Spanned<'a, &'a [Item]>,
    /// The servers to which queries for names outside the zones are forwarded. Default: none.
    #[key(setting, kind = List(&HostOrAddress))]
    forwarders: &'a [Item],
    /// The single-label names of the GlobalNames zone (Server 2008 and later), written as in
    /// `records`. Default: none.
    #[key(setting, kind = RECORDS)]
    global_names: Spanned<'a, &'a Table>,
    /// The program that serves DNS. Only `windows` has GlobalNames and WINS lookup; `other` is a
    /// plain RFC 1035 server. Default: `other` on a Samba host, and otherwise `windows`.
    software: Option<DnsSoftware>,
    /// Whether an A record whose name is not a valid host name, such as one with an underscore,
    /// makes the server refuse the whole zone. Default: `true` for `bind`.
    #[key(setting)]
    check_names: Option<bool>,
    /// Whether a server without `forwarders` can reach the root servers or its provider. If not, a
    /// query for a name outside the zones fails after 10 s.
    #[key(default = true)]
    reaches_internet: Spanned<'a, bool>,
    /// Whether the order of a name's addresses varies between answers, from the zones and from the
    /// cache. `bind` shuffles the addresses, and the others rotate them. Default: `true` for
    /// `windows`, `bind` and `dnsmasq`.
    #[key(setting)]
    round_robin: Option<bool>,
    /// The maximum time for which a forwarder's negative response is cached. Default: `15min` for
    /// `windows` (MaxNegativeCacheTtl; not measured), `3h` for `bind`, `0s` for `samba`, and
    /// otherwise no limit.
    #[key(setting)]
    negative_cache_life: Spanned<'a, Option<SimDuration>>,
    /// Whether GlobalNames is searched before the zone of the queried name.
    #[key(setting, default = true)]
    global_names_first: Spanned<'a, bool>,
    /// Whether dynamic updates are refused for names that exist in GlobalNames.
    #[key(setting, default = true)]
    block_updates: Spanned<'a, bool>,
}

/// Reads the `dns_server` table of `host`.
pub(super) fn dns_server(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    node: &Item,
) -> DnsServerConfig {
    let keys = ServerKeys::read(node.keys());
    let version = builder.plan.group_of(host).profile;
    if version != HostProfile::Samba
        && let Some(why) = version.why_unsupported("DNS server")
    {
        builder.report_error(node.span, why);
    }
    if builder.plan.hosts[host.index()].address.is_unspecified() && !builder.plan.subnets.is_empty()
    {
        builder.report_error(node.span, "a DNS server needs a static address");
    }
    let default_software =
        if version == HostProfile::Samba { DnsSoftware::Other } else { DnsSoftware::Windows };
    let software = keys.software.unwrap_or(default_software);
    if let Some(span) = keys.global_names.key_span() {
        needs_global_names(builder, host, software, span);
    }
    for key in [keys.global_names_first, keys.block_updates] {
        needs_windows(builder, software, "GlobalNames", key.key_span());
    }
    if !keys.forwarders.is_empty() {
        builder
            .warn_no_effect(keys.reaches_internet.entry, "the server asks only its `forwarders`");
    }
    let zones = read_zones(builder, host, software, keys.zones.value);
    if keys.zones.value.is_empty() {
        let why = "GlobalNames is searched only for names in the server's own zones";
        builder.warn_no_effect(keys.global_names.entry, why);
    }
    let mut config = DnsServerConfig {
        software,
        check_names: keys.check_names.unwrap_or(software == DnsSoftware::Bind),
        reaches_internet: keys.reaches_internet.value,
        record_order: software.record_order(keys.round_robin),
        negative_cache_life: keys
            .negative_cache_life
            .value
            .unwrap_or(software.negative_cache_life()),
        code_page: builder.plan.code_page,
        zones,
        forwarders: dns_addresses(builder, keys.forwarders),
        global_names: without_deleted(read_records(builder, keys.global_names.value, None)),
        global_names_first: keys.global_names_first.value,
        block_updates: keys.block_updates.value,
    };
    if !config.has_forwarders() {
        builder.warn_no_effect(keys.negative_cache_life.entry, "the server has no `forwarders`");
    }
    config.load_zones();
    for name in config.zones.iter().flat_map(|zone| &zone.rejected_name) {
        warn_of_rejected_zone(builder, name, keys.zones.span());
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
    if let Some(span) = span
        && software != DnsSoftware::Windows
    {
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

/// Reports the setting at `span` if the software or version of `host` has no GlobalNames zone.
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

/// The keys of an entry of `dns_server.zones`.
#[derive(Keys)]
#[keys(table = "a zone")]
pub struct ZoneKeys<'a> {
    /// The name of the zone, such as `corp.example`.
    #[key(setting, required)]
    name: Spanned<'a, Option<&'a str>>,
    /// Whether hosts may register their names by dynamic update. Default: `true` for the DNS
    /// servers of Samba and of Windows 2000 and later.
    #[key(setting)]
    dynamic_update: Spanned<'a, Option<bool>>,
    /// How long the static records of this zone may be cached.
    #[key(setting, default = "1h")]
    ttl: Spanned<'a, SimDuration>,
    /// The names in `records` that have another time to live than `ttl`. Default: none.
    #[key(setting, kind = RECORD_TTLS)]
    record_ttls: Spanned<'a, &'a Table>,
    /// How long the response that a name does not exist may be cached: the smaller of the SOA
    /// record's TTL and its minimum (RFC 2308). Default: `ttl`.
    #[key(setting)]
    negative_ttl: Spanned<'a, Option<SimDuration>>,
    /// How long the server waits for each WINS server.
    #[key(setting, kind = Interval, default = "2s")]
    wins_timeout: Spanned<'a, SimDuration>,
    /// How long the server caches a response from WINS.
    #[key(setting, default = "15min")]
    wins_cache: Spanned<'a, SimDuration>,
    /// Whether the WINS record is marked `LOCAL`, so that it is not replicated. Only the commands
    /// that `winstorm retire` writes depend on it.
    #[key(setting, default = false)]
    wins_local: Spanned<'a, bool>,
    /// Makes the zone a conditional forwarder to these servers. Default: none.
    #[key(setting, kind = List(&HostOrAddress))]
    forwarders: &'a [Item],
    #[key(flatten)]
    content: ContentKeys<'a>,
}

/// The keys of a zone that a step can change.
#[derive(Keys)]
pub(crate) struct ContentKeys<'a> {
    /// The names in the zone, each with its addresses or the name that it is an alias of; `[]`
    /// means no record. Default: no records are added.
    #[key(setting, kind = RECORDS)]
    records: Spanned<'a, &'a Table>,
    /// The WINS servers that are queried for names missing from the zone (the zone's WINS record).
    /// Default: none, or unchanged in `set_zone`.
    #[key(setting, kind = List(&HostOrAddress))]
    wins: Spanned<'a, &'a [Item]>,
}

fn read_zones(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    software: DnsSoftware,
    nodes: &[Item],
) -> ZoneList {
    let mut zones = ZoneList::default();
    let mut names = SortedSet::new();
    for node in nodes {
        let keys = ZoneKeys::read(node.keys());
        let Some(zone) = read_zone(builder, host, software, &keys) else { continue };
        if names.insert(zone.name.clone()) {
            zones.push(zone);
        } else {
            builder.report_error(node.span, format!("the zone `{}` is listed twice", zone.name));
        }
    }
    zones
}

fn read_zone(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    software: DnsSoftware,
    keys: &ZoneKeys<'_>,
) -> Option<Zone> {
    let mut zone = Zone::new(dns_name(builder, keys.name.value?, keys.name.span())?);
    if is_global(&zone.name) {
        let hint = "use the server's `global_names` key instead";
        builder.out.refuse(keys.name.span(), "GlobalNames cannot be listed in `zones`", hint);
    }
    let takes_updates = builder.plan.group_of(host).profile >= HostProfile::W2k;
    if keys.dynamic_update.value == Some(true) && !takes_updates {
        builder.report_error(
            keys.dynamic_update.span(),
            "dynamic update requires Windows 2000 or later",
        );
    }
    if keys.dynamic_update.value == Some(true) && software == DnsSoftware::Dnsmasq {
        builder.report_error(keys.dynamic_update.span(), "dnsmasq does not support dynamic update");
    }
    needs_windows(builder, software, "WINS lookup", keys.content.wins.key_span());
    let updates_by_default =
        takes_updates && matches!(software, DnsSoftware::Windows | DnsSoftware::Samba);
    zone.dynamic_update = keys.dynamic_update.value.unwrap_or(updates_by_default);
    zone.records =
        without_deleted(read_records(builder, keys.content.records.value, Some(&zone.name)));
    zone.ttl = keys.ttl.value;
    zone.record_ttls = read_record_ttls(builder, keys.record_ttls.value, &zone);
    zone.negative_ttl = keys.negative_ttl.value.unwrap_or(zone.ttl);
    zone.forwarders = dns_addresses(builder, keys.forwarders);
    zone.wins.servers = builder.addresses_of(keys.content.wins.value);
    zone.wins.timeout = keys.wins_timeout.value;
    zone.wins.cache = keys.wins_cache.value;
    zone.wins.is_local = keys.wins_local.value;
    warn_of_unused_keys(builder, keys, &zone);
    Some(zone)
}

fn read_record_ttls(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    zone: &Zone,
) -> SortedMap<DnsName, SimDuration> {
    let mut ttls = SortedMap::new();
    for entry in &table.entries {
        let Some(name) = dns_name(builder, &entry.key, entry.key_span) else { continue };
        let name = qualify(name, Some(&zone.name));
        if !zone.records.contains_key(&name) {
            builder.warn_no_effect(Some(entry), "the name is not in the zone's `records`");
        } else if let Some(ttl) = SimDuration::from_item(&entry.node, &Kind::Duration) {
            ttls.insert(name, ttl);
        }
    }
    ttls
}

fn warn_of_unused_keys(builder: &mut PlanBuilder<'_>, keys: &ZoneKeys<'_>, zone: &Zone) {
    if !keys.content.wins.is_present() {
        for entry in [keys.wins_timeout.entry, keys.wins_cache.entry, keys.wins_local.entry] {
            builder.warn_no_effect(entry, "the zone has no `wins`");
        }
    }
    if !zone.forwarders.is_empty() {
        for entry in [
            keys.content.records.entry,
            keys.content.wins.entry,
            keys.ttl.entry,
            keys.record_ttls.entry,
            keys.negative_ttl.entry,
            keys.dynamic_update.entry,
        ] {
            builder.warn_no_effect(entry, "the zone is forwarded to its `forwarders`");
        }
    }
}

/// Reads the records of `zone`, or of GlobalNames if `zone` is `None`. An alias target without a
/// dot is relative to the zone.
fn read_records(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    zone: Option<&DnsName>,
) -> ZoneRecords {
    let mut records = ZoneRecords::new();
    for entry in &table.entries {
        let Some(name) = dns_name(builder, &entry.key, entry.key_span) else { continue };
        if zone.is_none() && !name.is_short() {
            builder.report_error(entry.key_span, "names in GlobalNames must be single labels");
        }
        let Some(data) = read_record_data(builder, &entry.node, zone) else { continue };
        if records.insert(qualify(name, zone), data).is_some() {
            builder.report_error(entry.key_span, "this name already has a record");
        }
    }
    records
}

/// Reads an address, a list of addresses, or the target of an alias.
fn read_record_data(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    zone: Option<&DnsName>,
) -> Option<ZoneData> {
    let Some(text) = node.text().filter(|text| text.parse::<Ipv4Addr>().is_err()) else {
        let addresses = node.items().iter().filter_map(|item| item.text()?.parse().ok());
        return Some(ZoneData::Addresses(addresses.collect()));
    };
    let target = dns_name(builder, text, node.span)?;
    let is_malformed_address = !text.contains(char::is_alphabetic);
    // GlobalNames has no suffix with which to complete a target.
    let lacks_suffix = zone.is_none() && target.is_short();
    if is_malformed_address || lacks_suffix {
        let message = format!("`{text}` is neither an address nor a fully qualified name");
        builder.report_error(node.span, message);
    }
    Some(ZoneData::Alias(if target.is_short() { qualify(target, zone) } else { target }))
}

/// Appends the name of `zone` to `name`, unless `name` is already in that zone.
fn qualify(name: DnsName, zone: Option<&DnsName>) -> DnsName {
    match zone {
        Some(zone) if !name.is_in(zone) => name.with_suffix(zone).unwrap_or(name),
        _ => name,
    }
}

fn is_global(zone: &DnsName) -> bool {
    zone.as_str() == "globalnames"
}

/// Returns `true` for a record without addresses, which is how a scenario deletes a record.
fn is_deleted(data: &ZoneData) -> bool {
    matches!(data, ZoneData::Addresses(addresses) if addresses.is_empty())
}

fn without_deleted(mut records: ZoneRecords) -> ZoneRecords {
    records.retain(|_, data| !is_deleted(data));
    records
}

#[derive(Keys)]
#[keys(table = "a zone change")]
struct ChangeKeys<'a> {
    /// The DNS servers on which the zone is changed.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The name of the zone, or `GlobalNames`.
    #[key(required)]
    zone: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    content: ContentKeys<'a>,
}

/// The change that a `set_zone` step makes on each of its servers.
struct ZoneEdit {
    /// The name of the zone, or `None` for GlobalNames.
    zone: Option<DnsName>,
    /// The records to set or, if they have no addresses, to delete.
    records: ZoneRecords,
    /// The new WINS servers, or `None` to keep them. An empty list removes the WINS record.
    wins: Option<Vec<Ipv4Addr>>,
}

impl ZoneEdit {
    fn apply(&self, config: &mut DnsServerConfig) {
        let zone = config.zones.iter_mut().find(|zone| Some(&zone.name) == self.zone.as_ref());
        let records = match zone {
            Some(zone) => {
                if let Some(wins) = &self.wins {
                    zone.wins.servers.clone_from(wins);
                }
                &mut zone.records
            }
            // `check_has_zone` has made sure that a named zone exists.
            None => &mut config.global_names,
        };
        for (name, data) in &self.records {
            if is_deleted(data) {
                records.remove(name);
            } else {
                records.insert(name.clone(), data.clone());
            }
        }
        config.load_zones();
    }

    fn describe(&self, builder: &PlanBuilder<'_>) -> String {
        let describe = |(name, data)| format!("{name} {}", describe_record(data));
        let mut changes = Vec::from_iter(self.records.iter().map(describe));
        if self.zone.is_some()
            && let Some(wins) = &self.wins
        {
            changes.push(if wins.is_empty() {
                "the WINS record is removed".into()
            } else {
                format!("the WINS record is set to {}", builder.describer().addresses(wins))
            });
        }
        abbreviate_list(changes.iter())
    }

    /// Warns of the parts of the edit that the software of `server` ignores or rejects.
    fn check_software(
        &self,
        builder: &mut PlanBuilder<'_>,
        server: HostId,
        keys: &ContentKeys<'_>,
    ) {
        let Some(config) = builder.plan.dns_server_of(server) else { return };
        let &DnsServerConfig { software, check_names, .. } = config;
        if self.wins.as_ref().is_some_and(|servers| !servers.is_empty()) {
            needs_windows(builder, software, "WINS lookup", keys.wins.key_span());
        }
        if !check_names || self.zone.is_none() {
            return;
        }
        for (name, data) in &self.records {
            let is_address_record = matches!(data, ZoneData::Addresses(_)) && !is_deleted(data);
            if is_address_record && !name.is_host_name() {
                warn_of_rejected_zone(builder, name, keys.records.span());
            }
        }
    }
}

fn set_zone(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ChangeKeys::read(table);
    let on = keys.on?;
    let servers = builder.host_set(on);
    let zone = dns_name(builder, keys.zone.value?, keys.zone.span())?;
    let zone = Some(zone).filter(|zone| !is_global(zone));
    for &server in &servers {
        check_has_zone(builder, server, on.span, zone.as_ref(), keys.zone.span());
    }
    let records = read_records(builder, keys.content.records.value, zone.as_ref());
    let wins = keys.content.wins.item().map(|node| builder.addresses_of(node.items()));
    let edit = ZoneEdit { zone, records, wins };
    for &server in &servers {
        edit.check_software(builder, server, &keys.content);
    }
    if edit.wins.is_some() && edit.zone.is_none() {
        builder.report_error(keys.content.wins.span(), "GlobalNames cannot have a WINS record");
    }
    if edit.wins.is_none() && !keys.content.records.is_present() {
        let hint = "add `records` or `wins`";
        builder.out.refuse(keys.zone.span(), "this step changes nothing", hint);
    }

    let changes = edit.describe(builder);
    let description =
        format!("{}: zone {}: {changes}", builder.describer().hosts(&servers), keys.zone.value?);
    let names = AliasTargets::new(&builder.plan).names_defined_by(&edit.records);
    declare_aliases(&mut builder.plan, &names);
    let (deleted, set) =
        edit.records.keys().cloned().partition(|name| is_deleted(&edit.records[name]));
    let fact = ZoneChange {
        servers: servers.clone(),
        zone: edit.zone.clone(),
        set,
        deleted,
        sets_wins: edit.wins.is_some(),
    };
    let step = Step::at_each(&servers, description, unavailable_reason, move |host, context| {
        if unavailable_reason(host, context.world).is_none() {
            context.world.with(host, context.sched, |service: &mut DnsService, cx| {
                edit.apply(&mut service.machine.config);
                cx.emit_event(AnswersChanged::Server);
            });
        }
    });
    Some(names.into_iter().fold(step.with_fact(fact), Step::with_fact))
}

/// Checks that `server` is a DNS server that holds `zone`, and does not merely forward it.
fn check_has_zone(
    builder: &mut PlanBuilder<'_>,
    server: HostId,
    server_span: Span,
    zone: Option<&DnsName>,
    zone_span: Span,
) {
    let name = builder.plan.name_of(server).to_string();
    let Some(config) = builder.plan.dns_server_of(server) else {
        return builder.report_error(server_span, format!("`{name}` has no `dns_server`"));
    };
    let software = config.software;
    let Some(zone) = zone else { return needs_global_names(builder, server, software, zone_span) };
    if !config.zones.iter().any(|held| held.name == *zone && held.forwarders.is_empty()) {
        builder.report_error(zone_span, format!("`{name}` has no zone `{zone}`"));
    }
}

/// Describes a DNS record with a phrase that can follow the record's name, such as `is at 10.1.0.5`
/// or `is an alias of files.corp`.
pub(crate) fn describe_record(data: &ZoneData) -> String {
    match data {
        ZoneData::Alias(to) => format!("is an alias of {to}"),
        ZoneData::Addresses(addresses) if addresses.is_empty() => "is deleted".into(),
        ZoneData::Addresses(addresses) => format!("is at {}", abbreviate_list(addresses.iter())),
        ZoneData::Registered(addresses, _) => {
            format!("has registered {}", abbreviate_list(addresses.iter()))
        }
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
    pub(crate) fn new(plan: &'a WorldPlan) -> AliasTargets<'a> {
        AliasTargets { plan, records: OnceCell::new(), computers: OnceCell::new() }
    }

    /// Returns the names defined by the DNS `records`, converted to NetBIOS names. Each is paired
    /// with the host or address that it should resolve to, after following aliases.
    ///
    /// The result is used to decide whether a lookup returned a correct answer.
    pub(super) fn names_defined_by(&self, records: &ZoneRecords) -> Vec<NameAssignment> {
        let mut names = Vec::new();
        for (name, data) in records {
            let mut last = data;
            let mut followed = Vec::new();
            while let ZoneData::Alias(to) = last
                && !followed.contains(&to)
                && let Some(next) = records.get(to).or_else(|| self.record(to))
            {
                followed.push(to);
                last = next;
            }
            let holders = match last {
                ZoneData::Addresses(addresses) | ZoneData::Registered(addresses, _) => {
                    addresses.iter().copied().map(Assignee::Address).collect()
                }
                // A target without a static record is taken to be a host's computer name.
                ZoneData::Alias(to) => self.hosts_named(&to.split().0.to_uppercase()),
            };
            for holder in holders {
                names.extend(short_names(self.plan, name.split().0, holder));
            }
        }
        names
    }

    fn record(&self, name: &DnsName) -> Option<&'a ZoneData> {
        let index = self.records.get_or_init(|| {
            let zones =
                Vec::from_iter(self.plan.dns_servers().flat_map(|(_, config)| config.zones.iter()));
            // The last entry for a key stays in the map, so the reversal lets the first zone win.
            zones.into_iter().rev().flat_map(|zone| &zone.records).collect()
        });
        index.get(name).copied()
    }

    fn hosts_named(&self, computer: &str) -> Vec<Assignee> {
        let index = self.computers.get_or_init(|| {
            let computers = self.plan.hosts.iter().map(|planned| &*planned.computer);
            SortedMap::grouped(computers.zip(self.plan.host_refs().map(Assignee::Host)))
        });
        index.get(computer).cloned().unwrap_or_default()
    }
}

/// Records in the plan each name in `names` that DNS assigns to a host, as an alias of that host.
/// The plan needs these entries because such names do not appear in any host's NetBT name table.
pub(super) fn declare_aliases(plan: &mut WorldPlan, names: &[NameAssignment]) {
    plan.parts.of_mut().extend(names.iter().filter_map(|assignment| match assignment.holder {
        Assignee::Host(host) => Some(NetbiosAlias(assignment.name, host)),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_keys_have_the_default_times_of_a_zone() {
        let keys = ZoneKeys::read(Default::default());
        let zone = Zone::new("corp.example".parse().unwrap());
        assert_eq!(keys.ttl.value, zone.ttl);
        assert_eq!(keys.ttl.value, zone.negative_ttl);
        assert_eq!(keys.wins_timeout.value, zone.wins.timeout);
        assert_eq!(keys.wins_cache.value, zone.wins.cache);
    }
}
