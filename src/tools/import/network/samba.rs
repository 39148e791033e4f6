//! Adapts the model to Samba's WINS servers: which of the two a host runs, what it cannot be
//! configured to do, its static records, and the names that it takes from DNS.

use super::types::{ImportedNetwork, ImportedServer, ProfileSource};
use crate::facts::{Citation, Export, NMBD, RecordFact, SAMBA_AD, SettingValue};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_base::figures::abbreviate_list;
use winstorm_dhcp::keys::software::Platform;
use winstorm_netbios::keys::wins::samba::SAMBA_PARTNER_KEYS;
use winstorm_netbios::wins::WinsProfile;

/// The reason given for a profile that replaces the one that the sources show.
pub(super) const SUBSTITUTED_PROFILE: &str =
    "the actual operating system is not simulated with these services";

impl ImportedServer {
    /// Returns `true` if one of the sources shows a static record that this server sends to its
    /// partners. Samba sends only records with a version ID.
    fn sends_real_static(&self) -> bool {
        self.statics
            .iter()
            .any(|record| record.is_static && (record.version.is_some() || self.software.is_none()))
    }

    fn switch_off(&mut self, key: &'static str) {
        self.settings.insert(key, (Citation::default(), SettingValue::Flag(false)));
    }
}

impl ImportedNetwork {
    /// Records that the server at `address` is Samba's `software`. The domain controller takes
    /// precedence, because the files of nmbd remain after an upgrade.
    pub(super) fn set_software(&mut self, address: Ipv4Addr, software: &'static str) {
        self.machine(address).profile = Some("samba");
        let server = self.server(address);
        if server.software.replace(software).is_some_and(|known| known != software) {
            server.software = Some(SAMBA_AD);
            self.findings.guesses.push(format!(
                "{address} is a Samba domain controller, although some of its files are nmbd's"
            ));
        }
    }

    /// Guesses the server of each Samba host whose files do not show it. Only a domain controller
    /// replicates.
    pub(super) fn settle_software(&mut self) {
        let mut replicating = SortedSet::new();
        for (&own, server) in &self.servers {
            let partners = server.pull_from.keys().chain(server.push_to.keys());
            let others =
                partners.chain(server.owners.iter().flatten()).filter(|&&other| other != own);
            replicating.extend(others.flat_map(|&other| [own, other]));
        }

        for address in Vec::from_iter(self.servers.keys().copied()) {
            let is_unix = self.dhcp_platform(address) == Some(Platform::Unix);
            let host = self.machine(address);
            if is_unix && host.profile.is_none() && !host.is_windows {
                host.profile = Some("samba");
                host.profile_source = ProfileSource::Guess;
                host.guessed.insert("profile", "its DHCP server does not run on Windows");
            }
            if host.is_samba() && self.server(address).software.is_none() {
                let software = if replicating.contains(&address) { SAMBA_AD } else { NMBD };
                self.server(address).software = Some(software);
                self.machine(address).guessed.insert("wins.software", "import its smb.conf");
            }
        }
    }

    /// Removes the partners of nmbd, and the partner settings that Samba lacks.
    pub(super) fn fit_samba_partners(&mut self) {
        let nmbd = self.servers.iter().filter(|(_, server)| server.software == Some(NMBD));
        let nmbd = SortedSet::from_iter(nmbd.map(|(address, _)| *address));
        let mut listed = SortedSet::new();
        for (own, server) in &mut self.servers {
            for partners in [&mut server.pull_from, &mut server.push_to] {
                partners.retain(|other, settings| {
                    settings.retain(|key, _| {
                        server.software.is_none() || SAMBA_PARTNER_KEYS.contains(key)
                    });
                    let culprit = [own, other].into_iter().find(|end| nmbd.contains(end));
                    listed.extend(culprit.copied());
                    culprit.is_none()
                });
            }
        }
        self.findings.caveats.extend(listed.iter().map(|address| {
            format!("{address} runs nmbd, which cannot replicate, but is listed as a partner")
        }));
    }

    /// Adds the answers that captures show. An answer that Samba took from DNS becomes a static
    /// mapping, because no host registers the name or answers a broadcast for it.
    pub(super) fn add_answers(&mut self, exports: &[Export]) {
        let has_samba_database =
            exports.iter().any(|export| export.database_software.is_some() && export.is_database());
        for answer in exports.iter().flat_map(|export| &export.answers) {
            let is_unknown = self.active_record(&answer.key()).is_none()
                && !self.holders.contains_key(&answer.key());
            if is_unknown && (answer.is_static || has_samba_database && self.repeats_dns(answer)) {
                self.records.insert(answer.key(), RecordFact { is_static: true, ..answer.clone() });
                self.findings.guesses.push(format!(
                    "Samba took {} from DNS (`dns proxy`); a static mapping stands in for it",
                    answer.name.to_string_in(self.code_page)
                ));
            } else {
                self.add_answer(answer);
            }
        }
    }

    /// Returns `true` if `answer` came from a WINS server and a zone has the same address.
    fn repeats_dns(&self, answer: &RecordFact) -> bool {
        let label = self.dns_label(&answer.name);
        let mut records = self.zones.values().filter_map(|zone| zone.records.get(&label));
        let ([address], Some(_)) = (&answer.addresses[..], answer.owner) else { return false };
        is_host_name(&answer.name)
            && records.any(|record| record.data.contains(&address.to_string()))
    }

    /// Makes static mappings stop Samba's replication in the scenario only if they do in reality.
    /// Other mappings stand in for records that no simulated host can register.
    pub(super) fn account_for_samba_statics(&mut self) {
        let has_real = self.servers.values().any(ImportedServer::sends_real_static);
        let has_stand_in = self
            .servers
            .values()
            .flat_map(|server| &server.statics)
            .any(|record| !record.is_static);
        let blocking = self.servers.iter().filter(|(_, server)| server.sends_real_static());
        let blocking = SortedSet::from_iter(blocking.map(|(address, _)| *address));

        for (own, server) in &mut self.servers {
            if server.software != Some(SAMBA_AD) {
                continue;
            }
            let statics = &server.statics;
            if !statics.is_empty() && statics.iter().all(|record| record.version.is_none()) {
                server.switch_off(WinsProfile::SENDS_STATICS);
            }
            if has_stand_in && !has_real {
                server.switch_off(WinsProfile::STATIC_STOPS_PULL);
            }
            for other in server.pull_from.keys().filter(|other| blocking.contains(other)) {
                self.findings.caveats.push(format!(
                    "Samba on {own} aborts every pull from {other} at the first static record; the \
                     real server may still have older names that the simulated one lacks"
                ));
            }
        }
    }

    /// Adds caveats about the software that the scenario replaces or simulates only in part.
    pub(super) fn add_software_caveats(&mut self) {
        let replaced = self.machines.values();
        let replaced = replaced.filter(|host| host.profile_source == ProfileSource::Substitute);
        let replaced = Vec::from_iter(replaced.map(|host| &host.id));
        if !replaced.is_empty() {
            let hosts = abbreviate_list(replaced);
            let caveat =
                format!("simulated as Windows Server, because {SUBSTITUTED_PROFILE}: {hosts}");
            self.findings.caveats.push(caveat);
        }

        for (address, server) in self.servers.iter().filter(|(_, server)| server.software.is_some())
        {
            let dns_proxy = server.settings.get(WinsProfile::DNS_PROXY);
            if dns_proxy.is_none_or(|(_, value)| *value == SettingValue::Flag(true)) {
                // A scenario with a DNS server adds this caveat to its results itself.
                let notes = if self.dns_servers.is_empty() {
                    &mut self.findings.caveats
                } else {
                    &mut self.findings.guesses
                };
                notes.push(format!(
                    "`dns proxy` on {address} is not simulated; its clients may depend on WINS for \
                     names that only DNS has"
                ));
            }
        }
    }
}
