//! Assigns files such as `nsswitch.conf` and LMHOSTS to their hosts, and determines the order in
//! which each host consults its name sources.
//!
//! A file belongs to the host whose `smb.conf` has the same stem or folder, or whose computer name
//! is that stem or folder. If the sources have a folder for each computer, the files in one folder
//! belong together. Any other file belongs to the only Samba host, or to a placeholder client.
//!
//! The `smb.conf` files are therefore assigned first, then the folders, and then the other files.
//! Of two files of one kind for a host, the first is used and the second is reported.

use super::types::{ImportedHost, ImportedNetwork, ProfileSource, is_usable};
use super::zones::is_dns_name;
use crate::facts::{
    ClientFact, Export, HostFile, HostFileKind, LookupFact, MachineRef, OptionFacts,
};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key, unique_in_order};
use winstorm_wire::Suffix;

/// The order of socket programs that is assumed without an `nsswitch.conf`: `files dns wins`.
const USUAL_ORDER: [&str; 3] = ["hosts", "dns", "netbios"];
/// Samba's default `name resolve order`.
const USUAL_SMB_ORDER: [&str; 4] = ["lmhosts", "wins", "sockets", "broadcast"];
const UNKNOWN_HOST: &str = "the file does not identify its computer";

/// The hosts that have an `smb.conf`, indexed by the paths of those files.
#[derive(Default)]
struct SmbConfIndex<'a> {
    /// The number of `smb.conf` files.
    count: usize,
    count_by_folder: SortedMap<&'a MachineRef, usize>,
    hosts: SortedMap<PathPattern<'a>, SortedSet<Ipv4Addr>>,
}

/// The stem and the folder of a file. `None` matches any stem or folder.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct PathPattern<'a> {
    stem: Option<&'a MachineRef>,
    folder: Option<&'a MachineRef>,
}

impl<'a> SmbConfIndex<'a> {
    /// Counts the `smb.conf` files in `exports`. The index has no hosts yet.
    fn new(exports: &'a [Export]) -> SmbConfIndex<'a> {
        let mut index = SmbConfIndex::default();
        for (export, _) in smb_confs(exports) {
            index.count += 1;
            if let Some(folder) = &export.folder {
                *index.count_by_folder.entry(folder).or_default() += 1;
            }
        }
        index
    }

    /// Adds the `host` of an `smb.conf` under every pattern that matches the file.
    fn insert(&mut self, export: &'a Export, file: &'a HostFile, host: Ipv4Addr) {
        for stem in [file.stem.as_ref(), None] {
            for folder in [export.folder.as_ref(), None] {
                self.hosts.entry(PathPattern { stem, folder }).or_default().insert(host);
            }
        }
    }

    /// Returns the host whose `smb.conf` matches a [`PathPattern`], if there is exactly one.
    fn only_host(
        &self,
        stem: Option<&MachineRef>,
        folder: Option<&MachineRef>,
    ) -> Option<Ipv4Addr> {
        self.hosts.get(&PathPattern { stem, folder }).and_then(only)
    }

    /// Returns the host whose `smb.conf` has the stem of `file`, or its folder if it has no stem.
    fn host_beside(&self, export: &Export, file: &HostFile) -> Option<Ipv4Addr> {
        let stem = file.stem.as_ref();
        let folder = export.folder.as_ref();
        if stem.is_some() {
            self.only_host(stem, folder).or(self.only_host(stem, None))
        } else if folder.is_some() && self.count > 1 {
            self.only_host(None, folder)
        } else {
            None
        }
    }

    /// Returns the host that the folder of `export` may be named after.
    fn folder_hint(&self, export: &Export) -> Option<MachineRef> {
        let folder = export.folder.as_ref()?;
        // A folder with the files of several hosts is not named after any of them.
        let is_shared = self.count_by_folder.get(&folder).is_some_and(|&count| count > 1);
        if is_shared { None } else { Some(folder.clone()) }
    }
}

/// The kinds of program that can have made a lookup, as values of a scenario's `lookups.by`.
#[derive(Default)]
pub(super) struct Applications {
    /// The likelier kind, or `None` if that is the default for the name's suffix.
    pub likely: Option<&'static str>,
    /// Another kind that would have sent the same queries.
    pub other: Option<&'static str>,
}

impl Export {
    /// Returns `true` for an `smb.conf` that has neither a computer name nor an address.
    pub(super) fn is_unidentified_smb_conf(&self) -> bool {
        self.host_file.is_some()
            && self
                .clients
                .iter()
                .any(|client| client.name.is_none() && client.addresses.is_empty())
    }
}

impl ImportedNetwork {
    pub(super) fn add_host_files(&mut self, exports: &[Export]) {
        let own_folders = computer_folders(exports);
        let mut index = SmbConfIndex::new(exports);
        // A server's file may have to take one of the WINS servers that the other files leave.
        let needs_guess = |export: &Export| export.is_unidentified_smb_conf() && export.has_wins();
        for (export, file) in sorted_by_key(smb_confs(exports), |(export, _)| needs_guess(export)) {
            let beside = self.host_in_folder_of(export).map(MachineRef::Address);
            let folder = beside.or_else(|| index.folder_hint(export));
            let address = self.place_smb_conf(export, exports, [file.stem.clone(), folder]);
            self.apply_host_file(address, export, file);
            if let Some(folder) = &export.folder
                && own_folders.contains_key(&folder)
            {
                self.folder_hosts.insert(folder.clone(), address);
            }
            index.insert(export, file, address);
        }

        for (folder, hints) in &own_folders {
            self.host_of_folder(folder, hints);
        }
        self.add_other_host_files(exports, &index);
    }

    /// Assigns the files other than `smb.conf` to hosts.
    fn add_other_host_files(&mut self, exports: &[Export], index: &SmbConfIndex<'_>) {
        let samba_hosts = self.machines.iter().filter(|(_, host)| host.is_samba());
        let samba_hosts = SortedSet::from_iter(samba_hosts.map(|(address, _)| *address));
        let only_samba_host = index.only_host(None, None).or(only(&samba_hosts));
        let mut placeholders = SortedMap::new();

        for (export, file) in host_files(exports) {
            if file.kind == HostFileKind::SmbConf {
                continue;
            }
            let hint = file.stem.clone().or_else(|| index.folder_hint(export));
            let known = index
                .host_beside(export, file)
                .or(self.host_in_folder_of(export))
                .or_else(|| self.known_host(hint.as_ref()?));
            // Only Windows has keywords such as `#PRE`.
            let is_of_windows =
                export.lmhosts.iter().any(|(_, line)| line.keywords != Default::default());
            let likely = if file.stem.is_some() || is_of_windows { None } else { only_samba_host };
            let address = known.or(likely).unwrap_or_else(|| {
                *placeholders.entry(hint).or_insert_with(|| self.add_placeholder_host("client"))
            });

            let is_certain = known.is_some()
                || is_of_unix(file.kind) && likely.is_some() && samba_hosts.len() == 1;
            if self.apply_host_file(address, export, file) && !is_certain {
                self.report_unknown_host(address, export, file.kind);
            }
        }
    }

    /// Returns the host to which the folder of `export` has been assigned, if any.
    fn host_in_folder_of(&self, export: &Export) -> Option<Ipv4Addr> {
        self.folder_hosts.get(export.folder.as_ref()?).copied()
    }

    /// Returns the host to which `export` has been assigned, if it is an `smb.conf`.
    pub(super) fn host_of_smb_conf(&self, export: &Export) -> Option<Ipv4Addr> {
        let kind = export.host_file.as_ref()?.kind;
        let mut hosts = self.machines.iter().filter(|_| kind == HostFileKind::SmbConf);
        hosts.find(|(_, host)| host.files.get(&kind) == Some(&export.file)).map(|(own, _)| *own)
    }

    /// Returns the host whose files are in `folder`: the first known host of `hints`, or else a new
    /// host that is named after the first hint.
    pub(super) fn host_of_folder(&mut self, folder: &MachineRef, hints: &[MachineRef]) -> Ipv4Addr {
        let known = self.folder_hosts.get(folder).copied();
        let known = known.or_else(|| hints.iter().find_map(|hint| self.known_host(hint)));
        let address = known.unwrap_or_else(|| self.locate(hints.first(), "host"));
        self.folder_hosts.insert(folder.clone(), address);
        address
    }

    /// Returns the primary address of the host that `machine` refers to, if a source shows it.
    fn known_host(&mut self, machine: &MachineRef) -> Option<Ipv4Addr> {
        let is_known = match machine {
            MachineRef::Name(name) => self.address_of(name).is_some(),
            MachineRef::Address(address) => is_usable(*address),
        };
        if is_known { Some(self.locate(Some(machine), "host")) } else { None }
    }

    /// Returns the host that an `smb.conf` describes. If the file does not identify the host, the
    /// first known host of `hints` is used, or else, for a WINS server, one that `exports` show.
    fn place_smb_conf(
        &mut self,
        export: &Export,
        exports: &[Export],
        hints: [Option<MachineRef>; 2],
    ) -> Ipv4Addr {
        let client = export.clients.first().cloned().unwrap_or_default();
        if let Some(address) = references_to(&client).find_map(|host| self.known_host(&host)) {
            return address;
        }
        let address = hints.iter().flatten().find_map(|hint| self.known_host(hint));
        let address = address.unwrap_or_else(|| {
            let servers = if export.has_wins() { self.known_servers(exports) } else { Vec::new() };
            let server = servers.into_iter().find(|&server| {
                let host = self.machines.get(&self.primary_address(server));
                host.is_none_or(|host| {
                    !host.is_windows && !host.files.contains_key(&HostFileKind::SmbConf)
                })
            });
            self.findings.guesses.push(format!(
                "{} does not identify its computer, so it is assigned to {}; import the output of \
                 `testparm -sv`, or name the file COMPUTER.smb.conf",
                export.file,
                server.map_or("a placeholder".into(), |server| server.to_string())
            ));
            let purpose = if export.has_wins() { "wins" } else { "host" };
            self.locate(server.map(MachineRef::Address).as_ref(), purpose)
        });
        self.add_client(&ClientFact { addresses: vec![(address, None)], ..client });
        address
    }

    fn report_unknown_host(&mut self, address: Ipv4Addr, export: &Export, kind: HostFileKind) {
        let (key, name) = match kind {
            HostFileKind::SmbConf => ("dns.smb_order", "smb.conf"),
            HostFileKind::Nsswitch => ("dns.order", "nsswitch.conf"),
            HostFileKind::ResolvConf => ("dns", "resolv.conf"),
            HostFileKind::Hosts => ("dns.hosts_file", "hosts"),
            HostFileKind::Lmhosts => ("nbt.lmhosts", "lmhosts"),
        };
        self.machine(address).guessed.insert(key, UNKNOWN_HOST);
        let host = match self.machine(address).purpose {
            Some("client") => "a placeholder client".into(),
            _ => self.display_name(address),
        };
        self.findings.guesses.push(format!(
            "{} does not identify a known computer, so it is assigned to {host}; name the file \
             COMPUTER.{name}, or put it in a folder named after the computer",
            export.file
        ));
    }

    /// Gives a file's settings to the host at `address`. Returns `false` if the host already has a
    /// file of this kind, which is then kept.
    fn apply_host_file(&mut self, address: Ipv4Addr, export: &Export, file: &HostFile) -> bool {
        let name = self.display_name(address);
        let host = self.machines.entry(address).or_default();
        if let Some(first) = host.files.get(&file.kind) {
            let conflict = format!("{name} has two such files: {first} (used) and {}", export.file);
            self.findings.conflicts.insert(conflict);
            return false;
        }
        host.files.insert(file.kind, export.file.clone());

        let mut new = file.settings.clone();
        let mut wins_servers = export.clients.iter().find_map(|client| client.options.wins.clone());
        // A loopback address means the host itself.
        let lists = new.tags.iter_mut().chain([&mut new.name_servers]).chain(&mut wins_servers);
        for server in lists.flatten().filter(|server| server.is_loopback()) {
            *server = address;
        }
        let settings = &mut host.settings;
        match file.kind {
            HostFileKind::SmbConf => {
                settings.smb_order = new.smb_order;
                settings.tags = new.tags;
                settings.realm = new.realm;
                // The file has the complete list, whereas a capture shows only the servers in use.
                if let Some(servers) = wins_servers
                    && !servers.is_empty()
                {
                    host.options.wins = Some(servers);
                }
                let names = new.aliases.iter().flat_map(|alias| {
                    [(alias.with_suffix(Suffix::WORKSTATION), false), (*alias, false)]
                });
                let client = ClientFact::new(export.cite_file(), address);
                self.add_client(&ClientFact { names: names.collect(), ..client });
            }
            HostFileKind::Nsswitch => {
                settings.order = new.order;
                host.profile = Some("samba");
            }
            HostFileKind::ResolvConf => {
                host.profile = Some("samba");
                if !new.name_servers.is_empty() {
                    host.options.dns = Some(new.name_servers.clone());
                    host.has_known_suffixes = true;
                }
                if let Some(first) = new.search.first() {
                    host.options.domain = Some(first.clone());
                    host.search = new.search;
                }
                settings.name_servers = new.name_servers;
            }
            HostFileKind::Hosts => {
                settings.hosts =
                    new.hosts.into_iter().filter(|(_, name)| is_dns_name(name)).collect();
            }
            HostFileKind::Lmhosts => {
                host.lmhosts = export.lmhosts.iter().map(|(_, line)| *line).collect();
                self.check_lmhosts(export);
            }
        }
        true
    }

    /// Completes the resolution orders of a host whose profile has been chosen.
    pub(super) fn configure_orders(&self, host: &mut ImportedHost, lease: &OptionFacts) {
        let is_samba = host.is_samba();
        let settings = &mut host.settings;
        if !is_samba {
            settings.order = None;
            settings.smb_order = None;
            settings.tags.clear();
            return;
        }

        // DHCP clients write resolv.conf, so a list that matches the lease follows the lease.
        if host.search.iter().eq(&lease.domain) {
            host.search.clear();
        }
        if settings.order.is_none() {
            host.guessed.insert("dns.order", "import the host's nsswitch.conf");
        }
        let order = settings.order.get_or_insert(USUAL_ORDER.into());
        // The first server's "no such name" is final, and a public server knows no local name.
        let first = settings.name_servers.first().map(|&server| self.primary_address(server));
        if first.is_some_and(|server| !self.dns_servers.contains(&server)) {
            order.retain(|&source| source != "dns");
        }

        if !host.files.contains_key(&HostFileKind::SmbConf) {
            host.guessed.insert("dns.smb_order", "import the host's smb.conf");
            settings.smb_order = Some(USUAL_SMB_ORDER.into());
        }

        // Each of the host's WINS servers stays only in the first tag that lists it.
        let servers = host.options.wins.clone().unwrap_or_default();
        let mut left = SortedSet::from_iter(servers);
        for tag in &mut settings.tags {
            let all = tag.iter().map(|&server| self.primary_address(server));
            *tag = all.filter(|server| left.remove(server)).collect();
        }
        settings.tags.retain(|tag| !tag.is_empty());
    }

    /// Explains a lookup that used NetBIOS without a DNS query. Returns `true` if the likeliest
    /// explanation is a program that uses only NetBIOS.
    ///
    /// A client that gets its answer from WINS has no reason to query DNS, but may do so once WINS
    /// is gone. Only Windows is known to query DNS first or not at all.
    pub(super) fn explain_skipped_dns(&mut self, lookup: &LookupFact) -> bool {
        let host = self.machine(lookup.client);
        let is_samba = host.is_samba();
        let is_windows = host.is_windows
            || host.settings_at.is_some()
            || host.profile_source == ProfileSource::Sources;
        // Samba's programs look up suffix 20, except for tools such as nmblookup.
        if lookup.name.suffix() != Suffix::SERVER || is_windows && !is_samba {
            host.guessed.insert("lookups.by", "the program may use only NetBIOS");
            return true;
        }

        let settings = &mut host.settings;
        if !is_samba {
            settings.smb_order = Some(vec!["netbios", "sockets"]);
            host.guessed.insert("dns.smb_order", "the host queried NetBIOS first, as Samba does");
        } else if lookup.asks_wins && !host.files.contains_key(&HostFileKind::Nsswitch) {
            // If Samba itself does not begin with WINS, the query came from nss_wins.
            let mut sources =
                settings.smb_order.iter().flatten().take_while(|&&source| source != "wins");
            if sources.any(|&source| source == "sockets") {
                let rest = settings.order.take().unwrap_or_default();
                settings.order =
                    Some(unique_in_order(["hosts", "netbios"].into_iter().chain(rest)));
            }
        }
        false
    }

    /// Returns the kinds of program that can have made `lookup` on a host whose nsswitch.conf is
    /// known.
    ///
    /// Samba's programs and nss_wins both ask WINS for suffix 20, and send the same DNS queries. A
    /// program is ruled out if its order would not have led to the server that saw the lookup.
    pub(super) fn unix_applications(&self, lookup: &LookupFact) -> Applications {
        let host = &self.machines[&self.primary_address(lookup.client)];
        let has_nsswitch = host.files.contains_key(&HostFileKind::Nsswitch);
        if !has_nsswitch || !is_host_name(&lookup.name) || lookup.is_for_dns {
            return Applications::default();
        }
        let Some(socket_order) = &host.settings.order else { return Applications::default() };
        let mut smb_order = Vec::new();
        for &source in host.settings.smb_order.as_deref().unwrap_or(&USUAL_SMB_ORDER) {
            if source == "sockets" {
                smb_order.extend_from_slice(socket_order);
            } else {
                smb_order.push(source);
            }
        }

        let (default_order, other_order, other) = match lookup.name.suffix() {
            Suffix::SERVER => (&smb_order, socket_order, "sockets"),
            _ => (socket_order, &smb_order, "smb"),
        };
        if !self.reaches_observer(host, other_order, lookup) {
            Applications::default()
        } else if self.reaches_observer(host, default_order, lookup) {
            Applications { likely: None, other: Some(other) }
        } else {
            Applications { likely: Some(other), other: None }
        }
    }

    /// Returns `true` if a program on `host` that consults the sources in `order` gets as far as
    /// the server that saw `lookup`.
    fn reaches_observer(&self, host: &ImportedHost, order: &[&str], lookup: &LookupFact) -> bool {
        let label = self.dns_label(&lookup.name);
        let seen_by: &[&str] = if lookup.asks_wins { &["wins", "netbios"] } else { &["dns"] };
        for source in order {
            if seen_by.contains(source) {
                return true;
            }
            let answers = match *source {
                "hosts" => host.settings.hosts.iter().any(|(_, name)| *name == label),
                "lmhosts" => host.lmhosts.iter().any(|line| {
                    line.name.base() == lookup.name.base()
                        && (!line.exact || line.name.suffix() == Suffix::SERVER)
                }),
                "dns" => self.dns_answer(lookup).is_some(),
                // A query to WINS would have been seen.
                "wins" | "netbios" => host.has_manual_wins_servers(),
                _ => false,
            };
            if answers {
                return false;
            }
        }
        false
    }

    /// Returns the WINS server that `own` is assumed to replicate with: `hub`, unless a client
    /// gives the two servers different tags. In that case it is the first server of `own`'s tag.
    pub(super) fn hub_within_tag(&self, own: Ipv4Addr, hub: Ipv4Addr) -> Ipv4Addr {
        let has = |tag: &[Ipv4Addr], server| {
            tag.iter().any(|&member| self.primary_address(member) == server)
        };
        let lists = self.machines.values().map(|host| &host.settings.tags);
        let mut tags = lists.filter(|tags| tags.iter().any(|tag| has(tag, hub))).flatten();
        let Some(tag) = tags.find(|tag| has(tag, own) && !has(tag, hub)) else { return hub };
        self.live_servers().find(|&server| has(tag, server)).unwrap_or(own)
    }
}

/// Returns the folders that hold the files of exactly one Unix computer, each with the names and
/// addresses that the files and the folder suggest, beginning with the most reliable.
///
/// A folder that has all the sources may hold the files of any number of computers. It counts only
/// if a file in it suggests the folder's name.
pub(super) fn computer_folders(exports: &[Export]) -> SortedMap<&MachineRef, Vec<MachineRef>> {
    #[derive(Default)]
    struct Contents<'a> {
        files: Vec<&'a HostFile>,
        hints: Vec<MachineRef>,
    }

    let mut folders: SortedMap<_, Contents<'_>> = SortedMap::new();
    for (export, file) in host_files(exports) {
        let Some(folder) = &export.folder else { continue };
        let contents = folders.entry(folder).or_default();
        contents.files.push(file);
        contents.hints.extend(export.clients.iter().flat_map(references_to));
    }

    let has_several = folders.len() > 1;
    let mut own_folders = SortedMap::new();
    for (folder, Contents { files, mut hints }) in folders {
        let stems = SortedSet::from_iter(files.iter().filter_map(|file| file.stem.as_ref()));
        let has_unix_file = files.iter().any(|file| is_of_unix(file.kind));
        let is_own = stems.contains(&folder) || has_several && has_unix_file;
        if is_own && !is_shared(folder, &files) {
            hints.extend(stems.into_iter().chain([folder]).cloned());
            own_folders.insert(folder, hints);
        }
    }
    own_folders
}

/// Returns `true` if the `files` in `folder` appear to come from more than one computer.
fn is_shared(folder: &MachineRef, files: &[&HostFile]) -> bool {
    let kinds = SortedSet::from_iter(files.iter().map(|file| file.kind));
    // A stem in the name of a file suggests that the folder is shared. The stem of a hosts file
    // may come from its contents.
    let has_other_stem = files.iter().any(|file| {
        file.kind != HostFileKind::Hosts && file.stem.as_ref().is_some_and(|stem| stem != folder)
    });
    kinds.len() < files.len() || has_other_stem
}

fn is_of_unix(kind: HostFileKind) -> bool {
    matches!(kind, HostFileKind::SmbConf | HostFileKind::Nsswitch | HostFileKind::ResolvConf)
}

fn host_files(exports: &[Export]) -> impl Iterator<Item = (&Export, &HostFile)> {
    exports.iter().filter_map(|export| Some((export, export.host_file.as_ref()?)))
}

fn smb_confs(exports: &[Export]) -> impl Iterator<Item = (&Export, &HostFile)> {
    host_files(exports).filter(|(_, file)| file.kind == HostFileKind::SmbConf)
}

/// Returns the addresses of `client`, followed by its name.
fn references_to(client: &ClientFact) -> impl Iterator<Item = MachineRef> {
    let addresses = client.addresses.iter().map(|&(address, _)| MachineRef::Address(address));
    addresses.chain(client.name.clone().map(MachineRef::Name))
}

fn only(hosts: &SortedSet<Ipv4Addr>) -> Option<Ipv4Addr> {
    if hosts.len() == 1 { hosts.first().copied() } else { None }
}
