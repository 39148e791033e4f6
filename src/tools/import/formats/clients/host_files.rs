//! Parses `nsswitch.conf`, `resolv.conf` and hosts files (nsswitch.conf(5), resolv.conf(5),
//! hosts(5)), and derives from the path of such a file which host it may belong to.

use crate::facts::{Export, HostFile, HostFileKind, HostSettings, MachineRef};
use crate::formats::text::fields::{address, before_comment, dns_name, is_among};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{LineIssue, LineResult};
use std::net::{IpAddr, Ipv4Addr};
use winstorm_base::unique_in_order;

/// The words in a file name that describe the kind of file and not its host.
const FILE_WORDS: &str =
    "conf config cfg txt out output bak etc smb samba testparm hosts lmhosts nsswitch resolv";
/// The folders in which operating systems keep these files.
const SYSTEM_FOLDERS: &str =
    "etc samba usr local lib run systemd resolve drivers system32 windows winnt c c$ c:";
/// The NSS modules that never resolve the single-label name of another host on the network.
const LOCAL_MODULES: &str = "myhostname mymachines libvirt libvirt_guest gw_name mdns mdns4 mdns6";
/// The NSS modules that report "unavailable" for a single-label name.
const UNAVAILABLE_MODULES: &str = "mdns_minimal mdns4_minimal mdns6_minimal winbind";
/// The options of `resolv.conf` that do not change whether a short name is found.
const HARMLESS_OPTIONS: &str = "attempts:* debug edns0 inet6 ndots:* no-aaaa no-check-names \
    no-reload no-tld-query rotate single-request* timeout:* trust-ad use-vc";
/// The number of `nameserver` lines that glibc and musl use (MAXNS).
const NAME_SERVERS_MAX: usize = 3;

impl Export {
    /// Records that the export is a configuration file of one host.
    pub(crate) fn set_host_file(&mut self, kind: HostFileKind, settings: HostSettings) {
        // The collector writes `COMPUTER.hosts`, where the name may contain any of `FILE_WORDS`.
        let parts = self.file.rsplit(['/', '\\']).next().and_then(|name| name.split_once('.'));
        let stem = match parts {
            Some((name, "hosts" | "lmhosts")) if !name.contains(char::is_lowercase) => {
                MachineRef::of(name)
            }
            _ => stem_of(&self.base_name()),
        };
        self.host_file = Some(HostFile { kind, stem, settings });
    }
}

/// Returns the host that the folder in `path` suggests.
pub(crate) fn folder_of(path: &str) -> Option<MachineRef> {
    let folders = path.rsplit(['/', '\\']).skip(1);
    // A folder such as `etc/dhcp` is named after a program.
    let is_of_program = folders.clone().nth(1) == Some("etc");
    folders
        .skip(is_of_program.into())
        .find(|folder| !is_among(folder, SYSTEM_FOLDERS))
        .and_then(MachineRef::of)
}

/// Returns what remains of a file name such as `smb.conf.nas-1` without its [`FILE_WORDS`].
fn stem_of(name: &str) -> Option<MachineRef> {
    const SEPARATORS: [char; 4] = ['.', '-', '_', ' '];
    let mut stem = name;
    while let Some((rest, _)) =
        stem.rsplit_once(SEPARATORS).filter(|(_, last)| is_among(last, FILE_WORDS))
    {
        stem = rest;
    }
    while let Some((_, rest)) =
        stem.split_once(SEPARATORS).filter(|(first, _)| is_among(first, FILE_WORDS))
    {
        stem = rest;
    }
    MachineRef::of(stem).filter(|_| !is_among(stem, FILE_WORDS))
}

pub(crate) fn is_typical_of_nsswitch(line: &str) -> bool {
    line.split_once(':').is_some_and(|(database, modules)| {
        is_among(database, "hosts passwd group shadow networks protocols services ethers netgroup")
            && modules
                .split_whitespace()
                .any(|module| is_among(module, "files compat dns resolve wins"))
    })
}

pub(crate) fn read_nsswitch(text: &str, export: &mut Export) {
    // Without a `hosts:` line, glibc uses `files dns`.
    let mut order = vec!["hosts", "dns"];
    export.each_line(text, &['#'], |line, _| {
        let (database, modules) =
            before_comment(line.text, '#').split_once(':').ok_or("expected `database: modules`")?;
        if database.trim() != "hosts" {
            return Err(LineIssue::IRRELEVANT);
        }
        order.clear();
        add_sources(modules, &mut order)
    });
    let order = Some(unique_in_order(order.into_iter()));
    export.set_host_file(HostFileKind::Nsswitch, HostSettings { order, ..Default::default() });
}

/// Appends the sources that the modules of a `hosts:` line consult for a single-label name, up to
/// the first action that ends an unsuccessful lookup.
fn add_sources(modules: &str, order: &mut Vec<&'static str>) -> LineResult {
    let mut outcome = Ok(());
    let mut status = "notfound";
    for part in modules.split_inclusive(']') {
        let (names, actions) = part.split_once('[').unwrap_or((part, ""));
        for name in names.split_whitespace() {
            status = "notfound";
            match name {
                "files" => order.push("hosts"),
                "dns" => order.push("dns"),
                "wins" => order.push("netbios"),
                "resolve" => order.extend(["hosts", "dns", "llmnr"]),
                _ if is_among(name, LOCAL_MODULES) => {}
                _ if is_among(name, UNAVAILABLE_MODULES) => status = "unavail",
                _ => outcome = Err("the line has a module that is not simulated".into()),
            }
        }
        let fields =
            Vec::from_iter(actions.split([' ', '\t', '=', ']']).filter(|word| !word.is_empty()));
        let mut returns = false;
        for pair in fields.chunks(2) {
            let [on, action] = pair else { return Err("expected `[STATUS=action]`".into()) };
            let applies = |to| is_among(on.trim_start_matches('!'), to) != on.starts_with('!');
            if applies("success") && !is_among(action, "return") {
                outcome = Err("continuing after a successful lookup is not simulated".into());
            }
            if applies(status) {
                returns = is_among(action, "return");
            }
        }
        if returns {
            break;
        }
    }
    outcome
}

pub(crate) fn is_typical_of_resolv(line: &str) -> bool {
    let mut words = line.split_whitespace();
    match (words.next(), words.next()) {
        (Some("nameserver"), Some(server)) => server.parse::<IpAddr>().is_ok(),
        (Some("search"), Some(suffix)) => suffix.contains('.') && dns_name(suffix).is_ok(),
        _ => false,
    }
}

pub(crate) fn read_resolv(text: &str, export: &mut Export) {
    let mut servers = Vec::<Ipv4Addr>::new();
    let mut search = Vec::new();
    export.each_line(text, &['#', ';'], |line, _| {
        let words = line.text.split_whitespace().take_while(|word| !word.starts_with(['#', ';']));
        match &Vec::from_iter(words)[..] {
            ["nameserver", server, ..] if server.contains(':') => {
                return Err(LineIssue::warning("IPv6 name servers are not simulated"));
            }
            ["nameserver", ..] if servers.len() == NAME_SERVERS_MAX => {
                return Err(LineIssue::left_out("the resolver uses only three name servers"));
            }
            ["nameserver", server, ..] => {
                servers.push(address(server)?);
                if servers.len() == 1 && servers[0].is_loopback() {
                    return Err(LineIssue::guessed(
                        "a local resolver hides the real DNS servers; with systemd-resolved, \
                         import /run/systemd/resolve/resolv.conf instead",
                    ));
                }
            }
            // The last `search` or `domain` line replaces all earlier ones.
            [key @ ("search" | "domain"), suffixes @ ..] => {
                let count = if *key == "domain" { 1 } else { suffixes.len() };
                let suffixes = suffixes.iter().take(count).filter(|suffix| **suffix != ".");
                search = suffixes.map(|suffix| dns_name(suffix)).collect::<Result<_, _>>()?;
            }
            ["options", options @ ..]
                if !options.iter().all(|option| is_listed(&[option], HARMLESS_OPTIONS)) =>
            {
                return Err(LineIssue::UNSUPPORTED);
            }
            ["options" | "sortlist" | "lookup" | "family", ..] => {
                return Err(LineIssue::left_out("resolver options are not simulated"));
            }
            _ => return Err("expected `nameserver`, `search`, `domain` or `options`".into()),
        }
        Ok(())
    });
    if servers.first().is_some_and(Ipv4Addr::is_loopback) {
        servers.clear();
    }
    let settings = HostSettings { name_servers: servers, search, ..Default::default() };
    export.set_host_file(HostFileKind::ResolvConf, settings);
}

pub(crate) fn read_hosts(text: &str, export: &mut Export) {
    export.format = "hosts file";
    let mut hosts = Vec::new();
    let mut own_name = None;
    export.each_line(text, &['#'], |line, _| {
        let mut words = before_comment(line.text, '#').split_whitespace();
        // An IPv6 address may end with an interface, as in `fe80::1%lo0`.
        let first = words.next().and_then(|word| word.split('%').next()?.parse().ok());
        let address = match first.ok_or("the line does not begin with an IP address")? {
            IpAddr::V6(_) => return Err(LineIssue::left_out("IPv6 is not simulated")),
            IpAddr::V4(address) => address,
        };
        // Debian and Ubuntu list the host's own name under this address.
        if address == Ipv4Addr::new(127, 0, 1, 1) {
            own_name = words.next().and_then(MachineRef::of);
        }
        if address.is_loopback() || address.is_unspecified() {
            return Err(LineIssue::IRRELEVANT);
        }
        for word in words {
            hosts.push((address, dns_name(word)?));
        }
        Ok(())
    });
    export.set_host_file(HostFileKind::Hosts, HostSettings { hosts, ..Default::default() });
    if let Some(file) = &mut export.host_file {
        file.stem = file.stem.take().or(own_name);
    }
}
