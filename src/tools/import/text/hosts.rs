//! Writes the host entries. Hosts whose entries would be identical are grouped under a name
//! template.

use super::page::{TomlWriter, address_texts, name_text, toml_array, toml_string};
use super::templates::{HostTemplate, templates};
use crate::audit::fits_dns;
use crate::network::{ImportedHost, ImportedNetwork};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{Prefix, SortedMap};
use winstorm_language::document::quoted_key;
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// The number of WINS servers that a client of any Windows version can be configured with
/// (Q870623).
const USUAL_SERVERS_MAX: usize = 2;

/// The sections of the scenario file that contain hosts, in file order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HostSection {
    Servers,
    Unusual,
    Others,
}

/// A `[host.NAME]` table, which describes one or more hosts.
pub(crate) struct HostEntry {
    pub section: HostSection,
    pub template: HostTemplate,
    pub oddities: Vec<Oddity>,
    /// The TOML text of the keys that the entry's hosts share.
    body: String,
}

/// A reason why a host needs review before WINS is retired.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Oddity {
    pub text: String,
    /// Whether the text lists the additional names that the host registers.
    pub lists_names: bool,
}

/// The settings that hosts must have in common to share an entry. The fields also sort the entries.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EntryKey {
    section: HostSection,
    /// Set for servers, each of which has an entry of its own.
    rank: Option<ServerRank>,
    subnet: Option<Prefix>,
    oddities: Vec<Oddity>,
    body: String,
}

/// The position of a server in its section.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ServerRank {
    /// Secondaries sort last: `retire` takes the first server that has a zone for its primary.
    is_secondary_dns: bool,
    lacks_wins: bool,
    address: Ipv4Addr,
}

/// Maps each domain's NetBIOS name to its identifier in the scenario file.
pub(crate) type DomainIds = SortedMap<NetbiosName, String>;

impl ImportedNetwork {
    /// Returns a quoted reference to the host at `address`: its identifier, or the address itself
    /// if no host has it.
    pub(super) fn reference(&self, address: &Ipv4Addr) -> String {
        let host = self.machines.get(&self.primary_address(*address));
        host.map_or(toml_string(address), |host| toml_string(&host.id))
    }

    pub(super) fn references<'a>(&self, all: impl IntoIterator<Item = &'a Ipv4Addr>) -> String {
        toml_array(all.into_iter().map(|address| self.reference(address)))
    }

    fn subnet_id(&self, address: Ipv4Addr) -> &str {
        self.subnet_of(address).map_or("", |subnet| &subnet.id)
    }

    pub(super) fn domain_ids(&self) -> DomainIds {
        let id = |name: NetbiosName| {
            let text = name.text_in(self.code_page);
            (name, if fits_dns(text.as_bytes()) { text.to_lowercase() } else { text })
        };
        let hosts = self.machines.values().filter(|host| host.has_netbios());
        hosts.filter_map(ImportedHost::controlled_domain).map(id).collect()
    }

    pub(super) fn entries(&self, domains: &DomainIds) -> Vec<HostEntry> {
        let servers = self.infrastructure();
        let mut alike: SortedMap<_, Vec<Ipv4Addr>> = SortedMap::new();
        for (&address, machine) in &self.machines {
            let oddities = machine.oddities();
            let is_server = servers.contains(&address) || machine.controlled_domain().is_some();
            let section = if is_server {
                HostSection::Servers
            } else if oddities.is_empty() {
                HostSection::Others
            } else {
                HostSection::Unusual
            };
            let rank = is_server.then(|| ServerRank {
                is_secondary_dns: self.is_secondary_dns(address),
                lacks_wins: !self.servers.contains_key(&address),
                address,
            });
            let subnet = self.subnet_of(address).map(|subnet| subnet.prefix);
            let key =
                EntryKey { section, rank, subnet, oddities, body: self.body(machine, domains) };
            alike.entry(key).or_default().push(address);
        }
        let mut entries = Vec::new();
        for (EntryKey { section, oddities, body, .. }, hosts) in alike {
            for template in templates(self, hosts) {
                entries.push(HostEntry {
                    section,
                    template,
                    oddities: oddities.clone(),
                    body: body.clone(),
                });
            }
        }
        entries
    }

    pub(super) fn write_entry(&self, entry: &HostEntry, page: &mut TomlWriter) {
        let hosts = &entry.template.hosts;
        let key = quoted_key(&entry.template.text);
        let first = &self.machines[&hosts[0]];
        page.line("");
        if !entry.oddities.is_empty() {
            page.comment(&Vec::from_iter(entry.oddities.iter().map(|odd| &*odd.text)).join("; "));
        }
        page.line(format_args!("[host.{key}]"));
        page.string("on", self.subnet_id(hosts[0]));
        page.mark_guessed(first.guess("on"));
        match hosts[..] {
            _ if first.is_leased() => {}
            [one] => page.string("address", one),
            _ => page.list("address", address_texts(hosts)),
        }
        page.mark_guessed(first.guess("address"));
        page.text += &entry.body;
        for address in hosts {
            let machine = &self.machines[address];
            if !machine.has_netbios() {
                continue;
            }
            let user = machine.user().map(|user| user.text_in(self.code_page));
            page.optional(&format!("user.{}", machine.id), user);
        }
    }

    fn body(&self, machine: &ImportedHost, domains: &DomainIds) -> String {
        let mut page = TomlWriter::new(self.code_page);
        if machine.is_leased() {
            page.set("dhcp", true);
            page.mark_guessed(machine.guess("dhcp"));
        }
        for &address in &machine.extra_addresses {
            page.string(&format!("also_on.{}", self.subnet_id(address)), address);
        }
        page.string("profile", machine.profile.expect("every host has been given a profile"));
        page.mark_guessed(machine.guess("profile"));
        let computer = machine.computer.map(|name| name.text_in(self.code_page));
        page.optional("computer", computer.filter(|name| *name != machine.id.to_uppercase()));
        if machine.has_netbios() {
            self.write_netbios(machine, &mut page);
            write_names(machine, domains, &mut page);
        } else {
            page.set("nbt", false);
        }
        self.write_resolver(machine, &mut page);
        // The comments also keep hosts with different alternatives in different entries.
        for other in &machine.options.alternatives {
            for (key, value) in self.host_changes(machine, &other.options) {
                page.comment(&format!("possibly {key} = {value}, depending on {}", other.unknown));
            }
        }
        page.text
    }

    fn write_netbios(&self, machine: &ImportedHost, page: &mut TomlWriter) {
        let options = &machine.options;
        if let Some(servers) = options.wins.as_ref().filter(|servers| !servers.is_empty()) {
            let is_owner =
                |server: &Ipv4Addr| Some(*server) == machine.owner && machine.settings_at.is_none();
            let mut wins_servers = self.servers.keys().filter(|server| !is_owner(server));
            if is_owner(&servers[0])
                && wins_servers.any(|server| self.machines[server].id == machine.id)
            {
                page.comment(
                    "another WINS server owns this server's records, so it registers there",
                );
            }
            page.set("nbt.servers", self.references(servers));
            page.mark_guessed(machine.guess("nbt.servers"));
            if servers.len() > USUAL_SERVERS_MAX {
                page.set("nbt.servers_max", servers.len());
            }
            page.list(
                "nbt.tags",
                machine.settings.tags.iter().map(|servers| self.references(servers)),
            );
        }
        page.optional("nbt.node_type", options.node_type.map(|node_type| format!("{node_type:?}")));
        if let Some(scope) = options.netbios_scope.as_ref().map(|scope| scope.text()) {
            page.string("nbt.scope", if scope.is_empty() { "*" } else { &scope });
            if scope.contains(char::is_lowercase) {
                page.set("nbt.capitalizes_scope", false);
            }
        }
        if machine.is_proxy {
            page.set("nbt.proxy", true);
        }
        page.list(
            "nbt.lmhosts",
            machine.lmhosts.iter().map(|line| lmhosts_line(line, self.code_page)),
        );
        if !machine.lmhosts.is_empty() {
            page.mark_guessed(machine.guess("nbt.lmhosts"));
        }
    }

    fn write_resolver(&self, machine: &ImportedHost, page: &mut TomlWriter) {
        let keys = self.resolver_keys(machine);
        let own = &machine.settings;
        if own.order.is_some() || own.smb_order.is_some() || !own.hosts.is_empty() {
            // TOML cannot add keys to an inline table, so all keys are dotted.
            for key in &keys {
                page.line(format_args!("dns.{key}"));
                page.mark_guessed(machine.guess("dns"));
            }
            write_sources(machine, page);
        } else if !keys.is_empty() {
            page.set("dns", format_args!("{{ {} }}", keys.join(", ")));
            page.mark_guessed(machine.guess("dns"));
        } else if !self.dns_servers.is_empty() {
            page.set("dns", true);
        }
    }

    /// Returns the host's own DNS settings as `key = value`. A host without a lease has none, unless
    /// both its servers and its suffixes are known.
    fn resolver_keys(&self, machine: &ImportedHost) -> Vec<String> {
        let options = &machine.options;
        let servers =
            options.dns.as_ref().filter(|servers| !servers.is_empty() || machine.is_leased());
        let has_no_suffix = machine.has_known_suffixes
            && options.domain.is_none()
            && servers.is_some()
            && !machine.is_leased();
        let mut keys = Vec::new();
        if let Some(servers) = servers {
            keys.push(format!("servers = {}", self.references(servers)));
        }
        if let Some(domain) = &options.domain {
            keys.push(format!("domain = {}", toml_string(domain)));
        }
        if !machine.search.is_empty() || has_no_suffix {
            keys.push(format!("search = {}", toml_array(machine.search.iter().map(toml_string))));
        }
        let is_complete = servers.is_some() && keys.len() > 1;
        if machine.is_leased() || is_complete { keys } else { Vec::new() }
    }
}

/// Writes the resolution orders and the hosts file.
fn write_sources(machine: &ImportedHost, page: &mut TomlWriter) {
    let own = &machine.settings;
    if own.order.iter().flatten().any(|&source| source == "llmnr") {
        page.string("dns.library", "resolved");
    }
    for (key, order) in [("dns.order", &own.order), ("dns.smb_order", &own.smb_order)] {
        if let Some(order) = order {
            // systemd-resolved asks DNS and LLMNR at the same time.
            let stages = order.chunk_by(|&source, &next| (source, next) == ("dns", "llmnr"));
            let stages = stages.map(|stage| match stage {
                [only] => toml_string(only),
                _ => toml_array(stage.iter().map(toml_string)),
            });
            page.set(key, toml_array(stages));
            page.mark_guessed(machine.guess(key));
        }
    }
    if !own.hosts.is_empty() {
        let lines = own.hosts.iter().map(|(address, name)| format!("{address} {name}"));
        page.list("dns.hosts_file", lines.map(toml_string));
        page.mark_guessed(machine.guess("dns.hosts_file"));
    }
}

fn write_names(machine: &ImportedHost, domains: &DomainIds, page: &mut TomlWriter) {
    let code_page = page.code_page;
    let mut unwritten = machine.names.clone();
    // `write_entry` writes the user's name, which the hosts of an entry do not share.
    if let Some(user) = machine.user() {
        unwritten.remove(&user);
    }
    if let Some(domain) = machine.controlled_domain() {
        let primary = domain.with_suffix(Suffix::DOMAIN_MASTER);
        let is_primary = unwritten.get(&primary) == Some(&false);
        unwritten.retain(|&name, _| name != domain && !(is_primary && name == primary));
        page.string("nbt.domain", &domains[&domain]);
        page.string("nbt.role", if is_primary { "pdc" } else { "bdc" });
    }
    let of_kind = |wants_groups| {
        unwritten
            .iter()
            .filter(move |&(_, &is_group)| is_group == wants_groups)
            .map(|(name, _)| name)
    };
    let (own, others): (Vec<&NetbiosName>, Vec<_>) =
        of_kind(false).partition(|name| machine.has_computer_name(name));
    let suffixes = own.iter().map(|name| toml_string(format_args!("{:02X}", name.suffix().0)));
    page.set("nbt.suffixes", toml_array(suffixes));
    page.list("names", others.into_iter().map(|name| name_text(name, code_page)));
    page.list("group_names", of_kind(true).map(|name| name_text(name, code_page)));
    page.mark_guessed(machine.guess("group_names"));
}

fn lmhosts_line(line: &LmhostsMapping, page: CodePage) -> String {
    let mut text = format!("{} {}", line.address, line.name.text_in(page));
    if line.exact {
        text += &format!("#{:02X}", line.name.suffix().0);
    }
    if line.keywords.preload {
        text += " #PRE";
    }
    if line.keywords.multihomed {
        text += " #MH";
    }
    if let Some(domain) = line.keywords.domain {
        text += &format!(" #DOM:{}", domain.text_in(page));
    }
    if let Some(group) = line.keywords.group {
        text += &format!(" #SG:{}", group.text_in(page));
    }
    toml_string(text)
}

impl ImportedHost {
    pub(super) fn guess(&self, key: &str) -> Option<&'static str> {
        self.guessed.get(key).copied()
    }

    fn has_computer_name(&self, name: &NetbiosName) -> bool {
        self.computer == Some(name.with_suffix(Suffix::WORKSTATION))
    }

    /// Returns the Messenger name of the user. An alias of the host has such a name too.
    fn user(&self) -> Option<NetbiosName> {
        let is_of_host = |name: &NetbiosName| {
            self.has_computer_name(name)
                || self.names.contains_key(&name.with_suffix(Suffix::SERVER))
        };
        let mut unique = self.names_of_kind(false).copied();
        unique.find(|name| name.suffix() == Suffix::MESSENGER && !is_of_host(name))
    }

    /// Returns the reasons why this host needs review before WINS is retired.
    fn oddities(&self) -> Vec<Oddity> {
        let is_usual = |name: &NetbiosName| {
            name.suffix() == Suffix::MESSENGER
                || name.suffix().is_domain_suffix()
                || self.has_computer_name(name) && Suffix::OF_COMPUTER.contains(&name.suffix())
        };
        let shown = |name: &NetbiosName| {
            if self.has_computer_name(name) {
                format!("<{:02X}>", name.suffix().0)
            } else {
                name.to_string()
            }
        };
        let more =
            abbreviate_list(self.names_of_kind(false).filter(|name| !is_usual(name)).map(shown));
        let mut oddities = Vec::new();
        let mut add = |text| oddities.push(Oddity { text, lists_names: false });
        if let Some(profile) = self.profile
            && self.is_before_2000()
        {
            add(format!("{profile}, older than Windows 2000"));
        }
        if self.computer.is_some_and(|name| !fits_dns(name.base())) {
            add("not a valid DNS host name".into());
        }
        if self.options.node_type == Some(NodeType::P) {
            add("P-node: never broadcasts".into());
        }
        if !self.scope.is_none() {
            add(format!("NetBIOS scope {}", self.scope.text()));
        }
        if self.is_proxy {
            add("WINS proxy".into());
        }
        if !self.extra_addresses.is_empty() {
            add("multihomed".into());
        }
        if !more.is_empty() {
            oddities.push(Oddity { text: format!("also registers {more}"), lists_names: true });
        }
        oddities
    }
}
