//! Reconciles the model with captured traffic, which takes precedence over configurations and
//! guesses.
//!
//! Where the scenario cannot reproduce an observation, a caveat is printed with the result.

use super::clients::PLACEHOLDER_SERVER;
use super::types::{ImportedName, ImportedNetwork, NameHolder, comma_list};
use super::zones::has_zone_file;
use crate::facts::{ClientFact, Export, HostFileKind, LookupFact, NEVER_ANSWERED};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl ImportedNetwork {
    /// Marks every host that was seen querying WINS as a WINS client.
    ///
    /// If a query's response was not captured and no WINS database was imported, the queried name
    /// is assumed to exist, and a host is added to hold it.
    pub(super) fn apply_observed_queries(&mut self, exports: &[Export]) {
        let mut assumed = SortedSet::new();
        for lookup in lookups(exports).filter(|lookup| lookup.asks_wins) {
            let client = self.primary_address(lookup.client);
            let Some(host) = self.machines.get_mut(&client) else { continue };
            host.queries_wins = true;
            self.check_query_against_settings(client, lookup);

            let is_unknown =
                lookup.is_unanswered && !self.has_database && self.holder_of(lookup.name).is_none();
            if is_unknown && assumed.insert(lookup.name) {
                self.add_assumed_holder(lookup);
            }
        }
        if !assumed.is_empty() {
            let names = self.list_names(&assumed);
            let caveat = format!("no response was captured for {names}; assumed to exist");
            self.findings.caveats.push(caveat);
        }
    }

    /// Records a contradiction for each source that forbids the WINS query that `client` sent.
    fn check_query_against_settings(&mut self, client: Ipv4Addr, lookup: &LookupFact) {
        let mut sources = Vec::new();
        if let Some(scope) = self.scope_at(client)
            && scope.options.forbids_wins()
        {
            sources.push(scope.at.clone());
        }
        let host = &self.machines[&client];
        if let Some(at) = &host.settings_at
            && host.options.forbids_wins()
        {
            sources.push(at.clone());
        }
        for source in sources {
            self.findings.add_conflict(
                client,
                (&"queries WINS", &lookup.at),
                (&"is configured not to query WINS", &source),
            );
        }
    }

    /// Adds a host that holds the name that `lookup` asked for.
    fn add_assumed_holder(&mut self, lookup: &LookupFact) {
        let name = lookup.name;
        let is_group = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        self.add_client(&ClientFact {
            at: lookup.at.clone(),
            name: is_host_name(&name).then(|| name.text_in(self.code_page)),
            names: vec![(name, is_group)],
            ..ClientFact::default()
        });
    }

    fn list_names(&self, names: &SortedSet<NetbiosName>) -> String {
        abbreviate_list(names.iter().map(|name| name.to_string_in(self.code_page)))
    }

    /// Returns the address that a unique name resolves to.
    pub(crate) fn holder_of(&self, name: NetbiosName) -> Option<Ipv4Addr> {
        let key = (name, ScopeId::none());
        if let Some(holder) = self.holders.get(&key) {
            return Some(holder.address);
        }
        let record = self.active_record(&key).filter(|record| !record.is_group())?;
        record.addresses.first().copied()
    }

    /// Returns the record with which the scenario's DNS would answer `lookup`, if any.
    pub(super) fn dns_answer(&self, lookup: &LookupFact) -> Option<&ImportedName> {
        if !is_host_name(&lookup.name) {
            return None;
        }
        let client = self.primary_address(lookup.client);
        let host = self.machines.get(&client)?;
        let domain = self.options_at(client).domain;
        let label = self.dns_label(&lookup.name);
        let mut suffixes = host.search.iter().chain(&domain);
        let in_zone = suffixes.find_map(|suffix| self.zones.get(suffix)?.records.get(&label));
        in_zone.or(self.global_names.get(&label))
    }

    /// Returns `true` if the generated scenario must skip DNS for `lookup` to give the result that
    /// was observed.
    ///
    /// If DNS answered "no such name" although the imported zones contain the name, this method
    /// also records the contradiction.
    pub(super) fn must_bypass_dns(&mut self, lookup: &LookupFact) -> bool {
        let LookupFact { at, client, name, .. } = lookup;
        if lookup.dns_denied
            && let Some(record) = self.dns_answer(lookup).cloned()
        {
            let what = format_args!("{} in DNS, for {client}", name.text_in(self.code_page));
            let data = comma_list(&record.data);
            self.findings.add_conflict(what, (&"name not found", at), (&data, &record.at));
            return true;
        }
        // A client that was seen to get one address from WINS is unlikely to use another from DNS.
        let skips_dns =
            lookup.skips_dns || lookup.needs_wins && self.has_other_address_in_dns(lookup);
        skips_dns && !lookup.is_for_dns && self.explain_skipped_dns(lookup)
    }

    /// Returns `true` if DNS would answer `lookup` only with addresses that the name's holder lacks.
    fn has_other_address_in_dns(&self, lookup: &LookupFact) -> bool {
        let Some(holder) = self.holder_of(lookup.name) else { return false };
        self.dns_answer(lookup).is_some_and(|record| self.points_elsewhere(record, holder))
    }

    /// Returns `true` if `record` has only addresses, and the host at `holder` has none of them.
    fn points_elsewhere(&self, record: &ImportedName, holder: Ipv4Addr) -> bool {
        let holder = self.primary_address(holder);
        let is_other_host = |address| self.primary_address(address) != holder;
        record.data.iter().all(|text| text.parse().is_ok_and(is_other_host))
    }

    /// Returns the holder of each computer name and static mapping, by the name in lowercase.
    fn host_names(&self) -> SortedMap<String, NameHolder> {
        let records =
            self.records.values().filter(|record| record.is_active() && !record.is_group());
        let recorded = records.filter_map(|record| Some((record.name, record.holder()?)));
        let held = self.holders.iter().map(|((name, _), holder)| (*name, holder.clone()));
        let all = recorded.chain(held).filter(|(name, _)| is_host_name(name));
        all.map(|(name, holder)| (self.dns_label(&name), holder)).collect()
    }

    /// Returns the DNS records for a single-label name, from every zone.
    fn dns_records_for_label(&self, label: &str) -> impl Iterator<Item = &ImportedName> {
        let zones = self.zones.values().map(|zone| &zone.records).chain([&self.global_names]);
        zones.filter_map(move |records| records.get(label))
    }

    /// Records a contradiction for each name that has a different address in DNS than in NetBIOS.
    /// Such a DNS record may be out of date, which causes harm once DNS is the only name service.
    pub(super) fn find_stale_records(&mut self) {
        let asked = self.looked_up_labels();
        let mut stale = Vec::new();
        let mut simulated = 0;
        for (label, NameHolder { address, at }) in self.host_names() {
            let records = self.dns_records_for_label(&label);
            for record in records.filter(|record| self.points_elsewhere(record, address)) {
                if asked.contains(&label) {
                    simulated += 1;
                }
                let name = label.to_uppercase();
                let data = comma_list(&record.data);
                let by = &record.at;
                stale.push(format!(
                    "{name} is {address} in NetBIOS ({at}), but {data} in DNS ({by}); both are \
                     kept"
                ));
            }
        }
        self.findings.conflicts.extend(stale);
        self.findings.simulated_conflicts = simulated;
    }

    fn looked_up_labels(&self) -> SortedSet<String> {
        let names = self.demands.iter().flat_map(|demand| &demand.names);
        names.map(|name| self.dns_label(name)).collect()
    }

    /// Returns the names that only WINS knows and that no workload looks up.
    ///
    /// Static mappings are listed first, because an administrator who entered one must have needed
    /// the name at some point.
    fn unevaluated_names(&self) -> Vec<String> {
        let asked = self.looked_up_labels();
        let mut all = self.host_names();
        all.retain(|label, _| {
            !asked.contains(label) && self.dns_records_for_label(label).next().is_none()
        });
        let statics = self.records.values().filter(|record| record.is_static);
        let statics = SortedSet::from_iter(statics.map(|record| self.dns_label(&record.name)));
        // Sort by address, so that renaming the hosts does not change which ones are listed.
        let all = sorted_by_key(all, |(label, holder)| (!statics.contains(label), holder.address));
        all.into_iter().map(|(label, _)| label.to_uppercase()).collect()
    }

    /// Returns the reason why `lookup` may behave the same in the simulation with and without WINS,
    /// although only WINS answered it in the capture. Returns `None` if there is no such reason, or
    /// if a guess covers it.
    fn hidden_dependency_reason(&self, lookup: &LookupFact) -> Option<&'static str> {
        let client = self.primary_address(lookup.client);
        if !self.machines.contains_key(&client)
            || self.server_of(client).is_none() && lookup.asks_wins
        {
            return Some("the client has no WINS server");
        }
        match self.holder_of(lookup.name) {
            Some(holder) if self.servers.contains_key(&holder) => {
                Some("the WINS server may respond for its own name")
            }
            None if is_host_name(&lookup.name) => Some("no host owns the name"),
            _ => None,
        }
    }

    /// Adds the caveats that list the assumptions behind the result, and what it leaves unchecked.
    pub(super) fn add_caveats(&mut self, exports: &[Export]) {
        self.mark_guessed_applications(exports);
        self.add_lookup_caveat(exports);
        self.add_server_caveats(exports);
        self.add_host_file_caveat();
        self.report_hidden_dependencies(exports);
        self.report_unevaluated_names();
        self.report_unsimulated_conflicts();
    }

    /// Marks the kind of application as guessed on each client that needed WINS for a name in DNS.
    fn mark_guessed_applications(&mut self, exports: &[Export]) {
        for lookup in lookups(exports).filter(|lookup| lookup.needs_wins) {
            // Windows asks DNS first, so a query that DNS could have answered needs another reason.
            if !lookup.dns_denied && self.dns_answer(lookup).is_some() {
                let client = self.machine(lookup.client);
                if !client.is_samba() && !client.is_before_2000() {
                    client.guessed.entry("lookups.by").or_insert("only WINS was seen to answer");
                }
            }
        }
    }

    /// Adds a caveat if any host's lookups are guessed.
    fn add_lookup_caveat(&mut self, exports: &[Export]) {
        let guessed = self.demands.iter().filter(|demand| demand.observed_intervals.is_none());
        let hosts = SortedSet::from_iter(guessed.flat_map(|demand| &demand.hosts));
        if hosts.is_empty() {
            return;
        }
        let has_capture = lookups(exports).any(|lookup| lookup.asks_wins);
        let caveat = if has_capture {
            let computers = pluralize(hosts.len() as u64, "computer");
            format!("lookups are guessed for {computers} not seen in any capture")
        } else {
            "lookups are guessed; import a capture taken on a WINS server".into()
        };
        self.findings.caveats.push(caveat);
    }

    /// Adds a caveat for each assumption about the WINS and DNS servers and their contents.
    fn add_server_caveats(&mut self, exports: &[Export]) {
        let mut warnings = exports.iter().flat_map(|export| &export.warnings);
        if warnings.any(|warning| warning.why == NEVER_ANSWERED) {
            let caveat = "a WINS server that never responded is assumed to be running";
            self.findings.caveats.push(caveat.into());
        }
        if self.address_of(PLACEHOLDER_SERVER).is_some() {
            let caveat = format!("{PLACEHOLDER_SERVER} represents all unknown names in WINS");
            self.findings.caveats.push(caveat);
        }
        if self.dns_servers.is_empty() {
            let caveat = "no source contains DNS data, so the hosts have no DNS server";
            self.findings.caveats.push(caveat.into());
        } else if !has_zone_file(exports) {
            let caveat =
                "DNS contains only the names that it was seen to resolve; import a zone file";
            self.findings.caveats.push(caveat.into());
        }
    }

    /// Adds a caveat if any client may have a hosts or LMHOSTS file that was not imported.
    fn add_host_file_caveat(&mut self) {
        let clients = SortedSet::from_iter(self.demands.iter().flat_map(|demand| &demand.hosts));
        // If a client's hosts file was imported without an LMHOSTS file, it probably has none.
        let without_files = clients
            .into_iter()
            .map(|address| &self.machines[address])
            .filter(|host| {
                host.lmhosts.is_empty() && !host.files.contains_key(&HostFileKind::Hosts)
            })
            .count();
        if without_files > 0 {
            self.findings.caveats.push(format!(
                "hosts and LMHOSTS files that were not imported may change the results of {}",
                pluralize(without_files as u64, "client")
            ));
        }
    }

    /// Reports the captured lookups whose dependency on WINS the simulation may not show.
    fn report_hidden_dependencies(&mut self, exports: &[Export]) {
        let mut by_reason: SortedMap<_, SortedSet<NetbiosName>> = SortedMap::new();
        for lookup in lookups(exports).filter(|lookup| lookup.needs_wins) {
            if let Some(why) = self.hidden_dependency_reason(lookup) {
                by_reason.entry(why).or_default().insert(lookup.name);
            }
        }
        for (why, names) in by_reason {
            let names = self.list_names(&names);
            self.findings.add_unchecked(
                format!("only WINS was seen to resolve {names}, but in the simulation {why}"),
                "test these lookups by hand",
            );
        }
    }

    fn report_unevaluated_names(&mut self) {
        let names = self.unevaluated_names();
        if !names.is_empty() {
            let names = abbreviate_list(names);
            self.findings.add_unchecked(
                format!("names that are not in DNS and that no simulated client looks up: {names}"),
                "add those that are needed to DNS or to a workload",
            );
        }
    }

    fn report_unsimulated_conflicts(&mut self) {
        let count = self.findings.conflicts.len().saturating_sub(self.findings.simulated_conflicts);
        if count > 0 {
            let what = format!("{} between sources", pluralize(count as u64, "contradiction"));
            self.findings.add_unchecked(what, "see the end of the scenario file");
        }
    }
}

/// Returns the observed lookups of all sources.
pub(super) fn lookups(exports: &[Export]) -> impl Iterator<Item = &LookupFact> {
    exports.iter().flat_map(|export| &export.lookups)
}

#[cfg(test)]
mod tests {
    use crate::ImportedScenario;
    use crate::facts::{ClientFact, Export, LookupFact};
    use winstorm_wire::{CodePage, NetbiosName};

    #[test]
    fn caveats_show_names_in_the_code_page() {
        let (page, client) = (CodePage::DEFAULT, [10, 0, 0, 7].into());
        let lookup = LookupFact {
            at: Default::default(),
            client,
            name: NetbiosName::parse_in("BÜRO", page).unwrap(),
            every: winstorm_base::SimDuration::from_mins(1),
            asks_wins: true,
            needs_wins: false,
            is_unanswered: true,
            dns_denied: false,
            skips_dns: false,
            is_for_dns: false,
        };
        let clients = vec![ClientFact::new(Default::default(), client)];
        let export = Export { clients, lookups: vec![lookup], ..Export::default() };
        let toml = ImportedScenario::from_exports(&[export], &[], page).toml;
        assert!(toml.contains("no response was captured for BÜRO<20>"), "{toml}");
    }
}
