//! Explains why a zone lacks a record or has a wrong one: static records, dynamic updates, and
//! their replication between the servers of a zone.

use super::case::{Blame, Case, Owner, zone_key};
use super::path::Trail;
use crate::model::history::Update;
use crate::model::keywords::{DnsHostKeys, resolver_key, server_key};
use crate::model::resolver_config::{ResolverKeys, profile_of};
use crate::model::zones::{ServerKeys, ZoneKeys};
use crate::server::Authority;
use crate::{CONTROLLERS, DnsName, PORT, ResolverProfile, UpdateRefusal, ZoneData};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{quoted, quoted_key, quoted_list, write_value};
use winstorm_netbios::nameserver::model::operations::NetbiosHostExt;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{Port, Unreachable};
use winstorm_sim::HostId;

/// A period that includes the latest attempt of a host that keeps retrying its dynamic update.
const RETRY_PERIOD: SimDuration = SimDuration::from_mins(6);

/// Returns a record's data in scenario syntax.
fn record_value(data: &ZoneData) -> String {
    match data {
        ZoneData::Alias(to) => quoted(to.as_str()),
        ZoneData::Addresses(all) | ZoneData::Registered(all, _) => quoted_list(all),
    }
}

fn global_key(name: &DnsName) -> String {
    format!("{}.{}", server_key(ServerKeys::GLOBAL_NAMES), quoted_key(name.first_label().as_str()))
}

impl Case<'_, '_> {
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
        let lacks = format!("The zone {} on {who} has no record of {label}", zone.name);
        let key = self.record_key(server, name).expect("the trail ends in a zone");
        let has_global = self.server(server).config.global_names.contains_key(&name.first_label());
        let is_zone = |changed: &Option<DnsName>| {
            changed.as_ref().is_none_or(|changed| *changed == zone.name)
        };
        let is_name = |changed: &DnsName| changed == name || *changed == name.first_label();
        if let Some(at) =
            self.changed_at(server, |step| is_zone(&step.zone) && step.names.iter().any(is_name))
        {
            self.event(
                server,
                "dns.record-deleted",
                format!("{lacks}: a step deleted it at {}.", clock(at)),
            );
        } else if let Some(at) =
            self.changed_at(server, |step| is_zone(&step.zone) && step.sets_wins)
            && self.history.found_in_wins.contains(&(server, name.clone()))
        {
            let summary = format!(
                "{lacks} and got it from WINS, until a step removed the zone's WINS lookup at {}.",
                clock(at)
            );
            self.blame(
                server,
                "dns.wins-lookup-removed",
                summary,
                Blame::key(key).wanted(self.right_address(name)),
            );
        } else if let Some((other, data @ (ZoneData::Addresses(_) | ZoneData::Alias(_)))) =
            self.find_record(name)
        {
            let summary = format!(
                "{lacks}. {} has a static record, which is not copied to other servers.",
                self.inquiry.name(other)
            );
            self.blame(
                server,
                "dns.static-record-not-copied",
                summary,
                Blame::key(key).wanted(record_value(data)),
            );
        } else if let Some((other, _)) = self.find_record(name) {
            self.not_replicated(other, server, name, &lacks);
        } else if let Some((other, data)) = self.find_global(name)
            && trail.alias.is_none()
            && !has_global
        {
            let summary = format!(
                "{lacks}, and the name is in GlobalNames on {} but not on {who}.",
                self.inquiry.name(other)
            );
            self.blame(
                server,
                "dns.global-name-missing",
                summary,
                Blame::key(global_key(name)).wanted(record_value(data)),
            );
        } else if is_service {
            let summary = format!("{lacks}, the service record that lists the domain controllers.");
            let controller =
                self.plan.host_refs().find(|host| self.world.host(*host).is_primary_controller());
            let wanted = controller.map(|host| quoted(&self.plan.hosts[host.index()].computer));
            self.blame(server, "dns.no-controller-record", summary, Blame::key(key).wanted(wanted));
        } else if !self.wrong_alias(trail) {
            match self.owner(name) {
                Some(owner) => self.not_registered(owner, server, name, &lacks),
                None => self.blame(
                    server,
                    "dns.no-record",
                    format!("{lacks}, and no host has that name."),
                    Blame::key(key),
                ),
            }
        }
    }

    /// Reports that the server at the end of `trail` refused to load the zone. Returns `false` if
    /// it did not.
    pub(super) fn rejected_zone(&mut self, trail: &Trail) -> bool {
        let server = trail.server;
        let zone =
            self.zone_of(server, &trail.name).map(|index| &self.server(server).config.zones[index]);
        let Some((zone, name)) =
            zone.and_then(|zone| Some((&zone.name, zone.rejected_name.as_ref()?)))
        else {
            return false;
        };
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
        let (Some((server, alias)), target) = (&trail.alias, &trail.name) else { return false };
        let is_wrong = match self.owner(alias) {
            Some(_) if alias.first_label() != target.first_label() => true,
            _ if self.find_record(target).is_some() => false,
            _ => {
                self.owner(target).is_none()
                    || self.own_name(target).is_some_and(|own| own != *target)
            }
        };
        if is_wrong {
            let is_global =
                self.server(*server).config.global_names.contains_key(&alias.first_label());
            let key =
                self.record_key(*server, alias).filter(|_| !is_global).unwrap_or(global_key(alias));
            let own = self.own_name(alias).or(self.own_name(target)).filter(|own| own != alias);
            let wanted = own.map(|own| quoted(own.as_str())).or(self.right_address(alias));
            let summary = format!(
                "{} has {alias} as an alias of {target}, which is not the name of the intended \
                 host.",
                self.inquiry.name(*server)
            );
            self.blame(*server, "dns.wrong-alias", summary, Blame::key(key).wanted(wanted));
        }
        is_wrong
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
        let has = format!("{who} has {name} at {}", abbreviate_list(addresses));
        let is_registered =
            matches!(record, Some(ZoneData::Registered(all, _)) if all == addresses);
        let is_static = matches!(record, Some(ZoneData::Addresses(all)) if all == addresses);
        let Some(owner) = owner.filter(|owner| self.world.host(owner.host).is_up()) else {
            let summary = format!(
                "{has} although its owner is down, because DNS keeps a record when its host stops."
            );
            return self.event(server, "dns.record-outlives-host", summary);
        };
        if addresses.contains(&owner.address) {
            let summary = format!(
                "{has}, one address for each adapter, and the client cannot reach the one that \
                 it chose."
            );
            return self.event(server, "dns.unreachable-address", summary);
        }
        let update = self.history.updates.get(name).copied();
        let has = format!("{has}, but the name is at {}", owner.address);
        let is_current = |data: &ZoneData| match data {
            ZoneData::Registered(all, _) => all.contains(&owner.address),
            ZoneData::Addresses(_) | ZoneData::Alias(_) => false,
        };
        let has_update = update.is_some_and(|update| {
            let zones = self.server(update.server).config.zones.iter();
            let mut records = zones.filter_map(|zone| zone.records.get(name));
            update.refusal.is_none() && update.server != server && records.any(is_current)
        });
        if let Some(update) = update
            && has_update
            && (is_registered || is_static)
        {
            return self.not_replicated(update.server, server, name, &has);
        } else if is_registered {
            return self.not_registered(owner, server, name, &has);
        } else if let Some(at) = self.changed_at(server, |step| {
            step.names.iter().any(|changed| changed == name || *changed == name.first_label())
        }) {
            return self.event(
                server,
                "dns.record-changed",
                format!("{has}. A step set that record at {}.", clock(at)),
            );
        }
        let (key, kind) = match self.record_key(server, name) {
            Some(key) if is_static => (key, "static"),
            _ => (global_key(name), "in GlobalNames"),
        };
        let blame = Blame::key(key).wanted(self.right_address(name));
        self.blame(server, "dns.static-record", format!("{has}. The record is {kind}."), blame);
        if let Some(Update { server, refusal: Some(why), .. }) = update
            && is_static
        {
            self.refused_update(server, name, why);
        }
    }

    /// Explains why the dynamic record of `name` on `from` has not reached `to`. `state` is a
    /// clause that says what `to` has instead.
    fn not_replicated(&mut self, from: HostId, to: HostId, name: &DnsName, state: &str) {
        let index = self.zone_of(to, name).expect("the server has the zone");
        let source = self.inquiry.name(from);
        let zone = &self.server(to).config.zones[index];
        let since = self.history.updates.get(name).map_or(SimTime::ZERO, |update| update.at);
        let address = self.plan.hosts[to.index()].address;
        let until = self.inquiry.at;
        let context =
            format!("{state}; {source} has not passed on the update of {}.", clock(since));
        if self
            .zone_of(from, name)
            .is_some_and(|index| self.server(from).config.zones[index].name != zone.name)
        {
            let summary = format!(
                "{state}. The record is in a subdomain on {source}, for which {} has no \
                 conditional forwarder.",
                self.inquiry.name(to)
            );
            let blame = Blame::server(ServerKeys::ZONES).wanted(self.with_forwarder(to, name));
            self.blame(to, "dns.no-delegation", summary, blame);
        } else if !zone.dynamic_update {
            let summary = format!(
                "{state}. It does not allow dynamic updates, so it gets none from {source}."
            );
            self.updates_disabled(to, name, summary);
        } else if !self.lost_in_wipe(to, name, state)
            && !self.ask_after(
                &context,
                &Unreachable { from, to: address, port: Port::Udp(PORT), since, until },
            )
        {
            self.event(from, "dns.not-replicated", context);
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
    fn lost_in_wipe(&mut self, server: HostId, name: &DnsName, state: &str) -> bool {
        let Some(update) = self.history.updates.get(name) else { return false };
        let Some(wiped) = self.inquiry.view.hosts.latest_wipe(server) else { return false };
        if update.refusal.is_some() || wiped <= update.at {
            return false;
        }
        let summary = format!(
            "{state}. The server's disk was wiped at {}, and hosts register again only once a day.",
            clock(wiped)
        );
        self.event(server, "dns.zone-wiped", summary);
        true
    }

    /// Explains why `owner` has not registered its address as `name`, which `server` should have.
    /// `state` is a clause that says what the server has instead.
    pub(super) fn not_registered(
        &mut self,
        owner: Owner,
        server: HostId,
        name: &DnsName,
        state: &str,
    ) {
        let host = owner.host;
        let who = self.inquiry.name(owner.host);
        let version = self.plan.group_of(host).profile;
        let record = self.add_record(server, name);
        let servers = quoted_list([self.inquiry.name(server)]);
        let domain = name.parent().map(|domain| quoted(domain.as_str()));
        let resolver = self.resolver(host);
        let is_capable = profile_of(version, None).register;
        if !is_capable && resolver.is_none_or(|resolver| !resolver.config.profile.register) {
            let summary =
                format!("{state}, and {who} runs {version}, which does not register in DNS.");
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
                "{state}, and {who} does not register in DNS because it has no `dns` settings."
            );
            let wanted =
                domain.map(|domain| format!("{{ servers = {servers}, domain = {domain} }}"));
            return self.blame(
                host,
                "dns.owner-without-resolver",
                summary,
                Blame::key(DnsHostKeys::DNS).wanted(wanted).or(record),
            );
        };
        let (code, why, blame) = match resolver.domain() {
            _ if !resolver.config.profile.register => {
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
            Some(own) if name.parent().as_ref() != Some(own) => {
                let why = format!("registers in the domain {own} instead");
                let blame = Blame::resolver(ResolverKeys::DOMAIN).wanted(domain);
                ("dns.owner-in-other-domain", why, blame)
            }
            Some(_) => return self.failed_update(host, resolver.servers()[0], server, name, state),
        };
        self.blame(host, code, format!("{state}, and {who} {why}."), blame.or(record));
    }

    /// Explains why the update that `host` sends to `to` has had no effect on `server`.
    fn failed_update(
        &mut self,
        host: HostId,
        to: Ipv4Addr,
        server: HostId,
        name: &DnsName,
        state: &str,
    ) {
        if let Some(&Update { server, refusal: Some(why), .. }) = self.history.updates.get(name) {
            self.refused_update(server, name, why);
        } else if !self.lost_in_wipe(server, name, state) {
            let until = self.inquiry.at;
            let period = (SimTime(until.0.saturating_sub(RETRY_PERIOD.0)), until);
            self.inquiry.passed(
                host,
                "dns.update-attempted",
                format!("{} tries to register {name}", self.inquiry.name(host)),
            );
            let key = resolver_key(ResolverKeys::SERVERS);
            if self.unreachable_server((host, &key), to, name, period) {
                return;
            }
            let first = self.server_at(to).expect("an address without a server is a cause");
            if let Authority::Forwarders(&[next, ..]) = self.server(first).config.authority(name)
                && self.unreachable_server(
                    (first, &self.forwarders_key(first, name)),
                    next,
                    name,
                    period,
                )
            {
                return;
            }
            let summary = format!(
                "{state}. {} has not answered a dynamic update of {name} yet, and {} retries \
                 only every 5 min.",
                self.inquiry.name(first),
                self.inquiry.name(host)
            );
            self.inquiry.stopped(host, CauseKind::Timer, "dns.update-not-due", summary);
        }
    }

    /// Reports that `server` refused the dynamic update of `name`.
    pub(super) fn refused_update(&mut self, server: HostId, name: &DnsName, why: UpdateRefusal) {
        let summary = format!(
            "{} refused the dynamic update of {name}, because {why}.",
            self.inquiry.name(server)
        );
        let (code, blame) = match why {
            UpdateRefusal::Disabled => return self.updates_disabled(server, name, summary),
            UpdateRefusal::Full => return self.event(server, "dns.zone-full", summary),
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
                ("dns.update-of-alias", Blame::key(key))
            }
            UpdateRefusal::NoZone => {
                let wanted = self.server_for(name);
                let owner = self.owner(name).zip(wanted.as_ref());
                let other = owner.map(|(owner, servers)| {
                    self.set(owner.host, &resolver_key(ResolverKeys::SERVERS), servers)
                });
                (
                    "dns.update-without-zone",
                    Blame::server(ServerKeys::FORWARDERS).wanted(wanted).or(other),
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
