//! Writes the host entries. Hosts whose entries would be identical are grouped under a name
//! template.

use super::page::{TomlWriter, address_texts, name_text, toml_array, toml_string};
use super::templates::{HostTemplate, templates};
use crate::audit::fits_dns;
use crate::model::{ImportedHost, ImportedNetwork};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_base::figures::abbreviate_list;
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

pub(crate) struct HostEntry {
    pub section: HostSection,
    pub template: HostTemplate,
    pub oddities: Vec<String>,
    /// The TOML text of the keys that the entry's hosts share.
    body: String,
}

/// Maps each domain's NetBIOS name to its identifier in the scenario file.
pub(crate) type DomainIds = SortedMap<NetbiosName, String>;

impl ImportedNetwork {
    /// Returns a quoted reference to the host at `address`: its identifier, or the address itself
    /// if no host has it.
    pub(super) fn reference(&self, address: &Ipv4Addr) -> String {
        let host = self.machines.get(&self.primary_address(*address));
        host.map_or(toml_string(address), |it| toml_string(&it.id))
    }

    pub(super) fn references<'a>(&self, all: impl IntoIterator<Item = &'a Ipv4Addr>) -> String {
        toml_array(all.into_iter().map(|it| self.reference(it)))
    }

    fn subnet_id(&self, address: Ipv4Addr) -> &str {
        self.subnet_of(address).map_or("", |it| &it.id)
    }

    pub(super) fn domain_ids(&self) -> DomainIds {
        let id = |name: NetbiosName| {
            let text = name.text_in(self.code_page);
            (name, if fits_dns(text.as_bytes()) { text.to_lowercase() } else { text })
        };
        let hosts = self.machines.values().filter(|it| it.has_netbios());
        hosts.filter_map(ImportedHost::controlled_domain).map(id).collect()
    }

    pub(super) fn entries(&self, domains: &DomainIds) -> Vec<HostEntry> {
        let servers = self.infrastructure();
        let mut alike: SortedMap<_, Vec<Ipv4Addr>> = SortedMap::new();
        for (&address, machine) in &self.machines {
            let oddities = machine.oddities();
            let section = match servers.contains(&address) || machine.controlled_domain().is_some()
            {
                true => HostSection::Servers,
                false if oddities.is_empty() => HostSection::Others,
                false => HostSection::Unusual,
            };
            // `retire` takes the first server that has a zone for its primary.
            let apart = (section == HostSection::Servers).then(|| {
                (self.is_secondary_dns(address), !self.servers.contains_key(&address), address)
            });
            let place = (section, apart, self.subnet_of(address).map(|it| it.prefix));
            alike.entry((place, oddities, self.body(machine, domains))).or_default().push(address);
        }
        let mut entries = Vec::new();
        for (((section, ..), oddities, body), hosts) in alike {
            for template in templates(self, hosts) {
                let (oddities, body) = (oddities.clone(), body.clone());
                entries.push(HostEntry { section, template, oddities, body });
            }
        }
        entries
    }

    pub(super) fn write_entry(&self, entry: &HostEntry, page: &mut TomlWriter) {
        let (hosts, key) = (&entry.template.hosts, quoted_key(&entry.template.text));
        let first = &self.machines[&hosts[0]];
        page.line("");
        if !entry.oddities.is_empty() {
            page.comment(&entry.oddities.join("; "));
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
        for machine in hosts.iter().map(|it| &self.machines[it]).filter(|it| it.has_netbios()) {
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
        let computer = machine.computer.map(|it| it.text_in(self.code_page));
        page.optional("computer", computer.filter(|it| *it != machine.id.to_uppercase()));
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
        if let Some(servers) = options.wins.as_ref().filter(|it| !it.is_empty()) {
            let is_owner =
                |it: &Ipv4Addr| Some(*it) == machine.owner && machine.settings_at.is_none();
            let mut wins_servers = self.servers.keys().filter(|it| !is_owner(it));
            if is_owner(&servers[0]) && wins_servers.any(|it| self.machines[it].id == machine.id) {
                page.comment(
                    "another WINS server owns this server's records, so it registers there",
                );
            }
            page.set("nbt.servers", self.references(servers));
            page.mark_guessed(machine.guess("nbt.servers"));
            if servers.len() > USUAL_SERVERS_MAX {
                page.set("nbt.servers_max", servers.len());
            }
            page.list("nbt.tags", machine.settings.tags.iter().map(|it| self.references(it)));
        }
        page.optional("nbt.node_type", options.node_type.map(|it| format!("{it:?}")));
        if let Some(scope) = options.netbios_scope.as_ref().map(|it| it.text()) {
            page.string("nbt.scope", if scope.is_empty() { "*" } else { &scope });
            if scope.contains(char::is_lowercase) {
                page.set("nbt.capitalizes_scope", false);
            }
        }
        if machine.is_proxy {
            page.set("nbt.proxy", true);
        }
        page.list("nbt.lmhosts", machine.lmhosts.iter().map(|it| lmhosts_line(it, self.code_page)));
        page.mark_guessed(machine.guess("nbt.lmhosts").filter(|_| !machine.lmhosts.is_empty()));
    }

    fn write_resolver(&self, machine: &ImportedHost, page: &mut TomlWriter) {
        let options = &machine.options;
        let servers = options.dns.as_ref().filter(|it| !it.is_empty() || machine.is_leased());
        let has_no_suffix = machine.has_known_suffixes
            && options.domain.is_none()
            && servers.is_some()
            && !machine.is_leased();
        let keys = [
            servers.map(|it| format!("servers = {}", self.references(it))),
            options.domain.as_ref().map(|it| format!("domain = {}", toml_string(it))),
            (!machine.search.is_empty() || has_no_suffix).then(|| {
                format!("search = {}", toml_array(machine.search.iter().map(toml_string)))
            }),
        ];
        let keys = Vec::from_iter(keys.into_iter().flatten());
        let is_needed = match machine.is_leased() {
            true => !keys.is_empty(),
            false => servers.is_some() && keys.len() > 1,
        };
        let own = &machine.settings;
        if own.order.is_some() || own.smb_order.is_some() || !own.hosts.is_empty() {
            for key in keys.iter().filter(|_| is_needed) {
                page.line(format_args!("dns.{key}"));
                page.mark_guessed(machine.guess("dns"));
            }
            write_sources(machine, page);
        } else if is_needed {
            page.set("dns", format_args!("{{ {} }}", keys.join(", ")));
            page.mark_guessed(machine.guess("dns"));
        } else if !self.dns_servers.is_empty() {
            page.set("dns", true);
        }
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
            page.set(key, toml_array(order.iter().map(toml_string)));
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
    let mut left = machine.names.clone();
    machine.user().iter().for_each(|user| _ = left.remove(user));
    if let Some(domain) = machine.controlled_domain() {
        let primary = domain.with_suffix(Suffix::DOMAIN_MASTER);
        let is_primary = left.get(&primary) == Some(&false);
        left.retain(|&name, _| name != domain && !(is_primary && name == primary));
        page.string("nbt.domain", &domains[&domain]);
        page.string("nbt.role", if is_primary { "pdc" } else { "bdc" });
    }
    let of_kind = |is_group| left.iter().filter(move |it| *it.1 == is_group).map(|it| it.0);
    let (own, others): (Vec<&NetbiosName>, Vec<_>) =
        of_kind(false).partition(|name| machine.has_computer_name(name));
    let suffixes = own.iter().map(|it| toml_string(format_args!("{:02X}", it.suffix().0)));
    page.set("nbt.suffixes", toml_array(suffixes));
    page.list("names", others.into_iter().map(|it| name_text(it, code_page)));
    page.list("group_names", of_kind(true).map(|it| name_text(it, code_page)));
    page.mark_guessed(machine.guess("group_names"));
}

fn lmhosts_line(line: &LmhostsMapping, page: CodePage) -> String {
    let words = [
        Some(format!("{} {}", line.address, line.name.text_in(page))),
        line.exact.then(|| format!("#{:02X}", line.name.suffix().0)),
        line.keywords.preload.then(|| " #PRE".into()),
        line.keywords.multihomed.then(|| " #MH".into()),
        line.keywords.domain.map(|it| format!(" #DOM:{}", it.text_in(page))),
        line.keywords.group.map(|it| format!(" #SG:{}", it.text_in(page))),
    ];
    toml_string(String::from_iter(words.into_iter().flatten()))
}

impl ImportedHost {
    pub(super) fn guess(&self, key: &str) -> Option<&'static str> {
        self.guessed.get(key).copied()
    }

    fn has_computer_name(&self, name: &NetbiosName) -> bool {
        self.computer == Some(name.with_suffix(Suffix::WORKSTATION))
    }

    fn user(&self) -> Option<NetbiosName> {
        let mut unique = self.names_of_kind(false).copied();
        unique.find(|it| it.suffix() == Suffix::MESSENGER && !self.has_computer_name(it))
    }

    /// Returns the reasons why this host needs review before WINS is retired.
    fn oddities(&self) -> Vec<String> {
        let is_usual = |it: &NetbiosName| {
            it.suffix() == Suffix::MESSENGER
                || it.suffix().is_domain_suffix()
                || self.has_computer_name(it) && Suffix::OF_COMPUTER.contains(&it.suffix())
        };
        let shown = |it: &NetbiosName| match self.has_computer_name(it) {
            true => format!("<{:02X}>", it.suffix().0),
            false => it.to_string(),
        };
        let more = abbreviate_list(self.names_of_kind(false).filter(|it| !is_usual(it)).map(shown));
        let old_profile = self.profile.filter(|_| self.is_before_2000());
        let is_p_node = self.options.node_type == Some(NodeType::P);
        let all = [
            old_profile.map(|it| format!("{it}, older than Windows 2000")),
            self.computer
                .filter(|it| !fits_dns(it.base()))
                .map(|_| "not a valid DNS host name".into()),
            is_p_node.then(|| "P-node: never broadcasts".into()),
            (!self.scope.is_none()).then(|| format!("NetBIOS scope {}", self.scope.text())),
            self.is_proxy.then(|| "WINS proxy".into()),
            (!self.extra_addresses.is_empty()).then(|| "multihomed".into()),
            (!more.is_empty()).then(|| format!("also registers {more}")),
        ];
        all.into_iter().flatten().collect()
    }
}
