//! Explains why a zone lacks a record or has a wrong one: static records, dynamic updates, and
//! their replication between the servers of a zone.
//!
//! `missing_record` and `wrong_record` take a trail that ends in a zone, and report the first cause
//! that applies. A dynamic record is traced backwards: if another server has it, replication is to
//! blame (`not_replicated`), and otherwise its owner or the update (`not_registered`).
//!
//! A `symptom` is a clause without a final period that says what the server has or lacks. The
//! summary of a cause begins with it.

use super::case::{Blame, Case, Owner, zone_key};
use super::path::{Alias, Trail};
use crate::history::recorder::Update;
use crate::keys::keywords::{DnsHostKeys, resolver_key, server_key};
use crate::keys::resolver_config::{ResolverKeys, profile_of};
use crate::keys::zones::{ServerKeys, ZoneChange, ZoneKeys};
use crate::machines::client::ResolverProfile;
use crate::machines::name::{CONTROLLERS, DnsName};
use crate::machines::ports::PORT;
use crate::machines::server::{Authority, UpdateRefusal, Zone, ZoneData};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{quoted, quoted_key, quoted_list, write_value};
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{Port, Unreachable};
use winstorm_sim::HostId;

/// A period that includes the latest attempt of a host that keeps retrying its dynamic update.
const RETRY_PERIOD: SimDuration = SimDuration::from_mins(6);

/// The reason why a loaded zone has no record of a name.
enum Absence<'a> {
    /// A step has changed the name, which is taken to mean that the step deleted it.
    DeletedByStep { at: SimTime },
    /// The name came from WINS until a step changed the zone's WINS record.
    WinsLookupRemoved { at: SimTime },
    /// Another server has a static record.
    StaticElsewhere { holder: HostId, data: &'a ZoneData },
    /// Another server has a dynamic record.
    NotReplicated { holder: HostId },
    /// Another server has the name in GlobalNames.
    GlobalElsewhere { holder: HostId, data: &'a ZoneData },
    /// None of the above.
    NeverAdded,
}

/// Returns `true` if `names` has `name`, or the single label that stands for it in GlobalNames.
fn includes(names: &[DnsName], name: &DnsName) -> bool {
    names.contains(name) || names.contains(&name.first_label())
}

/// Returns a record's data in scenario syntax.
fn record_value(data: &ZoneData) -> String {
    match data {
        ZoneData::Alias(to) => quoted(to.as_str()),
        ZoneData::Addresses(stored) | ZoneData::Registered(stored, _) => quoted_list(stored),
    }
}

/// Returns the key of the GlobalNames record for the first label of `name`.
fn global_key(name: &DnsName) -> String {
    format!("{}.{}", server_key(ServerKeys::GLOBAL_NAMES), quoted_key(name.first_label().as_str()))
}

impl<'a> Case<'_, 'a> {
    /// Explains why the zone at the end of `trail` has no record of the name.
    pub(super) fn missing_record(&mut self, trail: &Trail) {
        if self.rejected_zone(trail) {
            return;
        }
        let &Trail { server, ref name, .. } = trail;
        let index = self.zone_of(server, name).expect("the trail ends in a zone");
        let who = self.inquiry.name(server);
        let zone = &self.server(server).config.zones[index];
        let is_service = name.as_str().starts_with(CONTROLLERS);
        let label = if is_service {
            CONTROLLERS.into()
        } else {
            name.first_label().as_str().to_uppercase()
        };
        let symptom = format!("The zone {} on {who} has no record of {label}", zone.name);
        let key = self.record_key(server, name).expect("the trail ends in a zone");
        match self.absence(trail, &zone.name) {
            Absence::DeletedByStep { at } => {
                let summary = format!("{symptom}: a step deleted it at {}.", clock(at));
                self.event(server, "dns.record-deleted", summary);
            }
            Absence::WinsLookupRemoved { at } => {
                let summary = format!(
                    "{symptom} and got it from WINS, until a step removed the zone's WINS lookup \
                     at {}.",
                    clock(at)
                );
                let blame = Blame::key(key).wanted(self.right_address(name));
                self.blame(server, "dns.wins-lookup-removed", summary, blame);
            }
            Absence::StaticElsewhere { holder, data } => {
                let summary = format!(
                    "{symptom}. {} has a static record, which is not copied to other servers.",
                    self.inquiry.name(holder)
                );
                let blame = Blame::key(key).wanted(record_value(data));
                self.blame(server, "dns.static-record-not-copied", summary, blame);
            }
            Absence::NotReplicated { holder } => {
                self.not_replicated(holder, server, name, &symptom)
            }
            Absence::GlobalElsewhere { holder, data } => {
                let summary = format!(
                    "{symptom}, and the name is in GlobalNames on {} but not on {who}.",
                    self.inquiry.name(holder)
                );
                let blame = Blame::key(global_key(name)).wanted(record_value(data));
                self.blame(server, "dns.global-name-missing", summary, blame);
            }
            Absence::NeverAdded if is_service => {
                let summary =
                    format!("{symptom}, the service record that lists the domain controllers.");
                let mut hosts = self.plan.host_refs();
                let controller = hosts.find(|host| self.world.host(*host).is_primary_controller());
                let wanted = controller.map(|host| quoted(&self.plan.hosts[host.index()].computer));
                let blame = Blame::key(key).wanted(wanted);
                self.blame(server, "dns.no-controller-record", summary, blame);
            }
            Absence::NeverAdded => {
                if self.wrong_alias(trail) {
                    return;
                }
                if let Some(owner) = self.owner(name) {
                    return self.not_registered(owner, server, name, &symptom);
                }
                let summary = format!("{symptom}, and no host has that name.");
                self.blame(server, "dns.no-record", summary, Blame::key(key));
            }
        }
    }

    /// Decides why `zone`, at the end of `trail`, lacks the name. A step that removed the name
    /// takes precedence over what other servers have.
    fn absence(&self, trail: &Trail, zone: &DnsName) -> Absence<'a> {
        let &Trail { server, ref name, .. } = trail;
        // A change of GlobalNames affects every zone.
        let affects_zone =
            |step: &ZoneChange| step.zone.as_ref().is_none_or(|changed| changed == zone);
        if let Some(at) =
            self.changed_at(server, |step| affects_zone(step) && includes(&step.deleted, name))
        {
            return Absence::DeletedByStep { at };
        }
        if let Some(at) = self.changed_at(server, |step| affects_zone(step) && step.sets_wins)
            && self.history.found_in_wins.contains(&(server, name.clone()))
        {
            return Absence::WinsLookupRemoved { at };
        }
        if let Some((holder, data)) = self.find_record(name) {
            return match data {
                ZoneData::Addresses(_) | ZoneData::Alias(_) => {
                    Absence::StaticElsewhere { holder, data }
                }
                ZoneData::Registered(..) => Absence::NotReplicated { holder },
            };
        }
        // GlobalNames is not searched for the target of an alias.
        if let Some((holder, data)) = self.find_global(name)
            && trail.alias.is_none()
            && !self.has_global(server, name)
        {
            return Absence::GlobalElsewhere { holder, data };
        }
        Absence::NeverAdded
    }

    fn has_global(&self, server: HostId, name: &DnsName) -> bool {
        self.server(server).config.global_names.contains_key(&name.first_label())
    }

    /// Reports that the server at the end of `trail` refused to load the zone. Returns `false` if
    /// it did not.
    pub(super) fn rejected_zone(&mut self, trail: &Trail) -> bool {
        let server = trail.server;
        let Some(index) = self.zone_of(server, &trail.name) else { return false };
        let Zone { name: zone, rejected_name, .. } = &self.server(server).config.zones[index];
        let Some(name) = rejected_name else { return false };
        let summary = format!(
            "{} has not loaded the zone {zone}, because {name} has an A record but is not a valid \
             host name.",
            self.inquiry.name(server)
        );
        let blame = Blame::server(ServerKeys::CHECK_NAMES).wanted("false".to_string());
        self.blame(server, "dns.invalid-host-name", summary, blame);
        true
    }

    /// Reports the first alias on `trail` if it does not lead to the owner of the name. Returns
    /// `false` if there is no such alias.
    pub(super) fn wrong_alias(&mut self, trail: &Trail) -> bool {
        let Some(Alias { server, name: ref alias }) = trail.alias else { return false };
        let target = &trail.name;
        if !self.is_wrong_target(alias, target) {
            return false;
        }
        let key = match self.record_key(server, alias) {
            Some(key) if !self.has_global(server, alias) => key,
            _ => global_key(alias),
        };
        let wanted = match self.own_name(alias).or(self.own_name(target)) {
            // An alias of itself would be a loop.
            Some(intended) if intended != *alias => Some(quoted(intended.as_str())),
            _ => self.right_address(alias),
        };
        let summary = format!(
            "{} has {alias} as an alias of {target}, which is not the name of the intended host.",
            self.inquiry.name(server)
        );
        self.blame(server, "dns.wrong-alias", summary, Blame::key(key).wanted(wanted));
        true
    }

    fn is_wrong_target(&self, alias: &DnsName, target: &DnsName) -> bool {
        // The alias has the name of a host, but leads away from that host.
        if self.owner(alias).is_some() && alias.first_label() != target.first_label() {
            return true;
        }
        if self.find_record(target).is_some() {
            return false;
        }
        // A target without a record is still right if its owner has merely failed to register it.
        let is_in_other_domain = self.own_name(target).is_some_and(|name| name != *target);
        self.owner(target).is_none() || is_in_other_domain
    }

    /// Explains why the record at the end of `trail` has the wrong `addresses`.
    pub(super) fn wrong_record(&mut self, trail: &Trail, addresses: &[Ipv4Addr]) {
        let &Trail { server, ref name, .. } = trail;
        if self.wrong_alias(trail) {
            return;
        }
        let index = self.zone_of(server, name).expect("the trail ends in a zone");
        let record = self.server(server).config.zones[index].records.get(name);
        let who = self.inquiry.name(server);
        let owner = self.owner(name);
        let symptom = format!("{who} has {name} at {}", abbreviate_list(addresses));
        let is_registered =
            matches!(record, Some(ZoneData::Registered(stored, _)) if stored == addresses);
        let is_static = matches!(record, Some(ZoneData::Addresses(stored)) if stored == addresses);
        let Some(owner) = owner.filter(|owner| self.world.host(owner.host).is_up()) else {
            let summary = format!(
                "{symptom} although its owner is down, because DNS keeps a record when its host \
                 stops."
            );
            return self.event(server, "dns.record-outlives-host", summary);
        };
        if addresses.contains(&owner.address) {
            let summary = format!(
                "{symptom}, but the client can reach that host only at an address that the record lacks."
            );
            return self.event(server, "dns.unreachable-address", summary);
        }
        let update = self.history.updates.get(name).copied();
        let symptom = format!("{symptom}, but the name is at {}", owner.address);
        if let Some(update) = update
            && update.server != server
            && self.has_stored(update, name, owner.address)
            && (is_registered || is_static)
        {
            return self.not_replicated(update.server, server, name, &symptom);
        }
        if is_registered {
            return self.not_registered(owner, server, name, &symptom);
        }
        if let Some(at) = self.changed_at(server, |step| includes(&step.set, name)) {
            let summary = format!("{symptom}. A step set that record at {}.", clock(at));
            return self.event(server, "dns.record-changed", summary);
        }
        // Addresses that are not those of the zone's record have come from GlobalNames.
        let (key, kind) = match self.record_key(server, name) {
            Some(key) if is_static => (key, "static"),
            _ => (global_key(name), "in GlobalNames"),
        };
        let blame = Blame::key(key).wanted(self.right_address(name));
        self.blame(server, "dns.static-record", format!("{symptom}. The record is {kind}."), blame);
        // The refusal of an update for the static record is a second cause.
        if let Some(Update { server, refusal: Some(why), .. }) = update
            && is_static
        {
            self.refused_update(server, name, why);
        }
    }

    /// Returns `true` if the server that got `update` accepted it, and has `name` at `address`.
    fn has_stored(&self, update: Update, name: &DnsName, address: Ipv4Addr) -> bool {
        let has_address = |zone: &Zone| match zone.records.get(name) {
            Some(ZoneData::Registered(addresses, _)) => addresses.contains(&address),
            _ => false,
        };
        update.refusal.is_none() && self.server(update.server).config.zones.iter().any(has_address)
    }

    /// Explains why the dynamic record of `name` on `from` has not reached `to`.
    fn not_replicated(&mut self, from: HostId, to: HostId, name: &DnsName, symptom: &str) {
        let index = self.zone_of(to, name).expect("the server has the zone");
        let source = self.inquiry.name(from);
        let zone = &self.server(to).config.zones[index];
        let source_zone =
            self.zone_of(from, name).map(|index| &self.server(from).config.zones[index]);
        if source_zone.is_some_and(|source_zone| source_zone.name != zone.name) {
            let summary = format!(
                "{symptom}. The record is in a subdomain on {source}, for which {} has no \
                 conditional forwarder.",
                self.inquiry.name(to)
            );
            let blame = Blame::server(ServerKeys::ZONES).wanted(self.with_forwarder(to, name));
            self.blame(to, "dns.no-delegation", summary, blame);
        } else if !zone.dynamic_update {
            let summary = format!(
                "{symptom}. It does not allow dynamic updates, so it gets none from {source}."
            );
            self.updates_disabled(to, name, summary);
        } else if !self.lost_in_wipe(to, name, symptom) {
            let since = self.history.updates.get(name).map_or(SimTime::ZERO, |update| update.at);
            let address = self.plan.hosts[to.index()].address;
            let until = self.inquiry.at;
            let context =
                format!("{symptom}; {source} has not passed on the update of {}.", clock(since));
            let question = Unreachable { from, to: address, port: Port::Udp(PORT), since, until };
            if !self.ask_after(&context, &question) {
                self.event(from, "dns.not-replicated", context);
            }
        }
    }

    /// Returns the zones of `server`, with a conditional forwarder for the domain of `name` added.
    fn with_forwarder(&self, server: HostId, name: &DnsName) -> Option<String> {
        let zones =
            self.plan.source.get(&self.inquiry.key_of(server, &server_key(ServerKeys::ZONES)))?;
        let mut zones = Vec::from_iter(zones.items().iter().map(write_value));
        zones.push(format!(
            "{{ name = \"{}\", forwarders = {} }}",
            name.parent()?,
            self.server_for(name)?
        ));
        Some(format!("[{}]", zones.join(", ")))
    }

    /// Reports that `server` lost the registered record of `name` with its disk, if it did.
    fn lost_in_wipe(&mut self, server: HostId, name: &DnsName, symptom: &str) -> bool {
        let Some(update) = self.history.updates.get(name) else { return false };
        let Some(wiped) = self.inquiry.view.hosts.latest_wipe(server) else { return false };
        if update.refusal.is_some() || wiped <= update.at {
            return false;
        }
        let summary = format!(
            "{symptom}. The server's disk was wiped at {}, and hosts register again only once a \
             day.",
            clock(wiped)
        );
        self.event(server, "dns.zone-wiped", summary);
        true
    }

    /// Explains why `owner` has not registered its address as `name`, which `server` should have.
    pub(super) fn not_registered(
        &mut self,
        owner: Owner,
        server: HostId,
        name: &DnsName,
        symptom: &str,
    ) {
        let host = owner.host;
        let who = self.inquiry.name(owner.host);
        let version = self.plan.group_of(host).profile;
        let record_fix = self.add_record(server, name);
        let servers = quoted_list([self.inquiry.name(server)]);
        let domain = name.parent().map(|domain| quoted(domain.as_str()));
        let resolver = self.resolver(host);
        let is_capable = profile_of(version, None).register;
        let is_enabled = resolver.is_some_and(|resolver| resolver.config.profile.register);
        if !is_capable && !is_enabled {
            let summary =
                format!("{symptom}, and {who} runs {version}, which does not register in DNS.");
            let blame = Blame::key(self.record_key(server, name).expect("the server has the zone"));
            return self.blame(
                server,
                "dns.owner-cannot-register",
                summary,
                blame.wanted(self.right_address(name)),
            );
        }
        let Some(resolver) = resolver else {
            let summary = format!(
                "{symptom}, and {who} does not register in DNS because it has no `dns` settings."
            );
            let wanted =
                domain.map(|domain| format!("{{ servers = {servers}, domain = {domain} }}"));
            return self.blame(
                host,
                "dns.owner-without-resolver",
                summary,
                Blame::key(DnsHostKeys::DNS).wanted(wanted).or(record_fix),
            );
        };
        let (code, why, blame) = match resolver.domain() {
            _ if !is_enabled => {
                let blame = Blame::resolver(ResolverProfile::REGISTER).wanted("true".to_string());
                ("dns.registration-off", "has dynamic registration switched off".into(), blame)
            }
            _ if resolver.servers().is_empty() => {
                let why = "has no DNS server to register with".into();
                let blame = Blame::resolver(ResolverKeys::SERVERS).wanted(servers);
                ("dns.owner-without-server", why, blame)
            }
            None => {
                let why = "has no DNS domain to register in".into();
                let blame = Blame::resolver(ResolverKeys::DOMAIN).wanted(domain);
                ("dns.owner-without-domain", why, blame)
            }
            Some(owner_domain) if name.parent().as_ref() != Some(owner_domain) => {
                let why = format!("registers in the domain {owner_domain} instead");
                let blame = Blame::resolver(ResolverKeys::DOMAIN).wanted(domain);
                ("dns.owner-in-other-domain", why, blame)
            }
            Some(_) => {
                return self.failed_update(host, resolver.servers()[0], server, name, symptom);
            }
        };
        self.blame(host, code, format!("{symptom}, and {who} {why}."), blame.or(record_fix));
    }

    /// Explains why the update that `host` sends to `to` has had no effect on `server`.
    fn failed_update(
        &mut self,
        host: HostId,
        to: Ipv4Addr,
        server: HostId,
        name: &DnsName,
        symptom: &str,
    ) {
        if let Some(&Update { server, refusal: Some(why), .. }) = self.history.updates.get(name) {
            return self.refused_update(server, name, why);
        }
        if self.lost_in_wipe(server, name, symptom) {
            return;
        }

        let until = self.inquiry.at;
        let period = (SimTime(until.0.saturating_sub(RETRY_PERIOD.0)), until);
        self.inquiry.passed(
            host,
            "dns.update-attempted",
            format!("{} tries to register {name}", self.inquiry.name(host)),
        );
        let key = resolver_key(ResolverKeys::SERVERS);
        if self.unreachable_server(host, &key, to, name, period) {
            return;
        }
        let first = self.server_at(to).expect("an address without a server is a cause");
        if let Authority::Forwarders(&[next, ..]) = self.server(first).config.authority(name)
            && self.unreachable_server(first, &self.forwarders_key(first, name), next, name, period)
        {
            return;
        }
        let summary = format!(
            "{symptom}. {} has not answered a dynamic update of {name} yet, and {} retries \
             only every 5 min.",
            self.inquiry.name(first),
            self.inquiry.name(host)
        );
        self.inquiry.stopped(host, CauseKind::Timer, "dns.update-not-due", summary);
    }

    /// Reports that `server` refused the dynamic update of `name`.
    pub(super) fn refused_update(&mut self, server: HostId, name: &DnsName, why: UpdateRefusal) {
        let summary = format!(
            "{} refused the dynamic update of {name}, because {why}.",
            self.inquiry.name(server)
        );
        let (code, blame) = match why {
            UpdateRefusal::Disabled => return self.updates_disabled(server, name, summary),
            UpdateRefusal::GlobalName => (
                "dns.update-blocked",
                Blame::server(ServerKeys::BLOCK_UPDATES).wanted("false".to_string()),
            ),
            UpdateRefusal::BadName => (
                "dns.invalid-host-name",
                Blame::server(ServerKeys::CHECK_NAMES).wanted("false".to_string()),
            ),
            UpdateRefusal::Alias => {
                let key = self.record_key(server, name).expect("the alias is in a zone");
                ("dns.update-refused", Blame::key(key))
            }
            UpdateRefusal::NoZone => {
                let wanted = self.server_for(name);
                let owner = self.owner(name).zip(wanted.as_ref());
                let alternative = owner.map(|(owner, servers)| {
                    self.set(owner.host, &resolver_key(ResolverKeys::SERVERS), servers)
                });
                (
                    "dns.update-without-zone",
                    Blame::server(ServerKeys::FORWARDERS).wanted(wanted).or(alternative),
                )
            }
        };
        self.blame(server, code, summary, blame);
    }

    fn updates_disabled(&mut self, server: HostId, name: &DnsName, summary: String) {
        let key = zone_key(
            self.zone_of(server, name).expect("the server has the zone"),
            ZoneKeys::DYNAMIC_UPDATE,
        );
        let blame = Blame::key(key).by_default("false").wanted("true".to_string());
        self.blame(
            server,
            "dns.updates-disabled",
            summary,
            blame.or(self.add_record(server, name)),
        );
    }
}
