//! Assigns files such as `nsswitch.conf` and LMHOSTS to their hosts, and determines the order in
//! which each host consults its name sources.
//!
//! A file belongs to the host whose `smb.conf` has the same stem or folder, or whose computer name
//! is that stem or folder. If the sources have a folder for each computer, the files in one folder
//! belong together. Any other file belongs to the only Samba host, or to a placeholder client.

use super::network::{ImportedHost, ImportedNetwork, is_usable};
use super::zones::is_dns_name;
use crate::facts::{
    ClientFact, Export, HostFile, HostFileKind, LookupFact, MachineRef, OptionFacts,
};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_wire::Suffix;

/// The order of socket programs that is assumed without an `nsswitch.conf`: `files dns wins`.
const USUAL_ORDER: [&str; 3] = ["hosts", "dns", "netbios"];
/// Samba's default `name resolve order`.
const USUAL_SMB_ORDER: [&str; 4] = ["lmhosts", "wins", "sockets", "broadcast"];
const UNKNOWN_HOST: &str = "the file does not identify its computer";

/// The hosts that have an `smb.conf`, by the stem and the folder of that file. `None` matches any
/// stem or folder.
type SambaHosts<'a> =
    SortedMap<(Option<&'a MachineRef>, Option<&'a MachineRef>), SortedSet<Ipv4Addr>>;

impl Export {
    /// Returns `true` for an `smb.conf` that has neither a computer name nor an address.
    pub(super) fn is_unidentified_smb_conf(&self) -> bool {
        self.host_file.is_some()
            && self.clients.iter().any(|it| it.name.is_none() && it.addresses.is_empty())
    }
}

impl ImportedNetwork {
    pub(super) fn add_host_files(&mut self, exports: &[Export]) {
        let files = exports.iter().filter_map(|it| Some((it, it.host_file.as_ref()?)));
        let (confs, others): (Vec<_>, Vec<_>) =
            files.partition(|(_, file)| file.kind == HostFileKind::SmbConf);
        let mut in_folder: SortedMap<_, usize> = SortedMap::new();
        confs.iter().for_each(|(it, _)| *in_folder.entry(&it.folder).or_default() += 1);
        // A folder with the files of several hosts is not named after any of them.
        let folder_of = |export: &Export| {
            export.folder.clone().filter(|_| in_folder.get(&export.folder).is_none_or(|&n| n == 1))
        };
        let mut samba = SambaHosts::new();
        let own_folders = computer_folders(exports);
        for &(export, file) in &confs {
            let beside = export.folder.as_ref().and_then(|it| self.folder_hosts.get(it).copied());
            let folder = beside.map(MachineRef::Address).or_else(|| folder_of(export));
            let address = self.host_of_smb_conf(export, [file.stem.clone(), folder]);
            self.apply_host_file(address, export, file);
            let (stem, folder) = (file.stem.as_ref(), export.folder.as_ref());
            if let Some(folder) = folder.filter(|it| own_folders.contains_key(it)) {
                self.folder_hosts.insert(folder.clone(), address);
            }
            for key in [(stem, folder), (stem, None), (None, folder), (None, None)] {
                samba.entry(key).or_default().insert(address);
            }
        }
        let all_samba = self.machines.iter().filter(|(_, it)| it.profile == Some("samba"));
        let all_samba = SortedSet::from_iter(all_samba.map(|it| *it.0));
        own_folders.iter().for_each(|(folder, hints)| _ = self.host_of_folder(folder, hints));
        let mut placeholders = SortedMap::new();
        for (export, file) in others {
            let (stem, folder) = (file.stem.as_ref(), export.folder.as_ref());
            let beside = |stem, folder| samba.get(&(stem, folder)).and_then(only);
            let known = match stem {
                Some(_) => beside(stem, folder).or(beside(stem, None)),
                None => folder.filter(|_| confs.len() > 1).and_then(|_| beside(None, folder)),
            };
            let named = file.stem.clone().or_else(|| folder_of(export));
            let known = known.or(folder.and_then(|it| self.folder_hosts.get(it).copied()));
            let known = known.or_else(|| self.known_host(named.as_ref()?));
            // Only Windows has keywords such as `#PRE`.
            let is_of_windows = export.lmhosts.iter().any(|it| it.1.keywords != Default::default());
            let likely = beside(None, None).or(only(&all_samba));
            let likely = likely.filter(|_| stem.is_none() && !is_of_windows);
            let address = known.or(likely).unwrap_or_else(|| {
                *placeholders.entry(named).or_insert_with(|| self.add_placeholder_host("client"))
            });
            let is_of_unix = matches!(file.kind, HostFileKind::Nsswitch | HostFileKind::ResolvConf);
            let is_certain =
                known.is_some() || is_of_unix && likely.is_some() && all_samba.len() == 1;
            if self.apply_host_file(address, export, file) && !is_certain {
                self.report_unknown_host(address, export, file.kind);
            }
        }
    }

    /// Returns the known host to which an `smb.conf` was assigned because of its path alone.
    pub(super) fn host_named_by_path(&self, export: &Export) -> Option<Ipv4Addr> {
        let file = export.host_file.as_ref().filter(|_| export.is_unidentified_smb_conf())?;
        let mut hints =
            [&file.stem, &export.folder].into_iter().flatten().filter_map(|it| match it {
                MachineRef::Name(name) => self.address_of(name),
                MachineRef::Address(address) => Some(self.primary_address(*address)),
            });
        hints.find(|address| {
            let host = self.machines.get(address);
            host.is_some_and(|it| it.files.get(&HostFileKind::SmbConf) == Some(&export.file))
        })
    }

    /// Returns the host whose files are in `folder`: the first known host of `hints`, or else a new
    /// host that is named after the first hint.
    pub(super) fn host_of_folder(&mut self, folder: &MachineRef, hints: &[MachineRef]) -> Ipv4Addr {
        let known = self.folder_hosts.get(folder).copied();
        let known = known.or_else(|| hints.iter().find_map(|it| self.known_host(it)));
        let address = known.unwrap_or_else(|| self.locate(hints.first(), "host"));
        self.folder_hosts.insert(folder.clone(), address);
        address
    }

    /// Returns the primary address of the host that `machine` refers to, if a source shows it.
    fn known_host(&mut self, machine: &MachineRef) -> Option<Ipv4Addr> {
        let address = match machine {
            MachineRef::Name(name) => self.address_of(name),
            MachineRef::Address(address) => Some(*address).filter(|&it| is_usable(it)),
        };
        address.map(|_| self.locate(Some(machine), "host"))
    }

    /// Returns the host that an `smb.conf` describes. If the file does not identify the host, the
    /// first known host of `hints` is used.
    fn host_of_smb_conf(&mut self, export: &Export, hints: [Option<MachineRef>; 2]) -> Ipv4Addr {
        let client = export.clients.first().cloned().unwrap_or_default();
        let addresses = client.addresses.iter().map(|it| MachineRef::Address(it.0));
        let mut all = addresses.chain(client.name.clone().map(MachineRef::Name));
        if let Some(address) = all.find_map(|it| self.known_host(&it)) {
            return address;
        }
        let address = hints.iter().flatten().find_map(|it| self.known_host(it));
        let address = address.unwrap_or_else(|| {
            self.findings.guesses.push(format!(
                "{} does not identify its computer, so it is assigned to a placeholder; import the \
                 output of `testparm -sv`, or name the file COMPUTER.smb.conf",
                export.file
            ));
            self.add_placeholder_host("host")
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
        let (new, name) = (file.settings.clone(), self.display_name(address));
        let host = self.machines.entry(address).or_default();
        if let Some(first) = host.files.get(&file.kind) {
            let conflict = format!("{name} has two such files: {first} (used) and {}", export.file);
            self.findings.conflicts.insert(conflict);
            return false;
        }
        host.files.insert(file.kind, export.file.clone());
        let own = &mut host.settings;
        match file.kind {
            HostFileKind::SmbConf => {
                (own.smb_order, own.tags, own.realm) = (new.smb_order, new.tags, new.realm);
                // The file has the complete list, whereas a capture shows only the servers in use.
                let listed = export.clients.iter().find_map(|it| it.options.wins.clone());
                host.options.wins = listed.filter(|it| !it.is_empty()).or(host.options.wins.take());
                let names = new.aliases.iter().flat_map(|alias| {
                    [(alias.with_suffix(Suffix::WORKSTATION), false), (*alias, false)]
                });
                let client = ClientFact::new(export.cite_file(), address);
                self.add_client(&ClientFact { names: names.collect(), ..client });
            }
            HostFileKind::Nsswitch => (own.order, host.profile) = (new.order, Some("samba")),
            HostFileKind::ResolvConf => {
                host.profile = Some("samba");
                if !new.name_servers.is_empty() {
                    host.options.dns = Some(new.name_servers.clone());
                    host.has_known_suffixes = true;
                }
                if let Some(first) = new.search.first() {
                    (host.options.domain, host.search) = (Some(first.clone()), new.search);
                }
                own.name_servers = new.name_servers;
            }
            HostFileKind::Hosts => {
                own.hosts = new.hosts.into_iter().filter(|it| is_dns_name(&it.1)).collect();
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
        let own = &mut host.settings;
        if host.profile != Some("samba") {
            (own.order, own.smb_order, own.tags) = Default::default();
            return;
        }
        // DHCP clients write resolv.conf, so a list that matches the lease follows the lease.
        if host.search.iter().eq(&lease.domain) {
            host.search.clear();
        }
        if own.order.is_none() {
            host.guessed.insert("dns.order", "import the host's nsswitch.conf");
        }
        let order = own.order.get_or_insert(USUAL_ORDER.into());
        // The first server's "no such name" is final, and a public server knows no local name.
        let first = own.name_servers.first().map(|&it| self.primary_address(it));
        if first.is_some_and(|it| !self.dns_servers.contains(&it)) {
            order.retain(|&source| source != "dns");
        }
        if !host.files.contains_key(&HostFileKind::SmbConf) {
            host.guessed.insert("dns.smb_order", "import the host's smb.conf");
            own.smb_order = Some(USUAL_SMB_ORDER.into());
        }
        let servers = host.options.wins.clone().unwrap_or_default();
        let mut left = SortedSet::from_iter(servers);
        for tag in &mut own.tags {
            let all = tag.iter().map(|&it| self.primary_address(it));
            *tag = all.filter(|it| left.remove(it)).collect();
        }
        own.tags.retain(|tag| !tag.is_empty());
    }

    /// Explains a lookup that used NetBIOS without a DNS query. Returns `true` if the likeliest
    /// explanation is a program that uses only NetBIOS.
    ///
    /// A client that gets its answer from WINS has no reason to query DNS, but may do so once WINS
    /// is gone. Only Windows is known to query DNS first or not at all.
    pub(super) fn explain_skipped_dns(&mut self, lookup: &LookupFact) -> bool {
        let host = self.machine(lookup.client);
        let is_samba = host.profile == Some("samba");
        let is_windows =
            host.is_windows || host.settings_at.is_some() || !host.guessed.contains_key("profile");
        // Samba's programs look up suffix 20, except for tools such as nmblookup.
        if lookup.name.suffix() != Suffix::SERVER || is_windows && !is_samba {
            host.guessed.insert("lookups.by", "the program may use only NetBIOS");
            return true;
        }
        let own = &mut host.settings;
        if !is_samba {
            own.smb_order = Some(vec!["netbios", "sockets"]);
            host.guessed.insert("dns.smb_order", "the host queried NetBIOS first, as Samba does");
        } else if lookup.asks_wins && !host.files.contains_key(&HostFileKind::Nsswitch) {
            // If Samba itself does not begin with WINS, the query came from nss_wins.
            let mut sources = own.smb_order.iter().flatten().take_while(|&&it| it != "wins");
            if sources.any(|&it| it == "sockets") {
                let rest = own.order.take().unwrap_or_default();
                own.order = Some(unique_in_order(["hosts", "netbios"].into_iter().chain(rest)));
            }
        }
        false
    }

    /// Returns the kinds of program that can have made `lookup` on a host whose nsswitch.conf is
    /// known: the likelier kind, unless it is the default for the name's suffix, and the other one.
    ///
    /// Samba's programs and nss_wins both ask WINS for suffix 20, and send the same DNS queries. A
    /// program is ruled out if its order would not have led to the server that saw the lookup.
    pub(super) fn unix_applications(
        &self,
        lookup: &LookupFact,
    ) -> (Option<&'static str>, Option<&'static str>) {
        let (host, name) = (&self.machines[&self.primary_address(lookup.client)], lookup.name);
        let is_known = host.files.contains_key(&HostFileKind::Nsswitch) && is_host_name(&name);
        let Some(order) = host.settings.order.as_ref().filter(|_| is_known && !lookup.is_for_dns)
        else {
            return (None, None);
        };
        let label = self.dns_label(&name);
        let answers = |source: &str| match source {
            "hosts" => host.settings.hosts.iter().any(|it| it.1 == label),
            "lmhosts" => host.lmhosts.iter().any(|it| {
                it.name.base() == name.base() && (!it.exact || it.name.suffix() == Suffix::SERVER)
            }),
            "dns" => self.dns_answer(lookup).is_some(),
            // A query to WINS would have been seen.
            "wins" | "netbios" => host.has_manual_wins_servers(),
            _ => false,
        };
        let seen_by: &[&str] = if lookup.asks_wins { &["wins", "netbios"] } else { &["dns"] };
        let reaches = |order: &[&str]| {
            let last = order.iter().find(|it| seen_by.contains(it) || answers(it));
            last.is_some_and(|it| seen_by.contains(it))
        };
        let smb_order = host.settings.smb_order.as_deref().unwrap_or(&USUAL_SMB_ORDER);
        let smb_order = smb_order.iter().flat_map(|it| match *it {
            "sockets" => &order[..],
            _ => std::slice::from_ref(it),
        });
        let smb = ("smb", reaches(&Vec::from_iter(smb_order.copied())));
        let sockets = ("sockets", reaches(order));
        match if name.suffix() == Suffix::SERVER { (smb, sockets) } else { (sockets, smb) } {
            (_, (_, false)) => (None, None),
            ((_, true), (other, true)) => (None, Some(other)),
            ((_, false), (other, true)) => (Some(other), None),
        }
    }

    /// Returns the WINS server that `own` is assumed to replicate with: `hub`, unless a client
    /// gives the two servers different tags. In that case it is the first server of `own`'s tag.
    pub(super) fn hub_within_tag(&self, own: Ipv4Addr, hub: Ipv4Addr) -> Ipv4Addr {
        let has =
            |tag: &[Ipv4Addr], server| tag.iter().any(|&it| self.primary_address(it) == server);
        let lists = self.machines.values().map(|it| &it.settings.tags);
        let mut tags = lists.filter(|tags| tags.iter().any(|tag| has(tag, hub))).flatten();
        let Some(tag) = tags.find(|tag| has(tag, own) && !has(tag, hub)) else { return hub };
        self.live_servers().find(|&it| has(tag, it)).unwrap_or(own)
    }
}

/// Returns the folders that hold the files of exactly one Unix computer, each with the names and
/// addresses that the files and the folder suggest, beginning with the most reliable.
///
/// A folder that has all the sources may hold the files of any number of computers. It counts only
/// if a file in it suggests the folder's name.
pub(super) fn computer_folders(exports: &[Export]) -> SortedMap<&MachineRef, Vec<MachineRef>> {
    let mut folders: SortedMap<_, (Vec<&HostFile>, Vec<MachineRef>)> = SortedMap::new();
    for export in exports {
        if let Some((folder, file)) = export.folder.as_ref().zip(export.host_file.as_ref()) {
            let (files, hints) = folders.entry(folder).or_default();
            files.push(file);
            for client in &export.clients {
                hints.extend(client.addresses.iter().map(|it| MachineRef::Address(it.0)));
                hints.extend(client.name.clone().map(MachineRef::Name));
            }
        }
    }
    let has_several = folders.len() > 1;
    let own = folders.into_iter().filter_map(|(folder, (files, mut hints))| {
        let kinds = SortedSet::from_iter(files.iter().map(|it| it.kind));
        let stems = SortedSet::from_iter(files.iter().filter_map(|it| it.stem.as_ref()));
        // A stem in the name of a file suggests that the folder is shared. The stem of a hosts file
        // may come from its contents.
        let is_shared = kinds.len() < files.len()
            || files.iter().any(|it| {
                it.kind != HostFileKind::Hosts && it.stem.as_ref().is_some_and(|it| it != folder)
            });
        let is_of_unix = kinds.iter().any(|it| *it <= HostFileKind::ResolvConf);
        let is_own = stems.contains(&folder) || has_several && is_of_unix;
        hints.extend(stems.into_iter().chain([folder]).cloned());
        (is_own && !is_shared).then_some((folder, hints))
    });
    own.collect()
}

fn only(hosts: &SortedSet<Ipv4Addr>) -> Option<Ipv4Addr> {
    hosts.first().copied().filter(|_| hosts.len() == 1)
}
