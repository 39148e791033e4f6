//! An investigation in progress: access to resolvers, servers and name owners, and the reporting of
//! settings that are to blame.

use crate::history::recorder::DnsHistory;
use crate::host::client::ResolverService;
use crate::host::server::DnsService;
use crate::keys::keywords::{resolver_key, server_key};
use crate::keys::plan::DnsPlanExt;
use crate::keys::resolver_config::ResolverKeys;
use crate::keys::zones::{ContentKeys, ServerKeys, ZoneChange};
use crate::machines::client::ResolverState;
use crate::machines::name::DnsName;
use crate::machines::server::{Authority, DnsServer, ZoneData};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::{quoted, quoted_key, quoted_list, write_value};
use winstorm_scenario::metrics::{CauseKind, Origin};
use winstorm_scenario::{Inquiry, LeaseOption, Plan, host_name_at};
use winstorm_sim::{HostId, World};
use winstorm_wire::{NetbiosName, Suffix};

pub(super) struct Case<'i, 'a> {
    pub inquiry: &'i mut Inquiry<'a>,
    pub plan: &'a Plan,
    pub world: &'a World,
    pub history: &'i DnsHistory,
}

/// The host that has a name, which is a node if the name belongs to a cluster.
#[derive(Copy, Clone)]
pub(super) struct Owner {
    pub host: HostId,
    /// The address that the name should resolve to.
    pub address: Ipv4Addr,
}

/// A key of a host that is to blame, and the ways to correct the failure.
#[derive(Default)]
pub(super) struct Blame {
    key: String,
    /// The value that the host's profile gives the key.
    default: Option<String>,
    /// A value for the key that might be right.
    wanted: Option<String>,
    /// Overrides of other keys that might help instead.
    alternatives: Vec<String>,
}

impl Blame {
    pub(super) fn key(key: impl Into<String>) -> Blame {
        Blame { key: key.into(), ..Blame::default() }
    }

    /// Blames one of the [`ResolverKeys`].
    pub(super) fn resolver(key: &str) -> Blame {
        Blame::key(resolver_key(key))
    }

    /// Blames one of the [`ServerKeys`].
    pub(super) fn server(key: &str) -> Blame {
        Blame::key(server_key(key))
    }

    pub(super) fn by_default(self, value: &str) -> Blame {
        Blame { default: Some(value.into()), ..self }
    }

    pub(super) fn wanted(self, value: impl Into<Option<String>>) -> Blame {
        Blame { wanted: value.into(), ..self }
    }

    pub(super) fn or(mut self, alternative: impl Into<Option<String>>) -> Blame {
        self.alternatives.extend(alternative.into());
        self
    }
}

/// Returns the key of the zone with this index, followed by `key`.
pub(super) fn zone_key(index: usize, key: &str) -> String {
    format!("{}.{}.{key}", server_key(ServerKeys::ZONES), index + 1)
}

impl<'a> Case<'_, 'a> {
    pub(super) fn names_at(&self, addresses: &[Ipv4Addr]) -> String {
        abbreviate_list(
            addresses.iter().map(|&address| host_name_at(self.plan, self.world, address)),
        )
    }

    /// Returns the host that has `address` now, or else by the scenario.
    pub(super) fn host_at(&self, address: Ipv4Addr) -> Option<HostId> {
        winstorm_scenario::host_at(address, self.world).or_else(|| {
            self.plan.host_refs().find(|host| self.plan.hosts[host.index()].has_address(address))
        })
    }

    pub(super) fn resolver(&self, host: HostId) -> Option<&'a ResolverState> {
        Some(&self.world.host(host).service::<ResolverService>()?.machine.state)
    }

    /// Returns the DNS server on `host`, which must have one.
    pub(super) fn server(&self, host: HostId) -> &'a DnsServer {
        &self.world.host(host).service::<DnsService>().expect("a DNS server").machine
    }

    pub(super) fn server_at(&self, address: Ipv4Addr) -> Option<HostId> {
        self.host_at(address).filter(|&host| self.plan.dns_server_of(host).is_some())
    }

    pub(super) fn servers(&self) -> Vec<HostId> {
        self.plan.dns_servers().map(|(host, _)| host).collect()
    }

    /// Returns the index of the zone that holds `name` on `server`, unless the name is forwarded.
    pub(super) fn zone_of(&self, server: HostId, name: &DnsName) -> Option<usize> {
        match self.server(server).config.authority(name) {
            Authority::Zone(index) => Some(index),
            Authority::Forwarders(_) => None,
        }
    }

    /// Returns a server with a record of `name`, and that record.
    pub(super) fn find_record(&self, name: &DnsName) -> Option<(HostId, &'a ZoneData)> {
        self.servers().into_iter().find_map(|server| {
            let zone = &self.server(server).config.zones[self.zone_of(server, name)?];
            Some((server, zone.records.get(name)?))
        })
    }

    /// Returns a server that has the first label of `name` in its GlobalNames zone.
    pub(super) fn find_global(&self, name: &DnsName) -> Option<(HostId, &'a ZoneData)> {
        let find = |server| {
            Some((server, self.server(server).config.global_names.get(&name.first_label())?))
        };
        self.servers().into_iter().find_map(find)
    }

    /// Returns a server with a record that consists of `label` and any suffix, and its name.
    pub(super) fn find_label(&self, label: &DnsName) -> Option<(HostId, &'a DnsName)> {
        self.servers().into_iter().find_map(|server| {
            let mut names = self.server(server).config.zones.iter().flat_map(|zone| {
                let rest = zone.records.range::<DnsName>(label..).map(|(name, _)| name);
                rest.take_while(|name| name.as_str().starts_with(label.as_str()))
            });
            Some((server, names.find(|name| name.split().0 == label.as_str())?))
        })
    }

    /// Returns a list, in scenario syntax, of the server that is best suited to answer for `name`.
    pub(super) fn server_for(&self, name: &DnsName) -> Option<String> {
        let has_zone =
            || self.servers().into_iter().find(|&server| self.zone_of(server, name).is_some());
        let server = self.find_record(name).map(|(server, _)| server).or_else(has_zone)?;
        Some(quoted_list([self.inquiry.name(server)]))
    }

    pub(super) fn netbios_name(&self, name: &DnsName) -> Option<NetbiosName> {
        NetbiosName::new_in(name.first_label().as_str(), Suffix::WORKSTATION, self.plan.code_page)
            .ok()
    }

    /// Returns the owner of the first label of `name`.
    pub(super) fn owner(&self, name: &DnsName) -> Option<Owner> {
        let name = self.netbios_name(name)?;
        let computer = name.text_in(self.plan.code_page);
        let has_name = |host: &HostId| self.plan.hosts[host.index()].computer == computer;
        if let Some(host) = self.plan.host_refs().find(has_name) {
            return Some(Owner { host, address: self.world.host(host).address() });
        }
        let server = &self.plan.virtual_servers()[self.plan.virtual_server_named(&name)?.index()];
        let address = (server.state_now)(server.id, self.world).address?;
        Some(Owner { host: self.host_at(address)?, address })
    }

    /// Returns the name that the owner of the first label of `name` has in its own domain.
    pub(super) fn own_name(&self, name: &DnsName) -> Option<DnsName> {
        name.first_label().with_suffix(self.resolver(self.owner(name)?.host)?.domain()?)
    }

    /// Returns the time of the latest step so far that changed a zone of `server` and `matches`.
    pub(super) fn changed_at(
        &self,
        server: HostId,
        matches: impl Fn(&ZoneChange) -> bool,
    ) -> Option<SimTime> {
        let steps = self.plan.facts::<ZoneChange>().filter(|(at, _)| *at <= self.inquiry.at);
        steps
            .filter(|(_, step)| step.servers.contains(&server) && matches(step))
            .map(|(at, _)| at)
            .max()
    }

    /// Returns the key of the record of `name` on `server`, whether or not the record exists.
    pub(super) fn record_key(&self, server: HostId, name: &DnsName) -> Option<String> {
        let index = self.zone_of(server, name)?;
        let key =
            |name: &str| zone_key(index, &format!("{}.{}", ContentKeys::RECORDS, quoted_key(name)));
        let suffix = format!(".{}", self.server(server).config.zones[index].name);
        let short = name.as_str().strip_suffix(&suffix).unwrap_or(name.as_str());
        // A record can be written with or without the name of its zone, in either case.
        let spellings = [short.into(), short.to_uppercase(), name.to_string()]
            .map(|spelling: String| key(&spelling));
        Some(spellings.into_iter().find(|key| self.is_set(server, key)).unwrap_or(key(short)))
    }

    /// Returns the override that gives `name` a static record with its owner's address.
    pub(super) fn add_record(&self, server: HostId, name: &DnsName) -> Option<String> {
        Some(self.set(server, &self.record_key(server, name)?, &self.right_address(name)?))
    }

    /// Returns the address of the owner of `name`, in scenario syntax.
    pub(super) fn right_address(&self, name: &DnsName) -> Option<String> {
        Some(quoted(&self.owner(name)?.address.to_string()))
    }

    pub(super) fn is_set(&self, host: HostId, key: &str) -> bool {
        self.inquiry.is_set(&self.inquiry.key_of(host, key))
    }

    /// Returns the override that sets `key` for `host` and the other hosts of its template.
    pub(super) fn set(&self, host: HostId, key: &str, value: &str) -> String {
        format!("host.{}.{key}={value}", quoted_key(&self.plan.group_of(host).template))
    }

    /// Reports a cause that is a setting of `host`. If the host takes the setting from its lease,
    /// the cause is the option on the DHCP server.
    pub(super) fn blame(
        &mut self,
        host: HostId,
        code: &'static str,
        summary: String,
        blame: Blame,
    ) {
        let Blame { key, default, wanted, alternatives } = blame;
        let options = [(ResolverKeys::SERVERS, 6), (ResolverKeys::DOMAIN, 15)];
        let option = options.into_iter().find(|(name, _)| resolver_key(name) == key);
        if let Some((_, option)) = option
            && !self.is_set(host, &key)
            && let question = (LeaseOption { host, option, wanted: Vec::from_iter(wanted.clone()) })
            && let Some(cause) = self.inquiry.ask(&question)
        {
            cause.summary = format!("{summary} {}", cause.summary);
            return cause.candidates.extend(alternatives.into_iter().map(|fix| vec![fix]));
        }
        let is_leased = self.resolver(host).is_some_and(|resolver| match option {
            Some((ResolverKeys::SERVERS, _)) => !resolver.leased_servers.is_empty(),
            Some(_) => resolver.leased_domain().is_some(),
            None => false,
        });
        let overrides = if is_leased { " Its static setting overrides its lease." } else { "" };
        let summary = summary + overrides;
        let path = self.inquiry.key_of(host, &key);
        let profile = self.plan.group_of(host).profile.to_string();
        let otherwise =
            if default.is_some() { Origin::Profile { profile } } else { Origin::Default };
        let value = self.plan.source.get(&path).map(write_value).or(default);
        let setting = self.inquiry.setting(path, value, otherwise);
        let fixes =
            wanted.map(|value| self.set(host, &key, &value)).into_iter().chain(alternatives);
        let cause = self.inquiry.stopped(host, CauseKind::Setting, code, summary).blame(setting);
        cause.candidates.extend(fixes.map(|fix| vec![fix]));
    }

    /// Reports a cause that is an event.
    pub(super) fn event(&mut self, host: HostId, code: &'static str, summary: String) {
        self.inquiry.stopped(host, CauseKind::Event, code, summary);
    }

    /// Asks `question`, and puts `context` before the summary of the cause. Returns `false` if
    /// there is no cause.
    pub(super) fn ask_after(&mut self, context: &str, question: &dyn std::any::Any) -> bool {
        let cause = self.inquiry.ask(question);
        cause.map(|cause| cause.summary = format!("{context} {}", cause.summary)).is_some()
    }
}
