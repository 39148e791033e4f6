//! Parses the `smb.conf` of one Samba host, preferably as printed by `testparm -s` (smb.conf(5)).

use super::smb_server::{SmbServer, flag};
use crate::facts::{Citation, ClientFact, Export, HostFileKind, HostSettings};
use crate::formats::dhcp::options::NETBIOS_SCOPE;
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, starts_with_any};
use crate::formats::text::keywords::mentions_dhcp_or_dns;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, unique_in_order};
use winstorm_wire::{CodePage, Suffix};

/// The prefixes of the lines that `testparm` prints before the settings.
const FRAME: [&str; 5] =
    ["Load smb config", "Loaded services", "Weak crypto", "Server role:", "Press enter"];
/// The normalized keys that mention DNS, but do not affect the resolution of the site's names.
const HARMLESS_DNS_KEYS: &str = "allowdnsupdates asyncdnstimeout dnshostname dnsport+53 \
    dnsupdatecommand dnszone* mdnsname multicastdnsregister winbindnssinfo";
const ROLE_WITHOUT_NETBIOS: LineIssue = LineIssue::warning(
    "`disable netbios = yes` contradicts `wins support` or `wins proxy`, because Debian then does \
     not start nmbd; check whether the service runs",
);
const CLIENT_WITHOUT_NETBIOS: LineIssue =
    LineIssue::notice("`disable netbios = yes` contradicts `wins server`, which has no effect");

#[derive(Default)]
struct SmbConf {
    machine: ClientFact,
    settings: HostSettings,
    code_page: CodePage,
    /// The line that sets `wins support = yes`, if any.
    serves: Option<Citation>,
    /// The number of the line that sets `disable netbios = yes`, if any.
    disabling_line: Option<u32>,
    server: SmbServer,
    is_in_share: bool,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let known = "workgroup winssupport winsserver winsproxy netbiosname nameresolveorder";
    line == "[global]" || line.split_once('=').is_some_and(|(key, _)| is_among(&key_of(key), known))
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut conf = SmbConf { code_page: export.code_page, ..SmbConf::default() };
    let mut all = lines(text).filter(|line| !line.text.starts_with(['#', ';']));
    while let Some(line) = all.next() {
        let mut whole = line.text.to_string();
        while whole.ends_with('\\')
            && let Some(more) = all.next()
        {
            whole.pop();
            whole.extend([" ", more.text]);
        }
        let outcome = conf.line(export.cite(line), &whole);
        export.ok_or_warn(line, outcome);
    }
    // A host that serves no WINS does not mean itself.
    let is_dead =
        |all: &mut Vec<Ipv4Addr>| conf.serves.is_none() && all.iter().any(Ipv4Addr::is_loopback);
    if let (Some(_), Some(number)) =
        (conf.machine.options.wins.take_if(is_dead), conf.server.client_line)
    {
        conf.settings.tags.clear();
        export.warn(ExportLine { number, ..ExportLine::default() }, LineIssue::LOOPBACK);
    }
    if let Some(number) = conf.disabling_line {
        let line = ExportLine { number, ..ExportLine::default() };
        if conf.serves.is_some() || conf.machine.is_proxy {
            export.warn(line, ROLE_WITHOUT_NETBIOS);
        } else if conf.machine.options.wins.is_some() {
            export.warn(line, CLIENT_WITHOUT_NETBIOS);
        }
    }
    let at = export.cite_file();
    let mut machine = ClientFact { at, is_samba: true, ..conf.machine };
    if machine.options.wins.is_none() && conf.serves.is_none() {
        machine.options.wins = Some(Vec::new());
    }
    conf.server.finish(conf.serves, &machine, export);
    export.clients.push(machine);
    export.set_host_file(HostFileKind::SmbConf, conf.settings);
}

/// Normalizes a key. Samba ignores both case and whitespace in keys.
fn key_of(text: &str) -> String {
    text.replace([' ', '\t'], "").to_lowercase()
}

impl SmbConf {
    fn line(&mut self, at: Citation, text: &str) -> LineResult {
        if text.starts_with('[') {
            self.is_in_share = !key_of(text).starts_with("[global]");
            return Ok(());
        } else if starts_with_any(text, &FRAME) {
            return Ok(());
        }
        let (key, value) =
            text.split_once('=').ok_or("expected `key = value` or a section header")?;
        let value = value.trim().trim_matches('"');
        if self.is_in_share || value.is_empty() {
            return Err(LineIssue::IRRELEVANT);
        }
        if self.server.take(&at, &key_of(key), value, text) {
            return Ok(());
        }
        self.setting(at, &key_of(key), value)
    }

    fn setting(&mut self, at: Citation, key: &str, value: &str) -> LineResult {
        let list: Vec<&str> =
            value.split([' ', '\t', ',']).filter(|word| !word.is_empty()).collect();
        let machine = &mut self.machine;
        let unsimulated = LineIssue::warning("this setting is not simulated");
        match key {
            "netbiosname" if value.contains('%') => {
                return Err(
                    "variables are not expanded; import the output of `testparm -sv`".into()
                );
            }
            "netbiosname" => machine.name = Some(value.to_uppercase()),
            "workgroup" => machine.workgroup = Some(value.to_uppercase()),
            "realm" => self.settings.realm = Some(fields::dns_name(value)?),
            "netbiosaliases" => {
                let name =
                    |word: &&str| fields::name_in_capitals(self.code_page, word, Suffix::SERVER);
                self.settings.aliases = list.iter().map(name).collect::<Result<_, _>>()?;
            }
            "winssupport" => self.serves = flag(value)?.then_some(at),
            "winsproxy" => machine.is_proxy = flag(value)?,
            "disablenetbios" => {
                self.disabling_line = flag(value)?.then_some(at.line);
                machine.options.netbios = Some(self.disabling_line.is_none());
            }
            "netbiosscope" => machine.options.set("", NETBIOS_SCOPE, &[value])?,
            "winsserver" => {
                let untagged = list.iter().filter_map(|one| one.rsplit(':').next());
                let servers = fields::addresses(&Vec::from_iter(untagged))?;
                self.settings.tags = tags(&list, &servers);
                machine.options.wins = Some(servers);
            }
            "nameresolveorder" => {
                let sources = Vec::from_iter(list.iter().map(|word| source(word)));
                self.settings.smb_order = Some(unique_in_order(sources.iter().flatten().copied()));
                if sources.contains(&None) {
                    return Err("expected `lmhosts`, `wins`, `host` or `bcast`".into());
                }
            }
            "interfaces" => interfaces(&list, machine)?,
            "remoteannounce" | "remotebrowsesync" => {
                return Err(unsimulated);
            }
            "include" | "configfile" => {
                return Err(LineIssue::warning(
                    "included files are not read; import the output of `testparm -s`",
                ));
            }
            _ if key.starts_with("wins") && !key.contains(':') => return Err("unknown key".into()),
            "dnsforwarder" => return Err(LineIssue::of_forwarders(&list)),
            _ if mentions_dhcp_or_dns(key) => {
                return Err(LineIssue::unless_listed(&[key, value], HARMLESS_DNS_KEYS));
            }
            _ => return Err(LineIssue::IRRELEVANT),
        }
        Ok(())
    }
}

/// Translates a word of `name resolve order` to a source of a scenario's `dns.smb_order`.
fn source(word: &str) -> Option<&'static str> {
    let sources = [
        ("lmhosts", "lmhosts"),
        ("wins", "wins"),
        ("host hosts", "sockets"),
        ("bcast", "broadcast"),
    ];
    sources.into_iter().find(|(words, _)| is_among(word, words)).map(|(_, source)| source)
}

/// Groups `servers` by the tags of their entries in `list`. Returns nothing if there is only one
/// group.
fn tags(list: &[&str], servers: &[Ipv4Addr]) -> Vec<Vec<Ipv4Addr>> {
    let mut groups: SortedMap<&str, Vec<_>> = SortedMap::new();
    for (entry, &server) in list.iter().zip(servers) {
        groups.entry(entry.split_once(':').map_or("*", |(tag, _)| tag)).or_default().push(server);
    }
    if groups.len() > 1 { groups.into_values().collect() } else { Vec::new() }
}

/// Reads the host's addresses from `interfaces`, ignoring the device names and subnets that the
/// list may also hold.
fn interfaces(list: &[&str], machine: &mut ClientFact) -> LineResult {
    for (own, mask) in list.iter().map(|&entry| entry.split_once('/').unwrap_or((entry, ""))) {
        let Ok(own) = address(own) else { continue };
        let subnet = fields::subnet(own, mask).ok();
        if !own.is_loopback() && subnet.is_none_or(|subnet| subnet.has_host(own)) {
            machine.addresses.push((own, subnet));
        }
    }
    let first = machine.addresses.first();
    first
        .map(drop)
        .ok_or(LineIssue::left_out("the setting does not contain the computer's IP address"))
}
